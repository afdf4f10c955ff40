/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: reports the status of one pod, like kubelet's status manager.
 *
 *   report_soon -> (end of the loop iteration) compute the status -> changed? -> patch pods/status
 *   report_delete -> send the last status -> delete with grace period 0 -> the worker ends
 *
 * The status of a pod read from disk is reported once its object has arrived from the cluster.
 *
 * There is one call at a time; changes meanwhile are sent with the next one. Failed calls are
 * retried with exponential back-off, unless the object is gone or was replaced.
 */

#define LOG_COMPONENT "pods"
#include "agent/pod/pod_devices.h"
#include "agent/pod/pods_impl.h"
#include "agent/pod/runtime_class.h"
#include "agent/pod/status.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/metrics.h"

#define RETRY_MS 500
#define RETRY_MAX_MS                                                                               \
	(10 * 1000) /* kubelet's syncPeriod. Limits the delay after masters are available again. */

/* kubelet starts a pod in one call of its worker, so both are the same time. */
METRIC_WITH(
	start_seconds, .name = "kubelet_pod_start_duration_seconds",
	.help = "[ALPHA] Duration in seconds from kubelet seeing a pod for the first time to the "
		"pod "
		"starting to run",
	.type = METRIC_HISTOGRAM_TYPE, .bounds_us = metric_bounds_request, .on_use = true);
METRIC_WITH(
	create_seconds, .name = "kubelet_pod_worker_duration_seconds",
	.help = "[ALPHA] Duration in seconds to sync a single pod. Broken down by operation type: "
		"create, update, or sync",
	.labels = "operation_type=\"create\"", .type = METRIC_HISTOGRAM_TYPE,
	.bounds_us = metric_bounds_request, .on_use = true);

struct pod_report {
	struct pod_worker *w;
	struct loop_later later;
	struct loop_timer retry;
	uint64_t delay_ms;
	struct client_call call;
	bool in_flight, stopped;
	bool overwritten;             /* The cluster no longer has the accepted status. */
	bool deleting;                /* The object is to be deleted. */
	bool has_recursive_read_only; /* The pod's directory names its handler, but is removed first. */
	struct buf body;
	/* The status being sent and the last one that was accepted, in two arenas that are
	 * swapped. */
	struct arena arenas[2];
	struct value status[2];
	int sent; /* Index of the accepted status; -1 = none. */
	int made; /* Index of the latest status; -1 = none. */
	/* A status that is newer than the one of the last call, for the pods API; else null. */
	struct arena interim_arena;
	struct value interim;
};

static void send_next(struct pod_report *r);

void report_announce_change(const struct pod_worker *w)
{
	struct pod_devices *d = w->pods->config.devices;

	if (d != NULL && !w->pods->closing.has_begun)
		d->ops->pods_changed(d);
}

static void on_later(struct loop_later *later)
{
	send_next(container_of(later, struct pod_report, later));
}

static void on_retry(struct loop_timer *timer)
{
	send_next(container_of(timer, struct pod_report, retry));
}

void report_open(struct pod_worker *w)
{
	struct pod_report *r = NEW(struct pod_report);

	w->report = r;
	r->w = w;
	r->sent = -1;
	r->made = -1;
	r->later.fn = on_later;
	arena_init(&r->arenas[0], 0);
	arena_init(&r->arenas[1], 0);
	loop_timer_init(&r->retry, w->pods->config.loop, on_retry);
	report_announce_change(w);
}

void report_stop(struct pod_worker *w)
{
	struct pod_report *r = w->report;

	r->stopped = true;
	loop_later_cancel(w->pods->config.loop, &r->later);
	loop_timer_stop(&r->retry);
}

void report_free(struct pod_worker *w)
{
	struct pod_report *r = w->report;

	report_announce_change(w);
	report_stop(w);
	arena_deinit(&r->arenas[0]);
	arena_deinit(&r->arenas[1]);
	arena_deinit(&r->interim_arena);
	buf_deinit(&r->body);
	free(r);
}

void report_soon(struct pod_worker *w)
{
	struct pod_report *r = w->report;

	report_announce_change(w);
	if (!r->stopped && !pod_worker_is(w, WORKER_PASSIVE))
		loop_later(w->pods->config.loop, &r->later, on_later);
}

void report_again(struct pod_worker *w)
{
	w->report->sent = -1;
	report_soon(w);
}

/* The node controller marks the pods of a node that it cannot reach as not ready. Only the node can undo that. */
void report_observe(struct pod_worker *w, const struct value *status)
{
	struct pod_report *r = w->report;

	if (r->sent < 0 || pod_status_is_ready(status) || !pod_status_is_ready(&r->status[r->sent]))
		return;
	r->overwritten = true;
	report_soon(w);
}

