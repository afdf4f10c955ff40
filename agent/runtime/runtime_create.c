/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: creates a container under its own conmon.
 *
 * conmon (its man page; podman and CRI-O use the same protocol) runs the OCI runtime's `create`,
 * daemonizes, and reports one line of JSON on the pipe in _OCI_SYNCPIPE: {"data": PID}, or {"data":
 * -1, "message": "..."} if the runtime failed. It waits for a byte on _OCI_STARTPIPE before it
 * begins; we write that byte in advance.
 *
 *   wait for a free slot -> write config.json (job) -> run conmon
 *                        -> report received and initial process exited -> done
 *
 * PID and start time of both processes are saved in <bundle>/pids, so that a restarted agent
 * detects reused PIDs.
 *
 * A hanging runtime would block its slot, and soon no container could be created. So creation fails
 * after two minutes, and the removal of the container kills what is left.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/runtime/runtime_impl.h"
#include "agent/runtime/userns/stage.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"

#define SYNC_LINE_MAX (16 * 1024)
#define CREATE_MS     (120 * 1000) /* kubelet's runtimeRequestTimeout. */

struct create_run {
	struct list link; /* In the queue. */
	struct runtime_oci *r;
	struct runtime_container *c;
	struct loop_job job;
	struct loop_process process;
	struct loop_fd_watch sync;
	struct loop_timer limit;
	int sync_fd;
	struct buf line;
	char *ends; /* Directory for the exit code in the sandbox's tmpfs; NULL: there is none. */
	char *pid_file;                                /* NULL until conmon is started. */
	bool line_ended, process_ended, prepares_move; /* Three things that run side by side. */
	struct err *err;
};

static struct err *write_file(const char *bundle, const char *name, struct bytes text)
{
	scoped_free char *path = mem_printf("%s/%s", bundle, name);

	return file_write(path, text, 0600);
}

char *runtime_pid_path(const char *bundle, const char *name)
{
	scoped_free char *link = mem_printf("%s/" RUNTIME_ENDS, bundle);
	scoped_free char *ends = realpath(link, NULL);

	/* Beside the container's directory, which may be removed before an `exec` has ended. */
	return ends != NULL ? mem_printf("%s.%s", ends, name) : mem_printf("%s/%s", bundle, name);
}

static int read_pid(const char *path)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	char text[24] = "";

	if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
		return 0;
	return atoi(text);
}

bool runtime_pids_read(const char *bundle, struct runtime_pids *ret)
{
	char path[1024];
	unsigned long long pid_start, monitor_start;
	FILE *f;
	int got;

	snprintf(path, sizeof(path), "%s/pids", bundle);
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	got = fscanf(f, "%d %llu %d %llu", &ret->pid, &pid_start, &ret->monitor, &monitor_start);
	fclose(f);
	ret->pid_start = pid_start;
	ret->monitor_start = monitor_start;
	return got == 4;
}

static struct err *write_pids(struct create_run *run)
{
	const char *bundle = run->c->bundle;
	scoped_free char *monitor_file = mem_printf("%s/conmon.pid", bundle);
	const int pid = read_pid(run->pid_file), monitor = read_pid(monitor_file);
	char text[96];

	if (pid <= 0 || monitor <= 0)
		return err_new(ERR_INTERNAL, "conmon did not write its PID files");
	snprintf(text, sizeof(text), "%d", pid);
	TRY(write_file(bundle, "pidfile", BYTES_STR(text)));
	snprintf(text, sizeof(text), "%d %llu %d %llu\n", pid,
		 (unsigned long long)loop_process_start_time(pid), monitor,
		 (unsigned long long)loop_process_start_time(monitor));
	run->c->pid = pid;
	return write_file(bundle, "pids", BYTES_STR(text));
}

/* ---- Result ---- */

static struct err *parse_report(struct create_run *run)
{
	scoped_arena arena = { 0 };
	struct value line;
	struct err *e;
	int64_t pid;

