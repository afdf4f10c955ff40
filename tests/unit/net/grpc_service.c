/* SPDX-License-Identifier: Apache-2.0 */
/* See grpc_service.h. */
#include "tests/unit/net/grpc_service.h"

#include "base/cause/cause.h"
#include "proto/out/etcd/rpc.pb-c.h"

atomic_int service_calls, service_dones, service_messages;

/* State of a handler. */
struct job {
	struct grpc_call *call;
	struct loop_timer timer;
	const Text *text;
	long count, size, sent;
	long bytes;
};

static Text text_of(const char *s)
{
	Text t = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;

	t.service = (char *)s;
	return t;
}

static void job_timer(struct loop_timer *timer)
{
	struct job *j = container_of(timer, struct job, timer);

	if (j->text != NULL)
		grpc_reply(j->call, &j->text->base);
	else
		grpc_resume(j->call);
}

static struct job *job_of(struct grpc_call *call)
{
	struct job *j = call->data;

	if (j == NULL) {
		CHECK(loop_is_current(call->loop));
		j = ARENA_NEW(call->arena, struct job);
		j->call = call;
		loop_timer_init(&j->timer, call->loop, job_timer);
		call->data = j;
		atomic_fetch_add(&service_calls, 1);
	}
	return j;
}

static void done(struct grpc_call *call)
{
	struct job *j = call->data;

	if (j == NULL)
		return; /* No message came. */
	loop_timer_stop(&j->timer);
	atomic_fetch_add(&service_dones, 1);
}

static void echo(struct grpc_call *call, const ProtobufCMessage *m)
{
	job_of(call);
	grpc_reply(call, m);
}

static void later(struct grpc_call *call, const ProtobufCMessage *m)
{
	struct job *j = job_of(call);

	j->text = (const Text *)m; /* A unary request lives as long as the call. */
	loop_timer_start(&j->timer, 20);
}

static void fail(struct grpc_call *call, const ProtobufCMessage *m)
{
	job_of(call);
	grpc_finish(call, err_because(CAUSE(DiskFull),
				      err_new(ERR_PRECONDITION, "not 100%% good: \xc3\xa9\n")));
}

static void hold(struct grpc_call *call, const ProtobufCMessage *m)
{
	job_of(call);
}

static void fill(struct grpc_call *call)
{
	struct job *j = call->data;
	char *s = mem_zalloc((size_t)j->size + 1);
	char number[16];
	bool writable = true;

	memset(s, 'd', (size_t)j->size);
	while (writable && j->sent < j->count) {
		Text t = text_of(s);

		snprintf(number, sizeof(number), "%08d", (int)j->sent);
		if (j->size >= 8)
			memcpy(s, number, 8);
		j->sent += 1;
		writable = grpc_send(call, &t.base);
	}
	free(s);
	if (j->sent == j->count && writable)
		grpc_finish(call, NULL);
}

static void download(struct grpc_call *call, const ProtobufCMessage *m)
{
	struct job *j = job_of(call);

	CHECK_INT(sscanf(((const Text *)m)->service, "%ld %ld", &j->count, &j->size), 2);
	fill(call);
}

static void upload(struct grpc_call *call, const ProtobufCMessage *m)
{
	struct job *j = job_of(call);

	j->count += 1;
	j->bytes += (long)strlen(((const Text *)m)->service);
	atomic_fetch_add(&service_messages, 1);
}

static void slow(struct grpc_call *call, const ProtobufCMessage *m)
{
	struct job *j = job_of(call);

	upload(call, m);
	grpc_pause(call);
	loop_timer_start(&j->timer, 1);
}

static void upload_end(struct grpc_call *call)
{
	struct job *j = job_of(call);
	char s[60];
	Text t = text_of(s);

	snprintf(s, sizeof(s), "%ld %ld", j->count, j->bytes);
	grpc_reply(call, &t.base);
}

static void chat(struct grpc_call *call, const ProtobufCMessage *m)
{
	job_of(call);
	if (strcmp(((const Text *)m)->service, "stop") != 0 && !grpc_send(call, m))
		grpc_pause(call);
}

static void quit(struct grpc_call *call, const ProtobufCMessage *m)
{
	if (strcmp(((const Text *)m)->service, "quit") == 0)
		grpc_finish(call, err_new(ERR_CONFLICT, "had enough"));
	chat(call, m); /* After the end this does nothing. */
}

static void nested(struct grpc_call *call, const ProtobufCMessage *m)
{
	Text t = text_of("fine");

	job_of(call);
	grpc_reply(call, &t.base);
}

#define TEXT                                                                                       \
	.request = &grpc__health__v1__health_check_request__descriptor,                            \
	.response = &grpc__health__v1__health_check_request__descriptor, .on_done = done

