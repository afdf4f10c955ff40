/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: fills the rules of each ClusterRole with an aggregationRule from the roles that it selects
 * (pkg/controller/clusterroleaggregation).
 *
 * What exceeds a limit is left out. A write that fails for its size would keep revoked rules.
 */
#include <stdlib.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/selector.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/value_size.h"
#include "base/limits.h"
#include "base/map.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "proto/out/k8s_numbers.h"

#define MANAGER              "clusterrole-aggregation-controller"
#define VALUE_OVERHEAD_BYTES 8

struct candidate {
	const struct cache_row *row;
	bool selected;
};

struct aggregation {
	struct reconcile *rc;
	struct candidate *roles; /* All others, sorted by name. */
	size_t role_count;
	struct value rules;
	struct map known;           /* The same as JSON. */
	size_t bytes, requirements; /* Counted against the limits. */
};

static int by_name(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	return strcmp(x->row->name, y->row->name);
}

static void find_candidates(struct aggregation *g)
{
	const struct cache_kind *roles = reconcile_kind(g->rc, KIND_CLUSTER_ROLE);
	struct cache_cursor at;

	g->roles = arena_zalloc(g->rc->arena, (roles->count + 1) * sizeof(*g->roles));
	for (const struct cache_row *r = cache_first(roles, &at); r != NULL; r = cache_next(&at)) {
		if (strcmp(r->name, g->rc->name) != 0)
			g->roles[g->role_count++].row = r;
	}
	qsort(g->roles, g->role_count, sizeof(*g->roles), by_name);
}

static void add_rule(struct aggregation *g, const struct value *rule)
{
	struct arena *a = g->rc->arena;
	scoped_buf json = { 0 };

	json_write(&json, rule);
	if (map_get(&g->known, buf_bytes(&json)) != NULL)
		return;
	map_set(&g->known, BYTES(arena_dup(a, json.data, json.len), json.len), g);
	value_append(a, &g->rules, value_copy_deep(a, rule));
}

/* Rules that are there already cost nothing: roles that aggregate each other share most. */
static size_t measure_new_rules(const struct aggregation *g, const struct value *rules)
{
	scoped_buf json = { 0 };
	size_t bytes = 0;

	VALUE_FOR(rule, rules) {
		struct value_size size = value_measure(rule);

		buf_reset(&json);
		json_write(&json, rule);
		if (map_get(&g->known, buf_bytes(&json)) == NULL)
			bytes += size.bytes + (1 + size.values) * VALUE_OVERHEAD_BYTES;
	}
	return bytes;
}

static void add_role(struct aggregation *g, const struct cache_row *role, struct arena *scratch)
{
	const struct value *rules = value_get(cache_read(scratch, role), "rules");
	size_t bytes = g->bytes + measure_new_rules(g, rules);

	if (bytes > (size_t)LIMIT_AGGREGATED_RULE_BYTES) {
		plan_retry(g->rc->plan,
			   arena_printf(g->rc->arena, "too many rules: those of %s are left out",
					role->name));
		return;
	}
	g->bytes = bytes;
	for (size_t i = 0; i < value_count(rules); i++)
		add_rule(g, value_at(rules, i));
}

static struct err *add_selected(struct aggregation *g, const struct value *label_selector)
{
	struct selector *selector = NULL;
	scoped_arena scratch = { 0 };

	g->requirements += 1 + value_count(value_get(label_selector, "matchLabels")) +
			   value_count(value_get(label_selector, "matchExpressions"));
	if (g->requirements > (size_t)LIMIT_AGGREGATION_REQUIREMENTS) {
		plan_retry(g->rc->plan, "too many selectors: the last ones are left out");
		return NULL;
	}
	TRY(selector_from_value(g->rc->arena, label_selector, &selector));
	for (size_t i = 0; i < g->role_count; i++) {
		struct candidate *c = &g->roles[i];

		if (!c->selected && owner_refs_match(selector, c->row, &scratch)) {
			c->selected = true;
			add_role(g, c->row, &scratch);
		}
		arena_reset(&scratch);
	}
	return NULL;
}

static struct err *collect_rules(struct reconcile *rc, const struct value *selectors,
				 struct value *ret)
{
	struct aggregation g = { .rc = rc, .rules = value_list() };
	struct err *e = NULL;

	find_candidates(&g);
	for (size_t i = 0; i < value_count(selectors) && e == NULL; i++)
		e = add_selected(&g, value_at(selectors, i));
	map_deinit(&g.known);
	*ret = g.rules;
	return e;
}

/* Like Kubernetes, uses a forced server-side apply with its own field manager. */
static void apply_rules(struct reconcile *rc, const struct cache_row *row, struct value rules)
{
	struct value patch = value_object();
	struct plan_op *op;

	value_set_str(rc->arena, &patch, "apiVersion", "rbac.authorization.k8s.io/v1");
	value_set_str(rc->arena, &patch, "kind", "ClusterRole");
	value_set(rc->arena, value_need_object(rc->arena, &patch, "metadata"), "name",
		  value_str(rc->name));
	value_set(rc->arena, &patch, "rules", rules);
	op = plan_patch(rc->plan, row, "", "application/apply-patch+yaml",
			arena_json_text(rc->arena, &patch));
	op->query = "fieldManager=" MANAGER "&force=true";
	op->tolerate = ERR_NOT_FOUND;
}

static struct err *cluster_role_reconcile(struct reconcile *rc)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_CLUSTER_ROLE), "", rc->name);
	const struct value *role = row == NULL ? NULL : cache_read(rc->arena, row);
	const struct value *selectors =
		role == NULL ? NULL : value_path(role, "aggregationRule.clusterRoleSelectors");
	struct value rules, none = value_list();
	const struct value *stored;

	if (selectors == NULL)
		return NULL;
	TRY(collect_rules(rc, selectors, &rules));
	stored = value_get(role, "rules");
	if (!value_equal(rc->arena, stored == NULL ? &none : stored, &rules))
		apply_rules(rc, row, rules);
	return NULL;
}

static bool has_aggregation_rule(const struct cache_row *role)
{
	return wire_payload(cache_message(role), NUMBER_OF(ClusterRole, aggregationRule)).len > 0;
}

/* Any role may be selected by any aggregating role. Those are few, so all of them are checked. */
static void enqueue_roles(struct enqueue *e, const struct cache_row *old,
			  const struct cache_row *row)
{
	struct cache_cursor at;

	if (e->all) {
		if (has_aggregation_rule(row))
			enqueue_self(e, old, row);
		return;
	}
	for (const struct cache_row *r = cache_first(e->kinds[KIND_CLUSTER_ROLE], &at); r != NULL;
	     r = cache_next(&at))
		if (has_aggregation_rule(r))
			enqueue_key(e, "", r->name);
}

const struct controller cluster_role_controller = {
	.name = "clusterrole-aggregation-controller",
	.account = "clusterrole-aggregation-controller",
	.watches = { { KIND_CLUSTER_ROLE, enqueue_roles } },
	.reconcile = cluster_role_reconcile,
};
