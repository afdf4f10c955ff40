/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: configures HAProxy from Ingresses, their Secrets, Gateways, and the endpoints of Services.
 *
 *   ingresses, ingressclasses -> rows -> routes (maps) -> changed? -> send, or load
 *   secrets of these Ingresses ---------/
 *   the table of Gateways -------------/
 *   services, endpoints -> slots -> changed? -> send
 *
 * An update runs soon after a change, then pauses for four times its own duration. Endpoints have a pause of
 * their own, so that many routes do not delay them. Most changes are commands for the running HAProxy
 * (live/). The others, and a command that fails, need a new process: at most once a second. If it does not
 * start, checks of the configuration find the Ingresses that are the cause (refusals.c), and it starts with
 * these closed. Endpoints of the running process are still updated meanwhile. A process or listener that is
 * lost is replaced. Each state is saved for the standby.
 */
#include "agent/network/ingress/ingress.h"

#include <openssl/evp.h>
#include <stdio.h>

#include "agent/network/ingress/acme.h"
#include "agent/network/ingress/certificates.h"
#include "agent/network/ingress/config_log.h"
#include "agent/network/ingress/gateways.h"
#include "agent/network/ingress/guards/missing.h"
#include "agent/network/ingress/guards/table.h"
#include "agent/network/ingress/guards/targets.h"
#include "agent/network/ingress/haproxy.h"
#include "agent/network/ingress/headers.h"
#include "agent/network/ingress/live/process.h"
#include "agent/network/ingress/live/stranded.h"
#include "agent/network/ingress/logins.h"
#include "agent/network/ingress/refusals.h"
#include "agent/network/ingress/reports.h"
#include "agent/network/ingress/saved.h"
#include "agent/network/ingress/scripts.h"
#include "agent/network/policy/policy.h"
#include "agent/network/traffic/meter.h"
#include "api/machinery/tripod/proxy_health.h"
#include "base/closing.h"
#include "base/encoding.h"
#include "base/limits.h"
#include "base/log.h"

#define LOG_COMPONENT "ingress"
#define SOON_MS       50
#define PAUSE_FACTOR  4
#define LOAD_MS       1000
#define RETRY_MS      2000 /* After a load has failed, and no Ingress was the cause. */
#define INSPECT_MS    2000
#define TRIM_EVERY    30    /* Inspections. */
#define CLEANUP_MS    5000  /* Collects what expires within this time in one update. */
#define TABLE_MS      30000 /* The wait for the table after the start. */
#define INPUTS_MS     5000  /* Limits overlapping waits for Secrets, ConfigMaps and guards. */
#define SWEEPS        40    /* After the avoided addresses have changed. */
#define PART          "Ingress"
#define PART_LUA      "Lua of HAProxy"

enum kind { KIND_INGRESSES, KIND_CLASSES, KIND_COUNT };
struct watch {
	struct client_watch watch; /* First member. */
	struct ingress *ingress;
	enum kind kind;
	bool synced;
};

enum doing { DOING_NOTHING, DOING_LOAD, DOING_CHECK, DOING_SEND };

struct ingress {
	struct ingress_config config;
	struct haproxy *haproxy;
	struct watch watches[KIND_COUNT];
	struct ingress_rows rows;
	struct ingress_certificates certificates;
	struct ingress_headers headers;
	struct ingress_gateways gateways;
	struct ingress_logins *logins;
	char logins_name[40]; /* Of their socket. */
	struct ingress_settings settings;
	struct ingress_process process;
	struct standby *standby;
	bool is_saved; /* The standby has what the process has. */
	bool is_down;  /* HAProxy is needed, and its last start has failed. */
	/* The pending request. */
	enum doing doing, done; /* The latter is the previous one. */
	struct arena arena;
	struct ingress_process next;
	struct ingress_routes *routes; /* Of a load; in the arena. */
	const char *obstacle;          /* Why it is needed. */
	struct ingress_commands commands;
	size_t server_commands; /* So many of them concern servers, the rest files. */
	bool changed;           /* Something changed during the request. */
	/* services.known_revision of the request, and of the last one that has succeeded. */
	int64_t taken_revision, applied_revision;
	struct ingress_search search;
	struct loop_timer timer, inspection;
	unsigned inspections;
	struct stranded_sweep sweep;
	struct loop_timer sweep_timer;
	unsigned sweeps_left;
	uint64_t due_ms, endpoints_from_ms, routes_from_ms, load_from_ms;
	uint64_t table_until_ms, guards_until_ms; /* The ends of the waits for these. */
	uint64_t inputs_until_ms;                 /* 0: no routes wait. */
	struct proxy_listeners listeners;
	struct policy_access
		*access; /* During an update; NULL: the cluster has no NetworkPolicy. */
	struct ingress_reports reports;
	struct loop_later end;
	struct closing closing;
};

