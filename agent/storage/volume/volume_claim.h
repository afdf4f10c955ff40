/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves the claims of a pod to paths on the node. A claim must be bound to a PersistentVolume of
 * type hostPath, local, nfs, iscsi, fc, flexVolume or csi that this node can use. Inline CSI volumes, NFS exports
 * and disks are treated like claims.
 * One thread, except for volume_claims_mount.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_CLAIM_H
#define AGENT_STORAGE_VOLUME_VOLUME_CLAIM_H

#include "agent/storage/volume/volume_plan.h"
#include "agent/storage/volume/volume_usage.h"
#include "api/client/client.h"

struct csi_mounts;
struct scsi_roots;
struct selinux_policy;
struct volume_claims;
struct volume_claims_config {
	struct client *client;
	struct loop *loop;
	/* Borrowed. */
	const struct value *node;       /* The Node object; null = not known yet. */
	struct csi_mounts *csi;         /* NULL = no CSI volumes. */
	const struct scsi_roots *disks; /* Of iSCSI and Fibre Channel. */
	const struct selinux_policy *selinux;
	const char *pod_dir;
	/* Called after each claim, which no longer counts as busy. Owns e. */
	void (*done)(void *data, struct err *e);
	/* The pod uses a disk from now on (san_add_in_use). May be NULL. */
	void (*on_change)(void *change_data);
	void *data, *change_data;
};
struct volume_claims *volume_claims_new(const struct volume_claims_config *config);
void volume_claims_free(struct volume_claims *c); /* Must not be busy. Accepts NULL. */
/* Sets the claims of the plan, copied. The pod is borrowed until the next plan. Must not be busy. */
void volume_claims_plan(struct volume_claims *c, const char *ns, const struct value *pod,
			const struct volume_plan *plan);
/* Reads what is not known yet. The result is kept, since a bound claim stays bound to its
 * volume. */
void volume_claims_fetch(struct volume_claims *c);
/* Expands the local volumes and flexVolumes whose claims require that; they are busy meanwhile.
 * Returns false if there is no such volume. Must not be busy. */
bool volume_claims_expand(struct volume_claims *c);
/* Ends waiting for attachments, with CANCELED, until the next plan. */
void volume_claims_stop(struct volume_claims *c);
bool volume_claims_busy(const struct volume_claims *c);
/* The directory that a container mounts, or the path of the device for volumeMode Block; NULL = not
 * known. Borrowed until the next plan. */
const char *volume_claims_path(const struct volume_claims *c, const char *volume);
/* Adds the claims with a file system that is mounted. pod_uid is borrowed for the call. */
void volume_claims_add_usage(const struct volume_claims *c, const char *pod_uid,
			     struct volume_survey *s);
/* See volumes_list_directories. */
size_t volume_claims_list_directories(const struct volume_claims *c, struct arena *a,
				      struct volume_directory **ret);
/* The groups that the PersistentVolumes name by annotation; returns their number. */
size_t volume_claims_groups(const struct volume_claims *c, struct arena *a, uint32_t **ret);
/* volumeMode Block. */
bool volume_claims_is_block(const struct volume_claims *c, const char *volume);
/* "kubernetes.io/csi"; NULL: the PersistentVolume has not been read, or there is none. */
const char *volume_claims_plugin(const struct volume_claims *c, const char *volume);
/* The name of the PersistentVolume; NULL in the same cases. */
const char *volume_claims_bound_name(const struct volume_claims *c, const char *volume);
/* Whether it is an export or may be a device, which volume_claims_mount mounts or attaches. */
bool volume_claims_will_mount(const struct volume_claims *c, const char *volume);
/* Its files are changed only as in volume_job.h. */
bool volume_claims_is_replicated(const struct volume_claims *c, const char *volume);
/* Whether setting them up may wait for a device or a server for minutes. */
bool volume_claims_are_slow(const struct volume_claims *c);
/* Whether the pod's fsGroup gets the volume. Like kubelet: for local volumes, not for hostPath. */
bool volume_claims_sets_group(const struct volume_claims *c, const char *volume);
/* local.path of a local PersistentVolume with a file system; NULL for other kinds. */
const char *volume_claims_local_source(const struct volume_claims *c, const char *volume);
/* Whether the files get the SELinux label of the containers one by one. */
bool volume_claims_sets_label(const struct volume_claims *c, const char *volume);
/* Checks that the volume exists and has its type, and mounts a device's file system at `dir`.
 * Blocks; c must not change meanwhile. Errors name the volume, like kubelet's. */
struct err *volume_claims_mount(struct volume_claims *c, const char *volume,
				const char *dir) MUST_CHECK;

#endif
