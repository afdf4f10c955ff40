/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: admission of pods on the node, like kubelet's lifecycle/predicate.go. The scheduler has
 * checked the same before; this catches pods that were bound by someone else or while the node
 * changed.
 *
 * - size: containers, volumes and readiness gates (PodTooLarge)
 * - resources: requests fit beside those of the other pods (OutOf<resource>)
 * - nodeSelector and required node affinity (NodeAffinity)
 * - NoExecute taints, except for static pods (TaintToleration)
 * - node pressure (Evicted)
 * - host ports: one pod for each address, protocol and port (NodePorts)
 * - unsupported features: Windows
 */
#include "agent/pod/admit.h"
#include "agent/runtime/oci_spec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/node_match.h"
#include "api/machinery/taints.h"
#include "base/limits.h"
#include "base/map.h"

#define CRITICAL_PRIORITY 2000000000 /* scheduling.SystemCriticalPriority */

/* ---- Size ---- */

/* The work for each item of these lists grows with the size of the whole pod. */
static bool check_size(struct arena *a, const struct value *pod, struct admit_refusal *ret)
{
	const struct value *spec = value_get(pod, "spec");
	const struct {
		const char *what;
		size_t count;
		int64_t limit;
	} lists[] = {
		{ "containers",
		  value_count(value_get(spec, "containers")) +
			  value_count(value_get(spec, "initContainers")),
		  LIMIT_POD_CONTAINERS },
		{ "volumes", value_count(value_get(spec, "volumes")), LIMIT_POD_VOLUMES },
		{ "readiness gates", value_count(value_get(spec, "readinessGates")),
		  LIMIT_POD_READINESS_GATES },
	};

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		if (lists[i].count <= (size_t)lists[i].limit)
			continue;
		ret->reason = "PodTooLarge";
		ret->message = arena_printf(a, "the pod has %zu %s, and a node accepts at most %d",
					    lists[i].count, lists[i].what, (int)lists[i].limit);
		return false;
	}
	return true;
}

/* ---- Resources ---- */

static int64_t to_amount(const struct quantity *q, struct bytes resource)
{
	return bytes_eq_str(resource, "cpu") ? quantity_milli(q) : quantity_value(q);
}

/* An extended resource that a ResourceClaim provides takes nothing of the node's (KEP-5004). */
static struct quantity get_request(const struct value *pod, struct bytes resource)
{
	const struct value *list =
		value_path(pod, "status.extendedResourceClaimStatus.requestMappings");

	VALUE_FOR(item, list)
		if (bytes_eq(value_get_bytes(item, "resourceName"), resource))
			return (struct quantity){ 0 };
	return oci_pod_resource(pod, "requests", resource);
}

int64_t admit_request(const struct value *pod, struct bytes resource)
{
	struct quantity request = get_request(pod, resource);

	return to_amount(&request, resource);
}

static void add_requested_names(struct arena *a, const struct value *holder, struct map *seen,
				struct value *names)
{
	const struct value *requests = value_path(holder, "resources.requests");

	for (size_t i = 0; i < value_member_count(requests); i++) {
		struct bytes name = member_key(value_member_at(requests, i));

		if (map_set(seen, name, names) == NULL)
			value_append(a, names, value_text(name));
	}
}

/* The resources that the pod itself (KEP-2837) or a container requests. */
static struct value list_requested_names(struct arena *a, const struct value *pod)
{
	static const char *const lists[] = { "containers", "initContainers" };
	const struct value *spec = value_get(pod, "spec");
	struct value names = value_list();
	struct map seen = { 0 };

	value_append(a, &names, value_str("pods"));
	add_requested_names(a, spec, &seen, &names);
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
		for (size_t i = 0; i < value_count(value_get(spec, lists[l])); i++)
			add_requested_names(a, value_at(value_get(spec, lists[l]), i), &seen,
					    &names);
	map_deinit(&seen);
	return names;
}

struct balance {
	int64_t requested, used, capacity;
};

/* Whether the pod's request of this resource fits on the node. *ret is valid only if it does not. */
static bool has_room(const struct value *pod, const struct value *node,
		     const struct value *const *others, size_t count, struct bytes name,
		     struct balance *ret)
{
	const struct value *v = value_get_key(value_path(node, "status.allocatable"), name);
	struct quantity request, used = { 0 }, capacity = { 0 }, sum;

