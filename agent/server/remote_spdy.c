/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the streams of a remote command over SPDY/3.1, identified by their header streamType
 * (Kubernetes: pkg/kubelet/.../remotecommand/httpstream.go). The command starts when all requested
 * streams are open. Clients that do not open them in time are disconnected.
 */
#include "agent/server/remote.h"
#include "agent/server/spdy.h"

#define STREAMS_MS      30000
#define EARLY_BYTES_MAX ((size_t)1024 * 1024)

struct remote_spdy {
	struct remote remote;
	struct spdy *spdy;
	struct spdy_stream *streams[REMOTE_RESIZE + 1];
	struct remote_options options;
	/* Limits the wait for the streams; then fires once with no delay to call on_ready. */
	struct loop_timer timer;
	struct buf early; /* Input that arrived together with the last stream. */
	bool ready, finished;
};

static const char *const names[] = { "stdin", "stdout", "stderr", "error", "resize" };

static struct remote_spdy *from_remote(struct remote *r)
{
	return container_of(r, struct remote_spdy, remote);
}

static bool is_requested(const struct remote_spdy *r, enum remote_channel c)
{
	switch (c) {
	case REMOTE_STDIN:
		return r->options.in;
	case REMOTE_STDOUT:
		return r->options.out;
	case REMOTE_STDERR:
		return r->options.err;
	case REMOTE_ERROR:
		return true;
	case REMOTE_RESIZE:
		return r->options.tty;
	}
	return false;
}

/*
 * Many programs ask for a terminal only in the URL, and then open stderr instead of resize. That
 * works with kubelet, which just counts the streams.
 */
static bool replaces_resize(const struct remote_spdy *r, enum remote_channel c)
{
	return c == REMOTE_STDERR && r->options.tty;
}

static bool is_open(const struct remote_spdy *r, enum remote_channel c)
{
	return r->streams[c] != NULL || (c == REMOTE_RESIZE && r->streams[REMOTE_STDERR] != NULL);
}

static bool is_complete(const struct remote_spdy *r)
{
	for (enum remote_channel c = 0; c <= REMOTE_RESIZE; c++) {
		if (is_requested(r, c) && !is_open(r, c))
			return false;
	}
	return true;
}

static bool on_stream(void *data, struct spdy_stream *st)
{
	struct remote_spdy *r = data;
	const char *type = spdy_stream_header(st, "streamtype");

	for (enum remote_channel c = 0; c <= REMOTE_RESIZE; c++) {
		if (strcmp(type, names[c]) != 0 || r->streams[c] != NULL)
			continue;
		if (!is_requested(r, c) && !replaces_resize(r, c))
			return false;
		r->streams[c] = st;
		if (!r->ready && is_complete(r)) {
			spdy_hold(r->spdy, true);
			loop_timer_start(&r->timer, 0);
		}
		return true;
	}
	return false;
}

static void on_timer(struct loop_timer *t)
{
	struct remote_spdy *r = container_of(t, struct remote_spdy, timer);

	if (!is_complete(r)) {
		spdy_abort(r->spdy);
		return;
	}
	r->ready = true;
	spdy_hold(r->spdy, false);
	r->remote.events->on_ready(r->remote.data);
	if (r->finished || !r->options.in)
		return;
	if (r->early.len > 0)
		r->remote.events->on_input(r->remote.data, buf_bytes(&r->early));
	buf_deinit(&r->early);
	if (r->streams[REMOTE_STDIN]->ended)
		r->remote.events->on_input_end(r->remote.data);
}

static void on_data(void *data, struct spdy_stream *st, struct bytes part)
{
	struct remote_spdy *r = data;
	int rows, columns;

	if (r->finished)
		return;
	if (st == r->streams[REMOTE_STDIN] && !r->ready) {
		if (r->early.len + part.len > EARLY_BYTES_MAX)
			spdy_abort(r->spdy);
		else
			buf_add(&r->early, part.data, part.len);
	} else if (st == r->streams[REMOTE_STDIN])
		r->remote.events->on_input(r->remote.data, part);
	else if (st == r->streams[REMOTE_RESIZE] && remote_size_parse(part, &rows, &columns))
		r->remote.events->on_resize(r->remote.data, rows, columns);
}

static void on_stream_end(void *data, struct spdy_stream *st)
{
	struct remote_spdy *r = data;

	if (!r->finished && r->ready && st == r->streams[REMOTE_STDIN])
		r->remote.events->on_input_end(r->remote.data);
}

static void on_writable(void *data)
{
	struct remote_spdy *r = data;

	if (!r->finished && r->ready)
		r->remote.events->on_writable(r->remote.data);
}

static void on_end(void *data)
{
	struct remote_spdy *r = data;

	loop_timer_stop(&r->timer);
	r->remote.events->on_end(r->remote.data);
	buf_deinit(&r->early);
	free(r);
}

static bool spdy_remote_write(struct remote *remote, enum remote_channel c, struct bytes part)
{
	struct remote_spdy *r = from_remote(remote);

	return r->streams[c] == NULL || spdy_write(r->streams[c], part);
}

static void spdy_remote_finish(struct remote *remote, struct bytes status)
{
	struct remote_spdy *r = from_remote(remote);

	r->finished = true;
	(void)spdy_write(r->streams[REMOTE_ERROR], status);
	for (int c = 0; c <= REMOTE_RESIZE; c++) {
		if (r->streams[c] != NULL)
			spdy_stream_close(r->streams[c]);
	}
	spdy_close(r->spdy);
}

static void spdy_remote_hold(struct remote *remote, bool held)
{
	spdy_hold(from_remote(remote)->spdy, held);
}

static void spdy_remote_abort(struct remote *remote)
{
	from_remote(remote)->finished = true;
	spdy_abort(from_remote(remote)->spdy);
}

struct remote *remote_spdy_accept(struct http_exchange *x, const struct remote_options *options,
				  const struct remote_events *events, void *data)
{
	static const char *const protocols[] = { "v4.channel.k8s.io", NULL };
	static const struct spdy_ops spdy_ops = { .on_stream = on_stream,
						  .on_data = on_data,
						  .on_stream_end = on_stream_end,
						  .on_writable = on_writable,
						  .on_end = on_end };
	static const struct remote_ops ops = { .write = spdy_remote_write,
					       .finish = spdy_remote_finish,
					       .hold = spdy_remote_hold,
					       .abort = spdy_remote_abort };
	struct remote_spdy *r = NEW(struct remote_spdy);

	r->remote = (struct remote){ .ops = &ops, .events = events, .data = data };
	r->options = *options;
	loop_timer_init(&r->timer, x->loop, on_timer);
	r->spdy = spdy_accept(x, protocols, NULL, &spdy_ops, r);
	if (r->spdy == NULL) {
		free(r);
		return NULL;
	}
	loop_timer_start(&r->timer, STREAMS_MS);
	return &r->remote;
}
