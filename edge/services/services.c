/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compact rows of Services and EndpointSlices.
 *
 * DNS answers and rules must not decode API objects, and need about a tenth of their content. Each
 * row owns a small arena that is freed when the object changes.
 */

#include "edge/services/services.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_service.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/array.h"
#include "base/limits.h"

#define ROW_BYTES 512

const char *protocol_name(enum protocol p)
{
	static const char *const names[PROTOCOL_COUNT] = { "tcp", "udp", "sctp" };

	return names[p];
}

static enum protocol protocol_read(const struct value *v)
{
	if (value_is(v, "UDP"))
		return PROTOCOL_UDP;
	return value_is(v, "SCTP") ? PROTOCOL_SCTP : PROTOCOL_TCP;
}

void services_init(struct services *s, const char *node)
{
	*s = (struct services){ .node = node };
	list_init(&s->changed);
}

static void spec_free(struct service_spec *spec)
{
	struct arena arena;

	if (spec == NULL)
		return;
	arena = spec->arena;
	arena_deinit(&arena);
}

static void slice_free(struct slice *slice)
{
	struct arena arena = slice->arena;

	arena_deinit(&arena);
}

/* ---- indexes ---- */

static void add_use(struct services *s, struct address_use *use)
{
	struct address_use *other = map_get(&s->addresses, ip_bytes(use->address));

	list_init(&use->ring);
	if (other != NULL)
		list_push_back(&other->ring, &use->ring);
	if (other != NULL && use->endpoint != NULL)
		return;
	map_remove(&s->addresses, ip_bytes(use->address));
	map_set(&s->addresses, ip_bytes(use->address), use);
}

static void remove_uses(struct services *s, struct address_use *uses, size_t count)
{
	for (struct address_use *use = uses; use < uses + count; use++) {
		struct address_use *next = container_of(use->ring.next, struct address_use, ring);

		list_remove(&use->ring);
		if (map_get(&s->addresses, ip_bytes(use->address)) != use)
			continue;
		/* The map borrows its key from the use. */
		map_remove(&s->addresses, ip_bytes(use->address));
		if (next != use)
			map_set(&s->addresses, ip_bytes(next->address), next);
	}
}

const struct address_use *services_find_address(const struct services *s, const struct ip *ip)
{
	return map_get(&s->addresses, ip_bytes(ip));
}

struct namespace_row {
	size_t services;
	char name[];
};

static void enter_namespace(struct services *s, const struct service *row)
{
	struct namespace_row *ns = map_get(&s->namespaces, BYTES(row->key, row->ns_len));

	if (ns == NULL) {
		ns = mem_alloc(sizeof(struct namespace_row) + row->ns_len);
		ns->services = 0;
		memcpy(ns->name, row->key, row->ns_len);
		map_set(&s->namespaces, BYTES(ns->name, row->ns_len), ns);
	}
	ns->services++;
}

static void leave_namespace(struct services *s, const struct service *row)
{
	struct namespace_row *ns = map_get(&s->namespaces, BYTES(row->key, row->ns_len));

	if (--ns->services == 0)
		free(map_remove(&s->namespaces, BYTES(row->key, row->ns_len)));
}

bool services_has_namespace(const struct services *s, struct bytes ns)
{
	return map_get(&s->namespaces, ns) != NULL;
}

/* ---- rows ---- */

static void mark_changed(struct services *s, struct service *row)
{
	if (list_empty(&row->changed))
		list_push_back(&s->changed, &row->changed);
}

static struct service *get_or_add(struct services *s, struct bytes key)
{
	struct service *row = map_get(&s->services, key);
	const uint8_t *slash;

	if (row != NULL)
		return row;
	row = NEW(struct service);
	row->key = mem_text(key);
	slash = memchr(key.data, '/', key.len);
	row->ns_len = slash == NULL ? 0 : (size_t)(slash - key.data);
	row->name = row->key + (slash == NULL ? 0 : row->ns_len + 1);
	list_init(&row->slices);
	list_init(&row->changed);
	map_set(&s->services, BYTES_STR(row->key), row);
	return row;
}

struct service *services_get(const struct services *s, struct bytes key)
{
	struct service *row = map_get(&s->services, key);

	return row != NULL && row->present ? row : NULL;
}

