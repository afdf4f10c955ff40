/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: updates of a Service. Allocated addresses and IP families are immutable, except that a
 * second one can be added or removed.
 */
#include "api/server/strategy/core/service.h"
#include "base/ip.h"

#define ONCE "may not change once set"

static bool same_item(const struct value *a, const struct value *b, size_t i)
{
	return bytes_eq(value_bytes(value_at(a, i)), value_bytes(value_at(b, i)));
}

/* Validates a list with at most two items, of which the first is immutable. `singular`: name of the
 * field that corresponds to the first. */
static void check_list(struct field_errors *e, const struct value *spec, const struct value *old,
		       const char *name, const char *singular)
{
	const struct value *mine = value_get(spec, name), *before = value_get(old, name);
	const struct value *shown = value_get(spec, "clusterIPs");
	size_t count = value_count(mine), old_count = value_count(before);
	const struct field_path *first = AT(IN(ROOT("spec"), name), 0);
	bool is_ips = strcmp(name, "clusterIPs") == 0;

	if (count == old_count) {
		for (size_t i = 0; i < count; i++) {
			if (!same_item(mine, before, i))
				bad_value(e, AT(IN(ROOT("spec"), name), is_ips ? i : 0), mine,
					  ONCE);
		}
		return;
	}
	if (old_count == 0)
		return;
	if (count == 0)
		bad_value(e, first, is_ips ? mine : shown, "primary %s can not be unset", singular);
	else if (!same_item(mine, before, 0))
		bad_value(e, first, shown, ONCE);
	if (old_count == 2 && count == 1 &&
	    !value_is(value_get(spec, "ipFamilyPolicy"), "SingleStack"))
		bad_value(e, ROOT("spec.ipFamilyPolicy"), value_get(spec, "ipFamilyPolicy"),
			  "must be set to 'SingleStack' when releasing the secondary %s", singular);
}

static void check_addresses(struct field_errors *e, const struct value *spec,
			    const struct value *old)
{
	bool headless = service_is_headless(spec), was_headless = service_is_headless(old);

	if (service_is(spec, "ExternalName") || service_is(old, "ExternalName"))
		return;
	if (!headless || !was_headless)
		check_list(e, spec, old, "clusterIPs", "clusterIP");
	if (headless == was_headless && !headless)
		check_list(e, spec, old, "ipFamilies", "ipFamily");
}

void validate_service_update(const struct value *object, const struct value *old,
			     struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *before = value_get(old, "spec");
	const struct value *class_name = value_get(spec, "loadBalancerClass"),
			   *port = value_get(spec, "healthCheckNodePort");

	check_object_meta_update(e, object, old);
	check_addresses(e, spec, before);
	if (service_is(spec, "LoadBalancer") && service_is(before, "LoadBalancer") &&
	    !bytes_eq(value_bytes(class_name), value_get_bytes(before, "loadBalancerClass")))
		bad_value(e, ROOT("spec.loadBalancerClass"), class_name, ONCE);
	check_load_balancer_class(e, spec);
	if (service_needs_health_check_port(spec) && service_needs_health_check_port(before) &&
	    value_integer(port) != value_integer(value_get(before, "healthCheckNodePort")))
		bad_forbidden(e, ROOT("spec.healthCheckNodePort"), IMMUTABLE);
	check_service(e, object);
}

/* ---- status ---- */

static void check_ingress(struct field_errors *e, const struct field_path *p,
			  const struct value *ingress, bool with_mode)
{
	static const char *const modes[] = { "Proxy", "VIP", NULL };
	const struct value *ip = value_get(ingress, "ip"), *mode = value_get(ingress, "ipMode"),
			   *host = value_get(ingress, "hostname");
	struct ip parsed;

	check_format(e, p, ingress, "ip", FORMAT_IP);
	if (with_mode && mode == NULL && !value_empty(ip))
		bad_required(e, IN(p, "ipMode"), "must be specified when `ip` is set");
	else if (with_mode && mode != NULL && value_empty(ip))
		bad_forbidden(e, IN(p, "ipMode"), "may not be specified when `ip` is not set");
	else if (with_mode && mode != NULL && !text_in(value_bytes(mode), modes))
		bad_unsupported(e, IN(p, "ipMode"), mode, modes);
	if (value_empty(host))
		return;
	check_text(e, IN(p, "hostname"), value_bytes(host), FORMAT_DNS1123_SUBDOMAIN);
	if (ip_parse_sloppy(value_bytes(host), &parsed))
		bad_value(e, IN(p, "hostname"), host, "must be a DNS name, not an IP address");
}

void check_load_balancer_status(struct field_errors *e, const struct value *object, bool with_mode)
{
	const struct value *list = value_path(object, "status.loadBalancer.ingress");

	for (EACH(i, list))
		check_ingress(e, AT(ROOT("status.loadBalancer.ingress"), i), value_at(list, i),
			      with_mode);
}

void validate_service_status(const struct value *object, const struct value *old,
			     struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	if (value_count(value_path(object, "status.loadBalancer.ingress")) > 0 &&
	    !service_is(value_get(object, "spec"), "LoadBalancer"))
		bad_forbidden(e, ROOT("status.loadBalancer.ingress"),
			      "may only be used when `spec.type` is 'LoadBalancer'");
	else
		check_load_balancer_status(e, object, true);
}
