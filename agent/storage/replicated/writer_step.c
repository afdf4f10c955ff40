/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the writer of a volume.
 *
 *   take: new epoch and sessions -> connect the current copies -> assemble -> ... -> stop -> release
 *   a copy fails:   its gate holds -> record it as stale, with a new session -> the gate fails -> eject
 *   a copy stalls:  the same, and its connection is aborted
 *   a copy returns: connect -> add -> in sync -> flush -> record it as current
 *   a copy is new:  give it a slot -> request a data map -> the same
 *
 * Two rules keep synced writes safe. A gate fails only after the stored record has dropped its
 * session, or after the pods were killed. An array starts with exactly the copies that the stored
 * record calls current. So effects follow from view->record, never from the record to be written.
 */
#include <stdio.h>

#include "agent/storage/replicated/layout.h"
#include "agent/storage/replicated/step.h"
#include "base/backoff.h"

#define AWAIT_COPIES_MS 10000 /* For a current copy whose node is not known to be lost. */
#define REJOIN_MS       500
#define REJOIN_MS_MAX   60000
#define REJOIN_CALM_MS  60000
#define STALL_MS        10000
#define ABORT_MS        1000
#define SCAN_AHEAD_S    5
#define REPAIR_AWAIT_MS 60000
#define MAP_AWAIT_S_MIN 10
#define PERCENT_STEP    10

static void add_session(struct session_set *s, int64_t session)
{
	ASSERT(s->count < ARRAY_SIZE(s->items));
	s->items[s->count++] = session;
}

static bool is_running(const struct volume_facts *f)
{
	return f->array >= ARRAY_IDLE;
}

static bool is_unfilled(const struct replicated_record *r)
{
	return r->source[0] != '\0' && r->filled_s == 0;
}

const struct gate_facts *writer_gate_of(const struct volume_view *v, const struct volume_copy *c)
{
	for (size_t i = 0; c->state != COPY_REMOVED && i < v->facts->gate_count; i++)
		if (v->facts->gates[i].session == c->session)
			return &v->facts->gates[i];
	return NULL;
}

static bool is_recorded(const struct volume_view *v, const struct gate_facts *g)
{
	COPIES_FOR(c, v->record)
		if (writer_gate_of(v, c) == g)
			return true;
	return false;
}

static bool works(const struct gate_facts *g)
{
	return g != NULL && g->state == GATE_OPEN && g->member < MEMBER_BLOCKED;
}

bool writer_has_source(const struct volume_view *v, const struct volume_copy *c)
{
	const struct gate_facts *g = writer_gate_of(v, c);

	return c->state == COPY_CURRENT && works(g) &&
	       (is_running(v->facts) ? g->member == MEMBER_IN_SYNC : c->bytes > 0);
}

bool writer_address_job(const struct volume_view *v, const struct volume_copy *c,
			struct volume_job *job)
{
	job->session = c->session;
	job->number = c->number;
	job->port = (uint16_t)c->port;
	return strcmp(c->node, v->node) == 0 || ip_parse(BYTES_STR(c->address), &job->address);
}

static size_t count_sources(const struct volume_view *v, bool with_retiring)
{
	size_t n = 0;

	COPIES_FOR(c, v->record)
		n += writer_has_source(v, c) && (with_retiring || !c->is_retiring);
	return n;
}

/* ---- stalls ---- */

static void watch_progress(const struct volume_turn *t)
{
	const struct volume_facts *f = t->view->facts;

	for (size_t i = 0; i < f->gate_count; i++) {
		struct gate_progress *p = &t->memory->progress[i];
		const struct gate_facts *g = &f->gates[i];

		if (p->session != g->session)
			*p = (struct gate_progress){ g->session };
		for (int d = 0; d < DIRECTIONS; d++) {
			if (g->pending[d] == 0)
				p->since_ms[d] = 0;
			else if (p->since_ms[d] == 0 || p->completed[d] != g->completed[d])
				p->since_ms[d] = t->view->now_ms;
			p->completed[d] = g->completed[d];
		}
	}
}

