/* SPDX-License-Identifier: Apache-2.0 */
/* agent/network/ingress/hosts: which rules apply when Ingresses share a host, and in what order. */
#include "agent/network/ingress/hosts.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/hosts/ingress_outline.h"
#include "base/limits.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/proxy_world.h"

#define NGINX(name, value) "'" INGRESS_ANNOTATIONS name "':'" value "'"
#define REGEX              NGINX("use-regex", "true")
#define GUARD              NGINX("allowlist-source-range", "10.0.0.0/8")
#define CANARY             NGINX("canary", "true")
#define CLIENTS            NGINX("auth-tls-secret", "ca")
#define ONLY(list)         "'" INGRESS_HOST_NAMESPACES "':'" list "'"
#define SINCE(list)        "'" INGRESS_HOSTS_SINCE "':'" list "'"
#define EXCLUDED           "h=999999999999"
#define PRIORITY(n)        "'" INGRESS_TRAEFIK "router.priority':'" #n "'"
#define CHALLENGE          "/.well-known/acme-challenge/t"

/* Paths are separated by blanks. "=" begins an exact one; "*" is a default backend. */
struct object {
	const char *ns, *host, *paths, *annotations;
};

static struct value make_object(struct arena *a, const struct object *o, size_t age)
{
	static const char backend[] = "{'service':{'name':'s','port':{'number':80}}}";
	const char *paths = "", *fallback = "", *rules = "";

	for (const char *c = o->paths; *c != '\0'; c += strspn(c, " ")) {
		int len = (int)strcspn(c, " "), exact = *c == '=';

		if (*c == '*')
			fallback = arena_printf(a, "'defaultBackend':%s,", backend);
		else
			paths = arena_printf(a, "%s%s{'pathType':'%s','path':'%.*s','backend':%s}",
					     paths, paths[0] == '\0' ? "" : ",",
					     exact ? "Exact" : "Prefix", len - exact, c + exact,
					     backend);
		c += len;
	}
	if (o->host != NULL)
		rules = arena_printf(a, "{'host':'%s','http':{'paths':[%s]}}", o->host, paths);
	return proxy_world_json(
		a,
		arena_printf(
			a,
			"{'metadata':{'namespace':'%s','name':'i%zu','creationTimestamp':'%s','"
			"annotations':{%s}},'spec':{%s'ingressClassName':'tripod','rules':[%s]}}",
			o->ns, age, arena_time_text(a, (int64_t)age * 1000), o->annotations,
			fallback, rules));
}

static void put_object(struct ingress_rows *rows, struct arena *a, const struct object *o,
		       size_t age)
{
	const struct value v = make_object(a, o, age);

	ingress_rows_put(rows, &v);
}

/* "host: ns path, ns path, ns default; ... !ns" with the Ingresses that have a problem at the end. */
static const char *describe_hosts(struct ingress_rows *rows, struct arena *a)
{
	struct ingress_problems problems = { .a = a };
	const struct ingress_row **list;
	struct ingress_hosts hosts;
	size_t left_out,
		count = ingress_rows_served(rows, (size_t)LIMIT_INGRESS_PATHS, a, &list, &left_out);
	scoped_buf text = { 0 };

	ingress_hosts_make(list, count, &problems, &hosts);
	for (size_t i = 0; i < hosts.count; i++) {
		const struct ingress_host *host = hosts.items[i];

		buf_printf(&text, "%s:", host->name);
		for (const struct ingress_rule *r = hosts.rules; r < hosts.rules + hosts.rule_count;
		     r++)
			if (r->host == host)
				buf_printf(&text, " %s%s%s%s%s", r->row->ns, r->path,
					   r->closed ? "(closed)" : "",
					   r->canary == NULL ? "" : "+",
					   r->canary == NULL ? "" : r->canary->ns);
		if (host->fallback != NULL)
			buf_printf(&text, " %s*", host->fallback->ns);
		buf_add_str(&text, host->clients != NULL ? " clients; " : "; ");
	}
	for (size_t i = 0; i < problems.count; i++)
		buf_printf(&text, "!%s", problems.items[i].row->ns);
	ingress_hosts_deinit(&hosts);
	ingress_problems_deinit(&problems);
	return arena_text(a, bytes_trim(buf_bytes(&text), "; "));
}

