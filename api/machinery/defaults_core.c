/* SPDX-License-Identifier: Apache-2.0 */
/* step: defaults of the core group that depend on other fields. Functions are named after
 * Kubernetes' messages. */
#include <ctype.h>
#include <stdio.h>

#include "api/machinery/defaults.h"
#include "api/machinery/quantity.h"

#define REPOSITORY_BYTES_MAX 255

static void set_if_empty(const struct defaults *d, struct value *v, const char *key,
			 const char *text)
{
	if (value_empty(value_get(v, key)))
		value_set_str(d->arena, v, key, text);
}

static bool is_lower_or_digit(uint8_t c)
{
	return islower(c) || isdigit(c);
}

/* Runs of lower-case letters and digits, separated by one of "/._", by "__", or by dashes. */
static bool is_repository_path(struct bytes path)
{
	size_t gap = 0; /* Bytes since the last letter or digit. */

	for (size_t i = 0; i < path.len; i++) {
		uint8_t c = path.data[i];

		if (is_lower_or_digit(c)) {
			gap = 0;
			continue;
		}
		gap++;
		if (i == 0 || (c != '/' && c != '.' && c != '_' && c != '-'))
			return false;
		if (gap > 1 && (c != path.data[i - 1] || !(c == '-' || (c == '_' && gap == 2))))
			return false;
	}
	return path.len > 0 && gap == 0;
}

static bool is_registry(struct bytes host)
{
	const uint8_t *colon = memchr(host.data, ':', host.len);
	size_t name_len = colon == NULL ? host.len : (size_t)(colon - host.data);

	if (name_len == 0 || name_len + 1 == host.len)
		return false;
	if (host.data[0] == '[')
		return true;
	for (size_t i = 0; i < name_len; i++) {
		if (!isalnum(host.data[i]) &&
		    (i == 0 || (host.data[i] != '.' && host.data[i] != '-')))
			return false;
	}
	for (size_t i = name_len + 1; i < host.len; i++) {
		if (!isdigit(host.data[i]))
			return false;
	}
	return true;
}

/* The name of an image without tag and digest. */
static bool is_repository(struct bytes name)
{
	const uint8_t *slash = memchr(name.data, '/', name.len);
	size_t host_len = slash == NULL ? 0 : (size_t)(slash - name.data);
	size_t implied_len = slash == NULL ? strlen("library/") : 0;

	if (is_registry(BYTES(name.data, host_len)))
		name = BYTES(slash + 1, name.len - host_len - 1);
	return implied_len + name.len <= REPOSITORY_BYTES_MAX && is_repository_path(name);
}

/* Always for the tag "latest", also if it is implied; IfNotPresent for other tags, for digests, and
 * for invalid names, such as placeholders that a webhook replaces. */
static const char *default_pull_policy(struct bytes image)
{
	const uint8_t *at = image.len == 0 ? NULL : memchr(image.data, '@', image.len);
	size_t name_end = at == NULL ? image.len : (size_t)(at - image.data);
	size_t colon = name_end;
	bool is_latest = at == NULL && image.len > 0;

	while (colon > 0 && image.data[colon - 1] != ':' && image.data[colon - 1] != '/')
		colon--;
	if (colon > 0 && image.data[colon - 1] == ':') {
		is_latest = bytes_eq_str(BYTES(image.data + colon, name_end - colon), "latest");
		name_end = colon - 1;
	}
	return is_latest && is_repository(BYTES(image.data, name_end)) ? "Always" : "IfNotPresent";
}

void defaults_core_v1_container(const struct defaults *d, struct value *v)
{
	if (value_empty(value_get(v, "imagePullPolicy")))
		value_set_str(d->arena, v, "imagePullPolicy",
			      default_pull_policy(value_get_bytes(v, "image")));
}

void defaults_core_v1_ephemeral_container_common(const struct defaults *d, struct value *v)
{
	defaults_core_v1_container(d, v);
}

