/* SPDX-License-Identifier: Apache-2.0 */
/* An agent registers its Node when it starts, but not while it is running. */
#include <limits.h>

#include "agent/node/node.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"

static const struct node_facts facts = { .machine_id = "m",
					 .system_uuid = "u",
					 .boot_id = "b",
					 .kernel_version = "6.1",
					 .os_image = "Debian",
					 .architecture = "amd64",
					 .cpus = 4,
					 .memory_bytes = UINT64_C(32) << 30,
					 .storage_bytes = UINT64_C(100) << 30,
					 .pods = 110 };
static const struct node_identity identity = { .name = "n1",
					       .addresses = { "10.0.0.1" },
					       .address_count = 1,
					       .version = "v1.36.0",
					       .runtime_version = "runc://1.1.5" };

struct agents {
	struct fake_clock clock;
	struct fake_client client;
	struct node *node;
	bool closed, events;
	int reboots;
};

static void state_of(void *data, struct node_state *ret)
{
	(void)data;
	*ret = (struct node_state){ 0 };
}

static void on_node(void *data, const struct value *node)
{
	(void)data;
	(void)node;
}

static void on_closed(void *data)
{
	((struct agents *)data)->closed = true;
}

static void run(struct agents *t, uint64_t for_ms)
{
	fake_client_run(&t->client, t->clock.now_ms + for_ms);
}

static void open_node(struct agents *t)
{
	t->node = node_open(&(struct node_config){ .client = &t->client.client,
						   .clock = &t->clock.clock,
						   .identity = &identity,
						   .facts = &facts,
						   .state = state_of,
						   .on_node = on_node,
						   .events = t->events,
						   .data = t });
}

static void start_agent(struct agents *t)
{
	open_node(t);
	run(t, 1000);
}

static void stop_agent(struct agents *t)
{
	t->closed = false;
	node_close(t->node, on_closed, t);
	run(t, 1000);
	CHECK(t->closed);
}

static bool is_true(struct agents *t, const char *path)
{
	scoped_arena a = { 0 };
	const struct value *node;

	node = fake_client_get(&t->client, &a, "nodes", "", "n1");
	return value_true(value_path(node, path));
}

TEST(node_register, a_deleted_node_is_not_registered_again_before_a_restart)
{
	struct agents t = { 0 };

	fake_clock_init(&t.clock, test_seed());
	fake_client_init(&t.client, &t.clock);
	start_agent(&t);
	CHECK_INT(fake_client_count(&t.client, "nodes"), 1);
	/* Like kubectl drain followed by kubectl delete node. */
	fake_client_change(&t.client, "nodes", "", "n1", "{\"spec\":{\"unschedulable\":true}}");
	run(&t, 1000);
	fake_client_remove(&t.client, "nodes", "", "n1");
	run(&t, 20 * 60 * 1000);
	CHECK_INT(fake_client_count(&t.client, "nodes"), 0);
	stop_agent(&t);
	start_agent(&t);
	CHECK_INT(fake_client_count(&t.client, "nodes"), 1);
	CHECK(!is_true(&t, "spec.unschedulable"));
	stop_agent(&t);
	fake_client_deinit(&t.client);
	fake_clock_deinit(&t.clock);
}

TEST(node_register, it_can_be_closed_at_each_step_of_the_registration)
{
	for (int steps = 0; steps < 20; steps++) {
		struct agents t = { .events = true };

		fake_clock_init(&t.clock, test_seed());
		fake_client_init(&t.client, &t.clock);
		open_node(&t);
		for (int i = 0; i < steps; i++)
			if (!fake_client_step(&t.client))
				fake_clock_step(&t.clock, t.clock.now_ms + 1000);
		stop_agent(&t);
		fake_client_deinit(&t.client);
		fake_clock_deinit(&t.clock);
	}
}