void report_delete(struct pod_worker *w)
{
	w->report->deleting = true;
	report_soon(w);
	if (pod_worker_is(w, WORKER_PASSIVE))
		send_next(w->report);
}

const struct value *report_status(const struct pod_worker *w)
{
	return w->report->made < 0 ? NULL : &w->report->status[w->report->made];
}

void agent_pods_each_assigned(struct pods *p,
			      void (*fn)(void *data, const struct value *pod,
					 const struct value *status),
			      void *data)
{
	MAP_FOR(struct pod_worker, w, &p->workers) {
		const struct value *interim = &w->report->interim;
		POD_WORK(w);

		if (pod_worker_is_listed(w) && !pod_object_is(w, OBJECT_DELETED))
			fn(data, &w->tree->pod,
			   interim->type != VALUE_NULL ? interim : report_status(w));
	}
}

/* ---- Calls ---- */

static void retry_later(struct pod_report *r, const struct err *e)
{
	r->delay_ms = backoff_next(r->delay_ms, RETRY_MS, RETRY_MAX_MS);
	log_debug("cannot send a pod's status, retrying", LOG_STR("pod", r->w->name),
		  LOG_STR("namespace", r->w->ns), LOG_ERR(e));
	loop_timer_start(&r->retry, backoff_jitter(r->delay_ms, rng_u64(loop_rng(r->retry.loop))));
}

static bool is_gone(const struct pod_report *r, const struct err *e)
{
	/* NOT_FOUND: deleted, or replaced by another object of that name (the uid is a
	 * precondition). A status patch can also fail with CONFLICT because of concurrent writes;
	 * it is retried. */
	return e->code == ERR_NOT_FOUND || (e->code == ERR_CONFLICT && r->deleting);
}

static void send_delete(struct pod_report *r);

/* The last accepted status, or the one in the cluster. */
static const struct value *known_status(const struct pod_report *r)
{
	return r->sent >= 0 ? &r->status[r->sent] : value_get(&r->w->tree->pod, "status");
}

/* Once for each pod: when the cluster learns that it runs. */
static void observe_start(const struct pod_report *r)
{
	const struct pod_record *record = &r->w->record;
	int64_t started_ms = 0;

	if (!value_is(value_get(&r->status[r->made], "phase"), "Running") ||
	    value_is(value_get(known_status(r), "phase"), "Running"))
		return;
	for (size_t i = 0; i < record->count; i++)
		started_ms = max(started_ms, record->containers[i].started_ms);
	if (record->start_ms == 0 || started_ms < record->start_ms)
		return;
	metric_observe_us(&start_seconds, (uint64_t)(started_ms - record->start_ms) * 1000);
	metric_observe_us(&create_seconds, (uint64_t)(started_ms - record->start_ms) * 1000);
}

static void on_patched(struct client_call *call, const struct client_answer *answer)
{
	struct pod_report *r = container_of(call, struct pod_report, call);
	struct pod_worker *w = r->w;
	POD_WORK(r->w);

	r->in_flight = false;
	if (!r->stopped) {
		if (answer->err != NULL && !is_gone(r, answer->err)) {
			if (answer->err->code == ERR_INVALID ||
			    answer->err->code == ERR_BAD_REQUEST ||
			    answer->err->code == ERR_FORBIDDEN)
				log_warn("the API server rejected a pod's status",
					 LOG_STR("pod", w->name), LOG_STR("namespace", w->ns),
					 LOG_ERR(answer->err));
			/* The patch may have been applied, so the next status is sent even if it is
			 * equal. */
			r->sent = -1;
			retry_later(r, answer->err);
		} else if (answer->err != NULL) {
			/* If the pod still exists, a change of it arrives and the status is sent
			 * again. */
			r->sent = -1;
			if (r->deleting)
				send_delete(r);
			else if (w->is_static) /* Its mirror may have been replaced. */
				retry_later(r, answer->err);
		} else {
			r->delay_ms = 0;
			observe_start(r);
			r->sent = r->made;
			send_next(r);
		}
	}
	pod_worker_release(w);
}

static void on_deleted(struct client_call *call, const struct client_answer *answer)
{
	struct pod_report *r = container_of(call, struct pod_report, call);
	struct pod_worker *w = r->w;

	r->in_flight = false;
	if (!r->stopped) {
		if (answer->err == NULL || is_gone(r, answer->err))
			pod_worker_detach(w);
		else
			retry_later(r, answer->err);
	}
	pod_worker_release(w);
}

