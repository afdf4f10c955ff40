/* SPDX-License-Identifier: Apache-2.0 */
/* For unit tests that mount, change owners or confine processes. */
#ifndef TESTS_UNIT_ROOT_H
#define TESTS_UNIT_ROOT_H

#include <stdio.h>
#include <unistd.h>

#define TEST_STATUS_NEEDS_ROOT 77

/* For another user it ends the test, which is reported as skipped. */
static inline void test_need_root(void)
{
	if (geteuid() == 0)
		return;
	fputs("this test needs root\n", stderr);
	_exit(TEST_STATUS_NEEDS_ROOT);
}

#endif
