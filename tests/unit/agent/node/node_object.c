/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Node object: when its status is reported, which differences are ignored, and the times of
 * conditions.
 */
#include "agent/node/node.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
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
static const struct node_label labels[] = { { "zone", "a" } };
static const struct node_identity identity = { .name = "n1",
					       .addresses = { "10.0.0.1" },
					       .address_count = 1,
					       .version = "v1.36.0",
					       .runtime_version = "runc://1.1.5",
					       .labels = labels,
					       .label_count = 1,
					       .port = 10250 };

/* The Node as a watch returns it after its creation: normalized and without empty fields. */
static struct value node_of(struct arena *a, const struct node_state *state, int64_t now_ms)
{
	struct type t = type_builtin(K8S_CORE_V1_NODE);
	scoped_buf json = { 0 }, stored = { 0 };
	struct value v;

	node_object_new(a, &identity, &facts, state, now_ms, &json);
	CHECK_OK(codec_json_read(a, t, BYTES(arena_dup(a, json.data, json.len), json.len), NULL,
				 &v));
	codec_storage_write(t, NULL, &v, &stored);
	CHECK_OK(codec_storage_read(a, BYTES(arena_dup(a, stored.data, stored.len), stored.len), &t,
				    &v));
	return v;
}

static struct value patch_of(struct arena *a, const struct buf *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES(arena_dup(a, json->data, json->len), json->len), &v));
	return v;
}

static const char *ready_field(struct arena *a, const struct value *patch, const char *field)
{
	const struct value *list = value_path(patch, "status.conditions");

	for (size_t i = 0; i < value_count(list); i++) {
		if (value_is(value_get(value_at(list, i), "type"), "Ready"))
			return value_cstr(a, value_get(value_at(list, i), field));
	}
	return "";
}

TEST(node_object, setup_incomplete_appears_with_the_first_missing_part)
{
	static const struct node_state whole = { 0 }, lost = { .setup_missing = "routes: gone" };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	const struct value *condition;
	struct value node, patch;

	node = node_of(&a, &whole, 1000);
	CHECK_INT(value_count(value_path(&node, "status.conditions")), 4);
	CHECK(node_object_status(&a, &node, &identity, &facts, &lost, 2000, false, &out));
	patch = patch_of(&a, &out);
	condition = value_at(value_path(&patch, "status.conditions"), 4);
	CHECK(value_is(value_get(condition, "type"), "SetupIncomplete"));
	CHECK(value_is(value_get(condition, "status"), "True"));
	CHECK(value_is(value_get(condition, "message"), "routes: gone"));
	node = node_of(&a, &lost, 2000);
	buf_reset(&out);
	CHECK(node_object_status(&a, &node, &identity, &facts, &whole, 3000, false, &out));
	patch = patch_of(&a, &out);
	condition = value_at(value_path(&patch, "status.conditions"), 4);
	CHECK(value_is(value_get(condition, "status"), "False"));
}

TEST(node_object, status_is_sent_only_after_a_change)
{
	static const struct node_state ready = { 0 }, not = { .not_ready = "no network" },
				       full = { .disk_pressure = true };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value node, patch;

	node = node_of(&a, &ready, 1000000);
	CHECK_STR(value_cstr(&a, value_path(&node, "status.capacity.memory")), "32Gi");
	CHECK(!node_object_status(&a, &node, &identity, &facts, &ready, 2000000, false, &out));
	CHECK(node_object_status(&a, &node, &identity, &facts, &ready, 2000000, true, &out));
	patch = patch_of(&a, &out);
	CHECK_STR(ready_field(&a, &patch, "lastHeartbeatTime"), "1970-01-01T00:33:20Z");
	CHECK_STR(ready_field(&a, &patch, "lastTransitionTime"), "1970-01-01T00:16:40Z");
	buf_reset(&out);
	CHECK(node_object_status(&a, &node, &identity, &facts, &full, 2000000, false, &out));
	buf_reset(&out);
	CHECK(node_object_status(&a, &node, &identity, &facts, &not, 2000000, false, &out));
	patch = patch_of(&a, &out);
	CHECK_STR(ready_field(&a, &patch, "reason"), "KubeletNotReady");
	CHECK_STR(ready_field(&a, &patch, "message"), "no network");
	CHECK_STR(ready_field(&a, &patch, "lastTransitionTime"), "1970-01-01T00:33:20Z");
}

TEST(node_object, a_part_that_the_agent_does_not_report_is_no_change)
{
	static const struct node_state ready = { 0 };
	struct node_identity hollow = identity;
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value node = node_of(&a, &ready, 1000);

	CHECK(identity.port != 0);
	hollow.port = 0;
	CHECK(!node_object_status(&a, &node, &hollow, &facts, &ready, 2000, false, &out));
}

