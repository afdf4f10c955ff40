/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: executes the operations of a plan as API calls.
 *
 *   PLANNING -> CALLING -> ENDED -> PLANNING (rerun)
 *
 * Steps run in order. The operations of a step start in batches, as far as the quota of calls
 * allows; the next step starts after all of them succeeded.
 *
 * Failure modes. After an error the calls of its batch complete and the plan ends. A lost response
 * (timeout, lost connection) is a problem for a create only: a later attempt would choose another
 * name and create a second object. Therefore the same create is repeated with the same name until
 * there is a response. Updates, patches and deletes have preconditions, so the key is simply
 * reconciled again. The fence rejects all writes when another master leads.
 */
#define LOG_COMPONENT "ctrl"
#include "ctrl/core/runner.h"

#include <stdlib.h>

#include "api/client/cache_row.h"
#include "api/client/events.h"
#include "base/backoff.h"
#include "base/limits.h"
#include "base/log.h"
#include "ctrl/core/shared_lists.h"

#define RETRY_MS_MIN 20
#define RETRY_MS_MAX 5000

enum { RUN_PLANNING, RUN_CALLING, RUN_ENDED };
static const struct sm_state states[] = {
	[RUN_PLANNING] = { "planning", SM_TO(RUN_CALLING) | SM_TO(RUN_ENDED), false },
	[RUN_CALLING] = { "calling", SM_TO(RUN_ENDED), false },
	[RUN_ENDED] = { "ended", SM_TO(RUN_PLANNING), false },
};
static const struct sm_conf run_sm = { "run", states, ARRAY_SIZE(states) };

struct run_call {
	struct client_call call;
	struct shared_read read; /* If op->shared. */
	struct list link;
	struct run *run;
	struct plan_op *op;
	struct clock_timer retry;
	uint64_t retry_ms;
	bool in_flight;
	bool uncertain; /* A response was lost: the object may have been created. */
	bool looking;   /* The call is a LIST that checks whether it was created. */
};

static void continue_run(struct run *r);

void run_quota_init(struct run_quota *q)
{
	*q = (struct run_quota){ 0 };
	list_init(&q->starved);
}

struct run *run_new(const struct run_context *context, uint64_t fence)
{
	struct run *r = NEW(struct run);

	r->context = context;
	r->fence = fence;
	arena_init(&r->arenas[0], 0);
	arena_init(&r->arenas[1], 0);
	list_init(&r->calls);
	list_init(&r->starved_link);
	sm_init(&r->sm, &run_sm, RUN_PLANNING);
	return r;
}

void run_free(struct run *r)
{
	if (r == NULL)
		return;
	ASSERT(list_empty(&r->calls));
	list_remove(&r->starved_link);
	arena_deinit(&r->arenas[0]);
	arena_deinit(&r->arenas[1]);
	free(r);
}

struct plan *run_begin(struct run *r, uint64_t seed, const struct plan **ret_results)
{
	*ret_results = r->has_results ? run_plan(r) : NULL;
	if (sm_state(&r->sm) == RUN_ENDED)
		sm_move(&r->sm, RUN_PLANNING);
	r->at = !r->at;
	arena_reset(&r->arenas[r->at]);
	plan_init(run_plan(r), &r->arenas[r->at], seed);
	r->has_results = false;
	r->step = r->next = r->batch_end = r->batch = r->seen = 0;
	r->failed = r->failed_alone = false;
	return run_plan(r);
}

/* ---- events ---- */

/* Sends an event; a %s in its message is replaced by the text of the error. */
static void send_event(struct run *r, const struct plan_op_event *e, const struct plan_op *op)
{
	const char *at, *text = e->message;

	/* A namespace that is being deleted takes no Events either. */
	if (e->about == NULL || plan_failed_for_good(op) ||
	    (e->unless != ERR_OK && op->code == e->unless))
		return;
	at = strstr(text, "%s");
	if (at != NULL)
		text = arena_printf(run_plan(r)->arena, "%.*s%s%s", (int)(at - text), text,
				    op->message, at + 2);
	events_emit_because(r->context->events, e->about, e->type, e->reason, text, op->cause);
}

/* ---- answers ---- */

static void finish_run(struct run *r)
{
	void (*on_ended)(struct run * run) = r->on_ended;

	if (r->abandoned) {
		run_free(r);
		return;
	}
	r->has_results = run_plan(r)->rerun;
	sm_move(&r->sm, RUN_ENDED);
	on_ended(r);
}

static void call_free(struct run_call *c)
{
	clock_timer_stop(&c->retry);
	list_remove(&c->link);
	free(c);
}

/* Checks that the returned object has the expected uid and is not being deleted. */
static enum err_code check_live(const struct plan_op *op, const struct client_answer *answer,
				const char **ret_message)
{
	struct cache_row *row = cache_row_new("", "", answer->body, answer->revision);
	enum err_code code = ERR_OK;

	if (strcmp(row->uid, op->uid) != 0) {
		*ret_message = "the original object was deleted: the uid differs";
		code = ERR_CONFLICT;
	} else if (row->deleting) {
		*ret_message = "the object is being deleted";
		code = ERR_CONFLICT;
	}
	cache_row_free(row);
	return code;
}

