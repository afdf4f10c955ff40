/* SPDX-License-Identifier: Apache-2.0 */
/* Faults of single loops in a simulated world (net/loop/loop.h). */
#ifndef NET_LOOP_LOOP_WORLD_H
#define NET_LOOP_LOOP_WORLD_H

#include "net/loop/loop.h"

/* The thread of this loop stands still, as when its process is stopped: callbacks that are due run
 * afterwards, in their order. Jobs that were submitted go on. */
void world_loop_pause(struct loop *loop, uint64_t ms);

#endif
