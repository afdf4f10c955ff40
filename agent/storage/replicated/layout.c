/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads and writes the first megabyte of a copy. */
#include "agent/storage/replicated/layout.h"

#include <assert.h>
#include <endian.h>

#include "api/machinery/tripod/replicated.h"
#include "base/crc32c.h"

#define LABEL          "Tripod copy 1\n"
#define EMPTY_MARK     "Tripod empty\n"
#define LABEL_BYTES_AT 16
#define LABEL_ID_AT    24
#define STAMP_MARK_AT  16
#define CLEAR_AFTER_S  10 /* Setting a bit costs a flush of all copies. */
#define LIST_BYTES     4000

/* bitmap_super_t of Linux' drivers/md/md-bitmap.h, which is not among the kernel's public headers. */
struct bitmap_superblock {
	uint32_t magic, version;
	uint8_t uuid[16];
	uint64_t events, events_cleared, sectors;
	uint32_t state, chunk_bytes, clear_after_s, write_behind, reserved_sectors;
	uint8_t unused[188];
};
static_assert(sizeof(struct bitmap_superblock) == 256, "the bits follow it");
static_assert(256 + REPLICATED_BYTES_MAX / LAYOUT_CHUNK / 8 <= LAYOUT_BITMAP_BYTES,
	      "the kernel would enlarge the chunks");

void layout_write_label(uint8_t block[LAYOUT_BLOCK], int64_t bytes)
{
	const uint64_t stored = htole64((uint64_t)bytes);

	memset(block, 0, LAYOUT_BLOCK);
	memcpy(block, LABEL, sizeof(LABEL));
	memcpy(block + LABEL_BYTES_AT, &stored, sizeof(stored));
}

int64_t layout_read_label(const uint8_t block[LAYOUT_BLOCK])
{
	uint64_t stored;

	memcpy(&stored, block + LABEL_BYTES_AT, sizeof(stored));
	return memcmp(block, LABEL, sizeof(LABEL)) == 0 &&
			       replicated_is_size((int64_t)le64toh(stored))
		       ? (int64_t)le64toh(stored)
		       : 0;
}

void layout_add_checksums_id(uint8_t label[LAYOUT_BLOCK], uint64_t id)
{
	const uint64_t stored = htole64(id);

	memcpy(label + LABEL_ID_AT, &stored, sizeof(stored));
}

uint64_t layout_read_checksums_id(const uint8_t label[LAYOUT_BLOCK])
{
	uint64_t stored;

	memcpy(&stored, label + LABEL_ID_AT, sizeof(stored));
	return le64toh(stored);
}

void layout_write_stamp(uint8_t block[LAYOUT_BLOCK], struct layout_stamp stamp)
{
	const uint64_t stored[] = { htole64(stamp.number), htole64(stamp.oldest) };

	memset(block, 0, LAYOUT_BLOCK);
	memcpy(block, stored, sizeof(stored));
}

struct layout_stamp layout_read_stamp(const uint8_t block[LAYOUT_BLOCK])
{
	uint64_t stored[2];

	memcpy(stored, block, sizeof(stored));
	return (struct layout_stamp){ le64toh(stored[0]), le64toh(stored[1]) };
}

void layout_mark_checksummed(uint8_t stamp[LAYOUT_BLOCK])
{
	memset(stamp + STAMP_MARK_AT, 0xff, sizeof(uint64_t));
}

/* By the majority of its bits, so that a wrong one changes nothing. */
bool layout_is_checksummed(const uint8_t stamp[LAYOUT_BLOCK])
{
	uint64_t stored;

	memcpy(&stored, stamp + STAMP_MARK_AT, sizeof(stored));
	return __builtin_popcountll(stored) > 32;
}

bool layout_bitmaps_suffice(struct layout_stamp current, struct layout_stamp stale)
{
	return stale.number >= current.oldest && stale.oldest <= current.oldest;
}

void layout_write_bitmap_superblock(uint8_t *bitmap, int64_t bytes)
{
	const struct bitmap_superblock s = {
		.magic = htole32(0x6d746962),
		.version = htole32(4),
		/* If it equalled `events`, a degraded array would take the bits for obsolete. */
		.events_cleared = htole64(1),
		.sectors = htole64((uint64_t)bytes / 512),
		.chunk_bytes = htole32(LAYOUT_CHUNK),
		.clear_after_s = htole32(CLEAR_AFTER_S),
		.reserved_sectors = htole32(LAYOUT_BITMAP_BYTES / 512),
	};

	memcpy(bitmap, &s, sizeof(s));
}

bool layout_has_bit(const uint8_t *bitmap, int64_t chunk)
{
	return (bitmap[sizeof(struct bitmap_superblock) + (size_t)chunk / 8] >> chunk % 8 & 1) != 0;
}

void layout_clear_bit(uint8_t *bitmap, int64_t chunk)
{
	bitmap[sizeof(struct bitmap_superblock) + (size_t)chunk / 8] &=
		(uint8_t) ~(1u << chunk % 8);
}

void layout_clear_bits_beyond(uint8_t *bitmap, int64_t bytes)
{
	for (int64_t chunk = layout_chunks(bytes); chunk < layout_chunks(REPLICATED_BYTES_MAX);
	     chunk++)
		layout_clear_bit(bitmap, chunk);
}

void layout_merge_bits(uint8_t *bitmap, const uint8_t *other)
{
	for (size_t i = sizeof(struct bitmap_superblock); i < LAYOUT_BITMAP_BYTES; i++)
		bitmap[i] |= other[i];
}

void layout_list_bits(const uint8_t *bitmap, int64_t *chunk, int64_t chunks, struct buf *out)
{
	for (; *chunk < chunks && out->len < LIST_BYTES; ++*chunk) {
		const int64_t first = *chunk;

		if (!layout_has_bit(bitmap, first))
			continue;
		while (*chunk + 1 < chunks && layout_has_bit(bitmap, *chunk + 1))
			++*chunk;
		buf_printf(out, "%s%lld-%lld", out->len > 0 ? " " : "", (long long)first,
			   (long long)*chunk);
	}
}

void layout_mark_empty(uint8_t *bitmap)
{
	memcpy(bitmap, EMPTY_MARK, sizeof(EMPTY_MARK));
}

bool layout_is_marked_empty(const uint8_t *bitmap)
{
	return memcmp(bitmap, EMPTY_MARK, sizeof(EMPTY_MARK)) == 0;
}

struct map_header {
	uint64_t checksum, request, oldest;
};

static struct map_header make_map_header(const uint8_t *map, int64_t request,
					 struct layout_stamp stamp)
{
	const size_t bits_at = sizeof(struct bitmap_superblock);

	return (struct map_header){ htole64(crc32c(0, map + bits_at,
						   LAYOUT_BITMAP_BYTES - bits_at)),
				    htole64((uint64_t)request), htole64(stamp.oldest) };
}

void layout_seal_map(uint8_t *map, int64_t request, struct layout_stamp stamp)
{
	const struct map_header header = make_map_header(map, request, stamp);

	memcpy(map, &header, sizeof(header));
}

bool layout_is_map(const uint8_t *map, int64_t request, struct layout_stamp current)
{
	const struct map_header expected = make_map_header(map, request, current);

	return memcmp(map, &expected, sizeof(expected)) == 0;
}
