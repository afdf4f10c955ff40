/* SPDX-License-Identifier: Apache-2.0 */
/* The judge of what only the machine of the command shows. */
#ifndef HEALTH_NODES_JUDGE_LOCAL_H
#define HEALTH_NODES_JUDGE_LOCAL_H

#include "health/judge.h"

void judge_local(struct judge *j); /* After the masters, and before the nodes. */

#endif
