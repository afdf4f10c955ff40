/* SPDX-License-Identifier: Apache-2.0 */
/* The order in which a node stops its pods, on virtual time. */
#include "agent/node/shutdown/shutdown_step.h"
#include "tests/lib/test.h"

struct run {
	int64_t priority;
	uint64_t needs_ms; /* From the request to its end. */
	uint64_t stopped_ms, ended_ms;
	int64_t grace_s;
};

/* Runs a shutdown that begins at 1 s, with a step every 100 ms; returns when the machine may stop. */
static uint64_t run_shutdown(const struct shutdown_plan *plan, struct run *runs, size_t count)
{
	struct shutdown_state s = { 0 };

	for (uint64_t now_ms = 1000;; now_ms += 100) {
		struct shutdown_pod pods[8] = { 0 };
		bool done;

		CHECK(now_ms < 1000000);
		for (size_t i = 0; i < count; i++) {
			pods[i].priority = runs[i].priority;
			pods[i].ended = runs[i].stopped_ms != 0 && now_ms >= runs[i].ended_ms;
		}
		done = shutdown_step(plan, &s, pods, count, now_ms);
		for (size_t i = 0; i < count; i++) {
			if (!pods[i].stop)
				continue;
			CHECK_INT(runs[i].stopped_ms, 0); /* Only once. */
			runs[i].stopped_ms = now_ms;
			runs[i].ended_ms = now_ms + runs[i].needs_ms;
			runs[i].grace_s = pods[i].grace_s;
		}
		if (done)
			return now_ms;
	}
}

TEST(shutdown_step, critical_pods_are_stopped_last)
{
	struct run runs[] = { { 0, 2000, 0, 0, 0 },
			      { 2000000000, 1000, 0, 0, 0 },
			      { -5, 500, 0, 0, 0 },
			      { 1999999999, 500, 0, 0, 0 } };
	struct shutdown_plan plan;

	shutdown_plan_set(&plan, 30, 10);
	CHECK_INT(shutdown_plan_total_s(&plan), 30);
	CHECK_INT(run_shutdown(&plan, runs, ARRAY_SIZE(runs)), 4000);
	CHECK_INT(runs[0].stopped_ms, 1000);
	CHECK_INT(runs[0].grace_s, 20);
	CHECK_INT(runs[2].stopped_ms, 1000);
	CHECK_INT(runs[3].stopped_ms, 1000);
	CHECK_INT(runs[1].stopped_ms, 3000);
	CHECK_INT(runs[1].grace_s, 10);
}

TEST(shutdown_step, a_pod_that_does_not_end_delays_the_others_for_the_time_of_its_group)
{
	struct run runs[] = { { 0, 500000, 0, 0, 0 },
			      { 100, 0, 0, 0, 0 },
			      { 99999, 500000, 0, 0, 0 } };
	struct shutdown_plan plan = { 0 };

	CHECK_OK(shutdown_plan_add(&plan, 10000, 4));
	CHECK_OK(shutdown_plan_add(&plan, 0, 10));
	CHECK_OK(shutdown_plan_add(&plan, 100, 20));
	CHECK_ERR(shutdown_plan_add(&plan, 100, 1), ERR_ALREADY_EXISTS);
	CHECK_INT(run_shutdown(&plan, runs, ARRAY_SIZE(runs)), 15100);
	CHECK_INT(runs[1].stopped_ms, 11000);
	CHECK_INT(runs[2].stopped_ms, 11100);
}

TEST(shutdown_step, without_pods_or_plan_the_machine_stops_at_once)
{
	struct shutdown_plan plan;

	shutdown_plan_set(&plan, 0, 0);
	CHECK_INT(run_shutdown(&plan, NULL, 0), 1000);
	shutdown_plan_set(&plan, 30, 10);
	CHECK_INT(run_shutdown(&plan, NULL, 0), 1000);
}
