/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: HelmChartAccess, a plugin of our own.
 *
 * helm runs with the role that a chart's annotation names. So only a user who holds that role may write
 * the chart, its config, the Secrets and ConfigMaps that these read, or helm's records of the release,
 * whose hooks helm runs. Objects without the annotation are not Tripod's, and are not restricted.
 */
#include "api/server/admission/helm_charts.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/helm_chart.h"
#include "api/server/auth/auth.h"

#define KEYS_HELM KEYS_ROOT HELM_GROUP "/"

static bool is_allowed(struct api_request *r, const char *verb, const char *group,
		       const char *resource, const char *ns)
{
	struct attributes at = ATTRIBUTES_NONE;

	at.is_resource = true;
	at.verb = verb;
	at.group = group;
	at.version = "*";
	at.resource = resource;
	at.ns = ns;
	return api_authorize(r->server, &r->user, &at, r->a, NULL) == DECISION_ALLOW;
}

/* In the request's namespace. The controller also hands Secrets to helm, whatever the role contains. */
static bool holds_role(struct api_request *r, enum helm_role role)
{
	if (role == HELM_NO_ROLE || is_allowed(r, "*", "*", "*", ""))
		return true;
	return role != HELM_CLUSTER_ADMIN && is_allowed(r, "get", "", "secrets", r->at.ns) &&
	       rbac_holds_cluster_role(r, helm_role_name(role));
}

static struct err *require_role_of(struct admission *ad, const struct value *owner)
{
	struct api_request *r = ad->r;
	const enum helm_role role = helm_role_of(owner);

	if (holds_role(r, role))
		return NULL;
	return admission_forbid(ad,
				"helm runs with the role %s for the chart %s/%s, and user \"%s\" "
				"does not hold that role",
				helm_role_name(role), metadata_namespace(r->a, owner),
				metadata_name(r->a, owner), r->user.name);
}

/* ---- charts and configs ---- */

static bool is_about(const struct admission *ad, const char *group, const char *resource)
{
	return admission_is(ad, ad->operation, group, resource);
}

/* NULL for VALUE_NULL. */
static const struct value *expand_object(struct arena *a, const struct value *object)
{
	const char *json = arena_json_text(a, object);

	return helm_object_read(a, BYTES_STR(json));
}

static bool changes_spec(struct api_request *r)
{
	return r->old.type == VALUE_NULL ||
	       !value_equal(r->a, value_get(&r->object, "spec"), value_get(&r->old, "spec"));
}

static struct err *find_chart(struct admission *ad, struct value *ret)
{
	return admission_lookup(ad, ret, KEYS_HELM HELM_CHARTS "/%s/%s", ad->r->at.ns,
				metadata_name(ad->r->a, &ad->r->object));
}

static void add_annotation(struct api_request *r, const char *key, const char *text)
{
	struct value *meta = value_need_object(r->a, &r->object, "metadata");

	if (text[0] == '\0' || metadata_annotation(&r->object, key) != NULL)
		return;
	value_set_str(r->a, value_need_object(r->a, meta, "annotations"), key, text);
	value_sort(metadata_annotations(&r->object));
}

static enum helm_role find_greatest_role(struct api_request *r)
{
	enum helm_role role = HELM_CLUSTER_ADMIN;

	/* Validation refuses a user who lacks even the least. */
	while (role > HELM_EDIT && !holds_role(r, role))
		role--;
	return role;
}

struct err *helm_charts_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	const bool is_chart = is_about(ad, HELM_GROUP, HELM_CHARTS);
	struct value definition, chart = r->object;
	enum helm_role role;

	if ((!is_chart && !is_about(ad, HELM_GROUP, HELM_CONFIGS)) ||
	    ad->operation == OPERATION_DELETE)
		return NULL;
	TRY(admission_lookup(ad, &definition, KEYS_CRDS "%s." HELM_GROUP, r->at.resource));
	if (metadata_annotation(&definition, HELM_DEFINITION) == NULL)
		return NULL;
	if (!is_chart)
		TRY(find_chart(ad, &chart));
	if (helm_chart_is_foreign(&chart))
		return NULL;
	/* An update never grants a role by itself: its author may not have read the rest. */
	role = helm_role_of(&r->old);
	if (ad->operation == OPERATION_CREATE)
		role = helm_role_of(&chart) ?: find_greatest_role(r);
	add_annotation(r, HELM_ROLE, helm_role_name(role));
	if (is_chart && helm_role_of(&r->object) != HELM_NO_ROLE)
		add_annotation(r, HELM_MANAGED_BY, HELM_MANAGER);
	return NULL;
}

static struct err *check_spec(struct admission *ad)
{
	struct api_request *r = ad->r;
	const struct value *chart = expand_object(r->a, &r->object),
			   *old = expand_object(r->a, &r->old);
	const char *problem = helm_chart_problem(r->a, chart);

	if (helm_role_of(chart) == HELM_NO_ROLE || helm_chart_is_foreign(chart))
		return NULL;
	if (problem != NULL)
		return admission_forbid(ad, "%s", problem);
	if (old != NULL && strcmp(helm_chart_records(chart), helm_chart_records(old)) != 0)
		return admission_forbid(ad, "spec.driver cannot be changed");
	if (old != NULL &&
	    strcmp(helm_chart_target(r->a, chart), helm_chart_target(r->a, old)) != 0)
		request_warn(
			r,
			"spec.targetNamespace: a release in the former namespace stays installed");
	return NULL;
}

