/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: publishes the addresses of Ingresses of Tripod's own class: those of all ready nodes that
 * run its proxy. A key is an Ingress.
 *
 * One controller writes the status for all nodes, so that they do not overwrite each other. Agents
 * mark their nodes with a label. Annotations without effect are reported once, by an event.
 * Ingresses of other classes belong to their own controllers.
 */
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "api/machinery/tripod/proxy_health.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/ip.h"
#include "base/limits.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"

/* The search in the stored text spares decoding every node for every Ingress. */
static bool has_lost_proxy(const struct cache_row *node)
{
	scoped_arena a = { 0 };

	return memmem(node->object.data, node->object.len, PROXY_HEALTH_NOTE,
		      strlen(PROXY_HEALTH_NOTE)) != NULL &&
	       proxy_health_is_down(proxy_health_read(&a, cache_read(&a, node)));
}

static bool is_ingress_node(const struct cache_row *node)
{
	return node != NULL && node->ready && !node->deleting &&
	       bytes_eq_str(cache_label(node, INGRESS_NODE_LABEL), "true") && !has_lost_proxy(node);
}

/* An external address counts if the administrator has set it. A cloud gives one to machines whose ports it may not expose. */
static const char *choose_address_type(const struct value *node)
{
	VALUE_FOR(item, value_path(node, "status.addresses")) {
		if (value_is(value_get(item, "type"), "ExternalIP") &&
		    value_empty(value_path(node, "spec.providerID")))
			return "ExternalIP";
	}
	return "InternalIP";
}

/* The node's addresses, one of each IP family. Returns their number. */
static size_t read_addresses(struct arena *a, const struct cache_row *node, struct bytes ret[2])
{
	const struct value *object = cache_read(a, node);
	const char *type = choose_address_type(object);
	bool has[2] = { false };
	size_t n = 0;

	VALUE_FOR(item, value_path(object, "status.addresses")) {
		const char *text;
		struct ip ip;

		/* A node may write any text, with which the API would refuse the status of every Ingress. */
		if (!value_is(value_get(item, "type"), type) ||
		    !ip_parse_sloppy(value_get_bytes(item, "address"), &ip) || has[ip_is_v6(&ip)])
			continue;
		has[ip_is_v6(&ip)] = true;
		text = arena_ip_text(a, &ip);
		ret[n++] = BYTES_STR(text);
	}
	return n;
}

/* The first ones by name, so that the selection is stable when other nodes come and go. */
static size_t serving_nodes(const struct cache_kind *nodes, const struct cache_row **first)
{
	struct cache_cursor at;
	size_t n = 0;

	for (const struct cache_row *r = cache_first(nodes, &at); r != NULL; r = cache_next(&at)) {
		size_t i;

		if (!is_ingress_node(r))
			continue;
		for (i = n; i > 0 && strcmp(r->name, first[i - 1]->name) < 0; i--)
			if (i < (size_t)LIMIT_INGRESS_ADDRESSES)
				first[i] = first[i - 1];
		if (i < (size_t)LIMIT_INGRESS_ADDRESSES)
			first[i] = r;
		n = min(n + 1, (size_t)LIMIT_INGRESS_ADDRESSES);
	}
	return n;
}

static struct value wanted_addresses(struct reconcile *rc)
{
	const struct cache_row **nodes =
		arena_alloc(rc->arena, (size_t)LIMIT_INGRESS_ADDRESSES * sizeof(*nodes));
	size_t n = serving_nodes(reconcile_kind(rc, KIND_NODE), nodes);
	struct value list = value_list();

	for (size_t i = 0; i < n; i++) {
		struct bytes addresses[2];
		size_t count = read_addresses(rc->arena, nodes[i], addresses);

		for (size_t j = 0; j < count; j++)
			value_set(rc->arena, value_append(rc->arena, &list, value_object()), "ip",
				  value_text(addresses[j]));
	}
	return list;
}

/* NULL = none. */
static const struct value *find_class(struct reconcile *rc, const struct value *ingress)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_INGRESS_CLASS), "",
						arena_text(rc->arena, ingress_class_name(ingress)));

	return row == NULL ? NULL : cache_read(rc->arena, row);
}

/* Returns why its class's default for redirects has no effect, or NULL. */
static const char *check_class_redirect(struct reconcile *rc, const struct value *ingress)
{
	const struct value *text =
		metadata_annotation(find_class(rc, ingress), INGRESS_SSL_REDIRECT);
	bool redirects;

	if (text == NULL || ingress_option_boolean(value_cstr(rc->arena, text), &redirects) == NULL)
		return NULL;
	return INGRESS_SSL_REDIRECT " of the IngressClass: must be \"true\" or \"false\"";
}

/* Annotations that were reported. */
struct ingress_memory {
	uint64_t problems; /* Hash; 0: none. */
};

static void report_annotations(struct reconcile *rc, const struct cache_row *row,
			       const struct value *ingress)
{
	struct ingress_memory *memory = reconcile_memory(rc, struct ingress_memory);
	const char *of_class = check_class_redirect(rc, ingress);
	struct value problems = value_list();
	struct ingress_options options;
	uint64_t hash = 0;

	ingress_options_read(rc->arena, ingress, &options);
	for (size_t i = 0; i < options.problem_count; i++)
		value_append(rc->arena, &problems, value_str(options.problems[i]));
	if (of_class != NULL && options.inherits_redirect &&
	    value_count(value_path(ingress, "spec.tls")) > 0)
		value_append(rc->arena, &problems, value_str(of_class));
	VALUE_FOR(text, &problems)
		hash = (hash * 31 + hash_bytes(value_bytes(text))) | 1;
	if (hash == memory->problems)
		return;
	VALUE_FOR(text, &problems)
		plan_event(rc->plan, owner_refs_about(rc->arena, row, KIND_INGRESS), EVENT_WARNING,
			   "AnnotationIgnored", value_cstr(rc->arena, text));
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
	if (ingress == NULL ||
	    !ingress_class_is_ours(ingress_class_name(ingress), find_class(rc, ingress)))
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

static bool same_addresses(const struct cache_row *x, const struct cache_row *y)
{
	struct bytes of_x[2], of_y[2];
	scoped_arena a = { 0 };
	size_t n;

	n = read_addresses(&a, x, of_x);
	if (read_addresses(&a, y, of_y) != n)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!bytes_eq(of_x[i], of_y[i]))
			return false;
	}
	return true;
}

static void enqueue_for_node(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (e->kinds[KIND_INGRESS]->count == 0 || (!is_ingress_node(old) && !is_ingress_node(row)))
		return;
	if (!is_ingress_node(old) || !is_ingress_node(row) || !same_addresses(old, row))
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
		     { KIND_NODE, enqueue_for_node } },
	.reconcile = ingress_status_reconcile,
};
