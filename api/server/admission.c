/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: runs the admission plugins in Kubernetes' order (admission.tsv): first the mutating ones,
 * then, after validation, the validating ones.
 */
#include <stdio.h>

#include "api/server/admission.h"

#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission/device_access.h"
#include "api/server/admission_settings.h"
#include "api/server/login/attempt.h"
#include "api/server/policy/policy.h"
#include "api/server/webhook/webhook.h"

static const struct admission_plugin plugins[] = {
	{ "NamespaceLifecycle", NULL, namespace_lifecycle_validate },
	{ "DeviceAccess", NULL, device_access_validate }, /* Validation, in Kubernetes. */
	{ "LimitRanger", limit_ranger_mutate, limit_ranger_validate },
	{ "ServiceAccount", service_account_mutate, service_account_validate },
	{ "NodeRestriction", NULL, node_restriction_admit },
	{ "TaintNodesByCondition", taint_nodes_mutate, NULL },
	{ "PodSecurity", NULL, pod_security_validate },
	{ "Priority", priority_mutate, priority_validate },
	{ "DefaultTolerationSeconds", default_tolerations_mutate, NULL },
	{ "DefaultStorageClass", default_storage_class_mutate, NULL },
	{ "StorageObjectInUseProtection", storage_protection_mutate, NULL },
	{ "PersistentVolumeClaimResize", NULL, claim_resize_validate },
	{ "RuntimeClass", runtime_class_mutate, runtime_class_validate },
	{ "CertificateApproval", NULL, certificate_approval_validate },
	{ "CertificateSigning", NULL, certificate_signing_validate },
	{ "CertificateSubjectRestriction", NULL, certificate_subject_validate },
	{ "DefaultIngressClass", default_ingress_class_mutate, NULL },
	{ "PodTopologyLabels", topology_labels_mutate, NULL },
	{ "NodeDeclaredFeatureValidator", NULL, declared_features_validate },
	{ "PodResizeValidator", NULL, pod_resize_validate },
	/* MutatingAdmissionPolicy and MutatingAdmissionWebhook run last, see api_admit_mutate(). */
	{ "CustomKinds", NULL, custom_kinds_validate }, /* A limit of our own. */
	{ "ValidatingAdmissionPolicy", NULL, validating_policies_validate },
	{ "ValidatingAdmissionWebhook", NULL, webhooks_validate },
	{ "ResourceQuota", NULL, resource_quota_validate },
};

/* The last two are not in the table: they run after all mutating plugins. */
enum { POLICIES = ARRAY_SIZE(plugins), WEBHOOKS, PLUGINS };
static bool disabled[PLUGINS]; /* See admission_settings.h. */

/* Returns PLUGINS if there is none that can be disabled. */
static size_t find_optional_plugin(const char *name)
{
	/* Other plugins rely on the namespace, and limits and permissions stay. */
	static const char *const needed[] = { "NamespaceLifecycle", "CustomKinds", "DeviceAccess" };

	for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
		if (strcmp(name, needed[i]) == 0)
			return PLUGINS;
	}
	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
		if (strcmp(name, plugins[i].name) == 0)
			return i;
	}
	if (strcmp(name, "MutatingAdmissionPolicy") == 0)
		return POLICIES;
	return strcmp(name, "MutatingAdmissionWebhook") == 0 ? WEBHOOKS : PLUGINS;
}

bool admission_plugin_is_optional(const char *name)
{
	return find_optional_plugin(name) != PLUGINS;
}

void admission_plugin_disable(const char *name)
{
	size_t i = find_optional_plugin(name);

	ASSERT(i != PLUGINS);
	disabled[i] = true;
}

static struct err *run_mutating_plugins(struct admission *ad)
{
	/* First of all, the namespace must exist and must not be terminating: other plugins read
	 * objects in it. */
	TRY(namespace_lifecycle_validate(ad));
	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
		if (plugins[i].mutate != NULL && !disabled[i])
			TRY(plugins[i].mutate(ad));
	}
	return NULL;
}

static struct err *run_mutating_policies(struct admission *ad, bool again, bool *ret_changed)
{
	const uint64_t missed = login_missed_answers();

	if (disabled[POLICIES])
		return NULL;
	return login_require_answers(missed, mutating_policies_mutate(ad, again, ret_changed));
}

