/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: writes the bootstrap objects to the store.
 *
 *   wait until this member is ready -> compare each object in memory
 *     -> nothing missing: done
 *     -> leader: one command of independent transactions, fenced by its term
 *     -> follower: check again later, since the leader writes. If it does not (during a rolling
 *        update an older build leads that lacks the object), this member writes the objects itself
 *
 * Each transaction compares the revision that was read, so that changes by others are never
 * overwritten; failures are noticed by the next check. Delays grow from 50 ms to 400 ms while
 * nothing happens.
 */
#include "api/server/auth/bootstrap.h"

#include "api/machinery/timestamp.h"
#include "base/backoff.h"
#include "base/closing.h"
#include "base/limits.h"
#include "base/rand.h"

#define LOG_COMPONENT "api"
#include "base/log.h"
#include "api/server/settings/table.h"

#define CHECK_MS_MIN 50
#define CHECK_MS_MAX 400
#define CHECKS_MAX   6 /* A leader is given 2 s. */

struct bootstrap {
	struct loop *loop;
	struct store *store;
	struct loop_timer check;
	uint64_t check_ms;
	unsigned checks; /* Checks without progress while another member leads. */
	struct store_write write;
	bool writing, done;
	struct loop_post close_post;
	size_t written;
	const char *defaults;
	struct value default_objects;
	struct closing closing;
	void (*on_done)(void *data);
	void *on_done_data;
};

/* What the stored object (NULL: none) must become; empty: it is up to date. */
static struct bytes encode_change(int64_t now_ms, struct arena *a,
				  const struct bootstrap_object *wanted, const struct value *stored)
{
	scoped_buf out = { 0 };
	struct value next;

	if (!bootstrap_reconcile(a, wanted, stored, arena_uuid(a), arena_time_text(a, now_ms),
				 &next))
		return BYTES(NULL, 0);
	codec_storage_write(wanted->type, NULL, &next, &out);
	return BYTES(arena_dup(a, out.data, out.len), out.len);
}

/* Returns the object's change as a transaction; NULL: it is up to date. Only the result is in the arena: the
 * trees of all objects take megabytes, which the C library may not return from a thread's heap. */
static Tripod__Log__Txn *make_change(struct bootstrap *b, struct arena *a, size_t index,
				     size_t *bytes)
{
	scoped_arena scratch = { 0 };
	struct bootstrap_object wanted;
	struct store_kv *kv;
	struct value stored;
	struct commit *commit;
	struct bytes out;
	int64_t revision = 0;
	struct type t;
	struct err *e;

	ASSERT(bootstrap_object(&scratch, index, &wanted));
	kv = store_get_now(b->store, BYTES_STR(wanted.key), NULL);
	if (kv != NULL) {
		struct bytes value = BYTES(
			arena_dup(&scratch, store_kv_value(kv).data, kv->value_len), kv->value_len);

		revision = kv->mod_revision;
		store_kv_unref(kv);
		e = codec_storage_read(&scratch, value, &t, &stored);
		if (e != NULL || !type_eq(t, wanted.type)) {
			log_warn("cannot read a bootstrap object", LOG_STR("key", wanted.key));
			err_free(e);
			return NULL;
		}
	}
	out = encode_change(loop_wall_ms(b->loop), &scratch, &wanted,
			    revision == 0 ? NULL : &stored);
	if (out.len == 0)
		return NULL;
	wanted.key = arena_strdup(a, wanted.key);
	out.data = arena_dup(a, out.data, out.len);
	commit = ARENA_NEW(a, struct commit);
	commit_init(commit);
	if (revision == 0)
		commit_expect_absent(a, commit, wanted.key);
	else
		commit_expect_revision(a, commit, wanted.key, revision);
	commit_put(a, commit, wanted.key, out);
	*bytes += out.len + 2 * strlen(wanted.key) + 64;
	return &commit->txn;
}

void bootstrap_create_objects(struct arena *a, struct commit *commit, const struct value *lines,
			      int64_t now_ms)
{
	VALUE_FOR(line, lines) {
		struct bootstrap_object wanted;

		bootstrap_object_parse(a, value_bytes(line), &wanted);
		commit_put(a, commit, wanted.key, encode_change(now_ms, a, &wanted, NULL));
	}
}

/* NULL: the cluster is not new. */
static Tripod__Log__Txn *record_defaults(struct bootstrap *b, struct arena *a)
{
	static const char first_object[] = KEYS_NAMESPACES "kube-system";
	struct store_kv *kv = store_get_now(b->store, BYTES_STR(first_object), NULL);
	struct commit *commit = ARENA_NEW(a, struct commit);

	if (kv != NULL || b->defaults == NULL) {
		store_kv_unref(kv);
		return NULL;
	}
	commit_init(commit);
	commit_expect_absent(a, commit, first_object);
	commit_put(a, commit, CLUSTER_DEFAULTS_KEY, BYTES_STR(b->defaults));
	bootstrap_create_objects(a, commit, &b->default_objects, loop_wall_ms(b->loop));
	return &commit->txn;
}

