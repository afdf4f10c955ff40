/* SPDX-License-Identifier: Apache-2.0 */
/* The file of the audit log, and earlier ones beside it. */
#ifndef API_SERVER_AUDIT_FILE_H
#define API_SERVER_AUDIT_FILE_H

#include "base/mem.h"

struct audit_file_config {
	const char *path;                 /* Absolute. Borrowed until audit_file_close. */
	int64_t megabytes_max;            /* Before it is larger, a new file begins. */
	int64_t backups_max, backup_days; /* Of earlier files; 0 = no limit. */
};

struct audit_file;
/* Creates the file and its directory. */
struct err *audit_file_open(const struct audit_file_config *config,
			    struct audit_file **ret) MUST_CHECK;
/* Writes what is queued. NULL is fine. */
void audit_file_close(struct audit_file *f);
/* False: the user has its share of the queue. Any thread. NULL is fine. */
bool audit_file_has_room(struct audit_file *f, const char *user);
/* Queues a line, also without room. Never waits. Any thread. NULL is fine. */
void audit_file_add(struct audit_file *f, const char *user, struct bytes line);
/* For the broker: opens the file for appending, and creates it and its directory. */
struct err *audit_file_create(const char *path, int *ret_fd) MUST_CHECK;

/* ---- earlier files (backups.c) ---- */

/* Renames the file to audit-2006-01-02T15-04-05.000.log, for the path audit.log. */
struct err *audit_backup_make(const char *path) MUST_CHECK;
/* Deletes earlier files beyond the limits of the configuration. */
void audit_backups_delete(const struct audit_file_config *config);

#endif
