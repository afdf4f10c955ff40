/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implementation of cluster.h. A message is a post to the receiver's loop; two members are
 * connected while both run.
 */
#include "tests/unit/store/cluster.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <urcu/urcu-memb.h>

#include "base/limits.h"
#include "base/os/file.h"

struct memory_transport {
	struct transport super;
	struct node *node;
	const struct transport_events *events;
	void *data;
	struct blob *hello;
	uint64_t raft_id;
	bool started;
	uint32_t generation[NODES_MAX]; /* Of the connection to each member. */
	bool up[NODES_MAX];
	void (*on_bulk)(void *data, const char *peer, struct bytes header, const char *path);
	void *bulk_data;
	struct {
		void (*done)(void *data, const char *peer, const struct err *e);
		void *data;
	} files[NODES_MAX];
	void (*stopped)(void *data);
	void *stopped_data;
	struct loop_post stop_post;
};

enum packet_kind { PACKET_UP, PACKET_DOWN, PACKET_MESSAGE, PACKET_FILE, PACKET_FILE_DONE };
struct packet {
	struct list link; /* On its way; messages to a dead loop are freed at the end. */
	struct loop_post post;
	struct cluster *cluster;
	enum packet_kind kind;
	size_t from, to;
	uint32_t generation;
	uint64_t raft_id;
	bool flag;
	char path[200];
	size_t len;
	uint8_t data[];
};

static struct memory_transport *transport_of(struct transport *t)
{
	return container_of(t, struct memory_transport, super);
}

static void arrive(struct loop_post *post)
{
	struct packet *p = container_of(post, struct packet, post);
	struct node *to = &p->cluster->nodes[p->to];
	struct memory_transport *t = to->transport;
	const char *from = p->cluster->nodes[p->from].name;
	struct err failed = ERR_STATIC(ERR_UNAVAILABLE, "the receiver refused");

	list_remove(&p->link);
	if (t == NULL || !t->started || p->generation != t->generation[p->from]) {
		free(p);
		return;
	}
	switch (p->kind) {
	case PACKET_UP:
		t->up[p->from] = true;
		t->events->on_up(t->data, from, p->raft_id, BYTES(p->data, p->len));
		break;
	case PACKET_DOWN:
		if (t->up[p->from])
			t->events->on_down(t->data, from, p->flag);
		t->up[p->from] = false;
		break;
	case PACKET_MESSAGE:
		if (t->up[p->from])
			t->events->on_message(t->data, from, p->raft_id, BYTES(p->data, p->len));
		break;
	case PACKET_FILE:
		t->on_bulk(t->bulk_data, from, BYTES(p->data, p->len), p->path);
		break;
	case PACKET_FILE_DONE:
		if (t->files[p->from].done != NULL) {
			void (*done)(void *data, const char *peer, const struct err *e) =
				t->files[p->from].done;

			t->files[p->from].done = NULL;
			done(t->files[p->from].data, from, p->flag ? NULL : &failed);
		}
		break;
	}
	free(p);
}

static void send_packet(struct cluster *c, enum packet_kind kind, size_t from, size_t to,
			struct bytes data, bool flag, const char *path)
{
	struct packet *p = mem_zalloc(sizeof(*p) + data.len);
	struct memory_transport *t = c->nodes[to].transport;
	const struct memory_transport *sender = c->nodes[from].transport;

	p->cluster = c;
	p->kind = kind;
	p->from = from;
	p->to = to;
	p->flag = flag;
	p->generation = t->generation[from];
	p->raft_id = sender != NULL ? sender->raft_id : 0;
	p->len = data.len;
	if (data.len > 0)
		memcpy(p->data, data.data, data.len);
	if (path != NULL)
		snprintf(p->path, sizeof(p->path), "%s", path);
	list_push_back(&c->packets, &p->link);
	loop_post(c->nodes[to].loop, &p->post, arrive);
}

