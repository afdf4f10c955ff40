/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Own entries, rewrites and upstream servers of the cluster DNS (docs/reference/network.md). The API server checks
 * them with the parser that nodes use. Pure.
 *
 * Names are in lower case and have no final dot. The lookups accept NULL for no settings.
 */
#ifndef API_MACHINERY_TRIPOD_DNS_SETTINGS_H
#define API_MACHINERY_TRIPOD_DNS_SETTINGS_H

#include "api/machinery/tripod/settings_map.h"
#include "base/ip.h"

#define DNS_CONFIG_MAP  "tripod-dns"
#define DNS_SERVERS_MAX 3 /* As in resolv.conf. */

/* Without padding, and unused items are zero: it can be compared as bytes. */
struct dns_servers {
	uint16_t ports[DNS_SERVERS_MAX];
	struct ip ips[DNS_SERVERS_MAX];
	uint8_t count;
};

/* A pair of name and address, in two lists that have the order of the text. */
struct dns_host {
	const char *name;
	struct ip address;
	struct dns_host *same_name, *same_address;
};

struct dns_settings;
/* `domain` and `own` are those of the cluster DNS. The result does not refer to the arguments. */
struct err *dns_settings_read(const struct value *config_map, const char *domain,
			      const struct ip *own, struct dns_settings **ret) MUST_CHECK;
void dns_settings_free(struct dns_settings *s);

/* These return NULL if nothing matches. A name itself comes before wildcards, and longer before shorter ones. */
const struct dns_host *dns_settings_find_name(const struct dns_settings *s, const char *name);
const struct dns_host *dns_settings_find_address(const struct dns_settings *s,
						 const struct ip *address);
const struct dns_servers *dns_settings_find_servers(const struct dns_settings *s, const char *name);
/* The name to resolve instead, in the arena. With a wildcard, it may be no valid name. */
const char *dns_settings_rewrite(const struct dns_settings *s, struct arena *a, const char *name);

#endif
