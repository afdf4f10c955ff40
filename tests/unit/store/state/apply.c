/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Commands other than transactions: fences, request ids, leases, alarms, members; and malformed
 * entries.
 */
#include <stdio.h>
#include <sys/stat.h>

#include "base/rand.h"
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

static void open_fixture(void)
{
	fixture_open(&f, test_seed(), NULL);
}

static Tripod__Log__Command put_command(const char *key)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;

	c.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	c.txn = txn_then(&f, txn_new(&f), op_put(&f, key, "v"));
	return c;
}

TEST(store_apply, a_fenced_command_is_applied_only_in_its_term)
{
	Tripod__Log__Command c;

	open_fixture();
	f.term = 5;
	c = put_command("a");
	c.leader_term = 4;
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_CONFLICT);
	CHECK_STR(show_now(&f, "a", ""), "0: ");
	c.leader_term = 5;
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_OK);
	CHECK_STR(show_now(&f, "a", ""), "1: a=v@2/2/1");
	fixture_close(&f);
}

TEST(store_apply, a_request_is_applied_once)
{
	Tripod__Log__Command c;
	uint64_t hash;

	open_fixture();
	c = put_command("a");
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_OK);
	f.sequence--;
	hash = state_hash(f.state);
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_TIMEOUT);
	CHECK_STR(show_now(&f, "a", ""), "1: a=v@2/2/1");
	CHECK(state_hash(f.state) == hash);
	/* The same after a restart and after a crash. */
	fixture_reopen(&f);
	CHECK(state_hash(f.state) == hash);
	f.sequence--;
	c = put_command("a");
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_TIMEOUT);
	fixture_crash(&f);
	f.sequence--;
	c = put_command("a");
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_TIMEOUT);
	CHECK_STR(show_now(&f, "a", ""), "1: a=v@2/2/1");
	/* A removed member is forgotten, also in its rows. */
	state_member_forget(f.state, FIXTURE_MEMBER);
	state_publish(f.state);
	hash = state_hash(f.state);
	fixture_reopen(&f);
	CHECK(state_hash(f.state) == hash);
	f.sequence--;
	c = put_command("a");
	CHECK_INT(fixture_command(&f, &c, true)->code, ERR_OK);
	fixture_close(&f);
}

TEST(store_apply, results_are_built_only_for_the_requesting_process)
{
	Tripod__Log__Command c;

	open_fixture();
	c = put_command("a");
	CHECK(!fixture_command(&f, &c, false)->given);
	CHECK_STR(show_now(&f, "a", ""), "1: a=v@2/2/1");
	fixture_close(&f);
}

TEST(store_apply, leases)
{
	struct fixture_result *r;

	open_fixture();
	CHECK_INT(do_grant(&f, 5, 0)->r.lease_ttl, 2); /* The minimum. */
	r = do_grant(&f, 5, 10);
	CHECK_STR(r->text, "etcdserver: lease already exists");
	CHECK_INT(err_code_grpc(r->code), 9);
	r = do_grant(&f, 6, INT64_C(9000000001));
	CHECK_STR(r->text, "etcdserver: too large lease TTL");
	CHECK_INT(err_code_grpc(r->code), 11);
	CHECK_STR(do_revoke(&f, 77)->text, "etcdserver: requested lease not found");
	do_op(&f, op_put_lease(&f, "b", "1", 5));
	do_op(&f, op_put_lease(&f, "a", "1", 5));
	do_grant(&f, 6, 30);
	do_op(&f, op_put_lease(&f, "c", "1", 5));
	do_op(&f, op_put_lease(&f, "c", "2", 6)); /* Attaches the key to another lease. */
	do_put(&f, "d", "1");
	do_op(&f, op_put_lease(&f, "d", "2", 5));
	do_delete(&f, "d", "");
	/* The same after loading from disk. */
	fixture_reopen(&f);
	r = do_revoke(&f, 5);
	CHECK_INT(r->code, ERR_OK);
	CHECK_STR(show_now(&f, "a", "z"), "1: c=2@5/4/2");
	CHECK_INT(r->r.revision, 9); /* Both keys are deleted at one revision. */
	CHECK_STR(show_at(&f, "a", "z", 8), "3: a=1@3/3/1 b=1@2/2/1 c=2@5/4/2");
	CHECK_INT(do_revoke(&f, 6)->r.revision, 10);
	do_grant(&f, 8, 5);
	CHECK_INT(do_revoke(&f, 8)->r.revision, 10); /* No keys, no revision. */
	fixture_close(&f);
}