/* ---- scheduling ---- */

static void schedule_update(struct ingress *i, uint64_t when_ms)
{
	uint64_t now_ms = loop_now_ms(i->config.loop);

	if (i->closing.has_begun || (loop_timer_active(&i->timer) && i->due_ms <= when_ms))
		return;
	i->due_ms = when_ms;
	loop_timer_start(&i->timer, when_ms > now_ms ? when_ms - now_ms : 0);
}

static void on_changed(struct ingress *i)
{
	if (i->doing != DOING_NOTHING)
		i->changed = true;
	else
		schedule_update(i,
				max(loop_now_ms(i->config.loop) + SOON_MS, i->endpoints_from_ms));
}

const char *ingress_closed_ports(const struct ingress *i)
{
	return i->is_down ? PROXY_HEALTH_DOWN : i->gateways.closed_ports;
}

void ingress_services_changed(struct ingress *i)
{
	if (i->closing.has_begun || (i->rows.rows.count == 0 && i->rows.gateways.count == 0))
		return;
	on_changed(i);
	if (!stranded_sweep_is_outdated(&i->sweep, i->config.services))
		return;
	if (i->doing == DOING_NOTHING) /* Requests are waiting. */
		schedule_update(i, i->endpoints_from_ms);
	i->sweeps_left = SWEEPS;
	if (!loop_timer_active(&i->sweep_timer))
		loop_timer_start(&i->sweep_timer, 0);
}

bool ingress_has_applied(const struct ingress *i, int64_t revision)
{
	return i->applied_revision >= revision || !ingress_haproxy_runs(i->haproxy);
}

/* ---- NetworkPolicies ---- */

static bool allows_endpoint(void *data, const struct service *service, const struct ip *address,
			    uint16_t port)
{
	const struct ingress *i = data;

	return i->access == NULL || policy_access_has_endpoint(i->access, service, address, port);
}

static void set_listeners(struct ingress *i, bool http, bool https, bool gateways)
{
	struct proxy_listeners *l = &i->listeners;

	if (i->closing.has_begun ||
	    (l->http == http && l->https == https && l->gateways == gateways))
		return;
	*l = (struct proxy_listeners){ http, https, gateways };
	policies_set_listeners(i->config.policies, *l);
}

static bool can_bind(uint16_t port)
{
	return port != 0 && ingress_haproxy_port_is_free(port, false);
}

/* Adds the ports of the next process before it starts, except those that other programs have. */
static void add_next_ports(struct ingress *i)
{
	set_listeners(i, i->listeners.http || can_bind(i->next.ports[0]),
		      i->listeners.https || can_bind(i->next.ports[1]),
		      i->listeners.gateways || i->routes->port_count > 0);
}

/* ---- update ---- */

static void add_fixed_file(struct ingress *i, struct ingress_routes *routes, const char *name,
			   struct bytes content)
{
	ingress_routes_add_file(&i->arena, routes,
				(struct ingress_file){ name, content, INGRESS_FILE_FIXED });
}

