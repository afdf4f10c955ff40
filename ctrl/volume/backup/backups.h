/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of volumes (docs/internals/agent/volume-backups.md): what their controllers share. Pure. */
#ifndef CTRL_VOLUME_BACKUP_BACKUPS_H
#define CTRL_VOLUME_BACKUP_BACKUPS_H

#include "api/machinery/tripod/volume_tasks.h"
#include "ctrl/core/signer.h"
#include "ctrl/volume/backup/choice.h"
#include "ctrl/volume/volumes.h"

/* The first default backups of an upgraded cluster are spread over this time. */
#define BACKUP_SPREAD_MS (INT64_C(30) * 60 * 1000)

/* ---- backup_claim.c ---- */

struct backup_claim {
	const struct cache_row *row;
	const struct value *object;
	struct value status;
	const char *request; /* "" unless one is unanswered. */
	const char *problem; /* Of the annotations; NULL = none. */
	int64_t interval_ms; /* 0: only on request. */
	int64_t freeze_ms, retain_ms, keep;
	int64_t min_age_ms; /* No younger backup is dropped. */
	int64_t daily_ms;   /* Nor is the first one of a day, while it is younger than this. */
	bool is_default;    /* Nobody has asked for this backup, so it may be skipped quietly. */
	bool has_default_schedule, has_default_freeze;
	bool is_off; /* By an annotation that says so. */
	bool has_class;
	bool is_bounded; /* The class overrides an annotation of the claim. */
};
/* False: the claim does not exist, or is being deleted. */
bool backup_claim_read(struct reconcile *rc, const struct cache_row *row, struct backup_claim *ret);
/* ReadWriteMany: no node knows all of its users. */
bool backup_claim_is_shared(const struct backup_claim *c);
/* Writes the status if it has changed, and returns whether it has. */
bool backup_claim_save(struct reconcile *rc, const struct backup_claim *c);
/* Writes the status, which answers the request. `problem` is "" for none. */
void backup_claim_report(struct reconcile *rc, struct backup_claim *c, const char *problem);
/*
 * Anyone who may change the claim can write its status. Makes the last backup there that of this state
 * of a repository, or with NULL none. True: that takes a write.
 */
bool backup_claim_correct(struct reconcile *rc, struct backup_claim *c, const struct value *state);
/* Begins an iteration like cache_with_values, which may include other repositories. */
const struct cache_row *backup_repositories_of(const struct cache_kind *repositories,
					       const char *claim_uid, struct cache_cursor *at);
/* The name of the claim's last repository of the epoch, or the one that its first will have. */
const char *backup_current_name(struct reconcile *rc, const char *claim_uid, const char *epoch);
/* The newest backup in the state of a repository; NULL = none. */
const struct value *backup_state_last(const struct value *state);
/* Makes that backup the last one in the claim's status. */
void backup_claim_set_last(struct arena *a, struct backup_claim *c, const struct value *state);
/* Completes the state, and creates the Secret. Once for each target that was read. */
void backup_repository_create(struct reconcile *rc, const struct backup_target *target,
			      const char *name, struct value *state);
/* The state of the claim's repository with the newest backup; NULL if the claim has no repository. */
const struct value *backup_newest_state(struct reconcile *rc, const struct cache_row *claim);
/* Returns why the settings of backups cannot be read, or NULL. */
const char *backup_target_read(struct reconcile *rc, struct backup_target *ret);
const char *backup_repository_name(struct arena *a, const char *claim_uid, const char *epoch);
void backup_enqueue_all(struct enqueue *e, enum controller_kind kind);

/* ---- backup_repository.c ---- */

struct backup_repository {
	struct reconcile *rc;
	const struct cache_row *row; /* The Secret. */
	struct value *secret;
	struct value state;
	struct backup_target target;
};
/* Reads the Secret, which may be NULL, but not the target. False: it is no repository. */
bool backup_repository_read(struct reconcile *rc, const struct cache_row *row,
			    struct backup_repository *ret);
/* The Secret of a claim's current repository, by the target of `r`; NULL = none. */
const struct cache_row *backup_repository_find(const struct backup_repository *r,
					       const struct cache_row *claim);
/* The claim's present settings, as far as they apply. False: it is gone or being deleted. */
bool backup_repository_claim(const struct backup_repository *r, struct backup_claim *ret);
/* Is it the one that would get the backups of its claim? */
bool backup_repository_is_current(const struct backup_repository *r);
const char *backup_successor_name(const struct backup_repository *r);
bool backup_repository_is_restoring(const struct backup_repository *r);
/* A ready node for a task without a pod, or "". */
const char *backup_repository_node(const struct backup_repository *r);
static inline int64_t backup_repository_number(const struct backup_repository *r, const char *path)
{
	return value_integer(value_path(&r->state, path));
}
void backup_repository_count(struct backup_repository *r, const char *key); /* Adds one. */
void backup_repository_save(struct backup_repository *r);

/* ---- backup_task.c ---- */

