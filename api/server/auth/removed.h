/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The names that `tripod machines remove` has shut out (docs/repair/replace-machine.md). Their keys are no API objects,
 * so no role of RBAC can delete them. Any thread with RCU; nothing waits.
 */
#ifndef API_SERVER_AUTH_REMOVED_H
#define API_SERVER_AUTH_REMOVED_H

#include "store/store.h"

#define REMOVED_PREFIX       "/tripod/removed/"
#define REMOVED_NODES_PREFIX REMOVED_PREFIX "nodes/"
/* These keys stay when the name is accepted again. */
#define REVOKED_NODES_PREFIX "/tripod/revoked/nodes/"

struct user;

bool removed_has(struct store *s, const char *prefix, const char *name);
/* The node's certificates that were issued before this Unix time are revoked; 0: none is. */
int64_t removed_revocation_s(struct store *s, const char *node);
/* When a node's certificate for this user was issued. Pure. */
int64_t removed_issue_time_s(const struct user *u, int64_t not_before_s);
/* For the user of a certificate. UNAUTHORIZED: it is a node that is removed, or has been since it got the certificate. */
struct err *removed_check_node(struct store *s, const struct user *u,
			       int64_t not_before_s) MUST_CHECK;
/* The command that accepts these names again; either may be "". NULL: neither is refused. */
Tripod__Log__Command *removed_allow(struct store *s, struct arena *a, const char *member,
				    const char *node);

#endif