static void keep_result(struct run *r, struct plan_op *op, const struct client_answer *answer)
{
	struct arena *a = run_plan(r)->arena;
	const char *message = answer->err == NULL ? "" : answer->err->message;

	op->done = true;
	op->code = answer->err == NULL ? ERR_OK : answer->err->code;
	op->cause = answer->err == NULL ? NULL : answer->err->cause;
	op->revision = answer->revision;
	op->reason = arena_strdup(a, answer->reason == NULL ? "" : answer->reason);
	if (op->code == ERR_OK && op->type == PLAN_CHECK)
		op->code = check_live(op, answer, &message);
	if (op->code == ERR_OK && op->tag[0] != '\0')
		op->answer =
			BYTES(arena_dup(a, answer->body.data, answer->body.len), answer->body.len);
	op->message = arena_strdup(a, message);
	if (op->code == ERR_OK)
		send_event(r, &op->on_success, op);
	else if (op->code != op->tolerate)
		send_event(r, &op->on_failure, op);
	else
		op->code = ERR_OK;
	if (op->code == ERR_OK)
		return;
	if (op->alone)
		r->failed_alone = true;
	else
		r->failed = true;
}

static void resume_starved(struct run_quota *q)
{
	while (q->in_flight < (size_t)LIMIT_CONTROLLER_CALLS && !list_empty(&q->starved))
		continue_run(container_of(list_pop_front(&q->starved), struct run, starved_link));
}

static void send_call(struct run_call *c)
{
	c->in_flight = true;
	c->run->context->quota->in_flight++;
	if (!c->op->shared) {
		client_call(c->run->context->client, &c->call);
		return;
	}
	c->read = (struct shared_read){ &c->call, c->op->names, c->op->name_count, { 0 } };
	shared_lists_read(c->run->context->shared, &c->read);
}

static void on_retry(struct clock_timer *timer)
{
	send_call(container_of(timer, struct run_call, retry));
}

/* Without a response the outcome is unknown. */
static bool is_lost(const struct client_answer *answer)
{
	return answer->err != NULL && answer->status == 0 &&
	       (answer->err->code == ERR_UNAVAILABLE || answer->err->code == ERR_TIMEOUT);
}

/* Looks for the object by name. Uses LIST, since few controllers may GET what they create. */
static void find_created(struct run_call *c)
{
	c->looking = true;
	c->call.verb = "list";
	c->call.query = arena_printf(run_plan(c->run)->arena, "fieldSelector=metadata.name%%3D%s",
				     c->call.target.name);
	c->call.target.name = "";
	c->call.body = BYTES(NULL, 0);
	c->call.fence = 0;
	send_call(c);
}

/*
 * Converts the result of the LIST to that of the create: the revision of the object, or 0 if it was
 * deleted again.
 */
static struct client_answer result_of_list(struct run_call *c, const struct client_answer *answer)
{
	struct arena *a = run_plan(c->run)->arena;
	static const struct err unreadable =
		ERR_STATIC(ERR_CORRUPT, "the object that was created cannot be read");
	struct client_answer found = { .status = 200, .reason = "" };
	const struct value *revision;
	struct value list;
	struct err *e;

	if (answer->err != NULL)
		return *answer;
	e = client_answer_read(a, answer, &list);
	if (e != NULL) {
		err_free(e);
		return (struct client_answer){ .err = &unreadable, .status = 500, .reason = "" };
	}
	revision = value_path(value_at(value_get(&list, "items"), 0), "metadata.resourceVersion");
	if (revision != NULL)
		found.revision = strtoll(value_cstr(a, revision), NULL, 10);
	return found;
}

static void on_done(struct client_call *call, const struct client_answer *answer)
{
	struct run_call *c = container_of(call, struct run_call, call);
	struct run *r = c->run;
	struct run_quota *quota = r->context->quota;
	struct client_answer found;

	c->in_flight = false;
	quota->in_flight--;
	if (c->op->type == PLAN_CREATE && !r->abandoned) {
		if (is_lost(answer)) {
			c->uncertain = true;
			c->retry_ms = backoff_next(c->retry_ms, RETRY_MS_MIN, RETRY_MS_MAX);
			clock_timer_start(&c->retry, c->retry_ms);
			resume_starved(quota);
			return;
		}
		/* A controller that tolerates the error needs no result, and may lack the verb list. */
		if (c->uncertain && !c->looking && answer->err != NULL &&
		    answer->err->code == ERR_ALREADY_EXISTS &&
		    c->op->tolerate != ERR_ALREADY_EXISTS) {
			find_created(c);
			resume_starved(quota);
			return;
		}
		if (c->looking) {
			found = result_of_list(c, answer);
			answer = &found;
		}
	}
	if (!r->abandoned)
		keep_result(r, c->op, answer);
	call_free(c);
	r->in_flight--;
	continue_run(r);
	resume_starved(quota);
	if (quota->in_flight == 0 && quota->on_idle != NULL)
		quota->on_idle(quota);
}