static void add_fixed_files(struct ingress *i, struct ingress_routes *routes, struct bytes config,
			    const struct ingress_slots *slots)
{
	add_fixed_file(i, routes, "haproxy.cfg", config);
	add_fixed_file(i, routes, INGRESS_POOLS_FILE, buf_bytes(&slots->pools.current));
	add_fixed_file(i, routes, "auth.lua", ingress_auth_lua);
	add_fixed_file(i, routes, "body.lua", ingress_body_lua);
	add_fixed_file(i, routes, "buckets.lua", ingress_buckets_lua);
	add_fixed_file(i, routes, "gateway.lua", ingress_gateway_lua);
	add_fixed_file(i, routes, "once.lua", ingress_once_lua);
	add_fixed_file(i, routes, "request.lua", ingress_request_lua);
	add_fixed_file(i, routes, "guards.lua", ingress_guards_lua);
	add_fixed_file(i, routes, "guards_auth.lua", ingress_guards_auth_lua);
	add_fixed_file(i, routes, "guards_headers.lua", ingress_guards_headers_lua);
	add_fixed_file(i, routes, "targets.lua", ingress_targets_lua);
}

/* Saves routes that need no new process, before the commands take effect: a standby must never start
 * HAProxy without a guard that was already enforced. */
static void save_changes(struct ingress *i, struct ingress_routes *routes)
{
	scoped_buf text = { 0 };

	if (i->is_saved)
		return;
	ingress_config_write(&i->settings, routes, &i->process.slots, &text);
	add_fixed_files(i, routes, buf_bytes(&text), &i->process.slots);
	ingress_saved_write(i->standby, routes->files, routes->file_count);
	i->is_saved = true;
}

static void write_config(struct ingress *i, struct ingress_routes *routes, enum doing doing)
{
	const int log_fd = traffic_meter_pipe(i->config.meter);
	scoped_buf text = { 0 };

	if (log_fd < 0) {
		schedule_update(i, loop_now_ms(i->config.loop) + RETRY_MS);
		return;
	}
	ingress_haproxy_set_log(i->haproxy, log_fd);
	ingress_process_init(&i->next, &i->settings, routes, &i->process, i->config.services,
			     loop_now_ms(i->config.loop), &text);
	add_fixed_files(i, routes, buf_bytes(&text), &i->next.slots);
	i->routes = routes;
	i->doing = doing;
	i->taken_revision = i->config.services->known_revision;
	add_next_ports(i);
	if (doing == DOING_LOAD)
		ingress_haproxy_load(i->haproxy, routes->files, routes->file_count);
	else
		ingress_haproxy_check(i->haproxy, routes->files, routes->file_count);
}

/* Sends the current endpoints and, unless they are NULL, the routes. */
static void send_changes(struct ingress *i, struct ingress_routes *routes)
{
	const uint64_t now_ms = loop_now_ms(i->config.loop);
	struct ingress_process *p = &i->process;

	if (p->knowledge == INGRESS_KNOWS_NOTHING)
		return;
	if (routes != NULL)
		ingress_slots_assign(&p->slots, routes, now_ms);
	ingress_slots_update(&p->slots, i->config.services, now_ms, &i->commands);
	i->server_commands = i->commands.count;
	if (routes != NULL)
		ingress_loaded_change(&p->files, routes->files, routes->file_count, now_ms,
				      &i->commands);
	i->is_saved &= i->commands.count == 0;
	if (routes != NULL)
		save_changes(i, routes);
	i->taken_revision = i->config.services->known_revision;
	if (i->commands.count == 0) {
		i->applied_revision = i->taken_revision;
		return;
	}
	i->doing = DOING_SEND;
	ingress_haproxy_send(i->haproxy, &i->commands);
}

static void schedule_cleanup(struct ingress *i)
{
	const uint64_t due_ms = min(ingress_slots_due_ms(&i->process.slots),
				    ingress_loaded_due_ms(&i->process.files));

	if (due_ms != UINT64_MAX)
		schedule_update(i, due_ms + CLEANUP_MS);
}

static void stop_haproxy(struct ingress *i)
{
	if (ingress_haproxy_runs(i->haproxy))
		log_info("no Ingress left to serve; stopping haproxy");
	standby_clear(i->standby);
	if (standby_has_previous(i->standby)) /* It may just be starting one. */
		schedule_update(i, loop_now_ms(i->config.loop) + LOAD_MS);
	ingress_haproxy_stop(i->haproxy);
	ingress_process_deinit(&i->process);
	ingress_search_end(&i->search, &i->rows);
	loop_timer_stop(&i->inspection);
	set_listeners(i, false, false, false);
	i->inputs_until_ms = 0;
	i->is_down = false;
	setup_report(i->config.setup, PART_LUA, NULL);
	setup_report(i->config.setup, PART, NULL);
}

