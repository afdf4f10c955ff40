/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: the volumes of a node, its free space and metrics, and the end of its agent. */
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "replicated"
#include "agent/network/wireguard/wireguard.h"
#include "agent/storage/replicated/replicated_impl.h"
#include "api/machinery/space/disks.h"
#include "api/machinery/tripod/kept_volume.h"
#include "api/machinery/tripod/volumes/replicated_closed.h"
#include "base/array.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/os/directory.h"
#include "base/os/kernel_module.h"

#define STORAGE_PART     "storage for replicated volumes"
#define MEASURE_MS       300000
#define MEASURE_RETRY_MS 10000
#define END_POLL_MS      20
#define SHUTDOWN_MS      25000 /* The service manager kills the agent soon after. */

#define COPIES_GAUGE(var, state)                                                                   \
	METRIC_WITH(var, .name = "tripod_replicated_copies",                                       \
		    .help = "Copies of replicated volumes on this node",                           \
		    .labels = "state=\"" state "\"", .type = METRIC_GAUGE_TYPE, .on_use = true)
COPIES_GAUGE(stale_copies, "stale");
COPIES_GAUGE(syncing_copies, "syncing");
COPIES_GAUGE(current_copies, "current");
METRIC_WITH(unhealthy_volumes, .name = "tripod_replicated_unhealthy_volumes",
	    .help = "Degraded and unavailable volumes that this node holds or uses",
	    .type = METRIC_GAUGE_TYPE, .on_use = true);
METRIC_WITH(syncing_bytes, .name = "tripod_replicated_syncing_bytes",
	    .help = "Upper bound of what the syncing copies on this node still lack",
	    .type = METRIC_GAUGE_TYPE, .on_use = true);

static void update_partners(const struct replicated *r)
{
	const char *node = r->config.keys->name;
	scoped_arena a = { 0 };
	const char **names = arena_alloc(&a, (r->volumes.count + 1) * (REPLICATED_COPIES_MAX + 1) *
						     sizeof(*names));
	bool has_connections = false;
	size_t count = 0;

	MAP_FOR(const struct replicated_volume, v, &r->volumes) {
		const char *writer = v->record.writer;

		has_connections |= writer[0] != '\0' || v->knowledge == RECORD_UNKNOWN;
		if (writer[0] != '\0' && strcmp(writer, node) != 0)
			names[count++] = writer;
		COPIES_FOR(c, &v->record)
			if (strcmp(c->node, node) != 0)
				names[count++] = c->node;
	}
	if (r->has_wireguard && r->state != NODE_CLOSING)
		wireguard_set_partners(r->config.wireguard, names, count, has_connections);
}

void replicated_records_changed(struct replicated *r)
{
	int64_t copies[COPY_REMOVED + 1] = { 0 }, unhealthy = 0, lacking = 0;

	MAP_FOR(const struct replicated_volume, v, &r->volumes) {
		const struct volume_copy *c = replicated_copy_on(&v->record, r->config.keys->name);

		unhealthy += replicated_is_unhealthy(&v->record);
		if (c != NULL)
			copies[c->state]++;
		if (c != NULL && c->state == COPY_SYNCING)
			lacking += c->bytes / 100 * (100 - c->percent);
	}
	metric_set(&stale_copies, copies[COPY_STALE]);
	metric_set(&syncing_copies, copies[COPY_SYNCING]);
	metric_set(&current_copies, copies[COPY_CURRENT]);
	metric_set(&unhealthy_volumes, unhealthy);
	metric_set(&syncing_bytes, lacking);
	port_filter_update(r);
	update_partners(r);
}

void replicated_wake_all(struct replicated *r)
{
	MAP_FOR(struct replicated_volume, v, &r->volumes)
		replicated_volume_wake(v);
}

