/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mounts of CSI volumes: what kubelet's volume manager does with a driver.
 *
 *   csi_mount_begin:   wait for the attachment -> NodeStageVolume -> NodeExpandVolume, if the claim
 *                      became larger -> NodePublishVolume
 *   csi_unmount_begin: for each volume of a pod: NodeUnpublishVolume. Unless another pod of this node
 *                      uses the volume, NodeUnstageVolume follows, for which the pod does not wait
 *
 * A record on disk precedes the first call to a driver, so that an agent that was restarted undoes
 * whatever its predecessor began. Operations on one volume run one after the other. Every operation
 * can be repeated after a failure. The loop's thread.
 */
#ifndef AGENT_STORAGE_CSI_CSI_MOUNTS_H
#define AGENT_STORAGE_CSI_CSI_MOUNTS_H

#include "agent/storage/csi/csi_call.h"
#include "agent/storage/csi/csi_expand.h"
#include "agent/storage/csi/csi_plugins.h"
#include "agent/storage/csi/csi_volume.h"
#include "agent/storage/disk/mount_gate.h"
#include "agent/runtime/selinux/selinux_label.h"
#include "api/client/events.h"
#include "base/closing.h"
#include "base/map.h"

struct csi_mounts;
struct csi_mounts_config {
	struct loop *loop;
	struct client *client;
	struct clock *clock; /* For events; NULL = none. */
	const struct csi_plugins *plugins;
	const struct selinux_policy *selinux; /* NULL = off. */
	struct mount_gate *gate;              /* NULL = none. */
	/* Borrowed. */
	const char *node, *kubelet;
	void (*on_change)(void *data); /* csi_mounts_in_use returns something else. May be NULL. */
	/* The node cannot have a volume of this pod attached, however long it waits. May be NULL. */
	void (*on_attach_limit)(void *data, const char *pod_uid, const char *message);
	void *data;
};
struct csi_mounts *csi_mounts_open(const struct csi_mounts_config *config);
void csi_mounts_stop(struct csi_mounts *m); /* Operations in progress end soon, with CANCELED. */
/* No csi_mount or csi_unmount may be in progress. Calls closed(data) when m was freed. */
void csi_mounts_close(struct csi_mounts *m, void (*closed)(void *data), void *data);

/* Appends the unique names of volumes that may be mounted (status.volumesInUse of the Node). */
void csi_mounts_in_use(const struct csi_mounts *m, struct arena *a, struct value *list);
/* Whether a volume whose last user was this pod may still be mounted. */
bool csi_mounts_are_unstaging(const struct csi_mounts *m, const char *pod_uid);

/* Waits for the right to work on a volume. */
struct csi_turn {
	struct list link;
	char *volume; /* Unique name; NULL = neither waiting nor granted. */
	void (*granted)(struct csi_turn *t);
	bool has;
};
/* Returns true if granted at once, otherwise granted(t) follows. */
bool csi_turn_take(struct csi_mounts *m, struct csi_turn *t, const char *volume);
void csi_turn_end(struct csi_mounts *m, struct csi_turn *t);

struct csi_mount {
	/* Set by the caller. */
	void (*done)(struct csi_mount *c, struct err *e); /* Owns e. Not inside csi_mount_begin. */
	int64_t group;                                    /* fsGroup of the pod, or -1. */
	const char *pod_volume; /* The volume's name in the pod. Borrowed. */
	/* Only repeats NodePublishVolume for a volume that is mounted; otherwise CANCELED. */
	bool again;
	bool read_only; /* According to the pod's reference to the claim. */
	bool canceled;  /* May be set at any time: ends the wait for the attachment. */
	/* Results, valid until csi_mount_deinit. */
	const char *path; /* Directory or device. */
	bool sets_group;  /* The caller has to set the group of the files ... */
	bool sets_label;  /* ... and their SELinux label, if containers have one. */
	/* Private. */
	struct csi_mounts *all;
	struct arena arena;
	const struct value *pod;
	struct value spec, driver;
	struct csi_volume volume;
	const struct value *source;
	const char *fs_type;
	struct csi_entries stage_secrets, publish_secrets, attachment;
	int state;
	size_t tokens; /* Number of tokens that were requested. */
	struct value token_list;
	uint64_t since_ms, driver_ms; /* When the mount began, and the CSIDriver was read. */
	bool has_published; /* The driver was called; otherwise the mount is that of an earlier run. */
	bool had_record;    /* An earlier attempt has called the driver. */
	struct csi_turn turn;
	struct mount_pass pass;
	struct csi_call call;
	struct csi_expand expand;
	struct client_call api;
	struct buf body;
	struct loop_job job; /* Writes the record. */
	struct err *job_error;
	struct loop_timer timer;
	struct loop_post post;
};
/*
 * spec: of the PersistentVolume `name`. Or NULL for a volume of the pod: inlined is its member csi,
 * and `name` its name. The pod is borrowed until done; everything else is copied.
 */
