/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The archives that a master offers to the machines: files in DIR/archives, named by their SHA-256.
 * A master does not judge them; each machine checks the signature. Calls block.
 */
#ifndef MASTER_UPGRADE_ARCHIVES_H
#define MASTER_UPGRADE_ARCHIVES_H

#include "api/server/orders/orders.h"

#define ARCHIVE_SHA256_BYTES  32
#define ARCHIVE_CHUNK_BYTES   ((size_t)1024 * 1024)
#define ARCHIVE_RELAYED_BYTES ((size_t)128 * 1024)  /* These share a connection with Raft. */
#define ARCHIVE_RESERVE_BYTES (UINT64_C(256) << 20) /* The store must not run out of space. */

/* Both turn the request into the reply. Only a complete archive with the right checksum can be read. */
struct err *archives_read(const char *dir, struct arena *a, Tripod__V1__Chunk *chunk,
			  size_t max) MUST_CHECK;
struct err *archives_write(const char *dir, Tripod__V1__Chunk *chunk) MUST_CHECK;
/* Deletes files that the plan does not need, and that nobody has sent for an hour. */
void archives_prune(const char *dir, struct store *store);
/* Where archives_write puts a complete archive. */
const char *archives_path(struct arena *a, const char *dir, ProtobufCBinaryData sha256);

#endif
