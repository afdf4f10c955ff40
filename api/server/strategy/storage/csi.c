/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: CSIDriver, CSINode, CSIStorageCapacity and VolumeAttachment (pkg/apis/storage/validation).
 */
#include "api/server/strategy/core/claim_rules.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/warnings.h"

#define GROUP "storage.k8s.io"

/* ---- CSIDriver ---- */

#define TOKEN_SECONDS_MIN  600
#define TOKEN_SECONDS_MAX  (INT64_C(1) << 32)
#define UPDATE_SECONDS_MIN 10

static void check_token_requests(struct field_errors *e, const struct field_path *p,
				 const struct value *list)
{
	struct value seen = value_object();

	for (EACH(i, list)) {
		const struct value *one = value_at(list, i), *audience = value_get(one, "audience"),
				   *seconds = value_get(one, "expirationSeconds");
		const struct value empty = value_str("");

		if (!text_once(e->arena, &seen, value_bytes(audience))) {
			bad_duplicate(e, IN(AT(p, i), "audience"),
				      audience == NULL ? &empty : audience);
			continue;
		}
		if (seconds == NULL)
			continue;
		if (value_integer(seconds) < TOKEN_SECONDS_MIN)
			bad_value(e, IN(AT(p, i), "expirationSeconds"), seconds,
				  "may not specify a duration less than 10 minutes");
		if (value_integer(seconds) > TOKEN_SECONDS_MAX)
			bad_value(e, IN(AT(p, i), "expirationSeconds"), seconds,
				  "may not specify a duration larger than 2^32 seconds");
	}
}

static void check_driver_spec(struct field_errors *e, const struct value *spec)
{
	static const char *const policies[] = { "File", "None", "ReadWriteOnceWithFSType", NULL };
	static const char *const modes[] = { "Persistent", "Ephemeral", NULL };
	const struct field_path *p = ROOT("spec");
	const struct value *policy = value_get(spec, "fsGroupPolicy"),
			   *tokens = value_get(spec, "tokenRequests"),
			   *lifecycle = value_get(spec, "volumeLifecycleModes"),
			   *in_secrets = value_get(spec, "serviceAccountTokenInSecrets"),
			   *period = value_get(spec, "nodeAllocatableUpdatePeriodSeconds");

	if (policy != NULL && !text_in(value_bytes(policy), policies))
		bad_unsupported(e, IN(p, "fsGroupPolicy"), policy, policies);
	check_token_requests(e, IN(p, "tokenRequests"), tokens);
	for (EACH(i, lifecycle)) {
		if (!text_in(value_bytes(value_at(lifecycle, i)), modes))
			bad_unsupported(e, IN(p, "volumeLifecycleModes"), value_at(lifecycle, i),
					modes);
	}
	if (period != NULL && value_integer(period) < UPDATE_SECONDS_MIN)
		bad_value(e, IN(p, "nodeAllocatableUpdatePeriodSeconds"), period,
			  "must be greater than or equal to %d seconds", UPDATE_SECONDS_MIN);
	if (in_secrets != NULL && value_count(tokens) == 0)
		bad_value(e, IN(p, "serviceAccountTokenInSecrets"), in_secrets,
			  "serviceAccountTokenInSecrets is set but no tokenRequests are specified");
}

static void validate_driver(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_driver_spec(e, value_get(object, "spec"));
}

static void validate_driver_update(const struct value *object, const struct value *old,
				   struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *before = value_get(old, "spec");

	check_object_meta_update(e, object, old);
	check_driver_spec(e, spec);
	/* The path in the message differs from the name of the field, as in Kubernetes. */
	check_immutable_text(e, ROOT("spec.attachedRequired"), value_get(spec, "attachRequired"),
			     value_get(before, "attachRequired"));
	check_immutable_text(e, ROOT("spec.volumeLifecycleModes"),
			     value_get(spec, "volumeLifecycleModes"),
			     value_get(before, "volumeLifecycleModes"));
}

const struct strategy csi_driver_strategy = {
	.group = GROUP,
	.kind = "CSIDriver",
	.validate = validate_driver,
	.validate_update = validate_driver_update,
};

/* ---- CSINode ---- */

#define NODE_ID_MAX 256

static void check_node_driver(struct field_errors *e, const struct field_path *p,
			      const struct value *v, struct value *names)
{
	const struct value *name = value_get(v, "name"), *id = value_get(v, "nodeID"),
			   *keys = value_get(v, "topologyKeys");
	struct value seen = value_object();

	check_csi_driver_name(e, IN(p, "name"), value_bytes(name));
	check_required(e, p, v, "nodeID");
	if (value_bytes(id).len > NODE_ID_MAX)
		bad_value(e, IN(p, "nodeID"), id, "must be %d characters or less", NODE_ID_MAX);
	check_not_negative(e, IN(p, "allocatable"), value_get(v, "allocatable"), "count");
	if (!text_once(e->arena, names, value_bytes(name)))
		bad_duplicate(e, IN(p, "name"), name);
	for (EACH(i, keys)) {
		const struct value *key = value_at(keys, i);

		if (value_empty(key))
			bad_required(e, p, "");
		if (!text_once(e->arena, &seen, value_bytes(key)))
			bad_duplicate(e, p, key);
		check_text(e, p, value_bytes(key), FORMAT_LABEL_KEY);
	}
}

