/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses the replaced process to end.
 *
 * A namespace keeps each process that has a connection to one of its endpoints. Unknown peers together count as
 * one more namespace. No namespace loses a process while another process is kept only by namespaces that keep more.
 */
#include "agent/network/ingress/live/draining.h"

struct peer {
	struct ip address;
	uint64_t processes;
};

struct candidate {
	size_t least_kept; /* The fewest processes that one of its namespaces keeps. */
	size_t namespaces, sockets;
};

void draining_deinit(struct draining *d)
{
	for (size_t i = 0; i < d->count; i++)
		buf_deinit(&d->aborts[i]);
	map_deinit(&d->peers);
	arena_deinit(&d->arena);
}

void draining_add_peer(struct draining *d, size_t process, const struct ip *address)
{
	struct peer *p = map_get(&d->peers, BYTES(address->bytes, address->len));

	ASSERT(process < d->count);
	if (p == NULL) {
		p = ARENA_NEW(&d->arena, struct peer);
		p->address = *address;
		map_set(&d->peers, BYTES(p->address.bytes, p->address.len), p);
	}
	p->processes |= UINT64_C(1) << process;
}

static void add_kept(struct arena *a, struct map *kept, struct bytes ns, uint64_t processes)
{
	uint64_t *set = map_get(kept, ns);

	if (set == NULL) {
		set = ARENA_NEW(a, uint64_t);
		map_set(kept, ns, set);
	}
	*set |= processes;
}

/* Namespace -> its set of processes. Any EndpointSlice can name any address, so all that name it count. */
static struct map find_kept(struct arena *a, const struct draining *d,
			    const struct services *services)
{
	struct map kept = { 0 };

	MAP_FOR(const struct peer, p, &d->peers) {
		const struct address_use *first =
			services == NULL ? NULL : services_find_address(services, &p->address);
		const struct address_use *use = first;

		if (first == NULL) {
			add_kept(a, &kept, BYTES_STR(""), p->processes);
			continue;
		}
		do {
			add_kept(a, &kept, BYTES(use->service->key, use->service->ns_len),
				 p->processes);
			use = container_of(use->ring.next, struct address_use, ring);
		} while (use != first);
	}
	return kept;
}

static bool ends_before(const struct candidate *x, const struct candidate *y)
{
	if (x->least_kept != y->least_kept)
		return x->least_kept > y->least_kept;
	if (x->namespaces != y->namespaces)
		return x->namespaces < y->namespaces;
	return x->sockets < y->sockets;
}

size_t draining_choose(const struct draining *d, const struct services *services)
{
	scoped_arena a = { 0 };
	struct map kept = find_kept(&a, d, services);
	struct candidate best = { 0 };
	size_t chosen = 0;

	for (size_t i = 0; i < d->count; i++) {
		struct candidate c = { .least_kept = SIZE_MAX, .sockets = d->sockets[i] };

		MAP_FOR(const uint64_t, set, &kept) {
			if ((*set >> i & 1) == 0)
				continue;
			c.least_kept = min(c.least_kept, (size_t)__builtin_popcountll(*set));
			c.namespaces++;
		}
		if (ends_before(&c, &best)) {
			best = c;
			chosen = i;
		}
	}
	map_deinit(&kept);
	return chosen;
}