/* Both ends start again; messages on their way are lost. */
static void reconnect(struct cluster *c, size_t a, size_t b, bool refused)
{
	struct memory_transport *ta = c->nodes[a].transport;
	struct memory_transport *tb = c->nodes[b].transport;
	bool both = ta != NULL && ta->started && tb != NULL && tb->started && !c->cut[a][b] &&
		    !c->cut[b][a];

	if (ta != NULL && ta->started) {
		ta->generation[b]++;
		send_packet(c, PACKET_DOWN, b, a, BYTES(NULL, 0), refused, NULL);
	}
	if (tb != NULL && tb->started) {
		tb->generation[a]++;
		send_packet(c, PACKET_DOWN, a, b, BYTES(NULL, 0), refused, NULL);
	}
	if (both) {
		send_packet(c, PACKET_UP, b, a, blob_bytes(tb->hello), false, NULL);
		send_packet(c, PACKET_UP, a, b, blob_bytes(ta->hello), false, NULL);
	}
}

static struct err *transport_start(struct transport *transport,
				   const struct transport_events *events, void *data)
{
	struct memory_transport *t = transport_of(transport);
	struct cluster *c = t->node->cluster;

	t->events = events;
	t->data = data;
	t->started = true;
	for (size_t i = 0; i < c->count; i++) {
		if (i != t->node->number)
			reconnect(c, t->node->number, i, false);
	}
	return NULL;
}

static void transport_set_hello(struct transport *transport, struct bytes hello)
{
	struct memory_transport *t = transport_of(transport);
	struct cluster *c = t->node->cluster;
	Tripod__Peer__Hello *h = tripod__peer__hello__unpack(NULL, hello.len, hello.data);

	CHECK(h != NULL);
	t->raft_id = h->raft_id;
	tripod__peer__hello__free_unpacked(h, NULL);
	blob_unref(t->hello);
	t->hello = blob_new(hello.data, hello.len);
	for (size_t i = 0; t->started && i < c->count; i++) {
		if (i != t->node->number)
			reconnect(c, t->node->number, i, false);
	}
}

static size_t number_of(struct cluster *c, const char *name)
{
	for (size_t i = 0; i < c->count; i++) {
		if (strcmp(c->nodes[i].name, name) == 0)
			return i;
	}
	CHECK(false);
	return 0;
}

static bool transport_send(struct transport *transport, const char *peer,
			   const struct transport_part *parts, size_t count, bool droppable)
{
	struct memory_transport *t = transport_of(transport);
	struct cluster *c = t->node->cluster;
	size_t to = number_of(c, peer);
	scoped_buf all = { 0 };

	for (size_t i = 0; i < count; i++)
		buf_add(&all, parts[i].bytes.data, parts[i].bytes.len);
	CHECK(all.len > 0 && all.len <= (size_t)LIMIT_PEER_FRAME_BYTES); /* As in peer_link.c. */
	if (!t->up[to])
		return false;
	c->messages++;
	c->message_bytes += all.len;
	if (c->nodes[to].transport == NULL || c->cut[t->node->number][to] ||
	    rng_chance(world_rng(c->world), c->drop_per_mille))
		return true;
	send_packet(c, PACKET_MESSAGE, t->node->number, to, buf_bytes(&all), false, NULL);
	return true;
}

static struct err *
transport_send_file(struct transport *transport, const char *peer, struct bytes header,
		    const char *path,
		    void (*done)(void *data, const char *peer, const struct err *e), void *data)
{
	struct memory_transport *t = transport_of(transport);
	struct cluster *c = t->node->cluster;
	size_t to = number_of(c, peer);
	char command[512];
	char target[200];

	if (!t->up[to] || c->nodes[to].transport == NULL)
		return err_new(ERR_UNAVAILABLE, "not connected");
	if (t->files[to].done != NULL)
		return err_new(ERR_CONFLICT, "a file is under way");
	snprintf(target, sizeof(target), "%s/bulk-%s.db", c->nodes[to].dir, t->node->name);
	snprintf(command, sizeof(command), "cp %s %s", path, target);
	CHECK_INT(system(command), 0);
	t->files[to].done = done;
	t->files[to].data = data;
	c->files_sent++;
	send_packet(c, PACKET_FILE, t->node->number, to, header, false, target);
	return NULL;
}

static void transport_set_bulk(struct transport *transport, const char *dir,
			       void (*on_bulk)(void *data, const char *peer, struct bytes header,
					       const char *path),
			       void *data)
{
	struct memory_transport *t = transport_of(transport);

	t->on_bulk = on_bulk;
	t->bulk_data = data;
}

