/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: VolumeBinding: every claim of the pod must be bound, or wait for its first consumer
 * (volumeBindingMode WaitForFirstConsumer) and be satisfiable on the node, by the smallest matching
 * free volume or by provisioning. Bound volumes must be accessible from the node.
 *
 * Drivers that publish their free space (CSIStorageCapacity) only provision where it is sufficient;
 * the built-in provisioners do so too. Nodes with a current copy of a replicated volume score higher,
 * and so do those on which most space stays free.
 */
#include "sched/plugins/volume_binding.h"

#include "api/machinery/tripod/replicated.h"
#include "api/machinery/tripod/volumes/default_class.h"

static const char *claim_message(struct cycle *c, const struct claim_ref *ref,
				 const char *format_tail)
{
	return arena_printf(c->arena, "persistentvolumeclaim \"%.*s\" %s", BYTES_ARGS(ref->name),
			    format_tail);
}

/* Returns the reason if the claim prevents scheduling on all nodes, otherwise NULL. */
static const char *find_claim_problem(struct cycle *c, const struct claim_ref *ref,
				      const struct object *x)
{
	if (x == NULL && ref->ephemeral)
		return arena_printf(c->arena,
				    "waiting for ephemeral volume controller to create the "
				    "persistentvolumeclaim \"%.*s\"",
				    BYTES_ARGS(ref->name));
	if (x == NULL)
		return claim_message(c, ref, "not found");
	if (ref->ephemeral && !bytes_eq(x->claim.controller_uid, c->pod->uid))
		return arena_printf(c->arena,
				    "PVC %.*s was not created for pod %.*s (pod is not owner)",
				    BYTES_ARGS(x->key), BYTES_ARGS(c->pod->key));
	if (x->claim.lost)
		return claim_message(c, ref,
				     arena_printf(c->arena,
						  "bound to non-existent persistentvolume \"%.*s\"",
						  BYTES_ARGS(x->claim.volume)));
	if (x->claim.deleting)
		return claim_message(c, ref, "is being deleted");
	return NULL;
}

static const struct object *find_class(const struct cycle *c, const struct object *claim)
{
	return sched_objects_get(&c->cache->objects, OBJECT_CLASS, claim->claim.class_name);
}

static bool is_reserved_for(const struct cycle *c, const struct object *volume,
			    const struct object *claim)
{
	const struct promise *promise = map_get(&c->cache->promised_volumes, volume->key);

	if (volume->volume.claim_key.len == 0)
		return promise != NULL && bytes_eq(promise->claim_key, claim->key);
	return bytes_eq(volume->volume.claim_key, claim->key) &&
	       (volume->volume.claim_uid.len == 0 ||
		bytes_eq(volume->volume.claim_uid, claim->claim.uid));
}

static bool is_free(const struct cycle *c, const struct object *volume)
{
	return volume->volume.available && volume->volume.claim_key.len == 0 &&
	       map_get(&c->cache->promised_volumes, volume->key) == NULL;
}

/* What also a reserved volume needs. */
static bool suffices(const struct object *v, const struct object *claim)
{
	return volume_class_suits(v->volume.class_name, claim->claim.class_name) &&
	       bytes_eq(v->volume.attributes, claim->claim.attributes) &&
	       v->volume.mode == claim->claim.mode && v->volume.capacity >= claim->claim.request;
}

/*
 * Lists the free volumes and finds the reserved ones once, since most volumes are bound and the filter
 * runs for every node.
 */
static void list_available(struct cycle *c, struct volumes_state *s)
{
	const struct map *all = &c->cache->objects.by_key[OBJECT_VOLUME];

	s->free = arena_alloc(c->arena, all->count * sizeof(const struct object *));
	s->reserved = arena_zalloc(c->arena, s->delayed_count * sizeof(const struct object *));
	MAP_FOR(const struct object, v, all) {
		if (v->volume.deleting)
			continue;
		if (is_free(c, v))
			s->free[s->free_count++] = v;
		for (uint32_t i = 0; i < s->delayed_count; i++) {
			if (is_reserved_for(c, v, s->delayed[i]) && suffices(v, s->delayed[i]))
				s->reserved[i] = v;
		}
	}
}

/* Small claims choose their volumes first. Several volumes of a pod may name one claim. */
static void add_delayed(struct volumes_state *s, const struct object *claim)
{
	uint32_t at = s->delayed_count;

	for (uint32_t i = 0; i < s->delayed_count; i++) {
		if (s->delayed[i] == claim)
			return;
	}
	for (; at > 0 && s->delayed[at - 1]->claim.request > claim->claim.request; at--)
		s->delayed[at] = s->delayed[at - 1];
	s->delayed[at] = claim;
	s->delayed_count++;
}

