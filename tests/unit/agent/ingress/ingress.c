/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/ingress: HAProxy's files and commands for Ingresses. */
#include "agent/network/ingress/certificate_list.h"
#include "agent/network/ingress/config.h"
#include "agent/network/ingress/headers.h"
#include "agent/network/ingress/refusals.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/ingress/digests.h"
#include "tests/unit/agent/proxy_world.h"

struct fixture {
	struct proxy_world world;
	struct ingress_rows rows;
	struct ingress_secrets secrets;
	struct map headers;
	struct ingress_routes routes;
	size_t left_out;
	const char *problems; /* One in each line. */
};

static void setup(struct fixture *f)
{
	static const char *const services[] = { "s", "t", "d", "old", "young", "all" };

	*f = (struct fixture){ 0 };
	proxy_world_init(&f->world, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(services); i++)
		proxy_world_put(&f->world,
				arena_printf(&f->world.arena,
					     "{'metadata':{'namespace':'n','name':'%s'},'spec':{'"
					     "ports':[{'name':'http','port':80}]}}",
					     services[i]));
}

static void teardown(struct fixture *f)
{
	ingress_rows_deinit(&f->rows);
	map_deinit(&f->headers);
	map_deinit(&f->secrets.pems);
	map_deinit(&f->secrets.names);
	map_deinit(&f->secrets.authorities);
	map_deinit(&f->secrets.revocations);
	proxy_world_deinit(&f->world);
}

/* Adds an Ingress in namespace n, created in this year. `spec` has no braces. */
static void put(struct fixture *f, const char *name, int year, const char *spec)
{
	struct arena *a = &f->world.arena;
	const struct value v = proxy_world_json(
		a, arena_printf(a,
				"{'metadata':{'namespace':'n','name':'%s','creationTimestamp':'%d-"
				"01-01T00:00:00Z'},'spec':{%s}}",
				name, year, spec));

	ingress_rows_put(&f->rows, &v);
}

static void put_class(struct fixture *f, const char *name, const char *controller)
{
	struct arena *a = &f->world.arena;
	const struct value v = proxy_world_json(
		a, arena_printf(a, "{'metadata':{'name':'%s'},'spec':{'controller':'%s'}}", name,
				controller));

	ingress_rows_put_class(&f->rows, &v);
}

static size_t make(struct fixture *f)
{
	const struct ingress_row **rows;
	size_t n = ingress_rows_served(&f->rows, 1000, &f->world.arena, &rows, &f->left_out);
	struct ingress_problems problems = { .a = &f->world.arena };

	ingress_routes_make(rows, n, &f->world.services, &f->secrets, &f->headers, &problems,
			    &f->routes);
	f->problems = "";
	for (size_t i = 0; i < problems.count; i++)
		f->problems = arena_printf(problems.a, "%s%s: %s\n", f->problems,
					   (const char *)problems.items[i].row->key.data,
					   problems.items[i].message);
	ingress_problems_deinit(&problems);
	return n;
}

static struct bytes raw_file(struct fixture *f, const char *name)
{
	for (size_t i = 0; i < f->routes.file_count; i++) {
		const struct ingress_file *file = &f->routes.files[i];

		if (strcmp(number_digests(&f->world.arena, BYTES_STR(file->name)), name) == 0)
			return file->content;
	}
	return BYTES_STR("none");
}

/* Without digests, and without the "Ingress/ns/name;" of rules. */
static const char *file(struct fixture *f, const char *name)
{
	char *text = number_digests(&f->world.arena, raw_file(f, name));

	for (char *at = text; (at = strstr(at, " Ingress/")) != NULL;) {
		const char *rest = at + strcspn(at, ";") + 1;

		memmove(++at, rest, strlen(rest) + 1);
	}
	return text;
}

#define STEPS                "(*LIMIT_MATCH=2000)"
#define OURS                 "'ingressClassName':'tripod',"
#define TO(service)          "'backend':{'service':{'name':'" service "','port':{'number':80}}}"
#define PATH(type, path, to) "{'pathType':'" type "','path':'" path "'," TO(to) "}"
#define RULE(host, paths)    "{'host':'" host "','http':{'paths':[" paths "]}}"
#define RULES(rules)         OURS "'rules':[" rules "]"
#define ONE(host, path)      RULES(RULE(host, PATH("Prefix", path, "s")))
#define DEFAULT(service)                                                                           \
	"'defaultBackend':{'service':{'name':'" service "','port':{'name':'http'}}}"

