/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what restic 0.14 and later print with --json. Pure. */
#ifndef WORKERS_VOLUME_TASK_RESTIC_TEXT_H
#define WORKERS_VOLUME_TASK_RESTIC_TEXT_H

#include "api/machinery/value.h"

#define RESTIC_ID_LEN 8 /* Hexadecimal digits of the short ID of a snapshot. */
bool restic_is_id(struct bytes text);

/* The list of IDs in the output of `snapshots`. */
struct err *restic_parse_snapshots(struct arena *a, struct bytes text,
				   struct value *ret) MUST_CHECK;

struct restic_summary {
	const char *id;
	int64_t bytes;
};
/* From the output of `backup`. */
struct err *restic_parse_summary(struct arena *a, struct bytes text,
				 struct restic_summary *ret) MUST_CHECK;
/*
 * Reads the standard error of an incomplete `backup`. False: it names no file, or one that was not
 * simply deleted. *ret_unexplained lists the paths for which it gives no cause.
 */
bool restic_missed_only_deleted(struct arena *a, struct bytes text, struct value *ret_unexplained);

#endif
