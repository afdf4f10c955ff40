/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics of an HTTP server. One set for each server name, never freed; servers of that name on
 * several loops share it. */
#ifndef NET_HTTP_HTTP_METRICS_H
#define NET_HTTP_HTTP_METRICS_H

#include "base/metrics.h"
#include "net/http/http.h"

#define HTTP_CODE_CLASSES 6 /* "none" (ended without an answer), 1xx .. 5xx */

struct http_metrics {
	struct http_metrics *next;
	char *name;
	struct metric requests[HTTP_CODE_CLASSES];
	struct metric in_flight;
	struct metric connections;
	struct metric received;
	struct metric sent;
};
struct http_metrics *http_metrics_for(const char *name);        /* Any thread. */
void http_metrics_answered(struct http_metrics *m, int status); /* 0 = not answered. */

/* http_exchange.c: for on_done. Status of the response, 0 = none; time since the request began. */
int http_exchange_status(const struct http_exchange *x);
uint64_t http_exchange_us(const struct http_exchange *x);

#endif
