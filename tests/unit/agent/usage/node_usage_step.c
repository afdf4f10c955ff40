/* SPDX-License-Identifier: Apache-2.0 */
/* Averages of resource usage between two samples. */
#include "agent/node/usage/node_usage.h"
#include "tests/lib/test.h"

#define SECOND UINT64_C(1000000000)
#define MIB    (UINT64_C(1) << 20)

static struct node_usage_point point(const char *name, const char *id, uint64_t cpu_ns)
{
	return (struct node_usage_point){
		.name = name, .id = id, .measured = true, .cpu_ns = cpu_ns, .memory_bytes = 3 * MIB
	};
}

/* "ns/pod/container=nano" of each container. */
static const char *print(struct arena *a, const Tripod__V1__Usage *u)
{
	const char *text = "";

	CHECK_INT(u->n_container_cpu_nano, u->n_container);
	CHECK_INT(u->n_container_memory_kib, u->n_container);
	for (size_t i = 0; i < u->n_container; i++)
		text = arena_printf(a, "%s%s%s=%llu", text, i > 0 ? " " : "", u->container[i],
				    (unsigned long long)u->container_cpu_nano[i]);
	return text;
}

TEST(node_usage_step, averages_over_the_interval)
{
	struct node_usage_point first[] = { point("b/p/c", "1", SECOND), point("a/p/c", "2", 0) };
	struct node_usage_point second[] = { point("b/p/c", "1", 6 * SECOND),
					     point("a/p/c", "2", SECOND / 4) };
	struct node_usage_sample before = {
		.at_ns = 5 * SECOND, .cpu_ns = 100 * SECOND, .points = first, .count = 2
	};
	struct node_usage_sample now = { .at_ns = 15 * SECOND,
					 .wall_ms = 77000,
					 .cpu_ns = 115 * SECOND,
					 .memory_bytes = 64 * MIB,
					 .points = second,
					 .count = 2 };
	Tripod__V1__Usage u;
	scoped_arena a = { 0 };

	node_usage_sort(&before);
	node_usage_sort(&now);
	CHECK(node_usage_between(&a, &before, &now, &u));
	CHECK_INT(u.time_ms, 77000);
	CHECK_INT(u.window_ms, 10000);
	CHECK_INT(u.cpu_nano, 1500000000);
	CHECK_INT(u.memory_kib, 64 * 1024);
	CHECK_STR(print(&a, &u), "a/p/c=25000000 b/p/c=500000000");
	CHECK_INT(u.container_memory_kib[0], 3 * 1024);
	CHECK(!node_usage_between(&a, &now, &now, &u));
}

TEST(node_usage_step, leaves_out_pods_that_were_not_measured_twice)
{
	static const struct {
		const char *what, *want;
		struct node_usage_point changed;
	} table[] = {
		{ "nothing", "n/p/a=0 n/p/b=0 n/q/a=0", { "n/p/b", "2", "", true, SECOND, 0 } },
		{ "a restart", "n/q/a=0", { "n/p/b", "9", "", true, SECOND, 0 } },
		{ "ended", "n/q/a=0", { "n/p/b", "2", "", false, 0, 0 } },
		{ "a new container", "n/q/a=0", { "n/p/c", "2", "", true, SECOND, 0 } },
		{ "a smaller counter", "n/q/a=0", { "n/p/b", "2", "", true, SECOND - 1, 0 } },
		{ "a twin", "n/q/a=0", { "n/p/a", "1", "", true, SECOND, 0 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct node_usage_point first[] = { point("n/p/a", "1", SECOND),
						    point("n/p/b", "2", SECOND),
						    point("n/q/a", "3", SECOND) };
		struct node_usage_point second[] = { first[0], table[i].changed, first[2] };
		struct node_usage_sample before = { .at_ns = 1, .points = first, .count = 3 };
		struct node_usage_sample now = { .at_ns = SECOND, .points = second, .count = 3 };
		Tripod__V1__Usage u;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		node_usage_sort(&now);
		CHECK(node_usage_between(&a, &before, &now, &u));
		if (strcmp(print(&a, &u), table[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s: %s", table[i].what, print(&a, &u));
	}
}
