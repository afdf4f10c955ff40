/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides the next actions for one pod, like kubelet's computePodActions with the order of
 * termination. Pure: takes the pod and its record; called again after every change.
 */
#ifndef AGENT_POD_STEP_H
#define AGENT_POD_STEP_H

#include "agent/pod/record.h"

enum pod_action_type {
	POD_SET_UP_VOLUMES,
	POD_CREATE_SANDBOX,
	POD_START,    /* Pull the image, create and start a container, run its postStart hook. */
	POD_STOP,     /* Stop a container. */
	POD_STOP_NOW, /* Signal a stopping sidecar: the containers that depend on it have exited. */
	POD_WAIT_CRASH,     /* A container is in its crash back-off. */
	POD_WAIT_PULL,      /* A container is in the back-off of its image pull. */
	POD_REMOVE_SANDBOX, /* No container is running any more. */
	POD_TEAR_DOWN_VOLUMES,
	POD_REMOVE,      /* Everything is removed from the node for a terminating pod. */
	POD_FAIL,        /* activeDeadlineSeconds is exceeded. */
	POD_RESTART_ALL, /* All containers have exited for RestartAllContainers (record.restart_all). */
};

struct pod_action {
	enum pod_action_type type;
	struct pod_container *container;
	enum stop_reason reason; /* For POD_STOP. */
};

/* More than a pod has containers, so that those that wait take no place from others. */
#define POD_ACTIONS_MAX 520
struct pod_actions {
	struct pod_action items[POD_ACTIONS_MAX];
	size_t count;
	int64_t wake_ms; /* When to call pod_step again without a change; 0 = never. */
};

void pod_step(const struct value *pod, const struct pod_record *r, int64_t now_ms,
	      struct pod_actions *ret);

/* Whether the container would be restarted after its exit. Its own rules and restartPolicy
 * (KEP-5307) take precedence over the pod's. */
bool pod_restarts(const struct value *pod, const struct pod_container *c);
/* Whether a container that is stopped while its pod goes on is restarted whatever its exit code is. */
bool pod_restarts_after_stop(const struct value *pod, const struct pod_container *c);
/* The same for one that is stopped with all others. */
bool pod_restarts_in_new_sandbox(const struct value *pod, const struct pod_record *r,
				 const struct pod_container *c);
/* The container whose exit requires RestartAllContainers (KEP-5532); NULL = none. */
struct pod_container *pod_restart_all_source(const struct pod_record *r);
/* Whether any container has such a rule. */
bool pod_may_restart_all(const struct value *pod);
/* All init containers have succeeded, and each sidecar has started at its turn. */
bool pod_init_is_complete(const struct pod_record *r);
/* All relevant containers are complete, or the pod failed. */
bool pod_is_finished(const struct value *pod, const struct pod_record *r);

/* Crash back-off (client-go's flowcontrol.Backoff with kubelet's 10 s and 300 s). */
#define CRASH_DELAY_MS     (10 * 1000)
#define CRASH_DELAY_MAX_MS (300 * 1000)
/* Delay before the container is started again; 0 = now. */
int64_t crash_wait_ms(const struct pod_container *c, int64_t now_ms);
/* Records a restart: increases the next delay. */
void crash_next(struct pod_container *c, int64_t now_ms);
/* The same for image pulls: pull_failed records a failure at now_ms. */
void pull_failed(struct pod_container *c, int64_t now_ms);
int64_t pull_wait_ms(const struct pod_container *c, int64_t now_ms);
/* Before pod_record_update with a changed pod: back-offs are those of an image and its resources. */
void pod_back_offs_reset(struct pod_record *r, const struct value *next);
/* Whether a power cut may take the saved object and record: no container has run yet, or the cluster
 * knows that the pod has finished and is deleting it. */
bool pod_files_are_dispensable(const struct value *pod, const struct pod_record *r);
/* Whether what containers write to one of the pod's volumes may outlast a reboot. */
bool pod_has_durable_volume(const struct value *pod);
/* Whether a container has exited and must not run again. */
bool pod_has_final_exit(const struct value *pod, const struct pod_record *r);

#endif
