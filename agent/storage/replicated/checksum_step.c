/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: what the writer decides about checksums. The kernel verifies and repairs blocks by itself.
 *
 *   a member has none:      add them, one member at a time, while the array is whole
 *   a read finds bad data:  compare the copies, since the same disk may have more
 *   a crash outdates some:  the kernel recalculates them, and nothing is copied meanwhile
 */
#include "agent/storage/replicated/step.h"

#define AWAIT_RECALCULATION_MS 5000
#define REPORT_MS              5000

/* ---- bad blocks ---- */

/* What a gate has counted before this agent saw it was the business of an earlier one. */
static void note_bad_reads(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct checksum_memory *m = &t->memory->checksums;

	for (size_t i = 0; i < v->facts->gate_count; i++) {
		const struct gate_facts *g = &v->facts->gates[i];
		struct gate_damage *d = &m->damage[i];

		if (d->session != g->session)
			*d = (struct gate_damage){ g->session, g->bad_reads };
		if (g->bad_reads > d->bad_reads) {
			d->found_s = v->wall_s;
			m->is_comparison_due = true;
		}
		d->bad_reads = g->bad_reads;
	}
	/* A block that no copy can read would otherwise cause one comparison after the other. */
	if (v->record->is_comparing || replicated_is_disputed(v->record))
		m->is_comparison_due = false;
	t->effects->record.is_comparing |= m->is_comparison_due;
}

/* Not at each step: a comparison may find bad blocks all the time, and earlier masters drop the news. */
static void report_copies(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct checksum_memory *m = &t->memory->checksums;

	if (!v->may_write || v->now_ms < m->report_ms)
		return;
	for (size_t i = 0; i < v->record->count; i++) {
		const struct volume_copy *stored = &v->record->copies[i];
		const struct gate_facts *g = writer_gate_of(v, stored);
		struct volume_copy *c = &t->effects->record.copies[i];

		if (g == NULL || g->state != GATE_OPEN)
			continue;
		c->has_checksums = g->has_checksums && (c->has_checksums || !g->is_recalculating);
		c->damaged_s = max(c->damaged_s, m->damage[g - v->facts->gates].found_s);
		if (c->has_checksums != stored->has_checksums || c->damaged_s != stored->damaged_s)
			m->report_ms = v->now_ms + REPORT_MS;
	}
}

void checksums_watch(const struct volume_turn *t)
{
	note_bad_reads(t);
	report_copies(t);
}

/* ---- adding them ---- */

/* The kernel fails the whole copy if it meets a bad sector, so there must be another. */
static bool is_whole(const struct volume_view *v)
{
	size_t sources = 0;

	COPIES_FOR(c, v->record)
		sources += writer_has_source(v, c) && !c->is_retiring;
	return v->facts->array == ARRAY_IDLE && sources >= 2 && sources == v->facts->gate_count;
}

/* The copies take turns, so that one whose node cannot have checksums keeps no other waiting. */
bool checksums_add(const struct volume_turn *t)
{
	const struct volume_view *v = t->view;
	struct checksum_memory *m = &t->memory->checksums;

	if (!is_whole(v))
		return false;
	m->is_avoided = false;
	if (facts_are_recalculating(v->facts))
		return true;
	for (size_t i = 1; i <= v->record->count; i++) {
		const struct volume_copy *c = &v->record->copies[(m->turn + i) % v->record->count];
		const struct gate_facts *g = writer_gate_of(v, c);
		struct volume_job job = { JOB_ADD_CHECKSUMS,
					  .bytes_per_s = v->record->bytes_per_s };

		if (g == NULL || g->has_checksums || g->is_loop || !writer_address_job(v, c, &job))
			continue;
		if (!turn_start_job(t, job))
			return false;
		m->turn += i;
		return true;
	}
	return false;
}

/* ---- recalculation ---- */

/* Pods should read only verified blocks, but a large and busy volume would keep them down for long. */
bool checksums_allow_assembly(const struct volume_turn *t)
{
	return !facts_are_recalculating(t->view->facts) ||
	       t->view->now_ms >= t->memory->awaiting_ms + AWAIT_RECALCULATION_MS;
}

/* A member that is just getting its first checksums is as good a source as it was before. */
bool checksums_allow_join(const struct volume_turn *t)
{
	COPIES_FOR(c, t->view->record)
		if (writer_has_source(t->view, c) && writer_gate_of(t->view, c)->is_recalculating &&
		    c->session != t->memory->checksums.added_session)
			return false;
	return true;
}

/* Each further start would stop at the same bad sector, which the pods may never read. */
void checksums_note_loss(const struct volume_turn *t)
{
	const struct volume_facts *f = t->view->facts;

	for (size_t i = 0; i < f->gate_count; i++)
		t->memory->checksums.is_avoided |= f->gates[i].is_recalculating &&
						   f->gates[i].is_connected &&
						   f->gates[i].state == GATE_HOLDING;
}