static int64_t answer(int type, int64_t id)
{
	struct store_lease_request q = { .type = type, .id = id };
	struct store_lease_info info;

	state_lease_answer(f.state, &q, &f.arena, &info);
	CHECK(info.err == NULL);
	return info.ttl;
}

TEST(store_apply, the_leader_expires_leases)
{
	struct store_lease_request q = { .type = STORE_LEASE_TTL, .id = 5, .keys = true };
	struct store_lease_info info;
	uint64_t next_ms;
	int64_t ids[4];

	open_fixture();
	do_grant(&f, 5, 10);
	do_grant(&f, 6, 20);
	do_op(&f, op_put_lease(&f, "b", "1", 5));
	do_op(&f, op_put_lease(&f, "a", "1", 5));
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms), 0);
	CHECK(next_ms == UINT64_MAX); /* Not the leader. */
	CHECK_INT(answer(STORE_LEASE_KEEPALIVE, 5), -1);
	state_lease_lead(f.state, true);
	fixture_run(&f, 6000);
	CHECK_INT(answer(STORE_LEASE_TTL, 5), 4);
	CHECK_INT(answer(STORE_LEASE_KEEPALIVE, 5), 10);
	CHECK_INT(answer(STORE_LEASE_TTL, 5), 10);
	CHECK_INT(answer(STORE_LEASE_TTL, 77), -1);
	CHECK_INT(answer(STORE_LEASE_KEEPALIVE, 77), -1);
	fixture_run(&f, 9000);
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms), 0);
	CHECK_INT(next_ms, world_now_ms(f.world) + 1000);
	fixture_run(&f, 1000);
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms), 1);
	CHECK_INT(ids[0], 5);
	CHECK_INT(answer(STORE_LEASE_KEEPALIVE, 5), -1); /* Its revocation is in progress. */
	CHECK_INT(answer(STORE_LEASE_TTL, 5), 0);
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms), 0);
	fixture_run(&f, 1000);
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms),
		  1); /* Returned again until it is revoked. */
	state_lease_answer(f.state, &q, &f.arena, &info);
	CHECK_INT(info.granted_ttl, 10);
	CHECK_INT(info.key_count, 2);
	CHECK(bytes_eq_str(info.keys[0], "a"));
	CHECK(bytes_eq_str(info.keys[1], "b"));
	do_revoke(&f, 5);
	fixture_run(&f, 1000);
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms), 0);
	/* A new leader extends it to the full TTL. */
	state_lease_lead(f.state, false);
	fixture_run(&f, 20000);
	CHECK_INT(state_lease_expired(f.state, ids, 4, &next_ms), 0);
	CHECK_INT(answer(STORE_LEASE_KEEPALIVE, 6), -1);
	state_lease_lead(f.state, true);
	CHECK_INT(answer(STORE_LEASE_TTL, 6), 20);
	q = (struct store_lease_request){ .type = STORE_LEASE_LIST };
	state_lease_answer(f.state, &q, &f.arena, &info);
	CHECK_INT(info.lease_count, 1);
	CHECK_INT(info.leases[0], 6);
	fixture_close(&f);
}

static void alarm_command(int action, int type, uint64_t member)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Alarm a = TRIPOD__LOG__ALARM__INIT;

	a.action = (Tripod__Log__Alarm__Action)action;
	a.type = (Tripod__Log__Alarm__Type)type;
	a.member = member;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_ALARM;
	c.alarm = &a;
	fixture_command(&f, &c, true);
}

