/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the controller of Gateway API. It runs while the definitions of GatewayClass and Gateway exist.
 * Until a class is Tripod's it watches only classes, since the definitions may be those of another implementation.
 * It watches Secrets and ConfigMaps only while such a class has a Gateway.
 *
 *   classes -> Gateways, ListenerSets -> listeners -> routes with their backends and policies
 *           -> the table for agents, a Service for each Gateway, the statuses
 *
 * All objects share one key, since precedence, ports and limits depend on all of them. A run decides
 * from the beginning, and writes what differs. The failure of a write stops no other. Each namespace
 * has a budget in a run (budget.c). If the key is set aside all the same, a second key closes all guards.
 */
#include "ctrl/gateway/gateway.h"

#include "api/machinery/tripod/proxy_health.h"
#include "ctrl/core/custom_resource.h"

/* The pause between runs grows with their cost, so that other controllers get the thread. */
#define PAUSE_MS_MIN 20
#define PAUSE_MS_MAX 900
#define COST_PER_MS  25000

static void free_verdicts(struct map *verdicts)
{
	MAP_FOR(char, why, verdicts)
		free(why);
	map_deinit(verdicts);
}

void gateway_free_memory(void *shared)
{
	struct gateway_memory *memory = shared;

	map_deinit(&memory->used);
	map_deinit(&memory->warnings);
	free_verdicts(&memory->verdicts);
}

void gateway_end_run(struct gateway_run *r)
{
	struct map *maps[] = { &r->objects,       &r->parents,          &r->proxy_ports,
			       &r->stored_ports,  &r->targets,          &r->copies,
			       &r->users,         &r->middlewares,      &r->shares,
			       &r->kept,          &r->unknown_policies, &r->budgets,
			       &r->stored_routes, &r->ingress_hosts,    &r->first_routes,
			       &r->admissions,    &r->missing_guards,   &r->ingresses_below,
			       &r->gateway_hosts };

	free_verdicts(&r->memory->verdicts);
	r->memory->verdicts = r->verdicts;
	map_deinit(&r->memory->warnings);
	r->memory->warnings = r->warnings;
	r->memory->next_run_ms = r->rc->monotonic_ms +
				 min(PAUSE_MS_MIN + (r->spent + r->allowances_used) / COST_PER_MS,
				     (size_t)PAUSE_MS_MAX);
	for (size_t i = 0; i < ARRAY_SIZE(maps); i++)
		map_deinit(maps[i]);
	for (size_t i = 0; i < GATEWAY_PARTS; i++)
		buf_deinit(&r->parts[i]);
	host_ledger_deinit(&r->dates.ledger);
}

static void plan_statuses(struct gateway_run *r)
{
	for (size_t i = 0; i < r->parent_count; i++)
		gateway_report_parent(r, r->parent_list[i]);
	gateway_report_policies(r);
	plan_group_begin(r->rc->plan, false);
	for (size_t i = 0; i < r->write_count; i++) {
		const struct status_write *w = &r->writes[i];
		struct plan_op *op =
			plan_patch(r->rc->plan, w->row, "status", CLIENT_MERGE_PATCH, w->patch);

		op->alone = true;
		op->tolerate = w->tolerate;
	}
	plan_group_end(r->rc->plan);
}

static void plan_gateways(struct gateway_run *r, bool has_secrets)
{
	map_deinit(&r->memory->used);
	if (has_secrets) {
		gateway_read_allowances(r);
		gateway_reserve_ports(r);
		gateway_read_dates(r);
	}
	gateway_read_parents(r);
	gateway_read_policies(r);
	gateway_read_ingresses(r);
	gateway_read_routes(r);
	gateway_plan_class(r);
	if (has_secrets)
		gateway_plan_table(r);
	gateway_plan_services(r);
	plan_statuses(r);
	gateway_end_run(r);
}

static struct err *gateway_reconcile(struct reconcile *rc)
{
	struct gateway_run r = { .rc = rc,
				 .a = rc->arena,
				 .table = &gateway_table_part,
				 .memory = reconcile_shared(rc, struct gateway_memory) };
	/* Another controller may have just begun to watch them. */
	const bool has_secrets = rc->kinds[KIND_SECRET] != NULL && rc->kinds[KIND_SECRET]->synced;

	if (strcmp(rc->name, GATEWAY_CLOSING_KEY) == 0) {
		if (has_secrets && gateway_key_is_set_aside(&gateway_controller)) {
			gateway_plan_closing(&r);
			gateway_end_run(&r);
		}
		return NULL;
	}
	if (rc->kinds[KIND_GATEWAY] == NULL) {
		if (!gateway_plan_class(&r))
			gateway_plan_table_removal(&r);
		return NULL;
	}
	if (!has_secrets && !r.memory->table_is_removed && gateway_plan_table_removal(&r))
		return NULL;
	r.memory->table_is_removed = !has_secrets;
	if (rc->monotonic_ms < r.memory->next_run_ms)
		plan_again(rc->plan, r.memory->next_run_ms - rc->monotonic_ms);
	else
		plan_gateways(&r, has_secrets);
	return NULL;
}

