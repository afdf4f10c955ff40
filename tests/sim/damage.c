/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: disks that return something else than what was written, beside the faults of fault.c.
 *
 * With one such disk, everything must hold as without it. With two, the cluster may stop. A log or a
 * vote that goes back to an earlier, intact version is beyond the store's guarantees, and so is the
 * loss of the same last write on two disks (docs/internals/store/damage.md).
 */
#include "store/state_impl.h"
#include "store/store_private.h"
#include "tests/sim/sim.h"

#define BLOCK       4096
#define DISPUTE_MS  15000
#define DAMAGES_MAX 8 /* Fewer than STORE_REPAIRS_MAX. */

enum damage {
	DAMAGE_BIT,
	DAMAGE_ZEROS,
	DAMAGE_MISDIRECTED, /* Another block of the file was written here. */
	DAMAGE_READ,        /* The file stays intact. */
	DAMAGE_OLD_BLOCK,   /* A write of the database went elsewhere. */
	DAMAGE_OLD_FILE,
	DAMAGE_CUT,
	DAMAGE_REMOVED,
	DAMAGE_STATE, /* A bug makes the state in memory differ. */
	DAMAGE_COUNT,
};

struct sim_damage {
	struct sim *sim;
	struct rng rng;
	size_t first; /* Of the members with a bad disk. */
	struct buf old_databases[SIM_MEMBERS];
	bool over;
};

static const char *pick_file(struct sim_damage *d, struct sim_member *m, struct arena *a)
{
	struct disk *disk = sim_disk_new(m->fs, m->dir);
	const char **names, *log = "meta";
	size_t count = 0;

	err_free(disk->ops->list(disk, a, &names, &count));
	disk->ops->free(disk);
	for (size_t i = 0, logs = 0; i < count; i++) {
		if (strncmp(names[i], "wal-", 4) == 0 && (logs++ == 0 || rng_chance(&d->rng, 700)))
			log = names[i];
	}
	names = (const char *[]){ "state.db", "state.db", "state.db-wal", "meta", log, log, log };
	return arena_printf(a, "%s/%s", m->dir,
			    names[rng_below(&d->rng, (size_t)m->index == d->first ? 7 : 4)]);
}

/* A segment is mostly empty, and its end is the hardest case. */
static uint64_t pick_offset(struct sim_damage *d, struct sim_file *f)
{
	static const uint8_t zeros[BLOCK];
	uint8_t block[BLOCK];
	uint64_t used = 0;

	while (sim_file_read(f, used, block, BLOCK) == BLOCK && memcmp(block, zeros, BLOCK) != 0)
		used += BLOCK;
	if (used > 0 && rng_chance(&d->rng, 300))
		return used - 1 - rng_below(&d->rng, BLOCK);
	return rng_below(&d->rng, used + 1);
}

static void damage_block(struct sim_damage *d, struct sim_file *f, enum damage kind)
{
	uint64_t at = pick_offset(d, f);
	uint8_t block[BLOCK] = { 0 };

	if (kind == DAMAGE_BIT) {
		sim_file_read(f, at, block, 1);
		block[0] ^= (uint8_t)(1u << rng_below(&d->rng, 8));
		sim_file_damage(f, at, BYTES(block, 1));
		return;
	}
	if (kind == DAMAGE_MISDIRECTED)
		sim_file_read(f, pick_offset(d, f) / BLOCK * BLOCK, block, BLOCK);
	sim_file_damage(f, at / BLOCK * BLOCK, BYTES(block, BLOCK));
}

/* Also remembers the present content for the next time. */
static void age_database(struct sim_damage *d, struct sim_member *m, struct sim_file *f,
			 enum damage kind)
{
	scoped_buf old = d->old_databases[m->index];
	struct buf now = { 0 };

	now.len = sim_file_read(f, 0, buf_reserve(&now, sim_file_size(f)), sim_file_size(f));
	d->old_databases[m->index] = now;
	if (kind == DAMAGE_OLD_FILE && old.len > 0) {
		sim_file_damage(f, 0, buf_bytes(&old));
		sim_file_cut(f, old.len);
	} else if (kind == DAMAGE_OLD_BLOCK && old.len >= BLOCK) {
		uint64_t at = rng_below(&d->rng, old.len / BLOCK) * BLOCK;

		sim_file_damage(f, at, BYTES(old.data + at, BLOCK));
	}
}

