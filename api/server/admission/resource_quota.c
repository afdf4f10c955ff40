/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ResourceQuota. Adds the usage of a new object to status.used of each matching quota of the
 * namespace, in the transaction of the object and on condition that the quota is unchanged. So
 * concurrent writes on two masters cannot exceed a quota together.
 *
 * If the quota controller, which also corrects the usage after deletions, has not calculated the
 * usage yet, it is calculated here from this member's memory.
 */
#include "api/machinery/device_claims.h"
#include "api/machinery/metadata.h"
#include "api/machinery/patch/managed_fields.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/filled_volume.h"
#include "api/server/admission/optional.h"
#include "api/server/admission/quota_usage.h"
#include "api/server/state/stored_objects.h"
#include "api/server/strategy/resource_rules.h"
#include "base/cause/cause.h"

struct quota_run {
	struct admission *ad;
	/* Usage of the new object, and its increase over the stored one. Calculated only if there
	 * is a quota. */
	struct amounts whole, more;
	bool measured;
	const struct amounts *delta; /* The usage that the write adds to the current quota. */
	const char *refusal;         /* NULL: none. */
	const struct cause *cause;
	struct err *err;
};

static void append_amount(struct buf *list, struct bytes name, const char *amount_text)
{
	buf_printf(list, "%s%.*s=%s", list->len > 0 ? "," : "", BYTES_ARGS(name), amount_text);
}

/* The namespace whose quotas count the object of a request; "" = none. */
static const char *find_namespace(const struct api_request *r)
{
	if (quota_is_replicated_volume(r->at.group, r->at.resource))
		return value_cstr(r->a, metadata_label(&r->object, SNAPSHOT_NAMESPACE_LABEL));
	return r->at.ns;
}

/* ---- devices ---- */

struct device_census {
	struct admission *ad;
	struct value names; /* See quota_extended_usage. */
	struct amounts total;
	struct err *err;
};

static bool visit_device_class(void *data, const char *key, int64_t revision, struct value *object)
{
	struct device_census *c = data;
	const struct value *name = value_path(object, "spec.extendedResourceName");

	if (name != NULL)
		value_set_key(c->ad->r->a, &c->names, metadata_name_bytes(object), *name);
	return true;
}

static bool visit_device_claim(void *data, const char *key, int64_t revision, struct value *claim)
{
	struct device_census *c = data;
	struct api_request *r = c->ad->r;
	struct amounts own = { .arena = r->a };
	struct value pod = value_null();

	if (metadata_annotation(claim, DEVICE_CLAIM_EXTENDED) != NULL)
		c->err = admission_lookup(c->ad, &pod, KEYS_PODS "%s/%s", r->at.ns,
					  value_get_cstr(r->a, metadata_controller(claim), "name"));
	if (c->err != NULL)
		return false;
	quota_usage(&own, DEVICE_GROUP, "resourceclaims", claim, api_now_s(r));
	quota_extended_usage(&own, claim, &c->names, &pod, api_now_s(r));
	for (size_t i = 0; i < own.count; i++)
		quantity_add(amounts_need(&c->total, own.items[i].name), &own.items[i].quantity);
	return true;
}

/* The usage of a ResourceClaim; NULL: of all in the namespace. */
static struct err *count_devices(struct admission *ad, struct value *claim, struct amounts *ret)
{
	struct device_census c = { .ad = ad,
				   .names = value_object(),
				   .total = { .arena = ad->r->a } };

	TRY(admission_each(ad, KEYS_ROOT "deviceclasses/", visit_device_class, &c));
	if (claim != NULL)
		visit_device_claim(&c, NULL, 0, claim);
	else
		TRY(admission_each(
			ad, arena_printf(ad->r->a, KEYS_ROOT "resourceclaims/%s/", ad->r->at.ns),
			visit_device_claim, &c));
	*ret = c.total;
	return c.err;
}

/* ---- calculation of missing usage ---- */

struct census {
	struct admission *ad;
	const struct value *spec; /* Spec of the quota. */
	const char *resource;
	struct amounts total;
};

