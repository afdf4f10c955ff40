/* SPDX-License-Identifier: Apache-2.0 */
/* tripod.v1.Maintenance on the API port. It checks the caller; the master answers. */
#ifndef API_SERVER_ORDERS_SERVICE_H
#define API_SERVER_ORDERS_SERVICE_H

#include "net/grpc/grpc.h"

#define MAINTENANCE_PATH "/tripod.v1.Maintenance/"

struct orders_call {
	struct arena arena;
	const char *method; /* "Report" */
	const char *user;
	/* The caller, if it is a machine. NULL: an administrator, who reports for this master. */
	const char *machine;
	bool member;
	ProtobufCMessage *request;
	/* Set by the handler. */
	const ProtobufCMessage *reply;
	struct err *error;
	struct list link;
	void (*done)(struct orders_call *c); /* On any thread, also inside of submit. */
};
struct orders_handler {
	void (*submit)(struct orders_handler *h, struct orders_call *c); /* Any thread. */
};

extern const struct grpc_service api_maintenance_service;

#endif
