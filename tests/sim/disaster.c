/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: machines that never return from a power cut, go back to a snapshot, or get the disk of
 * another. Each disaster begins with a whole cluster under load, which must recover without a person.
 */
#include "store/store_private.h"
#include "store/wal/wal_private.h"
#include "tests/sim/sim.h"

#define ALL        ((1u << SIM_MEMBERS) - 1)
#define RECOVER_MS 60000
#define DISASTERS  4

static void run_for(struct sim *s, uint64_t least_ms, uint64_t most_ms)
{
	sim_run_until(s, sim_ms(s) + rng_range(&s->rng, least_ms, most_ms));
}

static void await_whole(struct sim *s, const char *after)
{
	const uint64_t end = sim_ms(s) + RECOVER_MS;

	while (!sim_failed(s) && !sim_voters_are(s, ALL)) {
		if (sim_ms(s) >= end)
			sim_fail(s, "the cluster is not whole after %s", after);
		run_for(s, 50, 50);
	}
}

static struct sim_member *member_after(struct sim_member *m, int steps)
{
	return &m->sim->members[(m->index + steps) % SIM_MEMBERS];
}

static struct sim_member *other_master(struct sim_member *m)
{
	return member_after(m, member_after(m, 1) == m->sim->witness ? 2 : 1);
}

static void switch_off(struct sim_member *m)
{
	m->held = true;
	sim_member_crash(m, SIM_CRASH_POWER, 0);
}

static void switch_on(struct sim_member *m)
{
	m->held = false;
	if (!m->up && m->probe.transport == NULL)
		sim_member_start(m);
}

static struct sim_fs *take_snapshot(struct sim_member *m)
{
	struct sim_fs *snapshot = sim_fs_new(0, INT64_MAX);

	sim_fs_copy(snapshot, m->dir, m->fs);
	return snapshot;
}

/* Frees the snapshot, and leaves the machine off. */
static void roll_back(struct sim_member *m, struct sim_fs *snapshot)
{
	sim_trace(m->sim, "%s is rolled back", m->name);
	switch_off(m);
	m->sim->has_rolled_back = true;
	sim_fs_wipe(m->fs);
	sim_fs_copy(m->fs, m->dir, snapshot);
	sim_fs_free(snapshot);
}

/* ---- a write that must succeed ---- */

struct probe_write {
	struct sim_call call;
	struct store_write write;
	bool *succeeded; /* Unused once the run has failed. */
	bool *ended;
};

static void on_written(struct store_write *w, const struct store_result *result)
{
	struct probe_write *p = container_of(w, struct probe_write, write);

	*p->succeeded = result->err == NULL;
	*p->ended = true;
	sim_call_ended(&p->call);
	free(p);
}

static void on_lost(struct sim_call *call)
{
	free(container_of(call, struct probe_write, call));
}

/* A lease without keys changes the state, but nothing that the clients' checkers see. */
static void submit_write(struct sim_call *call)
{
	struct probe_write *p = container_of(call, struct probe_write, call);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant grant = TRIPOD__LOG__LEASE_GRANT__INIT;

	grant.id = (int64_t)(rng_u64(&call->member->sim->rng) >> 1);
	grant.ttl = LEASE_TTL_MAX;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	command.lease_grant = &grant;
	p->write = (struct store_write){ .command = &command,
					 .loop = call->member->api,
					 .done = on_written };
	store_write_submit(call->member->store, &p->write);
}

static void demand_writes(struct sim_member *m, uint64_t count, const char *after)
{
	struct sim *s = m->sim;
	const uint64_t end = sim_ms(s) + RECOVER_MS;

	while (count > 0 && !sim_failed(s)) {
		struct probe_write *p = NEW(struct probe_write);
		bool succeeded = false, ended = false;

		*p = (struct probe_write){ .call = { .submit = submit_write, .lost = on_lost },
					   .succeeded = &succeeded,
					   .ended = &ended };
		sim_call_start(&p->call, m);
		while (!ended && !sim_failed(s)) {
			run_for(s, 20, 20);
			if (sim_ms(s) >= end)
				sim_fail(s, "%s cannot write after %s", m->name, after);
		}
		count -= succeeded;
	}
}

/* ---- disasters that lose nothing ---- */

/* Chance alone seldom tears a write, so the next one is begun here. It overwrites the record END. */
static void cut_power_within_write(struct sim_member *m)
{
	struct sim *s = m->sim;
	scoped_free char *path = NULL;
	const struct wal *wal;
	struct sim_file *f;
	uint32_t offset;
	char name[32];

	while (!sim_failed(s) && !wal_idle(m->store->wal))
		run_for(s, 1, 1);
	if (sim_failed(s))
		return;
	wal = m->store->wal;
	offset = wal->offset;
	wal_segment_name(name, wal->segments[wal->segment_count - 1]->number);
	path = mem_printf("%s/%s", m->dir, name);
	switch_off(m);
	sim_fs_restart(m->fs);
	f = sim_file_open(m->fs, path, false);
	sim_file_damage(f, offset, BYTES_STR("the first bytes of a record"));
	sim_file_close(f);
}

