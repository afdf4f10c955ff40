/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see service.h. Administrators may call every method. A node may call Report and Read, with
 * its certificate, and only while it has an open order.
 */
#include "api/server/orders/service.h"

#include "api/server/auth/auth.h"
#include "api/server/join/join_audit.h"
#include "api/server/orders/orders.h"
#include "api/server/server_impl.h"
#include "proto/out/tripod/orders.desc.h"

struct pending_call {
	struct orders_call c;
	struct api_server *server;
	struct grpc_call *call; /* NULL: the client has disconnected. */
	struct user user;       /* In the arena of `call`. */
	struct loop_post post;
};

static bool is_for_machines(const char *method)
{
	return strcmp(method, "Report") == 0 || strcmp(method, "Read") == 0;
}

static struct err *check_caller(struct pending_call *p)
{
	struct grpc_call *call = p->call;
	struct api_request r = {
		.server = p->server, .x = call->exchange, .loop = call->loop, .a = call->arena
	};
	const char *node;

	if (p->server->config.orders == NULL)
		return err_new(ERR_UNIMPLEMENTED, "this server runs no rollouts");
	TRY(api_authenticate(&r));
	p->user = r.user;
	p->c.user = arena_strdup(&p->c.arena, r.user.name);
	if (http_header_get(r.x, "impersonate-user").len > 0)
		return err_new(ERR_FORBIDDEN, "this service does not support impersonation");
	node = user_node_name(&r.user);
	if (node == NULL && api_has_all_rights(r.server, &r.user, r.a))
		return NULL;
	if (node == NULL || !call->peer->verified || !is_for_machines(p->c.method))
		return err_new(ERR_FORBIDDEN,
			       "only administrators of the cluster can do this, not \"%s\"",
			       r.user.name);
	p->c.machine = arena_strdup(&p->c.arena, node);
	if (orders_open_id(p->server->config.store, node, false) == 0)
		return err_new(ERR_NOT_FOUND, "no rollout has a step for this machine");
	return NULL;
}

static const char *describe_change(struct arena *a, const Tripod__V1__MachinesRequest *m)
{
	scoped_buf name = { 0 };

	buf_add_escaped(&name, BYTES_STR(arena_printf(a, "%.253s", m->name)), "");
	return arena_printf(a, "verb=%s&name=%s%s",
			    m->verb == TRIPOD__V1__MACHINES_REQUEST__VERB__ALLOW ? "allow"
										 : "remove",
			    arena_text(a, buf_bytes(&name)), m->dry_run ? "&dryRun=All" : "");
}

/* Names the first of each selection. The master's log has all that are revoked. */
static const char *describe_revocation(struct arena *a, const Tripod__V1__CredentialsRequest *c)
{
	const char *id = c->n_id > 0 ? c->id[0] : c->n_held > 0 ? c->held[0]->id : "";
	scoped_buf text = { 0 };

	buf_printf(&text, "verb=%s&id=",
		   c->verb == TRIPOD__V1__CREDENTIALS_REQUEST__VERB__RECORD ? "record" : "revoke");
	buf_add_escaped(&text, BYTES_STR(arena_printf(a, "%.32s", id)), "");
	buf_add_str(&text, "&user=");
	buf_add_escaped(&text,
			BYTES_STR(arena_printf(a, "%.253s", c->n_user > 0 ? c->user[0] : "")), "");
	buf_add_str(&text, c->dry_run ? "&dryRun=All" : "");
	return arena_text(a, buf_bytes(&text));
}

