/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: implements runtime.h with an OCI runtime (runc or crun) and conmon.
 *
 * The command line is used instead of containerd since it needs no daemon, only 2 MB of conmon for
 * each container, and containers that do not depend on the agent. Each operation is one short
 * process or one job.
 *
 * Errors contain the runtime's own message (runtime_output_error).
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define LOG_COMPONENT "runtime"
#include "agent/runtime/choice.h"
#include "agent/runtime/runtime_adapter.h"
#include "agent/runtime/runtime_impl.h"
#include "base/os/directory.h"
#include "base/log.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define AGENT_UNIT      "tripod-agent.service"
#define ABORT_WAIT_MS   1000
#define ABORT_PROCESSES 16
#define ABORT_ROUNDS    3

/* ---- Output of runtimes ---- */

/* The text of the last msg="..." (runc's log format), otherwise the last line. */
static struct bytes last_message(struct bytes output)
{
	const char *text = (const char *)output.data, *end = text + output.len;
	const char *line = text, *found = NULL;

	while (end > text && isspace((unsigned char)end[-1]))
		end--;
	for (const char *p = text; p < end; p++)
		if (*p == '\n')
			line = p + 1;
	for (const char *p = line; p + 5 < end; p++)
		if (memcmp(p, "msg=\"", 5) == 0)
			found = p + 5;
	if (found == NULL)
		return BYTES(line, (size_t)(end - line));
	if (end > found && end[-1] == '"')
		end--;
	return BYTES(found, (size_t)(end - found));
}

struct err *runtime_output_error(const char *what, struct bytes output)
{
	struct bytes message;
	scoped_buf plain = { 0 };
	scoped_free char *text = NULL;

	if (output.len == 0)
		return err_new(ERR_INTERNAL, "%s", what);
	message = last_message(output);
	for (size_t i = 0; i < message.len; i++) {
		if (message.data[i] == '\\' && i + 1 < message.len &&
		    (message.data[i + 1] == '"' || message.data[i + 1] == '\\'))
			i++;
		buf_add_byte(&plain, message.data[i]);
	}
	text = mem_text(buf_bytes(&plain));
	return err_because(runtime_start_cause(text), err_new(ERR_INTERNAL, "%s: %s", what, text));
}

/* ---- Commands of the runtime ---- */

struct verb_run {
	struct loop_process process;
	struct runtime_container *c;
	const char *what;
};

static void on_command_exit(struct loop_process *p, const struct loop_process_end *end)
{
	struct verb_run *run = container_of(p, struct verb_run, process);
	struct runtime_container *c = run->c;
	struct err *e = NULL;

	if (end->timed_out)
		e = err_new(ERR_TIMEOUT, "%s: the runtime timed out", run->what);
	else if (end->exit_code != 0)
		e = runtime_output_error(run->what, end->output);
	free(run);
	runtime_op_end(&c->op, e);
}

/* Returns an error if the process could not be started; done is not called then. */
static struct err *run_command(struct runtime_oci *r, struct runtime_container *c, const char *what,
			       const char *verb, const char *option)
{
	struct verb_run *run = NEW(struct verb_run);
	char program[PATH_MAX];
	const char *argv[] = { runtime_path_to_run(r, runtime_program_of(r, c->bundle, program)),
			       "--root",
			       r->root,
			       verb,
			       option != NULL ? option : c->id,
			       option != NULL ? c->id : NULL,
			       NULL };
	struct err *e;

	run->c = c;
	run->what = what;
	run->process = (struct loop_process){
		.argv = argv,
		.fds = { -1, -1, -1 },
		.extra_fds = { -1, -1 },
		.timeout_ms = RUNTIME_TIMEOUT_MS,
		.done = on_command_exit,
	};
	e = loop_process_start(r->loop, &run->process);
	if (e != NULL)
		free(run);
	return e;
}

/* Calls done later with a result that is known already. */
struct late_run {
	struct loop_timer timer;
	struct runtime_op *op;
	struct err *err;
};

static void on_done_timer(struct loop_timer *timer)
{
	struct late_run *run = container_of(timer, struct late_run, timer);
	struct runtime_op *op = run->op;
	struct err *e = run->err;

	free(run);
	runtime_op_end(op, e);
}

static void call_done_later(struct runtime_oci *r, struct runtime_op *op, struct err *e)
{
	struct late_run *run = NEW(struct late_run);

	run->op = op;
	run->err = e;
	loop_timer_init(&run->timer, r->loop, on_done_timer);
	loop_timer_start(&run->timer, 0);
}

