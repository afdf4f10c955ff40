/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decides the next actions for one pod.
 *
 * Start: volumes, sandbox, init containers one after the other (a sidecar counts as complete when
 * it has started, KEP-753), then the other containers, several at once. Termination: containers, with
 * sidecars last and in reverse order, then the sandbox, then the volumes. A pod that has finished
 * by itself is terminated in the same way but stays in the API. One that has lost its sandbox
 * keeps its volumes and starts again.
 *
 * Operations in progress (PULLING, STARTING, STOPPING, record.busy) are left alone; failed ones are
 * repeated when their retry time has come (wake_ms).
 */
#include "agent/pod/step.h"

#include "api/machinery/tripod/volume_tasks.h"
#include "base/backoff.h"

#define RAN_SHORTLY_MS (10 * 1000)
#define RETRY_MAX_MS   (60 * 1000) /* Upper limit of all retry delays. */
#define IMAGE_LOOK_MS  (10 * 1000) /* During a back-off, the image may arrive in another way. */
#define SET_BACK_MS    1000
/* Of one pod. Each start holds the ConfigMaps and Secrets of its environment. */
#define STARTS_AT_ONCE 4

/* ---- Time ---- */

/* Time since then_ms. A time in the future means that the clock was set back; the wait is then
 * over. */
static int64_t time_since(int64_t then_ms, int64_t now_ms)
{
	return now_ms < then_ms - SET_BACK_MS ? INT64_MAX : max(now_ms - then_ms, 0);
}

static bool is_due(int64_t at_ms, int64_t now_ms)
{
	return at_ms <= now_ms || at_ms > now_ms + RETRY_MAX_MS;
}

/* ---- Back-off ---- */

int64_t crash_wait_ms(const struct pod_container *c, int64_t now_ms)
{
	int64_t passed = time_since(c->end.finished_ms, now_ms);

	if (c->crash_delay_ms == 0)
		return 0;
	/* client-go's hasExpired: the container ran for twice the longest delay and has
	 * recovered. */
	if (c->end.finished_ms - c->crash_updated_ms > 2 * CRASH_DELAY_MAX_MS)
		return 0;
	/* kubelet stops and starts a container in one step, and so counts from the exit before. */
	if (c->must_restart && c->last.exists &&
	    c->end.finished_ms - c->last.finished_ms >= c->crash_delay_ms)
		return 0;
	return passed < c->crash_delay_ms ? c->crash_delay_ms - passed : 0;
}

void crash_next(struct pod_container *c, int64_t now_ms)
{
	if (c->crash_delay_ms == 0 ||
	    c->end.finished_ms - c->crash_updated_ms > 2 * CRASH_DELAY_MAX_MS)
		c->crash_delay_ms = CRASH_DELAY_MS;
	else
		c->crash_delay_ms =
			(int64_t)backoff_next((uint64_t)c->crash_delay_ms, 0, CRASH_DELAY_MAX_MS);
	c->crash_updated_ms = now_ms;
}

void pull_failed(struct pod_container *c, int64_t now_ms)
{
	c->pull_delay_ms = (int64_t)backoff_next((uint64_t)c->pull_delay_ms, CRASH_DELAY_MS,
						 CRASH_DELAY_MAX_MS);
	c->pull_failed_ms = now_ms;
}

int64_t pull_wait_ms(const struct pod_container *c, int64_t now_ms)
{
	int64_t passed = time_since(c->pull_failed_ms, now_ms);

	if (c->pull_delay_ms == 0 || passed >= c->pull_delay_ms)
		return 0;
	return c->pull_delay_ms - passed;
}

void pod_back_offs_reset(struct pod_record *r, const struct value *next)
{
	static const char *const lists[] = { "spec.initContainers", "spec.containers" };
	size_t places[ARRAY_SIZE(lists)] = { 0 };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < r->count && r->containers[i].kind != CONTAINER_EPHEMERAL; i++) {
		struct pod_container *c = &r->containers[i];
		const struct value *spec =
			value_at(value_path(next, lists[c->kind]), places[c->kind]++);
		bool has_new_image =
			!value_equal(&a, value_get(spec, "image"), value_get(c->spec, "image"));

		if (has_new_image)
			c->pull_delay_ms = 0;
		if (has_new_image ||
		    !value_equal(&a, value_get(spec, "resources"), value_get(c->spec, "resources")))
			c->crash_delay_ms = 0;
	}
}