static void row_free(struct service *row)
{
	ASSERT(row->proxied == NULL);
	spec_free(row->spec);
	list_remove(&row->changed);
	free(row->key);
	free(row);
}

void services_release(struct services *s, struct service *row)
{
	if (row->present || !list_empty(&row->slices) || row->proxied != NULL ||
	    !list_empty(&row->changed))
		return;
	map_remove(&s->services, BYTES_STR(row->key));
	row_free(row);
}

void services_deinit(struct services *s)
{
	MAP_FOR(void, p, &s->slices)
		slice_free(p);
	map_deinit(&s->slices);
	MAP_FOR(void, p, &s->services)
		row_free(p);
	map_deinit(&s->services);
	MAP_FOR(void, p, &s->namespaces)
		free(p);
	map_deinit(&s->namespaces);
	map_deinit(&s->addresses);
	free(s->zone);
	free(s->avoided);
}

static size_t read_ips(struct arena *a, const struct value *list, const char *member,
		       struct ip **ret)
{
	size_t n = 0;

	*ret = arena_alloc(a, value_count(list) * sizeof(**ret));
	VALUE_FOR(item, list) {
		if (member != NULL)
			item = value_get(item, member);
		if (ip_parse(value_bytes(item), &(*ret)[n]))
			n++;
	}
	return n;
}

/* With ipMode Proxy, a load balancer delivers packets to addresses of the nodes instead
 * (KEP-1860). */
static void read_ingress(const struct value *service, struct service_spec *spec)
{
	const struct value *list = value_path(service, "status.loadBalancer.ingress");

	spec->ingress_ips = arena_alloc(&spec->arena, value_count(list) * sizeof(struct ip));
	VALUE_FOR(item, list) {
		if (!value_is(value_get(item, "ipMode"), "Proxy") &&
		    ip_parse(value_get_bytes(item, "ip"),
			     &spec->ingress_ips[spec->ingress_ip_count]))
			spec->ingress_ip_count++;
	}
}

#define UNINDEXED_PORTS_MAX 32

static bool is_number(const char *text)
{
	return text[strspn(text, "0123456789")] == '\0';
}

static void index_tcp_ports(struct service_spec *spec)
{
	struct arena *a = &spec->arena;

	spec->tcp_ports = value_object();
	for (size_t i = 0; i < spec->port_count; i++) {
		const struct service_port *p = &spec->ports[i];

		if (p->protocol != PROTOCOL_TCP)
			continue;
		value_set(a, &spec->tcp_ports, arena_printf(a, "%u", p->port),
			  value_int((int64_t)i));
		if (!is_number(p->name))
			value_set(a, &spec->tcp_ports, p->name, value_int((int64_t)i));
	}
}

const struct service_port *services_find_tcp_port(const struct service_spec *spec,
						  const char *wanted)
{
	const long number = is_number(wanted) ? strtol(wanted, NULL, 10) : -1;

	if (spec->port_count > UNINDEXED_PORTS_MAX) {
		const struct value *at = value_get(&spec->tcp_ports, wanted);

		return at == NULL ? NULL : &spec->ports[at->integer];
	}
	for (size_t i = 0; i < spec->port_count; i++) {
		const struct service_port *p = &spec->ports[i];

		if (p->protocol == PROTOCOL_TCP &&
		    (number >= 0 ? p->port == number : strcmp(p->name, wanted) == 0))
			return p;
	}
	return NULL;
}

/* Anybody can give a Service the label of Gateways, so other ports than theirs do not count. */
static uint16_t read_proxy_port(const struct value *port)
{
	const int64_t target = value_integer(value_get(port, "targetPort"));

	if (protocol_read(value_get(port, "protocol")) != PROTOCOL_TCP ||
	    target < GATEWAY_PROXY_PORT_FIRST ||
	    target >= GATEWAY_PROXY_PORT_FIRST + GATEWAY_PROXY_PORTS)
		return 0;
	return (uint16_t)target;
}

