/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: packs the most frequent answers of the etcd API as protobuf.
 *
 * Generated code would need a struct for every key-value and two passes. Here a key-value is copied
 * once, from the store's memory to the answer's buffer. As in proto3, fields with default values
 * are omitted, except members of a oneof.
 *
 * The field numbers are those of proto/etcd/rpc.proto and kv.proto; the unit tests decode the
 * results with the generated code.
 */
#include "store/etcd/etcd_pack.h"

#include "base/encoding.h"
#include "store/etcd/etcd_guard.h"

#define PACK_KEEP_BYTES (1024 * 1024)
/* Maximum size of tags, lengths and numbers of a key-value or header. */
#define FRAME_BYTES 64

enum { WIRE_VARINT = 0, WIRE_BYTES = 2 };

void etcd_pack_deinit(struct etcd_pack *p)
{
	blob_unref(p->blob);
	*p = (struct etcd_pack){ .filter = p->filter };
}

void etcd_pack_reset(struct etcd_pack *p)
{
	if (p->cap > PACK_KEEP_BYTES)
		etcd_pack_deinit(p);
	p->used = 0;
}

struct bytes etcd_pack_bytes(const struct etcd_pack *p)
{
	return p->used == 0 ? BYTES(NULL, 0) : BYTES(p->blob->data + p->cap - p->used, p->used);
}

void etcd_pack_reserve(struct etcd_pack *p, size_t bytes)
{
	struct blob *blob;

	if (p->cap >= bytes)
		return;
	blob = blob_new_uninit(bytes);
	if (p->used > 0)
		memcpy(blob->data + bytes - p->used, p->blob->data + p->cap - p->used, p->used);
	blob_unref(p->blob);
	p->blob = blob;
	p->cap = bytes;
}

struct blob *etcd_pack_take(struct etcd_pack *p, size_t *ret_offset)
{
	struct blob *blob = p->blob;

	*ret_offset = p->cap - p->used;
	*p = (struct etcd_pack){ .filter = p->filter };
	return blob;
}

/* Reserves n bytes in front of the data and returns their position. */
static uint8_t *reserve_front(struct etcd_pack *p, size_t n)
{
	if (p->cap - p->used < n)
		etcd_pack_reserve(p, max(max(p->cap + p->cap / 2, p->used + n), 4096));
	p->used += n;
	return p->blob->data + p->cap - p->used;
}

static void put_varint(struct etcd_pack *p, uint64_t v)
{
	uint8_t bytes[VARINT_BYTES_MAX];
	size_t n = varint_encode(v, bytes);

	memcpy(reserve_front(p, n), bytes, n);
}

static void put_tag(struct etcd_pack *p, uint32_t field, int wire)
{
	put_varint(p, (uint64_t)field << 3 | (uint64_t)wire);
}

static void put_uint(struct etcd_pack *p, uint32_t field, uint64_t v)
{
	if (v == 0)
		return;
	put_varint(p, v);
	put_tag(p, field, WIRE_VARINT);
}

static void put_int(struct etcd_pack *p, uint32_t field, int64_t v)
{
	put_uint(p, field, (uint64_t)v);
}

static void put_bytes(struct etcd_pack *p, uint32_t field, struct bytes b)
{
	if (b.len == 0)
		return;
	memcpy(reserve_front(p, b.len), b.data, b.len);
	put_varint(p, b.len);
	put_tag(p, field, WIRE_BYTES);
}

/* Turns the bytes written since `mark` into a message field. */
static void close_message(struct etcd_pack *p, uint32_t field, size_t mark)
{
	put_varint(p, p->used - mark);
	put_tag(p, field, WIRE_BYTES);
}

static struct bytes filter_value(const struct etcd_value_filter *f, const struct store_kv *kv)
{
	/* The event of a deletion has no value, and gets none. */
	if (f->hides != NULL && kv->value_len > 0 && f->hides(f->data, store_kv_key(kv)))
		return BYTES_STR(ETCD_HIDDEN_VALUE);
	return store_kv_value(kv);
}

static void put_kv(struct etcd_pack *p, uint32_t field, const struct store_kv *kv, bool keys_only)
{
	size_t mark = p->used;

	put_int(p, 6, kv->lease);
	if (!keys_only)
		put_bytes(p, 5, filter_value(&p->filter, kv));
	put_int(p, 4, kv->version);
	put_int(p, 3, kv->mod_revision);
	put_int(p, 2, kv->create_revision);
	put_bytes(p, 1, store_kv_key(kv));
	close_message(p, field, mark);
}

static void put_kvs(struct etcd_pack *p, uint32_t field, struct store_kv *const *kvs, size_t n,
		    bool keys_only)
{
	for (size_t i = n; i > 0; i--)
		put_kv(p, field, kvs[i - 1], keys_only);
}

/* Field 1 of every answer. Answers inside a transaction have only the revision: header is NULL. */
static void put_header(struct etcd_pack *p, const struct etcd_header *header, int64_t revision)
{
	size_t mark = p->used;

	if (header != NULL)
		put_uint(p, 4, header->term);
	put_int(p, 3, revision);
	if (header != NULL) {
		put_uint(p, 2, header->member_id);
		put_uint(p, 1, header->cluster_id);
	}
	close_message(p, 1, mark);
}

size_t etcd_pack_range_size(const struct store_range_result *result, bool keys_only)
{
	size_t size = FRAME_BYTES;

	for (size_t i = 0; i < result->kv_count; i++) {
		const struct store_kv *kv = result->kvs[i];

		size += FRAME_BYTES + kv->key_len + (keys_only ? 0 : kv->value_len);
	}
	return size;
}

