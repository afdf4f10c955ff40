/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Open connections that only wait, like a watch or a database's pool. They leave from a node and lead through a Service, and
 * have a thread of their own. The functions are for one other thread.
 */
#ifndef LAB_DRILL_WAITERS_H
#define LAB_DRILL_WAITERS_H

#include "daemon/client/request.h"
#include "lab/drill/samples.h"

/* A Service with three endpoints leaves one of them without any in 2 of 10,000 cases. */
#define WAITERS_COUNT 24

struct waiters_config {
	const char *netns;
	struct request_target to; /* Borrowed, like the path. */
	const char *path;
	bool posts; /* The request is a POST whose body never comes. Otherwise it is a GET. */
};

struct waiters;
struct err *waiters_start(const struct waiters_config *config, struct waiters **ret) MUST_CHECK;
void waiters_free(struct waiters *w); /* Accepts NULL. */

/* Whether each has the header of its response. Until then, one that fails is opened again. */
bool waiters_are_open(struct waiters *w);
void waiters_read(struct waiters *w, struct waiter_sample ret[static WAITERS_COUNT]);

#endif
