/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a lock around the judgement, and the trials that the other masters have yet to get. These
 * travel in the periodic report of control_load.c. A master that is not ready sends none, and each
 * step drops the trials that are too old for one.
 */
#include "api/server/fitness/fitness_table.h"

#include <pthread.h>
#include <stdio.h>

/* Two rounds of this master and its agents. */
#define UNSENT_MAX (2 * FITNESS_OBSERVERS)

struct unsent_trial {
	char observer[FITNESS_NAME_MAX], host[MACHINE_ADDRESS_MAX], master[FITNESS_NAME_MAX];
	bool is_by_master;
	uint32_t ms;
	uint64_t added_ms;
};

struct fitness_table {
	pthread_mutex_t lock;
	struct fitness fitness;
	struct unsent_trial unsent[UNSENT_MAX]; /* The oldest first. */
	size_t unsent_count;
	struct fitness_vitals vitals;
	struct own_fitness own;
	void (*changed)(void *data);
	void *data;
};

struct fitness_table *fitness_table_new(void)
{
	struct fitness_table *t = NEW(struct fitness_table);

	pthread_mutex_init(&t->lock, NULL);
	return t;
}

void fitness_table_free(struct fitness_table *t)
{
	pthread_mutex_destroy(&t->lock);
	free(t);
}

void fitness_table_watch(struct fitness_table *t, void (*changed)(void *data), void *data)
{
	t->changed = changed;
	t->data = data;
}

/* Releases the lock first, since the watcher may read the table. */
static void unlock_and_notify(struct fitness_table *t, bool has_changed)
{
	pthread_mutex_unlock(&t->lock);
	if (has_changed && t->changed != NULL)
		t->changed(t->data);
}

void fitness_table_add_trial(struct fitness_table *t, const struct fitness_trial *trial,
			     uint64_t now_ms)
{
	struct unsent_trial u = { .is_by_master = trial->is_by_master,
				  .ms = trial->ms,
				  .added_ms = now_ms };

	snprintf(u.observer, sizeof(u.observer), "%s", trial->observer);
	snprintf(u.host, sizeof(u.host), "%s", trial->host);
	snprintf(u.master, sizeof(u.master), "%s", trial->master);
	pthread_mutex_lock(&t->lock);
	fitness_note_trial(&t->fitness, trial, now_ms);
	if (t->unsent_count < UNSENT_MAX)
		t->unsent[t->unsent_count++] = u;
	pthread_mutex_unlock(&t->lock);
}

void fitness_table_hint(struct fitness_table *t)
{
	pthread_mutex_lock(&t->lock);
	fitness_note_hint(&t->fitness);
	pthread_mutex_unlock(&t->lock);
}

void fitness_table_set_vitals(struct fitness_table *t, struct fitness_vitals vitals,
			      bool store_hangs)
{
	bool has_changed;

	pthread_mutex_lock(&t->lock);
	has_changed = t->own.store_hangs != store_hangs;
	t->vitals = vitals;
	t->own.store_hangs = store_hangs;
	unlock_and_notify(t, has_changed);
}

/* ---- reports ---- */

static Tripod__V1__Trial *describe_trial(struct arena *a, const struct unsent_trial *u)
{
	Tripod__V1__Trial *m = ARENA_NEW(a, Tripod__V1__Trial);

	tripod__v1__trial__init(m);
	m->master = arena_strdup(a, u->master);
	m->ms = u->ms;
	m->observer = arena_strdup(a, u->observer);
	m->host = arena_strdup(a, u->host);
	m->by_master = u->is_by_master;
	return m;
}

void fitness_table_report(struct fitness_table *t, struct arena *a, Tripod__V1__MasterLoad *load)
{
	pthread_mutex_lock(&t->lock);
	load->late_ms = t->vitals.late_ms;
	load->busy = t->vitals.is_busy;
	load->trial = arena_alloc(a, (t->unsent_count + 1) * sizeof(Tripod__V1__Trial *));
	for (size_t i = 0; i < t->unsent_count; i++)
		load->trial[load->n_trial++] = describe_trial(a, &t->unsent[i]);
	t->unsent_count = 0;
	pthread_mutex_unlock(&t->lock);
}

void fitness_table_receive(struct fitness_table *t, const Tripod__V1__MasterLoad *load,
			   uint64_t now_ms)
{
	pthread_mutex_lock(&t->lock);
	fitness_note_report(&t->fitness, load->master,
			    (struct fitness_vitals){ load->late_ms, load->busy }, now_ms);
	for (size_t i = 0; i < min(load->n_trial, (size_t)UNSENT_MAX); i++) {
		const Tripod__V1__Trial *m = load->trial[i];

		fitness_note_trial(&t->fitness,
				   &(struct fitness_trial){ m->observer, m->host, m->by_master,
							    m->master, m->ms },
				   now_ms);
	}
	pthread_mutex_unlock(&t->lock);
}

/* ---- verdicts ---- */

static void drop_old_trials(struct fitness_table *t, uint64_t now_ms)
{
	size_t kept = 0;

	for (size_t i = 0; i < t->unsent_count; i++)
		if (t->unsent[i].added_ms + 2 * FITNESS_STEP_MS > now_ms)
			t->unsent[kept++] = t->unsent[i];
	t->unsent_count = kept;
}

struct fitness_plan fitness_table_step(struct fitness_table *t, struct arena *a,
				       const struct fitness_view *view)
{
	const char *self = view->members[view->self].name;
	struct fitness_plan plan;
	bool was_replaceable;

	pthread_mutex_lock(&t->lock);
	drop_old_trials(t, view->now_ms);
	fitness_note_report(&t->fitness, self, t->vitals, view->now_ms);
	plan = fitness_step(&t->fitness, view);
	if (plan.successor != NULL)
		plan.successor = arena_strdup(a, plan.successor);
	was_replaceable = t->own.is_replaceable;
	t->own.is_replaceable = fitness_is_replaceable(&t->fitness, self);
	unlock_and_notify(t, t->own.is_replaceable != was_replaceable);
	return plan;
}

enum fitness_state fitness_table_state(struct fitness_table *t, const char *master)
{
	enum fitness_state state;

	pthread_mutex_lock(&t->lock);
	state = fitness_state_of(&t->fitness, master);
	pthread_mutex_unlock(&t->lock);
	return state;
}

void fitness_table_verdicts(struct fitness_table *t, struct fitness_verdict ret[FITNESS_MASTERS])
{
	pthread_mutex_lock(&t->lock);
	for (size_t i = 0; i < FITNESS_MASTERS; i++)
		ret[i] = t->fitness.masters[i].verdict;
	pthread_mutex_unlock(&t->lock);
}

struct own_fitness fitness_table_own(struct fitness_table *t)
{
	struct own_fitness own;

	pthread_mutex_lock(&t->lock);
	own = t->own;
	pthread_mutex_unlock(&t->lock);
	return own;
}
