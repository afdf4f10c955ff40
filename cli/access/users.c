/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod user list` and `tripod user delete`. A user is a name in a binding or in a certificate. */
#include "cli/access/users.h"

#include <stdio.h>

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
	       bytes_has_prefix(BYTES_STR(user), BYTES_STR("tripod:"));
}

static struct value make_row(struct arena *a, const char *user, const char *ns, const char *role,
			     const char *binding)
{
	return OBJECT_OF(a, { "name", value_str(user) }, { "namespace", value_str(ns) },
			 { "role", value_str(role) }, { "binding", value_str(binding) });
}

/* Appends a row for each role of `only`, or with NULL of each user. */
static struct err *add_roles(struct arena *a, const struct request_target *api, const char *only,
			     struct value *rows)
{
	static const char *const paths[] = { ACCOUNT_RBAC "/clusterrolebindings",
					     ACCOUNT_RBAC "/rolebindings" };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		struct value bindings;

		TRY(request_api(api, "GET", paths[i], NULL, a, &bindings));
		VALUE_FOR(binding, value_get(&bindings, "items")) {
			const char *role = value_cstr(a, value_path(binding, "roleRef.name"));

			VALUE_FOR(subject, value_get(binding, "subjects")) {
				const char *user = value_get_cstr(a, subject, "name");

				if (value_is(value_get(subject, "kind"), "User") &&
				    (only != NULL ? strcmp(user, only) == 0 : !is_component(user)))
					value_append(a, rows,
						     make_row(a, user,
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

	TRY(add_roles(a, api, user, &rows));
	if (value_count(&rows) > 0)
		return NULL;
	return err_new(
		ERR_NOT_FOUND,
		"'tripod user list' has no user '%s'; 'tripod credentials revoke --user' ends "
		"credentials that are not listed",
		user);
}

/* ---- list ---- */

/* Such as a user who has roles only by a group. */
static void add_holders(struct arena *a, const Tripod__V1__CredentialList *valid,
			struct value *rows)
{
	struct value listed = value_object();

	VALUE_FOR(row, rows)
		value_set(a, &listed, value_get_cstr(a, row, "name"), value_null());
	for (size_t i = 0; i < valid->n_credential; i++) {
		const Tripod__V1__Credential *c = valid->credential[i];
		const bool is_of_master = c->kind == CREDENTIAL_KIND(ADMIN);

		if ((c->kind != CREDENTIAL_KIND(CERTIFICATE) && !is_of_master) ||
		    is_component(c->user) || value_get(&listed, c->user) != NULL)
			continue;
		value_set(a, &listed, c->user, value_null());
		value_append(
			a, rows,
			make_row(a, c->user, "", is_of_master ? COLLEAGUE_ADMINISTRATOR : "", ""));
	}
}

struct err *run_user_list(struct call *call)
{
	struct arena *a = call->a;
	struct value rows = value_list();
	Tripod__V1__CredentialList *valid;
	struct listing l = { .a = a };
	scoped_client client = { 0 };
	struct request_target api;
	struct err *unlisted;

	TRY(state_client_init(&client, call));
	TRY(masters_open_rest(&client.masters, &api));
	TRY(add_roles(a, &api, NULL, &rows));
	unlisted = credentials_list(&client, a, false, &valid);
	if (unlisted == NULL)
		add_holders(a, valid, &rows);
	else
		progress("warning: users without a binding are missing: %s", unlisted->message);
	err_free(unlisted);
	LISTING_ROW(&l, "NAME", "NAMESPACE", "ROLE");
	VALUE_FOR(row, &rows) {
		const char *ns = value_get_cstr(a, row, "namespace");
		const char *role = value_get_cstr(a, row, "role");

		if (role[0] == '\0')
			LISTING_ROW(&l, value_get_cstr(a, row, "name"), "-", "-");
		else
			LISTING_ROW(&l, value_get_cstr(a, row, "name"), ns[0] != '\0' ? ns : "*",
				    role);
	}
	listing_print_as(&l, call_wants_json(call), rows);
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

/* Bindings that somebody else has written may come from a repository, and may name others too. [fields: unchecked] */
static struct err *print_other_bindings(const struct ending *e)
{
	struct arena *a = e->call->a;
	struct value rows = value_list();

	TRY(add_roles(a, &e->api, e->facts.user, &rows));
	VALUE_FOR(row, &rows) {
		const char *ns = value_get_cstr(a, row, "namespace");

		progress("warning: a new user of this name would get the role %s by the %s %s%s%s",
			 terminal_printable(a, value_get_cstr(a, row, "role")),
			 ns[0] != '\0' ? "RoleBinding" : "ClusterRoleBinding", ns,
			 ns[0] != '\0' ? "/" : "",
			 terminal_printable(a, value_get_cstr(a, row, "binding")));
	}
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
	printf("the user %s is deleted\n", user);
	return print_other_bindings(e);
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
