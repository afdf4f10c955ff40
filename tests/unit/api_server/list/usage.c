/* SPDX-License-Identifier: Apache-2.0 */
/* Resource usage of nodes as masters keep it. */
#include <math.h>

#include "api/server/usage/usage.h"
#include "base/limits.h"
#include "tests/lib/test.h"

static struct err *read_usage(const char *const *names, size_t name_count, size_t value_count,
			      const struct usage *before, struct usage **ret)
{
	Tripod__V1__Usage m = TRIPOD__V1__USAGE__INIT;
	uint64_t *values = mem_alloc((value_count + 1) * sizeof(*values));
	struct err *e;

	for (size_t i = 0; i < value_count; i++)
		values[i] = i + 1;
	m.time_ms = 5000;
	m.window_ms = 10000;
	m.cpu_nano = 7;
	m.container = (char **)names;
	m.n_container = name_count;
	m.container_cpu_nano = m.container_memory_kib = values;
	m.n_container_cpu_nano = m.n_container_memory_kib = value_count;
	e = usage_read(&m, before, ret);
	free(values);
	return e;
}

TEST(usage, finds_the_containers_of_a_pod)
{
	static const char *const names[] = { "a-b/p/c", "a/p-1/x", "a/p/c",
					     "a/p/d",   "a/p1/c",  "b/p/c" };
	static const struct {
		const char *ns, *pod;
		size_t first, count;
	} table[] = {
		{ "a-b", "p", 1, 1 }, { "a", "p-1", 2, 1 }, { "a", "p", 3, 2 }, { "a", "p1", 5, 1 },
		{ "b", "p", 6, 1 },   { "a", "p2", 0, 0 },  { "c", "p", 0, 0 }, { "a", "", 0, 0 },
		{ "", "a", 0, 0 },    { "a-b", "q", 0, 0 }, { "0", "p", 0, 0 },
	};
	struct usage *u;

	CHECK_OK(read_usage(names, 6, 6, NULL, &u));
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		size_t count;
		const struct usage_container *c =
			usage_find_pod(u, table[i].ns, table[i].pod, &count);

		CHECK_INT(count, table[i].count);
		CHECK_INT(c == NULL ? 0 : c->cpu_nano, table[i].first);
	}
	usage_unref(u);
}

TEST(usage, names_are_those_of_the_previous_message)
{
	static const char *const names[] = { "a/p/c", "a/p/d" };
	struct usage *u, *next;

	CHECK_OK(read_usage(names, 2, 2, NULL, &u));
	CHECK_OK(read_usage(NULL, 0, 2, u, &next));
	usage_unref(u);
	CHECK_STR(next->containers[1].name, "a/p/d");
	CHECK_ERR(read_usage(NULL, 0, 1, next, &u), ERR_PROTOCOL);
	CHECK_ERR(read_usage(NULL, 0, 2, NULL, &u), ERR_PROTOCOL);
	CHECK_OK(read_usage(NULL, 0, 0, next, &u));
	usage_unref(next);
	usage_unref(u);
}

TEST(usage, malformed_messages_are_refused)
{
	static const char *const bad[][2] = { { "b/p/c", "a/p/c" },
					      { "a/p/c", "a/p/c" },
					      { "a/p", "a/p/c" },
					      { "a/p/c", "a/p/c/d" } };
	size_t many = LIMIT_USAGE_CONTAINERS + 1;
	const char **names = mem_alloc(many * sizeof(*names));
	struct usage *u;

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		CHECK_ERR(read_usage(bad[i], 2, 2, NULL, &u), ERR_PROTOCOL);
	CHECK_ERR(read_usage((const char *const[]){ "a/p/c" }, 1, 2, NULL, &u), ERR_PROTOCOL);
	for (size_t i = 0; i < many; i++)
		names[i] = mem_printf("a/p/%05zu", i);
	CHECK_ERR(read_usage(names, many, many, NULL, &u), ERR_PROTOCOL);
	CHECK_OK(read_usage(names, many - 1, many - 1, NULL, &u));
	usage_unref(u);
	for (size_t i = 0; i < many; i++)
		free((char *)names[i]);
	free(names);
}

