/* SPDX-License-Identifier: Apache-2.0 */
/* io: what a holder writes into a file of checksums. storage.c provides its space. */
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"

struct err *checksum_file_read_header(const char *path, struct checksum_header *ret)
{
	uint8_t block[LAYOUT_BLOCK];
	int64_t bytes = 0;
	dev_t number;

	*ret = (struct checksum_header){ 0 };
	TRY(device_measure(path, &number, &bytes));
	if (bytes < LAYOUT_BLOCK)
		return NULL;
	TRY(device_transfer(path, false, 0, block, sizeof(block)));
	if (checksum_read_header(block).bytes <= bytes)
		*ret = checksum_read_header(block);
	return NULL;
}

struct err *checksum_file_extend(struct arena *a, const char *path, struct checksum_header old,
				 int64_t bytes)
{
	uint8_t *piece = device_new_piece(a);

	for (int64_t at = max(old.bytes, CHECKSUM_VALUES_AT); at < bytes; at += PIECE_BYTES) {
		const size_t len = (size_t)min(bytes - at, PIECE_BYTES);

		checksum_compute_zeros(at, piece, len);
		TRY(device_transfer(path, true, at, piece, len));
	}
	checksum_write_header(piece, (struct checksum_header){ old.id, bytes });
	return device_transfer(path, true, 0, piece, LAYOUT_BLOCK);
}

struct err *checksum_file_begin(struct arena *a, const char *path, const char *copy)
{
	uint8_t *head = arena_alloc(a, LAYOUT_DATA_AT), block[LAYOUT_BLOCK];
	int64_t copy_bytes = 0;
	dev_t number;

	layout_write_stamp(block, (struct layout_stamp){ 0 });
	layout_mark_checksummed(block);
	TRY(device_transfer(copy, true, LAYOUT_STAMP_AT, block, sizeof(block)));
	TRY(device_transfer(copy, false, 0, head, LAYOUT_DATA_AT));
	checksum_compute_zeros(CHECKSUM_VALUES_AT, block, sizeof(block));
	for (int64_t at = 0; at < LAYOUT_DATA_AT; at += LAYOUT_BLOCK)
		checksum_compute(head + at, at, block + checksum_place_of(at) - CHECKSUM_VALUES_AT);
	TRY(device_transfer(path, true, CHECKSUM_VALUES_AT, block, sizeof(block)));
	TRY(device_measure(copy, &number, &copy_bytes));
	checksum_write_superblock(block, copy_bytes, false);
	return device_transfer(path, true, CHECKSUM_SUPERBLOCK_AT, block, sizeof(block));
}
