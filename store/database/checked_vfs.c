/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see checked_vfs.h.
 *
 * In the database file, a page ends with the CRC-32C of its number and content. Earlier versions and
 * the sqlite3 shell may write that file too, and leave wrong checksums. But SQLite puts its version
 * number into the header whenever it writes page 1, which every transaction of Tripod changes. This
 * layer replaces that number by a mark. So a file with a version number has no valid checksums.
 *
 * SQLite's write-ahead log has checksums of its own, but SQLite verifies them only at start. Its frames
 * must stay as they are for those other programs, so their checksums are kept in memory. So are those of
 * the database file, by which an intact but outdated page is found.
 */
#include "store/database/checked_vfs.h"

#include <endian.h>
#include <pthread.h>
#include <stdio.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "base/list.h"
#include "base/progress.h"

/* "Database File Format", section 1.3. */
#define HEADER_BYTES     100
#define PAGE_SIZE_AT     16
#define RESERVED_AT      20
#define VERSION_AT       96
#define CONTENT_BYTES    (PAGE_BYTES - PAGE_CHECKSUM_BYTES)
#define MARK             0xf7637263u /* Many bits away from every version number. */
#define UNKNOWN_CHECKSUM 0

/* The checksums of the pages of one file, for all connections of this process. */
struct known_pages {
	struct list link;
	const sqlite3_vfs *base;
	char *path;
	unsigned users;
	uint32_t *checksums;
	size_t count, cap;
};
static pthread_mutex_t known_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list all_known = { &all_known, &all_known };

struct checked_file {
	sqlite3_file super;
	struct checked_vfs *vfs;
	struct known_pages *known;
	bool is_log;
	sqlite3_file base[];
};

static struct checked_file *file_of(sqlite3_file *file)
{
	return container_of(file, struct checked_file, super);
}

