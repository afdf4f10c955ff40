/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Packs the most frequent answers of the etcd API from the store's shared key-values, with one copy
 * of each byte.
 *
 * The buffer is filled from the end. The length of a message is known when its body is complete, so
 * nested messages need neither a size pass nor a second copy, but fields are written in reverse
 * order. Pure; one thread; the memory is reused for the next message.
 */
#ifndef STORE_ETCD_ETCD_PACK_H
#define STORE_ETCD_ETCD_PACK_H

#include "proto/out/etcd/rpc.pb-c.h"
#include "store/store.h"

struct etcd_value_filter {
	/* True: the value of this key is packed as ETCD_HIDDEN_VALUE. NULL: none is. */
	bool (*hides)(const void *data, struct bytes key);
	const void *data;
};

/* A zeroed struct is an empty pack. */
struct etcd_pack {
	struct blob *blob; /* cap bytes; no other references. */
	size_t cap;
	size_t used;                     /* The message is in the last `used` bytes. */
	struct etcd_value_filter filter; /* For all messages; no function resets it. */
};
void etcd_pack_deinit(struct etcd_pack *p);
void etcd_pack_reset(struct etcd_pack *p);               /* Keeps at most 1 MiB of memory. */
struct bytes etcd_pack_bytes(const struct etcd_pack *p); /* Borrowed until the next call. */
/* Reserves space for a message of about this size. */
void etcd_pack_reserve(struct etcd_pack *p, size_t bytes);
/* Returns the memory as a blob owned by the caller, whose bytes from *ret_offset to its end are
 * the message. The pack is empty afterwards. */
struct blob *etcd_pack_take(struct etcd_pack *p, size_t *ret_offset);

/* The fields of every answer's header except the revision. */
struct etcd_header {
	uint64_t cluster_id;
	uint64_t member_id;
	uint64_t term;
};

/* Approximate size of the answer to a range, for reserving memory and refusing. */
size_t etcd_pack_range_size(const struct store_range_result *result, bool keys_only);
void etcd_pack_range(struct etcd_pack *p, const struct etcd_header *header,
		     const struct store_range_result *result, bool keys_only);
/* `op` is the only operation of the command, `revision` the store's revision after it. */
void etcd_pack_put(struct etcd_pack *p, const struct etcd_header *header, int64_t revision,
		   const struct store_op_result *op);
void etcd_pack_delete(struct etcd_pack *p, const struct etcd_header *header, int64_t revision,
		      const struct store_op_result *op);
/* Approximate size of the answer to a write; includes values of keys_only ranges. */
size_t etcd_pack_result_size(const struct store_result *result);
/* The request shows which ranges are keys_only. */
void etcd_pack_txn(struct etcd_pack *p, const struct etcd_header *header,
		   const Etcdserverpb__TxnRequest *request, const struct store_result *result);

/* A WatchResponse without its events; cancel_reason may be NULL. */
struct etcd_watch_head {
	int64_t revision;
	int64_t watch_id;
	bool created;
	bool canceled;
	bool fragment;
	int64_t compact_revision;
	const char *cancel_reason;
};
void etcd_pack_watch_head(struct etcd_pack *p, const struct etcd_header *header,
			  const struct etcd_watch_head *head);
/* Adds events in front of the pack's content. The fields of a message may be in any order, so
 * head and batches of events are just concatenated. */
void etcd_pack_events(struct etcd_pack *p, const struct store_event *events, size_t n, bool prev);

#endif
