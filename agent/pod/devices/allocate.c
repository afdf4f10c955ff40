/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: gets the devices of plugins for a pod. The record has an item for each container and
 * resource:
 *
 *   (GetPreferredAllocation) -> `ids` -> (Allocate) -> `allocation` -> (PreStartContainer, each start)
 *
 * A plugin is asked for one allocation at a time, as by kubelet. Its refusal fails the pod, and so does
 * a lasting shortage. While the plugin is absent, the pod waits until the capacity is withdrawn. [fields: unchecked]
 */
#include "agent/pod/devices/devices_impl.h"
#include "agent/runtime/oci_spec.h"

#define ALLOCATE_MS  60000
#define PRE_START_MS 30000 /* kubelet's KubeletPreStartContainerRPCTimeoutInSecs. */
#define SHORTAGE_MS  5000 /* A plugin that has just started may list its devices in several steps. */

enum pre_start { PRE_START_NONE, PRE_START_WANTED, PRE_START_DONE };

static struct value *items_of(const struct holder *h)
{
	return value_get(&h->record, "devices");
}

static size_t count_of(const struct value *item)
{
	return (size_t)value_integer(value_get(item, "count"));
}

struct value allocate_plan(struct devices *d, struct arena *a, const struct value *pod)
{
	struct value items = value_list();
	const struct value *c;

	for (size_t i = 0; (c = requests_container(pod, i)) != NULL; i++) {
		LIST_FOR(l, &d->resources) {
			const char *name = RESOURCE_OF(l)->name;
			const int64_t count = oci_resource(c, "limits", name);
			struct value *item;

			if (count <= 0 || requests_is_claimed(pod, c, BYTES_STR(name)))
				continue;
			item = value_append(a, &items, value_object());
			value_set_str(a, item, "container", value_get_cstr(a, c, "name"));
			value_set(a, item, "ends", value_bool(requests_container_ends(pod, i)));
			value_set_str(a, item, "resource", name);
			value_set(a, item, "count", value_int(count));
		}
	}
	return items;
}

/* NULL: the holder waits for it, or its pod has failed. */
static const struct resource *need_plugin(struct holder *h, const struct value *item)
{
	const char *name = holder_text(h, item, "resource");
	const struct resource *r = resource_find(h->d, BYTES_STR(name));
	struct err *e;

	if (r != NULL && r->state == RESOURCE_LISTED)
		return r;
	h->give_up_ms = 0;
	e = err_new(ERR_UNAVAILABLE, "the device plugin of %s is not running", name);
	if (sm_state(&h->sm) == HOLDER_ACQUIRING && (r == NULL || r->state == RESOURCE_WITHDRAWN))
		holder_reject(h, "UnexpectedAdmissionError", e);
	else
		holder_wait(h, "FailedAllocate", e);
	return NULL;
}

/* e NULL: the response is malformed. */
static void fail_call(struct holder *h, const struct value *item, const struct err *e)
{
	struct err *why = err_new(ERR_INTERNAL, "device plugin of %s: %.900s",
				  holder_text(h, item, "resource"),
				  e != NULL ? e->message : "malformed response");

	if (e != NULL && e->code == ERR_UNAVAILABLE)
		holder_wait(h, "FailedAllocate", why);
	else
		holder_reject(h, "UnexpectedAdmissionError", why);
}

/* ---- Choice ---- */

struct candidates {
	struct value reusable;  /* Of the pod's init containers. */
	struct value available; /* Those, and the free ones. */
};

/* Maps ids to the last item that has them. */
static void add_users(const struct holder *h, const struct resource *r, struct map *users)
{
	for (size_t i = 0; i < value_count(items_of(h)); i++) {
		struct value *item = value_at(items_of(h), i);
		const struct value *ids = value_get(item, "ids");

		if (!value_is(value_get(item, "resource"), r->name))
			continue;
		for (size_t k = 0; k < value_count(ids); k++)
			map_set(users, value_bytes(value_at(ids, k)), item);
	}
}

