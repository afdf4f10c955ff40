/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and runs other programs. Calls block; any thread. A loop uses net/loop/loop_process.h. */
#ifndef BASE_OS_PROGRAM_H
#define BASE_OS_PROGRAM_H

#include <stdatomic.h>

#include "base/mem.h"

#define PROGRAM_SYSTEM_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* The path of a program in PATH or in the system's directories, which PATH may lack; a name with a slash is a path.
 * Owned by the caller; NULL: not installed, with errno of access(2). */
char *program_find(const char *name);
/* The same in the given directories: "/opt/cni/bin:/usr/lib/cni". */
char *program_find_in(const char *directories, const char *name);

enum program_streams {
	PROGRAM_BOTH,        /* The output is standard output and standard error. */
	PROGRAM_QUIET,       /* Standard error is discarded. */
	PROGRAM_VISIBLE,     /* Standard error is that of this process. */
	PROGRAM_INTERACTIVE, /* So is standard input. */
	PROGRAM_DIALOG,      /* As VISIBLE, but `output` is a socket that is also standard input. */
};
struct program {
	const char *const *argv;  /* argv[0] is looked up by program_find. */
	char *const *environment; /* NULL = that of this process. */
	struct bytes input;
	enum program_streams streams;
	/* A program that prints more is killed: TOO_LARGE. 0 = keep 4,096 bytes and discard the others. */
	size_t output_max;
	unsigned timeout_ms; /* 0 = none */
	/* If not NULL, the program gets its own session, and a timeout also kills its children. When the
 * flag is set, program_wait returns CANCELED and leaves the program running. */
	const atomic_bool *abandon;
	int pid, output; /* Set by program_start. */
};
/*
 * Runs a program and appends its output to `out`, without line breaks at the end. *ret_status is the
 * exit status, or 128 + n after signal n. If ret_status is NULL, a status other than 0 is an error that
 * quotes the output. NOT_FOUND: the program is not installed. TIMEOUT: it was killed.
 */
struct err *program_run(struct program p, struct buf *out, int *ret_status) MUST_CHECK;
/* The same for a program of which only the success matters. */
struct err *program_check(const char *const *argv, unsigned timeout_ms) MUST_CHECK;
/* program_run in two steps. */
struct err *program_start(struct program *p) MUST_CHECK;
struct err *program_wait(const struct program *p, struct buf *out, int *ret_status) MUST_CHECK;

#endif
