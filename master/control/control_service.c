/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: keeps the Service `kubernetes` and related objects as api/server/kubernetes_service.h
 * defines them. Acts as the user system:apiserver, like kube-apiserver.
 *
 * One watch for each object. After every event, and every CHECK_MS, the stored objects are compared
 * with the desired ones. Every SURVEY_MS the leader looks at its peer links and at the reports of
 * the other masters, which replace the master leases of Kubernetes and need no writes. Of those that
 * are ready, only the fittest are endpoints.
 */
#include <stdio.h>

#define LOG_COMPONENT "control"
#include "api/server/fitness/fitness_table.h"
#include "api/server/session/session_table.h"
#include "base/log.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/storage_keys.h"
#include "api/server/kubernetes_service.h"
#include "api/server/state/stored_objects.h"
#include "master/control/control.h"

#define SLICE_KEY KEYS_ENDPOINT_SLICES "default/" KUBERNETES_SERVICE_NAME
#define CHECK_MS  5000
#define SURVEY_MS 250
/* Without a peer link. client-go gives up a Lease after 10 s, and its last TCP retransmission in that time comes
 * after about 6 s. By then every node must know (agent/network/proxy/conntrack.h). */
#define TTL_MS      1000
#define MEMBERS_MAX ARRAY_SIZE(((struct store_status *)NULL)->members)

enum endpoint_state { ENDPOINT_ABSENT, ENDPOINT_READY, ENDPOINT_STOPPING };
struct master_endpoint {
	uint64_t id, seen_ms;
	enum endpoint_state state;
	enum fitness_state fitness;
	char api_url[sizeof(((struct store_member *)NULL)->api_url)];
};

struct service;
struct part {
	struct service *owner;
	enum kubernetes_object which;
	char selector[96];
	struct client_watch watch;
	struct client_call call;
	bool calling, synced;
	struct arena arena; /* Of the call. */
	struct bytes stored;
	void *stored_owner; /* NULL = absent. */
	int64_t revision;
};

struct service {
	struct control_lane *lane;
	struct client *client;
	struct loop_timer check_timer;
	struct part parts[KUBERNETES_OBJECTS];
	uint64_t term;                               /* 0 = does not lead. */
	struct master_endpoint members[MEMBERS_MAX]; /* At the last survey. */
	uint64_t surveyed_ms;
	uint64_t surveys_since_ms; /* Without an election or a pause of this thread. */
	uint64_t check_due_ms;
	size_t calls;
	struct loop_later later;
};

static void reconcile_object(struct part *p);

static void reconcile_all(struct service *s)
{
	for (size_t i = 0; i < KUBERNETES_OBJECTS; i++)
		reconcile_object(&s->parts[i]);
}

/* ---- the members ---- */

bool control_is_ready_endpoint(struct store *store, const char *address)
{
	struct store_kv *kv = store_get_now(store, BYTES_STR(SLICE_KEY), NULL);
	scoped_arena a = { 0 };
	const struct value slice = stored_object_decode(&a, kv);

	store_kv_unref(kv);
	VALUE_FOR(endpoint, value_get(&slice, "endpoints")) {
		VALUE_FOR(listed, value_get(endpoint, "addresses")) {
			if (value_is(listed, address))
				return value_true(value_path(endpoint, "conditions.ready"));
		}
	}
	return false;
}

static enum endpoint_state judge_connected(const struct service *s, const struct store_member *m)
{
	const struct control_config *config = s->lane->config;
	const uint64_t now_ms = loop_now_ms(s->lane->loop);
	const struct master_presence p = session_table_presence(config->sessions, m->name, now_ms);
	scoped_arena a = { 0 };

	if (strcmp(m->name, config->name) == 0)
		return session_table_is_stopping(config->sessions) ? ENDPOINT_STOPPING
								   : ENDPOINT_READY;
	if (p.state == PRESENCE_STOPPING)
		return ENDPOINT_STOPPING;
	if (p.state == PRESENCE_READY)
		return ENDPOINT_READY;
	/* No master is ready during an election, so an endpoint gets the time for another report. */
	if (now_ms - s->surveys_since_ms < p.valid_ms / 2 &&
	    control_is_ready_endpoint(config->store, arena_host(&a, address_of_url(m->api_url))))
		return ENDPOINT_READY;
	return ENDPOINT_ABSENT;
}

