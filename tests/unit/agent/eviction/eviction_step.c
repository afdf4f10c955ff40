/* SPDX-License-Identifier: Apache-2.0 */
/* Decisions of node-pressure eviction: thresholds, conditions over time, ranking of pods,
 * messages. */
#include "agent/node/eviction/eviction_step.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define GIB (UINT64_C(1) << 30)
#define MIB (UINT64_C(1) << 20)

/* A node without any pressure. */
static const struct eviction_observation enough[EVICTION_SIGNALS] = {
	{ 4 * GIB, 8 * GIB },    { 50 * GIB, 100 * GIB }, { 900, 1000 },
	{ 50 * GIB, 100 * GIB }, { 900, 1000 },           { 30000, 32768 },
};

TEST(eviction_step, finds_the_resource_under_pressure)
{
	static const struct {
		enum eviction_signal signal;
		uint64_t available;
		enum eviction_signal want;
		const char *conditions; /* M memory, D disk, P processes. */
	} table[] = {
		{ EVICTION_MEMORY, 100 * MIB, EVICTION_SIGNALS, "---" },
		{ EVICTION_MEMORY, 100 * MIB - 1, EVICTION_MEMORY, "M--" },
		{ EVICTION_NODEFS, 10 * GIB, EVICTION_SIGNALS, "---" },
		{ EVICTION_NODEFS, 10 * GIB - 1, EVICTION_NODEFS, "-D-" },
		{ EVICTION_NODEFS_INODES, 49, EVICTION_NODEFS_INODES, "-D-" },
		{ EVICTION_IMAGEFS, 14 * GIB, EVICTION_IMAGEFS, "-D-" },
		/* Like kubelet, there is no default threshold for processes. */
		{ EVICTION_PIDS, 0, EVICTION_SIGNALS, "---" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct eviction_observation seen[EVICTION_SIGNALS];
		struct eviction_state s = { 0 };
		char text[] = "---";

		memcpy(seen, enough, sizeof(seen));
		seen[table[i].signal].available = table[i].available;
		CHECK_INT(eviction_observe(&s, &eviction_defaults, seen, 1000000, 300000),
			  table[i].want);
		for (size_t c = 0; c < EVICTION_CONDITIONS; c++)
			if (s.pressure[c])
				text[c] = "MDP"[c];
		CHECK_STR(text, table[i].conditions);
	}
}

TEST(eviction_step, memory_is_short_near_the_limit_of_all_pods)
{
	static const struct {
		uint64_t limit, working_set, available;
		enum eviction_signal want;
	} table[] = {
		{ 0, 3 * GIB, 4 * GIB, EVICTION_SIGNALS },
		{ 7 * GIB, GIB, 4 * GIB, EVICTION_SIGNALS },
		{ 3 * GIB, 3 * GIB - 100 * MIB, 100 * MIB, EVICTION_SIGNALS },
		{ 3 * GIB, 3 * GIB - 99 * MIB, 99 * MIB, EVICTION_MEMORY },
		{ 3 * GIB, 3 * GIB + MIB, 0, EVICTION_MEMORY },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct eviction_observation seen[EVICTION_SIGNALS];
		struct eviction_state s = { 0 };

		memcpy(seen, enough, sizeof(seen));
		eviction_bound_memory(&seen[EVICTION_MEMORY], table[i].limit, table[i].working_set);
		CHECK(seen[EVICTION_MEMORY].available == table[i].available);
		CHECK_INT(eviction_observe(&s, &eviction_defaults, seen, 1000000, 300000),
			  table[i].want);
	}
}

TEST(eviction_step, memory_comes_first_and_unknown_resources_are_ignored)
{
	struct eviction_observation seen[EVICTION_SIGNALS] = { { 1, 8 * GIB }, { 1, 100 * GIB } };
	struct eviction_state s = { 0 };

	CHECK_INT(eviction_observe(&s, &eviction_defaults, seen, 1000000, 300000), EVICTION_MEMORY);
	CHECK(s.pressure[EVICTION_MEMORY_PRESSURE] && s.pressure[EVICTION_DISK_PRESSURE]);
	seen[EVICTION_MEMORY] = seen[EVICTION_NODEFS] = (struct eviction_observation){ 0 };
	CHECK_INT(eviction_observe(&s, &eviction_defaults, seen, 1000000, 0), EVICTION_SIGNALS);
}

TEST(eviction_step, conditions_end_after_the_transition_period)
{
	struct eviction_observation low[EVICTION_SIGNALS];
	struct eviction_state s = { 0 };

	memcpy(low, enough, sizeof(low));
	low[EVICTION_MEMORY].available = 1;
	CHECK_INT(eviction_observe(&s, &eviction_defaults, low, 1000, 300000), EVICTION_MEMORY);
	CHECK_INT(eviction_observe(&s, &eviction_defaults, enough, 300999, 300000),
		  EVICTION_SIGNALS);
	CHECK(s.pressure[EVICTION_MEMORY_PRESSURE]);
	eviction_observe(&s, &eviction_defaults, enough, 301000, 300000);
	CHECK(!s.pressure[EVICTION_MEMORY_PRESSURE]);
}

/* Soft thresholds take effect after their grace period; pressure ends after the minimum reclaim. */
TEST(eviction_step, soft_thresholds_have_a_grace_period_and_a_minimum_reclaim)
{
	static const struct {
		int64_t at_s;
		uint64_t available_mib;
		enum eviction_signal want;
		bool hard, pressure;
	} table[] = {
		{ 10, 600, EVICTION_SIGNALS, false, false },
		/* Below the soft threshold, but not for long enough. */
		{ 20, 499, EVICTION_SIGNALS, false, true },
		{ 49, 499, EVICTION_SIGNALS, false, true },
		{ 50, 499, EVICTION_MEMORY, false, true },
		{ 60, 99, EVICTION_MEMORY, true, true },
		/* Below both the soft (100 MiB) and the hard (50 MiB) threshold. */
		{ 70, 149, EVICTION_MEMORY, true, true },
		{ 80, 150, EVICTION_MEMORY, false, true },
		{ 90, 549, EVICTION_MEMORY, false, true },
		{ 100, 550, EVICTION_SIGNALS, false, false },
		/* The grace period starts again. */
		{ 110, 499, EVICTION_SIGNALS, false, true },
	};
	struct eviction_thresholds t = eviction_defaults;
	struct eviction_state s = { 0 };

	CHECK_OK(eviction_threshold_set(t.soft, "memory.available", "500Mi"));
	CHECK_ERR(eviction_thresholds_check(&t), ERR_BAD_REQUEST);
	CHECK_OK(eviction_grace_set(&t, "memory.available", "30s"));
	CHECK_OK(eviction_thresholds_check(&t));
	CHECK_ERR(eviction_grace_set(&t, "memory.available", "0s"), ERR_BAD_REQUEST);
	CHECK_OK(eviction_threshold_set(t.reclaim, "memory.available", "50Mi"));
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct eviction_observation seen[EVICTION_SIGNALS];

		memcpy(seen, enough, sizeof(seen));
		seen[EVICTION_MEMORY].available = table[i].available_mib * MIB;
		CHECK_INT(eviction_observe(&s, &t, seen, table[i].at_s * 1000, 0), table[i].want);
		CHECK(s.hard[EVICTION_MEMORY] == table[i].hard);
		CHECK(s.pressure[EVICTION_MEMORY_PRESSURE] == table[i].pressure);
	}
}

