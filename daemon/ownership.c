/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see ownership.h. The group of the directory changes first and changes back last, so it marks
 * an incomplete change. Entries are inspected and changed through one descriptor, never through a link.
 *
 * A directory that cannot be given away leaves the master with the user root. So the user must not be
 * able to leave behind what check_entry refuses: take_entry removes it, or fails.
 */
#include "daemon/ownership.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/directory.h"

#define DEPTH_MAX     16
#define LOCK_WAIT_MS  3000
#define LOCK_PAUSE_MS 20
#define AGENT_MARK    "agent.format"
#define STORE_LOCK    "lock"
#define EXECUTABLE    (S_IXUSR | S_IXGRP | S_IXOTH)
#define SAME_ID       ((id_t)-1)

/* ---- accounts ---- */

/* Not getpwnam: a release archive cannot load the NSS modules of the machine. */
struct err *account_find(const char *name, struct account *ret)
{
	size_t digits = strspn(name, "0123456789");
	const struct passwd *entry = NULL;
	FILE *f;

	if (digits > 0 && digits < 10 && name[digits] == '\0') {
		ret->uid = ret->gid = (id_t)strtoul(name, NULL, 10);
		return NULL;
	}
	f = fopen("/etc/passwd", "re");
	if (f == NULL)
		return err_errno(errno, "cannot open /etc/passwd");
	while ((entry = fgetpwent(f)) != NULL && strcmp(entry->pw_name, name) != 0)
		;
	if (entry != NULL)
		*ret = (struct account){ entry->pw_uid, entry->pw_gid };
	fclose(f);
	if (entry == NULL)
		return err_new(ERR_NOT_FOUND, "/etc/passwd has no user '%s'", name);
	return ret->uid != 0 && ret->gid == 0
		       ? err_new(ERR_CONFLICT, "the user '%s' needs another group than root", name)
		       : NULL;
}

static bool is_given(const struct stat *st, struct account to)
{
	return to.uid != 0 && (st->st_uid == to.uid || (st->st_uid == 0 && st->st_gid == to.gid));
}

/* ---- entries ---- */

struct entry {
	int parent, fd;
	const char *name, *path;
	struct stat st;
};
typedef struct err *entry_visitor(const struct entry *entry, struct account user);

