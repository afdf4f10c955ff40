/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about the rights of pods: bindings that miss their role or their service account, and
 * requests that the masters keep refusing. Only accounts that pods use count. Also colleagues who
 * can start privileged pods. [fields: unchecked]
 */
#include "api/server/admission/colleagues.h"
#include "health/judge.h"
#include "health/workloads/kubernetes_adapter.h"

/* An application that is refused once may only have asked what it is allowed to do. */
#define DENIALS_MIN        3
#define DENIALS_LASTING_MS 5000
#define DENIALS_RECENT_MS  120000
#define SUBJECTS_MAX       16 /* Of a binding. Each costs a pass over pods, and a copy of its names. */
#define ACCOUNT_PREFIX     "system:serviceaccount:"

static bool is_account_in_use(const struct judge *j, const char *ns, const char *account)
{
	VALUE_FOR(pod, judge_list_in(j, "pods", ns))
		if (value_is(value_path(pod, "spec.serviceAccountName"), account))
			return true;
	return false;
}

/* ---- refused requests ---- */

static bool binds_account(const struct value *binding, const char *ns, const char *account)
{
	VALUE_FOR(subject, value_get(binding, "subjects")) {
		struct bytes home = value_get_bytes(subject, "namespace");

		if (home.len == 0)
			home = metadata_namespace_bytes(binding);
		if (value_is(value_get(subject, "kind"), "ServiceAccount") &&
		    value_is(value_get(subject, "name"), account) && bytes_eq_str(home, ns))
			return true;
	}
	return false;
}

static bool rule_has(const struct value *rule, const char *list, const char *item)
{
	return value_list_has(value_get(rule, list), BYTES_STR(item)) ||
	       value_list_has(value_get(rule, list), BYTES_STR("*"));
}

/* Why a binding that is about the refused resource does not help; NULL: it is not about that. */
static const char *explain_binding(const struct judge *j, const struct value *binding,
				   const char *refusal)
{
	const char *ns = metadata_namespace(j->a, binding),
		   *name = judge_text(j, binding, "roleRef.name");
	const struct denied_request denied = kubernetes_read_denial(j->a, refusal);
	const struct value *role = judge_find(j, "clusterroles", "", name);

	if (value_is(value_path(binding, "roleRef.kind"), "Role"))
		role = judge_find(j, "roles", ns, name);
	VALUE_FOR(rule, value_get(role, "rules")) {
		if (!rule_has(rule, "resources", denied.resource))
			continue;
		if (!rule_has(rule, "apiGroups", denied.group))
			return arena_printf(
				j->a, ": its role %s has that resource in other apiGroups", name);
		if (ns[0] != '\0' && strcmp(ns, denied.ns) != 0)
			return arena_printf(
				j->a,
				": a RoleBinding gives it the role %s only within the namespace %s",
				name, ns);
		return arena_printf(
			j->a, ": its role %s has that resource, but other verbs or resourceNames",
			name);
	}
	return NULL;
}

static const char *mention_bindings(const struct judge *j, const char *ns, const char *account,
				    const char *refusal)
{
	static const char *const lists[] = { "clusterrolebindings", "rolebindings" };
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		if (judge_list(j, lists[i]) == NULL)
			return "";
		VALUE_FOR(binding, judge_list(j, lists[i])) {
			const char *text;

			if (!binds_account(binding, ns, account))
				continue;
			count++;
			text = explain_binding(j, binding, refusal);
			if (text != NULL)
				return text;
		}
	}
	if (count > 0)
		return ": none of its roles has that resource";
	return strcmp(account, "default") == 0
		       ? ": no binding names it, and pods get it if they lack a serviceAccountName"
		       : ": no binding names it";
}

