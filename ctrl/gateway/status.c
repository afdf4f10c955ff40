/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the statuses of Gateway API.
 *
 * Entries and conditions of other controllers are kept. A write names the revision that was read, so that it
 * cannot undo theirs.
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "base/array.h"
#include "ctrl/conditions.h"
#include "ctrl/gateway/gateway.h"

/* For routes in one run. The next change of the table waits for these writes. */
#define WRITES_MAX     500
#define ASSURED_WRITES 20 /* For each namespace. */

/* Sorted, as the API requires. */
static const char *const features[] = {
	"BackendTLSPolicy",
	"GRPCRoute",
	"GRPCRouteNamedRouteRule",
	"Gateway",
	"GatewayAddressEmpty",
	"GatewayBackendClientCertificate",
	"GatewayFrontendClientCertificateValidation",
	"GatewayFrontendClientCertificateValidationInsecureFallback",
	"GatewayHTTPListenerIsolation",
	"GatewayHTTPSListenerDetectMisdirectedRequests",
	"GatewayInfrastructurePropagation",
	"GatewayPort8080",
	"GatewayStaticAddresses",
	"HTTPRoute",
	"HTTPRoute303RedirectStatusCode",
	"HTTPRoute307RedirectStatusCode",
	"HTTPRoute308RedirectStatusCode",
	"HTTPRouteBackendProtocolH2C",
	"HTTPRouteBackendProtocolWebSocket",
	"HTTPRouteBackendRequestHeaderModification",
	"HTTPRouteBackendTimeout",
	"HTTPRouteCORS",
	"HTTPRouteDestinationPortMatching",
	"HTTPRouteHostRewrite",
	"HTTPRouteMethodMatching",
	"HTTPRouteNamedRouteRule",
	"HTTPRouteParentRefPort",
	"HTTPRoutePathRedirect",
	"HTTPRoutePathRewrite",
	"HTTPRoutePortRedirect",
	"HTTPRouteQueryParamMatching",
	"HTTPRouteRequestTimeout",
	"HTTPRouteResponseHeaderModification",
	"HTTPRouteSchemeRedirect",
	"ListenerSet",
	"ReferenceGrant",
	"TCPRoute",
	"TLSRoute",
	"TLSRouteModeMixed",
	"TLSRouteModeTerminate",
	"UDPRoute",
};

/* ---- conditions ---- */

struct condition_list gateway_begin_conditions(const struct gateway_run *r, struct arena *a,
					       const struct cache_row *row,
					       const struct value *stored)
{
	struct condition_list c = { a, stored, row->generation, reconcile_now_s(r->rc),
				    value_list() };

	/* Types of others have a domain. */
	VALUE_FOR(item, value_get(stored, "conditions"))
		if (strchr(value_get_cstr(a, item, "type"), '/') != NULL)
			value_append(a, &c.items, *item);
	return c;
}

void gateway_add_condition(struct condition_list *c, const char *type, bool holds, struct fault why)
{
	struct value *item = value_append(c->a, &c->items, value_object());
	const char *status = holds ? "True" : "False";

	value_set_str(c->a, item, "type", type);
	value_set_str(c->a, item, "status", status);
	value_set_str(c->a, item, "reason", why.reason ?: type);
	value_set_str(c->a, item, "message", why.message ?: "");
	value_set(c->a, item, "observedGeneration", value_int(c->generation));
	if (condition_is(c->stored, type, status))
		value_take(c->a, item, condition_find(c->stored, type), "lastTransitionTime");
	else
		value_set(c->a, item, "lastTransitionTime", condition_time(c->a, c->now_s));
}

void gateway_add_verdict(struct condition_list *c, const char *type, struct fault f)
{
	gateway_add_condition(c, type, f.reason == NULL, f);
}

/* ---- writes ---- */

