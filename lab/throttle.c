/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a process stops and continues all processes of a machine: those in its network namespace, and its containers.
 * It runs like a daemon of the cluster, and ends at SIGTERM or with the namespace.
 *
 * A quota of the cgroup's cpu controller would not do, since an idle daemon needs less than 2 % and would never wait.
 */
#include "lab/throttle.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/directory.h"
#include "base/os/file.h"
#include "base/os/processes.h"

#define RUNNING_MS       20
#define STOPPED_MS       980
#define END_MS           10000
#define CGROUP_BYTES_MAX 65536

static bool is_of_machine(int pid, const struct stat *netns, const char *cgroup)
{
	scoped_arena a = { 0 };
	struct stat own;

	if (stat(arena_printf(&a, "/proc/%d/ns/net", pid), &own) == 0 &&
	    own.st_ino == netns->st_ino && own.st_dev == netns->st_dev)
		return true;
	return strstr(file_read_text(&a, arena_printf(&a, "/proc/%d/cgroup", pid),
				     CGROUP_BYTES_MAX),
		      arena_printf(&a, ":%s/", cgroup)) != NULL;
}

/* None if the namespace is gone. */
static struct processes find_processes(const char *cgroup, const char *netns_name)
{
	scoped_free char *path = mem_printf("/run/netns/%s", netns_name);
	scoped_dir *proc = opendir("/proc");
	struct processes found = { 0 };
	struct stat netns;

	if (stat(path, &netns) != 0)
		return found;
	DIR_FOR(entry, proc) {
		int pid = atoi(entry->d_name);

		if (pid <= 1 || pid == getpid() || !is_of_machine(pid, &netns, cgroup))
			continue;
		ARRAY_RESIZE(found.pids, found.count + 1);
		found.pids[found.count++] = pid;
	}
	return found;
}

static void signal_all(const struct processes *p, int number)
{
	for (size_t i = 0; i < p->count; i++)
		kill(p->pids[i], number);
}

/* Returns false if one of the blocked signals has arrived. */
static bool sleep_unless_ended(const sigset_t *ending, long ms)
{
	return sigtimedwait(ending, NULL, &(struct timespec){ .tv_nsec = ms * 1000000 }) < 0;
}

int throttle_main(char **args)
{
	struct processes running = { 0 };
	bool goes_on = true;
	sigset_t ending;

	sigemptyset(&ending);
	sigaddset(&ending, SIGTERM);
	sigaddset(&ending, SIGINT);
	sigprocmask(SIG_BLOCK, &ending, NULL);
	while (goes_on && host_netns_exists(args[1])) {
		/* The known ones first: the search would add to their share of time. */
		signal_all(&running, SIGSTOP);
		free(running.pids);
		running = find_processes(args[0], args[1]);
		signal_all(&running, SIGSTOP);
		goes_on = sleep_unless_ended(&ending, STOPPED_MS);
		signal_all(&running, SIGCONT);
		goes_on = goes_on && sleep_unless_ended(&ending, RUNNING_MS);
	}
	free(running.pids);
	return 0;
}

static struct host_daemon describe_throttle(struct cluster *c, const struct topology_node *n)
{
	const char *const words[] = { c->program, THROTTLE_COMMAND, cluster_cgroup(c, n), n->netns,
				      NULL };

	return (struct host_daemon){
		.name = "the throttle",
		.pid_file = cluster_path(c, "run/%s.slow.pid", n->machine),
		.log_file = cluster_path(c, "log/%s.slow.log", n->machine),
		.argv = memcpy(arena_alloc(&c->arena, sizeof(words)), words, sizeof(words)),
	};
}

struct err *throttle_begin(struct cluster *c, const struct topology_node *n)
{
	const struct host_daemon throttle = describe_throttle(c, n);
	pid_t pid = host_daemon_pid(&throttle, NULL);

	return pid != 0 ? NULL : host_daemon_start(&throttle, &pid);
}

struct err *throttle_end(struct cluster *c, const struct topology_node *n)
{
	const struct host_daemon throttle = describe_throttle(c, n);
	struct processes stopped;

	if (access(throttle.pid_file, F_OK) != 0)
		return NULL;
	TRY(host_daemons_stop(&throttle, 1, END_MS));
	/* A throttle that was killed has left them so. */
	stopped = find_processes(cluster_cgroup(c, n), n->netns);
	signal_all(&stopped, SIGCONT);
	free(stopped.pids);
	return NULL;
}
