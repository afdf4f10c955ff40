/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of `tripod machines remove`, which block. They take the machine's name and the options
 * --force and --timeout from the call.
 */
#ifndef CLI_JOIN_MACHINES_H
#define CLI_JOIN_MACHINES_H

#include "cli/client/state_client.h"
#include "proto/out/tripod/orders.pb-c.h"

/* A dry run, which warns of each last copy of a volume, and of stored backups. *ret has one machine. */
struct err *machines_check_removal(struct state_client *c, const struct call *call,
				   bool abandons_volumes, Tripod__V1__MachineList **ret) MUST_CHECK;
struct err *machines_remove(struct state_client *c, const struct call *call, bool abandons_volumes,
			    const Tripod__V1__Machine *m) MUST_CHECK;
/* *ret is null if the machine has no Node. */
struct err *machines_request_node(struct state_client *c, struct arena *a, const char *method,
				  const Tripod__V1__Machine *m, struct value *ret) MUST_CHECK;

#endif
