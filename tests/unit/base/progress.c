/* SPDX-License-Identifier: Apache-2.0 */
/* base/progress.h: how long a thread has hung, and the register of threads. */
#include <semaphore.h>

#include "base/progress.h"
#include "tests/lib/test.h"

#define MS 1000

static const struct {
	const char *what;
	struct progress_sample looks[5]; /* passed_us 0 ends them. */
	uint64_t want_ms;
} stalls[] = {
	{ "a thread that counts beats",
	  { { 1, 0, 100 * MS, false, false }, { 2, 0, 100 * MS, false, false } },
	  0 },
	{ "one that slept since the last look had no chance to",
	  { { 1, 0, 100 * MS, false, false }, { 1, 0, 60000 * MS, false, false } },
	  0 },
	{ "one that was woken and sleeps on",
	  { { 1, 0, 100 * MS, false, false },
	    { 1, 0, 1000 * MS, false, false },
	    { 1, 0, 100 * MS, false, false },
	    { 1, 0, 100 * MS, false, false } },
	  200 },
	{ "one that computes",
	  { { 1, 0, 100 * MS, false, false },
	    { 1, 0, 1000 * MS, true, false },
	    { 1, 100 * MS, 100 * MS, true, false },
	    { 1, 200 * MS, 100 * MS, true, false } },
	  200 },
	{ "one that gets a tenth of a processor",
	  { { 1, 0, 100 * MS, false, false },
	    { 1, 0, 1000 * MS, true, false },
	    { 1, 100 * MS, 1000 * MS, true, false } },
	  100 + 900 / 4 },
	{ "one that continues in the end",
	  { { 1, 0, 100 * MS, false, false },
	    { 1, 0, 1000 * MS, false, false },
	    { 1, 0, 4000 * MS, false, false },
	    { 2, 0, 100 * MS, false, false } },
	  0 },
	{ "processor time from before the stall does not count",
	  { { 1, 9000 * MS, 100 * MS, true, false },
	    { 1, 9500 * MS, 1000 * MS, true, false },
	    { 1, 9600 * MS, 100 * MS, true, false } },
	  100 },
};

TEST(progress, stall_time_depends_on_the_state_of_the_thread)
{
	for (size_t i = 0; i < ARRAY_SIZE(stalls); i++) {
		struct progress_stall s = { 0 };

		for (size_t k = 0; k < ARRAY_SIZE(stalls[i].looks); k++) {
			if (stalls[i].looks[k].passed_us == 0)
				break;
			progress_stall_step(&s, &stalls[i].looks[k]);
		}
		if (progress_stall_ms(&s) != stalls[i].want_ms)
			test_fail(__FILE__, __LINE__, "%s: %llu ms", stalls[i].what,
				  (unsigned long long)progress_stall_ms(&s));
	}
}

struct phase {
	uint64_t ms;
	uint64_t cpu_percent; /* 0: the thread sleeps. */
	bool slow;
};

static const struct {
	const char *what;
	struct phase phases[2];
	enum progress_verdict want; /* With a limit of 5 s. */
} verdicts[] = {
	{ "short work", { { 2400, 100, false } }, PROGRESS_IN_TIME },
	{ "long work", { { 2500, 100, false } }, PROGRESS_LATE },
	{ "endless loop", { { 5000, 100, false } }, PROGRESS_HANGS },
	{ "endless loop in a slow operation", { { 5000, 100, true } }, PROGRESS_HANGS },
	{ "endless loop on a busy machine", { { 25000, 10, false } }, PROGRESS_HANGS },
	{ "deadlock", { { 5000, 0, false } }, PROGRESS_HANGS },
	{ "starved", { { 24000, 10, false } }, PROGRESS_LATE },
	{ "starved for minutes", { { 240000, 1, false } }, PROGRESS_HANGS },
	{ "starved in a slow operation", { { 24000, 10, true } }, PROGRESS_IN_TIME },
	{ "starved, then a deadlock", { { 10000, 1, false }, { 3000, 0, false } }, PROGRESS_HANGS },
	{ "slow disk", { { 29900, 0, true } }, PROGRESS_IN_TIME },
	{ "very slow disk", { { 30000, 0, true } }, PROGRESS_LATE },
	{ "dead disk", { { 60000, 0, true } }, PROGRESS_HANGS },
	{ "slow disk, then work", { { 20000, 0, true }, { 100, 100, false } }, PROGRESS_IN_TIME },
	{ "slow disk, then a deadlock",
	  { { 9000, 0, true }, { 51000, 0, false } },
	  PROGRESS_HANGS },
	{ "a pause, then a slow disk", { { 2000, 0, false }, { 28000, 0, true } }, PROGRESS_LATE },
	{ "long work in a slow operation", { { 2500, 100, true } }, PROGRESS_LATE },
	{ "endless loop around one",
	  { { 3000, 100, true }, { 2000, 100, false } },
	  PROGRESS_HANGS },
};