static struct err *check_object(struct admission *ad, bool is_chart)
{
	struct api_request *r = ad->r;
	const bool changes =
		changes_spec(r) || !value_equal(r->a, metadata_annotation(&r->object, HELM_ROLE),
						metadata_annotation(&r->old, HELM_ROLE));
	struct value chart;

	/* The garbage collector and the namespace controller. */
	if (!changes && is_allowed(r, r->at.verb, "*", "*", ""))
		return NULL;
	if (changes && metadata_annotation(&r->object, HELM_ROLE) != NULL &&
	    helm_role_of(&r->object) == HELM_NO_ROLE)
		return admission_forbid(ad, HELM_ROLE " must be edit, admin or cluster-admin");
	TRY(require_role_of(ad, &r->old));
	TRY(require_role_of(ad, &r->object));
	if (is_chart)
		return changes ? check_spec(ad) : NULL;
	TRY(find_chart(ad, &chart));
	return require_role_of(ad, &chart);
}

/* ---- Secrets and ConfigMaps ---- */

typedef bool depends_fn(struct api_request *r, const struct value *owner, const char *name);

static bool reads_input(struct api_request *r, const struct value *owner, const char *name)
{
	return helm_object_reads(owner, r->at.resource, name);
}

static bool owns_release(struct api_request *r, const struct value *chart, const char *name)
{
	return !helm_chart_is_foreign(chart) && bytes_eq_str(metadata_name_bytes(chart), name) &&
	       strcmp(helm_chart_target(r->a, chart), r->at.ns) == 0 &&
	       (helm_role_of(chart) == HELM_CLUSTER_ADMIN ||
		bytes_eq_str(metadata_namespace_bytes(chart), r->at.ns));
}

static struct err *check_dependent(struct admission *ad, struct bytes stored, depends_fn *depends,
				   const char *name)
{
	struct api_request *r = ad->r;
	scoped_arena a = { 0 };
	const struct value *owner;

	if (memmem(stored.data, stored.len, name, strlen(name)) == NULL)
		return NULL;
	owner = helm_object_read(&a, stored);
	if (owner != NULL && (helm_role_of(owner) == HELM_NO_ROLE || !depends(r, owner, name)))
		return NULL;
	/* Controllers for all namespaces, such as those that provide Secrets, can write the Job's copy too. */
	if (is_allowed(r, r->at.verb, "", r->at.resource, ""))
		return NULL;
	if (owner == NULL)
		return admission_forbid(ad,
					"a chart that cannot be decoded may depend on this object");
	return require_role_of(ad, owner);
}

/* admission_each() would keep every chart decoded until the request ends. */
static struct err *check_dependents(struct admission *ad, const char *prefix, depends_fn *depends,
				    const char *name)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result all = { 0 };
	char *end = arena_strdup(ad->r->a, prefix);
	const size_t len = strlen(prefix);
	struct err *e = NULL;

	end[len - 1]++;
	range.key = (ProtobufCBinaryData){ .len = len, .data = (uint8_t *)prefix };
	range.range_end = (ProtobufCBinaryData){ .len = len, .data = (uint8_t *)end };
	range.serializable = true;
	store_range_now(api_store(ad->r->server), &range, ad->r->a, &all);
	if (all.err != NULL)
		return err_new(ERR_UNAVAILABLE, "cannot read the HelmCharts: %s", all.err->message);
	for (size_t i = 0; i < all.kv_count; i++) {
		if (e == NULL)
			e = check_dependent(ad, store_kv_value(all.kvs[i]), depends, name);
		store_kv_unref(all.kvs[i]);
	}
	return e;
}

/* helm finds its records by these labels. */
static struct err *check_record(struct admission *ad, const struct value *object)
{
	const char *release = value_cstr(ad->r->a, metadata_label(object, "name"));

	if (!value_is(metadata_label(object, "owner"), "helm") || release[0] == '\0')
		return NULL;
	return check_dependents(ad, KEYS_HELM HELM_CHARTS "/", owns_release, release);
}

static struct err *check_input(struct admission *ad)
{
	struct api_request *r = ad->r;
	const char *name = metadata_name(r->a, &r->object);

	if (user_in_group(&r->user, "system:masters"))
		return NULL;
	TRY(check_dependents(ad, arena_printf(r->a, KEYS_HELM HELM_CHARTS "/%s/", r->at.ns),
			     reads_input, name));
	TRY(check_dependents(ad, arena_printf(r->a, KEYS_HELM HELM_CONFIGS "/%s/", r->at.ns),
			     reads_input, name));
	TRY(check_record(ad, &r->old));
	return check_record(ad, &r->object);
}

struct err *helm_charts_validate(struct admission *ad)
{
	const bool is_chart = is_about(ad, HELM_GROUP, HELM_CHARTS);

	if (strcmp(ad->r->at.subresource, "status") == 0 &&
	    strcmp(ad->r->at.group, HELM_GROUP) == 0)
		return require_role_of(ad, &ad->r->old);
	if (is_chart || is_about(ad, HELM_GROUP, HELM_CONFIGS))
		return check_object(ad, is_chart);
	return is_about(ad, "", "secrets") || is_about(ad, "", "configmaps") ? check_input(ad)
									     : NULL;
}