/* Expected lines of each map. */
static const struct {
	const char *name, *spec, *file, *want;
} maps[] = {
	{ "a host", ONE("a.example", "/"), "hosts.map", "a.example a.example\n" },
	{ "a wildcard", ONE("*.b.example", "/"), "wildcards.map", "b.example *.b.example\n" },
	{ "a wildcard is no host", ONE("*.b.example", "/"), "hosts.map", "" },
	{ "all below a prefix", ONE("a.example", "/x"), "prefix.map", "a.example/x/ n:s:80\n" },
	{ "a slash at its end is the same", ONE("a.example", "/x/"), "prefix.map",
	  "a.example/x/ n:s:80\n" },
	{ "everything", ONE("a.example", "/"), "prefix.map", "a.example/ n:s:80\n" },
	{ "a wildcard's prefix", ONE("*.b.example", "/x"), "prefix.map",
	  "*.b.example/x/ n:s:80\n" },
	{ "exact", RULES(RULE("a.example", PATH("Exact", "/x/", "s"))), "exact.map",
	  "a.example/x/ n:s:80\n" },
	{ "as we like it: a prefix",
	  RULES(RULE("a.example", PATH("ImplementationSpecific", "/x", "s"))), "prefix.map",
	  "a.example/x/ n:s:80\n" },
	{ "without a path",
	  RULES(RULE("a.example", "{'pathType':'ImplementationSpecific'," TO("s") "}")),
	  "prefix.map", "a.example/ n:s:80\n" },
	{ "without a host", RULES("{'http':{'paths':[" PATH("Prefix", "/x", "s") "]}}"),
	  "prefix.map", "*/x/ n:s:80\n" },
	{ "the first of two that are equal",
	  RULES(RULE("a.example", PATH("Prefix", "/x", "s") "," PATH("Prefix", "/x/", "t"))),
	  "prefix.map", "a.example/x/ n:s:80\n" },
	{ "a host's default backend",
	  OURS DEFAULT("d") ",'rules':[" RULE("a.example", PATH("Prefix", "/x", "s")) "]",
	  "defaults.map", "a.example n:d:http\n* n:d:http\n" },
	{ "what is no Service is answered by nobody",
	  RULES(RULE("a.example", "{'pathType':'Exact','path':'/','backend':{'resource':{'kind':"
				  "'Bucket','name':'b'}}}")),
	  "exact.map", "a.example/ nobody\n" },
	/* Characters that must not occur in a line, and normalization of paths. */
	{ "blanks and lines", ONE("a.example", "/a b\\nevil.example/ n:t:80"), "prefix.map",
	  "a.example/a%20b%0Aevil.example/%20n:t:80/ n:s:80\n" },
	{ "a NUL", ONE("a.example", "/a\\u0000b"), "prefix.map", "a.example/a%00b/ n:s:80\n" },
	{ "letters of all the world", ONE("a.example", "/\\u00e9"), "prefix.map",
	  "a.example/%C3%A9/ n:s:80\n" },
	{ "escapes that need not be", ONE("a.example", "/%61%7e%2d"), "prefix.map",
	  "a.example/a~-/ n:s:80\n" },
	{ "escapes in lower case", ONE("a.example", "/%c3%a9%2f"), "prefix.map",
	  "a.example/%C3%A9/ n:s:80\n" },
	{ "reserved characters", ONE("a.example", "/%40a%3a|"), "prefix.map",
	  "a.example/@a:%7C/ n:s:80\n" },
	{ "slashes in a row", ONE("a.example", "//a/%2Fb//"), "prefix.map",
	  "a.example/a/b/ n:s:80\n" },
	{ "a percent sign alone", ONE("a.example", "/100%/%4"), "prefix.map",
	  "a.example/100%25/%254/ n:s:80\n" },
	{ "a host that is none", ONE("a.example x\\nb.example", "/"), "hosts.map", "" },
	{ "nor has it paths", ONE("a.example x\\nb.example", "/"), "prefix.map", "" },
	{ "a service that is not there", RULES(RULE("a.example", PATH("Prefix", "/", "gone"))),
	  "prefix.map", "a.example/ nobody\n" },
	{ "a service that is none", RULES(RULE("a.example", PATH("Prefix", "/", "s\\nbackend x"))),
	  "prefix.map", "a.example/ nobody\n" },
};

