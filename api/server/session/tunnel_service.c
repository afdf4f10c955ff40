/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: requests by which nodes open their tunnels.
 *
 *   the node's certificate -> is this master meant? -> control connection: into the table
 *                                                   -> data connection: spliced with a waiting socket
 *
 * Only the certificate names the node, so that none can ask for the connections of another.
 */
#include "api/server/session/tunnel_service.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "api/server/auth/auth.h"
#include "api/server/server_impl.h"
#include "api/server/session/session.h"
#include "api/server/session/tunnels.h"

static struct tunnels *tunnels_of(const struct api_server *s)
{
	return session_table_tunnels(s->config.sessions);
}

static struct err *upgrade_exchange(struct http_exchange *x, struct conn **ret,
				    struct bytes *ret_rest)
{
	const struct http_header header = { BYTES_STR("upgrade"), BYTES_STR(NODE_TUNNEL_UPGRADE) };

	*ret = bytes_eq(http_header_get(x, "upgrade"), header.value)
		       ? http_upgrade(x, &header, 1, ret_rest)
		       : NULL;
	return *ret != NULL ? NULL : err_new(ERR_BAD_REQUEST, "Upgrade request required");
}

static void on_control_ended(void *owner)
{
	struct api_server *s = owner;

	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

static struct err *accept_control(struct api_server *s, struct http_exchange *x, const char *node)
{
	struct conn *conn;
	struct bytes rest;

	TRY(upgrade_exchange(x, &conn, &rest));
	s->requests++;
	tunnels_add(tunnels_of(s), node, conn, on_control_ended, s);
	return NULL;
}

static struct err *accept_data(struct api_server *s, struct http_exchange *x, const char *node,
			       const char *ticket)
{
	static const struct conn_ops none = { 0 }; /* The splice sets its own. */
	struct conn *near = NULL, *far;
	struct bytes rest = { 0 };
	scoped_fd fd = -1;
	char *end;
	unsigned long number = strtoul(ticket, &end, 10);

	if (end != ticket && *end == '\0' && number <= UINT8_MAX)
		fd = tunnels_take(tunnels_of(s), node, (uint8_t)number);
	if (fd < 0)
		return err_new(ERR_NOT_FOUND, "no request waits for node %s with this ticket",
			       node);
	TRY(upgrade_exchange(x, &far, &rest));
	/* Without `near` the splice closes the other connection. */
	err_free(conn_adopt(s->loop, fd, NULL, NULL, 0, &none, NULL, &near));
	fd = -1;
	api_splice(s, NULL, near, far, BYTES(NULL, 0), rest);
	return NULL;
}

/* [fields: unchecked] */
static void send_state(struct http_exchange *x, const char *master, enum tunnel_state state)
{
	struct value reply = value_object();
	scoped_buf text = { 0 };

	value_set_str(&x->arena, &reply, "master", master);
	value_set(&x->arena, &reply, "connected", value_bool(state != TUNNEL_ABSENT));
	json_write(&text, &reply);
	http_reply(x, 200, "application/json", buf_bytes(&text));
}

/* rest: "", "/MASTER" or "/MASTER/TICKET". */
static struct err *serve_request(struct api_server *s, struct http_exchange *x, char *rest)
{
	struct api_request r = { .server = s, .x = x, .loop = x->loop, .a = &x->arena };
	const char *node, *master;
	struct store_status st;

	TRY(api_authenticate(&r));
	node = conn_peer(x->conn)->verified ? user_node_name(&r.user) : NULL;
	if (node == NULL || node[0] == '\0')
		return err_new(ERR_FORBIDDEN, "a tunnel requires the certificate of a node");
	if (strcmp(x->method, "GET") != 0)
		return err_new(ERR_METHOD_NOT_ALLOWED, "a tunnel requires GET");
	store_status_get(s->config.store, &st);
	strsep(&rest, "/");
	master = strsep(&rest, "/");
	if (master == NULL)
		send_state(x, session_master_name(&st), tunnels_state(tunnels_of(s), node));
	else if (strcmp(master, session_master_name(&st)) != 0)
		http_reply(x, NODE_TUNNEL_MISDIRECTED, "text/plain",
			   BYTES_STR("this is another master"));
	else
		return rest == NULL ? accept_control(s, x, node) : accept_data(s, x, node, rest);
	return NULL;
}

bool tunnel_service_serve(struct api_server *s, struct http_exchange *x)
{
	scoped_err struct err *e = NULL;
	char *path;

	if (s->config.sessions == NULL ||
	    !(bytes_eq_str(x->path, NODE_TUNNEL_PATH) ||
	      bytes_has_prefix(x->path, BYTES_STR(NODE_TUNNEL_PATH "/"))))
		return false;
	path = arena_dup(&x->arena, x->path.data, x->path.len);
	e = serve_request(s, x, path + strlen(NODE_TUNNEL_PATH));
	if (e != NULL)
		http_reply(x, err_code_http(e->code), "text/plain", BYTES_STR(e->message));
	return true;
}

struct err *tunnel_service_dial(struct api_server *s, const char *node, int *ret_fd)
{
	if (s->config.sessions == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server does not accept agents");
	return tunnels_dial(tunnels_of(s), node, ret_fd);
}

void tunnel_service_end_all(struct api_server *s)
{
	if (s->config.sessions != NULL)
		tunnels_abort(tunnels_of(s), s);
}
