/* SPDX-License-Identifier: Apache-2.0 */
/* io: see records.h. The check of a credential that is not revoked misses two keys, and decodes nothing. */
#include "api/server/credentials/records.h"

#include "api/server/request.h"
#include "base/limits.h"

#define SHORT_KEY_BYTES 160

/* Returns a reference, or NULL. */
static struct store_kv *find_key(struct store *s, struct bytes prefix, const char *name)
{
	const size_t len = prefix.len + strlen(name);
	uint8_t room[SHORT_KEY_BYTES];
	scoped_free uint8_t *large = len > sizeof(room) ? mem_alloc(len) : NULL;
	uint8_t *key = large ?: room;

	memcpy(key, prefix.data, prefix.len);
	memcpy(key + prefix.len, name, len - prefix.len);
	return store_get_now(s, BYTES(key, len), NULL);
}

static bool has_key(struct store *s, struct bytes prefix, const char *name)
{
	struct store_kv *kv = find_key(s, prefix, name);
	const bool exists = kv != NULL;

	store_kv_unref(kv);
	return exists;
}

Tripod__V1__Credential *credential_unpack(struct arena *a, struct bytes packed)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };

	return tripod__v1__credential__unpack(&allocator, packed.len, packed.data);
}

struct bytes credential_pack(struct arena *a, const Tripod__V1__Credential *c)
{
	uint8_t *data = arena_alloc(a, tripod__v1__credential__get_packed_size(c) + 1);
	Tripod__V1__Credential stored = *c;

	stored.state = CREDENTIAL_STATE(VALID);
	stored.is_in_secret = false;
	return BYTES(data, tripod__v1__credential__pack(&stored, data));
}

/* NULL: it is absent or damaged. */
static Tripod__V1__Credential *read_known(struct store *s, struct arena *a, const char *id,
					  int64_t *ret_revision)
{
	struct store_kv *kv = find_key(s, BYTES_STR(KNOWN_CREDENTIALS_PREFIX), id);
	Tripod__V1__Credential *c = kv != NULL ? credential_unpack(a, store_kv_value(kv)) : NULL;

	*ret_revision = kv != NULL ? kv->mod_revision : 0;
	store_kv_unref(kv);
	return c;
}

Tripod__V1__Credential *credential_read_known(struct store *s, struct arena *a, const char *id)
{
	int64_t revision;

	return read_known(s, a, id, &revision);
}

int64_t credentials_user_revoked_s(struct store *s, const char *user)
{
	struct store_kv *kv = find_key(s, BYTES_STR(REVOKED_USERS_PREFIX), user);

	if (kv != NULL) {
		scoped_arena a = { 0 };
		const Tripod__V1__Credential *c = credential_unpack(&a, store_kv_value(kv));

		store_kv_unref(kv);
		return c != NULL && c->revoked_s > 0 ? c->revoked_s : INT64_MAX;
	}
	return 0;
}

bool credential_is_revoked(struct store *s, const struct credential *c)
{
	int64_t revoked_s;

	if (c->id[0] != '\0' && has_key(s, BYTES_STR(REVOKED_CREDENTIALS_PREFIX), c->id))
		return true;
	revoked_s = c->issued_s == CREDENTIAL_NO_TIME ? 0 : credentials_user_revoked_s(s, c->user);
	if (revoked_s != 0) {
		scoped_arena a = { 0 };

		return credential_precedes(c->issued_s, credential_read_known(s, &a, c->id),
					   revoked_s);
	}
	return false;
}

bool credential_is_known(struct store *s, const char *id)
{
	return has_key(s, BYTES_STR(KNOWN_CREDENTIALS_PREFIX), id);
}

bool credentials_are_full(struct store *s)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	char first[] = KNOWN_CREDENTIALS_PREFIX, end[] = KNOWN_CREDENTIALS_PREFIX;
	scoped_arena a = { 0 };

	end[strlen(end) - 1]++;
	range.key = (ProtobufCBinaryData){ strlen(first), (uint8_t *)first };
	range.range_end = (ProtobufCBinaryData){ strlen(end), (uint8_t *)end };
	range.count_only = true;
	store_range_now(s, &range, &a, &result);
	return result.count >= LIMIT_CREDENTIALS;
}

bool credential_commit(struct store *s, struct arena *a, struct commit *commit,
		       const Tripod__V1__Credential *news)
{
	const char *key = arena_printf(a, KNOWN_CREDENTIALS_PREFIX "%s", news->id);
	int64_t revision;
	Tripod__V1__Credential *known = read_known(s, a, news->id, &revision);

	if (known != NULL && !credential_merge(known, news))
		return false;
	commit_expect_revision(a, commit, key, revision);
	commit_put(a, commit, key, credential_pack(a, known ?: news));
	return true;
}
