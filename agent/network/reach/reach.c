/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: one decision for each peer.
 *
 *   nftables -> packet_log -> reachability <-> probes, imitations
 *   node rows -> peers ----->      |
 *                                  +-> avoided endpoints, resets
 *               packet_log -> soundness <-> trials
 *                                  '-> avoided endpoints
 *
 * Without the kernel's reports only the masters' suspicion begins probes, and nothing is reset.
 */
#include "agent/network/reach/reach.h"

#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/network/pod/cni.h"
#include "agent/network/proxy/health_ports.h"
#include "agent/network/reach/arrival.h"
#include "agent/network/reach/packet_log.h"
#include "agent/network/reach/reach_rules.h"
#include "agent/network/reach/reach_table.h"
#include "agent/network/reach/reachability.h"
#include "agent/network/reach/resets.h"
#include "agent/network/reach/segment_socket.h"
#include "agent/network/reach/soundness.h"
#include "base/address.h"
#include "base/closing.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/conn/tcp_probe.h"
#include "net/http/http_trials.h"
#include "net/loop/loop_process.h"

METRIC_GAUGE(peers_avoided, "tripod_proxy_peers_avoided",
	     "Pod networks and machine addresses that this node does not reach");
METRIC_GAUGE(peers_lost, "tripod_proxy_peers_lost", "Avoided peers whose connections were reset");
METRIC_GAUGE(peers_sick, "tripod_proxy_peers_sick",
	     "Pod networks that answer, but fail most trials");
METRIC_COUNTER(avoidances, "tripod_proxy_avoidances_total", "Times that a peer became avoided");
METRIC_COUNTER(probes_sent, "tripod_proxy_probes_total", "Probes of peers");

#define LOG_COMPONENT "network"
#define PROBES_MAX    512 /* At a time. Each has a socket, for a second if it gets no answer. */

struct watched {
	struct reach *reach;
	struct peer peer; /* Its `node` is `name`. */
	char *name;
	struct reachability decision;
	enum reach_state shown; /* The state after the last event. */
	struct segment sample;  /* The last TCP segment that was sent to it; ports of 0 = none. */
	struct loop_timer timer;
	struct soundness soundness; /* Of pod networks only. */
	struct loop_timer trial_timer;
};

struct reach {
	struct reach_config config;
	struct watched **peers; /* Sorted. */
	size_t count;
	struct reach_table *table;
	struct resets *resets;
	struct tcp_probes *probes;  /* NULL until it could be opened. */
	struct http_trials *trials; /* Likewise. */
	int log_fd;                 /* -1 likewise. */
	struct loop_fd_watch log_watch;
	struct arrival arrival;
	struct loop_timer arrival_timer;
	bool has_new_loss;
	struct loop_later later;
	struct closing closing;
};

static int compare_with_peer(const void *address, const void *item)
{
	const struct cidr *range = &(*(struct watched *const *)item)->peer.range;

	return cidr_has(range, address) ? 0 : ip_cmp(address, &range->ip);
}

static struct watched *find_peer(const struct reach *r, const struct ip *address)
{
	struct watched **found = r->count == 0
					 ? NULL
					 : bsearch(address, r->peers, r->count,
						   sizeof(struct watched *), compare_with_peer);

	return found == NULL ? NULL : *found;
}

/* ---- consequences ---- */

static struct peer_ranges get_ranges(const struct buf *ranges)
{
	return (struct peer_ranges){ (const struct cidr *)ranges->data,
				     ranges->len / sizeof(struct cidr) };
}

static void merge_ranges(struct buf *ranges)
{
	ranges->len = sizeof(struct cidr) *
		      cidr_merge((struct cidr *)ranges->data, ranges->len / sizeof(struct cidr));
}

/* Appends the ranges of the peers in this state or a later one, sorted. Returns the number of peers. */
static size_t list_ranges(const struct reach *r, enum reach_state least, struct buf *out)
{
	struct map nodes = { 0 };
	size_t count = 0;

	for (size_t i = 0; i < r->count; i++) {
		struct watched *w = r->peers[i];

		if (w->decision.state < least)
			continue;
		count++;
		buf_add(out, &w->peer.range, sizeof(w->peer.range));
		if (r->config.external_network && w->peer.suspected)
			map_set(&nodes, BYTES_STR(w->name), w);
	}
	peers_add_endpoints(r->config.services, &nodes, out);
	map_deinit(&nodes);
	merge_ranges(out);
	return count;
}

