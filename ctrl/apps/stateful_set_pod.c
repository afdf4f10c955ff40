/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates the Pods of a StatefulSet (pkg/controller/statefulset/stateful_set_utils.go,
 * stateful_pod_control.go). Name, hostname and claims are derived from the ordinal, so a replaced
 * Pod finds its storage, and a repeated create uses the same name.
 */
#include <stdlib.h>

#include "ctrl/apps/stateful_set.h"
#include "ctrl/pods.h"

int64_t stateful_ordinal(const char *set, const char *pod)
{
	size_t len = strlen(set);
	const char *digits = pod + len + 1;
	char *end;
	long long n;

	if (strncmp(pod, set, len) != 0 || pod[len] != '-' || *digits < '0' || *digits > '9' ||
	    (digits[0] == '0' && digits[1] != '\0')) /* "s-01" must not be mistaken for "s-1". */
		return -1;
	n = strtoll(digits, &end, 10);
	return *end != '\0' || n > INT32_MAX ? -1 : n;
}

const char *stateful_pod_name(struct stateful *s, int64_t ordinal)
{
	return arena_printf(s->rc->arena, "%s-%lld", s->row->name, (long long)ordinal);
}

/* ---- Pods ---- */

/*
 * newVersionedStatefulSetPod: Pods below the partition, or that the rollout has not reached yet,
 * are replaced with their old revision.
 */
static bool uses_current_revision(const struct stateful *s, int64_t ordinal)
{
	const struct value *strategy = value_get(s->spec, "updateStrategy");
	const struct value *partition = value_path(strategy, "rollingUpdate.partition");

	if (!value_is(value_get(strategy, "type"), "RollingUpdate"))
		return false;
	if (partition == NULL)
		return ordinal < s->start + s->current_replicas;
	return ordinal < s->start + value_integer(partition);
}

bool stateful_name_is_taken(struct stateful *s, int64_t ordinal)
{
	return cache_get(reconcile_kind(s->rc, KIND_POD), s->row->ns,
			 stateful_pod_name(s, ordinal)) != NULL;
}

void stateful_create(struct stateful *s, int64_t ordinal)
{
	struct arena *a = s->rc->arena;
	struct revision *revision = uses_current_revision(s, ordinal) ? s->current : s->update;
	const struct value *pod_template = revisions_template(a, revision);
	const char *name = stateful_pod_name(s, ordinal);
	struct value pod, *meta, *labels, *spec;
	const char *wrong;
	struct plan_op *op;

	if (pod_template == NULL)
		pod_template = value_get(s->spec, "template");
	wrong = stateful_create_claims(s, ordinal);
	if (wrong != NULL) {
		plan_event(s->rc->plan, s->about, EVENT_WARNING, "FailedCreate",
			   arena_printf(a, "create Pod %s in StatefulSet %s failed error: %s", name,
					s->row->name, wrong));
		plan_retry(s->rc->plan, wrong);
		return;
	}
	pod = pod_from_template(s->rc, pod_template, s->row, KIND_STATEFUL_SET, name);
	meta = value_need_object(a, &pod, "metadata");
	value_set_str(a, meta, "generateName", arena_printf(a, "%s-", s->row->name));
	labels = value_need_object(a, meta, "labels");
	value_set_str(a, labels, STATEFUL_POD_NAME, name);
	value_set_str(a, labels, POD_INDEX, arena_printf(a, "%lld", (long long)ordinal));
	value_set_str(a, labels, REVISION_HASH, revision->row->name);
	spec = value_need_object(a, &pod, "spec");
	value_set_str(a, spec, "hostname", name);
	if (!value_empty(value_get(s->spec, "serviceName")))
		value_set(a, spec, "subdomain", *value_get(s->spec, "serviceName"));
	stateful_add_volumes(s, spec, ordinal);
	op = plan_create(s->rc->plan, kind_resource(KIND_POD), kind_message(KIND_POD), &pod);
	/* Such a create fails, and must not stop those of other ordinals. */
	op->alone = s->parallel && stateful_name_is_taken(s, ordinal);
	op->on_success = (struct plan_op_event){
		s->about, EVENT_NORMAL, "SuccessfulCreate",
		arena_printf(a, "create Pod %s in StatefulSet %s successful", name, s->row->name)
	};
	op->on_failure = (struct plan_op_event){
		s->about, EVENT_WARNING, "FailedCreate",
		arena_printf(a, "create Pod %s in StatefulSet %s failed error: %%s", name,
			     s->row->name),
		ERR_ALREADY_EXISTS /* CreateStatefulPod: "sink already exists errors" */
	};
}

void stateful_delete(struct stateful *s, const struct cache_row *pod)
{
	struct arena *a = s->rc->arena;
	struct plan_op *op = plan_delete(s->rc->plan, pod, NULL);

	op->on_success =
		(struct plan_op_event){ s->about, EVENT_NORMAL, "SuccessfulDelete",
					arena_printf(a,
						     "delete Pod %s in StatefulSet %s successful",
						     pod->name, s->row->name) };
	op->on_failure = (struct plan_op_event){
		s->about, EVENT_WARNING, "FailedDelete",
		arena_printf(a, "delete Pod %s in StatefulSet %s failed error: %%s", pod->name,
			     s->row->name)
	};
}

/* Sets the events of an operation that corrects a Pod or its claims. */
void stateful_report_update(struct stateful *s, struct plan_op *op, const struct cache_row *pod)
{
	struct arena *a = s->rc->arena;

	op->on_success =
		(struct plan_op_event){ s->about, EVENT_NORMAL, "SuccessfulUpdate",
					arena_printf(a,
						     "update Pod %s in StatefulSet %s successful",
						     pod->name, s->row->name) };
	op->on_failure = (struct plan_op_event){
		s->about, EVENT_WARNING, "FailedUpdate",
		arena_printf(a, "update Pod %s in StatefulSet %s failed error: %%s", pod->name,
			     s->row->name)
	};
}

void stateful_fix_identity(struct stateful *s, const struct cache_row *pod, int64_t ordinal)
{
	const char *json;

	if (bytes_eq_str(cache_label(pod, STATEFUL_POD_NAME), pod->name))
		return;
	json = arena_printf(
		s->rc->arena,
		"{\"metadata\":{\"uid\":\"%s\",\"labels\":{\"%s\":\"%s\",\"%s\":\"%lld\"}}}",
		pod->uid, STATEFUL_POD_NAME, pod->name, POD_INDEX, (long long)ordinal);
	stateful_report_update(s, plan_patch(s->rc->plan, pod, "", CLIENT_MERGE_PATCH, json), pod);
}
