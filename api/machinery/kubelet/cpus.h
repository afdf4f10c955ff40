/* SPDX-License-Identifier: Apache-2.0 */
/* Sets of CPUs, and the options of the CPU manager. Pure. */
#ifndef API_MACHINERY_KUBELET_CPUS_H
#define API_MACHINERY_KUBELET_CPUS_H

#include <sched.h>

#include "base/mem.h"

/* Linux's "0-3,8". */
struct err *cpu_list_parse(const char *text, cpu_set_t *ret) MUST_CHECK;
char *cpu_list_format(struct arena *a, const cpu_set_t *set);
void cpu_set_remove(cpu_set_t *from, const cpu_set_t *cpus);

enum cpu_option {
	CPU_FULL_CORES,
	CPU_ACROSS_NUMA,
	CPU_STRICT_RESERVATION,
	CPU_BY_CACHE,
	CPU_OPTIONS
};
extern const char *const cpu_option_names[CPU_OPTIONS];

/* The keys cpuManagerPolicy, cpuManagerPolicyOptions and reservedSystemCPUs. */
struct cpu_settings {
	bool is_static;
	bool options[CPU_OPTIONS];
	cpu_set_t reserved;
};

#endif
