/* SPDX-License-Identifier: Apache-2.0 */
/* edge/dns/dns_tables.c and edge/port/gate.c. */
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

static void set_clients(struct dns_tables *t, enum edge_type type, const char *text)
{
	struct cidr range;

	CHECK(cidr_parse_network(BYTES_STR(text), &range));
	CHECK_OK(dns_tables_apply(
		t, &(struct edge_message){ .type = type, .clients = { &range, 1 } }));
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
