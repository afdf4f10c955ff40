/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: calls tripod.v1.State at the first master that can answer. With a master's configuration
 * file it begins with that master's local socket, if it exists: that needs no certificate and is not
 * subject to load limits.
 */
#include "cli/client/state_client.h"

#include <stdio.h>
#include <unistd.h>

#include "api/machinery/custom/custom.h"
#include "api/machinery/kind_names.h"
#include "api/machinery/metadata.h"
#include "cli/client/find.h"
#include "cli/client/rights.h"
#include "daemon/client/terminal.h"

#define RETRY_PAUSE_MS 500
#define RETRY_CALL_MS  15000
#define CONNECT_MS     5000

struct err *state_client_init(struct state_client *c, const struct call *call)
{
	struct masters *m = &c->masters;
	scoped_err struct err *no_socket = NULL;

	TRY(masters_find(call, m));
	if (m->local != NULL && access(arena_printf(call->a, "%s/api.sock", m->local), W_OK) == 0) {
		no_socket = masters_socket(m->local, &c->targets[0]);
		c->target_count = no_socket == NULL;
	}
	for (size_t i = 0; i < m->count; i++) {
		TRY(masters_target(m, MASTERS_GRPC, m->addresses[i], &c->targets[c->target_count]));
		c->targets[c->target_count++].connect_ms = CONNECT_MS;
	}
	return NULL;
}

const char *state_client_moment(const struct call *call, const char *option)
{
	const char *text = call_text(call, option);

	if (text != NULL && call_number(call, option) == 0 && isatty(STDERR_FILENO))
		progress("%s is taken as a revision; for a time, write for example '%ss ago'", text,
			 text);
	return text;
}

void state_client_deinit(struct state_client *c)
{
	custom_unref(c->custom);
	masters_deinit(&c->masters);
}

/* ---- calls ---- */

/* Errors of the output, such as a closed pipe, have the same codes. */
bool state_client_lost_master(const struct err *e)
{
	return request_is_unanswered(e) && ferror(stdout) == 0;
}

struct err *state_client_bad_response(void)
{
	return err_new(ERR_PROTOCOL, "the master has sent an invalid response");
}

struct err *state_client_call(struct state_client *c, struct rpc *r, const char *method,
			      const ProtobufCMessage *request)
{
	struct err *refusal = NULL;

	r->silence_ms = STATE_ANSWER_MS;
	for (size_t i = 0; i < c->target_count; i++) {
		struct err *e = rpc_call(r, &c->targets[c->current], method, 0, request);

		if (e == NULL || (!state_client_lost_master(e) && e->code != ERR_COMPACTED &&
				  e->code != ERR_UNIMPLEMENTED)) {
			err_free(refusal);
			return e;
		}
		/* The answer of a master with history says most. */
		if (refusal != NULL && refusal->code == ERR_COMPACTED) {
			err_free(e);
		} else {
			err_free(refusal);
			refusal = e;
		}
		c->current = (c->current + 1) % c->target_count;
	}
	return refusal;
}

/* ---- the kind ---- */

struct err *state_client_split(const struct call *call, const char **ret_kind,
			       const char **ret_name)
{
	char **rest = call->arguments;
	const char *slash = rest[0] == NULL ? NULL : strchr(rest[0], '/');
	const char *name;

	if (rest[0] == NULL || rest[0][0] == '\0' || slash == rest[0])
		return err_new(ERR_BAD_REQUEST, "a kind is required (see 'tripod %s --help')",
			       call_verb(call));
	if (slash != NULL && rest[1] != NULL)
		return err_new(ERR_BAD_REQUEST, "unexpected argument '%s' after KIND/NAME",
			       rest[1]);
	name = slash != NULL ? slash + 1 : rest[1];
	*ret_kind = arena_strndup(call->a, rest[0], strcspn(rest[0], "/"));
	*ret_name = name != NULL ? name : "";
	return name != NULL && name[0] == '\0' ? err_new(ERR_BAD_REQUEST, "the name is empty")
					       : NULL;
}

char *state_client_select_name(struct arena *a, const char *name)
{
	scoped_buf text = { 0 };

	buf_add_str(&text, "metadata.name=");
	for (const char *c = name; *c != '\0'; c++)
		buf_printf(&text, "%s%c", strchr("\\,=", *c) != NULL ? "\\" : "", *c);
	return arena_text(a, buf_bytes(&text));
}

struct kind_search {
	struct rpc rpc;
	struct state_client *client;
	const char *word;
	Tripod__V1__ListRequest request;
};

/* Keeps the definition if it has the name that the user wrote. */
static struct err *consider_definition(struct kind_search *s, const struct value *definition)
{
	const struct custom *first = s->client->custom;
	scoped_err struct err *not_served = NULL;
	struct custom *c = NULL;
	scoped_arena a = { 0 };

