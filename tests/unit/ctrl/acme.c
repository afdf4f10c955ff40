/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller of ACME, on a cache to which the test applies the plans. The test plays worker and CA.
 * Each run has new memory, as under a new leader.
 */
#include "ctrl/acme/acme.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/gateway_table.h"
#include "ctrl/core/signer.h"
#include "tests/lib/test.h"
#include "tests/unit/ctrl/rights.h"

#define DOMAINS                                                                                    \
	"domains: [{name: x.test, namespaces: [a, b]}, {name: pay.x.test, namespaces: [b]}, "      \
	"{name: w.test, namespaces: ['*'], provider: p, wildcard: true, environment: {T: t}}, "    \
	"{name: pay.w.test, namespaces: [b]}]"
#define LIFETIME_S (90 * ACME_DAY_S)
#define FAILURE    "{\"error\":\"no way\"}"

struct fixture {
	struct arena a;
	struct client client;
	struct cache *cache;
	struct cache_kind *kinds[KIND_COUNT];
	int64_t revision, now_s, again_s;
	int64_t clock_error_s; /* By which the cluster is ahead of the CA. */
	const char *result;    /* Of each order; NULL: the worker never ends. */
	uint32_t writes_max;   /* Of each plan, before the leader is lost. */
	int orders;
	const char *last_name, *last_pod, *warning;
};

static void ignore_watch(struct client *c, struct client_watch *watch)
{
}

static void ignore_owner(struct client *c, void *owner)
{
}

static struct err *create_account_key(struct arena *a, const char **key, const char **thumbprint)
{
	*key = "private";
	*thumbprint = "public";
	return NULL;
}

/* A certificate is the time of its issue. */
static struct err *check_issued(struct bytes cert, struct bytes key, const char *name,
				int64_t *begins_s, int64_t *ends_s)
{
	scoped_free char *text = mem_text(cert);

	*begins_s = strtoll(text, NULL, 10);
	*ends_s = *begins_s + LIFETIME_S;
	return cert.len > 0 ? NULL : err_new(ERR_CORRUPT, "no PEM");
}

/* Empty bytes delete the object. */
static void send_event(struct fixture *f, enum controller_kind kind, const char *ns,
		       const char *name, struct bytes object)
{
	struct client_watch *watch = &f->kinds[kind]->watch;
	const struct bytes copy = BYTES(arena_dup(&f->a, object.data, object.len), object.len);

	watch->on_event(watch,
			&(struct client_event){ object.len > 0 ? CLIENT_PUT : CLIENT_DELETE,
						arena_strdup(&f->a, ns), arena_strdup(&f->a, name),
						copy, NULL, ++f->revision });
}

static void drop(struct fixture *f, enum controller_kind kind, const char *ns, const char *name)
{
	send_event(f, kind, ns, name, BYTES_STR(""));
}

static struct value *get(struct fixture *f, enum controller_kind kind, const char *name)
{
	const struct cache_row *row = cache_get(f->kinds[kind], ACME_NAMESPACE, name);

	return row == NULL ? NULL : cache_read(&f->a, row);
}

static void store(struct fixture *f, enum controller_kind kind, const char *ns, const char *name,
		  struct value *object)
{
	struct value *meta = value_need_object(&f->a, object, "metadata");
	scoped_buf out = { 0 };

	value_set_str(&f->a, meta, "name", name);
	value_remove(meta, "resourceVersion");
	if (value_empty(value_get(meta, "uid"))) {
		value_set_str(&f->a, meta, "uid",
			      arena_printf(&f->a, "u%lld", (long long)f->revision));
		value_set_str(&f->a, meta, "creationTimestamp",
			      arena_time_text(&f->a, f->now_s * 1000));
	}
	if (kind_message(kind).message == NULL)
		json_write(&out, object);
	else
		codec_storage_write(kind_message(kind), NULL, object, &out);
	send_event(f, kind, ns, name, buf_bytes(&out));
}

static void put(struct fixture *f, enum controller_kind kind, const char *ns, const char *name,
		const char *yaml)
{
	struct value v;

	CHECK_OK(yaml_parse(&f->a, BYTES_STR(yaml), &v));
	store(f, kind, ns, name, &v);
}

static void set_entry(struct fixture *f, const char *name, const char *key, const char *text)
{
	struct value secret = value_copy(&f->a, get(f, KIND_SECRET, name));

	acme_set_entry(&f->a, value_need_object(&f->a, &secret, "data"), key, text);
	store(f, KIND_SECRET, ACME_NAMESPACE, name, &secret);
}

static void configure(struct fixture *f, const char *yaml)
{
	set_entry(f, ACME_SETTINGS, ACME_SETTINGS_KEY, yaml);
}

