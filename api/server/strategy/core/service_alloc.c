/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: allocation of addresses and node ports of Services.
 *
 * There is no separate allocator state: an address is an IPAddress object, a node port is a key,
 * and both are created in the transaction of the Service, on condition that they do not exist. So
 * masters cannot allocate the same one twice, and a crash leaves nothing to repair. Free numbers
 * are found in this member's memory; after a conflict the request tries again.
 *
 * A client can request any number in the range. The server picks one at random, first from the
 * upper band, to keep the lower band free for such requests (KEP-3070, KEP-3682).
 *
 * Ready ServiceCIDRs provide additional addresses (KEP-1880): on request, and when the range of
 * the cluster is exhausted or its own ServiceCIDR is being deleted.
 */
#include "api/server/strategy/core/service.h"

#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "api/machinery/tripod/cluster_network.h"
#include "api/server/admission.h"
#include "api/server/verbs/verbs.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/rand.h"

struct port_set {
	uint8_t bits[(UINT16_MAX + 1) / 8];
};

struct allocation {
	struct api_request *r;
	struct field_errors *errors;
	struct value *spec;
	const struct value *old;     /* Spec of the stored Service; NULL on creation. */
	const char *owner;           /* "<namespace>/<name>"; NULL until a port is allocated. */
	const struct ip_range *from; /* Range in which an address is searched. */
	struct port_set stored;      /* Node ports of `old`. */
	struct port_set taken;       /* Allocated by this transaction. */
	struct port_set occupied;    /* Named by `spec`, or found in the store. */
	int64_t dry_run_ports;       /* Placeholders that were considered. */
};

/* ---- ranges ---- */

/* The number of the last address. The first one, 0, is not usable, nor is the last one of IPv4. */
static uint64_t last_number(const struct ip_range *r)
{
	return UINT64_MAX >> (64 - (ip_bits(&r->net.ip) - r->net.bits));
}

static uint64_t last_usable(const struct ip_range *r)
{
	return last_number(r) - !ip_range_is_v6(r);
}

/* calculateRangeOffset */
static uint64_t lower_band_size(const struct ip_range *r)
{
	uint64_t count = last_number(r);

	return count < 16 ? 0 : min(max(count / 16, 16u), 256u);
}

static bool is_ready(const struct value *cidr)
{
	const struct value *conditions = value_path(cidr, "status.conditions");

	for (EACH(i, conditions)) {
		if (value_is(value_get(value_at(conditions, i), "type"), "Ready"))
			return value_is(value_get(value_at(conditions, i), "status"), "True");
	}
	return true; /* One manifest may have a new range and a Service in it. */
}

/* The ranges of an IP family from which addresses can be allocated now. */
struct ranges {
	struct arena *a;
	bool v6;
	/* The range of the cluster, followed by those of ServiceCIDRs up to a maximum. */
	struct ip_range *items;
	size_t count;
	size_t ignored; /* Those beyond the maximum. */
	/* A ServiceCIDR with the range of the cluster is being deleted, or is not. */
	bool leaving, kept;
};

static bool add_range(void *data, const char *key, int64_t revision, struct value *cidr)
{
	const struct value *list = value_path(cidr, "spec.cidrs");
	const bool leaving = metadata_is_deleting(cidr);
	struct ranges *to = data;

	(void)key;
	(void)revision;
	for (EACH(i, list)) {
		struct ip_range r = { 0 };
		struct err *e = ip_range_parse(to->a, value_bytes(value_at(list, i)), &r);

		err_free(e);
		if (e != NULL || ip_range_is_v6(&r) != to->v6)
			continue;
		if (strcmp(r.text, to->items[0].text) == 0) {
			to->leaving |= leaving;
			to->kept |= !leaving;
		} else if (!leaving && is_ready(cidr)) {
			if (to->count < (size_t)LIMIT_SERVICE_RANGES)
				to->items[to->count++] = r;
			else
				to->ignored++;
		}
	}
	return true;
}

/* The family must be configured. */
static struct err *list_ranges(struct api_request *r, bool v6, struct ranges **ret)
{
	struct ranges *found = ARENA_NEW(r->a, struct ranges);
	struct admission ad = { .r = r };

	*found = (struct ranges){ .a = r->a, .v6 = v6, .count = 1 };
	found->items = arena_alloc(r->a, (size_t)LIMIT_SERVICE_RANGES * sizeof(*found->items));
	found->items[0] = *ip_ranges_find(&cluster_network.services, v6);
	TRY(admission_each(&ad, KEYS_SERVICE_CIDRS, add_range, found));
	if (found->leaving && !found->kept)
		found->items[0] = found->items[--found->count];
	*ret = found;
	return NULL;
}

