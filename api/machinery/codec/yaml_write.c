/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: writes JSON as YAML in the format of Go's sigs.k8s.io/yaml: block style, indented by two
 * spaces, keys sorted, lists not indented below their key. Strings are plain if they read back as
 * the same string, literal if they have several lines, else quoted.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"

static void write_indent(struct buf *out, int depth)
{
	for (int i = 0; i < depth; i++)
		buf_add(out, "  ", 2);
}

/* Whether the string can be written plain in block context. */
static bool is_plain(struct bytes text)
{
	if (text.len == 0 || text.len > 1024 || text.data[0] == ' ' ||
	    text.data[text.len - 1] == ' ' || text.data[text.len - 1] == ':')
		return false;
	if (strchr("-?:,[]{}#&*!|>'\"%@`=<", text.data[0]) != NULL &&
	    !(text.data[0] == '-' && text.len > 1 && text.data[1] != ' ' && text.data[1] != '-'))
		return false;
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c < 0x20 || c >= 0x7f)
			return false;
		if (c == ':' && i + 1 < text.len && text.data[i + 1] == ' ')
			return false;
		if (c == '#' && i > 0 && text.data[i - 1] == ' ')
			return false;
	}
	/* Ends a document at the start of a line. */
	if (text.len >= 3 && memcmp(text.data, "...", 3) == 0 &&
	    (text.len == 3 || text.data[3] == ' '))
		return false;
	/* Other parsers convert timestamps. */
	if (text.len >= 10 && text.data[0] >= '0' && text.data[0] <= '9' && text.data[4] == '-' &&
	    text.data[7] == '-')
		return false;
	/* kubectl and earlier releases drop every underscore before they try to read a number. */
	if (strchr("0123456789+-._", text.data[0]) != NULL &&
	    memchr(text.data, '_', text.len) != NULL)
		return false;
	return yaml_is_string(text);
}

/*
 * The length of the character at the start of `text`, if YAML has no raw form of it (YAML 1.1, 4.1.1) or
 * takes it for a line break or a byte order mark; otherwise 0.
 */
static size_t measure_unprintable(struct bytes text, unsigned *ret_code)
{
	const uint8_t *p = text.data;

	*ret_code = p[0];
	if (p[0] == 0x7f)
		return 1;
	if (text.len >= 2 && p[0] == 0xc2 && p[1] >= 0x80 && p[1] <= 0x9f) {
		*ret_code = p[1];
		return 2;
	}
	if (text.len < 3 || (p[0] != 0xe2 && p[0] != 0xef))
		return 0;
	*ret_code = (p[0] & 0x0fU) << 12 | (p[1] & 0x3fU) << 6 | (p[2] & 0x3fU);
	if (*ret_code == 0x2028 || *ret_code == 0x2029 || *ret_code == 0xfeff ||
	    *ret_code >= 0xfffe)
		return 3;
	return 0;
}

/* JSON strings are valid double-quoted YAML, except that more characters must be escaped. What JSON
 * escapes only for the sake of HTML stays readable. */
static void write_quoted(struct buf *out, struct bytes text)
{
	/* The last row keeps an escaped backslash from beginning another escape. */
	static const char *const changes[][2] = {
		{ "\\u003c", "<" },
		{ "\\u003e", ">" },
		{ "\\u0026", "&" },
		{ "\\\\", "\\\\" },
	};
	scoped_buf json = { 0 };

	json_write_string(&json, text);
	for (size_t i = 0; i < json.len; i++) {
		struct bytes rest = BYTES(json.data + i, json.len - i);
		size_t row = json.data[i] == '\\' ? 0 : ARRAY_SIZE(changes);
		unsigned code;
		const size_t unprintable = measure_unprintable(rest, &code);

		while (row < ARRAY_SIZE(changes) &&
		       !bytes_has_prefix(rest, BYTES_STR(changes[row][0])))
			row++;
		if (unprintable > 0) {
			buf_printf(out, "\\u%04x", code);
			i += unprintable - 1;
		} else if (row < ARRAY_SIZE(changes)) {
			buf_add_str(out, changes[row][1]);
			i += strlen(changes[row][0]) - 1;
		} else {
			buf_add_byte(out, json.data[i]);
		}
	}
}

static bool fits_literal(struct bytes text)
{
	if (text.len == 0 || memchr(text.data, '\n', text.len) == NULL || text.data[0] == ' ' ||
	    text.data[0] == '\n')
		return false;
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];
		unsigned code;

		if ((c < 0x20 && c != '\n') ||
		    measure_unprintable(BYTES(text.data + i, text.len - i), &code) > 0)
			return false;
		if (c == ' ' && (i + 1 == text.len || text.data[i + 1] == '\n'))
			return false;
	}
	return true;
}

