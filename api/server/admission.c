/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: runs the admission plugins in Kubernetes' order (admission.tsv): first the mutating ones,
 * then, after validation, the validating ones.
 */
#include <stdio.h>

#include "api/server/admission.h"

#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission/claim_deletion.h"
#include "api/server/admission/device_access.h"
#include "api/server/admission/gateway_definitions.h"
#include "api/server/admission/gateway_table.h"
#include "api/server/admission/helm_charts.h"
#include "api/server/admission/host_ownership.h"
#include "api/server/admission/optional.h"
#include "api/server/admission_settings.h"
#include "api/server/login/attempt.h"
#include "api/server/login/login.h"
#include "api/server/policy/policy.h"
#include "api/server/settings/secret.h"
#include "api/server/webhook/webhook.h"
#include "base/limits.h"
#include "proto/out/k8s_numbers.h"

static const struct {
	struct admission_plugin plugin;
	/* Without a setting. FIXED: other plugins rely on it, or it is a limit or a permission. */
	enum { ON, OFF, FIXED } state;
} plugins[] = {
	{ { "AlwaysAdmit", NULL, NULL }, OFF },
	{ { "NamespaceAutoProvision", namespace_provision_mutate, NULL }, OFF },
	{ { "NamespaceLifecycle", namespace_lifecycle_validate, namespace_lifecycle_validate },
	  FIXED },
	{ { "DeviceAccess", NULL, device_access_validate },
	  FIXED }, /* Validation, in Kubernetes. */
	{ { "PolicyParamAccess", NULL, policy_param_access_validate }, FIXED }, /* Likewise. */
	{ { "NamespaceExists", NULL, namespace_exists_validate }, OFF },
	{ { "LimitPodHardAntiAffinityTopology", NULL, anti_affinity_validate }, OFF },
	{ { "LimitRanger", limit_ranger_mutate, limit_ranger_validate }, ON },
	{ { "ServiceAccount", service_account_mutate, service_account_validate }, ON },
	{ { "NodeRestriction", NULL, node_restriction_admit }, ON },
	{ { "TaintNodesByCondition", taint_nodes_mutate, NULL }, ON },
	{ { "AlwaysPullImages", pull_images_admit, pull_images_admit }, OFF },
	{ { "ImagePolicyWebhook", NULL, image_policy_validate }, OFF },
	{ { "PodSecurity", NULL, pod_security_validate }, ON },
	{ { "PodNodeSelector", pod_node_selector_admit, pod_node_selector_admit }, OFF },
	{ { "Priority", priority_mutate, priority_validate }, ON },
	{ { "DefaultTolerationSeconds", default_tolerations_mutate, NULL }, ON },
	{ { "PodTolerationRestriction", toleration_restriction_mutate,
	    toleration_restriction_validate },
	  OFF },
	{ { "EventRateLimit", NULL, NULL }, OFF }, /* See event_rate_charge(). */
	{ { "ExtendedResourceToleration", extended_tolerations_mutate, NULL }, OFF },
	{ { "DefaultStorageClass", default_storage_class_mutate, NULL }, ON },
	{ { "StorageObjectInUseProtection", storage_protection_mutate, claim_deletion_warn }, ON },
	{ { "OwnerReferencesPermissionEnforcement", NULL, owner_references_validate }, OFF },
	{ { "PersistentVolumeClaimResize", NULL, claim_resize_validate }, ON },
	{ { "RuntimeClass", runtime_class_mutate, runtime_class_validate }, ON },
	{ { "CertificateApproval", NULL, certificate_approval_validate }, ON },
	{ { "CertificateSigning", NULL, certificate_signing_validate }, ON },
	{ { "ClusterTrustBundleAttest", NULL, trust_bundle_attest_validate }, ON },
	{ { "CertificateSubjectRestriction", NULL, certificate_subject_validate }, ON },
	{ { "DefaultIngressClass", default_ingress_class_mutate, NULL }, ON },
	{ { "GatewayDefinitions", NULL, gateway_definitions_validate }, FIXED }, /* Our own. */
	{ { "GatewayTable", NULL, gateway_table_validate }, FIXED },             /* Our own. */
	{ { "DenyServiceExternalIPs", NULL, external_ips_validate }, OFF },
	{ { "PodTopologyLabels", topology_labels_mutate, NULL }, ON },
	{ { "NodeDeclaredFeatureValidator", NULL, declared_features_validate }, ON },
	{ { "PodResizeValidator", NULL, pod_resize_validate }, ON },
	{ { "CustomKinds", NULL, custom_kinds_validate }, FIXED }, /* A limit of our own. */
	{ { "HelmChartAccess", helm_charts_mutate, helm_charts_validate }, FIXED },
	{ { "SettingsSecret", NULL, settings_secret_validate }, FIXED },
	{ { "IngressHostOwnership", NULL, host_ownership_validate }, ON }, /* Our own. */
	{ { "ValidatingAdmissionPolicy", NULL, validating_policies_validate }, ON },
	{ { "ValidatingAdmissionWebhook", NULL, webhooks_validate }, ON },
	{ { "ResourceQuota", NULL, resource_quota_validate }, ON },
	/* As in Kubernetes, these do nothing, because their feature gates are off. */
	{ { "JobValidation" }, ON },
	{ { "PodGroupProtection" }, ON },
	{ { "PodGroupWorkloadExists" }, ON },
	/* These end the mutating phase, see api_admit_mutate(). */
	{ { "MutatingAdmissionPolicy" }, ON },
	{ { "MutatingAdmissionWebhook" }, ON },
	{ { "AlwaysDeny" }, OFF },
};

