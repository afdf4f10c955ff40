/* SPDX-License-Identifier: Apache-2.0 */
/* The changes that bring the peers of the device in line with the mesh. Pure; one thread at a time. */
#ifndef AGENT_NETWORK_WIREGUARD_WG_PEERS_H
#define AGENT_NETWORK_WIREGUARD_WG_PEERS_H

#include "agent/network/wireguard/wg_mesh.h"

/* Below the 30 s after which Linux routers forget an unanswered UDP flow. */
#define WG_KEEPALIVE_S 25

struct wg_endpoint {
	struct ip ip; /* len 0 = none. */
	uint16_t port;
};

/* A peer as the kernel has it, or a change of one. */
struct wg_peer {
	struct wg_key key;
	struct wg_endpoint endpoint; /* None in a change: it stays. */
	uint16_t keepalive_s;
	struct wg_cidrs networks;
	enum { WG_ADD_NETWORKS, WG_REPLACE_NETWORKS, WG_REMOVE_PEER } change;
	/* Only from the kernel. */
	int64_t handshake_s; /* Unix time; 0 = never. */
	uint64_t received_bytes, sent_bytes;
};
struct wg_peers {
	struct wg_peer *items;
	size_t count, cap;
};
/* Appends a zeroed peer with that key; valid until the next call. */
struct wg_peer *wg_peers_add(struct arena *a, struct wg_peers *list, const struct wg_key *key);

/* What was learned about each node; it outlasts the node's key and our device. Zeroed: nothing. */
struct wg_paths {
	struct map by_name;
	uint64_t round;
	bool is_cut_off; /* A node that may share volumes has long been silent, and no node answers. */
};
void wg_paths_deinit(struct wg_paths *p);

struct wg_peers_input {
	const struct wg_mesh *mesh;
	struct wg_peers present; /* Their networks get sorted. */
	bool sessions_lost;      /* The device is new, was down, or has another key. */
	int64_t now_s, wall_s;   /* Monotonic and Unix time. */
};
struct wg_peers_plan {
	struct wg_peers changes;               /* To be applied in this order. */
	bool restores;                         /* A peer had vanished. */
	struct wg_fault faults[WG_FAULTS_MAX]; /* Nodes that have become unreachable. */
	size_t fault_count;
	bool *answers; /* For each member: packets pass in both directions. */
};
void wg_peers_step(struct wg_paths *paths, const struct wg_peers_input *in, struct arena *a,
		   struct wg_peers_plan *ret);

#endif
