/* SPDX-License-Identifier: Apache-2.0 */
/* HTTPS requests to identity providers and webhooks, all on one loop. */
#ifndef API_SERVER_LOGIN_FETCH_H
#define API_SERVER_LOGIN_FETCH_H

#include "net/http/http_pool.h"

/* Must live until its loop has ended. */
struct fetcher {
	struct loop *loop;
	struct http_pool pool;
	struct list running;
	struct loop_post stop;
	_Atomic bool stopped;
};
void fetcher_init(struct fetcher *f, struct loop *loop);
/* Fails the running requests and all later ones. Once; any thread. */
void fetcher_stop(struct fetcher *f);

struct fetch_request {
	struct tls *tls;
	const char *url;
	const char *bearer; /* "" = none. */
	struct bytes body;  /* JSON for a POST; empty: GET. */
	uint64_t timeout_ms;
	/* Once, on the fetcher's loop. A status other than 2xx is an error. Both are borrowed. */
	void (*done)(void *data, struct bytes body, const struct err *e);
	void *data;
};
/* Copies the request. Any thread. */
void fetcher_submit(struct fetcher *f, const struct fetch_request *request);

#endif
