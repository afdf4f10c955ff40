/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads the notifications that `nft monitor` shows.
 *
 * While anyone is subscribed, the kernel makes a message for every changed element. We therefore
 * unsubscribe during our own transactions. Each transaction increments the generation of the rule
 * set, which reveals one of another program in that time.
 */
#include "agent/network/nft_events.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <unistd.h>

#include "net/link/netlink.h"

#define MESSAGE(type) (NFNL_SUBSYS_NFTABLES << 8 | (type))
/* In messages about tables, chains, rules, sets, elements and objects alike. */
#define ATTRIBUTE_TABLE NFTA_TABLE_NAME

struct reader {
	struct nft_events *events;
	struct nft_changes *changes;
};

static void on_generation(void *data, uint16_t type, struct bytes body)
{
	if (type == MESSAGE(NFT_MSG_NEWGEN))
		*(uint32_t *)data = ntohl(netlink_u32(body, sizeof(struct nfgenmsg), NFTA_GEN_ID));
}

static struct err *read_generation(uint32_t *ret)
{
	const struct nfgenmsg request = { .version = NFNETLINK_V0 };

	return netlink_request(NETLINK_NETFILTER, MESSAGE(NFT_MSG_GETGEN), false,
			       BYTES(&request, sizeof(request)), on_generation, ret);
}

static void on_notification(void *data, uint16_t type, struct bytes body)
{
	const struct reader *r = data;
	struct bytes table = netlink_text(body, sizeof(struct nfgenmsg), ATTRIBUTE_TABLE);
	bool *changed = r->changes->tables;

	on_generation(&r->events->generation, type, body);
	if (type == MESSAGE(NFT_MSG_NEWGEN) || table.len == 0)
		return;
	if (body.data[0] == NFPROTO_BRIDGE) {
		changed[NFT_TABLE_BRIDGE] |= bytes_eq_str(table, "tripod");
		changed[NFT_TABLE_SOURCES] |= bytes_eq_str(table, "tripod_sources");
	} else if (body.data[0] == NFPROTO_INET) {
		changed[NFT_TABLE_REPLICATED] |= bytes_eq_str(table, "tripod_replicated");
	} else if (body.data[0] == NFPROTO_IPV4 || body.data[0] == NFPROTO_IPV6) {
		changed[NFT_TABLE_SERVICES] |= bytes_eq_str(table, "tripod");
		changed[NFT_TABLE_POLICIES] |= bytes_eq_str(table, "tripod_policy");
		changed[NFT_TABLE_WIREGUARD] |= bytes_eq_str(table, "tripod_wireguard");
		changed[NFT_TABLE_REACH] |= bytes_eq_str(table, "tripod_reach");
		r->changes->iptables |= bytes_eq_str(table, "filter");
	}
}

struct err *nft_events_open(struct nft_events *e)
{
	struct err *err;

	e->fd = -1;
	TRY(netlink_open(NETLINK_NETFILTER, &e->fd));
	err = netlink_subscribe(e->fd, NFNLGRP_NFTABLES, true);
	if (err == NULL)
		err = read_generation(&e->generation);
	if (err != NULL) {
		close(e->fd);
		e->fd = -1;
	}
	return err;
}

void nft_events_read(struct nft_events *e, struct nft_changes *changes)
{
	struct reader r = { e, changes };

	changes->unknown |= netlink_read(e->fd, on_notification, &r) == NETLINK_SOME_LOST;
}

void nft_events_pause(struct nft_events *e, struct nft_changes *changes)
{
	err_free(netlink_subscribe(e->fd, NFNLGRP_NFTABLES, false));
	nft_events_read(e, changes);
}

void nft_events_resume(struct nft_events *e, bool committed, struct nft_changes *changes)
{
	uint32_t expected = e->generation + committed;
	struct err *err = netlink_subscribe(e->fd, NFNLGRP_NFTABLES, true);

	if (err == NULL)
		err = read_generation(&e->generation);
	/* A transaction that changes nothing has no generation. */
	changes->unknown |= err != NULL || (int32_t)(e->generation - expected) > 0;
	err_free(err);
}
