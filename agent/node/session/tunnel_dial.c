/* SPDX-License-Identifier: Apache-2.0 */
/* io: an upgrade request, repeated until it reaches the master that it names or its time is over. */
#include "agent/node/session/tunnel_dial.h"

#include "api/machinery/tripod/node_tunnel.h"
#include "base/limits.h"

static struct err *send_request(struct tunnel_dial *d);

static void on_header(struct http_request *http, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(http, struct tunnel_dial, http)->status = status;
}

static struct err *describe_failure(const struct tunnel_dial *d, const struct err *e)
{
	const char *to = d->route.address.text;

	if (e != NULL && e->code == ERR_CANCELED)
		return err_new(ERR_TIMEOUT, "%s has not answered", to);
	if (e != NULL)
		return err_copy(e);
	if (d->status == NODE_TUNNEL_MISDIRECTED)
		return err_new(ERR_UNAVAILABLE, "%s leads to another master", to);
	return err_new(ERR_UNAVAILABLE, "%s has answered with status %d", to, d->status);
}

static void on_done(struct http_request *http, const struct err *e)
{
	struct tunnel_dial *d = container_of(http, struct tunnel_dial, http);
	scoped_err struct err *failure = NULL;

	if (e == NULL && d->repeats > 0 && d->status == NODE_TUNNEL_MISDIRECTED) {
		d->repeats--;
		failure = send_request(d);
	} else {
		failure = describe_failure(d, e);
	}
	if (failure == NULL)
		return;
	loop_timer_stop(&d->deadline);
	d->done(d, NULL, BYTES(NULL, 0), failure);
}

static void on_upgraded(struct http_request *http, const struct http_header *headers, size_t n,
			struct conn *conn, struct bytes rest)
{
	struct tunnel_dial *d = container_of(http, struct tunnel_dial, http);

	loop_timer_stop(&d->deadline);
	d->done(d, conn, rest, NULL);
}

static struct err *send_request(struct tunnel_dial *d)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_done = on_done,
						     .on_upgraded = on_upgraded };
	const struct http_header headers[] = {
		{ BYTES_STR("connection"), BYTES_STR("upgrade") },
		{ BYTES_STR("upgrade"), BYTES_STR(NODE_TUNNEL_UPGRADE) },
	};

	d->http = (struct http_request){ .to = d->route.address,
					 .tls = d->tls,
					 .server_name = d->route.server_name,
					 .method = "GET",
					 .path = d->path,
					 .headers = headers,
					 .header_count = ARRAY_SIZE(headers),
					 .connect_timeout_ms = d->connect_ms,
					 .ops = &ops };
	return http_request_start(d->loop, &d->http);
}

static void on_deadline(struct loop_timer *timer)
{
	tunnel_dial_cancel(container_of(timer, struct tunnel_dial, deadline));
}

struct err *tunnel_dial_start(struct tunnel_dial *d)
{
	TRY(send_request(d));
	loop_timer_init(&d->deadline, d->loop, on_deadline);
	loop_timer_start(&d->deadline, (uint64_t)LIMIT_HANDSHAKE_MS);
	return NULL;
}

void tunnel_dial_cancel(struct tunnel_dial *d)
{
	d->repeats = 0;
	http_request_cancel(&d->http);
}