TEST(ingress_routes, rules_become_map_entries)
{
	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		struct fixture f;

		setup(&f);
		put(&f, "i", 2026, maps[i].spec);
		make(&f);
		if (strcmp(file(&f, maps[i].file), maps[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s: \"%s\", want \"%s\"", maps[i].name,
				  file(&f, maps[i].file), maps[i].want);
		teardown(&f);
	}
}

/* Adds an Ingress for a.example with a rewrite-target and these paths, split by blanks. */
static void put_rewrite(struct fixture *f, const char *target, const char *paths)
{
	struct arena *a = &f->world.arena;
	scoped_buf list = { 0 };

	for (const char *c = paths; *c != '\0'; c += strspn(c, " ")) {
		size_t len = strcspn(c, " ");

		buf_printf(&list,
			   "%s{'pathType':'ImplementationSpecific','path':'%.*s'," TO("s") "}",
			   list.len > 0 ? "," : "", (int)len, c);
		c += len;
	}
	buf_add_byte(&list, '\0');
	const struct value v = proxy_world_json(
		a,
		arena_printf(a,
			     "{'metadata':{'namespace':'n','name':'i','creationTimestamp':'2026-01-"
			     "01T00:00:00Z','annotations':{'nginx.ingress.kubernetes.io/rewrite-"
			     "target':'%s'}},'spec':{" RULES(RULE("a.example", "%s")) "}}",
			     target, (const char *)list.data));

	ingress_rows_put(&f->rows, &v);
}

TEST(ingress_routes, regular_expressions_and_their_groups)
{
	struct fixture f;

	setup(&f);
	put_rewrite(&f, "/$2/x?v=$1", "/v([0-9])/(a|b) /longest-of-all/(a|b)/(c) /plain /[a-Z]");
	make(&f);
	CHECK_STR(file(&f, "patterns.map"), STEPS
		  "^a\\.example\\|(?i:/longest-of-all/(a|b)/(c)) n:s:80|n/i|1@0\n" STEPS
		  "^a\\.example\\|(?i:/v([0-9])/(a|b)) n:s:80|n/i|0@1\n" STEPS
		  "^a\\.example\\|(?i:/plain) n:s:80|n/i|2@2\n" STEPS "^a\\.example\\| none@3\n");
	CHECK_STR(file(&f, "prefix.map"), "");
	CHECK_STR(file(&f, "rewrites.map"),
		  "^n/i\\|1:(?i:/longest-of-all/(a|b)/(c)) /\\2/x\\x00?v\\x00=\\1\n"
		  "^n/i\\|0:(?i:/v([0-9])/(a|b)) /\\2/x\\x00?v\\x00=\\1\n"
		  "^n/i\\|2:(?i:/plain) /\\2/x\\x00?v\\x00=\\1\n");
	/* A path that is its own target is neither an expression nor rewritten. */
	put_rewrite(&f, "/", "/");
	make(&f);
	CHECK_STR(file(&f, "prefix.map"), "a.example/ n:s:80|n/i|0\n");
	CHECK_STR(file(&f, "rewrites.map"), "");
	teardown(&f);
}

TEST(ingress_routes, beside_expressions_a_guard_ignores_case)
{
	struct fixture f;
	struct value guarded;

	setup(&f);
	guarded = proxy_world_json(
		&f.world.arena,
		"{'metadata':{'namespace':'n','name':'g','creationTimestamp':'2026-01-01T00:00:00Z'"
		",'annotations':{'" INGRESS_ANNOTATIONS
		"allowlist-source-range':'10.0.0.0/8'}},'spec':{" RULES(
			RULE("a.example",
			     "{'pathType':'Prefix','path':'/a.b c'," TO(
				     "s") "},{'pathType':'Exact','path':'/e'," TO("s") "}")) "}}");
	ingress_rows_put(&f.rows, &guarded);
	make(&f);
	CHECK_STR(file(&f, "patterns.map"), "");
	put_rewrite(&f, "/$1", "/(.*)");
	make(&f);
	CHECK_STR(file(&f, "patterns.map"), STEPS
		  "^a\\.example\\|(?i:/e)$ n:s:80|n/g|1@0\n" STEPS
		  "^a\\.example\\|(?i:/a\\.b\\x20c)(?:/|$|;) n:s:80|n/g|0@1\n" STEPS
		  "^a\\.example\\|(?i:/(.*)) n:s:80|n/i|0@2\n" STEPS "^a\\.example\\| none@3\n");
	teardown(&f);
}

/* HAProxy treats the rest of an overlong line as another line. */
TEST(ingress_routes, long_paths_are_omitted)
{
	struct fixture f;
	scoped_buf path = { 0 };

	setup(&f);
	for (int64_t i = 0; i < LIMIT_INGRESS_PATH_BYTES; i++)
		buf_add_str(&path, " ");
	buf_add_byte(&path, '\0');
	put(&f, "long", 2026,
	    arena_printf(&f.world.arena, ONE("a.example", "/%s"), (const char *)path.data));
	put(&f, "fits", 2026,
	    arena_printf(&f.world.arena, ONE("b.example", "/%s"), (const char *)path.data + 1));
	make(&f);
	CHECK(strncmp(file(&f, "prefix.map"), "b.example/%20", 13) == 0);
	CHECK(strlen(file(&f, "prefix.map")) < 16384 - 1);
	teardown(&f);
}

TEST(ingress_routes, the_longest_rewrite_fits_into_a_line)
{
	struct fixture f;
	scoped_buf path = { 0 }, target = { 0 };

	setup(&f);
	for (int i = 0; i < 511; i++)
		buf_add_str(&path, "\xc3\xa9");
	for (int i = 0; i < 4094; i++)
		buf_add_byte(&target, '&');
	put_rewrite(
		&f,
		arena_printf(&f.world.arena, "/?%.*s", (int)target.len, (const char *)target.data),
		arena_printf(&f.world.arena, "/%.*s", (int)path.len, (const char *)path.data));
	make(&f);
	CHECK(strlen(file(&f, "rewrites.map")) > 20000);
	CHECK(strlen(file(&f, "rewrites.map")) < (size_t)LIMIT_INGRESS_HEADER_BYTES);
	teardown(&f);
}

TEST(ingress_routes, a_backend_without_a_pool_is_a_problem)
{
	struct fixture f;

	setup(&f);
	proxy_world_put(&f.world, "{'metadata':{'namespace':'n','name':'far'},'spec':{'type':'"
				  "ExternalName','externalName':'a.example'}}");
	proxy_world_put(&f.world, "{'metadata':{'namespace':'n','name':'dns'},'spec':{'ports':[{'"
				  "protocol':'UDP','port':80}]}}");
	put(&f, "i", 2026,
	    RULES(RULE("a.example",
		       PATH("Prefix", "/c", "far") "," PATH("Prefix", "/b", "dns") "," PATH(
			       "Prefix", "/a", "gone"))));
	make(&f);
	CHECK_INT(f.routes.pool_count, 0);
	CHECK_STR(f.problems,
		  "n/i: the backend far:80 answers 503: Services of the type ExternalName are not "
		  "supported\n"
		  "n/i: the backend dns:80 answers 503: the Service has no such TCP port\n"
		  "n/i: the backend gone:80 answers 503: the Service does not exist\n");
	teardown(&f);
}

#define WIDE(port)                                                                                 \
	"{'pathType':'Prefix','path':'/" port                                                      \
	"','backend':{'service':{'name':'wide','port':{'number':" port "}}}}"

TEST(ingress_routes, ports_times_endpoints_of_a_service_are_limited)
{
	struct fixture f;

	setup(&f);
	proxy_world_put_wide(&f.world, "", "TCP", 3, 6000);
	put(&f, "i", 2026, RULES(RULE("a.example", WIDE("3") "," WIDE("2") "," WIDE("1"))));
	make(&f);
	CHECK_INT(f.routes.pool_count, 2);
	CHECK_STR(f.problems, "n/i: the backend wide:1 answers 503: Ingresses refer to too many "
			      "ports of a Service with so many endpoints\n");
	teardown(&f);
}

TEST(ingress_rows, serves_only_its_own_classes)
{
	static const struct {
		const char *spec;
		size_t served;
	} cases[] = {
		{ "'ingressClassName':'tripod'", 1 },
		{ "'ingressClassName':'nginx'", 0 },
		{ "'x':1", 0 },
		{ "'ingressClassName':'edge'", 1 },
		{ "'ingressClassName':'taken'", 0 },
	};
	struct fixture f;

	setup(&f);
	put_class(&f, "edge", "tripod.io/ingress");
	put_class(&f, "taken", "other.example/ingress");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put(&f, "i", 2026, cases[i].spec);
		if (make(&f) != cases[i].served)
			test_fail(__FILE__, __LINE__, "%s", cases[i].spec);
	}
	/* Another controller takes over the class name. */
	put(&f, "i", 2026, "'ingressClassName':'tripod'");
	put_class(&f, "tripod", "other.example/ingress");
	CHECK_INT(make(&f), 0);
	ingress_rows_remove_class(&f.rows, BYTES_STR("tripod"));
	CHECK_INT(make(&f), 1);
	ingress_rows_mark(&f.rows);
	ingress_rows_sweep(&f.rows);
	CHECK_INT(make(&f), 0);
	teardown(&f);
}

