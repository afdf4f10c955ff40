/* SPDX-License-Identifier: Apache-2.0 */
/* Objects below the prefix of an S3 bucket. All calls block; one thread at a time. */
#ifndef MASTER_BACKUP_S3_H
#define MASTER_BACKUP_S3_H

#include "master/backup/catalog.h"
#include "master/backup/cipher.h"
#include "master/backup/digest.h"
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
/* Visits those at any depth, until an error. */
struct err *s3_walk(struct s3 *s, const char *prefix,
		    struct err *(*visit)(void *data, const char *name, int64_t bytes),
		    void *data) MUST_CHECK;
/* NOT_FOUND: the object or the bucket is missing. */
struct err *s3_measure(struct s3 *s, const char *name, int64_t *ret_bytes) MUST_CHECK;
struct err *s3_get(struct s3 *s, const char *name, struct byte_sink to) MUST_CHECK;
/* The sink gets at most `bytes`, which is positive, and all of them on success. */
struct err *s3_get_range(struct s3 *s, const char *name, int64_t offset, int64_t bytes,
			 struct byte_sink to) MUST_CHECK;
/* Uploads the whole file and reads it back. CORRUPT: the server returned something else. */
struct err *s3_put(struct s3 *s, const char *name, int fd) MUST_CHECK;
struct byte_source {
	struct err *(*read)(void *data, void *to, size_t len); /* Fills all of `to`. */
	void *data;
};
/* Makes one attempt, and reads nothing back. The error of the source leaves the object as it was. */
struct err *s3_put_stream(struct s3 *s, const char *name, struct digest content,
			  struct byte_source from) MUST_CHECK;
struct err *s3_delete(struct s3 *s, const char *name) MUST_CHECK;

#endif
