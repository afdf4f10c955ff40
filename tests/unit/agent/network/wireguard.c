/* SPDX-License-Identifier: Apache-2.0 */
/* The step files of agent/network/wireguard. This node is n1, at 192.168.1.1. */
#include "agent/network/wireguard/wireguard.h"

#include "agent/network/wireguard/wg_messages.h"
#include "agent/network/wireguard/wg_renewal.h"
#include "base/encoding.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define DAY_S INT64_C(86400)
#define NOW_S (20000 * DAY_S)

/* By default node N has the key N, the address 192.0.2.N and the pods 10.244.N.0/24. Lower is older. */
struct node {
	int number, key;
	const char *key_text, *address, *external, *pods;
	bool nat, down, label, is_old;
};

struct world {
	struct arena a;
	struct wg_nodes nodes;
	struct wg_mesh *mesh;
	struct wg_paths paths;
	struct wg_peers_plan plan;
	struct wg_peer device[10]; /* By key. */
	int64_t now_s;
	bool sessions_lost;
	struct ip copies; /* As in the site. */
};
#define scoped_world __attribute__((cleanup(world_deinit))) struct world

static void world_deinit(struct world *w)
{
	wg_nodes_deinit(&w->nodes);
	wg_mesh_free(w->mesh);
	wg_paths_deinit(&w->paths);
	arena_deinit(&w->a);
}

static struct cidr network(const char *text)
{
	struct cidr c;

	CHECK(cidr_parse_network(BYTES_STR(text), &c));
	return c;
}

static bool put_node(struct world *w, struct node n)
{
	const struct wg_key key = { { (uint8_t)(n.key != 0 ? n.key : n.number) } };
	static const struct cidr none;
	const struct wg_site site = { .name = "n1",
				      .links = { network("192.168.1.0/24") },
				      .ranges = { w->copies.len == 0 ? network("10.244.0.0/16")
								     : none },
				      .copies = w->copies };
	struct arena *a = &w->a;
	scoped_buf text = { 0 };
	struct value v;
	bool changed;

	buf_add_base64(&text, wg_key_bytes(&key));
	if (n.address == NULL)
		n.address = n.number == 1 ? "192.168.1.1" : arena_printf(a, "192.0.2.%d", n.number);
	v = proxy_world_json(
		a,
		arena_printf(
			a,
			"{'metadata':{'name':'n%d','labels':{'%s':''},'annotations':{'%s':'%s'}},"
			"'spec':{'podCIDRs':['%s'],'taints':[{'key':'%s'}]},"
			"'status':{'declaredFeatures':['%s','%s'],'addresses':["
			"{'type':'InternalIP','address':'%s'},{'type':'ExternalIP','address':'%s'}]"
			"}}",
			n.number, n.label ? WG_RELAY_LABEL : "a", WG_KEY_NOTE,
			n.key_text != NULL ? n.key_text : arena_text(a, buf_bytes(&text)),
			n.pods != NULL ? n.pods : arena_printf(a, "10.244.%d.0/24", n.number),
			n.down ? "node.kubernetes.io/unreachable" : "a",
			n.nat ? "TripodTunnel" : "A", n.is_old ? "B" : WG_COPIES_FEATURE, n.address,
			n.external != NULL ? n.external : ""));
	changed = wg_nodes_put(&w->nodes, &v);
	wg_mesh_free(w->mesh);
	w->mesh = wg_mesh_new(&site, &w->nodes);
	return changed;
}
#define PUT(w, ...) put_node(w, (struct node){ __VA_ARGS__ })

