/* SPDX-License-Identifier: Apache-2.0 */
/* io: see takeover.h. It edits a database that no master has yet, and that an error discards. */
#include "cli/backups/takeover.h"

#include <stdio.h>

#include "api/machinery/value.h"
#include "api/server/auth/removed.h"
#include "api/server/hold.h"
#include "base/os/system_clock.h"
#include "master/renewals.h"
#include "store/database/database_edit.h"

struct extension {
	struct arena arena;
	struct value leases; /* The new stored values by key. */
};

static struct err *note_lease(void *data, const struct database_row *row)
{
	struct extension *x = data;
	scoped_buf extended = { 0 };

	if (master_renewals(false).extend(row->key, row->value, system_wall_ms(), &extended))
		value_set(&x->arena, &x->leases, arena_text(&x->arena, row->key),
			  value_text(BYTES(arena_dup(&x->arena, extended.data, extended.len),
					   extended.len)));
	return NULL;
}

/*
 * Backups and the database lack renewals, so a Lease would look expired while its holder still leads.
 * The last renewal was before the masters stopped, so the present time covers it.
 */
static struct err *extend_leases(struct database_edit *store)
{
	struct extension x = { .leases = value_object() };
	struct err *e = database_edit_each(store, note_lease, &x);

	for (size_t i = 0; e == NULL && i < value_member_count(&x.leases); i++) {
		const struct member *lease = value_member_at(&x.leases, i);

		e = database_edit_put(store, arena_text(&x.arena, member_key(lease)),
				      value_bytes(&lease->value));
	}
	arena_deinit(&x.arena);
	return e;
}

/* The restored master would refuse its own agent. */
static struct err *check_node_name(struct database_edit *store, const char *name)
{
	scoped_arena a = { 0 };
	struct bytes record;

	TRY(database_edit_get(store, arena_printf(&a, REMOVED_NODES_PREFIX "%s", name), &a,
			      &record));
	if (record.data == NULL)
		return NULL;
	return err_new(ERR_CONFLICT,
		       "the cluster has removed a node named %s, and refuses that name: choose "
		       "another '--name'",
		       name);
}

static struct err *edit_store(const struct takeover *t, struct database_edit *store)
{
	const int64_t revision = database_edit_revision(store);

	if (t->node != NULL)
		TRY(check_node_name(store, t->node));
	TRY(extend_leases(store));
	if (t->when == TAKEOVER_LATER)
		TRY(database_edit_put(store, HOLD_KEY, BYTES_STR(HOLD_AFTER_RESTORE)));
	if (t->when == TAKEOVER_NOW) {
		/* The backup may be that of a held cluster. */
		TRY(database_edit_put(store, HOLD_KEY, BYTES_STR("")));
		TRY(database_edit_put(store, BACKUP_LINEAGE_KEY, BYTES_STR("primary")));
	}
	return database_edit_revision(store) != revision ? database_edit_commit(store) : NULL;
}

struct err *takeover_prepare(void *data, const char *database)
{
	struct takeover *t = data;
	struct database_edit *store;
	struct err *e;

	TRY(restore_review_run(&t->review, database));
	TRY(database_edit_begin_file(database, t->review.pki, &store));
	e = edit_store(t, store);
	t->review.revision = database_edit_revision(store);
	database_edit_free(store);
	return e;
}

void takeover_explain_hold(void)
{
	printf("The cluster is held, as for a rehearsal: it serves its API, but no node, and\n"
	       "leaves the bucket and the virtual IP alone. If it replaces the original cluster,\n"
	       "run this while its master runs:\n\n  tripod cluster release\n\n");
}
