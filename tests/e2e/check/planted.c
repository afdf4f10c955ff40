/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bugs for the test build tests/e2e/planted/tripod. The linker puts these functions in front of the
 * real ones (ld --wrap), so the product has no code for them.
 *
 * An object with the label planted=PLACE.FAULT meets that fault at that place. For an attempt of the
 * scheduler, PLACE.FAULT is a part of the pod's name.
 */
#include <stdio.h>

#include "agent/pod/pods_impl.h"
#include "agent/pod/step.h"
#include "agent/runtime/image/image_pull.h"
#include "agent/storage/volume/volume_host.h"
#include "api/client/cache_row.h"
#include "api/machinery/metadata.h"
#include "api/machinery/table/table_rows.h"
#include "base/os/file.h"
#include "ctrl/gc/decide.h"
#include "health/judge.h"
#include "sched/sched_impl.h"
#include "tests/e2e/check/planted.h"

static volatile bool always = true;
static void *volatile kept;

static void fail_assertion(void)
{
	ASSERT(!always);
}

static void loop_forever(void)
{
	while (always)
		;
}

static void allocate_forever(void)
{
	const size_t size = 65536;

	while (always)
		kept = memset(mem_alloc(size), 1, size);
}

static __attribute__((noinline)) void recurse_forever(void)
{
	volatile char frame[1024];

	frame[0] = 1;
	if (always)
		recurse_forever();
	frame[1] = frame[0];
}

void meet_fault(const char *place, struct bytes text)
{
	static const struct {
		const char *name;
		void (*run)(void);
	} faults[] = { { "abort", fail_assertion },
		       { "loop", loop_forever },
		       { "memory", allocate_forever },
		       { "overflow", recurse_forever } };
	char mark[64];

	for (size_t i = 0; i < ARRAY_SIZE(faults) && text.len > 0; i++) {
		snprintf(mark, sizeof(mark), "%s.%s", place, faults[i].name);
		if (memmem(text.data, text.len, mark, strlen(mark)) != NULL)
			faults[i].run();
	}
}

struct bytes mark_of(const struct value *object)
{
	return value_bytes(metadata_label(object, "planted"));
}

WRAPPED(cache_read);
struct value *__wrap_cache_read(struct arena *a, const struct cache_row *row)
{
	meet_fault("controller", cache_label(row, "planted"));
	return __real_cache_read(a, row);
}

/* In a key that namespaces share. */
WRAPPED(cache_read_work);
struct value *__wrap_cache_read_work(struct arena *a, const struct work *w)
{
	struct value *object = __real_cache_read_work(a, w);

	meet_fault("shared", mark_of(object));
	return object;
}

WRAPPED(cache_row_new);
struct cache_row *__wrap_cache_row_new(const char *ns, const char *name, struct bytes object,
				       int64_t revision)
{
	meet_fault("cache", object);
	return __real_cache_row_new(ns, name, object, revision);
}

WRAPPED(sched_cycle_run);
void __wrap_sched_cycle_run(struct cache *cache, struct cycle_search *search, struct pod *pod,
			    struct arena *arena, uint64_t random, struct decision *ret)
{
	meet_fault("scheduler", BYTES_STR(pod->name));
	__real_sched_cycle_run(cache, search, pod, arena, random, ret);
}

/* On every master. It spares the part of a pod that the scheduler keeps when the pod is set aside. */
WRAPPED(sched_pod_new);
struct pod *__wrap_sched_pod_new(const struct pod_parse *how, const struct value *object,
				 int64_t revision)
{
	if (value_path(object, "spec.tolerations") != NULL)
		meet_fault("parser", mark_of(object));
	return __real_sched_pod_new(how, object, revision);
}

WRAPPED(gc_decide);
struct gc_action __wrap_gc_decide(struct arena *a, const struct gc_graph *g,
				  const struct value *object, const enum gc_owner_state *states)
{
	meet_fault("collector", mark_of(object));
	return __real_gc_decide(a, g, object, states);
}

WRAPPED(table_rows_write_stored);
struct err *__wrap_table_rows_write_stored(struct table_rows *rows, struct arena *scratch,
					   struct bytes stored, uint64_t revision, struct buf *out)
{
	meet_fault("table", stored);
	return __real_table_rows_write_stored(rows, scratch, stored, revision, out);
}

WRAPPED(judge_is_settled);
bool __wrap_judge_is_settled(const struct judge *j, const struct value *object)
{
	meet_fault("judge", mark_of(object));
	return __real_judge_is_settled(j, object);
}

/* Outside of any declared work. A marked Node belongs to no namespace. */
WRAPPED(health_plan_secrets);
struct value __wrap_health_plan_secrets(struct arena *a, const struct value *facts)
{
	VALUE_FOR(ingress, value_path(facts, "objects.ingresses"))
		meet_fault("plan", mark_of(ingress));
	VALUE_FOR(node, value_path(facts, "objects.nodes"))
		meet_fault("plan", mark_of(node));
	return __real_health_plan_secrets(a, facts);
}

WRAPPED(client_event_read);
bool __wrap_client_event_read(struct arena *a, const struct client_event *event, struct value *ret)
{
	meet_fault("network", event->object);
	return __real_client_event_read(a, event, ret);
}

WRAPPED(pod_step);
void __wrap_pod_step(const struct value *pod, const struct pod_record *record, int64_t now_ms,
		     struct pod_actions *ret)
{
	meet_fault("agent", mark_of(pod));
	__real_pod_step(pod, record, now_ms, ret);
}

/* On a thread of its own, after callbacks that declare no work. The mark is in the image's name. */
WRAPPED(image_pull_run);
struct err *__wrap_image_pull_run(struct image_pull *pull)
{
	meet_fault("pull", BYTES_STR(pull->ref->name));
	return __real_image_pull_run(pull);
}

/* The mark is in a file, so a placeholder meets the fault too. */
WRAPPED(host_remove_volumes);
struct err *__wrap_host_remove_volumes(const char *dir)
{
	scoped_arena a = { 0 };
	const char *mark = file_read_text(&a, arena_printf(&a, "%s/planted", dir), 64);

	meet_fault("removal", BYTES_STR(mark));
	return __real_host_remove_volumes(dir);
}

WRAPPED(pod_tree_new);
struct err *__wrap_pod_tree_new(struct bytes stored, struct pod_tree **ret)
{
	static const char mark[] = "agent.error";

	if (memmem(stored.data, stored.len, mark, strlen(mark)) != NULL)
		return err_new(ERR_CORRUPT, "planted");
	return __real_pod_tree_new(stored, ret);
}
