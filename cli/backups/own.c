/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see own.h. */
#include "cli/backups/own.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/settings/table.h"
#include "base/address.h"
#include "base/rand.h"
#include "cli/client/find.h"
#include "daemon/config/config_reader.h"
#include "master/backup/s3_text.h"
#include "proto/out/tripod/state.pb-c.h"
#include "cli/backups/age.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"

#define SECRETS     "/api/v1/namespaces/kube-system/secrets"
#define POLL_MS     200
#define REMINDER_MS 10000

struct err *own_backups_find(struct own_backups *o, const struct call *call, const char *reason)
{
	TRY(masters_find_local(call, reason, &o->masters));
	return masters_open_api(&o->masters, &o->master);
}

static struct err *read_secret(struct own_backups *o)
{
	struct arena *a = &o->masters.arena;
	struct err *e =
		request_api(&o->master, "GET", SECRETS "/" BACKUP_SECRET, NULL, a, &o->secret);

	o->configured = e == NULL;
	/* A missing socket is NOT_FOUND too. */
	if (e == NULL || e->code != ERR_NOT_FOUND ||
	    !value_is(value_path(&o->secret, "details.name"), BACKUP_SECRET))
		return err_wrap(e, "cannot get the settings from this master");
	err_free(e);
	o->secret = value_object();
	value_set_str(a, value_need_object(a, &o->secret, "metadata"), "name", BACKUP_SECRET);
	return NULL;
}

/* Lets the master seal the changes in `body` into the Secret, and takes what it tells of the result. [fields: unchecked] */
static struct err *convert_by_master(struct own_backups *o, struct value body)
{
	struct arena *a = &o->masters.arena;
	const struct value *schedule;
	struct value answer;

	value_set(a, &body, "secret", o->secret);
	TRY(request_api(&o->master, "POST", CLUSTER_SETTINGS_PATH, &body, a, &answer));
	json_numbers(&answer);
	schedule = value_get(&answer, "schedule");
	if (value_get(schedule, "s3") == NULL ||
	    !config_duration_read(value_get(schedule, "interval"), &o->settings.interval_ms))
		return err_new(ERR_CORRUPT, "the master sent no settings of backups");
	o->settings.off = !value_true(value_get(schedule, "enabled"));
	o->settings.keep = (size_t)value_integer(value_get(schedule, "keep"));
	o->bucket_text = value_get_cstr(a, schedule, "s3");
	o->directory_text = value_get(schedule, "directory") != NULL
				    ? value_get_cstr(a, schedule, "directory")
				    : "none";
	if (o->settings.directory != NULL && value_get(schedule, "directory") == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this master's version knows no directory");
	o->secret = value_copy(a, value_get(&answer, "secret"));
	return NULL;
}

static void describe_targets(struct own_backups *o)
{
	o->bucket_text = backup_bucket_describe(&o->masters.arena, o->settings.s3);
	o->directory_text = backup_directory_describe(&o->masters.arena, o->settings.directory);
}

struct err *own_backups_read(struct own_backups *o)
{
	struct arena *a = &o->masters.arena;

	TRY(read_secret(o));
	if (o->masters.pki == NULL)
		return convert_by_master(o, value_object());
	TRY(o->configured ? backup_settings_unseal(a, o->masters.pki, &o->secret, &o->settings)
			  : backup_settings_begin(o->masters.pki, &o->settings));
	describe_targets(o);
	return NULL;
}

static struct value describe_directory(struct arena *a, const Tripod__Backup__Directory *d)
{
	return OBJECT_OF(a, { "node", value_str(d->node) }, { "path", value_str(d->path) },
			 { "id", value_str(d->id) });
}

/* [fields: unchecked] */
static struct err *seal_by_master(struct own_backups *o)
{
	const struct backup_settings *s = &o->settings;
	struct arena *a = &o->masters.arena;
	struct value body = OBJECT_OF(a, { "schedule", backup_settings_schedule(a, s) });

	if (o->replaces_bucket)
		value_set(a, &body, "bucket",
			  s->s3 != NULL ? value_str(s3_bucket_encode(a, s->s3)) : value_null());
	if (o->replaces_directory)
		value_set(a, &body, "directory",
			  s->directory != NULL ? describe_directory(a, s->directory)
					       : value_null());
	return convert_by_master(o, body);
}

struct err *own_backups_write(struct own_backups *o)
{
	struct arena *a = &o->masters.arena;
	const char *pki = o->masters.pki;
	struct value secret;

