/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: parses YAML to a tree, recursively, from the events of libyaml. Anchors are remembered and
 * copied for aliases within limits of nodes and bytes, so that a few lines cannot expand to
 * gigabytes ("billion laughs"). Merge keys (<<) add missing members; nested ones copy the same
 * members again, so these count too.
 */
#include <errno.h>
#include <yaml.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/status.h"
#include "api/machinery/codec/yaml.h"
#include "base/cause/cause.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "base/map.h"

/* libyaml compares each %TAG directive with all others, and copies its prefix for each use. */
#define DIRECTIVES_MAX 100
#define TAG_BYTES_MAX  1024
/* With all of its bytes escaped, such a key is within the 1024 characters that YAML allows. */
#define JSON_KEY_BYTES_MAX 160

struct size {
	size_t nodes, bytes; /* Values, and the text of scalars. */
};

struct anchor {
	struct value value;
	struct size size;
};

struct reader {
	struct arena *arena;
	yaml_parser_t parser;
	yaml_event_t event; /* The current event. */
	struct map anchors; /* Name -> struct anchor in the arena. */
	struct bytes unread;
	struct size all;     /* So far. */
	struct size aliased; /* Of these, copied for aliases. */
	size_t merged;       /* Members copied for merge keys. */
	size_t keys;         /* Nodes that are keys of mappings. */
	bool limits_values;  /* See value_check_count. */
	bool keeps_text;     /* No scalar is a number or a boolean. */
	int depth;
	struct codec_problems *repeated; /* NULL: keep duplicate keys. */
};

static struct err *parser_error(const yaml_parser_t *p)
{
	size_t line = 0;

	if (p->problem_mark.line != 0)
		line = p->problem_mark.line + (p->error == YAML_SCANNER_ERROR ? 1 : 0);
	else if (p->context_mark.line != 0)
		line = p->context_mark.line;
	if (line != 0)
		return err_new(ERR_BAD_REQUEST, "yaml: line %zu: %s", line,
			       p->problem != NULL ? p->problem
						  : "unknown problem parsing YAML content");
	return err_new(ERR_BAD_REQUEST, "yaml: %s",
		       p->problem != NULL ? p->problem : "unknown problem parsing YAML content");
}

static bool has_too_many_directives(const struct reader *r)
{
	return r->parser.tag_directives.top - r->parser.tag_directives.start > DIRECTIVES_MAX;
}

/* libyaml reads all directives for one event; only its input can interrupt that. */
static int read_input(void *data, unsigned char *to, size_t size, size_t *ret_size)
{
	struct reader *r = data;

	*ret_size = min(size, r->unread.len);
	if (*ret_size > 0) {
		memcpy(to, r->unread.data, *ret_size);
		r->unread = BYTES(r->unread.data + *ret_size, r->unread.len - *ret_size);
	}
	return !has_too_many_directives(r);
}

static const char *tag_of(const yaml_event_t *e)
{
	switch (e->type) {
	case YAML_SCALAR_EVENT:
		return (const char *)e->data.scalar.tag;
	case YAML_SEQUENCE_START_EVENT:
		return (const char *)e->data.sequence_start.tag;
	case YAML_MAPPING_START_EVENT:
		return (const char *)e->data.mapping_start.tag;
	default:
		return NULL;
	}
}

static struct err *next_event(struct reader *r)
{
	const char *tag;
	bool parsed;

	yaml_event_delete(&r->event);
	parsed = yaml_parser_parse(&r->parser, &r->event);
	if (has_too_many_directives(r))
		return err_new(ERR_BAD_REQUEST, "yaml: document has too many %%TAG directives");
	if (!parsed)
		return parser_error(&r->parser);
	tag = tag_of(&r->event);
	if (tag != NULL && strlen(tag) > TAG_BYTES_MAX)
		return err_new(ERR_BAD_REQUEST, "yaml: line %zu: tag is longer than %d bytes",
			       r->event.start_mark.line + 1, TAG_BYTES_MAX);
	return NULL;
}

static struct err *aliasing_error(void)
{
	return err_new(ERR_BAD_REQUEST, "yaml: document contains excessive aliasing");
}

static bool is_one_of(struct bytes text, const char *const *words)
{
	for (; *words != NULL; words++)
		if (bytes_eq_str(text, *words))
			return true;
	return false;
}

