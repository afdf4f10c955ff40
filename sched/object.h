/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods and nodes with the fields that plugins need. Each is parsed once from the stored object into
 * an arena of its own. It is immutable, except for the members of the cache and the queue; a
 * changed object is parsed again and replaces the old one.
 */
#ifndef SCHED_OBJECT_H
#define SCHED_OBJECT_H

#include "api/machinery/value.h"
#include "base/list.h"
#include "sched/match.h"

struct node_info;
struct queued;

/* Amounts in thousandths of a CPU, in bytes, or in whole units for other ("scalar") resources. */
struct scalar {
	struct symbol *name;
	int64_t value;
};
struct resources {
	int64_t milli_cpu;
	int64_t memory;
	int64_t ephemeral_storage;
	struct scalar *scalars;
	uint32_t scalar_count, scalar_cap;
};

struct host_port {
	struct symbol *ip; /* NULL for 0.0.0.0, all addresses. */
	int32_t port;
	uint8_t protocol; /* First letter: T, U or S. */
};

struct preferred_node_term {
	struct node_term term;
	int32_t weight;
};

/* v1.PodAffinityTerm; with its weight if it is preferred. */
struct pod_term {
	struct label_selector selector;
	struct label_selector ns_selector; /* With `nothing` set if there is none. */
	struct symbol **namespaces;
	uint32_t namespace_count;
	int32_t weight;
	struct symbol *topology_key;
};
struct pod_terms {
	struct pod_term *items;
	uint32_t count;
};

/* v1.TopologySpreadConstraint */
struct spread_constraint {
	struct label_selector selector;
	struct symbol *topology_key;
	int32_t max_skew;
	int32_t min_domains;  /* 1 if not set. */
	bool hard;            /* DoNotSchedule. */
	bool ignore_affinity; /* nodeAffinityPolicy: Ignore. */
	bool honor_taints;    /* nodeTaintsPolicy: Honor. */
};

/* A volume that refers to a PersistentVolumeClaim in the pod's namespace. */
struct claim_ref {
	struct bytes name;
	bool ephemeral; /* Created for this pod by the ephemeral volume controller. */
};

/* A disk that a volume of the pod names itself: iscsi, rbd, gcePersistentDisk, awsElasticBlockStore. */
struct disk {
	uint64_t id; /* A hash of the type of the volume and of what names the disk. */
	bool shared; /* Read-only, and of a type that several pods can use then. */
};

/* The condition PodScheduled of the object. */
struct scheduled_condition {
	struct bytes status, reason, message; /* "" if there is no condition. */
};

struct pod {
	struct arena arena;
	struct symbol_refs symbol_refs;
	struct bytes key; /* "namespace/name", NUL-terminated. */
	const char *name;
	struct bytes uid;
	struct symbol *ns;
	struct symbol *node_name;      /* NULL if not bound. */
	struct symbol *nominated_node; /* NULL if there is none. */
	int64_t revision, generation;
	uint64_t family; /* See api/machinery/tripod/object_work.h. */
	int64_t start_s; /* status.startTime; INT64_MAX if not started. */
	int32_t priority;
	bool ours;          /* spec.schedulerName is that of this scheduler. */
	bool terminal;      /* Succeeded or Failed: uses no resources. */
	bool deleting;      /* Has a deletionTimestamp. */
	bool preempted;     /* DisruptionTarget=True with reason PreemptionByScheduler. */
	bool preempts_none; /* preemptionPolicy: Never. */
	uint32_t gates;
	/* The fields that ask for devices; NULL if there are none, or the pod has a node. */
	const struct value *devices;

	struct resources requests;
	/* For scoring, with defaults for containers without requests. */
	int64_t nonzero_milli_cpu, nonzero_memory;
	bool best_effort; /* Requests neither CPU nor memory. */

	struct labels labels;
	struct labels node_selector;
	struct node_selector required_nodes;
	bool has_required_nodes;
	struct preferred_node_term *preferred_nodes;
	struct toleration *tolerations;
	struct host_port *ports;
	struct spread_constraint *spread;
	/* Normalized names, of init containers, containers and image volumes. */
	struct symbol **images;
	struct claim_ref *claims, *sorted_claims; /* In the order of the volumes, and by name. */
	struct disk *disks; /* Sorted by id; of equal ones, those that are not shared come first. */
	uint32_t preferred_node_count, toleration_count, port_count, spread_count, image_count,
		container_count, claim_count, disk_count;
	struct pod_terms required_affinity, required_anti_affinity;
	struct pod_terms preferred_affinity, preferred_anti_affinity;
	/* Values in the rules that a cycle compares with each node, and with each pod. */
	uint32_t values_for_node, values_for_pod;

	/* The controller, for default spreading; NULL if there is none. */
	const char *owner_kind;
	struct bytes owner_key; /* "namespace/name" */
	struct scheduled_condition condition;

	/* Private to the cache. */
	struct node_info *node; /* The node on which the pod is counted, or NULL. */
	uint32_t slot;          /* Index in node->pods. */
	uint32_t epoch;
	bool assumed;                /* Scheduled to a node, but the object does not show it yet. */
	struct node_info *nominated; /* The nominated node. */
	struct list nominated_link;
	/* Private to the queue. */
	struct queued *queued;
};

static inline bool sched_pod_has_affinity(const struct pod *p)
{
	return p->required_affinity.count + p->required_anti_affinity.count +
		       p->preferred_affinity.count + p->preferred_anti_affinity.count >
	       0;
}

struct pod_parse {
	struct symbols *symbols;
	const char *scheduler_name;
	size_t *block; /* The memory of the last pod, as a guess for the next; may be NULL. */
};
/*
 * Parses a stored pod; the tree is only needed during the call. Free the result with
 * sched_pod_free.
 */
struct pod *sched_pod_new(const struct pod_parse *how, const struct value *object,
			  int64_t revision);
void sched_pod_free(struct pod *p, struct symbols *symbols);
/* True if a host port of the pod conflicts with this one; 0.0.0.0 conflicts with every address. */
bool sched_pod_uses_port(const struct pod *pod, const struct host_port *port);
bool sched_pod_has_claim(const struct pod *pod, struct bytes name);

struct node_image {
	struct symbol *name;
	int64_t size;
};

struct node {
	struct arena arena;
	struct symbol_refs symbol_refs;
	struct symbol *name;
	struct symbol *zone; /* Region and zone as one symbol; NULL without these labels. */
	struct labels labels;
	struct taint *taints;
	struct node_image *images; /* All names of all images. */
	uint32_t taint_count, image_count;
	uint32_t prefer_taints; /* Number of taints with effect PreferNoSchedule. */
	struct resources allocatable;
	int64_t allocatable_pods;
	bool unschedulable;
};
struct node *sched_node_new(struct symbols *symbols, const struct value *object);
void sched_node_free(struct node *n, struct symbols *symbols);

#endif
