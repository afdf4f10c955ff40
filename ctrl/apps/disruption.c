/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the status of PodDisruptionBudgets (pkg/controller/disruption): how many Pods are healthy,
 * how many must be, and how many may be evicted. The eviction subresource checks it, decreases
 * disruptionsAllowed and adds the Pod to disruptedPods. Such a Pod counts as evicted until it is
 * deleted, or for two minutes.
 *
 * Percentages refer to the expected number of Pods, which their controllers specify. Built-in
 * controllers are in the cache; for others the scale subresource is read, and the key runs again
 * with the results. If one cannot be read, no eviction is allowed.
 */
#include "api/machinery/codec/wire.h"
#include "api/machinery/go_print.h"
#include "base/map.h"
#include "ctrl/apps/int_or_percent.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/core/aggregated.h"
#include "ctrl/pods.h"
#include "ctrl/scales.h"
#include "proto/out/k8s_numbers.h"

#define DELETION_TIMEOUT_S 120 /* DeletionTimeout */

/* A controller whose kind is not in the cache. */
struct foreign {
	const struct cache_owner *owner;
	enum scale_search search;
	struct scale_place place;
	const struct plan_op *answer; /* Its scale. */
};

struct budget {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *object, *status;
	const struct event_about *about;
	const struct cache_row **pods;
	size_t pod_count;
	int64_t expected, desired, healthy;
	struct value disrupted;
	const char *failure; /* Why the expected number is unknown, or NULL. */
	bool failure_may_pass;
	size_t unmanaged;
	/* Entries with the same kind share the result of the first lookup. */
	struct foreign *foreign;
	size_t foreign_count;
	struct map owners; /* By uid. */
};

/* ---- Pods ---- */

static struct err *select_pods(struct budget *b)
{
	const struct cache_kind *pods = reconcile_kind(b->rc, KIND_POD);
	const struct value *v = value_path(b->object, "spec.selector");
	struct selector *selector = NULL;
	scoped_arena scratch = { 0 };
	struct cache_cursor at;
	size_t cap = 0;

	if (v == NULL)
		return NULL; /* Selects no Pods. */
	TRY(selector_from_value(b->rc->arena, v, &selector));
	for (const struct cache_row *p = cache_selected(pods, b->row->ns, selector, &at); p != NULL;
	     p = cache_next(&at))
		cap++;
	b->pods = arena_alloc(b->rc->arena, (cap + 1) * sizeof(const struct cache_row *));
	for (const struct cache_row *p = cache_selected(pods, b->row->ns, selector, &at); p != NULL;
	     p = cache_next(&at)) {
		if (owner_refs_match(selector, p, &scratch))
			b->pods[b->pod_count++] = p;
		arena_reset(&scratch);
	}
	return NULL;
}

/* ---- expected Pods ---- */

/*
 * The object that specifies the number of replicas: the Pod's controller, or the Deployment of its
 * ReplicaSet.
 */
static const struct cache_row *scaled_owner(struct budget *b, const struct cache_row *pod,
					    enum controller_kind *ret_kind)
{
	enum controller_kind kind = kind_of_owner(pod->controller);
	const struct cache_row *row;

	if (kind != KIND_REPLICA_SET && kind != KIND_REPLICATION_CONTROLLER &&
	    kind != KIND_STATEFUL_SET)
		return NULL;
	row = cache_get_uid(reconcile_kind(b->rc, kind), pod->controller->uid);
	if (row != NULL && kind == KIND_REPLICA_SET && row->controller != NULL &&
	    kind_of_owner(row->controller) == KIND_DEPLOYMENT) {
		kind = KIND_DEPLOYMENT;
		row = cache_get_uid(reconcile_kind(b->rc, kind), row->controller->uid);
	}
	*ret_kind = kind;
	return row;
}

static const char *no_controller_message(struct budget *b, const struct cache_row *pod)
{
	return arena_printf(b->rc->arena, "found no controllers for pod \"%s\"", pod->name);
}

