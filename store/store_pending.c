/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: requests from other threads and their answers.
 *
 *   any thread:     pending_submit -> inbox
 *   store's loop:   inbox -> queue of its kind -> ... -> pending_answer
 *   caller's loop:  callback, free
 *
 * The inbox is a list under a lock. One post covers everything that arrives before it runs, so that
 * a thousand writers wake the store's loop once for each iteration. Every request has a deadline;
 * one timer is set to the earliest.
 *
 * An answer is a post to the caller's loop. If that is the store's own loop, the request is in
 * s->requests.delivering until the post has run, because a simulated crash drops it there.
 */
#include "base/limits.h"
#include "base/metrics.h"
#include "store/store_private.h"

METRIC_WITH(writes_pending, .name = "etcd_server_proposals_pending",
	    .help = "The current number of pending proposals to commit.", .type = METRIC_GAUGE_TYPE,
	    .on_use = true);
METRIC_WITH(writes_failed, .name = "etcd_server_proposals_failed_total",
	    .help = "The total number of failed proposals seen.", .on_use = true);

struct err store_err_no_leader = ERR_STATIC(ERR_UNAVAILABLE, "etcdserver: no leader");
struct err store_err_timeout = ERR_STATIC(ERR_TIMEOUT, "etcdserver: request timed out");
struct err store_err_too_many = ERR_STATIC(ERR_TOO_MANY_REQUESTS, "etcdserver: too many requests");
struct err store_err_no_space =
	ERR_STATIC(ERR_NO_SPACE, "etcdserver: mvcc: database space exceeded");
struct err store_err_future =
	ERR_STATIC(ERR_FUTURE_REVISION, "etcdserver: mvcc: required revision is a future revision");
struct err store_err_fenced = ERR_STATIC(ERR_CONFLICT, "the leader changed since this was decided");
struct err store_err_closed = ERR_STATIC(ERR_CLOSED, "the store is closing");
struct err store_err_too_large = ERR_STATIC(ERR_TOO_LARGE, "etcdserver: request is too large");

struct pending *pending_new(struct store *s, enum pending_kind kind, void *request,
			    struct loop *loop)
{
	struct pending *p = NEW(struct pending);

	if (kind == PENDING_WRITE)
		metric_add(&writes_pending, 1);
	p->s = s;
	p->kind = kind;
	p->request = request;
	p->loop = loop;
	p->deadline.index = SIZE_MAX;
	p->wait.index = SIZE_MAX;
	list_init(&p->link);
	list_init(&p->all);
	return p;
}

static void pending_free(struct pending *p)
{
	result_copy_free(p->result);
	err_free(p->error);
	if (p->arena != NULL) {
		arena_deinit(p->arena);
		free(p->arena);
	}
	free(p->body);
	free(p);
}

/* ---- in ---- */

static int64_t pending_cost(const struct pending *p)
{
	return (int64_t)p->body_len;
}

static const struct err *admit_request(struct store *s, const struct pending *p)
{
	int64_t requests = __atomic_add_fetch(&s->requests.count, 1, __ATOMIC_RELAXED);
	int64_t bytes = __atomic_add_fetch(&s->requests.bytes, pending_cost(p), __ATOMIC_RELAXED);

	if (p->request == NULL)
		return NULL; /* Requests of the store itself are few. */
	if (requests > LIMIT_STORE_PENDING_REQUESTS || bytes > LIMIT_STORE_PENDING_BYTES)
		return &store_err_too_many;
	return NULL;
}

static void post_answer(struct pending *p);

void pending_submit(struct pending *p, uint64_t timeout_ms)
{
	struct store *s = p->s;
	bool post = false;
	bool closed;

	p->deadline.key = timeout_ms; /* Converted to a time of the store's loop there. */
	p->err = admit_request(s, p);
	if (p->err != NULL) {
		post_answer(p);
		return;
	}
	pthread_mutex_lock(&s->requests.inbox_lock);
	closed = s->requests.inbox_closed;
	if (!closed) {
		list_push_back(&s->requests.inbox, &p->link);
		post = !s->requests.inbox_posted;
		s->requests.inbox_posted = true;
	}
	pthread_mutex_unlock(&s->requests.inbox_lock);
	if (closed) {
		p->err = &store_err_closed;
		post_answer(p);
	}
	if (post)
		loop_post(s->loop, &s->requests.inbox_post, s->requests.inbox_post.fn);
}

