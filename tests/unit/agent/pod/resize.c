/* SPDX-License-Identifier: Apache-2.0 */
/* A pod's memory limit is lowered to 1 MiB in virtual time, with a runtime that may refuse it. */
#include "agent/pod/pods_impl.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

#define POD "{\"spec\":{\"resources\":{\"limits\":{\"memory\":\"1Mi\"}}}}"

static struct outcome {
	int refused_writes;
	uint64_t used_bytes;
	bool reports_error[3]; /* After each attempt. */
} outcome;

static struct err *read_stats(struct runtime *r, const char *cgroup, struct runtime_stats *ret)
{
	*ret = (struct runtime_stats){ .memory_usage_bytes = outcome.used_bytes };
	return NULL;
}

static struct err *set_cgroup(struct runtime *r, const char *cgroup, const struct runtime_limits *l)
{
	return outcome.refused_writes-- > 0 ? err_new(ERR_INVALID, "refused") : NULL;
}

static void check_attempts(struct outcome wanted)
{
	static const struct runtime_ops ops = { .stats = read_stats, .cgroup_set = set_cgroup };
	static const struct config_agent keys = { 0 };
	struct world *world = world_new(1);
	struct runtime runtime = { .ops = &ops };
	/* While the agent closes, a worker takes no steps of its own. A test pod has no events. */
	struct pods pods = { .config = { .loop = world_loop_new(world, "agent"),
					 .runtime = &runtime,
					 .keys = &keys,
					 .cgroup = "/pods" },
			     .closing.has_begun = true };
	struct pod_tree tree = { 0 };
	struct pod_worker w = { .pods = &pods, .tree = &tree, .is_test = true };
	scoped_arena a = { 0 };

	outcome = wanted;
	CHECK_OK(json_parse(&a, BYTES_STR(arena_strdup(&a, POD)), &tree.pod));
	w.uid = arena_strdup(&a, "1");
	w.record.sandbox = SANDBOX_READY;
	record_set(&w.record.limits,
		   pod_limits_text(&a, &(struct runtime_limits){ .memory_bytes = 4 << 20 }));
	for (size_t i = 0; i < ARRAY_SIZE(wanted.reports_error); i++) {
		pod_worker_resize(&w);
		world_run_until(world, world_now_ms(world) + 11000);
		CHECK_INT(w.record.resize_error != NULL, wanted.reports_error[i]);
	}
	pod_record_deinit(&w.record);
	world_free(world);
}

TEST(pod_resize, a_refused_write_is_reported_only_if_its_retry_fails_too)
{
	check_attempts((struct outcome){ 1, 0, { false, false, false } });
	check_attempts((struct outcome){ 2, 0, { false, true, false } });
}

TEST(pod_resize, a_limit_below_the_usage_is_reported_at_once)
{
	check_attempts((struct outcome){ 0, 2 << 20, { true, true, true } });
}
