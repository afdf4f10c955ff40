/* SPDX-License-Identifier: Apache-2.0 */
/* When a node publishes, renews and switches its key. Pure. */
#ifndef AGENT_NETWORK_WIREGUARD_WG_RENEWAL_H
#define AGENT_NETWORK_WIREGUARD_WG_RENEWAL_H

#include "agent/network/wireguard/wg_nodes.h"

#define WG_KEY_LIFETIME_S ((int64_t)30 * 86400)

struct wg_renewal {
	const struct wg_node *node;   /* Our own. */
	struct wg_key key;            /* Of the device. */
	struct wg_key next;           /* None: no renewal is under way. */
	bool key_copied, member_down; /* See struct wg_mesh. */
	bool has_connections;         /* Of a volume, to or from another node. */
	int64_t wall_s;
	int64_t since_renewal_s; /* INT64_MAX: none in this process. */
};
enum wg_renewal_action {
	WG_KEY_KEEP,
	WG_KEY_PUBLISH, /* The next key if there is one, otherwise the current one. */
	WG_KEY_RENEW,   /* Make the next key, and publish it. */
	WG_KEY_SWITCH,  /* Give the next key to the device. */
};
enum wg_renewal_action wg_renewal_step(const struct wg_renewal *r);
/* Appends the merge patch for the Node. */
void wg_renewal_patch(const struct wg_key *key, int64_t wall_s, struct buf *out);

#endif
