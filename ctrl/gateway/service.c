/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the Service of type LoadBalancer that gives a Gateway its addresses.
 *
 * It has no selector: endpoints.c writes its endpoints. Fields that are not set here are left to users, such as
 * loadBalancerSourceRanges. An invalid Gateway keeps its Service, so that a typing error does not cost it its address.
 * [fields: unchecked]
 */
#include "api/machinery/tripod/load_balancer.h"
#include "api/machinery/tripod/proxy_health.h"
#include "base/ip.h"
#include "base/limits.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/gateway/gateway.h"

#define LABEL_BYTES 63
#define SUFFIX      "-tripod"

/* ---- objects of this controller ---- */

void gateway_set_owner(struct arena *a, struct value *meta, const struct cache_row *owner,
		       enum controller_kind kind)
{
	struct value ref = owner_refs_value(a, owner, kind);

	/* It would need the permission to change the owner's finalizers. */
	value_remove(&ref, "blockOwnerDeletion");
	value_set_str(a, &ref, "apiVersion",
		      arena_printf(a, "%s/%s", owner->kind->resource.group,
				   owner->kind->resource.version));
	value_append(a, value_set(a, meta, "ownerReferences", value_list()), ref);
}

/* Sets labels or annotations, and removes those that an earlier run has set. An annotation lists their keys. */
static void replace_entries(struct arena *a, struct value *meta, const char *member,
			    const struct value *wanted)
{
	const char *record = arena_printf(a, "tripod.io/gateway-%s", member);
	struct value *map = value_need_object(a, meta, member);
	scoped_buf keys = { 0 };

	for (char *rest = value_get_cstr(a, value_get(meta, "annotations"), record); rest != NULL;)
		value_remove(map, strsep(&rest, ","));
	for (size_t i = 0; i < value_member_count(wanted); i++) {
		const char *key = arena_text(a, member_key(value_member_at(wanted, i)));

		value_set_str(a, map, key, value_cstr(a, &value_member_at(wanted, i)->value));
		buf_printf(&keys, "%s%s", i > 0 ? "," : "", key);
	}
	value_set_str(a, value_need_object(a, meta, "annotations"), record,
		      arena_text(a, buf_bytes(&keys)));
}

static struct value copy_infrastructure(struct arena *a, const struct gateway *g, const char *key)
{
	const struct value *map = value_get(value_path(g->own.object, "spec.infrastructure"), key);

	return value_copy(a, map != NULL && map->type == VALUE_OBJECT ? map : NULL);
}

struct value gateway_begin_object(struct gateway_run *r, const struct gateway *g,
				  const struct cache_row *stored, const char *name)
{
	struct arena *a = r->a;
	struct value object = value_copy(a, gateway_read(r, stored)),
		     *meta = value_need_object(a, &object, "metadata"),
		     labels = copy_infrastructure(a, g, "labels");

	value_set_str(a, meta, "namespace", g->own.row->ns);
	value_set_str(a, meta, "name", name);
	gateway_set_owner(a, meta, g->own.row, KIND_GATEWAY);
	value_set_str(a, &labels, GATEWAY_MANAGED_LABEL, "true");
	if (strlen(g->own.row->name) <= LABEL_BYTES)
		value_set_str(a, &labels, GATEWAY_GROUP "/gateway-name", g->own.row->name);
	replace_entries(a, meta, "labels", &labels);
	return object;
}

void gateway_plan_object(struct gateway_run *r, const struct gateway *g, enum controller_kind kind,
			 const struct cache_row *stored, struct value *object)
{
	struct plan_op *op;

	map_set_u64(&r->kept, (uintptr_t)stored, r);
	if (stored != NULL && value_equal(r->a, gateway_read(r, stored), object))
		return;
	op = (stored == NULL ? plan_create : plan_update)(r->rc->plan, kind_resource(kind),
							  kind_message(kind), object);
	op->alone = true;
	op->tolerate = ERR_CONFLICT; /* The other change starts the next run. */
	if (g != NULL)
		op->on_failure = (struct plan_op_event){ .about = owner_refs_about(r->a, g->own.row,
										   KIND_GATEWAY),
							 .type = EVENT_WARNING,
							 .reason = "ServiceFailed",
							 .message = "%s" };
}

void gateway_plan_removal(struct gateway_run *r, const struct cache_row *row)
{
	if (!row->deleting && map_get_u64(&r->kept, (uintptr_t)row) == NULL)
		plan_delete(r->rc->plan, row, NULL)->alone = true;
}

