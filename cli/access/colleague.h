/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a user a role, in a namespace or as an administrator. All calls block. */
#ifndef CLI_ACCESS_COLLEAGUE_H
#define CLI_ACCESS_COLLEAGUE_H

#include "cli/access/account.h"
#include "cli/grammar/call.h"

#define COLLEAGUE_ADMINISTRATOR "cluster-admin"

struct colleague {
	const char *user, *ns;
	const char *role; /* NULL: the one that the user has there, or `edit`. Set by the call. */
	int64_t ttl_s;
	/* Results. */
	const char *selector; /* Of labels, for the account and all bindings of the user. */
	struct account_token token;
};
/*
 * Asks as confirm.h does before a role with which the user could become root on a node.
 * A repeated call completes one that was interrupted.
 */
struct err *colleague_admit(const struct call *call, const struct request_target *api,
			    struct colleague *c) MUST_CHECK;
struct err *colleague_make_administrator(struct arena *a, const struct request_target *api,
					 const char *user) MUST_CHECK;

#endif