/* left_out: the rows that follow the served ones. */
static void make_routes(struct ingress *i, const struct ingress_row *const *rows, size_t count,
			size_t left_out, struct ingress_routes *ret)
{
	struct ingress_problems problems = { .a = &i->arena };
	struct ingress_secrets secrets = i->certificates.secrets;
	struct ingress_missing missing = { .a = &i->arena };
	struct ingress_acme acme;

	ingress_acme_read(&i->arena, &i->gateways.rows, &acme);
	secrets.issued = &acme.issued;
	secrets.acme_rights = acme.rights;
	for (size_t r = count; r < count + left_out; r++)
		ingress_problems_add(&problems, rows[r], "TooManyPaths",
				     "the Ingress is not served: a node serves %lld paths, and "
				     "this namespace has the most",
				     (long long)LIMIT_INGRESS_PATHS);
	for (size_t r = 0; r < count; r++) {
		if (rows[r]->refusal != NULL)
			ingress_problems_add(&problems, rows[r], INGRESS_REFUSED_REASON,
					     "its requests get 503, since the proxy refuses it: %s",
					     rows[r]->refusal);
		ingress_logins_problems(i->logins, rows[r], &problems);
		ingress_certificates_problems(&i->certificates, &acme.issued, rows[r], &problems);
		ingress_headers_problems(&i->headers, rows[r], &problems);
		ingress_targets_problems(i->access, i->config.services, rows[r], &problems);
	}
	ingress_routes_make(rows, count, i->config.services,
			    i->config.keys->ingress_https != 0 ? &secrets : NULL,
			    &i->headers.config_maps, &problems, ret);
	ingress_process_keep_features(&i->process, ret);
	ingress_acme_add_files(&i->arena, &acme, ret);
	ingress_missing_add_for_routes(&missing, &i->rows, rows + count, left_out);
	ingress_gateways_add(&i->gateways, ingress_haproxy_runs(i->haproxy), &acme.uses, &missing,
			     &problems, ret);
	ingress_missing_deinit(&missing);
	ingress_targets_add_map(&i->arena, i->access, rows, count, &i->gateways.rows, ret);
	ret->filter = (struct ingress_filter){ allows_endpoint, i };
	ingress_routes_drop_unused(ret);
	ingress_config_log_add_pods(&i->arena, &i->settings, i->config.services, ret);
	ingress_acme_deinit(&acme);
	/* In a trial, closed Ingresses hide their problems. */
	if (i->search.state == INGRESS_SEARCH_NONE)
		ingress_reports_update(&i->reports, i->config.services, &problems);
	ingress_problems_deinit(&problems);
}

/* A namespace that keeps naming new objects must not hold back the routes of others. */
static uint64_t wait_for_inputs(struct ingress *i)
{
	uint64_t until_ms = ingress_certificates_wait(&i->certificates);

	until_ms = max(until_ms, ingress_headers_wait(&i->headers));
	until_ms = max(until_ms, i->guards_until_ms);
	if (i->inputs_until_ms == 0)
		i->inputs_until_ms = loop_now_ms(i->config.loop) + INPUTS_MS;
	return min(until_ms, i->inputs_until_ms);
}

/* Starts the request that is due, if any. */
static void apply_routes(struct ingress *i, struct ingress_routes *routes)
{
	uint64_t from_ms = wait_for_inputs(i);

	i->obstacle = ingress_process_find_obstacle(&i->process, &i->settings, routes,
						    i->config.services);
	if (i->obstacle != NULL)
		from_ms = max(from_ms, i->load_from_ms);
	if (from_ms > loop_now_ms(i->config.loop)) {
		schedule_update(i, from_ms);
		send_changes(i, NULL);
		return;
	}
	i->inputs_until_ms = 0;
	if (i->obstacle != NULL) {
		write_config(i, routes, DOING_LOAD);
		return;
	}
	setup_report(i->config.setup, PART, NULL);
	send_changes(i, routes);
	schedule_cleanup(i);
	if (ingress_search_retry(&i->search, &i->rows))
		on_changed(i);
}