/* Of the first rule. */
static const char *find_ingress_of_rule(struct ingress_rows *rows, struct arena *a)
{
	struct ingress_problems problems = { .a = a };
	const struct ingress_row **list;
	struct ingress_hosts hosts;
	size_t left_out,
		count = ingress_rows_served(rows, (size_t)LIMIT_INGRESS_PATHS, a, &list, &left_out);

	ingress_hosts_make(list, count, &problems, &hosts);
	ingress_hosts_deinit(&hosts);
	ingress_problems_deinit(&problems);
	return (const char *)hosts.rules[0].row->key.data;
}

/* The oldest first. */
static const struct {
	const char *name;
	struct object objects[3];
	const char *want;
} cases[] = {
	{ "the longest text first, literal or not",
	  { { "a", "h", "/v[0-9] /api/v[0-9]/x", REGEX }, { "a", "h", "/api/v1 =/e", "" } },
	  "h: a/e a/api/v[0-9]/x a/api/v1/ a/v[0-9]" },
	{ "an expression for everything last",
	  { { "a", "h", "/()(.*) /api(/|$)(.*)", REGEX }, { "a", "h", "/x " CHALLENGE, "" } },
	  "h: a" CHALLENGE "/ a/api(/|$)(.*) a/x/ a/()(.*)" },
	{ "an invalid expression is left out", { { "a", "h", "/x/[a-Z] /y", REGEX } }, "h: a/y" },
	{ "with a guard its beginning is closed",
	  { { "a", "h", "/", "" }, { "a", "h", "/x/[a-Z]", REGEX "," GUARD } },
	  "h: a/x/(closed) a/" },
	{ "a priority puts a guard first",
	  { { "a", "h", "/api " CHALLENGE, "" }, { "a", "h", "/", GUARD "," PRIORITY(99) } },
	  "h: a" CHALLENGE "/ a/ a/api/" },
	{ "but not a low one",
	  { { "a", "h", "/api", "" }, { "a", "h", "/", GUARD "," PRIORITY(9) } },
	  "h: a/api/ a/" },
	{ "nor one of a guest",
	  { { "a", "h", "/a", "" }, { "b", "h", "/", GUARD "," PRIORITY(99) } },
	  "h: a/a/ b/" },
	{ "without a guard, a priority has no effect",
	  { { "a", "h", "/a/b", "" }, { "a", "h", "/a", PRIORITY(99) } },
	  "h: a/a/b/ a/a/" },
	{ "teams share a host",
	  { { "a", "h", "/ /a", "" }, { "b", "h", "/b", "" }, { "c", "h", "/c(/|$)(.*)", REGEX } },
	  "h: a/a/ b/b/ c/c(/|$)(.*) a/" },
	{ "a guest gets the rest",
	  { { "a", "h", "/a", "" }, { "b", "h", "/(.+)", REGEX } },
	  "h: a/a/ b/(.+)" },
	{ "but not from the owner",
	  { { "a", "h", "/", "" }, { "b", "h", "/(.+) /b|.* /[a-z].* =/", REGEX } },
	  "h: a/; !b!b!b!b" },
	{ "nor from its default backend",
	  { { "a", "h", "/a *", "" }, { "c", "h", "/", "" } },
	  "h: a/a/ a*; *: a*; !c" },
	{ "a guest has no path below the owner's",
	  { { "a", "h", "/admin", "" }, { "b", "h", "/admin/x =/admin /admins", "" } },
	  "h: a/admin/ b/admins/; !b!b" },
	{ "nor below an older guest's",
	  { { "a", "h", "/", "" }, { "b", "h", "/b", "" }, { "c", "h", "/b/c", "" } },
	  "h: b/b/ a/; !c" },
	{ "the owner's expression precedes a longer path",
	  { { "a", "h", "/a/.*", REGEX }, { "b", "h", "/a/longer", "" } },
	  "h: a/a/.* b/a/longer/; !b" },
	{ "the same rule", { { "a", "h", "/a", "" }, { "b", "h", "/a/", "" } }, "h: a/a/; !b" },
	{ "a guest keeps its older rule",
	  { { "a", "h", "/", "" }, { "b", "h", "/b", "" }, { "a", "h", "/b", "" } },
	  "h: b/b/ a/; !a" },
	{ "but one that is ignored does not hide a guard",
	  { { "a", "h", "/a", "" },
	    { "b", "h", "/a/x =/a/y", "" },
	    { "a", "h", "/a/x =/a/y", GUARD } },
	  "h: a/a/y a/a/x/ a/a/; !b!b" },
	{ "a solver of another namespace",
	  { { "a", "h", "/.well-known", "" }, { "b", "h", CHALLENGE, "" } },
	  "h: b" CHALLENGE "/ a/.well-known/" },
	{ "a canary", { { "a", "h", "/a", REGEX }, { "a", "h", "/a", CANARY } }, "h: a/a+a" },
	{ "a canary alone", { { "a", "h", "/a", "" }, { "a", "h", "/b", CANARY } }, "h: a/a/; !a" },
	{ "a canary of another namespace",
	  { { "b", "h", "/a", CANARY }, { "a", "h", "/a", "" } },
	  "h: a/a/; !b" },
	{ "an alias of another namespace",
	  { { "a", "h", "/", "" }, { "b", "g", "/b", NGINX("server-alias", "h, F") } },
	  "h: a/; g: b/b/; f: b/b/; !b" },
	{ "a guest cannot ask for certificates",
	  { { "a", "h", "/", "" }, { "b", "h", "/b", CLIENTS } },
	  "h: b/b/(closed) a/; !b" },
	{ "a guest's guard that cannot come first",
	  { { "a", "h", "/", "" },
	    { "b", "h", "/b", "" },
	    { "b", "h", "/(b|c)/admin", REGEX "," GUARD } },
	  "h: b/b/(closed) a/; !b!b" },
	{ "unless the owner does",
	  { { "a", "h", "/", CLIENTS }, { "b", "h", "/b", CLIENTS } },
	  "h: b/b/ a/ clients" },
	{ "a named namespace counts as the owner",
	  { { "a", "h", "/a", ONLY("c, b") },
	    { "b", "h", "/a/b", "" },
	    { "c", "h", "/a", CANARY } },
	  "h: b/a/b/ a/a/+c" },
	{ "a replaced owner keeps its host and its rule",
	  { { "c", "g", "/", "" },
	    { "b", "h", "/ /b", ONLY("") },
	    { "a", "h", "/", SINCE("h=0") } },
	  "h: b/b/ a/; g: c/; !b" },
	{ "an older Ingress that adds the host is a guest",
	  { { "b", "h", "/", SINCE("h=9") }, { "a", "h", "/", "" } },
	  "h: a/; !b" },
	{ "any Ingress with the owner's date can exclude",
	  { { "a", "h", "/a", "" },
	    { "b", "h", "/b", "" },
	    { "a", "h", "/c", ONLY("") "," SINCE("h=0") } },
	  "h: a/c/ a/a/; !b" },
	{ "others are excluded",
	  { { "a", "h", "/a", ONLY("") }, { "b", "h", "/b", "" } },
	  "h: a/a/; !b" },
	{ "and stay so without the owner", { { "b", "h", "/", SINCE(EXCLUDED) } }, "!b" },
	{ "or its list",
	  { { "b", "h", "/b", SINCE(EXCLUDED) }, { "a", "h", "/a", "" } },
	  "h: a/a/; !b" },
	{ "until it consents",
	  { { "b", "h", "/b", SINCE(EXCLUDED) }, { "a", "h", "/a", ONLY("b") } },
	  "h: b/b/ a/a/" },
	{ "also below a wildcard",
	  { { "a", "*.h", "/", ONLY("") }, { "b", "x.h", "/", "" } },
	  "*.h: a/; !b" },
	{ "a default backend leaves hosts of others alone",
	  { { "a", "h", "/a", "" }, { "b", "g", "/b *", "" }, { "b", "f", "/b", "" } },
	  "h: a/a/; g: b/b/ b*; f: b/b/ b*; *: b*" },
	{ "also one without rules",
	  { { "a", "h", "/a", "" }, { "b", NULL, "*", "" } },
	  "h: a/a/; *: b*" },
	{ "and unknown ones, if it is limited", { { "b", "g", "/b *", ONLY("") } }, "g: b/b/ b*" },
};

