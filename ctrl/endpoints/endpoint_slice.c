/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: EndpointSlices of Services with a selector (pkg/controller/endpointslice,
 * k8s.io/endpointslice/reconciler.go).
 *
 * For each address family and list of ports (named target ports may differ between Pods) there is a
 * set of desired endpoints. Existing slices are changed as little as possible, since every node
 * watches them:
 *
 *   1 in each slice with these ports, keep and update desired endpoints, remove others
 *   2 add missing endpoints to slices that change anyway
 *   3 add the rest to one more slice with enough room, or to new ones of up to 100 endpoints
 *
 * A new slice reuses an existing one that would otherwise be deleted. A Service without endpoints
 * keeps one empty slice.
 */
#include "ctrl/endpoints/endpoint_slice_stray.h"
#include "ctrl/endpoints/endpoint_slice.h"

#include "api/machinery/metadata.h"
#include "base/array.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/endpoints/endpoint_subsets.h"
#include "ctrl/label_copies.h"

#define SERVICE_NAME "kubernetes.io/service-name"
#define MANAGED_BY   "endpointslice.kubernetes.io/managed-by"
#define MANAGER      "endpointslice-controller.k8s.io"
#define PROXY_NAME   "service.kubernetes.io/service-proxy-name"
#define ZONE         "topology.kubernetes.io/zone"
#define TOPOLOGY     "service.kubernetes.io/topology-" /* Prefix of annotations. */

/* ---- desired endpoints ---- */

struct hashed_port {
	unsigned __int128 hash;
	struct value port;
};

static int by_hash(const void *x, const void *y)
{
	const struct hashed_port *a = x, *b = y;

	return a->hash < b->hash ? -1 : a->hash > b->hash;
}

/* NewPortMapKey sorts ports by hashes of their text, in which pointers include their type. */
static struct value make_slice_ports(struct arena *a, const struct value *ports)
{
	struct hashed_port *sorted = arena_alloc(a, (ports->len + 1) * sizeof(*sorted));
	struct value list = value_copy(a, ports);

	for (uint32_t i = 0; i < value_item_count(&list); i++) {
		struct value *port = value_item(&list, i);

		if (value_get(port, "name") == NULL)
			value_set_str(a, port, "name", "");
		sorted[i] = (struct hashed_port){ endpoint_port_hash(a, port, true), *port };
	}
	qsort(sorted, list.len, sizeof(*sorted), by_hash);
	for (uint32_t i = 0; i < value_item_count(&list); i++)
		*value_item(&list, i) = sorted[i].port;
	return list;
}

/* Hints for clients by spec.trafficDistribution (KEP 4444, KEP 3015). */
static void add_hints(struct slicing *s, struct value *endpoint, bool ready)
{
	const struct value *distribution = value_path(s->service, "spec.trafficDistribution");
	struct value hints = value_object(), one = value_object(), *list;
	const struct value *zone = value_get(endpoint, "zone");
	const struct value *node = value_get(endpoint, "nodeName");
	struct arena *a = s->rc->arena;

	if (value_empty(distribution) || !ready)
		return;
	if (zone != NULL) {
		value_set(a, &one, "name", *zone);
		list = value_need_list(a, &hints, "forZones");
		value_append(a, list, one);
	}
	if (value_is(distribution, "PreferSameNode") && node != NULL) {
		one = value_object();
		value_set(a, &one, "name", *node);
		list = value_need_list(a, &hints, "forNodes");
		value_append(a, list, one);
	}
	if (value_count(&hints) > 0)
		value_set(a, endpoint, "hints", hints);
}