static void sample_phase(struct progress_stall *s, const struct phase *phase)
{
	for (uint64_t ms = 0; ms < phase->ms; ms += 100) {
		const struct progress_sample sample = { .cpu_us =
								s->cpu_us + phase->cpu_percent * MS,
							.passed_us = 100 * MS,
							.runnable = phase->cpu_percent > 0,
							.slow = phase->slow };

		progress_stall_step(s, &sample);
	}
}

TEST(progress, waiting_for_a_disk_or_a_cpu_gets_more_time)
{
	for (size_t i = 0; i < ARRAY_SIZE(verdicts); i++) {
		struct progress_stall s = { .woken = true };

		sample_phase(&s, &verdicts[i].phases[0]);
		sample_phase(&s, &verdicts[i].phases[1]);
		if (progress_stall_judge(&s, 5000) != verdicts[i].want)
			test_fail(__FILE__, __LINE__, "%s", verdicts[i].what);
	}
}

TEST(progress, endless_retries_of_a_slow_operation_are_a_hang)
{
	struct progress_stall s = { .woken = true };

	for (int i = 0; i < 60; i++)
		sample_phase(&s, &(struct phase){ .ms = 1000, .slow = i % 2 == 0 });
	CHECK(progress_stall_judge(&s, 5000) == PROGRESS_HANGS);
	CHECK(!progress_stall_is_runnable(&s));
}

TEST(progress, a_beat_ends_all_extra_time)
{
	struct progress_stall s = { .woken = true };

	sample_phase(&s, &(struct phase){ .ms = 1000, .slow = true });
	sample_phase(&s, &(struct phase){ .ms = 8000, .cpu_percent = 1 });
	CHECK(progress_stall_is_runnable(&s));
	progress_stall_step(&s, &(struct progress_sample){ .beats = 1, .passed_us = MS });
	CHECK_INT(progress_stall_ms(&s), 0);
	CHECK(!s.slow);
}

TEST(progress, a_report_ends_with_its_stall)
{
	struct progress_stall s = { .beats = 1, .reported = true };

	progress_stall_step(&s, &(struct progress_sample){ .beats = 1, .passed_us = MS });
	CHECK(s.reported);
	progress_stall_step(&s, &(struct progress_sample){ .beats = 2, .passed_us = MS });
	CHECK(!s.reported);
}

struct seen {
	int threads;
	uint32_t beats, slow;
	char note[PROGRESS_NOTE_BYTES];
};

static void see(void *data, struct progress *p)
{
	struct seen *seen = data;

	if (strcmp(p->name, "worker") != 0)
		return;
	seen->threads++;
	seen->beats = __atomic_load_n(&p->beats, __ATOMIC_RELAXED);
	seen->slow = __atomic_load_n(&p->slow, __ATOMIC_RELAXED);
	memcpy(seen->note, p->notes[(p->note_count - 1) % PROGRESS_NOTES], sizeof(seen->note));
}

static sem_t ready, looked;

static void *work(void *data)
{
	char path[4 * PROGRESS_NOTE_BYTES];

	memset(path, 'x', sizeof(path));
	progress_register("worker");
	progress_beat();
	progress_beat();
	progress_slow_begin();
	progress_note("GET", BYTES(path, sizeof(path)));
	sem_post(&ready);
	sem_wait(&looked);
	progress_slow_end();
	progress_unregister();
	return NULL;
}

TEST(progress, a_registered_thread_is_listed_until_it_ends)
{
	struct seen seen = { 0 };
	pthread_t thread;

	sem_init(&ready, 0, 0);
	sem_init(&looked, 0, 0);
	CHECK(pthread_create(&thread, NULL, work, NULL) == 0);
	sem_wait(&ready);
	progress_each(see, &seen);
	CHECK_INT(seen.threads, 1);
	CHECK_INT(seen.beats, 2);
	CHECK_INT(seen.slow, 1);
	CHECK_INT(strlen(seen.note), PROGRESS_NOTE_BYTES - 1);
	CHECK(strncmp(seen.note, "GET xxx", 7) == 0);
	sem_post(&looked);
	pthread_join(thread, NULL);
	seen.threads = 0;
	progress_each(see, &seen);
	CHECK_INT(seen.threads, 0);
}
