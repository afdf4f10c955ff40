/* SPDX-License-Identifier: Apache-2.0 */
/* Writes haproxy.cfg: fixed directives and a backend section for each pool. Pure. */
#ifndef AGENT_NETWORK_INGRESS_CONFIG_H
#define AGENT_NETWORK_INGRESS_CONFIG_H

#include "agent/network/ingress/live/slots.h"
#include "daemon/config/config_agent.h"

struct ingress_settings {
	const struct config_agent *keys;
	bool v6;                    /* Also on the IPv6 addresses of the node. */
	const char *logins;         /* Abstract socket for names and passwords (logins.h). */
	const char *socket;         /* Path of the command socket. */
	unsigned user_id, group_id; /* User and group of the HAProxy process. */
};

/* For a listener of HTTPS. HAProxy takes the first of these protocols that a client offers. */
static inline const char *ingress_config_alpn(const struct ingress_settings *s)
{
	return s->keys->ingress_prefer_http1 ? "http/1.1,h2" : "h2,http/1.1";
}

/* With zeroed slots, the text is all that commands cannot change. */
void ingress_config_write(const struct ingress_settings *settings,
			  const struct ingress_routes *routes, const struct ingress_slots *slots,
			  struct buf *out);

#endif
