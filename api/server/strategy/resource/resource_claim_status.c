/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: status of a ResourceClaim: the allocation made by a scheduler, its consumers, and the
 * device status reported by drivers (pkg/apis/resource/validation). An allocation is immutable and
 * can only be removed.
 */
#include "api/machinery/device_claims.h"
#include "api/server/strategy/resource/device_rules.h"
#include "api/server/strategy/core/pod_rules.h"
#include "base/ip.h"

#define RESERVED_MAX         256
#define RESULTS_MAX          32
#define CONFIGURATIONS_MAX   64
#define CONDITIONS_MAX       8
#define ADDRESSES_MAX        16
#define INTERFACE_NAME_MAX   256
#define HARDWARE_ADDRESS_MAX 128
#define DATA_MAX             10240

static const char *const device_parts[] = { "driver", "pool", "device", "shareID" };

/* Driver, pool, device and share as one key. */
static struct bytes device_id(struct arena *a, const struct value *v)
{
	const char *id = "";

	for (size_t i = 0; i < ARRAY_SIZE(device_parts); i++) {
		const struct value *part = value_get(v, device_parts[i]);

		if (part != NULL)
			id = arena_printf(a, "%s%s%s", id, i == 0 ? "" : "/", value_cstr(a, part));
	}
	return BYTES_STR(id);
}

