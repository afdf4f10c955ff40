/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The parts of the node's setup that are missing: rules, routes, listeners, supervised programs.
 * The module that restores a part reports here when it is lost and when it is back. Each change is logged,
 * and the Node has the condition SetupIncomplete while any part is missing. One loop's thread.
 */
#ifndef AGENT_NETWORK_SETUP_H
#define AGENT_NETWORK_SETUP_H

#include "base/list.h"
#include "base/mem.h"

struct setup {
	struct list missing; /* In the order in which the parts were lost. */
	/* The result of setup_message changed. Called inside setup_report. May be NULL. */
	void (*on_change)(void *data);
	void *data;
};
void setup_init(struct setup *s, void (*on_change)(void *data), void *data);
void setup_deinit(struct setup *s);

/*
 * part: "DNS server"; cause: why it is missing, NULL = it is in place. Both are copied. Repeating
 * the last report has no effect, so it can be made after every attempt. Accepts s NULL.
 */
void setup_report(struct setup *s, const char *part, const char *cause);
/* The same with the message and the typed cause of an error, which may be NULL. */
void setup_report_error(struct setup *s, const char *part, const struct err *e);
bool setup_is_missing(const struct setup *s, const char *part);
/* Returns "part: cause; part: cause", in the arena, or NULL if nothing is missing. */
const char *setup_message(const struct setup *s, struct arena *a);
/* The value of SETUP_CAUSES_NOTE, or NULL if no cause is known. */
const char *setup_causes(const struct setup *s, struct arena *a);

#endif