/* [-+]?(0|[1-9][0-9_]*|0[0-7]+|0x..|0b..|0o..) */
static bool to_integer(struct bytes text, struct value *ret)
{
	char copy[80];
	char *end;
	char *digits = copy;
	size_t n = 0;
	int base = 10;
	bool negative = false;
	unsigned long long x;

	if (text.len == 0 || text.len >= sizeof(copy) || text.data[0] == '_')
		return false;
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] != '_')
			copy[n++] = (char)text.data[i];
	copy[n] = '\0';
	if (*digits == '-' || *digits == '+')
		negative = *digits++ == '-';
	if (digits[0] < '0' || digits[0] > '9')
		return false;
	if (digits[0] == '0' && digits[1] != '\0') {
		base = digits[1] == 'x' || digits[1] == 'X'   ? 16
		       : digits[1] == 'b' || digits[1] == 'B' ? 2
							      : 8;
		digits += base != 8 || digits[1] == 'o' || digits[1] == 'O' ? 2 : 1;
		if (*digits == '-' || *digits == '+' || *digits == ' ')
			return false;
	}
	errno = 0;
	x = strtoull(digits, &end, base);
	if (*end != '\0' || end == digits || errno != 0 ||
	    x > (unsigned long long)INT64_MAX + (negative ? 1u : 0u))
		return false;
	*ret = value_int(negative ? (int64_t)(0 - x) : (int64_t)x);
	return true;
}

/* [-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)? */
static bool to_float(struct bytes text, struct value *ret)
{
	char copy[80];
	char *end;
	size_t i = text.len > 0 && (text.data[0] == '-' || text.data[0] == '+');
	size_t n = 0;
	double d;

	if (text.len >= sizeof(copy) || i == text.len ||
	    (text.data[i] != '.' && (text.data[i] < '0' || text.data[i] > '9')))
		return false;
	for (size_t j = 0; j < text.len; j++) {
		if (text.data[j] == '_' && text.data[0] != '.')
			continue;
		if (strchr("0123456789.eE+-", text.data[j]) == NULL || text.data[j] == 0)
			return false;
		copy[n++] = (char)text.data[j];
	}
	copy[n] = '\0';
	d = strtod(copy, &end);
	if (*end != '\0' || end == copy || __builtin_isinf(d))
		return false;
	*ret = value_double(d);
	return true;
}

/* The words that are not strings begin with these; so do numbers. */
static bool may_be_word(struct bytes text)
{
	return text.len == 0 || (text.len <= 5 && strchr("~nNyYtToOfF.+-", text.data[0]) != NULL);
}

static struct err *plain_scalar(struct bytes text, struct value *ret)
{
	static const char *const nulls[] = { "", "~", "null", "Null", "NULL", NULL };
	static const char *const trues[] = { "y",    "Y",    "yes", "Yes", "YES", "true",
					     "True", "TRUE", "on",  "On",  "ON",  NULL };
	static const char *const falses[] = { "n",     "N",     "no",  "No",  "NO",  "false",
					      "False", "FALSE", "off", "Off", "OFF", NULL };
	static const char *const no_numbers[] = { ".inf",  ".Inf",  ".INF",  "+.inf", "+.Inf",
						  "+.INF", "-.inf", "-.Inf", "-.INF", ".nan",
						  ".NaN",  ".NAN",  NULL };

	if (may_be_word(text)) {
		if (is_one_of(text, nulls)) {
			*ret = value_null();
			return NULL;
		}
		if (is_one_of(text, trues)) {
			*ret = value_bool(true);
			return NULL;
		}
		if (is_one_of(text, falses)) {
			*ret = value_bool(false);
			return NULL;
		}
		if (is_one_of(text, no_numbers))
			return err_new(ERR_BAD_REQUEST, "json: unsupported value: %.*s",
				       BYTES_ARGS(text));
	}
	if (!to_integer(text, ret) && !to_float(text, ret))
		*ret = value_text(text);
	return NULL;
}

bool yaml_is_string(struct bytes text)
{
	struct value v;
	struct err *e = plain_scalar(text, &v);

	err_free(e);
	return e == NULL && v.type == VALUE_STRING;
}

static struct err *decode_binary(struct arena *a, struct bytes text, struct value *ret)
{
	uint8_t *data = arena_alloc(a, text.len + 1);
	size_t len;

