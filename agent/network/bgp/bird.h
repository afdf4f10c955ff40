/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's BIRD process, which speaks BGP. It ends with the agent; routers keep the routes until the
 * next agent has started it again (graceful restart). One loop's thread.
 *
 * Only one load or query may be pending at a time.
 */
#ifndef AGENT_NETWORK_BGP_BIRD_H
#define AGENT_NETWORK_BGP_BIRD_H

#include "net/loop/loop.h"

struct bird_config {
	struct loop *loop;
	const char *dir; /* Working directory, absolute, created on demand. Copied. */
	/* Completion of a load (text is empty) or query. Both are borrowed; err NULL = success. */
	void (*on_done)(void *data, const struct err *err, struct bytes text);
	/* The process ended, which was not requested. May come while a request is pending. */
	void (*on_end)(void *data, const struct err *err);
	void *data;
};
struct bird;
/* NULL: the program is not installed. */
struct bird *bird_new(const struct bird_config *config);
bool bird_runs(const struct bird *b);
bool bird_busy(const struct bird *b);
/* Applies the configuration: starts BIRD, or lets it read the file again, which keeps unchanged sessions. */
void bird_load(struct bird *b, struct bytes configuration);
/* Asks for the sessions: bird_state_read. */
void bird_query(struct bird *b);
/* Ends the process and with it the sessions; routers remove the routes at once. */
void bird_stop(struct bird *b);
/* Ends the process as if the agent was killed. Then calls closed(data), after freeing b. */
void bird_close(struct bird *b, void (*closed)(void *data), void *data);

#endif
