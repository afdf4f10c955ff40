/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: Traefik's Middlewares. Input: the spec of one as JSON, which is stored as n/m. It is either refused with a
 * reason, or becomes steps that agents accept. How to build and run: docs/internals/tests/fuzzing.md.
 */
#include "api/machinery/codec/json.h"
#include "ctrl/gateway/guards.h"
#include "tests/fuzz/fuzz.h"

static void ignore_watch(struct client *c, struct client_watch *watch)
{
}

static void ignore_owner(struct client *c, void *owner)
{
}

static void convert_middleware(struct reconcile *rc)
{
	struct gateway_memory memory = { 0 };
	struct gateway_run r = {
		.rc = rc, .a = rc->arena, .memory = &memory, .table = &gateway_table_part
	};
	struct guards g = { .r = &r,
			    .a = rc->arena,
			    .kind = KIND_MIDDLEWARE,
			    .owner = cache_get(rc->kinds[KIND_MIDDLEWARE], "n", "m") };
	const char *steps;

	if (g.owner == NULL)
		return;
	guards_add_reference(&g, "n-m@kubernetescrd");
	steps = guards_finish(&g);
	ASSERT(steps != NULL ? gateway_steps_are_valid(BYTES_STR(steps)) : g.fault.message != NULL);
	gateway_end_run(&r);
	gateway_free_memory(&memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct client_ops ops = { NULL, ignore_watch, ignore_watch, ignore_owner,
					       ignore_owner };
	static const enum controller_kind read[] = { KIND_MIDDLEWARE, KIND_SECRET, KIND_SERVICE };
	struct cache_kind *kinds[KIND_COUNT] = { 0 };
	struct client client = { .ops = &ops };
	struct value object = value_object(), spec;
	scoped_arena a = { 0 };
	scoped_err struct err *e = json_parse(&a, BYTES(data, size), &spec);
	struct client_watch *watch;
	struct cache *cache;
	struct plan plan;

	if (e != NULL)
		return 0;
	value_set_str(&a, value_need_object(&a, &object, "metadata"), "uid", "1");
	value_set(&a, &object, "spec", spec);
	cache = cache_open(&client);
	for (size_t i = 0; i < ARRAY_SIZE(read); i++)
		kinds[read[i]] = cache_watch(cache, kind_resource(read[i]), NULL);
	watch = &kinds[KIND_MIDDLEWARE]->watch;
	watch->on_event(watch,
			&(struct client_event){ CLIENT_PUT, "n", "m",
						BYTES_STR(arena_json_text(&a, &object)), NULL, 1 });
	plan_init(&plan, &a, 1);
	convert_middleware(&(struct reconcile){ .arena = &a, .kinds = kinds, .plan = &plan });
	cache_close(cache);
	return 0;
}