static void put_ingress(struct fixture *f, const char *ns, const char *host,
			const char *annotations, const char *tls)
{
	put(f, KIND_INGRESS, ns, host,
	    arena_printf(&f->a,
			 "{metadata: {annotations: {%s}}, spec: {ingressClassName: tripod, rules: "
			 "[{host: '%s'}], tls: [%s]}}",
			 annotations, host, tls));
}

static struct value read_entry(struct fixture *f, const char *secret, const char *key)
{
	return acme_parse_entry(&f->a, value_get(get(f, KIND_SECRET, secret), "data"), key);
}

/* A member of the table's Secret with this suffix, as JSON; "" = none. */
static const char *table(struct fixture *f, const char *suffix, const char *member)
{
	const struct value entry =
		read_entry(f, arena_printf(&f->a, "tripod-acme-table%s", suffix), "acme");

	return entry.type == VALUE_NULL ? "" : arena_json_text(&f->a, value_get(&entry, member));
}

/* Of the certificate that nodes serve for a.x.test. */
static int64_t days_left(struct fixture *f)
{
	const struct value begins = read_entry(f, "tripod-acme-table.a.x.test", "tls.crt");

	return (value_integer(&begins) + LIFETIME_S - f->now_s) / ACME_DAY_S;
}

static void run_worker(struct fixture *f, const struct value *pod)
{
	const char *order = value_get_cstr(&f->a, metadata_controller(pod), "name");
	const struct value request = read_entry(f, order, ACME_ORDER_KEY);

	f->orders++;
	f->last_pod = metadata_name(&f->a, pod);
	f->last_name = value_get_cstr(&f->a, &request, "name");
	CHECK_INT(strstr(table(f, "", "challenges"), f->last_name) != NULL,
		  value_get(&request, "provider") == NULL);
	rights_check("acme-worker", "patch",
		     &(struct client_target){ "", "v1", "secrets", ACME_NAMESPACE, order, "" });
	if (f->result == NULL)
		return;
	set_entry(f, order, ACME_RESULT_KEY, f->result);
	if (strcmp(f->result, "{}") == 0)
		set_entry(f, order, "tls.crt",
			  arena_printf(&f->a, "%lld", (long long)(f->now_s - f->clock_error_s)));
}

static void apply(struct fixture *f, const struct plan_op *op)
{
	static const char *const verbs[] = { "create", "update", "patch", "delete" };
	const struct client_target *t = &op->target;
	enum controller_kind kind = KIND_NONE;

	rights_check(ACME_ACCOUNT, verbs[op->type], t);
	while (f->kinds[kind] == NULL || strcmp(kind_resource(kind)->resource, t->resource) != 0)
		kind++;
	if (op->type == PLAN_DELETE) {
		drop(f, kind, t->ns, t->name);
		return;
	}
	send_event(f, kind, t->ns, t->name, op->body);
	store(f, kind, t->ns, t->name, get(f, kind, t->name));
	if (kind == KIND_POD)
		run_worker(f, get(f, kind, t->name));
}

/* Returns whether it has written anything. */
static bool run_once(struct fixture *f)
{
	static const struct signer signer = { .create_account_key = create_account_key,
					      .check_issued = check_issued };
	struct acme_memory memory = { 0 };
	scoped_arena a = { 0 };
	struct plan plan;

	plan_init(&plan, &a, 1);
	CHECK_OK(acme_controller.reconcile(&(struct reconcile){ .arena = &a,
								.kinds = f->kinds,
								.plan = &plan,
								.now_ms = f->now_s * 1000,
								.signer = &signer,
								.shared = &memory }));
	acme_controller.free_shared(&memory);
	f->warning = plan.event_count > 0 ? arena_strdup(&f->a, plan.events[0].message) : "";
	f->again_s = (int64_t)(plan.again_ms / 1000);
	for (uint32_t i = 0; i < min(plan.op_count, f->writes_max); i++)
		apply(f, &plan.ops[i]);
	return plan.op_count > 0;
}

static void settle(struct fixture *f)
{
	for (int runs = 0; run_once(f); runs++)
		CHECK(runs < 300);
}

/* The controller runs only when it has asked to. */
static void pass_time(struct fixture *f, int64_t seconds)
{
	const int64_t end_s = f->now_s + seconds;

	for (settle(f); f->now_s + f->again_s <= end_s; settle(f))
		f->now_s += f->again_s;
	f->now_s = end_s;
}