static void update_haproxy(struct ingress *i)
{
	const uint64_t now_ms = loop_now_ms(i->config.loop);
	uint64_t logins_due_ms;
	const struct ingress_row **rows;
	struct ingress_routes *routes;
	size_t count, left_out;
	bool trial, needed;

	if (i->done == DOING_CHECK)
		send_changes(i, NULL);
	if (i->doing != DOING_NOTHING) {
		i->changed = true;
		return;
	}
	arena_reset(&i->arena);
	ingress_guards_find(&i->rows, &i->gateways.rows);
	count = ingress_rows_served(&i->rows, (size_t)LIMIT_INGRESS_PATHS, &i->arena, &rows,
				    &left_out);
	ingress_certificates_update(&i->certificates, rows,
				    i->config.keys->ingress_https != 0 ? count : 0);
	ingress_headers_update(&i->headers, rows, count, now_ms);
	i->guards_until_ms = ingress_guards_wait(&i->rows, rows, count, i->guards_until_ms, now_ms);
	logins_due_ms = ingress_logins_update(i->logins, rows, count, &i->gateways.rows, now_ms);
	if (logins_due_ms != UINT64_MAX)
		schedule_update(i, logins_due_ms);
	needed = count > 0 || i->rows.gateways.count > 0;
	if (!needed)
		stop_haproxy(i);
	if (!i->config.services->known)
		return;
	trial = ingress_search_prepare(&i->search, &i->rows);
	routes = ARENA_NEW(&i->arena, struct ingress_routes);
	make_routes(i, rows, count, left_out, routes);
	if (trial)
		write_config(i, routes, DOING_CHECK);
	else if (needed)
		apply_routes(i, routes);
	if (i->doing == DOING_NOTHING)
		arena_reset(&i->arena);
}

static uint64_t get_end_of_pause(const struct ingress *i, uint64_t began_us)
{
	const uint64_t spent_us = loop_now_us(i->config.loop) - began_us;

	return loop_now_ms(i->config.loop) + spent_us * PAUSE_FACTOR / 1000;
}

static void update_what_is_due(struct ingress *i, uint64_t began_us)
{
	if (loop_now_ms(i->config.loop) < i->routes_from_ms) {
		send_changes(i, NULL);
		i->endpoints_from_ms = get_end_of_pause(i, began_us);
		schedule_update(i, i->routes_from_ms);
		return;
	}
	update_haproxy(i);
	i->routes_from_ms = get_end_of_pause(i, began_us);
}

static void on_timer(struct loop_timer *timer)
{
	struct ingress *i = container_of(timer, struct ingress, timer);
	const uint64_t began_us = loop_now_us(i->config.loop);
	const bool is_used = i->rows.rows.count > 0 || i->rows.gateways.count > 0;
	const struct policy_rows *policies;

	for (size_t k = 0; k < KIND_COUNT; k++)
		if (!i->watches[k].synced)
			return;
	if (!ingress_gateways_are_known(&i->gateways) ||
	    (is_used && !policies_await(i->config.policies)))
		return;
	if (!i->gateways.synced && ingress_guards_are_needed(&i->rows) &&
	    loop_now_ms(i->config.loop) < i->table_until_ms) {
		schedule_update(i, i->table_until_ms);
		return;
	}
	if (i->doing != DOING_NOTHING) {
		i->changed = true;
		return;
	}
	if (standby_is_serving(i->standby) && ingress_haproxy_adopt(i->haproxy))
		ingress_gateways_adopt(&i->gateways);
	if (!ingress_haproxy_runs(i->haproxy))
		i->process.knowledge = INGRESS_KNOWS_NOTHING;
	policies = is_used ? policies_get_rows(i->config.policies) : NULL;
	if (policies != NULL)
		i->access = policy_access_new(policies, i->config.services);
	update_what_is_due(i, began_us);
	policy_access_free(i->access);
	i->access = NULL;
}

