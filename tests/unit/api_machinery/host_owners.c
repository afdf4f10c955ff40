/* SPDX-License-Identifier: Apache-2.0 */
/* Which writes of Ingresses respect the owners of hosts. */
#include "api/machinery/tripod/hosts/host_owners.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/hosts/host_ledger.h"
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
#define SINCE(list)      INGRESS_HOSTS_SINCE ": '" list "'"
#define ALIAS(list)      INGRESS_ANNOTATIONS "server-alias: '" list "'"

#define NOW_S 9

/* The second of its creation is also its name. */
struct object {
	const char *ns;
	int second;
	const char *spec, *annotations;
};

static struct value *make_ingress(struct arena *a, const struct object *o)
{
	struct value *v = ARENA_NEW(a, struct value);

	if (o == NULL)
		return v;
	*v = *table_parse(a,
			  arena_printf(a,
				       "{metadata: {namespace: %s, name: i%d, annotations: {%s}, "
				       "creationTimestamp: '1970-01-01T00:00:0%dZ'}, spec: {%s}}",
				       o->ns, o->second, o->annotations ?: "", o->second, o->spec));
	return v;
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

/* As the API server does it. Stores the new holds in `w`. */
static struct host_ruling rule_on(const struct host_owners *owners, struct arena *a,
				  struct host_write *w, struct value *ingress)
{
	struct host_ruling ruling;

