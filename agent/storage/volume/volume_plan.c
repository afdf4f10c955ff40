/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: lists the volumes of a pod with their directories and the objects that they need.
 *
 * Directory names are kubelet's (UnescapeQualifiedName: "kubernetes.io~secret"), so that tools find
 * a pod's files in the same place. Unsupported volumes fail with kubelet's message: "no volume
 * plugin matched name: cephfs".
 */
#include "agent/storage/volume/volume_plan.h"

#include <string.h>

#include "agent/storage/volume/volume_disk.h"
#include "api/machinery/metadata.h"
#include "api/machinery/quantity.h"
#include "base/limits.h"
#include "base/map.h"

#define SOURCES_MAX 256 /* Maximum number of objects for one pod. */

static const struct {
	const char *member;
	enum volume_kind kind;
	const char *plugin;
} plugins[] = {
	{ "emptyDir", VOLUME_EMPTY_DIR, "kubernetes.io~empty-dir" },
	{ "hostPath", VOLUME_HOST_PATH, "kubernetes.io~host-path" },
	{ "configMap", VOLUME_CONFIG_MAP, "kubernetes.io~configmap" },
	{ "secret", VOLUME_SECRET, "kubernetes.io~secret" },
	{ "downwardAPI", VOLUME_DOWNWARD_API, "kubernetes.io~downward-api" },
	{ "projected", VOLUME_PROJECTED, "kubernetes.io~projected" },
	{ "persistentVolumeClaim", VOLUME_CLAIM, "kubernetes.io~claim" },
	{ "ephemeral", VOLUME_CLAIM, "kubernetes.io~claim" },
	{ "csi", VOLUME_CLAIM, "kubernetes.io~csi" },
	{ "nfs", VOLUME_CLAIM, "kubernetes.io~nfs" },
	{ "iscsi", VOLUME_CLAIM, "kubernetes.io~iscsi" },
	{ "fc", VOLUME_CLAIM, "kubernetes.io~fc" },
	{ "flexVolume", VOLUME_CLAIM, "kubernetes.io~flexvolume" },
	{ "image", VOLUME_IMAGE, "kubernetes.io~image" },
};

const char *source_kind_name(enum source_kind kind)
{
	static const char *const names[] = { [SOURCE_CONFIG_MAP] = "configmap",
					     [SOURCE_SECRET] = "secret",
					     [SOURCE_TRUST_BUNDLES] = "clustertrustbundle" };

	return names[kind];
}

static struct err *add_source(struct arena *a, struct volume_plan *p, enum source_kind kind,
			      const char *name)
{
	for (size_t i = 0; i < p->source_count; i++) {
		if (p->sources[i].kind == kind && strcmp(p->sources[i].name, name) == 0)
			return NULL;
	}
	if (p->source_count == SOURCES_MAX)
		return err_new(ERR_TOO_LARGE, "the pod's volumes refer to more than %d objects",
			       SOURCES_MAX);
	if (p->sources == NULL)
		p->sources = arena_alloc(a, SOURCES_MAX * sizeof(*p->sources));
	p->sources[p->source_count++] = (struct volume_source){ kind, name };
	return NULL;
}

static struct err *add_projected_sources(struct arena *a, struct volume_plan *p, struct volume *v)
{
	VALUE_FOR(s, value_get(v->value, "sources")) {
		const struct value *part;

		if ((part = value_get(s, "configMap")) != NULL)
			TRY(add_source(a, p, SOURCE_CONFIG_MAP, value_get_cstr(a, part, "name")));
		else if ((part = value_get(s, "secret")) != NULL)
			TRY(add_source(a, p, SOURCE_SECRET, value_get_cstr(a, part, "name")));
		else if (value_get(s, "serviceAccountToken") != NULL)
			p->token_count++;
		else if (value_get(s, "clusterTrustBundle") != NULL)
			TRY(add_source(a, p, SOURCE_TRUST_BUNDLES, ""));
		else if (value_get(s, "podCertificate") != NULL)
			p->certificate_count++;
		else if (value_get(s, "downwardAPI") == NULL && value_count(s) > 0)
			return err_new(ERR_UNIMPLEMENTED,
				       "projected source %.*s of volume \"%s\" is not supported",
				       (int)value_member_at(s, 0)->key_len,
				       value_member_at(s, 0)->key, v->name);
	}
	if (p->token_count > (size_t)LIMIT_POD_TOKENS)
		return err_new(ERR_TOO_LARGE,
			       "the pod's volumes have more than %d service account tokens",
			       (int)LIMIT_POD_TOKENS);
	if (p->certificate_count > (size_t)LIMIT_POD_CERTIFICATES)
		return err_new(ERR_TOO_LARGE,
			       "the pod's volumes have more than %d pod certificates",
			       (int)LIMIT_POD_CERTIFICATES);
	v->memory = true;
	return NULL;
}

