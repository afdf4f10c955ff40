/* SPDX-License-Identifier: Apache-2.0 */
/* The garbage collector's graph: watch events, and which objects must be checked. */
#include "ctrl/gc/graph.h"

#include <stdio.h>

#include "tests/lib/test.h"

#define UID(n) "00000000-0000-4000-8000-00000000000" #n

struct bench {
	struct gc_graph graph;
	struct gc_kind *sets, *pods, *nodes;
	struct buf reported;
};

static void on_due(struct gc_graph *g, const struct gc_node *n)
{
	struct bench *b = container_of(g, struct bench, graph);

	buf_printf(&b->reported, "%s ", n->name);
}

static const char *reported(struct bench *b)
{
	buf_add_byte(&b->reported, '\0');
	b->reported.len = 0;
	return (const char *)b->reported.data;
}

static void sync_all(struct bench *b)
{
	for (size_t i = 0; i < b->graph.kind_count; i++)
		gc_graph_synced(&b->graph, b->graph.kinds[i], 10);
}

static void bench_open(struct bench *b)
{
	*b = (struct bench){ 0 };
	gc_graph_init(&b->graph, on_due);
	b->sets = gc_graph_add_kind(&b->graph, "apps", "v1", "replicasets", "ReplicaSet", true);
	b->pods = gc_graph_add_kind(&b->graph, "", "v1", "pods", "Pod", true);
	b->nodes = gc_graph_add_kind(&b->graph, "", "v1", "nodes", "Node", false);
}

static void bench_close(struct bench *b)
{
	gc_graph_deinit(&b->graph);
	buf_deinit(&b->reported);
}

static void put_object(struct bench *b, struct gc_kind *k, const char *ns, const char *name,
		       const char *meta)
{
	char json[1024];

	snprintf(json, sizeof(json), "{\"metadata\":{\"name\":\"%s\",%s}}", name, meta);
	gc_graph_put(&b->graph, k, ns, name, BYTES_STR(json));
}

static void delete_object(struct bench *b, struct gc_kind *k, const char *uid)
{
	char json[256];
	bool relist = false;

	snprintf(json, sizeof(json), "{\"metadata\":{\"uid\":\"%s\"}}", uid);
	gc_graph_delete(&b->graph, k, BYTES_STR(json), &relist);
	CHECK(!relist);
}

#define OWNED_BY(uid, block)                                                                       \
	"\"ownerReferences\":[{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"name\":"       \
	"\"s\",\"uid\":\"" uid "\",\"blockOwnerDeletion\":" block "}]"

TEST(gc_graph, objects_without_owners_have_no_node)
{
	struct bench b;

	bench_open(&b);
	sync_all(&b);
	for (int i = 0; i < 1000; i++) {
		char uid[64], name[16];

		snprintf(uid, sizeof(uid), "\"uid\":\"00000000-0000-4000-8000-%012d\"", i);
		snprintf(name, sizeof(name), "p%d", i);
		put_object(&b, b.pods, "a", name, uid);
	}
	CHECK_INT(b.graph.seen_count, 1000);
	CHECK_INT(b.graph.nodes.count, 0);
	CHECK(b.graph.seen_cap <= 2048);
	CHECK_INT(gc_graph_presence(&b.graph, b.pods, "a", "p999",
				    "00000000-0000-4000-8000-000000000999"),
		  GC_PRESENT);
	CHECK_INT(gc_graph_presence(&b.graph, b.pods, "b", "p999",
				    "00000000-0000-4000-8000-000000000999"),
		  GC_ELSEWHERE);
	CHECK_INT(gc_graph_presence(&b.graph, b.sets, "a", "p999",
				    "00000000-0000-4000-8000-000000000999"),
		  GC_UNKNOWN);
	CHECK_INT(gc_graph_presence(&b.graph, b.pods, "a", "p999", "no uid"), GC_UNKNOWN);
	/* One of two wrong names may collide. */
	CHECK(gc_graph_presence(&b.graph, b.pods, "a", "x",
				"00000000-0000-4000-8000-000000000999") == GC_UNKNOWN ||
	      gc_graph_presence(&b.graph, b.pods, "a", "y",
				"00000000-0000-4000-8000-000000000999") == GC_UNKNOWN);
	for (int i = 0; i < 999; i++) {
		char uid[64];

		snprintf(uid, sizeof(uid), "00000000-0000-4000-8000-%012d", i);
		delete_object(&b, b.pods, uid);
	}
	CHECK_INT(b.graph.seen_count, 1);
	CHECK_STR(reported(&b), "");
	bench_close(&b);
}

