/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Responses. Each respond function ends the exchange; it does nothing when the client is gone.
 * Loop's thread.
 */
#ifndef API_SERVER_RESPOND_H
#define API_SERVER_RESPOND_H

#include "api/machinery/table/table.h"
#include "api/server/request.h"

/* Sends a Status in the negotiated encoding (JSON for tables); takes the error. */
void respond_error(struct api_request *r, struct err *e);
/* Sends a canonical tree of r->type (or `t`). resourceVersion is set to `revision`; 0: unchanged.
 */
void respond_object(struct api_request *r, int status, struct type t, struct value *object,
		    uint64_t revision);
/* Sends a list of type t, given as a tree; as a table or as metadata only if negotiated. */
void respond_list(struct api_request *r, struct type t, struct value *list);
/* Sets metadata.resourceVersion of an object. Does nothing if the revision is 0. */
void api_set_revision(struct api_request *r, struct value *object, uint64_t revision);
/* For callers that write tables and lists in parts. */
struct table_form respond_table_form(const struct api_request *r);
const char *respond_list_version(const struct api_request *r, char text[API_VERSION_MAX]);
/* Sends a stored object, without a tree if it is stored in the served version. */
void respond_stored(struct api_request *r, int status, const struct store_kv *kv);
/* Sends a Status Success, the response to a DELETE that removed the object. */
void respond_deleted(struct api_request *r, const char *name, const char *uid);
/* Sends any bytes. */
void respond_bytes(struct api_request *r, int status, const char *content_type, struct bytes body);
/* Begins a stream with status 200. The caller continues with http_write and http_end, and
 * compresses the body if `gzip` is set (gzip.h). */
void respond_begin(struct api_request *r, const char *content_type, bool gzip);

/*
 * Appends one object in the negotiated encoding and shape to out: JSON text or a protobuf message,
 * the latter in its envelope if `envelope` is set. `item`: of a list.
 */
struct err *encode_stored(struct api_request *r, const struct store_kv *kv, bool item,
			  bool envelope, struct buf *out) MUST_CHECK;
/* One frame of a protobuf watch. (watch_frame.c) */
void watch_event_protobuf(const char *type, struct bytes object, struct buf *out);
/* Decodes a stored value to a tree of r->type, converted if it is stored in another version. */
struct err *decode_stored(struct api_request *r, struct bytes stored, struct value *ret) MUST_CHECK;
/* Encodes a tree of r->resource_type for the store. */
struct bytes encode_for_store(struct api_request *r, struct value *object);

#endif
