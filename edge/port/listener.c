/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: accepts, asks the agent, and forks.
 *
 *   accept -> EDGE_PORT_CLIENT -> EDGE_PORT_SERVE -> fork -> close both sockets
 *
 * A process that a client has taken over must not see other connections, such as those of masters. So
 * children keep no descriptor but their own two, and this process reads nothing from clients or
 * children. It has no event loop, which would not survive a fork. One client is on its way at a time;
 * the others wait in the kernel's queue. If it ends, the kernel kills its children.
 */
#include "edge/port/listener.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/code_pages.h"
#include "base/os/jail.h"
#include "base/os/system_clock.h"
#include "edge/port/connection.h"

#define IDLE_MS     10000
#define SOCKETS_MAX 2 /* The node's address, and loopback. */

struct port_listener {
	struct edge_channel agent;
	int signal_fd;
	int sockets[SOCKETS_MAX];
	size_t socket_count;
	int client_fd; /* It waits for the agent's answer; -1 = none. */
	struct tls_keyless *tls;
	struct child {
		uint64_t id;
		pid_t pid;
	} * children; /* Not waited for yet, so that their pids are still theirs. */
	size_t child_count, child_cap;
	uint64_t busy_ms; /* When it last had a client or a child. */
};

/* ---- children ---- */

static void reap_children(struct port_listener *l)
{
	struct signalfd_siginfo ignored;
	pid_t pid;

	(void)!read(l->signal_fd, &ignored, sizeof(ignored));
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
		for (size_t i = 0; i < l->child_count; i++) {
			if (l->children[i].pid == pid)
				l->children[i] = l->children[--l->child_count];
		}
	}
}

static void kill_child(const struct port_listener *l, uint64_t id)
{
	for (size_t i = 0; i < l->child_count; i++) {
		if (l->children[i].id == id)
			kill(l->children[i].pid, SIGKILL);
	}
}

static struct err *run_child(struct port_listener *l, pid_t parent, const struct edge_message *m)
{
	const struct port_connection_config config = { .client_fd = l->client_fd,
						       .channel_fd = m->fd,
						       .tls = l->tls,
						       .nonce = m->process.nonce };

	edge_channel_deinit(&l->agent);
	close(l->signal_fd);
	for (size_t i = 0; i < l->socket_count; i++)
		close(l->sockets[i]);
	prctl(PR_SET_NAME, "tripod-conn");
	TRY(jail_narrow(JAIL_CONNECTION, parent));
	return port_connection_run(&config);
}

static void drop_client(struct port_listener *l)
{
	fd_cleanup(&l->client_fd);
	l->client_fd = -1;
}

/* If the fork fails, the client sees its socket closed, and the other connections continue. */
static struct err *start_child(struct port_listener *l, const struct edge_message *m)
{
	const pid_t parent = getpid();
	pid_t pid;

	if (l->client_fd < 0 || l->tls == NULL)
		return err_new(ERR_PROTOCOL, "the agent sent an unexpected message");
	pid = fork();
	if (pid == 0) {
		/* Its failures concern one connection, and it must not return into the loop. */
		err_free(run_child(l, parent, m));
		_exit(0);
	}
	if (pid > 0) {
		ARRAY_GROW(l->children, l->child_count, l->child_cap);
		l->children[l->child_count++] = (struct child){ m->process.id, pid };
	}
	close(m->fd);
	drop_client(l);
	if (pid > 0)
		return NULL;
	return edge_channel_send(&l->agent, &(struct edge_message){ .type = EDGE_PORT_NO_PROCESS });
}

/* ---- the agent ---- */

static struct err *set_identity(struct port_listener *l, const struct edge_message *m)
{
	static const char *const alpn[] = { "h2", "http/1.1", NULL };

