/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads a plan from the store's memory.
 *
 * A plan whose writer is no member has come with a backup. Reboots and restarts are then dropped.
 * An upgrade is kept, and its next step stops it, since the machines may run different releases.
 */
#include "master/rollout/store.h"

static const struct {
	const char *key;
	const ProtobufCMessageDescriptor *type;
} slots[ROLLOUT_SLOTS] = {
	[SLOT_UPGRADE] = { UPGRADE_PLAN_KEY, &tripod__v1__upgrade_plan__descriptor },
	[SLOT_UPGRADE_DRY_RUN] = { UPGRADE_DRY_RUN_KEY, &tripod__v1__upgrade_plan__descriptor },
	[SLOT_REBOOTS_AND_RESTARTS] = { REBOOT_PLAN_KEY, &tripod__v1__reboot_plan__descriptor },
};

struct stored_rollout rollout_read(struct store *s, struct arena *a, enum rollout_slot slot)
{
	struct stored_rollout stored = { slots[slot].key };
	struct store_status st;

	stored.message = orders_read_key(s, a, stored.key, slots[slot].type, &stored.revision);
	stored.plan = rollout_decode(a, stored.message);
	store_status_get(s, &st);
	if (stored.plan.state == ROLLOUT_NONE ||
	    (slot == SLOT_REBOOTS_AND_RESTARTS && !orders_has_member(&st, stored.plan.writer))) {
		protobuf_c_message_init(slots[slot].type, stored.message);
		stored.plan = rollout_decode(a, stored.message);
		stored.plan.is_dry_run = slot == SLOT_UPGRADE_DRY_RUN;
	}
	return stored;
}

struct orders_change rollout_change(struct arena *a, struct stored_rollout *stored)
{
	rollout_encode(a, &stored->plan, stored->message);
	return (struct orders_change){ stored->key, stored->revision, stored->message };
}
