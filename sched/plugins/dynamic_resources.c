/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: DynamicResources: the allocated ResourceClaims of the pod must be available on the node, and
 * the others must get devices there. Nodes with earlier alternatives of a request score higher.
 * Evicting pods is not considered a way to get devices.
 *
 * A pod that fits no node gives up one claim in each cycle: its reservation from an earlier attempt, or
 * an allocation that nobody uses and that keeps it from a node.
 */
#include "sched/plugins/dynamic_resources.h"

#include "api/machinery/device_claims.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/limits.h"
#include "sched/devices/allocator.h"
#include "sched/devices/extended.h"

struct pod_claim {
	const struct object *object;
	bool has_failed;  /* Its devices have not become ready. */
	bool is_obstacle; /* Its allocation has ruled out a node. */
};

struct class_resource {
	const struct symbol *name;
	const struct object *device_class;
};

struct devices_state {
	struct pod_claim *claims;
	uint32_t claim_count;
	struct wanted_claim *wanted; /* The unallocated ones, and room for one more. */
	uint32_t wanted_count;
	struct allocator *allocator;
	struct allocation **by_node; /* Preemption filters a node many times. */
	const char *fault;
	bool is_costly;
	bool is_early; /* It waits for a write that is under way, which is not worth an event. */
	/* Extended resources, sorted by name. */
	struct class_resource *resources;
	uint32_t resource_count;
	const char *extended_key;
	const struct object *leftover; /* Their claim from an earlier attempt. */
	struct map extended; /* struct extended_claim by the bits of the resources in it. */
};

static const struct object *find_claim(const struct cycle *c, const char *key)
{
	return sched_objects_get(&c->cache->objects, OBJECT_DEVICE_CLAIM, BYTES_STR(key));
}

/* Is the cache possibly behind a write of this scheduler, or of the previous leader? */
static bool is_unsettled(const struct cycle *c, struct bytes key)
{
	const struct inventory *v = &c->cache->objects.devices;

	return v->state != INVENTORY_CURRENT || map_get(&v->holds, key) != NULL;
}

static const char *wait_quietly(struct cycle *c)
{
	c->devices->is_early = true;
	return "waiting for a resourceclaim";
}

static const char *describe_foreign(struct cycle *c, const char *key)
{
	return arena_printf(c->arena,
			    "ResourceClaim %s was not created for Pod %s (Pod is not owner)", key,
			    (const char *)c->pod->key.data);
}

/* ---- PreFilter. Its parts return why the pod fits no node, or NULL. ---- */

static const char *check_classes(struct cycle *c, const struct value *request)
{
	const struct value *alternatives = value_get(request, "firstAvailable");
	size_t count = value_count(alternatives);
	struct arena *a = c->arena;

	for (size_t i = 0; i < max(count, (size_t)1); i++) {
		const struct value *one =
			count > 0 ? value_at(alternatives, i) : value_get(request, "exactly");
		const struct value *name = value_get(one, "deviceClassName");

		if (sched_objects_get(&c->cache->objects, OBJECT_DEVICE_CLASS, value_bytes(name)) ==
		    NULL)
			return arena_printf(a, "request %s%s%s: device class %s does not exist",
					    value_get_cstr(a, request, "name"),
					    count > 0 ? "/" : "",
					    value_get_cstr(a, value_at(alternatives, i), "name"),
					    value_cstr(a, name));
	}
	return NULL;
}

static const char *add_claim(struct cycle *c, const struct object *x)
{
	const struct value *tree = &x->device.tree, *devices = value_path(tree, "spec.devices");
	const struct value *requests = value_get(devices, "requests");
	struct devices_state *s = c->devices;
	const char *why = NULL;

	for (uint32_t i = 0; i < s->claim_count; i++) {
		if (s->claims[i].object == x)
			return NULL;
	}
	if (is_unsettled(c, x->key))
		return wait_quietly(c);
	s->claims[s->claim_count++] = (struct pod_claim){
		.object = x, .has_failed = sched_claim_readiness(x, c->cache->now_s) >= CLAIM_FAILED
	};
	if (metadata_is_deleting(tree))
		return arena_printf(c->arena, "resourceclaim \"%s\" is being deleted", x->name);
	if (value_count(value_path(tree, "status.reservedFor")) >= DEVICE_CLAIM_CONSUMERS_MAX &&
	    !device_claim_is_reserved(tree, c->pod->uid))
		return "resourceclaim in use";
	if (x->device.allocation != NULL)
		return NULL;
	s->wanted[s->wanted_count++] = (struct wanted_claim){ (const char *)x->key.data, devices };
	for (size_t i = 0; why == NULL && i < value_count(requests); i++)
		why = check_classes(c, value_at(requests, i));
	return why;
}

