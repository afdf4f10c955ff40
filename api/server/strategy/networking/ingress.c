/* SPDX-License-Identifier: Apache-2.0 */
/* step: Ingress and IngressClass. */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "api/machinery/tripod/ingress_options.h"
#include "api/server/strategy/core/service.h"
#include "api/server/strategy/warnings.h"
#include "base/ip.h"

/* ---- backends ---- */

static void check_resource_backend(struct field_errors *e, const struct field_path *p,
				   const struct value *resource)
{
	static const char *const names[] = { "kind", "name" };

	check_given(e, p, resource, "apiGroup", FORMAT_DNS1123_SUBDOMAIN);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		check_required_format(e, p, resource, names[i], FORMAT_PATH_SEGMENT);
}

static void check_backend(struct field_errors *e, const struct field_path *p,
			  const struct value *backend)
{
	const struct value *resource = value_get(backend, "resource"),
			   *service = value_get(backend, "service"), empty = value_str("");
	const struct value *name = value_path(service, "port.name"),
			   *number = value_path(service, "port.number");

	if (resource != NULL && service != NULL) {
		bad_value(e, p, &empty, "cannot set both resource and service backends");
	} else if (resource != NULL) {
		check_resource_backend(e, IN(p, "resource"), resource);
	} else if (service != NULL) {
		check_required_format(e, IN(p, "service"), service, "name", FORMAT_DNS1123_LABEL);
		if (!value_empty(name) && value_integer(number) != 0)
			bad_value(e, p, &empty, "cannot set both port name & port number");
		else if (!value_empty(name))
			check_text(e, IN(IN(IN(p, "service"), "port"), "name"), value_bytes(name),
				   FORMAT_PORT_NAME);
		else if (value_integer(number) != 0)
			check_port_number(e, IN(IN(IN(p, "service"), "port"), "number"),
					  value_integer(number));
		else
			bad_required(e, p, "port name or number is required");
	} else {
		bad_value(e, p, &empty, "resource or service backend is required");
	}
}

/* ---- paths and hosts ---- */

static void check_exact_path(struct field_errors *e, const struct field_path *p,
			     const struct value *path)
{
	static const char *const inside[] = { "//", "/./", "/../", "%2f", "%2F" };
	static const char *const at_end[] = { "/..", "/." };
	struct bytes t = value_bytes(path);

	if (t.len == 0 || t.data[0] != '/')
		bad_text(e, p, t, "must be an absolute path");
	for (size_t i = 0; i < ARRAY_SIZE(inside) && t.len > 0; i++) {
		if (memmem(t.data, t.len, inside[i], strlen(inside[i])) != NULL)
			bad_text(e, p, t, "must not contain '%s'", inside[i]);
	}
	for (size_t i = 0; i < ARRAY_SIZE(at_end); i++) {
		size_t n = strlen(at_end[i]);

		if (t.len >= n && memcmp(t.data + t.len - n, at_end[i], n) == 0)
			bad_text(e, p, t, "cannot end with '%s'", at_end[i]);
	}
}

static void check_path(struct field_errors *e, const struct field_path *p, const struct value *item)
{
	static const char *const types[] = { "Exact", "ImplementationSpecific", "Prefix", NULL };
	const struct value *type = value_get(item, "pathType"), *path = value_get(item, "path");

	if (type == NULL) {
		bad_required(e, IN(p, "pathType"), "pathType must be specified");
		return;
	}
	if (value_is(type, "Exact") || value_is(type, "Prefix")) {
		check_exact_path(e, IN(p, "path"), path);
	} else if (value_is(type, "ImplementationSpecific")) {
		if (!value_empty(path) && value_bytes(path).data[0] != '/')
			bad_value(e, IN(p, "path"), path, "must be an absolute path");
	} else {
		bad_unsupported(e, IN(p, "pathType"), type, types);
	}
	check_backend(e, IN(p, "backend"), value_get(item, "backend"));
}

static void check_host(struct field_errors *e, const struct field_path *p, const struct value *host)
{
	struct bytes t = value_bytes(host);
	bool wild = t.len > 0 && memchr(t.data, '*', t.len) != NULL;

	check_text(e, p, t, wild ? FORMAT_WILDCARD_DNS1123_SUBDOMAIN : FORMAT_DNS1123_SUBDOMAIN);
}

static void check_rule(struct field_errors *e, const struct field_path *p, const struct value *rule)
{
	const struct value *host = value_get(rule, "host"), *http = value_get(rule, "http"),
			   *paths = value_get(http, "paths");
	struct ip ip;

	if (!value_empty(host)) {
		if (ip_parse_sloppy(value_bytes(host), &ip))
			bad_value(e, IN(p, "host"), host, "must be a DNS name, not an IP address");
		check_host(e, IN(p, "host"), host);
	}
	if (http == NULL)
		return;
	if (value_count(paths) == 0)
		bad_required(e, IN(IN(p, "http"), "paths"), "");
	for (EACH(i, paths))
		check_path(e, AT(IN(IN(p, "http"), "paths"), i), value_at(paths, i));
}

static bool had_bad_secret(const struct value *old_spec)
{
	const struct value *tls = value_get(old_spec, "tls");

	for (EACH(i, tls)) {
		const struct value *name = value_get(value_at(tls, i), "secretName");

		if (!value_empty(name) && !format_ok(FORMAT_DNS1123_SUBDOMAIN, value_bytes(name)))
			return true;
	}
	return false;
}