static bool has_waited(const struct volume_turn *t, const struct gate_facts *g, uint64_t ms)
{
	const struct gate_progress *p = &t->memory->progress[g - t->view->facts->gates];

	for (int d = 0; d < DIRECTIONS; d++)
		if (p->since_ms[d] != 0 && t->view->now_ms >= p->since_ms[d] + ms)
			return true;
	return false;
}

/* If no copy answers, there is nothing better than to wait. */
static bool is_stalled(const struct volume_turn *t, const struct gate_facts *g)
{
	if (g == NULL || !has_waited(t, g, STALL_MS))
		return false;
	COPIES_FOR(c, t->view->record)
		if (writer_has_source(t->view, c) &&
		    !has_waited(t, writer_gate_of(t->view, c), STALL_MS / 2))
			return true;
	return false;
}

/* ---- failed gates ---- */

static void delay_rejoin(const struct volume_turn *t)
{
	struct job_retry *r = &t->memory->rejoin;

	if (t->view->now_ms < r->at_ms)
		return;
	r->delay_ms = backoff_next(t->view->now_ms > r->at_ms + REJOIN_CALM_MS ? 0 : r->delay_ms,
				   REJOIN_MS, REJOIN_MS_MAX);
	r->at_ms = t->view->now_ms + r->delay_ms;
}

/* Takes the gates out of the array that the record has dropped, or all. Returns their number. */
static size_t fail_gates(const struct volume_turn *t, bool all)
{
	const struct volume_facts *f = t->view->facts;
	struct volume_job eject = { JOB_EJECT }, cancel = { JOB_ABORT };
	size_t count = 0;

	for (const struct gate_facts *g = f->gates; g < f->gates + f->gate_count; g++) {
		if (g->is_half_connected) /* Its requests would wait for their timeout. */
			add_session(&cancel.members, g->session);
		if (!all && is_recorded(t->view, g))
			continue;
		count++;
		if (g->state != GATE_FAILING)
			add_session(&t->effects->failed_gates, g->session);
		if (g->is_connected && g->state != GATE_HOLDING && has_waited(t, g, ABORT_MS))
			add_session(&cancel.members, g->session);
		/* The kernel keeps the last member, so ejecting all would not end. */
		if (g->member == MEMBER_BLOCKED ||
		    (!all && (g->member == MEMBER_SYNCING || g->member == MEMBER_IN_SYNC)))
			add_session(&eject.members, g->session);
	}
	if (eject.members.count > 0 && is_running(f))
		turn_start_job(t, eject);
	if (cancel.members.count > 0)
		turn_start_job(t, cancel);
	return count;
}

/* ---- beginning and end ---- */

static bool has_epoch(const struct volume_view *v, const struct volume_memory *m)
{
	for (size_t i = 0; i < v->facts->gate_count; i++)
		if (v->facts->gates[i].epoch != v->record->epoch)
			return false;
	return strcmp(v->record->writer, v->node) == 0 &&
	       (v->facts->gate_count > 0 || m->taken_epoch == v->record->epoch);
}

static bool is_wanted(const struct volume_view *v)
{
	return strcmp(v->record->wanted_writer, v->node) == 0 && !v->is_shutting_down &&
	       !v->record->is_restored;
}

/*
 * After a restore, the holders report their stamps at different times, and a member that left would
 * keep a report that may be the highest. So all members stay until the stamps are compared, or the
 * array stops.
 */
static bool can_keep_members(const struct volume_view *v)
{
	for (size_t i = 0; i < v->facts->gate_count; i++)
		if (!is_recorded(v, &v->facts->gates[i]) ||
		    v->facts->gates[i].state == GATE_FAILING)
			return false;
	return true;
}

/* A copy that has failed may have lost its cache, so the mounted file system cannot use it again. */
static bool has_lost_all_copies(const struct volume_view *v)
{
	return v->facts->gate_count > 0 && count_sources(v, true) == 0;
}

