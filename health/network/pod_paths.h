/* SPDX-License-Identifier: Apache-2.0 */
/* Tries the pod network of nodes that have no probe pod, with the pods that exist. Pure. */
#ifndef HEALTH_NETWORK_POD_PATHS_H
#define HEALTH_NETWORK_POD_PATHS_H

#include "health/judge.h"

/* Adds to `plans`, which has a list of probes for each item of `machines`. */
void pod_paths_plan(struct arena *a, const struct value *facts, struct value *plans);
void pod_paths_judge(struct judge *j);

#endif
