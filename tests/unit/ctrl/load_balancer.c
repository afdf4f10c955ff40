/* SPDX-License-Identifier: Apache-2.0 */
/* ctrl/load_balancer/load_balancer.c: addresses of Services, from objects to a plan. */
#include "api/machinery/tripod/ingress_class.h"
#include "tests/unit/ctrl/world.h"

/* Objects are written with single quotes. */
#define POOL(name, more)                                                                           \
	"{'apiVersion':'tripod.io/v1','kind':'LoadBalancerPool','metadata':{'name':'" name         \
	"'},'spec':{" more "}}\n"
#define SMALL POOL("small", "'addresses':['10.9.0.1-10.9.0.2']")
#define SERVICE(name, meta, spec, status)                                                          \
	"{'apiVersion':'v1','kind':'Service','metadata':{'name':'" name                            \
	"','namespace':'a','uid':'u-" name "','creationTimestamp':'2026-01-01T00:00:0" meta        \
	"},'spec':{'type':'LoadBalancer','selector':{'app':'" name                                 \
	"'},'ports':[{'port':80,'protocol':'TCP'}]" spec "},'status':{'loadBalancer':{" status     \
	"}}}\n"
#define OURS      "'tripod.io/load-balancer'"
#define CLEANUP   "'service.kubernetes.io/load-balancer-cleanup'"
#define OWNED     ",'finalizers':[" OURS "," CLEANUP "]"
#define HAS(ip)   "'ingress':[{'ip':'" ip "','ipMode':'VIP'}]"
#define NOTE(...) ",'annotations':{" __VA_ARGS__ "}"
#define SHARED    "'metallb.io/allow-shared-ip':'k'"
/* Another port, so that the address can be shared. */
#define PORT_443 ",'ports':[{'port':443,'protocol':'TCP'}]"
#define GIVES(name, ip)                                                                            \
	"patch services/status a/" name " {'metadata':{'finalizers':[" OURS "," CLEANUP            \
	"]},'status':{'loadBalancer':{"                                                            \
	"'ingress':[{'ip':'" ip "','ipMode':'VIP'}]}}}\n  then Normal IPAllocated: Assigned IP "   \
	"['" ip "']\n"
#define MOVES(name, ip)                                                                            \
	"patch services/status a/" name " {'status':{'loadBalancer':{'ingress':[{'ip':'" ip        \
	"','ipMode':'VIP'}]}}}\n  then Normal IPAllocated: Assigned IP ['" ip "']\n"
#define RELEASES(name, more)                                                                       \
	"patch services/status a/" name                                                            \
	" {'metadata':{'$deleteFromPrimitiveList/finalizers':[" OURS "," CLEANUP "]}" more "}\n"
#define FAILS(name, why)                                                                           \
	"event Warning AllocationFailed Service/" name ": Failed to allocate IP for 'a/" name      \
	"': " why "\n"

#define NODES(more) POOL("nodes", "'nodeAddresses':true" more)
#define NODE(number, meta, ready, addresses)                                                       \
	"{'apiVersion':'v1','kind':'Node','metadata':{'name':'n" number "'" meta                   \
	"},'status':{'conditions':[{'type':'Ready','status':'" ready                               \
	"'}],'addresses':[{'type':'InternalIP','address':'10.0.0." number "'}" addresses "]}}\n"
#define NODE_1          NODE("1", "", "True", "")
#define NODE_2          NODE("2", "", "True", "")
#define INGRESS_NODE_1  NODE("1", ",'labels':{'" INGRESS_NODE_LABEL "':'true'}", "True", "")
#define PUBLIC          ",{'type':'ExternalIP','address':'192.0.2.1'}"
#define TCP(port)       "{'port':" #port ",'protocol':'TCP'}"
#define PORTS(list)     ",'ports':[" list "]"
#define HOLDS(ip, port) "'ingress':[{'ip':'" ip "','ipMode':'Proxy'" PORTS(TCP(port)) "}]"
#define GIVES_PORT(name, ip, port)                                                                 \
	"patch services/status a/" name " {'metadata':{'finalizers':[" OURS "," CLEANUP            \
	"]},'status':{'loadBalancer':{" HOLDS(                                                     \
		ip, port) "}}}\n  then Normal IPAllocated: Assigned IP ['" ip "']\n"
