/* SPDX-License-Identifier: Apache-2.0 */
/* The plans in this master's store. Any thread with RCU; nothing waits. */
#ifndef MASTER_ROLLOUT_STORE_H
#define MASTER_ROLLOUT_STORE_H

#include "api/server/orders/orders.h"
#include "master/rollout/formats.h"

#define REBOOT_PLAN_KEY "/tripod/reboot-plan"

/*
 * Each is a key with the last plan of its sort. They take turns by the owner of the orders. An upgrade
 * has its own, since it may wait for a node for months while other machines reboot.
 */
enum rollout_slot { SLOT_UPGRADE, SLOT_UPGRADE_DRY_RUN, SLOT_REBOOTS_AND_RESTARTS, ROLLOUT_SLOTS };

struct stored_rollout {
	const char *key;
	int64_t revision; /* 0: the key is absent. */
	ProtobufCMessage *message;
	struct rollout plan; /* State NONE: there is none, or it is damaged. */
};
struct stored_rollout rollout_read(struct store *s, struct arena *a, enum rollout_slot slot);
/* Encodes the plan, for orders_command. */
struct orders_change rollout_change(struct arena *a, struct stored_rollout *stored);

#endif
