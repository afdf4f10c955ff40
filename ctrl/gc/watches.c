/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches all kinds for the garbage collector's graph.
 *
 *   CustomResourceDefinition -> its kind           .-> graph
 *   APIService -> aggregated_kinds.c -> its kinds -+
 *   built-in kinds --------------------------------'
 */
#include <stdlib.h>

#define LOG_COMPONENT "gc"
#include "base/array.h"
#include "base/log.h"
#include "ctrl/core/custom_resource.h"
#include "ctrl/core/deletable.h"
#include "ctrl/gc/gc_impl.h"

static void on_event(struct client_watch *watch, const struct client_event *e);

static struct gc_watch *watch_kind(struct gc *gc, const struct custom_resource *r, bool aggregated)
{
	struct gc_kind *kind = gc_graph_add_kind(&gc->graph, r->group, r->version, r->plural,
						 r->kind, r->namespaced);
	struct gc_watch *w = NULL;

	if (kind == NULL) {
		log_warn("too many kinds: objects of this one are not garbage collected",
			 LOG_STR("resource", r->plural), LOG_STR("group", r->group));
		return NULL;
	}
	for (size_t i = 0; i < gc->watch_count && w == NULL; i++)
		w = gc->watches[i]->kind == kind ? gc->watches[i] : NULL;
	if (w == NULL) {
		w = NEW(struct gc_watch);
		ARRAY_RESIZE(gc->watches, gc->watch_count + 1);
		gc->watches[gc->watch_count++] = w;
	}
	w->gc = gc;
	w->kind = kind;
	w->active = true;
	w->stale = false;
	kind->aggregated = aggregated;
	w->watch = (struct client_watch){ .target = gc_make_target(kind, "", ""),
					  .aggregated = aggregated,
					  .on_event = on_event };
	client_watch(gc->client, &w->watch);
	return w;
}

/* ---- custom kinds ---- */

static void unwatch_kind(struct gc_watch *w, bool gone)
{
	client_unwatch(w->gc->client, &w->watch);
	w->active = false;
	free(w->definition);
	w->definition = NULL;
	gc_graph_retire_kind(&w->gc->graph, w->kind, gone);
}

static struct gc_watch *find_custom(const struct gc *gc, const char *definition)
{
	for (size_t i = 0; i < gc->watch_count; i++) {
		struct gc_watch *w = gc->watches[i];

		if (w->definition != NULL && strcmp(w->definition, definition) == 0)
			return w;
	}
	return NULL;
}

static bool is_same(const struct gc_kind *k, const struct custom_resource *r)
{
	return strcmp(k->version, r->version) == 0 && strcmp(k->kind, r->kind) == 0 &&
	       strcmp(k->resource, r->plural) == 0 && k->namespaced == r->namespaced;
}

static void update_definition(struct gc *gc, const char *name, struct bytes object)
{
	struct gc_watch *w = find_custom(gc, name);
	const struct value *definition;
	struct custom_resource r;
	scoped_arena a = { 0 };
	bool serves;

	arena_init(&a, 65536);
	definition = custom_definition_head(&a, object);
	serves = definition != NULL && custom_resource_read(&a, definition, &r);
	if (w != NULL && serves && is_same(w->kind, &r)) {
		w->stale = false;
		return;
	}
	if (w != NULL)
		unwatch_kind(w, false);
	w = serves ? watch_kind(gc, &r, false) : NULL;
	if (w != NULL)
		w->definition = mem_strdup(name);
}

/* Definitions that were deleted while the watch was interrupted are missing in the new list. */
static void on_definitions_listed(struct gc *gc, bool begins)
{
	for (size_t i = 0; i < gc->watch_count; i++) {
		struct gc_watch *w = gc->watches[i];

		if (w->definition == NULL)
			continue;
		if (begins)
			w->stale = true;
		else if (w->stale)
			unwatch_kind(w, true);
	}
}

static void on_definition_event(struct gc *gc, const struct client_event *e)
{
	struct gc_watch *w;

	switch (e->type) {
	case CLIENT_PUT:
		update_definition(gc, e->name, e->object);
		return;
	case CLIENT_DELETE:
		w = find_custom(gc, e->name);
		if (w != NULL)
			unwatch_kind(w, true);
		return;
	case CLIENT_RESET:
	case CLIENT_SYNCED:
		on_definitions_listed(gc, e->type == CLIENT_RESET);
		return;
	case CLIENT_PROGRESS:
		return;
	}
}

/* ---- aggregated APIs ---- */

static struct gc_watch *find_aggregated(const struct gc *gc, const struct custom_resource *r)
{
	for (size_t i = 0; i < gc->watch_count; i++) {
		struct gc_watch *w = gc->watches[i];

		if (w->active && w->kind->aggregated && strcmp(w->kind->group, r->group) == 0 &&
		    is_same(w->kind, r))
			return w;
	}
	return NULL;
}