/* Reinvocation, after a policy or webhook has changed the object. */
static struct err *reinvoke_plugins(struct admission *ad)
{
	bool changed;

	TRY(run_mutating_plugins(ad));
	return run_mutating_policies(ad, true, &changed);
}

static struct err *run_mutating_phase(struct admission *ad)
{
	bool changed = false;

	TRY(run_mutating_plugins(ad));
	TRY(run_mutating_policies(ad, false, &changed));
	return changed ? reinvoke_plugins(ad) : NULL;
}

struct err *api_admit_mutate(struct admission *ad)
{
	struct err *e;

	ad->mutating = true;
	e = run_mutating_phase(ad);
	if (e == NULL && !disabled[WEBHOOKS]) /* MutatingAdmissionWebhook is the last plugin. */
		e = webhooks_mutate(ad, reinvoke_plugins);
	ad->mutating = false;
	return e;
}

struct err *api_admit_validate(struct admission *ad)
{
	const uint64_t missed = login_missed_answers();

	for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
		if (plugins[i].validate != NULL && !disabled[i])
			TRY(login_require_answers(missed, plugins[i].validate(ad)));
	}
	return NULL;
}

struct err *admission_of_subresource(struct api_request *r)
{
	struct admission ad = { .r = r, .operation = OPERATION_CREATE };
	struct value *meta = value_need_object(r->a, &r->object, "metadata");

	if (value_empty(value_get(meta, "name")))
		value_set_str(r->a, meta, "name", r->at.name);
	if (value_empty(value_get(meta, "namespace")))
		value_set_str(r->a, meta, "namespace", r->at.ns);
	TRY(api_admit_mutate(&ad));
	return api_admit_validate(&ad);
}

struct err *admission_of_review(struct api_request *r)
{
	struct admission ad = { .r = r, .operation = OPERATION_CREATE, .mutating = true };

	if (!disabled[WEBHOOKS])
		TRY(webhooks_mutate(&ad, run_mutating_plugins));
	ad.mutating = false;
	return disabled[find_optional_plugin("ValidatingAdmissionWebhook")]
		       ? NULL
		       : webhooks_validate(&ad);
}

/* ---- for plugins ---- */

bool admission_is(const struct admission *ad, enum operation operation, const char *group,
		  const char *resource)
{
	const struct attributes *at = &ad->r->at;

	return ad->operation == operation && at->subresource[0] == '\0' &&
	       strcmp(at->group, group) == 0 && strcmp(at->resource, resource) == 0;
}

/* Takes e, and passes NULL on. The decoder's own code would blame the request. */
static struct err *blame_stored(const struct store_kv *kv, struct err *e)
{
	scoped_err struct err *cause = e;
	struct bytes key = store_kv_key(kv);

	if (cause == NULL)
		return NULL;
	return err_new(ERR_INTERNAL, "cannot decode %.*s: %s", (int)key.len, (const char *)key.data,
		       cause->message);
}

static struct err *read_stored_copy(struct api_request *r, const struct store_kv *kv,
				    struct value *ret)
{
	struct bytes stored = store_kv_value(kv);
	struct type t;

	/* The tree borrows its strings from the stored bytes. */
	stored.data = arena_dup(r->a, stored.data, stored.len);
	return blame_stored(kv, codec_storage_read(r->a, stored, &t, ret));
}

/* Returns a reference; NULL: absent. */
static PRINTF_LIKE(2, 0) struct store_kv *find_stored(struct admission *ad, const char *key_fmt,
						      va_list args)
{
	char key[512];
	int n = vsnprintf(key, sizeof(key), key_fmt, args);

	/* No name is that long. */
	if (n < 0 || (size_t)n >= sizeof(key))
		return NULL;
	ASSERT(bytes_has_prefix(BYTES_STR(key), BYTES_STR(KEYS_ROOT)));
	return store_get_now(api_store(ad->r->server), BYTES_STR(key), NULL);
}

struct err *admission_lookup(struct admission *ad, struct value *ret, const char *key_fmt, ...)
{
	struct store_kv *kv;
	struct err *e;
	va_list args;

