/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: decides which files restic need not read again. [fields: unchecked]
 *
 * restic skips a file whose times are those of the parent. But content can change without them: by a
 * write to a mapped page that is already dirty, within one tick of the clock, and in a crash, since data
 * and times reach the disk apart.
 */
#include <errno.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "workers/volume_task/source.h"

#define LINE_BYTES_MAX 64
#define TIME_STEP_S    1 /* Some file systems store only seconds. */
/* restic compares each file with each pattern. */
#define PATTERNS_BYTES_MAX ((size_t)256 << 10)

static struct bytes read_line(struct arena *a, const char *path)
{
	return bytes_trim(BYTES_STR(file_read_text(a, path, LINE_BYTES_MAX)), "\n");
}

/* After a crash of the file system, the machine has booted or the disk was attached again. */
const char *source_make_tag(const struct task_source *s)
{
	const struct bytes boot = read_line(s->a, "/proc/sys/kernel/random/boot_id");
	struct bytes disk;
	struct stat st;

	if (boot.len == 0 || fstat(s->volume.fd, &st) != 0)
		return NULL;
	disk = read_line(s->a, arena_printf(s->a, "/sys/dev/block/%u:%u/diskseq", major(st.st_dev),
					    minor(st.st_dev)));
	return arena_printf(s->a, "times=%.*s/%.*s", BYTES_ARGS(boot), BYTES_ARGS(disk));
}

const char *source_find_parent(const struct task_source *s, bool for_consistent)
{
	const char *id =
		value_get_cstr(s->a, s->request, for_consistent ? "consistentParent" : "parent");
	const struct value *tags = value_get(&s->restic.snapshots, id);

	if (tags == NULL)
		return NULL;
	if (for_consistent && (s->tag == NULL || !value_list_has(tags, BYTES_STR(s->tag))))
		return NULL;
	return id;
}

static struct err *walk_volume(FTS *walk, size_t dir_len, int64_t since_s, uint64_t deadline_ms,
			       struct buf *patterns)
{
	for (const FTSENT *f; (f = fts_read(walk)) != NULL;) {
		if (f->fts_info == FTS_ERR || f->fts_info == FTS_DNR || f->fts_info == FTS_NS)
			return err_errno(f->fts_errno, "cannot search the volume for changes");
		if (system_monotonic_ms() > deadline_ms)
			return err_new(ERR_TIMEOUT, "the search for changes took too long");
		if (f->fts_info == FTS_F && f->fts_statp->st_ctime >= since_s - TIME_STEP_S)
			restic_add_pattern(patterns, f->fts_path + dir_len + 1);
		if (patterns->len > PATTERNS_BYTES_MAX)
			return err_new(ERR_TOO_LARGE, "too many files have changed");
	}
	return errno != 0 ? err_errno(errno, "cannot search the volume for changes") : NULL;
}

struct err *source_list_changes(const struct task_volume *v, int64_t since_s, uint64_t deadline_ms,
				struct buf *ret)
{
	scoped_free char *root = mem_printf("%s/" TASK_VOLUME, v->dir);
	FTS *walk = fts_open((char *[]){ root, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
	struct err *e;

	if (walk == NULL)
		return err_errno(errno, "cannot search the volume for changes");
	e = walk_volume(walk, strlen(v->dir), since_s, deadline_ms, ret);
	fts_close(walk);
	return e;
}

/*
 * The first pass is right about the files whose times are older than its start. restic has no option to
 * read certain files again, so it first makes a parent that lacks the others. That reads no data.
 */
struct err *source_save_changes(struct task_source *s, uint64_t deadline_ms,
				struct restic_summary *ret)
{
	struct restic_pass pass = { .parent = s->saved.id, .deadline_ms = deadline_ms };
	scoped_err struct err *unknown = NULL;
	scoped_buf patterns = { 0 };

	if (!s->volume.is_device)
		unknown = source_list_changes(&s->volume, s->first_pass_s, deadline_ms, &patterns);
	if (unknown != NULL) {
		pass.parent = source_find_parent(s, true);
	} else if (patterns.len > 0) {
		struct restic_pass unchanged = pass;

		unchanged.exclude_file = arena_printf(s->a, "%s/changed", s->restic.task->dir);
		TRY(file_write(unchanged.exclude_file, buf_bytes(&patterns), 0600));
		TRY(restic_save(&s->restic, &s->volume, unchanged, ret));
		pass.parent = ret->id;
	}
	pass.tag = s->tag;
	return restic_save(&s->restic, &s->volume, pass, ret);
}