/* ---- Restart policies ---- */

static bool rule_matches(const struct value *rule, int exit_code)
{
	const struct value *codes = value_get(rule, "exitCodes");
	const struct value *values = value_get(codes, "values");
	bool in = false;

	for (size_t i = 0; i < value_count(values); i++)
		in |= value_integer(value_at(values, i)) == exit_code;
	return value_is(value_get(codes, "operator"), "NotIn") ? !in : in;
}

/* The first rule that matches the exit code; every action of a rule restarts the container. NULL:
 * none. */
static const struct value *find_rule(const struct pod_container *c)
{
	const struct value *rules = value_get(c->spec, "restartPolicyRules");

	for (size_t i = 0; i < value_count(rules); i++)
		if (rule_matches(value_at(rules, i), c->end.exit_code))
			return value_at(rules, i);
	return NULL;
}

static bool restarts_all(const struct value *rule)
{
	return value_is(value_get(rule, "action"), "RestartAllContainers");
}

struct pod_container *pod_restart_all_source(const struct pod_record *r)
{
	for (size_t i = 0; i < r->count; i++) {
		struct pod_container *c = &r->containers[i];

		if (c->kind != CONTAINER_EPHEMERAL && c->phase == CONTAINER_EXITED &&
		    restarts_all(find_rule(c)))
			return c;
	}
	return NULL;
}

bool pod_may_restart_all(const struct value *pod)
{
	static const char *const lists[] = { "initContainers", "containers" };

	for (size_t l = 0; l < ARRAY_SIZE(lists); l++) {
		const struct value *list = value_get(value_get(pod, "spec"), lists[l]);

		VALUE_FOR(item, list) {
			const struct value *rules = value_get(item, "restartPolicyRules");

			VALUE_FOR(rule, rules)
				if (restarts_all(rule))
					return true;
		}
	}
	return false;
}

bool pod_restarts(const struct value *pod, const struct pod_container *c)
{
	const struct value *policy = value_get(c->spec, "restartPolicy");

	if (c->kind == CONTAINER_EPHEMERAL)
		return false;
	if (c->must_restart || find_rule(c) != NULL)
		return true;
	if (policy == NULL)
		policy = value_path(pod, "spec.restartPolicy");
	if (value_is(policy, "Never"))
		return false;
	/* An init container that succeeded is complete under every policy except Always. */
	if (value_is(policy, "OnFailure") || (c->kind == CONTAINER_INIT && !c->sidecar))
		return c->end.exit_code != 0;
	return true;
}

/* Init containers run to their end with the image that they have. */
static bool image_changed(const struct pod_container *c)
{
	struct bytes image = value_get_bytes(c->spec, "image");

	return (c->kind == CONTAINER_APP || c->sidecar) && c->spec_image != NULL &&
	       !bytes_eq_str(image, c->spec_image);
}

/* A process that handles SIGTERM exits with 0, although its probe has failed. */
bool pod_restarts_after_stop(const struct value *pod, const struct pod_container *c)
{
	const struct value *policy = value_get(c->spec, "restartPolicy");

	if (policy == NULL)
		policy = value_path(pod, "spec.restartPolicy");
	return image_changed(c) ||
	       (c->stop_reason != STOP_NOT_WANTED && !value_is(policy, "Never"));
}

bool pod_restarts_in_new_sandbox(const struct value *pod, const struct pod_record *r,
				 const struct pod_container *c)
{
	return r->sandbox == SANDBOX_LOST && !pod_is_deleted(r) && !pod_is_finished(pod, r) &&
	       !value_is(value_get(c->spec, "restartPolicy")
				 ?: value_path(pod, "spec.restartPolicy"),
			 "Never") &&
	       c->kind != CONTAINER_EPHEMERAL;
}

