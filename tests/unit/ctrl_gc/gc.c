/* SPDX-License-Identifier: Apache-2.0 */
/* The garbage collector with an in-memory cluster on virtual time. */
#include "ctrl/gc/gc.h"

#include <stdio.h>

#include "base/limits.h"
#include "ctrl/gc/gc_impl.h"
#include "tests/unit/ctrl/world.h"

#define UID(n) "00000000-0000-4000-8000-00000000000" #n
#define SET(ns, more)                                                                              \
	"{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"metadata\":{\"name\":\"s\","        \
	"\"namespace\":\"" ns "\",\"uid\":\"" UID(1) "\"" more "},\"spec\":{\"selector\":{"        \
						     "\"matchLabels\":{\"a\":\"b\"}}}}"
#define DELETING(finalizer)                                                                        \
	",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\",\"deletionGracePeriodSeconds\":0,"        \
	"\"finalizers\":[\"" finalizer "\"]"

struct bench {
	struct world w;
	struct gc *gc;
};

static void put_map(struct bench *b, const char *ns, int n, const char *kind, const char *owner)
{
	char json[700];

	snprintf(json, sizeof(json),
		 "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c%d\","
		 "\"namespace\":\"%s\",\"uid\":\"00000000-0000-4000-8000-00000000001%d\","
		 "\"ownerReferences\":[{\"apiVersion\":\"%s\",\"kind\":\"%s\",\"name\":\"s\","
		 "\"uid\":\"%s\",\"blockOwnerDeletion\":true}]}}",
		 n, ns, n, strcmp(kind, "ReplicaSet") == 0 ? "apps/v1" : "v1", kind, owner);
	fake_client_put(&b->w.client, json);
}

static void bench_open(struct bench *b)
{
	*b = (struct bench){ 0 };
	world_init(&b->w);
	b->gc = gc_open(&b->w.client.client, &b->w.clock.clock);
	world_run(&b->w, 100);
}

static void lead(struct bench *b)
{
	gc_lead(b->gc, ++b->w.client.term);
	world_run(&b->w, 100);
}

static void on_closed(void *data)
{
	*(bool *)data = true;
}

static void bench_close(struct bench *b)
{
	bool closed = false;

	gc_close(b->gc, on_closed, &closed);
	CHECK(!closed);
	world_run(&b->w, 5000);
	CHECK(closed);
	world_deinit(&b->w);
}

static size_t count_maps(struct bench *b)
{
	return (size_t)fake_client_count(&b->w.client, "configmaps");
}

TEST(gc, does_nothing_until_it_leads)
{
	struct bench b;
	struct gc_status status;

	bench_open(&b);
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 1);
	gc_status(b.gc, &status);
	CHECK(status.complete && !status.leading);
	CHECK_INT(status.nodes, 1);
	lead(&b);
	CHECK_INT(count_maps(&b), 0);
	bench_close(&b);
}

TEST(gc, dependents_are_deleted_after_their_owner)
{
	struct bench b;

	bench_open(&b);
	fake_client_put(&b.w.client, SET("n", ""));
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	put_map(&b, "n", 2, "ReplicaSet", UID(1));
	lead(&b);
	CHECK_INT(count_maps(&b), 2);
	fake_client_remove(&b.w.client, "replicasets.apps", "n", "s");
	world_run(&b.w, 100);
	CHECK_INT(count_maps(&b), 0);
	bench_close(&b);
}

TEST(gc, an_unknown_owner_is_read_live)
{
	struct bench b;

	bench_open(&b);
	lead(&b);
	b.w.client.held = "replicasets.apps";
	fake_client_put(&b.w.client, SET("n", ""));
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	put_map(&b, "n", 2, "ReplicaSet", UID(2)); /* A new object with the same name. */
	world_run(&b.w, 100);
	CHECK_INT(count_maps(&b), 1);
	b.w.client.held = NULL;
	world_run(&b.w, 100);
	CHECK_INT(count_maps(&b), 1);
	bench_close(&b);
}