TEST(node_object, extended_resources_of_the_capacity_are_allocatable)
{
	static const struct node_state ready = { 0 };
	static const char name[] = "example.com/dongle";
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value node = node_of(&a, &ready, 1000), patch;

	value_set_str(&a, value_path(&node, "status.capacity"), name, "4");
	CHECK(node_object_status(&a, &node, &identity, &facts, &ready, 2000, false, &out));
	patch = patch_of(&a, &out);
	CHECK(value_is(value_get(value_path(&patch, "status.allocatable"), name), "4"));
	CHECK(value_get(value_path(&patch, "status.capacity"), name) == NULL);

	value_set_str(&a, value_path(&node, "status.allocatable"), name, "4");
	CHECK(!node_object_status(&a, &node, &identity, &facts, &ready, 2000, false, &out));

	value_remove(value_path(&node, "status.capacity"), name);
	buf_reset(&out);
	CHECK(node_object_status(&a, &node, &identity, &facts, &ready, 2000, false, &out));
	patch = patch_of(&a, &out);
	CHECK_INT(value_get(value_path(&patch, "status.allocatable"), name)->type, VALUE_NULL);
}

TEST(node_object, events_report_changed_conditions)
{
	static const struct node_state ready = { 0 },
				       full = { .not_ready = "x", .disk_pressure = true };
	const char *changes[NODE_CHANGES_MAX];
	scoped_arena a = { 0 };
	struct value node = node_of(&a, &ready, 0);

	CHECK_INT(node_object_changes(NULL, &ready, changes), 4);
	CHECK_STR(changes[0], "NodeHasSufficientMemory");
	CHECK_STR(changes[3], "NodeReady");
	CHECK_INT(node_object_changes(&node, &ready, changes), 0);
	CHECK_INT(node_object_changes(&node, &full, changes), 2);
	CHECK_STR(changes[0], "NodeHasDiskPressure");
	CHECK_STR(changes[1], "NodeNotReady");
}

TEST(node_object, corrects_its_labels_and_keeps_those_of_others)
{
	static const struct node_state ready = { 0 };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct value node, patch, *set;

	node = node_of(&a, &ready, 0);
	CHECK(!node_object_labels(&a, &node, &identity, &facts, &out));
	set = value_path(&node, "metadata.labels");
	value_set(&a, set, "of-others", value_str("x"));
	value_set(&a, set, "zone", value_str("b"));
	CHECK(node_object_labels(&a, &node, &identity, &facts, &out));
	patch = patch_of(&a, &out);
	set = value_path(&patch, "metadata.labels");
	CHECK_INT(value_count(set), 1);
	CHECK(value_is(value_get(set, "zone"), "a"));
}

TEST(node_object, an_existing_node_reports_its_address_to_the_cloud)
{
	static const struct node_state ready = { 0 };
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };
	struct node_identity in_cloud = identity;
	struct value node = node_of(&a, &ready, 0), patch;

	in_cloud.external_cloud = true;
	CHECK(node_object_status(&a, &node, &in_cloud, &facts, &ready, 0, false, &out));
	patch = patch_of(&a, &out);
	CHECK(value_is(value_get(value_path(&patch, "metadata.annotations"),
				 "alpha.kubernetes.io/provided-node-ip"),
		       identity.addresses[0]));
}

TEST(node_object, reserved_resources_are_not_allocatable_and_taints_are_registered)
{
	static const struct node_taint taints[] = { { "example.com/gpu", "yes", "NoSchedule" },
						    { "slow", "", "NoExecute" } };
	static const struct node_state ready = { 0 };
	struct node_facts reserved = facts;
	struct node_identity tainted = identity;
	scoped_arena a = { 0 };
	scoped_buf json = { 0 };
	struct value node;

	reserved.reserved_cpu_milli = 1500;
	reserved.reserved_memory_bytes = UINT64_C(2) << 30;
	reserved.pods = 30;
	tainted.taints = taints;
	tainted.taint_count = ARRAY_SIZE(taints);
	node_object_new(&a, &tainted, &reserved, &ready, 0, &json);
	CHECK_OK(json_parse(&a, buf_bytes(&json), &node));
	CHECK_STR(value_cstr(&a, value_path(&node, "status.capacity.cpu")), "4");
	CHECK_STR(value_cstr(&a, value_path(&node, "status.allocatable.cpu")), "2500m");
	CHECK_STR(value_cstr(&a, value_path(&node, "status.allocatable.memory")), "31457280Ki");
	CHECK_STR(value_cstr(&a, value_path(&node, "status.allocatable.pods")), "30");
	CHECK_INT(value_count(value_path(&node, "spec.taints")), 2);
	CHECK_STR(value_cstr(&a, value_get(value_at(value_path(&node, "spec.taints"), 0), "value")),
		  "yes");
	CHECK(value_get(value_at(value_path(&node, "spec.taints"), 1), "value") == NULL);
}
