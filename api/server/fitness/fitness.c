/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: judges the masters, and decides on trials and on a change of the leader.
 *
 * No master is failing for being slow, but only for being much slower than another. So a fault that
 * all share, or one of an observer, changes nothing.
 */
#include "api/server/fitness/fitness.h"

#include <stdio.h>

#include "base/backoff.h"

#define SLOW_MS     900  /* A trial that has needed a second SYN. */
#define BAD_MS      1000 /* The mean of a series. */
#define DEAD_MS     1800 /* The same, and so high that one observer's word is enough. */
#define CONTRAST    4
#define TRIALS      5 /* In a series that counts. */
#define RECENT      3 /* So many good trials in a row withdraw a complaint. */
#define STALE_MS    10000
#define NO_COST     UINT32_MAX
#define AGENT_SHARE 4 /* One agent in so many must complain. */

#define STARVED_MS       100
#define STARVED_CONTRAST 10
#define OVERLOADED_MS    500
#define FLAPS_WITHIN_MS  30000

#define PROBATION_FIRST_MS 5000
#define PROBATION_MAX_MS   120000
#define FORGIVEN_MS        300000
#define PAUSE_FIRST_MS     2000
#define PAUSE_MAX_MS       3600000

#define CALM_ROUND_MS  30000
#define DOUBT_ROUND_MS 3000
#define DOUBT_MS       10000
#define QUICK_MS       30000

static int find_master(const struct fitness *f, const char *name)
{
	for (int i = 0; i < FITNESS_MASTERS && name[0] != '\0'; i++)
		if (strcmp(f->masters[i].verdict.master, name) == 0)
			return i;
	return -1;
}

static bool shares_machine(const struct fitness_observer *o, const struct fitness_master *m)
{
	return strcmp(o->host, m->host) == 0;
}

/* Whether the observer's trials at `other` show what it could expect of `master`. */
static bool is_comparable(const struct fitness *f, const struct fitness_observer *o, int master,
			  int other)
{
	return other != master && f->masters[other].is_present &&
	       !shares_machine(o, &f->masters[other]);
}

/* ---- evidence ---- */

static void begin_doubt(struct fitness *f, uint64_t now_ms)
{
	if (now_ms >= f->doubt_until_ms + QUICK_MS)
		f->quick_until_ms = now_ms + QUICK_MS;
	f->doubt_until_ms = now_ms + DOUBT_MS;
}

/* A new observer replaces the one that has been silent for longest. */
static struct fitness_observer *claim_observer(struct fitness *f, const struct fitness_trial *t)
{
	struct fitness_observer wanted = { .is_master = t->is_by_master }, *oldest = f->observers;

	snprintf(wanted.name, sizeof(wanted.name), "%s", t->observer);
	snprintf(wanted.host, sizeof(wanted.host), "%s", t->host);
	for (struct fitness_observer *o = f->observers; o < f->observers + FITNESS_OBSERVERS; o++) {
		if (o->is_master == wanted.is_master && strcmp(o->name, wanted.name) == 0 &&
		    strcmp(o->host, wanted.host) == 0)
			return o;
		if (o->heard_ms < oldest->heard_ms)
			oldest = o;
	}
	*oldest = wanted;
	return oldest;
}

/* An observer that reaches no master, as behind a firewall, must not keep the trials going. */
static bool is_slow_everywhere(const struct fitness *f, const struct fitness_observer *o,
			       int master)
{
	size_t others = 0, slow = 0;

	for (int i = 0; i < FITNESS_MASTERS; i++) {
		if (!is_comparable(f, o, master, i))
			continue;
		others++;
		slow += o->series[i].ms[0] >= SLOW_MS;
	}
	return others > 0 && slow == others;
}

void fitness_note_trial(struct fitness *f, const struct fitness_trial *t, uint64_t now_ms)
{
	const int master = find_master(f, t->master);
	struct fitness_observer *o;
	struct fitness_series *s;

	if (master < 0 || !f->masters[master].is_present)
		return;
	o = claim_observer(f, t);
	s = &o->series[master];
	if (now_ms >= s->newest_ms + STALE_MS)
		s->count = 0;
	memmove(s->ms + 1, s->ms, sizeof(s->ms) - sizeof(s->ms[0]));
	s->ms[0] = (uint16_t)min(t->ms, (uint32_t)FITNESS_FAILED_MS);
	s->count += s->count < FITNESS_WINDOW;
	s->newest_ms = o->heard_ms = now_ms;
	if (t->ms >= SLOW_MS && !is_slow_everywhere(f, o, master))
		begin_doubt(f, now_ms);
}