static struct master_endpoint survey_member(const struct service *s, const struct store_member *m,
					    const struct master_endpoint *before)
{
	const uint64_t now_ms = loop_now_ms(s->lane->loop);
	struct master_endpoint e = { .id = m->id };

	if (m->reachable)
		e.seen_ms = now_ms;
	else if (before->id == m->id)
		e.seen_ms = before->seen_ms;
	if (m->witness || address_of_url(m->api_url) == NULL || e.seen_ms == 0 ||
	    now_ms - e.seen_ms >= TTL_MS)
		return e;
	strcpy(e.api_url, m->api_url);
	e.state = judge_connected(s, m);
	e.fitness = fitness_table_state(session_table_fitness(s->lane->config->sessions), m->name);
	return e;
}

/* Returns whether an endpoint has changed. */
static bool survey_members(struct service *s)
{
	const uint64_t now_ms = loop_now_ms(s->lane->loop);
	struct store_status st;
	bool changed = false;

	if (now_ms - s->surveyed_ms >= PRESENCE_REPORT_MS)
		s->surveys_since_ms = now_ms;
	s->surveyed_ms = now_ms;
	store_status_get(s->lane->config->store, &st);
	for (size_t i = 0; i < MEMBERS_MAX; i++) {
		struct master_endpoint e = { 0 };

		if (i < st.member_count)
			e = survey_member(s, &st.members[i], &s->members[i]);
		changed |= e.state != s->members[i].state || e.fitness != s->members[i].fitness ||
			   strcmp(e.api_url, s->members[i].api_url) != 0;
		s->members[i] = e;
	}
	return changed;
}

static enum fitness_state find_best_fitness(const struct service *s)
{
	enum fitness_state best = FITNESS_FAILING;

	for (size_t i = 0; i < MEMBERS_MAX; i++)
		if (s->members[i].state == ENDPOINT_READY)
			best = min(best, s->members[i].fitness);
	return best;
}

static void add_addresses(const struct service *s, struct arena *a, struct kubernetes_facts *facts)
{
	const char **ready = arena_alloc(a, MEMBERS_MAX * sizeof(*ready));
	const char **stopping = arena_alloc(a, MEMBERS_MAX * sizeof(*stopping));
	const enum fitness_state best = find_best_fitness(s);

	for (size_t i = 0; i < MEMBERS_MAX; i++) {
		const struct master_endpoint *e = &s->members[i];

		if (e->state == ENDPOINT_READY && e->fitness == best)
			ready[facts->address_count++] = arena_host(a, address_of_url(e->api_url));
		else if (e->state == ENDPOINT_STOPPING)
			stopping[facts->stopping_count++] =
				arena_host(a, address_of_url(e->api_url));
	}
	facts->addresses = ready;
	facts->stopping = stopping;
}

/* ---- writing ---- */

static void check_closed(struct service *s);

static void on_answer(struct client_call *call, const struct client_answer *answer)
{
	struct part *p = container_of(call, struct part, call);
	struct service *s = p->owner;

	p->calling = false;
	s->calls--;
	if (answer->err == NULL || answer->err->code == ERR_CONFLICT)
		s->check_due_ms = 0; /* Changes during the call were skipped. */
	/* The watch reports conflicting writes; other errors are retried at the next check. */
	if (answer->err != NULL && answer->err->code != ERR_CONFLICT &&
	    answer->err->code != ERR_ALREADY_EXISTS && s->lane->closed == NULL)
		log_warn("cannot update the Service kubernetes",
			 LOG_STR("resource", kubernetes_resources[p->which].resource),
			 LOG_ERR(answer->err));
	check_closed(s);
}

static bool read_stored(struct part *p, struct value *ret)
{
	struct type t;
	struct err *e = codec_storage_read(&p->arena, p->stored, &t, ret);

	if (e == NULL)
		value_set(&p->arena, value_need_object(&p->arena, ret, "metadata"),
			  "resourceVersion",
			  value_str(arena_printf(&p->arena, "%lld", (long long)p->revision)));
	err_free(e);
	return e == NULL;
}

