/* SPDX-License-Identifier: Apache-2.0 */
/* step: string functions of the language, of cel-go's library (ext.Strings, version 2) and of
 * Kubernetes (find, findAll). Positions count code points. */
#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/cel/cel_format.h"
#include "base/limits.h"

#define TEXT_PART    10 /* Characters that cost one unit. */
#define PATTERN_PART 4
#define SEARCH_PART  1024 /* Each search may scan the rest of the text. */
#define COMPILE_PART 20   /* Steps of regexp_new_within. */
#define COMPILE_FREE 1000 /* Kubernetes charges none, and a plain pattern takes fewer. */

static struct cel_value out_of_range(struct cel_run *run, int64_t i)
{
	return cel_failure(run, "index out of range: %lld", (long long)i);
}

static struct cel_value slice_bytes(const struct cel_value *s, size_t from, size_t to)
{
	return cel_from_bytes(BYTES(s->text + from, to - from));
}

static struct cel_value from_buf(struct cel_run *run, const struct buf *b)
{
	return cel_from_bytes(BYTES(arena_dup(run->arena, b->data, b->len), b->len));
}

/* Byte offset of character n; the length of the string if n is the number of characters. */
static size_t byte_of(const struct cel_value *s, size_t n)
{
	size_t at = 0;

	while (at < s->len && n > 0) {
		at++;
		while (at < s->len && (s->text[at] & 0xc0) == 0x80)
			at++;
		n--;
	}
	return at;
}

/* ---- standard functions ---- */

static const char *find_text(const struct cel_value *s, const struct cel_value *sub, size_t from)
{
	if (from > s->len)
		return NULL;
	if (sub->len == 0)
		return s->text + from;
	return memmem(s->text + from, s->len - from, sub->text, sub->len);
}

static struct cel_value contains_text(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	if (!cel_spend(run, (uint64_t)args[0].len / TEXT_PART * (args[1].len / TEXT_PART + 1)))
		return cel_out_of_budget();
	return cel_from_bool(find_text(&args[0], &args[1], 0) != NULL);
}

static struct cel_value starts_with(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	if (!cel_spend(run, args[1].len / TEXT_PART))
		return cel_out_of_budget();
	return cel_from_bool(bytes_has_prefix(cel_bytes_of(&args[0]), cel_bytes_of(&args[1])));
}

static struct cel_value ends_with(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	if (!cel_spend(run, args[1].len / TEXT_PART))
		return cel_out_of_budget();
	return cel_from_bool(args[0].len >= args[1].len &&
			     (args[1].len == 0 || memcmp(args[0].text + args[0].len - args[1].len,
							 args[1].text, args[1].len) == 0));
}

/* ---- regular expressions ---- */

/* Returns the pattern compiled with the program, or compiles one for this call. NULL: the error is
 * in *ret_wrong. */
static struct regexp *get_pattern(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *text, const char *prefix,
				  struct cel_value *ret_wrong)
{
	const int64_t charged = (int64_t)COMPILE_PART * (LIMIT_CEL_CALL_COST + 1);
	int64_t steps = charged + COMPILE_FREE;
	scoped_err struct err *e = NULL;
	struct regexp *r = n->regexp;

	if (r != NULL)
		return r;
	e = regexp_new_within(cel_bytes_of(text), &steps, &r);
	if (!cel_spend(run, (uint64_t)(max(charged - steps, 0) / COMPILE_PART)))
		*ret_wrong = cel_out_of_budget();
	else if (e != NULL)
		*ret_wrong = cel_failure(run, "%s%s", prefix, e->message);
	else
		return r;
	regexp_free(r);
	return NULL;
}

static void release_pattern(const struct cel_node *n, struct regexp *r)
{
	if (r != n->regexp)
		regexp_free(r);
}

/* Kubernetes' cost assumes one state for each character of the pattern, and one pass over the text. */
static int64_t count_paid_steps(const struct cel_value *args)
{
	return (1 + (int64_t)args[0].len) * (PATTERN_PART + (int64_t)args[1].len);
}

/* But "a{1000}" has a thousand states. Steps beyond *paid are charged in addition, at the same rate. */
static bool search_pattern(struct cel_run *run, const struct regexp *r,
			   const struct cel_value *text, size_t from, int64_t *paid,
			   struct regexp_range *ret)
{
	const int64_t rate = (int64_t)TEXT_PART * PATTERN_PART,
		      further = rate * (LIMIT_CEL_CALL_COST + 1);
	int64_t steps = further + *paid;
	const bool found = regexp_find(r, cel_bytes_of(text), from, &steps, ret);

	*paid = max(steps - further, 0);
	return cel_spend(run, (uint64_t)(max(further - steps, 0) / rate)) && found;
}

