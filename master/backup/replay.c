/* SPDX-License-Identifier: Apache-2.0 */
/* io: see replay.h. The file that has the moment is read to its end, so that it is authenticated. */
#include "master/backup/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "master/backup/files.h"

#define MARK_MS 1000
/* If marks are further apart than this, the master was cut off or stopped. */
#define MARK_MS_MAX      10000
#define OPEN_DIRECTORIES 16

struct player {
	struct replay *replay;
	enum { BEFORE_MOMENT, AFTER_MOMENT } state;
	struct database_rows *rows; /* NULL without a snapshot. */
	const char *group;          /* Of the files that follow. */
	int64_t revision;           /* Of the last row. */
	uint64_t applied_index, applied_term;
};

static struct err *take_mark(struct player *p, const Tripod__Backup__Mark *mark)
{
	int64_t time_ms = p->replay->time_ms;

	if (mark->since_ms < 0 || mark->time_ms < mark->since_ms ||
	    mark->time_ms > p->replay->series->last->until_ms)
		return err_new(ERR_CORRUPT, "it has a wrong time");
	if (mark->time_ms <= time_ms)
		return NULL;
	p->state = AFTER_MOMENT;
	if (time_ms - mark->since_ms <= MARK_MS || mark->time_ms - mark->since_ms <= MARK_MS_MAX)
		return NULL;
	return err_new(ERR_NOT_FOUND,
		       "its master does not know the times of changes from %s to %s: give one of "
		       "these times, or another master's series with --series",
		       backup_time_text(mark->since_ms).text, backup_time_text(mark->time_ms).text);
}

static struct err *take_row(struct player *p, const Tripod__Backup__Row *from)
{
	const struct database_row row = { .key = BYTES(from->key.data, from->key.len),
					  .value = BYTES(from->value.data, from->value.len),
					  .revision = from->revision,
					  .create_revision = from->create_revision,
					  .version = from->version,
					  .lease = from->lease,
					  .lease_ttl_s = from->lease_ttl_s };

	/* Here too, since a replay that only verifies has no database to refuse such a row. */
	if (row.key.len == 0 || row.revision < p->revision)
		return err_new(ERR_CORRUPT, "a row has no key or is out of order");
	p->revision = row.revision;
	p->replay->row_count++;
	if (p->replay->on_row != NULL)
		TRY(p->replay->on_row(p->replay->on_row_data, &row));
	return p->rows != NULL ? database_rows_put(p->rows, &row) : NULL;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	return remove(path);
}

static struct err *take_directory(struct player *p, const char *name)
{
	scoped_free char *path = NULL;

	p->group = NULL;
	for (size_t i = 0; i < BACKUP_GROUPS; i++) {
		if (strcmp(name, backup_group_names[i]) == 0)
			p->group = backup_group_names[i];
	}
	if (p->group == NULL)
		return err_new(ERR_CORRUPT, "it has a directory that this version does not know");
	if (p->replay->files == NULL)
		return NULL;
	path = mem_printf("%s/%s", p->replay->files, p->group);
	if (nftw(path, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS) != 0 &&
	    errno != ENOENT)
		return err_errno(errno, "cannot remove '%s'", path);
	return dir_make(path, 0700);
}

static bool may_be_secret(const char *path)
{
	return strcmp(path, "master.json") != 0 && strcmp(strrchr(path, '.') ?: "", ".crt") != 0;
}

static struct err *take_file(const struct player *p, const Tripod__Backup__File *file)
{
	scoped_arena a = { 0 };
	const char *path;

	/* Hidden files are not saved, so this also refuses "..". */
	if (p->group == NULL || strchr("./", file->path[0]) != NULL ||
	    strstr(file->path, "/.") != NULL)
		return err_new(ERR_CORRUPT, "it has a file with a wrong path");
	if (p->replay->files == NULL)
		return NULL;
	path = arena_printf(&a, "%s/%s/%s", p->replay->files, p->group, file->path);
	TRY(dir_make(dirname(arena_strdup(&a, path)), 0700));
	if (p->replay->omits_secrets && may_be_secret(file->path))
		return file_write(path, BYTES("", 0), 0600);
	return file_write(path, BYTES(file->content.data, file->content.len), 0600);
}