static void reconcile_object(struct part *p)
{
	const struct kubernetes_resource *r = &kubernetes_resources[p->which];
	struct service *s = p->owner;
	const struct control_config *config = s->lane->config;
	struct kubernetes_facts facts = { .port = config->api_port,
					  .client_ca = config->root_ca,
					  .front_proxy_ca = config->front_proxy_ca,
					  .endpoint = config->endpoint,
					  .version = config->kubernetes_version,
					  .now_s = loop_wall_ms(s->lane->loop) / 1000 };
	const char *json;
	struct value stored = value_null();

	if (s->term == 0 || !p->synced || p->calling || s->lane->closed != NULL)
		return;
	arena_reset(&p->arena);
	if (p->stored_owner != NULL && !read_stored(p, &stored))
		return;
	add_addresses(s, &p->arena, &facts);
	json = kubernetes_service_want(&p->arena, p->which, &facts,
				       p->stored_owner == NULL ? NULL : &stored);
	if (json == NULL)
		return;
	p->calling = true;
	s->calls++;
	p->call = (struct client_call){ .verb = p->stored_owner == NULL ? "create" : "update",
					.target = { .group = r->group,
						    .version = r->version,
						    .resource = r->resource,
						    .ns = r->ns,
						    .name = r->name,
						    .subresource = "" },
					.content_type = CLIENT_JSON,
					.body = BYTES_STR(json),
					.fence = s->term,
					.done = on_answer };
	client_call(s->client, &p->call);
}

/* ---- what is stored ---- */

static void drop_stored(struct part *p)
{
	if (p->stored_owner != NULL)
		client_release(p->owner->client, p->stored_owner);
	p->stored_owner = NULL;
}

static void on_event(struct client_watch *watch, const struct client_event *e)
{
	struct part *p = container_of(watch, struct part, watch);

	switch (e->type) {
	case CLIENT_RESET:
		p->synced = false;
		drop_stored(p);
		return;
	case CLIENT_PUT:
		client_keep(p->owner->client, e->owner);
		drop_stored(p);
		p->stored_owner = e->owner;
		p->stored = e->object;
		p->revision = e->revision;
		break;
	case CLIENT_DELETE:
		drop_stored(p);
		break;
	case CLIENT_SYNCED:
		p->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	reconcile_object(p);
}

static void on_check(struct loop_timer *timer)
{
	struct service *s = container_of(timer, struct service, check_timer);

	if (survey_members(s) || loop_now_ms(s->lane->loop) >= s->check_due_ms) {
		s->check_due_ms = loop_now_ms(s->lane->loop) + CHECK_MS;
		reconcile_all(s);
	}
	loop_timer_start(timer, SURVEY_MS);
}

/* ---- the component ---- */

static void *service_open(struct control_lane *l)
{
	static const char *const groups[] = { "system:masters", NULL };
	struct service *s = NEW(struct service);

	s->lane = l;
	s->client = control_lane_client(l, "system:apiserver", groups, "kube-apiserver", "");
	loop_timer_init(&s->check_timer, l->loop, on_check);
	for (size_t i = 0; i < KUBERNETES_OBJECTS; i++) {
		const struct kubernetes_resource *r = &kubernetes_resources[i];
		struct part *p = &s->parts[i];

		snprintf(p->selector, sizeof(p->selector), "metadata.name=%s", r->name);
		p->owner = s;
		p->which = (enum kubernetes_object)i;
		arena_init(&p->arena, 2048);
		p->watch = (struct client_watch){
			.target = { .group = r->group,
				    .version = r->version,
				    .resource = r->resource,
				    .ns = r->ns,
				    .name = "",
				    .subresource = "" },
			.field_selector = p->selector,
			.on_event = on_event,
		};
		client_watch(s->client, &p->watch);
	}
	return s;
}

static void service_lead(void *component, uint64_t term)
{
	struct service *s = component;

	s->term = term;
	s->surveys_since_ms = loop_now_ms(s->lane->loop);
	s->check_due_ms = 0;
	on_check(&s->check_timer);
}

static void service_stop(void *component)
{
	struct service *s = component;

	s->term = 0;
	loop_timer_stop(&s->check_timer);
}

static void on_closed(struct loop_later *later)
{
	struct service *s = container_of(later, struct service, later);

	for (size_t i = 0; i < KUBERNETES_OBJECTS; i++)
		arena_deinit(&s->parts[i].arena);
	s->lane->closed(s->lane);
	free(s);
}

static void check_closed(struct service *s)
{
	if (s->lane->closed != NULL && s->calls == 0)
		loop_later(s->lane->loop, &s->later, on_closed);
}

static void service_close(void *component)
{
	struct service *s = component;

	loop_timer_stop(&s->check_timer);
	for (size_t i = 0; i < KUBERNETES_OBJECTS; i++) {
		client_unwatch(s->client, &s->parts[i].watch);
		drop_stored(&s->parts[i]);
	}
	check_closed(s);
}

const struct control_component control_service = {
	.name = "kubernetes-service",
	.open = service_open,
	.lead = service_lead,
	.stop = service_stop,
	.close = service_close,
};
