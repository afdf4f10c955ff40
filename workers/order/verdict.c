/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reports the trial once a second, and reads the order's argument in each reply.
 *
 * Without a verdict the machine goes back: the new release may be what has cut it off.
 */
#include "workers/order/verdict.h"

#include "base/os/system_clock.h"
#include "daemon/client/request.h"
#include "master/rollout/arguments.h"

#define POLL_MS 1000
#define SLACK_S 300 /* Beyond the leader's own limit, for an examination and an election. */

/* *ret_argument stays as it is if no master answers. NOT_FOUND: the order was withdrawn. */
static struct err *report_trial(struct order_worker *w, struct arena *a, long trial,
				const char **ret_argument)
{
	Tripod__V1__Order report = TRIPOD__V1__ORDER__INIT, *reply = NULL;
	Tripod__V1__OrderProgress progress = TRIPOD__V1__ORDER_PROGRESS__INIT;
	struct err *e;

	report.id = w->order->id;
	report.state = w->order->state;
	report.message = arena_printf(a, "on trial %ld", trial);
	progress.trial = (uint32_t)trial;
	report.progress = &progress;
	e = order_call(w, "Report", &report.base, a, &reply);
	if (e == NULL)
		*ret_argument = reply->argument;
	else if (e->code == ERR_NOT_FOUND)
		return err_wrap(e, "the upgrade has ended during its trial");
	err_free(e);
	return NULL;
}

struct err *verdict_await(struct order_worker *w, long trial)
{
	const char *keep = arena_printf(w->a, TRIAL_KEEP "%ld", trial);
	const char *go_back = arena_printf(w->a, TRIAL_RETURN "%ld: ", trial);
	const uint64_t limit_s = (uint64_t)w->order->target->timeout_s + SLACK_S;
	const uint64_t deadline_ms = system_monotonic_ms() + limit_s * 1000;

	if (w->order->argument[0] == '\0') /* The user has chosen to ignore findings. */
		return NULL;
	for (; system_monotonic_ms() < deadline_ms; request_pause(POLL_MS)) {
		const char *argument = "";
		scoped_arena a = { 0 };

		TRY(report_trial(w, &a, trial, &argument));
		if (strcmp(argument, keep) == 0)
			return NULL;
		if (bytes_has_prefix(BYTES_STR(argument), BYTES_STR(go_back)))
			return err_new(ERR_CONFLICT, "%s", argument + strlen(go_back));
	}
	return err_new(ERR_TIMEOUT, "no leader has judged its trial within %llu s",
		       (unsigned long long)limit_s);
}
