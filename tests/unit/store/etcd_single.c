/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the store of tests/unit/store/etcd_single.h: commands become entries of one command each
 * and are applied at once.
 */
#include "tests/unit/store/etcd_single.h"

#include <stdio.h>
#include <unistd.h>

#include "base/map.h"
#include "store/state_impl.h"

#define MEMBER 0x1234
#define TERM   3

struct request {
	struct list link;
	enum { WRITE, READ, BARRIER, FUTURE, LEASE } type;
	void *caller; /* store_write, store_read, store_barrier, store_lease_request */
	struct buf entry;
	uint64_t sequence;
};

struct store {
	int64_t reported_revision;
	struct loop *loop;
	struct state *state;
	struct list queue;
	struct loop_later later;
	struct map writes; /* sequence -> struct request that was applied but not yet answered */
	uint64_t sequence;
	uint64_t index;
	bool held;
	bool ready;
	bool empty;
	void (*spoil_snapshot)(const char *path);
	void (*closed)(void *data);
	void *closed_data;
};

static struct err future = ERR_STATIC(ERR_FUTURE_REVISION, "a future revision");
static struct err no_leader = ERR_STATIC(ERR_UNAVAILABLE, "no leader in time");

static void on_result(void *data, uint64_t sequence, const struct store_result *result)
{
	struct store *s = data;
	struct request *q = map_remove_u64(&s->writes, sequence);
	struct store_write *w = q->caller;

	free(q);
	w->done(w, result);
}

static void on_database(void *data)
{
}

static void on_fatal(void *data, struct err *e)
{
	fatal(e);
}

static void apply_write(struct store *s, struct request *q)
{
	struct err *e;

	map_set_u64(&s->writes, q->sequence, q);
	e = state_apply(s->state, ++s->index, TERM, buf_bytes(&q->entry));
	if (e != NULL)
		fatal(e);
	buf_deinit(&q->entry);
}

static void answer(struct store *s, struct request *q)
{
	scoped_arena arena = { 0 };

	if (q->type == READ) {
		struct store_read *r = q->caller;
		struct store_range_result result = { .err = s->ready || r->range.serializable
								    ? NULL
								    : &no_leader };

		if (result.err == NULL && r->range.revision > 0 &&
		    r->range.revision <= state_revision(s->state)) {
			state_read_old(s->state, r);
			free(q);
			return;
		}
		if (result.err == NULL)
			state_range_now(s->state, &r->range, &arena, &result);
		r->done(r, &result);
		for (size_t i = 0; i < result.kv_count; i++)
			store_kv_unref(result.kvs[i]);
	} else if (q->type == BARRIER || q->type == FUTURE) {
		struct store_barrier *b = q->caller;

		b->done(b,
			!s->ready           ? &no_leader
			: q->type == FUTURE ? &future
					    : NULL,
			state_revision(s->state));
	} else {
		struct store_lease_request *r = q->caller;
		struct store_lease_info info = { .err = s->ready ? NULL : &no_leader };

		if (info.err == NULL)
			state_lease_answer(s->state, r, &arena, &info);
		r->done(r, &info);
	}
	free(q);
}

static void on_later(struct loop_later *later)
{
	struct store *s = container_of(later, struct store, later);
	struct list queue;
	struct list *link;

	list_init(&queue);
	list_splice_back(&queue, &s->queue);
	while ((link = list_pop_front(&queue)) != NULL) {
		struct request *q = container_of(link, struct request, link);

		if (q->type != WRITE) {
			state_publish(s->state);
			answer(s, q);
		} else if (s->ready) {
			apply_write(s, q);
		} else {
			struct store_write *w = q->caller;

			buf_deinit(&q->entry);
			free(q);
			w->done(w, &(struct store_result){ .err = &no_leader });
		}
	}
	state_publish(s->state);
}

static struct request *submit(struct store *s, int type, void *caller)
{
	struct request *q = NEW(struct request);

	q->type = type;
	q->caller = caller;
	list_push_back(&s->queue, &q->link);
	if (!s->held)
		loop_later(s->loop, &s->later, on_later);
	return q;
}

void single_hold(struct store *s, bool hold)
{
	s->held = hold;
	if (!hold)
		loop_later(s->loop, &s->later, on_later);
}

void single_spoil_snapshots(struct store *s, void (*spoil)(const char *path))
{
	s->spoil_snapshot = spoil;
}

void single_set_empty(struct store *s, bool empty)
{
	s->empty = empty;
}

void single_set_ready(struct store *s, bool ready)
{
	s->ready = ready;
	if (!ready)
		state_watches_cancel(s->state, &no_leader);
}

struct store *single_open(struct loop *loop, const char *dir)
{
	struct store *s = NEW(struct store);
	struct err *e;

	s->loop = loop;
	s->ready = true;
	list_init(&s->queue);
	e = state_open(&(struct state_config){ .dir = dir,
					       .loop = loop,
					       .self = MEMBER,
					       .session = 1,
					       .on_result = on_result,
					       .on_database = on_database,
					       .on_fatal = on_fatal,
					       .data = s },
		       &s->state);
	if (e != NULL)
		fatal(e);
	s->index = state_meta(s->state)->applied_index;
	state_lease_lead(s->state, true);
	return s;
}

static void on_stopped(void *data)
{
	struct store *s = data;
	void (*closed)(void *data) = s->closed;
	void *closed_data = s->closed_data;

	state_close(s->state);
	map_deinit(&s->writes);
	free(s);
	closed(closed_data);
}

void single_close(struct store *s, void (*closed)(void *data), void *data)
{
	ASSERT(list_empty(&s->queue));
	s->closed = closed;
	s->closed_data = data;
	state_stop(s->state, on_stopped, s);
}

