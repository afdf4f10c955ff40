/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Forwards queries to upstream servers. Each query uses a connected socket of its own with a random
 * port and id, and accepts only answers from that server with the same id and question (RFC 5452).
 * With a cache, equal queries share one answer.
 */
#ifndef EDGE_DNS_DNS_FORWARD_H
#define EDGE_DNS_DNS_FORWARD_H

#include "base/flow_pool.h"
#include "edge/dns/dns.h"
#include "edge/link/messages.h"
#include "net/conn/conn.h"
#include "net/loop/loop_process.h"

struct dns_forward;
struct dns_forward *dns_forward_new(struct loop *loop);
/* The servers of the node's resolv.conf. */
void dns_forward_set_upstreams(struct dns_forward *f, const struct edge_upstream *servers,
			       size_t count);
/* How long an answer is kept at most. With 0, as at first, each query is sent as it is. */
void dns_forward_set_cache(struct dns_forward *f, uint32_t ttl_max_s);

struct dns_forward_query {
	/* Set by the caller. Copies `query` and `servers`. */
	struct bytes query;
	const struct dns_servers *servers; /* NULL: those of resolv.conf. */
	struct flow_client from; /* It has a share of the pending queries. Borrowed until done. */
	bool tcp;                /* Repeat the query by TCP if the answer is truncated. */
	bool has_fallback;       /* Give up on silent servers while the client still waits. */
	/*
	 * Called exactly once, never inside dns_forward_send. The answer is borrowed, and its id and
	 * letter case are not those of the query. It is empty if no server answered in time or too
	 * many queries are pending.
	 */
	void (*done)(struct dns_forward_query *q, struct bytes answer);
	/* Private. */
	struct list link; /* In the owner's queries, or in `joined` of an equal one. */
	struct list joined;
	struct buf key; /* For the cache, and for equal queries; empty: it shares no answer. */
	struct dns_forward *owner;
	struct buf message;
	struct loop_timer timer;
	struct loop_fd_watch watch;
	int fd;
	unsigned attempt;
	struct server_list *list;
	struct flow_share *share; /* NULL: it has not started. */
	size_t first, server;     /* Indexes in it, of the first and the present attempt. */
	struct conn *conn;
	struct buf input;
	struct loop_later later;
};
void dns_forward_send(struct dns_forward *f, struct dns_forward_query *q);
/* Completes all pending queries without an answer, then calls `closed` and frees f. */
void dns_forward_close(struct dns_forward *f, void (*closed)(void *data), void *data);

#endif
