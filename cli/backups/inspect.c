/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod backup list` and `verify`, for a given source or for those of this master, and `status`. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/os/system_clock.h"
#include "cli/backups/actions.h"
#include "cli/backups/age.h"
#include "cli/backups/machine.h"
#include "cli/backups/review.h"
#include "cli/client/find.h"
#include "cli/output/listing.h"
#include "daemon/client/query.h"
#include "daemon/client/terminal.h"
#include "daemon/installation/installation.h"
#include "store/database/backup.h"
#include "store/encryption/vault.h"

#define REASON "reads the backups on a master's disk unless a SOURCE is given"

#define SETTINGS_MS 10000 /* Backups are inspected most urgently when the master hangs. */

struct inspection {
	struct backup_call *call;
	struct err *(*show)(struct inspection *in, const struct backup_series *s);
	void (*begin)(struct inspection *in, const char *name); /* Of a source. */
	bool reads_node; /* Without a SOURCE. Otherwise it is only named. */
	const char *source_name;
	struct listing table;
	struct value json;
	size_t shown, failed;
	const struct backup_series *chosen; /* What a restore would read from this source. */
	struct err *refusal; /* Of the first source in which a restore cannot choose. */
};

static struct err *show_source(struct inspection *in, const char *name)
{
	const struct catalog *c = &in->call->source.catalog;
	const char *prefix = in->call->series ?: "";

	if (in->shown > 0)
		listing_note(&in->table, "");
	listing_note(&in->table, arena_printf(in->table.a, "%s:", name));
	in->source_name = name;
	in->begin(in, name);
	for (size_t i = 0; i < c->count; i++) {
		if (strncmp(backup_series_name(c->series[i].files).text, prefix, strlen(prefix)) !=
		    0)
			continue;
		TRY(in->show(in, &c->series[i]));
		in->shown++;
	}
	return NULL;
}

/* A node may be down at any time, and the masters then choose another one. */
static struct err *show_own_node(struct inspection *in)
{
	struct source *s = &in->call->source;
	const char *name, *address, *url;
	scoped_err struct err *e = NULL;

	TRY(own_backups_find_node(&in->call->own, &name, &address));
	if (name == NULL)
		return NULL;
	url = arena_printf(&s->arena, SOURCE_NODES "%s", address);
	if (!in->reads_node) {
		progress("%s has copies of these backups: tripod backup list %s", name, url);
		return NULL;
	}
	e = source_open_node(s, address, "");
	if (e == NULL)
		return show_source(in, url);
	progress("warning: the copies on %s cannot be read: %s", name, e->message);
	return NULL;
}

static struct err *show_own_directory(struct inspection *in)
{
	struct own_backups *own = &in->call->own;
	struct source *s = &in->call->source;
	const char *address;

	TRY(err_wrap(own_backups_locate_directory(own, &address)
			     ?: source_open_node(s, address,
						 backup_directory_encode(&s->arena,
									 own->settings.directory)),
		     "%s", own->directory_text));
	return show_source(in, own->directory_text);
}

static struct err *show_own(struct inspection *in)
{
	struct own_backups *own = &in->call->own;
	struct source *s = &in->call->source;
	const char *dir = arena_printf(&s->arena, "%s/" BACKUP_DIRECTORY, own->masters.own.dir);
	Tripod__Backup__Bucket *bucket;

	TRY(bucket_from_options(&s->arena, NULL, &s->bucket, &bucket));
	if (access(dir, F_OK) == 0)
		TRY(source_open(s, dir));
	TRY(show_source(in, dir));
	own->master.timeout_ms = SETTINGS_MS;
	TRY(err_wrap(own_backups_read(own), "it is not known whether S3 has backups too"));
	if (own->settings.directory != NULL)
		return show_own_directory(in);
	bucket = own->settings.s3;
	if (bucket == NULL)
		return show_own_node(in);
	TRY(source_open_bucket(s, bucket));
	return show_source(in, arena_printf(&s->arena, "s3://%s/%s", bucket->name, bucket->prefix));
}

static struct err *inspect_sources(struct inspection *in)
{
	struct backup_call *c = in->call;
	struct err *e = own_backups_find(&c->own, c->call, REASON);

	if (e == NULL)
		c->source.pki = c->own.masters.pki;
	else if (c->argument == NULL || call_has(c->call, "cluster"))
		return e;
	err_free(e);
	in->table.a = c->call->a;
	in->json = value_list();
	e = c->argument == NULL ? show_own(in) : source_open(&c->source, c->argument) ?: show_source(in, c->argument);
	if (in->source_name != NULL)
		listing_print_as(&in->table, call_wants_json(c->call), in->json);
	return e;
}

static void begin_list(struct inspection *in, const char *name)
{
	LISTING_ROW(&in->table, "SERIES", "LINEAGE", "FROM", "UNTIL", "FILES", "MiB");
}

static struct err *list_series(struct inspection *in, const struct backup_series *s)
{
	struct arena *a = in->table.a;
	const char *name = arena_strdup(a, backup_series_name(s->files).text);
	const char *lineage = arena_printf(a, "%08x", s->files->lineage);
	const char *from = arena_strdup(a, backup_time_text(s->files->start_ms).text);
	const char *until = arena_strdup(a, backup_time_text(s->last->until_ms).text);
	const char *note = arena_printf(
		a, "%s%s%s",
		backup_lineage_is_copy(s->files->lineage) ? "; restored copy, not primary" : "",
		backup_is_in_future(s, system_wall_ms()) ? "; dated in the future" : "",
		s->unbroken < s->count ? arena_printf(a, "; file %zu is missing", s->unbroken)
				       : "");

	note += strspn(note, "; ");
	LISTING_ROW(&in->table, name, lineage, from, until,
		    listing_number(&in->table, (int64_t)s->count),
		    arena_printf(a, "%.1f", (double)s->bytes / (1024 * 1024)), note);
	value_append(a, &in->json,
		     OBJECT_OF(a, { "source", value_str(in->source_name) },
			       { "series", value_str(name) }, { "lineage", value_str(lineage) },
			       { "from", value_str(from) }, { "until", value_str(until) },
			       { "files", value_int((int64_t)s->count) },
			       { "bytes", value_int((int64_t)s->bytes) },
			       { "note", value_str(note) }));
	return NULL;
}

struct err *backup_list(struct backup_call *c)
{
	struct stat st;

	if (c->source.key_file != NULL &&
	    (s3_is_url(c->argument) || (stat(c->argument, &st) == 0 && S_ISDIR(st.st_mode))))
		return err_new(ERR_BAD_REQUEST,
			       "option '--key-file' has no effect: a directory or bucket is listed "
			       "without a key; 'tripod backup verify' checks the key");
	return inspect_sources(&(struct inspection){ c, list_series, begin_list,
						     .table = { .styles = "..?.>>", .gap = 1 } });
}

/* ---- verify ---- */

/* For a trial restore. Only this user can read it. */
struct scratch {
	char *dir;
	int lifeline; /* The sweeper removes the directory when this is closed. */
	pid_t sweeper;
};

/* In a child process, which outlives a command that is interrupted or killed. */
static _Noreturn void sweep_scratch(const char *dir, int lifeline)
{
	sigset_t all;
	char byte;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	setsid();
	dup2(lifeline, STDIN_FILENO);
	closefrom(STDOUT_FILENO);
	(void)!read(STDIN_FILENO, &byte, 1);
	err_free(disk_remove(dir));
	_exit(0);
}

static struct err *make_scratch(struct arena *a, const char *parent, struct scratch *ret)
{
	struct err *e;
	int ends[2];

	ret->dir = arena_printf(a, "%s/tripod-verify.XXXXXX", getenv("TMPDIR") ?: parent);
	if (mkdtemp(ret->dir) == NULL)
		return err_errno(errno, "cannot create '%s'; TMPDIR names another place", ret->dir);
	if (pipe2(ends, O_CLOEXEC) != 0) {
		e = err_errno(errno, "cannot create a pipe");
		rmdir(ret->dir);
		return e;
	}
	ret->lifeline = ends[1];
	ret->sweeper = fork();
	if (ret->sweeper == 0)
		sweep_scratch(ret->dir, ends[0]);
	e = ret->sweeper < 0 ? err_errno(errno, "cannot start a process") : NULL;
	close(ends[0]);
	if (e != NULL) {
		close(ends[1]);
		rmdir(ret->dir);
	}
	return e;
}

static void remove_scratch(const struct scratch *s)
{
	close(s->lifeline);
	waitpid(s->sweeper, NULL, 0);
}

static void choose_series(struct inspection *in, const char *name)
{
	struct backup_call *c = in->call;
	struct err *e;

	LISTING_ROW(&in->table, "SERIES", "RESULT");
	in->chosen = NULL;
	e = source_choose(&c->source, name, c->series, BACKUP_LATEST, &in->chosen);
	/* A series that is asked for by name need not be both on this master and in the bucket. */
	if (e != NULL && in->refusal == NULL && (c->series == NULL || e->code != ERR_NOT_FOUND))
		in->refusal = err_wrap(e, "a restore would be refused");
	else
		err_free(e);
}

static struct err *replay_with_files(struct arena *a, struct replay *r)
{
	struct scratch scratch = { 0 };
	struct err *e;

	TRY(make_scratch(a, "/dev/shm", &scratch));
	r->files = scratch.dir;
	r->omits_secrets = true;
	e = replay_run(r) ?: machine_check_files(scratch.dir);
	remove_scratch(&scratch);
	return e;
}

static bool has_other_key(const struct source *source, const struct backup_file *f)
{
	scoped_err struct err *e = backup_place_check_key(&source->place, f, &source->key);

	return e != NULL && e->code == ERR_UNAUTHORIZED;
}

/* A damaged header looks like another key too, so the files around it must agree. */
static bool has_earlier_key(const struct inspection *in, const struct backup_series *s)
{
	const struct source *source = &in->call->source;
	const struct backup_series *before = NULL;

	for (const struct backup_series *other = source->catalog.series; other < s; other++) {
		if (other->files->member == s->files->member &&
		    other->files->revision <= s->files->revision)
			before = other;
	}
	return s != in->chosen && has_other_key(source, s->files) &&
	       has_other_key(source, s->last) &&
	       (before == NULL || has_other_key(source, before->files));
}

/* A lifecycle rule deletes the oldest files first, so a series loses its full backup before the rest. */
static bool is_expiring(const struct inspection *in, const struct backup_series *s)
{
	const struct backup_settings *own = &in->call->own.settings;

	return own->s3 != NULL && own->s3->no_delete && s != in->chosen && s->unbroken == 0 &&
	       s->files->start_ms < system_wall_ms() - (int64_t)own->keep * own->interval_ms;
}

static struct err *verify_series(struct inspection *in, const struct backup_series *s)
{
	struct source *source = &in->call->source;
	struct replay r = { &source->place, s, &source->key, BACKUP_LATEST };
	struct arena *a = in->table.a;
	const char *name = arena_strdup(a, backup_series_name(s->files).text), *result = "skipped",
		   *text;
	scoped_err struct err *e = NULL;

	TRY(source_read_key(source));
	progress_slowly("verifying the series %s", name);
	e = s == in->chosen ? replay_with_files(&source->arena, &r) : replay_run(&r);
	if (e == NULL) {
		result = "good";
		text = arena_printf(a, "%zu rows, until %s", r.row_count,
				    backup_time_text(r.reached_ms).text);
	} else if (is_expiring(in, s)) {
		text = "its full backup has expired";
	} else if (has_earlier_key(in, s)) {
		text = "it has another recovery key";
	} else {
		result = "FAILED";
		text = arena_strdup(a, e->message);
		in->failed++;
	}
	LISTING_ROW(&in->table, name, arena_printf(a, "%s: %s", result, text));
	value_append(a, &in->json,
		     OBJECT_OF(a, { "source", value_str(in->source_name) },
			       { "series", value_str(name) }, { "result", value_str(result) },
			       { "text", value_str(text) }));
	return NULL;
}

static struct err *verify_snapshot(struct backup_call *c)
{
	scoped_vault vault = { 0 };
	struct backup_member member = { .cluster = "verify", .name = "verify", .vault = &vault };
	struct value json = value_list();
	struct scratch scratch = { 0 };
	int64_t revision;
	struct err *e;

	/* Anybody can compute a checksum, so it must not pass for what the key proves. */
	if (c->source.key_file != NULL || c->series != NULL)
		return err_new(ERR_CORRUPT, "'%s' is not an encrypted backup", c->argument);
	err_free(own_backups_find(&c->own, c->call, REASON));
	vault.pki = c->own.masters.pki ?: INSTALLATION_CONFIG_DIR "/pki";
	TRY(make_scratch(&c->source.arena, "/var/tmp", &scratch));
	member.dir = scratch.dir;
	member.review = restore_review_check;
	member.review_data = &(struct restore_review){ .pki = vault.pki };
	e = backup_restore(&member, c->argument, &revision);
	remove_scratch(&scratch);
	value_append(c->call->a, &json,
		     OBJECT_OF(c->call->a, { "source", value_str(c->argument) },
			       { "result", value_str("good") }));
	if (e == NULL && call_wants_json(c->call))
		terminal_print_json(json);
	else if (e == NULL)
		printf("%s: a snapshot of the store with all Secrets and without CAs, checksum "
		       "verified\n",
		       c->argument);
	return e;
}

struct err *backup_verify(struct backup_call *c)
{
	struct inspection in = { c, verify_series, choose_series, .reads_node = true };
	struct err *e;

	if (c->argument != NULL && source_is_snapshot(c->argument))
		return verify_snapshot(c);
	e = inspect_sources(&in);
	if (e == NULL && in.shown == 0)
		e = err_new(ERR_NOT_FOUND, "there is no such backup");
	if (e == NULL && in.failed > 0)
		e = err_new(ERR_CORRUPT, "%zu of %zu series failed", in.failed, in.shown);
	if (e == NULL)
		return in.refusal;
	err_free(in.refusal);
	return e;
}

/* ---- status ---- */

/* [fields: unchecked] */
struct err *backup_show_status(struct backup_call *c)
{
	struct listing l = { .a = c->call->a };
	struct value rows = value_list();
	scoped_query q = { 0 };

	TRY(masters_open(call_text(c->call, "cluster"), call_text(c->call, "context"),
			 &c->own.masters));
	TRY(query_masters(&c->own.masters, &q));
	if (query_newest(&q) == NULL)
		return err_new(
			ERR_UNAVAILABLE,
			"no master answers; on a master, 'tripod backup list' reads the files");
	LISTING_ROW(&l, "MASTER", "BACKUPS");
	for (size_t i = 0; i < query_count_rows(&q); i++) {
		const Tripod__V1__ClusterStatus *answer = i < q.count ? q.masters[i].answer : NULL;
		const Tripod__V1__BackupStatus *b = backup_status_of(answer);
		const struct member_row member = query_row(&q, i);
		struct value row = OBJECT_OF(l.a, { "name", value_str(member.name) },
					     { "known", value_bool(b != NULL) });

		if (member.witness)
			continue;
		LISTING_ROW(&l, member.name, b != NULL ? backup_age_text(l.a, answer) : "unknown");
		if (b != NULL && b->on)
			value_set(l.a, &row, "backup", backup_status_describe(l.a, b));
		value_append(l.a, &rows, row);
	}
	listing_print_as(&l, call_wants_json(c->call), rows);
	return NULL;
}
