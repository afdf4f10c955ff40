/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: computes v1.PodStatus. Phase, conditions, reasons and messages are those of kubelet
 * (pkg/kubelet/kubelet_pods.go getPhase, pkg/kubelet/status/generate.go).
 */
#include "agent/pod/pods_impl.h"
#include "agent/pod/status.h"
#include "agent/pod/step.h"
#include "agent/runtime/oci_spec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "api/machinery/timestamp.h"

static void set_time(struct arena *a, struct value *o, const char *key, int64_t ms)
{
	if (ms > 0)
		value_set_str(a, o, key, arena_time_text(a, ms));
}

/* ---- Phase ---- */

static bool is_waiting(const struct pod_container *c)
{
	return c->phase == CONTAINER_NONE || c->phase == CONTAINER_PULLING ||
	       c->phase == CONTAINER_STARTING;
}

static bool is_running(const struct pod_container *c)
{
	return c->phase == CONTAINER_RUNNING || c->phase == CONTAINER_STOPPING;
}

/* The latest instance has exited, possibly while the next one is being prepared. */
static bool has_ended(const struct pod_container *c)
{
	return c->end.exists && !is_running(c);
}

bool pod_end_is_last_state(const struct pod_container *c)
{
	return has_ended(c) && c->waiting_reason != NULL;
}

struct phase_counts {
	int pending_init, failed_init;
	int waiting, running, stopped, succeeded;
};

static void count_phases(const struct pod_record *r, struct phase_counts *n)
{
	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (c->kind == CONTAINER_EPHEMERAL)
			continue;
		if (c->kind == CONTAINER_INIT && !c->sidecar) {
			if (has_ended(c) && c->end.exit_code == 0)
				continue;
			if (has_ended(c) ||
			    (is_waiting(c) && c->last.exists && c->last.exit_code != 0))
				n->failed_init++;
			n->pending_init++;
			continue;
		}
		if (c->sidecar) {
			/* Sidecars only matter until they have started. */
			if (is_waiting(c) && !c->last.exists && !c->end.exists)
				n->pending_init++;
			continue;
		}
		if (is_running(c))
			n->running++;
		else if (has_ended(c) || c->last.exists) {
			const struct container_end *e = has_ended(c) ? &c->end : &c->last;

			n->stopped++;
			n->succeeded += e->exit_code == 0;
		} else
			n->waiting++;
	}
}

/* Controllers replace a pod as soon as its phase is final, so it must not be while any container,
 * such as a sidecar, may still run. */
static bool may_run(const struct pod_record *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (is_running(&r->containers[i]) || r->containers[i].phase == CONTAINER_STARTING)
			return true;
	return false;
}

static bool has_failed(const struct pod_record *r)
{
	return r->fail_reason != NULL && !may_run(r);
}

/* The condition Initialized stays true during RestartAllContainers. */
static bool was_initialized(const struct pod_record *r)
{
	return r->initialized || r->restarted_all;
}

const char *pod_phase(const struct value *pod, const struct pod_record *r)
{
	struct phase_counts n = { 0 };
	bool finished = pod_is_finished(pod, r) || r->stage == POD_STAGE_CLEARED;

	if (r->declared_phase != NULL)
		return r->declared_phase;
	if (finished && may_run(r))
		return was_initialized(r) ? "Running" : "Pending";
	if (r->fail_reason != NULL)
		return "Failed";
	count_phases(r, &n);
	if (finished) {
		/* All containers have exited for good; the pod failed if one of them did. */
		return n.failed_init == 0 && n.pending_init == 0 && n.waiting == 0 &&
				       n.stopped == n.succeeded
			       ? "Succeeded"
			       : "Failed";
	}
	if (n.pending_init > 0 && !was_initialized(r))
		return "Pending";
	if (n.waiting > 0)
		return "Pending";
	return n.running > 0 || n.stopped > 0 ? "Running" : "Pending";
}

static const char *reported_phase(const struct pod_status_input *in)
{
	const char *phase = pod_phase(in->pod, in->record);
	const struct value *before = value_get(in->previous, "phase");

	if (!in->delays_end || (strcmp(phase, "Succeeded") != 0 && strcmp(phase, "Failed") != 0))
		return phase;
	if (value_is(before, "Pending"))
		return "Pending";
	return value_is(before, "Running") ? "Running" : phase;
}

/* ---- Container statuses ---- */

