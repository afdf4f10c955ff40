/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the two files that only the data directory of a witness has.
 *
 *   witness       empty. A master that took the state of a witness for its own would serve and
 *                 send an empty store, so neither opens the directory of the other.
 *   for-masters   the last snapshot that a leader sent, unchanged. It is sent on to a master that
 *                 needs entries from before the log, and deleted when no master can need it.
 *
 * A received snapshot gets that name before Raft sees it. So the log never begins after a snapshot
 * that a crash has lost.
 */
#include <stdio.h>

#include "base/log.h"
#include "store/database/database.h"
#include "store/repair/repair.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define SNAPSHOT_FILE "for-masters"

struct err *witness_dir_check(struct store *s)
{
	bool marked;

	TRY(disk_find_file(s->disk, STORE_WITNESS_FILE, false, &marked));
	if (marked == s->config.witness)
		return NULL;
	if (s->meta.formed != WAL_NEW)
		return err_new(ERR_CONFLICT,
			       "this is the data directory of a %s, which a %s cannot use: move "
			       "it away, the member then joins under a new id",
			       marked ? "witness" : "master", marked ? "master" : "witness");
	return marked ? s->disk->ops->unlink(s->disk, STORE_WITNESS_FILE)
		      : disk_find_file(s->disk, STORE_WITNESS_FILE, true, &marked);
}

/* ---- the snapshot ---- */

static void forget_snapshot(struct store *s)
{
	blob_unref(s->witness.snapshot.conf);
	s->witness.snapshot = (struct state_snapshot){ 0 };
}

struct err *witness_snapshot_drop(struct store *s)
{
	forget_snapshot(s);
	return s->disk->ops->unlink(s->disk, SNAPSHOT_FILE);
}

struct err *witness_snapshot_open(struct store *s)
{
	struct state_snapshot *sn = &s->witness.snapshot;
	struct database_meta meta = { 0 };
	struct err *e;
	bool found;

	forget_snapshot(s);
	TRY(disk_find_file(s->disk, SNAPSHOT_FILE, false, &found));
	if (!found)
		return NULL;
	snprintf(sn->path, sizeof(sn->path), "%s/" SNAPSHOT_FILE, s->config.dir);
	e = database_describe_copy(sn->path, s->environment.sqlite_vfs, &meta, &sn->size);
	if (e == NULL && meta.conf == NULL)
		e = err_new(ERR_CORRUPT, "it has no configuration");
	/* The file may be intact, and have the only copy of some entries. */
	if (e != NULL && (e->code == ERR_IO || e->code == ERR_NOT_FOUND || e->code == ERR_NO_SPACE))
		return e;
	if (e != NULL) {
		log_warn("the snapshot for the masters is damaged, setting it aside", LOG_ERR(e));
		err_free(e);
		return s->disk->ops->rename(s->disk, SNAPSHOT_FILE,
					    STORE_ASIDE_PREFIX SNAPSHOT_FILE);
	}
	sn->index = meta.applied_index;
	sn->term = meta.applied_term;
	sn->conf_index = meta.conf_index;
	sn->conf = meta.conf;
	return NULL;
}

static struct err *replace_snapshot(struct store *s, const char *name)
{
	TRY(s->disk->ops->rename(s->disk, name, SNAPSHOT_FILE));
	return witness_snapshot_open(s);
}

struct err *witness_snapshot_keep(struct store *s, const char *name, uint64_t index)
{
	struct err *e;

	if (s->snapshots_out > 0)
		return err_new(ERR_CONFLICT, "the witness is sending a snapshot");
	if (index < s->witness.snapshot.index)
		return err_new(ERR_CONFLICT, "the witness has a newer snapshot");
	e = replace_snapshot(s, name);
	if (e != NULL)
		store_fail(s, err_wrap(e, "cannot keep a snapshot"));
	if (s->failed || s->witness.snapshot.index != index)
		return err_new(ERR_CORRUPT, "the snapshot does not match its header");
	log_info("keeping a snapshot for the masters", LOG_UINT("index", index),
		 LOG_INT("bytes", s->witness.snapshot.size));
	return NULL;
}
