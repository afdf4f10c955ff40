/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod stolen user` and `tripod stolen kubeconfig`.
 *
 *   what ends -> what the history has -> question -> revocation -> what is left for a person
 *
 * All is read before the revocation, which may end the caller's own credential.
 */
#include <stdio.h>

#include "api/machinery/timestamp.h"
#include "base/os/system_clock.h"
#include "cli/access/ending.h"
#include "cli/access/stolen_tasks.h"
#include "cli/access/users.h"
#include "cli/grammar/confirm.h"
#include "cli/objects/history.h"
#include "cli/output/listing.h"
#include "daemon/client/terminal.h"

#define CHANGES_SHOWN 50 /* For each user. */

/* ---- tasks ---- */

static void print_tasks(struct arena *a, const struct ending_facts *f, const struct ending_plan *p)
{
	stolen_begin_tasks();
	if (f->own->n_credential == 0)
		stolen_print_task(
			"If this user logs in by an identity provider, end that login, and then "
			"repeat this command. Until then the thief can get new tokens.");
	stolen_print_task(
		"Issue new credentials for those who need them, with 'tripod user create'.");
	if (!p->may_be_used) {
		stolen_print_task(
			"Nobody has used it since that time. Change only the Secrets of which "
			"the thief may have found a copy.");
		return;
	}
	stolen_print_task("Take back each change above that is not yours, with 'tripod undo'. The "
			  "history has no reads, and no commands that ran in pods.");
	if (f->reads_all) {
		stolen_print_task("Change the values of all Secrets, and the passwords and keys in "
				  "'tripod settings list'.");
		stolen_print_task("An administrator can act under any name, so also read 'tripod "
				  "history -A' and 'tripod credentials list'.");
		stolen_print_task("Look for unknown machines in 'tripod machines list', and end "
				  "each with 'tripod stolen machine'.");
		stolen_print_task("If the thief may have become root on a master, as by a "
				  "privileged pod, treat that machine as stolen too.");
	} else {
		stolen_print_list(
			a, "Change the values of the Secrets in these namespaces:", &f->namespaces);
	}
	if (f->reads_all || value_member_count(&f->namespaces) > 0)
		stolen_print_task(
			"Restart the pods that it could enter, which ends copies of their "
			"tokens.");
}

/* ---- changes ---- */

struct change_search {
	struct rpc rpc;
	struct listing table;
	int64_t since_ms, history_ms; /* The second is where the history begins. */
	int64_t next_revision;
	size_t count; /* Of the present user. */
};

static struct err *on_page(struct rpc *r, const void *message)
{
	struct change_search *s = container_of(r, struct change_search, rpc);
	const Tripod__V1__HistoryResponse *page = message;
	struct arena *a = s->table.a;

	s->next_revision = page->next_revision;
	s->history_ms = page->since_ms;
	for (size_t i = 0; i < page->n_change; i++) {
		const Tripod__V1__Change *c = page->change[i];

		if (c->name == NULL)
			return state_client_bad_response();
		if (c->time_ms < s->since_ms)
			s->next_revision = 0;
		else if (s->count++ < CHANGES_SHOWN)
			LISTING_ROW(&s->table, arena_time_text(a, c->time_ms), c->user,
				    history_subject(a, &tripod__v1__change__type__descriptor,
						    (int)c->type, c->name, ""));
	}
	return NULL;
}

static struct err *add_changes(struct ending *e, struct change_search *s, const char *user)
{
	Tripod__V1__HistoryRequest q = TRIPOD__V1__HISTORY_REQUEST__INIT;
	Tripod__V1__ResourceName all = TRIPOD__V1__RESOURCE_NAME__INIT;

	q.name = &all;
	q.user = (char *)user;
	q.limit = CHANGES_SHOWN + 1;
	s->count = 0;
	do {
		rpc_expect(&s->rpc, &tripod__v1__history_response__descriptor, on_page);
		TRY(state_client_call(&e->client, &s->rpc, "/tripod.v1.State/History", &q.base));
		q.revision = s->next_revision;
	} while (q.revision != 0 && s->count <= CHANGES_SHOWN);
	if (s->count > CHANGES_SHOWN)
		listing_note(
			&s->table,
			arena_printf(s->table.a, "More are in: tripod history -A --by %s", user));
	return NULL;
}

/* A history that cannot be read must not keep the credentials alive. */
static void print_changes(struct ending *e)
{
	struct arena *a = e->call->a;
	struct change_search s = { .table = { a }, .since_ms = e->facts.since_s * 1000 };

	LISTING_ROW(&s.table, "TIME", "USER", "CHANGE");
	for (size_t i = 0; i < value_member_count(&e->plan.suspects); i++) {
		const char *user = arena_text(a, member_key(value_member_at(&e->plan.suspects, i)));
		scoped_err struct err *unread = add_changes(e, &s, user);

		if (unread != NULL)
			progress("warning: the changes of %s are unknown: %s",
				 terminal_printable(a, user), unread->message);
	}
	printf("\nChanges under these names since %s%s:\n",
	       arena_time_text(a, max(s.since_ms, s.history_ms)),
	       s.history_ms > s.since_ms ? ", when the history begins" : "");
	if (s.table.count > 1)
		listing_print(&s.table);
	else
		puts("none");
}

/* ---- a user without a listed credential ---- */

/* Tells a user of an identity provider, who may have roles only by groups, from a misspelled name. */
static struct err *require_user(struct ending *e)
{
	struct change_search s = { .table = { e->call->a } };
	const char *user = e->facts.user;
	struct err *unknown;

	for (size_t i = 0; i < e->facts.all->n_credential; i++) {
		if (strcmp(e->facts.all->credential[i]->issuer, user) == 0)
			return NULL;
	}
	err_free(add_changes(e, &s, user));
	unknown = s.count > 0 ? NULL : users_require(e->call->a, &e->api, user);
	if (unknown == NULL || unknown->code != ERR_NOT_FOUND)
		return unknown;
	err_free(unknown);
	return err_new(
		ERR_NOT_FOUND,
		"no user '%s' has a credential, a role or a change in the history: check the "
		"name, or give the user's groups with '--group'",
		user);
}

/* A misspelled group would hide what the thief could reach. The user may have left no trace yet. */
static struct err *check_groups(struct ending *e)
{
	scoped_err struct err *unknown = NULL;
	struct value bound;

	TRY(users_list_groups(e->call->a, &e->api, &bound));
	VALUE_FOR(group, &e->facts.groups) {
		if (!value_list_has(&bound, value_bytes(group)))
			return err_new(ERR_NOT_FOUND,
				       "no binding names the group '%s': check its name and prefix",
				       value_cstr(e->call->a, group));
	}
	unknown = require_user(e);
	if (unknown != NULL)
		progress("warning: the cluster has no trace of %s: check that name", e->facts.user);
	return NULL;
}

/* Only the provider knows the groups, so the plan assumes the worst. */
static struct err *assume_groups(struct ending *e)
{
	TRY(require_user(e));
	TRY(users_list_groups(e->call->a, &e->api, &e->facts.groups));
	if (value_count(&e->facts.groups) == 0)
		return NULL;
	puts("The groups of this user are unknown, so all that have a role count. Name them with "
	     "'--group'.\n");
	state_client_deinit(&e->client);
	e->client = (struct state_client){ 0 };
	return ending_prepare(e);
}

/* ---- the commands ---- */

static struct err *select_credentials(struct ending *e)
{
	const struct call *call = e->call;
	const int64_t since_ms = call_number(call, "since");
	char *rest;

	if (call_has(call, "since") && (since_ms <= 0 || since_ms > system_wall_ms()))
		return err_new(
			ERR_BAD_REQUEST,
			"option '--since' must be a time in the past, or a duration such as 3h");
	e->facts.since_s = since_ms / 1000;
	if (strcmp(call_verb(call), "kubeconfig") == 0)
		return credentials_read_file(call->a, call->arguments[0], &e->own);
	ending_select_user(e, call->arguments[0]);
	e->facts.groups = value_list();
	rest = arena_strdup(call->a, call_text(call, "group") ?: "");
	for (const char *group; (group = strtok_r(rest, ", ", &rest)) != NULL;)
		value_append(call->a, &e->facts.groups, value_str(group));
	return NULL;
}

static struct err *answer_theft(struct ending *e)
{
	const struct call *call = e->call;
	struct ending_facts facts;
	struct ending_plan plan;
	struct err *failure;

	TRY(select_credentials(e));
	TRY(ending_prepare(e));
	if (e->facts.user == NULL && e->facts.own->n_credential == 0)
		return err_new(ERR_NOT_FOUND, "'%s' has no credential of this cluster",
			       call->arguments[0]);
	if (e->facts.own->n_credential == 0)
		TRY(value_count(&e->facts.groups) > 0 ? check_groups(e) : assume_groups(e));
	facts = e->facts;
	plan = e->plan;
	ending_print(e);
	if (!call_has(call, "since"))
		puts("\nWithout '--since', all that was ever issued under these names ends, but "
		     "not "
		     "what an administrator may have issued under another user's name.");
	print_changes(e);
	if (call_has(call, "dry-run")) {
		print_tasks(call->a, &facts, &plan);
		return NULL;
	}
	TRY(confirm_destruction(call, "this ends these credentials for good"));
	failure = ending_carry_out(e);
	if (failure == NULL)
		puts("\nThe credentials have ended.");
	print_tasks(call->a, &facts, &plan);
	return failure;
}

struct err *run_stolen_user(struct call *call)
{
	struct ending e = { call, TRIPOD__V1__CREDENTIALS_REQUEST__INIT };
	struct err *failure = answer_theft(&e);

	state_client_deinit(&e.client);
	return failure;
}
