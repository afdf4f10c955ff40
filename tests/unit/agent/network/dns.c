/* SPDX-License-Identifier: Apache-2.0 */
/* edge/dns/dns_records.c, dns_saved.c and dns_wire.c: resolution of names, and messages byte by byte. */
#include <stdio.h>

#include "edge/dns/dns.h"
#include "agent/network/dns/dns_saved.h"
#include "base/os/file.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

static void put_objects(struct proxy_world *w)
{
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'web'},'spec':{'clusterIPs':['10."
			   "96.0.7','fd00::7'],"
			   "'ports':[{'name':'http','protocol':'TCP','port':80},{'name':'dns','"
			   "protocol':'UDP','port':53}]}}");
	proxy_world_put_slice(
		w, "{'metadata':{'namespace':'ns','name':'web-4','labels':{'kubernetes.io/"
		   "service-name':'web'}},'addressType':'IPv4','ports':[{'name':'http','port':8080}"
		   "],'endpoints':[{'addresses':['10.244.3.3']},{'addresses':['10.244.3.4'],'"
		   "hostname':'both'}]}");
	proxy_world_put_slice(
		w, "{'metadata':{'namespace':'ns','name':'web-6','labels':{'kubernetes.io/"
		   "service-name':'web'}},'addressType':'IPv6','ports':[{'name':'http','port':8080}"
		   "],'endpoints':[{'addresses':['fd00:3::']},{'addresses':['fd00:3::4'],'hostname'"
		   ":'both'}]}");
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'db'},'spec':{'clusterIP':'None','"
			   "clusterIPs':['None'],"
			   "'ports':[{'name':'sql','protocol':'TCP','port':5432}]}}");
	proxy_world_put_slice(
		w, "{'metadata':{'namespace':'ns','name':'db-1','labels':{'kubernetes.io/"
		   "service-name':'db'}},"
		   "'addressType':'IPv4','ports':[{'name':'sql','protocol':'TCP','port':5432}],'"
		   "endpoints':["
		   "{'addresses':['10.244.1.2'],'hostname':'db-0'},{'addresses':['10.244.2.3']},"
		   "{'addresses':['10.244.2.9'],'conditions':{'ready':false}}]}");
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'all'},'spec':{'clusterIP':'None',"
			   "'clusterIPs':['None'],"
			   "'publishNotReadyAddresses':true}}");
	proxy_world_put_slice(w, "{'metadata':{'namespace':'ns','name':'all-1','labels':{'"
				 "kubernetes.io/service-name':'all'}},"
				 "'addressType':'IPv4','endpoints':[{'addresses':['10.244.2.9'],'"
				 "conditions':{'ready':false}}]}");
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'none'},'spec':{'clusterIP':'None'"
			   ",'clusterIPs':['None']}}");
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'ext'},'spec':{'type':'"
			   "ExternalName','externalName':'example.org.'}}");
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'alias'},'spec':{'type':'"
			   "ExternalName','externalName':'web.ns.svc.cluster.local'}}");
	proxy_world_put(w, "{'metadata':{'namespace':'ns','name':'loop'},'spec':{'type':'"
			   "ExternalName','externalName':'loop.ns.svc.cluster.local'}}");
}

/* Formats the records of a result as "A 10.96.0.7, SRV 0 50 80 web...", or as NXDOMAIN,
 * elsewhere or nothing. */
static const char *text_of(struct arena *a, const struct dns_result *r)
{
	struct buf text = { 0 };
	const char *copy;

	if (r->elsewhere)
		buf_add_str(&text, "elsewhere ");
	if (r->rcode != DNS_NOERROR)
		buf_printf(&text, "rcode %d ", r->rcode);
	for (size_t i = 0; i < r->answer_count; i++) {
		const struct dns_record *d = &r->answers[i];
		char ip[IP_TEXT_MAX];

		if (i > 0)
			buf_add_str(&text, ", ");
		if (d->owner != NULL)
			buf_printf(&text, "(%s) ", d->owner);
		if (d->address.len > 0)
			buf_add_str(&text, ip_text(&d->address, ip));
		else if (d->type == DNS_SRV)
			buf_printf(&text, "%u %u %u %s", d->priority, d->weight, d->port,
				   d->target);
		else
			buf_printf(&text, "%d %s", d->type, d->target == NULL ? "" : d->target);
	}
	copy = text.len == 0 ? "" : arena_strndup(a, (const char *)text.data, text.len);
	buf_deinit(&text);
	return copy;
}

