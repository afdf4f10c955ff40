/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/bgp: BGPPeers, their passwords, and BIRD's configuration and state. */
#include "agent/network/bgp/bird_config.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

static struct bgp_peer *make_peer(struct arena *a, const char *name, const char *spec)
{
	struct value v = proxy_world_json(
		a,
		arena_printf(a,
			     "{'metadata':{'name':'%s','uid':'0-%s'},'spec':{'localASN':64512,"
			     "'peerASN':4200000000,'holdTimeSeconds':9,%s%s}}",
			     name, name, strstr(spec, "peerPort") ? "" : "'peerPort':179,", spec));
	struct bgp_peer *p = bgp_peer_new(&v);

	CHECK(p != NULL);
	return p;
}

static struct ip parse_ip(const char *text)
{
	struct ip ip;

	CHECK(ip_parse(BYTES_STR(text), &ip));
	return ip;
}

TEST(bgp, configuration_for_both_ip_families)
{
	static const char want[] =
		"log \"bird.log\" 1000000 \"bird.log.1\" { info, remote, warning, error, auth, "
		"fatal, bug };\n"
		"router id 10.0.0.5;\n"
		"graceful restart wait 4;\n"
		"protocol device { }\n"
		"protocol bfd {\n"
		"\tinterface \"*\" { interval 100 ms; multiplier 3; };\n"
		"\tmultihop { interval 200 ms; multiplier 3; };\n"
		"}\n"
		"protocol static addresses4 {\n\tipv4;\n\troute 192.0.2.1/32 blackhole;\n}\n"
		"protocol static addresses6 {\n\tipv6;\n\troute 2001:db8::1/128 blackhole;\n}\n"
		"protocol bgp peer_0_near {\n"
		"\tlocal 10.0.0.5 as 64512;\n"
		"\tneighbor 10.0.0.1 port 179 as 4200000000;\n"
		"\tdirect;\n"
		"\thold time 9;\n"
		"\tconnect delay time 1;\n\tconnect retry time 5;\n\terror wait time 1, 5;\n"
		"\tgraceful restart on;\n\tgraceful restart time 10;\n"
		"\tpassword \"a;b}\";\n"
		"\tipv4 { import none; export all; next hop address 10.0.0.5; };\n"
		"\tipv6 { import none; export all; next hop address fd00::5; };\n"
		"}\n"
		"protocol bgp peer_0_far {\n"
		"\tlocal fd00::5 as 64512;\n"
		"\tneighbor 2001:db8:1::1 port 1179 as 4200000000;\n"
		"\tmultihop;\n"
		"\thold time 9;\n"
		"\tconnect delay time 1;\n\tconnect retry time 5;\n\terror wait time 1, 5;\n"
		"\tgraceful restart on;\n\tgraceful restart time 10;\n"
		"\tbfd on;\n"
		"\tipv4 { import none; export all; next hop address 10.0.0.5; };\n"
		"\tipv6 { import none; export all; next hop address fd00::5; };\n"
		"}\n";
	struct bgp_node node = { .addresses = { parse_ip("10.0.0.5"), parse_ip("fd00::5") } };
	const struct ip addresses[] = { parse_ip("192.0.2.1"), parse_ip("2001:db8::1") };
	struct bgp_session sessions[2] = { 0 };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };

	CHECK(cidr_parse_network(BYTES_STR("10.0.0.0/24"), &node.links[0]));
	CHECK(cidr_parse_network(BYTES_STR("fd00::/64"), &node.links[1]));
	sessions[0].peer = make_peer(&a, "near", "'peerAddress':'10.0.0.1'");
	sessions[0].password = BYTES_STR("a;b}");
	sessions[1].peer =
		make_peer(&a, "far", "'peerAddress':'2001:db8:1::1','peerPort':1179,'bfd':true");
	bird_config_write(&node, sessions, 2, addresses, 2, &out);
	buf_add_byte(&out, '\0');
	CHECK_STR((const char *)out.data, want);
	for (size_t i = 0; i < 2; i++)
		bgp_peer_free((struct bgp_peer *)sessions[i].peer);
}

