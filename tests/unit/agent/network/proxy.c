/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/proxy*.c: the map elements of a Service, and the commands after a change. */
#include "agent/network/proxy/proxy_impl.h"
#include "base/ip.h"
#include "tests/unit/agent/proxy_world.h"
#include "tests/lib/test.h"

#define META(name) "'metadata':{'namespace':'ns','name':'" name "'}"
#define SLICE(name)                                                                                \
	"'metadata':{'namespace':'ns','name':'" name                                               \
	"','labels':{'kubernetes.io/service-name':'web'}},"                                        \
	"'addressType':'IPv4','ports':[{'name':'http','protocol':'TCP','port':8080}],"
#define HINTED(address, zone, node)                                                                \
	"{'addresses':['" address "'],'hints':{'forZones':[{'name':'" zone                         \
	"'}],'forNodes':[{'name':'" node "'}]}}"
#define HTTP "'ports':[{'name':'http','protocol':'TCP','port':80,'nodePort':30080}]"

static int by_text(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns the elements that the commands add to a map as "a, b"; "" = none. The lists of several
 * transactions are sorted, since a hash divides them. */
static const char *part(struct arena *a, const char *commands, const char *verb, const char *map)
{
	char *head = arena_printf(a, "%s element ip tripod %s {\n", verb, map), *lists[32], *text;
	scoped_buf all = { 0 };
	size_t count = 0;

	for (const char *at = strstr(commands, head); at != NULL; at = strstr(at, head)) {
		at += strlen(head);
		CHECK(count < ARRAY_SIZE(lists));
		lists[count++] = arena_strndup(a, at, (size_t)(strstr(at, "\n}") - at));
	}
	qsort(lists, count, sizeof(*lists), by_text);
	for (size_t i = 0; i < count; i++)
		buf_printf(&all, "%s%s", i > 0 ? ", " : "", lists[i]);
	text = arena_text(a, buf_bytes(&all));
	for (char *c = text; *c != '\0'; c++)
		if (*c == '\n')
			*c = ' ';
	return text;
}

struct service_case {
	const char *service, *slices[2];
	struct {
		const char *map, *want;
	} want[8];
};

static const struct service_case service_cases[] = {
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']},{'addresses':['10.244.1.2'],"
			   "'nodeName':'node-1','conditions':{'ready':true}},{'addresses':['10.244."
			   "1.9'],"
			   "'conditions':{'ready':false}}]}" },
	  { { "service_ips", "10.96.0.7 . tcp . 80 : goto ip_c2" },
	    { "endpoints", "10.96.0.7 . tcp . 80 . 0x0 : 10.244.1.2 . 8080, "
			   "10.96.0.7 . tcp . 80 . 0x1 : 10.244.2.2 . 8080" },
	    { "hairpin", "10.244.1.2 . 10.244.1.2" },
	    { "cluster_ips", "10.96.0.7" },
	    { "node_ports", "" },
	    { "refused_ips", "" } } },
	/* Without endpoints, or with those of another port: rejected. */
	{ "{" META("web") ",'spec':{'type':'NodePort','clusterIPs':['10.96.0.7'],'ports':"
			  "[{'name':'x','protocol':'TCP','port':80,'nodePort':30080}]}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips", "" },
	    { "refused_ips", "10.96.0.7 . tcp . 80" },
	    { "refused_ports", "tcp . 30080" } } },
	/* Terminating endpoints that still serve are used only if none is ready. */
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2'],'conditions':{'ready':false,"
			   "'serving':true,'terminating':true}},{'addresses':['10.244.2.3'],'"
			   "conditions':"
			   "{'ready':false,'serving':false,'terminating':true}}]}" },
	  { { "service_ips", "10.96.0.7 . tcp . 80 : goto ip_c1" },
	    { "endpoints", "10.96.0.7 . tcp . 80 . 0x0 : 10.244.2.2 . 8080" } } },
	/* Affinity: slots map to marks, marks to endpoints. */
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7'],'sessionAffinity':'ClientIP',"
			  "'sessionAffinityConfig':{'clientIP':{'timeoutSeconds':60}}," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips", "10.96.0.7 . tcp . 80 : goto ip_c1_t60" },
	    { "endpoint_ids", "10.96.0.7 . tcp . 80 . 0x0 : 0xaf40202" },
	    { "endpoints", "10.96.0.7 . tcp . 80 . 0xaf40202 : 10.244.2.2 . 8080" } } },
	/* With externalTrafficPolicy Local, outside traffic stays on this node; pods may use all
	 * endpoints. */
	{ "{" META("web") ",'spec':{'type':'NodePort','clusterIPs':['10.96.0.7'],"
			  "'externalTrafficPolicy':'Local'," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2'],'nodeName':'node-2'},"
			   "{'addresses':['10.244.1.2'],'nodeName':'node-1'}]}" },
	  { { "node_ports", "tcp . 30080 : goto port_c2" },
	    { "node_ports_external", "tcp . 30080 : goto port_n1x" },
	    { "node_port_endpoints", "tcp . 30080 . 0x0 : 10.244.1.2 . 8080, "
				     "tcp . 30080 . 0x1 : 10.244.2.2 . 8080, "
				     "tcp . 30080 . 0x10000 : 10.244.1.2 . 8080" } } },
	/* internalTrafficPolicy Local without a local endpoint: dropped, not rejected. */
	{ "{" META(
		  "web") ",'spec':{'clusterIPs':['10.96.0.7'],'internalTrafficPolicy':'Local'," HTTP
			 "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2'],'nodeName':'node-2'}]}" },
	  { { "service_ips", "10.96.0.7 . tcp . 80 : drop" }, { "endpoints", "" } } },
	/* Load balancer: its address, source ranges and an external IP; masqueraded. */
	{ "{" META("web") ",'spec':{'type':'LoadBalancer','clusterIPs':['10.96.0.7'],"
			  "'externalIPs':['192.0.2.9'],'loadBalancerSourceRanges':['198.51.100.0/"
			  "24']," HTTP "},'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'},"
			  "{'ip':'192.0.2.2','ipMode':'Proxy'}]}}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips",
	      "10.96.0.7 . tcp . 80 : goto ip_c1, 192.0.2.1 . tcp . 80 : goto ip_a1, "
	      "192.0.2.9 . tcp . 80 : goto ip_a1" },
	    { "firewall", "192.0.2.1 . tcp . 80" },
	    { "firewall_ranges", "192.0.2.1 . tcp . 80 . 198.51.100.0 . 198.51.100.255" } } },
	/* An address of the service CIDR cannot be used as external address, since it may belong to
	 * another Service. */
	{ "{" META("web") ",'spec':{'type':'LoadBalancer','clusterIPs':['10.96.0.7'],"
			  "'externalIPs':['10.96.0.1','192.0.2.9'],'loadBalancerSourceRanges':['"
			  "198.51.100.0/24']," HTTP
			  "},'status':{'loadBalancer':{'ingress':[{'ip':'10.96.0.1'}]}}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips",
	      "10.96.0.7 . tcp . 80 : goto ip_c1, 192.0.2.9 . tcp . 80 : goto ip_a1" },
	    { "firewall", "" } } },
	/* One slice has the label that excludes it from proxies, the other has not. */
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}",
	    "{'metadata':{'namespace':'ns','name':'b','labels':{'kubernetes.io/service-name':"
	    "'web','service.kubernetes.io/headless':''}},'addressType':'IPv4','ports':"
	    "[{'name':'http','protocol':'TCP','port':8080}],'endpoints':[{'addresses':"
	    "['10.244.2.3']}]}" },
	  { { "endpoints", "10.96.0.7 . tcp . 80 . 0x0 : 10.244.2.2 . 8080" } } },
	/* An endpoint in two slices is used once. */
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}",
	    "{" SLICE("b") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips", "10.96.0.7 . tcp . 80 : goto ip_c1" } } },
	/* Zone hints are used if every endpoint has them and one matches this zone. */
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2'],'hints':{'forZones':[{'name':'"
			   "z1'}]}},"
			   "{'addresses':['10.244.2.3'],'hints':{'forZones':[{'name':'z2'}]}}]}" },
	  { { "endpoints", "10.96.0.7 . tcp . 80 . 0x0 : 10.244.2.3 . 8080" } } },
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']},"
			   "{'addresses':['10.244.2.3'],'hints':{'forZones':[{'name':'z2'}]}}]}" },
	  { { "service_ips", "10.96.0.7 . tcp . 80 : goto ip_c2" } } },
	/* Node hints come before zone hints, if one matches this node. */
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[" HINTED("10.244.2.2", "z2", "there") "," HINTED(
		  "10.244.2.3", "z1", "node-1") "]}" },
	  { { "endpoints", "10.96.0.7 . tcp . 80 . 0x0 : 10.244.2.3 . 8080" } } },
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[" HINTED("10.244.2.2", "z2", "there") "," HINTED(
		  "10.244.2.3", "z1", "elsewhere") "]}" },
	  { { "endpoints", "10.96.0.7 . tcp . 80 . 0x0 : 10.244.2.2 . 8080" } } },
	/* Label service-proxy-name: another proxy is responsible. */
	{ "{'metadata':{'namespace':'ns','name':'web','labels':{'service.kubernetes.io/"
	  "service-proxy-name':'x'}},"
	  "'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips", "" }, { "refused_ips", "" } } },
	/* Headless, ExternalName, and the DNS service that this node serves itself: no elements. */
	{ "{" META("web") ",'spec':{'clusterIP':'None','clusterIPs':['None']," HTTP "}}",
	  { "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}" },
	  { { "service_ips", "" }, { "refused_ips", "" } } },
	{ "{" META("web") ",'spec':{'clusterIPs':['10.96.0.10']," HTTP "}}",
	  { NULL },
	  { { "service_ips", "" }, { "refused_ips", "" } } },
};

