/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the request pipeline, from the header to the verb.
 *
 *   header complete: attributes -> encoding -> authenticate -> impersonate -> flow control ->
 *                    authorize -> find the resource
 *   body complete:   seats -> options -> verb
 *
 * The first error is the response; the rest of a body is then discarded (net/ handles the
 * connection). A request has its own arena since a store operation may end after the exchange; it
 * counts for flow control until then.
 */
#include <stdio.h>

#include "api/machinery/api_features.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/timestamp.h"
#include "api/server/aggregate/aggregate.h"
#include "api/server/audit/record.h"
#include "api/server/auth/auth.h"
#include "api/server/auth/lasting_rights.h"
#include "api/server/custom_kinds.h"
#include "api/server/fairness/fairness.h"
#include "api/server/flow.h"
#include "api/server/local.h"
#include "api/server/login/login.h"
#include "api/server/long_request.h"
#include "api/server/negotiate.h"
#include "api/server/options.h"
#include "api/server/request_metrics.h"
#include "api/server/auth/review.h"
#include "api/server/request_wait.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/subresource.h"
#include "api/server/verbs/verbs.h"
#include "api/server/webhook/webhook.h"
#include "base/limits.h"
#include "net/http/http_guard.h"

/* First blocks of the arena of a request. */
#define ARENA_BYTES       8192
#define ARENA_WATCH_BYTES 2560

struct store *api_store(const struct api_server *s)
{
	return s->config.store;
}

/* ---- lifetime ---- */

struct api_request *request_ref(struct api_request *r)
{
	r->refs++;
	return r;
}

void request_unref(struct api_request *r)
{
	struct api_server *s = r->server;

	if (--r->refs > 0)
		return;
	work_forget(r);
	lasting_rights_end(r);
	flow_release(r);
	audit_request_release(r);
	buf_deinit(&r->body);
	webhooks_forget(r);
	api_release_kinds(r);
	arena_deinit(&r->arena);
	free(r);
	if (--s->requests == 0 && s->stopping)
		api_server_end(s);
}

bool request_count_bytes(struct api_request *r, size_t more)
{
	/* Sessions of agents have limits of their own. */
	if (r->x == NULL || r->x->conn == NULL)
		return true;
	if (r->a != &r->arena)
		more += r->a->used;
	return flow_hold_bytes(r, http_held_bytes(r->x) + r->arena.used + r->body.len + more);
}

void request_claim(struct api_request *r)
{
	const bool is_stream = attributes_long_running(&r->at);

	http_claim(r->x, is_stream ? HTTP_READER_PATIENT : HTTP_READER_PROMPT);
	if (is_stream)
		lasting_rights_begin(r);
	/* The client of a watch can continue on a new connection, and loses nothing. */
	if (is_stream && r->x->conn != NULL && strcmp(r->at.verb, "watch") != 0)
		conn_set_liveness(r->x->conn, CONN_LIVENESS_OF_STREAMS);
}

#define WARNINGS_MAX        32
#define SHORT_WARNING_BYTES 256

/* Warnings quote what the client has sent, and clients refuse large headers. */
static void shorten_warning(const struct api_request *r, struct bytes *text)
{
	size_t bytes = text->len;

	for (size_t i = 0; i < r->warning_count; i++)
		bytes += strlen(r->warnings[i]);
	if (bytes <= (size_t)LIMIT_WARNING_BYTES || text->len <= SHORT_WARNING_BYTES)
		return;
	text->len = SHORT_WARNING_BYTES;
	while (text->len > 0 && (text->data[text->len] & 0xc0) == 0x80)
		text->len--; /* Not inside a character. */
}

