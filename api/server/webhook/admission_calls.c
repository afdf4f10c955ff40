/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: calls the webhooks for a write (mutating/dispatcher.go, validating/dispatcher.go).
 *
 * Mutating webhooks are called one after the other, each with the result of the previous one. If
 * one changed the object, the built-in mutating plugins run again, and then once more the webhooks
 * with reinvocationPolicy IfNeeded. Validating webhooks are called in parallel with the final
 * object, and the first rejection is reported.
 *
 * If a webhook fails, failurePolicy decides whether the request is rejected, except for the writes
 * of failover (failover_writes.c). Requests that wait for
 * a webhook do not count towards the limits of flow.c, but have a limit of their own, as do the
 * calls of each webhook.
 */
#define LOG_COMPONENT "webhook"
#include "api/machinery/codec/json.h"
#include "api/server/admission.h"
#include "api/server/audit/record.h"
#include "api/server/flow.h"
#include "api/server/local.h"
#include "api/server/login/attempt.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/webhook/call_metrics.h"
#include "api/server/webhook/conversion.h"
#include "api/server/state/refusal_report.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/rand.h"

/* A failover is a chain of several writes. Only the first one waits for a dead webhook, and not for long. */
#define FAILOVER_CALL_MS 1000
#define DOWN_MS          5000

enum wanted { WANTED_NOTHING, WANTED_MUTATION, WANTED_VALIDATION };

/* The call of one webhook. */
struct review_call {
	struct webhook_run *run;
	struct webhook *webhook;
	struct policy_view view;
	webhook_done *done;
	struct err *convert_error; /* From the conversion to the webhook's version. */
	struct value patch;        /* From the response. */
	struct flow_hold place;
	uint64_t began_us;
	int status; /* Of HTTP; 0: there is no response. */
	char uid[RAND_UUID_LEN];
};

struct webhook_run {
	struct api_request *r;
	struct admission ad;
	enum wanted wanted;
	struct webhooks *set; /* NULL: no webhook is called. */
	struct value ns;
	uint64_t until_ms; /* Deadline of all calls together. */
	struct request_later later;
	size_t at; /* The next webhook, or the next of `calls`. */
	struct backlog_item step;
	struct flow_hold waiting;
	void (*done)(void *data, bool again, struct err *e);
	void *data;
	/* State of mutating webhooks. */
	unsigned passes;              /* Completed passes. */
	struct login_attempt attempt; /* A match condition may ask an authorization webhook. */
	bool changed;
	bool *invoked, *again; /* By webhook: was called and may be reinvoked; must be reinvoked. */
	struct value object;   /* The object after the last mutation. */
	struct value warnings; /* Repeated after the write is prepared again. */
	/* State of validating webhooks. */
	struct review_call *calls;
	size_t count, pending, refused_by;
	struct err *refusal;
};

/* ---- selection of webhooks ---- */

static bool is_failover_write(const struct api_request *r)
{
	return webhook_is_failover_write(&r->at, &r->user, api_local_of(r));
}

/* Returns an error if match conditions cannot be evaluated and failurePolicy is Fail. */
static struct err *should_call(struct admission *ad, const struct webhook *w,
			       const struct value *ns, uint64_t *cost, struct policy_view *ret_view,
			       bool *ret)
{
	const uint64_t missed = login_missed_answers();
	struct admission seen = *ad;
	struct cel_value inputs[POLICY_INPUTS];
	const char *wrong;

	seen.operation = policy_seen_operation(ad);
	*ret = (w->is_static || !policy_is_exempt(ad)) && webhook_matches(&seen, w, ns, ret_view) &&
	       !(loop_now_ms(ad->r->loop) < w->down_until_ms && is_failover_write(ad->r));
	if (!*ret || (w->conditions.condition_count == 0 && w->conditions.error == NULL))
		return NULL;
	TRY(policy_check_cost(ad->r, *cost));
	TRY(policy_inputs(&seen, ret_view, NULL, inputs));
	*ret = policy_conditions_hold(&w->conditions, ad->r, inputs, cost, &wrong);
	TRY(login_require_answers(missed, NULL));
	return wrong == NULL || w->ignores_failures ? NULL : admission_forbid(ad, "%s", wrong);
}

static struct webhook_run *run_of(struct admission *ad, struct webhooks *set, enum wanted wanted)
{
	struct api_request *r = ad->r;