static void begin(struct fixture *f)
{
	static const struct client_ops ops = { NULL, ignore_watch, ignore_watch, ignore_owner,
					       ignore_owner };

	*f = (struct fixture){ .client.ops = &ops,
			       .now_s = 1800000000,
			       .result = "{}",
			       .writes_max = UINT32_MAX,
			       .last_name = "" };
	f->cache = cache_open(&f->client);
	for (const struct controller_watch *w = acme_controller.watches; w->kind != KIND_NONE; w++)
		f->kinds[w->kind] = cache_watch(f->cache, kind_resource(w->kind), NULL);
	configure(f, DOMAINS);
}

static void begin_with_host(struct fixture *f, const char *result)
{
	begin(f);
	f->result = result;
	put_ingress(f, "a", "a.x.test", "", "");
	settle(f);
	CHECK_INT(f->orders, 1);
}

static void end(struct fixture *f)
{
	cache_close(f->cache);
	arena_deinit(&f->a);
}

/* ---- who gets what ---- */

TEST(acme, invalid_settings_name_their_field)
{
#define DOMAIN(rest) "domains: [{name: x.test, namespaces: [a], " rest "}]"
	static const char *const rows[][2] = {
		{ "[]", "must be an object" },
		{ "{}", "domains: is required" },
		{ "domain: []", "unknown field" },
		{ "server: http://ca.test", "server:" },
		{ "server: https://a:b@ca.test", "server:" },
		{ "ca: ca.pem", "ca:" },
		{ "email: ../a@x.test", "email:" },
		{ "redirect: all", "redirect:" },
		{ "newNamesPerWeek: -1", "newNamesPerWeek:" },
		{ "externalAccount: {keyID: a}", "externalAccount:" },
		{ "domains: [x.test]", "domains[0]: must be an object" },
		{ "domains: [{name: x.test}]", "namespaces: is required" },
		{ "domains: [{name: '*.x.test'}]", "name:" },
		{ "domains: [{name: X.test}]", "name:" },
		{ "domains: [{name: x.test.}]", "name:" },
		{ "domains: [{name: 10.0.0.1}]", "name:" },
		{ DOMAIN("}, {name: x.test"), "is already" },
		{ DOMAIN("wildcard: true"), "need a provider" },
		{ DOMAIN("provider: exec"), "provider:" },
		{ DOMAIN("provider: p, resolvers: ['a,b']"), "resolvers:" },
		{ DOMAIN("environment: {PIN: 0123}"), "quotes" },
		{ DOMAIN("provider: cloudflare, environment: {CF_DNS_API_TOKEN: \"a\\nb\"}"),
		  "token" },
		{ DOMAIN("provider: cloudflare, environment: {CF_DNS_API_TOKEN: a, CF_TTL: b}"),
		  "CF_TTL" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct acme_settings s;
		scoped_arena a = { 0 };
		scoped_err struct err *e = acme_settings_parse(&a, BYTES_STR(rows[i][0]), &s);

		CHECK(e != NULL);
		CHECK(strstr(e->message, rows[i][1]) != NULL);
	}
}

TEST(acme, an_ingress_gets_what_it_lacks_and_may_have)
{
	static const struct {
		const char *ns, *host, *annotations, *tls, *ordered, *warning;
	} rows[] = {
		{ "a", "x.test", "", "", "x.test" },
		{ "a", "ax.test", "", "", "" },
		{ "c", "a.x.test", "", "", "", "does not allow" },
		{ "a", "a.pay.x.test", "", "", "", "does not allow" },
		{ "b", "a.pay.x.test", "", "", "a.pay.x.test" },
		{ "b", "*.x.test", "", "", "", "needs a DNS provider" },
		{ "c", "a.w.test", "", "", "*.w.test" },
		{ "c", "w.test", "", "", "w.test" },
		{ "c", "*.w.test", "", "", "", "does not allow" },
		{ "b", "*.w.test", "", "", "*.w.test" },
		{ "a", "x.test", "", "{hosts: [x.test], secretName: absent}", "x.test" },
		{ "a", "x.test", "", "{hosts: [x.test], secretName: own}", "" },
		{ "a", "x.test", "", "{hosts: [b.x.test], secretName: own}", "x.test" },
		{ "a", "a.x.test", "", "{hosts: ['*.x.test'], secretName: own}", "" },
		{ "a", "x.test", "", "{secretName: own}", "" },
		{ "a", "x.test", "", "{hosts: [x.test], secretName: promised}", "" },
		{ "a", "x.test", "cert-manager.io/cluster-issuer: i", "", "" },
		{ "a", "x.test", "tripod.io/acme: 'False'", "", "" },
		{ "a", "x.test", "tripod.io/acme: never", "", "", "must be" },
		{ "a", "y.test", "nginx.ingress.kubernetes.io/server-alias: x.test", "", "x.test" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct fixture f;

		begin(&f);
		put(&f, KIND_SECRET, "a", "own", "{}");
		put(&f, KIND_CERT_MANAGER_CERTIFICATE, "a", "c", "{spec: {secretName: promised}}");
		put(&f, KIND_INGRESS, "a", "i",
		    "{spec: {ingressClassName: other, rules: [{host: o.x.test}]}}");
		put_ingress(&f, rows[i].ns, rows[i].host, rows[i].annotations, rows[i].tls);
		settle(&f);
		CHECK_STR(f.last_name, rows[i].ordered);
		CHECK(rows[i].warning != NULL ? strstr(f.warning, rows[i].warning) != NULL
					      : f.warning[0] == '\0');
		end(&f);
	}
}

TEST(acme, only_the_owner_of_a_host_turns_off_its_redirect)
{
	static const char plain[] = "nginx.ingress.kubernetes.io/ssl-redirect: 'false'";
	struct fixture f;

	begin_with_host(&f, "{}");
	put_ingress(&f, "b", "a.x.test", plain, "");
	settle(&f);
	CHECK_STR(table(&f, ".a.x.test", "redirects"), "[\"a.x.test\"]");
	CHECK_STR(table(&f, "", "challenges"), "[]");
	put_ingress(&f, "a", "a.x.test", plain, "");
	settle(&f);
	CHECK_STR(table(&f, ".a.x.test", "redirects"), "[]");
	end(&f);
}

TEST(acme, the_setting_turns_off_all_redirects)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	configure(&f, "redirect: false\n" DOMAINS);
	settle(&f);
	CHECK_STR(table(&f, ".a.x.test", "redirects"), "[]");
	end(&f);
}

TEST(acme, a_certificate_in_another_ingress_counts_unless_it_is_of_another_team)
{
	static const struct {
		const char *ns, *host, *tls;
		int orders;
	} rows[] = {
		{ "a", "y.test", "{hosts: ['*.x.test'], secretName: own}", 0 },
		{ "a", "y.test", "{hosts: [a.x.test], secretName: own}", 0 },
		{ "a", "*.x.test", "{secretName: own}", 0 },
		{ "kube-system", "y.test", "{hosts: ['*.x.test'], secretName: own}", 0 },
		{ "b", "y.test", "{hosts: ['*.x.test', a.x.test], secretName: own}", 1 },
		{ "a", "y.test", "{hosts: ['*.x.test'], secretName: absent}", 1 },
		{ "a", "y.test", "{hosts: ['*.test'], secretName: own}", 1 },
		{ "a", "", "{secretName: own}", 1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct fixture f;

		begin(&f);
		put(&f, KIND_SECRET, rows[i].ns, "own", "{}");
		put_ingress(&f, "a", "a.x.test", "", "");
		put_ingress(&f, rows[i].ns, rows[i].host, "", rows[i].tls);
		settle(&f);
		CHECK_INT(f.orders, rows[i].orders);
		end(&f);
	}
}

TEST(acme, routes_of_asking_listeners_share_a_wildcard)
{
#define RECORD(id, host)                                                                           \
	"{\"name\":\"a/r HTTPRoute\",\"listeners\":[{\"id\":\"" id "\",\"hosts\":[\"" host         \
	"\"]}]}\n"
	struct fixture f;

	begin(&f);
	put(&f, KIND_SECRET, ACME_NAMESPACE, "tripod-gateway-a", "{type: " GATEWAY_TABLE_TYPE "}");
	set_entry(&f, "tripod-gateway-a", "gateway",
		  "{\"ports\":[{\"listeners\":[{\"id\":\"1\",\"acme\":true},{\"id\":\"2\"}]}]}");
	set_entry(&f, "tripod-gateway-a", "routes",
		  RECORD("1", "b.w.test") RECORD("2", "c.w.test") RECORD("1", "pay.w.test"));
	put_ingress(&f, "b", "a.w.test", "", "");
	settle(&f);
	CHECK_INT(f.orders, 1);
	CHECK_STR(table(&f, "-wildcard.w.test", "hosts"), "[\"a.w.test\",\"b.w.test\"]");
	CHECK_STR(table(&f, "-wildcard.w.test", "redirects"), "[\"a.w.test\"]");
	CHECK_STR(table(&f, "-wildcard.w.test", "ingressHosts"), "[\"a.w.test\"]");
	CHECK(strstr(f.warning, "pay.w.test") != NULL);
	end(&f);
}

TEST(acme, a_route_that_is_set_aside_keeps_its_certificate_and_gets_no_other)
{
	struct set_aside item = { .extent = WORK_ITSELF };
	struct fixture f;

	begin(&f);
	f.kinds[KIND_HTTP_ROUTE] = cache_watch(f.cache, kind_resource(KIND_HTTP_ROUTE), NULL);
	put(&f, KIND_HTTP_ROUTE, "a", "r", "{}");
	put(&f, KIND_SECRET, ACME_NAMESPACE, "tripod-gateway-a", "{type: " GATEWAY_TABLE_TYPE "}");
	set_entry(&f, "tripod-gateway-a", "gateway",
		  "{\"ports\":[{\"listeners\":[{\"id\":\"1\",\"acme\":true}]}]}");
	set_entry(&f, "tripod-gateway-a", "routes", RECORD("1", "a.x.test"));
	settle(&f);
	WORK_TEXT_SET(item.name.actor, acme_controller.name);
	work_name_set_object(&item.name, "gateway.networking.k8s.io", "httproutes", "a", "r");
	set_aside_replace(&item, 1);
	set_entry(&f, "tripod-gateway-a", "routes",
		  RECORD("1", "a.x.test") RECORD("1", "b.x.test"));
	settle(&f);
	set_aside_replace(NULL, 0);
	CHECK_STR(table(&f, ".a.x.test", "hosts"), "[\"a.x.test\"]");
	CHECK_INT(f.orders, 1);
	end(&f);
}

TEST(acme, a_team_does_not_see_the_errors_of_a_provider)
{
	struct fixture f;

	begin(&f);
	f.result = FAILURE;
	put_ingress(&f, "a", "a.w.test", "", "");
	settle(&f);
	CHECK(strstr(f.warning, "has failed") != NULL && strstr(f.warning, "no way") == NULL);
	end(&f);
}

TEST(acme, without_settings_only_these_are_watched)
{
	struct fixture f;

	begin(&f);
	CHECK(acme_controller.needs(f.kinds, KIND_SECRET));
	drop(&f, KIND_SECRET, ACME_NAMESPACE, ACME_SETTINGS);
	for (const struct controller_watch *w = acme_controller.watches; w->kind != KIND_NONE; w++)
		CHECK_INT(acme_controller.needs(f.kinds, w->kind), w->kind == KIND_ACME_SETTINGS);
	end(&f);
}

/* ---- what is served ---- */

#define SHARING(wildcard)                                                                          \
	"domains: [{name: x.test, namespaces: [a], provider: p, wildcard: " wildcard "}]"
#define OWN_TLS "{hosts: [a.x.test], secretName: own}"

static bool serves(struct fixture *f, const char *suffix)
{
	return strstr(table(f, suffix, "redirects"), "\"a.x.test\"") != NULL;
}

TEST(acme, a_host_has_a_certificate_after_each_write_while_wildcard_changes)
{
	static const char *const steps[][3] = {
		{ SHARING("true"), ".a.x.test", "-wildcard.x.test" },
		{ "server: https://ca.test\n" SHARING("false"), "-wildcard.x.test", ".a.x.test" }
	};
	struct fixture f;

	begin_with_host(&f, "{}");
	f.writes_max = 1;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		f.result = FAILURE;
		configure(&f, steps[i][0]);
		while (run_once(&f))
			CHECK(serves(&f, steps[i][1]));
		f.result = "{}";
		configure(&f, steps[i][0]);
		while (run_once(&f))
			CHECK(serves(&f, steps[i][1]) || serves(&f, steps[i][2]));
		CHECK(!serves(&f, steps[i][1]));
	}
	end(&f);
}

TEST(acme, a_host_without_orders_keeps_its_certificate_until_it_has_a_valid_one)
{
	static const struct {
		const char *annotations, *tls, *secret;
		bool keeps;
	} rows[] = {
		{ "cert-manager.io/issuer: i", "", "{}", true },
		{ "tripod.io/acme: 'false'", "", "{}", true },
		{ "", OWN_TLS, "{}", true },
		{ "", OWN_TLS, "{data: {tls.crt: '1700000000'}}", true },
		{ "", OWN_TLS, "{data: {tls.crt: '1800000000'}}", false },
		{ "", "{secretName: own}", "{data: {tls.crt: '1800000000'}}", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct fixture f;

		begin_with_host(&f, "{}");
		put(&f, KIND_SECRET, "a", "own", rows[i].secret);
		put_ingress(&f, "a", "a.x.test", rows[i].annotations, rows[i].tls);
		f.now_s += LIFETIME_S - 10;
		settle(&f);
		CHECK_INT(serves(&f, ".a.x.test"), rows[i].keeps);
		CHECK_INT(strstr(f.warning, "renewed") != NULL, rows[i].keeps);
		pass_time(&f, 10);
		CHECK(!serves(&f, ".a.x.test") && f.orders == 1);
		end(&f);
	}
}

TEST(acme, a_deleted_or_damaged_certificate_is_served_until_its_successor_exists)
{
	for (int deletes = 0; deletes < 2; deletes++) {
		struct fixture f;

		begin_with_host(&f, "{}");
		f.result = FAILURE;
		f.now_s += 10 * ACME_DAY_S;
		set_entry(&f, "tripod-acme-tls.a.x.test", "tls.crt", "");
		if (deletes)
			drop(&f, KIND_SECRET, ACME_NAMESPACE, "tripod-acme-tls.a.x.test");
		settle(&f);
		CHECK(serves(&f, ".a.x.test") && days_left(&f) == 80);
		f.result = "{}";
		pass_time(&f, 120);
		CHECK_INT(days_left(&f), 90);
		end(&f);
	}
}

TEST(acme, revoked_rights_and_those_of_an_earlier_namespace_give_nothing)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	put(&f, KIND_NAMESPACE, "", "a", "{}");
	settle(&f);
	CHECK(serves(&f, ".a.x.test"));
	put(&f, KIND_NAMESPACE, "", "a", "{}");
	settle(&f);
	CHECK(!serves(&f, ".a.x.test") && strstr(f.warning, "earlier namespace") != NULL);
	CHECK(strstr(table(&f, "", "domains"), "\"a\"") == NULL);
	configure(&f, "email: a@x.test\n" DOMAINS);
	settle(&f);
	CHECK(!serves(&f, ".a.x.test"));
	put(&f, KIND_NAMESPACE, "", "a", "{metadata: {uid: third}}");
	put(&f, KIND_SECRET, ACME_NAMESPACE, ACME_SETTINGS,
	    "{metadata: {annotations: {" ACME_NAMESPACE_NOTE "a: third}}}");
	configure(&f, DOMAINS);
	settle(&f);
	CHECK(serves(&f, ".a.x.test"));
	configure(&f, "domains: [{name: x.test, namespaces: [b]}]");
	settle(&f);
	CHECK(!serves(&f, ".a.x.test"));
	end(&f);
}

/* ---- time ---- */

TEST(acme, short_certificates_are_renewed_at_half_time)
{
	CHECK_INT(acme_renewal_s(&(struct acme_validity){ 0, 6 * ACME_DAY_S }, 0), 3 * ACME_DAY_S);
	CHECK_INT(acme_renewal_s(&(struct acme_validity){ 0, 45 * ACME_DAY_S }, 0),
		  30 * ACME_DAY_S);
}

TEST(acme, an_order_is_repeated_at_once_if_its_node_fails_or_the_setting_changes)
{
#define NODE(more) "{status: {conditions: [{type: Ready, status: 'True'}, " more "]}}"
	static const struct {
		const char *node;
		bool changes_setting;
		int orders;
	} rows[] = { { NODE(""), false, 1 },
		     { NODE(""), true, 2 },
		     { "{}", false, 2 },
		     { NODE("{type: Unreachable, status: 'True'}"), false, 2 } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct fixture f;

		begin_with_host(&f, NULL);
		put(&f, KIND_POD, ACME_NAMESPACE, f.last_pod, "{spec: {nodeName: one}}");
		put(&f, KIND_NODE, "", "one", rows[i].node);
		if (rows[i].changes_setting)
			configure(&f, DOMAINS);
		pass_time(&f, 60);
		CHECK_INT(f.orders, rows[i].orders);
		end(&f);
	}
}

TEST(acme, renews_for_ten_years_though_each_write_ends_a_leader)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	f.writes_max = 1;
	for (int day = 0; day < 3650; day++) {
		pass_time(&f, ACME_DAY_S);
		CHECK(days_left(&f) >= 30);
	}
	CHECK(f.orders <= 1 + 3650 / 57);
	end(&f);
}