TEST(gc, failures_are_retried_without_a_decision)
{
	struct bench b;

	bench_open(&b);
	fake_client_fail(&b.w.client, &(struct fake_fault){ .verb = "get",
							    .resource = "replicasets",
							    .kind = FAKE_REFUSE,
							    .code = ERR_UNAVAILABLE,
							    .message = "no leader",
							    .times = 4 });
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	lead(&b);
	world_run(&b.w, 10000);
	CHECK_INT(count_maps(&b), 0);
	bench_close(&b);
}

TEST(gc, dependents_of_an_unknown_kind_are_kept)
{
	struct bench b;

	bench_open(&b);
	put_map(&b, "n", 1, "Nonsense", UID(1));
	lead(&b);
	world_run(&b.w, 60000);
	CHECK_INT(count_maps(&b), 1);
	bench_close(&b);
}

TEST(gc, an_orphaning_owner_is_deleted_after_releasing_its_dependents)
{
	struct bench b;

	bench_open(&b);
	fake_client_put(&b.w.client, SET("n", ""));
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	put_map(&b, "n", 2, "ReplicaSet", UID(1));
	lead(&b);
	fake_client_put(&b.w.client, SET("n", DELETING("orphan")));
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 2);
	CHECK_STR(world_field(&b.w, "configmaps", "n", "c1", "metadata.ownerReferences"), "");
	CHECK_INT(fake_client_count(&b.w.client, "replicasets.apps"), 0);
	bench_close(&b);
}

#define GOING_MAP(finalizer, kind)                                                                 \
	"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c1\","             \
	"\"namespace\":"                                                                           \
	"\"n\",\"uid\":\"" UID(9) "\"" DELETING(                                                   \
		finalizer) ",\"ownerReferences\":[{\"apiVersion\":"                                \
			   "\"apps/v1\",\"kind\":\"" kind                                          \
			   "\",\"name\":\"s\",\"uid\":\"" UID(1) "\"}]}}"

/* Otherwise `delete --cascade=orphan` would wait for a terminating Pod. */
TEST(gc, orphaning_does_not_wait_for_terminating_dependents)
{
	struct bench b;

	bench_open(&b);
	fake_client_put(&b.w.client, SET("n", ""));
	fake_client_put(&b.w.client, GOING_MAP("a/b", "ReplicaSet"));
	lead(&b);
	fake_client_put(&b.w.client, SET("n", DELETING("orphan")));
	world_run(&b.w, 1000);
	CHECK_STR(world_field(&b.w, "configmaps", "n", "c1", "metadata.ownerReferences"), "");
	CHECK_INT(fake_client_count(&b.w.client, "replicasets.apps"), 0);
	bench_close(&b);
}

TEST(gc, foreground_deletion_deletes_dependents_first)
{
	struct bench b;
	const char *first, *last;

	bench_open(&b);
	fake_client_put(&b.w.client, SET("n", ""));
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	lead(&b);
	fake_client_put(&b.w.client, SET("n", DELETING("foregroundDeletion")));
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 0);
	CHECK_INT(fake_client_count(&b.w.client, "replicasets.apps"), 0);
	buf_add_byte(&b.w.client.transcript, '\0');
	first = strstr((const char *)b.w.client.transcript.data, "delete configmaps n/c1");
	last = strstr((const char *)b.w.client.transcript.data, "patch replicasets n/s");
	CHECK(first != NULL && last != NULL && first < last);
	bench_close(&b);
}

TEST(gc, an_owner_in_another_namespace_is_reported_and_ignored)
{
	struct bench b;

	bench_open(&b);
	fake_client_put(&b.w.client, SET("other", ""));
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	lead(&b);
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 0);
	CHECK_STR(world_events(&b.w),
		  "1 OwnerRefInvalidNamespace: ownerRef [apps/v1/ReplicaSet, namespace: n, name: "
		  "s, uid: " UID(1) "] does not exist in namespace \"n\"\n");
	bench_close(&b);
}

