/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the whole state with a simple model: random commands, reads at random revisions, watches
 * from random revisions, compaction, leases, restarts, crashes and snapshots.
 *
 * The model is an array of all changes in order. Everything else (live keys, the state at a
 * revision, the events of a watch) is found by iterating over it. Two states run in parallel, the
 * one under test and one that only applies; equal applied indexes must have equal hashes.
 */
#include <stdio.h>
#include <sys/stat.h>

#include "base/rand.h"
#include "store/state_impl.h"
#include "tests/unit/store/state/state_fixture.h"

#define CHANGES_MAX 20000
#define WATCHES_MAX 12
#define KEY_COUNT   24
#define LEASE_COUNT 6

struct row {
	char key[64];
	char value[24];
	int64_t revision, create, version, lease; /* version 0 = deleted */
};
struct model {
	struct row rows[CHANGES_MAX];
	size_t count;
	int64_t revision;
	int64_t compacted;
	bool leases[LEASE_COUNT + 1];
};

static struct fixture f;
static struct fixture g; /* Applies the same log. */
static struct model m;
static struct rng rng;

static const char *const keys[KEY_COUNT] = {
	"/registry/pods/a/1",
	"/registry/pods/a/2",
	"/registry/pods/b/1",
	"/registry/pods/b/2",
	"/registry/nodes/1",
	"/registry/nodes/2",
	"/registry/apps.io/things/a/1",
	"/registry/apps.io/things/a/2",
	"/registry/apps.io/other/1",
	"/registry/x",
	"/registry/podsx",
	"/registry/services/specs/a",
	"/registry/services/endpoints/a",
	"a",
	"aa",
	"ab",
	"b",
	"ba",
	"c",
	"d/e",
	"d/f",
	"\1",
	"a\1",
	"\xff\xff",
};

static const char *random_key(void)
{
	return keys[rng_below(&rng, KEY_COUNT)];
}

static struct bytes make_text(const char *s)
{
	ProtobufCBinaryData d = data_of(&f, s);

	return BYTES(d.data, d.len);
}

/* Newest change of the key up to the revision; NULL = absent. */
static const struct row *model_get(const char *key, int64_t revision)
{
	for (size_t i = m.count; i > 0; i--) {
		const struct row *r = &m.rows[i - 1];

		if (r->revision <= revision && strcmp(r->key, key) == 0)
			return r->version > 0 ? r : NULL;
	}
	return NULL;
}

static void model_change(const char *key, const char *value, int64_t lease, int64_t revision)
{
	const struct row *old = model_get(key, INT64_MAX);
	struct row *r = &m.rows[m.count];

	CHECK(m.count < CHANGES_MAX);
	*r = (struct row){ .revision = revision, .lease = lease };
	snprintf(r->key, sizeof(r->key), "%s", key);
	if (value != NULL) {
		snprintf(r->value, sizeof(r->value), "%s", value);
		r->create = old != NULL ? old->create : revision;
		r->version = old != NULL ? old->version + 1 : 1;
	}
	m.count++;
}

static bool in_range(const char *key, const char *low, const char *high)
{
	struct key_range r = key_range(make_text(low), make_text(high));

	return key_range_contains(&r, make_text(key));
}

static int key_order(const void *a, const void *b)
{
	return bytes_cmp(make_text(*(const char *const *)a), make_text(*(const char *const *)b));
}

/* Live keys of the range in key order. */
static size_t model_keys(const char *low, const char *high, int64_t revision, const char **out)
{
	size_t n = 0;

	for (size_t k = 0; k < KEY_COUNT; k++)
		if (in_range(keys[k], low, high) && model_get(keys[k], revision) != NULL)
			out[n++] = keys[k];
	qsort(out, n, sizeof(*out), key_order);
	return n;
}

static char *model_show(const char *low, const char *high, int64_t revision)
{
	const char *found[KEY_COUNT];
	size_t n = model_keys(low, high, revision, found);
	char *s = arena_printf(&f.arena, "%zu: ", n);

	for (size_t i = 0; i < n; i++) {
		const struct row *r = model_get(found[i], revision);
		struct bytes key = make_text(r->key);

		s = arena_printf(&f.arena, "%s%s%.*s=%s@%lld/%lld/%lld", s, i > 0 ? " " : "",
				 (int)key.len, key.data, r->value, (long long)r->revision,
				 (long long)r->create, (long long)r->version);
	}
	return s;
}

