/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What has gone wrong lately in requests to this process, where only the client has seen it: rights that
 * service accounts lack, and calls of webhooks that fail. It is kept in memory only. Any thread.
 */
#ifndef API_SERVER_STATE_REFUSAL_REPORT_H
#define API_SERVER_STATE_REFUSAL_REPORT_H

#include "api/machinery/value.h"

enum refusal_kind { REFUSAL_OF_ACCOUNT, REFUSAL_OF_WEBHOOK, REFUSAL_KINDS };
#define REFUSALS_OF_A_KIND 32 /* A further one replaces the one that was noted least recently. */

/* Counts one for `who`, and keeps `what` as the last. The count starts again after a long pause. */
void refusal_note(enum refusal_kind kind, const char *who, const struct err *what, uint64_t now_ms);
void refusal_clear(enum refusal_kind kind, const char *who, uint64_t now_ms); /* Its count is 0. */
/* A list of {who, what, cause, count, lastedMs, agoMs}. The times are monotonic. */
struct value refusal_report(struct arena *a, enum refusal_kind kind, uint64_t now_ms);

#endif
