/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP server: HTTP/1.1 (llhttp) and HTTP/2 (nghttp2) under one interface; ALPN, or the first
 * bytes, decide.
 *
 * An exchange is one request with its response. When the header is complete the server calls the
 * handler's on_request, which sets x->ops and x->data and may respond at once. Memory for the
 * exchange comes from x->arena. All calls on the loop's thread. Back-pressure: when http_write
 * returns false, wait for on_writable.
 */
#ifndef NET_HTTP_HTTP_H
#define NET_HTTP_HTTP_H

#include "net/conn/conn.h"

struct http_header {
	struct bytes name; /* Lower case. */
	struct bytes value;
};

/* Is called for a response when the handler sends it; not for output of gRPC. */
struct http_observer {
	void (*on_header)(const struct http_observer *o, int status);
	void (*on_part)(const struct http_observer *o, struct bytes part);
};

struct http_exchange;
struct http_ops {
	/* A part of the body, borrowed for the call; without on_body it is discarded. The flow
	 * control window is updated when the call returns, unless the exchange is paused. */
	void (*on_body)(struct http_exchange *x, struct bytes part);
	/* The request is complete. */
	void (*on_end)(struct http_exchange *x);
	void (*on_writable)(struct http_exchange *x);
	/* The last call for this exchange, exactly once: the response is complete (e == NULL),
	 * or the client or the connection is gone (e is the reason). x and its arena are freed
	 * afterwards. */
	void (*on_done)(struct http_exchange *x, const struct err *e);
};

#define HTTP_EXTRA_HEADERS_MAX 6
struct http_exchange {
	/* The request. */
	const char *method;
	struct bytes path; /* As sent, with the query. */
	struct bytes authority;
	const struct http_header *headers;
	size_t header_count;
	int64_t content_length; /* -1 = not given. */
	int version;            /* 10, 11 or 20. */
	struct conn *conn;      /* NULL: a request from inside the process. */
	/* The caller's identity of such a request (http_local.h); else NULL. */
	void *identity;
	struct loop *loop;
	struct arena arena;
	/* Additional headers of the response (http_add_header). */
	struct http_header extra[HTTP_EXTRA_HEADERS_MAX];
	size_t extra_count;
	const struct http_observer *observer; /* NULL = none. Borrowed until on_done returns. */
	/* For the handler. */
	const struct http_ops *ops;
	void *data;
};
/* Returns whether this is a valid header value (RFC 9110 section 5.5). CR or LF would allow
 * header injection. */
bool http_value_is_clean(struct bytes value);
/* The same for its name: a token (section 5.6.2). */
bool http_name_is_clean(struct bytes name);
/* The same for the target of a request line: no control character and no blank. */
bool http_target_is_clean(struct bytes target);
/* Value of a header by lower-case name, or {NULL, 0}. */
struct bytes http_header_get(const struct http_exchange *x, const char *name);

/* Adds a header to the response that http_respond sends later, but not to a 101. Name and value are
 * borrowed until then; the name must be lower case. */
void http_add_header(struct http_exchange *x, const char *name, struct bytes value);
/* Sends the response header. With `end` there is no body. Names must be lower case. Adds the
 * date header, and for HTTP/1.1 chunked encoding unless there is a content-length. */
void http_respond(struct http_exchange *x, int status, const struct http_header *headers, size_t n,
		  bool end);
/* Queues a part of the body (copied). False: the queue is full, on_writable follows. The part is
 * queued in any case. */
bool http_write(struct http_exchange *x, struct bytes part);
bool http_write_blob(struct http_exchange *x, struct blob *blob, size_t offset, size_t len);
/* Ends the body, with trailers in HTTP/2 (and chunked HTTP/1.1) if n > 0. */
void http_end(struct http_exchange *x, const struct http_header *trailers, size_t n);
/* Whole response in one call. */
void http_reply(struct http_exchange *x, int status, const char *content_type, struct bytes body);
/* Stops the exchange: HTTP/2 RST_STREAM, HTTP/1.1 closes the connection. */
void http_abort(struct http_exchange *x);
void http_pause(struct http_exchange *x); /* No more on_body: flow control holds the client. */
void http_resume(struct http_exchange *x);
/* HTTP/1.1 upgrade (WebSocket, SPDY): sends 101 with these headers and returns the connection,
 * which the caller owns from then on (conn_set); on_done is called with NULL. `rest` is input after
 * the request (borrowed). NULL: the exchange cannot be upgraded. */
struct conn *http_upgrade(struct http_exchange *x, const struct http_header *headers, size_t n,
			  struct bytes *ret_rest);

#define HTTP_ALSO_MAX 2

struct http_server;
struct http_server_config {
	struct listener_config listener;    /* on_accept and data are the server's. */
	struct address also[HTTP_ALSO_MAX]; /* Further addresses; "" = none. */
	bool no_listener; /* No listener: only requests from inside the process. */
	void (*on_request)(void *data, struct http_exchange *x);
	/* Does on_request stream the body of this request instead of collecting it? Then it has no limit.
	 * NULL = never. */
	bool (*is_streamed)(void *data, const struct http_exchange *x);
	/* Whether a new connection is closed at once. NULL = never. */
	bool (*refuses)(void *data, const struct conn *conn);
	void *data;
	int64_t body_bytes_max;     /* a larger content-length gets 413 before the body is read; 0 =
				       LIMIT_HTTP_BODY_BYTES; -1 = no limit (streams). */
	const char *too_large_json; /* The body of such a 413; NULL = a line of text. */
	/* on_request also gets a request with a larger content-length and refuses it itself. The body is limited all the same. */
	bool sees_too_large;
	uint64_t idle_ms;   /* 0 = LIMIT_CONNECTION_IDLE_MS. */
	uint64_t header_ms; /* Time limit for a request's header, and for the first bytes; 0 =
				       LIMIT_HANDSHAKE_MS. */
	uint64_t
		wait_ms; /* For a whole request, and for progress of a response; 0 = LIMIT_HTTP_WAIT_MS. */
	/* The handler calls http_claim (http_guard.h). Otherwise every client with a verified certificate
	 * counts as known. */
	bool claims;
	/* For a socket that only root can reach. HTTP/2 then skips the checks of RFC 9113 section 8 and ignores
	 * content-length, as Go's gRPC server does: some clients send the socket's path as :authority. */
	bool is_lax;
	const char *name; /* For logs and metrics: "etcd", "api". */
};
struct err *http_server_open(struct loop *loop, const struct http_server_config *config,
			     struct http_server **ret) MUST_CHECK;
const char *http_server_address(const struct http_server *s);
/* Resets the chosen connections, except upgraded ones, and returns their number. */
size_t http_server_abort_connections(struct http_server *s,
				     bool (*is_chosen)(void *data, const struct conn *conn),
				     void *data);
/* Drains: stops accepting, sends GOAWAY or "connection: close", waits up to grace_ms for active
 * exchanges, then aborts them. closed is called once, last. */
void http_server_close(struct http_server *s, uint64_t grace_ms, void (*closed)(void *data),
		       void *data);

#endif
