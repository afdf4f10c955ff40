/* SPDX-License-Identifier: Apache-2.0 */
/* Internals of the OCI implementation, included by agent/runtime/runtime_*.c only. */
#ifndef AGENT_RUNTIME_RUNTIME_IMPL_H
#define AGENT_RUNTIME_RUNTIME_IMPL_H

#include <limits.h>

#include "agent/runtime/read_only_program.h"
#include "agent/runtime/runtime_op.h"
#include "agent/runtime/sandbox.h"

#define RUNTIME_TIMEOUT_MS (120 * 1000)

struct runtime_oci {
	struct runtime base;
	struct loop *loop;
	char *program;    /* The OCI runtime, or a script of ours that runs it. */
	char *wrapped;    /* What that script runs; NULL without it. */
	const char *crun; /* `program` or `wrapped`, if it is run by the next; else NULL. */
	struct read_only_program read_only;
	char *for_crun; /* The path of runc, if it takes the place of crun (choice.h); else NULL. */
	char *conmon;
	char *root;
	char *pause;
	bool always_pause; /* See runtime_oci_config, also for the next. */
	const char *const *handlers;
	char *version;
	struct cgroup_layout cgroups;
	uint64_t execs; /* Makes the names of PID files unique. */
	/* Containers being created. The runtime needs about 15 MB and a CPU for each, so their
	 * number is limited. */
	struct list creations; /* Waiting for their creation. */
	size_t creating, creating_max;
	size_t creations_waiting;
	struct list sandboxes; /* New ones that wait, see runtime_admit_sandboxes. */
	size_t sandbox_jobs;
};

static inline struct runtime_oci *runtime_oci_of(struct runtime *r)
{
	return container_of(r, struct runtime_oci, base);
}

/* Symbolic link in a bundle to the container's directory in the sandbox's tmpfs (sandbox.h). */
#define RUNTIME_ENDS "ends"

/* Processes of a container, as saved at its creation. */
struct runtime_pids {
	int pid, monitor;
	uint64_t pid_start, monitor_start;
};
/* Returns false if nothing was saved. */
bool runtime_pids_read(const char *bundle, struct runtime_pids *ret);
static inline bool runtime_pid_lives(int pid, uint64_t start)
{
	return pid > 0 && start != 0 && loop_process_start_time(pid) == start;
}

/* Creates an error from a runtime's output: the last message of its log. */
struct err *runtime_output_error(const char *what, struct bytes output) MUST_CHECK;

/*
 * A sandbox adds five mounts, and runc reads the node's table of mounts several times for each
 * container. So new sandboxes wait while enough containers do. `least` are made in any case.
 */
void runtime_admit_sandboxes(struct runtime_oci *r, size_t least);

/*
 * The first move of a process between cgroups waits for an RCU grace period, 10 to 20 ms, and moves
 * soon after it do not. This moves the agent to where it is, so that the wait passes while conmon and
 * runc are loaded. Blocks.
 */
void runtime_prepare_cgroup_move(const struct cgroup_layout *l);

/* runtime_handlers.c */
void runtime_handlers_find(struct runtime_oci *r);
/* Writes the script of the sandbox's handler, or says why that cannot run the pod. */
struct err *runtime_handler_prepare(struct runtime_oci *r,
				    const struct runtime_sandbox *s) MUST_CHECK;
struct err *runtime_write_script(const struct runtime_oci *r, const char *path, const char *name,
				 const char *program) MUST_CHECK;
bool runtime_has_hybrid_cgroups(const struct runtime_oci *r);
/* By that name; a path is the choice of the administrator. */
bool runtime_handler_is_crun(const struct runtime_oci *r, const char *name);
bool runtime_handler_is_gvisor(const struct runtime_oci *r, const char *name);
/* The OCI runtime of a container; the result may be `path`. */
const char *runtime_program_of(const struct runtime_oci *r, const char *bundle,
			       char path[PATH_MAX]);
/* The same without the script that hides the unified hierarchy, which only `create` and `delete` need. */
const char *runtime_bare_program_of(const struct runtime_oci *r, const char *bundle,
				    char path[PATH_MAX]);
/* The path by which the agent itself runs a result of those two. Only on the loop's thread. Not for
 * conmon: the path names a descriptor of the agent, which may have restarted when conmon uses it. */
const char *runtime_path_to_run(struct runtime_oci *r, const char *program);
bool runtime_runs_gvisor(const struct runtime_oci *r, const char *bundle);

/* runtime_create.c */
void runtime_create(struct runtime *r, struct runtime_container *c);
/* Where the runtime is to write a PID: in the sandbox's tmpfs if there is one, because runc opens the
 * file with O_SYNC, which commits the journal of a disk. The caller removes the file and frees the path. */
char *runtime_pid_path(const char *bundle, const char *name);
/* Creates a log with containerd's mode, which collectors in the group root can read; conmon would
 * choose 0600. If that fails, conmon reports the cause. */
void runtime_log_prepare(const char *path);
/* runtime_start.c */
enum runtime_start_way {
	RUNTIME_START_BY_COMMAND,
	RUNTIME_START_LIKE_RUNC,
	RUNTIME_START_LIKE_CRUN
};
enum runtime_start_way runtime_choose_start(const struct runtime_oci *r,
					    const struct runtime_container *c);
/* Ends the operation of a container that was just created. False: use the runtime's `start`. */
bool runtime_start_runc(struct runtime_oci *r, struct runtime_container *c);
struct err *runtime_start_crun(const struct runtime_oci *r, const char *id) MUST_CHECK;
/* Also completes the start of an agent that was killed. */
bool runtime_has_started(const struct runtime_oci *r, const char *id);
/* runtime_find.c */
void runtime_find_pods(struct runtime *r, const char *cgroup);
void runtime_find_latest(struct runtime *r, const char *bundles, struct runtime_instance *latest);
void runtime_each_cgroup(struct runtime *r, const char *cgroup,
			 void (*fn)(void *data, const char *name), void *data);
/* runtime_exec.c */
struct err *runtime_exec_start(struct runtime *r, struct runtime_exec *e) MUST_CHECK;
/* runtime_watch.c */
void runtime_status(struct runtime *r, const struct runtime_container *c,
		    struct runtime_status *ret);
void runtime_watch_start(struct runtime *r, struct runtime_watch *w,
			 const struct runtime_container *c);
void runtime_watch_stop(struct runtime *r, struct runtime_watch *w);
struct err *runtime_signal(struct runtime *r, const struct runtime_container *c,
			   int signal) MUST_CHECK;

#endif