static void oci_start(struct runtime *base, struct runtime_container *c)
{
	struct runtime_oci *r = runtime_oci_of(base);
	const enum runtime_start_way way = runtime_choose_start(r, c);
	struct err *e;

	runtime_op_begin(&c->op, RUNTIME_START_CONTAINER);
	if (way == RUNTIME_START_LIKE_CRUN) {
		call_done_later(
			r, &c->op,
			err_wrap(runtime_start_crun(r, c->id), "cannot start the container"));
		return;
	}
	if (way == RUNTIME_START_LIKE_RUNC && runtime_start_runc(r, c))
		return;
	e = run_command(r, c, "cannot start the container", "start", NULL);
	if (e != NULL)
		call_done_later(r, &c->op, e);
}

static void delete_container(struct runtime_oci *r, struct runtime_container *c)
{
	char path[1024];
	struct err *e = NULL;

	snprintf(path, sizeof(path), "%s/%s", r->root, c->id);
	if (access(path, F_OK) == 0 || runtime_runs_gvisor(r, c->bundle))
		e = run_command(r, c, "cannot delete the container", "delete", "--force");
	else
		call_done_later(r, &c->op, NULL);
	if (e != NULL)
		call_done_later(r, &c->op, e);
}

/*
 * Ends an unfinished creation: the agent was killed, but conmon and the runtime continue. They are
 * found by the container id in their arguments.
 */
struct abort_run {
	struct loop_job job;
	struct runtime_oci *r;
	struct runtime_container *c;
};

static bool has_id_in_args(int pid, const char *id)
{
	char path[40], text[4096];
	scoped_fd fd = -1;
	ssize_t n;

	snprintf(path, sizeof(path), "/proc/%d/cmdline", pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	n = read(fd, text, sizeof(text));
	return n > 0 && memmem(text, (size_t)n, id, strlen(id)) != NULL;
}

/* Returns the number of pidfds. */
static size_t open_processes(const char *id, int fds[ABORT_PROCESSES])
{
	scoped_dir *proc = opendir("/proc");
	struct dirent *entry;
	size_t count = 0;

	while (proc != NULL && count < ABORT_PROCESSES && (entry = readdir(proc)) != NULL) {
		int pid = atoi(entry->d_name), fd;

		if (pid <= 1 || pid == getpid() || !has_id_in_args(pid, id))
			continue;
		fd = pidfd_open(pid, 0);
		/* The PID may have been reused before the pidfd was opened. */
		if (fd >= 0 && has_id_in_args(pid, id))
			fds[count++] = fd;
		else if (fd >= 0)
			close(fd);
	}
	return count;
}

/*
 * All are found before one is killed: the runtime dies with conmon, and shows no arguments while its
 * last thread may still write the state. Further rounds find children that were forked meanwhile.
 */
static void run_abort(struct loop_job *job)
{
	struct abort_run *run = container_of(job, struct abort_run, job);

	for (int round = 0; round < ABORT_ROUNDS; round++) {
		int fds[ABORT_PROCESSES];
		const size_t count = open_processes(run->c->id, fds);

		if (count == 0)
			return;
		for (size_t i = 0; i < count; i++) {
			struct pollfd end = { .fd = fds[i], .events = POLLIN };

			if (pidfd_send_signal(fds[i], SIGKILL, NULL, 0) == 0)
				poll(&end, 1, ABORT_WAIT_MS);
			close(fds[i]);
		}
	}
}

static void on_aborted(struct loop_job *job)
{
	struct abort_run *run = container_of(job, struct abort_run, job);
	struct runtime_oci *r = run->r;
	struct runtime_container *c = run->c;

	free(run);
	delete_container(r, c);
}

/* Removes the container's directory in the sandbox's tmpfs; the link to it is removed with the
 * bundle. */
static void remove_exit_dir(const struct runtime_container *c)
{
	static const char *const files[] = { "exit", "oom" };
	char directory[1024];

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		scoped_free char *path = mem_printf("%s/" RUNTIME_ENDS "/%s", c->bundle, files[i]);

		unlink(path);
	}
	{
		scoped_free char *link = mem_printf("%s/" RUNTIME_ENDS, c->bundle);
		ssize_t n = readlink(link, directory, sizeof(directory) - 1);

		if (n > 0) {
			directory[n] = '\0';
			rmdir(directory);
		}
	}
}

static void oci_remove(struct runtime *base, struct runtime_container *c)
{
	struct runtime_oci *r = runtime_oci_of(base);
	struct runtime_pids pids;
	struct abort_run *run;

	runtime_op_begin(&c->op, RUNTIME_REMOVE_CONTAINER);
	remove_exit_dir(c);
	if (runtime_pids_read(c->bundle, &pids)) {
		delete_container(r, c);
		return;
	}
	run = NEW(struct abort_run);
	run->r = r;
	run->c = c;
	loop_job_submit(r->loop, &run->job, run_abort, on_aborted);
}

