/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see deferral.h. */
#include "store/deferral.h"

#include <semaphore.h>

#include "store/state_impl.h"
#include "store/store_private.h"

struct fetch {
	struct loop_post post;
	struct store *store;
	struct database_backlog *backlog;
	sem_t done;
};

void store_deferral_set(struct store *s, uint32_t delay_ms)
{
	database_defer(s->state->database, delay_ms);
}

struct database_backlog *store_backlog_copy(struct store *s)
{
	return database_backlog_copy(s->state->database, &s->state->machine.leases);
}

static void on_fetch(struct loop_post *post)
{
	struct fetch *f = container_of(post, struct fetch, post);

	f->backlog = store_backlog_copy(f->store);
	sem_post(&f->done);
}

struct database_backlog *store_backlog_fetch(struct store *s)
{
	struct fetch f = { .store = s };

	sem_init(&f.done, 0, 0);
	loop_post(s->loop, &f.post, on_fetch);
	while (sem_wait(&f.done) != 0)
		;
	sem_destroy(&f.done);
	return f.backlog;
}
