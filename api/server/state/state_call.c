/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: runs a call of tripod.v1.State through the request pipeline; the method Get.
 *
 *   message -> attributes from the resource's name -> authenticate, impersonate, flow control,
 *           -> authorize -> resource -> barrier -> respond
 *
 * The first error ends the call with the gRPC status of its code.
 */
#include "api/server/state/state_call.h"

#include "api/machinery/custom/custom.h"
#include "api/machinery/selector.h"
#include "api/server/audit/record.h"
#include "api/server/fairness/fairness.h"
#include "api/server/flow.h"
#include "api/server/history/past.h"
#include "api/server/login/login.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"

/* Copies the strings, which a worker thread or a webhook may use after the call has ended. */
static void set_attributes(struct api_request *r, const char *verb,
			   const Tripod__V1__ResourceName *name)
{
	r->at = (struct attributes){ .is_resource = true,
				     .verb = verb,
				     .path = "/tripod.v1.State",
				     .prefix = name->group[0] == '\0' ? "api" : "apis",
				     .group = arena_strdup(r->a, name->group),
				     .version = name->version[0] != '\0'
							? arena_strdup(r->a, name->version)
							: state_preferred_version(name->group,
										  name->resource),
				     .ns = arena_strdup(r->a, name->namespace_),
				     .resource = arena_strdup(r->a, name->resource),
				     .subresource = "",
				     .name = arena_strdup(r->a, name->name),
				     .field_selector = "",
				     .label_selector = "" };
}

struct err *state_check_encoding(Tripod__V1__Encoding encoding)
{
	if (protobuf_c_enum_descriptor_get_value(&tripod__v1__encoding__descriptor,
						 (int)encoding) == NULL)
		return err_new(ERR_BAD_REQUEST, "encoding must be BYTES, JSON or TYPED, not %d",
			       (int)encoding);
	return NULL;
}

/* Names become parts of a key, so a slash or an empty name would address another key. */
static struct err *check_query(const struct state_call *c)
{
	const struct attributes *at = &c->r.at;
	bool one = strcmp(at->verb, "get") == 0;

	if (at->resource[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "name.resource is required, such as \"pods\"");
	if (strchr(at->ns, '/') != NULL || strchr(at->name, '/') != NULL)
		return err_new(ERR_BAD_REQUEST,
			       "name.namespace and name.name must not contain '/'");
	if (one && at->name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "name.name is required");
	if (!one && at->name[0] != '\0')
		return err_new(
			ERR_BAD_REQUEST,
			"%s does not accept name.name; use a field selector for metadata.name",
			at->verb);
	if (c->query.at != NULL && c->query.resource_version[0] != '\0')
		return err_new(ERR_BAD_REQUEST, "at and resource_version exclude each other");
	return state_check_encoding(c->query.encoding);
}

struct err *state_call_identify(struct api_request *r)
{
	struct err *e = api_authenticate(r);
	REQUEST_WORK(r);

	audit_request_begin(r, e == NULL);
	TRY(e);
	TRY(api_impersonate(r));
	TRY(http_check_work(&work));
	fairness_classify(r);
	return audit_request_admit(r) ?: flow_enter(r);
}

struct err *state_call_authorize(struct api_request *r)
{
	struct err *e = api_check_authorized(r);

	audit_request_authorize(r, e == NULL);
	if (e == NULL)
		request_claim(r);
	return e;
}

/*
 * As in the REST API, a right for one name allows a list that selects it, and a right within a namespace allows
 * reading that Namespace. The methods then go on with the name as it was sent.
 */
struct attributes state_authorized_attributes(const struct api_request *r, struct arena *a)
{
	struct attributes at = r->at;
	struct selector *fields = NULL;
	scoped_err struct err *invalid = selector_parse_fields(a, at.field_selector, &fields);
	const char *selected = invalid == NULL ? selector_demanded(fields, "metadata.name") : NULL;

