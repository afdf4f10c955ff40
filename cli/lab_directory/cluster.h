/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directory of a cluster that `up` created: its paths and its daemons. Shared by up, down and
 * status.
 *
 *   DIR/cluster.json         size and addresses
 *   DIR/pki/                 CAs, and the identities of administrators
 *   DIR/admin.conf           kubeconfig
 *   DIR/etcdctl.env          ETCDCTL_* for etcdctl
 *   DIR/conf/<name>.json     a daemon's configuration
 *   DIR/<name>/              a daemon's data
 *   DIR/run/<name>.pid, DIR/log/<name>.log
 *   DIR/images/              archives that agents import
 *   DIR/earlier-files        only if DIR had other files before the cluster: "/NAME/NAME/"
 */
#ifndef CLI_LAB_DIRECTORY_CLUSTER_H
#define CLI_LAB_DIRECTORY_CLUSTER_H

#include "cli/host/host.h"
#include "cli/lab_directory/topology.h"
#include "daemon/config/config.h"

#define CLUSTER_EARLIER_FILES "earlier-files"

struct cluster {
	struct arena arena;  /* Owns the strings. */
	const char *dir;     /* Absolute. */
	const char *program; /* This program's path. */
	struct cluster_file file;
	bool built; /* cluster.json exists. */
	struct topology topology;
	int lock_fd;
};

#define CLUSTER_DIR_DEFAULT "/var/lib/tripod/up"

/* Locks the directory against other commands that change the cluster (ERR_CONFLICT) and reads cluster.json
 * if it exists. */
struct err *cluster_open(struct cluster *c, const char *dir, bool create) MUST_CHECK;
void cluster_close(struct cluster *c);
/* The size and IP families that cluster.json has. */
struct topology_size cluster_file_size(const struct cluster_file *file);
/* DIR/..., in the arena. The format must be a literal. */
#define cluster_path(c, fmt, ...) arena_printf(&(c)->arena, "%s/" fmt, (c)->dir, ##__VA_ARGS__)
/* The parent of the control groups of a machine's pods, in the arena. */
const char *cluster_cgroup(struct cluster *c, const struct topology_node *n);
/* Describes how a node's daemon is started and later found again. */
struct host_daemon cluster_daemon(struct cluster *c, const struct topology_node *n,
				  const char *notify);
/* Starts those of their daemons that do not run. waits: until they are ready. (up.c) */
struct err *cluster_start_nodes(struct cluster *c, const struct topology_node *nodes, size_t count,
				bool waits) MUST_CHECK;

#endif
