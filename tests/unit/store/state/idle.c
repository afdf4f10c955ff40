/* SPDX-License-Identifier: Apache-2.0 */
/* Begin, steps and End in the state machine, by the rules of docs/internals/store/idle.md. */
#include "base/limits.h"
#include "store/encryption/keyring.h"
#include "store/state_machine.h"
#include "tests/lib/test.h"
#include "tests/unit/store/state/state_fixture.h"

#define TERM      4
#define RESERVED  100
#define RESTARTED (FIXTURE_SESSION + 1)

static struct fixture f;

static bool is_renewal(struct bytes key, struct bytes before, struct bytes after)
{
	return bytes_cmp(before, after) < 0;
}

static bool extend_value(struct bytes key, struct bytes known, int64_t wall_ms, struct buf *out)
{
	buf_printf(out, "%d", (int)wall_ms);
	return bytes_eq_str(key, "a");
}

static const struct store_renewals renewals = { .is_renewal = is_renewal, .extend = extend_value };

static struct bytes pack_command(Tripod__Log__Command *c)
{
	Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;

	entry.format = 1;
	entry.n_command = 1;
	entry.command = &c;
	return binary_bytes(binary_pack(&f.arena, &entry.base));
}

static struct bytes pack_txn(Tripod__Log__Txn *txn)
{
	Tripod__Log__RequestId id = TRIPOD__LOG__REQUEST_ID__INIT;
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;

	id.member = FIXTURE_MEMBER;
	id.session = FIXTURE_SESSION;
	id.sequence = (uint64_t)txn->compare[0]->number + txn->compare[0]->key.data[0];
	c.id = &id;
	c.leader_term = TERM;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	c.txn = txn;
	return pack_command(&c);
}

static struct bytes pack_batch(Tripod__Log__Txn *txn, size_t count)
{
	Tripod__Log__TxnBatch batch = TRIPOD__LOG__TXN_BATCH__INIT;
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;

	batch.txn = arena_alloc(&f.arena, count * sizeof(Tripod__Log__Txn *));
	while (batch.n_txn < count)
		batch.txn[batch.n_txn++] = txn;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_BATCH;
	c.batch = &batch;
	return pack_command(&c);
}

static struct bytes pack_compaction(int64_t revision, bool automatic)
{
	Tripod__Log__Compact compact = TRIPOD__LOG__COMPACT__INIT;
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;

	compact.revision = revision;
	compact.automatic = automatic;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	c.compact = &compact;
	return pack_command(&c);
}

static Tripod__Log__Txn *make_swap(const char *key, int64_t revision, const char *value)
{
	Tripod__Log__Txn *txn = txn_then(&f, txn_new(&f), op_put(&f, key, value));

	txn_if(&f, txn, key, TRIPOD__LOG__COMPARE__TARGET__MOD, 0, revision);
	return txn;
}

static struct bytes take_blob(struct blob *b)
{
	struct bytes copy = BYTES(arena_dup(&f.arena, b->data, b->len), b->len);

	blob_unref(b);
	return copy;
}

/* Each letter is a key. */
static struct bytes pack_begin(const char *letters)
{
	Tripod__Idle__Holder holder = TRIPOD__IDLE__HOLDER__INIT, *holders = &holder;
	Tripod__Idle__Begin begin = TRIPOD__IDLE__BEGIN__INIT;
	ProtobufCBinaryData keys[2];

	holder.member = FIXTURE_MEMBER;
	holder.session = FIXTURE_SESSION;
	begin.n_holder = 1;
	begin.holder = &holders;
	begin.revisions = RESERVED;
	for (begin.key = keys; *letters != '\0'; letters++)
		keys[begin.n_key++] = (ProtobufCBinaryData){ 1, (uint8_t *)letters };
	return take_blob(idle_pack_begin(&begin));
}

/* The keys a and b get the revisions 2 and 3. */
static void start_machine(struct machine *m, uint64_t session)
{
	machine_init(m, FIXTURE_MEMBER, session);
	CHECK_OK(machine_apply(m, TERM, pack_txn(make_swap("a", 0, "1"))));
	CHECK_OK(machine_apply(m, TERM, pack_txn(make_swap("b", 0, "1"))));
}

static bool hold_step(struct machine *m, uint64_t number, int64_t revision, struct bytes entry)
{
	Tripod__Idle__Step step = TRIPOD__IDLE__STEP__INIT;

	step.number = number;
	step.revision = revision;
	step.entry = binary_copy(&f.arena, entry);
	return machine_idle_hold(m, take_blob(idle_pack(&step.base)));
}

/* Each of six steps is first held and then applied, which makes twelve moves. -1: no holder. */
#define MOVES 12