TEST(proxy, elements_of_a_service)
{
	for (size_t i = 0; i < ARRAY_SIZE(service_cases); i++) {
		const struct service_case *c = &service_cases[i];
		struct proxy_world w;
		const char *commands;

		proxy_world_init(&w, "10.96.0.10");
		services_set_zone(&w.services, BYTES_STR("z2"));
		proxy_world_put(&w, c->service);
		for (size_t j = 0; j < 2 && c->slices[j] != NULL; j++)
			proxy_world_put_slice(&w, c->slices[j]);
		commands = proxy_world_step(&w);
		for (size_t j = 0; j < ARRAY_SIZE(c->want) && c->want[j].map != NULL; j++) {
			const char *got = part(&w.arena, commands, "add", c->want[j].map);

			if (strcmp(got, c->want[j].want) != 0)
				test_fail(__FILE__, __LINE__, "case %zu: %s = \"%s\", want \"%s\"",
					  i, c->want[j].map, got, c->want[j].want);
		}
		proxy_world_deinit(&w);
	}
}

TEST(proxy, external_addresses_cannot_be_those_of_masters_nodes_or_pods)
{
	static const char service[] = "{" META(
		"web") ",'spec':{'type':'LoadBalancer','clusterIPs':['10.96.0.7'],"
		       "'externalIPs':['192.0.2.9','198.18.0.1'],'ports':[{'name':'http',"
		       "'protocol':'TCP','port':6443}]},'status':{'loadBalancer':{'ingress':"
		       "[{'ip':'10.244.3.4'}]}}}";
	struct cidr reserved[2];
	struct proxy_world w;
	const char *commands;

	CHECK(cidr_parse_network(BYTES_STR("198.18.0.1"), &reserved[0]));
	CHECK(cidr_parse_network(BYTES_STR("10.244.0.0/16"), &reserved[1]));
	proxy_world_init(&w, NULL);
	proxy_set_reserved(w.proxy, &w.services, reserved, 2);
	proxy_world_put(&w, service);
	proxy_world_put_slice(&w, "{" SLICE("a") "'endpoints':[{'addresses':['10.244.2.2']}]}");
	CHECK_STR(part(&w.arena, proxy_world_step(&w), "add", "service_ips"),
		  "10.96.0.7 . tcp . 6443 : goto ip_c1, 192.0.2.9 . tcp . 6443 : goto ip_a1");
	/* A new node takes its address back immediately, a removed one releases it. */
	CHECK(cidr_parse_network(BYTES_STR("192.0.2.9"), &reserved[1]));
	proxy_set_reserved(w.proxy, &w.services, reserved, 2);
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "delete", "service_ips"), "192.0.2.9 . tcp . 6443");
	CHECK_STR(part(&w.arena, commands, "add", "service_ips"),
		  "10.244.3.4 . tcp . 6443 : goto ip_a1");
	proxy_set_reserved(w.proxy, &w.services, reserved, 2);
	CHECK_STR(proxy_world_step(&w), "");
	proxy_world_deinit(&w);
}

