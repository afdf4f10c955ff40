/* SPDX-License-Identifier: Apache-2.0 */
/* The table of Gateways as maps of HAProxy. tests/e2e/net/gateway sends requests. */
#include "agent/network/ingress/gateway_routes.h"
#include "agent/network/proxy/backends.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/gateway_table.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/ingress/digests.h"
#include "tests/unit/agent/proxy_world.h"

#define PORT(rest) "{'name':'n/g','ports':[{'port':80,'proxyPort':61000," rest "}]}"
#define ROOT       "'path':{'type':'PathPrefix','value':'/'}"
#define WEB        "'backends':[{'weight':1,'namespace':'n','name':'web','port':80}]"

struct fixture {
	struct proxy_world world;
	struct map trials, busy;
	struct gateway_rows rows;
	struct ingress_routes routes;
	struct ingress_missing missing;
	struct ingress_problems problems;
	const char *problem;
};

static void put(struct fixture *f, const char *name, const char *key, const char *json)
{
	struct arena *a = &f->world.arena;
	struct value record = proxy_world_json(a, json), data = value_object();

	value_set_str(a, &data, key, arena_json_text(a, &record));
	gateway_rows_put(&f->rows, name, &data);
}

static void put_route(struct fixture *f, int created, const char *host, const char *rule)
{
	struct arena *a = &f->world.arena;

	put(f, arena_printf(a, "r%d", created), "routes",
	    arena_printf(a,
			 "{'name':'n/r%d "
			 "HTTPRoute','created':%d,'listeners':[{'id':'any','hosts':['%s']}],'rules'"
			 ":[{%s}]}",
			 created, created, host, rule));
}

static const char *make_file(struct fixture *f, const char *name)
{
	const struct gateway_node node = { .services = &f->world.services,
					   .busy_ports = &f->busy,
					   .missing = &f->missing,
					   .problems = &f->problems };

	f->routes = (struct ingress_routes){ 0 };
	f->problem = gateway_routes_add(&f->world.arena, &f->rows, &node, &f->routes);
	for (size_t i = 0; i < f->routes.file_count; i++)
		if (strcmp(f->routes.files[i].name, name) == 0)
			return number_digests(&f->world.arena, f->routes.files[i].content);
	return "no file";
}

static void begin(struct fixture *f)
{
	*f = (struct fixture){ .rows.trials = &f->trials,
			       .missing.a = &f->world.arena,
			       .problems.a = &f->world.arena };
	proxy_world_init(&f->world, "10.96.0.10");
	proxy_world_put(&f->world,
			"{'metadata':{'namespace':'n','name':'web'},'spec':{'ports':[{'name':'t','"
			"port':80},{'name':'u','port':80,'protocol':'UDP'}]}}");
	put(f, "g", "gateway",
	    PORT("'listeners':[{'id':'any','protocol':'http','host':'*'},{'id':'own','protocol':'"
		 "http','host':'*.own'}]"));
}

static void end(struct fixture *f)
{
	gateway_rows_deinit(&f->rows);
	map_deinit(&f->busy);
	ingress_missing_deinit(&f->missing);
	ingress_problems_deinit(&f->problems);
	proxy_world_deinit(&f->world);
}

TEST(gateway, hosts_intersect)
{
	static const char *const cases[][3] = {
		{ "*", "a", "a" },  { "*.b", "x.a.b", "x.a.b" }, { "*.b", "*.a.b", "*.a.b" },
		{ "*.b", "b", "" }, { "*.b", "aab", "" },        { "a.b", "c.b", "" }
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		CHECK_STR(gateway_hosts_intersect(cases[i][0], cases[i][1]) ?: "", cases[i][2]);
		CHECK_STR(gateway_hosts_intersect(cases[i][1], cases[i][0]) ?: "", cases[i][2]);
	}
}

