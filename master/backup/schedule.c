/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the loop samples the store's revision once a second and starts rounds. Four tasks have a
 * thread each, so that the target never delays the local files, and a full backup never delays changes:
 *
 *                 to disk     to the target: a bucket, a directory or a node
 *   changes       recording   following
 *   full backups  writing     copying      their threads end when they are idle
 *
 * A job owns its struct while it runs. No thread is watched or takes a lock of the store: a
 * failure becomes a text in the report, and the next round tries again.
 */
#define LOG_COMPONENT "backup"
#include "master/backup/schedule.h"

#include <semaphore.h>
#include <stdio.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/storage_keys.h"
#include "api/server/hold.h"
#include "api/server/prefix_watch.h"
#include "api/server/state/backup_report.h"
#include "base/array.h"
#include "base/log.h"
#include "base/progress.h"
#include "base/os/system_clock.h"
#include "master/backup/placement.h"
#include "master/backup/recorder.h"
#include "master/backup/target.h"
#include "master/backup/upload_step.h"
#include "master/backup/uploader.h"
#include "store/deferral.h"

#define ROUND_MS 20000
/* Samples are taken just before each whole second, which is what users give as a time. */
#define SAMPLE_LEAD_MS 20
#define SAMPLES_MAX    1024
#define LAG_MAX        1000 /* Log entries that are committed but not applied. */
#define LAST_ROUND_MS  2000
/* Copies to a node fail for so long, which is more than most reboots take, before another one is chosen. */
#define REPLACE_MS     120000
#define HELP_MS        300000 /* And for so long before that is a finding. */
#define LEAVE_RETRY_MS 600000

static const char stored_key[] = KEYS_SECRETS "kube-system/" BACKUP_SECRET;

struct task {
	struct worker *worker; /* NULL: it has no thread now. */
	struct loop_job job;
	bool busy;
	struct store_kv *secret; /* A reference while the job runs. */
	struct err *error;
	char problem[256]; /* Of the last job; the loop's. */
};

struct upload_task {
	struct task task;
	struct backup_schedule *schedule;
	struct uploader uploader;
	struct upload_order order;
	int64_t saved_ms; /* The time that order.head restores. */
};

/* How the copies to nodes fare; the loop's. */
struct node_copies {
	struct upload_node node;
	uint64_t chosen_ms;
	uint64_t failing_ms; /* Since when, also on earlier nodes; 0: they work. */
	bool was_full, is_full;
	bool lacks_room;   /* No node has any, and no other master has backups. */
	uint64_t leave_ms; /* The earliest time to clear a former node. */
	char cleared[UPLOAD_NODE_NAME_BYTES];
};

struct backup_schedule {
	struct store *store;
	struct loop *loop;
	const struct config *config;
	enum { SCHEDULE_OFF, SCHEDULE_ON, SCHEDULE_STOPPING } state;
	struct store_kv *secret; /* A reference; NULL = there is none. */
	struct prefix_watch watch;
	struct loop_post start, stop;
	struct loop_timer timer;
	uint64_t round_ms; /* When the next round is due. */
	struct backup_sample *samples;
	size_t sample_count, sample_cap;
	int64_t sampled_ms;       /* The time of the last sample; 0: none since the start. */
	int64_t request_revision; /* Of the store when report.request was taken up. */
	struct store_idle_periods idle_periods; /* As of the last sample. */
	struct backup_report report;
	_Atomic uint64_t deadline_ms;
	sem_t stopped;

	struct task recording;
	struct recorder recorder;
	struct recorder_round round;
	enum hold hold; /* In that round: the targets may still be those of the original cluster. */
	struct placement placement;
	struct placement_round placing;
	/* CHOSEN: the bucket or directory of the settings. */
	enum { TO_NOWHERE, TO_DISK, TO_DISK_AND_CHOSEN, TO_DISK_AND_NODE } destination;
	char directory[sizeof(((struct backup_report *)0)->directory)]; /* Of that round, or "". */
	struct recorded {
		struct backup_file head;
		int64_t full_revision, request;
	} recorded;               /* The current series after the last round; the loop's. */
	struct recorded complete; /* The last such series that has needed no further copy. */

