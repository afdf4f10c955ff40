/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod master` and `tripod agent` pass their options to the main programs of the daemons. */
#include "agent/main.h"
#include "cli/grammar/call.h"
#include "master/main.h"

struct err *run_master(struct call *call)
{
	const struct daemon_options options = { .config = call_text(call, "config"),
						.debug = call_has(call, "debug"),
						.restart = call_has(call, "restart") };

	return master_main(options);
}

struct err *run_agent(struct call *call)
{
	const struct daemon_options options = { .config = call_text(call, "config"),
						.debug = call_has(call, "debug") };

	return agent_main(&options);
}
