/* SPDX-License-Identifier: Apache-2.0 */
/* step: ResourceClaim, ResourceClaimTemplate and DeviceClass (pkg/apis/resource/validation). */
#include "api/machinery/cel/cel_device.h"
#include "api/server/strategy/resource/device_rules.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/resource_rules.h"
#include "base/limits.h"

#define GROUP "resource.k8s.io"

#define ITEMS_MAX            32
#define ALTERNATIVES_MAX     8
#define EXPRESSION_MAX       10240
#define PARAMETERS_BYTES_MAX 10240
#define ATTRIBUTE_NAME_MAX   32

bool check_count(struct field_errors *e, const struct field_path *p, const struct value *list,
		 size_t max)
{
	if (value_count(list) <= max)
		return true;
	bad_too_many(e, p, value_count(list), max);
	return false;
}

/* ---- names ---- */

static void check_attribute_part(struct field_errors *e, const struct field_path *p,
				 struct bytes part)
{
	if (part.len > ATTRIBUTE_NAME_MAX)
		bad_too_long(e, p, ATTRIBUTE_NAME_MAX);
	check_text(e, p, part, FORMAT_C_IDENTIFIER);
}

bool check_qualified_name(struct field_errors *e, const struct field_path *p, struct bytes text)
{
	const char *slash = memchr(text.data, '/', text.len);
	size_t domain = slash == NULL ? 0 : (size_t)(slash - (const char *)text.data);
	struct bytes rest;

	if (slash == NULL) {
		check_attribute_part(e, p, text);
		return false;
	}
	rest = BYTES(slash + 1, text.len - domain - 1);
	if (memchr(rest.data, '/', rest.len) != NULL)
		return true; /* Kubernetes checks only the first two parts. */
	if (domain == 0)
		bad_text(e, p, BYTES("", 0), "the domain must not be empty");
	else
		check_csi_driver_name(e, p, BYTES(text.data, domain));
	if (rest.len == 0)
		bad_text(e, p, BYTES("", 0), "the name must not be empty");
	else
		check_attribute_part(e, p, rest);
	return true;
}

/* "gpu.example.com/model" */
static void check_attribute_name(struct field_errors *e, const struct field_path *p,
				 const struct value *name)
{
	if (!check_qualified_name(e, p, value_bytes(name)))
		bad_value(e, p, name,
			  "a fully qualified name must be a domain and a name separated by a "
			  "slash");
}

/* Returns true if the name refers to a request of the claim or to one of its alternatives. */
static bool is_request(const struct value *requests, struct bytes name)
{
	const char *slash = memchr(name.data, '/', name.len);
	size_t first = slash == NULL ? name.len : (size_t)(slash - (const char *)name.data);
	const struct value *request = list_find(requests, "name", BYTES(name.data, first));

	return request != NULL &&
	       (slash == NULL || list_find(value_get(request, "firstAvailable"), "name",
					   BYTES(slash + 1, name.len - first - 1)) != NULL);
}

void check_request_name(struct field_errors *e, const struct field_path *p, struct bytes name,
			const struct value *requests)
{
	const char *slash = memchr(name.data, '/', name.len);
	size_t first = slash == NULL ? name.len : (size_t)(slash - (const char *)name.data);

	check_text(e, p, BYTES(name.data, first), FORMAT_DNS1123_LABEL);
	if (slash != NULL)
		check_text(e, p, BYTES(slash + 1, name.len - first - 1), FORMAT_DNS1123_LABEL);
	if (!is_request(requests, name))
		bad_text(e, p, name,
			 "must be the name of a request in the claim or the name of a request and "
			 "a subrequest separated by '/'");
}

void check_request_names(struct field_errors *e, const struct field_path *p,
			 const struct value *names, const struct value *requests)
{
	struct value seen = value_object();

	if (!check_count(e, p, names, ITEMS_MAX))
		return;
	for (EACH(i, names))
		check_request_name(e, AT(p, i), value_bytes(value_at(names, i)), requests);
	for (EACH(i, names)) {
		if (!text_once(e->arena, &seen, value_bytes(value_at(names, i))))
			bad_duplicate(e, AT(p, i), value_at(names, i));
	}
}

/* ---- selectors ---- */

static void check_expression(struct field_errors *e, const struct field_path *p,
			     const struct value *v)
{
	struct bytes text = value_bytes(v);
	struct cel_program *program;
	const struct cel_type *type;
	struct err *wrong;

	if (text.len > EXPRESSION_MAX) {
		bad_too_long(e, p, EXPRESSION_MAX);
		return;
	}
	if (field_errors_full(e))
		return;
	wrong = cel_device_compile(e->arena, text, &program);
	if (wrong != NULL) {
		bad_text(e, p, text, "compilation failed: %s", wrong->message);
		err_free(wrong);
		return;
	}
	type = cel_program_type(program);
	if (type->kind != CEL_BOOL && type->kind != CEL_DYN)
		bad_text(e, p, text, "must evaluate to bool or the unknown type, not %s",
			 cel_type_text(e->arena, type));
	else if (cel_program_cost(program) > (uint64_t)LIMIT_CEL_CALL_COST)
		bad_forbidden(e, p, "too complex, exceeds cost limit");
	cel_program_free(program);
}

