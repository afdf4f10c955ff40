/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/dns/resolv_conf.c: DNS policies, dnsConfig, limits, and hosts files. */
#include "agent/network/dns/resolv_conf.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct value read_json(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	return v;
}

#define HOST                                                                                       \
	"nameserver 192.0.2.1\nnameserver 192.0.2.2 # two\nsearch example.com\noptions "           \
	"timeout:1\n"

TEST(resolv_conf, policies)
{
	static const struct {
		const char *spec, *dns, *want;
		bool missing, cut;
	} cases[] = {
		{ "{}", "10.96.0.10",
		  "search ns.svc.cluster.local svc.cluster.local cluster.local example.com\n"
		  "nameserver 10.96.0.10\noptions ndots:5\n" },
		{ "{\"dnsPolicy\":\"ClusterFirst\",\"hostNetwork\":true}", "10.96.0.10",
		  "search example.com\nnameserver 192.0.2.1\nnameserver 192.0.2.2\noptions "
		  "timeout:1\n" },
		{ "{\"dnsPolicy\":\"ClusterFirstWithHostNet\",\"hostNetwork\":true}", "10.96.0.10",
		  "search ns.svc.cluster.local svc.cluster.local cluster.local example.com\n"
		  "nameserver 10.96.0.10\noptions ndots:5\n" },
		{ "{\"dnsPolicy\":\"Default\"}", "10.96.0.10",
		  "search example.com\nnameserver 192.0.2.1\nnameserver 192.0.2.2\noptions "
		  "timeout:1\n" },
		{ "{\"dnsPolicy\":\"ClusterFirst\"}", "",
		  "search example.com\nnameserver 192.0.2.1\nnameserver 192.0.2.2\noptions "
		  "timeout:1\n",
		  .missing = true },
		{ "{\"dnsPolicy\":\"None\",\"dnsConfig\":{\"nameservers\":[\"1.1.1.1\",\"1.1.1.1\"]"
		  ","
		  "\"searches\":[\"a.b\"],\"options\":[{\"name\":\"ndots\",\"value\":\"2\"},{"
		  "\"name\":\"edns0\"},{\"name\":\"rotate\",\"value\":\"\"}]}}",
		  "10.96.0.10", "search a.b\nnameserver 1.1.1.1\noptions ndots:2 edns0 rotate\n" },
		{ "{\"dnsConfig\":{\"options\":[{\"name\":\"ndots\",\"value\":\"1\"}]}}",
		  "10.96.0.10",
		  "search ns.svc.cluster.local svc.cluster.local cluster.local example.com\n"
		  "nameserver 10.96.0.10\noptions ndots:1\n" },
		{ "{\"dnsPolicy\":\"None\",\"dnsConfig\":{\"nameservers\":[\"1.1.1.1\",\"1.1.1.2\","
		  "\"1.1.1.3\","
		  "\"1.1.1.4\"]}}",
		  "10.96.0.10", "nameserver 1.1.1.1\nnameserver 1.1.1.2\nnameserver 1.1.1.3\n",
		  .cut = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct resolv_conf_input in = { .cluster_dns = cases[i].dns,
						.cluster_domain = "cluster.local",
						.host = BYTES_STR(HOST) };
		struct resolv_conf_notes notes;
		struct value pod;
		scoped_buf out = { 0 };
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		pod = read_json(
			&a, arena_printf(&a, "{\"metadata\":{\"namespace\":\"ns\"},\"spec\":%s}",
					 cases[i].spec));
		resolv_conf_for_pod(&pod, &in, &out, &notes);
		buf_add_byte(&out, 0);
		CHECK_STR((char *)out.data, cases[i].want);
		CHECK_INT(notes.missing_cluster_dns, cases[i].missing);
		CHECK_INT(notes.servers_cut || notes.searches_cut, cases[i].cut);
	}
}

TEST(resolv_conf, a_long_search_list_is_truncated_between_paths)
{
	struct resolv_conf_input in = { .cluster_dns = "", .cluster_domain = "cluster.local" };
	struct resolv_conf_notes notes;
	struct value pod;
	scoped_buf json = { 0 }, out = { 0 };
	scoped_arena a = { 0 };

	buf_add_str(&json, "{\"spec\":{\"dnsPolicy\":\"None\",\"dnsConfig\":{\"searches\":[");
	for (int i = 0; i < 20; i++)
		buf_printf(&json, "%s\"%0199d\"", i > 0 ? "," : "", i);
	buf_add_str(&json, "]}}}");
	buf_add_byte(&json, 0);
	pod = read_json(&a, (char *)json.data);
	resolv_conf_for_pod(&pod, &in, &out, &notes);
	CHECK(notes.searches_cut && !notes.servers_cut);
	/* Ten paths of 199 characters and nine spaces have 1999; with the eleventh it would be
	 * 2199. */
	CHECK_INT(out.len, 7 + 1999 + 1);
}

TEST(resolv_conf, nameservers_of_a_file)
{
	const char *servers[4];
	scoped_arena a = { 0 };

	CHECK_INT(resolv_conf_nameservers(&a,
					  BYTES_STR("; x\n nameserver  1.2.3.4\nnameserver\n"
						    "#nameserver 9.9.9.9\nnameserver fe80::1"),
					  servers, 4),
		  2);
	CHECK_STR(servers[0], "1.2.3.4");
	CHECK_STR(servers[1], "fe80::1");
}

TEST(resolv_conf, recognizes_the_stub_of_systemd_resolved)
{
	CHECK(resolv_conf_is_stub(
		BYTES_STR("nameserver 127.0.0.53\noptions edns0 trust-ad\nsearch .\n")));
	CHECK(!resolv_conf_is_stub(BYTES_STR("nameserver 127.0.0.53\nnameserver 10.0.0.1\n")));
	CHECK(!resolv_conf_is_stub(BYTES_STR("nameserver 127.0.0.1\n")));
	CHECK(!resolv_conf_is_stub(BYTES_STR("search a.b\n")));
}

TEST(resolv_conf, search_domains_of_the_node_lose_their_final_dot)
{
	static const struct {
		const char *host, *spec, *want;
	} cases[] = {
		{ "search .\n", "{}",
		  "search n.svc.c svc.c c\nnameserver 10.96.0.10\noptions ndots:5\n" },
		{ "search .\n", "{\"dnsPolicy\":\"Default\"}", "" },
		{ "search lan. . lan a.b.\n", "{\"dnsPolicy\":\"Default\"}", "search lan a.b\n" },
		{ "domain lan.\n",
		  "{\"dnsPolicy\":\"Default\",\"dnsConfig\":{\"searches\":[\"own.\",\".\"]}}",
		  "search lan own. .\n" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct resolv_conf_input in = { .cluster_dns = "10.96.0.10",
						      .cluster_domain = "c",
						      .host = BYTES_STR(cases[i].host) };
		const struct value pod = read_json(
			&a, arena_printf(&a, "{\"metadata\":{\"namespace\":\"n\"},\"spec\":%s}",
					 cases[i].spec));
		scoped_buf out = { 0 };

		resolv_conf_for_pod(&pod, &in, &out, NULL);
		CHECK_STR(arena_text(&a, buf_bytes(&out)), cases[i].want);
	}
}

TEST(resolv_conf, formats_a_line_for_events)
{
	static const char file[] = "search a.b c\nnameserver 1.1.1.1\nnameserver 8.8.8.8\n";
	scoped_arena a = { 0 };

	CHECK_STR(resolv_conf_line(&a, BYTES_STR(file), "nameserver"), "1.1.1.1 8.8.8.8");
	CHECK_STR(resolv_conf_line(&a, BYTES_STR(file), "search"), "a.b c");
	CHECK_STR(resolv_conf_line(&a, BYTES_STR(""), "search"), "");
}

TEST(resolv_conf, hosts)
{
	const char *ips[] = { "10.244.1.7" };
	struct value pod;
	scoped_buf own = { 0 }, host = { 0 };
	scoped_arena a = { 0 };

	pod = read_json(&a, "{\"spec\":{\"hostAliases\":[{\"ip\":\"127.0.0.9\",\"hostnames\":["
			    "\"foo\",\"bar\"]}]}}");
	hosts_for_pod(&pod, ips, 1, "web-0", "web.ns.svc.cluster.local", BYTES(NULL, 0), &own);
	buf_add_byte(&own, 0);
	CHECK(strstr((char *)own.data,
		     "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n") != NULL);
	CHECK(strstr((char *)own.data, "\n10.244.1.7\tweb-0.web.ns.svc.cluster.local\tweb-0\n") !=
	      NULL);
	CHECK(strstr((char *)own.data,
		     "\n# Entries added by HostAliases.\n127.0.0.9\tfoo\tbar\n") != NULL);
	pod = read_json(&a, "{\"spec\":{\"hostNetwork\":true}}");
	hosts_for_pod(&pod, ips, 1, "web-0", "", BYTES_STR("127.0.0.1 here\n"), &host);
	buf_add_byte(&host, 0);
	CHECK_STR((char *)host.data,
		  "# Kubernetes-managed hosts file (host network).\n127.0.0.1 here\n");
}

TEST(resolv_conf, lines_of_options_add_up)
{
	const struct resolv_conf_input in = {
		.host = BYTES_STR("options rotate ndots:1\noptions ndots:2\n")
	};
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value pod;

	CHECK_OK(json_parse(&a, BYTES_STR("{\"spec\":{\"dnsPolicy\":\"Default\"}}"), &pod));
	resolv_conf_for_pod(&pod, &in, &out, NULL);
	CHECK_STR(arena_text(&a, buf_bytes(&out)), "options rotate ndots:2\n");
}
