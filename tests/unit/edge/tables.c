/* SPDX-License-Identifier: Apache-2.0 */
/* edge/dns/dns_tables.c and edge/port/gate.c. */
#include "edge/dns/dns_queue.h"
#include "edge/dns/dns_tables.h"
#include "edge/port/gate.h"
#include "tests/lib/test.h"

#define SERVICE(name)                                                                              \
	"{\"metadata\":{\"namespace\":\"n\",\"name\":\"" name                                      \
	"\"},\"spec\":{\"clusterIPs\":[\"10.96.0.7\"]}}"

static void apply_text(struct dns_tables *t, enum edge_type type, const char *text)
{
	CHECK_OK(dns_tables_apply(t,
				  &(struct edge_message){ .type = type, .text = BYTES_STR(text) }));
}

static void open_tables(struct dns_tables *t)
{
	dns_tables_init(t);
	CHECK_OK(dns_tables_apply(
		t, &(struct edge_message){ .type = EDGE_DNS_ZONE,
					   .zone = { "c", { 4, { 10, 96, 0, 10 } } } }));
}

static enum dns_rcode resolve(const struct dns_tables *t, const char *name)
{
	struct dns_result result;
	scoped_arena a = { 0 };

	dns_resolve(&t->config, name, DNS_A, 0, &a, &result);
	return result.rcode;
}

TEST(dns_tables, a_list_takes_effect_at_its_end_and_a_change_at_once)
{
	struct dns_tables t;

	open_tables(&t);
	apply_text(&t, EDGE_DNS_BEGIN, "");
	apply_text(&t, EDGE_DNS_ROW, SERVICE("old"));
	CHECK_INT(resolve(&t, "old.n.svc.c"), DNS_SERVFAIL);
	apply_text(&t, EDGE_DNS_END, "");
	apply_text(&t, EDGE_DNS_BEGIN, "");
	apply_text(&t, EDGE_DNS_ROW, SERVICE("new"));
	CHECK_INT(resolve(&t, "old.n.svc.c"), DNS_NOERROR);
	CHECK_INT(resolve(&t, "new.n.svc.c"), DNS_NXDOMAIN);
	apply_text(&t, EDGE_DNS_END, "");
	CHECK_INT(resolve(&t, "old.n.svc.c"), DNS_NXDOMAIN);
	CHECK_INT(resolve(&t, "new.n.svc.c"), DNS_NOERROR);
	apply_text(&t, EDGE_DNS_NO_SERVICE, "n/new");
	CHECK_INT(resolve(&t, "new.n.svc.c"), DNS_NXDOMAIN);
	CHECK_INT(t.config.services->services.count, 0);
	dns_tables_deinit(&t);
}

static void set_node(struct dns_tables *t, const char *name, struct ip address)
{
	CHECK_OK(dns_tables_apply(t, &(struct edge_message){ .type = EDGE_DNS_NODE_NAME,
							     .node = { name, { address } } }));
}

TEST(dns_tables, a_node_is_answered_only_if_upstream_does_not_know_its_name)
{
	static const char text[] = "id\1\0\0\1\0\0\0\0\0\0\3Box\0\0\1\0\1";
	static const uint8_t errors[] = { DNS_NXDOMAIN, DNS_SERVFAIL, DNS_REFUSED };
	const struct bytes query = BYTES(text, sizeof(text) - 1);
	uint8_t header[DNS_HEADER_BYTES] = { 0 };
	const struct bytes upstream = BYTES(header, sizeof(header));
	scoped_buf out = { 0 };
	struct dns_tables t;

	open_tables(&t);
	set_node(&t, "box", (struct ip){ 4, { 192, 0, 2, 1 } });
	CHECK(!dns_fall_back(&t.config, query, upstream, false, &out) && out.len == 0);
	CHECK(dns_fall_back(&t.config, query, BYTES(NULL, 0), false, &out));
	for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
		const struct ip address = { 4, { 192, 0, 2, errors[i] } };

		set_node(&t, "box", address);
		header[3] = errors[i];
		CHECK(dns_fall_back(&t.config, query, upstream, false, &out));
		CHECK(bytes_eq(BYTES(out.data + out.len - 4, 4), ip_bytes(&address)));
	}
	set_node(&t, "box", (struct ip){ 0 });
	CHECK(!dns_fall_back(&t.config, query, upstream, false, &out));
	dns_tables_deinit(&t);
}

