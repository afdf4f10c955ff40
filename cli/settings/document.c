/* SPDX-License-Identifier: Apache-2.0 */
/* step: see document.h. [fields: unchecked] */
#include "cli/settings/document.h"

#include "api/machinery/codec/json.h"
#include "cli/grammar/grammar.h"

const char *document_text(struct arena *a, const struct value *v)
{
	if (v->type == VALUE_NULL || v->type == VALUE_STRING)
		return v->type == VALUE_NULL ? "none" : value_cstr(a, v);
	return arena_json_text(a, v);
}

bool document_same(struct arena *a, const struct value *x, const struct value *y)
{
	return x == NULL || y == NULL ? x == y : value_equal(a, x, y);
}

struct value document_changes(struct arena *a, const struct value *from, const struct value *to)
{
	struct value names = value_list();

	for (size_t i = 0; i < value_member_count(from); i++) {
		if (value_get_key(to, member_key(value_member_at(from, i))) == NULL)
			value_append(a, &names, value_text(member_key(value_member_at(from, i))));
	}
	for (size_t i = 0; i < value_member_count(to); i++) {
		const struct member *m = value_member_at(to, i);

		if (!document_same(a, &m->value, value_get_key(from, member_key(m))))
			value_append(a, &names, value_text(member_key(m)));
	}
	return names;
}

/* ---- secrets ---- */

/*
 * What may be shown of the section `registries`, by its path; "*" is a key that the user chooses.
 * The parser skips what it does not know, so a password can be under any other key, or be part of one.
 */
static const struct {
	const char *path, *keys;
} open_maps[] = {
	{ "", "mirrors configs auths proxy share_images" },
	{ "/mirrors", "*" },
	{ "/mirrors/*", "endpoint rewrite" },
	{ "/mirrors/*/rewrite", "*" },
	{ "/configs", "*" },
	{ "/configs/*", "auth tls" },
	{ "/configs/*/tls",
	  "ca_file cert_file key_file ca_pem cert_pem key_pem insecure_skip_verify" },
	{ "/proxy", "url no_proxy" },
};

#define OPEN_TEXTS                                                                                 \
	"/share_images /mirrors/*/endpoint /mirrors/*/rewrite/* /proxy/url /proxy/no_proxy "       \
	"/configs/*/tls/ca_file /configs/*/tls/cert_file /configs/*/tls/key_file "                 \
	"/configs/*/tls/ca_pem /configs/*/tls/cert_pem /configs/*/tls/insecure_skip_verify"

/* NULL: the map has a key that is not known, or has a login. */
static const char *find_open_keys(struct arena *a, const struct value *map, const char *path)
{
	const char *keys = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(open_maps); i++) {
		if (strcmp(open_maps[i].path, path) == 0)
			keys = open_maps[i].keys;
	}
	for (size_t i = 0; keys != NULL && i < value_member_count(map); i++) {
		const char *key = arena_text(a, member_key(value_member_at(map, i)));

		if (keys[0] == '*' ? strchr(key, '@') != NULL : !words_have(keys, key))
			return NULL;
	}
	return keys;
}

/* A URL may have a login or a token, and the text of a certificate also its key. */
static bool is_open_text(const char *path, const char *text)
{
	return words_have(OPEN_TEXTS, path) && strchr(text, '@') == NULL &&
	       (strchr(text, '?') == NULL || strcmp(path, "/mirrors/*/rewrite/*") == 0) &&
	       strstr(text, "PRIVATE KEY") == NULL;
}

static void hide_of_registries(struct arena *a, struct value *v, const char *path)
{
	const char *keys = v->type == VALUE_OBJECT ? find_open_keys(a, v, path) : NULL;

	if (v->type == VALUE_LIST) {
		for (size_t i = 0; i < v->len; i++)
			hide_of_registries(a, value_item(v, i), path);
	} else if (keys != NULL) {
		for (size_t i = 0; i < v->len; i++) {
			struct member *m = value_member_at(v, i);
			const char *key = keys[0] == '*' ? "*" : arena_text(a, member_key(m));

			hide_of_registries(a, &m->value, arena_printf(a, "%s/%s", path, key));
		}
	} else if (v->type == VALUE_OBJECT ||
		   (v->type != VALUE_NULL && !is_open_text(path, value_cstr(a, v)))) {
		*v = value_str(DOCUMENT_HIDDEN);
	}
}

/*
 * For the other sections, which refuse unknown keys. `key` is the name of `v` in `parent`, or "" in
 * a list. A URL may contain a token.
 */