/* As the kernel, which also takes a network from the peer that had it. */
static void apply_change(struct world *w, const struct wg_peer *c)
{
	struct wg_peer *p = &w->device[c->key.bytes[0]];

	p->key = c->key;
	p->keepalive_s = c->keepalive_s;
	if (c->endpoint.ip.len != 0)
		p->endpoint = c->endpoint;
	if (c->change == WG_REPLACE_NETWORKS)
		p->networks.count = 0;
	if (c->change == WG_REMOVE_PEER)
		*p = (struct wg_peer){ 0 };
	for (size_t i = 0; i < c->networks.count; i++) {
		for (size_t k = 0; k < ARRAY_SIZE(w->device); k++) {
			struct wg_cidrs *list = &w->device[k].networks;

			for (size_t j = 0; j < list->count; j++)
				if (wg_cidr_cmp(&list->items[j], &c->networks.items[i]) == 0)
					list->items[j] = list->items[--list->count];
		}
		wg_cidrs_add(&w->a, &p->networks, &c->networks.items[i]);
	}
}

/* Returns the number of changes. */
static size_t run_round(struct world *w, int64_t after_s)
{
	struct wg_peers_input in = { .mesh = w->mesh, .sessions_lost = w->sessions_lost };

	in.now_s = w->now_s += after_s;
	in.wall_s = NOW_S + w->now_s;
	for (size_t i = 0; i < ARRAY_SIZE(w->device); i++)
		if (wg_key_is_set(&w->device[i].key))
			*wg_peers_add(&w->a, &in.present, &w->device[i].key) = w->device[i];
	wg_peers_step(&w->paths, &in, &w->a, &w->plan);
	for (size_t i = 0; i < w->plan.changes.count; i++)
		apply_change(w, &w->plan.changes.items[i]);
	return w->plan.changes.count;
}

static const char *endpoint_of(struct world *w, int key)
{
	const struct wg_endpoint *e = &w->device[key].endpoint;

	return e->ip.len == 0 ? ""
			      : arena_printf(&w->a, "%s:%u", arena_ip_text(&w->a, &e->ip), e->port);
}

/* The key of the only peer for an address; 0 = none. */
static size_t owner_of(const struct world *w, const char *address)
{
	const struct ip ip = network(address).ip;
	size_t owner = 0;

	for (size_t k = 0; k < ARRAY_SIZE(w->device); k++)
		for (size_t i = 0; i < w->device[k].networks.count; i++)
			if (cidr_has(&w->device[k].networks.items[i], &ip)) {
				CHECK_INT(owner, 0);
				owner = k;
			}
	return owner;
}

static void shake_hands(struct world *w, int key, const char *from)
{
	w->device[key].endpoint = (struct wg_endpoint){ network(from).ip, 40000 };
	w->device[key].handshake_s = NOW_S + w->now_s;
	w->device[key].received_bytes += 148;
}

static void send_in_vain(struct world *w, int key, uint64_t bytes)
{
	w->device[key].sent_bytes += bytes;
	run_round(w, 2);
	run_round(w, 12);
}

