/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the validating half of ServiceAccount. A mirror pod must not refer to API objects, and a service
 * account with the annotation kubernetes.io/enforce-mountable-secrets limits its pods to its own Secrets.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/strategy/core/pod_rules.h"
#include "base/cause/cause.h"

#define NOT_REFERENCED "is not allowed because service account %s does not reference that"

/* ---- references of containers ---- */

/* allowed: an object with the names as keys. Returns the first reference to another Secret, or NULL. */
static const char *find_in_container(struct arena *a, const struct value *container,
				     const struct value *allowed)
{
	const struct value *env = value_get(container, "env"),
			   *from = value_get(container, "envFrom");

	for (EACH(i, env)) {
		const struct value *ref = value_path(value_at(env, i), "valueFrom.secretKeyRef");
		const struct value *name = value_get(ref, "name");

		if (ref != NULL && value_get_key(allowed, value_bytes(name)) == NULL)
			return arena_printf(a, "envVar %s referencing secret.secretName=\"%s\"",
					    value_get_cstr(a, value_at(env, i), "name"),
					    value_cstr(a, name));
	}
	for (EACH(i, from)) {
		const struct value *ref = value_get(value_at(from, i), "secretRef");
		const struct value *name = value_get(ref, "name");

		if (ref != NULL && value_get_key(allowed, value_bytes(name)) == NULL)
			return arena_printf(a, "envFrom referencing secret.secretName=\"%s\"",
					    value_cstr(a, name));
	}
	return NULL;
}

static const char *find_in_containers(struct arena *a, const struct value *spec,
				      const struct value *allowed)
{
	static const char *const lists[][2] = { { "initContainers", "init container" },
						{ "containers", "container" },
						{ "ephemeralContainers", "ephemeral container" } };

	for (size_t list = 0; list < ARRAY_SIZE(lists); list++) {
		const struct value *containers = value_get(spec, lists[list][0]);

		for (EACH(i, containers)) {
			const char *found = find_in_container(a, value_at(containers, i), allowed);

			if (found != NULL)
				return arena_printf(
					a, "%s %s with %s", lists[list][1],
					value_get_cstr(a, value_at(containers, i), "name"), found);
		}
	}
	return NULL;
}

/* ---- mirror pods ---- */

static bool projects(const struct value *volume, const char *source)
{
	const struct value *sources = value_path(volume, "projected.sources");

	for (EACH(i, sources)) {
		if (value_get(value_at(sources, i), source) != NULL)
			return true;
	}
	return false;
}

static bool volume_has_secret(const struct value *volume)
{
	static const char *const references[] = { "secretName", "secretRef",
						  "nodePublishSecretRef" };

	for (EACH(i, volume)) {
		for (size_t j = 0; j < ARRAY_SIZE(references); j++) {
			if (!value_empty(
				    value_get(&value_member_at(volume, i)->value, references[j])))
				return true;
		}
	}
	return projects(volume, "secret");
}

static struct err *check_mirror_pod(struct admission *ad, const struct value *spec)
{
	const struct value *volumes = value_get(spec, "volumes");
	bool secrets = value_count(value_get(spec, "imagePullSecrets")) > 0 ||
		       find_in_containers(ad->r->a, spec, NULL) != NULL;
	bool tokens = false;

	if (!value_empty(value_get(spec, "serviceAccountName")))
		return admission_forbid(ad, "a mirror pod may not reference service accounts");
	for (EACH(i, volumes)) {
		secrets = secrets || volume_has_secret(value_at(volumes, i));
		tokens = tokens || projects(value_at(volumes, i), "serviceAccountToken");
	}
	if (secrets)
		return admission_forbid(ad, "a mirror pod may not reference secrets");
	return tokens ? admission_forbid(
				ad,
				"a mirror pod may not use ServiceAccountToken volume projections")
		      : NULL;
}

/* ---- mountable Secrets ---- */

static bool limits_secrets(const struct value *account)
{
	/* What Go's ParseBool takes for true. */
	static const char *const yes[] = { "1", "t", "T", "true", "True", "TRUE", NULL };

	return text_in(value_bytes(metadata_annotation(account,
						       "kubernetes.io/enforce-mountable-secrets")),
		       yes);
}