void request_warn(struct api_request *r, const char *fmt, ...)
{
	va_list args;
	struct err *text;
	struct bytes shown;
	/* Warnings outlive the arena of a step. Requests on the stack have no other, and no references. */
	struct arena *a = r->refs > 0 ? &r->arena : r->a;
	scoped_buf quoted = { 0 };

	if (r->warnings == NULL)
		r->warnings = arena_alloc(a, WARNINGS_MAX * sizeof(*r->warnings));
	if (r->warning_count == WARNINGS_MAX)
		return;
	va_start(args, fmt);
	text = err_newv(ERR_INTERNAL, fmt, args);
	va_end(args);
	/* RFC 7234, 5.5: warn-code, agent "-", quoted text. */
	buf_add_str(&quoted, "299 - \"");
	shown = BYTES_STR(text->message);
	shorten_warning(r, &shown);
	for (const char *c = text->message; c < text->message + shown.len; c++) {
		if (*c == '"' || *c == '\\')
			buf_add_byte(&quoted, '\\');
		if ((unsigned char)*c >= 0x20 && *c != 0x7f)
			buf_add_byte(&quoted, (uint8_t)*c);
	}
	buf_add_byte(&quoted, '"');
	err_free(text);
	for (size_t i = 0; i < r->warning_count; i++) {
		if (bytes_eq_str(buf_bytes(&quoted), r->warnings[i]))
			return;
	}
	r->warnings[r->warning_count++] = arena_dup(a, quoted.data, quoted.len);
}

const char *api_manager_name(struct api_request *r)
{
	struct bytes agent = r->x == NULL ? BYTES(NULL, 0) : http_header_get(r->x, "user-agent");
	size_t len = 0;

	if (r->options.field_manager[0] != '\0')
		return r->options.field_manager;
	while (len < agent.len && len < 128 && agent.data[len] != '/' && agent.data[len] >= 0x20)
		len++;
	return len == 0 ? "unknown" : arena_strndup(r->a, (const char *)agent.data, len);
}

/* ---- keys ---- */

const char *request_key(struct api_request *r, const char *name)
{
	scoped_buf key = { 0 };

	kind_storage_key(r->schema, r->kind,
			 (r->kind->flags & KIND_NAMESPACED) != 0 ? r->at.ns : NULL, name, &key);
	return arena_dup(r->a, key.data, key.len);
}

const char *request_prefix(struct api_request *r)
{
	return request_key(r, NULL);
}

bool api_key_exists(struct api_request *r, const char *key)
{
	struct store_kv *kv = store_get_now(api_store(r->server), BYTES_STR(key), NULL);

	store_kv_unref(kv);
	return kv != NULL;
}

/* ---- finding the resource ---- */

struct err *api_no_such_resource(void)
{
	return status_set_details(
		err_new(ERR_NOT_FOUND, "the server could not find the requested resource"), "", "",
		"", "");
}

struct err *api_no_such_method(void)
{
	return status_set_details(
		err_new(ERR_METHOD_NOT_ALLOWED,
			"the server does not allow this method on the requested resource"),
		"", "", "", "");
}

static bool kind_has_verb(const struct schema_kind *k, const char *verb)
{
	for (int v = 0; v < VERB_COUNT; v++) {
		if (strcmp(verb_name((enum verb)v), verb) == 0)
			return (k->verbs & (1u << v)) != 0;
	}
	return false;
}

/* Across all namespaces only lists and watches are possible: no path names a single object, and
 * deletecollection needs a namespace. */
static struct err *check_across_namespaces(const struct api_request *r)
{
	const char *verb = r->at.verb;

	if (strcmp(verb, "list") == 0 || strcmp(verb, "watch") == 0)
		return NULL;
	return r->at.name[0] == '\0' && kind_has_verb(r->kind, "list") ? api_no_such_method()
								       : api_no_such_resource();
}

/* Custom objects have no protobuf encoding, so the Accept header is evaluated again. */
static struct err *prepare_custom(struct api_request *r)
{
	if (r->custom->warning != NULL)
		request_warn(r, "%s", r->custom->warning);
	return negotiate_accept(r, http_header_get(r->x, "accept"));
}

static struct err *find_served(struct api_request *r)
{
	const struct attributes *at = &r->at;

