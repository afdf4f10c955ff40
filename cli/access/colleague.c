/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the objects of `tripod user create`. An administrator has a ClusterRoleBinding, and others:
 *
 *   Namespace -> its Pod Security level -> ServiceAccount -> RoleBinding -> TokenRequest
 *
 * The level comes before the binding, since a privileged pod is root of its node. The account is not
 * in the team's namespace, where each member could issue tokens for it.
 */
#include "cli/access/colleague.h"

#include <ctype.h>
#include <inttypes.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "api/machinery/tripod/own_names.h"
#include "api/server/admission/colleagues.h"
#include "base/cause/cause.h"
#include "base/stable_hash.h"
#include "cli/grammar/confirm.h"
#include "daemon/client/terminal.h"

#define NAMESPACES     "/api/v1/namespaces"
#define TEAM_LABEL     "tripod.io/created-for"
#define DEFAULT_ROLE   "edit"
#define BINDING_PREFIX "tripod-user-"
#define READABLE_MAX   40 /* Of a user's name in the value of a label, beside the hash. */

/* Also the value of a label. Only names with a hash have a dot, so two users never share one. */
static const char *name_account(struct arena *a, const char *user)
{
	char readable[READABLE_MAX + 1] = "";
	size_t n = 0;

	if (format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(user)))
		return user;
	for (const char *c = user; *c != '\0' && n < READABLE_MAX; c++) {
		if (isascii(*c) && isalnum(*c))
			readable[n++] = (char)tolower(*c);
	}
	return arena_printf(a, "%s.%016" PRIx64, n > 0 ? readable : "user",
			    stable_hash(BYTES_STR(user)));
}

static struct value make_labeled(struct arena *a, const char *name, const char *key,
				 const char *text)
{
	const struct value labels = OBJECT_OF(a, { key, value_str(text) });

	return OBJECT_OF(
		a, { "metadata", OBJECT_OF(a, { "name", value_str(name) }, { "labels", labels }) });
}

/*
 * By a dry run, since the level of a namespace without a label has several sources. False also if
 * something else than Pod Security refuses the pod.
 */
static struct err *test_pod_security(const struct account *c, const char *ns, bool *ret_is_enforced)
{
	struct arena *a = c->a;
	const char *path = arena_printf(a, NAMESPACES "/%s/pods?dryRun=All", ns);
	const char *account = arena_printf(a, NAMESPACES "/%s/serviceaccounts/default", ns);
	struct wait w = { 30000, 100, "the default service account" };
	struct value containers = value_list(), pod, answer;
	struct err *e;

	do
		e = request_api(c->api, "GET", account, NULL, a, &answer);
	while (e != NULL && e->code == ERR_NOT_FOUND && wait_retry(&w, e));
	TRY(e);
	value_append(a, &containers,
		     OBJECT_OF(a, { "name", value_str("none") }, { "image", value_str("none") }));
	pod = OBJECT_OF(a,
			{ "metadata", OBJECT_OF(a, { "generateName", value_str("tripod-user-") }) },
			{ "spec", OBJECT_OF(a, { "hostPID", value_bool(true) },
					    { "containers", containers }) });
	e = request_api(c->api, "POST", path, &pod, a, &answer);
	if (e != NULL && e->code != ERR_FORBIDDEN && e->code != ERR_BAD_REQUEST)
		return err_wrap(e, "cannot test Pod Security in the namespace %s", ns);
	*ret_is_enforced = e != NULL && e->cause == CAUSE(PodSecurityViolated);
	err_free(e);
	return NULL;
}

/* The first pod or template that the level baseline would refuse, as "KIND/NAME (why)"; or NULL. */
static struct err *find_privileged(const struct account *c, const char *ns, const char **ret)
{
	*ret = NULL;
	for (size_t i = 0; i < colleague_workload_count; i++) {
		const struct colleague_workload *kind = &colleague_workloads[i];
		scoped_arena a = { 0 };
		struct value list;

		TRY(request_api(c->api, "GET",
				arena_printf(&a, "/api%s%s/v1/namespaces/%s/%s",
					     kind->group[0] != '\0' ? "s/" : "", kind->group, ns,
					     kind->resource),
				NULL, &a, &list));
		json_numbers(&list);
		VALUE_FOR(item, value_get(&list, "items")) {
			const char *reasons = colleague_find_privileges(&a, kind, item);

			if (reasons[0] == '\0')
				continue;
			*ret = arena_printf(c->a, "%s/%s (%s)", kind->resource,
					    metadata_name(&a, item), reasons);
			return NULL;
		}
	}
	return NULL;
}

