/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What each thread is working on, and which work is set aside because it has crashed a daemon
 * (docs/internals/base/crashes.md).
 *
 *	WORK(work, "scheduler", describe_pod, pod, NULL);
 *
 *	if (work_is_set_aside(&work))
 *		return;
 *
 * Work lasts until the end of its block, and may be nested. It is described only after a crash, or
 * while other work of its actor is set aside.
 */
#ifndef BASE_CRASH_WORK_H
#define BASE_CRASH_WORK_H

#include "base/mem.h"

/* Has no pointers and no padding, since it is stored. Texts may be cut; unused bytes are zero. */
struct work_name {
	char actor[64]; /* "scheduler", "job-controller", "request" */
	/* The object. Without a resource, `ns` and `name` are a controller's key, or a path. */
	char group[256], resource[64], ns[64], name[256];
	char user[256], verb[32]; /* Of a request. */
	uint64_t
		variant; /* Separates work whose texts are equal, such as requests by their bodies. */
	uint64_t family; /* Equal for similar work, such as the pods of one owner; 0: none. */
};
#define WORK_TEXT_SET(field, text) work_text_set(field, sizeof(field), text)
void work_text_set(char *field, size_t size, const char *text); /* NULL counts as "". */
void work_name_set_object(struct work_name *n, const char *group, const char *resource,
			  const char *ns, const char *name);

struct work {
	const char *actor;
	/* Fills a zeroed name. Also runs in a signal handler, so it must not allocate or lock. */
	void (*describe)(const struct work *w, struct work_name *ret);
	const void *subject, *context; /* For `describe`. */
	bool is_essential; /* It is never skipped, so its crashes count towards safe mode. */
	uint64_t serial;
	struct work *outer;
};

struct work_thread {
	struct work *current;
	/* Atomic: other threads read both. */
	uint64_t serial;    /* Of the work that began last. */
	uint64_t outermost; /* The serial of the outermost work; 0: there is none. */
	size_t allocated;   /* By the outermost work through base/mem.h, whether freed or not. */
};
extern __thread struct work_thread work_thread;

struct work *work_begin(struct work *w);
void work_end(struct work *const *w);
#define WORK_OF_KIND_(name, actor, describe, subject, context, is_essential)                       \
	struct work name = { actor, describe, subject, context, is_essential, 0, NULL },           \
		    *const name##_scope __attribute__((cleanup(work_end), unused)) =               \
			    work_begin(&(name))
#define WORK(name, actor, describe, subject, context)                                              \
	WORK_OF_KIND_(name, actor, describe, subject, context, false)
#define ESSENTIAL_WORK(name, actor, describe, subject, context)                                    \
	WORK_OF_KIND_(name, actor, describe, subject, context, true)

/* To be called before a subject is freed, if this thread may still be working on it. */
void work_forget(const void *subject);
/* The innermost work of this thread that had begun when its serial was this one, or NULL. */
const struct work *work_since(uint64_t serial);
void work_describe(const struct work *w, struct work_name *ret);

/* ---- memory ---- */

#define WORK_MEMORY_STEP ((size_t)16 << 20)
struct work_memory_ops {
	/* The outermost work passes a multiple of the step by an allocation of `size` bytes. */
	void (*grows)(size_t size);
	void (*ended)(void); /* Work that has passed the first step. */
};
void work_watch_memory(const struct work_memory_ops *ops); /* Before other threads start. */
void work_count_allocation(size_t size); /* For base/mem.c, if there is current work. */

/* ---- work that is set aside; any thread ---- */

enum work_extent {
	WORK_ITSELF,
	WORK_FAMILY,
	WORK_TENANT, /* All work of the actor in one namespace; of requests, those of one user. */
	WORK_EXTENTS
};
bool work_name_covers(const struct work_name *a, enum work_extent extent,
		      const struct work_name *b);

struct set_aside {
	struct work_name name;
	enum work_extent extent;
	int64_t until_ms; /* Unix time. The owner of the list replaces it then. */
	char cause[128];  /* Of the last crash. */
};
/* Copies the list. Returns whether the former list had an item that this one lacks. */
bool set_aside_replace(const struct set_aside *items, size_t count);
const struct set_aside *set_aside_copy(struct arena *a, size_t *ret_count);
bool set_aside_has(const struct set_aside *item); /* One for the same work. */
bool work_is_set_aside(const struct work *w);

#endif
