/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the holder of a copy, and the results of jobs.
 *
 *   create the copy -> report its size and port -> end earlier sessions -> export -> report the session
 *
 * The data is created only while the record says that it never was, and deleted only when the record
 * says Removed, or names it as the predecessor of a current copy. A record that is missing, as after
 * the restore of an old backup, deletes nothing.
 */
#include "agent/storage/replicated/step.h"

#include <stdio.h>

#include "base/backoff.h"

#define RETRY_MS          250
#define RETRY_MS_MAX      10000
#define SLOW_RETRY_MS_MAX 300000
#define LINGER_MS         10000
#define RESCAN_MS         60000  /* A disk may spend seconds on each attempt at a bad block. */
#define RECHECK_MS        300000 /* No request fails if a copy is unused, or deleted while open. */

enum lane job_lane(enum job_type type)
{
	if (type <= JOB_DELETE)
		return LANE_STORAGE;
	if (type <= JOB_EXPORT)
		return LANE_EXPORT;
	if (type <= JOB_STOP)
		return LANE_ARRAY;
	if (type == JOB_ABORT)
		return LANE_ABORT;
	if (type == JOB_UPDATE_TOP)
		return LANE_TOP;
	if (type == JOB_MAP)
		return LANE_MAP;
	if (type == JOB_COMPARE)
		return LANE_COMPARE;
	return type == JOB_EJECT ? LANE_EJECT : LANE_MOUNT;
}

static bool is_idle(const struct volume_turn *t, enum lane lane)
{
	return !t->view->is_busy[lane] && t->effects->jobs[lane].type == JOB_NONE;
}

bool turn_start_job(const struct volume_turn *t, struct volume_job job)
{
	if (!is_idle(t, job_lane(job.type)) || t->view->now_ms < t->memory->retries[job.type].at_ms)
		return false;
	t->effects->jobs[job_lane(job.type)] = job;
	return true;
}

static void keep_storage(const struct volume_turn *t, struct volume_copy *c)
{
	const struct replicated_record *r = t->view->record;
	const struct volume_memory *m = t->memory;
	const bool is_known = m->prepared_number == c->number && m->prepared_bytes != 0;
	struct volume_job job = { JOB_PREPARE, .number = c->number, .bytes = r->bytes };

	/* An expansion comes second, since it may not fit. */
	if (c->bytes < replicated_joining_bytes(r))
		job.bytes = replicated_joining_bytes(r);
	if (c->bytes == 0)
		job.origin = c->state == COPY_CURRENT ? ORIGIN_NEW_CURRENT : ORIGIN_NEW_STALE;
	if (job.origin == ORIGIN_NEW_CURRENT && r->source[0] != '\0')
		job.origin = ORIGIN_NEW_FILLED;
	if (!is_known || m->prepared_bytes < job.bytes ||
	    t->view->now_ms >= m->prepared_ms + RECHECK_MS)
		turn_start_job(t, job);
	else
		t->memory->problems[LANE_STORAGE][0] = '\0';
	if (is_known)
		c->bytes = m->prepared_bytes;
}

/* An array of this node may write to the copy without an export, so it counts as a session too. */
static bool has_no_array(const struct volume_turn *t)
{
	return t->view->facts->gate_count == 0 && is_idle(t, LANE_ARRAY);
}

static bool has_gate(const struct volume_facts *f, int64_t session)
{
	for (size_t i = 0; i < f->gate_count; i++)
		if (f->gates[i].session == session)
			return true;
	return false;
}

bool turn_serves_itself(const struct volume_turn *t, int64_t session)
{
	const int64_t exported = t->view->facts->exported_session;

	return is_idle(t, LANE_EXPORT) &&
	       (exported == session || (exported == 0 && t->memory->own_session == session));
}

static struct volume_job plan_export(const struct volume_view *v, enum job_type type,
				     const struct volume_copy *c, int64_t session)
{
	struct volume_job job = { type, .session = session, .number = c->number,
				  .port = (uint16_t)c->port };

	if (strcmp(v->record->writer, v->node) != 0)
		ip_parse(BYTES_STR(c->address), &job.address);
	return job;
}

/*
 * Returns true if the copy is exported for this session only, or with 0 not at all. The export for
 * this node's own array is made here too, so that no job of the array waits for a stalled disk.
 */
