/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queued output of an exchange or a gRPC call, until it is moved to the connection. Loop's thread
 * only.
 */
#ifndef NET_HTTP_HTTP_QUEUE_H
#define NET_HTTP_HTTP_QUEUE_H

#include "net/conn/conn.h"

struct http_part;
/* A zeroed struct is an empty queue. */
struct http_queue {
	struct http_part *head;
	struct http_part *tail;
	size_t bytes; /* Not yet pulled. */
};

/*
 * Reserves `len` bytes at the end. They count as queued at once; the caller writes them before it
 * uses the queue again. The memory comes from the arena if given (for the last output of an
 * exchange), else from malloc.
 */
uint8_t *http_queue_reserve(struct http_queue *q, struct arena *arena, size_t len);
/* Copies; a large part becomes a blob, so that the connection need not copy it again. */
void http_queue_add(struct http_queue *q, struct bytes part);
void http_queue_add_blob(struct http_queue *q, struct blob *blob, size_t offset, size_t len);
/* Moves the first n bytes (n <= q->bytes) to the connection. */
void http_queue_move(struct http_queue *q, struct conn *to, size_t n);
/* Removes the first part and passes its bytes to fn, which may clear the queue. False: empty. */
bool http_queue_pull(struct http_queue *q, void (*fn)(void *data, struct bytes part), void *data);
void http_queue_clear(struct http_queue *q);

#endif
