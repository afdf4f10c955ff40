/* SPDX-License-Identifier: Apache-2.0 */
/* The address that Ingresses get from a LoadBalancerPool, with all controllers. */
#include "api/machinery/tripod/ingress_class.h"
#include "tests/unit/ctrl/world.h"

#define NODE_ADDRESS "[{\"ip\":\"10.0.0.1\"}]"
#define LAST_ADDRESS "[{\"ip\":\"10.9.0.2\"}]"
#define RANGE        "'addresses':['10.9.0.1-10.9.0.2']"

static void put_node(struct world *w, int number, const char *ports, const char *more_addresses)
{
	world_put(w,
		  "{'apiVersion':'v1','kind':'Node','metadata':{'name':'n%d','labels':{"
		  "'" INGRESS_NODE_LABEL "':'true','" INGRESS_PORTS_LABEL "':'%s'}},"
		  "'status':{'conditions':[{'type':'Ready','status':'True'}],"
		  "'addresses':[{'type':'InternalIP','address':'10.0.0.%d'}%s]}}",
		  number, ports, number, more_addresses);
}

static void put_pool(struct world *w, const char *spec)
{
	world_put(w,
		  "{'apiVersion':'tripod.io/v1','kind':'LoadBalancerPool','metadata':{'name':'p'},"
		  "'spec':{%s}}",
		  spec);
}

static void put_ingress(struct world *w, const char *class)
{
	world_put(w,
		  "{'apiVersion':'networking.k8s.io/v1','kind':'Ingress','metadata':{'name':'i',"
		  "'namespace':'n'},'spec':{'ingressClassName':'%s'}}",
		  class);
	world_run(w, 2000);
}

static const char *get_addresses(struct world *w)
{
	return world_field(w, "ingresses.networking.k8s.io", "n", "i",
			   "status.loadBalancer.ingress");
}

static bool has_service(struct world *w)
{
	return world_field(w, "services", INGRESS_SERVICE_NAMESPACE, INGRESS_SERVICE_NAME,
			   "spec.type")[0] != '\0';
}

static const char *get_slice(struct world *w, const char *path)
{
	return world_field(w, "endpointslices.discovery.k8s.io", INGRESS_SERVICE_NAMESPACE,
			   INGRESS_SLICE_NAME(false), path);
}

TEST(ingress_service, the_last_address_of_a_pool_leads_to_the_ports_of_the_nodes)
{
	struct world w;

	world_start(&w);
	put_node(&w, 1, "0-8443", "");
	put_node(&w, 2, "80-443", "");
	put_pool(&w, RANGE);
	put_ingress(&w, "tripod");
	CHECK_STR(get_addresses(&w), LAST_ADDRESS);
	CHECK(strstr(get_slice(&w, "ports"), "8443") != NULL);
	CHECK(strstr(get_slice(&w, "ports"), "\"http\"") == NULL);
	CHECK(strstr(get_slice(&w, "endpoints"), "10.0.0.1") != NULL);
	CHECK(strstr(get_slice(&w, "endpoints"), "10.0.0.2") == NULL);
	put_ingress(&w, "nginx");
	CHECK(!has_service(&w));
	world_deinit(&w);
}

TEST(ingress_service, the_nodes_remain_if_no_address_fits)
{
	static const struct {
		const char *pool, *ports, *more_addresses, *want;
	} cases[] = {
		{ "'nodeAddresses':true", "80-443", "", NODE_ADDRESS },
		{ RANGE ",'autoAssign':false", "80-443", "", NODE_ADDRESS },
		{ RANGE ",'namespaces':['n']", "80-443", "", NODE_ADDRESS },
		{ "'addresses':['fd00::1']", "80-443", "", NODE_ADDRESS },
		{ "'addresses':['10.9.0.7']", "80-443", "", NODE_ADDRESS }, /* It is requested. */
		{ RANGE, "80-65536", "", NODE_ADDRESS },
		{ RANGE, "80-443", ",{'type':'ExternalIP','address':'192.0.2.1'}",
		  "[{\"ip\":\"192.0.2.1\"}]" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;

		world_start(&w);
		put_node(&w, 1, cases[i].ports, cases[i].more_addresses);
		world_put(&w,
			  "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s','namespace':"
			  "'n'},'spec':{'type':'LoadBalancer','loadBalancerIP':'10.9.0.7'}}");
		put_pool(&w, cases[i].pool);
		put_ingress(&w, "tripod");
		CHECK_STR(get_addresses(&w), cases[i].want);
		CHECK(!has_service(&w));
		world_deinit(&w);
	}
}

TEST(ingress_service, a_service_that_waits_gets_the_only_address)
{
	struct world w;

	world_start(&w);
	put_node(&w, 1, "80-443", "");
	world_put(&w, "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s','namespace':"
		      "'n'},'spec':{'type':'LoadBalancer'}}");
	put_ingress(&w, "tripod");
	put_pool(&w, "'addresses':['10.9.0.2']");
	world_run(&w, 2000);
	CHECK_STR(get_addresses(&w), NODE_ADDRESS);
	CHECK(!has_service(&w));
	world_deinit(&w);
}
