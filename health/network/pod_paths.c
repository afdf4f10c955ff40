/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: probes and findings for a pod network of other CNI plugins. [fields: unchecked]
 *
 * Such plugins may need a Pod object, so their nodes have no probe pod. Instead each machine connects
 * to a few ready endpoints of Services on each node, its own included. A pod counts only if it answers
 * its own machine, since it may have ended. Pods in a namespace with a NetworkPolicy are left out.
 * The provider's own policies are unknown, so one answer is enough, and the finding is a warning.
 */
#include "health/network/pod_paths.h"

#include "base/limits.h"
#include "daemon/client/terminal.h"

#define PODS_PER_NODE 3
#define TARGET_PREFIX "pods of " /* With the name of their node. No object has such a name. */

/* ---- probes ---- */

static bool lacks_probe_pod(const struct value *machine)
{
	return value_true(value_get(machine, "ready")) && value_get(machine, "error") == NULL &&
	       value_empty(value_get(machine, "pod"));
}

static int64_t find_tcp_port(const struct value *slice)
{
	VALUE_FOR(port, value_get(slice, "ports")) {
		if (value_is(value_get(port, "protocol"), "TCP"))
			return judge_number(port, "port");
	}
	return 0;
}

static bool has_address(const struct value *list, const char *address)
{
	VALUE_FOR(item, list) {
		if (value_is(value_get(item, "address"), address))
			return true;
	}
	return false;
}

/* `chosen` has a list of probes for each node that needs them. */
static void choose_from_slice(struct arena *a, const struct value *facts, const struct value *slice,
			      struct value *chosen)
{
	const int64_t port = find_tcp_port(slice);

	VALUE_FOR(endpoint, value_get(slice, "endpoints")) {
		struct value *probes = value_get_key(chosen, value_get_bytes(endpoint, "nodeName"));
		const char *name, *address;
		const struct value *node;

		if (port == 0 || probes == NULL || value_count(probes) >= PODS_PER_NODE ||
		    !value_true(value_path(endpoint, "conditions.ready")) ||
		    !value_is(value_path(endpoint, "targetRef.kind"), "Pod"))
			continue;
		name = value_get_cstr(a, endpoint, "nodeName");
		address = value_cstr(a, value_at(value_get(endpoint, "addresses"), 0));
		node = health_find_object(value_path(facts, "objects.nodes"), "", name);
		/* With the address of its node, a pod is not in the pod network. */
		if (has_address(value_path(node, "status.addresses"), address) ||
		    has_address(probes, address))
			continue;
		value_append(a, probes,
			     OBJECT_OF(a, { "type", value_str("host") },
				       { "target",
					 value_str(arena_printf(a, TARGET_PREFIX "%s", name)) },
				       { "address", value_str(address) },
				       { "port", value_int(port) }));
	}
}

static struct value choose_pods(struct arena *a, const struct value *facts)
{
	const struct value *policies = value_path(facts, "objects.networkpolicies");
	const struct value *only = value_get(facts, "probedNamespaces");
	struct value chosen = value_object(), guarded = value_object();

	VALUE_FOR(machine, value_get(facts, "machines")) {
		if (lacks_probe_pod(machine))
			value_set(a, &chosen, value_get_cstr(a, machine, "name"), value_list());
	}
	if (policies == NULL || value_member_count(&chosen) < 2)
		return chosen;
	VALUE_FOR(policy, policies)
		value_set(a, &guarded, metadata_namespace(a, policy), value_bool(true));
	VALUE_FOR(slice, value_path(facts, "objects.endpointslices")) {
		const struct bytes ns = metadata_namespace_bytes(slice);

		if (value_get_key(&guarded, ns) == NULL &&
		    (only == NULL || value_get_key(only, ns) != NULL))
			choose_from_slice(a, facts, slice, &chosen);
	}
	return chosen;
}

static void add_probes(struct arena *a, struct value *plan, const struct value *chosen)
{
	for (size_t i = 0; i < value_member_count(chosen); i++) {
		VALUE_FOR(probe, &value_member_at(chosen, i)->value) {
			if (value_count(plan) < LIMIT_DIAGNOSIS_PROBES)
				value_append(a, plan, value_copy(a, probe));
		}
	}
}

void pod_paths_plan(struct arena *a, const struct value *facts, struct value *plans)
{
	const struct value chosen = choose_pods(a, facts);

	for (size_t i = 0; i < value_count(plans); i++) {
		if (lacks_probe_pod(value_at(value_get(facts, "machines"), i)))
			add_probes(a, value_item(plans, i), &chosen);
	}
}

/* ---- findings ---- */

static bool is_for_pod(const struct value *probe)
{
	return bytes_has_prefix(value_get_bytes(probe, "target"), BYTES_STR(TARGET_PREFIX));
}

/* The name of the node, by the address of each pod that has answered there. */
static struct value index_live_pods(struct judge *j)
{
	struct value live = value_object();

	VALUE_FOR(machine, value_get(j->facts, "machines")) {
		const char *name = judge_text(j, machine, "name");
		const char *own = arena_printf(j->a, TARGET_PREFIX "%s", name);

		if (judge_is_unfit(j, name))
			continue;
		VALUE_FOR(probe, value_get(machine, "probes")) {
			if (value_is(value_get(probe, "target"), own) &&
			    value_is(value_get(probe, "result"), "ok"))
				value_set_str(j->a, &live, judge_text(j, probe, "address"), name);
		}
	}
	return live;
}

/* The nodes on which this machine has tried live pods, and has reached none. */
static struct value list_unreached(struct judge *j, const struct value *machine,
				   const struct value *live)
{
	struct value reached = value_object(), unreached = value_list();

	VALUE_FOR(probe, value_get(machine, "probes")) {
		if (is_for_pod(probe) && value_is(value_get(probe, "result"), "ok"))
			value_set(j->a, &reached, judge_text(j, probe, "target"), value_bool(true));
	}
	VALUE_FOR(probe, value_get(machine, "probes")) {
		const struct value *node = value_get_key(live, value_get_bytes(probe, "address"));

		if (is_for_pod(probe) && node != NULL && judge_probe_failed(probe) &&
		    value_get_key(&reached, value_get_bytes(probe, "target")) == NULL &&
		    !value_list_has(&unreached, value_bytes(node)))
			value_append(j->a, &unreached, *node);
	}
	return unreached;
}

void pod_paths_judge(struct judge *j)
{
	const struct value live = index_live_pods(j);

	VALUE_FOR(machine, value_get(j->facts, "machines")) {
		struct finding f = { CHECK_PodsCutOff, FINDING_WARNING,
				     judge_text(j, machine, "name") };

		f.peers = list_unreached(j, machine, &live);
		if (value_count(&f.peers) == 0 || judge_is_unfit(j, f.where))
			continue;
		f.text = arena_printf(j->a, "the machine does not reach the pods on %s",
				      health_join_names(j->a, &f.peers));
		f.advice =
			judge_suspect_firewall(j, machine,
					       "check the pods and policies of the network's "
					       "provider, and open its ports between the machines");
		judge_add(j, f);
	}
}