TEST(gc, checks_of_an_older_term_end_without_a_write)
{
	struct bench b;

	bench_open(&b);
	lead(&b);
	put_map(&b, "n", 1, "ReplicaSet", UID(1));
	b.w.client.term++; /* Another master leads, and this one does not know it yet. */
	world_run(&b.w, 100);
	CHECK_INT(count_maps(&b), 1);
	gc_stop_leading(b.gc);
	world_run(&b.w, 60000);
	CHECK_INT(count_maps(&b), 1);
	lead(&b);
	CHECK_INT(count_maps(&b), 0);
	bench_close(&b);
}

/* ---- aggregated APIs: here, another server has the Events ---- */

#define EVENT_API                                                                                  \
	"{\"apiVersion\":\"apiregistration.k8s.io/v1\",\"kind\":\"APIService\",\"metadata\":{"     \
	"\"name\":\"v1.events.k8s.io\"},\"spec\":{\"group\":\"events.k8s.io\",\"version\":\"v1\"," \
	"\"groupPriorityMinimum\":1,\"versionPriority\":1,\"service\":{\"name\":\"s\","            \
	"\"namespace\":\"n\"}}}"
#define EVENT(more)                                                                                \
	"{\"apiVersion\":\"events.k8s.io/v1\",\"kind\":\"Event\",\"metadata\":{\"name\":\"s\","    \
	"\"namespace\":\"n\",\"uid\":\"" UID(5) "\"" more "}}"
#define EVENT_RESOURCE(verbs)                                                                      \
	"{\"resources\":[{\"name\":\"events\",\"kind\":\"Event\",\"namespaced\":true,\"verbs\":"   \
	"[" verbs                                                                                  \
	"]},{\"name\":\"events/status\",\"kind\":\"Event\",\"namespaced\":true,\"verbs\":[" verbs  \
	"]}]}"
#define ALL_VERBS "\"delete\",\"get\",\"list\",\"patch\",\"watch\""

static void open_with_events(struct bench *b, const char *resources)
{
	bench_open(b);
	b->w.client.resources = resources;
	fake_client_put(&b->w.client, EVENT_API);
	lead(b);
}

static void put_map_of_event(struct bench *b)
{
	fake_client_put(&b->w.client,
			"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{"
			"\"name\":\"c\",\"namespace\":\"n\",\"ownerReferences\":[{"
			"\"apiVersion\":\"events.k8s.io/v1\",\"kind\":\"Event\",\"name\":\"s\","
			"\"uid\":\"" UID(5) "\"}]}}");
}

static void count_change(void *data, const char *ns)
{
	CHECK_STR(ns, "n");
	(*(size_t *)data)++;
}

TEST(gc, dependents_of_an_aggregated_api_are_deleted_after_their_owner)
{
	struct bench b;

	open_with_events(&b, EVENT_RESOURCE(ALL_VERBS));
	fake_client_put(&b.w.client, EVENT(""));
	put_map_of_event(&b);
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 1);
	fake_client_remove(&b.w.client, "events.events.k8s.io", "n", "s");
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 0);
	bench_close(&b);
}

TEST(gc, objects_of_an_aggregated_api_are_deleted_after_their_owner)
{
	struct bench b;
	size_t changes = 0;

	open_with_events(&b, EVENT_RESOURCE(ALL_VERBS));
	gc_on_count_change(b.gc, count_change, &changes);
	fake_client_put(&b.w.client, SET("n", ""));
	fake_client_put(&b.w.client,
			EVENT(",\"ownerReferences\":[{\"apiVersion\":\"apps/v1\","
			      "\"kind\":\"ReplicaSet\",\"name\":\"s\",\"uid\":\"" UID(1) "\"}]"));
	world_run(&b.w, 1000);
	CHECK_INT(changes, 1); /* No admission has counted the new Event. */
	fake_client_remove(&b.w.client, "replicasets.apps", "n", "s");
	world_run(&b.w, 1000);
	CHECK_INT(fake_client_count(&b.w.client, "events.events.k8s.io"), 0);
	CHECK_INT(changes, 3);
	bench_close(&b);
}