TEST(gateway, a_host_belongs_to_its_most_specific_listener)
{
	struct fixture f;

	begin(&f);
	put_route(&f, 1, "a.own", "'matches':[{" ROOT "}]," WEB);
	put_route(&f, 2, "a.b", "'matches':[{" ROOT "}]," WEB);
	CHECK_STR(make_file(&f, "gateway-hosts.map"), "a.b|61000-80 1/2/http\n");
	CHECK_STR(make_file(&f, "gateway-wildcards.map"),
		  ".own|61000-80 1/2/http\n|61000-80 3/4/http\n");
	CHECK_STR(make_file(&f, "gateway-prefix.map"),
		  "1/ gateway_n:web:80:http;HTTPRoute/n/r2;2;1\n");
	end(&f);
}

TEST(gateway, no_route_replaces_a_guarded_ingress_that_is_not_served)
{
	static const struct {
		const char *shared, *ns, *route_host;
		enum ingress_content content;
		bool is_closed;
	} cases[] = {
		{ "true", "n", "a.b.c", INGRESS_WHOLE, true },
		{ "true", "n", "*.c", INGRESS_WHOLE, true },
		{ "true", "n", "x.b.c", INGRESS_WHOLE, false },
		{ "true", "n", "x.b.c", INGRESS_UNREADABLE, true },
		{ "true", "other", "*", INGRESS_UNREADABLE, false },
		{ "false", "n", "*", INGRESS_UNREADABLE, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *host = "a.b.c";
		const struct ingress_row row = { .key = BYTES_STR("n/i"),
						 .ns = cases[i].ns,
						 .hosts = &host,
						 .host_count = 1,
						 .options.guarded = true };
		const struct ingress_row *left_out = &row;
		struct ingress_rows all = { 0 };
		struct fixture f;

		begin(&f);
		put(&f, "g", "gateway",
		    arena_printf(&f.world.arena,
				 PORT("'shared':%s,'listeners':[{'id':'any','protocol':'http','"
				      "host':'*'}]"),
				 cases[i].shared));
		put_route(&f, 1, cases[i].route_host, "'matches':[{" ROOT "}]," WEB);
		if (cases[i].content == INGRESS_UNREADABLE)
			ingress_rows_put_unreadable(&all, cases[i].ns, "i");
		ingress_missing_add_for_routes(&f.missing, &all, &left_out,
					       cases[i].content == INGRESS_WHOLE);
		CHECK_INT(strstr(make_file(&f, "gateway-prefix.map"), ":web:") == NULL,
			  cases[i].is_closed);
		CHECK_INT(f.problems.count, cases[i].is_closed);
		end(&f);
		ingress_rows_deinit(&all);
	}
}

TEST(gateway, matches_are_ordered_by_conditions_and_then_by_age)
{
	struct fixture f;

	begin(&f);
	put_route(&f, 1, "*", "'matches':[{" ROOT "}]," WEB);
	put_route(&f, 2, "*",
		  "'matches':[{" ROOT "},{" ROOT
		  ",'queryParams':[{'type':'Exact','name':'Q','value':'1'}]}]");
	put_route(&f, 3, "*",
		  "'matches':[{" ROOT
		  ",'headers':[{'type':'Exact','name':'H','value':'a, \\n'}]}]");
	put_route(&f, 4, "*", "'matches':[{" ROOT ",'method':'GET'}]," WEB);
	CHECK_STR(make_file(&f, "gateway-records.map"),
		  "1 pool,gateway_n:web:80:http,\n"
		  "2 object,HTTPRoute/n/r1, failure,500, draw,1, backend,1,1\n"
		  "3 object,HTTPRoute/n/r2, failure,500,\n"
		  "4 object,HTTPRoute/n/r3, failure,500,\n"
		  "5 object,HTTPRoute/n/r4, failure,500, draw,1, backend,1,1\n"
		  "6 rule,3,\n"
		  "7 next,6, rule,2,\n"
		  "8 next,7, query,Q,1 rule,3,\n"
		  "9 next,8, header,h,a%2C%20%0A rule,4,\n"
		  "10 next,9, method,GET, rule,5,\n");
	CHECK_STR(make_file(&f, "gateway-prefix.map"), "1/ -;-;2;1\n");
	end(&f);
}

TEST(gateway, an_invalid_record_is_left_out_alone)
{
	static const char *const cases[][2] = {
		{ "a b", "'matches':[{" ROOT "}]" },
		{ "a", "'matches':[{'path':{'type':'PathPrefix','value':''}}]" },
		{ "a", "'matches':[{'path':{'type':'RegularExpression','value':'(*ACCEPT)'}}]" },
		{ "a", "'backends':[{'weight':1,'tls':{'hostname':'a) verify none'}}]" },
		{ "a", "'backends':[{'weight':1,'namespace':'n','name':'a\\nb','port':1}]" },
		{ "a", "'filters':[{'type':'RequestHeaderModifier','requestHeaderModifier':{'"
		       "remove':['Content-length']}}]" },
		{ "a", "'filters':[{'type':'CORS','cors':{},'urlRewrite':{'hostname':'a b'}}]" },
	};
	struct fixture f;

	begin(&f);
	put_route(&f, 2, "*", "'matches':[{" ROOT "}]," WEB);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put_route(&f, 1, cases[i][0], cases[i][1]);
		CHECK_STR(make_file(&f, "gateway-prefix.map"),
			  "1/ gateway_n:web:80:http;HTTPRoute/n/r2;2;1\n");
		CHECK(f.problem != NULL);
	}
	end(&f);
}