static const char *add_entry(struct cycle *c, const struct value *entry)
{
	const struct value *name;
	enum device_claim_source source = device_claim_resolve(c->pod->devices, entry, &name);
	const char *text = value_cstr(c->arena, name);
	const char *key = arena_printf(c->arena, "%s/%s", c->pod->ns->text, text);
	const struct object *x = find_claim(c, key);

	if (source == DEVICE_CLAIM_NOT_NEEDED)
		return NULL;
	if (x == NULL)
		return source == DEVICE_CLAIM_NAMED
			       ? arena_printf(c->arena, "could not find ResourceClaim \"%s\"", key)
			       : wait_quietly(c);
	if (source == DEVICE_CLAIM_GENERATED &&
	    !device_claim_is_owned(&x->device.tree, c->pod->uid))
		return describe_foreign(c, key);
	return add_claim(c, x);
}

static int compare_resources(const void *a, const void *b)
{
	return strcmp(((const struct class_resource *)a)->name->text,
		      ((const struct class_resource *)b)->name->text);
}

static const char *add_resources(struct cycle *c)
{
	const struct pod *p = c->pod;
	struct devices_state *s = c->devices;
	const struct object *x;

	for (uint32_t i = 0; i < p->requests.scalar_count; i++) {
		const struct scalar *r = &p->requests.scalars[i];

		x = r->value > 0
			    ? sched_extended_class(&c->cache->objects, sched_symbol_bytes(r->name))
			    : NULL;
		if (x == NULL)
			continue;
		ARENA_GROW_BY_COUNT(c->arena, s->resources, s->resource_count);
		s->resources[s->resource_count++] = (struct class_resource){ r->name, x };
	}
	if (s->resource_count == 0)
		return NULL;
	if (s->resource_count > DEVICE_CLAIM_RESULTS_MAX ||
	    p->container_count > (size_t)LIMIT_SCHED_POD_DEVICES)
		return "too many containers or extended resources for one resourceclaim";
	qsort(s->resources, s->resource_count, sizeof(*s->resources), compare_resources);
	s->extended_key = arena_printf(
		c->arena, "%s/%s", p->ns->text,
		device_claim_extended_name(c->arena, p->name, (const char *)p->uid.data));
	if (is_unsettled(c, BYTES_STR(s->extended_key)))
		return wait_quietly(c);
	x = find_claim(c, s->extended_key);
	if (x == NULL)
		return NULL;
	if (!device_claim_is_owned(&x->device.tree, p->uid))
		return describe_foreign(c, s->extended_key);
	s->leftover = x;
	return "the resourceclaim of an earlier attempt must be deleted first";
}

/* Any device may then be allocated or tainted. */
static bool has_unknown_devices(const struct cache *cache)
{
	return cache->undecodable[OBJECT_DEVICE_CLAIM].by_key.count > 0 ||
	       cache->undecodable[OBJECT_DEVICE_RULE].by_key.count > 0;
}

static enum verdict pre_filter(struct cycle *c)
{
	const struct value *entries;
	struct devices_state *s;
	const char *why;
	size_t count;

	c->skip_filter |= PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	c->skip_score |= PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	if (c->pod->devices == NULL)
		return VERDICT_FITS;
	entries = value_path(c->pod->devices, "spec.resourceClaims");
	count = value_count(entries);
	if (count > (size_t)LIMIT_SCHED_POD_DEVICES)
		return sched_cycle_refuse_pod(c, "too many resourceclaims for one pod");
	s = c->devices = ARENA_NEW(c->arena, struct devices_state);
	s->claims = arena_alloc(c->arena, count * sizeof(*s->claims));
	s->wanted = arena_alloc(c->arena, (count + 1) * sizeof(*s->wanted));
	why = add_resources(c);
	for (size_t i = 0; why == NULL && i < count; i++)
		why = add_entry(c, value_at(entries, i));
	if (why == NULL && s->wanted_count + s->resource_count > 0 && has_unknown_devices(c->cache))
		why = "a ResourceClaim or DeviceTaintRule cannot be decoded";
	if (why != NULL)
		return sched_cycle_refuse_pod(c, why);
	if (s->claim_count + s->resource_count == 0) {
		c->devices = NULL;
		return VERDICT_FITS;
	}
	s->allocator = sched_allocator_new(c->arena, c->cache);
	s->by_node = arena_zalloc(c->arena, c->cache->node_count * sizeof(struct allocation *));
	c->skip_filter &= ~PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	c->skip_score &= ~PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	return VERDICT_FITS;
}

