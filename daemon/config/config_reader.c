/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads a tree into a struct, as a table of keys describes it. Unknown keys are errors, because
 * a misspelt key that is silently ignored is hard to find. All errors are reported together.
 */
#include "daemon/config/config_reader.h"

#include <ctype.h>
#include <libgen.h>
#include <strings.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/input/human_time.h"
#include "api/machinery/quantity.h"

#define MESSAGE_BYTES_MAX 16384 /* Later lines are left out. */

/* Keys that were renamed, and the names that they had. Those that end in Ms take plain numbers. */
static const char *const former_names[][2] = {
	{ "revisionRetention", "historyMs" }, { "historyRetention", "timelineMs" },
	{ "historyBytes", "timelineBytes" },  { "nodeGrace", "nodeGraceMs" },
	{ "eventTTL", "eventTTLMs" },
};

struct err *config_errors_add(struct err *all, struct err *e)
{
	struct err *both;

	if (all == NULL || e == NULL)
		return all == NULL ? e : all;
	both = err_new(all->code, "%s\n%s", all->message, e->message);
	err_free(all);
	err_free(e);
	return both;
}

void config_note(struct config_reader *r, struct err **to, const char *fmt, ...)
{
	struct err *e;
	va_list args;

	if (*to != NULL && strlen((*to)->message) > MESSAGE_BYTES_MAX)
		return;
	va_start(args, fmt);
	e = err_newv(ERR_BAD_REQUEST, fmt, args);
	va_end(args);
	*to = config_errors_add(*to, r->file != NULL ? err_wrap(e, "%s", r->file) : e);
}

/* ---- similar names ---- */

#define NAME_MAX_LIKE 40

/* Levenshtein's distance, without regard to case. Names are shorter than NAME_MAX_LIKE. */
static size_t count_edits(const char *a, const char *b)
{
	size_t n = strlen(b), row[NAME_MAX_LIKE + 1];

	for (size_t j = 0; j <= n; j++)
		row[j] = j;
	for (size_t i = 0; a[i] != '\0'; i++) {
		size_t diagonal = row[0];

		row[0] = i + 1;
		for (size_t j = 0; j < n; j++) {
			size_t replaced = diagonal + (tolower((unsigned char)a[i]) !=
						      tolower((unsigned char)b[j]));

			diagonal = row[j + 1];
			row[j + 1] = min(replaced, min(row[j], row[j + 1]) + 1);
		}
	}
	return row[n];
}

const char *config_name_like(const char *text, const char *(*next)(const void *data, size_t i),
			     const void *data)
{
	size_t len = strlen(text), best = len / 3 + 1;
	const char *name, *found = NULL;

	for (size_t i = 0; len < NAME_MAX_LIKE && (name = next(data, i)) != NULL; i++) {
		size_t edits = strlen(name) < NAME_MAX_LIKE ? count_edits(text, name) : best + 1;

		if (edits < best || (edits == best && found == NULL)) {
			best = edits;
			found = name;
		}
	}
	return found;
}

/* ---- keys ---- */

const char *config_key_former_name(const struct config_key *k)
{
	for (size_t i = 0; i < ARRAY_SIZE(former_names); i++) {
		if (strcmp(k->name, former_names[i][0]) == 0)
			return former_names[i][1];
	}
	return NULL;
}

static bool has_name(const struct config_key *k, struct bytes name)
{
	return bytes_eq_str(name, k->name) ||
	       bytes_eq_str(name, config_key_former_name(k) ?: k->name);
}

const struct config_key *config_key_find(struct bytes name)
{
	for (EACH_CONFIG_KEY(k)) {
		if (has_name(k, name))
			return k;
	}
	return NULL;
}

struct value config_key_default(const struct config_key *k)
{
	const char *text = k->fallback;

	if (k->type == KEY_FLAG)
		return value_bool(text != NULL && strcmp(text, "true") == 0);
	if (text == NULL)
		return value_null();
	return k->type == KEY_NUMBER ? json_number(BYTES_STR(text)) : value_str(text);
}

/* Unlike options, it takes no number as seconds: "500" for a key that ends in Ms would mislead. */
bool config_duration_read(const struct value *v, int64_t *ret_ms)
{
	scoped_free char *text = mem_text(value_bytes(v));

	*ret_ms = -1;
	return value_is(v, "forever") ||
	       (human_duration_parse(text, ret_ms) &&
		(*ret_ms == 0 || text[strspn(text, "0123456789. ")] != '\0'));
}

