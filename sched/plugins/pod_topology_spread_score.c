/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: PodTopologySpread, score: ScheduleAnyway constraints. Pods without any constraint that
 * belong to a Service or controller get the system defaults: hostname with maxSkew 3, zone with
 * maxSkew 5.
 *
 * The score of a node is the sum of count * ln(domains + 2) + (maxSkew - 1) over the constraints,
 * where count is the number of matching pods in its domain. Fewer pods are better, so the
 * normalization reverses the order.
 */
#include "sched/plugins/pod_topology_spread.h"
#include "base/array.h"

#include <math.h>

#define DEFAULT_HOSTNAME_SKEW 3
#define DEFAULT_ZONE_SKEW     5

static void append_requirement(struct cycle *c, struct label_selector *sum,
			       const struct requirement *r)
{
	ARENA_GROW_BY_COUNT(c->arena, sum->items, sum->count);
	sum->items[sum->count++] = *r;
}

/* All Services of a pod require the same value for a label, so each key is needed once. */
static void append_service(struct cycle *c, struct label_selector *sum,
			   const struct label_selector *more, struct map *keys)
{
	for (uint32_t i = 0; i < more->count; i++) {
		struct requirement *r = &more->items[i];

		if (map_set_u64(keys, (uintptr_t)r->key, r) == NULL)
			append_requirement(c, sum, r);
	}
}

/*
 * helper.DefaultSelector: combines the selectors of the pod's Services and of its controller.
 * Returns false if there are none.
 */
static bool default_selector(struct cycle *c, struct label_selector *ret)
{
	const struct pod *pod = c->pod;
	const struct objects *o = &c->cache->objects;
	const struct object *owner = sched_objects_owner(o, pod);
	struct label_selector sum = { 0 };
	struct map keys = { 0 };

	for (const struct object *s = sched_objects_services(o, pod->ns); s != NULL; s = s->next)
		if (sched_label_selector_match(&s->selector, &pod->labels))
			append_service(c, &sum, &s->selector, &keys);
	map_deinit(&keys);
	for (uint32_t i = 0; owner != NULL && i < owner->selector.count; i++)
		append_requirement(c, &sum, &owner->selector.items[i]);
	*ret = sum;
	return sum.count > 0;
}

static uint32_t default_constraints(struct cycle *c, struct spread_constraint *ret)
{
	struct label_selector selector;

	if ((c->pod->owner_kind == NULL && c->cache->objects.by_key[OBJECT_SERVICE].count == 0) ||
	    !default_selector(c, &selector))
		return 0;
	ret[0] = (struct spread_constraint){
		.selector = selector,
		.topology_key = c->cache->hostname_key,
		.max_skew = DEFAULT_HOSTNAME_SKEW,
	};
	ret[1] = (struct spread_constraint){
		.selector = selector,
		.topology_key = c->cache->zone_key,
		.max_skew = DEFAULT_ZONE_SKEW,
	};
	return 2;
}

/* Without required keys, nodes without the label form a domain of their own. */
static const struct symbol *find_domain(const struct cycle *c, const struct node *n,
					const struct symbol *key)
{
	const struct symbol *value = sched_labels_get(&n->labels, key);

	return value == NULL ? c->cache->empty : value;
}

/* Finds the domains of the feasible nodes; hostname domains are counted during scoring. */
static void find_domains(struct cycle *c, struct spread_state *s)
{
	s->ignored = arena_zalloc(c->arena, c->feasible_count);
	for (uint32_t i = 0; i < c->feasible_count; i++) {
		const struct node *n = c->feasible[i]->node;

		if (s->all_keys && !sched_spread_node_has_keys(s->constraints, s->count, n)) {
			s->ignored[i] = true;
			s->ignored_count++;
			continue;
		}
		for (uint32_t k = 0; k < s->count; k++) {
			const struct symbol *key = s->constraints[k].topology_key;

			if (key != c->cache->hostname_key)
				sched_counts_add(&s->domains[k], c->arena, key,
						 find_domain(c, n, key), 0);
		}
	}
	for (uint32_t k = 0; k < s->count; k++) {
		uint32_t size = s->constraints[k].topology_key == c->cache->hostname_key
					? c->feasible_count - s->ignored_count
					: s->domains[k].used;

		s->weights[k] = log((double)size + 2);
	}
}

