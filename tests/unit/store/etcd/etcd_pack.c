/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers packed manually and decoded by the generated code.
 */
#include "store/etcd/etcd_pack.h"

#include "base/rand.h"
#include "tests/lib/test.h"

static const struct etcd_header header = { .cluster_id = UINT64_C(0xfedcba9876543210),
					   .member_id = 17,
					   .term = 3 };

static struct store_kv *kv_new(struct arena *a, const char *key, struct bytes value, int64_t mod)
{
	size_t key_len = strlen(key);
	struct store_kv *kv = arena_alloc(a, sizeof(*kv) + key_len + value.len);

	*kv = (struct store_kv){ .key_len = (uint32_t)key_len,
				 .value_len = (uint32_t)value.len,
				 .create_revision = mod - 1,
				 .mod_revision = mod,
				 .version = 2,
				 .lease = 99 };
	memcpy(kv->data, key, key_len);
	if (value.len > 0)
		memcpy(kv->data + key_len, value.data, value.len);
	return kv;
}

static void check_header(const Etcdserverpb__ResponseHeader *got, int64_t revision)
{
	CHECK(got != NULL);
	CHECK(got->cluster_id == header.cluster_id && got->member_id == header.member_id &&
	      got->raft_term == header.term);
	CHECK_INT(got->revision, revision);
}

static void check_kv(const Mvccpb__KeyValue *got, const struct store_kv *want)
{
	CHECK(got != NULL);
	CHECK(bytes_eq(BYTES(got->key.data, got->key.len), store_kv_key(want)));
	CHECK(bytes_eq(BYTES(got->value.data, got->value.len), store_kv_value(want)));
	CHECK_INT(got->create_revision, want->create_revision);
	CHECK_INT(got->mod_revision, want->mod_revision);
	CHECK_INT(got->version, want->version);
	CHECK_INT(got->lease, want->lease);
}

TEST(etcd_pack, a_packed_range_decodes_to_the_same)
{
	struct etcd_pack pack = { 0 };
	scoped_arena arena = { 0 };
	struct store_kv *kvs[300];
	struct rng rng;
	Etcdserverpb__RangeResponse *got;
	struct bytes packed;

	rng_seed(&rng, test_seed());
	for (size_t i = 0; i < ARRAY_SIZE(kvs); i++) {
		size_t len =
			rng_below(&rng, 3) == 0
				? 0
				: rng_below(&rng, 20000); /* Lengths of one, two and three bytes. */
		uint8_t *value = arena_alloc(&arena, len + 1);

		memset(value, (int)i, len);
		kvs[i] = kv_new(&arena, i % 2 ? "some/key" : "k", BYTES(value, len),
				(int64_t)rng_below(&rng, INT64_MAX));
	}
	etcd_pack_range(&pack, &header,
			&(struct store_range_result){ .revision = 41,
						      .kvs = kvs,
						      .kv_count = ARRAY_SIZE(kvs),
						      .count = 1000,
						      .more = true },
			false);
	packed = etcd_pack_bytes(&pack);
	got = etcdserverpb__range_response__unpack(NULL, packed.len, packed.data);
	CHECK(got != NULL);
	check_header(got->header, 41);
	CHECK_INT(got->n_kvs, ARRAY_SIZE(kvs));
	for (size_t i = 0; i < ARRAY_SIZE(kvs); i++)
		check_kv(got->kvs[i], kvs[i]);
	CHECK_INT(got->count, 1000);
	CHECK(got->more);
	/* The generated code produces the same bytes. */
	CHECK_INT(etcdserverpb__range_response__get_packed_size(got), packed.len);
	{
		uint8_t *again = arena_alloc(&arena, packed.len);

		etcdserverpb__range_response__pack(got, again);
		CHECK(bytes_eq(BYTES(again, packed.len), packed));
	}
	etcdserverpb__range_response__free_unpacked(got, NULL);
	etcd_pack_deinit(&pack);
}

TEST(etcd_pack, keys_only_omits_values)
{
	struct etcd_pack pack = { 0 };
	scoped_arena arena = { 0 };
	struct store_kv *kvs[1];
	Etcdserverpb__RangeResponse *got;

	kvs[0] = kv_new(&arena, "k", BYTES("value", 5), 7);
	etcd_pack_range(&pack, &header,
			&(struct store_range_result){
				.revision = 7, .kvs = kvs, .kv_count = 1, .count = 1 },
			true);
	got = etcdserverpb__range_response__unpack(NULL, etcd_pack_bytes(&pack).len,
						   etcd_pack_bytes(&pack).data);
	CHECK(got != NULL);
	CHECK_INT(got->kvs[0]->value.len, 0);
	CHECK_INT(got->kvs[0]->mod_revision, 7);
	CHECK(!got->more);
	etcdserverpb__range_response__free_unpacked(got, NULL);
	etcd_pack_deinit(&pack);
}

