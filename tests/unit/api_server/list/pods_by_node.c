/* SPDX-License-Identifier: Apache-2.0 */
/* The index of pods by node finds what a scan of all pods finds. */
#include <stdio.h>

#include "api/server/verbs/pods_by_node.h"

#include "api/machinery/codec/codec.h"
#include "base/rand.h"
#include "tests/lib/test.h"

#define PODS 60

static const char *const nodes[] = { "", "n1", "n10", "n2" };

/* Keys sort like their numbers. */
static struct bytes format_key(char ret[32], size_t number)
{
	return BYTES(ret, (size_t)snprintf(ret, 32, "/registry/pods/ns/%03zu", number));
}

static struct store_kv *make_pod(size_t number, const char *node)
{
	/* Pod.spec and PodSpec.nodeName, with their lengths. */
	const uint8_t tags[] = { 2 << 3 | 2, (uint8_t)(strlen(node) + 2), 10 << 3 | 2,
				 (uint8_t)strlen(node) };
	scoped_buf message = { 0 };
	scoped_buf stored = { 0 };
	char key[32];

	buf_add(&message, tags, sizeof(tags));
	buf_add_str(&message, node);
	codec_envelope_write("v1", "Pod", buf_bytes(&message), &stored);
	return store_kv_new(format_key(key, number), buf_bytes(&stored));
}

struct model {
	struct pods_by_node index;
	struct store_kv *pods[PODS];
	const char *node_of[PODS]; /* NULL: the pod does not exist. */
};

/* node NULL: deletes the pod. */
static void set_pod(struct model *m, size_t number, const char *node)
{
	if (m->pods[number] != NULL)
		pods_by_node_remove(&m->index, m->pods[number]);
	store_kv_unref(m->pods[number]);
	m->pods[number] = node == NULL ? NULL : make_pod(number, node);
	m->node_of[number] = node;
	if (node != NULL)
		pods_by_node_add(&m->index, m->pods[number]);
}

static void compare_with_scan(const struct model *m, const char *node, size_t from, size_t to)
{
	char low[32], high[32];
	size_t count, seen = 0;
	struct store_kv *const *found = pods_by_node_find(
		&m->index, BYTES_STR(node), format_key(low, from), format_key(high, to), &count);

	for (size_t i = from; i < to; i++) {
		if (m->node_of[i] == NULL || strcmp(m->node_of[i], node) != 0)
			continue;
		CHECK(seen < count && found[seen] == m->pods[i]);
		seen++;
	}
	CHECK(seen == count);
}

TEST(pods_by_node, finds_the_same_pods_as_a_scan)
{
	struct model m = { 0 };
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int step = 0; step < 5000; step++) {
		const char *node = nodes[rng_below(&rng, ARRAY_SIZE(nodes))];

		set_pod(&m, rng_below(&rng, PODS), rng_chance(&rng, 300) ? NULL : node);
		for (size_t i = 1; i < ARRAY_SIZE(nodes); i++)
			compare_with_scan(&m, nodes[i], rng_below(&rng, PODS),
					  rng_below(&rng, PODS + 1));
	}
	for (size_t i = 0; i < PODS; i++)
		set_pod(&m, i, NULL);
	CHECK(m.index.nodes.count == 0);
	pods_by_node_deinit(&m.index);
}

TEST(pods_by_node, counts_pods_that_are_stored_as_json)
{
	struct store_kv *pod = store_kv_new(BYTES_STR("/registry/pods/ns/p"),
					    BYTES_STR("{\"spec\":{\"nodeName\":\"n1\"}}"));
	struct pods_by_node index = { 0 };

	pods_by_node_add(&index, pod);
	CHECK(index.unreadable == 1);
	pods_by_node_remove(&index, pod);
	CHECK(index.unreadable == 0);
	pods_by_node_deinit(&index);
	store_kv_unref(pod);
}

TEST(pods_by_node, releases_its_references)
{
	struct store_kv *pod = make_pod(0, "n1");
	struct pods_by_node index = { 0 };

	pods_by_node_add(&index, pod);
	CHECK(pod->refs == 2);
	pods_by_node_deinit(&index);
	CHECK(pod->refs == 1);
	store_kv_unref(pod);
}

TEST(pods_by_node, counts_pods_whose_spec_is_malformed)
{
	static const char stored[] = "k8s\0\x12\x05\x0a\x00\x12\x01\xff";
	struct store_kv *pod =
		store_kv_new(BYTES_STR("/registry/pods/ns/p"), BYTES(stored, sizeof(stored) - 1));
	struct pods_by_node index = { 0 };

	pods_by_node_add(&index, pod);
	CHECK(index.unreadable == 1);
	pods_by_node_deinit(&index);
	store_kv_unref(pod);
}
