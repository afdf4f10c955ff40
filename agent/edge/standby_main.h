/* SPDX-License-Identifier: Apache-2.0 */
/* The process of an active standby (standby.h). */
#ifndef AGENT_EDGE_STANDBY_MAIN_H
#define AGENT_EDGE_STANDBY_MAIN_H

#include "agent/edge/standby.h"

/* args: those of STANDBY_COMMAND. */
int standby_main(char **args);

#endif
