/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cluster formation: single cases, and a random simulation in which members start, stop and lose
 * their directories while messages are lost, delayed or duplicated; two clusters with a majority
 * each must never form. Membership: a table of configuration changes by the leader.
 */
#include "store/raft/form.h"

#include <stdio.h>

#include "base/list.h"
#include "base/rand.h"
#include "tests/lib/test.h"

#define N 3

static const char *const names[] = { "a", "b", "c" };

static void up(struct form *f, size_t peer, uint64_t id, bool formed, bool joining, bool knows_us,
	       struct form_actions *out)
{
	struct form_event ev = { .type = FORM_UP,
				 .peer = peer,
				 .raft_id = id,
				 .formed = formed,
				 .joining = joining,
				 .knows_us = knows_us };

	form_step(f, &ev, out);
}

static bool has(const struct form_actions *out, enum form_action_type type, size_t peer)
{
	for (size_t i = 0; i < out->count; i++) {
		if (out->actions[i].type == type && out->actions[i].peer == peer)
			return true;
	}
	return false;
}

static void event(struct form *f, enum form_event_type type, size_t peer, const struct conf *conf,
		  bool ok, struct form_actions *out)
{
	struct form_event ev = { .type = type, .peer = peer, .conf = conf, .ok = ok };

	form_step(f, &ev, out);
}

TEST(form, the_smallest_name_proposes_to_all_and_commits_after_all_promises)
{
	struct form_actions out;
	struct form f;

	form_init(&f, FORM_NEW, 11, names, N, 0, NULL);
	up(&f, 1, 22, false, false, false, &out);
	CHECK_INT(out.count, 0);
	up(&f, 2, 33, false, false, false, &out);
	CHECK(has(&out, FORM_SEND_PROPOSE, 1) && has(&out, FORM_SEND_PROPOSE, 2));
	event(&f, FORM_PROMISE, 1, &f.proposal, true, &out);
	CHECK_INT(out.count, 0);
	event(&f, FORM_PROMISE, 2, &f.proposal, false, &out);
	CHECK_INT(out.count, 0);
	event(&f, FORM_PROMISE, 2, &f.proposal, true, &out);
	CHECK(has(&out, FORM_PERSIST, 0));
	CHECK_INT(f.state, FORM_PERSISTING);
	event(&f, FORM_PERSISTED, 0, NULL, true, &out);
	CHECK(has(&out, FORM_SEND_COMMIT, 1) && has(&out, FORM_SEND_COMMIT, 2));
	event(&f, FORM_COMMITTED, 1, &f.conf, true, &out);
	event(&f, FORM_TICK, 0, NULL, true, &out);
	CHECK(!has(&out, FORM_SEND_COMMIT, 1) && has(&out, FORM_SEND_COMMIT, 2));
}