const char *config_key_describe(struct arena *a, const struct config_key *k)
{
	static const char *const nouns[] = {
		[KEY_TEXT] = "a string",
		[KEY_PATH] = "an absolute path",
		[KEY_NUMBER] = "a number",
		[KEY_FLAG] = "true or false",
		[KEY_OBJECT] = "an object",
		[KEY_LIST] = "a list",
		[KEY_MAP] = "a map of strings",
		[KEY_SWITCHES] = "a map of true or false",
		[KEY_FRACTION] = "a number above 0 and at most 1",
	};
	const char *text = k->choices != NULL ? k->choices[0] : nouns[k->type];

	for (size_t i = 1; k->choices != NULL && k->choices[i] != NULL; i++)
		text = arena_printf(a, "%s%s%s", text, k->choices[i + 1] != NULL ? ", " : " or ",
				    k->choices[i]);
	if (k->type == KEY_DURATION && k->max > UINT32_MAX)
		return k->min < 0 ? "a duration such as 30s, or forever" : "a duration such as 30s";
	if (k->type == KEY_DURATION)
		return arena_printf(a, "a duration from %s to %s", human_duration_text(a, k->min),
				    human_duration_text(a, k->max));
	if (k->type == KEY_NUMBER && k->max < INT64_MAX)
		return arena_printf(a, "a number from %lld to %lld%s", (long long)k->min,
				    (long long)k->max,
				    (k->flags & KEY_BYTES) != 0 ? ", also written like 512Mi" : "");
	if (k->type >= KEY_LIST && k->max > 0)
		return arena_printf(a, "%s with %lld to %lld items", text, (long long)k->min,
				    (long long)k->max);
	return k->type == KEY_LIST && k->min > 0 ? "a list that is not empty" : text;
}

/* ---- values ---- */

/* A plain number is a duration only if the name of the key gives the unit, or none is needed. */
static bool convert_duration(struct config_item *it, const char *written, int64_t *ret_ms)
{
	if (it->value.type == VALUE_INT ? *ret_ms != 0 && strstr(written, "Ms") == NULL
					: !config_duration_read(&it->value, ret_ms))
		return false;
	it->value = value_str(human_duration_text(it->a, *ret_ms));
	return true;
}

/* "4 GiB", as the commands print sizes, becomes the quantity "4Gi". */
static const char *make_quantity(struct arena *a, const char *text)
{
	const size_t digits = strspn(text, "0123456789.");
	const char *unit = text + digits + (text[digits] == ' ');
	const size_t len = strlen(unit);

	if (digits == 0 || len == 0 || unit[len - 1] != 'B')
		return text;
	return arena_printf(a, "%.*s%.*s", (int)digits, text, (int)len - 1, unit);
}

static bool convert_number(struct config_item *it, int64_t *ret)
{
	scoped_err struct err *e = NULL;
	struct quantity size;

	if ((it->key->flags & KEY_BYTES) == 0 || it->value.type != VALUE_STRING)
		return it->value.type == VALUE_INT;
	e = quantity_parse(BYTES_STR(make_quantity(it->a, it->text)), &size);
	if (e != NULL)
		return false;
	*ret = quantity_value(&size);
	it->value = value_int(*ret);
	return true;
}

static bool is_valid_text(const struct config_item *it)
{
	const struct config_key *k = it->key;
	const char *const *choice = k->choices;

	while (choice != NULL && *choice != NULL && strcmp(*choice, it->text) != 0)
		choice++;
	if (it->value.type != VALUE_STRING || (choice != NULL && *choice == NULL))
		return false;
	if (it->text[0] == '\0')
		return (k->flags & KEY_EMPTY) != 0;
	return k->type != KEY_PATH || it->text[0] == '/' || (k->flags & KEY_LENIENT) != 0;
}

static bool store_fraction(const struct config_item *it)
{
	const struct value *v = &it->value;
	const double number = v->type == VALUE_DOUBLE ? v->number : (double)value_integer(v);

	*(double *)it->field = number;
	return number > 0 && number <= 1;
}

