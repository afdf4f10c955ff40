/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scheduler's cache of the cluster (backend/cache of kube-scheduler): nodes with their
 * allocatable and requested resources, and their pods. That includes pods that were just scheduled
 * but whose binding is not visible in the API yet ("assumed").
 *
 * A scheduling cycle needs no snapshot: it runs in one iteration of the event loop, so the cache
 * does not change meanwhile. It may change a node temporarily (for preemption and nominated pods)
 * with sched_cache_node_add and sched_cache_node_remove, and must revert that.
 *
 * One thread.
 */
#ifndef SCHED_CACHE_H
#define SCHED_CACHE_H

#include "sched/object.h"
#include "sched/objects.h"
#include "sched/tally.h"
#include "sched/undecodable.h"

/* An image that exists on some node. */
struct image_state {
	struct symbol *name;
	int64_t size;
	uint32_t nodes;
};

struct used_port {
	struct host_port port;
	const struct pod *pod;
};

struct node_info {
	/* The fields that every filter and score reads. */
	int64_t milli_cpu, memory, ephemeral_storage, pods_max; /* Allocatable. */
	int64_t used_milli_cpu, used_memory, used_ephemeral_storage;
	int64_t nonzero_milli_cpu, nonzero_memory; /* With the default requests for scoring. */
	struct node *node; /* NULL if the node does not exist, but pods refer to it. */
	uint32_t pod_count;
	/* Number of pods with any affinity, and with required anti-affinity. */
	uint32_t affinity_pods, anti_affinity_pods;
	uint32_t port_count;
	uint32_t index; /* Index in cache->nodes. */
	uint32_t nominated_count;
	bool is_restricted;    /* Tainted or cordoned. Spares filters a read of *node. */
	struct list nominated; /* pod.nominated_link */
	struct pod **pods;
	struct used_port *ports;
	struct scalar *used_scalars;
	struct image_state **images; /* One for each of node->images. */
	struct symbol *name;
	uint32_t pod_cap, port_cap, scalar_count;
	uint32_t epoch;
	uint64_t generation; /* Increased by every change. */
};

struct cache {
	struct symbols symbols;
	struct objects objects;
	struct undecodable undecodable[OBJECT_KINDS], undecodable_pods, undecodable_nodes;
	struct map nodes_by_name; /* struct node_info, including those of missing nodes. */
	struct map pods;          /* struct pod by key; without finished pods. */
	struct map images;        /* struct image_state by the address of its symbol. */
	/* struct promise by the key of its claim, and by that of its volume. */
	struct map promised_claims, promised_volumes;
	/*
	 * Round robin over the zones (kube-scheduler's node tree): adjacent nodes are in different
	 * zones, so that a search that ends early has covered all zones.
	 */
	struct node_info **nodes;
	uint32_t node_count, node_cap;
	bool nodes_changed; /* `nodes` must be sorted again. */
	uint64_t order;     /* Increased when `nodes` is sorted. */
	struct tallies tallies;
	int64_t now_s; /* Unix time of the current cycle. */
	uint32_t pod_epoch, node_epoch;
	uint64_t generation;
	/* Totals; plugins skip their work if they are 0. */
	uint32_t affinity_pods, anti_affinity_pods, prefer_taint_nodes, nominated_pods;
	/* Symbols that plugins use. */
	struct symbol *hostname_key, *zone_key, *unschedulable_key, *empty;
};

void sched_cache_init(struct cache *c);
void sched_cache_deinit(struct cache *c);

/* What changed in a node; used by queueing hints. */
enum node_change {
	NODE_ADDED = 1,
	NODE_ALLOCATABLE_CHANGED = 2,
	NODE_LABELS_CHANGED = 4,
	NODE_TAINTS_CHANGED = 8, /* Or unschedulable. */
	NODE_REMOVED = 16,
};
/*
 * Takes ownership of the node. *ret_info is borrowed. Returns node_change bits, or 0 if no relevant
 * field changed.
 */
uint32_t sched_cache_put_node(struct cache *c, struct node *n, struct node_info **ret_info);
void sched_cache_remove_node(struct cache *c, struct node_info *info);
/* NULL if there is none. */
struct node_info *sched_cache_node(const struct cache *c, struct bytes name);

/*
 * Takes ownership of the pod and frees the previous one with the same key. An assumed pod stays
 * assumed until the object has a node name. Before the call, the caller must move the queue entry
 * of the old pod.
 */
void sched_cache_put_pod(struct cache *c, struct pod *p);
void sched_cache_remove_pod(struct cache *c, struct pod *p); /* Frees the pod. */
struct pod *sched_cache_pod(const struct cache *c, struct bytes key);

/* Counts the pod on this node, and no longer as nominated. */
void sched_cache_assume(struct cache *c, struct pod *p, struct node_info *n);
/* Reverts an assumption; does nothing for other pods. */
void sched_cache_forget(struct cache *c, struct pod *p);
/* Nominates a node for the pod; NULL removes the nomination. */
void sched_cache_nominate(struct cache *c, struct pod *p, struct node_info *n);

/* Sorts c->nodes if nodes were added or removed. Call it before every cycle. */
void sched_cache_order_nodes(struct cache *c);

/*
 * What was decided for a claim, while the objects may not show it yet: a volume, or the node for which
 * one is provisioned. Further pods with this claim get the same.
 */
struct promise {
	struct bytes claim_key;
	struct bytes volume_key, node; /* One of them is empty. */
	uint32_t refs;                 /* Bindings that rely on it. */
	bool abandoned;                /* The binding that writes it has ended. */
};
/* Copies the bytes. Returns false if the claim has a promise already, which is then shared. */
bool sched_cache_promise(struct cache *c, struct bytes claim_key, struct bytes volume_key,
			 struct bytes node);
/* Once for each call of sched_cache_promise. */
void sched_cache_release_promise(struct cache *c, struct bytes claim_key);

/*
 * Temporary changes: add or remove a pod without changing the generation of the node. `p` must be
 * on no node, or on this one.
 */
void sched_cache_node_add(struct cache *c, struct node_info *n, struct pod *p);
void sched_cache_node_remove(struct cache *c, struct node_info *n, struct pod *p);

int64_t sched_node_info_used_scalar(const struct node_info *n, const struct symbol *name);
int64_t sched_resources_scalar(const struct resources *r, const struct symbol *name);

#endif