TEST(proxy, an_external_address_cannot_be_a_cluster_ip_of_an_added_range)
{
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	proxy_world_put(&w, "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7'],"
					    "'externalIPs':['10.7.0.3']," HTTP "}}");
	/* As an endpoint too, the address has a use that is older than the cluster IP. */
	proxy_world_put_slice(&w, "{" SLICE("a") "'endpoints':[{'addresses':['10.7.0.3']}]}");
	proxy_world_step(&w);
	proxy_world_put(&w, "{" META("owner") ",'spec':{'clusterIPs':['10.7.0.3']," HTTP "}}");
	CHECK_STR(part(&w.arena, proxy_world_step(&w), "delete", "service_ips"),
		  "10.7.0.3 . tcp . 80");
	services_remove(&w.services, BYTES_STR("ns/owner"));
	CHECK_STR(part(&w.arena, proxy_world_step(&w), "add", "service_ips"),
		  "10.7.0.3 . tcp . 80 : goto ip_a1");
	proxy_world_deinit(&w);
}

#define ENDPOINTS(list) "{" SLICE("a") "'endpoints':[" list "]}"

TEST(proxy, a_change_updates_only_differences)
{
	struct proxy_world w;
	const char *commands;

	proxy_world_init(&w, NULL);
	proxy_world_put(&w, "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}");
	proxy_world_put_slice(&w, ENDPOINTS("{'addresses':['10.244.2.2']}"));
	commands = proxy_world_step(&w);
	CHECK(strstr(commands, "add chain ip tripod ip_c1\n") != NULL);
	proxy_world_put_slice(&w, ENDPOINTS("{'addresses':['10.244.2.2']}"));
	CHECK_STR(proxy_world_step(&w), "");
	proxy_world_put_slice(
		&w, ENDPOINTS("{'addresses':['10.244.2.2']},{'addresses':['10.244.2.3']}"));
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "delete", "service_ips"), "10.96.0.7 . tcp . 80");
	CHECK_STR(part(&w.arena, commands, "add", "service_ips"),
		  "10.96.0.7 . tcp . 80 : goto ip_c2");
	CHECK_STR(part(&w.arena, commands, "add", "endpoints"),
		  "10.96.0.7 . tcp . 80 . 0x1 : 10.244.2.3 . 8080");
	CHECK_STR(part(&w.arena, commands, "delete", "endpoints"), "");
	/* The chain for one endpoint exists already. */
	proxy_world_put_slice(&w, ENDPOINTS("{'addresses':['10.244.2.2']}"));
	CHECK(strstr(proxy_world_step(&w), "add chain") == NULL);
	services_remove(&w.services, BYTES_STR("ns/web"));
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "delete", "service_ips"), "10.96.0.7 . tcp . 80");
	CHECK_STR(part(&w.arena, commands, "delete", "endpoints"), "10.96.0.7 . tcp . 80 . 0x0");
	CHECK_INT(proxy_element_count(w.proxy), 0);
	services_remove_slice(&w.services, BYTES_STR("ns/a"));
	CHECK_STR(proxy_world_step(&w), "");
	CHECK_INT(w.services.services.count, 0);
	proxy_world_deinit(&w);
}

#define OWNER(ns, year, more, spec, status)                                                        \
	"{'metadata':{'namespace':'" ns "','name':'s" year "','creationTimestamp':'" year          \
	"-01-01T00:00:00Z'" more "},'spec':{'clusterIPs':['10.96.0.7']," spec                      \
	"},'status':{" status "}}"
#define POOLED(ns, year)                                                                           \
	OWNER(ns, year, ",'finalizers':['tripod.io/load-balancer']",                               \
	      "'type':'LoadBalancer','ports':[{'port':80}]",                                       \
	      "'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}")
#define EXTERNAL(ns, year, port)                                                                   \
	OWNER(ns, year, "", "'externalIPs':['192.0.2.1'],'ports':[{'port':" port "}]", "")

static void note_refusal(void *data, const struct service *row, const char *reason,
			 const char *message)
{
	buf_printf(data, "%s %s %s", row->key, reason, message);
}

static void init_with_refusals(struct proxy_world *w, struct buf *refusals)
{
	proxy_world_init(w, NULL);
	proxy_free(w->proxy, &w->services);
	w->proxy =
		proxy_new(&(struct proxy_config){ .on_refused = note_refusal, .data = refusals });
}

#define REFUSED " AddressRefused 192.0.2.1 is not served: "

