/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gives a judgement the objects that it needs from the store's memory. [fields: unchecked]
 *
 * The master itself decodes only Nodes. Most objects are pods, and most pods are well, which three fields
 * show without decoding them. An object that has crashed the codec is skipped.
 */
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/object_work.h"
#include "api/server/state/stored_objects.h"
#include "api/server/verbs/prefix_state.h"
#include "base/array.h"
#include "daemon/client/terminal.h"
#include "health/health.h"
#include "health/thresholds.h"
#include "master/health/facts.h"
#include "proto/out/k8s_numbers.h"

#define LIST_BYTES_MAX  ((size_t)16 << 20) /* As stored, of a list without namespaces. */
#define INPUT_BYTES_MAX ((size_t)64 << 20) /* Of all objects in namespaces. */

/* ---- pods ---- */

static bool has_restarted(struct bytes container)
{
	struct wire w = wire_open(container);
	struct wire_field f;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(ContainerStatus, restartCount) && f.type == WIRE_VARINT)
			return f.varint > HEALTH_RESTARTS_USUAL;
	return false;
}

static bool has_succeeded(struct bytes stored)
{
	const struct bytes status =
		wire_payload(codec_envelope_message(stored), NUMBER_OF(Pod, status));

	return bytes_eq_str(wire_payload(status, NUMBER_OF(PodStatus, phase)), "Succeeded");
}

bool health_is_pod_well(struct bytes stored)
{
	const struct bytes pod = codec_envelope_message(stored),
			   status = wire_payload(pod, NUMBER_OF(Pod, status));
	struct wire w = wire_open(status);
	struct wire_field f;
	bool is_ready = false;

	if (has_succeeded(stored))
		return true;
	while (wire_next(&w, &f)) {
		if (f.type != WIRE_BYTES)
			continue;
		if (f.number == NUMBER_OF(PodStatus, containerStatuses) && has_restarted(f.payload))
			return false;
		if (f.number == NUMBER_OF(PodStatus, conditions) &&
		    bytes_eq_str(wire_payload(f.payload, NUMBER_OF(PodCondition, type)), "Ready"))
			is_ready = bytes_eq_str(
				wire_payload(f.payload, NUMBER_OF(PodCondition, status)), "True");
	}
	return is_ready && wire_payload(wire_payload(pod, NUMBER_OF_METADATA),
					NUMBER_OF(ObjectMeta, deletionTimestamp))
					   .len == 0;
}

/* ---- one object ---- */

static void add_node(struct health_input *in, const struct store_kv *kv)
{
	struct arena *a = in->judgement.a;
	scoped_arena scratch = { 0 };
	struct value node = stored_object_decode(&scratch, kv);

	if (node.type != VALUE_OBJECT)
		return;
	health_drop_unread_parts(&node);
	if (in->need != HEALTH_FOR_DOCTOR)
		value_remove(value_need_object(&scratch, &node, "status"), "images");
	json_numbers(&node);
	value_append(a, value_path(&in->facts, "objects.nodes"), value_copy_deep(a, &node));
}

/* `key` is "NAMESPACE/NAME" or "NAME". */
static void add_object(struct health_input *in, size_t list, struct bytes key, struct store_kv *kv)
{
	static const struct health_list secrets = { "secrets", "", "secrets" };
	const struct health_list *l = list == JUDGEMENT_SECRETS ? &secrets : &health_lists[list];
	scoped_free char *text = mem_text(key);
	char *name = text;
	const char *ns = strchr(name, '/') != NULL ? strsep(&name, "/") : "";
	const struct object_work subject = { l->group, l->resource, ns, name, store_kv_value(kv) };
	WORK(work, ACTOR_CODEC, object_work_describe, &subject, NULL);

	if (work_is_set_aside(&work))
		return;
	if (strcmp(l->name, "nodes") == 0) {
		add_node(in, kv);
		return;
	}
	ARENA_GROW_BY_COUNT(in->judgement.a, in->held, in->held_count);
	in->held[in->held_count++] = store_kv_ref(kv);
	judgement_add(&in->judgement,
		      (struct judgement_input){ FRAME_STORED, list, key, store_kv_value(kv) });
}

/* ---- lists ---- */

