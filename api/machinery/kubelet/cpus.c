/* SPDX-License-Identifier: Apache-2.0 */
/* step: sets of CPUs in the list format of cpuset(7). */
#include "api/machinery/kubelet/cpus.h"

#include <ctype.h>

const char *const cpu_option_names[CPU_OPTIONS] = {
	[CPU_FULL_CORES] = "full-pcpus-only",
	[CPU_ACROSS_NUMA] = "distribute-cpus-across-numa",
	[CPU_STRICT_RESERVATION] = "strict-cpu-reservation",
	[CPU_BY_CACHE] = "prefer-align-cpus-by-uncorecache",
};

static bool read_number(const char **at, unsigned long *ret)
{
	char *end;

	*at += strspn(*at, " ");
	if (!isdigit((unsigned char)**at))
		return false;
	*ret = strtoul(*at, &end, 10);
	*at = end + strspn(end, " ");
	return *ret < CPU_SETSIZE;
}

static bool read_range(const char **at, cpu_set_t *set)
{
	unsigned long first, last;

	if (!read_number(at, &first))
		return false;
	last = first;
	if (**at == '-') {
		(*at)++;
		if (!read_number(at, &last) || last < first)
			return false;
	}
	while (first <= last)
		CPU_SET(first++, set);
	return true;
}

struct err *cpu_list_parse(const char *text, cpu_set_t *ret)
{
	CPU_ZERO(ret);
	for (const char *at = text; *at != '\0';)
		if ((at != text && *at++ != ',') || !read_range(&at, ret))
			return err_new(ERR_BAD_REQUEST, "must be CPUs below %d, such as \"0-1,8\"",
				       CPU_SETSIZE);
	return NULL;
}

char *cpu_list_format(struct arena *a, const cpu_set_t *set)
{
	scoped_buf text = { 0 };

	for (size_t cpu = 0; cpu < CPU_SETSIZE; cpu++) {
		if (!CPU_ISSET(cpu, set))
			continue;
		if (cpu == 0 || !CPU_ISSET(cpu - 1, set))
			buf_printf(&text, "%s%zu", text.len > 0 ? "," : "", cpu);
		else if (!CPU_ISSET(cpu + 1, set))
			buf_printf(&text, "-%zu", cpu);
	}
	return arena_text(a, buf_bytes(&text));
}

void cpu_set_remove(cpu_set_t *from, const cpu_set_t *cpus)
{
	cpu_set_t both;

	CPU_AND(&both, from, cpus);
	CPU_XOR(from, from, &both);
}
