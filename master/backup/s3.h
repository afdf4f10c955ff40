/* SPDX-License-Identifier: Apache-2.0 */
/* Objects below the prefix of an S3 bucket. All calls block; one thread at a time. */
#ifndef MASTER_BACKUP_S3_H
#define MASTER_BACKUP_S3_H

#include "master/backup/catalog.h"
#include "master/backup/cipher.h"
#include "master/backup/s3_text.h"

struct s3;
/*
 * Loads libcurl. Both pointers are borrowed until the free. Requests end with CANCELED when
 * system_monotonic_ms passes *deadline_ms, which any thread may change; NULL = never.
 */
struct err *s3_new(const Tripod__Backup__Bucket *bucket, const _Atomic uint64_t *deadline_ms,
		   struct s3 **ret) MUST_CHECK;
void s3_free(struct s3 *s);

/* Adds the objects whose names begin with `prefix`. */
struct err *s3_list(struct s3 *s, const char *prefix, struct catalog *c) MUST_CHECK;
/* Does the name of any object, at any depth, begin with `prefix`? */
struct err *s3_has_objects(struct s3 *s, const char *prefix, bool *ret) MUST_CHECK;
struct err *s3_get(struct s3 *s, const char *name, struct byte_sink to) MUST_CHECK;
/* Uploads the whole file and reads it back. CORRUPT: the server returned something else. */
struct err *s3_put(struct s3 *s, const char *name, int fd) MUST_CHECK;
struct err *s3_delete(struct s3 *s, const char *name) MUST_CHECK;
/* Deletes the objects at any depth below `folder`, which ends with a slash. */
struct err *s3_delete_folder(struct s3 *s, const char *folder) MUST_CHECK;
/* The bucket with its present credentials, for another program. Borrowed until the next call. */
struct err *s3_credentials(struct s3 *s, const Tripod__Backup__Bucket **ret) MUST_CHECK;

#endif
