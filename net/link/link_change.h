/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of links, addresses, routes and neighbours, in the network namespace of the thread. */
#ifndef NET_LINK_LINK_CHANGE_H
#define NET_LINK_LINK_CHANGE_H

#include "base/ip.h"

/* Members that are zero are left out. Each change can be repeated: a device that exists stays, with
 * a new source and parent; other entries are replaced, and removing what does not exist succeeds. */
struct link_change {
	enum link_kind {
		LINK_DEVICE, /* type, mac, mtu; for VXLAN also source and parent, the device below it */
		LINK_UP,     /* mac, mtu; parent is a bridge */
		LINK_HAIRPIN,
		LINK_ADDRESS,    /* to */
		LINK_ROUTE,      /* to, via, source, protocol, onlink */
		LINK_NEIGHBOUR,  /* The address `via` has this mac. */
		LINK_FORWARDING, /* VXLAN: frames for this mac go to `via`. */
	} kind;
	const char *device; /* May be NULL for the removal of a route. */
	bool remove, onlink;
	const char *type, *parent;
	struct cidr to;
	struct ip via, source;
	uint8_t mac[6], protocol;
	unsigned mtu;
};
/* The kernel answers at once. UNIMPLEMENTED: it lacks this type of device. */
struct err *link_change_apply(struct link_change c) MUST_CHECK;
/* For messages: "set route 10.244.2.0/24 via 192.0.2.2 dev eth0". Pure. */
const char *link_change_text(struct arena *a, const struct link_change *c);
/* Adds an address to the device lo, or removes it. */
struct err *link_change_loopback(const char *address, bool remove) MUST_CHECK;

#endif