/* Nodes of one network need different router ids. */
TEST(bgp, node_without_ipv4_has_a_router_id)
{
	struct bgp_node node = { .addresses[1] = parse_ip("fd00::5") };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct bgp_peer *v4, *v6;

	v4 = make_peer(&a, "v4", "'peerAddress':'10.0.0.1'");
	v6 = make_peer(&a, "v6", "'peerAddress':'fd00::1'");
	CHECK(!bgp_node_reaches(&node, v4));
	CHECK(bgp_node_reaches(&node, v6));
	bird_config_write(&node, &(struct bgp_session){ .peer = v6 }, 1, NULL, 0, &out);
	buf_add_byte(&out, '\0');
	CHECK(strstr((const char *)out.data, "router id 253.0.0.5;\n") != NULL);
	CHECK(strstr((const char *)out.data, "ipv4 {") == NULL);
	bgp_peer_free(v4);
	bgp_peer_free(v6);
}

TEST(bgp, node_selector)
{
	static const struct {
		const char *spec, *labels;
		bool want;
	} cases[] = {
		{ "'peerAddress':'10.0.0.1'", "{}", true },
		{ "'peerAddress':'10.0.0.1','nodeSelector':{}", "{}", true },
		{ "'peerAddress':'10.0.0.1','nodeSelector':{'matchLabels':{'rack':'a'}}", "{}",
		  false },
		{ "'peerAddress':'10.0.0.1','nodeSelector':{'matchLabels':{'rack':'a'}}",
		  "{'rack':'a'}", true },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bgp_peer *p = make_peer(&a, "p", cases[i].spec);
		struct value labels = proxy_world_json(&a, cases[i].labels);

		CHECK_INT(bgp_peer_selects(p, &labels), cases[i].want);
		bgp_peer_free(p);
	}
}

TEST(bgp, passwords)
{
	static const struct {
		const char *value, *want; /* want NULL: refused. */
	} cases[] = {
		{ "secret", "secret" },
		{ "secret\n", "secret" },
		{ "secret\r\n", "secret" },
		{ " with blank ", " with blank " },
		{ "", NULL },
		{ "\n", NULL },
		{ "a\"b", NULL },
		{ "a\nb", NULL },
		{ "p\xc3\xa4ss", NULL },
	};
	char longest[82];

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bytes password = { 0 };
		const char *problem = bgp_password_read(BYTES_STR(cases[i].value), &password);

		CHECK_INT(problem == NULL, cases[i].want != NULL);
		CHECK(problem != NULL || bytes_eq_str(password, cases[i].want));
	}
	memset(longest, 'x', sizeof(longest));
	CHECK(bgp_password_read(BYTES(longest, 80), &(struct bytes){ 0 }) == NULL);
	CHECK(bgp_password_read(BYTES(longest, 81), &(struct bytes){ 0 }) != NULL);
}

TEST(bgp, state_of_a_session)
{
	static const char text[] =
		"BIRD 2.0.12 ready.\n"
		"Name       Proto      Table      State  Since         Info\n"
		"device1    Device     ---        up     19:01:57.843  \n"
		"peer_0_up  BGP        ---        up     19:01:58.716  Established   \n"
		"peer_0_down BGP       ---        start  19:02:19.508  Active        Socket: "
		"Connection refused";
	static const struct {
		const char *name, *want;
	} cases[] = { { "up", "Established" },
		      { "down", "Active        Socket: Connection refused" },
		      { "u", NULL } };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bgp_peer *p = make_peer(&a, cases[i].name, "'peerAddress':'10.0.0.1'");
		struct bytes state = { 0 };

		CHECK_INT(bird_state_read(BYTES_STR(text), p, &state), cases[i].want != NULL);
		CHECK(cases[i].want == NULL || bytes_eq_str(state, cases[i].want));
		bgp_peer_free(p);
	}
}