/* Writes these members of the status if one differs. Returns the write, or NULL. */
static struct status_write *report_status(struct gateway_run *r, struct arena *a,
					  const struct cache_row *row, const struct value *object,
					  const struct value *status)
{
	bool same = true;

	for (size_t i = 0; i < value_member_count(status); i++) {
		const struct member *m = value_member_at(status, i);
		const struct value *stored =
			value_get_key(value_get(object, "status"), member_key(m));

		same &= stored == NULL ? value_empty(&m->value) : value_equal(a, stored, &m->value);
	}
	if (same)
		return NULL;
	ARENA_GROW_BY_COUNT(r->a, r->writes, r->write_count);
	r->writes[r->write_count] = (struct status_write){
		.row = row,
		.patch = arena_printf(r->a,
				      "{\"metadata\":{\"resourceVersion\":\"%lld\"},\"status\":%s}",
				      (long long)row->revision, arena_json_text(a, status)),
		.tolerate = ERR_CONFLICT,
	};
	return &r->writes[r->write_count++];
}

static bool is_ours(const struct value *entry)
{
	return value_is(value_get(entry, "controllerName"), GATEWAY_CONTROLLER);
}

const struct value *gateway_find_entry(struct arena *a, const struct value *list, const char *key,
				       const struct value *ref)
{
	VALUE_FOR(entry, list)
		if (is_ours(entry) && value_equal(a, value_get(entry, key), ref))
			return entry;
	return NULL;
}

struct value gateway_make_entry(const struct condition_list *c, const char *key,
				const struct value *ref)
{
	struct value entry = value_object();

	value_set(c->a, &entry, key, *ref);
	value_set_str(c->a, &entry, "controllerName", GATEWAY_CONTROLLER);
	value_set(c->a, &entry, "conditions", c->items);
	return entry;
}

/* Our entries keep their places: two controllers that both move theirs to the end would never stop. */
void gateway_report_entries(struct gateway_run *r, struct arena *a, const struct cache_row *row,
			    const struct value *object, const char *member,
			    const struct value *ours, size_t most)
{
	struct value status = value_object(), *list = value_need_list(a, &status, member);
	struct budget *budget = gateway_need_budget(r, row->ns);
	size_t next = 0;

	if (r->write_count >= WRITES_MAX && budget->writes >= ASSURED_WRITES) {
		plan_again(r->rc->plan, 1000);
		return;
	}
	VALUE_FOR(entry, value_get(value_get(object, "status"), member)) {
		if (entry != NULL && !is_ours(entry))
			value_append(a, list, *entry);
		else if (next < value_count(ours))
			value_append(a, list, *value_item(ours, next++));
	}
	while (next < value_item_count(ours) && value_count(list) < most)
		value_append(a, list, *value_item(ours, next++));
	if (report_status(r, a, row, object, &status) != NULL)
		budget->writes++;
}

/* ---- classes ---- */

/* The features are written apart, since older definitions refuse their present form. */
void gateway_report_class(struct gateway_run *r, const struct cache_row *row, struct fault f)
{
	const struct value *object = gateway_read(r, row);
	struct condition_list c =
		gateway_begin_conditions(r, r->a, row, value_get(object, "status"));
	struct value status = value_object(), *list;
	struct status_write *w;

	gateway_add_verdict(&c, "Accepted", f);
	value_set(r->a, &status, "conditions", c.items);
	if (report_status(r, r->a, row, object, &status) != NULL)
		return;
	list = value_need_list(r->a, &status, "supportedFeatures");
	for (size_t i = 0; i < ARRAY_SIZE(features); i++)
		value_set_str(r->a, value_append(r->a, list, value_object()), "name", features[i]);
	w = report_status(r, r->a, row, object, &status);
	if (w != NULL)
		w->tolerate = ERR_INVALID;
}

/* ---- Gateways and ListenerSets ---- */