/* ---- Sandboxes (jobs) ---- */

struct sandbox_run {
	struct list link;
	struct loop_job job;
	struct runtime_oci *r;
	struct runtime_sandbox *s;
	bool drop;
	struct err *err;
};

static void run_sandbox_job(struct loop_job *job)
{
	struct sandbox_run *run = container_of(job, struct sandbox_run, job);

	run->err = run->drop ? sandbox_drop(run->s) : sandbox_make(run->s, run->r);
}

static void on_sandbox_done(struct loop_job *job)
{
	struct sandbox_run *run = container_of(job, struct sandbox_run, job);
	struct runtime_sandbox *s = run->s;
	struct err *e = run->err;

	run->r->sandbox_jobs--;
	runtime_admit_sandboxes(run->r, 0);
	free(run);
	runtime_op_end(&s->op, e);
}

static void start_sandbox_job(struct sandbox_run *run)
{
	run->r->sandbox_jobs++;
	loop_job_submit(run->r->loop, &run->job, run_sandbox_job, on_sandbox_done);
}

void runtime_admit_sandboxes(struct runtime_oci *r, size_t least)
{
	for (size_t n = 0; !list_empty(&r->sandboxes); n++) {
		if (n >= least && r->creations_waiting + r->sandbox_jobs >= r->creating_max)
			return;
		start_sandbox_job(
			container_of(list_pop_front(&r->sandboxes), struct sandbox_run, link));
	}
}

static void submit_sandbox_job(struct runtime *r, struct runtime_sandbox *s, bool drop)
{
	struct sandbox_run *run = NEW(struct sandbox_run);

	run->r = runtime_oci_of(r);
	run->s = s;
	run->drop = drop;
	runtime_op_begin(&s->op, drop ? RUNTIME_REMOVE_SANDBOX : RUNTIME_RUN_SANDBOX);
	if (drop || sandbox_is_there(s)) {
		start_sandbox_job(run);
		return;
	}
	list_push_back(&run->r->sandboxes, &run->link);
	runtime_admit_sandboxes(run->r, 0);
}

static void oci_sandbox_create(struct runtime *r, struct runtime_sandbox *s)
{
	struct err *e =
		s->handler[0] != '\0' ? runtime_handler_prepare(runtime_oci_of(r), s) : NULL;

	if (e == NULL) {
		submit_sandbox_job(r, s, false);
		return;
	}
	runtime_op_begin(&s->op, RUNTIME_RUN_SANDBOX);
	call_done_later(runtime_oci_of(r), &s->op, e);
}

static void oci_sandbox_remove(struct runtime *r, struct runtime_sandbox *s)
{
	submit_sandbox_job(r, s, true);
}

static bool oci_sandbox_exists(struct runtime *r, const struct runtime_sandbox *s)
{
	return sandbox_is_there(s);
}

/* ---- cgroups ---- */

static struct err *oci_stats(struct runtime *r, const char *cgroup, struct runtime_stats *ret)
{
	return cgroup_stats(&runtime_oci_of(r)->cgroups, cgroup, ret);
}

static size_t oci_disks(struct runtime *r, const char *cgroup, struct runtime_disk *ret, size_t max)
{
	return cgroup_disks(&runtime_oci_of(r)->cgroups, cgroup, ret, max);
}

static struct err *oci_cgroup_set_share(struct runtime *r, const char *cgroup, uint64_t cpu_shares,
					const int64_t *memory_bytes)
{
	return cgroup_set_share(&runtime_oci_of(r)->cgroups, cgroup, cpu_shares, memory_bytes);
}

static struct err *oci_cgroup_protect(struct runtime *r, const char *cgroup,
				      const struct memory_qos *qos)
{
	return cgroup_protect(&runtime_oci_of(r)->cgroups, cgroup, qos);
}

static struct err *oci_cgroup_set(struct runtime *r, const char *cgroup,
				  const struct runtime_limits *limits)
{
	const struct cgroup_layout *l = &runtime_oci_of(r)->cgroups;
	bool exists = cgroup_exists(l, cgroup);
	uint64_t begin_us = runtime_cgroup_begin();
	struct err *e = cgroup_set(l, cgroup, limits);

	runtime_cgroup_end(exists ? RUNTIME_UPDATE_CGROUP : RUNTIME_CREATE_CGROUP, begin_us);
	return e;
}

