/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the scheduling queue.
 *
 *   add -> active -> pop: trying -> rejected -> unschedulable -> event, 5 min -> backoff or active
 *                           |  '--> failed ---------------------------------> backoff
 *                           '-----> bound: remove
 *
 * Sources: kube-scheduler backend/queue/scheduling_queue.go, KEP-4247 (queueing hints), KEP-5142
 * (pop from backoff).
 */
#include "sched/queue.h"

#include "base/array.h"
#include "base/backoff.h"

#define BACKOFF_INITIAL_MS UINT64_C(1000)
#define BACKOFF_MAX_MS     UINT64_C(10000)
/* Retry times are rounded down to this, so that pods within a window are sorted by priority. */
#define BACKOFF_WINDOW_MS    UINT64_C(1000)
#define UNSCHEDULABLE_MAX_MS (UINT64_C(5) * 60 * 1000)

/* ---- heaps ---- */

static void heap_place(struct queue_heap *h, size_t i, struct queued *w)
{
	h->items[i] = w;
	w->index = i;
}

static void heap_up(struct queue_heap *h, size_t i)
{
	struct queued *w = h->items[i];

	while (i > 0 && h->before(w, h->items[(i - 1) / 2])) {
		heap_place(h, i, h->items[(i - 1) / 2]);
		i = (i - 1) / 2;
	}
	heap_place(h, i, w);
}

static void heap_down(struct queue_heap *h, size_t i)
{
	struct queued *w = h->items[i];

	for (;;) {
		size_t child = 2 * i + 1;

		if (child >= h->count)
			break;
		if (child + 1 < h->count && h->before(h->items[child + 1], h->items[child]))
			child++;
		if (!h->before(h->items[child], w))
			break;
		heap_place(h, i, h->items[child]);
		i = child;
	}
	heap_place(h, i, w);
}

static void heap_add(struct queue_heap *h, struct queued *w)
{
	ARRAY_GROW(h->items, h->count, h->cap);
	h->items[h->count++] = w;
	heap_up(h, h->count - 1);
}

static void heap_remove_item(struct queue_heap *h, struct queued *w)
{
	size_t i = w->index;
	struct queued *last = h->items[--h->count];

	ASSERT(i <= h->count && (last == w || h->items[i] == w));
	if (last == w)
		return;
	heap_place(h, i, last);
	heap_up(h, i);
	heap_down(h, last->index);
}

/* PrioritySort: higher priority first, then the earlier timestamp, then the order of creation. */
static bool before_active(const struct queued *a, const struct queued *b)
{
	if (a->pod->priority != b->pod->priority)
		return a->pod->priority > b->pod->priority;
	if (a->since_ms != b->since_ms)
		return a->since_ms < b->since_ms;
	return a->sequence < b->sequence;
}

static bool before_backoff(const struct queued *a, const struct queued *b)
{
	uint64_t x = a->retry_ms / BACKOFF_WINDOW_MS;
	uint64_t y = b->retry_ms / BACKOFF_WINDOW_MS;

	return x != y ? x < y : before_active(a, b);
}

/* ---- turns of namespaces ---- */

/* The active pods of one namespace and priority. */
struct queue_lane {
	uintptr_t key[2];
	uint64_t turn;        /* Among lanes of equal priority, the lowest is next. */
	struct queued *first; /* In queue.active. */
	struct queue_heap others;
};

static bool before_in_turn(const struct queued *a, const struct queued *b)
{
	if (a->pod->priority != b->pod->priority)
		return a->pod->priority > b->pod->priority;
	return a->lane->turn < b->lane->turn;
}

/* Moves the lane's next pod to q->active, or frees an empty lane. */
static void advance_lane(struct queue *q, struct queue_lane *lane)
{
	if (lane->others.count == 0) {
		free(lane->others.items);
		free(map_remove(&q->lanes, BYTES(lane->key, sizeof(lane->key))));
		return;
	}
	lane->first = lane->others.items[0];
	heap_remove_item(&lane->others, lane->first);
	heap_add(&q->active, lane->first);
}

