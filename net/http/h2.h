/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP/2, server side, shared by h2.c (session, drain), h2_input.c (requests) and h2_write.c
 * (responses). */
#ifndef NET_HTTP_H2_H
#define NET_HTTP_H2_H

#include <nghttp2/nghttp2.h>

#include "net/http/h2_memory.h"
#include "net/http/http_exchange.h"

/* Limits the number of events in a period. */
struct h2_flood {
	uint32_t count;
	uint64_t since_ms;
};

struct h2 {
	nghttp2_session *session;
	struct h2_memory memory; /* Of the session. */
	/* Control frames since the last frame with a request or data. */
	struct h2_flood control;
	struct h2_flood errors; /* Streams reset by this side. */
	struct h2_flood resets; /* Streams that the client reset. */
	size_t held;            /* Bytes held back for paused exchanges. */
	uint64_t opened_ms;
	uint64_t header_since_ms; /* Start of an incomplete header block; 0 = none. */
	bool header_timed;
	bool settings_came;
	bool failed;
};

extern const uint8_t h2_drain_ping[8]; /* Payload of the PING after the first GOAWAY. */

/* h2_input.c */
nghttp2_session *h2_session_new(struct http_connection *c);
void h2_deliver(struct exchange *x);

/* h2_write.c */
void h2_respond(struct exchange *x, const struct http_header *headers, size_t n, bool end);
uint8_t *h2_reserve(struct exchange *x, struct arena *arena, size_t len);
void h2_write(struct exchange *x, struct bytes part);
void h2_write_blob(struct exchange *x, struct blob *blob, size_t offset, size_t len);
void h2_end(struct exchange *x, const struct http_header *trailers, size_t n);
void h2_abort(struct exchange *x);
/* Callback of nghttp2: moves the payload of a DATA frame from the exchange's queue to the
 * connection. */
int h2_on_send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *frame_header,
		    size_t len, nghttp2_data_source *source, void *user_data);

#endif
