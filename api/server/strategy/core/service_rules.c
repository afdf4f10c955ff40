/* SPDX-License-Identifier: Apache-2.0 */
/* step: validation of a Service, in the order of ValidateService in Kubernetes. */
#include "api/machinery/metadata.h"
#include "api/server/strategy/core/service.h"
#include "base/ip.h"

#define ONLY_BALANCER "may only be used when `type` is 'LoadBalancer'"

static void check_topology(struct field_errors *e, const struct value *object)
{
	static const char mode[] = "service.kubernetes.io/topology-mode",
			  hints[] = "service.kubernetes.io/topology-aware-hints";
	const struct value *annotations = metadata_annotations(object);
	const struct value *x = value_get(annotations, mode), *y = value_get(annotations, hints);

	if (x != NULL && y != NULL && !bytes_eq(value_bytes(x), value_bytes(y)))
		bad_value(e, KEY(ROOT("metadata.annotations"), BYTES_STR(mode)), x,
			  "must match annotations[%s] when both are specified", hints);
}

static void check_external_name(struct field_errors *e, const struct value *spec)
{
	static const char *const forbidden[] = { "clusterIPs", "ipFamilies" };
	static const char text[] = "may not be set for ExternalName services";
	const struct value *name = value_get(spec, "externalName");
	struct bytes t = value_bytes(name);

	for (size_t i = 0; i < ARRAY_SIZE(forbidden); i++) {
		if (!value_empty(value_get(spec, forbidden[i])))
			bad_forbidden(e, IN(ROOT("spec"), forbidden[i]), "%s", text);
	}
	check_forbidden(e, ROOT("spec"), spec, "ipFamilyPolicy", text);
	if (t.len == 0) {
		bad_required(e, ROOT("spec.externalName"), "");
		return;
	}
	if (t.data[t.len - 1] == '.')
		t.len--;
	check_text(e, ROOT("spec.externalName"), t, FORMAT_DNS1123_SUBDOMAIN);
}

static void check_type_basics(struct field_errors *e, const struct value *spec)
{
	const struct value *first = value_at(value_get(spec, "clusterIPs"), 0);

	if (value_count(value_get(spec, "ports")) == 0 && !service_is_headless(spec) &&
	    !service_is(spec, "ExternalName"))
		bad_required(e, ROOT("spec.ports"), "");
	if (service_is_headless(spec) && service_is(spec, "LoadBalancer"))
		bad_value(e, ROOT("spec.clusterIPs[0]"), first,
			  "may not be set to 'None' for LoadBalancer services");
	if (service_is_headless(spec) && service_is(spec, "NodePort"))
		bad_value(e, ROOT("spec.clusterIPs[0]"), first,
			  "may not be set to 'None' for NodePort services");
	if (service_is(spec, "ExternalName"))
		check_external_name(e, spec);
}

/* ---- ports ---- */

static void check_service_port(struct field_errors *e, const struct field_path *p,
			       const struct value *ports, size_t i)
{
	static const char *const protocols[] = { "SCTP", "TCP", "UDP", NULL };
	const struct value *port = value_at(ports, i), *name = value_get(port, "name");

	if (value_empty(name)) {
		if (value_count(ports) > 1)
			bad_required(e, IN(p, "name"), "");
	} else {
		check_text(e, IN(p, "name"), value_bytes(name), FORMAT_DNS1123_LABEL);
		if (list_seek(e, ports, "name", value_bytes(name)) != port)
			bad_duplicate(e, IN(p, "name"), name);
	}
	check_port_number(e, IN(p, "port"), value_integer(value_get(port, "port")));
	check_required_enum(e, p, port, "protocol", protocols);
	check_port(e, IN(p, "targetPort"), value_get(port, "targetPort"));
	check_given(e, p, port, "appProtocol", FORMAT_LABEL_KEY);
}

/* Returns true if an earlier port has the same number and protocol. */
static bool is_repeated(struct arena *a, struct value *seen, const struct value *port,
			const char *number)
{
	return !text_once(a, seen,
			  BYTES_STR(arena_printf(a, "%lld/%s",
						 (long long)value_integer(value_get(port, number)),
						 value_get_cstr(a, port, "protocol"))));
}