static void list_capacities(struct cycle *c, struct volumes_state *s)
{
	const struct map *all = &c->cache->objects.by_key[OBJECT_CAPACITY];

	s->capacities = arena_alloc(c->arena, all->count * sizeof(const struct object *));
	MAP_FOR(void, x, all)
		s->capacities[s->capacity_count++] = x;
}

static enum verdict pre_filter(struct cycle *c)
{
	uint32_t count = c->pod->claim_count;
	struct volumes_state *s;

	if (count == 0) {
		c->skip_filter |= PLUGIN_BIT(PLUGIN_VOLUME_BINDING);
		return VERDICT_FITS;
	}
	if (c->volumes == NULL)
		c->volumes = ARENA_NEW(c->arena, struct volumes_state);
	s = c->volumes;
	s->bound = arena_alloc(c->arena, count * sizeof(const struct object *));
	s->delayed = arena_alloc(c->arena, count * sizeof(const struct object *));
	for (uint32_t i = 0; i < count; i++) {
		const struct object *x = sched_pod_claim(c, i);
		const char *trouble = find_claim_problem(c, &c->pod->claims[i], x);

		if (trouble != NULL)
			return sched_cycle_refuse_pod(c, trouble);
	}
	for (uint32_t i = 0; i < count; i++) {
		const struct object *x = sched_pod_claim(c, i);
		const struct object *storage_class = find_class(c, x);

		if (x->claim.volume.len > 0 && x->claim.bound_completely)
			s->bound[s->bound_count++] = sched_objects_get(
				&c->cache->objects, OBJECT_VOLUME, x->claim.volume);
		else if (x->claim.volume.len == 0 && storage_class != NULL &&
			 storage_class->storage_class.waits)
			add_delayed(s, x);
		else
			return sched_cycle_refuse_pod(
				c, "pod has unbound immediate PersistentVolumeClaims");
	}
	if (s->delayed_count > 0) {
		list_available(c, s);
		list_capacities(c, s);
	}
	return VERDICT_FITS;
}

bool sched_volume_is_accessible(const struct object *volume, const struct node *n)
{
	return !volume->volume.has_nodes ||
	       sched_node_selector_match(&volume->volume.nodes, &n->labels, n->name);
}

static bool is_chosen(const struct object *volume, const struct volume_choice *chosen,
		      uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		if (chosen[i].volume == volume)
			return true;
	}
	return false;
}

/*
 * FindMatchingVolume of the persistent-volume helpers: classes, mode, access modes, labels, size,
 * node.
 */
static bool matches_claim(const struct object *v, const struct object *claim, const struct node *n)
{
	return suffices(v, claim) &&
	       (v->volume.access & claim->claim.access) == claim->claim.access &&
	       (claim->claim.selector.nothing ||
		sched_label_selector_match(&claim->claim.selector, &v->labels)) &&
	       sched_volume_is_accessible(v, n);
}

static const struct object *find_smallest_volume(const struct cycle *c, const struct object *claim,
						 const struct node *n,
						 const struct volume_choice *chosen, uint32_t count)
{
	const struct object *best = NULL;

	for (uint32_t i = 0; i < c->volumes->free_count; i++) {
		const struct object *v = c->volumes->free[i];

		if (!matches_claim(v, claim, n) || is_chosen(v, chosen, count))
			continue;
		if (best == NULL || v->volume.capacity < best->volume.capacity ||
		    (v->volume.capacity == best->volume.capacity &&
		     bytes_cmp(v->key, best->key) < 0))
			best = v;
	}
	return best;
}

static bool can_provision(const struct object *storage_class, const struct object *claim,
			  const struct node *n)
{
	if (storage_class == NULL || storage_class->storage_class.provisioner.len == 0 ||
	    bytes_eq_str(storage_class->storage_class.provisioner, "kubernetes.io/no-provisioner"))
		return false;
	/* Other provisioners decide that themselves. The claim stays free for a volume that matches. */
	if (storage_class->storage_class.is_built_in && !claim->claim.selector.nothing)
		return false;
	return !storage_class->storage_class.has_topologies ||
	       sched_node_selector_match(&storage_class->storage_class.topologies, &n->labels,
					 n->name);
}

