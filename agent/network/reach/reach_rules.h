/* SPDX-License-Identifier: Apache-2.0 */
/* The nftables table tripod_reach, which reports samples of the traffic with peers. Pure. */
#ifndef AGENT_NETWORK_REACH_REACH_RULES_H
#define AGENT_NETWORK_REACH_REACH_RULES_H

#include "agent/network/reach/peers.h"

/* The prefixes of its reports. */
#define REPORT_SENT   "sent"   /* To a peer, with the addresses that it has on the wire. */
#define REPORT_HEARD  "heard"  /* An answer of a peer. */
#define REPORT_CLIENT "client" /* A client's segment for a silent peer, before translation. */

/* Replaces the table of one IP family, with no silent peers. proxy_user: the user id of HAProxy. */
void reach_rules_write(const struct peer_list *peers, bool v6, unsigned proxy_user,
		       struct buf *out);
/* Replaces the addresses of silent peers, and of those among them that are lost. */
void reach_rules_write_silent(struct peer_ranges silent, struct peer_ranges lost, bool v6,
			      struct buf *out);

#endif
