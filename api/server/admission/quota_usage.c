/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: resource usage of an object for quotas: the number of objects of each kind, requests and
 * limits of pods and claims, and the types and ports of services.
 */
#include "api/server/admission/quota_usage.h"

#include "api/machinery/device_claims.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/filled_volume.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/core/service.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/rules.h"

#define STORAGE_OF_CLASS ".storageclass.storage.k8s.io/requests.storage"
#define DEVICES_OF_CLASS ".deviceclass.resource.k8s.io/devices"

static bool is_core(const char *group, const char *resource, const char *expected)
{
	return group[0] == '\0' && strcmp(resource, expected) == 0;
}

static void add_number(struct amounts *list, const char *name, int64_t n)
{
	struct quantity q = quantity_from_int(n, QUANTITY_DECIMAL_SI);

	quantity_add(amounts_need(list, BYTES_STR(arena_strdup(list->arena, name))), &q);
}

void quota_add_increase(struct amounts *to, const struct amounts *now, const struct amounts *before)
{
	for (size_t i = 0; i < now->count; i++) {
		struct amount one = now->items[i];
		const struct quantity *old = amounts_find(before, one.name);

		if (old != NULL)
			quantity_sub(&one.quantity, old);
		if (one.quantity.nano > 0)
			*amounts_need(to, one.name) = one.quantity;
	}
}

/* ---- pods ---- */

static void add_compute(struct amounts *list, const struct amounts *requests,
			const struct amounts *limits)
{
	for (size_t i = 0; i < requests->count; i++) {
		struct bytes name = requests->items[i].name;
		const char *text = arena_text(list->arena, name);
		const char *prefixed = arena_printf(list->arena, "requests.%s", text);
		bool extended = resource_is_extended(name) ||
				bytes_has_prefix(name, BYTES_STR(DEVICE_CLASS_RESOURCE));

		if (!resource_is_standard_container(name) && !extended)
			continue;
		if (!extended)
			quantity_add(amounts_need(list, name), &requests->items[i].quantity);
		quantity_add(amounts_need(list, BYTES_STR(prefixed)), &requests->items[i].quantity);
	}
	for (size_t i = 0; i < limits->count; i++) {
		struct bytes name = limits->items[i].name;

		if (resource_is_standard_container(name) && !resource_is_huge_pages(name))
			quantity_add(amounts_need(list,
						  BYTES_STR(arena_printf(list->arena, "limits.%.*s",
									 BYTES_ARGS(name)))),
				     &limits->items[i].quantity);
	}
}

static bool has_ended(const struct value *pod)
{
	const struct value *phase = value_path(pod, "status.phase");

	return value_is(phase, "Succeeded") || value_is(phase, "Failed");
}

/* Its node may be lost. Like Kubernetes, adds the grace period to a time that contains it already. */
static bool is_past_grace_period(const struct value *pod, int64_t now_s)
{
	const struct value *grace = value_path(pod, "metadata.deletionGracePeriodSeconds");
	struct bytes text = value_bytes(value_path(pod, "metadata.deletionTimestamp"));
	scoped_err struct err *e = NULL;
	struct timestamp deleted;

	if (grace == NULL || text.len == 0)
		return false;
	e = timestamp_parse(text, false, &deleted);
	return e == NULL && now_s - deleted.seconds > value_integer(grace);
}

static void pod_usage(struct amounts *list, const struct value *pod, int64_t now_s)
{
	struct amounts requests = { .arena = list->arena }, limits = { .arena = list->arena };
	struct value spec;

	if (has_ended(pod) || is_past_grace_period(pod, now_s))
		return;
	add_number(list, "pods", 1);
	spec = pod_spec_during_resize(list->arena, pod);
	pod_total(&requests, &spec, "requests");
	pod_total(&limits, &spec, "limits");
	add_compute(list, &requests, &limits);
}

/* ---- services and claims ---- */

static void service_usage(struct amounts *list, const struct value *service)
{
	const struct value *spec = value_get(service, "spec"),
			   *allocate = value_get(spec, "allocateLoadBalancerNodePorts");
	const struct value *ports = value_get(spec, "ports");
	int64_t named = 0;

	add_number(list, "services", 1);
	if (service_is(spec, "NodePort")) {
		add_number(list, "services.nodeports", (int64_t)value_count(ports));
	} else if (service_is(spec, "LoadBalancer")) {
		add_number(list, "services.loadbalancers", 1);
		for (EACH(i, ports))
			named += value_integer(value_get(value_at(ports, i), "nodePort")) != 0;
		add_number(list, "services.nodeports",
			   allocate == NULL || value_true(allocate) ? (int64_t)value_count(ports)
								    : named);
	}
}

