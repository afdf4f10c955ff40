/* SPDX-License-Identifier: Apache-2.0 */
/* lab/drill: the figures of a drill, and its verdict. */
#include "lab/drill/report.h"
#include "lab/drill/renewal.h"
#include "lab/drill/steps.h"
#include "tests/lib/test.h"

#define OK(sent, ended)                                                                            \
	{                                                                                          \
		sent, ended, SAMPLE_SUCCEEDED                                                      \
	}
#define FAILED(sent, ended)                                                                        \
	{                                                                                          \
		sent, ended, SAMPLE_FAILED                                                         \
	}

TEST(drill, figures_of_the_period_from_1000_to_2000)
{
	static const struct {
		struct sample samples[4];
		size_t count;
		struct sample_figures want;
	} cases[] = {
		{ { OK(900, 1500), OK(2000, 2010) }, 2, { .gap_ms = 1000 } },
		{ { OK(1000, 1100), FAILED(1200, 2100), OK(1700, 1750) },
		  3,
		  { 2, 1, 650, 200, 100 } },
		{ { OK(1000, 1900), OK(1100, 1200), OK(1500, 1600) }, 3, { 3, 0, 400, 0, 900 } },
		{ { OK(1100, 1200), { 1300, 0, SAMPLE_RUNNING } }, 2, { 1, 0, 800, 0, 100, 1 } },
		{ { FAILED(1100, 1200), FAILED(1300, 1310), OK(1900, 2500) },
		  3,
		  { 1, 2, 1000, 300, 600 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct sample_figures got =
			samples_sum_up(cases[i].samples, cases[i].count, 1000, 2000);

		CHECK_INT(got.succeeded, cases[i].want.succeeded);
		CHECK_INT(got.failed, cases[i].want.failed);
		CHECK_INT(got.gap_ms, cases[i].want.gap_ms);
		CHECK_INT(got.failing_ms, cases[i].want.failing_ms);
		CHECK_INT(got.slowest_ms, cases[i].want.slowest_ms);
		CHECK_INT(got.running, cases[i].want.running);
	}
}

TEST(drill, waiting_connections_are_reset_when_the_last_to_the_machine_is)
{
	const struct waiter_sample samples[] = { { WAITER_ENDED, 7000, "a" },
						 { WAITER_ENDED, 6000, "a" },
						 { WAITER_ENDED, 2000, "b" },
						 { WAITER_OPEN, 0, "b" } };
	const char *const hit[] = { "a", "b" };
	struct wait_figures f = waiters_sum_up_pods(samples, 4, hit, 1, 1000);

	CHECK(f.state == WAIT_RESET && f.reset_ms == 6000 && f.others_reset == 1);
	CHECK(waiters_sum_up_pods(samples, 4, hit, 2, 1000).state == WAIT_HANGS);
	f = waiters_sum_up_pods(samples, 4, hit, 0, 1000);
	CHECK(f.state == WAIT_NONE && f.others_reset == 3);
	CHECK(waiters_sum_up_api(samples + 3, 1, true, 1000).state == WAIT_HANGS);
	CHECK_INT(waiters_sum_up_api(samples, 4, true, 1000).reset_ms, 6000);
	CHECK_INT(waiters_sum_up_api(samples, 4, false, 1000).others_reset, 3);
}

TEST(drill, rounds_repeat_the_chosen_parts_of_one_workload_before_the_next)
{
	scoped_buf steps = { 0 }, names = { 0 };
	scoped_err struct err *e = steps_select("drain,pow,", 1, &steps);

	CHECK(e != NULL && e->code == ERR_BAD_REQUEST);
	CHECK(steps_select("fencing,drain,rollout,drain,", 2, &steps) == NULL);
	for (size_t at = 0; at < steps.len; at += sizeof(struct step))
		buf_printf(&names, "%s ", ((const struct step *)(steps.data + at))->part);
	buf_add_byte(&names, 0);
	CHECK_STR((const char *)names.data,
		  "rollout drain rollout drain fencing fencing fencing fencing ");
}

TEST(drill, fails_if_a_write_or_the_application_is_lost)
{
	const struct drill_row rows[] = { { .wholeness = DRILL_NO_MAJORITY,
					    .requests[0].failed = 9 },
					  { .wholeness = DRILL_WHOLE, .lost = 1 },
					  { .wholeness = DRILL_NOT_WHOLE } };

	CHECK(!drill_has_failed(rows, 1));
	CHECK(drill_has_failed(rows, 2));
	CHECK(drill_has_failed(rows + 2, 1));
}

TEST(drill, reports_only_the_entries_that_had_a_client)
{
	const struct drill_row row = {
		.part = "power",
		.fault = "power-off",
		.machine = "agent-2+master-1",
		.workload = "Deployment",
		.of_leader = true,
		.writes = { .succeeded = 70, .gap_ms = 450 },
		.requests = { [ENTRY_NODE_PORT] = { 90, 10, 30, 2100, 1020 },
			      [ENTRY_BALANCER] = { 80, 20, 400, 2500, 1100 } },
		.has_client = { [ENTRY_NODE_PORT] = true, [ENTRY_BALANCER] = true },
		.is_silent = true,
		.is_serving = true,
		.waits = { { WAIT_RESET, 6000, 2 }, { WAIT_HANGS } },
		.replaced = 1,
		.wholeness = DRILL_WHOLE,
		.whole_ms = 7000,
	};
	scoped_buf table = { 0 }, json = { 0 };

	drill_report_table(&row, 1, &table);
	buf_add_byte(&table, 0);
	CHECK_STR(
		(const char *)table.data,
		"FAULT      MACHINE                     PAUSE  FAILED REQUESTS            SLOWEST  "
		"WHOLE IN  LOST WRITES\n"
		"power-off  agent-2+master-1 (leader)  0.45 s  10 of 100, last at 2.10 s   1.02 s  "
		"  7.00 s  0 of 70\n"
		"           by LoadBalancer            0.40 s  20 of 100, last at 2.50 s   1.10 s\n"
		"           waiting at its pod                 reset at 6.00 s\n"
		"           waiting at its master              still hangs\n"
		"           waiting elsewhere                  2 reset\n");
	drill_report_json(&row, 1, &json);
	buf_add_byte(&json, 0);
	CHECK_STR((const char *)json.data,
		  "{\"faults\":[{\"part\":\"power\",\"fault\":\"power-off\",\"machine\":\"agent-2+"
		  "master-1\",\"leader\":true,\"apiPauseMs\":450,\"requests\":100,\"failedReq"
		  "uests\":10,\"failingMs\":2100,\"slowestMs\":1020,\"pauseMs\":30,\"loadBala"
		  "ncer\":{\"requests\":100,\"failedRequests\":20,\"failingMs\":2500,\"slowes"
		  "tMs\":1100,\"pauseMs\":400},\"servesAgain\":true,\"podResetMs\":6000,\"mas"
		  "terResetMs\":null,\"otherResets\":2,\"replacedPods\":1,\"workload\":\"Depl"
		  "oyment\",\"wholeMs\":7000,\"acknowledgedWrites\":70,\"lostWrites\":0}]}\n");
}

TEST(drill, the_rows_of_another_workload_have_a_heading)
{
	const struct drill_row rows[] = {
		{ .fault = "kill", .machine = "a", .workload = "Deployment", .is_serving = true },
		{ .fault = "pause", .machine = "a", .workload = "StatefulSet" }
	};
	scoped_buf table = { 0 };

	drill_report_table(rows, ARRAY_SIZE(rows), &table);
	buf_add_byte(&table, 0);
	CHECK(strstr((const char *)table.data,
		     "0 of 0\n\nuntil the StatefulSet is whole:\npause") != NULL);
}

TEST(drill, reports_where_a_lease_was_lost)
{
	const struct drill_row rows[] = {
		{ "", "kill", "a", .workload = "", .lease = DRILL_LEASE_KEPT },
		{ "", "kill", "b", .workload = "" },
		{ "", "pause", "a", .workload = "", .lease = DRILL_LEASE_LOST },
	};
	scoped_buf text = { 0 };

	drill_report_table(rows, ARRAY_SIZE(rows), &text);
	drill_report_json(rows, ARRAY_SIZE(rows), &text);
	buf_add_byte(&text, 0);
	CHECK(strstr((const char *)text.data, " lost\n\nA pod") != NULL);
	CHECK(strstr((const char *)text.data, "its Lease 1 of 2 times") != NULL);
	CHECK(strstr((const char *)text.data, "\"lease\":\"lost\"}]") != NULL);
}

TEST(drill, a_lease_is_renewed_and_given_up_at_the_times_of_client_go)
{
	/* Outcomes: success, error, disconnection, timeout. After each: the next request and its second. */
	static const struct {
		const char *outcomes, *want;
	} cases[] = {
		{ "ss", "put@4 put@6 " },
		{ "dss", "get@2 update@2 put@4 " },
		{ "tt", "get@7 lost@12 " },
		{ "tdss", "get@7 get@8 update@8 put@10 " },
		{ "tdt", "get@7 get@8 lost@12 " },
		{ "ese", "get@2 update@2 put@4 " },
		{ "teeeeeee", "get@7 put@7 get@7 put@9 get@9 put@11 get@11 lost@13 " },
	};
	static const char *const names[] = { "put", "get", "update", "lost" };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct renewal r = renewal_begin(0);
		scoped_buf got = { 0 };

		for (const char *c = cases[i].outcomes; *c != '\0'; c++) {
			const enum renewal_outcome failure =
				*c == 'd' ? RENEWAL_DISCONNECTED : RENEWAL_FAILED;

			renewal_step(&r, *c == 's' ? RENEWAL_SUCCEEDED : failure,
				     r.send_ms + (*c == 't' ? r.timeout_ms : 0));
			buf_printf(&got, "%s@%d ", names[r.next], (int)(r.send_ms / 1000));
		}
		buf_add_byte(&got, 0);
		CHECK_STR((const char *)got.data, cases[i].want);
	}
}