/* ---- nodes ---- */

bool sched_devices_provide(const struct cycle *c, const struct symbol *resource)
{
	for (uint32_t i = 0; i < c->devices->resource_count; i++) {
		if (c->devices->resources[i].name == resource)
			return true;
	}
	return false;
}

/* The claim for what no device plugin of the node provides, or NULL. It becomes the last wanted one. */
static const struct extended_claim *want_extended(struct cycle *c, const struct node *n)
{
	struct devices_state *s = c->devices;
	struct extended_claim *claim;
	uint64_t bits = 0;

	for (uint32_t i = 0; i < s->resource_count; i++) {
		if (sched_resources_scalar(&n->allocatable, s->resources[i].name) == 0)
			bits |= UINT64_C(1) << i;
	}
	if (bits == 0)
		return NULL;
	claim = map_get_u64(&s->extended, bits);
	if (claim == NULL) {
		claim = ARENA_NEW(c->arena, struct extended_claim);
		*claim = (struct extended_claim){ value_object(), value_list() };
		map_set_u64(&s->extended, bits, claim);
		/* With more requests than that, the allocator refuses the claim anyway. */
		for (; bits != 0 && value_count(value_get(&claim->devices, "requests")) <=
					    DEVICE_CLAIM_RESULTS_MAX;
		     bits &= bits - 1) {
			const struct class_resource *r = &s->resources[__builtin_ctzll(bits)];

			sched_extended_add(c->arena, claim, c->pod->devices, r->name->text,
					   r->device_class->name);
		}
	}
	s->wanted[s->wanted_count] = (struct wanted_claim){ s->extended_key, &claim->devices };
	return claim;
}

static struct allocation try_node(struct cycle *c, const struct node *n)
{
	struct devices_state *s = c->devices;
	size_t count = s->wanted_count + (want_extended(c, n) != NULL);
	struct allocation result = { .outcome = ALLOCATION_FOUND };

	if (s->fault != NULL)
		return (struct allocation){ .outcome = ALLOCATION_FAULTY, .message = s->fault };
	if (count > 0)
		result = sched_allocator_try(s->allocator, n, s->wanted, count);
	if (result.outcome == ALLOCATION_FAULTY)
		s->fault = result.message;
	s->is_costly |= result.outcome == ALLOCATION_TOO_COSTLY;
	if (result.outcome != ALLOCATION_FOUND)
		return result;
	/* Last, so that a claim is only deallocated for a node that has the other devices. */
	for (uint32_t i = 0; i < s->claim_count; i++) {
		struct pod_claim *claim = &s->claims[i];

		if (!claim->has_failed && sched_device_reaches(&claim->object->device.reach, n))
			continue;
		claim->is_obstacle = true;
		result =
			(struct allocation){ .outcome = ALLOCATION_REFUSED,
					     .message = "resourceclaim not available on the node" };
	}
	return result;
}

static enum verdict filter_node(struct cycle *c, const struct node_info *n)
{
	struct allocation **known = &c->devices->by_node[n->index];

	if (*known == NULL) {
		*known = ARENA_NEW(c->arena, struct allocation);
		**known = try_node(c, n->node);
	}
	return (*known)->outcome == ALLOCATION_FOUND
		       ? VERDICT_FITS
		       : sched_cycle_refuse(c, VERDICT_UNRESOLVABLE, (*known)->message);
}

static int64_t score_node(struct cycle *c, const struct node_info *n)
{
	return c->devices->by_node[n->index]->score;
}

static void normalize_scores(struct cycle *c, int64_t *scores, uint32_t count)
{
	(void)c;
	sched_scores_normalize(scores, count, false);
}

/* ---- decisions ---- */

static struct claim_choice *add_choice(struct cycle *c, struct decision *d, const struct object *x,
				       enum claim_step goal)
{
	struct claim_choice choice = { .key = c->devices->extended_key, .goal = goal };

	if (x != NULL) {
		choice.key = (const char *)x->key.data;
		choice.uid = metadata_uid(c->arena, &x->device.tree);
		choice.revision = x->revision;
	}
	ARENA_GROW_BY_COUNT(c->arena, d->claims, d->claim_count);
	d->claims[d->claim_count] = choice;
	return &d->claims[d->claim_count++];
}