static void check_port_pairs(struct field_errors *e, const struct value *spec)
{
	const struct value *ports = value_get(spec, "ports");
	const struct field_path *p = ROOT("spec.ports");
	struct value node_ports = value_object(), own_ports = value_object();

	for (size_t i = 0; i < value_count(ports) && service_is(spec, "ClusterIP"); i++) {
		if (value_integer(value_get(value_at(ports, i), "nodePort")) != 0)
			bad_forbidden(e, IN(AT(p, i), "nodePort"),
				      "may not be used when `type` is 'ClusterIP'");
	}
	for (EACH(i, ports)) {
		const struct value *number = value_get(value_at(ports, i), "nodePort");

		if (value_integer(number) != 0 &&
		    is_repeated(e->arena, &node_ports, value_at(ports, i), "nodePort"))
			bad_duplicate(e, IN(AT(p, i), "nodePort"), number);
	}
	for (EACH(i, ports)) {
		const struct value *port = value_at(ports, i);
		struct value shown;

		if (!is_repeated(e->arena, &own_ports, port, "port"))
			continue;
		shown = value_raw(BYTES_STR(arena_printf(
			e->arena,
			"{\"Name\":\"\",\"Protocol\":\"%s\",\"AppProtocol\":null,\"Port\":%lld,"
			"\"TargetPort\":0,\"NodePort\":0}",
			value_get_cstr(e->arena, port, "protocol"),
			(long long)value_integer(value_get(port, "port")))));
		bad_duplicate(e, AT(p, i), &shown);
	}
}

/* ---- session affinity ---- */

static void check_affinity_timeout(struct field_errors *e, const struct value *spec)
{
	static const char text[] = "when session affinity type is ClientIP";
	const struct value *config = value_get(spec, "sessionAffinityConfig"),
			   *client = value_get(config, "clientIP");
	const struct value *seconds = value_get(client, "timeoutSeconds");

	if (config == NULL)
		bad_required(e, ROOT("spec.sessionAffinityConfig"), text);
	else if (client == NULL)
		bad_required(e, ROOT("spec.sessionAffinityConfig.clientIP"), text);
	else if (seconds == NULL)
		bad_required(e, ROOT("spec.sessionAffinityConfig.clientIP.timeoutSeconds"), text);
	else if (value_integer(seconds) <= 0 || value_integer(seconds) > 86400)
		bad_value(e, ROOT("spec.sessionAffinityConfig.clientIP.timeoutSeconds"), seconds,
			  "must be greater than 0 and less than 86400");
}

static void check_session_affinity(struct field_errors *e, const struct value *spec)
{
	static const char *const kinds[] = { "ClientIP", "None", NULL };
	const struct value *affinity = value_get(spec, "sessionAffinity");

	check_required_enum(e, ROOT("spec"), spec, "sessionAffinity", kinds);
	if (value_is(affinity, "ClientIP"))
		check_affinity_timeout(e, spec);
	else if (value_is(affinity, "None") && value_get(spec, "sessionAffinityConfig") != NULL)
		bad_forbidden(e, ROOT("spec.sessionAffinityConfig"),
			      "must not be set when session affinity is None");
}

/* ---- cluster IPs ---- */

static void check_families(struct field_errors *e, const struct value *spec)
{
	static const char *const families[] = { "IPv4", "IPv6", NULL };
	static const char *const policies[] = { "PreferDualStack", "RequireDualStack",
						"SingleStack", NULL };
	const struct value *list = value_get(spec, "ipFamilies");
	struct value seen = value_object();

	for (EACH(i, list)) {
		const struct value *family = value_at(list, i);
		const struct field_path *p = AT(ROOT("spec.ipFamilies"), i);

		if (!text_in(value_bytes(family), families))
			bad_unsupported(e, p, family, families);
		if (!text_once(e->arena, &seen, value_bytes(family)))
			bad_duplicate(e, p, family);
	}
	if (value_get(spec, "ipFamilyPolicy") != NULL &&
	    !text_in(value_get_bytes(spec, "ipFamilyPolicy"), policies))
		bad_unsupported(e, ROOT("spec.ipFamilyPolicy"), value_get(spec, "ipFamilyPolicy"),
				policies);
}

