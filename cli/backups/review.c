/* SPDX-License-Identifier: Apache-2.0 */
/* io: see review.h. All changes are one transaction, and an error leaves the database unchanged. */
#include "cli/backups/review.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/server/settings/encryption.h"
#include "api/server/settings/table.h"
#include "base/os/system_clock.h"
#include "master/backup/settings.h"
#include "store/encryption/vault.h"
#include "store/database/database_edit.h"
#include "daemon/client/terminal.h"

/* A file can have any date, such as 1970, which would put the revisions far ahead of the clock. */
#define SNAPSHOT_AGE_S_MAX (7 * 24 * 3600)
#define REPOSITORIES       KEYS_SECRETS VOLUME_REPOSITORY_NAMESPACE "/" VOLUME_REPOSITORY_PREFIX

struct reviewer {
	struct restore_review *options;
	struct database_edit *store;
	struct arena *a;
	struct value volumes, kept, replicated, repositories; /* Lists of their keys. */
	struct value labeled;                                 /* The keys of claims, as a set. */
	size_t writes;
};

/* An object that is absent or cannot be decoded is null: it must not prevent a restore. */
static struct err *read_object(struct reviewer *r, struct arena *a, const char *key,
			       struct value *ret)
{
	scoped_err struct err *e = NULL;
	struct bytes stored;
	struct type type;

	TRY(database_edit_get(r->store, key, a, &stored));
	if (codec_is_envelope(stored))
		e = codec_storage_read(a, stored, &type, ret) ?: codec_json_form(a, type, ret);
	if (!codec_is_envelope(stored) || e != NULL)
		*ret = value_null();
	return NULL;
}

static struct err *write_object(struct reviewer *r, const char *key, const char *version,
				const char *kind, struct value *object)
{
	struct type type = schema_type_gvk(BYTES_STR(version), BYTES_STR(kind));
	struct codec_problems problems = { 0 };
	scoped_buf stored = { 0 };

	TRY(codec_normalize(r->a, type, object, &problems));
	codec_storage_write(type, version, object, &stored);
	r->writes++;
	return database_edit_put(r->store, key, buf_bytes(&stored));
}

/* ---- the lineage ---- */

/*
 * Gives a snapshot what the replay gives a series: revisions and a lineage of its own. A snapshot has no
 * date but that of its file.
 */
static struct err *begin_lineage(struct reviewer *r)
{
	struct backup_file file = { .revision = database_edit_revision(r->store) };
	const struct backup_series series = { .last = &file };
	const int64_t now_ms = system_wall_ms();
	struct stat st;

	if (stat(r->options->snapshot, &st) != 0)
		return err_errno(errno, "cannot open '%s'", r->options->snapshot);
	file.until_ms =
		min(max((int64_t)st.st_mtime, now_ms / 1000 - SNAPSHOT_AGE_S_MAX), now_ms / 1000) *
		1000;
	database_edit_jump(r->store, backup_restored_revision(&series, now_ms));
	r->writes++;
	return database_edit_put(r->store, BACKUP_LINEAGE_KEY,
				 BYTES_STR("snapshot" BACKUP_COPY_NOTE));
}

/* ---- the recovery key ---- */

/* A master that was down when the key was replaced still has the retired one. */
static bool is_retired(const struct source *s, const struct recovery_key *own)
{
	const struct backup_series *last = source_last_with_key(s, own);
	const struct backup_series *other = source_last_with_key(s, &s->key);

	return last != NULL && other != NULL && last->files->revision < other->files->revision;
}

/* A master replaces its key file with the key in the Secret, so the Secret must have the newer one. */
static struct err *keep_recovery_key(struct reviewer *r)
{
	static const char key[] = KEYS_SECRETS "kube-system/" BACKUP_SECRET;
	const struct restore_review *o = r->options;
	struct backup_settings settings;
	struct recovery_key own;
	struct value secret = value_null();
	struct bytes defaults;
	scoped_err struct err *e = recovery_key_load(o->pki, &own);

