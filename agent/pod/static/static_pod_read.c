/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: turns the file of a static pod into the pod that the node runs, and into its mirror in the API. The API
 * server has not checked this pod, so what the agent relies on is checked here: names that become paths.
 */
#include <ctype.h>
#include <openssl/evp.h>

#include "agent/pod/static/static_pods.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/defaults.h"
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "base/encoding.h"

#define MIRROR_KEY "kubernetes.io/config.mirror"
#define HASH_KEY   "kubernetes.io/config.hash"
#define SOURCE_KEY "kubernetes.io/config.source"
#define FILE_KEY   "tripod.io/static-pod-file"

/* ---- checks ---- */

static struct err *check_names(const struct value *list, const char *what)
{
	for (size_t i = 0; i < value_count(list); i++) {
		const struct value *name = value_get(value_at(list, i), "name");

		if (!format_ok(FORMAT_DNS1123_LABEL, value_bytes(name)))
			return err_new(ERR_BAD_REQUEST,
				       "spec.%s[%zu].name: must be a DNS label such as \"web-1\"",
				       what, i);
		for (size_t k = 0; k < i; k++) {
			if (bytes_eq(value_get_bytes(value_at(list, k), "name"), value_bytes(name)))
				return err_new(ERR_BAD_REQUEST, "spec.%s[%zu].name: is not unique",
					       what, i);
		}
	}
	return NULL;
}

static struct err *check_images(const struct value *containers, const char *what)
{
	for (size_t i = 0; i < value_count(containers); i++) {
		if (value_get_bytes(value_at(containers, i), "image").len == 0)
			return err_new(ERR_BAD_REQUEST, "spec.%s[%zu].image: is missing", what, i);
	}
	return NULL;
}

static struct err *refuse_reference(const char *list, size_t index, const char *member)
{
	return err_new(ERR_BAD_REQUEST,
		       "spec.%s[%zu].%s: a static pod cannot refer to objects of the API", list,
		       index, member);
}

static struct err *check_volume_references(const struct value *volume, size_t index)
{
	static const char *const sources[] = { "secret", "configMap", "persistentVolumeClaim",
					       "ephemeral", "csi" };
	const struct value *projected = value_path(volume, "projected.sources");

	for (size_t i = 0; i < ARRAY_SIZE(sources); i++)
		if (value_get(volume, sources[i]) != NULL)
			return refuse_reference("volumes", index, sources[i]);
	VALUE_FOR(item, projected)
		if (value_count(item) > (value_get(item, "downwardAPI") != NULL))
			return refuse_reference("volumes", index, "projected");
	return NULL;
}

/* The API does not accept mirror pods with these, and a static pod must not need the API. */
static struct err *check_references(const struct value *spec)
{
	const struct value *volumes = value_get(spec, "volumes");

	if (!value_empty(value_get(spec, "serviceAccountName")))
		return err_new(ERR_BAD_REQUEST, "spec.serviceAccountName: a static pod has none");
	if (value_count(value_get(spec, "ephemeralContainers")) > 0)
		return err_new(ERR_BAD_REQUEST, "spec.ephemeralContainers: a static pod has none");
	for (size_t i = 0; i < value_count(volumes); i++)
		TRY(check_volume_references(value_at(volumes, i), i));
	return NULL;
}

static bool has_name(const struct value *list, const struct value *item)
{
	for (size_t i = 0; i < value_count(list); i++)
		if (bytes_eq(value_get_bytes(value_at(list, i), "name"),
			     value_get_bytes(item, "name")))
			return true;
	return false;
}

static struct err *check_container(const struct value *spec, const char *list, size_t index)
{
	const struct value *c = value_at(value_get(spec, list), index);
	const struct value *mounts = value_get(c, "volumeMounts"), *env = value_get(c, "env");

