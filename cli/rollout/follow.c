/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: stores a request, and then asks for the plan twice a second until it has ended.
 *
 * Every call can be repeated, and goes to the next master if one does not answer. The outcome of the
 * plan becomes the exit status.
 */
#include "cli/rollout/follow.h"

#include "api/server/orders/service.h"
#include "cli/rollout/display.h"
#include "daemon/client/terminal.h"

#define POLL_MS     500
#define ELECTION_MS 20000
#define OUTAGE_MS   1800000 /* The only master that the kubeconfig names has its turn too. */

static struct err *send_request(struct state_client *c, const ProtobufCMessage *request,
				uint64_t within_ms, struct arena *a, struct shown_plan *ret)
{
	const char *path = MAINTENANCE_PATH "Reboot";
	const ProtobufCMessageDescriptor *reply = &tripod__v1__reboot_plan__descriptor;
	struct err *e;

	if (request->descriptor == &tripod__v1__upgrade_request__descriptor) {
		path = MAINTENANCE_PATH "Upgrade";
		reply = &tripod__v1__upgrade_plan__descriptor;
	}
	e = state_client_retry(c, path, request, within_ms, reply, a, &ret->stored);
	TRY(e);
	ret->plan = rollout_decode(a, ret->stored);
	return NULL;
}

struct err *follow_send(struct state_client *c, const ProtobufCMessage *request, struct arena *a,
			struct shown_plan *ret)
{
	return send_request(c, request, ELECTION_MS, a, ret);
}

static struct err *read_again(struct state_client *c, const struct rollout *first, struct arena *a,
			      struct shown_plan *ret)
{
	Tripod__V1__UpgradeRequest upgrade = TRIPOD__V1__UPGRADE_REQUEST__INIT;
	const Tripod__V1__RebootRequest reboot = TRIPOD__V1__REBOOT_REQUEST__INIT;
	const ProtobufCMessage *get = first->kind == ROLLOUT_UPGRADE ? &upgrade.base : &reboot.base;

	upgrade.dry_run = first->is_dry_run;
	TRY(err_wrap(send_request(c, get, OUTAGE_MS, a, ret),
		     "cannot follow the %s; the cluster continues",
		     rollout_words[first->kind].subject));
	if (ret->plan.id != first->id || ret->plan.kind != first->kind)
		return err_new(ERR_CONFLICT, "this plan has ended, and another has begun");
	return NULL;
}

/* After a cancel, the leader has yet to withdraw the orders. */
static bool is_busy(const struct rollout *plan)
{
	for (size_t i = 0; i < plan->machine_count; i++) {
		if (plan->machines[i].action != ACTION(NONE))
			return true;
	}
	return plan->state == ROLLOUT_RUNNING || plan->state == ROLLOUT_CANCELING;
}

static struct err *explain_stop(const struct rollout *plan)
{
	const struct rollout_words *words = &rollout_words[plan->kind];

	if (plan->is_dry_run)
		return err_new(ERR_CONFLICT, "the %s would stop", words->subject);
	return err_new(ERR_CONFLICT,
		       "the %s %s stopped: repair the cause and run '%s resume', or '%s cancel'",
		       words->subject, plan->kind == ROLLOUT_UPGRADE ? "has" : "have",
		       words->command, words->command);
}

static struct err *judge_outcome(const struct rollout *plan, enum follow_mode mode)
{
	const bool is_upgrade = plan->kind == ROLLOUT_UPGRADE;

	if (plan->state == ROLLOUT_STOPPED)
		return explain_stop(plan);
	if (mode == FOLLOW_TO_END)
		return NULL;
	if (plan->state == ROLLOUT_CANCELED)
		return err_new(ERR_CANCELED, "the %s %s canceled",
			       rollout_words[plan->kind].subject, is_upgrade ? "was" : "were");
	if (plan->kind == ROLLOUT_RESTART &&
	    rollout_count(plan, STAGE_ASKING) + rollout_count(plan, STAGE_PENDING) > 0)
		return err_new(ERR_CONFLICT, "the leader's release cannot restart daemons");
	/* Machines with a package are skipped in every upgrade. */
	if (!is_upgrade && rollout_count(plan, STAGE_SKIPPED) > 0)
		return err_new(ERR_CONFLICT, "machines were skipped");
	return NULL;
}

struct err *follow_request(struct state_client *c, const struct call *call,
			   const ProtobufCMessage *request, enum follow_mode mode)
{
	/* Each holds every other answer, so that the one before can be compared with it. */
	scoped_arena even = { 0 }, odd = { 0 };
	struct shown_plan first, before, now;
	size_t polls = 0;

	TRY(follow_send(c, request, call->a, &first));
	for (now = first; mode != FOLLOW_NOT && is_busy(&now.plan); polls++) {
		struct arena *a = polls % 2 == 0 ? &even : &odd;

		if (mode == FOLLOW_TO_END && polls == 0 && rollout_is_changing(&now.plan))
			progress("canceled; a machine that has begun finishes first");
		display_progress(polls > 0 ? &before.plan : NULL, &now.plan);
		before = now;
		request_pause(POLL_MS);
		arena_reset(a);
		TRY(read_again(c, &first.plan, a, &now));
	}
	if (polls > 0)
		display_clear();
	display_plan(&now.plan, now.stored, call_wants_json(call));
	return mode == FOLLOW_NOT ? NULL : judge_outcome(&now.plan, mode);
}
