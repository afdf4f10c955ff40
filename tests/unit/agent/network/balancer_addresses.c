/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/balancer/balancer_addresses.c: the ranks of a node, and the neighbours that it asks. */
#include "agent/network/balancer/balancer_addresses.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define SERVICE(name, ip, policy)                                                                  \
	"{'metadata':{'name':'" name                                                               \
	"','namespace':'n','finalizers':['tripod.io/load-balancer']},'spec':{'type':"              \
	"'LoadBalancer','clusterIP':'10.96.0.9','clusterIPs':['10.96.0.9'],"                       \
	"'externalTrafficPolicy':'" policy                                                         \
	"','ports':[{'port':80}]},'status':{'loadBalancer':{'ingress':[{'ip':'" ip "'}]}}}"
#define SLICE(service, node, ready)                                                                \
	"{'metadata':{'name':'" service                                                            \
	"','namespace':'n','labels':{'kubernetes.io/service-name':'" service                       \
	"'}},'addressType':'IPv4','ports':[{'name':'','port':80}],'endpoints':[{'addresses':"      \
	"['10.244.0.9'],'nodeName':'" node "','conditions':{'ready':" ready "}}]}"

static void put_gateway_slice(struct proxy_world *w, const char *protocol, const char *node)
{
	proxy_world_put_slice(
		w, arena_printf(&w->arena,
				"{'metadata':{'name':'%s','namespace':'n','labels':{'kubernetes.io/"
				"service-name':'g'}},'addressType':'IPv4','ports':[{'name':'%s','"
				"protocol':'%s','port':80}],'endpoints':[{'addresses':['10.244.0.9'"
				"],'nodeName':'%s'}]}",
				protocol, protocol, protocol, node));
}

TEST(balancer_addresses, a_gateway_with_udp_keeps_tcp_on_the_nodes_of_its_proxy)
{
	static const struct {
		const char *proxy_node, *udp_node;
		enum election_rank want;
		bool drops_tcp;
	} cases[] = {
		{ "this", "other", ELECTION_PREFERRED, false },
		{ "other", "this", ELECTION_NOT, true },
		{ NULL, "other", ELECTION_POSSIBLE, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct election_address *list;
		struct proxy_world w;
		const char *commands;

		proxy_world_init(&w, "10.96.0.10");
		w.services.node = "this";
		proxy_world_put(&w,
				"{'metadata':{'name':'g','namespace':'n','labels':{'tripod.io/"
				"gateway':'true'},'finalizers':['tripod.io/"
				"load-balancer']},'spec':{'type':'LoadBalancer','clusterIPs':['10."
				"96.0.9'],'externalTrafficPolicy':'Cluster','ports':[{'name':'TCP',"
				"'port':80,'nodePort':30080},{'name':'UDP','protocol':'UDP','port':"
				"80}]},'status':{'loadBalancer':{'ingress':[{'ip':'10.0.1.1'}]}}}");
		put_gateway_slice(&w, "UDP", cases[i].udp_node);
		if (cases[i].proxy_node != NULL)
			put_gateway_slice(&w, "TCP", cases[i].proxy_node);
		CHECK_INT(balancer_addresses(&w.services, &(struct balancer_node){ 0 }, &w.arena,
					     &list),
			  1);
		CHECK_INT(list[0].rank, cases[i].want);
		commands = proxy_world_step(&w);
		CHECK_INT(strstr(commands, "10.0.1.1 . tcp . 80 : drop") != NULL,
			  cases[i].drops_tcp);
		CHECK_INT(strstr(commands, "tcp . 30080 : drop") != NULL, cases[i].drops_tcp);
		CHECK(strstr(commands, "udp . 80 : drop") == NULL);
		proxy_world_deinit(&w);
	}
}

TEST(balancer_addresses, ranks_of_this_node)
{
	static const struct {
		const char *service, *slice;
		enum election_rank want;
	} cases[] = {
		{ SERVICE("a", "10.0.1.1", "Cluster"), SLICE("a", "this", "true"),
		  ELECTION_PREFERRED },
		{ SERVICE("a", "10.0.1.1", "Cluster"), SLICE("a", "other", "true"),
		  ELECTION_POSSIBLE },
		{ SERVICE("a", "10.0.1.1", "Cluster"), SLICE("a", "this", "false"), ELECTION_NOT },
		{ SERVICE("a", "10.0.1.1", "Local"), SLICE("a", "this", "true"),
		  ELECTION_PREFERRED },
		{ SERVICE("a", "10.0.1.1", "Local"), SLICE("a", "other", "true"), ELECTION_NOT },
	};
	struct cidr reserved;

	CHECK(cidr_parse_network(BYTES_STR("10.0.1.0/24"), &reserved));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct balancer_node node = { 0 };
		struct election_address *list;
		struct proxy_world w;

		proxy_world_init(&w, "10.96.0.10");
		w.services.node = "this";
		proxy_world_put(&w, cases[i].service);
		proxy_world_put_slice(&w, cases[i].slice);
		CHECK_INT(balancer_addresses(&w.services, &node, &w.arena, &list), 1);
		CHECK_INT(list[0].rank, cases[i].want);
		node.excluded = true;
		balancer_addresses(&w.services, &node, &w.arena, &list);
		CHECK_INT(list[0].rank, ELECTION_NOT);
		node.reserved = &reserved;
		node.reserved_count = 1;
		CHECK_INT(balancer_addresses(&w.services, &node, &w.arena, &list), 0);
		proxy_world_step(&w);
		proxy_world_deinit(&w);
	}
}