	if (strcmp(list, "initContainers") == 0 && has_name(value_get(spec, "containers"), c))
		return err_new(ERR_BAD_REQUEST, "spec.%s[%zu].name: is not unique", list, index);
	for (size_t i = 0; i < value_count(mounts); i++)
		if (!has_name(value_get(spec, "volumes"), value_at(mounts, i)) ||
		    value_empty(value_get(value_at(mounts, i), "mountPath")))
			return err_new(ERR_BAD_REQUEST,
				       "spec.%s[%zu].volumeMounts[%zu]: needs a mountPath and the "
				       "name of a volume",
				       list, index, i);
	if (value_count(value_get(c, "envFrom")) > 0)
		return refuse_reference(list, index, "envFrom");
	VALUE_FOR(item, env)
		if (value_path(item, "valueFrom.secretKeyRef") != NULL ||
		    value_path(item, "valueFrom.configMapKeyRef") != NULL)
			return refuse_reference(list, index, "env");
	return NULL;
}

static struct err *check_pod(const struct value *pod)
{
	const struct value *spec = value_get(pod, "spec"), *meta = value_get(pod, "metadata");

	if (!format_ok(FORMAT_DNS1123_SUBDOMAIN, value_get_bytes(meta, "name")))
		return err_new(ERR_BAD_REQUEST, "metadata.name: must be a name such as \"web-1\"");
	if (!format_ok(FORMAT_DNS1123_LABEL, value_get_bytes(meta, "namespace")))
		return err_new(ERR_BAD_REQUEST, "metadata.namespace: must be a DNS label");
	if (value_count(value_get(spec, "containers")) == 0)
		return err_new(ERR_BAD_REQUEST, "spec.containers: is missing");
	TRY(check_names(value_get(spec, "containers"), "containers"));
	TRY(check_names(value_get(spec, "initContainers"), "initContainers"));
	TRY(check_names(value_get(spec, "volumes"), "volumes"));
	TRY(check_images(value_get(spec, "containers"), "containers"));
	TRY(check_images(value_get(spec, "initContainers"), "initContainers"));
	for (size_t i = 0; i < value_count(value_get(spec, "containers")); i++)
		TRY(check_container(spec, "containers", i));
	for (size_t i = 0; i < value_count(value_get(spec, "initContainers")); i++)
		TRY(check_container(spec, "initContainers", i));
	return check_references(spec);
}

/* ---- the pod ---- */

/* agent_pod_is_static relies on the length of this uid. */
static const char *hash_pod(struct arena *a, struct bytes text, const char *path, const char *node)
{
	scoped_buf all = { 0 };
	uint8_t h[EVP_MAX_MD_SIZE];
	char *uid = arena_alloc(a, POD_STATIC_UID_LEN + 1);

	buf_add(&all, text.data, text.len);
	buf_printf(&all, "host:%sfile:%s", node, path);
	ASSERT(EVP_Digest(all.data, all.len, h, NULL, EVP_sha256(), NULL) == 1);
	hex_encode(h, POD_STATIC_UID_LEN / 2, uid);
	return uid;
}

/* No taint ends a static pod: it cannot run elsewhere. */
static void tolerate_all(struct arena *a, struct value *spec)
{
	struct value toleration = value_object();

	value_set_str(a, &toleration, "operator", "Exists");
	value_set_str(a, &toleration, "effect", "NoExecute");
	value_append(a, value_need_list(a, spec, "tolerations"), toleration);
}