/* A directory comes before its entries. */
static struct err *visit_entries(int parent, const char *dir, int depth, entry_visitor *visit,
				 struct account user)
{
	scoped_fd listing = openat(parent, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	scoped_dir *d = listing < 0 ? NULL : fdopendir(listing);
	const struct dirent *found;
	struct err *e = NULL;

	if (d == NULL)
		return err_errno(errno, "cannot read '%s'", dir);
	listing = -1;
	if (depth > DEPTH_MAX)
		e = err_new(ERR_TOO_LARGE, "'%s' is more than %d directories deep", dir, DEPTH_MAX);
	while (e == NULL && (found = readdir(d)) != NULL) {
		scoped_free char *path = mem_printf("%s/%s", dir, found->d_name);
		scoped_fd fd = openat(parent, found->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
		struct entry entry = {
			.parent = parent, .fd = fd, .name = found->d_name, .path = path
		};

		if ((fd < 0 && errno == ENOENT) || strcmp(entry.name, ".") == 0 ||
		    strcmp(entry.name, "..") == 0)
			continue;
		e = fd < 0 || fstat(fd, &entry.st) != 0 ? err_errno(errno, "cannot open '%s'", path)
							: visit(&entry, user);
		if (e == NULL && S_ISDIR(entry.st.st_mode))
			e = visit_entries(fd, path, depth + 1, visit, user);
	}
	return e;
}

static struct err *set_owner(int fd, const char *path, uid_t uid, gid_t gid)
{
	return fchownat(fd, "", uid, gid, AT_EMPTY_PATH) == 0
		       ? NULL
		       : err_errno(errno, "cannot change the owner of '%s'", path);
}

static bool is_plain(const struct stat *st)
{
	return S_ISDIR(st->st_mode) || S_ISREG(st->st_mode) || S_ISSOCK(st->st_mode);
}

static bool is_hard_link(const struct stat *st)
{
	return S_ISREG(st->st_mode) && st->st_nlink > 1;
}

static bool is_program(const struct stat *st)
{
	return S_ISREG(st->st_mode) && (st->st_mode & EXECUTABLE) != 0;
}

static bool is_agent_mark(const struct entry *entry)
{
	return S_ISREG(entry->st.st_mode) && strcmp(entry->name, AGENT_MARK) == 0;
}

static struct err *check_entry(const struct entry *entry, struct account user)
{
	const struct stat *st = &entry->st;
	const char *what = !is_plain(st)                               ? "a link or special file"
			   : is_hard_link(st)                          ? "a hard link"
			   : is_program(st)                            ? "executable"
			   : is_agent_mark(entry)                      ? "a file of an agent"
			   : st->st_uid != 0 && st->st_uid != user.uid ? "owned by a third user"
								       : NULL;

	return what == NULL ? NULL
			    : err_new(ERR_CONFLICT, "'%s' in the data directory is %s", entry->path,
				      what);
}

static struct err *give_entry(const struct entry *entry, struct account to)
{
	struct stat st;

	TRY(check_entry(entry, to));
	TRY(set_owner(entry->fd, entry->path, to.uid, to.gid));
	/* Some network file systems report success and keep the owner of the mount. */
	return fstat(entry->fd, &st) == 0 && st.st_uid == to.uid
		       ? NULL
		       : err_new(ERR_CONFLICT, "the file system of '%s' does not store owners",
				 entry->path);
}

static struct err *take_entry(const struct entry *entry, struct account from)
{
	scoped_free char *opened = mem_printf("/proc/self/fd/%d", entry->fd);
	const struct stat *st = &entry->st;

	/* The user may have renamed or moved in a file of another owner. Its links are not ours to change. */
	if (st->st_uid != from.uid && (!is_plain(st) || is_hard_link(st)))
		return err_wrap(check_entry(entry, from),
				"remove what was added while the master ran");
	if (!is_plain(st) || is_agent_mark(entry))
		return unlinkat(entry->parent, entry->name, 0) == 0
			       ? NULL
			       : err_errno(errno, "cannot remove '%s'", entry->path);
	if (is_program(st) && chmod(opened, 0600) != 0)
		return err_errno(errno, "cannot set the mode of '%s'", entry->path);
	/* A file that could not be given away, as on a read-only mount, would refuse this too. */
	if (st->st_uid == 0 && st->st_gid != from.gid)
		return NULL;
	return set_owner(entry->fd, entry->path, 0, 0);
}

/* ---- the directory ---- */

struct err *ownership_lock(const char *dir, int *ret_fd)
{
	*ret_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*ret_fd < 0)
		return err_errno(errno, "cannot open '%s'", dir);
	/* NFS cannot lock a directory. The store has a lock of its own. */
	for (int ms = 0; flock(*ret_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	     ms += LOCK_PAUSE_MS) {
		if (ms >= LOCK_WAIT_MS)
			return err_new(ERR_CONFLICT,
				       "'%s' is in use by another process: stop the master", dir);
		poll(NULL, 0, LOCK_PAUSE_MS);
	}
	return NULL;
}

struct err *ownership_check_reachable(const char *dir, struct account by)
{
	struct stat st;
	bool reached;

	setfsgid(by.gid);
	setfsuid(by.uid);
	reached = stat(dir, &st) == 0;
	setfsuid(geteuid());
	setfsgid(getegid());
	return reached ? NULL
		       : err_new(ERR_FORBIDDEN,
				 "the user may not enter a directory above '%s' (chmod o+x)", dir);
}

struct err *ownership_check(int fd, const char *dir, struct account to)
{
	TRY(ownership_check_reachable(dir, to));
	return visit_entries(fd, dir, 0, check_entry, to);
}

struct err *ownership_give(int fd, const char *dir, struct account to)
{
	TRY(set_owner(fd, dir, SAME_ID, to.gid));
	TRY(visit_entries(fd, dir, 0, give_entry, to));
	return set_owner(fd, dir, to.uid, SAME_ID);
}

struct err *ownership_take_back(int fd, const char *dir, struct account from)
{
	struct stat st;

	if (fstat(fd, &st) != 0)
		return err_errno(errno, "cannot read '%s'", dir);
	if (!is_given(&st, from))
		return NULL;
	TRY(set_owner(fd, dir, 0, from.gid));
	if (fchmod(fd, 0700) != 0)
		return err_errno(errno, "cannot set the mode of '%s'", dir);
	TRY(visit_entries(fd, dir, 0, take_entry, from));
	return set_owner(fd, dir, 0, 0);
}

/* ---- for other processes of root ---- */

bool ownership_is_in_use(const char *dir)
{
	scoped_free char *path = mem_printf("%s/" STORE_LOCK, dir);
	scoped_fd fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };

	return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static bool find_holder(const char *dir, struct account *ret)
{
	const char *const names[] = { getenv(MASTER_USER_VARIABLE) ?: "", MASTER_USER_DEFAULT };
	struct stat st;

	if (geteuid() != 0 || stat(dir, &st) != 0 || (st.st_uid == 0 && st.st_gid == 0))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		scoped_err struct err *e = account_find(names[i], ret);

		if (e == NULL && is_given(&st, *ret))
			return true;
	}
	return false;
}

struct err *ownership_recover(const char *dir)
{
	struct account holder = { 0 };
	scoped_fd fd = -1;

	if (!find_holder(dir, &holder))
		return NULL;
	TRY(ownership_lock(dir, &fd));
	return ownership_take_back(fd, dir, holder);
}

struct err *ownership_check_outside(const char *path)
{
	scoped_arena a = { 0 };
	char *copy = arena_strdup(&a, path);
	struct account holder = { 0 };
	struct stat st;

	for (char *dir = copy; dir[strspn(dir, "/.")] != '\0'; dir = dirname(dir)) {
		if (find_holder(dir, &holder) && stat(dir, &st) == 0 && st.st_uid != 0)
			return err_new(ERR_CONFLICT,
				       "'%s' belongs to the master's user: choose another "
				       "directory, or restart the master, which then stays root",
				       dir);
	}
	return NULL;
}