/* With sound gates, the unmount still writes what the pods have left in the page cache. */
static void stop_array(const struct volume_turn *t)
{
	const struct volume_facts *f = t->view->facts;
	bool is_sound = true;

	t->memory->writer = WRITER_STOPPING;
	t->memory->taken_epoch = 0;
	t->effects->kills_pods = t->effects->cancels[JOB_FILL] = true;
	for (size_t i = 0; i < f->gate_count; i++)
		is_sound &= works(&f->gates[i]) && !has_waited(t, &f->gates[i], STALL_MS);
	if (!is_sound)
		fail_gates(t, true);
	t->effects->marks_active = f->is_write_pending;
	if (!t->view->is_busy[LANE_MOUNT])
		turn_start_job(t, (struct volume_job){ JOB_STOP });
}

static void end_session(struct replicated_record *next, struct volume_copy *c)
{
	c->session = ++next->counter;
	c->percent = 0;
	if (c->state == COPY_SYNCING)
		c->state = COPY_STALE;
}

static void take_or_release(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct replicated_record *next = &t->effects->record;
	const bool is_writer = strcmp(next->writer, v->node) == 0;

	t->memory->writer = WRITER_WORKING;
	t->memory->awaiting_ms = 0;
	t->memory->flushed.count = 0;
	t->memory->filled_epoch = 0;
	t->memory->mount_problem[0] = '\0';
	if (is_writer && !is_wanted(v)) {
		next->writer = next->writer_address = next->writer_problem = "";
		t->memory->taken_epoch = 0;
		t->memory->problems[LANE_ARRAY][0] = '\0';
	}
	if (!is_wanted(v) || (!is_writer && next->writer[0] != '\0') || !v->may_write ||
	    !v->is_filtered || v->now_ms < t->memory->rejoin.at_ms ||
	    replicated_count(next, COPY_CURRENT) == 0)
		return;
	next->writer = v->node;
	next->writer_address = v->address;
	next->is_blank |= next->epoch == 0 && next->source[0] == '\0';
	next->map_request = 0;
	next->epoch = t->memory->taken_epoch = ++next->counter;
	t->memory->retries[JOB_CONNECT] = t->memory->retries[JOB_FILL] = (struct job_retry){ 0 };
	COPIES_FOR(c, next)
		end_session(next, c);
}

/* ---- the states of copies ---- */

static bool has_staying_source(const struct volume_turn *t)
{
	COPIES_FOR(c, t->view->record)
		if (writer_has_source(t->view, c) && !c->is_retiring &&
		    !has_waited(t, writer_gate_of(t->view, c), STALL_MS / 2))
			return true;
	return false;
}

/* It uses clear text, or an earlier agent has fallen back to a loop device. */
static bool is_outdated(const struct volume_turn *t, const struct gate_facts *g)
{
	if (t->view->outdated_session != 0) /* Only one copy leaves at a time. */
		return g->session == t->view->outdated_session;
	return g->is_loop && g->session != t->memory->own_session;
}

/* The copy rejoins as after a fault. */
static bool is_to_be_reconnected(const struct volume_turn *t, const struct gate_facts *g)
{
	const struct volume_view *v = t->view;

	if (g == NULL || !is_outdated(t, g) || v->facts->array != ARRAY_IDLE ||
	    v->record->count < 2 || replicated_is_disputed(v->record) ||
	    facts_are_recalculating(v->facts))
		return false;
	COPIES_FOR(c, v->record)
		if (!writer_has_source(v, c) || c->is_retiring || c->is_away ||
		    c->problem[0] != '\0' || has_waited(t, writer_gate_of(v, c), ABORT_MS))
			return false;
	return true;
}

static bool is_to_be_dropped(const struct volume_turn *t, const struct volume_copy *c)
{
	const struct volume_view *v = t->view;
	const struct gate_facts *g = writer_gate_of(v, c);

	if (is_stalled(t, g) || is_to_be_reconnected(t, g))
		return true;
	if (c->state != COPY_CURRENT)
		return g != NULL ? !works(g) : c->state == COPY_SYNCING;
	if (c->is_retiring && has_staying_source(t))
		return true;
	if (g != NULL || is_running(v->facts))
		return !writer_has_source(v, c);
	if (c->is_away || c->bytes < 0 || strcmp(c->problem, COPY_SHUTS_DOWN) == 0)
		return true;
	return v->now_ms >= t->memory->awaiting_ms + AWAIT_COPIES_MS &&
	       (c->served_session != c->session || t->memory->retries[JOB_CONNECT].delay_ms > 0);
}

