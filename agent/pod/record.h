/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State of one pod on this node: its sandbox and each of its containers.
 *
 * Written by the worker, read by step.h and status.h, and saved as JSON in the pod's directory, so
 * that a restarted agent knows restart counts, back-offs and last states. Times are Unix
 * milliseconds, 0 = never. Strings are owned by the record.
 */
#ifndef AGENT_POD_RECORD_H
#define AGENT_POD_RECORD_H

#include "agent/pod/pod.h"

#define CONTAINER_ID_LEN RUNTIME_ID_LEN

/* The end of an instance whose exit code is not known, as kubelet reports it. */
#define CONTAINER_LOST_CODE    137
#define CONTAINER_LOST_REASON  "ContainerStatusUnknown"
#define CONTAINER_LOST_MESSAGE "The container could not be located when the pod was terminated"

enum container_kind { CONTAINER_INIT, CONTAINER_APP, CONTAINER_EPHEMERAL };

enum container_phase {
	CONTAINER_NONE, /* No instance yet, or the last one was reset. */
	CONTAINER_PULLING,
	CONTAINER_STARTING, /* From creation to the end of the postStart hook. */
	CONTAINER_RUNNING,
	CONTAINER_STOPPING,
	CONTAINER_EXITED,
};

/* How an instance exited. */
struct container_end {
	bool exists;
	int exit_code; /* 128 + n for signal n; like kubelet, no separate signal is reported. */
	char *reason, *message; /* NULL = "". */
	int64_t started_ms, finished_ms;
	char id[CONTAINER_ID_LEN + 1];
};

enum stop_reason {
	STOP_NOT_WANTED,
	STOP_WITH_POD, /* All containers of the pod stop. */
	STOP_FOR_HOOK, /* Its postStart hook has failed. */
	STOP_FOR_STARTUP_PROBE,
	STOP_FOR_LIVENESS_PROBE,
	STOP_FOR_RESIZE,
	STOP_FOR_NEW_IMAGE,
};

struct pod_container {
	char *name;
	enum container_kind kind;
	bool sidecar;             /* An init container with restartPolicy Always (KEP-753). */
	const struct value *spec; /* The container in the pod's tree. */
	enum container_phase phase;
	/* The current or latest instance. */
	char id[CONTAINER_ID_LEN + 1]; /* "" = none. */
	int restart_count;
	int64_t created_ms, started_ms;
	char *spec_image; /* spec.image of the instance. */
	char *image, *image_id;
	char *stop_signal; /* STOPSIGNAL of the image; "" = SIGTERM. */
	char *resources;   /* `resources` of the instance as JSON. NULL = not known. */
	char *limits;      /* Limits of its cgroup (pod_limits_text). NULL = not known. */
	char *user;        /* status.user as JSON. NULL = not known. */
	bool post_started; /* Its postStart hook has succeeded, or it has none. */
	bool started, ready;
	struct container_end end;  /* Exit of this instance, in phase EXITED. */
	struct container_end last; /* Exit of the previous instance: lastState. */
	/* Waiting reason; NULL = none. */
	char *waiting_reason, *waiting_message;
	int64_t retry_ms; /* Do not retry a failed start before this time. */
	/* Back-off of crash loops and image pulls, like client-go's flowcontrol.Backoff. */
	int64_t crash_delay_ms, crash_updated_ms;
	int64_t pull_delay_ms, pull_failed_ms;
	enum stop_reason stop_reason; /* Set by a probe, a hook or a resize. Not saved. */
	bool must_restart;            /* This instance was stopped in order to be replaced. */
	/* When the last exit was seen, if it followed such a stop; otherwise 0. Not saved. */
	int64_t replaced_ms;
};

enum sandbox_phase {
	SANDBOX_NONE,
	SANDBOX_READY,
	SANDBOX_LOST, /* It has ended by itself: its containers are stopped and its remains removed. */
};