TEST(etcd_pack, packed_put_and_delete_decode_to_the_same)
{
	struct etcd_pack pack = { 0 };
	scoped_arena arena = { 0 };
	struct store_kv *kvs[2];
	Etcdserverpb__PutResponse *put;
	Etcdserverpb__DeleteRangeResponse *del;

	kvs[0] = kv_new(&arena, "a", BYTES("old", 3), 4);
	kvs[1] = kv_new(&arena, "b", BYTES(NULL, 0), 5);

	etcd_pack_put(&pack, &header, 6,
		      &(struct store_op_result){ .type = STORE_OP_PUT, .kvs = kvs, .kv_count = 1 });
	put = etcdserverpb__put_response__unpack(NULL, etcd_pack_bytes(&pack).len,
						 etcd_pack_bytes(&pack).data);
	CHECK(put != NULL);
	check_header(put->header, 6);
	check_kv(put->prev_kv, kvs[0]);
	etcdserverpb__put_response__free_unpacked(put, NULL);

	etcd_pack_reset(&pack);
	etcd_pack_put(&pack, &header, 6, &(struct store_op_result){ .type = STORE_OP_PUT });
	put = etcdserverpb__put_response__unpack(NULL, etcd_pack_bytes(&pack).len,
						 etcd_pack_bytes(&pack).data);
	CHECK(put != NULL && put->prev_kv == NULL);
	etcdserverpb__put_response__free_unpacked(put, NULL);

	etcd_pack_reset(&pack);
	etcd_pack_delete(&pack, &header, 9,
			 &(struct store_op_result){
				 .type = STORE_OP_DELETE, .kvs = kvs, .kv_count = 2, .count = 2 });
	del = etcdserverpb__delete_range_response__unpack(NULL, etcd_pack_bytes(&pack).len,
							  etcd_pack_bytes(&pack).data);
	CHECK(del != NULL);
	check_header(del->header, 9);
	CHECK_INT(del->deleted, 2);
	CHECK_INT(del->n_prev_kvs, 2);
	check_kv(del->prev_kvs[1], kvs[1]);
	etcdserverpb__delete_range_response__free_unpacked(del, NULL);
	etcd_pack_deinit(&pack);
}

static Etcdserverpb__TxnRequest *unpack_request(struct arena *a, const Etcdserverpb__TxnRequest *t)
{
	uint8_t *bytes = arena_alloc(a, etcdserverpb__txn_request__get_packed_size(t) + 1);
	size_t len = etcdserverpb__txn_request__pack(t, bytes);

	return etcdserverpb__txn_request__unpack(NULL, len, bytes);
}

/* get, put, get, { else: delete of nothing, get } at revision 8, which the put increments to 9:
 * the headers of the answers show the difference. */
TEST(etcd_pack, a_transaction_reports_the_revision_that_each_operation_saw)
{
	Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__DeleteRangeRequest del = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__TxnRequest inner = ETCDSERVERPB__TXN_REQUEST__INIT,
				 outer = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp ops[4], inner_ops[2];
	Etcdserverpb__RequestOp *op_pointers[] = { &ops[0], &ops[1], &ops[2], &ops[3] };
	Etcdserverpb__RequestOp *inner_pointers[] = { &inner_ops[0], &inner_ops[1] };
	struct etcd_pack pack = { 0 };
	scoped_arena arena = { 0 };
	struct store_kv *kvs[1];
	struct store_op_result inner_results[2], results[4];
	Etcdserverpb__TxnRequest *request;
	Etcdserverpb__TxnResponse *got, *nested;

	kvs[0] = kv_new(&arena, "k", BYTES("v", 1), 8);
	get.keys_only = true;
	for (size_t i = 0; i < ARRAY_SIZE(ops); i++)
		etcdserverpb__request_op__init(&ops[i]);
	for (size_t i = 0; i < ARRAY_SIZE(inner_ops); i++)
		etcdserverpb__request_op__init(&inner_ops[i]);
	ops[0].request_case = ops[2].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	ops[0].request_range = ops[2].request_range = &get;
	ops[1].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	ops[1].request_put = &put;
	ops[3].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
	ops[3].request_txn = &inner;
	inner_ops[0].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	inner_ops[0].request_delete_range = &del;
	inner_ops[1].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	inner_ops[1].request_range = &get;
	outer.n_success = 4;
	outer.success = op_pointers;
	inner.n_failure = 2;
	inner.failure = inner_pointers;
	request = unpack_request(&arena, &outer);

	inner_results[0] = (struct store_op_result){ .type = STORE_OP_DELETE };
	inner_results[1] = (struct store_op_result){
		.type = STORE_OP_RANGE, .kvs = kvs, .kv_count = 1, .count = 1
	};
	results[0] = inner_results[1];
	results[1] = (struct store_op_result){ .type = STORE_OP_PUT, .kvs = kvs, .kv_count = 1 };
	results[2] = inner_results[1];
	results[3] = (struct store_op_result){ .type = STORE_OP_TXN,
					       .succeeded = false,
					       .results = inner_results,
					       .result_count = 2 };
	etcd_pack_txn(&pack, &header, request,
		      &(struct store_result){
			      .revision = 9, .succeeded = true, .ops = results, .op_count = 4 });
	got = etcdserverpb__txn_response__unpack(NULL, etcd_pack_bytes(&pack).len,
						 etcd_pack_bytes(&pack).data);
	CHECK(got != NULL);
	check_header(got->header, 9);
	CHECK(got->succeeded);
	CHECK_INT(got->n_responses, 4);
	CHECK_INT(got->responses[0]->response_range->header->revision, 8);
	CHECK_INT(got->responses[0]->response_range->kvs[0]->value.len, 0);
	CHECK_INT(got->responses[1]->response_put->header->revision, 9);
	check_kv(got->responses[1]->response_put->prev_kv, kvs[0]);
	CHECK_INT(got->responses[2]->response_range->header->revision, 9);
	CHECK_INT(got->responses[3]->response_case,
		  ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN);
	nested = got->responses[3]->response_txn;
	CHECK(!nested->succeeded);
	CHECK_INT(nested->n_responses, 2);
	CHECK_INT(nested->responses[0]->response_delete_range->deleted, 0);
	CHECK_INT(nested->responses[0]->response_delete_range->header->revision, 9);
	CHECK_INT(nested->responses[1]->response_range->header->revision, 9);

	etcdserverpb__txn_response__free_unpacked(got, NULL);
	etcdserverpb__txn_request__free_unpacked(request, NULL);
	etcd_pack_deinit(&pack);
}

