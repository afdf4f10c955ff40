/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The etcd API over a real connection: answers, errors, and calls whose client or server
 * disappears.
 */
#include "base/os/file.h"
#include "store/etcd/etcd_error.h"
#include "tests/unit/store/etcd_server/etcd_fixture.h"

static struct fixture f;

static struct fixture_answer get(const char *key, const char *range_end, int64_t revision)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	request.key = DATA(key);
	request.range_end = DATA(range_end);
	request.revision = revision;
	return fixture_call(&f, "/etcdserverpb.KV/Range", &request.base,
			    &etcdserverpb__range_response__descriptor);
}

static struct fixture_answer put(const char *key, const char *value, int64_t lease)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;

	request.key = DATA(key);
	request.value = DATA(value);
	request.lease = lease;
	request.prev_kv = true;
	return fixture_call(&f, "/etcdserverpb.KV/Put", &request.base,
			    &etcdserverpb__put_response__descriptor);
}

static struct fixture_answer delete_range(const char *key, const char *range_end)
{
	Etcdserverpb__DeleteRangeRequest request = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	request.key = DATA(key);
	request.range_end = DATA(range_end);
	return fixture_call(&f, "/etcdserverpb.KV/DeleteRange", &request.base,
			    &etcdserverpb__delete_range_response__descriptor);
}

static struct fixture_answer grant(int64_t id, int64_t ttl)
{
	Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;

	request.id = id;
	request.ttl = ttl;
	return fixture_call(&f, "/etcdserverpb.Lease/LeaseGrant", &request.base,
			    &etcdserverpb__lease_grant_response__descriptor);
}

static struct fixture_answer revoke_lease(int64_t id)
{
	Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

	request.id = id;
	return fixture_call(&f, "/etcdserverpb.Lease/LeaseRevoke", &request.base,
			    &etcdserverpb__lease_revoke_response__descriptor);
}

static void check_failed(struct fixture_answer a, int status, const char *text)
{
	CHECK_STR(a.text, text);
	CHECK_INT(a.status, status);
}

TEST(etcd_server, a_put_is_read_back_with_the_header_of_this_member)
{
	struct fixture_answer a;
	const Etcdserverpb__RangeResponse *range;
	const Etcdserverpb__PutResponse *written;
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "k", "v");
	a = get("k", "", 0);
	range = (const Etcdserverpb__RangeResponse *)a.message;
	CHECK_INT(a.status, 0);
	CHECK_INT(range->header->member_id, 0x1234);
	CHECK_INT(range->header->cluster_id, 77);
	CHECK_INT(range->header->raft_term, 3);
	CHECK_INT(range->header->revision, revision);
	CHECK_INT(range->n_kvs, 1);
	CHECK_INT(range->kvs[0]->mod_revision, revision);
	CHECK(range->kvs[0]->value.len == 1 && range->kvs[0]->value.data[0] == 'v');
	a = put("k", "w", 0);
	written = (const Etcdserverpb__PutResponse *)a.message;
	CHECK_INT(written->header->revision, revision + 1);
	CHECK(written->prev_kv->value.data[0] == 'v');
	a = get("k", "", revision);
	CHECK(((const Etcdserverpb__RangeResponse *)a.message)->kvs[0]->value.data[0] == 'v');
	a = delete_range("", "");
	check_failed(a, 3, "etcdserver: key is not provided");
	fixture_close(&f);
}

TEST(etcd_server, errors_have_the_texts_and_statuses_of_etcd)
{
	Etcdserverpb__CompactionRequest compaction = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	Etcdserverpb__MemberAddRequest member = ETCDSERVERPB__MEMBER_ADD_REQUEST__INIT;
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "k", "1");
	fixture_put(&f, "k", "2");
	check_failed(get("k", "", revision + 100), 11,
		     "etcdserver: mvcc: required revision is a future revision");
	check_failed(put("k", "v", 99), 5, "etcdserver: requested lease not found");
	check_failed(revoke_lease(99), 5, "etcdserver: requested lease not found");
	check_failed(grant(1, INT64_C(9000000001)), 11, "etcdserver: too large lease TTL");
	CHECK_INT(grant(7, 100).status, 0);
	check_failed(grant(7, 100), 9, "etcdserver: lease already exists");
	compaction.revision = revision + 1;
	CHECK_INT(fixture_call(&f, "/etcdserverpb.KV/Compact", &compaction.base,
			       &etcdserverpb__compaction_response__descriptor)
			  .status,
		  0);
	check_failed(get("k", "", revision), 11,
		     "etcdserver: mvcc: required revision has been compacted");
	check_failed(fixture_call(&f, "/etcdserverpb.KV/Compact", &compaction.base,
				  &etcdserverpb__compaction_response__descriptor),
		     11, "etcdserver: mvcc: required revision has been compacted");
	check_failed(fixture_call(&f, "/etcdserverpb.Cluster/MemberAdd", &member.base,
				  &etcdserverpb__member_add_response__descriptor),
		     12, "etcdserver: member changes are not offered over this API");
	CHECK_INT(fixture_call(&f, "/v3lockpb.Lock/Lock", &member.base,
			       &etcdserverpb__member_add_response__descriptor)
			  .status,
		  12);
	single_set_ready(f.store, false);
	check_failed(get("k", "", 0), 14, "etcdserver: no leader");
	check_failed(put("k", "v", 0), 14, "etcdserver: no leader");
	fixture_close(&f);
}

