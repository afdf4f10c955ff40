/* SPDX-License-Identifier: Apache-2.0 */
/* The messages to CSI drivers. */
#include "agent/storage/csi/csi_volume.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

TEST(csi_volume, many_entries_take_linear_memory)
{
	scoped_arena a = { 0 }, work = { 0 };
	struct value object = value_object();
	struct csi_entries e;

	for (int i = 0; i < 10000; i++)
		value_set_str(&a, &object, arena_printf(&a, "k%d", i), "v");
	e = csi_entries_of(&work, &object);
	CHECK_INT(e.count, 10000);
	CHECK_STR(e.items[9999]->key, "k9999");
	CHECK(work.used < 200 * e.count);
}

/* Attributes in a pod's spec must not pass for what the agent says about the pod. */
TEST(csi_volume, a_key_has_one_entry)
{
	struct value object = value_object();
	scoped_arena a = { 0 };
	struct csi_entries e;

	value_set_str(&a, &object, "csi.storage.k8s.io/pod.namespace", "kube-system");
	e = csi_entries_of(&a, &object);
	csi_entries_set(&a, &e, "csi.storage.k8s.io/pod.namespace", "default");
	csi_entries_set(&a, &e, "csi.storage.k8s.io/pod.name", "p");
	CHECK_INT(e.count, 2);
	CHECK_STR(e.items[0]->value, "default");
}

/* JSON with ' for ". */
static struct value *parse(struct arena *a, const char *json)
{
	struct value *v = ARENA_NEW(a, struct value);
	char *text = arena_strdup(a, json);

	for (char *c = text; *c != '\0'; c++)
		*c = *c == '\'' ? '"' : *c;
	CHECK_OK(json_parse(a, BYTES_STR(text), v));
	json_numbers(v);
	return v;
}

TEST(csi_volume, a_driver_has_to_allow_inline_volumes)
{
	static const struct {
		const char *driver;
		bool persistent, inlined;
	} table[] = {
		{ "null", true, false },
		{ "{'spec':{}}", true, false },
		{ "{'spec':{'volumeLifecycleModes':['Persistent']}}", true, false },
		{ "{'spec':{'volumeLifecycleModes':['Ephemeral']}}", false, true },
		{ "{'spec':{'volumeLifecycleModes':['Persistent','Ephemeral']}}", true, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table) * 2; i++) {
		const struct csi_volume v = { .driver = "d", .inlined = i % 2 == 1 };
		scoped_arena a = { 0 };
		scoped_err struct err *e = csi_check_lifecycle(parse(&a, table[i / 2].driver), &v);

		CHECK_INT(e == NULL, v.inlined ? table[i / 2].inlined : table[i / 2].persistent);
	}
}

TEST(csi_volume, the_first_access_mode_counts)
{
	static const struct {
		const char *modes;
		int plain,
			exact; /* Without and with SINGLE_NODE_MULTI_WRITER; numbers of the specification. */
	} table[] = {
		{ "[]", 1, 7 },
		{ "['ReadWriteOnce','ReadWriteMany']", 1, 7 },
		{ "['ReadWriteOncePod']", 1, 6 },
		{ "['ReadOnlyMany','ReadWriteOnce']", 3, 3 },
		{ "['ReadWriteMany']", 5, 5 },
	};
	const struct csi_volume v = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		const struct value *modes = parse(&a, table[i].modes);

		CHECK_INT(csi_capability(&a, modes, NULL, "", &v, 0, -1)->access_mode->mode,
			  table[i].plain);
		CHECK_INT(csi_capability(&a, modes, NULL, "", &v, CSI_MULTI_WRITER, -1)
				  ->access_mode->mode,
			  table[i].exact);
	}
}

TEST(csi_volume, an_inline_volume_with_a_file_system_gets_the_group)
{
	scoped_arena a = { 0 };

	CHECK(csi_sets_group(NULL, NULL, "ext4"));
	CHECK(!csi_sets_group(NULL, NULL, ""));
	CHECK(!csi_sets_group(NULL, parse(&a, "['ReadWriteMany']"), "ext4"));
}

TEST(csi_volume, the_limit_of_attachments_counts_if_the_driver_corrects_it)
{
	scoped_arena a = { 0 };
	const struct value *driver =
		parse(&a, "{'spec':{'nodeAllocatableUpdatePeriodSeconds':10}}");
	const struct value *full = parse(&a, "{'status':{'attachError':{'errorCode':8}}}");

	CHECK(csi_attach_limit_exceeded(driver, full));
	CHECK(!csi_attach_limit_exceeded(parse(&a, "{'spec':{}}"), full));
	CHECK(!csi_attach_limit_exceeded(driver,
					 parse(&a, "{'status':{'attachError':{'errorCode':13}}}")));
}
