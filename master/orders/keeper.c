/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the thread of keeper.h. It answers calls in order, and makes a round every second. */
#include "master/orders/keeper.h"

#include <urcu/urcu-memb.h>

#include "base/limits.h"
#include "base/os/system_clock.h"
#include "daemon/order_launch.h"
#include "master/orders/relay.h"
#include "master/upgrade/archives.h"

#define ROUND_MS           1000
#define CALLS_OF_A_MACHINE 8

static bool has_work(struct orders_keeper *k)
{
	scoped_arena a = { 0 };

	return orders_read(k->store, &a, NULL)->owner[0] != '\0';
}

static void run_round(struct orders_keeper *k)
{
	struct store_status st;

	store_status_get(k->store, &st);
	if (!st.ready)
		return;
	for (size_t i = 0; i < st.member_count; i++) {
		const struct store_member *m = &st.members[i];
		Tripod__V1__RelayedCall notice = TRIPOD__V1__RELAYED_CALL__INIT;

		notice.order = orders_open_id(k->store, m->name, true);
		if (notice.order != 0 && m->id == st.member_id)
			order_launch_for(notice.order);
		else if (notice.order != 0 && m->witness)
			relay_send(k->store, m->id, &notice);
	}
}

/* With the lock, which it gives up meanwhile. */
static void answer_first(struct orders_keeper *k)
{
	struct orders_call *c = container_of(list_pop_front(&k->calls), struct orders_call, link);

	k->call_count--;
	pthread_mutex_unlock(&k->lock);
	c->error = orders_answer(k, c);
	c->done(c);
	pthread_mutex_lock(&k->lock);
}

static void *run_thread(void *data)
{
	struct orders_keeper *k = data;
	uint64_t round_ms = 0;

	pthread_setname_np(pthread_self(), "orders");
	urcu_memb_register_thread();
	pthread_mutex_lock(&k->lock);
	while (k->call_count > 0 || (k->state == KEEPER_RUNNING && (k->is_due || has_work(k)))) {
		const struct timespec until = system_deadline(ROUND_MS);

		if (k->call_count > 0)
			answer_first(k);
		else if (!k->is_due)
			pthread_cond_clockwait(&k->wake, &k->lock, CLOCK_MONOTONIC, &until);
		if (k->state == KEEPER_CLOSED || (!k->is_due && system_monotonic_ms() < round_ms))
			continue;
		k->is_due = false;
		round_ms = system_monotonic_ms() + ROUND_MS;
		pthread_mutex_unlock(&k->lock);
		run_round(k);
		pthread_mutex_lock(&k->lock);
	}
	if (k->state == KEEPER_RUNNING)
		k->state = KEEPER_IDLE;
	urcu_memb_unregister_thread();
	pthread_mutex_unlock(&k->lock);
	return NULL;
}

/* With the lock. Returns whether the thread runs. */
static bool wake_thread(struct orders_keeper *k)
{
	if (k->state == KEEPER_IDLE) {
		pthread_join(k->thread, NULL);
		k->state = KEEPER_UNUSED;
	}
	if (k->state == KEEPER_UNUSED && pthread_create(&k->thread, NULL, run_thread, k) == 0)
		k->state = KEEPER_RUNNING;
	pthread_cond_signal(&k->wake);
	return k->state == KEEPER_RUNNING;
}

/* With the lock. One machine must not take the places of the others. */
static bool exceeds_share(const struct orders_keeper *k, const char *machine)
{
	size_t count = 0;

	LIST_FOR(l, &k->calls) {
		const char *other = container_of(l, struct orders_call, link)->machine;

		count += machine != NULL && other != NULL && strcmp(machine, other) == 0;
	}
	return count >= CALLS_OF_A_MACHINE;
}

static void submit_call(struct orders_handler *h, struct orders_call *c)
{
	struct orders_keeper *k = container_of(h, struct orders_keeper, handler);
	/* Machines leave room for the administrator who wants to cancel. */
	const size_t room = (size_t)LIMIT_MAINTENANCE_CALLS / (c->machine != NULL ? 2 : 1);
	bool is_queued;

	pthread_mutex_lock(&k->lock);
	is_queued = k->call_count < room && !exceeds_share(k, c->machine) && wake_thread(k);
	if (is_queued) {
		list_push_back(&k->calls, &c->link);
		k->call_count++;
	}
	pthread_mutex_unlock(&k->lock);
	if (is_queued)
		return;
	c->error = err_new(ERR_UNAVAILABLE, "this master is busy or stopping");
	c->done(c);
}

void orders_keeper_init(struct orders_keeper *k)
{
	k->handler.submit = submit_call;
	pthread_mutex_init(&k->lock, NULL);
	pthread_cond_init(&k->wake, NULL);
	list_init(&k->calls);
}

void orders_keeper_wake(struct orders_keeper *k)
{
	bool is_needed;

	urcu_memb_register_thread();
	archives_prune(k->dir, k->store);
	is_needed = has_work(k);
	urcu_memb_unregister_thread();
	pthread_mutex_lock(&k->lock);
	k->is_due = is_needed && wake_thread(k);
	pthread_mutex_unlock(&k->lock);
}

void orders_keeper_stop(struct orders_keeper *k)
{
	bool has_thread;

	pthread_mutex_lock(&k->lock);
	has_thread = k->state != KEEPER_UNUSED;
	k->state = KEEPER_CLOSED;
	pthread_cond_signal(&k->wake);
	pthread_mutex_unlock(&k->lock);
	if (has_thread)
		pthread_join(k->thread, NULL);
}