struct job_request *replicated_new_request(const struct replicated *r, const struct volume_job *job,
					   const char *volume)
{
	struct job_request *request = NEW(struct job_request);

	request->job = *job;
	request->makes_directory = r->config.keys->replicated_storage == NULL;
	snprintf(request->volume, sizeof(request->volume), "%s", volume);
	snprintf(request->storage, sizeof(request->storage), "%s", r->storage);
	snprintf(request->node_dir, sizeof(request->node_dir), "%s", r->config.keys->dir);
	request->node_threshold = space_place_of(r->config.disks, SPACE_FOR_NODE).threshold_bytes;
	request->storage_threshold =
		space_place_of(r->config.disks, SPACE_FOR_COPIES).threshold_bytes;
	ip_parse(BYTES_STR(r->address), &request->source);
	return request;
}

/* A watch may lag, so an event only causes a read. */
static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct replicated *r = container_of(watch, struct replicated, watch);
	struct replicated_volume *v;

	if (event->type == CLIENT_SYNCED) {
		r->is_listed = true;
		MAP_FOR(struct replicated_volume, each, &r->volumes)
			each->is_outdated = true;
		replicated_wake_all(r);
	}
	if (event->type != CLIENT_PUT && event->type != CLIENT_DELETE)
		return;
	v = replicated_volume_need(r, event->name);
	if (v != NULL && (event->type == CLIENT_DELETE || event->revision != v->revision)) {
		v->is_outdated = true;
		replicated_volume_wake(v);
	}
}

void replicated_set_address(struct replicated *r, const struct ip *address)
{
	char text[IP_TEXT_MAX];

	if (strcmp(ip_text(address, text), r->address) == 0)
		return;
	ip_text(address, r->address);
	port_filter_update(r);
	replicated_wake_all(r);
}

bool replicated_has_wireguard(const struct replicated *r)
{
	return r->has_wireguard;
}

/* ---- free space ---- */

const char *replicated_why_closed(const struct replicated *r)
{
	if (r->missing_module != NULL)
		return r->missing_module;
	return wireguard_is_cut_off(r->config.wireguard) ? CLOSED_FOR_SILENCE : NULL;
}

static void on_measured(struct job_process *p, const struct job_result *result)
{
	struct replicated *r = container_of(p, struct replicated, measure);

	r->group_bytes = result->bytes;
	setup_report(r->config.setup, STORAGE_PART, result->error);
	if (!loop_timer_active(&r->measure_timer))
		loop_timer_start(&r->measure_timer,
				 result->error == NULL ? MEASURE_MS : MEASURE_RETRY_MS);
	r->config.on_change(r->config.data);
}

static void on_measure(struct loop_timer *timer)
{
	struct replicated *r = container_of(timer, struct replicated, measure_timer);
	scoped_free struct job_request *request =
		replicated_new_request(r, &(struct volume_job){ JOB_MEASURE }, "");
	scoped_free char *lock = mem_printf("%s/.storage", r->run_dir);
	scoped_err struct err *e = NULL;

	if (storage_kind_of(r->storage) == STORAGE_DIRECTORY) {
		const bool is_missing =
			r->config.keys->replicated_storage != NULL && access(r->storage, F_OK) != 0;

		setup_report(r->config.setup, STORAGE_PART,
			     is_missing ? "the directory of replicatedStorage does not exist"
					: NULL);
		if (is_missing)
			loop_timer_start(timer, MEASURE_RETRY_MS);
		r->config.on_change(r->config.data);
	} else if (job_process_is_busy(&r->measure, lock, LANE_STORAGE)) {
		loop_timer_start(timer, MEASURE_RETRY_MS);
	} else if ((e = job_process_start(&r->measure, r->config.loop, lock, request)) != NULL) {
		on_measured(&r->measure, &(struct job_result){ e->message });
	}
}

void replicated_space_changed(struct replicated *r)
{
	if (storage_kind_of(r->storage) != STORAGE_NONE)
		loop_timer_start(&r->measure_timer, 0);
}

