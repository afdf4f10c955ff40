/* SPDX-License-Identifier: Apache-2.0 */
/* Finds running processes by /proc. Any thread. */
#ifndef BASE_OS_PROCESSES_H
#define BASE_OS_PROCESSES_H

#include <stdbool.h>
#include <stddef.h>

struct processes {
	int *pids; /* The caller frees it. */
	size_t count;
};

/* Does the process run the program `name` (its file name, at most 15 bytes) with an argument that
 * begins with `prefix`? False for an editor or a shell that has the same argument. */
bool processes_match(int pid, const char *name, const char *prefix);
/* All processes that match, except the caller. */
struct processes processes_find(const char *name, const char *prefix);

/* Whether the caller is in a user namespace other than the initial one, as in an unprivileged
 * container. Its root then has no privileges over the machine. */
bool processes_in_user_namespace(void);

#endif