	if (e != NULL)
		return NULL;
	TRY(read_object(r, r->a, key, &secret));
	if (!backup_settings_unseal_by_key(r->a, &o->source->key, &secret, &settings))
		e = backup_settings_unseal(r->a, o->pki, &secret, &settings);
	TRY(database_edit_get(r->store, CLUSTER_DEFAULTS_KEY, r->a, &defaults));
	/* The migration turns backups on in a cluster that has neither. */
	if (e == NULL ? settings.off : defaults.len > 0 || secret.type != VALUE_NULL)
		progress("warning: the restored cluster takes no scheduled backups (see 'tripod "
			 "backup configure')");
	if (e != NULL || bytes_eq(recovery_key_bytes(&own), recovery_key_bytes(&settings.key)))
		return NULL;
	if (is_retired(o->source, &own)) {
		progress("the recovery key of the backup replaces the earlier one of this master");
		return NULL;
	}
	progress("the backup has another recovery key than this master. New backups use the "
		 "master's key: keep the one that 'tripod backup key' shows");
	settings.key = own;
	TRY(backup_settings_seal(r->a, o->pki, &settings, &secret));
	return write_object(r, key, "v1", "Secret", &secret);
}

/* ---- volumes ---- */

static struct err *note_volume(void *data, const struct database_row *row)
{
	struct reviewer *r = data;

	if (bytes_has_prefix(row->key, BYTES_STR(KEYS_VOLUMES)))
		value_append(r->a, &r->volumes, value_str(arena_text(r->a, row->key)));
	if (bytes_has_prefix(row->key, BYTES_STR(KEYS_KEPT_VOLUMES)))
		value_append(r->a, &r->kept, value_str(arena_text(r->a, row->key)));
	if (bytes_has_prefix(row->key, BYTES_STR(KEYS_REPLICATED_VOLUMES)))
		value_append(r->a, &r->replicated, value_str(arena_text(r->a, row->key)));
	if (bytes_has_prefix(row->key, BYTES_STR(REPOSITORIES)))
		value_append(r->a, &r->repositories, value_str(arena_text(r->a, row->key)));
	return NULL;
}

/* The restored cluster would delete a released volume at once, even if its data was rescued later. */
static struct err *retain_if_released(struct reviewer *r, const char *key)
{
	struct value volume, claim, space, *policy, *ref;
	scoped_arena a = { 0 };
	const char *ns;

	TRY(read_object(r, &a, key, &volume));
	policy = value_path(&volume, "spec.persistentVolumeReclaimPolicy");
	ref = value_path(&volume, "spec.claimRef");
	if (policy == NULL || value_is(policy, "Retain") || value_empty(value_get(ref, "uid")))
		return NULL;
	ns = value_get_cstr(&a, ref, "namespace");
	TRY(read_object(r, &a, arena_printf(&a, KEYS_NAMESPACES "%s", ns), &space));
	TRY(read_object(r, &a,
			arena_printf(&a, KEYS_CLAIMS "%s/%s", ns, value_get_cstr(&a, ref, "name")),
			&claim));
	if (bytes_eq(metadata_uid_bytes(&claim), value_get_bytes(ref, "uid")) &&
	    !metadata_is_deleting(&claim) && !metadata_is_deleting(&space))
		return NULL;
	progress("the volume %s gets the policy Retain: its claim was deleted or terminating at "
		 "that time, so its data would be deleted now",
		 metadata_name(&a, &volume));
	*policy = value_str("Retain");
	return write_object(r, key, "v1", "PersistentVolume", &volume);
}

static struct err *hold_kept_volume(struct reviewer *r, const char *key)
{
	scoped_arena a = { 0 };
	struct value kept = value_null();

