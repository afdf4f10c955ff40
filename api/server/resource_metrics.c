/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: GET and LIST of metrics.k8s.io: what nodes and pods use, as metrics-server answers it.
 *
 *   objects in this member's memory, selected as in their own lists -> the latest measurement of
 *   their node (usage.h) -> NodeMetrics, PodMetrics
 *
 * A measurement counts only for pods that are bound to the node it came from. Pods that do not run,
 * and pods and nodes without a recent measurement, are left out.
 */
#include "api/machinery/codec/wire.h"
#include "api/machinery/stored_pod.h"
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "api/server/server_impl.h"
#include "api/server/session/session_table.h"
#include "api/server/usage/usage.h"
#include "api/server/verbs/verbs.h"
#include "proto/out/k8s_numbers.h"

/* ---- values ---- */

static struct value quantity_value_of(struct arena *a, __int128 nano, enum quantity_format format)
{
	const struct quantity q = { nano, format };
	char text[QUANTITY_TEXT_MAX];

	quantity_format(&q, text);
	return value_str(arena_strdup(a, text));
}

static void set_usage(struct arena *a, struct value *object, uint64_t cpu_nano, uint64_t memory_kib)
{
	struct value *usage = value_need_object(a, object, "usage");

	value_set(a, usage, "cpu", quantity_value_of(a, cpu_nano, QUANTITY_DECIMAL_SI));
	value_set(
		a, usage, "memory",
		quantity_value_of(a, (__int128)memory_kib * 1024 * 1000000000, QUANTITY_BINARY_SI));
}

static void copy_labels(struct arena *a, struct bytes metadata, struct value *meta)
{
	struct wire w = wire_open(metadata);
	struct wire_field f;

	while (wire_next(&w, &f)) {
		struct bytes key, text;

		if (f.number != NUMBER_OF(ObjectMeta, labels) || f.type != WIRE_BYTES)
			continue;
		key = wire_payload(f.payload, NUMBER_OF_KEY);
		text = wire_payload(f.payload, NUMBER_OF_VALUE);
		value_set_key(a, value_need_object(a, meta, "labels"),
			      BYTES(arena_dup(a, key.data, key.len), key.len),
			      value_str(arena_text(a, text)));
	}
}

static struct value new_metrics(struct api_request *r, struct bytes stored, const char *ns,
				const char *name, const struct usage *u)
{
	struct value v = value_object();
	struct value *meta = value_need_object(r->a, &v, "metadata");
	char window[TIMESTAMP_TEXT_MAX];

	value_set_str(r->a, meta, "name", name);
	if (ns[0] != '\0')
		value_set_str(r->a, meta, "namespace", ns);
	value_set_str(r->a, meta, "creationTimestamp", api_now_text(r));
	copy_labels(r->a, wire_payload(codec_envelope_message(stored), NUMBER_OF_METADATA), meta);
	value_set_str(r->a, &v, "timestamp", api_time_text(r, u->time_ms / 1000));
	duration_format((int64_t)u->window_ms * 1000000, window);
	value_set_str(r->a, &v, "window", arena_strdup(r->a, window));
	return v;
}

/* ---- measurements ---- */

/* Returns a reference; NULL: there is no recent measurement. */
static struct usage *find_usage(struct api_request *r, struct bytes node)
{
	if (node.len == 0 || r->server->config.sessions == NULL)
		return NULL;
	return usage_table_get(session_table_usage(r->server->config.sessions),
			       arena_text(r->a, node), loop_now_ms(r->loop));
}

/* Namespace and name are the end of the key: "/registry/pods/ns/name". Returns the name. */
static const char *split_key(struct arena *a, const struct store_kv *kv, const char **ret_ns)
{
	struct bytes key = store_kv_key(kv);
	char *path = arena_text(a, key);
	char *name = strrchr(path, '/');

	*name++ = '\0';
	if (ret_ns != NULL)
		*ret_ns = strrchr(path, '/') + 1;
	return name;
}

static bool make_node_metrics(struct api_request *r, const struct store_kv *kv, struct value *ret)
{
	const char *name = split_key(r->a, kv, NULL);
	struct usage *u = find_usage(r, BYTES_STR(name));

	if (u == NULL)
		return false;
	*ret = new_metrics(r, store_kv_value(kv), "", name, u);
	set_usage(r->a, ret, u->cpu_nano, u->memory_kib);
	usage_unref(u);
	return true;
}

static void set_containers(struct arena *a, struct value *metrics,
			   const struct usage_container *containers, size_t count)
{
	struct value *list = value_need_list(a, metrics, "containers");

	for (size_t i = 0; i < count; i++) {
		struct value one = value_object();

		value_set_str(a, &one, "name",
			      arena_strdup(a, strrchr(containers[i].name, '/') + 1));
		set_usage(a, &one, containers[i].cpu_nano, containers[i].memory_kib);
		value_append(a, list, one);
	}
}

static bool make_pod_metrics(struct api_request *r, const struct store_kv *kv, struct value *ret)
{
	struct bytes stored = store_kv_value(kv), pod = codec_envelope_message(stored);
	struct usage *u = find_usage(r, stored_pod_node_name(stored));
	const char *ns, *name = split_key(r->a, kv, &ns);
	const struct usage_container *containers = NULL;
	size_t count;

	if (u != NULL && bytes_eq_str(wire_payload(wire_payload(pod, NUMBER_OF(Pod, status)),
						   NUMBER_OF(PodStatus, phase)),
				      "Running"))
		containers = usage_find_pod(u, ns, name, &count);
	if (containers != NULL) {
		*ret = new_metrics(r, stored, ns, name, u);
		set_containers(r->a, ret, containers, count);
	}
	usage_unref(u);
	return containers != NULL;
}

/* ---- requests ---- */

/* name: NULL for the prefix of all objects in the request's namespace. */
static const char *make_key(struct api_request *r, struct type t, const char *name)
{
	scoped_buf key = { 0 };

	kind_storage_key(t.schema, type_kind(t), r->at.ns, name, &key);
	return arena_text(r->a, buf_bytes(&key));
}

static void get_metrics(struct api_request *r, const struct list_source *source)
{
	struct store_kv *kv = store_get_now(api_store(r->server),
					    BYTES_STR(make_key(r, source->type, r->at.name)), NULL);
	struct value v;

	if (kv == NULL)
		respond_error(r, status_not_found("", r->at.resource, r->at.name));
	else if (source->derive(r, kv, &v))
		respond_object(r, 200, r->type, &v, 0);
	else if (strcmp(r->at.resource, "pods") == 0)
		respond_error(r,
			      status_not_found("metrics.k8s.io", "podmetrics",
					       arena_printf(r->a, "%s/%s", r->at.ns, r->at.name)));
	else
		respond_error(r, status_not_found("metrics.k8s.io", "nodemetrics", r->at.name));
	store_kv_unref(kv);
}

void resource_metrics_run(struct api_request *r)
{
	bool pods = strcmp(r->at.resource, "pods") == 0;
	struct type stored = type_builtin(pods ? K8S_CORE_V1_POD : K8S_CORE_V1_NODE);
	const struct list_source source = { .type = stored,
					    .prefix = make_key(r, stored, NULL),
					    .derive = pods ? make_pod_metrics : make_node_metrics };

	if (strcmp(r->at.verb, "get") == 0)
		get_metrics(r, &source);
	else if (strcmp(r->at.verb, "list") == 0)
		list_respond_derived(r, source);
	else
		respond_error(r, api_no_such_method());
}
