/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves DNS over UDP and TCP, and forwards queries for names outside the cluster.
 *
 * The cluster's DNS address is on lo of every node (routes_base), so each pod queries its own node.
 * This needs no other node, and continues with the last known data while the
 * masters are unreachable.
 */
#ifndef AGENT_NETWORK_DNS_DNS_SERVER_H
#define AGENT_NETWORK_DNS_DNS_SERVER_H

#include "agent/network/dns/dns.h"
#include "agent/network/dns/dns_saved.h"
#include "agent/network/dns/dns_watch.h"
#include "net/loop/loop.h"

struct dns_server;
struct dns_server_config {
	struct loop *loop;
	const struct dns_saved *names;    /* Borrowed until closed. */
	const struct dns_watch *settings; /* Borrowed until dns_server_close. */
	const char *address;              /* No interface needs to have it yet. */
	const char *endpoint;             /* Where to listen instead of `address`, or NULL. */
	uint16_t port;
	const char *domain;
	const char *resolv_conf; /* Reloaded after a change. */
	/* True if the client is a pod, a node or a local process. Others are refused: for
	 * those that can route to it, the node would otherwise be an open resolver (RFC 5358) and expose names of
	 * services. */
	bool (*is_allowed)(void *data, const struct ip *client);
	void *data;
};
struct err *dns_server_open(const struct dns_server_config *config,
			    struct dns_server **ret) MUST_CHECK;
void dns_server_close(struct dns_server *s, void (*closed)(void *data), void *data);

#endif