static const char *no_scale_message(struct budget *b, const char *resource, const char *group)
{
	return arena_printf(b->rc->arena, "%s%s%s does not implement the scale subresource",
			    resource, group[0] != '\0' ? "." : "", group);
}

static const char *missing_owner_message(struct budget *b, const struct cache_row *pod)
{
	enum controller_kind kind = kind_of_owner(pod->controller);

	if (kind == KIND_REPLICA_SET || kind == KIND_STATEFUL_SET ||
	    kind == KIND_REPLICATION_CONTROLLER)
		return no_controller_message(b, pod);
	return no_scale_message(b, kind_resource(kind)->resource, kind_resource(kind)->group);
}

/*
 * Looks up each kind only once, since Pods may have many owners, and parsing definitions is slow.
 */
static void find_scale_of_kind(struct budget *b, struct foreign *f, struct map *kinds)
{
	const struct cache_owner *o = f->owner;
	const char *kind = arena_printf(b->rc->arena, "%s %s", o->api_version, o->kind);
	const struct foreign *same = map_get(kinds, BYTES_STR(kind));

	if (same == NULL) {
		f->search = scale_find(b->rc, o->api_version, o->kind, o->name, &f->place);
		map_set(kinds, BYTES_STR(kind), f);
		return;
	}
	f->search = same->search;
	f->place = same->place;
	f->place.target.name = arena_strdup(b->rc->arena, o->name);
}

static void collect_foreign(struct budget *b)
{
	struct map kinds = { 0 };

	b->foreign = arena_alloc(b->rc->arena, (b->pod_count + 1) * sizeof(*b->foreign));
	for (size_t i = 0; i < b->pod_count; i++) {
		const struct cache_owner *o = b->pods[i]->controller;
		struct foreign *f = &b->foreign[b->foreign_count];

		if (o == NULL || kind_of_owner(o) != KIND_NONE ||
		    map_get(&b->owners, BYTES_STR(o->uid)) != NULL)
			continue;
		*f = (struct foreign){ .owner = o };
		find_scale_of_kind(b, f, &kinds);
		map_set(&b->owners, BYTES_STR(o->uid), f);
		b->foreign_count++;
	}
	map_deinit(&kinds);
}

/* Objects without a scale subresource need no request. */
static bool has_scale(const struct foreign *f)
{
	return f->search != SCALE_NO_KIND && f->place.is_served;
}

static void find_answers(struct budget *b)
{
	const struct plan *results = b->rc->results;

	for (uint32_t i = 0; results != NULL && i < results->op_count; i++) {
		struct foreign *f = map_get(&b->owners, BYTES_STR(results->ops[i].tag));

		if (f != NULL)
			f->answer = &results->ops[i];
	}
}

/* Returns true if scales are missing; then the key runs again with all of them. */
static bool request_scales(struct budget *b)
{
	bool missing = false;

	collect_foreign(b);
	find_answers(b);
	for (size_t i = 0; i < b->foreign_count; i++)
		missing |= has_scale(&b->foreign[i]) && b->foreign[i].answer == NULL;
	for (size_t i = 0; i < b->foreign_count && missing; i++) {
		const struct foreign *f = &b->foreign[i];

		/* Also the discovery of a kind that was not found, or the rerun would ask for it again. */
		if (f->place.is_served)
			scale_plan_get(b->rc, &f->place, arena_strdup(b->rc->arena, f->owner->uid));
	}
	b->rc->plan->rerun = missing;
	return missing;
}

