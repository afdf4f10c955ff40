/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts requests of the etcd API to commands of the replicated log, with the validation that
 * etcd does before proposing.
 *
 * Pure. The results borrow the bytes of the request and must not outlive it. Errors are static,
 * with etcd's texts.
 */
#ifndef STORE_ETCD_ETCD_CONVERT_H
#define STORE_ETCD_ETCD_CONVERT_H

#include "proto/out/etcd/rpc.pb-c.h"
#include "proto/out/tripod/log.pb-c.h"
#include "store/etcd/etcd_error.h"
#include "store/store.h"

struct err *etcd_convert_range(const Etcdserverpb__RangeRequest *request,
			       Tripod__Log__Range *ret) MUST_CHECK;
struct err *etcd_convert_put(const Etcdserverpb__PutRequest *request,
			     Tripod__Log__Put *ret) MUST_CHECK;
struct err *etcd_convert_delete(const Etcdserverpb__DeleteRangeRequest *request,
				Tripod__Log__DeleteRange *ret) MUST_CHECK;
/*
 * Nested messages are allocated in the arena. `ops_max` limits compares and operations of each
 * level as in etcd: a nested transaction gets what its parent has left. store_txn_check finds
 * overlapping writes.
 */
struct err *etcd_convert_txn(const Etcdserverpb__TxnRequest *request, size_t ops_max,
			     struct arena *arena, Tripod__Log__Txn *ret) MUST_CHECK;

struct etcd_watch_request {
	struct bytes key, range_end;
	bool no_put, no_delete;
};
/* The range and filters of a watch; false if the range is empty [mvcc: watcher range is empty]. */
bool etcd_convert_watch(const Etcdserverpb__WatchCreateRequest *request,
			struct etcd_watch_request *ret);

#endif
