/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: saves the claims of a pod as of one moment. [fields: unchecked]
 *
 *   first passes -> freeze -> block snapshots, clones, frozen passes -> thaw -> read snapshots and clones
 *
 * Pods are frozen, never file systems, since only that has a time limit. If it runs out, block snapshots
 * are still consistent, as after a power cut. Clones give way to frozen passes, and those to their first
 * passes. If a block snapshot overflows, all claims are saved again without snapshots.
 */
#include <poll.h>

#include "api/machinery/tripod/volume_tasks.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "workers/volume_task/source.h"

#define SNAPSHOT_FREEZE_MS 1000
#define CLOCK_TICK_MS      10 /* The longest step of the kernel's clock for files. */

struct moment {
	struct task *task;
	struct task_source *sources;
	size_t count;
	int freeze_ms;                                     /* 0: no claim asks for a freeze. */
	struct block_snapshot snapshots[VOLUME_GROUP_MAX]; /* In the order of their sources. */
	size_t snapshot_count;
	struct restic_summary frozen[VOLUME_GROUP_MAX]; /* For each source. */
	const char *no_snapshots; /* Why none can be used; NULL: no attempt has failed. */
	struct err *lapse;        /* Why the work with frozen pods does not count; NULL: it does. */
	bool has_lost_snapshot;
};

#define SOURCE_FOR(s, m)                                                                           \
	for (struct task_source *s = (m)->sources; (s) < (m)->sources + (m)->count; (s)++)

void source_warn(struct task_source *s, struct err *e)
{
	const char *before = value_get_cstr(s->a, s->answer, "message");

	if (e != NULL)
		value_set_str(s->a, s->answer, "message",
			      arena_printf(s->a, "%s%s%s", before, before[0] != '\0' ? "; " : "",
					   e->message));
	err_free(e);
}

static enum source_method choose_method(const struct moment *m, const struct task_source *s)
{
	if (value_count(m->task->users) == 0)
		return SOURCE_UNUSED;
	if (m->no_snapshots == NULL &&
	    block_snapshot_is_possible(task_volume_path(s->a, &s->volume)))
		return SOURCE_SNAPSHOT;
	if (m->freeze_ms <= 0)
		return SOURCE_LIVE;
	return s->clone.fd > 0 ? SOURCE_CLONE : SOURCE_FROZEN;
}

static bool uses_method(const struct moment *m, enum source_method method)
{
	SOURCE_FOR(s, m)
		if (s->method == method)
			return true;
	return false;
}

static void note_time(struct task *t)
{
	value_set(t->a, &t->answer, "timeMs", value_int(system_wall_ms()));
}

/* ---- before the moment ---- */

static struct err *run_first_pass(struct task_source *s)
{
	const struct restic_pass pass = { .parent = source_find_parent(s, s->method != SOURCE_LIVE),
					  .tag = s->method == SOURCE_UNUSED ? s->tag : NULL,
					  .is_live = true };

	s->first_pass_s = system_wall_s();
	/* The next write to a mapped page now changes the times of its file. */
	TRY(task_volume_sync(&s->volume));
	return restic_save(&s->restic, &s->volume, pass, &s->saved);
}

static struct err *run_first_passes(struct moment *m)
{
	SOURCE_FOR(s, m) {
		s->method = choose_method(m, s);
		if (s->method != SOURCE_SNAPSHOT && s->method != SOURCE_CLONE &&
		    s->saved.id == NULL)
			TRY(run_first_pass(s));
	}
	return NULL;
}

static struct err *prepare_snapshots(struct moment *m)
{
	SOURCE_FOR(s, m) {
		if (s->method != SOURCE_SNAPSHOT)
			continue;
		TRY(block_snapshot_prepare(s->a, task_volume_path(s->a, &s->volume),
					   m->task->places, &m->snapshots[m->snapshot_count]));
		m->snapshot_count++;
	}
	return NULL;
}

static void close_snapshots(struct moment *m)
{
	for (size_t i = 0; i < m->snapshot_count; i++)
		fd_cleanup(&m->snapshots[i].fd);
	m->snapshot_count = 0;
}

static void give_up_snapshots(struct moment *m, const struct err *e)
{
	close_snapshots(m);
	m->no_snapshots = arena_strdup(m->task->a, e->message);
	SOURCE_FOR(s, m)
		if (s->method == SOURCE_SNAPSHOT && choose_method(m, s) == SOURCE_LIVE)
			source_warn(s, err_new(e->code, "the backup is not consistent: %s",
					       m->no_snapshots));
}

/* A node without space for snapshots still saves its volumes, like those of other classes. */
static struct err *prepare_sources(struct moment *m)
{
	scoped_err struct err *e = NULL;

	TRY(run_first_passes(m));
	e = prepare_snapshots(m);
	if (e == NULL)
		return NULL;
	give_up_snapshots(m, e);
	return run_first_passes(m);
}

/* ---- the moment ---- */

static struct err *sync_volumes(const struct moment *m)
{
	SOURCE_FOR(s, m)
		if (s->method != SOURCE_LIVE)
			TRY(task_volume_sync(&s->volume));
	return NULL;
}

static struct err *take_snapshots(struct moment *m)
{
	note_time(m->task);
	return m->snapshot_count > 0 ? block_snapshots_take(m->snapshots, m->snapshot_count) : NULL;
}