TEST(store_apply, an_alarm_refuses_puts_only)
{
	Tripod__Log__Command c;
	Tripod__Log__Command d = TRIPOD__LOG__COMMAND__INIT;
	uint64_t member = 0;

	open_fixture();
	c = put_command("a");
	CHECK(!state_refuses(f.state, &c));
	alarm_command(TRIPOD__LOG__ALARM__ACTION__ACTIVATE, TRIPOD__LOG__ALARM__TYPE__NOSPACE, 9);
	CHECK(state_alarm_nospace(f.state, &member));
	CHECK_INT(member, 9);
	CHECK(state_refuses(f.state, &c));
	d.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	d.txn = txn_then(&f, txn_new(&f), op_delete(&f, "a", ""));
	CHECK(!state_refuses(f.state, &d));
	txn_else(&f, d.txn, op_txn(&f, c.txn));
	CHECK(state_refuses(f.state, &d));
	fixture_reopen(&f);
	CHECK(state_alarm_nospace(f.state, &member));
	alarm_command(TRIPOD__LOG__ALARM__ACTION__DEACTIVATE, TRIPOD__LOG__ALARM__TYPE__NONE, 0);
	CHECK(!state_alarm_nospace(f.state, &member));
	fixture_reopen(&f);
	CHECK(!state_alarm_nospace(f.state, &member));
	fixture_close(&f);
}

TEST(store_apply, above_the_quota_puts_are_refused)
{
	Tripod__Log__Command c;

	f.quota_bytes = 10000;
	open_fixture();
	for (int i = 0; i < 400; i++) {
		c = put_command("a");
		if (state_refuses(f.state, &c))
			break;
		fixture_command(&f, &c, true);
	}
	CHECK(state_over_quota(f.state));
	CHECK(state_live_bytes(f.state) < 200);
	/* Superseded rows used the space: compaction frees it. */
	do_compact(&f, state_revision(f.state));
	fixture_run(&f, 2000);
	c = put_command("a");
	CHECK(!state_refuses(f.state, &c));
	fixture_close(&f);
}

TEST(store_apply, members_describe_themselves)
{
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__MemberInfo m = TRIPOD__LOG__MEMBER_INFO__INIT;
	char url_text[] = "https://a:2379";
	char *url = url_text;
	char name[] = "master-9";

	open_fixture();
	m.member = 9;
	m.name = name;
	m.n_client_url = 1;
	m.client_url = &url;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_MEMBER_INFO;
	c.member_info = &m;
	fixture_command(&f, &c, true);
	fixture_reopen(&f);
	CHECK(state_member_info(f.state, 9) != NULL);
	CHECK_STR(state_member_info(f.state, 9)->name, "master-9");
	CHECK_STR(state_member_info(f.state, 9)->client_url[0], "https://a:2379");
	CHECK(state_member_info(f.state, 8) == NULL);
	state_member_forget(f.state, 9);
	CHECK(state_member_info(f.state, 9) == NULL);
	state_publish(f.state);
	fixture_reopen(&f);
	CHECK(state_member_info(f.state, 9) == NULL);
	fixture_close(&f);
}

static struct err *apply_raw(const uint8_t *p, size_t len)
{
	struct err *e = state_apply(f.state, f.log_count + 1, f.term, BYTES(p, len));

	if (e == NULL) {
		f.log = mem_realloc(f.log, (f.log_count + 1) * sizeof(*f.log));
		f.log[f.log_count++] = blob_new(p, len);
		state_publish(f.state);
	}
	return e;
}

TEST(store_apply, malformed_entries_are_corrupt_but_those_of_a_later_version_are_not)
{
	static const uint8_t format_9[] = { 8, 9 };
	static const uint8_t no_body[] = { 8, 1, 18, 0 };
	static const uint8_t cut[] = { 8, 1, 18, 5, 26 };

	open_fixture();
	CHECK_ERR(apply_raw(format_9, sizeof(format_9)), ERR_INVALID);
	CHECK_ERR(apply_raw(no_body, sizeof(no_body)), ERR_INVALID);
	CHECK_ERR(apply_raw(cut, sizeof(cut)), ERR_CORRUPT);
	CHECK_OK(apply_raw(NULL, 0)); /* Raft's barrier. */
	fixture_close(&f);
}

