/* SPDX-License-Identifier: Apache-2.0 */
/* `tripod status` for other commands. */
#ifndef CLI_STATUS_STATUS_H
#define CLI_STATUS_STATUS_H

#include "cli/status/status_agents.h"

/* What `-o json` prints. Blocks, and borrows from the arguments. */
struct value status_describe(struct arena *a, const struct query *q,
			     const struct agent_rows *agents);
/* For facts whose `status` is a copy of that document: adds the further ones of each master. Blocks. */
void status_add_facts(struct arena *a, struct masters *m, const struct query *q,
		      struct value *facts);

#endif
