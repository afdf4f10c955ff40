/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: adds what the judges need to the document of `tripod status`: how each master has answered, and
 * what it alone knows. A master that is too old for that request, or refuses it, adds nothing.
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/server/state/health_report.h"
#include "base/cause/cause.h"
#include "cli/status/status.h"
#include "daemon/client/terminal.h"

#define ANSWER_MS 2000

static void describe_answer(struct arena *a, const struct master_status *s, struct value *member)
{
	const int64_t offset_ms = s->answer->time_ms - s->queried_ms;

	value_set(a, member, "isolated", value_bool(!s->answer->ready));
	if (s->answer->time_ms != 0)
		value_set(a, member, "clock",
			  OBJECT_OF(a, { "leastMs", value_int(offset_ms - s->half_trip_ms) },
				    { "mostMs", value_int(offset_ms + s->half_trip_ms) }));
	for (size_t i = 0; i < s->answer->n_member; i++)
		if (strcmp(s->answer->member[i]->role, "down") == 0)
			value_append(a, value_need_list(a, member, "unseen"),
				     value_str(arena_strdup(a, s->answer->member[i]->name)));
}

static void take_facts(struct arena *a, const struct value *reply, struct value *member,
		       struct value *facts)
{
	const struct value *own = value_get(reply, "member");

	for (size_t i = 0; i < value_member_count(own); i++)
		value_set_key(a, member, member_key(value_member_at(own, i)),
			      value_member_at(own, i)->value);
	if (value_true(value_get(member, "isolated"))) /* Its objects may be old. */
		return;
	value_take(a, facts, reply, "stopped");
	value_take(a, facts, reply, "overdueBackups");
	value_take(a, facts, reply, "backupChecks");
}

void status_add_facts(struct arena *a, struct masters *m, const struct query *q,
		      struct value *facts)
{
	struct value *members = value_items(value_path(facts, "status.members"));
	struct request_job jobs[CONFIG_MASTERS_MAX];
	struct value *asked[CONFIG_MASTERS_MAX];
	size_t n = 0;

	for (size_t i = 0; i < q->count; i++) {
		const struct master_status *s = &q->masters[i];
		scoped_err struct err *e = NULL;

		if (s->answer == NULL) {
			value_set_str(a, &members[i], "why",
				      arena_strdup(a, s->why != NULL ? s->why : ""));
			value_set_nonempty(a, &members[i], "cause", cause_name(s->cause));
			continue;
		}
		describe_answer(a, s, &members[i]);
		if (m->on_witness)
			continue;
		jobs[n] = (struct request_job){ .method = "GET", .path = HEALTH_FACTS_PATH };
		e = status_open_target(a, m, s, &jobs[n].to);
		jobs[n].to.timeout_ms = ANSWER_MS;
		if (e == NULL)
			asked[n++] = &members[i];
	}
	request_api_all(jobs, n, a);
	for (size_t i = 0; i < n; i++) {
		scoped_err struct err *e = jobs[i].error;

		json_numbers(&jobs[i].reply);
		if (e == NULL)
			take_facts(a, &jobs[i].reply, asked[i], facts);
	}
}
