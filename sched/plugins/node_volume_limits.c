/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: NodeVolumeLimits: a node can have a limited number of volumes of a CSI driver
 * (allocatable.count in its CSINode). A volume counts once, while a pod on the node uses it or it is
 * attached. A claim that waits for its first consumer counts for the provisioner of its class.
 */
#include <stdio.h>

#include "base/array.h"
#include "sched/plugins/volume_binding.h"

#define CLAIM_KEY_MAX 330 /* Namespace and name of a claim. */

static const struct object *find_claim(const struct cycle *c, const struct pod *pod, uint32_t i)
{
	struct bytes name = pod->claims[i].name;
	char key[CLAIM_KEY_MAX];
	int len = snprintf(key, sizeof(key), "%s/%.*s", pod->ns->text, BYTES_ARGS(name));

	return len < 0 || (size_t)len >= sizeof(key)
		       ? NULL
		       : sched_objects_get(&c->cache->objects, OBJECT_CLAIM,
					   BYTES(key, (size_t)len));
}

/* getCSIDriverInfo. Volumes that no driver serves have driver "". */
static struct volume_use find_use(const struct cycle *c, const struct object *claim)
{
	const struct objects *all = &c->cache->objects;
	const struct object *volume, *storage_class;

	if (claim == NULL)
		return (struct volume_use){ 0 };
	volume = sched_objects_get(all, OBJECT_VOLUME, claim->claim.volume);
	if (volume != NULL)
		return (struct volume_use){ volume->volume.driver, volume->volume.handle };
	storage_class = sched_objects_get(all, OBJECT_CLASS, claim->claim.class_name);
	if (storage_class == NULL)
		return (struct volume_use){ 0 };
	return (struct volume_use){ storage_class->storage_class.provisioner, claim->key };
}

static int compare_uses(const void *a, const void *b)
{
	const struct volume_use *x = a, *y = b;
	const int order = bytes_cmp(x->driver, y->driver);

	return order != 0 ? order : bytes_cmp(x->id, y->id);
}

/* Also removes duplicates. */
static void sort_uses(struct volume_uses *uses)
{
	uint32_t kept = 1;

	if (uses->count == 0)
		return;
	qsort(uses->items, uses->count, sizeof(*uses->items), compare_uses);
	for (uint32_t i = 1; i < uses->count; i++)
		if (compare_uses(&uses->items[kept - 1], &uses->items[i]) != 0)
			uses->items[kept++] = uses->items[i];
	uses->count = kept;
}

static bool contains_use(const struct volume_uses *sorted, const struct volume_use *u)
{
	return sorted->count > 0 &&
	       bsearch(u, sorted->items, sorted->count, sizeof(*u), compare_uses) != NULL;
}

static void add_use(struct cycle *c, struct volume_uses *uses, struct volume_use u)
{
	if (u.driver.len == 0)
		return;
	ARENA_GROW(c->arena, uses->items, uses->count, uses->cap);
	uses->items[uses->count++] = u;
}

static enum verdict pre_filter(struct cycle *c)
{
	if (c->volumes == NULL)
		c->volumes = ARENA_NEW(c->arena, struct volumes_state);
	for (uint32_t i = 0; i < c->pod->claim_count; i++)
		add_use(c, &c->volumes->wanted, find_use(c, find_claim(c, c->pod, i)));
	sort_uses(&c->volumes->wanted);
	for (uint32_t i = 0; i < c->volumes->wanted.count; i++)
		if (sched_undecodable_has(&c->cache->undecodable[OBJECT_DRIVER].by_key,
					  c->volumes->wanted.items[i].driver))
			return sched_cycle_refuse_pod(
				c, "the CSIDriver of a volume cannot be decoded");
	if (c->volumes->wanted.count == 0)
		c->skip_filter |= PLUGIN_BIT(PLUGIN_NODE_VOLUME_LIMITS);
	return VERDICT_FITS;
}

