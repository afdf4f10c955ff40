/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The back-off of all workloads whose Pods a node refuses. Such a Pod keeps its place for a while,
 * so only its own successor waits, and never that of a lost or deleted Pod. Jobs have the delays and
 * the limit that their API specifies. Pure; needs the kind Node, and keeps its state in rc->delays.
 */
#ifndef CTRL_APPS_POD_BACKOFF_H
#define CTRL_APPS_POD_BACKOFF_H

#include "ctrl/core/owner_refs.h"

/* The longest delay. That of a DaemonSet is as in Kubernetes, since each node has its own. */
enum pod_backoff_limit {
	POD_BACKOFF_MS = 60 * 1000,
	POD_BACKOFF_DAEMON_MS = 15 * 60 * 1000,
};

/* Forgets old failures. Call it once in each reconcile, before pod_backoff_holds. */
void pod_backoff_expire(struct reconcile *rc, enum pod_backoff_limit limit);
/* Whether its node has failed the Pod without starting anything. */
bool pod_was_refused(const struct cache_row *pod);
/*
 * Whether the successor of a failed Pod must wait; the key then runs again in time. Pods of one
 * owner and `group` share their delay.
 */
bool pod_backoff_holds(struct reconcile *rc, enum pod_backoff_limit limit,
		       const struct cache_row *owner, const char *group,
		       const struct cache_row *pod);

/* For an owner that leaves failed Pods beside their successors. */
struct refused_pods {
	int64_t held;          /* So many of the missing Pods must wait. */
	struct claims surplus; /* To be deleted: a few newer ones show the cause. */
};
struct refused_pods pod_backoff_review(struct reconcile *rc, const struct cache_row *owner,
				       int64_t missing);

#endif
