/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: a simulated machine and its store process.
 *
 * The disk outlives the process. A process has two loops, one for the store and one for its
 * clients, which are killed together. The store uses the simulated disk, SQLite VFS and network.
 *
 * The process may end itself only if a disk fault was injected since its start; otherwise the run
 * fails.
 */
#include <stdio.h>

#include "proto/out/tripod/log.pb-c.h"
#include "store/deferral.h"
#include "store/state_machine.h"
#include "store/store_private.h"
#include "tests/sim/sim.h"

#define DEFERRAL_MS 3000

#define DISK_BYTES (INT64_C(768) * 1024 * 1024)

const char *const sim_member_names[SIM_MEMBERS_MAX] = { "m-1", "m-2", "m-3", "m-4", "m-5" };
static const char *const addresses[SIM_MEMBERS_MAX] = { "10.0.0.1:2380", "10.0.0.2:2380",
							"10.0.0.3:2380", "10.0.0.4:2380",
							"10.0.0.5:2380" };

static void end_process(void *data)
{
	struct sim_member *m = data;

	if (m->dying)
		sim_member_crash(m, SIM_CRASH_PROCESS, rng_range(&m->sim->rng, 20, 500));
}

static void on_fatal(void *data, struct err *e)
{
	struct sim_member *m = data;

	sim_trace(m->sim, "%s ends: %s", m->name, e->message);
	if (!m->fault_excused && !m->has_bad_disk)
		sim_fail(m->sim, "%s ended without a disk fault: %s", m->name, e->message);
	err_free(e);
	m->sim->counts.fatals++;
	m->dying = true;
	world_at(m->sim->w, sim_ms(m->sim), end_process, m);
}

void sim_member_init(struct sim *s, int index)
{
	struct sim_member *m = &s->members[index];

	m->sim = s;
	m->index = index;
	m->name = sim_member_names[index];
	snprintf(m->vfs, sizeof(m->vfs), "sim-%d", index);
	snprintf(m->dir, sizeof(m->dir), "/m%d", index);
	m->fs = sim_fs_new(rng_u64(&s->rng), DISK_BYTES);
	sim_fs_sabotage(m->fs, s->options.sabotage);
	if (rng_chance(&s->rng, 500))
		sim_fs_drop_failed(m->fs);
	sim_vfs_register(m->fs, m->vfs);
	list_init(&m->calls);
	list_init(&m->watches);
}

static void on_restart(void *data)
{
	struct sim_member *m = data;

	if (!m->up && m->peers != 0 && !m->held && m->probe.transport == NULL &&
	    sim_ms(m->sim) >= m->back_at_ms)
		sim_member_start(m);
}

static void end_repair(void *data)
{
	struct sim_member *m = data;
	struct disk *disk = sim_disk_new(m->fs, m->dir);

	sim_trace(m->sim, "%s has found %s majority", m->name, m->probe.found ? "a" : "no");
	if (m->probe.found) /* After an error the next start tries again. */
		err_free(damage_set_aside(disk, "sim", rng_u64(&m->sim->rng) | 1, "damaged"));
	disk->ops->free(disk);
	m->sim->counts.repairs += m->probe.found;
	world_loop_kill(m->loop);
	world_loop_kill(m->api);
	sim_net_crash(m->sim->net, (size_t)m->index, false);
	m->probe.transport->ops->free(m->probe.transport);
	m->probe.transport = NULL;
	on_restart(m);
}

static void on_probe_done(struct majority_probe *probe)
{
	struct sim_member *m = container_of(probe, struct sim_member, probe);

	world_at(m->sim->w, sim_ms(m->sim), end_repair, m);
}

/* As store_open_or_repair does it. */
static void begin_repair(struct sim_member *m, const struct store_config *config,
			 struct transport *transport)
{
	m->probe = (struct majority_probe){ .config = config,
					    .transport = transport,
					    .raft_id = rng_u64(&m->sim->rng) | 1,
					    .done = on_probe_done };
	ASSERT(majority_probe_start(&m->probe) == NULL);
}

