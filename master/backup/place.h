/* SPDX-License-Identifier: Apache-2.0 */
/* Where backup files are: a directory, a bucket, a node, or one file. All calls block. */
#ifndef MASTER_BACKUP_PLACE_H
#define MASTER_BACKUP_PLACE_H

#include "master/backup/key.h"
#include "master/backup/node_store.h"
#include "master/backup/records.h"
#include "master/backup/s3.h"

#define BACKUP_DIRECTORY "backups" /* In the data directory of a master. */

/* One of the members is set, and borrowed. */
struct backup_place {
	const char *dir;
	struct s3 *s3;
	const char *file; /* Under any name; only for backup_place_read. */
	struct node_store *node;
};
/* For a place that owns its bucket or node. Leaves it zeroed. */
void backup_place_close(struct backup_place *p);

/* Fills and groups an empty catalog with the names that begin with `prefix`. */
struct err *backup_place_list(const struct backup_place *p, const char *prefix,
			      struct catalog *c) MUST_CHECK;
/* Errors as in cipher.h; also CORRUPT if the content is that of another file. */
struct err *backup_place_read(const struct backup_place *p, const struct backup_file *f,
			      const struct recovery_key *key, struct record_sink to) MUST_CHECK;
/* The same without a use for the records. */
struct err *backup_place_verify(const struct backup_place *p, const struct backup_file *f,
				const struct recovery_key *key) MUST_CHECK;
/* To a bucket or a node. It has this content afterwards. */
struct err *backup_place_put(const struct backup_place *p, const struct backup_file *f,
			     int fd) MUST_CHECK;
struct err *backup_place_delete(const struct backup_place *p,
				const struct backup_file *f) MUST_CHECK;
/* Reads only the beginning of the file. UNAUTHORIZED: it has another key. */
struct err *backup_place_check_key(const struct backup_place *p, const struct backup_file *f,
				   const struct recovery_key *key) MUST_CHECK;
/* The catalog of a single file, from its header. */
struct err *backup_place_describe(const char *file, const struct recovery_key *key,
				  struct catalog *c) MUST_CHECK;

#endif
