/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod doctor` collects facts, judges them and prints the findings. [fields: unchecked] */
#include <unistd.h>

#include "cli/doctor/collect.h"
#include "cli/doctor/space.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"
#include "health/health.h"

#define PER_SUBJECT_MAX 10
#define EFFECTS_MAX     10

static void add_headline(struct listing *l, const char *level, const struct value *finding)
{
	struct arena *a = l->a;
	const char *where = health_join_names(a, value_get(finding, "where"));

	LISTING_ROW(l, level, value_get_cstr(a, finding, "subject"),
		    arena_printf(a, "%s%s%s", where, where[0] != '\0' ? ": " : "",
				 value_get_cstr(a, finding, "text")));
}

static void add_rows(struct listing *l, const struct value *finding)
{
	struct arena *a = l->a;

	add_headline(l, value_get_cstr(a, finding, "level"), finding);
	for (char *rest = value_get_cstr(a, finding, "detail"); rest != NULL && rest[0] != '\0';)
		LISTING_ROW(l, "", "", strsep(&rest, "\n"));
	LISTING_ROW(l, "", "", arena_printf(a, "-> %s", value_get_cstr(a, finding, "advice")));
}

static void print_findings(struct call *call, const struct findings *found, struct value space)
{
	struct value report = findings_report(call->a, found), counts = value_object();
	struct listing l = { .a = call->a };
	size_t hidden = 0, effects = 0;

	VALUE_FOR(finding, value_get(&report, "findings")) {
		const char *subject = value_get_cstr(call->a, finding, "subject");
		const int64_t count = value_integer(value_get(&counts, subject));

		value_set(call->a, &counts, subject, value_int(count + 1));
		call->status |= value_is(value_get(finding, "level"), "error");
		if (count < PER_SUBJECT_MAX)
			add_rows(&l, finding);
		else
			hidden++;
	}
	VALUE_FOR(effect, value_get(&report, "effects")) {
		if (effects++ < EFFECTS_MAX)
			add_headline(&l, "effect", effect);
		else
			hidden++;
	}
	VALUE_FOR(gap, value_get(&report, "skipped"))
		add_rows(&l, gap);
	if (hidden > 0)
		listing_note(&l, arena_printf(call->a, "'-o json' shows %zu more", hidden));
	value_set(call->a, &report, "space", space);
	if (!call_wants_json(call))
		doctor_print_space(call->a, &space);
	if (counts.len == 0 && !call_wants_json(call))
		progress("no problem found");
	listing_print_as(&l, call_wants_json(call), report);
}

/* A node has no access to the cluster, but its files and logs may show why it is not a part of it. */
static bool knows_only_this_machine(const struct value *facts)
{
	return geteuid() == 0 && value_get(facts, "local") != NULL &&
	       value_get(facts, "status") == NULL;
}

struct err *run_doctor(struct call *call)
{
	struct value facts;
	struct findings found;
	struct err *e = doctor_collect(call, false, &facts, &found);

	if (e != NULL && !knows_only_this_machine(&facts))
		return e;
	if (e == NULL || findings_count(&found, FINDING_ERROR) > 0)
		print_findings(call, &found, doctor_list_space(call->a, &facts));
	return e;
}