static const char *container_uri(struct arena *a, const struct pod_status_input *in, const char *id)
{
	return id[0] == '\0' ? "" : arena_printf(a, "%s://%s", in->runtime, id);
}

static struct value terminated_state(struct arena *a, const struct pod_status_input *in,
				     const struct container_end *e)
{
	struct value state = value_object();
	struct value *t = value_set(a, &state, "terminated", value_object());

	value_reserve(a, t, 7);
	value_set(a, t, "exitCode", value_int(e->exit_code));
	value_set_nonempty(a, t, "reason", e->reason);
	value_set_nonempty(a, t, "message", e->message);
	set_time(a, t, "startedAt", e->started_ms);
	set_time(a, t, "finishedAt", e->finished_ms);
	value_set_nonempty(a, t, "containerID", container_uri(a, in, e->id));
	return state;
}

const char *pod_waiting_reason(const struct value *pod, const struct pod_container *c)
{
	if (c->waiting_reason != NULL)
		return c->waiting_reason;
	return value_count(value_path(pod, "spec.initContainers")) > 0 ? "PodInitializing"
								       : "ContainerCreating";
}

static struct value waiting_state(struct arena *a, const struct pod_status_input *in,
				  const struct pod_container *c)
{
	struct value state = value_object();
	struct value *w = value_set(a, &state, "waiting", value_object());

	value_set_nonempty(a, w, "reason", pod_waiting_reason(in->pod, c));
	if (c->waiting_reason != NULL)
		value_set_nonempty(a, w, "message", c->waiting_message);
	return state;
}

static struct value running_state(struct arena *a, const struct pod_container *c)
{
	struct value state = value_object();
	struct value *r = value_set(a, &state, "running", value_object());

	set_time(a, r, "startedAt", c->started_ms);
	return state;
}

static bool is_ready(const struct pod_container *c)
{
	if (c->kind == CONTAINER_INIT && !c->sidecar)
		return has_ended(c) && c->end.exit_code == 0;
	/* A container that is being stopped stays ready until its probe fails (KEP-1672). */
	return is_running(c) && c->ready && c->kind != CONTAINER_EPHEMERAL;
}

/* The end of a pod cancels its startup probes, which then count as passed. */
static bool has_started(const struct pod_container *c)
{
	if (c->phase == CONTAINER_STOPPING && c->stop_reason != STOP_FOR_STARTUP_PROBE)
		return true;
	return is_running(c) && c->started;
}

static struct value parse_stored(struct arena *a, const char *text)
{
	struct value v = value_object();

	err_free(json_parse(a, BYTES_STR(arena_strdup(a, text)), &v));
	return v;
}

/* KEP-1287: allocated resources and those in effect, which differ only during a resize. */
static void set_resources(struct arena *a, struct value *status, const struct pod_container *c)
{
	const struct value *resources = value_get(c->spec, "resources");
	const struct value *requests = value_get(resources, "requests");

	if (c->id[0] == '\0')
		return;
	if (!value_empty(requests))
		value_set(a, status, "allocatedResources", *requests);
	if (is_running(c) && c->resources != NULL)
		value_set(a, status, "resources", parse_stored(a, c->resources));
	else
		value_set(a, status, "resources", resources != NULL ? *resources : value_object());
}

/* The same at pod level (KEP-5419). */
static void set_pod_resources(struct arena *a, const struct pod_status_input *in,
			      struct value *status)
{
	const char *has = in->record->resources;
	struct value requests = pod_resource_totals(a, in->pod, "requests"), resources;

	if (value_count(&requests) > 0)
		value_set(a, status, "allocatedResources", requests);
	resources = parse_stored(a, has != NULL ? has : pod_effective_resources_text(a, in->pod));
	if (value_count(&resources) > 0)
		value_set(a, status, "resources", resources);
}

static void set_user(struct arena *a, struct value *status, const struct pod_container *c)
{
	struct value user;
	struct err *e;

	if (c->user == NULL || c->id[0] == '\0')
		return;
	e = json_parse(a, BYTES_STR(arena_strdup(a, c->user)), &user);
	if (e == NULL) {
		json_numbers(&user);
		value_set(a, status, "user", user);
	}
	err_free(e);
}

/* With Enabled, the container does not start unless it is possible. */
bool pod_mount_is_recursive(const struct value *mount, bool is_possible)
{
	const struct value *mode = value_get(mount, "recursiveReadOnly");

	return value_is(mode, "Enabled") || (is_possible && value_is(mode, "IfPossible"));
}

