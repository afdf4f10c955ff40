/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod reboot`, `tripod machines restart`, and the verbs status, resume and cancel of these
 * and of `tripod upgrade`. Each turns its command line into one request, and leaves the rest to follow.c.
 */
#include "cli/rollout/follow.h"

static const struct plan_verb {
	const char *word;
	Tripod__V1__UpgradeRequest__Verb of_upgrade;
	Tripod__V1__RebootRequest__Verb of_reboots;
	enum follow_mode mode;
} verbs[] = {
	{ "status", UPGRADE_VERB(GET), REBOOT_VERB(GET), FOLLOW_NOT },
	{ "resume", UPGRADE_VERB(RESUME), REBOOT_VERB(RESUME), FOLLOW_TO_SUCCESS },
	{ "cancel", UPGRADE_VERB(CANCEL), REBOOT_VERB(CANCEL), FOLLOW_TO_END },
};

static const struct plan_verb *find_verb(const char *word)
{
	for (size_t i = 0; word != NULL && i < ARRAY_SIZE(verbs); i++) {
		if (strcmp(verbs[i].word, word) == 0)
			return &verbs[i];
	}
	return NULL;
}

static enum follow_mode choose_mode(const struct call *call, enum follow_mode usual)
{
	if (usual == FOLLOW_NOT)
		return call_has(call, "watch") ? FOLLOW_TO_SUCCESS : FOLLOW_NOT;
	return call_has(call, "no-wait") ? FOLLOW_NOT : usual;
}

/* Both share a plan, and who means restarts must not reboot a machine. */
static struct err *check_for_restarts(struct state_client *c, struct arena *a)
{
	const Tripod__V1__RebootRequest get = TRIPOD__V1__REBOOT_REQUEST__INIT;
	struct shown_plan last;

	TRY(follow_send(c, &get.base, a, &last));
	if (last.plan.kind != ROLLOUT_RESTART && last.plan.state != ROLLOUT_NONE)
		return err_new(ERR_CONFLICT,
			       "the last plan is of reboots: see 'tripod reboot status'");
	return NULL;
}

static struct err *run_verb(struct call *call, enum rollout_kind kind, const struct plan_verb *verb)
{
	Tripod__V1__UpgradeRequest upgrade = TRIPOD__V1__UPGRADE_REQUEST__INIT;
	Tripod__V1__RebootRequest reboot = TRIPOD__V1__REBOOT_REQUEST__INIT;
	scoped_client c = { 0 };

	ASSERT(verb != NULL);
	upgrade.verb = verb->of_upgrade;
	reboot.verb = verb->of_reboots;
	TRY(state_client_init(&c, call));
	if (kind == ROLLOUT_RESTART && reboot.verb != REBOOT_VERB(GET))
		TRY(check_for_restarts(&c, call->a));
	return follow_request(&c, call, kind == ROLLOUT_UPGRADE ? &upgrade.base : &reboot.base,
			      choose_mode(call, verb->mode));
}

struct err *run_upgrade_verb(struct call *call)
{
	return run_verb(call, ROLLOUT_UPGRADE, find_verb(call_verb(call)));
}

struct err *run_reboot_verb(struct call *call)
{
	return run_verb(call, ROLLOUT_REBOOT, find_verb(call_verb(call)));
}

static struct err *start_plan(struct call *call, Tripod__V1__RebootRequest__Verb verb,
			      bool only_required)
{
	Tripod__V1__RebootRequest request = TRIPOD__V1__REBOOT_REQUEST__INIT;
	scoped_client c = { 0 };

	request.verb = verb;
	request.id = rand_secure_u64();
	request.machine = call->arguments;
	request.n_machine = texts_count((const char *const *)call->arguments);
	request.only_required = only_required;
	request.dry_run = call_has(call, "dry-run");
	request.force = call_has(call, "force");
	request.ignore_findings = call_has(call, "ignore-findings");
	request.timeout_s = (uint32_t)call_seconds(call, "timeout");
	TRY(state_client_init(&c, call));
	return follow_request(&c, call, &request.base, choose_mode(call, FOLLOW_TO_SUCCESS));
}

struct err *run_reboot(struct call *call)
{
	const bool only_required = call_has(call, "required");

	if (call_has(call, "all") == (call->arguments[0] != NULL || only_required))
		return err_new(ERR_BAD_REQUEST,
			       "give either --all, or --required or the names of machines");
	return start_plan(call, REBOOT_VERB(START), only_required);
}

/* Commands have two words, so this one finds its verbs among its arguments. */
struct err *run_machines_restart(struct call *call)
{
	static const char *const of_start[] = { "all", "dry-run", "ignore-findings", "timeout" };
	const struct plan_verb *verb = find_verb(call->arguments[0]);
	const bool has_names = call->arguments[0] != NULL;

	if (call_has(call, "watch") && (verb == NULL || verb->mode != FOLLOW_NOT))
		return err_new(ERR_BAD_REQUEST, "--watch is for 'tripod machines restart status'");
	if (verb == NULL && has_names && call_has(call, "all"))
		return err_new(ERR_BAD_REQUEST, "give either --all or the names of machines");
	if (verb == NULL)
		return start_plan(call, REBOOT_VERB(RESTART), !has_names && !call_has(call, "all"));
	if (call_has(call, "no-wait") && verb->mode == FOLLOW_NOT)
		return err_new(ERR_BAD_REQUEST, "--no-wait cannot be used with '%s'", verb->word);
	if (call->arguments[1] != NULL)
		return err_new(ERR_BAD_REQUEST, "'%s' takes no names of machines", verb->word);
	for (size_t i = 0; i < ARRAY_SIZE(of_start); i++) {
		if (call_is_given(call, of_start[i]))
			return err_new(ERR_BAD_REQUEST, "--%s cannot be used with '%s'",
				       of_start[i], verb->word);
	}
	return run_verb(call, ROLLOUT_RESTART, verb);
}