static void transport_bulk_done(struct transport *transport, const char *peer, const struct err *e)
{
	struct memory_transport *t = transport_of(transport);
	struct cluster *c = t->node->cluster;
	size_t to = number_of(c, peer);

	if (c->nodes[to].transport != NULL)
		send_packet(c, PACKET_FILE_DONE, t->node->number, to, BYTES(NULL, 0), e == NULL,
			    NULL);
}

static void stop_done(struct loop_post *post)
{
	struct memory_transport *t = container_of(post, struct memory_transport, stop_post);
	struct err ended = ERR_STATIC(ERR_CLOSED, "the transport has ended");
	struct cluster *c = t->node->cluster;

	for (size_t i = 0; i < c->count; i++) {
		if (t->files[i].done != NULL)
			t->files[i].done(t->files[i].data, c->nodes[i].name, &ended);
	}
	t->stopped(t->stopped_data);
}

static void transport_stop(struct transport *transport, void (*stopped)(void *data), void *data)
{
	struct memory_transport *t = transport_of(transport);
	struct cluster *c = t->node->cluster;

	t->started = false;
	t->stopped = stopped;
	t->stopped_data = data;
	for (size_t i = 0; i < c->count; i++) {
		if (i != t->node->number)
			reconnect(c, t->node->number, i, false);
	}
	loop_post(t->node->loop, &t->stop_post, stop_done);
}

static void transport_free(struct transport *transport)
{
	struct memory_transport *t = transport_of(transport);

	blob_unref(t->hello);
	t->node->transport = NULL;
	free(t);
}

/* Every node reaches every other one. */
static struct err *transport_set_peer(struct transport *t, const char *name, const char *address)
{
	return NULL;
}

static bool transport_remove_peer(struct transport *t, const char *name)
{
	return true;
}

static const struct transport_ops memory_ops = {
	.start = transport_start,
	.set_hello = transport_set_hello,
	.send = transport_send,
	.send_file = transport_send_file,
	.set_bulk = transport_set_bulk,
	.bulk_done = transport_bulk_done,
	.set_peer = transport_set_peer,
	.remove_peer = transport_remove_peer,
	.stop = transport_stop,
	.free = transport_free,
};

/* ---- a disk that fills up: the real one, except for calls that allocate blocks ---- */

struct filling_disk {
	struct disk super;
	struct disk *real;
	struct node *node;
};
struct filling_file {
	struct disk_file super;
	struct disk_file *real;
	struct filling_disk *disk;
};

static struct disk *real_disk(struct disk *d)
{
	return container_of(d, struct filling_disk, super)->real;
}

static struct disk_file *real_file(struct disk_file *f)
{
	return container_of(f, struct filling_file, super)->real;
}

static void filling_close(struct disk_file *f)
{
	real_file(f)->ops->close(real_file(f));
	free(container_of(f, struct filling_file, super));
}

static struct err *filling_read(struct disk_file *f, uint64_t offset, void *p, size_t len,
				size_t *ret_len)
{
	return real_file(f)->ops->read(real_file(f), offset, p, len, ret_len);
}

static struct err *filling_write(struct disk_file *f, uint64_t offset, const void *p, size_t len)
{
	return real_file(f)->ops->write(real_file(f), offset, p, len);
}

static struct err *filling_sync(struct disk_file *f)
{
	return real_file(f)->ops->sync(real_file(f));
}

static struct err *filling_size(struct disk_file *f, uint64_t *ret_size)
{
	return real_file(f)->ops->size(real_file(f), ret_size);
}

static struct err *filling_allocate(struct disk_file *f, uint64_t size)
{
	if (container_of(f, struct filling_file, super)->disk->node->disk_full)
		return err_new(ERR_NO_SPACE, "the disk is full");
	return real_file(f)->ops->allocate(real_file(f), size);
}

static const struct disk_ops filling_file_ops = {
	.close = filling_close,
	.read = filling_read,
	.write = filling_write,
	.sync = filling_sync,
	.size = filling_size,
	.allocate = filling_allocate,
};

static struct err *filling_open(struct disk *d, const char *name, bool create,
				struct disk_file **ret)
{
	struct filling_file *f = NEW(struct filling_file);
	struct err *e = real_disk(d)->ops->open(real_disk(d), name, create, &f->real);

