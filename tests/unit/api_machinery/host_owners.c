/* SPDX-License-Identifier: Apache-2.0 */
/* Which writes of Ingresses respect the owners of hosts. */
#include "api/machinery/tripod/hosts/host_owners.h"

#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "tests/unit/tables.h"

#define OURS             "ingressClassName: tripod, "
#define RULE(host, path) "rules: [{host: '" host "', http: {paths: [{path: '" path "'}]}}]"
#define TLS(host)        "tls: [{hosts: ['" host "']}]"
#define SHOP             OURS RULE("shop.test", "/")
#define LOGIN            OURS RULE("shop.test", "/login")
#define ELSEWHERE        OURS RULE("other.example", "/")
#define WILDCARD         OURS RULE("*.test", "/")
#define SHARES(list)     INGRESS_HOST_NAMESPACES ": '" list "'"
#define ALIAS(list)      INGRESS_ANNOTATIONS "server-alias: '" list "'"

/* The second of its creation is also its name. */
struct object {
	const char *ns;
	int second;
	const char *spec, *annotations;
};

static const struct value *make_ingress(struct arena *a, const struct object *o)
{
	return table_parse(
		a, arena_printf(a,
				"{metadata: {namespace: %s, name: i%d, annotations: {%s}, "
				"creationTimestamp: '2026-01-01T00:00:0%dZ'}, spec: {%s}}",
				o->ns, o->second, o->annotations ?: "", o->second, o->spec));
}

static struct bytes make_key(struct arena *a, const struct object *o)
{
	const char *key = arena_printf(a, "i/%s/%d", o->ns, o->second);

	return BYTES_STR(key);
}

static void put_ingress(struct host_owners *owners, const struct object *o)
{
	scoped_arena a = { 0 };

	host_owners_put_ingress(owners, make_key(&a, o), make_ingress(&a, o));
}

static void put_class(struct host_owners *owners, const char *name, const char *controller,
		      const char *annotations)
{
	scoped_arena a = { 0 };
	const char *key = arena_printf(&a, "c/%s", name);

	host_owners_put_class(
		owners, BYTES_STR(key),
		table_parse(
			&a,
			arena_printf(
				&a,
				"{metadata: {name: %s, annotations: {%s}}, spec: {controller: %s}}",
				name, annotations, controller)));
}

/* `old` is NULL for a create. */
static enum host_objection judge(const struct host_owners *owners, const struct object *written,
				 const struct object *old)
{
	const struct value none = value_null();
	scoped_arena a = { 0 };

	return host_owners_judge(owners, &a, make_ingress(&a, written),
				 old == NULL ? &none : make_ingress(&a, old))
		.objection;
}

