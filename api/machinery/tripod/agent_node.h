/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the nodes of agents, which have a session with a master, from those of kubelets. */
#ifndef API_MACHINERY_TRIPOD_AGENT_NODE_H
#define API_MACHINERY_TRIPOD_AGENT_NODE_H

#include "api/machinery/value.h"

#define AGENT_FEATURE "TripodAgent" /* In declaredFeatures of a Node. */

static inline bool node_runs_agent(const struct value *node)
{
	return value_list_has(value_path(node, "status.declaredFeatures"),
			      BYTES_STR(AGENT_FEATURE));
}

#endif
