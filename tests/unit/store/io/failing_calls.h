/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the C library's calls for files fail, also those of SQLite. */
#ifndef TESTS_UNIT_STORE_FAILING_CALLS_H
#define TESTS_UNIT_STORE_FAILING_CALLS_H

/* From the n-th call on, `count` calls fail with this errno. Only EIO also concerns reads. */
void failing_calls_begin(int n, int count, int error);
/* Returns the name of the first call that has failed, or NULL. */
const char *failing_calls_end(void);

#endif
