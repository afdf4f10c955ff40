/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts requests of the etcd API to commands of the log.
 *
 * The messages are almost the same; the log has its own, so that the replicated format does not
 * depend on a public API. Differences: the five target fields of a compare become one number and
 * one value, and checks requested by the client are done before.
 *
 * Checks run in etcd's order (api/v3rpc/key.go), so that a request with two errors reports the same
 * one.
 */
#include "store/etcd/etcd_convert.h"

static ProtobufCBinaryData no_bytes;

struct err *etcd_convert_range(const Etcdserverpb__RangeRequest *request, Tripod__Log__Range *ret)
{
	if (request->key.len == 0)
		return &etcd_err_key_not_provided;
	if ((unsigned int)request->sort_order > ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND ||
	    (unsigned int)request->sort_target > ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE)
		return &etcd_err_invalid_sort;

	tripod__log__range__init(ret);
	ret->key = request->key;
	ret->range_end = request->range_end;
	ret->limit = request->limit;
	ret->revision = request->revision;
	ret->order = (Tripod__Log__Range__Order)request->sort_order;
	ret->target = (Tripod__Log__Range__Target)request->sort_target;
	ret->serializable = request->serializable;
	ret->keys_only = request->keys_only;
	ret->count_only = request->count_only;
	ret->min_mod_revision = request->min_mod_revision;
	ret->max_mod_revision = request->max_mod_revision;
	ret->min_create_revision = request->min_create_revision;
	ret->max_create_revision = request->max_create_revision;
	return NULL;
}

struct err *etcd_convert_put(const Etcdserverpb__PutRequest *request, Tripod__Log__Put *ret)
{
	if (request->key.len == 0)
		return &etcd_err_key_not_provided;
	if (request->ignore_value && request->value.len != 0)
		return &etcd_err_value_provided;
	if (request->ignore_lease && request->lease != 0)
		return &etcd_err_lease_provided;

	tripod__log__put__init(ret);
	ret->key = request->key;
	ret->value = request->value;
	ret->lease = request->lease;
	ret->prev_kv = request->prev_kv;
	ret->ignore_value = request->ignore_value;
	ret->ignore_lease = request->ignore_lease;
	return NULL;
}

struct err *etcd_convert_delete(const Etcdserverpb__DeleteRangeRequest *request,
				Tripod__Log__DeleteRange *ret)
{
	if (request->key.len == 0)
		return &etcd_err_key_not_provided;

	tripod__log__delete_range__init(ret);
	ret->key = request->key;
	ret->range_end = request->range_end;
	ret->prev_kv = request->prev_kv;
	return NULL;
}

/* If the compare's union does not match its target, it compares with zero or an empty value. */
static void convert_compare(const Etcdserverpb__Compare *request, Tripod__Log__Compare *ret)
{
	tripod__log__compare__init(ret);
	ret->result = (Tripod__Log__Compare__Result)request->result;
	ret->target = (Tripod__Log__Compare__Target)request->target;
	ret->key = request->key;
	ret->range_end = request->range_end;
	ret->value = no_bytes;
	switch (request->target) {
	case ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION:
		if (request->target_union_case == ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION)
			ret->number = request->version;
		break;
	case ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE:
		if (request->target_union_case ==
		    ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION)
			ret->number = request->create_revision;
		break;
	case ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD:
		if (request->target_union_case == ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION)
			ret->number = request->mod_revision;
		break;
	case ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE:
		if (request->target_union_case == ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE)
			ret->value = request->value;
		break;
	case ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE:
		if (request->target_union_case == ETCDSERVERPB__COMPARE__TARGET_UNION_LEASE)
			ret->number = request->lease;
		break;
	default:
		break;
	}
}