static void check_names(const struct services *services)
{
	static const struct {
		const char *name;
		enum dns_type type;
		const char *want;
	} cases[] = {
		{ "web.ns.svc.cluster.local", DNS_A, "10.96.0.7" },
		{ "web.ns.svc.cluster.local", DNS_AAAA, "fd00::7" },
		{ "web.ns.svc.cluster.local", DNS_TXT, "" },
		{ "web.ns.svc.cluster.local", DNS_SRV,
		  "0 50 80 web.ns.svc.cluster.local, 0 50 53 web.ns.svc.cluster.local" },
		{ "_http._tcp.web.ns.svc.cluster.local", DNS_SRV,
		  "0 100 80 web.ns.svc.cluster.local" },
		{ "_http._tcp.web.ns.svc.cluster.local", DNS_A, "" },
		{ "_http._udp.web.ns.svc.cluster.local", DNS_SRV, "rcode 3 " },
		{ "_dns._udp.web.ns.svc.cluster.local", DNS_SRV,
		  "0 100 53 web.ns.svc.cluster.local" },
		{ "10-244-3-3.web.ns.svc.cluster.local", DNS_A, "10.244.3.3" },
		{ "fd00-3--0.web.ns.svc.cluster.local", DNS_AAAA, "fd00:3::" },
		{ "both.web.ns.svc.cluster.local", DNS_SRV,
		  "0 100 8080 both.web.ns.svc.cluster.local" },
		{ "3.3.244.10.in-addr.arpa", DNS_PTR, "12 10-244-3-3.web.ns.svc.cluster.local" },
		{ "db.ns.svc.cluster.local", DNS_A, "10.244.1.2, 10.244.2.3" },
		{ "db.ns.svc.cluster.local", DNS_AAAA, "" },
		{ "db-0.db.ns.svc.cluster.local", DNS_A, "10.244.1.2" },
		{ "10-244-2-3.db.ns.svc.cluster.local", DNS_A, "10.244.2.3" },
		{ "10-244-2-9.db.ns.svc.cluster.local", DNS_A, "rcode 3 " },
		{ "_sql._tcp.db.ns.svc.cluster.local", DNS_SRV,
		  "0 50 5432 db-0.db.ns.svc.cluster.local, 0 50 5432 "
		  "10-244-2-3.db.ns.svc.cluster.local" },
		{ "all.ns.svc.cluster.local", DNS_A, "10.244.2.9" },
		{ "none.ns.svc.cluster.local", DNS_A, "rcode 3 " },
		{ "ext.ns.svc.cluster.local", DNS_A, "elsewhere 5 example.org" },
		{ "ext.ns.svc.cluster.local", DNS_CNAME, "5 example.org" },
		{ "alias.ns.svc.cluster.local", DNS_A,
		  "5 web.ns.svc.cluster.local, (web.ns.svc.cluster.local) 10.96.0.7" },
		{ "loop.ns.svc.cluster.local", DNS_CNAME, "5 loop.ns.svc.cluster.local" },
		{ "nobody.ns.svc.cluster.local", DNS_A, "rcode 3 " },
		{ "web.other.svc.cluster.local", DNS_A, "rcode 3 " },
		{ "x.y.z.web.ns.svc.cluster.local", DNS_A, "rcode 3 " },
		{ "ns.svc.cluster.local", DNS_A, "" },
		{ "other.svc.cluster.local", DNS_A, "rcode 3 " },
		{ "svc.cluster.local", DNS_A, "" },
		{ "cluster.local", DNS_A, "" },
		{ "cluster.local", DNS_SOA, "6 " },
		{ "cluster.local", DNS_NS, "2 ns.dns.cluster.local" },
		{ "ns.dns.cluster.local", DNS_A, "10.96.0.10" },
		{ "dns-version.cluster.local", DNS_TXT, "16 1.1.0" },
		{ "what.cluster.local", DNS_A, "rcode 3 " },
		{ "10-244-1-2.ns.pod.cluster.local", DNS_A, "10.244.1.2" },
		{ "fd00--1.ns.pod.cluster.local", DNS_AAAA, "fd00::1" },
		{ "fd00--1.ns.pod.cluster.local", DNS_A, "" },
		{ "1-2-3.ns.pod.cluster.local", DNS_A, "rcode 3 " },
		{ "7.0.96.10.in-addr.arpa", DNS_PTR, "12 web.ns.svc.cluster.local" },
		{ "2.1.244.10.in-addr.arpa", DNS_PTR, "12 db-0.db.ns.svc.cluster.local" },
		{ "3.2.244.10.in-addr.arpa", DNS_PTR, "12 10-244-2-3.db.ns.svc.cluster.local" },
		{ "9.9.9.9.in-addr.arpa", DNS_PTR, "elsewhere " },
		{ "999.0.96.10.in-addr.arpa", DNS_PTR, "elsewhere " },
		{ "7.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa",
		  DNS_PTR, "12 web.ns.svc.cluster.local" },
		{ "example.org", DNS_A, "elsewhere " },
		{ "notcluster.local", DNS_A, "elsewhere " },
		{ "", DNS_NS, "elsewhere " },
	};
	struct dns_config config = { .services = services, .domain = "cluster.local" };
	scoped_arena a = { 0 };

	CHECK(ip_parse(BYTES_STR("10.96.0.10"), &config.server));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct dns_result r;
		const char *got;

		dns_resolve(&config, cases[i].name, cases[i].type, 0, &a, &r);
		got = text_of(&a, &r);
		if (strcmp(got, cases[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s %d: \"%s\", want \"%s\"", cases[i].name,
				  cases[i].type, got, cases[i].want);
	}
}

TEST(dns_records, names)
{
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	put_objects(&w);
	check_names(&w.services);
	proxy_world_deinit(&w);
}

static const char *look_up(struct proxy_world *w, const char *name, enum dns_type type)
{
	const struct dns_config config = { .services = &w->services, .domain = "cluster.local" };
	struct dns_result r;

	dns_resolve(&config, name, type, 0, &w->arena, &r);
	return text_of(&w->arena, &r);
}

static void put_shared_endpoint(struct proxy_world *w, const char *service)
{
	proxy_world_put(w, arena_printf(&w->arena,
					"{'metadata':{'namespace':'n','name':'%s'},'spec':{}}",
					service));
	proxy_world_put_slice(
		w, arena_printf(&w->arena,
				"{'metadata':{'namespace':'n','name':'%s','labels':{"
				"'kubernetes.io/service-name':'%s'}},'addressType':'IPv4',"
				"'endpoints':[{'addresses':['10.0.0.1'],'hostname':'h'}]}",
				service, service));
}

TEST(dns_records, pointers_and_namespaces_follow_changes)
{
	static const char reverse[] = "1.0.0.10.in-addr.arpa";
	struct proxy_world w;

	proxy_world_init(&w, NULL);
	put_shared_endpoint(&w, "a");
	put_shared_endpoint(&w, "b");
	put_shared_endpoint(&w, "a");
	CHECK_STR(look_up(&w, reverse, DNS_PTR),
		  "12 h.b.n.svc.cluster.local, 12 h.a.n.svc.cluster.local");
	services_remove_slice(&w.services, BYTES_STR("n/b"));
	CHECK_STR(look_up(&w, reverse, DNS_PTR), "12 h.a.n.svc.cluster.local");
	services_remove(&w.services, BYTES_STR("n/a"));
	CHECK_STR(look_up(&w, reverse, DNS_PTR), "elsewhere ");
	CHECK_STR(look_up(&w, "n.svc.cluster.local", DNS_A), "");
	services_remove(&w.services, BYTES_STR("n/b"));
	CHECK_STR(look_up(&w, "n.svc.cluster.local", DNS_A), "rcode 3 ");
	services_remove_slice(&w.services, BYTES_STR("n/a"));
	CHECK_INT(w.services.addresses.count, 0);
	proxy_world_deinit(&w);
}

/* One run of an agent. */
struct run {
	struct proxy_world live;
	struct world *world;
	struct dns_saved *saved;
	bool closed;
};

static void start_run(struct run *r)
{
	*r = (struct run){ .world = world_new(test_seed()) };
	proxy_world_init(&r->live, NULL);
	r->live.services.known = false;
	r->saved = dns_saved_open(world_loop_new(r->world, "test"), test_dir(), &r->live.services);
}

static void on_closed(void *data)
{
	((struct run *)data)->closed = true;
}

static void end_run(struct run *r)
{
	dns_saved_close(r->saved, on_closed, r);
	while (!r->closed)
		CHECK(world_step(r->world));
	world_free(r->world);
	proxy_world_deinit(&r->live);
}

static void list_objects(struct run *r)
{
	put_objects(&r->live);
	r->live.services.known = true;
	dns_saved_changed(r->saved);
}

TEST(dns_saved, names_are_answered_after_a_restart_until_the_lists_arrive)
{
	struct run r;

	start_run(&r);
	CHECK(!dns_saved_services(r.saved)->known);
	list_objects(&r);
	end_run(&r);
	/* A run that has only a part of the lists leaves the file alone. */
	start_run(&r);
	put_shared_endpoint(&r.live, "a");
	dns_saved_changed(r.saved);
	end_run(&r);
	start_run(&r);
	check_names(dns_saved_services(r.saved));
	list_objects(&r);
	CHECK(dns_saved_services(r.saved) == &r.live.services);
	end_run(&r);
}

TEST(dns_saved, names_are_saved_for_an_agent_that_is_killed)
{
	struct run first, second;

	start_run(&first);
	list_objects(&first);
	while (world_step(first.world))
		continue;
	start_run(&second);
	check_names(dns_saved_services(second.saved));
	end_run(&second);
	end_run(&first);
}

TEST(dns_saved, a_damaged_file_is_ignored)
{
	static const char *const texts[] = { "", "{\"spec\":{}}\n", "{\"spec\":\nend" };
	scoped_free char *path = mem_printf("%s/names", test_dir());

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct run r;

		CHECK_OK(file_write(path, BYTES_STR(texts[i]), 0600));
		start_run(&r);
		CHECK(!dns_saved_services(r.saved)->known);
		end_run(&r);
	}
}

