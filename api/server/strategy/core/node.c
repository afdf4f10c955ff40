/* SPDX-License-Identifier: Apache-2.0 */
/* step: Node. */
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/warnings.h"
#include "base/ip.h"

/* Returns true if an earlier item of the list has the same two values. */
static bool is_repeated(struct arena *a, struct value *seen, const struct value *item,
			const char *one, const char *other)
{
	return !text_once(a, seen,
			  BYTES_STR(arena_printf(a, "%s\n%s", value_get_cstr(a, item, one),
						 value_get_cstr(a, item, other))));
}

static void check_taints(struct field_errors *e, const struct value *taints)
{
	static const char *const effects[] = { "NoSchedule", "PreferNoSchedule", "NoExecute",
					       NULL };
	struct value seen = value_object();

	for (EACH(i, taints)) {
		const struct value *taint = value_at(taints, i), *value = value_get(taint, "value");
		const struct field_path *p = AT(ROOT("metadata.taints"), i);
		const char *bad =
			format_joined(e->arena, FORMAT_LABEL_VALUE, value_bytes(value), ";");

		check_text(e, IN(p, "key"), value_get_bytes(taint, "key"), FORMAT_LABEL_KEY);
		if (bad[0] != '\0')
			bad_value(e, IN(p, "value"), value, "%s", bad);
		check_required_enum(e, p, taint, "effect", effects);
		if (is_repeated(e->arena, &seen, taint, "key", "effect") && !field_errors_full(e)) {
			struct value shown =
				semantic_internal(e->arena, type_builtin(K8S_CORE_V1_TAINT), taint);

			bad_duplicate(e, p, &shown);
			e->items[e->count - 1].detail =
				"taints must be unique by key and effect pair";
		}
	}
}

/* As in Kubernetes, the path is status.capacity.cpu, not status.capacity[cpu]. */
static void check_amounts(struct field_errors *e, const struct value *status, const char *name)
{
	const struct value *map = value_get(status, name);

	for (EACH(i, map)) {
		struct bytes key = member_key(value_member_at(map, i));
		const char *text = arena_text(e->arena, key);

		check_resource_amount(e, IN(IN(ROOT("status"), name), text), key,
				      &value_member_at(map, i)->value);
	}
}

/* Camel case, with parts separated by slashes: "MyFeature/mySubFeature". */
static bool is_feature(struct bytes t)
{
	bool begins = true;

	for (size_t i = 0; i < t.len; i++) {
		uint8_t c = t.data[i];
		bool upper = c >= 'A' && c <= 'Z', letter = upper || (c >= 'a' && c <= 'z');

		if (begins ? !(i == 0 ? upper : letter)
			   : !letter && !(c >= '0' && c <= '9') && c != '/')
			return false;
		begins = c == '/';
	}
	return t.len > 0 && !begins;
}

static void check_features(struct field_errors *e, const struct value *list)
{
	bool sorted = true;

	for (EACH(i, list)) {
		struct bytes t = value_bytes(value_at(list, i));
		const struct field_path *p = AT(ROOT("status.declaredFeatures"), i);
		const char *name = value_cstr(e->arena, value_at(list, i));
		int order = i == 0 ? -1 : bytes_cmp(value_bytes(value_at(list, i - 1)), t);

		if (!is_feature(t))
			bad_text(e, p, t,
				 "invalid feature name \"%s\": must start with an UpperCamelCase "
				 "segment, with subsequent segments separated by '/' "
				 "(e.g., MyFeature or MyFeature/mySubFeature), and contain only "
				 "alphanumeric characters and slashes",
				 name);
		if (t.len > 253)
			bad_text(e, p, t,
				 "invalid feature name \"%s\": must be no more than 253 characters",
				 name);
		if (order == 0)
			bad_duplicate(e, p, value_at(list, i));
		if (order > 0 && sorted) {
			bad_text(e, p, t, "list must be sorted alphabetically");
			sorted = false;
		}
	}
}

static void check_status(struct field_errors *e, const struct value *status)
{
	check_amounts(e, status, "capacity");
	check_amounts(e, status, "allocatable");
	check_features(e, value_get(status, "declaredFeatures"));
}