TEST(proxy, the_owner_of_an_address_does_not_depend_on_the_order)
{
	static const struct {
		const char *services[2], *want;
	} table[] = {
		{ { POOLED("b", "2022"), EXTERNAL("a", "2020", "80") },
		  "a/s2020" REFUSED
		  "a LoadBalancerPool has given it to a Service of another namespace" },
		{ { POOLED("b", "2022"), EXTERNAL("a", "2020", "81") },
		  "a/s2020" REFUSED
		  "a LoadBalancerPool has given it to a Service of another namespace" },
		{ { POOLED("b", "2022"), EXTERNAL("b", "2020", "80") },
		  "b/s2020" REFUSED "another Service has the same port on it" },
		{ { POOLED("b", "2022"), EXTERNAL("b", "2020", "81") }, "" },
		{ { EXTERNAL("b", "2020", "80"), EXTERNAL("a", "2022", "80") },
		  "a/s2022" REFUSED "another Service has the same port on it" },
		{ { EXTERNAL("b", "2020", "80"), EXTERNAL("a", "2022", "81") }, "" },
	};

	for (size_t i = 0; i < 2 * ARRAY_SIZE(table); i++) {
		scoped_buf refusals = { 0 };
		struct proxy_world w;

		init_with_refusals(&w, &refusals);
		for (size_t k = 0; k < 2; k++) {
			proxy_world_put(&w, table[i / 2].services[(i + k) % 2]);
			proxy_world_step(&w);
		}
		buf_add_byte(&refusals, 0);
		CHECK_STR((const char *)refusals.data, table[i / 2].want);
		proxy_world_deinit(&w);
	}
}

TEST(proxy, an_address_passes_to_its_owner_in_one_transaction)
{
	struct proxy_world w;
	const char *commands;

	proxy_world_init(&w, NULL);
	proxy_world_put(&w, "{" META("web") ",'spec':{'clusterIPs':['10.96.0.9'],'externalIPs':['"
					    "192.0.2.1']," HTTP "}}");
	proxy_world_put_slice(&w, ENDPOINTS("{'addresses':['10.244.1.2']}"));
	proxy_world_step(&w);
	proxy_world_put(&w, POOLED("b", "2022"));
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "delete", "service_ips"), "192.0.2.1 . tcp . 80");
	CHECK_STR(part(&w.arena, commands, "delete", "endpoints"), "192.0.2.1 . tcp . 80 . 0x0");
	proxy_world_deinit(&w);
}

TEST(proxy, addresses_times_ports_are_limited)
{
	scoped_buf text = { 0 };
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	buf_add_str(
		&text,
		"{" META("web") ",'spec':{'clusterIPs':['10.96.0.9'],'externalIPs':['192.0.2.0'");
	for (int i = 1; i < 200; i++)
		buf_printf(&text, ",'192.0.2.%d'", i);
	buf_add_str(&text, "],'ports':[{'port':1}");
	for (int i = 2; i <= 256; i++)
		buf_printf(&text, ",{'port':%d}", i);
	buf_add(&text, "]}}", 4);
	proxy_world_put(&w, (const char *)text.data);
	proxy_world_step(&w);
	/* The cluster IP with its ports, and four further addresses. */
	CHECK_INT(proxy_element_count(w.proxy), 1 + 256 + 4 * 256);
	proxy_world_deinit(&w);
}

#define CLUSTER_IP "'clusterIPs':['10.96.0.9'],"

TEST(proxy, ports_times_endpoints_are_limited)
{
	scoped_buf refusals = { 0 };
	struct proxy_world w;
	const char *commands;

	init_with_refusals(&w, &refusals);
	proxy_world_put_wide(&w, CLUSTER_IP, "TCP", 67, 1000);
	CHECK_STR(part(&w.arena, proxy_world_step(&w), "add", "refused_ips"),
		  "10.96.0.9 . tcp . 66, 10.96.0.9 . tcp . 67");
	CHECK_INT(proxy_element_count(w.proxy), 1 + 67 + 65 * 1000);
	proxy_world_put_wide(&w, CLUSTER_IP, "TCP", 67, 2);
	commands = proxy_world_step(&w);
	CHECK(strstr(commands, "10.96.0.9 . tcp . 67 . 0x1 : 10.244.0.1 . 67") != NULL);
	buf_add_byte(&refusals, 0);
	CHECK_STR((const char *)refusals.data,
		  "n/wide PortsRefused the last 2 of 67 ports refuse connections: ports times "
		  "addresses times endpoints and source ranges exceed 65536; use several Services");
	proxy_world_deinit(&w);
}

TEST(proxy, a_port_whose_source_ranges_do_not_fit_is_closed)
{
	scoped_buf spec = { 0 };
	struct proxy_world w;
	const char *commands;

	buf_add_str(&spec, CLUSTER_IP "'type':'LoadBalancer','loadBalancerSourceRanges':[");
	for (int i = 0; i < 1000; i++)
		buf_printf(&spec, "%s'198.18.%d.%d/32'", i == 0 ? "" : ",", i / 100, i % 100 * 2);
	buf_add(&spec, "],", 3);
	proxy_world_init(&w, NULL);
	proxy_world_put_wide(&w, (const char *)spec.data, "TCP", 66, 1);
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "add", "refused_ips"),
		  "10.96.0.9 . tcp . 66, 192.0.2.1 . tcp . 66");
	CHECK(strstr(commands, "192.0.2.1 . tcp . 65 . 198.18.0.2") != NULL);
	CHECK(strstr(commands, "tcp . 66 :") == NULL);
	proxy_world_deinit(&w);
}

/* As a media server has them. */
TEST(proxy, thousands_of_udp_ports_have_their_own_endpoints)
{
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	proxy_world_put_wide(&w, CLUSTER_IP, "UDP", 10000, 2);
	proxy_world_step(&w);
	CHECK_INT(w.flows.count, 10000);
	for (size_t i = 0; i < w.flows.count; i++) {
		CHECK_INT(w.flows.items[i].backend_count, 2);
		CHECK_INT(w.flows.items[i].backends[1].port, w.flows.items[i].port);
	}
	proxy_world_deinit(&w);
}

