/* SPDX-License-Identifier: Apache-2.0 */
/* Services: validation, derived fields, and addresses and node ports in the transaction. */
#include "api/machinery/tripod/cluster_network.h"
#include "api/server/strategy/strategies.h"
#include "base/ip.h"
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"
#include "tests/unit/api_server/strategy/strategy_world.h"

#define SVC "v1 Service"
#define P   "ports: [{port: 80}]"

static const struct strategy_case rules[] = {
	{ SVC, NULL, "{spec: {" P "}}", "", NULL },
	{ SVC, NULL, "{spec: {}}", "spec.ports: Required value", NULL },
	{ SVC, NULL, "{spec: {clusterIP: None}}", "", NULL },
	{ SVC, NULL,
	  "{spec: {ports: [{port: 80}, {port: 80, name: b}, {port: 0, name: b, nodePort: 1}]}}",
	  "[spec.ports[0].name: Required value, spec.ports[2].name: Duplicate value: \"b\""
	  ", spec.ports[2].port: Invalid value: 0: must be between 1 and 65535, inclusive"
	  ", spec.ports[2].targetPort: Invalid value: 0: must be between 1 and 65535, inclusive"
	  ", spec.ports[2].nodePort: Forbidden: may not be used when `type` is 'ClusterIP'"
	  ", spec.ports[1]: Duplicate value: "
	  "{\"Name\":\"\",\"Protocol\":\"TCP\",\"AppProtocol\":null,\"Port\":80,\"TargetPort\":0,"
	  "\"NodePort\":0}]",
	  NULL },
	{ SVC, NULL, "{spec: {type: ExternalName, clusterIP: 10.96.0.9, " P "}}",
	  "[spec.clusterIPs: Forbidden: may not be set for ExternalName services, "
	  "spec.externalName: Required value]",
	  NULL },
	{ SVC, NULL, "{spec: {type: NodePort, clusterIP: None, " P "}}",
	  "spec.clusterIPs[0]: Invalid value: \"None\": may not be set to 'None' for NodePort "
	  "services",
	  NULL },
	{ SVC, NULL,
	  "{spec: {sessionAffinity: Odd, externalIPs: [127.0.0.1], loadBalancerSourceRanges: "
	  "[10.0.0.1/8], " P "}}",
	  "[spec.sessionAffinity: Unsupported value: \"Odd\": supported values: \"ClientIP\", "
	  "\"None\""
	  ", spec.externalIPs[0]: Invalid value: \"127.0.0.1\": may not be in the loopback range "
	  "(127.0.0.0/8, ::1/128)"
	  ", spec.LoadBalancerSourceRanges: Forbidden: may only be used when `type` is "
	  "'LoadBalancer'"
	  ", spec.LoadBalancerSourceRanges[0]: Invalid value: \"10.0.0.1/8\": must not have bits "
	  "set beyond the prefix length]",
	  NULL },
	{ SVC, "{spec: {clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], " P "}}",
	  "{spec: {clusterIP: 192.0.2.9, clusterIPs: [192.0.2.9], " P "}}",
	  "spec.clusterIPs[0]: Invalid value: [\"192.0.2.9\"]: may not change once set", NULL },
	{ SVC, "{spec: {clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], " P "}}", "{spec: {" P "}}",
	  "", NULL },
};

TEST(strategy_service, services_are_validated)
{
	STRATEGY_CHECK_ALL(rules);
}

