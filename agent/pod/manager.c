/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: all pods of the node. The cluster's pods arrive through agent_pods_set and
 * agent_pods_remove, those of an earlier run are read from disk at start. Each pod has a worker.
 *
 * A pod found on disk is resumed at once, even while no master can be reached. It is removed only
 * after a complete list from the cluster did not contain it. New pods of a list are admitted at its
 * end, when those that were deleted meanwhile no longer count.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_COMPONENT "pods"
#include "agent/edge/prober.h"
#include "agent/pod/admit.h"
#include "agent/pod/confine/confine.h"
#include "agent/pod/log_place.h"
#include "agent/pod/pods_impl.h"
#include "agent/pod/preempt.h"
#include "agent/pod/status.h"
#include "api/machinery/metadata.h"
#include "base/log.h"
#include "base/os/directory.h"

#define UID_LEN_MAX    36
#define STATUS_WAIT_MS 10000 /* For the status of a pod whose record is lost. */

/* The reason in the status and the event of a pod that made room for a critical one. */
#define PREEMPTED "Preempting"

/* ---- Pods on disk ---- */

/* The setting podLogs may have changed since the pod's containers started. */
static void adopt_logs(struct pod_worker *w, struct arena *a)
{
	const char *logs = pod_log_dir(a, w);
	const char *earlier = arena_printf(a, "%s/logs%s", w->pods->config.dir, strrchr(logs, '/'));
	scoped_err struct err *e = log_place_open(pod_dir(a, w), logs, earlier);

	for (size_t i = 0; e == NULL && i < w->record.count; i++) {
		const struct pod_container *c = &w->record.containers[i];
		const char *link = c->id[0] != '\0' ? pod_log_link(a, w, c->name, c->id) : NULL;

		if (link != NULL &&
		    symlink(pod_log_path(a, w, c->name, c->restart_count), link) != 0 &&
		    errno != EEXIST)
			e = err_errno(errno, "cannot make %s", link);
	}
	if (e != NULL)
		log_warn("cannot link to the logs of a pod", LOG_STR("pod", w->name), LOG_ERR(e));
}

static struct pod_worker *resume_pod(struct pods *p, struct pod_tree *tree)
{
	struct pod_worker *w = pod_worker_new(p, tree, OBJECT_SAVED);
	scoped_arena a = { 0 };
	scoped_buf record = { 0 };
	scoped_err struct err *e = dir_make(pod_dir(&a, w), 0711);

	if (e == NULL)
		e = file_read(arena_printf(&a, "%s/record.json", pod_dir(&a, w)),
			      POD_FILE_BYTES_MAX, &record);
	if (e == NULL)
		e = pod_record_load(&w->record, buf_bytes(&record));
	adopt_logs(w, &a);
	confine_adopt_users(w);
	if (e == NULL) {
		pod_worker_adopt(w);
		return w;
	}
	log_warn("cannot read the record of a pod", LOG_STR("pod", w->name), LOG_ERR(e));
	/* The object that arrives from the cluster may name images that do not run yet. */
	for (size_t i = 0; i < w->record.count; i++) {
		struct pod_container *c = &w->record.containers[i];

		record_set(&c->spec_image, value_get_cstr(&a, c->spec, "image"));
	}
	pod_fenced_adopt(w, pod_worker_has_sandbox(w));
	/* With another policy, only the cluster knows which containers must not run again. */
	if (value_is(value_path(&tree->pod, "spec.restartPolicy"), "Always"))
		loop_timer_start(&w->wake, STATUS_WAIT_MS);
	return w;
}

static void remove_worker(struct pod_worker *w);

static void add_placeholder(struct pods *p, const char *uid)
{
	struct pod_worker *w = NULL;
	scoped_err struct err *e = pod_placeholder_new(p, uid, &w);

	if (e != NULL)
		log_error("cannot take over the remains of a pod", LOG_STR("uid", uid), LOG_ERR(e));
	else if (p->is_synced)
		remove_worker(w);
}

