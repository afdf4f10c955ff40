/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: one scheduling cycle (schedule_one.go of kube-scheduler).
 *
 *   PreFilter -> Filter for each node, from the end of the last search, until enough are feasible
 *             -> none: PostFilter (preemption), and a message with the reasons
 *             -> one: select it
 *             -> more: PreScore, Score, Normalize, weights; select the highest (random if equal)
 *
 * The nominated node of a pod (status.nominatedNodeName) is tried first.
 */
#include "sched/cycle.h"

#include "base/limits.h"
#include "base/rand.h"
#include "sched/plugins/dynamic_resources.h"

#define FEASIBLE_MIN         UINT32_C(100)
#define FEASIBLE_PERCENT_MIN INT32_C(5)
#define PREFETCH_NODES       8 /* Filtering so many takes about as long as a read from memory. */

uint32_t sched_cycle_nodes_to_find(uint32_t nodes, int32_t percentage)
{
	uint64_t found;

	if (nodes < FEASIBLE_MIN)
		return nodes;
	if (percentage == 0) {
		percentage = 50 - (int32_t)(nodes / 125);
		percentage = max(percentage, FEASIBLE_PERCENT_MIN);
	}
	if (percentage >= 100)
		return nodes;
	found = (uint64_t)nodes * (uint32_t)percentage / 100;
	return found < FEASIBLE_MIN ? FEASIBLE_MIN : (uint32_t)found;
}

/* ---- filters ---- */

void sched_cycle_trial_add(struct cycle *c, struct node_info *n, struct pod *p)
{
	sched_cache_node_add(c->cache, n, p);
	for (size_t i = 0; i < PLUGIN_COUNT; i++) {
		if (sched_plugins[i]->move != NULL && (c->skip_filter & PLUGIN_BIT(i)) == 0)
			sched_plugins[i]->move(c, p, n, 1);
	}
}

void sched_cycle_trial_remove(struct cycle *c, struct node_info *n, struct pod *p)
{
	sched_cache_node_remove(c->cache, n, p);
	for (size_t i = 0; i < PLUGIN_COUNT; i++) {
		if (sched_plugins[i]->move != NULL && (c->skip_filter & PLUGIN_BIT(i)) == 0)
			sched_plugins[i]->move(c, p, n, -1);
	}
}

static enum verdict run_filters(struct cycle *c, const struct node_info *n)
{
	for (uint32_t rest = c->filters; rest != 0; rest &= rest - 1) {
		int i = __builtin_ctz(rest);
		enum verdict v = sched_plugins[i]->filter(c, n);

		if (v != VERDICT_FITS) {
			c->rejectors |= PLUGIN_BIT(i);
			return v;
		}
	}
	return VERDICT_FITS;
}

enum verdict sched_cycle_filter(struct cycle *c, struct node_info *n)
{
	const struct map *closed = &c->cache->undecodable_pods.nodes;
	struct pod **nominated;
	uint32_t count = 0;
	enum verdict v;

	if (closed->count > 0 && sched_undecodable_has(closed, sched_symbol_bytes(n->name))) {
		c->rejectors |= PLUGIN_BIT(PLUGIN_NODE_NAME); /* Any new node may help. */
		return sched_cycle_refuse(c, VERDICT_UNRESOLVABLE,
					  "node(s) had a pod that cannot be decoded");
	}
	if (n->nominated_count == 0)
		return run_filters(c, n);
	nominated = arena_alloc(c->arena, n->nominated_count * sizeof(struct pod *));
	LIST_FOR(l, &n->nominated) {
		struct pod *p = container_of(l, struct pod, nominated_link);

		if (p != c->pod && p->node == NULL && p->priority >= c->pod->priority)
			nominated[count++] = p;
	}
	for (uint32_t i = 0; i < count; i++)
		sched_cycle_trial_add(c, n, nominated[i]);
	v = run_filters(c, n);
	for (uint32_t i = count; i > 0; i--)
		sched_cycle_trial_remove(c, n, nominated[i - 1]);
	/*
	 * A node may be feasible only because of the nominated pods (affinity); it must also be
	 * without them.
	 */
	return count > 0 && v == VERDICT_FITS ? run_filters(c, n) : v;
}