/* A third master that needs a snapshot cannot decide, so an administrator has to. */
static void settle_dispute(void *data)
{
	struct sim_member *m = data;

	if (!m->differs)
		return;
	if (sim_member_serves(m) && m->store->checks.verdict == STATE_DISPUTED)
		sim_member_wipe(m, 100);
	else
		world_at(m->sim->w, sim_ms(m->sim) + DISPUTE_MS, settle_dispute, m);
}

/* Only the hash changes: until the masters have compared, a wrong value would be served. */
static void damage_state(struct sim_member *m)
{
	if (!sim_member_serves(m) || m->sim->witness != NULL || m->sim->options.bad_disks > 1)
		return;
	m->store->state->machine.kv_hash++;
	m->differs = true;
	world_at(m->sim->w, sim_ms(m->sim) + DISPUTE_MS, settle_dispute, m);
}

static void damage_member(struct sim_damage *d, struct sim_member *m, enum damage kind)
{
	scoped_arena a = { 0 };
	const char *path = pick_file(d, m, &a);
	struct sim_file *database =
		sim_file_open(m->fs, arena_printf(&a, "%s/state.db", m->dir), false);
	struct sim_file *f = sim_file_open(m->fs, path, false);

	sim_trace(m->sim, "damage %d of %s", kind, path);
	if (database != NULL)
		age_database(d, m, database, kind);
	if (kind == DAMAGE_STATE)
		damage_state(m);
	else if (kind == DAMAGE_READ)
		sim_fs_misread(m->fs, (uint32_t)rng_range(&d->rng, 1, 100));
	else if (kind == DAMAGE_REMOVED)
		sim_file_unlink(m->fs, path);
	else if (f != NULL && kind == DAMAGE_CUT)
		sim_file_cut(f, pick_offset(d, f));
	else if (f != NULL && kind <= DAMAGE_MISDIRECTED)
		damage_block(d, f, kind);
	sim_file_close(database);
	sim_file_close(f);
}

static void on_timer(void *data)
{
	struct sim_damage *d = data;
	struct sim *s = d->sim;
	struct sim_member *m =
		&s->members[(d->first + rng_below(&d->rng, s->options.bad_disks)) % SIM_MEMBERS];
	const enum damage kind = (enum damage)rng_below(&d->rng, DAMAGE_COUNT);

	if (d->over || s->counts.damages == DAMAGES_MAX)
		return;
	world_at(s->w, sim_ms(s) + rng_range(&d->rng, 200, 4000), on_timer, d);
	if (s->counts.damages == 0 && !sim_voters_are(s, (1u << SIM_MEMBERS) - 1))
		return;
	if (kind == DAMAGE_CUT || kind == DAMAGE_REMOVED || rng_chance(&d->rng, 400))
		sim_member_crash(m, SIM_CRASH_POWER, rng_range(&d->rng, 5, 600));
	/* The third member may be behind, and must not win with the vote of the damaged one. */
	if (!m->up && rng_chance(&d->rng, 400))
		sim_member_crash(&s->members[rng_below(&d->rng, SIM_MEMBERS)], SIM_CRASH_PROCESS,
				 2000);
	m->has_bad_disk = true;
	s->counts.damages++;
	damage_member(d, m, kind);
}

struct sim_damage *sim_damage_begin(struct sim *s)
{
	struct sim_damage *d = NEW(struct sim_damage);

	d->sim = s;
	rng_seed(&d->rng, rng_u64(&s->rng));
	d->first = rng_below(&d->rng, SIM_MEMBERS);
	world_at(s->w, sim_ms(s) + 1000, on_timer, d);
	return d;
}

void sim_damage_end(struct sim_damage *d)
{
	d->over = true;
	for (size_t i = 0; i < SIM_MEMBERS; i++)
		buf_deinit(&d->old_databases[i]);
}
