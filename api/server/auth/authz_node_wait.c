/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a request waits until the graph of the node authorizer is up to date.
 *
 *   request's loop -> read barrier -> loop of authorization: apply pending changes -> request's loop
 *
 * A node can see a new pod before the graph has it, and would be refused the pod's Secrets, claims
 * and tokens. The graph also has the hosts of Ingresses, by which their writes are admitted.
 * Failure modes: without a leader, or while a watch reads from history, the wait ends
 * after WAIT_MS and the graph is used as it is.
 */
#include "api/server/auth/auth.h"

#define WAIT_MS  1000
#define RETRY_MS 10

struct graph_wait {
	struct api_request *r;
	struct api_auth *auth;
	void (*done)(struct api_request *r);
	struct store_barrier barrier;
	int64_t revision;
	struct loop_timer retry;
	unsigned retries;
	struct loop_post post;
};

static void on_return(struct loop_post *post)
{
	struct graph_wait *w = container_of(post, struct graph_wait, post);
	struct api_request *r = w->r;

	w->done(r);
	request_unref(r);
}

static void on_retry(struct loop_timer *timer)
{
	struct graph_wait *w = container_of(timer, struct graph_wait, retry);

	if (auth_node_graph_update(w->auth) < w->revision && w->retries++ < WAIT_MS / RETRY_MS)
		loop_timer_start(&w->retry, RETRY_MS);
	else
		loop_post(w->r->loop, &w->post, on_return);
}

static void on_barrier(struct store_barrier *b, const struct err *e, int64_t revision)
{
	struct graph_wait *w = container_of(b, struct graph_wait, barrier);

	w->revision = e == NULL ? revision : 0;
	loop_timer_init(&w->retry, auth_loop(w->auth), on_retry);
	on_retry(&w->retry);
}

static bool depends_on_graph(const struct api_request *r, bool is_allowed)
{
	const struct attributes *at = &r->at;

	if (!at->is_resource)
		return false;
	if (!is_allowed)
		return user_node_name(&r->user) != NULL && at->name[0] != '\0' &&
		       schema_has_group(at->group);
	return (strcmp(at->resource, "ingresses") == 0 ||
		strcmp(at->resource, "ingressclasses") == 0) &&
	       strcmp(at->group, "networking.k8s.io") == 0 && at->subresource[0] == '\0' &&
	       (strcmp(at->verb, "create") == 0 || strcmp(at->verb, "update") == 0 ||
		strcmp(at->verb, "patch") == 0);
}

bool auth_node_graph_wait(struct api_request *r, bool is_allowed,
			  void (*done)(struct api_request *r))
{
	struct api_auth *auth = auth_of(r->server);
	struct graph_wait *w;

	if (auth == NULL || !depends_on_graph(r, is_allowed))
		return false;
	w = ARENA_NEW(r->a, struct graph_wait);
	w->r = request_ref(r);
	w->auth = auth;
	w->done = done;
	w->barrier = (struct store_barrier){ .loop = auth_loop(auth),
					     .timeout_ms = WAIT_MS,
					     .done = on_barrier };
	store_barrier_submit(auth_store(auth), &w->barrier);
	return true;
}
