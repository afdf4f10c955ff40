/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the scheduler's cache: the node of each pod, assumed pods and reserved volumes, and the
 * order in which nodes are checked. A pod is counted on at most one node; node_info.c calculates
 * the resources of a node.
 */
#include "sched/cache.h"

#include "base/array.h"

#define KNOWN(c, text) sched_symbol_get(&(c)->symbols, BYTES_STR(text))

void sched_cache_init(struct cache *c)
{
	*c = (struct cache){ 0 };
	sched_objects_init(&c->objects, &c->symbols);
	c->hostname_key = KNOWN(c, "kubernetes.io/hostname");
	c->zone_key = KNOWN(c, "topology.kubernetes.io/zone");
	c->unschedulable_key = KNOWN(c, "node.kubernetes.io/unschedulable");
	c->empty = KNOWN(c, "");
}

static void info_free(struct cache *c, struct node_info *n)
{
	sched_symbol_put(&c->symbols, n->name);
	free(n->pods);
	free(n->ports);
	free(n->used_scalars);
	free(n->images);
	free(n);
}

static void remove_images(struct cache *c, struct node_info *n)
{
	for (uint32_t i = 0; n->images != NULL && i < n->node->image_count; i++) {
		struct image_state *s = n->images[i];

		if (s == NULL || --s->nodes > 0)
			continue;
		map_remove_u64(&c->images, (uintptr_t)s->name);
		sched_symbol_put(&c->symbols, s->name);
		free(s);
	}
	free(n->images);
	n->images = NULL;
}

static void add_images(struct cache *c, struct node_info *n)
{
	if (n->node->image_count > 0)
		n->images = mem_zalloc(n->node->image_count * sizeof(struct image_state *));
	for (uint32_t i = 0; i < n->node->image_count; i++) {
		const struct node_image *image = &n->node->images[i];
		struct image_state *s = map_get_u64(&c->images, (uintptr_t)image->name);

		if (s == NULL) {
			s = NEW(struct image_state);
			s->name = sched_symbol_get(&c->symbols, sched_symbol_bytes(image->name));
			s->size = image->size;
			map_set_u64(&c->images, (uintptr_t)s->name, s);
		}
		s->nodes++;
		n->images[i] = s;
	}
}

void sched_cache_deinit(struct cache *c)
{
	struct bytes key;
	size_t pos = 0;
	void *x;

	while (map_next(&c->pods, &pos, &key, &x)) {
		struct pod *p = x;

		map_remove(&c->pods, key);
		sched_pod_free(p, &c->symbols);
	}
	map_deinit(&c->pods);
	for (pos = 0; map_next(&c->nodes_by_name, &pos, &key, &x);) {
		struct node_info *n = x;

		map_remove(&c->nodes_by_name, key);
		if (n->node != NULL)
			remove_images(c, n);
		sched_node_free(n->node, &c->symbols);
		info_free(c, n);
	}
	map_deinit(&c->nodes_by_name);
	map_deinit(&c->images);
	ASSERT(c->promised_claims.count == 0);
	map_deinit(&c->promised_claims);
	map_deinit(&c->promised_volumes);
	free(c->nodes);
	sched_tallies_deinit(&c->tallies, &c->symbols);
	for (size_t kind = 0; kind < OBJECT_KINDS; kind++)
		sched_undecodable_deinit(&c->undecodable[kind]);
	sched_undecodable_deinit(&c->undecodable_pods);
	sched_undecodable_deinit(&c->undecodable_nodes);
	sched_objects_deinit(&c->objects);
	sched_symbol_put(&c->symbols, c->hostname_key);
	sched_symbol_put(&c->symbols, c->zone_key);
	sched_symbol_put(&c->symbols, c->unschedulable_key);
	sched_symbol_put(&c->symbols, c->empty);
	sched_symbols_deinit(&c->symbols);
}

struct node_info *sched_cache_node(const struct cache *c, struct bytes name)
{
	return map_get(&c->nodes_by_name, name);
}

static struct node_info *find_or_add_info(struct cache *c, struct bytes name)
{
	struct node_info *n = sched_cache_node(c, name);

	if (n != NULL)
		return n;
	n = NEW(struct node_info);
	n->name = sched_symbol_get(&c->symbols, name);
	list_init(&n->nominated);
	map_set(&c->nodes_by_name, sched_symbol_bytes(n->name), n);
	return n;
}

/* The entry of a missing node is only kept while pods refer to it. */
static void free_if_unused(struct cache *c, struct node_info *n)
{
	if (n->node != NULL || n->pod_count > 0 || n->nominated_count > 0)
		return;
	map_remove(&c->nodes_by_name, sched_symbol_bytes(n->name));
	info_free(c, n);
}

