/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decisions about one object: a table of its metadata, the states of its owners and its dependents.
 */
#include "ctrl/gc/decide.h"

#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define DELETING "\"deletionTimestamp\":\"2026-01-01T00:00:00Z\","
#define REF(uid, block)                                                                            \
	"{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"name\":\"s\",\"uid\":\"" uid        \
	"\",\"blockOwnerDeletion\":" block "}"
#define KEPT(uid, block)                                                                           \
	"{\"metadata\":{\"resourceVersion\":\"7\",\"uid\":\"u\",\"ownerReferences\":[" REF(        \
		uid, block) "]}}"
#define DELETE_AS(policy)                                                                          \
	"{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"preconditions\":{\"uid\":\"u\","      \
	"\"resourceVersion\":\"7\"},\"propagationPolicy\":\"" policy "\"}"

/* Dependents of the object "u". */
enum dependents { NONE, FREE, BLOCKING, GOING };

static const struct {
	const char *name;
	const char *meta; /* Appended to uid and resourceVersion. */
	enum gc_owner_state states[3];
	enum dependents dependents;
	enum gc_action_type want;
	const char *body;
} cases[] = {
	{ "no owner", "\"a\":1", { 0 }, NONE, GC_NOTHING, NULL },
	{ "a solid owner",
	  "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_SOLID },
	  NONE,
	  GC_NOTHING,
	  NULL },
	{ "its owner was deleted",
	  "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_DANGLING },
	  BLOCKING,
	  GC_DELETE,
	  DELETE_AS("Background") },
	{ "its owner is gone, it must orphan",
	  "\"finalizers\":[\"orphan\"],\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_DANGLING },
	  NONE,
	  GC_DELETE,
	  DELETE_AS("Orphan") },
	{ "its owner is gone, it must wait for its own",
	  "\"finalizers\":[\"foregroundDeletion\"],\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_DANGLING },
	  NONE,
	  GC_DELETE,
	  DELETE_AS("Foreground") },
	{ "one owner is solid, one gone",
	  "\"ownerReferences\":[" REF("x", "true") "," REF("y", "false") "]",
	  { GC_DANGLING, GC_SOLID },
	  NONE,
	  GC_PATCH,
	  KEPT("y", "false") },
	{ "one owner is solid, one waits",
	  "\"ownerReferences\":[" REF("x", "true") "," REF("y", "true") "]",
	  { GC_SOLID, GC_WAITING },
	  NONE,
	  GC_PATCH,
	  KEPT("x", "true") },
	{ "its owner waits, it has no dependents",
	  "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_WAITING },
	  NONE,
	  GC_DELETE,
	  DELETE_AS("Background") },
	{ "its owner waits, it has dependents",
	  "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_WAITING },
	  FREE,
	  GC_DELETE,
	  DELETE_AS("Foreground") },
	{ "its owner waits, and so does its dependent: a circle",
	  "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_WAITING },
	  GOING,
	  GC_PATCH,
	  KEPT("x", "false") },
	{ "the same, unblocked",
	  "\"ownerReferences\":[" REF("x", "false") "]",
	  { GC_WAITING },
	  GOING,
	  GC_DELETE,
	  DELETE_AS("Foreground") },
	{ "its owner leaves it",
	  "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_ORPHANING },
	  NONE,
	  GC_PATCH,
	  "{\"metadata\":{\"resourceVersion\":\"7\",\"uid\":\"u\",\"ownerReferences\":null}}" },
	{ "one owner leaves it, one is gone",
	  "\"ownerReferences\":[" REF("x", "true") "," REF("y", "true") "]",
	  { GC_ORPHANING, GC_DANGLING },
	  NONE,
	  GC_PATCH,
	  KEPT("y", "true") },
	{ "being deleted, owner gone",
	  DELETING "\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_DANGLING },
	  NONE,
	  GC_NOTHING,
	  NULL },
	{ "foreground, a dependent blocks",
	  DELETING "\"finalizers\":[\"foregroundDeletion\"]",
	  { 0 },
	  BLOCKING,
	  GC_NOTHING,
	  NULL },
	{ "foreground, a dependent does not block",
	  DELETING "\"finalizers\":[\"foregroundDeletion\",\"a/b\"]",
	  { 0 },
	  FREE,
	  GC_PATCH,
	  "{\"metadata\":{\"resourceVersion\":\"7\",\"uid\":\"u\",\"finalizers\":[\"a/b\"]}}" },
	{ "orphan, a dependent refers",
	  DELETING "\"finalizers\":[\"orphan\"]",
	  { 0 },
	  FREE,
	  GC_NOTHING,
	  NULL },
	{ "it goes itself, an owner waits to be rid of it",
	  DELETING "\"finalizers\":[\"a/b\"],\"ownerReferences\":[" REF("x", "true") "," REF(
		  "y", "false") "]",
	  { GC_ORPHANING, GC_SOLID },
	  NONE,
	  GC_PATCH,
	  KEPT("y", "false") },
	{ "it goes itself, its owner is gone",
	  DELETING "\"finalizers\":[\"a/b\"],\"ownerReferences\":[" REF("x", "true") "]",
	  { GC_DANGLING },
	  NONE,
	  GC_NOTHING,
	  NULL },
	{ "orphan, all let go",
	  DELETING "\"finalizers\":[\"orphan\"]",
	  { 0 },
	  NONE,
	  GC_PATCH,
	  "{\"metadata\":{\"resourceVersion\":\"7\",\"uid\":\"u\",\"finalizers\":null}}" },
};