static bool is_secret(struct arena *a, const struct value *parent, const char *key,
		      const struct value *v)
{
	return words_have("csv token secret webhookURL", key) ||
	       (strcmp(key, "environment") == 0 && value_get(parent, "namespaces") != NULL) ||
	       (strcmp(key, "key") == 0 && value_get(parent, "server") != NULL) ||
	       (strcmp(key, "server") == 0 && strchr(value_cstr(a, v), '?') != NULL);
}

static void hide_secrets(struct arena *a, struct value *v)
{
	for (size_t i = 0; i < value_count(v); i++) {
		struct member *m = v->type == VALUE_LIST ? NULL : value_member_at(v, i);
		struct value *part = m != NULL ? &m->value : value_item(v, i);
		const char *key = m != NULL ? arena_text(a, member_key(m)) : "";

		if (strcmp(key, "staticManifestsDir") == 0)
			continue; /* They have no credentials, but labels of any name. */
		if (strcmp(key, "registries") == 0)
			hide_of_registries(a, part, "");
		else if (is_secret(a, v, key, part))
			*part = value_str(DOCUMENT_HIDDEN);
		else
			hide_secrets(a, part);
	}
}

struct value document_hide(struct arena *a, const struct value *document)
{
	struct value copy = value_copy(a, document);

	hide_secrets(a, &copy);
	if (value_path(&copy, "encryption.rotation") != NULL) /* It is state, not configuration. */
		value_remove(value_get(&copy, "encryption"), "rotation");
	return copy;
}

/* Items with a name or server keep their secrets when a list is reordered. */
static const struct value *find_item(struct arena *a, const struct value *list,
				     const struct value *item, size_t position)
{
	const char *id = value_get(item, "name") != NULL ? "name" : "server";

	for (size_t i = 0; value_get(item, id) != NULL && i < value_count(list); i++) {
		const struct value *old = value_at(list, (position + i) % list->len);

		if (document_same(a, value_get(old, id), value_get(item, id)))
			return old;
	}
	return value_get(item, id) != NULL ? NULL : value_at(list, position);
}

static bool has_other_address(struct arena *a, const struct value *v, const struct value *old,
			      const char *key)
{
	return !value_is(value_get(v, key), DOCUMENT_HIDDEN) &&
	       !document_same(a, value_get(v, key), value_get(old, key));
}

