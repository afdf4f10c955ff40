/* SPDX-License-Identifier: Apache-2.0 */
/* Calculates when a schedule is due in its time zone. Times are Unix seconds. Pure. */
#ifndef CTRL_BATCH_CRON_SCHEDULE_H
#define CTRL_BATCH_CRON_SCHEDULE_H

#include "api/machinery/cron.h"

/* Zero-initialized for UTC. */
struct cron_zone {
	const char *name;
	/* Offset from UTC in seconds; false counts as 0. */
	bool (*offset)(const char *name, int64_t utc_s, int64_t *ret_s);
};

/*
 * The first time after `after` (from which "@every" counts); 0 if there is none within five years.
 */
int64_t cron_schedule_next(const struct cron_schedule *c, const struct cron_zone *z, int64_t after);
/* The last time after `after`, up to and including `until`; 0 if there is none. */
int64_t cron_schedule_last(const struct cron_schedule *c, const struct cron_zone *z, int64_t after,
			   int64_t until);

#endif