	if (!base64_decode(text, data, &len))
		return err_new(ERR_BAD_REQUEST,
			       "yaml: !!binary value contains invalid base64 data");
	*ret = value_text(BYTES(data, len));
	return NULL;
}

/* As in kubectl, a scalar with any other tag is a string. */
static bool is_tag_of_word_or_number(const char *tag)
{
	static const char *const tags[] = { YAML_NULL_TAG, YAML_BOOL_TAG, YAML_INT_TAG,
					    YAML_FLOAT_TAG, NULL };

	return is_one_of(BYTES_STR(tag), tags);
}

static struct err *read_scalar(struct reader *r, struct value *ret)
{
	const char *tag = (const char *)r->event.data.scalar.tag;
	size_t len = r->event.data.scalar.length;
	struct bytes text = BYTES(arena_dup(r->arena, r->event.data.scalar.value, len), len);

	r->all.bytes += len;
	if (tag != NULL && strcmp(tag, "tag:yaml.org,2002:binary") == 0)
		return decode_binary(r->arena, text, ret);
	if (tag != NULL && !is_tag_of_word_or_number(tag)) {
		/* In a configuration, a tag alone is rather a password that lacks its quotes. */
		if (r->keeps_text && len == 0 && strcmp(tag, YAML_STR_TAG) != 0)
			return plain_scalar(text, ret);
		*ret = value_text(text);
		return NULL;
	}
	if (tag == NULL && r->event.data.scalar.style != YAML_PLAIN_SCALAR_STYLE) {
		*ret = value_text(text);
		return NULL;
	}
	if (!r->keeps_text)
		return plain_scalar(text, ret);
	*ret = value_text(text);
	err_free(plain_scalar(text, ret));
	if (ret->type != VALUE_NULL)
		*ret = value_text(text);
	return NULL;
}

static struct err *read_node(struct reader *r, struct value *ret);

static struct err *read_sequence(struct reader *r, struct value *ret)
{
	struct value list = value_list();

	TRY(next_event(r));
	while (r->event.type != YAML_SEQUENCE_END_EVENT) {
		struct value v;

		TRY(read_node(r, &v));
		value_append(r->arena, &list, v);
	}
	*ret = list;
	return next_event(r);
}

static struct bytes key_text(struct reader *r, const struct value *key)
{
	scoped_buf text = { 0 };

	if (key->type == VALUE_STRING)
		return value_bytes(key);
	json_write(&text, key);
	return BYTES(arena_dup(r->arena, text.data, text.len), text.len);
}

static struct err *merge_members(struct reader *r, struct value *object, const struct value *from)
{
	if (from->type == VALUE_LIST) {
		for (uint32_t i = 0; i < from->len; i++)
			TRY(merge_members(r, object, value_item(from, i)));
		return NULL;
	}
	if (from->type != VALUE_OBJECT)
		return err_new(ERR_BAD_REQUEST,
			       "yaml: map merge requires map or sequence of maps as the value");
	r->merged += from->len;
	if (r->merged > (size_t)LIMIT_YAML_ALIAS_NODES)
		return aliasing_error();
	for (uint32_t i = 0; i < from->len; i++)
		if (value_get_key(object, member_key(value_member_at(from, i))) == NULL)
			value_set_key(r->arena, object, member_key(value_member_at(from, i)),
				      value_member_at(from, i)->value);
	return NULL;
}

/* In kubectl, unlike in the standard, a merge key replaces the members that stand before it. */
static struct err *replace_members(struct reader *r, struct value *object, const struct value *from)
{
	const size_t merged = r->merged;
	struct value all = value_object();

	if (object->len == 0)
		return NULL;
	TRY(merge_members(r, &all, from));
	r->merged = merged; /* They count at the end of the mapping. */
	for (uint32_t i = 0; i < all.len; i++) {
		const struct member *m = value_member_at(&all, i);

		if (value_get_key(object, member_key(m)) != NULL)
			value_set_key(r->arena, object, member_key(m), m->value);
	}
	return NULL;
}

/*
 * Adds a member. With r->repeated, it replaces the previous one of the same key, which is reported.
 */
