/* SPDX-License-Identifier: Apache-2.0 */
/* io: blocking requests of commands to a master, over gRPC and the REST API. */
#include "daemon/client/request.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/cause/causes.h"
#include "daemon/client/rpc.h"
#include "net/http/http_client.h"
#include "base/os/system_clock.h"
#include "net/tls/tls.h"
#include "base/encoding.h"
#include "daemon/client/terminal.h"

#define ANSWER_MS 60000
#define TICK_MS   UINT64_C(5000)
#define REPLY_MAX ((size_t)64 << 20)
#define VALUE_BYTES_MIN                                                                            \
	16 /* Of `reply_max`, for each value. Objects of Kubernetes have about 25. */
#define CONTENT_JSON "application/json"

struct err *request_open_tls(const char *dir, const char *ca, const char *identity,
			     const char *alpn, struct tls **ret)
{
	scoped_arena a = { 0 };
	const struct tls_config config = { .cert_file =
						   arena_printf(&a, "%s/%s.crt", dir, identity),
					   .key_file = arena_printf(&a, "%s/%s.key", dir, identity),
					   .ca_file = arena_printf(&a, "%s/%s.crt", dir, ca),
					   .alpn = (const char *[]){ alpn, NULL } };

	return tls_open(&config, ret);
}

bool request_is_unanswered(const struct err *e)
{
	return e != NULL &&
	       (e->code == ERR_UNAVAILABLE || e->code == ERR_CLOSED || e->code == ERR_TIMEOUT);
}

/* ---- waiting ---- */

static void end_pause(struct loop_timer *timer)
{
	loop_stop(timer->loop);
}

void request_pause(uint64_t ms)
{
	struct loop *loop = loop_new("pause");
	struct loop_timer timer;

	loop_timer_init(&timer, loop, end_pause);
	loop_timer_start(&timer, ms);
	loop_run(loop);
	loop_free(loop);
}

static bool wait_because(struct wait *w, const char *reason)
{
	uint64_t now_ms = system_monotonic_ms();

	w->begun_ms = w->begun_ms ?: now_ms;
	if (now_ms - w->begun_ms >= w->within_ms)
		return false;
	if (now_ms - w->begun_ms >= 1000)
		progress_slowly("waiting for %s (%d s)%s%s", w->subject,
				(int)((now_ms - w->begun_ms) / 1000), reason[0] != '\0' ? ": " : "",
				reason);
	request_pause(w->pause_ms);
	return true;
}

bool wait_again(struct wait *w)
{
	return wait_because(w, "");
}

bool wait_retry(struct wait *w, struct err *e)
{
	if (e == NULL || !wait_because(w, e->message))
		return false;
	err_free(e);
	return true;
}

/* ---- gRPC ---- */

struct grpc_request {
	struct rpc rpc;
	const ProtobufCMessageDescriptor *reply;
	ProtobufCAllocator allocator;
	void *answer;
};

static struct err *on_answer(struct rpc *r, struct bytes packed)
{
	struct grpc_request *q = container_of(r, struct grpc_request, rpc);

	if (q->answer == NULL && q->reply != NULL)
		q->answer =
			protobuf_c_message_unpack(q->reply, &q->allocator, packed.len, packed.data);
	return NULL;
}

struct err *request_grpc(const struct request_target *to, const char *path,
			 const ProtobufCMessage *message, const ProtobufCMessageDescriptor *reply,
			 struct arena *a, void *ret)
{
	struct grpc_request q = { { on_answer },
				  reply,
				  { arena_protobuf_alloc, arena_protobuf_free, a } };

	TRY(rpc_call(&q.rpc, to, path, to->timeout_ms ?: ANSWER_MS, message));
	memcpy(ret, &q.answer, sizeof(q.answer));
	return q.answer != NULL
		       ? NULL
		       : err_new(ERR_PROTOCOL, "%s sent no valid answer", to->address.text);
}

struct err *request_send(const struct request_target *to, const char *path,
			 const ProtobufCMessage *message)
{
	struct grpc_request q = { .rpc.on_response = on_answer };

	return rpc_call(&q.rpc, to, path, to->timeout_ms ?: ANSWER_MS, message);
}

struct err *request_status(const struct request_target *to, struct arena *a,
			   Tripod__V1__ClusterStatus **ret)
{
	Tripod__V1__StatusRequest request = TRIPOD__V1__STATUS_REQUEST__INIT;

	return request_grpc(to, "/tripod.v1.State/Status", &request.base,
			    &tripod__v1__cluster_status__descriptor, a, ret);
}

/* ---- REST ---- */

struct rest_request {
	struct http_request http;
	struct http_header headers[3];
	struct request_job *job;
	size_t *running;
	struct loop *loop;
	struct loop_timer tick;
	const char *subject;
	uint64_t timeout_ms, waited_ms;
	struct buf body;
	int status;
	struct err *error;
};

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	container_of(r, struct rest_request, http)->status = status;
}

static void on_body(struct http_request *r, struct bytes part)
{
	struct rest_request *q = container_of(r, struct rest_request, http);
	const size_t limit = q->job->reply_max != 0 ? q->job->reply_max : REPLY_MAX;

	if (q->body.len + part.len <= limit) {
		buf_add(&q->body, part.data, part.len);
		return;
	}
	if (q->error == NULL)
		q->error = err_new(ERR_TOO_LARGE, "the answer is longer than %zu bytes", limit);
	http_request_cancel(r);
}

static void on_rest_done(struct http_request *r, const struct err *e)
{
	struct rest_request *q = container_of(r, struct rest_request, http);

	if (e != NULL && q->error == NULL)
		q->error = err_copy(e);
	loop_timer_stop(&q->tick);
	q->job->ended_ms = system_wall_ms();
	if (--*q->running == 0)
		loop_stop(q->loop);
}

