/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: plugins that only set defaults: DefaultTolerationSeconds, TaintNodesByCondition,
 * DefaultStorageClass, StorageObjectInUseProtection, DefaultIngressClass.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "api/server/admission.h"
#include "api/server/admission_settings.h"

/* ---- DefaultTolerationSeconds ---- */

static bool has_toleration(const struct value *tolerations, const char *key)
{
	VALUE_FOR(t, tolerations) {
		const struct value *k = value_get(t, "key"), *effect = value_get(t, "effect");

		if ((value_is(k, key) || value_empty(k)) &&
		    (value_is(effect, "NoExecute") || value_empty(effect)))
			return true;
	}
	return false;
}

static void add_toleration(struct arena *a, struct value *tolerations, const char *key,
			   int64_t seconds)
{
	struct value t = value_object();

	value_set_str(a, &t, "key", key);
	value_set_str(a, &t, "operator", "Exists");
	value_set_str(a, &t, "effect", "NoExecute");
	value_set(a, &t, "tolerationSeconds", value_int(seconds));
	value_append(a, tolerations, t);
}

struct err *default_tolerations_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct value *tolerations;
	bool not_ready, unreachable;

	if (!admission_is(ad, OPERATION_CREATE, "", "pods") &&
	    !admission_is(ad, OPERATION_UPDATE, "", "pods"))
		return NULL;
	tolerations = value_path(&r->object, "spec.tolerations");
	not_ready = has_toleration(tolerations, "node.kubernetes.io/not-ready");
	unreachable = has_toleration(tolerations, "node.kubernetes.io/unreachable");
	if (not_ready && unreachable)
		return NULL;
	tolerations =
		value_need_list(r->a, value_need_object(r->a, &r->object, "spec"), "tolerations");
	if (!not_ready)
		add_toleration(r->a, tolerations, "node.kubernetes.io/not-ready",
			       admission_settings->not_ready_toleration_s);
	if (!unreachable)
		add_toleration(r->a, tolerations, "node.kubernetes.io/unreachable",
			       admission_settings->unreachable_toleration_s);
	return NULL;
}

/* ---- TaintNodesByCondition: a new node has the taint not-ready until it reports Ready ---- */

struct err *taint_nodes_mutate(struct admission *ad)
{
	static const char key[] = "node.kubernetes.io/not-ready";
	struct api_request *r = ad->r;
	struct value *taints, taint = value_object();

	if (!admission_is(ad, OPERATION_CREATE, "", "nodes"))
		return NULL;
	taints = value_need_list(r->a, value_need_object(r->a, &r->object, "spec"), "taints");
	for (size_t i = 0; i < value_count(taints); i++) {
		if (value_is(value_get(value_at(taints, i), "key"), key) &&
		    value_is(value_get(value_at(taints, i), "effect"), "NoSchedule"))
			return NULL;
	}
	value_set_str(r->a, &taint, "key", key);
	value_set_str(r->a, &taint, "effect", "NoSchedule");
	value_append(r->a, taints, taint);
	return NULL;
}

/* ---- classes marked as default by an annotation ---- */

#define OF_CLASS ".storageclass.storage.k8s.io/"

struct newest {
	struct arena *a;
	const char *annotation, *beta_annotation; /* The second may be NULL. */
	const char *name, *created;
	bool has_built_in;
};

/*
 * The newest default class is used; among equally old ones the first by name. DEFAULT_CLASS comes last,
 * since an administrator has marked any other, however old it is.
 */
static bool visit_class(void *data, const char *key, int64_t revision, struct value *object)
{
	struct newest *n = data;
	const char *created = value_cstr(n->a, value_path(object, "metadata.creationTimestamp"));
	const struct value *annotations = metadata_annotations(object);

	if (!value_is(value_get(annotations, n->annotation), "true") &&
	    (n->beta_annotation == NULL ||
	     !value_is(value_get(annotations, n->beta_annotation), "true")))
		return true;
	if (default_class_is(object)) {
		n->has_built_in = true;
	} else if (n->name == NULL || strcmp(created, n->created) > 0) {
		n->name = metadata_name(n->a, object);
		n->created = created;
	}
	return true;
}

struct quota_classes {
	bool has_earlier, has_default;
};

static bool visit_quota(void *data, const char *key, int64_t revision, struct value *object)
{
	const struct value *hard = value_path(object, "spec.hard");
	struct quota_classes *q = data;

	for (size_t i = 0; i < value_member_count(hard); i++) {
		const struct bytes name = member_key(value_member_at(hard, i));

		q->has_earlier |= bytes_has_prefix(name, BYTES_STR(LOCAL_PATH_CLASS OF_CLASS)) ||
				  bytes_has_prefix(name, BYTES_STR(REPLICATED_CLASS OF_CLASS));
		q->has_default |= bytes_has_prefix(name, BYTES_STR(DEFAULT_CLASS OF_CLASS));
	}
	return true;
}

