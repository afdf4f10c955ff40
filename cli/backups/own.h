/* SPDX-License-Identifier: Apache-2.0 */
/* The backup settings of the cluster, through the master of this machine or of a kubeconfig. */
#ifndef CLI_BACKUPS_OWN_H
#define CLI_BACKUPS_OWN_H

#include "cli/grammar/call.h"
#include "daemon/client/masters.h"
#include "master/backup/settings.h"

/* Starts zeroed. `masters` needs masters_deinit also after an error, and its arena owns the rest. */
struct own_backups {
	struct masters masters;
	struct request_target master;
	struct value secret;
	bool configured; /* Otherwise `settings` has the defaults. */
	/* With a kubeconfig they lack the recovery key, and have a target only if it is new. */
	struct backup_settings settings;
	const char *bucket_text, *directory_text; /* Describe them, or are "none". */
	bool replaces_bucket, replaces_directory;
	int64_t request; /* Of own_backups_request; 0: none. */
};
/* Sets `masters` and `master`; a master of this machine need not run. `reason` as in masters.h. */
struct err *own_backups_find(struct own_backups *o, const struct call *call,
			     const char *reason) MUST_CHECK;
/* After that, the rest. */
struct err *own_backups_read(struct own_backups *o) MUST_CHECK;
/* Stores `settings`, upon which each master begins a series. */
struct err *own_backups_write(struct own_backups *o) MUST_CHECK;
/* After own_backups_find: begins a lineage that is no copy, so that a restore prefers this cluster. */
struct err *own_backups_make_primary(struct own_backups *o) MUST_CHECK;
/* The node that has copies of this master's backups; both are NULL if there is none. */
struct err *own_backups_find_node(struct own_backups *o, const char **ret_name,
				  const char **ret_address) MUST_CHECK;
/* Has its agent test the directory, and sets the identity. */
struct err *own_backups_prepare_directory(struct own_backups *o,
					  Tripod__Backup__Directory *d) MUST_CHECK;
/* The address of the agent that serves the directory of the settings. */
struct err *own_backups_locate_directory(struct own_backups *o, const char **ret) MUST_CHECK;
/* UNAVAILABLE: this master has no leader, so requests to the API would only time out. */
struct err *own_backups_check_ready(struct own_backups *o) MUST_CHECK;
/* In place of reading and writing: only this master begins a series. */
struct err *own_backups_request(struct own_backups *o) MUST_CHECK;
/* In place of both with a kubeconfig, which needs fewer rights: all masters begin a series. */
struct err *own_backups_touch(struct own_backups *o) MUST_CHECK;
/* After a write or request: until this master has verified its full backup, or reports a problem. */
struct err *own_backups_wait(struct own_backups *o) MUST_CHECK;
/* The reminder exists in a new cluster until a command has shown the recovery key. */
struct err *own_backups_read_reminder(struct own_backups *o, bool *ret_exists) MUST_CHECK;
/* With a kubeconfig, it only says how to get the key. */
void own_backups_print_key(struct own_backups *o);
/* After the key was printed: ends the warning of `tripod check`, if the master answers. */
void own_backups_end_reminder(struct own_backups *o);

/* For `init`: prints the recovery key, unless a command has shown it before. */
struct err *own_backups_introduce(const char *config_file) MUST_CHECK;

#endif