/* NULL: that API is switched off. */
static const char *find_prefix(struct arena *a, const struct health_list *list)
{
	const struct schema_kind *kind =
		schema_resource(list->group, health_list_version(list), list->resource);
	scoped_buf key = { 0 };

	if (kind == NULL && schema_has_group(list->group))
		return NULL;
	if (kind == NULL)
		return arena_printf(a, KEYS_ROOT "%s/%s/", list->group, list->resource);
	kind_storage_key(&schema_builtin, kind, NULL, NULL, &key);
	return arena_text(a, buf_bytes(&key));
}

static bool is_wanted(const struct health_list *list, enum health_need need, struct bytes key,
		      struct bytes stored)
{
	if (list->only != NULL)
		return bytes_eq_str(key, list->only);
	if (need == HEALTH_FOR_DOCTOR && list->selector == NULL)
		return true;
	if (list->word != NULL)
		return memmem(stored.data, stored.len, list->word, strlen(list->word)) != NULL;
	if (strcmp(list->resource, "pods") != 0)
		return true;
	return need == HEALTH_FOR_DOCTOR ? !has_succeeded(stored) : !health_is_pod_well(stored);
}

static struct bytes cut_prefix(const struct store_kv *kv, const char *prefix)
{
	const struct bytes key = store_kv_key(kv);

	return BYTES(key.data + strlen(prefix), key.len - strlen(prefix));
}

static void add_list(struct health_input *in, struct store *store, size_t index, const char *prefix)
{
	const struct health_list *list = &health_lists[index];
	struct store_range_result all = { 0 };
	struct arena *a = in->judgement.a;
	scoped_arena range = { 0 };
	size_t bytes = 0, count = 0;
	bool fits;

	prefix_range(store, &range, prefix, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		const struct bytes key = cut_prefix(all.kvs[i], prefix);

		if (!is_wanted(list, in->need, key, store_kv_value(all.kvs[i]))) {
			store_kv_unref(all.kvs[i]);
			continue;
		}
		if (memchr(key.data, '/', key.len) == NULL)
			bytes += store_kv_value(all.kvs[i]).len;
		all.kvs[count++] = all.kvs[i];
	}
	/* Without all Nodes, no alert about one could fire. */
	fits = bytes <= LIST_BYTES_MAX || strcmp(list->name, "nodes") == 0;
	if (fits)
		judgement_add(&in->judgement, (struct judgement_input){ FRAME_LIST, index });
	else
		value_append(a, value_need_list(a, &in->facts, "tooMany"), value_str(list->name));
	for (size_t i = 0; i < count; i++) {
		if (fits)
			add_object(in, index, cut_prefix(all.kvs[i], prefix), all.kvs[i]);
		store_kv_unref(all.kvs[i]);
	}
}

static void add_secret(struct health_input *in, struct store *store, const char *name)
{
	struct arena *a = in->judgement.a;
	const char *key = arena_printf(a, KEYS_SECRETS "%s", name);
	struct store_kv *kv = store_get_now(store, BYTES_STR(key), NULL);

	if (kv != NULL)
		add_object(in, JUDGEMENT_SECRETS, BYTES_STR(name), kv);
	else
		value_set(a, value_need_object(a, &in->facts, "secrets"), name,
			  OBJECT_OF(a, { "missing", value_bool(true) }));
	store_kv_unref(kv);
}

void health_input_read(struct health_input *in, struct store *store)
{
	struct judgement *j = &in->judgement;
	struct value reads;

	value_set(j->a, &in->facts, "objects", OBJECT_OF(j->a, { "nodes", value_list() }));
	value_set(j->a, &in->facts, "lacksWellPods", value_bool(in->need != HEALTH_FOR_DOCTOR));
	for (size_t i = 0; i < health_list_count; i++) {
		const char *prefix = find_prefix(j->a, &health_lists[i]);

		if (prefix != NULL && health_lists[i].need <= in->need)
			add_list(in, store, i, prefix);
	}
	judgement_add_lists(j, &in->facts);
	judgement_limit_input(j, INPUT_BYTES_MAX);
	reads = judgement_run(j, JUDGEMENT_SECRET_READS, &in->facts);
	VALUE_FOR(read, &reads)
		add_secret(in, store, value_get_cstr(j->a, read, "name"));
	judgement_limit_input(j, INPUT_BYTES_MAX);
}

void health_input_end(struct health_input *in)
{
	judgement_end(&in->judgement);
	while (in->held_count > 0)
		store_kv_unref(in->held[--in->held_count]);
}
