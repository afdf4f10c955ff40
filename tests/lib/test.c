/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The unit test harness: main() of every check program.
 *
 * Each test runs in a child process with its own process group, its output in a memory file and its
 * reason of failure on a pipe:
 *
 *   parent: fork -> wait for SIGCHLD at most `time limit` -> read reason -> print PASS or FAIL
 *           -> remove the directory
 *   child:  run the test -> exit 0, or test_fail() -> write the reason, exit 1
 *
 * So a crash, a sanitizer's report, a leak or a hang is one failed test and the others still run.
 * Output is shown only for a test that failed. --no-fork runs in this process, for a debugger;
 * there the first failure ends the program.
 */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <getopt.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/rand.h"
#include "tests/unit/root.h"

#define TIME_LIMIT_S 120

#ifdef __SANITIZE_THREAD__
/*
 * Libraries that are not instrumented: ThreadSanitizer sees their calls of libc, but not the atomic
 * operations and system calls by which they order them. libuv closes file descriptors by
 * syscall(SYS_close), so that the next owner of the number looks like a race with the last one;
 * libcrypto and libssl hand memory from thread to thread behind atomic reference counts. What such
 * a library calls is left out; our own accesses stay checked.
 */
__attribute__((visibility("default"), used)) const char *__tsan_default_suppressions(void);
const char *__tsan_default_suppressions(void)
{
	return "called_from_lib:libuv.so\n"
	       "called_from_lib:libcrypto.so\n"
	       "called_from_lib:libssl.so\n";
}
#endif

static struct test *first_test;
static struct test **last_link = &first_test;
static const struct test *current;
static uint64_t seed;
static int time_limit_s = TIME_LIMIT_S;
static int reason_fd = -1; /* In the child: where test_fail writes. */
static char dir[128];
static bool dir_made;

void test_register(struct test *t)
{
	*last_link = t;
	last_link = &t->next;
}

uint64_t test_seed(void)
{
	return seed;
}

void test_fail(const char *file, int line, const char *fmt, ...)
{
	const char *name = strrchr(file, '/');
	char why[2048];
	size_t len;
	va_list args;

	len = (size_t)snprintf(why, sizeof(why), "%s:%d: ", name != NULL ? name + 1 : file, line);
	va_start(args, fmt);
	vsnprintf(why + len, sizeof(why) - len, fmt, args);
	va_end(args);
	for (char *c = why; *c != '\0'; c++) {
		if (*c == '\n')
			*c = ' ';
	}
	if (reason_fd < 0) {
		printf("FAIL %s.%s: %s (seed %llu)\n", current->file, current->behaviour, why,
		       (unsigned long long)seed);
		fflush(stdout);
		_exit(1);
	}
	if (write(reason_fd, why, strlen(why)) < 0)
		abort();
	fflush(NULL);
	_exit(1);
}

/* The parent picks the name before the fork, so that it can remove the directory of a child that
 * crashed. */
static void dir_name(int number)
{
	const char *base = getenv("TMPDIR");

	snprintf(dir, sizeof(dir), "%.64s/tripod-test-%d-%d", base != NULL ? base : "/tmp",
		 (int)getpid(), number);
	dir_made = false;
}

/* A test is a process of its own, whose number has at most 22 bits. */
void test_address(unsigned port, char text[TEST_ADDRESS_MAX])
{
	unsigned pid = (unsigned)getpid();

	snprintf(text, TEST_ADDRESS_MAX, "127.%u.%u.%u:%u", 64 + (pid >> 16) % 64, pid >> 8 & 255,
		 pid & 255, port);
}

const char *test_dir(void)
{
	if (!dir_made && mkdir(dir, 0700) != 0)
		test_fail(__FILE__, __LINE__, "cannot create directory %s: %s", dir,
			  strerror(errno));
	dir_made = true;
	return dir;
}

bool test_in_child(int *ret_pid)
{
	struct rlimit no_core = { 0, 0 };

	fflush(NULL);
	*ret_pid = fork();
	if (*ret_pid < 0)
		test_fail(__FILE__, __LINE__, "cannot fork: %s", strerror(errno));
	if (*ret_pid > 0)
		return false;
	setrlimit(RLIMIT_CORE, &no_core);
	close(STDERR_FILENO);
	return true;
}

void test_child_aborted(const char *file, int line, const char *statement, int pid)
{
	int status;

	if (waitpid(pid, &status, 0) != pid)
		test_fail(file, line, "cannot wait for a child: %s", strerror(errno));
	if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGABRT)
		test_fail(file, line, "%s did not abort", statement);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	return remove(path);
}