static void check_share(struct field_errors *e, const struct field_path *p, const struct value *id)
{
	struct bytes text = value_bytes(id);
	bool good = text.len == 36;

	for (size_t i = 0; good && i < text.len; i++) {
		char c = ((const char *)text.data)[i];
		bool dash = i == 8 || i == 13 || i == 18 || i == 23;

		good = dash ? c == '-' : (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
	}
	if (id != NULL && !good)
		bad_value(e, p, id,
			  "uid must be in RFC 4122 normalized form, "
			  "`xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase hexadecimal "
			  "characters");
}

static void check_device_id(struct field_errors *e, const struct field_path *p,
			    const struct value *v)
{
	check_csi_driver_name(e, IN(p, "driver"), value_get_bytes(v, "driver"));
	check_pool_name(e, IN(p, "pool"), value_get(v, "pool"));
	check_text(e, IN(p, "device"), value_get_bytes(v, "device"), FORMAT_DNS1123_LABEL);
	check_share(e, IN(p, "shareID"), value_get(v, "shareID"));
}

/* ---- consumers ---- */

static void check_reserved(struct field_errors *e, const struct field_path *p,
			   const struct value *list)
{
	struct value seen = value_object();

	if (!check_count(e, p, list, RESERVED_MAX))
		return;
	for (EACH(i, list)) {
		check_required(e, AT(p, i), value_at(list, i), "resource");
		check_required(e, AT(p, i), value_at(list, i), "name");
		check_required(e, AT(p, i), value_at(list, i), "uid");
	}
	for (EACH(i, list)) {
		const struct value *uid = value_get(value_at(list, i), "uid");

		if (!text_once(e->arena, &seen, value_bytes(uid)))
			bad_duplicate(e, AT(p, i), uid);
	}
}

/* No consumers can be added once the claim is being deleted. */
static void check_new_consumers(struct field_errors *e, const struct field_path *p,
				const struct value *list, const struct value *old)
{
	for (EACH(i, list)) {
		const struct value *one = value_at(list, i);
		const struct value *before = list_find(old, "uid", value_get_bytes(one, "uid"));

		if (before != NULL && value_equal(e->arena, before, one))
			continue;
		bad_forbidden(e, p,
			      "new entries may not be added while `deallocationRequested` or "
			      "`deletionTimestamp` are set");
		return;
	}
}

/* ---- device status ---- */

static void check_interface_address(struct field_errors *e, const struct field_path *p,
				    struct bytes text)
{
	struct cidr parsed;
	const char *canonical;

	if (!cidr_parse_sloppy(text, &parsed)) {
		bad_text(e, p, text,
			 "must be an address with the length of its prefix, such as 192.0.2.1/24");
		return;
	}
	canonical = arena_cidr_text(e->arena, &parsed);
	if (!bytes_eq_str(text, canonical))
		bad_text(e, p, text, "must be in canonical form (\"%s\")", canonical);
}

static void check_network(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	const struct value *ips = value_get(v, "ips");
	struct value seen = value_object();

	check_too_long(e, p, v, "interfaceName", INTERFACE_NAME_MAX);
	check_too_long(e, p, v, "hardwareAddress", HARDWARE_ADDRESS_MAX);
	if (!check_count(e, IN(p, "ips"), ips, ADDRESSES_MAX))
		return;
	for (EACH(i, ips)) {
		check_interface_address(e, AT(IN(p, "ips"), i), value_bytes(value_at(ips, i)));
		if (!text_once(e->arena, &seen, value_bytes(value_at(ips, i))))
			bad_duplicate(e, AT(IN(p, "ips"), i), value_at(ips, i));
	}
}

static void check_data(struct field_errors *e, const struct field_path *p, const struct value *data)
{
	struct value parsed;
	struct err *bad;

	if (data == NULL || (data->type == VALUE_RAW && data->len == 0))
		return;
	if (value_bytes(data).len > DATA_MAX) {
		bad_too_long(e, p, DATA_MAX);
		return;
	}
	parsed = *data;
	bad = value_expand(e->arena, &parsed);
	if (parsed.type != VALUE_OBJECT)
		bad_text(e, p, BYTES_STR("<value omitted>"), "must be a valid JSON object");
	err_free(bad);
}

static void check_devices(struct field_errors *e, const struct field_path *p,
			  const struct value *list, const struct value *results)
{
	struct value allocated = value_object(), seen = value_object();

	for (EACH(i, results))
		text_once(e->arena, &allocated, device_id(e->arena, value_at(results, i)));
	for (EACH(i, list)) {
		const struct value *one = value_at(list, i),
				   *conditions = value_get(one, "conditions");
		struct bytes id = device_id(e->arena, one);

		check_device_id(e, AT(p, i), one);
		if (value_get_key(&allocated, id) == NULL)
			bad_text(e, AT(p, i), id, "must be an allocated device in the claim");
		if (check_count(e, IN(AT(p, i), "conditions"), conditions, CONDITIONS_MAX))
			check_conditions(e, IN(AT(p, i), "conditions"), conditions);
		check_data(e, IN(AT(p, i), "data"), value_get(one, "data"));
		check_network(e, IN(AT(p, i), "networkData"), value_get(one, "networkData"));
	}
	for (EACH(i, list)) {
		struct bytes id = device_id(e->arena, value_at(list, i));
		struct value text = value_str(arena_text(e->arena, id));

		if (!text_once(e->arena, &seen, id))
			bad_duplicate(e, AT(p, i), &text);
	}
}

/* ---- allocation ---- */

static void check_result(struct field_errors *e, const struct field_path *p, const struct value *v,
			 const struct value *requests)
{
	check_request_name(e, IN(p, "request"), value_get_bytes(v, "request"), requests);
	check_device_id(e, p, v);
	check_binding_conditions(e, p, v);
}

static void check_allocation(struct field_errors *e, const struct field_path *p,
			     const struct value *v, const struct value *requests)
{
	static const char *const sources[] = { "FromClaim", "FromClass", NULL };
	const struct value *devices = value_get(v, "devices"),
			   *results = value_get(devices, "results"),
			   *config = value_get(devices, "config");
	const struct field_path *at = IN(p, "devices");

	if (check_count(e, IN(at, "results"), results, RESULTS_MAX)) {
		for (EACH(i, results))
			check_result(e, AT(IN(at, "results"), i), value_at(results, i), requests);
	}
	if (check_count(e, IN(at, "config"), config, CONFIGURATIONS_MAX)) {
		for (EACH(i, config)) {
			const struct field_path *one = AT(IN(at, "config"), i);

			check_required_enum(e, one, value_at(config, i), "source", sources);
			check_request_names(e, IN(one, "requests"),
					    value_get(value_at(config, i), "requests"), requests);
			check_device_configuration(e, one, value_at(config, i));
		}
	}
	if (value_get(v, "nodeSelector") != NULL)
		check_node_selector(e, IN(p, "nodeSelector"), value_get(v, "nodeSelector"));
}

static bool is_allocated(const struct value *claim, const struct value *device)
{
	const struct value *results = value_path(claim, "status.allocation.devices.results");

	for (EACH(i, results)) {
		if (device_claim_same_device(value_at(results, i), device))
			return true;
	}
	return false;
}

void prepare_claim_status(struct api_request *r)
{
	struct value *status = value_get(&r->object, "status"), kept = value_list();
	const struct value *devices = value_get(status, "devices");

	if (devices == NULL || value_get(status, "allocation") != NULL)
		return;
	for (EACH(i, devices)) {
		if (!is_allocated(&r->old, value_at(devices, i)))
			value_append(r->a, &kept, *value_at(devices, i));
	}
	if (value_count(&kept) > 0)
		value_set(r->a, status, "devices", kept);
	else
		value_remove(status, "devices");
}

void validate_claim_status(const struct value *object, const struct value *old,
			   struct field_errors *e)
{
	const struct value *status = value_get(object, "status"),
			   *before = value_get(old, "status"),
			   *allocation = value_get(status, "allocation"),
			   *reserved = value_get(status, "reservedFor");
	const struct field_path *p = ROOT("status");

	check_object_meta_update(e, object, old);
	check_reserved(e, IN(p, "reservedFor"), reserved);
	check_devices(e, IN(p, "devices"), value_get(status, "devices"),
		      value_path(allocation, "devices.results"));
	if (value_count(reserved) > 0 && allocation == NULL)
		bad_forbidden(e, IN(p, "reservedFor"),
			      "may not be specified when `allocated` is not set");
	else if (!value_empty(value_path(object, "metadata.deletionTimestamp")))
		check_new_consumers(e, IN(p, "reservedFor"), reserved,
				    value_get(before, "reservedFor"));
	if (allocation != NULL && value_get(before, "allocation") != NULL)
		check_immutable_object(e, IN(p, "allocation"), K8S_RESOURCE_V1_ALLOCATION_RESULT,
				       true, allocation, value_get(before, "allocation"));
	else if (allocation != NULL)
		check_allocation(e, IN(p, "allocation"), allocation,
				 value_path(object, "spec.devices.requests"));
}
