/* SPDX-License-Identifier: Apache-2.0 */
/* step: the probes and dry runs of `tripod doctor`. [fields: unchecked] */
#include "cli/doctor/plan.h"

#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/machinery/tripod/diagnosis.h"
#include "base/ip.h"
#include "base/limits.h"
#include "daemon/client/terminal.h"

#define SERVICE_SOURCES 3 /* So many nodes connect to a Service. */
#define TRIALS_MAX      64

/* ---- objects ---- */

const struct value *doctor_find_object(const struct value *list, const char *ns, const char *name)
{
	VALUE_FOR(item, list)
		if (bytes_eq_str(metadata_name_bytes(item), name) &&
		    bytes_eq_str(metadata_namespace_bytes(item), ns))
			return item;
	return NULL;
}

const char *doctor_name_object(struct arena *a, const struct value *object)
{
	const char *ns = metadata_namespace(a, object);

	return arena_printf(a, "%s%s%s", ns, ns[0] != '\0' ? "/" : "", metadata_name(a, object));
}

const char *doctor_node_address(struct arena *a, const struct value *node)
{
	VALUE_FOR(address, value_path(node, "status.addresses"))
		if (value_is(value_get(address, "type"), "InternalIP"))
			return value_get_cstr(a, address, "address");
	return "";
}

struct value doctor_index_endpoints(struct arena *a, const struct value *facts)
{
	struct value index = value_object();

	VALUE_FOR(slice, value_path(facts, "objects.endpointslices")) {
		const char *name = arena_printf(
			a, "%s/%s", metadata_namespace(a, slice),
			value_cstr(a, metadata_label(slice, "kubernetes.io/service-name")));

		VALUE_FOR(endpoint, value_get(slice, "endpoints")) {
			const struct value *ready = value_path(endpoint, "conditions.ready");
			const char *list = ready == NULL || value_true(ready) ? "ready" : "unready";

			value_append(a,
				     value_need_list(a, value_need_object(a, &index, name), list),
				     *endpoint);
		}
	}
	return index;
}

struct value doctor_list_webhooks(struct arena *a, const struct value *facts)
{
	static const char *const kinds[] = { "mutatingwebhookconfigurations",
					     "validatingwebhookconfigurations" };
	struct value all = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		VALUE_FOR(item, value_get(value_get(facts, "objects"), kinds[i]))
			VALUE_FOR(hook, value_get(item, "webhooks"))
				value_set_str(
					a, value_append(a, &all, value_copy(a, hook)),
					"configuration",
					arena_printf(a, "%s/%s", kinds[i], metadata_name(a, item)));
	return all;
}

/* ---- probes ---- */

static void add_probe(struct arena *a, struct value *plan, const char *type, const char *target,
		      const char *address, int64_t port)
{
	if (plan->len < LIMIT_DIAGNOSIS_PROBES)
		value_append(
			a, plan,
			OBJECT_OF(a, { "type", value_str(type) }, { "target", value_str(target) },
				  { "address", value_str(address) }, { "port", value_int(port) }));
}

static bool is_source(const struct value *machine)
{
	return value_true(value_get(machine, "ready")) && value_get(machine, "error") == NULL;
}

static bool pod_has_family(struct arena *a, const struct value *machine, const char *address)
{
	VALUE_FOR(own, value_path(machine, "pod.addresses"))
		if ((strchr(value_cstr(a, own), ':') == NULL) == (strchr(address, ':') == NULL))
			return true;
	return false;
}

static void plan_pair(struct arena *a, const struct value *facts, const struct value *from,
		      const struct value *to, struct value *plan)
{
	const char *name = value_get_cstr(a, to, "name");
	const struct value *node = doctor_find_object(value_path(facts, "objects.nodes"), "", name);

	add_probe(a, plan, "host", name, doctor_node_address(a, node),
		  value_integer(value_path(node, "status.daemonEndpoints.kubeletEndpoint.Port")));
	VALUE_FOR(item, value_path(to, "pod.addresses")) {
		const char *address = value_cstr(a, item);

		if (!is_source(to) || !pod_has_family(a, from, address))
			continue;
		add_probe(a, plan, "tcp", name, address, DIAGNOSIS_PORT);
		add_probe(a, plan, "echo", name, address, DIAGNOSIS_PORT);
		add_probe(a, plan, "large", name, address, DIAGNOSIS_PORT);
	}
}

static void plan_dns(struct arena *a, const struct value *facts, struct value *plan)
{
	char *rest = value_cstr(a, value_path(value_at(value_path(facts, "objects.configmaps"), 0),
					      "data.forward"));

	add_probe(a, plan, "dns", "", "", 0);
	add_probe(a, plan, "zone", ".", "", 0);
	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		line += strspn(line, " \t");
		line[strcspn(line, " \t\r#")] = '\0';
		if (line[0] != '\0' && line[0] != '.')
			add_probe(a, plan, "zone", line, "", 0);
	}
}

/* Every node connects to the API. For the other Services, the nodes take turns. */
static void plan_service(struct arena *a, const struct value *machines, const struct value *service,
			 size_t turn, struct value *plans)
{
	const char *name = doctor_name_object(a, service),
		   *address = value_cstr(a, value_path(service, "spec.clusterIP"));
	size_t left = strcmp(name, DOCTOR_API_SERVICE) == 0 ? plans->len : SERVICE_SOURCES;
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip) ||
	    value_is(value_path(service, "spec.internalTrafficPolicy"), "Local"))
		return;
	for (size_t i = 0; i < value_item_count(plans) && left > 0; i++) {
		const size_t at = (turn + i) % plans->len;
		const struct value *m = value_at(machines, at);

		if (!is_source(m) ||
		    (value_path(m, "pod.addresses") != NULL && !pod_has_family(a, m, address)))
			continue;
		left--;
		VALUE_FOR(port, value_path(service, "spec.ports"))
			if (value_is(value_get(port, "protocol"), "TCP"))
				add_probe(a, value_item(plans, at), "tcp", name, address,
					  value_integer(value_get(port, "port")));
	}
}

