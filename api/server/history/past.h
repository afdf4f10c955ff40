/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history of objects (docs/operate/history.md), for gRPC and the dashboard. All calls are on the request's
 * loop and copy their arguments. Callbacks may come inside the call, and never once r->x is NULL.
 */
#ifndef API_SERVER_HISTORY_PAST_H
#define API_SERVER_HISTORY_PAST_H

#include "api/server/request.h"
#include "proto/out/tripod/state.pb-c.h"

struct past_output {
	/* A HistoryResponse, an UndoStep or a ForgetResponse; borrowed. */
	void (*send)(struct api_request *r, const ProtobufCMessage *message);
	void (*end)(struct api_request *r, struct err *e); /* Owns the error; NULL = success. */
};
/* These three authenticate and authorize a request of state_call_new. `out` must be static. */
void past_list_changes(struct api_request *r, const Tripod__V1__HistoryRequest *q,
		       const struct past_output *out);
void past_undo(struct api_request *r, const Tripod__V1__UndoRequest *q,
	       const struct past_output *out);
void past_forget(struct api_request *r, const Tripod__V1__ForgetRequest *q,
		 const struct past_output *out);

struct past_objects {
	const char *at;                  /* As in GetAtRequest. */
	int64_t revision;                /* Replaces `at`, unless it is 0. */
	const char *key;                 /* Of an object, or a prefix. */
	const char *start;               /* The first key; NULL = the first with the prefix. */
	const struct selector *selector; /* If it demands a name, other objects are left out. */
	/* Owns the error. The result is borrowed. With `more` its last object begins the next page. */
	void (*done)(struct api_request *r, struct err *e, const struct store_range_result *result);
};
/* Reads objects as they were, for a request that is authorized to read them. */
void past_read_objects(struct api_request *r, const struct past_objects *q);

#endif