	if (run->line.len == 0)
		return err_new(ERR_INTERNAL, "conmon ended without a report");
	e = json_parse(&arena, buf_bytes(&run->line), &line);
	if (e != NULL)
		return err_wrap(e, "cannot read the report of conmon");
	json_numbers(&line);
	pid = value_integer(value_get(&line, "data"));
	if (pid > 0)
		return NULL;
	return runtime_output_error("cannot create the container",
				    value_get_bytes(&line, "message"));
}

/*
 * conmon's pipes belong to the node's root, which the runtime cannot change from a user namespace, so
 * opening /dev/stdout would fail. Only those who may trace the process can reach them by a path.
 */
static void open_pipes_to_all(int pid)
{
	for (int fd = 0; fd <= STDERR_FILENO; fd++) {
		scoped_free char *path = mem_printf("/proc/%d/fd/%d", pid, fd);
		scoped_fd stream = open(path, O_PATH | O_CLOEXEC);
		scoped_free char *held = mem_printf("/proc/self/fd/%d", stream);
		struct statfs fs;

		if (stream >= 0 && fstatfs(stream, &fs) == 0 && fs.f_type == PIPEFS_MAGIC)
			chmod(held, 0666);
	}
}

static void start_next(struct runtime_oci *r);

static void report_creation(struct create_run *run)
{
	struct runtime_container *c = run->c;
	struct err *e = run->err;

	if (e == NULL)
		e = parse_report(run);
	if (e == NULL)
		e = write_pids(run);
	if (e == NULL && c->stage != NULL)
		open_pipes_to_all(c->pid);
	buf_deinit(&run->line);
	if (run->pid_file != NULL)
		unlink(run->pid_file);
	free(run->pid_file);
	free(run->ends);
	run->r->creating--;
	start_next(run->r);
	runtime_admit_sandboxes(run->r, 1);
	free(run);
	runtime_op_end(&c->op, e);
}

static void run_unmount_stage(struct loop_job *job)
{
	stage_unmount(container_of(job, struct create_run, job)->c->stage);
}

static void on_stage_unmounted(struct loop_job *job)
{
	report_creation(container_of(job, struct create_run, job));
}

static void finish_create(struct create_run *run)
{
	loop_timer_stop(&run->limit);
	if (run->c->stage != NULL)
		loop_job_submit(run->r->loop, &run->job, run_unmount_stage, on_stage_unmounted);
	else
		report_creation(run);
}

static void finish_if_done(struct create_run *run)
{
	if (run->line_ended && run->process_ended && !run->prepares_move)
		finish_create(run);
}

static void on_sync(struct loop_fd_watch *w)
{
	struct create_run *run = container_of(w, struct create_run, sync);
	ssize_t n = read(run->sync_fd, buf_reserve(&run->line, 4096), 4096);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0)
		run->line.len += (size_t)n;
	if (n > 0 && run->line.len < SYNC_LINE_MAX &&
	    memchr(run->line.data, '\n', run->line.len) == NULL)
		return;
	loop_unwatch_fd(&run->sync);
	close(run->sync_fd);
	run->line_ended = true;
	finish_if_done(run);
}

static void on_timeout(struct loop_timer *timer)
{
	struct create_run *run = container_of(timer, struct create_run, limit);

	if (run->err == NULL)
		run->err = err_new(ERR_TIMEOUT, "cannot create the container: the runtime did not "
						"end in time");
	if (!run->line_ended) {
		loop_unwatch_fd(&run->sync);
		close(run->sync_fd);
		run->line_ended = true;
	}
	if (run->process_ended)
		finish_if_done(run);
	else
		loop_process_kill(&run->process, SIGKILL); /* on_conmon_end follows. */
}

static void on_conmon_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct create_run *run = container_of(p, struct create_run, process);

	run->process_ended = true;
	if (end->exit_code != 0 && run->line.len == 0 && run->err == NULL) {
		/* It failed before it could report. */
		run->err = end->output.len > 0
				   ? runtime_output_error("conmon failed", end->output)
				   : err_new(ERR_INTERNAL, "conmon failed with exit code %d",
					     end->exit_code);
	}
	finish_if_done(run);
}

/* ---- Start ---- */

