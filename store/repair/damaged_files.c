/* SPDX-License-Identifier: Apache-2.0 */
/* io: notes damage in a data directory, and sets the store's files aside. Nothing is deleted. */
#include <stdio.h>

#include "store/repair/repair.h"
#include "store/wal/wal_meta.h"

#define REASON_BYTES 1024
#define REASON_NAME  "reason"

static bool begins_with(const char *name, const char *prefix)
{
	return bytes_has_prefix(BYTES_STR(name), BYTES_STR(prefix));
}

static bool has_data(const char *name)
{
	static const char *const names[] = { "meta",
					     "for-masters",
					     STORE_DOUBT_FILE,
					     STORE_LOST_FILE,
					     STORE_DISPUTE_FILE,
					     STORE_KEY_LIST_FILE,
					     STORE_RETIRED_FILE,
					     STORE_CONTESTED_FILE,
					     STORE_DIVERGED_FILE,
					     STORE_TERMS_FILE,
					     STORE_UNVERIFIED_FILE };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(name, names[i]) == 0)
			return true;
	}
	return begins_with(name, "wal-") || begins_with(name, "state.db");
}

bool store_owns_file(const char *name)
{
	return has_data(name) || begins_with(name, "spare-") ||
	       strcmp(name, STORE_DAMAGE_FILE) == 0;
}

static struct err *write_reason(struct disk *disk, const char *name, const char *reason)
{
	scoped_free char *line = mem_printf("%s\n", reason);
	struct disk_file *f;
	struct err *e;

	TRY(disk->ops->open(disk, name, true, &f));
	e = f->ops->write(f, 0, line, strlen(line)) ?: f->ops->sync(f);
	f->ops->close(f);
	return e;
}

struct err *damage_note(struct disk *disk, const char *reason)
{
	return write_reason(disk, STORE_DAMAGE_FILE, reason);
}

struct err *damage_check_note(struct disk *disk)
{
	char reason[REASON_BYTES] = "";
	struct disk_file *f;
	size_t len;
	bool found;

	TRY(disk_find_file(disk, STORE_DAMAGE_FILE, false, &found));
	if (!found)
		return NULL;
	TRY(disk->ops->open(disk, STORE_DAMAGE_FILE, false, &f));
	err_free(f->ops->read(f, 0, reason, sizeof(reason) - 1, &len));
	f->ops->close(f);
	reason[strcspn(reason, "\n")] = '\0';
	return err_new(ERR_CORRUPT, "%s", reason[0] != '\0' ? reason : "it is marked as damaged");
}

struct listing {
	const char **names;
	size_t count;
	uint32_t repairs;
	unsigned long last_number;
};

static struct err *list_files(struct disk *disk, struct arena *a, struct listing *ret)
{
	*ret = (struct listing){ 0 };
	TRY(disk->ops->list(disk, a, &ret->names, &ret->count));
	for (size_t i = 0; i < ret->count; i++) {
		unsigned long number;
		char *rest;

		if (!begins_with(ret->names[i], STORE_ASIDE_PREFIX))
			continue;
		number = strtoul(ret->names[i] + strlen(STORE_ASIDE_PREFIX), &rest, 10);
		ret->last_number = max(ret->last_number, number);
		ret->repairs += strcmp(rest, "." REASON_NAME) == 0;
	}
	return NULL;
}

struct err *damage_count_repairs(struct disk *disk, uint32_t *ret)
{
	scoped_arena a = { 0 };
	struct listing files;

	TRY(list_files(disk, &a, &files));
	*ret = files.repairs;
	return NULL;
}

/* With an empty directory instead, the member could form a new, empty cluster. */
static struct err *write_joining_meta(struct disk *disk, const char *cluster, uint64_t raft_id)
{
	struct wal_meta meta;
	struct err *e;

	TRY(wal_meta_open(disk, cluster, raft_id, &meta));
	meta.formed = WAL_JOINING;
	meta.clean = true;
	e = wal_meta_write(&meta);
	wal_meta_close(&meta);
	return e;
}

static struct err *begin_repair(struct disk *disk, struct arena *a, struct listing *ret_files,
				const char **ret_prefix)
{
	TRY(list_files(disk, a, ret_files));
	*ret_prefix = arena_printf(a, STORE_ASIDE_PREFIX "%lu.", ret_files->last_number + 1);
	if (ret_files->repairs < STORE_REPAIRS_MAX)
		return NULL;
	return err_new(ERR_PRECONDITION,
		       "this member was repaired %u times: replace its disk, or move the "
		       "files '" STORE_ASIDE_PREFIX "*' away for another repair",
		       ret_files->repairs);
}

struct err *damage_replace_database(struct disk *disk, const char *reason)
{
	scoped_arena a = { 0 };
	struct listing files;
	const char *prefix;

	TRY(begin_repair(disk, &a, &files, &prefix));
	TRY(write_reason(disk, arena_printf(&a, "%s" REASON_NAME, prefix), reason));
	for (size_t i = 0; i < files.count; i++) {
		const char *name = files.names[i];

		if (begins_with(name, "state.db") && strcmp(name, STORE_REBUILT_FILE) != 0)
			TRY(disk->ops->rename(disk, name, arena_printf(&a, "%s%s", prefix, name)));
	}
	return disk->ops->rename(disk, STORE_REBUILT_FILE, "state.db");
}

struct err *damage_set_aside(struct disk *disk, const char *cluster, uint64_t new_raft_id,
			     const char *reason)
{
	scoped_arena a = { 0 };
	struct listing files;
	const char *prefix;

	ASSERT(new_raft_id != 0);
	TRY(begin_repair(disk, &a, &files, &prefix));
	TRY(damage_note(disk, reason));
	for (size_t i = 0; i < files.count; i++) {
		if (has_data(files.names[i]))
			TRY(disk->ops->rename(disk, files.names[i],
					      arena_printf(&a, "%s%s", prefix, files.names[i])));
	}
	TRY(write_joining_meta(disk, cluster, new_raft_id));
	return disk->ops->rename(disk, STORE_DAMAGE_FILE,
				 arena_printf(&a, "%s" REASON_NAME, prefix));
}
