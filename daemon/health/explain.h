/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the usual causes in messages of registries, runtimes, admission and applications. Pure. */
#ifndef DAEMON_HEALTH_EXPLAIN_H
#define DAEMON_HEALTH_EXPLAIN_H

/* Why something fails, as a clause that can follow "because". Both are NULL if that is not known. */
struct explanation {
	const char *text, *advice;
};

#define EXPLAIN_UNRESOLVED "it cannot resolve a name" /* A judge may know more about this cause. */

enum message_kind {
	MESSAGE_OF_PULL,
	MESSAGE_OF_START,    /* Of a container, a volume or a sandbox. */
	MESSAGE_OF_PROGRAM,  /* A line of an application's log. */
	MESSAGE_OF_PROBE,    /* Of readiness or liveness. */
	MESSAGE_OF_CREATION, /* Why the API has refused a pod. */
	MESSAGE_OF_EVICTION,
	MESSAGE_OF_AUTOSCALER,
	MESSAGE_OF_WEBHOOK,
};
/* The texts are constant, so they never quote the message. */
struct explanation explain_message(enum message_kind kind, const char *message);

#endif
