/* SPDX-License-Identifier: Apache-2.0 */
/* Work on several threads. */
#include "base/parallel.h"

#include "tests/lib/test.h"

#define COUNT 1000

static struct err *count_call(void *data, size_t i)
{
	int *calls = data;

	calls[i]++;
	return NULL;
}

TEST(parallel, each_number_of_the_range_is_used_once)
{
	static const size_t ranges[][2] = { { 0, 0 }, { 5, 3 }, { 7, 8 }, { 1, COUNT - 1 } };

	for (size_t r = 0; r < ARRAY_SIZE(ranges); r++) {
		int calls[COUNT] = { 0 };

		CHECK_OK(parallel_range_run(ranges[r][0], ranges[r][1], count_call, calls));
		for (size_t i = 0; i < COUNT; i++)
			CHECK_INT(calls[i], i >= ranges[r][0] && i < ranges[r][1]);
	}
}

static struct err *fail_call(void *data, size_t i)
{
	count_call(data, i);
	return err_new(ERR_IO, "number %zu", i);
}

TEST(parallel, an_error_ends_the_work)
{
	int calls[COUNT] = { 0 };

	CHECK_ERR(parallel_range_run(0, COUNT, fail_call, calls), ERR_IO);
	CHECK_INT(calls[COUNT - 1], 0);
}
