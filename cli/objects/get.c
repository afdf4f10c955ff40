/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod get` reads objects over tripod.v1.State from the first master that responds.
 *
 *   OBJECT | LIST page by page -> [WATCH from its revision]
 *
 * A watch that loses its master continues at the next one, after the last event. If the masters no
 * longer have the changes since then, it begins again with the list.
 */
#include "cli/objects/get.h"

#include <stdio.h>

#include "api/machinery/status.h"
#include "cli/client/state_client.h"
#include "daemon/client/terminal.h"

#define DEAD_MS    3000
#define RESUME_MS  500
#define SILENCE_MS 90000 /* Of a watch, which gets a bookmark every minute. */

/* The command line. Name and selectors are "" if they are not given. */
struct get_words {
	const char *ns, *labels, *fields;
	const char *kind, *name;
	const char *at; /* NULL: now. */
	bool all, watch;
};

enum get_phase { PHASE_OBJECT, PHASE_LIST, PHASE_WATCH, PHASE_DONE };

struct getter {
	struct get_words words;
	struct arena *a;
	struct loop *loop;
	struct state_client client;
	struct rpc rpc;
	enum get_phase phase; /* Of the next call, once the present one has its response. */
	bool answered;        /* By this master. Only a watch then tries another. */
	struct get_printer printer;
	Tripod__V1__ResourceName name;
	char *token;
	char revision[24]; /* Of the list, then of the last event. */
};

/* ---- responses ---- */

/* After the last page. */
static struct err *end_list(struct getter *g)
{
	const struct get_words *w = &g->words;

	if (w->name[0] != '\0' && g->printer.count == 0)
		return status_not_found(g->name.group, g->name.resource, w->name);
	g->phase = w->watch ? PHASE_WATCH : PHASE_DONE;
	return w->watch && !g->printer.stream ? get_print_follow(&g->printer) : NULL;
}

static struct err *on_page(struct rpc *r, const void *message)
{
	struct getter *g = container_of(r, struct getter, rpc);
	const Tripod__V1__ListResponse *page = message;

	g->answered = true;
	for (size_t i = 0; i < page->n_object; i++)
		TRY(get_print(&g->printer, page->object[i]));
	g->token = arena_strdup(g->a, page->continue_token);
	snprintf(g->revision, sizeof(g->revision), "%s", page->resource_version);
	return g->token[0] != '\0' ? NULL : end_list(g);
}

static struct err *on_object(struct rpc *r, const void *message)
{
	struct getter *g = container_of(r, struct getter, rpc);
	const Tripod__V1__Object *object = message;

	g->answered = true;
	g->phase = PHASE_DONE;
	return get_print(&g->printer, object);
}

static struct err *on_event(struct rpc *r, const void *message)
{
	struct getter *g = container_of(r, struct getter, rpc);
	const Tripod__V1__WatchEvent *event = message;

	g->answered = true;
	if (event->object != NULL)
		snprintf(g->revision, sizeof(g->revision), "%s", event->object->resource_version);
	if (event->type != TRIPOD__V1__WATCH_EVENT__TYPE__BOOKMARK && event->object != NULL)
		TRY(get_print(&g->printer, event->object));
	return NULL;
}

/* ---- requests ---- */

static char *make_field_selector(struct getter *g)
{
	if (g->words.name[0] == '\0')
		return (char *)g->words.fields;
	return state_client_select_name(g->a, g->words.name);
}

static Tripod__V1__ListRequest make_list_request(struct getter *g)
{
	Tripod__V1__ListRequest q = TRIPOD__V1__LIST_REQUEST__INIT;

	q.name = &g->name;
	q.label_selector = (char *)g->words.labels;
	q.field_selector = make_field_selector(g);
	if (g->token != NULL)
		q.continue_token = g->token;
	return q;
}

static void request_object(struct getter *g)
{
	Tripod__V1__GetRequest q = TRIPOD__V1__GET_REQUEST__INIT;

	q.name = &g->name;
	rpc_expect(&g->rpc, &tripod__v1__object__descriptor, on_object);
	rpc_send(&g->rpc, "/tripod.v1.State/Get", STATE_ANSWER_MS, &q.base);
}

static void request_page(struct getter *g)
{
	Tripod__V1__ListRequest q = make_list_request(g);

	rpc_expect(&g->rpc, &tripod__v1__list_response__descriptor, on_page);
	rpc_send(&g->rpc, "/tripod.v1.State/List", STATE_ANSWER_MS, &q.base);
}

static void request_watch(struct getter *g)
{
	Tripod__V1__WatchRequest q = TRIPOD__V1__WATCH_REQUEST__INIT;

	q.name = &g->name;
	q.resource_version = g->revision;
	q.label_selector = (char *)g->words.labels;
	q.field_selector = make_field_selector(g);
	g->rpc.silence_ms = SILENCE_MS;
	rpc_expect(&g->rpc, &tripod__v1__watch_event__descriptor, on_event);
	rpc_send(&g->rpc, "/tripod.v1.State/Watch", 0, &q.base);
}

static void request_next(struct rpc *r)
{
	struct getter *g = container_of(r, struct getter, rpc);

	if (g->phase == PHASE_OBJECT)
		request_object(g);
	else if (g->phase == PHASE_WATCH)
		request_watch(g);
	else if (g->phase != PHASE_DONE)
		request_page(g);
}

static struct err *call_master(struct getter *g, size_t i)
{
	struct request_target to = g->client.targets[i];

	to.dead_after_ms = g->words.watch ? DEAD_MS : 0;
	g->answered = false;
	g->rpc = (struct rpc){ .on_success = request_next };
	TRY(rpc_open(&g->rpc, g->loop, &to));
	request_next(&g->rpc);
	return rpc_wait(&g->rpc);
}

static void list_again(struct getter *g)
{
	progress("the watch may have missed changes and deletions; it begins again with the "
		 "present objects");
	g->phase = PHASE_LIST;
	g->token = NULL;
	request_pause(RESUME_MS);
}

static struct err *call_masters(struct getter *g)
{
	for (size_t i = g->client.current;; i = (i + 1) % g->client.target_count) {
		struct err *e = call_master(g, i);
		bool watches = g->printer.stream;

		if (e == NULL)
			return NULL;
		if (watches && e->code == ERR_COMPACTED) {
			err_free(e);
			list_again(g);
			continue;
		}
		if (!state_client_lost_master(e) ||
		    (!watches && (g->answered || i + 1 == g->client.target_count)))
			return e;
		if (g->answered)
			progress("%s; the watch continues when a master answers", e->message);
		else if (watches)
			request_pause(RESUME_MS);
		err_free(e);
	}
}

/* ---- the past ---- */

static struct err *read_past(struct getter *g)
{
	Tripod__V1__GetAtRequest one = TRIPOD__V1__GET_AT_REQUEST__INIT;
	Tripod__V1__GetRequest get = TRIPOD__V1__GET_REQUEST__INIT;
	Tripod__V1__ListAtRequest all = TRIPOD__V1__LIST_AT_REQUEST__INIT;

	one.at = all.at = (char *)g->words.at;
	if (g->phase == PHASE_OBJECT) {
		get.name = &g->name;
		one.get = &get;
		rpc_expect(&g->rpc, &tripod__v1__object__descriptor, on_object);
		return state_client_call(&g->client, &g->rpc, "/tripod.v1.State/GetAt", &one.base);
	}
	rpc_expect(&g->rpc, &tripod__v1__list_response__descriptor, on_page);
	while (g->phase == PHASE_LIST) {
		Tripod__V1__ListRequest list = make_list_request(g);

		all.list = &list;
		TRY(state_client_call(&g->client, &g->rpc, "/tripod.v1.State/ListAt", &all.base));
	}
	return NULL;
}

/* ---- the command ---- */

static enum get_output find_output(const char *text)
{
	static const char *const names[] = { [GET_TABLE] = "table",
					     [GET_WIDE] = "wide",
					     [GET_NAME] = "name",
					     [GET_JSON] = "json",
					     [GET_YAML] = "yaml" };
	enum get_output output = GET_YAML;

	while (output > GET_TABLE && strcmp(names[output], text) != 0)
		output--;
	return output;
}

static struct err *read_arguments(const struct call *call, struct get_words *w)
{
	/* Scripts pass an empty variable to get the list. */
	if (call->arguments[1] != NULL && call->arguments[1][0] == '\0')
		call->arguments[1] = NULL;
	TRY(state_client_split(call, &w->kind, &w->name));
	if (w->name[0] == '\0')
		return NULL;
	if (w->all)
		return err_new(ERR_BAD_REQUEST, "a name and '--all-namespaces' exclude each other");
	if (w->labels[0] != '\0' || w->fields[0] != '\0')
		return err_new(ERR_BAD_REQUEST, "a name and a selector exclude each other");
	return NULL;
}

static struct err *prepare_calls(struct getter *g, const struct call *call)
{
	const struct get_words *w = &g->words;
	struct state_client *c = &g->client;

	TRY(read_arguments(call, &g->words));
	g->printer.output = find_output(call_text(call, "output"));
	g->printer.list = w->name[0] == '\0' && !w->watch;
	tripod__v1__resource_name__init(&g->name);
	TRY(state_client_init(c, call));
	c->at = w->at;
	TRY(state_client_find_kind(c, w->kind, w->all ? "" : w->ns, &g->name));
	g->name.version = (char *)type_version(kind_type(c->schema, c->kind));
	g->printer.schema = c->schema;
	g->printer.kind = c->kind;
	g->printer.namespaces = w->all && (c->kind->flags & KIND_NAMESPACED) != 0;
	/* A watch needs the revision of a list: that of one object may be compacted. */
	g->phase = w->name[0] != '\0' && !w->watch ? PHASE_OBJECT : PHASE_LIST;
	if (g->phase == PHASE_OBJECT)
		g->name.name = (char *)w->name;
	return NULL;
}

static struct err *show_objects(struct getter *g)
{
	enum get_output output = g->printer.output;
	struct err *e;

	if (g->words.at != NULL) {
		e = read_past(g);
	} else {
		g->loop = loop_new("get");
		e = call_masters(g);
		loop_free(g->loop);
	}
	if (e != NULL && g->printer.count > 0)
		err_free(get_print_end(&g->printer));
	TRY(e);
	if (g->printer.count > 0 || g->words.watch || (output != GET_TABLE && output != GET_WIDE))
		return get_print_end(&g->printer);
	if (g->name.namespace_[0] != '\0')
		fprintf(stderr, "No %s found in the namespace %s.\n", g->name.resource,
			g->name.namespace_);
	else
		fprintf(stderr, "No %s found.\n", g->name.resource);
	return NULL;
}

struct err *run_get(struct call *call)
{
	struct getter g = { .a = call->a,
			    .words = { .ns = call_text(call, "namespace"),
				       .labels = call_text(call, "selector") ?: "",
				       .fields = call_text(call, "field-selector") ?: "",
				       .at = state_client_moment(call, "at")
						     ?: call_text(call, "revision"),
				       .all = call_has(call, "all-namespaces"),
				       .watch = call_has(call, "watch") } };
	struct err *e;

	e = prepare_calls(&g, call) ?: show_objects(&g);
	buf_deinit(&g.printer.rows);
	state_client_deinit(&g.client);
	return e;
}
