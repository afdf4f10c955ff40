/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: one volume. Each tick reads the kernel's state, runs volume_step and starts its effects.
 *
 * Nothing here waits for a disk, so the agent can fail a gate even while I/O hangs. Until the masters
 * have answered once, the volume is left as it is.
 */
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define LOG_COMPONENT "replicated"
#include "agent/network/wireguard/wireguard.h"
#include "agent/storage/replicated/replicated_impl.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "base/backoff.h"
#include "base/log.h"

#define BUSY_TICK_MS      250
#define WRITER_TICK_MS    1000
#define HOLDER_TICK_MS    10000
#define CALL_MS           5000
#define CALL_RETRY_MS     100
#define CALL_RETRY_MS_MAX 2000
#define PREPARING_MAX     8
#define FILLS_MAX         2 /* From one source, whose writes each snapshot multiplies. */

static uint64_t now_ms(const struct replicated_volume *v)
{
	return loop_now_ms(v->all->config.loop);
}

void replicated_volume_wake(struct replicated_volume *v)
{
	if (v->all->state != NODE_CLOSING)
		loop_timer_start(&v->tick, 0);
}

/* ---- the record ---- */

static void log_changes(const struct replicated_volume *v, const struct replicated_record *next)
{
	if (next->epoch != v->record.epoch || strcmp(next->writer, v->record.writer) != 0)
		log_info("the writer of a volume", LOG_STR("volume", v->name),
			 LOG_STR("node", next->writer), LOG_INT("epoch", next->epoch));
	COPIES_FOR(c, next) {
		const struct volume_copy *was = replicated_copy_on(&v->record, c->node);

		if (was == NULL || was->state != c->state)
			log_info("the state of a copy", LOG_STR("volume", v->name),
				 LOG_STR("node", c->node),
				 LOG_STR("state", replicated_copy_states[c->state]));
	}
}

static struct err *set_record(struct replicated_volume *v, const struct client_answer *answer)
{
	struct value object = value_null();
	const struct volume_copy *own;
	struct replicated_record next;
	scoped_arena a = { 0 };
	struct arena old = v->arena;

	if (answer->err == NULL || answer->err->code != ERR_NOT_FOUND)
		TRY(client_answer_read(&a, answer, &object));
	next = replicated_read(&a, &object);
	log_changes(v, &next);
	own = replicated_copy_on(&next, v->all->config.keys->name);
	v->port = own == NULL ? 0 : own->port ?: v->port;
	v->object = object;
	v->record = next;
	v->revision = answer->revision;
	v->knowledge = RECORD_KNOWN;
	v->arena = a;
	a = old;
	replicated_records_changed(v->all);
	return NULL;
}

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	struct replicated_volume *v = container_of(call, struct replicated_volume, call);
	scoped_err struct err *e = set_record(v, answer);
	struct job_retry *retry = &v->call_retry;

	if (e != NULL && e->code != ERR_CONFLICT) {
		if (retry->delay_ms == 0)
			log_warn("cannot read or write the record of a volume",
				 LOG_STR("volume", v->name), LOG_ERR(e));
		retry->delay_ms = backoff_next(retry->delay_ms, CALL_RETRY_MS, CALL_RETRY_MS_MAX);
		retry->at_ms = now_ms(v) + retry->delay_ms;
	} else if (v->calling == CALL_WRITING) {
		retry->delay_ms = 0;
	}
	v->is_outdated |= e != NULL;
	v->calling = CALL_NONE;
	buf_deinit(&v->body);
	replicated_volume_wake(v);
}

/* next: NULL reads. */
static void call_for_record(struct replicated_volume *v, const struct replicated_record *next)
{
	if (next != NULL) {
		scoped_arena a = { 0 };
		struct value object = value_copy(&a, &v->object);

		value_set_str(&a, &object, "apiVersion", "tripod.io/v1");
		value_set_str(&a, &object, "kind", "ReplicatedVolume");
		value_set(&a, &object, "status", replicated_status(&a, next));
		value_remove(value_get(&object, "metadata"), "managedFields");
		json_write(&v->body, &object);
	}
	v->calling = next != NULL ? CALL_WRITING : CALL_READING;
	v->is_outdated = false;
	v->call = (struct client_call){ .verb = next != NULL ? "update" : "get",
					.target = { "tripod.io", "v1", "replicatedvolumes", "",
						    v->name, next != NULL ? "status" : "" },
					.content_type = CLIENT_JSON,
					.body = buf_bytes(&v->body),
					.timeout_ms = CALL_MS,
					.done = on_answer };
	client_call(v->all->config.client, &v->call);
}

