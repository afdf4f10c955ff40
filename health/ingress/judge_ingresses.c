/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about Ingresses (class, backends, certificates, rivals) and about Gateways and their
 * routes. Only an Ingress without any of these is judged by its last event. [fields: unchecked]
 */
#include <ctype.h>

#include "api/machinery/cause/causes.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "api/machinery/tripod/ingress_options.h"
#include "base/cause/cause.h"
#include "health/judge.h"

/* For the paths of one Ingress, and again for its certificates. One mistake often repeats in all. */
#define FINDINGS_OF_A_PART_MAX 8

static void report_ingress(struct judge *j, const struct value *ingress, struct finding f)
{
	f.level = FINDING_WARNING;
	f = judge_about(j, "ingresses", ingress, f);
	f.advice = judge_describe(j, f.advice, "ingress", ingress);
	if (f.check == CHECK_IngressWithoutBackend)
		judge_blame(j, "ingresses", f.where);
	judge_add(j, f);
}

/* ---- backends ---- */

/* A Service may have thousands of ports, and an Ingress as many paths, so the ports get an index. */
static const struct value *index_ports(struct judge *j, const char *name,
				       const struct value *service)
{
	struct value ports = value_object();

	if (value_get(&j->ports, name) != NULL)
		return value_get(&j->ports, name);
	VALUE_FOR(port, value_path(service, "spec.ports")) {
		value_set(j->a, &ports, arena_printf(j->a, "#%lld", judge_number(port, "port")),
			  value_bool(true));
		if (!value_empty(value_get(port, "name")))
			value_set(j->a, &ports, judge_text(j, port, "name"), value_bool(true));
	}
	return value_set(j->a, &j->ports, name, ports);
}

static bool has_backend_port(struct judge *j, const struct value *ports,
			     const struct value *backend)
{
	return value_get(ports, judge_text(j, backend, "port.name")) != NULL ||
	       value_get(ports,
			 arena_printf(j->a, "#%lld", judge_number(backend, "port.number"))) != NULL;
}

static void index_protocols(struct judge *j)
{
	j->protocols = value_object();
	VALUE_FOR(m, value_get(j->facts, "machines"))
		VALUE_FOR(probe, value_get(m, "probes"))
			if (value_is(value_get(probe, "type"), "protocol"))
				value_set_str(j->a, &j->protocols, judge_text(j, probe, "target"),
					      judge_text(j, probe, "result"));
}

static void judge_protocol(struct judge *j, const struct value *ingress,
			   const struct ingress_options *options, const struct value *backend)
{
	const char *name = health_name_backend(j->a, ingress, backend);
	const struct value *spoken = value_get(&j->protocols, name);
	struct finding f = { CHECK_IngressWithoutBackend };
	bool sends_tls;

	if (spoken == NULL)
		return;
	/* A canary has the options of another Ingress, and the probe has no PROXY header. */
	if (options->canary || options->proxy_header != 0)
		return;
	sends_tls = options->protocol == INGRESS_HTTPS || options->protocol == INGRESS_GRPCS;
	if (value_is(spoken, "tls") && !sends_tls) {
		f.text =
			arena_printf(j->a, "the backend %s expects TLS, but gets plain HTTP", name);
		f.advice = "set " INGRESS_ANNOTATIONS "backend-protocol to HTTPS or GRPCS";
	} else if (value_is(spoken, "plain") && sends_tls) {
		f.text =
			arena_printf(j->a, "the backend %s expects plain HTTP, but gets TLS", name);
		f.advice = "correct its port, or " INGRESS_ANNOTATIONS "backend-protocol";
	} else {
		return;
	}
	report_ingress(j, ingress, f);
}

