/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the pods of a hollow node.
 *
 *   new pod -> patch pods/status (Running, Ready) -> ... deletionTimestamp -> delete, grace period 0
 *
 * There is one call for each pod at a time, and a limited number for the node. Pods that change
 * during a call are processed again afterwards. Failed calls are retried after a delay.
 */
#include <stdio.h>
#include <stdlib.h>

#define LOG_COMPONENT "hollow"
#include "base/backoff.h"
#include "base/closing.h"
#include "base/log.h"
#include "agent/node/hollow/hollow.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/metadata.h"
#include "api/machinery/stored_pod.h"
#include "base/list.h"
#include "base/map.h"

#define CALLS_MAX     8
#define ADDRESS_TRIES ((size_t)256)
#define RETRY_MS      UINT64_C(1000)
#define RETRY_MAX_MS  UINT64_C(10000)

struct pod {
	struct hollow *hollow;
	struct list link; /* In the queue, or in idle. */
	char *uid, *ns, *name;
	void *owner; /* Owner of `stored`. */
	struct bytes stored;
	char *address;                /* NULL: it has none yet. */
	bool busy, dirty, gone, seen; /* dirty: changed during the current call. */
	struct client_call call;
	struct buf body;
};

struct hollow {
	struct client *client;
	struct clock *clock;
	char *node, *address, *cidr;
	struct map pods; /* uid -> struct pod */
	struct list queue, idle;
	size_t calls;
	uint32_t numbers;  /* Of the next address to try. */
	uint64_t retry_ms; /* The last delay; 0 after a success. */
	bool synced;       /* All pods are known, and so are the addresses in use. */
	struct clock_timer work, usage;
	void (*send_usage)(void *data, char **containers, size_t count);
	void *data;
	struct closing closing;
};

static void schedule_work(struct hollow *h)
{
	if (!clock_timer_active(&h->work) && !h->closing.has_begun)
		clock_timer_start(&h->work, 0);
}

static void free_pod(struct pod *p)
{
	if (p->owner != NULL)
		client_release(p->hollow->client, p->owner);
	map_remove(&p->hollow->pods, BYTES_STR(p->uid));
	list_remove(&p->link);
	buf_deinit(&p->body);
	free(p->address);
	free(p->uid);
	free(p->ns);
	free(p->name);
	free(p);
}

static bool finish_close(struct hollow *h)
{
	const struct closing closing = h->closing;
	struct list *const lists[] = { &h->queue, &h->idle };

	if (!closing.has_begun)
		return false;
	if (h->calls > 0)
		return true;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		LIST_FOR_SAFE(l, lists[i])
			free_pod(container_of(l, struct pod, link));
	}
	/* The last answer can arrive before the timer that hollow_close has started. */
	clock_timer_stop(&h->work);
	map_deinit(&h->pods);
	free(h->node);
	free(h->address);
	free(h->cidr);
	free(h);
	closing_end(closing);
	return true;
}

static void queue_pod(struct pod *p)
{
	p->dirty = p->busy;
	if (p->busy)
		return;
	list_remove(&p->link);
	list_push_back(&p->hollow->queue, &p->link);
	schedule_work(p->hollow);
}

/* ---- Calls ---- */

/* Thousands of nodes that were refused together must not keep the masters busy with retries. */
static void retry_later(struct hollow *h)
{
	if (h->retry_ms != 0 && clock_timer_active(&h->work))
		return;
	h->retry_ms = backoff_next(h->retry_ms, RETRY_MS, RETRY_MAX_MS);
	clock_timer_start(&h->work, backoff_jitter(h->retry_ms, clock_random(h->clock)));
}

static void on_done(struct client_call *call, const struct client_answer *answer)
{
	struct pod *p = container_of(call, struct pod, call);
	struct hollow *h = p->hollow;

	p->busy = false;
	h->calls--;
	if (finish_close(h))
		return;
	if (p->gone) {
		free_pod(p);
	} else if (p->dirty) {
		queue_pod(p);
	} else if (answer->err != NULL && answer->err->code != ERR_NOT_FOUND) {
		log_debug("an API call for a pod failed", LOG_STR("pod", p->name),
			  LOG_ERR(answer->err));
		list_remove(&p->link);
		list_push_back(&h->queue, &p->link);
		retry_later(h);
		return;
	}
	if (answer->err == NULL)
		h->retry_ms = 0;
	if (!list_empty(&h->queue))
		schedule_work(h);
}