/* ---- store.h ---- */

void store_write_submit(struct store *s, struct store_write *w)
{
	struct request *q = submit(s, WRITE, w);
	Tripod__Log__Command command = *w->command;
	Tripod__Log__Command *commands[] = { &command };
	Tripod__Log__RequestId id = TRIPOD__LOG__REQUEST_ID__INIT;
	Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;
	size_t size;

	q->sequence = id.sequence = id.low_water = ++s->sequence;
	id.member = MEMBER;
	id.session = 1;
	command.id = &id;
	entry.format = 1;
	entry.n_command = 1;
	entry.command = commands;
	size = tripod__log__entry__get_packed_size(&entry);
	tripod__log__entry__pack(&entry, buf_reserve(&q->entry, size));
	q->entry.len = size;
}

void store_read_submit(struct store *s, struct store_read *r)
{
	submit(s, READ, r);
}

void store_barrier_submit(struct store *s, struct store_barrier *b)
{
	submit(s, BARRIER, b);
}

void store_lease_submit(struct store *s, struct store_lease_request *r)
{
	submit(s, LEASE, r);
}

/* Everything applied is visible at once here, so waiting for a later revision always times out. */
void store_wait_revision(struct store *s, int64_t revision, struct store_barrier *b)
{
	submit(s, revision <= state_revision(s->state) ? BARRIER : FUTURE, b);
}

void store_range_now(struct store *s, const Tripod__Log__Range *range, struct arena *arena,
		     struct store_range_result *ret)
{
	state_range_now(s->state, range, arena, ret);
}

struct store_kv *store_get_now(struct store *s, struct bytes key, int64_t *ret_revision)
{
	return state_get_now(s->state, key, ret_revision);
}

void store_status_watch(struct store *s, struct loop *loop, void (*changed)(void *data), void *data)
{
}

void single_report_revision(struct store *s, int64_t revision)
{
	s->reported_revision = revision;
}

int64_t store_revision(const struct store *s)
{
	return s->reported_revision ?: state_revision(s->state);
}

struct store_watch *store_watch_open(struct store *s, const struct store_watch_config *config)
{
	return state_watch_open(s->state, config);
}

void store_status_get(const struct store *s, struct store_status *ret)
{
	*ret = (struct store_status){ .cluster_id = 77,
				      .member_id = MEMBER,
				      .leader_id = s->ready ? MEMBER : 0,
				      .role = STORE_LEADER,
				      .ready = s->ready,
				      .caught_up = !s->empty,
				      .term = TERM,
				      .commit_index = s->index,
				      .applied_index = s->index,
				      .revision = state_revision(s->state),
				      .member_count = 1 };
	ret->db_bytes = 8192;
	ret->db_bytes_used = 4096;
	ret->alarm_nospace = state_alarm_nospace(s->state, &ret->alarm_member);
	ret->members[0] = (struct store_member){
		.id = MEMBER, .name = "one", .client_url = "https://here:2379", .voter = true
	};
}

void store_broadcast(struct store *s, struct bytes payload)
{
}

void store_hash_submit(struct store *s, struct store_hash *h)
{
	state_hash_submit(s->state, h);
}

bool store_has_timeline(const struct store *s)
{
	return false;
}

void store_timeline_submit(struct store *s, struct store_timeline_read *r)
{
	state_timeline_submit(s->state, r);
}

static const struct err *find_refusal(const struct store *s)
{
	return s->ready ? NULL : &no_leader;
}

/* A file with known content serves as a snapshot. */
static void on_snapshot(struct loop_post *post)
{
	struct store_snapshot *sn = container_of(post, struct store_snapshot, post);

	if (find_refusal(sn->internal) != NULL)
		store_snapshot_free(sn);
	sn->done(sn, find_refusal(sn->internal));
}

void store_snapshot_submit(struct store *s, struct store_snapshot *sn)
{
	static uint32_t made;
	FILE *f;

	snprintf(sn->path, sizeof(sn->path), "/tmp/etcd-single-%d-%u", (int)getpid(), made++);
	f = fopen(sn->path, "w");
	ASSERT(f != NULL);
	for (uint32_t i = 0; i < 100000; i++)
		fwrite(&i, sizeof(i), 1, f);
	fclose(f);
	if (s->spoil_snapshot != NULL)
		s->spoil_snapshot(sn->path);
	sn->internal = s;
	sn->size = 400000;
	memset(sn->sha256, 7, sizeof(sn->sha256));
	sn->revision = state_revision(s->state);
	loop_post(sn->loop, &sn->post, on_snapshot);
}

void store_snapshot_free(struct store_snapshot *sn)
{
	remove(sn->path);
}

static void on_defragment(struct loop_post *post)
{
	struct store_defragment *d = container_of(post, struct store_defragment, post);

	d->done(d, find_refusal(d->internal));
}

void store_defragment_submit(struct store *s, struct store_defragment *d)
{
	d->internal = s;
	loop_post(d->loop, &d->post, on_defragment);
}

static void on_transfer(struct loop_post *post)
{
	struct store_transfer *t = container_of(post, struct store_transfer, post);

	t->done(t, find_refusal(t->internal));
}

void store_transfer_submit(struct store *s, struct store_transfer *t)
{
	t->internal = s;
	loop_post(t->loop, &t->post, on_transfer);
}

bool store_is_unreliable(const struct store *s)
{
	return s->empty;
}

void store_deferral_set(struct store *s, uint32_t delay_ms)
{
	database_defer(s->state->database, delay_ms);
}

struct database_backlog *store_backlog_copy(struct store *s)
{
	return database_backlog_copy(s->state->database, &s->state->machine.leases);
}
