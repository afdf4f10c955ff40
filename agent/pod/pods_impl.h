/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of agent/pod, included by its files only.
 *
 *   manager.c          all pods: set, remove, adoption from disk, queries
 *   worker.c           one pod: calls step.c and carries out its actions
 *   recover.c          pods whose files are lost or damaged
 *   sandbox_flow.c     set-up and teardown of volumes, sandbox and network
 *   container_start.c  environment, root file system, creation, postStart
 *   container_pull.c   images of a container
 *   container_stop.c   preStop, SIGTERM, grace period, SIGKILL
 *   container_exit.c   exit of an instance: termination message and cleanup
 *   exit_counts.c      metrics of exits
 *   probe.c            probes of running containers
 *   allocation.c       resources allocated to a pod
 *   resize.c           in-place resize of running pods
 *   reservation.c      memory that is protected for all pods together
 *   fenced.c           pods that ask for fencing
 *   refusals.c         refusals that other modules find
 *   report.c           statuses to the cluster
 *   pod_files.c        files and directories of pods
 *   log_rotation.c     the limit of the logs of containers
 */
#ifndef AGENT_POD_PODS_IMPL_H
#define AGENT_POD_PODS_IMPL_H

#include "agent/pod/handler.h"
#include "agent/pod/probe_step.h"
#include "agent/pod/record.h"
#include "agent/pod/recover.h"
#include "agent/pod/services.h"
#include "agent/pod/step.h"
#include "agent/runtime/oci_spec.h"
#include "api/client/events.h"
#include "api/client/known.h"
#include "base/closing.h"
#include "base/crash/owner.h"
#include "base/os/file.h"
#include "base/map.h"
#include "base/sm.h"
#include "daemon/config/config_agent.h"

/* Maximum size of an object, a record or a seccomp profile. */
#define POD_FILE_BYTES_MAX ((size_t)4 * 1024 * 1024)

/* A pod's object. Operations hold references, since it may be replaced while they run. */
struct pod_tree {
	uint32_t refs;
	struct arena arena;
	struct bytes stored;
	struct value pod; /* The pod with the allocated resources (allocation.c) ... */
	char *desired;    /* ... and the desired ones, as pod_allocation_text. */
};
struct pod_tree *pod_tree_ref(struct pod_tree *t);
void pod_tree_unref(struct pod_tree *t);
/* Decodes the storage encoding, which is copied. */
struct err *pod_tree_new(struct bytes stored, struct pod_tree **ret) MUST_CHECK;

struct pods {
	struct pods_config config;          /* Strings owned. */
	const struct config_agent *started; /* Unlike config.keys, any thread may read them. */
	struct oci_host host;
	struct events *events;
	struct services *services;
	struct prober *prober; /* NULL once it is being closed. */
	/* ConfigMaps and Secrets last read for environments (api/client/known.h). */
	struct known *known;
	struct map workers; /* By uid. */
	struct runtime_observer observer;
	bool is_synced; /* The list of the cluster's pods is complete. */
	struct arena node_arena;
	struct arena view_arena; /* Strings of agent_pods_find's result. */
	struct value node;       /* The Node object; null = not known. */
	struct loop_timer log_timer, set_aside_timer;
	struct {
		int inotify; /* -1 = none. */
		struct loop_fd_watch watch;
		struct loop_timer pause;
	} log_writes;                 /* log_rotation.c */
	struct cidr former_ranges[2]; /* See agent_pods_leave_range(). */
	/* Exits of containers by kind, exit code and reason; further combinations are not counted. */
	struct exit_count {
		uint8_t kind, code;
		const char *reason; /* A literal. */
		uint64_t count;
	} exits[64];
	size_t exit_count;
	struct memory_qos reserved;      /* The sum of all pods, as last written. */
	struct reservation *reservation; /* A write is in progress. */
	bool refuses;                    /* See agent_pods_refuse(). */
	struct closing closing;
};

struct container_start;
struct container_stop;
struct container_probe {
	struct container_run *c;
	struct handler handler;
	struct loop_timer timer;
	struct probe_state state;
	/* Referenced while the handler runs. */
	struct pod_tree *tree;
	struct arena a;
	struct runtime_container rc;
	int64_t last_ms; /* Loop time of the last probe; -1 = none. */
	bool running, canceled;
	bool wanted; /* Start again when the current run has ended. */
	struct pod_probe_counts counts;
};