static void judge_denial(struct judge *j, const struct value *denial)
{
	const char *user = judge_text(j, denial, "who"), *ns;
	char *account;

	if (strncmp(user, ACCOUNT_PREFIX, strlen(ACCOUNT_PREFIX)) != 0 ||
	    judge_number(denial, "count") < DENIALS_MIN ||
	    judge_number(denial, "lastedMs") < DENIALS_LASTING_MS ||
	    judge_number(denial, "agoMs") > DENIALS_RECENT_MS)
		return;
	account = arena_strdup(j->a, user + strlen(ACCOUNT_PREFIX));
	ns = strsep(&account, ":");
	if (account == NULL || !is_account_in_use(j, ns, account))
		return;
	JUDGE(j, AccessDenied, WARNING, arena_printf(j->a, "%s/%s", ns, account),
	      arena_printf(j->a,
			   "the API keeps refusing requests of this service account, which lacks "
			   "the right%s",
			   mention_bindings(j, ns, account, judge_text(j, denial, "what"))),
	      arena_printf(
		      j->a,
		      "bind a role with that right to it, and check the names and namespaces in "
		      "its bindings; see 'kubectl auth can-i --list --as %s'",
		      user),
	      judge_text(j, denial, "what"), user, .resource = "serviceaccounts",
	      .quotes = QUOTES_CLUSTER,
	      .is_effect = judge_is_blamed(j, "account", arena_printf(j->a, "%s/%s", ns, account)));
}

/* ---- bindings ---- */

/* A subject in a RoleBinding may leave out the namespace. */
static const char *find_namespace(const struct judge *j, const struct value *binding,
				  const struct value *subject)
{
	const char *ns = judge_text(j, subject, "namespace");

	return ns[0] != '\0' ? ns : metadata_namespace(j->a, binding);
}

static bool is_account(const struct value *subject)
{
	return value_is(value_get(subject, "kind"), "ServiceAccount");
}

static void add_subjects(const struct judge *j, const char *resource, struct value *bound)
{
	VALUE_FOR(binding, judge_list(j, resource))
		VALUE_FOR(subject, value_get(binding, "subjects"))
			if (is_account(subject))
				value_set(j->a, bound,
					  arena_printf(j->a, "%s/%s",
						       find_namespace(j, binding, subject),
						       judge_text(j, subject, "name")),
					  value_bool(true));
}

/* The name of each account that pods use and no binding names -> its namespace. */
static struct value index_unbound(const struct judge *j)
{
	struct value bound = value_object(), unbound = value_object();

	add_subjects(j, "rolebindings", &bound);
	add_subjects(j, "clusterrolebindings", &bound);
	VALUE_FOR(pod, judge_list(j, "pods")) {
		const char *ns = metadata_namespace(j->a, pod),
			   *account = judge_text(j, pod, "spec.serviceAccountName");

		if (strcmp(account, "default") != 0 &&
		    value_get(&bound, arena_printf(j->a, "%s/%s", ns, account)) == NULL)
			value_set_str(j->a, &unbound, account, ns);
	}
	return unbound;
}

static bool lacks_role(const struct judge *j, const struct value *binding)
{
	const char *role = judge_text(j, binding, "roleRef.name");

	if (value_is(value_path(binding, "roleRef.kind"), "Role"))
		return judge_is_missing(j, "roles", metadata_namespace(j->a, binding), role);
	return judge_is_missing(j, "clusterroles", "", role);
}

static bool is_meant_for_unbound(const struct judge *j, const char *ns, const char *account,
				 const struct value *unbound)
{
	const struct value *like = judge_find_like(j, "ServiceAccount", ns, account);

	return like != NULL && value_is(value_get_key(unbound, metadata_name_bytes(like)), ns);
}

