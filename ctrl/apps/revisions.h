/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ControllerRevisions: the history of pod templates of a DaemonSet or StatefulSet
 * (pkg/controller/history). Pure.
 */
#ifndef CTRL_APPS_REVISIONS_H
#define CTRL_APPS_REVISIONS_H

#include "ctrl/core/owner_refs.h"

/* Label of Pods and of a DaemonSet's revisions. */
#define REVISION_HASH "controller-revision-hash"

struct revision {
	const struct cache_row *row;
	struct value *object;
	int64_t number;
	const char *hash; /* From its labels. */
};

struct revisions {
	struct reconcile *rc;
	const struct cache_row *owner;
	enum controller_kind kind;
	const struct selector *selector; /* Selector of the owner. */
	struct value *object;   /* The owner; collisionCount in its status may be increased. */
	struct revision *items; /* Sorted by number. */
	size_t count;
	struct revision *update; /* The revision of the current template. */
};

/*
 * Finds and adopts existing revisions, also those of an earlier owner (--cascade=orphan), so that
 * Pods of an unchanged template are kept. The caller sets rc, owner, kind, selector and object. If
 * the current template has no revision yet, plans its creation and a rerun and returns false; then
 * the caller only writes the status, if it changed.
 */
bool revisions_sync(struct revisions *r);
/* Finds a revision by name, or returns NULL. */
struct revision *revisions_find(const struct revisions *r, const char *name);
/* Returns the pod template of a revision, in the arena. NULL if its data is invalid. */
struct value *revisions_template(struct arena *a, const struct revision *revision);
/*
 * Plans the deletion of the oldest revisions beyond spec.revisionHistoryLimit, except those that
 * are in use.
 */
void revisions_prune(struct revisions *r,
		     bool (*is_in_use)(void *data, const struct revision *revision), void *data);

#endif