/* A write is an update if one of the stored Ingresses has its namespace and second. */
static const struct {
	const char *title;
	struct object stored[3], written;
	enum host_objection want;
} cases[] = {
	{ "a free host", { { "shop", 1, SHOP } }, { "b", 2, ELSEWHERE } },
	{ "its own host", { { "shop", 1, SHOP } }, { "shop", 2, LOGIN } },
	{ "a path", { { "shop", 1, SHOP } }, { "b", 2, LOGIN }, HOST_NEEDS_CONSENT },
	{ "an older Ingress",
	  { { "b", 0, ELSEWHERE }, { "shop", 1, SHOP } },
	  { "b", 0, SHOP },
	  HOST_NEEDS_CONSENT },
	{ "an alias in capitals",
	  { { "shop", 1, SHOP } },
	  { "b", 2, ELSEWHERE, ALIAS("a.example, Shop.TEST") },
	  HOST_NEEDS_CONSENT },
	{ "the host of an alias",
	  { { "a", 1, ELSEWHERE, ALIAS("SHOP.test") } },
	  { "b", 2, SHOP },
	  HOST_NEEDS_CONSENT },
	{ "a certificate",
	  { { "shop", 1, SHOP } },
	  { "b", 2, OURS TLS("shop.test") },
	  HOST_NEEDS_CONSENT },
	{ "a challenge",
	  { { "shop", 1, SHOP } },
	  { "b", 2, OURS RULE("shop.test", "/.well-known/acme-challenge/t") },
	  HOST_NEEDS_CONSENT },
	{ "rules without a host",
	  { { "a", 1, OURS RULE("", "/") } },
	  { "b", 2, OURS RULE("", "/b") } },

	{ "consent", { { "shop", 1, SHOP, SHARES("a, b") } }, { "b", 2, LOGIN } },
	{ "consent for another",
	  { { "shop", 1, SHOP, SHARES("a") } },
	  { "b", 2, LOGIN },
	  HOST_NEEDS_CONSENT },
	{ "consent of the writer",
	  { { "shop", 1, SHOP } },
	  { "b", 2, LOGIN, SHARES("*") },
	  HOST_NEEDS_CONSENT },
	{ "consent of a guest",
	  { { "shop", 1, SHOP }, { "a", 2, LOGIN, SHARES("*") } },
	  { "b", 3, LOGIN },
	  HOST_NEEDS_CONSENT },
	{ "consent, and an older Ingress",
	  { { "b", 0, ELSEWHERE }, { "shop", 1, SHOP, SHARES("b") } },
	  { "b", 0, LOGIN },
	  HOST_NEEDS_NEW_INGRESS },
	{ "consent, and the same second",
	  { { "shop", 1, SHOP, SHARES("b") } },
	  { "b", 1, LOGIN },
	  HOST_NEEDS_NEXT_SECOND },

	{ "a guest keeps its path",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 2, LOGIN, "a: b" } },
	{ "a guest adds a path",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 2, OURS RULE("shop.test", "/pay") },
	  HOST_NEEDS_CONSENT },
	{ "a guest makes its path an expression",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 2, LOGIN, INGRESS_ANNOTATIONS "use-regex: 'true'" },
	  HOST_NEEDS_CONSENT },
	{ "a guest changes the type of its path",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 2, OURS RULE("shop.test", "/login', pathType: 'Prefix") },
	  HOST_NEEDS_CONSENT },
	{ "a guest adds a default",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 2, LOGIN ", defaultBackend: {}" },
	  HOST_NEEDS_CONSENT },
	{ "a guest renews",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 3, OURS RULE("shop.test", "/.well-known/acme-challenge/t") } },
	{ "a guest becomes older",
	  { { "b", 0, ELSEWHERE }, { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 0, OURS "rules: [{host: shop.test}]" },
	  HOST_NEEDS_NEW_INGRESS },
	{ "an owner beside a guest",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "shop", 3, OURS RULE("shop.test", "/pay") } },

	{ "below a wildcard", { { "a", 1, WILDCARD } }, { "b", 2, SHOP }, HOST_NEEDS_CONSENT },
	{ "two labels below", { { "a", 1, WILDCARD } }, { "b", 2, OURS RULE("a.shop.test", "/") } },
	{ "below a shared wildcard", { { "a", 1, WILDCARD, SHARES("*") } }, { "b", 2, SHOP } },
	{ "its own host below",
	  { { "a", 1, WILDCARD }, { "shop", 2, SHOP } },
	  { "shop", 3, LOGIN } },
	{ "above a host", { { "shop", 1, SHOP } }, { "b", 2, WILDCARD }, HOST_NEEDS_CONSENT },
	{ "its own wildcard again",
	  { { "a", 1, WILDCARD }, { "shop", 2, SHOP } },
	  { "a", 3, WILDCARD } },
	{ "a wildcard becomes older",
	  { { "a", 0, ELSEWHERE }, { "shop", 1, SHOP }, { "a", 2, WILDCARD } },
	  { "a", 0, WILDCARD },
	  HOST_NEEDS_CONSENT },
	{ "administrators above", { { "shop", 1, SHOP } }, { "kube-system", 2, WILDCARD } },
	{ "below administrators", { { "kube-system", 1, WILDCARD } }, { "shop", 2, SHOP } },
	{ "below their reserved one",
	  { { "kube-system", 1, WILDCARD, SHARES("") } },
	  { "shop", 2, SHOP },
	  HOST_NEEDS_CONSENT },
	{ "a wildcard certificate",
	  { { "shop", 1, SHOP ", " TLS("*.test") } },
	  { "b", 2, OURS RULE("b.test", "/") ", " TLS("*.test") } },
	{ "which becomes older",
	  { { "b", 0, ELSEWHERE }, { "shop", 1, SHOP ", " TLS("*.test") } },
	  { "b", 0, OURS TLS("*.test") },
	  HOST_NEEDS_NEW_INGRESS },

	{ "for another controller",
	  { { "shop", 1, SHOP } },
	  { "b", 2, "ingressClassName: nginx, " RULE("shop.test", "/") } },
	{ "of another controller", { { "a", 1, RULE("shop.test", "/") } }, { "shop", 2, SHOP } },
	{ "a change of class",
	  { { "b", 0, RULE("shop.test", "/") }, { "shop", 1, SHOP } },
	  { "b", 0, SHOP },
	  HOST_NEEDS_CONSENT },
};

