/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Orders in the store (docs/internals/master/orders.md). Their key is no API object, so no role of RBAC can
 * write it. An owner on the leader reads them, decides, and writes them if they are unchanged.
 * Any thread that is registered with RCU; nothing waits.
 */
#ifndef API_SERVER_ORDERS_ORDERS_H
#define API_SERVER_ORDERS_ORDERS_H

#include "proto/out/tripod/orders.pb-c.h"
#include "store/store.h"

#define ORDERS_KEY          "/tripod/orders"
#define UPGRADE_PLAN_KEY    "/tripod/upgrade-plan"
#define UPGRADE_DRY_RUN_KEY "/tripod/upgrade-dry-run"
#define UPGRADE_LOCK_KEY    "/tripod/upgrade" /* Of `tripod upgrade` for one machine. */

/* NULL: the bytes are no such message. */
void *orders_unpack(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes packed);
ProtobufCBinaryData orders_pack(struct arena *a, const ProtobufCMessage *message);

/* The message of a key; an empty one if the key is absent or damaged. ret_revision may be NULL. */
void *orders_read_key(struct store *s, struct arena *a, const char *key,
		      const ProtobufCMessageDescriptor *type, int64_t *ret_revision);
/* The same for ORDERS_KEY. They are also empty if their giver is no member. */
Tripod__V1__Orders *orders_read(struct store *s, struct arena *a, int64_t *ret_revision);
bool orders_has_member(const struct store_status *st, uint64_t id);

static inline bool order_is_open(const Tripod__V1__Order *o)
{
	return o->state == TRIPOD__V1__ORDER__STATE__GIVEN ||
	       o->state == TRIPOD__V1__ORDER__STATE__TAKEN;
}

#define ORDER_STEP(name) TRIPOD__V1__ORDER_PROGRESS__STEP__##name
/* Borrows from the order. */
static inline Tripod__V1__OrderProgress order_progress(const Tripod__V1__Order *o)
{
	return o->progress != NULL ? *o->progress
				   : (Tripod__V1__OrderProgress)TRIPOD__V1__ORDER_PROGRESS__INIT;
}
/*
 * Applies a machine's report to its open order, and returns whether that has changed. Each change is a write
 * that makes the owner decide again, so their number is bounded. The end of the order always counts.
 * The order borrows message and progress, which may be NULL.
 */
bool order_take_report(Tripod__V1__Order *o, Tripod__V1__Order__State state, char *message,
		       Tripod__V1__OrderProgress *progress);
Tripod__V1__Order *orders_find_open(const Tripod__V1__Orders *orders, const char *machine,
				    bool member);
uint64_t orders_open_id(struct store *s, const char *machine, bool member); /* 0: none. */

/* On the leader: why no machine may be restarted now ("m2 is down"), or NULL. */
const char *orders_obstacle(struct store *s, struct arena *a);

struct orders_change {
	const char *key;
	int64_t revision;                /* As it was read; 0: the key was absent. */
	const ProtobufCMessage *message; /* NULL: the key is only compared. */
};
/* A transaction that succeeds if all keys still have their revisions. */
Tripod__Log__Command *orders_command(struct arena *a, const struct orders_change *changes,
				     size_t count);

/* A plan with the progress that machines report. State NONE: there has been no upgrade. */
Tripod__V1__UpgradePlan *upgrade_status_read(struct store *s, struct arena *a, bool dry_run);

#endif
