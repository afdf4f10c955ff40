/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads the CPUs, claims and extended resources of a pod. */
#include "agent/pod/devices/requests.h"

#include "api/machinery/device_claims.h"
#include "api/machinery/metadata.h"
#include "base/map.h"

const struct value *requests_container(const struct value *pod, size_t index)
{
	const struct value *init = value_path(pod, "spec.initContainers");

	if (index < value_count(init))
		return value_at(init, index);
	return value_at(value_path(pod, "spec.containers"), index - value_count(init));
}

bool requests_container_ends(const struct value *pod, size_t index)
{
	const struct value *init = value_at(value_path(pod, "spec.initContainers"), index);

	return init != NULL && !value_is(value_get(init, "restartPolicy"), "Always");
}

/* Reusable CPUs come first, so that the pod holds no more than the scheduler has counted. */
struct err *requests_cpus(struct arena *a, const struct value *pod, const struct cpu_policy *policy,
			  cpu_set_t available, struct value *ret)
{
	cpu_set_t reusable = { 0 }, own, more;
	const struct value *c;

	*ret = value_object();
	for (size_t i = 0; (c = requests_container(pod, i)) != NULL; i++) {
		const int count = cpu_policy_count(pod, c);
		const int reused = min(count, CPU_COUNT(&reusable));

		if (count == 0)
			continue;
		TRY(cpu_policy_choose(policy, &reusable, reused, &own));
		TRY(cpu_policy_choose(policy, &available, count - reused, &more));
		cpu_set_remove(&available, &more);
		CPU_OR(&own, &own, &more);
		if (requests_container_ends(pod, i))
			CPU_OR(&reusable, &reusable, &own);
		else
			cpu_set_remove(&reusable, &own);
		value_set_str(a, ret, value_get_cstr(a, c, "name"), cpu_list_format(a, &own));
	}
	return NULL;
}

static bool is_same(const struct value *a, const struct value *b)
{
	return bytes_eq(value_bytes(a), value_bytes(b));
}

static const struct value *find_item(const struct value *list, const char *key,
				     const struct value *wanted)
{
	for (size_t i = 0; i < value_count(list); i++)
		if (is_same(value_get(value_at(list, i), key), wanted))
			return value_at(list, i);
	return NULL;
}

bool requests_is_claimed(const struct value *pod, const struct value *container,
			 struct bytes resource)
{
	const struct value *list =
		value_path(pod, "status.extendedResourceClaimStatus.requestMappings");

	VALUE_FOR(m, list) {
		if (is_same(value_get(m, "containerName"), value_get(container, "name")) &&
		    bytes_eq(value_get_bytes(m, "resourceName"), resource))
			return true;
	}
	return false;
}

size_t requests_claim_count(const struct value *pod)
{
	return value_count(value_path(pod, "spec.resourceClaims")) +
	       (value_path(pod, "status.extendedResourceClaimStatus") != NULL);
}

struct err *requests_claim(struct arena *a, const struct value *pod, size_t index,
			   struct pod_claim *ret)
{
	const struct value *item = value_at(value_path(pod, "spec.resourceClaims"), index);
	const struct value *name =
		value_path(pod, "status.extendedResourceClaimStatus.resourceClaimName");
	const enum device_claim_source source =
		item != NULL ? device_claim_resolve(pod, item, &name) : DEVICE_CLAIM_NAMED;

	ret->name = name != NULL ? value_cstr(a, name) : NULL;
	ret->generated = source == DEVICE_CLAIM_GENERATED;
	if (source == DEVICE_CLAIM_AWAITED)
		return err_new(ERR_NOT_FOUND, "the ResourceClaim for \"%s\" is not created yet",
			       value_get_cstr(a, item, "name"));
	return NULL;
}

struct err *requests_check_claim(const struct value *pod, const struct pod_claim *wanted,
				 const struct value *claim)
{
	if (wanted->generated && !device_claim_is_owned(claim, metadata_uid_bytes(pod)))
		return err_new(ERR_FORBIDDEN, "ResourceClaim %s was not created for the pod",
			       wanted->name);
	if (value_path(claim, "status.allocation") == NULL)
		return err_new(ERR_CONFLICT, "ResourceClaim %s is not allocated", wanted->name);
	if (!device_claim_is_reserved(claim, metadata_uid_bytes(pod)))
		return err_new(ERR_FORBIDDEN, "ResourceClaim %s is not reserved for the pod",
			       wanted->name);
	return NULL;
}

size_t requests_claim_uses(struct arena *a, const struct value *pod, const struct value *container,
			   struct claim_use **ret)
{
	const struct value *claims = value_path(container, "resources.claims");
	const struct value *extended = value_path(pod, "status.extendedResourceClaimStatus");
	const struct value *mappings = value_get(extended, "requestMappings");
	struct claim_use *uses =
		arena_alloc(a, (value_count(claims) + value_count(mappings) + 1) * sizeof(*uses));
	size_t n = 0;

	for (size_t i = 0; i < value_count(claims); i++) {
		const struct value *name = value_get(value_at(claims, i), "name");
		const struct value *item =
			find_item(value_path(pod, "spec.resourceClaims"), "name", name);
		const char *request = value_get_cstr(a, value_at(claims, i), "request");
		const struct value *claim;

		device_claim_resolve(pod, item, &claim);
		uses[n++] = (struct claim_use){
			.claim = value_cstr(a, claim),
			.request = request,
			.status_name = arena_printf(a, "claim:%s%s%s", value_cstr(a, name),
						    request[0] != '\0' ? "/" : "", request),
		};
	}
	VALUE_FOR(m, mappings) {
		if (is_same(value_get(m, "containerName"), value_get(container, "name")))
			uses[n++] = (struct claim_use){
				.claim = value_get_cstr(a, extended, "resourceClaimName"),
				.request = value_get_cstr(a, m, "requestName"),
			};
	}
	*ret = uses;
	return n;
}

bool claim_use_matches(const struct claim_use *use, const struct value *requests)
{
	const struct bytes wanted = BYTES_STR(use->request);

	VALUE_FOR(request, requests) {
		const struct bytes name = value_bytes(request);

		/* "gpu/large" is an alternative of the request "gpu". */
		if (bytes_has_prefix(name, wanted) &&
		    (name.len == wanted.len || name.data[wanted.len] == '/'))
			return true;
	}
	return wanted.len == 0 || value_count(requests) == 0;
}

struct value requests_choose(struct arena *a, size_t count, const struct value *required,
			     const struct value *preferred, const struct value *available)
{
	const struct value *const order[] = { required, preferred, available };
	struct value chosen = value_list();
	struct map left = { 0 };

	VALUE_FOR(item, available)
		map_set(&left, value_bytes(item), &chosen);
	for (size_t l = 0; l < ARRAY_SIZE(order); l++)
		for (size_t i = 0; i < value_item_count(order[l]) && value_count(&chosen) < count;
		     i++)
			if (map_remove(&left, value_bytes(value_item(order[l], i))) != NULL)
				value_append(a, &chosen, *value_item(order[l], i));
	map_deinit(&left);
	return chosen;
}