/* The memory of the list is used again for every node. */
static void list_present(struct cycle *c, const struct node_info *n)
{
	const struct objects *all = &c->cache->objects;
	struct volume_uses *present = &c->volumes->present;

	present->count = 0;
	for (uint32_t i = 0; i < n->pod_count; i++)
		for (uint32_t k = 0; k < n->pods[i]->claim_count; k++)
			add_use(c, present, find_use(c, find_claim(c, n->pods[i], k)));
	for (const struct object *x = sched_objects_attachments(all, n->node->name); x != NULL;
	     x = x->next) {
		const struct object *volume =
			sched_objects_get(all, OBJECT_VOLUME, x->attachment.volume);

		if (volume != NULL)
			add_use(c, present,
				(struct volume_use){ x->attachment.driver, volume->volume.handle });
	}
	sort_uses(present);
}

static bool exceeds_limit(const struct cycle *c, const struct volume_limit *limit)
{
	const struct volumes_state *s = c->volumes;
	const struct undecodable *u = c->cache->undecodable;
	/* Each of these may stand for a volume of this node. */
	int64_t present = (int64_t)(u[OBJECT_CLAIM].by_key.count + u[OBJECT_VOLUME].by_key.count +
				    u[OBJECT_ATTACHMENT].by_key.count);
	int64_t more = 0;

	for (uint32_t i = 0; i < s->present.count; i++)
		present += bytes_eq(s->present.items[i].driver, limit->driver);
	for (uint32_t i = 0; i < s->wanted.count; i++)
		more += bytes_eq(s->wanted.items[i].driver, limit->driver) &&
			!contains_use(&s->present, &s->wanted.items[i]);
	return more > 0 && present + more > limit->count;
}

static bool lacks_driver(const struct cycle *c, const struct object *csi_node, struct bytes name)
{
	const struct object *driver = sched_objects_get(&c->cache->objects, OBJECT_DRIVER, name);

	for (uint32_t i = 0; csi_node != NULL && i < csi_node->csi_node.driver_count; i++)
		if (bytes_eq(csi_node->csi_node.drivers[i], name))
			return false;
	return driver != NULL && driver->driver.is_required;
}

static enum verdict filter_node(struct cycle *c, const struct node_info *n)
{
	const struct symbol *name = n->node->name;
	const struct object *x = sched_objects_get(&c->cache->objects, OBJECT_CSI_NODE,
						   BYTES(name->text, name->len));

	if (sched_undecodable_has(&c->cache->undecodable[OBJECT_CSI_NODE].by_key,
				  sched_symbol_bytes(name)))
		return sched_cycle_refuse(c, VERDICT_UNRESOLVABLE,
					  "node(s) had a CSINode that cannot be decoded");
	for (uint32_t i = 0; i < c->volumes->wanted.count; i++) {
		const struct bytes driver = c->volumes->wanted.items[i].driver;

		if (lacks_driver(c, x, driver))
			return sched_cycle_refuse(
				c, VERDICT_UNRESOLVABLE,
				arena_printf(c->arena,
					     "%.*s CSI driver is not installed on the node",
					     BYTES_ARGS(driver)));
	}
	if (x == NULL || x->csi_node.limit_count == 0)
		return VERDICT_FITS;
	list_present(c, n);
	for (uint32_t i = 0; i < x->csi_node.limit_count; i++)
		if (exceeds_limit(c, &x->csi_node.limits[i]))
			return sched_cycle_refuse(c, VERDICT_UNSCHEDULABLE,
						  "node(s) exceed max volume count");
	return VERDICT_FITS;
}

static bool is_helpful(const struct cache *cache, const struct pod *pod, const struct event *e)
{
	(void)cache;
	if (e->kind == EVENT_CLAIM)
		return sched_pod_names_claim(pod, e->object);
	return e->kind != EVENT_POD_GONE || e->pod->claim_count > 0;
}

const struct plugin sched_plugin_node_volume_limits = {
	.id = PLUGIN_NODE_VOLUME_LIMITS,
	.name = "NodeVolumeLimits",
	.pre_filter = pre_filter,
	.filter = filter_node,
	.events = EVENT_POD_GONE | EVENT_CLAIM | EVENT_LIMIT | EVENT_CAPACITY,
	.is_helpful = is_helpful,
};
