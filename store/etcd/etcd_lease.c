/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the Lease service: LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive, LeaseLeases.
 *
 * Grants and revocations are commands of the log. Keep-alives and queries are answered by the
 * leader, to whichever member the client is connected. A keep-alive stream forwards each message
 * and answers in the order of the results; above KEEPALIVES_MAX pending ones, flow control stops
 * the client.
 *
 * Failures: for a lease that does not exist, a keep-alive returns TTL 0 and a query -1, not an
 * error. Without a leader the stream ends with "etcdserver: no leader". In a full cluster, a lease
 * with its own keys cannot be revoked here, so its keys are checked first.
 */
#include "store/etcd/etcd_service.h"

#include "base/metrics.h"
#include "base/rand.h"

METRIC_COUNTER_L(grants, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"lease_grant\"");
METRIC_COUNTER_L(revokes, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"lease_revoke\"");
METRIC_COUNTER_L(keepalives, "tripod_etcd_requests_total", "Requests of the etcd API",
		 "method=\"lease_keep_alive\"");

#define LEASE_TTL_MAX_S INT64_C(9000000000) /* as in etcd */
#define KEEPALIVES_MAX  256
/* Then the stream ends, in time for its client to keep a lease of a few seconds at another member. */
#define KEEPALIVE_MS 2000

struct lease_request {
	struct etcd_server *server;
	struct grpc_call *call; /* NULL: the client has disconnected. */
	int64_t id;
	union {
		struct store_write write;
		struct store_lease_request lease_request;
	};
};

static struct lease_request *lease_request_new(struct grpc_call *call, int64_t id)
{
	struct lease_request *q = NEW(struct lease_request);

	q->server = etcd_of(call);
	q->call = call;
	q->id = id;
	call->data = q;
	return q;
}

static void lease_on_done(struct grpc_call *call)
{
	struct lease_request *q = call->data;

	if (q != NULL)
		q->call = NULL;
}

static void lease_request_end(struct lease_request *q)
{
	struct etcd_server *server = q->server;

	free(q);
	etcd_release(server);
}

static void submit_write(struct lease_request *q, const Tripod__Log__Command *command,
			 void (*done)(struct store_write *w, const struct store_result *result))
{
	q->write = (struct store_write){ .command = command,
					 .loop = q->server->loop,
					 .timeout_ms = etcd_timeout_ms(q->call),
					 .done = done };
	store_write_submit(q->server->store, &q->write);
}

/* ---- grant ---- */

static void on_granted(struct store_write *w, const struct store_result *result)
{
	struct lease_request *q = container_of(w, struct lease_request, write);
	Etcdserverpb__LeaseGrantResponse response = ETCDSERVERPB__LEASE_GRANT_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	if (q->call != NULL && result->err != NULL) {
		etcd_fail(q->call, etcd_error(result->err));
	} else if (q->call != NULL) {
		etcd_header_fill(q->server, result->revision, &header);
		response.header = &header;
		response.id = q->id;
		response.ttl = result->lease_ttl;
		etcd_reply(q->call, &response.base);
	}
	lease_request_end(q);
}

static void handle_grant(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseGrantRequest *request =
		(const Etcdserverpb__LeaseGrantRequest *)message;
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseGrant body = TRIPOD__LOG__LEASE_GRANT__INIT;
	struct lease_request *q;

	metric_add(&grants, 1);
	if (request->ttl > LEASE_TTL_MAX_S) {
		grpc_finish(call, &etcd_err_lease_ttl_too_large);
		return;
	}
	/* Generated ids are positive, because clients print them as signed numbers. */
	body.id = request->id != 0 ? request->id : (int64_t)(rand_secure_u64() >> 1 | 1);
	body.ttl = request->ttl;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_GRANT;
	command.lease_grant = &body;
	q = lease_request_new(call, body.id);
	etcd_hold(q->server);
	submit_write(q, &command, on_granted);
}

/* ---- revoke ---- */

static void on_revoked(struct store_write *w, const struct store_result *result)
{
	struct lease_request *q = container_of(w, struct lease_request, write);
	Etcdserverpb__LeaseRevokeResponse response = ETCDSERVERPB__LEASE_REVOKE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	if (q->call != NULL && result->err != NULL) {
		etcd_fail(q->call, etcd_error(result->err));
	} else if (q->call != NULL) {
		etcd_header_fill(q->server, result->revision, &header);
		response.header = &header;
		etcd_reply(q->call, &response.base);
	}
	lease_request_end(q);
}

static void submit_revoke(struct lease_request *q)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__LeaseRevoke body = TRIPOD__LOG__LEASE_REVOKE__INIT;

	body.id = q->id;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_LEASE_REVOKE;
	command.lease_revoke = &body;
	submit_write(q, &command, on_revoked);
}

