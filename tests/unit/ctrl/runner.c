/* SPDX-License-Identifier: Apache-2.0 */
/* Runs that together need more calls than their quota allows. */
#include "ctrl/core/runner.h"

#include "base/limits.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"

#define RUNS (4 * LIMIT_CONTROLLER_CALLS)

static void count_end(struct run *r)
{
	int *ends = r->data;

	(*ends)++;
}

/* Starts a run that makes `count` calls at once: the first succeeds, the others read this namespace. */
static struct run *start_reads(const struct run_context *context, const char *name, size_t count,
			       int *ends)
{
	const struct client_target first = { "", "v1", "namespaces", "", "present", "" };
	const struct client_target target = { "", "v1", "namespaces", "", name, "" };
	struct run *r = run_new(context, 0);
	const struct plan *results;
	struct plan *p = run_begin(r, 0, &results);

	r->data = ends;
	plan_group_begin(p, false);
	for (size_t i = 0; i < count; i++)
		plan_get(p, i == 0 ? &first : &target);
	plan_group_end(p);
	CHECK(run_start(r, count_end));
	return r;
}

/* The first run has to wait for the quota, and ends while many other runs still wait. */
static void check_runs(const char *name, bool first_fails)
{
	scoped_free struct run **runs = mem_alloc(RUNS * sizeof(struct run *));
	scoped_free int *ends = mem_zalloc(RUNS * sizeof(int));
	struct fake_client client;
	struct fake_clock clock;
	struct run_quota quota;
	const struct run_context context = { .client = &client.client,
					     .clock = &clock.clock,
					     .quota = &quota };

	fake_clock_init(&clock, test_seed());
	fake_client_init(&client, &clock);
	fake_client_put(&client, "{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":{"
				 "\"name\":\"present\"}}");
	run_quota_init(&quota);
	runs[0] = start_reads(&context, name, LIMIT_CONTROLLER_CALLS + 5, &ends[0]);
	for (size_t i = 1; i < RUNS; i++)
		runs[i] = start_reads(&context, "present", 1, &ends[i]);
	while (fake_client_step(&client))
		CHECK(quota.in_flight <= LIMIT_CONTROLLER_CALLS);
	for (size_t i = 0; i < RUNS; i++) {
		CHECK_INT(ends[i], 1);
		CHECK_INT(run_failed(runs[i]), i == 0 && first_fails);
		/* A failure does not skip the calls of its group that waited for the quota. */
		for (uint32_t k = 0; k < run_plan(runs[i])->op_count; k++)
			CHECK(run_plan(runs[i])->ops[k].done);
		run_free(runs[i]);
	}
	fake_client_deinit(&client);
	fake_clock_deinit(&clock);
}

TEST(runner, a_run_that_waited_for_the_quota_ends_once)
{
	check_runs("present", false);
}

TEST(runner, a_run_that_fails_while_it_waits_for_the_quota_ends_once)
{
	check_runs("absent", true);
}