static struct err *start_conmon(struct create_run *run, int sync_fd, int start_fd)
{
	const struct runtime_container *c = run->c;
	struct runtime_oci *r = run->r;
	scoped_free char *log = mem_printf("k8s-file:%s", c->log_path);
	scoped_free char *root = mem_printf("--root=%s", r->root);
	scoped_free char *monitor = mem_printf("%s/conmon.pid", c->bundle);
	scoped_free char *path =
		mem_printf("PATH=%s", getenv("PATH") ?: "/usr/sbin:/usr/bin:/sbin:/bin");
	char program[PATH_MAX];
	const char *argv[40] = {
		r->conmon,
		"--api-version",
		"1",
		"-c",
		c->id,
		"-u",
		c->id,
		"-n",
		c->id,
		"-r",
		runtime_program_of(r, c->bundle, program),
		"-b",
		c->bundle,
		"-p",
		run->pid_file,
		"-P",
		monitor,
		"-l",
		log,
		"--exit-dir",
		c->bundle,
		/* conmon writes the exit code here first, and exits if that fails. */
		"--persist-dir",
		run->ends != NULL ? run->ends : c->bundle,
		"--full-attach",
		"--no-sync-log",
		"--runtime-arg",
		root,
	};
	const char *env[] = { path, "_OCI_SYNCPIPE=3", "_OCI_STARTPIPE=4", NULL };
	size_t n = 0;

	while (argv[n] != NULL)
		n++;
	if (c->stage != NULL) {
		/* Early runc 1.1 needs the mappings of a user namespace that it joins; later ones would
		 * warn of them in the container's log. Errors still go to stderr. */
		argv[n++] = "--runtime-arg";
		argv[n++] = "--log=/dev/null";
	}
	if (c->tty)
		argv[n++] = "-t";
	if (c->stdin_open) {
		argv[n++] = "-i";
		if (!c->stdin_once)
			argv[n++] = "--leave-stdin-open";
	}
	run->process = (struct loop_process){
		.argv = argv,
		.env = env,
		.dir = c->bundle,
		.fds = { -1, -1, -1 },
		.extra_fds = { sync_fd, start_fd },
		.done = on_conmon_end,
	};
	return loop_process_start(r->loop, &run->process);
}

static struct err *start_create(struct create_run *run)
{
	int sync[2], start[2];
	struct err *e;

	if (pipe2(sync, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot make a pipe");
	if (pipe2(start, O_CLOEXEC) != 0) {
		close(sync[0]);
		close(sync[1]);
		return err_errno(errno, "cannot make a pipe");
	}
	e = write(start[1], "x", 1) == 1 ? NULL : err_errno(errno, "cannot write to a pipe");
	close(start[1]);
	run->pid_file = runtime_pid_path(run->c->bundle, "create.pid");
	if (e == NULL)
		e = start_conmon(run, sync[1], start[0]);
	close(sync[1]);
	close(start[0]);
	if (e != NULL) {
		close(sync[0]);
		return e;
	}
	fcntl(sync[0], F_SETFL, O_NONBLOCK);
	run->sync_fd = sync[0];
	run->sync.on_readable = on_sync;
	e = loop_watch_fd(run->r->loop, &run->sync, sync[0]);
	if (e != NULL) {
		close(sync[0]);
		run->line_ended = true;
		run->err = e; /* Reported when conmon's initial process exits. */
	}
	loop_timer_start(&run->limit, CREATE_MS);
	return NULL;
}

void runtime_log_prepare(const char *path)
{
	scoped_fd fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0)
		fchmod(fd, 0640);
}

/* gVisor's kernel sees neither the pod's UTS namespace nor "rro". [fields: unchecked] */
static struct err *write_gvisor_config(const struct runtime_container *c)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	const struct value *mounts;
	struct value config;

	TRY(json_parse(&a, c->config, &config));
	mounts = value_get(&config, "mounts");
	VALUE_FOR(mount, mounts)
		if (value_list_has(value_get(mount, "options"), BYTES_STR("rro")))
			return err_new(ERR_UNIMPLEMENTED,
				       "gVisor does not support recursiveReadOnly");
	value_set_str(&a, &config, "hostname", c->sandbox->hostname);
	json_write(&text, &config);
	return write_file(c->bundle, "config.json", buf_bytes(&text));
}