static void start_idle(struct machine *m, int moves)
{
	const struct bytes steps[] = {
		pack_txn(make_swap("b", 3, "2")), pack_txn(make_swap("a", 2, "2")),
		pack_txn(make_swap("a", 5, "3")), pack_txn(make_swap("a", 6, "4")),
		pack_compaction(7, true),         pack_txn(make_swap("a", 7, "5")),
	};

	start_machine(m, moves < 0 ? RESTARTED : FIXTURE_SESSION);
	CHECK_OK(machine_idle_apply(m, 9, TERM, pack_begin("ab")));
	CHECK_INT(m->idle.holder, moves >= 0);
	for (int i = 0; i < moves; i++) {
		if (i % 2 == 0)
			CHECK(hold_step(m, (uint64_t)i / 2 + 1, m->revision, steps[i / 2]));
		else
			CHECK_OK(machine_idle_apply_held(m));
	}
}

static struct bytes pack_end(int moves)
{
	struct machine leader;
	struct bytes end;

	start_idle(&leader, moves);
	end = take_blob(idle_pack_end(&leader, &renewals, 777));
	machine_deinit(&leader);
	return end;
}

static const char *show_keys(const struct machine *m)
{
	struct store_kv *kvs[] = { tree_get(m->tree.node, BYTES_STR("a")),
				   tree_get(m->tree.node, BYTES_STR("b")) };

	return show_kvs(&f, kvs, 2);
}

TEST(idle_machine, the_end_of_a_holder_gives_every_member_all_steps)
{
	for (int leader = 0; leader <= MOVES; leader++) {
		const struct bytes end = pack_end(leader);
		const int all = leader + leader % 2; /* Others may have applied what it holds. */
		struct machine want, m;

		start_idle(&want, all);
		for (int member = -1; member <= min(all + 1, MOVES); member++) {
			start_idle(&m, member);
			CHECK_OK(machine_idle_apply(&m, 10, TERM + 1, end));
			CHECK_STR(show_keys(&m), show_keys(&want));
			CHECK(machine_hash(&m) == machine_hash(&want));
			CHECK(m.idle.begin == NULL && m.idle.dirty && !m.idle.spans.lasts);
			CHECK(m.idle.spans.latest.from == 3 &&
			      m.idle.spans.latest.to == m.revision);
			machine_deinit(&m);
		}
		machine_deinit(&want);
	}
}

TEST(idle_machine, the_end_of_a_restarted_leader_extends_keys_above_the_reserved_revisions)
{
	for (int member = -1; member <= MOVES; member++) {
		struct machine m;

		start_idle(&m, member);
		CHECK_OK(machine_idle_apply(&m, 10, TERM + 1, pack_end(-1)));
		CHECK_STR(show_keys(&m), "a=777@104/2/102 b=1@105/3/102");
		CHECK(m.revision == 105 && m.compact_revision == 105);
		CHECK_INT(m.effects.origins[m.effects.origin_count - 1].end_id, m.next_id);
		CHECK_INT(m.effects.origins[0].type, TRIPOD__LOG__ORIGIN__TYPE__HEARTBEAT);
		machine_deinit(&m);
	}
}

TEST(idle_machine, a_request_in_the_held_step_is_answered_at_the_end)
{
	const struct result *last;
	struct machine m;

	start_idle(&m, 1);
	CHECK_OK(machine_idle_apply(&m, 10, TERM + 1, pack_end(2)));
	last = container_of(m.effects.results.prev, struct result, link);
	CHECK(last->result.succeeded && last->result.revision == 4);
	machine_deinit(&m);
}

TEST(idle_machine, compaction_keeps_the_rows_that_reads_and_watches_can_see)
{
	/* A watch from revision 7 gets the value of 6 as the previous one. */
	static const int64_t kept[] = { 4, 6, 7, 8 };
	struct machine m;

	start_idle(&m, MOVES);
	CHECK_STR(show_keys(&m), "a=5@8/2/5 b=2@4/3/2");
	CHECK(m.idle.spans.lasts && m.idle.spans.latest.to == 8 && m.idle.begin->index == 9);
	CHECK_INT(m.idle.row_count, ARRAY_SIZE(kept));
	CHECK_INT(m.idle.row_bytes, ARRAY_SIZE(kept) * (2 + IDLE_ROW_BYTES));
	for (size_t i = 0; i < ARRAY_SIZE(kept); i++)
		CHECK_INT(m.idle.rows[i].kv->mod_revision, kept[i]);
	CHECK_OK(machine_idle_apply(&m, 10, TERM, pack_end(MOVES)));
	CHECK_OK(machine_idle_apply(&m, 11, TERM, pack_begin("a")));
	CHECK(m.idle.spans.earlier.from == 3 && m.idle.spans.earlier.to == 8);
	machine_deinit(&m);
}

