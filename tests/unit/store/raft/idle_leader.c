/* SPDX-License-Identifier: Apache-2.0 */
/* When a leader begins an idle period, and with which keys. tests/sim has the idle periods of several members under faults. */
#include "base/os/file.h"
#include "store/encryption/vault.h"
#include "store/store_private.h"
#include "tests/lib/test.h"
#include "tests/unit/store/cluster.h"

static struct cluster c;
static struct arena a;

static bool is_renewal(struct bytes key, struct bytes before, struct bytes after)
{
	return true;
}

static struct store *start_member(void)
{
	cluster_start(&c, 0);
	store_renewals_set(c.nodes[0].store,
			   (struct store_renewals){ true, 1000, 100, 100, is_renewal });
	return c.nodes[cluster_leader(&c, 5000)].store;
}

/* Each 300 ms. */
static void renew_key(struct store *s, const char *key, int times)
{
	Tripod__Log__Compare compare = TRIPOD__LOG__COMPARE__INIT, *compares = &compare;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT, *ops = &op;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;

	compare.key = put.key = put.value = binary_copy(&a, BYTES_STR(key));
	compare.target = TRIPOD__LOG__COMPARE__TARGET__MOD;
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.n_compare = txn.n_success = 1;
	txn.compare = &compares;
	txn.success = &ops;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	while (times-- > 0) {
		const struct store_kv *kv =
			tree_get(state_machine(s->state)->tree.node, BYTES_STR(key));

		compare.number = kv != NULL ? kv->mod_revision : 0;
		CHECK_INT(cluster_command(&c, 0, &command, 5000), ERR_OK);
		cluster_run(&c, 300);
	}
}

static void encrypt_prefix(const char *prefix)
{
	Tripod__Encryption__Rule rule = TRIPOD__ENCRYPTION__RULE__INIT, *rules = &rule;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;

	rule.prefix = binary_copy(&a, BYTES_STR(prefix));
	rule.encrypt = true;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_KEY_CHANGE;
	CHECK_OK(vault_make(c.vault, NULL, &(struct vault_order){ &rules, 1 }, &a,
			    &command.key_change));
	CHECK_INT(cluster_command(&c, 0, &command, 5000), ERR_OK);
}

/* End is compressed, so a search of the log's files would not find them. */
static const char *list_values_of_ends(struct store *s, uint64_t first)
{
	const char *values = "";

	for (uint64_t index = first; index <= wal_last(s->wal); index++) {
		struct log_entry entry = { 0 };
		Tripod__Idle__End *end = NULL;
		Tripod__Idle__Begin *begin;

		CHECK_OK(wal_get(s->wal, index, &entry));
		if (idle_is_entry(blob_bytes(entry.data)))
			CHECK_OK(idle_unpack(&a, blob_bytes(entry.data), &begin, &end));
		for (size_t i = 0; end != NULL && i < end->n_row; i++)
			values = arena_printf(&a, "%s%s ", values,
					      arena_text(&a, binary_bytes(end->row[i]->value)));
		blob_unref(entry.data);
	}
	return values;
}

TEST(idle_leader, a_key_that_is_encrypted_after_its_renewals_stays_out_of_the_plain_log)
{
	scoped_vault vault = { .pki = test_dir() };
	struct store *s;
	uint64_t last;

	CHECK_OK(file_write(arena_printf(&a, "%s/peer-ca.key", vault.pki), BYTES_STR("key"), 0600));
	cluster_init(&c, 1);
	c.vault = &vault;
	s = start_member();
	renew_key(s, "secret", 10);
	CHECK(idle_of(s)->steps > 0);
	encrypt_prefix("s");
	renew_key(s, "public", 40);
	CHECK(idle_of(s)->steps > 0);
	last = wal_last(s->wal);
	/* After a crash, End has the value of each key of Begin. */
	cluster_kill(&c, 0);
	CHECK_STR(list_values_of_ends(start_member(), last + 1), "public ");
	cluster_end(&c);
}

/* Creating a key is an ordinary write. */
static bool is_idle_after_write(struct store *s, int renewals)
{
	static int number;

	renew_key(s, arena_printf(&a, "new-%d", number++), 1);
	renew_key(s, "lease", renewals);
	return idle_of(s)->begin != NULL;
}

TEST(idle_leader, the_wait_is_brief_only_while_that_saves_writes)
{
	struct store *s;

	cluster_init(&c, 1);
	s = start_member();
	renew_key(s, "lease", 10);
	CHECK(!is_idle_after_write(s, 2));
	renew_key(s, "lease", 110);
	for (int i = 0; i < 5; i++)
		CHECK(is_idle_after_write(s, 2) && is_idle_after_write(s, 6));
	for (int i = 0; i < 10; i++)
		is_idle_after_write(s, 1);
	CHECK(!is_idle_after_write(s, 2));
	cluster_end(&c);
}

TEST(idle_leader, a_state_within_an_idle_period_has_no_hash_to_compare)
{
	struct store *s;
	uint64_t begin;

	cluster_init(&c, 1);
	s = start_member();
	memset(s->checks.hashes, 1, sizeof(s->checks.hashes)); /* As after many entries. */
	CHECK(is_idle_after_write(s, 10));
	begin = s->applied;
	CHECK(s->checks.last_hashed < begin);
	CHECK_INT(cluster_put(&c, 0, "a", "1"), ERR_OK);
	CHECK(s->checks.last_hashed == s->applied && s->checks.hashes[begin] == 0);
	cluster_end(&c);
}