/* A client of this API cannot attach one of the cluster's own keys after the check. */
static void on_revoke_keys(struct store_lease_request *lease_request,
			   const struct store_lease_info *info)
{
	struct lease_request *q = container_of(lease_request, struct lease_request, lease_request);
	const struct err *e = info->err;

	for (size_t i = 0; e == NULL && i < info->key_count; i++)
		e = etcd_guard_check_write(info->keys[i], BYTES(NULL, 0));
	if (q->call == NULL) {
		lease_request_end(q);
	} else if (e != NULL) {
		etcd_fail(q->call, etcd_error(e));
		lease_request_end(q);
	} else {
		submit_revoke(q);
	}
}

static void submit_query(struct lease_request *q, int type, bool keys,
			 void (*done)(struct store_lease_request *lease_request,
				      const struct store_lease_info *info))
{
	q->lease_request = (struct store_lease_request){ .type = type,
							 .id = q->id,
							 .keys = keys,
							 .loop = q->server->loop,
							 .timeout_ms = etcd_timeout_ms(q->call),
							 .done = done };
	store_lease_submit(q->server->store, &q->lease_request);
}

static void handle_revoke(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseRevokeRequest *request =
		(const Etcdserverpb__LeaseRevokeRequest *)message;
	struct lease_request *q = lease_request_new(call, request->id);

	metric_add(&revokes, 1);
	etcd_hold(q->server);
	if (q->server->is_guarded)
		submit_query(q, STORE_LEASE_TTL, true, on_revoke_keys);
	else
		submit_revoke(q);
}

/* ---- queries ---- */

static void on_time_to_live(struct store_lease_request *lease_request,
			    const struct store_lease_info *info)
{
	struct lease_request *q = container_of(lease_request, struct lease_request, lease_request);
	Etcdserverpb__LeaseTimeToLiveResponse response =
		ETCDSERVERPB__LEASE_TIME_TO_LIVE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	if (q->call != NULL && info->err != NULL && info->err->code != ERR_NOT_FOUND) {
		etcd_fail(q->call, etcd_error(info->err));
	} else if (q->call != NULL) {
		etcd_header_fill(q->server, store_revision(q->server->store), &header);
		response.header = &header;
		response.id = q->id;
		response.ttl = -1;
		if (info->err == NULL && info->ttl >= 0) {
			response.ttl = info->ttl;
			response.grantedttl = info->granted_ttl;
			response.n_keys = info->key_count;
			response.keys = arena_alloc(q->call->arena,
						    info->key_count * sizeof(*response.keys) + 1);
			for (size_t i = 0; i < info->key_count; i++)
				response.keys[i] = (ProtobufCBinaryData){
					.data = (uint8_t *)info->keys[i].data,
					.len = info->keys[i].len
				};
		}
		etcd_reply(q->call, &response.base);
	}
	lease_request_end(q);
}

static void handle_time_to_live(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseTimeToLiveRequest *request =
		(const Etcdserverpb__LeaseTimeToLiveRequest *)message;
	struct lease_request *q = lease_request_new(call, request->id);

	etcd_hold(q->server);
	submit_query(q, STORE_LEASE_TTL, request->keys, on_time_to_live);
}

static void on_leases(struct store_lease_request *lease_request,
		      const struct store_lease_info *info)
{
	struct lease_request *q = container_of(lease_request, struct lease_request, lease_request);
	Etcdserverpb__LeaseLeasesResponse response = ETCDSERVERPB__LEASE_LEASES_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	if (q->call != NULL && info->err != NULL) {
		etcd_fail(q->call, etcd_error(info->err));
	} else if (q->call != NULL) {
		Etcdserverpb__LeaseStatus *all =
			arena_alloc(q->call->arena, info->lease_count * sizeof(*all) + 1);

		etcd_header_fill(q->server, store_revision(q->server->store), &header);
		response.header = &header;
		response.n_leases = info->lease_count;
		response.leases = arena_alloc(q->call->arena,
					      info->lease_count * sizeof(*response.leases) + 1);
		for (size_t i = 0; i < info->lease_count; i++) {
			etcdserverpb__lease_status__init(&all[i]);
			all[i].id = info->leases[i];
			response.leases[i] = &all[i];
		}
		etcd_reply(q->call, &response.base);
	}
	lease_request_end(q);
}

static void handle_leases(struct grpc_call *call, const ProtobufCMessage *message)
{
	struct lease_request *q = lease_request_new(call, 0);

	etcd_hold(q->server);
	submit_query(q, STORE_LEASE_LIST, false, on_leases);
}

/* ---- keep-alive ---- */

struct keepalive_stream {
	struct etcd_stream base;
	/* NULL: the stream has ended; the struct waits for the store's last answer. */
	struct grpc_call *call;
	struct etcd_server *server;
	size_t under_way;
	bool half_closed;
	bool held_back;
	bool full;
};

struct keepalive {
	struct keepalive_stream *stream;
	/* Read before the lease is renewed: the client must not see a revision at which the
	 * lease was already revoked. */
	int64_t revision;
	struct store_lease_request lease_request;
};

static void keepalive_cut(struct keepalive_stream *s)
{
	s->call->data = NULL;
	s->call = NULL;
	list_remove(&s->base.link);
	if (s->under_way == 0)
		free(s);
}

static void keepalive_end(struct keepalive_stream *s, struct err *e)
{
	struct grpc_call *call = s->call;

	keepalive_cut(s);
	grpc_finish(call, e);
}

