/* SPDX-License-Identifier: Apache-2.0 */
/* io: see revocations.h. */
#include "cli/backups/revocations.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/storage_keys.h"
#include "api/server/credentials/records.h"
#include "base/array.h"
#include "base/map.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"

#define NAMED_MAX 50

struct later_record {
	const char *key;
	struct bytes value;
};

/* ---- the newest backup ---- */

struct reading {
	struct arena *a;
	struct later_revocations later;
	struct map places; /* By key: the index of its record, plus one. */
};

/* Also the records of certificates: without one, a new certificate of a revoked user is refused. */
static struct err *take_row(void *data, const struct database_row *row)
{
	struct reading *r = data;
	struct later_revocations *l = &r->later;
	size_t place;

	if (row->version == 0 || !bytes_has_prefix(row->key, BYTES_STR(CREDENTIALS_PREFIX)))
		return NULL;
	place = (uintptr_t)map_get(&r->places, row->key);
	if (place == 0) {
		ARENA_GROW_BY_COUNT(r->a, l->records, l->count);
		l->records[l->count].key = arena_text(r->a, row->key);
		place = ++l->count;
		map_set(&r->places, BYTES(l->records[place - 1].key, row->key.len), (void *)place);
	}
	l->records[place - 1].value =
		BYTES(arena_dup(r->a, row->value.data, row->value.len), row->value.len);
	return NULL;
}

struct later_revocations revocations_read_later(struct source *s, const struct replay *restored)
{
	struct reading r = { &s->arena };
	struct replay newest = { &s->place,        NULL, &s->key, BACKUP_LATEST, .on_row = take_row,
				 .on_row_data = &r };
	scoped_err struct err *e =
		catalog_choose(&s->catalog, "", BACKUP_LATEST, system_wall_ms(), &newest.series);

	if (e == NULL && newest.series == restored->series && restored->time_ms == BACKUP_LATEST)
		return r.later;
	if (e == NULL)
		e = replay_run(&newest);
	if (e != NULL)
		progress("warning: later revocations of credentials may be lost, since the newest "
			 "backup cannot be read: %s",
			 e->message);
	map_deinit(&r.places);
	r.later.until_ms = e == NULL ? newest.reached_ms : 0;
	return r.later;
}

/* ---- the restored store ---- */

struct candidates {
	struct arena *a;
	Tripod__V1__CredentialList found;
};

static void print_credential(struct arena *a, const char *verdict, const Tripod__V1__Credential *c)
{
	progress("  %s: %.*s, %s of %s%s%s", verdict, CREDENTIAL_ID_SHOWN,
		 terminal_printable(a, c->id), credential_kind_name(c->kind),
		 terminal_printable(a, c->user), c->machine[0] != '\0' ? " on " : "",
		 terminal_printable(a, c->machine));
}

static struct err *keep_later(const struct later_revocations *later, struct database_edit *store,
			      size_t *writes)
{
	size_t named = 0;

	if (later->until_ms != 0)
		progress("credentials that were revoked until %s stay revoked",
			 backup_time_text(later->until_ms).text);
	for (size_t i = 0; i < later->count; i++) {
		const struct later_record *r = &later->records[i];
		const Tripod__V1__Credential *c;
		scoped_arena a = { 0 };
		struct bytes stored;

		TRY(database_edit_get(store, r->key, &a, &stored));
		if (stored.data != NULL && bytes_eq(stored, r->value))
			continue;
		TRY(database_edit_put(store, r->key, r->value));
		++*writes;
		c = credential_unpack(&a, r->value);
		if (c != NULL && c->id[0] != '\0' && c->revoked_by[0] != '\0' &&
		    named++ < NAMED_MAX)
			print_credential(&a, "stays revoked", c);
	}
	return NULL;
}

/* Most Secrets hold no token, and are not decoded. */
static Tripod__V1__Credential *describe_secret(struct arena *a, struct bytes stored)
{
	static const char *const types[] = { "bootstrap.kubernetes.io/token",
					     "kubernetes.io/service-account-token" };

	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		if (memmem(stored.data, stored.len, types[i], strlen(types[i])) != NULL) {
			scoped_arena scratch = { 0 };
			struct value secret;
			struct type type;
			scoped_err struct err *e =
				codec_storage_read(&scratch, stored, &type, &secret);
			const Tripod__V1__Credential *c =
				e == NULL ? credential_describe_secret(&scratch, &secret) : NULL;

			return c != NULL ? credential_copy_stated(a, c) : NULL;
		}
	}
	return NULL;
}

/* The record of a token in a Secret may have outlived that Secret. */
static struct err *note_credential(void *data, const struct database_row *row)
{
	struct candidates *l = data;
	const bool is_secret = bytes_has_prefix(row->key, BYTES_STR(KEYS_SECRETS));
	Tripod__V1__Credential *c = NULL;

	if (is_secret)
		c = describe_secret(l->a, row->value);
	else if (bytes_has_prefix(row->key, BYTES_STR(KNOWN_CREDENTIALS_PREFIX)))
		c = credential_unpack(l->a, row->value);
	if (c == NULL || is_secret != (c->secret[0] != '\0') ||
	    (c->expires_s != 0 && c->expires_s < system_wall_s()))
		return NULL;
	ARENA_GROW_BY_COUNT(l->a, l->found.credential, l->found.n_credential);
	l->found.credential[l->found.n_credential++] = c;
	return NULL;
}

static struct err *name_valid(struct database_edit *store)
{
	scoped_arena a = { 0 };
	struct candidates l = { &a };
	size_t count = 0;

	TRY(database_edit_each(store, note_credential, &l));
	for (size_t i = 0; i < l.found.n_credential; i++) {
		const Tripod__V1__Credential *c = l.found.credential[i];
		struct bytes revocation;

		TRY(database_edit_get(store,
				      arena_printf(&a, REVOKED_CREDENTIALS_PREFIX "%s", c->id), &a,
				      &revocation));
		if (revocation.data != NULL)
			continue;
		if (count == 0)
			progress(
				"if you have ended one of these credentials since, it is back: end "
				"it again with 'tripod credentials revoke ID'");
		if (count++ < NAMED_MAX)
			print_credential(&a, "valid", c);
	}
	if (count > NAMED_MAX)
		progress("  and %zu more, which 'tripod credentials list' shows",
			 count - NAMED_MAX);
	return NULL;
}

struct err *revocations_restore(const struct later_revocations *later, struct database_edit *store,
				size_t *writes)
{
	TRY(keep_later(later, store, writes));
	return name_valid(store);
}