#define HUGE_PAGES    "HugePages"
#define HUGE_RESOURCE "hugepages-"

static struct err *parse_page_size(struct bytes text, int64_t *ret)
{
	struct quantity q;

	TRY(quantity_parse(text, &q));
	*ret = quantity_value(&q);
	return NULL;
}

/* Finds the page size in the requests of a container or pod. wanted: the only size that counts, or 0. */
static struct err *read_page_size(const struct value *holder, const char *medium, int64_t wanted,
				  int64_t *found)
{
	const struct value *requests = value_path(holder, "resources.requests");

	for (size_t i = 0; i < value_member_count(requests); i++) {
		const struct bytes name = member_key(value_member_at(requests, i));
		const size_t prefix = strlen(HUGE_RESOURCE);
		int64_t size = 0;

		if (!bytes_has_prefix(name, BYTES_STR(HUGE_RESOURCE)))
			continue;
		TRY(parse_page_size(BYTES(name.data + prefix, name.len - prefix), &size));
		if (wanted != 0 && size != wanted)
			continue;
		if (*found != 0 && size != *found)
			return err_new(ERR_INVALID,
				       "medium: %s can't be used if container requests multiple "
				       "huge page sizes",
				       medium);
		*found = size;
	}
	return NULL;
}

/* kubelet's getPageSizeMountOption: "HugePages" stands for the only size that the pod requests,
 * "HugePages-2Mi" for that size, which it must request. */
static struct err *find_page_size(const struct value *pod, const char *medium, struct volume *v)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };
	int64_t wanted = 0;

	if (medium[strlen(HUGE_PAGES)] == '-')
		TRY(parse_page_size(BYTES_STR(medium + strlen(HUGE_PAGES) + 1), &wanted));
	TRY(read_page_size(value_get(pod, "spec"), medium, wanted, &v->page_bytes));
	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_path(pod, lists[l]);

		VALUE_FOR(item, list)
			TRY(read_page_size(item, medium, wanted, &v->page_bytes));
	}
	if (v->page_bytes != 0)
		return NULL;
	return err_new(ERR_INVALID,
		       "medium %s: hugePages storage requested, but there is no resource request "
		       "for huge pages",
		       medium);
}

static struct err *read_empty_dir(struct arena *a, const struct value *pod, struct volume *v)
{
	const struct value *medium = value_get(v->value, "medium");
	const struct value *limit = value_get(v->value, "sizeLimit");
	struct quantity q;

	if (strncmp(value_cstr(a, medium), HUGE_PAGES, strlen(HUGE_PAGES)) == 0)
		TRY(find_page_size(pod, value_cstr(a, medium), v));
	else if (value_bytes(medium).len > 0 && !value_is(medium, "Memory"))
		return err_new(ERR_UNIMPLEMENTED, "unknown storage medium \"%s\"",
			       value_cstr(a, medium));
	v->memory = value_is(medium, "Memory");
	if (limit == NULL)
		return NULL;
	TRY(quantity_parse(value_bytes(limit), &q));
	v->size_bytes = quantity_value(&q);
	return NULL;
}

static struct err *read_volume(struct arena *a, struct volume_plan *p, const struct value *pod,
			       const struct value *spec, struct volume *v)
{
	const char *plugin = NULL;
	struct err *e;

	v->name = value_get_cstr(a, spec, "name");
	for (size_t i = 0; i < ARRAY_SIZE(plugins) && plugin == NULL; i++) {
		v->value = value_get(spec, plugins[i].member);
		if (v->value == NULL)
			continue;
		v->kind = plugins[i].kind;
		plugin = plugins[i].plugin;
	}
	if (plugin == NULL) {
		for (size_t i = 0; i < value_member_count(spec); i++) {
			struct bytes key = member_key(value_member_at(spec, i));

			if (!bytes_eq_str(key, "name"))
				return err_new(ERR_UNIMPLEMENTED,
					       "no volume plugin matched name: %.*s",
					       BYTES_ARGS(key));
		}
		return err_new(ERR_UNIMPLEMENTED, "no volume plugin matched volume \"%s\"",
			       v->name);
	}
	v->dir = arena_printf(a, "volumes/%s/%s", plugin, v->name);
	switch (v->kind) {
	case VOLUME_EMPTY_DIR:
		e = read_empty_dir(a, pod, v);
		return e == NULL ? NULL
				 : err_wrap(e, "MountVolume.SetUp failed for volume \"%s\" ",
					    v->name);
	case VOLUME_CONFIG_MAP:
		return add_source(a, p, SOURCE_CONFIG_MAP, value_get_cstr(a, v->value, "name"));
	case VOLUME_SECRET:
		v->memory = true;
		return add_source(a, p, SOURCE_SECRET, value_get_cstr(a, v->value, "secretName"));
	case VOLUME_PROJECTED:
		return add_projected_sources(a, p, v);
	case VOLUME_HOST_PATH:
	case VOLUME_DOWNWARD_API:
	case VOLUME_CLAIM:
	case VOLUME_IMAGE:
		return NULL;
	}
	return NULL;
}

