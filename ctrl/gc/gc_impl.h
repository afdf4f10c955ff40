/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by gc.c, which checks objects, and watches.c, which follows all kinds. */
#ifndef CTRL_GC_GC_IMPL_H
#define CTRL_GC_GC_IMPL_H

#include "base/closing.h"
#include "ctrl/core/queue.h"
#include "ctrl/gc/aggregated_kinds.h"
#include "ctrl/gc/gc.h"
#include "ctrl/gc/graph.h"

struct gc_watch {
	struct client_watch watch;
	struct gc *gc;
	struct gc_kind *kind;
	bool active; /* The kind is watched. */
	/* For a custom kind the name of its definition, "widgets.example.com"; otherwise NULL. */
	char *definition;
	bool stale; /* Was not found again, so far. */
};

struct gc {
	struct client *client;
	struct clock *clock;
	struct events *events;
	struct gc_graph graph;
	struct aggregated_kinds aggregated;
	struct gc_watch **watches;
	size_t watch_count;
	struct queue queue;
	bool has_skipped; /* A check that is set aside. */
	struct list checks, waiting;
	size_t running;
	uint64_t term; /* 0 if this master does not lead. */
	struct clock_timer work;
	uint64_t checked, deleted, patched;
	void (*count_changed)(void *data, const char *ns);
	void *count_data;
	struct closing closing;
};

/* ---- gc.c ---- */

struct client_target gc_make_target(const struct gc_kind *k, const char *ns, const char *name);
void gc_schedule_work(struct gc *gc, uint64_t delay_ms);
/* The graph has changed: checks that wait for it continue. */
void gc_retry_waiting(struct gc *gc);

/* ---- watches.c ---- */

void gc_watch_builtin(struct gc *gc);
/* For gc->aggregated. */
void gc_watch_aggregated(struct aggregated_kinds *kinds);

#endif
