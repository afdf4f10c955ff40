/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Since when RBAC has given a user a right without a break. Pure.
 *
 * A binding and its role grant the right during the revisions at which both had a suitable version.
 * A version that is unknown only moves the answer towards the present.
 */
#ifndef API_SERVER_AUTH_GRANTS_H
#define API_SERVER_AUTH_GRANTS_H

#include "api/server/auth/rbac_object.h"
#include "base/map.h"

#define GRANT_NEVER INT64_MAX

/* The versions of roles and of one user's bindings that were replaced or deleted. Zeroed = none. */
struct former_grants {
	struct arena arena;
	struct grant_version *bindings;
	struct map roles; /* Storage key -> struct grant_version */
	size_t count, bytes;
};
/* Keeps a value that a key has had from its mod_revision until before `until`, if it matters to the user. */
void former_grants_add(struct former_grants *f, const struct user *u, const struct store_kv *kv,
		       int64_t until);
void former_grants_deinit(struct former_grants *f);

struct grant_question {
	const struct user *user;
	const struct attributes *at;
	const struct rbac_snapshot *present;
	const struct former_grants *former; /* May be NULL. */
	/* The mod_revision of a present role or binding; GRANT_NEVER: it is gone. */
	int64_t (*read_revision)(void *data, const char *key);
	void *data;
	int64_t namespace_since; /* RoleBindings count from this revision on. */
};
/* GRANT_NEVER: RBAC does not give the right now. */
int64_t grants_find_start(const struct grant_question *q);

#endif