	if (r->webhooks == NULL) {
		r->webhooks = ARENA_NEW(r->a, struct webhook_run);
		r->webhooks->r = r;
		r->webhooks->object = value_null();
		r->webhooks->warnings = value_list();
	}
	if (r->webhooks->set != set) {
		webhooks_unref(r->webhooks->set);
		r->webhooks->set = webhooks_ref(set);
	}
	r->webhooks->ad = *ad;
	r->webhooks->wanted = wanted;
	return r->webhooks;
}

void webhooks_forget(struct api_request *r)
{
	struct webhook_run *run = r->webhooks;

	r->webhooks = NULL;
	if (run == NULL)
		return;
	webhooks_unref(run->set);
	err_free(run->refusal);
}

/* ---- mutating plugin ---- */

static struct err not_called_yet =
	ERR_STATIC(ERR_UNAVAILABLE, "mutating webhooks must be called first");

static struct err *begin_mutation(struct admission *ad)
{
	struct webhooks *set;
	struct webhook_run *run;
	struct value ns;
	size_t first = 0;
	bool found = false;
	uint64_t cost = 0;

	TRY(webhooks_of(ad, true, &set));
	if (set == NULL)
		return NULL;
	TRY(admission_namespace(ad, &ns));
	for (; first < set->count && !found; first++) {
		struct policy_view view;

		TRY(should_call(ad, &set->items[first], &ns, &cost, &view, &found));
	}
	if (!found)
		return NULL;
	run = run_of(ad, set, WANTED_MUTATION);
	run->ns = ns;
	run->invoked = arena_zalloc(ad->r->a, set->count);
	run->again = arena_zalloc(ad->r->a, set->count);
	run->object = value_copy(ad->r->a, &ad->r->object);
	return &not_called_yet;
}

/* Marks webhooks for reinvocation that were called before a change. */
static void mark_reinvocations(struct webhook_run *run)
{
	for (size_t i = 0; i < run->set->count; i++) {
		run->again[i] = run->again[i] || run->invoked[i];
		run->invoked[i] = false;
	}
}

struct err *webhooks_mutate(struct admission *ad, struct err *(*in_tree)(struct admission *ad))
{
	struct api_request *r = ad->r;
	struct webhook_run *run = r->webhooks;
	bool again = false;

	if (run == NULL || run->passes == 0)
		return begin_mutation(ad);
	run->wanted = WANTED_NOTHING;
	for (size_t i = 0; i < value_count(&run->warnings); i++)
		request_warn(r, "%s", value_cstr(r->a, value_at(&run->warnings, i)));
	r->object = value_copy(r->a, &run->object);
	if (run->passes > 1 || !run->changed)
		return NULL;
	TRY(in_tree(ad));
	if (!value_equal(r->a, &r->object, &run->object))
		mark_reinvocations(run);
	for (size_t i = 0; i < run->set->count; i++)
		again = again || run->again[i];
	if (!again)
		return NULL;
	run->object = value_copy(r->a, &r->object);
	run->wanted = WANTED_MUTATION;
	return &not_called_yet;
}

/* ---- validating plugin ---- */

struct err *webhooks_validate(struct admission *ad)
{
	struct webhooks *set;
	struct webhook_run *run;
	struct review_call *calls = NULL;
	struct value ns;
	size_t count = 0;
	uint64_t cost = 0;

	TRY(webhooks_of(ad, false, &set));
	if (set == NULL)
		return NULL;
	TRY(admission_namespace(ad, &ns));
	for (size_t i = 0; i < set->count; i++) {
		struct policy_view view;
		bool found;

		TRY(should_call(ad, &set->items[i], &ns, &cost, &view, &found));
		if (!found)
			continue;
		if (calls == NULL)
			calls = arena_alloc(ad->r->a, set->count * sizeof(*calls));
		calls[count++] = (struct review_call){ .webhook = &set->items[i], .view = view };
	}
	if (count == 0)
		return NULL;
	run = run_of(ad, set, WANTED_VALIDATION);
	run->calls = calls;
	run->count = count;
	for (size_t i = 0; i < count; i++)
		calls[i].run = run;
	return NULL;
}

/* ---- a webhook call ---- */

bool webhooks_wait(const struct api_request *r, const struct err *result)
{
	const struct webhook_run *run = r->webhooks;

	if (run == NULL)
		return false;
	return result == NULL ? run->wanted == WANTED_VALIDATION : result == &not_called_yet;
}

static void end_round(struct webhook_run *run, struct err *e)
{
	bool again = run->wanted == WANTED_MUTATION;

	flow_give_back(&run->waiting);
	run->wanted = WANTED_NOTHING;
	run->passes += again;
	run->done(run->data, again, e);
}

static struct err *check_dry_run(const struct webhook_run *run, const struct webhook *w)
{
	const struct value *effects = value_get(w->spec, "sideEffects");