static void check_selectors(struct field_errors *e, const struct field_path *p,
			    const struct value *list)
{
	if (!check_count(e, p, list, ITEMS_MAX))
		return;
	for (EACH(i, list)) {
		const struct value *cel = value_get(value_at(list, i), "cel");

		if (cel == NULL)
			bad_required(e, IN(AT(p, i), "cel"), "");
		else
			check_expression(e, IN(IN(AT(p, i), "cel"), "expression"),
					 value_get(cel, "expression"));
	}
}

/* ---- requests ---- */

static void check_device_toleration(struct field_errors *e, const struct field_path *p,
				    const struct value *v)
{
	static const char *const operators[] = { "Equal", "Exists", NULL };
	static const char *const effects[] = { "NoExecute", "NoSchedule", "None", NULL };
	const struct value *op = value_get(v, "operator"), *value = value_get(v, "value");

	check_format(e, p, v, "key", FORMAT_LABEL_KEY);
	if (value_is(op, "Exists") && !value_empty(value))
		bad_value(e, IN(p, "value"), value, "must be empty for operator `Exists`");
	else if (value_is(op, "Equal"))
		check_format(e, p, v, "value", FORMAT_LABEL_VALUE);
	check_required_enum(e, p, v, "operator", operators);
	check_enum(e, p, v, "effect", effects);
}

/* Fields that exact requests and alternatives share. */
static void check_wanted(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	static const char *const modes[] = { "All", "ExactCount", NULL };
	const struct value *mode = value_get(v, "allocationMode"),
			   *tolerations = value_get(v, "tolerations");
	int64_t count = value_integer(value_get(v, "count"));

	check_required_format(e, p, v, "deviceClassName", FORMAT_DNS1123_SUBDOMAIN);
	check_selectors(e, IN(p, "selectors"), value_get(v, "selectors"));
	if (!text_in(value_bytes(mode), modes))
		bad_unsupported(e, IN(p, "allocationMode"), mode, modes);
	else if (value_is(mode, "All") && count != 0)
		bad_int(e, IN(p, "count"), count,
			"must not be specified when allocationMode is 'All'");
	else if (value_is(mode, "ExactCount") && count <= 0)
		bad_int(e, IN(p, "count"), count, "must be greater than zero");
	for (EACH(i, tolerations))
		check_device_toleration(e, AT(IN(p, "tolerations"), i), value_at(tolerations, i));
}

void check_names_once(struct field_errors *e, const struct field_path *p, const struct value *list)
{
	struct value seen = value_object();

	for (EACH(i, list)) {
		const struct value *name = value_get(value_at(list, i), "name");
		const struct value empty = value_str("");

		if (!text_once(e->arena, &seen, value_bytes(name)))
			bad_duplicate(e, AT(p, i), name == NULL ? &empty : name);
	}
}

static void check_alternatives(struct field_errors *e, const struct field_path *p,
			       const struct value *list)
{
	if (!check_count(e, p, list, ALTERNATIVES_MAX))
		return;
	for (EACH(i, list)) {
		check_text(e, IN(AT(p, i), "name"), value_get_bytes(value_at(list, i), "name"),
			   FORMAT_DNS1123_LABEL);
		check_wanted(e, AT(p, i), value_at(list, i));
	}
	check_names_once(e, p, list);
}

static void check_request(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	static const char one[] = "exactly one of `exactly` or `firstAvailable` is required";
	const struct value *exactly = value_get(v, "exactly"),
			   *alternatives = value_get(v, "firstAvailable");

	check_text(e, IN(p, "name"), value_get_bytes(v, "name"), FORMAT_DNS1123_LABEL);
	if (exactly == NULL && value_count(alternatives) == 0)
		bad_required(e, p, one);
	else if (exactly != NULL && value_count(alternatives) > 0)
		bad_value(e, p, NULL, "%s, but multiple fields are set", one);
	else if (exactly != NULL)
		check_wanted(e, IN(p, "exactly"), exactly);
	else
		check_alternatives(e, IN(p, "firstAvailable"), alternatives);
}

/* ---- constraints and configuration ---- */

static void check_constraint(struct field_errors *e, const struct field_path *p,
			     const struct value *v, const struct value *requests)
{
	static const char *const names[] = { "matchAttribute", "distinctAttribute" };

	check_request_names(e, IN(p, "requests"), value_get(v, "requests"), requests);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (value_get(v, names[i]) == NULL)
			continue;
		check_attribute_name(e, IN(p, names[i]), value_get(v, names[i]));
		return;
	}
	/* The message is the same in Kubernetes, whichever fields are set. */
	bad_required(e, p,
		     "exactly one of \"matchAttribute\" or \"distinctAttribute\" is required, but "
		     "multiple fields are set");
}