/* hasEnoughCapacity */
static bool has_space(const struct cycle *c, const struct object *storage_class,
		      const struct object *claim, const struct node *n, int64_t *ret_free_bytes)
{
	const struct object *driver = sched_objects_get(&c->cache->objects, OBJECT_DRIVER,
							storage_class->storage_class.provisioner);

	if (!storage_class->storage_class.is_built_in &&
	    (driver == NULL || !driver->driver.tracks_capacity))
		return true;
	for (uint32_t i = 0; i < c->volumes->capacity_count; i++) {
		const struct storage_capacity *x = &c->volumes->capacities[i]->capacity;

		if (x->bytes >= claim->claim.request &&
		    bytes_eq(x->class_name, storage_class->key) &&
		    sched_label_selector_match(&x->nodes, &n->labels)) {
			*ret_free_bytes = x->free_bytes;
			return true;
		}
	}
	return false;
}

const char *sched_volume_choose(struct cycle *c, const struct node_info *n,
				struct volume_choice **ret)
{
	static const char none[] = "node(s) didn't find available persistent volumes to bind";
	const struct volumes_state *s = c->volumes;
	uint32_t count = s == NULL ? 0 : s->delayed_count;
	struct volume_choice *chosen = arena_alloc(c->arena, count * sizeof(*chosen));

	for (uint32_t i = 0; i < count; i++) {
		const struct object *claim = s->delayed[i], *storage_class = find_class(c, claim);
		const struct promise *promise = map_get(&c->cache->promised_claims, claim->key);
		struct bytes node = promise != NULL ? promise->node : claim->claim.selected_node;
		bool selected = node.len > 0;

		/* Already being provisioned for a node: no other node is possible. */
		if (selected && !bytes_eq(node, sched_symbol_bytes(n->name)))
			return none;
		chosen[i] = (struct volume_choice){ .claim = claim };
		if (!selected && s->reserved[i] != NULL) {
			if (!sched_volume_is_accessible(s->reserved[i], n->node))
				return none;
			chosen[i].volume = s->reserved[i];
		} else if (!selected) {
			chosen[i].volume = find_smallest_volume(c, claim, n->node, chosen, i);
		}
		if (chosen[i].volume != NULL)
			continue;
		if (!can_provision(storage_class, claim, n->node))
			return none;
		if (!selected &&
		    !has_space(c, storage_class, claim, n->node, &chosen[i].free_bytes))
			return "node(s) did not have enough free storage";
	}
	*ret = chosen;
	return NULL;
}

static enum verdict filter_node(struct cycle *c, const struct node_info *n)
{
	const struct volumes_state *s = c->volumes;
	struct volume_choice *chosen;
	const char *why;
	enum verdict v = VERDICT_FITS;
	bool missing = false;
	bool far = false;

	for (uint32_t i = 0; i < s->bound_count; i++) {
		missing |= s->bound[i] == NULL;
		far |= s->bound[i] != NULL && !sched_volume_is_accessible(s->bound[i], n->node);
	}
	if (missing)
		return sched_cycle_refuse(c, VERDICT_UNRESOLVABLE,
					  "node(s) unavailable due to one or more pvc(s) bound to "
					  "non-existent pv(s)");
	if (far)
		v = sched_cycle_refuse(c, VERDICT_UNRESOLVABLE,
				       "node(s) didn't match PersistentVolume's node affinity");
	why = s->delayed_count > 0 ? sched_volume_choose(c, n, &chosen) : NULL;
	if (why != NULL)
		v = sched_cycle_refuse(c, VERDICT_UNRESOLVABLE, why);
	return v;
}

/* NULL: no claim of the pod would gain by a node with that label. */
static const struct symbol *find_label_for_copies(const struct cycle *c)
{
	const struct symbol *label =
		sched_symbol_find(&c->cache->symbols, BYTES_STR(REPLICATED_NODE_LABEL));
	bool is_wanted = false;
	uint32_t able = 0;

	for (uint32_t i = 0; i < c->volumes->delayed_count; i++) {
		const struct claim *claim = &c->volumes->delayed[i]->claim;

		is_wanted |= bytes_eq_str(claim->class_name, DEFAULT_CLASS) &&
			     !bytes_eq(claim->controller_uid, c->pod->uid);
	}
	for (uint32_t i = 0; is_wanted && label != NULL && able < 2 && i < c->cache->node_count;
	     i++)
		able += c->cache->nodes[i]->node != NULL &&
			sched_labels_get(&c->cache->nodes[i]->node->labels, label) != NULL;
	return able == 2 ? label : NULL;
}

