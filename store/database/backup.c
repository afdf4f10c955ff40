/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: offline creation of a member from a backup or from another member's remains.
 *
 *   restore   backup ------checked copy------> state.db.new --+
 *   recover   state.db --copy--> replay/ + log --> state.db.new +-- new configuration --> state.db, meta
 *
 * The new member has a new Raft id. Members that still run with the old configuration do not know
 * it, nor does it know them, so that two histories of a cluster never mix.
 *
 * Crashes. A recovery changes nothing in the old directory before the new database is complete;
 * then it moves the old files to before-recovery, where they stay. Until the new database is in
 * place, both exist, and the next call continues. What an interrupted restore has left is removed by
 * the next one.
 */
#define LOG_COMPONENT "store"
#include "store/database/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/evp.h>
#include <urcu/urcu-memb.h>

#include "base/log.h"
#include "base/os/file.h"
#include "base/rand.h"
#include "store/database/database.h"
#include "store/raft/raft_conf.h"
#include "store/repair/repair.h"
#include "store/wal/wal.h"
#include "store/wal/wal_meta.h"

#define DIGEST_BYTES  32
#define COPY_BYTES    (256 * 1024)
#define PUBLISH_BYTES (1024 * 1024)
#define NEW_DB        "state.db.new"
#define REPLAY        "replay"
#define MERGED_DB     REPLAY "/merged.db"
#define ASIDE         "before-recovery"

/* ---- copies ---- */

/* Copies `len` bytes from the current position of `from`; with to < 0 it only reads them. */
static struct err *copy_bytes(int from, int64_t len, int to, uint8_t digest[DIGEST_BYTES])
{
	scoped_free uint8_t *piece = mem_alloc(COPY_BYTES);
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	struct err *e = NULL;

	ASSERT(md != NULL && EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1);
	while (e == NULL && len > 0) {
		ssize_t n = read(from, piece, (size_t)min(len, COPY_BYTES));

		if (n < 0)
			e = err_errno(errno, "cannot read");
		else if (n == 0)
			e = err_new(ERR_IO, "the file became shorter while it was read");
		else if (to >= 0)
			e = fd_write(to, BYTES(piece, (size_t)n));
		if (e == NULL) {
			EVP_DigestUpdate(md, piece, (size_t)n);
			len -= n;
		}
	}
	EVP_DigestFinal_ex(md, digest, NULL);
	EVP_MD_CTX_free(md);
	return e;
}

static struct err *open_sized(const char *path, int *ret_fd, int64_t *ret_size)
{
	struct stat st;

	*ret_fd = open(path, O_RDONLY | O_CLOEXEC);
	if (*ret_fd < 0 || fstat(*ret_fd, &st) != 0)
		return err_errno(errno, "cannot open '%s'", path);
	*ret_size = st.st_size;
	return NULL;
}

/* Creates a new file, replacing an old one. */
static struct err *create_file(const char *path, int *ret_fd)
{
	if (unlink(path) != 0 && errno != ENOENT)
		return err_errno(errno, "cannot replace '%s'", path);
	*ret_fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return *ret_fd >= 0 ? NULL : err_errno(errno, "cannot make '%s'", path);
}

/* Copies the database of a backup to `to` (-1: only reads it) and verifies its checksum. */
static struct err *read_backup(const char *file, int to)
{
	scoped_fd from = -1;
	uint8_t digest[DIGEST_BYTES], wanted[DIGEST_BYTES];
	int64_t size;

	TRY(open_sized(file, &from, &size));
	if (size <= DIGEST_BYTES)
		return err_new(ERR_CORRUPT, "'%s' is not a backup", file);
	TRY(err_wrap(copy_bytes(from, size - DIGEST_BYTES, to, digest), "%s", file));
	if (pread(from, wanted, DIGEST_BYTES, size - DIGEST_BYTES) != DIGEST_BYTES ||
	    memcmp(digest, wanted, DIGEST_BYTES) != 0)
		return err_new(ERR_CORRUPT, "'%s' is damaged or incomplete: its checksum is wrong",
			       file);
	return NULL;
}

struct err *backup_check(const char *file)
{
	TRY(read_backup(file, -1));
	return err_wrap(database_check_file(file), "%s", file);
}

struct err *backup_embed_key(const char *file, const char *pki)
{
	scoped_fd fd = open(file, O_RDWR | O_CLOEXEC);
	uint8_t digest[DIGEST_BYTES];
	struct stat st;

