/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: a map by id under one lock. A request for a credential in the map changes one number. */
#include "api/server/credentials/uses.h"

#include <pthread.h>

#include "api/server/credentials/records.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/map.h"

#define TELL_AFTER_S 10 /* A credential that is in constant use is news so often. */

/* Certificates with one id can differ in their times, and so in whether their user's revocation covers them. */
struct permit {
	int64_t revision, issued_s;
};

struct entry {
	char id[CREDENTIAL_ID_LEN + 1];
	int64_t issued_s, used_s;
	int64_t told_s; /* The use that the other masters know. */
	struct permit permit;
	bool is_news;
	size_t packed_len;
	uint8_t packed[]; /* The record, with an earlier used_s. */
};

struct credential_uses {
	pthread_mutex_t lock;
	struct map entries;
	bool has_news;
	void (*on_news)(void *data);
	void *data;
};

struct credential_uses *credential_uses_new(void)
{
	struct credential_uses *u = NEW(struct credential_uses);

	pthread_mutex_init(&u->lock, NULL);
	return u;
}

void credential_uses_free(struct credential_uses *u)
{
	MAP_FOR(struct entry, e, &u->entries)
		free(e);
	map_deinit(&u->entries);
	pthread_mutex_destroy(&u->lock);
	free(u);
}

void credential_uses_watch(struct credential_uses *u, void (*on_news)(void *data), void *data)
{
	pthread_mutex_lock(&u->lock);
	u->on_news = on_news;
	u->data = data;
	if (u->has_news && on_news != NULL)
		on_news(data);
	pthread_mutex_unlock(&u->lock);
}

static void mark_news(struct credential_uses *u, struct entry *e)
{
	e->is_news = true;
	if (!u->has_news && u->on_news != NULL)
		u->on_news(u->data);
	u->has_news = true;
}

static void note_use(struct credential_uses *u, struct entry *e, int64_t now_s)
{
	if (now_s <= e->used_s)
		return;
	e->used_s = now_s;
	if (now_s - e->told_s >= TELL_AFTER_S)
		mark_news(u, e);
}

bool credential_uses_touch(struct credential_uses *u, const struct credential *c, int64_t revision,
			   int64_t now_s)
{
	struct entry *e;
	bool is_current;

	pthread_mutex_lock(&u->lock);
	e = map_get(&u->entries, BYTES(c->id, CREDENTIAL_ID_LEN));
	is_current = e != NULL && (c->issued_s == CREDENTIAL_NO_TIME || c->issued_s <= e->issued_s);
	if (is_current) {
		e->permit = (struct permit){ revision, c->issued_s };
		note_use(u, e, now_s);
	}
	pthread_mutex_unlock(&u->lock);
	return is_current;
}

bool credential_uses_repeat(struct credential_uses *u, const struct credential *c, int64_t revision,
			    int64_t now_s)
{
	struct entry *e;
	bool is_same;

	pthread_mutex_lock(&u->lock);
	e = map_get(&u->entries, BYTES(c->id, CREDENTIAL_ID_LEN));
	is_same = e != NULL && revision != 0 && e->permit.revision == revision &&
		  e->permit.issued_s == c->issued_s;
	if (is_same)
		note_use(u, e, now_s);
	pthread_mutex_unlock(&u->lock);
	return is_same;
}

static Tripod__V1__Credential *copy_entry(struct arena *a, const struct entry *e)
{
	Tripod__V1__Credential *c = credential_unpack(a, BYTES(e->packed, e->packed_len));

	ASSERT(c != NULL);
	c->used_s = e->used_s;
	return c;
}

static void remove_oldest(struct credential_uses *u)
{
	const struct entry *oldest = NULL;

	MAP_FOR(struct entry, e, &u->entries) {
		if (oldest == NULL || e->used_s < oldest->used_s)
			oldest = e;
	}
	ASSERT(oldest != NULL);
	free(map_remove(&u->entries, BYTES_STR(oldest->id)));
}

static struct entry *make_entry(const Tripod__V1__Credential *c)
{
	struct entry *e = mem_zalloc(sizeof(*e) + tripod__v1__credential__get_packed_size(c));

	memcpy(e->id, c->id, CREDENTIAL_ID_LEN);
	e->issued_s = c->issued_s;
	e->used_s = e->told_s = c->used_s;
	e->packed_len = tripod__v1__credential__pack(c, e->packed);
	return e;
}

void credential_uses_add(struct credential_uses *u, const Tripod__V1__Credential *c, bool is_news)
{
	scoped_arena a = { 0 };
	struct entry *old, *e;

	if (!credential_id_is_valid(c->id, CREDENTIAL_ID_LEN))
		return;
	pthread_mutex_lock(&u->lock);
	old = map_remove(&u->entries, BYTES_STR(c->id));
	if (old != NULL) {
		Tripod__V1__Credential *merged = copy_entry(&a, old);

		credential_merge(merged, c);
		c = merged;
		is_news |= old->is_news;
		free(old);
	}
	if ((int64_t)u->entries.count == LIMIT_CREDENTIAL_USES)
		remove_oldest(u);
	e = make_entry(c);
	map_set(&u->entries, BYTES_STR(e->id), e);
	if (is_news)
		mark_news(u, e);
	pthread_mutex_unlock(&u->lock);
}

static void append_entry(struct arena *a, Tripod__V1__CredentialList *list, const struct entry *e)
{
	ARENA_GROW_BY_COUNT(a, list->credential, list->n_credential);
	list->credential[list->n_credential++] = copy_entry(a, e);
}

Tripod__V1__CredentialList credential_uses_list(struct credential_uses *u, struct arena *a)
{
	Tripod__V1__CredentialList list = TRIPOD__V1__CREDENTIAL_LIST__INIT;

	pthread_mutex_lock(&u->lock);
	MAP_FOR(struct entry, e, &u->entries)
		append_entry(a, &list, e);
	pthread_mutex_unlock(&u->lock);
	return list;
}

Tripod__V1__CredentialList credential_uses_take_news(struct credential_uses *u, struct arena *a)
{
	Tripod__V1__CredentialList list = TRIPOD__V1__CREDENTIAL_LIST__INIT;

	pthread_mutex_lock(&u->lock);
	MAP_FOR(struct entry, e, &u->entries) {
		if (!e->is_news)
			continue;
		append_entry(a, &list, e);
		e->is_news = false;
		e->told_s = e->used_s;
	}
	u->has_news = false;
	pthread_mutex_unlock(&u->lock);
	return list;
}

void credential_uses_forget(struct credential_uses *u, const char *id, int64_t used_s)
{
	const struct entry *e;

	pthread_mutex_lock(&u->lock);
	e = map_get(&u->entries, BYTES_STR(id));
	if (e != NULL && e->used_s <= used_s)
		free(map_remove(&u->entries, BYTES_STR(id)));
	pthread_mutex_unlock(&u->lock);
}