	if (!api_find_request_kind(r))
		return api_no_such_resource();
	if (r->custom != NULL)
		TRY(prepare_custom(r));
	r->resource_type = kind_type(r->schema, r->kind);
	r->type = r->resource_type;
	/* Namespaced kinds need a namespace, cluster-scoped kinds have none. */
	if (at->ns[0] != '\0' && (r->kind->flags & KIND_NAMESPACED) == 0 &&
	    strcmp(at->resource, "namespaces") != 0)
		return api_no_such_resource();
	if (at->ns[0] == '\0' && (r->kind->flags & KIND_NAMESPACED) != 0)
		TRY(check_across_namespaces(r));
	if (at->subresource[0] != '\0')
		return subresource_find(r);
	/* Kinds that can only be created have no paths with a name. */
	if (at->name[0] != '\0' && r->custom == NULL && !kind_has_verb(r->kind, "get") &&
	    !kind_has_verb(r->kind, "delete"))
		return api_no_such_resource();
	if (r->x != NULL && strcmp(r->x->method, "HEAD") == 0)
		return api_no_such_method();
	/* A custom kind under deletion lists fewer verbs in discovery than it accepts. */
	if ((r->custom == NULL && !kind_has_verb(r->kind, at->verb)) || at->verb[0] == '\0')
		return api_no_such_method();
	if (strcmp(at->verb, "create") == 0 && at->name[0] != '\0')
		return api_no_such_method();
	if ((strcmp(at->verb, "update") == 0 || strcmp(at->verb, "patch") == 0) &&
	    at->name[0] == '\0')
		return api_no_such_method();
	return NULL;
}

static struct err *find_resource(struct api_request *r)
{
	if (api_local_of(r) == NULL && api_version_is_off(r->at.group, r->at.version))
		return api_no_such_resource();
	TRY(find_served(r));
	return r->shape != SHAPE_TABLE || negotiate_has_table(r)
		       ? NULL
		       : negotiate_accept(r, http_header_get(r->x, "accept"));
}

/* ---- steps ---- */

static const struct {
	const char *verb;
	void (*run)(struct api_request *r);
} verbs[] = {
	{ "get", verb_get },       { "list", verb_list },
	{ "watch", verb_watch },   { "create", verb_create },
	{ "update", verb_update }, { "patch", verb_patch },
	{ "delete", verb_delete }, { "deletecollection", verb_delete_collection },
};

/* Query and headers of a proxied request are meant for the target. */
static bool is_proxied(const struct attributes *at)
{
	return strcmp(at->subresource, "proxy") == 0;
}

static void dispatch_verb(struct api_request *r)
{
	struct query q = r->query;
	struct err *e;

	/* The deprecated watch paths are read-only. */
	if (strcmp(r->at.verb, "watch") == 0 && strcmp(r->x->method, "GET") != 0) {
		respond_error(r, api_no_such_method());
		return;
	}
	if (is_proxied(&r->at))
		q.count = 0;
	e = options_read(r, &q) ?: api_check_local_read(r);
	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	if (r->at.subresource[0] != '\0' && subresource_run(r))
		return;
	if (type_eq(r->type, type_builtin(K8S_CORE_V1_COMPONENT_STATUS))) {
		component_status_run(r);
		return;
	}
	if (strcmp(r->at.group, "metrics.k8s.io") == 0 && r->custom == NULL) {
		resource_metrics_run(r);
		return;
	}
	if (type_eq(r->type, type_builtin(K8S_CORE_V1_BINDING))) {
		bindings_run(r);
		return;
	}
	if ((r->kind->flags & KIND_NOT_STORED) != 0) {
		review_run(r);
		return;
	}
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		if (strcmp(verbs[i].verb, r->at.verb) == 0) {
			verbs[i].run(r);
			return;
		}
	}
	respond_error(r, api_no_such_method());
}

static bool is_read(const struct api_request *r)
{
	return strcmp(r->x->method, "GET") == 0 || strcmp(r->x->method, "HEAD") == 0;
}

/* Decoding takes a multiple of the body, which is known afterwards: it counts against the user's next
 * requests. */
static void run_verb(struct api_request *r)
{
	REQUEST_WORK(r);
	struct err *e;

	request_work_add(r, buf_bytes(&r->body));
	e = http_check_work(&work);
	if (e == NULL && !is_read(r) && !request_count_bytes(r, 0))
		e = flow_bytes_error();
	if (e != NULL) {
		respond_error(r, e);
		return;
	}
	dispatch_verb(r);
	(void)request_count_bytes(r, 0);
}

