/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the text of configuration files. A text that begins with a bracket is JSON, perhaps with trailing
 * commas; any other is YAML. A syntax error names the line, and the cause where editors suggest one.
 */
#include "daemon/config/config_file.h"

#include <yyjson.h>

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "api/machinery/codec/yaml.h"
#include "base/os/broker.h"
#include "daemon/config/config_reader.h"

#define CONFIG_BYTES_MAX ((size_t)1024 * 1024)
#define BYTE_ORDER_MARK  "\xef\xbb\xbf"

const char *config_file_yaml_name(struct arena *a, const char *path)
{
	const char *dot = strrchr(path, '.');

	return dot != NULL && strcmp(dot, ".json") == 0
		       ? arena_printf(a, "%.*s.yaml", (int)(dot - path), path)
		       : path;
}

const char *config_file_find(struct arena *a, const char *path)
{
	const char *yaml = config_file_yaml_name(a, path);

	return !broker_exists(path) && broker_exists(yaml) ? yaml : path;
}

bool config_file_exists(const char *path)
{
	scoped_arena a = { 0 };

	return broker_exists(config_file_find(&a, path));
}

/* ---- reading ---- */

/* `rest` begins at the error. */
static const char *explain_error(struct bytes rest, const char *otherwise)
{
	static const char quotes[] = "typographic quotes: use straight ones (\")";
	static const char utf16[] = "the file is UTF-16: save it as UTF-8";
	static const struct {
		const char *text, *cause;
	} causes[] = {
		{ "//", "JSON has no comments" },
		{ "/*", "JSON has no comments" },
		{ "#", "JSON has no comments" },
		{ "'", "strings need double quotes (\")" },
		{ "\xe2\x80\x9c", quotes },
		{ "\xe2\x80\x9d", quotes },
		{ "\xe2\x80\x9e", quotes },
		{ "\xe2\x80\x98", quotes },
		{ "\xc2\xa0", "a no-break space: use an ordinary one" },
		{ "\xff\xfe", utf16 },
		{ "\xfe\xff", utf16 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(causes); i++) {
		if (bytes_has_prefix(rest, BYTES_STR(causes[i].text)))
			return causes[i].cause;
	}
	return otherwise;
}

static struct err *describe_error(const char *path, struct bytes text,
				  const yyjson_read_err *problem)
{
	size_t at = min(problem->pos, text.len), line = 1, column = 1;

	for (size_t i = 0; i < at; i++) {
		line += text.data[i] == '\n';
		column = text.data[i] == '\n' ? 1 : column + ((text.data[i] & 0xc0) != 0x80);
	}
	return err_new(ERR_BAD_REQUEST, "%s: line %zu, column %zu: %s", path, line, column,
		       explain_error(BYTES(text.data + at, text.len - at), problem->msg));
}

static struct err *read_text(struct arena *a, const char *path, struct bytes *ret)
{
	scoped_buf text = { 0 };

	TRY(file_read(path, CONFIG_BYTES_MAX, &text));
	*ret = BYTES(arena_dup(a, text.data, text.len), text.len);
	if (bytes_has_prefix(*ret, BYTES_STR(BYTE_ORDER_MARK)))
		*ret = BYTES(ret->data + 3, ret->len - 3);
	return bytes_trim(*ret, " \t\r\n").len > 0
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "%s: the file is empty", path);
}

/* A comment of C and the mark of UTF-16 go to the JSON parser too, which explains them. */
static bool is_yaml(struct bytes text)
{
	return strchr("{[/\xff\xfe", bytes_trim(text, " \t\r\n").data[0]) == NULL;
}

static struct err *parse_text(struct arena *a, const char *path, struct bytes text,
			      struct value *ret)
{
	scoped_free char *json = NULL;
	yyjson_read_err problem;
	yyjson_doc *doc;

	if (is_yaml(text))
		return err_wrap(yaml_parse_config(a, text, ret), "%s", path);
	doc = yyjson_read_opts((char *)text.data, text.len, YYJSON_READ_ALLOW_TRAILING_COMMAS, NULL,
			       &problem);
	if (doc == NULL)
		return describe_error(path, text, &problem);
	json = yyjson_write(doc, 0, NULL);
	yyjson_doc_free(doc);
	ASSERT(json != NULL);
	return err_wrap(json_parse(a, BYTES_STR(arena_strdup(a, json)), ret), "%s", path);
}