TEST(ingress_routes, the_oldest_ingress_has_priority)
{
	struct fixture f;

	setup(&f);
	put(&f, "a", 2026,
	    RULES(RULE("a.example", PATH("Prefix", "/", "young"))) "," DEFAULT("young"));
	put(&f, "b", 2025, RULES(RULE("a.example", PATH("Prefix", "/", "old"))) "," DEFAULT("old"));
	make(&f);
	CHECK_STR(file(&f, "prefix.map"), "a.example/ n:old:80\n");
	CHECK_STR(file(&f, "defaults.map"), "a.example n:old:http\n* n:old:http\n");
	CHECK_STR(f.problems,
		  "n/a: the path / of a.example is ignored: the older Ingress n/b has it too\n");
	/* An Ingress with only a default backend has priority. */
	put(&f, "c", 2027, OURS DEFAULT("all"));
	make(&f);
	CHECK_STR(file(&f, "defaults.map"), "a.example n:old:http\n* n:all:http\n");
	teardown(&f);
}

TEST(ingress_rows, omits_the_newest_if_there_are_too_many)
{
	struct fixture f;
	const struct ingress_row **rows;

	setup(&f);
	put(&f, "young", 2026, ONE("a.example", "/"));
	put(&f, "old", 2025, ONE("b.example", "/"));
	CHECK_INT(ingress_rows_served(&f.rows, 3, &f.world.arena, &rows, &f.left_out), 1);
	CHECK_INT(f.left_out, 1);
	CHECK_STR((const char *)rows[0]->key.data, "n/old");
	teardown(&f);
}

/* ---- refusals ---- */

/* Searches with a HAProxy that refuses the hosts for which `bad` has an "x", and everything if it begins
 * with "!". Returns the same text for those that are closed afterwards. */
static const char *search(struct fixture *f, struct ingress_search *s, const char *bad,
			  size_t *ret_trials)
{
	char *closed = arena_strdup(&f->world.arena, bad);

	for (*ret_trials = 0;; ++*ret_trials) {
		bool trial = ingress_search_prepare(s, &f->rows), refused = bad[0] == '!';

		make(f);
		for (size_t i = 0; bad[i] != '\0'; i++) {
			bool open = strstr(file(f, "prefix.map"),
					   arena_printf(&f->world.arena, "h%zu.example/ n:s:80",
							i)) != NULL;

			refused |= open && bad[i] == 'x';
			closed[i] = open ? '.' : 'x';
		}
		if (!trial)
			return closed;
		ingress_search_result(s, &f->rows, refused ? "no" : NULL);
	}
}

static void put_numbered(struct fixture *f, size_t i)
{
	put(f, arena_printf(&f->world.arena, "i%zu", i), 2026,
	    arena_printf(&f->world.arena, ONE("h%zu.example", "/"), i));
}

TEST(ingress_refusals, only_the_causes_are_closed)
{
	static const struct {
		const char *bad, *want;
		size_t loaded, trials_max; /* The first `loaded` have been accepted before. */
	} cases[] = {
		{ "...............x", "...............x", 15, 2 },
		{ "......x.........", "......x.........", 0, 20 },
		{ "......x.........", "......x.........", 15, 21 }, /* Its Secret has changed. */
		{ "x.x..xx........x", "x.x..xx........x", 0, 48 },
		{ "xxxxxxxxxxxxxxxx", "xxxxxxxxxxxxxxxx", 0, 21 },
		{ "................", "................", 16, 1 }, /* A port is in use. */
		{ "!...............", "................", 8, 2 },
	};

	for (size_t c = 0; c < ARRAY_SIZE(cases); c++) {
		struct ingress_search s;
		struct fixture f;
		size_t trials;

		setup(&f);
		for (size_t i = 0; cases[c].bad[i] != '\0'; i++) {
			put_numbered(&f, i);
			if (i < cases[c].loaded)
				ingress_refusals_loaded(&f.rows);
		}
		ingress_search_begin(&s, &f.rows);
		CHECK_STR(search(&f, &s, cases[c].bad, &trials), cases[c].want);
		if (trials > cases[c].trials_max)
			test_fail(__FILE__, __LINE__, "%s: %zu trials", cases[c].bad, trials);
		teardown(&f);
	}
}

TEST(ingress_refusals, a_changed_ingress_is_closed_until_it_has_passed)
{
	struct ingress_search s;
	struct fixture f;
	size_t trials;

	setup(&f);
	put_numbered(&f, 0);
	put_numbered(&f, 1);
	ingress_search_begin(&s, &f.rows);
	CHECK_STR(search(&f, &s, ".x", &trials), ".x");
	CHECK(!ingress_search_retry(&s, &f.rows));
	put_numbered(&f, 1);
	CHECK_STR(search(&f, &s, "..", &trials), ".x");
	CHECK(ingress_search_retry(&s, &f.rows));
	CHECK_STR(search(&f, &s, ".x", &trials), ".x");
	ingress_refusals_expire(&f.rows);
	CHECK(ingress_search_retry(&s, &f.rows));
	CHECK_STR(search(&f, &s, "..", &trials), "..");
	teardown(&f);
}