TEST(gateway, nothing_is_served_without_its_cas)
{
	struct fixture f;

	begin(&f);
	put(&f, "ca", "ca.crt", "'no PEM'");
	put_route(&f, 1, "*",
		  "'matches':[{" ROOT "}],'backends':[{'weight':1,'namespace':'n','name':'web','"
		  "port':80,'tls':{'hostname':'a','authorities':['ca']}}]");
	CHECK_STR(make_file(&f, "gateway-prefix.map"), "1/ -;-;2;1\n");
	CHECK_INT(f.routes.pool_count, 0);
	put(&f, "g", "gateway",
	    PORT("'clients':['ca'],'listeners':[{'id':'any','protocol':'https','host':'*'}]"));
	CHECK_STR(make_file(&f, GATEWAY_PORTS_FILE), "no file");
	end(&f);
}

TEST(gateway, a_port_of_another_program_is_left_out)
{
	struct fixture f;

	begin(&f);
	CHECK_STR(make_file(&f, GATEWAY_PORTS_FILE), "61000-80 - 0\n");
	map_set_u64(&f.busy, 61000, &f);
	CHECK_STR(make_file(&f, GATEWAY_PORTS_FILE), "no file");
	CHECK_STR(f.problem, "n/g needs port 61000, which is in use");
	end(&f);
}

TEST(gateway, weights_repeat_endpoints_of_udp_within_a_limit)
{
	static const struct {
		const char *weight;
		size_t count;
	} cases[] = {
		{ "3", 6 }, { "0", 2 }, { "x", 2 }, { "99999999999", GATEWAY_SLICE_SHARES_MAX }
	};
	struct fixture f;

	begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct service *web = services_get(&f.world.services, BYTES_STR("n/web"));
		struct backends b;

		proxy_world_put_slice(&f.world,
				      arena_printf(&f.world.arena,
						   "{'metadata':{'namespace':'n','name':'s','"
						   "labels':{'kubernetes.io/service-name':'web'},"
						   "'annotations':{'" GATEWAY_SLICE_WEIGHT
						   "':'%s'}},'addressType':'IPv4',"
						   "'ports':[{'name':'t','port':1},{'name':'u','"
						   "port':1,'protocol':'UDP'}],"
						   "'endpoints':[{'addresses':['10.0.0.1']},{'"
						   "addresses':['10.0.0.2']}]}",
						   cases[i].weight));
		proxy_backends(&f.world.services, web, &web->spec->ports[0], 4, &f.world.arena, &b);
		CHECK_INT(b.cluster_count, 2);
		proxy_backends(&f.world.services, web, &web->spec->ports[1], 4, &f.world.arena, &b);
		CHECK_INT(b.cluster_count, cases[i].count);
		for (size_t j = 0; j < b.cluster_count; j++)
			CHECK_INT(b.cluster[j].address.bytes[3], j < b.cluster_count / 2 ? 1 : 2);
	}
	end(&f);
}
