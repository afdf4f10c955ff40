/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod undo` prints the steps of tripod.v1.State/Undo. If its master fails, the next one
 * repeats the undo of the same revision, and so continues it.
 */
#include <stdio.h>

#include "cli/objects/history.h"
#include "cli/objects/undo_deletions.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"

struct undoer {
	const struct call *call;
	const char *ns, *since, *labels;
	bool dry_run, force;
	long revision;
	struct state_client client;
	struct rpc rpc;
	Tripod__V1__ResourceName name;
	Tripod__V1__UndoRequest request;
	size_t steps;
};

static struct err *print_step(struct rpc *r, const void *message)
{
	struct undoer *u = container_of(r, struct undoer, rpc);
	const Tripod__V1__UndoStep *step = message;
	const char *ns =
		strcmp(u->name.resource, "namespaces") == 0 ? u->name.name : u->name.namespace_;
	scoped_arena a = { 0 };

	if (step->name == NULL)
		return state_client_bad_response();
	u->request.revision = step->revision;
	if (u->steps++ == 0)
		printf("Undo of revision %lld%s\n", (long long)step->revision,
		       u->dry_run ? " (dry run: nothing is changed)" : "");
	printf("%s%s%s\n",
	       history_subject(&a, &tripod__v1__undo_step__result__descriptor, (int)step->result,
			       step->name, ns),
	       step->reason[0] != '\0' ? ": " : "", terminal_printable(&a, step->reason));
	if (step->warning[0] != '\0')
		printf("    warning: %s\n", terminal_printable(&a, step->warning));
	history_print_diff(step->diff);
	return terminal_flush();
}

static struct err *request_undo(struct undoer *u, int64_t revision)
{
	u->request.name = &u->name;
	u->request.revision = revision;
	u->request.dry_run = u->dry_run;
	u->request.force = u->force;
	u->request.show_secrets = call_has(u->call, "show-secrets");
	rpc_expect(&u->rpc, &tripod__v1__undo_step__descriptor, print_step);
	return state_client_call(&u->client, &u->rpc, "/tripod.v1.State/Undo", &u->request.base);
}

/* Returns only errors that would also stop the other deletions. */
static struct err *undo_deletion(struct undoer *u, const struct deletion *d, size_t *failures)
{
	Tripod__V1__UndoStep step = TRIPOD__V1__UNDO_STEP__INIT;
	scoped_err struct err *e = NULL;

	u->name = d->name;
	u->steps = 0;
	if (d->is_ambiguous)
		e = err_new(ERR_CONFLICT,
			    "it was deleted several times; for this deletion, undo it alone with "
			    "'--revision %lld'",
			    (long long)d->revision);
	else
		e = request_undo(u, d->revision);
	if (e == NULL)
		return NULL;
	if (state_client_lost_master(e))
		return err_new(e->code, "%s; to continue, repeat the command", e->message);
	*failures += e->code != ERR_PRECONDITION;
	step.result = e->code == ERR_PRECONDITION ? TRIPOD__V1__UNDO_STEP__RESULT__SKIPPED
						  : TRIPOD__V1__UNDO_STEP__RESULT__FAILED;
	step.name = &u->name;
	step.revision = d->revision;
	step.reason = e->message;
	return u->steps == 0 ? print_step(&u->rpc, &step) : NULL;
}

static struct err *undo_deletions(struct undoer *u)
{
	struct deletions found = { u->call->a, &u->client, &u->name, u->since, u->labels };
	const char *kind = NULL, *name = "";
	size_t failures = 0;

	if (u->call->arguments[0] != NULL)
		TRY(state_client_split(u->call, &kind, &name));
	if (name[0] != '\0' || u->ns[0] == '\0')
		return err_new(ERR_BAD_REQUEST,
			       "'--deleted-since' excludes a name and an empty namespace");
	TRY(state_client_init(&u->client, u->call));
	if (kind != NULL)
		TRY(state_client_find_kind(&u->client, kind, u->ns, &u->name));
	else
		u->name.namespace_ = (char *)u->ns;
	TRY(deletions_find(&found));
	if (found.count == 0)
		return err_new(ERR_NOT_FOUND, "no client has deleted such an object%s%s since then",
			       u->name.namespace_[0] != '\0' ? " in the namespace " : "",
			       u->name.namespace_);
	for (size_t i = 0; i < found.count; i++)
		TRY(undo_deletion(u, found.items[i], &failures));
	return failures == 0
		       ? NULL
		       : err_new(ERR_CONFLICT, "%zu of %zu deletions were not undone completely",
				 failures, found.count);
}

static struct err *undo_change(struct undoer *u)
{
	const char *kind, *name;
	struct err *e;

	TRY(state_client_split(u->call, &kind, &name));
	if (name[0] == '\0')
		return err_new(ERR_BAD_REQUEST, "a name is required (see 'tripod undo --help')");
	TRY(state_client_init(&u->client, u->call));
	TRY(state_client_find_kind(&u->client, kind, u->ns, &u->name));
	u->name.name = (char *)name;
	e = request_undo(u, u->revision);
	if (e != NULL && u->steps > 0 && !u->dry_run)
		progress("to continue, repeat the command with '--revision %lld'",
			 (long long)u->request.revision);
	return err_wrap(e, "%s/%s%s%s", u->name.resource, name,
			u->name.namespace_[0] != '\0' ? " in the namespace " : "",
			u->name.namespace_);
}

struct err *run_undo(struct call *call)
{
	struct undoer u = { .call = call,
			    .ns = call_text(call, "namespace"),
			    .since = state_client_moment(call, "deleted-since"),
			    .labels = call_text(call, "selector"),
			    .dry_run = call_has(call, "dry-run"),
			    .force = call_has(call, "force"),
			    .revision = call_number(call, "revision"),
			    .name = TRIPOD__V1__RESOURCE_NAME__INIT,
			    .request = TRIPOD__V1__UNDO_REQUEST__INIT };
	struct err *e;

	e = (u.since != NULL ? undo_deletions : undo_change)(&u);
	state_client_deinit(&u.client);
	return e;
}
