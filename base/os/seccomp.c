/* SPDX-License-Identifier: Apache-2.0 */
/* Assembles rules to classic BPF. */
#include "base/os/seccomp.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

bool seccomp_is_available(void)
{
#ifdef SECCOMP_SUPPORTED
	uint32_t action = SECCOMP_RET_KILL_PROCESS;

	return syscall(SYS_seccomp, SECCOMP_GET_ACTION_AVAIL, 0, &action) == 0;
#else
	return false;
#endif
}

#ifdef SECCOMP_SUPPORTED

#ifdef __x86_64__
#define OWN_ARCHITECTURE AUDIT_ARCH_X86_64
#else
#define OWN_ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

#define TEST_LENGTH 3

static void add_instruction(struct seccomp_program *p, uint16_t code, size_t operand)
{
	ASSERT(p->count < ARRAY_SIZE(p->code));
	p->code[p->count++] = (struct sock_filter){ .code = code, .k = (uint32_t)operand };
}

/* Of a 64-bit argument this loads the lower half, which is all that the calls of the rules use. */
static void add_load(struct seccomp_program *p, size_t offset)
{
	add_instruction(p, BPF_LD | BPF_W | BPF_ABS, offset);
}

static void add_jump(struct seccomp_program *p, uint32_t value, size_t skip_if_equal,
		     size_t skip_if_not)
{
	add_instruction(p, BPF_JMP | BPF_JEQ | BPF_K, value);
	p->code[p->count - 1].jt = (uint8_t)skip_if_equal;
	p->code[p->count - 1].jf = (uint8_t)skip_if_not;
}

void seccomp_program_add(struct seccomp_program *p, struct seccomp_rule rule, uint32_t action)
{
	size_t tests = 0;

	while (tests < ARRAY_SIZE(rule.tests) && rule.tests[tests].mask != 0)
		tests++;
	if (p->count == 0) {
		add_load(p, offsetof(struct seccomp_data, arch));
		add_jump(p, OWN_ARCHITECTURE, 1, 0);
		add_instruction(p, BPF_RET, SECCOMP_RET_KILL_PROCESS);
	}
	add_load(p, offsetof(struct seccomp_data, nr));
	add_jump(p, rule.call, 0, tests * TEST_LENGTH + 1);
	for (size_t i = 0; i < tests; i++) {
		add_load(p, offsetof(struct seccomp_data, args) +
				    rule.tests[i].argument * sizeof(uint64_t));
		add_instruction(p, BPF_ALU | BPF_AND | BPF_K, rule.tests[i].mask);
		add_jump(p, rule.tests[i].value, 0, (tests - 1 - i) * TEST_LENGTH + 1);
	}
	add_instruction(p, BPF_RET, action);
}

struct err *seccomp_program_install(struct seccomp_program *p, uint32_t other_calls,
				    unsigned long flags)
{
	add_instruction(p, BPF_RET, other_calls);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
	    syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags,
		    &(struct sock_fprog){ p->count, p->code }) != 0)
		return err_errno(errno, "the kernel refuses a seccomp filter");
	return NULL;
}

#endif
