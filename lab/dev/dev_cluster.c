/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the cluster of `tripod dev`.
 *
 *   directory -> keys -> ports -> master -> hollow nodes -> the default service account
 *
 * The daemons are the ordinary ones. If one fails, the error has the end of its log, since the file
 * is about to be deleted. [fields: unchecked]
 */
#include "lab/dev/dev_cluster.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/storage/disk/remove.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/local_path.h"
#include "daemon/client/request.h"
#include "cli/host/host.h"
#include "daemon/config/config_file.h"
#include "daemon/identity.h"

#define LOOPBACK         "127.0.0.1"
#define READY_MS         120000
#define POLL_MS          5
#define LOG_TAIL_BYTES   1500
#define TMPDIR_BYTES_MAX 70 /* The path of a socket below it has at most 107. */
#define DEFAULT_CLASS    "/apis/storage.k8s.io/v1/storageclasses/" LOCAL_PATH_CLASS
#define INGRESS_CLASSES  "/apis/networking.k8s.io/v1/ingressclasses/"
#define DEFAULT_ACCOUNT  "/api/v1/namespaces/default/serviceaccounts/default"

static const struct {
	const char *name, *command;
} daemons[DEV_DAEMONS] = {
	[DEV_MASTER] = { "master", "master" },
	[DEV_NODES] = { "node", "agent" },
};

static const char *make_path(struct dev_cluster *c, const char *name, const char *suffix)
{
	return arena_printf(&c->arena, "%s/%s%s", c->dir, name, suffix);
}

static struct err *make_directory(struct dev_cluster *c)
{
	const char *given = getenv("TMPDIR");
	const char *parent = given != NULL && given[0] != '\0' ? given : "/tmp";
	scoped_free char *real = realpath(parent, NULL);

	if (real != NULL && strlen(real) > TMPDIR_BYTES_MAX)
		return err_new(ERR_BAD_REQUEST,
			       "TMPDIR is too long for sockets: '%s' has more than %d bytes", real,
			       TMPDIR_BYTES_MAX);
	if (real != NULL)
		c->dir = mkdtemp(arena_printf(&c->arena, "%s/tripod-dev.XXXXXX", real));
	return c->dir != NULL
		       ? NULL
		       : err_errno(errno, "cannot create a directory in '%s' (TMPDIR)", parent);
}

/*
 * The socket is bound but does not listen. So the master can bind its port too, while the kernel
 * gives it to nobody who asks for a free one: clusters can start at the same time.
 */
static struct err *reserve_port(struct dev_cluster *c, struct value *config, const char *key,
				int *ret_fd)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(at);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;

	*ret_fd = fd;
	if (fd < 0 || bind(fd, (struct sockaddr *)&at, len) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) != 0 ||
	    getsockname(fd, (struct sockaddr *)&at, &len) != 0)
		return err_errno(errno, "cannot find a free port on " LOOPBACK);
	value_set(&c->arena, config, key, value_int(ntohs(at.sin_port)));
	return NULL;
}

static struct err *describe_failure(struct dev_cluster *c, enum dev_daemon d, const char *what)
{
	return err_new(ERR_UNAVAILABLE, "%s; the log of the %s ends with:\n%s", what,
		       daemons[d].command,
		       host_tail(&c->arena, make_path(c, daemons[d].name, ".log"), LOG_TAIL_BYTES));
}

static void ignore_ready(const char *name)
{
}

static struct err *start_daemon(struct dev_cluster *c, enum dev_daemon d, struct value *config)
{
	scoped_free char *program = realpath("/proc/self/exe", NULL);
	const char *name = daemons[d].name, *file = make_path(c, name, ".json");
	const char *const argv[] = { program, daemons[d].command, "--config", file, NULL };
	const struct host_daemon daemon = { .name = name,
					    .pid_file = make_path(c, name, ".pid"),
					    .log_file = make_path(c, name, ".log"),
					    .argv = argv,
					    .notify = make_path(c, name, ".notify") };
	scoped_err struct err *e = NULL;
	scoped_fd notify = -1;

	if (program == NULL)
		return err_new(ERR_NOT_FOUND, "cannot find this program: is /proc mounted?");
	value_set_str(&c->arena, config, "name", name);
	value_set_str(&c->arena, config, "dir", make_path(c, name, ""));
	value_set_str(&c->arena, config, "logLevel", c->debug ? "debug" : "info");
	TRY(config_file_write(file, config));
	TRY(host_notify_open(daemon.notify, &notify));
	TRY(host_daemon_start(&daemon, &c->pids[d]));
	e = host_notify_wait(notify, &name, &c->pids[d], 1, READY_MS, ignore_ready);
	return e == NULL ? NULL : describe_failure(c, d, e->message);
}

static struct err *start_master(struct dev_cluster *c, const char *pki)
{
	struct value config = value_object(), self = value_object();
	scoped_fd api = -1, etcd = -1, peer = -1;
	struct arena *a = &c->arena;