static void read_service_ports(const struct value *list, struct service_spec *spec)
{
	spec->port_count = value_count(list);
	spec->ports = arena_zalloc(&spec->arena, spec->port_count * sizeof(*spec->ports));
	for (size_t i = 0; i < spec->port_count; i++) {
		const struct value *port = value_at(list, i);

		spec->ports[i] = (struct service_port){
			.name = value_get_cstr(&spec->arena, port, "name"),
			.protocol = protocol_read(value_get(port, "protocol")),
			.port = (uint16_t)value_integer(value_get(port, "port")),
			.node_port = (uint16_t)value_integer(value_get(port, "nodePort")),
			.proxy_port = spec->of_gateway ? read_proxy_port(port) : 0,
		};
	}
	if (spec->port_count > UNINDEXED_PORTS_MAX)
		index_tcp_ports(spec);
}

static void read_source_ranges(const struct value *service, struct service_spec *spec)
{
	scoped_arena a = { 0 };
	const struct value list = load_balancer_source_ranges(&a, service);

	spec->source_ranges = arena_zalloc(&spec->arena, value_count(&list) * sizeof(char *));
	VALUE_FOR(item, &list)
		spec->source_ranges[spec->source_range_count++] =
			arena_text(&spec->arena, value_bytes(item));
}

static void read_own_ports(const struct value *service, struct service_spec *spec)
{
	static const char *const protocols[PROTOCOL_COUNT] = { "TCP", "UDP", "SCTP" };
	const struct value *held = load_balancer_held_ports(service),
			   *first = value_at(value_path(service, "status.loadBalancer.ingress"), 0);

	if (held == NULL || !ip_parse(value_get_bytes(first, "ip"), &spec->node_address))
		return;
	for (size_t i = 0; i < spec->port_count && i < LIMIT_NODE_ADDRESS_PORTS; i++) {
		struct service_port *port = &spec->ports[i];

		if (load_balancer_has_port(held, protocols[port->protocol], port->port))
			port->own = OWN_PORT_ASSIGNED;
	}
}

/* The label excludes Services and EndpointSlices from this proxy, whatever its value
 * (cmd/kube-proxy/app/server.go, selector of both watches). */
static bool is_for_other_proxy(const struct value *labels)
{
	return value_get(labels, "service.kubernetes.io/service-proxy-name") != NULL ||
	       value_get(labels, "service.kubernetes.io/headless") != NULL;
}

/* A Service that is being deleted is no longer announced, so that its address can be assigned
 * again. */
static bool is_announced(const struct value *meta)
{
	VALUE_FOR(item, value_get(meta, "finalizers"))
		if (value_is(item, LOAD_BALANCER_FINALIZER))
			return value_get(meta, "deletionTimestamp") == NULL;
	return false;
}

/* Returns Unix time in s; 0 = none. */
static int64_t read_time(const struct value *text)
{
	struct timestamp time = { 0 };
	struct err *e = text == NULL ? NULL : timestamp_parse(value_bytes(text), false, &time);

	if (e != NULL)
		time.seconds = 0;
	err_free(e);
	return time.seconds;
}

static bool has_addresses(const struct service_spec *spec)
{
	return spec->external_ip_count + spec->ingress_ip_count > 0 || spec->node_address.len != 0;
}

static struct service_spec *read_spec(const struct value *service)
{
	const struct value *v = value_get(service, "spec"), *type = value_get(v, "type"),
			   *labels = metadata_labels(service);
	struct service_spec *spec;
	struct arena a;

