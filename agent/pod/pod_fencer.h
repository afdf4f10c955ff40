/* SPDX-License-Identifier: Apache-2.0 */
/* The interface that pods require for fencing; agent/node/fencing implements it. No callback runs inside a call. */
#ifndef AGENT_POD_POD_FENCER_H
#define AGENT_POD_POD_FENCER_H

#include <stdbool.h>

/* A pod that asks for fencing. Borrowed until on_removed, or until it is detached. */
struct pod_fencing {
	const char *ns, *name, *uid, *cgroup;
	bool has_volumes; /* Of a kind that another node may mount. */
	bool is_running;  /* An earlier agent has started it since the boot. */
	bool is_set_up; /* This agent has mounted or found all its volumes, and they are to stay. */
	/* After may_run was false: it is true now; or why it is not. */
	void (*on_allowed)(struct pod_fencing *p);
	void (*on_unavailable)(struct pod_fencing *p, const char *why);
	/* Its processes are being killed, and it never runs again. */
	void (*on_lapsed)(struct pod_fencing *p);
	void (*on_removed)(struct pod_fencing *p); /* After remove: no volume of it is staged. */
	void *internal;
};

struct pod_fencer;
struct pod_fencer_ops {
	void (*add)(struct pod_fencer *f, struct pod_fencing *p);
	/* Renews the lease of a pod that is set aside, if an earlier agent has fenced it. May be repeated. */
	void (*keep)(struct pod_fencer *f, const char *ns, const char *name, const char *uid);
	/* True: what is in the pod's cgroup now, and volumes mounted from now on, are covered by the lease. */
	bool (*may_run)(struct pod_fencer *f, struct pod_fencing *p);
	/* It has no process and no volume any more. May be repeated. */
	void (*remove)(struct pod_fencer *f, struct pod_fencing *p);
	/* No callback follows. Unless it was removed, the pod keeps running. */
	void (*detach)(struct pod_fencer *f, struct pod_fencing *p);
};
struct pod_fencer {
	const struct pod_fencer_ops *ops;
};

#endif