	describe_targets(o); /* A master that seals the settings describes them again. */
	TRY(pki == NULL ? seal_by_master(o)
			: backup_settings_seal(a, pki, &o->settings, &o->secret));
	secret = o->secret;
	TRY(request_api(&o->master, o->configured ? "PUT" : "POST",
			o->configured ? SECRETS "/" BACKUP_SECRET : SECRETS, &secret, a,
			&o->secret));
	return pki == NULL ? NULL : recovery_key_save(pki, &o->settings.key);
}

struct err *own_backups_make_primary(struct own_backups *o)
{
	struct arena *a = &o->masters.arena;
	struct value body = OBJECT_OF(a, { "primary", value_bool(true) }), answer;

	return err_wrap(request_api(&o->master, "POST", CLUSTER_SETTINGS_PATH, &body, a, &answer),
			"cannot mark this cluster as the primary one");
}

static struct err *read_status(struct own_backups *o, struct arena *a,
			       Tripod__V1__ClusterStatus **ret)
{
	struct request_target to = o->master;

	if (o->masters.pki == NULL)
		TRY(masters_target(&o->masters, MASTERS_GRPC, o->masters.server.host, &to));
	return request_status(&to, a, ret);
}

struct err *own_backups_touch(struct own_backups *o)
{
	struct arena *a = &o->masters.arena;
	struct value note =
		OBJECT_OF(a, { "tripod.io/backup-requested", value_str(arena_uuid(a)) });
	struct value patch = OBJECT_OF(a, { "metadata", OBJECT_OF(a, { "annotations", note }) });
	Tripod__V1__ClusterStatus *status;

	TRY(read_status(o, a, &status));
	if (backup_status_of(status) == NULL || !backup_status_of(status)->on)
		return err_new(ERR_CONFLICT, "backups are off: run 'tripod backup configure --on'");
	return request_api(&o->master, "PATCH", SECRETS "/" BACKUP_SECRET, &patch, a, &o->secret);
}

struct err *own_backups_find_node(struct own_backups *o, const char **ret_name,
				  const char **ret_address)
{
	const Tripod__V1__BackupStatus *b;
	Tripod__V1__ClusterStatus *status;

	TRY(read_status(o, &o->masters.arena, &status));
	b = backup_status_of(status);
	*ret_name = b != NULL && b->node_ms != 0 ? b->node : NULL;
	*ret_address = *ret_name != NULL ? b->node_address : NULL;
	return NULL;
}

static struct err *get_node(struct own_backups *o, const char *name, struct value *ret)
{
	struct arena *a = &o->masters.arena;

	TRY(request_api(&o->master, "GET", arena_printf(a, "/api/v1/nodes/%s", name), NULL, a,
			ret));
	json_numbers(ret);
	return NULL;
}

struct err *own_backups_prepare_directory(struct own_backups *o, Tripod__Backup__Directory *d)
{
	struct arena *a = &o->masters.arena;
	const struct value body = describe_directory(a, d);
	struct value node, answer;

	TRY(get_node(o, d->node, &node));
	if (metadata_annotation(&node, BACKUP_STORE_FREE_NOTE) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "the node is not upgraded yet");
	TRY(request_api(&o->master, "POST",
			arena_printf(a, "/api/v1/nodes/%s/proxy/" BACKUP_DIRECTORY_PATH, d->node),
			&body, a, &answer));
	if (value_get(&answer, "problem") != NULL)
		return err_new(ERR_BAD_REQUEST, "%s",
			       terminal_printable(a, value_get_cstr(a, &answer, "problem")));
	d->id = arena_strdup(a, value_get_cstr(a, &answer, "id"));
	return backup_repository_name_is_valid(d->id)
		       ? NULL
		       : err_new(ERR_PROTOCOL, "the node tells no identity of the directory");
}

struct err *own_backups_locate_directory(struct own_backups *o, const char **ret)
{
	struct arena *a = &o->masters.arena;
	struct value node;
	const char *host;
	uint16_t port;

	TRY(get_node(o, o->settings.directory->node, &node));
	TRY(node_location_of(a, &node, &host, &port));
	*ret = arena_address(a, host, port);
	return NULL;
}

struct err *own_backups_check_ready(struct own_backups *o)
{
	Tripod__V1__ClusterStatus *status;

	TRY(read_status(o, &o->masters.arena, &status));
	return status->ready ? NULL
			     : err_new(ERR_UNAVAILABLE,
				       "it has no leader, and may lack acknowledged writes");
}

struct err *own_backups_request(struct own_backups *o)
{
	Tripod__V1__BackupRequest request = TRIPOD__V1__BACKUP_REQUEST__INIT;
	Tripod__V1__BackupResponse *reply;

