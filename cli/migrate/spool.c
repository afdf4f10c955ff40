/* SPDX-License-Identifier: Apache-2.0 */
/* io: an index of keys over values in a file. */
#include "cli/migrate/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/limits.h"

#define KEY_BYTES_MAX 4096

struct err *fd_read_at(int fd, uint64_t at, void *out, size_t len)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = pread(fd, (char *)out + done, len - done, (off_t)(at + done));

		if (n < 0)
			return err_errno(errno, "cannot read");
		if (n == 0)
			return err_new(ERR_CORRUPT, "the file is truncated");
		done += (size_t)n;
	}
	return NULL;
}

struct err *buf_read_at(struct buf *out, int fd, uint64_t at, size_t len)
{
	buf_reset(out);
	TRY(fd_read_at(fd, at, buf_reserve(out, len), len));
	out->len = len;
	return NULL;
}

struct err *fd_write_at(int fd, uint64_t at, struct bytes content)
{
	if (lseek(fd, (off_t)at, SEEK_SET) < 0)
		return err_errno(errno, "cannot write");
	return fd_write(fd, content);
}

struct err *spool_create(struct spool *s, const char *dir)
{
	scoped_free char *path = mem_printf("%s/import.XXXXXX", dir);

	s->dir = dir;
	s->fd = mkostemp(path, O_CLOEXEC);
	if (s->fd < 0 || unlink(path) != 0)
		return err_errno(errno, "cannot create a temporary file in '%s'", dir);
	return NULL;
}

void spool_remove(struct spool *s, struct bytes key)
{
	free(map_remove(&s->entries, key));
}

struct err *spool_note(struct spool *s, struct bytes key, uint64_t at, size_t len)
{
	struct spool_entry *entry;

	if (key.len > KEY_BYTES_MAX || memchr(key.data, '\0', key.len) != NULL)
		return err_new(ERR_CORRUPT, "a key has a NUL or more than %d bytes", KEY_BYTES_MAX);
	spool_remove(s, key);
	if (s->entries.count >= (size_t)LIMIT_IMPORT_OBJECTS)
		return err_new(ERR_TOO_LARGE, "the source has more than %lld objects",
			       (long long)LIMIT_IMPORT_OBJECTS);
	entry = mem_zalloc(sizeof(*entry) + key.len + 1);
	entry->at = at;
	entry->len = (uint32_t)len;
	memcpy(entry->key, key.data, key.len);
	map_set(&s->entries, BYTES(entry->key, key.len), entry);
	return NULL;
}

struct err *spool_append(struct spool *s, struct bytes key, struct bytes value)
{
	TRY(err_wrap(fd_write_at(s->fd, s->end, value), "the temporary file in '%s'", s->dir));
	TRY(spool_note(s, key, s->end, value.len));
	s->end += value.len;
	return NULL;
}

void spool_rewind(struct spool *s, uint64_t end)
{
	struct bytes key;
	void *entry;

	for (size_t pos = 0; map_next(&s->entries, &pos, &key, &entry);) {
		if (((struct spool_entry *)entry)->at >= end)
			spool_remove(s, key);
	}
	s->end = end;
}

static int compare_entries(const void *a, const void *b)
{
	return strcmp((*(const struct spool_entry *const *)a)->key,
		      (*(const struct spool_entry *const *)b)->key);
}

const struct spool_entry **spool_sorted(const struct spool *s)
{
	const struct spool_entry **sorted = mem_alloc(s->entries.count * sizeof(void *));
	void *entry;

	for (size_t pos = 0, n = 0; map_next(&s->entries, &pos, NULL, &entry);)
		sorted[n++] = entry;
	qsort(sorted, s->entries.count, sizeof(void *), compare_entries);
	return sorted;
}

void spool_deinit(struct spool *s)
{
	spool_rewind(s, 0);
	map_deinit(&s->entries);
	fd_cleanup(&s->fd);
}
