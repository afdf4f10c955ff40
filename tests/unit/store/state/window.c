/* SPDX-License-Identifier: Apache-2.0 */
/* Watch windows: from which change on they have everything. */
#include "store/window.h"

#include "store/kv.h"
#include "base/limits.h"
#include "tests/lib/test.h"

static void add_change(struct windows *ws, uint64_t id, const char *key)
{
	struct change c = { .id = id, .kv = kv_new(BYTES_STR(key), BYTES_STR("value")) };

	c.kv->version = 1;
	c.kv->mod_revision = (int64_t)id + 100;
	windows_add(ws, &c);
	store_kv_unref(c.kv);
}

static uint64_t floor_of(struct windows *ws, const char *from, const char *to)
{
	const struct key_range range = key_range(BYTES_STR(from), BYTES_STR(to));

	return window_set_floor_id(ws, windows_of(ws, &range));
}

TEST(store_window, the_floor_of_a_range_is_that_of_its_highest_window)
{
	struct windows ws;

	/* Each window keeps at most one change. */
	windows_init(&ws, 10, 109, sizeof(struct change));
	CHECK_INT(floor_of(&ws, "/registry/pods/", "/registry/pods0"), 10);
	for (uint64_t id = 10; id < 20; id++)
		add_change(&ws, id, id < 15 ? "/registry/nodes/a" : "/registry/pods/a");
	CHECK_INT(floor_of(&ws, "/registry/", "/registry0"), 10);
	/* Only committed changes are dropped. */
	windows_trim(&ws, 18, 0);
	CHECK_INT(floor_of(&ws, "/registry/nodes/", "/registry/nodes0"), 14);
	CHECK_INT(floor_of(&ws, "/registry/pods/", "/registry/pods0"), 18);
	CHECK_INT(floor_of(&ws, "/registry/", "/registry0"), 18);
	CHECK_INT(floor_of(&ws, "/registry/leases/", "/registry/leases0"), 10);
	windows_trim(&ws, 20, 0);
	CHECK_INT(floor_of(&ws, "/registry/pods/", "/registry/pods0"), 19);
	CHECK_INT(floor_of(&ws, "/registry/nodes/", "/registry/nodes0"), 14);
	windows_deinit(&ws);
}

TEST(store_window, the_largest_window_pays_for_the_limit_of_all)
{
	const size_t len = (size_t)LIMIT_WATCH_BYTES / 100;
	scoped_free uint8_t *value = mem_zalloc(len);
	struct store_kv *kv = kv_new(BYTES_STR("/registry/pods/a"), BYTES(value, len));
	struct windows ws;

	windows_init(&ws, 1, 1, INT64_MAX);
	add_change(&ws, 1, "/registry/nodes/a");
	kv->version = kv->mod_revision = 200;
	for (uint64_t id = 100; id < 200; id++)
		windows_add(&ws, &(struct change){ id, kv, kv });
	add_change(&ws, 200, "/registry/leases/a");
	windows_trim(&ws, 100, 0);
	CHECK_INT(floor_of(&ws, "/registry/", "/registry0"), 1);
	windows_trim(&ws, 201, 0);
	CHECK_INT(floor_of(&ws, "/registry/pods/", "/registry/pods0"), 125);
	CHECK_INT(floor_of(&ws, "/registry/nodes/", "/registry/nodes0"), 1);
	CHECK_INT(floor_of(&ws, "/registry/leases/", "/registry/leases0"), 1);
	store_kv_unref(kv);
	windows_deinit(&ws);
}

TEST(store_window, compaction_frees_the_ring_and_keeps_later_changes_in_order)
{
	struct window_iter it;
	struct windows ws;

	windows_init(&ws, 1, 100, INT64_MAX);
	for (uint64_t id = 1; id <= 1000; id++)
		add_change(&ws, id, id % 2 == 0 ? "/registry/a.io/pods/a" : "other");
	windows_trim(&ws, 1, 1091);
	CHECK(ws.count == 1 && bytes_eq_str(ws.kinds[0]->prefix, "/registry/a.io/pods/"));
	CHECK(ws.kinds[0]->cap <= 64 && ws.rest.cap <= 64);
	window_seek(&it, &ws, (struct window_set){ .many = true }, 1);
	for (uint64_t id = 991; id <= 1000; id++)
		CHECK_INT(window_next(&it)->id, id);
	CHECK(window_next(&it) == NULL);
	windows_deinit(&ws);
}