/* ---- requests to avoided endpoints ---- */

static void on_sweep_timer(struct loop_timer *timer)
{
	struct ingress *i = container_of(timer, struct ingress, sweep_timer);
	const uint64_t began_us = loop_now_us(i->config.loop);
	scoped_err struct err *e = NULL;

	if (i->doing == DOING_SEND) { /* HAProxy might choose the same endpoint again. */
		loop_timer_start(timer, STRANDED_SWEEP_MS / 10);
		return;
	}
	e = stranded_sweep_run(&i->sweep, i->config.services, &i->process.slots,
			       i->settings.user_id);
	if (e != NULL)
		log_warn("requests to an unreachable pod are not moved to another", LOG_ERR(e));
	/* The sweeps outlast a load, which delays the new endpoints. */
	i->sweeps_left -= i->doing == DOING_NOTHING;
	if (e == NULL && i->sweeps_left > 0 && i->sweep.avoided_count > 0)
		loop_timer_start(timer,
				 max(get_end_of_pause(i, began_us) - loop_now_ms(i->config.loop),
				     (uint64_t)STRANDED_SWEEP_MS));
}

/* ---- results ---- */

static void on_loaded(struct ingress *i, const struct err *err)
{
	static const char no_lua[] =
		"haproxy was built without Lua, so a POST may run twice if its pod fails, "
		"and guarded requests get 503: install a build with Lua and restart the agent";
	const char *cause = err == NULL ? NULL : err->message;

	i->is_down = err != NULL && !ingress_haproxy_runs(i->haproxy);
	if (i->is_down)
		cause = arena_printf(&i->arena, "no haproxy runs: %s", cause);
	i->load_from_ms = loop_now_ms(i->config.loop) + (err == NULL ? LOAD_MS : RETRY_MS);
	setup_report(i->config.setup, PART, cause);
	if (err != NULL) {
		ingress_process_deinit(&i->next);
		ingress_search_begin(&i->search, &i->rows);
		i->changed = true;
		return;
	}
	setup_report(i->config.setup, PART_LUA,
		     ingress_haproxy_lacks_lua(i->haproxy) ? no_lua : NULL);
	ingress_process_deinit(&i->process);
	i->process = i->next;
	i->next = (struct ingress_process){ 0 };
	ingress_saved_write(i->standby, i->routes->files, i->routes->file_count);
	i->is_saved = true;
	set_listeners(i, i->process.ports[0] != 0, i->process.ports[1] != 0,
		      i->routes->port_count > 0);
	ingress_gateways_loaded(&i->gateways);
	ingress_refusals_loaded(&i->rows);
	log_info("started a new haproxy process", LOG_STR("reason", i->obstacle));
	if (!i->closing.has_begun)
		loop_timer_start(&i->inspection, INSPECT_MS);
	/* Refused Ingresses may have changed meanwhile. */
	i->changed = true;
}

static void on_checked(struct ingress *i, const struct err *err)
{
	ingress_process_deinit(&i->next);
	if (err != NULL && err->code != ERR_INVALID)
		ingress_search_end(&i->search, &i->rows);
	else if (ingress_search_result(&i->search, &i->rows, err == NULL ? NULL : err->message))
		i->load_from_ms = 0;
	i->changed = true;
}

static void on_sent(struct ingress *i, const struct err *err)
{
	const bool has_files = i->commands.count > i->server_commands;

	ingress_commands_deinit(&i->commands);
	if (err == NULL) {
		if (has_files)
			ingress_refusals_loaded(&i->rows);
		return;
	}
	log_warn("cannot change the running haproxy; replacing it", LOG_ERR(err));
	if (ingress_haproxy_count_sent(i->haproxy) < i->server_commands)
		i->process.knowledge = INGRESS_KNOWS_NOTHING;
	else
		i->process.knowledge = INGRESS_KNOWS_SERVERS;
	i->changed = true;
}

static void finish_close(struct loop_later *later);

