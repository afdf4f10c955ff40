/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: lets api/server/fitness/fitness.h judge the masters every second, and carries out its
 * plan: trials by this master and its agents, and a transfer of leadership. A transfer that fails
 * is planned again.
 */
#include <stdio.h>

#define LOG_COMPONENT "fitness"
#include "api/server/fitness/fitness_table.h"
#include "api/server/session/session_table.h"
#include "base/log.h"
#include "master/control/control.h"
#include "net/http/http_trials.h"

struct keeper {
	struct control_lane *lane;
	struct fitness_table *table;
	struct loop_timer timer;
	struct http_trials *trials; /* NULL until one is needed. */
	char host[MACHINE_ADDRESS_MAX];
	struct fitness_verdict logged[FITNESS_MASTERS];
	struct store_transfer transfer;
	bool is_transferring;
	struct loop_later later;
};

static bool serves_api(const struct store_member *m)
{
	return !m->witness && address_of_url(m->api_url) != NULL;
}

static struct fitness_member describe_member(const struct keeper *k, struct arena *a,
					     const struct store_member *m, bool is_self)
{
	const struct master_presence p = session_table_presence(k->lane->config->sessions, m->name,
								loop_now_ms(k->lane->loop));
	struct fitness_member found = { m->name, arena_host(a, address_of_url(m->api_url)),
					.may_lead = m->voter && !m->disk_full };

	if (is_self || (m->reachable && p.state == PRESENCE_READY))
		found.presence = MEMBER_PRESENT;
	else if (p.state == PRESENCE_STOPPING)
		found.presence = MEMBER_STOPPING;
	return found;
}

/* False: this master is no member yet. */
static bool fill_view(const struct keeper *k, struct arena *a, const struct store_status *st,
		      struct fitness_view *ret)
{
	*ret = (struct fitness_view){ .self = FITNESS_MASTERS,
				      .leads = st->role == STORE_LEADER,
				      .now_ms = loop_now_ms(k->lane->loop) };
	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++) {
		if (!serves_api(m))
			continue;
		if (m->id == st->member_id)
			ret->self = ret->count;
		ret->members[ret->count++] = describe_member(k, a, m, m->id == st->member_id);
	}
	return ret->self < ret->count;
}

static void log_verdicts(struct keeper *k)
{
	struct fitness_verdict now[FITNESS_MASTERS];

	fitness_table_verdicts(k->table, now);
	for (size_t i = 0; i < FITNESS_MASTERS; i++) {
		const struct fitness_verdict *v = &now[i];

		if (v->state == FITNESS_FAILING && k->logged[i].state == FITNESS_FIT)
			log_warn("a master is unfit to serve", LOG_STR("master", v->master),
				 LOG_STR("fault", fitness_fault_name(v->fault)),
				 LOG_STR("observers", v->complainers));
		if (v->state == FITNESS_FIT && k->logged[i].state != FITNESS_FIT &&
		    v->master[0] != '\0')
			log_info("a master is fit to serve again", LOG_STR("master", v->master));
		k->logged[i] = *v;
	}
}

/* ---- trials ---- */

static void on_trial(void *data, const char *master, uint32_t ms)
{
	struct keeper *k = data;

	fitness_table_add_trial(
		k->table,
		&(struct fitness_trial){ k->lane->config->name, k->host, true, master, ms },
		loop_now_ms(k->lane->loop));
}

static struct err *try_masters(struct keeper *k, const struct store_status *st)
{
	if (k->trials == NULL)
		TRY(http_trials_open(k->lane->loop, on_trial, k, &k->trials));
	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++)
		if (serves_api(m) && m->reachable)
			TRY(http_trials_send(k->trials, m->name, m->api_url));
	return NULL;
}

static void begin_round(struct keeper *k, const struct store_status *st, bool is_calm)
{
	const size_t agents = session_table_ask_for_trials(k->lane->config->sessions, is_calm);
	scoped_err struct err *e = is_calm && agents > 0 ? NULL : try_masters(k, st);

	if (e != NULL)
		log_debug("cannot try the masters", LOG_ERR(e));
}

/* ---- leadership ---- */

static void check_closed(struct keeper *k);

static void on_transferred(struct store_transfer *t, const struct err *e)
{
	struct keeper *k = container_of(t, struct keeper, transfer);

	k->is_transferring = false;
	if (e != NULL && e->code != ERR_NOT_LEADER)
		log_warn("cannot transfer leadership", LOG_ERR(e));
	check_closed(k);
}

static void hand_over_to(struct keeper *k, const struct store_status *st, const char *successor)
{
	for (const struct store_member *m = st->members; m < st->members + st->member_count; m++) {
		if (k->is_transferring || strcmp(m->name, successor) != 0)
			continue;
		log_warn("this master is unfit to serve, giving up leadership",
			 LOG_STR("successor", successor));
		k->is_transferring = true;
		k->transfer = (struct store_transfer){ .loop = k->lane->loop,
						       .to = m->id,
						       .done = on_transferred };
		store_transfer_submit(k->lane->config->store, &k->transfer);
	}
}

static void on_timer(struct loop_timer *timer)
{
	struct keeper *k = container_of(timer, struct keeper, timer);
	struct fitness_view view;
	struct fitness_plan plan;
	struct store_status st;
	scoped_arena a = { 0 };

	loop_timer_start(timer, FITNESS_STEP_MS);
	store_status_get(k->lane->config->store, &st);
	if (!fill_view(k, &a, &st, &view))
		return;
	snprintf(k->host, sizeof(k->host), "%s", view.members[view.self].host);
	plan = fitness_table_step(k->table, &a, &view);
	log_verdicts(k);
	if (plan.round != FITNESS_NO_ROUND)
		begin_round(k, &st, plan.round == FITNESS_CALM_ROUND);
	if (plan.successor != NULL)
		hand_over_to(k, &st, plan.successor);
}

/* ---- the component ---- */

static void *open_keeper(struct control_lane *l)
{
	struct keeper *k = NEW(struct keeper);

	k->lane = l;
	k->table = session_table_fitness(l->config->sessions);
	loop_timer_init(&k->timer, l->loop, on_timer);
	loop_timer_start(&k->timer, 0);
	return k;
}

static void on_closed(struct loop_later *later)
{
	struct keeper *k = container_of(later, struct keeper, later);

	k->lane->closed(k->lane);
	free(k);
}

static void check_closed(struct keeper *k)
{
	if (k->lane->closed != NULL && !k->is_transferring && k->trials == NULL)
		loop_later(k->lane->loop, &k->later, on_closed);
}

static void on_trials_closed(void *data)
{
	struct keeper *k = data;

	k->trials = NULL;
	check_closed(k);
}

static void close_keeper(void *component)
{
	struct keeper *k = component;

	loop_timer_stop(&k->timer);
	if (k->trials != NULL)
		http_trials_close(k->trials, on_trials_closed, k);
	check_closed(k);
}

const struct control_component control_fitness = { .name = "fitness",
						   .open = open_keeper,
						   .close = close_keeper };
