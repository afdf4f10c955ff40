/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: calculates the use of a ResourceQuota where admission does not update it: after deletions,
 * after changes of the quota, and periodically (pkg/controller/resourcequota). A key is a quota.
 *
 *   [find the resources of aggregated APIs ->] list the resources in the quota
 *     -> write status.used if it differs
 *
 * The lists are live, and nothing is written if the quota has changed since they were requested.
 * Admission updates the quota for each new object. So either the lists contain that object, or the
 * calculation is repeated: no part of the quota is granted twice.
 *
 * Objects of aggregated APIs do not pass admission, as in Kubernetes: they are counted here only.
 * While a resource cannot be listed, its last count remains.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/device_claims.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/filled_volume.h"
#include "ctrl/controllers.h"
#include "ctrl/core/aggregated.h"
#include "ctrl/core/custom_resource.h"
#include "ctrl/core/deletable.h"
#include "ctrl/core/quota_rules.h"
#include "ctrl/pods.h"
#include "proto/out/k8s_numbers.h"

#define IDLE_MS      1000            /* Minimum interval between two calculations of a quota, */
#define REST_ITEM_MS 1               /* plus this for each object. */
#define SILENT_MS    10000           /* Until an aggregated API server is asked again. */
#define RESYNC_MS    (5 * 60 * 1000) /* --resource-quota-sync-period */
struct quota_memory {
	uint64_t not_before_ms; /* Monotonic time of the next calculation. */
	int64_t revision;       /* Of the quota for which the current one began. */
};

struct resource {
	const char *group, *version, *name;
	bool remote;                 /* Of an aggregated API. */
	bool silent;                 /* Its list failed. */
	const char *namespace_label; /* For a resource without namespaces, otherwise NULL. */
};

struct counting {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *quota;
	struct resource *resources;
	size_t count;
	struct aggregated remote;
	struct value extended_names; /* Of the DeviceClasses. Null until it is needed. */
	uint64_t items;
};

/* Adds the resource if spec.hard contains it. */
static void add_if_limited(struct counting *c, const struct resource *r)
{
	const struct value *hard = value_path(c->quota, "spec.hard");

	for (size_t i = 0; i < value_member_count(hard); i++) {
		if (c->rc->quota_rules->concerns(member_key(value_member_at(hard, i)), r->group,
						 r->name)) {
			c->resources[c->count++] = *r;
			return;
		}
	}
}

/* Is the name "count/RESOURCE.GROUP"? group NULL: of any group. */
static bool is_count_of(struct bytes name, const char *group)
{
	const uint8_t *dot = memchr(name.data, '.', name.len);

	return dot != NULL && bytes_has_prefix(name, BYTES_STR("count/")) &&
	       (group == NULL ||
		bytes_eq_str(BYTES(dot + 1, name.len - (size_t)(dot + 1 - name.data)), group));
}

static bool limits_group(const struct value *quota, const char *group)
{
	const struct value *hard = value_path(quota, "spec.hard");

	for (size_t i = 0; i < value_member_count(hard); i++) {
		if (is_count_of(member_key(value_member_at(hard, i)), group))
			return true;
	}
	return false;
}

/* All versions of a resource have the same objects. */
static bool has_resource(const struct counting *c, const struct aggregated_resource *r)
{
	for (size_t i = 0; i < c->count; i++) {
		if (strcmp(c->resources[i].name, r->name) == 0 &&
		    strcmp(c->resources[i].group, r->group) == 0)
			return true;
	}
	return false;
}

static void find_remote_resources(struct counting *c)
{
	for (size_t i = 0; i < c->remote.count; i++) {
		const struct aggregated_resource *r = &c->remote.resources[i];

		if (!has_resource(c, r))
			add_if_limited(c, &(struct resource){ r->group, r->version, r->name, true,
							      false });
	}
}

static void find_resources(struct counting *c)
{
	static const struct resource snapshots = { "tripod.io", "v1", "replicatedvolumes",
						   .namespace_label = SNAPSHOT_NAMESPACE_LABEL };
	const struct cache_kind *definitions =
		reconcile_kind(c->rc, KIND_CUSTOM_RESOURCE_DEFINITION);
	const struct schema *s = &schema_builtin;
	struct custom_resource *custom;
	size_t count;

	c->remote = aggregated_kept(c->rc);
	c->resources =
		arena_alloc(c->rc->arena, (s->kind_count + definitions->count + c->remote.count) *
						  sizeof(*c->resources));
	for (size_t i = 0; i < s->kind_count; i++) {
		const struct schema_kind *k = &s->kinds[i];
		struct type t = kind_type(s, k);

		if ((k->flags & KIND_NAMESPACED) != 0 && kind_is_deletable(s, k))
			add_if_limited(c, &(struct resource){ type_group(t), type_version(t),
							      schema_string(s, k->plural), false,
							      false });
	}
	add_if_limited(c, &snapshots);
	/* Most quotas contain no custom resources, and reading definitions is slow. */
	if (!limits_group(c->quota, NULL))
		return;
	custom = arena_alloc(c->rc->arena, (definitions->count + 1) * sizeof(*custom));
	count = custom_resources_read(c->rc->arena, definitions, custom);
	for (size_t i = 0; i < count; i++) {
		if (custom[i].namespaced)
			add_if_limited(c, &(struct resource){ custom[i].group, custom[i].version,
							      custom[i].plural, false, false });
	}
	find_remote_resources(c);
}

