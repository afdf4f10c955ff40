/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads from sysfs what CPUs share. Where it says nothing, there is one socket with cores of one thread. */
#include "agent/pod/cpus/cpu_policy.h"
#include "base/os/file.h"

#define LIST_BYTES_MAX 8192

static cpu_set_t read_list(const char *dir, const char *name)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/%s", dir, name);
	cpu_set_t set;

	err_free(cpu_list_parse(file_read_text(&a, path, LIST_BYTES_MAX), &set));
	return set;
}

static uint16_t find_lowest(cpu_set_t set, uint16_t otherwise)
{
	for (uint16_t cpu = 0; cpu < CPU_SETSIZE; cpu++)
		if (CPU_ISSET(cpu, &set))
			return cpu;
	return otherwise;
}

static void read_cpu(const char *system, uint16_t cpu, struct cpu_topology *t)
{
	scoped_free char *dir = mem_printf("%s/cpu/cpu%u", system, cpu);
	const uint16_t socket = find_lowest(read_list(dir, "topology/core_siblings_list"), 0);

	t->group[CPU_SOCKET][cpu] = socket;
	t->group[CPU_CACHE][cpu] =
		find_lowest(read_list(dir, "cache/index3/shared_cpu_list"), socket);
	t->group[CPU_CORE][cpu] = find_lowest(read_list(dir, "topology/thread_siblings_list"), cpu);
	t->group[CPU_THREAD][cpu] = cpu;
}

static void read_node(const char *system, uint16_t node, struct cpu_topology *t)
{
	scoped_free char *dir = mem_printf("%s/node/node%u", system, node);
	const cpu_set_t cpus = read_list(dir, "cpulist");

	for (size_t cpu = 0; cpu < CPU_SETSIZE; cpu++)
		if (CPU_ISSET(cpu, &cpus))
			t->group[CPU_NUMA][cpu] = find_lowest(cpus, 0);
}

void cpu_topology_read(const char *system, struct cpu_topology *t)
{
	const cpu_set_t nodes = read_list(system, "node/online");

	memset(t->group, 0, sizeof(t->group));
	for (uint16_t i = 0; i < CPU_SETSIZE; i++) {
		if (CPU_ISSET(i, &t->cpus))
			read_cpu(system, i, t);
		if (CPU_ISSET(i, &nodes))
			read_node(system, i, t);
	}
}