static struct candidates find_candidates(struct holder *h, const struct resource *r)
{
	struct candidates c = { value_list(), value_list() };
	struct map own = { 0 }, others = { 0 };

	LIST_FOR(l, &h->d->holders) {
		const struct holder *other = HOLDER_OF(l);

		if (sm_state(&other->sm) != HOLDER_RELEASING)
			add_users(other, r, other == h ? &own : &others);
	}
	for (size_t i = 0; i < r->count; i++) {
		const struct bytes id = BYTES_STR(r->devices[i]->id);
		const struct value *user = map_get(&own, id);

		if (!resource_is_healthy(r, id) || map_get(&others, id) != NULL ||
		    (user != NULL && !value_true(value_get(user, "ends"))))
			continue;
		if (user != NULL)
			value_append(&h->scratch, &c.reusable, value_text(id));
		value_append(&h->scratch, &c.available, value_text(id));
	}
	map_deinit(&own);
	map_deinit(&others);
	return c;
}

static bool will_be_released(const struct resource *r)
{
	struct map ids = { 0 };
	bool found;

	LIST_FOR(l, &r->d->holders) {
		const struct holder *h = HOLDER_OF(l);

		if (sm_state(&h->sm) != HOLDER_RELEASING &&
		    agent_pods_is_ending(r->d->pods, h->uid))
			add_users(h, r, &ids);
	}
	found = ids.count > 0;
	map_deinit(&ids);
	return found;
}

/* The controller of a failed pod replaces it on a node that has the devices. Takes e. */
static void handle_shortage(struct holder *h, const struct resource *r, struct err *e)
{
	const uint64_t now_ms = loop_now_ms(h->d->config.loop);

	if (h->give_up_ms == 0)
		h->retry_ms = 0;
	if (h->give_up_ms == 0 || will_be_released(r))
		h->give_up_ms = now_ms + SHORTAGE_MS;
	if (now_ms < h->give_up_ms)
		holder_wait(h, "FailedAllocate", e);
	else
		holder_reject(h, "UnexpectedAdmissionError", e);
}

static void choose_ids(struct holder *h, struct value *item, const struct resource *r,
		       const struct value *preferred)
{
	const struct candidates c = find_candidates(h, r);

	if (value_count(&c.available) < count_of(item)) {
		handle_shortage(
			h, r,
			err_new(ERR_CONFLICT,
				"too few devices of %s are healthy and free: requested %zu, "
				"available %zu",
				r->name, count_of(item), value_count(&c.available)));
		return;
	}
	h->give_up_ms = 0;
	value_set(
		&h->scratch, item, "ids",
		requests_choose(&h->scratch, count_of(item), &c.reusable, preferred, &c.available));
	holder_changed(h);
}

static void on_preferred(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct holder *h = container_of(call, struct holder, call);
	const Plugin__IdLists *lists =
		message_unpack(&h->scratch, &plugin__id_lists__descriptor, answer);
	struct value *item = h->item, preferred = value_list();
	const struct resource *r;

	if (!holder_end(h) || sm_state(&h->sm) != HOLDER_ACQUIRING)
		return;
	if (e != NULL || lists == NULL) {
		fail_call(h, item, e);
		return;
	}
	if (lists->n_containers > 0)
		preferred = message_texts_read(&h->scratch, lists->containers[0]->ids,
					       lists->containers[0]->n_ids);
	r = need_plugin(h, item);
	if (r != NULL)
		choose_ids(h, item, r, &preferred);
}

static void begin_choice(struct holder *h, struct value *item, const struct resource *r)
{
	const struct candidates c = find_candidates(h, r);
	Plugin__Choices request = PLUGIN__CHOICES__INIT;
	Plugin__Choice *choice = message_new(&h->scratch, &plugin__choice__descriptor);

	if (!r->has_preferences || value_count(&c.reusable) >= count_of(item) ||
	    value_count(&c.available) < count_of(item)) {
		choose_ids(h, item, r, NULL);
		return;
	}
	choice->available = message_texts_write(&h->scratch, &c.available, &choice->n_available);
	choice->required = message_texts_write(&h->scratch, &c.reusable, &choice->n_required);
	choice->size = (int32_t)count_of(item);
	request.containers = &choice;
	request.n_containers = 1;
	h->call = (struct csi_call){ .socket = r->endpoint,
				     .method = "/v1beta1.DevicePlugin/GetPreferredAllocation",
				     .timeout_ms = ALLOCATE_MS,
				     .done = on_preferred };
	holder_call(h, item, &request.base);
}

