/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: whether HAProxy loses no request if one of its sockets is aborted.
 *
 * It repeats a request only until the first byte of the response. Such a backend has one request at a time on a
 * connection, so the response has not begun if HAProxy was the last to send.
 */
#include "agent/network/ingress/live/stranded.h"

/* An older request is slow anyway, and probably costly to run twice. */
#define YOUNG_MS 2000

bool stranded_may_abort(const struct stranded_socket *s)
{
	if (s->is_connecting)
		return true;
	if (!s->is_repeatable || !s->was_avoided)
		return false;
	/* The times are equal if a request follows a response within a tick of the kernel's clock. */
	return s->has_unacknowledged || (s->sent_ms <= s->received_ms && s->sent_ms < YOUNG_MS);
}