void defaults_core_v1_image_volume_source(const struct defaults *d, struct value *v)
{
	set_if_empty(d, v, "pullPolicy", default_pull_policy(value_get_bytes(v, "reference")));
}

void defaults_core_v1_volume(const struct defaults *d, struct value *v)
{
	for (uint32_t i = 0; i < value_member_count(v); i++)
		if (!bytes_eq_str(member_key(value_member_at(v, i)), "name"))
			return;
	value_set(d->arena, v, "emptyDir", value_object());
}

/* Adds the members of `from` that `to` lacks. */
static void fill_map(const struct defaults *d, struct value *to, const struct value *from)
{
	for (uint32_t i = 0; i < value_member_count(from); i++)
		if (value_get_key(to, member_key(value_member_at(from, i))) == NULL)
			value_set_key(d->arena, to, member_key(value_member_at(from, i)),
				      value_member_at(from, i)->value);
}

static void requests_from_limits(const struct defaults *d, struct value *containers)
{
	for (uint32_t i = 0; i < value_item_count(containers); i++) {
		struct value *resources = value_get(value_item(containers, i), "resources");
		struct value *limits = value_get(resources, "limits");

		if (value_count(limits) > 0)
			fill_map(d, value_need_object(d->arena, resources, "requests"),
				 value_get(resources, "limits"));
	}
}

static bool is_hugepages(struct bytes key)
{
	return bytes_has_prefix(key, BYTES_STR("hugepages-"));
}

static struct quantity resource_of(const struct value *container, const char *list,
				   struct bytes key)
{
	const struct value *v =
		value_get_key(value_get(value_get(container, "resources"), list), key);
	struct quantity q = { 0 };

	if (v != NULL)
		err_free(quantity_parse(value_bytes(v), &q));
	return q;
}

/* The resources that a pod needs at a time. Containers run together; init containers run one after
 * another, alongside the sidecars that were started before them. */
static struct quantity aggregate_resource(const struct value *spec, const char *list,
					  struct bytes key)
{
	const struct value *containers = value_get(spec, "containers");
	const struct value *init = value_get(spec, "initContainers");
	struct quantity sum = { 0 };
	struct quantity sidecars = { 0 };
	struct quantity peak = { 0 };

	for (uint32_t i = 0; i < value_item_count(containers); i++) {
		struct quantity q = resource_of(value_item(containers, i), list, key);

		quantity_add(&sum, &q);
	}
	for (uint32_t i = 0; i < value_item_count(init); i++) {
		struct quantity q = resource_of(value_item(init, i), list, key);

		if (value_is(value_get(value_item(init, i), "restartPolicy"), "Always")) {
			quantity_add(&sum, &q);
			quantity_add(&sidecars, &q);
			q = sidecars;
		} else {
			quantity_add(&q, &sidecars);
		}
		if (quantity_cmp(&q, &peak) > 0)
			peak = q;
	}
	return quantity_cmp(&peak, &sum) > 0 ? peak : sum;
}

static void set_quantity(const struct defaults *d, struct value *map, struct bytes key,
			 const struct quantity *q)
{
	char text[QUANTITY_TEXT_MAX];

	value_set_key(d->arena, map, key,
		      value_str(arena_strndup(d->arena, text, quantity_format(q, text))));
}

/* For each resource that a container specifies in `list`, adds the total to `into`, unless that or
 * `other` has it. */
