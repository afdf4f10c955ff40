/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd's validation of transactions.
 */
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

static const char *check(const Tripod__Log__Txn *t)
{
	struct err *e = store_txn_check(t, 8);

	return e != NULL ? e->message : "";
}

#define KEY   "etcdserver: key is not provided"
#define VALUE "etcdserver: value is provided"
#define LEASE "etcdserver: lease is provided"
#define OPS   "etcdserver: too many operations in txn request"
#define TWICE "etcdserver: duplicate key given in txn request"
#define SORT  "etcdserver: invalid sort option"

static const char *one(Tripod__Log__Op *op)
{
	return check(txn_then(&f, txn_new(&f), op));
}

static const char *two(Tripod__Log__Op *a, Tripod__Log__Op *b)
{
	const char *then = check(txn_then(&f, txn_then(&f, txn_new(&f), a), b));
	const char *otherwise = check(txn_else(&f, txn_else(&f, txn_new(&f), a), b));

	CHECK_STR(then, otherwise); /* Both branches have the same rules. */
	return then;
}

static Tripod__Log__Op *nested(Tripod__Log__Op *then, Tripod__Log__Op *otherwise)
{
	Tripod__Log__Txn *t = txn_new(&f);

	if (then != NULL)
		txn_then(&f, t, then);
	if (otherwise != NULL)
		txn_else(&f, t, otherwise);
	return op_txn(&f, t);
}

TEST(store_txn_check, single_operations)
{
	Tripod__Log__Op *op;

	arena_init(&f.arena, 0);
	CHECK_STR(one(op_put(&f, "a", "1")), "");
	CHECK_STR(one(op_put(&f, "", "1")), KEY);
	CHECK_STR(one(op_delete(&f, "", "z")), KEY);
	CHECK_STR(one(op_range(&f, "", "z")), KEY);
	op = op_put(&f, "a", "1");
	op->put->ignore_value = true;
	CHECK_STR(one(op), VALUE);
	op = op_put(&f, "a", "");
	op->put->ignore_value = true;
	CHECK_STR(one(op), "");
	op = op_put_lease(&f, "a", "1", 5);
	op->put->ignore_lease = true;
	CHECK_STR(one(op), LEASE);
	op = op_range(&f, "a", "");
	op->range->order = 3;
	CHECK_STR(one(op), SORT);
	op = op_range(&f, "a", "");
	op->range->target = (Tripod__Log__Range__Target)-1;
	CHECK_STR(one(op), SORT);
	op = op_range(&f, "a", "");
	op->op_case = TRIPOD__LOG__OP__OP__NOT_SET;
	CHECK_STR(one(op), "etcdserver: key not found");
	op = op_txn(&f, txn_new(&f));
	txn_if(&f, op->txn, "", 0, 0, 0);
	CHECK_STR(one(op), KEY);
	arena_deinit(&f.arena);
}

TEST(store_txn_check, a_key_is_written_once)
{
	arena_init(&f.arena, 0);
	CHECK_STR(two(op_put(&f, "a", "1"), op_put(&f, "b", "1")), "");
	CHECK_STR(two(op_put(&f, "a", "1"), op_put(&f, "a", "2")), TWICE);
	CHECK_STR(two(op_put(&f, "a", "1"), op_delete(&f, "a", "")), TWICE);
	CHECK_STR(two(op_delete(&f, "a", ""), op_put(&f, "a", "1")), TWICE);
	CHECK_STR(two(op_delete(&f, "a", "c"), op_put(&f, "b", "1")), TWICE);
	CHECK_STR(two(op_delete(&f, "a", "c"), op_put(&f, "c", "1")), "");
	CHECK_STR(two(op_delete(&f, "a", "\1"), op_put(&f, "c", "1")), TWICE);
	CHECK_STR(two(op_delete(&f, "a", "c"), op_delete(&f, "b", "d")), "");
	CHECK_STR(two(op_put(&f, "a", "1"), op_range(&f, "a", "")), "");
	/* Nested transactions count with their parents; their two branches exclude each other. */
	CHECK_STR(two(op_put(&f, "a", "1"), nested(op_put(&f, "a", "2"), NULL)), TWICE);
	CHECK_STR(two(op_put(&f, "a", "1"), nested(NULL, op_put(&f, "a", "2"))), TWICE);
	CHECK_STR(two(nested(op_put(&f, "a", "1"), op_put(&f, "a", "2")), op_put(&f, "b", "2")),
		  "");
	CHECK_STR(two(nested(op_put(&f, "a", "1"), NULL), nested(NULL, op_put(&f, "a", "2"))),
		  TWICE);
	CHECK_STR(two(nested(op_delete(&f, "a", "c"), NULL), op_put(&f, "b", "2")), TWICE);
	CHECK_STR(two(nested(op_put(&f, "b", "1"), NULL), op_delete(&f, "a", "c")), TWICE);
	CHECK_STR(two(nested(nested(op_put(&f, "b", "1"), NULL), NULL), op_put(&f, "b", "c")),
		  TWICE);
	arena_deinit(&f.arena);
}

TEST(store_txn_check, operations_are_counted_over_all_levels)
{
	Tripod__Log__Txn *t;
	Tripod__Log__Txn *deep;

	arena_init(&f.arena, 0);
	t = txn_new(&f);
	for (int i = 0; i < 8; i++)
		txn_then(&f, t, op_range(&f, "a", ""));
	CHECK_STR(check(t), "");
	txn_then(&f, t, op_range(&f, "a", ""));
	CHECK_STR(check(t), OPS);
	t = txn_new(&f);
	for (int i = 0; i < 9; i++)
		txn_if(&f, t, "a", 0, 0, 0);
	CHECK_STR(check(t), OPS);
	/* One operation on each level: eight levels are allowed. */
	deep = txn_then(&f, txn_new(&f), op_range(&f, "a", ""));
	for (int i = 0; i < 7; i++)
		deep = txn_then(&f, txn_new(&f), op_txn(&f, deep));
	CHECK_STR(check(deep), "");
	deep = txn_then(&f, txn_new(&f), op_txn(&f, deep));
	CHECK_STR(check(deep), OPS);
	arena_deinit(&f.arena);
}

TEST(store_txn_check, all_levels_together_have_at_most_4096_operations)
{
	Tripod__Log__Txn *outer = txn_new(&f), *inner = txn_new(&f);

	for (int i = 0; i < 63; i++)
		txn_then(&f, inner, op_range(&f, "a", ""));
	for (int i = 0; i < 64; i++)
		txn_then(&f, outer, op_txn(&f, inner));
	CHECK_OK(store_txn_check(outer, 128));
	CHECK(store_txn_check(txn_else(&f, outer, op_range(&f, "a", "")), 128) != NULL);
	arena_deinit(&f.arena);
}
