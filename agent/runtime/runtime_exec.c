/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: runs a command in a running container with the OCI runtime's `exec`, which returns the
 * command's exit code.
 *
 * Killing `exec` would leave the command running in the container. So its PID is written to a file,
 * and after a timeout that process is killed. If the file is missing, the command was not started
 * and the exit code is the runtime's own.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/runtime/runtime_impl.h"
#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "base/os/program.h"

#define OPTIONS_MAX      14 /* Arguments of the shell and the runtime, and the final NULL. */
#define CONFIG_BYTES_MAX ((size_t)64 << 20)

/*
 * Unlike runc, crun ignores oomScoreAdj for `exec`, and the command would inherit the agent's protection from the
 * OOM killer. So a shell sets the score before the runtime starts. Only lowering it can be refused.
 */
static const char with_oom_score[] =
	"echo \"$0\" 2>/dev/null >/proc/self/oom_score_adj; exec \"$@\"";

struct exec_run {
	struct loop_process process;
	struct runtime_exec *e;
	int process_fd; /* The file for --process. */
	char *pid_file;
};

static void kill_command(const struct exec_run *run)
{
	FILE *f = fopen(run->pid_file, "re");
	int pid = 0;

	if (f == NULL)
		return;
	if (fscanf(f, "%d", &pid) == 1 && pid > 1)
		kill(pid, SIGKILL);
	fclose(f);
}

static void on_exec_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct exec_run *run = container_of(p, struct exec_run, process);
	struct runtime_exec *e = run->e;
	struct loop_process_end reported = *end;
	struct err *why = NULL;

	if ((end->timed_out || end->signal != 0) && !e->leave_command)
		kill_command(run);
	e->refused = end->exit_code != 0 && !end->timed_out && end->signal == 0 &&
		     access(run->pid_file, F_OK) != 0;
	if (e->refused) {
		why = runtime_output_error("failed to exec in container", end->output);
		reported.output = BYTES_STR(why->message);
	}
	unlink(run->pid_file);
	free(run->pid_file);
	close(run->process_fd);
	e->process.run = NULL;
	free(run);
	e->process.done(&e->process, &reported);
	err_free(why);
}

/*
 * Describes the command with all settings of the container's process, in a memory file. Given only a
 * command line, crun would run it as root and without no_new_privs. [fields: unchecked]
 */
static struct err *write_process(const struct runtime_exec *e, int fd, int *ret_oom_score)
{
	scoped_arena a = { 0 };
	scoped_buf config = { 0 }, text = { 0 };
	struct value spec, *process, *args, score;

	TRY(file_read(arena_printf(&a, "%s/config.json", e->bundle), CONFIG_BYTES_MAX, &config));
	TRY(json_parse(&a, buf_bytes(&config), &spec));
	process = value_get(&spec, "process");
	if (process == NULL || process->type != VALUE_OBJECT)
		return err_new(ERR_INTERNAL, "%s/config.json has no process", e->bundle);
	score = value_copy(&a, value_get(process, "oomScoreAdj"));
	json_numbers(&score);
	*ret_oom_score = (int)value_integer(&score);
	args = value_set(&a, process, "args", value_list());
	for (size_t i = 0; e->command[i] != NULL; i++)
		value_append(&a, args, value_str(e->command[i]));
	value_set(&a, process, "terminal", value_bool(e->tty));
	if (e->tty)
		value_append(&a, value_need_list(&a, process, "env"), value_str("TERM=xterm"));
	json_write(&text, process);
	return fd_write(fd, buf_bytes(&text));
}

struct err *runtime_exec_start(struct runtime *base, struct runtime_exec *e)
{
	struct runtime_oci *r = runtime_oci_of(base);
	scoped_fd fd = memfd_create("process", MFD_CLOEXEC);
	const char *argv[OPTIONS_MAX];
	char process_file[64], pid_name[32], score_text[16], path[PATH_MAX];
	const char *name = runtime_bare_program_of(r, e->bundle, path);
	scoped_free char *program = NULL;
	int oom_score = 0;
	struct exec_run *run;
	struct err *err;
	size_t n = 0;

	if (fd < 0)
		return err_errno(errno, "cannot make a file in memory");
	TRY(write_process(e, fd, &oom_score));
	program = program_find(runtime_path_to_run(r, name));
	if (program == NULL)
		return err_errno(errno, "cannot run %s", name);
	snprintf(process_file, sizeof(process_file), "/proc/%d/fd/%d", getpid(), fd);
	run = NEW(struct exec_run);
	snprintf(pid_name, sizeof(pid_name), "exec-%llu.pid", (unsigned long long)++r->execs);
	run->pid_file = runtime_pid_path(e->bundle, pid_name);
	if (strcmp(basename(name), "runc") != 0) {
		snprintf(score_text, sizeof(score_text), "%d", oom_score);
		argv[n++] = "/bin/sh";
		argv[n++] = "-c";
		argv[n++] = with_oom_score;
		argv[n++] = score_text;
	}
	argv[n++] = program;
	argv[n++] = "--root";
	argv[n++] = r->root;
	argv[n++] = "exec";
	argv[n++] = "--pid-file";
	argv[n++] = run->pid_file;
	argv[n++] = "--process";
	argv[n++] = process_file;
	argv[n++] = e->id;
	argv[n] = NULL;
	run->e = e;
	run->process = e->process;
	run->process.argv = argv;
	run->process.env = NULL;
	run->process.dir = e->bundle;
	run->process.done = on_exec_end;
	run->process.terminal = e->tty;
	err = loop_process_start(r->loop, &run->process);
	if (err != NULL) {
		free(run->pid_file);
		free(run);
		return err;
	}
	run->process_fd = fd;
	fd = -1;
	/* Used by loop_process_kill. */
	e->process.pid = run->process.pid;
	e->process.run = run->process.run;
	return NULL;
}
