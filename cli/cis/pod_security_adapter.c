/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds a control's subject in Kubernetes' texts of Pod Security. Each subject has a capital
 * letter, a space or '=', so the name of a container or volume cannot match.
 */
#include "api/server/admission/pod_security_checks.h"
#include "cli/cis/survey.h"

bool survey_violates_standard(const struct survey *s, struct arena *a, const struct value *pod)
{
	struct pod_security_findings found = { .arena = a };

	pod_security_check((enum pod_security_level)s->number, -1, value_get(pod, "metadata"),
			   value_get(pod, "spec"), &found);
	return found.details[0] != '\0' && strstr(found.details, s->subject) != NULL;
}
