/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The container runtime: sandboxes (the namespaces of a pod) and containers in them.
 *
 * agent/runtime/cri leaves them to a daemon such as containerd; "CRI" marks what only it uses.
 *
 * The built-in one (runtime_oci.c) runs an OCI runtime, such as runc, under one conmon for each
 * container. conmon outlives the agent: it holds the container's output, writes the log in CRI's
 * format and saves the exit code. Everything can be found again after a restart from the
 * directories that the caller names; this module keeps no state of its own.
 *
 * A container is identified by its id ([a-z0-9], hexadecimal) and its bundle: a directory created
 * by the caller, which holds config.json, the files of conmon and the attach socket.
 *
 * Operations are asynchronous: `done` runs exactly once, on the loop's thread, never inside the
 * call, and owns the error (NULL = success). Everything that a request points to is borrowed until
 * then. Blocking work runs in jobs.
 */
#ifndef AGENT_RUNTIME_RUNTIME_H
#define AGENT_RUNTIME_RUNTIME_H

#include "agent/runtime/runtime_features.h"
#include "api/machinery/kubelet/id_range.h"
#include "api/machinery/value.h"
#include "net/loop/loop_process.h"

#define MONITORS_CGROUP "monitors" /* Below the cgroup of all pods; see leave_unit. */

#define RUNTIME_ID_LEN 64

static inline bool runtime_is_id(const char *text)
{
	return strspn(text, "0123456789abcdef") == RUNTIME_ID_LEN && text[RUNTIME_ID_LEN] == '\0';
}

struct runtime_op {
	void (*done)(struct runtime_op *op, struct err *err);
	/* For the runtime's metrics. */
	uint64_t begin_us;
	int kind;
};

struct runtime_sysctl {
	const char *name, *value;
};

/*
 * A sandbox: namespaces pinned by bind mounts at <dir>/net, <dir>/ipc, <dir>/uts. They need no
 * process, except for a shared process namespace, which has a `pause` process and is pinned at
 * <dir>/pid.
 */
struct runtime_sandbox {
	struct runtime_op op;
	const char *dir; /* Created; its parent must exist. */
	const char *hostname;
	bool host_network; /* Uses the node's network and UTS namespaces. */
	bool host_ipc;     /* Uses the node's IPC namespace. */
	bool share_pid;
	bool own_users;                       /* Has a user namespace, pinned at <dir>/user ... */
	struct id_range users;                /* ... which is created with these IDs. */
	const struct runtime_sysctl *sysctls; /* Set in the new namespaces. */
	size_t sysctl_count;
	const struct value *pod;
	const char *handler;                  /* Of the pod's RuntimeClass; "" = the default. */
	const char *cgroup, *log_dir, *label; /* CRI: the pod's; the label is that of SELinux. */
	uint32_t attempt;        /* CRI: the number of sandboxes that the pod has lost. */
	const char *resolv_conf; /* CRI: the text of the pod's, for sandbox_create; or NULL. */
	/* CRI: the result of sandbox_create, since the runtime connects the network. */
	char ips[2][64];
	int ip_count;
};

struct runtime_container {
	struct runtime_op op;
	const char *id;
	const char *bundle;
	const char *log_path;
	/* For create: the sandbox, whose tmpfs stores the exit code even if the disk is full. NULL:
	 * only the disk does. */
	const char *sandbox_dir;
	const char *stage;   /* For create in a user namespace (userns/stage.h); otherwise NULL. */
	struct bytes config; /* config.json, from oci_spec_write. */
	bool tty;
	bool stdin_open;
	bool stdin_once; /* Close stdin when the first attached client disconnects. */
	const struct runtime_sandbox *sandbox; /* For create. */
	/* CRI: for create, which replaces `id` by one that lives until done returns. */
	const struct oci_spec_input *input;
	const char *image;
	const char *user_name;                /* Replaces the uid of the input; "" = none. */
	const char *seccomp_path, *target_id; /* NULL = none. */
	int attempt;
	/* Set before done when create succeeded. */
	int pid;
};

