/* SPDX-License-Identifier: Apache-2.0 */
/* Authenticated encryption of a stream, in the format of docs/internals/store/backup.md. */
#ifndef MASTER_BACKUP_CIPHER_H
#define MASTER_BACKUP_CIPHER_H

#include "base/mem.h"

#define CIPHER_MAGIC        "tripod-backup-1\n"
#define CIPHER_HEADER_BYTES 64
#define CIPHER_CHUNK_BYTES  65536
#define CIPHER_TAG_BYTES    16

/* Takes the pieces of a stream, each borrowed for the call. An error ends the stream. */
struct byte_sink {
	struct err *(*write)(void *data, struct bytes piece);
	void *data;
};
struct byte_sink byte_sink_of_buf(struct buf *out);

enum cipher_direction { CIPHER_ENCRYPT, CIPHER_DECRYPT };
struct cipher;
/* `secret` has at least 128 bits of entropy, and is borrowed until the free. */
struct cipher *cipher_new(enum cipher_direction direction, struct bytes secret,
			  struct byte_sink to);
void cipher_free(struct cipher *c);
/*
 * Decryption passes on only authentic bytes, but only cipher_finish shows that they were all.
 * UNAUTHORIZED: another secret. CORRUPT: changed, cut or extended.
 */
struct err *cipher_write(struct cipher *c, struct bytes piece) MUST_CHECK;
struct err *cipher_finish(struct cipher *c) MUST_CHECK;

#endif