/* Calls a method of the file below. */
#define BASE(file, method, ...)                                                                    \
	file_of(file)->base->pMethods->method(file_of(file)->base, ##__VA_ARGS__)

static uint32_t get_be32(const uint8_t *p)
{
	uint32_t number;

	memcpy(&number, p, sizeof(number));
	return be32toh(number);
}

static void put_be32(uint8_t *p, uint32_t number)
{
	number = htobe32(number);
	memcpy(p, &number, sizeof(number));
}

/* ---- checksums in memory ---- */

static struct known_pages *known_use(const sqlite3_vfs *base, const char *path)
{
	struct known_pages *found = NULL;

	pthread_mutex_lock(&known_lock);
	LIST_FOR(link, &all_known) {
		struct known_pages *f = container_of(link, struct known_pages, link);

		if (f->base == base && strcmp(f->path, path) == 0)
			found = f;
	}
	if (found == NULL) {
		found = NEW(struct known_pages);
		*found = (struct known_pages){ .base = base, .path = mem_strdup(path) };
		list_push_back(&all_known, &found->link);
	}
	found->users++;
	pthread_mutex_unlock(&known_lock);
	return found;
}

static void known_release(struct known_pages *f)
{
	pthread_mutex_lock(&known_lock);
	if (--f->users == 0) {
		list_remove(&f->link);
		free(f->checksums);
		free(f->path);
		free(f);
	}
	pthread_mutex_unlock(&known_lock);
}

static void known_set(struct known_pages *f, size_t page, uint32_t checksum)
{
	pthread_mutex_lock(&known_lock);
	while (f->count <= page) {
		ARRAY_GROW(f->checksums, f->count, f->cap);
		f->checksums[f->count++] = UNKNOWN_CHECKSUM;
	}
	f->checksums[page] = checksum;
	pthread_mutex_unlock(&known_lock);
}

static uint32_t known_get(struct known_pages *f, size_t page)
{
	uint32_t checksum;

	pthread_mutex_lock(&known_lock);
	checksum = page < f->count ? f->checksums[page] : UNKNOWN_CHECKSUM;
	pthread_mutex_unlock(&known_lock);
	return checksum;
}

static int compare_with_known(sqlite3_file *file, size_t page, uint32_t checksum)
{
	const struct checked_file *f = file_of(file);
	const uint32_t known = known_get(f->known, page);

	if (known == UNKNOWN_CHECKSUM && f->vfs->is_only_writer)
		known_set(f->known, page, checksum);
	return known == UNKNOWN_CHECKSUM || known == checksum ? SQLITE_OK : SQLITE_IOERR_DATA;
}

/* ---- the database file ---- */

static uint32_t page_checksum(const uint8_t *page, sqlite3_int64 offset)
{
	return crc32c((uint32_t)(offset / PAGE_BYTES + 1), page, CONTENT_BYTES);
}

static bool has_space_for_checksums(const uint8_t *header)
{
	return get_be32(header + PAGE_SIZE_AT) >> 16 == PAGE_BYTES &&
	       header[RESERVED_AT] == PAGE_CHECKSUM_BYTES;
}

static int stamp_page(uint8_t *page, sqlite3_int64 offset)
{
	if (offset == 0 && !has_space_for_checksums(page))
		return SQLITE_IOERR_DATA;
	if (offset == 0)
		put_be32(page + VERSION_AT, MARK);
	put_be32(page + CONTENT_BYTES, page_checksum(page, offset));
	return SQLITE_OK;
}

static int read_page(sqlite3_file *file, uint8_t *page, sqlite3_int64 offset)
{
	int rc = BASE(file, xRead, page, PAGE_BYTES, offset);
	uint32_t checksum;

	/* SQLite also reads beyond the end, when it has moved a page that was never written. */
	if (rc == SQLITE_IOERR_SHORT_READ &&
	    known_get(file_of(file)->known, (size_t)(offset / PAGE_BYTES)) != UNKNOWN_CHECKSUM)
		return SQLITE_IOERR_DATA;
	if (rc != SQLITE_OK || file_of(file)->vfs->accepts_damage)
		return rc;
	checksum = page_checksum(page, offset);
	if (get_be32(page + CONTENT_BYTES) != checksum)
		return SQLITE_IOERR_DATA;
	return compare_with_known(file, (size_t)(offset / PAGE_BYTES), checksum);
}

static int read_database(sqlite3_file *file, void *data, int len, sqlite3_int64 offset)
{
	const sqlite3_int64 within = offset % PAGE_BYTES;
	uint8_t page[PAGE_BYTES];
	int rc;

	/* SQLite reads the header before its log, which has page 1 if a crash has torn it here. */
	if (!file_of(file)->vfs->has_checksums || offset + len <= HEADER_BYTES)
		return BASE(file, xRead, data, len, offset);
	if (within + len > PAGE_BYTES) /* The header has a wrong page size. */
		return SQLITE_IOERR_DATA;
	if (len == PAGE_BYTES)
		return read_page(file, data, offset);
	rc = read_page(file, page,
		       offset - within); /* From 3.45 on, for the end of a large value. */
	memcpy(data, page + within, (size_t)len);
	return rc;
}

static int write_database(sqlite3_file *file, const void *data, int len, sqlite3_int64 offset)
{
	uint8_t page[PAGE_BYTES];
	int rc;

	if (!file_of(file)->vfs->has_checksums)
		return BASE(file, xWrite, data, len, offset);
	if (len != PAGE_BYTES || offset % PAGE_BYTES != 0)
		return SQLITE_IOERR_DATA;
	memcpy(page, data, PAGE_BYTES);
	rc = stamp_page(page, offset) ?: BASE(file, xWrite, page, len, offset);
	known_set(file_of(file)->known, (size_t)(offset / PAGE_BYTES),
		  rc == SQLITE_OK ? get_be32(page + CONTENT_BYTES) : UNKNOWN_CHECKSUM);
	return rc;
}

static int read_header(sqlite3_file *file)
{
	uint8_t header[HEADER_BYTES] = { 0 };
	int rc = BASE(file, xRead, header, sizeof(header), 0);

	file_of(file)->vfs->has_checksums = get_be32(header + VERSION_AT) / 1000000 != 3;
	return rc == SQLITE_IOERR_SHORT_READ ? SQLITE_OK : rc;
}

static int write_version(sqlite3_file *file, uint32_t version)
{
	uint8_t field[sizeof(version)];

	put_be32(field, version);
	return BASE(file, xWrite, field, sizeof(field), VERSION_AT)
		       ?: BASE(file, xSync, SQLITE_SYNC_NORMAL);
}

static int add_checksum(sqlite3_file *file, sqlite3_int64 offset)
{
	uint8_t page[PAGE_BYTES];
	int rc = BASE(file, xRead, page, PAGE_BYTES, offset) ?: stamp_page(page, offset);

	progress_beat();
	if (rc != SQLITE_OK)
		return rc;
	return BASE(file, xWrite, page + CONTENT_BYTES, PAGE_CHECKSUM_BYTES,
		    offset + CONTENT_BYTES);
}

int checked_file_add_checksums(sqlite3_file *file)
{
	sqlite3_int64 size = 0;
	int rc = BASE(file, xFileSize, &size);

	for (sqlite3_int64 at = 0; rc == SQLITE_OK && at + PAGE_BYTES <= size; at += PAGE_BYTES)
		rc = add_checksum(file, at);
	if (rc == SQLITE_OK)
		rc = BASE(file, xSync, SQLITE_SYNC_NORMAL);
	return rc ?: write_version(file, MARK);
}

int checked_file_ignore_checksums(sqlite3_file *file)
{
	return write_version(file, SQLITE_VERSION_NUMBER);
}

/* ---- the write-ahead log ---- */

/* False: the offset is not within a page. */
static bool find_frame(sqlite3_int64 offset, size_t *ret)
{
	*ret = (size_t)((offset - FIRST_FRAME_PAGE) / FRAME_BYTES);
	return offset >= FIRST_FRAME_PAGE && (offset - FIRST_FRAME_PAGE) % FRAME_BYTES < PAGE_BYTES;
}

/* SQLite reads a page alone, or with its header when it verifies the frame itself. */
static int read_log(sqlite3_file *file, uint8_t *data, int len, sqlite3_int64 offset)
{
	const int header = len - PAGE_BYTES;
	int rc = BASE(file, xRead, data, len, offset);
	size_t frame;

	if (rc == SQLITE_IOERR_SHORT_READ)
		return SQLITE_IOERR_DATA;
	if (rc != SQLITE_OK || header < 0 || header > FRAME_HEADER_BYTES ||
	    !find_frame(offset + header, &frame))
		return rc;
	return compare_with_known(file, frame, crc32c(0, data + header, PAGE_BYTES));
}

static int write_log(sqlite3_file *file, const void *data, int len, sqlite3_int64 offset)
{
	int rc = BASE(file, xWrite, data, len, offset);
	bool is_whole = rc == SQLITE_OK && len == PAGE_BYTES;
	size_t frame;

	if (find_frame(offset, &frame))
		known_set(file_of(file)->known, frame,
			  is_whole ? crc32c(0, data, PAGE_BYTES) : UNKNOWN_CHECKSUM);
	return rc;
}

/* ---- SQLite's methods ---- */

static int on_close(sqlite3_file *file)
{
	if (file_of(file)->known != NULL)
		known_release(file_of(file)->known);
	return BASE(file, xClose);
}

static int on_read(sqlite3_file *file, void *data, int len, sqlite3_int64 offset)
{
	return file_of(file)->is_log ? read_log(file, data, len, offset)
				     : read_database(file, data, len, offset);
}

static int on_write(sqlite3_file *file, const void *data, int len, sqlite3_int64 offset)
{
	return file_of(file)->is_log ? write_log(file, data, len, offset)
				     : write_database(file, data, len, offset);
}

/* SQLite takes a log without a valid header as empty. */
static int clear_log_header(sqlite3_file *file)
{
	static const uint8_t zeros[FIRST_FRAME_PAGE - FRAME_HEADER_BYTES];

	return BASE(file, xWrite, zeros, sizeof(zeros), 0) ?: BASE(file, xSync, SQLITE_SYNC_NORMAL);
}

static int on_truncate(sqlite3_file *file, sqlite3_int64 size)
{
	const struct checked_file *f = file_of(file);
	sqlite3_int64 before = -1;

	pthread_mutex_lock(&known_lock);
	f->known->count =
		min(f->known->count, (size_t)(size / (f->is_log ? FRAME_BYTES : PAGE_BYTES)));
	pthread_mutex_unlock(&known_lock);
	/* Each checkpoint does this, which would free the blocks beyond the end (store/space.c). */
	if (BASE(file, xFileSize, &before) == SQLITE_OK && before == size)
		return SQLITE_OK;
	if (f->is_log && size == 0 && f->vfs->keeps_log_blocks &&
	    clear_log_header(file) == SQLITE_OK)
		return SQLITE_OK;
	return BASE(file, xTruncate, size);
}

static int on_sync(sqlite3_file *file, int flags)
{
	return BASE(file, xSync, flags);
}

static int on_file_size(sqlite3_file *file, sqlite3_int64 *ret)
{
	return BASE(file, xFileSize, ret);
}

static int on_lock(sqlite3_file *file, int level)
{
	return BASE(file, xLock, level);
}

static int on_unlock(sqlite3_file *file, int level)
{
	return BASE(file, xUnlock, level);
}

static int on_check_reserved_lock(sqlite3_file *file, int *ret)
{
	return BASE(file, xCheckReservedLock, ret);
}

static int on_file_control(sqlite3_file *file, int op, void *argument)
{
	return BASE(file, xFileControl, op, argument);
}

static int on_sector_size(sqlite3_file *file)
{
	return BASE(file, xSectorSize);
}

static int on_device_characteristics(sqlite3_file *file)
{
	return BASE(file, xDeviceCharacteristics);
}

static int on_shm_map(sqlite3_file *file, int region, int size, int extend, void volatile **ret)
{
	if (file_of(file)->base->pMethods->xShmMap == NULL) /* "unix-none" */
		return SQLITE_CANTOPEN;
	return BASE(file, xShmMap, region, size, extend, ret);
}

static int on_shm_lock(sqlite3_file *file, int offset, int count, int flags)
{
	return BASE(file, xShmLock, offset, count, flags);
}

static void on_shm_barrier(sqlite3_file *file)
{
	BASE(file, xShmBarrier);
}

static int on_shm_unmap(sqlite3_file *file, int remove)
{
	return BASE(file, xShmUnmap, remove);
}

/* Version 3 would let SQLite map the file into memory, and read it past this layer. */
static const sqlite3_io_methods methods = {
	.iVersion = 2,
	.xClose = on_close,
	.xRead = on_read,
	.xWrite = on_write,
	.xTruncate = on_truncate,
	.xSync = on_sync,
	.xFileSize = on_file_size,
	.xLock = on_lock,
	.xUnlock = on_unlock,
	.xCheckReservedLock = on_check_reserved_lock,
	.xFileControl = on_file_control,
	.xSectorSize = on_sector_size,
	.xDeviceCharacteristics = on_device_characteristics,
	.xShmMap = on_shm_map,
	.xShmLock = on_shm_lock,
	.xShmBarrier = on_shm_barrier,
	.xShmUnmap = on_shm_unmap,
};

static int on_open(sqlite3_vfs *vfs, const char *path, sqlite3_file *file, int flags,
		   int *ret_flags)
{
	struct checked_vfs *v = container_of(vfs, struct checked_vfs, super);
	struct checked_file *f = file_of(file);
	const bool is_database = (flags & SQLITE_OPEN_MAIN_DB) != 0;
	const bool is_checked_log = (flags & SQLITE_OPEN_WAL) != 0 && v->has_checksums;
	int rc;

	if (!is_database && !is_checked_log)
		return v->base->xOpen(v->base, path, file, flags, ret_flags);
	*f = (struct checked_file){ .vfs = v, .is_log = !is_database };
	rc = v->base->xOpen(v->base, path, f->base, flags, ret_flags);
	if (f->base->pMethods != NULL) /* SQLite then closes the file, also after an error. */
		f->super.pMethods = &methods;
	if (rc != SQLITE_OK)
		return rc;
	ASSERT(f->base->pMethods != NULL);
	f->known = known_use(v->base, path);
	return is_database ? read_header(file) : SQLITE_OK;
}

struct checked_vfs *checked_vfs_new(sqlite3_vfs *base)
{
	struct checked_vfs *v = NEW(struct checked_vfs);

	snprintf(v->name, sizeof(v->name), "checked-%p", (void *)v);
	v->base = base;
	v->super = (sqlite3_vfs){
		.iVersion = 1,
		.szOsFile = (int)sizeof(struct checked_file) + base->szOsFile,
		.mxPathname = base->mxPathname,
		.zName = v->name,
		.pAppData = base->pAppData, /* All that the borrowed methods use of their VFS. */
		.xOpen = on_open,
		.xDelete = base->xDelete,
		.xAccess = base->xAccess,
		.xFullPathname = base->xFullPathname,
		.xRandomness = base->xRandomness,
		.xSleep = base->xSleep,
		.xCurrentTime = base->xCurrentTime,
		.xGetLastError = base->xGetLastError,
	};
	sqlite3_vfs_register(&v->super, 0);
	return v;
}

void checked_vfs_free(struct checked_vfs *v)
{
	if (v != NULL)
		sqlite3_vfs_unregister(&v->super);
	free(v);
}
