/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads and writes the parts of a file of checksums. */
#include "agent/storage/replicated/checksum_layout.h"

#include <assert.h>
#include <endian.h>

#include "api/machinery/tripod/replicated.h"
#include "base/crc32c.h"

#define HEADER            "Tripod checksums 1\n"
#define HEADER_NUMBERS_AT 24
#define STEP_BYTES        (INT64_C(64) << 10)
#define SECTOR_BYTES      512

/* As in Linux' Documentation/admin-guide/device-mapper/dm-integrity.rst. */
struct integrity_superblock {
	char magic[8];
	uint8_t version, log2_interleave_sectors;
	uint16_t tag_bytes;
	uint32_t journal_sections;
	uint64_t data_sectors;
	uint32_t flags;
	uint8_t log2_sectors_per_block, log2_blocks_per_bit, unused[2];
	uint64_t recalculated_sectors;
};
#define FLAG_RECALCULATING 2
#define FLAG_DIRTY_BITMAP  4
static_assert(sizeof(struct integrity_superblock) == 40, "it has no padding");
static_assert(REPLICATED_BYTES_MAX / LAYOUT_CHUNK / 8 < CHECKSUM_BITMAP_BYTES,
	      "the kernel would enlarge the regions");

void checksum_write_header(uint8_t block[LAYOUT_BLOCK], struct checksum_header header)
{
	const uint64_t stored[] = { htole64(header.id), htole64((uint64_t)header.bytes) };

	memset(block, 0, LAYOUT_BLOCK);
	memcpy(block, HEADER, sizeof(HEADER));
	memcpy(block + HEADER_NUMBERS_AT, stored, sizeof(stored));
}

struct checksum_header checksum_read_header(const uint8_t block[LAYOUT_BLOCK])
{
	uint64_t stored[2];
	int64_t bytes;

	memcpy(stored, block + HEADER_NUMBERS_AT, sizeof(stored));
	bytes = (int64_t)le64toh(stored[1]);
	if (memcmp(block, HEADER, sizeof(HEADER)) != 0 || bytes <= CHECKSUM_VALUES_AT ||
	    (bytes - CHECKSUM_VALUES_AT) % STEP_BYTES != 0)
		return (struct checksum_header){ 0 };
	return (struct checksum_header){ le64toh(stored[0]), bytes };
}

int64_t checksum_file_bytes(int64_t copy_bytes)
{
	const int64_t values = copy_bytes / LAYOUT_BLOCK * CHECKSUM_BYTES;

	return CHECKSUM_VALUES_AT + (values + STEP_BYTES - 1) / STEP_BYTES * STEP_BYTES;
}

int64_t checksum_place_of(int64_t at)
{
	return CHECKSUM_VALUES_AT + at / LAYOUT_BLOCK * CHECKSUM_BYTES;
}

static uint32_t compute_stored(const uint8_t block[LAYOUT_BLOCK], int64_t at)
{
	const uint64_t sector = htole64((uint64_t)at / SECTOR_BYTES);

	return htole32(crc32c(crc32c(0, &sector, sizeof(sector)), block, LAYOUT_BLOCK));
}

void checksum_compute(const uint8_t block[LAYOUT_BLOCK], int64_t at, uint8_t ret[CHECKSUM_BYTES])
{
	const uint32_t stored = compute_stored(block, at);

	memcpy(ret, &stored, sizeof(stored));
}

/*
 * A CRC is linear: flipping the same bits of any input changes it in the same way. Counting up flips
 * the lowest n bits of a block's number, so one change for each n leads from block to block.
 */
void checksum_compute_zeros(int64_t place, uint8_t *ret, size_t len)
{
	static const uint8_t zeros[LAYOUT_BLOCK];
	int64_t number = (place - CHECKSUM_VALUES_AT) / CHECKSUM_BYTES;
	uint32_t stored = compute_stored(zeros, number * LAYOUT_BLOCK), changes[40];

	ASSERT(place >= CHECKSUM_VALUES_AT && len % CHECKSUM_BYTES == 0);
	for (size_t n = 0; n < ARRAY_SIZE(changes); n++)
		changes[n] = compute_stored(zeros, 0) ^
			     compute_stored(zeros, ((INT64_C(2) << n) - 1) * LAYOUT_BLOCK);
	for (size_t i = 0; i < len; i += CHECKSUM_BYTES) {
		memcpy(ret + i, &stored, sizeof(stored));
		stored ^= changes[__builtin_ctzll((uint64_t)++number)];
	}
}

struct checksum_state checksum_read_superblock(const uint8_t block[LAYOUT_BLOCK])
{
	struct checksum_state found = { CHECKSUMS_CLOSED, INT64_MAX };
	struct integrity_superblock s;
	uint64_t recalculated;

	memcpy(&s, block, sizeof(s));
	recalculated = le64toh(s.recalculated_sectors);
	if (s.data_sectors == 0)
		found.state = CHECKSUMS_UNUSED;
	else if ((le32toh(s.flags) & FLAG_DIRTY_BITMAP) != 0)
		found.state = CHECKSUMS_OPEN;
	else if ((le32toh(s.flags) & FLAG_RECALCULATING) != 0 &&
		 recalculated < min(le64toh(s.data_sectors), (uint64_t)INT64_MAX / SECTOR_BYTES))
		found.outdated_from = (int64_t)recalculated * SECTOR_BYTES;
	return found;
}

void checksum_write_superblock(uint8_t block[LAYOUT_BLOCK], int64_t copy_bytes, bool is_open)
{
	const uint64_t sectors = htole64((uint64_t)copy_bytes / SECTOR_BYTES);
	const struct integrity_superblock s = {
		.magic = "integrt",
		.version = 3,
		.tag_bytes = htole16(CHECKSUM_BYTES),
		.journal_sections = htole32(1),
		.data_sectors = sectors,
		.flags = htole32(is_open ? FLAG_DIRTY_BITMAP : 0),
		.log2_sectors_per_block = __builtin_ctz(LAYOUT_BLOCK / SECTOR_BYTES),
		.log2_blocks_per_bit = __builtin_ctz(LAYOUT_CHUNK / LAYOUT_BLOCK),
		.recalculated_sectors = sectors,
	};

	memset(block, 0, LAYOUT_BLOCK);
	memcpy(block, &s, sizeof(s));
}

void checksum_write_bitmap(uint8_t *bitmap, int64_t outdated_from, int64_t copy_bytes)
{
	const int64_t end = min(layout_chunks(copy_bytes), (int64_t)CHECKSUM_BITMAP_BYTES * 8);

	memset(bitmap, 0, CHECKSUM_BITMAP_BYTES);
	for (int64_t bit = outdated_from / LAYOUT_CHUNK; bit < end; bit++)
		bitmap[bit / 8] |= (uint8_t)(1u << bit % 8);
}