TEST(dns_records, a_loop_of_external_names_ends)
{
	struct proxy_world w;
	struct dns_config config = { .domain = "cluster.local" };
	struct dns_result r;

	proxy_world_init(&w, NULL);
	put_objects(&w);
	config.services = &w.services;
	dns_resolve(&config, "loop.ns.svc.cluster.local", DNS_A, 0, &w.arena, &r);
	CHECK_INT(r.rcode, DNS_SERVFAIL);
	proxy_world_deinit(&w);
}

TEST(dns_records, no_nxdomain_before_the_first_list)
{
	struct proxy_world w;
	struct dns_config config = { .domain = "cluster.local" };
	struct dns_result r;

	proxy_world_init(&w, NULL);
	w.services.known = false;
	config.services = &w.services;
	dns_resolve(&config, "web.ns.svc.cluster.local", DNS_A, 0, &w.arena, &r);
	CHECK_INT(r.rcode, DNS_SERVFAIL);
	dns_resolve(&config, "example.org", DNS_A, 0, &w.arena, &r);
	CHECK(r.elsewhere);
	proxy_world_deinit(&w);
}

TEST(dns_records, equal_records_rotate)
{
	struct proxy_world w;
	struct dns_config config = { .domain = "cluster.local" };
	struct dns_result r;

	proxy_world_init(&w, NULL);
	put_objects(&w);
	config.services = &w.services;
	dns_resolve(&config, "db.ns.svc.cluster.local", DNS_A, 1, &w.arena, &r);
	CHECK_STR(text_of(&w.arena, &r), "10.244.2.3, 10.244.1.2");
	proxy_world_deinit(&w);
}

