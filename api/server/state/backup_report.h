/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of this process's backups, for State.Status, the dashboard and the metrics. The members are
 * those of tripod.v1.BackupStatus. Any thread.
 */
#ifndef API_SERVER_STATE_BACKUP_REPORT_H
#define API_SERVER_STATE_BACKUP_REPORT_H

#include "base/mem.h"

struct backup_report {
	bool on, has_s3;
	bool out_of_date; /* Set by backup_report_get. */
	int64_t full_ms, local_ms, s3_ms;
	int64_t settings_revision, full_revision;
	int64_t request, full_request;
	char problem[256];
	char node[254], node_address[128], node_problem[256];
	char directory[256];
	int64_t node_ms;
	bool node_needs_help; /* Its problem has outlasted a reboot and the move to another node. */
};
void backup_report_set(const struct backup_report *r);
struct backup_report backup_report_get(int64_t now_ms);
/* The problem that an administrator should hear of, or "". */
const char *backup_report_finding(const struct backup_report *r);
/* Asks the schedule for a full backup. Both return the number of the last request. */
int64_t backup_request_add(void);
int64_t backup_request_last(void);

#endif
