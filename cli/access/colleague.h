/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a user a namespace, a role in it, and a token for the dashboard. */
#ifndef CLI_ACCESS_COLLEAGUE_H
#define CLI_ACCESS_COLLEAGUE_H

#include "cli/access/account.h"
#include "cli/grammar/call.h"

struct colleague {
	const char *user, *ns;
	const char *role; /* NULL: the one that the user has there, or `edit`. Set by the call. */
	int64_t ttl_s;
	/* Results. */
	const char *selector; /* Of labels, for the account and all bindings of the user. */
	struct account_token token;
};
/*
 * Blocks. Asks as confirm.h does before a role with which the user could become root on a node.
 * A repeated call completes one that was interrupted.
 */
struct err *colleague_admit(const struct call *call, const struct request_target *api,
			    struct colleague *c) MUST_CHECK;

#endif
