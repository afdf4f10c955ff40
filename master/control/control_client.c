/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: sends a component's calls to the API server of the same process.
 *
 *   client_call -> path and query -> api_local -> pipeline -> answer in protobuf -> done
 *
 * Failure modes: the call's timeout (TIMEOUT; the request is cancelled, but a write may still be
 * applied); the server closes (CLOSED); the leader changed, which invalidates the fence (CONFLICT,
 * status 0).
 */
#include "master/control/control_client.h"

#include "api/client/rest.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"

#define CALL_MS 30000

struct call_run {
	struct api_local_call call;
	struct control_client *owner;
	struct client_call *client_call;
	struct arena arena; /* The path. */
	struct loop_timer timer;
	uint64_t begin_ms;
	bool timed_out;
	struct err *refusal; /* The call has no valid path, and was not submitted. */
};

/* ---- responses ---- */

/* A completed deletion returns a Status instead of an object. */
static bool is_status(struct bytes body)
{
	struct codec_envelope envelope = { 0 };
	struct err *e = codec_is_envelope(body) ? codec_envelope_open(body, &envelope) : NULL;
	bool status = e == NULL && bytes_eq_str(envelope.kind, "Status");

	err_free(e);
	return status;
}

static int64_t revision_of(struct arena *a, struct bytes body)
{
	struct metadata meta;

	err_free(metadata_read(a, body, &meta));
	return meta.revision;
}

static void finish_call(struct call_run *run, struct client_answer *a)
{
	struct client_call *client_call = run->client_call;
	struct control_client *owner = run->owner;

	loop_timer_stop(&run->timer);
	if (run->refusal == NULL)
		rest_call_count(run->call.local.method, a->status,
				(loop_now_ms(owner->loop) - run->begin_ms) * 1000);
	list_remove(&client_call->link);
	client_call->internal = NULL;
	client_call->done(client_call, a);
	err_free(run->refusal);
	arena_deinit(&run->arena);
	free(run);
	control_client_check(owner);
}

static void on_answer(struct api_local_call *call, int status, struct bytes body,
		      const struct err *e)
{
	struct call_run *run = container_of(call, struct call_run, call);
	struct client_answer a = { .status = status, .reason = "" };
	scoped_err struct err *failure = NULL;

	if (run->timed_out)
		failure = err_new(ERR_TIMEOUT, "the request timed out");
	else if (run->owner->closing.has_begun)
		failure = err_new(ERR_CLOSED, "the client is closing");
	else if (e != NULL)
		failure = err_copy(e);
	else if (call->local.fenced)
		failure = err_new(ERR_CONFLICT, "another leader was elected");
	if (failure != NULL) {
		a.status = 0;
	} else if (status >= 300) {
		failure = rest_error(&run->arena, status, body, run->client_call, &a.reason,
				     &a.retry_after_s);
	} else if (!is_status(body)) {
		a.body = body;
		a.revision = revision_of(&run->arena, body);
		control_watch_progress(run->owner);
	}
	a.err = failure;
	finish_call(run, &a);
}

static void on_timeout(struct loop_timer *timer)
{
	struct call_run *run = container_of(timer, struct call_run, timer);

	run->timed_out = true;
	api_local_cancel(&run->call.local);
}

static void on_refused(struct loop_timer *timer)
{
	struct call_run *run = container_of(timer, struct call_run, timer);

	finish_call(run, &(struct client_answer){ .reason = "", .err = run->refusal });
}

