/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What commands, controllers and agents share to back up, restore and copy volumes. The documents
 * are defined in docs/internals/agent/volume-backups.md. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_VOLUME_TASKS_H
#define API_MACHINERY_TRIPOD_VOLUME_TASKS_H

#include "api/machinery/metadata.h"

/* Annotations of a claim or its StorageClass. */
#define VOLUME_BACKUP_NOTE        "tripod.io/backup"
#define VOLUME_BACKUP_KEEP_NOTE   "tripod.io/backup-keep"
#define VOLUME_BACKUP_FREEZE_NOTE "tripod.io/backup-freeze"
#define VOLUME_BACKUP_RETAIN_NOTE "tripod.io/backup-retain"
#define VOLUME_BACKUP_DEFAULT     "24h"
/* Annotations of a StorageClass, which bound those of its claims. */
#define VOLUME_BACKUP_MIN_KEEP_NOTE   "tripod.io/backup-min-keep"
#define VOLUME_BACKUP_MIN_AGE_NOTE    "tripod.io/backup-min-age"
#define VOLUME_BACKUP_MAX_RETAIN_NOTE "tripod.io/backup-max-retain"
/* Annotations of a claim. Each new value of the first asks for a backup. */
#define VOLUME_BACKUP_REQUEST_NOTE "tripod.io/backup-request"
#define VOLUME_BACKUP_STATUS_NOTE  "tripod.io/backup-status"
/* The UIDs of the claims that a moved or restored one succeeds. */
#define VOLUME_FILLED_NOTE "tripod.io/filled-from"
#define VOLUME_FILLED_LEN  (16 * 37 - 1) /* 16 UIDs with commas. */
/* A label that the restore of a cluster gives each claim with backups, until its data was seen. */
#define VOLUME_UNVERIFIED_LABEL  "tripod.io/data-unverified"
#define VOLUME_UNVERIFIED_ADVICE "run 'tripod volumes restore --lost' when the nodes are ready"
/* The state of an unfinished move or restore, an annotation of its admission policy. */
#define VOLUME_REPLACEMENT_NOTE "tripod.io/replacement"

/* The Secret of a restic repository, and its annotations. */
#define VOLUME_REPOSITORY_NAMESPACE "kube-system"
#define VOLUME_REPOSITORY_PREFIX    "volume-backup-"
#define VOLUME_REPOSITORY_TYPE      "tripod.io/volume-backup"
#define VOLUME_REPOSITORY_NOTE      "tripod.io/repository"
#define VOLUME_RESTORE_NOTE         "tripod.io/restore"

#define VOLUME_GROUP_MAX 16 /* Claims that are saved as of one moment. */

#define VOLUME_TASK_PATH    "volumeTasks"   /* On the agent's port. */
#define VOLUME_TASK_COMMAND "__volume-task" /* The argument with which an agent runs `tripod`. */

/*
 * A holder is a pod that only has claims mounted on a node: agents start no container for it, so it
 * needs no image. `claims` ends with NULL. A ResourceQuota may demand resources, and a LimitRange
 * may refuse them.
 */
struct value volume_holder_pod(struct arena *a, const char *name, const struct value *const *claims,
			       bool with_resources);
bool volume_pod_is_holder(const struct value *pod);
/* The name that a pod has for a claim; NULL if it does not use it. */
const char *volume_name_of_claim(struct arena *a, const struct value *pod, const char *claim);

bool volume_claim_is_block(const struct value *claim);
bool volume_claim_is_unverified(const struct value *claim);
/* The merge patch that removes VOLUME_UNVERIFIED_LABEL. */
struct value volume_claim_verified_patch(struct arena *a, const struct value *claim);
/* A claim like this one, without owners and without what binds it to its volume. */
struct value volume_claim_template(struct arena *a, const struct value *claim);
/* Is it the claim with this UID, or was it moved or restored from that one? */
bool volume_claim_continues(const struct value *claim, struct bytes uid);
/* The name of the StorageClass of a claim or volume; empty for none. */
struct bytes volume_class_name(const struct value *object);

/* In these functions, `class` is the claim's StorageClass or NULL. */
bool volume_backup_is_forbidden(const struct value *class);
/* The annotation `key` that applies to the claim, or NULL. */
const struct value *volume_backup_setting(const struct value *claim, const struct value *class,
					  const char *key);
/* The interval that the claim asks for, which may be invalid or forbidden. NULL: none. */
const char *volume_backup_schedule(struct arena *a, const struct value *claim,
				   const struct value *class);
/* Does the claim get VOLUME_BACKUP_DEFAULT, because neither it nor its built-in class has a schedule? */
bool volume_backup_is_default(const struct value *claim, const struct value *class);
/* The interval by which backups can be overdue: the default counts while it gives any. NULL: none. */
const char *volume_backup_expected(struct arena *a, const struct value *claim,
				   const struct value *class);
bool volume_backup_is_overdue(const char *schedule, int64_t age_s);

/* The node that stores a repository, or whose directory has got its last backup. "": none. */
const char *volume_repository_machine(struct arena *a, const struct value *state);

/* The JSON object in a text; an empty one if it has none. */
struct value volume_document_parse(struct arena *a, struct bytes text);
struct value volume_document_get(struct arena *a, const struct value *object, const char *note);
void volume_document_set(struct arena *a, struct value *object, const char *note,
			 const struct value *document);

/* An administrator: no smaller role can create pods everywhere and run tasks on nodes. */
#define BACKUP_ACCOUNT "system:volume-backup-controller"

/* ---- stores of backups (docs/internals/agent/backup-store.md) ---- */

/* Annotation of a Node: its bytes for backups of others. Absent: its agent knows no such backups. */
#define BACKUP_STORE_FREE_NOTE "tripod.io/backups-available"
/* Annotation of a Node: it needs the room of the backups that it stores (space/disks.h). */
#define BACKUP_STORE_ROOM_NOTE "tripod.io/backups-needs-room"

#define BACKUP_STORE_PATH    "backups"      /* In the agent's directory, and on its port. */
#define BACKUP_STORE_VOLUMES "volumes"      /* The folder of the restic repositories there. */
#define BACKUP_GRANT_PATH    "backupGrants" /* On the port. */
/* In place of `nodes`, for a grant to the controller's own master. Only that controller can post there. */
#define BACKUP_GRANT_RESOURCE "buckets"

#define BACKUP_DIRECTORY_PATH    "backupDirectory"   /* On the port. */
#define BACKUP_DIRECTORY_ID_FILE "tripod-backups.id" /* In a directory that is a target. */

/* The folders with the backups of the cluster, and with the hashes of the tokens that may read them. */
#define BACKUP_STORE_CLUSTER "cluster"
#define BACKUP_STORE_READERS "cluster-readers"
/* The header Authorization of a master that asks for those. nodes/proxy does not pass that header on. */
#define BACKUP_MASTER_AUTHORIZATION "Master"

#define BACKUP_REPOSITORY_NAME_MAX 64

enum backup_access {
	BACKUP_NO_ACCESS,
	BACKUP_READ,
	BACKUP_APPEND, /* Deletes only locks. */
	BACKUP_PRUNE,
	BACKUP_ERASE, /* Only deletes the whole repository. */
	BACKUP_ACCESSES,
};
static const char *const backup_access_names[BACKUP_ACCESSES] = { "none", "read", "append", "prune",
								  "erase" };

static inline bool backup_repository_name_is_valid(const char *name)
{
	const size_t len = strspn(name, "0123456789abcdef");

	return len > 0 && len <= BACKUP_REPOSITORY_NAME_MAX && name[len] == '\0';
}

#endif
