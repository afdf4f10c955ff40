/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The objects of a source under their keys in etcd. Only the keys are in memory; the values are in a
 * file, which is either the snapshot itself or a temporary one. All calls block.
 */
#ifndef CLI_MIGRATE_SPOOL_H
#define CLI_MIGRATE_SPOOL_H

#include "base/map.h"

struct spool_entry {
	uint64_t at;
	uint32_t len;
	char key[];
};
/* Empty: zeroed, with fd -1. */
struct spool {
	const char *dir; /* Borrowed by spool_create. */
	int fd;          /* Owned. */
	uint64_t end;
	struct map entries;
};
void spool_deinit(struct spool *s);

/* Gives it a file without a name in the directory, for spool_append. */
struct err *spool_create(struct spool *s, const char *dir) MUST_CHECK;
/* Both replace an earlier value. TOO_LARGE: a limit is exceeded. CORRUPT: no object has such a key. */
struct err *spool_append(struct spool *s, struct bytes key, struct bytes value) MUST_CHECK;
struct err *spool_note(struct spool *s, struct bytes key, uint64_t at, size_t len) MUST_CHECK;
void spool_remove(struct spool *s, struct bytes key);
/* Removes what was appended since s->end had this value. */
void spool_rewind(struct spool *s, uint64_t end);
/* s->entries.count entries in the order of their keys. The caller frees the array. */
const struct spool_entry **spool_sorted(const struct spool *s);

/* Exactly `len` bytes, or CORRUPT. The content of the buffer is replaced. */
struct err *fd_read_at(int fd, uint64_t at, void *out, size_t len) MUST_CHECK;
struct err *buf_read_at(struct buf *out, int fd, uint64_t at, size_t len) MUST_CHECK;
struct err *fd_write_at(int fd, uint64_t at, struct bytes content) MUST_CHECK;

#endif