static void count_all_nodes(struct cycle *c, struct spread_state *s, uint32_t k)
{
	const struct spread_constraint *constraint = &s->constraints[k];
	const uint32_t *matching = sched_tally(c->cache, &constraint->selector, c->pod->ns);

	for (uint32_t i = 0; i < c->cache->node_count; i++) {
		const struct node *n = c->cache->nodes[i]->node;
		struct count *count;

		if (matching[i] == 0 ||
		    (s->all_keys && !sched_spread_node_has_keys(s->constraints, s->count, n)) ||
		    !sched_spread_node_takes_part(constraint, c->pod, n))
			continue;
		count = sched_counts_find(&s->domains[k], constraint->topology_key,
					  find_domain(c, n, constraint->topology_key));
		if (count != NULL)
			count->n += matching[i];
	}
}

/* Copies the counts for the whole cycle, since the next call of sched_tally may replace them. */
static void copy_counts(struct cycle *c, struct spread_state *s, uint32_t k)
{
	const uint32_t *matching = sched_tally(c->cache, &s->constraints[k].selector, c->pod->ns);

	s->on_host[k] = arena_dup(c->arena, matching, c->cache->node_count * sizeof(*matching));
}

void sched_spread_pre_score(struct cycle *c)
{
	struct spread_state *s = ARENA_NEW(c->arena, struct spread_state);
	uint32_t most = max(c->pod->spread_count, 2);

	s->constraints = arena_alloc(c->arena, most * sizeof(*s->constraints));
	s->all_keys = c->pod->spread_count > 0;
	s->count = s->all_keys ? sched_spread_pick(c->pod, false, s->constraints)
			       : default_constraints(c, s->constraints);
	if (s->count == 0) {
		c->skip_score |= PLUGIN_BIT(PLUGIN_POD_TOPOLOGY_SPREAD);
		return;
	}
	s->domains = arena_zalloc(c->arena, s->count * sizeof(*s->domains));
	s->weights = arena_alloc(c->arena, s->count * sizeof(*s->weights));
	find_domains(c, s);
	s->on_host = arena_zalloc(c->arena, s->count * sizeof(*s->on_host));
	for (uint32_t k = 0; k < s->count; k++) {
		if (s->constraints[k].topology_key != c->cache->hostname_key)
			count_all_nodes(c, s, k);
		else
			copy_counts(c, s, k);
	}
	c->spread_scores = s;
}

int64_t sched_spread_score(struct cycle *c, const struct node_info *n)
{
	struct spread_state *s = c->spread_scores;
	double sum = 0;

	/* Nodes are scored in the order of c->feasible. */
	if (s->ignored[s->at++])
		return 0;
	for (uint32_t k = 0; k < s->count; k++) {
		const struct spread_constraint *constraint = &s->constraints[k];
		const struct symbol *domain =
			sched_labels_get(&n->node->labels, constraint->topology_key);
		int64_t count;

		if (domain == NULL)
			continue;
		count = constraint->topology_key == c->cache->hostname_key
				? s->on_host[k][n->index]
				: sched_counts_get(&s->domains[k], constraint->topology_key,
						   domain);
		sum += (double)count * s->weights[k] + (double)(constraint->max_skew - 1);
	}
	return (int64_t)round(sum);
}

void sched_spread_normalize(struct cycle *c, int64_t *scores, uint32_t count)
{
	const struct spread_state *s = c->spread_scores;
	int64_t least = INT64_MAX;
	int64_t most = 0;

	for (uint32_t i = 0; i < count; i++) {
		if (s->ignored[i])
			continue;
		least = min(least, scores[i]);
		most = max(most, scores[i]);
	}
	for (uint32_t i = 0; i < count; i++) {
		if (s->ignored[i])
			scores[i] = 0;
		else
			scores[i] = most == 0 ? SCORE_MAX
					      : SCORE_MAX * (most + least - scores[i]) / most;
	}
}