TEST(eviction_step, parses_thresholds)
{
	struct eviction_thresholds t = eviction_defaults;

	CHECK_OK(eviction_threshold_set(t.of, "memory.available", "1Gi"));
	CHECK_INT(eviction_threshold_amount(&t.of[EVICTION_MEMORY], 8 * GIB), GIB);
	CHECK_OK(eviction_threshold_set(t.of, "nodefs.available", "2.5%"));
	CHECK_INT(eviction_threshold_amount(&t.of[EVICTION_NODEFS], 1000), 25);
	CHECK_OK(eviction_threshold_set(t.of, "nodefs.available", "0%"));
	CHECK_INT(eviction_threshold_amount(&t.of[EVICTION_NODEFS], 1000), 0);
	CHECK_ERR(eviction_threshold_set(t.of, "nodefs", "1%"), ERR_BAD_REQUEST);
	CHECK_ERR(eviction_threshold_set(t.of, "nodefs.available", "101%"), ERR_BAD_REQUEST);
	CHECK_ERR(eviction_threshold_set(t.of, "nodefs.available", "nan%"), ERR_BAD_REQUEST);
	CHECK_ERR(eviction_threshold_set(t.of, "nodefs.available", "-1"), ERR_BAD_REQUEST);
	CHECK_ERR(eviction_threshold_set(t.of, "nodefs.available", "much"), ERR_BAD_REQUEST);
}