static void bind_pod(struct arena *a, struct value *pod, const char *uid, const char *path,
		     const char *node)
{
	struct value *meta = value_need_object(a, pod, "metadata"), *annotations, *spec;
	const char *name = value_get_cstr(a, meta, "name");
	char *lower = arena_strdup(a, node);

	for (char *c = lower; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	if (name[0] != '\0')
		value_set_str(a, meta, "name", arena_printf(a, "%s-%s", name, lower));
	if (value_empty(value_get(meta, "namespace")))
		value_set_str(a, meta, "namespace", "default");
	value_set_str(a, meta, "uid", uid);
	annotations = value_need_object(a, meta, "annotations");
	value_remove(annotations, MIRROR_KEY);
	value_set_str(a, annotations, HASH_KEY, uid);
	value_set_str(a, annotations, SOURCE_KEY, "file");
	value_set_str(a, annotations, FILE_KEY, path);
	spec = value_need_object(a, pod, "spec");
	value_set_str(a, spec, "nodeName", node);
	tolerate_all(a, spec);
	value_remove(pod, "status");
}

struct err *static_pod_read(struct arena *a, struct bytes text, const char *path, const char *node,
			    struct bytes *ret_stored)
{
	const struct defaults defaults = { .arena = a };
	struct type t = type_builtin(K8S_CORE_V1_POD);
	struct value documents, *pod = NULL;
	scoped_buf json = { 0 }, stored = { 0 };
	struct value v;

	TRY(yaml_parse_all(a, text, &documents));
	for (size_t i = 0; i < value_count(&documents); i++) {
		if (value_at(&documents, i)->type == VALUE_NULL)
			continue;
		if (pod != NULL)
			return err_new(ERR_BAD_REQUEST, "has more than one object");
		pod = value_at(&documents, i);
	}
	if (!value_is(value_get(pod, "kind"), "Pod") ||
	    !value_is(value_get(pod, "apiVersion"), "v1"))
		return err_new(ERR_BAD_REQUEST, "is not a Pod of version v1");
	json_write(&json, pod);
	TRY(codec_json_read(a, t, BYTES(arena_dup(a, json.data, json.len), json.len), NULL, &v));
	bind_pod(a, &v, hash_pod(a, text, path, node), path, node);
	TRY(codec_normalize(a, t, &v, NULL));
	defaults_apply(&defaults, t, &v);
	defaults_pod_resources(&defaults, value_get(&v, "spec"));
	TRY(check_pod(&v));
	codec_storage_write(t, NULL, &v, &stored);
	*ret_stored = BYTES(arena_dup(a, stored.data, stored.len), stored.len);
	return NULL;
}

bool static_pod_continue(struct arena *a, struct value *pod, const struct value *running)
{
	struct value same = value_copy_deep(a, pod);
	const char *uid = metadata_uid(a, running);

	value_set_str(a, value_get(&same, "metadata"), "uid", uid);
	value_set_str(a, metadata_annotations(&same), HASH_KEY, uid);
	if (!value_equal(a, &same, running))
		return false;
	*pod = same;
	return true;
}

const struct value *static_pod_file(const struct value *pod)
{
	return metadata_annotation(pod, FILE_KEY);
}

/* ---- the mirror ---- */

void static_pod_mirror(struct arena *a, const struct value *pod, const char *node,
		       const char *node_uid, struct buf *out)
{
	struct value mirror = value_copy(a, pod), owner = value_object();
	struct value *meta = value_need_object(a, &mirror, "metadata");
	struct value *annotations = value_need_object(a, meta, "annotations");

	value_set(a, annotations, MIRROR_KEY, *value_get(annotations, HASH_KEY));
	value_remove(meta, "uid");
	value_remove(&mirror, "status");
	value_set_str(a, &owner, "apiVersion", "v1");
	value_set_str(a, &owner, "kind", "Node");
	value_set_str(a, &owner, "name", node);
	value_set_str(a, &owner, "uid", node_uid);
	value_set(a, &owner, "controller", value_bool(true));
	value_remove(meta, "ownerReferences");
	value_append(a, value_need_list(a, meta, "ownerReferences"), owner);
	codec_json_write(type_builtin(K8S_CORE_V1_POD), &mirror, NULL, out);
}

const char *static_pod_mirror_hash(struct arena *a, const struct value *pod)
{
	const struct value *hash = metadata_annotation(pod, MIRROR_KEY);

	return hash == NULL ? NULL : value_cstr(a, hash);
}