static struct err *open_store(struct sim_member *m)
{
	static const char *const no_urls[] = { NULL };
	struct sim *s = m->sim;
	struct store_peer_config peers[SIM_MEMBERS_MAX];
	char peer_url[32];
	const char *const peer_urls[] = { peer_url, NULL };
	struct store_config config = {
		.name = m->name,
		.cluster = "sim",
		.dir = m->dir,
		.peers = peers,
		.join_only = m->join_only,
		.witness = m == s->witness,
		.client_urls = no_urls,
		.peer_urls = peer_urls,
		.api_url = "",
		.compact_age_ms = s->options.idle ? 1000
				  : s->compacts   ? 4000
						  : -1,
		.loop = m->loop,
	};
	struct store_environment environment = {
		.disk = sim_disk_new(m->fs, m->dir),
		.transport = sim_net_transport(s->net, (size_t)m->index, m->loop, m->fs),
		.sqlite_vfs = m->vfs,
		.wal_segment_bytes = s->small ? 256 * 1024 : 0,
		.log_entries_max = s->small ? 60 : 0,
		.watch_window_bytes = s->small ? 30000 : 0,
		.on_fatal = on_fatal,
		.data = m,
	};
	struct err *e;

	snprintf(peer_url, sizeof(peer_url), "https://%s", addresses[m->index]);
	for (size_t i = 0; i < s->member_count; i++) {
		if (m->peers & 1u << i)
			peers[config.peer_count++] =
				(struct store_peer_config){ sim_member_names[i], addresses[i] };
		else
			environment.transport->ops->remove_peer(environment.transport,
								sim_member_names[i]);
	}
	if (s->encryption != NULL && m != s->witness)
		sim_encryption_configure(m, &config);
	e = store_open_with(&config, &environment, &m->store);
	if (e == NULL)
		return NULL;
	environment.disk->ops->free(environment.disk);
	if (e->code == ERR_CORRUPT && m->has_bad_disk)
		begin_repair(m, &config, environment.transport);
	else
		environment.transport->ops->free(environment.transport);
	return e;
}

void sim_member_start(struct sim_member *m)
{
	struct sim *s = m->sim;
	char name[32];
	struct err *e;

	ASSERT(!m->up);
	sim_fs_restart(m->fs);
	m->incarnation++;
	m->differs = false;
	m->dying = false;
	m->closing = false;
	snprintf(name, sizeof(name), "%s-%u", m->name, m->incarnation);
	m->loop = world_loop_new(s->w, name);
	m->api = world_loop_new(s->w, name);
	m->up = true;
	e = open_store(m);
	s->counts.restarts++;
	if (e == NULL) {
		m->raft_id = store_raft_id(m->store);
		if (m->incarnation % 3 != 0)
			store_deferral_set(m->store, DEFERRAL_MS);
		if (s->options.idle)
			sim_idle_configure(m);
		sim_trace(s, "%s starts, raft id %llx", m->name, (unsigned long long)m->raft_id);
		return;
	}
	sim_trace(s, "%s cannot start: %s", m->name, e->message);
	if (!m->fault_excused && !m->has_bad_disk)
		sim_fail(s, "%s cannot start: %s", m->name, e->message);
	err_free(e);
	m->up = false;
	m->store = NULL;
	if (m->probe.transport != NULL)
		return;
	world_loop_kill(m->loop);
	world_loop_kill(m->api);
	m->back_at_ms = sim_ms(s) + 200;
	world_at(s->w, m->back_at_ms, on_restart, m);
}

/* Nothing of the process runs any more. The caller handles its disk. */
static void process_end(struct sim_member *m, bool silent)
{
	m->up = false;
	m->dying = false;
	m->closing = false;
	world_loop_kill(m->loop);
	world_loop_kill(m->api);
	sim_net_crash(m->sim->net, (size_t)m->index, silent);
	sim_watchers_lost(m);
	if (m->store != NULL)
		store_kill(m->store);
	m->store = NULL;
	m->applied = 0;
	while (!list_empty(&m->calls)) {
		struct sim_call *c = container_of(m->calls.next, struct sim_call, link);

		list_remove(&c->link);
		c->lost(c);
	}
}

