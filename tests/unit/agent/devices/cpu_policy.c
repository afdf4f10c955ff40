/* SPDX-License-Identifier: Apache-2.0 */
/* The choice of exclusive CPUs, on a machine that is described in files as by sysfs. */
#include "agent/pod/cpus/cpu_policy.h"

#include "agent/pod/devices/requests.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

static void write_list(struct arena *a, const char *dir, const char *name, const char *text)
{
	CHECK_OK(dir_make(arena_printf(a, "%s/%s", test_dir(), dir), 0700));
	CHECK_OK(file_write(arena_printf(a, "%s/%s/%s", test_dir(), dir, name), BYTES_STR(text),
			    0600));
}

static const char *format_group(struct arena *a, int cpu, int cores)
{
	const int first = cpu % 8 / cores * cores, last = first + cores - 1;

	return arena_printf(a, "%d-%d,%d-%d\n", first, last, first + 8, last + 8);
}

/* Two sockets and NUMA nodes, each with two caches of two cores. CPUs n and n + 8 share a core. */
static struct cpu_policy *read_machine(struct arena *a)
{
	struct cpu_policy *p = ARENA_NEW(a, struct cpu_policy);

	for (int cpu = 0; cpu < 16; cpu++) {
		const char *dir = arena_printf(a, "cpu/cpu%d/topology", cpu);

		write_list(a, dir, "thread_siblings_list", format_group(a, cpu, 1));
		write_list(a, dir, "core_siblings_list", format_group(a, cpu, 4));
		write_list(a, arena_printf(a, "cpu/cpu%d/cache/index3", cpu), "shared_cpu_list",
			   format_group(a, cpu, 2));
	}
	write_list(a, "node", "online", "0-1\n");
	write_list(a, "node/node0", "cpulist", format_group(a, 0, 4));
	write_list(a, "node/node1", "cpulist", format_group(a, 4, 4));
	CHECK_OK(cpu_list_parse("0-15", &p->topology.cpus));
	cpu_topology_read(test_dir(), &p->topology);
	return p;
}

TEST(cpu_policy, lists_are_read_and_written)
{
	static const char *const wrong[] = { "a", "1-", "-1", "3-1", "1,", "1,,2", "1024", "1 2" };
	scoped_arena a = { 0 };
	cpu_set_t set;

	CHECK_OK(cpu_list_parse("5, 0-2,1,1022-1023", &set));
	CHECK_STR(cpu_list_format(&a, &set), "0-2,5,1022-1023");
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++)
		CHECK_ERR(cpu_list_parse(wrong[i], &set), ERR_BAD_REQUEST);
}

TEST(cpu_policy, cpus_are_chosen_by_topology)
{
	static const struct {
		enum cpu_option option;
		int count;
		const char *available, *want;
	} rows[] = {
		{ CPU_OPTIONS, 2, "0-15", "0,8" },
		{ CPU_OPTIONS, 1, "1-15", "8" },
		{ CPU_OPTIONS, 3, "1-15", "1,8-9" },
		{ CPU_OPTIONS, 2, "0-14", "4,12" },
		{ CPU_OPTIONS, 8, "1-15", "4-7,12-15" },
		{ CPU_OPTIONS, 10, "0-15", "0-4,8-12" },
		{ CPU_OPTIONS, 4, "1-15", "1-2,9-10" },
		{ CPU_OPTIONS, 3, "1-2", "too few CPUs are free: requested 3, available 2" },
		{ CPU_BY_CACHE, 4, "1-15", "2-3,10-11" },
		{ CPU_BY_CACHE, 3, "1-7,9-15", "2-3,10" },
		{ CPU_BY_CACHE, 2, "0-2,10", "2,10" },
		{ CPU_ACROSS_NUMA, 10, "0-15", "0-2,4-6,8-9,12-13" },
		{ CPU_ACROSS_NUMA, 4, "1-15", "4-5,12-13" },
		{ CPU_ACROSS_NUMA, 9, "3-7,12-15", "3-7,12-15" },
		{ CPU_FULL_CORES, 2, "0-7,15", "7,15" },
		{ CPU_FULL_CORES, 3, "0-15", "3 CPUs are not whole cores of 2 threads" },
		{ CPU_FULL_CORES, 2, "0-7",
		  "too few CPUs are on free cores: requested 2, available 0" },
	};
	scoped_arena a = { 0 };
	struct cpu_policy *p = read_machine(&a);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_err struct err *e = NULL;
		cpu_set_t available, got;

		for (enum cpu_option o = 0; o < CPU_OPTIONS; o++)
			p->settings.options[o] = o == rows[i].option;
		CHECK_OK(cpu_list_parse(rows[i].available, &available));
		e = cpu_policy_choose(p, &available, rows[i].count, &got);
		CHECK_STR(e != NULL ? e->message : cpu_list_format(&a, &got), rows[i].want);
	}
}

