/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: has the agent of this machine run its test pod, and waits for the report. [fields: unchecked]
 *
 * Only a container that cannot start is an error. A script may open the firewall after `join`.
 */
#include "api/machinery/tripod/test_pod.h"
#include "cli/check/check.h"
#include "daemon/client/request.h"

#define POLL_MS 200

static struct err *await_report(struct arena *a, const char *dir, uint64_t within_ms,
				struct value *ret)
{
	struct wait w = { within_ms, POLL_MS, "the test pod" };
	struct request_target to = { 0 };

	TRY(address_parse(arena_printf(a, "unix:%s/" TEST_POD_SOCKET, dir), &to.address));
	TRY(request_api(&to, "POST", TEST_POD_PATH, NULL, a, ret));
	while (value_is(value_get(ret, "outcome"), TEST_POD_RUNNING) && wait_again(&w)) {
		struct err *e;

		/* An agent that restarts meanwhile begins another run. */
		do
			e = request_api(&to, "GET", TEST_POD_PATH, NULL, a, ret);
		while (wait_retry(&w, e));
		TRY(e);
	}
	return NULL;
}

static enum finding_level rate_outcome(const struct value *outcome)
{
	if (value_is(outcome, TEST_POD_PASSED))
		return FINDING_OK;
	return value_is(outcome, TEST_POD_NOT_STARTED) ? FINDING_ERROR : FINDING_WARNING;
}

void check_test_pod(struct check *c, uint64_t within_ms)
{
	scoped_err struct err *e = NULL;
	struct value report = value_null();
	scoped_arena a = { 0 };

	if (c->agent->hollow > 0)
		return;
	e = await_report(&a, c->agent->dir, within_ms, &report);
	if (e != NULL)
		check_add(c, FINDING_WARNING, "test pod",
			  "run 'tripod check' as root, while the agent runs",
			  "the agent gave no result: %s", e->message);
	else
		check_add(c, rate_outcome(value_get(&report, "outcome")), "test pod",
			  value_get_cstr(&a, &report, "advice"), "%s",
			  value_get_cstr(&a, &report, "text"));
}