/* How a container exited. */
struct runtime_exit {
	bool known;          /* conmon saved the exit code. */
	int exit_code;       /* 128 + n for signal n, as reported by conmon. */
	bool oom;            /* The OOM killer killed one of its processes. */
	int64_t finished_ms; /* Unix time. */
};

/* Reports when a container exits, also if another process started it. */
struct runtime_watch {
	void (*on_exit)(struct runtime_watch *w, const struct runtime_exit *exit);
	void *internal;
};

enum runtime_state {
	RUNTIME_ABSENT,  /* It does not exist, or was never created completely. */
	RUNTIME_RUNNING, /* One of its processes is running. */
	RUNTIME_EXITED,
};
struct runtime_status {
	enum runtime_state state;
	bool begun; /* `start` was completed; otherwise it was only created. */
	int pid;
	struct runtime_exit exit; /* Valid for EXITED. */
};

/*
 * A process in a running container. It is interactive if the caller sets fds: pipes, or with tty
 * one end of a pseudoterminal for all three. Otherwise (-1) its output is captured. process.done
 * gets the exit code of the command, or 126 or 127 with a message in the output if it could not be
 * run. A timeout also kills the process in the container.
 */
struct runtime_exec {
	struct loop_process process; /* The caller sets fds, output_max, timeout_ms and done. */
	const char *id;
	const char *bundle;
	const char *const *command; /* NULL-terminated. Borrowed during the call. */
	bool tty;
	/* Set before killing process: the command continues in its container without
	 * supervision. */
	bool leave_command;
	/* Set before done: the command was not started (no such program or container). The captured
	 * output has the reason. */
	bool refused;
	uint64_t cancel_ms; /* When the caller will cancel it; 0 = not known. */
	void *internal;
};

/* CRI: asks for the URL at which the runtime serves the streams of a command or a container. */
struct runtime_stream {
	const char *id;
	const char *const *command; /* NULL = attach. */
	bool in, out, err, tty;
	void (*done)(struct runtime_stream *s, const char *url, struct err *err);
};

/* Time in which processes waited for a resource: percent of the last 10, 60 and 300 s, and the sum. */
struct runtime_stall {
	double avg10, avg60, avg300;
	uint64_t total_us;
};
struct runtime_pressure {
	bool known;
	struct runtime_stall some, full; /* At least one process waited; all did. */
};

enum runtime_swap { RUNTIME_SWAP_NO_CONTROL, RUNTIME_SWAP_NO_LIMIT, RUNTIME_SWAP_HAS_LIMIT };

struct runtime_stats {
	uint64_t cpu_usage_ns; /* Since the start. */
	uint64_t memory_usage_bytes;
	uint64_t memory_working_set_bytes; /* usage - inactive_file, like cAdvisor. */
	uint64_t memory_needed_bytes;      /* The working set without its clean page cache. */
	uint64_t memory_rss_bytes;
	uint64_t memory_limit_bytes; /* 0 = none. */
	uint64_t memory_cache_bytes, memory_swap_bytes;
	uint64_t page_faults, major_page_faults;
	uint64_t pids;
	/* Periods of a CPU limit, and those in which it stopped the processes. 0 without a limit. */
	uint64_t cpu_periods, cpu_throttled_periods, cpu_throttled_ns;
	enum runtime_swap swap;
	uint64_t swap_limit_bytes;
	struct runtime_pressure cpu_pressure, memory_pressure, io_pressure;
};

/* What a cgroup has read from and written to a block device. */
struct runtime_disk {
	unsigned major, minor;
	uint64_t read_bytes, written_bytes, reads, writes;
};

#define RUNTIME_HUGE_PAGES_MAX 8
struct runtime_huge_pages {
	char size[32]; /* As in names of the hugetlb controller: "2MB". */
	int64_t bytes;
};

#define RUNTIME_SWAP_UNLIMITED (-1)

