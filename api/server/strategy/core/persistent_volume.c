/* SPDX-License-Identifier: Apache-2.0 */
/* step: PersistentVolume: its source (volume_source.c has the rules shared with pods) and its
 * immutable fields. */
#include "api/machinery/metadata.h"
#include "api/server/strategy/core/claim_rules.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/spec_diff.h"
#include "api/server/strategy/core/volume_source.h"
#include "api/server/verbs/verbs.h"
#include "api/server/strategy/warnings.h"

static void check_local(struct volume_source_check *c, const struct field_path *p,
			const struct value *source)
{
	if (check_required(c->e, p, source, "path"))
		check_format(c->e, p, source, "path", FORMAT_NO_BACKSTEPS);
	if (value_get(c->holder, "nodeAffinity") == NULL)
		bad_required(c->e, ROOT("spec.nodeAffinity"),
			     "Local volume requires node affinity");
}

static void check_secret_refs(struct volume_source_check *c, const struct field_path *p,
			      const struct value *source)
{
	static const char *const refs[] = { "controllerPublishSecretRef",
					    "controllerExpandSecretRef", "nodePublishSecretRef",
					    "nodeExpandSecretRef" };

	for (size_t i = 0; i < ARRAY_SIZE(refs); i++) {
		const struct value *ref = value_get(source, refs[i]);

		if (ref == NULL)
			continue;
		check_required_format(c->e, IN(p, refs[i]), ref, "name", FORMAT_DNS1123_SUBDOMAIN);
		check_required_format(c->e, IN(p, refs[i]), ref, "namespace", FORMAT_DNS1123_LABEL);
	}
}

static void check_csi(struct volume_source_check *c, const struct field_path *p,
		      const struct value *source)
{
	check_csi_driver_name(c->e, IN(p, "driver"), value_get_bytes(source, "driver"));
	check_required(c->e, p, source, "volumeHandle");
	check_secret_refs(c, p, source);
}

/* In the order of validation. `twice`: see volume.c; NULL: the member. */
static const struct {
	const char *member, *twice, *rules;
	volume_source_rule *check;
} sources[] = {
	{ "hostPath", NULL, NULL, check_host_path },
	{ "gcePersistentDisk", NULL, "persistentDisk", check_gce },
	{ "awsElasticBlockStore", NULL, NULL, check_aws },
	{ "glusterfs", NULL, NULL, check_glusterfs },
	{ "flocker", NULL, NULL, check_flocker },
	{ "nfs", NULL, NULL, check_nfs },
	{ "rbd", NULL, NULL, check_rbd },
	{ "quobyte", NULL, NULL, check_quobyte },
	{ "cephfs", "cephFS", NULL, check_cephfs },
	{ "iscsi", NULL, NULL, check_iscsi },
	{ "cinder", NULL, NULL, check_cinder },
	{ "fc", NULL, NULL, check_fc },
	{ "flexVolume", NULL, NULL, check_flex },
	{ "azureFile", NULL, NULL, check_azure_file },
	{ "vsphereVolume", NULL, NULL, check_vsphere },
	{ "photonPersistentDisk", NULL, NULL, check_photon },
	{ "portworxVolume", NULL, NULL, check_portworx },
	{ "azureDisk", NULL, NULL, check_azure_disk },
	{ "scaleIO", NULL, NULL, check_scale_io },
	{ "local", NULL, NULL, check_local },
	{ "storageos", NULL, NULL, check_storageos },
	{ "csi", NULL, NULL, check_csi },
};

static void check_source(struct field_errors *e, const struct field_path *p,
			 const struct value *spec, const char *name)
{
	struct volume_source_check c = { .e = e, .holder = spec, .volume_name = name };
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		const struct value *source = value_get(spec, sources[i].member);

		if (source == NULL)
			continue;
		/* As in Kubernetes, a flexVolume as second source is not reported. */
		if (count++ > 0 && strcmp(sources[i].member, "flexVolume") != 0)
			bad_forbidden(e,
				      IN(p, sources[i].twice != NULL ? sources[i].twice
								     : sources[i].member),
				      "may not specify more than 1 volume type");
		else
			sources[i].check(&c,
					 IN(p, sources[i].rules != NULL ? sources[i].rules
									: sources[i].member),
					 source);
	}
	if (count == 0)
		bad_required(e, p, "must specify a volume type");
}

static void check_capacity(struct field_errors *e, const struct field_path *p,
			   const struct value *capacity)
{
	static const char *const storage[] = { "storage", NULL };
	const struct value none = value_null();

	if (value_count(capacity) == 0)
		bad_required(e, p, "");
	if (value_get(capacity, "storage") == NULL || value_count(capacity) > 1)
		bad_unsupported(e, p, capacity == NULL ? &none : capacity, storage);
	for (EACH(i, capacity)) {
		const struct value *v = &value_member_at(capacity, i)->value;
		const struct field_path *at = KEY(p, member_key(value_member_at(capacity, i)));

		if (amount_is_negative(v))
			bad_whole_amount(e, at, v);
		if (amount(v).nano <= 0)
			bad_value(e, at, v, "must be greater than zero");
	}
}

