/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: HorizontalPodAutoscalers (pkg/controller/podautoscaler/horizontal.go).
 *
 *   run 1: reads the scale of the target live, and runs again with it
 *   run 2: 0 replicas: disabled; outside of min and max: rescales; otherwise reads the scale again,
 *          with the metrics of the pods that it selects
 *   run 3: evaluates the metrics (autoscaling.h) and rescales
 *   after the sync period: starts again
 *
 * Earlier recommendations and changes are in the key's history. They are lost with leadership, as
 * in Kubernetes: then the current size counts as the first recommendation.
 */
#include "base/array.h"
#include "base/cause/cause.h"
#include "base/limits.h"
#include "ctrl/autoscaling/autoscaling.h"
#include "ctrl/autoscaling/autoscaling_selectors.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/core/aggregated.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/scales.h"

#define SCALE   "scale"
#define RESCALE "rescale"
#define METRICS "metrics"

/* From so many autoscalers in a namespace on, they share one list of its metrics. For fewer, the API
 * server selects their pods with less work than it needs for the list. */
#define AUTOSCALERS_SHARING 10
#define COMPETITORS_SHOWN   20

struct autoscaling {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *object, *status;
	struct value old_status;
	const struct event_about *about;
	const struct value *target;     /* spec.scaleTargetRef */
	const struct value *behavior;   /* spec.behavior; NULL: none. */
	struct value scale;             /* As read. */
	const struct plan_op *measured; /* The list of PodMetrics; NULL: not read yet. */
	int64_t min, max, current;
	bool has_metrics; /* They have been requested. */
};

/* An autoscaler of an earlier version has no generation until its spec changes. */
static void observe_generation(struct autoscaling *h, struct value *v)
{
	if (h->row->generation > 0)
		value_set(h->rc->arena, v, "observedGeneration", value_int(h->row->generation));
}

/* The autoscaler has removed the last replica, and not a user who wants the target to stay off. */
static bool was_scaled_to_zero(const struct autoscaling *h)
{
	return condition_is(&h->old_status, "ScaledToZero", "True");
}

/* setConditionInList: changes it in place; the time changes only with the status. */
static void set_condition(struct autoscaling *h, const char *type, const char *status,
			  const char *reason, const char *message)
{
	struct value *c = condition_find(h->status, type), fresh = value_object(), *list;
	struct arena *a = h->rc->arena;

	if (c == NULL) {
		list = value_need_list(a, h->status, "conditions");
		value_set_str(a, &fresh, "type", type);
		c = value_append(a, list, fresh);
	}
	if (!value_is(value_get(c, "status"), status))
		value_set(a, c, "lastTransitionTime", condition_time(a, reconcile_now_s(h->rc)));
	value_set_str(a, c, "status", status);
	value_set_str(a, c, "reason", reason);
	value_set_str(a, c, "message", message);
	observe_generation(h, c);
}

/* Compares them as they are stored, where a zero or an empty text equals an absent one. */
static bool is_status_changed(struct autoscaling *h)
{
	const struct type t = type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER_STATUS);
	scoped_buf before = { 0 }, after = { 0 };

	codec_protobuf_write(t, &h->old_status, &before);
	codec_protobuf_write(t, h->status, &after);
	return !bytes_eq(buf_bytes(&before), buf_bytes(&after));
}

static void write_status(struct autoscaling *h)
{
	observe_generation(h, h->status);
	if (is_status_changed(h))
		plan_update_status(h->rc->plan, kind_resource(KIND_HORIZONTAL_POD_AUTOSCALER),
				   kind_message(KIND_HORIZONTAL_POD_AUTOSCALER), h->object);
	plan_again(h->rc->plan, h->rc->periods->autoscaler_ms);
}

static void set_replicas(struct autoscaling *h, int64_t desired)
{
	value_set(h->rc->arena, h->status, "currentReplicas", value_int(h->current));
	value_set(h->rc->arena, h->status, "desiredReplicas", value_int(desired));
}

/* ---- target ---- */

static void report_no_scale(struct autoscaling *h, const char *why)
{
	autoscaling_selectors_set(h->rc, "");
	plan_event(h->rc->plan, h->about, EVENT_WARNING, "FailedGetScale", why);
	set_condition(h, "AbleToScale", "False", "FailedGetScale",
		      arena_printf(h->rc->arena,
				   "the HPA controller was unable to get the target's current "
				   "scale: %s",
				   why));
	write_status(h);
}

