/* SPDX-License-Identifier: Apache-2.0 */
/* io: controls about namespaces and pods, except those of the three namespaces of the system. */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/server/admission/pod_security_checks.h"
#include "api/server/strategy/core/pod_rules.h"
#include "daemon/client/terminal.h"
#include "cli/cis/survey.h"

#define NAMESPACES "/api/v1/namespaces"
/* Earlier versions of the level restricted allow the user 0, or capabilities. */
#define RESTRICTED_SINCE "v1.23"

static bool is_system(struct bytes ns)
{
	static const char *const names[] = { "kube-system", "kube-public", "kube-node-lease",
					     NULL };

	return text_in(ns, names);
}

/* ---- pods ---- */

/* In pages, since all pods of a large cluster need more memory than its master may have left. */
static struct err *report_pods(struct survey *s,
			       bool (*is_faulty)(const struct survey *s, struct arena *a,
						 const struct value *pod))
{
	const char *next = "";
	size_t count = 0;

	do {
		scoped_arena a = { 0 };
		scoped_buf path = { 0 };
		struct value page;

		buf_add_str(&path, "/api/v1/pods?limit=500&continue=");
		buf_add_escaped(&path, BYTES_STR(next), "");
		TRY(survey_request(s, arena_text(&a, buf_bytes(&path)), NULL, &a, &page));
		json_numbers(&page);
		VALUE_FOR(pod, value_get(&page, "items")) {
			if (is_system(metadata_namespace_bytes(pod)))
				continue;
			count++;
			if (is_faulty(s, &a, pod))
				survey_fault(s, "the pod %s", survey_name(&a, pod));
		}
		next = value_cstr(s->a, value_path(&page, "metadata.continue"));
	} while (next[0] != '\0');
	survey_note(s, "holds for all %zu pods", count);
	return NULL;
}

struct err *examine_standard(struct survey *s)
{
	return report_pods(s, survey_violates_standard);
}

static bool has_item_with(const struct value *list, const char *path)
{
	VALUE_FOR(item, list) {
		if (value_path(item, path) != NULL)
			return true;
	}
	return false;
}

static bool mounts_token(const struct survey *s, struct arena *a, const struct value *pod)
{
	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		if (has_item_with(value_path(volume, "projected.sources"), "serviceAccountToken"))
			return true;
	}
	return false;
}

struct err *examine_mounted_tokens(struct survey *s)
{
	return report_pods(s, mounts_token);
}

static bool has_secret_variable(const struct survey *s, struct arena *a, const struct value *pod)
{
	for (size_t l = 0; l < CONTAINER_LISTS; l++) {
		const struct value *list =
			value_get(value_get(pod, "spec"), container_visit_order[l]);

		VALUE_FOR(item, list) {
			if (has_item_with(value_get(item, "env"), "valueFrom.secretKeyRef") ||
			    has_item_with(value_get(item, "envFrom"), "secretRef"))
				return true;
		}
	}
	return false;
}

struct err *examine_secret_variables(struct survey *s)
{
	return report_pods(s, has_secret_variable);
}

/* ---- namespaces ---- */

/* The master's key podSecurity as a PodSecurityConfiguration. [fields: unchecked] */
static struct value convert_own_levels(struct arena *a, const struct value *own)
{
	const struct value *exempt = value_get(own, "exemptNamespaces");

	return OBJECT_OF(
		a, { "defaults", value_copy(a, own) },
		{ "exemptions",
		  OBJECT_OF(a, { "namespaces", exempt != NULL ? *exempt : value_list() }) });
}

/* [fields: unchecked] */
static void judge_namespace(struct survey *s, const struct value *configuration,
			    const struct value *ns)
{
	const struct value *level = metadata_label(ns, "pod-security.kubernetes.io/enforce");
	const struct value *version =
		metadata_label(ns, "pod-security.kubernetes.io/enforce-version");
	const char *name = metadata_name(s->a, ns);

	if (version == NULL)
		version = value_path(configuration, "defaults.enforce-version");
	if (level == NULL)
		level = value_path(configuration, "defaults.enforce");
	if (value_list_has(value_path(configuration, "exemptions.namespaces"), BYTES_STR(name)))
		survey_fault(s, "the namespace %s is exempt", name);
	else if (!value_is(level, "restricted") &&
		 !(value_is(level, "baseline") && s->number == POD_SECURITY_BASELINE))
		survey_fault(s, "the namespace %s has the level %s", name,
			     value_empty(level) ? "privileged" : value_cstr(s->a, level));
	else if (s->number == POD_SECURITY_RESTRICTED && !value_empty(version) &&
		 !value_is(version, "latest") &&
		 strverscmp(value_cstr(s->a, version), RESTRICTED_SINCE) < 0)
		survey_fault(s, "the namespace %s has the weaker rules of %s", name,
			     value_cstr(s->a, version));
}

