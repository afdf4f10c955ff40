/* SPDX-License-Identifier: Apache-2.0 */
/* io: see display.h. */
#include "cli/upgrade/display.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/output/listing.h"
#include "daemon/client/terminal.h"

#define LIVE_ROWS 20 /* With more machines, only the busy ones are drawn. */

/* A later release may have further values. */
#define WORD(words, i) ((size_t)(i) < ARRAY_SIZE(words) ? (words)[i] : "unknown")

static const char *const states[] = { "none",    "running",  "waiting",
				      "stopped", "canceled", "complete" };
static const char *const roles[] = { "master", "witness", "node" };

static const char *name_state(const Tripod__V1__UpgradeMachine *m)
{
	static const char *const stages[] = { "pending",  "checked", "prepared",
					      "upgraded", "skipped", "failed" };
	static const char *const actions[] = { "", "checking", "preparing", "backing up",
					       "installing" };

	if (m->action != ACTION(NONE))
		return WORD(actions, m->action);
	return m->down && m->stage < STAGE(UPGRADED) ? "down" : WORD(stages, m->stage);
}

static void print_summary(struct arena *a, const Tripod__V1__UpgradePlan *plan)
{
	size_t done = 0, skipped = 0;

	for (size_t i = 0; i < plan->n_machine; i++) {
		done += plan->machine[i]->stage ==
			(plan->dry_run ? STAGE(CHECKED) : STAGE(UPGRADED));
		skipped += plan->machine[i]->stage == STAGE(SKIPPED);
	}
	printf("\n%s %s: %s, %zu of %zu machines %s%s\n",
	       plan->dry_run ? "dry run for" : "upgrade to",
	       terminal_printable(a, plan->target->version), WORD(states, plan->state), done,
	       plan->n_machine, plan->dry_run ? "can be upgraded" : "upgraded",
	       skipped > 0 ? arena_printf(a, ", %zu skipped", skipped) : "");
	if (plan->message[0] != '\0')
		printf("%s: %s\n", plan_is_active(plan) ? "waiting" : "cause",
		       terminal_printable(a, plan->message));
	if (plan->backup[0] != '\0')
		printf("backup: %s\n", terminal_printable(a, plan->backup));
}

static void print_table(const Tripod__V1__UpgradePlan *plan, bool only_busy)
{
	scoped_arena a = { 0 };
	struct listing l = { .a = &a };

	LISTING_ROW(&l, "NAME", "ROLE", "STATE", "MESSAGE");
	for (size_t i = 0; i < plan->n_machine; i++) {
		const Tripod__V1__UpgradeMachine *m = plan->machine[i];

		if (!only_busy || m->action != ACTION(NONE))
			LISTING_ROW(&l, m->name, WORD(roles, m->role), name_state(m), m->message);
	}
	listing_print(&l);
	print_summary(&a, plan);
}

static void print_json(const Tripod__V1__UpgradePlan *plan)
{
	struct value machines = value_list();
	scoped_arena a = { 0 };

	for (size_t i = 0; i < plan->n_machine; i++) {
		const Tripod__V1__UpgradeMachine *m = plan->machine[i];

		value_append(&a, &machines,
			     OBJECT_OF(&a, { "name", value_str(m->name) },
				       { "role", value_str(WORD(roles, m->role)) },
				       { "state", value_str(name_state(m)) },
				       { "message", value_str(m->message) }));
	}
	terminal_print_json(OBJECT_OF(
		&a, { "state", value_str(WORD(states, plan->state)) },
		{ "version", value_str(plan->target != NULL ? plan->target->version : "") },
		{ "message", value_str(plan->message) }, { "user", value_str(plan->user) },
		{ "started", value_int(plan->started_s) }, { "backup", value_str(plan->backup) },
		{ "machines", machines }));
}

void display_plan(const Tripod__V1__UpgradePlan *plan, bool json)
{
	if (json)
		print_json(plan);
	else if (plan->target == NULL)
		puts("this cluster has had no upgrade with 'tripod upgrade FILE'");
	else
		print_table(plan, false);
	fflush(stdout);
}

void display_clear(void)
{
	if (terminal_has_color(STDOUT_FILENO))
		fputs("\033[H\033[J", stdout);
}

void display_progress(const Tripod__V1__UpgradePlan *before, const Tripod__V1__UpgradePlan *plan)
{
	scoped_arena a = { 0 };

	if (terminal_has_color(STDOUT_FILENO) && plan->target != NULL) {
		display_clear();
		print_table(plan, plan->n_machine > LIVE_ROWS);
		if (!plan->dry_run)
			puts("Ctrl-C ends only this display; 'tripod upgrade status -w' shows it "
			     "again.");
		return;
	}
	if (plan->message[0] != '\0' &&
	    (before == NULL || strcmp(before->message, plan->message) != 0))
		progress("waiting: %s", terminal_printable(&a, plan->message));
	for (size_t i = 0; i < plan->n_machine; i++) {
		const bool was_shown = before != NULL && i < before->n_machine;
		const char *state = name_state(plan->machine[i]);

		if (strcmp(state, was_shown ? name_state(before->machine[i]) : "pending") != 0)
			progress("%s: %s", terminal_printable(&a, plan->machine[i]->name), state);
	}
}
