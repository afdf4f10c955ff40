/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: asks the master for /version, which no session serves. The server is not verified, since nothing
 * secret is sent and the answer is only logged. [fields: unchecked]
 */
#define LOG_COMPONENT "session"
#include "agent/node/session/release_check.h"

#include "api/machinery/codec/json.h"
#include "base/log.h"
#include "base/versions.h"
#include "net/http/http_client.h"
#include "net/loop/loop_uv.h"

#define BODY_MAX 4096

struct release_check {
	struct http_request request;
	struct release_check **slot; /* NULL: it is canceled. */
	struct buf body;
	char *master;
};

static void free_check(struct release_check *c)
{
	tls_unref(c->request.tls);
	buf_deinit(&c->body);
	free(c->master);
	free(c);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	/* The body of a refusal has no version. */
}

static void on_body(struct http_request *r, struct bytes part)
{
	struct release_check *c = container_of(r, struct release_check, request);

	if (c->body.len + part.len > BODY_MAX)
		http_request_cancel(r);
	else
		buf_add(&c->body, part.data, part.len);
}

static void report_release(const struct release_check *c)
{
	scoped_arena a = { 0 };
	struct value answer;
	scoped_err struct err *e = json_parse(&a, buf_bytes(&c->body), &answer);

	if (e != NULL)
		return;
	e = version_check_peer(c->master,
			       version_of_git_version(value_get_cstr(&a, &answer, "gitVersion")));
	if (e != NULL)
		log_error("the master is too old", LOG_ERR(e));
}

static void on_done(struct http_request *r, const struct err *e)
{
	struct release_check *c = container_of(r, struct release_check, request);

	if (c->slot != NULL)
		*c->slot = NULL;
	if (e == NULL)
		report_release(c);
	free_check(c);
}

struct err *release_check_start(struct loop *loop, const char *master, const struct address *to,
				struct release_check **slot)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };
	static const char *const alpn[] = { "http/1.1", NULL };
	struct release_check *c;
	struct tls *tls;
	struct err *e;

	if (loop_uv(loop) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "a virtual loop has no TLS");
	TRY(tls_open(&(struct tls_config){ .any_peer = true, .alpn = alpn }, &tls));
	c = NEW(struct release_check);
	*c = (struct release_check){ .request = { .to = *to,
						  .tls = tls,
						  .method = "GET",
						  .path = "/version",
						  .ops = &ops },
				     .slot = slot,
				     .master = mem_strdup(master) };
	e = http_request_start(loop, &c->request);
	if (e != NULL)
		free_check(c);
	else
		*slot = c;
	return e;
}

void release_check_cancel(struct release_check *c)
{
	if (c == NULL)
		return;
	c->slot = NULL;
	http_request_cancel(&c->request);
}
