/* SPDX-License-Identifier: Apache-2.0 */
/* lab/drill: the figures of a drill, and its verdict. */
#include "lab/drill/report.h"
#include "lab/drill/renewal.h"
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
		{ { OK(1000, 1100), FAILED(1200, 2100), OK(1700, 1750) }, 3, { 2, 1, 650, 200 } },
		{ { OK(1000, 1900), OK(1100, 1200), OK(1500, 1600) }, 3, { 3, 0, 400, 0 } },
		{ { OK(1100, 1200), { 1300, 0, SAMPLE_RUNNING } }, 2, { 1, 0, 800, 0 } },
		{ { FAILED(1100, 1200), FAILED(1300, 1310), OK(1900, 2500) },
		  3,
		  { 1, 2, 1000, 300 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct sample_figures got =
			samples_sum_up(cases[i].samples, cases[i].count, 1000, 2000);

		CHECK_INT(got.succeeded, cases[i].want.succeeded);
		CHECK_INT(got.failed, cases[i].want.failed);
		CHECK_INT(got.gap_ms, cases[i].want.gap_ms);
		CHECK_INT(got.failing_ms, cases[i].want.failing_ms);
	}
}

TEST(drill, fails_if_a_write_or_the_application_is_lost)
{
	const struct drill_row rows[] = { { .is_whole = true, .requests[0].failed = 9 },
					  { .is_whole = true, .lost = 1 },
					  { .is_whole = false } };

	CHECK(!drill_has_failed(rows, 1));
	CHECK(drill_has_failed(rows, 2));
	CHECK(drill_has_failed(rows + 2, 1));
}

TEST(drill, reports_only_the_entries_that_had_a_client)
{
	const struct drill_row row = {
		.fault = "power-off",
		.machine = "agent-2+master-1",
		.workload = "Deployment",
		.of_leader = true,
		.writes = { .succeeded = 70, .gap_ms = 450 },
		.requests = { [ENTRY_NODE_PORT] = { 90, 10, 0, 2100 },
			      [ENTRY_BALANCER] = { 80, 20, 0, 2500 } },
		.has_client = { [ENTRY_NODE_PORT] = true, [ENTRY_BALANCER] = true },
		.is_whole = true,
		.whole_ms = 7000,
	};
	scoped_buf table = { 0 }, json = { 0 };

	drill_report_table(&row, 1, &table);
	buf_add_byte(&table, 0);
	CHECK_STR(
		(const char *)table.data,
		"FAULT      MACHINE                    API PAUSE  FAILED REQUESTS            WHOLE "
		"IN  LOST WRITES\n"
		"power-off  agent-2+master-1 (leader)     0.45 s  10 of 100, last at 2.10 s    "
		"7.00 "
		"s  0 of 70\n"
		"           by LoadBalancer                       20 of 100, last at 2.50 s\n");
	drill_report_json(&row, 1, &json);
	buf_add_byte(&json, 0);
	CHECK_STR((const char *)json.data,
		  "{\"faults\":[{\"fault\":\"power-off\",\"machine\":\"agent-2+master-1\","
		  "\"leader\":true,"
		  "\"apiPauseMs\":450,\"requests\":100,\"failedRequests\":10,\"failingMs\":2100,"
		  "\"loadBalancer\":{\"requests\":100,\"failedRequests\":20,\"failingMs\":2500},"
		  "\"workload\":\"Deployment\",\"wholeMs\":7000,"
		  "\"acknowledgedWrites\":70,\"lostWrites\":0}]}\n");
}

TEST(drill, the_rows_of_another_workload_have_a_heading)
{
	const struct drill_row rows[] = {
		{ .fault = "kill", .machine = "a", .workload = "Deployment" },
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
		{ .fault = "kill", .machine = "a", .workload = "", .lease = DRILL_LEASE_KEPT },
		{ .fault = "kill", .machine = "b", .workload = "" },
		{ .fault = "pause", .machine = "a", .workload = "", .lease = DRILL_LEASE_LOST },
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
