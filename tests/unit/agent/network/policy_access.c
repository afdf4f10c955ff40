/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/policy/policy_access*.c and policy_ports.c: what a pod of a namespace could reach. */
#include "agent/network/policy/policy_access_impl.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define POLICY(ns, spec)    "{'metadata':{'namespace':'" ns "','name':'p'},'spec':{" spec "}}"
#define SHOP(rules)         POLICY("shop", "'podSelector':{},'ingress':[" rules "]")
#define TEAM(rules)         POLICY("team", "'podSelector':{},'policyTypes':['Egress'],'egress':[" rules "]")
#define SPACE(name)         "'namespaceSelector':{'matchLabels':{'n':'" name "'}}"
#define BLOCK(cidr, except) "{'ipBlock':{'cidr':'" cidr "','except':[" except "]}}"
#define ALL                 "1-65535"

#define OWN_POD  "10.1.0.5"
#define SHOP_POD "10.1.0.6"
#define SHOP_IP  "10.96.0.6"
#define NODE     "192.0.2.1"
#define OUTSIDE  "198.51.100.7"

struct cluster {
	struct arena a;
	struct node_rows nodes;
	struct policy_rows rows;
	struct services services;
};

static void put(struct cluster *c, enum policy_kind kind, const char *text)
{
	const struct value v = proxy_world_json(&c->a, text);

	(void)policy_rows_put(&c->rows, kind, &v);
}

static void put_pod(struct cluster *c, const char *ns, const char *name, const char *ip,
		    const char *spec)
{
	put(c, POLICY_PODS,
	    arena_printf(
		    &c->a,
		    "{'metadata':{'namespace':'%s','name':'%s','labels':{'app':'web'}},'spec':{%s"
		    "'containers':[{'ports':[{'name':'http','containerPort':8080}]}]},"
		    "'status':{'podIPs':[{'ip':'%s'}]}}",
		    ns, name, spec, ip));
}

static void put_service(struct cluster *c, const char *ns, const char *spec, const char *endpoint)
{
	struct value v = proxy_world_json(
		&c->a, arena_printf(&c->a,
				    "{'metadata':{'namespace':'%s','name':'web'},'spec':{%s,"
				    "'ports':[{'port':80,'protocol':'TCP'}]}}",
				    ns, spec));

	services_put(&c->services, &v);
	v = proxy_world_json(
		&c->a, arena_printf(&c->a,
				    "{'metadata':{'namespace':'%s','name':'web','labels':{"
				    "'kubernetes.io/service-name':'web'}},'addressType':'IPv4',"
				    "'ports':[{'port':8080,'protocol':'TCP'}],"
				    "'endpoints':[{'addresses':['%s']}]}",
				    ns, endpoint));
	(void)services_put_slice(&c->services, &v);
}

static void begin_cluster(struct cluster *c)
{
	static const char *const names[] = { "kube-system", "shop", "team" };
	struct value node;

	*c = (struct cluster){ .rows = { .site = { &c->nodes, "n" },
					 .ingress_ports = { 80, 443 } } };
	node = proxy_world_json(
		&c->a, "{'metadata':{'name':'n'},'spec':{'podCIDRs':['10.1.0.0/24','fd00::/64']},"
		       "'status':{'addresses':[{'type':'InternalIP','address':'" NODE "'}]}}");
	(void)node_rows_put(&c->nodes, &node);
	CHECK(cidr_parse(BYTES_STR("10.96.0.0/16"), &c->rows.site.services[0]));
	services_init(&c->services, "n");
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		put(c, POLICY_NAMESPACES,
		    arena_printf(&c->a, "{'metadata':{'name':'%s','labels':{'n':'%s'}}}", names[i],
				 names[i]));
	put_pod(c, "team", "web", OWN_POD, "");
	put_pod(c, "shop", "web", SHOP_POD, "");
	put_pod(c, "shop", "six", "fd00::6", "");
	put_service(c, "shop",
		    "'selector':{'app':'web'},'clusterIPs':['" SHOP_IP "'],'clusterIP':'" SHOP_IP
		    "'",
		    SHOP_POD);
}

static void end_cluster(struct cluster *c)
{
	services_deinit(&c->services);
	policy_rows_deinit(&c->rows);
	node_rows_deinit(&c->nodes);
	arena_deinit(&c->a);
}

/* As HAProxy: the value of the longest key with which the text begins. */
static const char *find_longest(struct arena *a, const char *map, const char *text)
{
	const char *value = "none";
	size_t longest = 0;

	for (const char *line = map; *line != '\0'; line = strchr(line, '\n') + 1) {
		const size_t len = strcspn(line, " ");

		if (strncmp(line, text, len) != 0 || len < longest)
			continue;
		CHECK(len > longest);
		longest = len;
		value = arena_strndup(a, line + len + 1, strcspn(line + len + 1, "\n"));
	}
	return value;
}

