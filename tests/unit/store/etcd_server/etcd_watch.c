/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Watch service over a real connection: ids, order, fragments, slow clients, progress,
 * cancellation.
 */
#include <stdio.h>

#include "tests/unit/store/etcd_server/etcd_fixture.h"

static struct fixture f;
static struct fixture_watch w;

static void with_prev(Etcdserverpb__WatchCreateRequest *r)
{
	r->prev_kv = true;
}

static void with_fragment(Etcdserverpb__WatchCreateRequest *r)
{
	r->fragment = true;
	r->prev_kv = true;
}

static void with_id_9(Etcdserverpb__WatchCreateRequest *r)
{
	r->watch_id = 9;
}

static void with_no_put(Etcdserverpb__WatchCreateRequest *r)
{
	static Etcdserverpb__WatchCreateRequest__FilterType filters[] = {
		ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT
	};

	r->n_filters = 1;
	r->filters = filters;
}

static void with_notify(Etcdserverpb__WatchCreateRequest *r)
{
	r->progress_notify = true;
}

static void del(const char *key, const char *range_end)
{
	Etcdserverpb__DeleteRangeRequest request = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	request.key = DATA(key);
	request.range_end = DATA(range_end);
	CHECK_INT(fixture_call(&f, "/etcdserverpb.KV/DeleteRange", &request.base,
			       &etcdserverpb__delete_range_response__descriptor)
			  .status,
		  0);
}

TEST(etcd_watch, created_is_followed_by_ordered_events_with_previous_values)
{
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "k", "0");
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "k", "", 0, with_prev);
	fixture_watch_wait(&w, 1);
	CHECK(w.answers[0]->created && !w.answers[0]->canceled);
	CHECK_INT(w.answers[0]->watch_id, 0);
	CHECK_INT(w.answers[0]->header->revision, revision);
	CHECK_INT(w.answers[0]->n_events, 0);
	fixture_put(&f, "k", "1");
	fixture_put(&f, "other", "x");
	del("k", "");
	fixture_watch_wait(&w, 3);
	CHECK_INT(w.answers[1]->events[0]->type, MVCCPB__EVENT__EVENT_TYPE__PUT);
	CHECK_INT(w.answers[1]->events[0]->kv->mod_revision, revision + 1);
	CHECK(w.answers[1]->events[0]->prev_kv->value.data[0] == '0');
	CHECK_INT(w.answers[2]->events[0]->type, MVCCPB__EVENT__EVENT_TYPE__DELETE);
	CHECK_INT(w.answers[2]->events[0]->kv->mod_revision, revision + 3);
	CHECK_INT(w.answers[2]->events[0]->kv->version, 0);
	CHECK(w.answers[2]->events[0]->prev_kv->value.data[0] == '1');
	CHECK(w.answers[2]->header->revision >= revision + 3);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, watch_ids_are_unique_when_clients_or_the_server_choose_them)
{
	fixture_open(&f, &(struct etcd_server_config){ 0 });
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_watch_create(&w, "b", "", 0, with_id_9);
	fixture_watch_create(&w, "c", "", 0, with_id_9);
	fixture_watch_create(&w, "d", "", 0, NULL);
	fixture_watch_create(&w, "e", "a", 0, NULL);
	fixture_watch_create(&w, "e", "", -1, NULL);
	fixture_watch_wait(&w, 6);
	CHECK_INT(w.answers[0]->watch_id, 0);
	CHECK_INT(w.answers[1]->watch_id, 9);
	CHECK_INT(w.answers[2]->watch_id, -1);
	CHECK(w.answers[2]->created && w.answers[2]->canceled);
	CHECK_STR(w.answers[2]->cancel_reason,
		  "mvcc: duplicate watch ID provided on the WatchStream");
	CHECK_INT(w.answers[3]->watch_id, 1);
	CHECK_STR(w.answers[4]->cancel_reason, "mvcc: watcher range is empty");
	CHECK_STR(w.answers[5]->cancel_reason,
		  "etcdserver: mvcc: required revision has been compacted");
	fixture_watch_cancel(&w, 12345); /* No answer. */
	fixture_watch_cancel(&w, 9);
	fixture_watch_create(&w, "b", "", 0, with_id_9);
	fixture_watch_wait(&w, 8);
	CHECK(w.answers[6]->canceled && !w.answers[6]->created);
	CHECK_INT(w.answers[6]->watch_id, 9);
	CHECK(w.answers[7]->created && !w.answers[7]->canceled);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, a_watch_from_a_compacted_revision_is_created_then_canceled)
{
	Etcdserverpb__CompactionRequest compaction = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "k", "0");
	fixture_put(&f, "k", "1");
	fixture_put(&f, "k", "2");
	compaction.revision = revision + 2;
	CHECK_INT(fixture_call(&f, "/etcdserverpb.KV/Compact", &compaction.base,
			       &etcdserverpb__compaction_response__descriptor)
			  .status,
		  0);
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "k", "", revision, NULL);
	fixture_watch_wait(&w, 2);
	CHECK(w.answers[0]->created && !w.answers[0]->canceled);
	CHECK(w.answers[1]->canceled);
	CHECK_INT(w.answers[1]->compact_revision, revision + 2);
	/* The stream continues. */
	fixture_watch_create(&w, "k", "", revision + 2, NULL);
	fixture_watch_wait(&w, 4);
	CHECK_INT(w.answers[3]->events[0]->kv->mod_revision, revision + 2);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, filters_omit_events)
{
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "k", "0");
	del("k", "");
	fixture_put(&f, "k", "1");
	del("k", "");
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "k", "", revision, with_no_put);
	fixture_watch_wait(&w, 2);
	CHECK_INT(w.answers[1]->n_events, 2);
	CHECK_INT(w.answers[1]->events[0]->kv->mod_revision, revision + 1);
	CHECK_INT(w.answers[1]->events[1]->kv->mod_revision, revision + 3);
	fixture_watch_close(&w);
	fixture_close(&f);
}

