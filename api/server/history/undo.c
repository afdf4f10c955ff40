/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: carries an undo out, one request to the API at a time, as the user who asked for it.
 *
 *   plan -> for each pass and item: decide -> request -> report
 *                                     ^----- lost race, overload, address taken
 *
 * A refused object does not stop the others, unless it is the root. The undo ends when its client
 * leaves or the store is unavailable. It keeps no state: its writes name it in their origin, from which
 * the next run learns what is done.
 */
#include "api/server/history/undo.h"

#include "api/machinery/api_features.h"
#include "api/machinery/codec/json.h"
#include "api/server/flow.h"
#include "api/server/local.h"
#include "api/server/login/attempt.h"
#include "api/server/request_wait.h"
#include "base/limits.h"

#define ATTEMPTS_MAX 12
#define RETRY_MS     100               /* Times the number of the attempt. */
#define DIFFS_BYTES  ((size_t)1 << 20) /* Later steps have none, since output is queued. */

struct undo {
	struct undo_plan plan;
	struct undo_plan requested; /* The plan before its search. */
	const struct past_output *out;
	const char *remote;
	enum undo_pass pass;
	size_t at;                       /* In plan.items. */
	unsigned attempts, service_loss; /* Of this item. */
	size_t failures, diff_bytes;
	struct arena scratch;
	struct undo_action action;
	struct api_local_call call;
	struct login_attempt attempt;
	struct request_timer timer;
};

static void release_plan(struct undo_plan *p)
{
	for (size_t i = 0; i < p->count; i++)
		if (p->items[i] != &p->root)
			store_kv_unref(p->items[i]->before);
	store_kv_unref(p->root.before);
	store_kv_unref(p->after);
	map_deinit(&p->returning);
}

static void end_undo(struct undo *u, struct err *e)
{
	struct undo_plan *p = &u->plan;

	if (p->search.r->x != NULL)
		u->out->end(p->search.r, e);
	else
		err_free(e);
	release_plan(p);
	arena_deinit(&u->scratch);
	search_end(&p->search);
}

static struct err *summarize_failures(const struct undo *u)
{
	if (u->failures > 0)
		return err_new(
			ERR_CONFLICT,
			"the undo is incomplete: conflicts or failures for %zu of its objects",
			u->failures + u->plan.unreadable);
	if (u->plan.unreadable > 0)
		return err_new(ERR_FORBIDDEN,
			       "the undo is incomplete: you may not list %zu of the deleted "
			       "objects, or could not when they were deleted",
			       u->plan.unreadable);
	return NULL;
}

static bool is_due(const struct undo *u)
{
	const struct undo_item *item = u->plan.items[u->at];

	return u->pass == UNDO_OBJECTS || (item->progress == UNDO_RESTORED &&
					   (u->pass == UNDO_METADATA ||
					    object_name_is(&item->name, "persistentvolumeclaims")));
}

static void advance_item(struct undo *u)
{
	u->attempts = u->service_loss = 0;
	do {
		u->at = (u->at + 1) % u->plan.count;
		if (u->at == 0)
			u->pass++;
	} while (u->pass < UNDO_PASSES && !is_due(u));
}

static void finish_item(struct undo *u)
{
	struct api_request *r = u->plan.search.r;
	struct undo_item *item = u->plan.items[u->at];
	Tripod__V1__UndoStep *step = &u->action.step;
	bool failed = step->result == UNDO_RESULT(CONFLICT) || step->result == UNDO_RESULT(FAILED);

	step->name = search_name_message(&u->scratch, &u->action.name);
	step->revision = u->plan.revision;
	u->diff_bytes += strlen(step->diff);
	if (u->diff_bytes > DIFFS_BYTES)
		step->diff = (char *)"";
	if (r->x != NULL && (failed || !u->action.is_quiet))
		u->out->send(r, &step->base);
	u->failures += failed;
	if (step->result == UNDO_RESULT(RESTORED))
		item->progress = UNDO_RESTORED;
	if (failed && item == &u->plan.root && u->pass == UNDO_OBJECTS)
		u->pass = UNDO_PASSES;
	else
		advance_item(u);
	loop_timer_start(&u->timer.plain, 0);
}

static void fail_item(struct undo *u, const char *reason)
{
	u->action.step.result = UNDO_RESULT(FAILED);
	u->action.step.reason = (char *)reason;
	u->action.step.warning = (char *)"";
	finish_item(u);
}

static const char *read_refusal(struct arena *a, int status, struct bytes body)
{
	struct value answer = value_null();
	scoped_err struct err *e = json_parse(a, body, &answer);
	struct bytes text = value_bytes(e == NULL ? value_get(&answer, "message") : NULL);
	size_t len = min(text.len, (size_t)LIMIT_WARNING_BYTES);

	while (len > 0 && len < text.len && (text.data[len] & 0xc0) == 0x80)
		len--; /* Not inside a character. */
	return len > 0 ? arena_text(a, BYTES(text.data, len))
		       : arena_printf(a, "the API has answered with status %d", status);
}

/* A restored definition takes a moment to be served. */
static bool is_transient(const struct undo *u, int status)
{
	return status == 409 || status == 429 ||
	       (status == 404 && u->failures == 0 &&
		object_name_is(&u->plan.root.name, RESOURCE_CRDS));
}