	if (at.group[0] == '\0' && strcmp(at.resource, "namespaces") == 0)
		at.ns = at.name;
	if (selected != NULL)
		at.name = selected;
	if (at.version[0] == '\0')
		at.version = state_authorized_version(r->server, a, &at);
	return at;
}

static void authorize_query(struct api_request *r)
{
	struct state_call *c = container_of(r, struct state_call, r);
	const struct attributes sent = r->at;
	struct err *e;

	if (c->call == NULL)
		return;
	r->at = state_authorized_attributes(r, r->a);
	e = state_call_authorize(r);
	r->at = sent;
	if (e == NULL)
		state_find_resource(c);
	else
		state_call_fail(c, e);
}

/* True: authorize_query follows. */
static bool wait_for_webhooks(struct api_request *r)
{
	const struct attributes sent = r->at;
	scoped_err struct err *e = NULL;
	bool waits;

	if (!login_has(login_of(r->server), LOGIN_AUTHORIZATION) ||
	    user_node_name(&r->user) != NULL)
		return false;
	r->at = state_authorized_attributes(r, r->a);
	e = api_check_authorized(r);
	waits = login_await_decision(r, e, authorize_query);
	r->at = sent;
	return waits;
}

struct state_call *state_call_new(struct api_server *s, struct http_exchange *x)
{
	struct state_call *c = NEW(struct state_call);
	struct api_request *r = &c->r;

	r->server = s;
	r->x = x;
	request_work_add(r, x->path);
	r->loop = x->loop;
	r->flow.source = conn_source(x->conn);
	r->refs = 1;
	/* Released by request_unref: a closing server waits for its requests. */
	r->server->requests++;
	arena_init(&r->arena, 4096);
	r->a = &r->arena;
	r->object = r->old = value_null();
	r->out = MEDIA_PROTOBUF;
	r->shape = SHAPE_AS_IS;
	r->options = (struct request_options){ .label_selector = "",
					       .field_selector = "",
					       .resource_version = "",
					       .continue_token = "" };
	return c;
}

static void on_revoked(struct api_request *r, struct err *e)
{
	state_call_fail(container_of(r, struct state_call, r), e);
}

struct state_call *state_call_attach(struct grpc_call *call)
{
	struct state_call *c = state_call_new(call->user, call->exchange);

	c->call = call;
	call->data = c;
	c->r.on_revoked = on_revoked;
	return c;
}

void state_call_begin(struct grpc_call *call, const struct state_query *q)
{
	static const Tripod__V1__ResourceName none = TRIPOD__V1__RESOURCE_NAME__INIT;
	struct state_call *c = state_call_attach(call);
	struct err *e;

	c->query = *q;
	set_attributes(&c->r, q->verb, q->name != NULL ? q->name : &none);
	c->r.at.label_selector = arena_strdup(c->r.a, q->label_selector);
	c->r.at.field_selector = arena_strdup(c->r.a, q->field_selector);
	request_work_add(&c->r, BYTES_STR(q->label_selector));
	request_work_add(&c->r, BYTES_STR(q->field_selector));
	e = state_call_identify(&c->r);
	if (e == NULL)
		e = check_query(c);
	if (e != NULL)
		state_call_fail(c, e);
	else if (!wait_for_webhooks(&c->r))
		authorize_query(&c->r);
}

struct state_call *state_call_begin_path(struct grpc_call *call)
{
	struct state_call *c = state_call_attach(call);
	struct api_request *r = &c->r;
	struct err *e;

