/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a scenario again and again, with a failure of its n-th operation on files. The store may end, but
 * the next start needs no repair and has every acknowledged write. With LONG=yes every n is tried,
 * otherwise a sample that depends on the seed.
 */
#include <errno.h>
#include <ftw.h>
#include <stdio.h>

#include "base/log.h"
#include "base/os/file.h"
#include "store/database/backup.h"
#include "store/repair/repair.h"
#include "tests/unit/store/cluster.h"
#include "tests/unit/store/io/failing_calls.h"

#define SAMPLE_STRIDE 29
#define KEYS_MAX      32
#define VALUE_BYTES   12000

static const struct fault {
	int error, count;
} faults[] = { { EIO, 1 }, { ENOSPC, 1 }, { EROFS, 3 } };

static struct cluster c;
static struct trial {
	struct fault fault;
	int n;
	size_t keys;
	bool acknowledged[KEYS_MAX];
	bool done, succeeded; /* Of the last request. */
} trial;

#define EXPECT(condition, what)                                                                    \
	do {                                                                                       \
		if (!(condition))                                                                  \
			test_fail(__FILE__, __LINE__, "call %d (%s) got %s: %s", trial.n,          \
				  failing_calls_end() ?: "none",                                   \
				  strerrorname_np(trial.fault.error), what);                       \
	} while (0)

static void begin_fault(void)
{
	failing_calls_begin(trial.n, trial.fault.count, trial.fault.error);
}

/* Takes ownership of e. Only what the disk cannot read counts as damaged. */
static bool must_repeat(struct err *e, int attempt)
{
	if (e == NULL)
		return false;
	EXPECT(attempt < trial.fault.count, e->message);
	EXPECT(e->code != ERR_CORRUPT || strncmp(failing_calls_end() ?: "", "pread", 5) == 0,
	       e->message);
	err_free(e);
	return true;
}

static void start_member(size_t member)
{
	for (int attempt = 0; must_repeat(cluster_try_start(&c, member), attempt); attempt++) {
		err_free(c.nodes[member].failed);
		c.nodes[member].failed = NULL;
	}
}

/* Restarts members as a service manager does, which ends the request of the first. */
static void run_until_done(uint64_t within_ms)
{
	const uint64_t end_ms = world_now_ms(c.world) + within_ms;

	trial.done = trial.succeeded = false;
	while (!trial.done && world_now_ms(c.world) < end_ms && world_step(c.world)) {
		for (size_t i = 0; i < c.count; i++) {
			if (!must_repeat(c.nodes[i].failed, 0))
				continue;
			c.nodes[i].failed = NULL;
			cluster_kill(&c, i);
			start_member(i);
			trial.done |= i == 0;
		}
	}
}

static void await_answer(void)
{
	run_until_done(60000);
	EXPECT(trial.done, "a request has no answer");
}

static void note_answer(const struct err *e)
{
	trial.done = true;
	trial.succeeded = e == NULL;
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	note_answer(result->err);
}

static void put_keys(size_t count)
{
	static uint8_t value[VALUE_BYTES];
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT, *ops[] = { &op };
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;

	put.key = (ProtobufCBinaryData){ 1, value };
	put.value = (ProtobufCBinaryData){ sizeof(value), value };
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.n_success = 1;
	txn.success = ops;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	for (; count > 0; count--) {
		struct store_write w = { .command = &command,
					 .loop = c.nodes[0].loop,
					 .done = on_written };

		memset(value, 'A' + (int)trial.keys, sizeof(value));
		store_write_submit(c.nodes[0].store, &w);
		await_answer();
		trial.acknowledged[trial.keys++] = trial.succeeded;
	}
}

static void check_keys(size_t member)
{
	static char value[VALUE_BYTES + 2];

	for (size_t i = 0; i < trial.keys; i++) {
		const char key[] = { (char)('A' + i), '\0' };

		EXPECT(cluster_get(&c, member, key, value, sizeof(value)) == ERR_OK,
		       "a read fails");
		EXPECT(strspn(value, key) == VALUE_BYTES ||
			       (!trial.acknowledged[i] && value[0] == '\0'),
		       "a write is lost");
	}
}

static void check_cluster_works(void)
{
	failing_calls_end();
	trial.succeeded = false;
	for (int attempt = 0; !trial.succeeded; attempt++) {
		EXPECT(attempt < 10, "writes fail");
		run_until_done(1100);
		put_keys(1);
	}
	for (size_t i = 0; i < c.count; i++)
		check_keys(i);
}

static void begin_cluster(size_t count)
{
	cluster_init(&c, count);
	c.segment_bytes = 64 * 1024;
	c.log_entries_max = 4;
	for (size_t i = 0; i < count; i++)
		start_member(i);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	return at->level > 0 ? remove(path) : 0;
}

