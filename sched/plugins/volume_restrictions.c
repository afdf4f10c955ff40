/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: VolumeRestrictions: a claim with access mode ReadWriteOncePod can be used by one pod in the
 * cluster (KEP-2485). A disk that pods name themselves can be used by one pod of a node, unless all
 * only read it. Evicting that pod would help, so the node is UNSCHEDULABLE, not UNRESOLVABLE.
 *
 * The pods of a replicated volume share a node. Elsewhere the new pod of a rolling update would wait for
 * the old one to end, which waits for the new one to be ready.
 */
#include "sched/plugins/volume_binding.h"

const struct object *sched_pod_claim(struct cycle *c, uint32_t i)
{
	struct bytes name = c->pod->claims[i].name;
	scoped_buf key = { 0 }; /* Not in the cycle's arena: this runs for each other pod. */

	buf_printf(&key, "%s/%.*s", c->pod->ns->text, BYTES_ARGS(name));
	return sched_objects_get(&c->cache->objects, OBJECT_CLAIM, buf_bytes(&key));
}

static struct volumes_state *get_state(struct cycle *c)
{
	if (c->volumes == NULL)
		c->volumes = ARENA_NEW(c->arena, struct volumes_state);
	return c->volumes;
}

/* Counts the ReadWriteOncePod claims that both pods use. */
static uint32_t count_shared_claims(struct cycle *c, const struct pod *other)
{
	uint32_t n = 0;

	for (uint32_t i = 0; other->ns == c->pod->ns && i < c->pod->claim_count; i++) {
		const struct object *claim;

		if (!sched_pod_has_claim(other, c->pod->claims[i].name))
			continue;
		claim = sched_pod_claim(c, i);
		n += claim != NULL && (claim->claim.access & ACCESS_RWOP) != 0;
	}
	return n;
}

/* NULL: its volume is not replicated, or has no pod that stays. */
static const struct node_info *find_writer(const struct cycle *c, const struct object *claim)
{
	const struct object *v =
		sched_objects_get(&c->cache->objects, OBJECT_VOLUME, claim->claim.volume);

	for (uint32_t i = 0; v != NULL && v->volume.copies.len > 0 && i < c->cache->node_count;
	     i++) {
		const struct node_info *n = c->cache->nodes[i];

		for (uint32_t k = 0; k < n->pod_count; k++)
			if (!n->pods[k]->deleting && sched_pod_names_claim(n->pods[k], claim))
				return n;
	}
	return NULL;
}

static bool has_unknown_users(const struct cycle *c)
{
	return c->cache->undecodable_nodes.by_key.count > 0 ||
	       sched_undecodable_has(&c->cache->undecodable_pods.namespaces,
				     sched_symbol_bytes(c->pod->ns));
}

static enum verdict pre_filter(struct cycle *c)
{
	const struct node_info *writer = NULL;
	bool exclusive = false;

	for (uint32_t i = 0; i < c->pod->claim_count; i++) {
		const struct claim_ref *ref = &c->pod->claims[i];
		const struct object *claim = sched_pod_claim(c, i);

		if (claim == NULL && !ref->ephemeral)
			return sched_cycle_refuse_pod(
				c,
				arena_printf(c->arena, "persistentvolumeclaim \"%.*s\" not found",
					     BYTES_ARGS(ref->name)));
		exclusive |= claim != NULL && (claim->claim.access & ACCESS_RWOP) != 0;
		if (claim != NULL && writer == NULL)
			writer = find_writer(c, claim);
	}
	if (exclusive && has_unknown_users(c))
		return sched_cycle_refuse_pod(
			c,
			"a pod or node that cannot be decoded may use the ReadWriteOncePod claim");
	if (!exclusive && writer == NULL && c->pod->disk_count == 0) {
		c->skip_filter |= PLUGIN_BIT(PLUGIN_VOLUME_RESTRICTIONS);
		return VERDICT_FITS;
	}
	get_state(c)->writer = writer;
	for (uint32_t i = 0; exclusive && i < c->cache->node_count; i++) {
		const struct node_info *n = c->cache->nodes[i];

		for (uint32_t k = 0; k < n->pod_count; k++)
			get_state(c)->conflicts += count_shared_claims(c, n->pods[k]);
	}
	return VERDICT_FITS;
}

static void update_conflicts(struct cycle *c, const struct pod *pod, const struct node_info *n,
			     int sign)
{
	(void)n;
	get_state(c)->conflicts += (uint32_t)sign * count_shared_claims(c, pod);
}

static bool has_disk_conflict(const struct pod *a, const struct pod *b)
{
	for (uint32_t i = 0, k = 0; i < a->disk_count && k < b->disk_count;) {
		const struct disk *x = &a->disks[i], *y = &b->disks[k];

		if (x->id == y->id && !(x->shared && y->shared))
			return true;
		if (x->id <= y->id)
			i++;
		else
			k++;
	}
	return false;
}

static enum verdict filter_node(struct cycle *c, const struct node_info *n)
{
	const struct volumes_state *s = get_state(c);

	for (uint32_t i = 0; c->pod->disk_count > 0 && i < n->pod_count; i++) {
		if (has_disk_conflict(c->pod, n->pods[i]))
			return sched_cycle_refuse(c, VERDICT_UNSCHEDULABLE,
						  "node(s) had no available disk");
	}
	if (s->conflicts > 0)
		return sched_cycle_refuse(
			c, VERDICT_UNSCHEDULABLE,
			"node(s) unavailable due to PersistentVolumeClaim with "
			"ReadWriteOncePod access mode already in-use by another pod");
	if (s->writer != NULL && s->writer->name != n->name)
		return sched_cycle_refuse(
			c, VERDICT_UNRESOLVABLE,
			"node(s) unavailable due to a replicated volume in use on another node");
	return VERDICT_FITS;
}

static bool has_common_claim(const struct pod *a, const struct pod *b)
{
	for (uint32_t i = 0; i < a->claim_count && a->ns == b->ns; i++) {
		if (sched_pod_has_claim(b, a->claims[i].name))
			return true;
	}
	return false;
}

static bool is_helpful(const struct cache *cache, const struct pod *pod, const struct event *e)
{
	(void)cache;
	if (e->kind == EVENT_NODE)
		return (e->change & NODE_ADDED) != 0 && pod->disk_count > 0;
	if (e->kind == EVENT_CLAIM)
		return sched_pod_names_claim(pod, e->object);
	return has_common_claim(pod, e->pod) || has_disk_conflict(pod, e->pod);
}

const struct plugin sched_plugin_volume_restrictions = {
	.id = PLUGIN_VOLUME_RESTRICTIONS,
	.name = "VolumeRestrictions",
	.pre_filter = pre_filter,
	.filter = filter_node,
	.move = update_conflicts,
	.events = EVENT_NODE | EVENT_POD_GOING | EVENT_POD_GONE | EVENT_CLAIM,
	.is_helpful = is_helpful,
};
