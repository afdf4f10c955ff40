/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The encrypted mesh of the nodes: see docs/internals/agent/wireguard.md. With podNetwork wireguard it
 * carries pods. Otherwise it carries only copies of volumes, and does not exist before the node has
 * one. One loop's thread.
 */
#ifndef AGENT_NETWORK_WIREGUARD_WIREGUARD_H
#define AGENT_NETWORK_WIREGUARD_WIREGUARD_H

#include "agent/network/network.h"
#include "agent/network/nft.h"
#include "agent/network/uplink.h"
#include "agent/network/wireguard/wg_mesh.h"

/* The MTU of the device on an interface with this one. */
unsigned wireguard_mtu(unsigned link_mtu, bool v6);

struct wireguard;
/*
 * With podNetwork wireguard it sets up the device and the routes, so that no pod can send in clear
 * text. Otherwise it removes what that pod network has left. Borrows `config` and `uplink`.
 */
struct err *wireguard_open(const struct network_config *config, const struct uplink *uplink,
			   struct wireguard **ret) MUST_CHECK;
/* For pods it writes the rules and begins to watch the nodes. Borrows `nft`. */
void wireguard_start(struct wireguard *w, struct nft *nft);
/* After the close, or without a start. Accepts NULL. */
void wireguard_free(struct wireguard *w);
/* Leaves everything in place. Calls closed(data) later. */
void wireguard_close(struct wireguard *w, void (*closed)(void *data), void *data);
/* Why pods cannot work on this node, as a constant; NULL if they can. */
const char *wireguard_not_ready(const struct wireguard *w);

/* ---- for replicated volumes ---- */

/*
 * Names the nodes that share a volume with this one, perhaps repeatedly. Sets the mesh up if there
 * are any, or have ever been. has_connections: one of these volumes has a writer.
 */
void wireguard_set_partners(struct wireguard *w, const char *const *names, size_t count,
			    bool has_connections);
/* Where this node serves copies; len 0 = the device carries pods, and has an address of theirs. */
const struct ip *wireguard_copy_address(const struct wireguard *w);
/* Packets to the wg_copy_address of a node cannot leave in clear text. */
bool wireguard_guards_copies(const struct wireguard *w);
struct wg_contact wireguard_contact(const struct wireguard *w, const char *node);
/* The device fails, or no node answers. A change calls on_change of the network. */
bool wireguard_is_cut_off(const struct wireguard *w);

/* Removes device, routes and rules, if a network with this directory has set them up. Blocks. */
struct err *wireguard_remove(const char *dir) MUST_CHECK;

#endif
