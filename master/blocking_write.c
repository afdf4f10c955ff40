/* SPDX-License-Identifier: Apache-2.0 */
/* io: submits a command and waits for its result. The store's timeout bounds the wait. */
#include "master/blocking_write.h"

#include <semaphore.h>

#include "base/progress.h"

struct waiting_write {
	struct store_write write;
	sem_t done;
	struct err *error;
};

static void on_written(struct store_write *write, const struct store_result *result)
{
	struct waiting_write *w = container_of(write, struct waiting_write, write);

	if (result->err != NULL)
		w->error = err_copy(result->err);
	sem_post(&w->done);
}

struct err *blocking_write(struct store *store, struct loop *loop,
			   const Tripod__Log__Command *command)
{
	struct waiting_write w = { { .command = command, .loop = loop, .done = on_written } };

	sem_init(&w.done, 0, 0);
	store_write_submit(store, &w.write);
	progress_unwatched_begin();
	while (sem_wait(&w.done) != 0)
		;
	progress_unwatched_end();
	sem_destroy(&w.done);
	return w.error;
}