static void check_class(struct field_errors *e, const struct field_path *p,
			const struct value *spec)
{
	const struct value *class_name = value_get(spec, "volumeAttributesClassName");

	if (class_name == NULL)
		return;
	if (value_empty(class_name))
		bad_required(e, IN(p, "volumeAttributesClassName"),
			     "an empty string is disallowed");
	else
		check_text(e, IN(p, "volumeAttributesClassName"), value_bytes(class_name),
			   FORMAT_DNS1123_SUBDOMAIN);
	if (value_get(spec, "csi") == NULL)
		bad_required(e, IN(p, "csi"),
			     "has to be specified when using volumeAttributesClassName");
}

static void check_affinity_of(struct field_errors *e, const struct field_path *p,
			      const struct value *affinity)
{
	if (affinity != NULL && value_get(affinity, "required") == NULL)
		bad_required(e, IN(p, "required"), "must specify required node constraints");
	else if (affinity != NULL)
		check_node_selector(e, IN(p, "required"), value_get(affinity, "required"));
}

/* Fields that require a PersistentVolume object, since only that can be bound. */
static void check_unbound(struct field_errors *e, const struct field_path *p,
			  const struct value *spec)
{
	static const char no[] = "may not be specified in the context of inline volumes";

	check_forbidden(e, p, spec, "claimRef", no);
	if (value_count(value_get(spec, "capacity")) > 0)
		bad_forbidden(e, IN(p, "capacity"), "%s", no);
	if (value_get(spec, "csi") == NULL)
		bad_required(e, IN(p, "csi"),
			     "has to be specified in the context of inline volumes");
}

static void check_modes(struct field_errors *e, const struct field_path *p,
			const struct value *spec)
{
	if (value_count(value_get(spec, "accessModes")) == 0)
		bad_required(e, IN(p, "accessModes"), "");
	check_access_modes(e, IN(p, "accessModes"), value_get(spec, "accessModes"));
}

void check_inline_volume(struct field_errors *e, const struct field_path *p,
			 const struct value *spec)
{
	const struct value *policy = value_get(spec, "persistentVolumeReclaimPolicy"),
			   *mode = value_get(spec, "volumeMode");

	check_unbound(e, p, spec);
	check_modes(e, p, spec);
	if (!value_empty(policy) && !value_is(policy, "Retain"))
		bad_forbidden(e, IN(p, "persistentVolumeReclaimPolicy"),
			      "may only be Retain in the context of inline volumes");
	check_forbidden(e, p, spec, "nodeAffinity",
			"may not be specified in the context of inline volumes");
	check_source(e, p, spec, "");
	if (!value_empty(value_get(spec, "storageClassName")))
		bad_forbidden(e, IN(p, "storageClassName"),
			      "may not be specified in the context of inline volumes");
	if (mode != NULL && !value_is(mode, "Filesystem"))
		bad_forbidden(e, IN(p, "volumeMode"),
			      "may not specify volumeMode other than Filesystem in the context of "
			      "inline volumes");
}

static void validate_persistent_volume(const struct value *object, struct field_errors *e)
{
	static const char *const policies[] = { "Delete", "Recycle", "Retain", NULL };
	static const char *const modes[] = { "Block", "Filesystem", NULL };
	const struct value *spec = value_get(object, "spec");
	const struct field_path *p = ROOT("spec");

	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_modes(e, p, spec);
	check_capacity(e, IN(p, "capacity"), value_get(spec, "capacity"));
	check_enum(e, p, spec, "persistentVolumeReclaimPolicy", policies);
	check_affinity_of(e, IN(p, "nodeAffinity"), value_get(spec, "nodeAffinity"));
	check_source(e, p, spec, metadata_name(e->arena, object));
	if (value_is(value_path(spec, "hostPath.path"), "/") &&
	    value_is(value_get(spec, "persistentVolumeReclaimPolicy"), "Recycle"))
		bad_forbidden(e, IN(p, "persistentVolumeReclaimPolicy"),
			      "may not be 'recycle' for a hostPath mount of '/'");
	check_format(e, p, spec, "storageClassName", FORMAT_DNS1123_SUBDOMAIN);
	check_given_enum(e, p, spec, "volumeMode", modes);
	check_class(e, p, spec);
}

/* The source of a spec, optionally without the secret for expansion, which can be added to a CSI
 * source. */
