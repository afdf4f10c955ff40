/* SPDX-License-Identifier: Apache-2.0 */
/* Members with a retired id, another history or another state. */
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define LED(members)                                                                               \
	"status: {hasLeader: true, members: [{name: l, role: leader, applied: 7}, " members "]}"
#define UNLED(members) "status: {members: [" members "]}"
#define DIVERGED       "{name: m, role: diverged, applied: 9}"
#define DOUBTING       "{name: t, doubtsLog: true}"
#define DISPUTED       "{name: m, disputed: true}"

TEST(health, names_members_that_serve_nothing)
{
	static const struct health_case cases[] = {
		{ LED(DIVERGED), "error master m", "save'" },
		{ LED(DIVERGED), "error master m", "(diverged) has 9" },
		{ LED("{name: w, role: diverged, witness: true}"), "error witness w", "stop it" },
		{ UNLED(DIVERGED ", {name: k}, {name: d, role: down}"),
		  "error master m; error quorum d; skipped node ", "start the missing" },
		{ UNLED("{name: m, role: removed}, {name: k}, {name: d, role: down}"),
		  "error master m; error quorum d; skipped node " },
		{ UNLED("{name: m, role: removed}, {name: k}, " DOUBTING),
		  "error master m; error master t; skipped node " },
		{ UNLED(DOUBTING ", {name: k}, {name: e, role: joining}"),
		  "error master t; error master e; skipped node " },
		{ LED(DISPUTED ", {name: w, witness: true}"), "error master m", "do not trust" },
		{ LED(DISPUTED ", {name: k}"), "error master m", "recover'" },
	};

	health_cases_check(cases, ARRAY_SIZE(cases));
}