/* memory.min, memory.low and memory.high of cgroup v2 in bytes. 0 = none. */
struct memory_qos {
	int64_t min, low, high;
};

/* Limits of a pod's cgroup. 0 = no limit (shares: the kernel's default). */
struct runtime_limits {
	uint64_t cpu_shares;        /* cgroup v1 scale: 1024 = one CPU. */
	uint64_t former_cpu_shares; /* Of a container that is resized; else 0. */
	int64_t cpu_quota_us;
	int64_t memory_bytes;
	bool no_swap;       /* memory_bytes limits memory and swap together, as for containers. */
	bool sets_qos;      /* Otherwise the files of `qos` stay as others may have set them. */
	int64_t swap_bytes; /* With cgroup v2. Here 0 allows none. */
	struct memory_qos qos;
	int64_t pids;
	struct runtime_huge_pages huge_pages[RUNTIME_HUGE_PAGES_MAX]; /* Here 0 allows none. */
	size_t huge_page_count;
};

struct runtime_instance {
	char id[RUNTIME_ID_LEN + 1];
	int attempt; /* The name of its bundle. */
};

/* What the pods learn without asking. */
struct runtime_observer {
	/* is_down has changed, or a sandbox has ended. */
	void (*on_change)(struct runtime_observer *o);
	/* The runtime has something of this pod, which the observer may not know. */
	void (*on_pod)(struct runtime_observer *o, const char *uid);
};

struct runtime;
struct runtime_ops {
	/* Creates a sandbox, or keeps an existing one. */
	void (*sandbox_create)(struct runtime *r, struct runtime_sandbox *s);
	/* Unpins the namespaces. Idempotent. */
	void (*sandbox_remove)(struct runtime *r, struct runtime_sandbox *s);
	/* Whether its namespaces exist; they do not after a reboot. Does not block. */
	bool (*sandbox_exists)(struct runtime *r, const struct runtime_sandbox *s);

	void (*create)(struct runtime *r, struct runtime_container *c);
	/* CRI: UNAVAILABLE means that it has not run and must be created again, unless the pods close. */
	void (*start)(struct runtime *r, struct runtime_container *c);
	/* Kills remaining processes and removes its cgroups. Idempotent. */
	void (*remove)(struct runtime *r, struct runtime_container *c);
	/* Signals the container's first process. NOT_FOUND: it has exited. Does not block. */
	struct err *(*signal)(struct runtime *r, const struct runtime_container *c, int signal);
	/* With the CRI, only for containers of an earlier run of the agent. */
	void (*status)(struct runtime *r, const struct runtime_container *c,
		       struct runtime_status *ret);
	/* Tells the observer the pods of an earlier run of the agent. cgroup: that of all pods. */
	void (*find_pods)(struct runtime *r, const char *cgroup);
	/* Replaces `latest` by a later instance of that run whose bundle is <bundles><attempt>. */
	void (*find_latest)(struct runtime *r, const char *bundles,
			    struct runtime_instance *latest);
	/* Not with the CRI: calls fn with the name of each child of a cgroup. */
	void (*each_cgroup)(struct runtime *r, const char *cgroup,
			    void (*fn)(void *data, const char *name), void *data);
	/* on_exit is also called if the container has exited already. */
	void (*watch)(struct runtime *r, struct runtime_watch *w,
		      const struct runtime_container *c);
	void (*unwatch)(struct runtime *r, struct runtime_watch *w);
	/* After an error, done is not called. */
	struct err *(*exec)(struct runtime *r, struct runtime_exec *e);
	void (*exec_cancel)(struct runtime *r, struct runtime_exec *e); /* done follows. */

