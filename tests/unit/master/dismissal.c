/* SPDX-License-Identifier: Apache-2.0 */
/* master/dismissal_step.c: which clients a master sends away, and when. */
#include "master/dismissal_step.h"
#include "tests/unit/tables.h"

static const struct dismissal_facts holder = { .has_other_masters = true,
					       .is_ready = true,
					       .holds_virtual_ip = true };

static struct dismissal_plan step_after(struct dismissal_state *s, struct dismissal_facts *f,
					uint64_t ms)
{
	f->now_ms += ms;
	return dismissal_step(s, f);
}

static bool does_nothing(struct dismissal_plan p)
{
	return !p.refuses_virtual_ip && !p.refuses_streams && !p.ends_virtual_ip &&
	       !p.ends_streams && !p.ends_all;
}

TEST(dismissal, a_short_election_costs_no_connection)
{
	struct dismissal_facts f = holder;
	struct dismissal_state s = { 0 };

	f.is_ready = f.holds_virtual_ip = false;
	CHECK(does_nothing(step_after(&s, &f, 0)));
	CHECK(does_nothing(step_after(&s, &f, 1000)));
	f.is_ready = f.holds_virtual_ip = true;
	CHECK(does_nothing(step_after(&s, &f, 100)));
	CHECK(does_nothing(step_after(&s, &f, 5000)));
}

TEST(dismissal, a_former_holder_ends_connections_and_refuses_them_without_a_leader)
{
	struct dismissal_facts f = holder;
	struct dismissal_state s = { 0 };
	struct dismissal_plan p;

	f.holds_virtual_ip = false;
	p = step_after(&s, &f, step_after(&s, &f, 0).again_ms);
	CHECK(p.ends_virtual_ip && !p.refuses_virtual_ip && !p.ends_all && p.again_ms == 0);
	CHECK(does_nothing(step_after(&s, &f, 5000)));
	f.is_ready = false;
	p = step_after(&s, &f, step_after(&s, &f, 0).again_ms);
	CHECK(p.ends_virtual_ip && p.refuses_virtual_ip && !p.ends_all);
	f.is_ready = true;
	CHECK(does_nothing(step_after(&s, &f, 0)));
}

TEST(dismissal, a_store_that_hangs_ends_streams_first)
{
	struct dismissal_facts f = holder;
	struct dismissal_state s = { 0 };
	struct dismissal_plan p;

	f.own.store_hangs = true;
	p = step_after(&s, &f, 0);
	CHECK(p.ends_streams && p.refuses_streams && !p.ends_all);
	CHECK(step_after(&s, &f, p.again_ms).ends_all);
}

TEST(dismissal, an_unfit_master_ends_all_once_and_refuses_nobody)
{
	struct dismissal_facts f = holder;
	struct dismissal_state s = { 0 };
	struct dismissal_plan p;

	f.own.is_replaceable = true;
	p = step_after(&s, &f, 0);
	CHECK(p.ends_all && p.ends_streams && !p.refuses_streams);
	CHECK(does_nothing(step_after(&s, &f, 5000)));
}

TEST(dismissal, the_only_master_keeps_its_clients)
{
	struct dismissal_facts f = { .own.store_hangs = true };
	struct dismissal_state s = { 0 };

	CHECK(does_nothing(step_after(&s, &f, 0)));
	CHECK(does_nothing(step_after(&s, &f, 5000)));
}