static struct value make_endpoint(struct slicing *s, const struct cache_row *row,
				  const struct value *pod, struct bytes address, struct bytes zone)
{
	bool publish = value_true(value_path(s->service, "spec.publishNotReadyAddresses"));
	const struct value *hostname = service_pod_hostname(s->service, pod);
	struct value v = value_object(), *part;
	bool ready = publish || (row->ready && !row->deleting);
	struct arena *a = s->rc->arena;

	part = value_need_list(a, &v, "addresses");
	value_append(a, part, value_str(arena_text(a, address)));
	part = value_need_object(a, &v, "conditions");
	value_set(a, part, "ready", value_bool(ready));
	value_set(a, part, "serving", value_bool(row->ready));
	value_set(a, part, "terminating", value_bool(row->deleting));
	if (hostname != NULL)
		value_set(a, &v, "hostname", value_copy_deep(a, hostname));
	value_set(a, &v, "targetRef", service_target_ref(a, row));
	if (row->node[0] != '\0')
		value_set_str(a, &v, "nodeName", arena_strdup(a, row->node));
	if (zone.len > 0)
		value_set(a, &v, "zone", value_text(zone));
	add_hints(s, &v, ready);
	return v;
}

static struct port_group *find_or_add_group(struct slicing *s, const char *family,
					    const struct value *ports)
{
	struct port_group *g;

	for (size_t i = 0; i < s->group_count; i++) {
		g = &s->groups[i];
		if (g->source == value_items(ports) && strcmp(g->family, family) == 0)
			return g;
	}
	ARENA_GROW(s->rc->arena, s->groups, s->group_count, s->group_cap);
	g = &s->groups[s->group_count++];
	*g = (struct port_group){ .family = family,
				  .source = value_items(ports),
				  .ports = make_slice_ports(s->rc->arena, ports) };
	return g;
}

static void add_endpoint(struct slicing *s, const char *family, const struct value *ports,
			 struct value endpoint)
{
	struct port_group *g = find_or_add_group(s, family, ports);

	ARENA_GROW(s->rc->arena, g->endpoints, g->count, g->cap);
	g->endpoints[g->count++] = endpoint;
}

static void add_pod(struct slicing *s, const struct cache_row *row, const char *family)
{
	scoped_arena scratch = { 0 }; /* All pods of a Service together may be gigabytes. */
	struct value *pod = cache_read(&scratch, row), ports;
	const struct cache_row *node = NULL;
	struct bytes address;

	if (pod == NULL || !service_takes_pod(row, pod, true))
		return;
	if (row->node[0] != '\0') {
		node = cache_get(reconcile_kind(s->rc, KIND_NODE), "", row->node);
		/*
		 * A Pod on a missing node gets no traffic, unless unready addresses are published.
		 * When the node is created, the Service is enqueued.
		 */
		if (node == NULL &&
		    !value_true(value_path(s->service, "spec.publishNotReadyAddresses")))
			return;
	}
	address = service_pod_address(pod, family);
	if (address.len == 0 || !service_ports_of(&s->ports, pod, &ports))
		return;
	add_endpoint(s, family, &ports,
		     make_endpoint(s, row, pod, address,
				   node == NULL ? BYTES(NULL, 0) : cache_label(node, ZONE)));
}

static void add_selected_pods(struct slicing *s, const char *family, bool first)
{
	struct cache_cursor at;

	for (const struct cache_row *p =
		     service_pods_first(reconcile_kind(s->rc, KIND_POD), s->row, &at);
	     p != NULL; p = cache_next(&at)) {
		if (!service_selects(s->row, p))
			continue;
		if (first)
			service_trigger_pod(&s->trigger, p);
		add_pod(s, p, family);
	}
}

/* ---- existing slices ---- */

static void read_slices(struct slicing *s)
{
	struct cache_cursor at;

	for (const struct cache_row *r =
		     cache_owned(reconcile_kind(s->rc, KIND_ENDPOINT_SLICE), s->row->uid, &at);
	     r != NULL; r = cache_next(&at)) {
		struct value *object = r->deleting ? NULL : cache_read(s->rc->arena, r);
		const struct value *labels = metadata_labels(object);
		struct slice *slice;

		if (object == NULL || !value_is(value_get(labels, MANAGED_BY), MANAGER) ||
		    !value_is(value_get(labels, SERVICE_NAME), s->row->name))
			continue;
		slice = slicing_add(s);
		slice->row = r;
		slice->object = object;
	}
}

/* ---- writes ---- */

static bool is_reserved_label(struct bytes key)
{
	return bytes_eq_str(key, SERVICE_NAME) || bytes_eq_str(key, MANAGED_BY) ||
	       bytes_eq_str(key, SERVICE_HEADLESS);
}

