/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network: CNI configurations, routes, rows of nodes, CIDRs. Mostly tables of input and
 * expected output. */
#include "agent/network/node_rows.h"
#include "agent/network/pod/cni.h"
#include "agent/network/pod/pod_bridge.h"
#include "agent/network/pod/routes.h"
#include "api/machinery/codec/json.h"
#include "base/ip.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

static const char *text(struct arena *a, struct buf *b)
{
	const char *copy = b->len == 0 ? "" : arena_strndup(a, (const char *)b->data, b->len);

	buf_deinit(b);
	return copy;
}

TEST(cni_conf, default_configuration)
{
	const char *cidrs[] = { "10.244.1.0/24" };
	struct cni_conf conf;
	struct buf out = { 0 };
	scoped_arena a = { 0 };

	cni_conf_default(cidrs, 1, "/d", 1450, false, &out);
	CHECK_OK(cni_conf_parse(&a, buf_bytes(&out), &conf));
	CHECK_STR(conf.name, "tripod");
	CHECK_STR(conf.version, "1.0.0");
	CHECK(!conf.port_mappings);
	CHECK(strstr(text(&a, &out),
		     "\"mtu\":1450,\"ipam\":{\"type\":\"host-local\",\"dataDir\":\"/"
		     "d\",\"ranges\":[[{\"subnet\":"
		     "\"10.244.1.0/24\"}]],\"routes\":[{\"dst\":\"0.0.0.0/0\"}]}") != NULL);
}

