/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: topology aware routing: assigns each endpoint of a Service to a zone if its annotation
 * service.kubernetes.io/topology-mode is Auto (k8s.io/endpointslice/topologycache).
 *
 *   CPUs of each zone's nodes -> share of the endpoints for each zone -> every endpoint starts in
 *   its own zone -> zones with too many give some to zones with too few
 *
 * No endpoint gets a hint, and an event reports the reason, if a zone would have less than 1/1.2 of
 * its share or if a zone is unknown; proxies then use all endpoints. Endpoints are sorted by the
 * uids of their Pods, so that a change affects few hints.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/quantity.h"
#include "api/machinery/codec/wire.h"
#include "base/map.h"
#include "ctrl/conditions.h"
#include "ctrl/endpoints/endpoint_slice.h"
#include "proto/out/k8s_numbers.h"

#define ZONE       "topology.kubernetes.io/zone"
#define MODE       "service.kubernetes.io/topology-mode"
#define MODE_OLDER "service.kubernetes.io/topology-aware-hints"
/* Of one node, which may report any number. The products of CPUs and endpoints fit into 64 bits. */
#define CPU_MILLI_MAX INT64_C(10000000)

struct zone {
	const char *name;
	int64_t cpu_milli;
	int64_t have; /* Endpoints with a hint for this zone. */
	/*
	 * Surplus over the share, negative if endpoints are missing. In fractions of an endpoint
	 * (spread.unit).
	 */
	int64_t spare;
	int64_t give, take;
};

struct spread {
	struct slicing *s;
	const char *family;
	struct zone *zones; /* Sorted by name. */
	size_t zone_count;
	/*
	 * Total CPUs of all zones. An endpoint has this many fractions, so that shares are
	 * integers.
	 */
	int64_t unit;
	struct value **endpoints; /* Ready endpoints. */
	size_t count;
};

/* ---- nodes ---- */

static int64_t read_cpu(const struct cache_row *node)
{
	struct wire w = wire_open(wire_payload(cache_message(node), NUMBER_OF(Node, status)));
	struct quantity q;
	struct wire_field f;

	while (wire_next(&w, &f)) {
		struct err *e;

		if (f.number != NUMBER_OF(NodeStatus, allocatable) || f.type != WIRE_BYTES ||
		    !bytes_eq_str(wire_payload(f.payload, NUMBER_OF_KEY), "cpu"))
			continue;
		e = quantity_parse(wire_payload(wire_payload(f.payload, NUMBER_OF_VALUE),
						NUMBER_OF(Quantity, string)),
				   &q);
		err_free(e);
		return e == NULL ? min(quantity_milli(&q), CPU_MILLI_MAX) : 0;
	}
	return 0;
}

static bool runs_pods(const struct cache_row *node)
{
	return node->ready &&
	       cache_label(node, "node-role.kubernetes.io/control-plane").data == NULL &&
	       cache_label(node, "node-role.kubernetes.io/master").data == NULL;
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct zone *)a)->name, ((const struct zone *)b)->name);
}

/* Returns the reason if there can be no hints, otherwise NULL. */
static const char *read_zones(struct spread *p)
{
	const struct cache_kind *nodes = reconcile_kind(p->s->rc, KIND_NODE);
	struct arena *a = p->s->rc->arena;
	const char *why = NULL;
	struct cache_cursor at;
	struct map known = { 0 };

	p->zones = arena_zalloc(a, (nodes->count + 1) * sizeof(*p->zones));
	for (const struct cache_row *r = cache_first(nodes, &at); r != NULL; r = cache_next(&at)) {
		struct bytes name = cache_label(r, ZONE);
		int64_t cpu_milli = runs_pods(r) ? read_cpu(r) : 0;
		struct zone *zone;

		if (!runs_pods(r))
			continue;
		if (name.len == 0 || cpu_milli <= 0) {
			why = "Insufficient Node information: allocatable CPU or zone not "
			      "specified on "
			      "one or more nodes";
			break;
		}
		zone = map_get(&known, name);
		if (zone == NULL) {
			zone = &p->zones[p->zone_count++];
			zone->name = arena_text(a, name);
			map_set(&known, BYTES_STR(zone->name), zone);
		}
		zone->cpu_milli += cpu_milli;
		p->unit += cpu_milli;
	}
	map_deinit(&known);
	qsort(p->zones, p->zone_count, sizeof(*p->zones), by_name);
	return why != NULL ? why : p->zone_count < 2 ? "Nodes only ready in one zone" : NULL;
}

/* ---- endpoints ---- */

static int by_uid(const void *a, const void *b)
{
	struct bytes x = value_bytes(value_path(*(struct value *const *)a, "targetRef.uid")),
		     y = value_bytes(value_path(*(struct value *const *)b, "targetRef.uid"));
	int c = memcmp(x.data, y.data, min(x.len, y.len));

	return c != 0 ? c : (x.len > y.len) - (x.len < y.len);
}

static void list_endpoints(struct spread *p)
{
	size_t max = 0;

	for (size_t i = 0; i < p->s->group_count; i++)
		max += p->s->groups[i].count;
	p->endpoints = arena_alloc(p->s->rc->arena, (max + 1) * sizeof(*p->endpoints));
	for (size_t i = 0; i < p->s->group_count; i++) {
		struct port_group *g = &p->s->groups[i];

		for (size_t k = 0; k < g->count && strcmp(g->family, p->family) == 0; k++) {
			value_remove(&g->endpoints[k], "hints");
			if (value_true(value_path(&g->endpoints[k], "conditions.ready")))
				p->endpoints[p->count++] = &g->endpoints[k];
		}
	}
	if (p->count > 1)
		qsort(p->endpoints, p->count, sizeof(*p->endpoints), by_uid);
}

