/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: listening sockets. They are created here and then passed to libuv, which supports neither
 * SO_REUSEPORT nor IP_FREEBIND.
 *
 * TCP_NODELAY and keepalive are set on the listening socket: on Linux accepted sockets inherit
 * them, which saves system calls.
 *
 * With SO_REUSEPORT each loop has its own queue and the kernel spreads connections; a listener that
 * closes loses the connections in its queue. The kernel would also allow other processes of the
 * same user to share the port. So the first listener of an address binds without the option and
 * sets it when it listens: in another process, or for another service of this one, the first
 * listener fails with "address already in use".
 *
 * The file of a Unix socket that a dead process left behind is replaced: a refused connection
 * proves that there is no listener.
 *
 * Failure modes: without free descriptors libuv accepts and closes, so that clients see an EOF. At
 * the connection limit an idle connection is closed, else the newest. One source can use three
 * quarters of the limit, so that it cannot lock others out.
 */
#include <errno.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/closing.h"
#include "base/map.h"
#include "base/metrics.h"
#include "net/conn/conn_impl.h"

#define BACKLOG           4096 /* net.core.somaxconn may lower it. */
#define DESCRIPTOR_PREFIX "descriptor:"

METRIC_COUNTER(connections_accepted, "tripod_connections_accepted_total", "Connections accepted");
METRIC_COUNTER(connections_refused, "tripod_connections_refused_total",
	       "Connections closed at once because a listener had its maximum");

struct listener {
	union {
		uv_handle_t handle;
		uv_stream_t stream;
		uv_tcp_t tcp;
		uv_pipe_t pipe;
	} uv;
	struct loop *loop;
	struct listener_config config;
	struct address address; /* With the actual port. */
	struct list shared;     /* In shared_listeners. */
	size_t connections;     /* Structs that refer to this one. */
	size_t places;          /* Connections that have not ended. */
	struct map sources;     /* conn_source -> number of connections, as a pointer. */
	struct closing closing;
	bool gone;    /* The socket is closed; the struct remains while it has connections. */
	dev_t device; /* Inode of the Unix socket's file. */
	ino_t inode;
};

static pthread_mutex_t shared_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list shared_listeners = { &shared_listeners, &shared_listeners };

static void release_listener(struct listener *l)
{
	if (!l->gone || l->connections > 0)
		return;
	tls_unref(l->config.tls);
	map_deinit(&l->sources);
	free(l);
}

/* Adds to the connections of a source; returns how many there are. */
static size_t count_source(struct listener *l, uint64_t source, int change)
{
	uintptr_t count = (uintptr_t)map_get_u64(&l->sources, source) + (uintptr_t)change;

	if (count == 0)
		map_remove_u64(&l->sources, source);
	else
		map_set_u64(&l->sources, source, (void *)count);
	return count;
}

void listener_connection_ended(struct conn *conn)
{
	conn->listener->places--;
	if (conn->source != 0)
		count_source(conn->listener, conn->source, -1);
}

void listener_connection_gone(struct listener *l)
{
	ASSERT(l->connections > 0);
	l->connections--;
	release_listener(l);
}

static bool is_unix(const struct listener *l)
{
	return l->uv.handle.type == UV_NAMED_PIPE;
}

/* ---- accepting ---- */

uint64_t conn_source(const struct conn *conn)
{
	return conn->source;
}

bool conn_ips(const struct conn *conn, struct ip *ret_own, struct ip *ret_remote)
{
	struct address_socket own = { 0 }, remote = { 0 };
	int own_len = sizeof(own.v6), remote_len = sizeof(remote.v6);

	if (conn->uv.handle.type != UV_TCP ||
	    uv_tcp_getsockname(&conn->uv.tcp, &own.any, &own_len) != 0 ||
	    uv_tcp_getpeername(&conn->uv.tcp, &remote.any, &remote_len) != 0 ||
	    !ip_from_socket(&own.any, ret_own) || !ip_from_socket(&remote.any, ret_remote))
		return false;
	ip_unmap(ret_own);
	ip_unmap(ret_remote);
	return true;
}

static uint64_t source_of(const struct address_socket *remote)
{
	const uint8_t *v6 = remote->v6.sin6_addr.s6_addr;
	uint64_t source = 0;

	if (remote->any.sa_family == AF_INET)
		return UINT64_C(0xffff) << 32 | ntohl(remote->v4.sin_addr.s_addr);
	if (IN6_IS_ADDR_V4MAPPED(&remote->v6.sin6_addr))
		v6 += 8; /* Zeros, ffff, address: as above. */
	for (int i = 0; i < 8; i++)
		source = source << 8 | v6[i];
	return max(source, (uint64_t)1);
}

uint64_t conn_source_of(const struct ip *ip)
{
	struct address_socket remote = { 0 };
	struct sockaddr_storage storage;
	const socklen_t len = ip_to_socket(ip, 0, &storage);

	memcpy(&remote.v6, &storage, min(len, sizeof(remote.v6)));
	return source_of(&remote);
}

