/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's half of the cluster DNS: binds the sockets, and keeps the DNS server (edge/dns) supplied
 * with names, settings, clients and upstream servers. It reads no query and no answer.
 */
#ifndef AGENT_NETWORK_DNS_DNS_FEED_H
#define AGENT_NETWORK_DNS_DNS_FEED_H

#include "agent/edge/process.h"
#include "agent/network/dns/dns_watch.h"
#include "agent/network/node_rows.h"
#include "edge/services/services.h"

struct dns_feed;
/* Everything is borrowed until closed. */
struct dns_feed_config {
	struct loop *loop;
	struct edge_process *edge;
	const struct standby *standby;
	struct setup *setup;
	struct client *client;
	struct events *events; /* NULL = none. */
	const struct services *services;
	const struct node_rows *nodes;
	const char *dir;
	const char *domain;
	const char *address;           /* No interface needs to have it yet. */
	const char *endpoint;          /* Where to listen instead of `address`, or NULL. */
	const char *node_addresses[2]; /* They may ask before any Node is known. NULL = none. */
	uint16_t port;
	const char *resolv_conf;
};
struct dns_feed *dns_feed_open(const struct dns_feed_config *config);
/* After config.services has taken this event of the watch of Services, or of EndpointSlices. */
void dns_feed_note(struct dns_feed *f, const struct client_event *event, bool is_slice);
/* After the row of this name in config.nodes was changed or removed. */
void dns_feed_note_node(struct dns_feed *f, const char *name);
/* Before node_rows_sweep. */
void dns_feed_sweep_nodes(struct dns_feed *f);
/* Who may ask: nodes with their ranges, and pods of this node. Both copy their arguments. */
void dns_feed_set_nodes(struct dns_feed *f, const struct cidr *ranges, size_t count);
/* count 0: the pod was removed. */
void dns_feed_set_pod(struct dns_feed *f, const char *uid, const char *ns, const struct ip *ips,
		      size_t count);
/* How long answers of upstream servers are kept at most; 0, as at first: not at all. */
void dns_feed_set_cache(struct dns_feed *f, uint32_t ttl_max_s);
void dns_feed_set_node_names(struct dns_feed *f, bool are_served);
/* Call it periodically: binds sockets that are missing, and follows resolv.conf. */
void dns_feed_check(struct dns_feed *f);
/* After edge_process_close, in the same turn. */
void dns_feed_close(struct dns_feed *f, void (*closed)(void *data), void *data);

#endif
