/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: admits the requests for the backups that this node stores, on its own disk or in the directory
 * that is the cluster's target (docs/internals/agent/backup-store.md).
 *
 * Tasks need a grant, which also names the directory. The backups of the cluster need none.
 */
#include "agent/server/server_impl.h"
#include "agent/storage/backups/cluster.h"
#include "agent/storage/backups/serve.h"
#include "edge/port/gate.h"

#define EXIT_WAIT_MS 500

struct store_stream {
	struct server_stream stream;
	struct agent_server *server;
	struct transfer_relay relay;
};

void server_backup_store_deinit(struct agent_server *s)
{
	backup_grants_deinit(&s->backup_grants);
	transfer_lane_wait(&stored_on_node, EXIT_WAIT_MS);
	transfer_lane_wait(&stored_in_directory, EXIT_WAIT_MS);
}

static void abort_stream(struct server_stream *stream)
{
	transfer_abort(&container_of(stream, struct store_stream, stream)->relay);
}

static void on_relay_end(struct transfer_relay *relay)
{
	struct store_stream *s = container_of(relay, struct store_stream, relay);

	server_stream_end(s->server, &s->stream);
	free(s);
}

static struct stored_disk *describe_disk(struct arena *a, const struct agent_server *s)
{
	struct stored_disk *own = ARENA_NEW(a, struct stored_disk);
	const struct space_disk *disk;

	own->agent_dir = arena_strdup(a, s->config.dir);
	if (s->config.disks == NULL)
		return own;
	disk = space_disk_of(s->config.disks, SPACE_FOR_NODE);
	own->device = disk->device;
	for (size_t unit = 0; unit < SPACE_UNITS; unit++)
		own->thresholds[unit] = disk->accounts[unit].threshold;
	return own;
}

/* On success it takes the transfer and the exchange. */
static struct err *start_transfer(struct agent_server *s, struct transfer *t,
				  struct transfer_lane *lane, struct http_exchange *x)
{
	struct store_stream *stream;
	struct err *e;

	if (s->closing.has_begun)
		return err_new(ERR_UNAVAILABLE, "the agent is stopping");
	stream = NEW(struct store_stream);
	*stream = (struct store_stream){
		.stream.abort = abort_stream,
		.server = s,
		.relay = { t->access != BACKUP_NO_ACCESS ? &s->backup_grants : NULL, on_relay_end },
	};
	t->data = describe_disk(&t->arena, s);
	e = transfer_start(&stream->relay, t, lane, x);
	if (e != NULL)
		free(stream);
	else
		server_stream_begin(s, &stream->stream);
	return e;
}

struct err *server_backup_check_reader(struct agent_server *s, struct bytes token)
{
	scoped_free char *root = mem_printf("%s/" BACKUP_STORE_PATH, s->config.dir);

	return cluster_backups_have_reader(root, token) ? NULL
							: err_new(ERR_UNAUTHORIZED, "Unauthorized");
}

static struct err *admit_for_cluster(struct agent_server *s, struct transfer *t,
				     struct http_exchange *x, const struct server_target *target)
{
	const struct bytes authorization = http_header_get(x, "authorization");
	const bool is_master = server_client_is_master(x) &&
			       bytes_eq_str(authorization, BACKUP_MASTER_AUTHORIZATION);

	if (!is_master)
		TRY(server_backup_check_reader(s, gate_find_token(authorization)));
	TRY(cluster_backups_parse_request(&t->arena, x->method, target->parts + 1,
					  target->part_count - 1,
					  server_target_get(target, "sha256"),
					  server_target_get(target, "prefix"), &t->request));
	if (!is_master && !cluster_backups_reader_may(&t->request))
		return err_new(ERR_FORBIDDEN,
			       "this token may only read the backups of the cluster");
	if (t->request.verb == REST_PUT && x->content_length < 0)
		return err_new(ERR_BAD_REQUEST, "a file needs a Content-Length");
	t->target = server_target_get(target, "directory");
	return NULL;
}

static struct err *admit_transfer(struct agent_server *s, struct transfer *t,
				  struct http_exchange *x)
{
	struct server_target target;

	if (!server_target_parse(&t->arena, x->path, &target))
		return err_new(ERR_BAD_REQUEST, "the path has too many components");
	TRY(cluster_backups_are_meant(target.parts + 1, target.part_count - 1)
		    ? admit_for_cluster(s, t, x, &target)
		    : transfer_admit(t, &s->backup_grants, x));
	return start_transfer(s, t, t->target[0] != '\0' ? &stored_in_directory : &stored_on_node,
			      x);
}

bool server_is_for_backup_store(void *server, const struct http_exchange *x)
{
	return bytes_has_prefix(x->path, BYTES_STR("/" BACKUP_STORE_PATH "/"));
}

void server_backup_store(struct agent_server *s, struct http_exchange *x)
{
	struct transfer *t = transfer_new();
	struct err *e = admit_transfer(s, t, x);

	if (e != NULL)
		transfer_refuse(t, x, e);
}

void server_backup_grant(struct agent_server *s, struct http_exchange *x,
			 const struct server_target *target)
{
	transfer_answer_grant(&s->backup_grants, x, target->body);
}

void server_backup_directory(struct agent_server *s, struct http_exchange *x,
			     const struct server_target *target)
{
	const struct value request = volume_document_parse(&x->arena, target->body);
	struct transfer *t = transfer_new();
	struct err *e;

	t->target = value_get_cstr(&t->arena, &request, "path");
	e = start_transfer(s, t, &stored_directory_preparation, x);
	if (e != NULL)
		transfer_refuse(t, x, e);
}