static struct cel_value match_pattern(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	struct cel_value result;
	struct regexp *r;

	if (!cel_spend(run,
		       (1 + (uint64_t)args[0].len / TEXT_PART) * (1 + args[1].len / PATTERN_PART)))
		return cel_out_of_budget();
	r = get_pattern(run, n, &args[1], "", &result);
	if (r == NULL)
		return result;
	result = cel_from_bool(
		search_pattern(run, r, &args[0], 0, &(int64_t){ count_paid_steps(args) }, NULL));
	release_pattern(n, r);
	return run->exhausted ? cel_out_of_budget() : result;
}

static struct cel_value find_match(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	struct cel_value result = cel_text("");
	struct regexp_range found;
	struct regexp *r;

	if (!cel_spend(run,
		       (1 + (uint64_t)args[0].len / TEXT_PART) * (1 + args[1].len / PATTERN_PART)))
		return cel_out_of_budget();
	r = get_pattern(run, n, &args[1], "Illegal regex: ", &result);
	if (r == NULL)
		return result;
	if (search_pattern(run, r, &args[0], 0, &(int64_t){ count_paid_steps(args) }, &found))
		result = slice_bytes(&args[0], found.start, found.end);
	release_pattern(n, r);
	return run->exhausted ? cel_out_of_budget() : result;
}

/* Ignores an empty match directly after the previous match, as Go does. */
static struct cel_value find_all_matches(struct cel_run *run, const struct cel_node *n,
					 const struct cel_value *args, size_t count)
{
	int64_t left = count == 3 && args[2].integer >= 0 ? args[2].integer : INT64_MAX;
	int64_t paid = TEXT_PART * count_paid_steps(args); /* For all searches together. */
	size_t at = 0, last = SIZE_MAX, found_count = 0, cap = args[0].len + 1;
	struct cel_value result = { .kind = CEL_NULL }, *items;
	struct regexp_range found;
	struct regexp *r;

	if (!cel_spend(run, (1 + (uint64_t)args[0].len) * (1 + args[1].len / PATTERN_PART)))
		return cel_out_of_budget();
	r = get_pattern(run, n, &args[1], "Illegal regex: ", &result);
	if (r == NULL)
		return result;
	items = arena_alloc(run->arena, (cap + 1) * sizeof(*items));
	while (left > 0 && at <= args[0].len && cel_spend(run, (args[0].len - at) / SEARCH_PART) &&
	       search_pattern(run, r, &args[0], at, &paid, &found)) {
		if (found.start != found.end || found.start != last) {
			items[found_count++] = slice_bytes(&args[0], found.start, found.end);
			left--;
		}
		last = found.end;
		if (found.end > at) {
			at = found.end;
			continue;
		}
		for (at++; at < args[0].len && (args[0].text[at] & 0xc0) == 0x80;)
			at++;
	}
	release_pattern(n, r);
	return run->exhausted ? cel_out_of_budget() : cel_from_items(items, found_count);
}

/* ---- positions ---- */

static struct cel_value char_at(struct cel_run *run, const struct cel_node *n,
				const struct cel_value *args, size_t count)
{
	size_t from;

	if (!cel_spend_text(run, &args[0], CEL_PASS_PARSE))
		return cel_out_of_budget();
	if (args[1].integer < 0 || args[1].integer > (int64_t)cel_size(&args[0]))
		return out_of_range(run, args[1].integer);
	from = byte_of(&args[0], (size_t)args[1].integer);
	return slice_bytes(&args[0], from,
			   from + byte_of(&(struct cel_value){ .len = args[0].len - (uint32_t)from,
							       .text = args[0].text + from },
					  1));
}

static struct cel_value index_in_list(struct cel_run *run, const struct cel_value *list,
				      const struct cel_value *item, bool last)
{
	int64_t found = -1;

	for (size_t i = 0; i < list->len && (last || found < 0); i++) {
		struct cel_value v = cel_item(run, list, i);

		if (!cel_spend(run, 1))
			return cel_out_of_budget();
		if (cel_equal(run, &v, item))
			found = (int64_t)i;
	}
	return cel_from_int(found);
}

static struct cel_value index_of(struct cel_run *run, const struct cel_node *n,
				 const struct cel_value *args, size_t count)
{
	int64_t from = count == 3 ? args[2].integer : 0;
	const char *at;
	size_t length;

	if (args[0].kind == CEL_LIST && count == 2)
		return index_in_list(run, &args[0], &args[1], false);
	length = cel_size(&args[0]);
	if (!cel_spend(run, args[0].len / TEXT_PART))
		return cel_out_of_budget();
	if (from < 0)
		return out_of_range(run, from);
	if (args[1].len == 0)
		return cel_from_int(min(from, (int64_t)length));
	if (from >= (int64_t)length)
		return cel_from_int(-1);
	at = find_text(&args[0], &args[1], byte_of(&args[0], (size_t)from));
	return cel_from_int(at == NULL ? -1
				       : (int64_t)cel_characters(
						 BYTES(args[0].text, (size_t)(at - args[0].text))));
}

