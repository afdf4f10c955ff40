/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the audit events of a request (k8s.io/apiserver/pkg/endpoints/filters/audit.go).
 *
 *   authenticated -> RequestReceived -> header of a watch or stream -> ResponseStarted
 *                 -> exchange or upgraded connection ended -> ResponseComplete
 *   not authenticated -> exchange ended -> ResponseStarted only
 *
 * Bodies are copied at the levels that record them, and decoded when the request ends. Errors are
 * always read, since responseStatus has their message. A body above LIMIT_AUDIT_BODY_BYTES is left
 * out, which the annotation audit.k8s.io/truncated shows.
 */
#include "api/server/audit/record.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "api/machinery/timestamp.h"
#include "api/server/audit/event.h"
#include "api/server/audit/log.h"
#include "api/server/audit/replace.h"
#include "api/server/flow.h"
#include "api/server/gzip.h"
#include "api/server/local.h"
#include "api/server/server_impl.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/rand.h"

#define USER_AGENT_BYTES_MAX 1024
#define SLOW_MS              500 /* Slower requests have their duration in an annotation. */

struct body {
	struct buf text;
	bool yaml, truncated;
};

struct audit_record {
	struct api_request *r;
	struct http_observer observer;
	struct audit_choice choice;
	struct audit_event event; /* Strings in the request's arena. */
	struct body request, response;
	size_t annotation_bytes;
	bool authenticated;
	bool is_turned_away; /* The log has no room. The request does nothing, and has no events. */
	bool streams;        /* A watch or stream: its bodies are not recorded. */
};

static void send_event(struct audit_record *a, enum audit_stage stage)
{
	scoped_buf text = { 0 };

	if ((a->choice.omitted & stage) != 0 || a->is_turned_away)
		return;
	if (a->r->impersonator.name != NULL) {
		a->event.user = &a->r->impersonator;
		a->event.impersonated = &a->r->user;
	}
	a->event.stage = stage;
	a->event.stage_ms = loop_wall_ms(a->r->loop);
	audit_event_write(&a->event, &text);
	audit_log_add(a->r->server->config.audit, a->event.user->name, buf_bytes(&text));
}

/* ---- bodies ---- */

static void keep_part(struct body *b, struct bytes part)
{
	if (b->truncated)
		return;
	b->truncated = b->text.len + part.len > (size_t)LIMIT_AUDIT_BODY_BYTES;
	if (b->truncated)
		buf_deinit(&b->text);
	else
		buf_add(&b->text, part.data, part.len);
}

static void unpack_body(struct body *b)
{
	struct buf plain = { 0 };

	if (b->text.len < 2 || b->text.data[0] != 0x1f || b->text.data[1] != 0x8b)
		return;
	b->truncated = !gzip_unpack(buf_bytes(&b->text), (size_t)LIMIT_AUDIT_BODY_BYTES, &plain);
	buf_deinit(&b->text);
	b->text = plain;
}

/* From protobuf in its envelope, which may be a client's. */
static struct err *read_message(struct arena *a, struct bytes text, struct value *ret)
{
	struct codec_envelope envelope;
	scoped_buf json = { 0 };
	struct type t;

	TRY(codec_envelope_open(text, &envelope));
	t = schema_type_gvk(envelope.api_version, envelope.kind);
	if (t.message == NULL)
		return err_new(ERR_BAD_REQUEST, "the kind is unknown");
	TRY(codec_protobuf_read_request(a, t, envelope.raw, ret));
	codec_json_write(t, ret, NULL, &json);
	return json_parse(a, buf_bytes(&json), ret);
}

static struct err *read_json(struct arena *a, struct bytes text, struct value *ret)
{
	TRY(json_check_values(text));
	return json_parse(a, text, ret);
}

/* Returns null for what is not an object or a patch, such as the text of a page. */
static struct value read_body(const struct audit_record *a, struct arena *arena, struct body *b)
{
	struct bytes text = buf_bytes(&b->text);
	struct value v = value_null();
	struct err *e;

	if (text.len == 0)
		return v;
	if (codec_is_envelope(text))
		e = read_message(arena, text, &v);
	else
		e = b->yaml ? yaml_parse(arena, text, &v) : read_json(arena, text, &v);
	if (e != NULL || (v.type != VALUE_OBJECT && v.type != VALUE_LIST))
		v = value_null();
	err_free(e);
	if (a->choice.omit_managed_fields)
		audit_event_prune(&v);
	return v;
}

static void add_bodies(struct audit_record *a, struct arena *arena)
{
	struct audit_event *e = &a->event;
	struct value response;

	unpack_body(&a->response);
	response = read_body(a, arena, &a->response);
	if (value_is(value_get(&response, "kind"), "Status"))
		e->response_status = response;
	if (e->level >= AUDIT_REQUEST)
		e->request = read_body(a, arena, &a->request);
	/* Documents without a kind, such as /version, are not recorded. */
	if (e->level == AUDIT_REQUEST_RESPONSE && value_get(&response, "kind") != NULL)
		e->response = response;
	e->truncated = a->annotation_bytes > (size_t)LIMIT_AUDIT_BODY_BYTES ||
		       a->request.truncated ||
		       (e->level == AUDIT_REQUEST_RESPONSE && a->response.truncated);
}