/* The controller creates a claim for each ephemeral volume of the pod (component-helpers'
 * storage/ephemeral: VolumeClaimName). */
static void set_claim_name(struct arena *a, const struct value *pod, const struct value *spec,
			   struct volume *v)
{
	if (v->kind != VOLUME_CLAIM)
		return;
	v->csi = value_get(spec, "csi");
	v->nfs = value_get(spec, "nfs");
	v->disk = volume_is_disk(spec) ? spec : NULL;
	v->claim = value_get_cstr(a, v->value, "claimName");
	if (value_get(spec, "ephemeral") == NULL)
		return;
	v->claim = arena_printf(a, "%s-%s", metadata_name(a, pod), v->name);
	v->claim_owner = metadata_uid(a, pod);
}

/* kubelet's FsUserFrom: the user that all containers share, or none. */
static int64_t find_shared_user(const struct value *spec)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const struct value *common = value_path(spec, "securityContext.runAsUser");
	int64_t user = -1;

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(spec, lists[l]);

		VALUE_FOR(item, list) {
			const struct value *own = value_path(item, "securityContext.runAsUser");

			own = own != NULL ? own : common;
			if (own == NULL || (user >= 0 && value_integer(own) != user))
				return -1;
			user = value_integer(own);
		}
	}
	return user;
}

struct err *volume_plan_make(struct arena *a, const struct value *pod, struct volume_plan *ret)
{
	const struct value *spec = value_get(pod, "spec");
	const struct value *list = value_get(spec, "volumes");
	const struct value *group = value_path(spec, "securityContext.fsGroup");
	struct volume_plan p = { .count = value_count(list) };

	p.fs_group = group != NULL ? value_integer(group) : -1;
	p.fs_group_change = !value_is(value_path(spec, "securityContext.fsGroupChangePolicy"),
				      "OnRootMismatch");
	p.fs_user = find_shared_user(spec);
	p.volumes = arena_zalloc(a, max(p.count, 1) * sizeof(*p.volumes));
	for (size_t i = 0; i < p.count; i++) {
		TRY(read_volume(a, &p, pod, value_at(list, i), &p.volumes[i]));
		set_claim_name(a, pod, value_at(list, i), &p.volumes[i]);
	}
	*ret = p;
	return NULL;
}

static void add_used(struct map *names, const struct value *container)
{
	static const char *const fields[] = { "volumeMounts", "volumeDevices" };

	VALUE_FOR(item, value_get(container, "env")) {
		const struct value *name = value_path(item, "valueFrom.fileKeyRef.volumeName");

		if (name != NULL)
			map_set(names, value_bytes(name), names);
	}
	for (size_t f = 0; f < ARRAY_SIZE(fields); f++) {
		const struct value *uses = value_get(container, fields[f]);

		VALUE_FOR(use, uses)
			map_set(names, value_get_bytes(use, "name"), names);
	}
}

static struct value list_used(struct arena *a, const struct value *pod)
{
	static const char *const lists[] = { "initContainers", "containers",
					     "ephemeralContainers" };
	const struct value *spec = value_get(pod, "spec"), *volumes = value_get(spec, "volumes");
	struct value used = value_list();
	struct map names = { 0 };

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(spec, lists[l]);

		VALUE_FOR(item, list)
			add_used(&names, item);
	}
	VALUE_FOR(volume, volumes)
		if (map_get(&names, value_get_bytes(volume, "name")) != NULL)
			value_append(a, &used, *volume);
	map_deinit(&names);
	return used;
}

