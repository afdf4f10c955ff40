/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of the volumes of a pod. A table lists the sources in the order of validation;
 * those that only have required members are described by data, the others by functions. Invalid
 * volumes are not available to mounts.
 */
#include "api/server/strategy/core/volume_source.h"

#include "api/server/strategy/core/claim_rules.h"
#include "api/server/strategy/resource_rules.h"
#include "base/limits.h"

/* ---- sources that only pods have ---- */

static void check_empty_dir(struct volume_source_check *c, const struct field_path *p,
			    const struct value *source)
{
	if (amount_is_negative(value_get(source, "sizeLimit")))
		bad_forbidden(c->e, IN(p, "sizeLimit"),
			      "SizeLimit field must be a valid resource quantity");
}

static void check_git_repo(struct volume_source_check *c, const struct field_path *p,
			   const struct value *source)
{
	check_required(c->e, p, source, "repository");
	check_format(c->e, p, source, "directory", FORMAT_LOCAL_DESCENDING_PATH);
}

static void check_items(struct volume_source_check *c, const struct field_path *p,
			const struct value *source)
{
	const struct value *items = value_get(source, "items");

	check_mode(c->e, p, source, "defaultMode");
	for (EACH(i, items))
		check_key_to_path(c->e, AT(IN(p, "items"), i), value_at(items, i));
}

static void check_secret(struct volume_source_check *c, const struct field_path *p,
			 const struct value *source)
{
	check_required(c->e, p, source, "secretName");
	check_items(c, p, source);
}

static void check_config_map(struct volume_source_check *c, const struct field_path *p,
			     const struct value *source)
{
	check_required(c->e, p, source, "name");
	check_items(c, p, source);
}

static void check_claim(struct volume_source_check *c, const struct field_path *p,
			const struct value *source)
{
	check_required(c->e, p, source, "claimName");
}

static void check_csi(struct volume_source_check *c, const struct field_path *p,
		      const struct value *source)
{
	const struct value *ref = value_get(source, "nodePublishSecretRef"),
			   *name = value_get(ref, "name");

	check_csi_driver_name(c->e, IN(p, "driver"), value_get_bytes(source, "driver"));
	if (ref == NULL)
		return;
	if (value_empty(name))
		bad_required(c->e, IN(IN(p, "nodePublishSecretRef"), "name"), "");
	else
		check_text(c->e, IN(p, "name"), value_bytes(name), FORMAT_DNS1123_SUBDOMAIN);
}

/* As in Kubernetes, an empty list counts. A zero does not, since stored workloads may have one. */
static bool is_meta_member_set(const struct value *v)
{
	return !value_empty(v) || v->type == VALUE_LIST;
}

void check_template_meta(struct field_errors *e, const struct field_path *p,
			 const struct value *meta)
{
	check_annotations(e, IN(p, "annotations"), value_get(meta, "annotations"));
	check_labels(e, IN(p, "labels"), value_get(meta, "labels"));
	for (EACH(i, meta)) {
		const char *name = arena_strndup(e->arena, value_member_at(meta, i)->key,
						 value_member_at(meta, i)->key_len);

		if (strcmp(name, "annotations") != 0 && strcmp(name, "labels") != 0 &&
		    is_meta_member_set(&value_member_at(meta, i)->value))
			bad_forbidden(e, IN(p, strcmp(name, "uid") == 0 ? "uID" : name),
				      "cannot be set");
	}
}

static void check_ephemeral(struct volume_source_check *c, const struct field_path *p,
			    const struct value *source)
{
	const struct value *claim_template = value_get(source, "volumeClaimTemplate");
	const struct field_path *at = IN(p, "volumeClaimTemplate");

	if (claim_template == NULL) {
		bad_required(c->e, at, "");
		return;
	}
	check_template_meta(c->e, IN(at, "metadata"), value_get(claim_template, "metadata"));
	check_claim_spec(c->e, IN(at, "spec"), value_get(claim_template, "spec"), true);
}

static void check_image(struct volume_source_check *c, const struct field_path *p,
			const struct value *source)
{
	static const char *const policies[] = { "Always", "IfNotPresent", "Never", NULL };

	if (c->pod != NULL && c->pod->is_pod)
		check_required(c->e, p, source, "reference");
	check_required_enum(c->e, p, source, "pullPolicy", policies);
}

void check_csi_driver_name(struct field_errors *e, const struct field_path *p, struct bytes name)
{
	struct format_messages m;

	if (name.len == 0)
		bad_required(e, p, "");
	if (name.len > 63)
		bad_too_long(e, p, 63);
	format_check(e->arena, FORMAT_DNS1123_SUBDOMAIN, lower_case(e->arena, name), &m);
	for (size_t i = 0; i < m.count; i++)
		bad_text(e, p, name, "%s", m.items[i]);
}

/* ---- table of sources ---- */

/* `twice`: path of the error for a second source. `rules`: path of errors in the source itself.
 * NULL: the member. */
