/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list of registered threads. Each thread updates its own counters without a lock. A lock
 * protects the list; it is held only for list operations and checks, so that a hanging thread does
 * not hold it.
 */
#include "base/progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/crash/work.h"
#include "base/os/malloc_arenas.h"

#define QUEUED_PART        4
#define SIGNAL_STACK_BYTES ((size_t)128 * 1024) /* Takes no memory until it is used. */

static struct {
	pthread_mutex_t lock;
	struct list threads; /* Under lock. */
	bool stalled;
} progress = { .lock = PTHREAD_MUTEX_INITIALIZER,
	       .threads = { &progress.threads, &progress.threads } };

static __thread struct progress self;

static void add_signal_stack(void)
{
	stack_t stack;

	if (sigaltstack(NULL, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0)
		return;
	stack = (stack_t){ .ss_size = SIGNAL_STACK_BYTES };
	stack.ss_sp = mmap(NULL, stack.ss_size, PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
	if (stack.ss_sp == MAP_FAILED)
		return;
	self.signal_stack = stack.ss_sp;
	sigaltstack(&stack, NULL);
}

static void remove_signal_stack(void)
{
	if (self.signal_stack == NULL)
		return;
	sigaltstack(&(stack_t){ .ss_flags = SS_DISABLE }, NULL);
	munmap(self.signal_stack, SIGNAL_STACK_BYTES);
	self.signal_stack = NULL;
}

void progress_register(const char *name)
{
	self = (struct progress){ .thread = pthread_self(), .tid = gettid(), .work = &work_thread };
	add_signal_stack();
	malloc_arenas_enter();
	snprintf(self.name, sizeof(self.name), "%s", name);
	pthread_mutex_lock(&progress.lock);
	list_push_back(&progress.threads, &self.link);
	pthread_mutex_unlock(&progress.lock);
}

void progress_unregister(void)
{
	pthread_mutex_lock(&progress.lock);
	list_remove(&self.link);
	pthread_mutex_unlock(&progress.lock);
	malloc_arenas_leave();
	remove_signal_stack();
}

void progress_set_wake(void (*wake)(void *data), void *data)
{
	pthread_mutex_lock(&progress.lock);
	self.wake = wake;
	self.wake_data = data;
	pthread_mutex_unlock(&progress.lock);
}

void progress_beat(void)
{
	__atomic_store_n(&self.beats, self.beats + 1, __ATOMIC_RELAXED);
}

void progress_slow_begin(void)
{
	__atomic_store_n(&self.slow, self.slow + 1, __ATOMIC_RELAXED);
}

void progress_slow_end(void)
{
	__atomic_store_n(&self.slow, self.slow - 1, __ATOMIC_RELAXED);
}

void progress_unwatched_begin(void)
{
	__atomic_store_n(&self.unwatched, self.unwatched + 1, __ATOMIC_RELAXED);
}

void progress_unwatched_end(void)
{
	__atomic_store_n(&self.unwatched, self.unwatched - 1, __ATOMIC_RELAXED);
}

void progress_note(const char *what, struct bytes detail)
{
	char *note = self.notes[self.note_count++ % PROGRESS_NOTES];
	size_t len = strnlen(what, PROGRESS_NOTE_BYTES / 2);
	size_t rest = min(detail.len, PROGRESS_NOTE_BYTES - len - 2);

	memcpy(note, what, len);
	note[len] = ' ';
	if (rest > 0)
		memcpy(note + len + 1, detail.data, rest);
	note[len + 1 + rest] = '\0';
}

const struct progress *progress_self(void)
{
	return &self;
}

void progress_each(void (*fn)(void *data, struct progress *p), void *data)
{
	pthread_mutex_lock(&progress.lock);
	LIST_FOR(l, &progress.threads) {
		fn(data, container_of(l, struct progress, link));
	}
	pthread_mutex_unlock(&progress.lock);
}

bool progress_is_stalled(void)
{
	return __atomic_load_n(&progress.stalled, __ATOMIC_RELAXED);
}

void progress_set_stalled(bool stalled)
{
	__atomic_store_n(&progress.stalled, stalled, __ATOMIC_RELAXED);
}

/* ---- step ---- */

void progress_stall_step(struct progress_stall *s, const struct progress_sample *sample)
{
	uint64_t ran_us = sample->cpu_us - min(s->cpu_us, sample->cpu_us);

	s->cpu_us = sample->cpu_us;
	/* The wait for a slow operation must not meet the shorter limit after its end. */
	s->slow = sample->slow || (s->slow && sample->beats == s->beats);
	if (sample->beats != s->beats) {
		s->beats = sample->beats;
		s->woken = s->reported = false;
		s->ran_us = s->queued_us = s->waited_us = 0;
	} else if (!s->woken) {
		s->woken = true; /* It may have been idle since the last check. */
	} else {
		ran_us = min(ran_us, sample->passed_us);
		s->ran_us += ran_us;
		if (sample->runnable)
			s->queued_us += (sample->passed_us - ran_us) / QUEUED_PART;
		else
			s->waited_us += sample->passed_us - ran_us;
	}
}

uint64_t progress_stall_ms(const struct progress_stall *s)
{
	return (s->ran_us + s->queued_us + s->waited_us) / 1000;
}

bool progress_stall_is_runnable(const struct progress_stall *s)
{
	return s->ran_us + s->queued_us > s->waited_us;
}

enum progress_verdict progress_stall_judge(const struct progress_stall *s, uint64_t limit_ms)
{
	const uint64_t ms = progress_stall_ms(s);
	const bool computes = s->ran_us / 1000 >= limit_ms / 2;
	uint64_t late_ms = limit_ms / 2;

	if (!computes && s->slow)
		late_ms *= PROGRESS_SLOW_FACTOR;
	if (!computes && (s->slow || s->queued_us > s->waited_us))
		limit_ms *= PROGRESS_SLOW_FACTOR;
	if (ms >= limit_ms)
		return PROGRESS_HANGS;
	return ms >= late_ms ? PROGRESS_LATE : PROGRESS_IN_TIME;
}
