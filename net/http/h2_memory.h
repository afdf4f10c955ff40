/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Memory of an nghttp2 session. nghttp2 holds a buffer for the largest frame (16 KiB) as long as the
 * session lives, and usually writes a few hundred bytes at its begin. From malloc() it gets memory
 * that was used before, all of which is resident. Here it gets pages of its own, and those that are
 * never written take no memory.
 */
#ifndef NET_HTTP_H2_MEMORY_H
#define NET_HTTP_H2_MEMORY_H

#include <nghttp2/nghttp2.h>

#include "base/mem.h"

struct h2_memory {
	nghttp2_mem mem; /* For nghttp2_session_server_new3 and nghttp2_session_client_new3. */
	void *frame;     /* The buffer with pages of its own; NULL: none. */
	size_t frame_size;
};

/* `m` must not move, and must live as long as the session. */
void h2_memory_init(struct h2_memory *m);

#endif
