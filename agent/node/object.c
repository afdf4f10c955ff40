/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: builds the Node object and its status with kubelet's reasons and messages
 * (pkg/kubelet/nodestatus/setters.go).
 *
 * The status is sent as a strategic merge patch. Conditions are merged by type, so that those of
 * others (NetworkUnavailable) stay. Addresses are replaced as a whole, since their merge key is not
 * unique (kubernetes/kubernetes#45805).
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/node/node.h"
#include "agent/runtime/runtime_features.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/agent_crashes.h"
#include "api/machinery/tripod/cloud_names.h"
#include "api/machinery/tripod/fencing.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/machinery/tripod/kept_volume.h"
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/agent_node.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/tripod/proxy/proxy_pod.h"
#include "api/machinery/tripod/proxy_health.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volumes/replicated_closed.h"
#include "api/machinery/tripod/wireguard_key.h"
#include "api/machinery/cause/setup_causes.h"

/* ---- Parts of the status ---- */

static void add_address(struct arena *a, struct value *list, const char *type, const char *text)
{
	struct value *address = value_append(a, list, value_object());

	value_set_str(a, address, "address", text);
	value_set_str(a, address, "type", type);
}

static struct value build_addresses(struct arena *a, const struct node_identity *id)
{
	struct value list = value_list();

	for (size_t i = 0; i < id->address_count; i++)
		add_address(a, &list, "InternalIP", id->addresses[i]);
	for (size_t i = 0; i < ARRAY_SIZE(id->external_ips) && id->external_ips[i] != NULL; i++)
		add_address(a, &list, "ExternalIP", id->external_ips[i]);
	add_address(a, &list, "Hostname", id->name);
	return list;
}

int64_t node_allocatable_cpu_milli(const struct node_facts *f)
{
	uint64_t milli = f->cpus * 1000;

	return (int64_t)(milli - min(milli, f->reserved_cpu_milli));
}

/* Memory reserved for huge pages is not available for other use. */
uint64_t node_allocatable_memory(const struct node_facts *f)
{
	uint64_t kept = f->reserved_memory_bytes;

	for (size_t i = 0; i < f->huge_page_count; i++)
		kept += f->huge_pages[i].bytes;
	return f->memory_bytes - min(f->memory_bytes, kept);
}

uint64_t node_allocatable_storage(const struct node_facts *f)
{
	return f->storage_bytes - min(f->storage_bytes, f->reserved_storage_bytes);
}

static void set_huge_pages(struct arena *a, const struct node_facts *f, struct value *v)
{
	for (size_t i = 0; i < f->huge_page_count; i++) {
		const struct node_huge_pages *h = &f->huge_pages[i];
		const struct quantity size =
			quantity_from_int((int64_t)h->page_bytes, QUANTITY_BINARY_SI);
		const struct quantity all =
			quantity_from_int((int64_t)h->bytes, QUANTITY_BINARY_SI);
		char size_text[QUANTITY_TEXT_MAX], all_text[QUANTITY_TEXT_MAX];

		quantity_format(&size, size_text);
		quantity_format(&all, all_text);
		value_set_str(a, v, arena_printf(a, "hugepages-%s", size_text),
			      arena_strdup(a, all_text));
	}
}

static struct value build_resources(struct arena *a, const struct node_facts *f, bool allocatable)
{
	struct value v = value_object();
	uint64_t memory = allocatable ? node_allocatable_memory(f) : f->memory_bytes;

	if (allocatable && f->reserved_cpu_milli != 0)
		value_set_str(a, &v, "cpu",
			      arena_printf(a, "%lldm", (long long)node_allocatable_cpu_milli(f)));
	else
		value_set_str(a, &v, "cpu", arena_printf(a, "%llu", (unsigned long long)f->cpus));
	if (allocatable)
		value_set_str(
			a, &v, "ephemeral-storage",
			arena_printf(a, "%llu", (unsigned long long)node_allocatable_storage(f)));
	else
		value_set_str(
			a, &v, "ephemeral-storage",
			arena_printf(a, "%lluKi", (unsigned long long)(f->storage_bytes / 1024)));
	set_huge_pages(a, f, &v);
	value_set_str(a, &v, "memory",
		      arena_printf(a, "%lluKi", (unsigned long long)(memory / 1024)));
	value_set_str(a, &v, "pods", arena_printf(a, "%llu", (unsigned long long)f->pods));
	return v;
}

/*
 * Administrators offer extended resources by adding them to status.capacity. They are allocatable as
 * a whole, and null removes those that were withdrawn.
 */
static void add_extended_resources(struct arena *a, const struct value *node,
				   struct value *allocatable)
{
	const struct value *capacity = value_path(node, "status.capacity");
	const struct value *before = value_path(node, "status.allocatable");

	for (size_t i = 0; i < value_member_count(capacity); i++) {
		const struct member *m = value_member_at(capacity, i);

		if (value_get_key(allocatable, member_key(m)) == NULL)
			value_set_key(a, allocatable, member_key(m), m->value);
	}
	for (size_t i = 0; i < value_member_count(before); i++) {
		struct bytes name = member_key(value_member_at(before, i));

		if (value_get_key(allocatable, name) == NULL)
			value_set_key(a, allocatable, name, value_null());
	}
}

static void add_devices(struct arena *a, const struct value *devices, const char *part,
			struct value *status)
{
	const struct value *counts = value_get(devices, part);

	for (size_t i = 0; i < value_member_count(counts); i++)
		value_set_key(a, value_get(status, part), member_key(value_member_at(counts, i)),
			      value_member_at(counts, i)->value);
}

static struct value build_node_info(struct arena *a, const struct node_identity *id,
				    const struct node_facts *f)
{
	struct value v = value_object();

	value_set_str(a, &v, "architecture", f->architecture);
	value_set_str(a, &v, "bootID", f->boot_id);
	value_set_str(a, &v, "containerRuntimeVersion", id->runtime_version);
	value_set_str(a, &v, "kernelVersion", f->kernel_version);
	/* Deprecated, and empty since Kubernetes 1.33. */
	value_set_str(a, &v, "kubeProxyVersion", "");
	value_set_str(a, &v, "kubeletVersion", id->version);
	value_set_str(a, &v, "machineID", f->machine_id);
	value_set_str(a, &v, "operatingSystem", "linux");
	value_set_str(a, &v, "osImage", f->os_image);
	value_set(a, &v, "runningInUserNamespace", value_bool(f->in_user_namespace));
	if (f->swap_bytes != 0)
		value_set(a, value_need_object(a, &v, "swap"), "capacity",
			  value_int((int64_t)f->swap_bytes));
	value_set_str(a, &v, "systemUUID", f->system_uuid);
	return v;
}

/* Features that control planes require of a node before they use them in pods (KEP-5328); sorted
 * alphabetically. */
static struct value build_declared_features(struct arena *a, const struct node_identity *id)
{
	static const char *const names[] = {
		"ExtendWebSocketsToKubelet",
		"InPlacePodLevelResourcesVerticalScaling",
		"InPlacePodVerticalScalingInitContainers",
		"RestartAllContainersOnContainerExits",
		AGENT_FEATURE,
		FENCING_FEATURE,
		PROXY_POD_FEATURE,
	};
	struct value list = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		value_append(a, &list, value_str(names[i]));
	if (id->tunnel)
		value_append(a, &list, value_str(NODE_TUNNEL_FEATURE));
	if (id->encrypts_copies)
		value_append(a, &list, value_str(WG_COPIES_FEATURE));
	return list;
}

/* Features of the runtime: supplementalGroupsPolicy (KEP-3619), recursiveReadOnly (KEP-3857). */
static void set_runtime_features(struct arena *a, const struct node_facts *f,
				 const struct node_state *s, struct value *status)
{
	static const struct runtime_features all = { { { "", true, true } }, 1, true };
	const struct runtime_features *runtime = s->runtime != NULL ? s->runtime : &all;
	struct value *list = value_need_list(a, status, "runtimeHandlers");

	for (size_t i = 0; i < runtime->handler_count; i++) {
		const struct runtime_handler *h = &runtime->handlers[i];
		struct value *handler = value_append(a, list, value_object());

		if (h->name[0] != '\0')
			value_set_str(a, handler, "name", arena_strdup(a, h->name));
		value_set(a, value_need_object(a, handler, "features"), "recursiveReadOnlyMounts",
			  value_bool(h->recursive_read_only));
		if (f->user_namespaces && h->user_namespaces)
			value_set(a, value_get(handler, "features"), "userNamespaces",
				  value_bool(true));
	}
	value_set(a, value_need_object(a, status, "features"), "supplementalGroupsPolicy",
		  value_bool(runtime->strict_groups));
}

/* ---- Conditions ---- */

struct condition {
	const char *type, *status, *reason, *message;
};

static void set_pressure_condition(struct condition *c, const char *type, bool on,
				   const char *yes_reason, const char *no_reason, const char *yes,
				   const char *no)
{
	*c = (struct condition){ type, on ? "True" : "False", on ? yes_reason : no_reason,
				 on ? yes : no };
}

#define CONDITIONS     4 /* Kubelet's. */
#define CONDITIONS_MAX (CONDITIONS + 2)

static void get_conditions(const struct node_state *s, struct condition c[CONDITIONS])
{
	set_pressure_condition(&c[0], "MemoryPressure", s->memory_pressure,
			       "KubeletHasInsufficientMemory", "KubeletHasSufficientMemory",
			       "kubelet has insufficient memory available",
			       "kubelet has sufficient memory available");
	set_pressure_condition(&c[1], "DiskPressure", s->disk_pressure, "KubeletHasDiskPressure",
			       "KubeletHasNoDiskPressure", "kubelet has disk pressure",
			       "kubelet has no disk pressure");
	set_pressure_condition(&c[2], "PIDPressure", s->pid_pressure, "KubeletHasInsufficientPID",
			       "KubeletHasSufficientPID", "kubelet has insufficient PID available",
			       "kubelet has sufficient PID available");
	c[3] = (struct condition){ "Ready", s->not_ready == NULL ? "True" : "False",
				   s->not_ready == NULL ? "KubeletReady" : "KubeletNotReady",
				   s->not_ready == NULL ? "kubelet is posting ready status"
							: s->not_ready };
}

static const struct value *find_condition(const struct value *node, const char *type)
{
	return condition_find(value_get(node, "status"), type);
}

/* Kubelet's conditions, and each of Tripod's from the first time that it is true. Returns their number. */
static size_t list_conditions(const struct value *node, const struct node_state *s,
			      struct condition c[CONDITIONS_MAX])
{
	size_t count = CONDITIONS;

	get_conditions(s, c);
	if (s->setup_missing != NULL || find_condition(node, "SetupIncomplete") != NULL)
		set_pressure_condition(&c[count++], "SetupIncomplete", s->setup_missing != NULL,
				       "AgentIsRestoringSetup", "AgentSetupIsComplete",
				       s->setup_missing,
				       "rules, routes and listeners of the agent are in place");
	if (s->set_aside != NULL || find_condition(node, "PodsSetAside") != NULL)
		set_pressure_condition(&c[count++], "PodsSetAside", s->set_aside != NULL,
				       "PodsCrashedTheAgent", "AgentManagesAllPods", s->set_aside,
				       "no pod is set aside");
	return count;
}

static bool conditions_equal(const struct value *v, const struct condition *c)
{
	return v != NULL && value_is(value_get(v, "status"), c->status) &&
	       value_is(value_get(v, "reason"), c->reason) &&
	       value_is(value_get(v, "message"), c->message);
}

/* lastTransitionTime only changes together with the status. */
static struct value build_conditions(struct arena *a, const struct value *node,
				     const struct node_state *s, int64_t now_ms)
{
	struct condition c[CONDITIONS_MAX];
	struct value list = value_list();
	const char *now = arena_time_text(a, now_ms);
	size_t count = list_conditions(node, s, c);

	for (size_t i = 0; i < count; i++) {
		const struct value *old = find_condition(node, c[i].type);
		struct value *v = value_append(a, &list, value_object());
		bool stays = value_is(value_get(old, "status"), c[i].status);

		value_set_str(a, v, "lastHeartbeatTime", now);
		value_set_str(a, v, "lastTransitionTime",
			      stays ? value_get_cstr(a, old, "lastTransitionTime") : now);
		value_set_str(a, v, "message", c[i].message);
		value_set_str(a, v, "reason", c[i].reason);
		value_set_str(a, v, "status", c[i].status);
		value_set_str(a, v, "type", c[i].type);
	}
	if (node_unreachable(node) != NULL) { /* This report refutes it. */
		struct value *v = value_append(a, &list, value_object());

		value_set_str(a, v, "$patch", "delete");
		value_set_str(a, v, "type", NODE_UNREACHABLE);
	}
	return list;
}

size_t node_object_changes(const struct value *node, const struct node_state *state,
			   const char *ret[NODE_CHANGES_MAX])
{
	static const char *const reasons[CONDITIONS][2] = {
		{ "NodeHasSufficientMemory", "NodeHasInsufficientMemory" },
		{ "NodeHasNoDiskPressure", "NodeHasDiskPressure" },
		{ "NodeHasSufficientPID", "NodeHasInsufficientPID" },
		{ "NodeNotReady", "NodeReady" },
	};
	struct condition c[CONDITIONS];
	size_t n = 0;

	static_assert(CONDITIONS == NODE_CHANGES_MAX, "one event for each condition");
	get_conditions(state, c);
	for (size_t i = 0; i < CONDITIONS; i++) {
		if (!value_is(value_get(find_condition(node, c[i].type), "status"), c[i].status))
			ret[n++] = reasons[i][strcmp(c[i].status, "True") == 0];
	}
	return n;
}

/* ---- Status ---- */

static struct value build_status(struct arena *a, const struct value *node,
				 const struct node_identity *id, const struct node_facts *f,
				 const struct node_state *s, int64_t now_ms)
{
	struct value v = value_object();

	if (!id->external_cloud || value_count(value_path(node, "status.addresses")) == 0)
		value_set(a, &v, "addresses", build_addresses(a, id));
	add_extended_resources(a, node,
			       value_set(a, &v, "allocatable", build_resources(a, f, true)));
	value_set(a, &v, "capacity", build_resources(a, f, false));
	add_devices(a, s->devices, "allocatable", &v);
	add_devices(a, s->devices, "capacity", &v);
	value_set(a, &v, "conditions", build_conditions(a, node, s, now_ms));
	if (id->port != 0)
		value_set(a,
			  value_need_object(a, value_need_object(a, &v, "daemonEndpoints"),
					    "kubeletEndpoint"),
			  "Port", value_int(id->port));
	value_set(a, &v, "declaredFeatures", build_declared_features(a, id));
	set_runtime_features(a, f, s, &v);
	value_set(a, &v, "images", s->images == NULL ? value_list() : *s->images);
	value_set(a, &v, "nodeInfo", build_node_info(a, id, f));
	if (f->swap_bytes == 0 && value_path(node, "status.nodeInfo.swap") != NULL)
		value_set(a, value_get(&v, "nodeInfo"), "swap", value_null());
	value_set(a, &v, "volumesInUse",
		  s->volumes_in_use == NULL ? value_list() : value_copy(a, s->volumes_in_use));
	return v;
}

/* The API server normalizes quantities: 33554432Ki becomes 32Gi. */
static bool quantities_equal(struct bytes a, struct bytes b)
{
	struct quantity x, y;
	struct err *e = quantity_parse(a, &x);

	if (e == NULL)
		e = quantity_parse(b, &y);
	err_free(e);
	return e == NULL && quantity_cmp(&x, &y) == 0;
}

/* Empty fields ("kubeProxyVersion") are not stored. */
static bool fields_equal(struct arena *a, const struct value *now, const struct value *was)
{
	if (value_empty(now) && value_empty(was))
		return true;
	if (now == NULL || was == NULL)
		return false;
	if (now->type == VALUE_LIST) {
		bool same = value_count(now) == value_count(was);

		for (size_t i = 0; same && i < value_count(now); i++)
			same = fields_equal(a, value_at(now, i), value_at(was, i));
		return same;
	}
	if (now->type != VALUE_OBJECT)
		return value_equal(a, now, was);
	for (size_t i = 0; i < value_count(now); i++) {
		const struct member *m = value_member_at(now, i);

		if (!fields_equal(a, &m->value, value_get_key(was, member_key(m))))
			return false;
	}
	return true;
}

/* Whether the stored status contains everything in the patch. Additions of others are ignored. */
static bool status_is_current(struct arena *a, const struct value *node, const struct value *status,
			      const struct node_state *s)
{
	static const char *const parts[] = { "addresses",        "daemonEndpoints",
					     "declaredFeatures", "features",
					     "images",           "nodeInfo",
					     "runtimeHandlers",  "volumesInUse" };
	static const char *const maps[] = { "capacity", "allocatable" };
	const struct value *old = value_get(node, "status");
	struct condition c[CONDITIONS_MAX];
	size_t count = list_conditions(node, s, c);

	if (node_unreachable(node) != NULL)
		return false;
	for (size_t i = 0; i < count; i++) {
		if (!conditions_equal(find_condition(node, c[i].type), &c[i]))
			return false;
	}
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
		const struct value *now = value_get(status, parts[i]);

		if (now == NULL)
			continue; /* Left to others, like the addresses of a cloud controller. */
		if (!fields_equal(a, now, value_get(old, parts[i])))
			return false;
	}
	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		const struct value *now = value_get(status, maps[i]);

		for (size_t j = 0; j < value_member_count(now); j++) {
			const struct member *m = value_member_at(now, j);
			const struct value *was =
				value_get_key(value_get(old, maps[i]), member_key(m));

			if (!quantities_equal(value_bytes(was), value_bytes(&m->value)))
				return false;
		}
	}
	return true;
}