static void on_tick(struct loop_timer *timer)
{
	struct rest_request *q = container_of(timer, struct rest_request, tick);

	q->waited_ms += TICK_MS;
	if (q->waited_ms < q->timeout_ms) {
		if (q->subject != NULL)
			progress("waiting for %s (%d s)", q->subject, (int)(q->waited_ms / 1000));
		loop_timer_start(timer, min(q->timeout_ms - q->waited_ms, TICK_MS));
		return;
	}
	q->error = err_new(ERR_TIMEOUT, "%s has not answered for %d s", q->http.to.text,
			   (int)(q->timeout_ms / 1000));
	http_request_cancel(&q->http);
}

static enum err_code code_of_status(int status)
{
	static const struct {
		int status;
		enum err_code code;
	} codes[] = { { 401, ERR_UNAUTHORIZED },
		      { 403, ERR_FORBIDDEN },
		      { 404, ERR_NOT_FOUND },
		      { 409, ERR_CONFLICT },
		      { 429, ERR_TOO_MANY_REQUESTS } };

	for (size_t i = 0; i < ARRAY_SIZE(codes); i++) {
		if (codes[i].status == status)
			return codes[i].code;
	}
	return status >= 500 ? ERR_UNAVAILABLE : ERR_BAD_REQUEST;
}

static struct err *take_reply(struct rest_request *q, struct arena *a, struct value *ret)
{
	struct bytes body = BYTES(arena_dup(a, q->body.data, q->body.len), q->body.len);
	const size_t values_max = q->job->reply_max / VALUE_BYTES_MIN;
	struct err *e;

	if (q->status < 400 && q->job->wants_text) {
		*ret = value_text(body);
		return NULL;
	}
	if (values_max != 0 && json_count_values(body) > values_max)
		return err_new(ERR_TOO_LARGE, "the answer has more than %zu values", values_max);
	e = json_parse(a, body, ret);
	if (q->status < 400)
		return e;
	err_free(e);
	if (e == NULL && value_get(ret, "message") != NULL)
		return err_because(cause_of_status(ret),
				   err_new(code_of_status(q->status), "%s",
					   value_get_cstr(a, ret, "message")));
	*ret = value_text(body);
	return err_new(code_of_status(q->status), "HTTP status %d", q->status);
}

static void start_request(struct rest_request *q, struct arena *a)
{
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_rest_done };
	const struct request_job *job = q->job;
	const struct request_target *to = &job->to;
	const char *type =
		strcmp(job->method, "PATCH") == 0 ? "application/merge-patch+json" : CONTENT_JSON;
	const char *authorization = arena_printf(a, "Bearer %s", to->bearer ?: "");
	const char *text = job->body != NULL ? arena_json_text(a, job->body) : "";
	const struct http_header headers[] = {
		{ BYTES_STR("authorization"), BYTES_STR(authorization) },
		{ BYTES_STR("accept"), BYTES_STR(to->accept ?: CONTENT_JSON) },
		{ BYTES_STR("content-type"), BYTES_STR(type) },
	};

	memcpy(q->headers, headers, sizeof(headers));
	q->subject = to->subject;
	q->timeout_ms = to->timeout_ms ?: ANSWER_MS;
	q->http = (struct http_request){ .to = to->address,
					 .tls = to->tls,
					 .server_name = to->server_name,
					 .method = job->method,
					 .path = job->path,
					 .headers = q->headers + (to->bearer == NULL),
					 .header_count = (size_t)1 + (to->bearer != NULL) +
							 (job->body != NULL),
					 .body = BYTES_STR(text),
					 .connect_timeout_ms = to->connect_ms ?: REQUEST_CONNECT_MS,
					 .ops = &ops };
	q->error = http_request_start(q->loop, &q->http);
	if (q->error != NULL)
		return;
	++*q->running;
	loop_timer_init(&q->tick, q->loop, on_tick);
	loop_timer_start(&q->tick, min(q->timeout_ms, TICK_MS));
}

void request_api_all(struct request_job *jobs, size_t count, struct arena *a)
{
	scoped_arena scratch = { 0 };
	struct rest_request *all = arena_alloc(&scratch, count * sizeof(*all));
	struct loop *loop = loop_new("request");
	size_t running = 0;

	for (size_t i = 0; i < count; i++) {
		all[i] =
			(struct rest_request){ .job = &jobs[i], .running = &running, .loop = loop };
		jobs[i].begun_ms = system_wall_ms();
		start_request(&all[i], &scratch);
	}
	if (running > 0)
		loop_run(loop);
	loop_free(loop);
	for (size_t i = 0; i < count; i++) {
		jobs[i].error = all[i].error ?: take_reply(&all[i], a, &jobs[i].reply);
		buf_deinit(&all[i].body);
	}
}

struct err *request_api(const struct request_target *to, const char *method, const char *path,
			const struct value *body, struct arena *a, struct value *ret)
{
	struct request_job job = { *to, method, path, body };

	request_api_all(&job, 1, a);
	if (job.error == NULL || job.reply.type == VALUE_OBJECT)
		*ret = job.reply;
	return job.error;
}

struct bytes request_decode(struct arena *a, const struct value *coded)
{
	uint8_t *data = arena_zalloc(a, BASE64_DECODED_MAX(value_bytes(coded).len) + 1);
	size_t len = 0;

	return base64_decode(value_bytes(coded), data, &len) ? BYTES(data, len) : BYTES("", 0);
}

struct value request_encode(struct arena *a, struct bytes data)
{
	struct value copy = value_text(BYTES(arena_dup(a, data.data, data.len), data.len));

	copy.type = VALUE_BYTES; /* JSON has it in base64. */
	return copy;
}