	if (fd < 0 || fstat(fd, &st) != 0 || ftruncate(fd, st.st_size - DIGEST_BYTES) != 0)
		return err_errno(errno, "cannot change '%s'", file);
	TRY(database_keys_embed(file, pki));
	if (fstat(fd, &st) != 0)
		return err_errno(errno, "cannot read '%s'", file);
	TRY(copy_bytes(fd, st.st_size, -1, digest));
	TRY(fd_write(fd, BYTES(digest, sizeof(digest))));
	return fsync(fd) == 0 ? NULL : err_errno(errno, "cannot sync '%s'", file);
}

/* Copies a file; does nothing if it is absent. */
static struct err *copy_file(const char *path, const char *to_path)
{
	scoped_fd from = -1, to = -1;
	uint8_t digest[DIGEST_BYTES];
	int64_t size = 0;

	TRY(create_file(to_path, &to));
	if (access(path, F_OK) != 0 && errno == ENOENT)
		return unlink(to_path) == 0 ? NULL
					    : err_errno(errno, "cannot remove '%s'", to_path);
	TRY(open_sized(path, &from, &size));
	return err_wrap(copy_bytes(from, size, to, digest), "%s", path);
}

/* ---- restore ---- */

bool backup_restore_is_unfinished(const char *dir)
{
	scoped_free char *new_state = mem_printf("%s/" NEW_DB, dir);
	scoped_free char *state = mem_printf("%s/state.db", dir);

	return access(new_state, F_OK) == 0 && access(state, F_OK) != 0;
}

/* Removes what an interrupted restore has left, except the database that shows the interruption. */
static struct err *make_empty(struct disk *disk, const char *dir)
{
	scoped_arena a = { 0 };
	const char **names;
	size_t n;

	TRY(disk->ops->list(disk, &a, &names, &n));
	for (size_t i = 0; i < n; i++) {
		bool of_restore = strcmp(names[i], "meta") == 0 ||
				  strncmp(names[i], NEW_DB, strlen(NEW_DB)) == 0;

		if (!store_owns_file(names[i]) || strcmp(names[i], NEW_DB) == 0)
			continue;
		if (of_restore && backup_restore_is_unfinished(dir))
			TRY(disk->ops->unlink(disk, names[i]));
		else
			return err_new(ERR_CONFLICT,
				       "'%s' holds a member's data; move the directory away first",
				       dir);
	}
	return NULL;
}

/* Turns the database at `path` into the state of a new cluster whose only member is `id`. */
static struct err *begin_cluster(const char *path, const struct backup_member *m, uint64_t id,
				 struct database_meta *ret)
{
	struct conf conf = { .count = 1 };
	struct blob *encoded;
	struct err *e;

	conf.members[0] = (struct conf_member){ .id = id, .role = CONF_VOTER };
	strcpy(conf.members[0].name, m->name);
	encoded = conf_encode(&conf);
	e = database_begin_cluster(path, encoded, ret);
	blob_unref(encoded);
	return e;
}

/* Installs that database, the file `from` in the directory. Nothing else of a member is there. */
static struct err *install_state(struct disk *disk, const struct backup_member *m, uint64_t id,
				 const struct database_meta *state, const char *from)
{
	struct wal_meta meta;
	struct err *e;

	TRY(wal_meta_open(disk, m->cluster, id, &meta));
	/* Like a member that joined: it starts with a state, not with the first entries. */
	meta.formed = WAL_FORMED;
	meta.term = state->applied_term;
	e = wal_meta_write(&meta);
	wal_meta_close(&meta);
	return e != NULL ? e : disk->ops->rename(disk, from, "state.db");
}

static struct err *refuse_witness(const char *dir)
{
	scoped_free char *mark = mem_printf("%s/" STORE_WITNESS_FILE, dir);

	return access(mark, F_OK) != 0
		       ? NULL
		       : err_new(ERR_CONFLICT, "'%s' is the data directory of a witness", dir);
}

static struct err *restore_member(struct disk *disk, const struct backup_member *m,
				  const char *file, struct database_meta *ret)
{
	scoped_free char *path = mem_printf("%s/" NEW_DB, m->dir);
	uint64_t id = rand_secure_u64() | 1;
	scoped_fd to = -1;
	struct err *e;

	TRY(refuse_witness(m->dir));
	TRY(make_empty(disk, m->dir));
	TRY(create_file(path, &to));
	e = read_backup(file, to);
	if (e == NULL)
		e = begin_cluster(path, m, id, ret);
	if (e == NULL)
		e = database_keys_check(path, m->vault);
	if (e == NULL && m->review != NULL)
		e = m->review(m->review_data, path);
	if (e == NULL)
		return install_state(disk, m, id, ret, NEW_DB);
	unlink(path);
	return e;
}

