/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about valid Ingresses that do not do what was meant: by their rules alone, and by the
 * answers that the proxies have counted in the last minutes. [fields: unchecked]
 */
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "health/judge.h"

#define CERTIFICATES_MAX 32
#define FAILURES_MIN     3
#define REDIRECTS_MIN    20 /* A browser gives up after about as many. */

/* ---- rules ---- */

static int count_groups(const char *path)
{
	int count = 0;

	for (const char *at = path; (at = strchr(at, '(')) != NULL; at++)
		count += at[1] != '?';
	return count;
}

static int find_last_group(const char *target)
{
	int last = 0;

	for (const char *at = target; (at = strchr(at, '$')) != NULL; at++)
		if (at[1] >= '1' && at[1] <= '9')
			last = max(last, at[1] - '0');
	return last;
}

static struct explanation explain_rewrite(const struct judge *j, const struct ingress_options *o,
					  int last_group, const struct value *path)
{
	static const char advice[] =
		"use a path such as /app(/|$)(.*) with the target /$2, or remove the annotation";
	const char *text = judge_text(j, path, "path");

	if (o->rewrite == NULL || o->canary || !ingress_options_rewrite(o, BYTES_STR(text)) ||
	    value_is(value_get(path, "pathType"), "Exact"))
		return UNEXPLAINED;
	if (last_group > count_groups(text))
		return (struct explanation){ "its rewrite-target names a group that a path lacks, "
					     "so the pods do not get the requested path",
					     advice };
	if (strcmp(o->rewrite, "/") == 0 && strchr(text, '$') == NULL)
		return (struct explanation){ "its rewrite-target has no group, so the pods get / "
					     "for every request below a path",
					     advice };
	return UNEXPLAINED;
}

/* One that is only in `tls`, or only in the rules, may be intended. Both together are a slip. */
static bool have_hosts_diverged(const struct judge *j, const struct value *ingress)
{
	struct value served = value_object(), secured = value_object();
	bool has_unused = false;
	scoped_arena a = { 0 }; /* Many Ingresses may share one large certificate. */

	VALUE_FOR(rule, value_path(ingress, "spec.rules"))
		value_set(&a, &served, judge_text(j, rule, "host"), value_bool(true));
	VALUE_FOR(tls, value_path(ingress, "spec.tls"))
		VALUE_FOR(item, value_get(tls, "hosts")) {
			const char *host = value_cstr(&a, item);

			has_unused |= value_get(&served, host) == NULL;
			value_set(&a, &secured, host, value_bool(true));
		}
	VALUE_FOR(tls, value_path(ingress, "spec.tls")) {
		const char *secret = arena_printf(&a, "%s/%s", metadata_namespace(&a, ingress),
						  judge_text(j, tls, "secretName"));

		/* The proxy also uses a certificate for hosts that `tls` does not list. */
		VALUE_FOR(name, value_path(value_get(value_get(j->facts, "secrets"), secret),
					   "certificate.names"))
			if (bytes_has_prefix(value_bytes(name), BYTES_STR("DNS:")))
				value_set(&a, &secured, value_cstr(&a, name) + strlen("DNS:"),
					  value_bool(true));
	}
	VALUE_FOR(rule, value_path(ingress, "spec.rules")) {
		const char *host = judge_text(j, rule, "host");

		if (host[0] != '\0' && value_get(&secured, host) == NULL &&
		    value_get(&secured, arena_printf(&a, "*%s", strchrnul(host, '.'))) == NULL)
			return has_unused;
	}
	return false;
}

static struct explanation explain_rules(const struct judge *j, const struct value *ingress)
{
	const struct value *before = NULL;
	struct ingress_options options;
	scoped_arena a = { 0 };
	int last_group;

	ingress_options_read(&a, ingress, &options);
	last_group = options.rewrite != NULL ? find_last_group(options.rewrite) : 0;
	VALUE_FOR(rule, value_path(ingress, "spec.rules")) {
		if (before != NULL && value_get(before, "http") == NULL &&
		    value_empty(value_get(rule, "host")))
			return (struct explanation){ "one rule has a host without paths, and the "
						     "next has paths for any host",
						     "remove the dash before 'http'" };
		VALUE_FOR(path, value_path(rule, "http.paths")) {
			const struct explanation why =
				explain_rewrite(j, &options, last_group, path);

			if (why.text != NULL)
				return why;
		}
		before = rule;
	}
	if (value_count(value_path(ingress, "spec.tls")) <= CERTIFICATES_MAX &&
	    have_hosts_diverged(j, ingress))
		return (struct explanation){
			"the hosts in 'tls' do not cover the host of a rule, which so gets a "
			"self-signed certificate",
			"make the hosts equal; a wildcard stands for exactly one label"
		};
	return UNEXPLAINED;
}

/* Whether / is the only path that any Ingress has for the host. */
static bool serves_only_root(const struct judge *j, const struct value *ingress)
{
	const struct value *rule = value_at(value_path(ingress, "spec.rules"), 0),
			   *paths = value_path(rule, "http.paths");
	size_t rules = 0;

	if (value_count(paths) != 1 ||
	    !value_is(value_get(value_at(paths, 0), "pathType"), "Exact") ||
	    !value_is(value_get(value_at(paths, 0), "path"), "/") ||
	    value_path(ingress, "spec.defaultBackend") != NULL || !judge_may_search(j))
		return false;
	VALUE_FOR(other, judge_list(j, "ingresses"))
		VALUE_FOR(other_rule, value_path(other, "spec.rules"))
			rules += value_same_text(rule, other_rule, "host");
	return rules == 1;
}

