/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses CPUs. A container gets whole NUMA nodes and sockets, then whole cores, then threads,
 * always where the fewest are free, so that large groups stay whole for others.
 */
#include "agent/pod/cpus/cpu_policy.h"

#include "agent/runtime/oci_spec.h"

#define FOR_CPUS(cpu, set)                                                                         \
	for (size_t cpu = find_next(set, 0); (cpu) < CPU_SETSIZE; (cpu) = find_next(set, (cpu) + 1))

static size_t find_next(const cpu_set_t *set, size_t cpu)
{
	while (cpu < CPU_SETSIZE && !CPU_ISSET(cpu, set))
		cpu++;
	return cpu;
}

/* How many CPUs of a set each group has. */
struct counts {
	uint16_t of[CPU_LEVELS][CPU_SETSIZE];
	int groups[CPU_LEVELS];
};

static void count_cpus(const struct cpu_topology *t, const cpu_set_t *set, struct counts *ret)
{
	memset(ret, 0, sizeof(*ret));
	FOR_CPUS(cpu, set) {
		for (int level = 0; level < CPU_LEVELS; level++)
			ret->groups[level] += ret->of[level][t->group[level][cpu]]++ == 0;
	}
}

struct choice {
	const struct cpu_topology *t;
	struct counts all, free;
	enum cpu_level outer, inner; /* NUMA nodes and sockets; either may contain the other. */
	cpu_set_t available, chosen;
	int needed;
};

static void set_available(struct choice *c, cpu_set_t set)
{
	c->available = set;
	count_cpus(c->t, &set, &c->free);
}

static cpu_set_t get_members(const struct choice *c, const cpu_set_t *set, enum cpu_level level,
			     size_t group)
{
	cpu_set_t members = { 0 };

	FOR_CPUS(cpu, set) {
		if (c->t->group[level][cpu] == group)
			CPU_SET(cpu, &members);
	}
	return members;
}

static int count_free(const struct choice *c, enum cpu_level level, size_t cpu)
{
	return c->free.of[level][c->t->group[level][cpu]];
}

static bool is_whole(const struct choice *c, enum cpu_level level, size_t cpu)
{
	return count_free(c, level, cpu) == c->all.of[level][c->t->group[level][cpu]];
}

static bool is_before(const struct choice *c, enum cpu_level level, size_t x, size_t y)
{
	const enum cpu_level order[] = { c->outer, c->inner,
					 level == CPU_CACHE ? level : CPU_CORE };

	for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
		const uint16_t *group = c->t->group[order[i]];
		const int more = count_free(c, order[i], x) - count_free(c, order[i], y);

		if (group[x] != group[y])
			return more != 0 ? more < 0 : group[x] < group[y];
	}
	return x < y;
}

static bool is_needed_whole(const struct choice *c, enum cpu_level level, size_t cpu)
{
	return is_whole(c, level, cpu) && count_free(c, level, cpu) <= c->needed;
}

static bool has_enough(const struct choice *c, enum cpu_level level, size_t cpu)
{
	return count_free(c, level, cpu) >= c->needed;
}

/* Threads of cores that others use are only needed for less than one core. */
static bool has_enough_cores(const struct choice *c, enum cpu_level level, size_t cpu)
{
	const cpu_set_t group = get_members(c, &c->available, level, c->t->group[level][cpu]);
	int lacking = c->needed;

	FOR_CPUS(member, &group) {
		lacking -= is_whole(c, CPU_CORE, member);
	}
	return has_enough(c, level, cpu) &&
	       lacking < c->all.of[CPU_CORE][c->t->group[CPU_CORE][cpu]];
}

/* The free CPUs of the first group that fits. */
static bool find_group(const struct choice *c, enum cpu_level level,
		       bool (*fits)(const struct choice *c, enum cpu_level level, size_t cpu),
		       cpu_set_t *ret)
{
	size_t best = CPU_SETSIZE;

	FOR_CPUS(cpu, &c->available) {
		if (fits(c, level, cpu) && (best == CPU_SETSIZE || is_before(c, level, cpu, best)))
			best = cpu;
	}
	if (best == CPU_SETSIZE)
		return false;
	*ret = get_members(c, &c->available, level, c->t->group[level][best]);
	return true;
}

static void take_whole(struct choice *c, enum cpu_level level)
{
	cpu_set_t group;

	while (find_group(c, level, is_needed_whole, &group)) {
		CPU_OR(&c->chosen, &c->chosen, &group);
		c->needed -= CPU_COUNT(&group);
		cpu_set_remove(&c->available, &group);
		set_available(c, c->available);
	}
}

static void take_packed(struct choice *c, bool by_cache)
{
	cpu_set_t group;

	take_whole(c, c->outer);
	take_whole(c, c->inner);
	if (by_cache) {
		take_whole(c, CPU_CACHE);
		if (find_group(c, CPU_CACHE, has_enough_cores, &group) ||
		    find_group(c, CPU_CACHE, has_enough, &group))
			set_available(c, group);
	}
	take_whole(c, CPU_CORE);
	take_whole(c, CPU_THREAD);
}