/* ---- the response ---- */

static void on_header(const struct http_observer *o, int status)
{
	struct audit_record *a = container_of(o, struct audit_record, observer);

	if (a->event.status == 0)
		a->event.status = status;
	if (a->streams && a->authenticated)
		send_event(a, AUDIT_STARTED);
}

/* Errors have a Status, and deletions may have one. */
static bool wants_response(const struct audit_record *a)
{
	return a->event.status >= 400 || strcmp(a->r->at.verb, "delete") == 0 ||
	       (a->event.level == AUDIT_REQUEST_RESPONSE && !a->streams);
}

static void on_part(const struct http_observer *o, struct bytes part)
{
	struct audit_record *a = container_of(o, struct audit_record, observer);

	if (wants_response(a))
		keep_part(&a->response, part);
}

/* ---- the request ---- */

/* Adds an address in canonical form, unless it is among the last `compared` ones. */
static void add_address(struct arena *a, struct value *list, struct bytes text, size_t compared)
{
	const char *canonical;
	struct ip ip;

	if (!ip_parse_sloppy(bytes_trim(text, " \t"), &ip))
		return;
	canonical = arena_ip_text(a, &ip);
	for (size_t i = 1; i <= min(compared, value_count(list)); i++) {
		if (value_is(value_at(list, value_count(list) - i), canonical))
			return;
	}
	value_append(a, list, value_str(canonical));
}

/* Those that proxies have added, then the peer's. Without one: a request of this master. */
static struct value read_addresses(struct api_request *r)
{
	const struct api_local *local = api_local_of(r);
	const char *remote = local != NULL ? local->remote : conn_remote(r->x->conn);
	struct bytes forwarded = http_header_get(r->x, "x-forwarded-for"), host, port;
	struct bytes real = http_header_get(r->x, "x-real-ip");
	struct value list = value_list();

	while (forwarded.len > 0) {
		const uint8_t *comma = memchr(forwarded.data, ',', forwarded.len);
		size_t len = comma == NULL ? forwarded.len : (size_t)(comma - forwarded.data);
		size_t used = min(len + 1, forwarded.len);

		add_address(&r->arena, &list, BYTES(forwarded.data, len), 0);
		forwarded = BYTES(forwarded.data + used, forwarded.len - used);
	}
	add_address(&r->arena, &list, real, SIZE_MAX);
	if (remote != NULL && address_split(remote, &host, &port))
		add_address(&r->arena, &list, host, 1);
	return list;
}

static const char *read_id(struct api_request *r)
{
	const struct http_exchange *x = r->x;

	for (size_t i = 0; i < x->extra_count; i++) {
		if (bytes_eq_str(x->extra[i].name, "audit-id"))
			return arena_text(&r->arena, x->extra[i].value);
	}
	return arena_uuid(&r->arena);
}

static const char *read_user_agent(struct api_request *r)
{
	struct bytes text = http_header_get(r->x, "user-agent");

	return text.len <= USER_AGENT_BYTES_MAX
		       ? arena_text(&r->arena, text)
		       : arena_printf(&r->arena, "%.*s...TRUNCATED", USER_AGENT_BYTES_MAX,
				      (const char *)text.data);
}

static struct value first_annotations(struct api_request *r)
{
	return r->token_notes.type == VALUE_OBJECT ? value_copy(&r->arena, &r->token_notes)
						   : value_object();
}

void audit_request_begin(struct api_request *r, bool authenticated)
{
	const struct api_local *local = api_local_of(r);
	struct audit_log *log = r->server->config.audit;
	struct audit_choice choice;
	struct audit_record *a;

	/* What an API loop hands over is recorded there; checks of aggregated servers are not
	 * requests of a client. */
	if (log == NULL || (local != NULL && (local->relayed || local->api_service != NULL)))
		return;
	choice = audit_log_choose(log, &r->user, &r->at);
	if (choice.level == AUDIT_NONE)
		return;
	a = ARENA_NEW(&r->arena, struct audit_record);
	a->r = r;
	a->choice = choice;
	a->authenticated = authenticated;
	a->is_turned_away = !audit_log_has_room(log, r->user.name);
	a->streams = attributes_long_running(&r->at);
	a->event = (struct audit_event){
		.level = choice.level,
		.id = read_id(r),
		.uri = arena_text(&r->arena, r->x->path),
		.user_agent = read_user_agent(r),
		.source_ips = read_addresses(r),
		.user = &r->user,
		.at = &r->at,
		.annotations = first_annotations(r),
		.received_ms = loop_wall_ms(r->loop),
	};
	a->observer = (struct http_observer){ on_header, on_part };
	r->x->observer = &a->observer;
	r->audit = a;
	if (authenticated)
		send_event(a, AUDIT_RECEIVED);
}

struct err *audit_request_admit(const struct api_request *r)
{
	return r->audit != NULL && r->audit->is_turned_away
		       ? flow_error("Too many audit events wait for the disk")
		       : NULL;
}

