/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: server, store and client for the tests of the etcd API. The loop runs in slices on the
 * test's thread.
 */
#include "tests/unit/store/etcd_server/etcd_fixture.h"

#include <stdio.h>
#include <urcu/urcu-memb.h>

static void on_closed(void *data)
{
	*(bool *)data = true;
}

struct slice {
	struct loop_timer timer;
	struct fixture *f;
	const bool *what;
};

static void on_slice(struct loop_timer *timer)
{
	struct slice *s = container_of(timer, struct slice, timer);

	if (*s->what)
		loop_stop(s->f->loop);
	else
		loop_timer_start(timer, 1);
}

void fixture_wait(struct fixture *f, const bool *what)
{
	struct slice s = { .f = f, .what = what };

	if (*what)
		return;
	loop_timer_init(&s.timer, f->loop, on_slice);
	loop_timer_start(&s.timer, 0);
	loop_run(f->loop);
}

static void open_with(struct fixture *f, const struct etcd_server_config *config, bool needs_leader)
{
	struct etcd_server_config c = *config;
	const char *endpoint;

	*f = (struct fixture){ 0 };
	urcu_memb_register_thread();
	arena_init(&f->arena, 0);
	f->loop = loop_new("test");
	f->store = single_open(f->loop, test_dir());
	c.store = f->store;
	CHECK_OK(address_parse("127.0.0.1:0", &c.address));
	CHECK_OK(etcd_server_open(f->loop, &c, &f->server));
	endpoint = etcd_server_address(f->server);
	CHECK_OK(etcd_pool_open(&(struct etcd_pool_config){ .loop = f->loop,
							    .endpoints = &endpoint,
							    .endpoint_count = 1,
							    .connections = 1,
							    .connect_timeout_ms = 5000,
							    .needs_leader = needs_leader },
				&f->pool));
}

void fixture_open(struct fixture *f, const struct etcd_server_config *config)
{
	open_with(f, config, false);
}

void fixture_open_needs_leader(struct fixture *f)
{
	open_with(f, &(struct etcd_server_config){ 0 }, true);
}

void fixture_close_server(struct fixture *f)
{
	etcd_server_close(f->server, 1000, on_closed, &f->server_closed);
	f->server = NULL;
}

void fixture_close(struct fixture *f)
{
	bool pool_closed = false, store_closed = false;

	etcd_pool_close(f->pool, on_closed, &pool_closed);
	fixture_wait(f, &pool_closed);
	if (f->server != NULL)
		fixture_close_server(f);
	fixture_wait(f, &f->server_closed);
	single_close(f->store, on_closed, &store_closed);
	fixture_wait(f, &store_closed);
	loop_free(f->loop);
	arena_deinit(&f->arena);
	urcu_memb_unregister_thread();
}

/* ---- unary ---- */

struct unary {
	struct etcd_call call;
	struct fixture *f;
	const ProtobufCMessageDescriptor *descriptor;
	struct fixture_answer answer;
	bool done;
};

static void on_answer(struct etcd_call *call, int status, const struct err *e, struct bytes reply)
{
	struct unary *u = container_of(call, struct unary, call);
	ProtobufCAllocator allocator = { .alloc = arena_protobuf_alloc,
					 .free = arena_protobuf_free,
					 .allocator_data = &u->f->arena };

	u->answer.status = status;
	if (e != NULL)
		snprintf(u->answer.text, sizeof(u->answer.text), "%s", e->message);
	else
		u->answer.message =
			protobuf_c_message_unpack(u->descriptor, &allocator, reply.len, reply.data);
	u->done = true;
}

struct fixture_answer fixture_call(struct fixture *f, const char *path,
				   const ProtobufCMessage *request,
				   const ProtobufCMessageDescriptor *answer)
{
	struct unary u = { .f = f, .descriptor = answer };

	u.call.done = on_answer;
	CHECK(etcd_call_start(&u.call, etcd_pool_client(f->pool, 0), path, 10000, request));
	fixture_wait(f, &u.done);
	etcd_call_deinit(&u.call);
	CHECK(u.answer.status != 0 || u.answer.message != NULL);
	return u.answer;
}

int64_t fixture_put(struct fixture *f, const char *key, const char *value)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	struct fixture_answer a;

	request.key = DATA(key);
	request.value = DATA(value);
	a = fixture_call(f, "/etcdserverpb.KV/Put", &request.base,
			 &etcdserverpb__put_response__descriptor);
	CHECK_INT(a.status, 0);
	return ((Etcdserverpb__PutResponse *)a.message)->header->revision;
}

/* ---- watches ---- */

static void on_watch_message(struct grpc_client_call *call, struct bytes packed)
{
	struct fixture_watch *w = grpc_client_call_data(call);
	Etcdserverpb__WatchResponse *r =
		etcdserverpb__watch_response__unpack(NULL, packed.len, packed.data);

	CHECK(r != NULL);
	CHECK(w->count < ARRAY_SIZE(w->answers));
	w->answers[w->count++] = r;
	w->enough = w->count >= w->wanted;
}

static void on_watch_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct fixture_watch *w = grpc_client_call_data(call);

	w->call = NULL;
	w->done = true;
	w->status = status;
	if (e != NULL)
		snprintf(w->text, sizeof(w->text), "%s", e->message);
}

static const struct grpc_client_call_ops watch_ops = { .on_message = on_watch_message,
						       .on_done = on_watch_done };

void fixture_watch_open(struct fixture *f, struct fixture_watch *w)
{
	memset(w, 0, sizeof(*w));
	w->f = f;
	w->call = grpc_client_call(etcd_pool_client(f->pool, 0), "/etcdserverpb.Watch/Watch", 0,
				   &watch_ops, w);
	CHECK(w->call != NULL);
}

void fixture_watch_create(struct fixture_watch *w, const char *key, const char *range_end,
			  int64_t start_revision,
			  void (*more)(Etcdserverpb__WatchCreateRequest *request))
{
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;

	create.key = DATA(key);
	create.range_end = DATA(range_end);
	create.start_revision = start_revision;
	if (more != NULL)
		more(&create);
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	grpc_client_send(w->call, &request.base);
}

void fixture_watch_cancel(struct fixture_watch *w, int64_t id)
{
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchCancelRequest cancel = ETCDSERVERPB__WATCH_CANCEL_REQUEST__INIT;

	cancel.watch_id = id;
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST;
	request.cancel_request = &cancel;
	grpc_client_send(w->call, &request.base);
}

void fixture_watch_progress(struct fixture_watch *w)
{
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchProgressRequest progress = ETCDSERVERPB__WATCH_PROGRESS_REQUEST__INIT;

	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST;
	request.progress_request = &progress;
	grpc_client_send(w->call, &request.base);
}

void fixture_watch_wait(struct fixture_watch *w, size_t count)
{
	w->wanted = count;
	w->enough = w->count >= count;
	fixture_wait(w->f, &w->enough);
}

void fixture_watch_close(struct fixture_watch *w)
{
	if (!w->done)
		grpc_client_cancel(w->call);
	fixture_wait(w->f, &w->done);
	for (size_t i = 0; i < w->count; i++)
		etcdserverpb__watch_response__free_unpacked(w->answers[i], NULL);
}
