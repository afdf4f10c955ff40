/* SPDX-License-Identifier: Apache-2.0 */
/* The state machine without a database: its table of members, a witness, and its hash. */
#include "store/state_machine.h"

#include "store/encryption/keyring.h"
#include "store/kv.h"
#include "tests/lib/test.h"
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

static struct bytes pack_member(uint64_t member, const char *name, bool leaving,
				Tripod__Log__Command *before)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT, *commands[] = { before ?: &c, &c };
	Tripod__Log__MemberInfo info = TRIPOD__LOG__MEMBER_INFO__INIT;
	Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;

	info.member = member;
	info.name = arena_strdup(&f.arena, name);
	info.leaving = leaving;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
	c.member_info = &info;
	entry.format = 1;
	entry.n_command = before != NULL ? 2 : 1;
	entry.command = commands;
	return binary_bytes(binary_pack(&f.arena, &entry.base));
}

TEST(state_machine, members_are_kept_up_to_the_limit_and_forgotten_one_by_one)
{
	struct machine m;

	machine_init(&m, 1, 1);
	for (uint64_t id = REQUEST_MEMBERS_MAX + 2; id > 0; id--)
		CHECK_OK(machine_apply(&m, 1, pack_member(id, "a", false, NULL)));
	machine_member_forget(&m, 1);
	machine_member_forget(&m, 9);
	for (uint64_t id = 1; id <= REQUEST_MEMBERS_MAX + 2; id++) {
		const struct member_info *found = machine_member(&m, id);

		CHECK_INT(found != NULL ? found->info->member : 0, id <= 2 || id == 9 ? 0 : id);
	}
	CHECK(m.effects.member_count == 1 && m.effects.members_gone[0] == 9);
	machine_deinit(&m);
}

TEST(state_machine, a_member_that_leaves_keeps_its_description_and_cannot_stay)
{
	static const char *const names[][2] = { { "a", "a" }, { "", "a" }, { "b", "b" } };
	struct machine m;

	machine_init(&m, 1, 1);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const uint64_t hash = machine_hash(&m);

		CHECK_OK(machine_apply(&m, 1, pack_member(7, names[i][0], i == 1, NULL)));
		CHECK_STR(machine_member(&m, 7)->info->name, names[i][1]);
		CHECK_INT(machine_member(&m, 7)->info->leaving, i > 0);
		CHECK(machine_hash(&m) != hash);
	}
	machine_deinit(&m);
}

TEST(state_machine, a_witness_applies_members_and_request_ids_but_no_keys)
{
	Tripod__Log__Txn *txn = txn_then(&f, txn_new(&f), op_put(&f, "a", "v"));
	Tripod__Log__RequestId id = TRIPOD__LOG__REQUEST_ID__INIT;
	Tripod__Log__TxnBatch batch = TRIPOD__LOG__TXN_BATCH__INIT;
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;

	id.member = id.session = id.sequence = 1;
	batch.n_txn = 1;
	batch.txn = &txn;
	c.id = &id;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_BATCH;
	c.batch = &batch;
	for (int witness = 0; witness < 2; witness++) {
		const struct store_result *r;
		struct machine m;

		machine_init(&m, 1, 1);
		m.without_keys = witness;
		CHECK_OK(machine_apply(&m, 1, pack_member(7, "a", false, &c)));
		CHECK_STR(machine_member(&m, 7)->info->name, "a");
		CHECK_INT(request_ids_add(&m.requests, &id), REQUEST_DUPLICATE);
		CHECK_INT(m.revision, witness ? 1 : 2);
		r = &container_of(m.effects.results.next, struct result, link)->result;
		CHECK(witness || (r->succeeded && r->op_count == 1 &&
				  r->ops[0].type == STORE_OP_TXN && r->ops[0].revision == 2));
		/* A field is cut short: of the entry, and of its command. */
		CHECK_ERR(machine_apply(&m, 1, BYTES_STR("\x08\1\x12\2\x1a")), ERR_CORRUPT);
		CHECK_ERR(machine_apply(&m, 1, BYTES_STR("\x08\1\x12\1\x1a")), ERR_CORRUPT);
		machine_deinit(&m);
	}
}

static uint64_t hash_state(struct store_kv *kv, const int64_t numbers[4])
{
	struct machine m;
	uint64_t hash;

	machine_init(&m, 1, 1);
	machine_load_kv(&m, store_kv_ref(kv));
	m.revision = numbers[0];
	m.compact_revision = numbers[1];
	machine_load_alarm(&m, (uint64_t)numbers[2], 1);
	CHECK_OK(machine_load_lease(&m, 5, numbers[3]));
	hash = machine_hash(&m);
	machine_deinit(&m);
	return hash;
}

TEST(state_machine, the_hash_depends_on_each_byte_and_number)
{
	struct store_kv *kv = kv_new(BYTES_STR("8 bytes."),
				     BYTES_STR("two blocks of sixteen, a word, and its tail"));
	int64_t n[] = { 9, 9, 9, 9 };
	int64_t *numbers[] = {
		&n[0],        &n[1],     &n[2], &n[3], &kv->create_revision, &kv->mod_revision,
		&kv->version, &kv->lease
	};

	for (size_t i = 0; i < ARRAY_SIZE(numbers) + kv->key_len + kv->value_len; i++) {
		const uint64_t before = hash_state(kv, n);

		CHECK(hash_state(kv, n) == before);
		if (i < ARRAY_SIZE(numbers))
			++*numbers[i];
		else
			kv->data[i - ARRAY_SIZE(numbers)]++;
		CHECK(hash_state(kv, n) != before);
	}
	store_kv_unref(kv);
}
