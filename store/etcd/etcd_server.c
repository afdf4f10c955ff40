/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the etcd API on one loop: the listener, the table of services, and the shutdown.
 *
 * Closing: the listener stops, open streams end with "etcdserver: server stopped", and unary calls
 * have a grace period. The server is freed when the HTTP side is closed and the store has returned
 * every request (etcd_hold, etcd_release).
 */
#include "store/etcd/etcd_server.h"

#include "base/limits.h"
#include "base/log.h"
#include "store/timeline_erasure.h"
#include "net/grpc/grpc_frame.h"
#include "store/etcd/etcd_service.h"

#define LOG_COMPONENT "etcd"
#define STATUS_AGE_MS 10
/* Smaller messages are copied instead of getting their own memory. */
#define SEND_COPY_BYTES   (16 * 1024)
#define NOTIFY_DEFAULT_MS (10 * 60 * 1000)
#define STORE_TIMEOUT_MS  7000

static void refresh_status(struct etcd_server *server)
{
	uint64_t now = loop_now_ms(server->loop);

	if (server->status_at_ms != 0 && now - server->status_at_ms < STATUS_AGE_MS)
		return;
	store_status_get(server->store, &server->status);
	server->status_at_ms = max(now, 1);
	server->header = (struct etcd_header){ .cluster_id = server->status.cluster_id,
					       .member_id = server->status.member_id,
					       .term = server->status.term };
}

const struct etcd_header *etcd_header(struct etcd_server *server)
{
	refresh_status(server);
	return &server->header;
}

bool etcd_ready(struct etcd_server *server)
{
	refresh_status(server);
	return server->status.ready;
}

bool etcd_caught_up(struct etcd_server *server)
{
	refresh_status(server);
	return server->status.caught_up;
}

void etcd_header_fill(struct etcd_server *server, int64_t revision,
		      Etcdserverpb__ResponseHeader *ret)
{
	const struct etcd_header *header = etcd_header(server);

	etcdserverpb__response_header__init(ret);
	ret->cluster_id = header->cluster_id;
	ret->member_id = header->member_id;
	ret->revision = revision;
	ret->raft_term = header->term;
}

uint64_t etcd_timeout_ms(const struct grpc_call *call)
{
	uint64_t now = loop_now_ms(call->loop);

	if (call->deadline_ms == 0)
		return 0;
	return call->deadline_ms <= now ? 1 : min(call->deadline_ms - now, STORE_TIMEOUT_MS);
}

void etcd_fail(struct grpc_call *call, struct err *e)
{
	call->data = NULL;
	grpc_finish(call, e);
}

void etcd_reply(struct grpc_call *call, const ProtobufCMessage *message)
{
	call->data = NULL;
	grpc_reply(call, message);
}

bool etcd_send_packed(struct grpc_call *call)
{
	struct etcd_pack *pack = &etcd_of(call)->pack;
	size_t len = pack->used, offset;
	struct blob *blob;
	bool writable;

	if (len < SEND_COPY_BYTES)
		return grpc_send_packed(call, etcd_pack_bytes(pack));
	blob = etcd_pack_take(pack, &offset);
	writable = grpc_send_blob(call, blob, offset, len);
	blob_unref(blob);
	return writable;
}

void etcd_reply_packed(struct grpc_call *call)
{
	call->data = NULL;
	etcd_send_packed(call);
	grpc_finish(call, NULL);
}

static void free_if_closed(struct etcd_server *server)
{
	const struct closing closing = server->closing;

	if (!server->http_closed || server->held > 0)
		return;
	grpc_server_free(server->grpc);
	etcd_pack_deinit(&server->pack);
	free(server);
	closing_end(closing);
}

void etcd_hold(struct etcd_server *server)
{
	server->held++;
}

void etcd_release(struct etcd_server *server)
{
	ASSERT(server->held > 0);
	server->held--;
	if (server->closing.has_begun)
		free_if_closed(server);
}

static void refuse_client(struct http_exchange *x, const struct err *e)
{
	const struct http_header status[] = {
		{ BYTES_STR("content-type"), BYTES_STR("application/grpc") },
		{ BYTES_STR("grpc-status"),
		  BYTES_STR(arena_printf(&x->arena, "%d", err_code_grpc(e->code))) },
		{ BYTES_STR("grpc-message"), grpc_message_encode(&x->arena, e->message) },
	};

	if (grpc_is_call(x))
		http_respond(x, 200, status, ARRAY_SIZE(status), true);
	else
		http_reply(x, err_code_http(e->code), "text/plain", BYTES_STR(e->message));
}