/* ---- the source ---- */

static bool runs_job(const struct replicated_volume *v, enum job_type type)
{
	const struct job_process *p = &v->lanes[job_lane(type)];

	return p->state == PROCESS_RUNNING && p->job.type == type;
}

/* NULL: none can be read now. A job of LANE_MOUNT may be formatting or repairing it. */
static const struct replicated_volume *find_source(const struct replicated_volume *v)
{
	const struct replicated_volume *source =
		map_get(&v->all->volumes, BYTES_STR(v->record.source));
	size_t fills = 0;

	if (source == NULL || source->usable_bytes == 0 || source->record.source[0] != '\0' ||
	    source->record.repair[0] != '\0' || source->lanes[LANE_MOUNT].state != PROCESS_IDLE)
		return NULL;
	MAP_FOR(const struct replicated_volume, other, &v->all->volumes)
		fills += runs_job(other, JOB_FILL) &&
			 strcmp(other->record.source, source->name) == 0;
	return fills < FILLS_MAX ? source : NULL;
}

static void describe_source(const struct replicated_volume *source, struct job_request *r)
{
	const struct config_agent *keys;
	const struct volume_copy *own;

	ASSERT(source != NULL);
	keys = source->all->config.keys;
	own = replicated_copy_on(&source->record, keys->name);
	snprintf(r->fill.volume, sizeof(r->fill.volume), "%s", source->name);
	if (own != NULL && own->state == COPY_CURRENT) {
		r->fill.number = own->number;
		r->fill.session = own->session;
	}
}

/* ---- jobs ---- */

static void end_job(struct replicated_volume *v, const struct volume_job *job,
		    const struct job_result *result)
{
	if (result->error != NULL && v->memory.retries[job->type].delay_ms < WRITER_TICK_MS)
		log_warn("an operation on a volume has failed", LOG_STR("volume", v->name),
			 LOG_STR("err", result->error));
	if (result->warning != NULL)
		log_warn("an operation on a volume has succeeded with a warning",
			 LOG_STR("volume", v->name), LOG_STR("err", result->warning));
	volume_job_ended(&v->memory, job, result, now_ms(v));
}

static void on_job(struct job_process *p, const struct job_result *result)
{
	struct replicated_volume *v = p->data;

	end_job(v, &p->job, result);
	v->is_recalculating |= p->job.type == JOB_ADD_CHECKSUMS;
	if (job_lane(p->job.type) == LANE_STORAGE) {
		v->all->preparing--;
		replicated_space_changed(v->all);
	}
	replicated_volume_wake(v);
}

/* After an upgrade all volumes get checksums, for which the kernel reads them as fast as it can. */
static bool may_add_checksums(const struct replicated_volume *v)
{
	MAP_FOR(const struct replicated_volume, other, &v->all->volumes)
		if (other != v && (other->is_recalculating || runs_job(other, JOB_ADD_CHECKSUMS)))
			return false;
	return true;
}

/* Without the routes of WireGuard, a connection to such an address would take the default route. */
static struct err *check_route(const struct replicated_volume *v, const struct volume_job *job)
{
	if ((job->type != JOB_CONNECT && job->type != JOB_ADD_CHECKSUMS) || job->address.len == 0 ||
	    wireguard_guards_copies(v->all->config.wireguard))
		return NULL;
	COPIES_FOR(c, &v->record)
		if (c->session == job->session && transport_is_tunnel(c))
			return err_new(ERR_UNAVAILABLE,
				       "the copy on node %s needs WireGuard, which is not set up",
				       c->node);
	return NULL;
}

static void start_job(struct replicated_volume *v, const struct volume_job *job)
{
	scoped_free struct job_request *request = replicated_new_request(v->all, job, v->name);
	const enum lane lane = job_lane(job->type);
	scoped_err struct err *e = NULL;

	if ((lane == LANE_STORAGE && v->all->preparing >= PREPARING_MAX) ||
	    (job->type == JOB_ADD_CHECKSUMS && !may_add_checksums(v)))
		return;
	snprintf(request->uid, sizeof(request->uid), "%.*s",
		 BYTES_ARGS(metadata_uid_bytes(&v->object)));
	if (job->type == JOB_REPAIR && strcmp(v->record.repair, REPAIR_BLOCK) != 0)
		snprintf(request->fs_type, sizeof(request->fs_type), "%s", v->record.repair);
	if (job->type == JOB_FILL)
		describe_source(find_source(v), request);
	v->lanes[lane].done = on_job;
	v->lanes[lane].data = v;
	e = check_route(v, job)
		    ?: job_process_start(&v->lanes[lane], v->all->config.loop, v->lock, request);
	if (e != NULL)
		end_job(v, job, &(struct job_result){ e->message });
	else if (lane == LANE_STORAGE)
		v->all->preparing++;
}