enum { PLUGINS = ARRAY_SIZE(plugins), POLICIES = PLUGINS - 3, WEBHOOKS, DENY };
_Static_assert(PLUGINS < 64, "a bit for each plugin");

/* Returns PLUGINS if there is none. */
static size_t find_plugin(const char *name)
{
	size_t i = 0;

	while (i < PLUGINS && strcmp(name, plugins[i].plugin.name) != 0)
		i++;
	return i;
}

uint64_t admission_plugin_bit(const char *name)
{
	size_t i = find_plugin(name);

	return i < PLUGINS ? UINT64_C(1) << i : 0;
}

bool admission_plugin_is_optional(const char *name)
{
	size_t i = find_plugin(name);

	return i < PLUGINS && plugins[i].state != FIXED;
}

static bool is_selected(const struct admission_setup *s, size_t i)
{
	if (s != NULL && ((s->enabled | s->disabled) >> i & 1) != 0)
		return (s->enabled >> i & 1) != 0;
	return plugins[i].state != OFF;
}

bool admission_plugin_is_selected(const struct admission_setup *s, const char *name)
{
	size_t i = find_plugin(name);

	return i < PLUGINS && is_selected(s, i);
}

/* What the cluster enables by name, a master cannot disable. */
static bool is_on(const struct admission_setup *s, size_t i)
{
	return (admission_settings->disabled >> i & 1) != 0
		       ? s != NULL && (s->enabled >> i & 1) != 0
		       : is_selected(s, i);
}

/* Without its rules, a master admits only what keeps the existing pods running. */
static struct err *check_usable(const struct admission_setup *s, const struct admission *ad)
{
	const struct api_request *r = ad->r;

	if (s == NULL || !s->unusable || user_in_group(&r->user, "system:masters"))
		return NULL;
	if ((login_of(r->server) == NULL || user_node_name(&r->user) != NULL) &&
	    !admission_is(ad, OPERATION_CREATE, "", "pods"))
		return NULL;
	return status_new(ERR_UNAVAILABLE, 503, "ServiceUnavailable", 1,
			  "this master cannot use the cluster's setting admission");
}

static struct err *run_mutating_plugins(struct admission *ad)
{
	scoped_setup *setup = admission_setup_get();

	for (size_t i = 0; i < PLUGINS; i++) {
		if (plugins[i].plugin.mutate != NULL && is_on(setup, i))
			TRY(plugins[i].plugin.mutate(ad));
	}
	return NULL;
}

static struct err *run_mutating_policies(struct admission *ad, bool again, bool *ret_changed)
{
	const uint64_t missed = login_missed_answers();
	scoped_setup *setup = admission_setup_get();

	if (!is_on(setup, POLICIES))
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
	scoped_setup *setup = admission_setup_get();
	struct err *e;

	TRY(check_usable(setup, ad));
	ad->mutating = true;
	e = run_mutating_phase(ad);
	if (e == NULL && is_on(setup, WEBHOOKS))
		e = webhooks_mutate(ad, reinvoke_plugins);
	if (e == NULL && is_on(setup, DENY))
		e = always_deny_admit(ad);
	ad->mutating = false;
	return e;
}

struct err *api_admit_validate(struct admission *ad)
{
	const uint64_t missed = login_missed_answers();
	scoped_setup *setup = admission_setup_get();

	for (size_t i = 0; i < PLUGINS; i++) {
		if (plugins[i].plugin.validate != NULL && is_on(setup, i))
			TRY(login_require_answers(missed, plugins[i].plugin.validate(ad)));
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
	scoped_setup *setup = admission_setup_get();

	if (admission_settings->webhooks_skip_reviews)
		return NULL;
	if (is_on(setup, WEBHOOKS))
		TRY(webhooks_mutate(&ad, run_mutating_plugins));
	ad.mutating = false;
	return is_on(setup, find_plugin("ValidatingAdmissionWebhook")) ? webhooks_validate(&ad)
								       : NULL;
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
	return err_new(ERR_INTERNAL, "cannot decode %.*s: %s", BYTES_ARGS(key), cause->message);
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
	meta = wire_payload(codec_envelope_message(store_kv_value(kv)), NUMBER_OF_METADATA);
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

		/* What was decoded and computed for earlier objects stays until the request ends. */
		if (more && e == NULL && r->a->used > (size_t)LIMIT_ADMISSION_BYTES)
			e = err_new(ERR_TOO_LARGE,
				    "admission needs too much memory to check the request against "
				    "the objects in %s",
				    prefix + strlen(KEYS_ROOT));
		if (more && e == NULL) {
			e = read_stored_copy(r, result.kvs[i], &object);
			if (e == NULL)
				more = visit(data, arena_text(r->a, key),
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