/* Adds to a refusal that an ignored range may be its cause. */
static const char *explain_refusal(const struct ranges *ranges, const char *why)
{
	if (ranges->ignored == 0)
		return why;
	return arena_printf(ranges->a,
			    "%s (only %zu ServiceCIDRs of an IP family are used; ignored: %zu)",
			    why, (size_t)LIMIT_SERVICE_RANGES, ranges->ignored);
}

/* ---- addresses ---- */

/* Encodes the IPAddress object that reserves an address for the Service. */
static struct bytes address_object(struct api_request *r, const char *address)
{
	const struct type t = type_builtin(K8S_NETWORKING_V1_IP_ADDRESS);
	const struct value *owner = value_get(&r->object, "metadata");
	struct value object = value_object(), *meta = value_need_object(r->a, &object, "metadata"),
		     *labels, *ref;
	char api_version[API_VERSION_MAX];
	scoped_buf out = { 0 };

	value_set_str(r->a, meta, "name", address);
	/* The object has the uid and creation time of the Service and is deleted together with
	 * it. */
	value_take(r->a, meta, owner, "uid");
	value_take(r->a, meta, owner, "creationTimestamp");
	labels = value_need_object(r->a, meta, "labels");
	value_set_str(r->a, labels, "ipaddress.kubernetes.io/ip-family",
		      strchr(address, ':') != NULL ? "IPv6" : "IPv4");
	value_set_str(r->a, labels, "ipaddress.kubernetes.io/managed-by", "ipallocator.k8s.io");
	ref = value_need_object(r->a, value_need_object(r->a, &object, "spec"), "parentRef");
	value_set_str(r->a, ref, "resource", "services");
	/* A Service without a name is rejected later. */
	value_take(r->a, ref, owner, "namespace");
	value_take(r->a, ref, owner, "name");
	codec_storage_write(t, type_api_version(t, api_version), &object, &out);
	return BYTES(arena_dup(r->a, out.data, out.len), out.len);
}

static const char *address_key(struct arena *a, const char *address)
{
	return arena_printf(a, KEYS_IP_ADDRESSES "%s", address);
}

static void take_address(struct allocation *al, const char *address)
{
	struct api_request *r = al->r;
	const char *key = address_key(r->a, address);

	commit_expect_absent(r->a, &r->commit, key);
	commit_put(r->a, &r->commit, key, address_object(r, address));
}

static bool is_kubernetes(const struct api_request *r)
{
	const struct value *meta = value_get(&r->object, "metadata");

	return value_is(value_get(meta, "name"), "kubernetes") &&
	       value_is(value_get(meta, "namespace"), "default");
}

static void refuse_address(struct allocation *al, const char *address, const char *why)
{
	bad_value(al->errors, ROOT("spec.clusterIPs"), value_get(al->spec, "clusterIPs"),
		  "failed to allocate IP %s: %s", address, why);
}

/* The address of the Service `kubernetes` is reserved for it. */
static bool is_of_kubernetes(const struct ip_range *r, uint64_t number)
{
	const struct ip_range *first = &cluster_network.services.items[0];

	return number == 1 && ip_eq(&r->net.ip, &first->net.ip);
}

/* Returns the range that provides the address; NULL = none. */
static const struct ip_range *find_range(const struct ranges *ranges, const struct ip *ip,
					 uint64_t *ret_number)
{
	for (size_t i = 0; i < ranges->count; i++) {
		const struct ip_range *r = &ranges->items[i];

		*ret_number = ip_range_number(r, ip_bits(ip), ip);
		if (cidr_has(&r->net, ip) && *ret_number > 0 && *ret_number <= last_usable(r))
			return r;
	}
	return NULL;
}

static struct err *take_named_address(struct allocation *al, const struct value *text)
{
	struct api_request *r = al->r;
	const char *address = value_cstr(r->a, text);
	bool dry_run = r->options.dry_run; /* As in Kubernetes, a dry run only checks the range. */
	const struct ip_range *n;
	struct ranges *ranges;
	uint64_t number = 0;
	struct ip ip;