static void count_foreign(struct budget *b, const struct cache_row *pod)
{
	const struct foreign *f = map_get(&b->owners, BYTES_STR(pod->controller->uid));
	struct value scale;
	struct err *e;

	if (f->search != SCALE_FOUND) {
		b->failure_may_pass = f->place.is_aggregated;
		b->failure =
			arena_printf(b->rc->arena, "no matches for kind \"%s\" in version \"%s\"",
				     f->owner->kind, f->owner->api_version);
		return;
	}
	if (!f->place.is_served) {
		b->failure = no_scale_message(b, f->place.target.resource, f->place.target.group);
		return;
	}
	if (f->answer->code != ERR_OK) {
		b->failure_may_pass = f->answer->code != ERR_NOT_FOUND;
		b->failure = b->failure_may_pass ? arena_strdup(b->rc->arena, f->answer->message)
						 : no_controller_message(b, pod);
		return;
	}
	e = aggregated_read_as(b->rc->arena, type_builtin(K8S_AUTOSCALING_V1_SCALE),
			       f->answer->answer, &scale);
	if (e != NULL || !value_is(value_path(&scale, "metadata.uid"), f->owner->uid))
		b->failure = no_controller_message(b, pod);
	else
		b->expected += value_integer(value_path(&scale, "spec.replicas"));
	err_free(e);
}

static void count_replicas(struct budget *b, const struct cache_row *owner)
{
	const struct value *replicas = value_path(cache_read(b->rc->arena, owner), "spec.replicas");

	b->expected += replicas == NULL ? 1 : value_integer(replicas);
}

/* Counts each controller once. */
static void count_scales(struct budget *b)
{
	struct map seen = { 0 };

	for (size_t i = 0; i < b->pod_count && b->failure == NULL; i++) {
		const struct cache_row *pod = b->pods[i], *owner = NULL;
		enum controller_kind kind;
		const char *uid;

		if (pod->controller == NULL) {
			b->unmanaged++;
			continue;
		}
		if (kind_of_owner(pod->controller) != KIND_NONE) {
			owner = scaled_owner(b, pod, &kind);
			if (owner == NULL) {
				b->failure = missing_owner_message(b, pod);
				break;
			}
		}
		uid = owner != NULL ? owner->uid : pod->controller->uid;
		if (map_set(&seen, BYTES_STR(uid), (void *)pod) != NULL)
			continue;
		if (owner != NULL)
			count_replicas(b, owner);
		else
			count_foreign(b, pod);
	}
	map_deinit(&seen);
}

/* Returns false if results are missing. */
static bool count_expected(struct budget *b)
{
	const struct value *min = value_path(b->object, "spec.minAvailable");
	const struct value *max = value_path(b->object, "spec.maxUnavailable");
	struct arena *a = b->rc->arena;

	if ((max != NULL || (min != NULL && min->type == VALUE_STRING)) && request_scales(b))
		return false;
	if (max != NULL) {
		count_scales(b);
		b->desired = max(b->expected - int_or_percent_scale(a, max, b->expected, true), 0);
	} else if (min != NULL && min->type != VALUE_STRING) {
		b->desired = value_integer(min);
		b->expected = (int64_t)b->pod_count;
	} else if (min != NULL) {
		count_scales(b);
		b->desired = int_or_percent_scale(a, min, b->expected, true);
	}
	return true;
}

/* ---- healthy Pods ---- */

static void count_healthy(struct budget *b)
{
	const struct value *noted = value_get(b->status, "disruptedPods");
	int64_t now_s = reconcile_now_s(b->rc);

	b->disrupted = value_object();
	for (size_t i = 0; i < b->pod_count; i++) {
		const struct cache_row *pod = b->pods[i];
		const struct value *since = value_get(noted, pod->name);
		int64_t end_s;

		if (pod->deleting)
			continue;
		if (since != NULL) {
			end_s = condition_seconds(since) + DELETION_TIMEOUT_S;
			if (end_s > now_s) {
				value_set(b->rc->arena, &b->disrupted, pod->name, *since);
				plan_again(b->rc->plan, (uint64_t)(end_s - now_s) * 1000);
				continue;
			}
			plan_event(
				b->rc->plan, owner_refs_about(b->rc->arena, pod, KIND_POD),
				EVENT_WARNING, "NotDeleted",
				arena_printf(b->rc->arena,
					     "Pod was expected by PDB %s/%s to be deleted but it "
					     "wasn't",
					     b->row->ns, b->row->name));
		}
		b->healthy += pod->ready;
	}
}

/* ---- status ---- */