static void send_call(struct pod *p, const char *verb, const char *subresource,
		      const char *content_type)
{
	struct hollow *h = p->hollow;

	p->busy = true;
	h->calls++;
	p->call = (struct client_call){
		.verb = verb,
		.target = { .group = "",
			    .version = "v1",
			    .resource = "pods",
			    .ns = p->ns,
			    .name = p->name,
			    .subresource = subresource },
		.content_type = content_type,
		.body = buf_bytes(&p->body),
		.done = on_done,
	};
	client_call(h->client, &p->call);
}

static bool is_address_used(const struct hollow *h, const char *address)
{
	MAP_FOR(const struct pod, p, &h->pods) {
		if (p->address != NULL && strcmp(p->address, address) == 0)
			return true;
	}
	return false;
}

/* If no free address is found, pods share one, which does no harm without a network. */
static char *choose_address(struct hollow *h, struct arena *a)
{
	const char *address = hollow_address(a, h->cidr, h->numbers++);

	for (size_t i = 0; i < min(h->pods.count, ADDRESS_TRIES) && is_address_used(h, address);
	     i++)
		address = hollow_address(a, h->cidr, h->numbers++);
	return mem_strdup(address);
}

static void process_pod(struct pod *p)
{
	struct hollow *h = p->hollow;
	struct value pod;
	struct type type;
	scoped_arena a = { 0 };
	struct err *e;

	arena_init(&a, 8192);
	e = codec_storage_read(&a, p->stored, &type, &pod);
	if (e != NULL) {
		log_error("cannot read a pod", LOG_STR("pod", p->name), LOG_ERR(e));
		err_free(e);
		return;
	}
	buf_reset(&p->body);
	if (metadata_is_deleting(&pod)) {
		buf_printf(&p->body,
			   "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\","
			   "\"gracePeriodSeconds\":0,\"preconditions\":{\"uid\":\"%s\"}}",
			   p->uid);
		send_call(p, "delete", NULL, CLIENT_JSON);
	} else if (!hollow_status_done(&pod)) {
		if (p->address == NULL)
			p->address = choose_address(h, &a);
		hollow_status_patch(&a, &pod, p->address, h->address, clock_wall_ms(h->clock),
				    &p->body);
		send_call(p, "patch", "status", CLIENT_STRATEGIC_PATCH);
	}
}

static void on_work(struct clock_timer *t)
{
	struct hollow *h = container_of(t, struct hollow, work);

	if (finish_close(h) || h->cidr == NULL || !h->synced)
		return;
	while (h->calls < CALLS_MAX && !list_empty(&h->queue)) {
		struct pod *p = container_of(list_pop_front(&h->queue), struct pod, link);

		list_push_back(&h->idle, &p->link);
		process_pod(p);
	}
}

/* ---- Resource metrics ---- */

/* Appends pointers to the names, which are in the arena. */
static void add_container_names(struct arena *a, const struct pod *p, struct buf *names)
{
	const struct value *containers;
	struct value pod;
	struct type type;
	struct err *e = codec_storage_read(a, p->stored, &type, &pod);

	containers = e == NULL ? value_path(&pod, "spec.containers") : NULL;
	err_free(e);
	VALUE_FOR(container, containers) {
		const char *name = value_get_cstr(a, container, "name");

		name = arena_printf(a, "%s/%s/%s", p->ns, p->name, name);
		buf_add(names, &name, sizeof(name));
	}
}

static void on_usage_due(struct clock_timer *t)
{
	struct hollow *h = container_of(t, struct hollow, usage);
	scoped_buf names = { 0 };
	scoped_arena a = { 0 };
	size_t count;

	MAP_FOR(void, pod, &h->pods)
		add_container_names(&a, pod, &names);
	count = names.len / sizeof(char *);
	if (count > 0)
		qsort(names.data, count, sizeof(char *), text_compare);
	h->send_usage(h->data, (char **)names.data, count);
	clock_timer_start(t, HOLLOW_USAGE_MS);
}