TEST(proxy, a_contested_element_passes_to_the_next_service)
{
	struct proxy_world w;
	const char *commands;

	proxy_world_init(&w, NULL);
	proxy_world_put(&w, "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7'],'externalIPs':['"
					    "192.0.2.1']," HTTP "}}");
	proxy_world_put_slice(&w, ENDPOINTS("{'addresses':['10.244.1.2'],'nodeName':'node-1'}"));
	proxy_world_step(&w);
	proxy_world_put(&w,
			"{" META("younger") ",'spec':{'clusterIPs':['10.96.0.8'],'externalIPs':['"
					    "192.0.2.1']," HTTP "}}");
	proxy_world_put_slice(
		&w,
		"{'metadata':{'namespace':'ns','name':'o','labels':{'kubernetes.io/service-name':"
		"'younger'}},'addressType':'IPv4','ports':[{'name':'http','protocol':'TCP','port':"
		"8080}],"
		"'endpoints':[{'addresses':['10.244.1.2'],'nodeName':'node-1'}]}");
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "add", "service_ips"),
		  "10.96.0.8 . tcp . 80 : goto ip_c1");
	CHECK_STR(part(&w.arena, commands, "add", "hairpin"), "");
	services_remove(&w.services, BYTES_STR("ns/web"));
	commands = proxy_world_step(&w);
	CHECK_STR(part(&w.arena, commands, "delete", "hairpin"), "");
	proxy_world_step(&w);
	commands = proxy_world_resync(&w);
	CHECK_STR(part(&w.arena, commands, "add", "service_ips"),
		  "10.96.0.8 . tcp . 80 : goto ip_c1, 192.0.2.1 . tcp . 80 : goto ip_a1");
	CHECK_STR(part(&w.arena, commands, "add", "hairpin"), "10.244.1.2 . 10.244.1.2");
	proxy_world_deinit(&w);
}

TEST(proxy, a_resync_is_complete_and_keeps_affinity)
{
	struct proxy_world w;
	const char *commands;

	proxy_world_init(&w, NULL);
	proxy_world_put(&w, "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}");
	proxy_world_put_slice(&w, ENDPOINTS("{'addresses':['10.244.2.2']}"));
	proxy_world_step(&w);
	commands = proxy_world_resync(&w);
	CHECK(strstr(commands, "delete table") == NULL);
	CHECK(strstr(commands, "flush map ip tripod affinity") == NULL);
	CHECK(strstr(commands, "flush map ip tripod service_ips\n") != NULL);
	CHECK(strstr(commands, "add chain ip tripod ip_c1\n") != NULL);
	CHECK_STR(part(&w.arena, commands, "add", "service_ips"),
		  "10.96.0.7 . tcp . 80 : goto ip_c1");
	proxy_world_deinit(&w);
}

TEST(proxy, reports_changed_udp_frontends_with_their_endpoints)
{
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	proxy_world_put(
		&w,
		"{" META("web") ",'spec':{'type':'NodePort','clusterIPs':['10.96.0.7'],'ports':"
				"[{'name':'dns','protocol':'UDP','port':53,'nodePort':30053}]}}");
	proxy_world_step(&w);
	proxy_world_put_slice(
		&w,
		"{'metadata':{'namespace':'ns','name':'a','labels':{'kubernetes.io/service-name':"
		"'web'}},'addressType':'IPv4','ports':[{'name':'dns','protocol':'UDP','port':5353}]"
		","
		"'endpoints':[{'addresses':['10.244.1.2']}]}");
	proxy_world_step(&w);
	CHECK_INT(w.flows.count, 2);
	for (size_t i = 0; i < 2; i++) {
		CHECK_INT(w.flows.items[i].backend_count, 1);
		CHECK_INT(w.flows.items[i].backends[0].port, 5353);
		CHECK_INT(w.flows.items[i].port, w.flows.items[i].address.len == 0 ? 30053 : 53);
	}
	services_remove(&w.services, BYTES_STR("ns/web"));
	proxy_world_step(&w);
	CHECK_INT(w.flows.count, 2);
	CHECK_INT(w.flows.items[0].backend_count, 0);
	proxy_world_deinit(&w);
}

TEST(proxy, host_ports)
{
	struct proxy_world w;
	struct ip pod, host;
	struct proxy_host_port ports[2] = {
		{ .protocol = PROTOCOL_TCP, .host_port = 8080, .port = 80 }
	};

	proxy_world_init(&w, NULL);
	CHECK(ip_parse(BYTES_STR("10.244.1.5"), &pod) && ip_parse(BYTES_STR("192.0.2.1"), &host));
	ports[1] = (struct proxy_host_port){ host, PROTOCOL_UDP, 53, 5353 };
	proxy_set_host_ports(w.proxy, "uid", &pod, 1, ports, 2, &w.commands);
	buf_add_byte(&w.commands, 0);
	CHECK_STR(part(&w.arena, (char *)w.commands.data, "add", "host_ports"),
		  "tcp . 8080 : 10.244.1.5 . 80");
	CHECK_STR(part(&w.arena, (char *)w.commands.data, "add", "host_ip_ports"),
		  "192.0.2.1 . udp . 53 : 10.244.1.5 . 5353");
	buf_reset(&w.commands);
	proxy_set_host_ports(w.proxy, "uid", &pod, 1, NULL, 0, &w.commands);
	CHECK_INT(proxy_element_count(w.proxy), 0);
	proxy_world_deinit(&w);
}

