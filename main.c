/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: main() finds the command of a line (cli/grammar/), runs it and prints its error. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/find.h"
#include "workers/image/jobs.h"
#include "agent/edge/standby_main.h"
#include "agent/runtime/image/image_builtin.h"
#include "agent/storage/replicated/replicated.h"
#include "agent/storage/volume/volume_job.h"
#include "api/machinery/tripod/diagnosis.h"
#include "api/machinery/tripod/helm_chart.h"
#include "api/machinery/tripod/test_pod.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "base/log.h"
#include "base/os/system_clock.h"
#include "base/release.h"
#include "workers/diagnosis/examine.h"
#include "workers/diagnosis/test_container.h"
#include "lab/drill/lease_holder.h"
#include "lab/throttle.h"
#include "cli/grammar/confirm.h"
#include "cli/grammar/grammar.h"
#include "workers/acme/worker.h"
#include "workers/helm/job.h"
#include "workers/order/worker.h"
#include "daemon/client/terminal.h"
#include "workers/volume_task/task.h"
#include "health/process/launch.h"
#include "daemon/order_launch.h"
#include "edge/main.h"

/* Otherwise files and sockets would get the numbers of closed streams, and be taken for them. */
static struct err *open_standard_streams(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) != fd)
			return err_errno(errno, "cannot open /dev/null");
	}
	return NULL;
}

/* Returns the exit status: help that was not asked for answers an incomplete line. */
static int print_help(const struct command *c, bool is_wanted)
{
	scoped_buf text = { 0 };

	help_write(c, &text);
	fwrite(text.data, 1, text.len, is_wanted ? stdout : stderr);
	return is_wanted ? 0 : 2;
}

static struct err *check_installation(const struct line *l, const struct command *c)
{
	if (!release_is_client() || !command_needs_installation(c, l->word_count > 0))
		return NULL;
	return err_new(ERR_PRECONDITION,
		       "this is only the client of Tripod: %srun the command on a machine where "
		       "Tripod is installed",
		       command_needs_installation(c, true) ? "" : "name a file, or ");
}

static void adopt_context_namespace(struct call *call)
{
	const struct command_option *o = command_option(call->command, "namespace");
	const char *ns;

	if (o == NULL || !o->of_context || call_is_given(call, "namespace") ||
	    call_has(call, "all-namespaces"))
		return;
	ns = masters_context_namespace(call);
	if (ns[0] == '\0')
		return;
	/* Without a namespace, these would cover all. */
	if (call_has(call, "all") || call_has(call, "lost"))
		progress(
			"this is only for the context's namespace %s; '--all-namespaces' means all",
			terminal_printable(call->a, ns));
	call_set_preset(call, "namespace", ns);
}

static struct err *run_line(struct line *l, struct call *call)
{
	TRY(line_command(l, &call->command));
	if (l->wants_help || call->command->run == NULL) {
		call->status = print_help(call->command, l->wants_help);
		return NULL;
	}
	release_init();
	TRY(check_installation(l, call->command));
	TRY(open_standard_streams());
	TRY(call_bind(l, call->command, system_wall_ms(), call));
	adopt_context_namespace(call);
	TRY(confirm_before_run(call));
	return call->command->run(call);
}

static int print_completions(char **args)
{
	scoped_buf candidates = { 0 };
	scoped_arena a = { 0 };

	completion_write(args, &candidates);
	return fputs(arena_text(&a, buf_bytes(&candidates)), stdout) < 0;
}

static int run_volume_task(char **args)
{
	return volume_task_main();
}

/* What only programs call. These commands are outside the grammar, and have no help. */
static const struct hidden_command {
	const char *word;
	int position; /* In argv. */
	int args_min, args_max;
	int (*run)(char **args); /* Gets what follows the word. */
} hidden_commands[] = {
	{ JOB_PROGRAM, 0, 1, 1, image_job_main },
	{ EDGE_COMMAND, 1, 1, 1, edge_main },
	{ STANDBY_COMMAND, 1, 3, 3, standby_main },
	{ VOLUME_JOB_COMMAND, 1, 4, 4, volume_job_main },
	{ REPLICATED_JOB_COMMAND, 1, 0, 0, replicated_job_main },
	{ DIAGNOSIS_COMMAND, 1, 0, 0, examine_main },
	{ HEALTH_COMMAND, 1, 0, 0, health_process_main },
	{ TEST_POD_COMMAND, 1, 0, 1, test_container_main },
	{ VOLUME_TASK_COMMAND, 1, 0, 0, run_volume_task },
	{ HELM_JOB_COMMAND, 1, 1, INT_MAX, helm_job_main },
	{ ACME_ORDER_COMMAND, 1, 2, 2, acme_order_main },
	{ ACME_CLOUDFLARE_COMMAND, 1, 4, 4, acme_cloudflare_main },
	{ LEASE_HOLDER_COMMAND, 1, 2, 2, lease_holder_main },
	{ THROTTLE_COMMAND, 1, 2, 2, throttle_main },
	{ ORDER_WORKER_COMMAND, 1, 2, 2, order_worker_main },
	{ "__complete", 1, 1, INT_MAX, print_completions },
};

static const struct hidden_command *find_hidden_command(int argc, char **argv)
{
	for (size_t i = 0; i < ARRAY_SIZE(hidden_commands); i++) {
		const struct hidden_command *c = &hidden_commands[i];
		const int count = argc - c->position - 1;

		if (count >= c->args_min && count <= c->args_max &&
		    strcmp(argv[c->position], c->word) == 0)
			return c;
	}
	return NULL;
}

int main(int argc, char **argv)
{
	const struct hidden_command *hidden = find_hidden_command(argc, argv);
	scoped_err struct err *e = NULL;
	scoped_arena a = { 0 };
	struct call call = { 0 };
	struct line line;

	signal(SIGPIPE, SIG_IGN);
	/* An ignored SIGCHLD is inherited over execve(2), and the kernel then discards the exit status of children. */
	signal(SIGCHLD, SIG_DFL);
	log_detect_journal();
	if (hidden != NULL)
		return hidden->run(argv + hidden->position + 1);
	if (argc < 2)
		return print_help(NULL, false);
	if (words_have("-h --help --version", argv[1]))
		argv[1] = (char *)(argv[1][2] == 'v' ? "version" : "help");
	line = line_split(&a, argv + 1);
	e = run_line(&line, &call);
	if (e == NULL)
		return call.status;
	fprintf(stderr, "%stripod%s%s: %s\n", log_priority_prefix(LOG_ERROR),
		call.command != NULL ? " " : "", call.command != NULL ? call.command->name : "",
		e->message);
	return e->code == ERR_BAD_REQUEST ? 2 : 1;
}