TEST(ingress_routes, a_namespace_gets_pools_although_another_has_used_up_the_limit)
{
	struct fixture f;
	struct arena *a = &f.world.arena;
	struct ingress_problems problems = { .a = a };
	const struct ingress_row **rows;
	scoped_buf paths = { 0 }, ports = { 0 };
	struct value v;
	size_t count;

	setup(&f);
	for (int port = 1; port <= 100; port++)
		buf_printf(&ports, "%s{'name':'p%d','port':%d}", port == 1 ? "" : ",", port, port);
	for (int i = 0; i <= LIMIT_INGRESS_POOLS; i++) {
		if (i % 100 == 0)
			proxy_world_put(&f.world,
					arena_printf(a,
						     "{'metadata':{'namespace':'big','name':'s%d'},"
						     "'spec':{'ports':[%s]}}",
						     i / 100, arena_text(a, buf_bytes(&ports))));
		buf_printf(&paths,
			   "%s{'path':'/"
			   "%d','pathType':'Exact','backend':{'service':{'name':'s%d','port':{'"
			   "number':%d}}}}",
			   i == 0 ? "" : ",", i, i / 100, i % 100 + 1);
	}
	v = proxy_world_json(a,
			     arena_printf(a,
					  "{'metadata':{'namespace':'big','name':'i'},'spec':{" OURS
					  "'rules':[{'host':'a.example','http':{'paths':[%s]}}]}}",
					  arena_text(a, buf_bytes(&paths))));
	ingress_rows_put(&f.rows, &v);
	put(&f, "late", 2026, ONE("b.example", "/"));
	count = ingress_rows_served(&f.rows, (size_t)LIMIT_INGRESS_PATHS, a, &rows, &f.left_out);
	ingress_routes_make(rows, count, &f.world.services, NULL, &f.headers, &problems, &f.routes);
	CHECK_INT(f.routes.pool_count, LIMIT_INGRESS_POOLS + 1);
	CHECK_STR(f.routes.pools[LIMIT_INGRESS_POOLS].service, "n/s");
	ingress_problems_deinit(&problems);
	teardown(&f);
}

/* ---- certificates ---- */

TEST(certificate_list, lines_fit_and_exclude_the_oldest_names)
{
	for (int digits = 4; digits <= 60; digits += 56) {
		struct certificate_list list = { 0 };
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };
		char *text;

		for (int i = 0; i < 3000; i++)
			certificate_list_add(
				&a, &list,
				(struct certificate_use){ "own", "",
							  arena_printf(&a, "%0*d.x", digits, i) });
		certificate_list_add(&a, &list, (struct certificate_use){ "wide", "", "*.x" });
		certificate_list_write(&list, "default", &out);
		text = arena_text(&a, buf_bytes(&out));
		CHECK(strstr(text, arena_printf(&a, "2999.x\nwide *.x !%0*d.x !", digits, 0)) !=
		      NULL);
		for (char *line; (line = strsep(&text, "\n")) != NULL;) {
			CHECK(strlen(line) < 65535);
			for (int words = 1; strsep(&line, " ") != NULL; words++)
				CHECK(words < 2048);
		}
	}
}

TEST(ingress_routes, hosts_use_existing_certificates)
{
	struct fixture f;
	struct blob *one = blob_new("one", 3);

	setup(&f);
	map_set(&f.secrets.pems, BYTES_STR("n/one"), one);
	put(&f, "a", 2025,
	    OURS "'tls':[{'secretName':'one','hosts':['a.example','*.b.example']},"
		 "{'secretName':'gone','hosts':['c.example']}],'rules':[]");
	put(&f, "b", 2026, ONE("d.example", "/") ",'tls':[{'secretName':'one'}]");
	make(&f);
	CHECK_STR(file(&f, "certificates.list"),
		  "../default.pem !*\n1.pem a.example *.b.example d.example\n");
	CHECK_STR(file(&f, "1.pem"), "one");
	/* A certificate for all hosts replaces the default one. */
	put(&f, "c", 2026, OURS DEFAULT("s") ",'rules':[{}],'tls':[{'secretName':'one'}]");
	make(&f);
	CHECK(strncmp(file(&f, "certificates.list"), "certificates.list.pem !*\n", 25) == 0);
	CHECK_STR(file(&f, "certificates.list.pem"), "one");
	blob_unref(one);
	teardown(&f);
}

TEST(ingress_routes, a_certificate_for_many_hosts_passes_over_those_of_other_namespaces)
{
#define HOSTLESS   "'rules':[{}],'tls':[{'secretName':'one'}]"
#define WILDCARD   "'tls':[{'secretName':'one','hosts':['*.example']}]"
#define TRUSTS(ns) "'tripod.io/host-namespaces':'" ns "'"
	static const struct {
		const char *ns, *spec, *owners_annotation, *list;
	} cases[] = {
		{ "n", HOSTLESS, "", "certificates.list.pem !*\n" },
		{ "other", HOSTLESS, "", "certificates.list.pem !*\n../default.pem a.example\n" },
		{ "other", HOSTLESS, TRUSTS("other"), "certificates.list.pem !*\n" },
		{ "kube-system", HOSTLESS, "", "certificates.list.pem !*\n" },
		{ "other", WILDCARD, "", "../default.pem !*\n1.pem *.example\n" },
		{ "other", WILDCARD, TRUSTS(""),
		  "../default.pem !*\n1.pem *.example !a.example\n../default.pem a.example\n" },
		{ "kube-system", WILDCARD, TRUSTS(""), "../default.pem !*\n1.pem *.example\n" },
	};
	struct blob *one = blob_new("one", 3);

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture f;
		struct arena *a = &f.world.arena;
		struct value v;

		setup(&f);
		map_set(&f.secrets.pems, BYTES_STR(arena_printf(a, "%s/one", cases[i].ns)), one);
		v = proxy_world_json(a, arena_printf(a,
						     "{'metadata':{'namespace':'n','name':'a','"
						     "annotations':{%s}},'spec':{%s}}",
						     cases[i].owners_annotation,
						     ONE("a.example", "/")));
		ingress_rows_put(&f.rows, &v);
		v = proxy_world_json(
			a,
			arena_printf(a, "{'metadata':{'namespace':'%s','name':'b'},'spec':{%s%s}}",
				     cases[i].ns, OURS, cases[i].spec));
		ingress_rows_put(&f.rows, &v);
		make(&f);
		CHECK_STR(file(&f, "certificates.list"), cases[i].list);
		teardown(&f);
	}
	blob_unref(one);
}

