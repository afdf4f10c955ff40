/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the methods of tripod.v1.Maintenance, for callers that were checked. Any master answers: it waits
 * for the leader's state, and writes only if what it has read is unchanged.
 */
#include <semaphore.h>

#include "base/cause/cause.h"
#include "base/limits.h"
#include "master/credentials/keeper.h"
#include "master/machines/machines.h"
#include "master/orders/keeper.h"
#include "master/rollout/requests.h"
#include "master/upgrade/archives.h"

#define ATTEMPTS 8
#define STORE_MS 3000

/* ---- the store ---- */

static struct err changed = ERR_STATIC(ERR_CONFLICT, "the rollout has changed meanwhile");

struct store_wait {
	struct store_write write;
	struct store_barrier barrier;
	bool has_compares;
	sem_t done;
	struct err *error;
};

static void end_wait(struct store_wait *w, const struct err *e)
{
	if (e != NULL)
		w->error = err_new(ERR_UNAVAILABLE, "%s", e->message);
	sem_post(&w->done);
}

static void on_written(struct store_write *write, const struct store_result *result)
{
	struct store_wait *w = container_of(write, struct store_wait, write);

	w->error = result->succeeded || !w->has_compares ? NULL : &changed;
	end_wait(w, result->err);
}

static void on_barrier(struct store_barrier *b, const struct err *e, int64_t revision)
{
	end_wait(container_of(b, struct store_wait, barrier), e);
}

struct err *orders_submit(struct orders_keeper *k, const Tripod__Log__Command *command)
{
	struct store_wait w = {
		{ .command = command, .loop = k->loop, .timeout_ms = STORE_MS, .done = on_written },
		{ .loop = k->loop, .timeout_ms = STORE_MS, .done = on_barrier },
		.has_compares =
			command != NULL && command->body_case == TRIPOD__LOG__COMMAND__BODY_TXN,
	};
	struct store_status st;

	store_status_get(k->store, &st);
	if (!st.ready)
		return err_new(ERR_UNAVAILABLE, "%s has no contact with a leader", k->name);
	sem_init(&w.done, 0, 0);
	if (command != NULL)
		store_write_submit(k->store, &w.write);
	else
		store_barrier_submit(k->store, &w.barrier);
	while (sem_wait(&w.done) != 0)
		;
	sem_destroy(&w.done);
	return w.error;
}

struct err *orders_write(struct orders_keeper *k, const struct orders_change *changes, size_t count)
{
	scoped_arena a = { 0 };

	return orders_submit(k, orders_command(&a, changes, count));
}

/* ---- methods ---- */

/* It reaches terminals and logs. */
static char *clean_message(struct arena *a, const char *text)
{
	char *copy = arena_strndup(a, text, strnlen(text, LIMIT_ORDER_MESSAGE_BYTES));

	for (char *p = copy; *p != '\0'; p++) {
		if (*p < ' ' || *p > '~')
			*p = ' ';
	}
	return copy;
}

/* A copy of bounded size, without unknown fields. NULL stays NULL. */
static Tripod__V1__OrderProgress *clean_progress(struct arena *a,
						 const Tripod__V1__OrderProgress *from)
{
	Tripod__V1__OrderProgress p = TRIPOD__V1__ORDER_PROGRESS__INIT;

	if (from == NULL)
		return NULL;
	p.step = from->step;
	p.trial = from->trial;
	p.boot_id = clean_message(a, arena_printf(a, "%.64s", from->boot_id));
	p.cause = (char *)cause_name(cause_find(BYTES_STR(from->cause)));
	return arena_dup(a, &p, sizeof(p));
}

static struct err *answer_report(struct orders_keeper *k, struct orders_call *c)
{
	const Tripod__V1__Order *report = (const void *)c->request;
	char *message = clean_message(&c->arena, report->message);
	Tripod__V1__OrderProgress *progress = clean_progress(&c->arena, report->progress);
	struct orders_change change = { ORDERS_KEY };
	Tripod__V1__Orders *orders = orders_read(k->store, &c->arena, &change.revision);
	Tripod__V1__Order *o =
		orders_find_open(orders, c->machine ?: k->name, c->machine == NULL || c->member);

	if (o == NULL || (report->id != 0 && report->id != o->id))
		return err_new(ERR_NOT_FOUND, "there is no such step for this machine");
	if (report->id != 0 && order_take_report(o, report->state, message, progress)) {
		change.message = &orders->base;
		TRY(orders_write(k, &change, 1));
	}
	o->target = orders->target;
	c->reply = &o->base;
	return NULL;
}

static struct err *answer_from_store(struct orders_keeper *k, struct orders_call *c)
{
	if (strcmp(c->method, "Report") == 0)
		return answer_report(k, c);
	if (strcmp(c->method, "Reboot") == 0)
		return rollout_answer_reboot(k, c);
	if (strcmp(c->method, "Machines") == 0)
		return machines_answer(k, c);
	if (strcmp(c->method, "Credentials") == 0)
		return credentials_answer(k, c);
	return rollout_answer_upgrade(k, c);
}

struct err *orders_answer(struct orders_keeper *k, struct orders_call *c)
{
	c->reply = c->request;
	if (strcmp(c->method, "Read") == 0)
		return archives_read(k->dir, &c->arena, (void *)c->request,
				     c->member ? ARCHIVE_RELAYED_BYTES : ARCHIVE_CHUNK_BYTES);
	if (strcmp(c->method, "Write") == 0)
		return archives_write(k->dir, (void *)c->request);
	TRY(orders_submit(k, NULL));
	for (int i = 0; i < ATTEMPTS; i++) {
		struct err *e = answer_from_store(k, c);

		if (e != &changed)
			return e;
	}
	return err_new(ERR_UNAVAILABLE, "%s", changed.message);
}