	if (!ip_parse_sloppy(value_bytes(text), &ip))
		return NULL;
	TRY(list_ranges(r, ip_is_v6(&ip), &ranges));
	n = find_range(ranges, &ip, &number);
	if (n == NULL && !dry_run)
		refuse_address(
			al, address,
			explain_refusal(ranges,
					"the provided network does not match the current range"));
	else if (n == NULL)
		refuse_address(
			al, address,
			arena_printf(
				r->a,
				"the provided IP (%s) is not in the valid range. The "
				"range of valid IPs is %s",
				address,
				ip_ranges_find(&cluster_network.services, ip_is_v6(&ip))->text));
	else if (!dry_run && (api_key_exists(r, address_key(r->a, arena_ip_text(r->a, &ip))) ||
			      (is_of_kubernetes(n, number) && !is_kubernetes(r))))
		refuse_address(al, address, "provided IP is already allocated");
	else
		take_address(al, arena_ip_text(r->a, &ip));
	return NULL;
}

/* Returns a free number from first to last, searching from a random start, or 0. */
static uint64_t find_free(struct allocation *al, uint64_t first, uint64_t last,
			  bool (*is_free)(struct allocation *al, uint64_t n))
{
	uint64_t count = last - first + 1, start = rng_below(loop_rng(al->r->loop), count);

	for (uint64_t i = 0; i < count; i++) {
		uint64_t n = first + (start < count - i ? start + i : start - (count - i));

		if (is_free(al, n))
			return n;
	}
	return 0;
}

static bool address_is_free(struct allocation *al, uint64_t number)
{
	return !is_of_kubernetes(al->from, number) &&
	       !api_key_exists(al->r,
			       address_key(al->r->a, ip_range_address(al->r->a, al->from, number)));
}

/* Returns false if all addresses are allocated. */
static bool pick_range_address(struct allocation *al, const struct ip_range *r, const char **ret)
{
	uint64_t band = lower_band_size(r), number = 0;

	al->from = r;
	if (last_usable(r) > band)
		number = find_free(al, band + 1, last_usable(r), address_is_free);
	if (number == 0 && band > 0)
		number = find_free(al, 1, band, address_is_free);
	if (number != 0)
		*ret = ip_range_address(al->r->a, r, number);
	return number != 0;
}

static struct err *pick_address(struct allocation *al, bool v6, const char **ret)
{
	struct ranges *ranges;

	if (al->r->options.dry_run) {
		*ret = ip_range_address(al->r->a, ip_ranges_find(&cluster_network.services, v6), 0);
		return NULL;
	}
	TRY(list_ranges(al->r, v6, &ranges));
	for (size_t i = 0; i < ranges->count; i++) {
		if (pick_range_address(al, &ranges->items[i], ret))
			return NULL;
	}
	return status_new(ERR_INTERNAL, 0, NULL, 0,
			  "Internal error occurred: failed to allocate a serviceIP: %s",
			  explain_refusal(ranges, "range is full"));
}

static bool has_address(const struct value *spec, const struct value *address)
{
	return spec != NULL && service_needs_cluster_ip(spec) &&
	       value_list_has(value_get(spec, "clusterIPs"), value_bytes(address));
}

/* Allocated addresses are immutable, except that a second one can be added (validation reports other
 * changes). Returns the position of the first address to be allocated. */
static size_t first_missing(const struct allocation *al)
{
	const struct value *old = al->old;

	if (old == NULL || !service_needs_cluster_ip(old))
		return 0;
	return !service_is_headless(old) && value_count(value_get(old, "ipFamilies")) == 1 ? 1 : 2;
}

static struct err *allocate_addresses(struct allocation *al)
{
	const struct value *families = value_get(al->spec, "ipFamilies");
	struct arena *a = al->r->a;

	if (!service_needs_cluster_ip(al->spec) || service_is_headless(al->spec))
		return NULL;
	for (size_t i = first_missing(al); i < value_count(families) && al->errors->count == 0;
	     i++) {
		const struct value *given = value_at(value_get(al->spec, "clusterIPs"), i);
		const char *address = "";

		if (given != NULL) {
			if (!has_address(al->old, given))
				TRY(take_named_address(al, given));
			continue;
		}
		TRY(pick_address(al, value_is(value_at(families, i), "IPv6"), &address));
		value_append(a, value_need_list(a, al->spec, "clusterIPs"), value_str(address));
		if (i == 0)
			value_set_str(a, al->spec, "clusterIP", address);
		take_address(al, address);
	}
	return NULL;
}

static void release_addresses(struct allocation *al, const struct value *spec)
{
	const struct value *ips = value_get(al->old, "clusterIPs");

	if (al->old == NULL || !service_needs_cluster_ip(al->old) || service_is_headless(al->old))
		return;
	for (EACH(i, ips)) {
		if (!has_address(spec, value_at(ips, i)))
			commit_delete(
				al->r->a, &al->r->commit,
				address_key(al->r->a, value_cstr(al->r->a, value_at(ips, i))));
	}
}

/* ---- node ports ---- */

