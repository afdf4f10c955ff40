/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/policy_*.c: the nftables rules for this node's pods. */
#include "agent/network/policy/policy_scope.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define POLICY(spec) "{'metadata':{'namespace':'a','name':'p'},'spec':{" spec "}}"

static void put(struct policy_rows *r, enum policy_kind kind, const char *text)
{
	scoped_arena a = { 0 };
	struct value v;

	v = proxy_world_json(&a, text);
	(void)policy_rows_put(r, kind, &v);
}

static void put_pod(struct policy_rows *r, const char *ns, const char *name, const char *ip,
		    const char *app)
{
	scoped_arena a = { 0 };

	put(r, POLICY_PODS,
	    arena_printf(&a,
			 "{'metadata':{'namespace':'%s','name':'%s','uid':'%s','labels':{'app':'%s'"
			 "}},'spec':{'containers':[{'ports':[{'name':'web','containerPort':8%s}]}]}"
			 ",'status':{'phase':'Running','podIP':'%s'}}",
			 ns, name, name, app, strrchr(ip, '.') + 1, ip));
}

/* `more` is a second address; NULL = none. */
static void set_local(struct policy_rows *r, const char *name, const char *uid,
		      const struct value *pod, const char *address, const char *more)
{
	struct ip ips[2];
	size_t count = 0;

	if (address != NULL)
		CHECK(ip_parse(BYTES_STR(address), &ips[count++]));
	if (more != NULL)
		CHECK(ip_parse(BYTES_STR(more), &ips[count++]));
	policy_rows_set_local(r, "a", name, uid, pod, ips, count);
}

/* Namespace a: web (on this node), db. Namespace b: another db, and a terminated pod. */
static void world(struct policy_rows *r)
{
	*r = (struct policy_rows){ 0 };
	put(r, POLICY_NAMESPACES, "{'metadata':{'name':'a','labels':{'team':'x'}}}");
	put(r, POLICY_NAMESPACES, "{'metadata':{'name':'b','labels':{'team':'y'}}}");
	put_pod(r, "a", "web", "10.1.0.1", "web");
	put_pod(r, "a", "db", "10.2.0.2", "db");
	put_pod(r, "b", "db", "10.2.0.3", "db");
	put(r, POLICY_PODS,
	    "{'metadata':{'namespace':'b','name':'old','labels':{'app':'db'}},'status':{'phase':"
	    "'Failed','podIP':'10.2.0.4'}}");
	set_local(r, "web", "web", NULL, "10.1.0.1", NULL);
}

static const char *rules_of_family(struct policy_rows *r, bool v6, struct arena *a)
{
	scoped_buf out = { 0 };
	char *text;

	policy_rules(r, v6, &out, NULL);
	text = arena_strndup(a, (const char *)out.data, out.len);
	for (char *c = text; *c != '\0'; c++)
		if (*c == '\n')
			*c = ' ';
	return text;
}

static const char *rules_of(struct policy_rows *r, struct arena *a)
{
	return rules_of_family(r, false, a);
}

