/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries that wait for the DNS server's thread. The namespace that has used the least time is served
 * next, so costly or many queries delay only their own namespace. Pure.
 */
#ifndef EDGE_DNS_DNS_QUEUE_H
#define EDGE_DNS_DNS_QUEUE_H

#include "base/flow_pool.h"
#include "base/list.h"

#define DNS_QUEUE_BYTES ((int64_t)4 << 20) /* Each client gets a share. */

struct dns_queue_item {
	struct list link;
	struct flow_share *share;
	int64_t bytes;
};

/* Zeroed = empty. */
struct dns_queue {
	struct map groups;
	struct flow_pool memory;
	struct dns_queue_group *last; /* Of the last item that was taken. */
	uint64_t clock_us;            /* What that group had used before. */
};
void dns_queue_deinit(struct dns_queue *q);
/* The client's group is its namespace. Returns false if the client has used up its share of memory. */
bool dns_queue_push(struct dns_queue *q, struct flow_client client, struct dns_queue_item *item,
		    size_t bytes);
/* NULL: the queue is empty. */
struct dns_queue_item *dns_queue_pop(struct dns_queue *q);
/* The last item that was taken has needed this time. */
void dns_queue_charge(struct dns_queue *q, uint64_t us);

#endif