static void send_call(struct pod_report *r, const char *verb, const char *subresource,
		      const char *content_type,
		      void (*done)(struct client_call *call, const struct client_answer *answer))
{
	struct pod_worker *w = r->w;

	r->call = (struct client_call){
		.verb = verb,
		.target = { .group = "",
			    .version = "v1",
			    .resource = "pods",
			    .ns = w->ns,
			    .name = w->name,
			    .subresource = subresource },
		.content_type = content_type,
		.body = buf_bytes(&r->body),
		.done = done,
	};
	r->in_flight = true;
	pod_worker_hold(w);
	client_call(w->pods->config.client, &r->call);
}

static void send_delete(struct pod_report *r)
{
	buf_reset(&r->body);
	buf_printf(&r->body,
		   "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"gracePeriodSeconds\":0,"
		   "\"preconditions\":{\"uid\":\"%s\"}}",
		   r->w->uid);
	send_call(r, "delete", "", CLIENT_JSON, on_deleted);
}

static bool delays_end(const struct pod_worker *w)
{
	return pod_fenced_has_volumes(w) || pod_has_claims(w);
}

static bool lacks_recursive_read_only(struct pod_report *r)
{
	if (!r->has_recursive_read_only)
		r->has_recursive_read_only = runtime_class_has_recursive_read_only(r->w);
	return !r->has_recursive_read_only;
}

static struct value compute_status(struct pod_report *r, struct arena *a)
{
	struct pod_worker *w = r->w;
	const struct pods_config *config = &w->pods->config;
	const struct pod_status_input input = {
		.pod = &w->tree->pod,
		.record = &w->record,
		.previous = known_status(r),
		.lacks_recursive_read_only = lacks_recursive_read_only(r),
		.delays_end = delays_end(w),
		.host_ips = { config->host_ips[0], config->host_ips[1] },
		.runtime = config->runtime_name,
		.now_ms = pod_worker_now(w),
	};
	scoped_arena scratch = { 0 };
	struct value made = pod_status(&scratch, &input);

	pod_devices_add_health(w, &scratch, input.previous, &made);
	report_announce_change(w);
	return value_copy_deep(a, &made);
}

/* A call lasts long while no master answers, and programs on the node must not wait for it. */
static void make_interim_status(struct pod_report *r)
{
	if (r->w->pods->config.devices == NULL || pod_worker_is(r->w, WORKER_PASSIVE))
		return;
	arena_reset(&r->interim_arena);
	r->interim = compute_status(r, &r->interim_arena);
}

/* Computes the status into the arena that does not hold the accepted one. Returns whether they
 * differ. */
static bool make_status(struct pod_report *r)
{
	int to = r->sent == 0 ? 1 : 0;
	scoped_arena scratch = { 0 };

	r->interim = value_null();
	arena_deinit(&r->interim_arena);
	arena_reset(&r->arenas[to]);
	r->status[to] = compute_status(r, &r->arenas[to]);
	r->made = to;
	return r->sent < 0 || r->overwritten ||
	       !value_equal(&scratch, &r->status[r->sent], &r->status[to]);
}

static void send_next(struct pod_report *r)
{
	struct pod_worker *w = r->w;
	scoped_arena a = { 0 };
	POD_WORK(w);

	if (r->stopped || pod_worker_is(w, WORKER_ARRIVED))
		return;
	if (r->in_flight) {
		make_interim_status(r);
		return;
	}
	loop_timer_stop(&r->retry);
	if (pod_object_is(w, OBJECT_DELETED)) {
		if (r->deleting)
			pod_worker_detach(w);
		return;
	}
	/* There is no object to patch, or the times of its conditions are not known yet. */
	if ((w->is_static && w->mirror_uid == NULL) || pod_object_is(w, OBJECT_SAVED)) {
		(void)make_status(r);
		return;
	}
	/* After a power cut, the agent acts on its files before a master answers. */
	if (instance_cleanup_syncs(w) && pod_has_final_exit(&w->tree->pod, &w->record))
		return;
	if (!pod_worker_is(w, WORKER_PASSIVE) && !w->is_placeholder && make_status(r)) {
		const int64_t now_ms = pod_worker_now(w);
		const int64_t delay_ms = pod_status_is_ready(known_status(r))
						 ? pod_status_delay_ms(&w->record, now_ms)
						 : pod_status_first_delay_ms(&w->record, now_ms);

		if (delay_ms > 0) {
			loop_timer_start(&r->retry, (uint64_t)delay_ms);
			return;
		}
		arena_init(&a, 0);
		buf_reset(&r->body);
		pod_status_patch(&a, w->is_static ? w->mirror_uid : w->uid, known_status(r),
				 &r->status[r->made], &r->body);
		r->overwritten = false;
		send_call(r, "patch", "status", CLIENT_STRATEGIC_PATCH, on_patched);
		return;
	}
	if (r->deleting && !delays_end(w))
		send_delete(r);
}