static void add_storage(struct amounts *list, const char *class_name, const struct quantity *size)
{
	const char *of_class = arena_printf(list->arena, "%s" STORAGE_OF_CLASS, class_name);

	quantity_add(amounts_need(list, BYTES_STR("requests.storage")), size);
	if (class_name[0] != '\0')
		quantity_add(amounts_need(list, BYTES_STR(of_class)), size);
}

static void claim_usage(struct amounts *list, const struct value *claim)
{
	const struct value *storage = value_path(claim, "spec.resources.requests.storage"),
			   *class_name = value_path(claim, "spec.storageClassName");
	const struct value *annotation =
		metadata_annotation(claim, "volume.beta.kubernetes.io/storage-class");
	struct quantity q = amount(storage),
			allocated = amount(value_path(claim, "status.allocatedResources.storage"));
	const char *name = value_cstr(list->arena, annotation != NULL ? annotation : class_name);

	add_number(list, "persistentvolumeclaims", 1);
	if (name[0] != '\0')
		add_number(list,
			   arena_printf(list->arena,
					"%s.storageclass.storage.k8s.io/persistentvolumeclaims",
					name),
			   1);
	if (storage == NULL)
		return;
	/* A request may be lowered again while the volume is being expanded (KEP-1790). */
	if (quantity_cmp(&allocated, &q) > 0)
		q = allocated;
	add_storage(list, name, &q);
}

/* ---- snapshots ---- */

bool quota_is_replicated_volume(const char *group, const char *resource)
{
	return strcmp(group, "tripod.io") == 0 && strcmp(resource, "replicatedvolumes") == 0;
}

/* A deleted one may wait for a lost node for any time, which its namespace cannot help. */
static void snapshot_usage(struct amounts *list, const struct value *record)
{
	const struct quantity size = quantity_from_int(
		value_integer(value_path(record, "spec.bytes")), QUANTITY_BINARY_SI);
	const struct value *class_name = metadata_annotation(record, SNAPSHOT_STORAGE_CLASS_NOTE);

	if (!metadata_is_deleting(record))
		add_storage(list, value_cstr(list->arena, class_name), &size);
}

/* ---- devices ---- */

bool quota_is_device_claim(const char *group, const char *resource)
{
	return strcmp(group, DEVICE_GROUP) == 0 && strcmp(resource, "resourceclaims") == 0;
}

/* Counts the worst case: for each class its largest alternative, and for "all" a full claim. */
static void device_request_usage(struct amounts *list, const struct value *request)
{
	const struct value *alternatives = value_get(request, "firstAvailable");
	size_t count = value_count(alternatives);
	struct value most = value_object();
	struct arena *a = list->arena;

	for (size_t i = 0; i < max(count, (size_t)1); i++) {
		const struct value *one =
			count > 0 ? value_at(alternatives, i) : value_get(request, "exactly");
		const char *name = arena_printf(a, "%s" DEVICES_OF_CLASS,
						value_get_cstr(a, one, "deviceClassName"));
		int64_t devices = value_is(value_get(one, "allocationMode"), "All")
					  ? DEVICE_CLAIM_RESULTS_MAX
					  : value_integer(value_get(one, "count"));

		value_set(a, &most, name,
			  value_int(max(devices, value_integer(value_get(&most, name)))));
	}
	for (EACH(i, &most))
		add_number(list, value_member_at(&most, i)->key,
			   value_member_at(&most, i)->value.integer);
}

static void device_claim_usage(struct amounts *list, const struct value *claim)
{
	const struct value *requests = value_path(claim, "spec.devices.requests");

	for (EACH(i, requests))
		device_request_usage(list, value_at(requests, i));
}

