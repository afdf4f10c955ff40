/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Transactions with the semantics of etcd v3.
 */
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

enum { BY_VERSION, BY_CREATE, BY_MOD, BY_VALUE, BY_LEASE };
enum { EQUAL, GREATER, LESS, NOT_EQUAL };

static void begin(void)
{
	fixture_open(&f, test_seed(), NULL);
}

TEST(store_mvcc, revisions_and_versions_count_as_in_etcd)
{
	struct fixture_result *r;

	begin();
	CHECK_INT(state_revision(f.state), 1);
	CHECK_INT(do_put(&f, "a", "1")->r.revision, 2);
	CHECK_INT(do_put(&f, "a", "2")->r.revision, 3);
	CHECK_INT(do_put(&f, "b", "1")->r.revision, 4);
	CHECK_STR(show_now(&f, "a", "\1"), "2: a=2@3/2/2 b=1@4/4/1");
	/* One revision for each transaction. */
	do_txn(&f,
	       txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "c", "1")), op_put(&f, "d", "1")));
	CHECK_STR(show_now(&f, "c", "e"), "2: c=1@5/5/1 d=1@5/5/1");
	/* After a deletion the key's version starts again. */
	r = do_delete(&f, "a", "");
	CHECK_INT(r->r.revision, 6);
	CHECK_INT(r->r.ops[0].count, 1);
	CHECK_STR(show_now(&f, "a", ""), "0: ");
	do_put(&f, "a", "3");
	CHECK_STR(show_now(&f, "a", ""), "1: a=3@7/7/1");
	/* Without a change the revision stays the same. */
	CHECK_INT(do_delete(&f, "nothing", "")->r.revision, 7);
	CHECK_INT(do_op(&f, op_range(&f, "a", ""))->r.revision, 7);
	CHECK_INT(state_revision(f.state), 7);
	fixture_close(&f);
}

TEST(store_mvcc, ranges_follow_the_rules_of_etcd)
{
	begin();
	for (const char *const *k = (const char *const[]){ "a", "aa", "ab", "b", "c", NULL };
	     *k != NULL; k++)
		do_put(&f, *k, "v");
	CHECK_STR(show_now(&f, "a", ""), "1: a=v@2/2/1");
	CHECK_STR(show_now(&f, "a", "b"), "3: a=v@2/2/1 aa=v@3/3/1 ab=v@4/4/1");
	CHECK_STR(show_now(&f, "ab", "\1"), "3: ab=v@4/4/1 b=v@5/5/1 c=v@6/6/1");
	CHECK_STR(show_now(&f, "\1", "\1"),
		  "5: a=v@2/2/1 aa=v@3/3/1 ab=v@4/4/1 b=v@5/5/1 c=v@6/6/1");
	CHECK_STR(show_now(&f, "b", "a"), "0: ");
	CHECK_STR(show_now(&f, "ac", "b"), "0: ");
	CHECK_STR(show_now(&f, "ac", "c"), "1: b=v@5/5/1");
	CHECK_STR(show_now(&f, "x", "z"), "0: ");
	fixture_close(&f);
}

static Tripod__Log__Range *all(void)
{
	return op_range(&f, "a", "z")->range;
}

