/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a machine of a cluster of `up` run only 2 % of the time, like one that swaps. Blocking; as root. */
#ifndef LAB_THROTTLE_H
#define LAB_THROTTLE_H

#include "cli/lab_directory/cluster.h"

#define THROTTLE_COMMAND "__throttle"

struct err *throttle_begin(struct cluster *c, const struct topology_node *n) MUST_CHECK;
/* Also if there is no such fault. */
struct err *throttle_end(struct cluster *c, const struct topology_node *n) MUST_CHECK;

/* The process that does it. Arguments: the cgroup of the machine's pods, and the name of its namespace. */
int throttle_main(char **args);

#endif