/* Returns NULL, after reporting it, if the kind does not exist. */
static const struct scale_place *find_target(struct autoscaling *h)
{
	struct arena *a = h->rc->arena;
	struct scale_place *place = ARENA_NEW(a, struct scale_place);
	const char *version = value_get_cstr(a, h->target, "apiVersion");
	const char *kind = value_get_cstr(a, h->target, "kind");

	if (scale_find(h->rc, version, kind, value_get_cstr(a, h->target, "name"), place) !=
	    SCALE_NO_KIND)
		return place;
	report_no_scale(h, arena_printf(a, "no matches for kind \"%s\" in group \"%s\"", kind,
					scale_group(a, version)));
	return NULL;
}

/* Reads the scale of the target, or first where it is, and runs again with it. */
static void read_scale(struct autoscaling *h)
{
	const struct scale_place *place = find_target(h);

	if (place == NULL)
		return;
	scale_plan_get(h->rc, place, SCALE);
	h->rc->plan->rerun = true;
}

/* Reports why no number of replicas could be calculated, as a condition and an event. */
static void report_failure(struct autoscaling *h, const char *reason, const char *message,
			   const char *error)
{
	set_condition(h, "ScalingActive", "False", reason, message);
	set_replicas(h, value_integer(value_get(&h->old_status, "desiredReplicas")));
	plan_event(h->rc->plan, h->about, EVENT_WARNING, "FailedComputeMetricsReplicas", error);
}

/* ---- conflicting autoscalers ---- */

struct names {
	const char **items; /* In the arena. */
	size_t count, cap;
};

static void add_name(struct arena *a, struct names *to, const char *name)
{
	ARENA_GROW(a, to->items, to->count, to->cap);
	to->items[to->count++] = arena_strdup(a, name);
}

static struct names find_pods(struct autoscaling *h, const struct selector *selector)
{
	const struct cache_kind *all = reconcile_kind(h->rc, KIND_POD);
	scoped_arena scratch = { 0 };
	struct names found = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *p = cache_selected(all, h->row->ns, selector, &at); p != NULL;
	     p = cache_next(&at), arena_reset(&scratch))
		if (owner_refs_match(selector, p, &scratch))
			add_name(h->rc->arena, &found, p->name);
	return found;
}

/*
 * Autoscalers with a common Pod would revert each other. Returns true if there are several; then none
 * acts.
 */
static bool has_competitor(struct autoscaling *h, const struct selector *selector,
			   const char *selector_text)
{
	struct arena *a = h->rc->arena;
	struct value names = autoscaling_selectors_find(h->rc, selector);
	const char *list = "", *why;

	if (names.len < 2)
		return false;
	value_sort(&names);
	for (size_t i = 0; i < min(names.len, COMPETITORS_SHOWN); i++)
		list = arena_printf(a, "%s%s%s/%s", list, i > 0 ? " " : "", h->row->ns,
				    value_member_at(&names, i)->key);
	why = arena_printf(a, "pods by selector %s are controlled by multiple HPAs: [%s]",
			   selector_text, list);
	plan_event(h->rc->plan, h->about, EVENT_WARNING, "AmbiguousSelector", why);
	report_failure(h, "AmbiguousSelector", why, why);
	return true;
}

/* ---- decision ---- */

static void set_scaled_to_zero(struct autoscaling *h, bool is_zero)
{
	set_condition(h, "ScaledToZero", is_zero ? "True" : "False",
		      is_zero ? "ScaledToZero" : "NotScaledToZero",
		      is_zero ? "the HPA controller scaled the workload to zero"
			      : "the HPA controller did not scale the workload to zero");
}

static void rescale_target(struct autoscaling *h, int64_t desired, const char *reason)
{
	struct arena *a = h->rc->arena;
	const struct scale_place *place = find_target(h);
	struct plan_op *op;

	if (place == NULL)
		return;
	if (place->target.resource == NULL) { /* The target was changed since its scale was read. */
		read_scale(h);
		return;
	}
	set_scaled_to_zero(h, desired == 0);
	/* The condition is stored first: if it were lost, the target would never start again. */
	if (desired == 0 && !was_scaled_to_zero(h)) {
		plan_again(h->rc->plan, 1000);
		return;
	}
	value_set(a, value_need_object(a, &h->scale, "spec"), "replicas", value_int(desired));
	op = scale_plan_update(h->rc, place, &h->scale);
	op->tag = RESCALE;
	h->rc->plan->rerun = true;
	op->on_success = (struct plan_op_event){ h->about, EVENT_NORMAL, "SuccessfulRescale",
						 arena_printf(a, "New size: %lld; reason: %s",
							      (long long)desired, reason) };
	op->on_failure =
		(struct plan_op_event){ h->about, EVENT_WARNING, "FailedRescale",
					arena_printf(a, "New size: %lld; reason: %s; error: %%s",
						     (long long)desired, reason),
					ERR_CONFLICT };
	set_replicas(h, desired);
	set_condition(h, "AbleToScale", "True", "SucceededRescale",
		      arena_printf(a,
				   "the HPA controller was able to update the target scale to %lld",
				   (long long)desired));
	value_set(a, h->status, "lastScaleTime", condition_time(a, reconcile_now_s(h->rc)));
	autoscaling_changed(h->rc->history, h->behavior, h->current, desired, h->rc->monotonic_ms);
}

