/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the plan of an upgrade, of reboots or of restarts. */
#ifndef CLI_ROLLOUT_DISPLAY_H
#define CLI_ROLLOUT_DISPLAY_H

#include "master/rollout/plan.h"

/* `stored` is the message that the plan was decoded from. */
void display_plan(const struct rollout *plan, const ProtobufCMessage *stored, bool json);
/* On a terminal, redraws the plan. Otherwise prints what has changed since `before`, which may be NULL. */
void display_progress(const struct rollout *before, const struct rollout *plan);
void display_clear(void); /* What display_progress has drawn. */

#endif
