/* SPDX-License-Identifier: Apache-2.0 */
/* peers.c and segments.c */
#include "agent/network/reach/peers.h"
#include "agent/network/reach/segments.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

static void put_node(struct proxy_world *w, struct node_rows *rows, const char *name,
		     const char *address, const char *cidrs, const char *unreachable)
{
	const struct value v = proxy_world_json(
		&w->arena,
		arena_printf(&w->arena,
			     "{'metadata':{'name':'%s'},'spec':{'podCIDRs':[%s]},'status':{"
			     "'addresses':[{'type':'InternalIP','address':'%s'}],"
			     "'conditions':[{'type':'Unreachable','status':'%s'}]}}",
			     name, cidrs, address, unreachable));

	CHECK(node_rows_put(rows, &v));
}

static void put_slice(struct proxy_world *w, const char *service, const char *endpoints)
{
	proxy_world_put_slice(
		w, arena_printf(&w->arena,
				"{'metadata':{'namespace':'default','name':'%s','labels':{"
				"'kubernetes.io/service-name':'%s'}},'addressType':'IPv4',"
				"'ports':[{'name':'https','port':6443}],'endpoints':[%s]}",
				service, service, endpoints));
}

static const char *describe_peers(struct proxy_world *w, const struct node_rows *rows,
				  bool with_pods)
{
	const struct ip own[2] = { { 4, { 192, 0, 2, 1 } } };
	struct arena *a = &w->arena;
	const struct peer_list list = peers_list(a, rows, &w->services, own, with_pods);
	const char *text = "";

	for (const struct peer *p = list.items; p < list.items + list.count; p++)
		text = arena_printf(a, "%s%s %s:%u%s; ", text, p->node, arena_ip_text(a, &p->probe),
				    p->probe_port, p->suspected ? " suspected" : "");
	return text;
}

TEST(peers, are_other_machines_and_their_pods)
{
	struct node_rows rows = { 0 };
	struct proxy_world w;

	proxy_world_init(&w, "10.96.0.10");
	put_node(&w, &rows, w.services.node, "192.0.2.1", "'10.244.1.0/24'", "False");
	put_node(&w, &rows, "b", "192.0.2.2", "'10.244.2.0/24','fd00:2::/64'", "False");
	put_node(&w, &rows, "b", "192.0.2.2", "'10.244.2.0/24','fd00:2::/64'", "True");
	put_node(&w, &rows, "in-pods", "10.244.2.7", "", "False");
	put_node(&w, &rows, "loopback", "127.0.0.1", "'192.0.0.0/8'", "False");
	proxy_world_put(&w, "{'metadata':{'namespace':'default','name':'kubernetes'}}");
	put_slice(&w, "kubernetes",
		  "{'addresses':['192.0.2.1']},{'addresses':['192.0.2.2']},"
		  "{'addresses':['192.0.2.3']}");
	CHECK_STR(describe_peers(&w, &rows, true),
		  "b 10.244.2.1:9 suspected; b 192.0.2.2:10250 suspected;  192.0.2.3:6443; ");
	CHECK_STR(describe_peers(&w, &rows, false),
		  "in-pods 10.244.2.7:10250; b 192.0.2.2:10250 suspected;  192.0.2.3:6443; ");
	node_rows_deinit(&rows);
	proxy_world_deinit(&w);
}

TEST(peers, a_pod_is_on_a_node_only_if_all_its_endpoints_are)
{
	const struct cidr first = { { 4, { 10, 0, 0, 1 } }, 32 };
	const struct ip second = { 4, { 10, 0, 0, 2 } };
	scoped_buf found = { 0 };
	struct map nodes = { 0 };
	struct proxy_world w;

	proxy_world_init(&w, "10.96.0.10");
	put_slice(&w, "a",
		  "{'addresses':['10.0.0.1'],'nodeName':'n','targetRef':{'kind':'Pod','name':'p'}},"
		  "{'addresses':['10.0.0.2'],'nodeName':'n'},"
		  "{'addresses':['10.0.0.2'],'nodeName':'other'},{'addresses':['10.0.0.3']}");
	map_set(&nodes, BYTES_STR("n"), &w);
	peers_add_endpoints(&w.services, &nodes, &found);
	CHECK(bytes_eq(buf_bytes(&found), BYTES(&first, sizeof(first))));
	CHECK(peers_is_pod_port(&w.services, &first.ip, 6443));
	CHECK(!peers_is_pod_port(&w.services, &first.ip, 22));
	CHECK(!peers_is_pod_port(&w.services, &second, 6443));
	map_deinit(&nodes);
	proxy_world_deinit(&w);
}

TEST(segments, are_read_as_written_and_never_beyond_their_end)
{
	for (uint8_t len = 4; len <= 16; len += 12) {
		const struct segment s = {
			{ { len, { 1, 2, 3, 4 } }, { len, { 5, 6, 7, 8 } }, 9, 10 },
			0x80000001,
			12,
			SEGMENT_ACK
		};
		uint8_t packet[SEGMENT_BYTES_MAX];
		const size_t size = segment_write(&s, packet);
		struct segment read;

		CHECK(segment_parse(BYTES(packet, size), &read));
		CHECK(memcmp(&read.ends, &s.ends, sizeof(s.ends)) == 0);
		CHECK(read.sequence == s.sequence && read.acknowledgment == 12);
		CHECK_INT(read.flags, SEGMENT_ACK);
		for (size_t cut = 0; cut < size; cut++)
			CHECK(segment_parse(BYTES(packet, cut), &read) == (cut >= size - 20) &&
			      read.ends.to_port == 0);
	}
}