static void add_member(struct reader *r, struct value *object, struct map *places, struct bytes key,
		       size_t line, struct value v)
{
	struct member *last;

	if (r->repeated != NULL) {
		uintptr_t at = (uintptr_t)map_get(places, key);

		if (at != 0) {
			value_member_at(object, at - 1)->value = v;
			codec_problems_add(r->arena, r->repeated,
					   arena_printf(r->arena,
							"line %zu: key %s already set in map", line,
							go_quoted(r->arena, key)));
			return;
		}
	}
	value_add_member(r->arena, object, key, SLOT_NONE, v);
	last = value_member_at(object, object->len - 1);
	if (r->repeated != NULL)
		map_set(places, member_key(last), (void *)(uintptr_t)object->len);
}

static struct err *mapping_into(struct reader *r, struct map *places, struct value *ret)
{
	struct value object = value_object();
	struct value merged = value_list();

	TRY(next_event(r));
	while (r->event.type != YAML_MAPPING_END_EVENT) {
		bool is_merge = r->event.type == YAML_SCALAR_EVENT &&
				r->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
				strcmp((const char *)r->event.data.scalar.value, "<<") == 0;
		size_t line = r->event.start_mark.line + 1;
		struct value key = value_null(), v = value_null();

		r->keys++;
		TRY(read_node(r, &key));
		if (key.type == VALUE_LIST || key.type == VALUE_OBJECT)
			return err_new(ERR_BAD_REQUEST, "yaml: invalid map key");
		TRY(read_node(r, &v));
		if (!is_merge) {
			add_member(r, &object, places, key_text(r, &key), line, v);
		} else if (v.type != VALUE_NULL) {
			TRY(replace_members(r, &object, &v));
			value_append(r->arena, &merged, v);
		}
	}
	/* Of several merge keys, the last one takes precedence. */
	for (size_t i = merged.len; i > 0; i--)
		TRY(merge_members(r, &object, value_item(&merged, i - 1)));
	*ret = object;
	return next_event(r);
}

static struct err *read_mapping(struct reader *r, struct value *ret)
{
	struct map places = { 0 }; /* key -> index in the object + 1 */
	struct err *e = mapping_into(r, &places, ret);

	map_deinit(&places);
	return e;
}

static struct err *read_alias(struct reader *r, struct value *ret)
{
	const char *name = (const char *)r->event.data.alias.anchor;
	struct anchor *anchor = map_get(&r->anchors, BYTES_STR(name));

	if (anchor == NULL)
		return err_because(
			CAUSE(YAMLAnchorUnknown),
			err_new(ERR_BAD_REQUEST, "yaml: unknown anchor '%s' referenced", name));
	r->all.nodes += anchor->size.nodes;
	r->all.bytes += anchor->size.bytes;
	r->aliased.nodes += anchor->size.nodes;
	r->aliased.bytes += anchor->size.bytes;
	if (r->aliased.nodes > (size_t)LIMIT_YAML_ALIAS_NODES ||
	    r->aliased.bytes > (size_t)LIMIT_YAML_ALIAS_BYTES)
		return aliasing_error();
	/* Nested aliases would each add the depth of the document. */
	if (value_deeper_than(&anchor->value, (size_t)r->depth))
		return err_new(ERR_BAD_REQUEST, "exceeded max depth");
	*ret = value_copy(r->arena, &anchor->value);
	return next_event(r);
}

static const char *anchor_of(const yaml_event_t *e)
{
	switch (e->type) {
	case YAML_SCALAR_EVENT:
		return (const char *)e->data.scalar.anchor;
	case YAML_SEQUENCE_START_EVENT:
		return (const char *)e->data.sequence_start.anchor;
	case YAML_MAPPING_START_EVENT:
		return (const char *)e->data.mapping_start.anchor;
	default:
		return NULL;
	}
}

/* Reads the value that starts at the current event, and moves to the event after it. */
static struct err *read_node(struct reader *r, struct value *ret)
{
	const char *name = anchor_of(&r->event);
	const struct size before = r->all;
	struct anchor *anchor;
	char *copy = name == NULL ? NULL : arena_strdup(r->arena, name);
	struct err *e;

