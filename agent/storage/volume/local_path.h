/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Directories of the built-in provisioner (StorageClass local-path). Controllers request them over
 * the agent's port (agent/server/local_volume.c).
 *
 *   <root>/<name>            content of a volume
 *   <root>/.volumes/<name>   its requested size in bytes, or "kept" after its claim was deleted
 *   <root>/.removed/<name>   deleted volumes, until their files are removed
 *
 * The loop's thread; files are changed in jobs.
 */
#ifndef AGENT_STORAGE_VOLUME_LOCAL_PATH_H
#define AGENT_STORAGE_VOLUME_LOCAL_PATH_H

#include "api/machinery/space/disks.h"
#include "net/loop/loop.h"

struct local_paths;
struct local_paths_config {
	struct loop *loop;
	/* Threads for measuring and removing file trees. */
	struct worker *counter, *remover;
	const char *root; /* Absolute path; borrowed. */
	/* The root is created if it is missing. Otherwise its disk may not be mounted. */
	bool make_root;
	int64_t reserved_bytes; /* Of the file system: not available for volumes. */
	const char *
		node_dir; /* Its disk is the one that reserved_bytes was computed for; NULL = any. */
	void (*on_change)(void *data); /* local_paths_free_bytes returns something else. */
	void *data;
};
struct local_paths *local_paths_open(const struct local_paths_config *config);
/* No call may be in progress. Calls closed(data) last, not inside this call. */
void local_paths_close(struct local_paths *l, void (*closed)(void *data), void *data);

/*
 * Bytes that new volumes may request: free space, less what other volumes were promised and do not use
 * yet. -1: not measured yet, or the root is missing.
 */
int64_t local_paths_free_bytes(const struct local_paths *l);
struct space_storage local_paths_storage(const struct local_paths *l);

/* The size that the volume with this directory has now; -1: unknown. Blocks; any thread. */
int64_t local_path_read_size(const char *path);

enum local_path_action {
	LOCAL_PATH_CREATE, /* NO_SPACE: more than the free bytes. An existing volume is kept. */
	LOCAL_PATH_GROW,   /* NOT_FOUND: there is no such volume. */
	LOCAL_PATH_REMOVE, /* Succeeds also if there is no such volume. */
	LOCAL_PATH_REMOVE_EMPTY, /* The same; a volume with any content is kept. */
	LOCAL_PATH_LIST,         /* Volumes without content, in call->empty. */
	LOCAL_PATH_KEEP,         /* Its space counts as free. NOT_FOUND as for GROW. */
	LOCAL_PATH_RESUME,       /* Reverses KEEP, even without free space. */
};
struct local_path_call {
	/* Set by the caller; borrowed until done. */
	enum local_path_action action;
	const char *name; /* INVALID unless it is a plain file name. Not for LIST. */
	int64_t bytes;    /* Not for REMOVE. */
	/* Owns e. The directory is call->path. Never inside local_paths_call. */
	void (*done)(struct local_path_call *call, struct err *e);
	/* Set by the module; valid until the caller frees the struct with local_path_call_deinit. */
	char *path;
	struct buf empty; /* Names, each with a newline; at most a thousand. */
	struct local_paths *all;
	struct loop_job job;
	int64_t free_bytes, added_bytes;
	struct err *error;
};
void local_paths_call(struct local_paths *l, struct local_path_call *call);
void local_path_call_deinit(struct local_path_call *call);

#endif
