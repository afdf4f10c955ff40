/* SPDX-License-Identifier: Apache-2.0 */
/* step: a sorted array of pods for each node. */
#include "api/server/verbs/pods_by_node.h"

#include "api/machinery/selector.h"
#include "api/machinery/stored_pod.h"
#include "base/array.h"

struct node_pods {
	struct store_kv **pods;
	size_t count, cap;
	uint8_t name[];
};

/* Returns false if the pod is not stored as protobuf, or is malformed before spec.nodeName. */
static bool read_node_name(const struct store_kv *pod, struct bytes *ret)
{
	static const uint8_t path[] = { 2, 10 };

	if (!codec_is_envelope(store_kv_value(pod)))
		return false;
	*ret = stored_pod_node_name(store_kv_value(pod));
	return ret->len > 0 ||
	       !selector_path_is_malformed(codec_envelope_message(store_kv_value(pod)),
					   BYTES(path, sizeof(path)));
}

static size_t count_smaller_keys(const struct node_pods *n, struct bytes key)
{
	size_t low = 0, high = n->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (bytes_cmp(store_kv_key(n->pods[middle]), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void free_node(struct node_pods *n)
{
	for (size_t i = 0; i < n->count; i++)
		store_kv_unref(n->pods[i]);
	free(n->pods);
	free(n);
}

void pods_by_node_deinit(struct pods_by_node *index)
{
	MAP_FOR(void, n, &index->nodes)
		free_node(n);
	map_deinit(&index->nodes);
	*index = (struct pods_by_node){ 0 };
}

void pods_by_node_add(struct pods_by_node *index, struct store_kv *pod)
{
	struct node_pods *n;
	struct bytes name;
	size_t at;

	if (!read_node_name(pod, &name)) {
		index->unreadable++;
		return;
	}
	if (name.len == 0)
		return;
	n = map_get(&index->nodes, name);
	if (n == NULL) {
		n = mem_zalloc(sizeof(*n) + name.len);
		memcpy(n->name, name.data, name.len);
		map_set(&index->nodes, BYTES(n->name, name.len), n);
	}
	ARRAY_GROW(n->pods, n->count, n->cap);
	at = count_smaller_keys(n, store_kv_key(pod));
	memmove(n->pods + at + 1, n->pods + at, (n->count - at) * sizeof(struct store_kv *));
	n->pods[at] = store_kv_ref(pod);
	n->count++;
}

void pods_by_node_remove(struct pods_by_node *index, const struct store_kv *pod)
{
	struct node_pods *n;
	struct bytes name;
	size_t at;

	if (!read_node_name(pod, &name)) {
		index->unreadable--;
		return;
	}
	if (name.len == 0)
		return;
	n = map_get(&index->nodes, name);
	ASSERT(n != NULL);
	at = count_smaller_keys(n, store_kv_key(pod));
	ASSERT(at < n->count);
	store_kv_unref(n->pods[at]);
	n->count--;
	memmove(n->pods + at, n->pods + at + 1, (n->count - at) * sizeof(struct store_kv *));
	if (n->count == 0)
		free_node(map_remove(&index->nodes, name));
}

struct store_kv *const *pods_by_node_find(const struct pods_by_node *index, struct bytes node,
					  struct bytes low, struct bytes high, size_t *ret_count)
{
	const struct node_pods *n = map_get(&index->nodes, node);
	size_t first;

	*ret_count = 0;
	if (n == NULL)
		return NULL;
	first = count_smaller_keys(n, low);
	*ret_count = max(count_smaller_keys(n, high), first) - first;
	return n->pods + first;
}