static const char *random_high(const char *low)
{
	static const char *const highs[] = {
		"/registry/pods0",          "/registry0", "b", "d", "/registry/nodes0",
		"/registry/apps.io/things0"
	};

	switch (rng_below(&rng, 4)) {
	case 0:
		return "";
	case 1:
		return "\1";
	case 2:
		return random_key();
	default:
		return highs[rng_below(&rng, ARRAY_SIZE(highs))];
	}
}

static const char *random_low(void)
{
	static const char *const lows[] = { "/registry/pods/", "/registry/",
					    "/registry/apps.io/things/", "\1" };

	return rng_chance(&rng, 500) ? random_key() : lows[rng_below(&rng, ARRAY_SIZE(lows))];
}

/* ---- transactions, in the model ---- */

static int value_number;

static char *fresh_value(void)
{
	return arena_printf(&f.arena, "v%d", ++value_number);
}

struct effect {
	bool changed;
	int64_t begin;
};

/*
 * Builds a random operation. The model later executes the same message, so that the request is
 * defined in one place.
 */
static Tripod__Log__Op *random_op(int depth);

static Tripod__Log__Txn *random_txn(int depth)
{
	Tripod__Log__Txn *t = txn_new(&f);

	for (uint64_t n = rng_below(&rng, 3); n > 0; n--) {
		int target = (int)rng_below(&rng, 5);
		const struct row *r;
		const char *key = random_key();
		Tripod__Log__Compare *c;

		r = model_get(key, INT64_MAX);
		c = txn_if(&f, t, key, target, (int)rng_below(&rng, 4), 0);
		c->range_end = data_of(&f, rng_chance(&rng, 300) ? random_high(key) : "");
		if (rng_chance(&rng, 700) && r != NULL) {
			c->number = target == 0   ? r->version
				    : target == 1 ? r->create
				    : target == 2 ? r->revision
						  : r->lease;
			c->value = data_of(&f, r->value);
			c->result = TRIPOD__LOG__COMPARE__RESULT__EQUAL;
		}
	}
	for (uint64_t n = rng_below(&rng, 4); n > 0; n--)
		txn_then(&f, t, random_op(depth + 1));
	for (uint64_t n = rng_below(&rng, 3); n > 0; n--)
		txn_else(&f, t, random_op(depth + 1));
	return t;
}

static Tripod__Log__Op *random_op(int depth)
{
	uint64_t kind = rng_below(&rng, 10);
	const char *key = random_key();
	Tripod__Log__Op *op;

	if (kind == 0 && depth < 3)
		return op_txn(&f, random_txn(depth));
	if (kind == 1)
		return op_range(&f, key, random_high(key));
	if (kind < 4) {
		op = op_delete(&f, key, rng_chance(&rng, 700) ? "" : random_high(key));
		op->delete_range->prev_kv = true;
		return op;
	}
	op = op_put_lease(&f, key, fresh_value(),
			  rng_chance(&rng, 300) ? (int64_t)rng_below(&rng, LEASE_COUNT + 1) : 0);
	op->put->prev_kv = rng_chance(&rng, 500);
	if (rng_chance(&rng, 50)) {
		op->put->ignore_value = true;
		op->put->value = data_of(&f, "");
	}
	if (rng_chance(&rng, 50)) {
		op->put->ignore_lease = true;
		op->put->lease = 0;
	}
	return op;
}

/* A key as a C string of the model: "\1" for a zero byte. */
static const char *key_text(const ProtobufCBinaryData *d)
{
	char *s = arena_alloc(&f.arena, d->len + 1);

	for (size_t i = 0; i < d->len; i++)
		s[i] = d->data[i] == '\0' ? '\1' : (char)d->data[i];
	s[d->len] = '\0';
	return s;
}

static bool number_holds(int result, int64_t order)
{
	switch (result) {
	case TRIPOD__LOG__COMPARE__RESULT__EQUAL:
		return order == 0;
	case TRIPOD__LOG__COMPARE__RESULT__GREATER:
		return order > 0;
	case TRIPOD__LOG__COMPARE__RESULT__LESS:
		return order < 0;
	default:
		return order != 0;
	}
}