static void judge_backend(struct judge *j, const struct value *ingress,
			  const struct ingress_options *options, const struct value *backend,
			  bool is_ours)
{
	const char *ns = metadata_namespace(j->a, ingress), *name = judge_text(j, backend, "name");
	const char *full = arena_printf(j->a, "%s/%s", ns, name), *state;
	const struct value *service = judge_find(j, "services", ns, name);
	const bool is_external = value_is(value_path(service, "spec.type"), "ExternalName");
	struct finding f = { CHECK_IngressWithoutBackend, .advice = "correct the backend" };
	const struct explanation *like = NULL;

	if (backend == NULL || judge_list(j, "services") == NULL || (is_external && !is_ours))
		return;
	if (service == NULL) {
		state = "does not exist";
		like = judge_mention_like(j, "services", ns, name);
	} else if (is_external) {
		state = "has the type ExternalName, which this Ingress does not support";
	} else if (!has_backend_port(j, index_ports(j, full, service), backend)) {
		state = "lacks the port of the backend";
	} else if (judge_list(j, "endpointslices") != NULL &&
		   judge_endpoints(j, full, "ready") == NULL) {
		state = arena_printf(j->a, "has no ready pod%s, so requests get 503",
				     judge_mention_scale(j, service));
		f.advice = "start or repair its pods";
		f.is_effect = judge_is_blamed(j, "service", full) ||
			      judge_endpoints(j, full, "unready") != NULL;
	} else {
		if (is_ours) {
			judge_policies_of_backend(j, ingress, full);
			judge_protocol(j, ingress, options, backend);
		}
		return;
	}
	f.text = arena_printf(j->a, "the Service %s %s", name, state);
	report_ingress(j, ingress, judge_continue(j, f, like));
}

/* `owners` has the first Ingress for each class, host and path. */
static void judge_rivalry(struct judge *j, const struct value *ingress, const struct value *rule,
			  const struct value *path, struct value *owners)
{
	const char *route = arena_printf(j->a, "%s%s", judge_text(j, rule, "host"),
					 judge_text(j, path, "path"));
	const char *key = arena_printf(j->a, "%s %s", judge_text(j, path, "pathType"), route);
	const char *name = health_name_object(j->a, ingress),
		   *owner = value_get_cstr(j->a, owners, key);
	struct finding f = { CHECK_IngressPartRefused, .advice = "remove the rule from one of them",
			     .detail = route };

	if (metadata_annotation(ingress, "nginx.ingress.kubernetes.io/canary") != NULL)
		return;
	if (owner[0] == '\0') {
		value_set_str(j->a, owners, key, name);
	} else if (strcmp(owner, name) != 0) {
		f.text = arena_printf(
			j->a, "%s has the same host and path, and only the older is served", owner);
		f.quotes = judge_rate_quote(
			ingress, value_get(&j->names, arena_printf(j->a, "ingresses %s", owner)));
		report_ingress(j, ingress, f);
	}
}

/* Other controllers take a path as a glob or an expression without being told. */
static void judge_wildcard(struct judge *j, const struct value *ingress,
			   const struct ingress_options *options, const struct value *path)
{
	const char *text = judge_text(j, path, "path");
	const bool is_exact = value_is(value_get(path, "pathType"), "Exact");
	const struct finding f = {
		CHECK_IngressPartRefused,
		.text = "a path has a wildcard or an expression, but is compared literally",
		.advice = "use a plain path of the type Prefix, or set " INGRESS_ANNOTATIONS
			  "use-regex",
		.detail = text
	};

	if (strpbrk(text, "*|[") == NULL && strstr(text, ".+") == NULL)
		return;
	/* A canary has the options of another Ingress. */
	if (!options->canary && !ingress_options_pattern(options, BYTES_STR(text), is_exact))
		report_ingress(j, ingress, f);
}

/* ---- certificates ---- */