/* Anyone can set owner and annotation. The name makes sure that a pod pays for one claim only. */
static bool is_paid_by(struct arena *a, const struct value *claim, const struct value *pod)
{
	const struct value *named =
		value_path(pod, "status.extendedResourceClaimStatus.resourceClaimName");

	return value_is(metadata_annotation(claim, DEVICE_CLAIM_EXTENDED), "true") &&
	       device_claim_is_owned(claim, metadata_uid_bytes(pod)) &&
	       bytes_eq_str(metadata_name_bytes(claim),
			    named != NULL ? value_cstr(a, named)
					  : device_claim_extended_name(a, metadata_name(a, pod),
								       metadata_uid(a, pod)));
}

void quota_extended_usage(struct amounts *list, const struct value *claim,
			  const struct value *names, const struct value *pod, int64_t now_s)
{
	struct arena *a = list->arena;
	struct amounts paid = { .arena = a }, extended = { .arena = a };

	if (is_paid_by(a, claim, pod))
		pod_usage(&paid, pod, now_s);
	for (size_t i = 0; i < list->count; i++) {
		struct bytes name = list->items[i].name;
		int64_t devices = quantity_value(&list->items[i].quantity);

		if (!text_ends_with(name, DEVICES_OF_CLASS))
			continue;
		name.len -= strlen(DEVICES_OF_CLASS);
		add_number(&extended,
			   arena_printf(a, "requests." DEVICE_CLASS_RESOURCE "%s",
					arena_text(a, name)),
			   devices);
		if (value_get_key(names, name) != NULL)
			add_number(&extended,
				   arena_printf(a, "requests.%s",
						value_cstr(a, value_get_key(names, name))),
				   devices);
	}
	quota_add_increase(list, &extended, &paid);
}

/* ---- all kinds ---- */

static const char *count_name(struct arena *a, const char *group, const char *resource)
{
	return arena_printf(a, "count/%s%s%s", resource, group[0] != '\0' ? "." : "", group);
}

void quota_usage(struct amounts *list, const char *group, const char *resource,
		 const struct value *object, int64_t now_s)
{
	static const char *const counted[] = { "configmaps", "secrets", "replicationcontrollers",
					       "resourcequotas" };

	if (quota_is_replicated_volume(group, resource)) {
		snapshot_usage(list, object);
		return;
	}
	add_number(list, count_name(list->arena, group, resource), 1);
	if (is_core(group, resource, "pods"))
		pod_usage(list, object, now_s);
	else if (is_core(group, resource, "services"))
		service_usage(list, object);
	else if (is_core(group, resource, "persistentvolumeclaims"))
		claim_usage(list, object);
	else if (quota_is_device_claim(group, resource))
		device_claim_usage(list, object);
	for (size_t i = 0; i < ARRAY_SIZE(counted); i++) {
		if (is_core(group, resource, counted[i]))
			add_number(list, counted[i], 1);
	}
}

bool quota_reads_objects(const char *group, const char *resource)
{
	return is_core(group, resource, "pods") || quota_is_device_claim(group, resource) ||
	       quota_is_replicated_volume(group, resource) ||
	       is_core(group, resource, "services") ||
	       is_core(group, resource, "persistentvolumeclaims");
}

static bool is_storage(struct bytes name)
{
	return bytes_eq_str(name, "requests.storage") || text_ends_with(name, STORAGE_OF_CLASS);
}

static bool is_of_claims(struct bytes name)
{
	return is_storage(name) || bytes_eq_str(name, "persistentvolumeclaims") ||
	       text_ends_with(name, ".storageclass.storage.k8s.io/persistentvolumeclaims");
}

bool quota_name_concerns(struct bytes name, const char *group, const char *resource)
{
	scoped_buf count = { 0 };

	if (quota_is_replicated_volume(group, resource))
		return is_storage(name);
	buf_printf(&count, "count/%s%s%s", resource, group[0] != '\0' ? "." : "", group);
	if (bytes_eq(name, buf_bytes(&count)))
		return true;
	if (is_core(group, resource, "persistentvolumeclaims"))
		return is_of_claims(name);
	if (quota_is_device_claim(group, resource))
		return text_ends_with(name, DEVICES_OF_CLASS) ||
		       (bytes_has_prefix(name, BYTES_STR("requests.")) &&
			memchr(name.data, '/', name.len) != NULL);
	if (is_core(group, resource, "services"))
		return bytes_eq_str(name, "services") ||
		       bytes_has_prefix(name, BYTES_STR("services."));
	if (is_core(group, resource, "pods"))
		return !is_of_claims(name) &&
		       (bytes_eq_str(name, "pods") || resource_is_standard_container(name) ||
			bytes_has_prefix(name, BYTES_STR("requests.")) ||
			bytes_has_prefix(name, BYTES_STR("limits.")));
	return group[0] == '\0' && bytes_eq_str(name, resource);
}

