/* SPDX-License-Identifier: Apache-2.0 */
/* A program in memory, which is independent of its file. Blocks; any thread. */
#ifndef BASE_OS_PROGRAM_COPY_H
#define BASE_OS_PROGRAM_COPY_H

#include "base/mem.h"

/* Returns an executable memory file that nobody can change. /proc shows it by `name`. */
struct err *program_copy(const char *program, const char *name, int *ret_fd) MUST_CHECK;

#endif