	struct task writing;
	struct series_full *full; /* The recorder's, while it is written. */
	enum { FULL_NONE, FULL_WRITING, FULL_WRITTEN, FULL_ENDING } full_state;

	struct upload_task following, copying;
	struct backup_file copied; /* The last series that the target has got. */
	enum upload_stage stage;   /* Of `copied`. */
	struct node_copies copies;
};

/* ---- on the workers ---- */

static struct err *read_settings(const struct backup_schedule *s, const struct store_kv *stored,
				 struct arena *a, struct backup_settings *ret)
{
	struct value secret;
	struct type type;

	TRY(codec_storage_read(a, store_kv_value(stored), &type, &secret));
	return backup_settings_unseal(a, s->config->pki, &secret, ret);
}

static struct err *record_round(struct backup_schedule *s, const struct store_kv *secret)
{
	struct recorder_round round = s->round;
	struct backup_settings settings;
	scoped_arena a = { 0 };
	struct err *e = NULL;

	s->destination = max(s->destination, TO_DISK); /* Unreadable settings are a problem. */
	TRY(read_settings(s, secret, &a, &settings));
	TRY(recovery_key_save(s->config->pki, &settings.key));
	if (s->hold == HOLD_RESTORE)
		settings.s3 = NULL;
	if (s->hold != HOLD_NONE) /* It calls no node. */
		settings.directory = NULL;
	snprintf(s->directory, sizeof(s->directory), "%s",
		 settings.directory != NULL ? backup_directory_describe(&a, settings.directory)
					    : "");
	if (s->hold == HOLD_NONE && !settings.off && !round.last)
		e = placement_update(&s->placement, &settings, &s->placing);
	if (settings.off)
		s->destination = TO_NOWHERE;
	else if (settings.s3 != NULL || settings.directory != NULL)
		s->destination = TO_DISK_AND_CHOSEN;
	else
		s->destination = s->placement.current.created != 0 ? TO_DISK_AND_NODE : TO_DISK;
	round.has_target = s->destination > TO_DISK;
	round.settings = &settings;
	round.settings_revision = secret->mod_revision;
	round.backlog = round.last ? NULL : store_backlog_fetch(s->store);
	round.last |= settings.off;
	e = err_keep_first(recorder_run(&s->recorder, &round), e);
	s->round.used = round.used;
	s->round.full_written = round.full_written;
	return e;
}

static struct err *upload_round(struct upload_task *u, const struct store_kv *secret)
{
	struct backup_settings settings;
	scoped_arena a = { 0 };

	TRY(read_settings(u->schedule, secret, &a, &settings));
	return err_wrap(uploader_run(&u->uploader, &settings, &u->order), "cannot copy to %s",
			u->order.node.created != 0 ? u->order.node.name
			: settings.directory != NULL
				? backup_directory_describe(&a, settings.directory)
				: "S3");
}

static void run_recording(struct loop_job *job)
{
	struct backup_schedule *s = container_of(job, struct backup_schedule, recording.job);

	progress_unwatched_begin();
	s->recording.error = record_round(s, s->recording.secret);
	progress_unwatched_end();
}

static void run_writing(struct loop_job *job)
{
	progress_unwatched_begin();
	series_full_write(container_of(job, struct backup_schedule, writing.job)->full);
	progress_unwatched_end();
}

static void run_uploading(struct loop_job *job)
{
	struct upload_task *u = container_of(job, struct upload_task, task.job);

	progress_unwatched_begin();
	u->task.error = upload_round(u, u->task.secret);
	progress_unwatched_end();
}

/* ---- on the loop ---- */

static const char *find_upload_problem(const struct backup_schedule *s)
{
	return s->following.task.problem[0] != '\0' ? s->following.task.problem
						    : s->copying.task.problem;
}