static void fail_each_call(void (*scenario)(void))
{
	const int stride = strcmp(getenv("LONG") ?: "", "yes") == 0 ? 1 : SAMPLE_STRIDE;

	log_level_min = LOG_ERROR;
	for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
		int n = 1 + (int)((test_seed() + i) % (uint64_t)stride);

		do {
			trial = (struct trial){ faults[i], n };
			failing_calls_begin(0, 0, 0);
			scenario();
			cluster_end(&c);
			CHECK_INT(nftw(test_dir(), remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
			n += stride;
		} while (failing_calls_end() != NULL);
	}
}

/* ---- scenarios ---- */

static void on_defragmented(struct store_defragment *d, const struct err *e)
{
	note_answer(e);
}

static void defragment_store(void)
{
	struct store_defragment d = { .loop = c.nodes[0].loop, .done = on_defragmented };

	store_defragment_submit(c.nodes[0].store, &d);
	await_answer();
}

static void on_closed(void *data)
{
	c.nodes[0].store = NULL;
	note_answer(NULL);
}

static void restart_in_order(void)
{
	store_close(c.nodes[0].store, on_closed, NULL);
	await_answer();
	if (!trial.succeeded)
		return;
	world_loop_kill(c.nodes[0].loop);
	start_member(0);
}

static void run_only_member(void)
{
	begin_fault();
	begin_cluster(1);
	put_keys(7);
	defragment_store();
	put_keys(1);
	cluster_kill(&c, 0);
	start_member(0);
	put_keys(1);
	restart_in_order();
	check_cluster_works();
}

TEST(io_errors, an_only_member_forms_writes_and_restarts)
{
	fail_each_call(run_only_member);
}

static struct err *recover_member(void)
{
	const struct backup_member m = { c.nodes[0].dir, "test", "m1" };
	int64_t revision;
	struct err *e = backup_recover(&m, &revision);

	/* If only its last sync has failed, the recovery is complete, and refuses to be repeated. */
	if (e == NULL || e->code != ERR_CONFLICT)
		return e;
	err_free(e);
	return NULL;
}

static void run_recovery(void)
{
	int attempt = 0;

	begin_cluster(1);
	put_keys(1);
	defragment_store();
	put_keys(1);
	cluster_end(&c);
	begin_fault();
	while (must_repeat(recover_member(), attempt))
		attempt++;
	failing_calls_end();
	begin_cluster(1);
	check_cluster_works();
}

TEST(io_errors, a_failed_recovery_can_be_repeated)
{
	fail_each_call(run_recovery);
}

static void run_repair(void)
{
	struct disk *disk;
	int attempt = 0;

	begin_cluster(3);
	put_keys(2);
	cluster_kill(&c, 2);
	CHECK_OK(disk_posix_open(c.nodes[2].dir, &disk));
	/* The first segment must be removed, or a restarted leader sends its entries. */
	put_keys(11);
	run_until_done(3000);
	begin_fault();
	while (must_repeat(damage_set_aside(disk, "test", 77, "a test"), attempt))
		attempt++;
	disk->ops->free(disk);
	start_member(2);
	run_until_done(5000);
	check_cluster_works();
	EXPECT(c.files_sent > 0, "no snapshot was sent");
}

TEST(io_errors, a_member_is_repaired_by_a_snapshot)
{
	fail_each_call(run_repair);
}

static bool has_file(size_t member, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", c.nodes[member].dir, name);

	return access(path, F_OK) == 0;
}

static void on_snapshot(struct store_snapshot *sn, const struct err *e)
{
	note_answer(e);
}

static void run_witness(void)
{
	scoped_free char *path = mem_printf("%s/m3/for-masters", test_dir());
	struct store_snapshot sn = { .done = on_snapshot };

	begin_cluster(1);
	put_keys(1);
	sn.loop = c.nodes[0].loop;
	store_snapshot_submit(c.nodes[0].store, &sn);
	await_answer();
	cluster_end(&c);
	cluster_init(&c, 3);
	c.nodes[2].witness = true;
	CHECK_INT(rename(sn.path, path), 0);
	begin_fault();
	start_member(2);
	if (strncmp(failing_calls_end() ?: "", "pread", 5) == 0 &&
	    has_file(2, "damaged-for-masters"))
		return;
	EXPECT(has_file(2, "for-masters"), "the snapshot is gone");
	cluster_kill(&c, 2);
	CHECK_INT(truncate(path, 0), 0);
	cluster_start(&c, 2);
	CHECK(has_file(2, "damaged-for-masters"));
}

TEST(io_errors, a_witness_keeps_a_snapshot_that_it_cannot_read)
{
	fail_each_call(run_witness);
}
