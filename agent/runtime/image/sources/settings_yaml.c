/* SPDX-License-Identifier: Apache-2.0 */
/* step: checks the types and keys of settings. [fields: unchecked] */
#include "agent/runtime/image/sources/settings_yaml.h"

#include <ctype.h>

#include "api/machinery/codec/yaml.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#define SHOWN_BYTES_MAX ((size_t)64)

struct err *settings_parse(struct arena *a, struct bytes text, struct value *ret)
{
	struct err *e;

	if (text.len > (size_t)LIMIT_REGISTRY_SETTINGS_BYTES)
		return err_new(ERR_TOO_LARGE, "more than %d bytes",
			       (int)LIMIT_REGISTRY_SETTINGS_BYTES);
	e = yaml_parse_config_texts(a, text, ret);
	/* That message quotes the alias, which may be a password. */
	if (e == NULL || e->cause != CAUSE(YAMLAnchorUnknown))
		return e;
	err_free(e);
	return err_new(ERR_BAD_REQUEST,
		       "yaml: unknown anchor; text that begins with * needs quotes");
}

static bool is_absent(const struct value *v)
{
	return v == NULL || v->type == VALUE_NULL;
}

static bool has_nul(struct bytes text)
{
	return text.len > 0 && memchr(text.data, '\0', text.len) != NULL;
}

static bool is_text(const struct value *v)
{
	return v->type == VALUE_STRING && !has_nul(value_bytes(v));
}

static bool is_among(struct bytes key, const char *keys)
{
	while (*keys != '\0') {
		size_t len = strcspn(keys, ",");

		if (bytes_eq(key, BYTES(keys, len)))
			return true;
		keys += len + strspn(keys + len, ", ");
	}
	return false;
}

static struct err *check_container(const struct value *v, enum value_type type, const char *name)
{
	if (!is_absent(v) && v->type != type)
		return err_new(ERR_BAD_REQUEST, "must be a %s", name);
	if (value_count(v) > (size_t)LIMIT_REGISTRY_SETTINGS_ITEMS)
		return err_new(ERR_TOO_LARGE, "more than %d entries",
			       (int)LIMIT_REGISTRY_SETTINGS_ITEMS);
	return NULL;
}

struct err *settings_check_list(const struct value *list)
{
	return check_container(list, VALUE_LIST, "list");
}

/* After a mistyped separator, as in `password=a: b`, the rest of a key belongs to the value. */
static struct err *refuse_key(struct bytes key, const char *keys)
{
	size_t len = 0;

	while (len < min(key.len, SHOWN_BYTES_MAX) &&
	       (isalnum(key.data[len]) || memchr("_-.*", key.data[len], 4) != NULL))
		len++;
	return err_new(ERR_BAD_REQUEST, "unknown key '%.*s%s'; known are %s", (int)len,
		       (const char *)key.data, len < key.len ? "..." : "", keys);
}

struct err *settings_check_key(const struct value *map, size_t place, const char *keys)
{
	const struct member *m = value_member_at(map, place);

	if (keys == NULL ? !has_nul(member_key(m)) : is_among(member_key(m), keys))
		return NULL;
	if (keys == NULL)
		return err_new(ERR_BAD_REQUEST, "key %zu contains a NUL", place + 1);
	/* In {password: a,b} the rest of the password is a key without a value. */
	if (is_absent(&m->value))
		return err_new(ERR_BAD_REQUEST, "key %zu is unknown; known are %s", place + 1,
			       keys);
	return refuse_key(member_key(m), keys);
}

struct err *settings_check_map(const struct value *map, const char *keys)
{
	TRY(check_container(map, VALUE_OBJECT, "map"));
	for (size_t i = 0; i < value_count(map); i++)
		TRY(settings_check_key(map, i, keys));
	return NULL;
}

struct err *settings_get_text(struct arena *a, const struct value *map, const char *key,
			      const char **ret)
{
	const struct value *v = value_get(map, key);

	*ret = value_empty(v) ? NULL : value_cstr(a, v);
	return is_absent(v) || is_text(v) ? NULL
					  : err_new(ERR_BAD_REQUEST, "%s: must be text", key);
}

struct err *settings_get_texts(struct arena *a, const struct value *map, const char *key,
			       const char ***ret)
{
	const struct value *list = value_get(map, key);

	TRY(err_wrap(settings_check_list(list), "%s", key));
	*ret = arena_zalloc(a, (value_count(list) + 1) * sizeof(**ret));
	for (size_t i = 0; i < value_count(list); i++) {
		if (!is_text(value_at(list, i)))
			return err_new(ERR_BAD_REQUEST, "%s[%zu]: must be text", key, i);
		(*ret)[i] = value_cstr(a, value_at(list, i));
	}
	return NULL;
}

struct err *settings_get_flag(struct arena *a, const struct value *map, const char *key, bool *ret)
{
	const struct value *v = value_get(map, key);
	struct value flag = value_null();

	err_free(yaml_parse(a, value_bytes(v), &flag));
	*ret = value_true(&flag);
	if (!is_absent(v) && flag.type != VALUE_BOOL)
		return err_new(ERR_BAD_REQUEST, "%s: must be true or false", key);
	return NULL;
}