/* 600 keys of 6 KiB, deleted at one revision: more events than a batch has, and (with prev) more
 * bytes than a response. */
static int64_t fill_and_delete(void)
{
	char *value = arena_alloc(&f.arena, 6 * 1024);
	char key[32];
	int64_t revision = 0;

	memset(value, 'v', 6 * 1024 - 1);
	value[6 * 1024 - 1] = '\0';
	for (size_t i = 0; i < 600; i++) {
		snprintf(key, sizeof(key), "many/%04zu", i);
		revision = fixture_put(&f, key, value);
	}
	del("many/", "many0");
	return revision + 1;
}

TEST(etcd_watch, a_revision_is_sent_in_one_response_of_any_size)
{
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fill_and_delete();
	fixture_put(&f, "many/end", "x");
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "many/", "many0", revision, with_prev);
	fixture_watch_wait(&w, 2);
	CHECK(!w.answers[1]->fragment);
	CHECK(w.answers[1]->n_events >= 600);
	for (size_t i = 0; i < 600; i++) {
		char key[32];

		snprintf(key, sizeof(key), "many/%04zu", i);
		CHECK(bytes_eq_str(BYTES(w.answers[1]->events[i]->kv->key.data,
					 w.answers[1]->events[i]->kv->key.len),
				   key));
		CHECK_INT(w.answers[1]->events[i]->kv->mod_revision, revision);
		CHECK_INT(w.answers[1]->events[i]->prev_kv->value.len, 6 * 1024 - 1);
	}
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, a_client_that_asks_for_fragments_gets_them)
{
	size_t events = 0;
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fill_and_delete();
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "many/", "many0", revision, with_fragment);
	for (size_t n = 2; events < 600; n++) {
		fixture_watch_wait(&w, n);
		events += w.answers[n - 1]->n_events;
		CHECK(w.answers[n - 1]->fragment == (events < 600));
		CHECK(etcdserverpb__watch_response__get_packed_size(w.answers[n - 1]) <
		      1200 * 1024);
	}
	CHECK_INT(events, 600);
	CHECK(w.count > 3);
	fixture_watch_close(&w);
	fixture_close(&f);
}