static void on_response(struct api_local_call *call, int status, struct bytes body,
			const struct err *e)
{
	struct undo *u = container_of(call, struct undo, call);

	if (e != NULL || status == 503 || status == 504) {
		end_undo(u,
			 err_new(ERR_UNAVAILABLE, "the undo was interrupted: %s",
				 e != NULL ? e->message : read_refusal(&u->scratch, status, body)));
	} else if (status < 300) {
		finish_item(u);
	} else if (is_transient(u, status) && ++u->attempts < ATTEMPTS_MAX) {
		loop_timer_start(&u->timer.plain, (uint64_t)(u->attempts - 1) * RETRY_MS);
	} else if (status == 422 && u->plan.type == UNDO_DELETION &&
		   object_name_is(&u->action.name, "services") &&
		   u->service_loss < SERVICE_LOSES_BOTH) {
		u->service_loss++;
		loop_timer_start(&u->timer.plain, 0);
	} else {
		fail_item(u, read_refusal(&u->scratch, status, body));
	}
}

static const char *make_path(const struct undo_action *x)
{
	scoped_buf path = { 0 };

	buf_printf(&path, "/%s/%s/", x->name.group[0] == '\0' ? "api" : "apis", x->api_version);
	if (x->name.ns[0] != '\0')
		buf_printf(&path, "namespaces/%s/", x->name.ns);
	buf_add_str(&path, x->name.resource);
	if (strcmp(x->method, "POST") != 0) {
		buf_add_byte(&path, '/');
		buf_add_escaped(&path, BYTES_STR(x->name.name), "");
	}
	if (x->plan->dry_run)
		buf_add_str(&path, "?dryRun=All");
	return arena_text(x->a, buf_bytes(&path));
}

static void send_request(struct undo *u)
{
	struct api_request *r = u->plan.search.r;
	const struct undo_action *x = &u->action;
	scoped_buf body = { 0 };

	json_write(&body, &x->body);
	u->call = (struct api_local_call){ .done = on_response };
	u->call.local = (struct api_local){
		.user = &r->user,
		.user_agent = "tripod-undo",
		.remote = u->remote,
		.method = x->method,
		.path = make_path(x),
		.content_type = strcmp(x->method, "PATCH") == 0 ? "application/merge-patch+json"
								: "application/json",
		.body = BYTES(arena_dup(x->a, body.data, body.len), body.len),
		.undoes = u->plan.revision,
	};
	api_local_call(r->server, &u->call);
}

/* The pipeline does not check this for requests from inside the process. */
static bool is_turned_off(const struct undo_action *x)
{
	const char *slash = strchr(x->api_version, '/');

	return api_version_is_off(x->name.group, slash != NULL ? slash + 1 : x->api_version);
}

static void on_answered(struct login_attempt *t)
{
	loop_timer_start(&container_of(t, struct undo, attempt)->timer.plain, 0);
}

static void undo_tick(struct request_timer *timer)
{
	struct undo *u = container_of(timer, struct undo, timer);
	scoped_err struct err *e = NULL;

	if (u->pass == UNDO_PASSES || u->plan.search.r->x == NULL) {
		end_undo(u, summarize_failures(u));
		return;
	}
	arena_reset(&u->scratch);
	u->action = (struct undo_action){ .a = &u->scratch,
					  .plan = &u->plan,
					  .item = u->plan.items[u->at],
					  .service_loss = u->service_loss };
	login_attempt_begin(&u->attempt);
	e = undo_decide(&u->action, u->pass);
	if (login_attempt_wait(&u->attempt, u->plan.search.r->loop, on_answered))
		return;
	u->attempt = (struct login_attempt){ 0 };
	if (e != NULL)
		fail_item(u, e->message);
	else if (u->action.method != NULL && is_turned_off(&u->action))
		fail_item(u, "runtimeConfig turns the version off in which it is stored");
	else if (u->action.method != NULL)
		send_request(u);
	else if (u->action.is_transient && ++u->attempts < ATTEMPTS_MAX)
		loop_timer_start(&timer->plain, (uint64_t)u->attempts * RETRY_MS);
	else
		finish_item(u);
}

static struct err *make_plan(struct past_search *s, struct timeline *t)
{
	return undo_plan_make(container_of(s, struct undo_plan, search), t);
}

static void forget_plan(struct past_search *s)
{
	struct undo *u = container_of(s, struct undo, plan.search);

	release_plan(&u->plan);
	arena_reset(&s->arena);
	u->requested.search = *s;
	u->plan = u->requested;
}

static void on_planned(struct past_search *s, struct err *e)
{
	struct undo *u = container_of(s, struct undo, plan.search);

	if (e != NULL) {
		end_undo(u, e);
		return;
	}
	flow_leave(s->r); /* Its requests take places of their own. */
	request_timer_init(&u->timer, s->r, undo_tick);
	loop_timer_start(&u->timer.plain, 0);
}

void past_undo(struct api_request *r, const Tripod__V1__UndoRequest *q,
	       const struct past_output *out)
{
	struct undo *u = ARENA_NEW(r->a, struct undo);
	struct err *e;

	u->out = out;
	u->remote = arena_strdup(r->a, conn_remote(r->x->conn));
	u->plan = (struct undo_plan){
		.search = { .r = r, .work = make_plan, .done = on_planned, .reset = forget_plan },
		.dry_run = q->dry_run,
		.force = q->force,
		.show_secrets = q->show_secrets,
		.revision = q->revision
	};
	e = search_admit(r, "/tripod.v1.State/Undo", NULL, q->name, &u->plan.root.name);
	if (e == NULL && u->plan.root.name.name[0] == '\0')
		e = err_new(ERR_BAD_REQUEST, "name.name is required");
	/* The right to impersonate may be limited to reading, which is all that was checked. */
	if (e == NULL && r->impersonator.name != NULL)
		e = err_new(ERR_FORBIDDEN, "an undo cannot impersonate another user");
	if (e == NULL && q->revision < 0)
		e = err_new(ERR_BAD_REQUEST, "revision must not be negative");
	u->requested = u->plan;
	if (e != NULL)
		out->end(r, e);
	else
		search_begin(&u->plan.search);
}
