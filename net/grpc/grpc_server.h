/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the files of the gRPC server: grpc_server.c (services), grpc_call.c (calls),
 * grpc_health.c and grpc_reflection.c (built-in services).
 */
#ifndef NET_GRPC_GRPC_SERVER_H
#define NET_GRPC_GRPC_SERVER_H

#include "net/grpc/grpc.h"
#include "net/grpc/grpc_frame.h"
#include "net/grpc/grpc_metrics.h"

struct grpc_health;

struct grpc_method_entry {
	const struct grpc_method *method;
	bool recursive; /* The request type is recursive: its depth is checked. */
	struct grpc_metrics *metrics;
};

struct grpc_server {
	struct map *methods; /* Path -> entry. Read only after grpc_server_new. */
	struct grpc_method_entry *entries;
	size_t entry_count;
	const struct grpc_service **services; /* The given services and the built-in ones. */
	size_t service_count;
	struct grpc_health *health;
	void *user;
};

/* grpc_call.c */
struct grpc_server_call {
	struct grpc_call pub;
	struct grpc_server *server;
	const struct grpc_method_entry *entry;
	struct grpc_deframer in;
	struct loop_timer deadline;
	struct loop_later later; /* After grpc_resume. */
	/* Input that arrived together with the message at which the handler paused. */
	struct buf rest;
	struct bytes content_type;
	size_t message_bytes_max;
	bool begun; /* The response header was sent. */
	bool got_message;
	bool paused;
	bool half_closed;  /* The client has half-closed ... */
	bool end_reported; /* ... and the handler was notified. */
	bool finished;
	bool done_called; /* on_done was called. */
};
extern const struct http_ops grpc_call_ops; /* x->data is the call. */
void grpc_call_on_deadline(struct loop_timer *timer);
struct grpc_server *grpc_call_server(const struct grpc_call *call);

/* grpc_health.c */
extern const struct grpc_service grpc_health_service;
struct grpc_health *grpc_health_new(void);
void grpc_health_unref(struct grpc_health *h);
void grpc_health_set(struct grpc_health *h, const char *service, bool serving);

/* grpc_reflection.c */
extern const struct grpc_service grpc_reflection_v1_service;
extern const struct grpc_service grpc_reflection_v1alpha_service;

/* grpc_descriptor.c: reading serialized google.protobuf.FileDescriptorSet without unpacking it.
 * Pure. */
/* The next file of the set, starting with *pos = 0. False at the end. */
bool grpc_descriptor_next(struct bytes set, size_t *pos, struct bytes *ret_file);
struct bytes grpc_descriptor_name(struct bytes file); /* FileDescriptorProto.name */
/* The n-th import, or {NULL, 0}. */
struct bytes grpc_descriptor_import(struct bytes file, size_t n);
/* Returns whether the file defines this fully qualified name: message, field, oneof, enum, enum
 * value, service, method or extension. */
bool grpc_descriptor_defines(struct bytes file, struct bytes symbol);

#endif