static struct err *identify_user(struct api_request *r)
{
	struct err *e = api_authenticate(r);
	REQUEST_WORK(r);

	audit_request_begin(r, e == NULL);
	if (e == NULL)
		e = api_impersonate(r);
	if (e != NULL) {
		flow_open_account(r, "", 1); /* Refusals take time too. */
		return e;
	}
	TRY(http_check_work(&work));
	fairness_classify(r);
	return audit_request_admit(r) ?: flow_enter(r);
}

/* Non-resource paths negotiate on their own (paths.c); their errors are JSON. */
static struct err *choose_encoding(struct api_request *r)
{
	if (!r->at.is_resource || is_proxied(&r->at))
		return NULL;
	return negotiate_accept(r, http_header_get(r->x, "accept"));
}

/* Errors that kube-apiserver reports before authentication. */
static struct err *check_url(struct api_request *r, bool valid)
{
	const char *timeout = query_get(&r->query, "timeout");
	struct err *e, *refusal;
	int64_t nanos;

	if (!valid)
		return err_new(ERR_BAD_REQUEST, "the path has an invalid URL escape");
	if (timeout[0] == '\0' || attributes_long_running(&r->at))
		return NULL;
	e = duration_parse(BYTES_STR(timeout), &nanos);
	if (e == NULL)
		return NULL;
	refusal = err_new(e->code, "invalid timeout specified in the request URL - %s", e->message);
	err_free(e);
	return refusal;
}

/* ---- the exchange ---- */

static void on_body(struct http_exchange *x, struct bytes part)
{
	struct api_request *r = x->data;
	REQUEST_WORK(r);

	if (r->ignores_body)
		return;
	if (r->on_part != NULL) {
		r->on_part(r, part);
	} else if (!r->answered && request_count_bytes(r, part.len)) {
		buf_add(&r->body, part.data, part.len);
	} else if (!r->answered) {
		buf_deinit(&r->body);
		respond_error(r, flow_bytes_error());
	}
}

struct verb_start {
	struct backlog_item step;
	struct api_request *r;
};

static void on_verb_start(struct backlog_item *step)
{
	struct api_request *r = container_of(step, struct verb_start, step)->r;

	if (r->x != NULL && !r->answered)
		run_verb(r);
	request_unref(r);
}

static void schedule_verb(struct api_request *r)
{
	struct verb_start *start = ARENA_NEW(r->a, struct verb_start);

	start->r = request_ref(r);
	flow_run(r, &start->step, on_verb_start);
}

static void on_admitted(struct api_request *r, struct err *e)
{
	if (e != NULL)
		respond_error(r, e);
	else if (r->is_long)
		long_request_submit(r);
	else if (attributes_long_running(&r->at))
		run_verb(r);
	else
		schedule_verb(r);
}

static void run_request(struct api_request *r)
{
	if (!r->answered)
		fairness_admit(r, on_admitted);
}

static void end_body(struct api_request *r)
{
	if (r->on_part == NULL)
		audit_request_read(r);
	if (r->finding)
		r->ended = true;
	else if (r->on_part != NULL)
		r->on_last_part(r);
	else
		run_request(r);
}

static void on_end(struct http_exchange *x)
{
	struct api_request *r = x->data;
	REQUEST_WORK(r);

	if (!r->ignores_body)
		end_body(r);
}

static void on_writable(struct http_exchange *x)
{
	struct api_request *r = x->data;
	REQUEST_WORK(r);

	(void)request_count_bytes(r, 0);
	if (r->on_writable != NULL && r->stream != NULL)
		r->on_writable(r);
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct api_request *r = x->data;
	REQUEST_WORK(r);

	api_request_count(r);
	audit_request_end(r);
	r->x = NULL;
	if (r->on_gone != NULL && r->stream != NULL)
		r->on_gone(r);
	request_unref(r);
}

static const struct http_ops request_ops = {
	.on_body = on_body, .on_end = on_end, .on_writable = on_writable, .on_done = on_done
};