/* Sets a metav1.Condition like meta.SetStatusCondition. */
static void set_condition(struct budget *b, const char *status, const char *reason,
			  const char *message)
{
	const struct condition c = { .type = "DisruptionAllowed",
				     .status = status,
				     .reason = reason,
				     .message = message,
				     .now_s = reconcile_now_s(b->rc) };
	const struct value *observed = value_get(b->status, "observedGeneration");
	struct value *set;

	condition_set(b->rc->arena, b->status, &c, true);
	set = condition_find(b->status, c.type);
	value_set_str(b->rc->arena, set, "message", message);
	if (observed != NULL)
		value_set(b->rc->arena, set, "observedGeneration", *observed);
}

static void write_status(struct budget *b)
{
	struct value old = value_copy(b->rc->arena, b->status);
	struct arena *a = b->rc->arena;
	int64_t allowed = b->healthy - b->desired;

	if (b->expected <= 0 || allowed < 0)
		allowed = 0;
	/* After a failure observedGeneration stays unchanged, since the counts belong to it. */
	if (b->failure != NULL) {
		value_set(a, b->status, "disruptionsAllowed", value_int(0));
		set_condition(b, "False", "SyncFailed", b->failure);
	} else {
		value_set(a, b->status, "observedGeneration", value_int(b->row->generation));
		value_set(a, b->status, "disruptionsAllowed", value_int(allowed));
		value_set(a, b->status, "currentHealthy", value_int(b->healthy));
		value_set(a, b->status, "desiredHealthy", value_int(b->desired));
		value_set(a, b->status, "expectedPods", value_int(b->expected));
		if (value_count(&b->disrupted) > 0)
			value_set(a, b->status, "disruptedPods", b->disrupted);
		else
			value_remove(b->status, "disruptedPods");
		set_condition(b, allowed > 0 ? "True" : "False",
			      allowed > 0 ? "SufficientPods" : "InsufficientPods", "");
	}
	if (!value_equal(a, &old, b->status))
		plan_update_status(b->rc->plan, kind_resource(KIND_POD_DISRUPTION_BUDGET),
				   kind_message(KIND_POD_DISRUPTION_BUDGET), b->object);
}

static void report_events(struct budget *b)
{
	if (b->pod_count == 0)
		plan_event(b->rc->plan, b->about, EVENT_NORMAL, "NoPods", "No matching pods found");
	if (b->failure != NULL)
		plan_event(b->rc->plan, b->about, EVENT_WARNING, "CalculateExpectedPodCountFailed",
			   arena_printf(b->rc->arena,
					"Failed to calculate the number of expected pods: %s",
					b->failure));
	else if (b->unmanaged > 0)
		plan_event(
			b->rc->plan, b->about, EVENT_WARNING, "UnmanagedPods",
			arena_printf(b->rc->arena,
				     "Pods selected by this PodDisruptionBudget (selector: %s) "
				     "were found to be unmanaged. As a result, the status of the "
				     "PDB cannot be calculated correctly, which may result in "
				     "undefined behavior. To account for these pods please set "
				     "\".spec.minAvailable\" field of the PDB to an integer value.",
				     go_label_selector(b->rc->arena,
						       value_path(b->object, "spec.selector"))));
}

static void update_budget(struct budget *b)
{
	if (!count_expected(b))
		return;
	count_healthy(b);
	report_events(b);
	write_status(b);
	/* Other failures are resolved by changes of Pods and their owners, which trigger a run. */
	if (b->failure_may_pass)
		plan_retry(b->rc->plan, b->failure);
}

static struct err *disruption_reconcile(struct reconcile *rc)
{
	struct budget b = { .rc = rc };

	b.row = cache_get(reconcile_kind(rc, KIND_POD_DISRUPTION_BUDGET), rc->ns, rc->name);
	b.object = b.row == NULL ? NULL : cache_read(rc->arena, b.row);
	if (b.object == NULL)
		return NULL;
	b.status = value_need_object(rc->arena, b.object, "status");
	b.about = owner_refs_about(rc->arena, b.row, KIND_POD_DISRUPTION_BUDGET);
	TRY(select_pods(&b));
	update_budget(&b);
	map_deinit(&b.owners);
	return NULL;
}

