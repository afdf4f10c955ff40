/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see masters.h.
 *
 * Usually no master can review the request, so it needs a certificate of the group that every review allows.
 * A master that does answer may know that the certificate is revoked.
 * That of the API server does not count: it forwards requests for all who may use nodes/proxy.
 */
#define LOG_COMPONENT "server"
#include "agent/server/masters.h"

#include "agent/server/recheck.h"
#include "base/log.h"

#define REVIEW_MS 1000

static server_masters_fn *handler;
static void *handler_data;

void server_masters_set_handler(server_masters_fn *fn, void *data)
{
	handler = fn;
	handler_data = data;
}

static struct err *check_client(const struct tls_peer *peer)
{
	if (!peer->verified)
		return err_new(ERR_UNAUTHORIZED, "Unauthorized");
	for (size_t i = 0; i < peer->organization_count; i++) {
		if (strcmp(peer->organizations[i], "system:masters") == 0)
			return NULL;
	}
	return err_new(ERR_FORBIDDEN, "Forbidden: needs a certificate of the group system:masters");
}

static struct err *set_masters(struct http_exchange *x)
{
	struct value masters = value_list();
	struct server_target target;
	struct address address;
	bool restarts;

	(void)server_target_parse(&x->arena, x->path, &target); /* The path has one component. */
	for (size_t i = 0; i < target.query_count; i++) {
		if (strcmp(target.query[i].name, "address") != 0)
			return err_new(ERR_BAD_REQUEST, "the only parameter is 'address'");
		TRY(address_parse(target.query[i].value, &address));
		value_append(&x->arena, &masters, value_str(target.query[i].value));
	}
	TRY(handler(handler_data, &masters, &restarts));
	if (restarts)
		log_info("got new addresses of the masters",
			 LOG_STR("user", conn_peer(x->conn)->common_name),
			 LOG_STR("from", conn_remote(x->conn)));
	http_reply(x, restarts ? 202 : 200, "text/plain; charset=utf-8", BYTES_STR("ok"));
	return NULL;
}

static void on_reviewed(void *data, struct err *e)
{
	struct http_exchange *x = data;

	x->ops = NULL;
	x->data = NULL;
	if (e == NULL || e->code != ERR_FORBIDDEN) {
		err_free(e);
		e = set_masters(x);
	}
	if (e != NULL)
		server_fail(x, e);
}

static void on_client_gone(struct http_exchange *x, const struct err *e)
{
	server_review_cancel(x->data);
}

bool server_masters_answer(struct agent_server *s, struct http_exchange *x)
{
	static const struct http_ops ops = { .on_done = on_client_gone };
	struct err *e;

	if (handler == NULL || strcmp(x->method, "POST") != 0 ||
	    !bytes_has_prefix(x->path, BYTES_STR("/masters?")))
		return false;
	e = check_client(conn_peer(x->conn));
	if (e != NULL) {
		server_fail(x, e);
		return true;
	}
	x->ops = &ops;
	x->data =
		server_review_certificate(s, x->conn, "create", "proxy", REVIEW_MS, on_reviewed, x);
	return true;
}