static void write_literal(struct buf *out, struct bytes text, int depth)
{
	size_t at = 0;
	bool ends = text.data[text.len - 1] == '\n';
	bool keeps = ends && text.len > 1 && text.data[text.len - 2] == '\n';

	buf_add_str(out, !ends ? "|-" : keeps ? "|+" : "|");
	while (at < text.len) {
		const uint8_t *line = text.data + at;
		const uint8_t *stop = memchr(line, '\n', text.len - at);
		size_t n = stop == NULL ? text.len - at : (size_t)(stop - line);

		buf_add_byte(out, '\n');
		if (n > 0)
			write_indent(out, depth);
		buf_add(out, line, n);
		at += n + 1;
	}
}

static void write_string(struct buf *out, struct bytes text, int depth)
{
	if (is_plain(text))
		buf_add(out, text.data, text.len);
	else if (fits_literal(text))
		write_literal(out, text, depth);
	else
		write_quoted(out, text);
}

/* Keys must be on one line, of which libyaml reads at most 1024 bytes. */
#define KEY_BYTES_MAX 128

static void write_key(struct buf *out, struct bytes key, int depth)
{
	bool longer = key.len > KEY_BYTES_MAX;

	if (longer)
		buf_add_str(out, "? ");
	if (is_plain(key))
		buf_add(out, key.data, key.len);
	else
		write_quoted(out, key);
	if (longer) {
		buf_add_byte(out, '\n');
		write_indent(out, depth);
	}
	buf_add_byte(out, ':');
}

static void write_node(struct buf *out, struct value *v, int depth, bool in_list);

static void write_object(struct buf *out, struct value *v, int depth, bool first_inline)
{
	value_sort(v);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		if (i > 0 || !first_inline)
			write_indent(out, depth);
		write_key(out, member_key(value_member_at(v, i)), depth);
		write_node(out, &value_member_at(v, i)->value, depth, false);
	}
}

/* Writes what follows "key:" or "-", including the line end. */
static void write_node(struct buf *out, struct value *v, int depth, bool in_list)
{
	if (v->type == VALUE_OBJECT && v->len > 0) {
		buf_add_byte(out, in_list ? ' ' : '\n');
		write_object(out, v, depth + 1, in_list);
		return;
	}
	if (v->type == VALUE_LIST && v->len > 0) {
		for (uint32_t i = 0; i < value_item_count(v); i++) {
			if (i > 0 || !in_list) {
				if (i == 0)
					buf_add_byte(out, '\n');
				write_indent(out, depth + (in_list ? 1 : 0));
			} else {
				buf_add_byte(out, ' ');
			}
			buf_add_byte(out, '-');
			write_node(out, value_item(v, i), depth + (in_list ? 1 : 0), true);
		}
		return;
	}
	buf_add_byte(out, ' ');
	if (v->type == VALUE_STRING)
		write_string(out, value_bytes(v), depth + 1);
	else
		json_write(out, v); /* Includes {} and []. */
	buf_add_byte(out, '\n');
}

static size_t count_indentation(const struct value *v, size_t depth)
{
	struct bytes text = value_bytes(v);
	size_t bytes = 2 * depth;

	for (size_t i = 0; i < text.len; i++)
		bytes += text.data[i] == '\n' ? 2 * depth : 0;
	for (uint32_t i = 0; v->type == VALUE_LIST && i < v->len; i++)
		bytes += count_indentation(value_item(v, i), depth + 1);
	for (uint32_t i = 0; v->type == VALUE_OBJECT && i < v->len; i++)
		bytes += count_indentation(&value_member_at(v, i)->value, depth + 1);
	return bytes;
}

/* The outermost list stays a block, so that lists can be written in parts. */
static void write_flow(struct buf *out, const struct value *v)
{
	if (v->type != VALUE_LIST) {
		json_write(out, v);
		buf_add_byte(out, '\n');
		return;
	}
	for (uint32_t i = 0; i < value_item_count(v); i++) {
		buf_add_str(out, "- ");
		json_write(out, value_item(v, i));
		buf_add_byte(out, '\n');
	}
}

void yaml_from_json(struct bytes json, struct buf *out)
{
	scoped_arena a = { 0 };
	struct value v;
	scoped_err struct err *e = json_parse(&a, json, &v);

	/* The text may be invalid JSON of another program. The reader of the output reports that. */
	if (e != NULL) {
		buf_add(out, json.data, json.len);
		buf_add_byte(out, '\n');
		return;
	}
	/* Block style would multiply the size of deeply nested values. JSON is YAML's flow style. */
	if (count_indentation(&v, 0) > 1024 * 1024 + 8 * json.len) {
		write_flow(out, &v);
		return;
	}
	if (v.type == VALUE_OBJECT && v.len > 0) {
		write_object(out, &v, 0, false);
		return;
	}
	if (v.type == VALUE_LIST && v.len > 0) {
		for (uint32_t i = 0; i < value_item_count(&v); i++) {
			buf_add_byte(out, '-');
			write_node(out, value_item(&v, i), 0, true);
		}
		return;
	}
	if (v.type == VALUE_STRING)
		write_string(out, value_bytes(&v), 1);
	else
		json_write(out, &v);
	buf_add_byte(out, '\n');
}
