/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: backups, restores and copies of the volumes that pods of this node have mounted
 * (docs/internals/agent/volume-backups.md). [fields: unchecked]
 *
 *   POST /volumeTasks with a task -> {"state": "unmounted|queued|running|done|failed", ...}
 *
 * The client repeats its request until the task has ended. The work is done by a process
 * (workers/volume_task/task.c), which is killed when its pod ends, when nobody asks for it any more, and
 * with the agent. The next request then starts it again.
 *
 * A task that has filled a volume never runs again: that would begin by emptying the volume, which
 * another command may be giving to the claim by then. So its result stays in the pod's directory.
 */
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>

#include "agent/runtime/freezer.h"
#include "agent/server/server_impl.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/space/disks.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "net/loop/loop_process.h"

#define WATCH_MS         250
#define UNASKED_MS       (5 * 60 * 1000)
#define RESULT_MS        (60 * 1000)
#define ANSWER_BYTES_MAX ((size_t)256 << 10)
/* Only the first slots run scheduled work, so that a restore does not wait for backups. */
#define BACKGROUND_SLOTS ((int)LIMIT_VOLUME_BACKUP_TASKS)

struct volume_task {
	struct server_stream stream; /* While the process runs. */
	struct list link;
	struct agent_server *server;
	struct arena arena;
	enum { TASK_RUNNING, TASK_KILLED, TASK_ENDED } state;
	const char *id, *pod, *ns;
	const char *store_url;
	const char *result_file; /* NULL: the task fills no volume. */
	struct value sources;    /* The names of claims. */
	struct value users;      /* The pods that used a source at the start, by uid. */
	bool has_new_user;
	uint64_t same_users_ms; /* system_monotonic_ms of the last search without a new user. */
	int slot;
	uint64_t asked_ms;
	struct value answer;
	struct loop_process process;
	struct loop_timer timer;
};

/* ---- pods ---- */

struct pod_search {
	const struct volume_task *task;
	struct arena *arena;
	const struct value *pod; /* Of the task; NULL if it is gone or ends. */
	struct value users;
};

static const char *make_pod_dir(struct arena *a, const struct agent_server *s,
				const struct value *pod)
{
	return arena_printf(a, "%s/pods/%s", s->config.dir, metadata_uid(a, pod));
}

static void examine_pod(void *data, const struct value *pod, const struct value *status,
			const char *cgroup)
{
	struct pod_search *search = data;
	const struct volume_task *t = search->task;
	const struct value *phase = value_get(status, "phase");
	struct value user = value_object();
	struct arena *a = search->arena;

	if (!bytes_eq_str(metadata_namespace_bytes(pod), t->ns))
		return;
	if (!value_is(phase, "Succeeded") && !value_is(phase, "Failed")) {
		if (bytes_eq_str(metadata_uid_bytes(pod), t->pod) && !metadata_is_deleting(pod))
			search->pod = pod;
		value_set_str(a, &user, "dir", make_pod_dir(a, t->server, pod));
		value_set_str(
			a, &user, "cgroup",
			arena_strdup(a, runtime_cgroup_path(t->server->config.runtime, a, cgroup)));
	}
	/* One that has ended is listed without members: it may have run between two searches. */
	VALUE_FOR(claim, &t->sources)
		if (!volume_pod_is_holder(pod) &&
		    volume_name_of_claim(a, pod, value_cstr(a, claim)) != NULL)
			value_set(a, &search->users, metadata_uid(a, pod), user);
}

static struct pod_search search_pods(struct arena *a, const struct volume_task *t)
{
	struct pod_search search = { t, a, .users = value_object() };

	agent_pods_each_pod(t->server->config.pods, examine_pod, &search);
	/* A replicated volume fails its pods, and then reports lost writes as complete. */
	if (agent_pods_is_failing(t->server->config.pods, t->pod))
		search.pod = NULL;
	return search;
}

/* False: the task's pod no longer holds the volumes. */
static bool watch_pods(struct volume_task *t)
{
	scoped_arena a = { 0 };
	const struct pod_search now = search_pods(&a, t);

	for (size_t i = 0; i < value_member_count(&now.users); i++)
		t->has_new_user |=
			value_get_key(&t->users, member_key(value_member_at(&now.users, i))) ==
			NULL;
	if (!t->has_new_user)
		t->same_users_ms = system_monotonic_ms();
	return t->pod[0] == '\0' || now.pod != NULL;
}

