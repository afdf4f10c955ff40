/* SPDX-License-Identifier: Apache-2.0 */
/* The messages to CSI drivers. */
#include "agent/csi/csi_volume.h"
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