static void on_done(void *data, const struct err *err)
{
	struct ingress *i = data;

	if (i->doing == DOING_LOAD)
		on_loaded(i, err);
	else if (i->doing == DOING_CHECK)
		on_checked(i, err);
	else
		on_sent(i, err);
	if (err == NULL && i->doing != DOING_CHECK)
		i->applied_revision = i->taken_revision;
	i->done = i->doing;
	i->doing = DOING_NOTHING;
	arena_reset(&i->arena);
	if (i->closing.has_begun) {
		loop_later(i->config.loop, &i->end, finish_close);
		return;
	}
	if (i->changed || !ingress_haproxy_runs(i->haproxy)) {
		i->changed = false;
		on_changed(i);
	}
}

static void on_haproxy_exit(void *data)
{
	struct ingress *i = data;

	setup_report(i->config.setup, PART, "haproxy exited unexpectedly");
	on_changed(i);
}

static bool has_lost_port(const struct ingress *i, uint16_t port)
{
	return port != 0 && (ingress_haproxy_port_is_free(port, false) ||
			     (i->config.v6 && ingress_haproxy_port_is_free(port, true)));
}

/* Polls, since the agent gets no event when HAProxy is stopped by a signal or loses a listener
 * (`ss --kill`). */
static void on_inspection(struct loop_timer *timer)
{
	struct ingress *i = container_of(timer, struct ingress, inspection);

	loop_timer_start(timer, INSPECT_MS);
	ingress_logins_restore(i->logins);
	if (ingress_haproxy_continue(i->haproxy))
		log_warn("haproxy was stopped by a signal; continuing it");
	if (i->doing != DOING_NOTHING || i->process.knowledge == INGRESS_KNOWS_NOTHING ||
	    !ingress_haproxy_runs(i->haproxy))
		return;
	if (++i->inspections % TRIM_EVERY == 0)
		ingress_haproxy_trim(i->haproxy);
	if (ingress_gateways_gained_port(&i->gateways))
		on_changed(i);
	if (has_lost_port(i, i->process.ports[0]) || ingress_gateways_lost_port(&i->gateways) ||
	    has_lost_port(i, i->process.ports[1])) {
		setup_report(i->config.setup, PART, "haproxy has lost a listener");
		ingress_haproxy_stop(i->haproxy);
		on_changed(i);
	}
}

/* ---- watches ---- */

static void put_object(struct watch *w, const struct client_event *event)
{
	struct value object;
	scoped_arena a = { 0 };

	if (!client_event_read(&a, event, &object)) {
		if (w->kind == KIND_INGRESSES)
			ingress_rows_put_unreadable(&w->ingress->rows, event->ns, event->name);
		return;
	}
	if (w->kind == KIND_INGRESSES)
		ingress_rows_put(&w->ingress->rows, &object);
	else
		ingress_rows_put_class(&w->ingress->rows, &object);
}

