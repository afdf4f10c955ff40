/* SPDX-License-Identifier: Apache-2.0 */
/* step: see colleagues.h. */
#include "api/server/admission/colleagues.h"

#include "api/machinery/metadata.h"
#include "api/server/admission/pod_security_checks.h"

const struct colleague_workload colleague_workloads[] = {
	{ "apps", "deployments", "spec.template" },
	{ "apps", "statefulsets", "spec.template" },
	{ "apps", "daemonsets", "spec.template" },
	{ "batch", "cronjobs", "spec.jobTemplate.spec.template" },
	{ "batch", "jobs", "spec.template" },
	{ "", "replicationcontrollers", "spec.template" },
	{ "", "pods", NULL },
};
const size_t colleague_workload_count = ARRAY_SIZE(colleague_workloads);

bool colleague_may_start_pods(const struct value *binding)
{
	return metadata_label(binding, COLLEAGUE_LABEL) != NULL &&
	       !value_is(value_path(binding, "roleRef.name"), "view");
}

const char *colleague_find_privileges(struct arena *a, const struct colleague_workload *kind,
				      const struct value *object)
{
	const struct value *pod =
		kind->template != NULL ? value_path(object, kind->template) : object;
	struct pod_security_findings found = { a };

	pod_security_check(POD_SECURITY_BASELINE, -1, value_get(pod, "metadata"),
			   value_get(pod, "spec"), &found);
	return found.reasons;
}
