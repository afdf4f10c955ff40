/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out which nftables tables other programs have changed. For the thread that runs our
 * transactions. */
#ifndef AGENT_NETWORK_NFT_EVENTS_H
#define AGENT_NETWORK_NFT_EVENTS_H

#include "base/mem.h"

/* Each stands for its tables of both IP families. */
enum nft_table {
	NFT_TABLE_SERVICES,
	NFT_TABLE_POLICIES,
	NFT_TABLE_BRIDGE,
	NFT_TABLE_SOURCES,
	NFT_TABLE_WIREGUARD,
	NFT_TABLE_REPLICATED,
	NFT_TABLE_REACH,
	NFT_TABLE_COUNT
};

struct nft_changes {
	bool tables[NFT_TABLE_COUNT];
	bool iptables; /* The table `filter`, which belongs to iptables. */
	bool unknown;  /* Notifications were missed: any table may have changed. */
};

struct nft_events {
	int fd;              /* Readable when there are notifications. */
	uint32_t generation; /* The last one of the rule set whose changes are known. */
};
struct err *nft_events_open(struct nft_events *e) MUST_CHECK;
/* These add to *changes. Our own transactions run between pause and resume. */
void nft_events_read(struct nft_events *e, struct nft_changes *changes);
void nft_events_pause(struct nft_events *e, struct nft_changes *changes);
void nft_events_resume(struct nft_events *e, bool committed, struct nft_changes *changes);

#endif
