/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: evicts the Pods of a ResourceClaim if one of its devices has a NoExecute taint that the
 * allocation does not tolerate, or not any longer (pkg/controller/devicetainteviction). A key is a claim.
 * Taints come from ResourceSlices and DeviceTaintRules.
 * The time counts from the taint's timeAdded, so every leader calculates the same end.
 */
#include "api/machinery/codec/wire.h"
#include "api/machinery/device_claims.h"
#include "api/machinery/taints.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/devices/claim_users.h"
#include "ctrl/devices/device_taints.h"
#include "proto/out/k8s_numbers.h"

static struct bytes read_pool_name(struct bytes stored, struct bytes unused)
{
	(void)unused;
	return wire_payload(wire_payload(wire_payload(codec_envelope_message(stored),
						      NUMBER_OF(ResourceSlice, spec)),
					 NUMBER_OF(ResourceSliceSpec, pool)),
			    NUMBER_OF(ResourcePool, name));
}

/* Spares decoding the many objects that cannot matter. */
static bool mentions_text(const struct cache_row *row, struct bytes text)
{
	return text.len == 0 ||
	       memmem(row->object.data, row->object.len, text.data, text.len) != NULL;
}

/* Unix time. A toleration without an end wins; otherwise the shortest counts. */
static int64_t end_of_toleration(const struct value *taint, const struct value *tolerations)
{
	int64_t added_s = condition_seconds(value_get(taint, "timeAdded")), end_s = NEVER;

	if (!value_is(value_get(taint, "effect"), TAINT_NO_EXECUTE))
		return NEVER;
	VALUE_FOR(toleration, tolerations) {
		const struct value *seconds = value_get(toleration, "tolerationSeconds");

		if (!taint_is_tolerated_by(taint, toleration))
			continue;
		if (seconds == NULL)
			return NEVER;
		end_s = min(end_s, value_integer(seconds) > 0 ? condition_later(added_s, seconds)
							      : added_s);
	}
	return end_s == NEVER ? added_s : end_s;
}

static int64_t end_in_slice(const struct value *spec, const struct value *result)
{
	int64_t end_s = NEVER;

	VALUE_FOR(device, value_get(spec, "devices")) {
		const struct value *taints = value_get(device, "taints");

		if (!bytes_eq(value_get_bytes(device, "name"), value_get_bytes(result, "device")))
			continue;
		VALUE_FOR(taint, taints)
			end_s = min(end_s,
				    end_of_toleration(taint, value_get(result, "tolerations")));
	}
	return end_s;
}

/* Only the newest generation of the device's pool counts. */
static int64_t end_of_use(const struct reconcile *rc, const struct value *result)
{
	const struct selector_key pool = { read_pool_name, BYTES_STR("pool"),
					   value_get_bytes(result, "pool") };
	const struct cache_kind *slices = reconcile_kind(rc, KIND_RESOURCE_SLICE);
	int64_t newest = INT64_MIN, end_s = NEVER;
	struct cache_cursor at;
	const struct cache_row *row = cache_with_values(slices, "", &pool, 1, &at);

	while (row != NULL && !mentions_text(row, BYTES_STR(TAINT_NO_EXECUTE)))
		row = cache_next(&at);
	if (row == NULL)
		return NEVER;
	for (row = cache_with_values(slices, "", &pool, 1, &at); row != NULL;
	     row = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *spec = value_get(cache_read(&a, row), "spec");
		int64_t generation = value_integer(value_path(spec, "pool.generation"));

		if (generation < newest ||
		    !bytes_eq(value_bytes(value_path(spec, "pool.name")), pool.value) ||
		    !bytes_eq(value_get_bytes(spec, "driver"), value_get_bytes(result, "driver")))
			continue;
		end_s = min(generation > newest ? NEVER : end_s, end_in_slice(spec, result));
		newest = generation;
	}
	return end_s;
}

