/* SPDX-License-Identifier: Apache-2.0 */
/* step: conclusions about machines as parts of Nodes. */
#include "master/failover/verdict.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/agent_node.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "base/address.h"
#include "ctrl/conditions.h"

#define PROOF_ANNOTATION "tripod.io/answers-probes-at"

static const struct {
	const char *reason, *finding, *effect;
} texts[] = {
	[LIVENESS_ANSWERING] = { "AnsweringAgain" },
	[LIVENESS_AWAITED] = { NODE_AWAITED, "does not answer, not even its kernel",
			       "Its pods leave their Services. They are not replaced yet, since "
			       "many machines are missing or have just lost power." },
	[LIVENESS_SILENT] = { NODE_NOT_ANSWERING, "does not answer, not even its kernel",
			      "Its pods leave their Services, and ReplicaSets replace them on "
			      "other nodes." },
	[LIVENESS_LOST] = { NODE_MACHINE_LOST, "has not answered for more than 5 s",
			    "The node counts as not ready, and ReplicaSets replace its pods on "
			    "other nodes." },
};

enum liveness_state verdict_of_state(enum liveness_state state)
{
	return state >= LIVENESS_AWAITED ? state : LIVENESS_ANSWERING;
}

enum liveness_state verdict_of_node(const struct value *node)
{
	const struct value *c = node_unreachable(node);

	if (c == NULL)
		return LIVENESS_ANSWERING;
	if (value_is(value_get(c, "reason"), NODE_AWAITED))
		return LIVENESS_AWAITED;
	return node_machine_is_lost(node) ? LIVENESS_LOST : LIVENESS_SILENT;
}

/* Virtual kubelets have no boot ID, and the address of a pod that may move. Hollow nodes have no port. */
const char *verdict_address(struct arena *a, const struct value *node)
{
	const struct value *list = value_path(node, "status.addresses");
	int64_t port =
		value_integer(value_path(node, "status.daemonEndpoints.kubeletEndpoint.Port"));

	if (port <= 0 || !node_runs_agent(node) ||
	    value_empty(value_path(node, "status.nodeInfo.bootID")))
		return NULL;
	if (node_uses_tunnel(node))
		return "";
	VALUE_FOR(item, list)
		if (value_is(value_get(item, "type"), "InternalIP"))
			return arena_address(a, value_get_cstr(a, item, "address"), port);
	return NULL;
}

const char *verdict_reason(const struct verdict *v)
{
	return texts[v->state].reason;
}

const char *verdict_message(struct arena *a, const struct verdict *v)
{
	const char *who = arena_printf(a, "master %s", v->leader);

	if (v->state == LIVENESS_ANSWERING)
		return "The machine answers again.";
	for (size_t i = 0; i < VERDICT_OBSERVERS && v->observers[i] != NULL; i++)
		who = arena_printf(a, "%s, %s", who, v->observers[i]);
	return arena_printf(a, "The machine at %s %s (asked by %s). %s",
			    v->address[0] != '\0' ? v->address : "the end of the tunnel",
			    texts[v->state].finding, who, texts[v->state].effect);
}

void verdict_patch(const struct verdict *v, int64_t revision, int64_t now_s, struct buf *out)
{
	struct value patch = value_object(), c = value_object();
	scoped_arena a = { 0 };

	value_set_str(&a, &c, "type", NODE_UNREACHABLE);
	if (v->state == LIVENESS_ANSWERING) {
		value_set_str(&a, &c, "$patch", "delete");
	} else {
		value_set_str(&a, &c, "status", "True");
		value_set_str(&a, &c, "reason", verdict_reason(v));
		value_set_str(&a, &c, "message", verdict_message(&a, v));
		value_set(&a, &c, "lastHeartbeatTime", condition_time(&a, now_s));
		value_set(&a, &c, "lastTransitionTime", condition_time(&a, now_s));
	}
	value_set_str(&a, value_need_object(&a, &patch, "metadata"), "resourceVersion",
		      arena_printf(&a, "%lld", (long long)revision));
	value_append(&a, value_need_list(&a, value_need_object(&a, &patch, "status"), "conditions"),
		     c);
	json_write(out, &patch);
}

bool verdict_has_proof(const struct value *node, const char *address)
{
	return address[0] != '\0' && value_is(metadata_annotation(node, PROOF_ANNOTATION), address);
}

void verdict_proof_patch(const char *address, struct buf *out)
{
	struct value patch = value_object(), *annotations;
	scoped_arena a = { 0 };

	annotations =
		value_need_object(&a, value_need_object(&a, &patch, "metadata"), "annotations");
	if (address == NULL)
		value_set(&a, annotations, PROOF_ANNOTATION, value_null());
	else
		value_set_str(&a, annotations, PROOF_ANNOTATION, address);
	json_write(out, &patch);
}