static const struct {
	const char *member, *twice, *rules;
	volume_source_rule *check;
} sources[] = {
	{ "emptyDir", NULL, NULL, check_empty_dir },
	{ "hostPath", NULL, NULL, check_host_path },
	{ "gitRepo", NULL, NULL, check_git_repo },
	{ "gcePersistentDisk", NULL, "persistentDisk", check_gce },
	{ "awsElasticBlockStore", NULL, NULL, check_aws },
	{ "secret", NULL, NULL, check_secret },
	{ "nfs", NULL, NULL, check_nfs },
	{ "iscsi", NULL, NULL, check_iscsi },
	{ "glusterfs", NULL, NULL, check_glusterfs },
	{ "flocker", NULL, NULL, check_flocker },
	{ "persistentVolumeClaim", NULL, NULL, check_claim },
	{ "rbd", NULL, NULL, check_rbd },
	{ "cinder", NULL, NULL, check_cinder },
	{ "cephfs", "cephFS", NULL, check_cephfs },
	{ "quobyte", NULL, NULL, check_quobyte },
	{ "downwardAPI", "downwarAPI", NULL, check_downward_api },
	{ "fc", NULL, NULL, check_fc },
	{ "flexVolume", NULL, NULL, check_flex },
	{ "configMap", NULL, NULL, check_config_map },
	{ "azureFile", NULL, NULL, check_azure_file },
	{ "vsphereVolume", NULL, NULL, check_vsphere },
	{ "photonPersistentDisk", NULL, NULL, check_photon },
	{ "portworxVolume", NULL, NULL, check_portworx },
	{ "azureDisk", NULL, NULL, check_azure_disk },
	{ "storageos", NULL, NULL, check_storageos },
	{ "projected", NULL, NULL, check_projected },
	{ "scaleIO", NULL, NULL, check_scale_io },
	{ "csi", NULL, NULL, check_csi },
	{ "ephemeral", NULL, NULL, check_ephemeral },
	{ "image", NULL, NULL, check_image },
};

const char *volume_source_name(const struct value *volume)
{
	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		if (value_get(volume, sources[i].member) != NULL)
			return sources[i].member;
	}
	return NULL;
}

static const char * or (const char *text, const char *otherwise)
{
	return text != NULL ? text : otherwise;
}

static void check_source(struct volume_source_check *c, const struct field_path *p)
{
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		const struct value *source = value_get(c->holder, sources[i].member);

		if (source == NULL)
			continue;
		if (count++ > 0)
			bad_forbidden(c->e, IN(p, or (sources[i].twice, sources[i].member)),
				      "may not specify more than 1 volume type");
		else
			sources[i].check(c, IN(p, or (sources[i].rules, sources[i].member)),
					 source);
	}
	if (count == 0)
		bad_required(c->e, p, "must specify a volume type");
}

/* The claim of an ephemeral volume is named <pod>-<volume>. */
static void check_ephemeral_name(struct pod_check *c, const struct field_path *p,
				 const struct value *volume)
{
	const char *name = value_get_cstr(c->e->arena, volume, "name"), *claim;
	struct format_messages m;

	if (value_get(volume, "ephemeral") == NULL || c->pod_name[0] == '\0' || name[0] == '\0' ||
	    field_errors_full(c->e))
		return;
	claim = arena_printf(c->e->arena, "%s-%s", c->pod_name, name);
	format_check(c->e->arena, FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(claim), &m);
	for (size_t i = 0; i < m.count; i++)
		bad_text(c->e, IN(p, "name"), BYTES_STR(name), "PVC name \"%s\": %s", claim,
			 m.items[i]);
}

static void check_volume(struct pod_check *c, const struct field_path *p,
			 const struct value *volume)
{
	const struct value *name = value_get(volume, "name");
	struct volume_source_check source = {
		.e = c->e, .pod = c, .holder = volume, .volume_name = value_cstr(c->e->arena, name)
	};

	check_source(&source, p);
	check_ephemeral_name(c, p, volume);
	check_required_format(c->e, p, volume, "name", FORMAT_DNS1123_LABEL);
	if (pod_volume(c, value_bytes(name)) != NULL)
		bad_duplicate(c->e, IN(p, "name"), name);
}

const struct value *pod_volume(const struct pod_check *c, struct bytes name)
{
	const struct value *place = value_get_key(&c->volumes, name);

	return place == NULL ? NULL
			     : value_at(value_get(c->spec, "volumes"), (size_t)place->integer);
}

/* The claim of an ephemeral volume cannot be mounted by name, too. */
static void check_claim_names(struct pod_check *c, const struct field_path *p,
			      const struct value *volumes)
{
	struct value own = value_object(); /* Names of claims of ephemeral volumes. */

	for (EACH(i, volumes)) {
		const struct value *volume = value_at(volumes, i);

		if (value_get(volume, "ephemeral") != NULL)
			(void)text_once(c->e->arena, &own,
					BYTES_STR(arena_printf(
						c->e->arena, "%s-%s", c->pod_name,
						value_get_cstr(c->e->arena, volume, "name"))));
	}
	for (EACH(i, volumes)) {
		const struct value *claim =
			value_path(value_at(volumes, i), "persistentVolumeClaim.claimName");

		if (!value_empty(claim) && value_get_key(&own, value_bytes(claim)) != NULL)
			bad_value(c->e, IN(IN(AT(p, i), "persistentVolumeClaim"), "claimName"),
				  claim,
				  "must not reference a PVC that gets created for an ephemeral "
				  "volume");
	}
}

void check_volumes(struct pod_check *c, const struct field_path *p)
{
	const struct value *volumes = value_get(c->spec, "volumes");

	c->volumes = value_object();
	for (EACH(i, volumes)) {
		size_t before = c->e->count;

		check_volume(c, AT(IN(p, "volumes"), i), value_at(volumes, i));
		if (c->e->count == before)
			value_add_member(c->e->arena, &c->volumes,
					 value_get_bytes(value_at(volumes, i), "name"), SLOT_NONE,
					 value_int((int64_t)i));
	}
	/* An overlong name is an error already, and would be copied for each volume. */
	if (c->pod_name[0] != '\0' && strlen(c->pod_name) <= (size_t)LIMIT_NAME_BYTES)
		check_claim_names(c, IN(p, "volumes"), volumes);
}
