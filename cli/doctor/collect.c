/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: collects the facts of `tripod doctor`. [fields: unchecked]
 *
 *   masters -> objects -> machines -> probes -> dry runs -> files of this machine
 *
 * The requests of a stage run at once, so dead machines cost one timeout together.
 */
#include "cli/doctor/collect.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/diagnosis.h"
#include "base/os/system_clock.h"
#include "cli/doctor/plan.h"
#include "daemon/client/terminal.h"

#define LIST_MS      15000
#define MACHINE_MS   20000
#define NOT_READY_MS 5000
#define TRIAL_MS     12000 /* A webhook has 10 s by default. */
#define PAGE         2000
#define MACHINES_MAX 128

static const struct {
	const char *api, *resource, *selector;
} lists[] = {
	{ "api/v1", "nodes" },
	{ "api/v1", "namespaces" },
	{ "api/v1", "pods", "status.phase!=Succeeded" },
	{ "api/v1", "services" },
	{ "api/v1", "persistentvolumeclaims" },
	{ "api/v1", "persistentvolumes" },
	{ "api/v1", "events", "type=Warning" },
	{ "api/v1/namespaces/kube-system", "configmaps", "metadata.name=tripod-dns" },
	{ "apis/apps/v1", "deployments" },
	{ "apis/apps/v1", "statefulsets" },
	{ "apis/apps/v1", "daemonsets" },
	{ "apis/batch/v1", "jobs" },
	{ "apis/autoscaling/v2", "horizontalpodautoscalers" },
	{ "apis/policy/v1", "poddisruptionbudgets" },
	{ "apis/discovery.k8s.io/v1", "endpointslices" },
	{ "apis/networking.k8s.io/v1", "ingresses" },
	{ "apis/networking.k8s.io/v1", "ingressclasses" },
	{ "apis/networking.k8s.io/v1", "networkpolicies" },
	{ "apis/storage.k8s.io/v1", "storageclasses" },
	{ "apis/apiregistration.k8s.io/v1", "apiservices" },
	{ "apis/admissionregistration.k8s.io/v1", "mutatingwebhookconfigurations" },
	{ "apis/admissionregistration.k8s.io/v1", "validatingwebhookconfigurations" },
	{ "apis/gateway.networking.k8s.io/v1", "gateways" },
	{ "apis/helm.cattle.io/v1", "helmcharts" },
	{ "apis/tripod.io/v1", "replicatedvolumes" },
};

/* Moves the error of a job into `to`. Returns whether there was one. */
static bool take_error(struct arena *a, struct request_job *job, struct value *to)
{
	scoped_err struct err *e = job->error;
	const struct bytes body = bytes_trim(value_bytes(&job->reply), "\n");

	json_numbers(&job->reply);
	if (e == NULL)
		return false;
	value_set_str(a, to, "code", err_code_name(e->code));
	value_set_str(a, to, "error",
		      body.len > 0 ? arena_text(a, body) : arena_strdup(a, e->message));
	return true;
}

/* ---- objects ---- */

static struct request_job ask_for_page(struct collection *c, size_t list, struct bytes next)
{
	const bool is_current = value_true(value_path(&c->facts, "status.hasLeader"));
	struct request_job job = { c->api, "GET" };
	scoped_buf path = { 0 };

	buf_printf(&path, "/%s/%s?limit=%d&fieldSelector=%s%s&continue=", lists[list].api,
		   lists[list].resource, PAGE, lists[list].selector ?: "",
		   is_current || next.len > 0 ? "" : "&resourceVersion=0");
	buf_add_escaped(&path, next, "");
	job.path = arena_text(c->a, buf_bytes(&path));
	job.to.timeout_ms = LIST_MS;
	return job;
}

/* A list is complete or absent, since the judges conclude from what it lacks. */
static void read_pages(struct collection *c, size_t list, struct request_job job, uint64_t end_ms)
{
	struct value items = value_list(), failure = value_object();

	while (!take_error(c->a, &job, &failure)) {
		const struct bytes next = value_bytes(value_path(&job.reply, "metadata.continue"));

		VALUE_FOR(item, value_get(&job.reply, "items"))
			value_append(c->a, &items, *item);
		if (next.len == 0) {
			value_set(c->a, value_need_object(c->a, &c->facts, "objects"),
				  lists[list].resource, items);
			return;
		}
		job = ask_for_page(c, list, next);
		if (system_monotonic_ms() < end_ms)
			request_api_all(&job, 1, c->a);
		else
			job.error = err_new(ERR_TIMEOUT, "the list is too long");
	}
	value_set_str(c->a, &failure, "name", lists[list].resource);
	if (!value_is(value_get(&failure, "code"), "NOT_FOUND")) /* That API is switched off. */
		value_append(c->a, value_need_list(c->a, &c->facts, "unread"), failure);
}

static void collect_objects(struct collection *c)
{
	const uint64_t end_ms = system_monotonic_ms() + LIST_MS;
	struct request_job jobs[ARRAY_SIZE(lists)];

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		jobs[i] = ask_for_page(c, i, BYTES("", 0));
	request_api_all(jobs, ARRAY_SIZE(lists), c->a);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		read_pages(c, i, jobs[i], end_ms);
}

/* ---- machines ---- */

static struct err *choose_machines(struct collection *c, struct value *ret)
{
	const struct value *nodes = value_path(&c->facts, "objects.nodes");
	struct value wanted = value_list();

