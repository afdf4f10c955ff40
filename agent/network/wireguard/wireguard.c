/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the encrypted mesh.
 *
 *   nodes -> wg_nodes -> wg_mesh -> wg_kernel, on a thread of its own
 *                                -> wg_rules -> nftables
 *                     -> wg_renewal -> annotations of our Node
 *
 * A round runs after each change of a node, and otherwise every CHECK_MS. The mesh and the identity
 * change only between rounds. Whatever fails is reported to setup.h, and tried again by the next one.
 */
#include "agent/network/wireguard/wireguard.h"

#include <errno.h>
#include <unistd.h>

#include "agent/network/pod/routes.h"
#include "agent/network/wireguard/wg_kernel.h"
#include "agent/network/wireguard/wg_renewal.h"
#include "agent/network/wireguard/wg_routes.h"
#include "agent/network/wireguard/wg_rules.h"
#include "api/client/events.h"
#include "base/address.h"
#include "base/closing.h"
#include "base/os/file.h"
#include "base/log.h"
#include "daemon/config/config_agent.h"
#include "net/link/link_change.h"

#define LOG_COMPONENT "network"
#define PART          "WireGuard"
#define PART_KEY      "WireGuard key in the Node"
#define CHECK_MS      2000
/* Empty files: the kernel may have something to remove. An earlier release, which knows only the first,
 * thus leaves the connections of copies alone. */
#define PODS_MARKER   "wireguard"
#define COPIES_MARKER "wireguard-copies"
/* A node switches its key at once, its peers this much later: handshakes that cross both fail, and are
 * repeated only after 5 s. It also gathers the changes of many nodes. */
#define FOLLOW_MS    200
#define HEADER_BYTES 80 /* IPv6 40, UDP 8, WireGuard 32. */
#define V6_MTU_MIN   1280

/* What the next round is for, by rising urgency. */
enum due { DUE_CHECK, DUE_NODES, DUE_OWN_NODE };

/* Outlives its owner, whose end must not wait for a master. */
struct publication {
	struct client_call call; /* First member. */
	struct wireguard *owner; /* NULL: closed. */
	char *node;
	struct buf patch;
};

struct wireguard {
	const struct network_config *config;
	struct wg_site site;
	struct events *events; /* NULL = none. */
	struct client_watch watch;
	struct wg_nodes nodes;
	bool synced;
	struct wg_mesh *mesh; /* NULL = not known yet. */
	const char *not_ready;
	bool has_connections;
	/* Of the last round. */
	struct arena results;
	struct map answering; /* The names of those members. */
	bool is_settled, is_cut_off;

	struct loop_timer timer;
	enum due due;
	/* With ROUND_CHECK, a difference in the kernel is the work of another program. */
	enum { ROUND_NONE, ROUND_CHECK, ROUND_CHANGE } round;
	struct worker *worker; /* NULL: the mesh has not begun. */
	struct loop_job job;
	struct wg_kernel kernel; /* Of the worker during a round, as is `failure`. */
	struct err *failure;

	struct wg_identity next;
	struct publication *publication; /* NULL = none is under way. */
	uint64_t publish_ms;             /* Not before this time. */
	uint64_t renewed_ms;             /* 0 = never. */

	struct nft *nft;
	struct nft_run run;
	struct buf rules; /* As last submitted. */
	bool rules_busy, rules_lost;

	struct loop_later end;
	struct closing closing;
};

unsigned wireguard_mtu(unsigned link_mtu, bool v6)
{
	/* Below that an interface loses IPv6. The encrypted packets can be fragmented. */
	return max(link_mtu, HEADER_BYTES + (v6 ? V6_MTU_MIN : 576u)) - HEADER_BYTES;
}

static void on_end(struct loop_later *later)
{
	struct wireguard *w = container_of(later, struct wireguard, end);

	if (w->round == ROUND_NONE && !w->rules_busy)
		closing_end(w->closing);
}

static void record_event(struct wireguard *w, const char *node, const char *reason,
			 const char *message)
{
	/* As kubelet, which gives the name as the uid. */
	const struct event_about about = {
		.api_version = "v1", .kind = "Node", .name = node, .uid = node
	};

	if (w->events != NULL)
		events_emit(w->events, &about, EVENT_WARNING, reason, message);
}

/* ---- rules ---- */

static void write_rules(struct wireguard *w);