TEST(etcd_server, a_request_above_the_size_limit_is_refused)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	struct fixture_answer a;
	char *value;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	value = arena_alloc(&f.arena, 1600000);
	memset(value, 'x', 1600000);
	request.key = DATA("k");
	request.value = (ProtobufCBinaryData){ .data = (uint8_t *)value, .len = 1500000 };
	a = fixture_call(&f, "/etcdserverpb.KV/Put", &request.base,
			 &etcdserverpb__put_response__descriptor);
	CHECK_INT(a.status, 0);
	a = get("k", "", 0);
	CHECK_INT(((const Etcdserverpb__RangeResponse *)a.message)->kvs[0]->value.len, 1500000);
	CHECK(memcmp(((const Etcdserverpb__RangeResponse *)a.message)->kvs[0]->value.data, value,
		     1500000) == 0);
	request.value.len = 1600000;
	a = fixture_call(&f, "/etcdserverpb.KV/Put", &request.base,
			 &etcdserverpb__put_response__descriptor);
	check_failed(a, 3, "etcdserver: request is too large");
	fixture_close(&f);
}

/* Every range of a transaction may cover everything, so their total size has the same limit as a
 * single range. */
TEST(etcd_server, a_transaction_with_too_large_an_answer_gets_an_error)
{
	Etcdserverpb__PutRequest large = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RangeRequest range = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp *ops[128];
	char key[2] = "a";

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	large.value.len = 1500000;
	large.value.data = arena_alloc(&f.arena, large.value.len);
	memset(large.value.data, 'x', large.value.len);
	for (; key[0] < 'a' + 12; key[0]++) {
		large.key = DATA(key);
		CHECK_INT(fixture_call(&f, "/etcdserverpb.KV/Put", &large.base,
				       &etcdserverpb__put_response__descriptor)
				  .status,
			  0);
	}
	range.key = DATA("a");
	range.range_end = DATA("z");
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	op.request_range = &range;
	for (size_t i = 0; i < ARRAY_SIZE(ops); i++)
		ops[i] = &op;
	request.success = ops;
	request.n_success = ARRAY_SIZE(ops);
	check_failed(fixture_call(&f, "/etcdserverpb.KV/Txn", &request.base,
				  &etcdserverpb__txn_response__descriptor),
		     8, etcd_err_response_too_large.message);
	range.limit = 1;
	request.n_success = 2;
	CHECK_INT(fixture_call(&f, "/etcdserverpb.KV/Txn", &request.base,
			       &etcdserverpb__txn_response__descriptor)
			  .status,
		  0);
	fixture_close(&f);
}

TEST(etcd_server, the_registry_is_read_only_on_a_full_cluster)
{
	const char *refused = etcd_err_own_keys.message;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RequestOp *ops[] = { &op };
	Etcdserverpb__DeleteRangeRequest del = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	fixture_open(&f, &(struct etcd_server_config){ .is_guarded = true });
	check_failed(put("/registry/pods/a", "x", 0), 7, refused);
	check_failed(put("/tripod/hold", "x", 0), 7, refused);
	check_failed(delete_range("/", "0"), 7, refused);
	del.key = DATA("/registry/pods/a");
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	op.request_delete_range = &del;
	txn.n_failure = 1;
	txn.failure = ops;
	check_failed(fixture_call(&f, "/etcdserverpb.KV/Txn", &txn.base,
				  &etcdserverpb__txn_response__descriptor),
		     7, refused);
	CHECK_INT(get("/registry/", "/registry0", 0).status, 0);
	CHECK_INT(put("/elsewhere", "x", 0).status, 0);
	CHECK_INT(grant(7, 100).status, 0);
	CHECK_INT(put("/elsewhere", "x", 7).status, 0);
	CHECK_INT(revoke_lease(7).status, 0);
	CHECK_INT(((const Etcdserverpb__RangeResponse *)get("/elsewhere", "", 0).message)->n_kvs,
		  0);
	check_failed(revoke_lease(7), 5, "etcdserver: requested lease not found");
	fixture_close(&f);
}