static void set_volume_mounts(struct arena *a, const struct pod_status_input *in,
			      struct value *status, const struct pod_container *c)
{
	VALUE_FOR(mount, value_get(c->spec, "volumeMounts")) {
		struct value *m =
			value_append(a, value_need_list(a, status, "volumeMounts"), value_object());

		value_set(a, m, "name", *value_get(mount, "name"));
		value_set(a, m, "mountPath", *value_get(mount, "mountPath"));
		if (!value_true(value_get(mount, "readOnly")))
			continue;
		value_set(a, m, "readOnly", value_bool(true));
		value_set_str(a, m, "recursiveReadOnly",
			      pod_mount_is_recursive(mount, !in->lacks_recursive_read_only)
				      ? "Enabled"
				      : "Disabled");
	}
}

/* In a finished pod no container is waiting; one that never ran counts as failed (kubelet's
 * TerminatePod). */
static const struct container_end lost = {
	.exit_code = CONTAINER_LOST_CODE,
	.reason = (char *)CONTAINER_LOST_REASON,
	.message = (char *)CONTAINER_LOST_MESSAGE,
};

/*
 * Init containers run again in a new sandbox. Unless the pod's restartPolicy is Always, the API
 * rejects a status in which a succeeded init container has not terminated, so its old state is
 * reported until it exits again.
 */
static bool runs_again(const struct value *pod, const struct pod_container *c)
{
	return c->kind == CONTAINER_INIT && !c->sidecar && !c->end.exists && c->last.exists &&
	       c->last.exit_code == 0 && !value_is(value_path(pod, "spec.restartPolicy"), "Always");
}

/* settled: the pod has finished, and the container had run or was next to run. */
static struct value container_status(struct arena *a, const struct pod_status_input *in,
				     const struct pod_container *c, bool settled)
{
	struct value s = value_object();
	struct value state, last = value_object();
	const char *image = c->image;
	const char *id = c->id;

	if (runs_again(in->pod, c))
		state = terminated_state(a, in, &c->last);
	else if (is_running(c))
		state = running_state(a, c);
	else if (has_ended(c) && (c->waiting_reason == NULL || settled))
		state = terminated_state(a, in, &c->end);
	else if (settled)
		state = terminated_state(a, in, &lost);
	else
		state = waiting_state(a, in, c);
	/* A terminated state that is hidden by a waiting state is reported as lastState. */
	if (pod_end_is_last_state(c) && !settled)
		last = terminated_state(a, in, &c->end);
	else if (c->last.exists)
		last = terminated_state(a, in, &c->last);
	if (image == NULL)
		image = value_get_cstr(a, c->spec, "image");
	value_reserve(a, &s, 13);
	value_set_str(a, &s, "name", c->name);
	value_set(a, &s, "state", state);
	value_set(a, &s, "lastState", last);
	value_set(a, &s, "ready", value_bool(is_ready(c)));
	value_set(a, &s, "restartCount", value_int(c->restart_count));
	value_set_str(a, &s, "image", image);
	value_set_str(a, &s, "imageID", c->image_id != NULL ? c->image_id : "");
	value_set_nonempty(a, &s, "containerID", container_uri(a, in, id));
	if (c->kind != CONTAINER_EPHEMERAL)
		value_set(a, &s, "started", value_bool(has_started(c)));
	set_resources(a, &s, c);
	set_volume_mounts(a, in, &s, c);
	set_user(a, &s, c);
	return s;
}

/* Number of containers, in the record's order, that had run or were next to run: init containers up
 * to the last one that ran (at least the first), and all app containers once initialized. */
static size_t count_settled(const struct pod_record *r)
{
	size_t inits = 0, ran = 0, apps = 0;

	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		inits += c->kind == CONTAINER_INIT;
		apps += c->kind == CONTAINER_APP;
		if (c->kind == CONTAINER_INIT && (is_running(c) || has_ended(c) || c->last.exists))
			ran = inits;
	}
	return inits == 0 || was_initialized(r) ? inits + apps : max(ran, 1);
}

static void add_container_statuses(struct arena *a, const struct pod_status_input *in,
				   const char *phase, struct value *status)
{
	bool over = strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0;
	size_t settled = over ? count_settled(in->record) : 0;
	static const char *const keys[] = { "initContainerStatuses", "containerStatuses",
					    "ephemeralContainerStatuses" };

	for (size_t i = 0; i < in->record->count; i++) {
		const struct pod_container *c = &in->record->containers[i];

		value_append(a, value_need_list(a, status, keys[c->kind]),
			     container_status(a, in, c, i < settled));
	}
}

