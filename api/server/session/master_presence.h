/* SPDX-License-Identifier: Apache-2.0 */
/* Which masters serve clients, by their periodic reports. Pure; times are monotonic. */
#ifndef API_SERVER_SESSION_MASTER_PRESENCE_H
#define API_SERVER_SESSION_MASTER_PRESENCE_H

#include "api/server/session/session_balance.h"

#define PRESENCE_REPORT_MS 1000
#define PRESENCE_REPORTS   3 /* A report is valid for so many intervals. */

struct master_presence {
	/* SILENT: its last report has expired, so it is down, hangs or is not ready. */
	enum { PRESENCE_UNKNOWN, PRESENCE_SILENT, PRESENCE_READY, PRESENCE_STOPPING } state;
	uint32_t valid_ms; /* Of each of its reports. */
};

/* Zeroed: no master has reported. */
struct presence_table {
	struct presence_entry {
		char master[SESSION_BALANCE_NAME_MAX];
		struct master_presence reported;
		uint64_t until_ms;
	} entries[SESSION_BALANCE_MASTERS];
};

void presence_note(struct presence_table *t, const char *master, struct master_presence reported,
		   uint64_t now_ms);
struct master_presence presence_find(const struct presence_table *t, const char *master,
				     uint64_t now_ms);

#endif