/* ---- a tick ---- */

/* Returns false while the ports of other volumes are not known. */
static bool choose_port(struct replicated_volume *v)
{
	bool is_taken[REPLICATED_PORTS] = { 0 };

	if (v->port != 0 || replicated_copy_on(&v->record, v->all->config.keys->name) == NULL)
		return true;
	if (!v->all->is_listed)
		return false;
	MAP_FOR(const struct replicated_volume, other, &v->all->volumes) {
		if (other->knowledge == RECORD_UNKNOWN)
			return false;
		if (other->port != 0)
			is_taken[(uint64_t)(other->port - REPLICATED_PORT_FIRST) %
				 REPLICATED_PORTS] = true;
	}
	for (int64_t i = 0; i < REPLICATED_PORTS && v->port == 0; i++)
		if (!is_taken[i])
			v->port = REPLICATED_PORT_FIRST + i;
	return true;
}

static const char *explain_kill(const struct replicated_volume *v)
{
	if (v->all->state == NODE_SHUTTING_DOWN)
		return "shuts down";
	if (strcmp(v->record.writer, v->all->config.keys->name) != 0)
		return "is no longer its writer";
	return "has lost all current copies of it";
}

static struct err *apply_effects(struct replicated_volume *v, const struct kernel_volume *k,
				 const struct volume_effects *effects)
{
	const struct replicated_config *config = &v->all->config;

	if (effects->kills_pods &&
	    !config->kill_pods(
		    config->data, v->name,
		    arena_printf(k->a,
				 "Pod was killed because it uses the volume %s, and its node %s.",
				 v->name, explain_kill(v))))
		return err_new(ERR_UNAVAILABLE, "its pods cannot be killed yet");
	if (effects->failed_gates.count > 0)
		TRY(gates_fail(k, &effects->failed_gates));
	if (effects->marks_active)
		TRY(array_mark_active(k));
	for (enum job_type type = JOB_NONE; type < JOB_TYPES; type++)
		if (effects->cancels[type] && runs_job(v, type))
			loop_process_kill(&v->lanes[job_lane(type)].process, SIGKILL);
	for (size_t i = 0; i < LANES; i++)
		if (effects->jobs[i].type != JOB_NONE)
			start_job(v, &effects->jobs[i]);
	return NULL;
}

static uint64_t next_tick_ms(const struct replicated_volume *v, const struct volume_view *view,
			     const struct volume_effects *effects)
{
	const struct replicated_record *r = &v->record;
	const bool is_wanted = strcmp(r->wanted_writer, view->node) == 0;
	const bool has_array = facts_have_devices(view->facts);
	uint64_t ms = has_array || is_wanted ? WRITER_TICK_MS : HOLDER_TICK_MS;

	for (size_t i = 0; i < LANES; i++)
		if ((view->is_busy[i] && i != LANE_COMPARE) || effects->jobs[i].type != JOB_NONE)
			return BUSY_TICK_MS;
	if (!view->may_write || view->is_shutting_down || v->driver_calls > 0 ||
	    (has_array && !is_wanted))
		return BUSY_TICK_MS;
	if (ms == HOLDER_TICK_MS && view->facts->exported_session == 0 &&
	    replicated_copy_on(r, view->node) == NULL && v->calling == CALL_NONE)
		return 0;
	for (size_t i = 0; i < JOB_TYPES; i++)
		if (v->memory.retries[i].at_ms > view->now_ms)
			ms = min(ms, v->memory.retries[i].at_ms - view->now_ms);
	return ms;
}

static void choose_transport(struct replicated_volume *v, struct volume_view *view)
{
	const struct replicated *r = v->all;
	const struct volume_copy *own = replicated_copy_on(&v->record, view->node);
	struct transport_view t = { &v->record, view->node, r->address,
				    .may_write = view->may_write, .now_ms = view->now_ms };

	if (r->tunnel_address[0] == '\0')
		return;
	t.writer = wireguard_contact(r->config.wireguard, v->record.writer);
	for (size_t i = 0; i < v->record.count; i++)
		t.holders[i] = wireguard_contact(r->config.wireguard, v->record.copies[i].node);
	for (size_t i = 0; own != NULL && i < view->facts->gate_count; i++)
		t.has_own_gate |= view->facts->gates[i].session == own->session;
	if (transport_chooses_tunnel(&t))
		view->copy_address = r->tunnel_address;
	view->outdated_session = transport_find_outdated(&t, &v->transport);
}

