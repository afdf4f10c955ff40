/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: decoded messages and received databases at three real members of a store, in virtual
 * time. The input consists of steps, each after one byte with its length. Its first byte selects:
 *
 *   'l', 'f'  the rest is a message from a follower to the first leader, or the other way
 *   'L', 'F'  the same with a Hello
 *   'c'       the next database gets a number in a column: the column's index, then the number
 *   'b'       the same with bytes
 *   'p'       the next database is overwritten at an offset: two bytes for that, then the content
 *   'h'       fields that replace those in the header of the next database
 *   's'       the follower falls behind and receives a database
 *   'w'       only as the first step: the follower is a witness
 *   else      each member writes and reads a key, and time passes
 *
 * A member may stop with an error, since a peer that breaks the rules of Raft can make it unsafe to
 * go on. It must not crash or hang, and its requests end.
 */
#include <fcntl.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "base/log.h"
#include "store/store_private.h"
#include "tests/fuzz/fuzz_parts.h"
#include "tests/lib/test.h"
#include "tests/unit/store/cluster.h"

#define MEMBERS        3
#define STEPS_MAX      64
#define REQUEST_MS_MAX 60000

static const char *const columns[] = {
	"meta SET format",
	"meta SET applied_index",
	"meta SET applied_term",
	"meta SET conf_index",
	"meta SET conf",
	"meta SET revision",
	"meta SET compact_revision",
	"meta SET next_id",
	"meta SET swept_id",
	"meta SET swept_revision",
	"history SET id",
	"history SET revision",
	"history SET key",
	"history SET create_revision",
	"history SET version",
	"history SET lease",
	"history SET value",
	"lease SET id",
	"lease SET ttl",
	"requests SET member",
	"requests SET data",
	"member SET member",
	"member SET info",
};

struct requests {
	struct store_write write;
	struct store_read read;
	unsigned running;
};

static struct lab {
	char dir[64];
	struct cluster cluster;
	struct node *leader, *follower;
	struct requests requests[MEMBERS];
	struct bytes changes[STEPS_MAX]; /* Steps for the next database. */
	size_t change_count;
} lab;

/* ---- what the cluster of the unit tests needs ---- */

void test_fail(const char *file, int line, const char *fmt, ...)
{
	va_list arguments;

	fprintf(stderr, "%s:%d: ", file, line);
	va_start(arguments, fmt);
	vfprintf(stderr, fmt, arguments);
	va_end(arguments);
	abort();
}

uint64_t test_seed(void)
{
	return 1;
}

const char *test_dir(void)
{
	return lab.dir;
}

/* ---- a database on its way ---- */

static uint64_t read_number(struct bytes little_endian)
{
	uint64_t number = 0;

	for (size_t i = little_endian.len; i-- > 0;)
		number = number << 8 | little_endian.data[i];
	return number;
}

/* It has no effect if an earlier step has damaged the file. */
static void change_column(const char *path, bool is_number, struct bytes rest)
{
	scoped_free char *text =
		mem_printf("UPDATE OR IGNORE %s = ?",
			   columns[read_number(take_bytes(&rest, 1)) % ARRAY_SIZE(columns)]);
	sqlite3_stmt *update = NULL;
	sqlite3 *db;

	ASSERT(sqlite3_open(path, &db) == SQLITE_OK);
	if (sqlite3_prepare_v2(db, text, -1, &update, NULL) == SQLITE_OK) {
		if (is_number)
			sqlite3_bind_int64(update, 1, (int64_t)read_number(rest));
		else
			sqlite3_bind_blob(update, 1, rest.data, (int)rest.len, SQLITE_STATIC);
		sqlite3_step(update);
	}
	sqlite3_finalize(update);
	sqlite3_close(db);
}

static void overwrite_file(const char *path, struct bytes rest)
{
	scoped_fd fd = open(path, O_WRONLY | O_CLOEXEC);
	const uint64_t offset = read_number(take_bytes(&rest, 2));

	ASSERT(pwrite(fd, rest.data, rest.len, (off_t)offset) == (ssize_t)rest.len);
}

__typeof__(raft_snapshot_received) __wrap_raft_snapshot_received, __real_raft_snapshot_received;

void __wrap_raft_snapshot_received(void *data, const char *peer, struct bytes header,
				   const char *path)
{
	scoped_buf changed = { 0 };

	buf_add(&changed, header.data, header.len);
	for (size_t i = 0; i < lab.change_count; i++) {
		struct bytes rest = lab.changes[i];
		const uint8_t kind = take_bytes(&rest, 1).data[0];

		if (kind == 'h')
			buf_add(&changed, rest.data, rest.len);
		else if (kind == 'p')
			overwrite_file(path, rest);
		else
			change_column(path, kind == 'c', rest);
	}
	lab.change_count = 0;
	__real_raft_snapshot_received(data, peer, buf_bytes(&changed), path);
}