/* ---- messages ---- */

/* Builds a query: id 0x1234, RD, one question of class IN; edns > 0 adds an OPT record with this
 * payload size. */
static struct bytes query(struct buf *b, const char *name, uint16_t type, uint16_t edns)
{
	static const uint8_t header[] = { 0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0 };

	buf_reset(b);
	buf_add(b, header, sizeof(header));
	while (*name != '\0') {
		size_t len = strcspn(name, ".");

		buf_add_byte(b, (uint8_t)len);
		buf_add(b, name, len);
		name += len + (name[len] == '.');
	}
	buf_add(b, (uint8_t[]){ 0, (uint8_t)(type >> 8), (uint8_t)type, 0, 1 }, 5);
	if (edns > 0) {
		b->data[11] = 1;
		buf_add(b,
			(uint8_t[]){ 0, 0, 41, (uint8_t)(edns >> 8), (uint8_t)edns, 0, 0, 0, 0, 0,
				     0 },
			11);
	}
	return buf_bytes(b);
}

struct wire {
	struct proxy_world w;
	struct dns_config config;
	struct buf in;
	struct dns_reply reply;
};

static void wire_init(struct wire *t)
{
	*t = (struct wire){ 0 };
	proxy_world_init(&t->w, NULL);
	put_objects(&t->w);
	t->config = (struct dns_config){ .services = &t->w.services, .domain = "cluster.local" };
}

static const uint8_t *answer_query(struct wire *t, struct bytes q, bool tcp)
{
	buf_reset(&t->reply.out);
	buf_reset(&t->reply.upstream_query);
	dns_answer(&t->config, q, tcp, 0, &t->w.arena, &t->reply);
	return t->reply.out.data;
}

static void wire_deinit(struct wire *t)
{
	buf_deinit(&t->in);
	buf_deinit(&t->reply.out);
	buf_deinit(&t->reply.upstream_query);
	proxy_world_deinit(&t->w);
}