static void on_server_close(struct etcd_stream *base, struct err *e)
{
	keepalive_end(container_of(base, struct keepalive_stream, base), e);
}

static void keepalive_answer(struct keepalive *k, const struct store_lease_info *info)
{
	struct keepalive_stream *s = k->stream;
	Etcdserverpb__LeaseKeepAliveResponse response =
		ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	etcd_header_fill(s->server, k->revision, &header);
	response.header = &header;
	response.id = k->lease_request.id;
	response.ttl = info->err == NULL ? max(info->ttl, 0) : 0;
	s->full = !grpc_send(s->call, &response.base) || s->full;
}

static void keepalive_flow(struct keepalive_stream *s)
{
	bool hold_back = s->full || s->under_way >= KEEPALIVES_MAX;

	if (hold_back == s->held_back)
		return;
	s->held_back = hold_back;
	if (hold_back)
		grpc_pause(s->call);
	else
		grpc_resume(s->call);
}

static void on_kept_alive(struct store_lease_request *lease_request,
			  const struct store_lease_info *info)
{
	struct keepalive *k = container_of(lease_request, struct keepalive, lease_request);
	struct keepalive_stream *s = k->stream;
	struct etcd_server *server = s->server;

	s->under_way--;
	if (s->call == NULL) {
		if (s->under_way == 0)
			free(s);
	} else if (info->err != NULL && info->err->code != ERR_NOT_FOUND) {
		keepalive_end(s, etcd_error(info->err));
	} else {
		keepalive_answer(k, info);
		if (s->half_closed && s->under_way == 0)
			keepalive_end(s, NULL);
		else
			keepalive_flow(s);
	}
	free(k);
	etcd_release(server);
}

static void keepalive_on_message(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__LeaseKeepAliveRequest *request =
		(const Etcdserverpb__LeaseKeepAliveRequest *)message;
	struct keepalive_stream *s = call->data;
	struct keepalive *k;

	metric_add(&keepalives, 1);
	if (s == NULL && etcd_of(call)->refuses_streams) {
		grpc_finish(call, &etcd_err_no_leader);
		return;
	}
	if (s == NULL) {
		s = NEW(struct keepalive_stream);
		s->call = call;
		s->server = etcd_of(call);
		s->base.finish = on_server_close;
		list_push_back(&s->server->streams, &s->base.link);
		call->data = s;
	}
	s->under_way++;
	k = NEW(struct keepalive);
	k->stream = s;
	k->revision = store_revision(s->server->store);
	k->lease_request = (struct store_lease_request){ .type = STORE_LEASE_KEEPALIVE,
							 .id = request->id,
							 .loop = call->loop,
							 .timeout_ms = KEEPALIVE_MS,
							 .done = on_kept_alive };
	etcd_hold(s->server);
	store_lease_submit(s->server->store, &k->lease_request);
	keepalive_flow(s);
}

static void keepalive_on_half_close(struct grpc_call *call)
{
	struct keepalive_stream *s = call->data;

	if (s == NULL)
		grpc_finish(call, NULL);
	else if (s->under_way == 0)
		keepalive_end(s, NULL);
	else
		s->half_closed = true;
}

static void keepalive_on_writable(struct grpc_call *call)
{
	struct keepalive_stream *s = call->data;

	if (s == NULL)
		return;
	s->full = false;
	keepalive_flow(s);
}

static void keepalive_on_done(struct grpc_call *call)
{
	if (call->data != NULL)
		keepalive_cut(call->data);
}

#define UNARY(name, fn, request_type, response_type)                                               \
	{                                                                                          \
		.path = "/etcdserverpb.Lease/" name,                                               \
		.request = &etcdserverpb__##request_type##__descriptor,                            \
		.response = &etcdserverpb__##response_type##__descriptor, .on_message = fn,        \
		.on_done = lease_on_done,                                                          \
	}
static const struct grpc_method methods[] = {
	UNARY("LeaseGrant", handle_grant, lease_grant_request, lease_grant_response),
	UNARY("LeaseRevoke", handle_revoke, lease_revoke_request, lease_revoke_response),
	UNARY("LeaseTimeToLive", handle_time_to_live, lease_time_to_live_request,
	      lease_time_to_live_response),
	UNARY("LeaseLeases", handle_leases, lease_leases_request, lease_leases_response),
	{
		.path = "/etcdserverpb.Lease/LeaseKeepAlive",
		.request = &etcdserverpb__lease_keep_alive_request__descriptor,
		.response = &etcdserverpb__lease_keep_alive_response__descriptor,
		.client_streaming = true,
		.on_message = keepalive_on_message,
		.on_half_close = keepalive_on_half_close,
		.on_writable = keepalive_on_writable,
		.on_done = keepalive_on_done,
	},
};

const struct grpc_service etcd_lease_service = {
	.name = "etcdserverpb.Lease",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.descriptor = &etcdserverpb__lease__descriptor,
	.file_descriptor_set = etcd_rpc_desc,
	.file_descriptor_set_len = ETCD_RPC_DESC_LEN,
};