/* Called in the run after a rescale. */
static void finish_rescale(struct autoscaling *h, const struct plan_op *op)
{
	if (op->code == ERR_OK) {
		write_status(h);
		return;
	}
	autoscaling_unchanged(h->rc->history);
	if (op->cause == CAUSE(ObjectModified)) {
		read_scale(h);
		return;
	}
	set_condition(h, "AbleToScale", "False", "FailedUpdateScale",
		      arena_printf(h->rc->arena,
				   "the HPA controller was unable to update the target scale: %s",
				   op->message));
	write_status(h);
}

/* ---- metrics ---- */

/* Tag of the request for the n-th metric. */
static const char *tag_of_metric(struct autoscaling *h, size_t n)
{
	return arena_printf(h->rc->arena, "metric %zu", n);
}

/* Requests the metrics of other servers. Returns whether there are any. */
static bool request_custom(struct autoscaling *h, const char *selector)
{
	const struct value *metrics = value_path(h->object, "spec.metrics");
	bool any = false;

	for (size_t i = 0; i < value_count(metrics); i++) {
		struct client_target target;
		struct plan_op *op;
		const char *query;

		if (!autoscaling_source(h->rc, value_at(metrics, i), selector, &target, &query))
			continue;
		op = target.name[0] == '\0' ? plan_list(h->rc->plan, &target)
					    : plan_get(h->rc->plan, &target);
		op->query = query;
		op->json = true;
		op->tag = tag_of_metric(h, i);
		op->alone = true;
		any = true;
	}
	return any;
}

static bool shares_metrics(struct autoscaling *h)
{
	const struct cache_kind *all = reconcile_kind(h->rc, KIND_HORIZONTAL_POD_AUTOSCALER);
	struct cache_cursor at;
	size_t n = 0;

	for (const struct cache_row *r = cache_in_ns(all, h->row->ns, &at);
	     r != NULL && n < AUTOSCALERS_SHARING; r = cache_next(&at))
		n++;
	return n == AUTOSCALERS_SHARING;
}

static void request_resources(struct autoscaling *h, const char *selector_text)
{
	const struct client_target target = { .group = "metrics.k8s.io",
					      .version = "v1beta1",
					      .resource = "pods",
					      .ns = h->row->ns,
					      .name = "",
					      .subresource = "" };
	struct selector *selector;
	struct plan_op *op;
	scoped_buf query = { 0 };
	scoped_err struct err *invalid = /* Reported with the metrics. */
		selector_parse_labels(h->rc->arena, selector_text, &selector);

	buf_add_str(&query, "labelSelector=");
	buf_add_escaped(&query, BYTES_STR(selector_text), "");
	op = plan_list(h->rc->plan, &target);
	op->tag = METRICS;
	op->alone = true;
	op->query = arena_text(h->rc->arena, buf_bytes(&query));
	if (invalid == NULL && shares_metrics(h)) {
		struct names pods = find_pods(h, selector);

		op->shared = true;
		op->names = pods.items;
		op->name_count = pods.count;
	}
}

/* Requests the metrics, and the scale again, for the next run. Returns false if none can be read. */
static bool request_metrics(struct autoscaling *h, const char *selector)
{
	bool resources = autoscaling_needs_pod_metrics(value_path(h->object, "spec.metrics")), any;

	plan_group_begin(h->rc->plan, false);
	any = request_custom(h, selector) || resources;
	if (resources)
		request_resources(h, selector);
	if (any)
		read_scale(h);
	plan_group_end(h->rc->plan);
	return any;
}

/* The highest proposal of all metrics. Returns false, after reporting it, if none is safe: metrics
 * without a value prevent scaling down. */
