/* SPDX-License-Identifier: Apache-2.0 */
/* What the agent quotes from the output of haproxy. */
#include "agent/network/ingress/haproxy_adapter.h"
#include "tests/lib/test.h"

TEST(haproxy_output, the_first_alert_is_quoted_whole)
{
	static const struct {
		const char *output, *message;
	} rows[] = {
		{ "[NOTICE] (1) : version\n[ALERT] (1) : first\n[ALERT] (1) : second\n",
		  "haproxy: first" },
		{ "[ALERT] (1) : 'bind' : \n  no certificate.\n  no key.\n[ALERT] (1) : second\n",
		  "haproxy: 'bind' : no certificate. no key." },
		{ "[ALERT] (1) : first\nUsage\n more\n", "haproxy: first" },
		{ "[ALERT] (1) : no line end", "haproxy: no line end" },
		{ "[ALERT] (1) : \n cause", "haproxy: cause" },
		{ "no\nalert", "haproxy: no\nalert" },
		{ "", "haproxy: " },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_err struct err *e =
			haproxy_output_error(ERR_INVALID, BYTES_STR(rows[i].output));

		CHECK_STR(e->message, rows[i].message);
	}
}
