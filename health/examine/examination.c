/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: asks all agents at once, twice: for the facts of their machines, which include the addresses of
 * their probe pods, and then for the probes between those. So dead machines cost one timeout together.
 * An agent that does not answer is a fact, and no error. [fields: unchecked]
 */
#include "health/examine/examination.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/diagnosis.h"
#include "base/cause/cause.h"
#include "daemon/client/terminal.h"
#include "health/judge.h"

#define MACHINE_MS   20000
#define NOT_READY_MS 5000
#define ERROR_BYTES  1000

bool examination_take_error(struct arena *a, struct request_job *job, struct value *to)
{
	scoped_err struct err *e = job->error;
	struct bytes text = bytes_trim(value_bytes(&job->reply), "\n");

	json_numbers(&job->reply);
	if (e == NULL)
		return false;
	if (text.len == 0)
		text = BYTES_STR(e->message);
	value_set_str(a, to, "code", err_code_name(e->code));
	value_set_nonempty(a, to, "cause", cause_name(e->cause));
	value_set_str(a, to, "error", arena_text(a, BYTES(text.data, min(text.len, ERROR_BYTES))));
	return true;
}

bool examination_is_hollow(const struct value *node)
{
	return value_is(value_path(node, "status.nodeInfo.containerRuntimeVersion"), "hollow://1");
}

static struct value choose_machines(const struct examination *x, struct value *facts)
{
	struct value machines = value_list(), left_out = value_list();

	VALUE_FOR(node, value_path(facts, "objects.nodes")) {
		const struct value name = value_text(metadata_name_bytes(node));
		const bool is_ready = condition_is(value_get(node, "status"), "Ready", "True");

		if (examination_is_hollow(node) || (x->depth == HEALTH_WATCH && !is_ready) ||
		    (!value_empty(x->wanted) && !value_list_has(x->wanted, value_bytes(&name))))
			continue;
		if (machines.len == HEALTH_MACHINES_MAX)
			value_append(x->a, &left_out, name);
		else
			value_append(x->a, &machines,
				     OBJECT_OF(x->a, { "name", name },
					       { "ready", value_bool(is_ready) }));
	}
	if (left_out.len > 0)
		value_set(x->a, facts, "leftOut", left_out);
	return machines;
}

static struct request_job ask_machine(const struct examination *x, const struct value *machine,
				      struct value body)
{
	struct request_job job = { x->api, "POST" };

	value_set(x->a, &body, "keepMs", value_int(x->keep_ms));
	job.body = arena_dup(x->a, &body, sizeof(body));
	job.path = arena_printf(x->a, "/api/v1/nodes/%s/proxy/" DIAGNOSIS_PATH,
				value_get_cstr(x->a, machine, "name"));
	job.to.timeout_ms = value_true(value_get(machine, "ready")) ? MACHINE_MS : NOT_READY_MS;
	return job;
}

/* The agent has read its clock twice between the two readings here. */
static struct value bound_clock(struct arena *a, const struct request_job *job)
{
	return OBJECT_OF(
		a, { "leastMs", value_int(judge_number(&job->reply, "endedMs") - job->ended_ms) },
		{ "mostMs", value_int(judge_number(&job->reply, "begunMs") - job->begun_ms) });
}

static bool is_tested(const struct examination *x, const struct value *machine)
{
	return x->tested != NULL && value_is(value_get(machine, "name"), x->tested);
}

static void ask_for_facts(const struct examination *x, struct value *machines)
{
	struct request_job *jobs = arena_alloc(x->a, machines->len * sizeof(*jobs));
	const bool is_brief = x->depth == HEALTH_WATCH || x->is_passive;

	for (size_t i = 0; i < value_item_count(machines); i++)
		jobs[i] = ask_machine(
			x, value_item(machines, i),
			OBJECT_OF(x->a, { "logs", value_bool(x->with_logs) },
				  { "brief", value_bool(is_brief) },
				  { "testPod", value_bool(is_tested(x, value_item(machines, i))) },
				  { "passive", value_bool(x->is_passive) }));
	request_api_all(jobs, machines->len, x->a);
	for (size_t i = 0; i < value_item_count(machines); i++) {
		struct value *m = value_item(machines, i), *reply = &jobs[i].reply;

		if (examination_take_error(x->a, &jobs[i], m) || reply->type != VALUE_OBJECT)
			continue;
		value_set(x->a, reply, "clock", bound_clock(x->a, &jobs[i]));
		value_take(x->a, reply, m, "name");
		value_take(x->a, reply, m, "ready");
		value_remove(reply, "probes");
		*m = *reply;
	}
}

static void ask_for_probes(const struct examination *x, const struct value *facts,
			   struct value *machines)
{
	static const char *const results[] = { "result", "lost",   "tripMs",
					       "device", "excess", "owners" };
	struct request_job *jobs = arena_alloc(x->a, machines->len * sizeof(*jobs));
	const struct value plans = judgement_run(x->judgement, JUDGEMENT_PROBES, facts);
	size_t n = 0;

	if (value_item_count(&plans) != machines->len)
		return;
	for (size_t i = 0; i < value_item_count(machines); i++)
		if (value_item(&plans, i)->len > 0)
			jobs[n++] =
				ask_machine(x, value_item(machines, i),
					    OBJECT_OF(x->a, { "probes", *value_item(&plans, i) }));
	request_api_all(jobs, n, x->a);
	for (size_t i = 0; i < value_item_count(machines); i++) {
		const struct value probes = *value_item(&plans, i);
		struct request_job *job = probes.len > 0 ? jobs++ : NULL;

		if (job == NULL || examination_take_error(x->a, job, value_item(machines, i)))
			continue;
		for (size_t k = 0; k < value_item_count(&probes); k++)
			for (size_t r = 0; r < ARRAY_SIZE(results); r++)
				value_take(x->a, value_item(&probes, k), value_at(&job->reply, k),
					   results[r]);
		value_set(x->a, value_item(machines, i), "probes", probes);
	}
}

void examination_run(const struct examination *x, struct value *facts)
{
	struct value machines = choose_machines(x, facts);

	ask_for_facts(x, &machines);
	value_set(x->a, facts, "depth", value_int(x->depth));
	ask_for_probes(x, facts, value_set(x->a, facts, "machines", machines));
}
