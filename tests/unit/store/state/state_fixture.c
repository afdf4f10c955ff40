/* SPDX-License-Identifier: Apache-2.0 */
/* The fixture of the state's tests (state_fixture.h). */
#include "tests/unit/store/state/state_fixture.h"

#include <stdio.h>
#include <urcu/urcu-memb.h>

static void copy_ops(struct fixture *f, struct store_op_result **ops, size_t count)
{
	struct store_op_result *to = arena_alloc(&f->arena, count * sizeof(*to));

	if (count > 0)
		memcpy(to, *ops, count * sizeof(*to));
	for (size_t i = 0; i < count; i++) {
		struct store_kv **kvs = arena_alloc(&f->arena, to[i].kv_count * sizeof(*kvs));

		for (size_t k = 0; k < to[i].kv_count; k++) {
			kvs[k] = store_kv_ref(to[i].kvs[k]);
			CHECK(f->held_count < ARRAY_SIZE(f->held));
			f->held[f->held_count++] = kvs[k];
		}
		to[i].kvs = kvs;
		copy_ops(f, &to[i].results, to[i].result_count);
	}
	*ops = to;
}

static void on_result(void *data, uint64_t sequence, const struct store_result *result)
{
	struct fixture *f = data;

	f->last = (struct fixture_result){
		.given = true,
		.sequence = sequence,
		.code = result->err != NULL ? result->err->code : ERR_OK,
		.text = result->err != NULL ? result->err->message : "",
		.r = *result,
	};
	copy_ops(f, &f->last.r.ops, f->last.r.op_count);
	f->results++;
}

static void on_database(void *data)
{
	((struct fixture *)data)->historys++;
}

static void on_fatal(void *data, struct err *e)
{
	((struct fixture *)data)->fatals++;
	fprintf(stderr, "fatal: %s\n", e->message);
	err_free(e);
}

static void open_state(struct fixture *f)
{
	struct state_config config = {
		.dir = f->dir,
		.loop = f->loop,
		.self = FIXTURE_MEMBER,
		.session = FIXTURE_SESSION,
		.quota_bytes = f->quota_bytes,
		.timeline = f->timeline,
		.vault = f->vault,
		.watch_window_bytes = f->window_bytes,
		.on_result = on_result,
		.on_database = on_database,
		.on_fatal = on_fatal,
		.data = f,
	};

	CHECK_OK(state_open(&config, &f->state));
}

void fixture_open(struct fixture *f, uint64_t seed, const char *dir)
{
	static _Thread_local bool registered;

	if (!registered)
		urcu_memb_register_thread();
	registered = true;
	if (f->world == NULL)
		f->world = world_new(seed);
	f->loop = world_loop_new(f->world, "store");
	f->dir = dir != NULL ? dir : test_dir();
	f->term = 1;
	arena_init(&f->arena, 0);
	open_state(f);
}

static void stopped(void *data)
{
	*(bool *)data = true;
}

static void close_state(struct fixture *f)
{
	bool done = false;

	fixture_forget(f);
	state_stop(f->state, stopped, &done);
	while (!done)
		CHECK(world_step(f->world));
	state_close(f->state);
	f->state = NULL;
}

void fixture_reopen(struct fixture *f)
{
	close_state(f);
	open_state(f);
}

void fixture_crash(struct fixture *f)
{
	fixture_forget(f);
	world_loop_kill(f->loop);
	state_kill(f->state);
	f->loop = world_loop_new(f->world, "store");
	open_state(f);
	for (uint64_t i = state_meta(f->state)->applied_index + 1; i <= f->log_count; i++)
		CHECK_OK(state_apply(f->state, i, f->term, blob_bytes(f->log[i - 1])));
	state_publish(f->state);
}

struct install_run {
	struct state_install install;
	bool done;
	int code;
};

static void install_done(struct state_install *in, struct err *e)
{
	struct install_run *run = container_of(in, struct install_run, install);

	run->done = true;
	run->code = e != NULL ? (int)e->code : ERR_OK;
	err_free(e);
}

int fixture_install(struct world *world, struct state *state, const char *path, const int *fatals)
{
	struct install_run run = { .install.done = install_done, .code = FIXTURE_FATAL };

	snprintf(run.install.path, sizeof(run.install.path), "%s", path);
	state_snapshot_install(state, &run.install);
	while (!run.done && *fatals == 0)
		CHECK(world_step(world));
	return run.code;
}

void fixture_close(struct fixture *f)
{
	close_state(f);
	for (size_t i = 0; i < f->log_count; i++)
		blob_unref(f->log[i]);
	free(f->log);
	arena_deinit(&f->arena);
	world_free(f->world);
	f->world = NULL;
	CHECK_INT(f->fatals, 0);
}

void fixture_run(struct fixture *f, uint64_t ms)
{
	world_run_until(f->world, world_now_ms(f->world) + ms);
}