static void count_reboots(void *data, const char *ns, const char *name)
{
	struct agents *t = data;
	scoped_arena a = { 0 };

	t->reboots +=
		value_is(value_get(fake_client_get(&t->client, &a, "events", ns, name), "reason"),
			 "Rebooted");
}

TEST(node_register, another_boot_id_is_reported_once)
{
	struct agents t = { .events = true };

	fake_clock_init(&t.clock, test_seed());
	fake_client_init(&t.client, &t.clock);
	fake_client_put(&t.client,
			"{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"n1\"},"
			"\"status\":{\"nodeInfo\":{\"bootID\":\"earlier\"}}}");
	for (int i = 0; i < 2; i++) {
		start_agent(&t);
		run(&t, 10000);
		stop_agent(&t);
	}
	fake_client_each(&t.client, "events", count_reboots, &t);
	CHECK_INT(t.reboots, 1);
	fake_client_deinit(&t.client);
	fake_clock_deinit(&t.clock);
}

TEST(node_register, maintains_the_status_of_a_node_created_by_someone_else)
{
	struct agents t = { 0 };
	scoped_arena a = { 0 };

	fake_clock_init(&t.clock, test_seed());
	fake_client_init(&t.client, &t.clock);
	start_agent(&t);
	fake_client_remove(&t.client, "nodes", "", "n1");
	run(&t, 1000);
	fake_client_put(&t.client, "{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{"
				   "\"name\":\"n1\"},\"spec\":{\"unschedulable\":true}}");
	run(&t, 1000);
	CHECK_INT(value_count(value_path(fake_client_get(&t.client, &a, "nodes", "", "n1"),
					 "status.conditions")),
		  4);
	CHECK(is_true(&t, "spec.unschedulable"));
	stop_agent(&t);
	fake_client_deinit(&t.client);
	fake_clock_deinit(&t.clock);
}

TEST(node_register, a_new_connection_ends_the_wait_after_failures)
{
	const struct fake_fault fault = {
		.kind = FAKE_DROP, .verb = "create", .resource = "nodes", .times = 6
	};
	struct agents t = { 0 };

	fake_clock_init(&t.clock, test_seed());
	fake_client_init(&t.client, &t.clock);
	fake_client_fail(&t.client, &fault);
	start_agent(&t);
	run(&t, 6250); /* With any jitter, attempt 6 is over at 6.2 s, and 7 not before 6.3 s. */
	CHECK_INT(fake_client_count(&t.client, "nodes"), 0);
	node_registration_retry(t.node);
	run(&t, 1);
	CHECK_INT(fake_client_count(&t.client, "nodes"), 1);
	stop_agent(&t);
	fake_client_deinit(&t.client);
	fake_clock_deinit(&t.clock);
}

static const char *read_heartbeat_time(struct agents *t, struct arena *a)
{
	const struct value *node = fake_client_get(&t->client, a, "nodes", "", "n1");

	return value_cstr(a, value_get(value_at(value_path(node, "status.conditions"), 0),
				       "lastHeartbeatTime"));
}

TEST(node_register, nodes_that_start_together_report_at_different_times)
{
	int first = INT_MAX, last = 0;

	for (uint64_t node = 0; node < 30; node++) {
		struct agents t = { 0 };
		scoped_arena a = { 0 };
		const char *before;
		int second = 20;

		arena_init(&a, 0);
		fake_clock_init(&t.clock, test_seed() + node);
		fake_client_init(&t.client, &t.clock);
		run(&t, 1); /* A time of 0 means that no report was sent. */
		start_agent(&t);
		run(&t, 19000);
		before = read_heartbeat_time(&t, &a);
		for (; second < 400 && strcmp(read_heartbeat_time(&t, &a), before) == 0; second++)
			run(&t, 1000);
		first = min(first, second);
		last = max(last, second);
		stop_agent(&t);
		fake_client_deinit(&t.client);
		fake_clock_deinit(&t.clock);
	}
	CHECK(first >= 300 && last <= 312);
	CHECK(last - first >= 3);
}
