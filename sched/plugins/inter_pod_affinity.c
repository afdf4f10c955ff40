/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: InterPodAffinity, filter: required affinity and anti-affinity of the pod, and required
 * anti-affinity of existing pods. PreFilter counts the topology pairs of relevant pods; Filter
 * looks up the labels of the node.
 */
#include "sched/plugins/inter_pod_affinity.h"

bool sched_affinity_term_match(const struct pod_term *t, const struct pod *p,
			       const struct labels *ns_labels)
{
	static const struct labels none = { 0 };
	bool ns = false;

	for (uint32_t i = 0; !ns && i < t->namespace_count; i++)
		ns = t->namespaces[i] == p->ns;
	if (!ns && !t->ns_selector.nothing)
		ns = sched_label_selector_match(&t->ns_selector,
						ns_labels == NULL ? &none : ns_labels);
	return ns && sched_label_selector_match(&t->selector, &p->labels);
}

static bool all_terms_match(const struct pod_terms *terms, const struct pod *p,
			    const struct labels *ns_labels)
{
	for (uint32_t i = 0; i < terms->count; i++) {
		if (!sched_affinity_term_match(&terms->items[i], p, ns_labels))
			return false;
	}
	return terms->count > 0;
}

static void add_pair(struct cycle *c, struct counts *counts, const struct symbol *key,
		     const struct node *n, int sign)
{
	const struct symbol *value = sched_labels_get(&n->labels, key);

	if (value != NULL)
		sched_counts_add(counts, c->arena, key, value, sign);
}

/* Counts existing pods whose anti-affinity matches this pod. */
static void count_existing_anti(struct cycle *c, struct affinity_state *s, const struct pod *there,
				const struct node *n, int sign)
{
	for (uint32_t i = 0; i < there->required_anti_affinity.count; i++) {
		const struct pod_term *t = &there->required_anti_affinity.items[i];

		if (sched_affinity_term_match(t, c->pod, c->ns_labels))
			add_pair(c, &s->existing_anti, t->topology_key, n, sign);
	}
}

/* Counts existing pods that match the terms of this pod. */
static void count_matching_own(struct cycle *c, struct affinity_state *s, const struct pod *there,
			       const struct node *n, int sign)
{
	const struct pod_terms *with = &c->pod->required_affinity;
	const struct pod_terms *apart = &c->pod->required_anti_affinity;
	const struct labels *ns_labels =
		there->ns == c->pod->ns
			? c->ns_labels
			: sched_objects_namespace_labels(&c->cache->objects, there->ns);

	if (all_terms_match(with, there, ns_labels)) {
		for (uint32_t i = 0; i < with->count; i++)
			add_pair(c, &s->affinity, with->items[i].topology_key, n, sign);
	}
	for (uint32_t i = 0; i < apart->count; i++) {
		if (sched_affinity_term_match(&apart->items[i], there, ns_labels))
			add_pair(c, &s->anti, apart->items[i].topology_key, n, sign);
	}
}

/* Whether the term may select a pod that is unknown, or whose node or namespace has unknown labels. */
static bool needs_undecodable(const struct cache *cache, const struct pod_term *t)
{
	const struct undecodable *pods = &cache->undecodable_pods;

	/* A hostname belongs to one node, which gets no pods if it cannot be decoded. */
	if (cache->undecodable_nodes.by_key.count > 0 && t->topology_key != cache->hostname_key)
		return true;
	if (t->ns_selector.count > 0 && cache->undecodable[OBJECT_NAMESPACE].by_key.count > 0)
		return true;
	if (!t->ns_selector.nothing)
		return pods->by_key.count > 0;
	for (uint32_t i = 0; i < t->namespace_count; i++)
		if (sched_undecodable_has(&pods->namespaces, sched_symbol_bytes(t->namespaces[i])))
			return true;
	return false;
}

static bool is_anti_affinity_unknown(const struct cycle *c)
{
	const struct pod_terms *apart = &c->pod->required_anti_affinity;

	for (uint32_t i = 0; i < apart->count; i++)
		if (needs_undecodable(c->cache, &apart->items[i]))
			return true;
	/* The terms of other pods may select this namespace by its labels. */
	return c->cache->anti_affinity_pods > 0 &&
	       sched_undecodable_has(&c->cache->undecodable[OBJECT_NAMESPACE].by_key,
				     sched_symbol_bytes(c->pod->ns));
}

static enum verdict pre_filter(struct cycle *c)
{
	bool own = c->pod->required_affinity.count + c->pod->required_anti_affinity.count > 0;
	struct affinity_state *s;

