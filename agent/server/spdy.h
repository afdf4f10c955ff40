/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SPDY/3.1 as Kubernetes' clients use it for exec, attach and port-forward
 * (draft-mbelshe-httpbis-spdy-00; clients use github.com/moby/spdystream): streams with headers
 * over an upgraded HTTP connection or a WebSocket (KEP-4006, tunneling). Loop's thread; no callback
 * runs inside a call.
 */
#ifndef AGENT_SERVER_SPDY_H
#define AGENT_SERVER_SPDY_H

#include <zlib.h>

#include "base/map.h"
#include "net/http/http.h"

/* ---- header blocks (spdy_headers.c, pure except for zlib's memory) ---- */

struct spdy_header {
	const char *name, *value; /* Names are in lower case. */
};
struct spdy_headers {
	z_stream in, out;
};
void spdy_headers_init(struct spdy_headers *h);
void spdy_headers_deinit(struct spdy_headers *h);
/* PROTOCOL if the block is invalid or larger than LIMIT_HTTP_HEADER_BYTES. Text is in the arena. */
struct err *spdy_headers_read(struct spdy_headers *h, struct arena *a, struct bytes block,
			      struct spdy_header **ret, size_t *ret_count) MUST_CHECK;
void spdy_headers_compress(struct spdy_headers *h, struct bytes block, struct buf *out);
/* Appends a block without headers, which is all that the server sends. */
void spdy_headers_write_none(struct spdy_headers *h, struct buf *out);

/* ---- connection ---- */

struct spdy;
struct spdy_stream {
	struct spdy *spdy;
	uint32_t id;
	struct arena arena;
	struct spdy_header *headers;
	size_t header_count;
	bool ended;      /* The client has closed its direction. */
	bool ended_here; /* The server has closed its direction. */
	void *data;      /* For the owner of the connection. */
};
/* Returns "" if absent. */
const char *spdy_stream_header(const struct spdy_stream *st, const char *name);

struct spdy_ops {
	/* The client opened a stream. Return true to accept it. */
	bool (*on_stream)(void *data, struct spdy_stream *st);
	void (*on_data)(void *data, struct spdy_stream *st, struct bytes part);
	/* The client closed its direction or reset the stream. */
	void (*on_stream_end)(void *data, struct spdy_stream *st);
	void (*on_writable)(void *data); /* Called after spdy_write returned false. */
	/* The connection was closed. This is the last call; the streams and the spdy are then
	 * freed. */
	void (*on_end)(void *data);
};

/*
 * Takes over the exchange if it requests SPDY/3.1 with one of the protocols in
 * X-Stream-Protocol-Version, or a WebSocket with the subprotocol `tunnel` (may be NULL). NULL after
 * an error response.
 */
struct spdy *spdy_accept(struct http_exchange *x, const char *const *protocols, const char *tunnel,
			 const struct spdy_ops *ops, void *data);
/* Returns false if the client is slow; on_writable follows. */
bool spdy_write(struct spdy_stream *st, struct bytes part);
void spdy_stream_close(struct spdy_stream *st); /* Closes the server's direction. Idempotent. */
/* Closes and frees the stream. A connection may open any number of streams one after the other. */
void spdy_stream_free(struct spdy_stream *st);
void spdy_hold(struct spdy *s, bool held); /* Pauses or resumes input. */
void spdy_close(struct spdy *s);           /* Closes the connection after sending queued data. */
void spdy_abort(struct spdy *s);

#endif