const struct value *volume_plan_without_unused(struct arena *a, const struct value *pod)
{
	const struct value used = list_used(a, pod);
	struct value *copy;

	if (value_count(&used) == value_count(value_path(pod, "spec.volumes")))
		return pod;
	copy = ARENA_NEW(a, struct value);
	*copy = value_copy_deep(a, pod);
	value_set(a, value_need_object(a, copy, "spec"), "volumes", used);
	return copy;
}

static bool is_same_at(struct arena *a, const struct value *before, const struct value *after,
		       const char *path)
{
	const struct value *was = value_path(before, path), *is = value_path(after, path);

	if (value_count(was) == 0 && value_count(is) == 0)
		return true;
	return was != NULL && is != NULL && value_equal(a, was, is);
}

static bool has_resource_item(const struct value *source)
{
	VALUE_FOR(item, value_path(source, "downwardAPI.items"))
		if (value_get(item, "resourceFieldRef") != NULL)
			return true;
	return false;
}

static bool shows_resources(const struct value *pod)
{
	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		if (has_resource_item(volume))
			return true;
		VALUE_FOR(source, value_path(volume, "projected.sources"))
			if (has_resource_item(source))
				return true;
	}
	return false;
}

static bool has_same_resources(struct arena *a, const struct value *before,
			       const struct value *after)
{
	static const char *const lists[] = { "spec.initContainers", "spec.containers" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		const struct value *was = value_path(before, lists[i]),
				   *is = value_path(after, lists[i]);

		for (size_t k = 0; k < min(value_count(was), value_count(is)); k++)
			if (!is_same_at(a, value_at(was, k), value_at(is, k), "resources"))
				return false;
	}
	return is_same_at(a, before, after, "spec.resources");
}

static bool has_same_use(struct arena *a, const struct value *before, const struct value *after)
{
	struct value was, is;

	if (value_count(value_path(after, "spec.ephemeralContainers")) == 0)
		return true;
	was = list_used(a, before);
	is = list_used(a, after);
	return value_count(&was) == value_count(&is);
}

bool volume_plan_is_current(const struct value *before, const struct value *after)
{
	scoped_arena a = { 0 };

	if (before == after || value_count(value_path(after, "spec.volumes")) == 0)
		return true;
	if (shows_resources(after) && !has_same_resources(&a, before, after))
		return false;
	return is_same_at(&a, before, after, "metadata.labels") &&
	       is_same_at(&a, before, after, "metadata.annotations") &&
	       has_same_use(&a, before, after);
}

const struct volume *volume_plan_find(const struct volume_plan *p, const char *name)
{
	for (size_t i = 0; i < p->count; i++) {
		if (strcmp(p->volumes[i].name, name) == 0)
			return &p->volumes[i];
	}
	return NULL;
}

static bool refers_to(const struct value *part, const char *member, const char *name)
{
	return part != NULL && value_is(value_get(part, member), name);
}

static bool volume_needs(const struct volume *v, const struct volume_source *source)
{
	const char *member = source->kind == SOURCE_SECRET ? "secret" : "configMap";
	const struct value *list = value_get(v->value, "sources");

	if (v->kind == VOLUME_CONFIG_MAP && source->kind == SOURCE_CONFIG_MAP)
		return refers_to(v->value, "name", source->name);
	if (v->kind == VOLUME_SECRET && source->kind == SOURCE_SECRET)
		return refers_to(v->value, "secretName", source->name);
	for (size_t i = 0; v->kind == VOLUME_PROJECTED && i < value_count(list); i++) {
		if (source->kind == SOURCE_TRUST_BUNDLES
			    ? value_get(value_at(list, i), "clusterTrustBundle") != NULL
			    : refers_to(value_get(value_at(list, i), member), "name", source->name))
			return true;
	}
	return false;
}

const char *volume_plan_user(const struct volume_plan *p, const struct volume_source *source)
{
	for (size_t i = 0; i < p->count; i++) {
		if (volume_needs(&p->volumes[i], source))
			return p->volumes[i].name;
	}
	return "";
}

int64_t volume_memory_size(const struct volume *v, int64_t pod_bytes, int64_t allocatable_bytes)
{
	const int64_t limits[] = { v->size_bytes, pod_bytes, allocatable_bytes };
	int64_t size = 0;

	for (size_t i = 0; i < ARRAY_SIZE(limits); i++)
		if (limits[i] > 0 && (size == 0 || limits[i] < size))
			size = limits[i];
	return size;
}
