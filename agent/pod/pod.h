/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pods of a node: the interface for the rest of the agent, and the interfaces that this module
 * requires (images, volumes, network).
 *
 * agent_pods_set states the desired pods; sandboxes, containers, probes, statuses and events follow
 * from them and from what is running. After a restart of the agent, pods are read from their
 * directories and resumed.
 *
 * Below config.dir, pods/<uid>/ has the pod, its record, namespaces and containers. Below log_dir,
 * <namespace>_<name>_<uid>/<container>/<restart>.log has logs in CRI's format, as in /var/log/pods.
 *
 * Everything runs on one loop's thread.
 */
#ifndef AGENT_POD_POD_H
#define AGENT_POD_POD_H

#include "agent/storage/disk/mount.h"
#include "api/machinery/kubelet/confine.h"
#include "agent/runtime/runtime.h"
#include "api/client/client.h"
#include "api/client/clock.h"
#include "api/machinery/tripod/object_work.h"
#include "api/machinery/value.h"

/* ---- Required interfaces ---- */
/* `done` runs exactly once, on the loop's thread, never inside the call, and owns the error.
 * Everything that a request points to is borrowed until then. */

/* The image configuration that applies to containers (OCI image-spec config.md). */
struct pod_image_config {
	const char *const *entrypoint, *const *command, *const *env; /* NULL-terminated. */
	const char *const *volumes; /* Directories that are mounts of their own; NULL-terminated. */
	const char *user;           /* "", "1000", "app:staff" */
	const char *working_dir;
	const char *stop_signal; /* "" = SIGTERM. */
};

struct pod_image_request {
	void (*done)(struct pod_image_request *r, struct err *err);
	const struct value *pod; /* For namespace, service account and imagePullSecrets. */
	const char *image;       /* Image reference as in the container's spec. */
	const char *policy;      /* Always, IfNotPresent, Never. */
	bool only_present;       /* Fails where it would need a registry or pull secrets. */
	/* Called at most once, before done, when a pull from a registry begins (event Pulling). May
	 * be NULL. */
	void (*on_pulling)(struct pod_image_request *r);
	/* Results. Strings live until done returns. */
	const char *image_ref; /* status.image: "docker.io/library/busybox:1.36" */
	const char *image_id;  /* status.imageID: "...@sha256:..." */
	bool pulled;           /* Pulled from a registry; false if the image was present. */
	const char *holder;    /* The node that has replaced the registry; NULL = none. */
	int64_t size_bytes;
	const char *runtime_id,
		*user; /* Of a CRI runtime: its id of the image, and the image's USER. */
	/* With an error: the container's waiting reason, such as ErrImagePull, InvalidImageName or
	 * ErrImageNeverPull. */
	const char *reason;
	void *internal; /* Owned by the image module. */
};

struct pod_rootfs_request {
	void (*done)(struct pod_rootfs_request *r, struct err *err);
	const char *image_id;     /* imageID returned by ensure. */
	const char *container_id; /* Names the writable layer. */
	const char *label;        /* SELinux label of all files; NULL or "" = none. */
	struct disk_idmap idmap;
	bool is_volatile; /* The unmount need not sync the file system of the data directory. */
	/* Results; strings live until done returns. */
	const char *rootfs;
	struct pod_image_config config;
	void *internal;
};

struct pod_images;
struct pod_image_ops {
	void (*ensure)(struct pod_images *i, struct pod_image_request *r);
	/* Cancels a pull; done follows with CANCELED. */
	void (*cancel)(struct pod_images *i, struct pod_image_request *r);
	/* Mounts a container's root file system: image layers and a writable layer. Idempotent. */
	void (*mount)(struct pod_images *i, struct pod_rootfs_request *r);
	/* Unmounts it and removes the writable layer. Idempotent. */
	void (*unmount)(struct pod_images *i, struct pod_rootfs_request *r);
};
struct pod_images {
	const struct pod_image_ops *ops;
};