static bool evaluate_metrics(struct autoscaling *h, const struct selector *selector,
			     int64_t *ret_wanted, const char **ret_name)
{
	const struct autoscaling_input in = { .rc = h->rc,
					      .ns = h->row->ns,
					      .selector = selector,
					      .measured = h->measured,
					      .behavior = h->behavior,
					      .replicas = h->current,
					      .status_replicas = value_integer(
						      value_path(&h->scale, "status.replicas")) };
	const struct value *metrics = value_path(h->object, "spec.metrics");
	struct autoscaling_pods *world = autoscaling_pods_read(&in);
	struct autoscaling_metric failed = { 0 };
	struct arena *a = h->rc->arena;
	struct value statuses = value_list();
	size_t count = value_count(metrics), invalid = 0;

	*ret_wanted = 0;
	*ret_name = "";
	for (size_t i = 0; i < count; i++) {
		struct autoscaling_metric m;

		autoscaling_evaluate(world, value_at(metrics, i),
				     plan_result(h->rc->results, tag_of_metric(h, i)), &m);
		value_append(a, &statuses, m.status);
		if (m.reason != NULL) {
			plan_event(h->rc->plan, h->about, EVENT_WARNING, m.reason, m.why);
			if (invalid++ == 0)
				failed = m;
		} else if (*ret_wanted == 0 || m.replicas > *ret_wanted) {
			*ret_wanted = m.replicas;
			*ret_name = m.name;
		}
	}
	if (count > 0)
		value_set(a, h->status, "currentMetrics", statuses);
	if (invalid < count && (invalid == 0 || *ret_wanted >= h->current)) {
		set_condition(h, "ScalingActive", "True", "ValidMetricFound",
			      arena_printf(a,
					   "the HPA was able to successfully calculate a replica "
					   "count from %s",
					   *ret_name));
		return true;
	}
	if (count == 0)
		set_replicas(h, value_integer(value_get(&h->old_status, "desiredReplicas")));
	else
		report_failure(
			h, failed.reason,
			arena_printf(a, "the HPA was unable to compute the replica count: %s",
				     failed.why),
			arena_printf(a,
				     "invalid metrics (%zu invalid out of %zu), first error is: %s",
				     invalid, count, failed.full_why));
	return false;
}

static void scale_by_metrics(struct autoscaling *h, const struct selector *selector)
{
	struct autoscaling_decision verdict;
	const struct autoscaling_limits limits = { .behavior = h->behavior,
						   .min = h->min,
						   .max = h->max,
						   .current = h->current,
						   .now_ms = h->rc->monotonic_ms };
	const char *name;
	int64_t wanted;

	if (!evaluate_metrics(h, selector, &wanted, &name))
		return;
	autoscaling_limit(h->rc->history, &limits, wanted, &verdict);
	set_condition(h, "AbleToScale", "True", verdict.able_reason, verdict.able_message);
	set_condition(h, "ScalingLimited", verdict.limited ? "True" : "False", verdict.limit_reason,
		      verdict.limit_message);
	if (verdict.replicas == h->current)
		set_replicas(h, h->current);
	else
		rescale_target(h, verdict.replicas,
			       wanted > h->current
				       ? arena_printf(h->rc->arena, "%s above target", name)
			       : wanted < h->current ? "All metrics below target"
						     : "");
}

static void use_metrics(struct autoscaling *h, const char *selector_text)
{
	struct selector *selector;
	struct err *e = selector_parse_labels(h->rc->arena, selector_text, &selector);
	const char *why;

	if (e != NULL) {
		why = arena_printf(h->rc->arena,
				   "couldn't convert selector into a corresponding internal "
				   "selector object: %s",
				   e->message);
		err_free(e);
		plan_event(h->rc->plan, h->about, EVENT_WARNING, "InvalidSelector", why);
		report_failure(h, "InvalidSelector", why, why);
	} else if (!has_competitor(h, selector, selector_text)) {
		scale_by_metrics(h, selector);
	}
}

/* Returns false if metrics must be read first. */
static bool calculate_replicas(struct autoscaling *h)
{
	const char *selector = value_cstr(h->rc->arena, value_path(&h->scale, "status.selector"));

	autoscaling_selectors_set(h->rc, selector);
	if (h->current > 0 && was_scaled_to_zero(h))
		set_scaled_to_zero(h, false);
	if (h->current == 0 && !was_scaled_to_zero(h)) {
		value_remove(h->status, "currentMetrics");
		set_replicas(h, 0);
		set_condition(h, "ScalingActive", "False", "ScalingDisabled",
			      "scaling is disabled since the replica count of the target is zero");
	} else if (h->current > h->max) {
		value_remove(h->status, "currentMetrics");
		rescale_target(h, h->max, "Current number of replicas above Spec.MaxReplicas");
	} else if (h->current < h->min) {
		value_remove(h->status, "currentMetrics");
		rescale_target(h, h->min, "Current number of replicas below Spec.MinReplicas");
	} else if (selector[0] == '\0') {
		plan_event(h->rc->plan, h->about, EVENT_WARNING, "SelectorRequired",
			   "selector is required");
		report_failure(h, "InvalidSelector", "the HPA target's scale is missing a selector",
			       "selector is required");
	} else if (!h->has_metrics && request_metrics(h, selector)) {
		return false;
	} else {
		use_metrics(h, selector);
	}
	return true;
}