static void validate_node(const struct value *object, struct field_errors *e)
{
	const struct value *drivers = value_path(object, "spec.drivers");
	struct value names = value_object();

	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	for (EACH(i, drivers))
		check_node_driver(e, AT(ROOT("spec.drivers"), i), value_at(drivers, i), &names);
}

/* The number of volumes that a node supports can change while the driver is running. */
static void validate_node_update(const struct value *object, const struct value *old,
				 struct field_errors *e)
{
	const struct value *drivers = value_path(object, "spec.drivers"),
			   *before = value_path(old, "spec.drivers");

	validate_node(object, e);
	for (EACH(i, before)) {
		const struct value *was = value_at(before, i);
		const struct value *is =
			list_seek(e, drivers, "name", value_get_bytes(was, "name"));
		struct value x, y;

		if (is == NULL)
			continue;
		x = value_copy(e->arena, was);
		y = value_copy(e->arena, is);
		value_remove(&x, "allocatable");
		value_remove(&y, "allocatable");
		if (!semantic_equal(type_builtin(K8S_STORAGE_V1_CSI_NODE_DRIVER), &x, &y))
			bad_object(e, ROOT("spec.drivers"), K8S_STORAGE_V1_CSI_NODE_DRIVER, true,
				   is, IMMUTABLE);
	}
}

const struct strategy csi_node_strategy = {
	.group = GROUP,
	.kind = "CSINode",
	.validate = validate_node,
	.validate_update = validate_node_update,
};

/* ---- CSIStorageCapacity ---- */

static void check_capacity(const struct value *object, struct field_errors *e)
{
	const struct value *capacity = value_get(object, "capacity");

	check_label_selector(e, ROOT("nodeTopology"), value_get(object, "nodeTopology"), false);
	check_text(e, ROOT("storageClassName"), value_get_bytes(object, "storageClassName"),
		   FORMAT_DNS1123_SUBDOMAIN);
	if (capacity != NULL && amount_is_negative(capacity))
		bad_value(e, ROOT("capacity"), capacity, NOT_NEGATIVE);
}

static void validate_capacity(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_capacity(object, e);
}

static void validate_capacity_update(const struct value *object, const struct value *old,
				     struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_capacity(object, e);
	check_immutable_object(e, ROOT("nodeTopology"), K8S_META_V1_LABEL_SELECTOR, false,
			       value_get(object, "nodeTopology"), value_get(old, "nodeTopology"));
	check_immutable_text(e, ROOT("storageClassName"),
			     text_or_empty(value_get(object, "storageClassName")),
			     value_get(old, "storageClassName"));
}

const struct strategy csi_storage_capacity_strategy = {
	.group = GROUP,
	.kind = "CSIStorageCapacity",
	.validate = validate_capacity,
	.validate_update = validate_capacity_update,
	.warn = warn_storage_capacity,
};

/* ---- VolumeAttachment ---- */

static void check_attached_source(struct field_errors *e, const struct field_path *p,
				  const struct value *source)
{
	static const char one[] =
		"must specify exactly one of inlineVolumeSpec and persistentVolumeName";
	const struct value *name = value_get(source, "persistentVolumeName"),
			   *spec = value_get(source, "inlineVolumeSpec");

	if (name == NULL && spec == NULL)
		bad_required(e, p, one);
	else if (name != NULL && spec != NULL)
		bad_forbidden(e, p, "%s", one);
	else if (spec != NULL)
		check_inline_volume(e, IN(p, "inlineVolumeSpec"), spec);
	else if (value_empty(name))
		bad_required(e, IN(p, "persistentVolumeName"),
			     "must specify non empty persistentVolumeName");
}

static void check_attachment(struct field_errors *e, const struct value *object)
{
	const struct value *spec = value_get(object, "spec");

	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_required(e, ROOT("spec"), spec, "attacher");
	check_attached_source(e, ROOT("spec.source"), value_get(spec, "source"));
	check_text(e, ROOT("spec.nodeName"), value_get_bytes(spec, "nodeName"),
		   FORMAT_DNS1123_SUBDOMAIN);
}

static void validate_attachment(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"),
			   *name = value_path(spec, "source.persistentVolumeName");

	check_attachment(e, object);
	check_csi_driver_name(e, ROOT("spec.attacher"), value_get_bytes(spec, "attacher"));
	if (name != NULL)
		check_text(e, ROOT("spec.source.persistentVolumeName"), value_bytes(name),
			   FORMAT_DNS1123_SUBDOMAIN);
}

static void validate_attachment_update(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	check_attachment(e, object);
	check_immutable_object(e, ROOT("spec"), K8S_STORAGE_V1_VOLUME_ATTACHMENT_SPEC, true,
			       value_get(object, "spec"), value_get(old, "spec"));
}

static void validate_attachment_status(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	static const char *const errors[] = { "status.attachError", "status.detachError" };

	for (size_t i = 0; i < ARRAY_SIZE(errors); i++)
		check_not_negative(e, ROOT(errors[i]), value_path(object, errors[i]), "errorCode");
}

const struct strategy volume_attachment_strategy = {
	.group = GROUP,
	.kind = "VolumeAttachment",
	.validate = validate_attachment,
	.validate_update = validate_attachment_update,
	.validate_status = validate_attachment_status,
};