static struct err *oci_cgroup_remove(struct runtime *r, const char *cgroup)
{
	uint64_t begin_us = runtime_cgroup_begin();
	struct err *e = cgroup_remove(&runtime_oci_of(r)->cgroups, cgroup);

	runtime_cgroup_end(RUNTIME_DESTROY_CGROUP, begin_us);
	return e;
}

static struct err *oci_leave_unit(struct runtime *r, const char *cgroup)
{
	return runtime_leave_unit(&runtime_oci_of(r)->cgroups, cgroup);
}

/* In the unified hierarchy, whose line is the last one; NULL without it. */
static const char *read_own_cgroup(struct arena *a, const struct cgroup_layout *l)
{
	const char *line = strstr(file_read_text(a, "/proc/self/cgroup", 8192), "0::/");

	return line != NULL && l->unified[0] != '\0' ? line + strlen("0::") : NULL;
}

void runtime_prepare_cgroup_move(const struct cgroup_layout *l)
{
	scoped_arena a = { 0 };
	const char *own = read_own_cgroup(&a, l);
	scoped_fd fd = -1;

	if (own != NULL)
		fd = open(arena_printf(&a, "%s%s/cgroup.procs", l->unified, own),
			  O_WRONLY | O_CLOEXEC);
	if (fd >= 0)
		dprintf(fd, "%d", getpid());
}

struct err *runtime_leave_unit(const struct cgroup_layout *l, const char *cgroup)
{
	scoped_arena a = { 0 };
	const char *own = read_own_cgroup(&a, l);

	/* Any other cgroup may have processes that are not ours. */
	if (own == NULL || strcmp(strrchr(own, '/'), "/" AGENT_UNIT) != 0)
		return NULL;
	TRY(cgroup_set(l, cgroup, &(struct runtime_limits){ 0 }));
	TRY(dir_make(arena_printf(&a, "%s%s", l->unified, cgroup),
		     0755)); /* With hybrid cgroups. */
	return cgroup_move_others(l, own, cgroup);
}

/* ---- Sockets and control pipe of conmon ---- */

static struct err *oci_attach(struct runtime *r, const struct runtime_container *c, int *ret_fd)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	/* A bundle's path can be too long for a socket address; /proc/self/fd/N is not. */
	scoped_fd dir = open(c->bundle, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int fd;

	if (dir < 0)
		return err_errno(errno, "cannot open %s", c->bundle);
	snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/attach", dir);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return err_errno(errno, "cannot make a socket");
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0) {
		struct err *e = err_errno(errno, "cannot attach to container %s", c->id);

		close(fd);
		return e;
	}
	*ret_fd = fd;
	return NULL;
}

/* Writes to conmon's control pipe: "1 ROWS COLUMNS" sets the terminal size, "2 0 0" reopens the
 * log. */
static struct err *write_control(const struct runtime_container *c, const char *line)
{
	char path[1024];
	scoped_fd fd = -1;

	snprintf(path, sizeof(path), "%s/ctl", c->bundle);
	fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return err_errno(errno, "cannot reach the monitor of container %s", c->id);
	if (write(fd, line, strlen(line)) < 0)
		return err_errno(errno, "cannot write to the monitor of container %s", c->id);
	return NULL;
}

static struct err *oci_resize(struct runtime *r, const struct runtime_container *c, int rows,
			      int columns)
{
	char line[48];

	snprintf(line, sizeof(line), "1 %d %d\n", rows, columns);
	return write_control(c, line);
}

static struct err *oci_log_reopen(struct runtime *r, const struct runtime_container *c,
				  const char *renamed)
{
	/* conmon opens this file and renames it to the log. */
	scoped_free char *next = mem_printf("%s.tmp", c->log_path);
	struct err *e;

	runtime_log_prepare(next);
	e = write_control(c, "2 0 0\n");
	if (e != NULL)
		unlink(next);
	if (e != NULL && renamed != NULL)
		rename(renamed, c->log_path);
	return e;
}

/* ---- Open and close ---- */

static void oci_exec_cancel(struct runtime *r, struct runtime_exec *e)
{
	loop_process_kill(&e->process, SIGKILL);
}

static void oci_free(struct runtime *base)
{
	struct runtime_oci *r = runtime_oci_of(base);

	read_only_program_deinit(&r->read_only);
	free(r->program);
	free(r->wrapped);
	free(r->for_crun);
	free(r->conmon);
	free(r->root);
	free(r->pause);
	free(r->version);
	free(r);
}

