/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod backup restore` and `tripod cluster recover` turn the data directory of one master into a new
 * cluster with one member, from a backup or from its own data. The others join with empty
 * directories. Without a configuration, `restore` sets up the whole machine (cli/backups/machine.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/address.h"
#include "base/log.h"
#include "cli/backups/machine.h"
#include "cli/backups/takeover.h"
#include "daemon/config/config.h"
#include "base/os/file.h"
#include "daemon/data_dir.h"
#include "daemon/ownership.h"
#include "store/encryption/vault.h"
#include "store/database/backup.h"
#include "store/repair/repair.h"
#include "cli/grammar/confirm.h"
#include "daemon/client/terminal.h"

#define PEERS_MS 2500 /* Members that the configuration lacks connect within a second. */

static void print_next_steps(const struct config *c)
{
	printf("%s is now a cluster with one member. Stop the other masters, and start this one; "
	       "then start them with empty data directories:\n",
	       c->name);
	for (size_t i = 0; i < c->master_count; i++) {
		if (&c->masters[i] != c->self)
			printf("  %s (%s)\n", c->masters[i].name, c->masters[i].address);
	}
	printf("A witness needs an empty data directory too.\n"
	       "Move the old directories away, and delete them only when the cluster works: they "
	       "may\n"
	       "have later changes and the only copies of backups.\n");
}

static struct err *probe_peers(const struct config *c, struct majority_probe *ret)
{
	scoped_arena a = { 0 };
	struct store_peer_config peers[CONFIG_MASTERS_MAX];
	const struct store_config config = {
		.name = c->name,
		.cluster = c->cluster,
		.dir = c->dir,
		.peers = peers,
		.peer_count = c->master_count,
		.peer_listen = arena_address(&a, c->self->listen, c->peer_port),
		.peer_ca_cert = arena_printf(&a, "%s/peer-ca.crt", c->pki),
		.peer_ca_key = arena_printf(&a, "%s/peer-ca.key", c->pki),
		.peer_ca_cross = arena_printf(&a, "%s/peer-ca-cross.crt", c->pki),
	};

	for (size_t i = 0; i < c->master_count; i++)
		peers[i] = (struct store_peer_config){
			c->masters[i].name, arena_address(&a, c->masters[i].address, c->peer_port)
		};
	log_level_min = max(log_level_min, LOG_WARN);
	return store_probe_peers(config, PEERS_MS, ret);
}

/* What a recovery of a log with this end would lose, as a sentence; NULL: nothing that is known. */
static const char *describe_loss(struct arena *a, const struct majority_probe *probe,
				 struct log_end own)
{
	const struct probed_peer *newest = NULL;

	if (probe->found)
		return "the other members have a majority, and work. A recovery loses the writes "
		       "that only they have: save those first with 'tripod backup save'";
	for (size_t i = 0; i < probe->peer_count; i++) {
		if (!log_end_reaches(newest != NULL ? newest->log_end : own,
				     probe->peers[i].log_end))
			newest = &probe->peers[i];
	}
	if (newest == NULL)
		return NULL;
	return arena_printf(
		a,
		"a recovery here loses writes: %s has a newer log, up to entry %llu of term %llu, "
		"and that of this master ends at entry %llu of term %llu. Recover there. If that "
		"is a witness, start this master instead, so that it catches up",
		newest->name, (unsigned long long)newest->log_end.index,
		(unsigned long long)newest->log_end.term, (unsigned long long)own.index,
		(unsigned long long)own.term);
}

struct recovery {
	const struct call *call;
	struct config config;
	struct source local;        /* The backups in the data directory. */
	struct saved_rows *backups; /* One for each of its series, the newest first. */
	size_t backup_count;
};

static struct err *read_saved_rows(void *data, database_row_fn *fn, void *fn_data)
{
	struct replay *r = data;

	progress("looking for the damaged rows in the series %s",
		 backup_series_name(r->series->files).text);
	r->on_row = fn;
	r->on_row_data = fn_data;
	return replay_run(r);
}

static struct err *repeat_error(void *data, database_row_fn *fn, void *fn_data)
{
	return err_copy(data);
}

static struct err *find_local_backups(struct recovery *r)
{
	struct source *s = &r->local;
	const char *dir = arena_printf(&s->arena, "%s/" BACKUP_DIRECTORY, r->config.dir);

	if (access(dir, F_OK) != 0 && errno == ENOENT)
		return NULL;
	TRY(source_open(s, dir));
	TRY(recovery_key_load(r->config.pki, &s->key));
	r->backups = arena_zalloc(&s->arena, s->catalog.count * sizeof(*r->backups));
	for (size_t i = 0; i < s->catalog.count; i++) {
		const struct backup_series *series = &s->catalog.series[s->catalog.count - 1 - i];
		struct replay *replay = ARENA_NEW(&s->arena, struct replay);

		*replay = (struct replay){ &s->place, series, &s->key, BACKUP_LATEST };
		r->backups[r->backup_count++] =
			(struct saved_rows){ series->files->revision, read_saved_rows, replay };
	}
	return NULL;
}

static struct err *confirm_recovery(const void *data, uint64_t term, uint64_t index)
{
	const struct recovery *r = data;
	struct majority_probe probe;
	scoped_err struct err *e = probe_peers(&r->config, &probe);
	scoped_arena a = { 0 };
	const char *loss;

	if (e != NULL)
		loss = arena_printf(&a,
				    "other members may have newer logs, and cannot be asked: %s",
				    e->message);
	else
		loss = describe_loss(&a, &probe, (struct log_end){ term, index });
	if (loss == NULL)
		progress("no newer log was reported; other members reached: %zu", probe.peer_count);
	else if (call_has(r->call, "yes"))
		progress("warning: %s", loss);
	return confirm_destruction(r->call, loss);
}

struct restore_call {
	const char *config_file, *series, *source_name;
	int64_t time_ms; /* 0: the latest. */
	struct machine_options machine;
	struct source source;
	struct config config;
};

/* With `recovery` in place of `restore` and snapshot: from the directory itself. [fields: unchecked] */
static struct err *create_cluster(const struct config *c, const struct restore_call *restore,
				  const char *snapshot, const struct recovery *recovery)
{
	const struct source *source = restore != NULL ? &restore->source : NULL;
	scoped_vault vault = { .pki = c->pki };
	struct takeover takeover = { .when = restore == NULL               ? TAKEOVER_RECOVERY
					     : restore->machine.takes_over ? TAKEOVER_NOW
									   : TAKEOVER_LATER,
				     .review = { .pki = c->pki,
						 .source = source,
						 .encrypt_secrets =
							 value_get(&c->values, "encryptSecrets"),
						 .vault = &vault } };
	struct backup_member member = { .dir = c->dir,
					.cluster = c->cluster,
					.name = c->name,
					.vault = &vault,
					.review = takeover_prepare,
					.review_data = &takeover,
					.confirm = confirm_recovery,
					.confirm_data = recovery };
	int64_t revision = 0;

	if (restore != NULL)
		takeover.review.later = restore->machine.later;
	if (recovery != NULL) {
		member.backups = recovery->backups;
		member.backup_count = recovery->backup_count;
	}
	if (source != NULL && source->catalog.count == 0)
		takeover.review.snapshot = snapshot;
	TRY(ownership_recover(c->dir));
	TRY(dir_make(c->dir, 0700));
	TRY(data_dir_check(c->dir, "master"));
	TRY(data_dir_make_private(c->dir));
	TRY(snapshot != NULL ? backup_restore(&member, snapshot, &revision)
			     : backup_recover(&member, &revision));
	if (vault_newest(&vault) != NULL)
		TRY(data_dir_mark_encrypted(c->dir));
	progress("%s: restored revision %lld", c->dir,
		 (long long)(takeover.review.revision ?: revision));
	if (c->master_count > 1)
		print_next_steps(c);
	if (takeover.when == TAKEOVER_LATER)
		takeover_explain_hold();
	restore_review_advise(takeover.review.unverified);
	return NULL;
}

static struct err *plan_replay(struct restore_call *c, struct replay *ret)
{
	*ret = (struct replay){ .place = &c->source.place,
				.key = &c->source.key,
				.time_ms = c->time_ms ?: BACKUP_LATEST };
	TRY(source_open(&c->source, c->source_name));
	TRY(source_choose(&c->source, c->source_name, c->series, ret->time_ms, &ret->series));
	TRY(source_read_key(&c->source));
	progress("reading the series %s", backup_series_name(ret->series->files).text);
	return NULL;
}

/* The directory has a fixed name, so that the Secrets that a killed call has left do not stay. */
static struct err *replay_in_place(struct restore_call *restore, struct replay *r)
{
	struct config *c = &restore->config;
	const char *work = arena_printf(&c->arena, "%s/" RESTORE_STAGED_STORE, c->dir);
	bool had_directory = access(c->dir, F_OK) == 0;
	scoped_fd lock = -1;
	struct err *e;

	TRY(ownership_recover(c->dir));
	TRY(dir_make(c->dir, 0700));
	TRY(dir_make(work, 0700));
	lock = open(work, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0)
		return err_errno(errno, "cannot lock '%s' against another restore", work);
	r->store = arena_printf(&c->arena, "%s/store", work);
	TRY(disk_remove(r->store));
	TRY(dir_make(r->store, 0700));
	e = replay_run(r);
	if (e == NULL) {
		progress("the backup is intact, with the state of %s",
			 backup_time_text(r->reached_ms).text);
		e = create_cluster(c, restore,
				   arena_printf(&c->arena, "%s/" REPLAY_SNAPSHOT, r->store), NULL);
	}
	err_free(disk_remove(work));
	if (e != NULL && !had_directory)
		(void)!rmdir(c->dir);
	return e;
}

static struct err *restore_snapshot(struct restore_call *c)
{
	Tripod__Backup__Bucket *none;

	TRY(bucket_from_options(&c->source.arena, NULL, &c->source.bucket, &none));
	if (c->config_file != NULL && c->time_ms == 0 && c->series == NULL &&
	    c->source.key_file == NULL)
		return create_cluster(&c->config, c, c->source_name, NULL);
	TRY(backup_check(c->source_name));
	return err_new(ERR_BAD_REQUEST,
		       "'%s' is a snapshot of the store alone: --config is required, and no other "
		       "option applies",
		       c->source_name);
}

static void warn_of_later_key(const struct source *s)
{
	const struct backup_series *last = source_last_with_key(s, &s->key);

	if (last != NULL && last != &s->catalog.series[s->catalog.count - 1])
		progress("warning: this recovery key does not open the newest series, but the "
			 "restored cluster will use it. If it was retired, run 'tripod backup "
			 "configure --new-key' afterwards");
}

static struct err *restore_source(struct restore_call *c)
{
	const struct machine_options *m = &c->machine;
	struct replay replay;

	if (c->config_file != NULL) {
		if (m->name != NULL || m->address != NULL || m->role != NULL ||
		    m->virtual_ip != NULL || m->config_dir != NULL || m->data_dir != NULL ||
		    m->force)
			return err_new(
				ERR_BAD_REQUEST,
				"option '--config' excludes the options for an empty machine");
		TRY(config_load_master(c->config_file, &c->config));
		c->source.pki = c->config.pki;
	}
	if (source_is_snapshot(c->source_name))
		return restore_snapshot(c);
	TRY(plan_replay(c, &replay));
	c->machine.later = revocations_read_later(&c->source, &replay);
	if (c->config_file != NULL)
		return replay_in_place(c, &replay);
	warn_of_later_key(&c->source);
	return machine_restore(m, &replay);
}

struct err *run_backup_restore(struct call *call)
{
	struct restore_call c = { .config_file = call_text(call, "config"),
				  .series = call_text(call, "series"),
				  .source_name = call->arguments[0],
				  .time_ms = call_number(call, "at"),
				  .machine = { .name = call_text(call, "name"),
					       .address = call_text(call, "address"),
					       .role = call_text(call, "role"),
					       .virtual_ip = call_text(call, "virtual-ip"),
					       .config_dir = call_text(call, "config-dir"),
					       .data_dir = call_text(call, "data-dir"),
					       .force = call_has(call, "force"),
					       .takes_over = call_has(call, "take-over"),
					       .command = call->line },
				  .source = source_of_call(call) };
	struct err *e;

	if (call_has(call, "at") && c.time_ms == 0)
		return err_new(ERR_BAD_REQUEST,
			       "option '--at' requires a time such as '10m ago', not a revision");
	e = restore_source(&c);
	source_deinit(&c.source);
	config_deinit(&c.config);
	return e;
}

struct err *run_recover(struct call *call)
{
	struct recovery r = { .call = call };
	scoped_err struct err *unread = NULL;
	struct saved_rows failing;
	struct err *e;

	TRY(config_load_master(call_text(call, "config"), &r.config));
	unread = find_local_backups(&r);
	if (unread != NULL) {
		progress("warning: recovering without the local backups: %s", unread->message);
		/* It is the recovery's error only if that needs a backup. */
		failing = (struct saved_rows){ .read = repeat_error, .data = unread };
		r.backups = &failing;
		r.backup_count = 1;
	}
	e = create_cluster(&r.config, NULL, NULL, &r);
	source_deinit(&r.local);
	config_deinit(&r.config);
	return e;
}