static void report_node(struct backup_schedule *s)
{
	const struct node_copies *c = &s->copies;
	const char *problem = c->node.created != 0 ? find_upload_problem(s) : "";
	struct backup_report *r = &s->report;

	if (c->lacks_room)
		problem =
			"the backups lie only on this master: each node lacks room for them, or is "
			"behind NAT; make room, or configure S3";
	snprintf(r->node, sizeof(r->node), "%s", c->node.name);
	snprintf(r->node_address, sizeof(r->node_address), "%s", c->node.address);
	snprintf(r->node_problem, sizeof(r->node_problem), "%s", problem);
	r->node_needs_help =
		problem[0] != '\0' &&
		(c->lacks_room || c->is_full ||
		 (c->failing_ms != 0 && loop_now_ms(s->loop) >= c->failing_ms + HELP_MS));
}

/* A full backup counts when the target has it. Nobody has asked for a node, so a failing one delays none. */
static void publish_report(struct backup_schedule *s)
{
	struct backup_report *r = &s->report;
	const char *problem = s->recording.problem;
	const struct recorded *counted;

	report_node(s);
	if (problem[0] == '\0' && s->copies.node.created == 0)
		problem = find_upload_problem(s);
	if (backup_is_same_series(&s->copied, &s->recorded.head) ||
	    (!r->has_s3 && s->copies.node.created == 0))
		s->complete = s->recorded;
	counted = r->node_problem[0] != '\0' ? &s->recorded : &s->complete;
	r->full_revision = counted->full_revision;
	r->full_request = counted->request;
	r->on = s->state == SCHEDULE_ON;
	snprintf(r->problem, sizeof(r->problem), "%s", problem);
	backup_report_set(r);
}

static void check_stopped(struct backup_schedule *s)
{
	if (!s->recording.busy && !s->writing.busy && !s->following.task.busy &&
	    !s->copying.task.busy)
		sem_post(&s->stopped);
}

static void begin_task(struct backup_schedule *s, struct task *t, const char *thread,
		       void (*work)(struct loop_job *), void (*done)(struct loop_job *))
{
	if (t->worker == NULL)
		t->worker = worker_new(s->loop, thread);
	t->busy = true;
	t->secret = s->secret != NULL ? store_kv_ref(s->secret) : NULL;
	worker_submit(t->worker, &t->job, work, done);
}

/* `warning` counts if there is no error. False: the result is out of date, and `s` may be freed. */
static bool end_task(struct backup_schedule *s, struct task *t, const char *warning)
{
	bool current = s->state == SCHEDULE_ON && t->secret == s->secret;
	const char *problem = t->error != NULL ? t->error->message : warning;

	if (current && strncmp(t->problem, problem, sizeof(t->problem) - 1) != 0) {
		if (problem[0] != '\0')
			log_warn("backups have a problem", LOG_STR("err", problem));
		else
			log_info("a problem of backups is gone", LOG_STR("was", t->problem));
		snprintf(t->problem, sizeof(t->problem), "%s", problem);
	}
	err_free(t->error);
	store_kv_unref(t->secret);
	t->secret = NULL;
	t->busy = false;
	if (s->state == SCHEDULE_STOPPING)
		check_stopped(s);
	else if (!current)
		s->round_ms = 0;
	return current;
}

static void end_idle_thread(struct task *t)
{
	if (t->worker == NULL || t->busy)
		return;
	worker_free(t->worker);
	t->worker = NULL;
}

static void hurry_round(struct backup_schedule *s)
{
	s->round_ms = 0;
	loop_timer_start(&s->timer, 0);
}

static void on_written(struct loop_job *job)
{
	struct backup_schedule *s = container_of(job, struct backup_schedule, writing.job);

	s->full_state = FULL_WRITTEN;
	if (end_task(s, &s->writing, ""))
		hurry_round(s);
}

/* As end_task. The result of a node that was replaced meanwhile does not count. */
static bool end_upload(struct backup_schedule *s, struct upload_task *u)
{
	const bool is_current = u->order.node.created == s->copies.node.created;
	const bool failed = u->task.error != NULL,
		   is_full = failed && u->task.error->code == ERR_NO_SPACE;
	struct node_copies *c = &s->copies;

	if (!is_current) {
		err_free(u->task.error);
		u->task.error = NULL;
	}
	if (!end_task(s, &u->task, ""))
		return false;
	if (!is_current) {
		hurry_round(s);
	} else if (failed && c->node.created != 0) {
		c->failing_ms = c->failing_ms ?: loop_now_ms(s->loop);
		c->is_full = is_full;
		c->was_full |= is_full;
	} else if (u->order.reached && find_upload_problem(s)[0] == '\0') {
		c->failing_ms = 0;
	}
	return is_current;
}