void fitness_note_report(struct fitness *f, const char *master, struct fitness_vitals vitals,
			 uint64_t now_ms)
{
	const int i = find_master(f, master);

	if (i < 0)
		return;
	f->has_hint |= now_ms > f->masters[i].reported_ms + FITNESS_STEP_MS * 3 / 2;
	f->masters[i].reported_ms = now_ms;
	f->masters[i].vitals = vitals;
}

void fitness_note_hint(struct fitness *f)
{
	f->has_hint = true;
}

static const struct fitness_member *find_member(const struct fitness_view *v, const char *name)
{
	for (size_t i = 0; i < v->count; i++)
		if (strcmp(v->members[i].name, name) == 0)
			return &v->members[i];
	return NULL;
}

static void forget_master(struct fitness *f, int master)
{
	f->masters[master] = (struct fitness_master){ 0 };
	for (size_t i = 0; i < FITNESS_OBSERVERS; i++)
		f->observers[i].series[master] = (struct fitness_series){ 0 };
}

static void update_master(struct fitness *f, const struct fitness_member *from, uint64_t now_ms)
{
	const int known = find_master(f, from->name);
	struct fitness_master *m = f->masters + max(known, 0);

	while (known < 0 && m->verdict.master[0] != '\0')
		m++;
	if (m->is_present && from->presence == MEMBER_ABSENT) {
		memmove(m->absences_ms + 1, m->absences_ms,
			sizeof(m->absences_ms) - sizeof(m->absences_ms[0]));
		m->absences_ms[0] = now_ms;
	}
	f->has_hint |= m->is_present != (from->presence == MEMBER_PRESENT);
	snprintf(m->verdict.master, sizeof(m->verdict.master), "%s", from->name);
	snprintf(m->host, sizeof(m->host), "%s", from->host);
	m->is_present = from->presence == MEMBER_PRESENT;
	m->may_lead = from->may_lead;
}

static void update_masters(struct fitness *f, const struct fitness_view *v)
{
	for (int i = 0; i < FITNESS_MASTERS; i++)
		if (find_member(v, f->masters[i].verdict.master) == NULL)
			forget_master(f, i);
	for (size_t i = 0; i < v->count; i++)
		update_master(f, &v->members[i], v->now_ms);
}

/* ---- faults ---- */

static uint32_t mean_cost(const struct fitness_series *s, uint64_t now_ms)
{
	uint32_t sum = 0;

	if (s->count < TRIALS || now_ms >= s->newest_ms + STALE_MS)
		return NO_COST;
	for (size_t i = 0; i < s->count; i++)
		sum += s->ms[i];
	return sum / s->count;
}

static bool was_slow_lately(const struct fitness_series *s)
{
	for (size_t i = 0; i < RECENT; i++)
		if (s->ms[i] >= SLOW_MS)
			return true;
	return false;
}

/* Of the trials of one master at another, or at itself. */
static uint32_t cost_between(const struct fitness *f, int from, int to, uint64_t now_ms)
{
	for (const struct fitness_observer *o = f->observers; o < f->observers + FITNESS_OBSERVERS;
	     o++)
		if (to >= 0 && o->is_master && find_master(f, o->name) == from &&
		    shares_machine(o, &f->masters[from]))
			return mean_cost(&o->series[to], now_ms);
	return NO_COST;
}

/* The observer's best other master. Two masters have no third, so they compare the two directions. */
static uint32_t find_reference(const struct fitness *f, const struct fitness_observer *o,
			       int master, uint64_t now_ms)
{
	uint32_t best = NO_COST;
	bool has_other = false;

	for (int i = 0; i < FITNESS_MASTERS; i++) {
		if (!is_comparable(f, o, master, i))
			continue;
		has_other = true;
		best = min(best, mean_cost(&o->series[i], now_ms));
	}
	return has_other || !o->is_master
		       ? best
		       : cost_between(f, master, find_master(f, o->name), now_ms);
}

struct poll {
	size_t agents, agents_against, masters_against;
	bool is_certain;
	char complainers[sizeof(((struct fitness_verdict *)NULL)->complainers)];
};

