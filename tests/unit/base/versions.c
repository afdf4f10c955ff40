/* SPDX-License-Identifier: Apache-2.0 */
/* base/versions.h: which masters `tripod join` takes for too old. */
#include "base/versions.h"
#include "tests/lib/test.h"

TEST(versions, the_answer_of_a_master_tells_whether_it_is_too_old)
{
	static const struct {
		const char *git_version;
		bool is_too_old;
	} rows[] = {
		{ "v1.36.0+tripod.0.1.0", true },
		{ "v1.36.0+tripod.0.2.0-g916c124b5000", true },
		{ "v1.37.0+tripod.0.3.0-g20fe3ae64000", false },
		{ "v1.37.0+tripod.0.10.0", false },
		{ "v1.40.0+tripod.1.0.0", false },
		{ "v0.1.0", false },
		{ "", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(version_is_too_old(version_of_git_version(rows[i].git_version)),
			  rows[i].is_too_old);
}