static struct value copy_source(struct arena *a, const struct value *spec, bool drop_expand)
{
	struct value only = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		if (value_get(spec, sources[i].member) != NULL)
			value_set(a, &only, sources[i].member,
				  value_copy(a, value_get(spec, sources[i].member)));
	}
	if (drop_expand && value_get(&only, "csi") != NULL)
		value_remove(value_get(&only, "csi"), "controllerExpandSecretRef");
	return only;
}

static void check_same_source(struct field_errors *e, const struct value *spec,
			      const struct value *old)
{
	bool adds_expand = value_path(old, "csi.controllerExpandSecretRef") == NULL;
	struct value x = copy_source(e->arena, spec, adds_expand),
		     y = copy_source(e->arena, old, adds_expand);

	if (!semantic_equal(type_builtin(K8S_CORE_V1_PERSISTENT_VOLUME_SPEC), &x, &y))
		bad_forbidden(e, ROOT("spec.persistentvolumesource"),
			      "spec.persistentvolumesource is immutable after creation\n%s",
			      spec_diff(e->arena, K8S_CORE_V1_PERSISTENT_VOLUME_SOURCE, &y, &x));
}

/* The deprecated beta topology labels can be replaced by the current ones. */
static struct value rename_beta_labels(struct arena *a, const struct value *affinity)
{
	static const char *const names[][2] = {
		{ "failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone" },
		{ "failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region" },
		{ "beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type" },
		{ "beta.kubernetes.io/os", "kubernetes.io/os" },
		{ "beta.kubernetes.io/arch", "kubernetes.io/arch" },
	};
	struct value copy = value_copy(a, affinity);
	const struct value *terms = value_path(&copy, "required.nodeSelectorTerms");

	for (EACH(i, terms)) {
		const struct value *expressions = value_get(value_at(terms, i), "matchExpressions");

		for (EACH(j, expressions)) {
			for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
				if (value_is(value_get(value_at(expressions, j), "key"),
					     names[n][0]))
					value_set(a, value_at(expressions, j), "key",
						  value_str(names[n][1]));
			}
		}
	}
	return copy;
}

static void check_same_affinity(struct field_errors *e, const struct value *spec,
				const struct value *old)
{
	const struct value *mine = value_get(spec, "nodeAffinity"),
			   *before = value_get(old, "nodeAffinity");
	struct type t = type_builtin(K8S_CORE_V1_VOLUME_NODE_AFFINITY);
	struct value x, y;

	if (before == NULL || (mine != NULL && semantic_equal(t, mine, before)))
		return;
	if (mine != NULL) {
		x = rename_beta_labels(e->arena, mine);
		y = rename_beta_labels(e->arena, before);
		if (semantic_equal(t, &x, &y))
			return;
	}
	bad_object(e, ROOT("nodeAffinity"), K8S_CORE_V1_VOLUME_NODE_AFFINITY, true, mine,
		   "field is immutable, except for updating from beta label to GA");
}

static void validate_persistent_volume_update(const struct value *object, const struct value *old,
					      struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *before = value_get(old, "spec");

	validate_persistent_volume(object, e);
	check_same_source(e, spec, before);
	check_immutable_text(e, ROOT("volumeMode"), value_get(spec, "volumeMode"),
			     value_get(before, "volumeMode"));
	check_same_affinity(e, spec, before);
	if (value_get(before, "volumeAttributesClassName") != NULL &&
	    value_get(spec, "volumeAttributesClassName") == NULL)
		bad_forbidden(e, ROOT("spec.volumeAttributesClassName"),
			      "update from non-nil value to nil is forbidden");
}

static void prepare_persistent_volume_create(struct api_request *r)
{
	struct value *status = value_need_object(r->a, &r->object, "status");
	const struct value *now = value_path(&r->object, "metadata.creationTimestamp");

	value_set_str(r->a, status, "phase", "Pending");
	if (now != NULL)
		value_set(r->a, status, "lastPhaseTransitionTime", *now);
}

/* Sets lastPhaseTransitionTime if the client did not. */
static void prepare_persistent_volume_status(struct api_request *r)
{
	struct value *status = value_need_object(r->a, &r->object, "status");
	const struct value *old = value_get(&r->old, "status");
	const struct value *since = value_get(status, "lastPhaseTransitionTime");

	if (!value_equal(r->a, value_get(status, "phase"), value_get(old, "phase")) &&
	    (since == NULL || value_equal(r->a, since, value_get(old, "lastPhaseTransitionTime"))))
		value_set_str(r->a, status, "lastPhaseTransitionTime", api_now_text(r));
	else if (since == NULL)
		value_take(r->a, status, old, "lastPhaseTransitionTime");
}

const struct strategy persistent_volume_strategy = {
	.group = "",
	.kind = "PersistentVolume",
	.prepare_create = prepare_persistent_volume_create,
	.prepare_status = prepare_persistent_volume_status,
	.validate = validate_persistent_volume,
	.validate_update = validate_persistent_volume_update,
	.warn = warn_persistent_volume,
};