TEST(balancer_addresses, a_node_that_reaches_no_endpoint_is_the_last_resort)
{
	struct election_address *list;
	struct proxy_world w;
	struct cidr pods;

	CHECK(cidr_parse_network(BYTES_STR("10.244.0.0/16"), &pods));
	proxy_world_init(&w, "10.96.0.10");
	w.services.node = "this";
	proxy_world_put(&w, SERVICE("a", "10.0.1.1", "Cluster"));
	proxy_world_put_slice(&w, SLICE("a", "other", "true"));
	CHECK(services_set_avoided(&w.services, &pods, 1));
	balancer_addresses(&w.services, &(struct balancer_node){ 0 }, &w.arena, &list);
	CHECK_INT(list[0].rank, ELECTION_LAST_RESORT);
	proxy_world_step(&w);
	proxy_world_deinit(&w);
}

TEST(balancer_addresses, a_node_without_a_master_is_the_last_resort)
{
	const struct balancer_node node = { .lacks_master = true };
	struct election_address *list;
	struct proxy_world w;

	proxy_world_init(&w, "10.96.0.10");
	w.services.node = "this";
	proxy_world_put(&w, SERVICE("a", "10.0.1.1", "Local"));
	proxy_world_put_slice(&w, SLICE("a", "this", "true"));
	proxy_world_put(&w, SERVICE("b", "10.0.1.2", "Local"));
	CHECK_INT(balancer_addresses(&w.services, &node, &w.arena, &list), 2);
	CHECK_INT(list[0].rank, ELECTION_LAST_RESORT);
	CHECK_INT(list[1].rank, ELECTION_NOT);
	proxy_world_deinit(&w);
}

TEST(balancer_addresses, a_node_asks_those_that_follow_it)
{
	static const uint8_t offered[] = { 3, 9, 7, 1, 8, 2 }, wanted[LINK_NODES_MAX] = { 8, 9, 1 };
	const struct ip own = { 4, { 10, 0, 0, 7 } };
	struct link_neighbours n = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(offered); i++)
		balancer_offer_neighbour(&n, &own, (struct ip){ 4, { 10, 0, 0, offered[i] } });
	for (size_t i = 0; i < LINK_NODES_MAX; i++)
		CHECK_INT(n.nodes[i].bytes[3], wanted[i]);
}