TEST(wireguard, endpoint_and_keepalive_follow_from_both_nodes)
{
	static const struct {
		struct node own, peer;
		const char *endpoint;
		int keepalive_s;
	} cases[] = {
		{ { 1 }, { 2 }, "192.0.2.2:8474", 0 },
		{ { 1 }, { 2, .external = "203.0.113.2" }, "203.0.113.2:8474", 0 },
		{ { 1 }, { 2, .external = "2001:db8::2" }, "192.0.2.2:8474", 0 },
		{ { 1 }, { 2, .external = "127.0.0.1" }, "192.0.2.2:8474", 0 },
		{ { 1 }, { 2, .external = "10.244.1.5" }, "192.0.2.2:8474", 0 },
		{ { 1 },
		  { 2, .address = "192.168.1.2", .external = "203.0.113.2" },
		  "192.168.1.2:8474",
		  0 },
		{ { 1, .external = "203.0.113.2" },
		  { 2, .external = "203.0.113.2" },
		  "192.0.2.2:8474",
		  0 },
		{ { 1 }, { 2, .nat = true }, "", 0 },
		{ { 1, .nat = true }, { 2 }, "192.0.2.2:8474", 25 },
		{ { 1, .nat = true }, { 2, .nat = true }, "", 0 },
		{ { 1, .nat = true },
		  { 2, .nat = true, .address = "192.168.1.2" },
		  "192.168.1.2:8474",
		  25 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_world w = { 0 };

		put_node(&w, cases[i].own);
		CHECK(put_node(&w, cases[i].peer));
		CHECK(!put_node(&w, cases[i].peer));
		CHECK_INT(run_round(&w, 0), 1);
		CHECK_STR(endpoint_of(&w, 2), cases[i].endpoint);
		CHECK_INT(w.device[2].keepalive_s, cases[i].keepalive_s);
		shake_hands(&w, 2, "192.0.2.2");
		CHECK_INT(run_round(&w, 2), 0);
	}
}

TEST(wireguard, a_bad_node_takes_nothing_from_others)
{
	static const struct {
		struct node bad;
		const char *fault;
	} cases[] = {
		{ { 4, .key_text = "" }, "no valid key" },
		{ { 4, .key_text = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=" },
		  "no valid key" },
		{ { 4, .key_text = "BAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" },
		  "no valid key" },
		{ { 2, .key = 3 }, "key of another" },
		{ { 4, .key = 1 }, "key of another" },
		{ { 2, .pods = "0.0.0.0/0" }, "outside" },
		{ { 4, .pods = "10.244.0.0/16" }, "overlaps" },
		{ { 4, .pods = "10.244.3.0/24" }, "overlaps" },
		{ { 4, .pods = "10.244.3.0/25" }, "overlaps" },
		{ { 4, .address = "192.0.2.3" }, "InternalIP" },
		{ { 2, .address = "10.244.3.7" }, "InternalIP" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_world w = { 0 };

		PUT(&w, 1);
		PUT(&w, 3);
		PUT(&w, 5);
		put_node(&w, cases[i].bad);
		run_round(&w, 0);
		CHECK_INT(w.mesh->fault_count, 1);
		CHECK(strstr(w.mesh->faults[0].message, cases[i].fault) != NULL);
		CHECK_INT(w.mesh->key_copied, cases[i].bad.key == 1);
		CHECK_INT(owner_of(&w, "10.244.3.7"), 3);
		CHECK_INT(owner_of(&w, "192.0.2.3"), 3);
		CHECK_INT(owner_of(&w, "10.244.5.7"), 5);
		CHECK_STR(endpoint_of(&w, 3), "192.0.2.3:8474");
	}
}

TEST(wireguard, a_wrong_range_leaves_no_pods_unprotected)
{
	scoped_world w = { 0 };

	PUT(&w, 1, .pods = "10.42.1.0/24");
	PUT(&w, 2, .pods = "10.42.2.0/24");
	CHECK(w.mesh->misconfigured != NULL);
	CHECK_INT(w.mesh->pods.count, 3);
	CHECK_STR(arena_cidr_text(&w.a, &w.mesh->pods.items[1]), "10.42.2.0/24");
}

TEST(wireguard, a_learned_endpoint_outlasts_agent_key_and_device)
{
	scoped_world w = { 0 };

	PUT(&w, 1);
	PUT(&w, 2, .nat = true, .address = "192.168.1.2");
	run_round(&w, 0);
	shake_hands(&w, 2, "203.0.113.9");
	wg_paths_deinit(&w.paths);
	w.paths = (struct wg_paths){ 0 };
	CHECK_INT(run_round(&w, 2), 0);
	PUT(&w, 2, .key = 7, .nat = true, .address = "192.168.1.2");
	CHECK_INT(run_round(&w, 2), 5); /* Three of them for the handshake. */
	CHECK_INT(w.plan.changes.items[4].change, WG_REMOVE_PEER);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 7);
	CHECK(!w.plan.restores);
	w.device[7] = (struct wg_peer){ 0 };
	run_round(&w, 2);
	CHECK(w.plan.restores);
	CHECK_STR(endpoint_of(&w, 7), "203.0.113.9:40000");
	w.sessions_lost = true;
	CHECK_INT(run_round(&w, 2), 3);
	CHECK_INT(w.device[7].keepalive_s, 0);
	wg_nodes_mark(&w.nodes);
	wg_nodes_sweep(&w.nodes);
	PUT(&w, 1);
	run_round(&w, 2);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 0);
	CHECK_INT(w.paths.by_name.count, 0);
}

TEST(wireguard, a_silent_or_moved_node_is_sought_at_its_addresses)
{
	scoped_world w = { 0 };

	PUT(&w, 1);
	PUT(&w, 2, .external = "203.0.113.2");
	run_round(&w, 0);
	shake_hands(&w, 2, "203.0.113.9");
	run_round(&w, 2);
	send_in_vain(&w, 2, 256); /* Keepalives. */
	CHECK_STR(endpoint_of(&w, 2), "203.0.113.9:40000");
	send_in_vain(&w, 2, 1000);
	CHECK_STR(endpoint_of(&w, 2), "192.0.2.2:8474");
	CHECK_INT(w.plan.fault_count, 0);
	send_in_vain(&w, 2, 1000);
	CHECK_STR(endpoint_of(&w, 2), "203.0.113.2:8474");
	CHECK_INT(w.plan.fault_count, 1);
	send_in_vain(&w, 2, 1000);
	CHECK_INT(w.plan.fault_count, 0);
	PUT(&w, 2, .address = "192.0.2.22");
	CHECK_INT(run_round(&w, 0), 1);
	CHECK_STR(endpoint_of(&w, 2), "192.0.2.22:8474");
	CHECK_INT(owner_of(&w, "192.0.2.2"), 0);
}

/* No counter of the kernel moves. */
TEST(wireguard, an_endpoint_without_a_route_is_given_up)
{
	scoped_world w = { 0 };

	PUT(&w, 1);
	PUT(&w, 2, .external = "203.0.113.2");
	run_round(&w, 0);
	CHECK_INT(run_round(&w, 2), 3); /* A handshake. */
	run_round(&w, 12);
	CHECK_STR(endpoint_of(&w, 2), "192.0.2.2:8474");
	PUT(&w, 2, .key = 7, .external = "203.0.113.2");
	run_round(&w, 2);
	CHECK_STR(endpoint_of(&w, 7), "203.0.113.2:8474");
	shake_hands(&w, 7, "203.0.113.2");
	CHECK_INT(run_round(&w, 2), 0);
	CHECK_INT(run_round(&w, 1000), 0);
	send_in_vain(&w, 7, 148);
	CHECK_STR(endpoint_of(&w, 7), "192.0.2.2:8474");
	run_round(&w, 12);
	CHECK_STR(endpoint_of(&w, 7), "203.0.113.2:8474");
	CHECK_INT(w.plan.fault_count, 1);
	wg_paths_deinit(&w.paths);
	w.paths = (struct wg_paths){ 0 };
	send_in_vain(&w, 7, 0);
	CHECK_STR(endpoint_of(&w, 7), "192.0.2.2:8474");
}

TEST(wireguard, nodes_behind_nat_use_the_relay_unless_they_have_a_session)
{
	scoped_world w = { 0 };

	PUT(&w, 1, .nat = true);
	PUT(&w, 2, .nat = true);
	run_round(&w, 0);
	CHECK_INT(w.plan.fault_count, 1);
	CHECK(strstr(w.plan.faults[0].message, "both nodes are behind NAT") != NULL);
	PUT(&w, 3);
	PUT(&w, 4);
	run_round(&w, 2);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 3);
	PUT(&w, 4, .label = true);
	run_round(&w, 2);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 4);
	PUT(&w, 4, .label = true, .down = true);
	run_round(&w, 2);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 3);
	shake_hands(&w, 2, "192.0.2.2");
	run_round(&w, 2);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 2);
	CHECK_INT(owner_of(&w, "10.244.3.7"), 3);
	CHECK_INT(run_round(&w, 200), 0);
	run_round(&w, 10);
	CHECK_INT(owner_of(&w, "10.244.2.7"), 3);
}

