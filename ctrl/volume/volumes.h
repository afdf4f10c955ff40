/* SPDX-License-Identifier: Apache-2.0 */
/* PersistentVolumes and their claims, shared by the files of the binder. Pure. */
#ifndef CTRL_VOLUME_VOLUMES_H
#define CTRL_VOLUME_VOLUMES_H

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "ctrl/conditions.h"
#include "ctrl/core/owner_refs.h"

#define BIND_COMPLETED            "pv.kubernetes.io/bind-completed"
#define BOUND_BY_BINDER           "pv.kubernetes.io/bound-by-controller"
#define PROVISIONED_BY            "pv.kubernetes.io/provisioned-by"
#define VOLUME_DEFAULT_CLASS_NOTE "storageclass.kubernetes.io/is-default-class"

static inline const struct value *volume_note(const struct value *object, const char *key)
{
	return metadata_annotation(object, key);
}

/* volume_match.c */
/* The storage class of a claim or volume; "" for none. */
const char *volume_class(struct arena *a, const struct value *object);
bool volume_class_is_default(const struct value *storage_class);
/* True if claimRef refers to this claim. Without a uid the volume is only reserved. */
bool volume_is_for(const struct value *volume, const struct cache_row *claim);
/* Returns the reason why the claim cannot use the volume that it requests by name, or NULL. */
const char *volume_mismatch(struct arena *a, const struct value *volume, const struct value *claim);
bool volume_mode_differs(const struct value *volume, const struct value *claim);
/*
 * Finds the best volume for the claim. With `delayed` only a volume that already refers to it. *ret
 * may be NULL.
 */
struct err *volume_find(struct reconcile *rc, const struct cache_row *row,
			const struct value *claim, bool delayed, const struct cache_row **ret);

/* Compares the classes without decoding the objects; may return true for different ones. */
bool volume_may_be_of_class(const struct cache_row *volume, const struct cache_row *claim);

/* volume_users.c */
enum claim_use { CLAIM_UNUSED, CLAIM_NAMED, CLAIM_EPHEMERAL /* Created for the Pod. */ };
enum claim_use volume_use(const struct cache_row *pod, const char *claim);
/*
 * podIsShutDown: the containers have stopped, or need not be waited for; only finalizers are left.
 */
bool volume_pod_is_shut_down(const struct cache_row *pod);
/*
 * Adds the names of the claims that a Pod (its stored message) protects: those that it uses after
 * it was bound. The claim of an ephemeral volume is not protected if only finalizers of the Pod are
 * left, since these may wait for the claim (foreground deletion). Names are borrowed from the
 * message or the arena; the values of the map have no meaning.
 */
void volume_claims_held(struct arena *a, struct bytes pod, struct map *held);
/* Likewise, but also for a Pod without a node. */
void volume_claims_named(struct arena *a, struct bytes pod, struct map *held);
/* The same for all Pods of a list, from the result of a plan. */
struct err *volume_claims_held_in_list(struct arena *a, struct bytes list,
				       struct map *held) MUST_CHECK;

/* volume_phase.c: reconciles a volume. */
void volume_reconcile(struct reconcile *rc, const char *name);
/* Sets the phase in the status of a volume. Returns false if it is unchanged. */
bool volume_set_phase(struct arena *a, struct value *volume, const char *phase,
		      const char *message);
/* True once a live read, which it plans, has confirmed that the claim of this claimRef is gone. */
bool volume_claim_is_gone(struct reconcile *rc, const struct value *ref);
struct plan_op *volume_unbind(struct reconcile *rc, struct value *volume);

/* volume_recycle.c: for a released volume with the policy Recycle. */
void volume_recycle(struct reconcile *rc, const struct cache_row *row, struct value *volume);
/* The pod that erases a volume, and the name of the volume that a pod erases. NULL = none. */
const struct cache_row *volume_recycler(struct reconcile *rc, const char *volume);
const char *volume_recycled_by(const struct cache_row *pod);
/* Deletes a pod that the volume (NULL = deleted) no longer asks for. True while there is one. */
bool volume_remove_old_recycler(struct reconcile *rc, const char *name, const struct value *volume);

#endif