static void enter_lane(struct queue *q, struct queued *w)
{
	const uintptr_t key[2] = { (uintptr_t)w->pod->ns, (uintptr_t)w->pod->priority };
	struct queue_lane *lane = map_get(&q->lanes, BYTES(key, sizeof(key)));

	if (lane == NULL) {
		lane = NEW(struct queue_lane);
		memcpy(lane->key, key, sizeof(key));
		lane->turn = q->sequence++;
		lane->others.before = before_active;
		map_set(&q->lanes, BYTES(lane->key, sizeof(key)), lane);
	} else { /* A pod that returns may be older than the first one. */
		heap_remove_item(&q->active, lane->first);
		heap_add(&lane->others, lane->first);
	}
	w->lane = lane;
	heap_add(&lane->others, w);
	advance_lane(q, lane);
}

static void leave_lane(struct queue *q, struct queued *w)
{
	if (w == w->lane->first) {
		heap_remove_item(&q->active, w);
		advance_lane(q, w->lane);
	} else {
		heap_remove_item(&w->lane->others, w);
	}
}

/* ---- queues ---- */

void sched_queue_init(struct queue *q, struct cache *cache)
{
	*q = (struct queue){ .cache = cache };
	q->active.before = before_in_turn;
	q->backoff.before = before_backoff;
	list_init(&q->unschedulable);
	list_init(&q->gated);
	list_init(&q->trying);
}

static void leave_queue(struct queue *q, struct queued *w)
{
	switch (w->place) {
	case QUEUE_ACTIVE:
		q->active_count--;
		leave_lane(q, w);
		break;
	case QUEUE_BACKOFF:
		heap_remove_item(&q->backoff, w);
		break;
	case QUEUE_UNSCHEDULABLE:
		q->unschedulable_count--;
		list_remove(&w->link);
		break;
	case QUEUE_GATED:
		q->gated_count--;
		list_remove(&w->link);
		break;
	case QUEUE_TRYING:
		list_remove(&w->link);
		break;
	}
}

static void enter_queue(struct queue *q, struct queued *w, enum queue_place place)
{
	w->place = place;
	switch (place) {
	case QUEUE_ACTIVE:
		q->active_count++;
		enter_lane(q, w);
		break;
	case QUEUE_BACKOFF:
		heap_add(&q->backoff, w);
		break;
	case QUEUE_UNSCHEDULABLE:
		q->unschedulable_count++;
		list_push_back(&q->unschedulable, &w->link);
		break;
	case QUEUE_GATED:
		q->gated_count++;
		list_push_back(&q->gated, &w->link);
		break;
	case QUEUE_TRYING:
		list_push_back(&q->trying, &w->link);
		break;
	}
}

static void move_to_queue(struct queue *q, struct queued *w, enum queue_place place)
{
	leave_queue(q, w);
	enter_queue(q, w, place);
}

static void free_entry(struct queue *q, struct queued *w)
{
	leave_queue(q, w);
	if (w->pod != NULL)
		w->pod->queued = NULL;
	free(w);
}

void sched_queue_deinit(struct queue *q)
{
	struct list *lists[] = { &q->unschedulable, &q->gated, &q->trying };

	while (q->active.count > 0)
		move_to_queue(q, q->active.items[0], QUEUE_TRYING);
	while (q->backoff.count > 0)
		move_to_queue(q, q->backoff.items[0], QUEUE_TRYING);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		LIST_FOR_SAFE(e, lists[i])
			free_entry(q, container_of(e, struct queued, link));
	}
	map_deinit(&q->lanes);
	free(q->active.items);
	free(q->backoff.items);
}

void sched_queue_add(struct queue *q, struct pod *p, uint64_t now_ms)
{
	struct queued *w = NEW(struct queued);

	ASSERT(p->queued == NULL);
	w->pod = p;
	w->since_ms = now_ms;
	w->sequence = q->sequence++;
	p->queued = w;
	if (p->gates > 0)
		w->rejectors = PLUGIN_BIT(PLUGIN_SCHEDULING_GATES);
	enter_queue(q, w, p->gates > 0 ? QUEUE_GATED : QUEUE_ACTIVE);
}