/* The labels of the Service that its slices get. Beyond the limit, only the one that proxies need. */
static const struct value *choose_labels(struct slicing *s)
{
	const struct value *all = metadata_labels(s->service);
	struct arena *a = s->rc->arena;
	struct value *needed;
	size_t copies = 0;

	for (size_t i = 0; i < s->slice_count; i++)
		copies += !s->slices[i].unwanted;
	if (label_copies_fit(all, copies))
		return all;
	plan_event(s->rc->plan, owner_refs_about(a, s->row, KIND_SERVICE), EVENT_WARNING,
		   "LabelsLeftOut",
		   "The Service has too many labels to copy them to each EndpointSlice");
	needed = ARENA_NEW(a, struct value);
	*needed = value_object();
	value_take(a, needed, all, PROXY_NAME);
	return needed;
}

static struct value make_labels(struct slicing *s)
{
	const struct value *from = choose_labels(s);
	struct arena *a = s->rc->arena;
	struct value labels = value_object();

	for (size_t i = 0; i < value_member_count(from); i++)
		if (!is_reserved_label(member_key(value_member_at(from, i))))
			value_set_key(a, &labels, member_key(value_member_at(from, i)),
				      value_member_at(from, i)->value);
	if (service_lacks_address(s->service))
		value_set_str(a, &labels, SERVICE_HEADLESS, "");
	value_set_str(a, &labels, SERVICE_NAME, s->row->name);
	value_set_str(a, &labels, MANAGED_BY, MANAGER);
	return labels;
}

static void set_failure_event(struct slicing *s, struct plan_op *op)
{
	op->on_failure = (struct plan_op_event){
		owner_refs_about(s->rc->arena, s->row, KIND_SERVICE), EVENT_WARNING,
		"FailedToUpdateEndpointSlices",
		arena_printf(s->rc->arena, "Error updating Endpoint Slices for Service %s/%s: %%s",
			     s->row->ns, s->row->name)
	};
}

static void write_slice(struct slicing *s, struct slice *slice)
{
	struct arena *a = s->rc->arena;
	struct value *meta = value_need_object(a, slice->object, "metadata"), *annotations;
	struct plan_op *op;

	if (!slice->changed && value_equal(a, value_get(meta, "labels"), &s->labels))
		return;
	value_set(a, meta, "labels", s->labels);
	annotations = value_need_object(a, meta, "annotations");
	if (s->trigger_s != 0)
		value_set(a, annotations, SERVICE_TRIGGER_TIME, condition_time(a, s->trigger_s));
	else
		value_remove(annotations, SERVICE_TRIGGER_TIME);
	value_set(a, slice->object, "endpoints", slice->endpoints);
	if (slice->row == NULL) {
		const char *prefix = arena_printf(a, "%s-", s->row->name);

		value_set_str(a, meta, "generateName", prefix);
		value_set_str(a, meta, "name", plan_name(s->rc->plan, prefix));
		value_set_str(a, meta, "namespace", s->row->ns);
		owner_refs_add(a, meta, s->row, KIND_SERVICE);
		op = plan_create(s->rc->plan, kind_resource(KIND_ENDPOINT_SLICE),
				 kind_message(KIND_ENDPOINT_SLICE), slice->object);
	} else {
		op = plan_update(s->rc->plan, kind_resource(KIND_ENDPOINT_SLICE),
				 kind_message(KIND_ENDPOINT_SLICE), slice->object);
	}
	set_failure_event(s, op);
}

static void write_all(struct slicing *s)
{
	for (size_t i = 0; i < s->slice_count; i++) {
		struct slice *slice = &s->slices[i];

		/* A deletion in the foreground would wait for every new slice. */
		if (slice->row == NULL && s->row->deleting)
			continue;
		if (!slice->unwanted)
			write_slice(s, slice);
		else if (slice->row != NULL)
			set_failure_event(s, plan_delete(s->rc->plan, slice->row, NULL));
	}
}

static const char *family_of(const struct value *v)
{
	return value_is(v, "IPv6") ? "IPv6" : "IPv4";
}

static struct err *endpoint_slice_reconcile(struct reconcile *rc)
{
	struct slicing s = { .rc = rc };
	const struct value *families;
	size_t count;

