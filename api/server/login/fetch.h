/* SPDX-License-Identifier: Apache-2.0 */
/* HTTPS requests to identity providers and webhooks, all on one loop. */
#ifndef API_SERVER_LOGIN_FETCH_H
#define API_SERVER_LOGIN_FETCH_H

#include "base/closing.h"
#include "net/http/http_pool.h"

/* Must live until its loop has ended. */
struct fetcher {
	struct loop *loop;
	struct http_pool pool;
	struct list running;
	struct loop_post stop;
	_Atomic bool stopped;
	/* Counts the requests in `running`, and failed ones whose name lookup is pending. */
	struct closing closing;
};
void fetcher_init(struct fetcher *f, struct loop *loop);
/* Fails the running requests and all later ones. Once; any thread. */
void fetcher_stop(struct fetcher *f);
/*
 * After fetcher_stop and the last request, on the loop. Calls `closed`, possibly at once, when the
 * loop may be freed. A name lookup cannot be canceled, so that can take the resolver's timeout.
 */
void fetcher_close(struct fetcher *f, void (*closed)(void *data), void *data);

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
