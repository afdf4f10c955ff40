/* SPDX-License-Identifier: Apache-2.0 */
/* What the commands of upgrades, reboots and restarts share: the calls, and the watching of a plan. */
#ifndef CLI_ROLLOUT_FOLLOW_H
#define CLI_ROLLOUT_FOLLOW_H

#include "cli/client/state_client.h"
#include "master/rollout/formats.h"

/* The answer of a master. */
struct shown_plan {
	ProtobufCMessage *stored;
	struct rollout plan;
};

/* Sends an UpgradeRequest or a RebootRequest to any master. */
struct err *follow_send(struct state_client *c, const ProtobufCMessage *request, struct arena *a,
			struct shown_plan *ret) MUST_CHECK;

enum follow_mode {
	FOLLOW_NOT,        /* Only shows the plan. */
	FOLLOW_TO_SUCCESS, /* Fails unless it has done what was asked for. */
	FOLLOW_TO_END,     /* After a cancel. */
};
/* Sends the request, and shows the plan. The cluster continues if this process ends. */
struct err *follow_request(struct state_client *c, const struct call *call,
			   const ProtobufCMessage *request, enum follow_mode mode) MUST_CHECK;

#endif