struct pod_volumes_request {
	void (*done)(struct pod_volumes_request *r, struct err *err);
	const struct value *pod;
	const char *uid;
	const char *dir;      /* Directory of the pod; volumes are in <dir>/volumes. */
	int64_t memory_bytes; /* Memory limit of the pod; 0 = none. */
	/* The node's ID for root of the pod's user namespace, or 0. It is added to the owners in volumes in
	 * memory, which cannot be idmapped before Linux 6.3. */
	uint32_t root_id;
	void *internal;
};

/* One mount of a container. Strings are in the caller's arena. */
struct pod_mount {
	/* Input: root file system of an image volume (NULL = another kind of volume), and the name
	 * of the container. */
	const char *image, *container;
	const char *source, *destination;
	const char *type; /* NULL = a bind mount. */
	bool read_only;
	bool is_mapped; /* In a user namespace, its owners are right without an idmapped mount. */
	const char *propagation;    /* "rprivate", "rslave", "rshared" */
	const char *const *command; /* Must succeed before `source` is used; NULL = none. */
};

struct pod_volumes;
struct pod_volume_ops {
	/* Sets up all volumes of the pod. Also called for running pods, after their volumes or the
	 * sources of these changed. Errors name the volume and have the message of the event
	 * FailedMount. */
	void (*setup)(struct pod_volumes *v, struct pod_volumes_request *r);
	/* After setup: resolves one volumeMount of a container; `env` expands subPathExpr.
	 * `fs_group` < 0 = none. Does not block for long. */
	struct err *(*mount_of)(struct pod_volumes *v, const struct value *pod, const char *dir,
				const struct value *volume_mount, const char *sub_path,
				struct arena *a, struct pod_mount *ret);
	/* Likewise the block device of a volumeDevice, by the volume's name. */
	struct err *(*device_of)(struct pod_volumes *v, const struct value *pod, const char *name,
				 struct arena *a, const char **ret_path, bool *ret_read_only);
	/* Likewise the supplementary groups that the volumes give to all containers; returns their
	 * number. May be NULL. */
	size_t (*groups_of)(struct pod_volumes *v, const struct value *pod, struct arena *a,
			    uint32_t **ret);
	/* The pod or the agent ends: a setup no longer waits for attachments or objects. May be NULL. */
	void (*cancel)(struct pod_volumes *v, const char *uid);
	void (*teardown)(struct pod_volumes *v, struct pod_volumes_request *r);
};
struct pod_volumes {
	const struct pod_volume_ops *ops;
};

#define POD_IPS_MAX 2
struct pod_network_request {
	void (*done)(struct pod_network_request *r, struct err *err);
	const struct value *pod; /* For hostPorts and annotations. May be NULL for remove. */
	const char *uid, *ns, *name;
	const char *netns; /* Path of the pinned network namespace. */
	/* Result of add. */
	char ips[POD_IPS_MAX][64];
	int ip_count;
	void *internal;
};

struct pod_network;
struct pod_network_ops {
	/* Idempotent: returns the addresses of a pod that has been added before. Also called for
	 * every running pod after a restart of the agent. */
	void (*add)(struct pod_network *n, struct pod_network_request *r);
	void (*remove)(struct pod_network *n, struct pod_network_request *r);
	/* The agent stops: requests that wait for the cluster fail, perhaps inside this call. May be NULL. */
	void (*stop)(struct pod_network *n);
};
struct pod_network {
	const struct pod_network_ops *ops;
};

/* ---- Pods ---- */