static struct err *convert_op(const Etcdserverpb__RequestOp *request, size_t ops_max,
			      struct arena *arena, Tripod__Log__Op *ret)
{
	tripod__log__op__init(ret);
	switch (request->request_case) {
	case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE:
		ret->op_case = TRIPOD__LOG__OP__OP_RANGE;
		ret->range = arena_alloc(arena, sizeof(*ret->range));
		return etcd_convert_range(request->request_range, ret->range);
	case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT:
		ret->op_case = TRIPOD__LOG__OP__OP_PUT;
		ret->put = arena_alloc(arena, sizeof(*ret->put));
		return etcd_convert_put(request->request_put, ret->put);
	case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
		ret->op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
		ret->delete_range = arena_alloc(arena, sizeof(*ret->delete_range));
		return etcd_convert_delete(request->request_delete_range, ret->delete_range);
	case ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN:
		ret->op_case = TRIPOD__LOG__OP__OP_TXN;
		ret->txn = arena_alloc(arena, sizeof(*ret->txn));
		return etcd_convert_txn(request->request_txn, ops_max, arena, ret->txn);
	default: /* etcd's response to an empty operation. */
		return &etcd_err_key_not_found;
	}
}

static struct err *convert_branch(Etcdserverpb__RequestOp *const *requests, size_t n,
				  size_t ops_max, struct arena *arena, Tripod__Log__Op ***ret)
{
	Tripod__Log__Op **ops = arena_alloc(arena, n * sizeof(*ops) + 1);
	Tripod__Log__Op *all = arena_alloc(arena, n * sizeof(*all) + 1);

	for (size_t i = 0; i < n; i++) {
		ops[i] = &all[i];
		TRY(convert_op(requests[i], ops_max, arena, &all[i]));
	}
	*ret = ops;
	return NULL;
}

/* Each level uses at least one operation of its parent's limit, which bounds the recursion. */
struct err *etcd_convert_txn(const Etcdserverpb__TxnRequest *request, size_t ops_max,
			     struct arena *arena, Tripod__Log__Txn *ret)
{
	size_t ops = max(request->n_compare, max(request->n_success, request->n_failure));
	Tripod__Log__Compare *compares;

	if (ops > ops_max)
		return &etcd_err_too_many_ops;

	tripod__log__txn__init(ret);
	ret->n_compare = request->n_compare;
	ret->compare = arena_alloc(arena, request->n_compare * sizeof(*ret->compare) + 1);
	compares = arena_alloc(arena, request->n_compare * sizeof(*compares) + 1);
	for (size_t i = 0; i < request->n_compare; i++) {
		if (request->compare[i]->key.len == 0)
			return &etcd_err_key_not_provided;
		convert_compare(request->compare[i], &compares[i]);
		ret->compare[i] = &compares[i];
	}
	ret->n_success = request->n_success;
	TRY(convert_branch(request->success, request->n_success, ops_max - ops, arena,
			   &ret->success));
	ret->n_failure = request->n_failure;
	return convert_branch(request->failure, request->n_failure, ops_max - ops, arena,
			      &ret->failure);
}

static struct bytes view_bytes(ProtobufCBinaryData data)
{
	return BYTES(data.data, data.len);
}

bool etcd_convert_watch(const Etcdserverpb__WatchCreateRequest *request,
			struct etcd_watch_request *ret)
{
	*ret = (struct etcd_watch_request){ .key = view_bytes(request->key),
					    .range_end = view_bytes(request->range_end) };
	if (ret->key.len == 0)
		ret->key = BYTES(
			"\0", 1); /* The smallest key; with range_end "\0" it watches everything. */
	for (size_t i = 0; i < request->n_filters; i++) {
		if (request->filters[i] == ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT)
			ret->no_put = true;
		else if (request->filters[i] ==
			 ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE)
			ret->no_delete = true;
	}
	if (ret->range_end.len == 0 || (ret->range_end.len == 1 && ret->range_end.data[0] == 0))
		return true;
	return bytes_cmp(ret->key, ret->range_end) < 0;
}