	s.row = cache_get(reconcile_kind(rc, KIND_SERVICE), rc->ns, rc->name);
	if (s.row == NULL) {
		reconcile_forget(rc);
		return NULL; /* The garbage collector deletes the slices. */
	}
	s.service = cache_read(rc->arena, s.row);
	if (s.service == NULL || value_count(value_path(s.service, "spec.selector")) == 0 ||
	    value_is(value_path(s.service, "spec.type"), "ExternalName"))
		return NULL;
	service_trigger_begin(&s.trigger, reconcile_memory(rc, struct service_memory));
	families = value_path(s.service, "spec.ipFamilies");
	count = max(value_count(families), (size_t)1);
	service_ports_init(&s.ports, rc->arena, s.service);
	read_slices(&s);
	for (size_t i = 0; i < count; i++)
		add_selected_pods(&s, family_of(value_at(families, i)), i == 0);
	for (size_t i = 0; i < count && slicing_has_auto_mode(s.service); i++)
		slicing_add_zone_hints(&s, family_of(value_at(families, i)));
	s.trigger_s =
		service_trigger_end(&s.trigger, s.row, reconcile_memory(rc, struct service_memory));
	for (size_t i = 0; i < s.group_count; i++)
		slicing_place(&s, &s.groups[i]);
	for (size_t i = 0; i < s.slice_count; i++)
		if (s.slices[i].row != NULL && !s.slices[i].matched)
			s.slices[i].unwanted = true;
	for (size_t i = 0; i < count; i++)
		slicing_keep_placeholder(&s, family_of(value_at(families, i)));
	slicing_reuse_unwanted(&s);
	if (s.ports.refused > 0)
		plan_event(rc->plan, owner_refs_about(rc->arena, s.row, KIND_SERVICE),
			   EVENT_WARNING, "PodsLeftOut",
			   "The Pods give too many different numbers to named target ports for a "
			   "Service with so many ports");
	s.labels = make_labels(&s);
	write_all(&s);
	stray_slices_delete(rc, MANAGER, s.row);
	return NULL;
}

static void enqueue_of_slice(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	owner_refs_enqueue(e, KIND_SERVICE, old, row);
	stray_slice_enqueue(e, MANAGER, row);
}

/*
 * Services whose hints depend on the CPUs of zones. Most have none, so the text is searched before
 * decoding.
 */
static void enqueue_of_zones(struct enqueue *e)
{
	struct cache_cursor at;

	for (const struct cache_row *s = cache_first(e->kinds[KIND_SERVICE], &at); s != NULL;
	     s = cache_next(&at))
		if (memmem(s->object.data, s->object.len, TOPOLOGY, strlen(TOPOLOGY)) != NULL)
			enqueue_key(e, s->ns, s->name);
}

/* A new node, or one that moves to another zone, affects the Services of its Pods. */
static void enqueue_of_node(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	const struct cache_row *node = row == NULL ? old : row;
	struct cache_cursor at;

	ASSERT(node != NULL);
	if (!e->all && (old == NULL || row == NULL || old->ready != row->ready ||
			!bytes_eq(cache_label(old, ZONE), cache_label(row, ZONE))))
		enqueue_of_zones(e);
	if (e->all || (old != NULL && row != NULL &&
		       bytes_eq(cache_label(old, ZONE), cache_label(row, ZONE))))
		return;
	for (const struct cache_row *p = cache_on_node(e->kinds[KIND_POD], node->name, &at);
	     p != NULL; p = cache_next(&at)) {
		ROW_WORK(endpoint_slice_controller.name, p);

		if (!work_is_set_aside(&work))
			service_enqueue_of_pod(e, NULL, p);
	}
}

const struct controller endpoint_slice_controller = {
	.name = "endpoint-slice-controller",
	.account = "endpointslice-controller",
	.watches = { { KIND_SERVICE, enqueue_self },
		     { KIND_POD, service_enqueue_of_pod },
		     { KIND_ENDPOINT_SLICE, enqueue_of_slice },
		     { KIND_NODE, enqueue_of_node } },
	.reconcile = endpoint_slice_reconcile,
};