/* Operations on one container. Lives as long as its worker. */
struct container_run {
	struct pod_worker *worker;
	char *name;
	struct container_start *start;
	struct container_stop *stop;
	struct runtime_watch watch;
	struct container_probe probes[PROBE_KINDS];
	const struct cause *pull_cause; /* Of the last failed pull; NULL = not known. */
	bool awaits_image;       /* Its own image failed to pull, and has not arrived since. */
	struct image_look *look; /* In progress; NULL = none. */
	uint32_t oom_kills;      /* Instances that ended so, since the agent started. */
	int log_watch;           /* Of inotify, for the directory of its logs. */
	uint64_t log_reopened_ms;
};

/*
 * A worker has three states that change independently: what it does (below), what is known of the
 * pod's object in the cluster (below), and how far the pod is on this node (record.stage).
 */
enum worker_state {
	WORKER_ARRIVED,    /* A new pod before its admission. */
	WORKER_RECOVERING, /* A pod of an earlier run before its adoption (recover.c). */
	WORKER_MANAGING,   /* Runs the pod and reports its status. */
	WORKER_PASSIVE, /* The pod had finished before this node saw it: only completes its deletion. */
	WORKER_DETACHED, /* The pod is gone, or the agent closes. Freed with the last hold. */
};

/*
 *   SAVED -> CURRENT <-> RELISTING; each can lead to DELETED
 */
enum object_state {
	OBJECT_SAVED,     /* Read from disk, and not received yet. No status is sent. */
	OBJECT_CURRENT,   /* Received from the cluster, or from the file of a static pod. */
	OBJECT_RELISTING, /* A new list of the node's pods has begun, and has not had it yet. */
	OBJECT_DELETED,   /* By an event, or because a complete list lacked it. */
};

struct pod_worker {
	struct pods *pods;
	struct sm sm;     /* enum worker_state */
	struct sm object; /* enum object_state */
	char *uid, *ns, *name;
	/* Its cgroup is below that of all BestEffort pods. Fixed for the life of the pod. */
	bool in_best_effort;
	struct id_range users;
	struct pod_tree *tree;
	/* The pod for a new worker with the same uid, once this one has ended. NULL = none. */
	struct pod_tree *successor;
	bool is_placeholder; /* The node has remains of a pod, but `tree` is not its object. */
	bool has_no_remains; /* A placeholder for a new pod, which is set aside before its admission. */
	struct blob *set_aside; /* The stored object, if it is set aside. */
	uint64_t family;        /* See api/machinery/tripod/object_work.h. */
	struct work_owner owner;
	bool needs_admission; /* It had no sandbox when the agent started, as after a reboot. */
	struct pod_record record;
	struct container_run **runs; /* In the order of the record. */
	size_t run_count;
	struct loop_later later; /* A tick is scheduled. */
	struct loop_timer wake;
	/* Number of operations that need the worker; pod_worker_release ends one. */
	size_t holds;
	struct list cleanups;      /* Exited instances that are being cleaned up. */
	bool changed;              /* The record must be saved and the status reported. */
	bool is_static;            /* See agent_pod_is_static(). */
	bool is_test;              /* The test pod: it has no events, and is in no list. */
	char *flow_error;          /* Of the last operation on volumes or sandbox, or NULL. */
	char *mirror_uid;          /* NULL = none. */
	bool has_dir;              /* The pod's directory exists. */
	int64_t grace_s;           /* Grace period of an eviction; -1 = the pod's own. */
	struct pod_resize *resize; /* A resize is in progress. */
	int64_t resize_retry_ms;   /* When to retry a failed resize; 0 = none failed. */
	struct pod_report *report;
	struct pod_fenced *fenced; /* NULL unless the fencer has the pod. */
};

static inline bool pod_worker_is(const struct pod_worker *w, enum worker_state state)
{
	return sm_state(&w->sm) == (int)state;
}

static inline bool pod_object_is(const struct pod_worker *w, enum object_state state)
{
	return sm_state(&w->object) == (int)state;
}

/* Whether other modules see the pod. */
static inline bool pod_worker_is_listed(const struct pod_worker *w)
{
	return !w->is_placeholder && !w->is_test;
}

/* ---- worker.c ---- */
/* object: OBJECT_SAVED or OBJECT_CURRENT. */
struct pod_worker *pod_worker_new(struct pods *p, struct pod_tree *tree, enum object_state object);
void pod_worker_set_tree(struct pod_worker *w, struct pod_tree *tree);
/* The record changed: saves it, reports the status and runs pod_step, once, at the end of the loop
 * iteration. */