TEST(ingress_routes, an_unlisted_host_has_the_certificate_that_covers_it)
{
	static const char hosts[] = "a.example\nb.example\n*.c.example\n";
	struct blob *names = blob_new(hosts, strlen(hosts));
	struct fixture f;

	setup(&f);
	map_set(&f.secrets.pems, BYTES_STR("n/one"), names);
	map_set(&f.secrets.names, BYTES_STR("n/one"), names);
	put(&f, "a", 2025,
	    OURS "'tls':[{'secretName':'one','hosts':['a.example']}],'rules':["
		 "{'host':'b.example'},{'host':'x.c.example'},{'host':'y.x.c.example'},{'host':'c."
		 "example'}]");
	put(&f, "without-tls", 2025, ONE("z.c.example", "/"));
	make(&f);
	CHECK_STR(file(&f, "certificates.list"),
		  "../default.pem !*\n1.pem a.example b.example x.c.example\n");
	blob_unref(names);
	teardown(&f);
}

TEST(ingress_routes, an_alias_has_the_certificate_of_its_ingress)
{
	struct fixture f;
	struct blob *one = blob_new("one", 3);
	struct value v;

	setup(&f);
	map_set(&f.secrets.pems, BYTES_STR("n/one"), one);
	v = proxy_world_json(
		&f.world.arena,
		"{'metadata':{'namespace':'n','name':'i','annotations':{'" INGRESS_ANNOTATIONS
		"server-alias':'b.example'}},'spec':{" ONE("a.example",
							   "/") ",'tls':[{'secretName':'one'}]}}");
	ingress_rows_put(&f.rows, &v);
	make(&f);
	CHECK_STR(file(&f, "certificates.list"), "../default.pem !*\n1.pem a.example b.example\n");
	blob_unref(one);
	teardown(&f);
}

/* An Ingress whose hosts ask clients for certificates of the Secret's CAs. */
static void put_with_clients(struct fixture *f, const char *name, int year, const char *secret,
			     const char *spec)
{
	struct arena *a = &f->world.arena;
	struct value v = proxy_world_json(
		a, arena_printf(a,
				"{'metadata':{'namespace':'n','name':'%s','creationTimestamp':'%d-"
				"01-01T00:00:00Z','annotations':{'" INGRESS_ANNOTATIONS
				"auth-tls-secret':'%s'}},'spec':{%s}}",
				name, year, secret, spec));

	ingress_rows_put(&f->rows, &v);
}

TEST(ingress_routes, hosts_verify_clients)
{
#define REDIRECTS "x.b.example:ssl:Ingress/n/b 1\nx.b.example:ssl:Ingress/n/a 1\n"
	struct fixture f;
	struct blob *pem = blob_new("pem", 3);

	setup(&f);
	map_set(&f.secrets.pems, BYTES_STR("n/wild"), pem);
	map_set(&f.secrets.authorities, BYTES_STR("n/ca"), pem);
	map_set(&f.secrets.authorities, BYTES_STR("n/other"), pem);
	map_set(&f.secrets.revocations, BYTES_STR("n/ca"), pem);
	put(&f, "tls", 2024,
	    OURS "'tls':[{'secretName':'wild','hosts':['*.b.example']}],'rules':[]");
	/* The CAs of the older Ingress verify clients of this host, whichever Ingress they use. */
	put_with_clients(&f, "a", 2025, "ca", ONE("x.b.example", "/"));
	put_with_clients(&f, "b", 2026, "other", ONE("x.b.example", "/b"));
	make(&f);
	CHECK(f.routes.has_clients);
	CHECK_STR(file(&f, "certificates.list"),
		  "../default.pem !*\n1.pem *.b.example\n"
		  "1.pem [verify optional ca-file ca-2.pem crl-file crl-3.pem] x.b.example\n");
	CHECK_STR(file(&f, "options.map"), REDIRECTS "x.b.example:clients on\n");
	/* Without the CAs every request is refused. */
	map_remove(&f.secrets.authorities, BYTES_STR("n/ca"));
	make(&f);
	CHECK_STR(file(&f, "options.map"), REDIRECTS "x.b.example:clients closed\n");
	blob_unref(pem);
	teardown(&f);
}

