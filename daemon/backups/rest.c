/* SPDX-License-Identifier: Apache-2.0 */
/* step: see rest.h. [fields: unchecked] */
#include "daemon/backups/rest.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/encoding.h"
#include "base/limits.h"

#define HASH_LEN   64
#define DIGITS_MAX 18
/* As long as an agent lets a task run that no master asks for. */
#define GRANT_MS (5 * 60 * 1000)

static const char *const type_names[] = {
	[REST_CONFIG] = "config",       [REST_KEYS] = "keys",   [REST_LOCKS] = "locks",
	[REST_SNAPSHOTS] = "snapshots", [REST_INDEX] = "index", [REST_DATA] = "data",
};

/* `count` if it is none of them. */
static size_t find_word(const char *const *words, size_t count, const char *word)
{
	size_t i = 0;

	while (i < count && strcmp(words[i], word) != 0)
		i++;
	return i;
}

/* ---- requests ---- */

struct err *rest_parse_file_verb(const char *method, struct rest_request *r)
{
	static const char *const methods[] = { "HEAD", "GET", "POST", "DELETE" };
	static const enum rest_verb verbs[] = { REST_STAT, REST_GET, REST_PUT, REST_DELETE };
	const size_t i = find_word(methods, ARRAY_SIZE(methods), method);

	if (i == ARRAY_SIZE(methods))
		return err_new(ERR_METHOD_NOT_ALLOWED, "405: Method Not Allowed");
	r->verb = verbs[i];
	return NULL;
}

struct err *rest_parse_request(struct arena *a, const char *method, const char *const *parts,
			       size_t count, struct rest_request *ret)
{
	static struct err unknown = ERR_STATIC(ERR_BAD_REQUEST, "that is no request of restic");
	const char *folder, *hash;
	size_t type;

	if (count < 2 || count > 4 || strcmp(parts[0], BACKUP_STORE_VOLUMES) != 0 ||
	    !backup_repository_name_is_valid(parts[1]))
		return &unknown;
	folder = arena_printf(a, BACKUP_STORE_VOLUMES "/%s", parts[1]);
	*ret = (struct rest_request){ REST_CREATE, REST_CONFIG, parts[1], folder };
	if (count == 2 && strcmp(method, "DELETE") == 0)
		ret->verb = REST_ERASE;
	if (count == 2)
		return ret->verb == REST_ERASE || strcmp(method, "POST") == 0 ? NULL : &unknown;
	type = find_word(type_names, ARRAY_SIZE(type_names), parts[2]);
	if (type == ARRAY_SIZE(type_names))
		return &unknown;
	ret->type = (enum rest_type)type;
	ret->name = arena_printf(a, "%s/%s", folder, parts[2]);
	if (type == REST_CONFIG)
		return count == 3 ? rest_parse_file_verb(method, ret) : &unknown;
	ret->verb = REST_LIST;
	if (count == 3)
		return strcmp(method, "GET") == 0 ? NULL : &unknown;
	hash = ret->sha256 = parts[3];
	if (strspn(hash, "0123456789abcdef") != HASH_LEN || hash[HASH_LEN] != '\0')
		return &unknown;
	ret->name = type == REST_DATA ? arena_printf(a, "%s/%.2s/%s", ret->name, hash, hash)
				      : arena_printf(a, "%s/%s", ret->name, hash);
	/* restic tries only 20 keys, so further ones would hide the real one. */
	if (type == REST_KEYS)
		ret->unless = arena_printf(a, "%s/config", folder);
	return rest_parse_file_verb(method, ret);
}

/* -1: the text does not begin with one. */
static int64_t take_number(const char **text)
{
	const size_t len = strspn(*text, "0123456789");
	const int64_t number = len > 0 && len <= DIGITS_MAX ? strtoll(*text, NULL, 10) : -1;

	*text += len;
	return number;
}

/* Only the forms "bytes=FIRST-" and "bytes=FIRST-LAST" (RFC 9110, 14.1.2). */
bool rest_parse_range(struct bytes header, int64_t file_bytes, int64_t *ret_offset,
		      int64_t *ret_bytes)
{
	scoped_free char *text = mem_text(header.len > 0 ? header : BYTES_STR("bytes=0-"));
	const char *at = text;
	int64_t first, end = file_bytes;

	if (!bytes_has_prefix(BYTES_STR(text), BYTES_STR("bytes=")))
		return false;
	at += strlen("bytes=");
	first = take_number(&at);
	if (first < 0 || *at++ != '-')
		return false;
	if (*at != '\0') {
		const int64_t last = take_number(&at);

		end = min(last + 1, file_bytes);
	}
	*ret_offset = first;
	*ret_bytes = end - first;
	return *at == '\0' && (first < end || (header.len == 0 && file_bytes == 0));
}