static const struct grpc_method methods[] = {
	{ .path = "/test.Echo/Echo", TEXT, .on_message = echo },
	{ .path = "/test.Echo/Later", TEXT, .on_message = later },
	{ .path = "/test.Echo/Fail", TEXT, .on_message = fail },
	{ .path = "/test.Echo/Hold", TEXT, .on_message = hold },
	{ .path = "/test.Echo/Download", TEXT, .on_message = download, .on_writable = fill },
	{ .path = "/test.Echo/Upload",
	  TEXT,
	  .client_streaming = true,
	  .on_message = upload,
	  .on_half_close = upload_end },
	{ .path = "/test.Echo/Slow",
	  TEXT,
	  .client_streaming = true,
	  .on_message = slow,
	  .on_half_close = upload_end },
	{ .path = "/test.Echo/Chat",
	  TEXT,
	  .client_streaming = true,
	  .on_message = chat,
	  .on_writable = grpc_resume },
	{ .path = "/test.Echo/Quit", TEXT, .client_streaming = true, .on_message = quit },
	{ .path = "/test.Echo/Nested",
	  .request = &etcdserverpb__txn_request__descriptor,
	  .response = &grpc__health__v1__health_check_request__descriptor,
	  .on_message = nested,
	  .on_done = done },
};

const struct grpc_service test_service = {
	.name = "test.Echo",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
};

/* ---- the client ---- */

static void on_down(void *data, const struct err *e)
{
	struct caller *c = data;

	c->downs += 1;
	c->client = NULL;
	c->down_failed = e != NULL;
	if (e != NULL)
		snprintf(c->down_message, sizeof(c->down_message), "%s", e->message);
	loop_stop(c->loop);
}

static void on_limit(struct loop_timer *timer)
{
	struct caller *c = container_of(timer, struct caller, limit);

	test_fail(__FILE__, __LINE__, "%d calls do not end", c->under_way);
}

void caller_open(struct caller *c, const char *address, struct tls *tls, const char *server_name)
{
	struct grpc_client_config config = {
		.tls = tls,
		.server_name = server_name,
		.connect_timeout_ms = 5000,
		.on_down = on_down,
		.data = c,
	};

	*c = (struct caller){ .loop = loop_new("caller") };
	loop_timer_init(&c->limit, c->loop, on_limit);
	CHECK_OK(address_parse(address, &config.address));
	CHECK_OK(grpc_client_open(c->loop, &config, &c->client));
}

void caller_run(struct caller *c)
{
	loop_timer_start(&c->limit, 30000);
	if (c->under_way > 0)
		loop_run(c->loop);
	loop_timer_stop(&c->limit);
}

void caller_run_until_down(struct caller *c)
{
	loop_timer_start(&c->limit, 30000);
	while (c->downs == 0)
		loop_run(c->loop);
	loop_timer_stop(&c->limit);
}

void caller_close(struct caller *c)
{
	if (c->client != NULL) {
		grpc_client_close(c->client);
		caller_run_until_down(c);
		CHECK(!c->down_failed);
	}
	CHECK_INT(c->downs, 1);
	CHECK_INT(c->under_way, 0);
	loop_free(c->loop);
}

static void keep_text(char *to, size_t size, struct bytes packed)
{
	Text *t = (Text *)protobuf_c_message_unpack(
		&grpc__health__v1__health_check_request__descriptor, NULL, packed.len, packed.data);

	snprintf(to, size, "%s", t == NULL ? "(not a text)" : t->service);
	if (t != NULL)
		protobuf_c_message_free_unpacked(&t->base, NULL);
}

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	struct test_call *t = grpc_client_call_data(call);

	CHECK_INT(t->status, -2);
	if (t->messages == 0)
		keep_text(t->first, sizeof(t->first), packed);
	keep_text(t->last, sizeof(t->last), packed);
	buf_reset(&t->packed);
	buf_add(&t->packed, packed.data, packed.len);
	t->messages += 1;
	t->bytes += packed.len;
	if (t->messages == t->cancel_at)
		grpc_client_cancel(call);
	if (t->messages == t->stop_at)
		loop_stop(t->caller->loop);
}

static void on_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct test_call *t = grpc_client_call_data(call);

	CHECK_INT(t->status, -2); /* Once. */
	CHECK((status == 0) == (e == NULL));
	t->status = status;
	t->code = e == NULL ? ERR_OK : e->code;
	t->cause = e == NULL ? NULL : e->cause;
	if (e != NULL)
		snprintf(t->error, sizeof(t->error), "%s", e->message);
	t->call = NULL;
	buf_deinit(&t->packed);
	if (--t->caller->under_way == 0)
		loop_stop(t->caller->loop);
}

static void on_writable(struct grpc_client_call *call)
{
	struct test_call *t = grpc_client_call_data(call);

	t->writable += 1;
	loop_stop(t->caller->loop);
}

void caller_call(struct caller *c, struct test_call *t, const char *method, uint64_t timeout_ms,
		 const char *text, bool end)
{
	static const struct grpc_client_call_ops ops = {
		.on_message = on_message,
		.on_done = on_done,
		.on_writable = on_writable,
	};
	char path[300];

	snprintf(path, sizeof(path), "%s%s", method[0] == '/' ? "" : "/test.Echo/", method);
	*t = (struct test_call){
		.caller = c, .status = -2, .cancel_at = t->cancel_at, .stop_at = t->stop_at
	};
	c->under_way += 1;
	t->call = grpc_client_call(c->client, path, timeout_ms, &ops, t);
	CHECK(t->call != NULL);
	if (text != NULL)
		caller_send(t, text);
	if (end)
		grpc_client_half_close(t->call);
}

bool caller_send(struct test_call *t, const char *text)
{
	Text m = text_of(text);

	return grpc_client_send(t->call, &m.base);
}