static enum verdict run_pre_filters(struct cycle *c)
{
	for (size_t i = 0; i < PLUGIN_COUNT; i++) {
		enum verdict v;

		if (sched_plugins[i]->pre_filter == NULL)
			continue;
		v = sched_plugins[i]->pre_filter(c);
		if (v != VERDICT_FITS) {
			c->rejectors |= PLUGIN_BIT(i);
			return v;
		}
	}
	return VERDICT_FITS;
}

static uint32_t find_filters(const struct cycle *c)
{
	uint32_t filters = 0;

	for (size_t i = 0; i < PLUGIN_COUNT; i++) {
		if (sched_plugins[i]->filter != NULL)
			filters |= PLUGIN_BIT(i);
	}
	return filters & ~c->skip_filter;
}

static void check_node(struct cycle *c, struct node_info *n)
{
	enum verdict v = sched_cycle_filter(c, n);

	c->verdicts[n->index] = (uint8_t)v;
	if (v == VERDICT_FITS)
		c->feasible[c->feasible_count++] = n;
}

/* PreFilterResult: only nodes with these names can be feasible; the others count as rejected. */
static void find_among_names(struct cycle *c)
{
	uint32_t checked = 0;

	for (uint32_t i = 0; i < c->only_node_count; i++) {
		struct node_info *n =
			sched_cache_node(c->cache, sched_symbol_bytes(c->only_nodes[i]));

		if (n == NULL || n->node == NULL)
			continue;
		check_node(c, n);
		checked++;
	}
	if (c->feasible_count == 0)
		sched_reasons_add(c->arena, &c->reasons,
				  "node(s) didn't satisfy plugin(s) [NodeAffinity]",
				  c->cache->node_count - checked);
}

/* Requests the cache lines that filters and scores read. */
static void prefetch_node(const struct node_info *n)
{
	__builtin_prefetch(n);
	__builtin_prefetch((const char *)n + 64);
	__builtin_prefetch(&n->is_restricted);
}

static uint32_t find_feasible(struct cycle *c, struct cycle_search *search)
{
	uint32_t total = c->cache->node_count;
	uint32_t enough = sched_cycle_nodes_to_find(total, search->percentage);
	uint32_t at = search->next_start % total;
	uint32_t checked = 0;

	if (c->only_nodes != NULL) {
		find_among_names(c);
		return c->only_node_count;
	}
	while (checked < total && c->feasible_count < enough) {
		struct node_info *n = c->cache->nodes[at];

		if (at + PREFETCH_NODES < total)
			prefetch_node(c->cache->nodes[at + PREFETCH_NODES]);
		if (++at == total)
			at = 0;
		check_node(c, n);
		checked++;
	}
	search->next_start = at;
	return checked;
}

/* ---- scores ---- */

static void add_scores(struct cycle *c, const struct plugin *p, int64_t *scores, int64_t *totals)
{
	for (uint32_t i = 0; i < c->feasible_count; i++)
		scores[i] = p->score(c, c->feasible[i]);
	if (p->normalize != NULL)
		p->normalize(c, scores, c->feasible_count);
	for (uint32_t i = 0; i < c->feasible_count; i++)
		totals[i] += scores[i] * p->weight;
}

static struct node_info *select_best_node(struct cycle *c, uint64_t random)
{
	int64_t *totals = arena_zalloc(c->arena, c->feasible_count * sizeof(*totals));
	int64_t *scores = arena_alloc(c->arena, c->feasible_count * sizeof(*scores));
	struct node_info *best;
	int64_t most;
	uint32_t ties = 1;

	for (size_t i = 0; i < PLUGIN_COUNT; i++) {
		if (sched_plugins[i]->pre_score != NULL)
			sched_plugins[i]->pre_score(c);
	}
	for (size_t i = 0; i < PLUGIN_COUNT; i++) {
		if (sched_plugins[i]->score != NULL && (c->skip_score & PLUGIN_BIT(i)) == 0)
			add_scores(c, sched_plugins[i], scores, totals);
	}
	best = c->feasible[0];
	most = totals[0];
	for (uint32_t i = 1; i < c->feasible_count; i++) {
		if (totals[i] > most) {
			most = totals[i];
			best = c->feasible[i];
			ties = 1;
		} else if (totals[i] == most && rng_next_of_seed(&random) % ++ties == 0) {
			best = c->feasible[i];
		}
	}
	return best;
}

/* ---- cycle ---- */