int64_t device_rule_eviction_s(const struct value *rule, const struct value *claim_status)
{
	int64_t end_s = NEVER;

	VALUE_FOR(result, value_path(claim_status, "allocation.devices.results")) {
		if (device_rule_selects(value_get(rule, "spec"), value_get_bytes(result, "driver"),
					value_get_bytes(result, "pool"),
					value_get_bytes(result, "device")))
			end_s = min(end_s, end_of_toleration(value_path(rule, "spec.taint"),
							     value_get(result, "tolerations")));
	}
	return end_s;
}

static int64_t end_by_rules(const struct reconcile *rc, const struct value *claim_status)
{
	int64_t end_s = NEVER;
	struct cache_cursor at;

	for (const struct cache_row *rule =
		     cache_first(reconcile_kind(rc, KIND_DEVICE_TAINT_RULE), &at);
	     rule != NULL; rule = cache_next(&at)) {
		scoped_arena a = { 0 };

		if (mentions_text(rule, BYTES_STR(TAINT_NO_EXECUTE)))
			end_s = min(end_s,
				    device_rule_eviction_s(cache_read(&a, rule), claim_status));
	}
	return end_s;
}

bool device_taint_can_evict(const struct cache_row *pod)
{
	return pod->node[0] != '\0' && pod_is_active(pod);
}

static struct err *device_taint_eviction_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_RESOURCE_CLAIM), rc->ns, rc->name);
	const struct value *status =
		row == NULL ? NULL : value_get(cache_read(rc->arena, row), "status");
	const struct value *results = value_path(status, "allocation.devices.results"),
			   *consumers = value_get(status, "reservedFor");
	int64_t end_s = consumers != NULL ? end_by_rules(rc, status) : NEVER;

	VALUE_FOR(result, results)
		end_s = min(end_s, end_of_use(rc, result));
	if (end_s > reconcile_now_s(rc)) {
		if (end_s != NEVER)
			plan_again(rc->plan, (uint64_t)(end_s * 1000 - rc->now_ms));
		return NULL;
	}
	VALUE_FOR(consumer, consumers) {
		const struct cache_row *pod = claim_user_find(rc, consumer);

		if (pod == NULL || !device_taint_can_evict(pod))
			continue;
		plan_event(rc->plan, owner_refs_about(rc->arena, pod, KIND_POD), EVENT_NORMAL,
			   "DeviceTaintManagerEviction", "Marking for deletion");
		pod_evict(rc, pod, "DeletionByDeviceTaintManager",
			  "Device Taint manager: deleting due to NoExecute taint");
	}
	return NULL;
}

static void enqueue_of_slice(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	struct cache_cursor at;
	struct bytes pool;

	(void)old;
	if (e->all || row == NULL || !mentions_text(row, BYTES_STR(TAINT_NO_EXECUTE)))
		return;
	pool = read_pool_name(row->object, BYTES(NULL, 0));
	for (const struct cache_row *c = cache_first(e->kinds[KIND_RESOURCE_CLAIM], &at); c != NULL;
	     c = cache_next(&at)) {
		if (mentions_text(c, pool))
			enqueue_key(e, c->ns, c->name);
	}
}

static void enqueue_of_rule(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	struct cache_cursor at;

	if (e->all || row == NULL || (old != NULL && cache_same_labels_and_spec(old, row)))
		return;
	for (const struct cache_row *c = cache_first(e->kinds[KIND_RESOURCE_CLAIM], &at); c != NULL;
	     c = cache_next(&at))
		enqueue_key(e, c->ns, c->name);
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (!e->all && row != NULL && row->node[0] != '\0' &&
	    (old == NULL || old->node[0] == '\0' || strcmp(old->uid, row->uid) != 0))
		claim_user_enqueue_claims(e, row);
}

const struct controller device_taint_eviction_controller = {
	.name = "device-taint-eviction-controller",
	.account = "device-taint-eviction-controller",
	.watches = { { KIND_RESOURCE_CLAIM, enqueue_self },
		     { KIND_RESOURCE_SLICE, enqueue_of_slice },
		     { KIND_DEVICE_TAINT_RULE, enqueue_of_rule },
		     { KIND_POD, enqueue_of_pod } },
	.reconcile = device_taint_eviction_reconcile,
};
