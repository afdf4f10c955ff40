/* SPDX-License-Identifier: Apache-2.0 */
/* What leader and worker write into an order. Neighbouring releases read each other's texts. */
#ifndef MASTER_ROLLOUT_ARGUMENTS_H
#define MASTER_ROLLOUT_ARGUMENTS_H

#include "api/server/orders/orders.h"

/* Arguments of REBOOT. The first three are DONE with the boot id. */
#define REBOOT_ASK_ABLE     "able"
#define REBOOT_ASK_REQUIRED "required"
#define REBOOT_ASK_ALIVE    "alive"
#define REBOOT_END_BOOT     "end " /* With a boot id. DONE in any other boot, so it can be repeated. */

/* Arguments of RESTART. The questions restart nothing, and are DONE with the pending settings. */
#define RESTART_ASK_ABLE    "able"
#define RESTART_ASK_PENDING "pending" /* NEEDLESS if there are none. */
#define RESTART_MEMBER      "member"
#define RESTART_AGENT       "agent"
/* Restarts the agent with the settings that it had before RESTART_AGENT; NEEDLESS if that changed none. */
#define RESTART_REVERT "revert"

/*
 * The dialogue about a release on trial, within the order INSTALL:
 *
 *   argument   "judge"                 "judging"  "keep on trial 1", or "return on trial 1: WHY"
 *   trial                1
 *
 * A verdict names the trial, so it does not apply to the next trial after a power cut.
 */
#define TRIAL_JUDGE   "judge"
#define TRIAL_JUDGING "judging"
#define TRIAL_KEEP    "keep on trial "
#define TRIAL_RETURN  "return on trial "

#endif
