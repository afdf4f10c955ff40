/* SPDX-License-Identifier: Apache-2.0 */
/*
 * edge/announce/election.c and balancer_addresses.c: three nodes on a simulated link, in virtual
 * time of one millisecond a step.
 */
#include "agent/network/balancer/balancer_addresses.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define NODES     3
#define ADDRESSES 8

struct node {
	struct election election;
	struct election_effects effects;
	bool down;    /* Neither sends nor receives. */
	bool stopped; /* Its time does not pass either. */
	uint64_t claim_ms;
	unsigned announcements[ADDRESSES];
};

struct link {
	struct node nodes[NODES];
	uint64_t now_ms;
	unsigned both_ms, nobody_ms; /* Time in which address 0 had several holders, or none. */
};

static struct ip node_ip(size_t i)
{
	return (struct ip){ .len = 4, .bytes = { 10, 0, 0, (uint8_t)(i + 1) } };
}

static struct ip balanced_ip(size_t i)
{
	return (struct ip){ .len = 4, .bytes = { 10, 0, 1, (uint8_t)i } };
}

static void set_rank(struct link *l, size_t node, enum election_rank rank)
{
	struct election_address list[ADDRESSES] = { 0 };

	for (size_t i = 0; i < ADDRESSES; i++) {
		list[i].ip = balanced_ip(i);
		list[i].rank = rank;
	}
	election_set(&l->nodes[node].election, list, ADDRESSES, l->now_ms, &l->nodes[node].effects);
}

static void link_init(struct link *l)
{
	*l = (struct link){ .now_ms = 1000 };
	for (size_t i = 0; i < NODES; i++) {
		struct ip ip = node_ip(i);

		election_init(&l->nodes[i].election, &ip);
		set_rank(l, i, ELECTION_PREFERRED);
	}
}

static void link_deinit(struct link *l)
{
	for (size_t i = 0; i < NODES; i++) {
		election_deinit(&l->nodes[i].election);
		election_effects_deinit(&l->nodes[i].effects);
	}
}

static void deliver_claims(struct link *l, size_t sender)
{
	const struct election_effects *effects = &l->nodes[sender].effects;
	struct ip from = node_ip(sender);

	for (size_t i = 0; i < NODES && !l->nodes[sender].down; i++)
		for (size_t j = 0; j < effects->claim_count && i != sender; j++)
			if (!l->nodes[i].down && !l->nodes[i].stopped)
				election_receive(&l->nodes[i].election, &from, &effects->claims[j],
						 l->now_ms);
}

static void step_node(struct link *l, size_t i)
{
	struct node *n = &l->nodes[i];

	if (n->stopped)
		return;
	election_step(&n->election, l->now_ms, &n->effects);
	if (l->now_ms >= n->claim_ms) {
		election_claims(&n->election, &n->effects);
		n->claim_ms = l->now_ms + ELECTION_CLAIM_MS;
	}
	for (size_t j = 0; j < n->effects.announce_count; j++)
		n->announcements[n->effects.announce[j].bytes[3]]++;
	deliver_claims(l, i);
	n->effects.claim_count = n->effects.announce_count = 0;
}

/* Holders of an address among the nodes that are up. */
static unsigned count_holders(const struct link *l, size_t address)
{
	struct ip ip = balanced_ip(address);
	unsigned n = 0;

	for (size_t i = 0; i < NODES; i++)
		n += !l->nodes[i].down && !l->nodes[i].stopped &&
		     election_holds(&l->nodes[i].election, &ip);
	return n;
}

static size_t find_holder(const struct link *l, size_t address)
{
	struct ip ip = balanced_ip(address);

	for (size_t i = 0; i < NODES; i++)
		if (!l->nodes[i].down && election_holds(&l->nodes[i].election, &ip))
			return i;
	return NODES;
}

static void run_link(struct link *l, unsigned ms)
{
	l->both_ms = l->nobody_ms = 0;
	for (unsigned t = 0; t < ms; t++) {
		l->now_ms++;
		for (size_t i = 0; i < NODES; i++)
			step_node(l, i);
		l->both_ms += count_holders(l, 0) > 1;
		l->nobody_ms += count_holders(l, 0) == 0;
	}
}

static void check_one_holder(const struct link *l)
{
	for (size_t i = 0; i < ADDRESSES; i++)
		CHECK_INT(count_holders(l, i), 1);
}

static void offer_addresses(struct link *l, size_t node)
{
	election_offer(&l->nodes[node].election, &l->nodes[node].effects);
	l->nodes[node].claim_ms = l->now_ms + ELECTION_OFFER_MS;
	run_link(l, 2000);
	CHECK_INT(l->nobody_ms + l->both_ms, 0);
}

TEST(election, an_offered_address_moves_only_to_a_node_with_an_agent)
{
	struct link l;
	size_t holder;

	link_init(&l);
	run_link(&l, 2000);
	holder = find_holder(&l, 0);
	ASSERT(holder < NODES);
	for (size_t i = 0; i < NODES; i++)
		set_rank(&l, i, ELECTION_LAST_RESORT);
	offer_addresses(&l, holder);
	CHECK_INT(find_holder(&l, 0), holder);
	set_rank(&l, (holder + 1) % NODES, ELECTION_POSSIBLE);
	offer_addresses(&l, holder);
	CHECK_INT(find_holder(&l, 0), (holder + 1) % NODES);
	link_deinit(&l);
}

