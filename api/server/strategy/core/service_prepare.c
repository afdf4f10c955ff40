/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: derived fields of a Service (registry/core/service: patchAllocatedValues,
 * normalizeClusterIPs, dropTypeDependentFields). A client that omits allocated
 * values keeps them. A client that changes only the type loses values that the new type does not
 * use.
 */
#include "api/server/strategy/core/service.h"

static bool same_field(struct arena *a, const struct value *spec, const struct value *old,
		       const char *name)
{
	const struct value *x = value_get(spec, name), *y = value_get(old, name);

	return (value_empty(x) && value_empty(y)) ||
	       (x != NULL && y != NULL && value_equal(a, x, y));
}

static void copy_field(struct arena *a, struct value *spec, const struct value *old,
		       const char *name)
{
	if (!value_empty(value_get(old, name)))
		value_set(a, spec, name, *value_get(old, name));
}

/* ---- allocated values ---- */

static struct bytes port_text(struct arena *a, int64_t number)
{
	return BYTES_STR(arena_printf(a, "%lld", (long long)number));
}

/* As a set of texts. */
static struct value node_ports_of(struct arena *a, const struct value *ports)
{
	struct value set = value_object();

	for (EACH(i, ports))
		(void)text_once(
			a, &set,
			port_text(a, value_integer(value_get(value_at(ports, i), "nodePort"))));
	return set;
}

/* Ports are matched by name. A port without a node port keeps its old one, unless another port uses
 * that now. */
static void keep_node_ports(struct arena *a, struct value *spec, const struct value *old)
{
	const struct value *ports = value_get(spec, "ports"), *before = value_get(old, "ports");
	struct field_errors e = { .arena = a };
	struct value taken = node_ports_of(a, ports);

	for (EACH(i, ports)) {
		struct value *port = value_at(ports, i);
		const struct value *known =
			list_seek(&e, before, "name", value_get_bytes(port, "name"));
		int64_t number = value_integer(value_get(known, "nodePort"));

		if (value_integer(value_get(port, "nodePort")) == 0 && number != 0 &&
		    value_get_key(&taken, port_text(a, number)) == NULL)
			value_set(a, port, "nodePort", value_int(number));
	}
}

static void keep_allocated(struct arena *a, struct value *spec, const struct value *old)
{
	if (service_needs_cluster_ip(spec) && service_needs_cluster_ip(old)) {
		if (value_empty(value_get(spec, "clusterIP")))
			copy_field(a, spec, old, "clusterIP");
		if (value_count(value_get(spec, "clusterIPs")) == 0)
			copy_field(a, spec, old, "clusterIPs");
	}
	if (service_needs_node_ports(spec) && service_needs_node_ports(old))
		keep_node_ports(a, spec, old);
	if (service_needs_health_check_port(spec) && service_needs_health_check_port(old) &&
	    value_integer(value_get(spec, "healthCheckNodePort")) == 0)
		copy_field(a, spec, old, "healthCheckNodePort");
}

/* ---- clusterIP and clusterIPs ---- */

static void set_first_ip(struct arena *a, struct value *spec)
{
	struct value list = value_list();

	value_append(a, &list, *value_get(spec, "clusterIP"));
	value_set(a, spec, "clusterIPs", list);
}

static void sync_cluster_ips(struct arena *a, struct value *spec, const struct value *old)
{
	const struct value *ip = value_get(spec, "clusterIP");

	if (old == NULL) {
		if (!value_empty(ip) && value_count(value_get(spec, "clusterIPs")) == 0)
			set_first_ip(a, spec);
		return;
	}
	/* Older clients know only clusterIP. */
	if (value_empty(value_get(spec, "clusterIPs")) && same_field(a, spec, old, "clusterIP"))
		copy_field(a, spec, old, "clusterIPs");
	/* A change of clusterIP updates clusterIPs, but not the other way round, which validation
	 * rejects. */
	if (same_field(a, spec, old, "clusterIP") || !same_field(a, spec, old, "clusterIPs"))
		return;
	if (value_empty(ip))
		value_remove(spec, "clusterIPs");
	else
		set_first_ip(a, spec);
}

/* ---- fields that do not apply to the type ---- */

static bool has_only_old_node_ports(struct arena *a, const struct value *spec,
				    const struct value *old)
{
	const struct value ports = node_ports_of(a, value_get(spec, "ports")),
			   before = node_ports_of(a, value_get(old, "ports"));

	for (EACH(i, &ports)) {
		struct bytes port = member_key(value_member_at(&ports, i));

		if (!bytes_eq_str(port, "0") && value_get_key(&before, port) == NULL)
			return false;
	}
	return true;
}

/* A load balancer that allocates none keeps those that it has. */
static bool may_have_node_ports(const struct value *spec)
{
	return service_is(spec, "NodePort") || service_is(spec, "LoadBalancer");
}

static void drop_unchanged(struct arena *a, struct value *spec, const struct value *old,
			   const char *name)
{
	if (same_field(a, spec, old, name))
		value_remove(spec, name);
}

static void drop_by_type(struct arena *a, struct value *spec, const struct value *old)
{
	static const char *const of_cluster_ip[] = { "ipFamilies", "ipFamilyPolicy" };
	static const char *const of_balancer[] = { "allocateLoadBalancerNodePorts",
						   "loadBalancerClass" };
	const struct value *ports = value_get(spec, "ports");

	if (service_needs_cluster_ip(old) && !service_needs_cluster_ip(spec)) {
		if (same_field(a, spec, old, "clusterIP") &&
		    same_field(a, spec, old, "clusterIPs")) {
			value_remove(spec, "clusterIP");
			value_remove(spec, "clusterIPs");
		}
		for (size_t i = 0; i < ARRAY_SIZE(of_cluster_ip); i++)
			drop_unchanged(a, spec, old, of_cluster_ip[i]);
	}
	if (may_have_node_ports(old) && !may_have_node_ports(spec) &&
	    has_only_old_node_ports(a, spec, old)) {
		for (EACH(i, ports))
			value_remove(value_at(ports, i), "nodePort");
	}
	if (service_needs_health_check_port(old) && !service_needs_health_check_port(spec))
		drop_unchanged(a, spec, old, "healthCheckNodePort");
	if (service_is(old, "LoadBalancer") && !service_is(spec, "LoadBalancer")) {
		for (size_t i = 0; i < ARRAY_SIZE(of_balancer); i++)
			drop_unchanged(a, spec, old, of_balancer[i]);
	}
	if (service_is_external(old) && !service_is_external(spec))
		drop_unchanged(a, spec, old, "externalTrafficPolicy");
}

void service_prepare(struct arena *a, struct value *spec, const struct value *old)
{
	if (old != NULL)
		keep_allocated(a, spec, old);
	sync_cluster_ips(a, spec, old);
	if (old != NULL)
		drop_by_type(a, spec, old);
	if (service_is(spec, "ExternalName") &&
	    (value_is(value_get(spec, "internalTrafficPolicy"), "Cluster") ||
	     value_is(value_get(spec, "internalTrafficPolicy"), "Local")))
		value_remove(spec, "internalTrafficPolicy");
}