void check_device_configuration(struct field_errors *e, const struct field_path *p,
				const struct value *v)
{
	const struct value *opaque = value_get(v, "opaque"),
			   *parameters = value_get(opaque, "parameters");
	const struct field_path *at = IN(IN(p, "opaque"), "parameters");
	struct value parsed;
	struct err *bad;

	if (opaque == NULL) {
		bad_required(e, IN(p, "opaque"), "");
		return;
	}
	check_csi_driver_name(e, IN(IN(p, "opaque"), "driver"), value_get_bytes(opaque, "driver"));
	if (parameters == NULL || parameters->type == VALUE_NULL) {
		bad_required(e, at, "");
		return;
	}
	if (parameters->type == VALUE_RAW && value_bytes(parameters).len > PARAMETERS_BYTES_MAX) {
		bad_too_long(e, at, PARAMETERS_BYTES_MAX);
		return;
	}
	parsed = *parameters;
	bad = value_expand(e->arena, &parsed);
	if (bad == NULL && parsed.type == VALUE_NULL)
		bad_required(e, at, "");
	else if (parsed.type != VALUE_OBJECT)
		bad_text(e, at, BYTES_STR("<value omitted>"), "must be a valid JSON object");
	err_free(bad);
}

static void check_claim(struct field_errors *e, const struct field_path *p,
			const struct value *spec)
{
	const struct value *devices = value_get(spec, "devices"),
			   *requests = value_get(devices, "requests"),
			   *constraints = value_get(devices, "constraints"),
			   *config = value_get(devices, "config");
	const struct field_path *at = IN(p, "devices");

	if (check_count(e, IN(at, "requests"), requests, ITEMS_MAX)) {
		for (EACH(i, requests))
			check_request(e, AT(IN(at, "requests"), i), value_at(requests, i));
		check_names_once(e, IN(at, "requests"), requests);
	}
	if (check_count(e, IN(at, "constraints"), constraints, ITEMS_MAX)) {
		for (EACH(i, constraints))
			check_constraint(e, AT(IN(at, "constraints"), i), value_at(constraints, i),
					 requests);
	}
	if (check_count(e, IN(at, "config"), config, ITEMS_MAX)) {
		for (EACH(i, config)) {
			const struct value *one = value_at(config, i);

			check_request_names(e, IN(AT(IN(at, "config"), i), "requests"),
					    value_get(one, "requests"), requests);
			check_device_configuration(e, AT(IN(at, "config"), i), one);
		}
	}
}

/* ---- strategies ---- */

/* A spec that an earlier version has accepted must not keep finalizers from being removed. */
static bool has_same_spec(struct arena *a, const struct value *object, const struct value *old)
{
	const struct value *spec = value_get(object, "spec"), *before = value_get(old, "spec");

	return spec != NULL && before != NULL && value_equal(a, spec, before);
}

static void validate_claim(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_claim(e, ROOT("spec"), value_get(object, "spec"));
}

static void validate_claim_update(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_object_meta_update(e, object, old);
	check_immutable_object(e, ROOT("spec"), K8S_RESOURCE_V1_RESOURCE_CLAIM_SPEC, true,
			       value_get(object, "spec"), value_get(old, "spec"));
	if (!has_same_spec(e->arena, object, old))
		check_claim(e, ROOT("spec"), value_get(object, "spec"));
}

const struct strategy resource_claim_strategy = {
	.group = GROUP,
	.kind = "ResourceClaim",
	.prepare_status = prepare_claim_status,
	.validate = validate_claim,
	.validate_update = validate_claim_update,
	.validate_status = validate_claim_status,
};

static void validate_template(const struct value *object, struct field_errors *e)
{
	const struct value *claim_template = value_get(object, "spec");

	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_template_meta(e, ROOT("spec.metadata"), value_get(claim_template, "metadata"));
	check_claim(e, ROOT("spec.spec"), value_get(claim_template, "spec"));
}

static void validate_template_update(const struct value *object, const struct value *old,
				     struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_immutable_object(e, ROOT("spec"), K8S_RESOURCE_V1_RESOURCE_CLAIM_TEMPLATE_SPEC, true,
			       value_get(object, "spec"), value_get(old, "spec"));
}

const struct strategy resource_claim_template_strategy = {
	.group = GROUP,
	.kind = "ResourceClaimTemplate",
	.validate = validate_template,
	.validate_update = validate_template_update,
};

static void validate_class(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *config = value_get(spec, "config"),
			   *name = value_get(spec, "extendedResourceName");
	const struct field_path *p = ROOT("spec");

	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_selectors(e, IN(p, "selectors"), value_get(spec, "selectors"));
	if (check_count(e, IN(p, "config"), config, ITEMS_MAX)) {
		for (EACH(i, config))
			check_device_configuration(e, AT(IN(p, "config"), i), value_at(config, i));
	}
	if (name != NULL && !resource_is_extended(value_bytes(name)))
		bad_value(e, IN(p, "extendedResourceName"), name,
			  "must be a valid extended resource name");
}

static void validate_class_update(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	if (has_same_spec(e->arena, object, old))
		validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain,
				     "metadata", e);
	else
		validate_class(object, e);
	check_object_meta_update(e, object, old);
}

const struct strategy device_class_strategy = {
	.group = GROUP,
	.kind = "DeviceClass",
	.validate = validate_class,
	.validate_update = validate_class_update,
};