static void on_rules_written(struct nft_run *run, struct err *e)
{
	struct wireguard *w = container_of(run, struct wireguard, run);

	err_free(e);
	w->rules_busy = false;
	if (w->closing.has_begun)
		loop_later(w->config->loop, &w->end, on_end);
	else
		write_rules(w);
}

static void write_rules(struct wireguard *w)
{
	scoped_buf text = { 0 };

	if (w->rules_busy)
		return;
	wg_rules_write(&w->site, w->mesh, &text);
	buf_add_byte(&text, '\0');
	if (!w->rules_lost && bytes_eq(buf_bytes(&text), buf_bytes(&w->rules)))
		return;
	buf_reset(&w->rules);
	buf_add(&w->rules, text.data, text.len);
	w->run = (struct nft_run){ .table = NFT_TABLE_WIREGUARD,
				   .commands = BYTES(w->rules.data, w->rules.len - 1),
				   .done = on_rules_written };
	w->rules_busy = true;
	w->rules_lost = false;
	nft_submit(w->nft, &w->run);
}

static void restore_rules(void *data)
{
	struct wireguard *w = data;

	w->rules_lost = true;
	write_rules(w);
}

/* ---- the key ---- */

static void on_published(struct client_call *call, const struct client_answer *answer)
{
	struct publication *p = (struct publication *)call;
	struct wireguard *w = p->owner;

	if (w != NULL) {
		w->publication = NULL;
		w->publish_ms = loop_now_ms(w->config->loop) + CHECK_MS;
		setup_report_error(w->config->setup, PART_KEY, answer->err);
	}
	buf_deinit(&p->patch);
	free(p->node);
	free(p);
}

static void publish_key(struct wireguard *w, const struct wg_key *key)
{
	struct publication *p;

	if (w->publication != NULL || loop_now_ms(w->config->loop) < w->publish_ms)
		return;
	p = w->publication = NEW(struct publication);
	p->owner = w;
	p->node = mem_strdup(w->site.name);
	wg_renewal_patch(key, loop_wall_ms(w->config->loop) / 1000, &p->patch);
	p->call = (struct client_call){ .verb = "patch",
					.target = { "", "v1", "nodes", "", p->node, "" },
					.content_type = CLIENT_MERGE_PATCH,
					.body = buf_bytes(&p->patch),
					.done = on_published };
	client_call(w->config->client, &p->call);
}

static void keep_key(struct wireguard *w)
{
	uint64_t now_ms = loop_now_ms(w->config->loop);
	const struct wg_renewal r = {
		.node = map_get(&w->nodes.rows, BYTES_STR(w->site.name)),
		.key = w->kernel.identity.key,
		.next = w->next.key,
		.key_copied = w->mesh->key_copied,
		.member_down = w->mesh->member_down,
		.has_connections = w->has_connections,
		.wall_s = loop_wall_ms(w->config->loop) / 1000,
		.since_renewal_s =
			w->renewed_ms == 0 ? INT64_MAX : (int64_t)(now_ms - w->renewed_ms) / 1000,
	};
	scoped_err struct err *e = NULL;

	if (r.node == NULL || !wg_key_is_set(&r.key))
		return;
	switch (wg_renewal_step(&r)) {
	case WG_KEY_KEEP:
		setup_report(w->config->setup, PART_KEY, NULL);
		break;
	case WG_KEY_PUBLISH:
		publish_key(w, wg_key_is_set(&r.next) ? &r.next : &r.key);
		break;
	case WG_KEY_RENEW:
		e = wg_identity_make(&w->next);
		if (e == NULL)
			publish_key(w, &w->next.key);
		else
			setup_report_error(w->config->setup, PART_KEY, e);
		break;
	case WG_KEY_SWITCH:
		w->kernel.identity = w->next;
		w->next = (struct wg_identity){ 0 };
		w->renewed_ms = now_ms;
		log_info("the WireGuard key is renewed");
		break;
	}
}

/* ---- rounds ---- */

static bool has_fault(const struct wg_mesh *m, const struct wg_fault *f)
{
	for (size_t i = 0; m != NULL && i < m->fault_count; i++)
		if (strcmp(m->faults[i].node, f->node) == 0 &&
		    strcmp(m->faults[i].message, f->message) == 0)
			return true;
	return false;
}