static struct err *capture_files(struct moment *m, uint64_t deadline_ms)
{
	SOURCE_FOR(s, m) {
		if (s->method == SOURCE_CLONE)
			TRY(source_take_clone(s, deadline_ms));
		else if (s->method == SOURCE_FROZEN)
			TRY(source_save_changes(s, deadline_ms, &m->frozen[s - m->sources]));
	}
	poll(NULL, 0, CLOCK_TICK_MS); /* The next write must get a later time than the last one. */
	return NULL;
}

static struct err *capture_moment(struct moment *m)
{
	const bool reads_files = uses_method(m, SOURCE_CLONE) || uses_method(m, SOURCE_FROZEN);
	const int limit_ms = reads_files ? m->freeze_ms : SNAPSHOT_FREEZE_MS;
	struct task_freeze freeze;
	struct err *e;

	TRY(sync_volumes(m)); /* Leaves little for the sync during the freeze. */
	m->lapse = task_freeze_begin(m->task, limit_ms, &freeze);
	if (m->lapse != NULL)
		return take_snapshots(m);
	e = sync_volumes(m) ?: take_snapshots(m);
	if (e == NULL)
		m->lapse = capture_files(m, freeze.deadline_ms);
	if (!task_freeze_end(&freeze) || (m->lapse != NULL && m->lapse->code == ERR_TIMEOUT)) {
		err_free(m->lapse);
		m->lapse = err_new(ERR_TIMEOUT, "it took longer than the pods may be frozen");
	}
	return e;
}

static void release_moment(struct moment *m)
{
	close_snapshots(m);
	SOURCE_FOR(s, m)
		source_remove_clone(s);
	err_free(m->lapse);
	m->lapse = NULL;
}

/* ---- after the moment ---- */

/* Unless the pods were frozen throughout, the times in a snapshot do not tell what has changed. */
static struct err *read_snapshot(struct moment *m, struct task_source *s,
				 struct block_snapshot *snapshot)
{
	struct task_volume v = { arena_printf(s->a, "%s/snapshot", s->volume.dir), snapshot->fd,
				 s->volume.is_device };
	const char *point = arena_printf(s->a, "%s/" TASK_VOLUME, v.dir);
	struct restic_pass pass = { 0 };
	struct err *e, *cause;

	if (m->lapse == NULL)
		pass = (struct restic_pass){ source_find_parent(s, true), s->tag };
	e = dir_make(point, 0700);
	if (e == NULL && !v.is_device)
		e = block_snapshot_mount(snapshot, point);
	e = e ?: restic_save(&s->restic, &v, pass, &s->saved);
	cause = block_snapshot_check(snapshot);
	task_volume_close(&v);
	snapshot->fd = -1;
	if (cause == NULL)
		return e;
	err_free(e);
	m->has_lost_snapshot = cause->code == ERR_NO_SPACE;
	return cause;
}

/* Its files have new inodes and times of change, so no parent can tell which are the same. */
static struct err *read_clone(struct task_source *s)
{
	const struct task_volume clone = source_clone_volume(s);

	return restic_save(&s->restic, &clone, (struct restic_pass){ 0 }, &s->saved);
}

static struct err *read_moment(struct moment *m)
{
	struct block_snapshot *snapshot = m->snapshots;

	SOURCE_FOR(s, m) {
		if (s->method == SOURCE_SNAPSHOT) {
			TRY(read_snapshot(m, s, snapshot++));
		} else if (s->method == SOURCE_CLONE) {
			TRY(read_clone(s));
		} else if (s->method == SOURCE_FROZEN && m->lapse == NULL) {
			s->saved = m->frozen[s - m->sources];
		} else if (s->method == SOURCE_FROZEN) {
			s->method = SOURCE_LIVE;
			/* Nobody has asked for the default pause, which a busy volume exceeds. */
			if (!value_true(value_get(m->task->request, "mayLapse")))
				source_warn(s, err_new(m->lapse->code,
						       "the backup is not consistent: %s",
						       m->lapse->message));
		}
	}
	return NULL;
}

static struct err *save_moment(struct moment *m)
{
	struct task *t = m->task;

	note_time(t);
	TRY(prepare_sources(m));
	if (!uses_method(m, SOURCE_SNAPSHOT) && !uses_method(m, SOURCE_CLONE) &&
	    !uses_method(m, SOURCE_FROZEN))
		return NULL;
	TRY(capture_moment(m));
	if (m->lapse != NULL && uses_method(m, SOURCE_CLONE)) {
		release_moment(m);
		TRY(prepare_sources(m));
		TRY(capture_moment(m));
	}
	value_set(t->a, &t->answer, "capturedMs", value_int((int64_t)system_monotonic_ms()));
	return read_moment(m);
}

/* The claims of a pod must share their moment, so nothing of the first attempt counts. */
static struct err *save_without_snapshots(struct moment *m, struct err *cause)
{
	release_moment(m);
	value_remove(&m->task->answer, "capturedMs");
	give_up_snapshots(m, cause);
	err_free(cause);
	SOURCE_FOR(s, m)
		s->saved = (struct restic_summary){ 0 };
	return save_moment(m);
}

struct err *sources_save(struct task *t, struct task_source *all, size_t count)
{
	struct moment m = { t, all, count, (int)value_integer(value_get(t->request, "freezeMs")) };
	struct err *e;

	ASSERT(count <= VOLUME_GROUP_MAX);
	e = save_moment(&m);
	if (m.has_lost_snapshot)
		e = save_without_snapshots(&m, e);
	release_moment(&m);
	return e;
}
