/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Progress of the threads of this process, for a watchdog (master/watchdog.h).
 *
 * A registered thread increments its counter of beats before it waits for work, and sometimes
 * during work that can take seconds. A waiting thread can be woken, which causes a beat. So a
 * thread without a beat after a wake-up hangs, and threads need not report that they are idle.
 *
 * Functions without a `struct progress` apply to the calling thread. They are cheap, and do nothing
 * in a thread that is not registered.
 */
#ifndef BASE_PROGRESS_H
#define BASE_PROGRESS_H

#include <pthread.h>
#include <signal.h>
#include <sys/types.h>

#include "base/list.h"
#include "base/mem.h"

/* Threads block all signals but this one: its handler shows where a thread hangs. */
#define PROGRESS_SIGNAL (SIGRTMIN + 1)

#define PROGRESS_NOTES       8
#define PROGRESS_NOTE_BYTES  120
#define PROGRESS_SLOW_FACTOR 12

/* ---- how long a thread has hung (step) ---- */

/* A sample of a thread. */
struct progress_sample {
	uint32_t beats;
	uint64_t cpu_us; /* Total CPU time of the thread. */
	/* Since the last sample, without time in which the process was stopped. */
	uint64_t passed_us;
	bool runnable; /* It runs, or waits for a CPU. */
	bool slow;     /* It is in an operation that can take long. */
};

struct progress_stall {
	uint32_t beats;
	uint64_t cpu_us;
	bool woken; /* It was woken and should have made a beat. */
	bool slow;  /* At any sample since the last beat. */
	/* Time without a beat: on a CPU, a part of that waiting for a CPU, and sleeping. */
	uint64_t ran_us, queued_us, waited_us;
	uint64_t serial; /* For the watchdog: that of the thread's work when it was reported. */
	bool reported;   /* For the watchdog. */
};

enum progress_verdict { PROGRESS_IN_TIME, PROGRESS_LATE, PROGRESS_HANGS };

/*
 * Only a quarter of the time waiting for a CPU counts: threads do not hang just because a machine
 * is busy, but endless loops must be detected there too.
 */
void progress_stall_step(struct progress_stall *s, const struct progress_sample *sample);
uint64_t progress_stall_ms(const struct progress_stall *s);
/* Whether the stall is more one of running and waiting for a CPU than one of sleeping. */
bool progress_stall_is_runnable(const struct progress_stall *s);
/*
 * A thread is late at half of the limit, and hangs at the limit. Until its CPU time reaches half of
 * the limit, a slow operation multiplies both times by PROGRESS_SLOW_FACTOR, and a lack of CPU the
 * second one: a new process would wait for the same disk or CPU.
 */
enum progress_verdict progress_stall_judge(const struct progress_stall *s, uint64_t limit_ms);

/* ---- the threads ---- */

struct progress {
	struct list link;
	char name[16];
	pthread_t thread;
	pid_t tid;
	void (*wake)(void *data); /* How it is woken; NULL: it never waits for long. */
	void *wake_data;
	uint32_t beats;
	uint32_t slow; /* > 0: in an operation that can take long, such as fdatasync. */
	uint32_t unwatched;
	/* Its last requests, the newest at (note_count - 1) % PROGRESS_NOTES. */
	char notes[PROGRESS_NOTES][PROGRESS_NOTE_BYTES];
	uint32_t note_count;
	const struct work_thread *work;
	void *signal_stack;          /* NULL: it has that of a sanitizer, or none. */
	struct progress_stall stall; /* For the watchdog. */
};

/* Also gives the thread a stack on which a stack overflow can be handled. */
void progress_register(const char *name);
void progress_unregister(void);
/* Sets the function that wakes this thread; any thread may call it until the next
 * progress_set_wake. */
void progress_set_wake(void (*wake)(void *data), void *data);
void progress_beat(void);
/* May be nested, as the next two. */
void progress_slow_begin(void);
void progress_slow_end(void);
/* For calls that certainly end, but compute for minutes without a chance to report progress. No
 * other thread may wait for this one meanwhile. */
void progress_unwatched_begin(void);
void progress_unwatched_end(void);
/* Records what the thread starts to work on: "GET", "/api/v1/pods". Truncated at
 * PROGRESS_NOTE_BYTES. */
void progress_note(const char *what, struct bytes detail);
const struct progress *progress_self(void);

/* Calls fn for each registered thread; none can unregister meanwhile. */
void progress_each(void (*fn)(void *data, struct progress *p), void *data);

/* Returns whether the watchdog has found a hanging thread. For health checks; any thread. */
bool progress_is_stalled(void);
void progress_set_stalled(bool stalled);

#endif
