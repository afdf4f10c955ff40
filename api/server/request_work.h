/* SPDX-License-Identifier: Apache-2.0 */
/* Requests and stored objects as work that can be set aside (base/crash/work.h). */
#ifndef API_SERVER_REQUEST_WORK_H
#define API_SERVER_REQUEST_WORK_H

#include "api/machinery/tripod/object_work.h"
#include "api/server/request.h"
#include "net/http/http_work.h"

/* Declares `work`. For dispatchers, such as those of request_wait.h. The request may be freed within it. */
#define REQUEST_WORK(r) WORK(work, "request", request_work_describe, r, NULL)
void request_work_describe(const struct work *w, struct work_name *ret);
/* Adds a part of the request to what tells it from others. */
void request_work_add(struct api_request *r, struct bytes part);

/*
 * Declare `work` for encoding or decoding one stored object. A crash there is the object's, not that of
 * whoever happens to list it.
 */
#define ENCODING_WORK(r, kv) WORK(work, encoding_work_actor(r), encoding_work_describe, r, kv)
#define DECODING_WORK(r, kv) WORK(work, ACTOR_CODEC, decoding_work_describe, r, kv)
void encoding_work_describe(const struct work *w, struct work_name *ret);
void decoding_work_describe(const struct work *w, struct work_name *ret);

static inline const char *encoding_work_actor(const struct api_request *r)
{
	return r->shape == SHAPE_TABLE ? "the table printer" : "the encoder";
}

/* The row of a table for an object whose ENCODING_WORK is set aside. */
void api_write_set_aside_row(struct api_request *r, const struct work *w, struct buf *out);

#endif