	TRY(read_object(r, &a, key, &kept));
	if (kept.type != VALUE_OBJECT)
		return NULL;
	progress("the kept volume %s stays until you purge it: an undo may have returned it to its "
		 "claim after that time",
		 metadata_name(&a, &kept));
	value_set(&a, value_need_object(&a, &kept, "spec"), "held", value_bool(true));
	return write_object(r, key, "tripod.io/v1", "KeptVolume", &kept);
}

/*
 * A clone may have been in use since, and would be overwritten. A record without copies is deleted
 * without its files, and its claim or snapshot gets a volume of another name.
 */
static struct err *abandon_if_unfilled(struct reviewer *r, const char *key)
{
	struct value volume = value_null(), *meta;
	scoped_arena a = { 0 };

	TRY(read_object(r, &a, key, &volume));
	if (value_empty(value_path(&volume, "spec.source")) || metadata_is_deleting(&volume))
		return NULL;
	progress("the snapshot or clone %s was unfinished at that time, and is made again. Its "
		 "files stay on the nodes: delete them, or see 'tripod volumes salvage --file'",
		 metadata_name(&a, &volume));
	value_remove(&volume, "status");
	meta = value_need_object(&a, &volume, "metadata");
	value_set_str(&a, meta, "deletionTimestamp", arena_time_text(&a, system_wall_ms()));
	value_set(&a, meta, "deletionGracePeriodSeconds", value_int(0));
	return write_object(r, key, "tripod.io/v1", "ReplicatedVolume", &volume);
}

/* A copy that the record calls stale may have become the only current one since. */
static struct err *doubt_copies(struct reviewer *r, const char *key)
{
	struct value volume = value_null();
	struct replicated_record record;
	scoped_arena a = { 0 };

	TRY(read_object(r, &a, key, &volume));
	json_numbers(&volume);
	record = replicated_read(&a, &volume);
	if (record.count == 0)
		return NULL;
	replicated_mark_restored(&record, system_wall_s());
	value_set(&a, &volume, "status", replicated_status(&a, &record));
	return write_object(r, key, "tripod.io/v1", "ReplicatedVolume", &volume);
}

/* Before any node sees the claim, so that none starts its pods on a blank disk. [fields: unchecked] */
static struct err *label_saved_claim(struct reviewer *r, const char *repository)
{
	struct value secret, state, claim;
	scoped_arena a = { 0 };
	const char *key;

	TRY(read_object(r, &a, repository, &secret));
	state = volume_document_get(&a, &secret, VOLUME_REPOSITORY_NOTE);
	key = arena_printf(r->a, KEYS_CLAIMS "%s/%s", value_get_cstr(&a, &state, "namespace"),
			   value_get_cstr(&a, &state, "claim"));
	if (value_count(value_get(&state, "backups")) == 0 || value_get(&r->labeled, key) != NULL)
		return NULL;
	TRY(read_object(r, &a, key, &claim));
	if (!volume_claim_continues(&claim, value_get_bytes(&state, "uid")) ||
	    metadata_is_deleting(&claim))
		return NULL;
	value_set(r->a, &r->labeled, key, value_bool(true));
	value_set_str(&a, value_need_object(&a, value_get(&claim, "metadata"), "labels"),
		      VOLUME_UNVERIFIED_LABEL, "true");
	return write_object(r, key, "v1", "PersistentVolumeClaim", &claim);
}

void restore_review_advise(size_t unverified)
{
	if (unverified > 0)
		printf("The data of volumes is not restored yet (claims with backups: %zu). When\n"
		       "the nodes are ready and those of lost machines are deleted, run:\n\n"
		       "  tripod volumes restore --lost\n\n",
		       unverified);
}

static struct err *find_volumes(struct reviewer *r)
{
	r->kept = value_list();
	r->replicated = value_list();
	return database_edit_each(r->store, note_volume, r);
}