static struct value *pod_of(struct arena *a, const char *name, const char *memory, int priority)
{
	struct value *v = ARENA_NEW(a, struct value);
	const char *text =
		arena_printf(a,
			     "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"priority\":%d,"
			     "\"containers\":[{\"name\":"
			     "\"c\",\"resources\":{\"requests\":{\"memory\":\"%s\"}}}]}}",
			     name, priority, memory);

	CHECK_OK(json_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}

TEST(eviction_step, ranks_pods)
{
	scoped_arena a = { 0 };
	const struct eviction_pod pods[] = {
		{ .pod = pod_of(&a, "modest", "100Mi", 0), .memory_bytes = 90 * MIB },
		{ .pod = pod_of(&a, "important", "10Mi", 1000), .memory_bytes = 900 * MIB },
		{ .pod = pod_of(&a, "over", "10Mi", 0), .memory_bytes = 20 * MIB },
		{ .pod = pod_of(&a, "far-over", "10Mi", 0), .memory_bytes = 30 * MIB },
		{ .pod = pod_of(&a, "critical", "1Mi", 2000000000), .memory_bytes = 950 * MIB },
	};
	struct eviction_pod left[ARRAY_SIZE(pods)];
	static const char *const order[] = { "far-over", "over", "important", "modest" };
	size_t n = ARRAY_SIZE(pods);

	memcpy(left, pods, sizeof(pods));
	for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
		const struct eviction_pod *p = eviction_choose(EVICTION_MEMORY, left, n);

		CHECK(p != NULL);
		CHECK_STR(value_cstr(&a, value_path(p->pod, "metadata.name")), order[i]);
		left[p - left] = left[--n];
	}
	CHECK(eviction_choose(EVICTION_MEMORY, left, n) == NULL);
}

TEST(eviction_step, stops_the_pod_that_most_exceeds_its_claims)
{
	static const struct {
		struct {
			int priority;
			uint64_t claims_excess, files;
		} pods[2];
		int chosen; /* -1 = none. */
	} table[] = {
		{ { { 0, 5 * MIB }, { 0, 9 * MIB } }, 1 },
		{ { { 0, 5 * MIB }, { 1000, 9 * MIB } }, 1 },
		{ { { 0, 5 * MIB }, { 2000000000, 9 * MIB } }, 0 },
		{ { { 0, 5 * MIB }, { 0, 0, 2 * MIB } }, 0 },
		{ { { 0, 5 * MIB }, { 0, 0, 9 * MIB } }, -1 },
		{ { { 0, 4096 }, { 0, 0 } }, -1 },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct eviction_pod pods[2];
		const struct eviction_pod *p;

		for (size_t k = 0; k < ARRAY_SIZE(pods); k++)
			pods[k] = (struct eviction_pod){
				.pod = pod_of(&a, "p", "1Mi", table[i].pods[k].priority),
				.disk.bytes = table[i].pods[k].files,
				.claims_excess_bytes = table[i].pods[k].claims_excess
			};
		p = eviction_choose_exceeding(pods, ARRAY_SIZE(pods));
		CHECK_INT(p != NULL ? p - pods : -1, table[i].chosen);
	}
}

