/* SPDX-License-Identifier: Apache-2.0 */
/* The built-in provisioner of local directories: what its controllers share. Pure. */
#ifndef CTRL_VOLUME_LOCAL_PATH_LOCAL_PATH_H
#define CTRL_VOLUME_LOCAL_PATH_LOCAL_PATH_H

#include "api/machinery/tripod/local_path.h"
#include "ctrl/volume/provisioner.h"

/* Each call to an agent is a new TLS connection. With many at once, a busy node completes none in time. */
#define LOCAL_PATH_RUNS_MAX 8

/* The StorageClass of a claim if it is served here, otherwise NULL. */
const struct value *local_path_class_of(struct reconcile *rc, const struct value *claim);
/* True if the volume was made here. */
bool local_path_made(const struct value *volume);

/* Plans a request to a node's agent: see enum local_path_action. */
struct plan_op *local_path_request(struct reconcile *rc, const char *node, const char *action,
				   const char *directory, int64_t bytes);
/*
 * Name of the directory: "pvc-<uid>_<namespace>_<claim>", as Rancher's program names it, cut to the
 * length of a file name. In the arena.
 */
const char *local_path_directory(struct arena *a, const char *volume, const char *ns,
				 const char *claim);
/* The same of an existing volume, from its path: it may belong to another claim by now. */
const char *local_path_directory_of(struct arena *a, const struct value *volume);

#endif
