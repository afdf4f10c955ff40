/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: DefaultPreemption: selects pods with lower priority to evict, so that this pod can be
 * scheduled.
 *
 * If the pod may preempt, nodes on which evictions could help are tried, from a random one on,
 * until there are enough candidates. On each node all pods with lower priority are temporarily
 * removed. If the pod then fits, as many as possible are added again, those protected by a
 * disruption budget first. The candidate with the lowest cost is selected.
 *
 * Sources: kube-scheduler plugins/defaultpreemption and framework/preemption. Temporary changes of
 * the cache are reverted.
 */
#include "sched/plugin.h"

#define CANDIDATES_PERCENT UINT32_C(10)
#define CANDIDATES_MIN     UINT32_C(100)

struct candidate {
	struct node_info *node;
	struct pod **victims; /* Sorted by importance, the most important first. */
	uint32_t count;
	uint32_t violations; /* Number of victims that violate a disruption budget. */
};

/* util.MoreImportantPod: higher priority, then the earlier start. */
static int compare_importance(const void *a, const void *b)
{
	const struct pod *x = *(struct pod *const *)a;
	const struct pod *y = *(struct pod *const *)b;

	if (x->priority != y->priority)
		return x->priority > y->priority ? -1 : 1;
	if (x->start_s != y->start_s)
		return x->start_s < y->start_s ? -1 : 1;
	return bytes_cmp(x->key, y->key);
}

/* Remaining disruptions of a budget while victims are selected on one node. */
struct allowance {
	const struct object *budget;
	int64_t left;
};

static uint32_t list_budgets(struct cycle *c, struct allowance **ret)
{
	const struct map *m = &c->cache->objects.by_key[OBJECT_BUDGET];
	struct allowance *a = arena_alloc(c->arena, m->count * sizeof(*a));
	uint32_t n = 0;

	MAP_FOR(const struct object, o, m) {
		/*
		 * An empty selector would match all pods, and a missing one matches none; both are
		 * ignored.
		 */
		if (!o->budget.selector.nothing && o->budget.selector.count > 0)
			a[n++] = (struct allowance){ .budget = o, .left = o->budget.allowed };
	}
	*ret = a;
	return n;
}

/*
 * Counts the pod in every budget that selects it. Returns true if one of them has no disruption
 * left.
 */
static bool violates_budget(const struct pod *p, struct allowance *a, uint32_t count)
{
	bool violated = false;

	for (uint32_t i = 0; i < count; i++) {
		const struct budget *b = &a[i].budget->budget;
		bool processed = false;

		if (a[i].budget->ns != p->ns ||
		    !sched_label_selector_match(&b->selector, &p->labels))
			continue;
		for (uint32_t k = 0; k < b->disrupted_count; k++)
			processed |= bytes_eq_str(b->disrupted[k], p->name);
		if (!processed && --a[i].left < 0)
			violated = true;
	}
	return violated;
}

/*
 * Adds the pod to the node again, unless the preemptor would not fit any more. Then it remains a
 * victim.
 */
static bool try_reprieve(struct cycle *c, struct node_info *n, struct pod *p)
{
	sched_cycle_trial_add(c, n, p);
	if (sched_cycle_filter(c, n) == VERDICT_FITS)
		return true;
	sched_cycle_trial_remove(c, n, p);
	return false;
}

/* Selects the victims on a node from which all pods in `lower` were removed. */
static void select_victims(struct cycle *c, struct node_info *n, struct pod **lower, uint32_t count,
			   struct candidate *ret)
{
	struct pod **with_budget = arena_alloc(c->arena, count * sizeof(struct pod *));
	struct pod **others = arena_alloc(c->arena, count * sizeof(struct pod *));
	uint32_t with_budget_count = 0;
	uint32_t other_count = 0;
	struct allowance *a;
	uint32_t budgets = list_budgets(c, &a);