void etcd_pack_range(struct etcd_pack *p, const struct etcd_header *header,
		     const struct store_range_result *result, bool keys_only)
{
	put_int(p, 4, result->count);
	put_uint(p, 3, result->more);
	put_kvs(p, 2, result->kvs, result->kv_count, keys_only);
	put_header(p, header, result->revision);
}

void etcd_pack_put(struct etcd_pack *p, const struct etcd_header *header, int64_t revision,
		   const struct store_op_result *op)
{
	if (op->kv_count > 0)
		put_kv(p, 2, op->kvs[0], false);
	put_header(p, header, revision);
}

void etcd_pack_delete(struct etcd_pack *p, const struct etcd_header *header, int64_t revision,
		      const struct store_op_result *op)
{
	put_kvs(p, 3, op->kvs, op->kv_count, false);
	put_int(p, 2, op->count);
	put_header(p, header, revision);
}

static size_t ops_size(const struct store_op_result *ops, size_t n)
{
	size_t size = 0;

	for (size_t i = 0; i < n; i++) {
		size += FRAME_BYTES + ops_size(ops[i].results, ops[i].result_count);
		for (size_t k = 0; k < ops[i].kv_count; k++)
			size += FRAME_BYTES + ops[i].kvs[k]->key_len + ops[i].kvs[k]->value_len;
	}
	return size;
}

size_t etcd_pack_result_size(const struct store_result *result)
{
	return FRAME_BYTES + ops_size(result->ops, result->op_count);
}

static bool changes_data(const struct store_op_result *ops, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct store_op_result *op = &ops[i];

		if (op->type == STORE_OP_PUT || (op->type == STORE_OP_DELETE && op->count > 0) ||
		    (op->type == STORE_OP_TXN && changes_data(op->results, op->result_count)))
			return true;
	}
	return false;
}

/*
 * Packs the executed branch, last operation first. Operations before the transaction's first change
 * report the revision before the transaction in their headers, as in etcd. `dirty`: whether
 * anything changed before this branch.
 */
struct branch {
	int64_t before; /* Revision before the transaction. */
	int64_t after;
};

static void put_txn_body(struct etcd_pack *p, const Etcdserverpb__TxnRequest *request,
			 bool succeeded, const struct store_op_result *ops, size_t n,
			 const struct branch *b, bool dirty);

static void put_op(struct etcd_pack *p, const Etcdserverpb__RequestOp *request,
		   const struct store_op_result *op, const struct branch *b, bool dirty)
{
	bool own = changes_data(op, 1);
	int64_t revision = dirty || own ? b->after : b->before;
	size_t mark = p->used;
	size_t inner = p->used;

	switch (op->type) {
	case STORE_OP_RANGE: {
		struct store_range_result range = { .revision = dirty ? b->after : b->before,
						    .kvs = op->kvs,
						    .kv_count = op->kv_count,
						    .count = op->count,
						    .more = op->more };

		etcd_pack_range(p, NULL, &range, request->request_range->keys_only);
		close_message(p, 1, inner);
		break;
	}
	case STORE_OP_PUT:
		etcd_pack_put(p, NULL, revision, op);
		close_message(p, 2, inner);
		break;
	case STORE_OP_DELETE:
		etcd_pack_delete(p, NULL, revision, op);
		close_message(p, 3, inner);
		break;
	case STORE_OP_TXN:
		put_txn_body(p, request->request_txn, op->succeeded, op->results, op->result_count,
			     b, dirty);
		put_header(p, NULL, 0);
		close_message(p, 4, inner);
		break;
	}
	close_message(p, 3, mark);
}

static void put_txn_body(struct etcd_pack *p, const Etcdserverpb__TxnRequest *request,
			 bool succeeded, const struct store_op_result *ops, size_t n,
			 const struct branch *b, bool dirty)
{
	Etcdserverpb__RequestOp *const *requests = succeeded ? request->success : request->failure;

	ASSERT(n == (succeeded ? request->n_success : request->n_failure));
	for (size_t i = n; i > 0; i--)
		put_op(p, requests[i - 1], &ops[i - 1], b, dirty || changes_data(ops, i - 1));
	put_uint(p, 2, succeeded);
}

void etcd_pack_txn(struct etcd_pack *p, const struct etcd_header *header,
		   const Etcdserverpb__TxnRequest *request, const struct store_result *result)
{
	bool any = changes_data(result->ops, result->op_count);
	struct branch b = { .before = result->revision - any, .after = result->revision };

	put_txn_body(p, request, result->succeeded, result->ops, result->op_count, &b, false);
	put_header(p, header, result->revision);
}

void etcd_pack_watch_head(struct etcd_pack *p, const struct etcd_header *header,
			  const struct etcd_watch_head *head)
{
	put_uint(p, 7, head->fragment);
	if (head->cancel_reason != NULL)
		put_bytes(p, 6, BYTES_STR(head->cancel_reason));
	put_int(p, 5, head->compact_revision);
	put_uint(p, 4, head->canceled);
	put_uint(p, 3, head->created);
	put_int(p, 2, head->watch_id);
	put_header(p, header, head->revision);
}

void etcd_pack_events(struct etcd_pack *p, const struct store_event *events, size_t n, bool prev)
{
	for (size_t i = n; i > 0; i--) {
		const struct store_event *e = &events[i - 1];
		size_t mark = p->used;

		if (prev && e->prev != NULL)
			put_kv(p, 3, e->prev, false);
		put_kv(p, 2, e->kv, false);
		put_uint(p, 1, e->deleted);
		close_message(p, 11, mark);
	}
}
