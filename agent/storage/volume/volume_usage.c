/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: timer -> list claims -> measure in a job -> publish the results. */
#include "agent/storage/volume/volume_usage.h"

#define SURVEY_MS 15000

struct item {
	struct volume_usage usage;
	const char *path;
	struct item *next;
};

struct list_of_items {
	struct arena arena;
	struct item *first;
};

struct volume_survey {
	struct loop *loop;
	struct loop_timer timer;
	struct worker *worker; /* A file server that hangs stops nothing else. NULL = none yet. */
	struct loop_job job;
	void (*list)(void *data, struct volume_survey *s);
	void (*ended)(void *data);
	void *data;
	struct list_of_items latest, next;
	bool busy, stopped;
};

static void run_survey(struct loop_job *job)
{
	struct volume_survey *s = container_of(job, struct volume_survey, job);

	for (struct item *i = s->next.first; i != NULL; i = i->next)
		if (i->path != NULL)
			i->usage.is_known = disk_space_read(i->path, &i->usage.space);
}

static void clear_items(struct list_of_items *l)
{
	arena_reset(&l->arena);
	l->first = NULL;
}

static void on_surveyed(struct loop_job *job)
{
	struct volume_survey *s = container_of(job, struct volume_survey, job);
	struct list_of_items old = s->latest;

	s->busy = false;
	s->latest = s->next;
	s->next = old;
	clear_items(&s->next);
	if (s->stopped)
		s->ended(s->data);
	else
		loop_timer_start(&s->timer, SURVEY_MS);
}

static void on_timer(struct loop_timer *timer)
{
	struct volume_survey *s = container_of(timer, struct volume_survey, timer);

	s->list(s->data, s);
	if (s->next.first == NULL) {
		clear_items(&s->latest);
		loop_timer_start(timer, SURVEY_MS);
		return;
	}
	s->busy = true;
	if (s->worker == NULL)
		s->worker = worker_new(s->loop, "usage");
	worker_submit(s->worker, &s->job, run_survey, on_surveyed);
}

void volume_survey_add(struct volume_survey *s, const struct volume_usage *u, const char *path)
{
	struct arena *a = &s->next.arena;
	struct item *i = ARENA_NEW(a, struct item);

	*i = (struct item){ .usage = *u, .next = s->next.first };
	i->usage.pod = arena_strdup(a, u->pod);
	i->usage.volume = arena_strdup(a, u->volume);
	i->usage.ns = arena_strdup(a, u->ns);
	i->usage.claim = arena_strdup(a, u->claim);
	i->path = path == NULL ? NULL : arena_strdup(a, path);
	s->next.first = i;
}

void volume_survey_each(const struct volume_survey *s,
			void (*fn)(void *data, const struct volume_usage *u), void *data)
{
	for (const struct item *i = s->latest.first; i != NULL; i = i->next)
		if (i->usage.is_known)
			fn(data, &i->usage);
}

struct volume_survey *volume_survey_new(struct loop *loop,
					void (*list)(void *data, struct volume_survey *s),
					void (*ended)(void *data), void *data)
{
	struct volume_survey *s = NEW(struct volume_survey);

	s->loop = loop;
	s->list = list;
	s->ended = ended;
	s->data = data;
	loop_timer_init(&s->timer, loop, on_timer);
	loop_timer_start(&s->timer, SURVEY_MS);
	return s;
}

bool volume_survey_stop(struct volume_survey *s)
{
	s->stopped = true;
	loop_timer_stop(&s->timer);
	return !s->busy;
}

void volume_survey_free(struct volume_survey *s)
{
	if (s->worker != NULL)
		worker_free(s->worker);
	arena_deinit(&s->latest.arena);
	arena_deinit(&s->next.arena);
	free(s);
}