TEST(wireguard, without_pods_a_peer_gets_its_internal_ip_and_its_address_for_copies)
{
	static const struct {
		struct node peer;
		size_t owner, faults;
	} cases[] = {
		{ { 3, .external = "203.0.113.3" }, 3 },
		{ { 3, .key_text = "" }, 0 },
		{ { 3, .key = 2 }, 0, 1 },
		{ { 3, .address = "192.0.2.2" }, 0, 1 },
		{ { 3, .address = "192.168.1.1" }, 0, 1 },
		{ { 3, .address = "2001:db8::3" }, 0, 1 },
		{ { 3, .address = "245.235.167.222" }, 0, 1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_world w = { .copies = wg_copy_address("n1", false) };

		PUT(&w, 1);
		PUT(&w, 2);
		put_node(&w, cases[i].peer);
		run_round(&w, 0);
		CHECK(w.mesh->misconfigured == NULL);
		CHECK_INT(w.mesh->fault_count, cases[i].faults);
		CHECK_INT(owner_of(&w, "245.235.167.222"), 2);
		CHECK_INT(owner_of(&w, "192.0.2.2"), 2);
		CHECK_INT(owner_of(&w, "10.244.2.1"), 0);
		CHECK_INT(owner_of(&w, "245.235.165.33"), cases[i].owner);
		CHECK_STR(endpoint_of(&w, 3), cases[i].owner != 0 ? "192.0.2.3:8474" : "");
	}
}

TEST(wireguard, two_names_with_one_address_for_copies_do_not_share_it)
{
	scoped_world w = { .copies = wg_copy_address("n1", false) };

	PUT(&w, 1);
	PUT(&w, 3384, .key = 2, .address = "192.0.2.2");
	PUT(&w, 8877, .key = 3, .address = "192.0.2.3");
	CHECK_INT(w.mesh->member_count, 1);
	CHECK_INT(w.mesh->fault_count, 1);
}

TEST(wireguard, a_node_is_cut_off_if_a_partner_stays_silent_and_no_node_answers)
{
	static const struct {
		bool is_cut_off;
		struct node partner;
		int failures;
		bool other_answers;
	} cases[] = {
		{ true, { 2 }, 4 },
		{ false, { 2 }, 3 },
		{ false, { 2 }, 4, .other_answers = true },
		{ false, { 2, .down = true }, 4 },
		{ false, { 2, .is_old = true }, 4 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_world w = { .copies = wg_copy_address("n1", false) };

		CHECK(wg_nodes_set_partners(&w.nodes, (const char *[]){ "n2", "n2" }, 2));
		CHECK(!wg_nodes_set_partners(&w.nodes, (const char *[]){ "n2" }, 1));
		PUT(&w, 1);
		put_node(&w, cases[i].partner);
		PUT(&w, 3);
		run_round(&w, 0);
		CHECK_INT(w.device[2].keepalive_s, cases[i].partner.is_old ? 0 : WG_KEEPALIVE_S);
		CHECK_INT(w.device[3].keepalive_s, 0);
		if (cases[i].other_answers)
			shake_hands(&w, 3, "192.0.2.3");
		for (int k = 0; k < cases[i].failures; k++)
			send_in_vain(&w, 2, 148);
		CHECK(!w.plan.answers[0]);
		CHECK_INT(w.plan.answers[1], cases[i].other_answers);
		CHECK_INT(w.paths.is_cut_off, cases[i].is_cut_off);
		/* The loss of its copies does not open it again, but any answer does. */
		CHECK(wg_nodes_set_partners(&w.nodes, NULL, 0));
		PUT(&w, 1);
		run_round(&w, 2);
		CHECK_INT(w.paths.is_cut_off, cases[i].is_cut_off);
		CHECK_INT(w.device[3].keepalive_s, cases[i].is_cut_off ? WG_KEEPALIVE_S : 0);
		shake_hands(&w, 3, "192.0.2.3");
		run_round(&w, 2);
		CHECK(!w.paths.is_cut_off);
	}
}

TEST(wireguard, thousands_of_peers_and_networks_are_split_into_messages)
{
	const struct cidr c = network("fd00::1");
	struct wg_peers changes = { 0 };
	struct wg_device read = { 0 };
	struct wg_cursor at = { 0 };
	scoped_buf message = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < 5000; i++) {
		struct wg_peer *p = wg_peers_add(
			&a, &changes, &(struct wg_key){ { 1, (uint8_t)i, (uint8_t)(i >> 8) } });

		p->endpoint =
			(struct wg_endpoint){ i % 2 ? c.ip : network("192.0.2.1").ip, (uint16_t)i };
		for (size_t j = 0; j < (i == 77 ? 20000 : i % 5); j++)
			wg_cidrs_add(&a, &p->networks, &c);
	}
	while (wg_message_changes(&changes, &at, &message)) {
		CHECK(message.len <= WG_MESSAGE_BYTES);
		wg_message_read(&a, buf_bytes(&message), &read);
	}
	CHECK_INT(read.peers.count, changes.count);
	for (size_t i = 0; i < changes.count; i++) {
		CHECK_INT(read.peers.items[i].networks.count, changes.items[i].networks.count);
		CHECK(ip_eq(&read.peers.items[i].endpoint.ip, &changes.items[i].endpoint.ip));
		CHECK_INT(read.peers.items[i].endpoint.port, i);
	}
}

TEST(wireguard, the_device_takes_a_new_key_only_when_the_node_shows_it)
{
	/* The device has the key 1. */
	static const struct {
		enum wg_renewal_action action;
		int days_left;
		uint8_t shown, next;
		bool down, copied, nat, connected;
		int since_s;
	} cases[] = {
		{ WG_KEY_KEEP, 30, 1 },
		{ WG_KEY_PUBLISH, 30, 0 },
		{ WG_KEY_PUBLISH, 30, 2 },
		{ WG_KEY_RENEW, 0, 1 },
		{ WG_KEY_RENEW, 400, 1 },
		{ WG_KEY_PUBLISH, 0, 1, .next = 2 },
		{ WG_KEY_SWITCH, 30, 2, .next = 2 },
		{ WG_KEY_KEEP, -6, 1, .down = true },
		{ WG_KEY_RENEW, -7, 1, .down = true },
		{ WG_KEY_KEEP, 30, 1, .copied = true, .since_s = 59 },
		{ WG_KEY_RENEW, 30, 1, .copied = true, .since_s = 60 },
		{ WG_KEY_KEEP, 30, 1, .nat = true, .since_s = 60 },
		{ WG_KEY_RENEW, 30, 0, .nat = true, .since_s = 60 },
		{ WG_KEY_RENEW, 30, 2, .nat = true, .since_s = 60 },
		{ WG_KEY_PUBLISH, 30, 2, .nat = true, .since_s = 59 },
		{ WG_KEY_PUBLISH, 30, 2, .nat = true, .down = true, .since_s = 60 },
		{ WG_KEY_PUBLISH, 30, 2, .since_s = 60 },
		{ WG_KEY_KEEP, -400, 1, .connected = true },
		{ WG_KEY_RENEW, -NOW_S / DAY_S, 1, .connected = true }, /* No annotation. */
		{ WG_KEY_RENEW, 30, 1, .copied = true, .connected = true, .since_s = 60 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct wg_node node = { .key = { { cases[i].shown } },
					      .behind_nat = cases[i].nat,
					      .renew_s = NOW_S + cases[i].days_left * DAY_S };
		const struct wg_renewal r = { .node = &node,
					      .key = { { 1 } },
					      .next = { { cases[i].next } },
					      .key_copied = cases[i].copied,
					      .member_down = cases[i].down,
					      .has_connections = cases[i].connected,
					      .wall_s = NOW_S,
					      .since_renewal_s = cases[i].since_s };

		CHECK_INT(wg_renewal_step(&r), cases[i].action);
	}
}

TEST(wireguard, the_mtu_keeps_ipv6_alive)
{
	CHECK_INT(wireguard_mtu(1500, true), 1420);
	CHECK_INT(wireguard_mtu(1300, false), 1220);
	CHECK_INT(wireguard_mtu(1300, true), 1280);
}