/* *ret_ms: until the next tick; 0 if this node has nothing to do with the volume. */
static struct err *run_step(struct replicated_volume *v, uint64_t *ret_ms)
{
	const struct replicated *r = v->all;
	scoped_arena a = { 0 };
	const struct kernel_volume k = kernel_volume_of(&a, v->name);
	struct volume_effects effects;
	struct volume_facts facts;
	struct volume_view view = {
		.record = &v->record,
		.facts = &facts,
		.node = r->config.keys->name,
		.address = r->address,
		.may_write = v->calling == CALL_NONE && !v->is_outdated && r->address[0] != '\0',
		.is_in_use = r->config.is_in_use(r->config.data, v->name),
		.is_filtered = port_filter_is_current(r),
		.is_shutting_down = r->state == NODE_SHUTTING_DOWN,
		.may_read_source = find_source(v) != NULL,
		.free_port = v->port,
		.now_ms = now_ms(v),
		.wall_s = loop_wall_ms(r->config.loop) / 1000,
	};

	for (enum lane i = 0; i < LANES; i++)
		view.is_busy[i] = job_process_is_busy(&v->lanes[i], v->lock, i);
	TRY(array_observe(&k, &facts));
	choose_transport(v, &view);
	facts.exported_session =
		view.is_busy[LANE_EXPORT]
			? EXPORT_BROKEN
			: fabric_exported(&k, view.copy_address ?: r->address, v->port);
	facts.exports_checksums = facts.exported_session > 0 && fabric_exports_checksums(&k);
	v->is_recalculating = facts_are_recalculating(&facts);
	volume_step(&view, &v->memory, &effects);
	v->has_devices = facts_have_devices(&facts) || facts.exported_session != 0 ||
			 view.is_busy[LANE_ARRAY] || view.is_busy[LANE_EXPORT];
	if (effects.is_usable)
		v->usable_bytes = facts.bytes;
	if (view.may_write && !replicated_same_status(&v->record, &effects.record))
		call_for_record(v, &effects.record);
	TRY(apply_effects(v, &k, &effects));
	*ret_ms = next_tick_ms(v, &view, &effects);
	return NULL;
}

static void on_tick(struct loop_timer *timer)
{
	struct replicated_volume *v = container_of(timer, struct replicated_volume, tick);
	struct replicated *r = v->all;
	scoped_err struct err *e = NULL;
	uint64_t ms = BUSY_TICK_MS;

	if (v->is_outdated && v->calling == CALL_NONE && now_ms(v) >= v->call_retry.at_ms)
		call_for_record(v, NULL);
	v->usable_bytes = 0;
	if ((v->knowledge == RECORD_KNOWN && r->address[0] != '\0' && choose_port(v)) ||
	    r->state == NODE_SHUTTING_DOWN)
		e = run_step(v, &ms);
	if (e != NULL) {
		log_warn("cannot look after a volume", LOG_STR("volume", v->name), LOG_ERR(e));
		ms = WRITER_TICK_MS;
	}
	if (ms > 0) {
		loop_timer_start(&v->tick, ms);
		replicated_driver_continue(v);
		return;
	}
	unlink(v->lock);
	map_remove(&r->volumes, BYTES_STR(v->name));
	replicated_volume_free(v);
	replicated_records_changed(r);
}

struct replicated_volume *replicated_volume_need(struct replicated *r, const char *name)
{
	struct replicated_volume *v = map_get(&r->volumes, BYTES_STR(name));

	if (v != NULL || !format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(name)))
		return v;
	v = NEW(struct replicated_volume);
	v->all = r;
	v->name = mem_strdup(name);
	v->lock = mem_printf("%s/%s", r->run_dir, name);
	v->record = replicated_read(&v->arena, NULL);
	v->is_outdated = v->has_devices = true;
	for (size_t i = 0; i < LANES; i++)
		v->lanes[i].state = PROCESS_INHERITED;
	map_set(&r->volumes, BYTES_STR(v->name), v);
	loop_timer_init(&v->tick, r->config.loop, on_tick);
	replicated_volume_wake(v);
	return v;
}

void replicated_volume_free(struct replicated_volume *v)
{
	loop_timer_stop(&v->tick);
	arena_deinit(&v->arena);
	free(v->name);
	free(v->lock);
	free(v);
}
