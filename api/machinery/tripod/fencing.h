/* SPDX-License-Identifier: Apache-2.0 */
/* What agents and masters tell each other about fencing (docs/internals/agent/fencing.md). */
#ifndef API_MACHINERY_TRIPOD_FENCING_H
#define API_MACHINERY_TRIPOD_FENCING_H

#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"

/* Of a Pod: "true" or "false". */
#define FENCING_ANNOTATION "tripod.io/fencing"

/* The Lease of a node is the prefix and the node's name. */
#define FENCING_NAMESPACE    "kube-system"
#define FENCING_LEASE_PREFIX "tripod-fencing-"
/* Its annotation once masters have revoked it, and the taint that the node has meanwhile. */
#define FENCING_REVOKED "tripod.io/revoked"
#define FENCING_TAINT   "tripod.io/fenced"
/* Without the Lease, masters would not know when the pods that are bound to it have stopped. */
#define FENCING_FINALIZER "tripod.io/fencing"

/* In declaredFeatures of a Node: it starts no such Pod before it has bound it. */
#define FENCING_FEATURE "TripodFencing"

/* The condition that binds a Pod to a Lease. Its message is this text and the uid of the Lease. */
#define FENCING_CONDITION "tripod.io/Fencing"
#define FENCING_BOUND_TO  "The pod runs only while its node renews the Lease "

/* Reasons of events and statuses. */
#define FENCING_FENCED      "Fenced"
#define FENCING_UNAVAILABLE "FencingUnavailable"

/* A stored pod may have any value. An unknown one must not run unprotected. */
static inline bool fencing_is_requested(const struct value *pod)
{
	const struct value *v = metadata_annotation(pod, FENCING_ANNOTATION);

	return v != NULL && !value_is(v, "false");
}

/* The uid of the Lease to which a Pod is bound; empty if there is none. */
static inline struct bytes fencing_lease_of(const struct value *pod)
{
	const struct value *c = condition_find(value_get(pod, "status"), FENCING_CONDITION);
	const struct bytes message = value_bytes(value_get(c, "message"));
	const size_t len = strlen(FENCING_BOUND_TO);

	if (!bytes_has_prefix(message, BYTES_STR(FENCING_BOUND_TO)))
		return BYTES_STR("");
	return BYTES(message.data + len, message.len - len);
}

/* The node whose Lease this is; NULL for other Leases. Points into the name. */
static inline const char *fencing_node_of(const char *ns, const char *name)
{
	const size_t len = strlen(FENCING_LEASE_PREFIX);

	if (strcmp(ns, FENCING_NAMESPACE) != 0 || strncmp(name, FENCING_LEASE_PREFIX, len) != 0)
		return NULL;
	return name + len;
}

static inline bool fencing_is_lease_of(const char *node, const char *ns, const char *name)
{
	const char *owner = fencing_node_of(ns, name);

	return owner != NULL && strcmp(owner, node) == 0;
}

#endif
