/* SPDX-License-Identifier: Apache-2.0 */
/* Functions for Pods that the workload controllers share. Pure. */
#ifndef CTRL_PODS_H
#define CTRL_PODS_H

#include "ctrl/core/owner_refs.h"

/* controller.IsPodActive: neither finished nor being deleted. */
bool pod_is_active(const struct cache_row *pod);
bool pod_is_ended(const struct cache_row *pod); /* Succeeded or Failed. */
/* controller.IsPodTerminating: being deleted, but not finished. */
bool pod_is_terminating(const struct cache_row *pod);
/* Whether a terminating Pod with fencing may still run. No successor may be created meanwhile. */
bool pod_awaits_fencing(const struct cache_row *pod);
/* The number of such Pods that an owner has. */
int64_t pods_awaiting_fencing(struct reconcile *rc, const struct cache_row *owner);
/*
 * Whether the Pod would be available by the last report of its node. Masters mark a Pod as not ready
 * two seconds after its machine falls silent, and that is no reason to delete the Pod.
 */
bool pod_is_healthy_by_its_node(const struct cache_row *pod, int64_t min_ready_s, int64_t now_ms);
/*
 * True if the Pod has been ready for min_ready_s. Otherwise *next_ms is lowered to the time until
 * it will be; next_ms may be NULL.
 */
bool pod_is_available(const struct cache_row *pod, int64_t min_ready_s, int64_t now_ms,
		      uint64_t *next_ms);

/*
 * Creates a Pod from a template (controller.GetPodFromTemplate), owned by `owner`. If name is NULL,
 * it is generated from the owner's name.
 */
struct value pod_from_template(struct reconcile *rc, const struct value *pod_template,
			       const struct cache_row *owner, enum controller_kind kind,
			       const char *name);

/*
 * True if the selector matches the new object. A selector may require another value for a label
 * that the controller sets itself (controller-revision-hash). Kubernetes then creates objects
 * without end.
 */
bool pod_is_selected(const struct selector *s, const struct value *object);
#define POD_NOT_SELECTED                                                                           \
	"the selector requires another value for a label that the controller sets itself"

/* The toleration of a Pod or template for unreachable nodes; NULL = none. */
const struct value *pod_unreachable_toleration(struct arena *a, const struct value *pod,
					       const char *effect);
#define DEFAULT_TOLERATION_S 300 /* Of the admission plugin DefaultTolerationSeconds. */
/* Whether Pods of several nodes may use a PersistentVolumeClaim, which may be NULL. */
bool pod_claim_is_shared(const struct value *claim);

/* Sets the condition DisruptionTarget and deletes the Pod. The texts must need no escaping in JSON. */
void pod_evict(struct reconcile *rc, const struct cache_row *pod, const char *reason,
	       const char *message);
/* How many Pods a run creates from the template in `holder`: at least one, at most `burst`. */
size_t pod_burst(const struct cache_row *holder, size_t burst);

/*
 * Enqueues the objects of kind k that select the Pod before or after a change (as in enqueue_fn), such
 * as its Services. `read` is for struct selector_key: it returns one label that the object's selector
 * requires, as the encoded entry of the map, POD_ANY_LABEL if it requires none, or nothing if it matches
 * no Pod. So only objects are compared that require a label which the Pod has.
 */
typedef struct bytes pod_label_fn(struct bytes stored, struct bytes unused);
typedef bool pod_selects_fn(const struct cache_row *object, const struct cache_row *pod);
void pod_enqueue_selecting(struct enqueue *e, const struct cache_kind *k,
			   const struct cache_row *old, const struct cache_row *row,
			   pod_label_fn *read, pod_selects_fn *selects);
#define POD_ANY_LABEL BYTES("*", 1)

/*
 * Sorts the Pods that should be deleted first to the front (controller.ActivePodsWithRanks).
 * `related` are the Pods that count as neighbours on a node. It is NULL for a Job, whose Pods are
 * not spread: the newest go first, since they have done the least work (controller.ActivePods).
 */
void pods_rank(struct arena *a, const struct cache_row **pods, size_t count,
	       const struct claims *related, int64_t now_ms);

#endif
