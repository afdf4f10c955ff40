/* SPDX-License-Identifier: Apache-2.0 */
/* What a node says about repeated crashes of its agent (docs/internals/base/crashes.md). Pure. */
#ifndef API_MACHINERY_TRIPOD_AGENT_CRASHES_H
#define API_MACHINERY_TRIPOD_AGENT_CRASHES_H

#include "base/crash/verdict.h"

/* Annotation of a Node: JSON with `cause`, `version` and `time` of the last crash. */
#define AGENT_CRASHES_NOTE "tripod.io/agent-crashes"
/* It is present while there are so many crashes within this time. */
#define AGENT_CRASHES_MIN 3
#define AGENT_CRASHES_MS  600000

#define AGENT_CRASHES_TEXT "the agent has crashed repeatedly in the last 10 minutes"
#define AGENT_CRASHES_ADVICE                                                                       \
	"undo the last change of the machine or the cluster, or upgrade; report this bug of "      \
	"Tripod with 'tripod support' there"

/* The last crash, or NULL if too few are recent. `crashes` may be in any order. */
const struct crash_record *agent_crashes_find(const struct crash *crashes, size_t count,
					      int64_t now_ms);
/* The value of the annotation; NULL for NULL. */
const char *agent_crashes_note(struct arena *a, const struct crash_record *last);

#endif
