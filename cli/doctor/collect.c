/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: collects the facts of `tripod doctor`. [fields: unchecked]
 *
 *   masters -> objects -> machines -> probes -> dry runs, Secrets, logs -> local files
 *
 * The requests of a stage run at once, so dead machines cost one timeout together.
 */
#include "cli/doctor/collect.h"

#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "health/examine/examination.h"
#include "health/health.h"

#define LIST_MS 15000
#define PAGE    2000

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
	examination_run(&(struct examination){ c->a, &c->judgement, c->api, HEALTH_DOCTOR, &wanted,
					       c->with_logs },
			&c->facts);
	return NULL;
}

static struct err *collect_cluster(struct collection *c)
{
	TRY(collect_masters(c));
	value_set(c->a, &c->facts, "nowMs", value_int(system_wall_ms()));
	value_set(c->a, &c->facts, "graceMs", value_int(call_number(c->call, "grace")));
	if (c->api.tls != NULL)
		collect_objects(c);
	return NULL;
}

/* A sick master sends its clients away, or leaves them waiting until another leads. */
static bool has_lost_master(const struct collection *c)
{
	if (value_count(value_path(&c->facts, "status.members")) < 2)
		return false;
	VALUE_FOR(list, value_get(&c->facts, "unread"))
		if (value_is(value_get(list, "code"), "CLOSED") ||
		    value_is(value_get(list, "code"), "TIMEOUT"))
			return true;
	return false;
}

static struct err *collect_all(struct collection *c)
{
	TRY(collect_cluster(c));
	if (has_lost_master(c)) {
		masters_deinit(&c->masters);
		c->masters = (struct masters){ 0 };
		c->api = (struct request_target){ 0 };
		c->facts = value_object();
		TRY(collect_cluster(c));
	}
	if (c->api.tls == NULL)
		return NULL;
	judgement_add_lists(&c->judgement, &c->facts);
	/* A master forwards nothing to an agent unless it knows that the user may still do that. */
	if (!value_true(value_path(&c->facts, "status.hasLeader")))
		return NULL;
	collect_kubeconfig(c);
	TRY(collect_machines(c));
	progress_slowly("trying the webhooks");
	examination_follow_up(&(struct examination){ c->a, &c->judgement, c->api }, &c->facts);
	return NULL;
}

struct err *doctor_collect(const struct call *call, bool with_logs, struct value *ret,
			   struct findings *ret_found)
{
	struct collection c = { call->a, call, with_logs, .facts = value_object(),
				.judgement = { call->a, value_object() } };
	struct err *e = collect_all(&c);

	collect_local(&c);
	masters_deinit(&c.masters);
	*ret = c.facts;
	*ret_found = judgement_find(&c.judgement, &c.facts);
	judgement_end(&c.judgement);
	return e;
}