static void aggregate_missing(const struct defaults *d, struct value *spec, const char *list,
			      bool hugepages, const struct value *other, struct value *into)
{
	static const char *const groups[] = { "containers", "initContainers" };

	for (size_t g = 0; g < ARRAY_SIZE(groups); g++) {
		const struct value *containers = value_get(spec, groups[g]);

		for (uint32_t i = 0; i < value_item_count(containers); i++) {
			const struct value *named =
				value_get(value_get(value_item(containers, i), "resources"), list);

			for (uint32_t j = 0; j < value_member_count(named); j++) {
				struct bytes key = member_key(value_member_at(named, j));
				bool fits = hugepages ? is_hugepages(key)
						      : bytes_eq_str(key, "cpu") ||
								bytes_eq_str(key, "memory");
				struct quantity q;

				if (!fits || value_get_key(into, key) != NULL ||
				    value_get_key(other, key) != NULL)
					continue;
				q = aggregate_resource(spec, list, key);
				set_quantity(d, into, key, &q);
			}
		}
	}
}

static bool all_have_limit(const struct value *containers, struct bytes key)
{
	VALUE_FOR(container, containers) {
		if (value_get_key(value_path(container, "resources.limits"), key) == NULL)
			return false;
	}
	return true;
}

/* If every container has a limit, the pod gets their total, or its request if that is larger. */
static void limit_from_containers(const struct defaults *d, struct value *spec, struct bytes key)
{
	struct value *resources = value_get(spec, "resources");
	struct quantity request, total;
	scoped_err struct err *e = quantity_parse(
		value_bytes(value_get_key(value_get(resources, "requests"), key)), &request);

	if (e != NULL || value_get_key(value_get(resources, "limits"), key) != NULL ||
	    !all_have_limit(value_get(spec, "containers"), key) ||
	    !all_have_limit(value_get(spec, "initContainers"), key))
		return;
	total = aggregate_resource(spec, "limits", key);
	set_quantity(d, value_need_object(d->arena, resources, "limits"), key,
		     quantity_cmp(&request, &total) > 0 ? &request : &total);
}

void defaults_pod_resources(const struct defaults *d, struct value *spec)
{
	struct value *resources = value_get(spec, "resources");
	struct value limits = value_object();
	struct value requests = value_object();
	const struct value *own_limits = value_get(resources, "limits");
	const struct value *own_requests = value_get(resources, "requests");

	if (value_count(own_limits) == 0 && value_count(own_requests) == 0)
		return;
	if (own_limits != NULL)
		limits = value_copy(d->arena, own_limits);
	aggregate_missing(d, spec, "limits", true, own_requests, &limits);
	if (limits.len > 0)
		value_set(d->arena, resources, "limits", limits);
	own_requests = value_get(resources, "requests");
	if (own_requests != NULL)
		requests = value_copy(d->arena, own_requests);
	aggregate_missing(d, spec, "requests", false, NULL, &requests);
	for (uint32_t i = 0; i < value_member_count(&limits); i++) {
		struct bytes key = member_key(value_member_at(&limits, i));
		bool supported = is_hugepages(key) || bytes_eq_str(key, "cpu") ||
				 bytes_eq_str(key, "memory");

		if (supported && value_get_key(&requests, key) == NULL)
			value_set_key(d->arena, &requests, key, value_member_at(&limits, i)->value);
	}
	if (requests.len > 0)
		value_set(d->arena, resources, "requests", requests);
	for (uint32_t i = 0; i < value_member_count(&requests); i++)
		limit_from_containers(d, spec, member_key(value_member_at(&requests, i)));
}

/* serviceAccount is the deprecated alias of serviceAccountName (conversion of PodSpec): it is read
 * if the new field is not set, and always written. */
void defaults_core_v1_pod_spec(const struct defaults *d, struct value *v)
{
	const struct value *name = value_get(v, "serviceAccountName");
	const struct value *alias = value_get(v, "serviceAccount");

	if (!value_empty(name))
		value_set(d->arena, v, "serviceAccount", *name);
	else if (!value_empty(alias))
		value_set(d->arena, v, "serviceAccountName", *alias);
}

static void default_host_ports(const struct defaults *d, struct value *containers)
{
	for (uint32_t i = 0; i < value_item_count(containers); i++) {
		struct value *ports = value_get(value_item(containers, i), "ports");

		for (uint32_t j = 0; j < value_item_count(ports); j++) {
			struct value *port = value_item(ports, j);

			if (value_empty(value_get(port, "hostPort")) &&
			    value_get(port, "containerPort") != NULL)
				value_set(d->arena, port, "hostPort",
					  *value_get(port, "containerPort"));
		}
	}
}

