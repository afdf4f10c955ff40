/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The end of Events over a real state machine, on virtual time: an hour after their last write,
 * after changes of the leader too, and also those that were stored before this process began.
 */
#include <urcu/urcu-memb.h>

#include "api/machinery/codec/codec.h"
#include "api/machinery/timestamp.h"
#include "master/control/control.h"
#include "tests/lib/test.h"
#include "tests/unit/store/etcd_single.h"

#define MINUTE_MS 60000

struct bench {
	struct world *world;
	struct store *store;
	struct config keys;
	struct control_config config;
	struct control_lane lane;
	void *sweep;
	struct store_write write;
	size_t closed;
	struct arena arena;
};

static void run_for(struct bench *b, uint64_t ms)
{
	world_run_until(b->world, world_now_ms(b->world) + ms);
}

static void on_closed(void *data)
{
	((struct bench *)data)->closed++;
}

static void on_component_closed(void *data)
{
	struct control_lane *lane = data;

	lane->closed = NULL; /* Tests open another component. */
	on_closed(container_of(lane, struct bench, lane));
}

static void open_sweep(struct bench *b)
{
	b->sweep = control_events.open(&b->lane);
}

static void lead(struct bench *b)
{
	struct store_status st;

	store_status_get(b->store, &st);
	control_events.lead(b->sweep, st.term);
}

static size_t count_events(struct bench *b)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result;

	range.key = (ProtobufCBinaryData){ .len = 1, .data = (uint8_t *)"/" };
	range.range_end = (ProtobufCBinaryData){ .len = 1, .data = (uint8_t *)"0" };
	range.count_only = true;
	store_range_now(b->store, &range, &b->arena, &result);
	return (size_t)result.count;
}

static void close_sweep(struct bench *b)
{
	b->closed = 0;
	b->lane.closed = on_component_closed;
	control_events.close(b->sweep);
	run_for(b, 1000);
	CHECK_INT(b->closed, 1);
}

static struct bench *bench_open(int64_t ttl_ms)
{
	struct bench *b = NEW(struct bench);

	b->world = world_new(test_seed());
	urcu_memb_register_thread();
	b->lane.loop = world_loop_new(b->world, "control");
	b->store = single_open(b->lane.loop, test_dir());
	b->keys.event_ttl_ms = ttl_ms;
	b->config = (struct control_config){ .store = b->store, .keys = &b->keys };
	b->lane.config = &b->config;
	return b;
}

static void bench_close(struct bench *b)
{
	close_sweep(b);
	single_close(b->store, on_closed, b);
	run_for(b, 1000);
	arena_deinit(&b->arena);
	world_free(b->world);
	urcu_memb_unregister_thread();
	free(b);
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	CHECK(result->err == NULL);
}

static void write_command(struct bench *b, const Tripod__Log__Command *command)
{
	b->write = (struct store_write){ .command = command,
					 .loop = b->lane.loop,
					 .done = on_written };
	store_write_submit(b->store, &b->write);
	run_for(b, 1);
}

static const char *time_text(struct bench *b, int64_t ms_ago)
{
	const struct timestamp t = { .seconds = (loop_wall_ms(b->lane.loop) - ms_ago) / 1000 };
	char *text = arena_alloc(&b->arena, TIMESTAMP_TEXT_MAX);

	timestamp_format(&t, false, text);
	return text;
}

static const char *key_of(struct bench *b, const char *name)
{
	return arena_printf(&b->arena, "/registry/events/default/%s", name);
}

/* As the API server stores it: made and last changed so long ago. */
static void put_event(struct bench *b, const char *name, int64_t made_ms_ago,
		      int64_t changed_ms_ago, int64_t lease)
{
	const char *json = arena_printf(
		&b->arena,
		"{\"metadata\":{\"name\":\"%s\",\"namespace\":\"default\",\"creationTimestamp\":"
		"\"%s\",\"managedFields\":[{\"manager\":\"m\",\"operation\":\"Update\","
		"\"apiVersion\":\"v1\",\"time\":\"%s\"}]},\"lastTimestamp\":\"2100-01-01T00:00:00Z"
		"\"}",
		name, time_text(b, made_ms_ago), time_text(b, changed_ms_ago));
	const char *key = key_of(b, name);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT, *ops = &op;
	const struct type t = type_builtin(K8S_CORE_V1_EVENT);
	scoped_buf out = { 0 };
	struct value v;

	CHECK_OK(codec_json_read(&b->arena, t, BYTES_STR(json), NULL, &v));
	codec_storage_write(t, NULL, &v, &out);
	put.key = (ProtobufCBinaryData){ .len = strlen(key), .data = (uint8_t *)key };
	put.value = (ProtobufCBinaryData){ .len = out.len, .data = out.data };
	put.lease = lease;
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.success = &ops;
	txn.n_success = 1;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	write_command(b, &command);
}

