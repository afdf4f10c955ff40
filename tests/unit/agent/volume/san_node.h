/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node with disks of a storage area network, in the test's directory: the trees /sys and /dev, and the
 * programs iscsiadm and multipath, which record their arguments in `calls`.
 *
 * A discovery finds both targets and writes their records in `database`; those that exist are kept with "-o new" and reset without. A login to
 * 192.0.2.N gives host N with the disk sdN at LUN 7. A file `refuse` has a text: commands that contain it fail.
 */
#ifndef TESTS_UNIT_AGENT_SAN_NODE_H
#define TESTS_UNIT_AGENT_SAN_NODE_H

#include "agent/storage/san/scsi.h"

#define SAN_TARGET       "iqn.2026-01.example:a"
#define SAN_OTHER_TARGET "iqn.2026-01.example:b"

/* Puts the programs in front of PATH. */
struct scsi_roots san_node_make(struct arena *a);
/* Creates a file below the test's directory, and its directories. */
void san_node_write(struct arena *a, const char *path, const char *text);
void san_node_link(struct arena *a, const char *path, const char *target);
/* "" if it does not exist. */
const char *san_node_read(struct arena *a, const char *path);
/* The commands since the last call, without the names of the programs, one in a line. */
const char *san_node_calls(struct arena *a);

#endif
