/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod backup configure`, `now` and `key`. */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#include "api/machinery/timestamp.h"
#include "base/os/file.h"
#include "base/rand.h"
#include "cli/backups/actions.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"
#include "cli/grammar/confirm.h"
#include "cli/output/listing.h"

#define NS_PER_MS  1000000
#define KEY_REASON "shows the recovery key, which opens the private keys of the CAs in backups"

/* Everything that the masters will do. */
static struct err *try_requests(struct s3 *s3, const Tripod__Backup__Bucket *bucket)
{
	scoped_free char *name = mem_printf("probe-%016llx", (unsigned long long)rand_secure_u64());
	scoped_fd fd = memfd_create("probe", MFD_CLOEXEC);
	struct catalog none = { 0 };
	struct err *e;

	if (fd < 0)
		return err_errno(errno, "cannot create a file in memory");
	TRY(fd_write(fd, BYTES_STR(name)));
	e = s3_list(s3, name, &none);
	catalog_deinit(&none);
	TRY(e);
	e = s3_put(s3, name, fd);
	if (bucket->no_delete)
		return e;
	if (e == NULL)
		return err_wrap(s3_delete(s3, name),
				"without the right to delete, give '--s3-no-delete'");
	err_free(s3_delete(s3, name));
	return e;
}

static struct err *choose_bucket(struct backup_call *c)
{
	const char *given = call_text(c->call, "s3");
	const char *url = given == NULL || strcasecmp(given, "none") == 0 ? NULL : given;
	Tripod__Backup__Bucket *bucket;
	struct s3 *s3;
	struct err *e;

	TRY(bucket_from_options(&c->source.arena, url, &c->source.bucket, &bucket));
	if (given == NULL)
		return NULL;
	c->own.settings.s3 = bucket;
	if (bucket != NULL)
		c->own.settings.directory = NULL;
	c->own.replaces_bucket = true;
	/* Only a master has the masters' role. Elsewhere, their first upload is the test. */
	if (bucket == NULL || (c->own.masters.pki == NULL && bucket->role_service[0] != '\0'))
		return NULL;
	TRY(s3_new(bucket, NULL, &s3));
	e = try_requests(s3, bucket);
	s3_free(s3);
	if (e == NULL && bucket->session_token[0] != '\0')
		progress("warning: the copies to S3 stop when AWS_SESSION_TOKEN expires; use "
			 "lasting keys or '--s3-instance-role'");
	return err_wrap(e, "the bucket does not work, so nothing was changed");
}

static struct err *choose_directory(struct backup_call *c)
{
	const char *given = call_text(c->call, "directory"), *path;
	struct own_backups *o = &c->own;
	struct arena *a = c->call->a;

	if (given == NULL)
		return NULL;
	o->settings.directory = NULL;
	o->replaces_directory = true;
	if (strcasecmp(given, "none") == 0)
		return NULL;
	if (o->replaces_bucket && o->settings.s3 != NULL)
		return err_new(ERR_BAD_REQUEST, "backups have either a bucket or a directory");
	path = strchrnul(given, ':');
	TRY(backup_directory_make(a, arena_strndup(a, given, (size_t)(path - given)),
				  path + (*path == ':'), "", &o->settings.directory));
	o->settings.s3 = NULL;
	return err_wrap(own_backups_prepare_directory(o, o->settings.directory),
			"the directory does not work, so nothing was changed");
}

static struct err *apply_options(struct backup_call *c)
{
	struct backup_settings *s = &c->own.settings;
	const size_t keep = (size_t)call_number(c->call, "keep") ?: s->keep;

	if (call_has(c->call, "on") || call_has(c->call, "off"))
		s->off = call_has(c->call, "off");
	s->interval_ms = call_number(c->call, "interval") ?: s->interval_ms;
	if (c->own.configured && keep < s->keep)
		TRY(confirm_destruction(
			c->call,
			arena_printf(
				c->call->a,
				"this deletes the oldest backups, since the masters now keep %zu",
				s->keep)));
	s->keep = keep;
	if (call_has(c->call, "new-key"))
		rand_secure(s->key.bytes, sizeof(s->key.bytes));
	return choose_bucket(c) ?: choose_directory(c);
}

static void print_settings(struct arena *a, const struct own_backups *o, bool stored)
{
	const struct backup_settings *s = &o->settings;
	char interval[TIMESTAMP_TEXT_MAX];
	size_t len = duration_format(s->interval_ms * NS_PER_MS, interval);
	struct listing l = { .a = a };

	LISTING_ROW(&l, "BACKUPS", stored && !s->off ? "on" : "off");
	LISTING_ROW(&l, "INTERVAL", arena_strndup(a, interval, len));
	LISTING_ROW(&l, "KEEP", listing_number(&l, (int64_t)s->keep));
	LISTING_ROW(&l, "S3", o->bucket_text);
	LISTING_ROW(&l, "DIRECTORY", o->directory_text);
	listing_print(&l);
}

static struct err *backup_configure(struct backup_call *c)
{
	static const char *const options[] = { "on",       "off", "new-key", "keep",
					       "interval", "s3",  "primary", "directory" };
	bool changes = false, key_is_unseen;
	struct own_backups *o = &c->own;
	const char *old_key;

	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		changes |= call_has(c->call, options[i]);
	TRY(own_backups_find(o, c->call, call_has(c->call, "new-key") ? KEY_REASON : NULL));
	TRY(own_backups_read(o));
	TRY(own_backups_read_reminder(o, &key_is_unseen));
	old_key = recovery_key_format(&o->masters.arena, &o->settings.key);
	TRY(apply_options(c));
	if (call_has(c->call, "primary"))
		TRY(own_backups_make_primary(o));
	if (call_has(c->call, "new-key") && o->configured) {
		printf("Existing backups need the old key, which the masters do not keep:\n\n  "
		       "%s\n\n",
		       old_key);
		fflush(stdout);
	}
	if (changes)
		TRY(own_backups_write(o));
	if (changes && (call_has(c->call, "new-key") || !o->configured || key_is_unseen))
		own_backups_print_key(o);
	print_settings(c->call->a, o, changes || o->configured);
	fflush(stdout);
	return changes && !o->settings.off ? own_backups_wait(o) : NULL;
}

/* A write of the settings reaches all masters. A cluster that needs a repair may refuse it. */
static struct err *backup_now(struct backup_call *c)
{
	struct own_backups *o = &c->own;
	scoped_err struct err *e = NULL;

	TRY(own_backups_find(o, c->call, NULL));
	if (o->masters.pki == NULL)
		return own_backups_touch(o) ?: own_backups_wait(o);
	e = own_backups_check_ready(o) ?: own_backups_read(o);
	if (e == NULL && (!o->configured || o->settings.off))
		return err_new(ERR_CONFLICT, "backups are off: run 'tripod backup configure --on'");
	if (e == NULL)
		e = own_backups_write(o);
	if (e == NULL)
		return own_backups_wait(o);
	progress("warning: only this master is asked for a backup: %s", e->message);
	return err_wrap(own_backups_request(o) ?: own_backups_wait(o),
			"try 'tripod backup save FILE' instead");
}

/* From the file, since the key is needed most when no master runs. */
static struct err *backup_show_key(struct backup_call *c)
{
	struct own_backups *o = &c->own;
	struct err *e;

	TRY(own_backups_find(o, c->call, KEY_REASON));
	e = recovery_key_load(o->masters.pki, &o->settings.key);
	if (e != NULL) { /* A master that has just started has not written the file yet. */
		scoped_err struct err *unread = own_backups_read(o);

		if (unread != NULL || !o->configured)
			return err_wrap(e, "no recovery key (see 'tripod backup configure')");
		err_free(e);
	}
	printf("%s\n", recovery_key_format(&c->source.arena, &o->settings.key));
	TRY(terminal_flush());
	own_backups_end_reminder(o);
	return NULL;
}

struct err *run_backup(struct call *call)
{
	static const struct {
		const char *verb;
		struct err *(*run)(struct backup_call *c);
	} actions[] = { { "list", backup_list },     { "status", backup_show_status },
			{ "verify", backup_verify }, { "configure", backup_configure },
			{ "now", backup_now },       { "key", backup_show_key } };
	struct backup_call c = { call, .source = source_of_call(call),
				 .argument = call->arguments[0],
				 .series = call_text(call, "series") };
	struct err *e = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(actions); i++) {
		if (strcmp(actions[i].verb, call_verb(call)) == 0)
			e = actions[i].run(&c);
	}
	source_deinit(&c.source);
	masters_deinit(&c.own.masters);
	return e;
}
