/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state on the simulated disk: power loss at any moment, a full disk, a broken disk.
 *
 * After a power loss the rows are those of some applied index, at least the durable one; applying
 * the rest of the log restores the state.
 */
#include <stdio.h>
#include <urcu/urcu-memb.h>

#include "base/rand.h"
#include "store/database/database_sql.h"
#include "store/state_impl.h"
#include "tests/sim/fs.h"
#include "tests/unit/store/state/state_fixture.h"

#define ENTRIES_MAX 3000

static struct world *world;
static struct loop *loop;
static struct state *state;
static struct sim_fs *fs;
static struct rng rng;
static struct blob *log_entries[ENTRIES_MAX + 1]; /* By index, from 1. */
static uint64_t hashes[ENTRIES_MAX + 1];
static uint64_t log_end;
static int fatals;
static enum err_code fatal_code;

static void on_result(void *data, uint64_t sequence, const struct store_result *result)
{
}

static void on_fatal(void *data, struct err *e)
{
	fatals++;
	fatal_code = e->code;
	err_free(e);
}

static struct err *try_open(void)
{
	struct state_config config = {
		.dir = "/m",
		.loop = loop,
		.sqlite_vfs = "power",
		.on_result = on_result,
		.on_fatal = on_fatal,
	};

	return state_open(&config, &state);
}

static void begin(uint64_t seed)
{
	urcu_memb_register_thread();
	rng_seed(&rng, seed);
	fs = sim_fs_new(seed, INT64_C(1) << 30);
	sim_vfs_register(fs, "power");
	world = world_new(seed);
	loop = world_loop_new(world, "store");
	log_end = 0;
	CHECK_OK(try_open());
	hashes[0] = state_hash(state);
}

static void end(void)
{
	world_loop_kill(loop);
	state_kill(state);
	world_free(world);
	sim_vfs_unregister("power");
	sim_fs_free(fs);
	for (uint64_t i = 1; i <= log_end; i++)
		blob_unref(log_entries[i]);
	urcu_memb_unregister_thread();
}

static void run(uint64_t ms)
{
	world_run_until(world, world_now_ms(world) + ms);
}

/* A put, a deletion, a lease, or a floor. */
static struct blob *random_entry(void)
{
	Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__RequestId id = TRIPOD__LOG__REQUEST_ID__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;
	Tripod__Log__DeleteRange del = TRIPOD__LOG__DELETE_RANGE__INIT;
	Tripod__Log__LeaseGrant grant = TRIPOD__LOG__LEASE_GRANT__INIT;
	Tripod__Log__Compact compact = TRIPOD__LOG__COMPACT__INIT;
	Tripod__Log__Command *commands = &c;
	Tripod__Log__Op *ops = &op;
	uint64_t kind = rng_below(&rng, 20);
	static uint8_t value[2000];
	static uint8_t packed[4000];
	char key[16];

	put.key.len = (size_t)snprintf(key, sizeof(key), "k%d", (int)rng_below(&rng, 30));
	put.key.data = (uint8_t *)key;
	put.value.data = value;
	put.value.len = (size_t)rng_below(&rng, sizeof(value));
	memset(value, (int)rng_below(&rng, 256), put.value.len);
	del.key = put.key;
	txn.n_success = 1;
	txn.success = &ops;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	c.txn = &txn;
	op.op_case = kind < 3 ? TRIPOD__LOG__OP__OP_DELETE_RANGE : TRIPOD__LOG__OP__OP_PUT;
	if (kind < 3)
		op.delete_range = &del;
	else
		op.put = &put;
	if (kind == 18) {
		grant.id = (int64_t)rng_range(&rng, 1, 50);
		grant.ttl = 30;
		c.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
		c.lease_grant = &grant;
	} else if (kind == 19) {
		compact.revision = (int64_t)rng_range(&rng, 1, (uint64_t)state_revision(state));
		compact.automatic = true;
		c.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
		c.compact = &compact;
	}
	id.member = rng_below(&rng, 3);
	id.session = 1;
	id.sequence = log_end + 1;
	c.id = &id;
	entry.format = 1;
	entry.n_command = 1;
	entry.command = &commands;
	return blob_new(packed, tripod__log__entry__pack(&entry, packed));
}