static void check_later(struct bootstrap *b, uint64_t ms)
{
	b->check_ms = ms;
	loop_timer_start(&b->check, ms);
}

static void free_bootstrap(struct bootstrap *b)
{
	const struct closing closing = b->closing;

	free(b);
	closing_end(closing);
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	struct bootstrap *b = container_of(w, struct bootstrap, write);

	b->writing = false;
	b->checks = 0;
	if (b->closing.has_begun) {
		free_bootstrap(b);
		return;
	}
	if (result->err != NULL)
		log_info("bootstrap objects are not written yet", LOG_ERR(result->err));
	else
		log_info("wrote bootstrap objects", LOG_UINT("objects", b->written));
	check_later(b, CHECK_MS_MIN);
}

void bootstrap_submit(struct store *store, struct store_write *w, Tripod__Log__Txn **txns,
		      size_t count, uint64_t term)
{
	Tripod__Log__TxnBatch batch = TRIPOD__LOG__TXN_BATCH__INIT;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Origin origin = TRIPOD__LOG__ORIGIN__INIT;

	origin.type = TRIPOD__LOG__ORIGIN__TYPE__COMPONENT;
	origin.time_ms = loop_wall_ms(w->loop);
	origin.user = (char *)"system:apiserver";
	command.origin = &origin;
	batch.txn = txns;
	batch.n_txn = count;
	command.leader_term = term;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_BATCH;
	command.batch = &batch;
	w->command = &command;
	store_write_submit(store, w);
	w->command = NULL;
}

static void submit_changes(struct bootstrap *b, Tripod__Log__Txn **txns, size_t count,
			   uint64_t term)
{
	b->written = count;
	b->writing = true;
	b->write = (struct store_write){ .loop = b->loop, .done = on_written };
	bootstrap_submit(b->store, &b->write, txns, count, term);
}

static void on_check(struct loop_timer *timer)
{
	struct bootstrap *b = container_of(timer, struct bootstrap, check);
	const size_t object_count = bootstrap_count();
	struct store_status status;
	Tripod__Log__Txn **txns;
	size_t count = 0, bytes = 0;
	scoped_arena a = { 0 };

	store_status_get(b->store, &status);
	if (!status.ready) {
		check_later(b, backoff_next(b->check_ms, 0, CHECK_MS_MAX));
		return;
	}
	arena_init(&a, 65536);
	txns = arena_alloc(&a, (object_count + 1) * sizeof(Tripod__Log__Txn *));
	txns[0] = record_defaults(b, &a);
	count = txns[0] != NULL;
	/* Objects that do not fit into one request are written after the next check. */
	for (size_t i = 0; bytes < (size_t)LIMIT_REQUEST_BYTES / 2 && i < object_count; i++) {
		txns[count] = make_change(b, &a, i, &bytes);
		count += txns[count] != NULL;
	}
	if (count == 0) {
		b->done = true;
		if (b->on_done != NULL)
			b->on_done(b->on_done_data);
	} else if (status.role == STORE_LEADER) {
		submit_changes(b, txns, count, status.term);
	} else if (b->checks++ < CHECKS_MAX) {
		check_later(b, backoff_next(b->check_ms, 0, CHECK_MS_MAX));
	} else {
		submit_changes(b, txns, count, 0);
	}
}

struct bootstrap *api_bootstrap_start(struct loop *loop, struct store *store,
				      void (*done)(void *data), void *data)
{
	struct bootstrap *b = NEW(struct bootstrap);

	b->on_done = done;
	b->on_done_data = data;

	b->loop = loop;
	b->store = store;
	loop_timer_init(&b->check, loop, on_check);
	check_later(b, CHECK_MS_MIN);
	return b;
}

void api_bootstrap_set_defaults(struct bootstrap *b, const char *json, struct value objects)
{
	b->default_objects = objects;
	b->defaults = json;
}

bool api_bootstrap_done(const struct bootstrap *b)
{
	return b->done;
}

static void on_close(struct loop_post *post)
{
	free_bootstrap(container_of(post, struct bootstrap, close_post));
}

void api_bootstrap_close(struct bootstrap *b, void (*closed)(void *data), void *data)
{
	closing_begin(&b->closing, closed, data);
	loop_timer_stop(&b->check);
	if (!b->writing)
		loop_post(b->loop, &b->close_post, on_close);
}
