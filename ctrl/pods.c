/* SPDX-License-Identifier: Apache-2.0 */
/* step: states of Pods as in pkg/controller/controller_utils.go, and Pods from templates. */
#include "ctrl/pods.h"

#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/taints.h"
#include "api/machinery/tripod/fencing.h"
#include "base/limits.h"
#include "ctrl/conditions.h"
#include "proto/out/k8s_numbers.h"

bool pod_is_ended(const struct cache_row *pod)
{
	return pod->phase == POD_SUCCEEDED || pod->phase == POD_FAILED;
}

bool pod_is_active(const struct cache_row *pod)
{
	return !pod_is_ended(pod) && !pod->deleting;
}

bool pod_is_terminating(const struct cache_row *pod)
{
	return !pod_is_ended(pod) && pod->deleting;
}

bool pod_awaits_fencing(const struct cache_row *pod)
{
	scoped_arena a = { 0 };

	/* The search of the bytes saves decoding the many Pods without fencing. */
	return pod_is_terminating(pod) &&
	       memmem(pod->object.data, pod->object.len, FENCING_CONDITION,
		      strlen(FENCING_CONDITION)) != NULL &&
	       fencing_lease_of(cache_read(&a, pod)).len > 0;
}

int64_t pods_awaiting_fencing(struct reconcile *rc, const struct cache_row *owner)
{
	struct cache_cursor at;
	int64_t count = 0;

	for (const struct cache_row *p = cache_owned(reconcile_kind(rc, KIND_POD), owner->uid, &at);
	     p != NULL; p = cache_next(&at))
		count += pod_awaits_fencing(p);
	return count;
}

bool pod_is_healthy_by_its_node(const struct cache_row *pod, int64_t min_ready_s, int64_t now_ms)
{
	scoped_arena a = { 0 };
	const struct value *object = pod->phase == POD_RUNNING ? cache_read(&a, pod) : NULL;
	const struct value *status = value_get(object, "status"),
			   *gates = value_path(object, "spec.readinessGates");
	const struct value *containers = condition_find(status, "ContainersReady");
	const int64_t since_s = condition_seconds(value_get(containers, "lastTransitionTime"));

	if (condition_count_open_gates(object) < value_count(gates))
		return false;
	return value_is(value_get(containers, "status"), "True") &&
	       (min_ready_s == 0 || since_s + min_ready_s <= now_ms / 1000);
}

bool pod_is_available(const struct cache_row *pod, int64_t min_ready_s, int64_t now_ms,
		      uint64_t *next_ms)
{
	int64_t at_ms;

	if (!pod->ready)
		return false;
	if (min_ready_s == 0)
		return true;
	if (pod->ready_since_s == 0)
		return false;
	at_ms = (pod->ready_since_s + min_ready_s) * 1000;
	if (at_ms <= now_ms)
		return true;
	if (next_ms != NULL)
		*next_ms = min(*next_ms, (uint64_t)(at_ms - now_ms));
	return false;
}

bool pod_is_selected(const struct selector *s, const struct value *object)
{
	return selector_match_labels(s, metadata_labels(object));
}

static void copy_member(struct arena *a, const struct value *from, struct value *to,
			const char *key)
{
	const struct value *v = value_get(from, key);

	if (!value_empty(v))
		value_set(a, to, key, value_copy(a, v));
}

struct value pod_from_template(struct reconcile *rc, const struct value *pod_template,
			       const struct cache_row *owner, enum controller_kind kind,
			       const char *name)
{
	struct arena *a = rc->arena;
	struct value pod = value_object(), *meta = value_need_object(a, &pod, "metadata");
	const struct value *from = value_get(pod_template, "metadata");
	const char *prefix = arena_printf(a, "%s-", owner->name);
	const struct value *spec = value_get(pod_template, "spec");

	if (name == NULL) {
		value_set_str(a, meta, "generateName", prefix);
		name = plan_name(rc->plan, prefix);
	}
	value_set_str(a, meta, "name", name);
	value_set_str(a, meta, "namespace", arena_strdup(a, owner->ns));
	copy_member(a, from, meta, "labels");
	copy_member(a, from, meta, "annotations");
	copy_member(a, from, meta, "finalizers");
	owner_refs_add(a, meta, owner, kind);
	if (spec != NULL)
		value_set(a, &pod, "spec", value_copy(a, spec));
	return pod;
}