static struct value index_names(struct arena *a, const struct value *references)
{
	struct value names = value_object();

	for (EACH(i, references))
		value_set_key(a, &names, value_get_bytes(value_at(references, i), "name"),
			      value_null());
	return names;
}

static struct err *check_mountable(struct admission *ad, const struct value *spec,
				   const struct value *account)
{
	struct arena *a = ad->r->a;
	const char *name = value_get_cstr(a, spec, "serviceAccountName"), *found;
	const struct value secrets = index_names(a, value_get(account, "secrets")),
			   for_images = index_names(a, value_get(account, "imagePullSecrets"));
	const struct value *volumes = value_get(spec, "volumes"),
			   *pulls = value_get(spec, "imagePullSecrets");

	for (EACH(i, volumes)) {
		const struct value *secret = value_path(value_at(volumes, i), "secret.secretName");

		if (secret != NULL && value_get_key(&secrets, value_bytes(secret)) == NULL)
			return admission_forbid(
				ad,
				"volume with secret.secretName=\"%s\" " NOT_REFERENCED " secret",
				value_cstr(a, secret), name);
	}
	found = find_in_containers(a, spec, &secrets);
	if (found != NULL)
		return admission_forbid(ad, "%s " NOT_REFERENCED " secret", found, name);
	for (EACH(i, pulls)) {
		const struct value *secret = value_get(value_at(pulls, i), "name");

		if (value_get_key(&for_images, value_bytes(secret)) == NULL)
			return admission_forbid(ad,
						"imagePullSecrets[%zu].name=\"%s\" " NOT_REFERENCED
						" imagePullSecret",
						(size_t)i, value_cstr(a, secret), name);
	}
	return NULL;
}

struct err *service_account_find(struct admission *ad, const char *name, struct value *ret)
{
	const char *ns = ad->r->at.ns;

	TRY(admission_lookup(ad, ret, KEYS_SERVICE_ACCOUNTS "%s/%s", ns, name));
	if (ret->type != VALUE_NULL)
		return NULL;
	/* Its controller creates it a moment after the namespace. */
	if (strcmp(name, "default") == 0)
		ad->r->awaited_key =
			arena_printf(ad->r->a, KEYS_SERVICE_ACCOUNTS "%s/%s", ns, name);
	return err_because(
		CAUSE(ServiceAccountMissing),
		admission_forbid(
			ad,
			"error looking up service account %s/%s: serviceaccount \"%s\" not found",
			ns, name, name));
}

static bool adds_ephemeral_containers(const struct admission *ad)
{
	const struct attributes *at = &ad->r->at;

	return at->group[0] == '\0' && strcmp(at->subresource, "ephemeralcontainers") == 0;
}

/* The account is read again, since a webhook may have named another one. */
struct err *service_account_validate(struct admission *ad)
{
	struct api_request *r = ad->r;
	const struct value *spec = value_get(&r->object, "spec");
	struct value account, added = value_object();
	const char *name;

	if (!admission_is(ad, OPERATION_CREATE, "", "pods") && !adds_ephemeral_containers(ad))
		return NULL;
	if (ad->operation == OPERATION_CREATE && is_mirror_pod(value_get(&r->object, "metadata")))
		return check_mirror_pod(ad, spec);
	name = value_get_cstr(r->a, spec, "serviceAccountName");
	if (name[0] == '\0')
		return admission_forbid(ad, "no service account specified for pod %s/%s", r->at.ns,
					metadata_name(r->a, &r->object));
	TRY(service_account_find(ad, name, &account));
	if (!limits_secrets(&account))
		return NULL;
	if (ad->operation == OPERATION_CREATE)
		return check_mountable(ad, spec, &account);
	/* The rest of the pod was admitted before. */
	value_take(r->a, &added, spec, "serviceAccountName");
	value_take(r->a, &added, spec, "ephemeralContainers");
	return check_mountable(ad, &added, &account);
}
