/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the objects that a controller manages (Kubernetes' ControllerRefManager). Objects without a
 * controller that match the selector are adopted; managed objects that no longer match are
 * released. Pure.
 */
#ifndef CTRL_CORE_OWNER_REFS_H
#define CTRL_CORE_OWNER_REFS_H

#include "api/machinery/selector.h"
#include "ctrl/core/controller.h"

struct owner {
	const struct cache_row *row;
	enum controller_kind kind;
	/* NULL matches everything. */
	const struct selector *selector;
	/* Other objects are neither adopted nor released. NULL accepts all. */
	bool (*may_claim)(const struct owner *o, const struct cache_row *row);
	/* Added to adopted objects. May be NULL. */
	const char *finalizer;
};

struct claims {
	const struct cache_row **rows; /* In the arena. */
	size_t count;
};

/*
 * Returns the objects of kind `of` that the owner controls, including those that the plan adopts.
 */
void owner_refs_claim(struct reconcile *rc, const struct owner *o, enum controller_kind of,
		      struct claims *ret);
/* An ownerReference with controller and blockOwnerDeletion set, for a new object. */
void owner_refs_add(struct arena *a, struct value *meta, const struct cache_row *owner,
		    enum controller_kind kind);
struct value owner_refs_value(struct arena *a, const struct cache_row *owner,
			      enum controller_kind kind);
/* The involved object of an event. */
const struct event_about *owner_refs_about(struct arena *a, const struct cache_row *row,
					   enum controller_kind kind);
bool owner_refs_match(const struct selector *s, const struct cache_row *row, struct arena *scratch);
/* Reads spec.selector of an owner of this kind. */
struct err *owner_refs_selector(struct arena *a, enum controller_kind kind,
				const struct value *object, struct selector **ret);
/* Enqueues the controllers of old and row, if they are of this kind and in the cache. */
void owner_refs_enqueue(struct enqueue *e, enum controller_kind kind, const struct cache_row *old,
			const struct cache_row *row);
/*
 * Like owner_refs_enqueue. If the object lost its controller or its labels changed, also enqueues
 * all owners whose selectors match, since one of them may adopt it.
 */
void owner_refs_enqueue_claimants(struct enqueue *e, enum controller_kind kind,
				  const struct cache_row *old, const struct cache_row *row);

#endif