	arena_init(&a, ROW_BYTES);
	spec = ARENA_NEW(&a, struct service_spec);
	spec->arena = a;
	if (value_is(type, "ExternalName"))
		spec->external_name = value_get_cstr(&spec->arena, v, "externalName");
	spec->headless = value_is(value_get(v, "clusterIP"), "None");
	spec->node_ports = value_is(type, "NodePort") || value_is(type, "LoadBalancer");
	spec->has_selector = value_count(value_get(v, "selector")) > 0;
	spec->publish_not_ready = value_true(value_get(v, "publishNotReadyAddresses"));
	spec->internal_local = value_is(value_get(v, "internalTrafficPolicy"), "Local");
	spec->external_local = value_is(value_get(v, "externalTrafficPolicy"), "Local");
	spec->other_proxy = is_for_other_proxy(labels);
	if (value_is(value_get(v, "sessionAffinity"), "ClientIP")) {
		int64_t s = value_integer(
			value_path(v, "sessionAffinityConfig.clientIP.timeoutSeconds"));

		spec->affinity_s = s > 0 && s <= 86400 ? (uint32_t)s : 10800;
	}
	if (spec->external_name == NULL && !spec->headless)
		spec->cluster_ip_count = read_ips(&spec->arena, value_get(v, "clusterIPs"), NULL,
						  &spec->cluster_ips);
	spec->external_ip_count =
		read_ips(&spec->arena, value_get(v, "externalIPs"), NULL, &spec->external_ips);
	spec->as_backend = ingress_service_read(&spec->arena, service);
	spec->of_gateway = value_get(labels, GATEWAY_MANAGED_LABEL) != NULL;
	spec->of_ingress =
		value_get(labels, INGRESS_SERVICE_LABEL) != NULL &&
		value_is(value_path(service, "metadata.namespace"), INGRESS_SERVICE_NAMESPACE);
	read_service_ports(value_get(v, "ports"), spec);
	if (value_is(type, "LoadBalancer")) {
		read_ingress(service, spec);
		read_own_ports(service, spec);
		read_source_ranges(service, spec);
		spec->of_cloud = metadata_has_finalizer(service, LOAD_BALANCER_CLEANUP) &&
				 !metadata_has_finalizer(service, LOAD_BALANCER_FINALIZER);
		spec->announced = is_announced(value_get(service, "metadata"));
		spec->health_port = (uint16_t)value_integer(value_get(v, "healthCheckNodePort"));
	}
	if (has_addresses(spec)) {
		spec->uid = metadata_uid(&spec->arena, service);
		spec->created_s = read_time(value_path(service, "metadata.creationTimestamp"));
		spec->external_refused = arena_zalloc(&spec->arena, spec->external_ip_count);
		spec->ingress_refused = arena_zalloc(&spec->arena, spec->ingress_ip_count);
	}
	return spec;
}

static struct bytes key_of(struct arena *a, const struct value *object)
{
	return BYTES_STR(
		arena_printf(a, "%s/%s", metadata_namespace(a, object), metadata_name(a, object)));
}

static void remove_object(struct services *s, struct service *row)
{
	s->addresses_changed |= row->spec->cluster_ip_count > 0;
	remove_uses(s, row->spec->uses, row->spec->cluster_ip_count);
	leave_namespace(s, row);
	s->on_nodes -= row->spec->node_address.len != 0;
	spec_free(row->spec);
	row->spec = NULL;
	row->present = false;
	mark_changed(s, row);
}

void services_put(struct services *s, const struct value *service)
{
	struct service_spec *spec = read_spec(service);
	struct service *row;
	scoped_arena a = { 0 };

	arena_init(&a, ROW_BYTES);
	row = get_or_add(s, key_of(&a, service));
	if (row->present)
		remove_object(s, row);
	spec->uses = arena_alloc(&spec->arena, spec->cluster_ip_count * sizeof(struct address_use));
	for (size_t i = 0; i < spec->cluster_ip_count; i++) {
		spec->uses[i] =
			(struct address_use){ .address = &spec->cluster_ips[i], .service = row };
		add_use(s, &spec->uses[i]);
	}
	enter_namespace(s, row);
	s->on_nodes += spec->node_address.len != 0;
	s->addresses_changed |= spec->cluster_ip_count > 0;
	row->spec = spec;
	row->present = true;
	row->seen = true;
	mark_changed(s, row);
}

void services_remove(struct services *s, struct bytes key)
{
	struct service *row = services_get(s, key);

	if (row != NULL)
		remove_object(s, row);
}

static bool names_match(const struct value *list, struct bytes name)
{
	VALUE_FOR(item, list)
		if (bytes_eq(value_get_bytes(item, "name"), name))
			return true;
	return false;
}

/* Absent conditions (API documentation of EndpointConditions): `ready` and `serving`
 * default to true. */
static void read_conditions(const struct value *conditions, struct endpoint *e)
{
	const struct value *ready = value_get(conditions, "ready"),
			   *serving = value_get(conditions, "serving");

	e->ready = ready == NULL || value_true(ready);
	e->serving = serving == NULL || value_true(serving);
	e->terminating = value_true(value_get(conditions, "terminating"));
}

