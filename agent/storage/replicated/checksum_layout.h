/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The format of the file or logical volume that has the checksums of a copy. Numbers are
 * little-endian. Pure.
 *
 *   0        header: "Tripod checksums 1\n", and at byte 24 the two numbers of struct checksum_header.
 *            Written by the holder
 *   4 KiB    superblock of dm-integrity; zeros until the checksums are in use
 *   8 KiB    its bitmap: one bit for each 16 MiB of the copy whose checksums may be outdated
 *   204 KiB  for each block of the copy, the first megabyte included: the CRC-32C of the number of its
 *            first sector and its content. Blocks beyond the end of the copy count as zeros
 *
 * From 4 KiB on this is the format of dm-integrity's meta_device, with a journal of one section.
 */
#ifndef AGENT_STORAGE_REPLICATED_CHECKSUM_LAYOUT_H
#define AGENT_STORAGE_REPLICATED_CHECKSUM_LAYOUT_H

#include "agent/storage/replicated/layout.h"

#define CHECKSUM_BYTES         4
#define CHECKSUM_SUPERBLOCK_AT 4096
#define CHECKSUM_BITMAP_AT     8192
#define CHECKSUM_BITMAP_BYTES  ((size_t)196 << 10)
#define CHECKSUM_VALUES_AT     (CHECKSUM_BITMAP_AT + (int64_t)CHECKSUM_BITMAP_BYTES)

struct checksum_header {
	uint64_t id;   /* The label of the copy has the same one. 0 = this is no header. */
	int64_t bytes; /* The file is complete up to here. */
};
void checksum_write_header(uint8_t block[LAYOUT_BLOCK], struct checksum_header header);
struct checksum_header checksum_read_header(const uint8_t block[LAYOUT_BLOCK]);

/*
 * `copy_bytes` and `at` count the first megabyte. The size is a multiple of what the writer caches in
 * one buffer, so that a holder which appends never writes to a cached block.
 */
int64_t checksum_file_bytes(int64_t copy_bytes);
int64_t checksum_place_of(int64_t at);
void checksum_compute(const uint8_t block[LAYOUT_BLOCK], int64_t at, uint8_t ret[CHECKSUM_BYTES]);
/* What the file has from byte `place` on for a copy of zeros. */
void checksum_compute_zeros(int64_t place, uint8_t *ret, size_t len);

struct checksum_state {
	enum {
		CHECKSUMS_UNUSED,
		CHECKSUMS_CLOSED, /* They are right, up to `outdated_from`. */
		CHECKSUMS_OPEN,   /* They are right, except where the bitmap has a bit. */
	} state;
	int64_t outdated_from; /* INT64_MAX = nowhere. */
};
/* A wrong bit elsewhere in the superblock has no effect, since it is written anew before each use. */
struct checksum_state checksum_read_superblock(const uint8_t block[LAYOUT_BLOCK]);
void checksum_write_superblock(uint8_t block[LAYOUT_BLOCK], int64_t copy_bytes, bool is_open);
/* `bitmap` has CHECKSUM_BITMAP_BYTES. */
void checksum_write_bitmap(uint8_t *bitmap, int64_t outdated_from, int64_t copy_bytes);

#endif