	if (!run->r->options.dry_run || value_is(effects, "None") ||
	    value_is(effects, "NoneOnDryRun"))
		return NULL;
	return err_new(ERR_BAD_REQUEST, "admission webhook \"%s\" does not support dry run",
		       w->name);
}

/* Validating webhooks are numbered among those that are called. */
static void annotate_call(const struct review_call *q, const char *topic, const char *value)
{
	const struct webhook_run *run = q->run;
	bool mutating = q->webhook->mutating;

	audit_annotate(run->r,
		       arena_printf(run->r->a, "%s.webhook.admission.k8s.io/round_%u_index_%td",
				    topic, mutating ? run->passes : 0,
				    mutating ? q->webhook - run->set->items : q - run->calls),
		       value);
}

/* [fields: unchecked] */
static const char *describe_call(const struct review_call *q, const char *key, struct value v)
{
	struct arena *a = q->run->r->a;
	struct value call = value_object();

	value_set_str(a, &call, "configuration", q->webhook->configuration);
	value_set_str(a, &call, "webhook", q->webhook->name);
	value_set(a, &call, key, v);
	if (v.type == VALUE_LIST)
		value_set_str(a, &call, "patchType", "JSONPatch");
	return arena_json_text(a, &call);
}

/*
 * A patch may contain Secrets, so it is recorded only together with the request. [fields: unchecked]
 */
static void annotate_mutation(const struct review_call *q, bool changed)
{
	enum audit_level level = audit_request_level(q->run->r);

	if (level >= AUDIT_METADATA)
		annotate_call(q, "mutation", describe_call(q, "mutated", value_bool(changed)));
	if (level >= AUDIT_REQUEST && value_count(&q->patch) > 0)
		annotate_call(q, "patch", describe_call(q, "patch", q->patch));
}

static void count_call(const struct review_call *q, enum webhook_outcome outcome, int code)
{
	webhook_count_call(q->webhook, policy_operation(policy_seen_operation(&q->run->ad)),
			   outcome, code, loop_now_us(q->run->r->loop) - q->began_us);
}

/* Returns the error for the client, or NULL if the failure is ignored. Takes ownership of why. */
static struct err *apply_failure_policy(const struct review_call *q, struct err *why)
{
	const struct webhook_run *run = q->run;
	struct webhook *w = q->webhook;

	count_call(q, WEBHOOK_FAILED, q->status >= 400 ? q->status : 503);
	refusal_note(REFUSAL_OF_WEBHOOK, w->name, why, loop_now_ms(run->r->loop));
	if (is_failover_write(run->r))
		w->down_until_ms = loop_now_ms(run->r->loop) + DOWN_MS;
	else if (!w->ignores_failures)
		return webhook_failed(w, why);
	annotate_call(q, w->mutating ? "failed-open.mutation" : "failed-open.validating", w->name);
	log_warn("webhook failed and is ignored", LOG_STR("webhook", w->name),
		 LOG_STR("reason", why->message));
	err_free(why);
	if (loop_now_ms(run->r->loop) < run->until_ms)
		return NULL;
	return err_new(ERR_TIMEOUT, "Timeout: request did not complete within requested timeout");
}

/* Takes ownership of e. */
static struct err *wrap_call_error(struct err *e)
{
	return e == NULL ? NULL : err_wrap(e, "failed to call webhook");
}

static void on_called(void *data, int status, struct bytes body, struct err *e)
{
	struct review_call *q = data;

	q->done(q, status, body, wrap_call_error(e));
}

static void on_converted(void *data, struct err *e);

/* Returns NULL if q->done will be called. */
static struct err *send_review(struct review_call *q)
{
	struct webhook_run *run = q->run;
	uint64_t now = loop_now_ms(run->r->loop), timeout_ms = q->webhook->timeout_ms;
	struct buf json = { 0 };
	struct err *e;

	if (is_failover_write(run->r))
		timeout_ms = min(timeout_ms, (uint64_t)FAILOVER_CALL_MS);
	rand_uuid(q->uid);
	e = webhook_review_write(&run->ad, q->webhook, &q->view, q->uid, &json);
	if (conversion_is_first(e)) {
		conversion_of_first(run->r, on_converted, q);
		return NULL;
	}
	if (e == NULL && now >= run->until_ms)
		e = wrap_call_error(err_new(ERR_TIMEOUT, "context deadline exceeded"));
	if (e == NULL)
		e = webhook_open(q->webhook);
	if (e == NULL)
		e = wrap_call_error(webhook_call(run->r, q->webhook,
						 min(timeout_ms, run->until_ms - now), &json,
						 on_called, q));
	buf_deinit(&json);
	return e;
}

