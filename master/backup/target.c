/* SPDX-License-Identifier: Apache-2.0 */
/* io: see target.h. */
#include "master/backup/target.h"

#include "base/encoding.h"
#include "base/rand.h"
#include "master/backup/catalog.h"
#include "master/backup/digest.h"
#include "master/backup/s3_text.h"
#include "master/backup/settings.h"

#define EPOCH_BYTES    5
#define NAME_BYTES     12
#define PASSWORD_BYTES 32

uint32_t backup_lineage_read(struct store *store, uint64_t cluster_id)
{
	struct store_kv *restored = store_get_now(store, BYTES_STR(BACKUP_LINEAGE_KEY), NULL);
	uint64_t seed = cluster_id + (restored != NULL ? (uint64_t)restored->mod_revision : 0);
	bool is_copy =
		restored != NULL && memmem(store_kv_value(restored).data, restored->value_len,
					   BACKUP_COPY_NOTE, strlen(BACKUP_COPY_NOTE)) != NULL;

	store_kv_unref(restored);
	return backup_lineage_make((uint32_t)rng_next_of_seed(&seed), is_copy);
}

static const char *format_hex(struct arena *a, const uint8_t *bytes, size_t len)
{
	char *text = arena_alloc(a, 2 * len + 1);

	hex_encode(bytes, len, text);
	return text;
}

static const char *name_place(struct arena *a, const struct backup_settings *s)
{
	if (s->directory != NULL)
		return s->directory->id;
	if (s->s3 == NULL || s->s3->no_delete)
		return "nodes";
	return arena_printf(a, "%s %s %s", s->s3->endpoint, s->s3->name, s->s3->prefix);
}

static const char *make_epoch(struct arena *a, const struct backup_settings *s,
			      const struct backup_target *t)
{
	const char *text = arena_printf(a, "%08x %s %s", t->lineage, name_place(a, s),
					recovery_key_format(a, &s->key));
	const struct digest digest = digest_of_bytes(BYTES_STR(text));

	return format_hex(a, digest.sha256, EPOCH_BYTES);
}

static const char *find_own_url(struct arena *a, const struct store_status *st)
{
	for (size_t i = 0; i < st->member_count; i++)
		if (st->members[i].id == st->member_id)
			return arena_strdup(a, st->members[i].api_url);
	return "";
}

struct err *backup_target_unseal(struct arena *a, struct store *store, const char *pki,
				 const struct value *secret, struct backup_target *ret)
{
	uint8_t random[NAME_BYTES + PASSWORD_BYTES];
	struct backup_settings s;
	struct store_status st;

	TRY(backup_settings_unseal(a, pki, secret, &s));
	store_status_get(store, &st);
	rand_secure(random, sizeof(random));
	*ret = (struct backup_target){ .bucket = s.s3 != NULL ? s3_bucket_encode(a, s.s3) : "",
				       .master_url = find_own_url(a, &st),
				       .lineage = backup_lineage_read(store, st.cluster_id),
				       .new_name = format_hex(a, random, NAME_BYTES),
				       .new_password =
					       format_hex(a, random + NAME_BYTES, PASSWORD_BYTES) };
	ret->is_copy = backup_lineage_is_copy(ret->lineage);
	/* A lifecycle rule would expire old objects that new backups still need. */
	ret->uses_nodes = s.s3 != NULL ? s.s3->no_delete : s.directory == NULL;
	if (s.directory != NULL) {
		ret->directory_node = s.directory->node;
		ret->directory_id = s.directory->id;
		ret->directory = backup_directory_encode(a, s.directory);
	}
	ret->epoch = make_epoch(a, &s, ret);
	if (s.off)
		ret->refusal = "backups are off: run 'tripod backup configure --on'";
	return NULL;
}