/* A pod deleted by force terminates after its replacement has started. */
TEST(proxy, a_host_port_passes_to_the_replacement_pod)
{
	const struct proxy_host_port port = { .protocol = PROTOCOL_UDP,
					      .host_port = 53,
					      .port = 5353 };
	struct proxy_world w;
	struct ip before, after;

	proxy_world_init(&w, NULL);
	CHECK(ip_parse(BYTES_STR("10.244.1.5"), &before) &&
	      ip_parse(BYTES_STR("10.244.1.6"), &after));
	proxy_set_host_ports(w.proxy, "before", &before, 1, &port, 1, &w.commands);
	proxy_world_step(&w);
	proxy_set_host_ports(w.proxy, "after", &after, 1, &port, 1, &w.commands);
	buf_add_byte(&w.commands, 0);
	CHECK_STR(part(&w.arena, (char *)w.commands.data, "add", "host_ports"), "");
	buf_reset(&w.commands);
	proxy_set_host_ports(w.proxy, "before", &before, 1, NULL, 0, &w.commands);
	buf_add_byte(&w.commands, 0);
	CHECK_STR(part(&w.arena, (char *)w.commands.data, "delete", "host_ports"), "udp . 53");
	CHECK_STR(part(&w.arena, (char *)w.commands.data, "add", "host_ports"),
		  "udp . 53 : 10.244.1.6 . 5353");
	proxy_world_step(&w); /* Clients that keep sending are directed to the new pod. */
	CHECK_INT(w.flows.count, 1);
	CHECK_INT(w.flows.items[0].port, 53);
	CHECK(ip_cmp(&w.flows.items[0].backends[0].address, &after) == 0);
	proxy_world_step(&w);
	CHECK_INT(w.flows.count, 0);
	proxy_world_deinit(&w);
}

TEST(proxy, services_of_both_families_have_their_endpoints_in_both_tables)
{
	static const char *const want[] = {
		"add element ip tripod node_ports {\ntcp . 30080 : goto port_a1\n}",
		"add element ip6 tripod node_ports {\ntcp . 30080 : goto port_a1\n}",
		"add element ip6 tripod service_ips {\nfd00::7 . tcp . 80 : goto ip_c1\n}",
		"add element ip6 tripod endpoints {\nfd00::7 . tcp . 80 . 0x0 : fd00:1::2 . "
		"8080\n}",
		"add element ip6 tripod node_port_endpoints {\ntcp . 30080 . 0x0 : fd00:1::2 . "
		"8080\n}",
	};
	const struct proxy_config config = { .v6 = true };
	struct proxy_world w;
	const char *text;

	proxy_world_init(&w, NULL);
	proxy_free(w.proxy, &w.services);
	w.proxy = proxy_new(&config);
	proxy_world_put(&w, "{" META("web") ",'spec':{'type':'NodePort','clusterIPs':['10.96.0.7',"
					    "'fd00::7']," HTTP "}}");
	proxy_world_put_slice(&w, "{" SLICE("a") "'endpoints':[{'addresses':['10.244.1.2']}]}");
	proxy_world_put_slice(&w,
			      "{'metadata':{'namespace':'ns','name':'b','labels':{"
			      "'kubernetes.io/service-name':'web'}},'addressType':'IPv6','ports':"
			      "[{'name':'http','protocol':'TCP','port':8080}],'endpoints':[{"
			      "'addresses':['fd00:1::2']}]}");
	text = proxy_world_step(&w);
	for (size_t i = 0; i < ARRAY_SIZE(want); i++)
		if (strstr(text, want[i]) == NULL)
			test_fail(__FILE__, __LINE__, "no '%s' in %s", want[i], text);
	proxy_world_deinit(&w);
}

/* libnftables would abort the agent. */
TEST(proxy, rules_add_no_long_keys_to_maps)
{
	const struct chain chain = { .v6 = true, .count = 2, .affinity_s = 60 };
	const char *at;
	scoped_buf out = { 0 };

	proxy_chain_commands(&chain, "", &out);
	buf_add_byte(&out, 0);
	at = (const char *)out.data;
	for (int i = 0; i < 3; i++) {
		at = strstr(at, "@affinity { ");
		CHECK(at != NULL &&
		      strncmp(at, "@affinity { jhash ip6 saddr . ip6 daddr . ", 42) == 0);
		at++;
	}
	CHECK(strstr(at, "@affinity {") == NULL);
}

TEST(proxy, host_ports_lead_to_the_address_of_the_same_family)
{
	const struct proxy_config config = { .v6 = true };
	struct proxy_host_port ports[2] = {
		{ .protocol = PROTOCOL_TCP, .host_port = 8080, .port = 80 },
		{ .protocol = PROTOCOL_TCP, .host_port = 8081, .port = 81 }
	};
	struct proxy_world w;
	struct ip pods[2];
	const char *text;

	proxy_world_init(&w, NULL);
	proxy_free(w.proxy, &w.services);
	w.proxy = proxy_new(&config);
	CHECK(ip_parse(BYTES_STR("10.244.1.5"), &pods[0]) &&
	      ip_parse(BYTES_STR("fd00:1::5"), &pods[1]) &&
	      ip_parse(BYTES_STR("fd00::1"), &ports[1].host_ip));
	proxy_set_host_ports(w.proxy, "uid", pods, 2, ports, 2, &w.commands);
	buf_add_byte(&w.commands, 0);
	text = (const char *)w.commands.data;
	CHECK_STR(part(&w.arena, text, "add", "host_ports"), "tcp . 8080 : 10.244.1.5 . 80");
	CHECK_STR(part(&w.arena, text, "add", "host_ip_ports"), "");
	CHECK(strstr(text, "add element ip6 tripod host_ports {\ntcp . 8080 : fd00:1::5 . 80\n}") !=
	      NULL);
	CHECK(strstr(text,
		     "add element ip6 tripod host_ip_ports {\nfd00::1 . tcp . 8081 : fd00:1::5 "
		     ". 81\n}") != NULL);
	proxy_world_deinit(&w);
}

