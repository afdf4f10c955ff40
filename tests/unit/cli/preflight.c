/* SPDX-License-Identifier: Apache-2.0 */
/* agent/node/preflight: which addresses of a machine keep pods from starting. */
#include "agent/node/preflight/preflight.h"

#include "tests/lib/test.h"

static struct cidr parse_range(const char *text)
{
	struct cidr c = { 0 };

	CHECK(text[0] == '\0' || cidr_parse(BYTES_STR(text), &c));
	return c;
}

TEST(preflight, a_bridge_of_another_network_stops_pods)
{
	static const struct {
		const char *cluster, *node, *first, *second;
		enum preflight_verdict verdict;
	} table[] = {
		{ "10.244.0.0/16", "", "10.42.0.1/24", "fe80::1/64", PREFLIGHT_FAILED },
		{ "10.244.0.0/16", "", "10.244.3.1/24", "fe80::1/64", PREFLIGHT_PASSED },
		{ "10.244.0.0/16", "10.244.1.0/24", "10.244.3.1/24", "fe80::1/64",
		  PREFLIGHT_FAILED },
		{ "", "10.244.1.0/24", "10.244.1.1/16", "10.244.1.2/24", PREFLIGHT_FAILED },
		{ "", "10.244.1.0/24", "10.42.0.1/24", "10.244.1.1/24", PREFLIGHT_PASSED },
		{ "", "10.244.1.0/24", "fd42::1/64", "fe80::1/64", PREFLIGHT_PASSED },
		{ "", "fd00::/64", "10.42.0.1/24", "fe80::1/64", PREFLIGHT_NOT_NEEDED },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct preflight_address list[] = {
			{ parse_range("192.168.1.5/24"), "eth0", &list[1] },
			{ parse_range(table[i].first), "cni0", &list[2] },
			{ parse_range(table[i].second), "cni0", NULL },
		};
		struct preflight_node n = { .own_bridge = true,
					    .cluster_pods[0] = parse_range(table[i].cluster),
					    .pods[1] = parse_range(table[i].node) };

		CHECK_INT(preflight_judge_bridge(&a, &n, list).verdict, table[i].verdict);
		n.own_bridge = false;
		CHECK_INT(preflight_judge_bridge(&a, &n, list).verdict, PREFLIGHT_NOT_NEEDED);
	}
}

TEST(preflight, ranges_must_not_contain_the_address_of_the_node)
{
	static const struct {
		const char *cluster, *node, *own, *other;
		enum preflight_verdict verdict, with_another_cni;
	} table[] = {
		{ "10.244.0.0/16", "", "10.0.0.16/8", "172.17.0.1/16", PREFLIGHT_PASSED,
		  PREFLIGHT_PASSED },
		{ "10.0.0.0/16", "", "10.0.255.16/24", "10.0.9.1/24", PREFLIGHT_FAILED,
		  PREFLIGHT_PASSED },
		{ "10.0.0.0/12", "", "10.1.0.16/24", "172.17.0.1/16", PREFLIGHT_DOUBTFUL,
		  PREFLIGHT_PASSED },
		{ "10.0.0.0/12", "10.1.0.0/24", "10.1.0.16/24", "172.17.0.1/16", PREFLIGHT_FAILED,
		  PREFLIGHT_PASSED },
		{ "10.244.0.0/16", "", "10.0.0.16/24", "10.244.0.9/32", PREFLIGHT_DOUBTFUL,
		  PREFLIGHT_PASSED },
		{ "10.244.0.0/16", "", "10.96.7.7/24", "172.17.0.1/16", PREFLIGHT_FAILED,
		  PREFLIGHT_FAILED },
		{ "fd00::/48", "", "fd00::5/64", "172.17.0.1/16", PREFLIGHT_FAILED,
		  PREFLIGHT_PASSED },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct preflight_address list[] = {
			{ parse_range(table[i].own), "eth0", &list[1] },
			{ parse_range(table[i].other), "tun0", &list[2] },
			{ parse_range("10.244.0.1/24"), "cni0", &list[3] },
			{ parse_range("10.96.0.10/32"), "lo", NULL },
		};
		struct preflight_node n = { .own_bridge = true,
					    .own_proxy = true,
					    .addresses[1] = list[0].cidr.ip,
					    .services[0] = parse_range("10.96.0.0/16"),
					    .cluster_pods[0] = parse_range(table[i].cluster),
					    .pods[0] = parse_range(table[i].node) };

		CHECK_INT(preflight_judge_ranges(&a, &n, list).verdict, table[i].verdict);
		n.own_bridge = false;
		CHECK_INT(preflight_judge_ranges(&a, &n, list).verdict, table[i].with_another_cni);
	}
}