static bool visit_counted(void *data, const char *key, int64_t revision, struct value *object)
{
	struct census *c = data;

	if (quota_matches(c->total.arena, c->spec, "", c->resource, object))
		quota_usage(&c->total, "", c->resource, object, api_now_s(c->ad->r));
	return true;
}

static bool visit_snapshot(void *data, const char *key, int64_t revision, struct value *record)
{
	struct census *c = data;

	if (value_is(metadata_label(record, SNAPSHOT_NAMESPACE_LABEL), find_namespace(c->ad->r)))
		quota_usage(&c->total, "tripod.io", c->resource, record, api_now_s(c->ad->r));
	return true;
}

static struct err *add_snapshots(struct admission *ad, const struct value *spec, struct bytes name,
				 struct quantity *sum)
{
	struct census c = { .ad = ad,
			    .resource = "replicatedvolumes",
			    .total = { .arena = ad->r->a } };

	if (!quota_name_concerns(name, "tripod.io", c.resource) ||
	    !quota_matches(ad->r->a, spec, "tripod.io", c.resource, NULL))
		return NULL;
	TRY(admission_each(ad, KEYS_REPLICATED_VOLUMES, visit_snapshot, &c));
	quantity_add(sum, amounts_need(&c.total, name));
	return NULL;
}

/* Returns the key prefix of the objects counted by "count/deployments.apps", such as
 * "deployments/ns/", or NULL if the kind is not stored. */
static const char *counted_prefix(struct admission *ad, struct bytes name)
{
	struct arena *a = ad->r->a;
	struct bytes rest = BYTES(name.data + 6, name.len - 6);
	scoped_buf prefix = { 0 };
	const uint8_t *dot;
	const char *resource, *group;

	if (!bytes_has_prefix(name, BYTES_STR("count/")))
		return NULL;
	dot = memchr(rest.data, '.', rest.len);
	resource = arena_strndup(a, (const char *)rest.data,
				 dot == NULL ? rest.len : (size_t)(dot - rest.data));
	group = dot == NULL ? ""
			    : arena_strndup(a, (const char *)dot + 1,
					    rest.len - (size_t)(dot + 1 - rest.data));
	for (size_t i = 0; i < schema_builtin.kind_count; i++) {
		const struct schema_kind *k = &schema_builtin.kinds[i];

		if (strcmp(schema_string(&schema_builtin, k->plural), resource) != 0 ||
		    strcmp(type_group(kind_type(&schema_builtin, k)), group) != 0)
			continue;
		kind_storage_key(&schema_builtin, k, ad->r->at.ns, NULL, &prefix);
		return arena_text(a, buf_bytes(&prefix));
	}
	/* Custom resources are stored by group. For an unknown kind no object is found. */
	return group[0] == '\0'
		       ? NULL
		       : arena_printf(a, KEYS_ROOT "%s/%s/%s/", group, resource, ad->r->at.ns);
}

static bool visit_number(void *data, const char *key, int64_t revision, struct value *object)
{
	(*(int64_t *)data)++;
	return true;
}

/* Resources that affect a resource name of a quota, with their key prefixes. */
static const struct {
	const char *resource, *prefix;
} sources[] = {
	{ "pods", KEYS_PODS },
	{ "services", KEYS_SERVICES },
	{ "persistentvolumeclaims", KEYS_CLAIMS },
	{ "configmaps", KEYS_CONFIG_MAPS },
	{ "secrets", KEYS_SECRETS },
	{ "replicationcontrollers", KEYS_REPLICATION_CONTROLLERS },
	{ "resourcequotas", KEYS_RESOURCE_QUOTAS },
};

static struct err *count_usage(struct admission *ad, const struct value *spec, struct bytes name,
			       struct quantity *ret)
{
	struct arena *a = ad->r->a;
	const char *prefix = counted_prefix(ad, name);
	int64_t n = 0;

	*ret = quantity_from_int(0, QUANTITY_DECIMAL_SI);
	if (quota_name_concerns(name, DEVICE_GROUP, "resourceclaims") &&
	    quota_matches(a, spec, DEVICE_GROUP, "resourceclaims", NULL)) {
		struct amounts devices;

		TRY(count_devices(ad, NULL, &devices));
		quantity_add(ret, amounts_need(&devices, name));
	}
	TRY(add_snapshots(ad, spec, name, ret));
	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		struct census c = { .ad = ad,
				    .spec = spec,
				    .resource = sources[i].resource,
				    .total = { .arena = a } };
		const struct quantity *found;

