/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: flow control. Counts requests in flight against the limits table. Long-running requests
 * (watches, streams to a node) are not counted; watches have a limit for each user.
 */
#include "api/server/flow.h"

#include "api/server/auth/auth.h"
#include "api/server/server_impl.h"
#include "base/limits.h"
#include "base/metrics.h"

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

/* ---- watches ---- */

/* A user with open watches. */
struct watcher {
	int64_t watches;
	size_t name_len;
	char name[];
};

static struct err *count_watch(struct api_request *r)
{
	struct map *watchers = &r->server->watchers;
	/* A client that impersonates others counts as one user. */
	const char *name = r->impersonator.name != NULL ? r->impersonator.name : r->user.name;
	struct watcher *w = map_get(watchers, BYTES_STR(name));

	if (w == NULL) {
		w = mem_alloc(sizeof(*w) + strlen(name) + 1);
		w->watches = 0;
		w->name_len = strlen(name);
		memcpy(w->name, name, w->name_len + 1);
		map_set(watchers, BYTES(w->name, w->name_len), w);
	} else if (w->watches >= LIMIT_API_USER_WATCHES && !r->server->config.unlimited) {
		metric_add(&refused, 1);
		metric_add(&terminations, 1);
		return status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", 1,
				  "Too many watches of one user, please try again later.");
	}
	w->watches++;
	r->watcher = w;
	return NULL;
}

static void uncount_watch(struct api_request *r)
{
	struct watcher *w = r->watcher;

	r->watcher = NULL;
	if (--w->watches > 0)
		return;
	map_remove(&r->server->watchers, BYTES(w->name, w->name_len));
	free(w);
}

/* ---- requests in flight ---- */

static enum flow_level choose_level(const struct api_request *r)
{
	if (user_node_name(&r->user) == NULL)
		return FLOW_USERS;
	if (r->at.is_resource &&
	    (strcmp(r->at.resource, "nodes") == 0 || strcmp(r->at.resource, "leases") == 0))
		return FLOW_NODE_HEALTH;
	return FLOW_NODES;
}

struct err *flow_enter(struct api_request *r)
{
	struct api_server *s = r->server;
	bool write = is_write(r);
	int64_t *count = &(write ? s->writes : s->reads)[choose_level(r)];
	int64_t max = write ? LIMIT_API_WRITES : LIMIT_API_READS;

	if (strcmp(r->at.verb, "watch") == 0)
		return count_watch(r);
	if (*count >= max && !s->config.unlimited) {
		metric_add(&refused, 1);
		metric_add(&terminations, 1);
		return status_new(ERR_TOO_MANY_REQUESTS, 429, "TooManyRequests", 1,
				  "Too many requests, please try again later.");
	}
	(*count)++;
	metric_add(write ? &in_flight_writes : &in_flight_reads, 1);
	metric_add(write ? &mutating : &read_only, 1);
	r->in_flight = count;
	return NULL;
}

void flow_leave(struct api_request *r)
{
	bool write = is_write(r);

	if (r->watcher != NULL)
		uncount_watch(r);
	if (r->in_flight == NULL)
		return;
	(*r->in_flight)--;
	r->in_flight = NULL;
	metric_add(write ? &in_flight_writes : &in_flight_reads, -1);
	metric_add(write ? &mutating : &read_only, -1);
}