static bool is_backing_off(const struct queued *w, uint64_t now_ms)
{
	return w->retry_ms / BACKOFF_WINDOW_MS > now_ms / BACKOFF_WINDOW_MS;
}

void sched_queue_activate(struct queue *q, struct queued *w, uint64_t now_ms)
{
	w->woken = true;
	if (w->place == QUEUE_TRYING || w->place == QUEUE_ACTIVE || w->pod->gates > 0 ||
	    w->preempting > 0)
		return;
	w->woken = false;
	if (w->place == QUEUE_BACKOFF)
		return;
	move_to_queue(q, w, is_backing_off(w, now_ms) ? QUEUE_BACKOFF : QUEUE_ACTIVE);
}

/*
 * The plugins whose result may differ after this change of the pod. Other changes do not wake it,
 * since another attempt would only repeat the same Event.
 */
static uint32_t affected_plugins(const struct pod *old, const struct pod *p)
{
	uint32_t plugins = 0;

	/* Tolerations can only be added. */
	if (old->toleration_count != p->toleration_count)
		plugins |= PLUGIN_BIT(PLUGIN_TAINT_TOLERATION) |
			   PLUGIN_BIT(PLUGIN_NODE_UNSCHEDULABLE) |
			   PLUGIN_BIT(PLUGIN_POD_TOPOLOGY_SPREAD);
	if (!sched_labels_equal(&old->labels, &p->labels))
		plugins |= PLUGIN_BIT(PLUGIN_POD_TOPOLOGY_SPREAD) |
			   PLUGIN_BIT(PLUGIN_INTER_POD_AFFINITY);
	if (old->requests.milli_cpu > p->requests.milli_cpu ||
	    old->requests.memory > p->requests.memory)
		plugins |= PLUGIN_BIT(PLUGIN_NODE_RESOURCES_FIT);
	if (old->gates != p->gates)
		plugins |= PLUGIN_BIT(PLUGIN_SCHEDULING_GATES);
	if (old->devices != NULL && p->devices != NULL) {
		scoped_arena scratch = { 0 };

		if (!value_equal(&scratch, old->devices, p->devices))
			plugins |= PLUGIN_BIT(PLUGIN_DYNAMIC_RESOURCES);
	}
	return plugins;
}

void sched_queue_update(struct queue *q, const struct pod *old, struct pod *p, uint64_t now_ms)
{
	struct queued *w = old->queued;

	w->pod = p;
	p->queued = w;
	if (w->place == QUEUE_GATED) {
		if (p->gates > 0)
			return;
		w->since_ms = now_ms;
		w->rejectors = 0;
		move_to_queue(q, w, QUEUE_ACTIVE);
		return;
	}
	if (p->gates > 0 && w->place != QUEUE_TRYING) {
		move_to_queue(q, w, QUEUE_GATED);
		return;
	}
	if ((w->place == QUEUE_ACTIVE || w->place == QUEUE_BACKOFF) && old->priority != p->priority)
		move_to_queue(q, w, w->place);
	if (w->place == QUEUE_UNSCHEDULABLE && (w->rejectors & affected_plugins(old, p)) != 0)
		sched_queue_activate(q, w, now_ms);
}

void sched_queue_remove(struct queue *q, struct pod *p)
{
	if (p->queued != NULL)
		free_entry(q, p->queued);
}

struct queued *sched_queue_pop(struct queue *q, uint64_t now_ms)
{
	struct queued *w = q->active.count > 0 ? q->active.items[0] : NULL;

