/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a small table for each kind of refusal, which is allocated at the first one. Clients cause the
 * notes, so each costs only a search of that table. [fields: unchecked]
 */
#include "api/server/state/refusal_report.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/cause/cause.h"

#define PAUSE_MS 120000

struct refusal {
	char who[344], what[512]; /* A service account's user name has up to 339 bytes. */
	const struct cause *cause;
	int64_t count;
	uint64_t first_ms, last_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct refusal *_Atomic tables[REFUSAL_KINDS];

/* With the lock. The row of `who`, or else the oldest. */
static struct refusal *find_row(struct refusal *table, const char *who)
{
	struct refusal *oldest = table;

	for (struct refusal *r = table; r < table + REFUSALS_OF_A_KIND; r++) {
		if (strcmp(r->who, who) == 0)
			return r;
		if (r->last_ms < oldest->last_ms)
			oldest = r;
	}
	return oldest;
}

void refusal_note(enum refusal_kind kind, const char *who, const struct err *what, uint64_t now_ms)
{
	struct refusal *r;

	pthread_mutex_lock(&lock);
	if (tables[kind] == NULL)
		tables[kind] = mem_zalloc(REFUSALS_OF_A_KIND * sizeof(*r));
	r = find_row(tables[kind], who);
	if (strcmp(r->who, who) != 0 || r->count == 0 || now_ms > r->last_ms + PAUSE_MS)
		*r = (struct refusal){ .first_ms = now_ms };
	snprintf(r->who, sizeof(r->who), "%s", who);
	snprintf(r->what, sizeof(r->what), "%s", what->message);
	r->cause = what->cause;
	r->count++;
	r->last_ms = max(r->last_ms, now_ms); /* Each loop has its own reading of the clock. */
	pthread_mutex_unlock(&lock);
}

void refusal_clear(enum refusal_kind kind, const char *who, uint64_t now_ms)
{
	struct refusal *r;

	if (tables[kind] == NULL)
		return;
	pthread_mutex_lock(&lock);
	r = find_row(tables[kind], who);
	if (strcmp(r->who, who) == 0) {
		r->count = 0;
		r->first_ms = r->last_ms = now_ms;
	}
	pthread_mutex_unlock(&lock);
}

static struct value describe_row(struct arena *a, const struct refusal *r, uint64_t now_ms)
{
	struct value row = value_object();

	value_set_str(a, &row, "who", arena_strdup(a, r->who));
	value_set_str(a, &row, "what", arena_strdup(a, r->what));
	value_set_nonempty(a, &row, "cause", cause_name(r->cause));
	value_set(a, &row, "count", value_int(r->count));
	value_set(a, &row, "lastedMs", value_int((int64_t)(r->last_ms - r->first_ms)));
	value_set(a, &row, "agoMs", value_int((int64_t)(max(now_ms, r->last_ms) - r->last_ms)));
	return row;
}

struct value refusal_report(struct arena *a, enum refusal_kind kind, uint64_t now_ms)
{
	const struct refusal *table = tables[kind];
	struct value rows = value_list();

	if (table == NULL)
		return rows;
	pthread_mutex_lock(&lock);
	for (const struct refusal *r = table; r < table + REFUSALS_OF_A_KIND; r++)
		if (r->who[0] != '\0')
			value_append(a, &rows, describe_row(a, r, now_ms));
	pthread_mutex_unlock(&lock);
	return rows;
}