	r->at = (struct attributes)ATTRIBUTES_NONE;
	r->at.verb = "get";
	r->at.path = call->method->path;
	e = state_call_identify(r);
	if (e == NULL && user_in_group(&r->user, "system:unauthenticated"))
		e = err_new(ERR_UNAUTHORIZED, "Unauthorized");
	if (e == NULL)
		e = state_call_authorize(r);
	if (e == NULL)
		return c;
	state_call_fail(c, e);
	return NULL;
}

void state_call_done(struct grpc_call *call)
{
	struct state_call *c = call->data;

	if (c == NULL)
		return;
	call->data = NULL;
	audit_request_end(&c->r);
	c->call = NULL;
	c->r.x = NULL;
	if (c->cleanup != NULL && c->conversion == NULL)
		c->cleanup(c);
	request_unref(&c->r);
}

void state_call_fail(struct state_call *c, struct err *e)
{
	if (e != NULL)
		audit_request_fail(&c->r, e);
	if (c->call != NULL)
		grpc_finish(c->call, e);
	else
		err_free(e);
}

static void continue_call(struct backlog_item *step)
{
	struct state_call *c = container_of(step, struct state_call, step);
	REQUEST_WORK(&c->r);
	struct err *e = http_check_work(&work);

	if (e != NULL)
		state_call_fail(c, e);
	else if (c->call != NULL)
		c->then(c);
	flow_unseat(&c->r);
	request_unref(&c->r);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct state_call *c = container_of(b, struct state_call, barrier);

	if (e == NULL) {
		flow_run(&c->r, &c->step, continue_call);
		return;
	}
	if (c->call != NULL)
		state_call_fail(c, api_read_error(&c->r, e));
	request_unref(&c->r);
}

static void on_admitted(struct api_request *r, struct err *e)
{
	struct state_call *c = container_of(r, struct state_call, r);
	const char *resource_version = r->options.resource_version;
	struct store *store = api_store(c->r.server);
	int64_t revision = 0;

	if (e == NULL)
		e = api_list_revision(c->r.a, resource_version, &revision)
			    ?: api_check_local_read(r);
	if (e != NULL) {
		state_call_fail(c, e);
		return;
	}
	request_ref(&c->r);
	if (resource_version[0] != '\0' && revision <= store_revision(store)) {
		flow_run(&c->r, &c->step, continue_call);
		return;
	}
	request_await_revision(r, &c->barrier, revision, on_barrier);
}

void state_call_wait(struct state_call *c, const char *resource_version,
		     void (*then)(struct state_call *c))
{
	c->r.options.resource_version = arena_strdup(c->r.a, resource_version);
	c->then = then;
	fairness_admit(&c->r, on_admitted);
}

bool state_call_has_converter(const struct state_call *c)
{
	return c->r.custom != NULL && c->r.custom->webhook.type != VALUE_NULL;
}

/* The conversion holds a reference to the request. */
static void on_converted(struct conversion *conversion, struct err *e)
{
	struct state_call *c = container_of(conversion->r, struct state_call, r);

	free(conversion);
	c->conversion = NULL;
	if (c->call == NULL) {
		err_free(e);
		c->cleanup(c);
	} else if (e != NULL) {
		state_call_fail(c, e);
	} else {
		c->then(c);
	}
}

bool state_call_convert(struct state_call *c, struct store_kv **kvs, size_t count,
			void (*then)(struct state_call *c))
{
	bool due = false;

	for (size_t i = 0; i < count && !due; i++)
		due = kvs[i] != NULL && conversion_is_due(&c->r, kvs[i]);
	if (!due)
		return false;
	c->then = then;
	c->conversion = NEW(struct conversion);
	*c->conversion = (struct conversion){ .r = &c->r,
					      .api_version = c->r.custom->api_version,
					      .kvs = kvs,
					      .count = count,
					      .done = on_converted };
	conversion_begin(c->conversion);
	return true;
}

const char *state_message_name(struct arena *a, struct type t)
{
	const char *package =
		schema_string(t.schema, t.schema->packages[t.message->package].package);

	return arena_printf(a, "%s.%s", package, type_name(t));
}

void state_object_fill(struct arena *a, Tripod__V1__Encoding encoding, enum media media,
		       struct type t, struct bytes encoded, Tripod__V1__Object *object)
{
	const ProtobufCBinaryData data = { .data = (uint8_t *)encoded.data, .len = encoded.len };
	const bool is_json = media == MEDIA_JSON;

	object->content_type =
		(char *)(is_json ? "application/json" : "application/vnd.kubernetes.protobuf");
	if (encoding == TRIPOD__V1__ENCODING__BYTES) {
		object->value = data;
	} else if (is_json) {
		object->json = (char *)data.data;
	} else {
		object->typed = ARENA_NEW(a, Google__Protobuf__Any);
		google__protobuf__any__init(object->typed);
		object->typed->type_url =
			arena_printf(a, "type.googleapis.com/%s", state_message_name(a, t));
		object->typed->value = data;
	}
}

static struct err *encode_object(struct state_call *c, const struct store_kv *kv, struct buf *out)
{
	scoped_buf whole = { 0 };