static const char *read_zones(struct arena *a, const struct value *list)
{
	scoped_buf text = { 0 };

	VALUE_FOR(item, list)
		buf_printf(&text, ",%s", value_get_cstr(a, item, "name"));
	if (text.len == 0)
		return "";
	buf_add_byte(&text, ',');
	return arena_dup(a, text.data, text.len);
}

static bool read_endpoint(const struct services *s, struct slice *slice, const struct value *v,
			  struct endpoint *ret)
{
	const struct value *nodes = value_path(v, "hints.forNodes"),
			   *zones = value_path(v, "hints.forZones");
	struct endpoint e = { 0 };

	/* Only the first address may be used (API documentation of `addresses`). */
	if (!ip_parse(value_bytes(value_at(value_get(v, "addresses"), 0)), &e.address) ||
	    e.address.len != slice->ip_len)
		return false;
	read_conditions(value_get(v, "conditions"), &e);
	e.hostname = value_get_cstr(&slice->arena, v, "hostname");
	e.pod = value_is(value_path(v, "targetRef.kind"), "Pod")
			? value_cstr(&slice->arena, value_path(v, "targetRef.name"))
			: "";
	e.node = value_get_cstr(&slice->arena, v, "nodeName");
	e.local = value_is(value_get(v, "nodeName"), s->node);
	e.avoided = !e.local && services_is_avoided(s, &e.address);
	e.hints_nodes = value_count(nodes) > 0;
	e.zones = read_zones(&slice->arena, zones);
	e.hint_node = names_match(nodes, BYTES_STR(s->node));
	*ret = e;
	return true;
}

/* The controller removes the annotation when a slice changes for another reason. */
static int64_t read_trigger_time(const struct value *v)
{
	return read_time(
		metadata_annotation(v, "endpoints.kubernetes.io/last-change-trigger-time"));
}

/* A weight cannot give a slice more entries in the kernel than the largest slice has. */
static uint16_t read_udp_weight(const struct value *v, size_t endpoints)
{
	scoped_free char *text =
		mem_text(value_bytes(metadata_annotation(v, GATEWAY_SLICE_WEIGHT)));
	size_t most = GATEWAY_SLICE_SHARES_MAX / max(endpoints, (size_t)1);

	return (uint16_t)max(min((size_t)strtoul(text, NULL, 10), most), (size_t)1);
}

static int compare_ports(const void *a, const void *b)
{
	return strcmp(((const struct slice_port *)a)->name, ((const struct slice_port *)b)->name);
}

const struct slice_port *services_find_port(const struct slice *slice, const char *name)
{
	const struct slice_port key = { .name = name };

	return bsearch(&key, slice->ports, slice->port_count, sizeof(key), compare_ports);
}

size_t services_count_endpoints(const struct service *row, uint8_t ip_len)
{
	size_t count = 0;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		if (slice->ip_len == ip_len)
			count += max(slice->endpoint_count * slice->udp_weight, (size_t)1);
	}
	return count;
}

static struct slice *read_slice(const struct services *s, const struct value *v)
{
	const struct value *type = value_get(v, "addressType"), *ports = value_get(v, "ports"),
			   *endpoints = value_get(v, "endpoints");
	struct slice *slice;
	struct arena a;

	arena_init(&a, ROW_BYTES);
	slice = ARENA_NEW(&a, struct slice);
	slice->arena = a;
	list_init(&slice->link);
	slice->key = (const char *)key_of(&slice->arena, v).data;
	slice->trigger_s = read_trigger_time(v);
	slice->other_proxy = is_for_other_proxy(metadata_labels(v));
	slice->ip_len = value_is(type, "IPv4") ? 4 : value_is(type, "IPv6") ? 16 : 0;
	slice->ports = arena_zalloc(&slice->arena, value_count(ports) * sizeof(*slice->ports));
	VALUE_FOR(port, ports)
		slice->ports[slice->port_count++] = (struct slice_port){
			.name = value_get_cstr(&slice->arena, port, "name"),
			.protocol = protocol_read(value_get(port, "protocol")),
			.port = (uint16_t)value_integer(value_get(port, "port")),
		};
	qsort(slice->ports, slice->port_count, sizeof(*slice->ports), compare_ports);
	slice->endpoints =
		arena_zalloc(&slice->arena, value_count(endpoints) * sizeof(*slice->endpoints));
	for (size_t i = 0; i < value_count(endpoints) && slice->ip_len != 0; i++)
		if (read_endpoint(s, slice, value_at(endpoints, i),
				  &slice->endpoints[slice->endpoint_count]))
			slice->endpoint_count++;
	slice->udp_weight = read_udp_weight(v, slice->endpoint_count);
	slice->seen = true;
	return slice;
}