	qsort(lower, count, sizeof(struct pod *), compare_importance);
	for (uint32_t i = 0; i < count; i++) {
		if (violates_budget(lower[i], a, budgets))
			with_budget[with_budget_count++] = lower[i];
		else
			others[other_count++] = lower[i];
	}
	for (uint32_t i = 0; i < with_budget_count; i++) {
		if (!try_reprieve(c, n, with_budget[i])) {
			ret->victims[ret->count++] = with_budget[i];
			ret->violations++;
		}
	}
	for (uint32_t i = 0; i < other_count; i++) {
		if (!try_reprieve(c, n, others[i]))
			ret->victims[ret->count++] = others[i];
	}
	qsort(ret->victims, ret->count, sizeof(struct pod *), compare_importance);
}

/* A budget that cannot be decoded may protect any pod of its namespace. */
static bool may_be_victim(const struct cycle *c, const struct pod *p)
{
	return p->priority < c->pod->priority &&
	       !sched_undecodable_has(&c->cache->undecodable[OBJECT_BUDGET].namespaces,
				      sched_symbol_bytes(p->ns));
}

/* Returns true if the node is a candidate; otherwise the reason is added to c->reasons. */
static bool try_node(struct cycle *c, struct node_info *n, struct candidate *ret)
{
	struct pod **lower = arena_alloc(c->arena, n->pod_count * sizeof(struct pod *));
	struct reasons refusals = c->reasons;
	uint32_t count = 0;
	bool fits;

	for (uint32_t i = 0; i < n->pod_count; i++) {
		if (may_be_victim(c, n->pods[i]))
			lower[count++] = n->pods[i];
	}
	if (count == 0) {
		sched_cycle_refuse(c, VERDICT_UNRESOLVABLE,
				   "No preemption victims found for incoming pod");
		return false;
	}
	*ret = (struct candidate){ .node = n };
	ret->victims = arena_alloc(c->arena, count * sizeof(struct pod *));
	for (uint32_t i = 0; i < count; i++)
		sched_cycle_trial_remove(c, n, lower[i]);
	fits = sched_cycle_filter(c, n) == VERDICT_FITS;
	if (fits) {
		/* Rejections while victims are added again do not count as reasons. */
		c->reasons = (struct reasons){ 0 };
		select_victims(c, n, lower, count, ret);
		c->reasons = refusals;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (lower[i]->node == NULL)
			sched_cycle_trial_add(c, n, lower[i]);
	}
	return fits;
}

static int64_t find_earliest_start(const struct candidate *c)
{
	int64_t earliest = INT64_MAX;

	for (uint32_t i = 0; i < c->count && c->victims[i]->priority == c->victims[0]->priority;
	     i++)
		earliest = min(earliest, c->victims[i]->start_s);
	return earliest;
}

/* Shifts priorities to positive values, so that another victim always increases the sum. */
static int64_t priority_sum(const struct candidate *c)
{
	int64_t sum = 0;

	for (uint32_t i = 0; i < c->count; i++)
		sum += (int64_t)c->victims[i]->priority + INT32_MAX + 1;
	return sum;
}

/*
 * pickOneNodeForPreemption: negative if a has lower cost than b. The criteria have the order of
 * Kubernetes.
 */
static int compare_cost(const struct candidate *a, const struct candidate *b)
{
	int64_t x[] = {
		a->violations,           a->count > 0 ? a->victims[0]->priority : INT32_MIN,
		priority_sum(a),         a->count,
		-find_earliest_start(a),
	};
	int64_t y[] = {
		b->violations,           b->count > 0 ? b->victims[0]->priority : INT32_MIN,
		priority_sum(b),         b->count,
		-find_earliest_start(b),
	};

	for (size_t i = 0; i < ARRAY_SIZE(x); i++) {
		if (x[i] != y[i])
			return x[i] < y[i] ? -1 : 1;
	}
	return 0;
}

/*
 * Returns the reason if the pod may not preempt, otherwise NULL. *keep is set if its nomination
 * stays valid.
 */
static const char *find_ineligibility(struct cycle *c, bool *keep)
{
	const struct node_info *n = c->pod->nominated;

	if (c->pod->preempts_none) {
		*keep = true;
		return "not eligible due to preemptionPolicy=Never.";
	}
	if (n == NULL || n->node == NULL || c->verdicts[n->index] == VERDICT_UNRESOLVABLE)
		return NULL;
	for (uint32_t i = 0; i < n->pod_count; i++) {
		if (n->pods[i]->priority < c->pod->priority && n->pods[i]->preempted) {
			*keep = true;
			return "not eligible due to a terminating pod on the nominated node.";
		}
	}
	return NULL;
}

