/* SPDX-License-Identifier: Apache-2.0 */
/* podNetwork wireguard: see docs/internals/agent/wireguard.md. One loop's thread. */
#ifndef AGENT_NETWORK_WIREGUARD_WIREGUARD_H
#define AGENT_NETWORK_WIREGUARD_WIREGUARD_H

#include "agent/network/network.h"
#include "agent/network/nft.h"
#include "agent/network/wireguard/wg_mesh.h"

/* The MTU of pods on an interface with this one. */
unsigned wireguard_mtu(unsigned link_mtu, bool v6);

struct wireguard;
/*
 * Sets up the device and the routes, so that no pod can send in clear text. Borrows `config` and
 * `device`; see struct wg_site. With another backend it calls
 * wireguard_remove instead, and *ret is NULL.
 */
struct err *wireguard_open(const struct network_config *config, const char *device,
			   const struct cidr links[2], unsigned mtu,
			   struct wireguard **ret) MUST_CHECK;
/* Writes the rules and begins to watch the nodes. Borrows `nft`. */
void wireguard_start(struct wireguard *w, struct nft *nft);
/* After the close, or without a start. Accepts NULL. */
void wireguard_free(struct wireguard *w);
/* Leaves everything in place. Calls closed(data) later. */
void wireguard_close(struct wireguard *w, void (*closed)(void *data), void *data);
/* Why pods cannot work on this node, as a constant; NULL if they can. Accepts NULL. */
const char *wireguard_not_ready(const struct wireguard *w);

/* Removes device, routes and rules, if a network with this directory has set them up. Blocks. */
struct err *wireguard_remove(const char *dir) MUST_CHECK;

#endif