void defaults_core_v1_pod(const struct defaults *d, struct value *v)
{
	struct value *spec = value_need_object(d->arena, v, "spec");

	requests_from_limits(d, value_get(spec, "containers"));
	requests_from_limits(d, value_get(spec, "initContainers"));
	if (value_get(spec, "enableServiceLinks") == NULL)
		value_set(d->arena, spec, "enableServiceLinks", value_bool(true));
	if (value_true(value_get(spec, "hostNetwork"))) {
		default_host_ports(d, value_get(spec, "containers"));
		default_host_ports(d, value_get(spec, "initContainers"));
	}
}

void defaults_core_v1_replication_controller(const struct defaults *d, struct value *v)
{
	const struct value *labels = value_path(v, "spec.template.metadata.labels");
	struct value *meta;

	if (value_count(labels) == 0)
		return;
	if (value_count(value_path(v, "spec.selector")) == 0)
		value_set(d->arena, value_get(v, "spec"), "selector", value_copy(d->arena, labels));
	meta = value_need_object(d->arena, v, "metadata");
	if (value_count(value_get(meta, "labels")) == 0)
		value_set(d->arena, meta, "labels",
			  value_copy(d->arena, value_path(v, "spec.template.metadata.labels")));
}

static void service_ports(const struct defaults *d, struct value *ports)
{
	for (uint32_t i = 0; i < value_item_count(ports); i++) {
		struct value *port = value_item(ports, i);
		const struct value *number = value_get(port, "port");

		if (value_empty(value_get(port, "targetPort")))
			value_set(d->arena, port, "targetPort",
				  number == NULL ? value_int(0) : *number);
	}
}

static void session_affinity(const struct defaults *d, struct value *spec)
{
	struct value *client;

	set_if_empty(d, spec, "sessionAffinity", "None");
	if (value_is(value_get(spec, "sessionAffinity"), "None"))
		value_remove(spec, "sessionAffinityConfig");
	if (!value_is(value_get(spec, "sessionAffinity"), "ClientIP"))
		return;
	client = value_path(spec, "sessionAffinityConfig.clientIP");
	if (client != NULL && value_get(client, "timeoutSeconds") != NULL)
		return;
	client = value_need_object(
		d->arena, value_need_object(d->arena, spec, "sessionAffinityConfig"), "clientIP");
	value_set(d->arena, client, "timeoutSeconds", value_int(10800));
}

void defaults_core_v1_service(const struct defaults *d, struct value *v)
{
	struct value *spec = value_need_object(d->arena, v, "spec");
	struct value *ingress = value_path(v, "status.loadBalancer.ingress");
	bool balanced;
	bool cluster;
	bool node;

	session_affinity(d, spec);
	set_if_empty(d, spec, "type", "ClusterIP");
	balanced = value_is(value_get(spec, "type"), "LoadBalancer");
	cluster = value_is(value_get(spec, "type"), "ClusterIP");
	node = value_is(value_get(spec, "type"), "NodePort");
	service_ports(d, value_get(spec, "ports"));
	if (balanced || node || (cluster && value_count(value_get(spec, "externalIPs")) > 0))
		set_if_empty(d, spec, "externalTrafficPolicy", "Cluster");
	if ((balanced || node || cluster) && value_get(spec, "internalTrafficPolicy") == NULL)
		value_set_str(d->arena, spec, "internalTrafficPolicy", "Cluster");
	if (balanced && value_get(spec, "allocateLoadBalancerNodePorts") == NULL)
		value_set(d->arena, spec, "allocateLoadBalancerNodePorts", value_bool(true));
	for (uint32_t i = 0; balanced && i < value_item_count(ingress); i++) {
		struct value *one = value_item(ingress, i);

		if (!value_empty(value_get(one, "ip")) && value_get(one, "ipMode") == NULL)
			value_set_str(d->arena, one, "ipMode", "VIP");
	}
}

