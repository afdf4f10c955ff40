/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: main(). Finds the command and prints its error; each command has a file of its own.
 */
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/verb.h"

static const struct command *const verbs[] = { &verb_init,    &verb_join,   &verb_leave,
					       &verb_reset,   &verb_token,  &verb_user,
					       &verb_up,      &verb_down,   &verb_master,
					       &verb_agent,   &verb_status, &verb_get_objects,
					       &verb_pki,     &verb_backup, &verb_restore,
					       &verb_recover, &verb_config, &verb_check,
					       &verb_upgrade, &verb_certs,  &verb_completion };

bool on_terminal(int fd)
{
	const char *no_color = getenv("NO_COLOR");

	return isatty(fd) && (no_color == NULL || no_color[0] == '\0');
}

void progress(const char *fmt, ...)
{
	bool color = on_terminal(STDERR_FILENO);
	va_list args;

	fputs(color ? "\033[1m==>\033[0m " : "==> ", stderr);
	va_start(args, fmt);
	vfprintf(stderr, fmt, args);
	va_end(args);
	fputc('\n', stderr);
}

const struct command *command_at(size_t i)
{
	return i < ARRAY_SIZE(verbs) ? verbs[i] : NULL;
}

static void print_usage(FILE *out)
{
	fputs("Tripod: a Kubernetes-compatible, highly available cluster in one program\n\n"
	      "usage: tripod COMMAND [OPTIONS]\n\n",
	      out);
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
		fprintf(out, "  %-10s %s\n", verbs[i]->name, verbs[i]->summary);
	fputs("\nRun 'tripod COMMAND --help' for more about a command.\n", out);
}

int main(int argc, char **argv)
{
	struct err *e;
	int status = 0;

	signal(SIGPIPE, SIG_IGN);
	/* An ignored SIGCHLD is inherited over execve(2), and the kernel then discards the exit status of children. */
	signal(SIGCHLD, SIG_DFL);
	if (argc < 2) {
		print_usage(stderr);
		return 2;
	}
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 ||
	    strcmp(argv[1], "help") == 0) {
		print_usage(stdout);
		return 0;
	}
	if (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "version") == 0) {
		printf("tripod %s (Kubernetes API %s)\n", tripod_version, KUBERNETES_VERSION);
		return 0;
	}
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		if (strcmp(argv[1], verbs[i]->name) != 0)
			continue;
		e = verbs[i]->run(argc - 1, argv + 1, &status);
		if (e != NULL) {
			fprintf(stderr, "tripod %s: %s\n", verbs[i]->name, e->message);
			status = e->code == ERR_BAD_REQUEST ? 2 : 1;
			err_free(e);
		}
		return status;
	}
	fprintf(stderr, "tripod: unknown command '%s'\n\n", argv[1]);
	print_usage(stderr);
	return 2;
}
