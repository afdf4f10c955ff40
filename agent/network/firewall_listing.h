/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the rules of the machine's firewall from the output of `iptables -S` and `nft list ruleset`.
 * Pure.
 *
 * Rules are not evaluated in order. A chain counts as closed if it drops by default, and a port as
 * open if any rule of the table accepts it, for whichever source.
 */
#ifndef AGENT_NETWORK_FIREWALL_LISTING_H
#define AGENT_NETWORK_FIREWALL_LISTING_H

#include "agent/network/proxy/proxy.h"

/* Our rule, for iptables and for nft. */
#define FIREWALL_MASKED_MARK PROXY_MARK_ADMITTED "/" PROXY_MARK_ADMITTED
#define FIREWALL_RULE_ARGUMENTS                                                                    \
	"-m", "connmark", "--mark", (FIREWALL_MASKED_MARK), "-m", "comment", "--comment",          \
		"tripod", "-j", "ACCEPT"
#define FIREWALL_RULE_NFT "ct mark and " PROXY_MARK_ADMITTED " != 0 accept"

enum firewall_chain { FIREWALL_INPUT, FIREWALL_FORWARD, FIREWALL_CHAINS };
extern const char *const firewall_chains[FIREWALL_CHAINS]; /* "INPUT", "FORWARD" */

enum firewall_kind { FIREWALL_IPTABLES, FIREWALL_UFW, FIREWALL_NFTABLES, FIREWALL_FIREWALLD };
#define FIREWALL_NAME_MAX 64

/* One table. Zeroed: empty. */
struct firewall_listing {
	enum firewall_kind kind;
	char table[2 * FIREWALL_NAME_MAX]; /* Of nftables: "inet filter". */
	struct firewall_chain_state {
		char name[FIREWALL_NAME_MAX]; /* Of nftables. */
		bool policy_drops;
		/* A rule without conditions drops or rejects, and ours is not before it. */
		bool rule_drops;
		bool has_rule; /* Ours. */
	} chains[FIREWALL_CHAINS];
	bool trusts_sources; /* A rule accepts every port from certain addresses. */
	struct buf ports;    /* Private. */
};
void firewall_listing_deinit(struct firewall_listing *l);

void firewall_read_iptables(struct bytes text, struct firewall_listing *l);
/* Reads the next table and removes it from *text. Returns false at the end. Chains that belong to
 * iptables are left out. */
bool firewall_read_nftables(struct bytes *text, struct firewall_listing *l);
bool firewall_accepts_port(const struct firewall_listing *l, enum protocol protocol, uint16_t port);

#endif
