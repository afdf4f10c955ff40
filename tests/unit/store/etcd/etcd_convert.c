/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conversion of etcd requests to commands of the log, and etcd's validation.
 */
#include "store/etcd/etcd_convert.h"

#include "tests/lib/test.h"

static ProtobufCBinaryData data(const char *text)
{
	return (ProtobufCBinaryData){ .data = (uint8_t *)text, .len = strlen(text) };
}

static bool same(ProtobufCBinaryData got, const char *want)
{
	return bytes_eq_str(BYTES(got.data, got.len), want);
}

TEST(etcd_convert, a_range_keeps_every_field)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Tripod__Log__Range got;

	request.key = data("a");
	request.range_end = data("b");
	request.limit = 3;
	request.revision = 4;
	request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	request.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE;
	request.serializable = true;
	request.keys_only = true;
	request.count_only = true;
	request.min_mod_revision = 5;
	request.max_mod_revision = 6;
	request.min_create_revision = 7;
	request.max_create_revision = 8;
	CHECK_OK(etcd_convert_range(&request, &got));
	CHECK(same(got.key, "a") && same(got.range_end, "b"));
	CHECK_INT(got.limit, 3);
	CHECK_INT(got.revision, 4);
	CHECK_INT(got.order, TRIPOD__LOG__RANGE__ORDER__DESCEND);
	CHECK_INT(got.target, TRIPOD__LOG__RANGE__TARGET__VALUE);
	CHECK(got.serializable && got.keys_only && got.count_only);
	CHECK_INT(got.min_mod_revision, 5);
	CHECK_INT(got.max_mod_revision, 6);
	CHECK_INT(got.min_create_revision, 7);
	CHECK_INT(got.max_create_revision, 8);
}

/* The conversion casts enums, so the log's numbers must equal etcd's. */
static_assert((int)TRIPOD__LOG__RANGE__TARGET__MOD ==
		      (int)ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__MOD,
	      "sort target");
static_assert((int)TRIPOD__LOG__RANGE__TARGET__CREATE ==
		      (int)ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE,
	      "sort target");
static_assert((int)TRIPOD__LOG__RANGE__TARGET__VERSION ==
		      (int)ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VERSION,
	      "sort target");
static_assert((int)TRIPOD__LOG__RANGE__ORDER__ASCEND ==
		      (int)ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND,
	      "sort order");
static_assert((int)TRIPOD__LOG__COMPARE__RESULT__GREATER ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER,
	      "compare");
static_assert((int)TRIPOD__LOG__COMPARE__RESULT__LESS ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_RESULT__LESS,
	      "compare");
static_assert((int)TRIPOD__LOG__COMPARE__RESULT__NOT_EQUAL ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL,
	      "compare");
static_assert((int)TRIPOD__LOG__COMPARE__TARGET__CREATE ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE,
	      "target");
static_assert((int)TRIPOD__LOG__COMPARE__TARGET__MOD ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
	      "target");
static_assert((int)TRIPOD__LOG__COMPARE__TARGET__VALUE ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE,
	      "target");
static_assert((int)TRIPOD__LOG__COMPARE__TARGET__LEASE ==
		      (int)ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE,
	      "target");

TEST(etcd_convert, a_range_without_key_or_with_an_unknown_order_is_refused)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Tripod__Log__Range got;

	CHECK(etcd_convert_range(&request, &got) == &etcd_err_key_not_provided);
	request.key = data("a");
	request.sort_order = 3;
	CHECK(etcd_convert_range(&request, &got) == &etcd_err_invalid_sort);
	request.sort_order = -1;
	CHECK(etcd_convert_range(&request, &got) == &etcd_err_invalid_sort);
	request.sort_order = 0;
	request.sort_target = 5;
	CHECK(etcd_convert_range(&request, &got) == &etcd_err_invalid_sort);
}

TEST(etcd_convert, a_put_is_validated_as_in_etcd)
{
	static const struct {
		const char *key, *value;
		int64_t lease;
		bool ignore_value, ignore_lease;
		struct err *want;
	} rows[] = {
		{ "", "v", 0, false, false, &etcd_err_key_not_provided },
		{ "k", "v", 0, true, false, &etcd_err_value_provided },
		{ "k", "", 0, true, false, NULL },
		{ "k", "v", 7, false, true, &etcd_err_lease_provided },
		{ "k", "v", 0, false, true, NULL },
		{ "k", "", 0, false, false, NULL },
		{ "", "v", 7, true, true, &etcd_err_key_not_provided },
		{ "k", "v", 7, true, true, &etcd_err_value_provided },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
		Tripod__Log__Put got;

		request.key = data(rows[i].key);
		request.value = data(rows[i].value);
		request.lease = rows[i].lease;
		request.ignore_value = rows[i].ignore_value;
		request.ignore_lease = rows[i].ignore_lease;
		request.prev_kv = true;
		CHECK(etcd_convert_put(&request, &got) == rows[i].want);
		if (rows[i].want == NULL)
			CHECK(same(got.key, rows[i].key) && same(got.value, rows[i].value) &&
			      got.lease == rows[i].lease && got.prev_kv &&
			      got.ignore_value == rows[i].ignore_value);
	}
}