/* The copy's machine has answered a request with an error, which its gate or md now holds. */
static bool has_disk_error(const struct gate_facts *g)
{
	if (g->state == GATE_HOLDING)
		return g->pending[READS] + g->pending[WRITES] > 0;
	return g->state == GATE_OPEN && g->member >= MEMBER_BLOCKED;
}

/*
 * The kernel does not say which block has failed. A disk replaces a bad sector when it is written.
 * Many disks retry such a sector for longer than STALL_MS, so that each comparison ends in a stall.
 */
static void count_fault(const struct volume_turn *t, const struct gate_facts *g,
			struct volume_copy *c)
{
	bool is_bad_block;

	if (g == NULL || !g->is_connected)
		return;
	is_bad_block = has_disk_error(g);
	if (!is_bad_block && is_stalled(t, g)) {
		c->stalls = min(c->stalls + 1, COPY_FAULTS_COUNTED);
		is_bad_block = c->stalls >= COPY_STALLS_MAX && t->view->is_busy[LANE_COMPARE];
	}
	if (is_bad_block) {
		c->errors = min(c->errors + 1, COPY_FAULTS_COUNTED);
		c->needs_rewrite = true;
	}
}

/* Needs a source, which it leaves current. */
static void record_copies(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct replicated_record *next = &t->effects->record;

	for (size_t i = 0; i < next->count; i++) {
		const struct volume_copy *stored = &v->record->copies[i];
		const struct gate_facts *g = writer_gate_of(v, stored);
		struct volume_copy *c = &next->copies[i];

		if (works(g))
			c->stale_s = 0;
		if (g != NULL && g->member != MEMBER_NONE)
			c->is_empty = false;
		if (is_to_be_dropped(t, stored)) {
			if (c->state == COPY_CURRENT)
				c->stale_s = v->wall_s;
			count_fault(t, g, c);
			c->state = COPY_STALE;
			end_session(next, c);
		} else if (g == NULL || c->state == COPY_CURRENT || !is_running(v->facts)) {
			continue;
		} else if (g->member == MEMBER_IN_SYNC &&
			   session_set_has(&t->memory->flushed, c->session)) {
			c->state = COPY_CURRENT;
			c->percent = 0;
			/* A comparison reads every block, and so shows whether the disk works again. */
			next->is_comparing |= c->needs_rewrite || replicated_keeps_failing(c);
			c->needs_rewrite = false;
		} else if (g->member == MEMBER_SYNCING) {
			c->state = COPY_SYNCING;
			c->percent =
				max(c->percent, v->facts->percent / PERCENT_STEP * PERCENT_STEP);
		} else if (g->member != MEMBER_IN_SYNC) {
			c->state = COPY_STALE;
		}
	}
	ASSERT(replicated_count(next, COPY_CURRENT) > 0);
}

/* ---- data maps ---- */

static bool needs_map(const struct volume_copy *c)
{
	return c->is_empty && c->state == COPY_STALE && !c->needs_rewrite;
}

/* The array has had an empty slot since the request, so its bitmap has all writes that a map lacks. */
static bool is_map_requested(const struct replicated_record *r, const struct volume_copy *c)
{
	return r->map_request > c->number && r->map_request > r->epoch;
}

/* Only while the array has a slot for each copy, and its members are equal. */
static void request_map(const struct volume_turn *t)
{
	const struct replicated_record *r = t->view->record;
	struct replicated_record *next = &t->effects->record;

	next->map_request = 0;
	t->memory->map_ms = t->memory->map_ms ?: t->view->now_ms;
	COPIES_FOR(c, r) {
		if (!needs_map(c) || writer_gate_of(t->view, c) != NULL)
			continue;
		if (!is_map_requested(r, c)) {
			next->map_request = ++next->counter;
			t->memory->map_ms = t->view->now_ms;
			return;
		}
		next->map_request = r->map_request;
	}
}

