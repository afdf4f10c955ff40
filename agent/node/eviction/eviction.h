/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Node-pressure eviction: observes memory, disks and processes of the node, maintains its pressure
 * conditions, and frees what the accounts of its disks demand. One loop's thread.
 */
#ifndef AGENT_NODE_EVICTION_EVICTION_H
#define AGENT_NODE_EVICTION_EVICTION_H

#include "agent/node/eviction/node_space.h"
#include "agent/pod/pod.h"
#include "daemon/config/config_agent.h"

struct eviction;
struct eviction_config {
	struct clock *clock;
	struct client *client;
	struct pods *pods;
	const struct pod_volumes *volumes;
	struct pod_images *images;
	struct runtime *runtime;
	/* Thread that measures the files of pods. */
	struct worker *counter;
	const struct config_agent *keys; /* See config_agent.h. */
	struct node_space *space;
	void (*measure_space)(void *data); /* Brings `space` up to date. */
	/* A condition or a request for disk space changed. Not called inside a call of this module. */
	void (*on_change)(void *data);
	void *data;
};
struct eviction *eviction_open(const struct eviction_config *config);
bool eviction_pressure(const struct eviction *e, enum eviction_condition condition);
/* Call before closing pods and images. Calls closed(data) when no measurement is in progress. */
void eviction_close(struct eviction *e, void (*closed)(void *data), void *data);

#endif
