/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the KV service: Range, Put, DeleteRange, Txn, Compact.
 *
 * A put is validated and converted to a command on the stack, which store_write_submit packs. When
 * it is applied, the store calls back on this loop, and the answer is packed manually into the
 * server's buffer and sent. This takes one allocation. A range also copies its key, because the
 * store may need it after the client has disconnected.
 *
 * Failures: an invalid request is answered without the store; errors of the store are converted by
 * etcd_error. If the client disconnects early, the answer is dropped, but a write still takes
 * place.
 *
 * A read-only transaction goes through the log like any other, because its ranges must see the same
 * revision on every member.
 */
#include "store/etcd/etcd_convert.h"
#include "store/etcd/etcd_service.h"

#include "base/limits.h"
#include "base/metrics.h"

METRIC_COUNTER_L(range_count, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"range\"");
METRIC_COUNTER_L(put_count, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"put\"");
METRIC_COUNTER_L(delete_count, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"delete_range\"");
METRIC_COUNTER_L(txn_count, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"txn\"");
METRIC_COUNTER_L(compact_count, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"compact\"");
METRIC_HISTOGRAM_L(write_time, "tripod_etcd_request_seconds",
		   "From a request's arrival to its answer", "kind=\"write\"");
METRIC_HISTOGRAM_L(read_time, "tripod_etcd_request_seconds",
		   "From a request's arrival to its answer", "kind=\"read\"");

/* Overhead of a request in the log: ids, tags and lengths. */
#define COMMAND_FRAME_BYTES 64
/* protobuf's limit for a message */
#define RESPONSE_BYTES_MAX ((size_t)INT32_MAX)

enum kv_kind { KV_RANGE, KV_PUT, KV_DELETE, KV_TXN, KV_COMPACT };

struct kv_request {
	struct etcd_server *server;
	struct grpc_call *call; /* NULL: the client has disconnected. */
	enum kv_kind kind;
	bool keys_only;
	const Etcdserverpb__TxnRequest *txn; /* Freed with the call. */
	uint64_t begin_us;
	union {
		struct store_write write;
		struct store_read read;
	};
	uint8_t key[]; /* Range: key, then range_end. */
};

static struct kv_request *kv_request_new(struct grpc_call *call, enum kv_kind kind, size_t key_len)
{
	struct kv_request *q = mem_alloc(sizeof(*q) + key_len);

	memset(q, 0, sizeof(*q));
	q->server = etcd_of(call);
	q->call = call;
	q->kind = kind;
	q->begin_us = loop_now_us(call->loop);
	call->data = q;
	return q;
}

static void kv_on_done(struct grpc_call *call)
{
	struct kv_request *q = call->data;

	if (q != NULL)
		q->call = NULL;
}

static void kv_request_end(struct kv_request *q)
{
	struct etcd_server *server = q->server;

	metric_observe_us(q->kind == KV_RANGE ? &read_time : &write_time,
			  loop_now_us(server->loop) - q->begin_us);
	free(q);
	etcd_release(server);
}

static void on_range_done(struct store_read *r, const struct store_range_result *result)
{
	struct kv_request *q = container_of(r, struct kv_request, read);
	struct etcd_pack *pack = &q->server->pack;

	if (q->call != NULL) {
		size_t size = result->err == NULL ? etcd_pack_range_size(result, q->keys_only) : 0;

		if (result->err != NULL) {
			etcd_fail(q->call, etcd_error(result->err));
		} else if (size > RESPONSE_BYTES_MAX) {
			etcd_fail(q->call, &etcd_err_response_too_large);
		} else {
			etcd_pack_reset(pack);
			etcd_pack_reserve(pack, size);
			etcd_pack_range(pack, etcd_header(q->server), result, q->keys_only);
			etcd_reply_packed(q->call);
		}
	}
	kv_request_end(q);
}