/* ---- Allocate ---- */

static struct value read_entries(struct arena *a, Plugin__Entry *const *entries, size_t count)
{
	struct value object = value_object();

	for (size_t i = 0; i < count; i++)
		value_set_str(a, &object, entries[i]->key, entries[i]->value);
	return object;
}

static struct value *add_paths(struct arena *a, struct value *list, const char *container,
			       const char *host)
{
	struct value *v = value_append(a, list, value_object());

	value_set_str(a, v, "containerPath", container[0] != '\0' ? container : host);
	value_set_str(a, v, "hostPath", host);
	return v;
}

static struct err *set_allocation(struct arena *a, const Plugin__Allocation *from,
				  struct value *item)
{
	struct value v = value_object();

	if (from->n_env + from->n_annotations + from->n_mounts + from->n_nodes +
		    from->n_cdi_devices >
	    LIMIT_CONTAINER_DEVICE_EDITS)
		return err_new(ERR_TOO_LARGE, "more than %d variables, mounts and devices",
			       (int)LIMIT_CONTAINER_DEVICE_EDITS);
	value_set(a, &v, "env", read_entries(a, from->env, from->n_env));
	value_set(a, &v, "annotations", read_entries(a, from->annotations, from->n_annotations));
	for (size_t i = 0; i < from->n_mounts; i++) {
		const Plugin__Mount *m = from->mounts[i];
		struct value *mount = add_paths(a, value_need_list(a, &v, "mounts"),
						m->container_path, m->host_path);

		value_set(a, mount, "readOnly", value_bool(m->read_only));
	}
	for (size_t i = 0; i < from->n_nodes; i++) {
		const Plugin__DeviceNode *n = from->nodes[i];
		struct value *node = add_paths(a, value_need_list(a, &v, "nodes"),
					       n->container_path, n->host_path);

		value_set_str(a, node, "permissions", n->permissions);
	}
	for (size_t i = 0; i < from->n_cdi_devices; i++)
		value_append(a, value_need_list(a, &v, "cdi"),
			     value_str(from->cdi_devices[i]->name));
	value_set(a, item, "allocation", v);
	return NULL;
}

static void on_allocated(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct holder *h = container_of(call, struct holder, call);
	const Plugin__Allocations *r =
		message_unpack(&h->scratch, &plugin__allocations__descriptor, answer);
	scoped_err struct err *invalid = NULL;
	struct value *item = h->item;

	if (!holder_end(h) || sm_state(&h->sm) != HOLDER_ACQUIRING)
		return;
	if (e != NULL || r == NULL || r->n_containers == 0) {
		fail_call(h, item, e);
		return;
	}
	invalid = set_allocation(&h->scratch, r->containers[0], item);
	if (invalid != NULL)
		fail_call(h, item, invalid);
	else
		holder_changed(h);
}

static Plugin__Ids *write_ids(struct holder *h, const struct value *item)
{
	Plugin__Ids *m = message_new(&h->scratch, &plugin__ids__descriptor);

	m->ids = message_texts_write(&h->scratch, value_get(item, "ids"), &m->n_ids);
	return m;
}

static void begin_allocate(struct holder *h, struct value *item, const struct resource *r)
{
	Plugin__IdLists request = PLUGIN__ID_LISTS__INIT;
	Plugin__Ids *ids = write_ids(h, item);

	request.containers = &ids;
	request.n_containers = 1;
	value_set(&h->arena, item, "preStart", value_bool(r->pre_start));
	h->call = (struct csi_call){ .socket = r->endpoint,
				     .method = "/v1beta1.DevicePlugin/Allocate",
				     .timeout_ms = ALLOCATE_MS,
				     .done = on_allocated };
	holder_call(h, item, &request.base);
}