/* Returns whether the value has the type and range of the key. */
static bool store_scalar(struct config_item *it, const char *written)
{
	const struct config_key *k = it->key;
	const bool stores = (k->flags & KEY_PARSED) == 0;
	int64_t number = value_integer(&it->value);

	if (k->type == KEY_FRACTION)
		return store_fraction(it);
	if (k->type == KEY_FLAG) {
		if (stores)
			*(bool *)it->field = value_true(&it->value);
		return it->value.type == VALUE_BOOL;
	}
	if (k->type == KEY_TEXT || k->type == KEY_PATH) {
		if (stores && is_valid_text(it))
			*(const char **)it->field = it->text;
		return is_valid_text(it);
	}
	if (k->type == KEY_NUMBER ? !convert_number(it, &number)
				  : !convert_duration(it, written, &number))
		return false;
	if (stores)
		*(int64_t *)it->field = number;
	return number >= k->min && number <= k->max;
}

static bool read_value(struct config_reader *r, struct config_item *it, const char *place);
static bool read_members(struct config_reader *r, struct config_item *it, const char *prefix);

static struct config_key make_item_key(const struct config_key *k)
{
	struct config_key item = { .members = k->members, .parse = k->parse, .flags = k->flags };

	if (k->members != NULL)
		item.type = KEY_OBJECT;
	if (k->type == KEY_SWITCHES)
		item.type = KEY_FLAG;
	if (k->type != KEY_LIST)
		item.flags |= KEY_PARSED;
	return item;
}

static bool read_items(struct config_reader *r, struct config_item *it, const char *place)
{
	const struct config_key *k = it->key, item_key = make_item_key(k);
	char *fields = it->field;
	bool valid = true;

	if (k->size != 0 && k->max == 0)
		fields = *(void **)it->field =
			arena_zalloc(r->a, (it->value.len + 1) * (size_t)k->size);
	for (size_t i = 0; i < it->value.len; i++) {
		struct member *m = k->type == KEY_LIST ? NULL : value_member_at(&it->value, i);
		struct value *v = m != NULL ? &m->value : value_item(&it->value, i);
		struct config_item item = { &item_key, r->a, fields + i * k->size, .value = *v };
		const char *text = value_cstr(r->a, v);

		/* Kubelet's configuration has switches as strings. */
		if (k->type == KEY_SWITCHES &&
		    (strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0))
			item.value = value_bool(strcasecmp(text, "true") == 0);
		item.name = m != NULL ? arena_text(r->a, member_key(m)) : NULL;
		valid &= read_value(r, &item,
				    m != NULL ? arena_printf(r->a, "%s: %s", place, item.name)
					      : arena_printf(r->a, "%s[%zu]", place, i));
		*v = item.value;
	}
	if (valid && k->size != 0)
		*(size_t *)((char *)it->field + k->count) = it->value.len;
	return valid;
}

static bool fits_container(const struct config_key *k, const struct value *v)
{
	return v->type == (k->type == KEY_LIST ? VALUE_LIST : VALUE_OBJECT) && v->len >= k->min &&
	       (k->max == 0 || v->len <= k->max);
}

/* What is wrong with a value that looks right, or "". */
static const char *explain_refusal(const struct config_item *it)
{
	const bool is_text = it->value.type == VALUE_STRING;
	const char *text = it->text;

	if (strstr(text, "\xc2\xa0") != NULL)
		return "; it has a no-break space";
	if (is_text && it->key->type == KEY_FLAG &&
	    (strcmp(text, "true") == 0 || strcmp(text, "false") == 0))
		return ", without quotes";
	if (is_text && (it->key->type == KEY_NUMBER || it->key->type == KEY_FRACTION) &&
	    text[0] != '\0' && strspn(text, "0123456789.") == strlen(text))
		return ", without quotes";
	return "";
}

/* Returns whether it->value is valid, and leaves it in canonical form. */
static bool read_value(struct config_reader *r, struct config_item *it, const char *place)
{
	const struct config_key *k = it->key;
	scoped_err struct err *e = NULL;

	it->text = value_cstr(r->a, &it->value);
	if (k->type < KEY_OBJECT ? !store_scalar(it, place) : !fits_container(k, &it->value)) {
		config_note(r, &r->errors, "%s: must be %s%s", place, config_key_describe(r->a, k),
			    explain_refusal(it));
		return false;
	}
	if (k->type == KEY_PATH && it->text[0] != '/' && it->text[0] != '\0')
		config_note(r, &r->findings.doubtful,
			    "%s: is relative to the daemon's working directory, not to this file",
			    place);
	if (k->type > KEY_OBJECT)
		return read_items(r, it, place);
	if (k->type == KEY_OBJECT && !read_members(r, it, arena_printf(r->a, "%s: ", place)))
		return false;
	e = k->parse != NULL ? k->parse(it) : NULL;
	if (e != NULL)
		config_note(r, &r->errors, "%s: %s", place, e->message);
	return e == NULL;
}