static void handle_range(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__RangeRequest *request = (const Etcdserverpb__RangeRequest *)message;
	Tripod__Log__Range converted;
	struct err *e = etcd_convert_range(request, &converted);
	struct kv_request *q;

	metric_add(&range_count, 1);
	if (e == NULL && etcd_of(call)->is_guarded) {
		const struct etcd_guard guard = etcd_current_guard(etcd_of(call));

		e = etcd_guard_check_range(&guard, &converted);
	}
	if (e != NULL) {
		grpc_finish(call, e);
		return;
	}
	q = kv_request_new(call, KV_RANGE, converted.key.len + converted.range_end.len);
	memcpy(q->key, converted.key.data, converted.key.len);
	if (converted.range_end.len > 0)
		memcpy(q->key + converted.key.len, converted.range_end.data,
		       converted.range_end.len);
	q->keys_only = converted.keys_only;
	q->read.range = converted;
	q->read.range.key.data = q->key;
	q->read.range.range_end.data = q->key + converted.key.len;
	q->read.loop = call->loop;
	q->read.timeout_ms = etcd_timeout_ms(call);
	q->read.done = on_range_done;
	etcd_hold(q->server);
	store_read_submit(q->server->store, &q->read);
}

/* Only commands with a single operation, and compaction, have a result of known form; any other
 * result is a bug in the store. */
static void pack_written(struct kv_request *q, const struct store_result *result)
{
	struct etcd_pack *pack = &q->server->pack;
	const struct etcd_header *header = etcd_header(q->server);
	static const struct store_op_result nothing;

	etcd_pack_reset(pack);
	switch (q->kind) {
	case KV_PUT:
		ASSERT(result->op_count == 1);
		etcd_pack_put(pack, header, result->revision, &result->ops[0]);
		break;
	case KV_DELETE:
		ASSERT(result->op_count == 1);
		etcd_pack_delete(pack, header, result->revision, &result->ops[0]);
		break;
	case KV_TXN:
		etcd_pack_txn(pack, header, q->txn, result);
		break;
	case KV_COMPACT: /* Only a header, as in the answer to a put without prev_kv. */
		etcd_pack_put(pack, header, result->revision, &nothing);
		break;
	case KV_RANGE:
		ASSERT(false);
	}
}

static void on_write_done(struct store_write *w, const struct store_result *result)
{
	struct kv_request *q = container_of(w, struct kv_request, write);

	if (q->call != NULL) {
		if (result->err != NULL) {
			etcd_fail(q->call, etcd_error(result->err));
		} else if (etcd_pack_result_size(result) > RESPONSE_BYTES_MAX) {
			/* The command was applied, but the answer can be larger than the store,
			 * with a hundred ranges in a transaction or many deleted keys. */
			etcd_fail(q->call, &etcd_err_response_too_large);
		} else {
			pack_written(q, result);
			etcd_reply_packed(q->call);
		}
	}
	kv_request_end(q);
}

static void submit_write(struct grpc_call *call, enum kv_kind kind,
			 const Etcdserverpb__TxnRequest *txn, const Tripod__Log__Command *command)
{
	struct kv_request *q = kv_request_new(call, kind, 0);

	q->txn = txn;
	q->write.command = command;
	q->write.loop = call->loop;
	q->write.timeout_ms = etcd_timeout_ms(call);
	q->write.done = on_write_done;
	etcd_hold(q->server);
	store_write_submit(q->server->store,
			   &q->write); /* Packs the command, which is on the caller's stack. */
}

/* A transaction of one operation without compares. */
static void submit_op(struct grpc_call *call, enum kv_kind kind, Tripod__Log__Op *op)
{
	Tripod__Log__Op *ops[] = { op };
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	txn.n_success = 1;
	txn.success = ops;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	submit_write(call, kind, NULL, &command);
}