TEST(dns_wire, an_answer_has_id_question_flags_and_records)
{
	struct wire t;
	const uint8_t *m;

	wire_init(&t);
	m = answer_query(&t, query(&t.in, "wEb.ns.svc.cluster.local", DNS_A, 0), false);
	CHECK_INT(t.reply.outcome, DNS_ANSWERED);
	CHECK_INT(m[0] << 8 | m[1], 0x1234);
	CHECK_INT(m[2], 0x85); /* QR, AA, RD */
	CHECK_INT(m[3], 0x80); /* RA, NOERROR */
	CHECK_INT(m[5], 1);
	CHECK_INT(m[7], 1);
	/* The question keeps its letter case. */
	CHECK(memcmp(m + 12, t.in.data + 12, t.in.len - 12) == 0);
	CHECK(memcmp(m + t.reply.out.len - 4, "\x0a\x60\x00\x07", 4) == 0);
	CHECK(memcmp(m + t.reply.out.len - 10, "\x00\x00\x00\x05", 4) == 0); /* TTL */
	wire_deinit(&t);
}

TEST(dns_wire, negative_answers_have_the_soa)
{
	struct wire t;
	const uint8_t *m;

	wire_init(&t);
	m = answer_query(&t, query(&t.in, "nobody.ns.svc.cluster.local", DNS_A, 0), false);
	CHECK_INT(m[3] & 15, DNS_NXDOMAIN);
	CHECK_INT(m[9], 1);
	m = answer_query(&t, query(&t.in, "db.ns.svc.cluster.local", DNS_AAAA, 0), false);
	CHECK_INT(m[3] & 15, DNS_NOERROR);
	CHECK_INT(m[7], 0);
	CHECK_INT(m[9], 1);
	wire_deinit(&t);
}

/* Creates a headless service "big" with this number of endpoints in slices of 1000, like the
 * controller, and repeats the first endpoint in the last slice. */
static void put_big(struct wire *t, int count)
{
	proxy_world_put(&t->w, "{'metadata':{'namespace':'ns','name':'big'},'spec':{'clusterIP':'"
			       "None','clusterIPs':['None']}}");
	for (int from = 0; from < count; from += 1000) {
		scoped_buf json = { 0 };

		buf_printf(&json,
			   "{'metadata':{'namespace':'ns','name':'big-%d','labels':{'kubernetes.io/"
			   "service-name':'big'}},'addressType':'IPv4','ports':[{'port':80}],"
			   "'endpoints':[{'addresses':['10.244.0.0']}",
			   from);
		for (int i = from; i < min(count, from + 1000); i++)
			buf_printf(&json, ",{'addresses':['10.244.%d.%d']}", i / 250, i % 250);
		buf_add(&json, "]}", 3);
		proxy_world_put_slice(&t->w, (const char *)json.data);
	}
}

static int answers_of(const uint8_t *m)
{
	return m[6] << 8 | m[7];
}

TEST(dns_wire, large_answers_are_truncated)
{
	struct wire t;
	const uint8_t *m;

	wire_init(&t);
	put_big(&t, 100);
	m = answer_query(&t, query(&t.in, "big.ns.svc.cluster.local", DNS_A, 0), false);
	CHECK(t.reply.out.len <= 512 && t.reply.out.len > 512 - 2 * 16);
	CHECK(m[2] & 2);
	CHECK(answers_of(m) > 20); /* Some clients do not support TCP. */
	m = answer_query(&t, query(&t.in, "big.ns.svc.cluster.local", DNS_A, 4096), false);
	CHECK(t.reply.out.len <= DNS_UDP_PAYLOAD);
	CHECK(m[2] & 2);
	CHECK(answers_of(m) > 70);
	CHECK_INT(m[11], 1); /* An answer to a query with EDNS contains EDNS. */
	m = answer_query(&t, query(&t.in, "big.ns.svc.cluster.local", DNS_A, 0), true);
	CHECK(!(m[2] & 2));
	CHECK_INT(answers_of(m), 100);
	wire_deinit(&t);
}

TEST(dns_wire, an_answer_has_as_many_endpoints_as_fit)
{
	struct wire t;
	const uint8_t *m;

	wire_init(&t);
	put_big(&t, 3000);
	m = answer_query(&t, query(&t.in, "big.ns.svc.cluster.local", DNS_A, 0), true);
	CHECK(!(m[2] & 2));
	CHECK_INT(answers_of(m), 3000);
	/* Even a TCP message has no room for all names. */
	m = answer_query(&t, query(&t.in, "big.ns.svc.cluster.local", DNS_SRV, 0), true);
	CHECK(m[2] & 2);
	CHECK(answers_of(m) > 500);
	wire_deinit(&t);
}