/* A certificate may have a line for a name that only a wildcard's rules serve. */
TEST(ingress_routes, a_wildcard_verifies_clients_of_its_names)
{
	struct fixture f;
	struct blob *pem = blob_new("pem", 3);

	setup(&f);
	map_set(&f.secrets.pems, BYTES_STR("n/one"), pem);
	map_set(&f.secrets.authorities, BYTES_STR("n/ca"), pem);
	put(&f, "tls", 2024,
	    ONE("y.b.example",
		"/") ",'tls':[{'secretName':'one','hosts':['x.b.example','y.b.example']}]");
	put_with_clients(&f, "a", 2025, "ca", ONE("*.b.example", "/"));
	make(&f);
	CHECK_STR(file(&f, "certificates.list"),
		  "../default.pem !*\n1.pem [verify optional ca-file ca-2.pem] x.b.example\n"
		  "1.pem y.b.example\n"
		  "../default.pem [verify optional ca-file ca-2.pem] *.b.example !x.b.example "
		  "!y.b.example\n");
	blob_unref(pem);
	teardown(&f);
}

/* ---- headers of responses ---- */

TEST(ingress_headers, all_must_be_allowed)
{
	static const char *const allowed[] = { "X-Frame-Options", "Cache-Control" };
	static const struct {
		const char *data, *why;
	} table[] = {
		{ "'x-frame-options':'DENY'", NULL },
		{ "'X-Frame-Options':'DENY','Server':'x'",
		  "the header Server is not in ingressResponseHeaders" },
		{ "'Cache-Control':'a\\nSet-Cookie: b'",
		  "the value of Cache-Control is not printable ASCII" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct ingress_option *items;
		struct value v;
		const char *why;
		size_t count;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		v = proxy_world_json(&a, arena_printf(&a, "{'data':{%s}}", table[i].data));
		why = ingress_headers_read(&a, &v, allowed, ARRAY_SIZE(allowed), &items, &count);
		CHECK_STR(why == NULL ? "" : why, table[i].why == NULL ? "" : table[i].why);
		if (why == NULL)
			CHECK_STR(items[0].name, "X-Frame-Options");
	}
}

TEST(ingress_routes, headers_of_responses_are_options)
{
	struct ingress_option item = { "X-Frame-Options", "DENY" };
	struct ingress_header_list list = { .valid = true, .items = &item, .count = 1 };
	struct fixture f;
	struct value v;

	setup(&f);
	map_set(&f.headers, BYTES_STR("n/web"), &list);
	for (int i = 0; i < 2; i++) {
		v = proxy_world_json(
			&f.world.arena,
			arena_printf(&f.world.arena,
				     "{'metadata':{'namespace':'n','name':'%s','annotations':{"
				     "'" INGRESS_ANNOTATIONS "custom-headers':'%s'}},'spec':{"
				     "'ingressClassName':'tripod'}}",
				     i == 0 ? "a" : "b", i == 0 ? "web" : "gone"));
		ingress_rows_put(&f.rows, &v);
	}
	make(&f);
	CHECK(f.routes.has_options);
	CHECK_STR(file(&f, "options.map"), "n/a:header:X-Frame-Options DENY\nn/b:closed 1\n");
	teardown(&f);
}

/* ---- servers ---- */

static void put_service(struct fixture *f, const char *ips)
{
	struct arena *a = &f->world.arena;
	scoped_buf endpoints = { 0 };

	proxy_world_put(&f->world, "{'metadata':{'namespace':'n','name':'s'},'spec':{'clusterIP':"
				   "'10.96.0.9','ports':[{'name':'dns','protocol':'UDP','port':80}"
				   ",{'name':'http','port':80}]}}");
	for (const char *c = ips; *c != '\0'; c++)
		buf_printf(&endpoints, "%s{'addresses':['10.1.0.%c'],'conditions':{'ready':true}}",
			   endpoints.len > 0 ? "," : "", *c);
	buf_add_byte(&endpoints, '\0');
	proxy_world_put_slice(
		&f->world,
		arena_printf(a,
			     "{'metadata':{'namespace':'n','name':'s-1','labels':{'kubernetes.io/"
			     "service-name':'s'}},'addressType':'IPv4','ports':[{'name':'http',"
			     "'protocol':'TCP','port':8080}],'endpoints':[%s]}",
			     (const char *)endpoints.data));
}

/* The lines of the commands, with "b" for the backend. Its copy must get the same ones, but keeps no
 * idle connections. */
static const char *update_slots(struct fixture *f, struct ingress_slots *slots, uint64_t now_ms)
{
	struct ingress_commands commands = { 0 };
	scoped_buf text = { 0 }, copy = { 0 }, want = { 0 };

	CHECK(ingress_slots_are_enough(slots, &f->routes, &f->world.services));
	ingress_slots_assign(slots, &f->routes, now_ms);
	ingress_slots_update(slots, &f->world.services, now_ms, &commands);
	for (size_t i = 0; i < commands.count; i++) {
		const char *line = commands.items[i].line, *server = strchr(line, '/');
		const char *idle = strstr(line, "pool-max-conn") ?: strchr(line, '\0');

		if (server == NULL)
			continue;
		if (strstr(line, INGRESS_ONCE_SUFFIX "/") != NULL) {
			buf_printf(&copy, "%.12s%s\n", line, server);
			continue;
		}
		buf_printf(&text, "%.12s%s\n", line, server);
		buf_printf(&want, "%.12s%.*s%s\n", line, (int)(idle - server), server,
			   *idle != '\0' ? "pool-max-conn 0" : "");
	}
	CHECK(bytes_eq(buf_bytes(&want), buf_bytes(&copy)));
	ingress_commands_deinit(&commands);
	return arena_text(&f->world.arena, buf_bytes(&text));
}

TEST(ingress_slots, servers_follow_endpoints)
{
	static const struct {
		const char *endpoints, *want;
	} steps[] = {
		{ "12", "" },
		{ "13", "set server b/s1 addr 10.1.0.3 port +8080\n" },
		{ "123",
		  "add server b/s2 127.0.0.1:+3 disabled pool-max-conn -1 pool-purge-delay 5s\n"
		  "set server b/s2 addr 10.1.0.2 port +8080\n"
		  "set server b/s2 state ready\n" },
		{ "3", "set server b/s0 state maint\nset server b/s2 state maint\n" },
		{ "3", "" },
		{ "4", "set server b/s0 addr 10.1.0.4 port +8080\nset server b/s0 state ready\n"
		       "set server b/s1 state maint\n" },
		{ "", "set server b/s0 state maint\n" },
	};
	struct ingress_slots slots;
	struct fixture f;

	setup(&f);
	put(&f, "i", 2026, ONE("a.example", "/"));
	make(&f);
	put_service(&f, "12");
	ingress_slots_make(&slots, &f.routes, &(struct ingress_slots){ 0 }, &f.world.services, 0);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		put_service(&f, steps[i].endpoints);
		CHECK_STR(update_slots(&f, &slots, 0), steps[i].want);
	}
	ingress_slots_deinit(&slots);
	teardown(&f);
}