static void submit_call(struct client *client, struct client_call *client_call)
{
	struct control_client *c = container_of(client, struct control_client, client);
	struct call_run *run = NEW(struct call_run);
	const char *method, *path;

	run->owner = c;
	run->client_call = client_call;
	run->begin_ms = loop_now_ms(c->loop);
	arena_init(&run->arena, 512);
	client_call->internal = run;
	list_push_back(&c->calls, &client_call->link);
	/* Names come from references in objects, where they can be empty. */
	run->refusal = rest_request(&run->arena, client_call, &method, &path);
	if (run->refusal != NULL) {
		loop_timer_init(&run->timer, c->loop, on_refused);
		loop_timer_start(&run->timer, 0);
		return;
	}
	loop_timer_init(&run->timer, c->loop, on_timeout);
	run->call = (struct api_local_call){
		.local = { .user = &c->user,
			   .user_agent = c->user_agent,
			   .method = method,
			   .path = path,
			   .content_type = client_call->content_type,
			   /* Custom resources have no protobuf form. */
			   .accept = client_call->json || strcmp(client_call->verb, "discover") == 0
					     ? CLIENT_JSON
					     : CLIENT_PROTOBUF "," CLIENT_JSON,
			   .body = client_call->body,
			   .fence = client_call->fence },
		.done = on_answer,
	};
	api_local_call(c->server, &run->call);
	if (c->closing.has_begun)
		api_local_cancel(&run->call.local);
	loop_timer_start(&run->timer,
			 client_call->timeout_ms == 0 ? CALL_MS : client_call->timeout_ms);
}

/* ---- watches ---- */

static void begin_watch(struct client *client, struct client_watch *watch)
{
	if (watch->aggregated)
		control_remote_begin(client, watch);
	else
		control_watch_begin(client, watch);
}

static void end_watch(struct client *client, struct client_watch *watch)
{
	if (watch->aggregated)
		control_remote_end(client, watch);
	else
		control_watch_end(client, watch);
}

/* ---- references ---- */

static void keep_object(struct client *client, void *owner)
{
	store_kv_ref(owner);
}

static void release_object(struct client *client, void *owner)
{
	store_kv_unref(owner);
}

/* ---- open and close ---- */

struct client *control_client_new(const struct control_client_config *config)
{
	static const struct client_ops ops = { .call = submit_call,
					       .watch = begin_watch,
					       .unwatch = end_watch,
					       .keep = keep_object,
					       .release = release_object };
	struct control_client *c = NEW(struct control_client);
	const char **groups;
	size_t n = 0;

	c->client.ops = &ops;
	c->loop = config->loop;
	c->store = config->store;
	c->server = config->server;
	arena_init(&c->arena, 512);
	list_init(&c->calls);
	list_init(&c->watches);
	list_init(&c->remotes);
	while (config->groups != NULL && config->groups[n] != NULL)
		n++;
	groups = arena_alloc(&c->arena, (n + 1) * sizeof(*groups));
	for (size_t i = 0; i < n; i++)
		groups[i] = arena_strdup(&c->arena, config->groups[i]);
	groups[n] = "system:authenticated";
	c->user = (struct user){ .name = arena_strdup(&c->arena, config->user),
				 .uid = "",
				 .groups = groups,
				 .group_count = n + 1,
				 .extra = value_null() };
	c->user_agent = arena_strdup(&c->arena, config->user_agent);
	return &c->client;
}

static void on_closed(struct loop_later *later)
{
	struct control_client *c = container_of(later, struct control_client, later);
	const struct closing closing = c->closing;

	/* A `done` callback may have started another call, whose end calls this again. */
	if (!list_empty(&c->calls) || !list_empty(&c->remotes))
		return;
	arena_deinit(&c->arena);
	free(c);
	closing_end(closing);
}

void control_client_check(struct control_client *c)
{
	if (c->closing.has_begun && list_empty(&c->calls) && list_empty(&c->remotes))
		loop_later(c->loop, &c->later, on_closed);
}

void control_client_close(struct client *client, void (*closed)(void *data), void *data)
{
	struct control_client *c;
	struct list *l;

	if (client == NULL) {
		closed(data);
		return;
	}
	c = container_of(client, struct control_client, client);
	closing_begin(&c->closing, closed, data);
	while ((l = list_first(&c->watches)) != NULL)
		control_watch_end(client, container_of(l, struct client_watch, link));
	control_remote_end_all(c);
	LIST_FOR(e, &c->calls) {
		struct client_call *call = container_of(e, struct client_call, link);
		struct call_run *run = call->internal;

		if (run->refusal == NULL)
			api_local_cancel(&run->call.local);
	}
	control_client_check(c);
}
