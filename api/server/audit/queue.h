/* SPDX-License-Identifier: Apache-2.0 */
/* Audit events that wait for an output. Users have shares, so a flood does not hide what others do. */
#ifndef API_SERVER_AUDIT_QUEUE_H
#define API_SERVER_AUDIT_QUEUE_H

#include "base/flow_pool.h"

/* Zeroed = empty. */
struct audit_queue {
	struct buf lines;
	struct flow_pool bytes;
};
/* For so many more bytes. False: the queue is full, or the user has its share. */
bool audit_queue_has_room(const struct audit_queue *q, const char *user, size_t bytes);
/* Appends the event and a newline, also without room. */
void audit_queue_append(struct audit_queue *q, const char *user, struct bytes event);
/* The same, but only if there is room. */
bool audit_queue_add(struct audit_queue *q, const char *user, struct bytes event);
struct buf audit_queue_take(struct audit_queue *q); /* All lines; the caller frees them. */
void audit_queue_deinit(struct audit_queue *q);

#endif
