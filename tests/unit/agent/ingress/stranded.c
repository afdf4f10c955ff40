/* SPDX-License-Identifier: Apache-2.0 */
/* Which sockets of HAProxy to an avoided endpoint are aborted. */
#include "agent/network/ingress/live/stranded.h"
#include "tests/lib/test.h"

#define REPEATABLE .is_repeatable = true, .was_avoided = true

TEST(stranded, only_requests_that_haproxy_repeats_are_aborted)
{
	static const struct {
		struct stranded_socket socket;
		bool aborts;
	} cases[] = {
		{ { .is_connecting = true }, true },
		{ { REPEATABLE, .has_unacknowledged = true, .sent_ms = 5000 }, true },
		{ { REPEATABLE, .sent_ms = 500, .received_ms = 900 }, true },
		{ { REPEATABLE, .sent_ms = 500, .received_ms = 500 }, true },
		/* The response has begun. */
		{ { REPEATABLE, .sent_ms = 900, .received_ms = 500 }, false },
		/* A slow request. */
		{ { REPEATABLE, .sent_ms = 5000, .received_ms = 9000 }, false },
		/* A POST, and an avoidance that may be over soon. */
		{ { .was_avoided = true, .has_unacknowledged = true }, false },
		{ { .is_repeatable = true, .has_unacknowledged = true }, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_INT(stranded_may_abort(&cases[i].socket), cases[i].aborts);
}
