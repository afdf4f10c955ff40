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

/* `key` is the name of `v` in `parent`, or "" in a list. A URL may contain a login or a token. */
static bool is_secret(struct arena *a, const struct value *parent, const char *key,
		      const struct value *v, bool of_registries)
{
	if (of_registries)
		return strchr(value_cstr(a, v), '@') != NULL ||
		       words_have("auth auths password identity_token identitytoken key key_pem",
				  key);
	return words_have("csv token secret webhookURL", key) ||
	       (strcmp(key, "environment") == 0 && value_get(parent, "namespaces") != NULL) ||
	       (strcmp(key, "key") == 0 && value_get(parent, "server") != NULL) ||
	       (strcmp(key, "server") == 0 && strchr(value_cstr(a, v), '?') != NULL);
}

static void hide_secrets(struct arena *a, struct value *v, bool of_registries)
{
	for (size_t i = 0; i < value_count(v); i++) {
		struct member *m = v->type == VALUE_LIST ? NULL : value_member_at(v, i);
		struct value *part = m != NULL ? &m->value : value_item(v, i);
		const char *key = m != NULL ? arena_text(a, member_key(m)) : "";

		if (!of_registries && strcmp(key, "staticManifestsDir") == 0)
			continue; /* They have no credentials, but labels of any name. */
		if (is_secret(a, v, key, part, of_registries))
			*part = value_str(DOCUMENT_HIDDEN);
		hide_secrets(a, part, of_registries || strcmp(key, "registries") == 0);
	}
}

struct value document_hide(struct arena *a, const struct value *document)
{
	struct value copy = value_copy(a, document);

	hide_secrets(a, &copy, false);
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

		if (value_get(report, "keys") == NULL) /* An earlier release. */
			continue;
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
