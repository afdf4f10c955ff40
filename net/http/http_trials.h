/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures how long a new client of a server waits: TCP, perhaps TLS, and one request. Request and response
 * each fill a packet, so that a path with too small an MTU fails. The server is not verified, since
 * nothing secret is sent and only the time is used. One loop's thread.
 */
#ifndef NET_HTTP_HTTP_TRIALS_H
#define NET_HTTP_HTTP_TRIALS_H

#include "net/conn/conn.h"

#define HTTP_TRIAL_PATH     "/tripod/trial"
#define HTTP_TRIAL_BYTES    1500
#define HTTP_TRIAL_MS       2000             /* The time that it may take. */
#define HTTP_TRIAL_FAILED   UINT32_MAX       /* No response, or the status 503. */
#define HTTP_TRIAL_UNOPENED (UINT32_MAX - 1) /* Not even a connection. */

struct http_trials;
/* on_result gets the name of a trial, borrowed for the call. UNIMPLEMENTED: the loop is virtual. */
struct err *http_trials_open(struct loop *loop,
			     void (*on_result)(void *data, const char *name, uint32_t ms),
			     void *data, struct http_trials **ret) MUST_CHECK;
/* Running trials have no result. closed(data) is called later, when all is freed. */
void http_trials_close(struct http_trials *t, void (*closed)(void *data), void *data);

/* The name is copied. An error has a cause on this machine; no result follows then. */
struct err *http_trials_send(struct http_trials *t, const char *name, const char *url) MUST_CHECK;
/* The same without TLS. */
struct err *http_trials_send_plain(struct http_trials *t, const char *name, const char *address,
				   uint64_t timeout_ms) MUST_CHECK;

#endif
