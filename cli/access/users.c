/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod user list` and `tripod user delete`. A user is a name in a binding or in a certificate. */
#include "cli/access/users.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "cli/access/colleague.h"
#include "cli/access/ending.h"
#include "cli/grammar/confirm.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"

#define WHO_AM_I "/apis/authentication.k8s.io/v1/selfsubjectreviews"

/* ---- roles ---- */

static bool is_component(const char *user)
{
	return bytes_has_prefix(BYTES_STR(user), BYTES_STR("system:")) ||
	       bytes_has_prefix(BYTES_STR(user), BYTES_STR("kubeadm:")) ||
	       bytes_has_prefix(BYTES_STR(user), BYTES_STR("tripod:"));
}

static struct value make_row(struct arena *a, const char *user, const char *ns, const char *role,
			     const char *binding)
{
	return OBJECT_OF(a, { "name", value_str(user) }, { "namespace", value_str(ns) },
			 { "role", value_str(role) }, { "binding", value_str(binding) });
}

/* Appends a row for each role of `only`, or with NULL of each subject of this kind. */
static struct err *add_roles(struct arena *a, const struct request_target *api, const char *kind,
			     const char *only, struct value *rows)
{
	static const char *const paths[] = { ACCOUNT_RBAC "/clusterrolebindings",
					     ACCOUNT_RBAC "/rolebindings" };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		struct value bindings;

		TRY(request_api(api, "GET", paths[i], NULL, a, &bindings));
		VALUE_FOR(binding, value_get(&bindings, "items")) {
			const char *role = value_cstr(a, value_path(binding, "roleRef.name"));

			VALUE_FOR(subject, value_get(binding, "subjects")) {
				const char *name = value_get_cstr(a, subject, "name");

				if (value_is(value_get(subject, "kind"), kind) &&
				    (only == NULL || strcmp(name, only) == 0))
					value_append(a, rows,
						     make_row(a, name,
							      metadata_namespace(a, binding), role,
							      metadata_name(a, binding)));
			}
		}
	}
	return NULL;
}

struct err *users_require(struct arena *a, const struct request_target *api, const char *user)
{
	struct value rows = value_list();

	TRY(add_roles(a, api, "User", user, &rows));
	if (value_count(&rows) > 0)
		return NULL;
	return err_new(
		ERR_NOT_FOUND,
		"'tripod user list' has no user '%s'; 'tripod credentials revoke --user' ends "
		"credentials that are not listed",
		user);
}

struct err *users_list_groups(struct arena *a, const struct request_target *api, struct value *ret)
{
	struct value rows = value_list();

	TRY(add_roles(a, api, "Group", NULL, &rows));
	*ret = value_list();
	VALUE_FOR(row, &rows) {
		const char *group = value_get_cstr(a, row, "name");

		if (!is_component(group) && !value_list_has(ret, BYTES_STR(group)))
			value_append(a, ret, value_str(group));
	}
	return NULL;
}

/* ---- list ---- */

/* `seen` has the pairs of user and group that have their rows. [fields: unchecked] */
static void add_group_roles(struct arena *a, const Tripod__V1__Credential *c,
			    const struct value *of_groups, struct value *seen, struct value *rows)
{
	for (size_t i = 0; i < c->n_group; i++) {
		const char *pair = arena_printf(a, "%s\n%s", c->user, c->group[i]);

		if (value_get(seen, pair) != NULL)
			continue;
		value_set(a, seen, pair, value_null());
		VALUE_FOR(role, of_groups) {
			struct value row;

			if (!value_is(value_get(role, "name"), c->group[i]))
				continue;
			row = make_row(a, c->user, value_get_cstr(a, role, "namespace"),
				       value_get_cstr(a, role, "role"),
				       value_get_cstr(a, role, "binding"));
			value_set(a, &row, "group", value_str(c->group[i]));
			value_append(a, rows, row);
		}
	}
}

static bool is_of_user(const Tripod__V1__Credential *c)
{
	return c->kind == CREDENTIAL_KIND(CERTIFICATE) || c->kind == CREDENTIAL_KIND(ADMIN);
}

/* Adds the roles that certificates give by their groups, and the holders that have no role. */
static void add_holders(struct arena *a, const Tripod__V1__CredentialList *valid,
			const struct value *of_groups, struct value *rows)
{
	struct value listed = value_object(), seen = value_object();

	for (size_t i = 0; i < valid->n_credential; i++) {
		if (is_of_user(valid->credential[i]))
			add_group_roles(a, valid->credential[i], of_groups, &seen, rows);
	}
	VALUE_FOR(row, rows)
		value_set(a, &listed, value_get_cstr(a, row, "name"), value_null());
	for (size_t i = 0; i < valid->n_credential; i++) {
		const Tripod__V1__Credential *c = valid->credential[i];

		if (!is_of_user(c) || value_get(&listed, c->user) != NULL)
			continue;
		value_set(a, &listed, c->user, value_null());
		value_append(a, rows, make_row(a, c->user, "", "", ""));
	}
}

/* [fields: unchecked] */
static int compare_rows(const void *left, const void *right)
{
	static const char *const keys[] = { "name", "namespace", "role", "binding" };
	int order = 0;

	for (size_t i = 0; order == 0 && i < ARRAY_SIZE(keys); i++)
		order = bytes_cmp(value_bytes(value_get(left, keys[i])),
				  value_bytes(value_get(right, keys[i])));
	return order;
}

static struct value sort_people(struct arena *a, const struct value *rows)
{
	struct value people = value_list();

	VALUE_FOR(row, rows) {
		if (!is_component(value_get_cstr(a, row, "name")))
			value_append(a, &people, *row);
	}
	if (value_count(&people) > 0)
		qsort(value_items(&people), value_count(&people), sizeof(people), compare_rows);
	return people;
}

static void print_users(struct call *call, struct value rows)
{
	struct arena *a = call->a;
	struct listing l = { .a = a };

	LISTING_ROW(&l, "NAME", "NAMESPACE", "ROLE");
	VALUE_FOR(row, &rows) {
		const char *name = value_get_cstr(a, row, "name");
		const char *ns = value_get_cstr(a, row, "namespace");
		const char *role = value_get_cstr(a, row, "role");
		const char *group = value_get_cstr(a, row, "group");

		if (group[0] != '\0')
			role = arena_printf(a, "%s (group %s)", role, group);
		if (role[0] == '\0')
			LISTING_ROW(&l, name, "-", "-");
		else
			LISTING_ROW(&l, name, ns[0] != '\0' ? ns : "*", role);
	}
	listing_print_as(&l, call_wants_json(call), rows);
}

struct err *run_user_list(struct call *call)
{
	struct value rows = value_list(), of_groups = value_list();
	Tripod__V1__CredentialList *valid;
	scoped_client client = { 0 };
	struct arena *a = call->a;
	struct request_target api;
	struct err *unlisted;

	TRY(state_client_init(&client, call));
	TRY(masters_open_rest(&client.masters, &api));
	TRY(add_roles(a, &api, "User", NULL, &rows));
	TRY(add_roles(a, &api, "Group", NULL, &of_groups));
	unlisted = credentials_list(&client, a, false, &valid);
	if (unlisted == NULL)
		add_holders(a, valid, &of_groups, &rows);
	else
		progress("warning: users without a binding are missing: %s", unlisted->message);
	err_free(unlisted);
	print_users(call, sort_people(a, &rows));
	return NULL;
}

/* ---- delete ---- */

/* After either half of the work, the caller could not do the other. */
static struct err *refuse_caller(const struct ending *e)
{
	const struct value review = value_object();
	struct value answer;

	TRY(request_api(&e->api, "POST", WHO_AM_I, &review, e->call->a, &answer));
	if (!value_is(value_path(&answer, "status.userInfo.username"), e->facts.user))
		return NULL;
	return err_new(ERR_CONFLICT,
		       "you are %s: run the command on a master, or as another administrator",
		       e->facts.user);
}

/*
 * Bindings that somebody else has written may come from a repository, and may name others too. A user
 * without a certificate may be one of an identity provider, and then still has these roles. [fields: unchecked]
 */
static struct err *report_deletion(const struct ending *e)
{
	const bool had_credential = e->facts.own->n_credential > 0;
	struct arena *a = e->call->a;
	struct value rows = value_list();

	TRY(add_roles(a, &e->api, "User", e->facts.user, &rows));
	VALUE_FOR(row, &rows) {
		const char *ns = value_get_cstr(a, row, "namespace");

		progress("warning: %s the role %s by the %s %s%s%s",
			 had_credential ? "a new user of this name would get" : "the user keeps",
			 terminal_printable(a, value_get_cstr(a, row, "role")),
			 ns[0] != '\0' ? "RoleBinding" : "ClusterRoleBinding", ns,
			 ns[0] != '\0' ? "/" : "",
			 terminal_printable(a, value_get_cstr(a, row, "binding")));
	}
	if (!had_credential && value_count(&rows) > 0)
		return err_new(ERR_CONFLICT,
			       "%s can still log in by an identity provider: delete these bindings",
			       e->facts.user);
	printf("the user %s is deleted\n", e->facts.user);
	return NULL;
}

/* The credentials end first, since the user's rights decide which others end with them. */
static struct err *delete_user(struct ending *e)
{
	const char *user = e->facts.user;
	struct arena *a = e->call->a;
	struct value deleted;

	TRY(ending_prepare(e));
	if (e->facts.own->n_credential == 0)
		TRY(users_require(a, &e->api, user));
	for (size_t i = 0; i < e->facts.own->n_credential; i++) {
		if (e->facts.own->credential[i]->kind == CREDENTIAL_KIND(ADMIN))
			return err_new(
				ERR_CONFLICT,
				"the masters need this user; 'tripod stolen user %s' ends all "
				"copies of admin.conf",
				user);
	}
	TRY(refuse_caller(e));
	ending_print(e);
	if (call_has(e->call, "dry-run"))
		return NULL;
	TRY(confirm_destruction(e->call, NULL));
	TRY(ending_carry_out(e));
	TRY(colleague_dismiss(a, &e->api, user, &deleted));
	VALUE_FOR(object, &deleted)
		printf("deleted %s\n", value_cstr(a, object));
	return report_deletion(e);
}

struct err *run_user_delete(struct call *call)
{
	struct ending e = { call,
			    TRIPOD__V1__CREDENTIALS_REQUEST__INIT,
			    { .since_s = ENDING_NEVER } };
	struct err *failure;

	if (is_component(call->arguments[0]))
		return err_new(ERR_BAD_REQUEST,
			       "'%s' is a component or a service account, not a user",
			       call->arguments[0]);
	ending_select_user(&e, call->arguments[0]);
	failure = delete_user(&e);
	state_client_deinit(&e.client);
	return failure;
}