static void slice_drop(struct services *s, struct slice *slice)
{
	map_remove(&s->slices, BYTES_STR(slice->key));
	remove_uses(s, slice->uses, slice->endpoint_count);
	list_remove(&slice->link);
	mark_changed(s, slice->service);
	slice_free(slice);
}

void services_remove_slice(struct services *s, struct bytes key)
{
	struct slice *slice = map_get(&s->slices, key);

	if (slice != NULL)
		slice_drop(s, slice);
}

/* A slice belongs to the Service in its label. Slices without the label are ignored. */
int64_t services_put_slice(struct services *s, const struct value *v)
{
	const struct value *labels = metadata_labels(v);
	struct bytes name = value_get_bytes(labels, "kubernetes.io/service-name");
	struct slice *slice, *old;
	struct service *row;
	int64_t known_s;
	scoped_arena a = { 0 };

	arena_init(&a, ROW_BYTES);
	old = map_get(&s->slices, key_of(&a, v));
	known_s = old == NULL ? 0 : old->trigger_s;
	if (old != NULL)
		slice_drop(s, old);
	if (name.len == 0)
		return 0;
	row = get_or_add(s, BYTES_STR(arena_printf(&a, "%s/%.*s", metadata_namespace(&a, v),
						   BYTES_ARGS(name))));
	slice = read_slice(s, v);
	slice->service = row;
	slice->uses =
		arena_alloc(&slice->arena, slice->endpoint_count * sizeof(struct address_use));
	for (size_t i = 0; i < slice->endpoint_count; i++) {
		slice->uses[i] = (struct address_use){ .address = &slice->endpoints[i].address,
						       .service = row,
						       .endpoint = &slice->endpoints[i] };
		add_use(s, &slice->uses[i]);
	}
	list_push_back(&row->slices, &slice->link);
	map_set(&s->slices, BYTES_STR(slice->key), slice);
	mark_changed(s, row);
	return slice->trigger_s == known_s ? 0 : slice->trigger_s;
}

void services_mark(struct services *s)
{
	MAP_FOR(struct service, p, &s->services)
		p->seen = false;
}

void services_sweep(struct services *s)
{
	MAP_FOR(struct service, row, &s->services) {
		if (row->present && !row->seen)
			remove_object(s, row);
	}
}

void services_mark_slices(struct services *s)
{
	MAP_FOR(struct slice, p, &s->slices)
		p->seen = false;
}

void services_sweep_slices(struct services *s)
{
	MAP_FOR(void, p, &s->slices)
		if (!((struct slice *)p)->seen)
			slice_drop(s, p); /* map_remove of the current key is allowed. */
}

void services_set_zone(struct services *s, struct bytes zone)
{
	if (bytes_eq_str(zone, s->zone == NULL ? "" : s->zone))
		return;
	free(s->zone);
	s->zone = zone.len == 0 ? NULL : mem_text(zone);
	MAP_FOR(void, p, &s->services)
		mark_changed(s, p);
}

bool services_is_avoided(const struct services *s, const struct ip *address)
{
	return cidr_list_has(s->avoided, s->avoided_count, address);
}

bool services_set_avoided(struct services *s, const struct cidr *ranges, size_t count)
{
	bool changed = false;

	ARRAY_RESIZE(s->avoided, count + 1);
	for (size_t i = 0; i < count; i++)
		s->avoided[i] = ranges[i];
	s->avoided_count = cidr_merge(s->avoided, count);
	MAP_FOR(struct slice, slice, &s->slices) {
		for (size_t i = 0; i < slice->endpoint_count; i++) {
			struct endpoint *e = &slice->endpoints[i];

			if (e->avoided == (!e->local && services_is_avoided(s, &e->address)))
				continue;
			e->avoided = !e->avoided;
			mark_changed(s, slice->service);
			changed = true;
		}
	}
	return changed;
}
