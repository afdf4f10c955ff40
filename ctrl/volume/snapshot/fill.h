/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A fill copies the data of one ReplicatedVolume, the source, into a new one, the target. Snapshots,
 * clones and restored volumes are made this way (docs/internals/ctrl/snapshot-api.md). Pure.
 */
#ifndef CTRL_VOLUME_SNAPSHOT_FILL_H
#define CTRL_VOLUME_SNAPSHOT_FILL_H

#include "api/machinery/tripod/filled_volume.h"
#include "ctrl/volume/replicated/replicated.h"

struct fill_source {
	const char *name;
	const char *content; /* See FILL_CONTENT_NOTE. */
	const struct value *object;
	int64_t bytes; /* Its present size. */
};

static inline bool fill_is_pending(const struct cache_row *record)
{
	return cache_has_label(record, FILL_SOURCE_LABEL, NULL);
}

static inline bool fill_is_snapshot(const struct cache_row *record)
{
	return cache_has_label(record, SNAPSHOT_NAMESPACE_LABEL, NULL);
}

/* ---- fill.c, for the controllers of claims and snapshots ---- */

/* The target for the claim or VolumeSnapshot with this uid, unless it is being deleted; NULL = none. */
const struct cache_row *fill_find_target(const struct cache_kind *records, const char *uid);
/* The PersistentVolume of a bound claim, if it is a replicated one. */
struct err *fill_find_volume(struct reconcile *rc, const char *ns, const char *claim,
			     const struct value **ret) MUST_CHECK;
struct err *fill_read_volume(struct reconcile *rc, const struct value *volume,
			     struct fill_source *ret) MUST_CHECK;
struct err *fill_read_snapshot(struct reconcile *rc, const char *handle,
			       struct fill_source *ret) MUST_CHECK;
/* Makes a new ReplicatedVolume a target, with the name PREFIX-UID-xxxxx. */
void fill_prepare_target(struct reconcile *rc, struct value *object, const char *prefix,
			 const char *uid, const struct fill_source *source);

/* ---- fill.c, for the controller of ReplicatedVolumes ---- */

/* Sets `has_targets`, `is_read` and `source`. */
void fill_read_situation(struct reconcile *rc, const struct replicated_record *r,
			 struct replicated_situation *s);
/* Completes a pending target, or deletes one that cannot be completed. True if it plans either. */
bool fill_end(struct reconcile *rc, const struct cache_row *row, const struct replicated_record *r,
	      const struct replicated_situation *s, const struct event_about *about);
/* Enqueues a ReplicatedVolume with its source and its targets. */
enqueue_fn fill_enqueue_related;

/* ---- data_source.c ---- */

/* spec.dataSourceRef or spec.dataSource of a claim; NULL = none. */
const struct value *data_source_of(const struct value *claim);
bool data_source_is_claim(const struct value *ref);
bool data_source_is_snapshot(const struct value *ref);
/* Checks that the claim may have its source's data. Snapshots need the caches of their kinds. */
struct err *data_source_read(const struct provision *p, struct fill_source *ret) MUST_CHECK;

#endif
