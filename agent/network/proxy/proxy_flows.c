/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: finds the UDP frontends affected by a change, from the changed elements.
 *
 * conntrack keeps a UDP flow on its endpoint while packets arrive, even after the endpoint was
 * removed or the first one was added. Such flows must be deleted.
 */
#include <stdio.h>

#include "agent/network/proxy/proxy_impl.h"

/* Parses "10.96.0.1 . udp . 53" or "udp . 30053", ignoring anything that follows. Returns the
 * length of the key, 0 if it is not UDP. */
static size_t udp_key(const char *key, struct ip *ret_address, uint16_t *ret_port)
{
	const char *udp = strstr(key, "udp . ");
	unsigned port;
	int used = 0;

	*ret_address = (struct ip){ 0 };
	if (udp == NULL ||
	    (udp != key && !ip_parse(BYTES(key, (size_t)(udp - key) - 3), ret_address)))
		return 0;
	if (sscanf(udp, "udp . %5u%n", &port, &used) != 1)
		return 0;
	*ret_port = (uint16_t)port;
	return (size_t)(udp - key) + (size_t)used;
}

static enum proxy_map map_of(const struct element *e)
{
	return (enum proxy_map)(e->id[1] - 'A');
}

static bool is_frontend(const struct element *e)
{
	switch (map_of(e)) {
	case MAP_SERVICE_IPS:
	case MAP_NODE_PORTS:
	case SET_REFUSED_IPS:
	case SET_REFUSED_PORTS:
		return true;
	default:
		return false;
	}
}

static void add_backends(const struct element_list *l, const char *key, size_t key_len,
			 struct arena *a, struct proxy_flows *f)
{
	f->backends = arena_alloc(a, (l->count + 1) * sizeof(*f->backends));
	for (size_t i = 0; i < l->count; i++) {
		const struct element *e = &l->items[i];
		struct proxy_backend *b = &f->backends[f->backend_count];
		const char *dot = strstr(e->value, " . ");

		if ((map_of(e) != MAP_ENDPOINTS && map_of(e) != MAP_NODE_PORT_ENDPOINTS) ||
		    strncmp(element_key(e), key, key_len) != 0 || element_key(e)[key_len] != ' ' ||
		    dot == NULL ||
		    !ip_parse(BYTES(e->value, (size_t)(dot - e->value)), &b->address))
			continue;
		b->port = (uint16_t)strtoul(dot + 3, NULL, 10);
		f->backend_count++;
	}
}

static void add_frontends(const struct element_list *l, const struct element_list *after,
			  struct arena *a, struct proxy_flow_list *out)
{
	for (size_t i = 0; i < l->count; i++) {
		struct proxy_flows f = { 0 };
		size_t len;
		bool known = false;

		if (!is_frontend(&l->items[i]))
			continue;
		len = udp_key(element_key(&l->items[i]), &f.address, &f.port);
		for (size_t j = 0; j < out->count; j++)
			known |= out->items[j].port == f.port &&
				 ip_cmp(&out->items[j].address, &f.address) == 0;
		if (len == 0 || known)
			continue;
		add_backends(after, element_key(&l->items[i]), len, a, &f);
		out->items[out->count++] = f;
	}
}

void proxy_flows_of(const struct element_list *before, const struct element_list *after,
		    struct arena *a, struct proxy_flow_list *flows)
{
	*flows = (struct proxy_flow_list){
		.items = arena_alloc(a, (before->count + after->count) * sizeof(*flows->items)),
	};
	add_frontends(before, after, a, flows);
	add_frontends(after, after, a, flows);
}
