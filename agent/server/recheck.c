/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see recheck.h. While no master answers, streams go on. */
#include "agent/server/recheck.h"

#include "edge/port/gate.h"

#define PAUSE_MS    500 /* So a stream ends within a second of a revocation. */
#define REVIEWS_MAX 16  /* Of one connection. */

struct recheck {
	struct list link;
	struct agent_server *server;
	struct conn *conn;
	const char *verb, *subresource;
	struct buf token; /* Empty: the client has a certificate. */
	struct loop_timer timer;
	struct server_review *review; /* NULL: the timer runs, or the connection was reset. */
};

static void on_reviewed(void *data, struct err *result)
{
	scoped_err struct err *e = result;
	struct recheck *r = data;

	r->review = NULL;
	if (e != NULL && (e->code == ERR_UNAUTHORIZED || e->code == ERR_FORBIDDEN))
		conn_abort(r->conn);
	else
		loop_timer_start(&r->timer, PAUSE_MS);
}

static void on_timer(struct loop_timer *timer)
{
	struct recheck *r = container_of(timer, struct recheck, timer);

	if (r->token.len == 0)
		r->review = server_review_certificate(r->server, r->conn, r->verb, r->subresource,
						      0, on_reviewed, r);
	else
		r->review = server_review_token(r->server, buf_bytes(&r->token), r->verb,
						r->subresource, on_reviewed, r);
}

struct err *recheck_begin(struct list *all, struct agent_server *s, struct http_exchange *x,
			  const char *verb, const char *subresource)
{
	const struct bytes token = conn_peer(x->conn)->verified
					   ? BYTES_STR("")
					   : gate_find_token(http_header_get(x, "authorization"));
	struct recheck *r;
	size_t count = 0;

	LIST_FOR(link, all) {
		r = container_of(link, struct recheck, link);
		if (bytes_eq(buf_bytes(&r->token), token) && strcmp(r->verb, verb) == 0 &&
		    strcmp(r->subresource, subresource) == 0)
			return NULL;
		count++;
	}
	if (count == REVIEWS_MAX)
		return err_new(ERR_TOO_MANY_REQUESTS, "too many tokens on one connection");
	r = NEW(struct recheck);
	*r = (struct recheck){
		.server = s, .conn = x->conn, .verb = verb, .subresource = subresource
	};
	buf_add(&r->token, token.data, token.len);
	loop_timer_init(&r->timer, s->config.loop, on_timer);
	loop_timer_start(&r->timer, PAUSE_MS);
	list_push_back(all, &r->link);
	return NULL;
}

void recheck_end_all(struct list *all)
{
	while (!list_empty(all)) {
		struct recheck *r = container_of(list_pop_front(all), struct recheck, link);

		loop_timer_stop(&r->timer);
		if (r->review != NULL)
			server_review_cancel(r->review);
		if (r->token.len > 0)
			explicit_bzero(r->token.data, r->token.len);
		buf_deinit(&r->token);
		free(r);
	}
}