static void adopt_pod(struct pods *p, const char *uid)
{
	scoped_arena a = { 0 };
	scoped_buf stored = { 0 };
	struct pod_tree *tree = NULL;
	const char *dir = arena_printf(&a, "%s/pods/%s", p->config.dir, uid);
	scoped_err struct err *e =
		file_read(arena_printf(&a, "%s/pod", dir), POD_FILE_BYTES_MAX, &stored);
	const struct bytes object = buf_bytes(&stored);
	STORED_POD_WORK(object);

	if (e == NULL && pod_is_set_aside(p, &work, OBJECT_SAVED)) {
		add_placeholder(p, uid);
		return;
	}
	if (e == NULL)
		e = pod_tree_new(object, &tree);
	if (e == NULL && !bytes_eq_str(metadata_uid_bytes(&tree->pod), uid))
		e = err_new(ERR_CORRUPT, "it has another uid than its directory");
	if (e == NULL) {
		resume_pod(p, tree);
	} else if (tree != NULL) { /* A copy of a directory names the containers of the original. */
		log_error("skipping the directory of a pod", LOG_STR("uid", uid), LOG_ERR(e));
	} else if (unlink(dir) != 0) { /* A stray file needs no more than that. */
		log_warn("cannot read the saved object of a pod", LOG_STR("uid", uid), LOG_ERR(e));
		add_placeholder(p, uid);
	}
	pod_tree_unref(tree);
}

/* The uid becomes a path, and other programs may have cgroups whose names begin with "pod". */
static void on_runtime_pod(struct runtime_observer *o, const char *uid)
{
	struct pods *p = container_of(o, struct pods, observer);
	const size_t len = strspn(uid, "0123456789abcdef-");

	if (len < POD_STATIC_UID_LEN || len > UID_LEN_MAX || uid[len] != '\0' ||
	    agent_pods_has(p, uid))
		return;
	log_info("the runtime has a pod without a directory", LOG_STR("uid", uid));
	add_placeholder(p, uid);
}

static void on_runtime_change(struct runtime_observer *o)
{
	MAP_FOR(struct pod_worker, w, &container_of(o, struct pods, observer)->workers)
		pod_worker_runtime_changed(w);
}

static struct err *adopt_pods(struct pods *p)
{
	scoped_free char *path = mem_printf("%s/pods", p->config.dir);
	scoped_dir *d = opendir(path);

	if (d == NULL)
		return err_errno(errno, "cannot read %s", path);
	DIR_FOR(entry, d)
		if (entry->d_name[0] != '.')
			adopt_pod(p, entry->d_name);
	return NULL;
}

/* ---- Open ---- */

static void on_log_timer(struct loop_timer *timer)
{
	struct pods *p = container_of(timer, struct pods, log_timer);

	logs_rotate(p);
	loop_timer_start(&p->log_timer, (uint64_t)p->config.keys->log_check_ms);
}

static char *copy_or_default(const char *text, const char *otherwise)
{
	return mem_strdup(text != NULL && text[0] != '\0' ? text : otherwise);
}

static void copy_config(struct pods *p, const struct pods_config *from)
{
	struct pods_config *c = &p->config;
	scoped_free char *seccomp = mem_printf("%s/seccomp", from->dir);
	scoped_free char *logs = mem_printf("%s/logs", from->dir);

	*c = *from;
	p->started = from->keys;
	c->allocatable.pods = from->keys->max_pods;
	c->dir = mem_strdup(from->dir);
	c->node_name = mem_strdup(from->node_name);
	c->cgroup = mem_strdup(from->cgroup);
	c->seccomp_dir = copy_or_default(from->seccomp_dir, seccomp);
	c->log_dir = copy_or_default(from->log_dir, logs);
	c->log_links = copy_or_default(from->log_links, "");
	c->runtime_name = copy_or_default(from->runtime_name, "runc");
	for (int i = 0; i < POD_IPS_MAX; i++)
		if (from->host_ips[i] != NULL)
			c->host_ips[i] = mem_strdup(from->host_ips[i]);
}

static void pods_free(struct pods *p)
{
	struct pods_config *c = &p->config;

	free((char *)c->dir);
	free((char *)c->node_name);
	free((char *)c->cgroup);
	free((char *)c->seccomp_dir);
	free((char *)c->log_dir);
	free((char *)c->log_links);
	free((char *)c->runtime_name);
	for (int i = 0; i < POD_IPS_MAX; i++)
		free((char *)c->host_ips[i]);
	map_deinit(&p->workers);
	known_free(p->known);
	arena_deinit(&p->node_arena);
	arena_deinit(&p->view_arena);
	free(p);
}