	/* An extended resource that the node does not know is managed by a scheduler extender. */
	if (v == NULL && memchr(name.data, '/', name.len) != NULL)
		return true;
	request = get_request(pod, name);
	if (request.nano == 0)
		return true;
	if (v != NULL)
		err_free(quantity_parse(value_bytes(v), &capacity));
	for (size_t i = 0; i < count; i++) {
		struct quantity q = get_request(others[i], name);

		quantity_add(&used, &q);
	}
	sum = used;
	quantity_add(&sum, &request);
	if (quantity_cmp(&sum, &capacity) <= 0)
		return true;
	*ret = (struct balance){ to_amount(&request, name), to_amount(&used, name),
				 to_amount(&capacity, name) };
	return false;
}

/* The reason and the message are about the first resource that is lacking. */
static bool check_named_resources(struct arena *a, struct value names, const struct value *pod,
				  const struct value *node, const struct value *const *others,
				  size_t count, struct admit_refusal *ret)
{
	struct admit_shortage *shortages =
		arena_alloc(a, value_count(&names) * sizeof(struct admit_shortage));
	size_t n = 0;

	for (size_t i = 0; i < value_count(&names); i++) {
		struct bytes name = value_bytes(value_at(&names, i));
		struct balance b;

		if (has_room(pod, node, others, count, name, &b))
			continue;
		if (n == 0) {
			ret->reason = arena_printf(a, "OutOf%s", arena_text(a, name));
			ret->message = arena_printf(a,
						    "Node didn't have enough resource: %s, "
						    "requested: %lld, used: %lld, capacity: %lld",
						    arena_text(a, name), (long long)b.requested,
						    (long long)b.used, (long long)b.capacity);
		}
		/* The request exceeds the whole node: ending other pods cannot help. */
		if (b.requested > b.capacity) {
			shortages[n++] = (struct admit_shortage){ name, INT64_MAX };
			break;
		}
		shortages[n++] =
			(struct admit_shortage){ name,
						 max(b.used - (b.capacity - b.requested), 1) };
	}
	ret->shortages = shortages;
	ret->shortage_count = n;
	return n == 0;
}

static bool check_resources(struct arena *a, const struct value *pod, const struct value *node,
			    const struct value *const *others, size_t count,
			    struct admit_refusal *ret)
{
	return check_named_resources(a, list_requested_names(a, pod), pod, node, others, count,
				     ret);
}

bool pod_admit_again(struct arena *a, const struct value *pod, const struct pods_allocatable *has,
		     const struct value *const *others, size_t other_count,
		     struct admit_refusal *ret)
{
	struct value node = value_object(), names = value_list();
	struct value *amounts =
		value_need_object(a, value_need_object(a, &node, "status"), "allocatable");

	value_set_str(a, amounts, "pods", arena_printf(a, "%lld", (long long)has->pods));
	value_set_str(a, amounts, "cpu", arena_printf(a, "%lldm", (long long)has->cpu_milli));
	value_set_str(a, amounts, "memory", arena_printf(a, "%lld", (long long)has->memory_bytes));
	for (size_t i = 0; i < value_member_count(amounts); i++)
		value_append(a, &names, value_text(member_key(value_member_at(amounts, i))));
	return check_named_resources(a, names, pod, &node, others, other_count, ret);
}

/* ---- Host ports ---- */

static bool is_any_address(struct bytes ip)
{
	return ip.len == 0 || bytes_eq_str(ip, "0.0.0.0") || bytes_eq_str(ip, "::");
}

/* Addresses in the names of host ports. */
#define ALL_ADDRESSES "all"
#define SOME_ADDRESS  "some"

static struct bytes name_port(struct arena *a, const struct value *port, struct bytes address)
{
	struct bytes protocol = value_get_bytes(port, "protocol");
	const char *name;

	if (protocol.len == 0)
		protocol = BYTES_STR("TCP");
	name = arena_printf(a, "%.*s/%d/%.*s", BYTES_ARGS(protocol),
			    (int)value_integer(value_get(port, "hostPort")), BYTES_ARGS(address));
	return BYTES_STR(name);
}

static void add_host_ports(struct arena *a, const struct value *container, struct value *ports)
{
	VALUE_FOR(item, value_get(container, "ports"))
		if (value_integer(value_get(item, "hostPort")) != 0)
			value_append(a, ports, *item);
}

/* Of containers that run at the same time: app containers and sidecars. */
static struct value list_host_ports(struct arena *a, const struct value *pod)
{
	const struct value *apps = value_path(pod, "spec.containers");
	const struct value *init = value_path(pod, "spec.initContainers");
	struct value ports = value_list();