/* Returns the number of sick peers, also if they are too many to be appended. */
static size_t list_sick_ranges(const struct reach *r, struct buf *out)
{
	const size_t len = out->len;
	size_t sick = 0, networks = 0;

	for (size_t i = 0; i < r->count; i++) {
		const struct watched *w = r->peers[i];

		networks += !w->peer.is_machine;
		if (!soundness_is_sick(&w->soundness))
			continue;
		sick++;
		buf_add(out, &w->peer.range, sizeof(w->peer.range));
	}
	if (soundness_too_many_sick(sick, networks))
		out->len = len;
	merge_ranges(out);
	return sick;
}

static void on_states_changed(struct loop_later *later)
{
	struct reach *r = container_of(later, struct reach, later);
	struct services *services = r->config.services;
	scoped_buf avoided = { 0 };
	scoped_buf lost = { 0 };

	metric_set(&peers_avoided, (int64_t)list_ranges(r, REACH_AVOIDED, &avoided));
	metric_set(&peers_lost, (int64_t)list_ranges(r, REACH_LOST, &lost));
	reach_table_set_silent(r->table, get_ranges(&avoided), get_ranges(&lost));
	metric_set(&peers_sick, (int64_t)list_sick_ranges(r, &avoided));
	if (!bytes_eq(buf_bytes(&avoided),
		      BYTES(services->avoided, services->avoided_count * sizeof(struct cidr)))) {
		services_set_avoided(services, (const struct cidr *)avoided.data,
				     avoided.len / sizeof(struct cidr));
		r->config.on_change(r->config.data);
	}
	if (r->has_new_loss)
		resets_start(r->resets, (const struct cidr *)lost.data,
			     lost.len / sizeof(struct cidr));
	r->has_new_loss = false;
}

/* Other connections to a machine, such as those of Raft, volumes and ssh, have their own timeouts. */
static bool is_doomed(void *data, const struct tracked_connection *c)
{
	const struct reach *r = data;
	const struct watched *w = find_peer(r, &c->server);

	if (w == NULL) /* A pod of an external network. */
		return services_is_avoided(r->config.services, &c->server);
	return w->decision.state == REACH_LOST &&
	       (!w->peer.is_machine || c->is_translated ||
		peers_is_pod_port(r->config.services, &c->server, c->ends.to_port));
}

static void log_peer(const struct watched *w, const char *message)
{
	char range[CIDR_TEXT_MAX];

	log_info(message, LOG_STR("node", w->name),
		 LOG_STR("addresses", cidr_text_short(&w->peer.range, range)));
}

static void log_change(const struct watched *w)
{
	if (w->decision.state == REACH_AVOIDED)
		log_peer(w, "a peer does not answer; its endpoints are avoided");
	else if (w->decision.state == REACH_LOST)
		log_peer(w, "a peer is lost; its connections are reset");
	else
		log_peer(w, "a peer is used again");
}

/* Follows each event of the decision. */
static void apply_decision(struct watched *w)
{
	struct reach *r = w->reach;
	const uint64_t now_ms = loop_now_ms(r->config.loop), due_ms = w->decision.due_ms;
	const enum reach_state before = w->shown, state = w->decision.state;

	if (due_ms == 0)
		loop_timer_stop(&w->timer);
	else
		loop_timer_start(&w->timer, due_ms - min(due_ms, now_ms));
	w->shown = state;
	if (state == before || (state < REACH_AVOIDED && before < REACH_AVOIDED))
		return;
	log_change(w);
	if (state == REACH_AVOIDED && !w->peer.suspected && w->name[0] != '\0')
		r->config.on_silent_node(r->config.data, w->name);
	metric_add(&avoidances, state == REACH_AVOIDED);
	r->has_new_loss |= state == REACH_LOST;
	loop_later(r->config.loop, &r->later, on_states_changed);
}

/* ---- trials ---- */

static void on_trial_result(void *data, const char *name, uint32_t ms)
{
	struct ip address;
	struct watched *w = ip_parse(BYTES_STR(name), &address) ? find_peer(data, &address) : NULL;

	if (w != NULL)
		soundness_note_outcome(&w->soundness, ms == HTTP_TRIAL_UNOPENED ? TRIAL_UNOPENED
						      : ms == HTTP_TRIAL_FAILED ? TRIAL_STALLED
										: TRIAL_IN_TIME);
}

static struct err *send_trial(struct reach *r, const struct peer *peer, uint64_t timeout_ms)
{
	scoped_arena a = { 0 };
	const char *host = arena_ip_text(&a, &peer->probe);

	if (r->trials == NULL)
		TRY(http_trials_open(r->config.loop, on_trial_result, r, &r->trials));
	return http_trials_send_plain(r->trials, host, arena_address(&a, host, HEALTH_PROXY_PORT),
				      timeout_ms);
}

static void schedule_trial(struct watched *w, uint64_t now_ms)
{
	const uint64_t due_ms = w->soundness.due_ms;

	if (due_ms != 0)
		loop_timer_start(&w->trial_timer, due_ms - min(due_ms, now_ms));
}