void conn_count_accepted(void)
{
	metric_add(&connections_accepted, 1);
}

static void fill_remote(struct conn *conn, bool is_local)
{
	struct address_socket remote = { 0 };
	int len = sizeof(remote.v6);

	if (is_local)
		snprintf(conn->remote, sizeof(conn->remote), "unix");
	else if (uv_tcp_getpeername(&conn->uv.tcp, &remote.any, &len) != 0)
		snprintf(conn->remote, sizeof(conn->remote), "gone");
	else {
		address_from_socket(&remote.any, conn->remote, sizeof(conn->remote));
		conn->source = source_of(&remote);
	}
}

/* Checks the limits for one source and in total; this connection is already counted. */
static bool is_within_limits(struct listener *l, const struct conn *conn)
{
	const struct listener_config *c = &l->config;
	size_t own = conn->source == 0 ? 0 : count_source(l, conn->source, 1);

	if (own > c->max_connections - c->max_connections / 4 &&
	    (c->make_room == NULL || !c->make_room(c->data, conn->source)))
		return false;
	return l->places <= c->max_connections ||
	       (c->make_room != NULL && c->make_room(c->data, 0));
}

static void connection_cb(uv_stream_t *stream, int status)
{
	struct listener *l = container_of(stream, struct listener, uv.stream);
	struct err *e = NULL;
	struct conn *conn;

	if (status < 0)
		return;
	conn = conn_new(l->loop, NULL, is_unix(l));
	conn->listener = l;
	l->connections++;
	l->places++;
	if (uv_accept(stream, &conn->uv.stream) != 0) {
		conn_drop(conn, NULL);
		return;
	}
	metric_add(&connections_accepted, 1);
	fill_remote(conn, is_unix(l));
	if (!is_within_limits(l, conn)) {
		metric_add(&connections_refused, 1);
		conn_drop(conn, NULL);
		return;
	}
	if (l->config.tls != NULL)
		e = tls_session_new(l->config.tls, NULL, &conn->tls);
	if (e != NULL) {
		conn_drop(conn, e);
		return;
	}
	if (l->config.on_accept(l->config.data, conn)) {
		conn_accepted(conn, l->config.handshake_ms);
	} else {
		conn->ops = NULL;
		conn_drop(conn, NULL);
	}
}

/* ---- the socket ---- */

static void set_int(int fd, int level, int option, int value)
{
	setsockopt(fd, level, option, &value, sizeof(value));
}

/* Returns whether another loop of this process listens on this address for the same service.
 * Under shared_lock. */
static bool is_shared(const struct listener_config *config, const struct address_socket *address)
{
	char text[sizeof(config->address.text)];

	address_from_socket(&address->any, text, sizeof(text));
	LIST_FOR(e, &shared_listeners) {
		const struct listener *l = container_of(e, struct listener, shared);

		if (l->config.tls == config->tls && strcmp(l->address.text, text) == 0)
			return true;
	}
	return false;
}

