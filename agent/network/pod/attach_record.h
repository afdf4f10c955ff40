/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record of an attachment: configuration, network namespace, host ports and result. One JSON
 * file for each pod, replaced atomically. Functions block briefly.
 */
#ifndef AGENT_NETWORK_POD_ATTACH_RECORD_H
#define AGENT_NETWORK_POD_ATTACH_RECORD_H

#include "agent/network/pod/cni.h"

struct attach_record {
	/* Text of the CNI configuration; empty: the runtime calls the plugins. */
	struct bytes conf;
	const char *netns, *args;
	uint64_t netns_inode;       /* 0: unknown. */
	const struct value *result; /* NULL: ADD did not complete, as far as is known. */
	struct cni_runtime runtime;
};
struct err *attach_record_write(const char *dir, const char *uid,
				const struct attach_record *r) MUST_CHECK;
/* Allocates in the arena. Returns NULL with *ret_found false if there is no record. */
struct err *attach_record_read(const char *dir, const char *uid, struct arena *a, bool *ret_found,
			       struct attach_record *ret) MUST_CHECK;
/* Calls fn for the uid of each record. */
void attach_record_each(const char *dir, void (*fn)(void *data, const char *uid), void *data);
void attach_record_remove(const char *dir, const char *uid);
bool attach_record_exists(const char *dir, const char *uid);

/* Reads the CNI configuration of a directory: the first matching file by name, as libcni does.
 * *ret_found is false if there is none. Returns an error if that file is invalid. */
struct err *attach_conf_read(const char *dir, struct arena *a, bool *ret_found,
			     struct bytes *ret) MUST_CHECK;

#endif