static struct err *open_dirs(struct pods *p)
{
	scoped_arena a = { 0 };
	const char *pods;

	pods = arena_printf(&a, "%s/pods", p->config.dir);
	TRY(oci_host_read(&p->host));
	/* Directories below contain secrets that any user of a container can read; users of the
	 * node must not reach them. */
	TRY(dir_make(pods, 0750));
	if (chmod(pods, 0750) != 0)
		return err_errno(errno, "cannot set the mode of %s", pods);
	if (p->config.log_links[0] != '\0')
		TRY(dir_make(p->config.log_links, 0755));
	return dir_make(p->config.log_dir, 0755);
}

struct err *agent_pods_open(const struct pods_config *config, struct pods **ret)
{
	struct pods *p = NEW(struct pods);
	struct err *e;

	copy_config(p, config);
	arena_init(&p->view_arena, 1024);
	e = open_dirs(p);
	if (e != NULL) {
		pods_free(p);
		return e;
	}
	confine_open(p);
	p->events = events_open(config->client, config->clock, "kubelet", p->config.node_name);
	p->services = services_open(config->client);
	p->prober = prober_new(config->loop, config->setup);
	p->known = known_new(KNOWN_BYTES_MAX);
	loop_timer_init(&p->log_timer, config->loop, on_log_timer);
	loop_timer_start(&p->log_timer, (uint64_t)p->config.keys->log_check_ms);
	logs_open(p);
	loop_timer_init(&p->set_aside_timer, config->loop, pods_check_set_aside);
	e = adopt_pods(p);
	if (e != NULL)
		log_error("cannot look for pods of an earlier run", LOG_ERR(e));
	err_free(e);
	p->observer = (struct runtime_observer){ on_runtime_change, on_runtime_pod };
	config->runtime->observer = &p->observer;
	config->runtime->ops->find_pods(config->runtime, config->cgroup);
	reservation_open(p);
	*ret = p;
	return NULL;
}

/* ---- Close ---- */

/* Without pods, the parent of their cgroups is no longer needed, unless HAProxy was moved there. */
static void remove_empty_cgroup(struct pods *p)
{
	struct runtime *r = p->config.runtime;
	scoped_free char *monitors = mem_printf("%s/" MONITORS_CGROUP, p->config.cgroup);
	struct runtime_stats stats;
	scoped_err struct err *e = r->ops->stats(r, monitors, &stats);

	if (e == NULL || e->code != ERR_NOT_FOUND)
		return;
	err_free(e);
	/* The removal kills, and an administrator may have named a cgroup that other programs use. */
	e = r->ops->stats(r, p->config.cgroup, &stats);
	if (e == NULL && stats.pids == 0)
		e = r->ops->cgroup_remove(r, p->config.cgroup);
}

static void on_closed(void *data)
{
	struct pods *p = data;
	const struct closing closing = p->closing;

	pods_free(p);
	closing_end(closing);
}

void pods_worker_gone(struct pods *p)
{
	if (!p->closing.has_begun || p->workers.count > 0 || p->reservation != NULL ||
	    p->prober == NULL)
		return;
	prober_close(p->prober, on_closed, p);
	p->prober = NULL;
}

/* A copy of the list of workers, which may shrink during an iteration. */
static struct pod_worker **copy_workers(struct pods *p, size_t *ret_count)
{
	struct pod_worker **list = mem_alloc((p->workers.count + 1) * sizeof(struct pod_worker *));
	size_t n = 0;

	MAP_FOR(void, entry, &p->workers)
		list[n++] = entry;
	*ret_count = n;
	return list;
}

void agent_pods_close(struct pods *p, void (*closed)(void *data), void *data)
{
	size_t count = 0;
	scoped_free struct pod_worker **list = copy_workers(p, &count);

	if (count == 0)
		remove_empty_cgroup(p);
	p->config.runtime->observer = NULL;
	closing_begin(&p->closing, closed, data);
	for (size_t i = 0; i < count; i++)
		pod_worker_detach(list[i]);
	if (p->config.network->ops->stop != NULL)
		p->config.network->ops->stop(p->config.network);
	services_close(p->services);
	events_close(p->events);
	loop_timer_stop(&p->log_timer);
	logs_close(p);
	loop_timer_stop(&p->set_aside_timer);
	pods_worker_gone(p);
}

