/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Node-pressure eviction: observes memory, disks and processes of the node, maintains its pressure
 * conditions, and removes images and evicts pods under pressure. One loop's thread.
 */
#ifndef AGENT_NODE_EVICTION_EVICTION_H
#define AGENT_NODE_EVICTION_EVICTION_H

#include "agent/node/eviction/eviction_step.h"
#include "agent/pod/pod.h"
#include "daemon/config/config_agent.h"

struct eviction;
struct eviction_config {
	struct loop *loop;
	struct clock *clock;
	struct client *client;
	struct pods *pods;
	struct pod_images *images;
	struct runtime *runtime;
	/* Thread that measures the files of pods; NULL = the loop's job pool. */
	struct worker *counter;
	const struct config_agent *keys; /* See config_agent.h. */
	/* A condition changed. Not called inside a call of this module. */
	void (*on_change)(void *data);
	void *data;
};
struct eviction *eviction_open(const struct eviction_config *config);
bool eviction_pressure(const struct eviction *e, enum eviction_condition condition);
/* Whether a disk is still below a threshold after the unused images were removed. */
bool eviction_outlasts_images(const struct eviction *e);
/* Disk pressure evicts pods a minute later while erasing kept volumes can still free space. */
void eviction_expect_room(struct eviction *e, bool is_expected);
/* Call before closing pods and images. Calls closed(data) when no measurement is in progress. */
void eviction_close(struct eviction *e, void (*closed)(void *data), void *data);

#endif
