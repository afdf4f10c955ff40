/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: registration and status of a node.
 *
 *   get Node -> (absent: create) -> patch labels -> watch Node
 *   status: on change, or after five minutes -> patch nodes/status
 *
 * Like kubelet, checks the status every ten seconds (nodeStatusUpdateFrequency) and reports it when
 * it changed or after five minutes (nodeStatusReportFrequency). There is one call of each kind at a
 * time. A failed status is sent again at the next check, registration is retried with exponential
 * back-off. The master that receives the node's heartbeats renews its Lease.
 *
 * An agent registers its node only once. If an administrator drains a node and deletes its Node
 * object, it must not reappear without its cordon before the agent is restarted. A Node object
 * created by someone else is maintained like the agent's own.
 */
#include <stdio.h>

#define LOG_COMPONENT "node"
#include "base/backoff.h"
#include "base/cause/cause.h"
#include "base/closing.h"
#include "base/log.h"
#include "agent/node/node.h"
#include "api/client/events.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/condition.h"
#include "api/machinery/tripod/node_unreachable.h"

#define CHECK_MS       10000
#define REPORT_MS      300000
#define RETRY_FIRST_MS 200
#define RETRY_MAX_MS   7000
#define CALL_MS        10000

struct call {
	struct client_call call;
	struct node *node;
	struct buf body;
	bool busy;
};

struct node {
	struct node_config config;
	const char *name;
	struct call object, status;
	struct client_watch watch;
	struct clock_timer retry, check_timer;
	char selector[300];
	/* The latest Node object. */
	struct arena arena;
	void *owner;
	struct value value;
	/* Events. */
	struct events *events; /* NULL = events are disabled. */
	/* Reasons of the events for the report in progress. */
	const char *changes[NODE_CHANGES_MAX];
	size_t change_count;
	uint64_t reported_ms;
	uint64_t wait_ms;
	bool registered, watching, seen, reported_ready, changed;
	struct closing closing;
};

static void tick_status(struct node *n);

/* ---- Calls ---- */

static bool finish_close(struct node *n)
{
	if (!n->closing.has_begun)
		return false;
	if (!n->object.busy && !n->status.busy) {
		const struct closing closing = n->closing;
		struct call *const calls[] = { &n->object, &n->status };

		/* The last answer can arrive before the timer that node_close has started. */
		clock_timer_stop(&n->retry);
		for (size_t i = 0; i < ARRAY_SIZE(calls); i++)
			buf_deinit(&calls[i]->body);
		if (n->owner != NULL)
			client_release(n->config.client, n->owner);
		events_close(n->events);
		arena_deinit(&n->arena);
		free(n);
		closing_end(closing);
	}
	return true;
}

static const struct client_target node_target = {
	.group = "", .version = "v1", .resource = "nodes", .ns = "", .name = "", .subresource = ""
};

/* The request body is in c->body. */
static void send_call(struct call *c, const char *verb, const struct client_target *target,
		      const char *content_type,
		      void (*done)(struct client_call *call, const struct client_answer *answer))
{
	ASSERT(!c->busy);
	c->busy = true;
	c->call = (struct client_call){ .verb = verb,
					.target = *target,
					.content_type = content_type,
					.body = buf_bytes(&c->body),
					.timeout_ms = CALL_MS,
					.done = done };
	client_call(c->node->config.client, &c->call);
}

static void log_failure(struct node *n, const char *what, const struct client_answer *answer)
{
	const struct err *e = answer->err;
	const struct cause *cause = e != NULL ? e->cause : NULL;

	log_warn("an API call for the node failed", LOG_STR("node", n->name), LOG_STR("what", what),
		 LOG_ERR(e), LOG_STR("cause", cause_name(cause)));
}

static void get_state(struct node *n, struct node_state *state)
{
	*state = (struct node_state){ 0 };
	n->config.state(n->config.data, state);
}

static void emit_event(struct node *n, const char *type, const char *reason, const char *message)
{
	const struct event_about about = {
		.api_version = "v1", .kind = "Node", .name = n->name, .uid = n->name
	};

	if (n->events != NULL)
		events_emit(n->events, &about, type, reason, message);
}

/* Sends the events, after the changes were reported. */
static void emit_changes(struct node *n)
{
	for (size_t i = 0; i < n->change_count; i++) {
		scoped_free char *message =
			mem_printf("Node %s status is now: %s", n->name, n->changes[i]);

		emit_event(n, EVENT_NORMAL, n->changes[i], message);
	}
	n->change_count = 0;
}

/* ---- Registration ---- */