/* ---- scopes ---- */

static bool crosses_namespaces(const struct value *affinity)
{
	static const char *const kinds[] = { "podAffinity", "podAntiAffinity" };

	for (size_t k = 0; k < ARRAY_SIZE(kinds); k++) {
		const struct value *required =
			value_get(value_get(affinity, kinds[k]),
				  "requiredDuringSchedulingIgnoredDuringExecution");
		const struct value *preferred =
			value_get(value_get(affinity, kinds[k]),
				  "preferredDuringSchedulingIgnoredDuringExecution");

		for (EACH(i, required)) {
			const struct value *term = value_at(required, i);

			if (value_count(value_get(term, "namespaces")) > 0 ||
			    value_get(term, "namespaceSelector") != NULL)
				return true;
		}
		for (EACH(i, preferred)) {
			const struct value *term =
				value_get(value_at(preferred, i), "podAffinityTerm");

			if (value_count(value_get(term, "namespaces")) > 0 ||
			    value_get(term, "namespaceSelector") != NULL)
				return true;
		}
	}
	return false;
}

static bool priority_fits(const struct value *spec, const struct value *op,
			  const struct value *values)
{
	const struct value *class_name = value_get(spec, "priorityClassName");
	bool listed = value_list_has(values, value_bytes(class_name));

	if (op == NULL || value_is(op, "Exists"))
		return !value_empty(class_name);
	if (value_is(op, "DoesNotExist"))
		return value_empty(class_name);
	if (value_is(op, "In"))
		return !value_empty(class_name) && listed;
	return !listed;
}

static bool has_deadline(const struct value *pod)
{
	return value_path(pod, "spec.activeDeadlineSeconds") != NULL;
}

bool quota_counts_update(const char *group, const char *resource, const struct value *old,
			 const struct value *object)
{
	/* activeDeadlineSeconds moves a pod between the scopes Terminating and NotTerminating. */
	if (is_core(group, resource, "pods"))
		return has_deadline(old) != has_deadline(object);
	return is_core(group, resource, "services") ||
	       is_core(group, resource, "persistentvolumeclaims");
}

static bool pod_fits(struct arena *a, const struct value *pod, const struct value *scope,
		     const struct value *op, const struct value *values)
{
	const struct value *spec = value_get(pod, "spec");
	bool ends = has_deadline(pod);

	if (value_is(scope, "Terminating"))
		return ends;
	if (value_is(scope, "NotTerminating"))
		return !ends;
	if (value_is(scope, "BestEffort"))
		return strcmp(pod_qos_class(a, spec), "BestEffort") == 0;
	if (value_is(scope, "NotBestEffort"))
		return strcmp(pod_qos_class(a, spec), "BestEffort") != 0;
	if (value_is(scope, "PriorityClass"))
		return priority_fits(spec, op, values);
	if (value_is(scope, "CrossNamespacePodAffinity"))
		return crosses_namespaces(value_get(spec, "affinity"));
	return false;
}

#define TARGET_CLASS "status.modifyVolumeStatus.targetVolumeAttributesClassName"

/* The requested class, the current class or the target of a change must match. */
static bool claim_fits(const struct value *claim, const struct value *scope, const struct value *op,
		       const struct value *values)
{
	static const char *const places[] = { "spec.volumeAttributesClassName",
					      "status.currentVolumeAttributesClassName",
					      TARGET_CLASS };
	bool in = value_is(op, "In"), named = false;

	if (!value_is(scope, "VolumeAttributesClass"))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
		const struct value *class_name = value_path(claim, places[i]);

		if (value_empty(class_name))
			continue;
		named = true;
		if ((in || value_is(op, "NotIn")) &&
		    value_list_has(values, value_bytes(class_name)) == in)
			return true;
	}
	if (op == NULL || value_is(op, "Exists"))
		return named;
	return !in && !named;
}