void rest_listing_add(struct buf *listing, const char *name, int64_t bytes)
{
	buf_printf(listing, "%c{\"name\":\"%s\",\"size\":%lld}", listing->len > 0 ? ',' : '[', name,
		   (long long)bytes);
}

struct bytes rest_listing_end(struct buf *listing)
{
	buf_add_str(listing, listing->len > 0 ? "]" : "[]");
	return buf_bytes(listing);
}

bool rest_allows(enum backup_access access, const struct rest_request *r)
{
	const bool is_foundation = r->type == REST_CONFIG || r->type == REST_KEYS;

	if (r->verb == REST_ERASE || access == BACKUP_ERASE)
		return r->verb == REST_ERASE && access == BACKUP_ERASE;
	if (r->verb == REST_LIST || r->verb == REST_STAT || r->verb == REST_GET)
		return access != BACKUP_NO_ACCESS;
	if (access == BACKUP_APPEND)
		return r->verb != REST_DELETE || r->type == REST_LOCKS;
	return access == BACKUP_PRUNE && !is_foundation;
}

/* ---- grants ---- */

static bool can_write(enum backup_access access)
{
	return access != BACKUP_NO_ACCESS && access != BACKUP_READ;
}

static void deinit_grant(struct backup_grant *grant)
{
	free(grant->repository);
	free(grant->task);
	free(grant->user);
	free(grant->authorization);
	free(grant->target);
}

/* restic sends the user of its URL with an empty password. */
static char *make_authorization(struct arena *a, const char *node_uid)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "Basic ");
	buf_add_base64(&text, BYTES_STR(arena_printf(a, "%s:", node_uid)));
	return mem_text(buf_bytes(&text));
}

/* A repository has one writer, so a task that the masters have given up cannot disturb the next. */
struct err *backup_grants_apply(struct backup_grants *g, const struct value *document,
				uint64_t now_ms, bool *ret_was_full)
{
	scoped_arena a = { 0 };
	const char *repository = value_get_cstr(&a, document, "repository"),
		   *task = value_get_cstr(&a, document, "task"),
		   *node = value_get_cstr(&a, document, "node"),
		   *uid = value_get_cstr(&a, document, "uid");
	const size_t found = find_word(backup_access_names, BACKUP_ACCESSES,
				       value_get_cstr(&a, document, "access"));
	const enum backup_access access = (enum backup_access)found;
	size_t kept = 0;

	if (!backup_repository_name_is_valid(repository) || found == BACKUP_ACCESSES ||
	    task[0] == '\0' || (access != BACKUP_NO_ACCESS && (node[0] == '\0' || uid[0] == '\0')))
		return err_new(ERR_BAD_REQUEST, "the body is not a grant");
	*ret_was_full = false;
	for (size_t i = 0; i < g->count; i++) {
		struct backup_grant *old = &g->items[i];
		const bool is_here = strcmp(old->repository, repository) == 0;
		const bool is_same = is_here && strcmp(old->task, task) == 0;

		*ret_was_full |= is_same && old->was_full;
		if (is_same || old->until_ms <= now_ms ||
		    (is_here && can_write(old->access) && can_write(access)))
			deinit_grant(old);
		else
			g->items[kept++] = *old;
	}
	g->count = kept;
	if (access == BACKUP_NO_ACCESS)
		return NULL;
	if (g->count == LIMIT_BACKUP_GRANTS)
		return err_new(ERR_TOO_MANY_REQUESTS, "too many tasks use this store of backups");
	ARRAY_GROW(g->items, g->count, g->cap);
	g->items[g->count++] = (struct backup_grant){ mem_strdup(repository),
						      mem_strdup(task),
						      mem_printf("system:node:%s", node),
						      make_authorization(&a, uid),
						      mem_text(value_get_bytes(document, "target")),
						      access,
						      now_ms + GRANT_MS,
						      *ret_was_full };
	return NULL;
}

struct backup_grant *backup_grants_find(const struct backup_grants *g, const char *user,
					struct bytes authorization, const struct rest_request *r,
					uint64_t now_ms)
{
	for (size_t i = 0; i < g->count; i++) {
		struct backup_grant *grant = &g->items[i];

		if (now_ms < grant->until_ms && strcmp(grant->repository, r->repository) == 0 &&
		    strcmp(grant->user, user) == 0 &&
		    bytes_eq_str(authorization, grant->authorization) &&
		    rest_allows(grant->access, r))
			return grant;
	}
	return NULL;
}

void backup_grants_deinit(struct backup_grants *g)
{
	for (size_t i = 0; i < g->count; i++)
		deinit_grant(&g->items[i]);
	free(g->items);
	*g = (struct backup_grants){ 0 };
}
