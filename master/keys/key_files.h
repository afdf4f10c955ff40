/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that all masters share, in the pki directory of a master. Blocking; any thread. */
#ifndef MASTER_KEYS_KEY_FILES_H
#define MASTER_KEYS_KEY_FILES_H

#include "master/keys/cluster_keys.h"

/* Texts are in the arena. */
struct err *key_files_read(const char *pki, struct arena *a, struct cluster_keys *ret) MUST_CHECK;
struct err *key_files_text(const char *pki, const char *name, struct arena *a,
			   const char **ret) MUST_CHECK;
/* An error if a file is damaged, since a leader hands its CA to all pods and signs their tokens. */
struct err *key_files_verify(const char *pki) MUST_CHECK;
/* The generation of the files; CLUSTER_KEYS_FIRST if they were never replaced. */
int64_t key_files_generation(const char *pki);
/*
 * Replaces the files, unless they have this generation or a later one. A process that is killed in
 * between leaves a directory with which a master works, and the call can be repeated. The masters of
 * a lab share a directory: one of them writes, and the others wait until it has finished.
 */
struct err *key_files_write(const char *pki, const struct cluster_keys *k) MUST_CHECK;
/* Takes the CAs that a set of an earlier version lacks from the files. */
struct err *key_files_complete(const char *pki, struct arena *a, struct cluster_keys *k) MUST_CHECK;
/* Reads a stored set with the key of the masters' CA; `sealed_old` is CLUSTER_KEYS_OLD_DATA or empty. Errors as of
 * cluster_keys_unseal. */
struct err *key_files_unseal(const char *pki, struct arena *a, struct bytes sealed,
			     struct bytes sealed_old, struct cluster_keys *ret) MUST_CHECK;

#endif