/* ---- Desired pods ---- */

static char *read_uid(struct bytes stored, char *ret, size_t size)
{
	scoped_arena a = { 0 };
	struct metadata meta = { 0 };

	err_free(metadata_read(&a, stored, &meta));
	snprintf(ret, size, "%.*s", BYTES_ARGS(meta.uid));
	return ret;
}

static void add_pod(struct hollow *h, const struct client_event *event)
{
	struct bytes address = stored_pod_address(event->object);
	char uid[128];
	struct pod *p;

	if (read_uid(event->object, uid, sizeof(uid))[0] == '\0')
		return;
	p = map_get(&h->pods, BYTES_STR(uid));
	if (p == NULL) {
		p = NEW(struct pod);
		p->hollow = h;
		p->uid = mem_strdup(uid);
		p->ns = mem_strdup(event->ns);
		p->name = mem_strdup(event->name);
		list_init(&p->link);
		map_set(&h->pods, BYTES_STR(p->uid), p);
	}
	client_keep(h->client, event->owner);
	if (p->owner != NULL)
		client_release(h->client, p->owner);
	p->owner = event->owner;
	p->stored = event->object;
	if (address.len > 0) {
		free(p->address);
		p->address = mem_text(address);
	}
	p->seen = true;
	p->gone = false;
	queue_pod(p);
}

static void remove_pod(struct pod *p)
{
	p->gone = true;
	if (!p->busy)
		free_pod(p);
}

/* Searches by name, since deletion events may lack the uid. */
static void remove_named(struct hollow *h, const char *ns, const char *name)
{
	MAP_FOR(struct pod, p, &h->pods) {
		if (strcmp(p->ns, ns) == 0 && strcmp(p->name, name) == 0) {
			remove_pod(p);
			return;
		}
	}
}

static void mark_or_sweep(struct hollow *h, bool synced)
{
	MAP_FOR(struct pod, p, &h->pods) {
		if (!synced)
			p->seen = false;
		else if (!p->seen)
			remove_pod(p);
	}
	h->synced = synced;
	schedule_work(h);
}

void hollow_event(struct hollow *h, const struct client_event *event)
{
	switch (event->type) {
	case CLIENT_RESET:
		mark_or_sweep(h, false);
		break;
	case CLIENT_PUT:
		add_pod(h, event);
		break;
	case CLIENT_DELETE:
		remove_named(h, event->ns, event->name);
		break;
	case CLIENT_SYNCED:
		mark_or_sweep(h, true);
		break;
	case CLIENT_PROGRESS:
		break;
	}
}

void hollow_set_cidr(struct hollow *h, const char *cidr)
{
	if (h->cidr != NULL && strcmp(h->cidr, cidr) == 0)
		return;
	free(h->cidr);
	h->cidr = mem_strdup(cidr);
	schedule_work(h);
}

size_t hollow_count(const struct hollow *h)
{
	return h->pods.count;
}

struct hollow *hollow_open(const struct hollow_config *config)
{
	struct hollow *h = NEW(struct hollow);

	h->client = config->client;
	h->clock = config->clock;
	h->node = mem_strdup(config->node);
	h->address = mem_strdup(config->address);
	list_init(&h->queue);
	list_init(&h->idle);
	clock_timer_init(&h->work, h->clock, on_work);
	clock_timer_init(&h->usage, h->clock, on_usage_due);
	h->send_usage = config->send_usage;
	h->data = config->data;
	/* The nodes of a process start together, but must not all report at the same moment. */
	if (h->send_usage != NULL)
		clock_timer_start(&h->usage, hash_bytes(BYTES_STR(h->node)) % HOLLOW_USAGE_MS);
	return h;
}

void hollow_close(struct hollow *h, void (*closed)(void *data), void *data)
{
	closing_begin(&h->closing, closed, data);
	clock_timer_stop(&h->usage);
	clock_timer_start(&h->work, 0);
}
