/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: pods/eviction, a deletion that respects PodDisruptionBudgets (registry/core/pod
 * EvictionREST).
 *
 * A pod that has not started, has ended, or is already terminating is deleted without a check.
 * Otherwise the one budget that selects it must allow a disruption. The deletion's transaction also
 * adds the pod to status.disruptedPods and decrements disruptionsAllowed, so that two concurrent
 * evictions cannot both use the last one.
 */
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/machinery/storage_keys.h"
#include "api/server/options.h"
#include "api/server/verbs/subresource.h"

#define DISRUPTED_PODS_MAX 2000
#define RETRY_S            10

static bool may_ignore_budgets(struct api_request *r)
{
	const struct value *phase = value_path(&r->old, "status.phase");

	return value_is(phase, "Succeeded") || value_is(phase, "Failed") ||
	       value_is(phase, "Pending") || value_empty(phase) || metadata_is_deleting(&r->old);
}

struct budget {
	struct value object;
	const char *key;
	const char *name;
	int64_t revision;
};

static struct err *test_budget(struct bytes stored, const struct value *pod, bool *ret_selects)
{
	struct selector *selector = NULL;
	scoped_arena a = { 0 };
	struct value budget;
	struct type t;

	TRY(codec_storage_read(&a, stored, &t, &budget));
	TRY(selector_from_value(&a, value_path(&budget, "spec.selector"), &selector));
	*ret_selects = selector_match_labels(selector, metadata_labels(pod));
	return NULL;
}

static struct err *read_budget(struct arena *a, const struct store_kv *kv, struct budget *ret)
{
	struct bytes stored = store_kv_value(kv);
	struct type t;

	*ret = (struct budget){ .key = arena_text(a, store_kv_key(kv)),
				.revision = kv->mod_revision };
	stored.data = arena_dup(a, stored.data, stored.len);
	TRY(codec_storage_read(a, stored, &t, &ret->object));
	ret->name = metadata_name(a, &ret->object);
	return NULL;
}

/* Finds the budgets that select the pod; stops at two. */
static struct err *find_budgets(struct api_request *r, struct budget budgets[2], size_t *ret_count)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	const char *prefix = arena_printf(r->a, KEYS_DISRUPTION_BUDGETS "%s/", r->at.ns);
	char *end = arena_strdup(r->a, prefix);
	struct err *e = NULL;

	end[strlen(end) - 1]++;
	range.key = (ProtobufCBinaryData){ .len = strlen(prefix), .data = (uint8_t *)prefix };
	range.range_end = (ProtobufCBinaryData){ .len = strlen(end), .data = (uint8_t *)end };
	range.serializable = true;
	store_range_now(api_store(r->server), &range, r->a, &result);
	*ret_count = 0;
	for (size_t i = 0; i < result.kv_count; i++) {
		struct store_kv *kv = result.kvs[i];
		bool selects = false;

		if (e == NULL && *ret_count < 2)
			e = test_budget(store_kv_value(kv), &r->old, &selects);
		if (selects)
			e = read_budget(r->a, kv, &budgets[(*ret_count)++]);
		store_kv_unref(kv);
	}
	return e;
}

static struct err *too_many_error(struct api_request *r, const struct budget *b, const char *cause)
{
	struct err *e =
		status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", 0,
			   "Cannot evict pod as it would violate the pod's disruption budget.");

	return status_add_cause(e, "DisruptionBudget", cause, "");
}

static struct err *charge_budget(struct api_request *r, struct budget *b)
{
	struct value *status = value_need_object(r->a, &b->object, "status");
	struct value *disrupted = value_need_object(r->a, status, "disruptedPods");
	int64_t generation = metadata_generation(&b->object);
	int64_t observed = value_integer(value_get(status, "observedGeneration"));
	int64_t allowed = value_integer(value_get(status, "disruptionsAllowed"));
	struct type t = type_builtin(K8S_POLICY_V1_POD_DISRUPTION_BUDGET);
	char api_version[API_VERSION_MAX];
	scoped_buf out = { 0 };

