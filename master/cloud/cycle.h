/* SPDX-License-Identifier: Apache-2.0 */
/* One comparison of the cluster with a cloud: the part that runs on the provider's thread. */
#ifndef MASTER_CLOUD_CYCLE_H
#define MASTER_CLOUD_CYCLE_H

#include "api/client/events.h"
#include "master/cloud/provider.h"

struct cloud_object {
	struct bytes object; /* In storage encoding. */
	void *owner;         /* Of the bytes. */
	int64_t revision;
};
/* A write to the API that follows from the cycle. */
struct cloud_write {
	const char *verb; /* "patch", "delete" */
	struct client_target target;
	const char *content_type;
	struct bytes body;
};
struct cloud_event {
	struct event_about about;
	const char *type, *reason, *message;
};

struct cloud_cycle {
	struct arena arena; /* Owns everything below. */
	const struct cloud_object *nodes, *services;
	size_t node_count, service_count;
	bool has_pools; /* There are LoadBalancerPools. */
	/* Results. */
	struct buf writes; /* struct cloud_write */
	struct buf events; /* struct cloud_event */
	bool again;        /* Something waits for these writes. */
	struct err
		*error; /* The first one; the rest of the cycle was carried out where possible. */
	int64_t wait_s; /* The provider accepts no requests before; 0 = unknown. */
};
/* Blocks; the provider's thread. */
void cloud_cycle_run(struct cloud_cycle *c, const struct cloud_provider_ops *ops, void *provider);
void cloud_cycle_deinit(struct cloud_cycle *c);

#endif