/* NULL: copies are not files. The default directory is made with the first copy. */
static const char *find_directory(const struct replicated *r)
{
	if (storage_kind_of(r->storage) != STORAGE_DIRECTORY)
		return NULL;
	return r->config.keys->replicated_storage == NULL && access(r->storage, F_OK) != 0
		       ? r->config.keys->dir
		       : r->storage;
}

static int64_t measure_unused(const struct replicated *r)
{
	const char *directory = find_directory(r);
	const uint64_t threshold =
		space_place_of(r->config.disks, SPACE_FOR_COPIES).threshold_bytes;

	return directory != NULL ? replicated_directory_bytes(directory, threshold) - LAYOUT_DATA_AT
				 : r->group_bytes;
}

static bool is_kept(const struct replicated_volume *v)
{
	return strcmp(v->record.phase, KEPT_PHASE) == 0;
}

int64_t replicated_free_bytes(struct replicated *r, int64_t kept_bytes)
{
	size_t in_use = 0;

	if (replicated_why_closed(r) != NULL)
		return 0;
	MAP_FOR(const struct replicated_volume, v, &r->volumes)
		in_use += !is_kept(v);
	return in_use < REPLICATED_PORTS ? max(measure_unused(r) + kept_bytes, 0) : 0;
}

/* While a job runs, the space that it has allocated is neither free nor recorded. */
static bool has_failed_to_grow(const struct replicated_volume *v, const struct volume_copy *c)
{
	return c->bytes >= 0 && c->bytes < v->record.bytes &&
	       v->memory.retries[JOB_PREPARE].delay_ms > 0 &&
	       v->lanes[LANE_STORAGE].state == PROCESS_IDLE;
}

static void add_kept(struct arena *a, const char *name, int64_t bytes, struct space_storage *s)
{
	ARENA_GROW_BY_COUNT(a, s->kept, s->kept_count);
	s->kept[s->kept_count++] =
		(struct space_volume){ arena_strdup(a, name), { (uint64_t)max(bytes, 0), 1 } };
}

void replicated_describe_storage(struct replicated *r, struct arena *a, struct space_storage *ret)
{
	int64_t wanted = INT64_MAX;

	*ret = (struct space_storage){ find_directory(r),
				       .is_erasing = r->measure.state == PROCESS_RUNNING };
	if (ret->path != NULL)
		ret->promised_bytes = replicated_unallocated_bytes(r->storage);
	MAP_FOR(const struct replicated_volume, v, &r->volumes) {
		const struct volume_copy *c = replicated_copy_on(&v->record, r->config.keys->name);

		if (c == NULL)
			continue;
		if (c->state == COPY_REMOVED)
			ret->is_erasing |= c->problem[0] == '\0';
		else if (is_kept(v))
			add_kept(a, v->name, c->bytes, ret);
		else if (v->port == 0 && r->volumes.count > REPLICATED_PORTS)
			ret->lacks_ports = true;
		else if (has_failed_to_grow(v, c))
			wanted = min(wanted, v->record.bytes - c->bytes);
	}
	if (wanted != INT64_MAX)
		ret->wanted_bytes = (uint64_t)max(wanted - measure_unused(r), 0);
}

/* ---- open and close ---- */

struct replicated *replicated_open(const struct replicated_config *config)
{
	struct replicated *r = NEW(struct replicated);
	scoped_arena a = { 0 };
	scoped_dir *dir = NULL;

	r->config = *config;
	r->storage = config->keys->replicated_storage != NULL
			     ? mem_strdup(config->keys->replicated_storage)
			     : mem_printf("%s/" REPLICATED_CLASS, config->keys->dir);
	r->run_dir = mem_printf(REPLICATED_RUN_DIR "/%s", config->keys->name);
	r->selector = mem_strdup(replicated_selector(&a, config->keys->name));
	r->has_wireguard = kernel_module_is_available("wireguard");
	r->missing_module = replicated_missing_protection();
	if (r->has_wireguard && wireguard_copy_address(config->wireguard)->len != 0)
		ip_text(wireguard_copy_address(config->wireguard), r->tunnel_address);
	r->measure = (struct job_process){ PROCESS_INHERITED, .done = on_measured };
	loop_timer_init(&r->measure_timer, config->loop, on_measure);
	replicated_space_changed(r);
	dir = opendir(r->run_dir);
	DIR_FOR(d, dir)
		replicated_volume_need(r, d->d_name);
	update_partners(r);
	r->watch = (struct client_watch){ .target = { "tripod.io", "v1", "replicatedvolumes", "",
						      "", "" },
					  .label_selector = r->selector,
					  .on_event = on_event };
	client_watch(config->client, &r->watch);
	return r;
}