	if (observed < generation)
		return status_add_cause(
			status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", RETRY_S,
				   "Cannot evict pod as it would violate the pod's disruption "
				   "budget."),
			"DisruptionBudget",
			arena_printf(
				r->a,
				"The disruption budget %s is still being processed by the server.",
				b->name),
			"");
	if (allowed < 0)
		return status_forbidden("policy", "poddisruptionbudgets", b->name,
					"pdb disruptions allowed is negative");
	if (value_count(disrupted) > DISRUPTED_PODS_MAX)
		return status_forbidden("policy", "poddisruptionbudgets", b->name,
					"DisruptedPods map too big - too many evictions not "
					"confirmed by PDB controller");
	if (allowed == 0)
		return too_many_error(
			r, b,
			arena_printf(
				r->a,
				"The disruption budget %s needs %lld healthy pods and has %lld "
				"currently",
				b->name,
				(long long)value_integer(value_get(status, "desiredHealthy")),
				(long long)value_integer(value_get(status, "currentHealthy"))));
	value_set(r->a, status, "disruptionsAllowed", value_int(allowed - 1));
	value_set_str(r->a, disrupted, r->at.name, api_now_text(r));
	codec_storage_write(t, type_api_version(t, api_version), &b->object, &out);
	commit_expect_revision(r->a, &r->commit, b->key, b->revision);
	commit_put(r->a, &r->commit, b->key, BYTES(arena_dup(r->a, out.data, out.len), out.len));
	return NULL;
}

/* unhealthyPodEvictionPolicy: may a running pod that is not ready be evicted regardless of the
 * budget? */
static bool allows_unhealthy_eviction(struct api_request *r, const struct budget *b)
{
	const struct value *policy = value_path(&b->object, "spec.unhealthyPodEvictionPolicy");
	int64_t healthy = value_integer(value_path(&b->object, "status.currentHealthy"));
	int64_t desired = value_integer(value_path(&b->object, "status.desiredHealthy"));

	if (condition_is(value_get(&r->old, "status"), "Ready", "True"))
		return false;
	if (value_is(policy, "AlwaysAllow"))
		return true;
	return healthy >= desired && desired > 0;
}

static struct err *check_budgets(struct api_request *r)
{
	struct budget budgets[2];
	size_t count;

	if (may_ignore_budgets(r))
		return NULL;
	TRY(find_budgets(r, budgets, &count));
	if (count > 1)
		return status_new(ERR_INTERNAL, 500, "", 0,
				  "This pod has more than one PodDisruptionBudget, which the "
				  "eviction subresource does not support.");
	if (count == 0 || allows_unhealthy_eviction(r, &budgets[0]))
		return NULL;
	return charge_budget(r, &budgets[0]);
}

/* Records the reason as a pod condition, which a Job's podFailurePolicy may evaluate. It is written
 * with the deletion. */
static void add_disruption_condition(struct api_request *r)
{
	struct value *status = value_need_object(r->a, &r->old, "status");
	struct value *conditions = value_need_list(r->a, status, "conditions");
	struct value *earlier = condition_find(status, "DisruptionTarget");
	struct value c = value_object();

	value_set_str(r->a, &c, "type", "DisruptionTarget");
	value_set_str(r->a, &c, "status", "True");
	value_set_str(r->a, &c, "lastTransitionTime", api_now_text(r));
	value_set_str(r->a, &c, "reason", "EvictionByEvictionAPI");
	value_set_str(r->a, &c, "message", "Eviction API: evicting");
	if (value_is(value_get(earlier, "status"), "True"))
		value_take(r->a, &c, earlier, "lastTransitionTime");
	if (earlier != NULL)
		*earlier = c;
	else
		value_append(r->a, conditions, c);
}

static struct err *prepare_eviction(struct api_request *r, bool *ret_done)
{
	struct value eviction;
	bool gone;

	TRY(api_decode_body(r, r->type, &eviction));
	TRY(api_check_url_name(r, &eviction));
	TRY(options_take_delete(r, value_get(&eviction, "deleteOptions")));
	if (r->old.type == VALUE_NULL)
		return status_not_found("", "pods", r->at.name);
	TRY(check_budgets(r));
	if (!r->options.dry_run && !metadata_is_deleting(&r->old))
		add_disruption_condition(r);
	return api_prepare_delete(r, ret_done, &gone);
}

void eviction_run(struct api_request *r)
{
	static const struct write write = { .prepare = prepare_eviction,
					    .respond = api_respond_success,
					    .retry_conflict = true };

	write_begin(r, &write, request_key(r, r->at.name));
}
