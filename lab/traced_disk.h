/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the disk of one daemon of a cluster of `up` slow or full. Blocking; as root. */
#ifndef LAB_TRACED_DISK_H
#define LAB_TRACED_DISK_H

#include "cli/lab_directory/cluster.h"

#define SLOW_DISK_DELAY_MS 500

/*
 * Each fault replaces an earlier one, and lasts until traced_disk_end or the end of the daemon.
 * UNIMPLEMENTED: this machine cannot cause it.
 */
/* Each fsync, fdatasync and syncfs takes so much longer. */
struct err *traced_disk_slow(struct cluster *c, const struct topology_node *n,
			     long delay_ms) MUST_CHECK;
/* The master or witness sees no free space, and cannot allocate files for its log. */
struct err *traced_disk_fill(struct cluster *c, const struct topology_node *n) MUST_CHECK;
/* Also if there is no such fault. */
struct err *traced_disk_end(struct cluster *c, const struct topology_node *n) MUST_CHECK;

#endif
