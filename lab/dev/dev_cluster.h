/* SPDX-License-Identifier: Apache-2.0 */
/* A master and hollow nodes on loopback, as children of this process, in a temporary directory. Blocks. */
#ifndef LAB_DEV_DEV_CLUSTER_H
#define LAB_DEV_DEV_CLUSTER_H

#include "base/mem.h"

enum dev_daemon { DEV_MASTER, DEV_NODES, DEV_DAEMONS };

struct dev_cluster {
	/* Set by the caller; the rest is zero. */
	long nodes;
	bool debug, as_envtest;

	struct arena arena;
	const char *dir, *kubeconfig;
	int api_port;
	pid_t pids[DEV_DAEMONS]; /* 0 = not started. */
};

/* Returns when pods can be created. Also after an error, dev_cluster_remove must follow. */
struct err *dev_cluster_start(struct dev_cluster *c) MUST_CHECK;
/* Waits until `fd` is readable or closed. Error: a daemon has ended before. */
struct err *dev_cluster_wait(struct dev_cluster *c, int fd) MUST_CHECK;
/* Kills the daemons, deletes the directory and frees the arena. */
struct err *dev_cluster_remove(struct dev_cluster *c) MUST_CHECK;

#endif