static void on_node_event(struct client_watch *watch, const struct client_event *event);

static void retry_later(struct node *n)
{
	n->wait_ms = backoff_next(n->wait_ms, RETRY_FIRST_MS, RETRY_MAX_MS);
	clock_timer_start(&n->retry, backoff_jitter(n->wait_ms, clock_random(n->retry.clock)));
}

static void set_registered(struct node *n)
{
	n->registered = true;
	n->wait_ms = 0;
	if (n->watching)
		return;
	emit_event(n, EVENT_NORMAL, "Starting", "Starting kubelet.");
	n->watching = true;
	n->watch = (struct client_watch){ .target = node_target,
					  .field_selector = n->selector,
					  .on_event = on_node_event };
	client_watch(n->config.client, &n->watch);
}

static void on_created(struct client_call *call, const struct client_answer *answer)
{
	struct call *c = container_of(call, struct call, call);
	struct node *n = c->node;

	c->busy = false;
	if (finish_close(n))
		return;
	if (answer->err != NULL && answer->err->code != ERR_ALREADY_EXISTS) {
		log_failure(n, "create the Node", answer);
		retry_later(n);
		return;
	}
	if (answer->err == NULL) {
		log_info("registered", LOG_STR("node", n->name));
		emit_changes(n);
	}
	set_registered(n);
}

static void create_node(struct node *n)
{
	struct node_state state;
	scoped_arena a = { 0 };

	get_state(n, &state);
	n->change_count = node_object_changes(NULL, &state, n->changes);
	buf_reset(&n->object.body);
	node_object_new(&a, n->config.identity, n->config.facts, &state,
			clock_wall_ms(n->config.clock), &n->object.body);
	send_call(&n->object, "create", &node_target, CLIENT_JSON, on_created);
}

static void on_got(struct client_call *call, const struct client_answer *answer)
{
	struct call *c = container_of(call, struct call, call);
	struct node *n = c->node;

	c->busy = false;
	if (finish_close(n))
		return;
	if (answer->err == NULL) {
		set_registered(n);
	} else if (answer->err->code == ERR_NOT_FOUND) {
		create_node(n);
	} else {
		log_failure(n, "read the Node", answer);
		retry_later(n);
	}
}

static struct client_target node_target_for(struct node *n, const char *subresource)
{
	struct client_target t = node_target;

	t.name = n->name;
	t.subresource = subresource;
	return t;
}

static void on_retry(struct clock_timer *t)
{
	struct node *n = container_of(t, struct node, retry);
	const struct client_target target = node_target_for(n, "");

	if (finish_close(n) || n->object.busy || n->registered)
		return;
	buf_reset(&n->object.body);
	send_call(&n->object, "get", &target, NULL, on_got);
}

static void on_labelled(struct client_call *call, const struct client_answer *answer)
{
	struct call *c = container_of(call, struct call, call);

	c->busy = false;
	if (!finish_close(c->node) && answer->err != NULL)
		log_failure(c->node, "set labels", answer);
}

/* Corrects the labels of an existing object, for example after an upgrade or a change of
 * address. */
static void set_labels(struct node *n, struct arena *a)
{
	const struct client_target target = node_target_for(n, "");

	if (n->object.busy)
		return;
	buf_reset(&n->object.body);
	if (node_object_labels(a, &n->value, n->config.identity, n->config.facts, &n->object.body))
		send_call(&n->object, "patch", &target, CLIENT_STRATEGIC_PATCH, on_labelled);
}

/* ---- Node object ---- */

static void report_reboot(struct node *n, struct arena *a)
{
	const struct value *before = value_path(&n->value, "status.nodeInfo.bootID");
	const char *now = n->config.facts->boot_id;

	if (!value_empty(before) && !value_is(before, now))
		emit_event(n, EVENT_WARNING, "Rebooted",
			   arena_printf(a, "Node %s has been rebooted, boot id: %s", n->name, now));
}

/* Whether masters have said that they cannot reach this node. */
static bool is_given_up(const struct value *node)
{
	return condition_is(value_get(node, "status"), "Ready", "Unknown") ||
	       node_unreachable(node) != NULL;
}