	if (c->mask == NULL)
		return encode_stored(&c->r, kv, false, false, out);
	TRY(encode_stored(&c->r, kv, false, false, &whole));
	if (c->r.out == MEDIA_JSON)
		return read_mask_json(c->mask, buf_bytes(&whole), out);
	return read_mask_protobuf(c->mask, c->r.type, buf_bytes(&whole), out);
}

struct err *state_object(struct state_call *c, struct arena *arena, const struct store_kv *kv,
			 Tripod__V1__Object *ret)
{
	struct arena *keep = c->r.a;
	char api_version[API_VERSION_MAX];
	scoped_arena scratch = { 0 };
	scoped_buf value = { 0 };
	struct err *e;

	c->r.a = &scratch;
	e = encode_object(c, kv, &value);
	c->r.a = keep;
	if (e != NULL)
		return e;
	tripod__v1__object__init(ret);
	ret->api_version = arena_strdup(arena, type_api_version(c->r.type, api_version));
	ret->kind = (char *)type_name(c->r.type);
	ret->resource_version = arena_printf(arena, "%lld", (long long)kv->mod_revision);
	state_object_fill(arena, c->query.encoding, c->r.out, c->r.type,
			  BYTES(arena_dup(arena, value.data, value.len), value.len), ret);
	return NULL;
}

/* ---- Get: `own` points to the reference to the object ---- */

static void drop_object(struct state_call *c)
{
	store_kv_unref(*(struct store_kv **)c->own);
}

static void send_object(struct state_call *c)
{
	Tripod__V1__Object object;
	struct err *e = state_object(c, c->r.a, *(struct store_kv **)c->own, &object);

	if (e != NULL)
		state_call_fail(c, e);
	else
		grpc_reply(c->call, &object.base);
}

/* Takes the reference; NULL: there is no such object. */
static void answer_get(struct state_call *c, struct store_kv *found)
{
	struct api_request *r = &c->r;
	struct store_kv **kv = ARENA_NEW(r->a, struct store_kv *);

	*kv = found;
	c->own = kv;
	c->cleanup = drop_object;
	if (*kv == NULL)
		state_call_fail(c, status_not_found(r->at.group, r->at.resource, r->at.name));
	else if (!state_call_convert(c, kv, 1, send_object))
		send_object(c);
}

static void read_object(struct state_call *c)
{
	struct api_request *r = &c->r;

	answer_get(c, store_get_now(api_store(r->server), BYTES_STR(request_key(r, r->at.name)),
				    NULL));
}

static void start_get(struct state_call *c)
{
	state_call_wait(c, c->query.resource_version, read_object);
}

void state_get(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Tripod__V1__GetRequest *q = (const Tripod__V1__GetRequest *)message;

	state_call_begin(call, &(struct state_query){ "get", message, q->name, q->resource_version,
						      q->encoding, start_get, "", "", NULL,
						      q->read_mask });
}

static void on_past_object(struct api_request *r, struct err *e,
			   const struct store_range_result *result)
{
	struct state_call *c = container_of(r, struct state_call, r);

	if (e != NULL)
		state_call_fail(c, e);
	else
		answer_get(c, result->kv_count == 0 ? NULL : store_kv_ref(result->kvs[0]));
}

static void start_get_at(struct state_call *c)
{
	past_read_objects(&c->r, &(struct past_objects){ .at = c->query.at,
							 .key = request_key(&c->r, c->r.at.name),
							 .done = on_past_object });
}

void state_get_at(struct grpc_call *call, const ProtobufCMessage *message)
{
	static const Tripod__V1__GetRequest none = TRIPOD__V1__GET_REQUEST__INIT;
	const Tripod__V1__GetAtRequest *past = (const Tripod__V1__GetAtRequest *)message;
	const Tripod__V1__GetRequest *q = past->get != NULL ? past->get : &none;

	state_call_begin(call, &(struct state_query){ "get", &q->base, q->name, q->resource_version,
						      q->encoding, start_get_at, "", "", past->at,
						      q->read_mask });
}
