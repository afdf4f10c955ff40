/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs nftables commands through libnftables. A text is one transaction, or several that
 * PROXY_COMMIT separates. They run sequentially on a thread of their own, since a large one takes
 * 0.2 s. Affects the network namespace of the process. Of the existing tables, commands see only those
 * whose names begin with "tripod". A crash of the library is an error like any other.
 *
 * The owner of a table is asked to write it again when another program has changed or deleted it,
 * and some time after a failed transaction.
 */
#ifndef AGENT_NETWORK_NFT_H
#define AGENT_NETWORK_NFT_H

#include "agent/network/nft_events.h"
#include "agent/network/proxy/proxy.h"
#include "agent/network/setup.h"
#include "net/loop/loop.h"

struct nft;
struct nft_run {
	enum nft_table table;
	struct bytes commands; /* NUL-terminated; borrowed until done. */
	/* UDP flows to delete from conntrack after a successful transaction. */
	struct proxy_flow_list flows; /* Borrowed until done. */
	/* Likewise for conntrack_delete_unanswered_by. */
	const struct cidr *avoided;
	size_t avoided_count;
	/* Called on the loop's thread. Owns err, the message of libnftables (may be truncated),
	 * which has been reported. */
	void (*done)(struct nft_run *run, struct err *err);
	uint64_t took_us; /* Duration of the transaction alone. */
	/* Private. */
	struct loop_job job;
	struct nft *nft;
	struct err *err;
	size_t forgotten;
	struct nft_changes changes;
};

/* Borrows the thread on which transactions run. */
struct nft *nft_new(struct worker *worker);
void nft_free(struct nft *n); /* No transaction may be running. Accepts NULL. */
void nft_submit(struct nft *n, struct nft_run *run);
/* Runs a transaction synchronously, for programs without a loop (tests). */
struct err *nft_now(struct nft *n, struct bytes commands) MUST_CHECK;
/* Appends the output of `nft --terse list ruleset`, synchronously. */
struct err *nft_list(struct nft *n, struct buf *out) MUST_CHECK;

/* Begins to watch the tables; precedes the first nft_submit. `setup` is borrowed. Calls
 * on_iptables(data) when the rules of iptables may have changed. */
void nft_watch(struct nft *n, struct loop *loop, struct setup *setup,
	       void (*on_iptables)(void *data), void *data);
/* Sets the owner of a table. restore(data) must submit a transaction that writes the whole table,
 * as soon as its content is known. */
void nft_keep(struct nft *n, enum nft_table table, void (*restore)(void *data), void *data);
/* No owner is called afterwards. Calls closed(data) later. */
void nft_unwatch(struct nft *n, void (*closed)(void *data), void *data);

#endif
