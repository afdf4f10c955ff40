/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Bounds what clients of an HTTP server can hold by not finishing a request or not reading a response.
 *
 * Time: a request must be complete, and a response must make progress, within the server's wait_ms.
 * Memory: exchanges are unclaimed at first, since anyone may have sent them. Together they may hold
 * LIMIT_HTTP_UNCLAIMED_BYTES; beyond that the source with the most loses its oldest. So a new
 * request, which may be an administrator's, always finds room.
 *
 * Loop's thread.
 */
#ifndef NET_HTTP_HTTP_GUARD_H
#define NET_HTTP_HTTP_GUARD_H

#include "net/http/http.h"

enum http_reader {
	HTTP_READER_PROMPT,  /* A response that is not read is aborted. */
	HTTP_READER_PATIENT, /* No time limit here; see also struct conn_liveness. */
};
/* The handler knows the client and limits what it holds. See also http_server_config.claims. */
void http_claim(struct http_exchange *x, enum http_reader reader);
/* Bytes that the exchange holds: its header and the unsent part of its response. For a patient reader
 * that part counts only while the handler waits for on_writable. */
size_t http_held_bytes(const struct http_exchange *x);
/* For on_request: does the header announce a body? */
bool http_body_follows(const struct http_exchange *x);

#endif