/* Much more than connection and stream accept at once: the server has to pause many times. */
TEST(etcd_watch, a_stream_larger_than_every_queue_arrives_completely)
{
	char *value;
	int64_t first = 0, last = 0, seen;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	value = arena_alloc(&f.arena, 64 * 1024);
	memset(value, 'v', 64 * 1024 - 1);
	value[64 * 1024 - 1] = '\0';
	for (size_t i = 0; i < 300; i++) {
		last = fixture_put(&f, i % 2 ? "big/1" : "big/2", value);
		if (i == 0)
			first = last;
	}
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "big/", "big0", first, with_prev);
	fixture_watch_create(&w, "big/1", "", first, with_id_9);
	seen = first - 1;
	for (size_t n = 1; seen < last; n++) {
		fixture_watch_wait(&w, n);
		for (size_t i = 0; i < w.answers[n - 1]->n_events; i++) {
			if (w.answers[n - 1]->watch_id != 0)
				continue;
			CHECK_INT(w.answers[n - 1]->events[i]->kv->mod_revision, seen + 1);
			seen++;
		}
	}
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, progress_covers_the_whole_stream)
{
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "a", "0");
	fixture_watch_open(&f, &w);
	fixture_watch_progress(&w); /* No answer without a watch. */
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_watch_create(&w, "z", "", revision, NULL);
	fixture_watch_wait(&w, 2);
	CHECK(w.answers[0]->created && w.answers[1]->created);
	revision = fixture_put(&f, "elsewhere", "0");
	fixture_watch_progress(&w);
	fixture_watch_wait(&w, 3);
	CHECK_INT(w.answers[2]->watch_id, -1);
	CHECK_INT(w.answers[2]->n_events, 0);
	CHECK_INT(w.answers[2]->header->revision, revision);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, a_canceled_watch_that_was_behind_does_not_delay_progress)
{
	fixture_open(&f, &(struct etcd_server_config){ 0 });
	for (int i = 0; i < 20; i++)
		fixture_put(&f, "a", "0");
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "z", "", 0, NULL);
	fixture_watch_create(&w, "a", "", 2, NULL);
	fixture_watch_progress(&w);
	fixture_watch_cancel(&w, 1);
	do
		fixture_watch_wait(&w, w.count + 1);
	while (w.answers[w.count - 1]->watch_id != -1);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, an_idle_watch_gets_requested_progress_notifications)
{
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ .progress_notify_ms = 20 });
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, with_notify);
	fixture_watch_create(&w, "b", "", 0, NULL);
	fixture_watch_wait(&w, 2);
	revision = fixture_put(&f, "elsewhere", "0");
	for (size_t n = 3; w.answers[w.count - 1]->header->revision < revision; n++)
		fixture_watch_wait(&w, n);
	for (size_t i = 2; i < w.count; i++) {
		CHECK_INT(w.answers[i]->watch_id, 0);
		CHECK_INT(w.answers[i]->n_events, 0);
		CHECK(!w.answers[i]->created && !w.answers[i]->canceled);
	}
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, other_streams_resume_after_a_time_without_leader)
{
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_watch_create(&w, "b", "", 0, NULL);
	fixture_watch_wait(&w, 2);
	fixture_put(&f, "a", "1");
	fixture_watch_wait(&w, 3);
	single_set_ready(f.store, false);
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_watch_wait(&w, 4);
	CHECK(w.answers[3]->created);
	single_set_ready(f.store, true);
	fixture_put(&f, "c", "1");
	single_set_ready(f.store, false);
	single_set_ready(f.store, true);
	fixture_watch_cancel(&w, 2);
	fixture_watch_wait(&w, 5);
	revision = fixture_put(&f, "a", "2");
	fixture_put(&f, "b", "2");
	fixture_watch_wait(&w, 7);
	CHECK_INT(w.answers[5]->watch_id, 0);
	CHECK_INT(w.answers[5]->n_events, 1);
	CHECK_INT(w.answers[5]->events[0]->kv->mod_revision, revision);
	CHECK_INT(w.answers[6]->watch_id, 1);
	CHECK_INT(w.answers[6]->n_events, 1);
	CHECK_INT(w.answers[6]->events[0]->kv->mod_revision, revision + 1);
	fixture_watch_progress(&w);
	fixture_watch_wait(&w, 8);
	CHECK_INT(w.answers[7]->header->revision, revision + 1);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, a_client_that_closed_its_side_still_gets_events)
{
	fixture_open(&f, &(struct etcd_server_config){ 0 });
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, NULL);
	grpc_client_half_close(w.call);
	fixture_watch_wait(&w, 1);
	fixture_put(&f, "a", "1");
	fixture_put(&f, "a", "2");
	fixture_watch_wait(&w, 3);
	CHECK(!w.done);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, a_member_without_the_data_refuses_watches)
{
	fixture_open(&f, &(struct etcd_server_config){ 0 });
	single_set_empty(f.store, true);
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_wait(&f, &w.done);
	CHECK_INT(w.status, 14);
	/* Clients of etcd would treat this as the final end of the watch. */
	CHECK(strstr(w.text, "no leader") == NULL);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, streams_end_when_the_state_becomes_unreliable)
{
	fixture_open(&f, &(struct etcd_server_config){ 0 });
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_watch_wait(&w, 1);
	single_set_empty(f.store, true);
	single_set_ready(f.store, false);
	fixture_wait(&f, &w.done);
	CHECK(w.status == 14 && strstr(w.text, "no leader") == NULL);
	fixture_watch_close(&w);
	fixture_close(&f);
}

TEST(etcd_watch, without_a_leader_streams_end_if_the_client_requires_one)
{
	fixture_open_needs_leader(&f);
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "a", "", 0, NULL);
	fixture_watch_create(&w, "b", "", 0, NULL);
	fixture_watch_wait(&w, 2);
	single_set_ready(f.store, false);
	fixture_wait(&f, &w.done);
	CHECK_INT(w.status, 14);
	CHECK_STR(w.text, "etcdserver: no leader");
	fixture_watch_close(&w);
	fixture_close(&f);
}