static void count_change_anywhere(void *data, const char *ns)
{
	CHECK_STR(ns, "");
	(*(size_t *)data)++;
}

TEST(gc, a_deletion_that_only_a_new_list_shows_changes_the_count)
{
	struct bench b;
	size_t changes = 0;

	open_with_events(&b, EVENT_RESOURCE(ALL_VERBS));
	fake_client_put(&b.w.client, EVENT(""));
	world_run(&b.w, 1000);
	gc_on_count_change(b.gc, count_change_anywhere, &changes);
	for (int list = 0; list < 2; list++) {
		struct client_watch *w = &b.gc->watches[b.gc->watch_count - 1]->watch;

		CHECK(w->aggregated);
		w->on_event(w, &(struct client_event){ .type = CLIENT_RESET });
		w->on_event(w, &(struct client_event){ .type = CLIENT_SYNCED });
		CHECK_INT(changes, 1);
	}
	bench_close(&b);
}

/* The resource may be gone with its server: that says nothing about the owner. */
TEST(gc, dependents_are_kept_while_the_server_of_their_owner_is_away)
{
	struct bench b;

	open_with_events(&b, EVENT_RESOURCE(ALL_VERBS));
	b.w.client.resources = NULL;
	put_map_of_event(&b);
	world_run(&b.w, 60000);
	CHECK_INT(count_maps(&b), 1);
	b.w.client.resources = EVENT_RESOURCE(ALL_VERBS);
	world_run(&b.w, 1000000);
	CHECK_INT(count_maps(&b), 0);
	bench_close(&b);
}

TEST(gc, dependents_are_kept_when_the_api_of_their_owner_is_removed)
{
	struct bench b;

	open_with_events(&b, EVENT_RESOURCE(ALL_VERBS));
	fake_client_put(&b.w.client, EVENT(""));
	put_map_of_event(&b);
	world_run(&b.w, 1000);
	fake_client_remove(&b.w.client, "apiservices.apiregistration.k8s.io", "",
			   "v1.events.k8s.io");
	world_run(&b.w, 60000);
	CHECK_INT(count_maps(&b), 1);
	bench_close(&b);
}

/* Metrics can be listed, but not watched. */
TEST(gc, kinds_that_cannot_be_watched_are_ignored)
{
	struct bench b;
	struct gc_status status;

	open_with_events(&b, EVENT_RESOURCE("\"get\",\"list\""));
	fake_client_put(&b.w.client,
			EVENT(",\"ownerReferences\":[{\"apiVersion\":\"apps/v1\","
			      "\"kind\":\"ReplicaSet\",\"name\":\"s\",\"uid\":\"" UID(1) "\"}]"));
	world_run(&b.w, 1000);
	gc_status(b.gc, &status);
	CHECK_INT(status.nodes, 0);
	CHECK_INT(fake_client_count(&b.w.client, "events.events.k8s.io"), 1);
	bench_close(&b);
}

TEST(gc, a_namespace_does_not_wait_for_the_garbage_of_another)
{
	const int busy = 5 * LIMIT_GC_CHECKS;
	const char *transcript, *quiet, *middle;
	scoped_arena a = { 0 };
	struct bench b;

	bench_open(&b);
	lead(&b);
	for (int i = 0; i <= busy; i++)
		put_map(&b, i < busy ? "busy" : "quiet", i, "ReplicaSet", UID(1));
	world_run(&b.w, 1000);
	CHECK_INT(count_maps(&b), 0);
	transcript = arena_text(&a, buf_bytes(&b.w.client.transcript));
	quiet = strstr(transcript, "quiet/");
	middle = strstr(transcript, arena_printf(&a, "busy/c%d", busy / 2));
	CHECK(quiet != NULL && middle != NULL && quiet < middle);
	bench_close(&b);
}
