/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the further requests to the API that the facts so far call for: dry runs that reach each
 * webhook, further kinds that may be stuck in deletion, Secrets of Ingresses and of pods that
 * fail, and logs. [fields: unchecked]
 */
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "daemon/client/terminal.h"
#include "health/judge.h"
#include "health/examine/plan.h"
#include "health/thresholds.h"

#define TRIALS_MAX         64
#define DELETION_LISTS_MAX 128
#define DELETIONS_PAGE     2000
#define SPLIT_MAX          256  /* With more namespaces, a long list is not read for each. */
#define SECRETS_MAX        256  /* Each is a request. */
#define OWN_SECRETS_MAX    4096 /* A master has them in memory. */
#define LOGS_MAX           128
#define LOG_QUERY          "tailLines=25&limitBytes=32768"
#define SCHEMA_DEPTH_MAX   8

struct value health_list_webhooks(struct arena *a, const struct value *facts)
{
	static const char *const kinds[] = { "mutatingwebhookconfigurations",
					     "validatingwebhookconfigurations" };
	struct value all = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		VALUE_FOR(item, value_get(value_get(facts, "objects"), kinds[i]))
			VALUE_FOR(hook, value_get(item, "webhooks"))
				if (value_member_count(hook) > 0)
					value_set_str(a, value_append(a, &all, value_copy(a, hook)),
						      "configuration",
						      arena_printf(a, "%s/%s", kinds[i],
								   metadata_name(a, item)));
	return all;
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

static struct value make_creation(struct arena *a, const char *path, struct value body,
				  const struct value *hook)
{
	const struct value labels = value_copy(a, value_path(hook, "objectSelector.matchLabels"));

	value_set(a, &body, "metadata",
		  OBJECT_OF(a, { "generateName", value_str("tripod-doctor-") },
			    { "labels", labels }));
	return OBJECT_OF(a, { "method", value_str("POST") },
			 { "path", value_str(arena_printf(a, "%s?dryRun=All", path)) },
			 { "body", body },
			 { "webhook", value_str(value_get_cstr(a, hook, "name")) });
}

static struct value make_trial(struct arena *a, const struct sample *s, const char *ns,
			       const struct value *hook)
{
	struct value body = value_object();
	const char *path = arena_printf(a, "/api%s%s/v1/namespaces",
					s->group[0] != '\0' ? "s/" : "", s->group);

	if (s->spec != NULL)
		value_set(a, &body, "spec", value_raw(BYTES_STR(s->spec)));
	if (strcmp(s->resource, "namespaces") != 0)
		path = arena_printf(a, "%s/%s/%s", path, ns, s->resource);
	return make_creation(a, path, body, hook);
}

static bool rule_has(const struct value *rule, const char *list, const char *item)
{
	VALUE_FOR(listed, value_get(rule, list))
		if (value_is(listed, item) || value_is(listed, "*") || value_is(listed, "*/*"))
			return true;
	return false;
}

static bool matches_creation(const struct value *hook, const char *group, const char *resource)
{
	VALUE_FOR(rule, value_get(hook, "rules"))
		if (rule_has(rule, "operations", "CREATE") && rule_has(rule, "apiGroups", group) &&
		    rule_has(rule, "resources", resource))
			return true;
	return false;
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

/* The least value that a schema accepts, as far as it has only types, choices and required members. */
static struct value make_least(struct arena *a, const struct value *schema, int depth)
{
	const struct value *type = value_get(schema, "type"),
			   *choice = value_at(value_get(schema, "enum"), 0);
	struct value v = value_is(type, "array") ? value_list() : value_object();

	if (choice != NULL)
		return *choice;
	if (value_is(type, "string"))
		return value_str("doctor");
	if (value_is(type, "integer") || value_is(type, "number"))
		return value_int(max(value_integer(value_get(schema, "minimum")), INT64_C(1)));
	if (value_is(type, "boolean"))
		return value_bool(false);
	if (depth == SCHEMA_DEPTH_MAX)
		return v;
	if (v.type == VALUE_LIST && !value_empty(value_get(schema, "minItems")))
		value_append(a, &v, make_least(a, value_get(schema, "items"), depth + 1));
	VALUE_FOR(name, v.type == VALUE_OBJECT ? value_get(schema, "required") : NULL) {
		const struct value *member =
			value_get_key(value_get(schema, "properties"), value_bytes(name));

		/* A name that is repeated must not multiply the work. */
		if (member != NULL && value_get_key(&v, value_bytes(name)) == NULL)
			value_set_key(a, &v, value_bytes(name), make_least(a, member, depth + 1));
	}
	return v;
}

/* "/apis/GROUP/VERSION" */
static const char *name_api(struct arena *a, const struct value *crd, const struct value *version)
{
	return arena_printf(a, "/apis/%s/%s", value_cstr(a, value_path(crd, "spec.group")),
			    value_get_cstr(a, version, "name"));
}

static struct value make_custom_trial(struct arena *a, const struct value *crd,
				      const struct value *version, const char *ns,
				      const struct value *hook)
{
	const char *api = name_api(a, crd, version), *path = api;
	struct value body = make_least(a, value_path(version, "schema.openAPIV3Schema"), 0);

	if (body.type != VALUE_OBJECT)
		body = value_object();
	body = value_copy(a, &body);
	value_set_str(a, &body, "apiVersion", api + strlen("/apis/"));
	value_set_str(a, &body, "kind", value_cstr(a, value_path(crd, "spec.names.kind")));
	if (value_is(value_path(crd, "spec.scope"), "Namespaced"))
		path = arena_printf(a, "%s/namespaces/%s", path, ns);
	path = arena_printf(a, "%s/%s", path, value_cstr(a, value_path(crd, "spec.names.plural")));
	return make_creation(a, path, body, hook);
}

/* Null: the webhook matches the creation of nothing that is known. */
static struct value plan_webhook(struct arena *a, const struct value *facts,
				 const struct value *hook)
{
	const char *ns = find_namespace(a, facts, hook);

	if (ns == NULL)
		return value_null();
	for (const struct sample *s = samples; s < samples + ARRAY_SIZE(samples); s++)
		if (matches_creation(hook, s->group, s->resource))
			return make_trial(a, s, ns, hook);
	VALUE_FOR(crd, value_path(facts, "objects.customresourcedefinitions")) {
		if (!matches_creation(hook, value_cstr(a, value_path(crd, "spec.group")),
				      value_cstr(a, value_path(crd, "spec.names.plural"))))
			continue;
		VALUE_FOR(version, value_path(crd, "spec.versions"))
			if (value_true(value_get(version, "served")))
				return make_custom_trial(a, crd, version, ns, hook);
	}
	return value_null();
}

/* Reading an object in each version converts it at least once. */
static void plan_conversion(struct arena *a, const struct value *crd, struct value *trials)
{
	VALUE_FOR(version, value_path(crd, "spec.versions")) {
		const char *path =
			arena_printf(a, "%s/%s?limit=1", name_api(a, crd, version),
				     value_cstr(a, value_path(crd, "spec.names.plural")));

		if (value_true(value_get(version, "served")) && trials->len < TRIALS_MAX)
			value_append(a, trials,
				     OBJECT_OF(a, { "method", value_str("GET") },
					       { "path", value_str(path) },
					       { "definition", value_str(metadata_name(a, crd)) }));
	}
}

struct value health_plan_trials(struct arena *a, const struct value *facts)
{
	const struct value hooks = health_list_webhooks(a, facts);
	struct value trials = value_list();

	value_append(a, &trials, make_trial(a, &samples[0], "default", NULL));
	value_append(a, &trials, make_trial(a, &samples[1], "default", NULL));
	VALUE_FOR(hook, &hooks) {
		const struct value trial = plan_webhook(a, facts, hook);

		if (trial.type != VALUE_NULL && trials.len < TRIALS_MAX)
			value_append(a, &trials, trial);
	}
	VALUE_FOR(crd, value_path(facts, "objects.customresourcedefinitions"))
		if (value_is(value_path(crd, "spec.conversion.strategy"), "Webhook"))
			plan_conversion(a, crd, &trials);
	return trials;
}

/* ---- deletions ---- */

static void want_list(struct arena *a, const char *api, const char *plural, const char *resource,
		      bool can_split, struct value *lists)
{
	const char *path = arena_printf(a, "%s/%s?limit=%d", api, plural, DELETIONS_PAGE);

	if (lists->len < DELETION_LISTS_MAX)
		value_append(a, lists,
			     OBJECT_OF(a, { "resource", value_str(resource) },
				       { "path", value_str(path) },
				       { "canSplit", value_bool(can_split) }));
}

struct value health_plan_deletions(struct arena *a, const struct value *facts)
{
	static const char *const core[][2] = { { "configmaps", "ConfigMap" },
					       { "secrets", "Secret" },
					       { "serviceaccounts", "ServiceAccount" } };
	const size_t namespaces = value_item_count(value_path(facts, "objects.namespaces"));
	const bool can_split = namespaces > 0 && namespaces <= SPLIT_MAX;
	struct value lists = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(core); i++) {
		want_list(a, "/api/v1", core[i][0], core[i][0], can_split, &lists);
		value_set_str(a, value_item(&lists, i), "kind", core[i][1]);
	}
	VALUE_FOR(crd, value_path(facts, "objects.customresourcedefinitions")) {
		const char *plural = value_cstr(a, value_path(crd, "spec.names.plural"));

		if (value_get(value_get(facts, "objects"), plural) != NULL)
			continue;
		VALUE_FOR(version, value_path(crd, "spec.versions"))
			if (value_true(value_get(version, "storage")))
				want_list(a, name_api(a, crd, version), plural,
					  metadata_name(a, crd),
					  can_split && value_is(value_path(crd, "spec.scope"),
								"Namespaced"),
					  &lists);
	}
	return lists;
}

struct value health_plan_split_lists(struct arena *a, const struct value *facts)
{
	struct value lists = value_list();

