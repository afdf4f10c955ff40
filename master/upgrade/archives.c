/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see archives.h. A transfer continues at the end of SUM.part. If a power cut has damaged that
 * file, its checksum is wrong in the end, and the transfer begins again.
 */
#include "master/upgrade/archives.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/limits.h"
#include "base/os/directory.h"
#include "base/os/disk_space.h"
#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "master/rollout/store.h"
#include "net/tls/file_signature.h"

#define KEEP_S 3600

const char *archives_path(struct arena *a, const char *dir, ProtobufCBinaryData sha256)
{
	char name[2 * ARCHIVE_SHA256_BYTES + 1];

	hex_encode(sha256.data, min(sha256.len, (size_t)ARCHIVE_SHA256_BYTES), name);
	return arena_printf(a, "%s/archives/%s", dir, name);
}

static struct err *check_chunk(const Tripod__V1__Chunk *c)
{
	if (c->sha256.len != ARCHIVE_SHA256_BYTES || c->size == 0 ||
	    c->size > (size_t)LIMIT_UPGRADE_ARCHIVE_BYTES || c->offset > c->size ||
	    c->data.len > c->size - c->offset)
		return err_new(ERR_BAD_REQUEST,
			       "checksum, size or offset of the archive is invalid");
	return NULL;
}

struct err *archives_read(const char *dir, struct arena *a, Tripod__V1__Chunk *chunk, size_t max)
{
	scoped_fd fd = -1;
	ssize_t n;

	TRY(check_chunk(chunk));
	fd = open(archives_path(a, dir, chunk->sha256), O_RDONLY | O_CLOEXEC);
	chunk->data.data = arena_alloc(a, max);
	n = fd < 0 ? -1 : pread(fd, chunk->data.data, max, (off_t)chunk->offset);
	if (n <= 0)
		return err_new(ERR_UNAVAILABLE, "the master lacks the archive");
	chunk->data.len = (size_t)n;
	return NULL;
}

static struct err *check_space(int fd, const char *dir, uint64_t bytes)
{
	const uint64_t needed_mib = (bytes + ARCHIVE_RESERVE_BYTES) >> 20;
	struct disk_space disk;

	if (disk_space_read_fd(fd, &disk) && disk.available >> 20 < needed_mib)
		return err_new(ERR_NO_SPACE, "the archive needs %llu MiB of free space in %s",
			       (unsigned long long)needed_mib, dir);
	return NULL;
}

static struct err *publish_archive(const char *part, const char *path, const uint8_t *sha256)
{
	uint8_t actual[ARCHIVE_SHA256_BYTES];

	TRY(file_signature_hash(part, actual));
	if (memcmp(actual, sha256, sizeof(actual)) == 0)
		return file_publish(part, path);
	unlink(part);
	return err_new(ERR_UNAVAILABLE, "the archive has arrived with a wrong checksum");
}

struct err *archives_write(const char *dir, Tripod__V1__Chunk *chunk)
{
	const struct bytes data = BYTES(chunk->data.data, chunk->data.len);
	scoped_arena a = { 0 };
	const char *path = archives_path(&a, dir, chunk->sha256),
		   *part = arena_printf(&a, "%s.part", path);
	scoped_fd fd = -1;
	struct stat st;

	TRY(check_chunk(chunk));
	chunk->data.len = 0;
	if (utimensat(AT_FDCWD, path, NULL, 0) == 0) {
		chunk->offset = chunk->size;
		return NULL;
	}
	TRY(dir_make(arena_printf(&a, "%s/archives", dir), 0700));
	fd = open(part, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (fd < 0 || fstat(fd, &st) != 0)
		return err_errno(errno, "cannot open '%s'", part);
	if (chunk->offset == (uint64_t)st.st_size) {
		TRY(check_space(fd, dir, chunk->size - chunk->offset));
		TRY(fd_write(fd, data));
		st.st_size += (off_t)data.len;
	}
	/* For each chunk, since one large flush would hold up the Raft log. */
	if (fdatasync(fd) != 0)
		return err_errno(errno, "cannot sync '%s'", part);
	chunk->offset = (uint64_t)st.st_size;
	return chunk->offset < chunk->size ? NULL : publish_archive(part, path, chunk->sha256.data);
}

static bool is_needed(struct arena *a, const char *dir, struct store *store, const char *path)
{
	const struct rollout plan = rollout_read(store, a, SLOT_UPGRADE).plan;
	struct store_status st;

	store_status_get(store, &st);
	if (!st.ready)
		return true;
	if (!rollout_is_active(&plan) && plan.state != ROLLOUT_STOPPED)
		return false;
	for (size_t i = 0; i < plan.target->n_archive; i++) {
		if (strcmp(path, archives_path(a, dir, plan.target->archive[i]->sha256)) == 0)
			return true;
	}
	return false;
}

void archives_prune(const char *dir, struct store *store)
{
	scoped_arena a = { 0 };
	scoped_dir *files = opendir(arena_printf(&a, "%s/archives", dir));

	DIR_FOR(entry, files) {
		const char *path = arena_printf(&a, "%s/archives/%s", dir, entry->d_name);
		struct stat st;

		if (stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
		    llabs(system_wall_s() - st.st_mtime) > KEEP_S &&
		    !is_needed(&a, dir, store, path))
			unlink(path);
	}
}