#define FREE_STEP_BYTES (INT64_C(64) << 20)

/* Free space changes all the time; the annotation follows in steps of 64 MiB or 1%, and to 0 at once. */
static void note_free_bytes(struct arena *a, const struct value *notes, const char *key,
			    const struct node_storage *s, struct value *changed)
{
	const struct value *note = value_get(notes, key);
	const int64_t reported = max(strtoll(value_cstr(a, note), NULL, 10), 0);

	if (!s->is_offered && note != NULL)
		value_set(a, changed, key, value_null());
	else if (s->is_offered &&
		 (note == NULL || (s->free_bytes == 0 && reported > 0) ||
		  llabs(s->free_bytes - reported) >= max(FREE_STEP_BYTES, reported / 100)))
		value_set_str(a, changed, key, arena_printf(a, "%lld", (long long)s->free_bytes));
}

static void note_text(struct arena *a, const struct value *notes, const char *key, const char *text,
		      struct value *changed)
{
	const struct value *note = value_get(notes, key);

	if (text == NULL && note != NULL)
		value_set(a, changed, key, value_null());
	else if (text != NULL && !value_is(note, text))
		value_set_str(a, changed, key, text);
}

/* The annotations that are not current, for a patch. */
static struct value build_notes(struct arena *a, const struct value *notes,
				const struct node_identity *id, const struct node_state *state)
{
	struct value changed = value_object();

	note_free_bytes(a, notes, LOCAL_PATH_FREE_NOTE, &state->local_paths, &changed);
	note_free_bytes(a, notes, REPLICATED_FREE_NOTE, &state->copies, &changed);
	note_free_bytes(a, notes, BACKUP_STORE_FREE_NOTE, &state->backups, &changed);
	note_free_bytes(a, notes, KEPT_BYTES_NOTE,
			&(struct node_storage){ state->kept_bytes > 0, state->kept_bytes },
			&changed);
	note_text(a, notes, KEPT_LOCAL_PATH_ROOM_NOTE, state->local_paths.request, &changed);
	note_text(a, notes, KEPT_REPLICATED_ROOM_NOTE, state->copies.request, &changed);
	note_text(a, notes, REPLICATED_CLOSED_NOTE, state->copies_closed, &changed);
	note_text(a, notes, BACKUP_STORE_ROOM_NOTE, state->backups.request, &changed);
	note_text(a, notes, KEPT_LOW_SPACE_NOTE, state->low_space, &changed);
	note_text(a, notes, SETUP_CAUSES_NOTE, state->setup_causes, &changed);
	note_text(a, notes, AGENT_CRASHES_NOTE, state->crashes, &changed);
	note_text(a, notes, PROXY_HEALTH_NOTE, state->closed_proxy_ports, &changed);
	if (id->external_cloud && !value_is(value_get(notes, CLOUD_ADDRESS_NOTE), id->addresses[0]))
		value_set_str(a, &changed, CLOUD_ADDRESS_NOTE, id->addresses[0]);
	return changed;
}