TEST(etcd_server, leases_are_granted_queried_and_listed)
{
	Etcdserverpb__LeaseTimeToLiveRequest query = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
	Etcdserverpb__LeaseLeasesRequest list = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
	const Etcdserverpb__LeaseTimeToLiveResponse *t;
	const Etcdserverpb__LeaseGrantResponse *granted;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	granted = (const Etcdserverpb__LeaseGrantResponse *)grant(0, 500).message;
	CHECK(granted->id > 0);
	CHECK_INT(granted->ttl, 500);
	CHECK_INT(put("a", "x", granted->id).status, 0);
	CHECK_INT(put("b", "x", granted->id).status, 0);
	query.id = granted->id;
	query.keys = true;
	t = (const Etcdserverpb__LeaseTimeToLiveResponse *)fixture_call(
		    &f, "/etcdserverpb.Lease/LeaseTimeToLive", &query.base,
		    &etcdserverpb__lease_time_to_live_response__descriptor)
		    .message;
	CHECK_INT(t->grantedttl, 500);
	CHECK(t->ttl > 490 && t->ttl <= 500);
	CHECK_INT(t->n_keys, 2);
	query.id = 12345;
	t = (const Etcdserverpb__LeaseTimeToLiveResponse *)fixture_call(
		    &f, "/etcdserverpb.Lease/LeaseTimeToLive", &query.base,
		    &etcdserverpb__lease_time_to_live_response__descriptor)
		    .message;
	CHECK_INT(t->ttl, -1);
	CHECK_INT(((const Etcdserverpb__LeaseLeasesResponse *)fixture_call(
			   &f, "/etcdserverpb.Lease/LeaseLeases", &list.base,
			   &etcdserverpb__lease_leases_response__descriptor)
			   .message)
			  ->n_leases,
		  1);
	fixture_close(&f);
}

/* ---- clients and servers that disappear ---- */

struct held {
	struct etcd_call call;
	bool done;
	int status;
	char text[128];
};

static void on_held(struct etcd_call *call, int status, const struct err *e, struct bytes reply)
{
	struct held *h = container_of(call, struct held, call);

	h->done = true;
	h->status = status;
	if (e != NULL)
		strncpy(h->text, e->message, sizeof(h->text) - 1);
}

static void start_held(struct held *h, uint64_t timeout_ms)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	h->call.done = on_held;
	request.key = DATA("k");
	CHECK(etcd_call_start(&h->call, etcd_pool_client(f.pool, 0), "/etcdserverpb.KV/Range",
			      timeout_ms, &request.base));
}

TEST(etcd_server, an_answer_after_the_deadline_is_dropped)
{
	struct held h = { 0 };

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	fixture_put(&f, "k", "v");
	single_hold(f.store, true);
	start_held(&h, 50);
	fixture_wait(&f, &h.done);
	CHECK_INT(h.status, 4);
	single_hold(f.store, false);
	CHECK_INT(((const Etcdserverpb__RangeResponse *)get("k", "", 0).message)->n_kvs, 1);
	etcd_call_deinit(&h.call);
	fixture_close(&f);
}

TEST(etcd_server, closing_waits_for_the_store_and_ends_streams)
{
	static struct fixture_watch w;
	struct held h = { 0 };

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	fixture_put(&f, "k", "v");
	fixture_watch_open(&f, &w);
	fixture_watch_create(&w, "k", "", 0, NULL);
	fixture_watch_wait(&w, 1);
	single_hold(f.store, true);
	start_held(&h, 60000);
	fixture_close_server(&f);
	fixture_wait(&f, &w.done);
	CHECK_INT(w.status, 14);
	CHECK_STR(w.text, "etcdserver: server stopped");
	fixture_wait(&f, &h.done); /* Aborted after the grace period. */
	CHECK(!f.server_closed);   /* The store still has the read. */
	single_hold(f.store, false);
	fixture_wait(&f, &f.server_closed);
	fixture_watch_close(&w);
	etcd_call_deinit(&h.call);
	fixture_close(&f);
}