/* ---- transactions ---- */

/* One put inside `depth` nested transactions, each the only operation of its parent. */
static Etcdserverpb__TxnRequest *nested(struct arena *a, size_t depth, const char *key)
{
	Etcdserverpb__TxnRequest *t = arena_alloc(a, sizeof(*t));
	Etcdserverpb__RequestOp *op = arena_alloc(a, sizeof(*op));
	Etcdserverpb__RequestOp **ops = arena_alloc(a, sizeof(*ops));

	etcdserverpb__txn_request__init(t);
	etcdserverpb__request_op__init(op);
	if (depth == 0) {
		op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
		op->request_put = arena_alloc(a, sizeof(*op->request_put));
		etcdserverpb__put_request__init(op->request_put);
		op->request_put->key = data(key);
	} else {
		op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
		op->request_txn = nested(a, depth - 1, key);
	}
	ops[0] = op;
	t->n_failure = 1;
	t->failure = ops;
	return t;
}

TEST(etcd_convert, nested_transactions_share_one_limit_of_operations)
{
	scoped_arena arena = { 0 };
	Tripod__Log__Txn got;

	CHECK_OK(etcd_convert_txn(nested(&arena, 0, "k"), 1, &arena, &got));
	CHECK(same(got.failure[0]->put->key, "k"));
	CHECK(etcd_convert_txn(nested(&arena, 1, "k"), 1, &arena, &got) == &etcd_err_too_many_ops);
	CHECK_OK(etcd_convert_txn(nested(&arena, 1, "k"), 2, &arena, &got));
	CHECK(same(got.failure[0]->txn->failure[0]->put->key, "k"));
	CHECK(etcd_convert_txn(nested(&arena, 5000, "k"), 128, &arena, &got) ==
	      &etcd_err_too_many_ops);
}

TEST(etcd_convert, an_operation_without_content_is_key_not_found)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *ops[] = { &op };
	scoped_arena arena = { 0 };
	Tripod__Log__Txn got;

	request.n_success = 1;
	request.success = ops;
	CHECK(etcd_convert_txn(&request, 128, &arena, &got) == &etcd_err_key_not_found);
}

TEST(etcd_convert, a_compare_uses_the_union_member_of_its_target)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;
	Etcdserverpb__Compare *compares[] = { &compare };
	scoped_arena arena = { 0 };
	Tripod__Log__Txn got;

	request.n_compare = 1;
	request.compare = compares;
	CHECK(etcd_convert_txn(&request, 128, &arena, &got) == &etcd_err_key_not_provided);

	compare.key = data("k");
	compare.range_end = data("l");
	compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL;
	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
	compare.mod_revision = 9;
	CHECK_OK(etcd_convert_txn(&request, 128, &arena, &got));
	CHECK_INT(got.compare[0]->number, 9);
	CHECK_INT(got.compare[0]->target, TRIPOD__LOG__COMPARE__TARGET__MOD);
	CHECK_INT(got.compare[0]->result, TRIPOD__LOG__COMPARE__RESULT__NOT_EQUAL);
	CHECK(same(got.compare[0]->key, "k") && same(got.compare[0]->range_end, "l"));

	compare.target =
		/* The union has another member: compares with 0. */
		ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION;
	CHECK_OK(etcd_convert_txn(&request, 128, &arena, &got));
	CHECK_INT(got.compare[0]->number, 0);

	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
	CHECK_OK(etcd_convert_txn(&request, 128, &arena, &got));
	CHECK_INT(got.compare[0]->value.len, 0);
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE;
	compare.value = data("x");
	CHECK_OK(etcd_convert_txn(&request, 128, &arena, &got));
	CHECK(same(got.compare[0]->value, "x"));
}

/* ---- watches ---- */

TEST(etcd_convert, a_watch_without_key_starts_at_the_smallest)
{
	Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchCreateRequest__FilterType filters[] = {
		ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE
	};
	struct etcd_watch_request got;

	request.n_filters = 1;
	request.filters = filters;
	CHECK(etcd_convert_watch(&request, &got));
	CHECK(got.key.len == 1 && got.key.data[0] == 0);
	CHECK(got.no_delete && !got.no_put);
}

TEST(etcd_convert, an_empty_watch_range_is_refused)
{
	Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	struct etcd_watch_request got;

	request.key = data("b");
	request.range_end = data("a");
	CHECK(!etcd_convert_watch(&request, &got));
	request.range_end = data("b");
	CHECK(!etcd_convert_watch(&request, &got));
	request.range_end = data("c");
	CHECK(etcd_convert_watch(&request, &got));
	request.range_end = (ProtobufCBinaryData){ .data = (uint8_t *)"\0", .len = 1 };
	CHECK(etcd_convert_watch(&request, &got));
}