	VALUE_FOR(whole, value_get(facts, "longLists")) {
		const char *path = value_get_cstr(a, whole, "path"),
			   *last = strrchr(path, '/') ?: path;

		VALUE_FOR(ns, value_path(facts, "objects.namespaces")) {
			struct value *part = value_append(a, &lists, value_copy(a, whole));
			const char *name = metadata_name(a, ns);

			value_remove(part, "canSplit");
			value_set_str(a, part, "namespace", name);
			value_set_str(a, part, "path",
				      arena_printf(a, "%.*s/namespaces/%s%s", (int)(last - path),
						   path, name, last));
		}
	}
	return lists;
}

/* ---- Secrets ---- */

size_t health_secrets_max(const struct value *facts)
{
	return value_get(facts, "self") != NULL ? OWN_SECRETS_MAX : SECRETS_MAX;
}

/* `wanted` has the set of full names for each namespace. */
static void want_secret(struct arena *a, const struct value *user, const struct value *name,
			struct value *wanted)
{
	const char *text = value_cstr(a, name), *ns = metadata_namespace(a, user);

	/* The API does not validate all of these names, and they become parts of paths. */
	if (text[0] == '\0' || text[0] == '.' ||
	    text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")] != '\0')
		return;
	value_set(a, value_need_object(a, wanted, ns), arena_printf(a, "%s/%s", ns, text),
		  value_bool(true));
}

/* The first of each namespace, then the second, and so on, so that one team hides no other. */
static struct value take_turns(struct arena *a, const struct value *wanted, size_t most)
{
	struct value names = value_list();