	/* A cgroup by its path below the mount points, as in cgroupsPath. */
	struct err *(*stats)(struct runtime *r, const char *cgroup, struct runtime_stats *ret);
	/* Returns the number of devices; 0 also if the kernel does not count. */
	size_t (*disks)(struct runtime *r, const char *cgroup, struct runtime_disk *ret,
			size_t max);
	struct err *(*cgroup_set)(struct runtime *r, const char *cgroup,
				  const struct runtime_limits *limits);
	/* For a cgroup above pods, see cgroup_set_share in cgroup.h. */
	struct err *(*cgroup_set_share)(struct runtime *r, const char *cgroup, uint64_t cpu_shares,
					const int64_t *memory_bytes);
	/* Likewise, see cgroup_protect. Blocks; any thread. */
	struct err *(*cgroup_protect)(struct runtime *r, const char *cgroup,
				      const struct memory_qos *qos);
	/* Kills all processes in the cgroup and removes it with its children. May block for some
	 * ms. */
	struct err *(*cgroup_remove)(struct runtime *r, const char *cgroup);

	/*
	 * For an agent that stops: if it runs as its systemd unit, moves the processes that outlive it
	 * to this cgroup. systemd would report each of them at the next start. Blocks.
	 */
	struct err *(*leave_unit)(struct runtime *r, const char *cgroup);

	/* Connects to the container's streams (SOCK_SEQPACKET). The first byte of a received packet
	 * is 2 for stdout, 3 for stderr; sent packets are stdin. */
	struct err *(*attach)(struct runtime *r, const struct runtime_container *c, int *ret_fd);
	struct err *(*resize)(struct runtime *r, const struct runtime_container *c, int rows,
			      int columns);
	/* Makes the runtime create log_path again. If that fails, also later, the file `renamed` (NULL =
	 * none), to which the container still writes, gets that name back. */
	struct err *(*log_reopen)(struct runtime *r, const struct runtime_container *c,
				  const char *renamed);
	void (*free)(struct runtime *r);

	/* CRI: instead of attach, resize and interactive exec. */
	void (*stream)(struct runtime *r, struct runtime_stream *s);
	/* CRI: as images_reclaim. */
	void (*reclaim_images)(struct runtime *r, void (*done)(void *data), void *data);
	/* CRI: tells the runtime the CPUs of the container with this cgroup. Blocks; any thread. */
	struct err *(*set_cpus)(struct runtime *r, const char *cgroup, const char *cpus);
	/* CRI: where a cgroup is below the mount points. */
	char *(*cgroup_path)(struct runtime *r, struct arena *a, const char *cgroup);
};

/* First member of every implementation. */
struct runtime {
	const struct runtime_ops *ops;
	/* It loads AppArmor profiles and makes idmapped mounts without the help of agent/pod. */
	bool confines;
	const char *version; /* "runc://1.1.5" */
	struct runtime_features features;
	/* Set by the pods. While it is NULL, no operation waits for a runtime that is down. */
	struct runtime_observer *observer;
	bool is_down; /* CRI: the daemon cannot be reached, and signals are dropped. */
	/* CRI: the images of containers (only ensure and cancel), and their directory. */
	struct pod_images *images;
	const char *image_dir;
};

static inline bool runtime_is_cri(const struct runtime *r)
{
	return r->images != NULL;
}

static inline const char *runtime_cgroup_path(struct runtime *r, struct arena *a,
					      const char *cgroup)
{
	return runtime_is_cri(r) ? r->ops->cgroup_path(r, a, cgroup) : cgroup;
}

struct runtime_oci_config {
	const char *program; /* "runc", "crun", or a path. */
	const char *conmon;  /* "conmon", or a path. */
	const char *root;    /* State directory of the OCI runtime. Created. */
	/* Path of our pause program, for shared process namespaces. NULL: pods with
	 * shareProcessNamespace fail. */
	const char *pause;
	/* Gives each new network namespace a pause process in the pod's cgroup. Istio finds the
	 * namespace of a pod by searching /proc, also while none of its containers runs. */
	bool always_pause;
	/* Borrowed, as in confine_settings. They replace known handlers of the same name. */
	const char *const *handlers;
};
/* Copies the config. Fails if a program is missing or the cgroup layout is not supported. */
struct err *runtime_oci_new(struct loop *loop, const struct runtime_oci_config *config,
			    struct runtime **ret) MUST_CHECK;

#endif