TEST(acme, failures_keep_the_certificate_and_back_off)
{
	static const char *const results[] = { FAILURE, "without a certificate", NULL };

	for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
		struct fixture f;

		begin_with_host(&f, "{}");
		f.result = results[i];
		f.now_s += 60 * ACME_DAY_S;
		pass_time(&f, ACME_HOUR_S);
		CHECK_INT(f.orders, 1 + 5);
		CHECK(strstr(f.warning, "has failed") != NULL);
		pass_time(&f, 10 * ACME_DAY_S);
		CHECK(f.orders < 170);
		CHECK_INT(days_left(&f), 19);
		f.result = "{}";
		pass_time(&f, 7 * ACME_HOUR_S);
		CHECK_INT(days_left(&f), 89);
		CHECK_STR(f.warning, "");
		end(&f);
	}
}

TEST(acme, dns_that_is_set_two_days_later_is_noticed_within_32_minutes)
{
	struct fixture f;

	begin_with_host(&f, FAILURE);
	pass_time(&f, 2 * ACME_DAY_S);
	f.result = "{}";
	pass_time(&f, INT64_C(32) * 60);
	CHECK(days_left(&f) >= 89);
	end(&f);
}

TEST(acme, a_name_that_always_fails_is_not_paused_by_the_ca)
{
	struct acme_attempts past = { 0 };

	for (past.count = 1; past.last_s < 3650 * ACME_DAY_S; past.count++) {
		CHECK(past.count <= 5 + past.last_s / (ACME_HOUR_S / 5));
		CHECK(past.count <= 1152 + past.last_s / ACME_DAY_S);
		past.last_s =
			acme_next_order_s(&(struct acme_validity){ 0 }, &past, 0, 0, past.last_s);
	}
}

