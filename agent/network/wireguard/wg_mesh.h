/* SPDX-License-Identifier: Apache-2.0 */
/* Which nodes are peers of this one, with which networks, and where they are reached. Pure. */
#ifndef AGENT_NETWORK_WIREGUARD_WG_MESH_H
#define AGENT_NETWORK_WIREGUARD_WG_MESH_H

#include "agent/network/wireguard/wg_nodes.h"

#define WG_DEVICE "tripod-wg"
/* Not 51820, which a VPN of the machine's owner is likely to have. */
#define WG_PORT       8474
#define WG_FAULTS_MAX 16

/* This node. Arrays are for IPv4 and IPv6; len 0 = it has no address of that family. */
struct wg_site {
	const char *name;
	const char *device;    /* The interface with its addresses. */
	struct cidr links[2];  /* Their networks. */
	struct cidr ranges[2]; /* Of all pods of the cluster. */
	unsigned mtu;          /* Of the device. */
	/* Its wg_copy_address if the device carries only copies of volumes. It then has no `ranges`. */
	struct ip copies;
};

static inline bool wg_carries_pods(const struct wg_site *site)
{
	return site->copies.len == 0;
}

/*
 * Where a node serves its copies inside the device, unless that carries pods. Agents of all releases
 * must compute the same.
 */
struct cidr wg_copy_range(bool v6);
struct ip wg_copy_address(const char *node, bool v6);

struct wg_cidrs {
	struct cidr *items;
	size_t count, cap;
};
void wg_cidrs_add(struct arena *a, struct wg_cidrs *list, const struct cidr *c);
/* For qsort. A network comes before those that it contains. */
int wg_cidr_cmp(const void *a, const void *b);

struct wg_member {
	const char *name;
	struct wg_key key;
	struct cidr networks[4]; /* Its pods or copies, and its own addresses. */
	struct ip endpoints[4];  /* In the order in which they are tried. None: it must call us. */
	size_t network_count, endpoint_count;
	bool behind_nat, down;
	bool takes_copies, is_partner; /* See wg_nodes.h. */
};

/* What this node knows of another one. */
struct wg_contact {
	bool is_known;     /* Its Node was seen. If not, the rest means nothing. */
	bool takes_copies; /* See struct wg_node. */
	bool answers;      /* Packets pass in both directions. */
};

struct wg_fault {
	const char *node, *message;
};

/* Immutable, and independent of the rows. */
struct wg_mesh {
	struct arena arena;
	struct cidr own[2]; /* Pods of this node. */
	bool behind_nat;
	struct wg_member *members;
	size_t member_count;
	const struct wg_member *relay; /* NULL = none. */
	struct wg_cidrs addresses;     /* Of the other nodes, also of those that are no members. */
	struct wg_cidrs pods;      /* What must not be sent to in clear text. Without overlaps. */
	const char *misconfigured; /* Why the ranges cannot be those of the cluster, or NULL. */
	struct wg_fault faults[WG_FAULTS_MAX]; /* Those of the oldest nodes. */
	size_t fault_count;
	bool reports;    /* All nodes find the same faults; a few record events. */
	bool key_copied; /* Another node shows our key. */
	bool member_down;
};
/* Returns NULL if this node is not among the rows. */
struct wg_mesh *wg_mesh_new(const struct wg_site *site, const struct wg_nodes *nodes);
void wg_mesh_free(struct wg_mesh *m);

#endif