/* ---- Conditions ---- */

static const char *const resize_conditions[] = { "PodResizePending", "PodResizeInProgress" };

static void add_condition(struct arena *a, const struct pod_status_input *in, struct value *status,
			  const char *type, bool holds, const char *reason, const char *message)
{
	const struct value *before = condition_find(in->previous, type);
	const struct value *since = value_get(before, "lastTransitionTime");
	const struct value *generation = value_path(in->pod, "metadata.generation");
	struct value *c = value_append(a, value_need_list(a, status, "conditions"), value_object());
	const char *text = holds ? "True" : "False";

	value_reserve(a, c, 7);
	value_set_str(a, c, "type", type);
	if (generation != NULL)
		value_set(a, c, "observedGeneration", *generation);
	value_set_str(a, c, "status", text);
	value_set(a, c, "lastProbeTime", value_null());
	if (since != NULL && value_is(value_get(before, "status"), text))
		value_set(a, c, "lastTransitionTime", *since);
	else
		set_time(a, c, "lastTransitionTime", in->now_ms);
	value_set_nonempty(a, c, "reason", reason);
	value_set_nonempty(a, c, "message", message);
}

/* "[a b]": names of the containers that `counts` selects and that are not `fine`. NULL: none. */
static const char *join_names(struct arena *a, const struct pod_record *r,
			      bool (*counts)(const struct pod_container *c),
			      bool (*fine)(const struct pod_container *c))
{
	scoped_buf names = { 0 };

	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (counts(c) && !fine(c))
			buf_printf(&names, "%c%s", names.len == 0 ? '[' : ' ', c->name);
	}
	if (names.len == 0)
		return NULL;
	buf_add_byte(&names, ']');
	return arena_text(a, buf_bytes(&names));
}

static bool counts_for_init(const struct pod_container *c)
{
	return c->kind == CONTAINER_INIT;
}

static bool is_initialized(const struct pod_container *c)
{
	return c->sidecar ? has_started(c) : is_ready(c);
}

static bool counts_for_ready(const struct pod_container *c)
{
	return c->kind == CONTAINER_APP || c->sidecar;
}

/* Message about the readiness gates that are not true; NULL: all are. */
static const char *find_gate_message(struct arena *a, const struct pod_status_input *in)
{
	const struct value *status = value_get(in->pod, "status");
	scoped_buf all = { 0 };

	VALUE_FOR(gate, value_path(in->pod, "spec.readinessGates")) {
		const char *type = value_get_cstr(a, gate, "conditionType");
		const struct value *c = condition_find(status, type);

		if (c != NULL && value_is(value_get(c, "status"), "True"))
			continue;
		if (all.len > 0)
			buf_add_str(&all, ", ");
		if (c == NULL)
			buf_printf(&all,
				   "corresponding condition of pod readiness gate \"%s\" does not "
				   "exist.",
				   type);
		else
			buf_printf(
				&all,
				"the status of pod readiness gate \"%s\" is not \"True\", but %s",
				type, value_get_cstr(a, c, "status"));
	}
	return all.len == 0 ? NULL : arena_text(a, buf_bytes(&all));
}

static void add_ready(struct arena *a, const struct pod_status_input *in, const char *phase,
		      struct value *status)
{
	const char *unready = join_names(a, in->record, counts_for_ready, is_ready);
	const char *reason = "", *message = "";
	const char *gates = NULL;

	if (strcmp(phase, "Succeeded") == 0)
		reason = "PodCompleted";
	else if (strcmp(phase, "Failed") == 0)
		reason = "PodFailed";
	else if (unready != NULL) {
		reason = "ContainersNotReady";
		message = arena_printf(a, "containers with unready status: %s", unready);
	} else if (in->record->fail_reason != NULL) /* Not deleted: only this ends its traffic. */
		reason = "PodFailed";
	else
		gates = find_gate_message(a, in);
	if (gates != NULL)
		add_condition(a, in, status, "Ready", false, "ReadinessGatesNotReady", gates);
	else
		add_condition(a, in, status, "Ready", reason[0] == '\0', reason, message);
	add_condition(a, in, status, "ContainersReady", reason[0] == '\0', reason, message);
}