/* ---- steps ---- */

/* The input ends with the first member that stops, whose process would be gone. */
static bool has_stopped(void)
{
	for (size_t i = 0; i < MEMBERS; i++) {
		if (lab.cluster.nodes[i].failed != NULL)
			return true;
	}
	return false;
}

static void pass_time(uint64_t ms)
{
	struct world *world = lab.cluster.world;
	const uint64_t until_ms = world_now_ms(world) + ms;

	while (!has_stopped() && world_now_ms(world) < until_ms)
		ASSERT(world_step(world));
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	container_of(w, struct requests, write)->running--;
}

static void on_read(struct store_read *r, const struct store_range_result *result)
{
	container_of(r, struct requests, read)->running--;
}

static void begin_requests(const struct node *n)
{
	struct requests *r = &lab.requests[n->number];
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT, *ops = &op;
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;

	if (r->running > 0 || n->witness)
		return;
	*r = (struct requests){
		.write = { .command = &command, .loop = n->loop, .done = on_written },
		.read = { .range = TRIPOD__LOG__RANGE__INIT, .loop = n->loop, .done = on_read },
		.running = 2,
	};
	r->read.range.key = put.key = (ProtobufCBinaryData){ 1, (uint8_t *)"k" };
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.n_success = 1;
	txn.success = &ops;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	store_write_submit(n->store, &r->write);
	store_read_submit(n->store, &r->read);
}

static void use_store(void)
{
	for (size_t i = 0; i < MEMBERS && !has_stopped(); i++)
		begin_requests(&lab.cluster.nodes[i]);
	pass_time(300);
}

static void deliver_message(const struct node *from, const struct node *to, bool is_hello,
			    struct bytes packed)
{
	const struct transport_events *events = &store_transport_events;
	const struct store_peer *p = store_peer_by_name(to->store, from->name);

	if (p != NULL)
		(is_hello ? events->on_up : events->on_message)(to->store, from->name, p->raft_id,
								packed);
	pass_time(1);
}

static void send_database(void)
{
	bool *loses_messages = &lab.cluster.cut[lab.leader->number][lab.follower->number];
	struct store_peer *p;

	*loses_messages = true;
	use_store();
	p = store_peer_by_name(lab.leader->store, lab.follower->name);
	if (p != NULL && !has_stopped())
		raft_snapshot_send(lab.leader->store, p);
	pass_time(300);
	*loses_messages = false;
}

static void run_step(struct bytes step)
{
	struct bytes rest = step;
	const uint64_t kind = read_number(take_bytes(&rest, 1));

	if (kind == 'l' || kind == 'L')
		deliver_message(lab.follower, lab.leader, kind == 'L', rest);
	else if (kind == 'f' || kind == 'F')
		deliver_message(lab.leader, lab.follower, kind == 'F', rest);
	else if (kind == 'c' || kind == 'b' || kind == 'p' || kind == 'h')
		lab.changes[lab.change_count++] = step;
	else if (kind == 's')
		send_database();
	else
		use_store();
}

static void open_lab(bool has_witness)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant grant = TRIPOD__LOG__LEASE_GRANT__INIT;
	struct cluster *c = &lab.cluster;

	log_level_min = getenv("FUZZ_SHOW") != NULL ? LOG_INFO : LOG_ERROR;
	lab = (struct lab){ .dir = "/dev/shm/tripod-fuzz-XXXXXX" };
	ASSERT(mkdtemp(lab.dir) != NULL);
	cluster_init(c, MEMBERS);
	c->nodes[MEMBERS - 1].witness = has_witness;
	cluster_start_all(c);
	lab.leader = &c->nodes[cluster_leader(c, 3000)];
	lab.follower = &c->nodes[has_witness ? MEMBERS - 1 : (lab.leader->number + 1) % MEMBERS];
	ASSERT(lab.leader != lab.follower);
	grant.id = 1;
	grant.ttl = 60;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	command.lease_grant = &grant;
	ASSERT(cluster_command(c, lab.leader->number, &command, 0) == ERR_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes rest = BYTES(data, size);
	uint64_t until_ms;

	open_lab(size >= 2 && data[1] == 'w');
	for (size_t i = 0; i < STEPS_MAX && rest.len > 0 && !has_stopped(); i++)
		run_step(take_message(&rest));
	use_store();
	until_ms = world_now_ms(lab.cluster.world) + REQUEST_MS_MAX;
	for (size_t i = 0; i < MEMBERS; i++) {
		while (lab.requests[i].running > 0 && !has_stopped()) {
			ASSERT(world_now_ms(lab.cluster.world) < until_ms);
			pass_time(100);
		}
		if (lab.cluster.nodes[i].failed != NULL)
			fuzz_show(BYTES_STR(lab.cluster.nodes[i].failed->message));
	}
	cluster_end(&lab.cluster);
	ASSERT(disk_remove(lab.dir) == NULL);
	return 0;
}
