/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: flow control. Counts what requests hold against the limits table, in total and for each user. */
#include "api/server/flow.h"

#include <stdio.h>

#include "api/server/auth/auth.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "net/http/http_pace.h"

/* So much of each request is not counted; the number of places bounds it. */
#define UNCOUNTED_BYTES ((size_t)32 * 1024)
/* The service accounts of a namespace together may have the watches of so many users. */
#define NAMESPACE_WATCH_SHARES 4
#define MODEST_PLACES          4
#define LISTED_BYTES_PER_US    200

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

struct named_pool {
	struct flow_pool pool;
	struct map *listed; /* The map that owns it. */
	char name[];
};

static bool is_exempt(const struct api_request *r)
{
	return r->server->config.unlimited || user_in_group(&r->user, "system:masters");
}

/* Controllers and the scheduler have a server of their own, and limit themselves. */
static bool has_room(const struct api_request *r, const struct flow_pool *p, int64_t max,
		     struct flow_client client)
{
	if (is_exempt(r) || r->server->config.local_only)
		return p->used < max;
	return flow_pool_has_room(p, client, max);
}

static void take_from(struct flow_pool *p, struct flow_client client, int64_t amount,
		      struct flow_hold *hold)
{
	ASSERT(hold->share == NULL);
	*hold = (struct flow_hold){ flow_pool_take(p, client, amount), amount };
}

static void end_hold(struct flow_hold *hold)
{
	if (hold->share != NULL)
		flow_share_give_back(hold->share, hold->amount);
	*hold = (struct flow_hold){ 0 };
}

void flow_give_back(struct flow_hold *hold)
{
	struct named_pool *p;

	if (hold->share == NULL)
		return;
	p = container_of(flow_share_pool(hold->share), struct named_pool, pool);
	end_hold(hold);
	if (p->pool.used > 0)
		return;
	map_remove(p->listed, BYTES_STR(p->name));
	flow_pool_deinit(&p->pool);
	free(p);
}

bool flow_take(struct api_request *r, const char *pool, int64_t max, struct flow_hold *hold)
{
	struct map *named = &r->server->flow.named;
	struct named_pool *p = map_get(named, BYTES_STR(pool));
	struct flow_client client;

	if (r->server->config.unlimited)
		return true;
	/* Here all anonymous clients are one user, since the pool is not theirs alone. */
	client = flow_client_of_user(r->flow.user);
	if (p != NULL && !has_room(r, &p->pool, max, client))
		return false;
	if (p == NULL) {
		p = mem_zalloc(sizeof(*p) + strlen(pool) + 1);
		p->listed = named;
		memcpy(p->name, pool, strlen(pool) + 1);
		map_set(named, BYTES_STR(p->name), p);
	}
	take_from(&p->pool, client, 1, hold);
	return true;
}

void flow_deinit(struct flow *f)
{
	for (size_t i = 0; i < FLOW_LEVELS; i++) {
		flow_pool_deinit(&f->reads[i]);
		flow_pool_deinit(&f->writes[i]);
		flow_pool_deinit(&f->bytes[i]);
	}
	flow_pool_deinit(&f->watches);
	flow_pool_deinit(&f->connections);
	map_deinit(&f->connections_in_use);
	flow_pool_deinit(&f->logins);
	map_deinit(&f->named);
}

/* ---- connections ---- */

/* The requests of one user on one connection. Idle connections need no share: a full listener closes them. */
struct flow_connection {
	struct flow_hold hold;
	size_t requests;
	struct buf key;
};

static struct err *use_connection(struct api_request *r)
{
	struct flow *f = &r->server->flow;
	const struct flow_client client = flow_client_of_user(r->flow.user);
	const uintptr_t conn = r->x == NULL ? 0 : (uintptr_t)r->x->conn;
	scoped_buf key = { 0 };
	struct flow_connection *c;

	if (conn == 0)
		return NULL;
	buf_add(&key, &conn, sizeof(conn));
	buf_add_str(&key, client.name);
	c = map_get(&f->connections_in_use, buf_bytes(&key));
	if (c == NULL) {
		/* Users behind a proxy count its connection repeatedly, so a full pool alone refuses nobody. */
		if (!flow_pool_has_room(&f->connections, client, LIMIT_CONNECTIONS) &&
		    flow_pool_load(&f->connections, client) > 0)
			return flow_error("Too many connections of one user or namespace");
		c = NEW(struct flow_connection);
		buf_add(&c->key, key.data, key.len);
		take_from(&f->connections, client, 1, &c->hold);
		map_set(&f->connections_in_use, buf_bytes(&c->key), c);
	}
	c->requests++;
	r->flow.connection = c;
	return NULL;
}

