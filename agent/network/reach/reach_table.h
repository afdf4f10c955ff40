/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the table of reach_rules.h in the kernel. One loop's thread. */
#ifndef AGENT_NETWORK_REACH_REACH_TABLE_H
#define AGENT_NETWORK_REACH_REACH_TABLE_H

#include "agent/network/nft.h"
#include "agent/network/reach/peers.h"

struct reach_table;
/* `own` as for peers_list. Writes nothing before reach_table_set_peers. */
struct reach_table *reach_table_open(struct loop *loop, struct nft *nft, const struct ip own[2]);
/* Leaves the table in the kernel. Calls closed(data) later, after freeing t. */
void reach_table_close(struct reach_table *t, void (*closed)(void *data), void *data);

/* These copy their lists, and write nothing if those have not changed. */
void reach_table_set_peers(struct reach_table *t, const struct peer_list *peers);
void reach_table_set_silent(struct reach_table *t, struct peer_ranges silent,
			    struct peer_ranges lost);

#endif