TEST(ingress_hosts, rules_of_several_ingresses)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct ingress_rows rows = { 0 };
		scoped_arena a = { 0 };
		const char *got;

		arena_init(&a, 0);
		for (size_t j = 0;
		     j < ARRAY_SIZE(cases[i].objects) && cases[i].objects[j].ns != NULL; j++)
			put_object(&rows, &a, &cases[i].objects[j], j);
		got = describe_hosts(&rows, &a);
		if (strcmp(got, cases[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s: \"%s\", want \"%s\"", cases[i].name, got,
				  cases[i].want);
		ingress_rows_deinit(&rows);
	}
}

TEST(ingress_hosts, an_ingress_without_dates_keeps_its_rule_from_a_newer_one)
{
	struct ingress_rows rows = { 0 };
	scoped_arena a = { 0 };

	put_object(&rows, &a, &(struct object){ "a", "h", "/", "" }, 0);
	put_object(&rows, &a, &(struct object){ "a", "h", "/x", "" }, 1);
	put_object(&rows, &a, &(struct object){ "a", "h", "/x", SINCE("h=0") }, 2);
	put_object(&rows, &a, &(struct object){ "a", "h", "/x", CANARY }, 3);
	CHECK_STR(describe_hosts(&rows, &a), "h: a/x/+a a/; !a");
	CHECK_STR(find_ingress_of_rule(&rows, &a), "a/i1");
	ingress_rows_deinit(&rows);
}

