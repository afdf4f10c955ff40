/* SPDX-License-Identifier: Apache-2.0 */
/* Writes haproxy.cfg: fixed directives and a backend section for each pool. Pure. */
#ifndef AGENT_NETWORK_INGRESS_CONFIG_H
#define AGENT_NETWORK_INGRESS_CONFIG_H

#include "agent/network/ingress/slots.h"

struct ingress_settings {
	uint16_t http_port, https_port; /* 0 = none. */
	bool v6;                        /* Also on the IPv6 addresses of the node. */
	/* Networks of trusted proxies, whose X-Forwarded-* headers are accepted. */
	const char *const *proxies;
	size_t proxy_count;
	bool proxy_protocol;    /* Connections from these networks begin with a PROXY header. */
	const char *access_log; /* Socket or address of a syslog server; NULL = none. */
	const char *dns;        /* Address of the cluster DNS; NULL or "" = the node's resolvers. */
	/* Headers that Ingresses may add to responses. */
	const char *const *headers;
	size_t header_count;
	const char *logins;         /* Abstract socket for names and passwords (logins.h). */
	const char *socket;         /* Path of the command socket. */
	unsigned user_id, group_id; /* User and group of the HAProxy process. */
};

void ingress_config_write(const struct ingress_settings *settings,
			  const struct ingress_routes *routes, const struct ingress_slots *slots,
			  struct buf *out);

#endif