TEST(store_mvcc, range_options)
{
	Tripod__Log__Range *r;

	begin();
	do_put(&f, "a", "3");
	do_put(&f, "b", "1");
	do_put(&f, "c", "2");
	do_put(&f, "a", "3");
	r = all();
	r->limit = 2;
	CHECK_STR(show_range(&f, r), "3+: a=3@5/2/2 b=1@3/3/1");
	r->limit = 3;
	CHECK_STR(show_range(&f, r), "3: a=3@5/2/2 b=1@3/3/1 c=2@4/4/1");
	r = all();
	r->count_only = true;
	CHECK_STR(show_range(&f, r), "3: ");
	r = all();
	r->order = TRIPOD__LOG__RANGE__ORDER__DESCEND;
	r->limit = 1;
	CHECK_STR(show_range(&f, r), "3+: c=2@4/4/1");
	r->target = TRIPOD__LOG__RANGE__TARGET__MOD;
	CHECK_STR(show_range(&f, r), "3+: a=3@5/2/2");
	r->target = TRIPOD__LOG__RANGE__TARGET__VALUE;
	r->limit = 0;
	CHECK_STR(show_range(&f, r), "3: a=3@5/2/2 c=2@4/4/1 b=1@3/3/1");
	r->target = TRIPOD__LOG__RANGE__TARGET__VERSION;
	r->order = TRIPOD__LOG__RANGE__ORDER__ASCEND;
	CHECK_STR(show_range(&f, r), "3: b=1@3/3/1 c=2@4/4/1 a=3@5/2/2");
	/* Without an order the limit is applied before sorting. */
	r->target = TRIPOD__LOG__RANGE__TARGET__VALUE;
	r->order = TRIPOD__LOG__RANGE__ORDER__NONE;
	r->limit = 1;
	CHECK_STR(show_range(&f, r), "3+: b=1@3/3/1");
	/* Filters do not affect the count. */
	r = all();
	r->min_mod_revision = 4;
	CHECK_STR(show_range(&f, r), "3: a=3@5/2/2 c=2@4/4/1");
	r->max_mod_revision = 4;
	CHECK_STR(show_range(&f, r), "3: c=2@4/4/1");
	r = all();
	r->max_create_revision = 3;
	r->limit = 1;
	CHECK_STR(show_range(&f, r), "3+: a=3@5/2/2");
	r->min_create_revision = 3;
	CHECK_STR(show_range(&f, r), "3: b=1@3/3/1");
	r = all();
	r->revision = 6;
	CHECK_STR(show_range(&f, r), "etcdserver: mvcc: required revision is a future revision");
	fixture_close(&f);
}

TEST(store_mvcc, previous_values_and_flags_of_put)
{
	struct fixture_result *r;
	Tripod__Log__Op *op;

	begin();
	do_grant(&f, 7, 60);
	op = op_put_lease(&f, "a", "1", 7);
	op->put->prev_kv = true;
	CHECK_INT(do_op(&f, op)->r.ops[0].kv_count, 0);
	op = op_put(&f, "a", "2");
	op->put->prev_kv = true;
	op->put->ignore_lease = true;
	r = do_op(&f, op);
	CHECK_STR(show_kvs(&f, r->r.ops[0].kvs, r->r.ops[0].kv_count), "a=1@2/2/1");
	op = op_put(&f, "a", "");
	op->put->ignore_value = true;
	do_op(&f, op);
	CHECK_STR(show_now(&f, "a", ""), "1: a=2@4/2/3");
	CHECK_INT(do_revoke(&f, 7)->code, ERR_OK);
	/* The last put detached it from the lease. */
	CHECK_STR(show_now(&f, "a", ""), "1: a=2@4/2/3");
	op = op_put(&f, "b", "");
	op->put->ignore_value = true;
	r = do_op(&f, op);
	CHECK_STR(r->text, "etcdserver: key not found");
	CHECK_INT(err_code_grpc(r->code), 3);
	op = op_delete(&f, "a", "c");
	op->delete_range->prev_kv = true;
	r = do_op(&f, op);
	CHECK_STR(show_kvs(&f, r->r.ops[0].kvs, r->r.ops[0].kv_count), "a=2@4/2/3");
	fixture_close(&f);
}

