/* SPDX-License-Identifier: Apache-2.0 */
/* io: see display.h. */
#include "cli/reboots/display.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/output/listing.h"
#include "daemon/client/terminal.h"
#include "cli/upgrade/display.h"

#define LIVE_ROWS 20 /* With more machines, only the present one is drawn. */

static const char *name_state(const Tripod__V1__RebootPlan *plan)
{
	static const char *const names[] = { "none",    "running",  "canceling",
					     "stopped", "canceled", "complete" };

	return (size_t)plan->state < ARRAY_SIZE(names) ? names[plan->state] : "unknown";
}

static const char *name_stage(const Tripod__V1__RebootMachine *m)
{
	static const char *const names[] = { "checking",  "pending",      "draining",
					     "rebooting", "returning",    "rebooted",
					     "skipped",   "would reboot", "not required",
					     "pending",   "restarting",   "restarted" };

	return (size_t)m->stage < ARRAY_SIZE(names) ? names[m->stage] : "unknown";
}

size_t reboot_count(const Tripod__V1__RebootPlan *plan, Tripod__V1__RebootMachine__Stage stage)
{
	size_t count = 0;

	for (size_t i = 0; i < plan->n_machine; i++)
		count += plan->machine[i]->stage == stage;
	return count;
}

/* `only` NULL: all machines. */
static void print_plan(const Tripod__V1__RebootPlan *plan, bool json,
		       const Tripod__V1__RebootMachine *only)
{
	const bool is_dry = plan->request != NULL && plan->request->dry_run;
	const char *subject = reboot_is_restart(plan) ? "restarts" : "reboots";
	struct value machines = value_list();
	scoped_arena a = { 0 };
	struct listing l = { &a };

	LISTING_ROW(&l, "NAME", "STATE", "MESSAGE");
	for (size_t i = 0; i < plan->n_machine; i++) {
		const Tripod__V1__RebootMachine *m = plan->machine[i];

		if (only == NULL || m == only)
			LISTING_ROW(&l, reboot_machine_name(m), name_stage(m), m->message);
		value_append(&a, &machines,
			     OBJECT_OF(&a, { "name", value_str(reboot_machine_name(m)) },
				       { "state", value_str(name_stage(m)) },
				       { "message", value_str(m->message) }));
	}
	listing_print_as(
		&l, json,
		OBJECT_OF(&a, { "state", value_str(name_state(plan)) },
			  { "message", value_str(plan->message) }, { "dryRun", value_bool(is_dry) },
			  { "window", value_bool(plan->of_window) }, { "machines", machines }));
	if (json)
		return;
	printf("\n%s%s: %s, %zu of %zu machines\n", is_dry ? "dry run" : subject,
	       plan->of_window ? " of the window" : "", name_state(plan),
	       reboot_count(plan, is_dry ? REBOOT_STAGE(LISTED) : REBOOT_STAGE(REBOOTED)) +
		       reboot_count(plan, REBOOT_STAGE(RESTARTED)),
	       plan->n_machine);
	if (plan->message[0] != '\0')
		printf("%s %s\n", reboot_is_active(plan) ? "waiting for" : "cause:",
		       terminal_printable(&a, plan->message));
}

void reboot_display_plan(const Tripod__V1__RebootPlan *plan, bool json, bool after_progress)
{
	if (after_progress)
		display_clear();
	if (plan->state == REBOOT_STATE(NONE) && !json)
		puts("this cluster has rebooted no machine yet");
	else
		print_plan(plan, json, NULL);
	fflush(stdout);
}

void reboot_display_progress(const Tripod__V1__RebootPlan *before,
			     const Tripod__V1__RebootPlan *plan)
{
	scoped_arena a = { 0 };

	if (terminal_has_color(STDOUT_FILENO)) {
		display_clear();
		print_plan(plan, false,
			   plan->n_machine > LIVE_ROWS ? reboot_present_machine(plan) : NULL);
		puts("Ctrl-C ends only this display; 'tripod reboot status -w' shows it again.");
		return;
	}
	for (size_t i = 0; before != NULL && i < min(before->n_machine, plan->n_machine); i++) {
		const Tripod__V1__RebootMachine *m = plan->machine[i];

		if (m->stage != before->machine[i]->stage)
			progress("%s: %s", terminal_printable(&a, reboot_machine_name(m)),
				 name_stage(m));
	}
	if (plan->message[0] != '\0' &&
	    (before == NULL || strcmp(before->message, plan->message) != 0))
		progress("waiting for %s", terminal_printable(&a, plan->message));
}