struct pods;
struct pod_fencer;
struct setup;
struct pods_allocatable {
	int64_t pods, cpu_milli, memory_bytes;
};
struct config_agent;
struct pods_config {
	struct loop *loop;
	const struct config_agent *keys; /* See config_agent.h. */
	struct clock *clock; /* Client for events, of the same loop. Borrowed until closed. */
	struct client *client;
	struct runtime *runtime;
	struct pod_images *images;
	struct pod_volumes *volumes;
	struct pod_network *network;
	struct pod_traffic
		*traffic; /* pod_traffic.h; NULL: no pod waits for its traffic to leave. */
	struct pod_devices *devices; /* pod_devices.h; NULL = none. */
	struct pod_fencer *fencer;   /* pod_fencer.h; NULL rejects pods that ask for fencing. */
	const char *dir;             /* Absolute path. */
	const char *node_name;
	const char *host_ips[POD_IPS_MAX]; /* Addresses of the node; NULL = none. */
	const char *cgroup;                /* "/tripod/agent-1": parent of all pods' cgroups. */
	const char
		*seccomp_dir;  /* Directory of localhostProfile after <dir>/seccomp; may be NULL. */
	const char *log_dir;   /* NULL = <dir>/logs. */
	const char *log_links; /* Directory of links to the logs, as in /var/log/containers; NULL =
			    * none. */
	const char *runtime_name; /* "runc": the scheme of container ids. */
	/* The Node may still show the amounts from before a reboot. Zeroed: not known. The
	 * number of pods comes from the keys. */
	struct pods_allocatable allocatable;
	const struct selinux_policy *selinux; /* Borrowed; NULL = off. */
	struct setup *setup;              /* Gets a report while probes cannot run. May be NULL. */
	void (*on_set_aside)(void *data); /* agent_pods_set_aside may have changed. May be NULL. */
	void *data;
};
/* Copies the strings. Resumes the pods of earlier runs. */
struct err *agent_pods_open(const struct pods_config *config, struct pods **ret) MUST_CHECK;
/* Detaches from the pods; containers keep running. Calls `closed` when no operation is in progress;
 * p is freed then. */
void agent_pods_close(struct pods *p, void (*closed)(void *data), void *data);

/* A pod of this node was added or changed. stored: in storage encoding (codec_storage_read),
 * copied. */
void agent_pods_set(struct pods *p, struct bytes stored);
/* The pod was deleted from the cluster: stops its containers and removes everything that belongs to
 * it. */
void agent_pods_remove(struct pods *p, const char *uid);
/* agent_pods_set was called for every pod that the cluster has for this node: pods on disk that it
 * was not called for are removed. Nothing is removed before the first such call. */
void agent_pods_begin_sync(struct pods *p); /* A list of all pods begins (CLIENT_RESET). */
void agent_pods_synced(struct pods *p);     /* The list is complete (CLIENT_SYNCED). */

/* Sets the Node object (copied): its status.allocatable and labels are used for admission. Before
 * the first call pods are admitted without regard to resources. */
void agent_pods_set_node(struct pods *p, const struct value *node);
/* Limits and confinement apply to what starts from now on; the rotation of logs to all pods. */
void agent_pods_reconfigure(struct pods *p, const struct config_agent *keys);

/* Results of a container's probes since the agent started or created it. */
struct pod_probe_counts {
	uint32_t successful, failed, unknown;
};
#define POD_PROBE_KINDS 3 /* Startup, Liveness, Readiness */

/* A container, for the kubelet API. Strings are borrowed until the next call of this module or the
 * next loop iteration. */
struct pod_container_view {
	const char *pod_ns, *pod_name, *pod_uid;
	const char *name;
	const char *id;                /* "" = none yet. */
	const char *image;             /* As in its status; "" = none yet. */
	const char *bundle;            /* Passed with id to runtime->exec and attach. */
	const char *layer;             /* Directory of its writable layer. */
	const char *log_path;          /* Log of the latest instance that has started; "" = none. */
	const char *previous_log_path; /* Log of the instance in lastState; "" = none. */
	const char *waiting_reason;    /* Waiting reason, such as "ErrImagePull". */
	const char *cgroup;
	const char
		*netns; /* Network namespace for port-forward. "" = the node's; NULL = none at the
		        * moment. */
	int64_t started_ms;
	bool running;
	bool exited; /* Its latest instance. */
	struct pod_probe_counts probes[POD_PROBE_KINDS];
	bool tty, stdin_open, stdin_once;
	int restart_count;
};
/* uid NULL = any. container NULL or "": the only one, or that of the annotation
 * kubectl.kubernetes.io/default-container. Errors: NOT_FOUND and BAD_REQUEST with kubelet's
 * messages. */