/* ---- the Service ---- */

/* Names of Gateways may be longer than those of Services, have dots, and begin with a digit. */
static const char *name_service(struct arena *a, const struct cache_row *gateway)
{
	const char *name = gateway->name;

	if (strlen(name) + strlen(SUFFIX) > LABEL_BYTES || strchr(name, '.') != NULL ||
	    name[0] < 'a')
		return arena_printf(a, "gateway-%s", gateway->uid);
	return arena_printf(a, "%s" SUFFIX, name);
}

struct value gateway_describe_port(struct arena *a, const struct listener_port *port,
				   int64_t number)
{
	struct value item = value_object();

	value_set_str(a, &item, "name",
		      arena_printf(a, "%s-%d", port->udp ? "udp" : "tcp", (int)port->number));
	value_set_str(a, &item, "protocol", port->udp ? "UDP" : "TCP");
	value_set(a, &item, "port", value_int(number));
	return item;
}

static void set_annotations(struct arena *a, const struct gateway *g, struct value *service)
{
	struct value annotations = copy_infrastructure(a, g, "annotations");
	scoped_buf list = { 0 };

	VALUE_FOR(address, &g->requested)
		buf_printf(&list, "%s%s", list.len > 0 ? "," : "", value_cstr(a, address));
	value_set_nonempty(a, &annotations, "metallb.io/loadBalancerIPs",
			   arena_text(a, buf_bytes(&list)));
	replace_entries(a, value_get(service, "metadata"), "annotations", &annotations);
}

static bool has_udp(const struct gateway *g)
{
	for (size_t i = 0; i < g->port_count; i++)
		if (g->ports[i]->udp)
			return true;
	return false;
}

bool gateway_hides_clients(const struct gateway_run *r, const struct gateway *g)
{
	const struct value *labels = value_path(g->own.object, "spec.infrastructure.labels");

	return has_udp(g) &&
	       (r->rc->settings.has_external_proxy ||
		value_get(labels, "service.kubernetes.io/service-proxy-name") != NULL);
}

/* The policy Local keeps the addresses of clients. UDP goes directly to pods, which may be on any node.
 * Agents keep the TCP ports local with either policy. */
static void set_spec(struct arena *a, const struct gateway *g, struct value *service)
{
	struct value *spec = value_need_object(a, service, "spec"), ports = value_list();

	for (size_t i = 0; i < g->port_count; i++) {
		const struct listener_port *p = g->ports[i];
		struct value *item =
			value_append(a, &ports, gateway_describe_port(a, p, p->number));

		value_set(a, item, "targetPort", value_int(p->udp ? p->number : p->proxy_port));
		value_take(a, item, gateway_service_port(service, p->number, p->udp), "nodePort");
	}
	value_set(a, spec, "ports", ports);
	value_set_str(a, spec, "type", "LoadBalancer");
	value_set_str(a, spec, "externalTrafficPolicy", has_udp(g) ? "Cluster" : "Local");
	if (value_get(spec, "ipFamilyPolicy") == NULL)
		value_set_str(a, spec, "ipFamilyPolicy", "PreferDualStack");
}

static void read_addresses(struct arena *a, struct gateway *g, const struct value *service,
			   const char *name)
{
	struct value assigned = value_list();

	VALUE_FOR(item, value_path(service, "status.loadBalancer.ingress")) {
		bool is_ip = !value_empty(value_get(item, "ip"));
		const char *text = value_get_cstr(a, item, is_ip ? "ip" : "hostname");
		struct value *address = value_append(a, &g->addresses, value_object());

		value_set_str(a, address, "type", is_ip ? "IPAddress" : "Hostname");
		value_set_str(a, address, "value", text);
		value_append(a, &assigned, value_str(text));
	}
	VALUE_FOR(address, &g->requested)
		if (!value_list_has(&assigned, value_bytes(address)))
			fault_note(
				&g->programmed, "AddressNotUsable",
				arena_printf(a,
					     "%s is not assigned; see the events of the Service %s",
					     value_cstr(a, address), name));
	if (value_count(&assigned) == 0)
		fault_note(&g->programmed, "AddressNotAssigned",
			   arena_printf(a,
					"the Service %s has no address yet; it needs a "
					"LoadBalancerPool with a free one, or with nodeAddresses "
					"and free ports",
					name));
}

/* ---- ports of the nodes' own addresses ---- */

static bool holds_port(const struct value *service, const struct listener_port *port)
{
	return load_balancer_has_port(load_balancer_held_ports(service), port->udp ? "UDP" : "TCP",
				      port->number);
}