static struct err *review_volumes(struct reviewer *r)
{
	TRY(find_volumes(r));
	VALUE_FOR(key, &r->kept)
		TRY(hold_kept_volume(r, value_cstr(r->a, key)));
	for (size_t i = 0; i < value_count(&r->volumes); i++)
		TRY(retain_if_released(r, value_cstr(r->a, value_at(&r->volumes, i))));
	VALUE_FOR(key, &r->replicated) {
		TRY(abandon_if_unfilled(r, value_cstr(r->a, key)));
		TRY(doubt_copies(r, value_cstr(r->a, key)));
	}
	VALUE_FOR(key, &r->repositories)
		TRY(label_saved_claim(r, value_cstr(r->a, key)));
	r->options->unverified = value_count(&r->labeled);
	if (value_count(&r->volumes) > 0)
		progress("the data of volumes is not restored. If a volume was deleted after that "
			 "time, its pods wait with FailedMount: put its data back, or replace its "
			 "claim");
	progress("volumes that were created after that time keep their storage, but have no "
		 "object: create a PersistentVolume for each that you need");
	if (value_count(&r->replicated) > 0)
		progress(
			"warning: replicated volumes wait for all nodes that have a copy, to find "
			"the newest one. Start those nodes, and delete the Nodes of lost machines");
	return NULL;
}

/* ---- encryption at rest ---- */

/* An empty object if the store has none. */
static struct err *read_settings(struct reviewer *r, const char *key, struct value *ret)
{
	struct bytes stored;

	*ret = value_object();
	TRY(database_edit_get(r->store, key, r->a, &stored));
	if (stored.data != NULL)
		err_free(json_parse(r->a, stored, ret));
	return NULL;
}

/* Whether it was on before is unknown: that data directory is gone. [fields: unchecked] */
static struct err *warn_of_plain_secrets(struct reviewer *r)
{
	struct encryption_plan plan = { 0 };
	struct value settings, defaults;
	const struct value *chosen;
	scoped_err struct err *e = NULL;

	TRY(read_settings(r, CLUSTER_SETTINGS_KEY, &settings));
	TRY(read_settings(r, CLUSTER_DEFAULTS_KEY, &defaults));
	chosen = r->options->encrypt_secrets ?: value_get(&defaults, "encryptSecrets");
	plan.rule_count =
		chosen == NULL || value_true(chosen) || vault_newest(r->options->vault) != NULL;
	if (value_get(&settings, ENCRYPTION_SETTING) != NULL)
		e = encryption_plan_make(r->a, value_get(&settings, ENCRYPTION_SETTING), &plan);
	if (e == NULL && plan.rule_count == 0)
		progress("warning: encryption at rest is off in the restored state, even if it "
			 "was turned on later. To encrypt Secrets, run 'tripod encryption on'");
	return NULL;
}

/* ---- the review ---- */

static struct err *review_store(struct reviewer *r)
{
	if (r->options->snapshot != NULL)
		TRY(begin_lineage(r));
	if (r->options->pki != NULL)
		TRY(keep_recovery_key(r));
	TRY(review_volumes(r));
	TRY(warn_of_plain_secrets(r));
	TRY(revocations_restore(&r->options->later, r->store, &r->writes));
	return r->writes > 0 ? database_edit_commit(r->store) : NULL;
}

static struct err *review_with(struct err *(*work)(struct reviewer *r), void *data,
			       const char *database)
{
	scoped_arena a = { 0 };
	struct reviewer r = { .options = data,
			      .a = &a,
			      .volumes = value_list(),
			      .repositories = value_list(),
			      .labeled = value_object() };
	struct err *e;

	TRY(database_edit_begin_file(database, r.options->pki, &r.store));
	e = work(&r);
	r.options->revision = database_edit_revision(r.store);
	database_edit_free(r.store);
	return e;
}

struct err *restore_review_run(void *data, const char *database)
{
	return review_with(review_store, data, database);
}

struct err *restore_review_check(void *data, const char *database)
{
	return review_with(find_volumes, data, database);
}