void fixture_forget(struct fixture *f)
{
	for (size_t i = 0; i < f->held_count; i++)
		store_kv_unref(f->held[i]);
	f->held_count = 0;
	f->last = (struct fixture_result){ 0 };
	arena_reset(&f->arena);
}

void fixture_apply(struct fixture *f, const uint8_t *p, size_t len)
{
	f->log = mem_realloc(f->log, (f->log_count + 1) * sizeof(*f->log));
	f->log[f->log_count++] = blob_new(p, len);
	CHECK_OK(state_apply(f->state, f->log_count, f->term, BYTES(p, len)));
	state_publish(f->state);
}

struct fixture_result *fixture_command(struct fixture *f, Tripod__Log__Command *c, bool id)
{
	Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;
	Tripod__Log__RequestId request = TRIPOD__LOG__REQUEST_ID__INIT;
	uint8_t *packed;
	size_t len;

	request.member = FIXTURE_MEMBER;
	request.session = FIXTURE_SESSION;
	request.sequence = ++f->sequence;
	request.low_water = f->sequence;
	if (id)
		c->id = &request;
	entry.format = 1;
	entry.n_command = 1;
	entry.command = &c;
	len = tripod__log__entry__get_packed_size(&entry);
	packed = mem_alloc(len);
	tripod__log__entry__pack(&entry, packed);
	f->last = (struct fixture_result){ 0 };
	fixture_apply(f, packed, len);
	free(packed);
	if (id && f->last.given)
		CHECK_INT(f->last.sequence, f->sequence);
	return &f->last;
}

/* ---- building ---- */

ProtobufCBinaryData data_of(struct fixture *f, const char *s)
{
	ProtobufCBinaryData d = { s != NULL ? strlen(s) : 0, NULL };

	if (s != NULL)
		d.data = arena_dup(&f->arena, s, d.len);
	for (size_t i = 0; i < d.len; i++)
		if (d.data[i] == '\1')
			d.data[i] = '\0';
	return d;
}

static Tripod__Log__Op *op_new(struct fixture *f)
{
	Tripod__Log__Op *op = ARENA_NEW(&f->arena, Tripod__Log__Op);

	tripod__log__op__init(op);
	return op;
}

Tripod__Log__Op *op_put(struct fixture *f, const char *key, const char *value)
{
	Tripod__Log__Op *op = op_new(f);

	op->op_case = TRIPOD__LOG__OP__OP_PUT;
	op->put = ARENA_NEW(&f->arena, Tripod__Log__Put);
	tripod__log__put__init(op->put);
	op->put->key = data_of(f, key);
	op->put->value = data_of(f, value);
	return op;
}

Tripod__Log__Op *op_put_lease(struct fixture *f, const char *key, const char *value, int64_t lease)
{
	Tripod__Log__Op *op = op_put(f, key, value);

	op->put->lease = lease;
	return op;
}

Tripod__Log__Op *op_delete(struct fixture *f, const char *key, const char *end)
{
	Tripod__Log__Op *op = op_new(f);

	op->op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
	op->delete_range = ARENA_NEW(&f->arena, Tripod__Log__DeleteRange);
	tripod__log__delete_range__init(op->delete_range);
	op->delete_range->key = data_of(f, key);
	op->delete_range->range_end = data_of(f, end);
	return op;
}

Tripod__Log__Op *op_range(struct fixture *f, const char *key, const char *end)
{
	Tripod__Log__Op *op = op_new(f);

	op->op_case = TRIPOD__LOG__OP__OP_RANGE;
	op->range = ARENA_NEW(&f->arena, Tripod__Log__Range);
	tripod__log__range__init(op->range);
	op->range->key = data_of(f, key);
	op->range->range_end = data_of(f, end);
	return op;
}

Tripod__Log__Op *op_txn(struct fixture *f, Tripod__Log__Txn *txn)
{
	Tripod__Log__Op *op = op_new(f);

	op->op_case = TRIPOD__LOG__OP__OP_TXN;
	op->txn = txn;
	return op;
}

Tripod__Log__Txn *txn_new(struct fixture *f)
{
	Tripod__Log__Txn *t = ARENA_NEW(&f->arena, Tripod__Log__Txn);

	tripod__log__txn__init(t);
	return t;
}

static Tripod__Log__Op **ops_add(struct fixture *f, Tripod__Log__Op **ops, size_t *count,
				 Tripod__Log__Op *op)
{
	Tripod__Log__Op **more = arena_alloc(&f->arena, (*count + 1) * sizeof(*more));

	if (*count > 0)
		memcpy(more, ops, *count * sizeof(*more));
	more[(*count)++] = op;
	return more;
}

Tripod__Log__Txn *txn_then(struct fixture *f, Tripod__Log__Txn *t, Tripod__Log__Op *op)
{
	t->success = ops_add(f, t->success, &t->n_success, op);
	return t;
}

