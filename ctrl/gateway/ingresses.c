/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the controller that puts the Middlewares of Ingresses into the table for agents.
 *
 *   Ingresses with router.middlewares -> Middlewares, their Secrets and Services -> a Secret for each Ingress
 *
 * An Ingress with a fault gets an event and no Secret, so agents refuse its requests. All Ingresses share one
 * key, since they share copies of users, and each namespace has a budget (budget.c).
 * Secrets are watched only while a Middleware exists.
 */
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "ctrl/gateway/guards.h"

#define SECRET_COST 1024 /* Of comparing it with the stored one. */

static const struct table_part table = { GATEWAY_GUARDS_PREFIX, "middlewares." TRAEFIK_GROUP };

/* The search in the stored text spares decoding other Ingresses. */
static bool may_have_middlewares(const struct cache_row *row)
{
	static const char prefix[] = "traefik.ingress.kubernetes.io/";

	return row != NULL &&
	       memmem(row->object.data, row->object.len, prefix, strlen(prefix)) != NULL;
}

bool gateway_read_ingress(struct gateway_run *r, struct arena *a, const struct value *ingress,
			  const struct value **ret_class, struct ingress_options *ret)
{
	const struct bytes name = ingress_class_name(ingress);
	struct value without_paths = value_object(); /* They would be compiled. */

	*ret_class = gateway_read(r, gateway_find(r, KIND_INGRESS_CLASS, "", arena_text(a, name)));
	if (ingress == NULL || !ingress_class_is_ours(name, *ret_class))
		return false;
	value_take(a, &without_paths, ingress, "metadata");
	ingress_options_read(a, &without_paths, ret);
	return true;
}

static const char *read_steps(struct guards *g, const struct ingress_options *o)
{
	for (char *rest = arena_strdup(g->a, o->middlewares);
	     rest != NULL && g->fault.reason == NULL;) {
		const char *reference = strsep(&rest, ", \t\r\n");

		if (reference[0] != '\0')
			guards_add_reference(g, reference);
	}
	/* HAProxy has only three counters for a request. */
	if (g->rate_count > 0 && o->counts_clients)
		guards_refuse(g, "rateLimit cannot be combined with the annotations limit-rps, "
				 "limit-rpm and limit-connections");
	return guards_finish(g);
}

/* records: the name of a Secret -> its data. */
static void read_ingress(struct gateway_run *r, const struct cache_row *row, void *records)
{
	GATEWAY_WORK(row);
	scoped_arena a = { 0 };
	const struct value *class;
	struct guards g = { .r = r, .a = &a, .owner = row, .kind = KIND_INGRESS };
	struct ingress_options options;
	struct value *data;
	const char *steps;

	if (!may_have_middlewares(row) || !gateway_affords(r, row, KIND_INGRESS))
		return;
	gateway_spend(r, row->object.len);
	if (!gateway_read_ingress(r, &a, cache_read_work(&a, &work), &class, &options) ||
	    options.middlewares == NULL)
		return;
	steps = read_steps(&g, &options);
	if (steps == NULL) {
		const char *text =
			arena_printf(&a, "%s; all requests are refused", g.fault.message);

		gateway_warn(r, row, KIND_INGRESS, (struct fault){ "InvalidMiddleware", text });
		return;
	}
	gateway_spend(r, SECRET_COST + GATEWAY_COPY_COST * strlen(options.middlewares));
	data = value_set(r->a, records,
			 arena_printf(r->a, GATEWAY_GUARDS_OF_INGRESS "%s", row->uid),
			 value_object());
	gateway_set_entry(r->a, data, "middlewares",
			  BYTES_STR(arena_strdup(r->a, options.middlewares)));
	gateway_set_entry(r->a, data, "steps", BYTES_STR(arena_strdup(r->a, steps)));
}

static void plan_ingresses(struct gateway_run *r, bool has_table)
{
	struct value records = value_object();
	const enum controller_kind kind = KIND_INGRESS;
	const struct cache_row **rows;
	const size_t count = gateway_list(r, &kind, 1, &rows);

	map_deinit(&r->memory->used);
	if (has_table)
		gateway_read_allowances(r);
	gateway_visit(r, rows, count, read_ingress, &records);
	if (has_table)
		gateway_plan_secrets(r, &records);
	gateway_end_run(r);
}

static struct err *middleware_reconcile(struct reconcile *rc)
{
	struct gateway_run r = { .rc = rc,
				 .a = rc->arena,
				 .table = &table,
				 .memory = reconcile_shared(rc, struct gateway_memory) };
	const struct cache_kind *middlewares = rc->kinds[KIND_MIDDLEWARE];
	const bool has_table = middlewares != NULL && middlewares->count > 0;

	if (strcmp(rc->name, GATEWAY_CLOSING_KEY) == 0) {
		if (gateway_key_is_set_aside(&middleware_controller))
			gateway_plan_table_removal(&r);
		return NULL;
	}
	if (!has_table && !r.memory->table_is_removed && gateway_plan_table_removal(&r))
		return NULL;
	r.memory->table_is_removed = !has_table;
	if (rc->monotonic_ms < r.memory->next_run_ms)
		plan_again(rc->plan, r.memory->next_run_ms - rc->monotonic_ms);
	else
		plan_ingresses(&r, has_table);
	return NULL;
}

/* ---- keys ---- */

static void enqueue_for_ingress(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	if (may_have_middlewares(old) || may_have_middlewares(row))
		gateway_enqueue(e, old, row);
}

static void enqueue_if_used(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (gateway_is_used(e, row ?: old, (row ?: old)->name))
		gateway_enqueue(e, old, row);
}

/* The last Middleware may have gone together with the last Ingress, and left Secrets behind. */
static void enqueue_for_definition(struct enqueue *e, const struct cache_row *old,
				   const struct cache_row *row)
{
	if (strcmp((row ?: old)->name, table.definition) == 0)
		gateway_enqueue(e, old, row);
}

static bool needs_kind(struct cache_kind *const *kinds, enum controller_kind kind)
{
	if (kind == KIND_SECRET)
		return kinds[KIND_MIDDLEWARE] != NULL && kinds[KIND_MIDDLEWARE]->count > 0;
	return kind != KIND_MIDDLEWARE ||
	       gateway_is_defined(kinds[KIND_CUSTOM_RESOURCE_DEFINITION], kind);
}

const struct controller middleware_controller = {
	.name = "middleware-controller",
	.account = GATEWAY_ACCOUNT,
	.watches = { { KIND_INGRESS, enqueue_for_ingress },
		     { KIND_MIDDLEWARE, gateway_enqueue, .affects_needs = true },
		     { KIND_INGRESS_CLASS, enqueue_if_used },
		     { KIND_SERVICE, enqueue_if_used },
		     { KIND_SECRET, enqueue_if_used },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, enqueue_for_definition } },
	.needs = needs_kind,
	.free_shared = gateway_free_memory,
	.backoff_ms = 1000, /* Longer than the pause, whose end would count as a success. */
	.backoff_ms_max = 30 * 1000,
	.reconcile = middleware_reconcile,
};
