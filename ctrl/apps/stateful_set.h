/* SPDX-License-Identifier: Apache-2.0 */
/* State of one reconcile of a StatefulSet, shared by its files. */
#ifndef CTRL_APPS_STATEFUL_SET_H
#define CTRL_APPS_STATEFUL_SET_H

#include "ctrl/apps/revisions.h"
#include "ctrl/conditions.h"

#define STATEFUL_POD_NAME "statefulset.kubernetes.io/pod-name"
#define POD_INDEX         "apps.kubernetes.io/pod-index"

struct stateful {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *object, *spec, *status;
	struct value old_status;
	const struct event_about *about;
	struct revisions revisions;
	struct revision *current, *update;
	int64_t replicas, start, min_ready_s;
	bool parallel;
	/* persistentVolumeClaimRetentionPolicy: whenDeleted and whenScaled are Delete. */
	bool delete_with_set, delete_when_scaled;
	struct selector *selector;
	struct claims pods; /* All Pods of the set. */
	/* Pods by ordinal - start, NULL if missing; limited to what this run can process. */
	const struct cache_row **slots;
	int64_t slot_count;
	/* Pods beyond the last ordinal, in descending order. */
	const struct cache_row **condemned;
	size_t condemned_count;
	int64_t current_replicas;
};

const char *stateful_pod_revision(struct stateful *s, const struct cache_row *pod);

/* stateful_set_pod.c */
const char *stateful_pod_name(struct stateful *s, int64_t ordinal);
/* The ordinal in the name of a Pod; -1 if it does not belong to this set. */
int64_t stateful_ordinal(const char *set, const char *pod);
/* For an ordinal without a Pod of the set: whether another Pod, such as a relabeled one, has the name. */
bool stateful_name_is_taken(struct stateful *s, int64_t ordinal);
/* Plans the creation of a Pod, after its claims. */
void stateful_create(struct stateful *s, int64_t ordinal);
void stateful_delete(struct stateful *s, const struct cache_row *pod);
/* Restores the identity labels of a Pod. */
void stateful_fix_identity(struct stateful *s, const struct cache_row *pod, int64_t ordinal);
void stateful_report_update(struct stateful *s, struct plan_op *op, const struct cache_row *pod);

/* stateful_set_claim.c */
void stateful_read_retention(struct stateful *s);
/*
 * Plans the creation of missing claims. Returns an error message if the Pod cannot be created,
 * otherwise NULL.
 */
const char *stateful_create_claims(struct stateful *s, int64_t ordinal);
/* False: no claim is created, because of LIMIT_COPIED_LABEL_BYTES. */
bool stateful_claims_fit(const struct stateful *s);
/* Adds a volume for each claim to the spec of the Pod. */
void stateful_add_volumes(struct stateful *s, struct value *pod_spec, int64_t ordinal);
bool stateful_claims_are_stale(struct stateful *s, int64_t ordinal);
/*
 * Plans updates of the claims' owners as the retention policy requires. Returns the last operation,
 * or NULL if the owners are correct.
 */
struct plan_op *stateful_fix_claims(struct stateful *s, const struct cache_row *pod);

#endif