static void add_conditions(struct arena *a, const struct pod_status_input *in, const char *phase,
			   struct value *status)
{
	const struct pod_record *r = in->record;
	const char *incomplete = join_names(a, r, counts_for_init, is_initialized);
	bool completed = strcmp(phase, "Succeeded") == 0;

	add_condition(a, in, status, "PodReadyToStartContainers", r->sandbox == SANDBOX_READY, "",
		      "");
	if (completed || was_initialized(r) || incomplete == NULL)
		add_condition(a, in, status, "Initialized", true, completed ? "PodCompleted" : "",
			      "");
	else
		add_condition(a, in, status, "Initialized", false, "ContainersNotInitialized",
			      arena_printf(a, "containers with incomplete status: %s", incomplete));
	add_ready(a, in, phase, status);
	add_condition(a, in, status, "PodScheduled", true, "", "");
	if (r->failure == POD_FAILURE_DISRUPTED && has_failed(r))
		add_condition(a, in, status, "DisruptionTarget", true, "TerminationByKubelet",
			      r->fail_message);
}

/* KEP-5532 */
static void add_restarting(struct arena *a, const struct pod_status_input *in, const char *phase,
			   struct value *status)
{
	static const char type[] = "AllContainersRestarting";

	if (!pod_may_restart_all(in->pod))
		return;
	if (strcmp(phase, "Succeeded") == 0)
		add_condition(a, in, status, type, false, "PodCompleted", "");
	else if (strcmp(phase, "Failed") == 0)
		add_condition(a, in, status, type, false, "PodFailed", "");
	else if (in->record->restart_all)
		add_condition(a, in, status, type, true, "RestartAllContainersStarted",
			      "container exited with restart policy rule");
	else
		add_condition(a, in, status, type, false, "", "");
}

/* Optional conditions; pod_status_patch deletes them. */
static void add_resize_conditions(struct arena *a, const struct pod_status_input *in,
				  struct value *status)
{
	const struct pod_record *r = in->record;

	if (r->resize_reason != NULL)
		add_condition(a, in, status, resize_conditions[0], true, r->resize_reason,
			      r->resize_message);
	if (r->resizing)
		add_condition(a, in, status, resize_conditions[1], true,
			      r->resize_error != NULL ? "Error" : "", r->resize_error);
}

/* ---- Status and patch ---- */

static void add_ips(struct arena *a, struct value *status, const char *one, const char *many,
		    const char *const *ips, int ip_count)
{
	struct value *list;

	if (ip_count == 0 || ips[0] == NULL)
		return;
	value_set_str(a, status, one, ips[0]);
	list = value_set(a, status, many, value_list());
	for (int i = 0; i < ip_count && ips[i] != NULL; i++) {
		struct value *ip = value_append(a, list, value_object());

		value_set_str(a, ip, "ip", ips[i]);
	}
}

struct value pod_status(struct arena *a, const struct pod_status_input *in)
{
	const struct pod_record *r = in->record;
	const char *phase = reported_phase(in);
	const struct value *generation = value_path(in->pod, "metadata.generation");
	struct value s = value_object();
	const char *ips[POD_IPS_MAX] = { NULL };

	value_reserve(a, &s, 18);
	if (generation != NULL)
		value_set(a, &s, "observedGeneration", *generation);
	value_set_str(a, &s, "phase", phase);
	if (has_failed(r)) {
		value_set_nonempty(a, &s, "reason", r->fail_reason);
		value_set_nonempty(a, &s, "message", r->fail_message);
	} else if (r->declared_phase != NULL) {
		value_set_nonempty(a, &s, "reason",
				   value_cstr(a, value_path(in->pod, "status.reason")));
		value_set_nonempty(a, &s, "message",
				   value_cstr(a, value_path(in->pod, "status.message")));
	}
	set_time(a, &s, "startTime", r->start_ms);
	value_set_str(a, &s, "qosClass", oci_qos_class(in->pod));
	if (r->failure == POD_FAILURE_REJECTED)
		return s;
	add_ips(a, &s, "hostIP", "hostIPs", in->host_ips, POD_IPS_MAX);
	for (int i = 0; i < r->ip_count; i++)
		ips[i] = r->ips[i];
	add_ips(a, &s, "podIP", "podIPs", ips, r->ip_count);
	add_conditions(a, in, phase, &s);
	add_restarting(a, in, phase, &s);
	add_resize_conditions(a, in, &s);
	add_container_statuses(a, in, phase, &s);
	set_pod_resources(a, in, &s);
	return s;
}