/* ---- custom kinds, including those just defined through other masters ---- */

/* Discovery and OpenAPI contain custom kinds. */
static bool depends_on_custom_kinds(const struct attributes *at)
{
	return strncmp(at->path, "/apis", 5) == 0 || strncmp(at->path, "/openapi/", 9) == 0;
}

/* The path's group does not exist, so the response is not a Status. */
static void respond_not_found(struct api_request *r)
{
	respond_bytes(r, 404, "text/plain; charset=utf-8", BYTES_STR("404 page not found\n"));
}

static void on_document_admitted(struct api_request *r, struct err *e)
{
	r->finding = false;
	if (e != NULL)
		respond_error(r, e);
	else if (!api_non_resource_serve(r))
		respond_not_found(r);
	else if (r->ended && r->on_part != NULL && !r->finding)
		r->on_last_part(r);
}

/* A path that takes a body reads it in parts, so it cannot wait for a seat. */
static void serve_document(struct api_request *r)
{
	r->finding = true;
	if (is_read(r))
		fairness_admit(r, on_document_admitted);
	else
		on_document_admitted(r, NULL);
}

struct search {
	struct api_request *r;
	struct request_barrier barrier;
	struct err *unsure; /* Why this member's memory may be stale. */
	struct request_task job;
	struct custom *compiled;
};

static void continue_request(struct search *s)
{
	struct api_request *r = s->r;
	struct err *unsure = s->unsure, *e = NULL;

	r->finding = false;
	if (r->x == NULL || r->answered) {
		/* The client has left, or its body was refused. */
	} else if (aggregate_take(r)) {
		/* Another master has registered the API just now. */
	} else if (!r->at.is_resource) {
		serve_document(r);
	} else {
		e = find_resource(r);
		if (e != NULL && unsure != NULL && r->kind == NULL) {
			err_free(e);
			e = api_read_error(r, unsure);
		}
		if (e != NULL && e->code == ERR_NOT_FOUND && r->kind == NULL &&
		    !schema_has_group(r->at.group)) {
			err_free(e);
			respond_not_found(r);
		} else if (e != NULL) {
			respond_error(r, e);
		} else if (r->ended) {
			run_request(r);
		}
	}
	custom_unref(s->compiled);
	err_free(unsure);
	request_unref(r);
}

static void compile_kind(struct request_task *job)
{
	struct search *s = container_of(job, struct search, job);
	const struct attributes *at = &s->r->at;
	struct api_server *server = s->r->server;

	s->compiled = custom_kinds_find(server->kinds, api_store(server), at->group, at->version,
					at->resource);
}

static void on_compiled(struct request_task *job)
{
	continue_request(container_of(job, struct search, job));
}

/* Without a leader this member's memory is used; verbs that need a current state wait for it
 * themselves. */
static void on_barrier(struct request_barrier *b, const struct err *unsure, int64_t revision)
{
	struct search *s = container_of(b, struct search, barrier);
	struct api_request *r = s->r;
	const struct attributes *at = &r->at;

	if (unsure != NULL)
		s->unsure = err_copy(unsure);
	if (at->is_resource && custom_kinds_is_slow(r->server->kinds, api_store(r->server),
						    at->group, at->version, at->resource))
		request_task_submit(r, &s->job, compile_kind, on_compiled);
	else
		continue_request(s);
}

static void find_after_barrier(struct api_request *r)
{
	struct search *s = ARENA_NEW(r->a, struct search);

	s->r = request_ref(r);
	r->finding = true;
	request_await_revision(r, &s->barrier, 0, on_barrier);
}

/* ---- start ---- */