TEST(acme, a_pod_that_cannot_start_is_explained_and_its_node_avoided)
{
	struct fixture f;

	begin_with_host(&f, NULL);
	put(&f, KIND_POD, ACME_NAMESPACE, f.last_pod,
	    "{spec: {nodeName: bare}, status: {containerStatuses: [{state: {waiting: {message: no "
	    "lego}}}]}}");
	pass_time(&f, 240);
	CHECK(strstr(f.warning, "no lego") != NULL);
	pass_time(&f, 120);
	CHECK_INT(f.orders, 2);
	CHECK(strstr(arena_json_text(&f.a, get(&f, KIND_POD, f.last_pod)),
		     "\"NotIn\",\"values\":[\"bare\"]") != NULL);
	end(&f);
}

TEST(acme, new_settings_end_a_backoff_but_no_retry_after)
{
	struct fixture f;

	begin_with_host(&f, FAILURE);
	CHECK(strstr(f.warning, "no way") != NULL);
	CHECK_STR(table(&f, ".a.x.test", "redirects"), "");
	f.result = "{\"error\":\"wait\",\"retryAfterS\":90000}";
	configure(&f, DOMAINS);
	settle(&f);
	CHECK_INT(f.orders, 2);
	configure(&f, DOMAINS);
	pass_time(&f, 89999);
	CHECK_INT(f.orders, 2);
	pass_time(&f, 1);
	CHECK_INT(f.orders, 3);
	end(&f);
}