	if (e != NULL) {
		free(f);
		return e;
	}
	f->super.ops = &filling_file_ops;
	f->disk = container_of(d, struct filling_disk, super);
	*ret = &f->super;
	return NULL;
}

static bool filling_has_lost_name(struct disk *d, const char *name, struct disk_file *f)
{
	return real_disk(d)->ops->has_lost_name(real_disk(d), name, real_file(f));
}

static struct err *filling_rename(struct disk *d, const char *from, const char *to)
{
	return real_disk(d)->ops->rename(real_disk(d), from, to);
}

static struct err *filling_unlink(struct disk *d, const char *name)
{
	return real_disk(d)->ops->unlink(real_disk(d), name);
}

static struct err *filling_list(struct disk *d, struct arena *a, const char ***ret_names,
				size_t *ret_count)
{
	return real_disk(d)->ops->list(real_disk(d), a, ret_names, ret_count);
}

static struct err *filling_space(struct disk *d, int64_t *ret_free_bytes, int64_t *ret_total_bytes)
{
	*ret_total_bytes = INT64_C(1) << 30;
	*ret_free_bytes = container_of(d, struct filling_disk, super)->node->disk_full
				  ? 0
				  : *ret_total_bytes / 2;
	return NULL;
}

static void filling_free(struct disk *d)
{
	real_disk(d)->ops->free(real_disk(d));
	free(container_of(d, struct filling_disk, super));
}

static struct disk *filling_disk(struct node *n, struct disk *real)
{
	static const struct disk_ops ops = {
		.open = filling_open,
		.has_lost_name = filling_has_lost_name,
		.rename = filling_rename,
		.unlink = filling_unlink,
		.list = filling_list,
		.space = filling_space,
		.free = filling_free,
	};
	struct filling_disk *d = NEW(struct filling_disk);

	d->real = real;
	d->super.ops = &ops;
	d->node = n;
	return &d->super;
}

/* ---- the cluster ---- */

static void on_fatal(void *data, struct err *e)
{
	struct node *n = data;

	n->failed = e;
}

void cluster_init(struct cluster *c, size_t count)
{
	*c = (struct cluster){ .count = count, .compact_age_ms = -1 };
	list_init(&c->packets);
	urcu_memb_register_thread();
	c->world = world_new(test_seed());
	for (size_t i = 0; i < count; i++) {
		struct node *n = &c->nodes[i];

		n->cluster = c;
		n->number = i;
		snprintf(n->name, sizeof(n->name), "m%zu", i + 1);
		snprintf(n->dir, sizeof(n->dir), "%s/m%zu", test_dir(), i + 1);
		c->peers[i] =
			(struct store_peer_config){ .name = n->name, .address = "10.0.0.1:2379" };
		CHECK_OK(dir_make(n->dir, 0700));
	}
}

struct transport *cluster_transport(struct cluster *c, size_t number)
{
	struct node *n = &c->nodes[number];

	n->transport = NEW(struct memory_transport);
	n->transport->super.ops = &memory_ops;
	n->transport->node = n;
	return &n->transport->super;
}

struct err *cluster_try_start(struct cluster *c, size_t number)
{
	static const char *const urls[] = { "https://10.0.0.1:2379", NULL };
	struct node *n = &c->nodes[number];
	struct store_config config = {
		.name = n->name,
		.cluster = "test",
		.dir = n->dir,
		.peers = c->peers,
		.peer_count = c->count,
		.witness = n->witness,
		.client_urls = urls,
		.peer_urls = urls,
		.api_url = "",
		.compact_age_ms = c->compact_age_ms,
		.quota_bytes = c->quota_bytes,
		.vault = c->vault,
		.disk_reserve_bytes = 16 * 1024 * 1024,
	};
	struct store_environment environment = {
		.on_fatal = on_fatal,
		.data = n,
		.log_entries_max = c->log_entries_max,
		.wal_segment_bytes = c->segment_bytes != 0 ? c->segment_bytes : 256 * 1024,
	};
	struct disk *disk;
	struct err *e;

