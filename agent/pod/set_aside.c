/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: pods that have crashed the agent, or cannot be decoded (docs/internals/base/crashes.md).
 *
 * Of such a pod only the metadata is used. A placeholder (recover.c) stands for it, so its containers,
 * volumes and address stay as they are, and are cleaned up when it is deleted. If only a change of the
 * pod is fatal, its worker keeps the version from before that change.
 */
#define LOG_COMPONENT "pods"
#include "agent/pod/pod_fencer.h"
#include "agent/pod/pods_impl.h"
#include "api/client/crashed_objects.h"
#include "api/machinery/metadata.h"
#include "base/crash/journal.h"
#include "base/log.h"
#include "base/metrics.h"

#define CHECK_MS    10000
#define MESSAGE_MAX 1000

METRIC_WITH(set_aside_count, .name = "tripod_pods_set_aside",
	    .help = "Pods that this agent skips after crashes", .type = METRIC_GAUGE_TYPE);

/* The subject is a struct bytes. Pods are stored as protobuf, so nothing is allocated. */
void pod_work_describe(const struct work *w, struct work_name *ret)
{
	const struct bytes *stored = w->subject;
	scoped_arena unused = { 0 };
	struct metadata meta;

	err_free(metadata_read(&unused, *stored, &meta));
	WORK_TEXT_SET(ret->resource, "pods");
	if (meta.ns.len > 0)
		memcpy(ret->ns, meta.ns.data, min(meta.ns.len, sizeof(ret->ns) - 1));
	if (meta.name.len > 0)
		memcpy(ret->name, meta.name.data, min(meta.name.len, sizeof(ret->name) - 1));
	ret->family = object_family(*stored);
}

void pod_worker_describe(const struct work_owner *owner, struct work_name *ret)
{
	const struct pod_worker *w = container_of(owner, struct pod_worker, owner);

	work_name_set_object(ret, "", "pods", w->ns, w->name[0] != '\0' ? w->name : w->uid);
	ret->family = w->family;
}

/* ---- the verdict ---- */

bool pod_is_set_aside(struct pods *p, const struct work *work, enum object_state origin)
{
	const struct bytes *stored = work->subject;
	struct work_name pod;
	size_t count;

	(void)crash_journal_list(&count);
	if (count == 0)
		return false;
	work_describe(work, &pod);
	crashed_objects_observe(&(struct object_work){ "", "pods", pod.ns, pod.name, *stored },
				origin != OBJECT_SAVED, loop_wall_ms(p->config.loop));
	return work_is_set_aside(work);
}

bool pod_removal_is_set_aside(struct pod_worker *w)
{
	POD_WORK(w);

	crashed_objects_judge(pod_worker_now(w));
	if (!work_is_set_aside(&work))
		return false;
	loop_timer_start(&w->wake, CHECK_MS);
	return true;
}

/* A pod without a worker no longer keeps its siblings set aside. */
static void observe_absent_pods(struct pods *p)
{
	size_t count;
	struct crash *crashes = crash_journal_list(&count);

	for (size_t i = 0; i < count && p->is_synced; i++) {
		if (strcmp(crashes[i].record.work.resource, "pods") == 0 &&
		    agent_pods_uid(p, crashes[i].record.work.ns, crashes[i].record.work.name) ==
			    NULL)
			crashes[i].fingerprint = FINGERPRINT_ABSENT;
	}
}

/* ---- workers ---- */

/* NULL: the pod is not set aside. */
static const char *explain_worker(struct arena *a, const struct pod_worker *w)
{
	const struct work work = { ACTOR_AGENT, work_owner_describe, &w->owner };
	size_t count;
	const struct set_aside *items = set_aside_copy(a, &count);
	struct work_name name;

	work_describe(&work, &name);
	for (size_t i = 0; i < count; i++) {
		if (work_name_covers(&items[i].name, items[i].extent, &name))
			return set_aside_text(a, &items[i]);
	}
	return NULL;
}