static int64_t *find_copy_time(struct backup_schedule *s, const struct upload_task *u)
{
	return u->order.node.created != 0 ? &s->report.node_ms : &s->report.s3_ms;
}

/* The backups are safe elsewhere, so a failure is no problem of theirs. */
static void on_left(struct loop_job *job)
{
	struct backup_schedule *s = container_of(job, struct backup_schedule, copying.task.job);
	struct upload_task *u = &s->copying;

	if (u->task.error != NULL)
		log_warn("earlier copies of backups stay on a node", LOG_ERR(u->task.error));
	if (u->order.reached)
		strcpy(s->copies.cleared, u->order.node.name);
	else
		s->copies.leave_ms = loop_now_ms(s->loop) + LEAVE_RETRY_MS;
	err_free(u->task.error);
	u->task.error = NULL;
	end_task(s, &u->task, "");
}

static void on_followed(struct loop_job *job)
{
	struct backup_schedule *s = container_of(job, struct backup_schedule, following.task.job);
	struct upload_task *u = &s->following;

	if (!end_upload(s, u))
		return;
	if (u->order.reached) {
		*find_copy_time(s, u) = u->saved_ms;
		if (s->report.local_ms > u->saved_ms + ROUND_MS / 2 &&
		    s->recording.problem[0] == '\0')
			hurry_round(s); /* It was busy after the last one. */
	} else if (u->task.problem[0] != '\0') {
		/* The target may return without its files. */
		s->stage = UPLOAD_STAGE_SERIES;
	} else if (backup_is_same_series(&u->order.head, &s->copied)) {
		s->copied = (struct backup_file){ 0 };
	}
	publish_report(s);
}

static void on_copied(struct loop_job *job)
{
	struct backup_schedule *s = container_of(job, struct backup_schedule, copying.task.job);
	struct upload_task *u = &s->copying;

	if (!end_upload(s, u))
		return;
	if (u->order.reached && u->order.goal == UPLOAD_BACKLOG) {
		s->stage = UPLOAD_STAGE_COMPLETE;
	} else if (u->order.reached) {
		s->copied = u->order.head;
		s->stage = UPLOAD_STAGE_SERIES;
		*find_copy_time(s, u) = max(*find_copy_time(s, u), u->saved_ms);
		hurry_round(s);
	}
	publish_report(s);
}

/* False: it cannot run now. */
static bool plan_upload(struct upload_task *u, enum upload_goal goal, const struct series *of)
{
	const struct backup_schedule *s = u->schedule;
	struct store_status st;

	if (s->destination <= TO_DISK || u->task.busy || of->state != SERIES_OPEN)
		return false;
	u->order = (struct upload_order){ goal, of->head, s->secret->mod_revision };
	if (goal == UPLOAD_LEAVE)
		u->order.node = s->placement.to_clear;
	else if (s->destination == TO_DISK_AND_NODE)
		u->order.node = s->placement.current;
	u->order.host = s->placement.host;
	u->order.is_short_of_room = s->copies.was_full;
	u->saved_ms = of->saved.time_ms;
	if (goal != UPLOAD_BACKLOG && goal != UPLOAD_LEAVE)
		return true;
	_Static_assert(ARRAY_SIZE(st.members) < ARRAY_SIZE(u->order.members), "all ids fit");
	store_status_get(s->store, &st);
	for (size_t i = 0; i < st.member_count; i++)
		u->order.members[i] = st.members[i].id;
	return st.ready;
}

