/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the search for Ingresses that HAProxy refuses.
 *
 *   NEW -> ACCEPTED         loaded
 *   NEW, CHANGED -> SUSPECT a load has failed; ACCEPTED too, if it fails without the others
 *   SUSPECT -> ON_TRIAL -> ACCEPTED, SUSPECT, or REFUSED if it was the only one on trial
 *   REFUSED -> CHANGED      it stays closed until it has passed a trial
 *
 * Trials get half as many suspects after a refusal and twice as many after a success, so that their
 * number is logarithmic for one cause, and linear for many. HAProxy's messages are not interpreted:
 * they differ between versions, and some name no file. If the configuration is invalid without any
 * Ingress, or valid with all, no Ingress is the cause and none is refused. A Gateway with all its
 * routes takes part like one Ingress.
 */
#include "agent/network/ingress/refusals.h"

/* Iterates over Ingresses and Gateways. The positions begin with 0. */
static struct ingress_row *next_row(const struct ingress_rows *rows, size_t pos[2])
{
	void *row;

	if (map_next(&rows->rows, &pos[0], NULL, &row) ||
	    map_next(&rows->gateways, &pos[1], NULL, &row))
		return row;
	return NULL;
}

/* Moves at most `limit` rows. Returns their number. */
static size_t move_rows(struct ingress_rows *rows, enum ingress_standing from,
			enum ingress_standing to, size_t limit)
{
	size_t pos[2] = { 0 }, n = 0;
	struct ingress_row *row;

	while (n < limit && (row = next_row(rows, pos)) != NULL) {
		if (row->standing != from)
			continue;
		row->standing = to;
		n++;
	}
	return n;
}

void ingress_search_begin(struct ingress_search *s, struct ingress_rows *rows)
{
	*s = (struct ingress_search){ .state = INGRESS_SEARCH_NEW,
				      .size = move_rows(rows, INGRESS_NEW, INGRESS_SUSPECT,
							SIZE_MAX) };
}

bool ingress_search_retry(struct ingress_search *s, struct ingress_rows *rows)
{
	size_t n = move_rows(rows, INGRESS_CHANGED, INGRESS_SUSPECT, SIZE_MAX);

	if (n > 0)
		*s = (struct ingress_search){ .state = INGRESS_SEARCH_SUSPECTS, .size = n };
	return n > 0;
}

bool ingress_search_prepare(struct ingress_search *s, struct ingress_rows *rows)
{
	size_t pos[2] = { 0 };

	if (s->state == INGRESS_SEARCH_SUSPECTS) {
		s->tried = move_rows(rows, INGRESS_SUSPECT, INGRESS_ON_TRIAL, s->size);
		if (s->tried == 0)
			s->state = INGRESS_SEARCH_NONE;
	}
	for (struct ingress_row *row; (row = next_row(rows, pos)) != NULL;) {
		/* One that arrives during a search must not be mistaken for those on trial. */
		row->closed = row->standing == INGRESS_NEW
				      ? s->state != INGRESS_SEARCH_NONE
				      : row->standing != INGRESS_ACCEPTED &&
						row->standing != INGRESS_ON_TRIAL;
	}
	return s->state != INGRESS_SEARCH_NONE;
}

static void judge_rows(struct ingress_rows *rows, const char *refusal)
{
	size_t pos[2] = { 0 };

	for (struct ingress_row *row; (row = next_row(rows, pos)) != NULL;) {
		if (row->standing != INGRESS_ON_TRIAL)
			continue;
		row->standing = refusal == NULL ? INGRESS_ACCEPTED : INGRESS_REFUSED;
		free(row->refusal);
		row->refusal = refusal == NULL ? NULL : mem_strdup(refusal);
	}
}

bool ingress_search_result(struct ingress_search *s, struct ingress_rows *rows, const char *refusal)
{
	if (s->state == INGRESS_SEARCH_SUSPECTS) {
		if (refusal != NULL && s->tried > 1)
			move_rows(rows, INGRESS_ON_TRIAL, INGRESS_SUSPECT, SIZE_MAX);
		else
			judge_rows(rows, refusal);
		s->size = refusal == NULL ? 2 * s->tried : (s->tried + 1) / 2;
		return refusal != NULL && s->tried == 1;
	}
	if (refusal == NULL) {
		s->state = INGRESS_SEARCH_SUSPECTS;
	} else if (s->state == INGRESS_SEARCH_NEW) {
		s->state = INGRESS_SEARCH_ALL;
		s->size += move_rows(rows, INGRESS_ACCEPTED, INGRESS_SUSPECT, SIZE_MAX);
	} else {
		ingress_search_end(s, rows);
	}
	return false;
}

void ingress_search_end(struct ingress_search *s, struct ingress_rows *rows)
{
	size_t pos[2] = { 0 };

	for (struct ingress_row *row; (row = next_row(rows, pos)) != NULL;) {
		if (row->standing == INGRESS_SUSPECT || row->standing == INGRESS_ON_TRIAL)
			row->standing = row->refusal == NULL ? INGRESS_NEW : INGRESS_CHANGED;
	}
	*s = (struct ingress_search){ 0 };
}

void ingress_refusals_loaded(struct ingress_rows *rows)
{
	move_rows(rows, INGRESS_NEW, INGRESS_ACCEPTED, SIZE_MAX);
}

void ingress_refusals_expire(struct ingress_rows *rows)
{
	move_rows(rows, INGRESS_REFUSED, INGRESS_CHANGED, SIZE_MAX);
}
