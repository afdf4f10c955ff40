/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of the masters, which no Service may take over. Pure; one thread. */
#ifndef AGENT_NETWORK_MASTER_ADDRESSES_H
#define AGENT_NETWORK_MASTER_ADDRESSES_H

#include "edge/services/services.h"
#include "net/conn/conn.h"

#define MASTERS_SLICE "kubernetes"

struct master_addresses {
	struct cidr *configured;
	size_t configured_count;
	struct ip virtual_ips[2]; /* len 0 = none. */
};
/* Takes addresses like "10.0.0.1:6443"; host names are skipped. */
void master_addresses_init(struct master_addresses *m, const struct address *configured,
			   size_t count);
void master_addresses_deinit(struct master_addresses *m);
/* "" = none. Returns true if they have changed. */
bool master_addresses_set_virtual(struct master_addresses *m, const char *ip, const char *other);
/* Lists these and the endpoints of the Service `kubernetes`. Returns their number; `out` NULL only counts. */
size_t master_addresses_list(const struct master_addresses *m, const struct services *services,
			     struct cidr *out);

#endif
