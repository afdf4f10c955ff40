/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compares the peers of the device with the mesh.
 *
 * The kernel learns a peer's endpoint from each authentic packet, which is the only way to know that
 * of a node behind NAT. So an endpoint is only set if there is none, if the node has moved, or if it
 * does not answer.
 *
 * Between two nodes behind NAT, networks belong to the relay unless the two have had a handshake
 * lately. Both see the same handshakes, so they agree.
 */
#include "agent/network/wireguard/wg_peers.h"

#include "base/array.h"

/* A session lasts 180 s at most, and the next keepalive begins another one. */
#define SESSION_S (180 + WG_KEEPALIVE_S + 5)
/* A peer answers data within 10 s, but not keepalives: those of a session stay below this size. */
#define ANSWER_S         12
#define KEEPALIVES_BYTES 400
/* So many deadlines outlast the time after which a dead node counts as down. */
#define CUT_OFF_FAILURES 4

struct path {
	struct wg_key key;
	struct ip preferred;         /* The member's first endpoint. */
	struct wg_endpoint endpoint; /* As last seen or set. */
	int64_t handshake_s;         /* As the kernel last showed it. */
	int64_t session_end_s;       /* Monotonic, so that a step of the clock changes no path. */
	uint64_t received_bytes, sent_bytes; /* At the last answer or attempt. */
	int64_t deadline_s;                  /* For an answer; 0 = none is expected. */
	size_t failures;                     /* Deadlines that have passed since the last answer. */
	bool answered; /* Since the endpoint was set, and while this agent ran. */
	bool reported;
	uint64_t round;
	char name[];
};

struct planner {
	const struct wg_peers_input *in;
	struct wg_paths *paths;
	struct arena *a;
	struct wg_peers_plan *plan;
	struct map unclaimed; /* Present peers by key. */
	struct wg_cidrs relayed;
	bool has_answer, has_silence;
};

struct wg_peer *wg_peers_add(struct arena *a, struct wg_peers *list, const struct wg_key *key)
{
	ARENA_GROW(a, list->items, list->count, list->cap);
	list->items[list->count] = (struct wg_peer){ .key = *key };
	return &list->items[list->count++];
}

static struct path *need_path(struct wg_paths *paths, const struct wg_member *m)
{
	struct path *path = map_get(&paths->by_name, BYTES_STR(m->name));

	if (path == NULL) {
		path = mem_zalloc(sizeof(*path) + strlen(m->name) + 1);
		memcpy(path->name, m->name, strlen(m->name) + 1);
		path->preferred = m->endpoints[0];
		map_set(&paths->by_name, BYTES_STR(path->name), path);
	}
	path->round = paths->round;
	return path;
}

static bool has_session(const struct planner *p, const struct path *path)
{
	return p->in->now_s < path->session_end_s;
}

static void observe_peer(const struct planner *p, const struct wg_peer *peer, struct path *path)
{
	if (peer->endpoint.ip.len != 0)
		path->endpoint = peer->endpoint;
	if (peer->handshake_s != 0 && peer->handshake_s != path->handshake_s) {
		path->handshake_s = peer->handshake_s;
		path->session_end_s =
			p->in->now_s + SESSION_S - max(p->in->wall_s - peer->handshake_s, 0);
	}
	if (peer->received_bytes != path->received_bytes || peer->sent_bytes < path->sent_bytes) {
		path->answered = peer->received_bytes > 0 && wg_key_is_set(&path->key);
		path->received_bytes = peer->received_bytes;
		path->sent_bytes = peer->sent_bytes;
		path->deadline_s = 0;
		path->failures = 0;
	} else if (path->deadline_s == 0 && peer->sent_bytes - path->sent_bytes >
						    (has_session(p, path) ? KEEPALIVES_BYTES : 0)) {
		path->deadline_s = p->in->now_s + ANSWER_S;
	}
}

