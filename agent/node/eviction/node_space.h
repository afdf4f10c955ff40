/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the accounts of this node's file systems. One loop's thread. */
#ifndef AGENT_NODE_EVICTION_NODE_SPACE_H
#define AGENT_NODE_EVICTION_NODE_SPACE_H

#include "agent/node/eviction/eviction_step.h"
#include "agent/node/eviction/stored_backups.h"
#include "daemon/config/config_agent.h"

struct node_space {
	struct space_disks disks;
	/* By the index of the disk. */
	struct shortage {
		uint64_t since_ms, critical_since_ms, erasing_since_ms,
			offering_since_ms; /* 0: it is not. */
		/* The first action that this round has not tried, and the same for the last round. */
		enum space_action next, reached;
	} shortages[SPACE_USES][SPACE_UNITS];
	struct eviction_state pressure;
	struct stored_backups backups; /* Eviction measures and frees them. */
	uint64_t
		cleanup_end_ms; /* Until then, a pod that was evicted for its files may free space. */
};

struct node_space_facts {
	const struct config_agent *keys;
	uint64_t now_ms;
	struct space_storage of[SPACE_USES]; /* The paths must outlive the accounts. */
	bool has_unused_images, stores_backups;
};
/* Measures the file systems. */
void node_space_measure(struct node_space *n, const struct node_space_facts *facts);
/* Sets the signals of nodefs and imagefs. */
void node_space_observe(const struct node_space *n,
			struct eviction_observation ret[EVICTION_SIGNALS]);
/* Carries a change of `pressure` over to the accounts. */
void node_space_follow_pressure(struct node_space *n, const struct eviction_thresholds *t,
				uint64_t now_ms);
/* The signal for which the account has a target. */
enum eviction_signal node_space_signal(const struct node_space *n, const struct space_account *s);
/* The annotation that asks the masters to purge kept volumes of that class; NULL = none. */
const char *node_space_request(const struct node_space *n, struct arena *a,
			       const struct node_space_facts *facts, enum space_use use);
/* The same for the backups that the node stores. */
const char *node_space_request_for_backups(const struct node_space *n, struct arena *a);

#endif
