/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the usual causes in messages of registries, runtimes, admission and applications. Pure. */
#ifndef HEALTH_EXPLAIN_H
#define HEALTH_EXPLAIN_H

#include "base/mem.h"

/* Why something fails, as a clause that can follow "because". Both are NULL if that is not known. */
struct explanation {
	const char *text, *advice;
};

/* A judge may know more about these causes. */
#define EXPLAIN_UNRESOLVED     "it cannot resolve a name"
#define EXPLAIN_SERVER_SILENT  "a server that it needs does not answer"
#define EXPLAIN_SERVER_REFUSES "a server that it needs refuses the connection"
#define EXPLAIN_PERMISSION     "it lacks a permission, as for a file or volume"
#define EXPLAIN_READ_ONLY      "it writes to a read-only file system"
#define EXPLAIN_FULL           "its volume or the node's disk is full"
#define EXPLAIN_FILE_MISSING   "a file or program that it needs is missing"
#define EXPLAIN_DIRECTORY      "it finds a directory where it expects a file"
#define EXPLAIN_URL_FOR_PORT   "it gets a URL where it expects a port"
#define EXPLAIN_UNUSED_ADDRESS                                                                     \
	"it connects to an address in the cluster's ranges that no pod or Service has"
#define EXPLAIN_REGISTRY_UNKNOWN "the node cannot resolve the registry's name"
#define EXPLAIN_REGISTRY_SILENT  "the node does not reach the registry"
#define EXPLAIN_REGISTRY_FORBIDS                                                                   \
	"the registry forbids the pull: it blocks the node's address, or wants a login with more " \
	"rights"
#define EXPLAIN_MASTER_SILENT  "its connections to the masters get no answer"
#define EXPLAIN_MASTER_REFUSES "its connections to the masters are refused"

enum message_kind {
	MESSAGE_OF_PULL,
	MESSAGE_OF_START,    /* Of a container, a volume or a sandbox. */
	MESSAGE_OF_PROGRAM,  /* A line of an application's log. */
	MESSAGE_OF_PROBE,    /* Of readiness or liveness. */
	MESSAGE_OF_CREATION, /* Why the API has refused a pod. */
	MESSAGE_OF_EVICTION,
	MESSAGE_OF_AUTOSCALER,
	MESSAGE_OF_WEBHOOK,
	MESSAGE_OF_DAEMON,     /* Why a master or an agent has ended, or cannot do its work. */
	MESSAGE_OF_JOINING,    /* Why a running agent has no session or no Node. */
	MESSAGE_OF_NODE,       /* Of the conditions Ready and SetupIncomplete. */
	MESSAGE_OF_MASTER_TLS, /* Why this machine and a master refuse each other's certificates. */
	MESSAGE_OF_AGENT_TLS,  /* The same between a master and an agent. */
};
/* The texts are constant, so they never quote the message. */
struct explanation explain_message(enum message_kind kind, const char *message);
bool explain_is(struct explanation why, const char *text);
/* The error with which a daemon has ended, unless it has run since; otherwise "". */
const char *explain_find_last_words(struct arena *a, const char *log);
/* The error that keeps a running agent from a master, or from creating its Node; otherwise "". */
const char *explain_find_obstacle(struct arena *a, const char *log);

#endif