		if (!quota_name_concerns(name, "", sources[i].resource))
			continue;
		TRY(admission_each(
			ad, arena_printf(a, "%s%s/", sources[i].prefix, find_namespace(ad->r)),
			visit_counted, &c));
		found = amounts_find(&c.total, name);
		if (found != NULL)
			quantity_add(ret, found);
		return NULL;
	}
	if (prefix == NULL)
		return NULL;
	TRY(admission_each(ad, prefix, visit_number, &n));
	*ret = quantity_from_int(n, QUANTITY_DECIMAL_SI);
	return NULL;
}

/* Sets status.hard from spec.hard, and status.used for each used resource without a value. */
static struct err *complete_status(struct quota_run *run, const struct value *spec,
				   struct value *quota)
{
	struct admission *ad = run->ad;
	struct arena *a = ad->r->a;
	const struct value *hard = value_get(spec, "hard");
	struct value *status = value_need_object(a, quota, "status"), *used, *status_hard;

	status_hard = value_need_object(a, status, "hard");
	used = value_need_object(a, status, "used");
	for (EACH(i, hard)) {
		struct bytes name = member_key(value_member_at(hard, i));
		struct quantity q;

		if (value_get_key(status_hard, name) == NULL)
			value_set_key(a, status_hard, name, value_member_at(hard, i)->value);
		if (value_get_key(used, name) != NULL || amounts_find(run->delta, name) == NULL)
			continue;
		TRY(count_usage(ad, spec, name, &q));
		value_set_key(a, used, name, value_str(arena_quantity_text(a, &q)));
	}
	/* Messages list resources in this order. */
	value_sort(status_hard);
	return NULL;
}

/* ---- update of a quota ---- */

/* If the stored object did not match the quota, the full usage of the new one is added. */
static void find_delta(struct quota_run *run, const struct value *spec)
{
	struct api_request *r = run->ad->r;
	struct amounts now = { .arena = r->a }, before = { .arena = r->a }, none = before;
	bool counted = r->old.type != VALUE_NULL &&
		       quota_matches(r->a, spec, r->at.group, r->at.resource, &r->old);

	run->delta = counted ? &run->more : &run->whole;
	if (run->measured)
		return;
	run->measured = true;
	if (quota_is_device_claim(r->at.group, r->at.resource))
		run->err = count_devices(run->ad, &r->object, &now);
	else
		quota_usage(&now, r->at.group, r->at.resource, &r->object, api_now_s(r));
	if (r->old.type != VALUE_NULL)
		quota_usage(&before, r->at.group, r->at.resource, &r->old, api_now_s(r));
	quota_add_increase(&run->whole, &now, &none);
	quota_add_increase(&run->more, &now, &before);
}

static bool is_concerned(const struct quota_run *run, const struct value *hard)
{
	for (size_t i = 0; i < run->delta->count; i++) {
		if (value_get_key(hard, run->delta->items[i].name) != NULL)
			return true;
	}
	return false;
}

static void charge_resource(struct quota_run *run, struct value *quota, const char *name)
{
	struct arena *a = run->ad->r->a;
	const struct value *hard = value_path(quota, "status.hard");
	struct value *used = value_path(quota, "status.used");
	scoped_buf requested = { 0 };
	scoped_buf had = { 0 };
	scoped_buf most = { 0 };

	/* Members of a tree are sorted. */
	for (EACH(i, hard)) {
		struct bytes key = member_key(value_member_at(hard, i));
		const struct quantity *delta = amounts_find(run->delta, key);
		struct quantity before = amount(value_get_key(used, key)), after = before,
				limit = amount(&value_member_at(hard, i)->value);

		if (delta == NULL)
			continue;
		quantity_add(&after, delta);
		if (quantity_cmp(&after, &limit) > 0) {
			append_amount(&requested, key, arena_quantity_text(a, delta));
			append_amount(&had, key, arena_quantity_text(a, &before));
			append_amount(&most, key, arena_quantity_text(a, &limit));
		}
		value_set_key(a, used, key, value_str(arena_quantity_text(a, &after)));
	}
	if (requested.len == 0)
		return;
	run->cause = CAUSE(QuotaExceeded);
	run->refusal =
		arena_printf(a, "exceeded quota: %s, requested: %.*s, used: %.*s, limited: %.*s",
			     name, BYTES_ARGS(requested), BYTES_ARGS(had), BYTES_ARGS(most));
}