TEST(cni_conf, chooses_a_version)
{
	static const char *const rows[][3] = {
		{ "", "[]", "0.2.0" },
		{ "0.3.1", "[\"1.0.0\"]", "0.3.1" },
		{ "", "[\"0.4.0\",\"1.1.0\",\"1.0.0\"]", "1.0.0" },
		{ "", "[\"2.0.0\",\"1.1.0\"]", "1.1.0" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct cni_conf conf;
		const char *json = arena_printf(
			&a,
			"{\"name\":\"n\",\"type\":\"x\",\"cniVersion\":\"%s\",\"cniVersions\":%s}",
			rows[i][0], rows[i][1]);

		CHECK_OK(cni_conf_parse(&a, BYTES_STR(json), &conf));
		CHECK_STR(conf.version, rows[i][2]);
	}
}

TEST(cni_conf, rejects_invalid_configurations)
{
	static const char *const wrong[] = {
		"",
		"[]",
		"{\"plugins\":[{\"type\":\"x\"}]}",
		"{\"name\":\"n\",\"plugins\":[]}",
		"{\"name\":\"n\",\"plugins\":[{}]}",
		"{\"name\":\"n\",\"plugins\":[{\"type\":\"../x\"}]}",
		"{\"name\":\"n\",\"type\":\"a/b\"}",
		"{\"name\":\"n\",\"plugins\":{\"type\":\"x\"}}",
		"{\"name\":\"n\",\"type\":\"x\",\"cniVersions\":[\"2.0.0\",1]}",
		"{\"name\":\"n\",\"type\":\"x\",\"cniVersions\":{\"a\":1}}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		struct cni_conf conf;
		struct err *e;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		e = cni_conf_parse(&a, BYTES_STR(wrong[i]), &conf);
		if (e == NULL)
			test_fail(__FILE__, __LINE__, "%s was taken", wrong[i]);
		err_free(e);
	}
}

TEST(cni_conf, plugin_input_has_name_version_result_and_capabilities)
{
	static const char conf_text[] =
		"{\"cniVersion\":\"1.0.0\",\"name\":\"n\",\"plugins\":[{\"type\":\"a\"},{\"type\":"
		"\"b\","
		"\"capabilities\":{\"portMappings\":true,\"bandwidth\":true},\"x\":{\"y\":1}}]}";
	static const struct cni_port_mapping ports[] = { { 8080, 80, "tcp", "" },
							 { 53, 5353, "udp", "192.0.2.1" } };
	struct cni_runtime runtime = { ports, 2, 1000000, 0 };
	struct cni_conf conf;
	struct value prev;
	struct buf out = { 0 };
	scoped_arena a = { 0 };

	CHECK_OK(cni_conf_parse(&a, BYTES_STR(conf_text), &conf));
	CHECK(conf.port_mappings);
	prev = proxy_world_json(&a, "{'ips':[]}");
	cni_plugin_input(&a, &conf, 0, NULL, &runtime, &out);
	CHECK_STR(text(&a, &out), "{\"type\":\"a\",\"cniVersion\":\"1.0.0\",\"name\":\"n\"}");
	out = (struct buf){ 0 };
	cni_plugin_input(&a, &conf, 1, &prev, &runtime, &out);
	CHECK_STR(text(&a, &out), "{\"type\":\"b\",\"x\":{\"y\":1},\"cniVersion\":\"1.0.0\","
				  "\"name\":\"n\",\"runtimeConfig\":{"
				  "\"portMappings\":[{\"hostPort\":8080,\"containerPort\":80,"
				  "\"protocol\":\"tcp\"},{\"hostPort\":53,"
				  "\"containerPort\":5353,\"protocol\":\"udp\",\"hostIP\":\"192.0."
				  "2.1\"}],\"bandwidth\":{\"ingressRate\":1000000,"
				  "\"ingressBurst\":2097152}},\"prevResult\":{\"ips\":[]}}");
}

TEST(cni_conf, reads_a_single_plugin_as_a_list)
{
	struct cni_conf conf;
	scoped_arena a = { 0 };

	CHECK_OK(cni_conf_parse(&a, BYTES_STR("{\"name\":\"n\",\"type\":\"bridge\"}"), &conf));
	CHECK_INT(value_count(conf.plugins), 1);
	CHECK_STR(conf.version, "0.2.0");
}

TEST(cni_conf, check_and_the_result_for_del_need_version_0_4_0)
{
	static const struct {
		const char *text;
		bool checks, result_in_del;
	} cases[] = {
		{ "'cniVersion':'0.3.1'", false, false },
		{ "'cniVersion':'0.4.0'", true, true },
		{ "'cniVersion':'0.10.0'", true, true },
		{ "'cniVersion':'1.0.0'", true, true },
		{ "'cniVersion':'1.1.0','disableCheck':true", false, true },
		{ "'x':1", false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cni_conf conf;
		scoped_buf json = { 0 };
		struct value v;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		v = proxy_world_json(
			&a, arena_printf(&a, "{'name':'n','type':'bridge',%s}", cases[i].text));
		json_write(&json, &v);
		CHECK_OK(cni_conf_parse(&a, buf_bytes(&json), &conf));
		CHECK(conf.checks == cases[i].checks);
		CHECK(conf.result_in_del == cases[i].result_in_del);
	}
}

TEST(cni_conf, update_replaces_only_the_bridge)
{
	static const char own[] = "{\"plugins\":[{\"bridge\":\"cni0\",\"mtu\":1450}]}";
	static const char published[] =
		"{\"plugins\":[{\"bridge\":\"cni0\",\"mtu\":1450}],\"disableCheck\":true}";
	static const struct {
		const char *present, *written;
	} rows[] = {
		{ "", published },
		{ "{\"plugins\":[{\"bri", published },
		{ "{\"plugins\":{\"a\":1}}", published },
		{ own, published },
		{ published, "" },
		{ "{\"plugins\":\r\n[{\"mtu\": 1450, \"bridge\":\"cni0\"},{\"type\":\"x\"}],"
		  "\"disableCheck\":false}",
		  "" },
		{ "{\"plugins\":[{\"bridge\":\"cni0\"},{\"type\":\"x\"}]}",
		  "{\"plugins\":[{\"bridge\":\"cni0\",\"mtu\":1450},{\"type\":\"x\"}],"
		  "\"disableCheck\":true}" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct buf out = { 0 };

		CHECK_INT(cni_conf_update(BYTES_STR(rows[i].present), BYTES_STR(own), &out),
			  rows[i].written[0] != '\0');
		CHECK_STR(text(&a, &out), rows[i].written);
	}
}

TEST(cni_conf, a_pod_has_the_first_address_of_each_family_on_eth0)
{
	scoped_arena a = { 0 };
	struct value result = proxy_world_json(
		&a, "{'interfaces':[{'name':'net1','sandbox':'/n'},"
		    "{'name':'eth0','sandbox':'/n'}],'ips':["
		    "{'address':'10.0.0.1/8','interface':0},"
		    "{'address':'10.0.0.2/8','interface':1},"
		    "{'address':'10.0.0.3/8','interface':-1},{'address':'fd00::4/64'}]}");
	char address[IP_TEXT_MAX];
	struct ip ips[2];
	size_t count;

	CHECK_OK(cni_result_ips(&result, ips, ARRAY_SIZE(ips), &count));
	CHECK_INT(count, 2);
	CHECK_STR(ip_text(&ips[0], address), "10.0.0.2");
	CHECK_STR(ip_text(&ips[1], address), "fd00::4");
}

TEST(cni_conf, annotations_go_to_plugins_that_ask)
{
	scoped_arena a = { 0 };
	struct value annotations = proxy_world_json(&a, "{'k':'v'}");
	struct value plugins = proxy_world_json(
		&a, "[{},{'capabilities':{'io.kubernetes.cri.pod-annotations':true}}]");
	const struct cni_conf conf = { .name = "n", .version = "1.0.0", .plugins = &plugins };
	const struct cni_runtime runtime = { .annotations = &annotations };

	for (size_t i = 0; i < 2; i++) {
		struct buf out = { 0 };

		cni_plugin_input(&a, &conf, i, NULL, &runtime, &out);
		CHECK_INT(strstr(text(&a, &out), "annotations\":{\"k\":\"v\"}") != NULL, i == 1);
	}
}

TEST(cni_conf, results_and_errors)
{
	struct ip ips[2];
	char out[IP_TEXT_MAX];
	struct value v;
	struct err *e;
	size_t n;
	scoped_arena a = { 0 };

	v = proxy_world_json(&a, "{'ips':[{'address':'10.244.1.2/24'},{'address':'fd00::2/64'}]}");
	CHECK_OK(cni_result_ips(&v, ips, 2, &n));
	CHECK_INT(n, 2);
	CHECK_STR(ip_text(&ips[0], out), "10.244.1.2");
	CHECK_STR(ip_text(&ips[1], out), "fd00::2");
	v = proxy_world_json(&a, "{'cniVersion':'0.2.0','ip4':{'ip':'10.244.1.3/24'}}");
	CHECK_OK(cni_result_ips(&v, ips, 2, &n));
	CHECK_INT(n, 1);
	CHECK_STR(ip_text(&ips[0], out), "10.244.1.3");
	v = proxy_world_json(&a, "{'ips':[{'address':'nonsense'}]}");
	CHECK_ERR(cni_result_ips(&v, ips, 2, &n), ERR_PROTOCOL);
	v = proxy_world_json(&a, "{}");
	CHECK_ERR(cni_result_ips(&v, ips, 2, &n), ERR_PROTOCOL);
	e = cni_plugin_error("bridge",
			     BYTES_STR("{\"code\":7,\"msg\":\"bad\",\"details\":\"why\"}"),
			     BYTES(NULL, 0), 1, 0);
	CHECK_STR(e->message, "plugin type=\"bridge\" failed: bad; why");
	err_free(e);
	e = cni_plugin_error("bridge", BYTES(NULL, 0), BYTES_STR("panic"), 2, 0);
	CHECK_STR(e->message, "plugin type=\"bridge\" exited with 2: panic");
	err_free(e);
	e = cni_plugin_error("bridge", BYTES(NULL, 0), BYTES(NULL, 0), -1, 9);
	CHECK_STR(e->message, "plugin type=\"bridge\" was killed by signal 9");
	err_free(e);
}

/* ---- routes ---- */

static const struct route_config host_gw = { .backend = NETWORK_HOST_GW,
					     .device = "eth0",
					     .address = "192.0.2.1",
					     .address_v6 = "",
					     .own_cidr = "10.244.1.0/24",
					     .own_cidr_v6 = "",
					     .service_cidr = "10.96.0.0/16",
					     .service_cidr_v6 = "",
					     .cluster_dns = "10.96.0.10" };

static const char *describe(struct arena *a, const struct buf *changes)
{
	const char *lines = "";
	struct link_change c;

	for (size_t at = 0; at < changes->len; at += sizeof(c)) {
		memcpy(&c, changes->data + at, sizeof(c));
		CHECK_INT(c.protocol, c.kind == LINK_ROUTE ? ROUTES_PROTOCOL : 0);
		lines = arena_printf(a, "%s%s\n", lines, link_change_text(a, &c));
	}
	return lines;
}

static const char *update(struct arena *a, struct routes *r, const struct route_config *config,
			  const struct route_node *nodes, size_t count)
{
	scoped_buf c = { 0 };

	routes_update(r, config, nodes, count, &c);
	return describe(a, &c);
}

TEST(routes, updates_contain_only_changes)
{
	struct route_node nodes[] = { { "10.244.2.0/24", "192.0.2.2", "" },
				      { "10.244.3.0/24", "192.0.2.3", "" } };
	struct routes r = { 0 };
	scoped_arena a = { 0 };

	routes_learn(&r, "10.96.0.0/16", false, &host_gw);
	routes_learn(&r, "10.244.9.0/24", false, &host_gw);
	routes_learn(&r, "10.244.2.0/24", false, &host_gw);
	CHECK_STR(update(&a, &r, &host_gw, nodes, 1),
		  "set route 10.244.2.0/24 via 192.0.2.2 dev eth0\n"
		  "remove route 10.244.9.0/24\n");
	CHECK_STR(update(&a, &r, &host_gw, nodes, 1), "");
	CHECK_STR(update(&a, &r, &host_gw, nodes, 2),
		  "set route 10.244.3.0/24 via 192.0.2.3 dev eth0\n");
	nodes[1].address = "192.0.2.4";
	CHECK_STR(update(&a, &r, &host_gw, nodes, 2),
		  "set route 10.244.3.0/24 via 192.0.2.4 dev eth0\n");
	CHECK_STR(update(&a, &r, &host_gw, nodes, 1), "remove route 10.244.3.0/24\n");
	routes_deinit(&r);
}

TEST(routes, vxlan)
{
	const struct route_node node = { "10.244.2.0/24", "192.0.2.2", "10.244.2.0/24" };
	struct route_config config = host_gw;
	scoped_buf c = { 0 };
	struct routes r = { 0 };
	scoped_arena a = { 0 };

	config.backend = NETWORK_VXLAN;
	config.mtu = 1450;
	routes_base(&config, &c);
	CHECK_STR(describe(&a, &c), "set route 10.96.0.0/16 dev eth0 src 192.0.2.1\n"
				    "set address 10.96.0.10/32 dev lo\n"
				    "set link dev tripod-vx src 192.0.2.1\n"
				    "set link up 0a:58:0a:f4:01:00 dev tripod-vx mtu 1450\n"
				    "set address 10.244.1.0/32 dev tripod-vx\n");
	CHECK_STR(update(&a, &r, &config, &node, 1),
		  "set neighbour 0a:58:0a:f4:02:00 via 10.244.2.0 dev tripod-vx\n"
		  "set fdb 0a:58:0a:f4:02:00 via 192.0.2.2 dev tripod-vx\n"
		  "set route 10.244.2.0/24 via 10.244.2.0 onlink dev tripod-vx\n");
	CHECK_STR(update(&a, &r, &config, NULL, 0),
		  "remove route 10.244.2.0/24\nremove neighbour via 10.244.2.0 dev tripod-vx\n"
		  "remove fdb 0a:58:0a:f4:02:00 via 192.0.2.2 dev tripod-vx\n");
	routes_deinit(&r);
}

TEST(routes, direct_within_a_subnet)
{
	const struct route_node nodes[] = { { "10.244.2.0/24", "192.0.2.2", "10.244.2.0/24" },
					    { "10.244.3.0/24", "198.51.100.3", "10.244.3.0/24" } };
	struct route_config config = host_gw;
	struct routes r = { 0 };
	scoped_arena a = { 0 };

	config.backend = NETWORK_AUTO;
	CHECK(cidr_parse_network(BYTES_STR("192.0.2.0/24"), &config.links[0]));
	CHECK_STR(update(&a, &r, &config, nodes, 2),
		  "set route 10.244.2.0/24 via 192.0.2.2 dev eth0\n"
		  "set neighbour 0a:58:0a:f4:02:00 via 10.244.2.0 dev tripod-vx\n"
		  "set fdb 0a:58:0a:f4:02:00 via 192.0.2.2 dev tripod-vx\n"
		  "set neighbour 0a:58:0a:f4:03:00 via 10.244.3.0 dev tripod-vx\n"
		  "set fdb 0a:58:0a:f4:03:00 via 198.51.100.3 dev tripod-vx\n"
		  "set route 10.244.3.0/24 via 10.244.3.0 onlink dev tripod-vx\n");
	routes_deinit(&r);
}

TEST(routes, a_neighbour_moves_into_the_tunnel_and_stays_there_over_a_restart)
{
	static const char tunnel[] =
		"set neighbour 0a:58:0a:f4:02:00 via 10.244.2.0 dev tripod-vx\n"
		"set fdb 0a:58:0a:f4:02:00 via 192.0.2.2 dev tripod-vx\n"
		"set route 10.244.2.0/24 via 10.244.2.0 onlink dev tripod-vx\n";
	const struct route_node node = { "10.244.2.0/24", "192.0.2.2", "10.244.2.0/24" };
	struct routes r = { 0 }, restarted = { 0 };
	struct route_config config = host_gw;
	scoped_buf probes = { 0 }, c = { 0 };
	scoped_arena a = { 0 };

	config.backend = NETWORK_AUTO;
	CHECK(cidr_parse_network(BYTES_STR("192.0.2.0/24"), &config.links[0]));
	update(&a, &r, &config, &node, 1);
	routes_step_path(&r, &config, "10.244.7.0/24", PATH_SWITCH, 0, &probes, &c);
	CHECK(probes.len == 0 && c.len == 0);
	routes_step_path(&r, &config, node.pod_cidr, PATH_SWITCH, 0, &probes, &c);
	CHECK_STR(describe(&a, &c), tunnel);
	CHECK(routes_test_paths(&r, 0, &probes) == UINT64_MAX);
	routes_learn(&restarted, node.pod_cidr, true, &config);
	CHECK_STR(update(&a, &restarted, &config, &node, 1), tunnel);
	routes_deinit(&restarted);
	routes_deinit(&r);
}

TEST(routes, only_nodes_of_other_subnets_miss_a_tunnel_that_the_kernel_lacks)
{
	const struct route_node nodes[] = { { "10.244.2.0/24", "192.0.2.2", "10.244.2.0/24" },
					    { "10.244.3.0/24", "198.51.100.3", "10.244.3.0/24" } };
	const struct route_state state = { .route_count = 3 };
	struct route_config config = host_gw;
	struct routes r = { 0 };
	scoped_arena a = { 0 };

	config.backend = NETWORK_AUTO;
	config.cluster_dns = "";
	CHECK(cidr_parse_network(BYTES_STR("192.0.2.0/24"), &config.links[0]));
	update(&a, &r, &config, nodes, 1);
	CHECK(routes_missing(&r, &config, &state) != NULL);
	r.lacks_vxlan = true;
	CHECK(routes_missing(&r, &config, &state) == NULL);
	update(&a, &r, &config, nodes, 2);
	CHECK(routes_missing(&r, &config, &state) != NULL);
	routes_deinit(&r);
}

TEST(routes, ipv6)
{
	const struct route_node node = { "fd00:10:244:2::/64", "fd00::2", "10.244.2.0/24" };
	struct route_config config = host_gw;
	scoped_buf c = { 0 };
	struct routes r = { 0 }, tunnel = { 0 };
	scoped_arena a = { 0 };

	config.address_v6 = "fd00::1";
	config.service_cidr_v6 = "fd00:10:96::/112";
	config.own_cidr_v6 = "fd00:10:244:1::/64";
	CHECK_STR(update(&a, &r, &config, &node, 1),
		  "set route fd00:10:244:2::/64 via fd00::2 dev eth0\n");
	config.backend = NETWORK_VXLAN;
	config.mtu = 1450;
	routes_base(&config, &c);
	CHECK_STR(describe(&a, &c), "set route 10.96.0.0/16 dev eth0 src 192.0.2.1\n"
				    "set route fd00:10:96::/112 dev eth0 src fd00::1\n"
				    "set address 10.96.0.10/32 dev lo\n"
				    "set link dev tripod-vx src 192.0.2.1\n"
				    "set link up 0a:58:0a:f4:01:00 dev tripod-vx mtu 1450\n"
				    "set address 10.244.1.0/32 dev tripod-vx\n"
				    "set address fd00:10:244:1::/128 dev tripod-vx\n");
	CHECK_STR(update(&a, &tunnel, &config, &node, 1),
		  "set neighbour 0a:58:0a:f4:02:00 via fe80::1:244:2 dev tripod-vx\n"
		  "set route fd00:10:244:2::/64 via fe80::1:244:2 onlink dev tripod-vx\n");
	routes_deinit(&r);
	routes_deinit(&tunnel);
}

TEST(routes, vxlan_without_ipv4)
{
	const struct route_node node = { "fd00:10:244:2::/64", "fd00::2", "fd00:10:244:2::/64" };
	const struct route_config config = { .backend = NETWORK_VXLAN,
					     .device = "eth0",
					     .address = "",
					     .address_v6 = "fd00::1",
					     .own_cidr = "",
					     .own_cidr_v6 = "fd00:10:244:1::/64",
					     .service_cidr = "",
					     .service_cidr_v6 = "fd00:10:96::/112",
					     .cluster_dns = "fd00:10:96::a",
					     .mtu = 1430 };
	scoped_buf c = { 0 };
	struct routes r = { 0 };
	scoped_arena a = { 0 };

	routes_base(&config, &c);
	CHECK_STR(describe(&a, &c), "set route fd00:10:96::/112 dev eth0 src fd00::1\n"
				    "set address fd00:10:96::a/128 dev lo\n"
				    "set link dev tripod-vx src fd00::1\n"
				    "set link up 0a:58:02:44:00:01 dev tripod-vx mtu 1430\n"
				    "set address fd00:10:244:1::/128 dev tripod-vx\n");
	CHECK_STR(update(&a, &r, &config, &node, 1),
		  "set neighbour 0a:58:02:44:00:02 via fe80::1:244:2 dev tripod-vx\n"
		  "set fdb 0a:58:02:44:00:02 via fd00::2 dev tripod-vx\n"
		  "set route fd00:10:244:2::/64 via fe80::1:244:2 onlink dev tripod-vx\n");
	CHECK_STR(update(&a, &r, &config, NULL, 0),
		  "remove route fd00:10:244:2::/64\nremove neighbour via fe80::1:244:2 dev "
		  "tripod-vx\n"
		  "remove fdb 0a:58:02:44:00:02 via fd00::2 dev tripod-vx\n");
	routes_deinit(&r);
}

TEST(node_rows, a_heartbeat_changes_nothing)
{
	static const char node[] = "{'metadata':{'name':'n','labels':{'topology.kubernetes.io/"
				   "zone':'z'}},'spec':{'podCIDR':'10.244.1.0/24'},"
				   "'status':{'addresses':[{'type':'Hostname','address':'n'},{'"
				   "type':'InternalIP','address':'fd00::1'},"
				   "{'type':'InternalIP','address':'192.0.2.1'}]}}";
	struct node_rows rows = { 0 };
	const struct node_row *row;
	struct value v;
	scoped_arena a = { 0 };

	v = proxy_world_json(&a, node);
	CHECK(node_rows_put(&rows, &v));
	CHECK(!node_rows_put(&rows, &v));
	row = node_rows_get(&rows, "n");
	CHECK_STR(row->addresses[0], "192.0.2.1");
	CHECK_STR(row->addresses[1], "fd00::1");
	CHECK_STR(row->cidrs[0], "10.244.1.0/24");
	CHECK_STR(row->zone, "z");
	node_rows_mark(&rows);
	node_rows_sweep(&rows);
	CHECK(node_rows_get(&rows, "n") == NULL);
	node_rows_deinit(&rows);
}

TEST(node_rows, a_node_under_deletion_is_marked)
{
	static const struct {
		const char *node;
		bool leaving;
	} cases[] = {
		{ "{'metadata':{'name':'n'},'spec':{'taints':[{'key':'x'}]}}", false },
		{ "{'metadata':{'name':'n','deletionTimestamp':'2030-01-01T00:00:00Z'}}", true },
		{ "{'metadata':{'name':'n'},'spec':{'taints':[{'key':'x'},{'key':"
		  "'ToBeDeletedByClusterAutoscaler'}]}}",
		  true },
	};
	struct node_rows rows = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value v = proxy_world_json(&a, cases[i].node);

		node_rows_put(&rows, &v);
		CHECK_INT(node_rows_get(&rows, "n")->leaving, cases[i].leaving);
	}
	node_rows_deinit(&rows);
}

TEST(node_rows, invalid_cidrs_are_ignored)
{
	struct node_rows rows = { 0 };
	const struct node_row *row;
	struct value v;
	scoped_arena a = { 0 };

	v = proxy_world_json(&a,
			     "{'metadata':{'name':'n'},'spec':{'podCIDRs':['10.244.1.0/24\\nlink "
			     "del eth0','10.244.2.9/24']}}");
	node_rows_put(&rows, &v);
	row = node_rows_get(&rows, "n");
	CHECK_INT(row->cidr_count, 1);
	CHECK_STR(row->cidrs[0], "10.244.2.0/24");
	node_rows_deinit(&rows);
}

TEST(pod_bridge, frames_between_pods_are_routed)
{
	static const char *const cidrs[] = { "10.244.1.0/24", "fd00::/64" };
	scoped_buf out = { 0 };

	pod_bridge_rules(cidrs, 2, "0a:58:0a:f4:01:01", &out);
	buf_add_byte(&out, 0);
	CHECK(strstr((char *)out.data,
		     "\nip saddr 10.244.1.0/24 ip daddr 10.244.1.0/24 ether daddr "
		     "set 0a:58:0a:f4:01:01 meta pkttype set host\n"
		     "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n"
		     "ip6 saddr fd00::/64 ip6 daddr fd00::/64 ether daddr "
		     "set 0a:58:0a:f4:01:01 meta pkttype set host\n") != NULL);
}

TEST(services, a_new_list_removes_absent_objects)
{
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	proxy_world_put(
		&w,
		"{'metadata':{'namespace':'ns','name':'a'},'spec':{'clusterIPs':['10.96.0.1']}}");
	proxy_world_put(
		&w,
		"{'metadata':{'namespace':'ns','name':'b'},'spec':{'clusterIPs':['10.96.0.2']}}");
	proxy_world_put_slice(&w, "{'metadata':{'namespace':'ns','name':'a-1','labels':{'"
				  "kubernetes.io/service-name':'a'}},"
				  "'addressType':'IPv4'}");
	services_mark(&w.services);
	proxy_world_put(
		&w,
		"{'metadata':{'namespace':'ns','name':'b'},'spec':{'clusterIPs':['10.96.0.2']}}");
	services_sweep(&w.services);
	CHECK(services_get(&w.services, BYTES_STR("ns/a")) == NULL);
	CHECK(services_get(&w.services, BYTES_STR("ns/b")) != NULL);
	proxy_world_step(&w);
	CHECK_INT(w.services.services.count, 2); /* The row still exists because of a's slice. */
	services_mark_slices(&w.services);
	services_sweep_slices(&w.services);
	proxy_world_step(&w);
	CHECK_INT(w.services.services.count, 1);
	/* The slice moves to another service. */
	proxy_world_put_slice(&w, "{'metadata':{'namespace':'ns','name':'x','labels':{'kubernetes."
				  "io/service-name':'b'}},"
				  "'addressType':'IPv4'}");
	proxy_world_put_slice(&w,
			      "{'metadata':{'namespace':'ns','name':'x'},'addressType':'IPv4'}");
	CHECK(list_empty(&services_get(&w.services, BYTES_STR("ns/b"))->slices));
	proxy_world_deinit(&w);
}
