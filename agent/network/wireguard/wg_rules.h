/* SPDX-License-Identifier: Apache-2.0 */
/* The nftables table that drops traffic of pods or copies in clear text, whatever the routes are. Pure. */
#ifndef AGENT_NETWORK_WIREGUARD_WG_RULES_H
#define AGENT_NETWORK_WIREGUARD_WG_RULES_H

#include "agent/network/wireguard/wg_mesh.h"

/* Appends a transaction. mesh NULL = not known yet: the nodes of the previous run stay. */
void wg_rules_write(const struct wg_site *site, const struct wg_mesh *mesh, struct buf *out);
void wg_rules_delete(bool v6, struct buf *out);

#endif