static void post_filter(struct cycle *c, uint64_t random, struct decision *d)
{
	struct preemption p = { 0 };
	const char *claims = "no new claims to deallocate";
	const char *why = c->pre_filter_message != NULL
				  ? arena_printf(c->arena, "0/%u nodes are available: %s.",
						 c->cache->node_count, c->pre_filter_message)
				  : sched_reasons_text(c->arena, &c->reasons, c->cache->node_count);

	d->kind = DECISION_REFUSED;
	d->rejectors = c->rejectors;
	/*
	 * DynamicResources runs before DefaultPreemption. If an earlier plugin rejected the pod, the
	 * state of DynamicResources is missing: Kubernetes then reports "not found" and does not
	 * preempt.
	 */
	if (c->pre_filter_message != NULL &&
	    (c->rejectors & PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES)) == 0) {
		d->message = arena_printf(c->arena, "%s not found", why);
		return;
	}
	if (c->devices != NULL)
		claims = sched_devices_post_filter(c, d);
	sched_cycle_preempt(c, random, &p);
	/* With other devices, preemption may help on a node that it has just ruled out. */
	d->rejectors |= c->rejectors & PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	d->full_backoff |= p.is_postponed;
	d->needs_no_event = p.is_postponed;
	d->nominated = p.node;
	d->victims = p.victims;
	d->victim_count = p.victim_count;
	d->clear_nomination = p.node == NULL && !p.keep_nomination;
	d->message = p.message == NULL
			     ? why
			     : arena_printf(c->arena, "%s %s, %s", why, claims, p.message);
}

static void decide_node(struct cycle *c, uint64_t random, struct decision *d)
{
	d->feasible = c->feasible_count;
	if (c->devices != NULL && sched_devices_veto(c, d))
		return;
	if (c->feasible_count == 0) {
		post_filter(c, random, d);
		return;
	}
	d->kind = DECISION_BIND;
	d->node = c->feasible_count == 1 ? c->feasible[0] : select_best_node(c, random);
	if (c->volumes != NULL && c->volumes->delayed_count > 0 &&
	    sched_volume_choose(c, d->node, &d->volumes) == NULL)
		d->volume_count = c->volumes->delayed_count;
	if (c->devices != NULL)
		sched_devices_choose(c, random, d);
}

/* A cycle cannot be interrupted. One that outlasts the watchdog would end each leader in turn. */
static bool is_too_expensive(const struct cache *cache, const struct pod *pod)
{
	uint64_t with_nodes = (uint64_t)pod->values_for_node * cache->node_count;
	uint64_t with_pods = (uint64_t)pod->values_for_pod * cache->pods.count;

	return with_nodes + with_pods > (uint64_t)LIMIT_SCHED_COMPARISONS;
}

void sched_cycle_run(struct cache *cache, struct cycle_search *search, struct pod *pod,
		     struct arena *arena, uint64_t random, struct decision *ret)
{
	struct cycle c = {
		.cache = cache,
		.arena = arena,
		.pod = pod,
		.ns_labels = sched_objects_namespace_labels(&cache->objects, pod->ns),
	};
	struct node_info *nominated = pod->nominated;
	enum verdict verdict;

	*ret = (struct decision){ .kind = DECISION_REFUSED };
	sched_cache_order_nodes(cache);
	if (cache->node_count == 0) {
		ret->message = "no nodes available to schedule pods";
		ret->clear_nomination = true;
		/* Any new node may help. */
		ret->rejectors = PLUGIN_BIT(PLUGIN_NODE_NAME);
		return;
	}
	if (is_too_expensive(cache, pod)) {
		ret->message = "the pod has too many affinity terms, spread constraints or "
			       "tolerations for a cluster of this size";
		ret->clear_nomination = true;
		return;
	}
	c.verdicts = arena_alloc(arena, cache->node_count);
	memset(c.verdicts, VERDICT_UNRESOLVABLE, cache->node_count);
	c.feasible = arena_alloc(arena, cache->node_count * sizeof(struct node_info *));
	verdict = run_pre_filters(&c);
	c.filters = find_filters(&c);
	if (verdict == VERDICT_FITS) {
		if (nominated != NULL && nominated->node != NULL)
			check_node(&c, nominated);
		if (c.feasible_count == 0) {
			c.reasons.count = 0;
			ret->evaluated = find_feasible(&c, search);
		}
	}
	decide_node(&c, random, ret);
	if (c.devices != NULL)
		sched_devices_end(&c);
	/* Otherwise the same nodes would use up the steps for devices in every attempt. */
	if (ret->full_backoff)
		search->next_start = (uint32_t)(random % cache->node_count);
}
