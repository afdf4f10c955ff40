/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The format of a copy, in a file or logical volume. Numbers are little-endian. Pure.
 *
 *   0        label: "Tripod copy 1\n", at byte 16 the size of the data, and then the ID of its
 *            checksums (checksum_layout.h) or 0. Written by the holder
 *   4 KiB    stamp: the two numbers of struct layout_stamp, and then eight bytes of 0xff
 *            while the checksums are kept up to date. Written by the writer
 *   64 KiB   md's write-intent bitmap: its superblock, then one bit for each chunk. A later copy
 *            has "Tripod empty\n" instead of the superblock until it first joins an array
 *   256 KiB  data map: three numbers (CRC-32C of its bits, request, `oldest` of the stamp), and from
 *            byte 256 on one bit for each chunk. Written by the holder
 *   1 MiB    the data
 *
 * There is no md superblock, so no program takes a copy for a part of an array.
 */
#ifndef AGENT_STORAGE_REPLICATED_LAYOUT_H
#define AGENT_STORAGE_REPLICATED_LAYOUT_H

#include "base/mem.h"

#define LAYOUT_BLOCK        4096 /* Also the sector size of every volume, whatever its disks have. */
#define LAYOUT_STAMP_AT     4096
#define LAYOUT_BITMAP_AT    (INT64_C(64) << 10)
#define LAYOUT_BITMAP_BYTES ((size_t)128 << 10)
#define LAYOUT_MAP_AT       (INT64_C(256) << 10)
#define LAYOUT_DATA_AT      (INT64_C(1) << 20)
#define LAYOUT_CHUNK        (INT64_C(16) << 20)

void layout_write_label(uint8_t block[LAYOUT_BLOCK], int64_t bytes);
int64_t layout_read_label(const uint8_t block[LAYOUT_BLOCK]); /* 0: it is no label. */
void layout_add_checksums_id(uint8_t label[LAYOUT_BLOCK], uint64_t id);
uint64_t layout_read_checksums_id(const uint8_t label[LAYOUT_BLOCK]);

/* By this the copies themselves expose a record that has gone back in time. */
struct layout_stamp {
	uint64_t number; /* Grows whenever the set of current copies changes. */
	uint64_t oldest; /* The bitmap no longer has the bits for a copy with a lower number. */
};
void layout_write_stamp(uint8_t block[LAYOUT_BLOCK], struct layout_stamp stamp);
struct layout_stamp layout_read_stamp(const uint8_t block[LAYOUT_BLOCK]);
/* Each writer stamps before its pods write, so one that keeps no checksums erases this mark. */
void layout_mark_checksummed(uint8_t stamp[LAYOUT_BLOCK]);
bool layout_is_checksummed(const uint8_t stamp[LAYOUT_BLOCK]);
/* False: the copies may also differ in chunks that neither bitmap has set. */
bool layout_bitmaps_suffice(struct layout_stamp current, struct layout_stamp stale);

static inline int64_t layout_chunks(int64_t bytes)
{
	return (bytes + LAYOUT_CHUNK - 1) / LAYOUT_CHUNK;
}

/* A bitmap has LAYOUT_BITMAP_BYTES. This one leaves its bits as they are. */
void layout_write_bitmap_superblock(uint8_t *bitmap, int64_t bytes);
bool layout_has_bit(const uint8_t *bitmap, int64_t chunk);
void layout_clear_bit(uint8_t *bitmap, int64_t chunk);
void layout_clear_bits_beyond(uint8_t *bitmap, int64_t bytes);
void layout_merge_bits(uint8_t *bitmap, const uint8_t *other);
/* Appends the ranges of set bits from *chunk on, "0-3 7-7", as many as sysfs takes at once. */
void layout_list_bits(const uint8_t *bitmap, int64_t *chunk, int64_t chunks, struct buf *out);

/* The data of this copy is all zeros. md overwrites the mark. */
void layout_mark_empty(uint8_t *bitmap);
bool layout_is_marked_empty(const uint8_t *bitmap);

/* A data map has the size and the bits of a bitmap. `stamp` is from before the data was read. */
void layout_seal_map(uint8_t *map, int64_t request, struct layout_stamp stamp);
/* False: it is damaged, answers another request, or the array has since forgotten writes. */
bool layout_is_map(const uint8_t *map, int64_t request, struct layout_stamp current);

#endif