static void dir_remove(void)
{
	nftw(dir, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static void child_run(const struct test *t, int pipe_fd, int output_fd, const sigset_t *mask)
{
	reason_fd = pipe_fd;
	setpgid(0, 0);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	dup2(output_fd, STDOUT_FILENO);
	dup2(output_fd, STDERR_FILENO);
	sigprocmask(SIG_SETMASK, mask, NULL);
	t->run();
	exit(0);
}

/* Waits until the child has ended or the time limit is over; then ends what is left of its process
 * group. */
static bool child_wait(pid_t pid, int *ret_status)
{
	struct timespec now;
	struct timespec end;
	sigset_t chld;
	bool in_time = true;

	sigemptyset(&chld);
	sigaddset(&chld, SIGCHLD);
	clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_sec += time_limit_s;
	while (waitpid(pid, ret_status, WNOHANG) == 0) {
		struct timespec left = { .tv_sec = 1 };

		clock_gettime(CLOCK_MONOTONIC, &now);
		if (now.tv_sec >= end.tv_sec) {
			in_time = false;
			kill(-pid, SIGKILL);
			waitpid(pid, ret_status, 0);
			break;
		}
		sigtimedwait(&chld, NULL, &left);
	}
	kill(-pid, SIGKILL);
	return in_time;
}

static void describe_end(bool in_time, int status, char *why, size_t size)
{
	if (!in_time)
		snprintf(why, size, "not done after %d s", time_limit_s);
	else if (WIFSIGNALED(status))
		snprintf(why, size, "killed by signal %d (%s)", WTERMSIG(status),
			 strsignal(WTERMSIG(status)));
	else
		snprintf(why, size, "exit status %d", WEXITSTATUS(status));
}

static void show_output(int fd)
{
	char part[4096];
	ssize_t n;

	lseek(fd, 0, SEEK_SET);
	while ((n = read(fd, part, sizeof(part))) > 0)
		fwrite(part, 1, (size_t)n, stderr);
	fflush(stderr);
}

static bool lacked_root(int status)
{
	return geteuid() != 0 && WIFEXITED(status) && WEXITSTATUS(status) == TEST_STATUS_NEEDS_ROOT;
}

static bool run_forked(const struct test *t)
{
	char why[2048];
	sigset_t chld;
	sigset_t before;
	int reason[2];
	int output = memfd_create("output", MFD_CLOEXEC);
	int status = 0;
	bool in_time, has_failed = false;
	ssize_t n;
	pid_t pid;

	sigemptyset(&chld);
	sigaddset(&chld, SIGCHLD);
	sigprocmask(SIG_BLOCK, &chld, &before);
	if (output < 0 || pipe2(reason, O_CLOEXEC | O_NONBLOCK) != 0 || (pid = fork()) < 0) {
		fprintf(stderr, "cannot start a test: %s\n", strerror(errno));
		exit(2);
	}
	if (pid == 0)
		child_run(t, reason[1], output, &before);
	close(reason[1]);
	in_time = child_wait(pid, &status);
	sigprocmask(SIG_SETMASK, &before, NULL);
	n = read(reason[0], why, sizeof(why) - 1);
	close(reason[0]);
	if (in_time && status == 0 && n <= 0) {
		printf("PASS %s.%s\n", t->file, t->behaviour);
	} else if (in_time && n <= 0 && lacked_root(status)) {
		printf("SKIP %s.%s: needs root\n", t->file, t->behaviour);
	} else {
		has_failed = true;
		if (n > 0)
			why[n] = '\0';
		else
			describe_end(in_time, status, why, sizeof(why));
		show_output(output);
		printf("FAIL %s.%s: %s (seed %llu)\n", t->file, t->behaviour, why,
		       (unsigned long long)seed);
	}
	fflush(stdout);
	close(output);
	return !has_failed;
}

static bool run_here(const struct test *t)
{
	t->run();
	printf("PASS %s.%s\n", t->file, t->behaviour);
	fflush(stdout);
	return true;
}

static bool is_wanted(const struct test *t, const char *filter)
{
	char name[512];

	snprintf(name, sizeof(name), "%s.%s", t->file, t->behaviour);
	return filter == NULL || strstr(name, filter) != NULL;
}

static int usage(FILE *out, const char *program, int status)
{
	fprintf(out,
		"Usage: %s [--list] [--filter TEXT] [--no-fork] [--seed N] [--time-limit SECONDS]\n"
		"Runs the tests whose name contains TEXT. One line a test; exit status 1 when one "
		"failed.\n",
		program);
	return status;
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "list", no_argument, NULL, 'l' },
		{ "filter", required_argument, NULL, 'f' },
		{ "no-fork", no_argument, NULL, 'n' },
		{ "seed", required_argument, NULL, 's' },
		{ "time-limit", required_argument, NULL, 't' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 },
	};
	const char *filter = NULL;
	bool list = false;
	bool forked = true;
	int failed = 0;
	int number = 0;
	int option;

	seed = rand_secure_u64();
	while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (option) {
		case 'l':
			list = true;
			break;
		case 'f':
			filter = optarg;
			break;
		case 'n':
			forked = false;
			break;
		case 's':
			seed = strtoull(optarg, NULL, 0);
			break;
		case 't':
			time_limit_s = atoi(optarg);
			break;
		case 'h':
			return usage(stdout, argv[0], 0);
		default:
			return usage(stderr, argv[0], 2);
		}
	}
	for (current = first_test; current != NULL; current = current->next) {
		if (!is_wanted(current, filter))
			continue;
		if (list) {
			printf("%s.%s\n", current->file, current->behaviour);
			continue;
		}
		dir_name(number++);
		if (!(forked ? run_forked(current) : run_here(current)))
			failed++;
		dir_remove();
	}
	return failed > 0;
}
