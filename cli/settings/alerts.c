/* SPDX-License-Identifier: Apache-2.0 */
/* io: `tripod alerts`, which asks the notifier of each master. [fields: unchecked] */
#include "api/server/settings/alerts.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"
#include "cli/settings/settings.h"

#define TEST_MS 60000
#define POLL_MS 100

static struct err *ask_master(struct settings_run *r, size_t i, const char *verb, struct value *ret)
{
	const struct value body = OBJECT_OF(r->a, { ALERTS_SETTING, value_str(verb) });

	if (value_get(&r->before, ALERTS_SETTING) == NULL)
		return err_new(ERR_CONFLICT, "alerts are off: see 'tripod help alerts test'");
	TRY(err_wrap(request_api(&r->masters.targets[i], "POST", CLUSTER_SETTINGS_PATH, &body, r->a,
				 ret),
		     "%s", r->masters.names[i]));
	json_numbers(ret);
	return NULL;
}

static void print_alerts(struct settings_run *r, struct value *alerts)
{
	struct value rows = value_list();
	struct listing l = { r->a, ".?." };

	value_sort(alerts);
	LISTING_ROW(&l, "ALERT", "SINCE", "SUMMARY");
	for (size_t i = 0; i < value_member_count(alerts); i++) {
		const struct member *m = value_member_at(alerts, i);
		char *subject = arena_text(r->a, member_key(m));
		const char *name = strsep(&subject, " ");
		const char *since =
			arena_time_text(r->a, value_integer(value_get(&m->value, "since")));
		const char *summary = value_get_cstr(r->a, &m->value, "summary");

		LISTING_ROW(&l, name, since, summary);
		value_append(r->a, &rows,
			     OBJECT_OF(r->a, { "name", value_str(name) },
				       { "subject", value_str(subject ?: "") },
				       { "since", value_str(since) },
				       { "summary", value_str(summary) }));
	}
	listing_print_as(&l, call_wants_json(r->call), rows);
}

static struct err *list_alerts(struct settings_run *r, struct value *settings, char **args)
{
	struct value all = value_object(), report;
	const char *problem = NULL;

	for (size_t i = 0; i < r->masters.count; i++) {
		const struct value *alerts;

		TRY(ask_master(r, i, "list", &report));
		alerts = value_get(&report, "alerts");
		for (size_t j = 0; j < value_member_count(alerts) && alerts->type == VALUE_OBJECT;
		     j++)
			value_set_key(r->a, &all, member_key(value_member_at(alerts, j)),
				      value_member_at(alerts, j)->value);
		if (value_get(&report, "problem") != NULL)
			problem = arena_printf(r->a, "%s: %s", r->masters.names[i],
					       value_get_cstr(r->a, &report, "problem"));
	}
	print_alerts(r, &all);
	return problem == NULL ? NULL : err_new(ERR_UNAVAILABLE, "%s", problem);
}

static struct err *test_webhook(struct settings_run *r, struct value *settings, char **args)
{
	for (size_t i = 0; i < r->masters.count; i++) {
		struct wait w = { TEST_MS, POLL_MS, "the webhook" };
		const struct value *problem;
		struct value report;
		int64_t requested;

		TRY(ask_master(r, i, "test", &report));
		requested = value_integer(value_get(&report, "requested"));
		while (value_integer(value_get(&report, "tested")) < requested) {
			if (!wait_again(&w))
				return err_new(ERR_TIMEOUT, "%s has sent no message: see its log",
					       r->masters.names[i]);
			TRY(ask_master(r, i, "list", &report));
		}
		problem = value_get(&report, "testProblem");
		printf("%s: %s\n", r->masters.names[i],
		       problem != NULL ? value_cstr(r->a, problem) : "delivered");
		r->call->status |= problem != NULL;
	}
	return NULL;
}

struct err *run_alerts(struct call *call)
{
	static const struct settings_action actions[] = { { "list", list_alerts },
							  { "test", test_webhook } };

	return settings_run_action(call, actions);
}