TEST(etcd_server, a_keep_alive_stream_answers_each_lease)
{
	/* Uses the generic client: one call, several messages. */
	Etcdserverpb__LeaseKeepAliveRequest request = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
	struct fixture_answer a;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	CHECK_INT(grant(7, 300).status, 0);
	request.id = 7;
	a = fixture_call(&f, "/etcdserverpb.Lease/LeaseKeepAlive", &request.base,
			 &etcdserverpb__lease_keep_alive_response__descriptor);
	CHECK_INT(a.status, 0);
	CHECK_INT(((const Etcdserverpb__LeaseKeepAliveResponse *)a.message)->ttl, 300);
	request.id = 8;
	a = fixture_call(&f, "/etcdserverpb.Lease/LeaseKeepAlive", &request.base,
			 &etcdserverpb__lease_keep_alive_response__descriptor);
	CHECK_INT(a.status, 0);
	CHECK_INT(((const Etcdserverpb__LeaseKeepAliveResponse *)a.message)->ttl, 0);
	CHECK_INT(((const Etcdserverpb__LeaseKeepAliveResponse *)a.message)->id, 8);
	single_set_ready(f.store, false);
	a = fixture_call(&f, "/etcdserverpb.Lease/LeaseKeepAlive", &request.base,
			 &etcdserverpb__lease_keep_alive_response__descriptor);
	check_failed(a, 14, "etcdserver: no leader");
	fixture_close(&f);
}

TEST(etcd_server, maintenance_reports_the_state_of_the_store)
{
	Etcdserverpb__StatusRequest status = ETCDSERVERPB__STATUS_REQUEST__INIT;
	Etcdserverpb__HashKVRequest hash = ETCDSERVERPB__HASH_KVREQUEST__INIT;
	Etcdserverpb__MoveLeaderRequest move = ETCDSERVERPB__MOVE_LEADER_REQUEST__INIT;
	Etcdserverpb__MemberListRequest list = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
	Etcdserverpb__AlarmRequest alarm = ETCDSERVERPB__ALARM_REQUEST__INIT;
	const Etcdserverpb__StatusResponse *s;
	const Etcdserverpb__HashKVResponse *h;
	const Etcdserverpb__MemberListResponse *m;
	int64_t revision;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	revision = fixture_put(&f, "k", "v");
	s = (const Etcdserverpb__StatusResponse *)fixture_call(
		    &f, "/etcdserverpb.Maintenance/Status", &status.base,
		    &etcdserverpb__status_response__descriptor)
		    .message;
	CHECK_STR(s->version, ETCD_COMPATIBLE_VERSION);
	CHECK_INT(s->leader, 0x1234);
	CHECK_INT(s->raftterm, 3);
	CHECK_INT(s->n_errors, 0);
	CHECK_INT(s->dbsize, 8192);
	CHECK_INT(s->dbsizeinuse, 4096);
	h = (const Etcdserverpb__HashKVResponse *)fixture_call(
		    &f, "/etcdserverpb.Maintenance/HashKV", &hash.base,
		    &etcdserverpb__hash_kvresponse__descriptor)
		    .message;
	CHECK(h->hash != 0);
	CHECK_INT(h->hash_revision, revision);
	list.linearizable = true;
	m = (const Etcdserverpb__MemberListResponse *)fixture_call(
		    &f, "/etcdserverpb.Cluster/MemberList", &list.base,
		    &etcdserverpb__member_list_response__descriptor)
		    .message;
	CHECK_INT(m->n_members, 1);
	CHECK_STR(m->members[0]->clienturls[0], "https://here:2379");
	move.targetid = 99;
	check_failed(fixture_call(&f, "/etcdserverpb.Maintenance/MoveLeader", &move.base,
				  &etcdserverpb__move_leader_response__descriptor),
		     9, "etcdserver: bad leader transferee");
	alarm.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE;
	alarm.memberid = 0x1234;
	alarm.alarm = ETCDSERVERPB__ALARM_TYPE__NOSPACE;
	CHECK_INT(fixture_call(&f, "/etcdserverpb.Maintenance/Alarm", &alarm.base,
			       &etcdserverpb__alarm_response__descriptor)
			  .status,
		  0);
	s = (const Etcdserverpb__StatusResponse *)fixture_call(
		    &f, "/etcdserverpb.Maintenance/Status", &status.base,
		    &etcdserverpb__status_response__descriptor)
		    .message;
	CHECK_INT(s->n_errors, 1);
	CHECK_STR(s->errors[0], "memberID:4660 alarm:NOSPACE ");
	fixture_close(&f);
}

