/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the names of backup files say: which series there are, which one restores a moment, and which
 * have expired. A series is a full backup of one master and the files of changes after it. Pure.
 */
#ifndef MASTER_BACKUP_CATALOG_H
#define MASTER_BACKUP_CATALOG_H

#include "base/mem.h"

/* The revision of this key identifies the lineage. `restore` and `configure --primary` write it. */
#define BACKUP_LINEAGE_KEY "/tripod/restored"
#define BACKUP_LATEST      INT64_MAX /* In place of a time. */
/* Follows the time in the value of that key if the original cluster may still run. */
#define BACKUP_COPY_NOTE " copy"

/* The lineage in the names of files. That of a copy begins with ffff. */
uint32_t backup_lineage_make(uint32_t hash, bool is_copy);
bool backup_lineage_is_copy(uint32_t lineage);

struct backup_file {
	uint64_t member;  /* Raft id. With start_ms it identifies the series. */
	int64_t start_ms; /* The moment of the full backup. */
	uint32_t lineage;
	uint32_t number;            /* 0: the full backup. */
	int64_t until_ms, revision; /* The state at the end of the file. */
	int64_t bytes;              /* Not part of the name. */
};
struct backup_text {
	char text[112];
};
struct backup_text backup_file_name(const struct backup_file *f);
struct backup_text backup_series_name(const struct backup_file *f); /* A prefix of that. */
struct backup_text backup_member_name(uint64_t member);             /* A prefix of both. */
struct backup_text backup_time_text(int64_t ms);                    /* RFC 3339. */
bool backup_file_parse(const char *name, struct backup_file *ret);
bool backup_is_same_series(const struct backup_file *a, const struct backup_file *b);

struct backup_series {
	const struct backup_file *files, *last; /* By number. */
	size_t count;
	size_t unbroken; /* Number of files before the first that is missing. */
	int64_t bytes;
	bool expired; /* Set by catalog_expire. */
};
/* It claims a later time than now, by more than clocks usually differ. */
bool backup_is_in_future(const struct backup_series *s, int64_t now_ms);

/* Zeroed = empty. */
struct catalog {
	struct backup_file *files;
	size_t file_count, file_cap;
	struct backup_series *series; /* After catalog_group: the oldest first. */
	size_t count, cap;
};
void catalog_deinit(struct catalog *c);
/* Ignores names of other files. TOO_LARGE beyond LIMIT_BACKUP_FILES. */
struct err *catalog_add(struct catalog *c, const char *name, int64_t bytes) MUST_CHECK;
void catalog_group(struct catalog *c); /* Once, after the last catalog_add. */
bool catalog_has(const struct catalog *c, const struct backup_file *f); /* With the same size. */
/* `c` has a file of this series that `s` lacks, as after a machine was reset to a snapshot of its disk. */
bool catalog_has_diverged(const struct catalog *c, const struct backup_series *s);

/*
 * The series for a moment, among those whose names begin with `prefix`. NOT_FOUND: none has that
 * moment. CONFLICT: several histories have it.
 */
struct err *catalog_choose(const struct catalog *c, const char *prefix, int64_t time_ms,
			   int64_t now_ms, const struct backup_series **ret) MUST_CHECK;

/* The first revision after a restore of this series. It grows with `now_ms`. */
int64_t backup_restored_revision(const struct backup_series *s, int64_t now_ms);

struct backup_retention {
	size_t keep;
	int64_t interval_ms;
	int64_t bytes_max;
	const struct backup_file *current; /* Its series never expires. */
};
/* For the series of one master; the rules are in docs/internals/store/backup.md. */
void catalog_expire(struct catalog *c, const struct backup_retention *r);
/* For the series of all masters: only those of other ids than `members`, which ends with 0.
 * `own` is the number of this master's series in its target. */
void catalog_expire_former(struct catalog *c, const struct backup_retention *r,
			   const uint64_t *members, size_t own);

#endif