static bool row_holds(const Tripod__Log__Compare *c, const struct row *r)
{
	static const struct row none;

	r = r != NULL ? r : &none;
	switch (c->target) {
	case TRIPOD__LOG__COMPARE__TARGET__VERSION:
		return number_holds(c->result, r->version - c->number);
	case TRIPOD__LOG__COMPARE__TARGET__CREATE:
		return number_holds(c->result, r->create - c->number);
	case TRIPOD__LOG__COMPARE__TARGET__MOD:
		return number_holds(c->result, r->revision - c->number);
	case TRIPOD__LOG__COMPARE__TARGET__LEASE:
		return number_holds(c->result, r->lease - c->number);
	default:
		return r != &none && number_holds(c->result, strcmp(r->value, key_text(&c->value)));
	}
}

static bool compares_hold(const Tripod__Log__Txn *t)
{
	const char *found[KEY_COUNT];

	for (size_t i = 0; i < t->n_compare; i++) {
		const Tripod__Log__Compare *c = t->compare[i];
		size_t n = model_keys(key_text(&c->key), key_text(&c->range_end), INT64_MAX, found);

		if (n == 0 && !row_holds(c, NULL))
			return false;
		for (size_t k = 0; k < n; k++)
			if (!row_holds(c, model_get(found[k], INT64_MAX)))
				return false;
	}
	return true;
}

/* First pass: the executed branches, and whether a put is invalid. */
static enum err_code model_check(const Tripod__Log__Txn *t, bool *path, size_t *path_count)
{
	bool holds = compares_hold(t);
	size_t n = holds ? t->n_success : t->n_failure;
	Tripod__Log__Op **ops = holds ? t->success : t->failure;
	enum err_code code = ERR_OK;

	path[(*path_count)++] = holds;
	for (size_t i = 0; i < n; i++) {
		enum err_code one = ERR_OK;

		if (ops[i]->op_case == TRIPOD__LOG__OP__OP_TXN)
			one = model_check(ops[i]->txn, path, path_count);
		if (ops[i]->op_case == TRIPOD__LOG__OP__OP_PUT) {
			const Tripod__Log__Put *p = ops[i]->put;

			if ((p->ignore_value || p->ignore_lease) &&
			    model_get(key_text(&p->key), INT64_MAX) == NULL)
				one = ERR_BAD_REQUEST;
			else if (p->lease != 0 && !m.leases[p->lease])
				one = ERR_NOT_FOUND;
		}
		if (code == ERR_OK)
			code = one;
	}
	return code;
}

static void check_kvs(const struct store_op_result *r, const char *want)
{
	CHECK_STR(arena_printf(&f.arena, "%lld: %s", (long long)r->count,
			       show_kvs(&f, r->kvs, r->kv_count)),
		  want);
}

static void model_put(const Tripod__Log__Put *p, struct effect *e,
		      const struct store_op_result *got)
{
	const char *key = key_text(&p->key);
	const struct row *old = model_get(key, INT64_MAX);
	const char *value = p->ignore_value ? old->value : key_text(&p->value);

	CHECK_INT(got->kv_count, p->prev_kv && old != NULL);
	if (got->kv_count > 0)
		CHECK_INT(got->kvs[0]->mod_revision, old->revision);
	model_change(key, arena_strdup(&f.arena, value), p->ignore_lease ? old->lease : p->lease,
		     e->begin + 1);
	e->changed = true;
}

static void model_delete(const Tripod__Log__DeleteRange *d, struct effect *e,
			 const struct store_op_result *got)
{
	const char *found[KEY_COUNT];
	size_t n = model_keys(key_text(&d->key), key_text(&d->range_end), INT64_MAX, found);

	check_kvs(got, model_show(key_text(&d->key), key_text(&d->range_end), INT64_MAX));
	for (size_t k = 0; k < n; k++)
		model_change(found[k], NULL, 0, e->begin + 1);
	e->changed |= n > 0;
}

static void model_run(const Tripod__Log__Txn *t, const bool *path, size_t *at, struct effect *e,
		      const struct store_op_result *got, size_t got_count)
{
	bool holds = path[(*at)++];
	size_t n = holds ? t->n_success : t->n_failure;
	Tripod__Log__Op **ops = holds ? t->success : t->failure;

	CHECK_INT(got_count, n);
	for (size_t i = 0; i < n; i++) {
		switch (ops[i]->op_case) {
		case TRIPOD__LOG__OP__OP_PUT:
			model_put(ops[i]->put, e, &got[i]);
			break;
		case TRIPOD__LOG__OP__OP_DELETE_RANGE:
			model_delete(ops[i]->delete_range, e, &got[i]);
			break;
		case TRIPOD__LOG__OP__OP_RANGE:
			check_kvs(&got[i],
				  model_show(key_text(&ops[i]->range->key),
					     key_text(&ops[i]->range->range_end), INT64_MAX));
			break;
		default:
			CHECK_INT(got[i].succeeded, path[*at]);
			model_run(ops[i]->txn, path, at, e, got[i].results, got[i].result_count);
			break;
		}
	}
}