static bool is_done(const struct value *pod, const struct pod_container *c)
{
	return c->phase == CONTAINER_EXITED && !pod_restarts(pod, c);
}

bool pod_is_finished(const struct value *pod, const struct pod_record *r)
{
	bool apps_done = true, any = false;

	if (r->fail_reason != NULL || r->declared_phase != NULL)
		return true;
	if (r->restart_all) /* Exited containers will be restarted. */
		return false;
	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (c->kind == CONTAINER_APP) {
			any = true;
			apps_done &= is_done(pod, c);
		}
		if (c->kind == CONTAINER_INIT && !c->sidecar && is_done(pod, c) &&
		    c->end.exit_code != 0)
			return true;
	}
	return any && apps_done;
}

/* ---- Actions ---- */

static void add_action(struct pod_actions *out, enum pod_action_type type, struct pod_container *c,
		       enum stop_reason reason)
{
	if (out->count < POD_ACTIONS_MAX)
		out->items[out->count++] =
			(struct pod_action){ .type = type, .container = c, .reason = reason };
}

static void wake_at(struct pod_actions *out, int64_t ms)
{
	if (out->wake_ms == 0 || ms < out->wake_ms)
		out->wake_ms = ms;
}

static bool is_active(const struct pod_container *c)
{
	return c->phase == CONTAINER_PULLING || c->phase == CONTAINER_STARTING ||
	       c->phase == CONTAINER_RUNNING || c->phase == CONTAINER_STOPPING;
}

/* Starts a container and returns true, or records what it is waiting for. */
static bool start_when_due(struct pod_container *c, int64_t now_ms, struct pod_actions *out)
{
	int64_t wait = 0;
	enum pod_action_type why = POD_START;

	if (!is_due(c->retry_ms, now_ms)) {
		wake_at(out, c->retry_ms);
		return false;
	}
	if (c->phase == CONTAINER_EXITED) {
		wait = crash_wait_ms(c, now_ms);
		why = POD_WAIT_CRASH;
	}
	if (wait == 0) {
		wait = pull_wait_ms(c, now_ms);
		why = POD_WAIT_PULL;
	}
	if (wait > 0) {
		add_action(out, why, c, STOP_NOT_WANTED);
		wake_at(out, now_ms + (why == POD_WAIT_PULL ? min(wait, IMAGE_LOOK_MS) : wait));
		return false;
	}
	add_action(out, POD_START, c, STOP_NOT_WANTED);
	return true;
}

static void keep_running(struct pod_container *c, struct pod_actions *out)
{
	if (c->phase != CONTAINER_RUNNING)
		return;
	if (c->stop_reason != STOP_NOT_WANTED)
		add_action(out, POD_STOP, c, c->stop_reason);
	else if (image_changed(c))
		add_action(out, POD_STOP, c, STOP_FOR_NEW_IMAGE);
}

/* The place of the last init container that has had its turn in this sandbox. The exit of a sidecar
 * proves no turn, since it may be from an earlier sandbox. */
static size_t find_init_turn(const struct pod_record *r)
{
	size_t turn = 0;

	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (c->kind == CONTAINER_INIT && (is_active(c) || (c->end.exists && !c->sidecar)))
			turn = i;
	}
	return turn;
}

/* Later containers do not wait for a sidecar that is restarted after its turn. */
static bool admits_later_containers(const struct pod_container *c, bool is_turn_over)
{
	if (c->sidecar)
		return is_turn_over || (c->phase == CONTAINER_RUNNING && c->started);
	return c->phase == CONTAINER_EXITED && c->end.exit_code == 0;
}

bool pod_init_is_complete(const struct pod_record *r)
{
	const size_t turn = find_init_turn(r);

	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (c->kind == CONTAINER_INIT && !admits_later_containers(c, i < turn))
			return false;
	}
	return true;
}

/* Returns true when the app containers may start. */
static bool step_init(const struct value *pod, const struct pod_record *r, int64_t now_ms,
		      struct pod_actions *out)
{
	const size_t turn = find_init_turn(r);

