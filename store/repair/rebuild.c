/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: replaces a damaged database by the state in memory, where no other master can replace it.
 *
 *   damage -> STORE_REBUILT_FILE -> the process ends -> next start: still damaged? -> state.db
 *
 * No write is lost: a write is acknowledged after it was applied, and the log stays. Old revisions
 * are not in memory, so they count as compacted. Members must agree on that, so only a sole member
 * continues with the file by itself. Of any other, a recovery uses it.
 */
#include "base/log.h"
#include "store/repair/repair.h"
#include "store/state_impl.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define PARTIAL_FILE STORE_TEMPORARY_PREFIX "rebuilt"

static struct err *save_state(struct store *s)
{
	scoped_free char *path = mem_printf("%s/" PARTIAL_FILE, s->config.dir);
	struct database_meta meta = state_database_meta(s->state);

	meta.compact_revision = meta.revision;
	TRY(database_rebuild(path, s->environment.sqlite_vfs, &s->state->machine, meta));
	return s->disk->ops->rename(s->disk, PARTIAL_FILE, STORE_REBUILT_FILE);
}

static bool can_be_replaced(const struct store *s)
{
	struct store_status st;

	store_status_get(s, &st);
	return s->config.witness || st.member_count == 0 ||
	       store_has_majority_without(&st, st.member_id);
}

void rebuild_and_fail(struct store *s, struct err *e)
{
	scoped_err struct err *failure = NULL;

	if (!s->failed && e->code == ERR_CORRUPT && s->snapshot_in == NULL && !can_be_replaced(s)) {
		log_error("the database is damaged, saving the state from memory", LOG_ERR(e));
		failure = save_state(s);
	}
	if (failure != NULL)
		log_error("cannot save the state", LOG_ERR(failure));
	store_fail(s, e);
}

struct rebuilt {
	bool exists;
	bool is_of_sole_member; /* False also if it is damaged. */
	uint64_t index;
};

static struct err *read_rebuilt(struct disk *disk, const char *dir, const char *vfs,
				struct rebuilt *ret)
{
	scoped_free char *path = mem_printf("%s/" STORE_REBUILT_FILE, dir);
	struct database_meta meta = { 0 };
	struct conf conf = { 0 };
	struct err *e;
	int64_t size;

	*ret = (struct rebuilt){ 0 };
	TRY(disk_find_file(disk, STORE_REBUILT_FILE, false, &ret->exists));
	if (!ret->exists)
		return NULL;
	e = database_describe_copy(path, vfs, &meta, &size)
		    ?: conf_decode(blob_bytes(meta.conf), &conf);
	blob_unref(meta.conf);
	ret->is_of_sole_member = e == NULL && conf.count == 1;
	ret->index = meta.applied_index;
	if (e == NULL || e->code != ERR_CORRUPT)
		return e;
	err_free(e);
	return NULL;
}

/* After a wrong read, or damage in SQLite's own log, the old database opens and keeps its history. */
struct err *rebuild_check_unneeded(struct store *s)
{
	struct rebuilt r;

	TRY(read_rebuilt(s->disk, s->config.dir, s->environment.sqlite_vfs, &r));
	if (r.is_of_sole_member && r.index > wal_last(s->wal))
		return err_new(ERR_CORRUPT, "the database has lost applied entries");
	return r.exists ? s->disk->ops->unlink(s->disk, STORE_REBUILT_FILE) : NULL;
}

struct err *rebuild_install(struct disk *disk, const char *dir, const char *damage,
			    bool *ret_installed)
{
	struct rebuilt r;

	TRY(read_rebuilt(disk, dir, NULL, &r));
	*ret_installed = r.is_of_sole_member;
	if (!r.is_of_sole_member)
		return NULL;
	log_warn(
		"replacing the damaged database by the saved state, without the history of changes",
		LOG_STR("damage", damage));
	return damage_replace_database(disk, damage);
}
