/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: removes the finalizer that keeps a claim while a snapshot of it is taken. A key is a claim.
 * [fields: unchecked]
 */
#include "ctrl/controllers.h"
#include "ctrl/volume/snapshot/snapshots.h"

static bool is_needed(struct reconcile *rc)
{
	struct cache_cursor at;

	for (const struct cache_row *s =
		     snapshot_first(rc->kinds, KIND_VOLUME_SNAPSHOT, rc->ns, &at);
	     s != NULL; s = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *snapshot;

		if (s->deleting || !provisioner_mentions(s, rc->name))
			continue;
		snapshot = cache_read(&a, s);
		if (strcmp(snapshot_claim_name(&a, snapshot), rc->name) == 0 &&
		    value_path(snapshot, "status.creationTime") == NULL)
			return true;
	}
	return false;
}

static struct err *snapshot_protection_reconcile(struct reconcile *rc)
{
	struct value *claim = provisioner_read(rc, KIND_PERSISTENT_VOLUME_CLAIM, rc->ns, rc->name);
	const struct value *volume =
		provisioner_read(rc, KIND_PERSISTENT_VOLUME, "",
				 value_cstr(rc->arena, value_path(claim, "spec.volumeName")));

	/* An installed controller also protects claims whose snapshots only fail. */
	if (metadata_has_finalizer(claim, SNAPSHOT_CLAIM_FINALIZER) &&
	    !snapshot_has_other_driver(volume) && !is_needed(rc))
		provisioner_remove_finalizer(rc, KIND_PERSISTENT_VOLUME_CLAIM, claim,
					     SNAPSHOT_CLAIM_FINALIZER);
	return NULL;
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (row != NULL && provisioner_mentions(row, SNAPSHOT_CLAIM_FINALIZER))
		enqueue_self(e, old, row);
}

static void enqueue_of_snapshot(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	scoped_arena a = { 0 };

	if (old != NULL)
		enqueue_of_claim(e, NULL,
				 cache_get(e->kinds[KIND_PERSISTENT_VOLUME_CLAIM], old->ns,
					   snapshot_claim_name(&a, cache_read(&a, old))));
}

/* It goes on without definitions, whose removal may leave finalizers behind. */
static bool needs_kind(struct cache_kind *const *kinds, enum controller_kind kind)
{
	return kind != KIND_VOLUME_SNAPSHOT || snapshot_needs(kinds, kind);
}

const struct controller snapshot_protection_controller = {
	.name = SNAPSHOT_CONTROLLER,
	.account = SNAPSHOT_CONTROLLER,
	.watches = { { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim },
		     { KIND_VOLUME_SNAPSHOT, enqueue_of_snapshot },
		     { KIND_PERSISTENT_VOLUME, NULL } },
	.needs = needs_kind,
	.backoff_ms_max = 60000,
	.reconcile = snapshot_protection_reconcile,
};
