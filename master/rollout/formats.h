/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two messages in which a plan is stored and sent: UpgradePlan, and RebootPlan for reboots and
 * restarts. Masters of neighbouring releases continue each other's plans. Pure.
 */
#ifndef MASTER_ROLLOUT_FORMATS_H
#define MASTER_ROLLOUT_FORMATS_H

#include "master/rollout/plan.h"

#define UPGRADE_VERB(name) TRIPOD__V1__UPGRADE_REQUEST__VERB__##name
#define UPGRADE_ROLE(name) TRIPOD__V1__UPGRADE_MACHINE__ROLE__##name
#define REBOOT_VERB(name)  TRIPOD__V1__REBOOT_REQUEST__VERB__##name

/* Accepts any message of the two types, whose texts the plan borrows. */
struct rollout rollout_decode(struct arena *a, const ProtobufCMessage *stored);
/* Into the message that it was decoded from, which so keeps the fields of later releases. */
void rollout_encode(struct arena *a, const struct rollout *r, ProtobufCMessage *stored);

#endif
