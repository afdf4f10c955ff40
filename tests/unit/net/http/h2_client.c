/* SPDX-License-Identifier: Apache-2.0 */
/* See h2_client.h. */
#include "tests/unit/net/http/h2_client.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

static struct h2_stream *stream(struct h2_client *c, int32_t id)
{
	for (size_t i = 0; i < c->count; i++) {
		if (c->streams[i].id == id)
			return &c->streams[i];
	}
	return NULL;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
		     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
		     void *user_data)
{
	struct h2_stream *s = stream(user_data, frame->hd.stream_id);

	if (s == NULL)
		return 0;
	if (name_len == 7 && memcmp(name, ":status", 7) == 0)
		s->status = atoi((const char *)value);
	else if (name_len == 14 && memcmp(name, "content-length", 14) == 0)
		snprintf(s->length, sizeof(s->length), "%.*s", (int)value_len, (const char *)value);
	else if (name_len > 2 && memcmp(name, "x-", 2) == 0)
		snprintf(s->header, sizeof(s->header), "%.*s: %.*s", (int)name_len,
			 (const char *)name, (int)value_len, (const char *)value);
	return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
		   size_t len, void *user_data)
{
	struct h2_stream *s = stream(user_data, id);

	if (s != NULL)
		buf_add(&s->body, data, len);
	return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user_data)
{
	struct h2_client *c = user_data;
	struct h2_stream *s = stream(c, frame->hd.stream_id);

	if (frame->hd.type == NGHTTP2_GOAWAY) {
		c->goaway = true;
		c->goaways += 1;
		c->goaway_code = frame->goaway.error_code;
		c->goaway_last = frame->goaway.last_stream_id;
	}
	if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0)
		c->pings += 1;
	if (s != NULL && (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
	    (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
		s->answered = true;
	if (s != NULL && frame->hd.type == NGHTTP2_RST_STREAM)
		s->ended_before_reset = s->answered;
	return 0;
}

static int on_close(nghttp2_session *session, int32_t id, uint32_t error_code, void *user_data)
{
	struct h2_client *c = user_data;
	struct h2_stream *s = stream(c, id);

	if (s != NULL && !s->closed) {
		s->closed = true;
		s->error_code = error_code;
		c->closed += 1;
	}
	return 0;
}

static ssize_t on_read(nghttp2_session *session, int32_t id, uint8_t *buf, size_t len,
		       uint32_t *flags, nghttp2_data_source *source, void *user_data)
{
	struct h2_stream *s = stream(user_data, id);
	size_t n = min(len, s->upload_len - s->uploaded);

	if (n > 0)
		memcpy(buf, s->upload + s->uploaded, n);
	s->uploaded += n;
	if (s->uploaded == s->upload_len) {
		if (s->keep_open && n == 0)
			return NGHTTP2_ERR_DEFERRED;
		if (!s->keep_open)
			*flags |= NGHTTP2_DATA_FLAG_EOF;
	}
	return (ssize_t)n;
}

void h2_client_open(struct h2_client *c, const struct http_fixture *f,
		    const nghttp2_settings_entry *settings, size_t n)
{
	nghttp2_session_callbacks *callbacks;
	nghttp2_option *option;

	*c = (struct h2_client){ .fd = client_connect(f) };
	nghttp2_session_callbacks_new(&callbacks);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
	nghttp2_option_new(&option);
	nghttp2_option_set_max_send_header_block_length(
		option, 1024 * 1024); /* For headers beyond the server's limit. */
	CHECK_INT(nghttp2_session_client_new2(&c->session, callbacks, c, option), 0);
	nghttp2_option_del(option);
	nghttp2_session_callbacks_del(callbacks);
	CHECK_INT(nghttp2_submit_settings(c->session, 0, settings, n), 0);
}

void h2_client_close(struct h2_client *c)
{
	nghttp2_session_del(c->session);
	for (size_t i = 0; i < c->count; i++)
		buf_deinit(&c->streams[i].body);
	free(c->streams);
	close(c->fd);
}

static nghttp2_nv nv(const char *name, const char *value)
{
	return (nghttp2_nv){ (uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value),
			     NGHTTP2_NV_FLAG_NONE };
}

size_t h2_client_request(struct h2_client *c, const char *method, const char *path,
			 const nghttp2_nv *extra, size_t n, struct bytes body, bool keep_open)
{
	nghttp2_data_provider provider = { .read_callback = on_read };
	nghttp2_nv *nva = mem_alloc((n + 4) * sizeof(*nva));
	struct h2_stream *s;

	if (c->count == c->capacity) {
		c->capacity = c->capacity == 0 ? 16 : c->capacity * 2;
		c->streams = mem_realloc(c->streams, c->capacity * sizeof(*c->streams));
	}
	s = &c->streams[c->count];
	*s = (struct h2_stream){
		.c = c, .upload = body.data, .upload_len = body.len, .keep_open = keep_open
	};
	nva[0] = nv(":method", method);
	nva[1] = nv(":scheme", "http");
	nva[2] = nv(":authority", "x");
	nva[3] = nv(":path", path);
	if (n > 0)
		memcpy(nva + 4, extra, n * sizeof(*nva));
	s->id = nghttp2_submit_request(c->session, NULL, nva, n + 4,
				       body.data != NULL || keep_open ? &provider : NULL, NULL);
	CHECK(s->id > 0);
	free(nva);
	return c->count++;
}

size_t h2_client_get(struct h2_client *c, const char *path)
{
	return h2_client_request(c, "GET", path, NULL, 0, BYTES(NULL, 0), false);
}

void h2_client_flush(struct h2_client *c)
{
	const uint8_t *data;
	ssize_t n;

	while ((n = nghttp2_session_mem_send(c->session, &data)) > 0)
		client_send(c->fd, BYTES(data, (size_t)n));
	CHECK_INT(n, 0);
}

bool h2_client_turn(struct h2_client *c)
{
	static uint8_t bytes[65536];
	ssize_t n;

	h2_client_flush(c);
	if (c->eof)
		return false;
	n = TEMP_FAILURE_RETRY(recv(c->fd, bytes, sizeof(bytes), 0));
	if (n == 0 || (n < 0 && errno == ECONNRESET)) {
		c->eof = true;
		return false;
	}
	if (n < 0)
		test_fail(__FILE__, __LINE__, "recv: %s", strerror(errno));
	CHECK_INT(nghttp2_session_mem_recv(c->session, bytes, (size_t)n), n);
	return true;
}

void h2_client_wait_closed(struct h2_client *c, size_t streams)
{
	for (;;) {
		h2_client_flush(c); /* A stream can also end with what we send. */
		if (c->closed >= streams)
			break;
		if (!h2_client_turn(c))
			test_fail(__FILE__, __LINE__,
				  "the server closed; %zu of %zu streams had ended", c->closed,
				  streams);
	}
}

void h2_client_wait_eof(struct h2_client *c)
{
	while (h2_client_turn(c))
		;
}

void put_preface(struct buf *b)
{
	buf_add_str(b, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
}

void put_frame(struct buf *b, uint8_t type, uint8_t flags, uint32_t stream_id, struct bytes payload)
{
	uint8_t h[9] = { (uint8_t)(payload.len >> 16),
			 (uint8_t)(payload.len >> 8),
			 (uint8_t)payload.len,
			 type,
			 flags,
			 (uint8_t)(stream_id >> 24),
			 (uint8_t)(stream_id >> 16),
			 (uint8_t)(stream_id >> 8),
			 (uint8_t)stream_id };

	buf_add(b, h, sizeof(h));
	buf_add(b, payload.data, payload.len);
}

bool has_goaway(const struct buf *b, uint32_t *ret_code)
{
	size_t at = 0;

	while (at + 9 <= b->len) {
		const uint8_t *h = b->data + at;
		size_t len = (size_t)h[0] << 16 | (size_t)h[1] << 8 | h[2];

		if (h[3] == NGHTTP2_GOAWAY && at + 9 + 8 <= b->len) {
			*ret_code = (uint32_t)h[13] << 24 | (uint32_t)h[14] << 16 |
				    (uint32_t)h[15] << 8 | h[16];
			return true;
		}
		at += 9 + len;
	}
	return false;
}
