/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the controllers of VolumeSnapshots share (docs/internals/ctrl/snapshot-api.md). Names, finalizers and
 * annotations are those of Kubernetes' snapshot controller, which may run beside them. Pure.
 */
#ifndef CTRL_VOLUME_SNAPSHOT_SNAPSHOTS_H
#define CTRL_VOLUME_SNAPSHOT_SNAPSHOTS_H

#include "ctrl/volume/snapshot/fill.h"

#define SNAPSHOT_CONTROLLER     "replicated-snapshot-controller"
#define SNAPSHOT_GROUP          "snapshot.storage.k8s.io"
#define SNAPSHOT_PREFIX         "snapshot.storage.kubernetes.io/"
#define SNAPSHOT_CONTENT_PREFIX "snapcontent-" /* The uid of the VolumeSnapshot follows. */

#define SNAPSHOT_CLAIM_FINALIZER   SNAPSHOT_PREFIX "pvc-as-source-protection"
#define SNAPSHOT_CONTENT_FINALIZER SNAPSHOT_PREFIX "volumesnapshotcontent-bound-protection"
#define SNAPSHOT_DEFAULT_NOTE      SNAPSHOT_PREFIX "is-default-class"
/* Of a VolumeSnapshotContent: its VolumeSnapshot no longer needs it. */
#define SNAPSHOT_RELEASED_NOTE SNAPSHOT_PREFIX "volumesnapshot-being-deleted"

/* The function `needs` of these controllers. They run while any of the three kinds is defined. */
bool snapshot_needs(struct cache_kind *const *kinds, enum controller_kind kind);
/* Whether objects may be deleted only because a definition is. */
bool snapshot_api_is_ending(struct reconcile *rc);

/* For these three functions, a kind without a definition has no objects. ns NULL: all objects. */
const struct cache_row *snapshot_first(struct cache_kind *const *kinds, enum controller_kind kind,
				       const char *ns, struct cache_cursor *at);
const struct cache_row *snapshot_find(struct reconcile *rc, enum controller_kind kind,
				      const char *ns, const char *name);
struct value *snapshot_decode(struct reconcile *rc, enum controller_kind kind, const char *ns,
			      const char *name);

/* The objects may be NULL. */
const char *snapshot_claim_name(struct arena *a, const struct value *snapshot); /* "" = none. */
const char *snapshot_content_name(struct arena *a, const struct value *snapshot);
const char *snapshot_handle(struct arena *a, const struct value *content); /* "" = none yet. */
bool snapshot_content_is_replicated(const struct value *content);
/* Of a PersistentVolume. One without any CSI driver gets its error from these controllers. */
bool snapshot_has_other_driver(const struct value *volume);
/* The content names the snapshot; the second function also compares the uid. */
bool snapshot_is_named(const struct value *snapshot, const struct value *content);
bool snapshot_is_bound(const struct value *snapshot, const struct value *content);

/* status.error for `e`; null for NULL. It keeps the time of `old` if the message is the same. */
struct value snapshot_make_error(struct reconcile *rc, const struct value *old,
				 const struct err *e);

/*
 * Writes one member of an object, such as "status", by a merge patch with the row's revision as a
 * precondition. So a plan can write each object only once. NULL: the patch would change nothing.
 */
struct plan_op *snapshot_patch(struct reconcile *rc, const struct cache_row *row,
			       const char *member, struct value changes);
/* Changes `changes` of the object's metadata so that the object has the finalizer, or lacks it. */
void snapshot_set_finalizer(struct arena *a, const struct value *object, struct value *changes,
			    const char *finalizer, bool is_wanted);

#endif