	for (size_t i = 0; i < r->count; i++) {
		struct pod_container *c = &r->containers[i];

		if (c->kind != CONTAINER_INIT)
			continue;
		keep_running(c, out);
		if (c->sidecar && !is_active(c))
			start_when_due(c, now_ms, out);
		if (r->initialized || admits_later_containers(c, i < turn))
			continue;
		if (!c->sidecar && !is_active(c) && !is_done(pod, c))
			start_when_due(c, now_ms, out);
		return false;
	}
	return true;
}

static bool is_starting(const struct pod_container *c)
{
	return c->phase == CONTAINER_PULLING || c->phase == CONTAINER_STARTING;
}

/*
 * kubelet starts containers in their order, each with its postStart hook. Service meshes rely on
 * that: the hook of their proxy keeps the application from starting. Ephemeral containers do not
 * wait, since they may be there to examine such a hook.
 */
static void step_apps(const struct value *pod, const struct pod_record *r, int64_t now_ms,
		      bool apps, struct pod_actions *out)
{
	size_t starts[CONTAINER_EPHEMERAL + 1] = { 0 }; /* By kind. */
	bool behind_hook = false;

	for (size_t i = 0; i < r->count; i++)
		starts[r->containers[i].kind] += is_starting(&r->containers[i]);
	for (size_t i = 0; i < r->count; i++) {
		struct pod_container *c = &r->containers[i];
		bool wanted = c->phase == CONTAINER_NONE ||
			      (c->phase == CONTAINER_EXITED && pod_restarts(pod, c));
		bool begins;

		if (c->kind == CONTAINER_INIT || (c->kind == CONTAINER_APP && !apps))
			continue;
		keep_running(c, out);
		begins = wanted && starts[c->kind] < STARTS_AT_ONCE &&
			 !(behind_hook && c->kind == CONTAINER_APP) &&
			 start_when_due(c, now_ms, out);
		starts[c->kind] += begins;
		if ((begins || is_starting(c)) &&
		    value_path(c->spec, "lifecycle.postStart") != NULL)
			behind_hook = true;
	}
}

/* Stops the remaining containers; returns true when there are none. All preStop hooks run at once.
 * After them, sidecars wait until the app containers have exited, then for each other in reverse
 * order (KEP-753). */
static bool stop_all(const struct pod_record *r, struct pod_actions *out)
{
	struct pod_container *last = NULL;
	bool apps = false, any = false;

	for (size_t i = 0; i < r->count; i++) {
		struct pod_container *c = &r->containers[i];

		if (!is_active(c))
			continue;
		any = true;
		if (c->phase != CONTAINER_STOPPING)
			add_action(out, POD_STOP, c, STOP_WITH_POD);
		if (c->sidecar)
			last = c;
		else if (c->kind != CONTAINER_EPHEMERAL)
			apps = true;
	}
	if (!apps && last != NULL)
		add_action(out, POD_STOP_NOW, last, STOP_NOT_WANTED);
	return !any;
}

static void step_end(const struct pod_record *r, int64_t now_ms, struct pod_actions *out)
{
	if (!stop_all(r, out) || r->busy)
		return;
	if (!is_due(r->retry_ms, now_ms)) {
		wake_at(out, r->retry_ms);
		return;
	}
	if (r->sandbox != SANDBOX_NONE)
		add_action(out, POD_REMOVE_SANDBOX, NULL, STOP_NOT_WANTED);
	else if (r->volumes_ready || (r->volumes_begun && !pod_is_deleted(r)))
		add_action(out, POD_TEAR_DOWN_VOLUMES, NULL, STOP_NOT_WANTED);
	else if (r->stage == POD_STAGE_TERMINATING)
		add_action(out, POD_REMOVE, NULL, STOP_NOT_WANTED);
}

/* Returns true if activeDeadlineSeconds is exceeded. */
static bool step_deadline(const struct value *pod, const struct pod_record *r, int64_t now_ms,
			  struct pod_actions *out)
{
	const struct value *seconds = value_path(pod, "spec.activeDeadlineSeconds");
	int64_t at;

