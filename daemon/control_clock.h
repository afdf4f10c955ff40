/* SPDX-License-Identifier: Apache-2.0 */
/* Time and random numbers for components (api/client/clock.h) from an event loop. */
#ifndef DAEMON_CONTROL_CLOCK_H
#define DAEMON_CONTROL_CLOCK_H

#include "api/client/clock.h"
#include "net/loop/loop.h"

struct control_clock {
	struct clock clock;
	struct loop *loop;
};
/* Timers belong to the loop's thread; none may run when the loop is freed. */
void control_clock_init(struct control_clock *c, struct loop *loop);

#endif
