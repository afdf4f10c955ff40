/* SPDX-License-Identifier: Apache-2.0 */
/* Backups, restores and moves of claims, as this member's store has them. Any thread. */
#ifndef API_SERVER_STATE_VOLUME_REPORT_H
#define API_SERVER_STATE_VOLUME_REPORT_H

#include "api/machinery/value.h"
#include "store/store.h"

/*
 * Two lists, whose items have `namespace` and `claim`:
 *   backups       schedule, last (Unix seconds; 0 = none), consistent, problem, failing, overdue,
 *                 unverified
 *   replacements  operation, phase, command, started (Unix seconds)
 */
struct value volume_report_make(struct store *store, struct arena *a, int64_t now_s);
/* `worst` has the first rows of volume_risk_list, and `count` the number of all. */
struct value volume_report_losses(struct store *store, struct arena *a, int64_t now_s);
/* The repositories that fail their check: namespace, claim, secret, message, damaged. */
struct value volume_report_failed_checks(struct store *store, struct arena *a);
void volume_report_write_metrics(struct store *store, int64_t now_s, struct buf *out);

#endif
