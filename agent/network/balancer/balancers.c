/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: services -> balancer_addresses -> announce -> events of the Services.
 *
 * A node without working rules would drop the packets that it attracts. Therefore it offers itself
 * only while the last nftables transaction has succeeded, which is checked every second.
 */

#include "agent/network/balancer/balancers.h"

#include "agent/network/balancer/announce.h"
#include "agent/network/balancer/balancer_addresses.h"
#include "agent/network/uplink.h"
#include "api/client/events.h"
#include "base/closing.h"
#include "base/log.h"
#include "edge/link/messages.h"

#define LOG_COMPONENT "network"
#define CHECK_MS      1000

struct balancers {
	struct balancers_config config;
	struct announce *announce;
	struct standby *standby;
	struct events *events;
	struct loop_timer timer;
	struct loop_later later;
	struct balancer_node node;
	bool node_known, excluded;
	struct closing closing;
};

static void report_addresses(const struct balancers *b, struct arena *a,
			     const struct election_address *list, size_t count)
{
	struct ip *served = arena_alloc(a, (count + 1) * sizeof(*served));
	size_t n = 0;

	for (size_t i = 0; i < count; i++)
		if (list[i].rank != ELECTION_NOT)
			served[n++] = list[i].ip;
	if (b->config.on_addresses != NULL)
		b->config.on_addresses(b->config.data, served, n);
}

static struct link_neighbours find_neighbours(const struct balancers *b)
{
	const struct balancers_config *c = &b->config;
	struct link_neighbours n = { uplink_find_router(c->device, ip_is_v6(&c->node)) };

	MAP_FOR(const struct node_row, row, &c->nodes->rows) {
		struct ip ip = { 0 };

		if (ip_parse(BYTES_STR(row->addresses[ip_is_v6(&c->node)]), &ip) &&
		    cidr_has(&c->link, &ip))
			balancer_offer_neighbour(&n, &c->node, ip);
	}
	return n;
}

static void update_addresses(struct balancers *b)
{
	struct link_neighbours neighbours = { 0 };
	struct election_address *list;
	scoped_arena a = { 0 };
	size_t count;

	b->node.excluded = b->excluded || !rules_healthy(b->config.rules);
	count = balancer_addresses(b->config.services, &b->node, &a, &list);
	if (count > 0)
		neighbours = find_neighbours(b);
	if (count == 0 || rules_were_tried(b->config.rules) || !standby_is_serving(b->standby))
		announce_set(b->announce, list, count, &neighbours);
	/* Before the first transaction the rules of the previous run work, and routers keep their routes. */
	if (count == 0 || rules_synced_ms(b->config.rules) != 0)
		report_addresses(b, &a, list, count);
	if (count > 0)
		loop_timer_start(&b->timer, CHECK_MS);
}

static void on_update_later(struct loop_later *later)
{
	update_addresses(container_of(later, struct balancers, later));
}

static void on_timer(struct loop_timer *timer)
{
	update_addresses(container_of(timer, struct balancers, timer));
}

void balancers_update(struct balancers *b)
{
	if (b->node_known && b->config.services->known && !b->closing.has_begun)
		loop_later(b->config.loop, &b->later, on_update_later);
}

void balancers_set_node(struct balancers *b, bool excluded, const struct cidr *reserved,
			size_t count)
{
	b->node.reserved = reserved;
	b->node.reserved_count = count;
	b->excluded = excluded;
	b->node_known = true;
	balancers_update(b);
}

void balancers_set_connected(struct balancers *b, bool has_master)
{
	b->node.lacks_master = !has_master;
	balancers_update(b);
}

static bool has_ingress_ip(const struct service *row, const struct ip *ip)
{
	for (size_t i = 0; row->present && row->spec->announced && i < row->spec->ingress_ip_count;
	     i++)
		if (ip_cmp(&row->spec->ingress_ips[i], ip) == 0)
			return true;
	return false;
}

static void emit_assigned(const struct balancers *b, const struct service *row)
{
	scoped_free char *ns = mem_strndup(row->key, row->ns_len);
	scoped_free char *message = mem_printf("announcing from node \"%s\"", b->config.keys->name);
	struct event_about about = { .api_version = "v1",
				     .kind = "Service",
				     .ns = ns,
				     .name = row->name,
				     .uid = row->spec->uid };

	events_emit(b->events, &about, EVENT_NORMAL, "nodeAssigned", message);
}

/* The events show which node has the address. */
static void on_taken(void *data, const struct ip *ip)
{
	const struct balancers *b = data;
	char text[IP_TEXT_MAX];

	log_info("announcing the address of a load balancer",
		 LOG_STR("address", ip_text(ip, text)));
	MAP_FOR(const struct service, p, &b->config.services->services)
		if (b->events != NULL && has_ingress_ip(p, ip))
			emit_assigned(b, p);
}

struct balancers *balancers_new(const struct balancers_config *config)
{
	struct balancers *b = NEW(struct balancers);
	struct announce_config announce = { .loop = config->loop,
					    .setup = config->setup,
					    .dir = config->dir,
					    .device = config->device,
					    .node = config->node,
					    .on_taken = on_taken,
					    .data = b };

	b->config = *config;
	b->standby = standby_new(config->loop, config->keys, config->dir, EDGE_ANNOUNCE);
	announce.standby = b->standby;
	b->announce = announce_new(&announce);
	loop_timer_init(&b->timer, config->loop, on_timer);
	if (config->clock != NULL)
		b->events = events_open(config->client, config->clock, "tripod-load-balancer",
					config->keys->name);
	return b;
}

static void on_announce_closed(void *data)
{
	struct balancers *b = data;
	const struct closing closing = b->closing;

	free(b);
	closing_end(closing);
}

void balancers_close(struct balancers *b, void (*closed)(void *data), void *data)
{
	closing_begin(&b->closing, closed, data);
	loop_timer_stop(&b->timer);
	loop_later_cancel(b->config.loop, &b->later);
	events_close(b->events);
	announce_close(b->announce, on_announce_closed, b);
	standby_free(b->standby);
}
