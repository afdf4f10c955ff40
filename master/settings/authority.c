/* SPDX-License-Identifier: Apache-2.0 */
/* io: the functions of struct settings_authority. [fields: unchecked] */
#include "daemon/config/layers.h"
#include "master/backup/catalog.h"
#include "master/backup/s3_text.h"
#include "master/backup/settings.h"
#include "master/settings/follower.h"

/* What a later release has stored may stay. */
static struct err *admit_keys(struct arena *a, const struct value *before, struct value *settings)
{
	for (size_t i = 0; i < value_member_count(settings); i++) {
		const struct member *m = value_member_at(settings, i);
		const struct config_key *k = config_cluster_key(member_key(m));
		const struct value *old = value_get_key(before, member_key(m));

		if (k != NULL && k->scope == SCOPE_FIXED)
			return SETTING_ERROR("%s cannot be changed here: %s", k->name, k->reason);
		if (k == NULL && setting_find(member_key(m)) == NULL &&
		    (old == NULL || !value_equal(a, old, &m->value)))
			return SETTING_ERROR("unknown setting '%s'", arena_text(a, member_key(m)));
	}
	return config_check_retired(before, settings) ?: config_settings_check(a, settings);
}

/* Members that the schedule lacks stay as they are. */
static struct err *read_schedule(struct arena *a, const struct value *schedule,
				 struct backup_settings *s)
{
	struct fields {
		bool enabled;
		int64_t interval_ms, keep;
		const char *s3, *directory;
	} f = { !s->off, s->interval_ms, (int64_t)s->keep };
	static const struct config_key keys[] = {
		{ "enabled", KEY_FLAG, .master = offsetof(struct fields, enabled) },
		{ "interval", KEY_DURATION, .master = offsetof(struct fields, interval_ms),
		  .min = BACKUP_INTERVAL_MS_MIN, .max = BACKUP_INTERVAL_MS_MAX },
		{ "keep", KEY_NUMBER, .master = offsetof(struct fields, keep), .min = 1,
		  .max = BACKUP_KEEP_MAX },
		{ "s3", KEY_TEXT, .master = offsetof(struct fields, s3) },
		{ "directory", KEY_TEXT, .master = offsetof(struct fields, directory) },
		{ 0 },
	};
	struct config_reader r = { a };

	config_read(&r, keys, schedule, &f);
	err_free(r.findings.lost);
	s->off = !f.enabled;
	s->interval_ms = f.interval_ms;
	s->keep = (size_t)f.keep;
	if (r.errors == NULL && f.s3 != NULL && strcmp(f.s3, backup_bucket_describe(a, s->s3)) != 0)
		return SETTING_ERROR(
			"s3 cannot be changed here: use 'tripod backup configure --s3'");
	if (r.errors == NULL && f.directory != NULL &&
	    strcmp(f.directory, backup_directory_describe(a, s->directory)) != 0)
		return SETTING_ERROR("directory cannot be changed here: use 'tripod backup "
				     "configure --directory'");
	return r.errors;
}

/* NULL stays, and null is none. A new target replaces one of the other kind. */
static struct err *read_target(struct arena *a, const struct value *bucket,
			       const struct value *directory, struct backup_settings *s)
{
	const bool has_bucket = bucket != NULL && bucket->type != VALUE_NULL;
	const bool has_directory = directory != NULL && directory->type != VALUE_NULL;

	if (bucket != NULL || has_directory)
		s->s3 = NULL;
	if (directory != NULL || has_bucket)
		s->directory = NULL;
	if (has_bucket && has_directory)
		return SETTING_ERROR("backups have either a bucket or a directory");
	if (has_bucket)
		return s3_bucket_decode(a, value_bytes(bucket), &s->s3);
	if (!has_directory)
		return NULL;
	return backup_directory_make(a, value_get_cstr(a, directory, "node"),
				     value_get_cstr(a, directory, "path"),
				     value_get_cstr(a, directory, "id"), &s->directory);
}

/* The recovery key and the credentials of S3 leave the master only in sealed form. */
static struct err *convert_backup(struct arena *a, const char *pki, struct value *body)
{
	struct value *secret = value_get(body, "secret"), schedule = value_object();
	const struct value *given = value_get(body, "schedule"),
			   *bucket = value_get(body, "bucket"),
			   *directory = value_get(body, "directory");
	struct backup_settings s;

	if (secret == NULL || secret->type != VALUE_OBJECT)
		return SETTING_ERROR("secret: an object is required");
	TRY(value_get(secret, "data") != NULL ? backup_settings_unseal(a, pki, secret, &s)
					      : backup_settings_begin(pki, &s));
	TRY(read_target(a, bucket, directory, &s));
	if (given != NULL || bucket != NULL || directory != NULL)
		TRY(read_schedule(a, given ?: &schedule, &s)
			    ?: backup_settings_seal(a, pki, &s, secret));
	schedule = backup_settings_schedule(a, &s);
	value_set_str(a, &schedule, "s3", backup_bucket_describe(a, s.s3));
	if (s.directory != NULL)
		value_set_str(a, &schedule, "directory", backup_directory_describe(a, s.directory));
	value_remove(body, "bucket");
	value_set(a, body, "schedule", schedule);
	return NULL;
}

struct settings_authority master_settings_authority(const char *pki)
{
	return (struct settings_authority){ admit_keys, convert_backup, pki, BACKUP_LINEAGE_KEY };
}