static struct cel_value last_index_of(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	int64_t length, from;

	if (args[0].kind == CEL_LIST && count == 2)
		return index_in_list(run, &args[0], &args[1], true);
	length = (int64_t)cel_size(&args[0]);
	from = count == 3 ? args[2].integer : args[1].len == 0 ? length : max(length - 1, 0);
	if (!cel_spend(run, (uint64_t)args[0].len / TEXT_PART * (1 + args[1].len / TEXT_PART)))
		return cel_out_of_budget();
	if (from < 0)
		return out_of_range(run, from);
	if (args[1].len == 0)
		return cel_from_int(min(from, length));
	if (from >= length || args[1].len > args[0].len)
		return cel_from_int(-1);
	for (size_t at = byte_of(&args[0], (size_t)from) + 1; at-- > 0;) {
		if (at + args[1].len <= args[0].len &&
		    memcmp(args[0].text + at, args[1].text, args[1].len) == 0)
			return cel_from_int((int64_t)cel_characters(BYTES(args[0].text, at)));
	}
	return cel_from_int(-1);
}

static struct cel_value cut_substring(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	int64_t length, from = args[1].integer, to;

	length = (int64_t)cel_size(&args[0]);
	to = count == 3 ? args[2].integer : length;
	if (!cel_spend(run, args[0].len / TEXT_PART))
		return cel_out_of_budget();
	if (count == 3 && from > to)
		return cel_failure(run, "invalid substring range. start: %lld, end: %lld",
				   (long long)from, (long long)to);
	if (from < 0 || from > length)
		return out_of_range(run, from);
	if (to < 0 || to > length)
		return out_of_range(run, to);
	return slice_bytes(&args[0], byte_of(&args[0], (size_t)from),
			   byte_of(&args[0], (size_t)to));
}

/* ---- derived strings ---- */

static struct cel_value change_case(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	char first = n->name[0] == 'l' ? 'A' : 'a';
	char *text;

	if (!cel_spend(run, args[0].len / TEXT_PART))
		return cel_out_of_budget();
	text = arena_strndup(run->arena, args[0].text, args[0].len);
	for (uint32_t i = 0; i < args[0].len; i++)
		text[i] =
			(char)(text[i] >= first && text[i] < first + 26 ? text[i] ^ 0x20 : text[i]);
	return cel_from_bytes(BYTES(text, args[0].len));
}

/* The bytes of the first character if Unicode counts it as white space; else 0. */
static size_t measure_space(const uint8_t *text, size_t len)
{
	static const char three_bytes[] = "\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007"
					  "\u2008\u2009\u200a\u2028\u2029\u202f\u205f\u3000";

	if (text[0] == ' ' || (text[0] >= '\t' && text[0] <= '\r'))
		return 1;
	if (len >= 2 && text[0] == 0xc2 && (text[1] == 0x85 || text[1] == 0xa0))
		return 2;
	if (len >= 3 && text[0] >= 0xe0 &&
	    memmem(three_bytes, sizeof(three_bytes), text, 3) != NULL)
		return 3;
	return 0;
}

static struct cel_value trim_spaces(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	const struct bytes text = cel_bytes_of(&args[0]);
	size_t from = 0, to = 0;

	if (!cel_spend(run, args[0].len / TEXT_PART))
		return cel_out_of_budget();
	for (size_t at = 0; at < text.len;) {
		const size_t space = measure_space(text.data + at, text.len - at);

		if (space > 0) {
			at += space;
			continue;
		}
		if (to == 0)
			from = at;
		to = ++at;
	}
	return slice_bytes(&args[0], from, to);
}

static struct cel_value replace_text(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	int64_t left = count == 4 && args[3].integer >= 0 ? args[3].integer : INT64_MAX;
	scoped_buf out = { 0 };
	size_t at = 0;

	while (left > 0) {
		const char *found = find_text(&args[0], &args[1], at);
		size_t to = found == NULL ? args[0].len : (size_t)(found - args[0].text), step;

		if (found == NULL)
			break;
		if (!cel_spend(run, 1 + args[2].len / TEXT_PART) || out.len > run->limit)
			return cel_out_of_budget();
		buf_add(&out, args[0].text + at, to - at);
		buf_add(&out, args[2].text, args[2].len);
		at = to + args[1].len;
		left--;
		if (args[1].len > 0)
			continue;
		if (at >= args[0].len) /* Between all characters, and at both ends. */
			break;
		step = byte_of(&(struct cel_value){ .len = args[0].len - (uint32_t)at,
						    .text = args[0].text + at },
			       1);
		buf_add(&out, args[0].text + at, step);
		at += step;
	}
	buf_add(&out, args[0].text + at, args[0].len - at);
	if (!cel_spend(run, max(out.len, (size_t)args[0].len) / TEXT_PART))
		return cel_out_of_budget();
	return from_buf(run, &out);
}