static void on_trial_due(struct loop_timer *timer)
{
	struct watched *w = container_of(timer, struct watched, trial_timer);
	struct reach *r = w->reach;
	const struct soundness_view view = { loop_now_ms(r->config.loop),
					     reachability_round_trip_ms(&w->decision), r->count };
	const bool was_sick = soundness_is_sick(&w->soundness);
	const uint64_t timeout_ms = soundness_tick(&w->soundness, &view);
	scoped_err struct err *e = timeout_ms == 0 ? NULL : send_trial(r, &w->peer, timeout_ms);

	if (e != NULL)
		soundness_note_unsent(&w->soundness, &view);
	schedule_trial(w, view.now_ms);
	if (soundness_is_sick(&w->soundness) == was_sick)
		return;
	log_peer(w, was_sick ? "a peer has recovered"
			     : "a peer loses packets or is very slow; its endpoints are avoided");
	loop_later(r->config.loop, &r->later, on_states_changed);
}

/* ---- probes and the kernel's reports ---- */

static void on_packet(void *data, struct bytes prefix, const struct segment *packet)
{
	struct reach *r = data;
	const bool is_sent = bytes_eq_str(prefix, REPORT_SENT);
	struct watched *w;

	if (bytes_eq_str(prefix, REPORT_CLIENT)) {
		resets_note_segment(r->resets, packet);
		return;
	}
	w = find_peer(r, is_sent ? &packet->ends.to : &packet->ends.from);
	if (w == NULL)
		return;
	if (is_sent && packet->ends.to_port != 0)
		w->sample = *packet;
	if (is_sent && !w->peer.is_machine) {
		soundness_note_traffic(&w->soundness, loop_now_ms(r->config.loop));
		schedule_trial(w, loop_now_ms(r->config.loop));
	}
	if (is_sent)
		reachability_note_sent(&w->decision, loop_now_ms(r->config.loop));
	else if (bytes_eq_str(prefix, REPORT_HEARD))
		reachability_note_heard(&w->decision, loop_now_ms(r->config.loop));
	apply_decision(w);
}

static void on_log_readable(struct loop_fd_watch *watch)
{
	struct reach *r = container_of(watch, struct reach, log_watch);

	packet_log_read(r->log_fd, on_packet, r);
}

/* The name of a probe is "TIME ADDRESS". */
static void on_probe_result(void *data, const char *name, bool answered)
{
	struct reach *r = data;
	char *rest;
	const uint64_t probed_ms = strtoull(name, &rest, 10);
	struct watched *w = NULL;
	struct ip address;

	if (answered && ip_parse(BYTES_STR(rest + 1), &address))
		w = find_peer(r, &address);
	if (w == NULL)
		return;
	reachability_note_probe_answer(&w->decision, probed_ms, loop_now_ms(r->config.loop));
	apply_decision(w);
}

static bool send_probe(struct reach *r, const struct peer *peer)
{
	scoped_arena a = { 0 };
	const char *host = arena_ip_text(&a, &peer->probe);
	scoped_err struct err *e = NULL;
	struct address to;

	if (r->probes == NULL || tcp_probes_running(r->probes) >= PROBES_MAX)
		return false;
	snprintf(to.text, sizeof(to.text), "%s", arena_address(&a, host, peer->probe_port));
	e = tcp_probes_send(r->probes,
			    arena_printf(&a, "%" PRIu64 " %s", loop_now_ms(r->config.loop), host),
			    &to);
	metric_add(&probes_sent, e == NULL);
	return e == NULL;
}

static void on_due(struct loop_timer *timer)
{
	struct watched *w = container_of(timer, struct watched, timer);
	const struct reach_actions actions =
		reachability_tick(&w->decision, loop_now_ms(w->reach->config.loop));

	if (actions.probe && !send_probe(w->reach, &w->peer))
		reachability_note_unsent(&w->decision);
	/* With a number before the window, no server takes the SYN for a reason to end the connection. */
	if (actions.imitate && w->sample.ends.to_port != 0)
		err_free(segment_challenge(&w->sample.ends, w->sample.sequence - 1));
	apply_decision(w);
}

/* ---- peers ---- */

static void watched_free(struct watched *w)
{
	loop_timer_stop(&w->timer);
	loop_timer_stop(&w->trial_timer);
	free(w->name);
	free(w);
}

/* The state of a peer stays as long as its range does. */
static struct watched *adopt_peer(struct reach *r, const struct peer *peer, struct map *former)
{
	struct watched *w = map_remove(former, BYTES(&peer->range, sizeof(peer->range)));