/* ---- keys ---- */

static bool budget_selects(const struct cache_row *budget, const struct cache_row *pod)
{
	struct selector *selector = NULL;
	scoped_arena a = { 0 };
	const struct value *v;
	struct err *e;

	v = value_path(cache_read(&a, budget), "spec.selector");
	if (v == NULL)
		return false;
	e = selector_from_value(&a, v, &selector);
	err_free(e);
	return e == NULL && owner_refs_match(selector, pod, &a);
}

/*
 * True if nothing changed that matters for budgets. Most updates change other conditions, and each
 * would require reading all budgets of the namespace.
 */
static bool same_to_budgets(const struct cache_row *old, const struct cache_row *row)
{
	const char *was = old->controller == NULL ? "" : old->controller->uid;
	const char *is = row->controller == NULL ? "" : row->controller->uid;

	return strcmp(old->uid, row->uid) == 0 && old->ready == row->ready &&
	       old->deleting == row->deleting && strcmp(was, is) == 0 &&
	       cache_same_labels_and_spec(old, row);
}

/* For pod_enqueue_selecting. A budget without a selector matches no Pod. */
static struct bytes read_label(struct bytes budget, struct bytes unused)
{
	struct bytes spec =
		wire_payload(codec_envelope_message(budget), NUMBER_OF(PodDisruptionBudget, spec));
	struct wire w = wire_open(wire_payload(spec, NUMBER_OF(PodDisruptionBudgetSpec, selector)));
	struct wire_field f;

	(void)unused;
	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(LabelSelector, matchLabels) && f.type == WIRE_BYTES)
			return f.payload;
	return POD_ANY_LABEL;
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (e->all || (old != NULL && row != NULL && same_to_budgets(old, row)))
		return;
	pod_enqueue_selecting(e, e->kinds[KIND_POD_DISRUPTION_BUDGET], old, row, read_label,
			      budget_selects);
}

static void enqueue_of_owned(struct enqueue *e, const struct cache_row *owner)
{
	struct cache_cursor at;

	for (const struct cache_row *p = cache_owned(e->kinds[KIND_POD], owner->uid, &at);
	     p != NULL; p = cache_next(&at))
		pod_enqueue_selecting(e, e->kinds[KIND_POD_DISRUPTION_BUDGET], NULL, p, read_label,
				      budget_selects);
}

/* A change of replicas may affect the budgets of the Pods. */
static void enqueue_of_owner(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	const struct cache_row *owner = row == NULL ? old : row;
	struct cache_cursor at;

	ASSERT(owner != NULL || e->all);
	if (e->all || (old != NULL && row != NULL && old->generation == row->generation))
		return;
	/* The ReplicaSet of a Deployment does not matter, once both are known. */
	if (old != NULL && row != NULL && row->controller != NULL &&
	    kind_of_owner(row->controller) == KIND_DEPLOYMENT)
		return;
	enqueue_of_owned(e, owner);
	for (const struct cache_row *r = cache_owned(e->kinds[KIND_REPLICA_SET], owner->uid, &at);
	     r != NULL; r = cache_next(&at))
		enqueue_of_owned(e, r);
}

const struct controller disruption_controller = {
	.name = "controllermanager",
	.account = "disruption-controller",
	.watches = { { KIND_POD_DISRUPTION_BUDGET, enqueue_self },
		     { KIND_POD, enqueue_of_pod },
		     { KIND_DEPLOYMENT, enqueue_of_owner },
		     { KIND_REPLICA_SET, enqueue_of_owner },
		     { KIND_REPLICATION_CONTROLLER, enqueue_of_owner },
		     { KIND_STATEFUL_SET, enqueue_of_owner },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL },
		     { KIND_API_SERVICE, NULL } },
	.reconcile = disruption_reconcile,
};