static void apply(uint64_t index)
{
	CHECK_OK(state_apply(state, index, 1, blob_bytes(log_entries[index])));
	state_publish(state);
	if (hashes[index] == 0)
		hashes[index] = state_hash(state);
	CHECK(state_hash(state) == hashes[index]);
}

static void apply_next(void)
{
	log_end++;
	log_entries[log_end] = random_entry();
	hashes[log_end] = 0;
	apply(log_end);
}

static void crash(enum sim_crash how)
{
	uint64_t durable = state_durable_index(state);
	uint64_t applied;

	sim_fs_crash(fs, how);
	world_loop_kill(loop);
	state_kill(state);
	sim_fs_restart(fs);
	loop = world_loop_new(world, "store");
	CHECK_OK(try_open());
	applied = state_meta(state)->applied_index;
	CHECK(applied >= durable);
	CHECK(applied <= log_end);
	CHECK(state_hash(state) == hashes[applied]);
	for (uint64_t i = applied + 1; i <= log_end; i++)
		apply(i);
}

static void random_run(uint64_t seed)
{
	uint64_t lost = 0;

	begin(seed);
	world_set_delays(world, 20, 200);
	while (log_end < 400) {
		uint64_t kind = rng_below(&rng, 100);

		if (kind < 70) {
			apply_next();
		} else if (kind < 95) {
			run(rng_below(&rng, 60));
		} else if (kind < 98) {
			state_make_durable(state);
		} else {
			crash(kind < 99 ? SIM_CRASH_PROCESS : SIM_CRASH_POWER);
			lost++;
		}
	}
	CHECK(lost > 0);
	state_make_durable(state);
	run(2000);
	CHECK_INT(state_durable_index(state), log_end);
	crash(SIM_CRASH_POWER);
	CHECK_INT(fatals, 0);
	end();
}

TEST(store_state_power, what_is_durable_survives_and_the_rest_is_a_prefix)
{
	for (uint64_t i = 0; i < 30; i++)
		random_run(test_seed() + i);
}

TEST(store_state_power, a_full_disk_is_retried)
{
	begin(test_seed());
	for (int i = 0; i < 20; i++)
		apply_next();
	run(1000);
	sim_fs_fill(fs, 0);
	for (int i = 0; i < 500; i++)
		apply_next();
	run(5000);
	CHECK_INT(fatals, 0);
	CHECK(state_database_backlog(state) > 100 * 1000);
	sim_fs_fill(fs, INT64_MAX);
	run(2000);
	CHECK_INT(state_database_backlog(state), 0);
	state_make_durable(state);
	run(1000);
	CHECK_INT(state_durable_index(state), log_end);
	crash(SIM_CRASH_POWER);
	CHECK_INT(state_meta(state)->applied_index, log_end);
	end();
}

static int64_t slept_us;

static int count_sleep(sqlite3_vfs *vfs, int us)
{
	slept_us += us;
	return us;
}

TEST(store_state_power, the_writer_does_not_wait_for_a_reader_on_a_full_disk)
{
	struct sql reader;

	begin(test_seed());
	for (int i = 0; i < 20; i++)
		apply_next();
	run(1000);
	CHECK_OK(sql_open(state->database->path, "power", SQLITE_OPEN_READONLY, &reader));
	CHECK_OK(sql_exec(&reader, "BEGIN; SELECT count(*) FROM sqlite_schema"));
	sqlite3_vfs_find("power")->xSleep = count_sleep;
	sim_fs_fill(fs, 0);
	for (int i = 0; i < 500; i++)
		apply_next();
	run(5000);
	CHECK(state_database_backlog(state) > 0);
	CHECK_INT(slept_us, 0);
	sql_close(&reader, false);
	sim_fs_fill(fs, INT64_MAX);
	run(2000);
	CHECK_INT(state_database_backlog(state), 0);
	CHECK_INT(fatals, 0);
	end();
}