TEST(acme, a_wrong_clock_neither_floods_the_ca_nor_delays_renewals)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	f.clock_error_s = 3650 * ACME_DAY_S;
	f.now_s += f.clock_error_s;
	pass_time(&f, ACME_WEEK_S);
	CHECK_INT(f.orders, 5);
	f.now_s -= f.clock_error_s;
	f.clock_error_s = 0;
	pass_time(&f, 61 * ACME_DAY_S);
	CHECK_INT(f.orders, 6);
	end(&f);
}

TEST(acme, a_clock_that_jumps_ahead_and_back_leaves_certificates_and_no_warning)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	put_ingress(&f, "a", "unused.x.test", "", "");
	settle(&f);
	drop(&f, KIND_INGRESS, "a", "unused.x.test");
	f.result = FAILURE;
	f.now_s += 3650 * ACME_DAY_S;
	settle(&f);
	CHECK(strstr(f.warning, "has failed") != NULL);
	f.now_s -= 3650 * ACME_DAY_S;
	settle(&f);
	CHECK(get(&f, KIND_SECRET, "tripod-acme-tls.unused.x.test") != NULL);
	CHECK_INT(days_left(&f), 90);
	CHECK_STR(f.warning, "");
	end(&f);
}

TEST(acme, a_corrected_server_leaves_no_warning)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	f.result = FAILURE;
	configure(&f, "server: https://typo.test\n" DOMAINS);
	settle(&f);
	CHECK(strstr(f.warning, "has failed") != NULL);
	configure(&f, DOMAINS);
	settle(&f);
	CHECK_STR(f.warning, "");
	CHECK_INT(f.orders, 2);
	end(&f);
}