/* Divides the need, in units, among the NUMA nodes with the most free CPUs. False: they have too few. */
static bool divide_evenly(const struct choice *c, int nodes, int unit, int shares[CPU_SETSIZE])
{
	const uint16_t *available = c->free.of[CPU_NUMA];
	const int units = c->needed / unit;

	memset(shares, 0, CPU_SETSIZE * sizeof(*shares));
	for (int i = 0; i < nodes; i++) {
		size_t best = 0;

		for (size_t node = 0; node < CPU_SETSIZE; node++)
			if (shares[best] != 0 ||
			    (shares[node] == 0 && available[node] > available[best]))
				best = node;
		shares[best] = units / nodes * unit;
		if (shares[best] > available[best])
			return false;
	}
	/* One of them may take all the rest. */
	for (int i = 0; i < units % nodes; i++) {
		size_t best = 0;

		for (size_t node = 0; node < CPU_SETSIZE; node++)
			if (shares[node] != 0 &&
			    (shares[best] == 0 ||
			     available[node] - shares[node] > available[best] - shares[best]))
				best = node;
		shares[best] += unit;
		if (shares[best] > available[best])
			return false;
	}
	return true;
}

/* Equal parts of as few NUMA nodes as possible. */
static bool take_distributed(struct choice *c, int unit)
{
	const cpu_set_t available = c->available;
	int shares[CPU_SETSIZE], nodes = 1;

	while (!divide_evenly(c, nodes, unit, shares))
		if (++nodes > c->free.groups[CPU_NUMA])
			return false;
	for (size_t node = 0; node < CPU_SETSIZE; node++) {
		if (shares[node] == 0)
			continue;
		c->needed = shares[node];
		set_available(c, get_members(c, &available, CPU_NUMA, node));
		take_packed(c, false);
	}
	return true;
}

static struct choice *choice_new(const struct cpu_topology *t, const cpu_set_t *available,
				 int count)
{
	struct choice *c = NEW(struct choice);

	c->t = t;
	c->needed = count;
	count_cpus(t, &t->cpus, &c->all);
	c->outer = c->all.groups[CPU_SOCKET] >= c->all.groups[CPU_NUMA] ? CPU_NUMA : CPU_SOCKET;
	c->inner = c->outer == CPU_NUMA ? CPU_SOCKET : CPU_NUMA;
	set_available(c, *available);
	return c;
}

static struct err *keep_full_cores(struct choice *c, int threads)
{
	cpu_set_t whole = { 0 };

	if (c->needed % threads != 0)
		return err_new(ERR_INVALID, "%d CPUs are not whole cores of %d threads", c->needed,
			       threads);
	FOR_CPUS(cpu, &c->available) {
		if (is_whole(c, CPU_CORE, cpu))
			CPU_SET(cpu, &whole);
	}
	set_available(c, whole);
	if (CPU_COUNT(&whole) < c->needed)
		return err_new(ERR_INVALID,
			       "too few CPUs are on free cores: requested %d, available %d",
			       c->needed, CPU_COUNT(&whole));
	return NULL;
}

struct err *cpu_policy_choose(const struct cpu_policy *p, const cpu_set_t *available, int count,
			      cpu_set_t *ret)
{
	scoped_free struct choice *c = choice_new(&p->topology, available, count);
	const bool *options = p->settings.options;
	int unit = 1;

	if (options[CPU_FULL_CORES]) {
		unit = c->all.groups[CPU_THREAD] / c->all.groups[CPU_CORE];
		TRY(keep_full_cores(c, unit));
	}
	if (CPU_COUNT(available) < count)
		return err_new(ERR_NO_SPACE, "too few CPUs are free: requested %d, available %d",
			       count, CPU_COUNT(available));
	if (!options[CPU_ACROSS_NUMA] || !take_distributed(c, unit))
		take_packed(c, options[CPU_BY_CACHE]);
	*ret = c->chosen;
	return NULL;
}

struct err *cpu_policy_reserve(struct cpu_policy *p, uint64_t milli)
{
	const cpu_set_t *all = &p->topology.cpus;
	scoped_free struct choice *c = NULL;

	FOR_CPUS(cpu, &p->settings.reserved) {
		if (!CPU_ISSET(cpu, all))
			return err_new(ERR_INVALID, "reservedSystemCPUs: the node has no CPU %zu",
				       cpu);
	}
	if (CPU_COUNT(&p->settings.reserved) > 0)
		return NULL;
	/* An agent that a setting kept from starting could never get the corrected setting. */
	milli = min(milli, (uint64_t)CPU_COUNT(all) * 1000);
	c = choice_new(&p->topology, all, (int)((milli + 999) / 1000));
	take_packed(c, false);
	p->settings.reserved = c->chosen;
	return NULL;
}

int cpu_policy_count(const struct value *pod, const struct value *container)
{
	const int64_t milli = oci_resource(container, "limits", "cpu");

	if (milli % 1000 != 0 || strcmp(oci_qos_class(pod), "Guaranteed") != 0 ||
	    !value_empty(value_path(pod, "spec.resources")))
		return 0;
	return (int)min(milli / 1000, (int64_t)INT32_MAX);
}

cpu_set_t cpu_policy_shared(const struct cpu_policy *p, const cpu_set_t *taken)
{
	cpu_set_t shared = p->topology.cpus;

	cpu_set_remove(&shared, taken);
	if (p->settings.options[CPU_STRICT_RESERVATION])
		cpu_set_remove(&shared, &p->settings.reserved);
	return CPU_COUNT(&shared) > 0 ? shared : p->settings.reserved;
}