/* Is its agent recent enough for this repository? */
bool backup_task_can_run_on(const struct backup_repository *r, const struct cache_row *node);
void backup_task_add_access(const struct backup_repository *r, struct value *task);
/*
 * Starts a task on a node, or asks for it again. True: it has ended, or could not run for minutes,
 * and *ret is the answer. Otherwise the key runs again soon, and *ret may be an interim answer.
 */
bool backup_task_poll(struct backup_repository *r, const char *node, struct value task,
		      struct value *ret);
/* The same while the task cannot be started. */
bool backup_task_wait(struct backup_repository *r, const char *why, struct value *ret);
/* The same if it cannot run at all. */
bool backup_task_fail(struct backup_repository *r, const char *why, struct value *ret);

/* ---- backup_list.c ---- */

struct value backup_list_ids(const struct backup_repository *r);
const struct value *backup_list_newest(const struct backup_repository *r, bool consistent);
bool backup_list_is_full(const struct backup_repository *r, const struct backup_claim *c);
/* Adds the backup of an outcome to the state and the claim's status, and drops old ones. */
void backup_list_add(struct backup_repository *r, struct backup_claim *c,
		     const struct value *outcome);
void backup_list_drop(struct backup_repository *r, const struct value *ids);
/* Drops the extra backups that no sibling needs any more from the state. False: there are none. */
bool backup_list_drop_extras(struct backup_repository *r);

/* ---- backup_group.c ---- */

struct backup_member {
	struct backup_repository repository;
	struct backup_claim claim;
};
/* The claims that are saved as of one moment. The first is the one that was asked about. */
struct backup_group {
	const struct cache_row *pod; /* NULL: none uses the claim. */
	struct backup_member members[VOLUME_GROUP_MAX];
	size_t count;
};
void backup_group_find(const struct backup_repository *r, const struct backup_claim *c,
		       struct backup_group *ret);
/* The member whose key takes the backup; NULL if none is due. */
const struct backup_member *backup_group_driver(const struct backup_group *g);
/* Is a backup due that would save this claim too? */
bool backup_is_due_in_group(const struct backup_repository *r, const struct backup_claim *c);
bool backup_pod_has_ended(const struct cache_row *pod);
/* Unix time from which the claim needs a backup; INT64_MAX = never. */
int64_t backup_due_ms(const struct backup_repository *r, const struct backup_claim *c);

/* ---- backup_outcome.c ---- */

/* A text that changes whenever the repository records an outcome. */
const char *backup_outcome_base(const struct backup_repository *r);
/* Stores how the task of the group's first member has ended. */
void backup_outcome_commit(struct backup_group *g, const struct value *answer);
bool backup_outcome_is_pending(const struct backup_repository *r);
/* Takes the next step for a stored outcome. False: none concerns this repository. */
bool backup_outcome_settle(struct backup_repository *r, struct backup_claim *c);
enqueue_fn backup_outcome_enqueue; /* The repository, and those that it has outcomes for. */

/* ---- backup_check.c ---- */

/* Begins a check if one is due. `c` is NULL for a repository that gets no backups. */
bool backup_check_begin(struct backup_repository *r, const struct backup_claim *c);
bool backup_check_is_running(const struct backup_repository *r);
void backup_check_poll(struct backup_repository *r);
/* Takes what a backup has learned about the repository into the state. */
void backup_check_note_backup(struct backup_repository *r, const struct value *outcome);

/* ---- backup_place.c ---- */

/* The node that stores the repository. NULL: it is in the bucket or a directory. "": none is chosen yet. */
const char *backup_store_name(const struct backup_repository *r);
bool backup_store_is_gone(const struct backup_repository *r); /* Also if none is chosen. */
/* The node whose agent serves it, also from a directory. NULL: a master does. */
const char *backup_store_host(const struct backup_repository *r);
/* Why the present settings do not lead to it; NULL if they do. */
const char *backup_store_check(const struct backup_repository *r);
void backup_store_note_full(struct backup_repository *r);
bool backup_node_knows_stores(const struct cache_row *node);
/* Leaves `free_bytes` and `has_failed` zero. */
struct backup_node *backup_list_nodes(const struct backup_repository *r,
				      const struct backup_claim *c, const char *reader,
				      size_t *ret_count);
enum backup_place { PLACE_FITS, PLACE_CHANGES /* By a write. */, PLACE_NONE };
/* For a backup that the node `reader` takes. While that is "", it only tells if there can be a place. */
enum backup_place backup_place(struct backup_member *m, const char *reader);

/* ---- backup_prune.c ---- */

bool backup_prune_begin(struct backup_repository *r, const struct backup_claim *c); /* If due. */
bool backup_prune_is_running(const struct backup_repository *r);
void backup_prune_poll(struct backup_repository *r);

/* ---- backup_take.c ---- */

/* Takes a backup if one is due. False: none is in progress. */
bool backup_take(struct backup_repository *r, struct backup_claim *c);
void backup_remove_holder(struct backup_repository *r);

#endif