void csi_mount_begin(struct csi_mounts *m, struct csi_mount *c, const struct value *pod,
		     const char *name, const struct value *spec, const struct value *inlined);
void csi_mount_deinit(struct csi_mount *c); /* After done, or of a zeroed struct. */
/*
 * The pod waits for a ReadWriteOncePod volume that another pod has. If it would stage the volume in the same way, that
 * stays staged for it. csi_unmount_begin undoes this.
 */
void csi_mount_await(struct csi_mounts *m, const struct value *pod, const char *pod_volume,
		     const char *name, const struct value *spec);
/* Does the volume stay staged for another pod, in a way that this one cannot use? */
bool csi_mount_is_promised(struct csi_mounts *m, const struct value *pod, const char *pod_volume,
			   const struct value *spec);

struct csi_unmount {
	/* Set by the caller; borrowed until done. */
	const char *pod; /* uid */
	/* Owns e. Not inside csi_unmount_begin. */
	void (*done)(struct csi_unmount *c, struct err *e);
	/* Private. */
	struct csi_mounts *all;
	struct arena arena;
	struct csi_volume *volumes;
	size_t count, at;
	int state;
	struct csi_turn turn;
	struct mount_pass pass;
	struct csi_call call;
	struct loop_post post;
};
void csi_unmount_begin(struct csi_mounts *m, struct csi_unmount *c);

/* Unmounts the volumes of pods that are not known. Only when all pods of the node are. */
void csi_orphans_unmount(struct csi_mounts *m, bool (*is_known)(void *data, const char *pod_uid),
			 void *data);

/* ---- between the files of this module ---- */

struct csi_mounts {
	struct csi_mounts_config config;
	struct map turns;    /* Unique name -> struct turns, of volumes that someone works on. */
	struct map in_use;   /* Unique name -> struct use. */
	struct list running; /* Calls to drivers. */
	struct events *events;
	struct list mounted; /* See csi_mounted.c, also for the next. */
	struct loop_timer tick;
	struct list orphans;  /* See csi_orphans.c. */
	struct list unstages; /* See csi_unstage.c. */
	bool stopping;
	struct loop_post close_post;
	struct closing closing;
};
void csi_orphans_close(struct csi_mounts *m); /* csi_mounts_try_close follows. */
void csi_mounts_try_close(struct csi_mounts *m);
/* A volume is in use from the beginning of a mount, and for as long as it has a record. */
void csi_use_begin(struct csi_mounts *m, const struct csi_volume *v);
void csi_use_end(struct csi_mounts *m, const struct csi_volume *v, bool is_mounted);
void csi_use_check(struct csi_mounts *m, const struct csi_volume *v); /* A record was removed. */
/* How a volume is staged, and for whom it stays so. Not kept over a restart: staging again does no harm. */
struct csi_staging {
	uint64_t manner;   /* Hash of what pods can influence; 0 = not known. */
	uint64_t next_pod; /* Hash of its uid; 0 = none. */
};
struct csi_staging *csi_use_staging(struct csi_mounts *m,
				    const struct csi_volume *v); /* NULL: not in use. */
/* Whether a pod has a record of the volume. but_own: another than that of v itself. */
bool csi_has_users(const struct csi_mounts *m, const struct csi_volume *v, bool but_own);
/* Unmounts what a driver has left because it does not know the volume any more. */
struct err *csi_unmount_path(const char *path) MUST_CHECK;

/* Unstages the volume soon, and until that succeeds or a pod has the volume again. */
struct err *csi_unstage_later(struct csi_mounts *m, const struct csi_volume *v) MUST_CHECK;
bool csi_unstage_is_pending(const struct csi_mounts *m, const char *unique_name);
/* Continues those of an earlier agent. */
void csi_unstages_open(struct csi_mounts *m, const struct csi_volume *volumes, size_t count);
void csi_unstages_close(struct csi_mounts *m); /* csi_mounts_try_close follows. */

/* `durably` waits for the disk, so it is for a job. Without it, a power cut may leave the record empty. */
struct err *csi_record_save(const struct csi_mounts *m, const char *directory,
			    const struct csi_volume *v, bool durably) MUST_CHECK;
/* Gives the record in `from` a second name. Unlike a copy, that stays synced without waiting for the disk. */
struct err *csi_record_link(const char *from, const char *directory) MUST_CHECK;
/* Also the directory, if it is empty then. */
struct err *csi_record_remove(const char *directory) MUST_CHECK;
/* Reads the records in the subdirectories. */
size_t csi_records_read_below(struct arena *a, const char *directory, struct csi_volume **ret);
/* Reads the records of a pod's volumes, or of all pods if it is NULL. */
size_t csi_records_read(struct arena *a, const char *kubelet, const char *pod,
			struct csi_volume **ret);

#endif
