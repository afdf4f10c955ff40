/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: a connection to the agent's port. The first byte selects 'm' a master, 'a' an administrator, or
 * else a client without a certificate, whom no review admits. That client gets no success, and no stream outlives
 * its connection. The node has one pod, in which nothing can be run or reached.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "agent/runtime/image/sharing/holder.h"
#include "agent/network/network.h"
#include "agent/pod/test_pod/test_pod.h"
#include "agent/runtime/freezer.h"
#include "agent/server/masters.h"
#include "agent/server/server_impl.h"
#include "agent/storage/volume/local_path.h"
#include "net/loop/loop_pipe.h"
#include "tests/fuzz/fuzz_net.h"

#define STREAM_END_MS 120000

static struct err absent = ERR_STATIC(ERR_NOT_FOUND, "not on this node");
static struct pod_container_view container = { .pod_ns = "d",
					       .pod_name = "p",
					       .pod_uid = "u",
					       .name = "c",
					       .id = "i",
					       .bundle = "",
					       .previous_log_path = "",
					       .waiting_reason = "",
					       .netns = "/dev/null/absent",
					       .running = true,
					       .stdin_open = true };

/* ---- in place of agent/pod ---- */

struct err *agent_pods_find(struct pods *p, const char *ns, const char *name, const char *uid,
			    const char *container_name, struct pod_container_view *ret)
{
	*ret = container;
	return agent_pods_uid(p, ns, name) != NULL ? NULL : &absent;
}

const char *agent_pods_uid(struct pods *p, const char *ns, const char *name)
{
	return strcmp(name, container.pod_name) == 0 ? container.pod_uid : NULL;
}

void agent_pods_each(struct pods *p, void (*fn)(void *data, const struct pod_container_view *view),
		     void *data)
{
	fn(data, &container);
}

bool test_pod_poll(struct test_pod *t, struct arena *a, struct value *ret)
{
	*ret = value_object();
	return true;
}

struct pod_network *network_bridge_pods(struct network *n)
{
	return NULL;
}

bool network_is_in_cluster(const struct network *n, const struct ip *ip)
{
	return false;
}

bool agent_pods_is_failing(const struct pods *p, const char *uid)
{
	return false;
}

void freezer_thaw(const char *pod_dir)
{
}

void agent_pods_each_pod(struct pods *p,
			 void (*fn)(void *data, const struct value *pod, const struct value *status,
				    const char *cgroup),
			 void *data)
{
	struct value pod = value_object(), status = value_object();
	scoped_arena a = { 0 };

	value_set_str(&a, value_need_object(&a, &pod, "metadata"), "uid", container.pod_uid);
	value_set_str(&a, &status, "podIP", FUZZ_HOST);
	fn(data, &pod, &status, "");
}

/* ---- in place of what would use the real machine ---- */

void server_summary(struct agent_server *s, struct http_exchange *x, const struct server_target *t)
{
	server_fail(x, &absent);
}

__typeof__(server_summary) server_metrics __attribute__((alias("server_summary")));
__typeof__(server_summary) server_node_log __attribute__((alias("server_summary")));

struct summaries *summaries_new(struct agent_server *s)
{
	return NULL;
}

void summaries_free(struct summaries *all)
{
}

struct err *images_send_offer(struct pod_images *i, struct http_exchange *x, const char *image)
{
	return &absent;
}

struct err *images_send_blob(struct pod_images *i, struct http_exchange *x, const char *digest,
			     const char *blob)
{
	return &absent;
}

void local_paths_call(struct local_paths *l, struct local_path_call *call)
{
	call->done(call, &absent);
}

void local_path_call_deinit(struct local_path_call *call)
{
}

__typeof__(loop_pipe_open) __wrap_loop_pipe_open;
__typeof__(loop_watch_fd) __wrap_loop_watch_fd;

struct err *__wrap_loop_pipe_open(struct loop *loop, struct loop_pipe *p, int fd,
				  const struct loop_pipe_ops *ops)
{
	close(fd);
	return &absent;
}

struct err *__wrap_loop_watch_fd(struct loop *loop, struct loop_fd_watch *w, int fd)
{
	return &absent;
}

static struct err *refuse_exec(struct runtime *r, struct runtime_exec *e)
{
	return &absent;
}

static struct err *refuse_attach(struct runtime *r, const struct runtime_container *c, int *ret_fd)
{
	return &absent;
}

static struct err *refuse_resize(struct runtime *r, const struct runtime_container *c, int rows,
				 int columns)
{
	return &absent;
}

static struct err *accept_masters(void *data, const struct value *masters, bool *ret_restarts)
{
	*ret_restarts = false;
	return NULL;
}

/* ---- reviews ---- */

struct review {
	struct loop_later later;
	struct client_call *call;
};

static void on_review_due(struct loop_later *later)
{
	scoped_free struct review *r = container_of(later, struct review, later);

	r->call->done(r->call, &(struct client_answer){ .err = &absent, .reason = "" });
}

static void begin_review(struct client *c, struct client_call *call)
{
	struct review *r = NEW(struct review);

	r->call = call;
	loop_later(fuzz_net_loop(), &r->later, on_review_due);
}

static struct agent_server *open_server(void)
{
	static const struct runtime_ops runtime_ops = { .exec = refuse_exec,
							.attach = refuse_attach,
							.resize = refuse_resize };
	static const struct client_ops client_ops = { .call = begin_review };
	static struct runtime runtime = { &runtime_ops };
	static struct client client = { &client_ops };
	static const struct config_agent keys = {
		.address = "", .static_pods = "", .cluster_domain = "", .cluster_dns = ""
	};
	const struct agent_server_config config = { .loop = fuzz_net_loop(),
						    .tunnel_socket = { FUZZ_OWN },
						    .client = &client,
						    .runtime = &runtime,
						    .local_paths = (struct local_paths *)&container,
						    .node_name = "n",
						    .keys = &keys };
	const int log = memfd_create("log", MFD_CLOEXEC);
	struct agent_server *s;

	ASSERT(dprintf(log,
		       "2026-01-01T00:00:00.1Z stdout P a\n2026-01-01T00:00:01.1Z stderr F b\n") >
	       0);
	container.log_path = mem_printf("/proc/self/fd/%d", log);
	server_masters_set_handler(accept_masters, NULL);
	ASSERT(agent_server_open(&config, &s) == NULL);
	return s;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct tls *clients[UINT8_MAX + 1];
	static struct agent_server *server;
	struct bytes response;

	if (server == NULL) {
		server = open_server();
		clients['m'] = stream_identity("kube-apiserver-kubelet-client", "tripod:apiserver",
					       "http/1.1");
		clients['a'] = stream_identity("admin", "system:masters", "http/1.1");
	}
	if (size == 0)
		return 0;
	response = fuzz_net_send(clients[data[0]], BYTES(data + 1, size - 1));
	if (clients[data[0]] == NULL)
		ASSERT(!bytes_has_prefix(response, BYTES_STR("HTTP/1.1 2")) &&
		       !bytes_has_prefix(response, BYTES_STR("HTTP/1.1 101")));
	if (server->stream_count > 0)
		fuzz_net_run(STREAM_END_MS);
	ASSERT(server->stream_count == 0);
	fuzz_check_handlers();
	return 0;
}
