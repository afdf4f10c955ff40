/* SPDX-License-Identifier: Apache-2.0 */
/* Wiring: flow control. Counts what requests hold against the limits table, in total and for each user. */
#include "api/server/flow.h"

#include <stdio.h>

#include "api/server/auth/auth.h"
#include "api/server/server_impl.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "net/http/http_pace.h"

/* So much of each request is not counted; the number of places bounds it. */
#define UNCOUNTED_BYTES   ((size_t)32 * 1024)
#define MODEST_PLACES     4
#define PACED_SLICE_BYTES ((size_t)12 * 1024) /* Takes about BACKLOG_SLICE_US. */

METRIC_GAUGE(in_flight_reads, "tripod_api_reads_in_flight", "Read requests in flight");
METRIC_GAUGE(in_flight_writes, "tripod_api_writes_in_flight", "Write requests in flight");
METRIC_WITH(read_only, .name = "apiserver_current_inflight_requests",
	    .help = "[STABLE] Number of requests in flight by kind.",
	    .labels = "request_kind=\"readOnly\"", .type = METRIC_GAUGE_TYPE, .on_use = true);
METRIC_WITH(mutating, .name = "apiserver_current_inflight_requests",
	    .help = "[STABLE] Number of requests in flight by kind.",
	    .labels = "request_kind=\"mutating\"", .type = METRIC_GAUGE_TYPE, .on_use = true);
METRIC_WITH(terminations, .name = "apiserver_request_terminations_total",
	    .help = "[ALPHA] Number of requests which apiserver terminated in self-defense.",
	    .labels = "code=\"429\",component=\"apiserver\"", .on_use = true);
METRIC_COUNTER(refused, "tripod_api_requests_refused_total",
	       "Requests refused because too many were in flight");

static bool is_write(const struct api_request *r)
{
	static const char *const reads[] = { "get", "list", "watch" };

	for (size_t i = 0; i < ARRAY_SIZE(reads); i++) {
		if (strcmp(r->at.verb, reads[i]) == 0)
			return false;
	}
	return true;
}

struct err *flow_refusal(const char *text, int retry_after_s)
{
	metric_add(&refused, 1);
	metric_add(&terminations, 1);
	return status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", retry_after_s,
			  "%s, please try again later.", text);
}

struct err *flow_error(const char *format, ...)
{
	scoped_err struct err *text = NULL;
	va_list args;

	va_start(args, format);
	text = err_newv(ERR_TOO_MANY_REQUESTS, format, args);
	va_end(args);
	return flow_refusal(text->message, 1);
}

/* ---- pools ---- */

/* What one user holds of a pool. */
struct flow_share {
	struct flow_pool *pool;
	int64_t used;
	char user[];
};

static bool is_exempt(const struct api_request *r)
{
	return r->server->config.unlimited || user_in_group(&r->user, "system:masters");
}

static int64_t used_by(const struct flow_pool *p, const char *user)
{
	const struct flow_share *s = map_get(&p->shares, BYTES_STR(user));

	return s == NULL ? 0 : s->used;
}

/* Controllers and the scheduler have a server of their own, and limit themselves. */
static bool has_room(const struct api_request *r, const struct flow_pool *p, int64_t max,
		     const char *user)
{
	bool shares = !is_exempt(r) && !r->server->config.local_only;

	return (shares ? used_by(p, user) : 0) < max - p->used;
}

static void take_from(struct flow_pool *p, const char *user, int64_t amount, struct flow_hold *hold)
{
	struct flow_share *s = map_get(&p->shares, BYTES_STR(user));

	ASSERT(hold->share == NULL);
	if (s == NULL) {
		s = mem_zalloc(sizeof(*s) + strlen(user) + 1);
		s->pool = p;
		memcpy(s->user, user, strlen(user));
		map_set(&p->shares, BYTES_STR(s->user), s);
	}
	s->used += amount;
	p->used += amount;
	*hold = (struct flow_hold){ s, amount };
}