static void begin_uploads(struct backup_schedule *s)
{
	const struct series *current = &s->recorder.current,
			    *oldest = recorder_oldest(&s->recorder);
	const struct upload_plan plan = upload_step((struct upload_view){
		.stage = backup_is_same_series(&s->copied, &current->head) ? s->stage
									   : UPLOAD_STAGE_NOTHING,
		.has_previous = oldest != current,
		.is_outdated = current->settings_revision != s->secret->mod_revision,
		.has_former = s->placement.to_clear.created != 0 && s->copies.cleared[0] == '\0' &&
			      loop_now_ms(s->loop) >= s->copies.leave_ms,
	});

	if (plan.changes && plan_upload(&s->following, UPLOAD_CHANGES, oldest))
		begin_task(s, &s->following.task, "backup-copy", run_uploading, on_followed);
	if ((plan.series || plan.backlog) &&
	    plan_upload(&s->copying, plan.backlog ? UPLOAD_BACKLOG : UPLOAD_SERIES, current))
		begin_task(s, &s->copying.task, "backup-copy-all", run_uploading, on_copied);
	if (plan.leave && plan_upload(&s->copying, UPLOAD_LEAVE, current))
		begin_task(s, &s->copying.task, "backup-copy-all", run_uploading, on_left);
}

static void turn_off(struct backup_schedule *s)
{
	if (s->state == SCHEDULE_ON)
		log_warn("backups are off");
	s->state = SCHEDULE_OFF;
	loop_timer_stop(&s->timer);
}

static const char *find_omission(const struct backup_files *f)
{
	for (size_t i = 0; i < BACKUP_GROUPS; i++) {
		if (f->omitted[i][0] != '\0')
			return f->omitted[i];
	}
	return "";
}

/* Also if backups were turned off meanwhile: until it is written, a full backup holds the database. */
static void follow_full(struct backup_schedule *s)
{
	if (s->full_state == FULL_ENDING)
		s->full_state = s->round.full_written ? FULL_WRITTEN : FULL_NONE;
	if (s->full_state != FULL_NONE || s->recorder.full == NULL || s->state == SCHEDULE_STOPPING)
		return;
	s->full = s->recorder.full;
	s->full_state = FULL_WRITING;
	begin_task(s, &s->writing, "backup-full", run_writing, on_written);
}

static void follow_placement(struct backup_schedule *s)
{
	const struct upload_node *node = &s->placement.current;
	struct node_copies *c = &s->copies;

	if (node->created != c->node.created) {
		c->chosen_ms = loop_now_ms(s->loop);
		c->was_full = c->is_full = false;
		s->copied = (struct backup_file){ 0 };
		s->report.node_ms = 0;
		s->following.task.problem[0] = s->copying.task.problem[0] = '\0';
	}
	if (node->created == 0)
		c->failing_ms = 0;
	c->node = *node;
	c->lacks_room = s->placement.lacks_room && s->round.sole;
}

static void on_recorded(struct loop_job *job)
{
	struct backup_schedule *s = container_of(job, struct backup_schedule, recording.job);
	const struct series *current = &s->recorder.current;
	bool failed = s->recording.error != NULL;

	free((void *)s->round.samples);
	s->sample_count -= s->round.used;
	memmove(s->samples, s->samples + s->round.used, s->sample_count * sizeof(*s->samples));
	follow_full(s);
	follow_placement(s);
	if (!end_task(s, &s->recording,
		      current->settings_revision == s->report.settings_revision
			      ? find_omission(&current->files)
			      : ""))
		return;
	if (s->destination == TO_NOWHERE)
		turn_off(s);
	else if (!failed && s->full_state == FULL_NONE &&
		 (current->settings_revision != s->secret->mod_revision ||
		  current->request != s->report.request))
		s->round_ms = 0; /* The database was not far enough yet. */
	s->report.full_ms = current->head.start_ms;
	s->recorded = (struct recorded){ current->head, current->full_revision, current->request };
	s->report.local_ms = current->saved.time_ms;
	s->report.has_s3 = s->destination == TO_DISK_AND_CHOSEN;
	strcpy(s->report.directory, s->directory);
	publish_report(s);
	begin_uploads(s);
}

/*
 * A master that is cut off or behind does not know the revision of this moment. For a requested
 * backup it dates its state just after its last sample, so that the series claims no later time.
 */