static void on_converted(void *data, struct err *e)
{
	struct review_call *q = data;

	q->convert_error = e;
	e = e != NULL ? NULL : send_review(q);
	if (q->convert_error != NULL || e != NULL)
		q->done(q, 0, BYTES(NULL, 0), e);
}

/* Returns NULL and sets *ret_waits if the response is pending. */
static struct err *call_webhook(struct review_call *q, webhook_done *done, bool *ret_waits)
{
	struct webhook_run *run = q->run;
	struct api_request *r = run->r;
	struct err *e;

	*ret_waits = false;
	q->began_us = loop_now_us(r->loop);
	if (r->x == NULL)
		return err_new(ERR_CANCELED, "the client disconnected while webhooks were called");
	TRY(check_dry_run(run, q->webhook));
	TRY(policy_check_memory(r));
	if (webhook_review_version(q->webhook) == NULL)
		return apply_failure_policy(
			q, err_new(ERR_INVALID,
				   "could not create admission objects: webhook does not "
				   "accept known AdmissionReview versions (v1, v1beta1)"));
	if (!flow_take(r, arena_printf(r->a, "webhook %s", q->webhook->name), LIMIT_WEBHOOK_CALLS,
		       &q->place))
		return flow_error("Too many requests wait for admission webhook \"%s\"",
				  q->webhook->name);
	q->done = done;
	e = send_review(q);
	*ret_waits = e == NULL;
	if (e != NULL)
		flow_give_back(&q->place);
	return e == NULL ? NULL : apply_failure_policy(q, e);
}

/* Conversion errors reject the request regardless of failurePolicy. */
static struct err *conversion_error(struct review_call *q)
{
	struct err *why = q->convert_error,
		   *e = status_new(ERR_INTERNAL, 500, "InternalError", 0,
				   "Internal error occurred: %s", why->message);

	q->convert_error = NULL;
	err_free(why);
	return e;
}

/* Returns NULL if the request is allowed, with the patch in *ret. */
static struct err *read_response(struct review_call *q, int status, struct bytes body,
				 struct err *e, struct webhook_response *ret)
{
	struct api_request *r = q->run->r;

	flow_give_back(&q->place);
	q->status = status;
	*ret = (struct webhook_response){ .patch = value_null() };
	if (q->convert_error != NULL)
		return conversion_error(q);
	if (e == NULL && (status < 200 || status > 299))
		e = wrap_call_error(webhook_status_error(r->a, status, body));
	if (e == NULL)
		e = webhook_review_read(r->a, q->webhook, webhook_review_version(q->webhook),
					q->uid, body, ret);
	VALUE_FOR(text, &ret->warnings) {
		request_warn(r, "%s", value_cstr(r->a, text));
		value_append(r->a, &q->run->warnings, *text);
	}
	for (size_t i = 0; i < value_member_count(&ret->annotations); i++) {
		const struct member *m = value_member_at(&ret->annotations, i);

		audit_annotate(
			r, arena_printf(r->a, "%s/%.*s", q->webhook->name, (int)m->key_len, m->key),
			value_cstr(r->a, &m->value));
	}
	if (e != NULL) {
		ret->patch = value_null();
		return apply_failure_policy(q, e);
	}
	refusal_clear(REFUSAL_OF_WEBHOOK, q->webhook->name, loop_now_ms(r->loop));
	if (ret->allowed) {
		count_call(q, WEBHOOK_ALLOWED, 200);
		return NULL;
	}
	e = webhook_denied(r->a, q->webhook, &ret->status);
	count_call(q, WEBHOOK_DENIED, status_http(e));
	return e;
}

/* ---- mutating webhooks: sequential calls ---- */

static void call_next(struct webhook_run *run);
static void resume_calls(struct backlog_item *step);

static struct err *apply_patch(struct review_call *q, const struct value *patch)
{
	struct webhook_run *run = q->run;
	size_t i = (size_t)(q->webhook - run->set->items);
	bool changed;

	TRY(webhook_patch(&run->ad, q->webhook, &q->view, patch, &changed));
	annotate_mutation(q, changed);
	if (changed) {
		run->changed = true;
		mark_reinvocations(run);
	}
	run->invoked[i] = value_is(value_get(q->webhook->spec, "reinvocationPolicy"), "IfNeeded");
	return NULL;
}

