/* SPDX-License-Identifier: Apache-2.0 */
/* Encryption at rest in the state machine and its database. */
#include "base/os/file.h"
#include "store/encryption/command.h"
#include "store/encryption/root_key.h"
#include "store/encryption/vault.h"
#include "tests/unit/store/state/state_fixture.h"

#define SECRET "classified"

static struct fixture f;
static struct vault vault;
static struct arena arena;

static void write_root(const char *pem)
{
	CHECK_OK(file_write(arena_printf(&arena, "%s/peer-ca.key", vault.pki), BYTES_STR(pem),
			    0600));
}

static bool keeps_all(struct bytes key)
{
	return true;
}

static void open_store(void)
{
	vault.pki = test_dir();
	write_root("one\ntwo\n");
	f.vault = &vault;
	f.timeline = (struct store_timeline_config){ 3600000, 30000, keeps_all };
	fixture_open(&f, test_seed(), NULL);
}

static const struct keyring *get_ring(void)
{
	return state_key_state(f.state)->ring;
}

/* Covers the keys that begin with "s". */
static void change_keys(const struct keyring *before)
{
	Tripod__Encryption__Rule rule = TRIPOD__ENCRYPTION__RULE__INIT, *rules = &rule;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	rule.prefix = data_of(&f, "s");
	rule.encrypt = true;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE;
	CHECK_OK(vault_make(&vault, before, &(struct vault_order){ &rules, 1 }, &arena,
			    &command.key_change));
	fixture_command(&f, &command, true);
}

static bool is_on_disk(const char *text)
{
	scoped_buf files = { 0 };

	CHECK_OK(file_read(arena_printf(&arena, "%s/state.db", f.dir), INT32_MAX, &files));
	CHECK_OK(file_read(arena_printf(&arena, "%s/state.db-wal", f.dir), INT32_MAX, &files));
	return memmem(files.data, files.len, text, strlen(text)) != NULL;
}

static struct err *count_change(void *data, const struct timeline_change *c, bool *ret_stop)
{
	++*(int *)data;
	return NULL;
}

static struct err *walk_timeline(struct store_timeline_read *r, struct timeline *t)
{
	const struct timeline_span *span = timeline_span(t);
	int count = 0;

	TRY(timeline_walk(t, &(struct timeline_walk){ { BYTES_STR("a"), BYTES_STR("z") },
						      .visit = count_change,
						      .data = &count }));
	CHECK(count > 5);
	CHECK_INT(count, span->last_revision - span->first_revision);
	return NULL;
}

static void on_walked(struct store_timeline_read *r, struct err *e)
{
	CHECK_OK(e);
	r->work = NULL;
}

static void check_timeline(void)
{
	struct store_timeline_read read = { f.loop, walk_timeline, on_walked };

	state_timeline_submit(f.state, &read);
	while (read.work != NULL)
		CHECK(world_step(f.world));
}

static void put_secrets(void)
{
	for (int i = 0; i < 20; i++) {
		do_put(&f, i % 2 == 0 ? "s0" : "s1",
		       arena_printf(&arena, SECRET "%*s", (20 - i) * 400, SECRET));
		fixture_run(&f, 100);
	}
	do_put(&f, "s2", SECRET);
	do_delete(&f, "s2", "");
	fixture_run(&f, 500);
}

/* Returns whether the rewriting was complete before the crash. */
static bool migrate_with_crash(int steps)
{
	uint64_t hash;
	bool done;

	put_secrets();
	CHECK(is_on_disk(SECRET));
	change_keys(NULL);
	do_put(&f, "s3", SECRET);
	hash = state_hash(f.state);
	while (!(done = state_rewrite(f.state, INT64_MAX)) && steps-- > 0)
		CHECK(world_step(f.world));
	fixture_crash(&f);
	while (!state_rewrite(f.state, INT64_MAX))
		CHECK(world_step(f.world));
	CHECK(!is_on_disk(SECRET));
	fixture_reopen(&f);
	CHECK(state_hash(f.state) == hash);
	check_timeline();
	return done;
}

TEST(encryption, a_migration_survives_a_crash_at_each_step)
{
	bool done = false;

	open_store();
	for (int steps = 0; !done; steps++) {
		const struct store_timeline_config timeline = f.timeline;
		const char *dir = arena_printf(&arena, "%s/%d", vault.pki, steps);

		CHECK(steps < 100);
		fixture_close(&f);
		memset(&f, 0, sizeof(f));
		f.vault = &vault;
		f.timeline = timeline;
		CHECK_OK(dir_make(dir, 0700));
		fixture_open(&f, test_seed(), dir);
		done = migrate_with_crash(steps);
	}
	fixture_close(&f);
}

TEST(encryption, the_timeline_expires_across_generations)
{
	open_store();
	for (int i = 0; i < 3; i++) {
		change_keys(get_ring());
		do_put(&f, "p", "public");
		put_secrets();
		check_timeline();
	}
	CHECK(!is_on_disk(SECRET) && is_on_disk("public"));
	fixture_close(&f);
}

enum { QUIET_WRITES = 60 };

static struct err *walk_quiet_owner(struct store_timeline_read *r, struct timeline *t)
{
	const struct timeline_keys keys = { BYTES_STR("squiet"), BYTES_STR("squiet0") };
	int count = 0;