static bool keep_export(const struct volume_turn *t, const struct volume_copy *c, int64_t session)
{
	const struct volume_view *v = t->view;
	const bool is_own = session != 0 && strcmp(v->record->writer, v->node) == 0;
	struct volume_job job = { JOB_EXPORT };

	if (is_own && (has_gate(v->facts, session) || turn_serves_itself(t, session)))
		return true;
	if (v->facts->exported_session == session)
		return is_idle(t, LANE_EXPORT);
	if (has_gate(v->facts, v->facts->exported_session))
		return false;
	if (session != 0 && v->is_filtered && (is_own || has_no_array(t)))
		job = plan_export(v, JOB_EXPORT, c, session);
	if (job.session != 0 || v->facts->exported_session != 0)
		turn_start_job(t, job);
	return false;
}

/*
 * At a shutdown, an export keeps the file system of the copy from being unmounted. It lingers, since the
 * writer may shut down too, and needs all copies for its own unmount. No new session begins.
 */
static bool must_withdraw(const struct volume_turn *t, const struct volume_copy *c)
{
	return t->view->is_shutting_down && (c->served_session != c->session ||
					     t->view->now_ms >= t->memory->shutdown_ms + LINGER_MS);
}

static void hold_copy(const struct volume_turn *t, const struct volume_copy *stored,
		      struct volume_copy *c)
{
	const struct volume_view *v = t->view;
	const char *writer = v->record->writer, *address = v->copy_address ?: v->address;
	const bool is_offered = stored->bytes > 0 && stored->port != 0 &&
				!must_withdraw(t, stored) &&
				strcmp(stored->address, address) == 0 && writer[0] != '\0';
	struct volume_memory *m = t->memory;

	keep_storage(t, c);
	if (keep_export(t, stored, is_offered ? stored->session : 0)) {
		m->problems[LANE_EXPORT][0] = '\0';
		if (is_offered && m->prepared_number == c->number && m->prepared_bytes > 0)
			c->served_session = stored->session;
		/* The export may be older than the file of checksums. */
		if (c->served_session == stored->session &&
		    v->facts->exported_session == stored->session && !v->facts->exports_checksums &&
		    is_idle(t, LANE_STORAGE))
			turn_start_job(
				t, plan_export(v, JOB_EXPORT_CHECKSUMS, stored, stored->session));
	}
	c->address = address;
	if (c->port == 0)
		c->port = v->free_port;
	c->problem = m->problems[m->problems[LANE_STORAGE][0] != '\0' ? LANE_STORAGE : LANE_EXPORT];
	if (c->port == 0)
		c->problem = "the node has too many copies";
	if (v->is_shutting_down && stored->bytes > 0)
		c->problem = COPY_SHUTS_DOWN;
}

/* True: that data is gone. */
static bool delete_data(const struct volume_turn *t, int64_t number)
{
	if (number == 0 || t->memory->deleted_number == number)
		return true;
	turn_start_job(t, (struct volume_job){ JOB_DELETE, .number = number });
	return false;
}

/* A failure is an answer too: the writer then finds no map, and copies all chunks. */
static void answer_map_request(const struct volume_turn *t, const struct volume_copy *stored,
			       struct volume_copy *c)
{
	const int64_t request = t->view->record->map_request;

	if (stored == NULL || stored->state != COPY_CURRENT || stored->session > request ||
	    t->view->is_shutting_down)
		t->effects->cancels[JOB_MAP] = true;
	else if (t->memory->map_answer == request)
		c->map_answer = request;
	else if (stored->map_answer != request)
		turn_start_job(t, (struct volume_job){ JOB_MAP, .number = stored->number,
						       .bytes = stored->bytes,
						       .map_request = request });
}

static void report_stamp(const struct volume_turn *t, const struct volume_copy *stored,
			 struct volume_copy *c)
{
	if (!t->view->record->is_restored || stored->stamp != 0)
		t->memory->stamp = 0;
	else if (t->memory->stamp != 0)
		c->stamp = t->memory->stamp;
	else if (stored->bytes > 0)
		turn_start_job(t, (struct volume_job){ JOB_STAMP, .number = stored->number });
}

static void holder_step(const struct volume_turn *t)
{
	const struct volume_copy *stored = replicated_copy_on(t->view->record, t->view->node);
	struct volume_copy *c = replicated_copy_on(&t->effects->record, t->view->node);

	answer_map_request(t, stored, c);
	if (stored != NULL && stored->state != COPY_REMOVED) {
		hold_copy(t, stored, c);
		report_stamp(t, stored, c);
		if (stored->state == COPY_CURRENT && delete_data(t, stored->predecessor))
			c->predecessor = 0;
		return;
	}
	if (!keep_export(t, NULL, 0) || stored == NULL)
		return;
	c->problem = t->memory->problems[LANE_STORAGE];
	if (delete_data(t, stored->predecessor))
		c->predecessor = 0;
	if (stored->predecessor == 0 && delete_data(t, c->number))
		replicated_erase_copy(&t->effects->record, c);
}