static void report_exempt(struct survey *s, const char *what, const struct value *names)
{
	VALUE_FOR(name, names)
		survey_fault(s, "the %s %s is exempt", what, value_cstr(s->a, name));
}

/* [fields: unchecked] */
struct err *examine_level(struct survey *s)
{
	const struct value *items, *own;
	struct value configuration;
	bool on;

	TRY(survey_plugin(s, "PodSecurity", &on, &configuration));
	if (!on)
		survey_fault(s, "PodSecurity is off");
	TRY(survey_key(s, "podSecurity", &own));
	if (configuration.type == VALUE_NULL)
		configuration = convert_own_levels(s->a, own);
	report_exempt(s, "user", value_path(&configuration, "exemptions.usernames"));
	report_exempt(s, "RuntimeClass", value_path(&configuration, "exemptions.runtimeClasses"));
	TRY(survey_get(s, NAMESPACES, "items", &items));
	VALUE_FOR(item, items) {
		if (!is_system(metadata_name_bytes(item)))
			judge_namespace(s, &configuration, item);
	}
	if (s->subject[0] != '\0')
		TRY(examine_standard(s));
	survey_note(s, "PodSecurity enforces it in each namespace");
	return NULL;
}

struct err *examine_isolation(struct survey *s)
{
	struct value isolated = value_object();
	const struct value *items;

	TRY(survey_get(s, "/apis/networking.k8s.io/v1/networkpolicies", "items", &items));
	VALUE_FOR(item, items)
		text_once(s->a, &isolated, metadata_namespace_bytes(item));
	TRY(survey_get(s, NAMESPACES, "items", &items));
	VALUE_FOR(item, items) {
		const struct bytes name = metadata_name_bytes(item);

		if (!is_system(name) && value_get_key(&isolated, name) == NULL)
			survey_fault(s, "the namespace %s has none", arena_text(s->a, name));
	}
	survey_note(s, "namespaces with one: %u", isolated.len);
	return NULL;
}

struct err *examine_namespaces(struct survey *s)
{
	const struct value *items;
	size_t count = 0;

	TRY(survey_get(s, NAMESPACES, "items", &items));
	VALUE_FOR(item, items) {
		const struct bytes name = metadata_name_bytes(item);

		count += !is_system(name) && !bytes_eq_str(name, "default");
	}
	survey_judge(s, count > 0, "namespaces besides the initial ones: %zu", count);
	return NULL;
}

static bool is_in_default(const struct survey *s, struct arena *a, const struct value *pod)
{
	return bytes_eq_str(metadata_namespace_bytes(pod), "default");
}

struct err *examine_default_namespace(struct survey *s)
{
	static const char *const lists[][2] = {
		{ "Service",
		  NAMESPACES "/default/services?fieldSelector=metadata.name!%3Dkubernetes" },
		{ "PersistentVolumeClaim", NAMESPACES "/default/persistentvolumeclaims" },
		{ "Deployment", "/apis/apps/v1/namespaces/default/deployments" },
		{ "StatefulSet", "/apis/apps/v1/namespaces/default/statefulsets" },
		{ "DaemonSet", "/apis/apps/v1/namespaces/default/daemonsets" },
		{ "CronJob", "/apis/batch/v1/namespaces/default/cronjobs" },
		{ "Job", "/apis/batch/v1/namespaces/default/jobs" },
	};

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *items;

		TRY(survey_get(s, lists[l][1], "items", &items));
		VALUE_FOR(item, items)
			survey_fault(s, "the %s %s", lists[l][0], survey_name(s->a, item));
	}
	return report_pods(s, is_in_default);
}