	TRY(request_grpc(&o->master, "/tripod.v1.State/Backup", &request.base,
			 &tripod__v1__backup_response__descriptor, &o->masters.arena, &reply));
	o->request = reply->request;
	return NULL;
}

static struct err *judge_status(const Tripod__V1__ClusterStatus *c, int64_t revision,
				int64_t request, bool *ret_done)
{
	const Tripod__V1__BackupStatus *b = c->self != NULL ? c->self->backup : NULL;

	if (b == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this master's version takes no backups");
	if ((b->settings_revision < revision && b->settings_revision != 0) ||
	    (b->on && b->request < request))
		return NULL;
	if (b->problem[0] != '\0')
		return err_new(ERR_UNAVAILABLE, "%s (the master keeps trying)", b->problem);
	if (!b->on && (b->settings_revision != 0 || request != 0))
		return err_new(ERR_CONFLICT, "backups were turned off meanwhile");
	*ret_done = b->full_revision >= revision && b->full_request >= request &&
		    (!b->has_s3 || b->s3_ms >= b->full_ms);
	return NULL;
}

static void report_backup(struct arena *a, const Tripod__V1__MemberStatus *master)
{
	const Tripod__V1__BackupStatus *b = master->backup;
	const char *copy =
		b->has_s3 ? arena_printf(a, ", also in %s", backup_status_target(b)) : "";

	if (b->node_problem[0] != '\0')
		progress("warning: %s", b->node_problem);
	else if (b->node[0] != '\0')
		copy = arena_printf(a, ", also on %s", b->node);
	progress("%s has written and verified a full backup%s", master->name, copy);
}

struct err *own_backups_wait(struct own_backups *o)
{
	const struct value *version = value_path(&o->secret, "metadata.resourceVersion");
	int64_t revision =
		o->request != 0 ? 0 : strtoll(value_cstr(&o->masters.arena, version), NULL, 10);
	struct wait w = { UINT64_MAX, POLL_MS,
			  "the backup, which goes on if this command is ended" };
	bool done = false;

	while (!done && wait_again(&w)) {
		Tripod__V1__ClusterStatus *status;
		scoped_arena a = { 0 };

		TRY(read_status(o, &a, &status));
		TRY(judge_status(status, revision, o->request, &done));
		if (done)
			report_backup(&a, status->self);
	}
	return NULL;
}

void own_backups_end_reminder(struct own_backups *o)
{
	struct request_target to = o->master;
	struct value answer;

	to.timeout_ms = REMINDER_MS;
	if (fflush(stdout) == 0)
		err_free(request_api(&to, "DELETE", BACKUP_REMINDER_PATH, NULL, &o->masters.arena,
				     &answer));
}

void own_backups_print_key(struct own_backups *o)
{
	if (o->masters.pki == NULL) {
		progress("no restore works without the recovery key: see 'tripod backup key' on a "
			 "master");
		return;
	}
	printf("Backups are encrypted with this recovery key. Keep it outside the cluster: no\n"
	       "restore works without it. 'tripod backup key' on a master shows it again.\n\n"
	       "  %s\n\n",
	       recovery_key_format(&o->masters.arena, &o->settings.key));
	own_backups_end_reminder(o);
}

struct err *own_backups_read_reminder(struct own_backups *o, bool *ret_exists)
{
	struct value reminder;
	struct err *e = request_api(&o->master, "GET", BACKUP_REMINDER_PATH, NULL,
				    &o->masters.arena, &reminder);

	*ret_exists = e == NULL;
	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	return NULL;
}

static struct err *print_unseen_key(struct own_backups *o)
{
	bool is_unseen;

	TRY(masters_open_api(&o->masters, &o->master));
	TRY(own_backups_read_reminder(o, &is_unseen));
	if (!is_unseen)
		return NULL;
	TRY(own_backups_read(o));
	/* The master saves it too, but perhaps not before the next master joins. */
	TRY(recovery_key_save(o->masters.pki, &o->settings.key));
	own_backups_print_key(o);
	return NULL;
}

struct err *own_backups_introduce(const char *config_file)
{
	struct own_backups o = { 0 };
	struct err *e = masters_open(config_file, NULL, &o.masters) ?: print_unseen_key(&o);

	masters_deinit(&o.masters);
	return err_wrap(e, "cannot show the recovery key");
}