TEST(host_owners, a_host_stays_with_its_first_namespace)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct object *written = &cases[i].written, *old = NULL;
		struct host_owners owners = { 0 };
		enum host_objection got;

		for (size_t k = 0; k < ARRAY_SIZE(cases[i].stored); k++) {
			const struct object *o = &cases[i].stored[k];

			if (o->ns == NULL)
				break;
			put_ingress(&owners, o);
			if (strcmp(o->ns, written->ns) == 0 && o->second == written->second)
				old = o;
		}
		got = judge(&owners, written, old);
		if (got != cases[i].want)
			test_fail(__FILE__, __LINE__, "%s: %d", cases[i].title, (int)got);
		host_owners_clear(&owners, BYTES_STR(""));
	}
}

static struct host_ruling judge_alone(const char *spec, bool is_stored)
{
	const struct value none = value_null(), *ingress;
	const struct host_owners owners = { 0 };
	scoped_arena a = { 0 };

	ingress = make_ingress(&a, &(struct object){ "a", 1, spec });
	return host_owners_judge(&owners, &a, ingress, is_stored ? ingress : &none);
}

static bool must_repeat(const char *first, const char *second)
{
	return (judge_alone(first, false).changed & judge_alone(second, false).read) != 0;
}

TEST(host_owners, rival_claims_meet_in_a_shard)
{
	CHECK(must_repeat(SHOP, LOGIN));
	CHECK(must_repeat(SHOP, WILDCARD));
	CHECK(must_repeat(WILDCARD, SHOP));
	CHECK(!must_repeat(SHOP, ELSEWHERE));
	CHECK(judge_alone(SHOP, true).read == 0);
}

TEST(host_owners, changes_of_ingresses_and_classes_are_followed)
{
	const struct object shop = { "shop", 1, "ingressClassName: edge, " RULE("shop.test", "/") },
			    moved = { "shop", 1, ELSEWHERE }, login = { "b", 2, LOGIN };
	struct host_owners owners = { 0 };

	put_ingress(&owners, &shop);
	put_class(&owners, "edge", "example.com/other", "");
	CHECK_INT(judge(&owners, &login, NULL), HOST_NO_OBJECTION);
	put_class(&owners, "edge", INGRESS_CONTROLLER, SHARES("b"));
	CHECK_INT(judge(&owners, &login, NULL), HOST_NO_OBJECTION);
	put_class(&owners, "edge", INGRESS_CONTROLLER, "");
	CHECK_INT(judge(&owners, &login, NULL), HOST_NEEDS_CONSENT);
	put_ingress(&owners, &moved);
	CHECK_INT(judge(&owners, &login, NULL), HOST_NO_OBJECTION);
	put_ingress(&owners, &shop);
	host_owners_clear(&owners, BYTES_STR("c/"));
	CHECK_INT(judge(&owners, &login, NULL), HOST_NO_OBJECTION);
	host_owners_remove(&owners, BYTES_STR("i/shop/1"));
	CHECK_INT(owners.names.count, 0);
	host_owners_clear(&owners, BYTES_STR(""));
}