/* ---- Desired pods ---- */

/* Whether a pod counts for the admission of others. Deleted pods do not, even while they terminate,
 * so that their replacements are admitted (as in kubelet's podManager). */
static bool counts_for_admission(const struct pod_worker *w)
{
	return !w->is_test && pod_worker_is(w, WORKER_MANAGING) &&
	       !pod_object_is(w, OBJECT_DELETED) && w->record.stage != POD_STAGE_CLEARED &&
	       !pod_is_finished(&w->tree->pod, &w->record);
}

const struct value **pods_admitted(struct pods *p, const struct pod_worker *but, struct arena *a,
				   size_t *ret_count)
{
	const struct value **list =
		arena_alloc(a, (p->workers.count + 1) * sizeof(const struct value *));
	size_t n = 0;

	MAP_FOR(const struct pod_worker, w, &p->workers) {
		if (w != but && counts_for_admission(w))
			list[n++] = &w->tree->pod;
	}
	*ret_count = n;
	return list;
}

struct err *pods_end(struct pods *p, const char *uid, const char *reason, const char *message,
		     bool disruption, int64_t grace_s)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));
	const struct value *own;

	if (w == NULL || pod_worker_is(w, WORKER_DETACHED))
		return err_new(ERR_NOT_FOUND, "no pod %s", uid);
	if (pod_is_finished(&w->tree->pod, &w->record))
		return NULL; /* It is ending already for another reason. */
	record_set(&w->record.fail_reason, reason);
	record_set(&w->record.fail_message, message);
	w->record.failure = disruption ? POD_FAILURE_DISRUPTED : POD_FAILURE_OWN;
	own = value_path(&w->tree->pod, "spec.terminationGracePeriodSeconds");
	w->grace_s = own != NULL ? min(grace_s, max(value_integer(own), 1)) : grace_s;
	/* Applies this grace period if the pod's own is longer. */
	if (pod_is_deleted(&w->record))
		pod_worker_terminate(w);
	pod_worker_changed(w);
	return NULL;
}

/* Returns false, and changes the refusal, if no set of pods makes room. */
static bool preempt_for(struct pod_worker *w, struct arena *a, const struct value *const *others,
			size_t count, struct admit_refusal *refusal)
{
	static const char message[] = "Preempted in order to admit critical pod";
	const bool *victims = preempt_choose(a, &w->tree->pod, refusal, others, count);

	if (victims == NULL) {
		refusal->reason = "UnexpectedAdmissionError";
		refusal->message = arena_printf(
			a, "preemption: no set of running pods found to reclaim resources: %s",
			refusal->message);
		return false;
	}
	for (size_t i = 0; i < count; i++) {
		struct pod_worker *victim =
			map_get(&w->pods->workers, metadata_uid_bytes(others[i]));

		if (!victims[i])
			continue;
		log_info("preempting a pod for a critical one", LOG_STR("pod", victim->name),
			 LOG_STR("namespace", victim->ns), LOG_STR("for", w->name));
		pod_worker_event(victim, NULL, EVENT_WARNING, PREEMPTED, "%s", message);
		err_free(pods_end(w->pods, victim->uid, PREEMPTED, message, true, -1));
	}
	return true;
}

static bool is_running_victim(const struct pod_record *r)
{
	if (r->fail_reason == NULL || strcmp(r->fail_reason, PREEMPTED) != 0)
		return false;
	for (size_t i = 0; i < r->count; i++)
		if (r->containers[i].phase != CONTAINER_NONE &&
		    r->containers[i].phase != CONTAINER_EXITED)
			return true;
	return false;
}

/* Derived from the records of the victims, so that it holds after a restart of the agent too. */
bool pod_worker_awaits_victims(const struct pod_worker *w)
{
	if (w->record.start_ms != 0 || pod_is_deleted(&w->record) ||
	    !admit_is_critical(&w->tree->pod))
		return false;
	MAP_FOR(const struct pod_worker, entry, &w->pods->workers)
		if (is_running_victim(&entry->record))
			return true;
	return false;
}

/* After a start, the list of pods may arrive before the Node. */
static bool fits_without_node(struct pod_worker *w, struct arena *a,
			      const struct value *const *others, size_t count,
			      struct admit_refusal *ret)
{
	const struct pods_allocatable *has = &w->pods->config.allocatable;