	w->ingress = ingress;
	if (ingress->type != VALUE_NULL) {
		const struct host_dates dates = host_owners_date(owners, a, w);

		host_dates_write(a, &dates, ingress);
	}
	ruling = host_owners_judge(owners, a, w);
	for (unsigned i = 0; i < HOST_SHARDS && ruling.objection == HOST_NO_OBJECTION; i++)
		if ((ruling.changed >> i & 1) != 0)
			w->holds[i] = ruling.holds[i];
	return ruling;
}

/* `old` is NULL for a create. */
static enum host_objection judge(const struct host_owners *owners, const struct object *written,
				 const struct object *old)
{
	scoped_arena a = { 0 };
	struct host_write w = { .old = make_ingress(&a, old), .now_s = NOW_S };

	return rule_on(owners, &a, &w, make_ingress(&a, written)).objection;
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
	{ "consent of the owner's second Ingress",
	  { { "shop", 1, SHOP }, { "shop", 2, LOGIN, SHARES("b") ", " SINCE("shop.test=1") } },
	  { "b", 3, LOGIN } },
	{ "a date that the writer claims",
	  { { "shop", 1, SHOP } },
	  { "b", 2, LOGIN, SINCE("shop.test=0") },
	  HOST_NEEDS_CONSENT },

	{ "a guest counts as agreed",
	  { { "shop", 1, SHOP }, { "b", 2, LOGIN } },
	  { "b", 3, OURS RULE("shop.test", "/pay") } },
	{ "until the owner lists namespaces",
	  { { "shop", 1, SHOP, SHARES("") }, { "b", 2, LOGIN } },
	  { "b", 3, OURS RULE("shop.test", "/pay") },
	  HOST_NEEDS_CONSENT },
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
	{ "administrators above", { { "shop", 1, SHOP } }, { "kube-system", 2, WILDCARD } },
	{ "below administrators", { { "kube-system", 1, WILDCARD } }, { "shop", 2, SHOP } },
	{ "below their reserved one",
	  { { "kube-system", 1, WILDCARD, SHARES("") } },
	  { "shop", 2, SHOP },
	  HOST_NEEDS_CONSENT },
	{ "a wildcard certificate",
	  { { "shop", 1, SHOP ", " TLS("*.test") } },
	  { "b", 2, OURS RULE("b.test", "/") ", " TLS("*.test") } },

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
	const struct object written = { "a", 1, spec };
	const struct host_owners owners = { 0 };
	scoped_arena a = { 0 };
	struct host_write w = { .old = make_ingress(&a, is_stored ? &written : NULL) };

	return rule_on(&owners, &a, &w, make_ingress(&a, &written));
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

/* A write without a spec is a delete. `want` is the Ingress' dates, or the objection. */
struct step {
	struct object written;
	const char *want;
	int64_t now_s; /* 0: NOW_S */
	const char *waived;
};
#define LATER (NOW_S + HOST_HOLD_S)

static const struct {
	const char *title;
	struct step steps[6];
} stories[] = {
	{ "an older Ingress joins",
	  { { { "b", 0, ELSEWHERE } },
	    { { "shop", 1, SHOP, SHARES("b") } },
	    { { "b", 0, LOGIN }, "shop.test=9" },
	    { { "b", 0, LOGIN, SINCE("shop.test=0") }, "shop.test=9", LATER } } },
	{ "a guest of the same second",
	  { { { "shop", 1, SHOP, SHARES("b") } }, { { "b", 1, LOGIN }, "shop.test=2" } } },
	{ "a name below a wildcard of the same second",
	  { { { "w", 1, WILDCARD, SHARES("b") } }, { { "b", 1, SHOP }, "shop.test=2" } } },
	{ "a wildcard certificate is added",
	  { { { "b", 0, ELSEWHERE } },
	    { { "b", 0, ELSEWHERE ", " TLS("*.test") }, "tls:*.test=9" } } },
	{ "the owner is replaced",
	  { { { "shop", 1, SHOP, SHARES("b") } },
	    { { "b", 2, LOGIN, SHARES("") } },
	    { { "shop", 1 } },
	    { { "c", 3, LOGIN }, "held" },
	    { { "shop", 4, SHOP }, "shop.test=1" },
	    { { "c", 5, LOGIN }, "consent" } } },
	{ "its second Ingress stays",
	  { { { "shop", 1, SHOP, SHARES("b") } },
	    { { "b", 2, LOGIN, SHARES("*") } },
	    { { "shop", 3, SHOP }, "shop.test=1" },
	    { { "shop", 1 } },
	    { { "c", 4, LOGIN }, "consent", LATER } } },
	{ "a hold ends",
	  { { { "shop", 1, SHOP } },
	    { { "shop", 1, ELSEWHERE }, "other.example=9" },
	    { { "b", 2, LOGIN }, "held", LATER - 1 },
	    { { "b", 2, WILDCARD }, "held", LATER - 1 },
	    { { "b", 2, LOGIN }, "", LATER } } },
	{ "a wildcard is held",
	  { { { "a", 1, WILDCARD } }, { { "a", 1 } }, { { "b", 2, SHOP }, "held" } } },
	{ "a host moves",
	  { { { "shop", 1, SHOP } },
	    { { "shop", 1 } },
	    { { "b", 2, SHOP }, "", .waived = ",shop," },
	    { { "shop", 3, SHOP }, "consent" } } },
};

static const char *take_step(struct host_owners *owners, struct arena *a, struct map *stored,
			     struct host_write *w, const struct step *step)
{
	static const char *const objections[] = { [HOST_NEEDS_CONSENT] = "consent",
						  [HOST_IS_HELD] = "held",
						  [HOST_NEEDS_NEW_DATE] = "date" };
	const struct bytes key = make_key(a, &step->written);
	struct value *ingress = make_ingress(a, step->written.spec == NULL ? NULL : &step->written);
	enum host_objection objection;

	w->old = map_get(stored, key) ?: make_ingress(a, NULL);
	w->now_s = step->now_s ?: NOW_S;
	w->waived = step->waived;
	objection = rule_on(owners, a, w, ingress).objection;
	if (objection != HOST_NO_OBJECTION)
		return objections[objection];
	map_set(stored, key, ingress);
	if (ingress->type == VALUE_NULL)
		host_owners_remove(owners, key);
	else
		host_owners_put_ingress(owners, key, ingress);
	return value_cstr(a, metadata_annotation(ingress, INGRESS_HOSTS_SINCE));
}

TEST(host_owners, dates_and_holds_outlast_ingresses)
{
	for (size_t i = 0; i < ARRAY_SIZE(stories); i++) {
		const struct step *steps = stories[i].steps;
		struct host_owners owners = { 0 };
		struct host_write w = { 0 };
		struct map stored = { 0 };
		scoped_arena a = { 0 };

		for (size_t k = 0; k < ARRAY_SIZE(stories[i].steps) && steps[k].written.ns != NULL;
		     k++) {
			const char *got = take_step(&owners, &a, &stored, &w, &steps[k]);

			if (strcmp(got, steps[k].want ?: "") != 0)
				test_fail(__FILE__, __LINE__, "%s, %zu: %s", stories[i].title, k,
					  got);
		}
		map_deinit(&stored);
		host_owners_clear(&owners, BYTES_STR(""));
	}
}

/* As an earlier release has stored them. */
static const struct object undated[] = {
	{ "shop", 1, SHOP },
	{ "b", 2, LOGIN },
	{ "shop", 3, LOGIN },
	{ "shop", 4, LOGIN },
};

/* `written` replaces undated[number]; NULL deletes it. Returns its dates, and after "|" the heirs. */
static const char *change_undated(struct arena *a, size_t number, const struct object *written)
{
	struct host_write w = { .old = make_ingress(a, &undated[number]), .now_s = NOW_S };
	struct value *ingress = make_ingress(a, written);
	struct host_owners owners = { 0 };
	struct host_ruling ruling;
	const char *text;

	for (size_t i = 0; i < ARRAY_SIZE(undated); i++)
		put_ingress(&owners, &undated[i]);
	ruling = rule_on(&owners, a, &w, ingress);
	host_owners_clear(&owners, BYTES_STR(""));
	CHECK_INT(ruling.objection, HOST_NO_OBJECTION);
	text = value_cstr(a, metadata_annotation(ingress, INGRESS_HOSTS_SINCE));
	for (size_t i = 0; i < ruling.heir_count; i++) {
		const struct host_heir *heir = &ruling.heirs[i];

		CHECK(heir->count == 1 && ruling.read != 0);
		text = arena_printf(a, "%s|%s %s=%lld", text, heir->id, heir->dates->name,
				    (long long)heir->dates->since_s);
	}
	return text;
}

TEST(host_owners, the_next_ingress_from_before_the_dates_inherits_that_of_the_first)
{
	scoped_arena a = { 0 };

	CHECK_STR(change_undated(&a, 0, NULL), "|shop/i3 shop.test=1");
	CHECK_STR(change_undated(&a, 0, &(struct object){ "shop", 1, ELSEWHERE }),
		  "other.example=9|shop/i3 shop.test=1");
	CHECK_STR(change_undated(&a, 0, &undated[0]), "");
	for (size_t i = 1; i < ARRAY_SIZE(undated); i++)
		CHECK_STR(change_undated(&a, i, NULL), "");
}

TEST(host_owners, only_new_consent_gives_an_ingress_the_date_of_its_namespace)
{
	scoped_arena a = { 0 };

	CHECK_STR(change_undated(&a, 2, &(struct object){ "shop", 3, LOGIN, "a: b" }), "");
	CHECK_STR(change_undated(&a, 2, &(struct object){ "shop", 3, LOGIN, SHARES("") }),
		  "shop.test=1");
}

TEST(host_owners, an_excluded_ingress_does_not_return_when_the_list_goes)
{
	const struct object shop = { "shop", 1, SHOP, SHARES("c") }, bare = { "shop", 1, SHOP },
			    marked = { "b", 2, LOGIN, SINCE("shop.test=999999999999") };
	struct host_owners owners = { 0 };
	scoped_arena a = { 0 };
	struct host_write w;
	struct value *ingress;

	put_ingress(&owners, &shop);
	put_ingress(&owners, &(struct object){ "b", 2, LOGIN });
	put_ingress(&owners, &(struct object){ "c", 3, LOGIN });
	for (int deletes = 0; deletes < 2; deletes++) {
		struct host_ruling r;

		w = (struct host_write){ .old = make_ingress(&a, &shop), .now_s = NOW_S };
		r = rule_on(&owners, &a, &w, make_ingress(&a, deletes ? NULL : &bare));
		CHECK(r.heir_count == 1 && r.heirs->dates->since_s == HOST_EXCLUDED_S);
		CHECK_STR(r.heirs->id, "b/i2");
	}
	host_owners_clear(&owners, BYTES_STR(""));
	put_ingress(&owners, &marked);
	w.old = make_ingress(&a, NULL);
	CHECK_INT(rule_on(&owners, &a, &w, make_ingress(&a, &(struct object){ "b", 4, SHOP }))
			  .objection,
		  HOST_IS_HELD);
	w.old = make_ingress(&a, &marked);
	for (int is_free = 0; is_free < 2; is_free++) {
		w.now_s = is_free ? LATER : NOW_S;
		ingress = make_ingress(&a, &(struct object){ "b", 2, SHOP });
		CHECK_INT(rule_on(&owners, &a, &w, ingress).objection, HOST_NO_OBJECTION);
		CHECK_STR(value_cstr(&a, metadata_annotation(ingress, INGRESS_HOSTS_SINCE)),
			  is_free ? "shop.test=609" : "shop.test=999999999999");
	}
	host_owners_clear(&owners, BYTES_STR(""));
}

TEST(host_owners, an_outdated_date_is_refused)
{
	const struct object shop = { "shop", 2, SHOP, SHARES("b") };
	struct host_owners owners = { 0 };
	scoped_arena a = { 0 };
	struct host_write w = { .old = make_ingress(&a, NULL) };

	put_ingress(&owners, &shop);
	w.ingress = make_ingress(&a, &(struct object){ "b", 2, LOGIN });
	CHECK_INT(host_owners_judge(&owners, &a, &w).objection, HOST_NEEDS_NEW_DATE);
	w.ingress = make_ingress(&a, &(struct object){ "shop", 3, LOGIN });
	CHECK_INT(host_owners_judge(&owners, &a, &w).objection, HOST_NEEDS_NEW_DATE);
	host_owners_clear(&owners, BYTES_STR(""));
}

TEST(host_ledger, keeps_valid_lines_within_its_limits)
{
	scoped_arena a = { 0 };
	struct host_ledger l = { &a, .bytes_max = 80, .namespace_bytes_max = 30 };

	host_ledger_read(&l, BYTES_STR("h a 1 0\nh\nh b 1\nh b x 0\nh b 1 5\nh b 2 6\n"), 5);
	CHECK(host_ledger_add(&l, "i", (struct host_user){ "a", 3 }) == NULL);
	CHECK(host_ledger_add(&l, "i", (struct host_user){ "c", 3 }) != NULL);
	CHECK(host_ledger_add(&l, "i", (struct host_user){ "d", 3 }) == NULL);
	CHECK_STR(arena_text(&a, host_ledger_write(&l)), "h a 1 0\nh b 2 6\ni c 3 0\n");
	host_ledger_deinit(&l);
}
