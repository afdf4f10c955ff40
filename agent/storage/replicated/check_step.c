/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: keeps a bad copy from overwriting a good one, by the checksums of the file system.
 *
 *   errors or differences -> check each current copy alone -> the controller retires a damaged one
 *   md is to overwrite a copy, or one is to retire -> check the copy that takes its place
 *
 * The writer's memory has the verdicts, and the record only shows them. So a new agent or session
 * checks again, and only `suspect` and `differingBytes` last.
 */
#include "agent/storage/replicated/step.h"

#define ATTEMPTS   3
#define PROBE_MS   60000
#define QUIET_MS   600000
#define UNKNOWN_MS 3600000 /* Then a copy that could not be checked is tried again. */

/* ---- verdicts ---- */

static struct check_result *find_result(struct check_memory *m, int64_t session)
{
	for (size_t i = 0; i < ARRAY_SIZE(m->results); i++)
		if (m->results[i].session == session)
			return &m->results[i];
	return NULL;
}

static enum copy_verdict verdict_of(const struct volume_turn *t, const struct volume_copy *c)
{
	const struct check_result *result = find_result(&t->memory->check, c->session);

	return result != NULL ? result->verdict : VERDICT_NONE;
}

static size_t count_verdicts(const struct volume_turn *t, enum copy_verdict verdict)
{
	size_t n = 0;

	COPIES_FOR(c, t->view->record)
		n += writer_has_source(t->view, c) && verdict_of(t, c) == verdict;
	return n;
}

void check_begin_round(struct check_memory *m)
{
	m->round++;
	m->is_repaired = false;
	memset(m->results, 0, sizeof(m->results));
}

static void forget_outdated(const struct volume_turn *t)
{
	for (size_t i = 0; i < REPLICATED_COPIES_MAX; i++) {
		struct check_result *result = &t->memory->check.results[i];
		bool is_current = false;

		COPIES_FOR(c, t->view->record)
			is_current |= c->session == result->session;
		if (!is_current || (result->verdict == VERDICT_UNKNOWN &&
				    t->view->now_ms >= result->ended_ms + UNKNOWN_MS))
			*result = (struct check_result){ 0 };
	}
}

static void raise_alarm(struct check_memory *m)
{
	if (m->state != CHECK_CALM)
		return;
	check_begin_round(m);
	m->state = CHECK_ALARMED;
}

static void note_verdict(struct check_memory *m, const struct volume_job *job,
			 const struct job_result *result, uint64_t now_ms)
{
	struct check_result *known = find_result(m, job->session) ?: find_result(m, 0);

	if (job->round != m->round || known == NULL)
		return;
	known->session = job->session;
	known->ended_ms = now_ms;
	if (result->error == NULL &&
	    (result->bytes == VERDICT_SOUND || result->bytes == VERDICT_DAMAGED))
		known->verdict = (enum copy_verdict)result->bytes;
	else if (++known->failures >= ATTEMPTS)
		known->verdict = VERDICT_UNKNOWN;
	if (known->verdict == VERDICT_DAMAGED)
		m->state = CHECK_ALARMED;
}

void check_job_ended(struct check_memory *m, const struct volume_job *job,
		     const struct job_result *result, uint64_t now_ms)
{
	switch (job->type) {
	case JOB_CHECK:
		note_verdict(m, job, result, now_ms);
		break;
	case JOB_REPAIR:
		check_begin_round(m);
		m->is_repaired = result->error == NULL;
		break;
	case JOB_STAGE:
	case JOB_UNMOUNT:
	case JOB_PROBE:
		if (result->bytes != VERDICT_DAMAGED)
			break;
		raise_alarm(m);
		m->probe_ms = UINT64_MAX; /* The log has the error until the next mount. */
		break;
	default:
		break;
	}
}

/* ---- which copies are checked ---- */

static bool is_suspect(const struct volume_turn *t)
{
	return t->view->record->is_suspect || t->memory->check.state == CHECK_ALARMED ||
	       count_verdicts(t, VERDICT_DAMAGED) > 0;
}

static bool is_disputed(const struct volume_turn *t)
{
	return is_suspect(t) || replicated_is_disputed(t->view->record);
}

/* md copies from this one if there is one, and otherwise from the first. */
static const struct volume_copy *find_own_source(const struct volume_view *v)
{
	const struct volume_copy *own = replicated_copy_on(v->record, v->node);

	return own != NULL && writer_has_source(v, own) ? own : NULL;
}

static const struct volume_copy *find_first_source(const struct volume_view *v)
{
	const struct volume_copy *first = NULL;

	COPIES_FOR(c, v->record)
		if (writer_has_source(v, c) &&
		    (first == NULL || writer_slot_of(v, c) < writer_slot_of(v, first)))
			first = c;
	return first;
}