TEST(dns_wire, a_port_among_thousands_is_found)
{
	static const char name[] = "_p19999._tcp.wide.n.svc.cluster.local";
	struct wire t;

	wire_init(&t);
	proxy_world_put_wide(&t.w, "'clusterIP':'None',", "TCP", 20000, 500);
	CHECK_INT(answers_of(answer_query(&t, query(&t.in, name, DNS_SRV, 0), true)), 500);
	wire_deinit(&t);
}

TEST(dns_wire, invalid_queries_get_an_error_or_no_answer)
{
	struct wire t;
	const uint8_t *m;

	wire_init(&t);
	query(&t.in, "web.ns.svc.cluster.local", DNS_A, 0);
	t.in.data[2] = 0x81; /* A response. */
	answer_query(&t, buf_bytes(&t.in), false);
	CHECK_INT(t.reply.outcome, DNS_IGNORED);
	t.in.data[2] = 0x28; /* UPDATE */
	m = answer_query(&t, buf_bytes(&t.in), false);
	CHECK_INT(m[3] & 15, DNS_NOTIMP);
	query(&t.in, "web.ns.svc.cluster.local", DNS_A, 0);
	t.in.data[t.in.len - 1] = 3; /* Class CH. */
	m = answer_query(&t, buf_bytes(&t.in), false);
	CHECK_INT(m[3] & 15, DNS_REFUSED);
	m = answer_query(&t, query(&t.in, "cluster.local", 252, 0), true); /* AXFR */
	CHECK_INT(m[3] & 15, DNS_REFUSED);
	query(&t.in, "web.ns.svc.cluster.local", DNS_A, 0);
	m = answer_query(&t, BYTES(t.in.data, 20), false);
	CHECK_INT(m[3] & 15, DNS_FORMERR);
	answer_query(&t, BYTES(t.in.data, 11), false);
	CHECK_INT(t.reply.outcome, DNS_IGNORED);
	query(&t.in, "web.ns.svc.cluster.local", DNS_A, 4096);
	t.in.data[t.in.len - 5] = 1; /* EDNS version 1. */
	m = answer_query(&t, buf_bytes(&t.in), false);
	CHECK_INT(m[3] & 15, DNS_BADVERS & 15);
	wire_deinit(&t);
}

TEST(dns_wire, other_names_are_forwarded)
{
	struct wire t;
	scoped_buf out = { 0 }, upstream = { 0 };

	wire_init(&t);
	answer_query(&t, query(&t.in, "example.org", DNS_A, 0), false);
	CHECK_INT(t.reply.outcome, DNS_FORWARD);
	CHECK(t.reply.cname == NULL);
	CHECK_INT(t.reply.upstream_query.len, t.in.len);
	/*
	 * An ExternalName: its target is queried upstream, and the answer is appended to the CNAME.
	 */
	answer_query(&t, query(&t.in, "ext.ns.svc.cluster.local", DNS_A, 0), false);
	CHECK_INT(t.reply.outcome, DNS_FORWARD);
	CHECK_STR(t.reply.cname, "example.org");
	query(&upstream, "example.org", DNS_A, 0);
	upstream.data[2] = 0x81;
	upstream.data[7] = 1;
	buf_add(&upstream, "\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4\xc0\0\2\1", 16);
	dns_continue(buf_bytes(&t.in), t.reply.cname, buf_bytes(&upstream), false, &out);
	CHECK_INT(out.data[0] << 8 | out.data[1], 0x1234);
	CHECK_INT(out.data[7], 2);
	CHECK(memcmp(out.data + out.len - 4, "\xc0\0\2\1", 4) == 0);
	wire_deinit(&t);
}

TEST(dns_wire, an_upstream_answer_is_cut_to_what_the_client_takes)
{
	static const struct {
		uint16_t edns;
		bool tcp;
		size_t cut_to; /* 0: it is passed on whole. */
	} cases[] = {
		{ 0, false, 512 }, { 1232, false, 1232 }, { 4096, false, 0 }, { 0, true, 0 }
	};
	scoped_buf upstream = { 0 };

	query(&upstream, "example.org", DNS_A, 0);
	upstream.data[0] = 0;
	upstream.data[2] = 0x81;
	for (; upstream.data[7] < 100; upstream.data[7]++)
		buf_add(&upstream, "\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4\xc0\0\2\1", 16);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_buf in = { 0 };
		scoped_buf out = { 0 };

		dns_pass_on(query(&in, "example.org", DNS_A, cases[i].edns), buf_bytes(&upstream),
			    cases[i].tcp, &out);
		CHECK_INT(out.data[0] << 8 | out.data[1], 0x1234);
		CHECK_INT((out.data[2] & 0x02) != 0, cases[i].cut_to != 0);
		CHECK(cases[i].cut_to != 0 ? out.len <= cases[i].cut_to : out.len == upstream.len);
		CHECK(out.data[7] > 20);
	}
}