/* ---- keys ---- */

void gateway_enqueue(struct enqueue *e, const struct cache_row *old, const struct cache_row *row)
{
	enqueue_key(e, "", GATEWAY_KEY);
	enqueue_key(e, "", GATEWAY_CLOSING_KEY);
}

bool gateway_is_used(const struct enqueue *e, const struct cache_row *row, const char *name)
{
	const struct gateway_memory *memory = e->shared;

	ASSERT(row != NULL);
	return map_get_u64(&memory->used, gateway_hash_name(row->kind, row->ns, name)) != NULL;
}

static void enqueue_if_used(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (e->all || gateway_is_used(e, row ?: old, (row ?: old)->name))
		gateway_enqueue(e, old, row);
}

static void enqueue_for_ingress(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	const struct gateway_memory *memory = e->shared;

	if (memory->shares_ports)
		gateway_enqueue(e, old, row);
}

/* The slices of a backend are used by the name of their Service. */
static void enqueue_for_slice(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	const struct cache_row *versions[] = { old ?: row, row ?: old };

	for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
		scoped_free char *service =
			mem_text(cache_label(versions[i], "kubernetes.io/service-name"));

		if (gateway_is_used(e, versions[i], service))
			gateway_enqueue(e, old, row);
	}
	enqueue_if_used(e, old, row);
}

static bool is_same_endpoint(struct arena *a, const struct value *old, const struct value *node)
{
	return value_equal(a, value_path(old, "status.addresses"),
			   value_path(node, "status.addresses")) &&
	       strcmp(proxy_health_read(a, old), proxy_health_read(a, node)) == 0;
}

static void enqueue_for_node(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	scoped_arena a = { 0 };

	if (e->kinds[KIND_GATEWAY] == NULL || e->kinds[KIND_GATEWAY]->count == 0)
		return;
	if (gateway_node_serves(old) != gateway_node_serves(row) ||
	    (gateway_node_serves(row) &&
	     !is_same_endpoint(&a, cache_read(&a, old), cache_read(&a, row))))
		gateway_enqueue(e, old, row);
}

bool gateway_is_defined(const struct cache_kind *definitions, enum controller_kind kind)
{
	scoped_arena a = { 0 };

	return custom_resource_version(&a, definitions, kind_resource(kind)) != NULL;
}

/* Most watches that have begun outlast the last class, so that its statuses and endpoints are removed. */
static bool is_in_use(struct cache_kind *const *kinds, enum controller_kind kind)
{
	if (kind == KIND_SECRET || kind == KIND_CONFIG_MAP)
		return gateway_has_own_gateway(kinds);
	return kind == KIND_GATEWAY_CLASS || kinds[KIND_GATEWAY] != NULL ||
	       gateway_has_own_class(kinds[KIND_GATEWAY_CLASS]);
}

static bool needs_kind(struct cache_kind *const *kinds, enum controller_kind kind)
{
	const struct cache_kind *definitions = kinds[KIND_CUSTOM_RESOURCE_DEFINITION];
	const bool is_custom =
		kind == KIND_MIDDLEWARE || strcmp(kind_resource(kind)->group, GATEWAY_GROUP) == 0;

	return gateway_is_defined(definitions, KIND_GATEWAY_CLASS) &&
	       gateway_is_defined(definitions, KIND_GATEWAY) && is_in_use(kinds, kind) &&
	       (!is_custom || gateway_is_defined(definitions, kind));
}

const struct controller gateway_controller = {
	.name = "gateway-controller",
	.account = GATEWAY_ACCOUNT,
	.watches = { { KIND_GATEWAY_CLASS, gateway_enqueue, .affects_needs = true },
		     { KIND_GATEWAY, gateway_enqueue, .affects_needs = true },
		     { KIND_LISTENER_SET, gateway_enqueue },
		     { KIND_HTTP_ROUTE, gateway_enqueue },
		     { KIND_GRPC_ROUTE, gateway_enqueue },
		     { KIND_TLS_ROUTE, gateway_enqueue },
		     { KIND_TCP_ROUTE, gateway_enqueue },
		     { KIND_UDP_ROUTE, gateway_enqueue },
		     { KIND_REFERENCE_GRANT, gateway_enqueue },
		     { KIND_BACKEND_TLS_POLICY, gateway_enqueue },
		     { KIND_MIDDLEWARE, gateway_enqueue },
		     { KIND_INGRESS, enqueue_for_ingress },
		     { KIND_INGRESS_CLASS, enqueue_if_used },
		     { KIND_NAMESPACE, enqueue_if_used },
		     { KIND_SERVICE, enqueue_if_used },
		     { KIND_SECRET, enqueue_if_used },
		     { KIND_CONFIG_MAP, enqueue_if_used },
		     { KIND_ENDPOINT_SLICE, enqueue_for_slice },
		     { KIND_NODE, enqueue_for_node },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL } },
	.needs = needs_kind,
	.free_shared = gateway_free_memory,
	.backoff_ms = 1000, /* Longer than the pause, whose end would count as a success. */
	.backoff_ms_max = 30 * 1000,
	.reconcile = gateway_reconcile,
};