static void dispatch_request(struct store *s, struct pending *p)
{
	uint64_t timeout_ms = p->deadline.key;

	list_push_back(&s->requests.all, &p->all);
	if (timeout_ms > 0)
		heap_push(&s->requests.deadlines, &p->deadline, loop_now_ms(s->loop) + timeout_ms);
	if (s->failed)
		return;
	if (s->stopping) {
		pending_answer(p, &store_err_closed);
		return;
	}
	switch (p->kind) {
	case PENDING_WRITE:
		forward_submit(s, p);
		break;
	case PENDING_BARRIER:
	case PENDING_READ:
		read_submit(s, p);
		break;
	case PENDING_REVISION:
		pending_wait_revision(p, p->revision);
		break;
	case PENDING_LEASE:
		lease_submit(s, p);
		break;
	default:
		store_maintenance(s, p);
		break;
	}
}

static void arm_deadline_timer(struct store *s)
{
	struct heap_node *first = heap_min(&s->requests.deadlines);
	uint64_t now = loop_now_ms(s->loop);

	if (first == NULL || (loop_timer_active(&s->requests.deadline_timer) &&
			      s->requests.deadline_timer.node.key <= first->key))
		return;
	loop_timer_start(&s->requests.deadline_timer, first->key > now ? first->key - now : 0);
}

static void inbox_ready(struct loop_post *post)
{
	struct store *s = container_of(post, struct store, requests.inbox_post);
	struct list batch;
	struct list *link;

	list_init(&batch);
	pthread_mutex_lock(&s->requests.inbox_lock);
	list_splice_back(&batch, &s->requests.inbox);
	s->requests.inbox_posted = false;
	pthread_mutex_unlock(&s->requests.inbox_lock);
	while ((link = list_pop_front(&batch)) != NULL)
		dispatch_request(s, container_of(link, struct pending, link));
	arm_deadline_timer(s);
	raft_loop_turn(s);
}

static const struct err *timeout_error(const struct pending *p)
{
	if (p->kind == PENDING_REVISION)
		return &store_err_future;
	if (p->kind != PENDING_WRITE)
		return p->s->leader == 0 ? &store_err_no_leader : &store_err_timeout;
	return p->sequence == 0 ? &store_err_no_leader : &store_err_timeout;
}

static void deadline_passed(struct loop_timer *timer)
{
	struct store *s = container_of(timer, struct store, requests.deadline_timer);
	uint64_t now = loop_now_ms(s->loop);
	struct heap_node *first;

	if (s->failed)
		return;
	while ((first = heap_min(&s->requests.deadlines)) != NULL && first->key <= now) {
		struct pending *p = container_of(first, struct pending, deadline);

		pending_answer(p, timeout_error(p));
	}
	arm_deadline_timer(s);
}

void pending_init(struct store *s)
{
	pthread_mutex_init(&s->requests.inbox_lock, NULL);
	list_init(&s->requests.inbox);
	list_init(&s->requests.all);
	list_init(&s->requests.delivering);
	s->requests.inbox_post.fn = inbox_ready;
	loop_timer_init(&s->requests.deadline_timer, s->loop, deadline_passed);
}

/* ---- out ---- */

static void call_done(struct pending *p)
{
	switch (p->kind) {
	case PENDING_WRITE: {
		struct store_write *w = p->request;
		struct store_result failed = { .err = p->err };

		w->done(w, p->result != NULL ? p->result : &failed);
		break;
	}
	case PENDING_BARRIER:
	case PENDING_REVISION: {
		struct store_barrier *b = p->request;

		b->done(b, p->err, p->revision);
		break;
	}
	case PENDING_READ:
		read_deliver_range(p);
		break;
	case PENDING_LEASE: {
		struct store_lease_request *r = p->request;

		p->lease.err = p->err != NULL ? p->err : p->lease.err;
		r->done(r, &p->lease);
		break;
	}
	default:
		store_maintenance_deliver(p);
		break;
	}
}

/* Whether the answer is read from the state on the caller's loop. */
static bool reads_state(const struct pending *p)
{
	return p->kind == PENDING_READ && p->err == NULL;
}

