/* SPDX-License-Identifier: Apache-2.0 */
/* io: see stored_objects.h. */
#include "api/server/state/stored_objects.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/stored_pod.h"
#include "api/server/verbs/prefix_state.h"

struct value stored_object_decode(struct arena *a, const struct store_kv *kv)
{
	scoped_err struct err *e = NULL;
	struct value object;
	struct type t;

	if (kv == NULL)
		return value_null();
	e = codec_storage_read(
		a, BYTES(arena_dup(a, store_kv_value(kv).data, kv->value_len), kv->value_len), &t,
		&object);
	if (e != NULL)
		return value_null();
	value_set_str(a, value_need_object(a, &object, "metadata"), "resourceVersion",
		      arena_printf(a, "%lld", (long long)kv->mod_revision));
	return object;
}

void stored_objects_visit(struct store *s, const char *prefix, const char *text,
			  void (*visit)(void *data, const struct value *object), void *data)
{
	struct store_range_result all = { 0 };
	scoped_arena range = { 0 };

	prefix_range(s, &range, prefix, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		const struct bytes stored = store_kv_value(all.kvs[i]);

		if (memmem(stored.data, stored.len, text, strlen(text)) != NULL) {
			scoped_arena a = { 0 };
			const struct value object = stored_object_decode(&a, all.kvs[i]);

			if (object.type != VALUE_NULL)
				visit(data, &object);
		}
		store_kv_unref(all.kvs[i]);
	}
}

struct collection {
	struct arena *a;
	struct value list;
};

static void collect_object(void *data, const struct value *object)
{
	struct collection *c = data;

	value_append(c->a, &c->list, value_copy_deep(c->a, object));
}

struct value stored_objects_list(struct store *s, struct arena *a, const char *prefix,
				 const char *text)
{
	struct collection c = { a, value_list() };

	stored_objects_visit(s, prefix, text, collect_object, &c);
	return c.list;
}

struct value stored_pods_of_node(struct store *s, struct arena *a, const char *node,
				 int64_t until_revision)
{
	struct store_range_result all = { 0 };
	struct value pods = value_list();
	scoped_arena range = { 0 };

	if (node == NULL || node[0] == '\0')
		return pods;
	prefix_range(s, &range, KEYS_PODS, &all);
	for (size_t i = 0; i < all.kv_count; i++) {
		if (all.kvs[i]->create_revision <= until_revision &&
		    bytes_eq_str(stored_pod_node_name(store_kv_value(all.kvs[i])), node))
			value_append(a, &pods, stored_object_decode(a, all.kvs[i]));
		store_kv_unref(all.kvs[i]);
	}
	return pods;
}