TEST(acme, another_server_replaces_certificates_and_invalid_settings_keep_them)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	configure(&f, "domains: 7");
	settle(&f);
	CHECK_STR(f.warning, "domains: must be a list");
	CHECK_INT(days_left(&f), 90);
	configure(&f, "server: https://ca.test\n" DOMAINS);
	pass_time(&f, ACME_WEEK_S);
	CHECK_INT(f.orders, 2);
	end(&f);
}

TEST(acme, an_unused_certificate_stays_until_the_ca_confirms_its_expiry)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	drop(&f, KIND_INGRESS, "a", "a.x.test");
	pass_time(&f, 89 * ACME_DAY_S);
	CHECK_STR(table(&f, ".a.x.test", "hosts"), "");
	CHECK(get(&f, KIND_SECRET, "tripod-acme-tls.a.x.test") != NULL);
	pass_time(&f, 3 * ACME_DAY_S);
	put_ingress(&f, "a", "b.x.test", "", "");
	settle(&f);
	CHECK(get(&f, KIND_SECRET, "tripod-acme-tls.a.x.test") == NULL);
	CHECK_INT(f.orders, 2);
	end(&f);
}

/* ---- limits ---- */

TEST(acme, deleting_in_a_loop_causes_no_orders)
{
	for (int fails = 0; fails < 2; fails++) {
		struct fixture f;

		begin_with_host(&f, fails ? FAILURE : "{}");
		for (int i = 0; i < 20; i++) {
			drop(&f, KIND_INGRESS, "a", "a.x.test");
			pass_time(&f, 1);
			put_ingress(&f, "a", "a.x.test", "", "{secretName: own}");
			put(&f, KIND_SECRET, "a", "own", "{}");
			pass_time(&f, 1);
			drop(&f, KIND_SECRET, "a", "own");
			pass_time(&f, 1);
		}
		CHECK_INT(f.orders, 1);
		end(&f);
	}
}