static void plan_lists(struct counting *c)
{
	plan_group_begin(c->rc->plan, false);
	for (size_t i = 0; i < c->count; i++) {
		const char *label = c->resources[i].namespace_label;
		const struct client_target target = { .group = c->resources[i].group,
						      .version = c->resources[i].version,
						      .resource = c->resources[i].name,
						      .ns = label == NULL ? c->row->ns : "",
						      .name = "",
						      .subresource = "" };

		struct plan_op *op = plan_list(c->rc->plan, &target);

		op->tag = arena_printf(c->rc->arena, "l%zu", i);
		op->json = c->resources[i].remote;
		op->alone = true;
		if (label != NULL)
			op->query = arena_printf(c->rc->arena, "labelSelector=%s%%3D%s", label,
						 c->row->ns);
		/* Other servers need not tell how many objects remain. */
		if (!c->resources[i].remote &&
		    !c->rc->quota_rules->reads_objects(target.group, target.resource))
			op->query = "limit=1";
	}
	plan_group_end(c->rc->plan);
	c->rc->plan->rerun = true;
	reconcile_memory(c->rc, struct quota_memory)->revision = c->row->revision;
}

static struct err *add_number(struct counting *c, void *count, const struct resource *r,
			      struct bytes answer)
{
	const struct value any = value_object();
	scoped_arena scratch = { 0 };
	struct value list;
	int64_t number;
	struct type t;

	if (codec_is_envelope(answer)) {
		TRY(codec_storage_read(&scratch, answer, &t, &list));
	} else {
		TRY(json_parse(&scratch, answer, &list));
		json_numbers(&list);
	}
	number = (int64_t)value_count(value_get(&list, "items"));
	if (!r->remote)
		number += value_integer(value_path(&list, "metadata.remainingItemCount"));
	for (int64_t i = 0; i < number; i++, c->items++)
		c->rc->quota_rules->add(count, r->group, r->name, &any);
	return NULL;
}

static void read_extended_names(struct counting *c)
{
	struct arena *a = c->rc->arena;
	struct cache_cursor at;

	c->extended_names = value_object();
	for (const struct cache_row *row =
		     cache_first(reconcile_kind(c->rc, KIND_DEVICE_CLASS), &at);
	     row != NULL; row = cache_next(&at)) {
		const struct value *name =
			value_path(cache_read(a, row), "spec.extendedResourceName");

		if (name != NULL)
			value_set(a, &c->extended_names, row->name, *name);
	}
}

static void add_device_claim(struct counting *c, void *count, struct arena *scratch,
			     const struct value *claim)
{
	const struct cache_row *pod =
		cache_get(reconcile_kind(c->rc, KIND_POD), c->rc->ns,
			  value_get_cstr(scratch, metadata_controller(claim), "name"));

	if (c->extended_names.type == VALUE_NULL)
		read_extended_names(c);
	c->rc->quota_rules->add_claim(count, claim, &c->extended_names,
				      pod == NULL ? NULL : cache_read(scratch, pod));
}

/* Decodes one object at a time, since a tree is many times larger than its protobuf. */
static struct err *add_objects(struct counting *c, void *count, const struct resource *r,
			       struct bytes answer)
{
	struct type t = kind_type(&schema_builtin, schema_resource(r->group, r->version, r->name));
	struct codec_envelope envelope;
	scoped_arena scratch = { 0 };
	struct wire_field f;
	struct wire w;

	TRY(codec_envelope_open(answer, &envelope));
	w = wire_open(envelope.raw);
	while (wire_next(&w, &f)) {
		struct value object;

		if (f.number != NUMBER_OF_ITEMS)
			continue;
		TRY(codec_protobuf_read(&scratch, t, f.payload, true, &object));
		if (strcmp(r->group, DEVICE_GROUP) == 0)
			add_device_claim(c, count, &scratch, &object);
		else
			c->rc->quota_rules->add(count, r->group, r->name, &object);
		c->items++;
		arena_reset(&scratch);
	}
	return wire_bad(&w) ? err_new(ERR_CORRUPT, "the list of %s is damaged", r->name) : NULL;
}

