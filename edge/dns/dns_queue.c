/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: start-time fair queueing. A group that was idle starts at the clock, and so has no credit. It is
 * forgotten when the clock has passed it, or when nothing waits at all.
 */
#include "edge/dns/dns_queue.h"

struct dns_queue_group {
	struct list items;
	uint64_t used_us;
	size_t name_len;
	char name[];
};

void dns_queue_deinit(struct dns_queue *q)
{
	MAP_FOR(struct dns_queue_group, g, &q->groups)
		free(g);
	map_deinit(&q->groups);
	flow_pool_clear(&q->memory);
	*q = (struct dns_queue){ 0 };
}

static struct dns_queue_group *need_group(struct dns_queue *q, struct bytes name)
{
	struct dns_queue_group *g = map_get(&q->groups, name);

	if (g != NULL)
		return g;
	g = mem_zalloc(sizeof(*g) + name.len);
	list_init(&g->items);
	g->name_len = name.len;
	memcpy(g->name, name.data, name.len);
	map_set(&q->groups, BYTES(g->name, name.len), g);
	return g;
}

bool dns_queue_push(struct dns_queue *q, struct flow_client client, struct dns_queue_item *item,
		    size_t bytes)
{
	struct dns_queue_group *g;

	if (!flow_pool_has_room(&q->memory, client, DNS_QUEUE_BYTES))
		return false;
	item->bytes = (int64_t)bytes;
	item->share = flow_pool_take(&q->memory, client, item->bytes);
	g = need_group(q, BYTES(client.name, client.group_len));
	g->used_us = max(g->used_us, q->clock_us);
	list_push_back(&g->items, &item->link);
	return true;
}

struct dns_queue_item *dns_queue_pop(struct dns_queue *q)
{
	struct dns_queue_item *item;

	q->last = NULL;
	MAP_FOR(struct dns_queue_group, g, &q->groups) {
		if (!list_empty(&g->items)) {
			if (q->last == NULL || g->used_us < q->last->used_us)
				q->last = g;
		} else if (g->used_us <= q->clock_us || q->memory.used == 0) {
			free(map_remove(&q->groups, BYTES(g->name, g->name_len)));
		}
	}
	if (q->last == NULL)
		return NULL;
	q->clock_us = q->last->used_us;
	item = container_of(list_pop_front(&q->last->items), struct dns_queue_item, link);
	flow_share_give_back(item->share, item->bytes);
	return item;
}

void dns_queue_charge(struct dns_queue *q, uint64_t us)
{
	q->last->used_us += us;
}