static void take_sample(struct backup_schedule *s, const struct store_status *st)
{
	int64_t revision = store_revision(s->store); /* Before the time is read. */

	s->idle_periods = store_idle_periods_get(s->store);
	if (s->idle_periods.lasts)
		revision = min(revision, s->idle_periods.latest.from);
	if (st->ready && st->commit_index <= st->applied_index + LAG_MAX)
		s->sampled_ms = system_wall_ms();
	else if (s->sampled_ms != 0 && s->report.full_request != s->report.request &&
		 s->sample_count == 0 && !st->is_disputed)
		s->sampled_ms += 2; /* The start of a series can be 1 ms after its sample. */
	else
		return;
	s->sample_count = min(s->sample_count, (size_t)SAMPLES_MAX - 1);
	ARRAY_GROW(s->samples, s->sample_count, s->sample_cap);
	s->samples[s->sample_count++] = (struct backup_sample){ s->sampled_ms, revision };
}

static void prepare_placing(struct backup_schedule *s, const struct store_status *st)
{
	struct node_copies *c = &s->copies;

	s->placing = (struct placement_round){
		.status = *st,
		.has_failed = c->failing_ms != 0 &&
			      loop_now_ms(s->loop) >= max(c->failing_ms, c->chosen_ms) + REPLACE_MS,
	};
	strcpy(s->placing.cleared, c->cleared);
	c->cleared[0] = '\0';
}

static void begin_round(struct backup_schedule *s, const struct store_status *st)
{
	size_t bytes = s->sample_count * sizeof(*s->samples);

	s->round =
		(struct recorder_round){ .member = st->member_id,
					 .request = s->report.request,
					 .request_revision = s->request_revision,
					 .lineage = backup_lineage_read(s->store, st->cluster_id),
					 .sole = store_master_count(st) == 1,
					 .full_written = s->full_state == FULL_WRITTEN,
					 .copying = s->copying.task.busy &&
						    s->copying.task.problem[0] == '\0',
					 .copied = s->copied,
					 .idle_periods = s->idle_periods,
					 .samples = memcpy(mem_alloc(bytes), s->samples, bytes),
					 .count = s->sample_count };
	s->hold = hold_read(s->store);
	prepare_placing(s, st);
	if (s->round.full_written)
		s->full_state = FULL_ENDING;
	s->round_ms = loop_now_ms(s->loop) + ROUND_MS;
	begin_task(s, &s->recording, "backup", run_recording, on_recorded);
}

static void take_request(struct backup_schedule *s)
{
	s->report.request = backup_request_last();
	s->recording.problem[0] = s->following.task.problem[0] = s->copying.task.problem[0] = '\0';
	if (s->sampled_ms == 0)
		snprintf(s->recording.problem, sizeof(s->recording.problem),
			 "this master has had no leader since its start, so it cannot date a "
			 "backup");
	s->request_revision = s->sample_count > 0 ? s->samples[s->sample_count - 1].revision : 0;
	s->round_ms = 0;
	publish_report(s);
}

static void on_second(struct loop_timer *timer)
{
	struct backup_schedule *s = container_of(timer, struct backup_schedule, timer);
	struct store_status st;

	store_status_get(s->store, &st);
	take_sample(s, &st);
	if (backup_request_last() != s->report.request)
		take_request(s);
	end_idle_thread(&s->writing);
	end_idle_thread(&s->copying.task);
	if (!s->recording.busy && s->sample_count > 0 && loop_now_ms(s->loop) >= s->round_ms)
		begin_round(s, &st);
	/* From 500 to 1500 ms, so that a timer that is a little early does not run twice. */
	loop_timer_start(timer,
			 (uint64_t)(1500 - (system_wall_ms() + SAMPLE_LEAD_MS + 500) % 1000));
}