	for (size_t i = 0; i < value_count(apps); i++)
		add_host_ports(a, value_at(apps, i), &ports);
	for (size_t i = 0; i < value_count(init); i++)
		if (value_is(value_get(value_at(init, i), "restartPolicy"), "Always"))
			add_host_ports(a, value_at(init, i), &ports);
	return ports;
}

static bool uses_any_port(const struct value *pod, const struct map *taken)
{
	scoped_arena a = { 0 };
	struct value ports = list_host_ports(&a, pod);

	VALUE_FOR(port, &ports) {
		struct bytes ip = value_get_bytes(port, "hostIP");

		if (map_get(taken, name_port(&a, port, BYTES_STR(ALL_ADDRESSES))) != NULL ||
		    map_get(taken, name_port(&a, port,
					     is_any_address(ip) ? BYTES_STR(SOME_ADDRESS) : ip)) !=
			    NULL)
			return true;
	}
	return false;
}

static bool host_ports_free(struct arena *a, const struct value *pod,
			    const struct value *const *others, size_t count)
{
	struct value ports = list_host_ports(a, pod);
	struct map taken = { 0 };
	bool conflict = false;

	for (size_t i = 0; i < value_count(&ports); i++) {
		struct value *port = value_at(&ports, i);
		struct bytes ip = value_get_bytes(port, "hostIP");

		map_set(&taken, name_port(a, port, BYTES_STR(SOME_ADDRESS)), port);
		map_set(&taken,
			name_port(a, port, is_any_address(ip) ? BYTES_STR(ALL_ADDRESSES) : ip),
			port);
	}
	for (size_t i = 0; i < count && taken.count > 0 && !conflict; i++)
		conflict = uses_any_port(others[i], &taken);
	map_deinit(&taken);
	return !conflict;
}

/* ---- Unsupported features ---- */

static bool check_supported(const struct value *pod, struct admit_refusal *ret)
{
	const struct value *spec = value_get(pod, "spec");

	if (value_is(value_path(spec, "os.name"), "windows")) {
		ret->reason = "PodOSNotSupported";
		ret->message = "Failed to admit pod as the OS field doesn't match node OS";
		return false;
	}
	return true;
}

/* ---- Pressure ---- */

static bool tolerates_memory_pressure(const struct value *pod)
{
	VALUE_FOR(t, value_path(pod, "spec.tolerations")) {
		const struct value *key = value_get(t, "key");
		const struct value *effect = value_get(t, "effect");

		if ((value_empty(key) || value_is(key, "node.kubernetes.io/memory-pressure")) &&
		    (value_empty(effect) || value_is(effect, "NoSchedule")))
			return true;
	}
	return false;
}

/* Under pressure a node only admits critical pods. Under memory pressure alone it also admits pods
 * that are not BestEffort or tolerate the taint. */
static bool check_pressure(struct arena *a, const struct value *pod, const struct value *node,
			   struct admit_refusal *ret)
{
	static const char *const types[] = { "MemoryPressure", "DiskPressure", "PIDPressure" };
	const char *names = NULL;
	bool memory_only = true;

	VALUE_FOR(c, value_path(node, "status.conditions")) {
		for (size_t t = 0; t < ARRAY_SIZE(types); t++) {
			if (!value_is(value_get(c, "type"), types[t]) ||
			    !value_is(value_get(c, "status"), "True"))
				continue;
			names = names == NULL ? types[t]
					      : arena_printf(a, "%s %s", names, types[t]);
			memory_only &= t == 0;
		}
	}
	if (names == NULL || admit_is_critical(pod) ||
	    (memory_only &&
	     (strcmp(oci_qos_class(pod), "BestEffort") != 0 || tolerates_memory_pressure(pod))))
		return true;
	ret->reason = "Evicted";
	ret->message = arena_printf(a, "The node had condition: [%s]. ", names);
	return false;
}

bool pod_admit_resize(struct arena *a, const struct value *pod, const struct value *node,
		      const struct value *const *others, size_t other_count,
		      struct admit_refusal *ret)
{
	static const char *const names[] = { "memory", "cpu" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct value *v = value_get(value_path(node, "status.allocatable"), names[i]);
		struct quantity request = oci_pod_resource(pod, "requests", BYTES_STR(names[i]));
		struct quantity capacity = { 0 };

		if (v == NULL)
			continue;
		err_free(quantity_parse(value_bytes(v), &capacity));
		if (quantity_cmp(&request, &capacity) <= 0)
			continue;
		ret->reason = "Infeasible";
		ret->message = arena_printf(
			a, "Node didn't have enough capacity: %s, requested: %lld, capacity: %lld",
			names[i], (long long)to_amount(&request, BYTES_STR(names[i])),
			(long long)to_amount(&capacity, BYTES_STR(names[i])));
		return false;
	}
	if (check_resources(a, pod, node, others, other_count, ret))
		return true;
	ret->reason = "Deferred";
	return false;
}

