/* SPDX-License-Identifier: Apache-2.0 */
/* io: asks the masters for this machine's Node and its tunnels, for `tripod check`. */
#include "agent/node/session/masters_file.h"
#include "api/machinery/condition.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "cli/check/check.h"
#include "daemon/client/endpoint.h"
#include "daemon/client/request.h"

#define ANSWER_MS 5000

/* Sends a GET request with the node's certificate. */
static struct err *ask_server(struct check *c, const char *server, const char *path,
			      struct value *ret)
{
	struct request_target to = { .server_name = arena_host(&c->arena, server),
				     .timeout_ms = ANSWER_MS };
	struct err *e;

	TRY(endpoint_resolve(server, &to.address));
	TRY(request_open_tls(c->agent->pki, "ca", c->agent->name, "http/1.1", &to.tls));
	e = request_api(&to, "GET", path, NULL, &c->arena, ret);
	tls_unref(to.tls);
	return e;
}

/* The masters that the agent has learned, or else those of its configuration. */
static size_t list_masters(struct check *c, const char *ret[CONFIG_AGENT_MASTERS_MAX])
{
	struct address saved[CONFIG_AGENT_MASTERS_MAX];
	size_t learned = masters_file_read(arena_printf(&c->arena, "%s/masters", c->agent->dir),
					   saved, 0, ARRAY_SIZE(saved));
	size_t n = learned > 0 ? learned : c->agent->master_count;

	for (size_t i = 0; i < n; i++)
		ret[i] =
			learned > 0 ? arena_strdup(&c->arena, saved[i].text) : c->agent->masters[i];
	return n;
}

/* ---- the Node ---- */

struct err *check_fetch_node(struct check *c)
{
	const char *servers[CONFIG_AGENT_MASTERS_MAX + 1], *path;
	struct value *node = ARENA_NEW(&c->arena, struct value);
	struct err *e = NULL;
	size_t n;

	if (c->agent == NULL || c->agent->hollow > 0)
		return NULL;
	path = arena_printf(&c->arena, "/api/v1/nodes/%s", c->agent->name);
	n = list_masters(c, servers);
	if (c->agent->fallback_server != NULL)
		servers[n++] = c->agent->fallback_server;
	for (size_t i = 0; i < n && c->node == NULL; i++) {
		err_free(e);
		e = ask_server(c, servers[i], path, node);
		if (e == NULL)
			c->node = node;
	}
	return e;
}

static const char *read_message(struct check *c, const struct value *status, const char *type)
{
	return value_get_cstr(&c->arena, condition_find(status, type), "message");
}

void check_node(struct check *c, const struct err *fetch_error)
{
	const struct value *status = value_get(c->node, "status");

	/* Before the agent's first start there is no Node, and perhaps no master. */
	if (fetch_error != NULL)
		check_add(c, check_is_running(c->agent_file) ? FINDING_ERROR : FINDING_WARNING,
			  "node",
			  fetch_error->code == ERR_NOT_FOUND
				  ? "start or restart the agent, which registers the node"
				  : "check the network, and run 'tripod status' on a master",
			  "cannot read the Node %s: %s", c->agent->name, fetch_error->message);
	if (c->node == NULL)
		return;
	if (condition_is(status, "Ready", "True"))
		check_add(c, FINDING_OK, "node", "", "%s is Ready", c->agent->name);
	else
		check_add(c, FINDING_ERROR, "node", "start the agent, or read its log",
			  "%s is not Ready: %s", c->agent->name, read_message(c, status, "Ready"));
	if (condition_is(status, "SetupIncomplete", "True"))
		check_add(c, FINDING_WARNING, "node", "remove the cause; the agent keeps trying",
			  "the setup is incomplete: %s",
			  read_message(c, status, "SetupIncomplete"));
}

/* ---- tunnels ---- */

/* Returns whether a master has answered. [fields: unchecked] */
static bool check_server(struct check *c, const char *server)
{
	struct value reply = value_null();
	scoped_err struct err *e = ask_server(c, server, NODE_TUNNEL_PATH, &reply);
	const char *master;

	if (e != NULL) {
		check_add(c, FINDING_WARNING, "tunnel", "start it, or check the network",
			  "%s does not answer: %s", server, e->message);
		return false;
	}
	master = value_get_cstr(&c->arena, &reply, "master");
	if (value_true(value_get(&reply, "connected")))
		check_add(c, FINDING_OK, "tunnel", "", "open to %s at %s", master, server);
	else
		check_add(c, FINDING_WARNING, "tunnel", "start the agent, or read its log",
			  "not open to %s at %s", master, server);
	return true;
}

void check_tunnel(struct check *c)
{
	const char *masters[CONFIG_AGENT_MASTERS_MAX];
	bool answered = false;

	if (c->agent == NULL || !c->agent->tunnel)
		return;
	for (size_t i = 0, n = list_masters(c, masters); i < n; i++)
		answered |= check_server(c, masters[i]);
	if (!answered && c->agent->fallback_server != NULL)
		check_server(c, c->agent->fallback_server);
}
