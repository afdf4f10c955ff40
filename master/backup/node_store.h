/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client of a store of backups: for those of the cluster on a node, and for the repository of a task.
 * All calls block, and run a loop of their own; one thread at a time.
 */
#ifndef MASTER_BACKUP_NODE_STORE_H
#define MASTER_BACKUP_NODE_STORE_H

#include "master/backup/catalog.h"
#include "master/backup/cipher.h"
#include "master/backup/key.h"

struct tls;
struct node_store;
/* For a master. `tls` has its certificate for agents; the deadline is that of s3_new. */
struct err *node_store_new(const char *address, struct tls *tls,
			   const _Atomic uint64_t *deadline_ms, struct node_store **ret) MUST_CHECK;
/*
 * For a machine that has only the recovery key. It can list and get, and does not verify the server.
 * UNAUTHORIZED from those calls: the node has no backups with this key.
 */
struct err *node_store_new_reader(const char *address, const struct recovery_key *key,
				  struct node_store **ret) MUST_CHECK;
/* For a task, with the URL that restic gets. `tls` has the certificate of its node. */
struct err *node_store_new_for_task(const char *url, struct tls *tls,
				    struct node_store **ret) MUST_CHECK;
/* The cluster's files then lie in this directory, as from backup_directory_encode. */
void node_store_use_directory(struct node_store *n, const char *directory);
void node_store_free(struct node_store *n);

/* Adds the files whose names begin with `prefix`. */
struct err *node_store_list(struct node_store *n, const char *prefix, struct catalog *c) MUST_CHECK;
struct err *node_store_get(struct node_store *n, const char *name, struct byte_sink to) MUST_CHECK;
/* The node compares the file on its disk with the hash of this one. NO_SPACE: it has no room. */
struct err *node_store_put(struct node_store *n, const char *name, int fd) MUST_CHECK;
struct err *node_store_delete(struct node_store *n, const char *name) MUST_CHECK;

/* Lets those read who have this key. *ret_has_others: further keys are admitted. */
struct err *node_store_admit_key(struct node_store *n, const struct recovery_key *key,
				 bool *ret_has_others) MUST_CHECK;
struct err *node_store_dismiss_other_keys(struct node_store *n,
					  const struct recovery_key *key) MUST_CHECK;

/* For a task: does the file exist, or has the folder, which ends with a slash, any? */
struct err *node_store_has(struct node_store *n, const char *name, bool *ret) MUST_CHECK;
/* For a task: deletes its repository. */
struct err *node_store_erase(struct node_store *n) MUST_CHECK;

#endif
