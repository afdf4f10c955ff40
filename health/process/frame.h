/* SPDX-License-Identifier: Apache-2.0 */
/* What a judgement and its process exchange over a socket. Both ends run the same program file. */
#ifndef HEALTH_PROCESS_FRAME_H
#define HEALTH_PROCESS_FRAME_H

#include "base/mem.h"

enum frame_type {
	FRAME_LIST,   /* The list has been read, though it may be empty. */
	FRAME_STORED, /* Key "NAMESPACE/NAME" or "NAME"; data: an object as the store has it. */
	FRAME_JSON,   /* The same with an object as JSON. */
	FRAME_STEP,   /* Data: all other facts as JSON. One of the next two answers it. */
	FRAME_RESULT, /* Data: {result, cpuUs} as JSON. */
	FRAME_FAULT, /* Data: the cause. Key: "RESOURCE NAMESPACE/NAME", if an object is to blame. */
};

/* Key and data follow. */
struct frame {
	uint32_t type;
	uint32_t index; /* In health_lists, or JUDGEMENT_SECRETS, or an enum judgement_step. */
	uint32_t key_len, data_len;
};

#endif