#define ALLOCATED "provided port is already allocated"

static const char *port_key(struct arena *a, int64_t port)
{
	return arena_printf(a, KEYS_NODE_PORTS "%lld", (long long)port);
}

/* A LoadBalancer with allocateLoadBalancerNodePorts false can still request node ports. */
static bool can_have_node_ports(const struct value *spec)
{
	return service_is(spec, "NodePort") || service_is(spec, "LoadBalancer");
}

/* Validation comes later, and refuses other numbers. */
static bool is_port(int64_t number)
{
	return number > 0 && number <= UINT16_MAX;
}

static bool has_port(const struct port_set *set, int64_t number)
{
	return is_port(number) && (set->bits[number / 8] & 1 << number % 8) != 0;
}

static void add_port(struct port_set *set, int64_t number)
{
	if (is_port(number))
		set->bits[number / 8] |= (uint8_t)(1 << number % 8);
}

/* The node ports for traffic and health checks. `spec` may be NULL. */
static void add_used_ports(struct port_set *set, const struct value *spec)
{
	if (spec == NULL || !can_have_node_ports(spec))
		return;
	VALUE_FOR(port, value_get(spec, "ports"))
		add_port(set, value_integer(value_get(port, "nodePort")));
	if (service_needs_health_check_port(spec))
		add_port(set, value_integer(value_get(spec, "healthCheckNodePort")));
}

static void take_port(struct allocation *al, int64_t number)
{
	struct api_request *r = al->r;
	const struct value *meta = value_get(&r->object, "metadata");

	/* Built once: the length of the name has not been validated yet. */
	if (al->owner == NULL)
		al->owner = arena_printf(r->a, "%s/%s", value_get_cstr(r->a, meta, "namespace"),
					 value_get_cstr(r->a, meta, "name"));
	commit_expect_absent(r->a, &r->commit, port_key(r->a, number));
	commit_put(r->a, &r->commit, port_key(r->a, number), BYTES_STR(al->owner));
	add_port(&al->taken, number);
}

/* Returns NULL if the port was allocated, else the error. */
static const char *take_named_port(struct allocation *al, int64_t number)
{
	/* As in Kubernetes, a dry run does not check the range. */
	if ((number < cluster_network.node_port_min || number > cluster_network.node_port_max) &&
	    !al->r->options.dry_run)
		return arena_printf(al->r->a,
				    "provided port is not in the valid range. The range of valid "
				    "ports is %u-%u",
				    cluster_network.node_port_min, cluster_network.node_port_max);
	if (api_key_exists(al->r, port_key(al->r->a, number)))
		return ALLOCATED;
	take_port(al, number);
	return NULL;
}

static bool port_is_free(struct allocation *al, uint64_t number)
{
	const int64_t port = (int64_t)number;

	if (has_port(&al->taken, port) || has_port(&al->occupied, port))
		return false;
	if (!api_key_exists(al->r, port_key(al->r->a, port)))
		return true;
	add_port(&al->occupied, port);
	return false;
}

/* Ports at the begin of the range that are picked last (calculateRangeOffset in portallocator). */
static uint32_t port_band_size(void)
{
	uint32_t count = cluster_network.node_port_max - cluster_network.node_port_min + 1;

	return count < 16 ? 0 : min(max(count / 32, 16u), 128u);
}

static struct err *pick_port(struct allocation *al, int64_t *ret)
{
	const uint32_t first = cluster_network.node_port_min, band = port_band_size();
	int64_t number;

	if (al->r->options.dry_run) {
		do
			number = SERVICE_DRY_RUN_PORT + al->dry_run_ports++;
		while (has_port(&al->taken, number));
	} else {
		number = (int64_t)find_free(al, first + band, cluster_network.node_port_max,
					    port_is_free);
		if (number == 0 && band > 0)
			number = (int64_t)find_free(al, first, first + band - 1, port_is_free);
		if (number == 0)
			return status_new(ERR_INTERNAL, 0, NULL, 0,
					  "Internal error occurred: failed to allocate a nodePort: "
					  "range is full");
	}
	take_port(al, number);
	*ret = number;
	return NULL;
}

static const char *number_text(const struct allocation *al, const struct value *port,
			       const char *field)
{
	return arena_printf(al->r->a, "%lld", (long long)value_integer(value_get(port, field)));
}

/* Entries with the same port number and different protocols can share a node port. */
static struct err *allocate_node_ports(struct allocation *al)
{
	struct arena *a = al->r->a;
	const struct value *ports = value_get(al->spec, "ports");
	struct value by_port = value_object(),
		     by_node_port = value_object(); /* The other number. */

