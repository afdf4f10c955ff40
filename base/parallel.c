/* SPDX-License-Identifier: Apache-2.0 */
/* Each thread takes the next number from a shared counter. The calling thread is one of them. */
#include "base/parallel.h"

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/mem.h"

#define THREADS_MAX 8

struct range {
	_Atomic size_t next;
	size_t end;
	struct err *(*work)(void *data, size_t i);
	void *data;
	struct err *_Atomic error;
};

static void *run_work(void *data)
{
	struct range *r = data;
	size_t i;

	while (atomic_load(&r->error) == NULL && (i = atomic_fetch_add(&r->next, 1)) < r->end) {
		struct err *e = r->work(r->data, i), *none = NULL;

		if (e != NULL && !atomic_compare_exchange_strong(&r->error, &none, e))
			err_free(e);
	}
	return NULL;
}

struct err *parallel_range_run(size_t begin, size_t end, struct err *(*work)(void *data, size_t i),
			       void *data)
{
	struct range r = { .next = begin, .end = end, .work = work, .data = data };
	long processors = min(sysconf(_SC_NPROCESSORS_ONLN), (long)THREADS_MAX);
	pthread_t threads[THREADS_MAX];
	size_t count = 0;

	/* If a thread cannot be created, the others do its part. */
	while ((long)count + 1 < processors && begin + count + 1 < end &&
	       pthread_create(&threads[count], NULL, run_work, &r) == 0)
		count++;
	run_work(&r);
	while (count > 0)
		pthread_join(threads[--count], NULL);
	return atomic_load(&r.error);
}
