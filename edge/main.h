/* SPDX-License-Identifier: Apache-2.0 */
/* The main function of the processes of edge/, which only the agent starts. */
#ifndef EDGE_MAIN_H
#define EDGE_MAIN_H

#include "edge/link/messages.h"

/* args[0] is the role. Call it for EDGE_COMMAND, before there is a thread. Does not return. */
int edge_main(char **args);

#endif
