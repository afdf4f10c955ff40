/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the directory of a cluster that `up` created.
 */
#include "cli/lab_directory/cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os/directory.h"
#include "base/os/file.h"

static struct err *lock_dir(struct cluster *c, bool create)
{
	const char *path = cluster_path(c, "lock");

	c->lock_fd = open(path, O_RDWR | (create ? O_CREAT : 0) | O_CLOEXEC, 0600);
	if (c->lock_fd < 0 && !create && errno == ENOENT)
		return err_new(ERR_NOT_FOUND, "no cluster in '%s'", c->dir);
	if (c->lock_fd < 0)
		return err_errno(errno, "cannot open '%s'", path);
	if (flock(c->lock_fd, LOCK_EX | LOCK_NB) != 0)
		return err_new(ERR_CONFLICT,
			       "another 'tripod lab up', 'down', 'fault' or 'drill' is using '%s'",
			       c->dir);
	return NULL;
}

struct topology_size cluster_file_size(const struct cluster_file *file)
{
	struct topology_size size = { (size_t)file->masters, (size_t)file->agents,
				      (size_t)file->hollow,  TOPOLOGY_IPV4,
				      file->witness,         file->masters_run_pods };

	if (file->ip_family != NULL)
		(void)topology_family_parse(file->ip_family, &size.family);
	return size;
}

/*
 * Users prepare conf and images for a cluster, and a failed check of the machine may leave agent-1.
 * Anything else shows that the directory has another use.
 */
static struct err *note_earlier_files(struct cluster *c)
{
	const char *path = cluster_path(c, CLUSTER_EARLIER_FILES);
	scoped_dir *dir = opendir(c->dir);
	scoped_buf names = { 0 };
	bool is_shared = false;

	if (dir == NULL)
		return err_errno(errno, "cannot read '%s'", c->dir);
	buf_add_str(&names, "/");
	DIR_FOR(d, dir) {
		const char *name = arena_printf(&c->arena, "/%s/", d->d_name);

		buf_add_str(&names, name + 1);
		is_shared |= strstr("/./../lock/conf/images/agent-1/", name) == NULL;
	}
	return is_shared ? file_replace_durably(path, buf_bytes(&names), 0600) : NULL;
}

static struct err *open_locked(struct cluster *c, const char *dir, bool create)
{
	char real[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", real, sizeof(real) - 1);
	struct err *e;

	if (n < 0)
		return err_errno(errno, "cannot find this program");
	real[n] = '\0';
	c->program = arena_strdup(&c->arena, real);
	if (create)
		TRY(dir_make(dir, 0755));
	if (realpath(dir, real) == NULL)
		return err_errno(errno, "no cluster in '%s'", dir);
	c->dir = arena_strdup(&c->arena, real);
	TRY(lock_dir(c, create));
	e = cluster_file_load(cluster_path(c, "cluster.json"), &c->file);
	if (e != NULL && (e->code != ERR_NOT_FOUND || !create))
		return err_wrap(e, "cannot use the cluster in '%s'", c->dir);
	c->built = e == NULL;
	err_free(e);
	if (!c->built)
		return note_earlier_files(c);
	topology_fill(&c->topology, c->dir, (unsigned)c->file.network, cluster_file_size(&c->file));
	return NULL;
}

struct err *cluster_open(struct cluster *c, const char *dir, bool create)
{
	struct err *e;

	*c = (struct cluster){ .lock_fd = -1 };
	arena_init(&c->arena, 0);
	e = open_locked(c, dir, create);
	if (e != NULL)
		cluster_close(c);
	return e;
}

void cluster_close(struct cluster *c)
{
	if (c->lock_fd >= 0)
		close(c->lock_fd);
	if (c->built)
		arena_deinit(&c->file.arena);
	arena_deinit(&c->arena);
}

const char *cluster_cgroup(struct cluster *c, const struct topology_node *n)
{
	return arena_printf(&c->arena, "/%s/%s", c->topology.tag, n->machine);
}

struct host_daemon cluster_daemon(struct cluster *c, const struct topology_node *n,
				  const char *notify)
{
	const char **argv = arena_zalloc(&c->arena, 6 * sizeof(*argv));
	size_t i = 0;

	argv[i++] = c->program;
	argv[i++] = n->master ? "master" : "agent";
	if (n->master)
		argv[i++] = "--restart";
	argv[i++] = "--config";
	argv[i++] = cluster_path(c, "conf/%s.json", n->name); /* Last: host_daemon_pid. */
	return (struct host_daemon){
		.name = n->machine,
		.netns = n->netns,
		.pid_file = cluster_path(c, "run/%s.pid", n->name),
		.log_file = cluster_path(c, "log/%s.log", n->name),
		.argv = argv,
		.notify = notify,
	};
}