	if (!own && c->cache->anti_affinity_pods == 0 && c->cache->nominated_pods == 0) {
		c->skip_filter |= PLUGIN_BIT(PLUGIN_INTER_POD_AFFINITY);
		return VERDICT_FITS;
	}
	if (is_anti_affinity_unknown(c))
		return sched_cycle_refuse_pod(
			c, "pod anti-affinity depends on an object that cannot be decoded");
	s = ARENA_NEW(c->arena, struct affinity_state);
	c->affinity = s;
	for (uint32_t i = 0; i < c->cache->node_count; i++) {
		const struct node_info *n = c->cache->nodes[i];

		for (uint32_t k = 0; n->anti_affinity_pods > 0 && k < n->pod_count; k++) {
			if (n->pods[k]->required_anti_affinity.count > 0)
				count_existing_anti(c, s, n->pods[k], n->node, 1);
		}
		for (uint32_t k = 0; own && k < n->pod_count; k++)
			count_matching_own(c, s, n->pods[k], n->node, 1);
	}
	if (!own && s->existing_anti.used == 0 && c->cache->nominated_pods == 0)
		c->skip_filter |= PLUGIN_BIT(PLUGIN_INTER_POD_AFFINITY);
	return VERDICT_FITS;
}

static void update_counts(struct cycle *c, const struct pod *pod, const struct node_info *n,
			  int sign)
{
	if (c->affinity == NULL)
		return;
	count_existing_anti(c, c->affinity, pod, n->node, sign);
	count_matching_own(c, c->affinity, pod, n->node, sign);
}

static bool affinity_holds(struct cycle *c, const struct node *n)
{
	const struct pod_terms *terms = &c->pod->required_affinity;
	bool there = true;

	for (uint32_t i = 0; i < terms->count; i++) {
		const struct symbol *key = terms->items[i].topology_key;
		const struct symbol *value = sched_labels_get(&n->labels, key);

		if (value == NULL)
			return false;
		if (sched_counts_get(&c->affinity->affinity, key, value) <= 0)
			there = false;
	}
	/* The first pod of a group: no existing pod matches, but the pod matches its own terms. */
	return there ||
	       (c->affinity->affinity.nonzero == 0 && all_terms_match(terms, c->pod, c->ns_labels));
}

static bool anti_affinity_holds(struct cycle *c, const struct node *n)
{
	const struct pod_terms *terms = &c->pod->required_anti_affinity;

	for (uint32_t i = 0; i < terms->count && c->affinity->anti.nonzero > 0; i++) {
		const struct symbol *key = terms->items[i].topology_key;
		const struct symbol *value = sched_labels_get(&n->labels, key);

		if (value != NULL && sched_counts_get(&c->affinity->anti, key, value) > 0)
			return false;
	}
	return true;
}

static bool existing_anti_affinity_holds(struct cycle *c, const struct node *n)
{
	for (uint32_t i = 0; i < n->labels.count && c->affinity->existing_anti.nonzero > 0; i++) {
		if (sched_counts_get(&c->affinity->existing_anti, n->labels.items[i].key,
				     n->labels.items[i].value) > 0)
			return false;
	}
	return true;
}

static enum verdict filter_node(struct cycle *c, const struct node_info *n)
{
	if (!affinity_holds(c, n->node))
		return sched_cycle_refuse(c, VERDICT_UNRESOLVABLE,
					  "node(s) didn't match pod affinity rules");
	if (!anti_affinity_holds(c, n->node))
		return sched_cycle_refuse(c, VERDICT_UNSCHEDULABLE,
					  "node(s) didn't match pod anti-affinity rules");
	if (!existing_anti_affinity_holds(c, n->node))
		return sched_cycle_refuse(
			c, VERDICT_UNSCHEDULABLE,
			"node(s) didn't satisfy existing pods anti-affinity rules");
	return VERDICT_FITS;
}

static bool any_term_matches(const struct cache *cache, const struct pod_terms *terms,
			     const struct pod *p)
{
	const struct labels *ns_labels = sched_objects_namespace_labels(&cache->objects, p->ns);

	for (uint32_t i = 0; i < terms->count; i++) {
		if (sched_affinity_term_match(&terms->items[i], p, ns_labels))
			return true;
	}
	return false;
}

/*
 * A new pod may match the affinity. A removed pod may have matched the anti-affinity, or have had
 * one that matched this pod.
 */
static bool is_helpful(const struct cache *cache, const struct pod *pod, const struct event *e)
{
	if (e->kind == EVENT_NODE)
		return (e->change & (NODE_ADDED | NODE_LABELS_CHANGED)) != 0;
	if (e->kind == EVENT_POD_CHANGED)
		return true;
	if (e->kind == EVENT_POD_ADDED)
		return any_term_matches(cache, &pod->required_affinity, e->pod);
	return any_term_matches(cache, &pod->required_anti_affinity, e->pod) ||
	       any_term_matches(cache, &e->pod->required_anti_affinity, pod);
}

const struct plugin sched_plugin_inter_pod_affinity = {
	.id = PLUGIN_INTER_POD_AFFINITY,
	.name = "InterPodAffinity",
	.pre_filter = pre_filter,
	.filter = filter_node,
	.move = update_counts,
	.pre_score = sched_affinity_pre_score,
	.score = sched_affinity_score,
	.normalize = sched_affinity_normalize,
	.weight = 2,
	.events = EVENT_NODE | EVENT_POD_ADDED | EVENT_POD_CHANGED | EVENT_POD_GONE,
	.is_helpful = is_helpful,
};