	return w->is_static || has->pods == 0 ||
	       pod_admit_again(a, &w->tree->pod, has, others, count, ret);
}

static void admit_pod(struct pods *p, struct pod_worker *w)
{
	struct admit_refusal refusal = { 0 };
	scoped_arena a = { 0 };
	const struct value **others;
	const struct value *node = p->node.type == VALUE_OBJECT ? &p->node : NULL;
	size_t count;

	if (w->is_test) /* It runs on a full node too, and must preempt no pod. */
		return;
	others = pods_admitted(p, w, &a, &count);
	if (p->refuses)
		refusal =
			(struct admit_refusal){ "NodeShutdown",
						"Pod was rejected as the node is shutting down." };
	else if (confine_admit(&a, w, &refusal) &&
		 pod_admit(&a, &w->tree->pod, node, others, count, &refusal) &&
		 (node != NULL || fits_without_node(w, &a, others, count, &refusal)))
		return;
	if (refusal.shortage_count > 0 && admit_is_critical(&w->tree->pod) &&
	    preempt_for(w, &a, others, count, &refusal))
		return;
	w->record.failure = POD_FAILURE_REJECTED;
	w->record.start_ms = pod_worker_now(w);
	record_set(&w->record.fail_reason, refusal.reason);
	record_set(&w->record.fail_message,
		   arena_printf(&a, "Pod was rejected: %s", refusal.message));
	pod_worker_event(w, NULL, EVENT_WARNING, refusal.reason, "%s", refusal.message);
}

static void begin_pod(struct pod_worker *w)
{
	const struct value *pod = &w->tree->pod;
	POD_WORK(w);

	sm_move(&w->sm, WORKER_MANAGING);
	/* The pod may have run here before the node lost its disk. */
	pod_record_from_status(&w->record, value_get(pod, "status"), pod_worker_now(w));
	if (!pod_is_deleted(&w->record) && !pod_is_finished(pod, &w->record)) {
		pod_record_reinitialize(&w->record);
		admit_pod(w->pods, w);
	}
	pod_worker_changed(w);
}

void pods_add(struct pods *p, struct pod_tree *tree, bool has_remains)
{
	struct pod_worker *w =
		has_remains ? resume_pod(p, tree) : pod_worker_new(p, tree, OBJECT_CURRENT);

	if (has_remains) {
		err_free(pod_worker_save_object(w));
		pod_worker_set_tree(w, tree);
	}
	if (metadata_is_deleting(&tree->pod))
		pod_worker_terminate(w);
	if (pod_worker_is(w, WORKER_ARRIVED) && (p->is_synced || w->is_static))
		begin_pod(w);
}

static void set_successor(struct pod_worker *w, struct pod_tree *tree)
{
	pod_tree_unref(w->successor);
	w->successor = tree != NULL ? pod_tree_ref(tree) : NULL;
}

static struct err *set_pod(struct pods *p, struct bytes stored)
{
	STORED_POD_WORK(stored);
	struct pod_tree *tree = NULL;
	struct pod_worker *w;
	struct err *e;

	if (pod_is_set_aside(p, &work, OBJECT_CURRENT))
		return pods_set_aside(p, stored);
	e = pod_tree_new(stored, &tree);
	if (e != NULL) {
		/* Otherwise it would count as deleted at the end of a list. */
		err_free(pods_set_aside(p, stored));
		return e;
	}
	w = map_get(&p->workers, metadata_uid_bytes(&tree->pod));
	if (w != NULL)
		pod_worker_take_back(w);
	if (w == NULL) {
		pods_add(p, tree, false);
	} else if (w->is_placeholder || pod_object_is(w, OBJECT_DELETED)) {
		/* A deleted pod returns with its uid when a backup is restored. */
		set_successor(w, tree);
		if (pod_worker_is(w, WORKER_RECOVERING))
			pod_worker_detach(w);
	} else if (!pod_worker_is(w, WORKER_DETACHED)) {
		pod_worker_set_tree(w, tree);
	}
	pod_tree_unref(tree);
	return NULL;
}

void agent_pods_set(struct pods *p, struct bytes stored)
{
	scoped_err struct err *e = set_pod(p, stored);

	if (e != NULL)
		log_error("cannot read a pod", LOG_ERR(e));
}

