/* SPDX-License-Identifier: Apache-2.0 */
/* step: counts the waiting audit events of each user. */
#include "api/server/audit/queue.h"

#include "api/server/flow.h"
#include "base/limits.h"

bool audit_queue_has_room(const struct audit_queue *q, const char *user, size_t bytes)
{
	return flow_pool_has_room(&q->bytes, flow_client_of_user(user ?: ""),
				  LIMIT_AUDIT_QUEUE_BYTES - (int64_t)bytes);
}

void audit_queue_append(struct audit_queue *q, const char *user, struct bytes event)
{
	flow_pool_take(&q->bytes, flow_client_of_user(user ?: ""), (int64_t)event.len + 1);
	buf_add(&q->lines, event.data, event.len);
	buf_add_byte(&q->lines, '\n');
}

bool audit_queue_add(struct audit_queue *q, const char *user, struct bytes event)
{
	if (!audit_queue_has_room(q, user, event.len))
		return false;
	audit_queue_append(q, user, event);
	return true;
}

struct buf audit_queue_take(struct audit_queue *q)
{
	const struct buf lines = q->lines;

	q->lines = (struct buf){ 0 };
	flow_pool_clear(&q->bytes);
	return lines;
}

void audit_queue_deinit(struct audit_queue *q)
{
	buf_deinit(&q->lines);
	flow_pool_clear(&q->bytes);
}