TEST(ingress_hosts, a_class_excludes_guests_from_all_hosts)
{
	struct ingress_rows rows = { 0 };
	scoped_arena a = { 0 };
	struct value v;

	v = proxy_world_json(
		&a, "{'metadata':{'name':'tripod','annotations':{" ONLY(
			    "certificates") "}},'spec':{'controller':'tripod.io/ingress'}}");
	ingress_rows_put_class(&rows, &v);
	put_object(&rows, &a, &(struct object){ "a", "h", "/", "" }, 0);
	put_object(&rows, &a, &(struct object){ "b", "h", "/b", "" }, 1);
	put_object(&rows, &a, &(struct object){ "certificates", "h", "/c", "" }, 2);
	CHECK_STR(describe_hosts(&rows, &a), "h: certificates/c/ a/; !b");
	ingress_rows_deinit(&rows);
}

TEST(ingress_hosts, expressions_with_repetitions_have_a_limit)
{
	struct ingress_rows rows = { 0 };
	scoped_arena a = { 0 };
	const char *got;

	for (size_t i = 0; i <= (size_t)LIMIT_INGRESS_HOST_EXPRESSIONS; i++)
		put_object(&rows, &a,
			   &(struct object){ "a", "h", arena_printf(&a, "/%zu/.*x", i), REGEX }, i);
	put_object(&rows, &a, &(struct object){ "a", "h", "/simple(/|$)(.*)", REGEX }, 9000);
	put_object(&rows, &a, &(struct object){ "b", "h", "/guest/.*x", REGEX }, 9001);
	got = describe_hosts(&rows, &a);
	CHECK(strstr(got, "b/guest") != NULL);
	CHECK(strstr(got, "a/simple") != NULL);
	CHECK(strstr(got, arena_printf(&a, "a/%lld/", (long long)LIMIT_INGRESS_HOST_EXPRESSIONS)) ==
	      NULL);
	CHECK_STR(strchr(got, '!'), "!a");
	ingress_rows_deinit(&rows);
}