void flow_give_back(struct flow_hold *hold)
{
	struct flow_share *s = hold->share;
	struct flow_pool *p;

	if (s == NULL)
		return;
	p = s->pool;
	s->used -= hold->amount;
	p->used -= hold->amount;
	*hold = (struct flow_hold){ 0 };
	if (s->used > 0)
		return;
	map_remove(&p->shares, BYTES_STR(s->user));
	free(s);
	if (p->listed == NULL || p->used > 0)
		return;
	map_remove(p->listed, BYTES_STR(p->name));
	map_deinit(&p->shares);
	free(p->name);
	free(p);
}

bool flow_take(struct api_request *r, const char *pool, int64_t max, struct flow_hold *hold)
{
	struct map *named = &r->server->flow.named;
	struct flow_pool *p = map_get(named, BYTES_STR(pool));

	if (r->server->config.unlimited)
		return true;
	if (p != NULL && !has_room(r, p, max, r->flow.user))
		return false;
	if (p == NULL) {
		p = NEW(struct flow_pool);
		p->listed = named;
		p->name = mem_strdup(pool);
		map_set(named, BYTES_STR(p->name), p);
	}
	/* Here all anonymous clients are one user, since the pool is not theirs alone. */
	take_from(p, r->flow.user, 1, hold);
	return true;
}

void flow_deinit(struct flow *f)
{
	for (size_t i = 0; i < FLOW_LEVELS; i++) {
		map_deinit(&f->reads[i].shares);
		map_deinit(&f->writes[i].shares);
		map_deinit(&f->bytes[i].shares);
	}
	map_deinit(&f->watches.shares);
	map_deinit(&f->named);
}

/* ---- places ---- */

static enum flow_level choose_level(const struct api_request *r)
{
	if (r->impersonator.name == NULL && user_in_group(&r->user, "system:unauthenticated"))
		return FLOW_ANONYMOUS;
	if (user_node_name(&r->user) == NULL)
		return FLOW_USERS;
	if (r->at.is_resource &&
	    (strcmp(r->at.resource, "nodes") == 0 || strcmp(r->at.resource, "leases") == 0))
		return FLOW_NODE_HEALTH;
	return FLOW_NODES;
}

/* The key of the request in the pools of its level. */
static const char *client_of(const struct api_request *r, char text[20])
{
	if (r->flow.level != FLOW_ANONYMOUS)
		return r->flow.user;
	snprintf(text, 20, "%llx", (unsigned long long)r->flow.source);
	return text;
}

static struct err *take_watch(struct api_request *r)
{
	struct flow_pool *p = &r->server->flow.watches;

	if (used_by(p, r->flow.user) >= LIMIT_API_USER_WATCHES)
		return flow_error("Too many watches of one user");
	take_from(p, r->flow.user, 1, &r->flow.place);
	return NULL;
}

static struct err *take_place(struct api_request *r)
{
	struct flow *f = &r->server->flow;
	struct flow_pool *p = &(is_write(r) ? f->writes : f->reads)[r->flow.level];
	int64_t max = is_write(r) ? LIMIT_API_WRITES : LIMIT_API_READS;
	char text[20];
	const char *client = client_of(r, text);

	if (r->flow.level == FLOW_ANONYMOUS)
		max = LIMIT_API_ANONYMOUS;
	if (!has_room(r, p, max, client))
		return flow_error("Too many requests");
	take_from(p, client, 1, &r->flow.place);
	return NULL;
}

static void count_in_flight(struct api_request *r, bool in_flight)
{
	if (r->flow.in_flight == in_flight)
		return;
	r->flow.in_flight = in_flight;
	metric_add(is_write(r) ? &in_flight_writes : &in_flight_reads, in_flight ? 1 : -1);
	metric_add(is_write(r) ? &mutating : &read_only, in_flight ? 1 : -1);
}

static const char *caller_of(const struct api_request *r)
{
	return r->impersonator.name != NULL ? r->impersonator.name : r->user.name;
}

