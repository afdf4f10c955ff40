/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: node-pressure eviction.
 *
 *   every 10 s: observe the node -> conditions
 *     -> memory or processes are short: evict one pod
 *     -> or else measure pods with disk limits, and evict those above them
 *     -> no pod was evicted: take the next action of a disk's account -> observe again -> repeat
 *
 * Memory pressure is handled without waiting for disk measurements.
 *
 * Like kubelet, evicts one pod at a time, and the next one only after the last has ended or had
 * time to do so, since its memory and files still count.
 */
#include "agent/node/eviction/eviction.h"

#define LOG_COMPONENT "eviction"
#include "agent/node/eviction/eviction_survey.h"
#include "agent/node/eviction/finished_logs.h"
#include "agent/runtime/image/image.h"
#include "agent/pod/admit.h"
#include "api/client/events.h"
#include "api/machinery/metadata.h"
#include "base/cause/cause.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/metrics.h"

#define CHECK_MS   10000 /* evictionMonitoringPeriod */
#define CLEANUP_MS 30000 /* podCleanupTimeout */
#define GRACE_S    1     /* immediateEvictionGracePeriodSeconds */

#define EVICTIONS(signal)                                                                          \
	{                                                                                          \
		.name = "kubelet_evictions",                                                       \
		.help = "[ALPHA] Cumulative number of pod evictions by eviction signal",           \
		.labels = "eviction_signal=\"" signal "\"", .on_use = true                         \
	}
static struct metric evictions[EVICTION_SIGNALS] = {
	[EVICTION_MEMORY] = EVICTIONS("memory.available"),
	[EVICTION_NODEFS] = EVICTIONS("nodefs.available"),
	[EVICTION_NODEFS_INODES] = EVICTIONS("nodefs.inodesFree"),
	[EVICTION_IMAGEFS] = EVICTIONS("imagefs.available"),
	[EVICTION_IMAGEFS_INODES] = EVICTIONS("imagefs.inodesFree"),
	[EVICTION_PIDS] = EVICTIONS("pid.available"),
};

__attribute__((constructor)) static void register_evictions(void)
{
	for (size_t i = 0; i < ARRAY_SIZE(evictions); i++)
		metric_register(&evictions[i]);
}

struct eviction {
	struct eviction_config config;
	struct events *events;
	struct clock_timer check_timer;
	struct eviction_observation seen[EVICTION_SIGNALS];
	enum eviction_signal signal; /* The resource that is being reclaimed. */
	struct eviction_survey survey;
	enum { IDLE, REMOVING_IMAGES, REMOVING_LOGS, MEASURING_BACKUPS, MEASURING_PODS } state;
	struct loop_job job;
	struct stored_backups backups; /* Belongs to the job. */
	/* The action for a disk that is under way. */
	enum space_action action;
	const struct space_account *account;
	struct shortage *shortage;
	char *victim; /* uid of the last evicted pod; NULL = none. */
	uint64_t evicted_ms;
	struct closing closing;
};

static void reclaim_images(struct eviction *e, void (*done)(void *data))
{
	struct runtime *r = e->config.runtime;

	if (runtime_is_cri(r))
		r->ops->reclaim_images(r, done, e);
	else
		images_reclaim(e->config.images, done, e);
}

static void observe_pods(struct eviction *e)
{
	struct runtime *r = e->config.runtime;
	struct runtime_stats pods = { 0 };
	scoped_err struct err *err = r->ops->stats(r, e->config.keys->cgroup, &pods);

	if (err == NULL)
		eviction_bound_memory(&e->seen[EVICTION_MEMORY], pods.memory_limit_bytes,
				      pods.memory_needed_bytes);
}

/* Observes the node and updates its conditions. Returns the signal to act on, or
 * EVICTION_SIGNALS. */
static enum eviction_signal observe_node(struct eviction *e)
{
	const struct config_agent *keys = e->config.keys;
	const uint64_t now_ms = clock_now_ms(e->config.clock);
	struct node_space *space = e->config.space;
	const struct eviction_state before = space->pressure;
	enum eviction_signal signal;