/*
 * *ret_danger: why members of the namespace can become root on a node, or NULL. A label is added
 * only where none restricts, since it would weaken the cluster's default `restricted`, and only if
 * all workloads can still start. A member can enter a privileged pod under any level.
 */
static struct err *restrict_namespace(const struct account *c, const struct value *stored,
				      const char **ret_danger)
{
	const char *ns = metadata_name(c->a, stored), *workload;
	bool is_enforced = false;

	TRY(test_pod_security(c, ns, &is_enforced));
	TRY(find_privileged(c, ns, &workload));
	if (!is_enforced && workload == NULL &&
	    metadata_label(stored, COLLEAGUE_LEVEL_LABEL) == NULL) {
		struct value patch = make_labeled(c->a, ns, COLLEAGUE_LEVEL_LABEL, "baseline"),
			     answer;

		TRY(request_api(c->api, "PATCH", arena_printf(c->a, NAMESPACES "/%s", ns), &patch,
				c->a, &answer));
		progress("the namespace %s has got the Pod Security level baseline", ns);
		TRY(test_pod_security(c, ns, &is_enforced));
	}
	if (workload != NULL)
		*ret_danger = arena_printf(c->a, "it has %s", terminal_printable(c->a, workload));
	else
		*ret_danger = is_enforced ? NULL
					  : "Pod Security does not restrict it (see its "
					    "label " COLLEAGUE_LEVEL_LABEL ")";
	return NULL;
}

/* With the role view, nobody starts or enters a pod, so a namespace of others stays as it is. */
static struct err *prepare_namespace(const struct call *call, const struct account *c,
				     const struct colleague *who)
{
	const struct value object = make_labeled(c->a, who->ns, TEAM_LABEL, c->name);
	const bool only_reads = strcmp(who->role, "view") == 0;
	const char *danger;
	struct value stored;

	TRY(account_create_once(c, NAMESPACES, &object, &stored));
	if (value_path(&stored, "metadata.deletionTimestamp") != NULL)
		return err_new(ERR_PRECONDITION, "the namespace %s is being deleted", who->ns);
	if (only_reads && metadata_label(&stored, TEAM_LABEL) == NULL)
		return NULL;
	TRY(restrict_namespace(c, &stored, &danger));
	if (danger == NULL || only_reads)
		return NULL;
	return confirm_destruction(
		call,
		arena_printf(
			c->a,
			"with a role in the namespace %s, %s can become root on a node, because %s",
			who->ns, who->user, danger));
}

static struct err *prepare_account(const struct account *c)
{
	const struct value home = make_labeled(c->a, c->ns, COLLEAGUE_LEVEL_LABEL, "restricted");
	const struct value account = make_labeled(c->a, c->name, COLLEAGUE_LABEL, c->name);
	struct value stored;

	TRY(account_create_once(c, NAMESPACES, &home, &stored));
	return account_create_once(c, NAMESPACES "/" OWN_USERS_NAMESPACE "/serviceaccounts",
				   &account, &stored);
}

/* A renewal keeps the role. */
static struct err *find_role(const struct account *c, struct colleague *who)
{
	const char *path =
		arena_printf(c->a, ACCOUNT_RBAC "/namespaces/%s/rolebindings/" BINDING_PREFIX "%s",
			     who->ns, c->name);
	struct value stored;
	struct err *e = request_api(c->api, "GET", path, NULL, c->a, &stored);

	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	who->role =
		e == NULL ? value_cstr(c->a, value_path(&stored, "roleRef.name")) : DEFAULT_ROLE;
	err_free(e);
	return NULL;
}

/* Without a namespace, for the whole cluster. Another role needs a new binding, since roleRef is immutable. */
static struct err *bind_role(const struct account *c, const struct colleague *who)
{
	struct arena *a = c->a;
	const char *bindings =
		who->ns != NULL
			? arena_printf(a, ACCOUNT_RBAC "/namespaces/%s/rolebindings", who->ns)
			: ACCOUNT_RBAC "/clusterrolebindings";
	const char *name = arena_printf(a, BINDING_PREFIX "%s", c->name);
	const char *path = arena_printf(a, "%s/%s", bindings, name);
	struct value binding = make_labeled(a, name, COLLEAGUE_LABEL, c->name), stored;

