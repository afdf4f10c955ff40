/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pods of a simulated machine, as processes that outlive its agent but not its power. They take
 * time to become ready and to stop; one with the image "broken" never becomes ready.
 *
 * A pod with fencing runs by the agent's own decisions and requests (agent/node/fencing/lease_step.h,
 * lease_call.h), and stops at the latest moment that the watchdog allows. The run fails when such a
 * pod starts while another with the same label "app" runs on any machine.
 */
#ifndef TESTS_SIM_CLUSTER_PODS_H
#define TESTS_SIM_CLUSTER_PODS_H

#include "tests/sim/cluster.h"

struct node_pods *node_pods_new(struct cluster_node *n);
void node_pods_lose_power(struct node_pods *m);
/* The name of a pod that runs on this machine; NULL if there is none. `which` selects one. */
const char *node_pods_choose(const struct node_pods *m, uint64_t which);

#endif