static bool visit_quota(void *data, const char *key, int64_t revision, struct value *quota)
{
	struct quota_run *run = data;
	struct api_request *r = run->ad->r;
	const struct type t = type_builtin(K8S_CORE_V1_RESOURCE_QUOTA);
	const char *name = metadata_name(r->a, quota), *missing = NULL;
	const struct value *spec = quota_without_repeats(r->a, value_get(quota, "spec")),
			   before = value_copy(r->a, quota);
	const struct managed_update update = { .manager = "kube-apiserver",
					       .operation = "Update",
					       .subresource = "status",
					       .time = api_now_text(r) };
	scoped_buf out = { 0 };

	if (!quota_matches(r->a, spec, r->at.group, r->at.resource, &r->object))
		return true;
	if (strcmp(r->at.resource, "pods") == 0 && r->at.group[0] == '\0')
		missing = quota_missing(r->a, value_get(spec, "hard"), &r->object);
	if (missing != NULL) {
		run->cause = CAUSE(QuotaNeedsResources);
		run->refusal =
			arena_printf(r->a, "failed quota: %s: must specify %s", name, missing);
		return false;
	}
	find_delta(run, spec);
	if (run->err != NULL)
		return false;
	if (!is_concerned(run, value_get(spec, "hard")))
		return true;
	run->err = complete_status(run, spec, quota);
	if (run->err != NULL)
		return false;
	charge_resource(run, quota, name);
	if (run->refusal != NULL)
		return false;
	managed_fields_track(r->a, t, &before, quota, &update);
	codec_storage_write(t, "v1", quota, &out);
	commit_expect_revision(r->a, &r->commit, key, revision);
	commit_put(r->a, &r->commit, key, BYTES(arena_dup(r->a, out.data, out.len), out.len));
	return true;
}

/* ---- */

static bool is_counted(const struct admission *ad)
{
	const struct api_request *r = ad->r;

	if (find_namespace(r)[0] == '\0' || strcmp(r->at.resource, "namespaces") == 0 ||
	    strcmp(r->at.resource, "events") == 0)
		return false;
	if (ad->operation == OPERATION_UPDATE && strcmp(r->at.subresource, "resize") == 0 &&
	    strcmp(r->at.resource, "pods") == 0)
		return true;
	if (r->at.subresource[0] != '\0')
		return false;
	return ad->operation == OPERATION_CREATE ||
	       (ad->operation == OPERATION_UPDATE &&
		quota_counts_update(r->at.group, r->at.resource, &r->old, &r->object));
}

/* [fields: unchecked] */
static struct err *check_limited(struct quota_run *run)
{
	scoped_setup *setup = admission_setup_get();
	const struct value *limited =
		value_get(admission_configuration(setup, "ResourceQuota"), "limitedResources");

	if (limited == NULL || run->ad->r->at.ns[0] == '\0')
		return NULL;
	find_delta(run, NULL);
	if (run->err != NULL || run->delta->count == 0)
		return run->err;
	return quota_require_cover(run->ad, limited, &run->whole);
}

struct err *resource_quota_validate(struct admission *ad)
{
	struct quota_run run = { .ad = ad,
				 .whole = { .arena = ad->r->a },
				 .more = { .arena = ad->r->a } };

	if (!is_counted(ad))
		return NULL;
	TRY(check_limited(&run));
	TRY(admission_each(
		ad, arena_printf(ad->r->a, KEYS_RESOURCE_QUOTAS "%s/", find_namespace(ad->r)),
		visit_quota, &run));
	if (run.err != NULL)
		return run.err;
	if (run.refusal == NULL)
		return NULL;
	return err_because(run.cause, admission_forbid(ad, "%s", run.refusal));
}
