/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of encoded watch events: what is shared, and for how long. */
#include "api/machinery/schema.h"
#include "api/server/verbs/event_cache.h"
#include "base/limits.h"
#include "tests/lib/test.h"

struct fixture {
	struct world *world;
	struct api_request r;
	struct event_cache *cache;
	struct store_kv *object;
};

static void fixture_open(struct fixture *f)
{
	*f = (struct fixture){ .world = world_new(test_seed()) };
	f->r.loop = world_loop_new(f->world, "api");
	f->r.type = type_builtin(K8S_CORE_V1_POD);
	f->r.out = MEDIA_JSON;
	f->r.options.include_object = "Metadata";
	f->cache = event_cache_new(f->r.loop);
	f->object = store_kv_new(BYTES_STR("key"), BYTES_STR("value"));
}

static void fixture_close(struct fixture *f)
{
	event_cache_free(f->cache);
	store_kv_unref(f->object);
	world_free(f->world);
}

static void pass_time(struct fixture *f, uint64_t ms)
{
	world_run_until(f->world, loop_now_ms(f->r.loop) + ms);
}

static bool is_known(struct fixture *f, enum event_protocol protocol, unsigned event, bool first,
		     int64_t revision)
{
	struct event_form form = event_form(&f->r, protocol, event, first);

	return event_cache_find(f->cache, &form, f->object, revision) != NULL;
}

static void add_event(struct fixture *f, bool initial, struct bytes encoded)
{
	struct event_form form = event_form(&f->r, EVENT_HTTP, 1, false);

	event_cache_add(f->cache, &form, f->object, 7, initial, encoded);
}

TEST(event_cache, an_event_is_shared_in_the_same_form_only)
{
	struct fixture f;

	fixture_open(&f);
	add_event(&f, false, BYTES_STR("bytes"));
	CHECK(is_known(&f, EVENT_HTTP, 1, false, 7));
	CHECK(is_known(&f, EVENT_HTTP, 1, true, 7)); /* Only tables have column definitions. */
	CHECK(!is_known(&f, EVENT_HTTP, 2, false, 7));
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 8));
	CHECK(!is_known(&f, EVENT_STATE, 1, false, 7));
	f.r.out = MEDIA_PROTOBUF;
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	f.r.out = MEDIA_JSON;
	f.r.type = type_builtin(K8S_CORE_V1_NODE);
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	f.r.type = type_builtin(K8S_CORE_V1_POD);
	f.r.shape = SHAPE_OUTLINE; /* Agents must not get what others may read. */
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	f.r.shape = SHAPE_TABLE;
	f.r.shape_version = "v1";
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	add_event(&f, false, BYTES_STR("table"));
	CHECK(is_known(&f, EVENT_HTTP, 1, false, 7));
	CHECK(!is_known(&f, EVENT_HTTP, 1, true, 7));
	f.r.shape_version = "v1beta1";
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	f.r.shape_version = "v1";
	f.r.options.include_object = "None";
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	fixture_close(&f);
}

TEST(event_cache, events_live_for_an_iteration_and_initial_objects_for_seconds)
{
	struct fixture f;

	fixture_open(&f);
	add_event(&f, false, BYTES_STR("event"));
	pass_time(&f, 1);
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	add_event(&f, true, BYTES_STR("object"));
	for (int i = 0; i < 4; i++) {
		pass_time(&f, 4000);
		CHECK(is_known(&f, EVENT_HTTP, 1, false, 7)); /* Each use keeps it. */
	}
	pass_time(&f, 15000);
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	CHECK_INT(f.object->refs, 1);
	fixture_close(&f);
}

TEST(event_cache, nothing_is_added_above_the_limit)
{
	struct fixture f;
	size_t size = (size_t)LIMIT_WATCH_EVENTS_BYTES - 10;
	scoped_free char *large = mem_zalloc(size);

	fixture_open(&f);
	add_event(&f, false, BYTES(large, size));
	f.r.out = MEDIA_PROTOBUF;
	add_event(&f, false, BYTES_STR("more than ten"));
	CHECK(!is_known(&f, EVENT_HTTP, 1, false, 7));
	f.r.out = MEDIA_JSON;
	CHECK(is_known(&f, EVENT_HTTP, 1, false, 7));
	pass_time(&f, 1);
	f.r.out = MEDIA_PROTOBUF;
	add_event(&f, false, BYTES_STR("more than ten"));
	CHECK(is_known(&f, EVENT_HTTP, 1, false, 7));
	fixture_close(&f);
}
