/* SPDX-License-Identifier: Apache-2.0 */
/* io: see output.h. Drafts have fixed names, so the next one replaces what a crash has left. */
#include "master/backup/output.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/limits.h"
#include "base/os/disk_space.h"
#include "base/os/system_clock.h"

#define RESERVE_BYTES (INT64_C(256) * 1024 * 1024)
/* One large sync would delay those of the store's log. */
#define SYNC_BYTES (INT64_C(4) * 1024 * 1024)

int64_t backup_output_budget(const char *data_dir)
{
	scoped_free char *dir = mem_printf("%s/" BACKUP_DIRECTORY, data_dir);
	struct disk_space disk;

	if (!disk_space_read(dir, &disk) || disk.capacity == 0)
		return INT64_MAX;
	return (int64_t)(disk.capacity / 100) * LIMIT_BACKUP_DISK_PERCENT;
}

/* Leaves more than the store's own reserve, and room to install a snapshot (store/space.c). */
static struct err *check_space(const struct backup_output *o)
{
	scoped_free char *database = mem_printf("%s/state.db", o->data_dir);
	struct disk_space disk;
	struct stat st;
	int64_t reserve;

	if (!disk_space_read_fd(o->fd, &disk) || stat(database, &st) != 0)
		return err_errno(errno, "cannot get the free disk space");
	reserve = min(RESERVE_BYTES, (int64_t)(disk.capacity / 2)) + 2 * st.st_size;
	if (disk.available >= (uint64_t)reserve)
		return NULL;
	return err_new(ERR_NO_SPACE, "the disk is too full: %lld MiB stay free for the store",
		       (long long)(reserve >> 20));
}

static struct err *check_deadline(const struct backup_output *o)
{
	return system_monotonic_ms() < *o->deadline_ms ? NULL
						       : err_new(ERR_CANCELED, "the master stops");
}

static struct err *sync_draft(const struct backup_output *o)
{
	if (fdatasync(o->fd) != 0)
		return err_errno(errno, "cannot sync '%s'", o->draft);
	(void)posix_fadvise(o->fd, 0, 0, POSIX_FADV_DONTNEED); /* It is read back from the disk. */
	return NULL;
}

static struct err *write_piece(void *data, struct bytes piece)
{
	struct backup_output *o = data;
	int64_t before = o->file.bytes;

	TRY(check_space(o));
	TRY(err_wrap(fd_write(o->fd, piece), "'%s'", o->draft));
	o->file.bytes += (int64_t)piece.len;
	return o->file.bytes / SYNC_BYTES > before / SYNC_BYTES ? sync_draft(o) : NULL;
}

static struct err *begin_draft(struct backup_output *o)
{
	scoped_free char *top = mem_printf("%s/" BACKUP_DIRECTORY, o->data_dir);
	scoped_free char *dir = mem_printf("%s/%s", o->data_dir, o->directory);
	Tripod__Backup__Header header = TRIPOD__BACKUP__HEADER__INIT;
	struct backup_text name = backup_file_name(&o->file);

	TRY(dir_make(top, 0700));
	TRY(dir_make(dir, 0700));
	o->draft = mem_printf("%s/%s", dir, o->file.number == 0 ? ".draft-full" : ".draft");
	o->fd = open(o->draft, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (o->fd < 0)
		return err_errno(errno, "cannot create '%s'", o->draft);
	o->writer =
		record_writer_new(recovery_key_bytes(o->key), (struct byte_sink){ write_piece, o });
	header.name = name.text;
	header.applied_index = o->position->applied_index;
	header.applied_term = o->position->applied_term;
	o->unread++;
	return record_writer_add(o->writer, RECORD(HEADER, .header = &header));
}

struct err *backup_output_add(struct backup_output *o, const Tripod__Backup__Record *record)
{
	TRY(check_deadline(o));
	if (o->writer == NULL)
		TRY(begin_draft(o));
	o->unread++;
	return record_writer_add(o->writer, record);
}

static struct err *count_record(void *data, const Tripod__Backup__Record *record)
{
	struct backup_output *o = data;

	o->unread--;
	return check_deadline(o);
}

static struct err *publish_draft(struct backup_output *o)
{
	scoped_free char *dir = mem_printf("%s/%s", o->data_dir, o->directory);
	scoped_free char *path = mem_printf("%s/%s", dir, backup_file_name(&o->file).text);
	const struct backup_place draft = { .file = o->draft };
	struct err *e;

	TRY(record_writer_finish(o->writer));
	TRY(sync_draft(o));
	TRY(backup_place_read(&draft, &o->file, o->key, (struct record_sink){ count_record, o }));
	if (o->unread != 0)
		return err_new(ERR_CORRUPT, "'%s' lacks records", o->draft);
	e = file_publish(o->draft, path);
	if (e != NULL)
		unlink(path); /* The next file has the same number. */
	return e;
}

struct err *backup_output_end(struct backup_output *o, struct err *e)
{
	if (o->writer != NULL) {
		if (e == NULL)
			e = publish_draft(o);
		if (e != NULL)
			unlink(o->draft);
		record_writer_free(o->writer);
		close(o->fd);
	}
	free(o->draft);
	return e;
}