/* Whether a compare with key "a" (value "m", create 2, mod 3, version 2, lease 0) succeeds. */
TEST(store_mvcc, compares)
{
	static const struct {
		const char *key, *end;
		int target, result;
		int64_t number;
		const char *value;
		bool want;
	} rows[] = {
		{ "a", "", BY_VERSION, EQUAL, 2, NULL, true },
		{ "a", "", BY_VERSION, NOT_EQUAL, 2, NULL, false },
		{ "a", "", BY_VERSION, GREATER, 1, NULL, true },
		{ "a", "", BY_VERSION, LESS, 2, NULL, false },
		{ "a", "", BY_CREATE, EQUAL, 2, NULL, true },
		{ "a", "", BY_MOD, EQUAL, 3, NULL, true },
		{ "a", "", BY_MOD, GREATER, 3, NULL, false },
		{ "a", "", BY_LEASE, EQUAL, 0, NULL, true },
		{ "a", "", BY_VALUE, EQUAL, 0, "m", true },
		{ "a", "", BY_VALUE, GREATER, 0, "l", true },
		{ "a", "", BY_VALUE, LESS, 0, "ma", true },
		{ "a", "", BY_VALUE, NOT_EQUAL, 0, "m", false },
		/* A missing key has zeros, but no value. */
		{ "x", "", BY_VERSION, EQUAL, 0, NULL, true },
		{ "x", "", BY_CREATE, GREATER, 0, NULL, false },
		{ "x", "", BY_MOD, LESS, 1, NULL, true },
		{ "x", "", BY_VALUE, EQUAL, 0, "", false },
		{ "x", "", BY_VALUE, NOT_EQUAL, 0, "m", false },
		/* Every key of a range; "b" has version 1. */
		{ "a", "c", BY_VERSION, GREATER, 0, NULL, true },
		{ "a", "c", BY_VERSION, EQUAL, 2, NULL, false },
		{ "a", "\1", BY_MOD, GREATER, 2, NULL, true },
		{ "x", "z", BY_VERSION, EQUAL, 0, NULL, true },
		{ "x", "z", BY_VALUE, EQUAL, 0, "", false },
		{ "a", "", BY_VERSION, 77, 0, NULL, true },
	};

	begin();
	do_put(&f, "a", "l");
	do_put(&f, "a", "m");
	do_put(&f, "b", "m");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		Tripod__Log__Txn *t = txn_new(&f);
		Tripod__Log__Compare *c =
			txn_if(&f, t, rows[i].key, rows[i].target, rows[i].result, rows[i].number);

		c->range_end = data_of(&f, rows[i].end);
		c->value = data_of(&f, rows[i].value);
		if (do_txn(&f, t)->r.succeeded != rows[i].want)
			test_fail(__FILE__, __LINE__, "row %zu is wrong", i);
	}
	fixture_close(&f);
}

TEST(store_mvcc, operations_of_a_transaction_see_each_other)
{
	struct fixture_result *r;
	Tripod__Log__Txn *t;

	begin();
	do_put(&f, "a", "1");
	t = txn_then(&f, txn_new(&f), op_range(&f, "a", "z"));
	txn_then(&f, t, op_put(&f, "b", "2"));
	txn_then(&f, t, op_delete(&f, "a", ""));
	txn_then(&f, t, op_range(&f, "a", "z"));
	r = do_txn(&f, t);
	CHECK_STR(show_kvs(&f, r->r.ops[0].kvs, r->r.ops[0].kv_count), "a=1@2/2/1");
	CHECK_STR(show_kvs(&f, r->r.ops[3].kvs, r->r.ops[3].kv_count), "b=2@3/3/1");
	CHECK_INT(r->r.revision, 3);
	fixture_close(&f);
}

TEST(store_mvcc, nested_transactions_compare_before_anything_is_written)
{
	struct fixture_result *r;
	Tripod__Log__Txn *inner;
	Tripod__Log__Txn *t;

	begin();
	inner = txn_new(&f);
	txn_if(&f, inner, "a", BY_VERSION, EQUAL, 0);
	txn_then(&f, inner, op_put(&f, "c", "absent"));
	txn_else(&f, inner, op_put(&f, "c", "present"));
	t = txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "a", "1")), op_txn(&f, inner));
	r = do_txn(&f, t);
	CHECK(r->r.succeeded);
	CHECK_INT(r->r.ops[1].type, STORE_OP_TXN);
	CHECK(r->r.ops[1].succeeded);
	CHECK_INT(r->r.ops[1].result_count, 1);
	CHECK_STR(show_now(&f, "a", "z"), "2: a=1@2/2/1 c=absent@2/2/1");
	r = do_txn(&f, t);
	CHECK(!r->r.ops[1].succeeded);
	CHECK_STR(show_now(&f, "a", "z"), "2: a=1@3/2/2 c=present@3/2/2");
	fixture_close(&f);
}

TEST(store_mvcc, an_error_in_the_executed_branch_changes_nothing)
{
	struct fixture_result *r;
	Tripod__Log__Txn *t;
	Tripod__Log__Op *op;
	uint64_t hash;

	begin();
	do_put(&f, "a", "1");
	hash = f.last.r.revision;
	t = txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "b", "1")),
		     op_put_lease(&f, "c", "1", 99));
	r = do_txn(&f, t);
	CHECK_STR(r->text, "etcdserver: requested lease not found");
	CHECK_INT(r->code, ERR_NOT_FOUND);
	CHECK_INT(r->r.revision, (int64_t)hash);
	CHECK_STR(show_now(&f, "a", "z"), "1: a=1@2/2/1");
	/* Not in the executed branch: no error. */
	t = txn_new(&f);
	txn_if(&f, t, "a", BY_VERSION, EQUAL, 1);
	txn_then(&f, t, op_put(&f, "b", "1"));
	txn_else(&f, t, op_put_lease(&f, "c", "1", 99));
	CHECK_INT(do_txn(&f, t)->code, ERR_OK);
	op = op_range(&f, "a", "");
	op->range->revision = 77;
	r = do_txn(&f, txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "d", "1")), op));
	CHECK_STR(r->text, "etcdserver: mvcc: required revision is a future revision");
	CHECK_STR(show_now(&f, "d", ""), "0: ");
	fixture_close(&f);
}

