/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decisions of node-pressure eviction (Kubernetes: pkg/kubelet/eviction): which resource is under
 * pressure, the node's conditions, and which pod is evicted. Pure.
 */
#ifndef AGENT_NODE_EVICTION_EVICTION_STEP_H
#define AGENT_NODE_EVICTION_EVICTION_STEP_H

#include "agent/storage/disk/usage.h"
#include "api/machinery/kubelet/eviction.h"
#include "api/machinery/value.h"

/* What is available; capacity 0 = unknown. */
struct eviction_observation {
	uint64_t available, capacity;
};
/* Lowers the available memory to what the cgroup of all pods has left, since the OOM killer acts at
 * its limit (kubelet: allocatableMemory.available). limit: 0 = none. */
void eviction_bound_memory(struct eviction_observation *memory, uint64_t limit, uint64_t needed);
struct eviction_state {
	bool pressure[EVICTION_CONDITIONS];
	int64_t seen_ms[EVICTION_CONDITIONS]; /* Time of the last pressure, by condition. */
	/* By signal: below the threshold, or above it by less than the minimum reclaim. */
	bool hard[EVICTION_SIGNALS], soft[EVICTION_SIGNALS];
	int64_t soft_since_ms[EVICTION_SIGNALS]; /* 0 = not below its soft threshold. */
};
/* Updates the conditions; one ends after transition_ms without pressure. Returns the signal to
 * reclaim, or EVICTION_SIGNALS. */
enum eviction_signal eviction_observe(struct eviction_state *s, const struct eviction_thresholds *t,
				      const struct eviction_observation o[EVICTION_SIGNALS],
				      int64_t now_ms, int64_t transition_ms);
/* "memory", "ephemeral-storage", "inodes", "pids" */
const char *eviction_resource(enum eviction_signal signal);
bool eviction_is_disk(enum eviction_signal signal);

struct eviction_container {
	const char *name;
	uint64_t memory_bytes;
	struct disk_usage disk; /* Writable layer and logs. */
};
/* An emptyDir on disk that has a sizeLimit. */
struct eviction_volume {
	const char *name;
	struct disk_usage disk;
};
struct eviction_pod {
	const struct value *pod;
	uint64_t memory_bytes, processes;
	struct disk_usage disk; /* Everything that belongs to the pod on this node. */
	const struct eviction_container *containers;
	size_t container_count;
	const struct eviction_volume *volumes;
	size_t volume_count;
	uint64_t claims_excess_bytes; /* What its claims have beyond their sizes. */
};
/*
 * Selects the pod to evict: pods above their requests first, then by priority, then by usage above
 * the request. Critical pods are never evicted. NULL: there is no candidate.
 */
const struct eviction_pod *eviction_choose(enum eviction_signal signal,
					   const struct eviction_pod *pods, size_t count);
/*
 * For a disk that is about to fill: the pod that most exceeds what it has claimed and requested,
 * whatever its priority. NULL: its claims are not the reason, so eviction_choose decides.
 */
const struct eviction_pod *eviction_choose_exceeding(const struct eviction_pod *pods, size_t count);
const char *eviction_message_of_excess(struct arena *a, uint64_t available_bytes,
				       const struct eviction_pod *pod);
/* Limit of ephemeral-storage of all containers together; 0 = none. */
uint64_t eviction_disk_limit(const struct value *pod);
/* sizeLimit of a volume in the pod's spec if it is an emptyDir on disk; 0 = none. */
uint64_t eviction_volume_limit(const struct value *volume);
/* Message for the eviction of a pod that exceeds a disk limit of its own, its volumes or
 * containers; NULL: it does not. */
const char *eviction_over_limit(struct arena *a, const struct eviction_pod *pod);
/* Message for the pod's status and event; in the arena. threshold: the one that was met. */
const char *eviction_message(struct arena *a, enum eviction_signal signal,
			     const struct eviction_threshold *threshold,
			     const struct eviction_observation *seen,
			     const struct eviction_pod *pod);

#endif
