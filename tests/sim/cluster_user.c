/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a user of kubectl: requests over HTTP/1.1, one after the other, each repeated with the
 * next master until one answers.
 *
 * Without an answer, the outcome of a write is unknown. All requests used here can be repeated:
 * creating an existing object, merge patches, deleting a missing object.
 */
#include "net/http/http_client.h"
#include "tests/sim/cluster.h"

#define AGAIN_MS    100
#define PATIENCE_MS 5000

struct user_request {
	struct cluster_user *user;
	struct list link;
	struct http_request http;
	struct http_header headers[2];
	struct loop_timer timer; /* Next attempt, or timeout of the current one. */
	char *method, *path, *body;
	struct buf answer;
	int status;
	bool sent;        /* on_done is still to be called. */
	bool may_be_gone; /* 404 is a valid answer. */
};

static void send_next(struct cluster_user *u);

static void request_free(struct user_request *r)
{
	buf_deinit(&r->answer);
	free(r->method);
	free(r->path);
	free(r->body);
	free(r);
}

static bool is_done(const struct user_request *r)
{
	return (r->status >= 200 && r->status < 300) ||
	       (r->status == 409 && strcmp(r->method, "POST") == 0) ||
	       (r->status == 404 && (r->may_be_gone || strcmp(r->method, "DELETE") == 0));
}

static void on_header(struct http_request *http, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(http, struct user_request, http)->status = status;
}

static void on_body(struct http_request *http, struct bytes part)
{
	struct user_request *r = container_of(http, struct user_request, http);

	buf_add(&r->answer, part.data, part.len);
}

static void on_done(struct http_request *http, const struct err *e)
{
	struct user_request *r = container_of(http, struct user_request, http);
	struct cluster_user *u = r->user;
	struct cluster *c = u->cluster;
	int status = e != NULL ? 0 : r->status;

	r->sent = false;
	loop_timer_stop(&r->timer);
	if (status >= 200 && is_done(r)) {
		cluster_trace(c, "the user's %s %s: %d", r->method, r->path, status);
		list_remove(&r->link);
		request_free(r);
		u->busy = false;
		send_next(u);
		return;
	}
	if (status >= 400 && status < 500 && status != 409 && status != 429) {
		buf_add_byte(&r->answer, '\0');
		cluster_fail(c, "%s %s was refused with %d: %s", r->method, r->path, status,
			     (const char *)r->answer.data);
		return;
	}
	cluster_trace(c, "the user's %s %s fails at %s: %d", r->method, r->path,
		      c->masters[u->at].process.name, status);
	u->at = (u->at + 1) % CLUSTER_MASTERS;
	loop_timer_start(&r->timer, AGAIN_MS);
}

static void send_request(struct user_request *r)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };
	struct cluster_user *u = r->user;
	bool patch = strcmp(r->method, "PATCH") == 0;
	struct err *e;

	r->sent = true;
	r->status = 0;
	buf_reset(&r->answer);
	r->headers[0] = (struct http_header){ BYTES_STR("content-type"),
					      patch ? BYTES_STR("application/merge-patch+json")
						    : BYTES_STR("application/json") };
	r->headers[1] = (struct http_header){ BYTES_STR("accept"), BYTES_STR("application/json") };
	r->http = (struct http_request){ .tls = u->tls,
					 .method = r->method,
					 .path = r->path,
					 .headers = r->headers,
					 .header_count = ARRAY_SIZE(r->headers),
					 .body = BYTES_STR(r->body),
					 .connect_timeout_ms = 1000,
					 .ops = &ops };
	memcpy(r->http.to.text, u->cluster->masters[u->at].address,
	       sizeof(u->cluster->masters[u->at].address));
	e = http_request_start(u->process.loops[0], &r->http);
	ASSERT(e == NULL);
	loop_timer_start(&r->timer, PATIENCE_MS);
}

static void on_timer(struct loop_timer *t)
{
	struct user_request *r = container_of(t, struct user_request, timer);

	if (r->sent)
		http_request_cancel(&r->http); /* on_done follows. */
	else
		send_request(r);
}

static void send_next(struct cluster_user *u)
{
	struct list *l = list_first(&u->requests);

	if (u->busy || l == NULL)
		return;
	u->busy = true;
	loop_timer_start(&container_of(l, struct user_request, link)->timer, 0);
}

static void add_request(struct cluster *c, const char *method, const char *path, const char *body,
			bool may_be_gone)
{
	struct cluster_user *u = &c->user;
	struct user_request *r = NEW(struct user_request);

	r->user = u;
	r->may_be_gone = may_be_gone;
	r->method = mem_strdup(method);
	r->path = mem_strdup(path);
	r->body = mem_strdup(body);
	loop_timer_init(&r->timer, u->process.loops[0], on_timer);
	list_push_back(&u->requests, &r->link);
	send_next(u);
}

void user_ask(struct cluster *c, const char *method, const char *path, const char *body)
{
	add_request(c, method, path, body, false);
}

void user_ask_if_there(struct cluster *c, const char *method, const char *path, const char *body)
{
	add_request(c, method, path, body, true);
}

bool user_is_idle(const struct cluster *c)
{
	return list_empty(&c->user.requests);
}

void user_init(struct cluster *c)
{
	struct cluster_user *u = &c->user;
	struct loop *loop;

	u->cluster = c;
	list_init(&u->requests);
	u->tls = stream_identity("kubernetes-admin", "system:masters", "http/1.1");
	process_init(&u->process, "user", "10.0.2.1");
	process_start(&u->process, c->w);
	loop = loop_new("user");
	process_started(&u->process);
	ASSERT(loop == u->process.loops[0]);
}