	r->all.nodes++;
	if (r->limits_values)
		TRY(value_check_count(r->all.nodes - r->keys));
	if (r->depth-- == 0)
		return err_new(ERR_BAD_REQUEST, "exceeded max depth");
	switch (r->event.type) {
	case YAML_ALIAS_EVENT:
		e = read_alias(r, ret);
		break;
	case YAML_SEQUENCE_START_EVENT:
		e = read_sequence(r, ret);
		break;
	case YAML_MAPPING_START_EVENT:
		e = read_mapping(r, ret);
		break;
	case YAML_SCALAR_EVENT:
		e = read_scalar(r, ret);
		if (e == NULL)
			e = next_event(r);
		break;
	default:
		e = err_new(ERR_BAD_REQUEST, "yaml: unexpected end of document");
	}
	r->depth++;
	if (e != NULL || copy == NULL)
		return e;
	anchor = ARENA_NEW(r->arena, struct anchor);
	anchor->value = *ret;
	anchor->size = (struct size){ r->all.nodes - before.nodes, r->all.bytes - before.bytes };
	map_set(&r->anchors, BYTES_STR(copy), anchor);
	return NULL;
}

/* Reads the next document: null at the end of the stream, where *ret_end is set. */
static struct err *read_document(struct reader *r, struct value *ret, bool *ret_end)
{
	TRY(next_event(r));
	while (r->event.type == YAML_STREAM_START_EVENT ||
	       r->event.type == YAML_DOCUMENT_START_EVENT)
		TRY(next_event(r));
	*ret_end = r->event.type == YAML_STREAM_END_EVENT;
	if (*ret_end) {
		*ret = value_null();
		return NULL;
	}
	return read_node(r, ret);
}

static struct err *open_reader(struct reader *r, struct bytes text)
{
	if (!yaml_parser_initialize(&r->parser))
		return err_new(ERR_INTERNAL, "cannot create a YAML parser");
	r->unread = text;
	yaml_parser_set_input(&r->parser, read_input, r);
	return NULL;
}

static void close_reader(struct reader *r)
{
	yaml_event_delete(&r->event);
	yaml_parser_delete(&r->parser);
	map_deinit(&r->anchors);
}

/* ---- JSON, which is what programs send as YAML, and five times as fast to read as such ---- */

/* YAML has its own rules for tabs, line breaks, other characters and surrogates. */
static bool is_one_ascii_line(struct bytes text)
{
	size_t len = text.len - (text.data[text.len - 1] == '\n');

	for (size_t i = 0; i < len; i++) {
		if (text.data[i] < ' ' || text.data[i] > '~')
			return false;
		if (text.data[i] == '\\' && i + 2 < len && text.data[i + 1] == 'u' &&
		    text.data[i + 2] != '0')
			return false;
	}
	return true;
}

/* Converts numbers. False: reading YAML might give another result, or report something. */
static bool adopt_json(struct value *v, int depth)
{
	if (depth == 0)
		return false;
	if (v->type == VALUE_NUMBER) {
		*v = json_number(value_bytes(v));
		return v->type == VALUE_INT;
	}
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		if (!adopt_json(value_item(v, i), depth - 1))
			return false;
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++) {
		struct member *m = value_member_at(v, i);

		if (m->key_len > JSON_KEY_BYTES_MAX || value_member(v, member_key(m)) != m ||
		    !adopt_json(&m->value, depth - 1))
			return false;
	}
	return true;
}

static bool parse_as_json(struct arena *a, struct bytes text, struct value *ret)
{
	scoped_err struct err *e = NULL;

	if (text.len == 0 || text.data[0] != '{' || text.len > (size_t)LIMIT_OBJECT_VALUES ||
	    !is_one_ascii_line(text))
		return false;
	e = json_parse(a, text, ret);
	return e == NULL && adopt_json(ret, (int)LIMIT_JSON_DEPTH);
}

/* ---- documents ---- */

static struct err *parse_yaml(struct arena *a, struct bytes text, struct codec_problems *repeated,
			      struct value *ret)
{
	struct reader r = { .arena = a,
			    .limits_values = true,
			    .depth = (int)LIMIT_JSON_DEPTH,
			    .repeated = repeated };
	struct value v;
	struct err *e;
	bool end;

	TRY(open_reader(&r, text));
	/* Ignores further documents, as Kubernetes does. */
	e = read_document(&r, &v, &end);
	close_reader(&r);
	if (e == NULL)
		*ret = v;
	return e;
}

/* Takes ownership of e. Names a character that looks like a space, in or just before the line of e. */
static struct err *explain_blanks(struct err *e, struct bytes text, size_t error_line)
{
	bool is_indentation = true, is_comment = false;
	size_t line = 0;

