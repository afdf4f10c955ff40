/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: a call of tripod.v1.Join -> policy -> one event of the stage ResponseComplete -> audit log. */
#include "api/server/join/join_audit.h"

#include "api/server/audit/event.h"
#include "api/server/audit/log.h"
#include "api/server/audit/replace.h"
#include "api/server/server_impl.h"
#include "base/address.h"
#include "base/rand.h"

static struct value describe_error(struct arena *a, const struct err *e)
{
	struct value status = value_object();

	if (e == NULL)
		return value_null();
	value_set_str(a, &status, "status", "Failure");
	value_set_str(a, &status, "reason", err_code_reason(e->code));
	value_set_str(a, &status, "message", arena_printf(a, "%.1000s", e->message));
	return status;
}

static struct value list_source(struct grpc_call *call)
{
	const char *remote = conn_remote(call->exchange->conn);
	struct value list = value_list();
	struct bytes host, port;

	if (remote != NULL && call->peer != NULL && address_split(remote, &host, &port) &&
	    port.len > 0)
		value_append(call->arena, &list, value_text(host));
	return list;
}

void join_audit(struct grpc_call *call, const struct join_outcome *outcome)
{
	const struct api_server *s = call->user;
	const struct user nobody = { .name = "", .uid = "", .extra = value_null() };
	const struct user *user = outcome->user->name != NULL ? outcome->user : &nobody;
	struct attributes at = ATTRIBUTES_NONE;
	struct audit_choice choice;
	struct audit_event event;
	scoped_buf text = { 0 };

	if (s->config.audit == NULL)
		return;
	at.verb = "post";
	at.path = call->method->path;
	choice = audit_log_choose(s->config.audit, user, &at);
	if (choice.level == AUDIT_NONE || (choice.omitted & AUDIT_COMPLETE) != 0)
		return;
	/* Anybody can cause refusals, so they must not fill the queue without bound. */
	if (outcome->error != NULL && !audit_log_has_room(s->config.audit, user->name))
		return;
	event = (struct audit_event){
		.level = AUDIT_METADATA,
		.stage = AUDIT_COMPLETE,
		.id = arena_uuid(call->arena),
		.uri = arena_printf(call->arena, "%s%s%s", at.path,
				    outcome->query[0] != '\0' ? "?" : "", outcome->query),
		.source_ips = list_source(call),
		.user = user,
		.at = &at,
		.status = err_code_http(outcome->error != NULL ? outcome->error->code : ERR_OK),
		.response_status = describe_error(call->arena, outcome->error),
		.received_ms = loop_wall_ms(call->loop),
		.stage_ms = loop_wall_ms(call->loop),
	};
	audit_event_write(&event, &text);
	audit_log_add(s->config.audit, user->name, buf_bytes(&text));
}