void pod_worker_changed(struct pod_worker *w);
/* Runs pod_step at the end of the loop iteration, without saving or reporting. */
void pod_worker_tick_soon(struct pod_worker *w);
void pod_worker_terminate(struct pod_worker *w);
/* Allocates the desired resources to the pod. */
void pod_worker_allocate(struct pod_worker *w);
/* Resumes a pod that an earlier run of the agent left. */
void pod_worker_adopt(struct pod_worker *w);
/* A stop that the runtime could not carry out is repeated, with its hook and grace period. */
void pod_worker_runtime_changed(struct pod_worker *w);
bool pod_worker_has_sandbox(const struct pod_worker *w); /* Asks the runtime. */
/* Whether the sandbox has ended by itself; a new one is then made. */
bool pod_worker_lost_sandbox(struct pod_worker *w);
struct pod_container *pod_worker_container(const struct container_run *c);
struct container_run *pod_worker_run(const struct pod_worker *w, const struct pod_container *c);
/* An event about the pod (container NULL) or one of its containers. */
void pod_worker_event(struct pod_worker *w, const struct pod_container *c, const char *type,
		      const char *reason, const char *fmt, ...) PRINTF_LIKE(5, 6);
/* A warning that carries its cause, which may be NULL, to the judges of health. */
void pod_worker_warn(struct pod_worker *w, const struct pod_container *c, const struct cause *cause,
		     const char *reason, const char *fmt, ...) PRINTF_LIKE(5, 6);
void pod_worker_hold(struct pod_worker *w);
/* May free the worker. */
void pod_worker_release(struct pod_worker *w);
/* Ends all operations without touching containers; the worker is freed with the last hold. */
void pod_worker_detach(struct pod_worker *w);
/* Unix time in milliseconds. */
int64_t pod_worker_now(const struct pod_worker *w);
/* Milliseconds of the loop's monotonic clock, for deadlines. */
int64_t pod_worker_clock(const struct pod_worker *w);
/* Whether the agent is closing: operations in progress stop where they are. */
bool pod_worker_closing(const struct pod_worker *w);
/* ---- manager.c ---- */
void pods_worker_gone(struct pods *p);
/* Gives a worker to a pod of the cluster or of a file. has_remains: of an earlier run. */
void pods_add(struct pods *p, struct pod_tree *tree, bool has_remains);
/* Ends a pod because of the node: its phase becomes Failed. grace_s -1 = its own. */
struct err *pods_end(struct pods *p, const char *uid, const char *reason, const char *message,
		     bool disruption, int64_t grace_s) MUST_CHECK;
/* Whether this is a critical pod that may not begin yet, since containers of preempted pods still run. */
bool pod_worker_awaits_victims(const struct pod_worker *w);
/* The other pods that count for admission; in the arena. */
const struct value **pods_admitted(struct pods *p, const struct pod_worker *but, struct arena *a,
				   size_t *ret_count);

/* ---- recover.c ---- */
struct err *pod_placeholder_new(struct pods *p, const char *uid,
				struct pod_worker **ret) MUST_CHECK;
/* Rebuilds the record and adopts the pod. */
void pod_worker_recover(struct pod_worker *w);
/* Removes the containers in the pod's cgroup that its adoption has not found. */
void pod_worker_remove_unknown(struct pod_worker *w);
/* Whether files are missing that a container needs to start; they are then written again. */
bool pod_worker_lost_files(struct pod_worker *w);

/* ---- fenced.c ---- */
void pod_fenced_adopt(struct pod_worker *w, bool has_sandbox);
void pod_fenced_update(struct pod_worker *w); /* Before each pod_step. */
/* Whether volumes may be mounted and containers started. If not, the worker is woken when they may. */
bool pod_fenced_may_run(struct pod_worker *w);
/* Its end must not be reported yet: its successor would start, and masters could not release its volumes. */
bool pod_fenced_has_volumes(const struct pod_worker *w);
void pod_fenced_free(struct pod_worker *w);

/* ---- sandbox_flow.c ---- */
void flow_start(struct pod_worker *w, enum pod_action_type type);
void pod_worker_sandbox(const struct pod_worker *w, struct runtime_sandbox *s, struct arena *a);

