/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: the subsets of Endpoints (endpoints.RepackSubsets): combines ports that have the same
 * addresses.
 */
#include "ctrl/endpoints/endpoint_subsets.h"

#include <stdlib.h>

struct port {
	const struct value *value; /* NULL for addresses without a port. */
	bool *has;                 /* For each address: does it have this port? */
	unsigned __int128 hash;
};

struct ports {
	struct arena *arena;
	struct port *items;
	size_t count, addresses;
};

static const char *read_text(struct arena *a, const struct value *port, const char *key)
{
	const struct value *v = value_get(port, key);

	return v == NULL ? "" : value_cstr(a, v);
}

unsigned __int128 endpoint_port_hash(struct arena *a, const struct value *port, bool of_slice)
{
	const unsigned __int128 prime = ((unsigned __int128)1 << 88) + 0x13b;
	unsigned __int128 hash = ((unsigned __int128)0x6c62272e07bb0142 << 64) + 0x62b821756295c58d;
	const char *name = read_text(a, port, "name"), *protocol = read_text(a, port, "protocol");
	const char *app = value_get(port, "appProtocol") == NULL
				  ? "<nil>"
				  : read_text(a, port, "appProtocol");
	long long number = (long long)value_integer(value_get(port, "port"));
	const char *text =
		of_slice ? arena_printf(a,
					"(v1.EndpointPort){Name:(*string)%s Protocol:(*v1.Protocol)"
					"%s Port:(*int32)%lld AppProtocol:(*string)%s}",
					name, protocol, number, app)
			 : arena_printf(a,
					"(v1.EndpointPort){Name:(string)%s Port:(int32)%lld "
					"Protocol:(v1.Protocol)%s AppProtocol:(*string)%s}",
					name, number, protocol, app);

	for (const char *c = text; *c != '\0'; c++)
		hash = (hash ^ (uint8_t)*c) * prime;
	return hash;
}

static void add_port(struct ports *p, const struct value *port, size_t address)
{
	size_t i = 0;

	while (i < p->count &&
	       (port == NULL ? p->items[i].value != NULL
			     : p->items[i].value == NULL ||
				       !value_equal(p->arena, p->items[i].value, port)))
		i++;
	if (i == p->count)
		p->items[p->count++] = (struct port){
			.value = port,
			.has = arena_zalloc(p->arena, p->addresses),
			.hash = port == NULL ? 0 : endpoint_port_hash(p->arena, port, false)
		};
	p->items[i].has[address] = true;
}

static int by_hash(const void *x, const void *y)
{
	const struct port *a = x, *b = y;

	return a->hash < b->hash ? -1 : a->hash > b->hash;
}

static struct ports distinct_ports(struct arena *a, const struct endpoint_address *items,
				   size_t count)
{
	struct ports p = { .arena = a, .addresses = count };
	size_t cap = 1;

	for (size_t i = 0; i < count; i++)
		cap += value_count(&items[i].ports);
	p.items = arena_alloc(a, cap * sizeof(*p.items));
	for (size_t i = 0; i < count; i++) {
		for (size_t j = 0; j < value_count(&items[i].ports); j++)
			add_port(&p, value_at(&items[i].ports, j), i);
		if (value_count(&items[i].ports) == 0)
			add_port(&p, NULL, i);
	}
	qsort(p.items, p.count, sizeof(*p.items), by_hash);
	return p;
}

static struct value make_subset(const struct ports *p, const bool *has,
				const struct endpoint_address *items)
{
	struct value subset = value_object(), ready = value_list(), waiting = value_list();
	struct value ports = value_list();

	for (size_t i = 0; i < p->addresses; i++)
		if (has[i])
			value_append(p->arena, items[i].ready ? &ready : &waiting, items[i].value);
	for (size_t i = 0; i < p->count; i++)
		if (p->items[i].value != NULL && memcmp(p->items[i].has, has, p->addresses) == 0)
			value_append(p->arena, &ports, *p->items[i].value);
	if (value_count(&ready) > 0)
		value_set(p->arena, &subset, "addresses", ready);
	if (value_count(&waiting) > 0)
		value_set(p->arena, &subset, "notReadyAddresses", waiting);
	if (value_count(&ports) > 0)
		value_set(p->arena, &subset, "ports", ports);
	return subset;
}

struct value endpoint_subsets(struct arena *a, const struct endpoint_address *items, size_t count)
{
	struct ports p = distinct_ports(a, items, count);
	struct value subsets = value_list();

	for (size_t i = 0; i < p.count; i++) {
		bool first = true;

		for (size_t j = 0; j < i; j++)
			first = first && memcmp(p.items[j].has, p.items[i].has, count) != 0;
		if (first)
			value_append(a, &subsets, make_subset(&p, p.items[i].has, items));
	}
	return subsets;
}
