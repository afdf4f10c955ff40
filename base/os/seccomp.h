/* SPDX-License-Identifier: Apache-2.0 */
/* Builds and installs filters of system calls (seccomp(2)). */
#ifndef BASE_OS_SECCOMP_H
#define BASE_OS_SECCOMP_H

#include <linux/filter.h>

#include "base/mem.h"

bool seccomp_is_available(void); /* On this architecture, with this kernel. */

/* The lists of calls are written for amd64 and arm64. Elsewhere these functions do not exist. */
#if defined(__x86_64__) || defined(__AARCH64EL__)
#define SECCOMP_SUPPORTED
#endif

/*
 * Matches a call if (argument & mask) == value holds for the lower 32 bits in each test.
 * The first test with the mask 0 ends the list.
 */
struct seccomp_rule {
	uint16_t call;
	struct {
		uint32_t argument, mask, value;
	} tests[3];
};
/* Zeroed: no rules. The first rule that matches decides. A call by another ABI kills the process. */
struct seccomp_program {
	struct sock_filter code[1024];
	unsigned short count;
};
/* action: SECCOMP_RET_... */
void seccomp_program_add(struct seccomp_program *p, struct seccomp_rule rule, uint32_t action);
/* For the calling thread and those that it starts. Also sets no_new_privs. flags: SECCOMP_FILTER_FLAG_... */
struct err *seccomp_program_install(struct seccomp_program *p, uint32_t other_calls,
				    unsigned long flags) MUST_CHECK;

#endif