	CHECK(n->store == NULL);
	TRY(disk_posix_open(n->dir, &disk));
	n->loop = world_loop_new(c->world, n->name);
	config.loop = n->loop;
	environment.transport = cluster_transport(c, number);
	environment.disk = filling_disk(n, disk);
	e = store_open_with(&config, &environment, &n->store);
	if (e != NULL) {
		world_loop_kill(n->loop);
		transport_free(environment.transport);
		filling_free(environment.disk);
	}
	return e;
}

void cluster_start(struct cluster *c, size_t number)
{
	CHECK_OK(cluster_try_start(c, number));
}

void cluster_start_all(struct cluster *c)
{
	for (size_t i = 0; i < c->count; i++) {
		if (c->nodes[i].store == NULL)
			cluster_start(c, i);
	}
}

void cluster_kill(struct cluster *c, size_t number)
{
	struct node *n = &c->nodes[number];

	world_loop_kill(n->loop);
	n->transport->started = false;
	store_kill(n->store);
	n->store = NULL;
	for (size_t i = 0; i < c->count; i++) {
		if (i != number && c->nodes[i].transport != NULL)
			reconnect(c, number, i, !c->cut[number][i]);
	}
	if (n->failed != NULL)
		err_free(n->failed);
	n->failed = NULL;
}

static void closed(void *data)
{
	*(bool *)data = true;
}

void cluster_close(struct cluster *c, size_t number)
{
	struct node *n = &c->nodes[number];
	uint64_t end = world_now_ms(c->world) + 20000;
	bool is_closed = false;

	store_close(n->store, closed, &is_closed);
	while (!is_closed) {
		CHECK(world_step(c->world));
		CHECK(world_now_ms(c->world) < end);
	}
	n->store = NULL;
	world_loop_kill(n->loop);
}

void cluster_wipe(struct cluster *c, size_t number)
{
	char command[256];

	CHECK(c->nodes[number].store == NULL);
	snprintf(command, sizeof(command), "rm -rf %s/*", c->nodes[number].dir);
	CHECK_INT(system(command), 0);
}

void cluster_cut(struct cluster *c, size_t number, bool cut)
{
	c->alone[number] = cut;
	for (size_t i = 0; i < c->count; i++) {
		if (i == number)
			continue;
		c->cut[i][number] = c->cut[number][i] = cut;
		if (!cut)
			reconnect(c, number, i, false);
	}
}

void cluster_end(struct cluster *c)
{
	struct list *link;

	for (size_t i = 0; i < c->count; i++) {
		if (c->nodes[i].store != NULL)
			cluster_kill(c, i);
	}
	world_free(c->world);
	while ((link = list_pop_front(&c->packets)) != NULL)
		free(container_of(link, struct packet, link));
	urcu_memb_unregister_thread();
}

static void check_alive(struct cluster *c)
{
	for (size_t i = 0; i < c->count; i++) {
		if (c->nodes[i].failed != NULL)
			test_fail(__FILE__, __LINE__, "%s failed: %s", c->nodes[i].name,
				  c->nodes[i].failed->message);
	}
}

void cluster_run(struct cluster *c, uint64_t ms)
{
	world_run_until(c->world, world_now_ms(c->world) + ms);
	check_alive(c);
}

bool cluster_ready(struct cluster *c, size_t number)
{
	struct store_status st;

	if (c->nodes[number].store == NULL)
		return false;
	store_status_get(c->nodes[number].store, &st);
	return st.ready;
}

size_t cluster_leader(struct cluster *c, uint64_t within_ms)
{
	uint64_t end = world_now_ms(c->world) + within_ms;

	while (world_now_ms(c->world) < end) {
		size_t leader = NODES_MAX;
		bool ready = true;

		for (size_t i = 0; i < c->count; i++) {
			struct store_status st;

			if (c->nodes[i].store == NULL || c->alone[i])
				continue;
			store_status_get(c->nodes[i].store, &st);
			ready = ready && st.ready;
			if (st.role == STORE_LEADER)
				leader = i;
		}
		if (ready && leader < NODES_MAX)
			return leader;
		cluster_run(c, 5);
	}
	test_fail(__FILE__, __LINE__, "no leader within %llu ms", (unsigned long long)within_ms);
}

struct put {
	struct store_write write;
	bool done;
	enum err_code code;
};