static void ask_observer(const struct fitness *f, const struct fitness_observer *o, int master,
			 uint64_t now_ms, struct poll *p)
{
	const uint32_t cost = mean_cost(&o->series[master], now_ms);
	const size_t len = strlen(p->complainers);
	uint32_t reference;

	if (cost == NO_COST || shares_machine(o, &f->masters[master]))
		return;
	reference = find_reference(f, o, master, now_ms);
	if (reference >= BAD_MS)
		return;
	p->agents += !o->is_master;
	if (cost < BAD_MS || cost < CONTRAST * reference || !was_slow_lately(&o->series[master]))
		return;
	p->agents_against += !o->is_master;
	p->masters_against += o->is_master;
	p->is_certain |= cost >= DEAD_MS;
	if (len + strlen(o->name) + sizeof(", ") <= sizeof(p->complainers) &&
	    strstr(p->complainers, o->name) == NULL)
		snprintf(p->complainers + len, sizeof(p->complainers) - len, "%s%s",
			 len > 0 ? ", " : "", o->name);
}

/* Its clients would follow the virtual IP or the Service, and overload the next master. */
static bool is_overloaded(const struct fitness *f, int master, uint64_t now_ms)
{
	const uint32_t own_cost = cost_between(f, master, master, now_ms);

	return f->masters[master].vitals.is_busy && own_cost >= OVERLOADED_MS;
}

/* A master's complaint alone may be about its own link, so most of them must agree. */
static bool is_unanswered(const struct fitness *f, int master, uint64_t now_ms, struct poll *p)
{
	size_t others = 0;

	for (int i = 0; i < FITNESS_MASTERS; i++)
		others += i != master && f->masters[i].is_present;
	for (size_t i = 0; i < FITNESS_OBSERVERS; i++)
		ask_observer(f, &f->observers[i], master, now_ms, p);
	if (!p->is_certain && p->agents_against + p->masters_against < 2)
		return false;
	return ((p->agents_against > 0 && p->agents_against * AGENT_SHARE >= p->agents) ||
		p->masters_against * 2 > others) &&
	       !is_overloaded(f, master, now_ms);
}

static bool is_starved(const struct fitness *f, int master)
{
	const struct fitness_vitals own = f->masters[master].vitals;

	for (int i = 0; i < FITNESS_MASTERS; i++)
		if (i != master && f->masters[i].is_present && own.late_ms >= STARVED_MS &&
		    own.late_ms / STARVED_CONTRAST >= f->masters[i].vitals.late_ms)
			return !own.is_busy;
	return false;
}

static bool is_recent(uint64_t then_ms, uint64_t now_ms)
{
	return then_ms != 0 && now_ms - then_ms < FLAPS_WITHIN_MS;
}

/* Unless a third master is steady, it may be the judging one that flaps. */
static bool is_flapping(const struct fitness *f, int master, int self, uint64_t now_ms)
{
	const struct fitness_master *m = &f->masters[master];

	if (m->is_present || !is_recent(m->absences_ms[FITNESS_ABSENCES - 1], now_ms))
		return false;
	for (int i = 0; i < FITNESS_MASTERS; i++)
		if (i != self && f->masters[i].is_present &&
		    !is_recent(f->masters[i].absences_ms[0], now_ms))
			return true;
	return false;
}

static enum fitness_fault find_fault(const struct fitness *f, int master, int self, uint64_t now_ms,
				     struct poll *p)
{
	if (!f->masters[master].is_present)
		return is_flapping(f, master, self, now_ms) ? FITNESS_FLAPPING : FITNESS_NO_FAULT;
	if (is_starved(f, master))
		return FITNESS_STARVED;
	return is_unanswered(f, master, now_ms, p) ? FITNESS_UNANSWERED : FITNESS_NO_FAULT;
}

/* ---- verdicts ---- */

static void move_master(struct fitness *f, struct fitness_master *m, enum fitness_state to,
			uint64_t now_ms)
{
	if (m->verdict.state == to)
		return;
	if (m->verdict.state == FITNESS_FIT)
		m->probation_ms =
			backoff_next(now_ms - m->since_ms < FORGIVEN_MS ? m->probation_ms : 0,
				     PROBATION_FIRST_MS, PROBATION_MAX_MS);
	m->verdict.state = to;
	m->since_ms = now_ms;
	f->quick_until_ms = now_ms + QUICK_MS;
}

