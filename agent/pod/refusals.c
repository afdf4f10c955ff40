/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: refusals and failures that other modules of the agent find. */
#include "agent/pod/pods_impl.h"

void agent_pods_reject(struct pods *p, const char *uid, const char *reason, const char *message)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));
	scoped_free char *text = mem_printf("Pod was rejected: %s", message);

	if (w == NULL || pod_worker_closing(w) || pod_is_finished(&w->tree->pod, &w->record))
		return;
	record_set(&w->record.fail_reason, reason);
	record_set(&w->record.fail_message, text);
	pod_worker_event(w, NULL, EVENT_WARNING, reason, "%s", message);
	pod_worker_changed(w);
}

const char *agent_pods_abort(struct pods *p, struct arena *a, const char *uid, const char *reason,
			     const char *message)
{
	struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));
	const char *cgroup;

	if (w == NULL)
		return NULL;
	cgroup = runtime_cgroup_path(p->config.runtime, a, pod_cgroup(a, w));
	if (!pod_worker_closing(w) && !pod_is_finished(&w->tree->pod, &w->record)) {
		pod_worker_event(w, NULL, EVENT_WARNING, reason, "%s", message);
		err_free(pods_end(p, uid, reason, message, true, 0));
	}
	return cgroup;
}

bool agent_pods_is_failing(const struct pods *p, const char *uid)
{
	const struct pod_worker *w = map_get(&p->workers, BYTES_STR(uid));

	return w != NULL && w->record.fail_reason != NULL;
}

void agent_pods_warn(struct pods *p, const char *uid, const char *reason, const char *message)
{
	const char *node = p->config.node_name;
	const struct event_about about = {
		.api_version = "v1", .kind = "Node", .name = node, .uid = node
	};
	struct pod_worker *w = uid != NULL ? map_get(&p->workers, BYTES_STR(uid)) : NULL;

	if (p->closing.has_begun)
		return;
	if (w != NULL)
		pod_worker_event(w, NULL, EVENT_WARNING, reason, "%s", message);
	else if (uid == NULL)
		events_emit(p->events, &about, EVENT_WARNING, reason, message);
}