static struct cel_value split_text(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	int64_t parts = count == 3 && args[2].integer >= 0 ? args[2].integer : INT64_MAX;
	struct cel_value *items;
	size_t at = 0, found = 0;

	if (!cel_spend(run, 1 + args[0].len))
		return cel_out_of_budget();
	if (parts == 0 || (args[0].len == 0 && args[1].len == 0))
		return cel_from_items(NULL, 0);
	items = arena_alloc(run->arena, ((size_t)args[0].len + 2) * sizeof(*items));
	while ((int64_t)found + 1 < parts) {
		const char *next = find_text(&args[0], &args[1], at);
		size_t to = next == NULL ? args[0].len : (size_t)(next - args[0].text);

		if (args[1].len == 0)
			to = at + byte_of(&(struct cel_value){ .len = args[0].len - (uint32_t)at,
							       .text = args[0].text + at },
					  1);
		if (next == NULL || (args[1].len == 0 && to >= args[0].len))
			break;
		items[found++] = slice_bytes(&args[0], at, to);
		at = to + args[1].len;
	}
	items[found++] = slice_bytes(&args[0], at, args[0].len);
	return cel_from_items(items, found);
}

static struct cel_value join_texts(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	struct bytes separator = count == 2 ? cel_bytes_of(&args[1]) : BYTES("", 0);
	scoped_buf out = { 0 };

	for (size_t i = 0; i < args[0].len; i++) {
		struct cel_value item = cel_item(run, &args[0], i);

		if (item.kind != CEL_STRING)
			return cel_failure(run, "join: invalid input: %s", cel_kind_name(&item));
		if (!cel_spend(run, 1 + ((uint64_t)item.len + separator.len) / TEXT_PART))
			return cel_out_of_budget();
		if (i > 0)
			buf_add(&out, separator.data, separator.len);
		buf_add(&out, item.text, item.len);
	}
	return from_buf(run, &out);
}

static struct cel_value quote_text(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	static const char codes[] = "\a\b\f\n\r\t\v\\\"", names[] = "abfnrtv\\\"";
	scoped_buf out = { 0 };

	if (!cel_spend(run, args[0].len / TEXT_PART))
		return cel_out_of_budget();
	buf_add_byte(&out, '"');
	for (uint32_t i = 0; i < args[0].len; i++) {
		char c = args[0].text[i];
		const char *at = c == '\0' ? NULL : strchr(codes, c);

		if (at != NULL)
			buf_add_byte(&out, '\\');
		buf_add_byte(&out, (uint8_t)(at == NULL ? c : names[at - codes]));
	}
	buf_add_byte(&out, '"');
	return from_buf(run, &out);
}

static struct cel_value format_text(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	scoped_buf out = { 0 };
	const char *wrong;

	wrong = cel_format(run, cel_bytes_of(&args[0]), &args[1], &out);
	/* Also after an error, which `||` can swallow. */
	if (!cel_spend(run, out.len / TEXT_PART))
		return cel_out_of_budget();
	return wrong == NULL ? from_buf(run, &out) : cel_failure(run, "%s", wrong);
}

const struct cel_function cel_string_functions[] = {
	{ "contains", ".b(ss)", contains_text },
	{ "startsWith", ".b(ss)", starts_with },
	{ "endsWith", ".b(ss)", ends_with },
	{ "matches", "b(ss) .b(ss)", match_pattern },
	{ "find", ".s(ss)", find_match },
	{ "findAll", ".Ls(ss) .Ls(ssi)", find_all_matches },
	{ "charAt", ".s(si)", char_at },
	{ "indexOf", ".i(ss) .i(ssi) .i(LAA)", index_of },
	{ "lastIndexOf", ".i(ss) .i(ssi) .i(LAA)", last_index_of },
	{ "lowerAscii", ".s(s)", change_case },
	{ "upperAscii", ".s(s)", change_case },
	{ "replace", ".s(sss) .s(sssi)", replace_text },
	{ "split", ".Ls(ss) .Ls(ssi)", split_text },
	{ "substring", ".s(si) .s(sii)", cut_substring },
	{ "trim", ".s(s)", trim_spaces },
	{ "join", ".s(Ls) .s(Lss)", join_texts },
	{ "strings.quote", "s(s)", quote_text },
	{ "format", ".s(sL*)", format_text },
	{ NULL, NULL, NULL },
};
