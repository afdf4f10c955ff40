/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod doctor` collects facts, judges them and prints the findings. [fields: unchecked] */
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/text_format.h"
#include "api/server/state/health_report.h"
#include "cli/client/find.h"
#include "cli/doctor/collect.h"
#include "cli/doctor/losses.h"
#include "cli/doctor/space.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"
#include "health/health.h"

#define PER_SUBJECT_MAX 10
#define EFFECTS_MAX     10
#define REPORT_WAIT_MS  120000
#define REPORT_PAUSE_MS 300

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

/* `facts` is NULL if a master has judged. */
static void print_findings(struct call *call, struct value report, const struct value *facts)
{
	const struct value space = doctor_list_space(call->a, facts),
			   losses = doctor_list_losses(call->a, facts);
	struct value counts = value_object();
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
	value_set(call->a, &report, "losses", losses);
	if (!call_wants_json(call)) {
		doctor_print_space(call->a, &space);
		doctor_print_losses(call->a, &losses);
	}
	if (counts.len == 0 && effects == 0 && !call_wants_json(call))
		progress("no problem found");
	listing_print_as(&l, call_wants_json(call), report);
}

/* A node has no access to the cluster, but its files and logs may show why it is not a part of it. */
static bool knows_only_this_machine(const struct value *facts)
{
	return geteuid() == 0 && value_get(facts, "local") != NULL &&
	       value_get(facts, "status") == NULL;
}

/* A master answers with its last report, and only then judges again. */
static struct err *await_report(struct call *call, const struct request_target *api, const char *ns,
				struct value *ret)
{
	const char *path = arena_printf(call->a, HEALTH_OBJECTS_PATH "?namespace=%s", ns);
	const char *next = arena_printf(call->a, "%s&probe=true", path);
	struct wait wait = { REPORT_WAIT_MS, REPORT_PAUSE_MS, "the master's examination" };

	do {
		struct err *e;

		do
			e = request_api(api, "GET", next, NULL, call->a, ret);
		while (e != NULL && e->code == ERR_TOO_MANY_REQUESTS && wait_retry(&wait, e));
		TRY(e);
		if (value_true(value_get(ret, "isCurrent")))
			return NULL;
		next = path;
	} while (wait_again(&wait));
	if (value_get(ret, "findings") == NULL)
		return err_new(ERR_TIMEOUT, "the master has not finished its examination");
	progress(
		"warning: the master has not finished its examination, so findings may be missing");
	return NULL;
}

static struct err *show_namespace(struct call *call, const char *ns)
{
	scoped_masters masters = { 0 };
	scoped_err struct err *e = NULL;
	struct request_target api;
	struct value report;

	if (!format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(ns)))
		return err_new(ERR_BAD_REQUEST, "'%s' is not a valid namespace", ns);
	TRY(masters_find(call, &masters));
	TRY(masters_open_rest(&masters, &api));
	/* A misspelt namespace would have no problem. Not every user may read it. */
	e = request_api(&api, "GET", arena_printf(call->a, "/api/v1/namespaces/%s", ns), NULL,
			call->a, &report);
	if (e != NULL && e->code == ERR_NOT_FOUND)
		return err_copy(e);
	err_free(e);
	e = await_report(call, &api, ns, &report);
	if (e != NULL && e->code == ERR_FORBIDDEN)
		return err_new(e->code, "you may list no objects in the namespace %s", ns);
	if (e != NULL)
		return err_copy(e);
	json_numbers(&report);
	print_findings(call, report, NULL);
	if (!call_wants_json(call))
		progress("changes of the last two minutes may not show yet");
	return NULL;
}

static bool is_status_forbidden(const struct call *call)
{
	scoped_masters masters = { 0 };
	scoped_err struct err *e = masters_find(call, &masters);
	struct request_target api;

	if (e == NULL)
		e = masters_open_api(&masters, &api);
	return e != NULL && e->code == ERR_FORBIDDEN;
}

struct err *run_doctor(struct call *call)
{
	struct value facts;
	struct findings found;
	struct err *e;

	if (call_has(call, "namespace"))
		return show_namespace(call, call_text(call, "namespace"));
	e = doctor_collect(call, false, &facts, &found);
	if (e != NULL && e->code == ERR_UNAVAILABLE && is_status_forbidden(call)) {
		const char *ns = masters_context_namespace(call);

		if (ns[0] != '\0') {
			err_free(e);
			progress(
				"you may not examine the cluster, so this is only the namespace %s",
				terminal_printable(call->a, ns));
			return show_namespace(call, ns);
		}
		e = err_wrap(e, "without an administrator's rights, use '--namespace'");
	}
	if (e != NULL && !knows_only_this_machine(&facts))
		return e;
	if (e == NULL || findings_count(&found, FINDING_ERROR) > 0)
		print_findings(call, findings_report(call->a, &found), &facts);
	return e;
}