static void judge_subject(struct judge *j, const char *resource, const struct value *binding,
			  const struct value *subject, const struct value *unbound)
{
	const char *ns = find_namespace(j, binding, subject),
		   *account = judge_text(j, subject, "name");
	const char *elsewhere = value_get_cstr(j->a, unbound, account);
	struct finding f = { CHECK_BindingDangles, FINDING_WARNING,
			     .detail = judge_text(j, binding, "roleRef.name") };
	const struct explanation *like = NULL;

	if (lacks_role(j, binding) && is_account_in_use(j, ns, account)) {
		f.text = arena_printf(
			j->a, "the binding gives %s/%s nothing, since its %s does not exist", ns,
			account, judge_text(j, binding, "roleRef.kind"));
		f.advice = "create the role, or the binding with the right kind and name";
	} else if (elsewhere[0] != '\0' && !is_account_in_use(j, ns, account)) {
		f.text = arena_printf(j->a,
				      "the binding names the service account %s in %s, but the one "
				      "that pods use is in %s, and has no binding",
				      account, ns, elsewhere);
		f.advice = "correct the namespace of the subject";
		ns = elsewhere;
	} else if (strncmp(ns, "kube-", 5) != 0 &&
		   judge_is_missing(j, "ServiceAccount", ns, account) &&
		   is_meant_for_unbound(j, ns, account, unbound)) {
		f.text = arena_printf(j->a, "the binding's service account %s does not exist",
				      account);
		like = judge_mention_like(j, "ServiceAccount", ns, account);
		f.advice = "correct the name of the subject";
	} else {
		return;
	}
	if (!bytes_eq_str(metadata_namespace_bytes(binding), ns) ||
	    strcmp(find_namespace(j, binding, subject), ns) != 0)
		f.quotes = QUOTES_CLUSTER;
	f.advice = judge_describe(j, f.advice, resource, binding);
	judge_add(j, judge_continue(j, judge_about(j, resource, binding, f), like));
	judge_blame(j, "account", arena_printf(j->a, "%s/%s", ns, account));
}

static void judge_bindings(struct judge *j, const char *resource, const struct value *unbound)
{
	JUDGE_FOR(binding, j, resource) {
		size_t count = 0;

		if (!judge_is_settled(j, binding))
			continue;
		VALUE_FOR(subject, value_get(binding, "subjects"))
			if (is_account(subject) && count++ < SUBJECTS_MAX)
				judge_subject(j, resource, binding, subject, unbound);
	}
}

/* ---- colleagues ---- */

/* The facts hide these values, so any of them counts as the administrator's choice. */
static bool has_chosen_pod_security(const struct judge *j)
{
	VALUE_FOR(m, value_path(j->facts, "status.members"))
		if (value_path(m, "settings.podSecurity") != NULL ||
		    value_path(m, "settings.admission") != NULL)
			return true;
	return false;
}

static void judge_colleagues(struct judge *j)
{
	JUDGE_FOR(binding, j, "rolebindings") {
		const char *name = metadata_namespace(j->a, binding);
		const struct value *ns;

		if (!colleague_may_start_pods(binding))
			continue;
		ns = judge_find(j, "namespaces", "", name);
		if (ns == NULL || metadata_label(ns, COLLEAGUE_LEVEL_LABEL) != NULL)
			continue;
		JUDGE_ABOUT(
			j, "rolebindings", binding, ColleagueUnrestricted, WARNING,
			"its user can become root on a node, since the namespace has no Pod "
			"Security level",
			arena_printf(j->a,
				     "move privileged workloads elsewhere, and run 'kubectl label "
				     "namespace %s " COLLEAGUE_LEVEL_LABEL
				     "=baseline', or allow them with the level privileged",
				     name));
	}
}

void judge_access(struct judge *j)
{
	if (!has_chosen_pod_security(j))
		judge_colleagues(j);
	if (judge_knows_all_pods(j) && judge_list(j, "rolebindings") != NULL &&
	    judge_list(j, "clusterrolebindings") != NULL) {
		const struct value unbound = index_unbound(j);

		judge_bindings(j, "rolebindings", &unbound);
		judge_bindings(j, "clusterrolebindings", &unbound);
	}
	VALUE_FOR(m, value_path(j->facts, "status.members"))
		VALUE_FOR(denial, value_get(m, "denials"))
			judge_denial(j, denial);
}