TEST(election, each_address_has_one_holder_and_nodes_share_them)
{
	struct link l;
	unsigned of_node[NODES] = { 0 };

	link_init(&l);
	run_link(&l, 1000);
	check_one_holder(&l);
	CHECK_INT(l.both_ms, 0);
	CHECK(l.nobody_ms < ELECTION_LISTEN_MS + 150);
	for (size_t i = 0; i < ADDRESSES; i++) {
		of_node[find_holder(&l, i)]++;
		CHECK_INT(l.nodes[find_holder(&l, i)].announcements[i], 3);
	}
	for (size_t i = 0; i < NODES; i++)
		CHECK(of_node[i] < ADDRESSES);
	link_deinit(&l);
}

/* Returns whether the holder of an address has it again after its process was absent for this time. */
static bool keeps_address_after_crash(unsigned absent_ms)
{
	struct election_claim claim = { .ip = balanced_ip(0) };
	struct link l;
	struct node *n;
	struct ip own;
	size_t first;
	bool keeps;

	link_init(&l);
	run_link(&l, 1000);
	first = find_holder(&l, 0);
	own = node_ip(first);
	n = &l.nodes[first];
	claim.term = n->election.addresses[0].term;
	n->stopped = true;
	run_link(&l, absent_ms);

	election_deinit(&n->election);
	election_init(&n->election, &own);
	set_rank(&l, first, ELECTION_PREFERRED);
	election_resume(&n->election, &claim);
	election_rejoin(&n->election, l.now_ms);
	n->stopped = false;
	n->announcements[0] = 0;
	run_link(&l, 2000);
	check_one_holder(&l);
	CHECK_INT(l.nobody_ms, 0);
	keeps = find_holder(&l, 0) == first;
	CHECK_INT(n->announcements[0], keeps ? 1 : 0);
	link_deinit(&l);
	return keeps;
}

TEST(election, a_new_process_resumes_an_address_unless_another_node_has_taken_it)
{
	CHECK(keeps_address_after_crash(400));
	CHECK(!keeps_address_after_crash(5000));
}

TEST(election, a_dead_node_is_replaced_within_a_second)
{
	struct link l;
	size_t first;

	link_init(&l);
	run_link(&l, 1000);
	first = find_holder(&l, 0);
	l.nodes[first].down = true;
	run_link(&l, 1000);
	check_one_holder(&l);
	CHECK(l.nobody_ms <= ELECTION_DEAD_MS + 100);
	CHECK_INT(l.both_ms, 0);
	/* It was only disconnected: the last takeover counts, and the address does not move again. */
	l.nodes[first].down = false;
	run_link(&l, 1000);
	check_one_holder(&l);
	CHECK(find_holder(&l, 0) != first);
	CHECK(l.both_ms <= ELECTION_CLAIM_MS);
	link_deinit(&l);
}

TEST(election, a_node_that_was_suspended_releases_its_addresses)
{
	struct link l;
	size_t first;

	link_init(&l);
	run_link(&l, 1000);
	first = find_holder(&l, 0);
	l.nodes[first].stopped = true;
	run_link(&l, 5000);
	l.nodes[first].stopped = false;
	run_link(&l, 1000);
	check_one_holder(&l);
	CHECK(l.both_ms <= ELECTION_CLAIM_MS);
	link_deinit(&l);
}

TEST(election, a_released_address_is_taken_at_once)
{
	struct link l;
	size_t first;

	link_init(&l);
	run_link(&l, 1000);
	first = find_holder(&l, 0);
	set_rank(&l, first, ELECTION_NOT);
	run_link(&l, 1000);
	check_one_holder(&l);
	CHECK(find_holder(&l, 0) != first);
	CHECK(l.nobody_ms <= 100);
	link_deinit(&l);
}

TEST(election, nodes_with_endpoints_are_preferred_but_do_not_take_an_address_away)
{
	struct link l;

	link_init(&l);
	set_rank(&l, 0, ELECTION_POSSIBLE);
	set_rank(&l, 1, ELECTION_POSSIBLE);
	run_link(&l, 1000);
	check_one_holder(&l);
	CHECK_INT(find_holder(&l, 0), 2);
	set_rank(&l, 0, ELECTION_PREFERRED);
	set_rank(&l, 2, ELECTION_POSSIBLE);
	run_link(&l, 1000);
	CHECK_INT(find_holder(&l, 0), 2);
	link_deinit(&l);
}

TEST(election, an_address_without_endpoints_has_no_holder)
{
	struct link l;

	link_init(&l);
	for (size_t i = 0; i < NODES; i++)
		set_rank(&l, i, ELECTION_NOT);
	run_link(&l, 2000);
	CHECK_INT(count_holders(&l, 0), 0);
	link_deinit(&l);
}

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