/* Returns the endpoint to set, or none. */
static struct wg_endpoint choose_endpoint(const struct planner *p, const struct wg_member *m,
					  const struct wg_peer *peer, struct path *path)
{
	bool moved = !m->behind_nat && !ip_eq(&path->preferred, &m->endpoints[0]);
	/* A node that was silent and has a new key has probably booted. */
	bool anew = moved || (peer == NULL && path->failures > 0);
	bool silent = peer != NULL && path->deadline_s != 0 && p->in->now_s >= path->deadline_s;

	path->preferred = m->endpoints[0];
	if (silent) {
		path->failures++;
		path->sent_bytes = peer->sent_bytes;
	}
	if (anew)
		path->failures = 0;
	if (silent || anew) {
		path->deadline_s = 0;
		path->answered = false;
	}
	if (m->endpoint_count > 0 && (anew || silent || path->endpoint.ip.len == 0))
		path->endpoint =
			(struct wg_endpoint){ m->endpoints[path->failures % m->endpoint_count],
					      WG_PORT };
	if (peer != NULL && ip_eq(&peer->endpoint.ip, &path->endpoint.ip) &&
	    peer->endpoint.port == path->endpoint.port)
		return (struct wg_endpoint){ 0 };
	return path->endpoint;
}

static void sort_networks(const struct wg_cidrs *list)
{
	if (list->count > 1)
		qsort(list->items, list->count, sizeof(*list->items), wg_cidr_cmp);
}

/* The kernel can only remove all networks of a peer at once. */
static void compare_networks(struct arena *a, const struct wg_cidrs *present,
			     const struct wg_cidrs *wanted, struct wg_peer *change)
{
	size_t kept = 0;

	sort_networks(present);
	sort_networks(wanted);
	for (size_t i = 0; i < wanted->count; i++) {
		if (kept < present->count &&
		    wg_cidr_cmp(&present->items[kept], &wanted->items[i]) == 0)
			kept++;
		else
			wg_cidrs_add(a, &change->networks, &wanted->items[i]);
	}
	if (kept < present->count) {
		change->change = WG_REPLACE_NETWORKS;
		change->networks = *wanted;
	}
}

/* There is no command for a handshake, but switching keepalives on sends a packet. */
static void begin_handshake(struct planner *p, const struct wg_peer *change)
{
	const uint16_t intervals[] = { 0, WG_KEEPALIVE_S, change->keepalive_s };

	for (size_t i = 0; i < ARRAY_SIZE(intervals); i++)
		wg_peers_add(p->a, &p->plan->changes, &change->key)->keepalive_s = intervals[i];
}

/*
 * The kernel does not count packets for which it has no route, so a peer at such an endpoint looks
 * idle. Where there is a choice, an endpoint must therefore answer even without traffic. Within a
 * session the probe would be a keepalive, which a healthy peer does not answer.
 */
static bool needs_probe(const struct planner *p, const struct wg_member *m, const struct path *path)
{
	return m->endpoint_count > 1 && !path->answered && path->deadline_s == 0 &&
	       (path->failures > 0 || path->received_bytes == 0 || !has_session(p, path));
}

/* Once, until the node has been reachable again. */
static void report_path(struct planner *p, const struct wg_member *m, struct path *path)
{
	const struct wg_mesh *mesh = p->in->mesh;
	bool both_behind_nat = mesh->behind_nat && m->behind_nat;
	bool failed = both_behind_nat ? mesh->relay == NULL && !has_session(p, path) &&
						path->failures >= m->endpoint_count
				      : path->failures >= max(m->endpoint_count, (size_t)1);
	const char *message;

	path->reported &= failed;
	if (!failed || m->down || path->reported || p->plan->fault_count == WG_FAULTS_MAX)
		return;
	if (both_behind_nat)
		message = arena_printf(p->a,
				       "Pods cannot reach node %s: both nodes are behind NAT, and "
				       "there is no node without tunnels to relay",
				       m->name);
	else
		message = arena_printf(
			p->a, "Node %s does not answer WireGuard packets. Is UDP port %d open?",
			m->name, WG_PORT);
	p->plan->faults[p->plan->fault_count++] = (struct wg_fault){ m->name, message };
	path->reported = true;
}

/*
 * Keepalives show whether a path works before a volume depends on it. A node that is cut off gets no
 * new partners, so it tries all members.
 */
static bool is_watched(const struct planner *p, const struct wg_member *m)
{
	return m->takes_copies && (m->is_partner || p->paths->is_cut_off);
}