/* The wait ends long before a whole copy would be done, and before the controller gives the copy up. */
static bool awaits_map(const struct volume_turn *t, const struct volume_copy *c)
{
	const struct replicated_record *r = t->view->record;
	const int64_t copy_s = t->view->facts->bytes / max(r->bytes_per_s, 1);
	const int64_t limit_s = max(min(copy_s, r->replace_after_s) / 2, MAP_AWAIT_S_MIN);

	if (!needs_map(c))
		return false;
	if (!is_map_requested(r, c))
		return true;
	COPIES_FOR(other, r)
		if (writer_has_source(t->view, other) && other->map_answer == r->map_request)
			return false;
	return t->view->now_ms < t->memory->map_ms + (uint64_t)limit_s * 1000;
}

/* ---- the array ---- */

/* A copy that keeps failing is tried again only now and then, and never delays its successor. */
static bool may_rejoin(const struct volume_view *v, const struct volume_copy *c)
{
	if (c->is_retiring || c->is_away)
		return false;
	if (!replicated_keeps_failing(c))
		return true;
	return v->facts->array == ARRAY_IDLE && c->unhealthy_s != 0 &&
	       v->wall_s >= c->unhealthy_s + v->record->replace_after_s * max(c->errors, 1);
}

static bool is_reachable(const struct volume_view *v, const struct volume_copy *c)
{
	return c->served_session == c->session && c->bytes >= max(v->facts->bytes, 1);
}

/* While copies differ, nothing overwrites one side of that difference. */
static bool may_overwrite(const struct replicated_record *r, const struct volume_copy *c)
{
	return !replicated_is_disputed(r) || replicated_may_lose(r, c);
}

static bool is_resync_held(const struct volume_view *v)
{
	return v->facts->array == ARRAY_RESYNCING && v->facts->awaits_scan &&
	       replicated_is_disputed(v->record);
}

/* The copies take turns, so that one which cannot be reached does not keep the others waiting. */
static bool connect_copy(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	const struct replicated_record *r = v->record;
	const bool is_late = is_running(v->facts);

	/* A recovery clears bits of the bitmap that an unfinished resync still needs. */
	if (is_late && (v->facts->array == ARRAY_RESYNCING || v->now_ms < t->memory->rejoin.at_ms ||
			!checksums_allow_join(t)))
		return false;
	for (size_t i = 1; i <= r->count; i++) {
		const struct volume_copy *c = &r->copies[(t->memory->connect_turn + i) % r->count];
		struct volume_job job = { JOB_CONNECT, .epoch = r->epoch,
					  .skips_checksums =
						  !is_late && t->memory->checksums.is_avoided };

		if (c->state != (is_late ? COPY_STALE : COPY_CURRENT) ||
		    writer_gate_of(v, c) != NULL || !is_reachable(v, c) ||
		    (is_late && (!may_rejoin(v, c) || awaits_map(t, c) || !may_overwrite(r, c))))
			continue;
		if (!writer_address_job(v, c, &job) ||
		    (strcmp(c->node, v->node) == 0 &&
		     (!v->is_filtered || !turn_serves_itself(t, c->session))))
			continue;
		if (!turn_start_job(t, job))
			return false;
		t->memory->connect_turn += i;
		return true;
	}
	return false;
}

/*
 * The array as it should be. It has a slot for each stale copy too: the kernel keeps the bits of the
 * bitmap only while a slot is empty.
 */
static struct volume_job plan_array(const struct volume_view *v, enum job_type type)
{
	const struct replicated_record *r = v->record;
	struct volume_job job = { type, .bytes = REPLICATED_BYTES_MAX,
				  .bytes_per_s = r->bytes_per_s, .map_request = r->map_request,
				  .slots =
					  (int64_t)(r->count - replicated_count(r, COPY_REMOVED)) };