void defaults_core_v1_namespace(const struct defaults *d, struct value *v)
{
	const struct value *name = value_path(v, "metadata.name");

	if (!value_empty(name))
		value_set(d->arena, value_need_object(d->arena, value_get(v, "metadata"), "labels"),
			  "kubernetes.io/metadata.name",
			  value_copy(d->arena, value_path(v, "metadata.name")));
}

void defaults_core_v1_node_status(const struct defaults *d, struct value *v)
{
	const struct value *capacity = value_get(v, "capacity");

	if (capacity != NULL && value_get(v, "allocatable") == NULL)
		value_set(d->arena, v, "allocatable", value_copy(d->arena, capacity));
}

/* Not options of PersistentVolumeSpec, because they do not apply to the inline volume of a
 * VolumeAttachment. */
void defaults_core_v1_persistent_volume(const struct defaults *d, struct value *v)
{
	struct value *spec = value_need_object(d->arena, v, "spec");

	set_if_empty(d, spec, "persistentVolumeReclaimPolicy", "Retain");
	if (value_get(spec, "volumeMode") == NULL)
		value_set_str(d->arena, spec, "volumeMode", "Filesystem");
}

void defaults_core_v1_limit_range_item(const struct defaults *d, struct value *v)
{
	static const char *const pairs[][2] = { { "default", "max" },
						{ "defaultRequest", "default" },
						{ "defaultRequest", "min" } };

	if (!value_is(value_get(v, "type"), "Container"))
		return;
	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
		value_need_object(d->arena, v, pairs[i][0]);
		fill_map(d, value_get(v, pairs[i][0]), value_get(v, pairs[i][1]));
	}
}

/* The single address and the list of addresses must agree (conversions of NodeSpec and PodStatus).
 * The single one is older and has precedence, for clients that know only that. */
static void sync_first_item(const struct defaults *d, struct value *v, const char *one,
			    const char *all, const char *member)
{
	const struct value *single = value_get(v, one);
	struct value *list = value_get(v, all);
	const struct value *first = value_at(list, 0);
	struct value item = value_object();

	if (member != NULL)
		first = value_get(first, member);
	if (value_empty(single)) {
		if (!value_empty(first))
			value_set(d->arena, v, one, *first);
		return;
	}
	if (!value_empty(first) && bytes_eq(value_bytes(first), value_bytes(single)))
		return;
	if (member != NULL)
		value_set(d->arena, &item, member, *single);
	else
		item = *single;
	value_remove(v, all);
	value_append(d->arena, value_need_list(d->arena, v, all), item);
}

void defaults_core_v1_node_spec(const struct defaults *d, struct value *v)
{
	sync_first_item(d, v, "podCIDR", "podCIDRs", NULL);
}

void defaults_core_v1_pod_status(const struct defaults *d, struct value *v)
{
	sync_first_item(d, v, "podIP", "podIPs", "ip");
}

/* stringData is write-only: it is merged into data and removed (conversion of Secret). */
void defaults_core_v1_secret(const struct defaults *d, struct value *v)
{
	const struct value *texts = value_get(v, "stringData");
	struct value *data;

	if (texts == NULL)
		return;
	if (value_count(texts) > 0) {
		/* The strings stay valid, although growing data may move the members. */
		struct value copy = *texts;

		data = value_need_object(d->arena, v, "data");
		for (size_t i = 0; i < value_member_count(&copy); i++) {
			struct value bytes = value_member_at(&copy, i)->value;

			bytes.type = VALUE_BYTES;
			value_set_key(d->arena, data, member_key(value_member_at(&copy, i)), bytes);
		}
	}
	value_remove(v, "stringData");
}