/* Of a key that is there twice, daemons use the first list or object, but the last other value. */
static void merge_repeated(struct config_reader *r, struct value *v)
{
	struct value merged = value_object();

	for (size_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		merge_repeated(r, value_item(v, i));
	if (v->type != VALUE_OBJECT)
		return;
	for (size_t i = 0; i < v->len; i++) {
		struct member *m = value_member_at(v, i);
		const bool repeated = value_get_key(&merged, member_key(m)) != NULL;

		merge_repeated(r, &m->value);
		if (repeated)
			config_note(r, &r->findings.lost, "%.*s: is there twice", (int)m->key_len,
				    m->key);
		if (!repeated || (m->value.type != VALUE_OBJECT && m->value.type != VALUE_LIST))
			value_set_key(r->a, &merged, member_key(m), m->value);
	}
	*v = merged;
}

struct err *config_check_mistyped(const struct value *document)
{
	static const struct {
		const char *text, *cause;
	} causes[] = {
		{ ":\xc2\xa0", "a no-break space follows the colon: use an ordinary one" },
		{ "=", "write 'key: value' instead of 'key=value'" },
		{ ":", "a space must follow the colon" },
	};
	struct bytes rest = document->type == VALUE_STRING ? value_bytes(document) : BYTES_STR("");

	for (; rest.len > 0; rest = BYTES(rest.data + 1, rest.len - 1)) {
		for (size_t i = 0; i < ARRAY_SIZE(causes); i++) {
			if (bytes_has_prefix(rest, BYTES_STR(causes[i].text)))
				return err_new(ERR_BAD_REQUEST, "%s", causes[i].cause);
		}
	}
	return NULL;
}

struct err *config_tree_read(struct config_reader *r, struct value *ret)
{
	const char *yaml = config_file_yaml_name(r->a, r->file);
	struct bytes text;

	r->file = config_file_find(r->a, r->file);
	if (strcmp(yaml, r->file) != 0 && broker_exists(yaml))
		config_note(r, &r->findings.lost, "%s is ignored while this file exists", yaml);
	TRY(read_text(r->a, r->file, &text));
	TRY(parse_text(r->a, r->file, text, ret));
	TRY(err_wrap(config_check_mistyped(ret), "%s", r->file));
	merge_repeated(r, ret);
	return ret->type == VALUE_OBJECT
		       ? NULL
		       : err_new(ERR_BAD_REQUEST, "%s: must be an object", r->file);
}

struct err *config_file_read(struct arena *a, const char *path, struct value *ret)
{
	struct config_reader r = { a, path };
	struct err *e = config_tree_read(&r, ret);

	err_free(r.findings.lost);
	return e;
}

/* ---- writing ---- */

void config_yaml_write(struct buf *out, struct bytes key, const struct value *v)
{
	scoped_buf json = { 0 };

	buf_add_byte(&json, '{');
	json_write_string(&json, key);
	buf_add_byte(&json, ':');
	json_write(&json, v);
	buf_add_byte(&json, '}');
	yaml_from_json(buf_bytes(&json), out);
}

/*
 * Copies the lines of `text`, but writes each top-level key anew whose value is not that of `old`.
 * The comments of such a key follow it. Without `old`, only comments are copied.
 */
static void edit_yaml(struct arena *a, char *text, const struct value *old,
		      const struct value *config, struct buf *out)
{
	struct value missing = value_copy(a, config);
	bool keeps = old != NULL;

	buf_reset(out);
	while (text != NULL && text[0] != '\0') {
		const char *line = strsep(&text, "\n"), *comment = strchr(line, '#');
		const struct bytes key = BYTES(line, strcspn(line, ": "));
		const struct value *before = value_get_key(old, key),
				   *now = value_get_key(config, key);

		if (before != NULL) {
			keeps = now != NULL && value_equal(a, before, now);
			if (value_remove_key(&missing, key) && !keeps)
				config_yaml_write(out, key, now);
		}
		if (keeps || comment != NULL || line[0] == '\0')
			buf_printf(out, "%s\n", keeps || comment == NULL ? line : comment);
	}
	for (size_t i = 0; i < value_member_count(&missing); i++)
		config_yaml_write(out, member_key(value_member_at(&missing, i)),
				  &value_member_at(&missing, i)->value);
}

/* In YAML, these end a comment too. */
static char *unify_line_ends(char *text)
{
	static const char *const ends[] = { "\r", "\xc2\x85", "\xe2\x80\xa8", "\xe2\x80\xa9" };

	for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
		for (char *at = text; (at = strstr(at, ends[i])) != NULL;)
			memset(at, at[1] == '\n' ? ' ' : '\n', strlen(ends[i]));
	}
	return text;
}

struct err *config_file_write(const char *path, const struct value *config)
{
	scoped_buf compact = { 0 }, out = { 0 };
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct value old, edited;
	struct bytes text;

	path = config_file_find(&a, path);
	e = read_text(&a, path, &text) ?: parse_text(&a, path, text, &old);
	if (e == NULL && is_yaml(text)) {
		edit_yaml(&a, arena_text(&a, text), &old, config, &out);
		e = yaml_parse_config(&a, buf_bytes(&out), &edited);
		/* Anchors, quoted keys and flow style cannot be edited line by line. */
		if (e != NULL || !value_equal(&a, &edited, config))
			edit_yaml(&a, unify_line_ends(arena_text(&a, text)), NULL, config, &out);
	} else {
		json_write(&compact, config);
		json_indent(&(struct json_indent){ 0 }, buf_bytes(&compact), &out);
		buf_add_byte(&out, '\n');
	}
	return file_replace_durably(path, buf_bytes(&out), 0600);
}