TEST(store_mvcc, transactions_may_read_at_old_revisions)
{
	struct fixture_result *r;
	Tripod__Log__Txn *t;
	Tripod__Log__Op *op;
	size_t before;

	begin();
	do_put(&f, "a", "1");
	do_put(&f, "a", "2");
	op = op_range(&f, "a", "z");
	op->range->revision = 2;
	t = txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "b", "3")), op);
	before = f.results;
	r = do_txn(&f, t);
	CHECK(!r->given); /* The result waits for the database. */
	while (f.results == before)
		CHECK(world_step(f.world));
	CHECK_INT(f.last.code, ERR_OK);
	CHECK_INT(f.last.r.revision, 4);
	CHECK_STR(show_kvs(&f, f.last.r.ops[1].kvs, f.last.r.ops[1].kv_count), "a=1@2/2/1");
	/* The revision before its own change. */
	op->range->revision = 4;
	before = f.results;
	do_txn(&f, t);
	while (f.results == before)
		CHECK(world_step(f.world));
	CHECK_STR(show_kvs(&f, f.last.r.ops[1].kvs, f.last.r.ops[1].kv_count),
		  "a=2@3/2/2 b=3@4/4/1");
	fixture_close(&f);
}

TEST(store_mvcc, each_transaction_of_a_batch_has_its_revision)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__TxnBatch b = TRIPOD__LOG__TXN_BATCH__INIT;
	Tripod__Log__Txn *txns[3];
	struct fixture_result *r;

	begin();
	txns[0] = txn_then(&f, txn_new(&f), op_put(&f, "a", "1"));
	txns[1] = txn_then(&f, txn_new(&f), op_put_lease(&f, "b", "1", 5));
	txns[2] = txn_then(&f, txn_new(&f), op_put(&f, "c", "1"));
	b.n_txn = 3;
	b.txn = txns;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_BATCH;
	c.batch = &b;
	r = fixture_command(&f, &c, true);
	CHECK_INT(r->code, ERR_OK);
	CHECK_INT(r->r.op_count, 3);
	CHECK_INT(r->r.ops[0].revision, 2);
	CHECK(r->r.ops[0].err == NULL);
	CHECK_INT(r->r.ops[1].err->code, ERR_NOT_FOUND);
	CHECK_INT(r->r.ops[2].revision, 3);
	CHECK_STR(show_now(&f, "a", "z"), "2: a=1@2/2/1 c=1@3/3/1");
	fixture_close(&f);
}

TEST(store_mvcc, reads_report_compacted_revisions)
{
	begin();
	for (int i = 0; i < 5; i++)
		do_put(&f, "a", "v");
	CHECK_INT(do_compact(&f, 4)->code, ERR_OK);
	CHECK_STR(do_compact(&f, 4)->text,
		  "etcdserver: mvcc: required revision has been compacted");
	CHECK_INT(err_code_grpc(f.last.code), 11);
	CHECK_STR(do_compact(&f, 7)->text,
		  "etcdserver: mvcc: required revision is a future revision");
	CHECK_INT(err_code_grpc(f.last.code), 11);
	CHECK_STR(show_at(&f, "a", "", 3),
		  "etcdserver: mvcc: required revision has been compacted");
	CHECK_STR(show_at(&f, "a", "", 4), "1: a=v@4/2/3");
	CHECK_STR(show_at(&f, "a", "", 5), "1: a=v@5/2/4");
	CHECK_STR(show_at(&f, "a", "", 7),
		  "etcdserver: mvcc: required revision is a future revision");
	CHECK_INT(do_compact(&f, 6)->code, ERR_OK);
	fixture_close(&f);
}