/* Returns false if the list cannot be compared with ipFamilies. */
static bool check_ip_list(struct field_errors *e, const struct value *ips)
{
	bool none = value_is(value_at(ips, 0), SERVICE_NONE);
	const struct field_path *p = ROOT("spec.clusterIPs");
	size_t before = e->count;

	if (none && value_count(ips) > 1)
		bad_value(e, p, ips, "'None' must be the first and only value");
	for (size_t i = none; i < value_count(ips); i++)
		check_text(e, AT(p, i), value_bytes(value_at(ips, i)), FORMAT_IP);
	if (value_count(ips) > 2)
		bad_value(e, p, ips, "may only hold up to 2 values");
	return e->count == before && !none;
}

static void check_ip_families(struct field_errors *e, const struct value *ips,
			      const struct value *families)
{
	size_t of_family[2] = { 0 };

	for (EACH(i, ips)) {
		struct ip ip;

		if (ip_parse_sloppy(value_bytes(value_at(ips, i)), &ip))
			of_family[ip_is_v6(&ip)]++;
	}
	if (of_family[0] > 1 || of_family[1] > 1)
		bad_value(e, ROOT("spec.clusterIPs"), ips,
			  "may specify no more than one IP for each IP family");
	for (size_t i = 0; i < value_count(ips) && i < value_count(families); i++) {
		const struct value *family = value_at(families, i);
		struct ip ip;

		if (ip_parse_sloppy(value_bytes(value_at(ips, i)), &ip) &&
		    value_is(family, ip_is_v6(&ip) ? "IPv4" : "IPv6"))
			bad_value(e, AT(ROOT("spec.clusterIPs"), i), value_at(ips, i),
				  "expected an %s value as indicated by `ipFamilies[%zu]`",
				  value_cstr(e->arena, family), i);
	}
}

void check_cluster_ips(struct field_errors *e, const struct value *spec)
{
	const struct value *ip = value_get(spec, "clusterIP"), *ips = value_get(spec, "clusterIPs");

	if (service_is(spec, "ExternalName"))
		return;
	if (!value_empty(ip)) {
		if (value_count(ips) == 0)
			bad_required(e, ROOT("spec.clusterIPs"), "");
		else if (!bytes_eq(value_bytes(ip), value_bytes(value_at(ips, 0))))
			bad_value(e, ROOT("spec.clusterIPs"), ips,
				  "first value must match `clusterIP`");
	} else if (value_count(ips) > 0) {
		bad_value(e, ROOT("spec.clusterIPs"), ips,
			  "must be empty when `clusterIP` is not specified");
	}
	check_families(e, spec);
	if (check_ip_list(e, ips))
		check_ip_families(e, ips, value_get(spec, "ipFamilies"));
}

static void check_external_ips(struct field_errors *e, const struct value *ips)
{
	for (EACH(i, ips)) {
		const struct field_path *p = AT(ROOT("spec.externalIPs"), i);

		if (check_text(e, p, value_bytes(value_at(ips, i)), FORMAT_IP))
			check_text(e, p, value_bytes(value_at(ips, i)), FORMAT_ENDPOINT_IP);
	}
}

/* ---- load balancers and traffic ---- */

static struct bytes trim_blanks(struct bytes t)
{
	while (t.len > 0 && t.data[0] <= ' ') {
		t.data++;
		t.len--;
	}
	while (t.len > 0 && t.data[t.len - 1] <= ' ')
		t.len--;
	return t;
}

static void check_annotated_ranges(struct field_errors *e, const struct value *object,
				   const struct value *spec)
{
	static const char key[] = "service.beta.kubernetes.io/load-balancer-source-ranges";
	const struct value *annotation = metadata_annotation(object, key);
	const struct field_path *p = KEY(ROOT("metadata.annotations"), BYTES_STR(key));
	struct bytes rest = trim_blanks(value_bytes(annotation));

	if (annotation == NULL)
		return;
	if (!service_is(spec, "LoadBalancer")) {
		bad_forbidden(e, p, ONLY_BALANCER);
		return;
	}
	while (rest.len > 0) {
		const uint8_t *comma = memchr(rest.data, ',', rest.len);
		size_t len = comma == NULL ? rest.len : (size_t)(comma - rest.data);

		check_text(e, p, trim_blanks(BYTES(rest.data, len)), FORMAT_CIDR);
		rest = comma == NULL ? BYTES("", 0) : BYTES(comma + 1, rest.len - len - 1);
	}
}