static struct err *take_record(void *data, const Tripod__Backup__Record *record)
{
	struct player *p = data;

	if (p->state == AFTER_MOMENT)
		return NULL;
	switch (record->body_case) {
	case TRIPOD__BACKUP__RECORD__BODY_HEADER:
		p->applied_index = record->header->applied_index;
		p->applied_term = record->header->applied_term;
		return NULL;
	case TRIPOD__BACKUP__RECORD__BODY_MARK:
		return take_mark(p, record->mark);
	case TRIPOD__BACKUP__RECORD__BODY_ROW:
		return take_row(p, record->row);
	case TRIPOD__BACKUP__RECORD__BODY_DIRECTORY:
		return take_directory(p, record->directory);
	case TRIPOD__BACKUP__RECORD__BODY_FILE:
		return take_file(p, record->file);
	default:
		return err_new(ERR_CORRUPT, "it has a record that this version does not know");
	}
}

static struct err *play_file(struct player *p, size_t number)
{
	const struct backup_series *s = p->replay->series;

	if (number < s->unbroken)
		return backup_place_read(p->replay->place, &s->files[number], p->replay->key,
					 (struct record_sink){ take_record, p });
	if (number == 0)
		return err_new(ERR_CORRUPT, "the full backup of the series %s is missing",
			       backup_series_name(s->files).text);
	return err_new(ERR_CORRUPT, "file %zu of the series %s is missing", number,
		       backup_series_name(s->files).text);
}

static struct err *play_series(struct player *p)
{
	struct replay *r = p->replay;

	for (size_t i = 0; i < r->series->count && (i == 0 || r->reached_ms < r->time_ms); i++) {
		struct err *e = play_file(p, i);

		if (e != NULL && i > 0 && (e->code == ERR_CORRUPT || e->code == ERR_UNAUTHORIZED))
			return err_wrap(
				e,
				"look for an intact series with 'tripod backup verify' and choose "
				"it with --series; this one is usable only up to --at %s",
				backup_time_text(r->reached_ms).text);
		TRY(e);
		r->reached_ms = min(r->series->files[i].until_ms, r->time_ms);
	}
	return NULL;
}

static struct err *begin_lineage(const struct player *p)
{
	const struct replay *r = p->replay;
	int64_t revision = backup_restored_revision(r->series, system_wall_ms());
	/* Any restore may be a rehearsal, beside which the original cluster still runs. */
	scoped_free char *note =
		mem_printf("%s" BACKUP_COPY_NOTE, backup_time_text(r->reached_ms).text);

	TRY(database_rows_put(p->rows, &(struct database_row){ .key = BYTES_STR(BACKUP_LINEAGE_KEY),
							       .value = BYTES_STR(note),
							       .revision = revision,
							       .create_revision = revision,
							       .version = 1 }));
	return database_rows_commit(p->rows, p->applied_index, p->applied_term);
}

static struct err *append_checksum(const char *dir)
{
	scoped_free char *path = mem_printf("%s/" REPLAY_SNAPSHOT, dir);
	scoped_fd fd = open(path, O_RDWR | O_APPEND | O_CLOEXEC);
	struct digest d;

	if (fd < 0)
		return err_errno(errno, "cannot open '%s'", path);
	TRY(digest_of_file(fd, &d));
	return fd_write(fd, BYTES(d.sha256, sizeof(d.sha256)));
}

struct err *replay_run(struct replay *r)
{
	struct player p = { .replay = r };
	struct err *e;

	if (r->store == NULL)
		return play_series(&p);
	TRY(database_rows_create(r->store, &p.rows));
	e = play_series(&p);
	if (e == NULL)
		e = begin_lineage(&p);
	database_rows_free(p.rows);
	return e != NULL ? e : append_checksum(r->store);
}