/* ---- snapshots ---- */

struct snapshot {
	uint8_t data[500000];
	size_t len;
	size_t messages;
	bool done;
	int status;
};

static void on_snapshot_message(struct grpc_client_call *call, struct bytes packed)
{
	struct snapshot *s = grpc_client_call_data(call);
	Etcdserverpb__SnapshotResponse *r =
		etcdserverpb__snapshot_response__unpack(NULL, packed.len, packed.data);

	CHECK(r != NULL && s->len + r->blob.len <= sizeof(s->data));
	CHECK_STR(r->version, "tripod-snapshot-1");
	memcpy(s->data + s->len, r->blob.data, r->blob.len);
	s->len += r->blob.len;
	s->messages++;
	if (s->len <= 400000)
		CHECK_INT(r->remaining_bytes, 400000 - s->len);
	etcdserverpb__snapshot_response__free_unpacked(r, NULL);
}

static void on_snapshot_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct snapshot *s = grpc_client_call_data(call);

	s->done = true;
	s->status = status;
}

TEST(etcd_server, a_snapshot_is_sent_in_pieces_followed_by_its_hash)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_snapshot_message,
							 .on_done = on_snapshot_done };
	static struct snapshot s;
	Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	struct grpc_client_call *call;

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	call = grpc_client_call(etcd_pool_client(f.pool, 0), "/etcdserverpb.Maintenance/Snapshot",
				0, &ops, &s);
	grpc_client_send(call, &request.base);
	grpc_client_half_close(call);
	fixture_wait(&f, &s.done);
	CHECK_INT(s.status, 0);
	CHECK_INT(s.len, 400000 + 32);
	for (uint32_t i = 0; i < 100000; i++)
		CHECK(memcmp(s.data + 4 * i, &i, 4) == 0);
	CHECK_INT(s.data[400000], 7);
	CHECK_INT(s.messages, 8);

	/* When a client disconnects in the middle, the file is deleted with the call. */
	s = (struct snapshot){ 0 };
	call = grpc_client_call(etcd_pool_client(f.pool, 0), "/etcdserverpb.Maintenance/Snapshot",
				0, &ops, &s);
	grpc_client_send(call, &request.base);
	grpc_client_cancel(call);
	fixture_wait(&f, &s.done);
	fixture_close(&f);
}

/* ---- failures of each method ---- */

