/* SPDX-License-Identifier: Apache-2.0 */
/* io: list the containers of finished pods -> measure, choose and remove (worker) -> events. */
#include "agent/node/eviction/finished_logs.h"

#include <libgen.h>
#include <sys/stat.h>

#define LOG_COMPONENT "eviction"
#include "agent/storage/disk/remove.h"
#include "agent/storage/disk/usage.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "base/log.h"
#include "base/map.h"

struct container_logs {
	const char *pod_uid, *container, *dir;
	bool is_removed;
};

struct removal {
	struct finished_logs_request request;
	struct loop_job job;
	struct arena arena;
	struct map finished;      /* A set of UIDs. */
	struct space_item *items; /* Of struct container_logs. */
	size_t count;
};

static void add_pod(void *data, const struct value *pod, const struct value *status,
		    const char *cgroup)
{
	const struct value *phase = value_get(status, "phase");
	struct removal *r = data;

	if (value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		map_set(&r->finished, BYTES_STR(metadata_uid(&r->arena, pod)), r);
}

static void add_container(void *data, const struct pod_container_view *view)
{
	struct removal *r = data;
	struct arena *a = &r->arena;
	struct container_logs *logs;

	if (view->running || view->log_path[0] == '\0' ||
	    map_get(&r->finished, BYTES_STR(view->pod_uid)) == NULL)
		return;
	logs = ARENA_NEW(a, struct container_logs);
	*logs = (struct container_logs){ arena_strdup(a, view->pod_uid),
					 arena_strdup(a, view->name),
					 dirname(arena_strdup(a, view->log_path)) };
	ARENA_GROW_BY_COUNT(a, r->items, r->count);
	r->items[r->count++] = (struct space_item){ .data = logs };
}

static uint64_t measure_logs(const struct finished_logs_request *r,
			     const struct container_logs *logs)
{
	struct disk_usage usage = { 0 };
	struct stat st;

	if (stat(logs->dir, &st) == 0 && st.st_dev == r->device)
		disk_usage_add(logs->dir, &usage);
	return r->unit == SPACE_BYTES ? usage.bytes : usage.inodes;
}

static void run_removal(struct loop_job *job)
{
	struct removal *r = container_of(job, struct removal, job);
	uint64_t total = 0;

	for (size_t i = 0; i < r->count; i++) {
		r->items[i].amount = measure_logs(&r->request, r->items[i].data);
		total += r->items[i].amount;
	}
	if (total < r->request.lacking && space_is_negligible(r->request.unit, total))
		return;
	space_sort_largest_first(r->items, r->count);
	r->count = space_choose(r->items, r->count, r->request.lacking);
	for (size_t i = 0; i < r->count; i++) {
		struct container_logs *logs = r->items[i].data;
		scoped_err struct err *e = disk_remove(logs->dir);

		logs->is_removed = e == NULL;
		if (e != NULL)
			log_warn("cannot remove the logs of a finished pod", LOG_ERR(e));
	}
}

static void on_removed(struct loop_job *job)
{
	scoped_free struct removal *r = container_of(job, struct removal, job);

	for (size_t i = 0; i < r->count; i++) {
		const struct container_logs *logs = r->items[i].data;

		if (logs->is_removed)
			agent_pods_warn(
				r->request.pods, logs->pod_uid, "LogsRemoved",
				arena_printf(
					&r->arena,
					"the node needed the space of the logs of container %s",
					logs->container));
	}
	arena_deinit(&r->arena);
	r->request.done(r->request.data);
}

void finished_logs_remove(const struct finished_logs_request *request)
{
	struct removal *r = NEW(struct removal);

	r->request = *request;
	agent_pods_each_pod(request->pods, add_pod, r);
	agent_pods_each(request->pods, add_container, r);
	map_deinit(&r->finished);
	worker_submit(request->worker, &r->job, run_removal, on_removed);
}
