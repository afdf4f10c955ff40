/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON requests over one HTTP/2 connection, one at a time. As in client-go, a request that times out ends only its
 * stream, and the next one uses the same connection. Loop's thread; no callback inside a call.
 */
#ifndef LAB_DRILL_H2_CLIENT_H
#define LAB_DRILL_H2_CLIENT_H

#include "daemon/client/request.h"

#define H2_CLIENT_TIMED_OUT    0
#define H2_CLIENT_DISCONNECTED (-1)

struct h2_client {
	/* The caller fills these. `status` is that of HTTP, or one of the two above; the body is borrowed. */
	struct loop *loop;
	struct request_target to;
	void (*on_done)(struct h2_client *c, int status, struct bytes body);
	struct conn *conn; /* Read only. NULL: the next request connects. */
	/* Private. */
	struct nghttp2_session *session;
	bool is_open;
	int32_t stream; /* 0: none. */
	int status;
	struct loop_timer end;
	struct buf unsent, received;
};

/* The client lives until the end of the process. */
void h2_client_init(struct h2_client *c);
void h2_client_send(struct h2_client *c, const char *method, const char *path, const char *body,
		    uint64_t timeout_ms);
void h2_client_disconnect(struct h2_client *c); /* Between requests. */

#endif
