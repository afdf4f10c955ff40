/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a user a role, in a namespace or as an administrator, and takes it away. All calls block. */
#ifndef CLI_ACCESS_COLLEAGUE_H
#define CLI_ACCESS_COLLEAGUE_H

#include "cli/access/account.h"
#include "cli/grammar/call.h"

#define COLLEAGUE_ADMINISTRATOR "cluster-admin"

struct colleague {
	const char *user, *ns;
	const char *role; /* NULL: the one that the user has there, or `edit`. Set by the check. */
	int64_t ttl_s;
	struct account_token token; /* The result, for the dashboard. */
};
/* Changes nothing. Must precede colleague_admit. */
struct err *colleague_check(struct arena *a, const struct request_target *api,
			    struct colleague *c) MUST_CHECK;
/*
 * Asks as confirm.h does before a role with which the user could become root on a node.
 * A repeated call completes one that was interrupted.
 */
struct err *colleague_admit(const struct call *call, const struct request_target *api,
			    struct colleague *c) MUST_CHECK;
struct err *colleague_make_administrator(struct arena *a, const struct request_target *api,
					 const char *user) MUST_CHECK;
/* As whom the user's token for the dashboard is authenticated. */
const char *colleague_account_user(struct arena *a, const char *user);
/* Deletes what those calls have created for the user, except namespaces. Returns a list of texts such as
 * "rolebindings/tripod-user-anna in web". */
struct err *colleague_dismiss(struct arena *a, const struct request_target *api, const char *user,
			      struct value *ret_deleted) MUST_CHECK;

#endif