/* NULL: reads may use several copies. Ahead of a resync, newer kernels read the first one. */
static const struct volume_copy *find_read_source(const struct volume_view *v)
{
	const struct volume_copy *own = find_own_source(v), *first = find_first_source(v);

	if (v->facts->gate_count == 1 || replicated_copy_on(v->record, v->node) == NULL)
		return first;
	return v->facts->array != ARRAY_RESYNCING || own == first ? own : NULL;
}

/* Before a resync, only its source is sure to be consistent: a mount has replayed that journal. */
static bool lacks_verdict(const struct volume_turn *t, const struct volume_copy *c)
{
	const struct volume_copy *source = find_own_source(t->view) ?: find_first_source(t->view);
	const struct replicated_record *r = t->view->record;

	if (!replicated_has_file_system(r) || !writer_has_source(t->view, c) ||
	    verdict_of(t, c) != VERDICT_NONE)
		return false;
	if (is_disputed(t) || r->repair[0] != '\0')
		return true;
	if (c != source)
		return (source == NULL || source->is_retiring) && !c->is_retiring;
	/* Until it has retired, md still copies from it. */
	return !c->is_retiring || t->view->facts->array == ARRAY_RESYNCING ||
	       replicated_count(r, COPY_STALE) > 0;
}

static const struct volume_copy *find_unchecked(const struct volume_turn *t)
{
	COPIES_FOR(c, t->view->record)
		if (lacks_verdict(t, c))
			return c;
	return NULL;
}

/* A second attempt avoids the array, which loses its last copy by reading a bad block. */
static void start_check(const struct volume_turn *t)
{
	const struct volume_copy *c = find_unchecked(t);
	const struct volume_view *v = t->view;
	struct volume_job job = { JOB_CHECK, .round = t->memory->check.round };

	if (c == NULL || v->is_busy[LANE_MOUNT] || v->facts->array == ARRAY_INACTIVE ||
	    v->facts->array == ARRAY_FROZEN)
		return;
	job.session = c->session;
	job.reads_array = v->facts->array != ARRAY_ABSENT &&
			  find_result(&t->memory->check, c->session) == NULL &&
			  c == find_read_source(v);
	turn_start_job(t, job);
}

/* ---- the alarm ---- */

static void watch_file_system(const struct volume_turn *t)
{
	struct check_memory *m = &t->memory->check;
	const struct volume_view *v = t->view;

	if (m->state == CHECK_PASSED && !v->record->is_suspect &&
	    (v->facts->is_mounted || v->now_ms >= m->quiet_until_ms)) {
		m->state = CHECK_CALM;
		if (v->facts->errors == 0 && m->probe_ms == 0)
			m->quiet_until_ms = 0;
	}
	if (!v->facts->is_mounted) {
		m->seen_errors = 0;
		m->probe_ms = 0;
		return;
	}
	m->probe_ms = m->probe_ms ?: v->now_ms + PROBE_MS;
	if (v->now_ms < m->quiet_until_ms)
		return;
	if (v->facts->errors > m->seen_errors)
		raise_alarm(m);
	m->seen_errors = v->facts->errors;
	if (strcmp(v->record->content, "xfs") == 0 && v->now_ms >= m->probe_ms &&
	    turn_start_job(t, (struct volume_job){ JOB_PROBE }))
		m->probe_ms = v->now_ms + PROBE_MS;
}

static void settle_alarm(const struct volume_turn *t)
{
	struct check_memory *m = &t->memory->check;
	const size_t passed = count_verdicts(t, VERDICT_SOUND) +
			      (m->is_repaired ? count_verdicts(t, VERDICT_UNKNOWN) : 0);

	if (passed == 0 || passed < replicated_count(t->view->record, COPY_CURRENT)) {
		m->state = CHECK_ALARMED;
		return;
	}
	ASSERT(count_verdicts(t, VERDICT_DAMAGED) == 0);
	m->state = CHECK_PASSED;
	m->quiet_until_ms = t->view->now_ms + QUIET_MS;
	t->effects->record.is_suspect = false;
}

/* The removal of a slot ends with a resync, for which the check before the retirement counts. */
static bool is_shrinking(const struct volume_view *v)
{
	COPIES_FOR(c, v->record)
		if (c->state != COPY_CURRENT && c->state != COPY_REMOVED && !c->is_retiring)
			return false;
	return v->facts->array == ARRAY_FROZEN ||
	       v->facts->slots > (int64_t)replicated_count(v->record, COPY_CURRENT);
}

void check_step(const struct volume_turn *t, bool is_overwrite_due)
{
	if (!replicated_has_file_system(t->view->record)) {
		t->memory->check.state = CHECK_CALM;
		return;
	}
	forget_outdated(t);
	watch_file_system(t);
	if (is_suspect(t))
		settle_alarm(t);
	if (is_disputed(t) || is_overwrite_due)
		start_check(t);
	else if (!is_shrinking(t->view))
		check_begin_round(&t->memory->check);
}

