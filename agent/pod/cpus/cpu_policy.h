/* SPDX-License-Identifier: Apache-2.0 */
/* The static policy of kubelet's CPU manager: which CPUs a container gets for itself. */
#ifndef AGENT_POD_CPUS_CPU_POLICY_H
#define AGENT_POD_CPUS_CPU_POLICY_H

#include "api/machinery/kubelet/cpus.h"
#include "api/machinery/value.h"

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
