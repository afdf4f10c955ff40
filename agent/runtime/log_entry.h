/* SPDX-License-Identifier: Apache-2.0 */
/* A line of a container's log, in the format of the CRI or of Docker. Pure. */
#ifndef AGENT_RUNTIME_LOG_ENTRY_H
#define AGENT_RUNTIME_LOG_ENTRY_H

#include "base/mem.h"

struct container_log_entry {
	struct bytes time, stream; /* The stream is empty if the line is invalid. */
	struct bytes text;         /* Without the newline. */
	bool partial;              /* The text continues in the next entry. */
};
/* `line` has no newline. The result points into it or into the arena. */
struct container_log_entry container_log_parse(struct arena *a, struct bytes line);

#endif