	for (size_t i = 0; i < text.len && line <= error_line; i++) {
		const uint8_t c = text.data[i];
		const bool is_near = line + 1 >= error_line && !is_comment;

		if (is_near && is_indentation && c == '\t')
			return err_wrap(e, "line %zu is indented with a tab, but YAML needs spaces",
					line + 1);
		if (is_near && c == 0xa0 && i > 0 && text.data[i - 1] == 0xc2)
			return err_wrap(e, "line %zu has a no-break space", line + 1);
		line += c == '\n';
		is_indentation = c == '\n' || (is_indentation && c == ' ');
		is_comment = c == '#' || (is_comment && c != '\n');
	}
	return e;
}

static struct err *parse_documents(struct arena *a, struct bytes text, bool keeps_text,
				   struct codec_problems *repeated, struct value *ret)
{
	struct reader r = { .arena = a,
			    .keeps_text = keeps_text,
			    .depth = (int)LIMIT_JSON_DEPTH,
			    .repeated = repeated };
	struct value list = value_list(), v;
	struct err *e;
	bool end = false;

	TRY(open_reader(&r, text));
	for (;;) {
		e = read_document(&r, &v, &end);
		if (e != NULL || end)
			break;
		value_append(a, &list, v);
		map_deinit(&r.anchors); /* An anchor ends with its document. */
		r.anchors = (struct map){ 0 };
	}
	if (e != NULL && r.parser.error != YAML_NO_ERROR)
		e = explain_blanks(e, text, r.parser.problem_mark.line);
	close_reader(&r);
	if (e == NULL)
		*ret = list;
	return e;
}

struct err *yaml_parse_all(struct arena *a, struct bytes text, struct value *ret)
{
	return parse_documents(a, text, false, NULL, ret);
}

static struct err *parse_config(struct arena *a, struct bytes text, bool keeps_text,
				struct value *ret)
{
	struct codec_problems repeated = { 0 };
	struct value documents;

	TRY(parse_documents(a, text, keeps_text, &repeated, &documents));
	if (repeated.count > 0)
		return err_new(ERR_BAD_REQUEST, "yaml: %s", repeated.items[0]);
	*ret = value_null();
	for (size_t i = 0; i < value_item_count(&documents); i++) {
		if (value_item(&documents, i)->type == VALUE_NULL)
			continue;
		if (ret->type != VALUE_NULL)
			return err_new(ERR_BAD_REQUEST,
				       "yaml: document %zu: only one document is allowed", i + 1);
		*ret = *value_item(&documents, i);
	}
	return NULL;
}

struct err *yaml_parse_config(struct arena *a, struct bytes text, struct value *ret)
{
	return parse_config(a, text, false, ret);
}

struct err *yaml_parse_config_texts(struct arena *a, struct bytes text, struct value *ret)
{
	return parse_config(a, text, true, ret);
}

struct err *yaml_parse(struct arena *a, struct bytes text, struct value *ret)
{
	return parse_yaml(a, text, NULL, ret);
}

const char *yaml_repeated_text(struct arena *a, const struct codec_problems *repeated)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "yaml: unmarshal errors:");
	for (size_t i = 0; i < repeated->count; i++)
		buf_printf(&text, "\n  %s", repeated->items[i]);
	return arena_text(a, buf_bytes(&text));
}

struct err *yaml_to_json(struct arena *a, struct bytes yaml, struct bytes *ret_json)
{
	return yaml_to_json_strict(a, yaml, NULL, ret_json);
}

struct err *yaml_to_json_strict(struct arena *a, struct bytes yaml, struct codec_problems *repeated,
				struct bytes *ret_json)
{
	scoped_buf out = { 0 };
	scoped_arena tree = { 0 };
	struct codec_problems found = { 0 };
	struct value v;

	if (!parse_as_json(&tree, yaml, &v))
		TRY(parse_yaml(&tree, yaml, repeated == NULL ? NULL : &found, &v));
	for (size_t i = 0; i < found.count; i++)
		codec_problems_add(a, repeated, arena_strdup(a, found.items[i]));
	json_write(&out, &v);
	*ret_json = BYTES(arena_dup(a, out.data, out.len), out.len);
	return NULL;
}