static void check_source_ranges(struct field_errors *e, const struct value *object,
				const struct value *spec)
{
	const struct value *ranges = value_get(spec, "loadBalancerSourceRanges");
	const struct field_path *p = ROOT("spec.LoadBalancerSourceRanges");

	if (value_count(ranges) == 0) {
		check_annotated_ranges(e, object, spec);
		return;
	}
	if (!service_is(spec, "LoadBalancer"))
		bad_forbidden(e, p, ONLY_BALANCER);
	for (EACH(i, ranges))
		check_text(e, AT(p, i), trim_blanks(value_bytes(value_at(ranges, i))), FORMAT_CIDR);
}

void check_load_balancer_class(struct field_errors *e, const struct value *spec)
{
	const struct value *class_name = value_get(spec, "loadBalancerClass");

	if (class_name == NULL)
		return;
	if (service_is(spec, "LoadBalancer"))
		check_text(e, ROOT("spec.loadBalancerClass"), value_bytes(class_name),
			   FORMAT_LABEL_KEY);
	else
		bad_forbidden(e, ROOT("spec.loadBalancerClass"), ONLY_BALANCER);
}

static void check_load_balancer(struct field_errors *e, const struct value *object,
				const struct value *spec)
{
	const struct value *allocate = value_get(spec, "allocateLoadBalancerNodePorts");

	check_source_ranges(e, object, spec);
	if (service_is(spec, "LoadBalancer")) {
		if (allocate == NULL)
			bad_required(e, ROOT("allocateLoadBalancerNodePorts"), "");
	} else if (allocate != NULL) {
		bad_forbidden(e, ROOT("spec.allocateLoadBalancerNodePorts"), ONLY_BALANCER);
	}
	check_load_balancer_class(e, spec);
}

static void check_traffic(struct field_errors *e, const struct value *spec)
{
	static const char *const policies[] = { "Cluster", "Local", NULL };
	static const char *const distributions[] = { "PreferClose", "PreferSameZone",
						     "PreferSameNode", NULL };
	const struct value *policy = value_get(spec, "externalTrafficPolicy"),
			   *port = value_get(spec, "healthCheckNodePort");
	const struct value *internal = value_get(spec, "internalTrafficPolicy"),
			   *distribution = value_get(spec, "trafficDistribution");

	if (!service_is_external(spec)) {
		if (!value_empty(policy))
			bad_value(e, ROOT("spec.externalTrafficPolicy"), policy,
				  "may only be set for externally-accessible services");
	} else {
		check_required_enum(e, ROOT("spec"), spec, "externalTrafficPolicy", policies);
	}
	if (value_integer(port) != 0 && !service_needs_health_check_port(spec))
		bad_value(e, ROOT("spec.healthCheckNodePort"), port,
			  "may only be set when `type` is 'LoadBalancer' and "
			  "`externalTrafficPolicy` is 'Local'");
	else if (value_integer(port) != 0)
		check_port_number(e, ROOT("spec.healthCheckNodePort"), value_integer(port));
	if (internal == NULL && service_needs_cluster_ip(spec))
		bad_required(e, ROOT("spec.internalTrafficPolicy"), "");
	else if (internal != NULL && !text_in(value_bytes(internal), policies))
		bad_unsupported(e, ROOT("spec.internalTrafficPolicy"), internal, policies);
	if (distribution != NULL && !text_in(value_bytes(distribution), distributions))
		bad_unsupported(e, ROOT("spec.trafficDistribution"), distribution, distributions);
}

void check_service(struct field_errors *e, const struct value *object)
{
	static const char *const types[] = { "ClusterIP", "ExternalName", "LoadBalancer",
					     "NodePort", NULL };
	const struct value *spec = value_get(object, "spec"), *ports = value_get(spec, "ports");

	check_topology(e, object);
	check_type_basics(e, spec);
	for (EACH(i, ports))
		check_service_port(e, AT(ROOT("spec.ports"), i), ports, i);
	check_labels(e, ROOT("spec.selector"), value_get(spec, "selector"));
	check_session_affinity(e, spec);
	check_cluster_ips(e, spec);
	check_external_ips(e, value_get(spec, "externalIPs"));
	check_required_enum(e, ROOT("spec"), spec, "type", types);
	check_port_pairs(e, spec);
	check_load_balancer(e, object, spec);
	check_traffic(e, spec);
}

void validate_service(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), true, name_dns_label, "metadata", e);
	check_service(e, object);
}
