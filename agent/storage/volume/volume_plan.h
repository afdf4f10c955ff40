/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the volumes of a pod from its spec. Pure. */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_PLAN_H
#define AGENT_STORAGE_VOLUME_VOLUME_PLAN_H

#include "api/machinery/value.h"

enum volume_kind {
	VOLUME_EMPTY_DIR,
	VOLUME_HOST_PATH,
	VOLUME_CONFIG_MAP,
	VOLUME_SECRET,
	VOLUME_DOWNWARD_API,
	VOLUME_PROJECTED,
	VOLUME_CLAIM,
	VOLUME_IMAGE, /* Pulled and mounted when a container starts; nothing to set up. */
};

enum source_kind {
	SOURCE_CONFIG_MAP,
	SOURCE_SECRET,
	SOURCE_TRUST_BUNDLES, /* All ClusterTrustBundles together, with the name "". */
};
const char *source_kind_name(enum source_kind kind); /* "configmap" */
/* A ConfigMap or Secret whose data a volume contains. */
struct volume_source {
	enum source_kind kind;
	const char *name;
};

struct volume {
	const char *name;
	enum volume_kind kind;
	const struct value *value; /* The source's member of the spec: volume.configMap, ... */
	const char *dir;    /* Relative to the pod's directory: "volumes/kubernetes.io~secret/x". */
	bool memory;        /* On a tmpfs: secrets, tokens, and emptyDir with medium Memory. */
	int64_t size_bytes; /* Size of that tmpfs; 0 = no limit. */
	int64_t page_bytes; /* Page size of an emptyDir of huge pages; otherwise 0. */
	const char *claim;  /* Name of the claim. */
	const struct value *csi;  /* An inline CSI volume; NULL = another. */
	const struct value *nfs;  /* Likewise an NFS export ... */
	const struct value *disk; /* ... or a disk: the whole volume. */
	const char *claim_owner;  /* For an ephemeral volume: uid of the pod, which must own the
			      * claim. */
};

static inline bool volume_is_in_memory(const struct volume *v)
{
	return v->memory || v->page_bytes > 0;
}

struct volume_plan {
	struct volume *volumes;
	size_t count;
	struct volume_source *sources; /* Without duplicates. */
	size_t source_count, token_count, certificate_count;
	int64_t fs_group;     /* -1 = none. */
	int64_t fs_user;      /* runAsUser shared by all containers; -1 = none. */
	bool fs_group_change; /* fsGroupChangePolicy is Always (false: OnRootMismatch). */
};

/*
 * Everything is in the arena, with strings borrowed from the pod. ERR_UNIMPLEMENTED: unsupported
 * volume.
 */
struct err *volume_plan_make(struct arena *a, const struct value *pod,
			     struct volume_plan *ret) MUST_CHECK;
/*
 * The pod without the volumes that no container names. kubelet does not set them up, so they neither
 * hold a disk nor keep the pod waiting. Borrows from the pod.
 */
const struct value *volume_plan_without_unused(struct arena *a, const struct value *pod);
/*
 * Whether volumes that were set up for one version of a pod also suit the next. Files of the downward
 * API show labels, annotations and resources, and an ephemeral container can use further volumes.
 */
bool volume_plan_is_current(const struct value *before, const struct value *after);
const struct volume *volume_plan_find(const struct volume_plan *p, const char *name);
/* Name of the first volume that needs an object; "" = none. */
const char *volume_plan_user(const struct volume_plan *p, const struct volume_source *source);
/* Size of a volume in memory, like kubelet's calculateEmptyDirMemorySize: the smallest of its
 * sizeLimit, the pod's memory limit and the node's allocatable memory. 0 = unknown or unlimited. */
int64_t volume_memory_size(const struct volume *v, int64_t pod_bytes, int64_t allocatable_bytes);

#endif