void sched_devices_choose(struct cycle *c, uint64_t random, struct decision *d)
{
	struct devices_state *s = c->devices;
	const struct extended_claim *extended = want_extended(c, d->node->node);
	const struct value *next =
		sched_allocator_choose(s->allocator, d->node->node, s->wanted,
				       s->wanted_count + (extended != NULL), random);
	struct claim_choice *choice;

	for (uint32_t i = 0; i < s->claim_count; i++) {
		choice = add_choice(c, d, s->claims[i].object, CLAIM_RESERVE);
		if (s->claims[i].object->device.allocation == NULL)
			choice->allocation = *next++;
	}
	if (extended == NULL) {
		if (s->extended_key != NULL &&
		    value_path(c->pod->devices, "status.extendedResourceClaimStatus") != NULL)
			add_choice(c, d, NULL, CLAIM_RETRACT);
		return;
	}
	choice = add_choice(c, d, NULL, CLAIM_ANNOUNCE);
	choice->allocation = *next;
	choice->devices = extended->devices;
	choice->mappings = extended->mappings;
}

bool sched_devices_veto(struct cycle *c, struct decision *d)
{
	const struct devices_state *s = c->devices;

	if (s->fault == NULL && !s->is_early)
		return false;
	d->rejectors = PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	if (s->fault != NULL) {
		d->kind = DECISION_FAULTY;
		d->message = arena_printf(
			c->arena, "running \"DynamicResources\" filter plugin: %s", s->fault);
		d->clear_nomination = true;
		d->full_backoff = true;
	}
	return true;
}

static enum claim_step find_release(const struct cycle *c, const struct pod_claim *claim)
{
	const struct value *tree = &claim->object->device.tree;
	size_t own = device_claim_is_reserved(tree, c->pod->uid);
	bool is_unused = value_count(value_path(tree, "status.reservedFor")) == own;

	if (is_unused && (claim->is_obstacle ||
			  (own > 0 && metadata_has_finalizer(tree, DEVICE_CLAIM_FINALIZER))))
		return CLAIM_DEALLOCATE;
	return own > 0 ? CLAIM_UNRESERVE : CLAIM_DONE;
}

const char *sched_devices_post_filter(struct cycle *c, struct decision *d)
{
	const struct devices_state *s = c->devices;
	const struct object *x = s->leftover;
	enum claim_step step = CLAIM_DONE;

	if (x != NULL) {
		step = find_release(c, &(struct pod_claim){ .object = x });
		if (step == CLAIM_DONE && !metadata_is_deleting(&x->device.tree))
			step = CLAIM_DELETE;
	}
	for (uint32_t i = 0; step == CLAIM_DONE && i < s->claim_count; i++) {
		x = s->claims[i].object;
		step = find_release(c, &s->claims[i]);
	}
	/* The end of a release wakes the pod, also if it has failed. */
	d->full_backoff = s->is_costly || step != CLAIM_DONE;
	if (step == CLAIM_DONE)
		return s->allocator == NULL ? "no new claims to deallocate"
					    : "still not schedulable";
	add_choice(c, d, x, step);
	d->rejectors |= PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	return "releasing a ResourceClaim";
}

void sched_devices_end(struct cycle *c)
{
	sched_allocator_free(c->devices->allocator);
	map_deinit(&c->devices->extended);
}

/* ---- queueing hints ---- */

static bool uses_claim(const struct pod *pod, const struct object *claim)
{
	VALUE_FOR(entry, value_path(pod->devices, "spec.resourceClaims")) {
		if (value_is(value_get(entry, "resourceClaimName"), claim->name))
			return true;
	}
	return device_claim_is_owned(&claim->device.tree, pod->uid);
}

static bool is_helpful(const struct cache *cache, const struct pod *pod, const struct event *e)
{
	(void)cache;
	if (e->kind == EVENT_NODE)
		return (e->change &
			(NODE_ADDED | NODE_LABELS_CHANGED | NODE_ALLOCATABLE_CHANGED)) != 0;
	return e->kind != EVENT_DEVICE_CLAIM ||
	       (e->object->ns == pod->ns && uses_claim(pod, e->object));
}

const struct plugin sched_plugin_dynamic_resources = {
	.id = PLUGIN_DYNAMIC_RESOURCES,
	.name = "DynamicResources",
	.pre_filter = pre_filter,
	.filter = filter_node,
	.score = score_node,
	.normalize = normalize_scores,
	.weight = 2,
	.events = EVENT_NODE | EVENT_DEVICES | EVENT_DEVICE_CLAIM | EVENT_DEVICE_CLASS,
	.is_helpful = is_helpful,
};
