/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the program of all containers, hooks and probes. Each argument VERB=VALUE is a step, and other
 * arguments are only reported. A shell would alter the variables and signals that are to be seen.
 * The test shares the directory /shared with it.
 */
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/lib/originals/kubelet/observer/report.h"

static char **arguments;

static const char *shared_path(const char *name)
{
	static char path[PATH_MAX];

	snprintf(path, sizeof(path), "/shared/%s", name);
	return path;
}

static void add_to_journal(const char *who, const char *what)
{
	int fd = open(shared_path("journal"), O_WRONLY | O_APPEND);

	dprintf(fd, "%s %s\n", who, what);
	close(fd);
}

static void write_note(const char *who)
{
	add_to_journal(who, "runs");
}

static void write_report(const char *name)
{
	report_write(shared_path(name), arguments);
}

static void await_signal(const char *who)
{
	sigset_t signals;

	sigfillset(&signals);
	sigdelset(&signals, SIGCHLD);
	sigdelset(&signals, SIGWINCH);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	add_to_journal(who, "waits");
	for (;;) {
		int number = sigwaitinfo(&signals, NULL);

		if (number > 0) {
			add_to_journal(who, sigabbrev_np(number));
			return;
		}
	}
}

static void await_file(const char *name)
{
	while (access(shared_path(name), F_OK) != 0)
		usleep(200000);
}

static void remove_file(const char *name)
{
	unlink(shared_path(name));
}

static void fail_if_present(const char *name)
{
	if (access(shared_path(name), F_OK) == 0)
		exit(1);
}

static void fail_once(const char *name)
{
	if (open(shared_path(name), O_CREAT | O_EXCL, 0666) >= 0)
		exit(3);
}

static void print_text(const char *text)
{
	dprintf(STDOUT_FILENO, "%s", text);
}

static void print_lines(const char *count)
{
	for (int i = 0; i < atoi(count); i++)
		dprintf(STDOUT_FILENO, "line %d\n", i);
}

static void redirect_output(const char *path)
{
	dup2(open(path, O_WRONLY), STDOUT_FILENO);
}

static void sleep_seconds(const char *seconds)
{
	sleep((unsigned)atoi(seconds));
}

static void use_memory(const char *mebibytes)
{
	if (mmap(NULL, (size_t)atoi(mebibytes) << 20, PROT_WRITE,
		 MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0) == MAP_FAILED)
		abort();
}

static void serve_http(const char *port)
{
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_port = htons((uint16_t)atoi(port)) };
	int listener = socket(AF_INET, SOCK_STREAM, 0);
	char request[4096];

	if (bind(listener, (struct sockaddr *)&address, sizeof(address)) != 0 ||
	    listen(listener, 16) != 0)
		abort();
	if (fork() != 0)
		return;
	for (;;) {
		int fd = accept(listener, NULL, NULL);

		if (read(fd, request, sizeof(request)) > 0)
			dprintf(fd, "HTTP/1.0 200 OK\r\n\r\n");
		close(fd);
	}
}

static void end_with(const char *status)
{
	if (strcmp(status, "trap") == 0)
		__builtin_trap();
	exit(atoi(status));
}

int main(int argc, char **argv)
{
	static const struct {
		const char *prefix;
		void (*run)(const char *value);
	} steps[] = {
		{ "note=", write_note },     { "report=", write_report },
		{ "wait=", await_signal },   { "await=", await_file },
		{ "remove=", remove_file },  { "fail-if=", fail_if_present },
		{ "fail-once=", fail_once }, { "print=", print_text },
		{ "lines=", print_lines },   { "output=", redirect_output },
		{ "sleep=", sleep_seconds }, { "memory=", use_memory },
		{ "serve=", serve_http },    { "exit=", end_with },
	};

	arguments = argv;
	for (int i = 1; i < argc; i++)
		for (size_t k = 0; k < sizeof(steps) / sizeof(steps[0]); k++)
			if (strncmp(argv[i], steps[k].prefix, strlen(steps[k].prefix)) == 0)
				steps[k].run(argv[i] + strlen(steps[k].prefix));
	return 0;
}