#define LACKS_PORT(name, port, why)                                                                \
	FAILS(name, "cannot assign port " #port "/TCP of the nodes: " why)
#define UNLISTED   "the LoadBalancerPool does not list it in spec.ports"
#define NEW_X      SERVICE("x", "0Z'", "", "")
#define CILIUM_KEY "'lbipam.cilium.io/sharing-key':'k'"
#define CILIUM_IN_B(namespaces)                                                                    \
	"{'apiVersion':'v1','kind':'Service','metadata':{'name':'z','namespace':'b'" OWNED NOTE(   \
		CILIUM_KEY ",'lbipam.cilium.io/sharing-cross-namespace':'" namespaces              \
			   "'") "},'spec':{'type':'LoadBalancer'" PORT_443                         \
				"},'status':{'loadBalancer':{" HAS("10.9.0.1") "}}}\n"

static const struct {
	const char *name, *objects, *want;
} cases[] = {
	{ "the lowest free address", SMALL SERVICE("x", "0Z'", "", ""), GIVES("x", "10.9.0.1") },
	{ "a Service keeps its address", SMALL SERVICE("x", "0Z'" OWNED, "", HAS("10.9.0.2")), "" },
	{ "that of Ingresses comes last",
	  POOL("one", "'addresses':['10.9.0.1']")
		  SERVICE("x", "0Z','labels':{'" INGRESS_SERVICE_LABEL "':'true'}", "", "")
			  SERVICE("y", "1Z'", "", ""),
	  FAILS("x", "no available IPs") GIVES("y", "10.9.0.1") },
	{ "without a pool other controllers serve it", SERVICE("x", "0Z'", "", ""),
	  "event Normal WaitingForLoadBalancer Service/x: there is no LoadBalancerPool; create "
	  "one, unless another controller serves this Service\n" },
	{ "one has done so", SERVICE("x", "0Z'", "", HAS("10.9.0.1")), "" },
	{ "a cloud is creating its load balancer",
	  SMALL SERVICE("x", "0Z','finalizers':[" CLEANUP "]", "", ""),
	  "event Normal WaitingForLoadBalancer Service/x: it gets no address of a LoadBalancerPool "
	  "while it has a cloud's finalizer service.kubernetes.io/load-balancer-cleanup\n" },
	{ "a Service of an earlier version",
	  SMALL SERVICE("x", "0Z','finalizers':[" OURS "]", "", HAS("10.9.0.2")),
	  "patch services/status a/x {'metadata':{'finalizers':[" CLEANUP
	  "]},'status':{'loadBalancer':{" HAS("10.9.0.2") "}}}\n" },
	{ "a typing error does not cost the address",
	  SMALL SERVICE("x", "0Z'" OWNED NOTE("'metallb.io/loadBalancerIPs':'10.9.0.'"), "",
			HAS("10.9.0.2")),
	  FAILS("x", "invalid IP '10.9.0.'") },
	{ "two addresses of one family",
	  SMALL SERVICE("x", "0Z'" OWNED NOTE("'metallb.io/loadBalancerIPs':'10.9.0.2,10.9.0.1'"),
			"", HAS("10.9.0.2")),
	  FAILS("x", "it requests two addresses of one IP family") },
	{ "a required family is missing",
	  SMALL SERVICE("x", "0Z'" OWNED,
			",'ipFamilyPolicy':'RequireDualStack','ipFamilies':['IPv4','IPv6']",
			HAS("10.9.0.2")),
	  FAILS("x", "it has no IPv6 address") },
	{ "a pool that does not exist",
	  SMALL SERVICE("x", "0Z'" NOTE("'metallb.io/address-pool':'smal'"), "", ""),
	  FAILS("x", "the LoadBalancerPool 'smal' does not exist or is for other Services") },
	{ "the namespace's own pool comes first",
	  SMALL POOL("team", "'addresses':['10.8.0.1'],'namespaces':['a']")
		  SERVICE("x", "0Z'", "", ""),
	  GIVES("x", "10.8.0.1") },
	{ "an address of another controller stays",
	  SMALL SERVICE("x", "0Z'", "", HAS("10.9.0.1")) SERVICE("y", "1Z'", "", ""),
	  GIVES("y", "10.9.0.2") },
	{ "another class", SMALL SERVICE("x", "0Z'", ",'loadBalancerClass':'metallb.io/x'", ""),
	  "" },
	{ "our class",
	  SMALL SERVICE("x", "0Z'", ",'loadBalancerClass':'tripod.io/load-balancer'", ""),
	  "patch services/status a/x {'metadata':{'finalizers':[" OURS
	  "]},'status':{'loadBalancer':{" HAS(
		  "10.9.0.1") "}}}\n  then Normal IPAllocated: Assigned IP ['10.9.0.1']\n" },
	{ "our class without a pool",
	  SERVICE("x", "0Z'", ",'loadBalancerClass':'tripod.io/load-balancer'", ""),
	  FAILS("x", "no LoadBalancerPool assigns addresses to this Service") },
	{ "loadBalancerIP", SMALL SERVICE("x", "0Z'", ",'loadBalancerIP':'10.9.0.2'", ""),
	  GIVES("x", "10.9.0.2") },
	{ "an annotation instead of loadBalancerIP",
	  SMALL SERVICE("x", "0Z'" NOTE("'metallb.universe.tf/loadBalancerIPs':'10.9.0.2'"), "",
			""),
	  GIVES("x", "10.9.0.2") },
	{ "a request is changed",
	  SMALL SERVICE("x", "0Z'" OWNED, ",'loadBalancerIP':'10.9.0.2'", HAS("10.9.0.1")),
	  MOVES("x", "10.9.0.2") },
	{ "an address outside of the pools",
	  SMALL SERVICE("x", "0Z'", ",'loadBalancerIP':'10.9.0.3'", ""),
	  FAILS("x", "cannot assign 10.9.0.3: no LoadBalancerPool for this Service contains it") },
	{ "text that is no address",
	  SMALL SERVICE("x", "0Z'" NOTE("'metallb.io/loadBalancerIPs':'web'"), "", ""),
	  FAILS("x", "invalid IP 'web'") },
	{ "an address of a node is not assigned",
	  SMALL SERVICE("x", "0Z'", "", "") "{'apiVersion':'v1','kind':'Node','metadata':{'name':'"
					    "n'},'status':{'addresses':[{"
					    "'type':'InternalIP','address':'10.9.0.1'}]}}\n",
	  GIVES("x", "10.9.0.2") },
	{ "the pool is exhausted",
	  SMALL SERVICE("x", "0Z'" OWNED, "", HAS("10.9.0.1"))
		  SERVICE("y", "1Z'" OWNED, "", HAS("10.9.0.2")) SERVICE("z", "2Z'", "", ""),
	  FAILS("z", "no available IPs") },
	{ "of two Services with one address the older keeps it",
	  SMALL SERVICE("y", "1Z'" OWNED, "", HAS("10.9.0.1"))
		  SERVICE("x", "0Z'" OWNED, "", HAS("10.9.0.1")),
	  MOVES("y", "10.9.0.2") },
	{ "other ports with the same key share an address",
	  SMALL SERVICE("x", "0Z'" OWNED NOTE(SHARED), "", HAS("10.9.0.1"))
		  SERVICE("y", "1Z'" NOTE(SHARED), PORT_443, ""),
	  GIVES("y", "10.9.0.1") },
	{ "the same port cannot be shared",
	  SMALL SERVICE("x", "0Z'" OWNED NOTE(SHARED), "", HAS("10.9.0.1"))
		  SERVICE("y", "1Z'" NOTE(SHARED), "", ""),
	  GIVES("y", "10.9.0.2") },
	{ "a requested address is shared within a namespace",
	  SMALL SERVICE("x", "0Z'" OWNED, "", HAS("10.9.0.1"))
		  SERVICE("y", "1Z'", PORT_443 ",'loadBalancerIP':'10.9.0.1'", ""),
	  GIVES("y", "10.9.0.1") },
	{ "policy Local with other pods cannot share",
	  SMALL SERVICE("x", "0Z'" OWNED, ",'externalTrafficPolicy':'Local'", HAS("10.9.0.1"))
		  SERVICE("y", "1Z'", PORT_443 ",'loadBalancerIP':'10.9.0.1'", ""),
	  FAILS("y", "cannot assign 10.9.0.1: with externalTrafficPolicy Local only Services with "
		     "the same selector can share an address") },
	{ "a pool for requests only",
	  POOL("a", "'addresses':['10.8.0.0/24'],'autoAssign':false")
		  SMALL SERVICE("x", "0Z'", "", "")
			  SERVICE("y", "1Z'" NOTE("'metallb.io/address-pool':'a'"), "", ""),
	  "2 in parallel:\n" GIVES("x", "10.9.0.1") GIVES("y", "10.8.0.1") },
	{ "pools for namespaces and labels",
	  POOL("a", "'addresses':['10.8.0.0/24'],'namespaces':['b']")
		  POOL("b", "'addresses':['10.7.0.0/24'],'serviceSelector':{'matchLabels':{'t':'x'"
			    "}}") SMALL SERVICE("x", "0Z'", "", "")
			  SERVICE("y", "1Z','labels':{'t':'x'}", "", ""),
	  "2 in parallel:\n" GIVES("x", "10.9.0.1") GIVES("y", "10.7.0.1") },
	{ "two families",
	  POOL("a", "'addresses':['10.8.0.1','2001:db8::/64']")
		  SERVICE("x", "0Z'", ",'ipFamilies':['IPv4','IPv6']", ""),
	  "patch services/status a/x {'metadata':{'finalizers':[" OURS "," CLEANUP "]},"
	  "'status':{'loadBalancer':{'ingress':[{'ip':'10.8.0.1','ipMode':'VIP'},{'ip':"
	  "'2001:db8::','ipMode':'VIP'}]}}}\n  then Normal IPAllocated: Assigned IP ['10.8.0.1' "
	  "'2001:db8::']\n" },
	{ "the last pool is deleted", SERVICE("x", "0Z'" OWNED, "", HAS("10.9.0.1")),
	  RELEASES("x", ",'status':{'loadBalancer':null}") },
	{ "a deleted Service",
	  SMALL SERVICE("x", "0Z','deletionTimestamp':'2026-01-02T00:00:00Z'" OWNED, "",
			HAS("10.9.0.1")),
	  RELEASES("x", ",'status':{'loadBalancer':null}") },
	{ "another type",
	  SMALL "{'apiVersion':'v1','kind':'Service','metadata':{'name':'x','namespace':'a'" OWNED
		"},'spec':{'type':'ClusterIP'}}\n",
	  RELEASES("x", "") },
	{ "Cilium's annotation",
	  SMALL SERVICE("x", "0Z'" NOTE("'lbipam.cilium.io/ips':'10.9.0.2'"), "", ""),
	  GIVES("x", "10.9.0.2") },
	{ "it takes no address away",
	  SMALL SERVICE("x", "0Z'" OWNED NOTE("'lbipam.cilium.io/ips':'10.8.0.2'"), "",
			HAS("10.9.0.1")),
	  FAILS("x", "Cilium's annotation does not replace an address; to move the Service, set "
		     "metallb.io/loadBalancerIPs") },
	{ "loadBalancerIP comes before it",
	  SMALL SERVICE("x", "0Z'" NOTE("'lbipam.cilium.io/ips':'10.9.0.1'"),
			",'loadBalancerIP':'10.9.0.2'", ""),
	  GIVES("x", "10.9.0.2") },
	{ "its former name",
	  SMALL SERVICE("x", "0Z'" NOTE("'io.cilium/lb-ipam-ips':'10.9.0.2'"), "", ""),
	  GIVES("x", "10.9.0.2") },
	{ "Cilium's key needs the consent of both namespaces",
	  SMALL CILIUM_IN_B("*") SERVICE("x", "0Z'" NOTE(CILIUM_KEY), "", ""),
	  GIVES("x", "10.9.0.2") },
	{ "both consent", SMALL CILIUM_IN_B("c, a") SERVICE("x", "0Z'" NOTE(SHARED), "", ""),
	  GIVES("x", "10.9.0.1") },
	{ "the addresses of ready nodes", NODES("") NODE_1 NODE("2", "", "False", "") NEW_X,
	  GIVES_PORT("x", "10.0.0.1", 80) },
	{ "the last node stays when it fails",
	  NODES("") NODE("1", "", "False", "") SERVICE("x", "0Z'" OWNED, "", HOLDS("10.0.0.1", 80)),
	  "" },
	{ "only ExternalIPs, each once",
	  NODES("") NODE_1 NODE("2", "", "True", PUBLIC) NODE("3", "", "True", PUBLIC) NEW_X,
	  GIVES_PORT("x", "192.0.2.1", 80) },
	{ "an excluded node",
	  NODES("") NODE("1",
			 ",'labels':{'node.kubernetes.io/exclude-from-external-load-balancers':''}",
			 "True", "") NEW_X,
	  FAILS("x", "no node that serves load balancers has an address of its IP family") },
	{ "policy Local lists nodes with endpoints",
	  NODES("") NODE_1 NODE_2 SERVICE("x", "0Z'", ",'externalTrafficPolicy':'Local'",
					  "") "{'apiVersion':'discovery.k8s.io/"
					      "v1','kind':'EndpointSlice','metadata':{'name':'s','"
					      "namespace':'a','labels':{'kubernetes.io/"
					      "service-name':'x'}},'endpoints':[{'nodeName':'n1','"
					      "conditions':{'ready':false}},{'nodeName':'n2'}]}\n",
	  GIVES_PORT("x", "10.0.0.2", 80) },
	{ "an older Service cannot take a port away",
	  NODES("") NODE_1 NEW_X SERVICE("y", "1Z'" OWNED, "", HOLDS("10.0.0.1", 80)),
	  LACKS_PORT("x", 80, "another Service has it") },
	{ "SSH is refused, and other ports stay",
	  NODES("") NODE_1 SERVICE("x", "0Z'" OWNED, PORTS(TCP(22) "," TCP(80)),
				   HOLDS("10.0.0.1", 80)),
	  LACKS_PORT("x", 22, UNLISTED) },
	{ "an ephemeral port", NODES("") NODE_1 SERVICE("x", "0Z'", PORTS(TCP(40000)), ""),
	  LACKS_PORT("x", 40000, UNLISTED) },
	{ "a listed port",
	  NODES(",'ports':['20-22']") NODE_1 SERVICE("x", "0Z'", PORTS(TCP(22)), ""),
	  GIVES_PORT("x", "10.0.0.1", 22) },
	{ "a list replaces the default", NODES(",'ports':['22']") NODE_1 NEW_X,
	  LACKS_PORT("x", 80, UNLISTED) },
	{ "no list opens a port of Tripod",
	  NODES(",'ports':['1-65535']") NODE_1 SERVICE("x", "0Z'", PORTS(TCP(6443)), ""),
	  LACKS_PORT("x", 6443, "Tripod uses it") },
	{ "a port of Ingress", NODES("") INGRESS_NODE_1 NEW_X,
	  LACKS_PORT("x", 80,
		     "the nodes serve Ingress; use an Ingress or a Gateway, or set ingressHTTP and "
		     "ingressHTTPS to 0") },
	{ "a node without Ingress", NODES("") INGRESS_NODE_1 NODE_2 NEW_X,
	  GIVES_PORT("x", "10.0.0.2", 80) },
	{ "a Gateway shares it",
	  NODES("")
		  INGRESS_NODE_1 SERVICE("x", "0Z','labels':{'tripod.io/gateway':'true'}", "", ""),
	  GIVES_PORT("x", "10.0.0.1", 80) },
	{ "nodes for another namespace", NODES(",'namespaces':['b']") NODE_1 NEW_X,
	  FAILS("x", "no LoadBalancerPool assigns addresses to this Service") },
	{ "a full pool does not overflow to the nodes",
	  NODES("") NODE_1 POOL("one", "'addresses':['10.9.0.1']")
		  NEW_X SERVICE("y", "1Z'" OWNED, "", HAS("10.9.0.1")),
	  FAILS("x", "no available IPs") },
	{ "a new pool takes no Service from the nodes",
	  NODES("") NODE_1 SMALL SERVICE("x", "0Z'" OWNED, "", HOLDS("10.0.0.1", 80)), "" },
	{ "a request for a node's address",
	  NODES("") NODE_1 SMALL SERVICE("x", "0Z'", ",'loadBalancerIP':'10.0.0.1'", ""),
	  GIVES_PORT("x", "10.0.0.1", 80) },
};

static const char *exchange_quotes(struct arena *a, const char *text, char from, char to)
{
	char *copy = arena_strdup(a, text);

	for (char *c = copy; *c != '\0'; c++)
		if (*c == from)
			*c = to;
	return copy;
}

TEST(load_balancer, plans)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		const char *got;

		world_init(&w);
		got = world_plan(&w, &load_balancer_controller,
				 exchange_quotes(&w.arena, cases[i].objects, '\'', '"'), "",
				 "services", "");
		got = exchange_quotes(&w.arena, got, '"', '\'');
		if (strcmp(got, cases[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s:\n%s\nwant\n%s", cases[i].name, got,
				  cases[i].want);
		world_deinit(&w);
	}
}

TEST(load_balancer, a_service_that_is_set_aside_keeps_its_address_from_others)
{
	static const char objects[] = SMALL SERVICE("x", "0Z','finalizers':[" OURS "]", "",
						    HAS("10.9.0.1")) SERVICE("y", "1Z'", "", "");
	struct world w;
	const char *got;

	world_init(&w);
	world_set_aside(load_balancer_controller.name, "services", "a", "x");
	got = world_plan(&w, &load_balancer_controller,
			 exchange_quotes(&w.arena, objects, '\'', '"'), "", "services", "");
	CHECK_STR(exchange_quotes(&w.arena, got, '"', '\''), GIVES("y", "10.9.0.2"));
	world_deinit(&w);
}

TEST(load_balancer, a_service_that_is_set_aside_keeps_its_ports_of_the_nodes)
{
	static const char objects[] =
		NODES("") NODE_1 NEW_X SERVICE("y", "1Z'" OWNED, "", HOLDS("10.0.0.1", 80));
	struct world w;
	const char *got;

	world_init(&w);
	world_set_aside(load_balancer_controller.name, "services", "a", "y");
	got = world_plan(&w, &load_balancer_controller,
			 exchange_quotes(&w.arena, objects, '\'', '"'), "", "services", "");
	CHECK_STR(exchange_quotes(&w.arena, got, '"', '\''),
		  LACKS_PORT("x", 80, "another Service has it"));
	world_deinit(&w);
}
