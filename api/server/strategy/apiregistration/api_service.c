/* SPDX-License-Identifier: Apache-2.0 */
/* step: APIService (kube-aggregator, pkg/apis/apiregistration/validation). */
#include "api/server/strategy/strategies.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/verbs/verbs.h"

#define GROUP_PRIORITY_MAX   20000
#define VERSION_PRIORITY_MAX 1000

static void check_name(struct field_errors *e, const struct value *object)
{
	const struct value *spec = value_get(object, "spec"),
			   *name = value_path(object, "metadata.name");
	const char *wanted =
		arena_printf(e->arena, "%s.%s", value_get_cstr(e->arena, spec, "version"),
			     value_get_cstr(e->arena, spec, "group"));

	if (format_ok(FORMAT_PATH_SEGMENT, value_bytes(name)) && !value_is(name, wanted))
		bad_value(e, ROOT("metadata.name"), name,
			  "must be `spec.version+\".\"+spec.group`: \"%s\"", wanted);
}

static void check_service(struct field_errors *e, const struct field_path *p,
			  const struct value *spec)
{
	const struct value *service = value_get(spec, "service"), *port;

	if (service == NULL) {
		if (!value_empty(value_get(spec, "caBundle")))
			bad_text(e, IN(p, "caBundle"),
				 BYTES_STR(arena_printf(e->arena, "%zu bytes",
							value_get_bytes(spec, "caBundle").len)),
				 "local APIServices may not have a caBundle");
		if (value_true(value_get(spec, "insecureSkipTLSVerify")))
			bad_value(e, IN(p, "insecureSkipTLSVerify"),
				  value_get(spec, "insecureSkipTLSVerify"),
				  "local APIServices may not have insecureSkipTLSVerify");
		return;
	}
	port = value_get(service, "port");
	check_required(e, IN(p, "service"), service, "namespace");
	check_required(e, IN(p, "service"), service, "name");
	if (value_integer(port) < 1 || value_integer(port) > 65535)
		bad_int(e, IN(IN(p, "service"), "port"), value_integer(port),
			"port is not valid: must be between 1 and 65535, inclusive");
	if (value_true(value_get(spec, "insecureSkipTLSVerify")) &&
	    !value_empty(value_get(spec, "caBundle")))
		bad_value(e, IN(p, "insecureSkipTLSVerify"),
			  value_get(spec, "insecureSkipTLSVerify"),
			  "may not be true if caBundle is present");
}

static void check_priority(struct field_errors *e, const struct value *spec, const char *name,
			   int64_t max)
{
	int64_t n = value_integer(value_get(spec, name));

	if (n <= 0 || n > max)
		bad_int(e, IN(ROOT("spec"), name), n, "must be positive and less than %lld",
			(long long)max);
}

static void validate_api_service(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *group = value_get(spec, "group"),
			   *version = value_get(spec, "version");
	const struct field_path *p = ROOT("spec");

	validate_generic_meta(value_get(object, "metadata"), false, name_path_segment, "metadata",
			      e);
	check_name(e, object);
	if (value_empty(group) && !value_is(version, "v1"))
		bad_required(e, IN(p, "group"),
			     "only v1 may have an empty group and it better be legacy kube");
	check_format(e, p, spec, "group", FORMAT_DNS1123_SUBDOMAIN);
	check_text(e, IN(p, "version"), value_bytes(version), FORMAT_DNS1035_LABEL);
	check_priority(e, spec, "groupPriorityMinimum", GROUP_PRIORITY_MAX);
	check_priority(e, spec, "versionPriority", VERSION_PRIORITY_MAX);
	check_service(e, p, spec);
}

static void validate_api_service_update(const struct value *object, const struct value *old,
					struct field_errors *e)
{
	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
	validate_api_service(object, e);
}

static void validate_api_service_status(const struct value *object, const struct value *old,
					struct field_errors *e)
{
	static const char *const states[] = { "True", "False", "Unknown", NULL };
	const struct value *conditions = value_path(object, "status.conditions");

	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
	for (EACH(i, conditions)) {
		const struct value *status = value_get(value_at(conditions, i), "status");

		if (!text_in(value_bytes(status), states))
			bad_unsupported(e, IN(AT(ROOT("status.conditions"), i), "status"), status,
					states);
	}
}

/* An APIService without a service refers to this server, which is available. */
static void set_local_condition(struct api_request *r)
{
	struct value condition = value_object(), list = value_list();
	const struct value *old = value_path(&r->object, "status.conditions");

	if (value_path(&r->object, "spec.service") != NULL)
		return;
	for (EACH(i, old)) {
		const struct value *c = value_at(old, i);

		if (value_is(value_get(c, "type"), "Available") &&
		    value_is(value_get(c, "reason"), "Local"))
			return;
		if (!value_is(value_get(c, "type"), "Available"))
			value_append(r->a, &list, *c);
	}
	value_set_str(r->a, &condition, "type", "Available");
	value_set_str(r->a, &condition, "status", "True");
	value_set_str(r->a, &condition, "lastTransitionTime", api_now_text(r));
	value_set_str(r->a, &condition, "reason", "Local");
	value_set_str(r->a, &condition, "message", "Local APIServices are always available");
	value_append(r->a, &list, condition);
	value_set(r->a, value_need_object(r->a, &r->object, "status"), "conditions", list);
}

const struct strategy api_service_strategy = {
	.group = "apiregistration.k8s.io",
	.kind = "APIService",
	.prepare_create = set_local_condition,
	.prepare_update = set_local_condition,
	.validate = validate_api_service,
	.validate_update = validate_api_service_update,
	.validate_status = validate_api_service_status,
};