static void remove_object(struct watch *w, const struct client_event *event)
{
	scoped_free char *key = mem_printf("%s/%s", event->ns, event->name);

	if (w->kind == KIND_INGRESSES)
		ingress_rows_remove(&w->ingress->rows, BYTES_STR(key));
	else
		ingress_rows_remove_class(&w->ingress->rows, BYTES_STR(event->name));
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct watch *w = (struct watch *)watch;
	struct ingress_rows *rows = &w->ingress->rows;

	switch (event->type) {
	case CLIENT_RESET:
		(w->kind == KIND_INGRESSES ? ingress_rows_mark : ingress_rows_mark_classes)(rows);
		return;
	case CLIENT_PUT:
		put_object(w, event);
		break;
	case CLIENT_DELETE:
		remove_object(w, event);
		break;
	case CLIENT_SYNCED:
		(w->kind == KIND_INGRESSES ? ingress_rows_sweep : ingress_rows_sweep_classes)(rows);
		w->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	on_changed(w->ingress);
}

static void on_source(void *data)
{
	struct ingress *i = data;

	ingress_refusals_expire(&i->rows);
	on_changed(i);
}

/* ---- open and close ---- */

/* The next agent of this node gets the same name, which the running HAProxy uses. */
static void make_logins_name(struct ingress *i)
{
	uint8_t digest[32];
	char text[2 * 8 + 1];

	ASSERT(EVP_Digest(i->config.dir, strlen(i->config.dir), digest, NULL, EVP_sha256(), NULL) ==
	       1);
	hex_encode(digest, 8, text);
	snprintf(i->logins_name, sizeof(i->logins_name), "tripod-logins-%s", text);
}

struct ingress *ingress_open(const struct ingress_config *config)
{
	static const struct client_target targets[KIND_COUNT] = {
		[KIND_INGRESSES] = { "networking.k8s.io", "v1", "ingresses", "", "", "" },
		[KIND_CLASSES] = { "networking.k8s.io", "v1", "ingressclasses", "", "", "" },
	};
	struct ingress *i = NEW(struct ingress);

	i->config = *config;
	i->table_until_ms = loop_now_ms(config->loop) + TABLE_MS;
	i->reports = (struct ingress_reports){ .client = config->client,
					       .clock = config->clock,
					       .node = config->keys->name,
					       .addresses = { config->keys->address,
							      config->keys->other_address } };
	ingress_certificates_init(&i->certificates, config->loop, config->client, on_source, i);
	ingress_headers_init(&i->headers, config->client, config->keys->ingress_headers,
			     config->keys->ingress_header_count, on_source, i);
	make_logins_name(i);
	i->logins = ingress_logins_new(config, i->logins_name, on_source, i);
	loop_timer_init(&i->timer, config->loop, on_timer);
	loop_timer_init(&i->inspection, config->loop, on_inspection);
	loop_timer_init(&i->sweep_timer, config->loop, on_sweep_timer);
	i->haproxy = ingress_haproxy_new(&(struct haproxy_config){ .loop = config->loop,
								   .dir = config->dir,
								   .services = config->services,
								   .on_done = on_done,
								   .on_end = on_haproxy_exit,
								   .data = i });
	i->settings = (struct ingress_settings){ .keys = config->keys,
						 .v6 = config->v6,
						 .logins = i->logins_name };
	ingress_haproxy_settings(i->haproxy, &i->settings);
	ingress_gateways_init(&i->gateways, &i->config, &i->rows.gateways, on_source, i);
	i->standby = standby_new(config->loop, config->keys, config->dir, STANDBY_PROXY);
	if (ingress_haproxy_runs(i->haproxy) || standby_is_serving(i->standby)) {
		ingress_gateways_adopt(&i->gateways);
		set_listeners(i, true, true, true);
	}
	for (size_t k = 0; k < KIND_COUNT; k++) {
		i->watches[k] =
			(struct watch){ .watch = { .target = targets[k], .on_event = on_event },
					.ingress = i,
					.kind = (enum kind)k };
		client_watch(config->client, &i->watches[k].watch);
	}
	return i;
}

static void on_logins_closed(void *data)
{
	struct ingress *i = data;
	const struct closing closing = i->closing;

	ingress_haproxy_free(i->haproxy);
	ingress_process_deinit(&i->process);
	ingress_rows_deinit(&i->rows);
	stranded_sweep_deinit(&i->sweep);
	arena_deinit(&i->arena);
	free(i);
	closing_end(closing);
}

static void finish_close(struct loop_later *later)
{
	struct ingress *i = container_of(later, struct ingress, end);

	standby_free(i->standby);
	ingress_logins_close(i->logins, on_logins_closed, i);
}

void ingress_close(struct ingress *i, void (*closed)(void *data), void *data)
{
	closing_begin(&i->closing, closed, data);
	loop_timer_stop(&i->timer);
	loop_timer_stop(&i->sweep_timer);
	loop_timer_stop(&i->inspection);
	for (size_t k = 0; k < KIND_COUNT; k++)
		client_unwatch(i->config.client, &i->watches[k].watch);
	ingress_certificates_deinit(&i->certificates);
	ingress_headers_deinit(&i->headers);
	ingress_gateways_deinit(&i->gateways);
	ingress_reports_deinit(&i->reports);
	if (i->doing == DOING_NOTHING)
		loop_later(i->config.loop, &i->end, finish_close);
}