static void thaw_pod(void *data, const struct value *pod, const struct value *status,
		     const char *cgroup)
{
	scoped_arena a = { 0 };

	freezer_thaw(make_pod_dir(&a, data, pod));
}

/* The directory or device of a claim; "" for no name. */
static struct err *locate_claim(struct arena *a, struct agent_server *s, const struct value *pod,
				const char *claim, const char **ret)
{
	const char *name = volume_name_of_claim(a, pod, claim);
	struct pod_volumes *v = s->config.volumes;
	struct value use = value_object();
	struct pod_mount m = { 0 };
	struct err *e;

	*ret = "";
	if (claim[0] == '\0')
		return NULL;
	if (name == NULL || v == NULL)
		return err_new(ERR_NOT_FOUND, "the node has no such pod with the claim");
	value_set_str(a, &use, "name", name);
	e = v->ops->mount_of(v, pod, make_pod_dir(a, s, pod), &use, NULL, a, &m);
	if (e != NULL && e->code == ERR_INVALID) {
		err_free(e);
		e = v->ops->device_of(v, pod, name, a, &m.source, &m.read_only);
	}
	TRY(e);
	*ret = m.source;
	return NULL;
}

/* ---- tasks ---- */

static struct value make_answer(struct arena *a, const char *state, const char *message)
{
	struct value answer = value_object();

	value_set_str(a, &answer, "state", state);
	value_set_nonempty(a, &answer, "message", arena_strdup(a, message));
	return answer;
}

static void free_task(struct volume_task *t)
{
	list_remove(&t->link);
	loop_timer_stop(&t->timer);
	arena_deinit(&t->arena);
	free(t);
}

static void release_slot(const struct volume_task *t)
{
	if (t->slot < BACKGROUND_SLOTS)
		backup_queue_end(&t->server->backups, t->ns);
}

static void kill_task(struct server_stream *stream)
{
	struct volume_task *t = container_of(stream, struct volume_task, stream);

	t->state = TASK_KILLED;
	loop_timer_stop(&t->timer);
	loop_process_kill(&t->process, SIGKILL);
}

static void on_timer(struct loop_timer *timer)
{
	struct volume_task *t = container_of(timer, struct volume_task, timer);

	if (t->state == TASK_ENDED)
		free_task(t);
	else if (!watch_pods(t) || loop_now_ms(t->server->config.loop) > t->asked_ms + UNASKED_MS)
		kill_task(&t->stream);
	else
		loop_timer_start(timer, WATCH_MS);
}

/* A pod that arrives after the moment of a backup cannot change it. */
static void revoke_consistency(struct volume_task *t)
{
	const int64_t captured_ms = value_integer(value_get(&t->answer, "capturedMs"));
	const struct value *siblings = value_get(&t->answer, "siblings");

	if (captured_ms > 0 && (uint64_t)captured_ms < t->same_users_ms)
		return;
	value_remove(&t->answer, "consistent");
	for (size_t i = 0; i < value_item_count(siblings); i++)
		value_remove(value_item(siblings, i), "consistent");
}

/* NULL for a task that fills no volume. */
static const char *name_result_file(struct arena *a, const struct agent_server *s,
				    const struct value *request)
{
	const char *pod = value_get_cstr(a, request, "pod");

	if (value_empty(value_get(request, "target")) || pod[0] == '\0' ||
	    strpbrk(pod, "./") != NULL)
		return NULL;
	return arena_printf(a, "%s/pods/%s/filled.json", s->config.dir, pod);
}

/* A failure is no reason to fail the task: a full disk may be why the volume is moved. */
static void save_result(struct volume_task *t)
{
	struct arena *a = &t->arena;
	struct value record = value_object();

	value_set_str(a, &record, "id", t->id);
	value_set(a, &record, "answer", t->answer);
	err_free(file_replace(t->result_file, BYTES_STR(arena_json_text(a, &record)), 0600));
}

/* NULL: this task has not been done, or its pod has failed since. */
static const struct value *read_result(struct agent_server *s, struct arena *a,
				       const struct value *request)
{
	const char *path = name_result_file(a, s, request);
	struct value record;

	if (path == NULL || s->config.pods == NULL ||
	    agent_pods_is_failing(s->config.pods, value_get_cstr(a, request, "pod")))
		return NULL;
	record = volume_document_parse(a, BYTES_STR(file_read_text(a, path, ANSWER_BYTES_MAX)));
	return value_same_text(&record, request, "id") ? value_get(&record, "answer") : NULL;
}