/* ---- calls ---- */

static bool is_read(const struct plan_op *op)
{
	return op->type == PLAN_CHECK || op->type == PLAN_GET || op->type == PLAN_LIST ||
	       op->type == PLAN_DISCOVER;
}

static void begin_call(struct run *r, struct plan_op *op)
{
	static const char *const verbs[] = { "create",  "update", "patch", "delete",
					     "get",     "get",    "list",  "deletecollection",
					     "discover" };
	struct run_call *c = NEW(struct run_call);

	c->run = r;
	c->op = op;
	clock_timer_init(&c->retry, r->context->clock, on_retry);
	list_push_back(&r->calls, &c->link);
	c->call = (struct client_call){
		.verb = verbs[op->type],
		.target = op->target,
		.query = op->query,
		.content_type = op->content_type,
		.body = op->body,
		.json = op->json,
		.fence = is_read(op) ? 0 : r->fence,
		.done = on_done,
	};
	r->in_flight++;
	send_call(c);
}

static void begin_step(struct run *r)
{
	const struct plan_step *s = &run_plan(r)->steps[r->step];

	r->next = s->first;
	r->batch = s->slow_start ? 1 : s->count;
	r->batch_end = s->first + r->batch;
}

/* Prepares the next batch or step. Returns false at the end of the plan. */
static bool next_batch(struct run *r)
{
	const struct plan *p = run_plan(r);
	const struct plan_step *s = &p->steps[r->step];
	uint32_t left = s->first + s->count - r->next;

	if (left > 0) {
		r->batch = min(r->batch * 2, left);
		r->batch_end = r->next + r->batch;
		return true;
	}
	if (++r->step == p->step_count)
		return false;
	begin_step(r);
	return true;
}

static void continue_run(struct run *r)
{
	/* A waiting run is also continued by its own answers, and must not be resumed after its end. */
	list_remove(&r->starved_link);
	for (;;) {
		/* Whether a call of a batch is made must not depend on its wait for the quota. */
		if (r->abandoned || (r->failed && r->next == r->batch_end)) {
			if (r->in_flight == 0)
				finish_run(r);
			return;
		}
		if (r->next < r->batch_end) {
			if (r->context->quota->in_flight >= (size_t)LIMIT_CONTROLLER_CALLS) {
				list_push_back(&r->context->quota->starved, &r->starved_link);
				return;
			}
			begin_call(r, &run_plan(r)->ops[r->next++]);
			continue;
		}
		if (r->in_flight > 0)
			return;
		if (!next_batch(r)) {
			finish_run(r);
			return;
		}
	}
}

bool run_start(struct run *r, void (*on_ended)(struct run *r))
{
	const struct plan *p = run_plan(r);

	ASSERT(!p->in_group);
	for (uint32_t i = 0; i < p->event_count; i++)
		events_emit(r->context->events, p->events[i].about, p->events[i].type,
			    p->events[i].reason, p->events[i].message);
	if (p->op_count == 0) {
		r->has_results = p->rerun;
		sm_move(&r->sm, RUN_ENDED);
		return false;
	}
	r->on_ended = on_ended;
	sm_move(&r->sm, RUN_CALLING);
	begin_step(r);
	continue_run(r);
	return true;
}

bool run_failed(const struct run *r)
{
	return r->failed || r->failed_alone;
}

/* ---- what the cache holds ---- */

static bool op_seen(const struct plan_op *op, const struct cache_kind *k)
{
	const struct cache_row *row;

	if (op->type != PLAN_DELETE)
		return k->revision >= op->revision;
	row = cache_get_uid(k, op->uid);
	return row == NULL || row->deleting;
}

bool run_seen(struct run *r)
{
	const struct plan *p = run_plan(r);

	for (; r->seen < p->op_count; r->seen++) {
		const struct plan_op *op = &p->ops[r->seen];
		const struct cache_resource resource = { op->target.group, op->target.version,
							 op->target.resource };

		/*
		 * The revision of a deleted collection is unknown; controllers that need the result
		 * list it again.
		 */
		if (!op->done || op->code != ERR_OK || is_read(op) ||
		    op->type == PLAN_DELETE_COLLECTION)
			continue;
		for (const struct cache_kind *k = cache_find_kind(r->context->cache, &resource);
		     k != NULL; k = cache_next_kind(k)) {
			if (!op_seen(op, k) &&
			    (r->context->reads == NULL || r->context->reads(r->context, k)))
				return false;
		}
	}
	return true;
}

void run_abandon(struct run *r)
{
	r->abandoned = true;
	LIST_FOR_SAFE(l, &r->calls) {
		struct run_call *c = container_of(l, struct run_call, link);

		if (!c->in_flight) {
			call_free(c);
			r->in_flight--;
		}
	}
	list_remove(&r->starved_link);
	if (r->in_flight == 0)
		run_free(r);
}
