/* SPDX-License-Identifier: Apache-2.0 */
/* Findings about machines follow from typed causes, and never from names. */
#include <errno.h>

#include "base/cause/cause.h"
#include "base/cause/daemon_error.h"
#include "health/nodes/daemon_log_adapter.h"
#include "health/nodes/machine_adapter.h"
#include "tests/lib/test.h"
#include "tests/unit/daemon/health_cases.h"

#define MEMBER(facts) "status: {hasLeader: true, members: [{name: '@', role: down, " facts "}]}"
#define LOCAL(facts)                                                                               \
	"status: {hasLeader: true}, objects: {nodes: []}, local: [{name: '@', master: '@', " facts \
	"}]"
#define NODE(notes, condition)                                                                     \
	"objects: {nodes: [{metadata: {name: '@', annotations: {" notes                            \
	"}}, status: {conditions: [{type: Ready, status: 'True'}, " condition "]}}]}"
#define ASKED(facts)                                                                               \
	NODE("", "")                                                                               \
	", status: {hasLeader: true, agents: [{name: '@', connected: true}]}, machines: [{name: "  \
	"'@', code: INTERNAL, " facts "}]"
#define SETUP(noted)                                                                               \
	NODE("tripod.io/setup-causes: '{\"" noted "\": \"KernelModuleMissing\"}'",                 \
	     "{type: SetupIncomplete, status: 'True', message: 'routes: /@'}")

static const char *fill_in(struct arena *a, const char *pattern, const char *name)
{
	char *rest = arena_strdup(a, pattern);
	const char *text = strsep(&rest, "@");

	while (rest != NULL)
		text = arena_printf(a, "%s%s%s", text, name, strsep(&rest, "@"));
	return text;
}

/* Words that end with a quote show that no cause follows. */
TEST(health, names_of_machines_and_paths_change_no_finding)
{
	static const char *const names[] = { "a",       "proxy",   "quota",   "certificate",
					     "refused", "removed", "corrupt", "webhook" };
	static const struct health_case cases[] = {
		{ MEMBER("why: 'cannot reach @'"), "error master @", "is down or cut off" },
		{ MEMBER("why: '@', cause: ConnectionRefused"), "error master @", "does not run" },
		{ LOCAL("masterLastWords: 'cannot use /@'"), "error master @", "with an error\"" },
		{ LOCAL("masterLastWords: '/@: Input/output error'"), "error master @",
		  "disk has failed" },
		{ LOCAL("masterLastWords: '/@: Input/output error', masterLastWordsCause: "
			"DataTooNew"),
		  "error master @", "newer release" },
		{ LOCAL("agentLastWords: '/@', agentLastWordsCause: OfALaterRelease"),
		  "error node @", "with an error\"" },
		{ LOCAL("agentObstacle: 'lost @'"), "error node @", "join the cluster\"" },
		{ LOCAL("agentObstacle: '@', agentObstacleCause: TLSUnknownCA"), "error node @",
		  "different CAs" },
		{ ASKED("error: 'https://@: reset'"), "error node @", "get no answer" },
		{ ASKED("error: '/@', cause: ExaminationFailed"), "error node @",
		  "cannot examine" },
		{ ASKED("error: '@', cause: TLSNameMismatch"), "error certificate @",
		  "lacks the address" },
		{ SETUP("routes: /@"), "warning node @", "lacks a module" },
		{ SETUP("routes: an earlier error"), "warning node @", "part of the node\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		for (size_t n = 0; n < ARRAY_SIZE(names); n++) {
			scoped_arena a = { 0 };
			const struct value facts =
				health_case_parse(&a, fill_in(&a, cases[i].facts, names[n]));

			CHECK_STR(health_case_summarize(&a, facts, cases[i].words),
				  fill_in(&a, cases[i].findings, names[n]));
		}
	}
}

TEST(health, reads_the_cause_beside_last_words)
{
	static const char *const logs[][2] = {
		{ "ts=1 msg=ending cause=A\ntripod agent: x\n", "A" },
		{ "ts=1 msg=ending cause=A\ntripod agent: x\ntripod agent: y", "" },
		{ "ts=1 msg=\"fatal error\" err=\"\\\" cause=B \" cause=A", "A" },
		{ "{\"msg\":\"fatal error\",\"err\":\"x\",\"cause\":\"A\"}", "A" },
		{ "ts=1 awaits_repair=x cause=A", "A" },
	};
	scoped_err struct err *e = err_wrap(err_errno(EROFS, "/quota"), "cannot start");
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(logs); i++)
		CHECK_STR(daemon_log_find_end(&a, logs[i][0]).cause, logs[i][1]);
	CHECK(cause_of_daemon_error(e) == CAUSE(DiskReadOnly));
}

TEST(health, takes_what_a_firewall_blocks_from_its_list)
{
	scoped_arena a = { 0 };
	const struct value warning =
		health_case_parse(&a, "text: blocks pods, part: ports 8472/udp udp");

	CHECK(firewall_warning_blocks(&a, &warning, "udp"));
	CHECK(!firewall_warning_blocks(&a, &warning, "472/udp"));
	CHECK(!firewall_warning_blocks(&a, &warning, "pods"));
}
