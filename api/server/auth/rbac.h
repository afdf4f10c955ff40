/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RBAC: rules, and snapshots for lookups (Kubernetes: plugin/pkg/auth/authorizer/rbac,
 * registry/rbac/validation).
 *
 *   store objects --rbac_index_put--> rbac_index (one owner, mutable)
 *                 --rbac_index_snapshot--> rbac_snapshot (immutable, shared)
 *
 * Roles and bindings are parsed once and shared by reference between snapshots; a new snapshot only
 * indexes pointers. A lookup uses the name of the user and each group, so its cost does not grow
 * with bindings of others. Pure; a snapshot may be read on any thread that has a reference.
 */
#ifndef API_SERVER_AUTH_RBAC_H
#define API_SERVER_AUTH_RBAC_H

#include "api/server/request.h"

#define RBAC_GROUP "rbac.authorization.k8s.io"

struct rbac_texts {
	const char *const *items;
	size_t count;
};
struct rbac_rule {
	struct rbac_texts verbs, groups, resources, names, urls;
};
struct rbac_rules {
	struct rbac_rule *items;
	size_t count;
};

/* ---- rules (rbac_rule.c); strings and lists are in the arena ---- */

/* Reads a list of strings; anything else is empty, like Go's nil slice. */
struct rbac_texts rbac_texts_read(struct arena *a, const struct value *list);
struct value rbac_texts_value(struct arena *a, struct rbac_texts texts);
struct rbac_rules rbac_rules_read(struct arena *a, const struct value *rules);
bool rbac_rule_allows(const struct rbac_rule *rule, const struct attributes *at);
bool rbac_rules_allow(const struct rbac_rules *rules, const struct attributes *at);
/* Number of single permissions (verb, group, resource and name; verb and path) in the rules. It is
 * a product, so even a small role can contain very many. SIZE_MAX: too many to count. */
size_t rbac_rules_count(const struct rbac_rules *rules);
/* Returns the single permissions of `wanted` that no rule of `held` covers, with verbs on the same
 * resource combined. Empty: all are covered. Lists at most LIMIT_FIELD_ERRORS. After
 * LIMIT_ROLE_COMPARISONS the rest counts as missing, and *ret_gave_up is set; it may be NULL. */
struct rbac_rules rbac_rules_missing(struct arena *a, const struct rbac_rules *held,
				     const struct rbac_rules *wanted, bool *ret_gave_up);
/* Appends {APIGroups:["apps"], Resources:["deployments"], Verbs:["get" "list"]} */
void rbac_rule_text(const struct rbac_rule *rule, struct buf *out);
/* Append ["a" "b"], as Go prints a list of strings with %q, and a single quoted string. */
void rbac_texts_text(struct rbac_texts texts, struct buf *out);
void rbac_quoted(struct bytes text, struct buf *out);
void rbac_rules_append(struct arena *a, struct rbac_rules *rules, const struct rbac_rule *rule);

/* ---- the index and its snapshots (rbac_index.c) ---- */

struct rbac_index;
struct rbac_snapshot;
struct rbac_object; /* A role or binding in the index. */

struct rbac_index *rbac_index_new(void);
void rbac_index_free(struct rbac_index *x);
/* Adds a Role, ClusterRole, RoleBinding or ClusterRoleBinding under its storage key; ignores other
 * kinds. */
void rbac_index_put(struct rbac_index *x, struct bytes key, struct bytes stored);
void rbac_index_remove(struct rbac_index *x, struct bytes key);
size_t rbac_index_count(const struct rbac_index *x);
bool rbac_index_has(const struct rbac_index *x, struct bytes key);
/* Removes all objects whose keys have the prefix. */
void rbac_index_clear(struct rbac_index *x, struct bytes prefix);
/* Returns a reference. */
struct rbac_snapshot *rbac_index_snapshot(const struct rbac_index *x);
struct rbac_snapshot *rbac_snapshot_ref(struct rbac_snapshot *s);
void rbac_snapshot_unref(struct rbac_snapshot *s); /* NULL is allowed. */

/* The binding that grants a rule; described only on demand. */
struct rbac_source {
	const struct rbac_object *binding;
	const struct user *user;
};
/*
 * Calls visit for each rule that applies to the user: first cluster-wide ones, then those of the
 * namespace ("" = none). visit returns false to stop. Bindings whose role is missing are appended
 * to `errors` with Kubernetes' message, each text once; `errors` may be NULL. A role that
 * several bindings grant is visited once.
 */
typedef bool rbac_visitor(void *data, const struct rbac_source *source,
			  const struct rbac_rule *rule);
void rbac_visit(const struct rbac_snapshot *s, const struct user *u, const char *ns,
		rbac_visitor *visit, void *data, struct buf *errors);
/* `ClusterRoleBinding "cluster-admin" of ClusterRole "cluster-admin" to Group "system:masters"` */
void rbac_source_text(const struct rbac_source *source, struct buf *out);
/* ALLOW or NO_OPINION, with Kubernetes' reason ("" = none) in the arena. Without a reason
 * (ret_reason NULL) it is faster. */
enum decision rbac_decide(const struct rbac_snapshot *s, const struct user *u,
			  const struct attributes *at, struct arena *a, const char **ret_reason);
/* Rules of a role, by its kind, namespace and name; NULL: no such role. Borrowed from the snapshot.
 */
const struct rbac_rules *rbac_role_rules(const struct rbac_snapshot *s, const char *kind,
					 const char *ns, const char *name);

/* ---- escalation (rbac_escalation.c) ---- */

/*
 * Prevents privilege escalation on create and update of the four RBAC kinds: a user may only grant
 * permissions that he holds, unless he is in system:masters or has the verb "escalate" (roles) or
 * "bind" (bindings). r->object must be complete, and r->old for an update. FORBIDDEN with the
 * missing rules; NOT_FOUND when a binding's role does not exist. NULL for other kinds.
 */
struct err *rbac_check_escalation(struct api_request *r) MUST_CHECK;
/* Has the user every permission of the role in the request's namespace? False for an empty role. */
bool rbac_holds_cluster_role(struct api_request *r, const char *name);

#endif
