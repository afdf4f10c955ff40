/* SPDX-License-Identifier: Apache-2.0 */
/* Work that needs only CPU time, on all processors. Blocks: for commands and the start of daemons. */
#ifndef BASE_PARALLEL_H
#define BASE_PARALLEL_H

#include "base/err.h"

/*
 * Calls work(data, i) once for each begin <= i < end, in any order and on several threads, which have ended
 * on return. After an error no further calls begin; the first error is returned.
 */
struct err *parallel_range_run(size_t begin, size_t end, struct err *(*work)(void *data, size_t i),
			       void *data) MUST_CHECK;

#endif