	if (w == NULL) {
		w = NEW(struct watched);
		w->reach = r;
		loop_timer_init(&w->timer, r->config.loop, on_due);
		loop_timer_init(&w->trial_timer, r->config.loop, on_trial_due);
	}
	r->has_new_loss |= w->decision.state == REACH_LOST && peer->suspected && !w->peer.suspected;
	free(w->name);
	w->peer = *peer;
	w->peer.node = w->name = mem_strdup(peer->node);
	w->decision.uses_wireguard = r->config.uses_wireguard && !peer->is_machine;
	reachability_set_suspected(&w->decision, peer->suspected, loop_now_ms(r->config.loop));
	apply_decision(w);
	return w;
}

static void on_arrival_timer(struct loop_timer *timer)
{
	struct reach *r = container_of(timer, struct reach, arrival_timer);

	arrival_step(&r->arrival, r->config.services, loop_now_ms(r->config.loop));
	if (r->arrival.state == ARRIVAL_OVER)
		reach_update_peers(r);
	else
		loop_timer_start(timer, ARRIVAL_POLL_MS);
}

void reach_update_peers(struct reach *r)
{
	const struct reach_config *c = &r->config;
	scoped_arena a = { 0 };
	struct peer_list list = peers_list(&a, c->nodes, c->services, c->own, !c->external_network);
	struct map former = { 0 };

	for (size_t i = 0; i < r->count; i++)
		map_set(&former, BYTES(&r->peers[i]->peer.range, sizeof(struct cidr)), r->peers[i]);
	free(r->peers);
	r->peers = mem_alloc((list.count + 1) * sizeof(struct watched *));
	r->count = list.count;
	for (size_t i = 0; i < list.count; i++)
		r->peers[i] = adopt_peer(r, &list.items[i], &former);
	MAP_FOR(struct watched, w, &former)
		watched_free(w);
	map_deinit(&former);
	list.is_arriving = r->arrival.state != ARRIVAL_OVER;
	if (r->arrival.state == ARRIVAL_BOOTED)
		loop_timer_start(&r->arrival_timer, 0);
	reach_table_set_peers(r->table, &list);
	loop_later(c->loop, &r->later, on_states_changed);
}

void reach_update_endpoints(struct reach *r)
{
	if (r->config.external_network && r->config.services->avoided_count > 0)
		loop_later(r->config.loop, &r->later, on_states_changed);
}

/* ---- open and close ---- */

static struct err *open_sockets(struct reach *r)
{
	scoped_fd fd = -1;

	if (r->probes == NULL)
		TRY(tcp_probes_open(r->config.loop, on_probe_result, r, &r->probes));
	TRY(packet_log_open(&fd));
	TRY(loop_watch_fd(r->config.loop, &r->log_watch, fd));
	r->log_fd = fd;
	fd = -1;
	return NULL;
}

void reach_check(struct reach *r)
{
	scoped_err struct err *e = NULL;

	if (r->log_fd >= 0)
		return;
	e = open_sockets(r);
	setup_report_error(r->config.setup, "watch of the traffic to other nodes", e);
}

struct reach *reach_open(const struct reach_config *config)
{
	struct reach *r = NEW(struct reach);

	r->config = *config;
	r->log_fd = -1;
	if (!config->external_network && if_nametoindex(CNI_BRIDGE) == 0)
		r->arrival.state = ARRIVAL_BOOTED;
	loop_timer_init(&r->arrival_timer, config->loop, on_arrival_timer);
	r->log_watch.on_readable = on_log_readable;
	r->table = reach_table_open(config->loop, config->nft, config->own);
	r->resets = resets_open(&(struct resets_config){ .loop = config->loop,
							 .worker = config->worker,
							 .is_doomed = is_doomed,
							 .data = r });
	reach_check(r);
	return r;
}

static void on_part_closed(void *data)
{
	struct reach *r = data;
	struct closing closing;

	if (!closing_release(&r->closing))
		return;
	closing = r->closing;
	free(r);
	closing_end(closing);
}

void reach_close(struct reach *r, void (*closed)(void *data), void *data)
{
	closing_begin(&r->closing, closed, data);
	loop_later_cancel(r->config.loop, &r->later);
	loop_timer_stop(&r->arrival_timer);
	tcp_probes_close(r->probes);
	loop_unwatch_fd(&r->log_watch);
	if (r->log_fd >= 0)
		close(r->log_fd);
	for (size_t i = 0; i < r->count; i++)
		watched_free(r->peers[i]);
	free(r->peers);
	closing_hold(&r->closing);
	reach_table_close(r->table, on_part_closed, r);
	closing_hold(&r->closing);
	resets_close(r->resets, on_part_closed, r);
	if (r->trials != NULL) {
		closing_hold(&r->closing);
		http_trials_close(r->trials, on_part_closed, r);
	}
}