static bool has_devices(const struct replicated *r)
{
	MAP_FOR(const struct replicated_volume, v, &r->volumes)
		if (v->has_devices)
			return true;
	return false;
}

static void begin_shutdown(struct replicated *r)
{
	if (r->state != NODE_WORKING || r->volumes.count == 0)
		return;
	log_info("stopping the replicated volumes, since the machine shuts down");
	r->state = NODE_SHUTTING_DOWN;
	replicated_wake_all(r);
}

bool replicated_release(struct replicated *r)
{
	begin_shutdown(r);
	MAP_FOR(const struct replicated_volume, v, &r->volumes) {
		const struct volume_copy *c = replicated_copy_on(&v->record, r->config.keys->name);

		if (strcmp(v->record.writer, r->config.keys->name) == 0 ||
		    (c != NULL && replicated_is_present(c) &&
		     strcmp(c->problem, COPY_SHUTS_DOWN) != 0))
			return false;
	}
	return true;
}

void replicated_resume(struct replicated *r)
{
	if (r->state != NODE_SHUTTING_DOWN)
		return;
	r->state = NODE_WORKING;
	replicated_wake_all(r);
}

static void on_quiescing(struct loop_timer *timer)
{
	struct replicated *r = container_of(timer, struct replicated, end_timer);

	if (has_devices(r) && loop_now_ms(r->config.loop) < r->end_ms)
		loop_timer_start(timer, END_POLL_MS);
	else
		r->quiesced(r->quiesced_data);
}

void replicated_quiesce(struct replicated *r, bool is_shutdown, void (*done)(void *data),
			void *data)
{
	r->quiesced = done;
	r->quiesced_data = data;
	loop_timer_init(&r->end_timer, r->config.loop, on_quiescing);
	if (is_shutdown && has_devices(r)) {
		begin_shutdown(r);
		r->end_ms = loop_now_ms(r->config.loop) + SHUTDOWN_MS;
	}
	loop_timer_start(&r->end_timer, 0);
}

static void on_closing(struct loop_timer *timer)
{
	struct replicated *r = container_of(timer, struct replicated, end_timer);
	bool is_closed = replicated_driver_try_close(r) && port_filter_try_close(r);
	const struct closing closing = r->closing;

	MAP_FOR(const struct replicated_volume, v, &r->volumes)
		is_closed &= v->calling == CALL_NONE;
	if (!is_closed) {
		loop_timer_start(timer, END_POLL_MS);
		return;
	}
	MAP_FOR(struct replicated_volume, v, &r->volumes)
		replicated_volume_free(v);
	map_deinit(&r->volumes);
	free(r->storage);
	free(r->run_dir);
	free(r->selector);
	free(r);
	closing_end(closing);
}

void replicated_close(struct replicated *r, void (*closed)(void *data), void *data)
{
	r->state = NODE_CLOSING;
	closing_begin(&r->closing, closed, data);
	client_unwatch(r->config.client, &r->watch);
	loop_timer_stop(&r->measure_timer);
	job_process_abandon(&r->measure);
	MAP_FOR(struct replicated_volume, v, &r->volumes) {
		loop_timer_stop(&v->tick);
		for (size_t i = 0; i < LANES; i++)
			job_process_abandon(&v->lanes[i]);
	}
	loop_timer_init(&r->end_timer, r->config.loop, on_closing);
	loop_timer_start(&r->end_timer, 0);
}