/* The proxy has no search domains. */
static const struct value *find_short_login_service(const struct judge *j,
						    const struct value *ingress)
{
	char *url = value_cstr(j->a, metadata_annotation(ingress, INGRESS_ANNOTATIONS "auth-url"));
	char *rest = strstr(url, "://");
	const char *service;

	if (rest == NULL)
		return NULL;
	rest += strlen("://");
	rest[strcspn(rest, ":/?")] = '\0';
	service = strsep(&rest, ".");
	return judge_find(j, "services", rest ?: metadata_namespace(j->a, ingress), service);
}

void judge_routing(struct judge *j, const struct value *ingress)
{
	struct explanation why = explain_rules(j, ingress);
	const struct value *login = why.text == NULL ? find_short_login_service(j, ingress) : NULL;

	if (login != NULL)
		why = (struct explanation){
			"its auth-url has the short name of a Service, which the proxy cannot "
			"resolve",
			"write it as NAME.NAMESPACE.svc with the cluster's domain",
			judge_rate_quote(ingress, login)
		};
	if (why.text == NULL && serves_only_root(j, ingress))
		why = (struct explanation){
			"its only path is / with the type Exact, so every other path gets 404",
			"set pathType to Prefix"
		};
	if (why.text != NULL)
		JUDGE_ABOUT(j, "ingresses", ingress, IngressMisroutes, WARNING, why.text,
			    judge_describe(j, why.advice, "ingress", ingress),
			    .quotes = why.quotes);
}

/* ---- answers ---- */

#define RANGES_ADVICE                                                                              \
	"check its source ranges; behind a load balancer, list that in 'ingressProxies'"
#define LOOP_ADVICE "if a proxy before the cluster ends TLS, list that proxy in 'ingressProxies'"

/*
 * The pods may send any status themselves, so these name no cause. Anybody can cause a 4xx, so that
 * counts only with an annotation that could explain it.
 */
static const struct answer {
	const char *code, *annotation; /* NULL: any Ingress or route. */
	long long least;
	const char *advice;
} answers[] = {
	{ "403", "whitelist-source-range", FAILURES_MIN, RANGES_ADVICE },
	{ "403", "allowlist-source-range", FAILURES_MIN, RANGES_ADVICE },
	{ "404", "rewrite-target", FAILURES_MIN, "check its rewrite-target" },
	{ "4xx", "proxy-body-size", FAILURES_MIN, "check its proxy-body-size" },
	{ "429", NULL, FAILURES_MIN, "check its rate limits, and those of the application" },
	{ "3xx", "ssl-redirect", REDIRECTS_MIN, LOOP_ADVICE },
	{ "3xx", "force-ssl-redirect", REDIRECTS_MIN, LOOP_ADVICE },
	{ "503", "auth-url", FAILURES_MIN, "check its auth-url, NetworkPolicies and the pods" },
	{ "503", "limit-rps", FAILURES_MIN, "check its limit-rps, and the pods" },
	{ "503", "limit-rpm", FAILURES_MIN, "check its limit-rpm, and the pods" },
	{ "503", NULL, FAILURES_MIN, "read its events, and the log of the pods" },
	{ "502", NULL, FAILURES_MIN, "check the port, and backend-protocol for gRPC or TLS" },
	{ "504", NULL, FAILURES_MIN, "raise proxy-read-timeout, or find what the pods wait for" },
	{ "500", NULL, FAILURES_MIN, "read the log of the pods" },
};

static bool has_sub_path(const struct value *ingress)
{
	size_t count = 0;

	VALUE_FOR(rule, value_path(ingress, "spec.rules"))
		VALUE_FOR(path, value_path(rule, "http.paths"))
			count += value_get_bytes(path, "path").len > 1;
	return count > 0;
}

/* Most requests must have had an error of the server, or all of them another answer. */
static bool prevails(const struct value *counts, const char *code, long long least)
{
	const long long count = judge_number(counts, code), all = judge_number(counts, "requests");

	if (count < least)
		return false;
	return code[0] == '5' ? 2 * count > all : count == all;
}

static const struct answer *find_answer(const struct judge *j, const struct value *object,
					const struct value *counts)
{
	static const struct answer kept_prefix = {
		"404", NULL, FAILURES_MIN,
		"if the pods do not expect the prefix of its path, strip that with rewrite-target"
	};

	for (const struct answer *a = answers; a < answers + ARRAY_SIZE(answers); a++) {
		const struct value *setting;

		if (!prevails(counts, a->code, a->least))
			continue;
		if (a->annotation == NULL)
			return a;
		setting = metadata_annotation(
			object, arena_printf(j->a, INGRESS_ANNOTATIONS "%s", a->annotation));
		if (setting != NULL && !value_is(setting, "false") && !value_is(setting, "0"))
			return a;
	}
	return prevails(counts, "404", FAILURES_MIN) && has_sub_path(object) ? &kept_prefix : NULL;
}

static void judge_answers(struct judge *j, const char *resource)
{
	const struct value *traffic = value_get(value_get(j->facts, "traffic"), resource);

	if (traffic == NULL)
		return;
	JUDGE_FOR(object, j, resource) {
		const char *name = health_name_object(j->a, object);
		const struct answer *a = find_answer(j, object, value_get(traffic, name));

		if (a != NULL && judge_is_settled(j, object))
			JUDGE_ABOUT(j, resource, object, RequestsFail, WARNING,
				    arena_printf(j->a,
						 "most requests of the last five minutes got %s",
						 a->code),
				    judge_describe(j, a->advice, resource, object),
				    .is_effect = judge_is_blamed(j, resource, name));
	}
}

void judge_traffic(struct judge *j)
{
	judge_answers(j, "ingresses");
	judge_answers(j, "httproutes");
}