static void remove_worker(struct pod_worker *w)
{
	if (!pod_object_is(w, OBJECT_DELETED))
		sm_move(&w->object, OBJECT_DELETED);
	report_announce_change(w);
	if (pod_worker_is(w, WORKER_DETACHED))
		return;
	if (pod_worker_is(w, WORKER_RECOVERING))
		pod_worker_recover(w);
	if (w->record.stage == POD_STAGE_CLEARED || pod_worker_is(w, WORKER_ARRIVED) ||
	    (pod_worker_is(w, WORKER_PASSIVE) && !w->has_dir))
		pod_worker_detach(w);
	else
		pod_worker_terminate(w);
}

void agent_pods_remove(struct pods *p, const char *uid)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));

	if (w == NULL)
		return;
	set_successor(w, NULL);
	remove_worker(w);
}

void agent_pods_begin_sync(struct pods *p)
{
	p->is_synced = false;
	MAP_FOR(struct pod_worker, w, &p->workers) {
		set_successor(w, NULL);
		if (!w->is_static && pod_object_is(w, OBJECT_CURRENT))
			sm_move(&w->object, OBJECT_RELISTING);
	}
}

static int compare_ages(const void *left, const void *right)
{
	const struct pod_worker *a = *(struct pod_worker *const *)left,
				*b = *(struct pod_worker *const *)right;

	return bytes_cmp(value_bytes(value_path(&a->tree->pod, "metadata.creationTimestamp")),
			 value_bytes(value_path(&b->tree->pod, "metadata.creationTimestamp")));
}

/* A reboot may reduce resources. Running and critical pods are admitted first, then the oldest. */
static void admit_again(struct pods *p)
{
	size_t count = 0, waiting = 0, kept = 0;
	scoped_free struct pod_worker **list = copy_workers(p, &count);
	scoped_arena a = { 0 };
	const struct value **others = arena_alloc(&a, (count + 1) * sizeof(const struct value *));

	for (size_t i = 0; i < count; i++) {
		struct pod_worker *w = list[i];

		if (!counts_for_admission(w) || pod_is_deleted(&w->record))
			continue;
		if (w->needs_admission && !admit_is_critical(&w->tree->pod))
			list[waiting++] = w;
		else
			others[kept++] = &w->tree->pod;
		w->needs_admission = false;
	}
	qsort(list, waiting, sizeof(struct pod_worker *), compare_ages);
	for (size_t i = 0; i < waiting; i++) {
		const struct value *pod = &list[i]->tree->pod;
		struct admit_refusal refusal = { 0 };
		POD_WORK(list[i]);

		if (confine_admit(&a, list[i], &refusal) &&
		    pod_admit_again(&a, pod, &p->config.allocatable, others, kept, &refusal))
			others[kept++] = pod;
		else
			agent_pods_reject(p, list[i]->uid, refusal.reason, refusal.message);
	}
}

void agent_pods_synced(struct pods *p)
{
	size_t count = 0, arrived = 0;
	scoped_free struct pod_worker **list = copy_workers(p, &count);

	p->is_synced = true;
	for (size_t i = 0; i < count; i++) {
		if (!list[i]->is_static && !pod_object_is(list[i], OBJECT_CURRENT))
			remove_worker(list[i]);
		else if (pod_worker_is(list[i], WORKER_ARRIVED))
			list[arrived++] = list[i];
	}
	if (p->config.allocatable.pods > 0)
		admit_again(p);
	qsort(list, arrived, sizeof(struct pod_worker *), compare_ages);
	for (size_t i = 0; i < arrived; i++)
		begin_pod(list[i]);
}

void agent_pods_reconfigure(struct pods *p, const struct config_agent *keys)
{
	const struct config_agent *before = p->config.keys;

	p->config.keys = keys;
	p->config.allocatable.pods = keys->max_pods;
	if (keys->log_check_ms != before->log_check_ms)
		loop_timer_start(&p->log_timer, (uint64_t)keys->log_check_ms);
	confine_reconfigure(p, before);
}

void agent_pods_set_node(struct pods *p, const struct value *node)
{
	arena_reset(&p->node_arena);
	p->node = value_copy_deep(&p->node_arena, node);
	pods_capacity_changed(p);
}

