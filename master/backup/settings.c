/* SPDX-License-Identifier: Apache-2.0 */
/* io: see settings.h. */
#include "master/backup/settings.h"

#include "api/machinery/input/human_time.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/encoding.h"
#include "base/os/file.h"
#include "base/rand.h"
#include "master/backup/records.h"

#define BY_CA           "settingsForCA"
#define BY_KEY          "settingsForRecoveryKey"
#define KEY_BYTES_MAX   65536
#define PATH_BYTES_MAX  1024
#define NODE_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789.-"

struct err *backup_settings_begin(const char *pki, struct backup_settings *ret)
{
	struct err *e;

	*ret = (struct backup_settings){ .interval_ms = INT64_C(24) * 3600 * 1000, .keep = 7 };
	e = recovery_key_load(pki, &ret->key);
	if (e == NULL || e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	rand_secure(ret->key.bytes, sizeof(ret->key.bytes));
	return NULL;
}

/* [fields: unchecked] */
struct value backup_settings_schedule(struct arena *a, const struct backup_settings *s)
{
	struct value schedule = value_object();

	value_set(a, &schedule, "enabled", value_bool(!s->off));
	value_set_str(a, &schedule, "interval", human_duration_text(a, s->interval_ms));
	value_set(a, &schedule, "keep", value_int((int64_t)s->keep));
	return schedule;
}

const char *backup_bucket_describe(struct arena *a, const Tripod__Backup__Bucket *b)
{
	if (b == NULL)
		return "none";
	return arena_printf(a, "s3://%s/%s at %s, region %s%s%s%s", b->name, b->prefix, b->endpoint,
			    b->region, b->virtual_host ? ", virtual host" : "",
			    b->role_service[0] != '\0' ? ", instance role" : "",
			    b->no_delete ? ", no deletions" : "");
}

const char *backup_directory_describe(struct arena *a, const Tripod__Backup__Directory *d)
{
	return d != NULL ? arena_printf(a, "%s:%s", d->node, d->path) : "none";
}

const char *backup_directory_encode(struct arena *a, const Tripod__Backup__Directory *d)
{
	return arena_printf(a, "%s:%s", d->id, d->path);
}

struct err *backup_directory_make(struct arena *a, const char *node, const char *path,
				  const char *id, Tripod__Backup__Directory **ret)
{
	Tripod__Backup__Directory *d = ARENA_NEW(a, Tripod__Backup__Directory);

	if (node[0] == '\0' || node[strspn(node, NODE_CHARACTERS)] != '\0' || path[0] != '/' ||
	    strlen(path) > PATH_BYTES_MAX ||
	    (id[0] != '\0' && !backup_repository_name_is_valid(id)))
		return err_new(ERR_BAD_REQUEST, "a directory has the form NODE:/PATH");
	tripod__backup__directory__init(d);
	d->node = (char *)node;
	d->path = (char *)path;
	d->id = (char *)id;
	*ret = d;
	return NULL;
}

static struct err *read_ca_key(const char *pki, struct buf *out)
{
	scoped_free char *path = mem_printf("%s/peer-ca.key", pki);

	TRY(file_read(path, KEY_BYTES_MAX, out));
	return out->len > 0 ? NULL : err_new(ERR_CORRUPT, "'%s' is empty", path);
}

static struct value seal_with(struct arena *a, struct bytes key, const struct backup_settings *s)
{
	Tripod__Backup__Settings message = TRIPOD__BACKUP__SETTINGS__INIT;
	scoped_buf sealed = { 0 }, text = { 0 };
	struct record_writer *w = record_writer_new(key, byte_sink_of_buf(&sealed));

	message.recovery_key = record_field(recovery_key_bytes(&s->key));
	message.off = s->off;
	message.interval_ms = s->interval_ms;
	message.keep = (uint32_t)s->keep;
	message.s3 = s->s3;
	message.directory = s->directory;
	ASSERT(record_writer_add(w, RECORD(SETTINGS, .settings = &message)) == NULL);
	ASSERT(record_writer_finish(w) == NULL);
	record_writer_free(w);
	buf_add_base64(&text, buf_bytes(&sealed));
	return value_str(arena_text(a, buf_bytes(&text)));
}

struct err *backup_settings_seal(struct arena *a, const char *pki, const struct backup_settings *s,
				 struct value *secret)
{
	struct value *data = value_need_object(a, secret, "data");
	scoped_buf ca_key = { 0 };