	for (char *rest = arena_strdup(c->a, call_text(c->call, "node") ?: "");
	     rest != NULL && *rest != '\0';) {
		const char *name = strsep(&rest, ",");

		if (nodes != NULL && doctor_find_object(nodes, "", name) == NULL)
			return err_new(ERR_BAD_REQUEST, "the cluster has no node '%s'", name);
		value_append(c->a, &wanted, value_str(name));
	}
	VALUE_FOR(node, nodes) {
		const struct value name = value_text(metadata_name_bytes(node));

		if (value_is(value_path(node, "status.nodeInfo.containerRuntimeVersion"),
			     "hollow://1") ||
		    (wanted.len > 0 && !value_list_has(&wanted, value_bytes(&name))))
			continue;
		if (ret->len == MACHINES_MAX)
			value_append(c->a, value_need_list(c->a, &c->facts, "leftOut"), name);
		else
			value_append(c->a, ret,
				     OBJECT_OF(c->a, { "name", name },
					       { "ready",
						 value_bool(condition_is(value_get(node, "status"),
									 "Ready", "True")) }));
	}
	return NULL;
}

static struct request_job ask_machine(struct collection *c, const struct value *machine,
				      struct value body)
{
	struct request_job job = { c->api, "POST", .body = arena_dup(c->a, &body, sizeof(body)) };

	job.path = arena_printf(c->a, "/api/v1/nodes/%s/proxy/" DIAGNOSIS_PATH,
				value_get_cstr(c->a, machine, "name"));
	job.to.timeout_ms = value_true(value_get(machine, "ready")) ? MACHINE_MS : NOT_READY_MS;
	return job;
}

static void collect_machines(struct collection *c, struct value *machines)
{
	struct request_job *jobs = arena_alloc(c->a, machines->len * sizeof(*jobs));

	for (size_t i = 0; i < value_item_count(machines); i++)
		jobs[i] = ask_machine(c, value_item(machines, i),
				      OBJECT_OF(c->a, { "logs", value_bool(c->with_logs) }));
	request_api_all(jobs, machines->len, c->a);
	for (size_t i = 0; i < value_item_count(machines); i++) {
		struct value *m = value_item(machines, i), *reply = &jobs[i].reply;

		if (take_error(c->a, &jobs[i], m) || reply->type != VALUE_OBJECT)
			continue;
		value_set(
			c->a, reply, "clock",
			OBJECT_OF(
				c->a,
				{ "leastMs", value_int(value_integer(value_get(reply, "endedMs")) -
						       jobs[i].ended_ms) },
				{ "mostMs", value_int(value_integer(value_get(reply, "begunMs")) -
						      jobs[i].begun_ms) }));
		value_take(c->a, reply, m, "name");
		value_take(c->a, reply, m, "ready");
		*m = *reply;
	}
}

static void collect_probes(struct collection *c, struct value *machines)
{
	static const char *const results[] = { "result", "lost", "tripMs", "device", "excess" };
	struct request_job *jobs = arena_alloc(c->a, machines->len * sizeof(*jobs));
	const struct value plans = doctor_plan_probes(c->a, &c->facts);
	size_t n = 0;

	for (size_t i = 0; i < value_item_count(machines); i++)
		if (value_item(&plans, i)->len > 0)
			jobs[n++] =
				ask_machine(c, value_item(machines, i),
					    OBJECT_OF(c->a, { "probes", *value_item(&plans, i) }));
	request_api_all(jobs, n, c->a);
	for (size_t i = 0; i < value_item_count(machines); i++) {
		const struct value probes = *value_item(&plans, i);
		struct request_job *job = probes.len > 0 ? jobs++ : NULL;

		if (job == NULL || take_error(c->a, job, value_item(machines, i)))
			continue;
		for (size_t k = 0; k < value_item_count(&probes); k++)
			for (size_t r = 0; r < ARRAY_SIZE(results); r++)
				value_take(c->a, value_item(&probes, k), value_at(&job->reply, k),
					   results[r]);
		value_set(c->a, value_item(machines, i), "probes", probes);
	}
}

/* ---- admission ---- */

static void collect_trials(struct collection *c)
{
	const struct value trials = doctor_plan_trials(c->a, &c->facts);
	struct request_job *jobs = arena_alloc(c->a, trials.len * sizeof(*jobs));

	for (size_t i = 0; i < value_item_count(&trials); i++) {
		jobs[i] = (struct request_job){
			c->api, "POST",
			arena_printf(c->a, "%s?dryRun=All",
				     value_get_cstr(c->a, value_item(&trials, i), "path")),
			value_get(value_item(&trials, i), "body")
		};
		jobs[i].to.timeout_ms = TRIAL_MS;
	}
	request_api_all(jobs, trials.len, c->a);
	for (size_t i = 0; i < value_item_count(&trials); i++)
		take_error(c->a, &jobs[i], value_item(&trials, i));
	value_set(c->a, &c->facts, "trials", trials);
}

static struct err *collect_all(struct collection *c)
{
	struct value machines = value_list();

	TRY(collect_masters(c));
	value_set(c->a, &c->facts, "nowMs", value_int(system_wall_ms()));
	value_set(c->a, &c->facts, "graceMs", value_int(call_number(c->call, "grace")));
	if (c->api.tls == NULL)
		return NULL;
	collect_objects(c);
	/* A master forwards nothing to an agent unless it knows that the user may still do that. */
	if (!value_true(value_path(&c->facts, "status.hasLeader")))
		return NULL;
	TRY(choose_machines(c, &machines));
	progress_slowly("examining %u machines", machines.len);
	collect_machines(c, &machines);
	progress_slowly("probing the network");
	collect_probes(c, value_set(c->a, &c->facts, "machines", machines));
	progress_slowly("trying the webhooks");
	collect_trials(c);
	return NULL;
}

struct err *doctor_collect(const struct call *call, bool with_logs, struct value *ret)
{
	struct collection c = { call->a, call, with_logs, .facts = value_object() };
	struct err *e = collect_all(&c);

	collect_local(&c);
	masters_deinit(&c.masters);
	*ret = c.facts;
	return e;
}