	account_fill_binding(c, who->role, &binding);
	/* A token that was issued for one namespace must not become an administrator's. */
	if (who->ns == NULL)
		value_set(a, &binding, "subjects", value_list());
	value_append(a, value_need_list(a, &binding, "subjects"),
		     OBJECT_OF(a, { "kind", value_str("User") }, { "name", value_str(who->user) }));
	TRY(account_create_once(c, bindings, &binding, &stored));
	if (!value_is(metadata_label(&stored, COLLEAGUE_LABEL), c->name))
		return err_new(ERR_CONFLICT, "the binding %s exists, and is not from this command",
			       name);
	if (value_is(value_path(&stored, "roleRef.name"), who->role))
		return NULL;
	TRY(request_api(c->api, "DELETE", path, NULL, a, &stored));
	return request_api(c->api, "POST", bindings, &binding, a, &stored);
}

struct err *colleague_check(struct arena *a, const struct request_target *api, struct colleague *c)
{
	const struct account account = { a, api, OWN_USERS_NAMESPACE, name_account(a, c->user) };

	if (!format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(c->ns)))
		return err_new(ERR_BAD_REQUEST,
			       "option '--namespace' must have at most 63 lower-case letters, "
			       "digits and inner hyphens, unlike '%s'",
			       c->ns);
	if (strncmp(c->ns, "kube-", 5) == 0 || strcmp(c->ns, OWN_USERS_NAMESPACE) == 0)
		return err_new(ERR_BAD_REQUEST,
			       "the namespace %s is reserved: a role there reaches beyond it",
			       c->ns);
	if (c->ttl_s < ACCOUNT_TOKEN_S_MIN)
		return err_new(ERR_BAD_REQUEST,
			       "with '--namespace', option '--ttl' must be at least 10m");
	if (c->role == NULL)
		TRY(find_role(&account, c));
	return account_check_role(&account, c->role);
}

struct err *colleague_admit(const struct call *call, const struct request_target *api,
			    struct colleague *c)
{
	struct arena *a = call->a;
	const struct account account = { a, api, OWN_USERS_NAMESPACE, name_account(a, c->user) };

	TRY(prepare_namespace(call, &account, c));
	TRY(prepare_account(&account));
	TRY(bind_role(&account, c));
	if (strcmp(c->role, "cluster-admin") == 0)
		progress("warning: this role may remove the Pod Security level of the namespace, "
			 "and so become root on a node; the role admin may not");
	return account_issue_token(&account, c->ttl_s, &c->token);
}

struct err *colleague_make_administrator(struct arena *a, const struct request_target *api,
					 const char *user)
{
	const struct account account = { a, api, OWN_USERS_NAMESPACE, name_account(a, user) };

	return bind_role(&account, &(struct colleague){ user, .role = COLLEAGUE_ADMINISTRATOR });
}

const char *colleague_account_user(struct arena *a, const char *user)
{
	return arena_printf(a, "system:serviceaccount:" OWN_USERS_NAMESPACE ":%s",
			    name_account(a, user));
}

/* ---- removal ---- */

/* By name too, since any team can put the label on its own objects. */
static struct err *delete_own(const struct account *c, const char *group, const char *resource,
			      const char *name, struct value *deleted)
{
	struct arena *a = c->a;
	struct value found, answer;

	TRY(request_api(c->api, "GET",
			arena_printf(a,
				     "%s/%s?labelSelector=" COLLEAGUE_LABEL
				     "%%3D%s&fieldSelector=metadata.name%%3D%s",
				     group, resource, c->name, name),
			NULL, a, &found));
	VALUE_FOR(item, value_get(&found, "items")) {
		const char *ns = metadata_namespace(a, item);
		const char *path = ns[0] != '\0' ? arena_printf(a, "namespaces/%s/", ns) : "";

		TRY(request_api(c->api, "DELETE",
				arena_printf(a, "%s/%s%s/%s", group, path, resource, name), NULL, a,
				&answer));
		value_append(a, deleted,
			     value_str(arena_printf(a, "%s/%s%s%s", resource, name,
						    ns[0] != '\0' ? " in " : "", ns)));
	}
	return NULL;
}

struct err *colleague_dismiss(struct arena *a, const struct request_target *api, const char *user,
			      struct value *ret_deleted)
{
	const struct account c = { a, api, OWN_USERS_NAMESPACE, name_account(a, user) };
	const char *binding = arena_printf(a, BINDING_PREFIX "%s", c.name);

	*ret_deleted = value_list();
	TRY(delete_own(&c, ACCOUNT_RBAC, "rolebindings", binding, ret_deleted));
	TRY(delete_own(&c, "/api/v1", "serviceaccounts", c.name, ret_deleted));
	return delete_own(&c, ACCOUNT_RBAC, "clusterrolebindings", binding, ret_deleted);
}
