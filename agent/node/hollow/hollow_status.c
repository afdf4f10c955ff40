/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the status of a successfully running pod on a hollow node. Fields, reasons and their order
 * are those of kubelet (pkg/kubelet/status, kubelet_pods.go).
 */

#include "agent/node/hollow/hollow.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/condition.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/cluster_network.h"

bool hollow_status_done(const struct value *pod)
{
	const struct value *phase = value_path(pod, "status.phase");

	return value_is(phase, "Succeeded") || value_is(phase, "Failed") ||
	       (value_is(phase, "Running") &&
		condition_is(value_get(pod, "status"), "Ready", "True"));
}

const char *hollow_address(struct arena *a, const char *cidr, uint32_t n)
{
	struct ip_range r;
	struct err *e = ip_range_parse(a, BYTES_STR(cidr), &r);
	unsigned bits;

	if (e != NULL) {
		err_free(e);
		return "";
	}
	bits = ip_bits(&r.net.ip) - r.net.bits;
	if (bits < 2 || bits > 64)
		return "";
	/* The network address, the bridge (.1) and the broadcast address are not used. */
	return ip_range_address(a, &r, 2 + n % ((UINT64_C(1) << min(bits, 32u)) - 3));
}

static void add_condition(struct arena *a, struct value *list, const char *type, const char *now)
{
	struct value *c = value_append(a, list, value_object());

	value_set_str(a, c, "lastTransitionTime", now);
	value_set_str(a, c, "status", "True");
	value_set_str(a, c, "type", type);
}

static void add_containers(struct arena *a, const struct value *pod, struct value *status,
			   const char *spec_field, const char *status_field, const char *now,
			   const char *uid)
{
	bool init = strcmp(status_field, "initContainerStatuses") == 0;
	struct value statuses = value_list();

	VALUE_FOR(c, value_path(pod, spec_field)) {
		const char *name = value_get_cstr(a, c, "name");
		bool runs = !init || value_is(value_get(c, "restartPolicy"), "Always");
		struct value *s = value_append(a, &statuses, value_object()), *state;
		const char *id = arena_printf(a, "hollow://%s/%s", uid, name);

		value_set_str(a, s, "containerID", id);
		value_set_str(a, s, "image", value_get_cstr(a, c, "image"));
		value_set_str(a, s, "imageID",
			      arena_printf(a, "hollow://%s", value_get_cstr(a, c, "image")));
		value_set_str(a, s, "name", name);
		value_set(a, s, "ready", value_bool(true));
		value_set(a, s, "restartCount", value_int(0));
		value_set(a, s, "started", value_bool(runs));
		state = value_need_object(a, value_need_object(a, s, "state"),
					  runs ? "running" : "terminated");
		value_set_str(a, state, "startedAt", now);
		if (runs)
			continue;
		value_set_str(a, state, "containerID", id);
		value_set(a, state, "exitCode", value_int(0));
		value_set_str(a, state, "finishedAt", now);
		value_set_str(a, state, "reason", "Completed");
	}
	if (value_count(&statuses) > 0)
		value_set(a, status, status_field, statuses);
}

static void add_start(struct arena *a, const struct value *pod, struct value *status,
		      const char *pod_ip, const char *host_ip, const char *now)
{
	const char *uid = metadata_uid(a, pod);
	bool host = value_true(value_path(pod, "spec.hostNetwork"));

	add_containers(a, pod, status, "spec.initContainers", "initContainerStatuses", now, uid);
	add_containers(a, pod, status, "spec.containers", "containerStatuses", now, uid);
	value_set_str(a, status, "hostIP", host_ip);
	value_set_str(a, value_append(a, value_need_list(a, status, "hostIPs"), value_object()),
		      "ip", host_ip);
	value_set_str(a, status, "phase", "Running");
	value_set_str(a, status, "podIP", host ? host_ip : pod_ip);
	value_set_str(a, value_append(a, value_need_list(a, status, "podIPs"), value_object()),
		      "ip", host ? host_ip : pod_ip);
	value_set_str(a, status, "startTime", now);
}

void hollow_status_patch(struct arena *a, const struct value *pod, const char *pod_ip,
			 const char *host_ip, int64_t now_ms, struct buf *out)
{
	static const char *const conditions[] = { "PodReadyToStartContainers", "Initialized",
						  "Ready", "ContainersReady", "PodScheduled" };
	const struct timestamp t = { .seconds = now_ms / 1000 };
	const struct value *version = value_path(pod, "metadata.resourceVersion");
	struct value patch = value_object(), status = value_object(), list = value_list();
	char now[TIMESTAMP_TEXT_MAX];

	timestamp_format(&t, false, now);
	for (size_t i = 0; i < ARRAY_SIZE(conditions); i++) {
		if (!condition_is(value_get(pod, "status"), conditions[i], "True"))
			add_condition(a, &list, conditions[i], now);
	}
	value_set_str(a, value_need_object(a, &patch, "metadata"), "uid", metadata_uid(a, pod));
	/* Does not start a pod that has finished meanwhile. */
	if (version != NULL)
		value_set(a, value_get(&patch, "metadata"), "resourceVersion", *version);
	value_set(a, &status, "conditions", list);
	/* A running pod was marked as not ready while its node was lost. */
	if (!value_is(value_path(pod, "status.phase"), "Running"))
		add_start(a, pod, &status, pod_ip, host_ip, now);
	value_set(a, &patch, "status", status);
	json_write(out, &patch);
}
