/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: collects the facts of `tripod doctor`. [fields: unchecked]
 *
 *   masters -> objects -> machines -> probes -> dry runs, Secrets, logs -> local files
 *
 * The requests of a stage run at once, so dead machines cost one timeout together.
 */
#include "cli/doctor/collect.h"

#include "api/machinery/metadata.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "daemon/health/examination.h"
#include "daemon/health/health.h"

#define LIST_MS       15000
#define TRIAL_MS      12000 /* A webhook has 10 s by default. */
#define ONLY_METADATA "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"
#define PAGE          2000

/* ---- objects ---- */

static struct request_job ask_for_page(struct collection *c, const struct health_list *list,
				       struct bytes next)
{
	const bool is_current = value_true(value_path(&c->facts, "status.hasLeader"));
	struct request_job job = { c->api, "GET" };
	scoped_buf path = { 0 };

	buf_printf(&path, "/api%s%s/%s/%s?limit=%d&fieldSelector=%s%s&continue=",
		   list->group[0] != '\0' ? "s/" : "", list->group, health_list_version(list),
		   list->resource, PAGE, list->selector != NULL ? list->selector : "",
		   is_current || next.len > 0 ? "" : "&resourceVersion=0");
	buf_add_escaped(&path, next, "");
	job.path = arena_text(c->a, buf_bytes(&path));
	job.to.timeout_ms = LIST_MS;
	return job;
}

/* A list is complete or absent, since the judges conclude from what it lacks. */
static void read_pages(struct collection *c, const struct health_list *list, struct request_job job,
		       uint64_t end_ms)
{
	struct value items = value_list(), failure = value_object();

	while (!examination_take_error(c->a, &job, &failure)) {
		const struct bytes next = value_bytes(value_path(&job.reply, "metadata.continue"));

		VALUE_FOR(item, value_get(&job.reply, "items"))
			value_append(c->a, &items, *item);
		if (next.len == 0) {
			value_set(c->a, value_need_object(c->a, &c->facts, "objects"), list->name,
				  items);
			return;
		}
		job = ask_for_page(c, list, next);
		if (system_monotonic_ms() < end_ms)
			request_api_all(&job, 1, c->a);
		else
			job.error = err_new(ERR_TIMEOUT, "the list is too long");
	}
	value_set_str(c->a, &failure, "name", list->name);
	if (!value_is(value_get(&failure, "code"), "NOT_FOUND")) /* That API is switched off. */
		value_append(c->a, value_need_list(c->a, &c->facts, "unread"), failure);
}

static void collect_objects(struct collection *c)
{
	const uint64_t end_ms = system_monotonic_ms() + LIST_MS;
	struct request_job *jobs = arena_alloc(c->a, health_list_count * sizeof(*jobs));

	for (size_t i = 0; i < health_list_count; i++)
		jobs[i] = ask_for_page(c, &health_lists[i], BYTES("", 0));
	request_api_all(jobs, health_list_count, c->a);
	for (size_t i = 0; i < health_list_count; i++)
		read_pages(c, &health_lists[i], jobs[i], end_ms);
}

/* ---- machines ---- */

static struct err *collect_machines(struct collection *c)
{
	const struct value *nodes = value_path(&c->facts, "objects.nodes");
	const char *option = call_text(c->call, "node");
	struct value wanted = value_list();

	for (char *rest = arena_strdup(c->a, option != NULL ? option : "");
	     rest != NULL && *rest != '\0';) {
		const char *name = strsep(&rest, ",");

		if (nodes != NULL && health_find_object(nodes, "", name) == NULL)
			return err_new(ERR_BAD_REQUEST, "the cluster has no node '%s'", name);
		value_append(c->a, &wanted, value_str(name));
	}
	progress_slowly("examining the machines and their network");
	examination_run(&(struct examination){ c->a, c->api, HEALTH_DOCTOR, &wanted, c->with_logs },
			&c->facts);
	return NULL;
}

/* ---- what the objects call for ---- */