	COPIES_FOR(c, r) {
		if (writer_gate_of(v, c) == NULL)
			continue;
		add_session(&job.members, c->session);
		if (c->needs_rewrite)
			add_session(&job.rewritten, c->session);
		if (needs_map(c) && is_map_requested(r, c))
			add_session(&job.mapped, c->session);
		job.bytes = min(job.bytes, c->bytes);
		if (strcmp(c->node, v->node) == 0)
			job.local_session = c->session;
	}
	job.bytes = max(job.bytes, v->facts->bytes);
	return job;
}

static bool needs_arranging(const struct volume_facts *f, const struct volume_job *wanted)
{
	for (size_t i = 0; i < f->gate_count; i++)
		if (f->gates[i].member <= MEMBER_SPARE)
			return true;
	return f->array == ARRAY_FROZEN || f->slots != wanted->slots || f->bytes != wanted->bytes;
}

static bool flush_members(const struct volume_turn *t)
{
	const struct volume_facts *f = t->view->facts;
	struct volume_job job = { JOB_FLUSH, .slots = f->slots };
	bool is_flushed = f->slots == t->memory->flushed_slots;

	for (size_t i = 0; i < f->gate_count; i++) {
		if (f->gates[i].member != MEMBER_IN_SYNC)
			continue;
		add_session(&job.members, f->gates[i].session);
		is_flushed &= session_set_has(&t->memory->flushed, f->gates[i].session);
	}
	return !(is_flushed && job.members.count == t->memory->flushed.count) &&
	       turn_start_job(t, job);
}

static const struct volume_copy *find_source(const struct volume_view *v)
{
	COPIES_FOR(c, v->record)
		if (writer_has_source(v, c))
			return c;
	return NULL;
}

static bool scan_source(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;

	if (!v->facts->awaits_scan || is_resync_held(v) ||
	    v->facts->scanned_ahead_bytes > SCAN_AHEAD_S * v->record->bytes_per_s)
		return false;
	return turn_start_job(t, (struct volume_job){ JOB_SCAN, .bytes = v->facts->bytes,
						      .bytes_per_s = v->record->bytes_per_s });
}

static void report_unreadable(const struct volume_turn *t)
{
	const struct volume_copy *source = find_source(t->view);
	struct volume_memory *m = t->memory;

	if (!t->view->facts->awaits_scan)
		m->unreadable_end = 0;
	if (m->unreadable_end > 0 && source != NULL)
		snprintf(m->problems[LANE_ARRAY], sizeof(m->problems[LANE_ARRAY]),
			 "copying waits, since the only current copy, on node %s, cannot be read "
			 "at byte %lld: see 'tripod volumes repair'",
			 source->node, (long long)(m->unreadable_end - LAYOUT_BLOCK));
}

/* A difference stays on record while one of its sides is stale. */
static void note_difference(const struct volume_turn *t)
{
	const struct replicated_record *r = t->view->record;
	int64_t bytes = t->memory->differing_bytes;

	COPIES_FOR(c, r)
		if (c->state == COPY_STALE && c->stale_s != 0)
			bytes = max(bytes, r->differing_bytes);
	t->effects->record.differing_bytes = bytes;
}

/* The members should be equal, and all writes pass the top device. */
static bool can_compare(const struct volume_view *v)
{
	return v->record->is_comparing && v->facts->array == ARRAY_IDLE &&
	       !is_unfilled(v->record) && count_sources(v, false) >= 2 &&
	       count_sources(v, false) == v->facts->gate_count;
}

static void compare_members(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	const struct session_set *compared = &t->memory->compared;
	struct replicated_record *next = &t->effects->record;
	struct volume_job job = plan_array(v, JOB_COMPARE);
	bool is_done = compared->count == job.members.count;

	if (!can_compare(v))
		return;
	for (size_t i = 0; i < compared->count; i++)
		is_done &= session_set_has(&job.members, compared->items[i]);
	if (!is_done) {
		turn_start_job(t, job);
		return;
	}
	next->is_comparing = false;
	next->compared_s = v->wall_s;
	note_difference(t);
	COPIES_FOR(c, next)
		if (writer_has_source(v, c))
			c->errors = c->stalls = 0;
}

