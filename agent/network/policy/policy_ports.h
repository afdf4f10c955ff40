/* SPDX-License-Identifier: Apache-2.0 */
/* Sets of TCP ports, as rules of NetworkPolicies allow them. Pure. */
#ifndef AGENT_NETWORK_POLICY_POLICY_PORTS_H
#define AGENT_NETWORK_POLICY_POLICY_PORTS_H

#include "api/machinery/value.h"

/* Ports that need further ranges are left out. */
#define POLICY_PORT_RANGES 32

/* Zeroed: empty. */
struct policy_ports {
	size_t count;
	struct policy_port_range {
		uint16_t first, last;
	} ranges[POLICY_PORT_RANGES]; /* Sorted, with gaps between them. */
};

void policy_ports_add(struct policy_ports *p, uint16_t first, uint16_t last);
/* ports: those of a rule; none = all. named: the containers' ports of the destination, or NULL. */
void policy_ports_add_rule(struct policy_ports *p, const struct value *ports,
			   const struct value *named);
struct policy_ports policy_ports_all(void);
struct policy_ports policy_ports_intersect(const struct policy_ports *a,
					   const struct policy_ports *b);
bool policy_ports_has(const struct policy_ports *p, uint16_t port);
bool policy_ports_equal(const struct policy_ports *a, const struct policy_ports *b);
/* Appends "80-80,8000-8999", or "-" for none. */
void policy_ports_write(const struct policy_ports *p, struct buf *out);

#endif