static void set_tcp_options(int fd, const struct listener_config *config, bool is_v6)
{
	set_int(fd, SOL_SOCKET, SO_REUSEADDR, 1);
	if (is_v6) /* "[::]" also accepts IPv4. */
		set_int(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (config->freebind && is_v6)
		set_int(fd, IPPROTO_IPV6, IPV6_FREEBIND, 1);
	else if (config->freebind)
		set_int(fd, IPPROTO_IP, IP_FREEBIND, 1);
	set_int(fd, IPPROTO_TCP, TCP_NODELAY, 1);
	conn_liveness_apply(fd, CONN_LIVENESS_OF_STREAMS);
}

/* Returns whether the socket's file belongs to a dead process. */
static bool is_stale_socket(const struct address_socket *address)
{
	scoped_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	return fd >= 0 && connect(fd, &address->any, address->len) != 0 && errno == ECONNREFUSED;
}

static int bind_socket(int fd, const struct address_socket *address)
{
	if (bind(fd, &address->any, address->len) == 0)
		return 0;
	if (errno != EADDRINUSE || address->any.sa_family != AF_UNIX)
		return -1;
	if (!is_stale_socket(address)) {
		errno = EADDRINUSE;
		return -1;
	}
	unlink(address->local.sun_path);
	return bind(fd, &address->any, address->len);
}

static struct err *make_socket(const struct listener_config *config,
			       const struct address_socket *address, int *ret_fd)
{
	int family = address->any.sa_family;
	scoped_fd fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return err_errno(errno, "cannot create a socket for %s", config->address.text);
	if (family == AF_UNIX)
		fchmod(fd, 0600); /* Before bind, which creates the file with this mode. */
	else
		set_tcp_options(fd, config, family == AF_INET6);
	if (config->shared && is_shared(config, address))
		set_int(fd, SOL_SOCKET, SO_REUSEPORT, 1);
	if (bind_socket(fd, address) != 0)
		return err_errno(errno, "cannot bind %s", config->address.text);
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

struct err *listener_bind(const struct listener_config *config, int *ret_fd)
{
	struct address_socket address;
	scoped_fd fd = -1;

	ASSERT(!config->shared);
	TRY(address_to_socket(&config->address, &address));
	TRY(make_socket(config, &address, &fd));
	if (listen(fd, BACKLOG) != 0)
		return err_errno(errno, "cannot listen on %s", config->address.text);
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

struct address address_of_descriptor(int fd)
{
	struct address address;

	snprintf(address.text, sizeof(address.text), DESCRIPTOR_PREFIX "%d", fd);
	return address;
}

/* A new socket for the address, or the one that it names. */
static struct err *get_socket(const struct listener_config *config,
			      struct address_socket *ret_address, int *ret_fd)
{
	const size_t prefix_len = strlen(DESCRIPTOR_PREFIX);
	scoped_fd fd = -1;

	if (strncmp(config->address.text, DESCRIPTOR_PREFIX, prefix_len) != 0) {
		TRY(address_to_socket(&config->address, ret_address));
		return make_socket(config, ret_address, ret_fd);
	}
	fd = (int)strtol(config->address.text + prefix_len, NULL, 10);
	*ret_address = (struct address_socket){ .len = sizeof(ret_address->local) };
	if (getsockname(fd, &ret_address->any, &ret_address->len) != 0)
		return err_errno(errno, "cannot use %s", config->address.text);
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

/* Passes the socket to libuv and reads its actual address. libuv owns fd in any case. */
static int open_stream(struct listener *l, int fd, const struct address_socket *address)
{
	struct address_socket real = *address;
	struct stat st;
	int rc;

	if (address->any.sa_family == AF_UNIX) {
		rc = uv_pipe_open(&l->uv.pipe, fd);
		if (rc == 0 && stat(address->local.sun_path, &st) == 0) {
			l->device = st.st_dev;
			l->inode = st.st_ino;
		}
	} else {
		rc = uv_tcp_open(&l->uv.tcp, fd);
	}
	if (rc != 0) {
		close(fd);
		return rc;
	}
	real.len = sizeof(real.local);
	if (getsockname(fd, &real.any, &real.len) == 0)
		address_from_socket(&real.any, l->address.text, sizeof(l->address.text));
	rc = uv_listen(&l->uv.stream, BACKLOG, connection_cb);
	if (rc == 0 && l->config.shared) {
		set_int(fd, SOL_SOCKET, SO_REUSEPORT, 1);
		list_push_back(&shared_listeners, &l->shared);
	}
	return rc;
}

static void closed_cb(uv_handle_t *handle)
{
	struct listener *l = container_of(handle, struct listener, uv.handle);

	l->gone = true;
	if (l->closing.has_begun)
		closing_end(l->closing);
	release_listener(l);
}

/* Under shared_lock. */
static struct err *open_listener(struct loop *loop, const struct listener_config *config,
				 struct listener **ret)
{
	struct address_socket address;
	struct listener *l;
	int fd = -1;
	int rc;

	if (loop_uv(loop) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "a virtual loop has no sockets");
	TRY(get_socket(config, &address, &fd));
	l = NEW(struct listener);
	list_init(&l->shared);
	l->loop = loop;
	l->config = *config;
	if (l->config.max_connections == 0)
		l->config.max_connections = (size_t)LIMIT_CONNECTIONS;
	if (l->config.handshake_ms == 0)
		l->config.handshake_ms = (uint64_t)LIMIT_HANDSHAKE_MS;
	if (l->config.tls != NULL)
		tls_ref(l->config.tls);
	if (address.any.sa_family == AF_UNIX)
		uv_pipe_init(loop_uv(loop), &l->uv.pipe, 0);
	else
		uv_tcp_init(loop_uv(loop), &l->uv.tcp);
	rc = open_stream(l, fd, &address);
	if (rc != 0) {
		uv_close(&l->uv.handle, closed_cb); /* Frees it. */
		return err_errno(-rc, "cannot listen on %s", config->address.text);
	}
	*ret = l;
	return NULL;
}

struct err *listener_open(struct loop *loop, const struct listener_config *config,
			  struct listener **ret)
{
	struct err *e;

	pthread_mutex_lock(&shared_lock);
	e = open_listener(loop, config, ret);
	pthread_mutex_unlock(&shared_lock);
	return e;
}

const char *listener_address(const struct listener *l)
{
	return l->address.text;
}

/* Removes only our own file: another process may have replaced it. */
static void remove_file(const struct listener *l)
{
	const char *path = strchr(l->address.text, ':') + 1;
	struct stat st;

	if (stat(path, &st) == 0 && st.st_dev == l->device && st.st_ino == l->inode)
		unlink(path);
}

void listener_close(struct listener *l, void (*closed)(void *data), void *data)
{
	ASSERT(!l->closing.has_begun);
	closing_begin(&l->closing, closed, data);
	if (is_unix(l))
		remove_file(l);
	pthread_mutex_lock(&shared_lock);
	list_remove(&l->shared);
	pthread_mutex_unlock(&shared_lock);
	uv_close(&l->uv.handle, closed_cb);
}