static void on_secret(void *data)
{
	struct backup_schedule *s = data;
	struct store_kv *secret = store_get_now(s->store, BYTES_STR(stored_key), NULL);
	int64_t revision = secret != NULL ? secret->mod_revision : 0;

	if (revision == s->report.settings_revision) {
		store_kv_unref(secret);
		return;
	}
	store_kv_unref(s->secret);
	s->secret = secret;
	s->report.settings_revision = revision;
	s->recording.problem[0] = s->following.task.problem[0] = s->copying.task.problem[0] = '\0';
	if (secret == NULL) {
		turn_off(s);
	} else {
		s->state = SCHEDULE_ON;
		hurry_round(s);
	}
	publish_report(s);
}

static void on_start(struct loop_post *post)
{
	static const struct prefix_watch_ops ops = { .changed = on_secret };
	struct backup_schedule *s = container_of(post, struct backup_schedule, start);

	prefix_watch_start(&s->watch, s->store, s->loop, stored_key,
			   (struct store_watch_value){ 0 }, &ops, s);
}

static void on_stop(struct loop_post *post)
{
	struct backup_schedule *s = container_of(post, struct backup_schedule, stop);
	struct store_status st;

	store_status_get(s->store, &st);
	if (s->state == SCHEDULE_ON)
		take_sample(s, &st);
	s->state = SCHEDULE_STOPPING;
	s->deadline_ms = 0;
	prefix_watch_stop(&s->watch);
	loop_timer_stop(&s->timer);
	check_stopped(s);
}

/* ---- on the main thread ---- */

struct backup_schedule *backup_schedule_start(struct store *store, struct vault *vault,
					      struct loop *loop, const struct config *config,
					      const char *config_path, struct tls *agents)
{
	struct backup_schedule *s = NEW(struct backup_schedule);

	s->store = store;
	s->loop = loop;
	s->config = config;
	s->deadline_ms = UINT64_MAX;
	s->recorder = (struct recorder){ .files = { .config = config, .config_path = config_path },
					 .vault = vault,
					 .deadline_ms = &s->deadline_ms };
	s->following = s->copying =
		(struct upload_task){ .schedule = s,
				      .uploader = { config->dir, &s->deadline_ms, agents } };
	s->placement = (struct placement){ config->dir, store };
	sem_init(&s->stopped, 0, 0);
	loop_timer_init(&s->timer, loop, on_second);
	loop_post(loop, &s->start, on_start);
	return s;
}

void backup_schedule_stop(struct backup_schedule *s)
{
	loop_post(s->loop, &s->stop, on_stop);
	while (sem_wait(&s->stopped) != 0)
		;
}

static struct err *run_last_round(struct backup_schedule *s)
{
	struct upload_task *u = &s->following;

	if (s->secret == NULL ||
	    (s->recorder.current.state != SERIES_OPEN && s->recorder.full == NULL))
		return NULL;
	s->deadline_ms = system_monotonic_ms() + LAST_ROUND_MS;
	s->round.samples = s->samples;
	s->round.count = s->sample_count;
	s->round.idle_periods = s->idle_periods;
	s->round.last = true;
	s->round.full_written = s->recorder.full != NULL;
	s->round.copied = s->copied;
	TRY(record_round(s, s->secret));
	/* A failing endpoint would delay the restart, after which the files are uploaded anyway. */
	if (u->task.problem[0] != '\0')
		return NULL;
	if (plan_upload(u, UPLOAD_CHANGES, recorder_oldest(&s->recorder)))
		TRY(upload_round(u, s->secret));
	if (!u->order.reached && s->recorder.current.settings_revision == s->secret->mod_revision &&
	    plan_upload(u, UPLOAD_SERIES, &s->recorder.current))
		TRY(upload_round(u, s->secret));
	return NULL;
}

void backup_schedule_end(struct backup_schedule *s)
{
	scoped_err struct err *e = run_last_round(s);

	if (e != NULL)
		log_warn("cannot save the last changes", LOG_ERR(e));
	recorder_deinit(&s->recorder);
	end_idle_thread(&s->recording);
	end_idle_thread(&s->writing);
	end_idle_thread(&s->following.task);
	end_idle_thread(&s->copying.task);
	store_kv_unref(s->secret);
	sem_destroy(&s->stopped);
	free(s->samples);
	free(s);
}