static bool taints_equal(const struct node *a, const struct node *b)
{
	if (a->unschedulable != b->unschedulable || a->taint_count != b->taint_count)
		return false;
	for (uint32_t i = 0; i < a->taint_count; i++) {
		if (a->taints[i].key != b->taints[i].key ||
		    a->taints[i].value != b->taints[i].value ||
		    a->taints[i].effect != b->taints[i].effect)
			return false;
	}
	return true;
}

static bool allocatable_equal(const struct node *a, const struct node *b)
{
	const struct resources *x = &a->allocatable;
	const struct resources *y = &b->allocatable;

	if (x->milli_cpu != y->milli_cpu || x->memory != y->memory ||
	    x->ephemeral_storage != y->ephemeral_storage ||
	    a->allocatable_pods != b->allocatable_pods || x->scalar_count != y->scalar_count)
		return false;
	for (uint32_t i = 0; i < x->scalar_count; i++) {
		if (sched_resources_scalar(y, x->scalars[i].name) != x->scalars[i].value)
			return false;
	}
	return true;
}

uint32_t sched_cache_put_node(struct cache *c, struct node *node, struct node_info **ret_info)
{
	struct node_info *n = find_or_add_info(c, sched_symbol_bytes(node->name));
	struct node *old = n->node;
	uint32_t change = 0;

	if (old == NULL) {
		change = NODE_ADDED;
		c->nodes_changed = true;
	} else {
		change |= allocatable_equal(old, node) ? 0 : NODE_ALLOCATABLE_CHANGED;
		change |= sched_labels_equal(&old->labels, &node->labels) ? 0 : NODE_LABELS_CHANGED;
		change |= taints_equal(old, node) ? 0 : NODE_TAINTS_CHANGED;
		c->nodes_changed |= old->zone != node->zone;
		c->prefer_taint_nodes -= old->prefer_taints > 0;
		remove_images(c, n);
	}
	c->prefer_taint_nodes += node->prefer_taints > 0;
	n->node = node;
	n->epoch = c->node_epoch;
	n->milli_cpu = node->allocatable.milli_cpu;
	n->memory = node->allocatable.memory;
	n->ephemeral_storage = node->allocatable.ephemeral_storage;
	n->pods_max = node->allocatable_pods;
	n->is_restricted = node->unschedulable || node->taint_count > 0;
	n->generation = ++c->generation;
	add_images(c, n);
	sched_node_free(old, &c->symbols);
	*ret_info = n;
	return change;
}

void sched_cache_remove_node(struct cache *c, struct node_info *n)
{
	if (n->node == NULL)
		return;
	c->prefer_taint_nodes -= n->node->prefer_taints > 0;
	remove_images(c, n);
	sched_node_free(n->node, &c->symbols);
	n->node = NULL;
	n->generation = ++c->generation;
	/*
	 * c->nodes may still contain the freed node until sched_cache_order_nodes, which runs
	 * before every cycle.
	 */
	c->nodes_changed = true;
	free_if_unused(c, n);
}

static void add_to_node(struct cache *c, struct pod *p, struct node_info *n)
{
	sched_cache_node_add(c, n, p);
	n->generation = ++c->generation;
}

/* Removes a pod from its node. The entry of the node is kept even if it is empty. */
static struct node_info *remove_from_node(struct cache *c, struct pod *p)
{
	struct node_info *n = p->node;

	if (n == NULL)
		return NULL;
	sched_cache_node_remove(c, n, p);
	n->generation = ++c->generation;
	return n;
}

void sched_cache_nominate(struct cache *c, struct pod *p, struct node_info *n)
{
	struct node_info *old = p->nominated;

	if (old == n)
		return;
	if (old != NULL) {
		list_remove(&p->nominated_link);
		old->nominated_count--;
		c->nominated_pods--;
		p->nominated = NULL;
	}
	if (n != NULL) {
		list_push_back(&n->nominated, &p->nominated_link);
		n->nominated_count++;
		c->nominated_pods++;
		p->nominated = n;
	}
	if (old != NULL)
		free_if_unused(c, old);
}

bool sched_cache_promise(struct cache *c, struct bytes claim_key, struct bytes volume_key,
			 struct bytes node)
{
	struct promise *p = map_get(&c->promised_claims, claim_key);
	char *text;

	if (p != NULL) {
		p->refs++;
		return false;
	}
	p = mem_alloc(sizeof(struct promise) + claim_key.len + volume_key.len + node.len + 3);
	text = (char *)(p + 1);
	p->claim_key = BYTES(bytes_put_text(&text, claim_key), claim_key.len);
	p->volume_key = BYTES(bytes_put_text(&text, volume_key), volume_key.len);
	p->node = BYTES(bytes_put_text(&text, node), node.len);
	p->refs = 1;
	p->abandoned = false;
	map_set(&c->promised_claims, p->claim_key, p);
	if (volume_key.len > 0)
		map_set(&c->promised_volumes, p->volume_key, p);
	return true;
}