static void check_tls(struct field_errors *e, const struct value *tls, bool any_secret)
{
	for (EACH(i, tls)) {
		const struct value *hosts = value_get(value_at(tls, i), "hosts");
		const struct field_path *p = AT(ROOT("spec.tls"), i);

		for (EACH(j, hosts))
			check_host(e, AT(IN(p, "hosts"), j), value_at(hosts, j));
		if (!any_secret)
			check_format(e, p, value_at(tls, i), "secretName",
				     FORMAT_DNS1123_SUBDOMAIN);
	}
}

static void check_ingress(struct field_errors *e, const struct value *object,
			  const struct value *old_spec)
{
	static const struct value none = { .type = VALUE_NULL };
	const struct value *spec = value_get(object, "spec"), *rules = value_get(spec, "rules"),
			   *backend = value_get(spec, "defaultBackend");

	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	if (value_count(rules) == 0 && backend == NULL)
		bad_value(e, ROOT("spec"), rules != NULL ? rules : &none,
			  "either `defaultBackend` or `rules` must be specified");
	if (backend != NULL)
		check_backend(e, ROOT("spec.defaultBackend"), backend);
	for (EACH(i, rules))
		check_rule(e, AT(ROOT("spec.rules"), i), value_at(rules, i));
	check_tls(e, value_get(spec, "tls"), had_bad_secret(old_spec));
	if (value_get(spec, "ingressClassName") != NULL)
		check_text(e, ROOT("spec.ingressClassName"),
			   value_get_bytes(spec, "ingressClassName"), FORMAT_DNS1123_SUBDOMAIN);
}

static void validate_ingress(const struct value *object, struct field_errors *e)
{
	static const char key[] = "kubernetes.io/ingress.class";
	const struct value *annotation = metadata_annotation(object, key);
	const struct value *class_name = value_path(object, "spec.ingressClassName");

	check_ingress(e, object, NULL);
	if (annotation != NULL && class_name != NULL &&
	    !bytes_eq(value_bytes(annotation), value_bytes(class_name)))
		bad_value(e, IN(ROOT("annotations"), key), annotation,
			  "must match `ingressClassName` when both are specified");
}

static void validate_ingress_update(const struct value *object, const struct value *old,
				    struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_ingress(e, object, value_get(old, "spec"));
}

static void validate_ingress_status(const struct value *object, const struct value *old,
				    struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_load_balancer_status(e, object, false);
}

static void prepare_ingress(struct api_request *r)
{
	ingress_guards_mark(r->a, &r->object);
}

static void warn_if_closed(struct api_request *r)
{
	struct ingress_options options;

	ingress_options_read_annotations(r->a, &r->object, &options);
	if (options.closing != NULL)
		request_warn(r, "all requests get 503 because of %s", options.closing);
}

static void warn_ingress(struct api_request *r)
{
	if (ingress_class_is_ours(ingress_class_name(&r->object), NULL))
		warn_if_closed(r);
	if (metadata_annotation(&r->object, "kubernetes.io/ingress.class") != NULL &&
	    r->old.type == VALUE_NULL)
		request_warn(r, "annotation \"kubernetes.io/ingress.class\" is deprecated, please "
				"use 'spec.ingressClassName' instead");
}

const struct strategy ingress_strategy = {
	.group = "networking.k8s.io",
	.kind = "Ingress",
	.prepare_create = prepare_ingress,
	.prepare_update = prepare_ingress,
	.validate = validate_ingress,
	.validate_update = validate_ingress_update,
	.validate_status = validate_ingress_status,
	.warn = warn_ingress,
	.warn_status = warn_load_balancer_status,
};

/* ---- IngressClass ---- */

/* "example.com/ingress-controller" */
static void check_controller(struct field_errors *e, const struct value *controller)
{
	const struct field_path *p = ROOT("spec.controller");
	struct bytes t = value_bytes(controller);

	if (t.len > 250)
		bad_too_long(e, p, 250);
	if (t.len == 0)
		bad_required(e, p, "");
	else
		check_text(e, p, t, FORMAT_DOMAIN_PREFIXED_PATH);
}

static void check_parameters(struct field_errors *e, const struct value *parameters)
{
	static const char *const scopes[] = { "Cluster", "Namespace", NULL };
	const struct value *scope = value_get(parameters, "scope"),
			   *ns = value_get(parameters, "namespace");
	const struct field_path *p = ROOT("spec.parameters");

	if (parameters == NULL)
		return;
	check_resource_backend(e, p, parameters);
	if (scope == NULL)
		bad_required(e, IN(p, "scope"), "");
	else if (!text_in(value_bytes(scope), scopes))
		bad_unsupported(e, IN(p, "scope"), scope, scopes);
	if (value_is(scope, "Namespace")) {
		if (ns == NULL)
			bad_required(e, IN(p, "namespace"),
				     "`parameters.scope` is set to 'Namespace'");
		else
			check_text(e, IN(p, "namespace"), value_bytes(ns), FORMAT_DNS1123_LABEL);
	} else if (value_is(scope, "Cluster") && ns != NULL) {
		bad_forbidden(e, IN(p, "namespace"), "`parameters.scope` is set to 'Cluster'");
	}
}

static void validate_class(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_controller(e, value_path(object, "spec.controller"));
	check_parameters(e, value_path(object, "spec.parameters"));
}

static void validate_class_update(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_immutable_text(e, ROOT("spec.controller"),
			     text_or_empty(value_path(object, "spec.controller")),
			     value_path(old, "spec.controller"));
	validate_class(object, e);
}

const struct strategy ingress_class_strategy = {
	.group = "networking.k8s.io",
	.kind = "IngressClass",
	.validate = validate_class,
	.validate_update = validate_class_update,
};
