/* SPDX-License-Identifier: Apache-2.0 */
/* The users whom the cluster's bindings name. */
#ifndef CLI_ACCESS_USERS_H
#define CLI_ACCESS_USERS_H

#include "daemon/client/request.h"

/* For a user without a listed credential. NOT_FOUND: no binding names the user either. Blocks. */
struct err *users_require(struct arena *a, const struct request_target *api,
			  const char *user) MUST_CHECK;
/* The names of all groups that have a role, except those of components. */
struct err *users_list_groups(struct arena *a, const struct request_target *api,
			      struct value *ret) MUST_CHECK;

#endif
