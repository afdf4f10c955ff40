/* SPDX-License-Identifier: Apache-2.0 */
/* Runs credential providers and remembers their responses. The loop's thread. */
#ifndef AGENT_RUNTIME_IMAGE_SOURCES_PROVIDERS_H
#define AGENT_RUNTIME_IMAGE_SOURCES_PROVIDERS_H

#include "agent/runtime/image/sources/provider_documents.h"
#include "base/list.h"
#include "net/loop/loop_process.h"

struct providers {
	struct loop *loop;
	const char *dir; /* Of the programs; borrowed. */
	struct list calls;
	struct list cache; /* The oldest first. */
};
void providers_init(struct providers *all, struct loop *loop, const char *dir);
void providers_deinit(struct providers *all); /* No call may be running. */

struct provider_call {
	/* Borrowed until done. */
	const struct provider *provider;
	const struct image_ref *ref;
	struct arena *arena; /* For the response. */
	void (*done)(struct provider_call *call, struct err *e);
	struct provider_response response;
	/* Private. */
	struct providers *all;
	struct list link;
	struct loop_later turn;
	struct loop_process process;
	int errors; /* Reads the program's standard error; -1: it does not run. */
	struct loop_fd_watch errors_watch;
	struct buf complaint; /* The beginning of what was read there. */
	bool canceled;
};
void providers_call(struct providers *all, struct provider_call *call);
void providers_cancel(struct provider_call *call); /* done follows soon, with CANCELED. */

#endif
