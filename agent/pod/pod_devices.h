/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What pods require of agent/pod/devices. The worker of a pod asks on every tick. After an answer that
 * makes it wait, it is woken by agent_pods_wake.
 */
#ifndef AGENT_POD_POD_DEVICES_H
#define AGENT_POD_POD_DEVICES_H

#include "agent/runtime/oci_grant.h"

struct container_grant {
	struct oci_grant oci;
	/* From device plugins. */
	struct value env;    /* An object. */
	struct value mounts; /* A list of {containerPath, hostPath, readOnly}. */
	struct value nodes;  /* A list of {containerPath, hostPath, permissions}. */
};

struct pod_devices;
struct pod_devices_ops {
	/* Whether the pod has its devices and CPUs; if not, they are requested. */
	bool (*acquire)(struct pod_devices *d, const struct value *pod, bool has_sandbox);
	/* The pod has ended, and none of its containers runs. */
	void (*release)(struct pod_devices *d, const char *uid);
	/* Whether a driver may still have claims of the pod prepared. */
	bool (*has_claims)(struct pod_devices *d, const char *uid);
	/* Whether the container, or with NULL any container of the pod, has CPUs of its own. */
	bool (*has_cpus)(struct pod_devices *d, const char *uid, const char *container);
	/* Whether plugins are ready for one more start of the container. */
	bool (*pre_start)(struct pod_devices *d, const char *uid, const char *container);
	/* Everything but oci.edits, in the arena. */
	void (*grant)(struct pod_devices *d, const struct value *pod, const struct value *container,
		      struct arena *a, struct container_grant *ret);
	/* Sets the edits. Blocks; any thread. */
	struct err *(*resolve)(struct pod_devices *d, struct arena *a, struct oci_grant *grant);
	/* allocatedResourcesStatus of a container, borrowed until the next call; null if the pod holds nothing. */
	struct value (*health)(struct pod_devices *d, const struct value *pod,
			       const struct value *container, struct arena *a);
	/* The result of agent_pods_each_assigned may be another one in the next turn. */
	void (*pods_changed)(struct pod_devices *d);
};
struct pod_devices {
	const struct pod_devices_ops *ops;
	bool static_cpus; /* cpuManagerPolicy */
};

struct pods;
void agent_pods_wake(struct pods *p, const char *uid);
bool agent_pods_is_ending(const struct pods *p, const char *uid); /* It will release soon. */

/* ---- For agent/pod ---- */
struct pod_worker;
struct container_start;
struct env_list;
struct admit_refusal;
struct oci_spec_input;
/* Before each pod_step. False: neither the sandbox nor a container may start. */
bool pod_devices_update(struct pod_worker *w);
/* The pod's end must not be reported yet: its devices would be allocated to another pod. */
bool pod_has_claims(const struct pod_worker *w);
bool pod_has_cpus(const struct pod_worker *w, const char *container);
bool pod_cpus_admit_resize(const struct pod_worker *w, const struct value *wanted,
			   struct admit_refusal *ret);
bool pod_devices_pre_start(struct pod_worker *w, const char *container);
void pod_devices_add_health(const struct pod_worker *w, struct arena *a,
			    const struct value *previous, struct value *status);
/* In this order; only `read` blocks. */
void container_grant_find(struct container_start *s);
struct err *container_grant_read(struct container_start *s) MUST_CHECK;
void container_grant_add_env(struct container_start *s, struct env_list *env);
struct err *container_grant_add(struct container_start *s, struct oci_spec_input *in) MUST_CHECK;

struct pods;
/* The pods whose objects exist, each with its latest status or NULL. `fn` must not change any. */
void agent_pods_each_assigned(struct pods *p,
			      void (*fn)(void *data, const struct value *pod,
					 const struct value *status),
			      void *data);

#endif