static void put_done(struct store_write *w, const struct store_result *result)
{
	struct put *p = container_of(w, struct put, write);

	CHECK(!p->done);
	p->done = true;
	p->code = result->err != NULL ? result->err->code : ERR_OK;
}

void cluster_until(struct cluster *c, const bool *flag)
{
	uint64_t end = world_now_ms(c->world) + 60000;

	while (!*flag) {
		CHECK(world_step(c->world));
		CHECK(world_now_ms(c->world) < end);
	}
	check_alive(c);
}

enum err_code cluster_command(struct cluster *c, size_t number, const Tripod__Log__Command *command,
			      uint64_t timeout_ms)
{
	struct put p = { .write = { .command = command,
				    .loop = c->nodes[number].loop,
				    .timeout_ms = timeout_ms,
				    .done = put_done } };

	store_write_submit(c->nodes[number].store, &p.write);
	cluster_until(c, &p.done);
	return p.code;
}

static void put_submit(struct cluster *c, size_t number, struct put *p, const char *key,
		       struct bytes value)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;
	Tripod__Log__Op *ops[] = { &op };
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;

	put.key = (ProtobufCBinaryData){ .data = (uint8_t *)key, .len = strlen(key) };
	put.value = (ProtobufCBinaryData){ .data = (uint8_t *)value.data, .len = value.len };
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.n_success = 1;
	txn.success = ops;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	*p = (struct put){
		.write = { .command = &command, .loop = c->nodes[number].loop, .done = put_done }
	};
	store_write_submit(c->nodes[number].store, &p->write);
}

enum err_code cluster_put(struct cluster *c, size_t number, const char *key, const char *value)
{
	struct put p;

	put_submit(c, number, &p, key, BYTES_STR(value));
	while (!p.done)
		CHECK(world_step(c->world));
	check_alive(c);
	return p.code;
}

size_t cluster_put_many(struct cluster *c, size_t number, const char *prefix, size_t first,
			size_t n, size_t value_bytes)
{
	struct put *puts = mem_zalloc(n * sizeof(*puts));
	scoped_free uint8_t *value = mem_zalloc(value_bytes);
	size_t failed = 0;
	char key[64];

	for (size_t i = 0; i < n; i++) {
		snprintf(key, sizeof(key), "%s%06zu", prefix, first + i);
		put_submit(c, number, &puts[i], key, BYTES(value, value_bytes));
	}
	for (size_t i = 0; i < n; i++) {
		while (!puts[i].done)
			CHECK(world_step(c->world));
		failed += puts[i].code != ERR_OK;
	}
	free(puts);
	check_alive(c);
	return failed;
}

struct get {
	struct store_read read;
	bool done;
	enum err_code code;
	char *value;
	size_t size;
};

static void get_done(struct store_read *r, const struct store_range_result *result)
{
	struct get *g = container_of(r, struct get, read);

	g->done = true;
	g->code = result->err != NULL ? result->err->code : ERR_OK;
	g->value[0] = '\0';
	if (result->kv_count == 1) {
		struct bytes v = store_kv_value(result->kvs[0]);

		snprintf(g->value, g->size, "%.*s", (int)v.len, (const char *)v.data);
	}
}

enum err_code cluster_get(struct cluster *c, size_t number, const char *key, char *value,
			  size_t size)
{
	struct get g = { .value = value, .size = size };

	g.read = (struct store_read){ .range = TRIPOD__LOG__RANGE__INIT,
				      .loop = c->nodes[number].loop,
				      .done = get_done };
	g.read.range.key = (ProtobufCBinaryData){ .data = (uint8_t *)key, .len = strlen(key) };
	store_read_submit(c->nodes[number].store, &g.read);
	while (!g.done)
		CHECK(world_step(c->world));
	check_alive(c);
	return g.code;
}

void cluster_check_equal(struct cluster *c)
{
	const struct node *first = NULL;

	for (size_t i = 0; i < c->count; i++) {
		const struct node *n = &c->nodes[i];

		if (n->store == NULL)
			continue;
		if (first == NULL)
			first = n;
		CHECK_INT(state_meta(store_state(n->store))->applied_index,
			  state_meta(store_state(first->store))->applied_index);
		CHECK(state_hash(store_state(n->store)) == state_hash(store_state(first->store)));
	}
}
