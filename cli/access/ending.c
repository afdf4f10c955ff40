/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: see ending.h.
 *
 *   list -> decide <-> ask where the suspects can read Secrets -> revoke -> list again, until nothing is left
 */
#include "cli/access/ending.h"

#include <stdio.h>

#include "api/machinery/metadata.h"
#include "api/server/auth/auth.h"
#include "base/array.h"
#include "cli/access/account.h"
#include "cli/access/colleague.h"
#include "daemon/client/terminal.h"

#define REVIEWS         "/apis/authorization.k8s.io/v1/subjectaccessreviews"
#define RULES           "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews"
#define ROUNDS_MAX      10
#define REVOKED_AT_ONCE 1000 /* The masters' limit. */
#define REOPEN_MS       10000

static void select_name(struct arena *a, Tripod__V1__CredentialsRequest *r, const char *user)
{
	ARENA_GROW_BY_COUNT(a, r->user, r->n_user);
	r->user[r->n_user++] = (char *)user;
}

void ending_select_user(struct ending *e, const char *user)
{
	e->facts.user = user;
	select_name(e->call->a, &e->own, user);
	select_name(e->call->a, &e->own, colleague_account_user(e->call->a, user));
}

/* ---- rights ---- */

static struct value list_groups(struct arena *a, const struct member *suspect)
{
	struct value groups = value_copy(a, &suspect->value);
	const char *ns, *name;

	value_append(a, &groups, value_str("system:authenticated"));
	if (user_is_service_account(a, arena_text(a, member_key(suspect)), &ns, &name)) {
		value_append(a, &groups, value_str("system:serviceaccounts"));
		value_append(a, &groups,
			     value_str(arena_printf(a, "system:serviceaccounts:%s", ns)));
	}
	return groups;
}

/* `ns` "": in all namespaces. A pod can mount each Secret of its namespace. */
static struct err *can_read_secrets(const struct ending *e, const struct member *suspect,
				    const char *ns, bool *ret)
{
	static const struct {
		const char *verb, *group, *resource, *subresource;
	} ways[] = {
		{ "get", "", "secrets", "" },     { "list", "", "secrets", "" },
		{ "create", "", "pods", "" },     { "create", "apps", "deployments", "" },
		{ "create", "", "pods", "exec" },
	};
	scoped_arena a = { 0 };

	*ret = false;
	for (size_t i = 0; i < ARRAY_SIZE(ways) && !*ret; i++) {
		const struct value attributes =
			OBJECT_OF(&a, { "verb", value_str(ways[i].verb) },
				  { "group", value_str(ways[i].group) },
				  { "resource", value_str(ways[i].resource) },
				  { "subresource", value_str(ways[i].subresource) },
				  { "namespace", value_str(ns) });
		const struct value spec =
			OBJECT_OF(&a, { "user", value_str(arena_text(&a, member_key(suspect))) },
				  { "groups", list_groups(&a, suspect) },
				  { "resourceAttributes", attributes });
		const struct value review = OBJECT_OF(&a, { "spec", spec });
		struct value answer;

		TRY(request_api(&e->api, "POST", REVIEWS, &review, &a, &answer));
		*ret = value_true(value_path(&answer, "status.allowed"));
	}
	return NULL;
}

/* The objects whose namespaces need a review: all Namespaces, or if RBAC alone decides, RoleBindings. */
struct places {
	bool are_bindings;
	struct value list;
};

static struct err *list_places(const struct ending *e, struct places *ret)
{
	struct arena *a = e->call->a;
	const struct value spec = OBJECT_OF(a, { "namespace", value_str("default") });
	const struct value review = OBJECT_OF(a, { "spec", spec });
	struct value rules;

	TRY(request_api(&e->api, "POST", RULES, &review, a, &rules));
	ret->are_bindings = !value_true(value_path(&rules, "status.incomplete"));
	return request_api(&e->api, "GET",
			   ret->are_bindings ? ACCOUNT_RBAC "/rolebindings" : "/api/v1/namespaces",
			   NULL, a, &ret->list);
}

static struct err *add_rights(struct ending *e, const struct member *suspect,
			      const struct places *places)
{
	struct ending_facts *f = &e->facts;
	struct arena *a = e->call->a;
	const char *user = arena_text(a, member_key(suspect));
	const struct value groups = list_groups(a, suspect);

	if (!f->reads_all)
		TRY(can_read_secrets(e, suspect, "", &f->reads_all));
	if (f->reads_all)
		return NULL;
	VALUE_FOR(object, value_get(&places->list, "items")) {
		const char *ns;
		bool reads = false;

		if (places->are_bindings && !ending_is_bound(object, user, &groups))
			continue;
		ns = places->are_bindings ? metadata_namespace(a, object)
					  : metadata_name(a, object);
		if (value_get(&f->namespaces, ns) == NULL)
			TRY(can_read_secrets(e, suspect, ns, &reads));
		if (reads)
			value_set(a, &f->namespaces, ns, value_null());
	}
	return NULL;
}

/* ---- the plan ---- */

static struct err *read_credentials(struct ending *e)
{
	Tripod__V1__CredentialsRequest r = e->own;
	Tripod__V1__CredentialList *own, *all;

	ASSERT(r.n_user + r.n_held > 0); /* An empty selection lists all. */
	r.all = true;
	/* Only once: afterwards a master has a new admin.conf of the same user, which must stay. */
	if (e->facts.own == NULL) {
		TRY(credentials_call(&e->client, e->call->a, &r, &own));
		e->facts.own = own;
	}
	TRY(credentials_list(&e->client, e->call->a, true, &all));
	if (all->full)
		progress("warning: the list of credentials is full, so some that this one has "
			 "issued may be missing");
	e->facts.all = all;
	return NULL;
}