static void handle_put(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__PutRequest *request = (const Etcdserverpb__PutRequest *)message;
	Tripod__Log__Put converted;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;
	struct err *e = etcd_convert_put(request, &converted);

	metric_add(&put_count, 1);
	if (e == NULL && request->key.len + request->value.len + COMMAND_FRAME_BYTES >
				 (size_t)LIMIT_REQUEST_BYTES)
		e = &etcd_err_request_too_large;
	if (e == NULL && etcd_of(call)->is_guarded)
		e = etcd_guard_check_write(binary_bytes(request->key), BYTES(NULL, 0));
	if (e != NULL) {
		grpc_finish(call, e);
		return;
	}
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &converted;
	submit_op(call, KV_PUT, &op);
}

static void handle_delete_range(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__DeleteRangeRequest *request =
		(const Etcdserverpb__DeleteRangeRequest *)message;
	Tripod__Log__DeleteRange converted;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;
	struct err *e = etcd_convert_delete(request, &converted);

	metric_add(&delete_count, 1);
	if (e == NULL && request->key.len + request->range_end.len + COMMAND_FRAME_BYTES >
				 (size_t)LIMIT_REQUEST_BYTES)
		e = &etcd_err_request_too_large;
	if (e == NULL && etcd_of(call)->is_guarded)
		e = etcd_guard_check_write(binary_bytes(request->key),
					   binary_bytes(request->range_end));
	if (e != NULL) {
		grpc_finish(call, e);
		return;
	}
	op.op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
	op.delete_range = &converted;
	submit_op(call, KV_DELETE, &op);
}

static struct err *check_txn(struct etcd_server *server, const Tripod__Log__Txn *txn)
{
	TRY(store_txn_check(txn, server->txn_ops_max));
	if (tripod__log__txn__get_packed_size(txn) + COMMAND_FRAME_BYTES >
	    (size_t)LIMIT_REQUEST_BYTES)
		return &etcd_err_request_too_large;
	if (server->is_guarded) {
		const struct etcd_guard guard = etcd_current_guard(server);

		return etcd_guard_check_txn(&guard, txn);
	}
	return NULL;
}

static void handle_txn(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__TxnRequest *request = (const Etcdserverpb__TxnRequest *)message;
	struct etcd_server *server = etcd_of(call);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn converted;
	struct err *e;

	metric_add(&txn_count, 1);
	e = etcd_convert_txn(request, server->txn_ops_max, call->arena, &converted);
	if (e == NULL)
		e = check_txn(server, &converted);
	if (e != NULL) {
		grpc_finish(call, etcd_error(e));
		err_free(e);
		return;
	}
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &converted;
	submit_write(call, KV_TXN, request, &command);
}

static void handle_compact(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__CompactionRequest *request =
		(const Etcdserverpb__CompactionRequest *)message;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Compact body = TRIPOD__LOG__COMPACT__INIT;

	metric_add(&compact_count, 1);
	body.revision = request->revision;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	command.compact = &body;
	submit_write(call, KV_COMPACT, NULL, &command);
}

#define UNARY(name, fn, request_type, response_type)                                               \
	{                                                                                          \
		.path = "/etcdserverpb.KV/" name,                                                  \
		.request = &etcdserverpb__##request_type##__descriptor,                            \
		.response = &etcdserverpb__##response_type##__descriptor, .on_message = fn,        \
		.on_done = kv_on_done,                                                             \
	}
static const struct grpc_method methods[] = {
	UNARY("Range", handle_range, range_request, range_response),
	UNARY("Put", handle_put, put_request, put_response),
	UNARY("DeleteRange", handle_delete_range, delete_range_request, delete_range_response),
	UNARY("Txn", handle_txn, txn_request, txn_response),
	UNARY("Compact", handle_compact, compaction_request, compaction_response),
};

const struct grpc_service etcd_kv_service = {
	.name = "etcdserverpb.KV",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.descriptor = &etcdserverpb__kv__descriptor,
	.file_descriptor_set = etcd_rpc_desc,
	.file_descriptor_set_len = ETCD_RPC_DESC_LEN,
};