/* Conditions are merged by type, so an outdated one has to be deleted explicitly. The cluster may
 * have it even if `before` does not, because the answer to an earlier patch was lost; only pods
 * whose spec changed can have it. */
static void delete_conditions(struct arena *a, const struct value *before, struct value *status)
{
	bool changed = value_integer(value_get(status, "observedGeneration")) > 1;

	for (size_t i = 0; i < ARRAY_SIZE(resize_conditions); i++) {
		const char *type = resize_conditions[i];
		struct value *c;

		if (condition_find(status, type) != NULL ||
		    (!changed && condition_find(before, type) == NULL))
			continue;
		c = value_append(a, value_need_list(a, status, "conditions"), value_object());
		value_set_str(a, c, "$patch", "delete");
		value_set_str(a, c, "type", type);
	}
}

/* A slow pull or hook must not keep a pod in its Services while the pod cannot answer. */
#define REPLACEMENT_MAX_MS 5000

static bool is_replacement_starting(const struct pod_container *c)
{
	return c->replaced_ms != 0 && c->phase != CONTAINER_RUNNING &&
	       c->phase != CONTAINER_STOPPING &&
	       (c->waiting_reason == NULL || strcmp(c->waiting_reason, "ContainerCreating") == 0);
}

int64_t pod_status_delay_ms(const struct pod_record *r, int64_t now_ms)
{
	int64_t waited_ms = -1;

	if (pod_is_deleted(r) || r->fail_reason != NULL || r->sandbox != SANDBOX_READY ||
	    r->restart_all)
		return 0;
	for (size_t i = 0; i < r->count; i++) {
		const struct pod_container *c = &r->containers[i];

		if (!counts_for_ready(c) || is_ready(c))
			continue;
		/* With one of these probes, the replacement begins as not ready anyway. */
		if (!is_replacement_starting(c) || value_get(c->spec, "readinessProbe") != NULL ||
		    value_get(c->spec, "startupProbe") != NULL)
			return 0;
		waited_ms = max(waited_ms, now_ms - c->replaced_ms);
	}
	return waited_ms >= 0 && waited_ms < REPLACEMENT_MAX_MS ? REPLACEMENT_MAX_MS - waited_ms
								: 0;
}

#define FIRST_STATUS_MAX_MS 500

int64_t pod_status_first_delay_ms(const struct pod_record *r, int64_t now_ms)
{
	const int64_t waited_ms = now_ms - r->start_ms;

	if (!r->busy || r->ip_count > 0 || pod_is_deleted(r) || r->fail_reason != NULL ||
	    waited_ms < 0)
		return 0;
	return max(FIRST_STATUS_MAX_MS - waited_ms, 0);
}

bool pod_status_is_ready(const struct value *status)
{
	return condition_is(status, "Ready", "True");
}

void pod_status_patch(struct arena *a, const char *uid, const struct value *before,
		      const struct value *status, struct buf *out)
{
	/* Optional fields that have to be cleared. Lists are replaced as a whole, except
	 * conditions, which are merged by type so that those of others stay. */
	static const char *const optional[] = { "reason", "message" };
	/* Merged by address by default, which would keep the addresses of an earlier sandbox. */
	static const char *const addresses[] = { "podIPs", "hostIPs" };
	struct value patch = value_object();
	struct value *s, *meta, *conditions;

	value_reserve(a, &patch, 2);
	meta = value_set(a, &patch, "metadata", value_object());
	value_set_str(a, meta, "uid", uid);
	s = value_set(a, &patch, "status", value_copy(a, status));
	for (size_t i = 0; i < ARRAY_SIZE(optional); i++)
		if (value_get(s, optional[i]) == NULL)
			value_set(a, s, optional[i], value_null());
	for (size_t i = 0; i < ARRAY_SIZE(addresses); i++) {
		struct value *list = value_get(s, addresses[i]), replace = value_object();

		if (list == NULL)
			continue;
		value_set_str(a, &replace, "$patch", "replace");
		value_append(a, list, replace);
	}
	conditions = value_get(s, "conditions");
	for (size_t k = 0; k < value_count(conditions); k++)
		for (size_t i = 0; i < ARRAY_SIZE(optional); i++)
			if (value_get(value_at(conditions, k), optional[i]) == NULL)
				value_set(a, value_at(conditions, k), optional[i], value_null());
	delete_conditions(a, before, s);
	json_write(out, &patch);
}
