/* SPDX-License-Identifier: Apache-2.0 */
/* io: finds the connections of replaced processes by /proc and sock_diag(7), since they take no commands. */
#include <dirent.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "agent/network/ingress/live/draining.h"

#include "base/log.h"
#include "base/os/file.h"
#include "net/link/netlink.h"

#define LOG_COMPONENT "ingress"
#define EXIT_MS       1000

struct search {
	struct draining *draining;
	struct map owners;    /* Inode of a socket -> the element of `pids`. */
	struct map listening; /* A set of ports. */
	struct inet_diag_req_v2 request;
};

/* Such as one that passes a request to the current process (config.c). */
static bool is_local_stream(const char *path)
{
	char name[32] = "";

	return getxattr(path, "system.sockprotoname", name, sizeof(name) - 1) > 0 &&
	       strcmp(name, "UNIX-STREAM") == 0;
}

static void list_descriptors(struct search *s, size_t process)
{
	struct draining *d = s->draining;
	scoped_free char *dir_path = mem_printf("/proc/%d/fd", d->pids[process]);
	DIR *dir = opendir(dir_path);

	if (dir == NULL)
		return;
	for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
		scoped_free char *path = mem_printf("%s/%s", dir_path, entry->d_name);
		struct stat st;

		if (stat(path, &st) != 0 || !S_ISSOCK(st.st_mode))
			continue;
		d->sockets[process]++;
		map_set_u64(&s->owners, st.st_ino, &d->pids[process]);
		if (is_local_stream(path))
			draining_add_peer(d, process, &(struct ip){ 0 });
	}
	closedir(dir);
}

/* The kernel lists listening sockets first. Connections at their ports are those of clients. */
static void on_socket(void *data, uint16_t type, struct bytes body)
{
	struct search *s = data;
	struct draining *d = s->draining;
	struct inet_diag_req_v2 request = s->request;
	struct ip peer = { .len = request.sdiag_family == AF_INET ? 4 : 16 };
	struct inet_diag_msg socket;
	const int *owner;

	if (type != SOCK_DIAG_BY_FAMILY || body.len < sizeof(socket))
		return;
	memcpy(&socket, body.data, sizeof(socket));
	if (socket.idiag_state == TCP_LISTEN)
		map_set_u64(&s->listening, socket.id.idiag_sport, s);
	owner = map_get_u64(&s->owners, socket.idiag_inode);
	if (owner == NULL || map_get_u64(&s->listening, socket.id.idiag_sport) != NULL)
		return;
	memcpy(peer.bytes, socket.id.idiag_dst, peer.len);
	draining_add_peer(d, (size_t)(owner - d->pids), &peer);
	request.id = socket.id;
	buf_add(&d->aborts[owner - d->pids], &request, sizeof(request));
}

static struct err *list_sockets(struct search *s, uint8_t family)
{
	s->request = (struct inet_diag_req_v2){ .sdiag_family = family,
						.sdiag_protocol = IPPROTO_TCP,
						.idiag_states = ~(1U << TCP_TIME_WAIT) };
	return netlink_request(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, true,
			       BYTES(&s->request, sizeof(s->request)), on_socket, s);
}

void draining_inspect(struct draining *d)
{
	struct search s = { .draining = d };
	scoped_err struct err *e = NULL;

	for (size_t i = 0; i < d->count; i++)
		list_descriptors(&s, i);
	e = list_sockets(&s, AF_INET) ?: list_sockets(&s, AF_INET6);
	if (e != NULL)
		log_warn("cannot list the connections of replaced haproxy processes", LOG_ERR(e));
	map_deinit(&s.owners);
	map_deinit(&s.listening);
}

static bool wait_for_exit(int pid_fd)
{
	return poll(&(struct pollfd){ .fd = pid_fd, .events = POLLIN }, 1, EXIT_MS) == 1;
}

/* Clients may repeat a request that gets no response. Without its connection to the pod, HAProxy answers 502. */
bool draining_end(const struct draining *d, size_t process)
{
	const size_t len = sizeof(struct inet_diag_req_v2);
	const struct buf *aborts = &d->aborts[process];
	scoped_fd fd = pidfd_open(d->pids[process], 0);
	bool has_aborted = false;

	if (fd < 0)
		return false;
	for (size_t at = 0; at < aborts->len; at += len)
		has_aborted |= netlink_change(NETLINK_SOCK_DIAG, SOCK_DESTROY, 0,
					      BYTES(aborts->data + at, len)) == 0;
	if (has_aborted && wait_for_exit(fd))
		return true;
	pidfd_send_signal(fd, SIGKILL, NULL, 0);
	return wait_for_exit(fd);
}