static void on_ended(struct loop_process *p, const struct loop_process_end *end)
{
	struct volume_task *t = container_of(p, struct volume_task, process);
	struct arena *a = &t->arena;

	for (size_t i = 0; i < value_member_count(&t->users) && t->slot < BACKGROUND_SLOTS; i++)
		if (!value_empty(&value_member_at(&t->users, i)->value))
			freezer_thaw(
				value_get_cstr(a, &value_member_at(&t->users, i)->value, "dir"));
	t->answer = volume_document_parse(a, end->output);
	if (t->state == TASK_KILLED || !watch_pods(t))
		t->answer = make_answer(a, "unmounted", "the task was stopped");
	else if (end->timed_out)
		t->answer = make_answer(a, "failed", "the task took too long");
	else if (value_get(&t->answer, "state") == NULL)
		t->answer = make_answer(
			a, "failed",
			arena_printf(a, "the task ended with status %d",
				     end->signal != 0 ? 128 + end->signal : end->exit_code));
	if (t->has_new_user)
		revoke_consistency(t);
	if (t->result_file != NULL && value_is(value_get(&t->answer, "state"), "done"))
		save_result(t);
	t->state = TASK_ENDED;
	release_slot(t);
	loop_timer_start(&t->timer, RESULT_MS);
	server_stream_end(t->server, &t->stream);
}

/* -1: none is free. */
static int take_slot(struct agent_server *s, struct arena *a, const struct value *request)
{
	const struct value *action = value_get(request, "action");
	const bool is_background = value_is(action, "backup") || value_is(action, "check") ||
				   value_is(action, "prune") || value_is(action, "erase");
	uint32_t taken = 0;

	LIST_FOR(link, &s->volume_tasks) {
		const struct volume_task *t = container_of(link, struct volume_task, link);

		if (t->state != TASK_ENDED)
			taken |= 1u << t->slot;
	}
	if (is_background &&
	    !backup_queue_admit(&s->backups, value_get_cstr(a, request, "namespace"),
				loop_now_ms(s->config.loop)))
		return -1;
	for (int slot = is_background ? 0 : BACKGROUND_SLOTS;
	     slot < BACKGROUND_SLOTS + LIMIT_VOLUME_TASKS; slot++)
		if ((taken & 1u << slot) == 0)
			return slot;
	return -1;
}

/* For the saved blocks of snapshots. */
static void add_places(struct arena *a, const struct space_disks *disks, struct value *input)
{
	const struct space_place node = space_place_of(disks, SPACE_FOR_NODE),
				 copies = space_place_of(disks, SPACE_FOR_COPIES);

	value_set(a, input, "dirThreshold", value_int((int64_t)node.threshold_bytes));
	value_set_str(a, input, "storage", copies.path);
	value_set(a, input, "storageThreshold", value_int((int64_t)copies.threshold_bytes));
}

/* The request has a password, so it is passed in memory. NOT_FOUND: a volume is not mounted. */
static struct err *start_process(struct volume_task *t, struct arena *a,
				 const struct value *request)
{
	static const char *const argv[] = { "/proc/self/exe", VOLUME_TASK_COMMAND, NULL };
	const struct pod_search found = search_pods(a, t);
	scoped_fd fd = memfd_create("task", MFD_CLOEXEC);
	struct value input = value_object(), paths = value_list();
	struct agent_server *s = t->server;
	const char *path;

	if (fd < 0)
		return err_errno(errno, "cannot create a file in memory");
	VALUE_FOR(claim, &t->sources) {
		TRY(locate_claim(a, s, found.pod, value_cstr(a, claim), &path));
		value_append(a, &paths, value_str(path));
	}
	value_set(a, &input, "sources", paths);
	TRY(locate_claim(a, s, found.pod, value_get_cstr(a, request, "target"), &path));
	value_set_nonempty(a, &input, "target", path);
	if (value_get(&input, "target") != NULL && !volume_pod_is_holder(found.pod))
		return err_new(ERR_FORBIDDEN, "the volume of a running pod is never overwritten");
	t->users = value_copy_deep(&t->arena, &found.users);
	value_set(a, &input, "users", found.users);
	value_set(a, &input, "request", *request);
	add_places(a, s->config.disks, &input);
	value_set_nonempty(a, &input, "pki", s->config.keys->pki);
	value_set_str(a, &input, "node", s->config.node_name);
	value_set_str(a, &input, "dir",
		      arena_printf(a, "%s/volume-tasks/%d", s->config.dir, t->slot));
	TRY(fd_write(fd, BYTES_STR(arena_json_text(a, &input))));
	t->process = (struct loop_process){ .argv = argv,
					    .fds = { fd, -1, -1 },
					    .extra_fds = { -1, -1 },
					    .timeout_ms = LIMIT_VOLUME_TASK_MS,
					    .output_max = ANSWER_BYTES_MAX,
					    .done = on_ended };
	return loop_process_start(s->config.loop, &t->process);
}