static void step_txn(void)
{
	Tripod__Log__Txn *t =
		rng_chance(&rng, 300) ? random_txn(0) : txn_then(&f, txn_new(&f), random_op(0));
	struct err *bad = store_txn_check(t, 128);
	struct effect e = { .begin = m.revision };
	struct fixture_result *got;
	bool path[64];
	size_t path_count = 0;
	size_t at = 0;
	enum err_code code;

	if (bad != NULL)
		return; /* The API refuses it before proposing. */
	code = model_check(t, path, &path_count);
	got = do_txn(&f, t);
	CHECK(got->given);
	CHECK_INT(got->code, code);
	if (code == ERR_OK) {
		CHECK_INT(got->r.succeeded, path[0]);
		model_run(t, path, &at, &e, got->r.ops, got->r.op_count);
		m.revision += e.changed;
	}
	CHECK_INT(got->r.revision, m.revision);
}

/* ---- watches ---- */

struct watcher {
	struct store_watch *watch;
	bool open;
	bool ready; /* on_ready was called and the events are not yet read. */
	bool ended;
	const char *low, *high;
	bool no_put, no_delete;
	int64_t start;
	size_t at; /* Next change of the model to compare. */
};
static struct watcher watchers[WATCHES_MAX];

static void watch_ready(struct store_watch *w)
{
	((struct watcher *)store_watch_data(w))->ready = true;
}

static void watch_cancel(struct store_watch *w, const struct err *e, int64_t compact_revision)
{
	struct watcher *x = store_watch_data(w);

	CHECK(!x->ended);
	x->ended = true;
	if (e->code == ERR_COMPACTED) {
		CHECK(compact_revision > 0 && compact_revision <= m.compacted);
		/* Only a watch from before the compaction revision may be canceled. */
		CHECK(x->start < m.compacted || x->at < m.count);
	}
}

static bool concerns(const struct watcher *x, const struct row *r)
{
	if (r->revision < x->start || !in_range(r->key, x->low, x->high))
		return false;
	return !(r->version == 0 ? x->no_delete : x->no_put);
}

static void watch_check(struct watcher *x, const struct store_event *e)
{
	const struct row *r;
	const struct row *prev = NULL;

	while (x->at < m.count && !concerns(x, &m.rows[x->at]))
		x->at++;
	CHECK(x->at < m.count); /* No invented events. */
	r = &m.rows[x->at];
	CHECK(bytes_eq(store_kv_key(e->kv), make_text(r->key)));
	CHECK(bytes_eq_str(store_kv_value(e->kv), r->value));
	CHECK_INT(e->kv->mod_revision, r->revision);
	CHECK_INT(e->kv->version, r->version);
	CHECK_INT(e->kv->create_revision, r->create);
	CHECK_INT(e->kv->lease, r->lease);
	CHECK_INT(e->deleted, r->version == 0);
	for (size_t i = x->at; i > 0 && prev == NULL; i--)
		if (strcmp(m.rows[i - 1].key, r->key) == 0)
			prev = &m.rows[i - 1];
	if (prev != NULL && prev->version == 0)
		prev = NULL;
	if (e->prev != NULL)
		CHECK_INT(e->prev->mod_revision, prev != NULL ? prev->revision : -1);
	else
		CHECK(prev == NULL ||
		      r->revision - 1 < m.compacted); /* Only compaction may hide it. */
	x->at++;
}

/* Everything up to `revision` must have been delivered, and nothing after it. */
static void check_progress(struct watcher *x, int64_t revision)
{
	for (size_t i = x->at; i < m.count && m.rows[i].revision <= revision; i++)
		CHECK(!concerns(x, &m.rows[i]));
}