static bool is_sibling(const struct pod *pod, const struct pod *other)
{
	return other != pod && !other->deleting && other->owner_kind == pod->owner_kind &&
	       bytes_eq(other->owner_key, pod->owner_key);
}

/*
 * Whether the pod's ReplicaSet or ReplicationController has as many other pods on nodes as it wants.
 * The pod is then an early replacement for one on a lost machine (docs/internals/ctrl/failover.md).
 * Kubernetes would not have created it yet, so no other pod is stopped for it.
 */
static bool is_early_replacement(const struct cycle *c)
{
	const struct object *owner = sched_objects_owner(&c->cache->objects, c->pod);
	uint32_t placed = 0;

	if (owner == NULL || strcmp(c->pod->owner_kind, "StatefulSet") == 0)
		return false;
	for (uint32_t i = 0; i < c->cache->node_count; i++) {
		const struct node_info *n = c->cache->nodes[i];

		for (uint32_t k = 0; k < n->pod_count; k++)
			placed += is_sibling(c->pod, n->pods[k]);
		LIST_FOR(l, &n->nominated)
			placed += is_sibling(c->pod, container_of(l, struct pod, nominated_link));
	}
	return placed >= owner->replicas;
}

/* Nodes on which evictions may help. */
static uint32_t find_potential_nodes(struct cycle *c, struct node_info **ret)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->cache->node_count; i++) {
		if (c->verdicts[i] == VERDICT_UNSCHEDULABLE)
			ret[n++] = c->cache->nodes[i];
	}
	return n;
}

static void find_best_candidate(struct cycle *c, struct node_info **nodes, uint32_t count,
				uint64_t random, struct candidate *best)
{
	uint32_t enough = min(count, max(count * CANDIDATES_PERCENT / 100, CANDIDATES_MIN));
	uint32_t offset = (uint32_t)(random % count);
	uint32_t found = 0;
	bool unprotected = false;

	for (uint32_t i = 0; i < count; i++) {
		struct candidate candidate;

		if (found >= enough && unprotected)
			break;
		if (!try_node(c, nodes[(offset + i) % count], &candidate))
			continue;
		found++;
		/* Continues until there is a node without violated budgets (DryRunPreemption). */
		unprotected |= candidate.violations == 0;
		if (best->node == NULL || compare_cost(&candidate, best) < 0)
			*best = candidate;
	}
}

void sched_cycle_preempt(struct cycle *c, uint64_t random, struct preemption *ret)
{
	uint32_t total = c->cache->node_count;
	struct node_info **nodes = arena_alloc(c->arena, total * sizeof(struct node_info *));
	struct reasons refusals = c->reasons;
	struct candidate best = { 0 };
	const char *why = find_ineligibility(c, &ret->keep_nomination);
	uint32_t rejectors = c->rejectors;
	uint32_t count;

	if (why != NULL) {
		ret->message = arena_printf(c->arena, "preemption: %s", why);
		return;
	}
	count = find_potential_nodes(c, nodes);
	c->reasons = (struct reasons){ 0 };
	if (count > 0)
		find_best_candidate(c, nodes, count, random, &best);
	c->rejectors = rejectors;
	if (best.node != NULL && is_early_replacement(c)) {
		c->reasons = refusals;
		ret->is_postponed = true;
		ret->message =
			"preemption: not eligible until the pod that it replaces is evicted.";
		return;
	}
	if (best.node != NULL) {
		c->reasons = refusals;
		ret->node = best.node;
		ret->victims = best.victims;
		ret->victim_count = best.count;
		return;
	}
	/*
	 * No candidate: each potential node has its own reason, and preemption cannot help on the
	 * others.
	 */
	sched_reasons_add(c->arena, &c->reasons, "Preemption is not helpful for scheduling",
			  total - count);
	ret->message = arena_printf(c->arena, "preemption: %s",
				    sched_reasons_text(c->arena, &c->reasons, total));
	c->reasons = refusals;
}

const struct plugin sched_plugin_default_preemption = {
	.id = PLUGIN_DEFAULT_PREEMPTION,
	.name = "DefaultPreemption",
};
