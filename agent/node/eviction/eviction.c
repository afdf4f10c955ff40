/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: node-pressure eviction.
 *
 *   every 10 s: observe the node -> conditions
 *     -> measure pods with disk limits and evict those above them; then nothing else until the next
 *        observation
 *     -> disk pressure: remove unused images -> observe again -> still under pressure:
 *     -> measure all pods -> evict one pod -> next observation
 *
 * Memory pressure is handled without waiting for disk measurements.
 *
 * Like kubelet, evicts one pod at a time, and the next one only after the last has ended or had
 * time to do so, since its memory and files still count. Exited containers need no garbage
 * collection; their cleanup follows their exit.
 */
#include "agent/node/eviction/eviction.h"

#define LOG_COMPONENT "eviction"
#include "agent/node/eviction/eviction_survey.h"
#include "agent/runtime/image/image.h"
#include "agent/pod/admit.h"
#include "api/client/events.h"
#include "api/machinery/metadata.h"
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
	struct eviction_state state;
	struct eviction_observation seen[EVICTION_SIGNALS];
	enum eviction_signal signal; /* The resource that is being reclaimed. */
	struct eviction_survey survey;
	bool busy; /* Images are being removed, or pods measured. */
	bool measuring;
	char *victim; /* uid of the last evicted pod; NULL = none. */
	uint64_t evicted_ms;
	bool expects_room;
	int64_t reclaimed_since_ms; /* state.disk_since_ms after the last removal of images. */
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
				      pods.memory_working_set_bytes);
}

/* Observes the node and updates its conditions. Returns the signal to act on, or
 * EVICTION_SIGNALS. */
static enum eviction_signal observe_node(struct eviction *e)
{
	struct eviction_state before = e->state;
	enum eviction_signal signal;

	eviction_measure(e->config.keys->dir, e->config.runtime->image_dir, e->seen);
	observe_pods(e);
	signal = eviction_observe(&e->state, &e->config.keys->eviction, e->seen,
				  (int64_t)clock_now_ms(e->config.clock),
				  e->config.keys->pressure_transition_ms);
	if (memcmp(before.pressure, e->state.pressure, sizeof(before.pressure)) != 0)
		e->config.on_change(e->config.data);
	return signal;
}

static void finish_close(struct eviction *e)
{
	const struct closing closing = e->closing;

	events_close(e->events);
	free(e->victim);
	free(e);
	closing_end(closing);
}

/* ---- Eviction of pods ---- */

static void evict_pod(struct eviction *e)
{
	const struct eviction_pod *p =
		eviction_choose(e->signal, eviction_survey_pods(&e->survey), e->survey.pod_count);
	const struct eviction_thresholds *t = &e->config.keys->eviction;
	bool hard = e->state.hard[e->signal];
	struct arena *a = &e->survey.arena;
	const char *uid, *message;
	struct err *err;

	if (p == NULL) {
		log_warn("the node is under pressure, but no pod can be evicted",
			 LOG_STR("resource", eviction_resource(e->signal)));
		return;
	}
	uid = metadata_uid(a, p->pod);
	message = eviction_message(a, e->signal, hard ? &t->of[e->signal] : &t->soft[e->signal],
				   &e->seen[e->signal], p);
	log_warn("evicting a pod", LOG_STR("pod", metadata_name(a, p->pod)),
		 LOG_STR("why", message));
	err = agent_pods_evict(e->config.pods, uid, message, true, hard ? GRACE_S : t->pod_grace_s);
	metric_add(&evictions[e->signal], err == NULL);
	err_free(err); /* The pod ended meanwhile. */
	free(e->victim);
	e->victim = mem_strdup(uid);
	e->evicted_ms = clock_now_ms(e->config.clock);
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
		err = agent_pods_evict(e->config.pods, e->survey.pods[i].uid, message, false,
				       GRACE_S);
		any |= err == NULL;
		err_free(err); /* The pod ended meanwhile. */
	}
	return any;
}

static void relieve_pressure(struct eviction *e);

static void on_surveyed(struct eviction_survey *s)
{
	struct eviction *e = s->data;
	bool limits = s->kind == SURVEY_LIMITS, enough = true;

	e->busy = e->measuring = false;
	if (!e->closing.has_begun && limits)
		enough = evict_over_limit(e);
	else if (!e->closing.has_begun)
		evict_pod(e);
	eviction_survey_deinit(s);
	if (e->closing.has_begun)
		finish_close(e);
	else if (!enough)
		relieve_pressure(e);
}

static void measure_pods(struct eviction *e, enum survey_kind kind)
{
	e->busy = e->measuring = eviction_survey_start(&e->survey, e->config.loop,
						       e->config.counter, e->config.pods, kind);
}

/* ---- Node resources ---- */

static void on_reclaimed(void *data)
{
	struct eviction *e = data;

	e->busy = false;
	e->signal = observe_node(e);
	e->reclaimed_since_ms = e->state.disk_since_ms;
	if (e->signal == EVICTION_SIGNALS)
		return;
	if (!eviction_is_disk(e->signal))
		measure_pods(e, SURVEY_MEMORY);
	else if (!e->expects_room || !eviction_may_await_room(&e->state))
		measure_pods(e, SURVEY_DISKS);
}

static void reclaim_resource(struct eviction *e)
{
	const struct event_about about = { .api_version = "v1",
					   .kind = "Node",
					   .name = e->config.keys->name,
					   .uid = e->config.keys->name };
	scoped_free char *message =
		mem_printf("Attempting to reclaim %s", eviction_resource(e->signal));

	events_emit(e->events, &about, EVENT_WARNING, "EvictionThresholdMet", message);
	if (!eviction_is_disk(e->signal)) {
		measure_pods(e, SURVEY_MEMORY);
		return;
	}
	e->busy = true;
	reclaim_images(e, on_reclaimed);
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

/* Observes the node and reclaims the resource under pressure. */
static void relieve_pressure(struct eviction *e)
{
	e->signal = observe_node(e);
	if (e->signal != EVICTION_SIGNALS && !victim_is_running(e))
		reclaim_resource(e);
}

static void on_check(struct clock_timer *t)
{
	struct eviction *e = container_of(t, struct eviction, check_timer);

	clock_timer_start(t, CHECK_MS);
	if (e->busy)
		return;
	e->signal = observe_node(e);
	if (e->signal == EVICTION_SIGNALS || eviction_is_disk(e->signal))
		measure_pods(e, SURVEY_LIMITS);
	if (!e->busy)
		relieve_pressure(e);
}

/* ---- Open and close ---- */

struct eviction *eviction_open(const struct eviction_config *config)
{
	struct eviction *e = NEW(struct eviction);

	e->config = *config;
	e->events = events_open(config->client, config->clock, "kubelet", config->keys->name);
	e->survey = (struct eviction_survey){
		.runtime = config->runtime, .dir = config->keys->dir, .done = on_surveyed, .data = e
	};
	clock_timer_init(&e->check_timer, config->clock, on_check);
	clock_timer_start(&e->check_timer, 0);
	return e;
}

bool eviction_pressure(const struct eviction *e, enum eviction_condition condition)
{
	return e->state.pressure[condition];
}

bool eviction_outlasts_images(const struct eviction *e)
{
	return e->state.disk_since_ms != 0 && e->state.disk_since_ms == e->reclaimed_since_ms;
}

void eviction_expect_room(struct eviction *e, bool is_expected)
{
	e->expects_room = is_expected;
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
	if (e->measuring)
		return;
	clock_timer_init(&e->check_timer, e->config.clock, on_end);
	clock_timer_start(&e->check_timer, 0);
}
