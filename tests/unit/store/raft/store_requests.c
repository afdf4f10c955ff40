/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests other than puts and gets, and the errors of requests. Virtual time.
 */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/limits.h"
#include "store/store_private.h"
#include "tests/unit/store/cluster.h"

struct txn_command {
	Tripod__Log__Command command;
	Tripod__Log__Txn txn;
	Tripod__Log__Op op;
	Tripod__Log__Op *ops[1];
	Tripod__Log__Put put;
	Tripod__Log__DeleteRange delete_range;
};

static ProtobufCBinaryData text(const char *s)
{
	return (ProtobufCBinaryData){ .data = (uint8_t *)s, .len = strlen(s) };
}

static void begin(struct txn_command *t)
{
	tripod__log__command__init(&t->command);
	tripod__log__txn__init(&t->txn);
	tripod__log__op__init(&t->op);
	t->ops[0] = &t->op;
	t->txn.n_success = 1;
	t->txn.success = t->ops;
	t->command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	t->command.txn = &t->txn;
}

static const Tripod__Log__Command *make_put(struct txn_command *t, const char *key,
					    const char *value, int64_t lease)
{
	begin(t);
	tripod__log__put__init(&t->put);
	t->put.key = text(key);
	t->put.value = text(value);
	t->put.lease = lease;
	t->op.op_case = TRIPOD__LOG__OP__OP_PUT;
	t->op.put = &t->put;
	return &t->command;
}

static const Tripod__Log__Command *make_delete(struct txn_command *t, const char *key,
					       const char *end)
{
	begin(t);
	tripod__log__delete_range__init(&t->delete_range);
	t->delete_range.key = text(key);
	t->delete_range.range_end = text(end);
	t->op.op_case = TRIPOD__LOG__OP__OP_DELETE_RANGE;
	t->op.delete_range = &t->delete_range;
	return &t->command;
}

static void status(struct cluster *c, size_t number, struct store_status *st)
{
	cluster_run(c, 100);
	store_status_get(c->nodes[number].store, st);
}

TEST(store_requests, a_fenced_command_belongs_to_one_leaders_term)
{
	struct txn_command t;
	struct store_status st;
	struct cluster c;
	size_t leader, next;
	uint64_t term;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	status(&c, leader, &st);
	term = st.term;
	make_put(&t, "k", "1", 0);
	t.command.leader_term = term;
	CHECK_INT(cluster_command(&c, leader, &t.command, 0), ERR_OK);
	CHECK_INT(cluster_command(&c, (leader + 1) % 3, &t.command, 0), ERR_CONFLICT);
	t.command.leader_term = term - 1;
	CHECK_INT(cluster_command(&c, leader, &t.command, 0), ERR_CONFLICT);
	cluster_kill(&c, leader);
	next = cluster_leader(&c, 3000);
	t.command.leader_term = term;
	CHECK_INT(cluster_command(&c, next, &t.command, 0), ERR_CONFLICT);
	cluster_end(&c);
}

struct lease_call {
	struct store_lease_request request;
	bool done;
	struct store_lease_info info;
};

static void lease_done(struct store_lease_request *r, const struct store_lease_info *info)
{
	struct lease_call *l = container_of(r, struct lease_call, request);

	l->info = *info;
	l->done = true;
}

static void lease_ask(struct cluster *c, size_t number, int type, int64_t id, struct lease_call *l)
{
	*l = (struct lease_call){ .request = { .id = id,
					       .keys = true,
					       .loop = c->nodes[number].loop,
					       .done = lease_done } };
	l->request.type = type;
	store_lease_submit(c->nodes[number].store, &l->request);
	cluster_until(c, &l->done);
}

