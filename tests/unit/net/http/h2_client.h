/* SPDX-License-Identifier: Apache-2.0 */
/* A blocking HTTP/2 client over nghttp2, for tests: streams by number of their start. */
#ifndef TESTS_UNIT_NET_H2_CLIENT_H
#define TESTS_UNIT_NET_H2_CLIENT_H

#include <nghttp2/nghttp2.h>

#include "tests/unit/net/http/http_fixture.h"

struct h2_stream {
	struct h2_client *c;
	int32_t id;
	int status;
	struct buf body;
	char header[200]; /* The last x-* header or trailer: "name: value". */
	char length[24];  /* content-length */
	bool closed;
	uint32_t error_code;
	const uint8_t *upload;
	size_t upload_len;
	size_t uploaded;
	bool keep_open; /* No END_STREAM after the upload. */
	bool answered;  /* END_STREAM came. */
	bool ended_before_reset;
};

struct h2_client {
	int fd;
	nghttp2_session *session;
	struct h2_stream *streams;
	size_t count, capacity;
	size_t closed;
	bool eof;
	bool goaway;
	uint32_t goaway_code;
	int32_t goaway_last;
	int goaways;
	int pings;
};

void h2_client_open(struct h2_client *c, const struct http_fixture *f,
		    const nghttp2_settings_entry *settings, size_t n);
void h2_client_close(struct h2_client *c);
/* Starts a request; index of its stream. extra: more headers. body NULL: no body. */
size_t h2_client_request(struct h2_client *c, const char *method, const char *path,
			 const nghttp2_nv *extra, size_t n, struct bytes body, bool keep_open);
size_t h2_client_get(struct h2_client *c, const char *path);
void h2_client_flush(struct h2_client *c);
/* Sends what is due and takes what comes, once. False: the server closed. */
bool h2_client_turn(struct h2_client *c);
void h2_client_wait_closed(struct h2_client *c, size_t streams); /* Or the end. */
void h2_client_wait_eof(struct h2_client *c);
/* Raw frames. */
void put_preface(struct buf *b);
void put_frame(struct buf *b, uint8_t type, uint8_t flags, uint32_t stream, struct bytes payload);
/* Type of the last frame in what a server sent; ret_code for GOAWAY. */
bool has_goaway(const struct buf *b, uint32_t *ret_code);

#endif