	tls_keyless_free(l->tls);
	l->tls = NULL;
	TRY(tls_keyless_open(m->identity.chain, m->identity.authorities, alpn, &l->tls));
	/* Only children run that code again, and a fork does not copy its mappings. */
	code_pages_release();
	return NULL;
}

static struct err *apply_message(struct port_listener *l, const struct edge_message *m)
{
	switch (m->type) {
	case EDGE_PING:
		return edge_channel_send(
			&l->agent, &(struct edge_message){ .type = EDGE_PONG, .counts = { 0 } });
	case EDGE_PORT_SOCKET:
		ASSERT(l->socket_count < SOCKETS_MAX);
		l->sockets[l->socket_count++] = m->fd;
		return NULL;
	case EDGE_PORT_IDENTITY:
		return set_identity(l, m);
	case EDGE_PORT_SERVE:
		return start_child(l, m);
	case EDGE_PORT_DROP:
		drop_client(l);
		return NULL;
	case EDGE_PORT_KILL:
		kill_child(l, m->process.id);
		return NULL;
	default:
		return err_new(ERR_PROTOCOL, "the agent sent an unexpected message");
	}
}

static struct err *read_messages(struct port_listener *l)
{
	bool found = true;

	TRY(edge_channel_fill(&l->agent));
	while (found) {
		scoped_arena a = { 0 };
		struct edge_message m;

		TRY(edge_channel_take(&l->agent, &a, &m, &found));
		if (found)
			TRY(apply_message(l, &m));
	}
	return NULL;
}

/* ---- clients ---- */

static struct err *accept_client(struct port_listener *l, int socket)
{
	struct edge_message m = { .type = EDGE_PORT_CLIENT };
	struct sockaddr_in6 from = { 0 }; /* Also for IPv4, whose port is in the same place. */
	socklen_t len = sizeof(from);

	l->client_fd =
		accept4(socket, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (l->client_fd < 0 && (errno == EMFILE || errno == EBADF || errno == EINVAL))
		return err_errno(errno, "cannot accept a connection");
	if (l->client_fd < 0) /* The others pass, or concern that connection (accept(2)). */
		return NULL;
	ASSERT(ip_from_socket((const struct sockaddr *)&from, &m.client.ip));
	m.client.port = ntohs(from.sin6_port);
	return edge_channel_send(&l->agent, &m);
}

/* `first` rotates, so that a flood on one socket does not starve the other. */
static struct err *run_turn(struct port_listener *l, size_t first)
{
	struct pollfd fds[2 + SOCKETS_MAX] = { { l->agent.fd, POLLIN }, { l->signal_fd, POLLIN } };
	const size_t sockets = l->client_fd < 0 ? l->socket_count : 0;

	for (size_t i = 0; i < sockets; i++)
		fds[2 + i] = (struct pollfd){ l->sockets[(first + i) % sockets], POLLIN };
	if (poll(fds, 2 + sockets, IDLE_MS) < 0 && errno != EINTR)
		return err_errno(errno, "cannot wait for clients");
	if (fds[1].revents != 0)
		reap_children(l);
	if (fds[0].revents != 0)
		TRY(read_messages(l));
	for (size_t i = 0; i < sockets; i++) {
		if (fds[2 + i].revents != 0)
			return accept_client(l, fds[2 + i].fd);
	}
	return NULL;
}

struct err *port_listener_run(void)
{
	struct port_listener l = { .client_fd = -1, .busy_ms = system_monotonic_ms() };
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	l.signal_fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
	if (l.signal_fd < 0)
		return err_errno(errno, "cannot watch children");
	edge_channel_init(&l.agent, EDGE_CHANNEL_FD, false, EDGE_ANY_TYPE);
	for (size_t turn = 0; system_monotonic_ms() - l.busy_ms < IDLE_MS; turn++) {
		TRY(run_turn(&l, turn));
		if (l.client_fd >= 0 || l.child_count > 0)
			l.busy_ms = system_monotonic_ms();
	}
	return NULL;
}