static void lose_in_power_cut(struct sim_member *lost)
{
	struct sim *s = lost->sim;

	cut_power_within_write(member_after(lost, 1));
	run_for(s, 0, 300);
	if (rng_chance(&s->rng, 500))
		cut_power_within_write(member_after(lost, 2));
	switch_off(member_after(lost, 2));
	switch_off(lost);
	for (int i = 1; i < SIM_MEMBERS; i++) {
		run_for(s, 0, 3000);
		switch_on(member_after(lost, i));
	}
	demand_writes(other_master(lost), 1, "a power cut from which one machine has not returned");
	if (rng_chance(&s->rng, 500))
		sim_member_wipe(lost, 0);
	switch_on(lost);
}

static void roll_back_one(struct sim_member *m)
{
	struct sim_fs *snapshot = take_snapshot(m);

	run_for(m->sim, 100, 3000);
	if (rng_chance(&m->sim->rng, 500)) {
		sim_member_wipe(m, 100);
		await_whole(m->sim, "a wipe");
		m->has_bad_disk = true;
	}
	roll_back(m, snapshot);
	/* A write that only it and one other member had is lost if the third is elected with its vote. */
	demand_writes(other_master(m), 1, "the loss of one machine");
	switch_on(m);
}

static void copy_other_master(struct sim_member *m)
{
	if (m == m->sim->witness)
		m = other_master(m);
	roll_back(m, take_snapshot(other_master(m)));
	m->has_bad_disk = true;
	switch_on(m);
}

void sim_disasters_run(struct sim *s)
{
	static const struct {
		const char *name;
		void (*run)(struct sim_member *m);
	} disasters[] = {
		{ "a power cut", lose_in_power_cut },
		{ "a rollback", roll_back_one },
		{ "a copied directory", copy_other_master },
	};

	await_whole(s, "the random faults");
	for (int i = 0; i < DISASTERS && !sim_failed(s); i++) {
		const size_t kind = i == 0 ? 0 : rng_below(&s->rng, ARRAY_SIZE(disasters));

		sim_trace(s, "disaster: %s", disasters[kind].name);
		disasters[kind].run(&s->members[rng_below(&s->rng, SIM_MEMBERS)]);
		await_whole(s, disasters[kind].name);
		run_for(s, 500, 1000);
		for (size_t k = 0; k < SIM_MEMBERS; k++)
			s->members[k].has_bad_disk = false;
	}
}

/* ---- two histories ---- */

static void check_diverged(struct sim_member *m, uint64_t leases)
{
	struct store_status st;

	if (sim_failed(m->sim))
		return;
	store_status_get(m->store, &st);
	if (!st.has_diverged || !store_is_unreliable(m->store))
		sim_fail(m->sim, "%s has another history, and does not say so", m->name);
	if (state_machine(m->store->state)->leases.hash != leases)
		sim_fail(m->sim, "%s has not kept its own history", m->name);
}

void sim_disasters_fork(struct sim *s)
{
	struct sim_member *intact = sim_member_pick(s);
	struct sim_fs *snapshots[SIM_MEMBERS];
	uint64_t leases;

	s->has_forked = true;
	for (int i = 1; i < SIM_MEMBERS; i++)
		snapshots[i] = take_snapshot(member_after(intact, i));
	for (uint64_t elections = rng_below(&s->rng, 3); elections > 0; elections--) {
		for (size_t i = 0; i < SIM_MEMBERS; i++)
			sim_member_crash(&s->members[i], SIM_CRASH_PROCESS, 10);
		await_whole(s, "a restart");
	}
	demand_writes(intact, rng_range(&s->rng, TERM_CHECKED_ENTRIES + 2, 20), "the snapshots");
	switch_off(intact);
	for (int i = 1; i < SIM_MEMBERS; i++)
		roll_back(member_after(intact, i), snapshots[i]);
	for (int i = 1; i < SIM_MEMBERS; i++)
		switch_on(member_after(intact, i));
	demand_writes(other_master(intact),
		      rng_chance(&s->rng, 500) ? 150 : rng_range(&s->rng, 1, 20),
		      "the rollback of a majority");
	switch_on(intact);
	if (sim_failed(s))
		return;
	leases = state_machine(intact->store->state)->leases.hash;
	run_for(s, 5000, 5000);
	check_diverged(intact, leases);
	demand_writes(other_master(intact), 1, "the return of the intact master");
	switch_off(intact);
	switch_on(intact);
	check_diverged(intact, leases);
	sim_member_wipe(intact, 100);
	await_whole(s, "the diverged master was emptied");
}