TEST(dns_wire, accepts_only_answers_to_the_query)
{
	scoped_buf q = { 0 }, a = { 0 };

	query(&q, "example.org", DNS_A, 0);
	query(&a, "EXAMPLE.org", DNS_A, 0);
	CHECK(!dns_is_answer(buf_bytes(&q), buf_bytes(&a)));
	a.data[2] |= 0x80;
	CHECK(dns_is_answer(buf_bytes(&q), buf_bytes(&a)));
	a.data[1]++;
	CHECK(!dns_is_answer(buf_bytes(&q), buf_bytes(&a)));
	query(&a, "example.com", DNS_A, 0);
	a.data[2] |= 0x80;
	CHECK(!dns_is_answer(buf_bytes(&q), buf_bytes(&a)));
	query(&a, "example.org", DNS_AAAA, 0);
	a.data[2] |= 0x80;
	CHECK(!dns_is_answer(buf_bytes(&q), buf_bytes(&a)));
	CHECK(!dns_is_answer(buf_bytes(&q), BYTES(a.data, 12)));
}

TEST(dns_wire, random_and_damaged_messages)
{
	struct wire t;
	uint64_t seed = test_seed();
	uint8_t bytes[300];
	scoped_buf out = { 0 };

	wire_init(&t);
	for (int i = 0; i < 20000; i++) {
		size_t len = 0;

		for (size_t j = 0; j < sizeof(bytes); j++) {
			seed = seed * 6364136223846793005u + 1442695040888963407u;
			bytes[j] = (uint8_t)(seed >> 56);
		}
		if (i % 2 == 0) { /* A valid query with some bytes changed. */
			query(&t.in, "_sql._tcp.db.ns.svc.cluster.local", DNS_SRV, 1232);
			len = t.in.len;
			for (size_t j = 0; j < 3; j++)
				t.in.data[bytes[j] % len] = bytes[j + 3];
			memcpy(bytes, t.in.data, len);
		} else {
			len = bytes[0] * sizeof(bytes) / 256;
			bytes[2] &= 0x7f;
		}
		answer_query(&t, BYTES(bytes, len), i % 3 == 0);
		buf_reset(&out);
		dns_continue(BYTES(bytes, len), "example.org", BYTES(bytes, len), false, &out);
		buf_reset(&out);
		dns_fail(BYTES(bytes, len), DNS_SERVFAIL, &out);
		arena_reset(&t.w.arena);
	}
	wire_deinit(&t);
}

/* ---- settings ---- */

/* texts: keys and values in turn, up to NULL. */
static struct err *read_settings(const char *const *texts, struct dns_settings **ret)
{
	static const struct ip own = { 4, { 10, 96, 0, 10 } };
	struct value map = value_object();
	scoped_arena a = { 0 };

	for (; texts[0] != NULL; texts += 2)
		value_set_str(&a, value_need_object(&a, &map, "data"), texts[0], texts[1]);
	return dns_settings_read(&map, "cluster.local", &own, ret);
}

TEST(dns, rewrites_and_own_entries_come_before_the_cluster)
{
	static const char hosts[] =
		"192.0.2.1 NAS.test. files.test nas.test\r\n"
		"192.0.2.2 nas.test\n"
		"2001:db8::1 nas.test\n"
		"192.0.2.3 *.apps.test\n"
		"192.0.2.4 *.b.apps.test one.apps.test none.ns.svc.cluster.local\n";
	static const char rewrite[] = "shop.test web.ns.svc.cluster.local\n"
				      "*.old.test *.ns.svc.cluster.local\n"
				      "*.any.test files.test\n"
				      "twice.test shop.test\n"
				      "example.org example.net\n";
	static const struct {
		const char *name;
		enum dns_type type;
		const char *want;
	} cases[] = {
		{ "nas.test", DNS_A, "192.0.2.1, 192.0.2.2" },
		{ "nas.test", DNS_AAAA, "2001:db8::1" },
		{ "files.test", DNS_AAAA, "" },
		{ "x.nas.test", DNS_A, "elsewhere " },
		{ "1.2.0.192.in-addr.arpa", DNS_PTR, "12 nas.test, 12 files.test" },
		{ "3.2.0.192.in-addr.arpa", DNS_PTR, "elsewhere " },
		{ "x.y.apps.test", DNS_A, "192.0.2.3" },
		{ "x.b.apps.test", DNS_A, "192.0.2.4" },
		{ "one.apps.test", DNS_A, "192.0.2.4" },
		{ "apps.test", DNS_A, "elsewhere " },
		{ "myapps.test", DNS_A, "elsewhere " },
		{ "", DNS_NS, "elsewhere " },
		{ "none.ns.svc.cluster.local", DNS_A, "192.0.2.4" },
		{ "shop.test", DNS_A, "10.96.0.7" },
		{ "db-0.db.old.test", DNS_A, "10.244.1.2" },
		{ "_http._tcp.web.old.test", DNS_SRV, "0 100 80 web.ns.svc.cluster.local" },
		{ "nobody.old.test", DNS_A, "rcode 3 " },
		{ "x.any.test", DNS_A, "192.0.2.1" },
		{ "twice.test", DNS_A, "elsewhere " },
		{ "ext.old.test", DNS_A, "elsewhere 5 example.net" },
	};
	struct dns_settings *settings;
	scoped_arena a = { 0 };
	struct proxy_world w;

	proxy_world_init(&w, "10.96.0.10");
	put_objects(&w);
	w.services.known = true;
	CHECK_OK(read_settings((const char *[]){ "hosts", hosts, "rewrite", rewrite, NULL },
			       &settings));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct dns_config config = { .services = &w.services,
						   .domain = "cluster.local",
						   .settings = settings };
		struct dns_result r;

		dns_resolve(&config, cases[i].name, cases[i].type, 0, &a, &r);
		CHECK_STR(text_of(&a, &r), cases[i].want);
	}
	dns_settings_free(settings);
	proxy_world_deinit(&w);
}

