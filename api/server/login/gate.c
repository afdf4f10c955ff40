/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: holds a request back until other servers have answered about its client.
 *
 *   try authentication and authorization -> an answer is missing: pause, wait, again -> serve
 *
 * The gate decides nothing: the handler checks the request itself, and finds the answers in the cache.
 * A waiting exchange is unclaimed, so the HTTP server bounds its memory.
 */
#include "api/server/dashboard/dashboard.h"
#include "api/server/login/attempt.h"
#include "api/server/login/login.h"
#include "api/server/request_wait.h"
#include "api/server/request_work.h"
#include "base/limits.h"

struct gate {
	struct api_server *server;
	struct http_exchange *x; /* NULL: the client has left. */
	const struct http_ops *first_ops;
	void (*serve)(struct api_server *s, struct http_exchange *x);
	struct login_attempt attempt;
	struct flow_share *place; /* While it waits, also after its client has left. */
	bool ended;               /* A request without a body may end although it is paused. */
};

static void on_answered(struct login_attempt *t);

static struct err *try_checks(struct api_request *r)
{
	const char *path;

	query_split(r->a, r->x->path, &path, &r->query);
	attributes_parse(r->a, r->x->method, path, &r->query, &r->at);
	TRY(api_authenticate(r));
	if (!login_has(r->server->config.login, LOGIN_AUTHORIZATION))
		return NULL;
	TRY(api_impersonate(r));
	/* The status is authorized by its path, other calls by their message. */
	if (grpc_is_call(r->x) && strcmp(path, "/tripod.v1.State/Status") != 0 &&
	    strcmp(path, "/tripod.v1.State/WatchStatus") != 0)
		return NULL;
	if (grpc_is_call(r->x))
		r->at.verb = "get";
	if (!dashboard_needs_right(path, &r->query, &r->at))
		return NULL;
	TRY(api_check_authorized(r));
	/* A stream to a container needs this right too. */
	if (strcmp(r->at.verb, "get") == 0 && attributes_long_running(&r->at) &&
	    strcmp(r->at.subresource, "log") != 0)
		return api_check_may_create(r);
	return NULL;
}

static bool wait_for_answer(struct gate *g)
{
	scoped_arena a = { 0 };
	struct api_request r = { .server = g->server, .x = g->x, .loop = g->x->loop, .a = &a };
	/* Authentication takes the token of a WebSocket out of them. */
	const struct http_header *headers = g->x->headers;
	struct flow_pool *waiting = &g->server->flow.logins;
	struct flow_client client;
	bool has_room;

	r.flow.source = g->x->conn == NULL ? 0 : conn_source(g->x->conn);
	g->attempt.request = &r;
	login_attempt_begin(&g->attempt);
	err_free(try_checks(&r));
	g->attempt.request = NULL;
	g->x->headers = headers;
	client = flow_client_of_sender(&r);
	has_room = flow_pool_has_room(waiting, client, LIMIT_LOGIN_WAITING);
	if (!login_attempt_wait(&g->attempt, r.loop, has_room ? on_answered : NULL))
		return false;
	g->place = flow_pool_take(waiting, client, 1);
	return true;
}

static void pass_gate(struct gate *g)
{
	login_attempt_begin(&g->attempt);
	g->serve(g->server, g->x);
	login_attempt_wait(&g->attempt, NULL, NULL);
	if (g->ended && g->x->ops != NULL && g->x->ops->on_end != NULL)
		g->x->ops->on_end(g->x);
}

static void on_answered(struct login_attempt *t)
{
	struct gate *g = container_of(t, struct gate, attempt);
	struct api_server *s = g->server;

	flow_share_give_back(g->place, 1);
	if (g->x != NULL) {
		if (wait_for_answer(g))
			return;
		g->x->ops = g->first_ops;
		g->x->data = NULL;
		http_resume(g->x);
		pass_gate(g);
	}
	free(g);
	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

static void on_end(struct http_exchange *x)
{
	((struct gate *)x->data)->ended = true;
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	((struct gate *)x->data)->x = NULL;
}

void login_gate(struct api_server *s, struct http_exchange *x,
		void (*serve)(struct api_server *s, struct http_exchange *x))
{
	static const struct http_ops ops = { .on_end = on_end, .on_done = on_done };
	const struct login *l = s->config.login;
	struct gate *g;

	if (!login_has(l, LOGIN_AUTHENTICATION) && !login_has(l, LOGIN_TOKEN_WEBHOOK) &&
	    !login_has(l, LOGIN_AUTHORIZATION)) {
		serve(s, x);
		return;
	}
	g = NEW(struct gate);
	*g = (struct gate){ .server = s, .x = x, .first_ops = x->ops, .serve = serve };
	if (!wait_for_answer(g)) {
		pass_gate(g);
		free(g);
		return;
	}
	s->requests++;
	x->ops = &ops;
	x->data = g;
	http_pause(x);
}

/* ---- requests from inside the process, and gRPC calls ---- */

struct decision_wait {
	struct api_request *r;
	struct attributes at;
	void (*done)(struct api_request *r);
	struct request_later first_try;
	struct login_attempt attempt;
};

static void on_decision(struct login_attempt *t);

static bool wait_for_decision(struct decision_wait *w)
{
	login_attempt_begin(&w->attempt);
	api_authorize(w->r->server, &w->r->user, &w->at, w->r->a, NULL);
	return login_attempt_wait(&w->attempt, w->r->loop, on_decision);
}

static void on_decision(struct login_attempt *t)
{
	struct decision_wait *w = container_of(t, struct decision_wait, attempt);
	REQUEST_WORK(w->r);

	if (wait_for_decision(w))
		return;
	login_attempt_begin(t);
	w->done(w->r);
	login_attempt_wait(t, NULL, NULL);
	request_unref(w->r);
}

static void on_first_try(struct request_later *later)
{
	on_decision(&container_of(later, struct decision_wait, first_try)->attempt);
}

bool login_await_decision(struct api_request *r, const struct err *refusal,
			  void (*done)(struct api_request *r))
{
	struct decision_wait *w;

	if (refusal == NULL || refusal->code != ERR_TOO_MANY_REQUESTS)
		return false;
	w = ARENA_NEW(&r->arena, struct decision_wait);
	w->r = request_ref(r);
	w->at = r->at;
	w->attempt.request = r;
	w->done = done;
	request_later(r, &w->first_try, on_first_try);
	return true;
}