struct err *backup_restore(const struct backup_member *m, const char *file, int64_t *ret_revision)
{
	struct database_meta state = { 0 };
	struct disk *disk;
	struct err *e;

	TRY(dir_make(m->dir, 0700));
	TRY(disk_posix_open(m->dir, &disk));
	e = restore_member(disk, m, file, &state);
	disk->ops->free(disk);
	*ret_revision = state.revision;
	return e;
}

/* ---- recover: state and log of a stopped member ---- */

/* What the log is applied to, in the order in which it is tried. */
enum replay_base {
	BASE_REBUILT, /* STORE_REBUILT_FILE, which exists only while it is the newest state. */
	BASE_DATABASE,
	BASE_EMPTY,  /* Needs the log from its first entry on. */
	BASE_MERGED, /* The database, with rows of a backup in place of the damaged ones. */
	BASE_COUNT,
};

struct replay_state {
	enum replay_base base;
	struct vault *vault;
	struct loop *loop;
	struct state *state;
	struct wal *wal;
	struct log_end applied;
};

static void on_stopped(void *data)
{
	struct replay_state *r = data;

	loop_stop(r->loop);
}

/* Nothing has been changed yet. */
static void on_fatal(void *data, struct err *e)
{
	fatal(e);
}

static void on_written(void *data, uint64_t index)
{
}

static void on_database(void *data)
{
}

static void on_result(void *data, uint64_t sequence, const struct store_result *result)
{
}

static struct err *replay_entry(struct replay_state *r, uint64_t index, size_t *bytes)
{
	struct log_entry entry;
	struct err *e = NULL;

	TRY(wal_get(r->wal, index, &entry));
	*bytes += entry.data != NULL ? entry.data->len : 0;
	if (entry.kind == WAL_CHANGE)
		state_apply_configuration(r->state, index, entry.term, blob_bytes(entry.data));
	else
		e = state_apply(r->state, index, entry.term,
				entry.kind == WAL_COMMAND ? blob_bytes(entry.data)
							  : BYTES(NULL, 0));
	blob_unref(entry.data);
	return e;
}

static struct err *replay_log(struct replay_state *r)
{
	uint64_t applied = state_meta(r->state)->applied_index;
	enum wal_place place = wal_place(r->wal, applied, state_meta(r->state)->applied_term);
	size_t bytes = 0;

	if (place == WAL_GAP)
		return err_new(ERR_CORRUPT, "entries between the state and the log are missing");
	for (uint64_t i = applied + 1; place == WAL_GOES_ON && i <= wal_last(r->wal); i++) {
		TRY(err_wrap(replay_entry(r, i, &bytes), "entry %llu", (unsigned long long)i));
		if (bytes < PUBLISH_BYTES && i < wal_last(r->wal))
			continue;
		state_publish(r->state);
		bytes = 0;
	}
	return NULL;
}

static struct err *open_copy(struct replay_state *r, const char *dir)
{
	const struct state_config config = { .dir = dir,
					     .vault = r->vault,
					     .loop = r->loop,
					     .on_result = on_result,
					     .on_database = on_database,
					     .on_fatal = on_fatal,
					     .data = r };
	scoped_free char *path = mem_printf("%s/state.db", dir);
	struct err *e = state_open(&config, &r->state);

	if (e == NULL || e->code != ERR_CORRUPT)
		return e;
	log_warn("the database is damaged, trying to recover its objects without the history",
		 LOG_ERR(e));
	err_free(e);
	TRY(database_salvage(path));
	return state_open(&config, &r->state);
}

static struct err *open_and_replay_log(struct replay_state *r, struct disk *disk,
				       const struct wal_meta *meta)
{
	const struct wal_config config = { .disk = disk,
					   .loop = r->loop,
					   .raft_id = meta->raft_id,
					   .applied = state_meta(r->state)->applied_index,
					   .on_written = on_written,
					   .on_fatal = on_fatal,
					   .data = r };
	uint64_t segment;
	uint32_t offset;
	struct err *e;

	TRY(wal_open(&config, &r->wal));
	if (!meta->clean && wal_is_new(r->wal))
		log_warn("the log is missing, so the changes of up to 15 minutes may be lost: a "
			 "scheduled backup may be newer");
	else if (!meta->clean && wal_end_is_doubtful(r->wal))
		log_warn("the end of the log may be missing: a scheduled backup may be newer");
	if (r->base == BASE_EMPTY && wal_end_is_doubtful(r->wal))
		e = err_new(ERR_CORRUPT, "the log is incomplete");
	else
		e = replay_log(r);
	wal_close(r->wal, &segment, &offset);
	return e;
}