static void on_stopped(void *data)
{
	*(bool *)data = true;
}

static void on_read(struct store_read *r, const struct store_range_result *result)
{
	CHECK_INT(result->err->code, ERR_CLOSED);
	r->done = NULL;
}

/* The log has the rows that did not fit. A read that waits for rows must not wait for the disk
 * either. */
TEST(store_state_power, a_full_disk_does_not_delay_an_orderly_shutdown)
{
	struct store_read read = { .range = TRIPOD__LOG__RANGE__INIT, .done = on_read };
	bool stopped = false;
	uint64_t applied;

	begin(test_seed());
	for (int i = 0; i < 20; i++)
		apply_next();
	run(1000);
	sim_fs_fill(fs, 0);
	for (int i = 0; i < 500; i++)
		apply_next();
	while (state_revision(state) <= state->machine.compact_revision + 1)
		apply_next();
	run(1000);
	read.loop = loop;
	read.range.key = (ProtobufCBinaryData){ .data = (uint8_t *)"k1", .len = 2 };
	read.range.revision = state_revision(state) - 1;
	state_read_old(state, &read);
	run(1000);
	CHECK(read.done != NULL);
	state_stop(state, on_stopped, &stopped);
	run(2000);
	CHECK(read.done == NULL);
	CHECK(stopped);
	state_close(state);
	CHECK_INT(fatals, 0);
	sim_fs_fill(fs, INT64_MAX);
	CHECK_OK(try_open());
	applied = state_meta(state)->applied_index;
	CHECK(applied >= 20 && applied <= log_end);
	CHECK(state_hash(state) == hashes[applied]);
	for (uint64_t i = applied + 1; i <= log_end; i++)
		apply(i);
	end();
}

TEST(store_state_power, a_broken_disk_is_fatal)
{
	begin(test_seed());
	apply_next();
	run(1000);
	sim_fs_break(fs, 1);
	apply_next();
	run(1000);
	CHECK_INT(fatals, 1);
	CHECK_INT(fatal_code, ERR_IO);
	apply_next();
	run(5000);
	CHECK_INT(fatals, 1); /* Reported once; nothing more is written. */
	end();
}

static void snapshot_done(struct state_snapshot *sn, struct err *e)
{
	CHECK(e == NULL);
	blob_unref(sn->conf);
	sn->done = NULL;
}

/* Power loss at any point of an installation leaves the old state or the new one. */
TEST(store_state_power, an_installation_is_atomic)
{
	int olds = 0;
	int news = 0;

	for (uint64_t seed = 1; seed <= 60; seed++) {
		static struct state_snapshot sn;
		uint64_t old;
		int result;

		begin(seed);
		for (int i = 0; i < 60; i++)
			apply_next();
		sn = (struct state_snapshot){ .path = "/m/copy", .done = snapshot_done };
		state_snapshot_make(state, &sn);
		while (sn.done != NULL)
			CHECK(world_step(world));
		for (int i = 0; i < 20; i++)
			apply_next();
		old = log_end;
		state_make_durable(state);
		run(1000);
		/* The process ends at a write or sync of the installation, or not at all. */
		sim_fs_break(fs, 1 + (uint32_t)rng_below(&rng, 60));
		result = fixture_install(world, state, "/m/copy", &fatals);
		CHECK(result == ERR_OK || result == FIXTURE_FATAL);
		sim_fs_crash(fs, SIM_CRASH_POWER);
		world_loop_kill(loop);
		state_kill(state);
		sim_fs_restart(fs);
		sim_fs_break(fs, 0);
		loop = world_loop_new(world, "store");
		CHECK_OK(try_open());
		CHECK(state_hash(state) == hashes[sn.index] || state_hash(state) == hashes[old]);
		fatals = 0;
		if (result == ERR_OK)
			CHECK_INT(state_meta(state)->applied_index, sn.index);
		olds += state_meta(state)->applied_index == old;
		news += state_meta(state)->applied_index == sn.index;
		end();
	}
	CHECK(olds > 5);
	CHECK(news > 5);
}
