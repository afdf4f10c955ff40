/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the judges on the facts of a case, and on variants in which one value has another type. */
#include "tests/unit/daemon/health_cases.h"

#include <ctype.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "health/health.h"
#include "health/examine/plan.h"
#include "tests/lib/test.h"

struct value health_case_parse(struct arena *a, const char *members)
{
	const char *text = arena_printf(a, "{%s}", members);
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(text), &v));
	json_numbers(&v);
	return v;
}

static void add_defaults(struct arena *a, struct value *facts)
{
	value_set(a, facts, "nowMs", value_int(3600000));
	value_set(a, facts, "graceMs", value_int(60000));
	if (value_get(facts, "status") == NULL)
		value_set(a, facts, "status", health_case_parse(a, "hasLeader: true"));
}

const char *health_case_summarize(struct arena *a, struct value facts, const char *words)
{
	static const char *const lists[] = { "findings", "effects", "skipped" };
	const char *text = "", *json;
	struct findings found;
	struct value report;

	add_defaults(a, &facts);
	found = health_judge(a, &facts);
	report = findings_report(a, &found);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(f, value_get(&report, lists[i])) {
			CHECK(!value_empty(value_get(f, "advice")));
			text = arena_printf(a, "%s%s%s %s %s", text, text[0] != '\0' ? "; " : "",
					    i == 1 ? "effect" : value_get_cstr(a, f, "level"),
					    value_get_cstr(a, f, "subject"),
					    health_join_names(a, value_get(f, "where")));
		}
	json = arena_json_text(a, &report);
	return words == NULL || strstr(json, words) != NULL ? text : json;
}

/* Agents and users write the facts, and a master must survive whatever they write. */
static void try_other_types(const struct value *facts, struct value *part)
{
	const struct value others[] = { value_null(), value_int(INT64_MIN), value_str("%s"),
					value_list(), value_object() };
	const struct value original = *part;

	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		scoped_arena a = { 0 };
		struct findings found;

		*part = others[i];
		found = health_judge(&a, facts);
		CHECK_INT(findings_report(&a, &found).len, 3);
		(void)health_plan_probes(&a, facts, HEALTH_DOCTOR);
		(void)health_plan_trials(&a, facts);
		(void)health_plan_deletions(&a, facts);
		(void)health_plan_secrets(&a, facts);
		(void)health_plan_logs(&a, facts);
	}
	*part = original;
	for (size_t i = 0; i < value_item_count(part); i++)
		try_other_types(facts, value_item(part, i));
	for (size_t i = 0; i < value_member_count(part); i++)
		try_other_types(facts, &value_member_at(part, i)->value);
}

static bool is_in_word(char c)
{
	return isalnum((unsigned char)c) || (c != '\0' && strchr("-_.\\", c) != NULL);
}

/* The cases name namespaces, objects, containers and images by these letters. */
static const char *rename_objects(struct arena *a, const char *text, const char *name)
{
	scoped_buf out = { 0 };

	for (const char *at = text; *at != '\0'; at++) {
		/* As in "pod's" and "node(s)". */
		const bool is_ending =
			at > text + 1 && strchr("'(", at[-1]) != NULL && is_in_word(at[-2]);

		if (strchr("cdikpsvx", *at) == NULL || is_ending || is_in_word(at[1]) ||
		    (at > text && is_in_word(at[-1])))
			buf_add_byte(&out, (uint8_t)*at);
		else if (strchr("isx", *at) != NULL)
			buf_add_str(&out, name);
		else /* It may be of the same kind as another one. */
			buf_printf(&out, "%c-%s", *at, name);
	}
	return arena_text(a, buf_bytes(&out));
}

static const char *print_findings(struct arena *a, const char *members)
{
	struct value facts = health_case_parse(a, members);
	struct findings found;
	const char *text = "";

	add_defaults(a, &facts);
	found = health_judge(a, &facts);
	for (size_t i = 0; i < found.count; i++) {
		const struct finding *f = &found.items[i];

		text = arena_printf(a, "%s%s %d %d: %s -> %s\n", text, finding_key(a, f), f->level,
				    f->is_effect, f->text, f->advice);
	}
	return text;
}

/* Names that are also words of errors must change no finding. */
static void try_other_names(const char *facts, struct buf *wrong)
{
	static const char *const names[] = { "proxy", "quota", "certificate" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		scoped_arena a = { 0 };
		const char *wanted = rename_objects(&a, print_findings(&a, facts), names[i]);
		const char *found = print_findings(&a, rename_objects(&a, facts, names[i]));

		/* The fixed texts have such letters too, as the unit in "5 s". */
		if (strcmp(rename_objects(&a, found, names[i]), wanted) != 0)
			buf_printf(wrong, "renamed: '%s' instead of '%s'\n", found, wanted);
	}
}

void health_cases_check(const struct health_case *cases, size_t count)
{
	scoped_buf wrong = { 0 };

	for (const struct health_case *c = cases; c < cases + count; c++) {
		scoped_arena a = { 0 };
		struct value facts = health_case_parse(&a, c->facts);
		const char *found;

		add_defaults(&a, &facts);
		found = health_case_summarize(&a, facts, c->words);
		if (strcmp(found, c->findings) != 0)
			buf_printf(&wrong, "case %td: '%s' instead of '%s'\n", c - cases, found,
				   c->findings);
		try_other_names(c->facts, &wrong);
		health_check_secrecy(&facts, &wrong);
		for (size_t i = 0; i < value_member_count(&facts); i++)
			try_other_types(&facts, &value_member_at(&facts, i)->value);
	}
	buf_add_byte(&wrong, '\0');
	CHECK_STR((const char *)wrong.data, "");
}