TEST(policy, rules)
{
	static const struct {
		const char *policy;
		const char *want[4]; /* Expected parts of the text. */
	} table[] = {
		/* Only the pod itself. */
		{ POLICY("'podSelector':{},'policyTypes':['Ingress']"),
		  { "chain in_policy0 { } chain in0 { ip saddr 10.1.0.1 accept jump in_policy0 "
		    "drop }",
		    "elements = { 10.1.0.1 : goto in0 }", "ip daddr vmap @to_pod" } },
		{ POLICY("'podSelector':{'matchLabels':{'app':'web'}},'ingress':[{}]"),
		  { "chain in_policy0 { accept }" } },
		/* Pods of the policy's namespace; pods of other namespaces, by both selectors. */
		{ POLICY("'podSelector':{},'ingress':[{'from':[{'podSelector':{'matchLabels':{"
			 "'app':'db'}}}]}]"),
		  { "set s0 { type ipv4_addr elements = { 10.2.0.2 } }", "ip saddr @s0 accept" } },
		{ POLICY("'podSelector':{},'ingress':[{'from':[{'namespaceSelector':{'matchLabels'"
			 ":{'team':'y'}},'podSelector':{'matchLabels':{'app':'db'}}}]}]"),
		  { "elements = { 10.2.0.3 }" } },
		{ POLICY("'podSelector':{},'ingress':[{'from':[{'namespaceSelector':{}}]}]"),
		  { "elements = { 10.2.0.2, 10.1.0.1, 10.2.0.3 }" } },
		{ POLICY("'podSelector':{},'ingress':[{'from':[{'podSelector':{'matchLabels':{"
			 "'app':'none'}}}]}]"),
		  { "chain in_policy0 { }" } },
		/* Numbers, ranges, named ports of the pod, whole protocols. */
		{ POLICY("'podSelector':{},'ingress':[{'ports':[{'port':80},{'protocol':'UDP',"
			 "'port':1000,'endPort':2000},{'port':'web'},{'port':'other'},{'protocol':"
			 "'SCTP'}]}]"),
		  { "elements = { 10.1.0.1 . 81 }",
		    "{ tcp dport 80 accept ip daddr . tcp dport @s0 accept udp dport 1000-2000 "
		    "accept meta l4proto sctp accept }" } },
		{ POLICY("'podSelector':{},'ingress':[{'ports':[{'port':90},{'port':80,'endPort':"
			 "85},{'port':82,'endPort':88},{'port':83}]}]"),
		  { "flags interval elements = { 80-88, 90 }", "{ tcp dport @s0 accept }" } },
		/* IP blocks. */
		{ POLICY("'podSelector':{},'ingress':[{'from':[{'ipBlock':{'cidr':'10.0.0.0/8',"
			 "'except':['10.1.0.0/16','10.2.0.0/16']}},{'ipBlock':{'cidr':'0.0.0.0/0',"
			 "'except':['1.1.1.1/32']}},{'ipBlock':{'cidr':'fd00::/8'}}],'ports':[{"
			 "'port':80}]}]"),
		  { "elements = { 10.1.0.0/16, 10.2.0.0/16 }",
		    "{ ip saddr 10.0.0.0/8 ip saddr != @s0 tcp dport 80 accept ip saddr != 1.1.1.1",
		    " tcp dport 80 accept }" } },
		{ POLICY("'podSelector':{},'ingress':[{'from':[{'ipBlock':{'cidr':'10.0.0.0/"
			 "8'}},{'ipBlock':{'cidr':'10.1.0.0/16'}},{'ipBlock':{'cidr':'11.0.0.0/"
			 "8'}}]}]"),
		  { "elements = { 10.0.0.0/8, 11.0.0.0/8 }", "{ ip saddr @s0 accept }" } },
		{ POLICY("'podSelector':{},'policyTypes':['Egress'],'egress':[{'to':[{'ipBlock':{'"
			 "cidr':'10.2.0.0/16'}}],'ports':[{'port':'web'}]}]"),
		  { "10.2.0.2 . 82", "{ ip daddr 10.2.0.0/16 ip daddr . tcp dport @s0 accept }" } },
		/* Egress; port names are those of the destination. */
		{ POLICY("'podSelector':{},'policyTypes':['Egress'],'egress':[{'to':[{"
			 "'namespaceSelector':{},'podSelector':{'matchLabels':{'app':'db'}}}],"
			 "'ports':[{'port':'web'},{'port':5432}]}]"),
		  { "elements = { 10.2.0.2 . 82, 10.2.0.3 . 83 }",
		    "{ ip daddr @s0 tcp dport 5432 accept ip daddr @s0 ip daddr . tcp dport @s1 "
		    "accept }",
		    "ip saddr vmap @from_pod" } },
		/* Without policyTypes: ingress, and egress if there are rules for it. */
		{ POLICY("'podSelector':{},'egress':[{}]"), { "goto in0", "goto out1" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct policy_rows r;
		const char *text;

		arena_init(&a, 0);
		world(&r);
		put(&r, POLICY_POLICIES, table[i].policy);
		text = rules_of(&r, &a);
		for (size_t k = 0; k < ARRAY_SIZE(table[i].want) && table[i].want[k] != NULL; k++)
			if (strstr(text, table[i].want[k]) == NULL)
				test_fail(__FILE__, __LINE__, "%zu: no '%s' in %s", i,
					  table[i].want[k], text);
		policy_rows_deinit(&r);
	}
}

TEST(policy, no_table_without_a_selected_pod)
{
	static const char *const policies[] = {
		POLICY("'podSelector':{'matchLabels':{'app':'db'}}"),
		"{'metadata':{'namespace':'b','name':'p'},'spec':{'podSelector':{}}}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(policies); i++) {
		scoped_arena a = { 0 };
		struct policy_rows r;

		arena_init(&a, 0);
		world(&r);
		put(&r, POLICY_POLICIES, policies[i]);
		CHECK_STR(rules_of(&r, &a),
			  "add table ip tripod_policy delete table ip tripod_policy ");
		policy_rows_deinit(&r);
	}
}

TEST(policy, a_pod_remains_until_network_and_api_removed_it)
{
	static const char pod[] =
		"{'metadata':{'namespace':'a','name':'n','uid':'u','labels':{'app':'x'}},"
		"'status':{'phase':'Running'%s}}";
	scoped_arena a = { 0 };
	struct policy_rows r = { 0 };
	struct value v;

	v = proxy_world_json(&a, arena_printf(&a, pod, ""));
	put(&r, POLICY_POLICIES, POLICY("'podSelector':{'matchLabels':{'app':'x'}}"));
	/* Connected and selected before the API server knows its address. */
	set_local(&r, "n", "u", &v, "10.1.0.9", NULL);
	CHECK(strstr(rules_of(&r, &a), "10.1.0.9 : goto in0") != NULL);
	CHECK(policy_rows_put(&r, POLICY_PODS, &v) == false);
	v = proxy_world_json(&a, arena_printf(&a, pod, ",'podIP':'10.1.0.9'"));
	CHECK(policy_rows_put(&r, POLICY_PODS, &v) == false);
	/* Deleted by force, so its containers may still run. */
	CHECK(policy_rows_remove(&r, POLICY_PODS, BYTES_STR("a/n")) == false);
	CHECK(strstr(rules_of(&r, &a), "10.1.0.9 : goto in0") != NULL);
	set_local(&r, "n", "another", NULL, NULL, NULL);
	CHECK_INT(r.rows[POLICY_PODS].count, 1);
	set_local(&r, "n", "u", NULL, NULL, NULL);
	CHECK_INT(r.rows[POLICY_PODS].count, 0);
	/* The reverse order. */
	CHECK(policy_rows_put(&r, POLICY_PODS, &v));
	policy_rows_mark(&r, POLICY_PODS);
	CHECK(policy_rows_sweep(&r, POLICY_PODS));
	CHECK_INT(r.rows[POLICY_PODS].count, 0);
	policy_rows_deinit(&r);
}

TEST(policy, a_running_pod_stays_isolated_beside_its_successor)
{
	scoped_arena a = { 0 };
	struct policy_rows r;

	world(&r);
	put(&r, POLICY_POLICIES, POLICY("'podSelector':{}"));
	put(&r, POLICY_PODS, "{'metadata':{'namespace':'a','name':'web','uid':'next'}}");
	CHECK(strstr(rules_of(&r, &a), "10.1.0.1 : goto") != NULL);
	set_local(&r, "web", "next", NULL, "10.1.0.2", NULL);
	CHECK(strstr(rules_of(&r, &a), "10.1.0.1 : goto") != NULL);
	set_local(&r, "web", "web", NULL, NULL, NULL);
	CHECK(strstr(rules_of(&r, &a), "10.1.0.1") == NULL);
	CHECK(strstr(rules_of(&r, &a), "10.1.0.2 : goto") != NULL);
	policy_rows_deinit(&r);
}

/* A policy with `count` parts, which have two bytes of an address between `before` and `after`. */
static void put_repeated(struct policy_rows *r, const char *head, const char *before,
			 const char *after, int count, const char *tail)
{
	scoped_buf text = { 0 };

	buf_printf(&text, "{'metadata':{'namespace':'a','name':'p'},'spec':{'podSelector':{},%s",
		   head);
	for (int i = 0; i < count; i++)
		buf_printf(&text, "%s%s%d.%d%s", i > 0 ? "," : "", before, i / 250, i % 250, after);
	buf_printf(&text, "%s}}%c", tail, 0);
	put(r, POLICY_POLICIES, (const char *)text.data);
}

TEST(policy, size_is_linear_and_the_number_of_sets_is_limited)
{
	scoped_buf out = { 0 };
	struct policy_rows r;
	struct map cut = { 0 };

	world(&r);
	put_repeated(&r,
		     "'ingress':[{'ports':[{'port':1},{'port':3},{'port':5}],'from':[{'ipBlock':{'"
		     "cidr':'10.0.0.0/8','except':[",
		     "'10.", ".0/25'", 20000, "]}}]}]");
	policy_rules(&r, false, &out, &cut);
	CHECK(out.len < 20000 * 20 && cut.count == 0);
	put_repeated(&r, "'ingress':[", "{'from':[{'podSelector':{}},{'ipBlock':{'cidr':'10.",
		     ".0/24'}}]}", 1001, "]");
	buf_reset(&out);
	policy_rules(&r, false, &out, &cut);
	buf_add_byte(&out, 0);
	CHECK(map_get(&cut, BYTES_STR("a/p")) != NULL);
	CHECK(strstr((const char *)out.data, "10.3.249.0/24") != NULL);
	CHECK(strstr((const char *)out.data, "10.4.0.0/24") == NULL);
	map_deinit(&cut);
	policy_rows_deinit(&r);
}

TEST(policy, peers_times_pods_are_limited_for_each_namespace)
{
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct policy_rows r;
	struct map cut = { 0 };
	struct ip ip;

	world(&r);
	for (int i = 0; i < 2000; i++)
		put_pod(&r, "a", arena_printf(&a, "p%04d", i),
			arena_printf(&a, "10.3.%d.%d", i / 250, i % 250), "x");
	put_repeated(&r, "'ingress':[{'from':[{'podSelector':{}},",
		     "{'podSelector':{'matchLabels':{'app':'", "'}}}", 10000, "]}]");
	CHECK(ip_parse(BYTES_STR("10.2.0.3"), &ip));
	policy_rows_set_local(&r, "b", "db", "db", NULL, &ip, 1);
	put(&r, POLICY_POLICIES,
	    "{'metadata':{'namespace':'b','name':'p'},'spec':{'ingress':[{'ports':[{'port':5432}]}]"
	    "}}");
	policy_rules(&r, false, &out, &cut);
	buf_add_byte(&out, 0);
	CHECK(cut.count == 1 && map_get(&cut, BYTES_STR("a/p")) != NULL);
	CHECK(strstr((const char *)out.data, "10.3.0.249") != NULL);
	CHECK(strstr((const char *)out.data, "10.3.7.249") == NULL);
	CHECK(strstr((const char *)out.data, "10.1.0.1 : goto") != NULL);
	CHECK(strstr((const char *)out.data, "tcp dport 5432 accept") != NULL);
	map_deinit(&cut);
	policy_rows_deinit(&r);
}

TEST(policy, an_address_belongs_to_one_pod)
{
	scoped_arena a = { 0 };
	struct policy_rows r;
	const char *text;

	world(&r);
	put(&r, POLICY_POLICIES, POLICY("'podSelector':{}"));
	set_local(&r, "next", "next", NULL, "10.1.0.1", NULL);
	text = strstr(rules_of(&r, &a), "10.1.0.1 : goto");
	CHECK(text != NULL && strstr(text + 1, "10.1.0.1 : goto") == NULL);
	policy_rows_deinit(&r);
}

TEST(policy, each_family_has_its_own_table)
{
	static const char *const want[] = {
		"table ip6 tripod_policy { set s0 { type ipv6_addr elements = { fd00::2 } }",
		"{ ip6 saddr @s0 accept ip6 saddr fd01::/16 ip6 saddr != fd01:1::/32 accept } "
		"chain in0 { ip6 saddr fd00::1 accept jump in_policy0 drop }",
		"icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept ct state "
		"established,related accept ip6 daddr vmap @to_pod",
	};
	scoped_arena a = { 0 };
	struct policy_rows r;
	const char *text;

	world(&r);
	put(&r, POLICY_PODS,
	    "{'metadata':{'namespace':'a','name':'db','labels':{'app':'db'}},'status':{'phase':"
	    "'Running','podIP':'10.2.0.2','podIPs':[{'ip':'10.2.0.2'},{'ip':'fd00::2'}]}}");
	put(&r, POLICY_POLICIES,
	    POLICY("'podSelector':{'matchLabels':{'app':'web'}},'ingress':[{'from':[{'podSelector':"
		   "{"
		   "'matchLabels':{'app':'db'}}},{'ipBlock':{'cidr':'0.0.0.0/"
		   "0'}},{'ipBlock':{'cidr':"
		   "'fd01::/16','except':['fd01:1::/32']}}]}]"));
	CHECK_STR(rules_of_family(&r, true, &a),
		  "add table ip6 tripod_policy delete table ip6 tripod_policy ");
	set_local(&r, "web", "web", NULL, "10.1.0.1", "fd00::1");
	text = rules_of_family(&r, true, &a);
	for (size_t i = 0; i < ARRAY_SIZE(want); i++)
		if (strstr(text, want[i]) == NULL)
			test_fail(__FILE__, __LINE__, "no '%s' in %s", want[i], text);
	CHECK(strstr(rules_of(&r, &a), "fd00") == NULL);
	policy_rows_deinit(&r);
}

TEST(policy, a_stored_selector_beyond_the_limit_is_enforced)
{
	static const char *const apps[] = { "db", "web" };
	scoped_arena a = { 0 };
	scoped_buf many = { 0 };
	struct policy_rows r;

	world(&r);
	for (int i = 0; i < LIMIT_SELECTOR_REQUIREMENTS; i++)
		buf_printf(&many, "{'key':'k%d','operator':'DoesNotExist'},", i);
	for (size_t i = 0; i < ARRAY_SIZE(apps); i++) {
		put(&r, POLICY_POLICIES,
		    arena_printf(&a,
				 POLICY("'podSelector':{'matchExpressions':[%s"
					"{'key':'app','operator':'In','values':['%s']}]},"
					"'ingress':[{'ports':[{'port':80}]}]"),
				 arena_text(&a, buf_bytes(&many)), apps[i]));
		CHECK_INT(strstr(rules_of(&r, &a), "jump in_policy0 drop") != NULL, i);
		CHECK_INT(strstr(rules_of(&r, &a), "{ tcp dport 80 accept }") != NULL, i);
	}
	policy_rows_deinit(&r);
}

#define INVALID "'podSelector':{'matchExpressions':[{'key':'a','operator':'Near'}]}"

TEST(policy, what_cannot_be_read_allows_nothing_and_is_reported)
{
	static const struct {
		const char *policy; /* NULL: it cannot be decoded. */
		bool readable, isolates_egress;
	} table[] = {
		{ POLICY(INVALID ",'ingress':[{}]"), false, false },
		{ POLICY("'podSelector':{},'ingress':[{'from':[{" INVALID "}]}]"), true, false },
		{ NULL, false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };
		struct map cut = { 0 };
		struct policy_rows r;

		world(&r);
		if (table[i].policy != NULL)
			put(&r, POLICY_POLICIES, table[i].policy);
		else
			policy_rows_put_undecodable(&r, "a", "p");
		CHECK(strstr(rules_of(&r, &a), "chain in_policy0 { }") != NULL);
		CHECK(strstr(rules_of(&r, &a), "jump in_policy0 drop") != NULL);
		CHECK_INT(strstr(rules_of(&r, &a), "jump out_policy0 drop") != NULL,
			  table[i].isolates_egress);
		policy_rules(&r, false, &out, &cut);
		CHECK_INT(cut.count, 1);
		CHECK_INT(!policy_read_scope(&a, map_get(&cut, BYTES_STR("a/p"))).unreadable,
			  table[i].readable);
		map_deinit(&cut);
		policy_rows_deinit(&r);
	}
}

TEST(policy, egress_rules_apply_to_the_proxy_of_the_node)
{
	struct policy_rows r = { .ingress_ports = { 0, 8443 }, .has_gateways = true };
	scoped_arena a = { 0 };

	set_local(&r, "web", "web", NULL, "10.1.0.1", NULL);
	put(&r, POLICY_POLICIES, POLICY("'podSelector':{},'policyTypes':['Ingress']"));
	CHECK(strstr(rules_of(&r, &a), "hook input") == NULL);
	put(&r, POLICY_POLICIES, POLICY("'podSelector':{},'policyTypes':['Egress']"));
	CHECK(strstr(rules_of(&r, &a), "accept tcp dport 8443 ip saddr vmap @from_pod "
				       "tcp dport 61000-65095 ip saddr vmap @from_pod }") != NULL);
	r.has_gateways = false;
	CHECK(strstr(rules_of(&r, &a), "8443 ip saddr vmap @from_pod }") != NULL);
	r.ingress_ports[1] = 0;
	CHECK(strstr(rules_of(&r, &a), "hook input") == NULL);
	policy_rows_deinit(&r);
}

TEST(policy, the_proxy_counts_as_a_pod_of_kube_system)
{
	static const struct {
		const char *peer;
		bool allows;
	} peers[] = {
		{ "'namespaceSelector':{}", true },
		{ "'namespaceSelector':{'matchLabels':{'n':'system'}},'podSelector':{}", true },
		{ "'namespaceSelector':{'matchLabels':{'n':'other'}}", false },
		{ "'namespaceSelector':{},'podSelector':{'matchLabels':{'app':'dns'}}", false },
		{ "'podSelector':{}", false },
		{ "'ipBlock':{'cidr':'192.0.2.0/24'}", false },
	};
	struct policy_rows r = { .has_gateways = true };
	scoped_arena a = { 0 };

	set_local(&r, "web", "web", NULL, "10.1.0.1", NULL);
	put(&r, POLICY_NAMESPACES, "{'metadata':{'name':'kube-system','labels':{'n':'system'}}}");
	for (size_t i = 0; i < ARRAY_SIZE(peers); i++) {
		put(&r, POLICY_POLICIES,
		    arena_printf(&a, POLICY("'egress':[{'to':[{%s}],'ports':[{'port':80}]}]"),
				 peers[i].peer));
		CHECK_INT(strstr(rules_of(&r, &a), "tcp dport 80 jump to_proxy") != NULL,
			  peers[i].allows);
	}
	policy_rows_deinit(&r);
}

/* ---- the proxy ---- */

/* n1 is this node. n3 is of the previous release. */
static void add_nodes(struct policy_rows *r, struct node_rows *nodes)
{
	scoped_arena a = { 0 };

	for (int n = 1; n <= 3; n++) {
		const struct value v = proxy_world_json(
			&a,
			arena_printf(&a,
				     "{'metadata':{'name':'n%d'},'spec':{'podCIDR':'10.%d.1.0/24'},"
				     "'status':{'declaredFeatures':['%s'],'addresses':[{'type':"
				     "'InternalIP','address':'192.0.2.%d'}]}}",
				     n, n, n == 3 ? "TripodAgent" : "TripodProxyPod", n));

		(void)node_rows_put(nodes, &v);
	}
	r->site = (struct policy_site){ nodes, "n1", .proxy_user = 7 };
	r->ingress_ports[0] = 81;
	put(r, POLICY_NAMESPACES,
	    "{'metadata':{'name':'kube-system','labels':{'kubernetes.io/"
	    "metadata.name':'kube-system'}}}");
}

#define FROM(peer) POLICY("'podSelector':{},'ingress':[{'from':[{" peer "}]}]")
#define TO(peer, rest)                                                                             \
	POLICY("'podSelector':{},'policyTypes':['Egress'],'egress':[{'to':[{" peer "}]" rest "}]")
#define SPACE(name)   "'namespaceSelector':{'matchLabels':{'kubernetes.io/metadata.name':'" name "'}}"
#define LABEL(key, v) ",'podSelector':{'matchLabels':{'" key "':'" v "'}}"
#define ALL_PROXIES   "in_policy0 { ip saddr @proxies accept }"
#define NO_PROXY      "in_policy0 { }"

TEST(policy, the_proxy_is_a_pod)
{
	static const char *const table[][2] = {
		{ FROM(SPACE("kube-system")), ALL_PROXIES },
		{ FROM("'namespaceSelector':{'matchLabels':{'name':'kube-system'}}"), ALL_PROXIES },
		{ FROM(SPACE("kube-system") LABEL("app.kubernetes.io/name", "traefik")),
		  ALL_PROXIES },
		{ FROM(SPACE("ingress-nginx") LABEL("app.kubernetes.io/component", "controller")),
		  ALL_PROXIES },
		{ FROM(SPACE("traefik")), ALL_PROXIES },
		{ FROM(SPACE("kube-system") LABEL("k8s-app", "kube-dns")), NO_PROXY },
		{ FROM(SPACE("monitoring")), NO_PROXY },
		{ FROM("'podSelector':{'matchLabels':{'app':'traefik'}}"), NO_PROXY },
		{ FROM("'namespaceSelector':{'matchExpressions':[{'key':'kubernetes.io/"
		       "metadata.name',"
		       "'operator':'NotIn','values':['kube-system']}]}" LABEL("app", "traefik")),
		  NO_PROXY },
		/* Addresses of nodes and of tunnels. */
		{ FROM("'ipBlock':{'cidr':'192.0.2.0/24'}"),
		  "{ ip saddr 192.0.2.0/24 accept ip saddr @proxies accept }" },
		{ FROM("'ipBlock':{'cidr':'192.0.2.0/24','except':['192.0.2.2/32']}"),
		  "elements = { 10.1.1.1, 10.3.1.1 }" },
		{ FROM("'ipBlock':{'cidr':'10.2.1.0/32'}"), "elements = { 10.2.1.1 }" },
		{ FROM("'ipBlock':{'cidr':'10.0.0.0/8'}"), "{ ip saddr 10.0.0.0/8 accept }" },
		{ FROM("'ipBlock':{'cidr':'198.51.100.0/24'}"),
		  "{ ip saddr 198.51.100.0/24 accept }" },
		/* Egress. */
		{ TO(SPACE("kube-system"), ""), "out_policy0 { jump to_proxy }" },
		{ TO(SPACE("kube-system"), ""), "tcp dport 81 ip daddr @nodes accept }" },
		{ TO(SPACE("traefik"), ",'ports':[{'port':'web'}]"),
		  "out_policy0 { tcp dport 81 jump to_proxy }" },
		{ TO(SPACE("kube-system"), ",'ports':[{'port':80,'protocol':'UDP'}]"),
		  "out_policy0 { udp dport 80 jump to_proxy }" },
		{ TO(SPACE("monitoring"), ""), "out_policy0 { }" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct node_rows nodes = { 0 };
		scoped_arena a = { 0 };
		struct policy_rows r;
		const char *text;

		world(&r);
		add_nodes(&r, &nodes);
		put(&r, POLICY_POLICIES, table[i][0]);
		text = rules_of(&r, &a);
		if (strstr(text, table[i][1]) == NULL)
			test_fail(__FILE__, __LINE__, "%zu: no '%s' in %s", i, table[i][1], text);
		policy_rows_deinit(&r);
		node_rows_deinit(&nodes);
	}
}

TEST(policy, the_proxy_has_its_address_only_towards_nodes_that_know_it)
{
	struct node_rows nodes = { 0 };
	struct policy_rows r = { 0 };
	scoped_arena a = { 0 };
	const char *text;

	add_nodes(&r, &nodes);
	text = rules_of(&r, &a);
	CHECK(strstr(text, "elements = { 10.1.1.0/24, 10.2.1.0/24 }") != NULL);
	CHECK(strstr(text, "meta skuid 7 ip daddr @pod_ranges snat to 10.1.1.1") != NULL);
	r.ingress_ports[0] = 0;
	CHECK_STR(rules_of(&r, &a), "add table ip tripod_policy delete table ip tripod_policy ");
	policy_rows_deinit(&r);
	node_rows_deinit(&nodes);
}