static bool is_port_of_ingress(const struct listener_port *port)
{
	return !port->udp && (port->number == LOAD_BALANCER_HTTP_PORT ||
			      port->number == LOAD_BALANCER_HTTPS_PORT);
}

/* Returns why HAProxy cannot serve the port together with Ingress, or NULL. */
static const char *refuse_sharing(const struct gateway *g, const struct listener_port *port,
				  const struct value *ranges)
{
	if (port->clients.type != VALUE_NULL)
		return "it asks for client certificates";
	if (value_count(ranges) > LIMIT_GATEWAY_SOURCES)
		return "the Service has too many source ranges";
	for (size_t i = 0; i < g->listener_count; i++) {
		const struct listener *l = g->listeners[i];
		const bool is_http = strcmp(l->protocol, "http") == 0;

		if (l->port != port)
			continue;
		if (port->number == LOAD_BALANCER_HTTP_PORT && !is_http)
			return "its protocol is not HTTP";
		if (port->number == LOAD_BALANCER_HTTPS_PORT &&
		    (is_http || strcmp(l->protocol, "tcp") == 0))
			return "its protocol is neither HTTPS nor TLS";
	}
	return NULL;
}

/* What agents need to divide the hosts between the listeners and Ingresses. */
static struct value describe_owners(struct gateway_run *r, const struct gateway *g,
				    const struct listener_port *port)
{
	struct value owners = value_object();
	struct arena *a = r->a;

	for (size_t i = 0; i < g->listener_count; i++) {
		const struct listener *l = g->listeners[i];
		const struct value *from = value_path(l->spec, "allowedRoutes.namespaces.from");
		struct value *owner;

		if (l->port != port || !l->served)
			continue;
		owner = value_need_object(a, &owners, l->host);
		value_set_str(a, owner, "namespace", l->parent->row->ns);
		value_set(a, owner, "created", value_int(gateway_date_listener(r, l).since_s));
		value_set(a, owner, "exclusive", value_bool(!value_is(from, "All")));
	}
	return owners;
}

static bool asks_for_source_ranges(const struct gateway *g)
{
	const struct value *annotations =
		value_path(g->own.object, "spec.infrastructure.annotations");

	return value_get_bytes(annotations, LOAD_BALANCER_SOURCE_RANGES).len > 0;
}

void gateway_describe_sharing(struct gateway_run *r, const struct gateway *g,
			      const struct listener_port *port, struct value *record)
{
	const struct cache_row *row =
		gateway_find(r, KIND_SERVICE, g->own.row->ns, name_service(r->a, g->own.row));
	const struct value *service = gateway_read(r, row);
	struct value ranges, sources = value_list();

	if (row == NULL || !cache_has_label(row, GATEWAY_MANAGED_LABEL, NULL)) {
		/* Only the Service closes the proxy's port, and a mistyped range or a quota can refuse it. */
		if (asks_for_source_ranges(g))
			value_set(r->a, record, "sources", value_list());
		return;
	}
	if (!is_port_of_ingress(port) || !holds_port(service, port))
		return;
	ranges = load_balancer_source_ranges(r->a, service);
	if (refuse_sharing(g, port, &ranges) != NULL)
		return;
	VALUE_FOR(range, &ranges) {
		struct cidr network;

		if (!cidr_parse_sloppy(value_bytes(range), &network))
			return; /* Validation has refused it. */
		network = cidr_masked(&network);
		value_append(r->a, &sources, value_str(arena_cidr_text(r->a, &network)));
	}
	value_set(r->a, record, "shared", value_bool(true));
	if (value_count(&sources) > 0)
		value_set(r->a, record, "sources", sources);
	value_set(r->a, record, "owners", describe_owners(r, g, port));
	value_set(r->a, record, "agreedUntil", value_int(r->dates.agreed_until_s));
}

static bool is_busy_on_all_nodes(struct gateway_run *r, const struct listener_port *port)
{
	struct cache_cursor at;
	bool busy = false;

	for (const struct cache_row *node = cache_first(reconcile_kind(r->rc, KIND_NODE), &at);
	     node != NULL; node = cache_next(&at)) {
		const char *health;

		if (!gateway_node_serves(node))
			continue;
		health = proxy_health_read(r->a, gateway_read(r, node));
		if (proxy_health_has_port(health, (uint16_t)port->number))
			return false;
		busy |= !proxy_health_is_down(health);
	}
	return busy;
}

