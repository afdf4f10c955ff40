/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see renewal.h. An attempt is an optimistic update and, if that fails, a read and another update.
 * Unlike client-go it ignores Retry-After, and waits for the next attempt.
 */
#include "lab/drill/renewal.h"

#define RENEW_DEADLINE_MS 10000
#define RETRY_PERIOD_MS   2000
#define REQUEST_MS        (RENEW_DEADLINE_MS / 2)
#define RECONNECT_MS      1000 /* Only a read is repeated after the end of its connection. */

struct renewal renewal_begin(uint64_t renewed_ms)
{
	const uint64_t due_ms = renewed_ms + RETRY_PERIOD_MS;

	return (struct renewal){ .next = RENEWAL_OPTIMISTIC,
				 .send_ms = due_ms,
				 .timeout_ms = REQUEST_MS,
				 .attempt_ms = due_ms,
				 .deadline_ms = due_ms + RENEW_DEADLINE_MS };
}

void renewal_step(struct renewal *r, enum renewal_outcome outcome, uint64_t now_ms)
{
	ASSERT(r->next != RENEWAL_LOST);
	r->send_ms = now_ms;
	if (r->next == RENEWAL_READ && outcome == RENEWAL_SUCCEEDED) {
		r->next = RENEWAL_UPDATE;
	} else if (r->next == RENEWAL_READ && outcome == RENEWAL_DISCONNECTED) {
		r->send_ms += RECONNECT_MS;
	} else if (outcome == RENEWAL_SUCCEEDED) {
		*r = renewal_begin(now_ms);
	} else if (r->next == RENEWAL_OPTIMISTIC) {
		r->next = RENEWAL_READ;
	} else {
		r->next = RENEWAL_OPTIMISTIC;
		r->send_ms = r->attempt_ms = max(now_ms, r->attempt_ms + RETRY_PERIOD_MS);
	}
	if (r->send_ms >= r->deadline_ms)
		r->next = RENEWAL_LOST;
	else
		r->timeout_ms = min(r->deadline_ms - r->send_ms, (uint64_t)REQUEST_MS);
}
