/* SPDX-License-Identifier: Apache-2.0 */
/* Logs an error if a master whose Welcome has no version is too old for this agent. One loop's thread. */
#ifndef AGENT_NODE_SESSION_RELEASE_CHECK_H
#define AGENT_NODE_SESSION_RELEASE_CHECK_H

#include "net/conn/conn.h"

struct release_check;
/* *slot holds the check while it runs, and is NULL before and afterwards. */
struct err *release_check_start(struct loop *loop, const char *master, const struct address *to,
				struct release_check **slot) MUST_CHECK;
/* NULL is allowed. The slot is not used afterwards. */
void release_check_cancel(struct release_check *c);

#endif