/* A new name must not lead a claim around the quotas that were written for the other built-in classes. */
static struct err *choose_built_in(struct admission *ad, const char **name, const char **ret_why)
{
	struct quota_classes quotas = { 0 };
	struct value local, driver;

	if (*name != NULL && strcmp(*name, LOCAL_PATH_CLASS) != 0)
		return NULL;
	TRY(admission_lookup(ad, &local, KEYS_STORAGE_CLASSES LOCAL_PATH_CLASS));
	if (*name != NULL) {
		TRY(admission_lookup(ad, &driver, KEYS_CSI_DRIVERS REPLICATED_DRIVER));
		if (local_path_serves(&local) && driver.type == VALUE_NULL)
			*ret_why = "no node could have replicated volumes";
		return NULL;
	}
	TRY(admission_each(ad, arena_printf(ad->r->a, KEYS_RESOURCE_QUOTAS "%s/", ad->r->at.ns),
			   visit_quota, &quotas));
	*name = DEFAULT_CLASS;
	if (quotas.has_earlier && !quotas.has_default && local_path_serves(&local)) {
		*name = LOCAL_PATH_CLASS;
		*ret_why = "its namespace has quotas by class, but none for " DEFAULT_CLASS;
	}
	return NULL;
}

struct err *default_storage_class_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct newest newest = { .a = r->a,
				 .annotation = "storageclass.kubernetes.io/is-default-class",
				 .beta_annotation =
					 "storageclass.beta.kubernetes.io/is-default-class" };
	const char *why_local = NULL;

	if (!admission_is(ad, OPERATION_CREATE, "", "persistentvolumeclaims") ||
	    value_path(&r->object, "spec.storageClassName") != NULL ||
	    metadata_annotation(&r->object, "volume.beta.kubernetes.io/storage-class") != NULL)
		return NULL;
	TRY(admission_each(ad, KEYS_STORAGE_CLASSES, visit_class, &newest));
	if (newest.name == NULL && !newest.has_built_in)
		return NULL;
	TRY(choose_built_in(ad, &newest.name, &why_local));
	value_set_str(r->a, value_need_object(r->a, &r->object, "spec"), "storageClassName",
		      newest.name);
	if (why_local != NULL)
		value_set_str(r->a,
			      value_need_object(r->a,
						value_need_object(r->a, &r->object, "metadata"),
						"annotations"),
			      DEFAULT_CLASS_LOCAL_NOTE, why_local);
	return NULL;
}

struct err *default_ingress_class_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	struct newest newest = { .a = r->a,
				 .annotation = "ingressclass.kubernetes.io/is-default-class" };

	if (!admission_is(ad, OPERATION_CREATE, "networking.k8s.io", "ingresses") ||
	    value_path(&r->object, "spec.ingressClassName") != NULL ||
	    metadata_annotation(&r->object, "kubernetes.io/ingress.class") != NULL)
		return NULL;
	TRY(admission_each(ad, KEYS_INGRESS_CLASSES, visit_class, &newest));
	if (newest.name != NULL)
		value_set(r->a, value_need_object(r->a, &r->object, "spec"), "ingressClassName",
			  value_str(newest.name));
	return NULL;
}

/* ---- StorageObjectInUseProtection: a finalizer, removed by a controller once nothing uses the
 * object ---- */

struct err *storage_protection_mutate(struct admission *ad)
{
	struct api_request *r = ad->r;
	const char *finalizer = NULL;
	struct value *list;

	if (admission_is(ad, OPERATION_CREATE, "", "persistentvolumeclaims"))
		finalizer = "kubernetes.io/pvc-protection";
	else if (admission_is(ad, OPERATION_CREATE, "", "persistentvolumes"))
		finalizer = "kubernetes.io/pv-protection";
	else if (admission_is(ad, OPERATION_CREATE, "storage.k8s.io", "volumeattributesclasses"))
		finalizer = "kubernetes.io/vac-protection";
	else
		return NULL;
	list = value_need_list(r->a, value_need_object(r->a, &r->object, "metadata"), "finalizers");
	for (size_t i = 0; i < value_count(list); i++) {
		if (value_is(value_at(list, i), finalizer))
			return NULL;
	}
	value_append(r->a, list, value_str(finalizer));
	return NULL;
}