TEST(store_requests, every_member_reports_the_lease_times_of_the_leader)
{
	Tripod__Log__Command grant = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant body = TRIPOD__LOG__LEASE_GRANT__INIT;
	struct txn_command t;
	struct lease_call l;
	struct cluster c;
	char value[16];
	size_t leader, follower;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	follower = (leader + 1) % 3;
	body.id = 77;
	body.ttl = 5;
	grant.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	grant.lease_grant = &body;
	CHECK_INT(cluster_command(&c, follower, &grant, 0), ERR_OK);
	CHECK_INT(cluster_command(&c, follower, make_put(&t, "leased", "1", 77), 0), ERR_OK);
	for (int i = 0; i < 4; i++) {
		cluster_run(&c, 3000);
		lease_ask(&c, i % 2 == 0 ? follower : leader, STORE_LEASE_KEEPALIVE, 77, &l);
		CHECK(l.info.err == NULL);
		CHECK_INT(l.info.ttl, 5);
	}
	lease_ask(&c, follower, STORE_LEASE_TTL, 77, &l);
	CHECK_INT(l.info.key_count, 1);
	CHECK_INT(l.info.granted_ttl, 5);
	lease_ask(&c, follower, STORE_LEASE_LIST, 0, &l);
	CHECK_INT(l.info.lease_count, 1);
	/* A new leader extends it to the full TTL. */
	cluster_run(&c, 4000);
	cluster_kill(&c, leader);
	leader = cluster_leader(&c, 3000);
	cluster_run(&c, 3000);
	CHECK_INT(cluster_get(&c, follower, "leased", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "1");
	cluster_run(&c, 4000);
	CHECK_INT(cluster_get(&c, follower, "leased", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "");
	lease_ask(&c, follower, STORE_LEASE_TTL, 77, &l);
	CHECK_INT(l.info.ttl, -1);
	cluster_end(&c);
}

/* More than fits into a message between members: only the expiry time is requested from the
 * leader. */
TEST(store_requests, all_members_list_the_keys_of_a_large_lease)
{
	Tripod__Log__Command grant = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant body = TRIPOD__LOG__LEASE_GRANT__INIT;
	size_t count = (size_t)LIMIT_PEER_FRAME_BYTES / 100000 + 1;
	scoped_free char *key = mem_zalloc(100001);
	struct txn_command t;
	struct lease_call l;
	struct cluster c;
	size_t leader;

	cluster_init(&c, 3);
	c.segment_bytes = 4 * 1024 * 1024;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	body.id = 77;
	body.ttl = 1000;
	grant.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	grant.lease_grant = &body;
	CHECK_INT(cluster_command(&c, leader, &grant, 0), ERR_OK);
	memset(key, 'k', 100000);
	for (size_t i = 0; i < count; i++) {
		key[0] = (char)('0' + i % 64);
		key[1] = (char)('0' + i / 64);
		CHECK_INT(cluster_command(&c, leader, make_put(&t, key, "", 77), 0), ERR_OK);
	}
	for (size_t i = 0; i < 3; i++) {
		lease_ask(&c, i, STORE_LEASE_TTL, 77, &l);
		CHECK(l.info.err == NULL);
		CHECK_INT(l.info.key_count, count);
		CHECK_INT(l.info.granted_ttl, 1000);
		lease_ask(&c, i, STORE_LEASE_LIST, 0, &l);
		CHECK_INT(l.info.lease_count, 1);
	}
	cluster_end(&c);
}

/* The leader may still answer a request of the previous process, which must not match one of the
 * new process. */
TEST(store_requests, a_restarted_member_does_not_reuse_request_numbers)
{
	struct lease_call l;
	struct cluster c;
	char value[16];
	uint64_t reads, leases;
	size_t follower;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	follower = (cluster_leader(&c, 3000) + 1) % 3;
	CHECK_INT(cluster_get(&c, follower, "k", value, sizeof(value)), ERR_OK);
	lease_ask(&c, follower, STORE_LEASE_TTL, 77, &l);
	reads = c.nodes[follower].store->read.sequence;
	leases = c.nodes[follower].store->lease.sequence;
	cluster_kill(&c, follower);
	cluster_start(&c, follower);
	CHECK(c.nodes[follower].store->read.sequence > reads);
	CHECK(c.nodes[follower].store->lease.sequence > leases);
	cluster_leader(&c, 3000);
	cluster_end(&c);
}

TEST(store_requests, above_the_quota_puts_are_refused_until_there_is_space)
{
	Tripod__Log__Command compact = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Compact body = TRIPOD__LOG__COMPACT__INIT;
	struct store_status st;
	struct txn_command t;
	struct cluster c;
	char value[16];
	size_t leader, follower;

	cluster_init(&c, 3);
	c.quota_bytes = 1024 * 1024;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	follower = (leader + 1) % 3;
	for (size_t i = 0; i < 12; i++)
		cluster_put_many(&c, leader, "big", i * 10, 10, 10000);
	cluster_run(&c, 2500);
	status(&c, follower, &st);
	CHECK(st.alarm_nospace);
	CHECK_INT(cluster_put(&c, leader, "k", "1"), ERR_NO_SPACE);
	CHECK_INT(cluster_put(&c, follower, "k", "1"), ERR_NO_SPACE);
	CHECK_INT(cluster_get(&c, follower, "k", value, sizeof(value)), ERR_OK);
	CHECK_INT(cluster_command(&c, follower, make_delete(&t, "big", "bih"), 0), ERR_OK);
	status(&c, leader, &st);
	body.revision = st.revision;
	compact.body_case = TRIPOD__LOG__COMMAND__BODY_COMPACT;
	compact.compact = &body;
	CHECK_INT(cluster_command(&c, follower, &compact, 0), ERR_OK);
	cluster_run(&c, 3500);
	status(&c, follower, &st);
	CHECK(!st.alarm_nospace);
	CHECK_INT(cluster_put(&c, follower, "k", "1"), ERR_OK);
	cluster_run(&c, 500);
	cluster_check_equal(&c);
	cluster_end(&c);
}

TEST(store_requests, full_disks_of_a_majority_block_only_puts)
{
	struct txn_command t;
	struct cluster c;
	char value[16];
	size_t leader, follower;

	cluster_init(&c, 3);
	c.log_entries_max = 100;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	follower = (leader + 1) % 3;
	CHECK_INT(cluster_put(&c, follower, "k", "1"), ERR_OK);
	for (int full = 2; full >= 1; full--) {
		c.nodes[follower].disk_full = true;
		c.nodes[leader].disk_full = full == 2;
		if (full == 1) /* The majority now needs the member with the full disk. */
			cluster_kill(&c, (leader + 2) % 3);
		cluster_run(&c, 3000);
		CHECK_INT(cluster_put(&c, leader, "k", "2"), ERR_NO_SPACE);
		CHECK_INT(cluster_put(&c, follower, "k", "2"), ERR_NO_SPACE);
		/* In the prepared segments, and in space freed by compaction. */
		for (int i = 0; i < 400; i++)
			CHECK_INT(cluster_command(&c, follower, make_delete(&t, "none", "nonf"), 0),
				  ERR_OK);
		CHECK_INT(cluster_get(&c, follower, "k", value, sizeof(value)), ERR_OK);
		CHECK_STR(value, "1");
		for (size_t i = 0; i < 3; i++)
			c.nodes[i].disk_full = false;
		cluster_run(&c, 4000);
		CHECK_INT(cluster_put(&c, follower, "k", "1"), ERR_OK);
	}
	cluster_run(&c, 1000);
	cluster_check_equal(&c);
	cluster_end(&c);
}

/* `offset` counts from the leader. */
static void check_one_full_disk(size_t offset)
{
	struct store_status st;
	struct cluster c;
	char value[16];
	size_t full, leader;

	cluster_init(&c, 3);
	c.segment_bytes = 64 * 1024;
	cluster_start_all(&c);
	full = (cluster_leader(&c, 3000) + offset) % 3;
	c.nodes[full].disk_full = true;
	cluster_run(&c, 4000);
	leader = cluster_leader(&c, 3000);
	CHECK(leader != full);
	status(&c, leader, &st);
	for (size_t i = 0; i < st.member_count; i++)
		CHECK_INT(st.members[i].disk_full,
			  strcmp(st.members[i].name, c.nodes[full].name) == 0);
	CHECK_INT(cluster_put(&c, full, "k", "1"), ERR_OK);
	for (size_t i = 0; i < 100; i++)
		CHECK_INT(cluster_put_many(&c, leader, "a", i * 10, 10, 2000), 0);
	cluster_run(&c, 3000);
	status(&c, full, &st);
	CHECK(!st.ready && !st.caught_up);
	CHECK_INT(cluster_get(&c, full, "k", value, sizeof(value)), ERR_UNAVAILABLE);
	CHECK_INT(cluster_put(&c, full, "k", "2"), ERR_UNAVAILABLE);
	c.message_bytes = 0;
	cluster_run(&c, 2000);
	CHECK(c.message_bytes < 4000000); /* The missing 2 MB are not repeated at each heartbeat. */
	CHECK_INT(cluster_put(&c, leader, "k", "3"), ERR_OK);
	c.nodes[full].disk_full = false;
	cluster_run(&c, 6000);
	CHECK(cluster_ready(&c, full));
	CHECK_INT(cluster_get(&c, full, "k", value, sizeof(value)), ERR_OK);
	CHECK_STR(value, "3");
	cluster_check_equal(&c);
	cluster_end(&c);
}

TEST(store_requests, a_follower_with_a_full_disk_falls_behind_alone_and_returns)
{
	check_one_full_disk(1);
}

TEST(store_requests, a_leader_with_a_full_disk_hands_over_and_returns)
{
	check_one_full_disk(0);
}

struct backup {
	struct store_snapshot snapshot;
	bool done;
	enum err_code code;
};

static void backup_done(struct store_snapshot *sn, const struct err *e)
{
	struct backup *b = container_of(sn, struct backup, snapshot);

	b->code = e != NULL ? e->code : ERR_OK;
	b->done = true;
}

TEST(store_requests, a_copy_of_the_store_is_not_started_without_disk_space)
{
	struct cluster c;
	struct store_status st;

	cluster_init(&c, 1);
	cluster_start_all(&c);
	cluster_leader(&c, 3000);
	CHECK_INT(cluster_put(&c, 0, "k", "1"), ERR_OK);
	for (int full = 0; full <= 1; full++) {
		struct backup b = { .snapshot = { .loop = c.nodes[0].loop, .done = backup_done } };

		c.nodes[0].disk_full = full != 0;
		cluster_run(&c, 1100);
		store_snapshot_submit(c.nodes[0].store, &b.snapshot);
		cluster_until(&c, &b.done);
		CHECK_INT(b.code, full ? ERR_NO_SPACE : ERR_OK);
		if (!full)
			store_snapshot_free(&b.snapshot);
	}
	cluster_kill(&c, 0);
	cluster_start(&c, 0);
	store_status_get(c.nodes[0].store, &st);
	CHECK(st.db_bytes > 0); /* Checked before anything is written. */
	cluster_end(&c);
}

TEST(store_requests, a_log_without_space_refuses_entries_until_there_is_space)
{
	struct cluster c;
	size_t leader, other;
	size_t failed = 0;

	cluster_init(&c, 3);
	c.segment_bytes = 64 * 1024;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	other = (leader + 1) % 3;
	/* Two of three disks, before the alarm can be raised: accepted writes fill the logs
	 * completely. */
	c.nodes[leader].disk_full = c.nodes[other].disk_full = true;
	for (size_t i = 0; i < 40; i++)
		failed += cluster_put_many(&c, leader, "a", i * 10, 10, 2000);
	CHECK(failed > 0);
	CHECK_INT(cluster_put(&c, leader, "k", "1"), ERR_NO_SPACE);
	CHECK_INT(cluster_put(&c, other, "k", "1"), ERR_NO_SPACE);
	CHECK_INT(cluster_leader(&c, 3000), leader); /* A full disk must not cause an election. */
	c.nodes[leader].disk_full = c.nodes[other].disk_full = false;
	cluster_run(&c, 4000);
	CHECK_INT(cluster_put(&c, other, "k", "1"), ERR_OK);
	cluster_run(&c, 2500); /* A member repeats its refused description after 5 s. */
	cluster_check_equal(&c);
	cluster_end(&c);
}

struct transfer_call {
	struct store_transfer transfer;
	bool done;
	enum err_code code;
};

static void transfer_done(struct store_transfer *t, const struct err *e)
{
	struct transfer_call *call = container_of(t, struct transfer_call, transfer);

	call->code = e != NULL ? e->code : ERR_OK;
	call->done = true;
}

static enum err_code transfer(struct cluster *c, size_t number, uint64_t to)
{
	struct transfer_call call = {
		.transfer = { .loop = c->nodes[number].loop, .to = to, .done = transfer_done }
	};

	store_transfer_submit(c->nodes[number].store, &call.transfer);
	cluster_until(c, &call.done);
	return call.code;
}

TEST(store_requests, leadership_is_transferred_to_the_given_member)
{
	struct cluster c;
	size_t leader, other;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	other = (leader + 2) % 3;
	CHECK_INT(transfer(&c, other, 0), ERR_NOT_LEADER);
	CHECK_INT(transfer(&c, leader, 12345), ERR_INVALID);
	CHECK_INT(transfer(&c, leader, store_raft_id(c.nodes[other].store)), ERR_OK);
	CHECK_INT(cluster_leader(&c, 1000), other);
	CHECK_INT(cluster_put(&c, leader, "k", "1"), ERR_OK);
	cluster_end(&c);
}

struct wait_call {
	struct store_barrier barrier;
	bool done;
	enum err_code code;
	int64_t revision;
};

static void wait_done(struct store_barrier *b, const struct err *e, int64_t revision)
{
	struct wait_call *w = container_of(b, struct wait_call, barrier);

	w->code = e != NULL ? e->code : ERR_OK;
	w->revision = revision;
	w->done = true;
}

TEST(store_requests, waits_for_a_revision_and_a_barrier_includes_acknowledged_writes)
{
	struct wait_call w = { 0 };
	struct cluster c;
	size_t leader, follower;
	uint64_t from;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	follower = (leader + 1) % 3;
	CHECK_INT(cluster_put(&c, leader, "k", "1"), ERR_OK);
	w.barrier = (struct store_barrier){ .loop = c.nodes[follower].loop, .done = wait_done };
	store_wait_revision(c.nodes[follower].store, store_revision(c.nodes[leader].store) + 1,
			    &w.barrier);
	cluster_run(&c, 500);
	CHECK(!w.done);
	CHECK_INT(cluster_put(&c, leader, "k", "2"), ERR_OK);
	cluster_until(&c, &w.done);
	CHECK_INT(w.code, ERR_OK);
	CHECK_INT(w.revision, store_revision(c.nodes[leader].store));
	w.done = false;
	from = world_now_ms(c.world);
	store_wait_revision(c.nodes[follower].store, 1000000, &w.barrier);
	cluster_until(&c, &w.done);
	CHECK_INT(w.code, ERR_FUTURE_REVISION);
	CHECK_INT(world_now_ms(c.world) - from >= 3000, true);
	for (int i = 0; i < 10; i++) {
		CHECK_INT(cluster_put(&c, leader, "k", "3"), ERR_OK);
		w.done = false;
		store_barrier_submit(c.nodes[follower].store, &w.barrier);
		cluster_until(&c, &w.done);
		CHECK_INT(w.code, ERR_OK);
		CHECK(w.revision >= store_revision(c.nodes[leader].store));
		CHECK(store_revision(c.nodes[follower].store) >= w.revision);
	}
	cluster_end(&c);
}

struct late_put {
	struct store_write write;
	bool done;
	enum err_code code;
};

static void late_done(struct store_write *w, const struct store_result *result)
{
	struct late_put *p = container_of(w, struct late_put, write);

	CHECK(!p->done);
	p->done = true;
	p->code = result->err != NULL ? result->err->code : ERR_OK;
}

TEST(store_requests, without_a_majority_requests_time_out_and_are_limited)
{
	size_t n = (size_t)LIMIT_STORE_PENDING_REQUESTS + 100;
	struct late_put *puts = mem_zalloc(n * sizeof(*puts));
	size_t codes[ERR_CODE_COUNT] = { 0 };
	struct txn_command t;
	struct cluster c;
	size_t leader;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	cluster_run(&c, 1000); /* The members' own writes are complete. */
	cluster_kill(&c, (leader + 1) % 3);
	cluster_kill(&c, (leader + 2) % 3);
	cluster_run(&c, 1000);
	make_put(&t, "k", "1", 0);
	for (size_t i = 0; i < n; i++) {
		puts[i].write = (struct store_write){ .command = &t.command,
						      .loop = c.nodes[leader].loop,
						      .done = late_done };
		store_write_submit(c.nodes[leader].store, &puts[i].write);
	}
	cluster_run(&c, 8000);
	for (size_t i = 0; i < n; i++) {
		CHECK(puts[i].done);
		codes[puts[i].code]++;
	}
	CHECK_INT(codes[ERR_TOO_MANY_REQUESTS], 100);
	CHECK_INT(codes[ERR_UNAVAILABLE], LIMIT_STORE_PENDING_REQUESTS);
	/* The outcome of a write that was on its way when the majority failed is unknown. */
	cluster_start_all(&c);
	leader = cluster_leader(&c, 5000);
	CHECK_INT(cluster_put(&c, leader, "k", "2"), ERR_OK);
	cluster_cut(&c, leader, true);
	CHECK_INT(cluster_command(&c, leader, make_put(&t, "k", "3", 0), 500), ERR_TIMEOUT);
	cluster_end(&c);
	free(puts);
}

TEST(store_requests, a_closing_store_answers_pending_requests)
{
	struct late_put put = { 0 };
	struct txn_command t;
	struct cluster c;
	size_t leader;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	cluster_kill(&c, (leader + 1) % 3);
	cluster_kill(&c, (leader + 2) % 3);
	put.write = (struct store_write){ .command = make_put(&t, "k", "1", 0),
					  .loop = c.nodes[leader].loop,
					  .done = late_done };
	store_write_submit(c.nodes[leader].store, &put.write);
	cluster_run(&c, 50);
	CHECK(!put.done);
	cluster_close(&c, leader);
	CHECK(put.done);
	CHECK_INT(put.code, ERR_CLOSED);
	cluster_end(&c);
}

/* No answer comes: it would be given up only after half an hour. */
TEST(store_requests, closing_does_not_wait_for_a_snapshot_transfer)
{
	struct cluster c;
	size_t leader, behind;

	cluster_init(&c, 3);
	c.log_entries_max = 10;
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	behind = (leader + 1) % 3;
	cluster_kill(&c, behind);
	for (size_t i = 0; i < 60; i++)
		CHECK_INT(cluster_put_many(&c, leader, "b", i * 200, 200, 1000), 0);
	cluster_run(&c, 3000);
	cluster_start(&c, behind);
	while (c.files_sent == 0)
		CHECK(world_step(c.world));
	cluster_kill(&c, behind);
	cluster_close(&c, leader);
	cluster_end(&c);
}

static void changed(void *data)
{
	++*(int *)data;
}

TEST(store_requests, status_changes_are_reported)
{
	struct cluster c;
	int calls = 0;
	size_t leader, follower;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	leader = cluster_leader(&c, 3000);
	follower = (leader + 1) % 3;
	cluster_run(&c, 500);
	store_status_watch(c.nodes[follower].store, c.nodes[follower].loop, changed, &calls);
	cluster_run(&c, 2000);
	CHECK_INT(calls, 0);
	cluster_cut(&c, follower, true);
	cluster_run(&c, 1000);
	CHECK(calls > 0);
	CHECK(!cluster_ready(&c, follower));
	calls = 0;
	cluster_cut(&c, follower, false);
	cluster_leader(&c, 3000);
	CHECK(calls > 0);
	cluster_end(&c);
}

/* ---- directories that must not be used ---- */

static struct err *try_open(struct cluster *c, size_t number)
{
	struct node *n = &c->nodes[number];
	struct store_config config = { .name = n->name,
				       .cluster = "test",
				       .dir = n->dir,
				       .peers = c->peers,
				       .peer_count = c->count };
	struct store_environment environment = { .wal_segment_bytes = 256 * 1024 };
	struct store *s;
	struct err *e;

	config.loop = world_loop_new(c->world, "again");
	CHECK_OK(disk_posix_open(n->dir, &environment.disk));
	environment.transport = cluster_transport(c, number);
	e = store_open_with(&config, &environment, &s);
	CHECK(e != NULL);
	environment.transport->ops->free(environment.transport);
	environment.disk->ops->free(environment.disk);
	world_loop_kill(config.loop);
	return e;
}

static void damage(struct cluster *c, size_t number, const char *file, off_t at)
{
	char path[256];
	int fd;

	snprintf(path, sizeof(path), "%s/%s", c->nodes[number].dir, file);
	fd = open(path, O_WRONLY);
	CHECK(fd >= 0);
	CHECK_INT(pwrite(fd, "junkjunk", 8, at), 8);
	close(fd);
}

static void remove_file(struct cluster *c, size_t number, const char *file)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/%s", c->nodes[number].dir, file);
	CHECK_INT(unlink(path), 0);
}

static void remove_logs(struct cluster *c, size_t number)
{
	char command[256];

	snprintf(command, sizeof(command), "rm %s/wal-*.log", c->nodes[number].dir);
	CHECK_INT(system(command), 0);
}

TEST(store_requests, a_log_that_ends_before_its_orderly_close_is_never_opened)
{
	struct cluster c;

	cluster_init(&c, 1);
	cluster_start_all(&c);
	cluster_leader(&c, 3000);
	for (int i = 0; i < 10; i++)
		CHECK_INT(cluster_put(&c, 0, "k", "some value that has some length"), ERR_OK);
	cluster_close(&c, 0);
	/* The last records: without the end recorded at the orderly close this would look like a
	 * torn write. */
	for (off_t at = 600; at < 4000; at += 8)
		damage(&c, 0, "wal-0000000000000001.log", at);
	CHECK_ERR(try_open(&c, 0), ERR_CORRUPT);
	CHECK_ERR(try_open(&c, 0), ERR_CORRUPT);
	cluster_end(&c);
}

TEST(store_requests, a_directory_that_lost_acknowledged_entries_is_not_opened)
{
	struct cluster c;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	cluster_leader(&c, 3000);
	for (int i = 0; i < 10; i++)
		CHECK_INT(cluster_put(&c, 0, "k", "some value that has some length"), ERR_OK);
	cluster_run(&c, 200);
	for (size_t i = 0; i < 3; i++)
		cluster_kill(&c, i);
	remove_file(&c, 0, "state.db-wal"); /* So that the database needs the damaged entry. */
	damage(&c, 0, "wal-0000000000000001.log", 300);
	CHECK_ERR(try_open(&c, 0), ERR_CORRUPT);
	remove_file(&c, 1, "meta");
	CHECK_ERR(try_open(&c, 1), ERR_CORRUPT);
	for (off_t slot = 0; slot < 4; slot++)
		damage(&c, 2, "meta", slot * 4096 + 200);
	CHECK_ERR(try_open(&c, 2), ERR_CORRUPT);
	cluster_end(&c);
}

TEST(store_requests, a_directory_without_its_log_is_not_opened)
{
	struct cluster c;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	cluster_leader(&c, 3000);
	cluster_run(&c, 1000);
	for (size_t i = 0; i < 3; i++)
		cluster_kill(&c, i);
	remove_logs(&c, 0);
	CHECK_ERR(try_open(&c, 0), ERR_CORRUPT);
	CHECK_ERR(try_open(&c, 0), ERR_CORRUPT);
	cluster_end(&c);
}

/* ---- broadcasts ---- */

struct receiver {
	char text[32];
	size_t count;
};

static void on_broadcast(void *data, struct bytes payload)
{
	struct receiver *r = data;

	r->count++;
	snprintf(r->text, sizeof(r->text), "%.*s", (int)payload.len, (const char *)payload.data);
}

TEST(store_requests, a_broadcast_reaches_every_connected_member_once)
{
	struct receiver got[3] = { 0 };
	struct cluster c;

	cluster_init(&c, 3);
	cluster_start_all(&c);
	cluster_leader(&c, 5000);
	for (size_t i = 0; i < 3; i++)
		store_broadcast_watch(c.nodes[i].store, on_broadcast, &got[i]);
	store_broadcast(c.nodes[1].store, BYTES_STR("hello"));
	cluster_run(&c, 100);
	CHECK_STR(got[0].text, "hello");
	CHECK_STR(got[2].text, "hello");
	CHECK_INT(got[0].count + got[2].count, 2);
	CHECK_INT(got[1].count, 0);
	cluster_end(&c);
}