	e->config.measure_space(e->config.data);
	eviction_measure(e->seen);
	node_space_observe(space, e->seen);
	observe_pods(e);
	signal = eviction_observe(&space->pressure, &keys->eviction, e->seen, (int64_t)now_ms,
				  keys->pressure_transition_ms);
	node_space_follow_pressure(space, &keys->eviction, now_ms);
	if (memcmp(before.pressure, space->pressure.pressure, sizeof(before.pressure)) != 0)
		e->config.on_change(e->config.data);
	return signal;
}

static void finish_close(struct eviction *e)
{
	const struct closing closing = e->closing;

	events_close(e->events);
	stored_backups_deinit(&e->config.space->backups);
	free(e->victim);
	free(e);
	closing_end(closing);
}

/* ---- Eviction of pods ---- */

static bool looks_for_excess(const struct eviction *e)
{
	return e->survey.kind == SURVEY_DISKS && e->action == SPACE_EVICT_EXCEEDING;
}

static const struct eviction_pod *choose_pod(struct eviction *e)
{
	struct eviction_pod *pods = eviction_survey_pods(&e->survey);
	struct space_item *items =
		arena_alloc(&e->survey.arena, e->survey.pod_count * sizeof(*items));
	size_t count = 0;

	if (looks_for_excess(e))
		return eviction_choose_exceeding(pods, e->survey.pod_count);
	if (e->survey.kind == SURVEY_MEMORY || e->action == SPACE_EVICT_ANY)
		return eviction_choose(e->signal, pods, e->survey.pod_count);
	for (struct eviction_pod *p = pods; p < pods + e->survey.pod_count; p++)
		if (!admit_is_critical(p->pod))
			items[count++] = (struct space_item){
				e->account->unit == SPACE_BYTES ? p->disk.bytes : p->disk.inodes, p
			};
	count = space_find_holders(e->account, items, count);
	for (size_t i = 0; i < count; i++)
		pods[i] = *(const struct eviction_pod *)items[i].data;
	return eviction_choose(e->signal, pods, count);
}

/* Returns whether there was one. */
static bool evict_pod(struct eviction *e)
{
	const struct eviction_pod *p = choose_pod(e);
	const struct eviction_thresholds *t = &e->config.keys->eviction;
	static const struct cause *const causes[] = {
		[EVICTION_MEMORY_PRESSURE] = CAUSE(EvictedForMemory),
		[EVICTION_DISK_PRESSURE] = CAUSE(EvictedForDisk),
		[EVICTION_PID_PRESSURE] = CAUSE(EvictedForPIDs),
	};
	bool hard = e->config.space->pressure.hard[e->signal] || looks_for_excess(e);
	struct arena *a = &e->survey.arena;
	const char *uid, *message;
	struct err *err;

	if (p == NULL) {
		if (!looks_for_excess(e))
			log_warn("the node is under pressure, but no pod can be evicted",
				 LOG_STR("resource", eviction_resource(e->signal)));
		return false;
	}
	uid = metadata_uid(a, p->pod);
	if (looks_for_excess(e))
		message = eviction_message_of_excess(a, e->account->available, p);
	else
		message = eviction_message(a, e->signal,
					   hard ? &t->of[e->signal] : &t->soft[e->signal],
					   &e->seen[e->signal], p);
	log_warn("evicting a pod", LOG_STR("pod", metadata_name(a, p->pod)),
		 LOG_STR("why", message));
	err = agent_pods_evict(e->config.pods, uid, causes[eviction_signals[e->signal].condition],
			       message, true, hard ? GRACE_S : t->pod_grace_s);
	metric_add(&evictions[e->signal], err == NULL);
	err_free(err); /* The pod ended meanwhile. */
	free(e->victim);
	e->victim = mem_strdup(uid);
	e->evicted_ms = clock_now_ms(e->config.clock);
	return true;
}

/* Evicts the pods that exceed their own disk limits, regardless of node pressure. Returns whether
 * there were any. */
static bool evict_over_limit(struct eviction *e)
{
	const struct eviction_pod *pods = eviction_survey_pods(&e->survey);
	bool any = false;

	for (size_t i = 0; i < e->survey.pod_count; i++) {
		const char *message = eviction_over_limit(&e->survey.arena, &pods[i]);
		struct err *err;

		if (message == NULL || admit_is_critical(pods[i].pod))
			continue;
		err = agent_pods_evict(e->config.pods, e->survey.pods[i].uid,
				       CAUSE(StorageLimitExceeded), message, false, GRACE_S);
		any |= err == NULL;
		err_free(err); /* The pod ended meanwhile. */
	}
	return any;
}