static struct err *add_list(struct counting *c, void *count, size_t i)
{
	const struct plan_op *op =
		plan_result(c->rc->results, arena_printf(c->rc->arena, "l%zu", i));

	if (op == NULL || !op->done)
		return err_new(ERR_UNAVAILABLE, "the quota was changed during the calculation");
	c->resources[i].silent = op->code != ERR_OK;
	if (c->resources[i].silent) {
		if (c->resources[i].remote)
			plan_again(c->rc->plan, SILENT_MS);
		else
			plan_retry(c->rc->plan, arena_strdup(c->rc->arena, op->message));
		return NULL;
	}
	if (c->rc->quota_rules->reads_objects(c->resources[i].group, c->resources[i].name))
		return add_objects(c, count, &c->resources[i], op->answer);
	return add_number(c, count, &c->resources[i], op->answer);
}

/* Returns a resource that uses this entry of the quota, a silent one first; NULL: there is none. */
static const struct resource *find_user(const struct counting *c, struct bytes name)
{
	const struct resource *user = NULL;

	for (size_t i = 0; i < c->count && (user == NULL || !user->silent); i++) {
		if (c->rc->quota_rules->concerns(name, c->resources[i].group, c->resources[i].name))
			user = &c->resources[i];
	}
	return user;
}

static bool is_of_silent_server(const struct counting *c, struct bytes name)
{
	for (size_t i = 0; i < c->remote.silent_count; i++) {
		if (is_count_of(name, c->remote.silent[i].group))
			return true;
	}
	return false;
}

/*
 * Removes entries such as "count/foos.example.com" for kinds that do not exist. For those that
 * could not be listed, the earlier value remains.
 */
static struct value choose_known(const struct counting *c, const struct value *used,
				 const struct value *before)
{
	struct value known = value_object();

	for (size_t i = 0; i < value_member_count(used); i++) {
		struct bytes name = member_key(value_member_at(used, i));
		const struct resource *user = find_user(c, name);
		const struct value *amount = NULL;

		if (user != NULL && !user->silent)
			amount = &value_member_at(used, i)->value;
		else if (user != NULL || is_of_silent_server(c, name))
			amount = value_get_key(before, name);
		if (amount != NULL)
			value_set_key(c->rc->arena, &known, name, *amount);
	}
	return known;
}

static struct err *update_use(struct counting *c)
{
	struct arena *a = c->rc->arena;
	const struct value *spec = value_get(c->quota, "spec"), *hard = value_get(spec, "hard");
	struct value *status = value_need_object(a, c->quota, "status");
	struct value before = value_copy(a, status);
	void *count = c->rc->quota_rules->begin(a, spec, reconcile_now_s(c->rc));
	struct value used;

	for (size_t i = 0; i < c->count; i++)
		TRY(add_list(c, count, i));
	value_set(a, status, "hard", hard == NULL ? value_object() : value_copy(a, hard));
	used = c->rc->quota_rules->end(count);
	value_set(a, status, "used", choose_known(c, &used, value_get(&before, "used")));
	if (!value_equal(a, &before, status))
		plan_update_status(c->rc->plan, kind_resource(KIND_RESOURCE_QUOTA),
				   kind_message(KIND_RESOURCE_QUOTA), c->quota);
	reconcile_memory(c->rc, struct quota_memory)->not_before_ms =
		c->rc->monotonic_ms + IDLE_MS + c->items * REST_ITEM_MS;
	plan_again(c->rc->plan, c->remote.silent_count > 0 ? SILENT_MS : RESYNC_MS);
	buf_deinit(c->rc->history);
	return NULL;
}

static bool is_limited(const struct reconcile *rc, const char *group)
{
	const struct cache_row *row =
		cache_get(reconcile_kind(rc, KIND_RESOURCE_QUOTA), rc->ns, rc->name);

	return limits_group(cache_read(rc->arena, row), group);
}

static struct err *resource_quota_reconcile(struct reconcile *rc)
{
	static const char *const needed[] = { "create", "list", "watch", "delete", NULL };
	struct quota_memory *memory = reconcile_memory(rc, struct quota_memory);
	struct counting c = { .rc = rc };
	bool discovered;

