/* SPDX-License-Identifier: Apache-2.0 */
/* The machines of a cluster, and the removal of a dead one (docs/repair/replace-machine.md). */
#ifndef MASTER_MACHINES_MACHINES_H
#define MASTER_MACHINES_MACHINES_H

#include "api/machinery/value.h"
#include "api/server/orders/orders.h"

#define MACHINE_STATE(name) TRIPOD__V1__MACHINE__STATE__##name
#define MACHINE_KIND(name)  TRIPOD__V1__MACHINE__NODE_KIND__##name
#define MACHINES_VERB(name) TRIPOD__V1__MACHINES_REQUEST__VERB__##name

static inline char *machine_name(const Tripod__V1__Machine *m)
{
	return m->node[0] != '\0' ? m->node : m->member;
}

/* ---- inventory.c: any thread with RCU; nothing waits ---- */

/* Masters, the witness and the leader, each with its node; then other nodes, then removed machines. */
Tripod__V1__MachineList machines_read(struct store *s, struct arena *a);

/* ---- removal.c: pure ---- */

Tripod__V1__Machine *machines_find(const Tripod__V1__MachineList *all,
				   const char *name); /* Or NULL. */
/* May the machine be removed, as far as members and daemons go? */
struct err *machine_check_removal(const Tripod__V1__Machine *m, const struct store_status *st,
				  bool even_if_running) MUST_CHECK;
/* Of a ReplicatedVolume: its claim, if this node has a current copy and no running node has an equal one; or NULL. */
const char *machine_find_last_copy(struct arena *a, const Tripod__V1__MachineList *all,
				   const char *node, const struct value *volume);

/* ---- requests.c: on the keeper's thread ---- */

struct orders_keeper;
struct orders_call;
struct err *machines_answer(struct orders_keeper *k, struct orders_call *c) MUST_CHECK;

#endif