static void on_delivery(struct loop_post *post)
{
	struct pending *p = container_of(post, struct pending, post);

	struct store *s = p->s;
	bool reads = reads_state(p);

	list_remove(&p->link);
	call_done(p);
	pending_free(p);
	if (reads)
		__atomic_sub_fetch(&s->reads_delivering, 1, __ATOMIC_RELEASE);
}

static void post_answer(struct pending *p)
{
	struct store *s = p->s;

	__atomic_sub_fetch(&s->requests.count, 1, __ATOMIC_RELAXED);
	__atomic_sub_fetch(&s->requests.bytes, pending_cost(p), __ATOMIC_RELAXED);
	list_init(&p->link);
	if (p->request == NULL || p->kind == PENDING_FOREIGN_READ) {
		pending_free(p);
		return;
	}
	if (reads_state(p))
		__atomic_add_fetch(&s->reads_delivering, 1, __ATOMIC_RELAXED);
	if (p->loop == s->loop && loop_is_current(s->loop))
		list_push_back(&s->requests.delivering, &p->link);
	loop_post(p->loop, &p->post, on_delivery);
}

void pending_answer(struct pending *p, const struct err *e)
{
	struct store *s = p->s;

	heap_remove(&s->requests.deadlines, &p->deadline);
	heap_remove(p->kind == PENDING_REVISION ? &s->requests.waiting_revision
						: &s->requests.waiting_index,
		    &p->wait);
	list_remove(&p->link);
	list_remove(&p->all);
	if (p->kind == PENDING_WRITE) {
		forward_remove(s, p);
		metric_add(&writes_pending, -1);
		/* Others were refused because of what they ask for. */
		metric_add(&writes_failed,
			   e != NULL && (e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT));
	}
	p->err = e;
	post_answer(p);
}

/* ---- waiting for the state ---- */

void pending_wait_applied(struct pending *p, uint64_t index)
{
	list_remove(&p->link);
	if (p->s->applied >= index)
		read_ready(p);
	else
		heap_push(&p->s->requests.waiting_index, &p->wait, index);
}

void pending_wait_revision(struct pending *p, int64_t revision)
{
	struct store *s = p->s;

	if (state_revision(s->state) >= revision) {
		p->revision = state_revision(s->state);
		pending_answer(p, NULL);
		return;
	}
	heap_push(&s->requests.waiting_revision, &p->wait, (uint64_t)revision);
}

void pending_release_waiting(struct store *s)
{
	int64_t revision = state_revision(s->state);
	struct heap_node *n;

	while ((n = heap_min(&s->requests.waiting_index)) != NULL && n->key <= s->applied) {
		heap_remove(&s->requests.waiting_index, n);
		read_ready(container_of(n, struct pending, wait));
	}
	while ((n = heap_min(&s->requests.waiting_revision)) != NULL &&
	       (int64_t)n->key <= revision) {
		struct pending *p = container_of(n, struct pending, wait);

		p->revision = revision;
		pending_answer(p, NULL);
	}
}

/* ---- ends ---- */

void pending_fail_all(struct store *s, const struct err *e)
{
	struct list *link;

	pthread_mutex_lock(&s->requests.inbox_lock);
	s->requests.inbox_closed = true;
	LIST_FOR(l, &s->requests.inbox)
		list_push_back(&s->requests.all, &container_of(l, struct pending, link)->all);
	pthread_mutex_unlock(&s->requests.inbox_lock);
	while ((link = list_first(&s->requests.all)) != NULL)
		pending_answer(container_of(link, struct pending, all), e);
}

static void free_list(struct list *head, size_t offset)
{
	struct list *link;

	while ((link = list_pop_front(head)) != NULL)
		pending_free((struct pending *)((char *)link - offset));
}

void pending_free_all(struct store *s)
{
	heap_deinit(&s->requests.deadlines); /* Modifies its nodes. */
	heap_deinit(&s->requests.waiting_index);
	heap_deinit(&s->requests.waiting_revision);
	free_list(&s->requests.inbox, offsetof(struct pending, link));
	free_list(&s->requests.all, offsetof(struct pending, all));
	free_list(&s->requests.delivering, offsetof(struct pending, link));
	pthread_mutex_destroy(&s->requests.inbox_lock);
}
