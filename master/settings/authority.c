/* SPDX-License-Identifier: Apache-2.0 */
/* io: the functions of struct settings_authority. [fields: unchecked] */
#include "base/encoding.h"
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
		const char *s3;
	} f = { !s->off, s->interval_ms, (int64_t)s->keep };
	static const struct config_key keys[] = {
		{ "enabled", KEY_FLAG, .master = offsetof(struct fields, enabled) },
		{ "interval", KEY_DURATION, .master = offsetof(struct fields, interval_ms),
		  .min = BACKUP_INTERVAL_MS_MIN, .max = BACKUP_INTERVAL_MS_MAX },
		{ "keep", KEY_NUMBER, .master = offsetof(struct fields, keep), .min = 1,
		  .max = BACKUP_KEEP_MAX },
		{ "s3", KEY_TEXT, .master = offsetof(struct fields, s3) },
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
	return r.errors;
}

static struct err *read_bucket(struct arena *a, const struct value *coded,
			       Tripod__Backup__Bucket **ret)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };
	uint8_t *packed = arena_alloc(a, BASE64_DECODED_MAX(value_bytes(coded).len) + 1);
	size_t len;

	*ret = NULL;
	if (coded->type == VALUE_NULL)
		return NULL;
	if (base64_decode(value_bytes(coded), packed, &len))
		*ret = tripod__backup__bucket__unpack(&allocator, len, packed);
	return *ret != NULL ? s3_bucket_check(*ret) : SETTING_ERROR("bucket: cannot be decoded");
}

/* The recovery key and the credentials of S3 leave the master only in sealed form. */
static struct err *convert_backup(struct arena *a, const char *pki, struct value *body)
{
	struct value *secret = value_get(body, "secret"), schedule = value_object();
	const struct value *given = value_get(body, "schedule"),
			   *bucket = value_get(body, "bucket");
	struct backup_settings s;

	if (secret == NULL || secret->type != VALUE_OBJECT)
		return SETTING_ERROR("secret: an object is required");
	TRY(value_get(secret, "data") != NULL ? backup_settings_unseal(a, pki, secret, &s)
					      : backup_settings_begin(pki, &s));
	if (bucket != NULL)
		TRY(read_bucket(a, bucket, &s.s3));
	if (given != NULL || bucket != NULL)
		TRY(read_schedule(a, given ?: &schedule, &s)
			    ?: backup_settings_seal(a, pki, &s, secret));
	schedule = backup_settings_schedule(a, &s);
	value_set_str(a, &schedule, "s3", backup_bucket_describe(a, s.s3));
	value_remove(body, "bucket");
	value_set(a, body, "schedule", schedule);
	return NULL;
}

struct settings_authority master_settings_authority(const char *pki)
{
	return (struct settings_authority){ admit_keys, convert_backup, pki, BACKUP_LINEAGE_KEY };
}