	/* First allocate requested ports, so that none of them is picked for another entry. */
	for (EACH(i, ports)) {
		const struct value *entry = value_at(ports, i),
				   *number = value_get(entry, "nodePort");
		const char *port = number_text(al, entry, "port"),
			   *node_port = number_text(al, entry, "nodePort"), *why = NULL;

		if (value_integer(number) == 0)
			continue;
		if (value_get(&by_port, port) == NULL)
			value_set(a, &by_port, port, *number);
		if (has_port(&al->stored, value_integer(number)))
			continue;
		if (value_get(&by_node_port, node_port) == NULL)
			why = take_named_port(al, value_integer(number));
		else if (al->old == NULL && !value_is(value_get(&by_node_port, node_port), port))
			why = ALLOCATED;
		if (why != NULL) {
			bad_value(al->errors, IN(AT(ROOT("spec.ports"), i), "nodePort"), number,
				  "%s", why);
			return NULL;
		}
		value_set_str(a, &by_node_port, node_port, port);
	}
	if (!service_needs_node_ports(al->spec))
		return NULL;
	for (EACH(i, ports)) {
		struct value *entry = value_at(ports, i);
		const char *port = number_text(al, entry, "port");
		int64_t number = value_integer(value_get(&by_port, port));

		if (value_integer(value_get(entry, "nodePort")) != 0)
			continue;
		/* Only in a new Service do the protocols of a port get one node port. */
		if (number == 0 || al->old != NULL)
			TRY(pick_port(al, &number));
		value_set(a, &by_port, port, value_int(number));
		value_set(a, entry, "nodePort", value_int(number));
	}
	return NULL;
}

static struct err *allocate_health_check_port(struct allocation *al)
{
	int64_t number = value_integer(value_get(al->spec, "healthCheckNodePort"));
	const char *why;

	if (!service_needs_health_check_port(al->spec))
		return NULL;
	if (number == 0) {
		TRY(pick_port(al, &number));
		value_set(al->r->a, al->spec, "healthCheckNodePort", value_int(number));
		return NULL;
	}
	if (al->old != NULL && service_needs_health_check_port(al->old) &&
	    value_integer(value_get(al->old, "healthCheckNodePort")) == number)
		return NULL;
	why = has_port(&al->taken, number) || has_port(&al->stored, number)
		      ? ALLOCATED
		      : take_named_port(al, number);
	if (why == NULL)
		return NULL;
	return status_new(ERR_INTERNAL, 0, NULL, 0,
			  "Internal error occurred: failed to allocate requested HealthCheck "
			  "NodePort %lld: %s",
			  (long long)number, why);
}

/* Releases a port once, even if several entries share it. */
static void release_port(struct allocation *al, struct port_set *skipped, int64_t number)
{
	if (number == 0 || has_port(skipped, number))
		return;
	add_port(skipped, number);
	commit_delete(al->r->a, &al->r->commit, port_key(al->r->a, number));
}

static void release_ports(struct allocation *al, const struct value *spec)
{
	struct port_set skipped = { 0 };

	if (al->old == NULL || !can_have_node_ports(al->old))
		return;
	add_used_ports(&skipped, spec);
	VALUE_FOR(port, value_get(al->old, "ports"))
		release_port(al, &skipped, value_integer(value_get(port, "nodePort")));
	if (service_needs_health_check_port(al->old))
		release_port(al, &skipped,
			     value_integer(value_get(al->old, "healthCheckNodePort")));
}

/* ---- */

struct err *service_allocate(struct api_request *r, unsigned attempt, struct field_errors *errors)
{
	struct allocation al = {
		.r = r,
		.errors = errors,
		.spec = value_need_object(r->a, &r->object, "spec"),
		.old = r->old.type == VALUE_NULL ? NULL : value_get(&r->old, "spec"),
	};

	add_used_ports(&al.stored, al.old);
	add_used_ports(&al.occupied, al.spec);
	/* A contradictory spec is rejected without allocation, with only these errors. */
	service_complete_families(errors, al.spec, al.old);
	if (errors->count == 0)
		TRY(allocate_addresses(&al));
	if (errors->count == 0 && can_have_node_ports(al.spec))
		TRY(allocate_node_ports(&al));
	if (errors->count == 0)
		TRY(allocate_health_check_port(&al));
	release_addresses(&al, al.spec);
	release_ports(&al, al.spec);
	return NULL;
}

struct err *service_release(struct api_request *r)
{
	struct allocation al = { .r = r, .old = value_get(&r->old, "spec") };

	release_addresses(&al, NULL);
	release_ports(&al, NULL);
	return NULL;
}
