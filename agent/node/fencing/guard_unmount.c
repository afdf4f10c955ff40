/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the guard unmounts the volumes of a pod that has no process any more. Each pod gets a thread, since storage
 * may hang. Nothing is unmounted lazily: a volume that a process of the node holds can still be written.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/node/fencing/guard.h"
#include "base/os/mountinfo.h"

#define STACK_BYTES ((size_t)128 << 10)

struct job {
	const char *dir;
	struct guard_slot *slot;
	int index;
};

/* Without links, as the kernel names mounts; each with a NUL. */
struct paths {
	char *text;
	size_t len;
};

/* Does not look at the last part of the path, which may be on a server that hangs. */
static bool write_resolved(FILE *out, char *path)
{
	char parent[PATH_MAX], *slash = strrchr(path, '/');

	if (slash == NULL)
		return false;
	*slash = '\0';
	if (realpath(path, parent) == NULL)
		return errno == ENOENT;
	return fprintf(out, "%s/%s%c", parent, slash + 1, '\0') > 0;
}

static bool read_paths(const struct job *j, struct paths *ret)
{
	char name[PATH_MAX], *path = NULL;
	size_t cap = 0;
	FILE *in, *out;
	bool ok;

	snprintf(name, sizeof(name), "%s/" GUARD_PATHS_FILE, j->dir, j->index);
	in = fopen(name, "re");
	if (in == NULL)
		return false;
	out = open_memstream(&ret->text, &ret->len);
	ok = out != NULL;
	while (ok && getdelim(&path, &cap, '\0', in) > 0)
		ok = write_resolved(out, path);
	ok = ok && feof(in);
	free(path);
	fclose(in);
	return out != NULL && fclose(out) == 0 && ok;
}

static bool is_listed(const struct paths *p, const char *point)
{
	for (size_t at = 0; at < p->len;) {
		const size_t len = strlen(p->text + at);

		if (strncmp(point, p->text + at, len) == 0 &&
		    (point[len] == '\0' || point[len] == '/'))
			return true;
		at += len + 1;
	}
	return false;
}

/*
 * Only the last unmount of a file system waits for its writes. One that has failed is over too. The agent's own
 * disk does not move to another node, and all pods write to it.
 */
static void await_writes(const struct job *j, const char *point)
{
	int fd = open(point, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	char parent[PATH_MAX];
	struct stat own, st;

	if (fd < 0)
		return;
	snprintf(parent, sizeof(parent), "%s/..", j->dir);
	if (stat(parent, &own) != 0 || fstat(fd, &st) != 0 || st.st_dev != own.st_dev)
		(void)!syncfs(fd);
	close(fd);
}

/* A mount with another below it is left for the next pass of the guard. */
static bool unmount_listed(const struct job *j, const struct paths *p)
{
	FILE *mounts = fopen("/proc/self/mountinfo", "re");
	struct mountinfo m;
	char *line = NULL;
	size_t cap = 0;
	bool ok = true;

	if (mounts == NULL)
		return false;
	while (getline(&line, &cap, mounts) > 0) {
		if (!mountinfo_parse(line, &m) || !is_listed(p, m.point))
			continue;
		await_writes(j, m.point);
		ok &= umount2(m.point, UMOUNT_NOFOLLOW) == 0;
	}
	ok = ok && feof(mounts);
	free(line);
	fclose(mounts);
	return ok;
}

static void *run_job(void *data)
{
	const struct job *j = data;
	struct paths paths = { 0 };
	bool ok;

	pthread_setschedprio(pthread_self(), 1); /* Below the thread that feeds the watchdog. */
	ok = read_paths(j, &paths) && unmount_listed(j, &paths);
	free(paths.text);
	j->slot->volumes = ok ? GUARD_UNMOUNTED : GUARD_MOUNTED;
	return NULL;
}

void guard_unmount(const char *dir, struct guard_table *table, int slot)
{
	static struct job jobs[GUARD_SLOTS];
	struct guard_slot *s = &table->slots[slot];
	enum guard_volumes mounted = GUARD_MOUNTED;
	pthread_attr_t attributes;
	pthread_t thread;

	if (!atomic_compare_exchange_strong(&s->volumes, &mounted, GUARD_UNMOUNTING))
		return;
	jobs[slot] = (struct job){ dir, s, slot };
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	/* The agent may have given the slot to another pod since the caller has looked. */
	if ((s->deadline_ms & GUARD_FINAL) == 0 ||
	    pthread_create(&thread, &attributes, run_job, &jobs[slot]) != 0)
		s->volumes = GUARD_MOUNTED;
	pthread_attr_destroy(&attributes);
}
