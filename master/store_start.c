/* SPDX-License-Identifier: Apache-2.0 */
/* io: see store_start.h. */
#include "master/store_start.h"

#include <signal.h>
#include <unistd.h>

#include "daemon/crash/handler.h"
#include "daemon/daemon.h"
#include "master/backup/replay.h"
#include "store/idle/renewals.h"

/* Returns if a service manager will start the daemon again. Damage is no crash, so none is recorded. */
static void restart_daemon(void)
{
	if (!crash_handler_restarts())
		return;
	tgkill(getpid(), getpid(), SIGALRM); /* A confined master may not call kill(2). */
	daemon_pause(CRASH_END_WITHIN_S * UINT64_C(1000));
}

static bool is_good(const struct backup_place *place, const struct backup_series *series,
		    const struct recovery_key *key)
{
	struct replay check = { place, series, key, BACKUP_LATEST };
	scoped_err struct err *e = replay_run(&check);

	return e == NULL;
}

static const char *describe_newest_backup(struct arena *a, const struct backup_place *place,
					  const char *pki)
{
	const char *text = NULL;
	struct catalog catalog = { 0 };
	struct recovery_key key;
	scoped_err struct err *e =
		recovery_key_load(pki, &key) ?: backup_place_list(place, "", &catalog);

	for (size_t i = catalog.count; e == NULL && text == NULL && i > 0; i--) {
		const struct backup_series *s = &catalog.series[i - 1];

		if (is_good(place, s, &key))
			text = arena_printf(
				a, "The newest good backup is of %s: the series %s in '%s'",
				backup_time_text(s->last->until_ms).text,
				backup_series_name(s->last).text, place->dir);
	}
	catalog_deinit(&catalog);
	return text ?: "The data directory has no good backup";
}

static int64_t find_saved_revision(const struct backup_place *place, uint64_t member)
{
	struct catalog catalog = { 0 };
	scoped_err struct err *e =
		backup_place_list(place, backup_member_name(member).text, &catalog);
	int64_t revision = e == NULL && catalog.count > 0
				   ? catalog.series[catalog.count - 1].last->revision
				   : 0;

	catalog_deinit(&catalog);
	return revision;
}

/* No other member tells the only master that it has lost the end of its log, but its backups can. */
static struct err *compare_with_backups(struct store *store, const struct backup_place *place)
{
	struct store_status st;
	int64_t saved;

	store_status_get(store, &st);
	/* A crash in an idle period forgets renewals, which a backup may have. */
	if (st.member_count != 1 || st.applied_index < st.commit_index ||
	    (store_idle_periods_get(store).lasts && !st.doubts_log))
		return NULL;
	saved = find_saved_revision(place, st.member_id);
	if (saved <= st.revision)
		return NULL;
	return err_new(ERR_CORRUPT,
		       "the store has lost its last changes: it has revision %lld, and its own "
		       "backup %lld. Move the data directory away and run 'tripod backup restore', "
		       "or run 'tripod cluster recover' to continue without those changes",
		       (long long)st.revision, (long long)saved);
}

struct err *master_store_open(struct store_config config, const char *pki, struct store **ret)
{
	scoped_arena a = { 0 };
	const struct backup_place place = { .dir = arena_printf(&a, "%s/" BACKUP_DIRECTORY,
								config.dir) };
	struct err *e, *advised;

	config.on_damage = restart_daemon;
	e = store_open_or_repair(&config, ret) ?: compare_with_backups(*ret, &place);
	if (e == NULL || e->code != ERR_CORRUPT || config.witness)
		return e;
	advised =
		err_new(ERR_CORRUPT, "%s. %s", e->message, describe_newest_backup(&a, &place, pki));
	err_free(e);
	return advised;
}