/* The patch applies to the version that was sent to the webhook. */
static void on_patched(void *data, struct err *e)
{
	struct review_call *q = data;

	if (e == NULL)
		e = apply_patch(q, &q->patch);
	if (conversion_is_first(e))
		conversion_of_first(q->run->r, on_patched, q);
	else if (e != NULL)
		end_round(q->run, e);
	else
		call_next(q->run);
}

static void on_mutated(void *data, int status, struct bytes body, struct err *e)
{
	struct review_call *q = data;
	struct webhook_response response;

	e = read_response(q, status, body, e, &response);
	q->patch = response.patch;
	if (e != NULL)
		annotate_mutation(q, false);
	on_patched(q, e);
}

static void on_conditions_converted(void *data, struct err *e)
{
	if (e != NULL)
		end_round(data, e);
	else
		call_next(data);
}

static void on_authorizer_answer(struct login_attempt *t)
{
	call_next(container_of(t, struct webhook_run, attempt));
}

/* r->object holds the current result during the calls. */
static void call_next(struct webhook_run *run)
{
	struct err *e = NULL;
	bool waits = false;
	uint64_t cost = 0;

	while (run->at < run->set->count && e == NULL && !waits) {
		size_t i = run->at++;
		struct review_call *q = ARENA_NEW(run->r->a, struct review_call);
		bool found = false;

		if (run->passes > 0 && !run->again[i])
			continue;
		q->run = run;
		q->webhook = &run->set->items[i];
		login_attempt_begin(&run->attempt);
		e = should_call(&run->ad, q->webhook, &run->ns, &cost, &q->view, &found);
		if (login_attempt_wait(&run->attempt, run->r->loop, on_authorizer_answer)) {
			err_free(e);
			run->at = i;
			return;
		}
		if (conversion_is_first(e)) {
			run->at = i;
			conversion_of_first(run->r, on_conditions_converted, run);
			return;
		}
		if (e != NULL || !found)
			continue;
		e = call_webhook(q, on_mutated, &waits);
		if (e == NULL && !waits)
			waits = flow_yield(run->r, &run->step, resume_calls);
	}
	if (waits)
		return;
	run->object = run->r->object;
	end_round(run, e);
}

/* ---- validating webhooks: parallel calls ---- */

static void record_rejection(struct review_call *q, struct err *e)
{
	struct webhook_run *run = q->run;
	size_t i = (size_t)(q - run->calls);

	if (e != NULL && (run->refusal == NULL || i < run->refused_by)) {
		err_free(run->refusal);
		run->refusal = e;
		run->refused_by = i;
	} else {
		err_free(e);
	}
}

static void check_all_answered(struct webhook_run *run)
{
	struct err *e = run->refusal;

	if (--run->pending > 0)
		return;
	run->refusal = NULL;
	end_round(run, e);
}

static void on_validated(void *data, int status, struct bytes body, struct err *e)
{
	struct review_call *q = data;
	struct webhook_response response;

	record_rejection(q, read_response(q, status, body, e, &response));
	check_all_answered(q->run);
}

static void call_all(struct webhook_run *run)
{
	while (run->at < run->count) {
		struct review_call *q = &run->calls[run->at++];
		bool waits;

		record_rejection(q, call_webhook(q, on_validated, &waits));
		run->pending += waits;
		if (run->at < run->count && flow_yield(run->r, &run->step, resume_calls))
			return;
	}
	check_all_answered(run);
}

/* ---- start ---- */

static void resume_calls(struct backlog_item *step)
{
	struct webhook_run *run = container_of(step, struct webhook_run, step);

	if (run->wanted == WANTED_VALIDATION)
		call_all(run);
	else
		call_next(run);
}

static void on_begin(struct request_later *later)
{
	struct webhook_run *run = container_of(later, struct webhook_run, later);
	struct api_request *r = run->r;

	run->at = 0;
	if (!flow_take(r, "webhooks", LIMIT_WEBHOOK_REQUESTS, &run->waiting)) {
		end_round(run, flow_error("Too many requests wait for admission webhooks"));
	} else if (run->wanted == WANTED_VALIDATION) {
		run->pending = 1; /* Until all calls have begun. */
		call_all(run);
	} else {
		r->object = value_copy(r->a, &run->object);
		call_next(run);
	}
}

void webhooks_call(struct api_request *r, void (*done)(void *data, bool again, struct err *e),
		   void *data)
{
	struct webhook_run *run = r->webhooks;

	flow_leave(r);
	if (run->until_ms == 0)
		run->until_ms = loop_now_ms(r->loop) + (uint64_t)LIMIT_WEBHOOKS_MS;
	run->done = done;
	run->data = data;
	request_later(r, &run->later, on_begin);
}
