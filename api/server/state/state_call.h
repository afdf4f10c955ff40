/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside api/server: calls of tripod.v1.State on resources. A call is a request of the pipeline
 * without a REST path: same client, limits and rules. `r->x` is NULL after the call has ended; a
 * store operation in flight then holds a reference.
 */
#ifndef API_SERVER_STATE_STATE_CALL_H
#define API_SERVER_STATE_STATE_CALL_H

#include "api/machinery/codec/read_mask.h"
#include "api/server/request_wait.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/conversion.h"
#include "net/grpc/grpc.h"
#include "net/loop/backlog.h"
#include "proto/out/tripod/state.pb-c.h"

struct state_call;

/* What Get, List and Watch have in common. Pointers are valid until the call has ended. */
struct state_query {
	const char *verb;
	const ProtobufCMessage *message;
	const Tripod__V1__ResourceName *name; /* NULL: the client has sent none. */
	const char *resource_version;
	Tripod__V1__Encoding encoding;
	void (*start)(
		struct state_call *c); /* The call is authorized, and its resource is found. */
	const char *label_selector, *field_selector;
	const char *at;                               /* Of GetAt and ListAt; NULL: the present. */
	const Google__Protobuf__FieldMask *read_mask; /* May be NULL. */
};

struct state_call {
	struct api_request r; /* Must be first: request_unref frees it. */
	struct grpc_call *call;
	struct state_query query;
	const struct read_mask *mask; /* NULL: whole objects. */
	struct request_barrier barrier;
	struct backlog_item step;
	struct conversion *conversion; /* While one runs; `cleanup` waits for it. */
	/* Called after the barrier or conversion unless the call has ended. */
	void (*then)(struct state_call *c);
	void (*cleanup)(struct state_call *c); /* Called when the call has ended; may be NULL. */
	void *own;
};

/* For callers with a pipeline of their own: a request with one reference and without `call`, ... */
struct state_call *state_call_new(struct api_server *s, struct http_exchange *x);
/* ... authentication and flow control, and authorization; both after r->at is set. */
struct err *state_call_identify(struct api_request *r) MUST_CHECK;
struct err *state_call_authorize(struct api_request *r) MUST_CHECK;
/* What authorizers are asked for r->at, which has the name as the client has sent it. Any thread. */
struct attributes state_authorized_attributes(const struct api_request *r, struct arena *a);
struct state_call *state_call_attach(struct grpc_call *call); /* state_call_new as call->data. */

/* Sets call->data, and runs the pipeline until q->start is called or the call fails. */
void state_call_begin(struct grpc_call *call, const struct state_query *q);
/* The same for a method without a resource, which needs the verb get on its path. NULL: the call has failed. */
struct state_call *state_call_begin_path(struct grpc_call *call);
void state_call_done(struct grpc_call *call); /* on_done of these methods. */
/* Calls `then` when this member's memory is recent enough for the revision ("" = current, "0" =
 * any, N = not older); otherwise the call fails. */
void state_call_wait(struct state_call *c, const char *resource_version,
		     void (*then)(struct state_call *c));
bool state_call_has_converter(
	const struct state_call *c); /* A custom resource with a conversion webhook. */
/*
 * True: the webhook of a custom resource must convert some of these objects. It replaces their references, and
 * `then` is called afterwards. Entries may be NULL; the array must live until `then` or `cleanup`.
 */
bool state_call_convert(struct state_call *c, struct store_kv **kvs, size_t count,
			void (*then)(struct state_call *c));
/* Finishes the call with the error; takes it. */
void state_call_fail(struct state_call *c, struct err *e);
/* Converts a stored object to the message; bytes are in `arena`. */
struct err *state_object(struct state_call *c, struct arena *arena, const struct store_kv *kv,
			 Tripod__V1__Object *ret) MUST_CHECK;
/* Sets content_type and the field of that encoding. Borrows `encoded`, which a NUL must follow. */
void state_object_fill(struct arena *a, Tripod__V1__Encoding encoding, enum media media,
		       struct type t, struct bytes encoded, Tripod__V1__Object *object);
const char *state_message_name(struct arena *a, struct type t); /* "k8s.io.api.core.v1.Pod" */
struct err *state_check_encoding(Tripod__V1__Encoding encoding) MUST_CHECK;

/* state_resource.c */
struct err *state_check_scope(const struct schema_kind *kind, const char *resource, const char *ns,
			      const char *name) MUST_CHECK;
/* `kind` NULL: it is not built in. */
enum media state_choose_media(const struct schema_kind *kind, Tripod__V1__Encoding encoding);
const char *state_preferred_version(const char *group,
				    const char *resource); /* "": not built in. */
/* The version for authorizers if a call names none, also of a custom resource. Any thread. */
const char *state_authorized_version(struct api_server *s, struct arena *a,
				     const struct attributes *at);
void state_find_resource(struct state_call *c); /* Then calls query.start, or the call fails. */

/* The methods. */
void state_get(struct grpc_call *call, const ProtobufCMessage *message);
void state_list(struct grpc_call *call, const ProtobufCMessage *message);
void state_get_at(struct grpc_call *call, const ProtobufCMessage *message);
void state_list_at(struct grpc_call *call, const ProtobufCMessage *message);
void state_history(struct grpc_call *call, const ProtobufCMessage *message);
void state_undo(struct grpc_call *call, const ProtobufCMessage *message);
void state_forget(struct grpc_call *call, const ProtobufCMessage *message);
void state_watch(struct grpc_call *call, const ProtobufCMessage *message);
void state_watch_writable(struct grpc_call *call);
void state_apply_object(struct grpc_call *call, const ProtobufCMessage *message);
void state_delete_object(struct grpc_call *call, const ProtobufCMessage *message);
void state_list_resources(struct grpc_call *call, const ProtobufCMessage *message);
void state_status(struct grpc_call *call, const ProtobufCMessage *message);
void state_watch_status(struct grpc_call *call, const ProtobufCMessage *message);
void state_watch_status_writable(struct grpc_call *call);

#endif
