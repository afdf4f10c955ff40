/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP/1.1, shared by h1.c (connection), h1_parse.c (parser callbacks), h1_request.c (checks of
 * a request header) and h1_write.c (responses). */
#ifndef NET_HTTP_H1_H
#define NET_HTTP_H1_H

#include <llhttp.h>

#include "net/http/http_exchange.h"

/* A header line while it is parsed, as offsets in h1.head, which may be reallocated. */
struct h1_field {
	uint32_t name;
	uint32_t name_len;
	uint32_t value;
	uint32_t value_len;
};

/* Up to this size, the rest of a request body is discarded after the response, to keep the
 * connection. */
#define H1_DROP_BODY_MAX (64 * 1024)

struct h1 {
	llhttp_t parser;
	struct exchange *x; /* The current exchange; there is at most one. */
	struct buf head;    /* Target, then names (lower case) and values. */
	struct h1_field *fields;
	uint32_t field_count;
	uint32_t field_capacity;
	uint32_t target_len;
	uint32_t tail_bytes; /* Trailers and chunk extensions of the request. */
	int refuse;          /* Status with which a callback stopped the parser. */
	bool in_name;
	bool head_done;
	bool upgrade; /* The request is for an upgrade and has no body. */
	bool has_body;
	bool keep_alive;      /* Another request may follow on the connection. */
	bool expect_continue; /* The client waits for 100 (Continue). */
	bool more;            /* The parser was paused and can continue without new input. */
	bool chunked;         /* The response. */
	bool until_close;     /* The body ends with the connection (HTTP/1.0). */
	bool eof;
	bool input_paused;
	bool head_timed;
	uint64_t head_since_ms;
	size_t dropped;     /* Discarded bytes of a body after its response. */
	struct buf pending; /* Input that waits until the current exchange has ended. */
	/* While a handler is called: the input after the part that is delivered. */
	struct bytes unread;
};

/* Checks a request header and fills x. Returns 0, or the HTTP status of the error. Pure: reads
 * the parser's result and h1->head. */
int h1_request_check(struct h1 *h1, struct exchange *x);

/* h1_parse.c */
extern const llhttp_settings_t h1_settings;

/* h1_write.c: the handler's side of h1_protocol. */
void h1_respond(struct exchange *x, const struct http_header *headers, size_t n, bool end);
uint8_t *h1_reserve(struct exchange *x, struct arena *arena, size_t len);
void h1_write(struct exchange *x, struct bytes part);
void h1_write_blob(struct exchange *x, struct blob *blob, size_t offset, size_t len);
void h1_end(struct exchange *x, const struct http_header *trailers, size_t n);
void h1_add_headers(struct buf *out, const struct http_header *headers, size_t n);

#endif