/* `shown` is `old` as document_hide returns it. */
static struct err *reveal_secrets(struct arena *a, struct value *v, const struct value *old,
				  const struct value *shown)
{
	if (value_is(v, DOCUMENT_HIDDEN)) {
		if (old == NULL || !value_is(shown, DOCUMENT_HIDDEN))
			return err_new(ERR_BAD_REQUEST,
				       "the cluster has no secret in this place; give the section "
				       "as the name of a file that has the secret");
		*v = *old;
		return NULL;
	}
	/* The credentials for one server must not be sent to another. */
	if (has_other_address(a, v, old, "server") || has_other_address(a, v, old, "webhookURL"))
		old = NULL;
	for (size_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		TRY(reveal_secrets(a, value_item(v, i), find_item(a, old, value_item(v, i), i),
				   find_item(a, shown, value_item(v, i), i)));
	for (size_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++) {
		const struct bytes key = member_key(value_member_at(v, i));

		TRY(err_wrap(reveal_secrets(a, &value_member_at(v, i)->value,
					    value_get_key(old, key), value_get_key(shown, key)),
			     "%s", arena_text(a, key)));
	}
	return NULL;
}

struct err *document_reveal(struct arena *a, struct value *document, const struct value *current)
{
	const struct value shown = document_hide(a, current);
	struct value *encryption = value_get(document, "encryption");

	if (encryption != NULL && encryption->type == VALUE_OBJECT)
		value_take(a, encryption, value_get(current, "encryption"), "rotation");
	return reveal_secrets(a, document, current, &shown);
}

/* ---- sources ---- */

/* Paths may differ between machines, so only their presence counts. */
static struct value make_comparable(struct arena *a, const struct config_key *k, struct value v)
{
	if (k->type == KEY_PATH)
		return value_str(value_empty(&v) ? "none" : "a path");
	if (k->type >= KEY_OBJECT && value_empty(&v))
		return value_null();
	v = value_copy(a, &v);
	for (const struct config_key *m = k->members; m != NULL && m->name != NULL; m++) {
		if (value_get(&v, m->name) != NULL)
			value_set(a, &v, m->name, make_comparable(a, m, *value_get(&v, m->name)));
	}
	return v;
}

struct document_entry document_find_key(struct arena *a, const struct value *current,
					const struct value *reports, const struct config_key *k)
{
	struct document_entry entry = { SOURCE_DEFAULT, config_key_default(k) };
	struct value by_master = value_object();
	bool differs = false;

	if (value_get(current, k->name) != NULL)
		return (struct document_entry){ SOURCE_SETTING, *value_get(current, k->name) };
	for (size_t i = 0; i < value_member_count(reports); i++) {
		const struct value *report = &value_member_at(reports, i)->value, *last;

		entry.value = config_value_of(value_get(report, "keys"), k);
		if (value_get(value_get(report, "file"), k->name) != NULL)
			entry.source = SOURCE_FILE;
		last = value_set_key(a, &by_master, member_key(value_member_at(reports, i)),
				     make_comparable(a, k, entry.value));
		differs |= !value_equal(a, last, &value_member_at(&by_master, 0)->value);
	}
	return differs ? (struct document_entry){ SOURCE_FILES_DIFFER, by_master } : entry;
}

struct err *document_drop_file_keys(struct arena *a, struct value *wanted,
				    const struct value *current, const struct value *reports)
{
	for (EACH_CONFIG_KEY(k)) {
		const struct document_entry now = document_find_key(a, current, reports, k);
		const struct value *v = value_get(wanted, k->name);

		if (v == NULL || k->scope < SCOPE_FIXED)
			continue;
		if (value_equal(a, v, &now.value) &&
		    (now.source == SOURCE_FILE || k->scope == SCOPE_FIXED))
			value_remove(wanted, k->name);
		else if (k->scope == SCOPE_FIXED)
			return err_new(ERR_BAD_REQUEST, "%s cannot be changed here: %s", k->name,
				       k->reason);
	}
	return NULL;
}

/* ---- losses ---- */

/* Replies of a master have their numbers as text. */
static int64_t read_number(const struct value *v)
{
	struct value number = v != NULL && v->type == VALUE_NUMBER ? json_number(value_bytes(v))
								   : value_int(value_integer(v));

	return value_integer(&number);
}

static int64_t read_amount(const struct config_key *k, struct value v)
{
	int64_t ms = 0;

	return k->type == KEY_DURATION && config_duration_read(&v, &ms) ? ms : read_number(&v);
}

/* `wanted` is canonical. Without the setting, each master takes its file or the default. */
static bool lowers_key(const struct config_key *k, const struct value *wanted,
		       const struct value *reports)
{
	for (size_t i = 0; i < value_member_count(reports); i++) {
		const struct value *report = &value_member_at(reports, i)->value;
		const struct value *from =
			value_get(wanted, k->name) != NULL ? wanted : value_get(report, "file");

		if (read_amount(k, config_value_of(from, k)) <
		    read_amount(k, config_value_of(value_get(report, "keys"), k)))
			return true;
	}
	return false;
}

/* A document with only this key, under its present or its former name. */
static struct value select_key(struct arena *a, const struct value *document,
			       const struct config_key *k)
{
	struct value selected = value_object();

	for (size_t i = 0; i < value_member_count(document); i++) {
		const struct member *m = value_member_at(document, i);

		if (config_cluster_key(member_key(m)) == k)
			value_set_key(a, &selected, member_key(m), m->value);
	}
	return selected;
}

struct err *document_list_losses(struct arena *a, const struct value *current,
				 const struct value *wanted, const struct value *reports,
				 struct value *ret)
{
	static const char *const limits[][2] = {
		{ "historyRetention",
		  "the history and the kept volumes that are older than the new historyRetention" },
		{ "historyBytes", "the history beyond the new historyBytes" },
	};
	const struct value *keep = value_path(wanted, "backup.keep");

	*ret = value_list();
	for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
		const struct config_key *k = config_cluster_key(BYTES_STR(limits[i][0]));
		struct value before = select_key(a, current, k), after = select_key(a, wanted, k);

		if (document_same(a, &before, &after))
			continue;
		TRY(config_settings_check(a, &after));
		if (lowers_key(k, &after, reports))
			value_append(a, ret, value_str(limits[i][1]));
	}
	if (keep != NULL && read_number(keep) < read_number(value_path(current, "backup.keep")))
		value_append(a, ret, value_str("the backups beyond the new backup.keep"));
	return NULL;
}