static int64_t time_of(struct usage_table *t, const char *node, uint64_t now_ms)
{
	struct usage *u = usage_table_get(t, node, now_ms);
	int64_t time = u == NULL ? 0 : u->time_ms;

	usage_unref(u);
	return time;
}

static void set_time(struct usage_table *t, int64_t time_ms, uint64_t now_ms)
{
	struct usage *u;

	CHECK_OK(read_usage(NULL, 0, 0, NULL, &u));
	u->time_ms = time_ms;
	usage_table_set(t, "n", u, now_ms);
}

TEST(usage, a_table_has_the_newest_measurement_of_each_node)
{
	static const char *const names[] = { "a/p/c" };
	struct usage_table *t = usage_table_new();
	Tripod__V1__MasterReport *report;
	scoped_buf packed = { 0 };
	struct usage *u;

	set_time(t, 5000, 1000);
	set_time(t, 4000, 1001); /* Late. */
	CHECK_INT(time_of(t, "n", 1001), 5000);
	CHECK_INT(time_of(t, "m", 1001), 0);
	CHECK_INT(time_of(t, "n", 1000 + USAGE_STALE_MS), 0);
	/* The node's clock was set back. */
	set_time(t, 3000, 1000 + USAGE_STALE_MS);
	CHECK_INT(time_of(t, "n", 1000 + USAGE_STALE_MS), 3000);

	CHECK_OK(read_usage(names, 1, 1, NULL, &u));
	usage_pack(u, "m", &packed);
	usage_unref(u);
	report = tripod__v1__master_report__unpack(NULL, packed.len, packed.data);
	CHECK_OK(usage_table_receive(t, report, 200000));
	tripod__v1__master_report__free_unpacked(report, NULL);
	u = usage_table_get(t, "m", 200000);
	CHECK_STR(u->containers[0].name, "a/p/c");
	CHECK_INT(u->cpu_nano, 7);
	usage_unref(u);
	CHECK_ERR(usage_table_receive(t, &(Tripod__V1__MasterReport)TRIPOD__V1__MASTER_REPORT__INIT,
				      200000),
		  ERR_PROTOCOL);
	usage_table_free(t);
}

TEST(usage, a_series_has_the_mean_of_each_minute)
{
	const uint64_t minute = 60000, start = 100 * minute;
	struct usage_series s;
	struct usage_trend h;

	usage_trend_init(&h);
	usage_trend_add(&h, start, 1000000000, 1000);
	usage_trend_add(&h, start + 10000, 2000000000, 2000);
	usage_trend_add(&h, start + 3 * minute, 500000000, 10);
	usage_series_clear(&s);
	usage_trend_sum(&h, start + 3 * minute, &s);
	CHECK(s.cpu[56] == 1.5f && s.memory_kib[56] == 1500);
	CHECK(isnan(s.cpu[57]) && isnan(s.cpu[58]) && isnan(s.cpu[55]));
	CHECK(s.cpu[59] == 0.5f && s.memory_kib[59] == 10);
	/* The sum with a second node. */
	usage_trend_sum(&h, start + 3 * minute, &s);
	CHECK(s.cpu[56] == 3 && s.memory_kib[59] == 20);
	/* An hour later nothing is left, also when measurements continue. */
	usage_series_clear(&s);
	usage_trend_sum(&h, start + 63 * minute, &s);
	for (size_t i = 0; i < USAGE_MINUTES; i++)
		CHECK(isnan(s.cpu[i]));
	usage_trend_add(&h, start + 200 * minute, 1000000000, 1);
	usage_trend_sum(&h, start + 200 * minute, &s);
	CHECK(isnan(s.cpu[58]) && s.cpu[59] == 1);
}