static void on_request(void *data, struct http_exchange *x)
{
	struct etcd_server *server = data;
	scoped_err struct err *e = NULL;

	if (server->check_client != NULL && conn_peer(x->conn)->verified)
		e = server->check_client(server->client_data, x);
	if (e != NULL)
		refuse_client(x, e);
	else if (grpc_is_call(x))
		grpc_serve(server->grpc, x);
	else
		etcd_http_serve(server, x);
}

static const struct grpc_service *const services[] = {
	&etcd_kv_service,      &etcd_watch_service,       &etcd_lease_service,
	&etcd_cluster_service, &etcd_maintenance_service, &etcd_auth_service,
};

struct etcd_guard etcd_current_guard(const struct etcd_server *server)
{
	return (struct etcd_guard){ vault_newest(server->vault),
				    timeline_last_erasure(server->store) };
}

static bool hides_value(const void *vault, struct bytes key)
{
	return etcd_guard_hides(vault_newest(vault), key);
}

struct err *etcd_server_open(struct loop *loop, const struct etcd_server_config *config,
			     struct etcd_server **ret)
{
	struct etcd_server *server = NEW(struct etcd_server);
	struct http_server_config http = {
		.listener = { .address = config->address,
			      .tls = config->tls,
			      .shared = true,
			      .max_connections = config->max_connections },
		.on_request = on_request,
		.data = server,
		.body_bytes_max = -1, /* gRPC limits its messages; streams have no limit. */
		.name = "etcd",
	};
	struct err *e;

	server->loop = loop;
	server->store = config->store;
	server->is_guarded = config->is_guarded;
	server->vault = config->vault;
	if (config->is_guarded)
		server->pack.filter = (struct etcd_value_filter){ hides_value, config->vault };
	server->check_client = config->check_client;
	server->client_data = config->data;
	server->txn_ops_max =
		config->txn_ops_max != 0 ? config->txn_ops_max : (size_t)LIMIT_TXN_OPS;
	server->progress_notify_ms =
		config->progress_notify_ms != 0 ? config->progress_notify_ms : NOTIFY_DEFAULT_MS;
	list_init(&server->streams);
	server->grpc = grpc_server_new(services, ARRAY_SIZE(services), server);
	grpc_server_set_health(server->grpc, "", true);
	e = http_server_open(loop, &http, &server->http);
	if (e != NULL) {
		grpc_server_free(server->grpc);
		free(server);
		return err_wrap(e, "cannot serve the etcd API");
	}
	log_info("serving the etcd API", LOG_STR("address", http_server_address(server->http)));
	*ret = server;
	return NULL;
}

const char *etcd_server_address(const struct etcd_server *server)
{
	return http_server_address(server->http);
}

static void end_streams(struct etcd_server *server, struct err *e)
{
	struct list *first;

	while ((first = list_first(&server->streams)) != NULL) {
		struct etcd_stream *stream = container_of(first, struct etcd_stream, link);

		list_remove(first);
		stream->finish(stream, e);
	}
}

void etcd_server_end_streams(struct etcd_server *server)
{
	end_streams(server, &etcd_err_no_leader);
}

size_t etcd_server_abort_connections(struct etcd_server *server,
				     bool (*is_chosen)(void *data, const struct conn *conn),
				     void *data)
{
	return http_server_abort_connections(server->http, is_chosen, data);
}

void etcd_server_refuse_streams(struct etcd_server *server, bool refuses)
{
	server->refuses_streams = refuses;
}

static void on_http_closed(void *data)
{
	struct etcd_server *server = data;

	server->http_closed = true;
	free_if_closed(server);
}

void etcd_server_close(struct etcd_server *server, uint64_t grace_ms, void (*closed)(void *data),
		       void *data)
{
	closing_begin(&server->closing, closed, data);
	grpc_server_set_health(server->grpc, "", false);
	/* The listener first, so that no new streams start. */
	http_server_close(server->http, grace_ms, on_http_closed, server);
	end_streams(server, &etcd_err_stopped);
}
