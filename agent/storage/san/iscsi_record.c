/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: changes records of open-iscsi in place, as iscsiadm does.
 *
 *   send_targets/<address>,<port>/st_config
 *   nodes/<target>/<address>,<port>,<portal group>/<interface>
 *   nodes/<target>/<address>,<port>                             without a portal group
 *
 * If both databases have the record, one is left from an earlier version of open-iscsi: the newer
 * record is the one in use.
 */
#include "agent/storage/san/iscsi_record.h"
#include "base/os/directory.h"

#include <sys/stat.h>

#include "base/os/file.h"

#define RECORD_MAX 65536
#define PATHS_MAX  16 /* Portal groups of one portal. */

struct records {
	const char *paths[PATHS_MAX];
	size_t count;
	struct timespec changed; /* The newest one. */
};

static bool is_after(struct timespec a, struct timespec b)
{
	return a.tv_sec != b.tv_sec ? a.tv_sec > b.tv_sec : a.tv_nsec > b.tv_nsec;
}

/* Whether a name is the portal, with or without a portal group. */
static bool is_of_portal(const char *name, const char *portal)
{
	size_t len = strlen(portal);

	return strncmp(name, portal, len) == 0 && (name[len] == '\0' || name[len] == ',');
}

static void add_record(struct arena *a, struct records *all, const char *path,
		       const struct san_chap *chap)
{
	struct stat st;

	if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
		path = arena_printf(a, "%s/%s", path, chap->record);
	if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || all->count == PATHS_MAX)
		return;
	if (all->count == 0 || is_after(st.st_mtim, all->changed))
		all->changed = st.st_mtim;
	all->paths[all->count++] = path;
}

static struct records find_records(struct arena *a, const char *database,
				   const struct san_chap *chap)
{
	const char *directory = arena_printf(a, "%s/%s", database, chap->directory);
	struct records found = { 0 };
	scoped_dir *dir = opendir(directory);

	DIR_FOR(d, dir)
		if (is_of_portal(d->d_name, chap->portal))
			add_record(a, &found, arena_printf(a, "%s/%s", directory, d->d_name), chap);
	return found;
}

static struct err *change_record(const char *path, const struct san_chap *chap)
{
	scoped_buf old = { 0 }, text = { 0 };
	struct err *e;

	TRY(file_read(path, RECORD_MAX, &old));
	san_chap_write(&text, buf_bytes(&old), chap);
	e = file_write(path, buf_bytes(&text), 0600);
	explicit_bzero(text.data, text.len);
	return e;
}

struct err *iscsi_records_authenticate(const struct scsi_roots *r, const struct san_chap *chap)
{
	struct records used = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(r->databases); i++) {
		struct records found = { 0 };

		if (r->databases[i] != NULL)
			found = find_records(&a, r->databases[i], chap);
		if (found.count > 0 && (used.count == 0 || is_after(found.changed, used.changed)))
			used = found;
	}
	if (used.count == 0)
		return err_new(ERR_NOT_FOUND, "open-iscsi has no record %s/%s", chap->directory,
			       chap->portal);
	for (size_t i = 0; i < used.count; i++)
		TRY(change_record(used.paths[i], chap));
	return NULL;
}