static void set_node(struct node *n, const struct client_event *event)
{
	bool first = n->owner == NULL;
	struct value v;
	struct type type;
	struct err *e;

	client_keep(n->config.client, event->owner);
	if (!first)
		client_release(n->config.client, n->owner);
	n->owner = event->owner;
	arena_reset(&n->arena);
	n->value = value_null();
	e = codec_storage_read(&n->arena, event->object, &type, &v);
	if (e != NULL) {
		log_error("cannot read the Node", LOG_STR("node", n->name), LOG_ERR(e));
		err_free(e);
		return;
	}
	n->value = v;
	if (first) {
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		set_labels(n, &a);
		report_reboot(n, &a);
	}
	n->config.on_node(n->config.data, &n->value);
	n->changed |= is_given_up(&n->value);
	if (first || n->changed)
		tick_status(n);
}

static void forget_node(struct node *n)
{
	if (n->owner == NULL)
		return;
	log_warn("the Node was deleted; it is registered again when the agent starts again",
		 LOG_STR("node", n->name));
	client_release(n->config.client, n->owner);
	n->owner = NULL;
	n->value = value_null();
	n->reported_ready = false;
	n->reported_ms = 0;
}

static void on_node_event(struct client_watch *watch, const struct client_event *event)
{
	struct node *n = container_of(watch, struct node, watch);

	if (event->type == CLIENT_RESET) {
		n->seen = false;
	} else if (event->type == CLIENT_PUT) {
		n->seen = true;
		set_node(n, event);
	} else if (event->type == CLIENT_DELETE || (event->type == CLIENT_SYNCED && !n->seen)) {
		forget_node(n);
	}
}

/* ---- Status ---- */

static void on_status(struct client_call *call, const struct client_answer *answer)
{
	struct call *c = container_of(call, struct call, call);
	struct node *n = c->node;
	struct node_state state;
	bool ready;

	c->busy = false;
	if (finish_close(n))
		return;
	if (answer->err != NULL) {
		log_failure(n, "report the status", answer);
		n->reported_ms = 0;
		return;
	}
	emit_changes(n);
	get_state(n, &state);
	ready = state.not_ready == NULL;
	if (n->config.on_reported != NULL && (!ready || !n->reported_ready))
		n->config.on_reported(n->config.data, ready);
	n->reported_ready = ready;
	if (n->changed)
		tick_status(n);
}

static void tick_status(struct node *n)
{
	uint64_t now = clock_now_ms(n->config.clock);
	const struct client_target target = node_target_for(n, "status");
	struct node_state state;
	scoped_arena a = { 0 };

	if (n->owner == NULL || n->value.type == VALUE_NULL || n->status.busy)
		return;
	n->changed = false;
	get_state(n, &state);
	buf_reset(&n->status.body);
	if (!node_object_status(&a, &n->value, n->config.identity, n->config.facts, &state,
				clock_wall_ms(n->config.clock),
				n->reported_ms == 0 || now - n->reported_ms >= REPORT_MS,
				&n->status.body))
		return;
	n->reported_ms = now;
	n->change_count = node_object_changes(&n->value, &state, n->changes);
	send_call(&n->status, "patch", &target, CLIENT_STRATEGIC_PATCH, on_status);
}

static void on_check(struct clock_timer *t)
{
	struct node *n = container_of(t, struct node, check_timer);

	/* Nodes that started together would otherwise send their periodic reports at the same moment. */
	clock_timer_start(t, CHECK_MS - clock_random(n->config.clock) % (CHECK_MS / 10));
	tick_status(n);
}

void node_changed(struct node *n)
{
	if (n->closing.has_begun)
		return;
	n->changed = true;
	clock_timer_start(&n->check_timer, 0);
}

void node_registration_retry(struct node *n)
{
	if (!n->closing.has_begun && clock_timer_active(&n->retry))
		clock_timer_start(&n->retry, 0);
}

/* ---- Open and close ---- */

struct node *node_open(const struct node_config *config)
{
	struct node *n = NEW(struct node);

	n->config = *config;
	n->name = config->identity->name;
	n->object.node = n->status.node = n;
	n->value = value_null();
	if (config->events)
		n->events = events_open(config->client, config->clock, "kubelet", n->name);
	arena_init(&n->arena, 8192);
	snprintf(n->selector, sizeof(n->selector), "metadata.name=%s", n->name);
	clock_timer_init(&n->retry, config->clock, on_retry);
	clock_timer_init(&n->check_timer, config->clock, on_check);
	clock_timer_start(&n->retry, 0);
	clock_timer_start(&n->check_timer, CHECK_MS);
	return n;
}

void node_close(struct node *n, void (*closed)(void *data), void *data)
{
	clock_timer_stop(&n->retry);
	clock_timer_stop(&n->check_timer);
	if (n->watching)
		client_unwatch(n->config.client, &n->watch);
	closing_begin(&n->closing, closed, data);
	clock_timer_start(&n->retry, 0);
}
