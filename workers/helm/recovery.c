/* SPDX-License-Identifier: Apache-2.0 */
/* step: what to do about a release whose last revision has failed. In doubt, nothing is uninstalled. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/tripod/helm_chart.h"
#include "api/machinery/tripod/loss.h"
#include "workers/helm/job.h"

struct err *helm_action_choose(struct bytes history, const char *policy, enum helm_action *ret)
{
	const struct value *last = NULL;
	bool was_deployed = false, interrupted = false;
	scoped_arena a = { 0 };
	struct value list;

	TRY(json_parse(&a, history, &list));
	if (list.type != VALUE_LIST)
		return err_new(ERR_CORRUPT, "the history of the release is no list");
	VALUE_FOR(revision, &list) {
		last = value_get(revision, "status");
		interrupted = value_is(value_get(revision, "description"), HELM_INTERRUPTED);
		was_deployed |= value_is(last, "deployed") || value_is(last, "superseded");
	}
	if (value_is(last, "uninstalling"))
		*ret = HELM_FINISH_UNINSTALL;
	else if (!value_is(last, "failed") || (interrupted && was_deployed))
		*ret = HELM_UPGRADE;
	else if (strcmp(policy, "retry") == 0)
		*ret = was_deployed ? HELM_UPGRADE : HELM_INSTALL_AGAIN;
	else if (policy[0] == '\0' || strcmp(policy, "reinstall") == 0)
		*ret = was_deployed ? HELM_UPGRADE_FAILED : HELM_REINSTALL;
	else
		*ret = HELM_ABORT;
	return NULL;
}

/* Claims may outlive the release, but not the passwords that it has generated for their data. */
static bool uses_claim(const struct value *object)
{
	static const char *const paths[] = { "spec.volumes", "spec.template.spec.volumes",
					     "spec.jobTemplate.spec.template.spec.volumes" };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		VALUE_FOR(volume, value_path(object, paths[i])) {
			if (value_get(volume, "persistentVolumeClaim") != NULL)
				return true;
		}
	}
	return !value_empty(value_path(object, "spec.volumeClaimTemplates"));
}

bool helm_manifest_holds_data(struct bytes manifest)
{
	scoped_arena a = { 0 };
	struct value documents;
	scoped_err struct err *e = yaml_parse_all(&a, manifest, &documents);

	if (e != NULL)
		return true;
	VALUE_FOR(object, &documents) {
		if (object->type != VALUE_NULL &&
		    (loss_content_of_object(object) == LOSS_OF_DATA || uses_claim(object)))
			return true;
	}
	return false;
}
