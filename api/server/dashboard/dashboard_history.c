/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: GET /ui/history and POST /ui/undo: the methods History and Undo of tripod.v1.State for
 * browsers, which cannot read gRPC's trailers. The query has the request. The response has a line of
 * JSON for each message, and one with "error" if an undo fails after it has begun. [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/server/audit/record.h"
#include "api/server/dashboard/dashboard.h"
#include "api/server/history/past.h"
#include "api/server/state/state_call.h"

static struct value describe_name(struct arena *a, const Tripod__V1__ResourceName *n)
{
	struct value v = value_object();

	value_set_str(a, &v, "group", n->group);
	value_set_str(a, &v, "resource", n->resource);
	value_set_str(a, &v, "namespace", n->namespace_);
	value_set_str(a, &v, "name", n->name);
	return v;
}

static void send_line(struct api_request *r, const struct value *v)
{
	scoped_buf line = { 0 };

	if (!r->answered)
		respond_begin(r, "application/json", false);
	json_write(&line, v);
	buf_add_byte(&line, '\n');
	http_write(r->x, buf_bytes(&line));
}

static void send_changes(struct api_request *r, const ProtobufCMessage *message)
{
	const Tripod__V1__HistoryResponse *page = (const Tripod__V1__HistoryResponse *)message;
	struct value out = value_object(), changes = value_list();
	scoped_arena a = { 0 };

	for (size_t i = 0; i < page->n_change; i++) {
		const Tripod__V1__Change *c = page->change[i];
		struct value *v = value_append(&a, &changes, describe_name(&a, c->name));

		value_set_str(&a, v, "type",
			      tripod__v1__change__type__descriptor.values[c->type].name);
		value_set(&a, v, "revision", value_int(c->revision));
		value_set(&a, v, "time", value_int(c->time_ms));
		value_set_str(&a, v, "user", c->user);
		value_set(&a, v, "undoes", value_int(c->undoes));
		value_set_str(&a, v, "diff", c->diff);
	}
	value_set(&a, &out, "changes", changes);
	value_set(&a, &out, "next", value_int(page->next_revision));
	value_set(&a, &out, "since", value_int(page->since_ms));
	value_set(&a, &out, "filtered", value_bool(page->filtered));
	value_set(&a, &out, "rights", value_int(page->rights_revision));
	send_line(r, &out);
}

static void send_step(struct api_request *r, const ProtobufCMessage *message)
{
	const Tripod__V1__UndoStep *step = (const Tripod__V1__UndoStep *)message;
	scoped_arena a = { 0 };
	struct value v = describe_name(&a, step->name);

	value_set_str(&a, &v, "result",
		      tripod__v1__undo_step__result__descriptor.values[step->result].name);
	value_set_str(&a, &v, "reason", step->reason);
	value_set_str(&a, &v, "warning", step->warning);
	value_set_str(&a, &v, "diff", step->diff);
	send_line(r, &v);
}

static void end_response(struct api_request *r, struct err *e)
{
	struct value v = value_object();

	if (e != NULL && !r->answered) {
		respond_error(r, e);
		return;
	}
	if (e != NULL) {
		value_set_str(r->a, &v, "error", e->message);
		send_line(r, &v);
		err_free(e);
	}
	http_end(r->x, NULL, 0);
}

static struct err *list_changes(struct api_request *r, const struct query *q,
				Tripod__V1__ResourceName *name)
{
	static const struct past_output output = { send_changes, end_response };
	Tripod__V1__HistoryRequest request = TRIPOD__V1__HISTORY_REQUEST__INIT;

	TRY(query_number(r->a, q, "revision", &request.revision));
	TRY(query_number(r->a, q, "limit", &request.limit));
	request.name = name;
	request.status = query_flag(q, "status");
	request.show_secrets = query_flag(q, "showSecrets");
	request.people = query_flag(q, "people");
	request.user = (char *)query_get(q, "user");
	request.diff = true;
	past_list_changes(r, &request, &output);
	return NULL;
}

static struct err *undo_change(struct api_request *r, const struct query *q,
			       Tripod__V1__ResourceName *name)
{
	static const struct past_output output = { send_step, end_response };
	Tripod__V1__UndoRequest request = TRIPOD__V1__UNDO_REQUEST__INIT;

	TRY(query_number(r->a, q, "revision", &request.revision));
	request.name = name;
	request.dry_run = query_flag(q, "dryRun");
	past_undo(r, &request, &output);
	return NULL;
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct api_request *r = x->data;

	audit_request_end(r);
	r->x = NULL;
	request_unref(r);
}

bool dashboard_history_serve(struct api_server *s, struct http_exchange *x, const char *path,
			     const struct query *q)
{
	static const struct http_ops ops = { .on_done = on_done };
	bool is_undo = strcmp(path, "/ui/undo") == 0 && strcmp(x->method, "POST") == 0;
	Tripod__V1__ResourceName name = TRIPOD__V1__RESOURCE_NAME__INIT;
	struct api_request *r;
	struct err *e;

	if (!is_undo && (strcmp(path, "/ui/history") != 0 || strcmp(x->method, "GET") != 0))
		return false;
	r = &state_call_new(s, x)->r;
	r->out = MEDIA_JSON;
	r->at = (struct attributes)ATTRIBUTES_NONE;
	x->data = r;
	x->ops = &ops;
	name.group = (char *)query_get(q, "group");
	name.resource = (char *)query_get(q, "resource");
	name.namespace_ = (char *)query_get(q, "namespace");
	name.name = (char *)query_get(q, "name");
	e = is_undo ? undo_change(r, q, &name) : list_changes(r, q, &name);
	if (e != NULL)
		respond_error(r, e);
	return true;
}