/* A pod only moves forward. One that has finished or failed is still ACTIVE until it is deleted. */
enum pod_stage {
	POD_STAGE_ACTIVE,
	POD_STAGE_TERMINATING, /* It has a deletionTimestamp, or the cluster no longer has it. */
	POD_STAGE_CLEARED,     /* Its containers, sandbox and volumes are removed from the node. */
};

/* What kind of failure fail_reason is. */
enum pod_failure {
	POD_FAILURE_OWN,       /* The pod exceeded a deadline or limit, or cannot start. */
	POD_FAILURE_REJECTED,  /* By admission: its status has no containers. */
	POD_FAILURE_DISRUPTED, /* The node ended it: condition DisruptionTarget. */
};

struct pod_record {
	struct pod_container *containers;
	size_t count;
	bool volumes_ready;
	bool volumes_begun; /* Some may be set up, although not all are. */
	enum sandbox_phase sandbox;
	uint32_t sandboxes_lost;
	bool busy;        /* An operation on volumes or the sandbox is in progress. */
	int64_t retry_ms; /* When to retry such an operation. */
	int64_t retry_delay_ms;
	bool initialized;   /* All init containers have completed in this sandbox. */
	bool restart_all;   /* All containers are to be restarted (KEP-5532). */
	bool restarted_all; /* They have been restarted once; the condition Initialized stays true. */
	int64_t start_ms;   /* status.startTime */
	char ips[POD_IPS_MAX][64];
	int ip_count;
	/* Reason why the pod failed as a whole: rejected, evicted, deadline exceeded. NULL = it has
	 * not. */
	char *fail_reason, *fail_message;
	enum pod_failure failure;
	/* Someone else set the pod's phase to Failed or Succeeded. NULL = no. */
	char *declared_phase;
	/* In-place resize (resize.c). */
	char *allocated; /* Allocated resources: pod_allocation_text. */
	char *resources; /* Pod-level resources in effect, as JSON. NULL = the allocated ones. */
	char *limits;    /* Limits of the pod's cgroup (pod_limits_text). NULL = not known. */
	/* Why desired resources cannot be allocated: Deferred, Infeasible. */
	char *resize_reason, *resize_message;
	int64_t resize_since_ms; /* Since when they cannot, on the loop's clock. */
	bool resizing;           /* Newly allocated resources are being applied. */
	char *resize_error;
	enum pod_stage stage;
	int64_t terminate_by_ms; /* End of the grace period, on the loop's clock. */
};

static inline bool pod_is_deleted(const struct pod_record *r)
{
	return r->stage != POD_STAGE_ACTIVE;
}

void container_end_clear(struct container_end *e);
void pod_record_deinit(struct pod_record *r);
/* Updates the list of containers from the pod's tree: keeps known state by name and points spec
 * into the tree. Order: init, app and ephemeral containers, as in the pod. */
void pod_record_update(struct pod_record *r, const struct value *pod);
struct pod_container *pod_record_find(const struct pod_record *r, const char *name);
/* Prepares an exited container to run again as if for the first time. */
void pod_container_rerun(struct pod_container *c);
/* Prepares the pod for a new sandbox, in which its init containers run again. */
void pod_record_reinitialize(struct pod_record *r);
/* Fills a new record from a v1.PodStatus. A container that ran then counts as lost ... */
void pod_record_from_status(struct pod_record *r, const struct value *status, int64_t now_ms);
/* ... unless the runtime still has that instance or a later one. */
void pod_record_take_instance(struct pod_record *r, struct pod_container *c,
			      const struct runtime_instance *found, int64_t now_ms);
/* Resets a container for RestartAllContainers; its last state has that reason. */
void pod_container_reset(struct pod_container *c);
/* JSON of the state that survives a restart of the agent. After loading, RUNNING means that the
 * container ran when the record was saved. ERR_CORRUPT: not a record; r is unchanged. */
void pod_record_save(struct arena *a, const struct pod_record *r, struct buf *out);
struct err *pod_record_load(struct pod_record *r, struct bytes text) MUST_CHECK;
/* Replaces an owned string; NULL clears it. */
void record_set(char **field, const char *text);

#endif