static void judge_path(struct planner *p, const struct wg_member *m, const struct path *path,
		       bool relayed)
{
	const bool answers = has_session(p, path) && path->failures == 0;

	p->plan->answers[m - p->in->mesh->members] = answers;
	p->has_answer |= answers;
	p->has_silence |=
		is_watched(p, m) && !m->down && !relayed && path->failures >= CUT_OFF_FAILURES;
}

static void plan_member(struct planner *p, const struct wg_member *m)
{
	const struct wg_mesh *mesh = p->in->mesh;
	const struct wg_peer *peer = map_remove(&p->unclaimed, wg_key_bytes(&m->key));
	struct path *path = need_path(p->paths, m);
	struct wg_peer change = { .key = m->key };
	struct wg_cidrs wanted = { 0 }, none = { 0 };
	const struct wg_peer *known =
		peer != NULL ? peer : map_get(&p->unclaimed, wg_key_bytes(&path->key));
	bool relayed, probe;

	if (known != NULL)
		observe_peer(p, known, path);
	p->plan->restores |= peer == NULL && wg_key_eq(&path->key, &m->key);
	path->key = m->key;
	change.endpoint = choose_endpoint(p, m, peer, path);
	if ((mesh->behind_nat || is_watched(p, m)) && m->endpoint_count > 0)
		change.keepalive_s = WG_KEEPALIVE_S;
	relayed = mesh->behind_nat && m->behind_nat && mesh->relay != NULL && !has_session(p, path);
	if (m == mesh->relay)
		wanted = p->relayed;
	for (size_t i = 0; i < m->network_count; i++)
		wg_cidrs_add(p->a, relayed ? &p->relayed : &wanted, &m->networks[i]);
	compare_networks(p->a, peer != NULL ? &peer->networks : &none, &wanted, &change);
	if (peer == NULL || change.endpoint.ip.len != 0 ||
	    change.keepalive_s != peer->keepalive_s || change.networks.count > 0 ||
	    change.change == WG_REPLACE_NETWORKS)
		*wg_peers_add(p->a, &p->plan->changes, &m->key) = change;
	probe = peer != NULL && needs_probe(p, m, path);
	if (probe)
		path->deadline_s = p->in->now_s + ANSWER_S;
	/* The other side would notice a lost session only after 5 to 15 s. */
	if (probe || ((peer == NULL || p->in->sessions_lost) && has_session(p, path)))
		begin_handshake(p, &change);
	report_path(p, m, path);
	judge_path(p, m, path, relayed);
}

static void forget_old_paths(struct wg_paths *paths)
{
	struct bytes name;
	void *p;

	for (size_t pos = 0; map_next(&paths->by_name, &pos, &name, &p);)
		if (((struct path *)p)->round != paths->round)
			free(map_remove(&paths->by_name, name));
}

void wg_peers_step(struct wg_paths *paths, const struct wg_peers_input *in, struct arena *a,
		   struct wg_peers_plan *ret)
{
	struct planner p = { .in = in, .paths = paths, .a = a, .plan = ret };
	const struct wg_mesh *mesh = in->mesh;

	*ret = (struct wg_peers_plan){ .answers = arena_zalloc(a, mesh->member_count + 1) };
	paths->round++;
	for (size_t i = 0; i < in->present.count; i++)
		map_set(&p.unclaimed, wg_key_bytes(&in->present.items[i].key),
			&in->present.items[i]);
	for (size_t i = 0; i < mesh->member_count; i++)
		if (&mesh->members[i] != mesh->relay)
			plan_member(&p, &mesh->members[i]);
	if (mesh->relay != NULL)
		plan_member(&p, mesh->relay);
	/* Last, so that the networks of a renewed key always have a peer. */
	for (size_t i = 0; i < in->present.count; i++) {
		const struct wg_key *key = &in->present.items[i].key;

		if (map_get(&p.unclaimed, wg_key_bytes(key)) != NULL)
			wg_peers_add(a, &ret->changes, key)->change = WG_REMOVE_PEER;
	}
	paths->is_cut_off = p.has_silence && !p.has_answer;
	map_deinit(&p.unclaimed);
	forget_old_paths(paths);
}

void wg_paths_deinit(struct wg_paths *p)
{
	p->round++;
	forget_old_paths(p);
	map_deinit(&p->by_name);
}