static void check_held_ports(struct gateway_run *r, struct gateway *g, const struct value *service,
			     const char *name)
{
	struct arena *a = r->a;
	struct value ranges;

	if (load_balancer_held_ports(service) == NULL)
		return;
	ranges = load_balancer_source_ranges(a, service);
	for (size_t i = 0; i < g->port_count; i++) {
		const struct listener_port *port = g->ports[i];
		const char *why =
			is_port_of_ingress(port) ? refuse_sharing(g, port, &ranges) : NULL;

		if (!holds_port(service, port))
			fault_note(&g->programmed, "AddressNotUsable",
				   arena_printf(a,
						"port %d of the nodes is not assigned; see the "
						"events of the Service %s",
						(int)port->number, name));
		else if (why != NULL)
			fault_note(&g->programmed, "AddressNotUsable",
				   arena_printf(a, "port %d cannot be shared with Ingress: %s",
						(int)port->number, why));
		else if (is_port_of_ingress(port) && is_busy_on_all_nodes(r, port))
			fault_note(&g->programmed, "AddressNotUsable",
				   arena_printf(a, "another program has port %d on every node",
						(int)port->number));
	}
}

/* ---- plans ---- */

static void plan_service(struct gateway_run *r, struct gateway *g, const struct value nodes[2])
{
	const char *name = name_service(r->a, g->own.row);
	const struct cache_row *stored = gateway_find(r, KIND_SERVICE, g->own.row->ns, name);
	struct value service;
	GATEWAY_WORK(g->own.row);

	map_set_u64(&r->kept, (uintptr_t)stored, r);
	if (g->port_count == 0)
		return;
	if (stored != NULL && !cache_has_label(stored, GATEWAY_MANAGED_LABEL, NULL)) {
		fault_note(&g->programmed, "AddressNotAssigned",
			   arena_printf(r->a, "another Service has the name %s", name));
		return;
	}
	service = gateway_begin_object(r, g, stored, name);
	set_annotations(r->a, g, &service);
	set_spec(r->a, g, &service);
	gateway_plan_object(r, g, KIND_SERVICE, stored, &service);
	gateway_plan_endpoints(r, g, name, nodes);
	if (stored == NULL)
		fault_note(
			&g->programmed, "Pending",
			arena_printf(
				r->a,
				"the Service %s does not exist yet; see the events of the Gateway",
				name));
	read_addresses(r->a, g, gateway_read(r, stored), name);
	check_held_ports(r, g, gateway_read(r, stored), name);
	for (size_t i = 0; i < g->port_count; i++)
		if (!g->ports[i]->udp && value_count(&nodes[0]) + value_count(&nodes[1]) == 0)
			fault_note(&g->programmed, "NoResources",
				   "no ready node has HAProxy and an agent that supports Gateways");
}

/* The name of the class may have a typing error, the class is being replaced, or the Gateway was not read. */
static bool waits_for_class(struct gateway_run *r, const struct cache_row *service)
{
	const struct cache_row *gateway =
		cache_get_uid(reconcile_kind(r->rc, KIND_GATEWAY), service->controller->uid);
	const struct value *object = map_get_u64(&r->objects, (uintptr_t)gateway);
	const char *name = value_cstr(r->a, value_path(object, "spec.gatewayClassName"));

	return gateway != NULL && !gateway->deleting &&
	       gateway_find(r, KIND_GATEWAY_CLASS, "", name) == NULL;
}

void gateway_plan_services(struct gateway_run *r)
{
	static const enum controller_kind kinds[] = { KIND_SERVICE, KIND_ENDPOINT_SLICE };
	struct cache_cursor at;
	struct value nodes[2];

	gateway_list_nodes(r, nodes);
	plan_group_begin(r->rc->plan, false);
	for (size_t i = 0; i < r->parent_count && r->parent_list[i]->kind == KIND_GATEWAY; i++)
		plan_service(r, r->parent_list[i]->gateway, nodes);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		for (const struct cache_row *row =
			     cache_first(reconcile_kind(r->rc, kinds[i]), &at);
		     row != NULL; row = cache_next(&at))
			if (row->controller != NULL &&
			    cache_has_label(row, GATEWAY_MANAGED_LABEL, NULL) &&
			    kind_of_owner(row->controller) == KIND_GATEWAY &&
			    !(kinds[i] == KIND_SERVICE && waits_for_class(r, row)))
				gateway_plan_removal(r, row);
	plan_group_end(r->rc->plan);
}