static void process_scale(struct autoscaling *h, const struct plan_op *op)
{
	struct err *e;

	if (!op->done || op->code != ERR_OK) {
		report_no_scale(h, arena_strdup(h->rc->arena, op->message));
		return;
	}
	e = aggregated_read_as(h->rc->arena, type_builtin(K8S_AUTOSCALING_V1_SCALE), op->answer,
			       &h->scale);
	if (e != NULL) {
		report_no_scale(h, arena_strdup(h->rc->arena, e->message));
		err_free(e);
		return;
	}
	if (op->revision != 0)
		value_set(h->rc->arena, value_need_object(h->rc->arena, &h->scale, "metadata"),
			  "resourceVersion",
			  value_str(arena_printf(h->rc->arena, "%lld", (long long)op->revision)));
	h->current = value_integer(value_path(&h->scale, "spec.replicas"));
	set_condition(h, "AbleToScale", "True", "SucceededGetScale",
		      "the HPA controller was able to get the target's current scale");
	autoscaling_begin(h->rc->history, h->current, h->rc->monotonic_ms);
	if (calculate_replicas(h))
		write_status(h);
}

static bool has_requested_metrics(const struct plan *results)
{
	for (uint32_t i = 0; results != NULL && i < results->op_count; i++) {
		if (strcmp(results->ops[i].tag, SCALE) != 0 &&
		    results->ops[i].type != PLAN_DISCOVER)
			return true;
	}
	return false;
}

static struct err *horizontal_pod_autoscaler_reconcile(struct reconcile *rc)
{
	struct autoscaling h = { .rc = rc };
	const struct plan_op *scale = plan_result(rc->results, SCALE);
	const struct plan_op *rescaled = plan_result(rc->results, RESCALE);
	const struct value *spec;

	h.row = cache_get(reconcile_kind(rc, KIND_HORIZONTAL_POD_AUTOSCALER), rc->ns, rc->name);
	h.object = h.row == NULL ? NULL : cache_read(rc->arena, h.row);
	if (h.object == NULL) {
		autoscaling_selectors_set(rc, "");
		reconcile_forget(rc);
		return NULL;
	}
	value_need_object(rc->arena, h.object, "status");
	spec = value_need_object(rc->arena, h.object, "spec");
	h.status = value_get(h.object, "status");
	h.old_status = value_copy(rc->arena, h.status);
	h.about = owner_refs_about(rc->arena, h.row, KIND_HORIZONTAL_POD_AUTOSCALER);
	h.target = value_get(spec, "scaleTargetRef");
	h.min = value_get(spec, "minReplicas") == NULL
			? 1
			: value_integer(value_get(spec, "minReplicas"));
	h.max = value_integer(value_get(spec, "maxReplicas"));
	h.behavior = value_get(spec, "behavior");
	h.measured = plan_result(rc->results, METRICS);
	h.has_metrics = has_requested_metrics(rc->results);
	if (scale != NULL) {
		process_scale(&h, scale);
		return NULL;
	}
	if (rescaled != NULL) {
		finish_rescale(&h, rescaled);
		return NULL;
	}
	read_scale(&h);
	return NULL;
}

/* Ignores updates of the status. */
static void enqueue_of_change(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	if (row == NULL || old == NULL || !cache_same_labels_and_spec(old, row))
		enqueue_self(e, old, row);
}

const struct controller horizontal_pod_autoscaler_controller = {
	.name = "horizontal-pod-autoscaler",
	.account = "horizontal-pod-autoscaler",
	.watches = { { KIND_HORIZONTAL_POD_AUTOSCALER, enqueue_of_change },
		     { KIND_POD, NULL },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL },
		     { KIND_API_SERVICE, NULL } },
	.free_shared = autoscaling_selectors_free,
	.runs_max = LIMIT_AUTOSCALER_RUNS,
	.reconcile = horizontal_pod_autoscaler_reconcile,
};
