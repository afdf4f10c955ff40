/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: applies the agent's messages. A whole list of rows is built beside the present one, so that
 * no query is answered from half a list. An error means that the two processes disagree.
 */
#include "edge/dns/dns_tables.h"

#include <stdio.h>

#include "edge/services/dns_text.h"
#include "api/machinery/codec/json.h"
#include "base/array.h"

static struct services *make_services(void)
{
	struct services *services = NEW(struct services);

	services_init(services, "");
	return services;
}

static void free_services(struct services *services)
{
	if (services != NULL)
		services_deinit(services);
	free(services);
}

void dns_tables_init(struct dns_tables *t)
{
	*t = (struct dns_tables){ .services = make_services() };
	t->config.services = t->services;
	t->config.nodes = &t->node_names;
}

void dns_tables_deinit(struct dns_tables *t)
{
	free_services(t->services);
	free_services(t->next);
	dns_settings_free(t->settings);
	dns_nodes_deinit(&t->node_names);
	free(t->nodes.items);
	map_deinit(&t->pods);
	arena_deinit(&t->arena);
	free(t->domain);
}

static struct err *change_row(struct services *services, const struct edge_message *m)
{
	struct list *link;

	if (m->type == EDGE_DNS_NO_SERVICE)
		services_remove(services, m->text);
	else if (m->type == EDGE_DNS_NO_SLICE)
		services_remove_slice(services, m->text);
	else
		TRY(dns_text_read(m->text, services));
	/* Here no proxy follows the changes, and frees the rows that are left empty. */
	while ((link = list_pop_front(&services->changed)) != NULL) {
		list_init(link);
		services_release(services, container_of(link, struct service, changed));
	}
	return NULL;
}

static struct err *end_list(struct dns_tables *t)
{
	if (t->next == NULL)
		return err_new(ERR_PROTOCOL, "a list of names ends that has not begun");
	free_services(t->services);
	t->services = t->next;
	t->next = NULL;
	t->services->known = true;
	t->config.services = t->services;
	return NULL;
}

static struct err *set_settings(struct dns_tables *t, struct bytes text)
{
	struct dns_settings *settings = NULL;
	struct value config_map;
	scoped_arena a = { 0 };

	if (t->domain == NULL)
		return err_new(ERR_PROTOCOL, "settings have come before the zone");
	if (text.len > 0) {
		TRY(json_parse(&a, text, &config_map));
		TRY(dns_settings_read(&config_map, t->domain, &t->config.server, &settings));
	}
	dns_settings_free(t->settings);
	t->settings = settings;
	t->config.settings = settings;
	return NULL;
}

static void set_clients(struct dns_clients *clients, const struct edge_message *m)
{
	clients->count = m->clients.count;
	ARRAY_RESIZE(clients->items, clients->count + 1);
	for (size_t i = 0; i < clients->count; i++)
		clients->items[i] = m->clients.items[i];
}

static void name_client(struct dns_client *c, const char *group, const struct ip *ip)
{
	char text[IP_TEXT_MAX];

	snprintf(c->name, sizeof(c->name), "%.63s/%s", group, ip_text(ip, text));
	c->group_len = strcspn(c->name, "/") + 1;
}

static void set_pods(struct dns_tables *t, const struct edge_message *m)
{
	map_deinit(&t->pods);
	arena_reset(&t->arena);
	for (size_t i = 0; i < m->clients.count; i++) {
		const struct ip *ip = arena_dup(&t->arena, &m->clients.items[i].ip, sizeof(*ip));
		struct dns_client *c = ARENA_NEW(&t->arena, struct dns_client);

		c->is_allowed = true;
		name_client(c, m->clients.namespaces[i], ip);
		map_set(&t->pods, ip_bytes(ip), c);
	}
}

struct err *dns_tables_apply(struct dns_tables *t, const struct edge_message *m)
{
	switch (m->type) {
	case EDGE_DNS_ZONE:
		free(t->domain);
		t->domain = mem_strdup(m->zone.domain);
		t->config.domain = t->domain;
		t->config.server = m->zone.address;
		return NULL;
	case EDGE_DNS_BEGIN:
		free_services(t->next);
		t->next = make_services();
		return NULL;
	case EDGE_DNS_END:
		return end_list(t);
	case EDGE_DNS_ROW:
	case EDGE_DNS_NO_SERVICE:
	case EDGE_DNS_NO_SLICE:
		return change_row(t->next != NULL ? t->next : t->services, m);
	case EDGE_DNS_SETTINGS:
		return set_settings(t, m->text);
	case EDGE_DNS_NODES:
		set_clients(&t->nodes, m);
		return NULL;
	case EDGE_DNS_NODE_NAME:
		dns_nodes_set(&t->node_names, m->node.name, m->node.addresses);
		return NULL;
	case EDGE_DNS_PODS:
		set_pods(t, m);
		return NULL;
	default:
		return err_new(ERR_PROTOCOL, "the agent sent an unexpected message");
	}
}

static bool has_client(const struct dns_clients *clients, const struct ip *ip)
{
	for (size_t i = 0; i < clients->count; i++) {
		if (cidr_has(&clients->items[i], ip))
			return true;
	}
	return false;
}

bool dns_tables_allow(const struct dns_tables *t, const struct ip *client)
{
	return ip_is_loopback(client) || has_client(&t->nodes, client) ||
	       map_get(&t->pods, ip_bytes(client)) != NULL || ip_eq(&t->config.server, client);
}

void dns_tables_identify(const struct dns_tables *t, const struct ip *ip, struct dns_client *ret)
{
	const struct dns_client *pod = map_get(&t->pods, ip_bytes(ip));

	if (pod != NULL) {
		*ret = *pod;
		return;
	}
	ret->is_allowed = dns_tables_allow(t, ip);
	name_client(ret, ret->is_allowed ? "(nodes)" : "(refused)", ip);
}