bool node_object_status(struct arena *a, const struct value *node, const struct node_identity *id,
			const struct node_facts *facts, const struct node_state *state,
			int64_t now_ms, bool always, struct buf *out)
{
	struct value patch = value_object(),
		     status = build_status(a, node, id, facts, state, now_ms);
	struct value *addresses = value_get(&status, "addresses"), replace = value_object();
	const struct value notes = build_notes(a, metadata_annotations(node), id, state);

	if (!always && value_empty(&notes) && status_is_current(a, node, &status, state))
		return false;
	value_set_str(a, &replace, "$patch", "replace");
	if (addresses != NULL)
		value_append(a, addresses, replace);
	value_set_str(a, value_need_object(a, &patch, "metadata"), "uid", metadata_uid(a, node));
	if (!value_empty(&notes))
		value_set(a, value_get(&patch, "metadata"), "annotations", notes);
	value_set(a, &patch, "status", status);
	json_write(out, &patch);
	return true;
}

/* ---- Object ---- */

static struct value build_labels(struct arena *a, const struct node_identity *id,
				 const struct node_facts *f)
{
	struct value v = value_object();

	value_set_str(a, &v, "beta.kubernetes.io/arch", f->architecture);
	value_set_str(a, &v, "beta.kubernetes.io/os", "linux");
	value_set_str(a, &v, "kubernetes.io/arch", f->architecture);
	value_set_str(a, &v, "kubernetes.io/hostname", id->name);
	value_set_str(a, &v, "kubernetes.io/os", "linux");
	for (size_t i = 0; i < id->label_count; i++)
		if (id->labels[i].value != NULL)
			value_set_str(a, &v, id->labels[i].key, id->labels[i].value);
	return v;
}