TEST(idle_machine, only_the_next_step_can_change_keys)
{
	const struct bytes entry = pack_txn(make_swap("a", 2, "2"));
	struct machine m;

	start_idle(&m, 0);
	CHECK_OK(machine_apply(&m, TERM, entry));
	CHECK_INT(m.revision, 3);
	CHECK(!machine_idle_hold(&m, BYTES_STR("\xff")));
	CHECK(!hold_step(&m, 0, 3, entry) && !hold_step(&m, 2, 3, entry));
	CHECK(!hold_step(&m, 1, 2, entry) && !hold_step(&m, 1, 4, entry));
	CHECK(hold_step(&m, 1, 3, entry));
	CHECK(!hold_step(&m, 1, 3, entry));
	machine_deinit(&m);
}

TEST(idle_machine, an_entry_that_does_not_fit_is_corrupt_except_on_a_witness)
{
	const struct bytes end = pack_end(2);
	const struct {
		bool idle_periods;
		struct bytes entry;
	} rows[] = {
		{ false, end },
		{ false, pack_begin("") },
		{ false, pack_begin("ax") },
		{ true, pack_begin("a") },
		{ true, BYTES(end.data, 2) },
		{ true, BYTES(end.data, 9) },
		{ true, BYTES(end.data, end.len - 2) },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct machine m;

		start_machine(&m, FIXTURE_SESSION);
		if (rows[i].idle_periods)
			CHECK_OK(machine_idle_apply(&m, 9, TERM, pack_begin("ab")));
		CHECK(idle_is_entry(rows[i].entry));
		CHECK_ERR(machine_idle_apply(&m, 10, TERM, rows[i].entry), ERR_CORRUPT);
		m.without_keys = true;
		CHECK_OK(machine_idle_apply(&m, 10, TERM, rows[i].entry));
		machine_deinit(&m);
	}
}

TEST(idle_machine, the_database_has_the_idle_from_begin_to_end)
{
	const struct bytes entries[] = { pack_begin("ab"), pack_end(MOVES) };
	static struct fixture member;

	fixture_open(&member, test_seed(), NULL);
	do_put(&member, "a", "1");
	do_put(&member, "b", "1");
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
		fixture_apply(&member, entries[i].data, entries[i].len);
		fixture_reopen(&member);
		CHECK_INT(state_machine(member.state)->idle.begin != NULL, i == 0);
		CHECK(!state_machine(member.state)->idle.holder);
	}
	CHECK_STR(show_now(&member, "a", "z"), "2: a=5@8/2/5 b=2@4/3/2");
	fixture_close(&member);
}

/* -1: the entry is an ordinary write. */
static int count_renewals(const struct machine *m, struct bytes entry)
{
	struct idle_puts puts = { 0 };

	if (!idle_find_renewals(m, &renewals, &f.arena, entry, &puts))
		return -1;
	for (size_t i = 0; i < puts.count; i++)
		CHECK(bytes_eq_str(puts.keys[i], "a"));
	return (int)puts.count;
}

TEST(idle_entry, a_renewal_is_one_put_that_requires_the_present_revision)
{
	Tripod__Log__Txn *renewal = make_swap("a", 2, "2"), *others[14];
	struct machine m;

	start_machine(&m, FIXTURE_SESSION);
	tree_get(m.tree.node, BYTES_STR("b"))->lease = 7;
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		others[i] = make_swap("a", 2, "2");
	others[0] = make_swap("a", 1, "2");
	others[1] = make_swap("a", 2, "0");
	others[2] = make_swap("absent", 0, "2");
	others[3] = make_swap("b", 3, "2");
	others[4]->n_compare = 0;
	others[5]->compare[0]->target = TRIPOD__LOG__COMPARE__TARGET__CREATE;
	others[6]->compare[0]->result = TRIPOD__LOG__COMPARE__RESULT__GREATER;
	others[7]->compare[0]->range_end = data_of(&f, "z");
	others[8]->compare[0]->key = data_of(&f, "b");
	others[9]->success[0] = op_delete(&f, "a", "");
	others[10]->success[0]->put->lease = 7;
	others[11]->success[0]->put->ignore_value = true;
	txn_then(&f, others[12], op_put(&f, "c", "1"));
	txn_else(&f, others[13], op_put(&f, "c", "1"));
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		if (count_renewals(&m, pack_txn(others[i])) != -1 ||
		    count_renewals(&m, pack_batch(others[i], 2)) != -1)
			test_fail(__FILE__, __LINE__, "row %zu", i);
	}
	CHECK_INT(count_renewals(&m, pack_txn(renewal)), 1);
	CHECK_INT(count_renewals(&m, pack_batch(renewal, LIMIT_IDLE_KEYS)), LIMIT_IDLE_KEYS);
	CHECK_INT(count_renewals(&m, pack_batch(renewal, LIMIT_IDLE_KEYS + 1)), -1);
	CHECK_INT(count_renewals(&m, pack_compaction(2, true)), 0);
	CHECK_INT(count_renewals(&m, pack_compaction(2, false)), -1);
	CHECK_INT(count_renewals(&m, BYTES_STR("\xff")), -1);
	machine_deinit(&m);
}