static void keep_array(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	const struct volume_job arrange = plan_array(v, JOB_ARRANGE);
	const size_t dropped = fail_gates(t, false), sources = count_sources(v, true);
	const bool is_whole = sources == replicated_count(v->record, COPY_CURRENT);
	bool is_sound = true;

	COPIES_FOR(c, v->record)
		is_sound &= writer_gate_of(v, c) == NULL || works(writer_gate_of(v, c));
	t->effects->marks_active = v->facts->is_write_pending && is_sound;
	/* Before the first flush, discards may not be turned off yet. */
	t->effects->is_usable = is_running(v->facts) && is_whole && t->memory->flushed.count > 0;
	if (t->effects->failed_gates.count > 0)
		delay_rejoin(t);
	if (!is_sound || v->is_busy[LANE_ARRAY] || v->is_busy[LANE_EJECT] ||
	    t->effects->jobs[LANE_EJECT].type != JOB_NONE)
		return;
	/* No copy joins, since it may have the newest data. The stamps must show who left before. */
	if (v->record->is_restored) {
		flush_members(t);
		return;
	}
	/* The record must not promise consistent data of a copy that is being overwritten. */
	COPIES_FOR(c, v->record)
		if (c->stale_s != 0 && writer_gate_of(v, c) != NULL)
			return;
	if (dropped > 0 || (is_running(v->facts) && needs_arranging(v->facts, &arrange))) {
		turn_start_job(t, arrange);
	} else if (!is_running(v->facts)) {
		if (!is_whole)
			connect_copy(t);
		else if (sources != v->facts->gate_count)
			stop_array(t); /* An earlier agent has not finished stopping. */
		else if (checksums_allow_assembly(t))
			turn_start_job(t, plan_array(v, JOB_ASSEMBLE));
	} else if (!flush_members(t)) {
		if (v->facts->array != ARRAY_RESYNCING)
			request_map(t);
		if (connect_copy(t) || scan_source(t))
			return;
		if ((int64_t)sources == arrange.slots && !v->record->is_comparing)
			t->memory->problems[LANE_ARRAY][0] = '\0';
		if (!checksums_add(t))
			compare_members(t);
	}
}

/* An unreadable block is better replaced by its earlier version than by zeros. */
static bool awaits_stale_copy(const struct volume_turn *t)
{
	COPIES_FOR(c, t->view->record)
		if (c->state == COPY_STALE && c->bytes > 0 && may_rejoin(t->view, c))
			return t->view->now_ms < t->memory->awaiting_ms + REPAIR_AWAIT_MS;
	return false;
}

static void answer_repair(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct replicated_record *next = &t->effects->record;

	if (next->repair[0] == '\0' || strcmp(v->record->writer, v->node) != 0) {
		t->memory->repair_result[0] = '\0';
	} else if (t->memory->repair_result[0] != '\0') {
		next->repair = "";
		next->repair_result = t->memory->repair_result;
	} else if (!t->effects->is_usable || awaits_stale_copy(t)) {
		return;
	} else if (!replicated_is_disputed(v->record) ||
		   replicated_count(v->record, COPY_CURRENT) == 1) {
		turn_start_job(t, (struct volume_job){ JOB_REPAIR, .bytes = v->facts->bytes });
	} else if (count_sources(v, false) == count_sources(v, true)) {
		/* A repair reads one copy and writes to all. */
		snprintf(t->memory->repair_result, sizeof(t->memory->repair_result),
			 REPAIR_FAILED "the copies may differ, so choose one first: see "
				       "docs/repair/volumes.md#the-copies-differ");
	}
}

/* A late write of an earlier agent could report its fill while this one repeats it, but not in a new epoch. */
static bool must_take_anew(const struct volume_view *v, const struct volume_memory *m)
{
	return is_unfilled(v->record) && m->taken_epoch != v->record->epoch;
}