static void release_connection(struct api_request *r)
{
	struct flow_connection *c = r->flow.connection;

	r->flow.connection = NULL;
	if (c == NULL || --c->requests > 0)
		return;
	map_remove(&r->server->flow.connections_in_use, buf_bytes(&c->key));
	end_hold(&c->hold);
	buf_deinit(&c->key);
	free(c);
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
static struct flow_client client_of(const struct api_request *r, char text[20])
{
	if (r->flow.level != FLOW_ANONYMOUS)
		return flow_client_of_user(r->flow.user);
	snprintf(text, 20, "%llx", (unsigned long long)r->flow.source);
	return (struct flow_client){ text, 0 };
}

static struct err *take_watch(struct api_request *r)
{
	struct flow_pool *p = &r->server->flow.watches;
	const struct flow_client client = flow_client_of_user(r->flow.user);
	const struct flow_usage held = flow_pool_usage(p, client);

	if (held.own >= LIMIT_API_USER_WATCHES)
		return flow_error("Too many watches of one user");
	if (held.own + held.others >= (int64_t)NAMESPACE_WATCH_SHARES * LIMIT_API_USER_WATCHES)
		return flow_error("Too many watches of the service accounts of one namespace");
	take_from(p, client, 1, &r->flow.place);
	return NULL;
}

static struct err *take_place(struct api_request *r)
{
	struct flow *f = &r->server->flow;
	struct flow_pool *p = &(is_write(r) ? f->writes : f->reads)[r->flow.level];
	int64_t max = is_write(r) ? LIMIT_API_WRITES : LIMIT_API_READS;
	char text[20];
	const struct flow_client client = client_of(r, text);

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

struct err *flow_enter(struct api_request *r)
{
	bool watch = strcmp(r->at.verb, "watch") == 0;

	r->flow.user = flow_caller(r);
	r->flow.level = choose_level(r);
	if (!is_exempt(r)) {
		TRY(use_connection(r));
		TRY(watch ? take_watch(r) : take_place(r));
	}
	count_in_flight(r, !watch);
	return NULL;
}

bool flow_is_modest(const struct api_request *r)
{
	const struct flow_share *s = r->flow.place.share;

	return s == NULL ||
	       flow_pool_load(flow_share_pool(s), flow_share_client(s)) <= MODEST_PLACES;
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
	end_hold(&r->flow.place);
}

void flow_release(struct api_request *r)
{
	count_in_flight(r, false);
	end_hold(&r->flow.place);
	end_hold(&r->flow.bytes);
	flow_give_back(&r->flow.stream);
	release_connection(r);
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
	int64_t amount = (int64_t)(bytes - min(bytes, UNCOUNTED_BYTES)), load;
	struct flow_client client;
	bool is_only;
	char text[20];

	end_hold(&r->flow.bytes);
	if ((amount == 0 && p->used == 0) || r->flow.user == NULL || is_exempt(r))
		return true;
	client = client_of(r, text);
	load = flow_pool_load(p, client);
	is_only = flow_pool_usage(p, client).own == 0;
	if (amount > 0)
		take_from(p, client, amount, &r->flow.bytes);
	if (is_only)
		return amount == 0 || load < max - (p->used - amount);
	return load + amount <= max - p->used;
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

size_t flow_name_len(const struct api_request *r, const char *user)
{
	const struct flow *f = &r->server->flow;
	const struct flow_client c = flow_client_of_user(user);

	if (c.group_len > 0 && flow_pool_usage(&f->reads[FLOW_USERS], c).others +
					       flow_pool_usage(&f->writes[FLOW_USERS], c).others >
				       MODEST_PLACES)
		return c.group_len;
	return strlen(user);
}

void flow_open_account(struct api_request *r, const char *level, unsigned weight)
{
	const char *user = flow_caller(r) == NULL ? "" : flow_caller(r);
	char name[1024]; /* Users whose names differ only behind it share an account. */
	size_t level_len = strnlen(level, sizeof(name) / 4);
	size_t user_len = min(flow_name_len(r, user), sizeof(name) / 2);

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
	return min(bytes, backlog_end_slice(r->flow.client) * LISTED_BYTES_PER_US);
}

/* NULL: the steps of this request never wait. */
static struct backlog_client *find_account(struct api_request *r)
{
	/* Sessions of agents limit themselves. Controllers limit the number of their writes, but users
	 * choose the size of the objects. */
	if (r->flow.user == NULL || (is_local(r) && !(r->server->config.local_only && is_write(r))))
		return NULL;
	if (r->flow.client == NULL)
		r->flow.client = backlog_client_get(r->server->backlog, BYTES_STR(r->flow.user),
						    BACKLOG_UNPACED);
	return r->flow.client;
}

static void run_step(struct backlog_item *item)
{
	REQUEST_WORK(item->owner);

	item->step(item);
}

void flow_run(struct api_request *r, struct backlog_item *step,
	      void (*run)(struct backlog_item *step))
{
	struct backlog_client *account = find_account(r);

	step->owner = r;
	step->step = run;
	if (account == NULL)
		run_step(step);
	else
		backlog_run(account, step, run_step);
}

void flow_run_now(struct api_request *r, struct backlog_item *step,
		  void (*run)(struct backlog_item *step))
{
	struct backlog_client *account = find_account(r);

	step->owner = r;
	step->step = run;
	if (account == NULL) {
		run_step(step);
		return;
	}
	backlog_begin(account);
	run_step(step);
	backlog_end(account);
}

bool flow_yield(struct api_request *r, struct backlog_item *step,
		void (*resume)(struct backlog_item *step))
{
	struct backlog_client *account = find_account(r);

	if (account == NULL || !backlog_should_yield(account))
		return false;
	step->owner = r;
	step->step = resume;
	backlog_defer(account, step, run_step);
	return true;
}
