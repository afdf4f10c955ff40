/* SPDX-License-Identifier: Apache-2.0 */
/* step: decides which GatewayClasses, Gateways and ListenerSets are accepted. Those of other controllers are skipped. [fields: unchecked] */
#include "base/array.h"
#include "base/ip.h"
#include "ctrl/gateway/gateway.h"

/* Of the Service, endpoints, record and status, which are made later in the run. */
#define PARENT_COST   16384
#define LISTENER_COST 2048

static bool is_own_class(const struct value *object)
{
	return value_is(value_path(object, "spec.controllerName"), GATEWAY_CONTROLLER);
}

/* The table must not be removed because an object cannot be read. */
static bool may_be_own_class(struct arena *a, const struct cache_row *row)
{
	const struct value *object = gateway_read_or_skip(a, row);

	return object == NULL || is_own_class(object);
}

bool gateway_has_own_class(const struct cache_kind *classes)
{
	scoped_arena a = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *row = classes == NULL ? NULL : cache_first(classes, &at);
	     row != NULL; row = cache_next(&at))
		if (may_be_own_class(&a, row))
			return true;
	return false;
}

bool gateway_has_own_gateway(struct cache_kind *const *kinds)
{
	struct cache_cursor at;

	if (kinds[KIND_GATEWAY] == NULL)
		return false;
	for (const struct cache_row *row = cache_first(kinds[KIND_GATEWAY], &at); row != NULL;
	     row = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *object = gateway_read_or_skip(&a, row),
				   *name = value_path(object, "spec.gatewayClassName");
		const struct cache_row *class =
			cache_get(kinds[KIND_GATEWAY_CLASS], "", value_cstr(&a, name));

		if (object == NULL || (class != NULL && may_be_own_class(&a, class)))
			return true;
	}
	return false;
}

/* False: it is not Tripod's. Accepts NULL. */
static bool check_class(struct gateway_run *r, const struct cache_row *row, struct fault *f)
{
	const struct value *object = gateway_read(r, row);

	if (value_path(object, "spec.parametersRef") != NULL)
		fault_note(f, "InvalidParameters", "a GatewayClass of Tripod takes no parameters");
	return is_own_class(object);
}

static void add_parent(struct gateway_run *r, struct parent *p)
{
	gateway_spend(r, PARENT_COST + LISTENER_COST * value_count(value_path(p->object,
									      "spec.listeners")));
	gateway_warn_of_annotations(r, p->row, p->kind, p->object);
	map_set_u64(&r->parents, (uintptr_t)p->row, p);
	ARENA_GROW_BY_COUNT(r->a, r->parent_list, r->parent_count);
	r->parent_list[r->parent_count++] = p;
}

struct parent *gateway_find_parent(struct gateway_run *r, const struct value *ref, const char *ns)
{
	scoped_arena a = { 0 };
	const char *name = gateway_text(&a, ref, "kind", "Gateway");
	enum controller_kind kind = strcmp(name, "Gateway") == 0 ? KIND_GATEWAY : KIND_LISTENER_SET;

	if (strcmp(gateway_text(&a, ref, "group", GATEWAY_GROUP), GATEWAY_GROUP) != 0 ||
	    strcmp(name, kind_name(kind)) != 0 || r->rc->kinds[kind] == NULL)
		return NULL;
	return map_get_u64(&r->parents, (uintptr_t)cache_get(r->rc->kinds[kind],
							     gateway_text(&a, ref, "namespace", ns),
							     value_get_cstr(&a, ref, "name")));
}

static void read_addresses(struct gateway_run *r, struct gateway *g, const struct value *list)
{
	g->requested = value_list();
	g->addresses = value_list();
	VALUE_FOR(item, list) {
		struct bytes text = value_get_bytes(item, "value");
		struct ip ip;

		if (strcmp(gateway_text(r->a, item, "type", "IPAddress"), "IPAddress") != 0 ||
		    (text.len > 0 && !ip_parse_sloppy(text, &ip)))
			fault_note(&g->own.accepted, "UnsupportedAddress",
				   "only IP addresses are supported");
		else if (text.len > 0)
			value_append(r->a, &g->requested, value_str(arena_ip_text(r->a, &ip)));
	}
}

