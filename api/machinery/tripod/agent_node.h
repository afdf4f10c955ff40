/* SPDX-License-Identifier: Apache-2.0 */
/* What tells the nodes of agents, which have a session with a master, from those of kubelets. */
#ifndef API_MACHINERY_TRIPOD_AGENT_NODE_H
#define API_MACHINERY_TRIPOD_AGENT_NODE_H

#include "api/machinery/value.h"

#define AGENT_FEATURE "TripodAgent" /* In declaredFeatures of a Node. */

static inline bool node_runs_agent(const struct value *node)
{
	return value_list_has(value_path(node, "status.declaredFeatures"),
			      BYTES_STR(AGENT_FEATURE));
}

/*
 * An extra of a SubjectAccessReview, by which a master finds out that the client of a node's port is revoked: the id of
 * its certificate, and the start of the validity in Unix seconds.
 */
#define PORT_CERTIFICATE_EXTRA "tripod.io/certificate"

#endif