static const struct runtime_ops oci_ops = {
	.sandbox_create = oci_sandbox_create,
	.sandbox_remove = oci_sandbox_remove,
	.sandbox_exists = oci_sandbox_exists,
	.create = runtime_create,
	.start = oci_start,
	.remove = oci_remove,
	.signal = runtime_signal,
	.status = runtime_status,
	.find_pods = runtime_find_pods,
	.find_latest = runtime_find_latest,
	.each_cgroup = runtime_each_cgroup,
	.watch = runtime_watch_start,
	.unwatch = runtime_watch_stop,
	.exec = runtime_exec_start,
	.exec_cancel = oci_exec_cancel,
	.stats = oci_stats,
	.disks = oci_disks,
	.cgroup_set = oci_cgroup_set,
	.cgroup_set_share = oci_cgroup_set_share,
	.cgroup_protect = oci_cgroup_protect,
	.cgroup_remove = oci_cgroup_remove,
	.leave_unit = oci_leave_unit,
	.attach = oci_attach,
	.resize = oci_resize,
	.log_reopen = oci_log_reopen,
	.free = oci_free,
};

/* *ret is owned by the caller. */
static struct err *find_program(const char *name, char **ret)
{
	*ret = program_find(name);
	return *ret != NULL ? NULL
			    : err_new(ERR_NOT_FOUND, "the program %s is not installed", name);
}

/* Converts "runc version 1.1.5+ds1" to "runc://1.1.5". */
static struct err *read_version(const char *program, char **ret)
{
	const char *const argv[] = { program, "--version", NULL };
	char name[32] = "", version[64] = "";
	scoped_buf text = { 0 };
	int got = 0, status = 0;

	TRY(program_run((struct program){ argv, .streams = PROGRAM_VISIBLE, .timeout_ms = 60000 },
			&text, &status));
	buf_add_byte(&text, 0);
	/* Wrappers such as NVIDIA's print lines of their own first. */
	for (char *lines = (char *)text.data; lines != NULL && got != 2;)
		got = sscanf(strsep(&lines, "\n"), "%31s version %63[0-9.]", name, version);
	if (status != 0 || got != 2)
		return err_new(ERR_UNIMPLEMENTED,
			       "%s --version fails or prints no line \"NAME version NUMBER\"",
			       program);
	*ret = mem_printf("%s://%s", name, version);
	return NULL;
}

static struct err *prepare_crun(struct runtime_oci *r)
{
	/* Under other names crun behaves differently. SELinux does not change the domain of a program on a
	 * detached mount. */
	if (strcmp(basename(r->program), "crun") == 0 &&
	    access("/sys/fs/selinux/enforce", F_OK) != 0)
		r->crun = r->program;
	if (!runtime_has_hybrid_cgroups(r))
		return NULL;
	r->wrapped = r->program;
	r->program = mem_printf("%s/crun-without-unified", r->root);
	return runtime_write_script(r, r->program, "crun", r->wrapped);
}

static struct err *open_runtime(struct runtime_oci *r, const struct runtime_oci_config *config)
{
	const char *program = config->program;

	if (crun_yields_on_machine())
		TRY(find_program("runc", &r->for_crun));
	if (r->for_crun != NULL && strcmp(program, "crun") == 0) {
		log_info("using runc, since this machine has no crun without known ways out of a "
			 "container");
		program = r->for_crun;
	}
	TRY(find_program(program, &r->program));
	TRY(find_program(config->conmon, &r->conmon));
	TRY(read_version(r->program, &r->version));
	TRY(cgroup_layout_read(&r->cgroups));
	if (mkdir(r->root, 0700) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot make %s", r->root);
	if (config->pause != NULL && access(config->pause, X_OK) == 0)
		r->pause = mem_strdup(config->pause);
	if (strncmp(r->version, "crun:", 5) == 0)
		TRY(prepare_crun(r));
	r->base.version = r->version;
	r->always_pause = config->always_pause && r->pause != NULL;
	r->handlers = config->handlers;
	runtime_handlers_find(r);
	return NULL;
}

struct err *runtime_oci_new(struct loop *loop, const struct runtime_oci_config *config,
			    struct runtime **ret)
{
	struct runtime_oci *r = NEW(struct runtime_oci);
	struct err *e;

	r->base.ops = &oci_ops;
	r->loop = loop;
	list_init(&r->creations);
	list_init(&r->sandboxes);
	r->creating_max = (size_t)max(2 * sysconf(_SC_NPROCESSORS_ONLN), 4);
	r->root = mem_strdup(config->root);
	e = open_runtime(r, config);
	if (e != NULL) {
		oci_free(&r->base);
		return err_wrap(e, "no container runtime");
	}
	*ret = &r->base;
	return NULL;
}