static bool has_pool(const struct ingress_slots *slots, const char *name)
{
	scoped_free char *text = mem_text(buf_bytes(&slots->pools.current));

	return strstr(text, name) != NULL;
}

TEST(ingress_slots, a_pool_outlives_its_last_rule_also_in_a_new_process)
{
	struct ingress_slots first, second;
	struct fixture f;

	setup(&f);
	put(&f, "i", 2026, ONE("a.example", "/"));
	make(&f);
	put_service(&f, "1");
	ingress_slots_make(&first, &f.routes, &(struct ingress_slots){ 0 }, &f.world.services, 0);
	put(&f, "i", 2026, RULES(RULE("a.example", PATH("Prefix", "/", "t"))));
	make(&f);
	CHECK_STR(update_slots(&f, &first, 1000), "");
	CHECK(has_pool(&first, "n:s:80 ") && has_pool(&first, "n:t:80 "));
	ingress_slots_make(&second, &f.routes, &first, &f.world.services, 2000);
	CHECK_INT(ingress_slots_due_ms(&second), 1000 + INGRESS_GRACE_MS);
	CHECK_STR(update_slots(&f, &second, 999 + INGRESS_GRACE_MS), "");
	CHECK_STR(update_slots(&f, &second, 1000 + INGRESS_GRACE_MS),
		  "set server b/s0 state maint\n");
	CHECK(!has_pool(&second, "n:s:80 ") && has_pool(&second, "n:t:80 "));
	ingress_slots_deinit(&first);
	ingress_slots_deinit(&second);
	teardown(&f);
}

TEST(ingress_slots, a_pool_needs_a_spare_backend_of_its_kind)
{
	struct ingress_pool pools[49];
	struct ingress_routes routes = { .pools = pools };
	struct ingress_slots slots;
	struct fixture f;

	setup(&f);
	for (size_t i = 0; i < ARRAY_SIZE(pools); i++)
		pools[i] = (struct ingress_pool){ .name = arena_printf(&f.world.arena, "p%zu", i),
						  .service = "n/s",
						  .port = "80" };
	ingress_slots_make(&slots, &routes, &(struct ingress_slots){ 0 }, &f.world.services, 0);
	routes.pool_count = 49;
	CHECK(!ingress_slots_are_enough(&slots, &routes, &f.world.services));
	routes.pool_count = 48;
	CHECK(ingress_slots_are_enough(&slots, &routes, &f.world.services));
	pools[0].cookie = "session";
	CHECK(!ingress_slots_are_enough(&slots, &routes, &f.world.services));
	ingress_slots_deinit(&slots);
	teardown(&f);
}

TEST(ingress_routes, a_change_renames_only_its_own_host)
{
	struct bytes exact, wildcard;
	struct fixture f;

	setup(&f);
	put(&f, "other", 2025, ONE("*.b.example", "/"));
	put_rewrite(&f, "/one", "/x");
	make(&f);
	exact = raw_file(&f, "hosts.map");
	wildcard = raw_file(&f, "wildcards.map");
	put_rewrite(&f, "/two", "/x");
	make(&f);
	CHECK(!bytes_eq(raw_file(&f, "hosts.map"), exact));
	CHECK(bytes_eq(raw_file(&f, "wildcards.map"), wildcard));
	CHECK_STR(number_digests(&f.world.arena, raw_file(&f, "prefix.map")),
		  "*.b.example/ Ingress/n/other;n:s:80\n");
	teardown(&f);
}

TEST(ingress_config, has_the_ports_proxies_and_endpoints)
{
	const struct config_agent keys = { .ingress_http = 80,
					   .ingress_proxies = { "10.0.0.0/8" },
					   .ingress_proxy_count = 1 };
	const struct ingress_settings settings = {
		.keys = &keys, .v6 = true, .logins = "l", .socket = "/s"
	};
	struct ingress_slots slots = { 0 };
	struct fixture f;
	scoped_buf text = { 0 };
	const char *config;

	setup(&f);
	put(&f, "i", 2026, ONE("a.example", "/"));
	make(&f);
	put_service(&f, "1");
	ingress_slots_make(&slots, &f.routes, &(struct ingress_slots){ 0 }, &f.world.services, 0);
	ingress_config_write(&settings, &f.routes, &slots, &text);
	buf_add_byte(&text, '\0');
	config = (const char *)text.data;
	CHECK(strstr(config,
		     "\thttp-request set-dst-port int(0)\n\tserver s0 10.1.0.1:+8080\nbackend ") !=
	      NULL);
	CHECK(strstr(config, "\tbind *:80\n\tbind [::]:80 v6only\n") != NULL);
	CHECK(strstr(config, " ssl ") == NULL);
	CHECK(strstr(config, "\tacl from_proxy src 10.0.0.0/8\n") != NULL);
	CHECK(strstr(config, "' -m reg unless from_proxy\n") != NULL);
	ingress_slots_deinit(&slots);
	teardown(&f);
}