static void judge_master(struct fitness *f, int master, int self, uint64_t now_ms)
{
	struct fitness_master *m = &f->masters[master];
	struct poll p = { 0 };
	const enum fitness_fault fault = find_fault(f, master, self, now_ms, &p);

	if (fault != FITNESS_NO_FAULT) {
		m->verdict.fault = fault;
		strcpy(m->verdict.complainers, fault == FITNESS_UNANSWERED ? p.complainers : "");
		move_master(f, m, FITNESS_FAILING, now_ms);
	} else if (m->verdict.state == FITNESS_FAILING) {
		move_master(f, m, FITNESS_PROBATION, now_ms);
	} else if (m->verdict.state == FITNESS_PROBATION && !m->is_present) {
		m->since_ms = now_ms;
	} else if (now_ms - m->since_ms >= m->probation_ms) {
		move_master(f, m, FITNESS_FIT, now_ms);
	}
	if (m->is_present && m->verdict.state != FITNESS_FIT)
		f->doubt_until_ms = now_ms + DOUBT_MS;
}

enum fitness_state fitness_state_of(const struct fitness *f, const char *master)
{
	const int i = find_master(f, master);

	return i < 0 ? FITNESS_FIT : f->masters[i].verdict.state;
}

bool fitness_is_replaceable(const struct fitness *f, const char *master)
{
	for (size_t i = 0; i < FITNESS_MASTERS; i++)
		if (f->masters[i].is_present && f->masters[i].verdict.state != FITNESS_FAILING)
			return fitness_state_of(f, master) == FITNESS_FAILING;
	return false;
}

const char *fitness_fault_name(enum fitness_fault fault)
{
	static const char *const names[] = { [FITNESS_NO_FAULT] = "",
					     [FITNESS_UNANSWERED] = "unanswered",
					     [FITNESS_STARVED] = "starved",
					     [FITNESS_FLAPPING] = "flapping" };

	return names[fault];
}

/* ---- the plan ---- */

/* The pause doubles, in case that the fault follows the leadership. */
static const char *choose_successor(struct fitness *f, uint64_t now_ms)
{
	const uint64_t passed_ms = now_ms - f->hand_over_ms;
	const struct fitness_master *best = NULL;

	for (const struct fitness_master *m = f->masters; m < f->masters + FITNESS_MASTERS; m++)
		if (m->is_present && m->may_lead &&
		    m->verdict.state < (best != NULL ? best->verdict.state : FITNESS_FAILING))
			best = m;
	if (best == NULL || passed_ms < f->hand_over_pause_ms)
		return NULL;
	if (passed_ms >= FORGIVEN_MS + 4 * f->hand_over_pause_ms)
		f->hand_over_pause_ms = 0;
	f->hand_over_pause_ms = backoff_next(f->hand_over_pause_ms, PAUSE_FIRST_MS, PAUSE_MAX_MS);
	f->hand_over_ms = now_ms;
	return best->verdict.master;
}

static bool has_choice(const struct fitness *f)
{
	size_t present = 0;

	for (size_t i = 0; i < FITNESS_MASTERS; i++)
		present += f->masters[i].is_present;
	return present > 1;
}

static void plan_round(struct fitness *f, uint64_t now_ms, struct fitness_plan *plan)
{
	const bool is_due = now_ms - f->round_ms >= DOUBT_ROUND_MS - FITNESS_STEP_MS / 2;
	const bool doubts = now_ms < f->doubt_until_ms;

	if (!has_choice(f))
		return;
	if ((doubts && now_ms < f->quick_until_ms) || ((doubts || f->has_hint) && is_due)) {
		plan->round = FITNESS_FULL_ROUND;
		f->round_ms = now_ms;
		f->has_hint = false;
	} else if (now_ms - f->calm_round_ms >= CALM_ROUND_MS) {
		plan->round = FITNESS_CALM_ROUND;
		f->calm_round_ms = now_ms;
	}
}

struct fitness_plan fitness_step(struct fitness *f, const struct fitness_view *view)
{
	const char *name = view->members[view->self].name;
	struct fitness_plan plan = { 0 };

	update_masters(f, view);
	for (int i = 0; i < FITNESS_MASTERS; i++)
		judge_master(f, i, find_master(f, name), view->now_ms);
	plan_round(f, view->now_ms, &plan);
	if (view->leads && fitness_state_of(f, name) == FITNESS_FAILING)
		plan.successor = choose_successor(f, view->now_ms);
	return plan;
}