TEST(gc_graph, a_dependent_is_due_if_its_owner_is_unknown_or_deleted)
{
	struct bench b;

	bench_open(&b);
	sync_all(&b);
	put_object(&b, b.pods, "a", "early", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "true"));
	CHECK_STR(reported(&b), "early ");
	put_object(&b, b.sets, "a", "s", "\"uid\":\"" UID(1) "\"");
	put_object(&b, b.pods, "a", "late", "\"uid\":\"" UID(3) "\"," OWNED_BY(UID(1), "true"));
	CHECK_STR(reported(&b), "");
	CHECK_INT(gc_graph_dependents(&b.graph, UID(1)), 2);
	delete_object(&b, b.sets, UID(1));
	CHECK_STR(reported(&b), "early late ");
	delete_object(&b, b.pods, UID(2));
	delete_object(&b, b.pods, UID(3));
	CHECK_INT(gc_graph_dependents(&b.graph, UID(1)), 0);
	CHECK_INT(b.graph.buckets.count, 0);
	bench_close(&b);
}

TEST(gc_graph, an_owner_in_another_namespace_does_not_count)
{
	struct bench b;

	bench_open(&b);
	sync_all(&b);
	put_object(&b, b.sets, "b", "s", "\"uid\":\"" UID(1) "\"");
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "true"));
	CHECK_STR(reported(&b), "p ");
	bench_close(&b);
}

TEST(gc_graph, foreground_deletion_makes_dependents_and_then_the_owner_due)
{
	struct bench b;

	bench_open(&b);
	sync_all(&b);
	put_object(&b, b.sets, "a", "s", "\"uid\":\"" UID(1) "\"");
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "true"));
	CHECK_STR(reported(&b), "");
	put_object(&b, b.sets, "a", "s",
		   "\"uid\":\"" UID(1) "\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\","
				       "\"finalizers\":[\"foregroundDeletion\"]");
	CHECK_STR(reported(&b), "p s ");
	/* No relevant change. */
	put_object(&b, b.pods, "a", "p",
		   "\"uid\":\"" UID(2) "\",\"labels\":{\"a\":\"b\"}," OWNED_BY(UID(1), "true"));
	CHECK_STR(reported(&b), "");
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "false"));
	CHECK_STR(reported(&b), "s p ");
	delete_object(&b, b.pods, UID(2));
	CHECK_STR(reported(&b), "s ");
	bench_close(&b);
}

TEST(gc_graph, orphaning_makes_dependents_and_then_the_owner_due)
{
	struct bench b;

	bench_open(&b);
	sync_all(&b);
	put_object(&b, b.sets, "a", "s", "\"uid\":\"" UID(1) "\"");
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "true"));
	put_object(&b, b.sets, "a", "s",
		   "\"uid\":\"" UID(1) "\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\","
				       "\"finalizers\":[\"orphan\"]");
	CHECK_STR(reported(&b), "p s ");
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"");
	CHECK_STR(reported(&b), "s ");
	bench_close(&b);
}

TEST(gc_graph, nothing_is_due_before_every_kind_was_listed)
{
	struct bench b;

	bench_open(&b);
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "true"));
	put_object(&b, b.pods, "a", "q", "\"uid\":\"" UID(3) "\"," OWNED_BY(UID(4), "true"));
	gc_graph_synced(&b.graph, b.pods, 10);
	put_object(&b, b.sets, "a", "s", "\"uid\":\"" UID(1) "\"");
	gc_graph_synced(&b.graph, b.sets, 11);
	CHECK_STR(reported(&b), "");
	CHECK(!gc_graph_complete(&b.graph));
	CHECK_INT(gc_graph_revision(&b.graph), 0);
	gc_graph_synced(&b.graph, b.nodes, 12);
	CHECK_STR(reported(&b), "q ");
	CHECK_INT(gc_graph_revision(&b.graph), 10);
	gc_graph_progress(&b.graph, b.pods, 20);
	CHECK_INT(gc_graph_revision(&b.graph), 11);
	bench_close(&b);
}

TEST(gc_graph, objects_missing_in_a_new_list_are_removed)
{
	struct bench b;
	bool relist = false;

	bench_open(&b);
	put_object(&b, b.sets, "a", "s", "\"uid\":\"" UID(1) "\"");
	put_object(&b, b.sets, "b", "s", "\"uid\":\"" UID(4) "\"");
	put_object(&b, b.pods, "a", "p", "\"uid\":\"" UID(2) "\"," OWNED_BY(UID(1), "true"));
	put_object(&b, b.pods, "b", "q", "\"uid\":\"" UID(3) "\"," OWNED_BY(UID(4), "true"));
	sync_all(&b);
	CHECK_STR(reported(&b), "");
	gc_graph_reset(&b.graph, b.sets);
	put_object(&b, b.sets, "a", "s", "\"uid\":\"" UID(1) "\"");
	gc_graph_synced(&b.graph, b.sets, 20);
	CHECK_STR(reported(&b), "q ");
	gc_graph_delete(&b.graph, b.sets, BYTES(NULL, 0), &relist);
	CHECK(relist);
	bench_close(&b);
}
