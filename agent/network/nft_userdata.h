/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The user data of an nftables set, in which nft records the expressions of `typeof`. The kernel does
 * not read them. Before 1.1.2, nft crashes at a kind of expression that it does not expect there, in
 * any table, and later versions record more kinds. Without an expression nft uses the set's types. Pure.
 */
#ifndef AGENT_NETWORK_NFT_USERDATA_H
#define AGENT_NETWORK_NFT_USERDATA_H

#include "base/mem.h"

enum nft_reader {
	NFT_READER_HOST, /* The nft of any host: 0.9.8 or later. */
	NFT_READER_OWN,  /* The libnftables of any build of Tripod: 1.0.6 or later. */
};

/* Appends the attributes that this reader understands. Omits one that is cut short. */
void nft_userdata_filter(struct bytes userdata, enum nft_reader reader, struct buf *out);

#endif
