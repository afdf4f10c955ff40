/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State of one reconcile of a Deployment, shared by its files: what was read and decided so far.
 * ReplicaSets and the status are changed in memory and written once at the end.
 */
#ifndef CTRL_APPS_DEPLOYMENT_H
#define CTRL_APPS_DEPLOYMENT_H

#include "ctrl/conditions.h"
#include "ctrl/core/owner_refs.h"

#define DEPLOYMENT_REVISION         "deployment.kubernetes.io/revision"
#define DEPLOYMENT_REVISION_HISTORY "deployment.kubernetes.io/revision-history"
#define DEPLOYMENT_DESIRED          "deployment.kubernetes.io/desired-replicas"
#define DEPLOYMENT_MAX              "deployment.kubernetes.io/max-replicas"
#define DEPLOYMENT_ROLLBACK_TO      "deprecated.deployment.rollback.to"
#define POD_TEMPLATE_HASH           "pod-template-hash"

struct rollout_set {
	const struct cache_row *row;
	struct value *object;
	int64_t replicas; /* spec.replicas, as decided so far, */
	int64_t stored;   /* and as stored. */
	/* From its status. */
	int64_t actual, ready, available, terminating;
	bool terminating_known;
	int64_t revision; /* 0 if there is none. */
	/*
	 * Its controller has seen the stored spec.replicas: there are no more Pods than that or
	 * `actual`.
	 */
	bool observed;
	bool changed; /* Other fields than the replicas. */
	bool deleted;
};

struct rollout {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *object, *spec, *status; /* The status is modified in place. */
	struct value old_status;
	const struct event_about *about;
	const struct selector *selector;
	int64_t replicas;
	bool rolling, paused;
	bool annotated;           /* Annotations of the Deployment changed. */
	struct rollout_set *sets; /* Oldest first. */
	size_t count;
	/* Has the current template; NULL if it does not exist yet. */
	struct rollout_set *current;
};

static inline bool rollout_is_old(const struct rollout *r, const struct rollout_set *s)
{
	return s != r->current && !s->deleted;
}

/* deployment_history.c */
/* Finds `current` and updates revisions and annotations. */
void rollout_sync_revision(struct rollout *r);
/*
 * Plans the creation of the ReplicaSet for the current template; the key runs again with the
 * result.
 */
void rollout_create_current(struct rollout *r);
/*
 * Processes the result of the creation: conditions, hash collisions. Returns false if it failed;
 * then only the status is written.
 */
bool rollout_take_result(struct rollout *r);
void rollout_prune_history(struct rollout *r);

/* deployment_scale.c */
int64_t rollout_max_surge(const struct rollout *r);
int64_t rollout_max_unavailable(const struct rollout *r);
int64_t rollout_total(const struct rollout *r); /* Sum of spec.replicas. */
/*
 * The size that the current ReplicaSet may have now; `of` is its present size (0 before it exists).
 */
int64_t rollout_current_size(const struct rollout *r, int64_t of);
bool rollout_is_scaling(const struct rollout *r); /* spec.replicas was changed. */
void rollout_scale(struct rollout *r);            /* In proportion. */
bool rollout_grow(struct rollout *r); /* These functions return true if a ReplicaSet changed. */
bool rollout_shrink(struct rollout *r);
bool rollout_set_all_old_to_zero(struct rollout *r);
bool rollout_set_replicas(struct rollout *r, struct rollout_set *s, int64_t replicas);
/* Sets the annotations desired-replicas and max-replicas. Returns true if they changed. */
bool rollout_annotate_size(const struct rollout *r, struct value *set);
void rollout_write_sets(struct rollout *r);

/* deployment_status.c */
bool rollout_has_deadline(const struct rollout *r);
void rollout_progressing(struct rollout *r, const char *status, const char *reason,
			 const char *message);
bool rollout_complete(const struct rollout *r); /* According to the stored status. */
void rollout_pause_conditions(struct rollout *r);
/* Updates the counts and the condition Available; rollout_status also updates the others. */
void rollout_count_status(struct rollout *r);
void rollout_status(struct rollout *r);
void rollout_write_status(struct rollout *r);

#endif