/* Takes ownership of both errors. A refusal takes precedence over NOT_ACCEPTABLE. */
static void route_request(struct api_request *r, struct err *refusal, struct err *unacceptable)
{
	struct err *e = refusal != NULL ? refusal : unacceptable;

	if (refusal != NULL)
		err_free(unacceptable);
	if (e == NULL)
		request_claim(r);
	else
		flow_release(r);
	if (e == NULL && aggregate_take(r))
		return;
	if (e == NULL && r->x->content_length > LIMIT_HTTP_BODY_BYTES)
		e = err_new(ERR_TOO_LARGE, "Request entity too large: limit is %lld",
			    (long long)LIMIT_HTTP_BODY_BYTES);
	r->is_long = e == NULL && long_request_is(r);
	if (r->is_long)
		return;
	if (e == NULL &&
	    (r->at.is_resource ? api_may_be_custom(&r->at) : depends_on_custom_kinds(&r->at))) {
		find_after_barrier(r);
	} else if (e == NULL && !r->at.is_resource) {
		serve_document(r);
	} else if (e == NULL) {
		e = find_resource(r);
		if (e == NULL && r->kind->warning != 0)
			request_warn(r, "%s", schema_string(r->schema, r->kind->warning));
	}
	if (e != NULL)
		respond_error(r, e);
}

static void authorize_again(struct api_request *r)
{
	struct err *unacceptable, *refusal;
	REQUEST_WORK(r);

	r->finding = false;
	if (r->x == NULL || r->answered)
		return;
	unacceptable = choose_encoding(r);
	refusal = api_check_authorized(r);
	audit_request_authorize(r, refusal == NULL);
	route_request(r, refusal, unacceptable);
	if (r->ended && r->x != NULL && r->on_part == NULL && !r->finding)
		run_request(r);
}

/* Errors are encoded as the client requested (apiserver's responsewriters.ErrorNegotiated), so
 * Accept is evaluated first. */
static void start_request(struct api_request *r)
{
	struct err *unacceptable = choose_encoding(r), *refusal = identify_user(r);

	if (refusal == NULL) {
		refusal = api_check_authorized(r);
		r->finding = auth_node_graph_wait(r, refusal == NULL, authorize_again) ||
			     (refusal != NULL && api_local_of(r) != NULL &&
			      login_await_decision(r, refusal, authorize_again));
		if (r->finding) {
			err_free(refusal);
			err_free(unacceptable);
			return;
		}
		audit_request_authorize(r, refusal == NULL);
	}
	route_request(r, refusal, unacceptable);
}

/* Thousands of watches keep their memory for hours and need less than other requests. The path is not
 * parsed yet; another request with this word only needs a second block. */
static size_t choose_arena_block(struct bytes path)
{
	return memmem(path.data, path.len, "watch", 5) == NULL ? ARENA_BYTES : ARENA_WATCH_BYTES;
}

static void serve_header(struct api_request *r, bool has_valid_path)
{
	REQUEST_WORK(r);
	struct http_exchange *x = r->x;
	struct err *e = http_check_work(&work) ?: check_url(r, has_valid_path);

	if (e == NULL) {
		start_request(r);
	} else {
		r->user = (struct user){ .name = "", .uid = "" };
		audit_request_begin(r, false);
		respond_error(r, e);
	}
	/* The body of a read means nothing, unless it is for another server. */
	r->ignores_body = is_read(r) && r->on_part == NULL && !is_proxied(&r->at) &&
			  x->conn != NULL && http_body_follows(x);
	if (r->ignores_body)
		end_body(r);
}

void api_request_begin(struct api_server *s, struct http_exchange *x)
{
	struct api_request *r = NEW(struct api_request);
	const char *path;
	bool valid;

	r->server = s;
	s->requests++;
	r->x = x;
	r->loop = x->loop;
	r->refs = 1;
	arena_init(&r->arena, choose_arena_block(x->path));
	r->a = &r->arena;
	r->object = r->old = value_null();
	commit_init(&r->commit);
	r->fence = api_local_of(r) == NULL ? 0 : api_local_of(r)->fence;
	r->flow.source = x->conn == NULL ? 0 : conn_source(x->conn);
	x->data = r;
	x->ops = &request_ops;
	valid = query_split(r->a, x->path, &path, &r->query);
	attributes_parse(r->a, x->method, path, &r->query, &r->at);
	request_work_add(r, x->path);
	request_work_add(r, http_header_get(x, "accept"));
	r->pretty = negotiate_pretty(&r->query, http_header_get(x, "user-agent"));
	serve_header(r, valid);
}
