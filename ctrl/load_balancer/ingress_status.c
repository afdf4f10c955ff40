/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: publishes the addresses of Ingresses of Tripod's own class: that of a LoadBalancerPool
 * (ingress_service.c), or else those of all ready nodes that run its proxy. A key is an Ingress.
 *
 * One controller writes the status for all nodes, so that they do not overwrite each other.
 * Annotations without effect are reported once, by an event.
 * Ingresses of other classes belong to their own controllers.
 */
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/ip.h"
#include "base/limits.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/load_balancer/ingress_nodes.h"

static void add_address(struct arena *a, struct value *list, struct bytes text)
{
	value_set(a, value_append(a, list, value_object()), "ip", value_text(text));
}

/* Without its slice, no node announces an address. ret_has: by IP family. */
static void add_pool_addresses(struct reconcile *rc, struct value *list, bool ret_has[2])
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_SERVICE),
						INGRESS_SERVICE_NAMESPACE, INGRESS_SERVICE_NAME);
	struct ip ip;

	if (row == NULL || row->deleting || !cache_has_label(row, INGRESS_SERVICE_LABEL, NULL))
		return;
	VALUE_FOR(item, value_path(cache_read(rc->arena, row), "status.loadBalancer.ingress")) {
		if (!value_is(value_get(item, "ipMode"), "VIP") ||
		    !ip_parse(value_get_bytes(item, "ip"), &ip) ||
		    cache_get(reconcile_kind(rc, KIND_ENDPOINT_SLICE), INGRESS_SERVICE_NAMESPACE,
			      INGRESS_SLICE_NAME(ip_is_v6(&ip))) == NULL)
			continue;
		ret_has[ip_is_v6(&ip)] = true;
		add_address(rc->arena, list, value_get_bytes(item, "ip"));
	}
}

static struct value wanted_addresses(struct reconcile *rc)
{
	const struct cache_row **nodes;
	const size_t n = ingress_nodes_choose(rc, ingress_node_serves,
					      (size_t)LIMIT_INGRESS_ADDRESSES, &nodes);
	struct value list = value_list();
	bool of_pool[2] = { false };

	add_pool_addresses(rc, &list, of_pool);
	for (size_t i = 0; i < n; i++) {
		struct bytes addresses[2];
		size_t count = ingress_node_read_addresses(rc->arena, nodes[i], addresses);

		for (size_t j = 0; j < count; j++)
			if (!of_pool[memchr(addresses[j].data, ':', addresses[j].len) != NULL])
				add_address(rc->arena, &list, addresses[j]);
	}
	return list;
}

/* Annotations that were reported. */
struct ingress_memory {
	uint64_t problems; /* Hash; 0: none. */
};

static void report_annotations(struct reconcile *rc, const struct cache_row *row,
			       const struct value *ingress)
{
	struct ingress_memory *memory = reconcile_memory(rc, struct ingress_memory);
	struct ingress_options options;
	uint64_t hash = 0;

	ingress_options_read(rc->arena, ingress, &options);
	for (size_t i = 0; i < options.problem_count; i++)
		hash = (hash * 31 + hash_bytes(BYTES_STR(options.problems[i]))) | 1;
	if (hash == memory->problems)
		return;
	for (size_t i = 0; i < options.problem_count; i++)
		plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_INGRESS), EVENT_WARNING,
			   "AnnotationIgnored", options.problems[i]);
	memory->problems = hash;
}

static struct err *ingress_status_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_INGRESS), rc->ns, rc->name);
	const struct value *ingress =
		row == NULL || row->deleting ? NULL : cache_read(rc->arena, row);
	const struct value *stored = value_path(ingress, "status.loadBalancer.ingress");
	struct value wanted, patch = value_object();

	if (ingress == NULL)
		reconcile_forget(rc);
	if (ingress == NULL || !ingress_is_served(rc, ingress))
		return NULL;
	report_annotations(rc, row, ingress);
	wanted = wanted_addresses(rc);
	if (value_count(stored) == 0 ? value_count(&wanted) == 0
				     : value_equal(rc->arena, stored, &wanted))
		return NULL;
	value_set(rc->arena,
		  value_need_object(rc->arena, value_need_object(rc->arena, &patch, "status"),
				    "loadBalancer"),
		  "ingress", wanted);
	plan_patch(rc->plan, row, "status", CLIENT_MERGE_PATCH, arena_json_text(rc->arena, &patch))
		->tolerate = ERR_NOT_FOUND;
	return NULL;
}

/* ---- keys ---- */

static void enqueue_all(struct enqueue *e)
{
	struct cache_cursor at;

	if (e->all)
		return;
	for (const struct cache_row *r = cache_first(e->kinds[KIND_INGRESS], &at); r != NULL;
	     r = cache_next(&at))
		enqueue_key(e, r->ns, r->name);
}

static void enqueue_for_node(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (e->kinds[KIND_INGRESS]->count > 0 && ingress_nodes_differ(old, row))
		enqueue_all(e);
}

static void enqueue_for_service(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	if (cache_has_label(old ?: row, INGRESS_SERVICE_LABEL, NULL))
		enqueue_all(e);
}

static void enqueue_for_class(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	enqueue_all(e);
}

const struct controller ingress_status_controller = {
	.name = "ingress-status-controller",
	.account = "ingress-status-controller",
	.watches = { { KIND_INGRESS, enqueue_self },
		     { KIND_INGRESS_CLASS, enqueue_for_class },
		     { KIND_NODE, enqueue_for_node },
		     { KIND_SERVICE, enqueue_for_service },
		     { KIND_ENDPOINT_SLICE, enqueue_for_service } },
	.reconcile = ingress_status_reconcile,
};