	if (w != NULL) {
		w->lane->turn = q->sequence++;
	} else if (q->backoff.count > 0) {
		w = q->backoff.items[0];
		/*
		 * After an error the back-off is not shortened, since the cause probably persists.
		 */
		if ((w->error_count > 0 || w->full_backoff) && is_backing_off(w, now_ms))
			w = NULL;
	}
	if (w == NULL)
		return NULL;
	move_to_queue(q, w, QUEUE_TRYING);
	if (w->attempts++ == 0)
		w->first_ms = now_ms;
	w->woken = false;
	return w;
}

static void requeue_pod(struct queue *q, struct queued *w, enum queue_place place)
{
	if (w->pod->gates > 0)
		place = QUEUE_GATED;
	move_to_queue(q, w, place);
}

void sched_queue_refused(struct queue *q, struct queued *w, uint32_t rejectors, uint64_t now_ms)
{
	ASSERT(w->place == QUEUE_TRYING);
	w->since_ms = now_ms;
	w->rejectors = rejectors;
	w->unschedulable_count++;
	w->error_count = 0;
	w->retry_ms =
		now_ms + backoff_after(w->unschedulable_count, BACKOFF_INITIAL_MS, BACKOFF_MAX_MS);
	requeue_pod(q, w, QUEUE_UNSCHEDULABLE);
}

void sched_queue_failed(struct queue *q, struct queued *w, uint64_t now_ms)
{
	ASSERT(w->place == QUEUE_TRYING);
	w->since_ms = now_ms;
	w->rejectors = 0;
	w->error_count++;
	w->retry_ms = now_ms + backoff_after(w->error_count, BACKOFF_INITIAL_MS, BACKOFF_MAX_MS);
	requeue_pod(q, w, QUEUE_BACKOFF);
}

void sched_queue_preempting(struct queue *q, struct queued *w, int change, uint64_t now_ms)
{
	w->preempting += (uint32_t)change;
	if (w->preempting == 0 && w->woken)
		sched_queue_activate(q, w, now_ms);
}

static bool may_help(const struct queue *q, const struct queued *w, const struct event *e)
{
	for (uint32_t bits = w->rejectors; bits != 0; bits &= bits - 1) {
		const struct plugin *p = sched_plugins[__builtin_ctz(bits)];

		if ((p->events & e->kind) == 0)
			continue;
		if (p->is_helpful == NULL || p->is_helpful(q->cache, w->pod, e))
			return true;
	}
	return false;
}

void sched_queue_activate_all(struct queue *q, uint64_t now_ms)
{
	LIST_FOR_SAFE(l, &q->unschedulable)
		sched_queue_activate(q, container_of(l, struct queued, link), now_ms);
}

void sched_queue_event(struct queue *q, const struct event *e, uint64_t now_ms)
{
	LIST_FOR_SAFE(l, &q->unschedulable) {
		struct queued *w = container_of(l, struct queued, link);

		if (!w->woken && w->pod != e->pod && may_help(q, w, e))
			sched_queue_activate(q, w, now_ms);
	}
}

void sched_queue_tick(struct queue *q, uint64_t now_ms)
{
	while (q->backoff.count > 0 && !is_backing_off(q->backoff.items[0], now_ms))
		move_to_queue(q, q->backoff.items[0], QUEUE_ACTIVE);
	LIST_FOR_SAFE(l, &q->unschedulable) {
		struct queued *w = container_of(l, struct queued, link);

		if (w->since_ms + UNSCHEDULABLE_MAX_MS > now_ms)
			break;
		sched_queue_activate(q, w, now_ms);
	}
}

uint64_t sched_queue_next_ms(const struct queue *q)
{
	uint64_t next = UINT64_MAX;

	if (q->backoff.count > 0)
		next = q->backoff.items[0]->retry_ms / BACKOFF_WINDOW_MS * BACKOFF_WINDOW_MS;
	LIST_FOR(l, &q->unschedulable) {
		const struct queued *w = container_of(l, struct queued, link);

		/* A pod with evictions in progress is woken by their end. */
		if (w->preempting > 0)
			continue;
		next = min(next, w->since_ms + UNSCHEDULABLE_MAX_MS);
		break;
	}
	return next;
}