TEST(cpu_policy, a_remainder_takes_no_further_numa_node)
{
	scoped_arena a = { 0 };
	struct cpu_policy *p = read_machine(&a);
	cpu_set_t available, got;

	/* Four nodes with 3, 1, 1 and 1 free CPUs. */
	memcpy(p->topology.group[CPU_NUMA], p->topology.group[CPU_CACHE],
	       sizeof(p->topology.group[CPU_NUMA]));
	p->settings.options[CPU_ACROSS_NUMA] = true;
	CHECK_OK(cpu_list_parse("0-2,4,6,8", &available));
	CHECK_OK(cpu_policy_choose(p, &available, 5, &got));
	CHECK_STR(cpu_list_format(&a, &got), "0-2,4,8");
}

TEST(cpu_policy, a_choice_has_the_count_and_only_available_cpus)
{
	scoped_arena a = { 0 };
	struct cpu_policy *p = read_machine(&a);

	for (unsigned mask = 1; mask < 1 << 16; mask += 331) {
		cpu_set_t available = { 0 }, got;
		const int count = 1 + (int)mask % __builtin_popcount(mask);

		for (unsigned cpu = 0; cpu < 16; cpu++)
			if ((mask >> cpu & 1) != 0)
				CPU_SET(cpu, &available);
		p->settings.options[CPU_ACROSS_NUMA] = mask % 3 == 1;
		p->settings.options[CPU_BY_CACHE] = mask % 3 == 2;
		CHECK_OK(cpu_policy_choose(p, &available, count, &got));
		CHECK_INT(CPU_COUNT(&got), count);
		cpu_set_remove(&got, &available);
		CHECK_INT(CPU_COUNT(&got), 0);
	}
}

TEST(cpu_policy, reserved_cpus_are_shared_unless_strict)
{
	scoped_arena a = { 0 };
	struct cpu_policy *p = read_machine(&a);
	cpu_set_t taken, shared;

	CHECK_OK(cpu_policy_reserve(p, 16001));
	CHECK_STR(cpu_list_format(&a, &p->settings.reserved), "0-15");
	CPU_ZERO(&p->settings.reserved);
	CHECK_OK(cpu_policy_reserve(p, 1100));
	CHECK_OK(cpu_list_parse("1-7,9-14", &taken));
	shared = cpu_policy_shared(p, &taken);
	CHECK_STR(cpu_list_format(&a, &shared), "0,8,15");
	p->settings.options[CPU_STRICT_RESERVATION] = true;
	shared = cpu_policy_shared(p, &taken);
	CHECK_STR(cpu_list_format(&a, &shared), "15");
	CPU_SET(15, &taken);
	shared = cpu_policy_shared(p, &taken);
	CHECK_STR(cpu_list_format(&a, &shared), "0,8");
	CPU_SET(16, &p->settings.reserved);
	CHECK_ERR(cpu_policy_reserve(p, 3000), ERR_INVALID);
}

#define LIMITS(cpu)  "resources: {limits: {memory: 1Gi, cpu: '" cpu "'}}"
#define C(name, cpu) "{name: " name ", " LIMITS(cpu) "},"

TEST(cpu_policy, guaranteed_containers_reuse_the_cpus_of_init_containers)
{
	static const char *const rows[][2] = {
		{ "containers: [" C("a", "2") C("b", "1500m") "]", "{\"a\":\"0,8\"}" },
		{ "containers: [" C("a", "2") "{name: b}]", "{}" },
		{ LIMITS("2") ", containers: [" C("a", "2") "]", "{}" },
		{ "initContainers: [" C("i", "2") "], containers: [" C("a", "1") C("b", "2") "]",
		  "{\"i\":\"0,8\",\"a\":\"0\",\"b\":\"1,8\"}" },
		{ "initContainers: [" C("s, restartPolicy: Always",
					"1") "], containers: [" C("a", "1") "]",
		  "{\"s\":\"0\",\"a\":\"8\"}" },
	};
	scoped_arena a = { 0 };
	const struct cpu_policy *p = read_machine(&a);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *text = arena_printf(&a, "spec: {%s}", rows[i][0]);
		scoped_buf got = { 0 };
		struct value pod, cpus;

		CHECK_OK(yaml_parse(&a, BYTES_STR(text), &pod));
		CHECK_OK(requests_cpus(&a, &pod, p, p->topology.cpus, &cpus));
		json_write(&got, &cpus);
		CHECK_STR(arena_text(&a, buf_bytes(&got)), rows[i][1]);
	}
}