void sim_member_crash(struct sim_member *m, enum sim_crash how, uint64_t down_ms)
{
	struct sim *s = m->sim;

	if (!m->up)
		return;
	/* All is written, and the open watches belong to the clients' loop, which has yet to close
	 * them. stopped_in_order ends the process, with a loss of power in half of the cases. */
	if (m->closing && (m->store == NULL || store_state(m->store) == NULL))
		return;
	sim_trace(s, "%s crashes (%s), down for %llu ms", m->name,
		  how == SIM_CRASH_POWER ? "power" : "process", (unsigned long long)down_ms);
	s->counts.crashes++;
	s->counts.power_losses += how == SIM_CRASH_POWER;
	sim_fs_crash(m->fs, how);
	process_end(m, how == SIM_CRASH_POWER);
	m->back_at_ms = sim_ms(s) + down_ms;
	world_at(s->w, m->back_at_ms, on_restart, m);
}

void sim_member_wipe(struct sim_member *m, uint64_t down_ms)
{
	sim_member_crash(m, SIM_CRASH_POWER, down_ms);
	sim_fs_wipe(m->fs);
	m->raft_id = 0;
	sim_trace(m->sim, "the directory of %s is wiped", m->name);
	m->sim->counts.wipes++;
}

/* ---- orderly shutdown ---- */