TEST(dns_tables, a_node_cannot_take_other_names)
{
	static const char *const names[] = { "example.org.lan", "web.n", "localhost", "c" };
	struct dns_result result;
	scoped_arena a = { 0 };
	struct dns_tables t;

	open_tables(&t);
	t.config.upstream_has_failed = true;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		set_node(&t, names[i], (struct ip){ 4, { 192, 0, 2, 1 } });
		dns_resolve(&t.config, names[i], DNS_A, 0, &a, &result);
		CHECK_INT(result.answer_count, 0);
	}
	dns_tables_deinit(&t);
}

TEST(dns_tables, a_node_yields_to_a_service_only_in_its_namespace)
{
	struct dns_result result;
	scoped_arena a = { 0 };
	struct dns_tables t;

	open_tables(&t);
	apply_text(&t, EDGE_DNS_ROW, SERVICE("db"));
	set_node(&t, "db", (struct ip){ 4, { 192, 0, 2, 1 } });
	t.config.upstream_has_failed = true;
	t.config.client_namespace = BYTES_STR("n");
	dns_resolve(&t.config, "db", DNS_A, 0, &a, &result);
	CHECK_INT(result.answer_count, 0);
	t.config.client_namespace = BYTES_STR("other");
	dns_resolve(&t.config, "db", DNS_A, 0, &a, &result);
	CHECK_INT(result.answer_count, 1);
	dns_tables_deinit(&t);
}

static void set_clients(struct dns_tables *t, enum edge_type type, const char *text)
{
	struct cidr range;

	CHECK(cidr_parse_network(BYTES_STR(text), &range));
	CHECK_OK(dns_tables_apply(
		t, &(struct edge_message){ .type = type,
					   .clients = { &range, (const char *[]){ "team" }, 1 } }));
}

TEST(dns_tables, only_nodes_pods_and_local_processes_may_ask)
{
	static const struct {
		const char *client;
		bool is_allowed;
	} rows[] = {
		{ "127.0.0.2", true },  { "::1", true },       { "10.96.0.10", true },
		{ "10.244.3.4", true }, { "fd00::5", true },   { "10.245.0.1", false },
		{ "fd00::6", false },   { "10.1.1.1", false },
	};
	struct dns_tables t;
	struct ip ip;

	open_tables(&t);
	set_clients(&t, EDGE_DNS_PODS, "10.1.1.1");
	set_clients(&t, EDGE_DNS_NODES, "10.244.0.0/16");
	set_clients(&t, EDGE_DNS_PODS, "fd00::5");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK(ip_parse(BYTES_STR(rows[i].client), &ip));
		CHECK_INT(dns_tables_allow(&t, &ip), rows[i].is_allowed);
	}
	dns_tables_deinit(&t);
}

TEST(dns_tables, the_group_of_a_pod_is_its_namespace)
{
	static const char *const rows[][2] = {
		{ "10.244.0.5", "team/" },
		{ "10.244.0.6", "(nodes)/" },
		{ "192.0.2.1", "(refused)/" },
	};
	struct dns_client client;
	struct dns_tables t;
	struct ip ip;

	open_tables(&t);
	set_clients(&t, EDGE_DNS_NODES, "10.244.0.0/16");
	set_clients(&t, EDGE_DNS_PODS, "10.244.0.5");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK(ip_parse(BYTES_STR(rows[i][0]), &ip));
		dns_tables_identify(&t, &ip, &client);
		CHECK(bytes_eq_str(BYTES(client.name, client.group_len), rows[i][1]));
		CHECK_INT(client.is_allowed, i < 2);
	}
	dns_tables_deinit(&t);
}

TEST(dns_queue, namespaces_get_equal_time_whatever_the_number_of_their_pods)
{
	struct dns_queue_item costly[2], cheap[20];
	struct dns_queue q = { 0 };

	CHECK(dns_queue_push(&q, (struct flow_client){ "a/1", 2 }, &costly[0], 1));
	CHECK(dns_queue_push(&q, (struct flow_client){ "a/2", 2 }, &costly[1], 1));
	CHECK(dns_queue_pop(&q) == &costly[0]);
	dns_queue_charge(&q, 95);
	for (size_t i = 0; i < ARRAY_SIZE(cheap); i++)
		CHECK(dns_queue_push(&q, (struct flow_client){ "b/3", 2 }, &cheap[i], 1));
	for (size_t i = 0; i < ARRAY_SIZE(cheap); i++) {
		if (i == 10)
			CHECK(dns_queue_pop(&q) == &costly[1]);
		CHECK(dns_queue_pop(&q) == &cheap[i]);
		dns_queue_charge(&q, 10);
	}
	CHECK(dns_queue_pop(&q) == NULL);
	CHECK_INT(q.groups.count, 0);
	dns_queue_deinit(&q);
}