static struct err *replay_with(struct replay_state *r, struct disk *disk,
			       const struct wal_meta *meta, const char *dir)
{
	struct err *e;

	TRY(open_copy(r, dir));
	e = open_and_replay_log(r, disk, meta);
	r->applied = (struct log_end){ state_meta(r->state)->applied_term,
				       state_meta(r->state)->applied_index };
	state_stop(r->state, on_stopped, r);
	loop_run(r->loop);
	state_close(r->state);
	return e;
}

/* A new cluster needs neither term nor vote, and the log tells which member wrote it. */
static struct err *read_remaining_meta(struct disk *disk, const struct backup_member *m,
				       struct wal_meta *ret)
{
	uint64_t raft_id;
	struct err *e;

	TRY(wal_find_raft_id(disk, &raft_id));
	e = wal_meta_open(disk, m->cluster, 1, ret);
	if (e != NULL && e->code == ERR_CORRUPT) {
		log_warn("recovering without the metadata", LOG_ERR(e));
		err_free(e);
		*ret = (struct wal_meta){ .raft_id = raft_id, .formed = WAL_FORMED };
		return NULL;
	}
	TRY(e);
	wal_meta_close(ret);
	if (raft_id == 0) /* The log is lost, so the database is all that can be recovered. */
		ret->clean = false;
	return NULL;
}

/* Replaces the database in REPLAY. */
static struct err *copy_base(struct disk *disk, const char *dir, enum replay_base base)
{
	static const char *const suffixes[] = { "", "-wal" };
	const char *name = base == BASE_REBUILT ? STORE_REBUILT_FILE : "state.db";

	for (size_t i = 0; i < ARRAY_SIZE(suffixes); i++) {
		scoped_free char *from = mem_printf("%s/%s%s", dir, name, suffixes[i]);
		scoped_free char *copy = mem_printf(REPLAY "/state.db%s", suffixes[i]);
		scoped_free char *to = mem_printf("%s/%s", dir, copy);

		TRY(base == BASE_EMPTY ? disk->ops->unlink(disk, copy) : copy_file(from, to));
	}
	return NULL;
}

/* Replaces the damaged database in REPLAY. */
static struct err *merge_with_backups(struct disk *disk, const struct backup_member *m)
{
	scoped_free char *damaged = mem_printf("%s/" REPLAY "/state.db", m->dir);
	scoped_free char *merged = mem_printf("%s/" MERGED_DB, m->dir);
	scoped_err struct err *unread = NULL;

	for (size_t i = 0; i < m->backup_count; i++) {
		struct err *e;

		TRY(disk->ops->unlink(disk, MERGED_DB));
		e = database_merge(damaged, m->vault, &m->backups[i], merged);
		if (e == NULL) {
			TRY(copy_base(disk, m->dir, BASE_EMPTY));
			return disk->ops->rename(disk, MERGED_DB, REPLAY "/state.db");
		}
		if (e->code == ERR_NO_SPACE)
			return e;
		log_warn("cannot repair the database with this backup", LOG_ERR(e));
		if (e->code == ERR_IO)
			unread = err_keep_first(unread, e);
		else
			err_free(e);
	}
	/* That backup may have the rows, so the advice to restore older data would be wrong. */
	if (unread != NULL)
		return err_wrap(err_copy(unread),
				"cannot repair the database until this error is gone");
	return err_new(ERR_CORRUPT, "no backup has the damaged rows");
}

static struct err *replay_onto(enum replay_base base, struct disk *disk,
			       const struct backup_member *m, const struct wal_meta *meta,
			       struct log_end *ret_applied)
{
	scoped_free char *dir = mem_printf("%s/" REPLAY, m->dir);
	struct replay_state r = { .base = base, .vault = m->vault };
	struct err *e;