	if (seconds == NULL || r->start_ms == 0)
		return false;
	at = r->start_ms + value_integer(seconds) * 1000;
	if (now_ms >= at) {
		add_action(out, POD_FAIL, NULL, STOP_NOT_WANTED);
		return true;
	}
	wake_at(out, at);
	return false;
}

/* RestartAllContainers: stops all containers without preStop hooks and resets their state;
 * sandbox and volumes stay. If the container that caused it ran only shortly, the crash back-off
 * applies. */
static void step_restart_all(const struct pod_record *r, int64_t now_ms, struct pod_actions *out)
{
	const struct pod_container *source = pod_restart_all_source(r);
	int64_t wait = 0;
	bool ended = true;

	for (size_t i = 0; i < r->count; i++) {
		struct pod_container *c = &r->containers[i];

		if (!is_active(c))
			continue;
		ended = false;
		if (c->phase != CONTAINER_STOPPING)
			add_action(out, POD_STOP, c, STOP_WITH_POD);
	}
	if (!ended)
		return;
	if (source != NULL && source->end.finished_ms - source->end.started_ms < RAN_SHORTLY_MS)
		wait = crash_wait_ms(source, now_ms);
	if (wait > 0)
		wake_at(out, now_ms + wait);
	else
		add_action(out, POD_RESTART_ALL, NULL, STOP_NOT_WANTED);
}

bool pod_files_are_dispensable(const struct value *pod, const struct pod_record *r)
{
	const struct value *phase = value_path(pod, "status.phase");

	if (value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		return value_path(pod, "metadata.deletionTimestamp") != NULL;
	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (c->started_ms != 0 || c->end.exists || c->last.exists)
			return false;
	}
	return !pod_is_deleted(r) && !pod_is_finished(pod, r);
}

static bool is_durable_volume(const struct value *volume)
{
	static const char *const read_only[] = { "configMap", "secret", "downwardAPI", "projected",
						 "image" };

	for (size_t i = 0; i < ARRAY_SIZE(read_only); i++)
		if (value_get(volume, read_only[i]) != NULL)
			return false;
	return !value_is(value_path(volume, "emptyDir.medium"), "Memory");
}

bool pod_has_durable_volume(const struct value *pod)
{
	const struct value *volumes = value_path(pod, "spec.volumes");

	for (size_t i = 0; i < value_count(volumes); i++)
		if (is_durable_volume(value_at(volumes, i)))
			return true;
	return false;
}

bool pod_has_final_exit(const struct value *pod, const struct pod_record *r)
{
	if (pod_is_deleted(r) || pod_is_finished(pod, r))
		return true;
	for (size_t i = 0; i < r->count && !r->restart_all; i++)
		if (r->containers[i].phase == CONTAINER_EXITED &&
		    !pod_restarts(pod, &r->containers[i]))
			return true;
	return false;
}

void pod_step(const struct value *pod, const struct pod_record *r, int64_t now_ms,
	      struct pod_actions *ret)
{
	ret->count = 0;
	ret->wake_ms = 0;
	if (pod_is_deleted(r) || pod_is_finished(pod, r)) {
		step_end(r, now_ms, ret);
		return;
	}
	if (step_deadline(pod, r, now_ms, ret))
		return;
	if (r->sandbox == SANDBOX_LOST) {
		step_end(r, now_ms, ret);
		return;
	}
	if (r->busy)
		return;
	if (!is_due(r->retry_ms, now_ms)) {
		wake_at(ret, r->retry_ms);
		return;
	}
	if (!r->volumes_ready) {
		add_action(ret, POD_SET_UP_VOLUMES, NULL, STOP_NOT_WANTED);
		return;
	}
	if (volume_pod_is_holder(pod))
		return;
	if (r->sandbox != SANDBOX_READY) {
		add_action(ret, POD_CREATE_SANDBOX, NULL, STOP_NOT_WANTED);
		return;
	}
	if (r->restart_all) {
		step_restart_all(r, now_ms, ret);
		return;
	}
	step_apps(pod, r, now_ms, step_init(pod, r, now_ms, ret), ret);
}