const char *agent_pods_set_aside(struct pods *p, struct arena *a)
{
	scoped_buf message = { 0 };
	size_t count;
	const struct set_aside *items = set_aside_copy(a, &count);

	for (size_t i = 0; i < count && message.len < MESSAGE_MAX; i++)
		if (strcmp(items[i].name.actor, ACTOR_AGENT) != 0 &&
		    items[i].until_ms > loop_wall_ms(p->config.loop))
			buf_printf(&message, "%s%s", message.len > 0 ? "; " : "",
				   set_aside_text(a, &items[i]));
	MAP_FOR(const struct pod_worker, w, &p->workers) {
		const char *text = w->set_aside == NULL ? NULL : explain_worker(a, w);

		if (text != NULL && message.len < MESSAGE_MAX)
			buf_printf(&message, "%s%s", message.len > 0 ? "; " : "", text);
	}
	return message.len > 0 ? arena_text(a, buf_bytes(&message)) : NULL;
}

void pod_worker_take_back(struct pod_worker *w)
{
	struct pods *p = w->pods;

	if (w->set_aside == NULL)
		return;
	blob_unref(w->set_aside);
	w->set_aside = NULL;
	if (!p->closing.has_begun)
		loop_timer_start(&p->set_aside_timer, 0);
}

void pods_check_set_aside(struct loop_timer *timer)
{
	struct pods *p = container_of(timer, struct pods, set_aside_timer);
	scoped_arena a = { 0 };
	struct blob **due = arena_alloc(&a, p->workers.count * sizeof(struct blob *));
	size_t count = 0, due_count = 0;

	observe_absent_pods(p);
	crashed_objects_judge(loop_wall_ms(p->config.loop));
	MAP_FOR(struct pod_worker, w, &p->workers) {
		if (w->set_aside == NULL)
			continue;
		count++;
		if (pod_object_is(w, OBJECT_CURRENT) && explain_worker(&a, w) == NULL)
			due[due_count++] = blob_ref(w->set_aside);
	}
	metric_set(&set_aside_count, (int64_t)count);
	if (count > 0)
		loop_timer_start(timer, CHECK_MS);
	for (size_t i = 0; i < due_count; i++) {
		agent_pods_set(p, blob_bytes(due[i]));
		blob_unref(due[i]);
	}
	if (p->config.on_set_aside != NULL)
		p->config.on_set_aside(p->config.data);
}

static void report_worker(struct pod_worker *w)
{
	const struct event_about about = { "v1", "Pod", w->ns, w->name, w->uid };
	scoped_arena a = { 0 };
	const char *text = explain_worker(&a, w);

	if (text == NULL)
		return;
	log_error("skipping a pod", LOG_STR("pod", w->name), LOG_STR("why", text));
	events_emit(w->pods->events, &about, EVENT_WARNING, EVENT_SET_ASIDE, text);
	loop_timer_start(&w->pods->set_aside_timer, 0);
}

static struct err *find_or_add_worker(struct pods *p, const struct metadata *meta,
				      struct pod_worker **ret)
{
	scoped_free char *uid = mem_text(meta->uid);
	struct pod_worker *w = map_get(&p->workers, meta->uid);

	if (w == NULL) {
		TRY(pod_placeholder_new(p, uid, &w));
		w->has_no_remains = true;
	}
	/* A placeholder knows the name of its pod only if it has found logs. */
	if (w->name[0] == '\0' && pod_worker_is(w, WORKER_RECOVERING)) {
		free(w->ns);
		free(w->name);
		w->ns = mem_text(meta->ns);
		w->name = mem_text(meta->name);
	}
	*ret = w;
	return NULL;
}

struct err *pods_set_aside(struct pods *p, struct bytes stored)
{
	scoped_arena a = { 0 };
	struct pod_worker *w = NULL;
	struct metadata meta;

	TRY(metadata_read(&a, stored, &meta));
	TRY(find_or_add_worker(p, &meta, &w));
	if (pod_worker_is(w, WORKER_DETACHED) || pod_object_is(w, OBJECT_DELETED))
		return NULL;
	w->family = object_family(stored);
	if (w->set_aside == NULL)
		report_worker(w);
	blob_unref(w->set_aside);
	w->set_aside = blob_new(stored.data, stored.len);
	if (!pod_object_is(w, OBJECT_CURRENT))
		sm_move(&w->object, OBJECT_CURRENT);
	if (pod_worker_is(w, WORKER_RECOVERING)) {
		loop_timer_stop(&w->wake);
		if (meta.deleting)
			pod_worker_recover(w);
	}
	if (meta.deleting)
		pod_worker_terminate(w);
	else if (p->config.fencer != NULL)
		p->config.fencer->ops->keep(p->config.fencer, arena_text(&a, meta.ns),
					    arena_text(&a, meta.name), w->uid);
	return NULL;
}