struct resize_rank resize_rank_of(const struct value *allocated, const struct value *desired,
				  int64_t since_ms)
{
	static const char *const names[] = { "memory", "cpu" };
	struct resize_rank rank = { .priority = value_integer(value_path(desired, "spec.priority")),
				    .guaranteed = strcmp(oci_qos_class(desired), "Guaranteed") == 0,
				    .since_ms = since_ms };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		struct quantity has = oci_pod_resource(allocated, "requests", BYTES_STR(names[i]));
		struct quantity wants = oci_pod_resource(desired, "requests", BYTES_STR(names[i]));

		rank.increases |= quantity_cmp(&wants, &has) > 0;
	}
	return rank;
}

/* kubelet's sortPendingResizes. Those that only free resources make room for the others. */
int resize_rank_compare(const struct resize_rank *a, const struct resize_rank *b)
{
	if (a->increases != b->increases)
		return a->increases ? 1 : -1;
	if (a->priority != b->priority)
		return a->priority > b->priority ? -1 : 1;
	if (a->guaranteed != b->guaranteed)
		return a->guaranteed ? -1 : 1;
	return (a->since_ms > b->since_ms) - (a->since_ms < b->since_ms);
}

/*
 * Any user can write the annotation, but nobody can choose a uid: the API server assigns a UUID of 36
 * characters. This also holds for a pod that is read from the node's disk.
 */
bool agent_pod_is_static(const struct value *pod)
{
	return metadata_uid_bytes(pod).len == POD_STATIC_UID_LEN &&
	       value_is(metadata_annotation(pod, "kubernetes.io/config.source"), "file");
}

bool admit_is_critical(const struct value *pod)
{
	return value_integer(value_path(pod, "spec.priority")) >= CRITICAL_PRIORITY ||
	       agent_pod_is_static(pod);
}

static bool refuse_by_predicate(struct arena *a, const char *name, const char *why,
				struct admit_refusal *ret)
{
	ret->reason = name;
	ret->message = arena_printf(a, "Predicate %s failed: %s", name, why);
	return false;
}

static bool tolerates_no_execute(const struct value *pod, const struct value *node)
{
	scoped_arena a = { 0 };
	const struct toleration_index tolerations =
		toleration_index_make(&a, value_path(pod, "spec.tolerations"));

	VALUE_FOR(taint, value_path(node, "spec.taints")) {
		if (value_is(value_get(taint, "effect"), TAINT_NO_EXECUTE) &&
		    toleration_index_find(&tolerations, taint) == NULL)
			return false;
	}
	return true;
}

static bool check_placement(struct arena *a, const struct value *pod, const struct value *node,
			    const struct value *const *others, size_t count,
			    struct admit_refusal *ret)
{
	if (node != NULL && !node_matches(a, node, value_get(pod, "spec")))
		return refuse_by_predicate(a, "NodeAffinity",
					   "node(s) didn't match Pod's node affinity/selector",
					   ret);
	if (!host_ports_free(a, pod, others, count))
		return refuse_by_predicate(
			a, "NodePorts",
			"node(s) didn't have free ports for the requested pod ports", ret);
	if (node != NULL && !agent_pod_is_static(pod) && !tolerates_no_execute(pod, node))
		return refuse_by_predicate(a, "TaintToleration",
					   "node(s) had taints that the pod didn't tolerate", ret);
	return true;
}

bool pod_admit(struct arena *a, const struct value *pod, const struct value *node,
	       const struct value *const *others, size_t other_count, struct admit_refusal *ret)
{
	if (!check_size(a, pod, ret) || !check_supported(pod, ret) ||
	    !check_pressure(a, pod, node, ret))
		return false;
	if (node == NULL)
		return check_placement(a, pod, node, others, other_count, ret);
	/* No pod is preempted for one that cannot run here anyway. */
	if (admit_is_critical(pod))
		return check_placement(a, pod, node, others, other_count, ret) &&
		       check_resources(a, pod, node, others, other_count, ret);
	return check_resources(a, pod, node, others, other_count, ret) &&
	       check_placement(a, pod, node, others, other_count, ret);
}
