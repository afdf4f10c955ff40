/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod history` prints pages of tripod.v1.State/History, and then where they end: at the
 * limit, or where the longest history of any master begins.
 */
#include "cli/objects/history.h"

#include <stdio.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "api/server/history/object_key.h"
#include "cli/client/state_client.h"
#include "daemon/client/terminal.h"
#include "cli/output/listing.h"

struct lister {
	const struct call *call;
	bool diff, brief, status, show_secrets, people;
	const char *user; /* "": any. */
	long limit, revision;
	struct state_client client;
	struct rpc rpc;
	Tripod__V1__ResourceName name;
	/* For a kind without a definition, which is picked from the changes of all kinds. */
	const char *only_resource, *only_name;
	long count;
	int64_t since_revision, since_ms, rights_revision;
};

static const char *format_time(struct arena *a, int64_t time_ms)
{
	return time_ms == 0 ? "unknown" : arena_time_text(a, time_ms);
}

/* In one line. */
static struct err *print_json(const Tripod__V1__Change *c)
{
	const ProtobufCEnumValue *type = protobuf_c_enum_descriptor_get_value(
		&tripod__v1__change__type__descriptor, (int)c->type);
	scoped_arena a = { 0 };
	struct value line = OBJECT_OF(
		&a, { "revision", value_int(c->revision) }, { "timeMs", value_int(c->time_ms) },
		{ "type", value_str(type != NULL ? type->name : "UNKNOWN") },
		{ "group", value_str(c->name->group) },
		{ "resource", value_str(c->name->resource) },
		{ "namespace", value_str(c->name->namespace_) },
		{ "name", value_str(c->name->name) }, { "user", value_str(c->user) },
		{ "undoes", value_int(c->undoes) }, { "diff", value_str(c->diff) });

	puts(arena_json_text(&a, &line));
	return terminal_flush();
}

static bool is_wanted(const struct lister *l, const Tripod__V1__ResourceName *n)
{
	const struct object_name name = { n->group, n->resource, n->namespace_, n->name };

	return l->only_resource == NULL ||
	       (object_name_is(&name, l->only_resource) &&
		(l->only_name[0] == '\0' || strcmp(l->only_name, n->name) == 0));
}

static struct err *print_change(struct lister *l, const Tripod__V1__Change *c)
{
	scoped_arena a = { 0 };
	struct listing table = { .a = &a, .widths = { 10, 20 } };
	const char *subject;

	if (c->name == NULL)
		return state_client_bad_response();
	if (!is_wanted(l, c->name))
		return NULL;
	l->count++;
	if (call_wants_json(l->call))
		return print_json(c);
	if (l->count == 1)
		LISTING_ROW(&table, "REVISION", "TIME", "CHANGE");
	subject = history_subject(&a, &tripod__v1__change__type__descriptor, (int)c->type, c->name,
				  l->name.namespace_);
	LISTING_ROW(&table, listing_number(&table, c->revision), format_time(&a, c->time_ms),
		    arena_printf(&a, c->undoes != 0 ? "%s by %s (undo of %lld)" : "%s by %s",
				 subject, c->user[0] != '\0' ? c->user : "an unknown user",
				 (long long)c->undoes));
	listing_print(&table);
	history_print_diff(c->diff);
	return terminal_flush();
}

static struct err *on_page(struct rpc *r, const void *message)
{
	struct lister *l = container_of(r, struct lister, rpc);
	const Tripod__V1__HistoryResponse *page = message;

	if ((l->people || l->user[0] != '\0') && !page->filtered)
		return err_new(
			ERR_PRECONDITION,
			"the master runs an older Tripod, which lacks '--people' and '--by'");
	for (size_t i = 0; i < page->n_change; i++)
		TRY(print_change(l, page->change[i]));
	l->revision = page->next_revision;
	l->since_revision = page->since_revision;
	l->since_ms = page->since_ms;
	l->rights_revision = max(l->rights_revision, page->rights_revision);
	return NULL;
}

static struct err *request_page(struct lister *l, int64_t revision)
{
	Tripod__V1__HistoryRequest q = TRIPOD__V1__HISTORY_REQUEST__INIT;

	q.name = &l->name;
	q.status = l->status;
	q.diff = l->diff || l->show_secrets || (l->name.name[0] != '\0' && !l->brief);
	q.show_secrets = l->show_secrets;
	q.people = l->people;
	q.user = (char *)l->user;
	q.revision = revision;
	q.limit = l->limit == 0 ? 0 : l->limit - l->count;
	rpc_expect(&l->rpc, &tripod__v1__history_response__descriptor, on_page);
	return state_client_call(&l->client, &l->rpc, "/tripod.v1.State/History", &q.base);
}

static struct err *list_changes(struct lister *l)
{
	TRY(request_page(l, l->revision));
	while ((l->limit == 0 || l->count < l->limit) &&
	       (l->revision != 0 || l->since_revision > 1)) {
		/* After the last page of one master, another one may have earlier changes. */
		struct err *e = request_page(l, l->revision != 0 ? l->revision : l->since_revision);

		if (e != NULL && e->code == ERR_COMPACTED && l->revision == 0) {
			err_free(e);
			break;
		}
		TRY(e);
	}
	if (l->revision != 0)
		fprintf(stderr, "For earlier changes add '--revision %ld'.\n", l->revision);
	else if (l->rights_revision != 0)
		fprintf(stderr, "%sYour rights reach back to revision %lld.\n",
			l->count == 0 ? "No changes found. " : "", (long long)l->rights_revision);
	else
		fprintf(stderr, "%sThe history begins at %s.\n",
			l->count == 0 ? "No changes found. " : "",
			format_time(l->call->a, l->since_ms + 999));
	return NULL;
}

/* Takes `unknown`, the error for a kind that has no changes either. */
static struct err *list_undefined(struct lister *l, const char *kind, const char *ns,
				  struct err *unknown)
{
	struct err *e = NULL;

	l->only_resource = kind;
	l->only_name = l->name.name;
	l->diff |= l->only_name[0] != '\0' && !l->brief;
	l->name.name = (char *)"";
	l->name.namespace_ = (char *)ns;
	if (strchr(kind, '.') != NULL)
		e = list_changes(l);
	if (e == NULL && l->count == 0)
		e = err_new(ERR_BAD_REQUEST,
			    "%s; write a kind whose definition is deleted as PLURAL.GROUP",
			    unknown->message);
	err_free(unknown);
	return e;
}

static struct err *show_history(struct lister *l, char **rest)
{
	bool all = call_has(l->call, "all-namespaces");
	const char *kind = NULL, *name = "", *ns = all ? "" : call_text(l->call, "namespace");
	struct err *e = NULL;

	if (rest[0] != NULL)
		TRY(state_client_split(l->call, &kind, &name));
	if (all && name[0] != '\0')
		return err_new(ERR_BAD_REQUEST, "a name and '--all-namespaces' exclude each other");
	TRY(state_client_init(&l->client, l->call));
	l->name.name = (char *)name;
	if (kind != NULL)
		e = state_client_find_kind(&l->client, kind, ns, &l->name);
	else
		l->name.namespace_ = (char *)ns;
	if (e != NULL && e->code == ERR_BAD_REQUEST && l->client.custom == NULL)
		return list_undefined(l, kind, ns, e);
	TRY(e);
	return list_changes(l);
}

struct err *run_history(struct call *call)
{
	struct lister l = { .call = call,
			    .diff = call_has(call, "diff"),
			    .brief = call_has(call, "brief"),
			    .status = call_has(call, "status"),
			    .show_secrets = call_has(call, "show-secrets"),
			    .people = call_has(call, "people"),
			    .user = call_text(call, "by") ?: "",
			    .limit = call_number(call, "limit"),
			    .revision = call_number(call, "revision"),
			    .name = TRIPOD__V1__RESOURCE_NAME__INIT };
	struct err *e = show_history(&l, call->arguments);

	state_client_deinit(&l.client);
	return e;
}