/* ---- container_*.c ---- */
void container_start(struct container_run *c);
/* Cancels a start whose container does not run yet; it ends soon. */
void container_start_cancel(struct container_run *c);
/* Ends the back-off of a failed pull if the node has the image by now. Not for image volumes. */
void container_look_for_image(struct container_run *run);
void container_look_cancel(struct container_run *run);
void container_stop(struct container_run *c, enum stop_reason reason);
/* The sidecar need not wait for other containers any more. */
void container_stop_now(struct container_run *c);
/* Shortens the grace period of a stop in progress. */
void container_stop_shorten(struct container_run *c);
/* Ends a stop in progress; pod_step asks for it again. */
void container_stop_abandon(struct container_run *c);
void container_exited(struct container_run *c, const struct runtime_exit *end);
void container_watch(struct container_run *c);
/* An instance disappeared without an exit code, for example after a reboot. */
void container_lost(struct container_run *c);
void container_runtime_args(const struct container_run *c, struct runtime_container *rc,
			    struct arena *a);
/* Removes the runtime state, root file system and bundle of an instance. Holds the worker until
 * then. */
void instance_cleanup(struct pod_worker *w, const char *id, const char *bundle,
		      const char *image_id);
/* The same for an instance that may still have processes, such as one of an earlier run. */
void instance_cleanup_adopted(struct pod_worker *w, const char *id, const char *bundle,
			      const char *image_id);

/* Whether the instance of that bundle is being cleaned up. */
bool instance_cleanup_runs(const struct pod_worker *w, const char *bundle);
bool instance_cleanup_has_id(const struct pod_worker *w, const char *id);
/* Whether one of instance_cleanup_adopted runs: a container that starts now might run twice. */
bool instance_cleanup_blocks_starts(const struct pod_worker *w);
/* Whether the record of an exit is still on its way to the disk. */
bool instance_cleanup_syncs(const struct pod_worker *w);

/* ---- exit_counts.c ---- */
void container_count_exit(struct container_run *c); /* Its end is in the record. */

/* ---- probe.c ---- */
void probes_start(struct container_run *c, bool adopted);
/* Stops all probes, or only those that cause restarts. */
void probes_stop(struct container_run *c);
void probes_stop_restarting(struct container_run *c);
void probes_wake(struct container_run *c);

/* ---- allocation.c (pure) ---- */
/* `resources` of a container or of the pod's spec as JSON, "{}" if not set. */
char *pod_resources_text(struct arena *a, const struct value *holder);
/* The resources of all containers, as in events:
 * "\"containers\":[{\"name\":...,\"resources\":...}]" */
char *pod_container_resources_text(struct arena *a, const struct value *pod);
/* Everything that can be allocated: resources of containers and of the pod itself. */
char *pod_allocation_text(struct arena *a, const struct value *pod);
/* Writes the resources into the pod, which must have the same containers. */
void pod_allocation_put(struct arena *a, struct value *pod, const char *text);
/* Likewise, from the resources that the running containers have. */
char *pod_allocation_of_record(struct arena *a, const struct value *pod,
			       const struct pod_record *r);
/* "requests" or "limits" of the pod as a whole, by resource. */
struct value pod_resource_totals(struct arena *a, const struct value *pod, const char *part);
/* status.resources: requests and limits, as far as they apply to the pod's cgroup. */
char *pod_effective_resources_text(struct arena *a, const struct value *pod);

/* ---- resize.c ---- */
/* Decides whether the desired resources are allocated. Called when the object changes, so that the
 * status for that generation shows the decision. */
void pod_worker_allocate_desired(struct pod_worker *w);
/* Applies the allocated resources to a running pod. Returns when to call again without a change; 0
 * = never. */
int64_t pod_worker_resize(struct pod_worker *w);
/* Resources became available: wakes critical pods that wait for them, and retries pending resizes. */
void pods_capacity_changed(struct pods *p);
/* Limits of the pod's cgroup. */
struct runtime_limits pod_worker_limits(const struct pod_worker *w);
struct runtime_limits pod_container_limits(const struct pods *p, const struct value *pod,
					   const struct value *container);
/* The limits that a cgroup was given, as text for the record. */
char *pod_limits_text(struct arena *a, const struct runtime_limits *limits);

/* ---- reservation.c ---- */
void reservation_open(struct pods *p);   /* After the pods of an earlier run are adopted. */
void reservation_update(struct pods *p); /* The admitted pods or their requests may have changed. */