void agent_pods_leave_range(struct pods *p, bool v6, const struct cidr *former)
{
	p->former_ranges[v6] = *former;
	MAP_FOR(struct pod_worker, w, &p->workers)
		pod_worker_tick_soon(w);
}

struct err *agent_pods_evict(struct pods *p, const char *uid, const struct cause *cause,
			     const char *message, bool disruption, int64_t grace_s)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));
	bool ends = w != NULL && !pod_worker_is(w, WORKER_DETACHED) &&
		    !pod_is_finished(&w->tree->pod, &w->record);

	TRY(pods_end(p, uid, "Evicted", message, disruption, grace_s));
	if (ends)
		pod_worker_warn(w, NULL, cause, "Evicted", "%s", message);
	return NULL;
}

/* Reason and message as in kubelet (nodeshutdown_manager.go). */
struct err *agent_pods_end_for_shutdown(struct pods *p, const char *uid, int64_t grace_s)
{
	return pods_end(p, uid, "Terminated",
			"Pod was terminated in response to imminent node shutdown.", true, grace_s);
}

void agent_pods_refuse(struct pods *p, bool refuse)
{
	p->refuses = refuse;
}

void agent_pods_set_mirror(struct pods *p, const char *uid, const char *mirror_uid)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));

	if (w == NULL || pod_worker_is(w, WORKER_DETACHED) || !w->is_static)
		return;
	if (w->mirror_uid != NULL && mirror_uid != NULL && strcmp(w->mirror_uid, mirror_uid) == 0)
		return;
	free(w->mirror_uid);
	w->mirror_uid = mirror_uid == NULL ? NULL : mem_strdup(mirror_uid);
	if (mirror_uid != NULL)
		report_again(w);
}

void agent_pods_observe_mirror(struct pods *p, const char *uid, const struct value *status)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));

	if (w != NULL && !pod_worker_is(w, WORKER_DETACHED) && w->is_static)
		report_observe(w, status);
}

/* ---- Queries ---- */

size_t agent_pods_count(const struct pods *p)
{
	return p->workers.count;
}

bool agent_pods_has(const struct pods *p, const char *uid)
{
	return map_get(&p->workers, BYTES_STR(uid)) != NULL;
}

/* Network namespace for port-forward: "" = the node's, NULL unless the pod's sandbox is ready. */
static const char *find_netns(struct pod_worker *w, struct arena *a)
{
	if (w->record.sandbox != SANDBOX_READY)
		return NULL;
	return value_true(value_path(&w->tree->pod, "spec.hostNetwork"))
		       ? ""
		       : arena_printf(a, "%s/sandbox/net", pod_dir(a, w));
}

/* Before an instance has started, kubelet shows the log of the previous one
 * (validateContainerLogStatus). */
static const char *find_log(struct pod_worker *w, const struct pod_container *c, struct arena *a)
{
	bool to_start = c->id[0] == '\0' || (c->started_ms == 0 && !c->end.exists);
	int instance = to_start ? c->restart_count - 1 : c->restart_count;

	return instance >= 0 ? pod_log_path(a, w, c->name, instance) : "";
}

static const char *find_layer(struct pod_worker *w, const struct pod_container *c, struct arena *a)
{
	if (runtime_is_cri(w->pods->config.runtime))
		return arena_printf(a, "%s/layer/.", pod_bundle(a, w, c->name, c->restart_count));
	return arena_printf(a, "%s/images/c/%s/upper", w->pods->config.dir, c->id);
}

static void fill_view(struct pod_worker *w, const struct pod_container *c, struct arena *a,
		      struct pod_container_view *ret)
{
	bool any = c->id[0] != '\0';
	int previous = pod_end_is_last_state(c) ? c->restart_count : c->restart_count - 1;
	const struct container_run *run = pod_worker_run(w, c);