static void stopped_in_order(void *data)
{
	struct sim_member *m = data;
	struct sim *s = m->sim;

	if (!m->closing || m->store != NULL)
		return; /* It crashed meanwhile. */
	if (!list_empty(&m->calls))
		sim_fail(s, "%s closed and left a request unanswered", m->name);
	/* The machine may lose power as soon as the process has ended. */
	sim_fs_crash(m->fs, rng_chance(&s->rng, 500) ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
	process_end(m, false);
	m->back_at_ms = sim_ms(s) + m->down_ms;
	world_at(s->w, m->back_at_ms, on_restart, m);
}

static void on_closed(void *data)
{
	struct sim_member *m = data;

	sim_trace(m->sim, "%s is closed", m->name);
	m->store = NULL;
	world_at(m->sim->w, sim_ms(m->sim) + 10, stopped_in_order,
		 m); /* The last answers are still being delivered. */
}

void sim_member_stop(struct sim_member *m, uint64_t down_ms)
{
	struct sim *s = m->sim;

	if (!sim_member_serves(m))
		return;
	sim_trace(s, "%s closes, down for %llu ms", m->name, (unsigned long long)down_ms);
	s->counts.stops++;
	m->closing = true;
	m->down_ms = down_ms;
	store_close(m->store, on_closed, m);
}

bool sim_member_serves(const struct sim_member *m)
{
	return m->up && !m->dying && !m->closing;
}

void sim_member_deinit(struct sim_member *m)
{
	if (m->fs == NULL)
		return;
	m->sim->stopping = true;
	m->held = true;
	if (m->probe.transport != NULL)
		end_repair(m);
	if (m->up) {
		sim_fs_crash(m->fs, SIM_CRASH_PROCESS);
		process_end(m, true);
	}
	sim_vfs_unregister(m->vfs);
	sim_fs_free(m->fs);
}

/* ---- invariants ---- */

static void grow_array(uint64_t **list, size_t *cap, uint64_t index)
{
	size_t want = max(*cap, 1024u);

	while (want <= index)
		want *= 2;
	if (want == *cap)
		return;
	*list = mem_realloc(*list, want * sizeof(**list));
	memset(*list + *cap, 0, (want - *cap) * sizeof(**list));
	*cap = want;
}

/* "At most one leader can be elected in a given term" (Raft, figure 3). */
static void check_leader(struct sim_member *m)
{
	struct sim *s = m->sim;
	struct store_status st;
	uint64_t *seen;

	store_status_get(m->store, &st);
	if (st.role != STORE_LEADER || st.term == m->term_seen)
		return;
	m->term_seen = st.term;
	grow_array(&s->leaders, &s->leader_cap, st.term);
	seen = &s->leaders[st.term];
	if (*seen != 0 && *seen != st.member_id)
		sim_fail(s, "two leaders in term %llu: %llx and %llx", (unsigned long long)st.term,
			 (unsigned long long)*seen, (unsigned long long)st.member_id);
	if (*seen == 0)
		s->counts.elections++;
	s->counts.witness_terms += m == s->witness;
	*seen = st.member_id;
	sim_trace(s, "%s leads term %llu", m->name, (unsigned long long)st.term);
}

/* Equal applied index means equal state, also between processes and after restarts. */
static void check_state(struct sim_member *m)
{
	struct sim *s = m->sim;
	struct state *state = store_state(m->store);
	uint64_t applied = state_meta(state)->applied_index;
	uint64_t hash;

	if (applied == m->applied)
		return;
	m->applied = applied;
	hash = state_hash(state) | 1;
	grow_array(&s->hashes, &s->hash_cap, applied);
	if (s->hashes[applied] == 0) {
		s->hashes[applied] = hash;
		sim_trace(s, "index %llu has hash %llx", (unsigned long long)applied,
			  (unsigned long long)hash);
	} else if (s->hashes[applied] == hash) {
		s->counts.hash_matches++;
	} else {
		sim_fail(s, "%s: state hash at index %llu differs: %llx, seen before %llx", m->name,
			 (unsigned long long)applied, (unsigned long long)hash,
			 (unsigned long long)s->hashes[applied]);
	}
}

/* A snapshot can replace a changed hash before the masters have compared theirs. */
static bool has_agreed_state(const struct sim_member *m)
{
	const struct state *state = store_state(m->store);
	const uint64_t applied = state_meta(state)->applied_index;

	return applied < m->sim->hash_cap && m->sim->hashes[applied] == (state_hash(state) | 1);
}

/* A false alarm would end with the next leader, so no other check would notice it. */
static void check_standing(struct sim_member *m)
{
	const struct store *store = m->store;

	for (size_t i = 0; i < store->peer_count; i++) {
		if (standing_contradicts(&store->peers[i]))
			sim_fail(m->sim, "%s takes the log of %s for another history", m->name,
				 store->peers[i].name);
	}
	if (store->checks.standing == STANDING_DIVERGED)
		sim_fail(m->sim, "%s takes itself for diverged", m->name);
	if (store->checks.standing == STANDING_RETIRED)
		m->retired_id = store->meta.raft_id;
	else if (store->checks.standing == STANDING_MEMBER &&
		 m->retired_id == store->meta.raft_id && store->publication.status.ready)
		sim_fail(m->sim, "%s took itself for retired, but is a member", m->name);
}

void sim_member_look(struct sim_member *m)
{
	if (!m->up || m->dying || m->store == NULL || store_state(m->store) == NULL)
		return;
	if (m->differs && has_agreed_state(m))
		m->differs = false;
	if (state_machine(store_state(m->store))->idle.begin != NULL)
		sim_idle_look(m);
	else if (m != m->sim->witness && !m->differs)
		check_state(m);
	check_leader(m);
	if (m->sim->options.sabotage == SIM_SABOTAGE_NONE && m->sim->options.bad_disks < 2)
		check_standing(m);
}

/* ---- requests ---- */

static void submit_call(struct loop_post *post)
{
	struct sim_call *c = container_of(post, struct sim_call, post);

	if (c->member->store != NULL) {
		c->submit(c);
		return;
	}
	list_remove(&c->link); /* Closed before it arrived. */
	c->lost(c);
}

void sim_call_start(struct sim_call *c, struct sim_member *m)
{
	c->member = m;
	c->incarnation = m->incarnation;
	list_push_back(&m->calls, &c->link);
	loop_post(m->api, &c->post, submit_call);
}

void sim_call_ended(struct sim_call *c)
{
	list_remove(&c->link);
}

struct sim_member *sim_member_pick(struct sim *s)
{
	size_t first = (size_t)rng_below(&s->rng, s->member_count);

	for (size_t i = 0; i < s->member_count; i++) {
		struct sim_member *m = &s->members[(first + i) % s->member_count];

		if (sim_member_serves(m) && m != s->witness)
			return m;
	}
	return NULL;
}

static bool knows_voters(struct sim *s, const struct store_status *st, unsigned set)
{
	unsigned found = 0;

	for (size_t i = 0; i < st->member_count; i++) {
		for (size_t j = 0; j < s->member_count; j++) {
			if (st->members[i].voter && st->members[i].id == s->members[j].raft_id)
				found |= 1u << j;
		}
	}
	return found == set && st->member_count == (size_t)__builtin_popcount(set);
}

bool sim_voters_are(struct sim *s, unsigned set)
{
	for (size_t i = 0; i < s->member_count; i++) {
		struct store_status st;

		if (!(set & 1u << i))
			continue;
		if (!sim_member_serves(&s->members[i]))
			return false;
		store_status_get(s->members[i].store, &st);
		if (!st.ready || !knows_voters(s, &st, set))
			return false;
	}
	return true;
}
