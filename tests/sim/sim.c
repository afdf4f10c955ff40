/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: one run, from its seed to its result.
 *
 * Requests and faults for the given time; then all faults end, requests continue for two seconds
 * and stop. The members must then converge within a limit of virtual time: all ready, at one
 * applied index with one state hash, every request answered, every watcher at the newest revision,
 * every expired lease revoked. Finally the checkers verify the history.
 *
 * The same seed gives the same run: loops, disks, network, clients and faults use random generators
 * derived from the seed, the hash key of base/map.h is fixed, and random numbers from the kernel
 * are replaced too (job.c).
 */
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "store/state_machine.h"

#define CONVERGE_MS  40000
#define AFTERLOAD_MS 2000
#define STEPS_MAX    UINT64_C(40000000)

uint64_t sim_ms(const struct sim *s)
{
	return world_now_ms(s->w);
}

uint64_t sim_tick(struct sim *s)
{
	return ++s->tick;
}

bool sim_failed(const struct sim *s)
{
	return s->history.failure[0] != '\0';
}

static void hash_line(struct sim *s, const char *line)
{
	for (const char *c = line; *c != '\0'; c++)
		s->trace_hash = (s->trace_hash ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
	s->trace_hash = (s->trace_hash ^ sim_ms(s)) * UINT64_C(0x100000001b3);
	if (s->options.trace)
		printf("%8" PRIu64 " %s\n", sim_ms(s), line);
}

void sim_trace(struct sim *s, const char *fmt, ...)
{
	char line[512];
	va_list args;

	va_start(args, fmt);
	vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	hash_line(s, line);
}

void sim_fail(struct sim *s, const char *fmt, ...)
{
	char line[512];
	va_list args;

	va_start(args, fmt);
	vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	history_fail(&s->history, "at %" PRIu64 " ms: %s", sim_ms(s), line);
	hash_line(s, line);
}

/* ---- keys and values ---- */

size_t sim_key_write(uint64_t key, char *out, size_t size)
{
	if (key >= SIM_KEY_LEASE)
		return (size_t)snprintf(out, size, "lease/%03" PRIu64, key - SIM_KEY_LEASE);
	return (size_t)snprintf(out, size, "k%03" PRIu64, key);
}

uint64_t sim_key_read(struct bytes key)
{
	char text[32] = "";
	uint64_t number;

	memcpy(text, key.data, min(key.len, sizeof(text) - 1));
	if (sscanf(text, "lease/%" SCNu64, &number) == 1)
		return SIM_KEY_LEASE + number;
	if (sscanf(text, "k%" SCNu64, &number) == 1)
		return number;
	return KEY_NONE;
}

uint64_t sim_value_read(struct bytes value)
{
	char text[32] = "";
	uint64_t number = 0;

	memcpy(text, value.data, min(value.len, sizeof(text) - 1));
	sscanf(text, "v%" SCNu64 ".", &number);
	return number;
}

/* ---- running ---- */

static void run_step(struct sim *s)
{
	if (!world_step(s->w)) {
		sim_fail(s, "nothing is left to run");
		return;
	}
	for (size_t i = 0; i < s->member_count && !s->has_forked; i++)
		sim_member_look(&s->members[i]);
	if (s->membership != NULL)
		sim_membership_look(s->membership);
	if (s->witness != NULL && !s->has_rolled_back)
		sim_witness_look(s);
	if (++s->counts.fired > STEPS_MAX)
		sim_fail(s, "more than %" PRIu64 " steps", STEPS_MAX);
}

void sim_run_until(struct sim *s, uint64_t ms)
{
	while (sim_ms(s) < ms && !sim_failed(s))
		run_step(s);
}

/* Describes why the cluster has not converged; NULL if it has. */
static const char *find_unfinished(struct sim *s, char *buffer, size_t size)
{
	struct state_meta first = { 0 };
	uint64_t leader = 0;
	int64_t revision = 0;

	for (size_t i = 0; i < s->member_count; i++) {
		struct sim_member *m = &s->members[i];
		const struct state_meta *meta;
		struct store_status st;

		if (m->peers == 0)
			continue;
		snprintf(buffer, size, "%s is down", m->name);
		if (!sim_member_serves(m) || m->differs)
			return buffer;
		store_status_get(m->store, &st);
		meta = state_meta(store_state(m->store));
		if (leader == 0) {
			leader = st.leader_id;
			first = *meta;
		}
		if (m != s->witness)
			revision = meta->revision;
		snprintf(buffer, size, "%s holds a step", m->name);
		if (state_machine(store_state(m->store))->idle.held != NULL)
			return buffer;
		snprintf(buffer, size, "the witness leads");
		if (m == s->witness && st.role == STORE_LEADER)
			return buffer;
		snprintf(buffer, size,
			 "%s: ready %d, role %d, leader %" PRIx64 ", term %" PRIu64
			 ", commit %" PRIu64 ", applied %" PRIu64 ", revision %" PRId64
			 "; the first member: leader %" PRIx64 ", applied %" PRIu64,
			 m->name, st.ready, st.role, st.leader_id, st.term, st.commit_index,
			 meta->applied_index, meta->revision, leader, first.applied_index);
		if (!st.ready || st.leader_id == 0 || st.leader_id != leader ||
		    st.commit_index != meta->applied_index ||
		    st.applied_index != meta->applied_index ||
		    meta->applied_index != first.applied_index)
			return buffer;
	}
	snprintf(buffer, size, "%zu requests are not answered", sim_clients_pending(s->clients));
	if (sim_clients_pending(s->clients) > 0)
		return buffer;
	snprintf(buffer, size, "a watcher did not reach revision %" PRId64, revision);
	if (!sim_watchers_reached(s->watchers, revision))
		return buffer;
	snprintf(buffer, size, "a key outlived its lease");
	return sim_leases_settled(s->leases) ? NULL : buffer;
}

/* False: it has not converged, which is allowed if a majority is damaged. */
static bool check_convergence(struct sim *s)
{
	uint64_t end = sim_ms(s) + CONVERGE_MS;
	char buffer[512] = "";
	const char *missing = buffer;

	while (missing != NULL && !sim_failed(s)) {
		if (sim_ms(s) >= end) {
			if (s->options.bad_disks <= SIM_MEMBERS / 2)
				sim_fail(s, "no convergence %d ms after healing: %s", CONVERGE_MS,
					 missing);
			return false;
		}
		sim_run_until(s, sim_ms(s) + 50);
		missing = find_unfinished(s, buffer, sizeof(buffer));
	}
	return !sim_failed(s);
}

static void check_history(struct sim *s)
{
	const struct sim_member *any = sim_member_pick(s);
	uint64_t hash = state_hash(store_state(any->store));

	for (size_t i = 0; i < s->member_count; i++) {
		const struct sim_member *m = &s->members[i];

		if (m->up && m != s->witness && state_hash(store_state(m->store)) != hash)
			sim_fail(s, "converged, and %s has another state than %s", m->name,
				 any->name);
	}
	history_check(&s->history, state_revision(store_state(any->store)));
}

static void run_phases(struct sim *s)
{
	const struct sim_options *o = &s->options;

	if (o->membership) {
		s->membership = sim_membership_new(s);
		while (!sim_membership_done(s->membership) && !sim_failed(s))
			run_step(s);
	} else {
		for (size_t i = 0; i < SIM_MEMBERS; i++) {
			s->members[i].peers = (1u << SIM_MEMBERS) - 1;
			sim_member_start(&s->members[i]);
		}
		if (s->witness != NULL) {
			sim_witness_check_times(s);
			sim_faults_begin(s->faults);
		}
		if (o->bad_disks > 0)
			s->damage = sim_damage_begin(s);
		sim_run_until(s, sim_ms(s) + 1000 + (uint64_t)o->seconds * 1000);
		if (o->bad_disks > 0)
			sim_damage_end(s->damage);
	}
	sim_faults_heal(s->faults);
	sim_trace(s, "healed");
	sim_run_until(s, sim_ms(s) + AFTERLOAD_MS);
	if (o->disasters)
		sim_disasters_run(s);
	if (o->idle && o->bad_disks == 0) /* A repair may still come, and writes. */
		sim_idle_check_silence(s);
	s->stopping = true;
	sim_trace(s, "requests stop");
	if (check_convergence(s))
		check_history(s);
	else
		history_check_stopped(&s->history);
	sim_watchers_check(s->watchers);
	sim_leases_check(s->leases);
	if (o->encryption && o->bad_disks == 0 && !sim_failed(s))
		sim_encryption_check(s);
	if (o->disasters && !sim_failed(s))
		sim_disasters_fork(s);
}

static void sim_setup(struct sim *s)
{
	s->member_count = s->options.membership ? SIM_MEMBERS_MAX : SIM_MEMBERS;
	s->w = world_new(s->options.seed);
	rng_seed(&s->rng, s->options.seed ^ UINT64_C(0x5151515151515151));
	s->key_count = 3 + rng_below(&s->rng, SIM_KEYS_MAX - 2);
	s->compacts = rng_chance(&s->rng, 400) || s->options.idle;
	s->small = rng_chance(&s->rng, 650);
	s->fault_gap_ms = rng_range(&s->rng, 300, 3000);
	s->trace_hash = UINT64_C(0xcbf29ce484222325);
	s->net = sim_net_new(s->w, rng_u64(&s->rng), sim_member_names, s->member_count);
	for (int i = 0; i < (int)s->member_count; i++)
		sim_member_init(s, i);
	if (s->options.witness) {
		s->witness = &s->members[rng_below(&s->rng, SIM_MEMBERS)];
		sim_net_distance(s->net, (size_t)s->witness->index, SIM_WITNESS_DISTANCE_MS);
	}
	s->clients = sim_clients_new(s);
	s->watchers = sim_watchers_new(s);
	s->leases = sim_leases_new(s);
	s->faults = sim_faults_new(s);
	if (s->options.idle)
		s->electors = sim_electors_new(s);
	if (s->options.encryption)
		s->encryption = sim_encryption_new(s);
}

static void sim_teardown(struct sim *s)
{
	for (size_t i = 0; i < s->member_count; i++)
		sim_member_deinit(&s->members[i]);
	sim_clients_free(s->clients);
	sim_watchers_free(s->watchers);
	sim_leases_free(s->leases);
	sim_faults_free(s->faults);
	sim_membership_free(s->membership);
	sim_encryption_free(s->encryption);
	sim_net_free(s->net);
	world_free(s->w);
	history_deinit(&s->history);
	free(s->electors);
	free(s->damage);
	free(s->leaders);
	free(s->hashes);
}

void sim_run(const struct sim_options *o, struct sim_result *ret)
{
	struct sim *s = NEW(struct sim);
	struct sim_net_counts net;

	s->options = *o;
	sim_setup(s);
	run_phases(s);
	net = sim_net_counts(s->net);
	ret->passed = !sim_failed(s);
	snprintf(ret->why, sizeof(ret->why), "%s", s->history.failure);
	ret->trace_hash = s->trace_hash;
	snprintf(ret->summary, sizeof(ret->summary),
		 "revision %" PRId64 ", ops %" PRIu64 " ok %" PRIu64 " refused %" PRIu64
		 " unknown %" PRIu64 ", events %" PRIu64 ", stops %" PRIu64 ", crashes %" PRIu64
		 " (%" PRIu64 " power), wipes %" PRIu64 ", cuts %" PRIu64 ", disk faults %" PRIu64
		 " (%" PRIu64 " ends), elections %" PRIu64 ", equal hashes %" PRIu64
		 ", messages %" PRIu64 ", files %" PRIu64 ", undecided %" PRIu64 ", steps %" PRIu64
		 ", renewals %" PRIu64 " (%" PRIu64 " at rest, %" PRIu64
		 " losses), takeovers %" PRIu64 ", damages %" PRIu64 ", repairs %" PRIu64,
		 s->history.newest, s->counts.ops, s->counts.ok, s->counts.refused,
		 s->counts.unknown, s->counts.events, s->counts.stops, s->counts.crashes,
		 s->counts.power_losses, s->counts.wipes, s->counts.partitions,
		 s->counts.disk_faults, s->counts.fatals, s->counts.elections,
		 s->counts.hash_matches, net.delivered, net.files, s->history.linear_undecided,
		 s->counts.fired, s->counts.renewals, s->counts.renewals_at_idle,
		 s->counts.renewals_forgotten, s->counts.takeovers, s->counts.damages,
		 s->counts.repairs);
	sim_teardown(s);
	free(s);
}
