/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of daemon/client/rpc.c, against the service of tests/unit/net/grpc_service.h. */
#include "daemon/client/rpc.h"

#include "tests/unit/net/grpc_service.h"

struct receiver {
	struct rpc rpc;
	int responses;
	int refuse_at; /* This response is answered with an error; 0 = none. */
	int calls_left;
};

static struct request_target open_server(struct http_fixture *f)
{
	static const struct grpc_service *const services[] = { &test_service };
	struct request_target to = { .connect_ms = 20000 };

	f->grpc = grpc_server_new(services, 1, NULL);
	http_fixture_open(f);
	CHECK_OK(address_parse(f->address, &to.address));
	return to;
}

static void close_server(struct http_fixture *f)
{
	http_fixture_close(f);
	grpc_server_free(f->grpc);
}

static struct err *count_response(struct rpc *r, struct bytes packed)
{
	struct receiver *receiver = container_of(r, struct receiver, rpc);

	return ++receiver->responses == receiver->refuse_at ? err_new(ERR_NO_SPACE, "full") : NULL;
}

static struct err *call_method(struct receiver *r, const struct request_target *to,
			       const char *method, char *text)
{
	Text request = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;

	request.service = text;
	r->responses = 0;
	r->rpc.on_response = count_response;
	return rpc_call(&r->rpc, to, method, 0, &request.base);
}

TEST(rpc, a_call_ends_with_its_first_error)
{
	struct http_fixture f = { 0 };
	const struct request_target to = open_server(&f);
	struct receiver r = { 0 };

	CHECK_ERR(call_method(&r, &to, "/test.Echo/Fail", (char *)""), ERR_PRECONDITION);
	CHECK_OK(call_method(&r, &to, "/test.Echo/Download", (char *)"5 10"));
	CHECK_INT(r.responses, 5);
	r.refuse_at = 2;
	CHECK_ERR(call_method(&r, &to, "/test.Echo/Download", (char *)"5 10"), ERR_NO_SPACE);
	CHECK_INT(r.responses, 2);
	r.rpc.silence_ms = 10;
	CHECK_ERR(call_method(&r, &to, "/test.Echo/Hold", (char *)""), ERR_TIMEOUT);
	close_server(&f);
	r.rpc.silence_ms = 0;
	CHECK_ERR(call_method(&r, &to, "/test.Echo/Echo", (char *)""), ERR_UNAVAILABLE);
}

static void send_next(struct rpc *r)
{
	Text request = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;

	if (container_of(r, struct receiver, rpc)->calls_left-- > 0)
		rpc_send(r, "/test.Echo/Later", 0, &request.base);
}

TEST(rpc, connections_share_a_loop_and_carry_several_calls)
{
	struct http_fixture f = { 0 };
	const struct request_target to = open_server(&f);
	struct receiver r[] = { { .calls_left = 3 }, { .calls_left = 1 } };
	struct loop *loop = loop_new("test");

	for (size_t i = 0; i < ARRAY_SIZE(r); i++) {
		r[i].rpc = (struct rpc){ .on_response = count_response, .on_success = send_next };
		CHECK_OK(rpc_open(&r[i].rpc, loop, &to));
		send_next(&r[i].rpc);
	}
	CHECK_OK(rpc_wait(&r[0].rpc));
	CHECK_INT(r[0].responses, 3);
	CHECK_OK(rpc_wait(&r[1].rpc));
	CHECK_INT(r[1].responses, 1);
	loop_free(loop);
	close_server(&f);
}