TEST(etcd_pack, a_transaction_that_changes_nothing_keeps_the_revision)
{
	Etcdserverpb__DeleteRangeRequest del = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *ops[] = { &op };
	struct store_op_result result = { .type = STORE_OP_DELETE };
	struct etcd_pack pack = { 0 };
	Etcdserverpb__TxnResponse *got;

	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	op.request_delete_range = &del;
	request.n_failure = 1;
	request.failure = ops;
	etcd_pack_txn(&pack, &header, &request,
		      &(struct store_result){ .revision = 9, .ops = &result, .op_count = 1 });
	got = etcdserverpb__txn_response__unpack(NULL, etcd_pack_bytes(&pack).len,
						 etcd_pack_bytes(&pack).data);
	CHECK(got != NULL);
	CHECK(!got->succeeded);
	CHECK_INT(got->responses[0]->response_delete_range->header->revision, 9);
	etcdserverpb__txn_response__free_unpacked(got, NULL);
	etcd_pack_deinit(&pack);
}

TEST(etcd_pack, joined_batches_of_events_are_one_response_in_order)
{
	struct etcd_pack pack = { 0 };
	scoped_arena arena = { 0 };
	scoped_buf joined = { 0 };
	struct store_event events[4];
	Etcdserverpb__WatchResponse *got;
	struct bytes part;

	for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
		events[i] = (struct store_event){ .kv = kv_new(&arena, "k", BYTES("v", 1),
							       (int64_t)i + 10),
						  .prev = i > 0 ? events[i - 1].kv : NULL,
						  .deleted = i == 3 };
	}
	etcd_pack_events(&pack, events, 2, true);
	part = etcd_pack_bytes(&pack);
	buf_add(&joined, part.data, part.len);
	etcd_pack_reset(&pack);
	etcd_pack_events(&pack, events + 2, 2, false);
	etcd_pack_watch_head(
		&pack, &header,
		&(struct etcd_watch_head){ .revision = 13, .watch_id = 5, .fragment = true });
	part = etcd_pack_bytes(&pack);
	buf_add(&joined, part.data, part.len);

	got = etcdserverpb__watch_response__unpack(NULL, joined.len, joined.data);
	CHECK(got != NULL);
	check_header(got->header, 13);
	CHECK_INT(got->watch_id, 5);
	CHECK(got->fragment && !got->created && !got->canceled);
	CHECK_INT(got->n_events, 4);
	for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
		CHECK_INT(got->events[i]->kv->mod_revision, i + 10);
		CHECK_INT(got->events[i]->kv->value.len, 1);
		CHECK(i != 1 || got->events[i]->prev_kv->value.len == 1);
		CHECK_INT(got->events[i]->type, i == 3);
	}
	CHECK(got->events[0]->prev_kv == NULL);
	check_kv(got->events[1]->prev_kv, events[0].kv);
	CHECK(got->events[2]->prev_kv == NULL); /* Not requested. */
	etcdserverpb__watch_response__free_unpacked(got, NULL);
	etcd_pack_deinit(&pack);
}

TEST(etcd_pack, a_canceled_watch_reports_the_compacted_revision)
{
	struct etcd_pack pack = { 0 };
	Etcdserverpb__WatchResponse *got;

	etcd_pack_watch_head(&pack, &header,
			     &(struct etcd_watch_head){ .revision = 13,
							.watch_id = -1,
							.created = true,
							.canceled = true,
							.compact_revision = 12,
							.cancel_reason = "why" });
	got = etcdserverpb__watch_response__unpack(NULL, etcd_pack_bytes(&pack).len,
						   etcd_pack_bytes(&pack).data);
	CHECK(got != NULL);
	CHECK_INT(got->watch_id, -1);
	CHECK(got->created && got->canceled);
	CHECK_INT(got->compact_revision, 12);
	CHECK_STR(got->cancel_reason, "why");
	etcdserverpb__watch_response__free_unpacked(got, NULL);
	etcd_pack_deinit(&pack);
}