void gc_watch_aggregated(struct aggregated_kinds *kinds)
{
	struct gc *gc = container_of(kinds, struct gc, aggregated);
	struct aggregated_resource *list;
	scoped_arena a = { 0 };
	size_t count;

	if (gc->closing.has_begun) {
		gc_schedule_work(gc, 0);
		return;
	}
	count = aggregated_kinds_read(kinds, &a, &list);
	for (size_t i = 0; i < gc->watch_count; i++)
		gc->watches[i]->stale |= gc->watches[i]->active && gc->watches[i]->kind->aggregated;
	for (size_t i = 0; i < count; i++) {
		const struct custom_resource r = { .group = list[i].group,
						   .version = list[i].version,
						   .plural = list[i].name,
						   .kind = list[i].kind,
						   .namespaced = list[i].namespaced };
		struct gc_watch *w = find_aggregated(gc, &r);

		if (w != NULL)
			w->stale = false;
		else
			watch_kind(gc, &r, true);
	}
	for (size_t i = 0; i < gc->watch_count; i++) {
		struct gc_watch *w = gc->watches[i];

		if (w->active && w->kind->aggregated && w->stale)
			unwatch_kind(w, false);
	}
}

static void on_api_service_event(struct gc *gc, const struct client_event *e)
{
	switch (e->type) {
	case CLIENT_PUT:
		aggregated_kinds_put(&gc->aggregated, e->name, e->object);
		return;
	case CLIENT_DELETE:
		aggregated_kinds_remove(&gc->aggregated, e->name);
		return;
	case CLIENT_RESET:
	case CLIENT_SYNCED:
		aggregated_kinds_listed(&gc->aggregated, e->type == CLIENT_RESET);
		return;
	case CLIENT_PROGRESS:
		return;
	}
}

/* ---- all kinds ---- */

static bool is_builtin(const struct gc_watch *w, const char *resource)
{
	return w->definition == NULL && !w->kind->aggregated &&
	       strcmp(w->kind->resource, resource) == 0;
}

static void note_count(struct gc *gc, const char *ns)
{
	if (gc->count_changed != NULL && ns[0] != '\0')
		gc->count_changed(gc->count_data, ns);
}

static void on_event(struct client_watch *watch, const struct client_event *e)
{
	struct gc_watch *w = container_of(watch, struct gc_watch, watch);
	struct gc_graph *g = &w->gc->graph;
	size_t before = g->seen_count;
	bool relist = false;

	if (is_builtin(w, "customresourcedefinitions"))
		on_definition_event(w->gc, e);
	if (is_builtin(w, "apiservices"))
		on_api_service_event(w->gc, e);
	switch (e->type) {
	case CLIENT_RESET:
		gc_graph_reset(g, w->kind);
		return;
	case CLIENT_PUT:
		gc_graph_put(g, w->kind, e->ns, e->name, e->object);
		if (w->kind->aggregated && g->seen_count > before)
			note_count(w->gc, e->ns);
		return;
	case CLIENT_DELETE:
		gc_graph_delete(g, w->kind, e->object, &relist);
		note_count(w->gc, e->ns);
		if (relist) {
			client_unwatch(w->gc->client, watch);
			client_watch(w->gc->client, watch);
		}
		return;
	case CLIENT_SYNCED:
		gc_graph_synced(g, w->kind, e->revision);
		/* The graph does not know the namespaces of objects that the list lacks. */
		if (w->kind->namespaced && g->seen_count < before && w->gc->count_changed != NULL)
			w->gc->count_changed(w->gc->count_data, "");
		break;
	case CLIENT_PROGRESS:
		gc_graph_progress(g, w->kind, e->revision);
		break;
	}
	if (!list_empty(&w->gc->waiting))
		gc_retry_waiting(w->gc);
}

/* Events are not collected (DefaultIgnoredResources of the garbage collector). */
static bool is_collected(const struct schema *s, const struct schema_kind *k)
{
	return kind_is_deletable(s, k) && strcmp(schema_string(s, k->plural), "events") != 0;
}

void gc_watch_builtin(struct gc *gc)
{
	const struct schema *s = &schema_builtin;

	for (size_t i = 0; i < s->kind_count; i++) {
		const struct schema_kind *k = &s->kinds[i];
		struct type t = kind_type(s, k);

		if (is_collected(s, k))
			watch_kind(gc,
				   &(struct custom_resource){
					   type_group(t), type_version(t),
					   schema_string(s, k->plural), type_name(t),
					   (k->flags & KIND_NAMESPACED) != 0, false },
				   false);
	}
}