/* At most VOLUME_GROUP_MAX: the process refuses a task with more. */
static struct value list_sources(struct arena *a, const struct value *request)
{
	struct value names = value_list();

	value_append(a, &names, value_str(value_get_cstr(a, request, "source")));
	VALUE_FOR(sibling, value_get(request, "siblings"))
		if (names.len < VOLUME_GROUP_MAX)
			value_append(a, &names, value_str(value_get_cstr(a, sibling, "source")));
	return names;
}

static struct value start_task(struct agent_server *s, struct arena *a, const struct value *request)
{
	int slot = s->closing.has_begun ? -1 : take_slot(s, a, request);
	scoped_err struct err *e = NULL;
	struct volume_task *t;

	if (slot < 0)
		return make_answer(a, "queued", "");
	t = NEW(struct volume_task);
	t->server = s;
	t->slot = slot;
	t->id = value_get_cstr(&t->arena, request, "id");
	t->pod = value_get_cstr(&t->arena, request, "pod");
	t->ns = value_get_cstr(&t->arena, request, "namespace");
	t->store_url = value_cstr(&t->arena, value_path(request, "store.url"));
	t->result_file = name_result_file(&t->arena, s, request);
	t->sources = list_sources(&t->arena, request);
	t->asked_ms = loop_now_ms(s->config.loop);
	t->answer = make_answer(&t->arena, "running", "");
	t->stream.abort = kill_task;
	loop_timer_init(&t->timer, s->config.loop, on_timer);
	list_push_back(&s->volume_tasks, &t->link);
	e = start_process(t, a, request);
	if (e != NULL) {
		release_slot(t);
		free_task(t);
		return make_answer(a, e->code == ERR_NOT_FOUND ? "unmounted" : "failed",
				   e->message);
	}
	server_stream_begin(s, &t->stream);
	loop_timer_start(&t->timer, WATCH_MS);
	return t->answer;
}

/*
 * The store of a bucket is the leader, and a former one grants nothing any more. True: the task is gone,
 * so that it can begin again.
 */
static bool follow_store(struct volume_task *t, const struct value *request)
{
	if (bytes_eq_str(value_bytes(value_path(request, "store.url")), t->store_url) ||
	    value_is(value_get(&t->answer, "state"), "done"))
		return false;
	if (t->state == TASK_RUNNING)
		kill_task(&t->stream);
	if (t->state != TASK_ENDED)
		return false;
	free_task(t);
	return true;
}

static struct value answer_request(struct agent_server *s, struct arena *a,
				   const struct value *request)
{
	const struct value *result;

	if (value_get_bytes(request, "id").len == 0)
		return make_answer(a, "failed", "the body is not a task");
	/* A leader of an earlier release waits five minutes before it gives up. */
	if (value_get(request, "bucket") != NULL)
		return make_answer(a, "refused", "it waits for the upgrade of the masters");
	LIST_FOR_SAFE(link, &s->volume_tasks) {
		struct volume_task *t = container_of(link, struct volume_task, link);

		if (value_is(value_get(request, "id"), t->id) && !follow_store(t, request)) {
			t->asked_ms = loop_now_ms(s->config.loop);
			return t->answer;
		}
	}
	result = read_result(s, a, request);
	return result != NULL ? *result : start_task(s, a, request);
}

void server_volume_task(struct agent_server *s, struct http_exchange *x,
			const struct server_target *t)
{
	const struct value request = volume_document_parse(&x->arena, t->body);
	const struct value answer = answer_request(s, &x->arena, &request);

	http_reply(x, 200, "application/json", BYTES_STR(arena_json_text(&x->arena, &answer)));
}

void server_volume_tasks_init(struct agent_server *s)
{
	list_init(&s->volume_tasks);
	if (s->config.pods != NULL)
		agent_pods_each_pod(s->config.pods, thaw_pod, s);
}

void server_volume_tasks_deinit(struct agent_server *s)
{
	LIST_FOR_SAFE(link, &s->volume_tasks)
		free_task(container_of(link, struct volume_task, link));
	backup_queue_deinit(&s->backups);
}
