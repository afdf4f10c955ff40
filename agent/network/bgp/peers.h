/* SPDX-License-Identifier: Apache-2.0 */
/* BGPPeer objects as rows. Pure; one thread. */
#ifndef AGENT_NETWORK_BGP_PEERS_H
#define AGENT_NETWORK_BGP_PEERS_H

#include "api/machinery/selector.h"
#include "base/ip.h"

struct bgp_peer {
	struct arena arena; /* Owns all other members. */
	const char *name, *uid;
	uint32_t local_asn, peer_asn;
	struct ip address;
	uint16_t port, hold_s;
	bool bfd;
	const char *secret_ns, *secret_name; /* Of the password; "" = none. */
	bool every_node;
	struct selector *nodes; /* If not every_node; NULL matches all labels. */
	bool seen;              /* In the current list. */
};
/* NULL: the object cannot be used, which validation excludes. */
struct bgp_peer *bgp_peer_new(const struct value *object);
void bgp_peer_free(struct bgp_peer *p);
/* Whether a node with these labels connects to the router. */
bool bgp_peer_selects(const struct bgp_peer *p, const struct value *labels);
/*
 * Reads the password from the Secret's value: without a line end, which `echo` adds. Returns NULL or why it cannot be
 * used. TCP MD5 signatures have at most 80 bytes; BIRD's configuration has no escapes.
 */
const char *bgp_password_read(struct bytes value, struct bytes *ret);

#endif