struct search {
	const char *uid;
	bool runs;
};

static void check_container(void *data, const struct pod_container_view *view)
{
	struct search *s = data;

	s->runs |= view->running && strcmp(view->pod_uid, s->uid) == 0;
}

/* Whether containers of the last evicted pod are still running. */
static bool victim_is_running(struct eviction *e)
{
	struct search s = { .uid = e->victim };

	if (e->victim == NULL || clock_now_ms(e->config.clock) - e->evicted_ms >= CLEANUP_MS)
		return false;
	agent_pods_each(e->config.pods, check_container, &s);
	return s.runs;
}

/* Returns false if there is no such pod. */
static bool measure_pods(struct eviction *e, enum survey_kind kind)
{
	if (!eviction_survey_start(&e->survey, e->config.counter, e->config.pods, kind))
		return false;
	e->state = MEASURING_PODS;
	return true;
}

static void report_threshold(struct eviction *e, enum eviction_signal signal)
{
	const struct event_about about = { .api_version = "v1",
					   .kind = "Node",
					   .name = e->config.keys->name,
					   .uid = e->config.keys->name };
	scoped_free char *message =
		mem_printf("Attempting to reclaim %s", eviction_resource(signal));

	events_emit(e->events, &about, EVENT_WARNING, "EvictionThresholdMet", message);
}

/* ---- Disks ---- */

/* The next round begins with the cheapest action again. */
static void end_round(struct eviction *e)
{
	bool has_changed = false;

	for (size_t i = 0; i < SPACE_USES; i++) {
		for (size_t unit = 0; unit < SPACE_UNITS; unit++) {
			struct shortage *h = &e->config.space->shortages[i][unit];

			has_changed |= h->reached != h->next;
			h->reached = h->next;
			h->next = SPACE_REMOVE_IMAGES;
		}
	}
	if (has_changed)
		e->config.on_change(e->config.data);
}

static void on_acted(void *data);

static void run_measure_backups(struct loop_job *job)
{
	struct eviction *e = container_of(job, struct eviction, job);

	stored_backups_measure(e->config.keys->dir, &e->backups);
}

static void on_backups_measured(struct loop_job *job)
{
	struct eviction *e = container_of(job, struct eviction, job);

	stored_backups_deinit(&e->config.space->backups);
	e->config.space->backups = e->backups;
	e->backups = (struct stored_backups){ 0 };
	on_acted(e);
}

/* Returns false if there is nothing to wait for. */
static bool begin_action(struct eviction *e, const struct space_account *s, uint64_t device)
{
	if (e->action == SPACE_REMOVE_IMAGES) {
		e->state = REMOVING_IMAGES;
		reclaim_images(e, on_acted);
		return true;
	}
	if (e->action == SPACE_REMOVE_LOGS) {
		e->state = REMOVING_LOGS;
		finished_logs_remove(
			&(struct finished_logs_request){ e->config.pods, e->config.counter, device,
							 s->unit, space_lacking(s), on_acted, e });
		return true;
	}
	if (e->action == SPACE_OFFER_BACKUPS) {
		e->state = MEASURING_BACKUPS;
		worker_submit(e->config.counter, &e->job, run_measure_backups, on_backups_measured);
		return true;
	}
	if (e->action == SPACE_EVICT_EXCEEDING) {
		e->signal = EVICTION_NODEFS;
		e->survey.claims_device = device;
	} else {
		e->signal = node_space_signal(e->config.space, s);
		e->survey.claims_device = 0;
	}
	memcpy(e->survey.uses, s->uses, sizeof(s->uses));
	return measure_pods(e, SURVEY_DISKS);
}