void sched_cache_release_promise(struct cache *c, struct bytes claim_key)
{
	struct promise *p = map_get(&c->promised_claims, claim_key);

	if (--p->refs > 0)
		return;
	map_remove(&c->promised_claims, p->claim_key);
	map_remove(&c->promised_volumes, p->volume_key);
	free(p);
}

struct pod *sched_cache_pod(const struct cache *c, struct bytes key)
{
	return map_get(&c->pods, key);
}

void sched_cache_put_pod(struct cache *c, struct pod *p)
{
	struct pod *old = map_remove(&c->pods, p->key);
	struct node_info *was = NULL;
	struct node_info *nominated = NULL;

	p->epoch = c->pod_epoch;
	if (old != NULL) {
		p->assumed = old->assumed && p->node_name == NULL && bytes_eq(old->uid, p->uid);
		p->queued = old->queued;
		nominated = old->nominated;
		was = remove_from_node(c, old);
	}
	map_set(&c->pods, p->key, p);
	if (p->node_name != NULL)
		add_to_node(c, p, find_or_add_info(c, sched_symbol_bytes(p->node_name)));
	else if (p->assumed)
		add_to_node(c, p, was);
	else
		sched_cache_nominate(c, p, nominated);
	if (old != NULL) {
		sched_cache_nominate(c, old, NULL);
		sched_pod_free(old, &c->symbols);
	}
	if (was != NULL)
		free_if_unused(c, was);
}

void sched_cache_remove_pod(struct cache *c, struct pod *p)
{
	struct node_info *was = remove_from_node(c, p);

	sched_cache_nominate(c, p, NULL);
	map_remove(&c->pods, p->key);
	sched_pod_free(p, &c->symbols);
	if (was != NULL)
		free_if_unused(c, was);
}

void sched_cache_assume(struct cache *c, struct pod *p, struct node_info *n)
{
	sched_cache_nominate(c, p, NULL);
	p->assumed = true;
	add_to_node(c, p, n);
}

void sched_cache_forget(struct cache *c, struct pod *p)
{
	struct node_info *was;

	if (!p->assumed)
		return;
	p->assumed = false;
	was = remove_from_node(c, p);
	free_if_unused(c, was);
}

/*
 * Sorts by zone, then by name, so that the order is the same after a restart. order_round_robin
 * then takes one node of each zone in turn.
 */
static int compare_zone(const void *a, const void *b)
{
	const struct node_info *x = *(struct node_info *const *)a;
	const struct node_info *y = *(struct node_info *const *)b;
	int zones = bytes_cmp(sched_symbol_bytes(x->node->zone), sched_symbol_bytes(y->node->zone));

	return zones != 0 ? zones
			  : bytes_cmp(sched_symbol_bytes(x->name), sched_symbol_bytes(y->name));
}

static void order_round_robin(struct cache *c, struct node_info **sorted)
{
	uint32_t *at = mem_alloc((c->node_count + 1) * sizeof(*at));
	uint32_t *end = mem_alloc((c->node_count + 1) * sizeof(*end));
	uint32_t zones = 0;
	uint32_t n = 0;

	for (uint32_t i = 0; i < c->node_count; i++) {
		if (i == 0 || sorted[i]->node->zone != sorted[i - 1]->node->zone)
			at[zones++] = i;
		end[zones - 1] = i + 1;
	}
	while (n < c->node_count) {
		for (uint32_t z = 0; z < zones; z++) {
			if (at[z] == end[z])
				continue;
			sorted[at[z]]->index = n;
			c->nodes[n++] = sorted[at[z]++];
		}
	}
	free(at);
	free(end);
}

void sched_cache_order_nodes(struct cache *c)
{
	struct node_info **sorted;

	if (!c->nodes_changed)
		return;
	c->nodes_changed = false;
	c->order++;
	sorted = mem_alloc((c->nodes_by_name.count + 1) * sizeof(struct node_info *));
	c->node_count = 0;
	MAP_FOR(struct node_info, n, &c->nodes_by_name) {
		if (n->node != NULL)
			sorted[c->node_count++] = n;
	}
	if (c->node_count > c->node_cap) {
		c->node_cap = c->node_count + c->node_count / 2;
		ARRAY_RESIZE(c->nodes, c->node_cap);
	}
	qsort(sorted, c->node_count, sizeof(struct node_info *), compare_zone);
	order_round_robin(c, sorted);
	free(sorted);
}