static void on_due(struct gc_graph *g, const struct gc_node *n)
{
}

static void add_dependent(struct gc_graph *g, struct gc_kind *k, enum dependents which)
{
	static const char *const objects[] = {
		[FREE] =
			"{\"metadata\":{\"uid\":\"d\",\"ownerReferences\":[" REF("u", "false") "]"
											       "}}",
		[BLOCKING] =
			"{\"metadata\":{\"uid\":\"d\",\"ownerReferences\":[" REF("u", "true") "]}}",
		[GOING] = "{\"metadata\":{\"uid\":\"d\"," DELETING
			  "\"finalizers\":[\"foregroundDeletion\"],\"ownerReferences\":[" REF(
				  "u", "true") "]}}",
	};

	if (which != NONE)
		gc_graph_put(g, k, "a", "d", BYTES_STR(objects[which]));
}

TEST(gc_decide, each_case)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct gc_graph g;
		struct gc_kind *k;
		scoped_arena a = { 0 };
		struct value object;
		struct gc_action got;

		arena_init(&a, 0);
		gc_graph_init(&g, on_due);
		k = gc_graph_add_kind(&g, "apps", "v1", "replicasets", "ReplicaSet", true);
		add_dependent(&g, k, cases[i].dependents);
		CHECK_OK(json_parse(&a,
				    BYTES_STR(arena_printf(&a,
							   "{\"metadata\":{\"uid\":\"u\","
							   "\"resourceVersion\":\"7\",%s}}",
							   cases[i].meta)),
				    &object));
		got = gc_decide(&a, &g, &object, cases[i].states);
		if (got.type != cases[i].want)
			test_fail(__FILE__, __LINE__, "%s: action %d, want %d", cases[i].name,
				  got.type, cases[i].want);
		if (cases[i].body != NULL)
			CHECK_STR(got.body, cases[i].body);
		gc_graph_deinit(&g);
	}
}

TEST(gc_decide, an_owner_is_solid_unless_its_deletion_concerns_dependents)
{
	static const struct {
		const char *meta;
		enum gc_owner_state want;
	} owners[] = {
		{ "{\"metadata\":{\"finalizers\":[\"foregroundDeletion\"]}}", GC_SOLID },
		{ "{\"metadata\":{" DELETING "\"finalizers\":[\"a/b\"]}}", GC_SOLID },
		{ "{\"metadata\":{" DELETING "\"finalizers\":[\"foregroundDeletion\"]}}",
		  GC_WAITING },
		{ "{\"metadata\":{" DELETING "\"finalizers\":[\"orphan\"]}}", GC_ORPHANING },
	};

	for (size_t i = 0; i < ARRAY_SIZE(owners); i++) {
		scoped_arena a = { 0 };
		struct value v;

		arena_init(&a, 0);
		CHECK_OK(json_parse(&a, BYTES_STR(owners[i].meta), &v));
		CHECK_INT(gc_owner_state_of(&v), owners[i].want);
	}
}
