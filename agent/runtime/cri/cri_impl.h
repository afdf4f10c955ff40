/* SPDX-License-Identifier: Apache-2.0 */
/* Interface between the files of agent/runtime/cri. */
#ifndef AGENT_RUNTIME_CRI_CRI_IMPL_H
#define AGENT_RUNTIME_CRI_CRI_IMPL_H

#include "agent/runtime/cri/cri.h"
#include "agent/runtime/cri/translate.h"
#include "agent/storage/csi/csi_call.h"
#include "agent/runtime/runtime_op.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/map.h"

/* A sandbox that was ready when it was last seen. */
struct cri_sandbox {
	char *uid, *id;
};

struct cri {
	struct runtime base;
	struct pod_images images;
	struct pod_images *store;
	cri_credentials_fn *find_credentials;
	struct cri_config config;
	struct arena arena; /* What is read once at the start. */
	struct cri_peer peer;
	struct cgroup_layout cgroups;
	const char *sandbox_image; /* containerd before 1.7 does not mark it as pinned. */
	struct list tasks, calls;
	struct map sandboxes; /* By the pod's uid. */
	struct list watches;
	Cri__Containers *adopted; /* Those that existed at the start. */
	uint64_t listed_ms;       /* When the states of all containers were last known. */
	char *not_ready;
	struct arena image_arena;
	Cri__Images *image_list; /* The largest first. */
	struct map image_uses;   /* By id; see cri_note_use. */
	bool collecting;
	void (*reclaimed)(void *data);
	void *reclaimed_data;
	struct loop_timer end;
	struct closing closing;
};

static inline struct cri *cri_of(struct runtime *r)
{
	return container_of(r, struct cri, base);
}

/* ---- cri.c ---- */
/* Sets not_ready and the features from the result of CRI_STATUS. Takes e. */
void cri_take_status(struct cri *c, const Cri__StatusResponse *r, struct err *e);

void cri_set_down(struct cri *c, bool is_down);
void cri_announce_change(struct cri *c); /* To the observer. */

/* ---- task.c ---- */

enum cri_method {
#define METHOD(name, path, response, timeout_ms) CRI_##name,
#include "agent/runtime/cri/methods.tbl"
#undef METHOD
};

/*
 * A sequence of calls. Each step asks, pauses or ends the task. It gets either a response, which lives
 * for the step, or an error, which it owns. When the module closes, tasks end without another step.
 */
struct cri_task;
typedef void cri_step(struct cri_task *t, void *response, struct err *e);
struct cri_task {
	struct cri *cri;
	struct arena a;
	void *data;
	const char *id;
	/* Private. */
	struct list link;
	struct csi_call call;
	enum cri_method method;
	const char *mark;    /* See cri_mark_creation; NULL = none. */
	uint64_t timeout_ms; /* Of the next call; 0 = that of its method. */
	struct loop_timer pause;
	struct err *error;
	cri_step *next;
};
struct cri_task *cri_task_new(struct cri *c, void *data, const char *id); /* Copies the id. */
void cri_ask(struct cri_task *t, enum cri_method method, const void *request, cri_step *next);
void cri_ask_id(struct cri_task *t, enum cri_method method, cri_step *next); /* About t->id. */
/* Before a call that creates the sandbox (name "") or its container of that name. */
void cri_mark_creation(struct cri_task *t, const struct runtime_sandbox *s, const char *name);
void cri_pause(struct cri_task *t, uint64_t ms, struct err *e, cri_step *next);
void cri_task_cancel(struct cri_task *t); /* The next step follows soon. */
cri_step cri_task_end;                    /* Frees the task and the error. */
cri_step cri_task_end_op;                 /* Passes the error to the runtime_op in t->data. */
void cri_tasks_cancel(struct cri *c);     /* Starts c->end when the last has ended. */
/* Blocks; any thread. `ret` is NULL or the address of a pointer to the response, which is in the arena. */
struct err *cri_ask_now(struct arena *a, const char *socket, enum cri_method method,
			const void *request, void *ret) MUST_CHECK;
void *cri_message_copy(struct arena *a, const void *message);
Cri__ListSandboxesRequest *cri_select_sandboxes(struct arena *a, const char *node);
Cri__ListContainersRequest *cri_select_containers(struct arena *a, const char *label,
						  const char *text);

/* ---- sandboxes.c ---- */
void cri_sandbox_create(struct runtime *r, struct runtime_sandbox *s);
void cri_sandbox_remove(struct runtime *r, struct runtime_sandbox *s);
bool cri_sandbox_exists(struct runtime *r, const struct runtime_sandbox *s);
void cri_sandbox_note(struct cri *c, const char *uid, const char *id); /* id NULL: it has none. */
void cri_sandboxes_adopt(struct cri *c, const Cri__Sandboxes *list);
void cri_find_pods(struct runtime *r, const char *cgroup);
void cri_sandboxes_compare(struct cri *c, const Cri__Sandboxes *list);

/* ---- containers.c ---- */
void cri_create(struct runtime *r, struct runtime_container *c);
void cri_start(struct runtime *r, struct runtime_container *c);
void cri_remove(struct runtime *r, struct runtime_container *c);
struct err *cri_signal(struct runtime *r, const struct runtime_container *c, int signal);
struct err *cri_log_reopen(struct runtime *r, const struct runtime_container *c,
			   const char *renamed);
struct err *cri_exec(struct runtime *r, struct runtime_exec *e);
void cri_exec_cancel(struct runtime *r, struct runtime_exec *e);
void cri_stream(struct runtime *r, struct runtime_stream *s);

/* ---- watch.c ---- */
cri_step cri_relist; /* Repeats itself. */
void cri_status(struct runtime *r, const struct runtime_container *c, struct runtime_status *ret);
void cri_find_latest(struct runtime *r, const char *bundles, struct runtime_instance *latest);
void cri_watch(struct runtime *r, struct runtime_watch *w, const struct runtime_container *c);
void cri_unwatch(struct runtime *r, struct runtime_watch *w);
bool cri_is_watched(struct cri *c, const char *id);
void cri_inspect(struct cri *c, const char *id); /* It may have exited. */

/* ---- cgroups.c ---- */
char *cri_locate_cgroup(struct runtime *r, struct arena *a, const char *cgroup);
struct err *cri_stats(struct runtime *r, const char *cgroup, struct runtime_stats *ret);
size_t cri_disks(struct runtime *r, const char *cgroup, struct runtime_disk *ret, size_t max);
struct err *cri_cgroup_set(struct runtime *r, const char *cgroup,
			   const struct runtime_limits *limits);
struct err *cri_cgroup_set_share(struct runtime *r, const char *cgroup, uint64_t cpu_shares,
				 const int64_t *memory_bytes);
struct err *cri_set_cpus(struct runtime *r, const char *cgroup, const char *cpus);
struct err *cri_cgroup_protect(struct runtime *r, const char *cgroup, const struct memory_qos *qos);
struct err *cri_cgroup_remove(struct runtime *r, const char *cgroup);
struct err *cri_leave_unit(struct runtime *r, const char *cgroup);

/* ---- pull.c, collect.c ---- */
void cri_ensure_image(struct pod_images *i, struct pod_image_request *r);
void cri_cancel_image(struct pod_images *i, struct pod_image_request *r);
void cri_refresh_images(struct cri *c);
void cri_note_use(struct cri *c, const char *image_id);
void cri_reclaim_images(struct runtime *r, void (*done)(void *data), void *data);

#endif
