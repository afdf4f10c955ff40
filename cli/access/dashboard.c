/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod dashboard login` prints the dashboard's URL and a token for its login.
 *
 *   ClusterRole exists -> ServiceAccount -> ClusterRoleBinding -> TokenRequest
 *
 * Account and binding stay, and serve later calls for the same role. A colleague may do none of
 * this, and has a token in the kubeconfig instead.
 */
#include "api/machinery/input/kubeconfig.h"
#include "cli/access/account.h"
#include "cli/client/find.h"
#include "cli/client/held.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"
#include "daemon/identity.h"

#define NAMESPACE "kube-system"

static struct value make_named(const struct account *c)
{
	return OBJECT_OF(c->a, { "metadata", OBJECT_OF(c->a, { "name", value_str(c->name) }) });
}

static struct err *prepare_account(const struct account *c, const char *role)
{
	struct value account = make_named(c), binding = make_named(c), stored;

	TRY(account_check_role(c, role));
	TRY(account_create_once(c, ACCOUNT_DASHBOARDS, &account, &stored));
	account_fill_binding(c, role, &binding);
	TRY(account_create_once(c, ACCOUNT_RBAC "/clusterrolebindings", &binding, &stored));
	if (!value_is(value_path(&stored, "roleRef.name"), role))
		return err_new(ERR_CONFLICT, "the ClusterRoleBinding %s gives another role",
			       c->name);
	return NULL;
}

static struct err *print_new_token(struct call *call, struct masters *m)
{
	struct arena *a = call->a;
	const char *role = call_text(call, "cluster-role"), *url;
	char *name = arena_printf(a, "tripod-dashboard-%s", role);
	struct request_target api;
	const struct account account = { a, &api, NAMESPACE, name };
	struct listing table = { .a = a };
	struct account_token token;

	for (char *colon = strchr(name, ':'); colon != NULL; colon = strchr(colon, ':'))
		*colon = '.';
	TRY(held_open_api(m, &api));
	TRY(prepare_account(&account, role));
	TRY(account_issue_token(&account, call_seconds(call, "ttl"), &token));
	url = account_dashboard_url(a, m->server, "");
	LISTING_ROW(&table, "URL", url);
	LISTING_ROW(&table, "role", role);
	LISTING_ROW(&table, "expires", token.expires);
	LISTING_ROW(&table, "token", token.text);
	listing_print_as(&table, call_wants_json(call),
			 OBJECT_OF(a, { "url", value_str(url) }, { "role", value_str(role) },
				   { "expires", value_str(token.expires) },
				   { "token", value_str(token.text) }));
	return NULL;
}

/* By the user's entry, since people rename the context that they work with. */
static const char *name_own_context(struct arena *a, const struct masters *m)
{
	return arena_printf(a, "%s" IDENTITY_DASHBOARD, m->user);
}

static bool find_own_token(struct arena *a, const struct masters *m, struct kubeconfig *ret)
{
	scoped_err struct err *e = NULL;

	if (m->kubeconfig == NULL)
		return false;
	e = kubeconfig_load(a, m->kubeconfig, name_own_context(a, m), ret);
	return e == NULL && ret->token.len > 0;
}

static struct err *print_own_token(struct call *call, const struct masters *m,
				   const struct kubeconfig *k)
{
	struct arena *a = call->a;
	const char *token = arena_text(a, k->token), *url;
	struct listing table = { .a = a };
	scoped_masters by_token = { 0 };
	struct request_target api;

	TRY(masters_open(m->kubeconfig, name_own_context(a, m), &by_token));
	TRY(err_wrap(masters_open_rest(&by_token, &api),
		     "cannot use the token in the kubeconfig, "
		     "which an administrator renews with 'tripod user create'"));
	url = account_dashboard_url(a, by_token.server, k->ns);
	LISTING_ROW(&table, "URL", url);
	LISTING_ROW(&table, "token", token);
	listing_print_as(&table, call_wants_json(call),
			 OBJECT_OF(a, { "url", value_str(url) }, { "token", value_str(token) }));
	return NULL;
}

struct err *run_dashboard_login(struct call *call)
{
	const bool wants_new = call_is_given(call, "cluster-role") || call_is_given(call, "ttl");
	scoped_masters m = { 0 };
	struct kubeconfig own;
	struct err *e;

	TRY(account_check_role_name(call_text(call, "cluster-role")));
	TRY(masters_find(call, &m));
	if (!wants_new && find_own_token(call->a, &m, &own))
		return print_own_token(call, &m, &own);
	e = print_new_token(call, &m);
	if (e != NULL && e->code == ERR_FORBIDDEN)
		return err_wrap(e, "only an administrator can issue a token, for you with "
				   "'tripod user create NAME --namespace NAMESPACE'");
	return e;
}