static bool is_allocating(const struct resource *r)
{
	LIST_FOR(l, &r->d->holders) {
		const struct holder *h = HOLDER_OF(l);

		if (sm_state(&h->sm) == HOLDER_ACQUIRING &&
		    value_is(value_get(h->item, "resource"), r->name))
			return true;
	}
	return false;
}

static bool are_healthy(const struct resource *r, const struct value *ids)
{
	VALUE_FOR(item, ids)
		if (!resource_is_healthy(r, value_bytes(item)))
			return false;
	return ids != NULL;
}

/* The choices for later containers depend on this one. */
static void forget_ids(struct holder *h, size_t from, const struct resource *r)
{
	for (size_t i = from; i < value_count(items_of(h)); i++)
		if (value_is(value_get(value_at(items_of(h), i), "resource"), r->name))
			value_remove(value_at(items_of(h), i), "ids");
}

bool allocate_acquire(struct holder *h)
{
	for (size_t i = 0; i < value_count(items_of(h)); i++) {
		struct value *item = value_at(items_of(h), i);
		const struct resource *r;

		if (value_get(item, "allocation") != NULL)
			continue;
		r = need_plugin(h, item);
		if (r == NULL || is_allocating(r))
			return false;
		if (are_healthy(r, value_get(item, "ids"))) {
			begin_allocate(h, item, r);
		} else {
			forget_ids(h, i, r);
			begin_choice(h, item, r);
		}
		return false;
	}
	return true;
}

/* ---- PreStartContainer ---- */

static bool needs_pre_start(const struct value *item, const char *container)
{
	return value_true(value_get(item, "preStart")) &&
	       value_is(value_get(item, "container"), container);
}

bool allocate_may_start(struct holder *h, const char *container)
{
	const struct value *items = items_of(h);
	bool done = true;

	if (h->pre_starts == NULL)
		h->pre_starts = mem_zalloc(value_count(items) + 1);
	for (size_t i = 0; i < value_count(items); i++) {
		if (needs_pre_start(value_at(items, i), container) &&
		    h->pre_starts[i] != PRE_START_DONE) {
			h->pre_starts[i] = PRE_START_WANTED;
			devices_tick_soon(h->d);
			done = false;
		}
	}
	for (size_t i = 0; done && i < value_count(items); i++)
		if (needs_pre_start(value_at(items, i), container))
			h->pre_starts[i] = PRE_START_NONE;
	return done;
}

static void on_pre_started(struct csi_call *call, struct bytes answer, const struct err *e)
{
	struct holder *h = container_of(call, struct holder, call);
	const struct value *item = h->item;

	(void)answer;
	if (!holder_end(h) || sm_state(&h->sm) != HOLDER_READY)
		return;
	if (e != NULL) {
		holder_wait(h, "FailedPreStart",
			    err_new(e->code, "device plugin of %s: %.900s",
				    holder_text(h, item, "resource"), e->message));
		return;
	}
	h->pre_starts[item - value_items(items_of(h))] = PRE_START_DONE;
	h->retry_ms = 0;
	agent_pods_wake(h->d->pods, h->uid);
}

void allocate_pre_start(struct holder *h)
{
	for (size_t i = 0; h->pre_starts != NULL && i < value_count(items_of(h)); i++) {
		struct value *item = value_at(items_of(h), i);
		const struct resource *r;

		if (h->pre_starts[i] != PRE_START_WANTED)
			continue;
		r = need_plugin(h, item);
		if (r == NULL)
			return;
		h->call = (struct csi_call){ .socket = r->endpoint,
					     .method = "/v1beta1.DevicePlugin/PreStartContainer",
					     .timeout_ms = PRE_START_MS,
					     .done = on_pre_started };
		holder_call(h, item, &write_ids(h, item)->base);
		return;
	}
}