size_t pod_burst(const struct cache_row *holder, size_t burst)
{
	size_t fitting = (size_t)LIMIT_CONTROLLER_BURST_BYTES / holder->object.len;

	return fitting == 0 ? 1 : min(fitting, burst);
}

struct selecting {
	struct enqueue *enqueue;
	const struct cache_kind *kind;
	pod_selects_fn *selects;
	const struct cache_row
		*except; /* What selects this Pod was enqueued before. May be NULL. */
};

static void enqueue_requiring(const struct selecting *s, const struct cache_row *pod,
			      const struct selector_key *label)
{
	struct cache_cursor at;

	for (const struct cache_row *r = cache_with_values(s->kind, pod->ns, label, 1, &at);
	     r != NULL; r = cache_next(&at))
		if (s->selects(r, pod) && (s->except == NULL || !s->selects(r, s->except)))
			enqueue_key(s->enqueue, r->ns, r->name);
}

static void enqueue_selecting(const struct selecting *s, const struct cache_row *pod,
			      pod_label_fn *read)
{
	struct selector_key label = { read, BYTES("", 0), POD_ANY_LABEL };
	struct wire w = wire_open(wire_payload(cache_message(pod), NUMBER_OF_METADATA));
	struct wire_field f;

	enqueue_requiring(s, pod, &label);
	while (wire_next(&w, &f)) {
		if (f.number != NUMBER_OF(ObjectMeta, labels) || f.type != WIRE_BYTES)
			continue;
		label.value = f.payload;
		enqueue_requiring(s, pod, &label);
	}
}

void pod_enqueue_selecting(struct enqueue *e, const struct cache_kind *k,
			   const struct cache_row *old, const struct cache_row *row,
			   pod_label_fn *read, pod_selects_fn *selects)
{
	const struct cache_row *pod = row != NULL ? row : old;
	struct cache_cursor at;

	if (pod == NULL || cache_in_ns(k, pod->ns, &at) == NULL)
		return;
	if (row != NULL)
		enqueue_selecting(&(struct selecting){ e, k, selects, NULL }, row, read);
	if (old != NULL)
		enqueue_selecting(&(struct selecting){ e, k, selects, row }, old, read);
}

const struct value *pod_unreachable_toleration(struct arena *a, const struct value *pod,
					       const char *effect)
{
	struct value taint = value_object();

	value_set_str(a, &taint, "key", TAINT_UNREACHABLE);
	value_set_str(a, &taint, "effect", effect);
	return taint_toleration(&taint, value_path(pod, "spec.tolerations"));
}

bool pod_claim_is_shared(const struct value *claim)
{
	const struct value *modes = value_path(claim, "spec.accessModes");

	VALUE_FOR(mode, modes)
		if (!value_is(mode, "ReadWriteMany") && !value_is(mode, "ReadOnlyMany"))
			return false;
	return value_count(modes) > 0;
}

void pod_evict(struct reconcile *rc, const struct cache_row *pod, const char *reason,
	       const char *message)
{
	struct arena *a = rc->arena;
	struct value now = condition_time(a, reconcile_now_s(rc));
	const char *json = arena_printf(
		a,
		"{\"metadata\":{\"uid\":\"%s\"},\"status\":{\"conditions\":[{\"type\":"
		"\"DisruptionTarget\",\"status\":\"True\",\"reason\":\"%s\",\"message\":\"%s\","
		"\"observedGeneration\":%lld,\"lastTransitionTime\":\"%s\"}]}}",
		pod->uid, reason, message, (long long)pod->generation, value_cstr(a, &now));
	struct plan_op *op = plan_patch(rc->plan, pod, "status", CLIENT_STRATEGIC_PATCH, json);

	op->tolerate = ERR_NOT_FOUND;
	/* A Pod that cannot be evicted must not stop the others. */
	op->alone = true;
	plan_delete(rc->plan, pod, NULL)->alone = true;
}
