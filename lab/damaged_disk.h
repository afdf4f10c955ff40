/* SPDX-License-Identifier: Apache-2.0 */
/* Damages the database of a master or witness of a cluster of `up`. Blocking; as root. */
#ifndef LAB_DAMAGED_DISK_H
#define LAB_DAMAGED_DISK_H

#include "cli/lab_directory/cluster.h"

/* Refuses if the other members might not be able to repair it. */
struct err *damaged_disk_begin(struct cluster *c, const struct topology_node *n) MUST_CHECK;
/* Whether the member has not yet set the damaged database aside. */
bool damaged_disk_is_in_use(struct cluster *c, const struct topology_node *n);
/* Deletes the files that the member has set aside because of this fault, and no others. */
struct err *damaged_disk_end(struct cluster *c, const struct topology_node *n) MUST_CHECK;

#endif