#define REQUEST(type, name, ...)                                                                   \
	&(Etcdserverpb__##type##Request){                                                          \
		PROTOBUF_C_MESSAGE_INIT(&etcdserverpb__##name##_request__descriptor), __VA_ARGS__  \
	}                                                                                          \
		 .base

static struct held call_method(const char *method, const ProtobufCMessage *request,
			       uint64_t timeout_ms)
{
	struct held h = { .call.done = on_held };

	CHECK(etcd_call_start(&h.call, etcd_pool_client(f.pool, 0),
			      arena_printf(&f.arena, "/etcdserverpb.%s", method), timeout_ms,
			      request));
	fixture_wait(&f, &h.done);
	etcd_call_deinit(&h.call);
	return h;
}

TEST(etcd_server, each_method_reports_a_missing_leader_and_outlasts_its_client)
{
	const struct {
		const char *method;
		const ProtobufCMessage *request;
		bool is_never_held;
	} calls[] = {
		{ "KV/Range", REQUEST(Range, range, .key = DATA("k")) },
		{ "KV/Put", REQUEST(Put, put, .key = DATA("k")) },
		{ "KV/DeleteRange", REQUEST(DeleteRange, delete_range, .key = DATA("k")) },
		{ "KV/Txn", REQUEST(Txn, txn) },
		{ "KV/Compact", REQUEST(Compaction, compaction, .revision = 1) },
		{ "Lease/LeaseGrant", REQUEST(LeaseGrant, lease_grant, .ttl = 60, .id = 1) },
		{ "Lease/LeaseKeepAlive", REQUEST(LeaseKeepAlive, lease_keep_alive, .id = 1) },
		{ "Lease/LeaseTimeToLive", REQUEST(LeaseTimeToLive, lease_time_to_live, .id = 1) },
		{ "Lease/LeaseLeases", REQUEST(LeaseLeases, lease_leases) },
		{ "Lease/LeaseRevoke", REQUEST(LeaseRevoke, lease_revoke, .id = 1) },
		{ "Cluster/MemberList", REQUEST(MemberList, member_list, .linearizable = true) },
		{ "Maintenance/Alarm",
		  REQUEST(Alarm, alarm,
			  .action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE,
			  .alarm = ETCDSERVERPB__ALARM_TYPE__NOSPACE) },
		{ "Maintenance/Snapshot", REQUEST(Snapshot, snapshot) },
		{ "Maintenance/Defragment", REQUEST(Defragment, defragment), true },
		{ "Maintenance/MoveLeader", REQUEST(MoveLeader, move_leader, .targetid = 0x1234),
		  true },
	};

	for (int is_guarded = 0; is_guarded < 2; is_guarded++) {
		fixture_open(&f, &(struct etcd_server_config){ .is_guarded = is_guarded });
		for (size_t i = 0; i < ARRAY_SIZE(calls); i++) {
			struct held h;

			single_set_ready(f.store, false);
			h = call_method(calls[i].method, calls[i].request, 60000);
			CHECK_STR(h.status == 14 ? h.text : calls[i].method,
				  "etcdserver: no leader");
			single_set_ready(f.store, true);
			if (calls[i].is_never_held)
				continue;
			single_hold(f.store, true);
			CHECK_INT(call_method(calls[i].method, calls[i].request, 10).status, 4);
			/* The server has seen the end of that call when it answers the next. */
			CHECK_INT(call_method("Maintenance/Status", REQUEST(Status, status), 60000)
					  .status,
				  0);
			single_hold(f.store, false);
			CHECK_INT(get("k", "", 0).status, 0);
		}
		fixture_close(&f);
	}
}

TEST(etcd_server, impossible_maintenance_is_refused_with_its_reason)
{
	const struct {
		const char *method;
		const ProtobufCMessage *request;
		const struct err *refusal;
	} calls[] = {
		{ "Cluster/MemberRemove", REQUEST(MemberRemove, member_remove, .id = 1),
		  &etcd_err_member_not_found },
		{ "Cluster/MemberRemove", REQUEST(MemberRemove, member_remove, .id = 0x1234),
		  &etcd_err_not_enough_started },
		{ "Cluster/MemberAdd", REQUEST(MemberAdd, member_add),
		  &etcd_err_no_member_changes },
		{ "Maintenance/HashKV",
		  &(Etcdserverpb__HashKVRequest){
			  PROTOBUF_C_MESSAGE_INIT(&etcdserverpb__hash_kvrequest__descriptor),
			  .revision = 99 }
			   .base,
		  &etcd_err_future_revision },
		{ "Maintenance/Alarm",
		  REQUEST(Alarm, alarm,
			  .action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE,
			  .alarm = ETCDSERVERPB__ALARM_TYPE__CORRUPT),
		  &etcd_err_no_corrupt_alarm },
		{ "Maintenance/Downgrade", REQUEST(Downgrade, downgrade), &etcd_err_no_downgrade },
	};

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	for (size_t i = 0; i < ARRAY_SIZE(calls); i++) {
		const struct held h = call_method(calls[i].method, calls[i].request, 60000);

		CHECK_STR(h.text, arena_printf(&f.arena, "%.*s", (int)sizeof(h.text) - 1,
					       calls[i].refusal->message));
	}
	fixture_close(&f);
}

static void remove_file(const char *path)
{
	CHECK_INT(unlink(path), 0);
}

static void cut_file(const char *path)
{
	CHECK_INT(truncate(path, 1000), 0);
}

static void make_unreadable(const char *path)
{
	remove_file(path);
	CHECK_OK(dir_make(path, 0700));
}

TEST(etcd_server, a_snapshot_that_cannot_be_read_ends_with_an_error)
{
	static const struct {
		void (*spoil)(const char *path);
		const char *text;
	} cases[] = { { remove_file, "cannot open" },
		      { cut_file, "was truncated" },
		      { make_unreadable, "cannot read" } };

	fixture_open(&f, &(struct etcd_server_config){ 0 });
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct held h;

		single_spoil_snapshots(f.store, cases[i].spoil);
		h = call_method("Maintenance/Snapshot", REQUEST(Snapshot, snapshot), 60000);
		CHECK(h.status != 0 && strstr(h.text, cases[i].text) != NULL);
	}
	fixture_close(&f);
}