	TRY(reserve_port(c, &config, "apiPort", &api));
	TRY(reserve_port(c, &config, "etcdPort", &etcd));
	TRY(reserve_port(c, &config, "peerPort", &peer));
	c->api_port = (int)value_integer(value_get(&config, "apiPort"));
	value_set_str(a, &self, "name", daemons[DEV_MASTER].name);
	value_set_str(a, &self, "address", LOOPBACK);
	value_append(a, value_need_list(a, &config, "masters"), self);
	value_set_str(a, &config, "cluster", "dev");
	value_set_str(a, &config, "pki", pki);
	/* No other master could take over from one that a busy machine slows down. */
	value_set(a, &config, "stallMs", value_int(0));
	if (c->as_envtest) {
		struct value *off = value_need_list(a, &config, "disableAdmissionPlugins");

		value_append(a, off, value_str("ServiceAccount"));
		value_set_str(a, &config, "serviceCIDR", "10.0.0.0/24");
		value_set(a, &config, "initialBackups", value_bool(false));
	}
	return start_daemon(c, DEV_MASTER, &config);
}

static struct err *start_nodes(struct dev_cluster *c, const char *pki)
{
	const char *name = daemons[DEV_NODES].name, *keys = make_path(c, name, "-pki");
	struct value config = value_object();
	struct arena *a = &c->arena;

	TRY(identity_issue_hollow_nodes(pki, name, 1, (size_t)c->nodes, LOOPBACK, keys));
	value_set_str(a, &config, "pki", keys);
	value_set_str(a, &config, "address", LOOPBACK);
	value_set(a, &config, "hollow", value_int(c->nodes));
	value_append(a, value_need_list(a, &config, "masters"),
		     value_str(arena_address(a, LOOPBACK, c->api_port)));
	return start_daemon(c, DEV_NODES, &config);
}

/* Repeats a request until controllers have created its object, with this annotation unless NULL. */
static struct err *request_when_there(struct dev_cluster *c, const char *method, const char *object,
				      const char *annotation)
{
	const char *path = make_path(c, daemons[DEV_MASTER].name, "/api.sock");
	struct wait w = { READY_MS, POLL_MS, object };
	struct request_target to = { .server_name = NULL };

	TRY(address_parse(arena_printf(&c->arena, "unix:%s", path), &to.address));
	for (;;) {
		scoped_arena a = { 0 };
		struct value answer;
		scoped_err struct err *e = request_api(&to, method, object, NULL, &a, &answer);

		if (e == NULL && annotation != NULL &&
		    metadata_annotation(&answer, annotation) == NULL)
			e = err_new(ERR_NOT_FOUND, "%s lacks the annotation %s", object,
				    annotation);
		if (e == NULL)
			return NULL;
		if (e->code != ERR_NOT_FOUND || !wait_again(&w))
			return describe_failure(c, DEV_MASTER, e->message);
	}
}

struct err *dev_cluster_start(struct dev_cluster *c)
{
	static const struct identity_endpoint endpoint = { "tripod-dev", LOOPBACK };
	const char *pki;

	TRY(make_directory(c));
	pki = make_path(c, "pki", "");
	c->kubeconfig = make_path(c, "kubeconfig", "");
	TRY(identity_make(pki));
	TRY(start_master(c, pki));
	TRY(identity_write_kubeconfig(pki, c->kubeconfig, c->api_port, &endpoint, 1));
	if (c->nodes > 0)
		TRY(start_nodes(c, pki));
	if (c->as_envtest) { /* Before that annotation, the class would be created again. */
		TRY(request_when_there(c, "GET", "/api/v1/namespaces/kube-system",
				       LOCAL_PATH_CREATED_NOTE));
		TRY(request_when_there(c, "DELETE", DEFAULT_CLASS, NULL));
		TRY(request_when_there(c, "DELETE", INGRESS_CLASSES INGRESS_CLASS, NULL));
	}
	/* Pods are refused without this account, and it shows that the controllers work. */
	return request_when_there(c, "GET", DEFAULT_ACCOUNT, NULL);
}

struct err *dev_cluster_wait(struct dev_cluster *c, int fd)
{
	scoped_fd master = pidfd_open(c->pids[DEV_MASTER], 0);
	scoped_fd nodes = c->nodes > 0 ? pidfd_open(c->pids[DEV_NODES], 0) : -1;
	struct pollfd fds[] = {
		[DEV_MASTER] = { .fd = master, .events = POLLIN },
		[DEV_NODES] = { .fd = nodes, .events = POLLIN },
		[DEV_DAEMONS] = { .fd = fd, .events = POLLIN },
	};

	while (poll(fds, ARRAY_SIZE(fds), -1) < 0) {
		if (errno != EINTR)
			return err_errno(errno, "cannot wait");
	}
	if (fds[DEV_DAEMONS].revents != 0)
		return NULL;
	return describe_failure(c, fds[DEV_MASTER].revents != 0 ? DEV_MASTER : DEV_NODES,
				"a daemon has ended");
}

struct err *dev_cluster_remove(struct dev_cluster *c)
{
	struct err *e;

	/* An orderly shutdown would only save data and wait for watches. */
	for (size_t d = DEV_DAEMONS; d-- > 0;) {
		if (c->pids[d] != 0 && kill(c->pids[d], SIGKILL) == 0)
			waitpid(c->pids[d], NULL, 0);
	}
	e = c->dir != NULL ? disk_remove(c->dir) : NULL;
	arena_deinit(&c->arena);
	return e;
}
