/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: exec and attach with a CRI runtime. The agent speaks with the client itself, so that all
 * protocols work with every runtime, and SPDY with the runtime's streaming server.
 *
 * A slow receiver pauses the other side. After a client has disconnected, the command still gets the
 * input that was sent, and then its end.
 */
#include "agent/server/relay.h"

#include "base/limits.h"
#include "base/sm.h"
#include "base/url.h"
#include "net/http/http_client.h"

#define HIGH_BYTES       ((size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)
#define STATUS_BYTES_MAX ((size_t)16 * 1024)
#define UPGRADE_MS       30000
#define LEFT_READING_MS  300000

/* The runtime's side. */
enum { WAITING, ASKING, UPGRADING, COPYING, ENDED };
static const struct sm_state states[] = {
	[WAITING] = { "waiting", SM_TO(ASKING) | SM_TO(ENDED) },
	[ASKING] = { "asking", SM_TO(UPGRADING) | SM_TO(ENDED) },
	[UPGRADING] = { "upgrading", SM_TO(COPYING) | SM_TO(ENDED) },
	[COPYING] = { "copying", SM_TO(ENDED) },
	[ENDED] = { "ended", 0, .final = true },
};
static const struct sm_conf machine = { "relay", states, ARRAY_SIZE(states) };

struct relay {
	struct server_stream stream;
	struct agent_server *server;
	struct sm sm;
	struct arena arena;
	struct remote *remote; /* NULL: disconnected. */
	struct runtime_stream wanted;
	struct http_request request;
	int http_status;
	struct conn *conn;
	struct loop_timer limit;
	struct relay_reader reader;
	struct buf frames; /* Not yet written. */
	struct buf status;
	bool input_ended;
};

static void free_if_done(struct relay *r)
{
	if (r->remote != NULL || sm_state(&r->sm) != ENDED)
		return;
	loop_timer_stop(&r->limit);
	buf_deinit(&r->frames);
	buf_deinit(&r->status);
	arena_deinit(&r->arena);
	server_stream_end(r->server, &r->stream);
	free(r);
}

/* `why` is reported unless the runtime has sent a status. */
static void end_relay(struct relay *r, const char *why)
{
	sm_move(&r->sm, ENDED);
	if (r->status.len == 0)
		remote_status_error(why, &r->status);
	if (r->remote != NULL) {
		remote_hold(r->remote, false);
		remote_finish(r->remote, buf_bytes(&r->status));
	}
	free_if_done(r);
}

static void flush_frames(struct relay *r)
{
	const int state = sm_state(&r->sm);

	if (state == COPYING && r->frames.len > 0)
		conn_write(r->conn, buf_bytes(&r->frames));
	if (state == COPYING || state == ENDED)
		buf_reset(&r->frames);
	if (r->remote != NULL && state != ENDED)
		remote_hold(r->remote, (state == COPYING ? conn_write_pending(r->conn)
							 : r->frames.len) >= HIGH_BYTES);
}

/* ---- runtime side ---- */

static void on_limit(struct loop_timer *timer)
{
	struct relay *r = container_of(timer, struct relay, limit);

	if (sm_state(&r->sm) == UPGRADING)
		http_request_cancel(&r->request);
	else if (sm_state(&r->sm) == COPYING)
		conn_abort(r->conn);
}

static void continue_without_client(struct relay *r)
{
	conn_resume(r->conn);
	loop_timer_start(&r->limit, r->wanted.in && !r->wanted.tty && !r->server->closing.has_begun
					    ? LEFT_READING_MS
					    : 0);
}

static void on_runtime_data(struct conn *conn, struct bytes data)
{
	struct relay *r = conn_data(conn);
	enum remote_channel channel;
	struct bytes part;

	while (relay_read(&r->reader, &data, &channel, &part)) {
		if (channel == REMOTE_ERROR)
			buf_add(&r->status, part.data,
				min(part.len, STATUS_BYTES_MAX - r->status.len));
		else if (r->remote != NULL &&
			 (channel == REMOTE_STDOUT ? r->wanted.out : r->wanted.err) &&
			 !remote_write(r->remote, channel, part))
			conn_pause(conn);
	}
}

static void on_runtime_writable(struct conn *conn)
{
	flush_frames(conn_data(conn));
}

static void on_runtime_close(struct conn *conn, const struct err *e)
{
	end_relay(conn_data(conn), "the container runtime closed the stream");
}

static void on_upgraded(struct http_request *request, const struct http_header *headers, size_t n,
			struct conn *conn, struct bytes rest)
{
	static const struct conn_ops ops = { .on_data = on_runtime_data,
					     .on_eof = conn_abort,
					     .on_writable = on_runtime_writable,
					     .on_close = on_runtime_close };
	struct relay *r = container_of(request, struct relay, request);

	sm_move(&r->sm, COPYING);
	loop_timer_stop(&r->limit);
	r->conn = conn;
	conn_set(conn, &ops, r);
	flush_frames(r);
	on_runtime_data(conn, rest);
	if (r->remote == NULL)
		continue_without_client(r);
}

static void on_refusal_header(struct http_request *request, int status,
			      const struct http_header *headers, size_t n)
{
	container_of(request, struct relay, request)->http_status = status;
}

static void on_refused(struct http_request *request, const struct err *e)
{
	struct relay *r = container_of(request, struct relay, request);

	end_relay(r,
		  e != NULL ? e->message
			    : arena_printf(&r->arena,
					   "the runtime's streaming server answered with status %d",
					   r->http_status));
}