TEST(dns_queue, a_namespace_that_was_idle_has_no_credit)
{
	const struct flow_client a = { "a/1", 2 }, b = { "b/2", 2 };
	struct dns_queue_item early[3], late[2];
	struct dns_queue q = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(early); i++)
		CHECK(dns_queue_push(&q, a, &early[i], 1));
	CHECK(dns_queue_pop(&q) == &early[0]);
	dns_queue_charge(&q, 1000000);
	CHECK(dns_queue_pop(&q) == &early[1]);
	dns_queue_charge(&q, 10);
	for (size_t i = 0; i < ARRAY_SIZE(late); i++)
		CHECK(dns_queue_push(&q, b, &late[i], 1));
	CHECK(dns_queue_pop(&q) == &late[0]);
	dns_queue_charge(&q, 20);
	CHECK(dns_queue_pop(&q) == &early[2]);
	dns_queue_deinit(&q);
}

TEST(dns_queue, a_namespace_cannot_fill_it)
{
	struct dns_queue_item items[100], other;
	const size_t bytes = DNS_QUEUE_BYTES / ARRAY_SIZE(items);
	struct dns_queue q = { 0 };
	size_t taken = 0;

	for (size_t i = 0; i < ARRAY_SIZE(items); i++) {
		scoped_free char *name = mem_printf("a/%zu", i);

		taken += dns_queue_push(&q, (struct flow_client){ name, 2 }, &items[i], bytes);
	}
	CHECK_INT(taken, 67);
	CHECK(dns_queue_push(&q, (struct flow_client){ "b/1", 2 }, &other, bytes));
	dns_queue_deinit(&q);
}

TEST(gate, a_request_is_reduced_to_method_route_and_token)
{
	static const struct {
		const char *path, *authorization;
		const char *route; /* NULL: refused. */
		size_t part_count;
	} rows[] = {
		{ "/metrics/cadvisor?a=b/c", "Bearer t", "metrics", 2 },
		{ "//%65xec/a/b/c", "bEARER t", "exec", 4 },
		{ "/a%20b", "Bearer t", "", 1 },
		{ "/", "Bearer t", "", 0 },
		{ "/1/2/3/4/5/6/7/8/9", "Bearer t", "", 0 },
		{ "/pods", "", NULL },
		{ "/pods", "Bearer ", NULL },
		{ "/pods", "Basic dDp0", NULL },
		{ "/pods", "Bearer t t", NULL },
	};
	struct edge_request r;
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK_INT(gate_read_request(&a, "GET", BYTES_STR(rows[i].path),
					    BYTES_STR(rows[i].authorization), &r),
			  rows[i].route != NULL);
		if (rows[i].route == NULL)
			continue;
		CHECK_STR(r.route, rows[i].route);
		CHECK_INT(r.part_count, rows[i].part_count);
		CHECK_STR(r.token, "t");
	}
}

#define PREFACE  "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define SETTINGS "\0\0\0\4\0\0\0\0\0"
#define ACK      "\0\0\0\4\1\0\0\0\0"
#define DATA     "\0\0\11\0\1\0\0\0\1" ACK /* Its payload only looks like one. */

TEST(gate, the_first_acknowledgement_is_removed_however_the_input_is_cut)
{
	static const char in[] = PREFACE SETTINGS DATA ACK DATA ACK,
			  want[] = PREFACE SETTINGS DATA DATA ACK;

	for (size_t step = 1; step < sizeof(in); step++) {
		struct gate_ack_filter f;
		scoped_buf got = { 0 };

		(void)gate_greet_h2(&f);
		for (size_t at = 0; at < sizeof(in) - 1; at += step) {
			scoped_buf scratch = { 0 };
			const struct bytes out = gate_filter_ack(
				&f, BYTES(in + at, min(step, sizeof(in) - 1 - at)), &scratch);

			buf_add(&got, out.data, out.len);
		}
		CHECK(bytes_eq(buf_bytes(&got), BYTES(want, sizeof(want) - 1)));
	}
}
