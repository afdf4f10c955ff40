/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: GET and LIST of metrics.k8s.io: what nodes and pods use, as metrics-server answers it.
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
#include "api/machinery/selector.h"
#include "api/machinery/timestamp.h"
#include "api/server/server_impl.h"
#include "api/server/session/session_table.h"
#include "api/server/session/usage.h"
#include "api/server/verbs/prefix_state.h"
#include "api/server/verbs/verbs.h"
#include "base/map.h"

struct answer {
	struct api_request *r;
	bool pods;          /* Otherwise nodes. */
	struct type object; /* Pod or Node. */
	struct map nodes;   /* Node -> struct usage, a reference. */
};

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

/* ObjectMeta.labels is field 11, a map of strings. */
static void copy_labels(struct arena *a, struct bytes metadata, struct value *meta)
{
	struct wire w = wire_open(metadata);
	struct wire_field f;

	while (wire_next(&w, &f)) {
		struct bytes key, text;

		if (f.number != 11 || f.type != WIRE_BYTES)
			continue;
		key = wire_payload(f.payload, 1);
		text = wire_payload(f.payload, 2);
		value_set_key(a, value_need_object(a, meta, "labels"),
			      BYTES(arena_dup(a, key.data, key.len), key.len),
			      value_str(arena_strndup(a, (const char *)text.data, text.len)));
	}
}

static struct value new_metrics(struct api_request *r, struct bytes stored, const char *ns,
				const char *name, const struct usage *u)
{
	struct value v = value_object();
	struct value *meta = value_need_object(r->a, &v, "metadata");
	char window[TIMESTAMP_TEXT_MAX];

	value_set(r->a, meta, "name", value_str(name));
	if (ns[0] != '\0')
		value_set(r->a, meta, "namespace", value_str(ns));
	value_set(r->a, meta, "creationTimestamp", value_str(api_now_text(r)));
	copy_labels(r->a, wire_payload(codec_envelope_message(stored), 1), meta);
	value_set(r->a, &v, "timestamp", value_str(api_time_text(r, u->time_ms / 1000)));
	duration_format((int64_t)u->window_ms * 1000000, window);
	value_set(r->a, &v, "window", value_str(arena_strdup(r->a, window)));
	return v;
}

/* ---- measurements ---- */

/* The measurement stays the same during a request. */
static const struct usage *find_usage(struct answer *s, struct bytes node)
{
	struct usage *u = map_get(&s->nodes, node);
	const char *name;

	if (u != NULL || node.len == 0 || s->r->server->config.sessions == NULL)
		return u;
	name = arena_strndup(s->r->a, (const char *)node.data, node.len);
	u = usage_table_get(session_table_usage(s->r->server->config.sessions), name,
			    loop_now_ms(s->r->loop));
	if (u != NULL)
		map_set(&s->nodes, BYTES_STR(name), u);
	return u;
}

static bool node_metrics(struct answer *s, struct bytes stored, const char *name, struct value *ret)
{
	const struct usage *u = find_usage(s, BYTES_STR(name));

	if (u == NULL)
		return false;
	*ret = new_metrics(s->r, stored, "", name, u);
	set_usage(s->r->a, ret, u->cpu_nano, u->memory_kib);
	return true;
}

/* Pod: status 3 with phase 1. */
static bool pod_metrics(struct answer *s, struct bytes stored, const char *ns, const char *name,
			struct value *ret)
{
	struct bytes pod = codec_envelope_message(stored);
	const struct usage *u = find_usage(s, stored_pod_node_name(stored));
	const struct usage_container *containers = NULL;
	struct arena *a = s->r->a;
	struct value *list;
	size_t count;

	if (u != NULL && bytes_eq_str(wire_payload(wire_payload(pod, 3), 1), "Running"))
		containers = usage_find_pod(u, ns, name, &count);
	if (containers == NULL)
		return false;
	*ret = new_metrics(s->r, stored, ns, name, u);
	list = value_need_list(a, ret, "containers");
	for (size_t i = 0; i < count; i++) {
		struct value one = value_object();

		value_set(a, &one, "name",
			  value_str(arena_strdup(a, strrchr(containers[i].name, '/') + 1)));
		set_usage(a, &one, containers[i].cpu_nano, containers[i].memory_kib);
		value_append(a, list, one);
	}
	return true;
}

