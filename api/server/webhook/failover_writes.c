/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the writes that failover consists of. They must not depend on a webhook, since that may have died
 * with the machine, and then needs these same writes to run elsewhere.
 *
 * They only report what has happened, or move what was admitted before. The creation of a pod is not among
 * them, since a webhook that guards pods must fail closed.
 */
#include "api/server/auth/auth.h"
#include "api/server/local.h"
#include "api/server/webhook/webhook.h"

#define ACCOUNTS "system:serviceaccount:kube-system:"

static const struct {
	const char *group, *resource; /* NULL: any. */
	const char *subresource;
	bool also_of_agents;
} writes[] = {
	{ NULL, NULL, "status", true },
	{ "coordination.k8s.io", "leases", "", true },
	{ "tripod.io", "replicatedvolumes", "", true },
	{ "", "serviceaccounts", "token", true },
	{ "", "nodes", "" },
	{ "", "pods", "binding" },
	{ "", "endpoints", "" },
	{ "discovery.k8s.io", "endpointslices", "" },
	{ "storage.k8s.io", "volumeattachments", "" },
};

/* They delete pods only because of a node. */
static const char *const evictors[] = { ACCOUNTS "node-controller", ACCOUNTS "fencing-controller",
					ACCOUNTS "pod-garbage-collector" };

bool webhook_is_failover_write(const struct attributes *at, const struct user *user,
			       const struct api_local *local)
{
	bool is_of_master;

	/* A token of a controller's account gives no such exception over the network. */
	if (local == NULL || local->relayed || local->undoes != 0)
		return false;
	if (strcmp(at->verb, "delete") == 0 && strcmp(at->resource, "nodes") == 0)
		return false;
	is_of_master = local->remote == NULL;
	if (!is_of_master && user_node_name(user) == NULL)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(writes); i++) {
		if (strcmp(at->subresource, writes[i].subresource) == 0 &&
		    (writes[i].group == NULL || (strcmp(at->group, writes[i].group) == 0 &&
						 strcmp(at->resource, writes[i].resource) == 0)))
			return is_of_master || writes[i].also_of_agents;
	}
	for (size_t i = 0; i < ARRAY_SIZE(evictors); i++) {
		if (is_of_master && strcmp(user->name, evictors[i]) == 0)
			return strcmp(at->verb, "delete") == 0 && strcmp(at->resource, "pods") == 0;
	}
	return false;
}
