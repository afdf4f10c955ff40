/* SPDX-License-Identifier: Apache-2.0 */
/* What WireGuard needs to know of each Node. Pure; one thread. */
#ifndef AGENT_NETWORK_WIREGUARD_WG_NODES_H
#define AGENT_NETWORK_WIREGUARD_WG_NODES_H

#include "api/machinery/tripod/wireguard_key.h"
#include "api/machinery/value.h"
#include "base/ip.h"
#include "base/map.h"

#define WG_RENEW_NOTE "tripod.io/wireguard-renew-at"
/* Nodes cannot give themselves labels with this prefix. */
#define WG_RELAY_LABEL "node-restriction.kubernetes.io/wireguard-relay"
#define WG_NODE_FIELDS                                                                             \
	"metadata.labels,metadata.annotations,spec,status.addresses,status.declaredFeatures"

struct wg_key {
	uint8_t bytes[32]; /* All zeros: none. */
};

static inline struct bytes wg_key_bytes(const struct wg_key *k)
{
	return BYTES(k->bytes, sizeof(k->bytes));
}

static inline bool wg_key_eq(const struct wg_key *a, const struct wg_key *b)
{
	return bytes_eq(wg_key_bytes(a), wg_key_bytes(b));
}

static inline bool wg_key_is_set(const struct wg_key *k)
{
	return !wg_key_eq(k, &(struct wg_key){ 0 });
}

/* Arrays are for IPv4 and IPv6; len 0 = none. */
struct wg_node {
	struct wg_key key;          /* None also if the annotation is invalid. */
	uint64_t key_order;         /* Lower for a node that was seen with its key earlier. */
	int64_t created_s, renew_s; /* Unix time; 0 = absent or invalid. */
	struct cidr pods[2];
	struct ip internal[2], external[2];
	bool behind_nat; /* It has tunnels, so it may have no open port. */
	bool down;       /* Tainted as unreachable or not ready. */
	bool relay_label;
	bool takes_copies; /* It declares WG_COPIES_FEATURE. */
	bool seen;
	char zone[64];
	char name[];
};
struct wg_nodes {
	struct map rows; /* By name. */
	uint64_t key_count;
	struct map partners; /* The names of the nodes that share a volume with this one. */
};
/* Copies the names, which may repeat. Returns true if the set changed. */
bool wg_nodes_set_partners(struct wg_nodes *n, const char *const *names, size_t count);
/* Returns true if the row changed. */
bool wg_nodes_put(struct wg_nodes *n, const struct value *node);
void wg_nodes_remove(struct wg_nodes *n, struct bytes name);
/* Sweeping removes the nodes that were not put since the mark. */
void wg_nodes_mark(struct wg_nodes *n);
void wg_nodes_sweep(struct wg_nodes *n);
void wg_nodes_deinit(struct wg_nodes *n);

#endif