static void pre_score(struct cycle *c)
{
	if (c->volumes != NULL && c->volumes->delayed_count > 0) {
		c->volumes->label_for_copies = find_label_for_copies(c);
		return;
	}
	for (uint32_t i = 0; c->volumes != NULL && i < c->volumes->bound_count; i++)
		if (c->volumes->bound[i]->volume.copies.len > 0)
			return;
	c->skip_score |= PLUGIN_BIT(PLUGIN_VOLUME_BINDING);
}

static bool lists_node(struct bytes list, struct bytes node)
{
	for (size_t begin = 0, end = 0; begin < list.len; begin = ++end) {
		while (end < list.len && list.data[end] != ',')
			end++;
		if (bytes_eq(BYTES(list.data + begin, end - begin), node))
			return true;
	}
	return false;
}

static int64_t score_copies(struct cycle *c, const struct node_info *n)
{
	int64_t replicated = 0, here = 0;

	for (uint32_t i = 0; i < c->volumes->bound_count; i++) {
		const struct bytes copies = c->volumes->bound[i]->volume.copies;

		replicated += copies.len > 0;
		here += lists_node(copies, sched_symbol_bytes(n->name));
	}
	return SCORE_MAX * here / max(replicated, 1);
}

struct class_use {
	double requested, capacity;
};

/* The mean over the classes. If some claims get existing volumes, only those count. */
static int64_t score_space(struct cycle *c, const struct node_info *n)
{
	const uint32_t count = c->volumes->delayed_count;
	struct volume_choice *chosen;
	struct map classes = { 0 };
	bool binds = false;
	double score = 0;

	if (sched_volume_choose(c, n, &chosen) != NULL)
		return 0;
	for (uint32_t i = 0; i < count; i++)
		binds |= chosen[i].volume != NULL;
	for (const struct volume_choice *x = chosen; x < chosen + count; x++) {
		struct class_use *use = map_get(&classes, x->claim->claim.class_name);

		if (binds ? x->volume == NULL : x->free_bytes == 0)
			continue;
		if (use == NULL) {
			use = ARENA_NEW(c->arena, struct class_use);
			map_set(&classes, x->claim->claim.class_name, use);
		}
		use->requested += (double)x->claim->claim.request;
		use->capacity = binds ? use->capacity + (double)x->volume->volume.capacity
				      : (double)x->free_bytes;
	}
	MAP_FOR(const struct class_use, use, &classes) {
		if (use->requested < use->capacity)
			score += SCORE_MAX * (1 - use->requested / use->capacity) /
				 (double)classes.count;
	}
	map_deinit(&classes);
	return (int64_t)(score + 0.5);
}

static int64_t score_node(struct cycle *c, const struct node_info *n)
{
	/* Another node needs a whole new copy, which costs more than an uneven load. */
	const int64_t copies_weight = 5;
	/* A claim of the default class would stay local. That counts as much as a pod's own preferences. */
	const int64_t label_weight = 2;
	const struct symbol *label = c->volumes->label_for_copies;
	const bool has_label = label != NULL && sched_labels_get(&n->node->labels, label) != NULL;

	return copies_weight * score_copies(c, n) + label_weight * SCORE_MAX * has_label +
	       (c->volumes->delayed_count > 0 ? score_space(c, n) : 0);
}

bool sched_pod_names_claim(const struct pod *pod, const struct object *claim)
{
	return claim->ns == pod->ns && sched_pod_has_claim(pod, BYTES_STR(claim->name));
}

static bool is_helpful(const struct cache *cache, const struct pod *pod, const struct event *e)
{
	(void)cache;
	if (e->kind == EVENT_NODE)
		return (e->change & (NODE_ADDED | NODE_LABELS_CHANGED)) != 0;
	/* A binding that has failed gives up what was promised to its claims. */
	if (e->kind == EVENT_POD_GONE)
		return e->pod->claim_count > 0 && e->pod->node_name == NULL;
	return e->kind != EVENT_CLAIM || sched_pod_names_claim(pod, e->object);
}

const struct plugin sched_plugin_volume_binding = {
	.id = PLUGIN_VOLUME_BINDING,
	.name = "VolumeBinding",
	.pre_filter = pre_filter,
	.filter = filter_node,
	.pre_score = pre_score,
	.score = score_node,
	.weight = 1,
	.events = EVENT_NODE | EVENT_CLAIM | EVENT_VOLUME | EVENT_CLASS | EVENT_CAPACITY |
		  EVENT_POD_GONE,
	.is_helpful = is_helpful,
};
