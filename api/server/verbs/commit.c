/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: builds the transaction of a write. Keys and values stay in the request's arena until the
 * store has encoded them.
 */
#include "api/server/request.h"
#include "base/array.h"

static void add_compare(struct arena *a, struct commit *c, Tripod__Log__Compare__Target target,
			const char *key, int64_t number)
{
	Tripod__Log__Compare *compare = ARENA_NEW(a, Tripod__Log__Compare);

	tripod__log__compare__init(compare);
	compare->target = target;
	compare->key = (ProtobufCBinaryData){ .len = strlen(key),
					      .data = (uint8_t *)arena_strdup(a, key) };
	compare->number = number;
	ARENA_GROW(a, c->txn.compare, c->txn.n_compare, c->compare_cap);
	c->txn.compare[c->txn.n_compare++] = compare;
}

static Tripod__Log__Op *add_op(struct arena *a, struct commit *c)
{
	Tripod__Log__Op *op = ARENA_NEW(a, Tripod__Log__Op);

	tripod__log__op__init(op);
	ARENA_GROW(a, c->txn.success, c->txn.n_success, c->op_cap);
	c->txn.success[c->txn.n_success++] = op;
	return op;
}

void commit_init(struct commit *c)
{
	*c = (struct commit){ 0 };
	tripod__log__txn__init(&c->txn);
}

void commit_expect_absent(struct arena *a, struct commit *c, const char *key)
{
	add_compare(a, c, TRIPOD__LOG__COMPARE__TARGET__CREATE, key, 0);
}

void commit_expect_revision(struct arena *a, struct commit *c, const char *key,
			    int64_t mod_revision)
{
	add_compare(a, c, TRIPOD__LOG__COMPARE__TARGET__MOD, key, mod_revision);
}

void commit_put(struct arena *a, struct commit *c, const char *key, struct bytes value)
{
	Tripod__Log__Op *op = add_op(a, c);
	Tripod__Log__Put *put = ARENA_NEW(a, Tripod__Log__Put);

	tripod__log__put__init(put);
	put->key = (ProtobufCBinaryData){ .len = strlen(key),
					  .data = (uint8_t *)arena_strdup(a, key) };
	put->value = (ProtobufCBinaryData){ .len = value.len, .data = (uint8_t *)value.data };
	op->op_case = TRIPOD__LOG__OP__OP_PUT;
	op->put = put;
}

void commit_delete(struct arena *a, struct commit *c, const char *key)
{
	Tripod__Log__Op *op = add_op(a, c);
	Tripod__Log__DeleteRange *del = ARENA_NEW(a, Tripod__Log__DeleteRange);

	tripod__log__delete_range__init(del);
	del->key = (ProtobufCBinaryData){ .len = strlen(key),
					  .data = (uint8_t *)arena_strdup(a, key) };
	op->op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
	op->delete_range = del;
}

void commit_truncate(struct commit *c, const struct commit *earlier)
{
	c->txn.n_compare = earlier->txn.n_compare;
	c->txn.n_success = earlier->txn.n_success;
}
