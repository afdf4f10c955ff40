/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a namespace from reaching through HAProxy what its pods could not (policy_access.h): by the endpoints of
 * its Services, and by the servers that authenticate its requests. Pure.
 */
#ifndef AGENT_NETWORK_INGRESS_GUARDS_TARGETS_H
#define AGENT_NETWORK_INGRESS_GUARDS_TARGETS_H

#include "agent/network/ingress/gateway_rows.h"
#include "agent/network/ingress/routes.h"
#include "agent/network/policy/policy_access.h"

/* For routes that are otherwise complete. access: NULL if the cluster has no NetworkPolicy. */
void ingress_targets_add_map(struct arena *a, struct policy_access *access,
			     const struct ingress_row *const *rows, size_t count,
			     const struct gateway_rows *table, struct ingress_routes *routes);
/* Adds the endpoints that the backends of an Ingress do not get. */
void ingress_targets_problems(struct policy_access *access, const struct services *services,
			      const struct ingress_row *row, struct ingress_problems *problems);

#endif