TEST(dns, the_longest_domain_chooses_the_servers)
{
	static const char forward[] =
		"Corp.test. 192.0.2.1\nlab.corp.test [2001:db8::1]:54\n. 192.0.2.1:55";
	static const struct {
		const char *name;
		int port;
	} cases[] = { { "corp.test", 53 },
		      { "a.b.corp.test", 53 },
		      { "a.lab.corp.test", 54 },
		      { "mycorp.test", 55 },
		      { "", 55 } };
	struct dns_settings *settings;

	CHECK_OK(read_settings((const char *[]){ "forward", forward, NULL }, &settings));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_INT(dns_settings_find_servers(settings, cases[i].name)->ports[0],
			  cases[i].port);
	dns_settings_free(settings);
}

static void check_refused(const char *key, const char *text, const char *reason)
{
	struct dns_settings *settings;
	scoped_err struct err *e = read_settings((const char *[]){ key, text, NULL }, &settings);

	CHECK(e != NULL);
	if (strstr(e->message, reason) == NULL)
		CHECK_STR(e->message, reason);
}

TEST(dns, wrong_settings_are_refused)
{
	static const char *const cases[][3] = {
		{ "Corefile", "", "known: forward, hosts, rewrite" },
		{ "hosts", "\nnas 192.0.2.1", "hosts, line 2: 'nas' is no IP address" },
		{ "hosts", "192.0.2.1 # nas", "has no name" },
		{ "hosts", "192.0.2.1 192.0.2.2", "neither a DNS name" },
		{ "hosts", "192.0.2.1 a.*.test", "neither a DNS name" },
		{ "hosts", "192.0.2.1 .test", "neither a DNS name" },
		{ "rewrite", "name a b", "two words" },
		{ "rewrite", "a", "two words" },
		{ "rewrite", "a *.b", "can only be the target" },
		{ "rewrite", "a b\nA. c", "twice" },
		{ "forward", "a", "has no server" },
		{ "forward", "*.a ::1", "is no domain" },
		{ "forward", "a tls://192.0.2.1", "is no IP address" },
		{ "forward", "a 192.0.2.1:0", "is no port" },
		{ "forward", "a 0.0.0.0", "cannot be the address" },
		{ "forward", "a fe80::1", "cannot be the address" },
		{ "forward", "a ::ffff:10.96.0.10", "the cluster DNS itself" },
		{ "forward", "svc.Cluster.local ::1", "cluster's domain" },
		{ "forward", "a ::1 ::1 ::1 ::1", "at most 3" },
		{ "forward", ". ::1\n. ::1", "twice" },
	};
	scoped_buf hosts = { 0 }, forward = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_refused(cases[i][0], cases[i][1], cases[i][2]);
	for (int i = 0; i <= LIMIT_DNS_ENTRIES; i++) {
		buf_printf(&hosts, "::1 n%d\n", i);
		buf_printf(&forward, "n%d ::1\n", i);
	}
	buf_add_byte(&hosts, 0);
	buf_add_byte(&forward, 0);
	check_refused("hosts", (const char *)hosts.data, "line 10001: hosts and rewrite can have");
	check_refused("forward", (const char *)forward.data, "line 65: there can be at most");
}
