/* SPDX-License-Identifier: Apache-2.0 */
/* One end of a socket between the agent and a confined process. Blocks; one thread at a time. */
#ifndef AGENT_RUNTIME_IMAGE_JOBS_CHANNEL_H
#define AGENT_RUNTIME_IMAGE_JOBS_CHANNEL_H

#include <poll.h>

#include "base/mem.h"

#define JOB_PROGRAM    "tripod-image" /* argv[0]; argv[1] names the job. */
#define JOB_CHANNEL_FD 3
#define JOB_FD(i)      (JOB_CHANNEL_FD + 1 + (i)) /* Further descriptors. */

#define CHANNEL_CHUNK_BYTES ((size_t)256 * 1024)
#define CHANNEL_BODY_MAX    ((size_t)16 << 20)

/* workers/image/jobs.h says which job uses which. */
enum channel_type {
	CHANNEL_FAILED, /* message_error. channel_receive returns it. */
	CHANNEL_REQUEST,
	CHANNEL_DONE,
	CHANNEL_DATA,
	CHANNEL_RESTART,
	CHANNEL_SILENCE,
	CHANNEL_SPLIT,
	CHANNEL_COMMIT,
};

struct channel {
	int fd;
	const bool *cancel;   /* Relaxed atomic; NULL = none. */
	uint64_t deadline_ms; /* Monotonic; 0 = none. */
	/* The last message received. */
	uint32_t type;
	struct buf body;
};

/* CANCELED; IO if the other end has gone or the deadline has passed. */
struct err *channel_send(struct channel *c, enum channel_type type, struct bytes body) MUST_CHECK;
struct err *channel_receive(struct channel *c) MUST_CHECK;
/* PROTOCOL unless the last message has this type. */
struct err *channel_check(const struct channel *c, enum channel_type type) MUST_CHECK;
/* Receives and checks. */
struct err *channel_expect(struct channel *c, enum channel_type type) MUST_CHECK;
/* poll(2) until there is an event, with the channel's cancellation and deadline. */
struct err *channel_poll(const struct channel *c, struct pollfd *fds, size_t count) MUST_CHECK;

#endif
