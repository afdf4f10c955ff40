/* SPDX-License-Identifier: Apache-2.0 */
/* Single roles and bindings, as the index of rbac.h has them. Pure. (rbac_index.c) */
#ifndef API_SERVER_AUTH_RBAC_OBJECT_H
#define API_SERVER_AUTH_RBAC_OBJECT_H

#include "api/server/auth/rbac.h"

/* A role, or a binding with its roleRef. Immutable. */
struct rbac_object {
	uint32_t refs;
	bool is_role;
	struct arena arena;
	const char *key; /* Storage key. */
	const char *ns;  /* "" = cluster-wide. */
	const char *name;
	struct rbac_rules rules;
	const char *role_kind, *role_name;
	struct {
		const char *kind, *name, *ns;
	} * subjects;
	size_t subject_count;
};
/* Returns a reference; NULL: it is no role or binding. */
struct rbac_object *rbac_object_parse(struct bytes key, struct bytes stored);
void rbac_object_unref(struct rbac_object *o); /* Accepts NULL. */

bool rbac_binding_has_user(const struct rbac_object *binding, const struct user *u);
/* Visits the user's cluster-wide bindings and those in `ns`, each once for every subject that matches. */
void rbac_visit_bindings(const struct rbac_snapshot *s, const struct user *u, const char *ns,
			 void (*visit)(void *data, const struct rbac_object *binding), void *data);

#endif
