/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: BackendTLSPolicies. The oldest one for a port applies, or else the oldest one for its Service. If that
 * is invalid, the port gets no connection, also none without TLS.
 *
 * A policy is examined, and gets a status, only when a route of one of Tripod's Gateways uses its Service.
 * [fields: unchecked]
 */
#include "ctrl/gateway/gateway.h"

#define ANCESTORS_MAX 16

struct policy {
	const struct cache_row *row;
	const struct value *object;
	struct value tls; /* For the table; null until the policy is examined. */
	struct fault valid, resolved, attached;
	const struct gateway *ancestors[ANCESTORS_MAX];
	size_t ancestor_count;
};

/* Those of a Service are a list, the newest first. */
struct policy_target {
	struct policy *policy;
	const char *port; /* "" = all. */
	struct policy_target *next;
};

static void add_target(struct gateway_run *r, struct policy *p, const struct value *ref)
{
	const char *key =
		arena_printf(r->a, "%s/%s", p->row->ns, value_get_cstr(r->a, ref, "name"));
	struct policy_target *t = ARENA_NEW(r->a, struct policy_target);

	if (!value_empty(value_get(ref, "group")) || !value_is(value_get(ref, "kind"), "Service"))
		return;
	*t = (struct policy_target){ p, value_get_cstr(r->a, ref, "sectionName"),
				     map_set(&r->targets, BYTES_STR(key), t) };
	for (const struct policy_target *o = t->next;
	     o != NULL && p->attached.reason == NULL && gateway_spend(r, 1); o = o->next)
		if (strcmp(o->port, t->port) == 0)
			fault_note(&p->attached, "Conflicted",
				   arena_printf(r->a, "an older policy applies to %s", key));
}

static void read_policy(struct gateway_run *r, const struct cache_row *row, void *data)
{
	struct policy *p = &r->policies[r->policy_count++];
	GATEWAY_WORK(row);

	p->row = row;
	if (gateway_affords(r, row, KIND_BACKEND_TLS_POLICY))
		p->object = gateway_read(r, row);
	if (p->object == NULL)
		map_set(&r->unknown_policies, BYTES_STR(row->ns), p);
	VALUE_FOR(ref, value_path(p->object, "spec.targetRefs"))
		add_target(r, p, ref);
	/* The version v1alpha2 is not supported, but its target must not be used without TLS. */
	add_target(r, p, value_path(p->object, "spec.targetRef"));
}

void gateway_read_policies(struct gateway_run *r)
{
	const enum controller_kind kind = KIND_BACKEND_TLS_POLICY;
	const struct cache_row **rows;
	const size_t count = gateway_list(r, &kind, 1, &rows);

	r->policies = arena_zalloc(r->a, count * sizeof(*r->policies));
	gateway_visit(r, rows, count, read_policy, NULL);
}

/* HAProxy compares a certificate only with the name that it has sent. */
static bool allows_hostname(const struct value *validation)
{
	const struct value *names = value_get(validation, "subjectAltNames");

	VALUE_FOR(name, names)
		if (value_same_text(name, validation, "hostname"))
			return true;
	return value_count(names) == 0;
}

static void examine_policy(struct gateway_run *r, struct policy *p)
{
	const struct value *spec = value_get(p->object, "spec"),
			   *validation = value_get(spec, "validation"),
			   *known = value_get(validation, "wellKnownCACertificates");
	struct value authorities = value_list();
	struct arena *a = r->a;
	GATEWAY_WORK(p->row);

	gateway_check_members(a, spec, ",options,targetRefs,validation,", "Invalid", &p->valid);
	gateway_check_members(a, value_get(spec, "options"), "", "Invalid", &p->valid);
	if (!allows_hostname(validation))
		fault_note(
			&p->valid, "Invalid",
			"subjectAltNames must include the hostname: no other name can be verified");
	VALUE_FOR(to, value_get(validation, "caCertificateRefs")) {
		const struct reference ref = { KIND_BACKEND_TLS_POLICY, p->row->ns, to,
					       "InvalidKind", "InvalidCACertificateRef" };
		const char *name = gateway_resolve_pem(r, &ref, false, &p->resolved);

		if (name != NULL)
			value_append(a, &authorities, value_str(name));
	}
	p->tls = value_object();
	value_take(a, &p->tls, validation, "hostname");
	if (value_is(known, "System"))
		value_set(a, &p->tls, "system", value_bool(true));
	else if (!value_empty(known))
		fault_note(&p->valid, "Invalid", "wellKnownCACertificates must be System");
	else if (value_count(&authorities) == 0)
		fault_note(&p->valid, "NoValidCACertificate", "there is no valid CA");
	else
		value_set(a, &p->tls, "authorities", authorities);
}

