/* SPDX-License-Identifier: Apache-2.0 */
/* Interface between the source files of agent/server. */
#ifndef AGENT_SERVER_SERVER_IMPL_H
#define AGENT_SERVER_SERVER_IMPL_H

#include "agent/server/backup_queue.h"
#include "daemon/backups/rest.h"
#include "agent/server/server.h"
#include "base/closing.h"
#include "edge/port/target.h"

struct agent_server {
	struct agent_server_config config;
	struct http_server *http; /* NULL: it has closed. */
	struct list streams;      /* List of struct server_stream, which outlive their exchange. */
	size_t stream_count;
	size_t log_queries;          /* Those of the streams that run journalctl. */
	struct summaries *summaries; /* summary.c */
	struct list volume_tasks;    /* volume_task.c */
	struct backup_queue backups;
	struct backup_grants backup_grants;
	struct probe_pod *probe_pod; /* NULL = none. */
	size_t diagnoses;
	struct closing closing;
};

/* An operation that must end before the server closes, such as a followed log or exec. */
struct server_stream {
	struct list link;
	/* Ends the operation soon; it then calls server_stream_end. */
	void (*abort)(struct server_stream *stream);
};
void server_stream_begin(struct agent_server *s, struct server_stream *stream);
void server_stream_end(struct agent_server *s, struct server_stream *stream);

/* summary.c */
struct summaries *summaries_new(struct agent_server *s);
void summaries_free(struct summaries *all); /* No request may be pending. */
/* The running pods and their containers, for summary_measure(); ends with summary_free(). */
struct summary *summary_list(const struct agent_server *s, bool disks, bool devices);

/* Gives s the sizes of writable layers that were counted last, and has them counted again if they are old. */
void summary_add_layers(struct agent_server *server, struct summary *s);

/* kubelet_metrics.c: append the metrics of pods, and the results of their probes. */
void kubelet_write_metrics(const struct agent_server *s, struct buf *out);
void kubelet_write_probes(const struct agent_server *s, struct buf *out);

/* Answers with the status and text of an error, like kubelet's handlers. Takes ownership of e. */
void server_fail(struct http_exchange *x, struct err *e);

/* Authenticates and authorizes a request. Calls then(data, NULL), or with an error, exactly once
 * and never inside the call. Reads the client's identity from x immediately. (auth.c) */
struct server_review;
typedef void server_review_fn(void *data, struct err *e);
struct server_review *server_review_begin(struct agent_server *s, struct http_exchange *x,
					  const char *verb, const char *subresource,
					  server_review_fn *then, void *data);
/* The same for a client that has only this token. */
struct server_review *server_review_token(struct agent_server *s, struct bytes token,
					  const char *verb, const char *subresource,
					  server_review_fn *then, void *data);
/* Reports a result that is known without a master, and takes it. */
struct server_review *server_review_known(struct agent_server *s, struct err *result,
					  server_review_fn *then, void *data);
/* Reviews the permission that a request's route needs, before its connection is admitted. (server.c) */
struct edge_request;
struct server_review *server_review_first_request(struct agent_server *s,
						  const struct edge_request *request,
						  server_review_fn *then, void *data);
bool server_client_is_master(const struct http_exchange *x);
/* Cancels the callback. */
void server_review_cancel(struct server_review *r);

/* Handlers. Each takes over the exchange. */
void server_log(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
void server_exec(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
void server_port_forward(struct agent_server *s, struct http_exchange *x,
			 const struct server_target *t);
/* port_forward_channels.c: port-forward for clients without SPDY. Takes ownership of netns and
 * pod. */
void server_port_forward_channels(struct agent_server *s, struct http_exchange *x,
				  const struct server_target *t, char *netns, char *pod);
/* port_forward.c: connects to a port on the loopback addresses of a pod's network ("" = the
 * node's). Blocks; any thread. Returns 0 or errno. */
int server_connect_in(const char *netns, uint16_t port, int *ret_fd);
/* Appends the client's error message for a failed connection. */
void server_forward_error(const char *pod, uint16_t port, const char *why, struct buf *out);
void server_diagnosis(struct agent_server *s, struct http_exchange *x,
		      const struct server_target *t);
void server_tunnel(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
void server_metrics(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
void server_node_log(struct agent_server *s, struct http_exchange *x,
		     const struct server_target *t);
void server_summary(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
void server_attach(struct agent_server *s, struct http_exchange *x, const struct server_target *t);
/* local_volume.c: POST /localVolumes/create, grow or remove, with ?name= and ?bytes=. */
void server_local_volume(struct agent_server *s, struct http_exchange *x,
			 const struct server_target *t);
/* backup_store.c: the requests of restic, and the grants of the masters for them. */
bool server_is_for_backup_store(void *server, const struct http_exchange *x);
void server_backup_store(struct agent_server *s, struct http_exchange *x);
void server_backup_grant(struct agent_server *s, struct http_exchange *x,
			 const struct server_target *t);
void server_backup_directory(struct agent_server *s, struct http_exchange *x,
			     const struct server_target *t);
/* UNAUTHORIZED unless the token may read the backups of the cluster. Needs no master. */
struct err *server_backup_check_reader(struct agent_server *s, struct bytes token) MUST_CHECK;
void server_backup_store_deinit(struct agent_server *s);
/* volume_task.c. Its init also thaws the pods that an earlier agent has left frozen. */
void server_volume_task(struct agent_server *s, struct http_exchange *x,
			const struct server_target *t);
void server_volume_tasks_init(struct agent_server *s);
void server_volume_tasks_deinit(struct agent_server *s);

#endif