/* Sends a request for each item, by its `method`, `path` and `body`. The caller frees the errors. */
static struct request_job *send_requests(struct collection *c, const struct value *items,
					 const char *accept, bool wants_text)
{
	struct request_job *jobs = arena_alloc(c->a, items->len * sizeof(*jobs));

	for (size_t i = 0; i < value_item_count(items); i++) {
		const struct value *item = value_item(items, i),
				   *method = value_get(item, "method");

		jobs[i] = (struct request_job){ c->api,
						method != NULL ? value_cstr(c->a, method) : "GET",
						value_get_cstr(c->a, item, "path"),
						value_get(item, "body"), wants_text };
		jobs[i].to.accept = accept;
		jobs[i].to.timeout_ms = TRIAL_MS;
	}
	request_api_all(jobs, items->len, c->a);
	return jobs;
}

static void collect_trials(struct collection *c)
{
	const struct value trials = health_plan_trials(c->a, &c->facts);
	struct request_job *jobs = send_requests(c, &trials, NULL, false);

	for (size_t i = 0; i < value_item_count(&trials); i++)
		(void)examination_take_error(c->a, &jobs[i], value_item(&trials, i));
	value_set(c->a, &c->facts, "trials", trials);
}

static void collect_deletions(struct collection *c)
{
	const struct value lists = health_plan_deletions(c->a, &c->facts);
	struct request_job *jobs = send_requests(c, &lists, ONLY_METADATA, false);
	struct value deletions = value_list();

	for (size_t i = 0; i < value_item_count(&lists); i++) {
		const struct value *resource = value_get(value_item(&lists, i), "resource");

		err_free(jobs[i].error);
		VALUE_FOR(item, value_get(&jobs[i].reply, "items"))
			if (metadata_is_deleting(item))
				value_append(
					c->a, &deletions,
					OBJECT_OF(c->a, { "resource", *resource },
						  { "metadata", *value_get(item, "metadata") }));
	}
	value_set(c->a, &c->facts, "deletions", deletions);
}

/* One that may not be read is not judged. */
static void collect_secrets(struct collection *c)
{
	const struct value names = health_plan_secrets(c->a, &c->facts);
	struct value requests = value_list(), secrets = value_object();
	struct request_job *jobs;

	VALUE_FOR(item, &names) {
		char *name = value_cstr(c->a, item);
		const char *ns = strsep(&name, "/");
		const char *path = arena_printf(c->a, "/api/v1/namespaces/%s/secrets/%s", ns, name);

		value_append(c->a, &requests, OBJECT_OF(c->a, { "path", value_str(path) }));
	}
	jobs = send_requests(c, &requests, NULL, false);
	for (size_t i = 0; i < value_item_count(&names); i++) {
		const struct bytes name = value_bytes(value_item(&names, i));
		scoped_err struct err *e = jobs[i].error;

		if (e == NULL)
			value_set_key(c->a, &secrets, name,
				      health_describe_secret(c->a, &jobs[i].reply));
		else if (e->code == ERR_NOT_FOUND)
			value_set_key(c->a, &secrets, name,
				      OBJECT_OF(c->a, { "missing", value_bool(true) }));
	}
	value_set(c->a, &c->facts, "secrets", secrets);
}

static void collect_logs(struct collection *c)
{
	const struct value wanted = health_plan_logs(c->a, &c->facts);
	struct request_job *jobs = send_requests(c, &wanted, NULL, true);
	struct value logs = value_object();

	for (size_t i = 0; i < value_item_count(&wanted); i++) {
		scoped_err struct err *e = jobs[i].error;

		if (e == NULL)
			value_set_key(c->a, &logs, value_get_bytes(value_item(&wanted, i), "uid"),
				      jobs[i].reply);
	}
	value_set(c->a, &c->facts, "logs", logs);
}

static struct err *collect_all(struct collection *c)
{
	TRY(collect_masters(c));
	value_set(c->a, &c->facts, "nowMs", value_int(system_wall_ms()));
	value_set(c->a, &c->facts, "graceMs", value_int(call_number(c->call, "grace")));
	if (c->api.tls == NULL)
		return NULL;
	collect_objects(c);
	/* A master forwards nothing to an agent unless it knows that the user may still do that. */
	if (!value_true(value_path(&c->facts, "status.hasLeader")))
		return NULL;
	TRY(collect_machines(c));
	progress_slowly("trying the webhooks");
	collect_trials(c);
	collect_deletions(c);
	collect_secrets(c);
	collect_logs(c);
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