void audit_request_authorize(struct api_request *r, bool allowed)
{
	struct audit_record *a = r->audit;

	if (a == NULL)
		return;
	a->event.decided = true;
	a->event.allowed = allowed;
	a->event.reason = r->authorization;
}

/* ---- annotations ---- */

enum audit_level audit_request_level(const struct api_request *r)
{
	const struct api_local *local = r->x == NULL ? NULL : api_local_of(r);

	if (local != NULL && local->relayed)
		return local->audit_level;
	return r->audit == NULL ? AUDIT_NONE : r->audit->choice.level;
}

void audit_annotate(struct api_request *r, const char *key, const char *value)
{
	struct api_local *local = r->x == NULL ? NULL : api_local_of(r);
	struct audit_record *a = r->audit;

	if (local != NULL && local->relayed && local->audit_level != AUDIT_NONE)
		local->ops->on_annotation(local, key, value);
	if (a == NULL || value_get(&a->event.annotations, key) != NULL ||
	    strchr(key, '/') == NULL || !format_ok(FORMAT_LABEL_KEY, BYTES_STR(key)))
		return;
	a->annotation_bytes += strlen(key) + strlen(value);
	if (a->annotation_bytes <= (size_t)LIMIT_AUDIT_BODY_BYTES)
		value_set_str(&r->arena, &a->event.annotations, arena_strdup(&r->arena, key),
			      arena_strdup(&r->arena, value));
}

void audit_request_repeat(struct api_request *r)
{
	if (r->audit == NULL)
		return;
	r->audit->event.annotations = first_annotations(r);
	r->audit->annotation_bytes = 0;
}

void audit_request_fail(struct api_request *r, const struct err *e)
{
	struct value status;

	if (r->audit == NULL)
		return;
	status = status_value(&r->arena, e);
	r->audit->event.status = status_http(e);
	r->audit->event.response_status = value_copy_deep(&r->arena, &status);
}

/* ---- the end ---- */

/* The path of a create has no name, and no path has uid and resourceVersion. */
static void read_reference(struct audit_record *a, struct bytes body)
{
	struct arena *arena = &a->r->arena;
	struct metadata meta = { 0 };
	scoped_arena scratch = { 0 };

	if (strcmp(a->r->at.verb, "create") != 0 && strcmp(a->r->at.verb, "update") != 0)
		return;
	if (!codec_is_envelope(body) && json_count_values(body) > (size_t)LIMIT_OBJECT_VALUES)
		return;
	err_free(metadata_read(&scratch, body, &meta));
	a->event.name = arena_text(arena, meta.name);
	a->event.uid = arena_text(arena, meta.uid);
	if (meta.revision != 0)
		a->event.resource_version = arena_printf(arena, "%lld", (long long)meta.revision);
}

void audit_request_read(struct api_request *r)
{
	struct audit_record *a = r->audit;
	struct bytes type;

	/* What a proxy passes on is no object of the API, and may have credentials. */
	if (a == NULL || r->body.len == 0 || a->streams)
		return;
	type = http_header_get(r->x, "content-type");
	a->request.yaml = type.len > 0 && memmem(type.data, type.len, "yaml", 4) != NULL;
	read_reference(a, buf_bytes(&r->body));
	if (a->event.level >= AUDIT_REQUEST)
		keep_part(&a->request, buf_bytes(&r->body));
}

static void annotate_end(struct audit_record *a)
{
	struct api_request *r = a->r;
	int64_t took_ms = loop_wall_ms(r->loop) - a->event.received_ms;
	char text[TIMESTAMP_TEXT_MAX];

	if (r->custom != NULL ? r->custom->warning != NULL
			      : r->kind != NULL && r->kind->warning != 0)
		value_set_str(&r->arena, &a->event.annotations, "k8s.io/deprecated", "true");
	if (took_ms <= SLOW_MS || a->streams)
		return;
	value_set_str(&r->arena, &a->event.annotations, "apiserver.latency.k8s.io/total",
		      arena_strndup(&r->arena, text, duration_format(took_ms * 1000000, text)));
}

static void complete_record(struct audit_record *a)
{
	struct api_request *r = a->r;
	enum audit_stage stage = a->authenticated ? AUDIT_COMPLETE : AUDIT_STARTED;
	scoped_arena arena = { 0 };

	r->audit = NULL;
	/* YAML was not read for its name. */
	if (a->request.yaml && value_empty(value_path(&r->object, "metadata.generateName")))
		a->event.name = metadata_name(&arena, &r->object);
	a->response.yaml = r->out == MEDIA_YAML;
	if ((a->choice.omitted & stage) == 0) {
		annotate_end(a);
		add_bodies(a, &arena);
		send_event(a, stage);
	}
	buf_deinit(&a->request.text);
	buf_deinit(&a->response.text);
}

void audit_request_end(struct api_request *r)
{
	struct audit_record *a = r->audit;

	if (a == NULL)
		return;
	r->x->observer = NULL;
	if (a->event.status != 101)
		complete_record(a);
}

void audit_request_release(struct api_request *r)
{
	if (r->audit != NULL)
		complete_record(r->audit);
}