static void set_hint(struct spread *p, struct value *endpoint, struct value zone)
{
	struct value hints = value_object(), one = value_object();
	struct arena *a = p->s->rc->arena;

	value_set(a, &one, "name", zone);
	value_append(a, value_need_list(a, &hints, "forZones"), one);
	value_set(a, endpoint, "hints", hints);
}

static struct zone *find_zone(struct spread *p, const struct value *name)
{
	struct zone key = { .name = value_cstr(p->s->rc->arena, name) };

	return bsearch(&key, p->zones, p->zone_count, sizeof(key), by_name);
}

/* ---- shares ---- */

/*
 * Calculates the surplus of each zone. Returns the reason if there can be no hints, otherwise NULL.
 */
static const char *calculate_surplus(struct spread *p)
{
	int64_t n = (int64_t)p->count, least = 0;

	for (size_t i = 0; i < p->zone_count; i++) {
		struct zone *z = &p->zones[i];
		/* Up to 20 % overload is allowed. */
		int64_t minimum = (z->cpu_milli * n * 5 + p->unit * 6 - 1) / (p->unit * 6);

		least += minimum;
		z->spare = z->have * p->unit - max(z->cpu_milli * n, minimum * p->unit);
	}
	if (least <= n)
		return NULL;
	return arena_printf(p->s->rc->arena,
			    "Unable to allocate minimum required endpoints to each zone without "
			    "exceeding overload threshold (%zu endpoints, %zu zones)",
			    p->count, p->zone_count);
}

/* Returns the zone with the largest surplus (sign 1) or deficit (sign -1), or NULL. */
static struct zone *find_extreme_zone(struct spread *p, int sign)
{
	struct zone *best = NULL;

	for (size_t i = 0; i < p->zone_count; i++)
		if (sign * p->zones[i].spare > (best == NULL ? 0 : sign * best->spare))
			best = &p->zones[i];
	return best;
}

/* Moves whole endpoints between zones, as long as that brings both closer to their shares. */
static void balance_zones(struct spread *p)
{
	for (;;) {
		struct zone *giver = find_extreme_zone(p, 1), *taker = find_extreme_zone(p, -1);

		if (giver == NULL || taker == NULL ||
		    (giver->spare < p->unit && -taker->spare < p->unit) ||
		    2 * giver->spare < p->unit || -2 * taker->spare < p->unit)
			return;
		giver->give++;
		giver->spare -= p->unit;
		taker->take++;
		taker->spare += p->unit;
	}
}

static void move_hints(struct spread *p)
{
	size_t taker = 0;

	for (size_t i = 0; i < p->count; i++) {
		struct zone *z = find_zone(p, value_get(p->endpoints[i], "zone"));

		if (z == NULL || z->give == 0)
			continue;
		while (p->zones[taker].take == 0)
			taker++;
		z->give--;
		p->zones[taker].take--;
		set_hint(p, p->endpoints[i], value_str(p->zones[taker].name));
	}
}

/* ---- assignment ---- */

/* Returns the reason if there are no hints, otherwise NULL. */
static const char *assign_hints(struct spread *p)
{
	const char *why = read_zones(p);

	if (why == NULL && p->zone_count > p->count)
		why = arena_printf(p->s->rc->arena,
				   "Insufficient number of endpoints (%zu endpoints, %zu zones)",
				   p->count, p->zone_count);
	for (size_t i = 0; i < p->count && why == NULL; i++) {
		const struct value *name = value_get(p->endpoints[i], "zone");
		struct zone *z = value_empty(name) ? NULL : find_zone(p, name);

		if (value_empty(name))
			why = "One or more endpoints do not have a zone specified";
		if (z != NULL)
			z->have++;
	}
	if (why == NULL)
		why = calculate_surplus(p);
	if (why != NULL)
		return why;
	balance_zones(p);
	for (size_t i = 0; i < p->count; i++)
		set_hint(p, p->endpoints[i], *value_get(p->endpoints[i], "zone"));
	move_hints(p);
	return NULL;
}

static bool has_hints(const struct slicing *s, const char *family)
{
	for (size_t i = 0; i < s->slice_count; i++) {
		const struct value *list = value_get(s->slices[i].object, "endpoints");

		if (!value_is(value_get(s->slices[i].object, "addressType"), family))
			continue;
		VALUE_FOR(item, list)
			if (value_get(item, "hints") != NULL)
				return true;
	}
	return false;
}

bool slicing_has_auto_mode(const struct value *service)
{
	const struct value *annotations = metadata_annotations(service),
			   *mode = value_get(annotations, MODE_OLDER);

	if (mode == NULL)
		mode = value_get(annotations, MODE);
	return value_is(mode, "Auto") || value_is(mode, "auto");
}

void slicing_add_zone_hints(struct slicing *s, const char *family)
{
	struct spread p = { .s = s, .family = family };
	bool before = has_hints(s, family);
	const char *why;

	list_endpoints(&p);
	why = assign_hints(&p);
	if (why == NULL && !before)
		plan_event(s->rc->plan, owner_refs_about(s->rc->arena, s->row, KIND_SERVICE),
			   EVENT_NORMAL, "TopologyAwareHintsEnabled",
			   arena_printf(s->rc->arena,
					"Topology Aware Hints has been enabled, addressType: %s",
					family));
	else if (why != NULL)
		plan_event(s->rc->plan, owner_refs_about(s->rc->arena, s->row, KIND_SERVICE),
			   EVENT_WARNING, "TopologyAwareHintsDisabled",
			   arena_printf(s->rc->arena, "%s, addressType: %s", why, family));
}
