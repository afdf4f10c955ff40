/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/choice_step.c: which machines get crun. */
#include "agent/runtime/choice.h"
#include "tests/lib/test.h"

#define TEXT(version, features) "crun version " version "\nspec: 1.0.0\n+SYSTEMD " features
#define ALL                     "+CAP +SECCOMP +EBPF"

TEST(choice, only_a_current_and_complete_crun_on_cgroup_v2_suits)
{
	static const struct {
		struct crun_facts facts;
		bool suits;
	} rows[] = {
		{ { TEXT("1.32", ALL), .cgroup_v2 = true }, true },
		{ { TEXT("1.32.1", ALL), .cgroup_v2 = true }, true },
		{ { TEXT("1.100", ALL), .cgroup_v2 = true }, true },
		{ { TEXT("2.0", ALL), .cgroup_v2 = true }, true },
		{ { TEXT("1.32", ALL), .cgroup_v2 = false }, false },
		{ { TEXT("1.32", ALL), .cgroup_v2 = true, .in_user_namespace = true }, false },
		{ { TEXT("1.8.1", ALL), .cgroup_v2 = true }, false },
		{ { TEXT("1.28", ALL), .cgroup_v2 = true }, false },
		{ { TEXT("1.31.9", ALL), .cgroup_v2 = true }, false },
		{ { TEXT("UNKNOWN", ALL), .cgroup_v2 = true }, false },
		{ { TEXT("1.32", "+SECCOMP +EBPF"), .cgroup_v2 = true }, false },
		{ { TEXT("1.32", "+CAP +EBPF"), .cgroup_v2 = true }, false },
		{ { TEXT("1.32", "+CAP +SECCOMP"), .cgroup_v2 = true }, false },
		{ { "runc version 1.32\n" ALL, .cgroup_v2 = true }, false },
		{ { "", .cgroup_v2 = true }, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(crun_suits_step(&rows[i].facts), rows[i].suits);
}

TEST(choice, crun_yields_if_only_runc_has_all_fixes)
{
	static const struct {
		const char *crun, *runc;
		bool yields;
	} rows[] = {
		{ TEXT("1.28", ALL), "runc version 1.3.6+ds1\ncommit: 1", true },
		{ TEXT("1.31", ALL), "runc version 1.3.10", true },
		{ TEXT("1.8.1", ALL), "runc version 1.4.3", true },
		{ TEXT("1.28", ALL), "runc version 1.5.0", true },
		{ TEXT("1.28", ALL), "runc version 1.6.0-rc.1", true },
		{ TEXT("UNKNOWN", ALL), "runc version 2.0.0", true },
		{ "", "runc version 1.3.6", true },
		{ TEXT("1.32", ALL), "runc version 1.3.6", false },
		{ TEXT("1.28", ALL), "runc version 1.1.15+ds1", false },
		{ TEXT("1.28", ALL), "runc version 1.2.9", false },
		{ TEXT("1.28", ALL), "runc version 1.3.5", false },
		{ TEXT("1.28", ALL), "runc version 1.4.1", false },
		{ TEXT("1.28", ALL), "runc version 1.5.0-rc.2", false },
		{ TEXT("1.28", ALL), "runc version unknown", false },
		{ TEXT("1.28", ALL), "", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(crun_yields_step(rows[i].crun, rows[i].runc), rows[i].yields);
}
