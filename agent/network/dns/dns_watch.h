/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of the cluster DNS on a node: the last valid ones of their ConfigMap. */
#ifndef AGENT_NETWORK_DNS_DNS_WATCH_H
#define AGENT_NETWORK_DNS_DNS_WATCH_H

#include "api/client/events.h"
#include "api/machinery/tripod/dns_settings.h"

struct dns_watch;
/* Everything is borrowed until dns_watch_free. */
struct dns_watch_config {
	struct client *client;
	struct events *events;         /* NULL = none. */
	const char *dir;               /* They are saved there, for a start without a master. */
	const char *domain, *address;  /* Of the cluster DNS. */
	void (*on_change)(void *data); /* Not called inside other functions. */
	void *data;
};
struct dns_watch *dns_watch_new(const struct dns_watch_config *config);
void dns_watch_free(struct dns_watch *w);
/* The ConfigMap in JSON; empty = none. Valid until the next change. */
struct bytes dns_watch_settings(const struct dns_watch *w);

#endif