static struct value describe_listener(struct gateway_run *r, const struct listener *l)
{
	const struct parent *p = l->parent;
	struct value item = value_object(), kinds = value_list();
	struct fault programmed = l->conflict;
	const struct value *stored = NULL;
	struct condition_list c;
	struct arena *a = r->a;

	VALUE_FOR(other, value_path(p->object, "status.listeners"))
		if (value_is(value_get(other, "name"), l->name))
			stored = other;
	if (!l->served)
		fault_note(&programmed, "Invalid", l->accepted.message ?: l->resolved.message ?: p->accepted.message);
	if (p->gateway->programmed.reason != NULL)
		fault_note(&programmed, "Pending", "the Gateway is not programmed");
	c = gateway_begin_conditions(r, a, p->row, stored);
	gateway_add_verdict(&c, "Accepted", l->accepted);
	gateway_add_verdict(&c, "Programmed", programmed);
	gateway_add_verdict(&c, "ResolvedRefs", l->resolved);
	if (l->conflict.reason != NULL)
		gateway_add_condition(&c, "Conflicted", true, l->conflict);
	VALUE_FOR(name, &l->kinds) {
		struct value *kind = value_append(a, &kinds, value_object());

		value_set_str(a, kind, "group", GATEWAY_GROUP);
		value_set(a, kind, "kind", *name);
	}
	value_set_str(a, &item, "name", l->name);
	value_set(a, &item, "supportedKinds", kinds);
	value_set(a, &item, "attachedRoutes", value_int(l->routes));
	value_set(a, &item, "conditions", c.items);
	return item;
}

static void describe_gateway(const struct gateway *g, struct condition_list *c,
			     struct value *status)
{
	struct fault programmed = { 0 }, resolved = g->resolved;
	bool served = false, insecure = false;

	for (size_t i = 0; i < g->listener_count; i++) {
		const struct listener *l = g->listeners[i];

		served |= l->served;
		insecure |= l->served && l->port->any_client;
		if (l->parent == &g->own && l->resolved.reason != NULL)
			fault_note(&resolved, "ListenersNotResolved", l->resolved.message);
	}
	if (!served)
		fault_note(&programmed, "Invalid",
			   g->own.accepted.message ?: "no listener is valid");
	gateway_add_verdict(c, "Programmed", served ? g->programmed : programmed);
	gateway_add_verdict(c, "ResolvedRefs", resolved);
	if (insecure)
		gateway_add_condition(
			c, "InsecureFrontendValidationMode", true,
			(struct fault){ "ConfigurationChanged",
					"clients without a valid certificate are served" });
	value_set(c->a, status, "addresses", g->addresses);
	value_set(c->a, status, "attachedListenerSets", value_int(g->sets));
}

void gateway_report_parent(struct gateway_run *r, const struct parent *p)
{
	struct condition_list c =
		gateway_begin_conditions(r, r->a, p->row, value_get(p->object, "status"));
	struct value status = value_object(), listeners = value_list();
	struct fault accepted = p->accepted, programmed = p->accepted;
	GATEWAY_WORK(p->row);

	for (size_t i = 0; i < p->listener_count; i++) {
		const struct listener *l = &p->listeners[i];

		value_append(r->a, &listeners, describe_listener(r, l));
		if (!l->served)
			fault_note(&accepted, "ListenersNotValid",
				   arena_printf(r->a, "the listener %s is not valid", l->name));
	}
	gateway_add_condition(&c, "Accepted", p->accepted.reason == NULL, accepted);
	if (p->gateway->programmed.reason != NULL)
		fault_note(&programmed, "ParentNotProgrammed", "the Gateway is not programmed");
	if (p->kind == KIND_GATEWAY)
		describe_gateway(p->gateway, &c, &status);
	else
		gateway_add_verdict(&c, "Programmed", programmed);
	value_set(r->a, &status, "conditions", c.items);
	value_set(r->a, &status, "listeners", listeners);
	report_status(r, r->a, p->row, p->object, &status);
}
