/* SPDX-License-Identifier: Apache-2.0 */
/* The tests of `tripod check` that ask the masters or the agent. */
#ifndef CLI_CHECK_CHECK_H
#define CLI_CHECK_CHECK_H

#include "workers/diagnosis/machine/tests.h"

/* check_cluster.c: the masters, as this machine sees them. */
void check_masters(struct check *c);
/* check_node.c: the Node object of this machine, its conditions, and its tunnels. */
struct err *check_fetch_node(struct check *c) MUST_CHECK;
void check_node(struct check *c, const struct err *fetch_error);
void check_tunnel(struct check *c);
/* check_test_pod.c: a real pod, on a machine whose agent runs. */
void check_test_pod(struct check *c, uint64_t within_ms);
/* check_volumes.c: on a master, the claims with scheduled backups. */
void check_volume_backups(struct check *c);

#endif
