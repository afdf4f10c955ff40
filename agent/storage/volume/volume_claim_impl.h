/* SPDX-License-Identifier: Apache-2.0 */
/* The claims of a pod, shared by volume_claim.c and volume_claim_use.c. */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_CLAIM_IMPL_H
#define AGENT_STORAGE_VOLUME_VOLUME_CLAIM_IMPL_H

#include "agent/storage/csi/csi_mounts.h"
#include "agent/storage/volume/volume_claim.h"
#include "agent/storage/volume/volume_disk.h"

struct claim {
	struct volume_claims *all;
	char *volume; /* Name of the volume in the pod. */
	char *name;   /* Name of the claim. */
	char *owner;  /* For ephemeral volumes: uid of the pod that must own the claim; NULL =
		      * any. */
	char *uid;
	char *pv;
	char *path;         /* Path on the node. */
	char *mounted;      /* For a block device or an export: where its file system is mounted. */
	char *type;         /* Type of a hostPath. */
	const char *plugin; /* Of the PersistentVolume, for metrics; NULL = not known. */
	char *fs_type, *options;
	int64_t gid;   /* Of pv.beta.kubernetes.io/gid; -1 = none. */
	int64_t bytes; /* The capacity of a directory when the pod started. */
	bool local, block;
	bool expands;    /* Its claim gets its new size from the node. */
	bool is_export;  /* path is "server:/path". */
	bool needs_data; /* The pod must not start if the volume is empty. */
	bool busy;
	struct client_call call;
	bool read_only;               /* According to the pod. */
	const struct value *inlined;  /* An inline CSI volume of the pod ... */
	const struct value *nfs;      /* ... or NFS export ... */
	const struct value *own_disk; /* ... or disk. */
	struct volume_disk *disk;     /* Also that of a claim. */
	struct loop_timer poll;
	uint64_t since_ms;
	bool is_local_path; /* A directory that the built-in provisioner has made for the claim. */
	bool is_csi;
	bool csi_sets_group, csi_sets_label, is_replicated; /* Results of the mount. */
	struct csi_mount csi;
	struct growth *growth; /* NULL until the first expansion. */
};

/* The expansion of a local volume or flexVolume. */
struct growth {
	struct claim *claim;
	struct arena arena;
	struct csi_volume volume;
	struct value spec;
	struct csi_expand expand;
};

struct volume_claims {
	struct volume_claims_config config;
	const struct value *pod;
	int64_t group;
	char *ns;
	struct claim *items;
	size_t count;
	size_t busy;
	size_t next; /* The first item that this run has not begun. */
	bool stopped;
};

static inline bool claim_is_known(const struct claim *k)
{
	return k->path != NULL || k->disk != NULL;
}

/* The claim is no longer busy. Takes ownership of e. */
void claim_finish(struct claim *k, struct err *e);

#endif
