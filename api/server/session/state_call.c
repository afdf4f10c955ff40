/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: runs a call of tripod.v1.State through the request pipeline; the method Get.
 *
 *   message -> attributes from the resource's name -> authenticate, impersonate, flow control,
 *           -> authorize -> resource -> barrier -> respond
 *
 * Objects are sent in their stored encoding plus resourceVersion. The first error ends the call
 * with the gRPC status of its code.
 */
#include "api/server/session/state_call.h"

#include "api/server/audit/record.h"
#include "api/server/flow.h"
#include "api/server/server_impl.h"

/* The preferred version of a group that has the resource, in the order of discovery. */
static const char *preferred_version(const char *group, const char *resource)
{
	const struct schema *s = &schema_builtin;
	const char *found = "";

	for (size_t i = 0; i < s->kind_count; i++) {
		const struct schema_kind *k = &s->kinds[i];
		const struct schema_package *p = &s->packages[s->messages[k->message].package];

		if (k->plural == 0 || strcmp(schema_string(s, k->plural), resource) != 0 ||
		    strcmp(schema_string(s, p->group), group) != 0)
			continue;
		if (found[0] == '\0' || p->preferred != 0)
			found = schema_string(s, p->version);
	}
	return found;
}

static void set_attributes(struct api_request *r, const char *verb,
			   const Tripod__V1__ResourceName *name)
{
	const char *version = name->version[0] != '\0'
				      ? name->version
				      : preferred_version(name->group, name->resource);

	r->at = (struct attributes){ .is_resource = true,
				     .verb = verb,
				     .path = "/tripod.v1.State",
				     .prefix = name->group[0] == '\0' ? "api" : "apis",
				     .group = name->group,
				     .version = version,
				     .ns = name->namespace_,
				     .resource = name->resource,
				     .subresource = "",
				     .name = name->name,
				     .field_selector = "",
				     .label_selector = "" };
}

static struct err *find_kind(struct api_request *r)
{
	const struct attributes *at = &r->at;

	/* Objects are sent as protobuf, which custom resources do not have. */
	r->schema = &schema_builtin;
	r->kind = schema_resource(at->group, at->version, at->resource);
	if (r->kind == NULL)
		return err_new(ERR_NOT_FOUND, "the server could not find the requested resource");
	if ((r->kind->flags & KIND_NOT_STORED) != 0)
		return err_new(ERR_UNIMPLEMENTED, "%s are not stored by this build", at->resource);
	if (at->ns[0] != '\0' && (r->kind->flags & KIND_NAMESPACED) == 0)
		return err_new(ERR_BAD_REQUEST, "%s have no namespace", at->resource);
	r->type = r->resource_type = kind_type(r->schema, r->kind);
	return NULL;
}

/* Names become parts of a key, so a slash or an empty name would address another key. */
static struct err *check_name(const struct api_request *r)
{
	const struct attributes *at = &r->at;
	bool one = strcmp(at->verb, "get") == 0;

	if (strchr(at->ns, '/') != NULL || strchr(at->name, '/') != NULL)
		return err_new(ERR_BAD_REQUEST, "a namespace or name must not contain '/'");
	if (one && at->name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "a name is required");
	if (!one && at->name[0] != '\0')
		return err_new(ERR_BAD_REQUEST,
			       "%s does not accept a name; use a field selector for metadata.name",
			       at->verb);
	if (one && at->ns[0] == '\0' && (r->kind->flags & KIND_NAMESPACED) != 0)
		return err_new(ERR_BAD_REQUEST, "a namespace is required");
	return NULL;
}

static struct err *check_request(struct api_request *r)
{
	struct err *e = api_authenticate(r);

	audit_request_begin(r, e == NULL);
	TRY(e);
	TRY(api_impersonate(r));
	TRY(flow_enter(r));
	e = api_check_authorized(r);
	audit_request_authorize(r, e == NULL);
	TRY(e);
	request_claim(r);
	TRY(find_kind(r));
	return check_name(r);
}