	not_served =
		custom_new(definition, kind_preferred_version(&a, definition), 0, CUSTOM_HEAD, &c);
	if (not_served != NULL || !kind_is_named(&c->schema, c->schema.kinds, s->word)) {
		custom_unref(c);
		return NULL;
	}
	if (first == NULL) {
		s->client->custom = c;
		return NULL;
	}
	custom_unref(c);
	return err_new(ERR_BAD_REQUEST, "'%s' may mean %s.%s or %s: write one of these", s->word,
		       schema_string(&first->schema, first->schema.kinds->plural),
		       type_group(kind_type(&first->schema, first->schema.kinds)),
		       metadata_name(&a, definition));
}

static struct err *on_definitions(struct rpc *r, const void *message)
{
	struct kind_search *s = container_of(r, struct kind_search, rpc);
	const Tripod__V1__ListResponse *page = message;

	for (size_t i = 0; i < page->n_object; i++) {
		const ProtobufCBinaryData *stored = &page->object[i]->value;
		struct value definition;
		scoped_arena a = { 0 };

		TRY(custom_definition_read(&a, BYTES(stored->data, stored->len), &definition,
					   NULL));
		TRY(consider_definition(s, &definition));
	}
	s->request.continue_token = arena_strdup(&s->client->masters.arena, page->continue_token);
	return NULL;
}

/* Discovery needs no right, but lacks the columns of a kind. */
static struct err *search_definitions(struct kind_search *s)
{
	struct masters *m = &s->client->masters;
	struct value outlines;
	struct err *e;

	do
		e = state_client_call(s->client, &s->rpc, "/tripod.v1.State/List",
				      &s->request.base);
	while (e == NULL && s->request.continue_token[0] != '\0');
	if (e == NULL || e->code != ERR_FORBIDDEN)
		return e;
	err_free(e);
	TRY(rights_discover_definitions(m, &m->arena, &outlines));
	VALUE_FOR(definition, &outlines)
		TRY(consider_definition(s, definition));
	return NULL;
}

static struct err *search_past_definitions(struct kind_search *s)
{
	Tripod__V1__ListAtRequest past = TRIPOD__V1__LIST_AT_REQUEST__INIT;
	scoped_err struct err *e = NULL;

	past.list = &s->request;
	past.at = (char *)s->client->at;
	do
		e = state_client_call(s->client, &s->rpc, "/tripod.v1.State/ListAt", &past.base);
	while (e == NULL && s->request.continue_token[0] != '\0');
	return e == NULL ? NULL
			 : err_new(ERR_BAD_REQUEST, "there is no kind or resource '%s' now, and %s",
				   s->word, e->message);
}

static struct err *find_custom_kind(struct state_client *c, const char *word)
{
	struct kind_search s = { .client = c, word, TRIPOD__V1__LIST_REQUEST__INIT };
	Tripod__V1__ResourceName name = TRIPOD__V1__RESOURCE_NAME__INIT;

	name.group = (char *)"apiextensions.k8s.io";
	name.resource = (char *)"customresourcedefinitions";
	s.request.name = &name;
	rpc_expect(&s.rpc, &tripod__v1__list_response__descriptor, on_definitions);
	TRY(search_definitions(&s));
	if (c->custom == NULL && c->at != NULL)
		TRY(search_past_definitions(&s));
	if (c->custom == NULL)
		return err_new(ERR_BAD_REQUEST, "there is no kind or resource '%s'", word);
	c->schema = &c->custom->schema;
	c->kind = c->schema->kinds;
	return NULL;
}

struct err *state_client_find_kind(struct state_client *c, const char *word, const char *ns,
				   Tripod__V1__ResourceName *name)
{
	c->schema = &schema_builtin;
	c->kind = kind_find_named(word);
	if (c->kind == NULL)
		TRY(find_custom_kind(c, word));
	name->group = (char *)type_group(kind_type(c->schema, c->kind));
	name->resource = (char *)schema_string(c->schema, c->kind->plural);
	if ((c->kind->flags & KIND_NAMESPACED) != 0)
		name->namespace_ = (char *)ns;
	return NULL;
}

struct err *state_client_retry(struct state_client *c, const char *path,
			       const ProtobufCMessage *request, uint64_t within_ms,
			       const ProtobufCMessageDescriptor *reply, struct arena *a, void *ret)
{
	struct wait wait = { within_ms, RETRY_PAUSE_MS, "a master" };

	for (;; c->current = (c->current + 1) % c->target_count) {
		struct request_target to = c->targets[c->current];
		struct err *e;

		to.timeout_ms = RETRY_CALL_MS;
		e = request_grpc(&to, path, request, reply, a, ret);
		if (!request_is_unanswered(e) || !wait_retry(&wait, e))
			return e;
	}
}
