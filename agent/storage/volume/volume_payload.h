/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the files of a volume from API objects. Pure. */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_PAYLOAD_H
#define AGENT_STORAGE_VOLUME_VOLUME_PAYLOAD_H

#include "agent/storage/volume/downward.h"
#include "agent/storage/volume/volume_plan.h"

struct volume_file {
	const char *path; /* Relative: "a", "dir/b". */
	struct bytes data;
	uint32_t mode;
	int64_t user; /* Owner; -1 = root. */
};
struct volume_files {
	struct volume_file *items;
	size_t count, cap;
	bool in_memory;
	uint32_t root_id; /* Added to all users and groups. */
	bool are_kept;    /* Not made: the volume keeps the files that it has. */
	/* What these files and those of the pod's earlier volumes count for LIMIT_POD_VOLUME_FILE_BYTES. */
	size_t pod_bytes;
};

struct payload_inputs {
	const struct value *pod;
	const struct volume_plan *plan;
	/* Returns a referenced object; NULL = it does not exist. */
	const struct value *(*object)(void *data, enum source_kind kind, const char *name);
	/* Returns the token for the i-th source of a projected volume. */
	struct bytes (*token)(void *data, const struct volume *v, size_t source);
	/* The same for a pod certificate; the texts are borrowed for the call of volume_payload_make. */
	struct err *(*certificate)(void *data, const struct volume *v, size_t source,
				   struct bytes *ret_key, struct bytes *ret_chain);
	struct value trust_bundles; /* A list. */
	void *data;
	struct downward_node node;
	size_t pod_bytes; /* Of the files of the previous volume. */
};

/*
 * The files of a configMap, secret, downwardAPI or projected volume; their data is borrowed from
 * the objects. Errors have kubelet's messages: NOT_FOUND `configmap "x" not found`, BAD_REQUEST
 * "configmap references non-existent config key: k". TOO_LARGE: see pod_bytes, which is also set after an error.
 */
struct err *volume_payload_make(struct arena *a, const struct payload_inputs *in,
				const struct volume *v, struct volume_files *ret) MUST_CHECK;

#endif
