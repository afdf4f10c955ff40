/* SPDX-License-Identifier: Apache-2.0 */
/* A master as a witness: it answers the leader's questions about machines, and passes them to its agents. */
#ifndef MASTER_FAILOVER_WITNESS_H
#define MASTER_FAILOVER_WITNESS_H

#include "master/control/control.h"
#include "proto/out/tripod/agent.pb-c.h"

struct witness;
struct witness *witness_new(struct control_lane *lane);
void witness_free(struct witness *w);

/* leads: this master has asked, and so has sent a probe already. */
void witness_ask(struct witness *w, const Tripod__V1__Probe *probe, bool leads);
/* Tells the leader of nodes whose heartbeat is late. */
void witness_report_overdue(struct witness *w);

#endif