	*ret = (struct pod_container_view){
		.pod_ns = w->ns,
		.pod_name = w->name,
		.pod_uid = w->uid,
		.name = c->name,
		.id = c->id,
		.image = c->image != NULL ? c->image : "",
		.bundle = pod_bundle(a, w, c->name, c->restart_count),
		.layer = find_layer(w, c, a),
		.log_path = find_log(w, c, a),
		.previous_log_path = previous >= 0 ? pod_log_path(a, w, c->name, previous) : "",
		.waiting_reason = pod_waiting_reason(&w->tree->pod, c),
		.cgroup = any ? arena_printf(a, "%s/%s", pod_cgroup(a, w), c->id) : "",
		.netns = find_netns(w, a),
		.started_ms = c->started_ms,
		.running = (c->phase == CONTAINER_RUNNING || c->phase == CONTAINER_STOPPING ||
			    c->phase == CONTAINER_STARTING) &&
			   c->started_ms != 0,
		.tty = value_true(value_get(c->spec, "tty")),
		.stdin_open = value_true(value_get(c->spec, "stdin")),
		.stdin_once = value_true(value_get(c->spec, "stdinOnce")),
		.restart_count = c->restart_count,
		.exited = c->phase == CONTAINER_EXITED,
	};
	for (int kind = 0; run != NULL && kind < PROBE_KINDS; kind++)
		ret->probes[kind] = run->probes[kind].counts;
}
_Static_assert(PROBE_KINDS == POD_PROBE_KINDS, "one count for each kind of probe");

void agent_pods_each(struct pods *p, void (*fn)(void *data, const struct pod_container_view *view),
		     void *data)
{
	size_t count = 0;
	scoped_free struct pod_worker **list = copy_workers(p, &count);

	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < list[i]->record.count && pod_worker_is_listed(list[i]);
		     k++) {
			scoped_arena a = { 0 };
			struct pod_container_view view;
			POD_WORK(list[i]);

			arena_init(&a, 0);
			fill_view(list[i], &list[i]->record.containers[k], &a, &view);
			fn(data, &view);
		}
}

void agent_pods_each_pod(struct pods *p,
			 void (*fn)(void *data, const struct value *pod, const struct value *status,
				    const char *cgroup),
			 void *data)
{
	size_t count = 0;
	scoped_free struct pod_worker **list = copy_workers(p, &count);

	for (size_t i = 0; i < count; i++) {
		scoped_arena a = { 0 };
		POD_WORK(list[i]);

		if (pod_worker_is_listed(list[i]))
			fn(data, &list[i]->tree->pod, report_status(list[i]),
			   pod_cgroup(&a, list[i]));
	}
}

/* Among pods of the same name prefers the one that still exists in the cluster; the other was
 * force-deleted and is terminating. */
static struct pod_worker *find_pod(struct pods *p, const char *ns, const char *name,
				   const char *uid)
{
	struct pod_worker *found = NULL;

	if (uid != NULL && uid[0] != '\0')
		return map_get(&p->workers, BYTES_STR(uid));
	MAP_FOR(struct pod_worker, w, &p->workers) {
		if (!pod_worker_is(w, WORKER_DETACHED) && strcmp(w->ns, ns) == 0 &&
		    strcmp(w->name, name) == 0 &&
		    (found == NULL || pod_object_is(found, OBJECT_DELETED)))
			found = w;
	}
	return found;
}

const char *agent_pods_uid(struct pods *p, const char *ns, const char *name)
{
	const struct pod_worker *w = find_pod(p, ns, name, NULL);

	return w != NULL ? w->uid : NULL;
}

struct err *agent_pods_find(struct pods *p, const char *ns, const char *name, const char *uid,
			    const char *container, struct pod_container_view *ret)
{
	struct pod_worker *w = find_pod(p, ns, name, uid);
	const struct pod_container *found = NULL;
	scoped_arena a = { 0 };

	if (w == NULL)
		return err_new(ERR_NOT_FOUND, "pod \"%s\" does not exist", name);
	if (container == NULL || container[0] == '\0')
		container = value_cstr(
			&a, metadata_annotation(&w->tree->pod,
						"kubectl.kubernetes.io/default-container"));
	for (size_t i = 0; i < w->record.count; i++) {
		const struct pod_container *c = &w->record.containers[i];

		if (container[0] != '\0' ? strcmp(c->name, container) == 0
					 : c->kind == CONTAINER_APP && found == NULL)
			found = c;
	}
	if (found == NULL)
		return err_new(ERR_BAD_REQUEST, "container \"%s\" in pod \"%s\" is not available",
			       container, name);
	arena_reset(&p->view_arena);
	fill_view(w, found, &p->view_arena, ret);
	return NULL;
}
