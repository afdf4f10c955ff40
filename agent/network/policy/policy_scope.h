/* SPDX-License-Identifier: Apache-2.0 */
/* Which pods a NetworkPolicy isolates. Pure. */
#ifndef AGENT_NETWORK_POLICY_POLICY_SCOPE_H
#define AGENT_NETWORK_POLICY_POLICY_SCOPE_H

#include "agent/network/policy/policy_rows.h"

enum policy_direction { POLICY_INGRESS, POLICY_EGRESS };

struct policy_scope {
	struct selector *selector; /* NULL: all pods of its namespace. */
	bool isolates[2];          /* By direction. */
	bool unreadable;           /* It isolates all pods of its namespace, and allows nothing. */
};
struct policy_scope policy_read_scope(struct arena *a, const struct policy_row *row);

/* An absent selector matches everything. False for an invalid one, which the API server does not admit. */
bool policy_read_selector(struct arena *a, const struct value *v, struct selector **ret);
size_t policy_count_requirements(const struct value *selector);

#endif