TEST(proxy, pods_with_addresses_of_the_internet_are_not_masqueraded)
{
	static const char *const address[] = { "192.0.2.1", "fd00::1" };
	static const struct {
		const char *own[2], *want;
	} table[] = {
		{ { "10.244.1.0/24", "fd00:1::/64" },
		  "fd00:1::/64,\nfd00::1,\nfe80::/10,\nff00::/8" },
		{ { "10.244.1.0/24", "2001:db8:1::/64" }, "global_pods {\n2001:db8:1::/64\n}" },
	};
	const struct proxy_config config = { .v6 = true };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct proxy_world w;
		const char *out;

		proxy_world_init(&w, NULL);
		proxy_free(w.proxy, &w.services);
		w.proxy = proxy_new(&config);
		proxy_set_nodes(w.proxy, table[i].own, 2, table[i].own, 2, address, 2);
		out = proxy_world_step(&w);
		if (strstr(out, table[i].want) == NULL)
			test_fail(__FILE__, __LINE__, "no '%s' in %s", table[i].want, out);
		proxy_world_deinit(&w);
	}
}

TEST(proxy, changes_of_own_pods_are_combined)
{
	static const char *const pods[] = { "10.77.0.1", "10.77.0.2", "10.77.0.3" };
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	proxy_set_nodes(w.proxy, NULL, 0, &pods[0], 1, NULL, 0);
	proxy_world_step(&w);
	proxy_set_nodes(w.proxy, NULL, 0, &pods[1], 1, NULL, 0);
	proxy_set_nodes(w.proxy, NULL, 0, &pods[2], 1, NULL, 0);
	CHECK_STR(proxy_world_step(&w), "delete element ip tripod own_pods {\n10.77.0.1\n}\n"
					"add element ip tripod own_pods {\n10.77.0.3\n}\n");
	CHECK_STR(proxy_world_step(&w), "");
	proxy_world_deinit(&w);
}

/* Returns the next transaction and advances *rest, which is NULL after the last one. */
static const char *take_transaction(struct arena *a, const char **rest)
{
	const char *begin = *rest, *end = strstr(begin, PROXY_COMMIT);

	*rest = end == NULL ? NULL : end + strlen(PROXY_COMMIT);
	return end == NULL ? begin : arena_strndup(a, begin, (size_t)(end - begin));
}

static size_t count_elements(struct arena *a, const char *commands, const char *verb,
			     const char *map)
{
	const char *list = part(a, commands, verb, map);
	size_t count = list[0] != '\0';

	for (; *list != '\0'; list++)
		count += *list == ',';
	return count;
}

TEST(proxy, a_large_change_is_divided_by_frontends)
{
	scoped_buf refusals = { 0 };
	struct proxy_world w;
	size_t ports = 0;

	init_with_refusals(&w, &refusals);
	proxy_world_put_wide(&w, CLUSTER_IP, "SCTP", 1000, 1);
	proxy_world_step(&w);
	proxy_world_put_wide(&w, CLUSTER_IP, "SCTP", 1000, 21);
	for (const char *rest = proxy_world_step(&w); rest != NULL;) {
		const char *t = take_transaction(&w.arena, &rest);
		size_t frontends = count_elements(&w.arena, t, "add", "service_ips");

		CHECK(frontends < 500);
		CHECK_INT(count_elements(&w.arena, t, "delete", "service_ips"), frontends);
		CHECK_INT(count_elements(&w.arena, t, "add", "endpoints"), 20 * frontends);
		ports += frontends;
	}
	CHECK_INT(ports, 1000);
	proxy_world_deinit(&w);
}

TEST(proxy, in_a_large_change_hairpins_come_first_and_go_last)
{
	struct proxy_batch batch = { 0 };
	scoped_buf out = { 0 };
	scoped_arena a = { 0 };
	const char *first, *last;
	struct element_list l;

	element_list_init(&l);
	element_add(&l, false, SET_HAIRPIN, "10.1.0.1 . 10.1.0.1", "");
	element_add(&l, false, SET_HAIRPIN, "10.1.0.2 . 10.1.0.2", "");
	element_add(&l, false, SET_CLUSTER_IPS, "10.96.0.7", "");
	for (int port = 1; port <= BATCH_ELEMENTS; port++)
		element_add(&l, false, SET_REFUSED_PORTS, arena_printf(&a, "tcp . %d", port), "");
	proxy_batch_remove(&batch, &l.items[0]);
	for (size_t i = 1; i < l.count; i++)
		proxy_batch_add(&batch, &l.items[i]);
	proxy_batch_write_parts(&batch, "", &out);
	last = arena_text(&a, buf_bytes(&out));
	first = take_transaction(&a, &last);
	CHECK(last != NULL);
	CHECK_STR(part(&a, first, "add", "hairpin"), "10.1.0.2 . 10.1.0.2");
	CHECK_STR(part(&a, last, "delete", "hairpin"), "10.1.0.1 . 10.1.0.1");
	CHECK_STR(part(&a, last, "add", "cluster_ips"), "10.96.0.7");
	proxy_batch_deinit(&batch);
	element_list_deinit(&l);
}

TEST(proxy, during_a_large_resync_chains_read_a_complete_map)
{
	static const char *const maps[] = { "endpoints", "endpoints" STANDBY };
	size_t sizes[] = { 20000, 0 }, used = 0;
	scoped_buf refusals = { 0 };
	struct proxy_world w;

	init_with_refusals(&w, &refusals);
	proxy_world_put_wide(&w, CLUSTER_IP, "TCP", 1000, 20);
	proxy_world_step(&w);
	for (const char *rest = proxy_world_resync(&w); rest != NULL;) {
		const char *t = take_transaction(&w.arena, &rest);

		for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
			size_t added = count_elements(&w.arena, t, "add", maps[i]);

			CHECK(added < 10000);
			/* Flushed or deleted. */
			if (strstr(t, arena_printf(&w.arena, "map ip tripod %s\n", maps[i])) !=
			    NULL)
				sizes[i] = 0;
			sizes[i] += added;
			if (strstr(t, arena_printf(&w.arena, "map @%s\n", maps[i])) != NULL)
				used = i;
		}
		CHECK_INT(sizes[used], 20000);
	}
	CHECK_INT(sizes[1], 0);
	proxy_world_deinit(&w);
}

