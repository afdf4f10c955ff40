/* SPDX-License-Identifier: Apache-2.0 */
/* cli/drill: the figures of a drill, and its verdict. */
#include "cli/drill/report.h"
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
	const struct drill_row rows[] = { { .is_whole = true, .requests.failed = 9 },
					  { .is_whole = true, .lost = 1 },
					  { .is_whole = false } };

	CHECK(!drill_has_failed(rows, 1));
	CHECK(drill_has_failed(rows, 2));
	CHECK(drill_has_failed(rows + 2, 1));
}