/* ---- report.c ---- */
void report_soon(struct pod_worker *w);
void report_announce_change(const struct pod_worker *w); /* Only to watchers of the pods API. */
/* Another object shows the pod: its whole status is sent. */
void report_again(struct pod_worker *w);
/* The pod, or its mirror, has this status in the cluster. */
void report_observe(struct pod_worker *w, const struct value *status);
/* Sends the last status, then deletes the object with grace period 0. */
void report_delete(struct pod_worker *w);
void report_free(struct pod_worker *w);
/* The latest status; NULL = none yet. Borrowed until the next loop iteration. */
const struct value *report_status(const struct pod_worker *w);
void report_open(struct pod_worker *w);
/* No more calls are sent. */
void report_stop(struct pod_worker *w);

/* ---- set_aside.c ---- */
/* The actor of a placeholder, which does nothing else. */
#define ACTOR_REMOVAL "the agent's removal of pods"
/* Declare `work`. Operations that start within a POD_WORK inherit it (base/crash/owner.h). */
#define POD_WORK(w)             OWNER_WORK(&(w)->owner)
#define STORED_POD_WORK(stored) WORK(work, ACTOR_AGENT, pod_work_describe, &(stored), NULL)
void pod_worker_describe(const struct work_owner *owner, struct work_name *ret);
bool pod_removal_is_set_aside(struct pod_worker *w); /* If so, its timer tries again. */
void pod_work_describe(const struct work *w, struct work_name *ret);
/* Of a STORED_POD_WORK, whose object is OBJECT_SAVED or OBJECT_CURRENT. A changed pod is tried again. */
bool pod_is_set_aside(struct pods *p, const struct work *work, enum object_state origin);
struct err *pods_set_aside(struct pods *p, struct bytes stored) MUST_CHECK;
void pod_worker_take_back(struct pod_worker *w); /* Its pod is not set aside, or is gone. */
void pods_check_set_aside(struct loop_timer *timer);

/* ---- log_rotation.c ---- */
/* Rotates logs above their limit, and creates deleted ones again. */
void logs_rotate(struct pods *p);
/* Between logs_open and logs_close, a watched log is also rotated soon after a write. */
void logs_open(struct pods *p);
void logs_watch(struct container_run *c);
void logs_close(struct pods *p);

/* ---- pod_files.c ---- Paths in the arena. */
char *pod_dir(struct arena *a, const struct pod_worker *w);
char *pod_bundle(struct arena *a, const struct pod_worker *w, const char *container, int restart);
char *pod_log_dir(struct arena *a, const struct pod_worker *w);
char *pod_log_path(struct arena *a, const struct pod_worker *w, const char *container, int restart);
/* Path of the link to an instance's log; NULL: links are disabled. */
char *pod_log_link(struct arena *a, const struct pod_worker *w, const char *container,
		   const char *id);
char *pod_cgroup(struct arena *a, const struct pod_worker *w);
char *pod_cgroup_parent(struct arena *a, const struct pod_worker *w);
void pod_cgroup_choose(struct pod_worker *w); /* Sets in_best_effort. */
/* Id of an image volume's root file system in the image module. */
char *pod_image_volume_id(struct arena *a, const struct pod_worker *w, const char *volume);
/* Reads at most the last max bytes of a file. */
struct err *file_read_end(const char *path, size_t max, struct buf *out) MUST_CHECK;
struct err *pod_worker_save(struct pod_worker *w) MUST_CHECK;        /* Saves the record. */
struct err *pod_worker_save_object(struct pod_worker *w) MUST_CHECK; /* Saves the desired pod. */
/* Makes the saved object and record durable. Blocks. */
struct err *pod_dir_sync(const char *dir) MUST_CHECK;
bool file_has_content(const char *path, struct bytes content);
/* Removes what a pod without a sandbox does not need. For a short job, it never reaches the disk then. */
struct err *pod_dir_prune(const char *dir) MUST_CHECK;
/* Removes everything in a pod's directory except these two files, which a restarted agent needs
 * until the API server has the pod's final status. */
struct err *pod_dir_clear(const char *dir) MUST_CHECK;
/* Removes the logs of instances before `first` from a container's log directory. */
void logs_remove_before(const char *dir, int first);
/* Removes dangling links to logs below `dir`. links "" = links are disabled. */
void log_links_sweep(const char *links, const char *dir);

/* ---- termination.c (pure) ---- */
/* The last lines of a log in CRI's format: at most 80 lines and 2 KiB. */
void log_tail(struct bytes log, bool may_begin_within_line, struct buf *out);
/* The longest termination message of each of so many containers. */
size_t termination_message_max(size_t containers);
/* "SIGQUIT", "quit", "3", "RTMIN+3" (OCI image-spec, StopSignal). SIGTERM for NULL and other texts. */
int stop_signal_number(const char *text);

#endif