TEST(proxy, only_tcp_flows_to_the_api_are_deleted_and_not_those_to_a_stopping_master)
{
	static const char *const namespaces[] = { "shop", "default" };

	for (size_t is_api = 0; is_api < 2; is_api++) {
		struct proxy_world w;

		proxy_world_init(&w, "10.96.0.10");
		proxy_world_put(&w,
				arena_printf(&w.arena,
					     "{'metadata':{'namespace':'%s','name':'kubernetes'},'"
					     "spec':{'clusterIP':'10.96.0.1','clusterIPs':['10.96."
					     "0.1'],'ports':[{'port':443,'protocol':'TCP'}]}}",
					     namespaces[is_api]));
		proxy_world_step(&w);
		CHECK_INT(w.flows.count, 0);
		proxy_world_put_slice(
			&w,
			arena_printf(
				&w.arena,
				"{'metadata':{'namespace':'%s','name':'s','labels':{'kubernetes.io/"
				"service-name':'kubernetes'}},'addressType':'IPv4','ports':[{'port'"
				":6443,'protocol':'TCP'}],'endpoints':[{'addresses':['10.0.0.1']},{"
				"'addresses':['10.0.0.2'],'conditions':{'ready':false,'serving':"
				"true,'terminating':true}}]}",
				namespaces[is_api]));
		CHECK(strstr(proxy_world_step(&w), "10.0.0.2") == NULL);
		CHECK_INT(w.flows.count, is_api);
		CHECK(!is_api || (w.flows.items[0].is_tcp && w.flows.items[0].backend_count == 2));
		proxy_world_put_slice(
			&w,
			arena_printf(
				&w.arena,
				"{'metadata':{'namespace':'%s','name':'s','labels':{'kubernetes.io/"
				"service-name':'kubernetes'}},'addressType':'IPv4','ports':[{'port'"
				":6443,'protocol':'TCP'}],'endpoints':[{'addresses':['10.0.0.1']}]"
				"}",
				namespaces[is_api]));
		CHECK_STR(proxy_world_step(&w), "");
		CHECK_INT(w.flows.count, is_api);
		CHECK(!is_api || w.flows.items[0].backend_count == 1);
		proxy_world_deinit(&w);
	}
}

TEST(services, tcp_ports_are_found_by_name_and_number_in_short_and_long_lists)
{
	for (int others = 0; others <= 100; others += 100) {
		const struct service_spec *spec;
		scoped_buf ports = { 0 };
		struct proxy_world w;

		proxy_world_init(&w, NULL);
		for (int i = 0; i < others; i++)
			buf_printf(&ports, ",{'name':'p%d','port':%d}", i, 1000 + i);
		buf_add_byte(&ports, ']');
		proxy_world_put(&w,
				arena_printf(&w.arena,
					     "{'metadata':{'namespace':'n','name':'s'},'spec':{'"
					     "ports':[{'name':'web','port':80},{'name':'80','port':"
					     "81},{'name':'udp','port':80,'protocol':'UDP'}%.*s}}",
					     BYTES_ARGS(ports)));
		spec = services_get(&w.services, BYTES_STR("n/s"))->spec;
		CHECK(services_find_tcp_port(spec, "web") == &spec->ports[0]);
		CHECK(services_find_tcp_port(spec, "80") == &spec->ports[0]);
		CHECK(services_find_tcp_port(spec, "81") == &spec->ports[1]);
		CHECK(services_find_tcp_port(spec, "udp") == NULL);
		CHECK(services_find_tcp_port(spec, "82") == NULL);
		proxy_world_deinit(&w);
	}
}

/* The last bytes of the addresses that get traffic while `range` is avoided. */
static const char *list_used(struct proxy_world *w, const char *range)
{
	const struct service *row = services_get(&w->services, BYTES_STR("ns/web"));
	const char *text = "";
	struct backends b;
	struct cidr c;

	if (range != NULL)
		services_set_avoided(&w->services, &c, cidr_parse_network(BYTES_STR(range), &c));
	proxy_backends(&w->services, row, &row->spec->ports[0], 4, &w->arena, &b);
	for (size_t i = 0; i < b.cluster_count; i++)
		text = arena_printf(&w->arena, "%s%u", text, b.cluster[i].address.bytes[3]);
	return text;
}

TEST(proxy, avoided_endpoints_are_used_last)
{
	static const char slice[] =
		"{" SLICE("a") "'endpoints':[" HINTED("10.0.0.1", "here", "x") "," HINTED(
			"10.0.1.2", "there", "x") ","
						  "{'addresses':['10.0.2.3'],'conditions':{'ready':"
						  "false,'terminating':true}}]}";
	struct proxy_world w;

	proxy_world_init(&w, "10.96.0.10");
	proxy_world_put(&w, "{" META("web") ",'spec':{'clusterIPs':['10.96.0.7']," HTTP "}}");
	proxy_world_put_slice(&w, slice);
	services_set_zone(&w.services, BYTES_STR("here"));
	CHECK_STR(list_used(&w, ""), "1");
	proxy_world_step(&w);
	CHECK_STR(list_used(&w, "10.0.0.0/24"), "2");
	CHECK(strstr(proxy_world_step(&w), "10.0.1.2 . 8080") != NULL);
	proxy_world_put_slice(&w, slice);
	CHECK_STR(list_used(&w, NULL), "2");
	CHECK_STR(list_used(&w, "10.0.0.0/23"), "3");
	CHECK_STR(list_used(&w, "10.0.0.0/8"), "1");
	CHECK_STR(list_used(&w, ""), "1");
	proxy_world_deinit(&w);
}