	TRY(read_ca_key(pki, &ca_key));
	value_set_key(a, data, BYTES_STR(BY_CA), seal_with(a, buf_bytes(&ca_key), s));
	value_set_key(a, data, BYTES_STR(BY_KEY), seal_with(a, recovery_key_bytes(&s->key), s));
	explicit_bzero(ca_key.data, ca_key.cap);
	return NULL;
}

struct unsealing {
	struct arena *arena;
	struct backup_settings settings;
};

static Tripod__Backup__Bucket *copy_bucket(struct arena *a, const Tripod__Backup__Bucket *b)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };
	uint8_t *packed = arena_alloc(a, tripod__backup__bucket__get_packed_size(b));

	return tripod__backup__bucket__unpack(&allocator, tripod__backup__bucket__pack(b, packed),
					      packed);
}

static struct err *take_settings(void *data, const Tripod__Backup__Record *record)
{
	const Tripod__Backup__Settings *m = record->settings;
	struct unsealing *u = data;

	if (record->body_case != TRIPOD__BACKUP__RECORD__BODY_SETTINGS ||
	    m->recovery_key.len != sizeof(u->settings.key.bytes))
		return err_new(ERR_CORRUPT, "these are no settings");
	memcpy(u->settings.key.bytes, m->recovery_key.data, m->recovery_key.len);
	u->settings.off = m->off;
	u->settings.interval_ms = m->interval_ms;
	u->settings.keep = m->keep;
	u->settings.s3 = m->s3 != NULL ? copy_bucket(u->arena, m->s3) : NULL;
	if (m->directory == NULL)
		return NULL;
	return backup_directory_make(u->arena, arena_strdup(u->arena, m->directory->node),
				     arena_strdup(u->arena, m->directory->path),
				     arena_strdup(u->arena, m->directory->id),
				     &u->settings.directory);
}

static bool unseal_with(struct arena *a, struct bytes key, const struct value *item,
			struct backup_settings *ret)
{
	struct bytes sealed = value_bytes(item);
	struct unsealing u = { .arena = a };
	scoped_err struct err *e = NULL;

	if (item != NULL && item->type == VALUE_STRING) {
		uint8_t *decoded = arena_alloc(a, BASE64_DECODED_MAX(sealed.len));

		if (!base64_decode(sealed, decoded, &sealed.len))
			return false;
		sealed.data = decoded;
	}
	e = records_read(key, sealed, (struct record_sink){ take_settings, &u });
	if (e != NULL || u.settings.keep == 0 || u.settings.interval_ms <= 0)
		return false;
	*ret = u.settings;
	return true;
}

bool backup_settings_unseal_by_key(struct arena *a, const struct recovery_key *key,
				   const struct value *secret, struct backup_settings *ret)
{
	return unseal_with(a, recovery_key_bytes(key),
			   value_get_key(value_get(secret, "data"), BYTES_STR(BY_KEY)), ret);
}

struct err *backup_settings_unseal(struct arena *a, const char *pki, const struct value *secret,
				   struct backup_settings *ret)
{
	const struct value *data = value_get(secret, "data");
	scoped_err struct err *e = NULL;
	scoped_buf ca_key = { 0 };
	struct recovery_key key;
	bool done;

	TRY(read_ca_key(pki, &ca_key));
	done = unseal_with(a, buf_bytes(&ca_key), value_get_key(data, BYTES_STR(BY_CA)), ret);
	explicit_bzero(ca_key.data, ca_key.cap);
	if (done)
		return NULL;
	e = recovery_key_load(pki, &key);
	if (e == NULL && backup_settings_unseal_by_key(a, &key, secret, ret))
		return NULL;
	return err_new(ERR_CORRUPT,
		       "cannot decrypt the Secret kube-system/" BACKUP_SECRET
		       ": run 'tripod backup now' on a master that can, or delete it and run "
		       "'tripod backup configure --on'");
}