static void read_gateway(struct gateway_run *r, const struct cache_row *row)
{
	const struct value *object = gateway_read(r, row), *spec = value_get(object, "spec");
	const struct reference identity = { KIND_GATEWAY, row->ns,
					    value_path(spec, "tls.backend.clientCertificateRef"),
					    "InvalidClientCertificateRef",
					    "InvalidClientCertificateRef" };
	struct gateway *g = ARENA_NEW(r->a, struct gateway);
	struct parent *p = &g->own;

	*p = (struct parent){ .row = row, .kind = KIND_GATEWAY, .object = object, .gateway = g };
	if (row->deleting ||
	    !check_class(r,
			 gateway_find(r, KIND_GATEWAY_CLASS, "",
				      value_get_cstr(r->a, spec, "gatewayClassName")),
			 &p->accepted))
		return;
	if (value_path(spec, "infrastructure.parametersRef") != NULL)
		fault_note(&p->accepted, "InvalidParameters",
			   "a Gateway of Tripod takes no parameters");
	gateway_check_members(
		r->a, spec,
		",addresses,allowedListeners,gatewayClassName,infrastructure,listeners,tls,",
		"Invalid", &p->accepted);
	read_addresses(r, g, value_get(spec, "addresses"));
	if (identity.to != NULL)
		g->identity = gateway_resolve_pem(r, &identity, true, &g->resolved) ?: "";
	add_parent(r, p);
	gateway_read_listeners(r, p);
}

static void read_set(struct gateway_run *r, const struct cache_row *row)
{
	const struct value *object = gateway_read(r, row);
	const struct parent *owner =
		gateway_find_parent(r, value_path(object, "spec.parentRef"), row->ns);
	struct parent *p = ARENA_NEW(r->a, struct parent);

	if (owner == NULL || owner->kind != KIND_GATEWAY)
		return;
	*p = (struct parent){
		.row = row, .kind = KIND_LISTENER_SET, .object = object, .gateway = owner->gateway
	};
	add_parent(r, p);
	if (!gateway_admits(r, owner, value_path(owner->object, "spec.allowedListeners.namespaces"),
			    "None", row->ns))
		fault_note(&p->accepted, "NotAllowed",
			   "allowedListeners of the Gateway does not include this namespace");
	else if (owner->accepted.reason != NULL)
		fault_note(&p->accepted, "ParentNotAccepted", "the Gateway is not accepted");
	else
		gateway_read_listeners(r, p);
	p->gateway->sets += p->accepted.reason == NULL;
}

static void read_class(struct gateway_run *r, const struct cache_row *row)
{
	struct fault f = { 0 };

	if (check_class(r, row, &f))
		gateway_report_class(r, row, f);
}

static void read_object(struct gateway_run *r, const struct cache_row *row, void *data)
{
	const enum controller_kind *kind = data;
	GATEWAY_WORK(row);

	if (work_is_set_aside(&work) || !gateway_affords(r, row, *kind) ||
	    gateway_read(r, row) == NULL)
		return;
	if (*kind == KIND_GATEWAY_CLASS)
		read_class(r, row);
	else if (*kind == KIND_GATEWAY)
		read_gateway(r, row);
	else
		read_set(r, row);
}

void gateway_read_parents(struct gateway_run *r)
{
	enum controller_kind kinds[] = { KIND_GATEWAY_CLASS, KIND_GATEWAY, KIND_LISTENER_SET };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const struct cache_row **rows;
		const size_t count = gateway_list(r, &kinds[i], 1, &rows);

		gateway_visit(r, rows, count, read_object, &kinds[i]);
	}
}
