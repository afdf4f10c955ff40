/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A child process for libnftables, so that a crash, an exit or an endless loop of that library is only
 * an error. Calls block; one thread at a time.
 */
#ifndef AGENT_NETWORK_NFT_CHILD_H
#define AGENT_NETWORK_NFT_CHILD_H

#include "agent/network/nft_library.h"
#include "base/os/program.h"

struct nft_child {
	struct program program; /* pid 0 = there is no process. */
};

/* Runs one transaction and appends its output. Starts the process if needed, in the network namespace
 * of this thread. All errors are IO; after a crash the transaction may have been committed. */
struct err *nft_child_run(struct nft_child *c, struct bytes commands, enum nft_scope scope,
			  struct buf *out) MUST_CHECK;
/* Ends the process, if there is one. */
void nft_child_stop(struct nft_child *c);

#endif
