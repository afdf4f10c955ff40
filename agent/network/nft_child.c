/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: both ends of the socket to the process that calls libnftables. The process answers one request
 * after the other, and ends when the socket is closed.
 */
#include "agent/network/nft_child.h"

#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/release.h"

#define COMMAND         "__nftables"
#define MESSAGE_MAX     500
#define ANSWER_LIMIT_S  300
#define EXIT_LIMIT_MS   1000
#define STATUS_SIGNALED 128
/* Above this size the memory used for parsing is returned to the system. */
#define LARGE_BYTES (256 * 1024)

/* Precedes a text. */
struct header {
	size_t code; /* Of a request: its scope. Of an answer: whether the transaction succeeded. */
	size_t len;
};

static bool send_bytes(int fd, struct bytes b)
{
	while (b.len > 0) {
		ssize_t n = TEMP_FAILURE_RETRY(send(fd, b.data, b.len, MSG_NOSIGNAL));

		if (n <= 0)
			return false;
		b = BYTES(b.data + n, b.len - (size_t)n);
	}
	return true;
}

static bool receive_bytes(int fd, size_t len, struct buf *out)
{
	while (len > 0) {
		char block[4096];
		ssize_t n = TEMP_FAILURE_RETRY(read(fd, block, min(len, sizeof(block))));

		if (n <= 0)
			return false;
		buf_add(out, block, (size_t)n);
		len -= (size_t)n;
	}
	return true;
}

static bool send_message(int fd, size_t code, struct bytes text)
{
	const struct header h = { code, text.len };

	return send_bytes(fd, BYTES(&h, sizeof(h))) && send_bytes(fd, text);
}

/* Appends a NUL to the text. */
static bool receive_message(int fd, size_t *ret_code, struct buf *text)
{
	struct header h;

	if (TEMP_FAILURE_RETRY(recv(fd, &h, sizeof(h), MSG_WAITALL)) != sizeof(h) ||
	    !receive_bytes(fd, h.len, text))
		return false;
	buf_add_byte(text, 0);
	*ret_code = h.code;
	return true;
}

/* ---- the child ---- */

static bool answer_request(int fd)
{
	scoped_buf commands = { 0 };
	scoped_buf answer = { 0 };
	bool succeeded;
	size_t scope;

	if (!receive_message(fd, &scope, &commands))
		return false;
	succeeded = nft_library_run((const char *)commands.data, (enum nft_scope)scope, &answer);
	if (commands.len > LARGE_BYTES)
		malloc_trim(0);
	return send_message(fd, succeeded, buf_bytes(&answer));
}

/* Runs before main(), so that every program that links this file can be its own child. */
__attribute__((constructor)) static void serve_if_child(int argc, char **argv)
{
	if (argc != 2 || strcmp(argv[1], COMMAND) != 0)
		return;
	release_init(); /* The library looks up the names of protocols. */
	/* Without the extensions of iptables, a listing has only the names of matches and targets. */
	if (release_has_own_libraries())
		setenv("XTABLES_LIBDIR", "/proc/self/none", 1);
	prctl(PR_SET_NAME, "tripod-nftables");
	/* A failed transaction is repeated every few seconds, and its cores would fill the disk. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0 });
	/* What the library prints must not reach the socket. */
	dup2(STDERR_FILENO, STDOUT_FILENO);
	while (answer_request(STDIN_FILENO))
		continue;
	_exit(0);
}

/* ---- the parent ---- */

static struct err *start_child(struct nft_child *c)
{
	static const char *const argv[] = { "/proc/self/exe", COMMAND, NULL };
	const struct timeval limit = { .tv_sec = ANSWER_LIMIT_S };
	struct program p = { argv, .streams = PROGRAM_DIALOG, .timeout_ms = EXIT_LIMIT_MS };
	scoped_err struct err *e = program_start(&p);

	if (e != NULL)
		return err_new(ERR_IO, "nftables: %s", e->message);
	setsockopt(p.output, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	setsockopt(p.output, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	c->program = p;
	return NULL;
}

/* Returns how the process has ended. */
static struct err *end_child(struct nft_child *c)
{
	scoped_err struct err *e = NULL;
	scoped_buf unread = { 0 };
	int status = 0;

	shutdown(c->program.output, SHUT_WR);
	e = program_wait(&c->program, &unread, &status);
	c->program.pid = 0;
	if (e != NULL)
		return err_new(ERR_IO, "nftables: libnftables does not answer");
	if (status > STATUS_SIGNALED)
		return err_new(ERR_IO, "nftables: libnftables has crashed (%s)",
			       strsignal(status - STATUS_SIGNALED));
	return err_new(ERR_IO, "nftables: libnftables has exited with status %d", status);
}

void nft_child_stop(struct nft_child *c)
{
	if (c->program.pid != 0)
		err_free(end_child(c));
}

/* Between requests, only the end of the process makes its socket readable. */
static bool is_waiting(const struct nft_child *c)
{
	return c->program.pid != 0 &&
	       poll(&(struct pollfd){ .fd = c->program.output, .events = POLLIN }, 1, 0) == 0;
}

struct err *nft_child_run(struct nft_child *c, struct bytes commands, enum nft_scope scope,
			  struct buf *out)
{
	scoped_buf answer = { 0 };
	size_t succeeded;

	if (!is_waiting(c)) {
		nft_child_stop(c);
		TRY(start_child(c));
	}
	if (!send_message(c->program.output, scope, commands) ||
	    !receive_message(c->program.output, &succeeded, &answer))
		return end_child(c);
	if (!succeeded)
		return err_new(ERR_IO, "nftables: %.*s", MESSAGE_MAX, (const char *)answer.data);
	buf_add_str(out, (const char *)answer.data);
	return NULL;
}