/* Refusals and decisions are recorded, but neither transfers nor polls. */
static void audit_call(struct pending_call *p)
{
	static const char *const verbs[] = { "get", "start", "resume", "cancel", "restart" };
	const Tripod__V1__UpgradeRequest *u = (const void *)p->c.request;
	const Tripod__V1__RebootRequest *r = (const void *)p->c.request;
	const Tripod__V1__MachinesRequest *m = (const void *)p->c.request;
	bool is_routine = is_for_machines(p->c.method) || strcmp(p->c.method, "Write") == 0;
	const char *query = "";

	if (strcmp(p->c.method, "Upgrade") == 0 && (size_t)u->verb < ARRAY_SIZE(verbs)) {
		is_routine = u->verb == TRIPOD__V1__UPGRADE_REQUEST__VERB__GET;
		query = arena_printf(p->call->arena, "verb=%s%s", verbs[u->verb],
				     u->dry_run ? "&dryRun=All" : "");
	}
	if (strcmp(p->c.method, "Reboot") == 0 && (size_t)r->verb < ARRAY_SIZE(verbs)) {
		is_routine = r->verb == TRIPOD__V1__REBOOT_REQUEST__VERB__GET;
		query = arena_printf(p->call->arena, "verb=%s%s", verbs[r->verb],
				     r->dry_run ? "&dryRun=All" : "");
	}
	if (strcmp(p->c.method, "Machines") == 0) {
		is_routine = m->verb == TRIPOD__V1__MACHINES_REQUEST__VERB__LIST;
		query = is_routine ? "" : describe_change(p->call->arena, m);
	}
	if (strcmp(p->c.method, "Credentials") == 0) {
		const Tripod__V1__CredentialsRequest *c = (const void *)p->c.request;

		is_routine = c->verb == TRIPOD__V1__CREDENTIALS_REQUEST__VERB__LIST;
		query = is_routine ? "" : describe_revocation(p->call->arena, c);
	}
	if (!is_routine || (p->c.error != NULL && p->c.error->code == ERR_FORBIDDEN))
		join_audit(p->call, &(struct join_outcome){ &p->user, query, p->c.error });
}

static void on_answered(struct loop_post *post)
{
	struct pending_call *p = container_of(post, struct pending_call, post);
	struct api_server *s = p->server;

	if (p->call == NULL) {
		err_free(p->c.error);
	} else {
		p->call->data = NULL;
		audit_call(p);
		if (p->c.error != NULL)
			grpc_finish(p->call, p->c.error);
		else
			grpc_reply(p->call, p->c.reply);
	}
	arena_deinit(&p->c.arena);
	free(p);
	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

static void post_answer(struct orders_call *c)
{
	struct pending_call *p = container_of(c, struct pending_call, c);

	loop_post(p->server->loop, &p->post, on_answered);
}

static void handle_call(struct grpc_call *call, const ProtobufCMessage *message)
{
	const ProtobufCBinaryData packed = orders_pack(call->arena, message);
	struct pending_call *p = NEW(struct pending_call);

	call->data = p;
	p->call = call;
	p->server = call->user;
	p->server->requests++;
	p->c.method = call->method->path + strlen(MAINTENANCE_PATH);
	p->c.request =
		orders_unpack(&p->c.arena, message->descriptor, BYTES(packed.data, packed.len));
	p->c.done = post_answer;
	p->c.error = check_caller(p);
	if (p->c.error != NULL)
		post_answer(&p->c);
	else
		p->server->config.orders->submit(p->server->config.orders, &p->c);
}

/* The call may still take effect, so it is recorded. */
static void forget_call(struct grpc_call *call)
{
	static struct err left = ERR_STATIC(ERR_CANCELED, "the client has disconnected");
	struct pending_call *p = call->data;

	if (p == NULL)
		return;
	join_audit(call, &(struct join_outcome){ &p->user, "", &left });
	p->call = NULL;
}

#define METHOD(name, request_type, response_type)                                                  \
	{                                                                                          \
		.path = MAINTENANCE_PATH name,                                                     \
		.request = &tripod__v1__##request_type##__descriptor,                              \
		.response = &tripod__v1__##response_type##__descriptor, .on_message = handle_call, \
		.on_done = forget_call,                                                            \
	}
static const struct grpc_method methods[] = {
	METHOD("Report", order, order),
	METHOD("Read", chunk, chunk),
	METHOD("Write", chunk, chunk),
	METHOD("Upgrade", upgrade_request, upgrade_plan),
	METHOD("Reboot", reboot_request, reboot_plan),
	METHOD("Machines", machines_request, machine_list),
	METHOD("Credentials", credentials_request, credential_list),
};

const struct grpc_service api_maintenance_service = {
	.name = "tripod.v1.Maintenance",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.file_descriptor_set = tripod_orders_desc,
	.file_descriptor_set_len = TRIPOD_ORDERS_DESC_LEN,
};