/* As targets.lua, in a map for the namespace team. */
static const char *find_ports(struct cluster *c, const char *ns, const char *address)
{
	struct policy_access *x = policy_access_new(&c->rows, &c->services);
	char key[2 + 128 + 1] = "|4";
	scoped_buf map = { 0 };
	const char *ports;
	struct ip ip;

	policy_access_write_map(x, (const char *const[]){ "team" }, 1, &map);
	policy_access_free(x);
	buf_add_byte(&map, '\0');
	CHECK(ip_parse(BYTES_STR(address), &ip));
	key[1] = ip_is_v6(&ip) ? '6' : '4';
	for (unsigned i = 0; i < ip_bits(&ip); i++)
		key[2 + i] = (ip.bytes[i / 8] & 0x80 >> i % 8) != 0 ? '1' : '0';
	ports = find_longest(&c->a, (const char *)map.data, arena_printf(&c->a, "%s%s", ns, key));
	if (strcmp(ports, "*") == 0)
		ports = find_longest(&c->a, (const char *)map.data,
				     arena_printf(&c->a, "*%s", key));
	return ports;
}

TEST(policy_access, the_map_has_the_ports_that_a_pod_could_reach)
{
	static const struct {
		const char *policy, *address, *ports;
	} table[] = {
		/* Rules of the target. */
		{ SHOP(""), SHOP_POD, "-" },
		{ SHOP(""), "fd00::6", "-" },
		{ SHOP(""), SHOP_IP, "-" },
		{ SHOP(""), OWN_POD, ALL },
		{ SHOP(""), OUTSIDE, ALL },
		{ SHOP(""), NODE, ALL },
		{ SHOP("{}"), SHOP_POD, ALL },
		{ SHOP("{}"), SHOP_IP, "80-80" },
		{ SHOP("{'from':[{" SPACE("kube-system") "}]}"), SHOP_POD, "-" },
		{ SHOP("{'from':[{'podSelector':{}}]}"), SHOP_POD, "-" },
		{ SHOP("{'from':[{" SPACE("team") ",'podSelector':{'matchLabels':{'a':'b'}}}]}"),
		  SHOP_POD, ALL },
		{ SHOP("{'from':[{'namespaceSelector':{'matchExpressions':[{'key':'n','operator':"
		       "'NotIn','values':['team']}]}}]}"),
		  SHOP_POD, "-" },
		{ SHOP("{'ports':[{'port':'http'},{'port':1,'endPort':9},{'port':53,'protocol':'"
		       "UDP'}]}"),
		  SHOP_POD, "1-9,8080-8080" },
		{ SHOP("{'ports':[{'port':80}]}"), SHOP_IP, "-" },
		{ SHOP("{'from':[" BLOCK("10.1.0.0/16", "") "]}"), SHOP_POD, ALL },
		{ SHOP("{'from':[" BLOCK("0.0.0.0/0", "'10.0.0.0/8'") "]}"), SHOP_POD, "-" },
		{ SHOP("{'from':[" BLOCK("10.1.0.1/32", "") "]}"), SHOP_POD, "-" },
		{ POLICY("shop", "'podSelector':{'matchLabels':{'app':'db'}}"), SHOP_POD, ALL },
		{ POLICY("team", "'podSelector':{}"), OWN_POD, ALL },
		/* Addresses of the cluster that belong to nothing known. */
		{ SHOP("{}"), "10.1.0.7", "-" },
		{ SHOP("{}"), "10.1.0.1", "-" },
		{ SHOP("{}"), "10.96.0.7", "-" },
		/* Rules of the source. */
		{ TEAM(""), SHOP_POD, "-" },
		{ TEAM(""), OUTSIDE, "-" },
		{ TEAM(""), NODE, "-" },
		{ TEAM(""), OWN_POD, ALL },
		{ TEAM("{}"), OUTSIDE, ALL },
		{ TEAM("{}"), "10.1.0.7", "-" },
		{ TEAM("{'ports':[{'port':443}]}"), "2001:db8::1", "443-443" },
		{ TEAM("{'to':[{" SPACE("shop") "}],'ports':[{'port':'http'}]}"), SHOP_IP,
		  "80-80" },
		{ TEAM("{'to':[{" SPACE("shop") ",'podSelector':{'matchLabels':{'app':'db'}}}]}"),
		  SHOP_POD, "-" },
		{ TEAM("{'to':[" BLOCK("0.0.0.0/0", "'198.51.100.0/24'") "]}"), OUTSIDE, "-" },
		{ TEAM("{'to':[" BLOCK("0.0.0.0/0", "'198.51.100.0/24'") "]}"), "203.0.113.1",
		  ALL },
		{ TEAM("{'to':[" BLOCK("0.0.0.0/0", "'198.51.100.0/24'") "]},{'to':[" BLOCK(
			  "198.0.0.0/8", "") "],'ports':[{'port':80}]}"),
		  OUTSIDE, "80-80" },
		{ TEAM("{'to':[" BLOCK("10.1.0.0/25", "") "," BLOCK(SHOP_POD "/32", "") "]}"),
		  "10.1.0.7", "-" },
		{ TEAM("{'to':[{" SPACE("kube-system") "}]}"), NODE, "80-80,443-443" },
		{ TEAM("{'to':[{" SPACE("kube-system") "}],'ports':[{'port':8443}]}"), NODE,
		  "443-443" },
		/* A pod with other labels would be free. */
		{ POLICY("team",
			 "'podSelector':{'matchLabels':{'app':'web'}},'policyTypes':['Egress']"),
		  OUTSIDE, ALL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct cluster c;
		const char *ports;

		begin_cluster(&c);
		put(&c, POLICY_POLICIES, table[i].policy);
		ports = find_ports(&c, "team", table[i].address);
		if (strcmp(ports, table[i].ports) != 0)
			test_fail(__FILE__, __LINE__, "%zu: %s has %s, want %s", i,
				  table[i].address, ports, table[i].ports);
		CHECK_STR(find_ports(&c, "tea", table[i].address), "none");
		end_cluster(&c);
	}
}

TEST(policy_access, a_policy_that_cannot_be_read_closes_its_namespace)
{
	struct cluster c;

	begin_cluster(&c);
	policy_rows_put_undecodable(&c.rows, "shop", "p");
	CHECK_STR(find_ports(&c, "team", SHOP_POD), "-");
	policy_rows_put_undecodable(&c.rows, "team", "p");
	CHECK_STR(find_ports(&c, "team", OUTSIDE), "-");
	end_cluster(&c);
}

TEST(policy_access, a_service_has_the_ports_of_the_pods_behind_it_in_any_namespace)
{
	struct cluster c;

	begin_cluster(&c);
	put_service(&c, "third", "'clusterIP':'10.96.0.5','clusterIPs':['10.96.0.5']", SHOP_POD);
	put(&c, POLICY_POLICIES, SHOP("{'from':[{" SPACE("team") "}]}"));
	CHECK_STR(find_ports(&c, "team", "10.96.0.5"), "80-80");
	put(&c, POLICY_POLICIES,
	    SHOP("{'from':[{'namespaceSelector':{'matchExpressions':[{'key':'n','operator':"
		 "'NotIn','values':['team']}]}}]}"));
	CHECK_STR(find_ports(&c, "team", "10.96.0.5"), "-");
	end_cluster(&c);
}

TEST(policy_access, an_endpoint_gets_requests_if_its_namespace_reaches_it)
{
	static const char selector[] = "'selector':{'a':'b'},'clusterIP':'10.96.0.5'",
			  by_hand[] = "'clusterIP':'10.96.0.5'";
	static const struct {
		const char *policy, *spec, *address;
		bool has;
	} table[] = {
		{ SHOP(""), by_hand, SHOP_POD, false },
		{ SHOP(""), selector, SHOP_POD, false },
		{ SHOP("{'from':[{" SPACE("team") "}]}"), by_hand, SHOP_POD, true },
		{ SHOP(""), selector, SHOP_IP, false },
		{ SHOP(""), selector, "10.1.0.1", false },
		{ SHOP(""), by_hand, "10.1.0.7", false },
		{ SHOP(""), selector, "10.1.0.7", true }, /* Its pod has not arrived yet. */
		{ SHOP(""), by_hand, OUTSIDE, true },
		{ TEAM(""), by_hand, OUTSIDE, false },
		{ TEAM(""), selector, OUTSIDE, false },
		{ TEAM(""), selector, OWN_POD, true },
		{ TEAM(""), selector, NODE, true }, /* Its own pod with hostNetwork. */
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct policy_access *x;
		struct cluster c;
		struct ip ip;

		begin_cluster(&c);
		put_pod(&c, "team", "host", NODE, "'hostNetwork':true,");
		put_service(&c, "team", table[i].spec, table[i].address);
		put(&c, POLICY_POLICIES, table[i].policy);
		CHECK(ip_parse(BYTES_STR(table[i].address), &ip));
		x = policy_access_new(&c.rows, &c.services);
		if (policy_access_has_endpoint(x, services_get(&c.services, BYTES_STR("team/web")),
					       &ip, 8080) != table[i].has)
			test_fail(__FILE__, __LINE__, "%zu: want %d", i, table[i].has);
		policy_access_free(x);
		end_cluster(&c);
	}
}

static const char *list_pods_at(struct cluster *c, const char *address)
{
	const char *text = "";
	struct ip ip;

	CHECK(ip_parse(BYTES_STR(address), &ip));
	for (const struct policy_address *at = map_get(&c->rows.by_address, ip_bytes(&ip));
	     at != NULL; at = at->next)
		text = arena_printf(&c->a, "%s%s ", text, at->pod->key);
	return text;
}

TEST(policy_rows, pods_are_found_by_their_present_addresses)
{
	struct cluster c;
	struct ip ip;

	begin_cluster(&c);
	put_pod(&c, "team", "next", SHOP_POD, "");
	put_pod(&c, "team", "last", SHOP_POD, "");
	CHECK(policy_rows_remove(&c.rows, POLICY_PODS, BYTES_STR("team/next")));
	CHECK_STR(list_pods_at(&c, SHOP_POD), "team/last shop/web ");
	put_pod(&c, "team", "last", "10.1.0.7", "");
	CHECK_STR(list_pods_at(&c, SHOP_POD), "shop/web ");
	CHECK(ip_parse(BYTES_STR("10.1.0.8"), &ip));
	policy_rows_set_local(&c.rows, "team", "a", "1", NULL, &ip, 1);
	put_pod(&c, "team", "a", "10.1.0.9", "");
	CHECK_STR(list_pods_at(&c, "10.1.0.8"), "team/a/1 ");
	policy_rows_set_local(&c.rows, "shop", "b", "2", NULL, &ip, 1);
	CHECK_STR(list_pods_at(&c, "10.1.0.8"), "shop/b ");
	policy_rows_set_local(&c.rows, "shop", "b", "2", NULL, NULL, 0);
	policy_rows_mark(&c.rows, POLICY_PODS);
	CHECK(policy_rows_sweep(&c.rows, POLICY_PODS));
	CHECK_INT(c.rows.by_address.count, 0);
	end_cluster(&c);
}

TEST(policy_access, an_endpoint_of_its_own_namespace_needs_no_policies)
{
	struct policy_access *x;
	struct cluster c;
	struct ip ip;

	begin_cluster(&c);
	put(&c, POLICY_POLICIES, SHOP(""));
	CHECK(ip_parse(BYTES_STR(SHOP_POD), &ip));
	x = policy_access_new(&c.rows, &c.services);
	CHECK(policy_access_has_endpoint(x, services_get(&c.services, BYTES_STR("shop/web")), &ip,
					 8080));
	CHECK(!x->is_read && x->spaces.count == 0);
	policy_access_free(x);
	end_cluster(&c);
}

TEST(policy_access, costly_policies_close_only_their_own_namespace)
{
	scoped_buf text = { 0 };
	struct cluster c;

	begin_cluster(&c);
	buf_add_str(&text, "{'metadata':{'namespace':'big','name':'p'},'spec':{'podSelector':{},"
			   "'ingress':[{'from':[{'namespaceSelector':{}}");
	for (int i = 0; i < 20000; i++)
		buf_add_str(&text, ",{'podSelector':{}}");
	buf_printf(&text, "]}]}}%c", 0);
	put(&c, POLICY_POLICIES, (const char *)text.data);
	for (int i = 0; i < 2000; i++)
		put_pod(&c, "big", arena_printf(&c.a, "p%d", i),
			arena_printf(&c.a, "10.0.%d.%d", i / 250, i % 250), "");
	CHECK_STR(find_ports(&c, "team", "10.0.7.249"), "-");
	CHECK_STR(find_ports(&c, "team", SHOP_IP), "80-80");
	end_cluster(&c);
}

TEST(policy_ports, ranges_are_merged_and_intersected)
{
	struct policy_ports a = { 0 }, b = { 0 }, both;
	scoped_buf text = { 0 };

	policy_ports_add(&a, 30, 39);
	policy_ports_add(&a, 10, 19);
	policy_ports_add(&a, 50, 65535);
	policy_ports_add(&a, 20, 29);
	policy_ports_add(&b, 1, 10);
	policy_ports_add(&b, 35, 60);
	both = policy_ports_intersect(&a, &b);
	policy_ports_write(&both, &text);
	CHECK(bytes_eq_str(buf_bytes(&text), "10-10,35-39,50-60"));
	CHECK_INT(a.count, 2);
	for (uint16_t port = 100; port < 200; port += 2)
		policy_ports_add(&b, port, port);
	CHECK(b.count == POLICY_PORT_RANGES && !policy_ports_has(&b, 198));
}
