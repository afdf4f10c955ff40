/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a pod of a namespace could connect to, by TCP. HAProxy asks this before it connects to an address that a
 * namespace has chosen, since the kernel sees only the proxy. Pure; one thread.
 *
 * A user who may write routes can usually also start a pod with any labels. So a connection is allowed if the
 * policies would allow it for a pod with some set of labels. A namespace always reaches its own pods.
 */
#ifndef AGENT_NETWORK_POLICY_POLICY_ACCESS_H
#define AGENT_NETWORK_POLICY_POLICY_ACCESS_H

#include "agent/network/policy/policy_rows.h"

struct policy_access;
/* Both arguments must stay unchanged until it is freed. The nodes must be known.
 * It reads only what a question needs, which for an endpoint in its own namespace is that pod. */
struct policy_access *policy_access_new(const struct policy_rows *rows,
					const struct services *services);
void policy_access_free(struct policy_access *x); /* Accepts NULL. */

/* Whether the namespace of a Service reaches this endpoint of it. */
bool policy_access_has_endpoint(struct policy_access *x, const struct service *service,
				const struct ip *address, uint16_t port);

/*
 * Appends a map in which the longest key that begins "NAMESPACE|FAMILY BITS" has the answer for an address:
 *
 *   shop|400001010     80-80,443-443    the ports that shop reaches in 10.0.0.0/8
 *   shop|4000010100    -                none in 10.0.0.0/9
 *   shop|              *                otherwise the entries for any namespace decide
 *   *|                 1-65535
 *
 * A cluster IP has the ports at which all endpoints may be reached. A namespace without entries
 * reaches nothing. namespaces: sorted, each once.
 */
void policy_access_write_map(struct policy_access *x, const char *const *namespaces, size_t count,
			     struct buf *out);

#endif
