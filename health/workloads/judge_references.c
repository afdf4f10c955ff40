/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about references that lead nowhere or to an old state, and about objects that nothing
 * reads. No status shows these. [fields: unchecked]
 */
#include "base/cause/cause.h"
#include "health/judge.h"

static struct explanation explain_absent(const struct judge *j, const char *resource,
					 const char *kind, const char *ns, const char *name)
{
	struct explanation why =
		EXPLAINED(j, "create it in the pod's namespace, or correct its name",
			  "its %s %s does not exist", kind, name);

	why.more = judge_mention_like(j, resource, ns, name);
	return why;
}

struct explanation judge_explain_missing(const struct judge *j, const struct value *pod)
{
	const struct value references = health_list_references(j->a, pod);
	const char *ns = metadata_namespace(j->a, pod),
		   *account = judge_text(j, pod, "spec.serviceAccountName");

	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const char *claim = judge_text(j, volume, "persistentVolumeClaim.claimName");

		if (claim[0] != '\0' && judge_is_missing(j, "persistentvolumeclaims", ns, claim))
			return explain_absent(j, "persistentvolumeclaims", "claim", ns, claim);
	}
	VALUE_FOR(r, &references) {
		const char *kind = judge_text(j, r, "kind"), *name = judge_text(j, r, "name");

		if (!value_true(value_get(r, "optional")) && judge_is_missing(j, kind, ns, name))
			return explain_absent(j, kind, kind, ns, name);
	}
	if (account[0] != '\0' && judge_is_missing(j, "ServiceAccount", ns, account))
		return explain_absent(j, "ServiceAccount", "service account", ns, account);
	return UNEXPLAINED;
}

struct explanation judge_explain_sources(const struct judge *j, const struct value *pod,
					 const struct cause *cause)
{
	struct explanation missing = UNEXPLAINED;

	if (cause == NULL || cause == CAUSE(ConfigSourceMissing))
		missing = judge_explain_missing(j, pod);
	return missing.text != NULL ? missing : judge_explain_cause(cause);
}

/* Whether a person has written the key, or any if there is none, since the container has started. */
static bool is_outdated(const struct judge *j, const struct value *pod, const struct value *r)
{
	const struct value *source =
		judge_find(j, judge_text(j, r, "kind"), metadata_namespace(j->a, pod),
			   judge_text(j, r, "name"));
	const struct value *status = judge_find_named(value_path(pod, "status.containerStatuses"),
						      judge_text(j, r, "container"));
	const char *started = judge_text(j, status, "state.running.startedAt");
	const struct bytes key = value_get_bytes(r, "key");

	if (started[0] == '\0' || value_is(value_get(r, "use"), "volume"))
		return false;
	VALUE_FOR(edit, value_get(source, "edits"))
		if (strcmp(judge_text(j, edit, "time"), started) > 0 &&
		    judge_is_old(j, edit, "time") &&
		    (key.len == 0 || value_list_has(value_get(edit, "keys"), key)))
			return true;
	return false;
}

void judge_references(struct judge *j, const struct value *pod)
{
	const struct value references = health_list_references(j->a, pod);
	const struct explanation missing = judge_explain_missing(j, pod);
	struct finding f = { CHECK_PodReferenceBroken, .text = "runs, but could not start again" };

	if (missing.text != NULL) {
		judge_report_pod(j, pod, judge_because(j, f, missing));
		return;
	}
	VALUE_FOR(r, &references) {
		if (!is_outdated(j, pod, r))
			continue;
		f.text = arena_printf(
			j->a,
			"the %s %s was changed after the pod started, and a %s keeps the old value",
			judge_text(j, r, "kind"), judge_text(j, r, "name"),
			judge_text(j, r, "use"));
		if (value_is(value_get(r, "kind"), "Secret"))
			f.quotes = QUOTES_SECRETS;
		f.advice = "create the pod again, as with 'kubectl rollout restart'";
		judge_report_pod(j, pod, f);
		return;
	}
}

void judge_unread_objects(struct judge *j)
{
	const struct finding f = {
		CHECK_ObjectUnread, FINDING_WARNING,
		.text = "the HelmChartConfig has no effect, since a HelmChart of its name does not "
			"exist",
		.advice = "give it the name and namespace of its chart, or delete it"
	};

	if (judge_find(j, "ConfigMap", "kube-system", "coredns-custom") != NULL &&
	    judge_is_missing(j, "deployments", "kube-system", "coredns") &&
	    judge_is_missing(j, "configmaps", "kube-system", "tripod-dns"))
		JUDGE(j, ObjectUnread, WARNING, "kube-system/coredns-custom",
		      "the ConfigMap has no effect, since the cluster DNS is not CoreDNS",
		      "move its content to the setting 'dns', and delete it");
	VALUE_FOR(config, judge_list(j, "helmchartconfigs")) {
		const char *ns = metadata_namespace(j->a, config),
			   *name = metadata_name(j->a, config);

		if (judge_is_settled(j, config) && judge_is_missing(j, "helmcharts", ns, name))
			judge_add(j,
				  judge_continue(j, judge_about(j, "helmchartconfigs", config, f),
						 judge_mention_like(j, "helmcharts", ns, name)));
	}
}