void volume_step(const struct volume_view *v, struct volume_memory *m, struct volume_effects *ret)
{
	const struct volume_turn t = { v, m, ret };

	*ret = (struct volume_effects){ .record = *v->record };
	if (!v->is_shutting_down)
		m->shutdown_ms = 0;
	else if (m->shutdown_ms == 0)
		m->shutdown_ms = v->now_ms;
	writer_step(&t);
	holder_step(&t);
}

bool volume_request_mount(struct volume_memory *m, const struct replicated_record *r,
			  enum job_type type)
{
	if ((r->repair[0] != '\0' || r->source[0] != '\0') && type != JOB_UNMOUNT)
		return false;
	if (type != JOB_PUBLISH)
		return true;
	m->is_requested = true;
	return !r->is_blank;
}

void volume_job_ended(struct volume_memory *m, const struct volume_job *job,
		      const struct job_result *result, uint64_t now_ms)
{
	struct job_retry *retry = &m->retries[job->type];
	const enum lane lane = job_lane(job->type);
	/* The volume works without these, and their obstacles last. */
	const bool is_optional =
		job->type == JOB_ADD_CHECKSUMS || job->type == JOB_EXPORT_CHECKSUMS;
	/* Each attempt at a fill slows the source down. */
	const uint64_t delay_max_ms =
		is_optional || job->type == JOB_FILL ? SLOW_RETRY_MS_MAX : RETRY_MS_MAX;

	/* Devices are often busy for a moment, so users only learn of a second failure. */
	if (lane <= LANE_ARRAY && !is_optional && (result->error == NULL || retry->delay_ms > 0))
		snprintf(m->problems[lane], sizeof(m->problems[lane]), "%s", result->error ?: "");
	if ((job->type == JOB_STAGE || job->type == JOB_FILL) &&
	    (result->error == NULL || retry->delay_ms > 0))
		snprintf(m->mount_problem, sizeof(m->mount_problem), "%s", result->error ?: "");
	retry->delay_ms =
		result->error == NULL ? 0 : backoff_next(retry->delay_ms, RETRY_MS, delay_max_ms);
	retry->at_ms = now_ms + retry->delay_ms;
	if (job->type == JOB_SCAN && result->bytes > 0)
		retry->at_ms = now_ms + RESCAN_MS;
	if (job->type == JOB_SCAN)
		m->unreadable_end = result->bytes;
	if (job->type == JOB_REPAIR && result->error != NULL)
		snprintf(m->repair_result, sizeof(m->repair_result), REPAIR_FAILED "%s",
			 result->error);
	if (job->type == JOB_ARRANGE || job->type == JOB_REPAIR)
		m->retries[JOB_SCAN].at_ms = 0;
	if (job->type == JOB_PREPARE) {
		m->prepared_number = job->number;
		m->prepared_bytes = result->bytes;
		m->prepared_ms = now_ms;
	}
	if (job->type == JOB_MAP)
		m->map_answer = job->map_request;
	if (job->type == JOB_EXPORT)
		m->own_session = result->error == NULL && job->address.len == 0 ? job->session : 0;
	if (result->error != NULL) {
		/* The data may have disappeared. */
		if (job->type == JOB_EXPORT || (job->type == JOB_CONNECT && job->address.len == 0))
			m->prepared_bytes = 0;
	} else if (job->type == JOB_STAMP) {
		m->stamp = result->bytes;
	} else if (job->type == JOB_DELETE) {
		m->deleted_number = job->number;
	} else if (job->type == JOB_REPAIR) {
		snprintf(m->repair_result, sizeof(m->repair_result), REPAIR_SUCCEEDED "%s",
			 result->warning ?: "");
	} else if (job->type == JOB_FILL) {
		m->filled_epoch = job->epoch;
		m->filled_s = result->bytes;
	} else if (job->type == JOB_FLUSH) {
		m->flushed = job->members;
		m->flushed_slots = job->slots;
	} else if (job->type == JOB_ADD_CHECKSUMS) {
		m->checksums.added_session = job->session;
		m->flushed_slots = 0; /* The next stamp declares them as valid. */
	} else if (job->type == JOB_COMPARE) {
		m->compared = job->members;
		m->differing_bytes = result->bytes;
	}
}