Tripod__Log__Txn *txn_else(struct fixture *f, Tripod__Log__Txn *t, Tripod__Log__Op *op)
{
	t->failure = ops_add(f, t->failure, &t->n_failure, op);
	return t;
}

Tripod__Log__Compare *txn_if(struct fixture *f, Tripod__Log__Txn *t, const char *key, int target,
			     int result, int64_t number)
{
	Tripod__Log__Compare **more = arena_alloc(&f->arena, (t->n_compare + 1) * sizeof(*more));
	Tripod__Log__Compare *c = ARENA_NEW(&f->arena, Tripod__Log__Compare);

	tripod__log__compare__init(c);
	c->key = data_of(f, key);
	c->target = (Tripod__Log__Compare__Target)target;
	c->result = (Tripod__Log__Compare__Result)result;
	c->number = number;
	if (t->n_compare > 0)
		memcpy(more, t->compare, t->n_compare * sizeof(*more));
	more[t->n_compare++] = c;
	t->compare = more;
	return c;
}

/* ---- commands ---- */

struct fixture_result *do_txn(struct fixture *f, Tripod__Log__Txn *t)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;

	c.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	c.txn = t;
	return fixture_command(f, &c, true);
}

struct fixture_result *do_op(struct fixture *f, Tripod__Log__Op *op)
{
	return do_txn(f, txn_then(f, txn_new(f), op));
}

struct fixture_result *do_put(struct fixture *f, const char *key, const char *value)
{
	return do_op(f, op_put(f, key, value));
}

struct fixture_result *do_delete(struct fixture *f, const char *key, const char *end)
{
	return do_op(f, op_delete(f, key, end));
}

struct fixture_result *do_grant(struct fixture *f, int64_t id, int64_t ttl)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant g = TRIPOD__LOG__LEASE_GRANT__INIT;

	g.id = id;
	g.ttl = ttl;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	c.lease_grant = &g;
	return fixture_command(f, &c, true);
}

struct fixture_result *do_revoke(struct fixture *f, int64_t id)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseRevoke v = TRIPOD__LOG__LEASE_REVOKE__INIT;

	v.id = id;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_REVOKE;
	c.lease_revoke = &v;
	return fixture_command(f, &c, true);
}

struct fixture_result *do_compact(struct fixture *f, int64_t revision)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Compact p = TRIPOD__LOG__COMPACT__INIT;

	p.revision = revision;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	c.compact = &p;
	return fixture_command(f, &c, true);
}

/* ---- formatting ---- */

char *show_kvs(struct fixture *f, struct store_kv **kvs, size_t count)
{
	char *s = arena_strdup(&f->arena, "");

	for (size_t i = 0; i < count; i++) {
		struct bytes key = store_kv_key(kvs[i]);
		struct bytes value = store_kv_value(kvs[i]);

		s = arena_printf(&f->arena, "%s%s%.*s=%.*s@%lld/%lld/%lld", s, i > 0 ? " " : "",
				 (int)key.len, key.data, (int)value.len, value.data,
				 (long long)kvs[i]->mod_revision,
				 (long long)kvs[i]->create_revision, (long long)kvs[i]->version);
	}
	return s;
}

char *show_range(struct fixture *f, Tripod__Log__Range *r)
{
	struct store_range_result out;
	char *s;

	state_range_now(f->state, r, &f->arena, &out);
	if (out.err != NULL)
		return arena_strdup(&f->arena, out.err->message);
	s = arena_printf(&f->arena, "%lld%s: %s", (long long)out.count, out.more ? "+" : "",
			 show_kvs(f, out.kvs, out.kv_count));
	for (size_t i = 0; i < out.kv_count; i++)
		store_kv_unref(out.kvs[i]);
	return s;
}

char *show_now(struct fixture *f, const char *key, const char *end)
{
	return show_range(f, op_range(f, key, end)->range);
}

struct shown {
	struct store_read read;
	struct fixture *f;
	char *text;
};

static void show_done(struct store_read *r, const struct store_range_result *out)
{
	struct shown *s = container_of(r, struct shown, read);

	if (out->err != NULL)
		s->text = arena_strdup(&s->f->arena, out->err->message);
	else
		s->text =
			arena_printf(&s->f->arena, "%lld%s: %s", (long long)out->count,
				     out->more ? "+" : "", show_kvs(s->f, out->kvs, out->kv_count));
}

char *show_at(struct fixture *f, const char *key, const char *end, int64_t revision)
{
	struct shown s = { .f = f };

	s.read.range = *op_range(f, key, end)->range;
	s.read.range.revision = revision;
	s.read.loop = f->loop;
	s.read.done = show_done;
	state_read_old(f->state, &s.read);
	while (s.text == NULL)
		CHECK(world_step(f->world));
	return s.text;
}