	c.row = cache_get(reconcile_kind(rc, KIND_RESOURCE_QUOTA), rc->ns, rc->name);
	c.quota = c.row == NULL || rc->quota_rules == NULL ? NULL : cache_read(rc->arena, c.row);
	if (c.quota == NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	if (rc->results == NULL) {
		buf_reset(rc->history);
		if (rc->monotonic_ms < memory->not_before_ms) {
			plan_again(rc->plan, memory->not_before_ms - rc->monotonic_ms);
			return NULL;
		}
		if (limits_group(c.quota, NULL) && aggregated_discover(rc, is_limited))
			return NULL;
	}
	discovered = aggregated_keep(rc, needed);
	find_resources(&c);
	if (rc->results != NULL && !discovered && c.row->revision != memory->revision)
		plan_again(rc->plan, IDLE_MS);
	else if (c.count > 0 && (rc->results == NULL || discovered))
		plan_lists(&c);
	else
		return update_use(&c);
	return NULL;
}

/* ---- keys ---- */

/* ns "": of all namespaces. */
static void enqueue_quotas(struct enqueue *e, const char *ns)
{
	const struct cache_kind *quotas = e->kinds[KIND_RESOURCE_QUOTA];
	struct cache_cursor at;

	for (const struct cache_row *q = ns[0] == '\0' ? cache_first(quotas, &at)
						       : cache_in_ns(quotas, ns, &at);
	     q != NULL; q = cache_next(&at))
		enqueue_key(e, q->ns, q->name);
}

/* Admission updates status.used frequently; only changes of the spec matter. */
static bool same_spec(const struct cache_row *old, const struct cache_row *row)
{
	const struct value *x, *y;
	scoped_arena a = { 0 };
	bool same;

	x = cache_read(&a, old);
	y = cache_read(&a, row);
	same = x != NULL && y != NULL &&
	       value_equal(&a, value_get(x, "spec"), value_get(y, "spec"));
	return same;
}

static void enqueue_quota(struct enqueue *e, const struct cache_row *old,
			  const struct cache_row *row)
{
	if (row != NULL && (old == NULL || !same_spec(old, row)))
		enqueue_key(e, row->ns, row->name);
}

static void write_status_resources(const struct cache_row *pod, struct buf *out)
{
	struct wire status = wire_open(wire_payload(cache_message(pod), NUMBER_OF(Pod, status)));
	struct wire_field state, f;

	while (wire_next(&status, &state)) {
		struct wire w = wire_open(state.payload);

		while ((state.number == NUMBER_OF(PodStatus, containerStatuses) ||
			state.number == NUMBER_OF(PodStatus, initContainerStatuses)) &&
		       wire_next(&w, &f)) {
			if (f.number == NUMBER_OF(ContainerStatus, allocatedResources) ||
			    f.number == NUMBER_OF(ContainerStatus, resources))
				buf_add(out, f.payload.data, f.payload.len);
		}
	}
}

static bool was_resized(const struct cache_row *old, const struct cache_row *row)
{
	scoped_buf before = { 0 }, after = { 0 };

	if (row->generation <= 1)
		return false;
	write_status_resources(old, &before);
	write_status_resources(row, &after);
	return !bytes_eq(buf_bytes(&before), buf_bytes(&after));
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	/* A new spec may have other resources, or a deadline that changes its scope. */
	if (old != NULL && !pod_is_ended(old) &&
	    (row == NULL || pod_is_ended(row) || row->generation != old->generation ||
	     was_resized(old, row)))
		enqueue_quotas(e, old->ns);
}

/* A Service may change its type, a claim its VolumeAttributesClass. */
static void enqueue_of_changed(struct enqueue *e, const struct cache_row *old,
			       const struct cache_row *row)
{
	if (old != NULL && (row == NULL || row->revision != old->revision))
		enqueue_quotas(e, old->ns);
}

static void enqueue_of_snapshot(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	scoped_free char *ns = NULL;

	if (old == NULL || old->deleting || (row != NULL && !row->deleting))
		return;
	ns = mem_text(cache_label(old, SNAPSHOT_NAMESPACE_LABEL));
	if (ns[0] != '\0')
		enqueue_quotas(e, ns);
}

/* It decides as which extended resource its devices count. */
static void enqueue_of_class(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (!e->all && (old == NULL || row == NULL || !same_spec(old, row)))
		enqueue_quotas(e, "");
}

const struct controller resource_quota_controller = {
	.name = "resourcequota-controller",
	.account = "resourcequota-controller",
	.watches = { { KIND_RESOURCE_QUOTA, enqueue_quota },
		     { KIND_POD, enqueue_of_pod },
		     { KIND_SERVICE, enqueue_of_changed },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_changed },
		     { KIND_REPLICATED_VOLUME, enqueue_of_snapshot },
		     { KIND_DEVICE_CLASS, enqueue_of_class },
		     { KIND_CUSTOM_RESOURCE_DEFINITION, NULL },
		     { KIND_API_SERVICE, NULL } },
	.on_count_change = enqueue_quotas,
	.reconcile = resource_quota_reconcile,
};