static void update_mesh(struct wireguard *w)
{
	struct wg_mesh *m = wg_mesh_new(&w->site, &w->nodes);

	if (m == NULL) /* Our Node was deleted; its pods may still run. */
		return;
	for (size_t i = 0; m->misconfigured == NULL && i < m->fault_count; i++) {
		const struct wg_fault *f = &m->faults[i];

		if (has_fault(w->mesh, f))
			continue;
		log_warn("a WireGuard peer is refused", LOG_STR("peer", f->node),
			 LOG_STR("why", f->message));
		if (m->reports)
			record_event(w, f->node, "WireGuardPeerRefused", f->message);
	}
	wg_mesh_free(w->mesh);
	w->kernel.mesh = w->mesh = m;
	write_rules(w);
}

static void schedule_round(struct wireguard *w)
{
	static const uint64_t delays_ms[] = {
		[DUE_CHECK] = CHECK_MS, [DUE_NODES] = FOLLOW_MS, [DUE_OWN_NODE] = 0
	};

	if (w->round == ROUND_NONE)
		loop_timer_start(&w->timer, delays_ms[w->due]);
}

static void report_round(struct wireguard *w)
{
	const struct wg_peers_plan *plan = &w->kernel.plan;
	struct setup *setup = w->config->setup;

	if (w->kernel.unsupported && wg_carries_pods(&w->site))
		w->not_ready = WG_UNSUPPORTED;
	else
		w->not_ready = w->mesh == NULL ? NULL : w->mesh->misconfigured;
	if (w->round == ROUND_CHECK && w->kernel.repaired && !setup_is_missing(setup, PART))
		setup_report(setup, PART,
			     "another program changed the device " WG_DEVICE
			     ", its peers or its routes");
	setup_report(setup, PART, w->failure != NULL ? w->failure->message : w->not_ready);
	if (w->round == ROUND_CHANGE && w->mesh != NULL && w->failure == NULL &&
	    plan->changes.count > 0)
		log_info("WireGuard peers are updated", LOG_UINT("peers", w->mesh->member_count),
			 LOG_UINT("changes", plan->changes.count));
	for (size_t i = 0; i < plan->fault_count; i++) {
		const struct wg_fault *f = &plan->faults[i];

		log_warn("a WireGuard peer is unreachable", LOG_STR("peer", f->node),
			 LOG_STR("why", f->message));
		record_event(w, w->site.name, "WireGuardPeerUnreachable", f->message);
	}
}

static void note_answers(struct wireguard *w)
{
	const bool *answers = w->kernel.plan.answers, was_cut_off = w->is_cut_off;

	map_deinit(&w->answering);
	arena_reset(&w->results);
	for (size_t i = 0; answers != NULL && i < w->mesh->member_count; i++) {
		char *name = arena_strdup(&w->results, w->mesh->members[i].name);

		if (answers[i])
			map_set(&w->answering, BYTES_STR(name), name);
	}
	w->is_settled |= w->mesh != NULL && w->failure == NULL;
	w->is_cut_off = w->failure != NULL || w->kernel.paths.is_cut_off;
	if (w->is_cut_off != was_cut_off && w->round != ROUND_NONE && !w->closing.has_begun &&
	    w->config->on_change != NULL)
		w->config->on_change(w->config->data);
}

static void run_round(struct loop_job *job)
{
	struct wireguard *w = container_of(job, struct wireguard, job);

	err_free(w->failure);
	w->failure = wg_kernel_keep(&w->kernel);
}

static void on_round_done(struct loop_job *job)
{
	struct wireguard *w = container_of(job, struct wireguard, job);

	report_round(w);
	note_answers(w);
	arena_reset(&w->kernel.arena);
	w->round = ROUND_NONE;
	if (w->closing.has_begun)
		loop_later(w->config->loop, &w->end, on_end);
	else
		schedule_round(w);
}

static void on_timer(struct loop_timer *timer)
{
	struct wireguard *w = container_of(timer, struct wireguard, timer);

	w->round = w->due == DUE_CHECK ? ROUND_CHECK : ROUND_CHANGE;
	w->due = DUE_CHECK;
	if (w->round == ROUND_CHANGE)
		update_mesh(w);
	if (w->mesh != NULL)
		keep_key(w);
	worker_submit(w->worker, &w->job, run_round, on_round_done);
}

