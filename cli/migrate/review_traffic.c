/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reports what Tripod's Ingress and DNS would do differently. Annotations and Middlewares are judged by
 * the code that serves them later. Each object is seen alone, so a missing Middleware is not found.
 */
#include "api/machinery/tripod/ingress_service.h"
#include "cli/migrate/review.h"
#include "ctrl/gateway/guards_verdict.h"

#define BLANKS " \t\r"

/* ---- Ingress ---- */

/* Traefik compares characters, also for the type Prefix. */
static void review_guarded_paths(const struct migrant *m, struct findings *f)
{
	VALUE_FOR(rule, value_path(&m->value, "spec.rules")) {
		VALUE_FOR(item, value_path(rule, "http.paths")) {
			const struct bytes path = value_get_bytes(item, "path");

			if (value_is(value_get(item, "pathType"), "Prefix") && path.len > 0 &&
			    path.data[path.len - 1] != '/')
				findings_add(f, FINDING_GUARDED_PREFIX, m->name,
					     arena_text(m->a, path));
		}
	}
}

static void review_ingress(const struct migrant *m, struct findings *f)
{
	struct ingress_options options;

	ingress_options_read(m->a, &m->value, &options);
	for (size_t i = 0; i < options.problem_count; i++)
		findings_add(f, FINDING_ROUTE_DIFFERS, m->name, options.problems[i]);
	if (options.middlewares == NULL)
		return;
	review_guarded_paths(m, f);
	for (char *rest = arena_strdup(m->a, options.middlewares); rest != NULL;) {
		const char *reference = strsep(&rest, ",\n" BLANKS);

		if (reference[0] != '\0' && !guards_is_reference(reference))
			findings_add(f, FINDING_ROUTE_CLOSED, m->name, reference);
	}
}

static void review_service(const struct migrant *m, struct findings *f)
{
	const struct ingress_service *service = ingress_service_read(m->a, &m->value);

	if (service->guard != NULL)
		findings_add(f, FINDING_ROUTE_CLOSED, m->name, service->guard);
	if (service->ignored != NULL)
		findings_add(f, FINDING_ROUTE_DIFFERS, m->name,
			     arena_printf(m->a, "%s: has no effect", service->ignored));
}

static void review_middleware(const struct migrant *m, struct findings *f)
{
	const struct guards_verdict verdict = guards_judge_spec(m->a, value_get(&m->value, "spec"));

	if (verdict.fault != NULL)
		findings_add(f, FINDING_ROUTE_CLOSED, m->name, verdict.fault);
	else if (verdict.warning != NULL)
		findings_add(f, FINDING_ROUTE_DIFFERS, m->name, verdict.warning);
}

/* These options of Traefik apply to Ingresses that do not mention them. */
static bool affects_all_routes(const char *option)
{
	return strcasestr(option, "--entrypoints.") == option &&
	       (strcasestr(option, ".http.middlewares") != NULL ||
		strcasestr(option, ".http.redirections.entrypoint.to") != NULL ||
		strcasestr(option, ".http.tls.options") != NULL ||
		strcasestr(option, ".http.tls.certresolver") != NULL ||
		strcasestr(option, ".trustedips") != NULL);
}

static void review_entry_points(const struct migrant *m, struct findings *f)
{
	VALUE_FOR(container, value_path(&m->value, "spec.template.spec.containers")) {
		VALUE_FOR(argument, value_get(container, "args")) {
			const char *option = value_cstr(m->a, argument);

			if (affects_all_routes(option))
				findings_add(f, FINDING_TRAEFIK_ONLY, m->name, option);
		}
	}
}

static bool is_of_traefik(const struct migrant *m)
{
	const char *group = m->resource + strcspn(m->resource, ".");

	return strcmp(group, ".traefik.io") == 0 || strcmp(group, ".traefik.containo.us") == 0;
}

/* ---- DNS ---- */

/* Whether the line can change an answer, and is not in the Corefiles of kubeadm, k3s and k0s. */
static bool changes_answers(struct bytes line)
{
	static const char *const usual[] = { "forward . /etc/resolv.conf",
					     "hosts /etc/coredns/NodeHosts",
					     "kubernetes cluster.local in-addr.arpa ip6.arpa" };
	static const char *const plugins[] = { "acl",  "file",       "forward", "hosts",
					       "k8s_", "kubernetes", "rewrite", "template" };

	for (size_t i = 0; i < ARRAY_SIZE(usual); i++) {
		if (bytes_eq_str(line, usual[i]))
			return false;
	}
	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
		if (bytes_has_prefix(line, BYTES_STR(plugins[i])))
			return true;
	}
	return false;
}

/* The data of an EDNS option may be the token of a DNS provider. */
static const char *quote_line(struct arena *a, struct bytes line)
{
	const char *text = arena_text(a, line);

	return strcasestr(text, "edns0") != NULL ? "rewrite edns0" : text;
}

/* [fields: unchecked] */
static void review_config_map(const struct migrant *m, struct findings *f)
{
	const struct value *data = value_get(&m->value, "data");

	if (strcmp(m->path, "kube-system/coredns-custom") == 0 && !value_empty(data))
		findings_add(f, FINDING_COREFILE, m->name, NULL);
	if (strcmp(m->path, "kube-system/coredns") != 0)
		return;
	for (char *rest = arena_text(m->a, value_get_bytes(data, "Corefile")); rest != NULL;) {
		const char *text = strsep(&rest, "\n");
		const struct bytes line = bytes_trim(BYTES(text, strcspn(text, "#")), "{" BLANKS);

		if (changes_answers(line))
			findings_add(f, FINDING_COREFILE, m->name, quote_line(m->a, line));
	}
}

void review_traffic(const struct migrant *m, struct findings *f)
{
	if (migrant_is(m, "ingresses.networking.k8s.io"))
		review_ingress(m, f);
	else if (migrant_is(m, "services"))
		review_service(m, f);
	else if (migrant_is(m, "configmaps"))
		review_config_map(m, f);
	else if (migrant_is(m, "deployments.apps") || migrant_is(m, "daemonsets.apps"))
		review_entry_points(m, f);
	else if (migrant_is(m, "middlewares.traefik.io"))
		review_middleware(m, f);
	else if (is_of_traefik(m))
		findings_add(f, FINDING_TRAEFIK_ONLY, m->name, NULL);
}
