/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scheduling queue of kube-scheduler, with the pods that have no node yet:
 *
 *   active         to be scheduled, by priority; within a priority namespaces take turns, and the
 *                  pods of a namespace go by the time of entry
 *   backoff        woken by an event, but still in back-off: 1 s, doubled up to 10 s
 *   unschedulable  rejected; retried after an event that may help, or after 5 minutes
 *   gated          has schedulingGates; only a change of the pod itself matters
 *
 * While the active queue is empty, pods are taken from the backoff queue early
 * (SchedulerPopFromBackoffQ), except after errors. Pure; the caller passes the time in ms of a
 * monotonic clock. One thread.
 */
#ifndef SCHED_QUEUE_H
#define SCHED_QUEUE_H

#include "sched/plugin.h"

enum queue_place { QUEUE_ACTIVE, QUEUE_BACKOFF, QUEUE_UNSCHEDULABLE, QUEUE_GATED, QUEUE_TRYING };

struct queued {
	struct pod *pod; /* Borrowed from the cache; pod->queued points back. */
	enum queue_place place;
	/* When it entered its present queue (the timestamp of kube-scheduler). */
	uint64_t since_ms;
	uint64_t retry_ms; /* End of its back-off. */
	uint64_t first_ms; /* Of its first attempt; 0: there was none. */
	uint32_t attempts, unschedulable_count, error_count;
	uint32_t rejectors; /* Plugins that rejected it in its last cycle; 0 after an error. */
	/* Number of evictions in progress for it. It is not retried meanwhile. */
	uint32_t preempting;
	bool full_backoff; /* See struct decision. */
	bool woken;        /* An event arrived while it could not be moved. */
	size_t index;      /* Index in its heap. */
	struct list link;  /* In its list. */
	uint64_t sequence;
	struct queue_lane *lane; /* While it is active. */
};

struct queue_heap {
	struct queued **items;
	size_t count, cap;
	bool (*before)(const struct queued *a, const struct queued *b);
};

struct queue {
	struct cache *cache;      /* For queueing hints. */
	struct map lanes;         /* The active pods, by namespace and priority. */
	struct queue_heap active; /* The first pod of each lane. */
	struct queue_heap backoff;
	struct list unschedulable; /* Oldest first. */
	struct list gated, trying;
	uint32_t active_count, unschedulable_count, gated_count;
	uint64_t sequence;
};

void sched_queue_init(struct queue *q, struct cache *cache);
void sched_queue_deinit(struct queue *q); /* Does not free the pods. */

/* Adds a new pod without a node. It must not be queued yet. */
void sched_queue_add(struct queue *q, struct pod *p, uint64_t now_ms);
/* Replaces `old` by `p`, its new version. A relevant change of the pod wakes it. */
void sched_queue_update(struct queue *q, const struct pod *old, struct pod *p, uint64_t now_ms);
/* Removes a pod that was deleted or bound. Does nothing if it is not queued. */
void sched_queue_remove(struct queue *q, struct pod *p);

/*
 * Returns the next pod to schedule, or NULL. It stays queued as TRYING until one of the next
 * functions is called.
 */
struct queued *sched_queue_pop(struct queue *q, uint64_t now_ms);
/* Plugins rejected the pod; `rejectors` has their bits. */
void sched_queue_refused(struct queue *q, struct queued *w, uint32_t rejectors, uint64_t now_ms);
/* The pod could not be bound because of an error. */
void sched_queue_failed(struct queue *q, struct queued *w, uint64_t now_ms);
/*
 * A pod that is being bound stays TRYING. sched_queue_failed puts it back, sched_queue_remove
 * removes it.
 */

/* Counts the evictions in progress for a pod: +1 at the start, -1 at the end. */
void sched_queue_preempting(struct queue *q, struct queued *w, int change, uint64_t now_ms);

/* Wakes the pods that the event may make schedulable. */
void sched_queue_event(struct queue *q, const struct event *e, uint64_t now_ms);
/* Moves a pod to the active or backoff queue, like a matching event. */
void sched_queue_activate(struct queue *q, struct queued *w, uint64_t now_ms);
/* The same for all unschedulable pods. */
void sched_queue_activate_all(struct queue *q, uint64_t now_ms);
/* Moves pods whose time has come. */
void sched_queue_tick(struct queue *q, uint64_t now_ms);
/* Time of the next sched_queue_tick; UINT64_MAX if there is none. */
uint64_t sched_queue_next_ms(const struct queue *q);

#endif
