/* SPDX-License-Identifier: Apache-2.0 */
/* The static policy of kubelet's CPU manager: which CPUs a container gets for itself. */
#ifndef AGENT_POD_CPUS_CPU_POLICY_H
#define AGENT_POD_CPUS_CPU_POLICY_H

#include <sched.h>

#include "api/machinery/value.h"

/* ---- cpu_list.c (pure): Linux's "0-3,8" ---- */
struct err *cpu_list_parse(const char *text, cpu_set_t *ret) MUST_CHECK;
char *cpu_list_format(struct arena *a, const cpu_set_t *set);
void cpu_set_remove(cpu_set_t *from, const cpu_set_t *cpus);

/* ---- cpu_topology.c ---- */
enum cpu_level { CPU_NUMA, CPU_SOCKET, CPU_CACHE, CPU_CORE, CPU_THREAD, CPU_LEVELS };
struct cpu_topology {
	cpu_set_t cpus;
	/* For each CPU, the lowest one of its NUMA node, socket, level 3 cache and core, and itself. */
	uint16_t group[CPU_LEVELS][CPU_SETSIZE];
};
/* Fills in the groups of t->cpus. `system`: "/sys/devices/system". */
void cpu_topology_read(const char *system, struct cpu_topology *t);

/* ---- cpu_policy.c (pure) ---- */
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

struct cpu_policy {
	struct cpu_settings settings;
	struct cpu_topology topology;
};
/* Checks the reserved CPUs. If there are none, chooses enough for these millicores. */
struct err *cpu_policy_reserve(struct cpu_policy *p, uint64_t milli) MUST_CHECK;
/* The number of CPUs that a container has for itself; 0 = it shares. */
int cpu_policy_count(const struct value *pod, const struct value *container);
/* Errors: INVALID for full-pcpus-only, otherwise NO_SPACE. */
struct err *cpu_policy_choose(const struct cpu_policy *p, const cpu_set_t *available, int count,
			      cpu_set_t *ret) MUST_CHECK;
/* Where the other containers run. Never empty. */
cpu_set_t cpu_policy_shared(const struct cpu_policy *p, const cpu_set_t *taken);

#endif
