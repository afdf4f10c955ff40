/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation rules in the schema of a definition. Errors print a rule as Kubernetes does, in
 * its internal form.
 */
#include "api/server/strategy/apiextensions/custom_expressions.h"

#include "api/machinery/custom/custom_rules.h"
#include "api/machinery/codec/json.h"
#include "api/server/strategy/rules.h"

#define RULES "x-kubernetes-validations"

/* Ignores leading and trailing white space. */
static bool has_line_break(struct bytes t)
{
	t = bytes_trim(t, WHITE_SPACE);
	return t.len > 0 &&
	       (memchr(t.data, '\n', t.len) != NULL || memchr(t.data, '\r', t.len) != NULL);
}

static void check_texts(struct field_errors *e, const struct field_path *path,
			const struct value *rule)
{
	static const char *const reasons[] = { "FieldValueDuplicate", "FieldValueForbidden",
					       "FieldValueInvalid", "FieldValueRequired", NULL };
	const struct value *message = value_get(rule, "message"),
			   *expression = value_get(rule, "messageExpression"),
			   *reason = value_get(rule, "reason"),
			   *field = value_get(rule, "fieldPath");
	struct bytes text = value_get_bytes(rule, "rule"), explanation = value_bytes(message);

	if (text_is_blank(text))
		bad_required(e, IN(path, "rule"), "rule is not specified");
	else if (explanation.len > 0 && text_is_blank(explanation))
		bad_value(e, IN(path, "message"), message, "must be non-empty if specified");
	else if (has_line_break(explanation))
		bad_value(e, IN(path, "message"), message, "must not contain line breaks");
	else if (has_line_break(text) && explanation.len == 0)
		bad_required(e, IN(path, "message"),
			     "message must be specified if rule contains line breaks");
	if (!value_empty(expression) && text_is_blank(value_bytes(expression)))
		bad_required(e, IN(path, "messageExpression"),
			     "messageExpression must be non-empty if specified");
	if (reason != NULL && !text_in(value_bytes(reason), reasons))
		bad_unsupported(e, IN(path, "reason"), reason, reasons);
	if (!value_empty(field) && text_is_blank(value_bytes(field)))
		bad_value(e, IN(path, "fieldPath"), field, "must be non-empty if specified");
}

void check_rule_texts(struct field_errors *e, const struct field_path *path,
		      const struct value *schema)
{
	const struct value *rules = value_get(schema, RULES);

	for (size_t i = 0; i < value_count(rules); i++)
		check_texts(e, AT(IN(path, RULES), i), value_at(rules, i));
}

/* ---- compile errors ---- */

/* Go's encoder escapes <, > and &. */
static void add_text(struct buf *out, const char *name, const char *text)
{
	const struct value v = value_str(text);
	scoped_buf json = { 0 };

	buf_printf(out, "\"%s\":", name);
	json_write(&json, &v);
	for (size_t i = 0; i < json.len; i++) {
		uint8_t c = json.data[i];

		if (c == '<' || c == '>' || c == '&')
			buf_printf(out, "\\u%04x", c);
		else
			buf_add_byte(out, c);
	}
}

static const char *print_rule(struct arena *a, const struct structural_rule *r)
{
	scoped_buf out = { 0 };

	buf_add_byte(&out, '{');
	add_text(&out, "Rule", r->rule);
	buf_add_byte(&out, ',');
	add_text(&out, "Message", r->message);
	buf_add_byte(&out, ',');
	add_text(&out, "MessageExpression", r->message_expression);
	buf_add_byte(&out, ',');
	if (r->reason == NULL)
		buf_add_str(&out, "\"Reason\":null");
	else
		add_text(&out, "Reason", r->reason);
	buf_add_byte(&out, ',');
	add_text(&out, "FieldPath", r->field_path);
	buf_printf(&out, ",\"OptionalOldSelf\":%s}", r->optional_old_self ? "true" : "null");
	return arena_text(a, buf_bytes(&out));
}

static void on_finding(void *data, const struct rule_finding *f)
{
	struct field_errors *e = data;
	const char *path = path_child(e->arena, f->path, RULES), *value, *member = f->member;

	if (strcmp(member, "total") == 0) {
		field_forbidden(e, f->path, "%s", f->text);
		return;
	}
	if (f->rule == NULL) {
		field_internal(e, path, f->text);
		return;
	}
	path = path_index(e->arena, path, f->index);
	if (strcmp(member, "cost") == 0 || strcmp(member, "messageCost") == 0) {
		member = strcmp(member, "cost") == 0 ? "rule" : "messageExpression";
		field_forbidden(e, path_child(e->arena, path, member), "%s", f->text);
		return;
	}
	value = print_rule(e->arena, f->rule);
	if (strcmp(member, "oldSelf") == 0) {
		member = "rule";
		value = go_quoted(e->arena, BYTES_STR(f->rule->rule));
	} else if (strcmp(member, "fieldPath") == 0) {
		value = go_quoted(e->arena, BYTES_STR(f->rule->field_path));
	} else if (strcmp(member, "optionalOldSelf") == 0) {
		value = f->rule->optional_old_self ? "true" : "false";
	}
	field_error_add(e, FIELD_ERROR_INVALID, path_child(e->arena, path, member), value, f->text);
}

void check_rules(struct field_errors *e, const char *path, struct structural_set *set,
		 const struct structural *root)
{
	custom_rules_compile(set, root, path, on_finding, e);
}