TEST(eviction_step, checks_limits_of_ephemeral_storage)
{
	static const struct {
		const char *pod;
		uint64_t container_mib, pod_mib;
		const char *want;
	} table[] = {
		{ "{}", 900, 900, NULL },
		{ "{\"limits\":{\"ephemeral-storage\":\"10Mi\"}}", 10, 10, NULL },
		{ "{\"limits\":{\"ephemeral-storage\":\"10Mi\"}}", 1, 11,
		  "Pod ephemeral local storage usage exceeds the total limit of containers "
		  "10Mi. " },
		{ "{\"limits\":{\"ephemeral-storage\":\"10Mi\"}}", 11, 9,
		  "Container c exceeded its local ephemeral storage limit \"10Mi\". " },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const struct eviction_container c = { .name = "c",
						      .disk = { table[i].container_mib * MIB, 1 } };
		struct eviction_pod p = { .disk = { table[i].pod_mib * MIB, 1 },
					  .containers = &c,
					  .container_count = 1 };
		const char *text = arena_printf(
			&a, "{\"spec\":{\"containers\":[{\"name\":\"c\",\"resources\":%s}]}}",
			table[i].pod);
		const char *said;
		struct value v;

		CHECK_OK(json_parse(&a, BYTES_STR(text), &v));
		p.pod = &v;
		said = eviction_over_limit(&a, &p);
		CHECK_INT(said == NULL, table[i].want == NULL);
		if (said != NULL)
			CHECK_STR(said, table[i].want);
	}
}

TEST(eviction_step, checks_limits_of_volumes)
{
	static const struct {
		const char *empty_dir;
		uint64_t used_mib;
		const char *want;
	} table[] = {
		{ "{}", 900, NULL },
		{ "{\"sizeLimit\":\"0\"}", 900, NULL },
		{ "{\"sizeLimit\":\"2Mi\"}", 2, NULL },
		{ "{\"sizeLimit\":\"2Mi\"}", 3,
		  "Usage of EmptyDir volume \"v\" exceeds the limit \"2Mi\". " },
		/* The size of its tmpfs limits it. */
		{ "{\"sizeLimit\":\"2Mi\",\"medium\":\"Memory\"}", 3, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const struct eviction_volume v = { .name = "v",
						   .disk = { table[i].used_mib * MIB, 1 } };
		struct eviction_pod p = { .volumes = &v, .volume_count = 1 };
		const char *text = arena_printf(
			&a, "{\"spec\":{\"volumes\":[{\"name\":\"v\",\"emptyDir\":%s}]}}",
			table[i].empty_dir);
		const char *said;
		struct value pod;

		CHECK_OK(json_parse(&a, BYTES_STR(text), &pod));
		p.pod = &pod;
		said = eviction_over_limit(&a, &p);
		CHECK_INT(said == NULL, table[i].want == NULL);
		if (said != NULL)
			CHECK_STR(said, table[i].want);
	}
}

TEST(eviction_step, builds_messages)
{
	scoped_arena a = { 0 };
	const struct eviction_container c = { .name = "c",
					      .memory_bytes = 52 * MIB,
					      .disk = { 3 * MIB, 7 } };
	const struct eviction_pod p = { .pod = pod_of(&a, "p", "10Mi", 0),
					.containers = &c,
					.container_count = 1 };
	const struct eviction_observation memory = { 64 * MIB, 8 * GIB },
					  disk = { 1 * MIB, 100 * MIB };

	CHECK_STR(eviction_message(&a, EVICTION_MEMORY, &eviction_defaults.of[EVICTION_MEMORY],
				   &memory, &p),
		  "The node was low on resource: memory. Threshold quantity: 100Mi, available: "
		  "64Mi. Container c was using 52Mi, request is 10Mi, has larger consumption of "
		  "memory. ");
	CHECK_STR(eviction_message(&a, EVICTION_NODEFS, &eviction_defaults.of[EVICTION_NODEFS],
				   &disk, &p),
		  "The node was low on resource: ephemeral-storage. Threshold quantity: 10Mi, "
		  "available: 1Mi. Container c was using 3Mi, request is 0, has larger consumption "
		  "of ephemeral-storage. ");
}