static struct value build_spec(struct arena *a, const struct node_identity *id)
{
	struct value spec = value_object();

	for (size_t i = 0; i < id->taint_count; i++) {
		struct value *taint =
			value_append(a, value_need_list(a, &spec, "taints"), value_object());

		value_set_str(a, taint, "effect", id->taints[i].effect);
		value_set_str(a, taint, "key", id->taints[i].key);
		if (id->taints[i].value[0] != '\0')
			value_set_str(a, taint, "value", id->taints[i].value);
	}
	return spec;
}

/* A cloud controller removes it when the node has its address and labels; until then no Pods come. */
static void add_cloud_taint(struct arena *a, struct value *spec)
{
	struct value *taint = value_append(a, value_need_list(a, spec, "taints"), value_object());

	value_set_str(a, taint, "effect", "NoSchedule");
	value_set_str(a, taint, "key", CLOUD_UNINITIALIZED);
	value_set_str(a, taint, "value", "true");
}

void node_object_new(struct arena *a, const struct node_identity *id,
		     const struct node_facts *facts, const struct node_state *state, int64_t now_ms,
		     struct buf *out)
{
	struct value v = value_object(), *meta;

	value_set_str(a, &v, "apiVersion", "v1");
	value_set_str(a, &v, "kind", "Node");
	meta = value_need_object(a, &v, "metadata");
	/* Volumes are attached by the controller, not by the node. */
	value_set_str(a, value_need_object(a, meta, "annotations"),
		      "volumes.kubernetes.io/controller-managed-attach-detach", "true");
	if (id->external_cloud)
		value_set_str(a, value_get(meta, "annotations"), CLOUD_ADDRESS_NOTE,
			      id->addresses[0]);
	value_set(a, meta, "labels", build_labels(a, id, facts));
	value_set_str(a, meta, "name", id->name);
	value_set(a, &v, "spec", build_spec(a, id));
	if (id->external_cloud)
		add_cloud_taint(a, value_get(&v, "spec"));
	value_set(a, &v, "status", build_status(a, NULL, id, facts, state, now_ms));
	json_write(out, &v);
}

bool node_object_labels(struct arena *a, const struct value *node, const struct node_identity *id,
			const struct node_facts *facts, struct buf *out)
{
	struct value wanted = build_labels(a, id, facts), patch = value_object(), *labels;
	const struct value *have = metadata_labels(node);

	labels = value_need_object(a, value_need_object(a, &patch, "metadata"), "labels");
	for (size_t i = 0; i < value_member_count(&wanted); i++) {
		const struct member *m = value_member_at(&wanted, i);
		const struct value *was = value_get_key(have, member_key(m));

		if (!bytes_eq(value_bytes(was), value_bytes(&m->value)))
			value_set_key(a, labels, member_key(m), m->value);
	}
	for (size_t i = 0; i < id->label_count; i++)
		if (id->labels[i].value == NULL && value_get(have, id->labels[i].key) != NULL)
			value_set(a, labels, id->labels[i].key, value_null());
	if (value_count(labels) == 0)
		return false;
	json_write(out, &patch);
	return true;
}
