/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: drains a node over the API, by the rules of api/machinery/tripod/drain.h.
 *
 *   list its pods -> cordon -> evict and list again, until none is left
 *
 * An eviction that a budget refuses is repeated until the timeout.
 */
#include "cli/join/drain.h"

#include "api/machinery/tripod/drain.h"
#include "api/machinery/metadata.h"

#define WAIT_MS 500

/* CONFLICT: a pod would be lost. */
static struct err *list_pods(const struct request_target *to, const struct drain_options *options,
			     struct arena *a, struct drain *ret)
{
	const char *path =
		arena_printf(a, "/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", options->node);
	const char *lost;
	struct value list;

	TRY(request_api(to, "GET", path, NULL, a, &list));
	*ret = (struct drain){ .pods = value_copy(a, value_get(&list, "items")),
			       .removes_ended = true };
	lost = drain_find_lost_pod(a, ret);
	if (lost != NULL && !options->force)
		return err_new(ERR_CONFLICT, "%s: delete it, or use --force", lost);
	return NULL;
}

static struct err *evict_pod(const struct request_target *to, struct arena *a,
			     const struct drain *drain, const struct value *pod)
{
	const struct value eviction = drain_eviction(a, drain, pod);
	const char *ns = metadata_namespace(a, pod);
	const char *name = metadata_name(a, pod);
	struct value answer;
	struct err *e;

	if (eviction.type == VALUE_NULL)
		return NULL;
	e = request_api(to, "POST",
			arena_printf(a, "/api/v1/namespaces/%s/pods/%s/eviction", ns, name),
			&eviction, a, &answer);
	/* Its disruption budget does not allow it yet, or it is gone, or has a successor. */
	if (e != NULL && (e->code == ERR_TOO_MANY_REQUESTS || e->code == ERR_NOT_FOUND ||
			  e->code == ERR_CONFLICT)) {
		err_free(e);
		return NULL;
	}
	return err_wrap(e, "cannot evict pod %s/%s", ns, name);
}

/* Evicts what can be evicted now; *ret_left: pods that still have to go. */
static struct err *evict_pods(const struct request_target *to, const struct drain_options *options,
			      struct arena *a, size_t *ret_left)
{
	struct drain drain;
	struct value pods;

	TRY(list_pods(to, options, a, &drain));
	pods = drain_pods_to_evict(a, &drain);
	*ret_left = value_count(&pods);
	VALUE_FOR(pod, &pods) {
		TRY(evict_pod(to, a, &drain, pod));
	}
	return NULL;
}

/* A drain that is refused leaves the node as it was. */
static struct err *cordon_node(const struct request_target *to, const struct drain_options *options)
{
	struct drain drain;
	struct value patch = value_object(), answer;
	scoped_arena a = { 0 };

	TRY(list_pods(to, options, &a, &drain));
	value_set(&a, value_need_object(&a, &patch, "spec"), "unschedulable", value_bool(true));
	return request_api(to, "PATCH", arena_printf(&a, "/api/v1/nodes/%s", options->node), &patch,
			   &a, &answer);
}

struct err *drain_node(const struct request_target *to, const struct drain_options *options)
{
	struct wait w = { (uint64_t)options->timeout_s * 1000, WAIT_MS };
	struct err *e = cordon_node(to, options);

	if (e != NULL && e->code == ERR_NOT_FOUND) { /* It never registered, or is deleted. */
		err_free(e);
		return NULL;
	}
	TRY(err_wrap(e, "cannot drain node %s", options->node));
	for (;;) {
		scoped_arena a = { 0 };
		size_t left;

		arena_init(&a, 0);
		TRY(evict_pods(to, options, &a, &left));
		if (left == 0)
			return NULL;
		w.subject = arena_printf(&a, "%zu pods to end", left);
		if (!wait_again(&w))
			return err_new(ERR_TIMEOUT,
				       "%zu pods are still on node %s after %lld s, and it stays "
				       "cordoned: see 'kubectl get "
				       "poddisruptionbudgets -A'",
				       left, options->node, (long long)options->timeout_s);
	}
}