	CHECK(timeline_span(t)->first_revision > QUIET_WRITES); /* The other owner was cut. */
	TRY(timeline_focus(t, &keys.low, 1));
	TRY(timeline_walk(t,
			  &(struct timeline_walk){ keys, .visit = count_change, .data = &count }));
	CHECK_INT(count, QUIET_WRITES);
	return NULL;
}

TEST(encryption, chunks_with_holes_stay_encrypted_across_generations_and_crashes)
{
	struct store_timeline_read read;

	open_store();
	for (int i = 0; i < QUIET_WRITES; i++) {
		const uint64_t dice = hash64_u64(test_seed(), (uint64_t)i);

		do_put(&f, "squiet/k", SECRET);
		for (int k = 0; k < 2; k++) {
			do_put(&f, "busy/k", arena_printf(&arena, "%3500d", i));
			fixture_run(&f, dice % 3 * 500);
		}
		if (i % 15 == 10) {
			change_keys(get_ring());
			for (uint64_t steps = dice % 8;
			     steps > 0 && !state_rewrite(f.state, INT64_MAX); steps--)
				CHECK(world_step(f.world));
			fixture_crash(&f);
			while (!state_rewrite(f.state, INT64_MAX))
				CHECK(world_step(f.world));
		}
		CHECK(i < 10 || !is_on_disk(SECRET));
	}
	fixture_reopen(&f);
	read = (struct store_timeline_read){ f.loop, walk_quiet_owner, on_walked };
	state_timeline_submit(f.state, &read);
	while (read.work != NULL)
		CHECK(world_step(f.world));
	fixture_close(&f);
}

TEST(encryption, the_second_proposal_of_a_generation_has_no_effect)
{
	const struct keyring *first;

	open_store();
	change_keys(NULL);
	first = get_ring();
	change_keys(NULL);
	CHECK(get_ring() == first && vault_newest(&vault) == first);
	fixture_close(&f);
}

TEST(encryption, a_value_opens_only_unchanged_and_under_its_key)
{
	scoped_buf sealed = { 0 }, twice = { 0 }, room = { 0 };
	const struct bytes key = BYTES_STR("s"), other = BYTES_STR("p");
	struct bytes stored, plain;

	open_store();
	change_keys(NULL);
	stored = keyring_store(get_ring(), key, BYTES_STR(SECRET), &sealed);
	CHECK_ERR(keyring_open(get_ring(), other, stored, &room, &plain), ERR_CORRUPT);
	for (size_t i = KEYRING_MARK_BYTES; i < sealed.len; i++) {
		sealed.data[i] ^= 2;
		CHECK_ERR(keyring_open(get_ring(), key, stored, &room, &plain), ERR_CORRUPT);
		sealed.data[i] ^= 2;
	}
	/* A client may store such bytes under a key that is not covered. */
	CHECK_OK(keyring_open(get_ring(), other, keyring_store(get_ring(), other, stored, &twice),
			      &room, &plain));
	CHECK(bytes_eq(plain, stored));
	fixture_close(&f);
}

static enum command_secrecy classify_txn(Tripod__Log__Txn *txn)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__TxnBatch batch = TRIPOD__LOG__TXN_BATCH__INIT;
	enum command_secrecy alone;

	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = txn;
	alone = command_classify(get_ring(), binary_bytes(binary_pack(&arena, &command.base)));
	batch.txn = &txn;
	batch.n_txn = 1;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_BATCH;
	command.batch = &batch;
	CHECK_INT(command_classify(get_ring(), binary_bytes(binary_pack(&arena, &command.base))),
		  alone);
	return alone;
}

TEST(encryption, a_command_is_secret_wherever_it_has_the_value)
{
	Tripod__Log__Txn *txn;

	open_store();
	change_keys(NULL);
	txn = txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "p", "v")), op_delete(&f, "s", ""));
	CHECK_INT(classify_txn(txn), COMMAND_PLAIN);
	CHECK_INT(classify_txn(txn_else(&f, txn, op_put(&f, "s", "v"))), COMMAND_SECRET);
	CHECK_INT(classify_txn(txn_then(&f, txn_new(&f), op_txn(&f, txn))), COMMAND_SECRET);
	txn = txn_new(&f);
	txn_if(&f, txn, "s", TRIPOD__LOG__COMPARE__TARGET__VALUE, 0, 0)->value = data_of(&f, "v");
	CHECK_INT(classify_txn(txn), COMMAND_SECRET);
	fixture_close(&f);
}

static struct err *open_anew(struct bytes record)
{
	scoped_vault other = { .pki = vault.pki };
	const struct keyring *ring;

	return vault_open(&other, record, &ring);
}

TEST(encryption, a_record_needs_its_root_key_unless_exported)
{
	struct bytes record, exported;

	open_store();
	change_keys(NULL);
	record = get_ring()->packed;
	CHECK_OK(vault_export(vault.pki, record, &arena, &exported));
	write_root("another");
	CHECK_ERR(open_anew(record), ERR_UNAUTHORIZED);
	CHECK_OK(open_anew(exported));
	write_root("\xef\xbb\xbfone\r\ntwo\r\n");
	CHECK_OK(open_anew(record));
	CHECK_OK(root_key_retire(vault.pki, "another"));
	write_root("another");
	CHECK_OK(root_key_retire(vault.pki, "a third"));
	CHECK_OK(open_anew(record));
	CHECK_ERR(open_anew(BYTES(record.data, record.len - 1)), ERR_INVALID);
	fixture_close(&f);
}
