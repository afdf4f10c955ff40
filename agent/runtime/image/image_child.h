/* SPDX-License-Identifier: Apache-2.0 */
/* A confined process (workers/image/jobs.h), as the agent sees it. Blocks; any thread that
 * outlives it. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_CHILD_H
#define AGENT_RUNTIME_IMAGE_IMAGE_CHILD_H

#include "agent/runtime/image/jobs/channel.h"

/* Zeroed, but for channel.cancel and channel.deadline_ms: not started. */
struct image_child {
	struct channel channel;
	int pid, output;
};

/* The process gets copies of the descriptors, and no others. IO. */
struct err *image_child_start(struct image_child *c, const char *job, const int *fds,
			      size_t count) MUST_CHECK;
/* Kills it and waits for its end. Logs a crash. Idempotent. */
void image_child_end(struct image_child *c);
#define scoped_image_child __attribute__((cleanup(image_child_end))) struct image_child

#endif