static void grant_lease(struct bench *b, int64_t id)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant grant = TRIPOD__LOG__LEASE_GRANT__INIT;

	grant.id = id;
	grant.ttl = 1000000;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	command.lease_grant = &grant;
	write_command(b, &command);
}

static bool is_there(struct bench *b, const char *name)
{
	struct store_kv *kv = store_get_now(b->store, BYTES_STR(key_of(b, name)), NULL);

	store_kv_unref(kv);
	return kv != NULL;
}

TEST(control_events, an_event_is_deleted_an_hour_after_its_last_write)
{
	struct bench *b = bench_open(0);

	open_sweep(b);
	lead(b);
	put_event(b, "once", 0, 0, 0);
	put_event(b, "again", 0, 0, 0);
	run_for(b, 30 * MINUTE_MS);
	put_event(b, "again", 30 * MINUTE_MS, 0, 0);
	run_for(b, 29 * MINUTE_MS);
	CHECK(is_there(b, "once"));
	run_for(b, 3 * MINUTE_MS);
	CHECK(!is_there(b, "once"));
	run_for(b, 27 * MINUTE_MS);
	CHECK(is_there(b, "again"));
	run_for(b, 3 * MINUTE_MS);
	CHECK(!is_there(b, "again"));
	bench_close(b);
}

TEST(control_events, a_new_leader_does_not_prolong_events)
{
	struct bench *b = bench_open(0);

	open_sweep(b); /* It is a follower at first. */
	put_event(b, "one", 0, 0, 0);
	run_for(b, 59 * MINUTE_MS);
	lead(b);
	run_for(b, 3 * MINUTE_MS);
	CHECK(!is_there(b, "one"));
	put_event(b, "two", 0, 0, 0);
	control_events.stop(b->sweep);
	run_for(b, 120 * MINUTE_MS);
	CHECK(is_there(b, "two")); /* Another master deletes them. */
	lead(b);
	run_for(b, 2000);
	CHECK(!is_there(b, "two"));
	bench_close(b);
}

TEST(control_events, events_from_before_the_start_expire_on_time)
{
	struct bench *b = bench_open(0);

	put_event(b, "old", 300 * MINUTE_MS, 70 * MINUTE_MS, 0);
	put_event(b, "changed", 300 * MINUTE_MS, 10 * MINUTE_MS, 0);
	put_event(b, "of-a-wrong-clock", -9999 * MINUTE_MS, -9999 * MINUTE_MS, 0);
	open_sweep(b);
	lead(b);
	run_for(b, 2000);
	CHECK(!is_there(b, "old"));
	CHECK(is_there(b, "changed"));
	run_for(b, 52 * MINUTE_MS);
	CHECK(!is_there(b, "changed"));
	CHECK(is_there(b, "of-a-wrong-clock"));
	run_for(b, 10 * MINUTE_MS);
	CHECK(!is_there(b, "of-a-wrong-clock"));
	bench_close(b);
}

TEST(control_events, thousands_of_events_expire_in_a_few_log_entries)
{
	struct bench *b = bench_open(10 * MINUTE_MS);
	struct store_status before, after;

	open_sweep(b);
	lead(b);
	for (int i = 0; i < 3000; i++)
		put_event(b, arena_printf(&b->arena, "e-%d", i), 0, 0, 0);
	run_for(b, 9 * MINUTE_MS);
	CHECK_INT(count_events(b), 3000);
	store_status_get(b->store, &before);
	run_for(b, 3 * MINUTE_MS);
	CHECK_INT(count_events(b), 0);
	store_status_get(b->store, &after);
	CHECK(after.applied_index - before.applied_index <= 12);
	bench_close(b);
}

TEST(control_events, events_with_an_etcd_lease_or_disabled_expiry_stay)
{
	struct bench *b = bench_open(0);

	grant_lease(b, 5);
	put_event(b, "leased", 300 * MINUTE_MS, 300 * MINUTE_MS, 5);
	put_event(b, "old", 300 * MINUTE_MS, 300 * MINUTE_MS, 0);
	b->keys.event_ttl_ms = -1;
	open_sweep(b);
	lead(b);
	run_for(b, 70 * MINUTE_MS);
	CHECK(is_there(b, "old"));
	close_sweep(b);
	b->keys.event_ttl_ms = 0;
	open_sweep(b);
	lead(b);
	run_for(b, 70 * MINUTE_MS);
	CHECK(!is_there(b, "old"));
	CHECK(is_there(b, "leased"));
	bench_close(b);
}
