/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An in-memory API without a server and a virtual clock, for one thread. They implement struct
 * client and struct clock as far as the scheduler needs. fake_api_settle answers calls and delivers
 * watch events in order. Each call is a line of the transcript. Calls can be made to fail, or to
 * get no response.
 */
#ifndef TESTS_UNIT_SCHED_FAKE_API_H
#define TESTS_UNIT_SCHED_FAKE_API_H

#include "api/client/client.h"
#include "api/client/clock.h"
#include "api/machinery/value.h"
#include "base/heap.h"
#include "base/map.h"

struct fake_api {
	struct client client;
	struct clock clock;
	uint64_t now_ms;
	uint64_t look_us, looked_us; /* Duration of each reading of the clock; 0 by default. */
	uint64_t random;
	uint64_t term; /* Rejects fenced writes of other terms. 0 accepts all. */
	struct heap timers;
	uint32_t turns;     /* Number of timers that ran. */
	struct map objects; /* struct fake_object by "resource/ns/name". */
	struct list watches, calls, events;
	int64_t revision;
	struct buf transcript; /* NUL-terminated by fake_api_take_transcript. */
	char *taken;           /* The part that was returned last. */
	bool quiet;            /* Do not record a transcript. */
	bool hold;             /* Do not answer calls. */
	/*
	 * The next calls whose line contains `fail_at` return this error. *_done: the write is
	 * executed, but its response is lost.
	 */
	const char *fail_at;
	enum err_code fail_code;
	const char *fail_message;
	bool fail_done;
	uint32_t fail_times;
};

void fake_api_init(struct fake_api *f);
void fake_api_deinit(struct fake_api *f); /* No call may be in flight. */

/*
 * Stores an object, given as a tree of its kind. metadata.name must be set, and namespace if it is
 * namespaced.
 */
void fake_api_put(struct fake_api *f, const char *resource, struct type type, struct value *tree);
/* Makes a stored object undecodable by an invalid wire type in its last field. */
void fake_api_damage(struct fake_api *f, const char *resource, const char *ns, const char *name);
void fake_api_delete(struct fake_api *f, const char *resource, const char *ns, const char *name);
/* The object in the arena, or NULL. */
struct value *fake_api_get(struct fake_api *f, struct arena *a, const char *resource,
			   const char *ns, const char *name);

/* Answers calls and delivers events until there is nothing left to do at this time. */
void fake_api_settle(struct fake_api *f);
/* Advances the time and runs timers when they are due. */
void fake_api_advance(struct fake_api *f, uint64_t ms);
/* The calls since the last time. Valid until the next call. */
const char *fake_api_take_transcript(struct fake_api *f);

#endif