TEST(form, a_member_promises_only_a_configuration_that_it_can_confirm)
{
	static const struct {
		const char *what;
		uint64_t a, b, c; /* The ids that b has heard from (its own: 22). */
		bool c_formed, c_joining, c_up;
		uint64_t conf[N];
		size_t from;
		bool want;
	} cases[] = {
		{ "all ids as heard", 11, 22, 33, false, false, true, { 11, 22, 33 }, 0, true },
		{ "another process of c",
		  11,
		  22,
		  33,
		  false,
		  false,
		  true,
		  { 11, 22, 34 },
		  0,
		  false },
		{ "another process of b",
		  11,
		  22,
		  33,
		  false,
		  false,
		  true,
		  { 11, 23, 33 },
		  0,
		  false },
		{ "c is formed", 11, 22, 33, true, false, true, { 11, 22, 33 }, 0, false },
		{ "c is joining another", 11, 22, 33, false, true, true, { 11, 22, 33 }, 0, false },
		{ "c is not heard", 11, 22, 33, false, false, false, { 11, 22, 33 }, 0, false },
		{ "from a member that must not propose",
		  11,
		  22,
		  33,
		  false,
		  false,
		  true,
		  { 11, 22, 33 },
		  2,
		  false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct conf conf = { .count = N };
		struct form_actions out;
		struct form f;

		form_init(&f, FORM_NEW, 22, names, N, 1, NULL);
		up(&f, 0, cases[i].a, false, false, false, &out);
		if (cases[i].c_up)
			up(&f, 2, cases[i].c, cases[i].c_formed, cases[i].c_joining, true, &out);
		for (size_t k = 0; k < N; k++) {
			conf.members[k] =
				(struct conf_member){ .id = cases[i].conf[k], .role = CONF_VOTER };
			strcpy(conf.members[k].name, names[k]);
		}
		event(&f, FORM_PROPOSE, cases[i].from, &conf, true, &out);
		CHECK_INT(out.count, 1);
		CHECK_INT(out.actions[0].type, FORM_SEND_PROMISE);
		if (out.actions[0].ok != cases[i].want)
			test_fail(__FILE__, __LINE__, "%s", cases[i].what);
	}
}

TEST(form, a_commit_of_a_replaced_process_is_ignored)
{
	struct conf conf = { .count = N };
	struct form_actions out;
	struct form f;

	for (size_t k = 0; k < N; k++) {
		conf.members[k] = (struct conf_member){ .id = 11 * (k + 1), .role = CONF_VOTER };
		strcpy(conf.members[k].name, names[k]);
	}
	form_init(&f, FORM_NEW, 22, names, N, 1, NULL);
	up(&f, 0, 12, false, false, false, &out);
	event(&f, FORM_COMMIT, 0, &conf, true, &out);
	CHECK_INT(f.state, FORM_NEW);
	up(&f, 0, 11, true, false, true, &out);
	event(&f, FORM_COMMIT, 0, &conf, true, &out);
	CHECK_INT(f.state, FORM_PERSISTING);
}

TEST(form, a_member_unknown_to_the_cluster_joins)
{
	struct form_actions out;
	struct form f;

	form_init(&f, FORM_NEW, 99, names, N, 1, NULL);
	up(&f, 0, 11, true, false, false, &out);
	CHECK(has(&out, FORM_JOIN, 1));
	event(&f, FORM_TICK, 1, NULL, true, &out);
	CHECK(has(&out, FORM_SEND_JOIN, 0));
	/* A member that is already in the configuration waits for its COMMIT, and joins if none
	 * arrives. */
	form_init(&f, FORM_NEW, 22, names, N, 1, NULL);
	up(&f, 0, 11, true, false, true, &out);
	CHECK_INT(out.count, 0);
	for (int i = 0; i < 30; i++)
		event(&f, FORM_TICK, 1, NULL, true, &out);
	CHECK_INT(f.state, FORM_JOINING);
}

TEST(form, a_single_member_forms_a_cluster)
{
	struct form_actions out;
	struct form f;

	form_init(&f, FORM_NEW, 11, names, 1, 0, NULL);
	event(&f, FORM_TICK, 0, NULL, true, &out);
	CHECK(has(&out, FORM_PERSIST, 0));
	CHECK_INT(f.conf.count, 1);
}

/* ---- random simulation ---- */

struct member {
	struct form f;
	bool running;
	uint64_t id;
	bool durable; /* Formed, on disk. */
	struct conf conf;
	bool was_joining;
	uint32_t generation; /* Id of its process. */
};
struct note {
	struct list link;
	enum form_event_type type;
	size_t from, to;
	uint64_t from_id;
	uint32_t to_generation;
	struct conf conf;
	bool ok;
};
struct play {
	struct rng rng;
	struct member m[N];
	struct list notes;
	uint64_t next_id;
};

static void deliver_message(struct play *p, size_t i, const struct form_event *ev);

static void perform_action(struct play *p, size_t i, const struct form_actions *out,
			   const struct conf *proposed)
{
	struct member *m = &p->m[i];

	for (size_t k = 0; k < out->count; k++) {
		const struct form_action *a = &out->actions[k];
		struct note *n;
		enum form_event_type type;

		switch (a->type) {
		case FORM_PERSIST:
			continue; /* Executed later, see step_one. */
		case FORM_JOIN:
			m->was_joining = true;
			continue;
		case FORM_SEND_JOIN:
			continue;
		case FORM_SEND_PROPOSE:
			type = FORM_PROPOSE;
			break;
		case FORM_SEND_PROMISE:
			type = FORM_PROMISE;
			break;
		case FORM_SEND_COMMIT:
			type = FORM_COMMIT;
			break;
		default:
			type = FORM_COMMITTED;
			break;
		}
		n = NEW(struct note);
		n->type = type;
		n->from = i;
		n->to = a->peer;
		n->from_id = m->id;
		n->ok = a->ok;
		n->to_generation = p->m[a->peer].generation;
		n->conf = type == FORM_PROPOSE  ? m->f.proposal
			  : type == FORM_COMMIT ? m->f.conf
						: *proposed;
		list_push_back(&p->notes, &n->link);
	}
}

static void deliver_message(struct play *p, size_t i, const struct form_event *ev)
{
	struct form_actions out;

	form_step(&p->m[i].f, ev, &out);
	perform_action(p, i, &out, ev->conf);
}

static void hello(struct play *p, size_t from, size_t to)
{
	const struct member *m = &p->m[from];
	struct form_event ev = {
		.type = FORM_UP,
		.peer = from,
		.raft_id = m->id,
		.formed = m->durable,
		.joining = m->was_joining,
		.knows_us = m->durable && conf_find(&m->conf, p->m[to].id) != NULL,
	};

	deliver_message(p, to, &ev);
}

static void start(struct play *p, size_t i)
{
	struct member *m = &p->m[i];

	m->running = true;
	m->generation++;
	form_init(&m->f,
		  m->durable       ? FORM_DONE
		  : m->was_joining ? FORM_JOINING
				   : FORM_NEW,
		  m->id, names, N, i, m->durable ? &m->conf : NULL);
	for (size_t k = 0; k < N; k++) {
		if (k == i || !p->m[k].running)
			continue;
		/* One side may hear the other much later. */
		hello(p, k, i);
		if (rng_chance(&p->rng, 700))
			hello(p, i, k);
	}
}

static void stop(struct play *p, size_t i, bool wipe)
{
	struct member *m = &p->m[i];

	m->running = false;
	for (size_t k = 0; k < N; k++) {
		struct form_event ev = { .type = FORM_DOWN, .peer = i };

		if (k != i && p->m[k].running && rng_chance(&p->rng, 800))
			deliver_message(p, k, &ev);
	}
	if (!wipe)
		return;
	m->id = ++p->next_id;
	m->durable = false;
	m->was_joining = false;
}

static void deliver_note(struct play *p)
{
	struct list *link = list_first(&p->notes);
	struct note *n;
	struct member *to;

	for (uint64_t skip = rng_below(&p->rng, 4);
	     link != NULL && skip > 0 && link->next != &p->notes; skip--)
		link = link->next;
	if (link == NULL)
		return;
	n = container_of(link, struct note, link);
	to = &p->m[n->to];
	if (!rng_chance(&p->rng, 100))
		list_remove(link); /* Otherwise it is delivered later. */
	/* The transport binds a message to the process whose Hello was received. */
	if (to->running && to->generation == n->to_generation && to->f.peers[n->from].up &&
	    to->f.peers[n->from].raft_id == n->from_id) {
		struct form_event ev = {
			.type = n->type, .peer = n->from, .conf = &n->conf, .ok = n->ok
		};

		deliver_message(p, n->to, &ev);
	}
	if (list_empty(link))
		free(n);
}

static void step_one(struct play *p, bool calm)
{
	size_t i = rng_below(&p->rng, N);
	struct member *m = &p->m[i];
	struct form_event tick = { .type = FORM_TICK, .peer = i };
	uint64_t what = rng_below(&p->rng, 100);

	if (!m->running) {
		if (what < 30)
			start(p, i);
	} else if (m->f.state == FORM_PERSISTING && what < 50) {
		struct form_event ev = { .type = FORM_PERSISTED, .peer = i };

		m->durable = true;
		m->conf = m->f.conf;
		deliver_message(p, i, &ev);
		for (size_t k = 0; k < N; k++) {
			if (k != i && p->m[k].running && rng_chance(&p->rng, 500))
				hello(p, i, k);
		}
	} else if (what < 25) {
		deliver_message(p, i, &tick);
	} else if (what < 30) {
		size_t k = (i + 1 + rng_below(&p->rng, N - 1)) % N;

		if (p->m[k].running)
			hello(p, k, i);
	} else if (what < 33 && !calm) {
		stop(p, i, rng_chance(&p->rng, 300));
	} else {
		deliver_note(p);
	}
}

/* Number of formed members with a directory that have this configuration and are among its
 * voters. */
static size_t count_supporters(const struct play *p, const struct conf *c)
{
	size_t n = 0;

	for (size_t i = 0; i < N; i++) {
		if (p->m[i].durable && conf_equal(&p->m[i].conf, c) &&
		    conf_find(c, p->m[i].id) != NULL)
			n++;
	}
	return n;
}

static void check_one_cluster(const struct play *p)
{
	for (size_t i = 0; i < N; i++) {
		for (size_t k = i + 1; k < N; k++) {
			const struct member *a = &p->m[i];
			const struct member *b = &p->m[k];

			if (!a->durable || !b->durable || conf_equal(&a->conf, &b->conf))
				continue;
			/* There are two configurations: no member may count for both, and only
			 * one may have a majority. */
			CHECK(conf_find(&a->conf, b->id) == NULL ||
			      conf_find(&b->conf, a->id) == NULL);
			CHECK(count_supporters(p, &a->conf) <= N / 2 ||
			      count_supporters(p, &b->conf) <= N / 2);
		}
	}
}

TEST(form, random_faults_never_form_two_clusters)
{
	size_t formed = 0;

	for (uint64_t seed = 0; seed < 3000; seed++) {
		struct play p = { .next_id = 100 };
		struct list *link;

		rng_seed(&p.rng, test_seed() + seed);
		list_init(&p.notes);
		for (size_t i = 0; i < N; i++)
			p.m[i].id = ++p.next_id;
		for (int step = 0; step < 400; step++) {
			step_one(&p, false);
			check_one_cluster(&p);
		}
		while ((link = list_pop_front(&p.notes)) != NULL)
			free(container_of(link, struct note, link));
		for (size_t i = 0; i < N; i++)
			formed += p.m[i].durable;
	}
	CHECK(formed > 1000); /* The simulation must form clusters. */
}

TEST(form, without_losses_all_members_join_the_cluster)
{
	for (uint64_t seed = 0; seed < 300; seed++) {
		struct play p = { .next_id = 100 };
		struct list *link;
		int step = 0;

		rng_seed(&p.rng, test_seed() + seed);
		list_init(&p.notes);
		for (size_t i = 0; i < N; i++)
			p.m[i].id = ++p.next_id;
		while (!(p.m[0].durable && p.m[1].durable && p.m[2].durable)) {
			CHECK(step++ < 20000);
			step_one(&p, true);
		}
		CHECK(conf_equal(&p.m[0].conf, &p.m[1].conf) &&
		      conf_equal(&p.m[0].conf, &p.m[2].conf));
		while ((link = list_pop_front(&p.notes)) != NULL)
			free(container_of(link, struct note, link));
	}
}

/* ---- membership ---- */

#define VOTER(i, n)                                                                                \
	{                                                                                          \
		.id = (i), .role = CONF_VOTER, .name = n                                           \
	}
#define STANDBY(i, n)                                                                              \
	{                                                                                          \
		.id = (i), .role = CONF_STANDBY, .name = n, .renamed = true                        \
	}

struct membership_case {
	const char *what;
	struct conf conf;
	struct membership_peer b, c;
	enum membership_change want;
	uint64_t want_id;
	uint64_t leaving;
	bool new_term;
};

static void check_step(const struct membership_case *t)
{
	struct membership_peer peers[] = { t->b, t->c };
	struct membership_view view = { .conf = &t->conf,
					.self = 1,
					.last_index = 1000,
					.peers = peers,
					.count = 2,
					.leaving = &t->leaving,
					.leaving_count = t->leaving != 0,
					.new_term = t->new_term };
	enum membership_change got;
	struct conf next;
	uint64_t id = 0;

	got = membership_step(&view, &next, &id);
	if (got != t->want)
		test_fail(__FILE__, __LINE__, "%s: change %d, want %d", t->what, got, t->want);
	if (got == MEMBERSHIP_NOTHING)
		return;
	CHECK_INT(id, t->want_id);
	if (got == MEMBERSHIP_ADD)
		CHECK(conf_find(&next, id)->role == CONF_STANDBY &&
		      next.count == t->conf.count + 1);
	if (got == MEMBERSHIP_REMOVE)
		CHECK(conf_find(&next, id) == NULL && next.count == t->conf.count - 1);
	if (got == MEMBERSHIP_PROMOTE)
		CHECK(conf_find(&next, id)->role == CONF_VOTER && !conf_find(&next, id)->renamed);
}

TEST(membership, one_change_at_a_time_until_the_member_votes)
{
	static const struct membership_case cases[] = {
		{ "nothing to change",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", true, 2, false, 100 },
		  { "c", true, 3, false, 100 },
		  MEMBERSHIP_NOTHING,
		  0 },
		{ "c returned with an empty directory",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", true, 2, false, 100 },
		  { "c", true, 9, true, 0 },
		  MEMBERSHIP_ADD,
		  9 },
		{ "c does not have the log yet",
		  { .count = 4,
		    .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", true, 9, true, 10 },
		  MEMBERSHIP_NOTHING,
		  0 },
		{ "c has the log: remove its old id",
		  { .count = 4,
		    .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", true, 9, true, 990 },
		  MEMBERSHIP_REMOVE,
		  3 },
		{ "then make it a voter",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", true, 9, true, 990 },
		  MEMBERSHIP_PROMOTE,
		  9 },
		{ "but not before the others can find its address",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", true, 9, true, 990, .undescribed = true },
		  MEMBERSHIP_NOTHING,
		  0 },
		{ "nor before an entry of the leader's term is committed",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", true, 9, true, 990 },
		  MEMBERSHIP_BARRIER,
		  9,
		  .new_term = true },
		{ "c lost its directory again",
		  { .count = 4,
		    .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", true, 10, true, 0 },
		  MEMBERSHIP_REMOVE,
		  9 },
		{ "b is down: nothing is removed",
		  { .count = 4,
		    .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c"), STANDBY(9, "c") } },
		  { "b", false, 2, false, 900 },
		  { "c", true, 9, true, 990 },
		  MEMBERSHIP_WAIT_QUORUM,
		  3 },
		{ "b is down, c sends requests",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", false, 2, false, 900 },
		  { "c", true, 9, true, 0 },
		  MEMBERSHIP_WAIT_QUORUM,
		  9 },
		{ "c disconnected again",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), STANDBY(9, "c") } },
		  { "b", true, 2, false, 1000 },
		  { "c", false, 9, false, 990 },
		  MEMBERSHIP_NOTHING,
		  0 },
		{ "a new member of a cluster of one",
		  { .count = 1, .members = { VOTER(1, "a") } },
		  { "b", true, 2, true, 0 },
		  { "c", false, 0, false, 0 },
		  MEMBERSHIP_ADD,
		  2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_step(&cases[i]);
}

TEST(membership, a_member_is_removed_when_the_others_have_a_majority)
{
	static const struct membership_case cases[] = {
		{ "c is to be removed while it is down",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", true, 2, false, 100 },
		  { "c", false, 3, false, 100 },
		  MEMBERSHIP_REMOVE,
		  3,
		  3 },
		{ "without c there would be no majority",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", false, 2, false, 100 },
		  { "c", true, 3, false, 100 },
		  MEMBERSHIP_WAIT_QUORUM,
		  3,
		  3 },
		{ "a removal that waits does not keep the missing member out",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", true, 9, true, 0 },
		  { "c", true, 3, false, 100 },
		  MEMBERSHIP_ADD,
		  9,
		  3 },
		{ "the leader itself is to be removed",
		  { .count = 3, .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c") } },
		  { "b", true, 2, false, 100 },
		  { "c", true, 3, false, 100 },
		  MEMBERSHIP_HAND_OVER,
		  1,
		  1 },
		{ "the last voter stays",
		  { .count = 1, .members = { VOTER(1, "a") } },
		  { "b", false, 0, false, 0 },
		  { "c", false, 0, false, 0 },
		  MEMBERSHIP_NOTHING,
		  0,
		  1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_step(&cases[i]);
}

TEST(membership, the_successor_is_a_connected_voter_that_stays)
{
	static const struct conf conf = { .count = 4,
					  .members = { VOTER(1, "a"), VOTER(2, "b"), VOTER(3, "c"),
						       STANDBY(9, "c") } };
	static const struct {
		struct membership_peer peers[2];
		uint64_t leaving, want;
	} cases[] = {
		{ { { "b", true, 2, false, 90 }, { "c", true, 3, false, 100 } }, 0, 3 },
		{ { { "b", true, 2, false, 90 }, { "c", false, 3, false, 100 } }, 0, 2 },
		{ { { "b", true, 2, false, 90 }, { "c", true, 3, false, 100 } }, 3, 2 },
		{ { { "b", false, 2, false, 90 }, { "c", true, 3, false, 100 } }, 3, 3 },
		{ { { "b", false, 2, false, 90 }, { "c", true, 9, true, 100 } }, 0, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct membership_view view = { .conf = &conf,
						      .self = 1,
						      .peers = cases[i].peers,
						      .count = 2,
						      .leaving = &cases[i].leaving,
						      .leaving_count = cases[i].leaving != 0 };

		CHECK_INT(membership_successor(&view), cases[i].want);
	}
}