struct value doctor_plan_probes(struct arena *a, const struct value *facts)
{
	const struct value *machines = value_get(facts, "machines");
	const struct value endpoints = doctor_index_endpoints(a, facts);
	struct value plans = value_list();
	size_t turn = 0;

	VALUE_FOR(from, machines) {
		struct value *plan = value_append(a, &plans, value_list());

		if (!is_source(from))
			continue;
		plan_dns(a, facts, plan);
		VALUE_FOR(to, machines)
			if (to != from)
				plan_pair(a, facts, from, to, plan);
	}
	VALUE_FOR(service, value_path(facts, "objects.services"))
		if (value_get(value_get(&endpoints, doctor_name_object(a, service)), "ready") !=
		    NULL)
			plan_service(a, machines, service, turn++, &plans);
	return plans;
}

/* ---- dry runs ---- */

/* It passes the Pod Security level `restricted`. */
#define POD_SPEC                                                                                   \
	"{\"containers\":[{\"name\":\"c\",\"image\":\"registry.k8s.io/"                            \
	"pause\",\"securityContext\":{"                                                            \
	"\"runAsNonRoot\":true,\"allowPrivilegeEscalation\":false,\"capabilities\":{\"drop\":["    \
	"\"ALL\"]},"                                                                               \
	"\"seccompProfile\":{\"type\":\"RuntimeDefault\"}}}]}"

static const struct sample {
	const char *group, *resource, *spec;
} samples[] = {
	{ "", "configmaps" },
	{ "", "pods", POD_SPEC },
	{ "", "secrets" },
	{ "", "serviceaccounts" },
	{ "", "namespaces" },
	{ "", "services", "{\"ports\":[{\"port\":80}]}" },
	{ "", "persistentvolumeclaims",
	  "{\"accessModes\":[\"ReadWriteOnce\"],\"resources\":{\"requests\":{\"storage\":\"1\"}}"
	  "}" },
	{ "apps", "deployments",
	  "{\"selector\":{\"matchLabels\":{\"a\":\"a\"}},\"template\":{\"metadata\":{\"labels\":{"
	  "\"a\":\"a\"}},\"spec\":" POD_SPEC "}}" },
	{ "networking.k8s.io", "ingresses", "{\"rules\":[{\"host\":\"doctor.invalid\"}]}" },
};

static struct value make_trial(struct arena *a, const struct sample *s, const char *ns,
			       const struct value *hook)
{
	const struct value labels = value_copy(a, value_path(hook, "objectSelector.matchLabels"));
	struct value body = OBJECT_OF(
		a, { "metadata", OBJECT_OF(a, { "generateName", value_str("tripod-doctor-") },
					   { "labels", labels }) });
	const char *path = arena_printf(a, "/api%s%s/v1/namespaces",
					s->group[0] != '\0' ? "s/" : "", s->group);

	if (s->spec != NULL)
		value_set(a, &body, "spec", value_raw(BYTES_STR(s->spec)));
	if (strcmp(s->resource, "namespaces") != 0)
		path = arena_printf(a, "%s/%s/%s", path, ns, s->resource);
	return OBJECT_OF(a, { "path", value_str(path) }, { "body", body },
			 { "webhook", value_str(value_get_cstr(a, hook, "name")) });
}

static bool rule_has(const struct value *rule, const char *list, const char *item)
{
	VALUE_FOR(listed, value_get(rule, list))
		if (value_is(listed, item) || value_is(listed, "*") || value_is(listed, "*/*"))
			return true;
	return false;
}

static const struct sample *find_sample(const struct value *hook)
{
	for (const struct sample *s = samples; s < samples + ARRAY_SIZE(samples); s++)
		VALUE_FOR(rule, value_get(hook, "rules"))
			if (rule_has(rule, "operations", "CREATE") &&
			    rule_has(rule, "apiGroups", s->group) &&
			    rule_has(rule, "resources", s->resource))
				return s;
	return NULL;
}

static const char *find_namespace(struct arena *a, const struct value *facts,
				  const struct value *hook)
{
	const struct value wanted = value_copy(a, value_get(hook, "namespaceSelector"));
	struct selector *selector = NULL;
	scoped_err struct err *e = selector_of_guard(a, &wanted, &selector);

	VALUE_FOR(ns, value_path(facts, "objects.namespaces"))
		if (e == NULL && !metadata_is_deleting(ns) &&
		    selector_match_labels(selector, metadata_labels(ns)))
			return metadata_name(a, ns);
	return NULL;
}

struct value doctor_plan_trials(struct arena *a, const struct value *facts)
{
	const struct value hooks = doctor_list_webhooks(a, facts);
	struct value trials = value_list();

	value_append(a, &trials, make_trial(a, &samples[0], "default", NULL));
	value_append(a, &trials, make_trial(a, &samples[1], "default", NULL));
	VALUE_FOR(hook, &hooks) {
		const struct sample *sample = find_sample(hook);
		const char *ns = find_namespace(a, facts, hook);

		if (sample != NULL && ns != NULL && trials.len < TRIALS_MAX)
			value_append(a, &trials, make_trial(a, sample, ns, hook));
	}
	return trials;
}