static struct err *link_handler(const struct runtime_oci *r, const struct runtime_container *c)
{
	scoped_arena a = { 0 };
	const char *script = arena_printf(&a, "%s/handler-%s", r->root, c->sandbox->handler);
	const char *link = arena_printf(&a, "%s/handler", c->bundle);
	const char *target = c->sandbox->handler[0] != '\0' ? script : r->program;

	/* The script stays, since running containers of crun need it. */
	if (r->for_crun != NULL && runtime_handler_is_crun(r, c->sandbox->handler))
		target = r->for_crun;
	if (symlink(target, link) != 0 && errno != EEXIST)
		return err_errno(errno, "cannot make %s", link);
	return NULL;
}

static struct err *write_config(const struct runtime_oci *r, const struct runtime_container *c)
{
	scoped_free char *userns = NULL;
	scoped_buf staged = { 0 };

	if (runtime_handler_is_gvisor(r, c->sandbox->handler))
		return write_gvisor_config(c);
	if (c->stage == NULL)
		return write_file(c->bundle, "config.json", c->config);
	userns = mem_printf("%s/user", c->sandbox_dir);
	TRY(stage_mount(c->stage, userns, c->config, &staged));
	return write_file(c->bundle, "config.json", buf_bytes(&staged));
}

static void run_write_bundle(struct loop_job *job)
{
	struct create_run *run = container_of(job, struct create_run, job);

	const struct runtime_container *c = run->c;
	scoped_free char *link = mem_printf("%s/" RUNTIME_ENDS, c->bundle);

	runtime_log_prepare(c->log_path);
	run->err = link_handler(run->r, c) ?: write_config(run->r, c);
	if (run->err != NULL || c->sandbox_dir == NULL)
		return;
	run->ends = sandbox_end_dir(c->sandbox_dir, c->id);
	if (run->ends != NULL && symlink(run->ends, link) != 0 && errno != EEXIST)
		run->err = err_errno(errno, "cannot make %s", link);
}

static void run_prepare_move(struct loop_job *job)
{
	runtime_prepare_cgroup_move(&container_of(job, struct create_run, job)->r->cgroups);
}

static void on_move_prepared(struct loop_job *job)
{
	struct create_run *run = container_of(job, struct create_run, job);

	run->prepares_move = false;
	finish_if_done(run);
}

/* With cgroup v2, crun creates the process in its cgroup. Unknown runtimes may do that too. */
static bool moves_process(const struct create_run *run)
{
	const enum runtime_start_way way = runtime_choose_start(run->r, run->c);

	return way == RUNTIME_START_LIKE_RUNC ||
	       (way == RUNTIME_START_LIKE_CRUN && !run->r->cgroups.v2);
}

static void on_bundle_written(struct loop_job *job)
{
	struct create_run *run = container_of(job, struct create_run, job);

	if (run->err == NULL)
		run->err = start_create(run);
	else
		run->line_ended = true;
	if (run->err != NULL && run->process.run == NULL) {
		finish_create(run);
		return;
	}
	/* Concurrent creations do this for each other. */
	run->prepares_move = run->r->creating == 1 && moves_process(run);
	if (run->prepares_move)
		loop_job_submit(run->r->loop, &run->job, run_prepare_move, on_move_prepared);
}

static void start_next(struct runtime_oci *r)
{
	while (r->creating < r->creating_max && !list_empty(&r->creations)) {
		struct create_run *run =
			container_of(list_pop_front(&r->creations), struct create_run, link);

		r->creations_waiting--;
		r->creating++;
		loop_job_submit(r->loop, &run->job, run_write_bundle, on_bundle_written);
	}
}

void runtime_create(struct runtime *r, struct runtime_container *c)
{
	struct create_run *run = NEW(struct create_run);

	runtime_op_begin(&c->op, RUNTIME_CREATE_CONTAINER);
	run->r = runtime_oci_of(r);
	run->c = c;
	loop_timer_init(&run->limit, run->r->loop, on_timeout);
	run->r->creations_waiting++;
	list_push_back(&run->r->creations, &run->link);
	start_next(run->r);
}