static const char *copy_in_lower_case(struct arena *a, const struct value *name)
{
	char *text = arena_text(a, value_bytes(name));

	for (char *c = text; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return text;
}

/* A certificate may have thousands of names, and an Ingress as many hosts. */
static const struct value *index_names(struct judge *j, const char *secret,
				       const struct value *cert)
{
	struct value names = value_object();

	if (value_get(&j->certified, secret) != NULL)
		return value_get(&j->certified, secret);
	VALUE_FOR(name, value_get(cert, "names"))
		if (bytes_has_prefix(value_bytes(name), BYTES_STR("DNS:")))
			value_set(j->a, &names, copy_in_lower_case(j->a, name) + strlen("DNS:"),
				  value_bool(true));
	return value_set(j->a, &j->certified, secret, names);
}

/* RFC 6125, section 6.4.3: a wildcard stands for one label. */
static bool covers_host(const struct value *names, const struct value *host)
{
	scoped_arena a = { 0 };
	const char *name = copy_in_lower_case(&a, host);

	return value_get(names, name) != NULL ||
	       value_get(names, arena_printf(&a, "*%s", strchrnul(name, '.'))) != NULL;
}

static void judge_validity(struct judge *j, const struct value *ingress, const char *name,
			   const struct value *cert)
{
	const long long ends_s = judge_number(cert, "endsS");
	const enum finding_level level = health_rate_certificate(
		ends_s - j->now_ms / 1000, ends_s - judge_number(cert, "beginsS"));
	struct finding f = { CHECK_IngressCertificateEnds,
			     .advice = "replace it, or repair what should renew it",
			     .quotes = QUOTES_SECRETS };

	if (level == FINDING_OK)
		return;
	f.text = arena_printf(j->a, "the certificate in the Secret %s %s on %.10s", name,
			      level == FINDING_ERROR ? "has expired" : "ends",
			      arena_time_text(j->a, ends_s * 1000));
	report_ingress(j, ingress, f);
}

/* An earlier judge blames each name whose certificate ACME provides or has ordered. */
static bool is_name_of_acme(const struct judge *j, const char *host)
{
	return judge_is_host_blamed(j, "acme", host);
}

static bool has_only_rules_of_acme(const struct judge *j, const struct value *ingress)
{
	const struct value *rules = value_path(ingress, "spec.rules");

	VALUE_FOR(rule, rules)
		if (!is_name_of_acme(j, judge_text(j, rule, "host")))
			return false;
	return !value_empty(rules);
}

/* An item without hosts is for those of all rules. */
static bool is_left_to_acme(const struct judge *j, const struct value *tls, bool are_rules_of_acme)
{
	const struct value *hosts = value_get(tls, "hosts");

	VALUE_FOR(host, hosts)
		if (!is_name_of_acme(j, value_cstr(j->a, host)))
			return false;
	return !value_empty(hosts) || are_rules_of_acme;
}

static void judge_tls(struct judge *j, const struct value *ingress, const struct value *tls,
		      bool are_rules_of_acme)
{
	const char *name = arena_printf(j->a, "%s/%s", metadata_namespace(j->a, ingress),
					judge_text(j, tls, "secretName"));
	const struct value *secret = value_get(value_get(j->facts, "secrets"), name),
			   *cert = value_get(secret, "certificate");
	struct finding f = { CHECK_IngressCertificateWrong, .quotes = QUOTES_SECRETS };
	const struct explanation *like = NULL;
	const char *state = NULL;

	if (secret == NULL)
		return;
	if (value_true(value_get(secret, "missing"))) {
		if (is_left_to_acme(j, tls, are_rules_of_acme))
			return;
		f.quotes = QUOTES_OBJECTS; /* Events also tell that it is missing. */
		state = "does not exist";
		like = judge_mention_like(j, "Secret", metadata_namespace(j->a, ingress),
					  judge_text(j, tls, "secretName"));
		f.advice = "create it in the namespace of the Ingress, or repair what should issue "
			   "it; until then clients get a self-signed certificate";
	} else if (cert == NULL || !value_true(value_get(secret, "hasKey"))) {
		state = "lacks a certificate in tls.crt or a key in tls.key";
		f.advice = "create it with 'kubectl create secret tls'";
	} else {
		judge_validity(j, ingress, name, cert);
	}
	VALUE_FOR(host, state == NULL ? value_get(tls, "hosts") : NULL) {
		if (covers_host(index_names(j, name, cert), host))
			continue;
		state = "has a certificate that is not valid for a host of the Ingress";
		f.advice = "issue one with that host as a subjectAltName";
		f.detail = value_cstr(j->a, host);
	}
	if (state == NULL)
		return;
	f.text = arena_printf(j->a, "the TLS Secret %s %s", name, state);
	report_ingress(j, ingress, judge_continue(j, f, like));
}

/* ---- the whole Ingress ---- */

static void judge_guards(struct judge *j, const struct value *ingress)
{
	const struct bytes guard = ingress_guards_find_closing(ingress);
	const char *name = health_name_object(j->a, ingress);

	if (guard.len > 0)
		JUDGE_ABOUT(j, "ingresses", ingress, IngressUnguarded, WARNING,
			    "it answers 503 because of an annotation of another controller",
			    "replace it with supported annotations, or set " INGRESS_GUARDS
			    "=ignore",
			    arena_text(j->a, guard), name);
}

/* For one without an address. Other controllers need not publish theirs. */
static void judge_class(struct judge *j, const struct value *ingress, bool is_ours)
{
	const char *class = arena_text(j->a, ingress_class_name(ingress));
	struct finding f = { CHECK_IngressUnserved, .text = "no controller serves it",
			     .advice = "set 'ingressClassName: tripod'" };
	struct explanation why = { "it has no class, and no IngressClass is the default",
				   f.advice };

	if (!is_ours && judge_find(j, "ingressclasses", "", class) != NULL)
		return;
	if (is_ours) {
		why = (struct explanation){
			"no ready node runs the proxy",
			"install haproxy on nodes that lack it, and check 'ingressHTTP'"
		};
		f.check = CHECK_IngressWithoutProxy;
		f.instance = FINDING_EVERY_NODE;
		f.is_effect = judge_has_error(j, "Ingress") || judge_has_error(j, "node");
	} else if (class[0] != '\0') {
		why.text = "its IngressClass does not exist";
		f.detail = f.cause = class;
	}
	report_ingress(j, ingress, judge_because(j, f, why));
}

static void judge_paths(struct judge *j, const struct value *ingress, bool is_ours,
			struct value *owners)
{
	struct ingress_options options;
	scoped_arena a = { 0 };
	size_t most;

	ingress_options_read(&a, ingress, &options);
	judge_backend(j, ingress, &options, value_path(ingress, "spec.defaultBackend.service"),
		      is_ours);
	most = j->found.count + FINDINGS_OF_A_PART_MAX;
	VALUE_FOR(rule, value_path(ingress, "spec.rules"))
		VALUE_FOR(path, value_path(rule, "http.paths")) {
			if (j->found.count >= most)
				return;
			judge_backend(j, ingress, &options, value_path(path, "backend.service"),
				      is_ours);
			if (!is_ours)
				continue;
			judge_rivalry(j, ingress, rule, path, owners);
			judge_wildcard(j, ingress, &options, path);
		}
}

static void judge_certificates(struct judge *j, const struct value *ingress)
{
	const size_t most = j->found.count + FINDINGS_OF_A_PART_MAX;
	const bool are_rules_of_acme = has_only_rules_of_acme(j, ingress);

	VALUE_FOR(tls, value_path(ingress, "spec.tls"))
		if (j->found.count < most)
			judge_tls(j, ingress, tls, are_rules_of_acme);
}

/* These events outlast their cause, and other facts tell whether it still holds. */
static bool is_judged_otherwise(const struct value *event)
{
	return cause_of_event(event) == CAUSE(ConfigSourceMissing) ||
	       value_is(value_path(event, "source.component"), "acme-controller");
}

static void judge_ingress(struct judge *j, const struct value *ingress, struct value *owners)
{
	const bool is_ours = health_serves_ingress(j->a, j->facts, ingress);
	const struct value *event = judge_event(j, ingress);
	const size_t before = j->found.count;

	if (is_ours)
		judge_guards(j, ingress);
	judge_paths(j, ingress, is_ours, owners);
	judge_certificates(j, ingress);
	if (value_empty(value_path(ingress, "status.loadBalancer.ingress")))
		judge_class(j, ingress, is_ours);
	if (j->found.count == before && event != NULL && !is_judged_otherwise(event))
		report_ingress(j, ingress,
			       (struct finding){ CHECK_IngressPartRefused,
						 .text = "a part of it was refused recently",
						 .advice = "correct that part",
						 .detail = judge_text(j, event, "message"),
						 .cause = metadata_uid(j->a, ingress) });
	if (is_ours)
		judge_routing(j, ingress);
}

/* ---- Gateways ---- */

static const struct value *find_refusal(const struct value *status)
{
	static const char *const types[] = { "Accepted", "ResolvedRefs", "Programmed" };

	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (condition_is(status, types[i], "False"))
			return condition_find(status, types[i]);
	return NULL;
}

static void judge_gateway(struct judge *j, const struct value *gateway)
{
	const struct value *status = value_get(gateway, "status"), *refusal = find_refusal(status);
	const char *text = "is not served", *advice = "correct its listeners or addresses";

	VALUE_FOR(listener, refusal == NULL ? value_get(status, "listeners") : NULL) {
		if (refusal == NULL)
			refusal = find_refusal(listener);
		text = "a listener is not served";
	}
	if (refusal == NULL && condition_is(status, "Accepted", "Unknown")) {
		refusal = condition_find(status, "Accepted");
		text = "no controller has accepted it";
		advice = "correct gatewayClassName, or run 'tripod settings set gatewayAPI true'";
	}
	if (refusal != NULL)
		JUDGE_ABOUT(j, "gateways", gateway, GatewayUnserved, WARNING, text,
			    judge_describe(j, advice, "gateway", gateway),
			    judge_text(j, refusal, "message"), judge_text(j, refusal, "message"));
}

static void report_route(struct judge *j, const char *resource, const struct value *route,
			 const char *text, const char *detail)
{
	/* Routes of different kinds may have one name. */
	JUDGE_ABOUT(j, resource, route, RouteRefused, WARNING, text,
		    judge_describe(j,
				   "correct its parentRefs, hostnames or backends, the Gateway's "
				   "allowedRoutes, or add a ReferenceGrant",
				   resource, route),
		    detail, arena_printf(j->a, "%s %s", resource, detail));
}

/* The route's owner must not learn whether a Gateway of another namespace exists. */
static void judge_parents(struct judge *j, const char *resource, const struct value *route)
{
	const struct value *parents = value_path(route, "spec.parentRefs");
	const char *ns = metadata_namespace(j->a, route);
	bool has_foreign = false;

	VALUE_FOR(parent, parents) {
		const struct value *home = value_get(parent, "namespace");
		const char *name = judge_text(j, parent, "name");

		if (!value_is(value_get(parent, "kind"), "Gateway"))
			continue;
		if (!value_empty(home) && !value_is(home, ns))
			has_foreign = true;
		else if (judge_is_missing(j, "gateways", ns, name))
			report_route(j, resource, route,
				     arena_printf(j->a, "the route's Gateway %s/%s does not exist",
						  ns, name),
				     "");
	}
	if (has_foreign && value_count(value_path(route, "status.parents")) < value_count(parents))
		report_route(j, resource, route,
			     "a parent of the route has neither accepted nor refused it", "");
}

static void judge_route(struct judge *j, const char *resource, const struct value *route)
{
	judge_parents(j, resource, route);
	VALUE_FOR(parent, value_path(route, "status.parents")) {
		const struct value *refusal = find_refusal(parent);

		if (refusal != NULL)
			report_route(j, resource, route,
				     arena_printf(j->a, "the route is not served as written: %s",
						  judge_text(j, refusal, "reason")),
				     judge_text(j, refusal, "message"));
	}
}

void judge_ingresses(struct judge *j)
{
	static const char *const routes[] = { "httproutes", "grpcroutes", "tlsroutes", "tcproutes",
					      "udproutes" };
	struct value owners = value_object();

	index_protocols(j);
	JUDGE_FOR(ingress, j, "ingresses")
		if (judge_is_settled(j, ingress))
			judge_ingress(j, ingress, &owners);
	JUDGE_FOR(gateway, j, "gateways")
		if (judge_is_settled(j, gateway))
			judge_gateway(j, gateway);
	for (size_t i = 0; i < ARRAY_SIZE(routes); i++)
		JUDGE_FOR(route, j, routes[i])
			if (judge_is_settled(j, route))
				judge_route(j, routes[i], route);
}