static struct api_server *server_of(struct grpc_call *call)
{
	return call->user;
}

struct state_call *state_call_begin(struct grpc_call *call, const char *verb,
				    const Tripod__V1__ResourceName *name)
{
	static const Tripod__V1__ResourceName none = TRIPOD__V1__RESOURCE_NAME__INIT;
	struct state_call *c = NEW(struct state_call);
	struct api_request *r = &c->r;
	struct err *e;

	c->call = call;
	r->server = server_of(call);
	r->x = call->exchange;
	r->loop = call->loop;
	r->flow.source = conn_source(call->exchange->conn);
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
	call->data = c;
	set_attributes(r, verb, name != NULL ? name : &none);
	e = check_request(r);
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
	if (c->cleanup != NULL)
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

static void on_barrier(struct store_barrier *b, const struct err *e, int64_t revision)
{
	struct state_call *c = container_of(b, struct state_call, barrier);

	if (c->call != NULL) {
		if (e != NULL)
			state_call_fail(c, api_read_error(&c->r, e));
		else
			c->then(c);
	}
	request_unref(&c->r);
}

void state_call_wait(struct state_call *c, const char *resource_version,
		     void (*then)(struct state_call *c))
{
	struct store *store = api_store(c->r.server);
	int64_t revision = 0;
	struct err *e = api_list_revision(c->r.a, resource_version, &revision);

	if (e != NULL) {
		state_call_fail(c, e);
		return;
	}
	c->r.options.resource_version = resource_version;
	if (resource_version[0] != '\0' && revision <= store_revision(store)) {
		then(c);
		return;
	}
	request_ref(&c->r);
	c->then = then;
	c->barrier = (struct store_barrier){ .loop = c->r.loop, .done = on_barrier };
	if (revision > 0)
		store_wait_revision(store, revision, &c->barrier);
	else
		store_barrier_submit(store, &c->barrier);
}

struct err *state_object(struct state_call *c, struct arena *arena, const struct store_kv *kv,
			 Tripod__V1__Object *ret)
{
	bool custom = (c->r.kind->flags & KIND_STORAGE_JSON) != 0;
	struct arena *keep = c->r.a;
	char api_version[API_VERSION_MAX];
	scoped_buf value = { 0 };
	struct err *e;

	c->r.a = arena;
	c->r.out = custom ? MEDIA_JSON : MEDIA_PROTOBUF;
	e = encode_stored(&c->r, kv, false, false, &value);
	c->r.a = keep;
	if (e != NULL)
		return e;
	tripod__v1__object__init(ret);
	ret->api_version = arena_strdup(arena, type_api_version(c->r.type, api_version));
	ret->kind = (char *)type_name(c->r.type);
	ret->resource_version = arena_printf(arena, "%lld", (long long)kv->mod_revision);
	ret->value = (ProtobufCBinaryData){ .data = arena_dup(arena, value.data, value.len),
					    .len = value.len };
	ret->content_type =
		(char *)(custom ? "application/json" : "application/vnd.kubernetes.protobuf");
	return NULL;
}

/* ---- Get ---- */

static void respond_get(struct state_call *c)
{
	struct api_request *r = &c->r;
	struct store_kv *kv =
		store_get_now(api_store(r->server), BYTES_STR(request_key(r, r->at.name)), NULL);
	Tripod__V1__Object object;
	struct err *e;

	if (kv == NULL) {
		state_call_fail(c, status_not_found(r->at.group, r->at.resource, r->at.name));
		return;
	}
	e = state_object(c, r->a, kv, &object);
	store_kv_unref(kv);
	if (e != NULL)
		state_call_fail(c, e);
	else
		grpc_reply(c->call, &object.base);
}

void state_get(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Tripod__V1__GetRequest *q = (const Tripod__V1__GetRequest *)message;
	struct state_call *c = state_call_begin(call, "get", q->name);

	if (c != NULL)
		state_call_wait(c, q->resource_version, respond_get);
}