TEST(ingress_rows, a_namespace_cannot_use_up_the_paths_of_others)
{
	static const struct object objects[] = {
		{ "a", "h", "/1 /2 /3", NGINX("server-alias", "a, b, c, d, e, f") },
		{ "a", "h", "/1 /2 /3 /4 /5 /6", "" },
		{ "a", "h", "/7 /8", GUARD },
		{ "a", "h", "/9", "" },
		{ "b", "g", "/1 /2", "" },
	};
	struct ingress_rows rows = { 0 };
	const struct ingress_row **list;
	scoped_arena a = { 0 };
	size_t left_out;

	for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
		put_object(&rows, &a, &objects[i], i);
	CHECK_INT(ingress_rows_served(&rows, 12, &a, &list, &left_out), 3);
	CHECK_INT(left_out, 2);
	for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
		CHECK_STR((const char *)list[i]->key.data + 2,
			  arena_printf(&a, "i%zu", (i + 2) % 5));
	ingress_rows_deinit(&rows);
}

static bool is_closed(const struct ingress_row *row)
{
	for (size_t i = 0; i < row->options.count; i++)
		if (strcmp(row->options.items[i].name, "closed") == 0)
			return true;
	return false;
}

TEST(ingress_rows, no_ingress_replaces_a_guard_that_is_not_served)
{
	static const struct object guard = { "a", "h.test", "/1 /2 /3 /4 /5 /6",
					     CLIENTS "," NGINX("server-alias", "f") };
	static const struct {
		struct object object;
		bool closed_if_left_out, closed_if_unreadable;
	} others[] = {
		{ { "a", "h.test", "/", "" }, true, true },
		{ { "a", "h.test", "/", GUARD }, true, true },
		{ { "a", "f", "/", "" }, true, true },
		{ { "a", "g", "/", NGINX("server-alias", "h.test") }, true, true },
		{ { "a", "*.test", "/", "" }, true, true },
		{ { "a", "", "/", "" }, true, true },
		{ { "a", NULL, "*", "" }, true, true },
		{ { "a", "g.test", "/", "" }, false, true },
		{ { "b", "h.test", "/ *", "" }, false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		struct ingress_rows rows = { 0 };
		const struct ingress_row **list;
		scoped_arena a = { 0 };
		size_t left_out;

		put_object(&rows, &a, &others[i].object, 0);
		put_object(&rows, &a, &guard, 1);
		CHECK_INT(ingress_rows_served(&rows, 6, &a, &list, &left_out), 1);
		CHECK_INT(is_closed(list[0]), others[i].closed_if_left_out);
		ingress_rows_put_unreadable(&rows, "a", "i1");
		CHECK_INT(ingress_rows_served(&rows, 100, &a, &list, &left_out), 1);
		CHECK_INT(is_closed(list[0]), others[i].closed_if_unreadable);
		put_object(&rows, &a, &guard, 1);
		CHECK_INT(ingress_rows_served(&rows, 100, &a, &list, &left_out), 2);
		CHECK(!is_closed(list[0]));
		ingress_rows_deinit(&rows);
	}
}

TEST(ingress_rows, an_ingress_that_is_set_aside_keeps_its_requests_from_other_teams)
{
	static const struct {
		struct object own, other;
		const char *want;
	} pairs[] = {
		{ { "a", "h", "/x", GUARD }, { "b", "h", "/ /x/y", "" }, "h: a/x/ b/; !b" },
		{ { "a", "h", "/x/[0-9]", REGEX }, { "b", "h", "/", "" }, "h: a/x/(closed) b/" },
		{ { "a", "h", "/x", ONLY("") }, { "b", "h", "/", "" }, "h: a/x/; !b" },
		{ { "a", "h", "/x", CLIENTS }, { "b", "h", "/", "" }, "h: a/x/ b/ clients" },
		{ { "a", "h", "/x", NGINX("server-alias", "g") },
		  { "b", NULL, "*", "" },
		  "h: a/x/; g: a/x/; *: b*" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
		scoped_arena a = { 0 };
		const struct value whole = make_object(&a, &pairs[i].own, 0);
		const struct value outline = ingress_outline_make(&a, &whole);
		struct ingress_rows rows = { 0 };

		ingress_rows_put(&rows, &outline);
		put_object(&rows, &a, &pairs[i].other, 1);
		CHECK_STR(describe_hosts(&rows, &a), pairs[i].want);
		CHECK(is_closed(map_get(&rows.rows, BYTES_STR("a/i0"))));
		CHECK(!is_closed(map_get(&rows.rows, BYTES_STR("b/i1"))));
		ingress_rows_deinit(&rows);
	}
}

/* Host and path of each rule that is redirected. */
static const char *list_redirects(struct ingress_rows *rows, struct arena *a)
{
	struct ingress_problems problems = { .a = a };
	const struct ingress_row **list;
	struct ingress_hosts hosts;
	size_t left_out,
		count = ingress_rows_served(rows, (size_t)LIMIT_INGRESS_PATHS, a, &list, &left_out);
	const char *text = "";

	ingress_hosts_make(list, count, &problems, &hosts);
	for (const struct ingress_rule *r = hosts.rules; r < hosts.rules + hosts.rule_count; r++)
		if (ingress_hosts_redirect(&hosts, r->host, r->row))
			text = arena_printf(a, "%s%s%s ", text, r->host->name, r->path);
	ingress_hosts_deinit(&hosts);
	ingress_problems_deinit(&problems);
	return text;
}

TEST(ingress_hosts, those_with_tls_are_redirected)
{
#define REDIRECT(value) NGINX("ssl-redirect", value)
	/* The second Ingress has `tls` with these hosts. */
	static const struct {
		struct object objects[2];
		const char *tls_hosts, *want;
	} rows[] = {
		{ { { "a", "h", "/", "" }, { "a", "i", "/", "" } }, "", "i/ " },
		{ { { "a", "h", "/", "" }, { "a", "i", "/", "" } }, "'other'", "" },
		{ { { "a", "h", "/", "" }, { "a", "h", "/b", "" } }, "'h'", "h/b/ h/ " },
		{ { { "a", "h.x", "/", "" }, { "a", "i.y", "/", "" } }, "'*.x'", "h.x/ " },
		{ { { "b", "h.x", "/", "" }, { "a", "i.y", "/", "" } }, "'*.x'", "" },
		{ { { "a", "h", "/", "" }, { "guest", "h", "/b", "" } }, "'h'", "h/b/ " },
		{ { { "a", "h", "/", ONLY("b") }, { "b", "h", "/b", "" } }, "'h'", "h/b/ h/ " },
		{ { { "a", "h", "/", "" }, { "a", "i", "/", NGINX("server-alias", "k") } },
		  "'i'",
		  "i/ k/ " },
		{ { { "a", "h", "/", REDIRECT("false") }, { "a", "h", "/b", "" } }, "", "h/b/ " },
		{ { { "a", "h", "/", REDIRECT("no") }, { "a", "h", "/b", "" } }, "", "h/b/ h/ " },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct ingress_rows all = { 0 };
		struct value second = make_object(&a, &rows[i].objects[1], 2);

		value_set(&a, value_get(&second, "spec"), "tls",
			  proxy_world_json(
				  &a, arena_printf(&a, "[{'hosts':[%s]}]", rows[i].tls_hosts)));
		put_object(&all, &a, &rows[i].objects[0], 1);
		ingress_rows_put(&all, &second);
		CHECK_STR(list_redirects(&all, &a), rows[i].want);
		ingress_rows_deinit(&all);
	}
}
