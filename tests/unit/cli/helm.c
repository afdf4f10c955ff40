/* SPDX-License-Identifier: Apache-2.0 */
/* Which HelmCharts are refused, and when a failed release may be uninstalled. */
#include "api/machinery/codec/yaml.h"
#include "api/machinery/tripod/helm_chart.h"
#include "workers/helm/job.h"
#include "tests/lib/test.h"

#define REVISION(status) "{\"status\":\"" status "\"}"
#define INTERRUPTED      "{\"status\":\"failed\",\"description\":\"" HELM_INTERRUPTED "\"}"

TEST(helm, history_and_policy_choose_the_action)
{
	static const struct {
		const char *history, *policy;
		enum helm_action action;
	} rows[] = {
		{ "[]", "", HELM_UPGRADE },
		{ "[" REVISION("failed") "," REVISION("deployed") "]", "abort", HELM_UPGRADE },
		{ "[" REVISION("pending-install") "]", "", HELM_UPGRADE },
		{ "[" REVISION("failed") "]", "", HELM_REINSTALL },
		{ "[" REVISION("failed") "]", "retry", HELM_INSTALL_AGAIN },
		{ "[" REVISION("deployed") "," REVISION("failed") "]", "retry", HELM_UPGRADE },
		{ "[" REVISION("failed") "]", "abort", HELM_ABORT },
		{ "[" REVISION("failed") "]", "unknown", HELM_ABORT },
		{ "[" REVISION("deployed") "," REVISION("failed") "]", "reinstall",
		  HELM_UPGRADE_FAILED },
		{ "[" REVISION("superseded") "," REVISION("failed") "]", "", HELM_UPGRADE_FAILED },
		{ "[" INTERRUPTED "]", "", HELM_REINSTALL },
		{ "[" INTERRUPTED "]", "abort", HELM_ABORT },
		{ "[" REVISION("deployed") "," INTERRUPTED "]", "abort", HELM_UPGRADE },
		{ "[" REVISION("uninstalling") "]", "", HELM_FINISH_UNINSTALL },
	};
	enum helm_action action;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK_OK(helm_action_choose(BYTES_STR(rows[i].history), rows[i].policy, &action));
		CHECK_INT(action, rows[i].action);
	}
	CHECK_ERR(helm_action_choose(BYTES_STR("{}"), "", &action), ERR_CORRUPT);
	CHECK(helm_error_is_immutable("spec.selector: Invalid value: {}: field is immutable"));
	CHECK(!helm_error_is_immutable("pre-upgrade hooks failed: context deadline exceeded"));
}

TEST(helm, a_release_holds_data_in_doubt)
{
	static const struct {
		const char *manifest;
		bool holds;
	} rows[] = {
		{ "---\n# empty\n---\n{apiVersion: apps/v1, kind: Deployment}", false },
		{ "{apiVersion: apps/v1, kind: StatefulSet}", false },
		{ "{apiVersion: apps/v1, kind: StatefulSet, spec: {volumeClaimTemplates: [{}]}}",
		  true },
		{ "{apiVersion: v1, kind: Pod}\n---\n{apiVersion: v1, kind: PersistentVolumeClaim}",
		  true },
		{ "{apiVersion: v1, kind: Namespace}", true },
		{ "{apiVersion: v1, kind: NamespaceList, items: []}", true },
		{ "{apiVersion: example.com/v1, kind: Database}", true },
		{ "{apiVersion: v1, kind: Secret}", true },
		{ "{apiVersion: v1, kind: Pod, spec: {volumes: [{emptyDir: {}}]}}", false },
		{ "{apiVersion: apps/v1, kind: Deployment, spec: {template: {spec: {volumes: "
		  "[{persistentVolumeClaim: {}}]}}}}",
		  true },
		{ "{", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(helm_manifest_holds_data(BYTES_STR(rows[i].manifest)), rows[i].holds);
}

TEST(helm, problems_of_a_chart_name_the_field)
{
	static const char *const rows[][3] = {
		{ "edit", "chartContent: A, targetNamespace: team", NULL },
		{ "edit", "chart: a, repo: 'http://r', authSecret: {name: s}", NULL },
		{ "cluster-admin", "chart: 'oci://r/a', targetNamespace: b, bootstrap: true",
		  NULL },
		{ "admin", "chartContent: A, targetNamespace: b", "spec.targetNamespace" },
		{ "admin", "chartContent: A, bootstrap: true", "spec.bootstrap" },
		{ "admin", "chartContent: A, securityContext: {privileged: true}",
		  "spec.securityContext" },
		{ "admin", "chartContent: A, podSecurityContext: {runAsUser: 0}",
		  "spec.podSecurityContext" },
		{ "edit, " HELM_SERVICE_ACCOUNT ": other/a", "chartContent: A", "service account" },
		{ "edit", "", "is required" },
		{ "edit", "chart: /etc", "spec.chart" },
		{ "edit", "chart: 'http://r/a', repo: 'http://r'", "spec.chart" },
		{ "edit", "chart: 'https://%{KUBERNETES_API}%/a'", "static/PATH.tgz" },
		{ "edit", "chart: 'https://%{KUBERNETES_API}%/static/'", "static/PATH.tgz" },
		{ "edit", "chart: 'https://%{KUBERNETES_API}%/static/%.tgz'", "static/PATH.tgz" },
		{ "edit", "chart: a, repo: 'https://%{KUBERNETES_API}%/static'",
		  "static/PATH.tgz" },
		{ "edit", "chart: 'https://%{KUBERNETES_API}%/static/charts/a.tgz'", NULL },
		{ "edit", "chart: 'https://%{KUBERNETES_API}%/static/a.TAR.GZ?v=2'", NULL },
		{ "edit", "chart: a, repo: --debug", "spec.repo" },
		{ "edit", "chart: 'oci://r/a', authSecret: {name: s}", "spec.authSecret" },
		{ "edit", "chartContent: A, helmVersion: v2", "spec.helmVersion" },
		{ "edit", "chartContent: A, timeout: -1s", "spec.timeout" },
		{ "edit", "chartContent: A, timeout: soon", "spec.timeout" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		const char *text =
			arena_printf(&a,
				     "{metadata: {namespace: team, annotations: {" HELM_ROLE
				     ": %s}}, spec: {%s}}",
				     rows[i][0], rows[i][1]);
		const char *problem;
		struct value chart;

		CHECK_OK(yaml_parse(&a, BYTES_STR(text), &chart));
		problem = helm_chart_problem(&a, &chart);
		CHECK(rows[i][2] == NULL ? problem == NULL
					 : strstr(problem ?: "", rows[i][2]) != NULL);
	}
}
