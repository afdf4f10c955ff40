/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: IP families of a Service (registry/core/service/storage/alloc.go, initIPFamilyFields).
 *
 * A Service never gets or loses a family because the cluster changed, only because its client
 * changes the policy, the families or the addresses.
 */
#include "api/machinery/tripod/cluster_network.h"
#include "api/server/strategy/core/service.h"
#include "base/ip.h"

#define SINGLE  "SingleStack"
#define PREFER  "PreferDualStack"
#define REQUIRE "RequireDualStack"

static bool is_policy(const struct value *spec, const char *policy)
{
	return value_is(value_get(spec, "ipFamilyPolicy"), policy);
}

static bool is_configured(const struct value *family)
{
	return ip_ranges_find(&cluster_network.services, value_is(family, "IPv6")) != NULL;
}

static struct value default_family(void)
{
	return value_str(ip_range_is_v6(&cluster_network.services.items[0]) ? "IPv6" : "IPv4");
}

static struct value other_family(const struct value *family)
{
	return value_str(value_is(family, "IPv4") ? "IPv6" : "IPv4");
}

static bool same_list(struct arena *a, const struct value *spec, const struct value *old,
		      const char *name)
{
	const struct value *x = value_get(spec, name), *y = value_get(old, name);

	return value_count(x) == value_count(y) && (value_count(x) == 0 || value_equal(a, x, y));
}

/* A Service that prefers dual stack stays as it is while its client changes none of the fields. */
static bool is_unchanged_preference(struct arena *a, const struct value *spec,
				    const struct value *old)
{
	const struct value *before = value_get(old, "ipFamilyPolicy");

	return old != NULL && is_policy(spec, PREFER) &&
	       (before == NULL || value_is(before, PREFER)) &&
	       bytes_eq(value_get_bytes(spec, "type"), value_get_bytes(old, "type")) &&
	       same_list(a, spec, old, "clusterIPs") && same_list(a, spec, old, "ipFamilies");
}

/* Endpoints of a headless Service without a selector are not ours and may have any family. */
static bool allows_any_family(const struct value *spec)
{
	return service_is_headless(spec) && value_count(value_get(spec, "selector")) == 0;
}

static void default_policy(struct arena *a, struct value *spec, const struct value *old)
{
	const struct value *before = value_get(old, "ipFamilyPolicy");
	bool any = allows_any_family(spec);

	if (value_get(spec, "ipFamilyPolicy") == NULL)
		value_set(a, spec, "ipFamilyPolicy",
			  before != NULL ? *before : value_str(any ? REQUIRE : SINGLE));
}

static void keep_first(struct arena *a, struct value *spec, const struct value *old,
		       const char *name)
{
	const struct value *list = value_get(spec, name);
	struct value first = value_list();

	if (value_count(list) < 2 || !same_list(a, spec, old, name))
		return;
	value_append(a, &first, *value_at(list, 0));
	value_set(a, spec, name, first);
}

static void check_reduced(struct field_errors *e, const struct value *spec, const struct value *old,
			  const char *name, const char *what)
{
	size_t count = value_count(value_get(spec, name));

	if (count > 0 && count < value_count(value_get(old, name)))
		bad_value(e, ROOT("spec.ipFamilyPolicy"), value_get(spec, "ipFamilyPolicy"),
			  "must be 'SingleStack' to release the secondary %s", what);
}

static void check_single(struct field_errors *e, const struct value *spec, const char *name,
			 const char *what)
{
	if (value_count(value_get(spec, name)) == 2)
		bad_value(e, ROOT("spec.ipFamilyPolicy"), value_get(spec, "ipFamilyPolicy"),
			  "must be 'RequireDualStack' or 'PreferDualStack' when multiple %s are "
			  "specified",
			  what);
}

static void check_policy(struct field_errors *e, struct value *spec, const struct value *old)
{
	if (!is_policy(spec, SINGLE)) {
		check_reduced(e, spec, old, "clusterIPs", "cluster IP");
		check_reduced(e, spec, old, "ipFamilies", "IP family");
		return;
	}
	/* The policy alone is a clear request to release the second address. */
	if (old != NULL) {
		keep_first(e->arena, spec, old, "clusterIPs");
		keep_first(e->arena, spec, old, "ipFamilies");
	}
	check_single(e, spec, "clusterIPs", "cluster IPs");
	check_single(e, spec, "ipFamilies", "IP families");
}

static void add_family(struct arena *a, struct value *spec, struct value family)
{
	value_append(a, value_need_list(a, spec, "ipFamilies"), family);
}

/* Requested addresses determine families that were not requested. */
static void add_families_of_ips(struct field_errors *e, struct value *spec)
{
	const struct value *ips = value_get(spec, "clusterIPs");
	size_t before = e->count;

	for (size_t i = value_count(value_get(spec, "ipFamilies"));
	     i < value_count(ips) && !service_is_headless(spec); i++) {
		struct value family;
		struct ip ip;

		if (!ip_parse_sloppy(value_bytes(value_at(ips, i)), &ip))
			return;
		family = value_str(ip_is_v6(&ip) ? "IPv6" : "IPv4");
		if (!is_configured(&family))
			bad_value(e, AT(ROOT("spec.clusterIPs"), i), ips,
				  "%s is not configured on this cluster",
				  ip_is_v6(&ip) ? "IPv6" : "IPv4");
		else if (e->count == before)
			add_family(e->arena, spec, family);
	}
}

static void check_configured(struct field_errors *e, const struct value *spec)
{
	const struct value *families = value_get(spec, "ipFamilies");

	if (is_policy(spec, REQUIRE) && cluster_network.services.count < 2)
		bad_value(e, ROOT("spec.ipFamilyPolicy"), value_get(spec, "ipFamilyPolicy"),
			  "this cluster is not configured for dual-stack services");
	for (EACH(i, families)) {
		if (!is_configured(value_at(families, i)))
			bad_value(e, AT(ROOT("spec.ipFamilies"), i), value_at(families, i),
				  "not configured on this cluster");
	}
}

void service_complete_families(struct field_errors *e, struct value *spec, const struct value *old)
{
	struct arena *a = e->arena;
	const struct value *families;
	bool any;

	check_cluster_ips(e, spec);
	if (service_is(spec, "ExternalName") || e->count > 0 ||
	    is_unchanged_preference(a, spec, old))
		return;
	default_policy(a, spec, old);
	check_policy(e, spec, old);
	if (e->count == 0)
		add_families_of_ips(e, spec);
	any = allows_any_family(spec);
	/* A stored family that the cluster lacks is no error, also if the client omitted the policy. */
	if (e->count == 0 && !any && !is_unchanged_preference(a, spec, old))
		check_configured(e, spec);
	if (e->count > 0)
		return;
	if (value_count(value_get(spec, "ipFamilies")) == 0)
		add_family(a, spec, default_family());
	families = value_get(spec, "ipFamilies");
	if (!is_policy(spec, SINGLE) && value_count(families) == 1 &&
	    (any || cluster_network.services.count == 2))
		add_family(a, spec, other_family(value_at(families, 0)));
}
