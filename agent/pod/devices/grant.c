/* SPDX-License-Identifier: Apache-2.0 */
/* step: a container's part of what its pod holds, and the health of it. [fields: unchecked] */
#include "agent/pod/devices/devices_impl.h"

static bool is_for(const struct value *item, const struct value *container)
{
	return bytes_eq(value_get_bytes(item, "container"), value_get_bytes(container, "name"));
}

static void add_items(struct arena *a, const struct value *from, struct value *to)
{
	for (size_t i = 0; value_at(from, i) != NULL; i++)
		value_append(a, to, value_copy_deep(a, value_at(from, i)));
}

/* Of two plugins that set the same name, the first wins. */
static void add_members(struct arena *a, const struct value *from, struct value *to)
{
	for (size_t i = 0; i < value_member_count(from) && from->type == VALUE_OBJECT; i++) {
		const struct member *m = value_member_at(from, i);

		if (value_get_key(to, member_key(m)) == NULL)
			value_set(a, to, arena_text(a, member_key(m)),
				  value_copy_deep(a, &m->value));
	}
}

/* Plugins may also name CDI devices in annotations. Those of the pod do not count. */
static void add_annotated(struct arena *a, struct oci_grant *grant)
{
	for (size_t i = 0; i < value_member_count(&grant->annotations); i++) {
		const struct member *m = value_member_at(&grant->annotations, i);
		char *rest = arena_text(a, value_bytes(&m->value));

		while (rest != NULL && bytes_has_prefix(member_key(m), BYTES_STR("cdi.k8s.io/")))
			value_append(a, &grant->cdi_devices, value_str(strsep(&rest, ",")));
	}
}

void grant_devices(const struct holder *h, const struct value *pod, const struct value *container,
		   struct arena *a, struct container_grant *ret)
{
	const struct value *items = value_get(&h->record, "devices");
	struct claim_use *uses;
	const size_t use_count = requests_claim_uses(a, pod, container, &uses);

	ret->env = ret->oci.annotations = value_object();
	ret->mounts = ret->nodes = ret->oci.cdi_devices = value_list();
	VALUE_FOR(item, items) {
		const struct value *allocation = value_get(item, "allocation");

		if (!is_for(item, container))
			continue;
		add_members(a, value_get(allocation, "env"), &ret->env);
		add_members(a, value_get(allocation, "annotations"), &ret->oci.annotations);
		add_items(a, value_get(allocation, "mounts"), &ret->mounts);
		add_items(a, value_get(allocation, "nodes"), &ret->nodes);
		add_items(a, value_get(allocation, "cdi"), &ret->oci.cdi_devices);
	}
	add_annotated(a, &ret->oci);
	for (size_t i = 0; i < use_count; i++) {
		const struct value devices = claims_devices(h, a, &uses[i]);

		for (size_t k = 0; k < value_count(&devices); k++)
			add_items(a, value_get(value_at(&devices, k), "cdi"),
				  &ret->oci.cdi_devices);
	}
}

/* ---- allocatedResourcesStatus ---- */

/* Plugins that count memory give a container thousands of devices, too many for a status. */
#define STATUS_DEVICES_MAX 256

static struct value list_plugin_health(const struct holder *h, struct arena *a,
				       const struct value *item)
{
	const struct resource *r = resource_find(h->d, value_get_bytes(item, "resource"));
	const struct value *ids = value_get(item, "ids");
	struct value list = value_list();

	for (size_t i = 0; i < value_count(ids) && i < STATUS_DEVICES_MAX; i++) {
		const struct bytes id = value_bytes(value_at(ids, i));
		struct value *v = value_append(a, &list, value_object());

		value_set(a, v, "resourceID", value_text(id));
		if (r == NULL || r->state != RESOURCE_LISTED)
			value_set_str(a, v, "health", "Unknown");
		else
			value_set_str(a, v, "health",
				      resource_is_healthy(r, id) ? "Healthy" : "Unhealthy");
	}
	return list;
}

static struct value list_claim_health(const struct holder *h, struct arena *a,
				      const struct claim_use *use)
{
	const struct value devices = claims_devices(h, a, use);
	struct value list = value_list(), seen = value_list();

	for (size_t i = 0; i < value_count(&devices) && i < STATUS_DEVICES_MAX; i++) {
		const struct value *device = value_at(&devices, i);
		const char *driver = value_get_cstr(a, device, "driver");
		const char *key = arena_printf(a, "%s/%s", value_get_cstr(a, device, "pool"),
					       value_get_cstr(a, device, "name"));
		const char *id = value_cstr(a, value_at(value_get(device, "cdi"), 0));
		struct value *v;

		if (id[0] == '\0')
			id = arena_printf(a, "%s/%s", driver, key);
		if (value_list_has(&seen, BYTES_STR(id)))
			continue;
		value_append(a, &seen, value_str(id));
		v = value_append(a, &list, value_object());
		value_set_str(a, v, "resourceID", id);
		driver_health(h->d, driver, key, a, v);
	}
	return list;
}

static void add_status(struct arena *a, struct value *list, const char *name, struct value devices)
{
	struct value *status;

	if (value_count(&devices) == 0)
		return;
	status = value_append(a, list, value_object());
	value_set_str(a, status, "name", name);
	value_set(a, status, "resources", devices);
}

struct value grant_health(const struct holder *h, const struct value *pod,
			  const struct value *container, struct arena *a)
{
	struct value list = value_list();
	struct claim_use *uses;
	const size_t use_count = requests_claim_uses(a, pod, container, &uses);

	VALUE_FOR(item, value_get(&h->record, "devices")) {
		if (is_for(item, container) && value_get(item, "allocation") != NULL)
			add_status(a, &list, value_get_cstr(a, item, "resource"),
				   list_plugin_health(h, a, item));
	}
	for (size_t i = 0; i < use_count; i++)
		if (uses[i].status_name != NULL)
			add_status(a, &list, uses[i].status_name,
				   list_claim_health(h, a, &uses[i]));
	return list;
}
