/* SPDX-License-Identifier: Apache-2.0 */
/* step: which sessions of a process may connect now: urgent ones first, otherwise in order. */
#include "agent/node/session/connect_limit.h"

void connect_limit_init(struct connect_limit *l, size_t max_count)
{
	l->available = max_count;
	list_init(&l->urgent);
	list_init(&l->waiting);
}

bool connect_limit_enter(struct connect_limit *l, struct connect_place *p)
{
	if (l == NULL || p->taken)
		return true;
	list_remove(&p->link);
	if (l->available == 0) {
		list_push_back(p->urgent ? &l->urgent : &l->waiting, &p->link);
		return false;
	}
	l->available--;
	p->taken = true;
	return true;
}

void connect_limit_leave(struct connect_limit *l, struct connect_place *p)
{
	struct connect_place *next;
	struct list *first;

	if (l == NULL)
		return;
	list_remove(&p->link);
	if (!p->taken)
		return;
	p->taken = false;
	first = list_pop_front(list_empty(&l->urgent) ? &l->waiting : &l->urgent);
	if (first == NULL) {
		l->available++;
		return;
	}
	next = container_of(first, struct connect_place, link);
	next->taken = true;
	next->admit(next);
}