static bool scope_fits(struct arena *a, const char *group, const char *resource,
		       const struct value *object, const struct value *scope,
		       const struct value *op, const struct value *values)
{
	if (is_core(group, resource, "pods"))
		return pod_fits(a, object, scope, op, values);
	if (is_core(group, resource, "persistentvolumeclaims"))
		return claim_fits(object, scope, op, values);
	return false;
}

const struct value *quota_without_repeats(struct arena *a, const struct value *quota_spec)
{
	struct value scopes = value_list(), selector = value_object(), seen = value_object();
	struct value *spec = ARENA_NEW(a, struct value);

	VALUE_FOR(scope, value_get(quota_spec, "scopes")) {
		if (text_once(a, &seen, value_bytes(scope)))
			value_append(a, &scopes, *scope);
	}
	/* Scopes that pass over the whole pod allow only the operator Exists. */
	VALUE_FOR(one, value_path(quota_spec, "scopeSelector.matchExpressions")) {
		if (!value_is(value_get(one, "operator"), "Exists") ||
		    text_once(a, &seen, value_get_bytes(one, "scopeName")))
			value_append(a, value_need_list(a, &selector, "matchExpressions"), *one);
	}
	*spec = value_object();
	value_take(a, spec, quota_spec, "hard");
	value_set(a, spec, "scopes", scopes);
	value_set(a, spec, "scopeSelector", selector);
	return spec;
}

bool quota_matches(struct arena *a, const struct value *quota_spec, const char *group,
		   const char *resource, const struct value *object)
{
	const struct value *scopes = value_get(quota_spec, "scopes"),
			   *selectors = value_path(quota_spec, "scopeSelector.matchExpressions");

	for (EACH(i, scopes)) {
		if (!scope_fits(a, group, resource, object, value_at(scopes, i), NULL, NULL))
			return false;
	}
	for (EACH(i, selectors)) {
		const struct value *one = value_at(selectors, i);

		if (!scope_fits(a, group, resource, object, value_get(one, "scopeName"),
				value_get(one, "operator"), value_get(one, "values")))
			return false;
	}
	return true;
}

/* ---- resources that a pod must specify ---- */

/* As in Kubernetes, a quota for one of these resources requires that all containers specify it. */
static const char *const demanded[] = { "cpu",    "limits.cpu",   "limits.memory",
					"memory", "requests.cpu", "requests.memory" };

static bool container_says(const struct value *container, const char *name)
{
	bool limits = strncmp(name, "limits.", 7) == 0;
	const char *dot = strchr(name, '.');
	const struct value *map =
		value_get(value_get(container, "resources"), limits ? "limits" : "requests");

	return value_get(map, dot != NULL ? dot + 1 : name) != NULL;
}

static const char *silent_containers(struct arena *a, const struct value *pod, const char *name)
{
	static const char *const lists[] = { "containers", "initContainers" };
	const struct value *spec = value_get(pod, "spec");
	size_t most = value_count(value_get(spec, lists[0])) +
		      value_count(value_get(spec, lists[1])),
	       count = 0;
	const char **names = arena_alloc(a, (most + 1) * sizeof(*names));
	scoped_buf text = { 0 };

	for (size_t list = 0; list < ARRAY_SIZE(lists); list++) {
		const struct value *containers = value_get(spec, lists[list]);

		for (EACH(i, containers)) {
			if (!container_says(value_at(containers, i), name))
				names[count++] = value_get_cstr(a, value_at(containers, i), "name");
		}
	}
	qsort(names, count, sizeof(*names), text_compare);
	for (size_t i = 0; i < count; i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "", names[i]);
	return count > 0 ? arena_dup(a, text.data, text.len) : NULL;
}

const char *quota_missing(struct arena *a, const struct value *hard, const struct value *pod)
{
	const char *text = NULL;

	/* Then the quota counts these instead of the containers' resources. */
	if (value_count(value_path(pod, "spec.resources.requests")) > 0 ||
	    value_count(value_path(pod, "spec.resources.limits")) > 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(demanded); i++) {
		const char *containers = value_get(hard, demanded[i]) != NULL
						 ? silent_containers(a, pod, demanded[i])
						 : NULL;

		if (containers != NULL)
			text = arena_printf(a, "%s%s%s for: %s", text != NULL ? text : "",
					    text != NULL ? "; " : "", demanded[i], containers);
	}
	return text;
}