struct err *flow_enter(struct api_request *r)
{
	bool watch = strcmp(r->at.verb, "watch") == 0;

	r->flow.user = caller_of(r);
	r->flow.level = choose_level(r);
	if (!is_exempt(r))
		TRY(watch ? take_watch(r) : take_place(r));
	count_in_flight(r, !watch);
	return NULL;
}

bool flow_is_modest(const struct api_request *r)
{
	return r->flow.place.share == NULL || r->flow.place.share->used <= MODEST_PLACES;
}

void flow_unseat(struct api_request *r)
{
	if (r->flow.seat != NULL)
		r->flow.seat->give_back(r->flow.seat);
}

void flow_leave(struct api_request *r)
{
	flow_unseat(r);
	if (!r->flow.in_flight)
		return;
	count_in_flight(r, false);
	flow_give_back(&r->flow.place);
}

void flow_release(struct api_request *r)
{
	count_in_flight(r, false);
	flow_give_back(&r->flow.place);
	flow_give_back(&r->flow.bytes);
	flow_give_back(&r->flow.stream);
	flow_unseat(r);
	backlog_client_unref(r->flow.client);
	r->flow.client = NULL;
	r->flow.user = NULL;
}

/* ---- bytes ---- */

bool flow_hold_bytes(struct api_request *r, size_t bytes)
{
	struct flow_pool *p = &r->server->flow.bytes[r->flow.level];
	int64_t max = r->flow.level == FLOW_ANONYMOUS ? LIMIT_API_ANONYMOUS_BYTES : LIMIT_API_BYTES;
	int64_t amount = (int64_t)(bytes - min(bytes, UNCOUNTED_BYTES)), others;
	const char *client;
	char text[20];

	flow_give_back(&r->flow.bytes);
	if ((amount == 0 && p->used == 0) || r->flow.user == NULL || is_exempt(r))
		return true;
	client = client_of(r, text);
	others = used_by(p, client);
	if (amount > 0)
		take_from(p, client, amount, &r->flow.bytes);
	if (others == 0)
		return amount == 0 || p->used - amount < max;
	return others + amount <= max - p->used;
}

struct err *flow_bytes_error(void)
{
	return flow_error("Too many large requests");
}

/* ---- time ---- */

static bool is_local(const struct api_request *r)
{
	return r->x != NULL && r->x->conn == NULL;
}

void flow_open_account(struct api_request *r, const char *level, unsigned weight)
{
	const char *user = caller_of(r) == NULL ? "" : caller_of(r);
	char name[1024]; /* Users whose names differ only behind it share an account. */
	size_t level_len = strnlen(level, sizeof(name) / 4);
	size_t user_len = strnlen(user, sizeof(name) / 2);

	if (is_local(r))
		return;
	ASSERT(r->flow.client == NULL);
	memcpy(name, level, level_len);
	name[level_len] = '\0';
	memcpy(name + level_len + 1, user, user_len);
	r->flow.client = backlog_client_get(r->server->backlog,
					    BYTES(name, level_len + 1 + user_len), weight);
	http_pace(r->x, r->flow.client);
}

size_t flow_slice_bytes(struct api_request *r, size_t bytes)
{
	if (r->flow.client == NULL || !backlog_is_paced(r->flow.client))
		return bytes;
	backlog_end_slice(r->flow.client);
	return min(bytes, PACED_SLICE_BYTES);
}

void flow_run(struct api_request *r, struct backlog_item *step,
	      void (*run)(struct backlog_item *step))
{
	/* Sessions of agents limit themselves. Controllers limit the number of their writes, but users
	 * choose the size of the objects. */
	if (r->flow.user == NULL ||
	    (is_local(r) && !(r->server->config.local_only && is_write(r)))) {
		run(step);
		return;
	}
	if (r->flow.client == NULL)
		r->flow.client = backlog_client_get(r->server->backlog, BYTES_STR(r->flow.user),
						    BACKLOG_UNPACED);
	backlog_run(r->flow.client, step, run);
}