/* Namespace and name are the end of the key: "/registry/pods/ns/name". */
static bool make_metrics(struct answer *s, const struct store_kv *kv, struct value *ret)
{
	struct bytes key = store_kv_key(kv);
	char *path = arena_strndup(s->r->a, (const char *)key.data, key.len);
	char *name = strrchr(path, '/'), *ns;

	*name++ = '\0';
	if (!s->pods)
		return node_metrics(s, store_kv_value(kv), name, ret);
	ns = strrchr(path, '/') + 1;
	return pod_metrics(s, store_kv_value(kv), ns, name, ret);
}

/* ---- requests ---- */

static const char *object_key(struct answer *s, const char *name)
{
	scoped_buf key = { 0 };

	kind_storage_key(s->object.schema, type_kind(s->object), s->r->at.ns, name, &key);
	return arena_strndup(s->r->a, (const char *)key.data, key.len);
}

static void get_metrics(struct answer *s)
{
	struct api_request *r = s->r;
	struct store_kv *kv =
		store_get_now(api_store(r->server), BYTES_STR(object_key(s, r->at.name)), NULL);
	struct value v;

	if (kv == NULL)
		respond_error(r, status_not_found("", r->at.resource, r->at.name));
	else if (make_metrics(s, kv, &v))
		respond_object(r, 200, r->type, &v, 0);
	else if (s->pods)
		respond_error(r,
			      status_not_found("metrics.k8s.io", "podmetrics",
					       arena_printf(r->a, "%s/%s", r->at.ns, r->at.name)));
	else
		respond_error(r, status_not_found("metrics.k8s.io", "nodemetrics", r->at.name));
	store_kv_unref(kv);
}

static void list_metrics(struct answer *s)
{
	struct api_request *r = s->r;
	const struct schema_kind *kind = type_kind(s->object);
	struct value list = value_object();
	struct value *items = value_need_list(r->a, &list, "items");
	struct store_range_result stored;
	struct selector *selector;
	struct arena scratch;
	struct err *e = selector_parse(r->a, s->object.schema, kind, r->at.label_selector,
				       r->at.field_selector, r->at.ns, &selector);

	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	arena_init(&scratch, 0);
	prefix_range(api_store(r->server), r->a, object_key(s, NULL), &stored);
	for (size_t i = 0; i < stored.kv_count; i++) {
		struct value one;

		if (selector_match_stored(selector, s->object.schema, kind,
					  store_kv_value(stored.kvs[i]), &scratch) &&
		    make_metrics(s, stored.kvs[i], &one))
			value_append(r->a, items, one);
		arena_reset(&scratch);
		store_kv_unref(stored.kvs[i]);
	}
	arena_deinit(&scratch);
	respond_list(r,
		     s->pods ? type_builtin(K8S_METRICS_V1BETA1_POD_METRICS_LIST)
			     : type_builtin(K8S_METRICS_V1BETA1_NODE_METRICS_LIST),
		     &list);
}

void resource_metrics_run(struct api_request *r)
{
	bool pods = strcmp(r->at.resource, "pods") == 0;
	struct answer s = { .r = r,
			    .pods = pods,
			    .object = pods ? type_builtin(K8S_CORE_V1_POD)
					   : type_builtin(K8S_CORE_V1_NODE) };
	struct bytes key;
	size_t pos = 0;
	void *found;

	if (strcmp(r->at.verb, "get") == 0)
		get_metrics(&s);
	else if (strcmp(r->at.verb, "list") == 0)
		list_metrics(&s);
	else
		respond_error(r, api_no_such_method());
	while (map_next(&s.nodes, &pos, &key, &found))
		usage_unref(found);
	map_deinit(&s.nodes);
}