static void watch_drain(struct watcher *x, size_t calls)
{
	struct store_event events[40];
	size_t max = 1 + (size_t)rng_below(&rng, ARRAY_SIZE(events));

	while (calls-- > 0) {
		bool fragment = false;
		int64_t revision = 0;
		size_t n = store_watch_next(x->watch, events, max, &fragment, &revision);

		for (size_t i = 0; i < n; i++)
			watch_check(x, &events[i]);
		if (n == 0) {
			x->ready = false;
			if (!x->ended)
				check_progress(x, revision);
			return;
		}
		check_progress(x, revision);
		if (!fragment) {
			/* Revisions are complete. */
			for (size_t i = x->at;
			     i < m.count && m.rows[i].revision == events[n - 1].kv->mod_revision;
			     i++)
				CHECK(!concerns(x, &m.rows[i]));
		}
	}
}

static void step_watch_open(void)
{
	static const struct store_watch_ops ops = { watch_ready, watch_cancel };
	struct watcher *x = &watchers[rng_below(&rng, WATCHES_MAX)];
	struct store_watch_config config = { .prev = true, .loop = f.loop, .ops = &ops, .data = x };

	if (x->open) {
		store_watch_close(x->watch);
		x->open = false;
		return;
	}
	*x = (struct watcher){ .open = true,
			       .low = random_low(),
			       .no_put = rng_chance(&rng, 50),
			       .no_delete = rng_chance(&rng, 50) };
	x->high = random_high(x->low);
	if (rng_chance(&rng, 700))
		config.start_revision = (int64_t)rng_range(&rng, 1, (uint64_t)m.revision + 3);
	x->start = config.start_revision > 0 ? config.start_revision : m.revision + 1;
	config.no_put = x->no_put;
	config.no_delete = x->no_delete;
	config.key = make_text(x->low);
	config.range_end = make_text(x->high);
	x->watch = state_watch_open(f.state, &config);
}

static void close_watches(void)
{
	for (size_t i = 0; i < WATCHES_MAX; i++) {
		if (watchers[i].open)
			store_watch_close(watchers[i].watch);
		watchers[i].open = false;
	}
}

/* ---- other steps ---- */

static void step_lease(void)
{
	int64_t id = (int64_t)rng_range(&rng, 1, LEASE_COUNT);
	const char *found[KEY_COUNT];
	size_t n = 0;

	if (rng_chance(&rng, 500)) {
		CHECK_INT(do_grant(&f, id, 60)->code, m.leases[id] ? ERR_PRECONDITION : ERR_OK);
		m.leases[id] = true;
		return;
	}
	CHECK_INT(do_revoke(&f, id)->code, m.leases[id] ? ERR_OK : ERR_NOT_FOUND);
	for (size_t k = 0; k < KEY_COUNT; k++) {
		const struct row *r = model_get(keys[k], INT64_MAX);

		if (r != NULL && r->lease == id)
			found[n++] = keys[k];
	}
	qsort(found, n, sizeof(*found), key_order);
	for (size_t k = 0; k < n; k++)
		model_change(found[k], NULL, 0, m.revision + 1);
	m.revision += n > 0;
	m.leases[id] = false;
	CHECK_INT(f.last.r.revision, m.revision);
}

static void step_compact(void)
{
	int64_t revision =
		(int64_t)rng_range(&rng, (uint64_t)m.compacted, (uint64_t)m.revision + 1);
	enum err_code want = revision <= m.compacted ? ERR_COMPACTED
			     : revision > m.revision ? ERR_FUTURE_REVISION
						     : ERR_OK;

	CHECK_INT(do_compact(&f, revision)->code, want);
	if (want == ERR_OK)
		m.compacted = revision;
}

static void step_read(void)
{
	const char *low = random_low();
	const char *high = random_high(low);
	int64_t revision = (int64_t)rng_range(&rng, 1, (uint64_t)m.revision + 1);

	CHECK_STR(show_now(&f, low, high), model_show(low, high, INT64_MAX));
	if (revision < m.compacted)
		CHECK_STR(show_at(&f, low, high, revision),
			  "etcdserver: mvcc: required revision has been compacted");
	else if (revision > m.revision)
		CHECK_STR(show_at(&f, low, high, revision),
			  "etcdserver: mvcc: required revision is a future revision");
	else
		CHECK_STR(show_at(&f, low, high, revision), model_show(low, high, revision));
}

static void follow(void)
{
	while (g.log_count < f.log_count) {
		struct blob *entry = f.log[g.log_count];

		fixture_apply(&g, entry->data, entry->len);
	}
	CHECK(state_hash(g.state) == state_hash(f.state));
}