/* ---- objects ---- */

/* NULL: the key belongs to the other daemon. */
static void *find_field(const struct config_reader *r, const struct config_item *object,
			const struct config_key *k)
{
	if (object->key->members != config_keys)
		return (char *)object->field + k->master;
	return config_key_offset(k, r->daemon) == 0
		       ? NULL
		       : (char *)object->field + config_key_offset(k, r->daemon);
}

static void store_default(struct config_reader *r, const struct config_key *k, void *field)
{
	struct config_item it = { k, r->a, field, .value = config_key_default(k) };
	scoped_free char *dir = NULL;

	if (k->fallback[0] != '.') {
		ASSERT(read_value(r, &it, k->name));
		return;
	}
	if (r->file != NULL)
		dir = realpath(dirname(arena_strdup(r->a, r->file)), NULL);
	*(const char **)field = dir == NULL ? "" : arena_printf(r->a, "%s%s", dir, k->fallback + 1);
}

static const char *get_key_name(const void *keys, size_t i)
{
	return ((const struct config_key *)keys)[i].name;
}

static const char *suggest_key(struct config_reader *r, const struct config_key *keys,
			       const char *name)
{
	const char *like = config_name_like(name, get_key_name, keys);

	if (like != NULL && strcmp(like, name) == 0)
		return r->daemon == CONFIG_MASTER ? "; only agents have it"
						  : "; only masters have it";
	return like == NULL ? "" : arena_printf(r->a, "; did you mean '%s'?", like);
}

/* Adds the member to object->value if it is valid. */
static bool read_member(struct config_reader *r, struct config_item *object, const struct member *m,
			const char *prefix)
{
	const bool lenient = (object->key->flags & KEY_LENIENT) != 0;
	const struct config_key *k = object->key->members;
	const char *name = arena_text(r->a, member_key(m));
	struct config_item it;

	while (k->name != NULL && (!has_name(k, member_key(m)) || find_field(r, object, k) == NULL))
		k++;
	if (k->name == NULL) {
		config_note(r, lenient ? &r->findings.lost : &r->errors, "%sunknown key '%s'%s",
			    prefix, name, suggest_key(r, object->key->members, name));
		return lenient;
	}
	if (lenient && (k->flags & KEY_REQUIRED) == 0 && m->value.type != VALUE_STRING) {
		config_note(r, &r->findings.doubtful, "%s%s: is not a string, and is ignored",
			    prefix, name);
		return true;
	}
	if (value_get(&object->value, k->name) != NULL)
		config_note(r, &r->findings.lost, "%s: is there twice, also as %s", k->name,
			    config_key_former_name(k) ?: name);
	it = (struct config_item){ k, r->a, find_field(r, object, k), .value = m->value };
	if (!read_value(r, &it, arena_printf(r->a, "%s%s", prefix, name)))
		return false;
	value_set(r->a, &object->value, k->name, it.value);
	return true;
}

static bool read_members(struct config_reader *r, struct config_item *it, const char *prefix)
{
	const struct value given = it->value;
	bool valid = true;

	for (const struct config_key *k = it->key->members; k->name != NULL; k++) {
		const bool present = value_get(&given, k->name) != NULL;

		if (find_field(r, it, k) == NULL)
			continue;
		if (k->fallback != NULL)
			store_default(r, k, find_field(r, it, k));
		if (present && k->needs != NULL && value_get(&given, k->needs) == NULL)
			config_note(r, &r->findings.doubtful, "%s: has no effect without %s",
				    k->name, k->needs);
		if (!present && (k->flags & KEY_REQUIRED) != 0) {
			config_note(r, &r->errors, "%skey '%s' is missing", prefix, k->name);
			valid = false;
		}
	}
	it->value = value_object();
	for (size_t i = 0; i < value_member_count(&given); i++)
		valid &= read_member(r, it, value_member_at(&given, i), prefix);
	return valid;
}

struct value config_read(struct config_reader *r, const struct config_key *keys,
			 const struct value *object, void *into)
{
	const struct config_key root = { .members = keys };
	struct config_item it = { &root, r->a, into, .value = value_copy_deep(r->a, object) };

	json_numbers(&it.value);
	if (object->type == VALUE_OBJECT)
		read_members(r, &it, "");
	else
		config_note(r, &r->errors, "must be an object");
	return it.value;
}