/* The result counts only while the array is usable: failing gates report lost writes as complete. */
static void fill_from_source(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	const struct volume_copy *own = replicated_copy_on(v->record, v->node);
	struct volume_job job = { JOB_FILL, .epoch = v->record->epoch, .bytes = v->facts->bytes,
				  .bytes_per_s = v->record->bytes_per_s };

	if (!is_unfilled(v->record) || !t->effects->is_usable)
		return;
	if (t->memory->filled_epoch == v->record->epoch) {
		t->effects->record.filled_s = t->memory->filled_s;
		return;
	}
	if (own != NULL && own->state == COPY_CURRENT) {
		job.number = own->number;
		job.local_session = own->session;
	}
	/* The job reads one copy to see what an earlier attempt has left, so all must be equal. */
	if (v->may_read_source && v->facts->array != ARRAY_RESYNCING &&
	    v->facts->array != ARRAY_FROZEN)
		turn_start_job(t, job);
}

static void report_limits(const struct volume_turn *t)
{
	struct replicated_record *next = &t->effects->record;
	const struct volume_facts *f = t->view->facts;

	next->own_connection = CONNECTION_USUAL;
	for (const struct gate_facts *g = f->gates; g < f->gates + f->gate_count; g++) {
		const bool hangs = !is_recorded(t->view, g) && has_waited(t, g, STALL_MS);

		if (g->is_loop)
			next->own_connection = hangs ? CONNECTION_BLOCKED : CONNECTION_LOOP;
	}
}

/* The first rule of the opening comment. It holds for any record, also for one that a user has edited. */
static void assert_gates_fail_safely(const struct volume_turn *t)
{
	if (t->effects->kills_pods)
		return;
	COPIES_FOR(c, t->view->record) {
		const struct gate_facts *g = writer_gate_of(t->view, c);

		ASSERT(g == NULL || !session_set_has(&t->effects->failed_gates, g->session));
	}
}

/* A copy becomes current only when the array has filled it and a flush has reached its disk. */
static void assert_new_current_copies_are_flushed(const struct volume_turn *t)
{
	const struct replicated_record *stored = t->view->record, *next = &t->effects->record;

	ASSERT(next->count == stored->count);
	for (size_t i = 0; i < next->count; i++) {
		if (next->copies[i].state == COPY_CURRENT &&
		    stored->copies[i].state != COPY_CURRENT)
			ASSERT(session_set_has(&t->memory->flushed, stored->copies[i].session));
	}
}

void writer_step(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct volume_memory *m = t->memory;
	const bool is_needed =
		is_wanted(v) || (v->is_in_use && is_running(v->facts) && !v->is_shutting_down);
	const bool continues = m->writer != WRITER_STOPPING && has_epoch(v, m) && is_needed &&
			       !must_take_anew(v, m) &&
			       (!v->record->is_restored || can_keep_members(v));

	watch_progress(t);
	report_unreadable(t);
	if (strcmp(v->record->writer, v->node) == 0) {
		t->effects->record.writer_address = v->address;
		t->effects->record.writer_problem = m->problems[LANE_ARRAY][0] != '\0'
							    ? m->problems[LANE_ARRAY]
							    : m->mount_problem;
		t->effects->record.is_blank &= !m->is_requested;
	}
	if (continues && has_lost_all_copies(v)) {
		checksums_note_loss(t);
		delay_rejoin(t);
		stop_array(t);
	} else if (continues) {
		if (count_sources(v, true) > 0 && !v->record->is_restored) {
			m->awaiting_ms = m->awaiting_ms ?: v->now_ms;
			record_copies(t);
		}
		keep_array(t);
		checksums_watch(t);
	} else if (facts_have_devices(v->facts)) {
		stop_array(t);
	} else if (!v->is_busy[LANE_ARRAY]) {
		take_or_release(t);
	}
	if (strcmp(v->record->writer, v->node) == 0 ||
	    strcmp(t->effects->record.writer, v->node) == 0)
		report_limits(t);
	if (!continues || !can_compare(v)) {
		t->effects->cancels[JOB_COMPARE] = true;
		m->compared.count = 0;
	}
	if (v->facts->is_top_outdated)
		turn_start_job(t, (struct volume_job){ JOB_UPDATE_TOP });
	answer_repair(t);
	fill_from_source(t);
	assert_gates_fail_safely(t);
	assert_new_current_copies_are_flushed(t);
}