static void add_ancestor(struct policy *p, const struct gateway *g)
{
	for (size_t i = 0; i < p->ancestor_count; i++)
		if (p->ancestors[i] == g)
			return;
	if (p->ancestor_count < ANCESTORS_MAX)
		p->ancestors[p->ancestor_count++] = g;
}

static bool has_port(const struct value *service, const char *name)
{
	VALUE_FOR(port, value_path(service, "spec.ports"))
		if (value_is(value_get(port, "name"), name))
			return true;
	return name[0] == '\0';
}

bool gateway_apply_policy(struct gateway_run *r, const struct route *route,
			  const struct cache_row *service, const char *port_name,
			  struct value *backend)
{
	const char *key = arena_printf(route->a, "%s/%s", service->ns, service->name);
	const struct policy *of_port = NULL, *of_service = NULL, *chosen;

	/* A policy that is set aside may demand TLS for any Service of its namespace. */
	if (map_get(&r->unknown_policies, BYTES_STR(service->ns)) != NULL)
		return false;
	for (const struct policy_target *t = map_get(&r->targets, BYTES_STR(key)); t != NULL;
	     t = t->next) {
		if (!gateway_spend(r, service->object.len / GATEWAY_STEP_COST))
			return false;
		if (t->policy->tls.type == VALUE_NULL)
			examine_policy(r, t->policy);
		for (size_t i = 0; i < route->gateway_count; i++)
			add_ancestor(t->policy, route->gateways[i]);
		if (!has_port(gateway_read(r, service), t->port))
			fault_note(&t->policy->attached, "TargetNotFound",
				   "a sectionName is no port of its Service");
		if (t->port[0] == '\0')
			of_service = t->policy;
		else if (strcmp(t->port, port_name) == 0)
			of_port = t->policy;
	}
	chosen = of_port ?: of_service;
	if (chosen != NULL && chosen->valid.reason == NULL)
		value_set(route->a, backend, "tls", chosen->tls);
	return chosen == NULL || chosen->valid.reason == NULL;
}

static struct value describe_ancestor(struct gateway_run *r, const struct policy *p,
				      const struct cache_row *gateway)
{
	struct value ref = value_object();
	struct condition_list c;

	value_set_str(r->a, &ref, "group", GATEWAY_GROUP);
	value_set_str(r->a, &ref, "kind", "Gateway");
	value_set_str(r->a, &ref, "namespace", gateway->ns);
	value_set_str(r->a, &ref, "name", gateway->name);
	c = gateway_begin_conditions(r, r->a, p->row,
				     gateway_find_entry(r->a,
							value_path(p->object, "status.ancestors"),
							"ancestorRef", &ref));
	gateway_add_verdict(&c, "Accepted", p->attached.reason != NULL ? p->attached : p->valid);
	gateway_add_verdict(&c, "ResolvedRefs", p->resolved);
	return gateway_make_entry(&c, "ancestorRef", &ref);
}

void gateway_report_policies(struct gateway_run *r)
{
	for (size_t n = 0; n < r->policy_count; n++) {
		const struct policy *p = &r->policies[n];
		struct value entries = value_list();
		GATEWAY_WORK(p->row);

		if (p->object == NULL)
			continue;
		for (size_t i = 0; i < p->ancestor_count; i++)
			value_append(r->a, &entries,
				     describe_ancestor(r, p, p->ancestors[i]->own.row));
		gateway_report_entries(r, r->a, p->row, p->object, "ancestors", &entries,
				       ANCESTORS_MAX);
	}
}