	TRY(dir_make(dir, 0700));
	TRY(copy_base(disk, m->dir, base));
	if (base == BASE_MERGED)
		TRY(merge_with_backups(disk, m));
	r.loop = loop_new("replay");
	urcu_memb_register_thread();
	e = replay_with(&r, disk, meta, dir);
	urcu_memb_unregister_thread();
	loop_free(r.loop);
	*ret_applied = r.applied;
	if (e == NULL && r.applied.index == 0)
		e = err_new(ERR_CORRUPT, "the database and the log are empty");
	return e;
}

/* Creates replay/state.db: a copy of the state with all entries of the log applied. */
static struct err *make_replayed_copy(struct disk *disk, const struct backup_member *m,
				      struct log_end *ret_applied)
{
	struct wal_meta meta;
	struct err *e = NULL;
	bool has_rebuilt;

	TRY(read_remaining_meta(disk, m, &meta));
	if (meta.formed == WAL_NEW)
		return err_new(ERR_NOT_FOUND, "'%s' has never belonged to a cluster", m->dir);
	TRY(disk_find_file(disk, STORE_REBUILT_FILE, false, &has_rebuilt));
	for (enum replay_base base = has_rebuilt ? BASE_REBUILT : BASE_DATABASE; base < BASE_COUNT;
	     base++) {
		struct err *next = replay_onto(base, disk, m, &meta, ret_applied);

		if (next == NULL || next->code != ERR_CORRUPT) {
			err_free(e);
			return next;
		}
		e = err_keep_first(e, next);
	}
	return err_wrap(e,
			"'%s' is too damaged to recover. If no other master has data, move it "
			"away, keep it, and use 'tripod backup restore', which loses all writes "
			"since the backup (an orderly stop brings that up to date)",
			m->dir);
}

/* The copy of a recovery that was declined must not keep its disk space. */
static struct err *confirm_copy(struct disk *disk, const struct backup_member *m,
				struct log_end applied)
{
	struct err *e = m->confirm != NULL
				? m->confirm(m->confirm_data, applied.term, applied.index)
				: NULL;

	if (e != NULL)
		err_free(copy_base(disk, m->dir, BASE_EMPTY));
	return e;
}

/* Does not overwrite files that an earlier call has already moved. */
static struct err *put_aside(struct disk *disk, const char *dir)
{
	scoped_arena a = { 0 };
	const char **names;
	size_t n;

	TRY(dir_make(arena_printf(&a, "%s/" ASIDE, dir), 0700));
	TRY(disk->ops->list(disk, &a, &names, &n));
	for (size_t i = 0; i < n; i++) {
		const char *to = arena_printf(&a, ASIDE "/%s", names[i]);

		if (!store_owns_file(names[i]))
			continue;
		if (access(arena_printf(&a, "%s/%s", dir, to), F_OK) == 0)
			TRY(disk->ops->unlink(disk, names[i]));
		else
			TRY(disk->ops->rename(disk, names[i], to));
	}
	return NULL;
}

bool backup_is_unfinished(const char *dir)
{
	scoped_free char *state = mem_printf("%s/" REPLAY "/state.db", dir);
	scoped_free char *aside = mem_printf("%s/" ASIDE, dir);

	return access(aside, F_OK) == 0 && access(state, F_OK) == 0;
}

static struct err *recover_member(struct disk *disk, const struct backup_member *m,
				  struct database_meta *ret)
{
	scoped_free char *path = mem_printf("%s/" REPLAY "/state.db", m->dir);
	scoped_free char *aside = mem_printf("%s/" ASIDE, m->dir);
	uint64_t id = rand_secure_u64() | 1;
	struct log_end applied = { 0 };

	TRY(refuse_witness(m->dir));
	if (access(aside, F_OK) != 0)
		TRY(make_replayed_copy(disk, m, &applied) ?: confirm_copy(disk, m, applied));
	else if (!backup_is_unfinished(m->dir))
		return err_new(ERR_CONFLICT,
			       "'%s' is there from an earlier recovery: move it away first", aside);
	TRY(begin_cluster(path, m, id, ret));
	if (ret->applied_index < applied.index)
		return err_new(ERR_NO_SPACE, "the disk has no space for a second state");
	TRY(put_aside(disk, m->dir));
	return install_state(disk, m, id, ret, REPLAY "/state.db");
}

struct err *backup_recover(const struct backup_member *m, int64_t *ret_revision)
{
	struct database_meta state = { 0 };
	struct disk *disk;
	struct err *e;

	TRY(disk_posix_open(m->dir, &disk));
	e = recover_member(disk, m, &state);
	disk->ops->free(disk);
	*ret_revision = state.revision;
	return e;
}