	va_start(args, key_fmt);
	kv = find_stored(ad, key_fmt, args);
	va_end(args);
	*ret = value_null();
	if (kv == NULL)
		return NULL;
	e = read_stored_copy(ad->r, kv, ret);
	store_kv_unref(kv);
	return e;
}

struct err *admission_lookup_metadata(struct admission *ad, struct value *ret, const char *key_fmt,
				      ...)
{
	struct arena *a = ad->r->a;
	struct store_kv *kv;
	struct bytes meta;
	struct err *e;
	va_list args;

	va_start(args, key_fmt);
	kv = find_stored(ad, key_fmt, args);
	va_end(args);
	*ret = value_null();
	if (kv == NULL)
		return NULL;
	meta = wire_payload(codec_envelope_message(store_kv_value(kv)), 1);
	e = codec_protobuf_read(a, type_builtin(K8S_META_V1_OBJECT_META),
				BYTES(arena_dup(a, meta.data, meta.len), meta.len), true, ret);
	e = blame_stored(kv, e);
	store_kv_unref(kv);
	return e;
}

struct err *admission_namespace(struct admission *ad, struct value *ret)
{
	const struct attributes *at = &ad->r->at;

	*ret = value_null();
	if (at->ns[0] == '\0' || strcmp(at->resource, "namespaces") == 0)
		return NULL;
	return admission_lookup(ad, ret, KEYS_NAMESPACES "%s", at->ns);
}

struct err *admission_each(struct admission *ad, const char *prefix,
			   bool (*visit)(void *data, const char *key, int64_t revision,
					 struct value *object),
			   void *data)
{
	struct api_request *r = ad->r;
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	char *end = arena_strdup(r->a, prefix);
	struct err *e = NULL;
	bool more = true;

	ASSERT(bytes_has_prefix(BYTES_STR(prefix), BYTES_STR(KEYS_ROOT)));
	end[strlen(end) - 1]++;
	range.key = (ProtobufCBinaryData){ .len = strlen(prefix), .data = (uint8_t *)prefix };
	range.range_end = (ProtobufCBinaryData){ .len = strlen(end), .data = (uint8_t *)end };
	range.serializable = true;
	store_range_now(api_store(r->server), &range, r->a, &result);
	for (size_t i = 0; i < result.kv_count; i++) {
		struct bytes key = store_kv_key(result.kvs[i]);
		struct value object;

		if (more && e == NULL) {
			e = read_stored_copy(r, result.kvs[i], &object);
			if (e == NULL)
				more = visit(data,
					     arena_strndup(r->a, (const char *)key.data, key.len),
					     result.kvs[i]->mod_revision, &object);
		}
		store_kv_unref(result.kvs[i]);
	}
	return e;
}

/*
 * The object's name in a refusal. In Kubernetes mutating plugins run before a name is generated and
 * use generateName (extractResourceName in apiserver/pkg/admission/errors.go), validating ones run
 * after. Here the name is generated earlier, by our controllers even before the request. A
 * generated name is recognized by its suffix of five characters, unlike a chosen one such as
 * "web-0" of a StatefulSet.
 */
bool admission_name_is_made(const struct admission *ad)
{
	struct api_request *r = ad->r;
	const char *name = metadata_name(r->a, &r->object);
	const char *base = value_cstr(r->a, value_path(&r->object, "metadata.generateName"));

	return ad->mutating && ad->operation == OPERATION_CREATE && base[0] != '\0' &&
	       strncmp(name, base, strlen(base)) == 0 && strlen(name) == strlen(base) + 5;
}

static const char *name_for_message(const struct admission *ad)
{
	struct api_request *r = ad->r;
	const char *name = metadata_name(r->a, &r->object);

	if (admission_name_is_made(ad))
		return value_cstr(r->a, value_path(&r->object, "metadata.generateName"));
	return name[0] != '\0' ? name : r->at.name;
}

struct err *admission_forbid(struct admission *ad, const char *why_fmt, ...)
{
	struct api_request *r = ad->r;
	struct err *why, *e;
	va_list args;

	va_start(args, why_fmt);
	why = err_newv(ERR_FORBIDDEN, why_fmt, args);
	va_end(args);
	e = status_forbidden(r->at.group, r->at.resource, name_for_message(ad), "%s", why->message);
	err_free(why);
	return e;
}