static void put_hosts(struct fixture *f, int first, int count)
{
	scoped_buf rules = { 0 };

	for (int i = first; i < first + count; i++)
		buf_printf(&rules, "{host: h%d.x.test}, ", i);
	put(f, KIND_INGRESS, "a", "many",
	    arena_printf(&f->a, "{spec: {ingressClassName: tripod, rules: [%.*s]}}",
			 BYTES_ARGS(rules)));
}

TEST(acme, a_thousand_hosts_use_only_the_share_of_their_namespace)
{
	struct fixture f;

	begin(&f);
	put_hosts(&f, 0, 1000);
	settle(&f);
	put_hosts(&f, 1000, 1000);
	settle(&f);
	CHECK_INT(f.orders, 25);
	put_ingress(&f, "b", "b.x.test", "", "");
	settle(&f);
	CHECK_STR(f.last_name, "b.x.test");
	f.now_s += ACME_WEEK_S;
	settle(&f);
	CHECK_INT(f.orders, 51);
	end(&f);
}

TEST(acme, orders_are_paced_and_renewals_go_first)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	configure(&f, "newNamesPerWeek: 200\n" DOMAINS);
	f.now_s += 60 * ACME_DAY_S;
	put_hosts(&f, 0, 120);
	f.now_s++;
	put_ingress(&f, "a", "a.x.test", "", "");
	settle(&f);
	CHECK_INT(f.orders, 1 + 80);
	CHECK_INT(days_left(&f), 90);
	pass_time(&f, 300);
	CHECK_INT(f.orders, 1 + 85);
	put_ingress(&f, "b", "b.x.test", "", "");
	settle(&f);
	CHECK_STR(f.last_name, "b.x.test");
	end(&f);
}

TEST(acme, orders_that_hang_leave_a_place_to_other_namespaces)
{
	struct fixture f;

	begin_with_host(&f, NULL);
	put_hosts(&f, 0, 10);
	settle(&f);
	put_ingress(&f, "b", "b.x.test", "", "");
	settle(&f);
	CHECK_INT(f.orders, ACME_ORDERS);
	CHECK_STR(f.last_name, "b.x.test");
	end(&f);
}

TEST(acme, a_namespace_beyond_its_budget_keeps_and_renews_what_it_has)
{
	struct fixture f;

	begin_with_host(&f, "{}");
	f.now_s--; /* The large Ingress is the older one. */
	put_hosts(&f, 0, 20001);
	f.now_s += 61 * ACME_DAY_S;
	put_ingress(&f, "b", "b.x.test", "", "");
	settle(&f);
	CHECK(strstr(f.warning, "too large") != NULL);
	CHECK(serves(&f, ".a.x.test") && days_left(&f) == 90);
	CHECK_INT(f.orders, 3);
	end(&f);
}

TEST(acme, namespaces_share_the_weekly_limit_of_a_registered_domain)
{
	static const struct {
		const char *ns, *domain;
		int orders;
	} rows[] = { { "a", "a.x.co.zz", 25 }, { "b", "b.x.co.zz", 13 }, { "a", "y.co.zz", 25 } };
	struct fixture f;

	begin(&f);
	configure(&f, "domains: [{name: '*', namespaces: ['*']}]");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		f.orders = 0;
		for (int k = 0; k < 26; k++) {
			put_ingress(&f, rows[i].ns, arena_printf(&f.a, "h%d.%s", k, rows[i].domain),
				    "", "");
			settle(&f);
		}
		CHECK_INT(f.orders, rows[i].orders);
	}
	end(&f);
}