static void continue_round(struct eviction *e)
{
	ASSERT(e->state == IDLE);
	for (size_t i = 0; i < SPACE_USES; i++) {
		const struct space_disk *d = &e->config.space->disks.items[i];

		for (enum space_unit unit = 0; unit < SPACE_UNITS; unit++) {
			const struct space_account *s = &d->accounts[unit];
			struct shortage *h = &e->config.space->shortages[i][unit];

			e->account = s;
			e->shortage = h;
			while ((e->action = space_next_action(s, h->next)) != SPACE_NO_ACTION) {
				h->next = e->action;
				if (begin_action(e, s, d->device))
					return;
				h->next = e->action + 1;
			}
		}
	}
	end_round(e);
}

/* The action has freed all that it can. */
static void on_acted(void *data)
{
	struct eviction *e = data;

	e->state = IDLE;
	if (e->closing.has_begun) {
		finish_close(e);
		return;
	}
	if (e->shortage->next == e->action) /* Otherwise the round has begun again. */
		e->shortage->next++;
	observe_node(e);
	continue_round(e);
}

/* signal: the result of an observation in this turn. */
static void begin_round(struct eviction *e, enum eviction_signal signal)
{
	if (victim_is_running(e))
		return;
	if (signal != EVICTION_SIGNALS && eviction_is_disk(signal))
		report_threshold(e, signal);
	continue_round(e);
}

/* ---- Checks ---- */

static void on_surveyed(struct eviction_survey *s)
{
	struct eviction *e = s->data;
	bool has_evicted = false;

	e->state = IDLE;
	if (!e->closing.has_begun)
		has_evicted = s->kind == SURVEY_LIMITS ? evict_over_limit(e) : evict_pod(e);
	if (has_evicted && (s->kind == SURVEY_LIMITS ||
			    (s->kind == SURVEY_DISKS && e->action == SPACE_EVICT_HOLDER)))
		e->config.space->cleanup_end_ms = clock_now_ms(e->config.clock) + CLEANUP_MS;
	eviction_survey_deinit(s);
	if (e->closing.has_begun)
		finish_close(e);
	else if (has_evicted)
		end_round(e);
	else if (s->kind == SURVEY_DISKS)
		on_acted(e);
	else
		begin_round(e, observe_node(e));
}

static void on_check(struct clock_timer *t)
{
	struct eviction *e = container_of(t, struct eviction, check_timer);
	const struct eviction_state *pressure = &e->config.space->pressure;
	enum survey_kind kind = SURVEY_LIMITS;

	clock_timer_start(t, CHECK_MS);
	if (e->state != IDLE)
		return;
	e->signal = observe_node(e);
	/* Disk pressure can last without any eviction, and must not hide this signal. */
	if (e->signal != EVICTION_MEMORY &&
	    (pressure->hard[EVICTION_PIDS] || pressure->soft[EVICTION_PIDS]))
		e->signal = EVICTION_PIDS;
	if (e->signal == EVICTION_MEMORY || e->signal == EVICTION_PIDS) {
		if (victim_is_running(e))
			return;
		report_threshold(e, e->signal);
		kind = SURVEY_MEMORY;
	}
	if (!measure_pods(e, kind))
		begin_round(e, e->signal);
}

/* ---- Open and close ---- */

struct eviction *eviction_open(const struct eviction_config *config)
{
	struct eviction *e = NEW(struct eviction);

	e->config = *config;
	e->events = events_open(config->client, config->clock, "kubelet", config->keys->name);
	e->survey = (struct eviction_survey){ .runtime = config->runtime,
					      .volumes = config->volumes,
					      .dir = config->keys->dir,
					      .done = on_surveyed,
					      .data = e };
	clock_timer_init(&e->check_timer, config->clock, on_check);
	clock_timer_start(&e->check_timer, 0);
	return e;
}

bool eviction_pressure(const struct eviction *e, enum eviction_condition condition)
{
	return e->config.space->pressure.pressure[condition];
}

static void on_end(struct clock_timer *t)
{
	finish_close(container_of(t, struct eviction, check_timer));
}

void eviction_close(struct eviction *e, void (*closed)(void *data), void *data)
{
	closing_begin(&e->closing, closed, data);
	reclaim_images(e, NULL);
	clock_timer_stop(&e->check_timer);
	if (e->state != IDLE && e->state != REMOVING_IMAGES)
		return;
	clock_timer_init(&e->check_timer, e->config.clock, on_end);
	clock_timer_start(&e->check_timer, 0);
}