static void check_cidrs(struct field_errors *e, const struct value *cidrs)
{
	size_t families[2] = { 0 };

	for (EACH(i, cidrs)) {
		struct cidr c;

		check_text(e, AT(ROOT("spec.podCIDRs"), i), value_bytes(value_at(cidrs, i)),
			   FORMAT_CIDR);
		if (cidr_parse_sloppy(value_bytes(value_at(cidrs, i)), &c))
			families[ip_is_v6(&c.ip)]++;
	}
	if (families[0] > 1 || families[1] > 1)
		bad_value(e, ROOT("spec.podCIDRs"), cidrs,
			  "may specify no more than one CIDR for each IP family");
}

static void validate_node(const struct value *object, struct field_errors *e)
{
	const struct value *swap = value_path(object, "status.nodeInfo.swap.capacity");

	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_taints(e, value_path(object, "spec.taints"));
	check_status(e, value_get(object, "status"));
	if (swap != NULL && value_integer(swap) <= 0)
		bad_value(e, ROOT("metadata.nodeSwapStatus.capacity"), swap,
			  "must be greater than zero");
	check_cidrs(e, value_path(object, "spec.podCIDRs"));
}

static void check_addresses(struct field_errors *e, const struct value *list)
{
	struct value seen = value_object();

	for (EACH(i, list)) {
		struct value shown;

		if (!is_repeated(e->arena, &seen, value_at(list, i), "type", "address"))
			continue;
		shown = semantic_internal(e->arena, type_builtin(K8S_CORE_V1_NODE_ADDRESS),
					  value_at(list, i));
		bad_duplicate(e, AT(ROOT("status.addresses"), i), &shown);
	}
}

static void check_changes(struct field_errors *e, const struct value *object,
			  const struct value *old)
{
	const struct value *cidrs = value_path(object, "spec.podCIDRs"),
			   *old_cidrs = value_path(old, "spec.podCIDRs");
	const struct value *id = value_path(object, "spec.providerID"),
			   *old_id = value_path(old, "spec.providerID");
	const struct value *source = value_path(object, "spec.configSource");

	check_object_meta_update(e, object, old);
	check_status(e, value_get(object, "status"));
	check_addresses(e, value_path(object, "status.addresses"));
	if (value_count(old_cidrs) > 0 &&
	    (cidrs == NULL || !value_equal(e->arena, cidrs, old_cidrs)))
		bad_forbidden(e, ROOT("spec.podCIDRs"),
			      "node updates may not change podCIDR except from \"\" to valid");
	if (!value_empty(old_id) && !bytes_eq(value_bytes(id), value_bytes(old_id)))
		bad_forbidden(e, ROOT("spec.providerID"),
			      "node updates may not change providerID except from \"\" to valid");
	if (source != NULL && value_get(source, "configMap") == NULL)
		bad_object(e, ROOT("spec.configSource"), K8S_CORE_V1_NODE_CONFIG_SOURCE, true,
			   source, "exactly one reference subfield must be non-nil");
	check_taints(e, value_path(object, "spec.taints"));
	if (!bytes_eq(value_bytes(value_path(object, "spec.externalID")),
		      value_bytes(value_path(old, "spec.externalID"))))
		bad_forbidden(e, ROOT("spec.externalID"), "may not be updated");
}

static void validate_node_update(const struct value *object, const struct value *old,
				 struct field_errors *e)
{
	validate_node(object, e);
	check_changes(e, object, old);
}

static void validate_node_status(const struct value *object, const struct value *old,
				 struct field_errors *e)
{
	check_changes(e, object, old);
}

static void prepare_node_status(struct api_request *r)
{
	struct value *status = value_get(&r->object, "status");

	if (status == NULL)
		return;
	/* Dynamic kubelet configuration was removed from Kubernetes. */
	value_remove(status, "config");
	/* An empty map is not stored, so the default applies: the capacity. */
	if (value_count(value_get(status, "allocatable")) == 0)
		value_remove(status, "allocatable");
}

static void prepare_node(struct api_request *r)
{
	struct value *spec = value_get(&r->object, "spec");

	if (spec != NULL)
		value_remove(spec, "configSource");
	prepare_node_status(r);
}

const struct strategy node_strategy = {
	.group = "",
	.kind = "Node",
	.prepare_create = prepare_node,
	.prepare_update = prepare_node,
	.prepare_status = prepare_node_status,
	.validate = validate_node,
	.validate_update = validate_node_update,
	.validate_status = validate_node_status,
	.warn = warn_node,
};