/* The path of the URL gives access to the container, so no message has it. */
static struct err *start_upgrade(struct relay *r, const char *url)
{
	static const struct http_request_ops ops = { .on_header = on_refusal_header,
						     .on_done = on_refused,
						     .on_upgraded = on_upgraded };
	const struct http_header headers[] = {
		{ BYTES_STR("connection"), BYTES_STR("Upgrade") },
		{ BYTES_STR("upgrade"), BYTES_STR("SPDY/3.1") },
		{ BYTES_STR("x-stream-protocol-version"), BYTES_STR("v4.channel.k8s.io") },
	};
	struct url u;

	if (url_parse(BYTES_STR(url), &u) != NULL ||
	    (u.scheme.len > 0 && !url_has_scheme(&u, "http")))
		return err_new(ERR_UNIMPLEMENTED,
			       "the runtime's streaming server must use plain HTTP");
	r->request = (struct http_request){ .method = "POST",
					    .host = arena_text(&r->arena, u.authority),
					    .path = url_target(&r->arena, &u),
					    .headers = headers,
					    .header_count = ARRAY_SIZE(headers),
					    .ops = &ops };
	TRY(err_wrap(address_parse(r->request.host, &r->request.to),
		     "the runtime's streaming server"));
	return http_request_start(r->server->config.loop, &r->request);
}

static void on_url(struct runtime_stream *stream, const char *url, struct err *failure)
{
	struct relay *r = container_of(stream, struct relay, wanted);
	scoped_err struct err *e = failure != NULL ? failure : start_upgrade(r, url);

	if (e != NULL) {
		end_relay(r, e->message);
		return;
	}
	sm_move(&r->sm, UPGRADING);
	loop_timer_start(&r->limit, UPGRADE_MS);
}

/* ---- client side ---- */

static void on_ready(void *data)
{
	struct relay *r = data;
	struct runtime *runtime = r->server->config.runtime;

	sm_move(&r->sm, ASKING);
	runtime->ops->stream(runtime, &r->wanted);
}

static void send_input(struct relay *r, struct bytes part, bool last)
{
	if (!r->wanted.in || r->input_ended)
		return;
	r->input_ended = last;
	relay_write_data(REMOTE_STDIN, part, last, &r->frames);
	flush_frames(r);
}

static void on_input(void *data, struct bytes part)
{
	send_input(data, part, false);
}

static void on_input_end(void *data)
{
	send_input(data, BYTES_STR(""), true);
}

static void on_resize(void *data, int rows, int columns)
{
	struct relay *r = data;
	scoped_free char *size = mem_printf("{\"Width\":%d,\"Height\":%d}\n", columns, rows);

	if (r->wanted.tty)
		relay_write_data(REMOTE_RESIZE, BYTES_STR(size), false, &r->frames);
	flush_frames(r);
}

static void on_writable(void *data)
{
	struct relay *r = data;

	if (sm_state(&r->sm) == COPYING)
		conn_resume(r->conn);
}

static void on_end(void *data)
{
	struct relay *r = data;

	r->remote = NULL;
	on_input_end(r);
	if (sm_state(&r->sm) == WAITING)
		sm_move(&r->sm, ENDED);
	else if (sm_state(&r->sm) == COPYING)
		continue_without_client(r);
	free_if_done(r);
}

static void on_abort(struct server_stream *stream)
{
	struct relay *r = container_of(stream, struct relay, stream);

	on_limit(&r->limit);
	if (r->remote != NULL)
		remote_abort(r->remote);
}

static void open_streams(struct relay *r)
{
	const bool wanted[] = { r->wanted.in, r->wanted.out, r->wanted.err, true, r->wanted.tty };
	struct spdy_headers headers = { 0 };

	spdy_headers_init(&headers);
	for (size_t c = 0; c < ARRAY_SIZE(wanted); c++)
		if (wanted[c])
			relay_write_open(&headers, (enum remote_channel)c, &r->frames);
	spdy_headers_deinit(&headers);
}

static const char *const *copy_command(struct arena *a, const char *const *command)
{
	const char **copy;
	size_t n = 0;

	while (command[n] != NULL)
		n++;
	copy = arena_zalloc(a, (n + 1) * sizeof(char *));
	for (size_t i = 0; i < n; i++)
		copy[i] = arena_strdup(a, command[i]);
	return copy;
}

void relay_begin(struct agent_server *s, struct http_exchange *x,
		 const struct remote_options *options, const char *id, const char *const *command)
{
	static const struct remote_events events = { .on_ready = on_ready,
						     .on_input = on_input,
						     .on_input_end = on_input_end,
						     .on_resize = on_resize,
						     .on_writable = on_writable,
						     .on_end = on_end };
	struct relay *r = NEW(struct relay);

	r->server = s;
	r->stream.abort = on_abort;
	r->wanted = (struct runtime_stream){ .id = arena_strdup(&r->arena, id),
					     .command = command != NULL
								? copy_command(&r->arena, command)
								: NULL,
					     .in = options->in,
					     .out = options->out,
					     .err = options->err && !options->tty,
					     .tty = options->tty,
					     .done = on_url };
	sm_init(&r->sm, &machine, WAITING);
	loop_timer_init(&r->limit, s->config.loop, on_limit);
	open_streams(r);
	server_stream_begin(s, &r->stream);
	r->remote = remote_accept(x, options, &events, r);
	if (r->remote == NULL)
		on_end(r);
}
