/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: fills the rules of each ClusterRole with an aggregationRule from the roles that it selects
 * (pkg/controller/clusterroleaggregation).
 */
#include <stdlib.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/selector.h"
#include "api/machinery/codec/wire.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"

#define MANAGER "clusterrole-aggregation-controller"

struct selected {
	const struct cache_row *row;
};

static int by_name(const void *a, const void *b)
{
	const struct selected *x = a, *y = b;

	return strcmp(x->row->name, y->row->name);
}

static bool is_known(struct arena *a, const struct value *rules, const struct value *rule)
{
	for (size_t i = 0; i < value_count(rules); i++) {
		if (value_equal(a, value_at(rules, i), rule))
			return true;
	}
	return false;
}

/* Adds the rules of the selected roles, sorted by name, without duplicates. */
static struct err *add_rules(struct reconcile *rc, const struct value *label_selector,
			     struct value *rules)
{
	const struct cache_kind *roles = reconcile_kind(rc, KIND_CLUSTER_ROLE);
	struct selected *all = arena_alloc(rc->arena, (roles->count + 1) * sizeof(*all));
	struct selector *selector = NULL;
	struct cache_cursor at;
	scoped_arena scratch = { 0 };
	size_t n = 0;

	arena_init(&scratch, 0);
	TRY(selector_from_value(rc->arena, label_selector, &selector));
	for (const struct cache_row *r = cache_first(roles, &at); r != NULL; r = cache_next(&at)) {
		if (strcmp(r->name, rc->name) != 0 && owner_refs_match(selector, r, &scratch))
			all[n++].row = r;
		arena_reset(&scratch);
	}
	qsort(all, n, sizeof(*all), by_name);
	for (size_t i = 0; i < n; i++) {
		const struct value *role = cache_read(rc->arena, all[i].row);
		const struct value *more = value_get(role, "rules");

		for (size_t j = 0; j < value_count(more); j++) {
			if (!is_known(rc->arena, rules, value_at(more, j)))
				value_append(rc->arena, rules, *value_at(more, j));
		}
	}
	return NULL;
}

/* Like Kubernetes, uses a forced server-side apply with its own field manager. */
static void apply_rules(struct reconcile *rc, const struct cache_row *row, struct value rules)
{
	struct value patch = value_object();
	scoped_buf json = { 0 };
	struct plan_op *op;

	value_set(rc->arena, &patch, "apiVersion", value_str("rbac.authorization.k8s.io/v1"));
	value_set(rc->arena, &patch, "kind", value_str("ClusterRole"));
	value_set(rc->arena, value_need_object(rc->arena, &patch, "metadata"), "name",
		  value_str(rc->name));
	value_set(rc->arena, &patch, "rules", rules);
	json_write(&json, &patch);
	op = plan_patch(rc->plan, row, "", "application/apply-patch+yaml",
			arena_strndup(rc->arena, (const char *)json.data, json.len));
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
	struct value rules = value_list(), none = value_list();
	const struct value *stored;

	if (selectors == NULL)
		return NULL;
	for (size_t i = 0; i < value_count(selectors); i++)
		TRY(add_rules(rc, value_at(selectors, i), &rules));
	stored = value_get(role, "rules");
	if (!value_equal(rc->arena, stored == NULL ? &none : stored, &rules))
		apply_rules(rc, row, rules);
	return NULL;
}

/* ClusterRole.aggregationRule is field 3. */
static bool has_aggregation_rule(const struct cache_row *role)
{
	return wire_payload(cache_message(role), 3).len > 0;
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
