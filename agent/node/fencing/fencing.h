/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fencing on a node (docs/internals/agent/fencing.md): while it has pods that ask for it, runs the guard and holds the
 * Lease. Otherwise it has no timer, process or request. Used on the loop's thread.
 */
#ifndef AGENT_NODE_FENCING_FENCING_H
#define AGENT_NODE_FENCING_FENCING_H

#include "agent/storage/disk/mount_gate.h"
#include "agent/pod/pod_fencer.h"
#include "api/client/client.h"
#include "daemon/config/config_agent.h"
#include "net/loop/loop.h"

struct fencing_config {
	struct loop *loop;
	struct client *client;
	const struct config_agent *keys; /* See config_agent.h. */
	const char *program;             /* Path of tripod-fence. Borrowed until closed. */
	/* Whether the node has anything of this pod, if only its cgroup. */
	bool (*has_pod)(void *data, const char *pod_uid);
	/* Whether volumes of a pod that has left may still be mounted. */
	bool (*is_unmounting)(void *data, const char *pod_uid);
	/* A request had no answer in time, and pods depend on it: another master should be tried. */
	void (*on_timeout)(void *data);
	void *data;
};

/* Finds the pods of an earlier agent. Their deadlines are not extended until they are added or kept. */
struct pod_fencer *fencing_open(const struct fencing_config *config);
/* For the volumes of the node, which must be closed first. */
struct mount_gate *fencing_gate(struct pod_fencer *fencer);
/* The guard stays, and the deadlines of the pods run on. All pods must have been removed or detached. */
void fencing_close(struct pod_fencer *fencer, void (*closed)(void *data), void *data);

#endif
