/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the system's programs for disks: mount, mkfs, iscsiadm. Blocks; any thread. */
#ifndef AGENT_DISK_PROGRAM_H
#define AGENT_DISK_PROGRAM_H

#include <stdatomic.h>

#include "base/mem.h"

/*
 * Runs argv[0], found in PATH, and appends the beginning of what it prints to `out`, without line breaks
 * at the end. *ret_status: its exit status; 128 + n after signal n. It is killed when it has printed
 * nothing for silent_ms; -1 = never. An error means that it did not run: NOT_FOUND if it is not
 * installed.
 */
struct err *disk_program_run(const char *const *argv, int silent_ms, struct buf *out,
			     int *ret_status) MUST_CHECK;
/* The same; another status than 0 is an error with the output. */
struct err *disk_program_check(const char *const *argv, int silent_ms) MUST_CHECK;

/* disk_program_run in two steps, for a program that may outlive the caller. */
struct disk_program {
	const char *const *argv;
	int silent_ms;
	/* If not NULL, the program gets its own session, and its children are killed with it. When the
	 * flag is set, disk_program_wait returns CANCELED and leaves the program running. */
	const atomic_bool *abandon;
	int pid, output; /* Set by disk_program_start. */
};
struct err *disk_program_start(struct disk_program *p) MUST_CHECK;
struct err *disk_program_wait(const struct disk_program *p, struct buf *out,
			      int *ret_status) MUST_CHECK;

#endif
