/* SPDX-License-Identifier: Apache-2.0 */
/* step: RuntimeClass. The node's configuration defines its handler. */
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/warnings.h"

static void check_unique_tolerations(struct field_errors *e, const struct field_path *p,
				     const struct value *list)
{
	struct value seen = value_object();

	for (EACH(i, list)) {
		const char *key = toleration_key(e->arena, value_at(list, i));

		if (!text_once(e->arena, &seen, BYTES_STR(key)) && !field_errors_full(e)) {
			struct value shown = semantic_internal(
				e->arena, type_builtin(K8S_CORE_V1_TOLERATION), value_at(list, i));

			bad_duplicate(e, AT(p, i), &shown);
		}
	}
}

static void validate_runtime_class(const struct value *object, struct field_errors *e)
{
	const struct value *overhead = value_path(object, "overhead.podFixed"),
			   *scheduling = value_get(object, "scheduling"),
			   *tolerations = value_get(scheduling, "tolerations");
	const struct field_path *p = ROOT("scheduling");
	struct value as_limits = value_object();

	validate_generic_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			      e);
	check_text(e, ROOT("handler"), value_get_bytes(object, "handler"), FORMAT_DNS1123_LABEL);
	if (value_count(overhead) > 0) {
		value_set(e->arena, &as_limits, "limits", *overhead);
		check_resources(e, ROOT("overhead"), &as_limits, check_container_resource_name,
				NULL);
	}
	check_labels(e, IN(p, "nodeSelector"), value_get(scheduling, "nodeSelector"));
	/* Duplicates are reported twice, as in Kubernetes. */
	check_tolerations(e, IN(IN(p, "tolerations"), "tolerations"), tolerations);
	check_unique_tolerations(e, IN(p, "tolerations"), tolerations);
}

static void validate_runtime_class_update(const struct value *object, const struct value *old,
					  struct field_errors *e)
{
	validate_runtime_class(object, e);
	check_immutable_text(e, ROOT("handler"), text_or_empty(value_get(object, "handler")),
			     value_get(old, "handler"));
}

const struct strategy runtime_class_strategy = {
	.group = "node.k8s.io",
	.kind = "RuntimeClass",
	.validate = validate_runtime_class,
	.validate_update = validate_runtime_class_update,
	.warn = warn_runtime_class,
};