struct err *agent_pods_find(struct pods *p, const char *ns, const char *name, const char *uid,
			    const char *container, struct pod_container_view *ret) MUST_CHECK;
/* The uid of the pod with this name; NULL = none. Of two pods with the same name (after a forced
 * deletion) it is the current one. Borrowed until the next loop iteration. */
const char *agent_pods_uid(struct pods *p, const char *ns, const char *name);
/* Calls fn for every container of every pod, in no particular order. */
void agent_pods_each(struct pods *p, void (*fn)(void *data, const struct pod_container_view *view),
		     void *data);
/* Calls fn for every pod with its object (borrowed until the next loop iteration), latest status
 * (NULL: none yet) and cgroup. */
void agent_pods_each_pod(struct pods *p,
			 void (*fn)(void *data, const struct value *pod, const struct value *status,
				    const char *cgroup),
			 void *data);
size_t agent_pods_count(const struct pods *p);
/* Appends the metric kubelet_terminated_containers_total. */
void agent_pods_write_exits(const struct pods *p, struct buf *out);
/* Instances of a container that were killed for lack of memory since the agent started. */
uint32_t agent_pods_oom_kills(const struct pods *p, const char *uid, const char *container);
/* False: nothing of this pod is on the node. */
bool agent_pods_has(const struct pods *p, const char *uid);
#define ACTOR_AGENT "the agent"
/* Names the pods that are skipped since they have crashed the agent; NULL: there is none. */
const char *agent_pods_set_aside(struct pods *p, struct arena *a);
/* Evicts a pod: its phase becomes Failed with the reason Evicted and this message. `disruption`:
 * sets the condition DisruptionTarget, for an eviction that the pod did not cause itself. grace_s:
 * upper limit of the pod's own grace period. */
struct err *agent_pods_evict(struct pods *p, const char *uid, const struct cause *cause,
			     const char *message, bool disruption, int64_t grace_s) MUST_CHECK;
/* The same because the machine is about to stop: the reason is Terminated. */
struct err *agent_pods_end_for_shutdown(struct pods *p, const char *uid,
					int64_t grace_s) MUST_CHECK;
/* Fails a pod that was admitted but cannot start here, so that its controller replaces it. */
void agent_pods_reject(struct pods *p, const char *uid, const char *reason, const char *message);
/* Fails a pod without a grace period. Returns its path in the cgroup file system; NULL = no such pod. */
const char *agent_pods_abort(struct pods *p, struct arena *a, const char *uid, const char *reason,
			     const char *message);
/* Has the agent failed the pod? Its phase shows that only later. */
bool agent_pods_is_failing(const struct pods *p, const char *uid);
/* An event of a pod, or with uid NULL of the Node. */
void agent_pods_warn(struct pods *p, const char *uid, const char *reason, const char *message);
/* While `refuse` is set, new pods fail with the reason NodeShutdown. */
void agent_pods_refuse(struct pods *p, bool refuse);

/* A static pod comes from a file of the node (agent/pod/static/static_pods.h), and a list of the cluster's pods does not
 * contain it. */
bool agent_pod_is_static(const struct value *pod);
#define POD_STATIC_UID_LEN 32
/* The uid of the pod in the API that shows a static one, and gets its status; NULL: there is none. */
void agent_pods_set_mirror(struct pods *p, const char *uid, const char *mirror_uid);
/* That pod has changed, and has this status. */
void agent_pods_observe_mirror(struct pods *p, const char *uid, const struct value *status);

#endif