	for (size_t turn = 0; turn <= names.len && names.len < most; turn++)
		for (size_t i = 0; i < value_member_count(wanted) && names.len < most; i++) {
			const struct value *set = &value_member_at(wanted, i)->value;

			if (turn < value_member_count(set))
				value_append(a, &names,
					     value_text(member_key(value_member_at(set, turn))));
		}
	return names;
}

struct value health_plan_secrets(struct arena *a, const struct value *facts)
{
	struct value wanted = value_object();

	VALUE_FOR(ingress, value_path(facts, "objects.ingresses"))
		VALUE_FOR(tls, value_path(ingress, "spec.tls"))
			want_secret(a, ingress, value_get(tls, "secretName"), &wanted);
	VALUE_FOR(pod, value_path(facts, "objects.pods"))
		if (value_is(value_path(pod, "status.phase"), "Pending"))
			VALUE_FOR(secret, value_path(pod, "spec.imagePullSecrets"))
				want_secret(a, pod, value_get(secret, "name"), &wanted);
	return take_turns(a, &wanted, health_secrets_max(facts));
}

/* ---- logs ---- */

/* The first container that has run, and is neither ready nor done. */
static const struct value *find_failing(const struct value *pod)
{
	static const char *const lists[] = { "status.initContainerStatuses",
					     "status.containerStatuses" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(c, value_path(pod, lists[i]))
			if (!value_true(value_get(c, "ready")) &&
			    (value_path(c, "state.waiting") == NULL ||
			     value_path(c, "lastState.terminated") != NULL))
				return c;
	VALUE_FOR(c, value_path(pod, "status.containerStatuses"))
		if (value_integer(value_get(c, "restartCount")) > HEALTH_RESTARTS_USUAL)
			return c;
	return NULL;
}

const char *health_name_log(struct arena *a, const struct value *pod)
{
	const struct value *owner = metadata_controller(pod);

	/* A pod may name any uid as its controller, also one of another namespace. */
	return arena_printf(a, "%s/%s", metadata_namespace(a, pod),
			    owner != NULL ? value_get_cstr(a, owner, "uid") : metadata_uid(a, pod));
}

struct log_plan {
	struct value requests;
	struct value owners; /* Its keys are the uids of the requests. */
	struct value silent; /* Its keys are the nodes that have not answered. */
};

static struct log_plan begin_log_plan(struct arena *a, const struct value *facts)
{
	struct log_plan plan = { value_list(), value_object(), value_object() };

	VALUE_FOR(m, value_get(facts, "machines"))
		if (value_get(m, "error") != NULL && !value_is(value_get(m, "code"), "NOT_FOUND"))
			value_set(a, &plan.silent, value_get_cstr(a, m, "name"), value_bool(true));
	return plan;
}

/* Returns whether the pod is to stand for those of its controller. */
static bool choose_pod(struct arena *a, const struct value *pod, struct log_plan *plan)
{
	const char *name = health_name_log(a, pod);

	if (value_get(&plan->owners, name) != NULL ||
	    value_get_key(&plan->silent, value_bytes(value_path(pod, "spec.nodeName"))) != NULL)
		return false;
	value_set(a, &plan->owners, name, value_bool(true));
	return true;
}

static void want_log(struct arena *a, const struct value *pod, const struct value *container,
		     const char *query, struct log_plan *plan)
{
	const char *path;

	if (plan->requests.len == LOGS_MAX)
		return;
	path = arena_printf(a, "/api/v1/namespaces/%s/pods/%s/log?container=%s&%s&%s",
			    metadata_namespace(a, pod), metadata_name(a, pod),
			    value_get_cstr(a, container, "name"), query, LOG_QUERY);
	value_append(a, &plan->requests,
		     OBJECT_OF(a, { "name", value_str(health_name_log(a, pod)) },
			       { "path", value_str(path) }));
}

struct value health_plan_logs(struct arena *a, const struct value *facts)
{
	struct log_plan plan = begin_log_plan(a, facts);

	VALUE_FOR(pod, value_path(facts, "objects.pods")) {
		const struct value *c = find_failing(pod);
		const bool wants_previous = value_path(c, "state.terminated") == NULL &&
					    value_path(c, "lastState.terminated") != NULL;

		if (c != NULL && choose_pod(a, pod, &plan))
			want_log(a, pod, c, wants_previous ? "previous=true" : "previous=false",
				 &plan);
	}
	return plan.requests;
}