/* Deeply nested transactions must be refused before protobuf-c unpacks them recursively. */
TEST(store_apply, deep_nesting_is_corrupt)
{
	size_t size = 1024 * 1024;
	uint8_t *p = mem_alloc(size);
	size_t at = size;
	size_t len = 0;

	open_fixture();
	/* Built from the inside: op { txn = 4 }, txn { success = 2 }. */
	for (int depth = 0; at > 64; depth++) {
		uint8_t head[8];
		size_t n = 0;

		head[n++] = depth % 2 == 0 ? 0x12 : 0x22;
		for (size_t rest = len;; rest >>= 7) {
			head[n++] = (uint8_t)((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
			if (rest <= 0x7f)
				break;
		}
		at -= n;
		memcpy(p + at, head, n);
		len += n;
		if (at < 100 && depth % 2 == 0)
			break;
	}
	/* entry { format = 1, command { txn = 3 } } */
	for (int i = 0; i < 2; i++) {
		uint8_t head[8] = { i == 0 ? 0x1a : 0x12 };
		size_t n = 1;

		for (size_t rest = len;; rest >>= 7) {
			head[n++] = (uint8_t)((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
			if (rest <= 0x7f)
				break;
		}
		at -= n;
		memcpy(p + at, head, n);
		len += n;
	}
	p[at - 1] = 1;
	p[at - 2] = 8;
	CHECK_ERR(apply_raw(p + at - 2, len + 2), ERR_CORRUPT);
	free(p);
	fixture_close(&f);
}

/*
 * Random changes of bytes in valid entries give an error or some defined effect, equal on a second
 * member.
 */
TEST(store_apply, damaged_entries_never_crash)
{
	static struct fixture g;
	struct rng rng;
	char dir[512];

	open_fixture();
	snprintf(dir, sizeof(dir), "%s", f.dir);
	rng_seed(&rng, test_seed());
	for (int i = 0; i < 3000; i++) {
		Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;
		Tripod__Log__Command c = put_command("a");
		Tripod__Log__Command *list = &c;
		uint8_t packed[512];
		size_t len;

		txn_if(&f, c.txn, "b", (int)rng_below(&rng, 5), (int)rng_below(&rng, 4), 1);
		txn_else(&f, c.txn, op_delete(&f, "a", "c"));
		txn_else(&f, c.txn, op_range(&f, "a", "c"));
		txn_then(&f, c.txn, op_txn(&f, txn_then(&f, txn_new(&f), op_put(&f, "b", "x"))));
		entry.format = 1;
		entry.n_command = 1;
		entry.command = &list;
		len = tripod__log__entry__pack(&entry, packed);
		for (uint64_t n = rng_below(&rng, 4); n > 0; n--)
			packed[rng_below(&rng, len)] = (uint8_t)rng_u64(&rng);
		err_free(apply_raw(packed, min(len, len - rng_below(&rng, 2))));
		fixture_forget(&f);
	}
	/* What was applied here gives the same state on the second member. */
	g.world = f.world;
	snprintf(dir, sizeof(dir), "%s/second", f.dir);
	CHECK_INT(mkdir(dir, 0700), 0);
	fixture_open(&g, 0, dir);
	for (size_t i = 0; i < f.log_count; i++)
		CHECK_OK(state_apply(g.state, i + 1, f.term, blob_bytes(f.log[i])));
	state_publish(g.state);
	CHECK(state_hash(g.state) == state_hash(f.state));
	loop_stop(g.loop);
	world_loop_kill(g.loop);
	state_kill(g.state);
	arena_deinit(&g.arena);
	fixture_close(&f);
}