/* An alarm passes to the next writer by the record. */
void check_end_epoch(const struct volume_turn *t)
{
	const struct replicated_record *r = t->view->record;
	struct check_memory *m = &t->memory->check;

	if (m->state != CHECK_ALARMED || r->is_suspect || strcmp(r->writer, t->view->node) != 0)
		m->state = CHECK_CALM;
	m->quiet_until_ms = 0;
	m->is_repaired = false;
}

/* Also in the writes that take and release the volume. */
void check_report(const struct volume_turn *t)
{
	struct replicated_record *next = &t->effects->record;

	if (!replicated_has_file_system(next))
		return;
	if (t->memory->check.state == CHECK_ALARMED && !next->is_suspect) {
		next->is_suspect = true;
		next->is_comparing |= next->differing_bytes == 0;
	}
	COPIES_FOR(c, next)
		if (c->state != COPY_STALE || c->verdict != VERDICT_DAMAGED)
			c->verdict = verdict_of(t, c);
}

/* ---- what may happen ---- */

static bool are_copies_equal(const struct replicated_record *r)
{
	return replicated_count(r, COPY_CURRENT) == 1 ||
	       (r->is_suspect && !r->is_comparing && r->differing_bytes == 0 &&
		replicated_count_current(r, VERDICT_SOUND) == 0);
}

bool volume_is_undecided(const struct replicated_record *r)
{
	if (!replicated_has_file_system(r) || !replicated_is_disputed(r))
		return false;
	return replicated_count_current(r, VERDICT_NONE) > 0 ||
	       (replicated_count_current(r, VERDICT_DAMAGED) > 0 && !are_copies_equal(r));
}

bool check_allows_assembly(const struct volume_turn *t)
{
	return !is_disputed(t) || find_unchecked(t) == NULL;
}

/* The absent copy may be the only sound one, and stays current as long as nothing is written. */
bool check_allows_absence(const struct volume_turn *t)
{
	return check_allows_assembly(t) &&
	       (count_verdicts(t, VERDICT_DAMAGED) == 0 || count_verdicts(t, VERDICT_SOUND) > 0);
}

bool check_allows_resync(const struct volume_turn *t)
{
	return !is_disputed(t) && find_unchecked(t) == NULL;
}

bool check_precedes_join(const struct replicated_record *r)
{
	size_t written = 0;

	COPIES_FOR(c, r)
		written += c->state != COPY_REMOVED && !replicated_is_unwritten(c);
	return written > 1;
}

bool check_allows_join(const struct volume_turn *t, const struct volume_copy *c)
{
	const struct replicated_record *r = t->view->record;

	if (is_suspect(t) && !r->is_suspect) /* Not stored yet. */
		return false;
	if (replicated_is_disputed(r) && !replicated_may_lose(r, c))
		return false;
	return !check_precedes_join(r) || find_unchecked(t) == NULL;
}

bool check_allows_retirement(const struct volume_turn *t, const struct volume_copy *c)
{
	if (find_unchecked(t) != NULL || check_demands_remount(t))
		return false;
	if (!writer_has_source(t->view, c) || verdict_of(t, c) == VERDICT_DAMAGED)
		return true;
	return count_verdicts(t, VERDICT_DAMAGED) == 0;
}

/* A repair reads one copy and writes to all. */
bool check_allows_repair(const struct volume_turn *t, const char **ret_refusal)
{
	const struct volume_view *v = t->view;
	const bool has_damage = count_verdicts(t, VERDICT_DAMAGED) > 0;

	*ret_refusal = NULL;
	if (find_unchecked(t) != NULL || v->is_busy[LANE_CHECK] ||
	    (has_damage && count_verdicts(t, VERDICT_SOUND) > 0))
		return false;
	if (are_copies_equal(v->record) || !is_disputed(t))
		return true;
	COPIES_FOR(c, v->record)
		if (c->state == COPY_CURRENT && c->is_retiring)
			return false;
	if (v->record->differing_bytes > 0 ||
	    (v->facts->array == ARRAY_RESYNCING && v->facts->awaits_scan))
		*ret_refusal = "the copies may differ, so choose one first: see "
			       "docs/repair/volumes.md#the-copies-differ";
	return *ret_refusal == NULL && v->record->is_suspect && !v->record->is_comparing;
}

/* The kernel has cached blocks of the damaged copy, and would write them to the sound one. */
bool check_demands_remount(const struct volume_turn *t)
{
	const struct volume_copy *read = find_read_source(t->view);

	return t->view->facts->is_mounted && count_verdicts(t, VERDICT_SOUND) > 0 &&
	       count_verdicts(t, VERDICT_DAMAGED) > 0 &&
	       (read == NULL || verdict_of(t, read) == VERDICT_DAMAGED);
}
