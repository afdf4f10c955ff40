/* SPDX-License-Identifier: Apache-2.0 */
/* step: what may hold data, and whether it may be removed. The first rule that applies decides. */
#include "api/machinery/tripod/loss.h"

#include "api/machinery/schema.h"
#include "api/machinery/tripod/helm_chart.h"
#include "api/machinery/value.h"

/* Whether deleting an object of this kind deletes objects that anybody may have created. */
static bool contains_objects(const char *api_version, const char *kind)
{
	return (strcmp(api_version, "v1") == 0 && strcmp(kind, "Namespace") == 0) ||
	       (bytes_has_prefix(BYTES_STR(api_version), BYTES_STR("apiextensions.k8s.io/")) &&
		strcmp(kind, "CustomResourceDefinition") == 0);
}

enum loss_content loss_content_of_object(const struct value *object)
{
	/* A Secret may have the only key to other data. */
	static const char *const kinds[] = { "PersistentVolumeClaim", "PersistentVolume",
					     "Secret" };
	scoped_arena a = { 0 };
	const char *api_version = value_get_cstr(&a, object, "apiVersion"),
		   *kind = value_get_cstr(&a, object, "kind");

	/* The archive of a static chart is only a copy of a file. */
	if (strcmp(api_version, "v1") == 0 && strcmp(kind, "Secret") == 0 &&
	    value_is(value_get(object, "type"), HELM_STATIC_TYPE))
		return LOSS_OF_OBJECTS;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (strcmp(kind, kinds[i]) == 0)
			return LOSS_OF_DATA;
	}
	/* A custom resource may stand for a database, and a list may have anything. */
	if (schema_type_gvk(BYTES_STR(api_version), BYTES_STR(kind)).message == NULL ||
	    bytes_has_prefix(BYTES_STR(api_version), BYTES_STR("tripod.io/")) ||
	    value_get(object, "items") != NULL || contains_objects(api_version, kind))
		return LOSS_OF_DATA;
	return value_is(value_path(object, "spec.persistentVolumeClaimRetentionPolicy.whenDeleted"),
			"Delete")
		       ? LOSS_OF_DATA
		       : LOSS_OF_OBJECTS;
}

static bool is_expendable(enum loss_content content, enum loss_cause cause)
{
	switch (content) {
	case LOSS_OF_DATA:
		break;
	case LOSS_OF_DELETED_DATA:
		return cause != LOSS_INFERRED;
	case LOSS_OF_OBJECTS:
		return cause == LOSS_IMPLIED;
	case LOSS_OF_NOTHING:
		return true;
	}
	return false;
}

enum loss_verdict loss_judge(const struct loss *l)
{
	if (l->is_in_use)
		return LOSS_IN_USE;
	if (l->cause == LOSS_REQUESTED)
		return LOSS_ALLOWED;
	if (l->is_held)
		return LOSS_HELD;
	if (is_expendable(l->content, l->cause))
		return LOSS_ALLOWED;
	if (l->is_disputed)
		return LOSS_DISPUTED;
	return l->other_copies > 0 ? LOSS_ALLOWED : LOSS_UNWANTED;
}