static void made(struct state_snapshot *sn, struct err *e)
{
	CHECK(e == NULL);
	blob_unref(sn->conf);
	sn->done = NULL;
}

/* The follower loses its state and receives a copy. */
static void step_snapshot(void)
{
	static struct state_snapshot sn;
	static int number;

	sn = (struct state_snapshot){ .done = made };
	snprintf(sn.path, sizeof(sn.path), "%s/snapshot-%d", f.dir, ++number);
	state_snapshot_make(f.state, &sn);
	while (sn.done != NULL)
		CHECK(world_step(f.world));
	CHECK_INT(fixture_install(g.world, g.state, sn.path, &g.fatals), ERR_OK);
	remove(sn.path);
	while (g.log_count < sn.index) {
		g.log = mem_realloc(g.log, (g.log_count + 1) * sizeof(*g.log));
		g.log[g.log_count] = blob_ref(f.log[g.log_count]);
		g.log_count++;
	}
	follow();
}

static void step(void)
{
	uint64_t kind = rng_below(&rng, 1000);

	if (kind < 700)
		step_txn();
	else if (kind < 730)
		step_lease();
	else if (kind < 735)
		step_compact();
	else if (kind < 790)
		step_read();
	else if (kind < 830)
		step_watch_open();
	else if (kind < 990)
		fixture_run(&f, rng_below(&rng, 300));
	else if (kind < 993)
		follow();
	else if (kind < 994)
		step_snapshot();
	else if (kind < 997) {
		close_watches();
		fixture_reopen(&f);
	} else if (kind < 998) {
		close_watches();
		follow();
		fixture_crash(&f);
		CHECK(state_hash(f.state) == state_hash(g.state));
	} else {
		fixture_forget(&g);
		fixture_crash(&g);
		follow();
	}
	for (size_t i = 0; i < WATCHES_MAX; i++)
		if (watchers[i].open && watchers[i].ready && rng_chance(&rng, 100))
			watch_drain(&watchers[i], rng_below(&rng, 4));
	fixture_forget(&f);
	fixture_forget(&g);
}

/* At the end every remaining watch has delivered everything. */
static void settle(void)
{
	for (int round = 0; round < 60; round++) {
		fixture_run(&f, 200);
		for (size_t i = 0; i < WATCHES_MAX; i++)
			if (watchers[i].open && watchers[i].ready)
				watch_drain(&watchers[i], SIZE_MAX);
	}
	for (size_t i = 0; i < WATCHES_MAX; i++) {
		if (!watchers[i].open || watchers[i].ended)
			continue;
		CHECK_INT(store_watch_progress(watchers[i].watch), m.revision);
		check_progress(&watchers[i], m.revision);
	}
}

static void run(uint64_t seed, int steps)
{
	char dir[600];

	m.count = 0;
	m.revision = 1;
	m.compacted = 0;
	memset(m.leases, 0, sizeof(m.leases));
	rng_seed(&rng, seed);
	f.window_bytes = rng_chance(&rng, 500) ? 300 : 3000;
	snprintf(dir, sizeof(dir), "%s/f-%llu", test_dir(), (unsigned long long)seed);
	CHECK_INT(mkdir(dir, 0700), 0);
	f.dir = mem_strdup(dir);
	fixture_open(&f, seed, f.dir);
	snprintf(dir, sizeof(dir), "%s/g-%llu", test_dir(), (unsigned long long)seed);
	CHECK_INT(mkdir(dir, 0700), 0);
	g.world = f.world;
	g.dir = mem_strdup(dir);
	fixture_open(&g, seed, g.dir);
	for (int i = 0; i < steps && m.count < CHANGES_MAX - 100; i++)
		step();
	settle();
	follow();
	close_watches();
	free((char *)f.dir);
	fixture_forget(&g);
	world_loop_kill(g.loop);
	state_kill(g.state);
	for (size_t i = 0; i < g.log_count; i++)
		blob_unref(g.log[i]);
	free(g.log);
	arena_deinit(&g.arena);
	free((char *)g.dir);
	g = (struct fixture){ 0 };
	fixture_close(&f);
	f = (struct fixture){ 0 };
}

TEST(store_state_model, random_histories_agree_with_the_model)
{
	for (uint64_t i = 0; i < 8; i++)
		run(test_seed() + i, 1500);
}
