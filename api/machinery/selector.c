/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: selectors. Label requirements: a=b, a==b, a!=b, a in (b,c), a notin (b,c), a, !a, a>1, a<1.
 * != and notin also match objects without the label. Field requirements: path=value, path!=value,
 * where \ escapes a comma, = or \ in values.
 * Matching of stored bytes is in selector_stored.c.
 */
#include <stdio.h>

#include "api/machinery/metadata.h"
#include "api/machinery/selector_fields.h"
#include "api/machinery/selector_impl.h"
#include "api/machinery/status.h"
#include "base/array.h"
#include "base/limits.h"

/* ---- matching ---- */

static bool has_value(const struct requirement *r, struct bytes value)
{
	size_t low = 0, high = r->value_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int c = bytes_cmp(value, BYTES_STR(r->values[middle]));

		if (c == 0)
			return true;
		if (c < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return false;
}

static bool to_number(struct bytes text, long long *ret)
{
	char copy[24];
	char *end;

	if (text.len == 0 || text.len >= sizeof(copy))
		return false;
	memcpy(copy, text.data, text.len);
	copy[text.len] = '\0';
	*ret = strtoll(copy, &end, 10);
	return *end == '\0';
}

/* value NULL: the label does not exist. */
bool selector_requirement_holds(const struct requirement *r, const struct bytes *value)
{
	long long have;
	long long want;

	switch (r->op) {
	case OP_EQUALS:
	case OP_IN:
		return value != NULL && has_value(r, *value);
	case OP_NOT_EQUALS:
	case OP_NOT_IN:
		return value == NULL || !has_value(r, *value);
	case OP_EXISTS:
		return value != NULL;
	case OP_NOT_EXISTS:
		return value == NULL;
	default:
		if (value == NULL || !to_number(*value, &have) ||
		    !to_number(BYTES_STR(r->values[0]), &want))
			return false;
		return r->op == OP_GREATER ? have > want : have < want;
	}
}

bool selector_match_labels(const struct selector *sel, const struct value *labels)
{
	if (sel == NULL)
		return true;
	if (sel->nothing || sel->fields != NULL)
		return false;
	for (const struct requirement *r = sel->labels; r != NULL; r = r->next) {
		const struct value *v = value_get(labels, r->key);
		struct bytes text = value_bytes(v);

		if (!selector_requirement_holds(r, v == NULL ? NULL : &text))
			return false;
	}
	return true;
}

bool selector_match_value(const struct selector *sel, const struct value *object)
{
	const struct value *labels = metadata_labels(object);

	if (sel == NULL)
		return true;
	if (sel->nothing)
		return false;
	for (const struct requirement *r = sel->labels; r != NULL; r = r->next) {
		const struct value *v = value_get(labels, r->key);
		struct bytes text = value_bytes(v);

		if (!selector_requirement_holds(r, v == NULL ? NULL : &text))
			return false;
	}
	for (const struct requirement *r = sel->fields; r != NULL; r = r->next) {
		char number[24];
		struct bytes text = field_text(object, r->key, number);

		if (!selector_requirement_holds(r, &text))
			return false;
	}
	return true;
}

const char *selector_demanded(const struct selector *sel, const char *field)
{
	for (const struct requirement *r = sel == NULL ? NULL : sel->fields; r != NULL; r = r->next)
		if (r->op == OP_EQUALS && strcmp(r->key, field) == 0)
			return r->values[0];
	return NULL;
}

/* ---- construction ---- */

static struct requirement *requirement_new(struct arena *a, struct bytes key,
					   enum selector_operator op)
{
	struct requirement *r = ARENA_NEW(a, struct requirement);

	r->key = arena_text(a, key);
	r->op = op;
	return r;
}

/* Several values are sorted when all have been added (sort_values). */
static void add_value(struct arena *a, struct requirement *r, struct bytes value)
{
	ARENA_GROW_BY_COUNT(a, r->values, r->value_count);
	r->values[r->value_count++] = arena_text(a, value);
}

static void sort_values(struct requirement *r)
{
	if (r->value_count > 1)
		qsort(r->values, r->value_count, sizeof(*r->values), text_compare);
}

/* Kubernetes does this for a parsed text, but not for a LabelSelector. The values must be sorted. */
static void drop_repeated_values(struct requirement *r)
{
	size_t n = 0;

	for (size_t i = 0; i < r->value_count; i++) {
		if (n == 0 || strcmp(r->values[n - 1], r->values[i]) != 0)
			r->values[n++] = r->values[i];
	}
	r->value_count = n;
}

/* Every requirement is evaluated for each object of a list or watch. */
static struct err *check_count(size_t count)
{
	if (count <= (size_t)LIMIT_SELECTOR_REQUIREMENTS)
		return NULL;
	return err_new(ERR_BAD_REQUEST, "a selector has at most %d requirements",
		       (int)LIMIT_SELECTOR_REQUIREMENTS);
}

static void insert_requirement(struct requirement **list, struct requirement *r)
{
	while (*list != NULL && strcmp((*list)->key, r->key) <= 0)
		list = &(*list)->next;
	r->next = *list;
	*list = r;
}

struct selector *selector_from_map(struct arena *a, const struct value *labels)
{
	struct requirement **end;
	struct selector *sel;
	struct value sorted;

	if (value_count(labels) == 0)
		return NULL;
	sel = ARENA_NEW(a, struct selector);
	end = &sel->labels;
	sorted = value_copy(a, labels);
	value_sort(&sorted);
	for (uint32_t i = 0; i < value_member_count(&sorted); i++) {
		struct requirement *r =
			requirement_new(a, member_key(value_member_at(&sorted, i)), OP_EQUALS);

		add_value(a, r, value_bytes(&value_member_at(&sorted, i)->value));
		*end = r;
		end = &r->next;
	}
	return sel;
}

void selector_format(const struct selector *sel, struct buf *out)
{
	static const char *const words[] = {
		[OP_EQUALS] = "=",       [OP_NOT_EQUALS] = "!=", [OP_IN] = " in ",
		[OP_NOT_IN] = " notin ", [OP_GREATER] = ">",     [OP_LESS] = "<"
	};

	for (const struct requirement *r = sel == NULL ? NULL : sel->labels; r != NULL;
	     r = r->next) {
		bool set = r->op == OP_IN || r->op == OP_NOT_IN;

		if (r != sel->labels)
			buf_add_byte(out, ',');
		if (r->op == OP_NOT_EXISTS)
			buf_add_byte(out, '!');
		buf_add_str(out, r->key);
		if (r->op == OP_EXISTS || r->op == OP_NOT_EXISTS)
			continue;
		buf_add_str(out, words[r->op]);
		if (set)
			buf_add_byte(out, '(');
		for (size_t i = 0; i < r->value_count; i++)
			buf_printf(out, "%s%s", i > 0 ? "," : "", r->values[i]);
		if (set)
			buf_add_byte(out, ')');
	}
}

/* ---- label selector parser ---- */

enum token {
	TOKEN_END,
	TOKEN_WORD,
	TOKEN_COMMA,
	TOKEN_OPEN,
	TOKEN_CLOSE,
	TOKEN_EQUALS,
	TOKEN_DOUBLE_EQUALS,
	TOKEN_NOT_EQUALS,
	TOKEN_NOT,
	TOKEN_GREATER,
	TOKEN_LESS,
	TOKEN_ERROR
};

struct lexer {
	struct arena *arena;
	const char *at;
	enum token token; /* The next token. */
	struct bytes text;
};

static bool is_special(char c)
{
	return c == '\0' || strchr("=!(),><", c) != NULL || c == ' ' || c == '\t' || c == '\r' ||
	       c == '\n';
}

static void next_token(struct lexer *l)
{
	static const struct {
		const char *text;
		enum token token;
	} symbols[] = { { "==", TOKEN_DOUBLE_EQUALS },
			{ "!=", TOKEN_NOT_EQUALS },
			{ "=", TOKEN_EQUALS },
			{ "!", TOKEN_NOT },
			{ "(", TOKEN_OPEN },
			{ ")", TOKEN_CLOSE },
			{ ",", TOKEN_COMMA },
			{ ">", TOKEN_GREATER },
			{ "<", TOKEN_LESS } };
	const char *start;

	while (*l->at == ' ' || *l->at == '\t' || *l->at == '\r' || *l->at == '\n')
		l->at++;
	start = l->at;
	l->token = TOKEN_END;
	if (*l->at != '\0') {
		l->token = TOKEN_WORD;
		for (size_t i = 0; i < ARRAY_SIZE(symbols) && l->token == TOKEN_WORD; i++) {
			if (strncmp(l->at, symbols[i].text, strlen(symbols[i].text)) == 0) {
				l->token = symbols[i].token;
				l->at += strlen(symbols[i].text);
			}
		}
		while (l->token == TOKEN_WORD && !is_special(*l->at))
			l->at++;
	}
	l->text = BYTES(start, (size_t)(l->at - start));
}

static struct err *unexpected_token(const struct lexer *l, const char *expected)
{
	return err_new(ERR_BAD_REQUEST, "found '%.*s', expected: %s", BYTES_ARGS(l->text),
		       expected);
}

static bool is_alnum(uint8_t c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/* ([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9] */
static bool is_name(struct bytes b)
{
	if (b.len == 0 || !is_alnum(b.data[0]) || !is_alnum(b.data[b.len - 1]))
		return false;
	for (size_t i = 0; i < b.len; i++)
		if (!is_alnum(b.data[i]) && b.data[i] != '-' && b.data[i] != '_' &&
		    b.data[i] != '.')
			return false;
	return true;
}

#define NAME_TEXT                                                                                  \
	"must consist of alphanumeric characters, '-', '_' or '.', and must start and end with "   \
	"an alphanumeric character (e.g. 'MyName',  or "                                           \
	"'my.name',  or '123-abc', regex used for validation is "                                  \
	"'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"

#define PREFIX_TEXT                                                                                \
	"a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' "  \
	"or '.', and must start and end with an alphanumeric character (e.g. 'example.com', "      \
	"regex used for validation is "                                                            \
	"'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"

/* [a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)* */
static bool is_subdomain(struct bytes b)
{
	bool may_end = false; /* The previous character was a letter or digit. */

	for (size_t i = 0; i < b.len; i++) {
		uint8_t c = b.data[i];
		bool inner = is_alnum(c) && (c < 'A' || c > 'Z');

		if (!inner && (c != '-' || (!may_end && (i == 0 || b.data[i - 1] == '.'))) &&
		    (c != '.' || !may_end))
			return false;
		may_end = inner;
	}
	return may_end;
}

static void add_part_error(struct buf *out, const char *part, const char *text)
{
	buf_printf(out, "%s%s part %s", out->len > 0 ? "; " : "", part, text);
}

static struct err *check_key(struct arena *a, struct bytes key)
{
	const uint8_t *slash = memchr(key.data, '/', key.len);
	struct bytes name =
		slash == NULL ? key : BYTES(slash + 1, key.len - (size_t)(slash + 1 - key.data));
	scoped_buf detail = { 0 };

	if (slash != NULL && memchr(name.data, '/', name.len) != NULL) {
		buf_add_str(&detail, "a valid label key " NAME_TEXT
				     " with an optional DNS subdomain prefix and '/' (e.g. "
				     "'example.com/MyName')");
	} else {
		if (slash == key.data)
			add_part_error(&detail, "prefix", "must be non-empty");
		else if (slash != NULL && slash - key.data > 253)
			add_part_error(&detail, "prefix", "must be no more than 253 characters");
		else if (slash != NULL &&
			 !is_subdomain(BYTES(key.data, (size_t)(slash - key.data))))
			add_part_error(&detail, "prefix", PREFIX_TEXT);
		if (name.len == 0)
			add_part_error(&detail, "name", "must be non-empty");
		else if (name.len > 63)
			add_part_error(&detail, "name", "must be no more than 63 bytes");
		if (!is_name(name))
			add_part_error(&detail, "name", NAME_TEXT);
	}
	if (detail.len == 0)
		return NULL;
	return err_new(ERR_BAD_REQUEST, "<nil>: Invalid value: %s: %.*s", go_quoted(a, key),
		       BYTES_ARGS(detail));
}

static struct err *check_value(struct arena *a, const struct requirement *r)
{
	for (size_t i = 0; i < r->value_count; i++) {
		struct bytes v = BYTES_STR(r->values[i]);
		const char *detail = NULL;

		if (v.len > 63)
			detail = "must be no more than 63 bytes";
		else if (v.len > 0 && !is_name(v))
			detail = "a valid label must be an empty string or consist of alphanumeric "
				 "characters, '-', '_' or '.', and must start and "
				 "end with an alphanumeric character (e.g. 'MyValue',  or "
				 "'my_value',  or '12345', regex used for validation is "
				 "'(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')";
		if (detail != NULL)
			return err_new(ERR_BAD_REQUEST, "values[%zu][%s]: Invalid value: %s: %s", i,
				       r->key, go_quoted(a, v), detail);
	}
	return NULL;
}

static void prepend_requirement(struct requirement **list, struct requirement *r)
{
	r->next = *list;
	*list = r;
}

static struct err *read_label_selector(struct arena *a, const struct value *v,
				       void (*add)(struct requirement **list,
						   struct requirement *r),
				       struct selector **ret)
{
	static const struct {
		const char *name;
		enum selector_operator op;
	} operators[] = { { "In", OP_IN },
			  { "NotIn", OP_NOT_IN },
			  { "Exists", OP_EXISTS },
			  { "DoesNotExist", OP_NOT_EXISTS } };
	const struct value *expressions = value_get(v, "matchExpressions");
	struct selector *sel = selector_from_map(a, value_get(v, "matchLabels"));

	if (sel == NULL && (v == NULL || v->type != VALUE_OBJECT || value_count(expressions) > 0))
		sel = ARENA_NEW(a, struct selector);
	if (v == NULL || v->type != VALUE_OBJECT)
		sel->nothing = true;
	for (uint32_t i = 0; i < value_item_count(expressions); i++) {
		const struct value *one = value_item(expressions, i);
		const struct value *values = value_get(one, "values");
		struct requirement *r;
		size_t known = 0;

		while (known < ARRAY_SIZE(operators) &&
		       !value_is(value_get(one, "operator"), operators[known].name))
			known++;
		if (known == ARRAY_SIZE(operators))
			return err_new(ERR_INVALID, "\"%s\" is not a valid label selector operator",
				       value_get_cstr(a, one, "operator"));
		r = requirement_new(a, value_get_bytes(one, "key"), operators[known].op);
		for (uint32_t j = 0; j < value_item_count(values); j++)
			add_value(a, r, value_bytes(value_item(values, j)));
		sort_values(r);
		if ((r->op == OP_IN || r->op == OP_NOT_IN) && r->value_count == 0)
			return err_new(ERR_INVALID, "values: Invalid value: []: for 'in', 'notin' "
						    "operators, values set can't be empty");
		if ((r->op == OP_EXISTS || r->op == OP_NOT_EXISTS) && r->value_count > 0)
			return err_new(ERR_INVALID, "values: Invalid value: values set must be "
						    "empty for exists and does not exist");
		add(&sel->labels, r);
	}
	for (const struct requirement *r = sel == NULL ? NULL : sel->labels; r != NULL;
	     r = r->next) {
		TRY(check_key(a, BYTES_STR(r->key)));
		TRY(check_value(a, r));
	}
	*ret = sel;
	return NULL;
}

struct err *selector_from_value(struct arena *a, const struct value *v, struct selector **ret)
{
	TRY(check_count(value_count(value_get(v, "matchExpressions"))));
	return read_label_selector(a, v, insert_requirement, ret);
}

struct err *selector_of_guard(struct arena *a, const struct value *v, struct selector **ret)
{
	return read_label_selector(a, v, prepend_requirement, ret);
}

static struct err *parse_operator(struct lexer *l, enum selector_operator *ret)
{
	switch (l->token) {
	case TOKEN_EQUALS:
	case TOKEN_DOUBLE_EQUALS:
		*ret = OP_EQUALS;
		break;
	case TOKEN_NOT_EQUALS:
		*ret = OP_NOT_EQUALS;
		break;
	case TOKEN_GREATER:
		*ret = OP_GREATER;
		break;
	case TOKEN_LESS:
		*ret = OP_LESS;
		break;
	default:
		if (bytes_eq_str(l->text, "in"))
			*ret = OP_IN;
		else if (bytes_eq_str(l->text, "notin"))
			*ret = OP_NOT_IN;
		else
			return unexpected_token(l, "in, notin, =, ==, !=, gt, lt");
	}
	next_token(l);
	return NULL;
}

static struct err *parse_set(struct lexer *l, struct requirement *r)
{
	bool after_comma = true, first = true;

	if (l->token != TOKEN_OPEN)
		return err_new(ERR_BAD_REQUEST, "found '%.*s' expected: '('", BYTES_ARGS(l->text));
	next_token(l);
	if (l->token == TOKEN_CLOSE) {
		add_value(l->arena, r, BYTES("", 0));
		next_token(l);
		return NULL;
	}
	for (;;) {
		switch (l->token) {
		case TOKEN_WORD:
			if (!after_comma)
				return unexpected_token(l, "',' or ')'");
			add_value(l->arena, r, l->text);
			after_comma = false;
			break;
		case TOKEN_COMMA:
			if (after_comma)
				add_value(l->arena, r, BYTES("", 0));
			after_comma = true;
			break;
		case TOKEN_CLOSE:
			if (after_comma)
				add_value(l->arena, r, BYTES("", 0));
			next_token(l);
			return NULL;
		default:
			return unexpected_token(l, !after_comma ? "',' or ')'"
						   : first      ? "',', ')' or identifier"
								: "',', or identifier");
		}
		first = false;
		next_token(l);
	}
}

static struct err *parse_requirement(struct lexer *l, struct selector *sel)
{
	struct requirement *r = requirement_new(l->arena, BYTES("", 0), OP_EXISTS);
	bool negated = l->token == TOKEN_NOT;
	long long n;

	if (negated)
		next_token(l);
	if (l->token != TOKEN_WORD)
		return unexpected_token(l, "identifier");
	TRY(check_key(l->arena, l->text));
	r->key = arena_text(l->arena, l->text);
	next_token(l);
	r->op = negated ? OP_NOT_EXISTS : OP_EXISTS;
	if (!negated && l->token != TOKEN_END && l->token != TOKEN_COMMA) {
		TRY(parse_operator(l, &r->op));
		if (r->op == OP_IN || r->op == OP_NOT_IN) {
			TRY(parse_set(l, r));
			sort_values(r);
			drop_repeated_values(r);
		} else if (l->token == TOKEN_END || l->token == TOKEN_COMMA) {
			add_value(l->arena, r, BYTES("", 0));
		} else if (l->token == TOKEN_WORD) {
			add_value(l->arena, r, l->text);
			next_token(l);
		} else {
			return unexpected_token(l, "identifier");
		}
		TRY(check_value(l->arena, r));
		if ((r->op == OP_GREATER || r->op == OP_LESS) &&
		    !to_number(BYTES_STR(r->values[0]), &n))
			return err_new(ERR_BAD_REQUEST,
				       "values[0]: Invalid value: %s: for 'Gt', 'Lt' operators, "
				       "the value must be an integer",
				       go_quoted(l->arena, BYTES_STR(r->values[0])));
	}
	insert_requirement(&sel->labels, r);
	return NULL;
}

static struct err *parse_labels(struct arena *a, const char *text, struct selector *sel)
{
	struct lexer l = { .arena = a, .at = text };
	size_t count = 0;
	struct err *e;

	next_token(&l);
	while (l.token != TOKEN_END) {
		TRY(check_count(++count));
		if (l.token != TOKEN_WORD && l.token != TOKEN_NOT)
			return unexpected_token(&l, "!, identifier, or 'end of string'");
		e = parse_requirement(&l, sel);
		if (e != NULL)
			return err_wrap(e, "unable to parse requirement");
		if (l.token == TOKEN_END)
			break;
		if (l.token != TOKEN_COMMA)
			return unexpected_token(&l, "',' or 'end of string'");
		next_token(&l);
		if (l.token != TOKEN_WORD && l.token != TOKEN_NOT)
			return unexpected_token(&l, "identifier after ','");
	}
	return NULL;
}

struct err *selector_parse_labels(struct arena *a, const char *text, struct selector **ret)
{
	struct selector *sel = ARENA_NEW(a, struct selector);

	TRY(parse_labels(a, text == NULL ? "" : text, sel));
	*ret = sel->labels == NULL ? NULL : sel;
	return NULL;
}

/* ---- field selector parser ---- */

/* Reads a term up to an unescaped comma and removes the escapes. *ret_op points to the operator in
 * it. */
static struct err *parse_term(struct arena *a, const char **at, struct bytes *ret_key,
			      enum selector_operator *ret_op, struct bytes *ret_value)
{
	const char *start = *at;
	const char *p = start;
	scoped_buf value = { 0 };

	while (*p != '\0' && *p != ',' && *p != '=' && !(p[0] == '!' && p[1] == '='))
		p++;
	*ret_key = BYTES(start, (size_t)(p - start));
	if (*p != '=' && *p != '!') {
		while (*p != '\0' && *p != ',')
			p++;
		return err_new(ERR_BAD_REQUEST, "invalid selector: '%.*s'; can't understand '%.*s'",
			       (int)strlen(start), start, (int)(p - start), start);
	}
	*ret_op = *p == '!' ? OP_NOT_EQUALS : OP_EQUALS;
	p += *p == '!' || p[1] == '=' ? 2 : 1;
	for (; *p != '\0' && *p != ','; p++) {
		if (*p == '\\') {
			p++;
			if (*p != ',' && *p != '=' && *p != '\\')
				return err_new(
					ERR_BAD_REQUEST,
					"invalid field selector: invalid escape sequence: \\%c",
					*p);
		} else if (*p == '=') {
			return err_new(ERR_BAD_REQUEST,
				       "invalid field selector: unescaped character in value: 61");
		}
		buf_add_byte(&value, (uint8_t)*p);
	}
	*ret_value = BYTES(arena_dup(a, value.data, value.len), value.len);
	*at = *p == ',' ? p + 1 : p;
	return NULL;
}

/* s NULL: allow any field. */
static struct err *parse_fields(struct arena *a, const struct schema *s,
				const struct schema_kind *k, const char *text, struct selector *sel)
{
	size_t count = 0;

	while (*text != '\0') {
		struct requirement *r;
		struct bytes key;
		struct bytes value = { 0 };
		enum selector_operator op = OP_EQUALS;

		if (*text == ',') {
			text++;
			continue;
		}
		TRY(check_count(++count));
		TRY(parse_term(a, &text, &key, &op, &value));
		r = requirement_new(a, key, op);
		add_value(a, r, value);
		if (s != NULL) {
			TRY(field_check(s, k, r->key));
			r->path = field_wire_path(a, s, k, r->key);
		}
		insert_requirement(&sel->fields, r);
	}
	return NULL;
}

struct err *selector_parse_fields(struct arena *a, const char *text, struct selector **ret)
{
	struct selector *sel = ARENA_NEW(a, struct selector);

	TRY(parse_fields(a, NULL, NULL, text, sel));
	*ret = sel->fields == NULL ? NULL : sel;
	return NULL;
}

struct err *selector_parse(struct arena *a, const struct schema *s, const struct schema_kind *k,
			   const char *labels, const char *fields, const char *ns,
			   struct selector **ret)
{
	struct selector *sel = ARENA_NEW(a, struct selector);
	struct err *e;

	e = parse_labels(a, labels == NULL ? "" : labels, sel);
	if (e != NULL)
		return e;
	TRY(parse_fields(a, s, k, fields == NULL ? "" : fields, sel));
	*ret = sel->labels == NULL && sel->fields == NULL ? NULL : sel;
	return NULL;
}