struct err *ending_prepare(struct ending *e)
{
	struct arena *a = e->call->a;
	struct value reviewed = value_object();
	struct places places;
	size_t before;

	TRY(state_client_init(&e->client, e->call));
	TRY(masters_open_rest(&e->client.masters, &e->api));
	TRY(read_credentials(e));
	TRY(list_places(e, &places));
	if (e->facts.namespaces.type != VALUE_OBJECT)
		e->facts.namespaces = value_object();
	do {
		before = value_member_count(&reviewed);
		e->plan = ending_decide(a, &e->facts);
		for (size_t i = 0; i < value_member_count(&e->plan.suspects); i++) {
			const struct member *suspect = value_member_at(&e->plan.suspects, i);
			const char *user = arena_text(a, member_key(suspect));

			if (value_get(&reviewed, user) == NULL)
				TRY(add_rights(e, suspect, &places));
			value_set(a, &reviewed, user, value_null());
		}
	} while (value_member_count(&reviewed) > before);
	return NULL;
}

/* A kubeconfig with a plugin has no credential to compare. */
static void warn_of_effects(const struct ending *e)
{
	Tripod__V1__CredentialsRequest own = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;
	const char *kubeconfig = e->client.masters.kubeconfig;
	bool ends_caller = false, deletes_secret = false;

	if (kubeconfig != NULL)
		err_free(credentials_read_file(e->call->a, kubeconfig, &own));
	for (size_t i = 0; i < e->plan.ended.n_credential; i++) {
		const Tripod__V1__Credential *c = e->plan.ended.credential[i];

		deletes_secret |= c->kind == CREDENTIAL_KIND(SECRET) && c->is_in_secret;
		for (size_t k = 0; k < own.n_held; k++)
			ends_caller |= strcmp(own.held[k]->id, c->id) == 0;
	}
	if (deletes_secret)
		puts("The Secrets of these tokens are deleted. Create them again for new tokens.");
	if (ends_caller)
		puts("Your own kubeconfig is among them. 'tripod user create' on a master gives a "
		     "new one.");
}

void ending_print(const struct ending *e)
{
	if (e->plan.ended.n_credential > 0) {
		puts("These credentials end:");
		credentials_print(e->call->a, &e->plan.ended, false);
		warn_of_effects(e);
	}
	if (e->plan.staying.n_credential > 0) {
		puts("\nThese were issued for others, and stay valid:");
		credentials_print(e->call->a, &e->plan.staying, false);
	}
}

/* ---- the revocation ---- */

/* A login from before the list that was not used since then has no record, so its whole account ends. */
static struct err *select_users(const struct ending *e, Tripod__V1__CredentialsRequest *r)
{
	struct arena *a = e->call->a;
	struct value accounts;

	for (size_t i = 0; i < e->own.n_user; i++)
		select_name(a, r, e->own.user[i]);
	if (e->facts.since_s == ENDING_NEVER ||
	    (!e->facts.reads_all && value_get(&e->facts.namespaces, "kube-system") == NULL))
		return NULL;
	TRY(request_api(&e->api, "GET", ACCOUNT_DASHBOARDS, NULL, a, &accounts));
	VALUE_FOR(account, value_get(&accounts, "items")) {
		const char *user = arena_printf(a, "system:serviceaccount:kube-system:%s",
						metadata_name(a, account));

		if (bytes_has_prefix(BYTES_STR(user), BYTES_STR(ACCOUNT_DASHBOARD_USER)))
			select_name(a, r, user);
	}
	return NULL;
}

/* The first call has the users, and so covers what no list has. */
static struct err *revoke_planned(struct ending *e, bool is_first)
{
	const Tripod__V1__CredentialList *ended = &e->plan.ended;
	size_t done = 0;

	do {
		Tripod__V1__CredentialsRequest r = TRIPOD__V1__CREDENTIALS_REQUEST__INIT;
		Tripod__V1__CredentialList *revoked;

		r.n_held = min(ended->n_credential - done, (size_t)REVOKED_AT_ONCE);
		r.held = r.n_held > 0 ? &ended->credential[done] : NULL;
		if (is_first && done == 0)
			TRY(select_users(e, &r));
		if (r.n_held + r.n_user > 0)
			TRY(credentials_revoke(&e->client, e->call->a, &r, &revoked));
		done += r.n_held;
	} while (done < ended->n_credential);
	for (size_t i = 0; i < e->facts.own->n_credential; i++)
		e->facts.own->credential[i]->state = CREDENTIAL_STATE(REVOKED);
	return NULL;
}

/* A master needs a moment to replace its own admin.conf. */
static struct err *prepare_again(struct ending *e)
{
	struct wait w = { REOPEN_MS, 200, "a valid credential" };
	struct err *failure;

	do {
		state_client_deinit(&e->client);
		e->client = (struct state_client){ 0 };
		failure = ending_prepare(e);
	} while (failure != NULL && wait_retry(&w, failure));
	return err_wrap(failure, "the credentials have ended, but the command cannot look for ones "
				 "that were issued meanwhile; repeat it on a master");
}

struct err *ending_carry_out(struct ending *e)
{
	for (int round = 0; round < ROUNDS_MAX; round++) {
		TRY(revoke_planned(e, round == 0));
		TRY(prepare_again(e));
		if (e->plan.ended.n_credential == 0)
			return NULL;
		ending_print(e);
	}
	return err_new(ERR_CONFLICT, "new credentials keep appearing: close the API's port to "
				     "others, and repeat the command");
}
