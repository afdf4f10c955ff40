/* SPDX-License-Identifier: Apache-2.0 */
/* State of one reconcile of a DaemonSet, shared by its files. */
#ifndef CTRL_APPS_DAEMON_SET_H
#define CTRL_APPS_DAEMON_SET_H

#include "ctrl/apps/revisions.h"
#include "ctrl/conditions.h"

/* A node and the set's Pods that run there or are assigned to it, oldest first. */
struct daemon_node {
	const struct cache_row *row;
	const struct cache_row **pods;
	size_t count, cap;
	bool should_run, may_stay;
};

struct daemons {
	struct reconcile *rc;
	const struct cache_row *row;
	struct value *object, *spec, *status;
	struct value old_status;
	const struct event_about *about;
	struct revisions revisions;
	struct selector *selector;
	const char *hash; /* Of the current template. */
	int64_t min_ready_s;
	struct claims pods; /* All Pods of the set. */
	struct daemon_node *nodes;
	size_t node_count;
	int64_t surge_max, unavailable_max; /* Limits of the rolling update; 0 if it has none. */
	const struct cache_row **strays;    /* Pods for nodes that do not exist. */
	size_t stray_count;
	/* Decisions. */
	const struct cache_row **create; /* Nodes. */
	const struct cache_row **remove; /* Pods. */
	size_t create_count, remove_count;
};

bool daemon_is_updated(const struct daemons *d, const struct cache_row *pod);
bool daemon_is_available(struct daemons *d, const struct cache_row *pod);

/* daemon_set_place.c: finds the nodes and determines which of them run the set's Pods. */
void daemons_place(struct daemons *d);
/* Creates the Pod for a node. */
struct value daemons_pod(struct daemons *d, const struct cache_row *node);

/* daemon_set_update.c */
void daemons_read_limits(struct daemons *d); /* Requires daemons_place. */
void daemons_roll(struct daemons *d);

#endif