TEST(strategy_service, derived_fields_are_set)
{
	static const struct {
		struct strategy_case c;
		const char *path;
	} cases[] = {
		{ { SVC, NULL, "{spec: {clusterIP: 10.96.0.9, " P "}}", "[\"10.96.0.9\"]", NULL },
		  "spec.clusterIPs" },
		/* An update without addresses or node ports keeps them. */
		{ { SVC,
		    "{spec: {type: NodePort, clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], ports: "
		    "[{port: 80, nodePort: 30001}]}}",
		    "{spec: {type: NodePort, ports: [{port: 81}]}}",
		    "[{\"port\":81,\"targetPort\":81,\"protocol\":\"TCP\",\"nodePort\":30001}]",
		    NULL },
		  "spec.ports" },
		/* A change of only the type drops fields that the new type does not use. */
		{ { SVC,
		    "{spec: {type: NodePort, clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], ports: "
		    "[{port: 80, nodePort: 30001}]}}",
		    "{spec: {type: ClusterIP, clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], "
		    "ports: [{port: 80, nodePort: 30001}]}}",
		    "[{\"port\":80,\"targetPort\":80,\"protocol\":\"TCP\"}]", NULL },
		  "spec.ports" },
		{ { SVC, "{spec: {clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], " P "}}",
		    "{spec: {type: ExternalName, externalName: x, clusterIP: 10.96.0.9, "
		    "clusterIPs: [10.96.0.9], " P "}}",
		    "", NULL },
		  "spec.clusterIP" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(strategy_prepared(&a, &cases[i].c, cases[i].path), cases[i].c.want);
}

/* ---- allocation ---- */

struct allocation_case {
	const char *old, *object;
	const char *want; /* Returns the transaction or the errors. */
	bool dry_run;
};

static const char *allocate(struct arena *a, const struct allocation_case *c, struct api_request *r)
{
	const struct strategy_case given = { SVC, c->old, c->object, "", NULL };
	struct field_errors errors = { .arena = a };

	strategy_begin(r, &given, a);
	commit_init(&r->commit);
	r->options.dry_run = c->dry_run;
	CHECK_OK(service_strategy.allocate(r, 0, &errors));
	if (errors.count > 0)
		return arena_printf(a, "%s: %s", errors.items[0].path,
				    field_error_text(a, &errors.items[0]));
	return world_commit(a, r);
}

#define CIDR(cidr, ready)                                                                          \
	"{spec: {cidrs: ['" cidr "']}, status: {conditions: [{type: Ready, status: '" ready "'}]}" \
	"}"

TEST(strategy_service, ready_service_cidrs_provide_addresses)
{
	static const struct allocation_case cases[] = {
		{ NULL, "{spec: {clusterIP: 10.7.0.3, " P "}}",
		  "absent ipaddresses/10.7.0.3 | put ipaddresses/10.7.0.3", false },
		{ NULL, "{spec: {clusterIP: 10.9.0.3, " P "}}",
		  "absent ipaddresses/10.9.0.3 | put ipaddresses/10.9.0.3", false },
		{ NULL, "{spec: {clusterIP: 10.7.0.7, " P "}}",
		  "spec.clusterIPs: Invalid value: [\"10.7.0.7\"]: failed to allocate IP 10.7.0.7: "
		  "the provided network does not match the current range",
		  false },
		{ NULL, "{spec: {clusterIP: 10.8.0.3, " P "}}",
		  "spec.clusterIPs: Invalid value: [\"10.8.0.3\"]: failed to allocate IP 10.8.0.3: "
		  "the provided network does not match the current range",
		  false },
	};
	scoped_arena a = { 0 };

	world_put("servicecidrs/a", "networking.k8s.io/v1 ServiceCIDR",
		  CIDR("10.7.0.0/29", "True"));
	world_put("servicecidrs/without-status", "networking.k8s.io/v1 ServiceCIDR",
		  "{spec: {cidrs: ['10.9.0.0/29']}}");
	world_put("servicecidrs/b", "networking.k8s.io/v1 ServiceCIDR",
		  CIDR("10.8.0.0/29", "False"));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct api_request r;

		CHECK_STR(allocate(&a, &cases[i], &r), cases[i].want);
	}
	world_clear();
}

TEST(strategy_service, addresses_and_ports_are_allocated_in_the_transaction)
{
	static const struct allocation_case cases[] = {
		{ NULL, "{spec: {clusterIP: 10.96.0.9, " P "}}",
		  "absent ipaddresses/10.96.0.9 | put ipaddresses/10.96.0.9", false },
		{ NULL, "{spec: {clusterIP: 10.96.0.10, " P "}}",
		  "spec.clusterIPs: Invalid value: [\"10.96.0.10\"]: failed to allocate IP "
		  "10.96.0.10: provided IP is already allocated",
		  false },
		{ NULL, "{spec: {clusterIP: 10.96.0.1, " P "}}",
		  "spec.clusterIPs: Invalid value: [\"10.96.0.1\"]: failed to allocate IP "
		  "10.96.0.1: provided IP is already allocated",
		  false },
		{ NULL,
		  "{metadata: {name: kubernetes, namespace: default}, spec: {clusterIP: "
		  "10.96.0.1, " P "}}",
		  "absent ipaddresses/10.96.0.1 | put ipaddresses/10.96.0.1", false },
		{ NULL, "{spec: {clusterIP: 192.0.2.1, " P "}}",
		  "spec.clusterIPs: Invalid value: [\"192.0.2.1\"]: failed to allocate IP "
		  "192.0.2.1: the provided network does not match the current "
		  "range",
		  false },
		{ NULL, "{spec: {clusterIP: None, " P "}}", "", false },
		{ NULL, "{spec: {type: ExternalName, externalName: x}}", "", false },
		{ NULL,
		  "{spec: {type: NodePort, clusterIP: 10.96.0.9, ports: [{port: 53, nodePort: "
		  "31986}, {port: 53, protocol: UDP, name: u, nodePort: "
		  "31986}]}}",
		  "absent ipaddresses/10.96.0.9 | absent ranges/servicenodeports/31986 | put "
		  "ipaddresses/10.96.0.9 | put ranges/servicenodeports/31986",
		  false },
		{ NULL,
		  "{spec: {type: NodePort, clusterIP: 10.96.0.9, ports: [{port: 53, nodePort: "
		  "31987}]}}",
		  "spec.ports[0].nodePort: Invalid value: 31987: provided port is already "
		  "allocated",
		  false },
		{ NULL,
		  "{spec: {type: NodePort, clusterIP: 10.96.0.9, ports: [{port: 53, nodePort: "
		  "80}]}}",
		  "spec.ports[0].nodePort: Invalid value: 80: provided port is not in the valid "
		  "range. The range of valid ports is 30000-32767",
		  false },
		/* A dry run does not check the range. */
		{ NULL,
		  "{spec: {type: NodePort, clusterIP: 10.96.0.9, ports: [{port: 53, nodePort: "
		  "80}]}}",
		  "absent ipaddresses/10.96.0.9 | absent ranges/servicenodeports/80 | put "
		  "ipaddresses/10.96.0.9 | put ranges/servicenodeports/80",
		  true },
		{ NULL, "{spec: {ipFamilies: [IPv6], " P "}}",
		  "spec.ipFamilies[0]: Invalid value: \"IPv6\": not configured on this cluster",
		  false },
		{ NULL, "{spec: {ipFamilyPolicy: RequireDualStack, " P "}}",
		  "spec.ipFamilyPolicy: Invalid value: \"RequireDualStack\": this cluster is not "
		  "configured for dual-stack services",
		  false },
		/* An unchanged service neither allocates nor releases anything. */
		{ "{spec: {type: NodePort, clusterIP: 10.96.0.10, clusterIPs: [10.96.0.10], ports: "
		  "[{port: 80, nodePort: 31987}]}}",
		  "{spec: {type: NodePort, clusterIP: 10.96.0.10, clusterIPs: [10.96.0.10], ports: "
		  "[{port: 81, nodePort: 31987}]}}",
		  "", false },
		{ "{spec: {type: NodePort, clusterIP: 10.96.0.10, clusterIPs: [10.96.0.10], ports: "
		  "[{port: 80, nodePort: 31987}]}}",
		  "{spec: {type: ClusterIP, clusterIP: 10.96.0.10, clusterIPs: [10.96.0.10], "
		  "ports: [{port: 80}]}}",
		  "delete ranges/servicenodeports/31987", false },
		{ "{spec: {clusterIP: 10.96.0.10, clusterIPs: [10.96.0.10], " P "}}",
		  "{spec: {type: ExternalName, externalName: x}}", "delete ipaddresses/10.96.0.10",
		  false },
	};

	world_put("ipaddresses/10.96.0.10", NULL, NULL);
	world_put("ranges/servicenodeports/31987", NULL, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct api_request r;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_STR(allocate(&a, &cases[i], &r), cases[i].want);
	}
}

TEST(strategy_service, picked_numbers_are_in_the_upper_band)
{
	static const struct allocation_case c = {
		NULL,
		"{spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: [{port: 80, "
		"name: a}, {port: 81, name: b}]}}",
		"", false
	};

	for (int i = 0; i < 50; i++) {
		struct api_request r;
		const struct value *spec;
		int64_t x, y, health;
		struct ip ip;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		allocate(&a, &c, &r);
		spec = value_get(&r.object, "spec");
		CHECK(ip_parse_sloppy(value_bytes(value_get(spec, "clusterIP")), &ip));
		CHECK(value_is(value_at(value_get(spec, "clusterIPs"), 0),
			       value_cstr(&a, value_get(spec, "clusterIP"))));
		CHECK(ip.bytes[0] == 10 && ip.bytes[1] == 96 &&
		      ip.bytes[2] * 256 + ip.bytes[3] > 256);
		x = value_integer(value_get(value_at(value_get(spec, "ports"), 0), "nodePort"));
		y = value_integer(value_get(value_at(value_get(spec, "ports"), 1), "nodePort"));
		health = value_integer(value_get(spec, "healthCheckNodePort"));
		CHECK(x >= 30086 && x <= 32767 && y >= 30086 && y <= 32767 && health >= 30086 &&
		      health <= 32767);
		CHECK(x != y && x != health && y != health);
	}
}

TEST(strategy_service, numbers_are_from_the_ranges_of_the_cluster)
{
	static const struct allocation_case cases[] = {
		{ NULL, "{spec: {clusterIP: 10.96.0.9, " P "}}",
		  "spec.clusterIPs: Invalid value: [\"10.96.0.9\"]: failed to allocate IP "
		  "10.96.0.9: "
		  "the provided network does not match the current range",
		  false },
		{ NULL,
		  "{spec: {type: NodePort, clusterIP: 10.50.0.9, ports: [{port: 80, nodePort: "
		  "30080}]}}",
		  "spec.ports[0].nodePort: Invalid value: 30080: provided port is not in the valid "
		  "range. The range of valid ports is 4000-4009",
		  false },
	};
	static const struct allocation_case any = { NULL,
						    "{spec: {type: NodePort, ports: [{port: 80}]}}",
						    "", false };
	struct api_request r;
	scoped_arena a = { 0 };
	int64_t port;

	CHECK_OK(ip_ranges_parse(&a, "10.50.0.0/24", &cluster_network.services));
	cluster_network.node_port_min = 4000;
	cluster_network.node_port_max = 4009;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(allocate(&a, &cases[i], &r), cases[i].want);
	allocate(&a, &any, &r);
	port = value_integer(
		value_get(value_at(value_path(&r.object, "spec.ports"), 0), "nodePort"));
	CHECK(port >= 4000 && port <= 4009);
	CHECK(bytes_has_prefix(value_bytes(value_path(&r.object, "spec.clusterIP")),
			       BYTES_STR("10.50.0.")));
}

/* Returns the first error instead if the write is refused. */
static const char *policy_and_families(struct arena *a, const struct allocation_case *c)
{
	struct api_request r;
	const char *text = allocate(a, c, &r);
	const struct value *spec = value_get(&r.object, "spec");

	if (bytes_has_prefix(BYTES_STR(text), BYTES_STR("spec.")))
		return text;
	text = value_get_cstr(a, spec, "ipFamilyPolicy");
	VALUE_FOR(family, value_get(spec, "ipFamilies"))
		text = arena_printf(a, "%s %s", text, value_cstr(a, family));
	return text;
}

#define HEADLESS(fields) "{spec: {clusterIP: None, clusterIPs: [None], " fields P "}}"
#define BOTH             "ipFamilies: [IPv4, IPv6], "
#define PREFER           "ipFamilyPolicy: PreferDualStack, "
#define SELECTOR         "selector: {a: b}, "

TEST(strategy_service, families_are_completed_on_a_single_stack)
{
	static const struct allocation_case cases[] = {
		{ NULL, "{spec: {" P "}}", "SingleStack IPv4", true },
		{ NULL, HEADLESS(""), "RequireDualStack IPv4 IPv6", true },
		{ NULL, HEADLESS(SELECTOR), "SingleStack IPv4", true },
		{ HEADLESS(PREFER BOTH), HEADLESS(PREFER SELECTOR), "PreferDualStack IPv4", true },
		{ HEADLESS(PREFER BOTH), HEADLESS(PREFER SELECTOR "ipFamilies: [IPv4], "),
		  "spec.ipFamilyPolicy: Invalid value: \"PreferDualStack\": must be 'SingleStack' "
		  "to "
		  "release the secondary IP family",
		  true },
		/* A family that the cluster lacks can stay, but cannot be added. */
		{ HEADLESS(PREFER BOTH SELECTOR), HEADLESS(PREFER BOTH SELECTOR),
		  "PreferDualStack IPv4 IPv6", true },
		{ HEADLESS(PREFER BOTH SELECTOR), HEADLESS(BOTH SELECTOR),
		  "PreferDualStack IPv4 IPv6", true },
		{ HEADLESS(PREFER SELECTOR "ipFamilies: [IPv4], "), HEADLESS(BOTH SELECTOR),
		  "spec.ipFamilies[1]: Invalid value: \"IPv6\": not configured on this cluster",
		  true },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_STR(policy_and_families(&a, &cases[i]), cases[i].want);
}

#define V4 "clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], ipFamilies: [IPv4], "
#define DUAL                                                                                       \
	"clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9, 'fd00:10:96::9'], ipFamilies: [IPv4, "      \
	"IPv6], "

TEST(strategy_service, addresses_of_each_family_are_allocated_and_released)
{
	static const struct allocation_case cases[] = {
		/* A dry run shows the first address of a range. */
		{ NULL, "{spec: {ipFamilyPolicy: PreferDualStack, " P "}}",
		  "absent ipaddresses/10.96.0.0 | absent ipaddresses/fd00:10:96:: | put "
		  "ipaddresses/10.96.0.0 | put ipaddresses/fd00:10:96::",
		  true },
		{ NULL, "{spec: {ipFamilyPolicy: RequireDualStack, ipFamilies: [IPv6], " P "}}",
		  "absent ipaddresses/fd00:10:96:: | absent ipaddresses/10.96.0.0 | put "
		  "ipaddresses/fd00:10:96:: | put ipaddresses/10.96.0.0",
		  true },
		{ NULL, "{spec: {ipFamilies: [IPv6], " P "}}",
		  "absent ipaddresses/fd00:10:96:: | put ipaddresses/fd00:10:96::", true },
		{ NULL, "{spec: {" P "}}",
		  "absent ipaddresses/10.96.0.0 | put ipaddresses/10.96.0.0", true },
		{ NULL, "{spec: {clusterIP: 'fd00:10:96::ffff', " P "}}",
		  "absent ipaddresses/fd00:10:96::ffff | put ipaddresses/fd00:10:96::ffff", false },
		{ NULL, "{spec: {clusterIP: 'fd00:10:97::1', " P "}}",
		  "spec.clusterIPs: Invalid value: [\"fd00:10:97::1\"]: failed to allocate IP "
		  "fd00:10:97::1: the provided network does not match the current range",
		  false },
		{ NULL, "{spec: {" DUAL "ipFamilyPolicy: SingleStack, " P "}}",
		  "spec.ipFamilyPolicy: Invalid value: \"SingleStack\": must be 'RequireDualStack' "
		  "or "
		  "'PreferDualStack' when multiple cluster IPs are specified",
		  false },
		/* The second address is added and released on request only. */
		{ "{spec: {" V4 "ipFamilyPolicy: SingleStack, " P "}}",
		  "{spec: {" V4 "ipFamilyPolicy: RequireDualStack, " P "}}",
		  "absent ipaddresses/fd00:10:96:: | put ipaddresses/fd00:10:96::", true },
		{ "{spec: {" V4 "ipFamilyPolicy: PreferDualStack, " P "}}",
		  "{spec: {" V4 "ipFamilyPolicy: PreferDualStack, " P "}}", "", true },
		{ "{spec: {" DUAL "ipFamilyPolicy: RequireDualStack, " P "}}",
		  "{spec: {" DUAL "ipFamilyPolicy: SingleStack, " P "}}",
		  "delete ipaddresses/fd00:10:96::9", false },
		{ "{spec: {" DUAL "ipFamilyPolicy: RequireDualStack, " P "}}",
		  "{spec: {" V4 "ipFamilyPolicy: RequireDualStack, " P "}}",
		  "spec.ipFamilyPolicy: Invalid value: \"RequireDualStack\": must be 'SingleStack' "
		  "to "
		  "release the secondary cluster IP",
		  false },
		{ "{spec: {" DUAL "ipFamilyPolicy: RequireDualStack, " P "}}",
		  "{spec: {type: ExternalName, externalName: x}}",
		  "delete ipaddresses/10.96.0.9 | delete ipaddresses/fd00:10:96::9", false },
	};
	scoped_arena a = { 0 };

	CHECK_OK(ip_ranges_parse(&a, "10.96.0.0/16,fd00:10:96::/112", &cluster_network.services));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct api_request r;

		CHECK_STR(allocate(&a, &cases[i], &r), cases[i].want);
	}
}

/* Also from a range with as many addresses as an interface identifier has. */
TEST(strategy_service, picked_addresses_are_in_the_range_of_their_family)
{
	static const struct allocation_case c = {
		NULL, "{spec: {ipFamilyPolicy: RequireDualStack, " P "}}", "", false
	};
	scoped_arena a = { 0 };

	CHECK_OK(ip_ranges_parse(&a, "10.96.0.0/16,fd00:10:96:5::/64", &cluster_network.services));
	for (int i = 0; i < 20; i++) {
		const struct value *ips;
		struct api_request r;
		struct ip v4, v6;

		allocate(&a, &c, &r);
		ips = value_path(&r.object, "spec.clusterIPs");
		CHECK_INT(value_count(ips), 2);
		CHECK(ip_parse_sloppy(value_bytes(value_at(ips, 0)), &v4) &&
		      cidr_has(&cluster_network.services.items[0].net, &v4));
		CHECK(ip_parse_sloppy(value_bytes(value_at(ips, 1)), &v6) &&
		      cidr_has(&cluster_network.services.items[1].net, &v6));
		CHECK_STR(value_cstr(&a, value_path(&r.object, "spec.clusterIP")),
			  arena_ip_text(&a, &v4));
	}
}

#define LEAVING(cidr)                                                                              \
	"{metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}, spec: {cidrs: ['" cidr "']}}"

TEST(strategy_service, another_service_cidr_can_replace_the_range_of_the_cluster)
{
	static const struct allocation_case named = { NULL, "{spec: {clusterIP: 10.96.0.9, " P "}}",
						      "", false },
					    any = { NULL, "{spec: {" P "}}", "", false };
	struct api_request r;
	scoped_arena a = { 0 };

	world_put("servicecidrs/kubernetes", "networking.k8s.io/v1 ServiceCIDR",
		  LEAVING("10.96.0.0/16"));
	world_put("servicecidrs/new", "networking.k8s.io/v1 ServiceCIDR",
		  CIDR("10.7.0.0/24", "True"));
	CHECK(strstr(allocate(&a, &named, &r), "does not match the current range") != NULL);
	allocate(&a, &any, &r);
	CHECK(bytes_has_prefix(value_bytes(value_path(&r.object, "spec.clusterIP")),
			       BYTES_STR("10.7.0.")));
	world_clear();
}

TEST(strategy_service, a_refusal_tells_of_service_cidrs_beyond_the_limit)
{
	static const struct allocation_case named = { NULL, "{spec: {clusterIP: 10.7.73.1, " P "}}",
						      "", false };
	struct api_request r;
	scoped_arena a = { 0 };

	/* With the range of the cluster, these are one too many. */
	for (int i = 10; i < 74; i++)
		world_put(arena_printf(&a, "servicecidrs/r%d", i),
			  "networking.k8s.io/v1 ServiceCIDR",
			  arena_printf(&a, CIDR("10.7.%d.0/24", "True"), i));
	CHECK(strstr(allocate(&a, &named, &r),
		     "only 64 ServiceCIDRs of an IP family are used; ignored: 1") != NULL);
	world_clear();
}

TEST(strategy_service, deletion_releases_addresses_and_ports)
{
	static const struct strategy_case given = {
		SVC,
		"{spec: {type: NodePort, clusterIP: 10.96.0.10, clusterIPs: [10.96.0.10], ports: "
		"[{port: 80, nodePort: 31987}, {port: 80, name: u, protocol: "
		"UDP, nodePort: 31987}]}}",
		"{}", "", NULL
	};
	struct api_request r;
	scoped_arena a = { 0 };

	strategy_begin(&r, &given, &a);
	commit_init(&r.commit);
	CHECK_OK(service_strategy.release(&r));
	CHECK_STR(world_commit(&a, &r),
		  "delete ipaddresses/10.96.0.10 | delete ranges/servicenodeports/31987");
}
