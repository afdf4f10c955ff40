/* SPDX-License-Identifier: Apache-2.0 */
/* io: `tripod check` prints what prevents or endangers the operation of a machine, and what to do. */
#include "cli/check/check.h"

#include "api/machinery/tripod/test_pod.h"
#include "cli/cis/survey.h"
#include "cli/grammar/call.h"
#include "cli/host/options.h"
#include "daemon/client/terminal.h"
#include "cli/output/listing.h"

#define WITHOUT_MASTER_MS 5000 /* New pods may wait for a master. */

static void print_findings(struct check *c, bool json)
{
	struct arena *a = &c->arena;
	struct listing l = { .a = a };

	for (const struct finding *f = c->findings; f < c->findings + c->count; f++) {
		char *lines = arena_strdup(a, f->text);

		LISTING_ROW(&l, finding_level_name(f->level), f->subject, strsep(&lines, "\n"));
		while (lines != NULL)
			LISTING_ROW(&l, "", "", strsep(&lines, "\n"));
		if (f->advice[0] != '\0')
			LISTING_ROW(&l, "", "", arena_printf(a, "-> %s", f->advice));
	}
	listing_print_as(&l, json, OBJECT_OF(a, { "findings", check_describe(a, c) }));
}

static int find_worst(const struct check *c)
{
	enum finding_level worst = FINDING_OK;

	for (size_t i = 0; i < c->count; i++)
		worst = max(worst, c->findings[i].level);
	return (int)worst;
}

/* Returns the exit status. */
static int report_health(struct check *c, bool json)
{
	scoped_err struct err *fetch_error = check_fetch_node(c);

	check_machine(c);
	check_crashes(c);
	/* After an error, the pod would only wait for the same cause. */
	if (c->agent != NULL && find_worst(c) != FINDING_ERROR && check_is_running(c->agent_file))
		check_test_pod(c, fetch_error == NULL ? TEST_POD_LIMIT_MS : WITHOUT_MASTER_MS);
	check_certificates(c);
	check_masters(c);
	check_node(c, fetch_error);
	check_tunnel(c);
	print_findings(c, json);
	return find_worst(c) == FINDING_ERROR ? 1 : 0;
}

struct err *run_check(struct call *call)
{
	struct check c = { .master_file = installation_file_of_call(call, "master"),
			   .agent_file = installation_file_of_call(call, "agent") };
	struct err *e = NULL;

	check_load(&c);
	if (call_has(call, "security"))
		e = survey_run(&c, call_wants_json(call), &call->status);
	else
		call->status = report_health(&c, call_wants_json(call));
	check_deinit(&c);
	return e;
}
