/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: probes by TCP. Each is a socket that connects, and is closed with a reset as soon as the kernel has a result.
 *
 * The loop watches descriptors only for reading, so the sockets are in an epoll instance of their own.
 */
#include "net/conn/tcp_probe.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "net/conn/conn_impl.h"
#include "net/loop/loop_process.h"

#define EVENTS_MAX 64

struct probe {
	struct list link;
	int fd;
	int error; /* Of connect(2), if that failed at once. */
	uint64_t deadline_ms;
	char name[];
};

struct tcp_probes {
	struct loop *loop;
	int epoll_fd;
	struct loop_fd_watch watch;
	struct loop_timer timer;
	struct list running; /* The oldest first. */
	size_t count;
	void (*on_result)(void *data, const char *name, bool answered);
	void *data;
};

static void end_probe(struct tcp_probes *p, struct probe *probe)
{
	/* A child process may hold a copy until its exec, which would keep the socket in the instance. */
	epoll_ctl(p->epoll_fd, EPOLL_CTL_DEL, probe->fd, NULL);
	close(probe->fd);
	list_remove(&probe->link);
	p->count--;
}

static void report_result(struct tcp_probes *p, struct probe *probe, bool answered)
{
	end_probe(p, probe);
	p->on_result(p->data, probe->name, answered);
	free(probe);
}

static bool has_answer(const struct probe *probe)
{
	int error = probe->error;
	socklen_t len = sizeof(error);

	if (error == 0)
		getsockopt(probe->fd, SOL_SOCKET, SO_ERROR, &error, &len);
	return error == 0 || error == ECONNREFUSED || error == ECONNRESET;
}

static void read_results(struct tcp_probes *p)
{
	struct epoll_event events[EVENTS_MAX];
	int n;

	do {
		n = epoll_wait(p->epoll_fd, events, EVENTS_MAX, 0);
		for (int i = 0; i < n; i++)
			report_result(p, events[i].data.ptr, has_answer(events[i].data.ptr));
	} while (n == EVENTS_MAX);
}

static void on_readable(struct loop_fd_watch *watch)
{
	read_results(container_of(watch, struct tcp_probes, watch));
}

static void on_deadline(struct loop_timer *timer)
{
	struct tcp_probes *p = container_of(timer, struct tcp_probes, timer);
	uint64_t now_ms = loop_now_ms(p->loop);

	read_results(p); /* If this thread had no CPU, answers may be there, but unread. */
	LIST_FOR_SAFE(link, &p->running) {
		struct probe *oldest = container_of(link, struct probe, link);

		if (oldest->deadline_ms > now_ms) {
			loop_timer_start(timer, oldest->deadline_ms - now_ms);
			return;
		}
		report_result(p, oldest, false);
	}
}

/* Without the last ACK of the handshake, which a reset replaces, the server never accepts the connection. */
static void withhold_ack(int fd)
{
	const struct linger reset = { .l_onoff = 1, .l_linger = 0 };
	const int off = 0;

	setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof(off));
	setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
}

static bool is_about_the_peer(int error)
{
	return error == ECONNREFUSED || error == EHOSTUNREACH || error == ENETUNREACH;
}

struct err *tcp_probes_send(struct tcp_probes *p, const char *name, const struct address *to)
{
	struct epoll_event event = { .events = EPOLLOUT };
	struct address_socket peer;
	struct probe *probe;
	scoped_fd fd = -1;
	int error = 0;

	TRY(address_to_socket(to, &peer));
	if (peer.any.sa_family == AF_UNIX)
		return err_new(ERR_INVALID, "'%s' is no address of TCP", to->text);
	fd = socket(peer.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return err_errno(errno, "cannot create a socket");
	withhold_ack(fd);
	if (connect(fd, &peer.any, peer.len) != 0 && errno != EINPROGRESS)
		error = errno;
	if (error != 0 && !is_about_the_peer(error))
		return err_errno(error, "cannot connect to %s", to->text);
	event.data.ptr = probe = mem_alloc(sizeof(*probe) + strlen(name) + 1);
	if (epoll_ctl(p->epoll_fd, EPOLL_CTL_ADD, fd, &event) != 0) {
		free(probe);
		return err_errno(errno, "cannot watch a socket");
	}
	*probe = (struct probe){ .fd = fd,
				 .error = error,
				 .deadline_ms = loop_now_us(p->loop) / 1000 + TCP_PROBE_MS };
	fd = -1;
	memcpy(probe->name, name, strlen(name) + 1);
	list_push_back(&p->running, &probe->link);
	p->count++;
	if (!loop_timer_active(&p->timer))
		loop_timer_start(&p->timer, TCP_PROBE_MS);
	return NULL;
}

size_t tcp_probes_running(const struct tcp_probes *p)
{
	return p->count;
}

struct err *tcp_probes_open(struct loop *loop,
			    void (*on_result)(void *data, const char *name, bool answered),
			    void *data, struct tcp_probes **ret)
{
	struct tcp_probes *p = NEW(struct tcp_probes);
	struct err *e;

	*p = (struct tcp_probes){ .loop = loop,
				  .epoll_fd = epoll_create1(EPOLL_CLOEXEC),
				  .watch.on_readable = on_readable,
				  .on_result = on_result,
				  .data = data };
	list_init(&p->running);
	loop_timer_init(&p->timer, loop, on_deadline);
	e = p->epoll_fd < 0 ? err_errno(errno, "cannot create an epoll instance")
			    : loop_watch_fd(loop, &p->watch, p->epoll_fd);
	if (e != NULL) {
		tcp_probes_close(p);
		return e;
	}
	*ret = p;
	return NULL;
}

void tcp_probes_close(struct tcp_probes *p)
{
	if (p == NULL)
		return;
	LIST_FOR_SAFE(link, &p->running) {
		struct probe *probe = container_of(link, struct probe, link);

		end_probe(p, probe);
		free(probe);
	}
	loop_timer_stop(&p->timer);
	loop_unwatch_fd(&p->watch);
	if (p->epoll_fd >= 0)
		close(p->epoll_fd);
	free(p);
}