static void hasten_round(struct wireguard *w, enum due due)
{
	if (w->synced && due > w->due) {
		w->due = due;
		schedule_round(w);
	}
}

static void on_node(struct client_watch *watch, const struct client_event *event)
{
	struct wireguard *w = container_of(watch, struct wireguard, watch);
	enum due due = strcmp(event->name, w->site.name) == 0 ? DUE_OWN_NODE : DUE_NODES;
	scoped_arena a = { 0 };
	struct value node;

	switch (event->type) {
	case CLIENT_RESET:
		wg_nodes_mark(&w->nodes);
		return;
	case CLIENT_PUT:
		if (!client_event_read(&a, event, &node) || !wg_nodes_put(&w->nodes, &node))
			return;
		break;
	case CLIENT_DELETE:
		wg_nodes_remove(&w->nodes, BYTES_STR(event->name));
		break;
	case CLIENT_SYNCED:
		wg_nodes_sweep(&w->nodes);
		w->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	hasten_round(w, due);
}

/* ---- open and close ---- */

static bool has_marker(const char *dir, const char *name)
{
	scoped_free char *marker = mem_printf("%s/%s", dir, name);

	return access(marker, F_OK) == 0;
}

static struct err *write_marker(const char *dir, const char *name)
{
	scoped_free char *marker = mem_printf("%s/%s", dir, name);

	TRY(dir_make(dir, 0755));
	return file_write(marker, BYTES("", 0), 0600);
}

static struct err *remove_marker(const char *dir, const char *name)
{
	scoped_free char *marker = mem_printf("%s/%s", dir, name);

	return unlink(marker) == 0 || errno == ENOENT
		       ? NULL
		       : err_errno(errno, "cannot remove '%s'", marker);
}

struct err *wireguard_remove(const char *dir)
{
	scoped_buf rules = { 0 };
	struct nft *nft;
	struct err *e;

	if (!has_marker(dir, PODS_MARKER) && !has_marker(dir, COPIES_MARKER))
		return NULL;
	TRY(link_change_apply((struct link_change){ LINK_DEVICE, WG_DEVICE, .remove = true }));
	TRY(wg_routes_remove());
	wg_rules_delete(false, &rules);
	if (access("/proc/net/if_inet6", F_OK) == 0)
		wg_rules_delete(true, &rules);
	buf_add_byte(&rules, '\0');
	nft = nft_new(NULL);
	e = nft_now(nft, buf_bytes(&rules));
	nft_free(nft);
	return e ?: remove_marker(dir, COPIES_MARKER) ?: remove_marker(dir, PODS_MARKER);
}

static struct err *read_ranges(const char *text, struct wg_site *site)
{
	for (size_t len; (len = strcspn(text, ",")) > 0; text += len + (text[len] == ',')) {
		const struct cidr *link;
		struct cidr range;

		if (!cidr_parse_network(bytes_trim(BYTES(text, len), " "), &range))
			return err_new(ERR_INVALID, "podCIDR: '%.*s' is not a network", (int)len,
				       text);
		link = &site->links[ip_is_v6(&range.ip)];
		/* The rules would cut the machine off. */
		if (cidr_contains(&range, link))
			return err_new(ERR_INVALID,
				       "podCIDR: %.*s contains the network of this machine",
				       (int)len, text);
		if (link->ip.len != 0)
			site->ranges[ip_is_v6(&range.ip)] = range;
	}
	return NULL;
}

static struct err *prepare_for_pods(const struct network_config *config, struct wg_site *site)
{
	TRY(read_ranges(config->keys->pod_cidr, site));
	TRY(write_marker(config->dir, PODS_MARKER));
	/* That of an earlier podNetwork would still accept packets from anyone. */
	return link_change_apply((struct link_change){ LINK_DEVICE, ROUTES_VXLAN, .remove = true });
}

static struct err *prepare_for_copies(const struct network_config *config, unsigned link_mtu,
				      struct wg_site *site)
{
	const bool v6 = host_is_v6(config->keys->address);

	site->copies = wg_copy_address(site->name, v6);
	site->mtu = wireguard_mtu(link_mtu, v6);
	return has_marker(config->dir, PODS_MARKER) ? wireguard_remove(config->dir) : NULL;
}

struct err *wireguard_open(const struct network_config *config, const struct uplink *uplink,
			   struct wireguard **ret)
{
	struct wg_site site = { .name = config->keys->name,
				.device = uplink->device,
				.links = { uplink->links[0], uplink->links[1] },
				.mtu = uplink->mtu };
	struct wireguard *w;

	if (network_keys_backend(config->keys) == NETWORK_WIREGUARD)
		TRY(prepare_for_pods(config, &site));
	else
		TRY(prepare_for_copies(config, uplink->link_mtu, &site));
	w = *ret = NEW(struct wireguard);
	w->config = config;
	w->site = site;
	w->kernel.site = &w->site;
	if (wg_carries_pods(&site))
		run_round(&w->job);
	return NULL;
}

static void begin_mesh(struct wireguard *w)
{
	const struct network_config *c = w->config;

	nft_keep(w->nft, NFT_TABLE_WIREGUARD, restore_rules, w);
	write_rules(w);
	if (c->clock != NULL)
		w->events = events_open(c->client, c->clock, "wireguard", w->site.name);
	w->worker = worker_new(c->loop, "wireguard");
	loop_timer_init(&w->timer, c->loop, on_timer);
	if (wg_carries_pods(&w->site)) {
		on_round_done(&w->job);
	} else {
		w->round = ROUND_CHANGE;
		worker_submit(w->worker, &w->job, run_round, on_round_done);
	}
	w->watch = (struct client_watch){ .target = { "", "v1", "nodes", "", "", "" },
					  .only_changes_of = WG_NODE_FIELDS,
					  .on_event = on_node };
	client_watch(c->client, &w->watch);
}

void wireguard_start(struct wireguard *w, struct nft *nft)
{
	w->nft = nft;
	if (wg_carries_pods(&w->site))
		begin_mesh(w);
}

const char *wireguard_not_ready(const struct wireguard *w)
{
	return w->not_ready;
}

/* A node that shows a key must answer, also without volumes: a node that is cut off tries it. */
void wireguard_set_partners(struct wireguard *w, const char *const *names, size_t count,
			    bool has_connections)
{
	scoped_err struct err *e = NULL;

	w->has_connections = has_connections;
	if (wg_nodes_set_partners(&w->nodes, names, count))
		hasten_round(w, DUE_NODES);
	if (w->worker != NULL || (count == 0 && !has_marker(w->config->dir, COPIES_MARKER)))
		return;
	e = write_marker(w->config->dir, COPIES_MARKER);
	if (e != NULL)
		log_warn("a reset may leave the device " WG_DEVICE " behind", LOG_ERR(e));
	begin_mesh(w);
}

const struct ip *wireguard_copy_address(const struct wireguard *w)
{
	return &w->site.copies;
}

bool wireguard_guards_copies(const struct wireguard *w)
{
	return w->is_settled && !wg_carries_pods(&w->site);
}

struct wg_contact wireguard_contact(const struct wireguard *w, const char *node)
{
	const struct wg_node *row = map_get(&w->nodes.rows, BYTES_STR(node));

	if (row == NULL || !(w->is_settled || w->is_cut_off))
		return (struct wg_contact){ 0 };
	return (struct wg_contact){ true, row->takes_copies,
				    map_get(&w->answering, BYTES_STR(node)) != NULL };
}

bool wireguard_is_cut_off(const struct wireguard *w)
{
	return w->is_cut_off;
}

void wireguard_close(struct wireguard *w, void (*closed)(void *data), void *data)
{
	closing_begin(&w->closing, closed, data);
	loop_later(w->config->loop, &w->end, on_end);
	if (w->worker == NULL)
		return;
	client_unwatch(w->config->client, &w->watch);
	nft_keep(w->nft, NFT_TABLE_WIREGUARD, NULL, NULL);
	loop_timer_stop(&w->timer);
	events_close(w->events);
	w->events = NULL;
	if (w->publication != NULL)
		w->publication->owner = NULL;
}

void wireguard_free(struct wireguard *w)
{
	if (w == NULL)
		return;
	if (w->worker != NULL)
		worker_free(w->worker);
	wg_kernel_deinit(&w->kernel);
	wg_mesh_free(w->mesh);
	wg_nodes_deinit(&w->nodes);
	map_deinit(&w->answering);
	arena_deinit(&w->results);
	buf_deinit(&w->rules);
	err_free(w->failure);
	explicit_bzero(w, sizeof(*w));
	free(w);
}
