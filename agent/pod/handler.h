/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the actions of hooks and probes: exec, httpGet, tcpSocket, grpc, sleep (v1.LifecycleHandler,
 * v1.ProbeHandler), with a time limit. Used on the loop's thread.
 */
#ifndef AGENT_POD_HANDLER_H
#define AGENT_POD_HANDLER_H

#include "agent/pod/pod.h"

enum handler_result {
	HANDLER_OK,
	HANDLER_WARNING, /* Success with a message for an event. */
	HANDLER_FAILED,
	HANDLER_ERROR, /* The action could not be run; for a probe the result is "unknown". */
};

struct prober;
struct handler {
	/* Set by the caller; borrowed until done. */
	struct loop *loop;
	struct runtime *runtime;
	struct prober *prober;
	const struct value *action;    /* The object with the member exec, httpGet, ... */
	const struct value *container; /* The container, to resolve named ports. */
	const char *host;              /* Address of the pod. */
	const char *id, *bundle;       /* Id and bundle of the container, for exec. */
	bool probe; /* Set for probes: exec expands variables, and the HTTP status counts. */
	const char *user_agent;
	uint64_t timeout_ms; /* 0 = no limit. */
	/* Called exactly once, also after handler_cancel (with ERROR), never inside handler_run.
	 * message: the reason as in kubelet's events; borrowed for the call. */
	void (*done)(struct handler *h, enum handler_result result, const char *message);
	const struct cause *cause; /* In done: why a probe has failed; NULL = not known. */
				   /* Owned by the handler. */
	struct handler_run *run;
};

void handler_run(struct handler *h);
void handler_cancel(struct handler *h);

#endif
