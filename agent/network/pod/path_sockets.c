/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the packets by which two nodes choose their path.
 *
 * An echo is ICMP between the first addresses of their pod networks, so routes and filters treat it as a packet of a pod.
 * A message is a frame of the VXLAN device with a type of its own. It needs no route, and no rp_filter looks at it.
 * Each names a pod network: a message that of its sender, an echo that of its receiver.
 */
#include "agent/network/pod/path_sockets.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <unistd.h>

#include "base/rand.h"
#include "net/loop/loop_pipe.h"

#define ETHERTYPE_LOCAL 0x88b5 /* IEEE 802, for local use. */
/* The header with these has another struct ip. */
#define ICMP_ECHOREPLY 0
#define ICMP_ECHO      8

struct message {
	uint8_t event;
	char cidr[CIDR_TEXT_MAX];
};

struct echo {
	uint8_t type, code;
	uint16_t checksum, id, sequence;
	uint8_t secret[8]; /* Pods can send echo replies too. */
	char cidr[CIDR_TEXT_MAX];
};

struct echo_socket {
	struct loop_pipe pipe;
	struct path_sockets *sockets;
	char own_cidr[CIDR_TEXT_MAX];
	bool v6;
};

struct path_sockets {
	struct loop *loop;
	path_event_fn *on_event;
	void *data;
	uint64_t secret;
	struct loop_pipe tunnel;
	int tunnel_index;
	struct echo_socket echoes[2]; /* Of IPv4 and IPv6. */
};

static void on_message(struct loop_pipe *p, struct bytes frame)
{
	struct path_sockets *s = container_of(p, struct path_sockets, tunnel);
	struct message m;

	if (frame.len < sizeof(m))
		return;
	memcpy(&m, frame.data, sizeof(m));
	m.cidr[sizeof(m.cidr) - 1] = '\0';
	if (m.event >= PATH_ASK && m.event <= PATH_SWITCHED)
		s->on_event(s->data, m.cidr, m.event);
}

/* With IPv4, the header of the packet precedes the echo. */
static void on_echo(struct loop_pipe *p, struct bytes packet)
{
	const struct echo_socket *socket = container_of(p, struct echo_socket, pipe);
	const struct path_sockets *s = socket->sockets;
	struct echo e;

	if (packet.len < sizeof(e))
		return;
	memcpy(&e, packet.data + packet.len - sizeof(e), sizeof(e));
	e.cidr[sizeof(e.cidr) - 1] = '\0';
	if (e.type == (socket->v6 ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY) &&
	    memcmp(e.secret, &s->secret, sizeof(e.secret)) == 0)
		s->on_event(s->data, e.cidr, PATH_ECHOED);
}

/* `fd`: the result of socket(2). */
static struct err *bind_or_close(int fd, const void *address, socklen_t len, const char *name)
{
	struct err *e;

	if (fd >= 0 && bind(fd, address, len) == 0)
		return NULL;
	e = err_errno(errno, "cannot open a socket for %s", name);
	if (fd >= 0)
		close(fd);
	return e;
}

/* The socket ends when its device goes down, and is opened again by the next path_sockets_bind. */
static struct err *open_tunnel(struct path_sockets *s)
{
	static const struct loop_pipe_ops ops = { .on_data = on_message,
						  .on_eof = loop_pipe_close };
	const struct sockaddr_ll device = { .sll_family = AF_PACKET,
					    .sll_protocol = htons(ETHERTYPE_LOCAL),
					    .sll_ifindex = (int)if_nametoindex(ROUTES_VXLAN) };
	int fd;

	if (device.sll_ifindex == 0)
		return NULL;
	fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	TRY(bind_or_close(fd, &device, sizeof(device), ROUTES_VXLAN));
	s->tunnel_index = device.sll_ifindex;
	return loop_pipe_open(s->loop, &s->tunnel, fd, &ops);
}

static struct err *open_echo(struct echo_socket *e, const char *own_cidr)
{
	static const struct loop_pipe_ops ops = { .on_data = on_echo, .on_eof = loop_pipe_close };
	struct sockaddr_storage address;
	struct cidr own;
	socklen_t len;
	int fd;

	loop_pipe_close(&e->pipe);
	if (!cidr_parse(BYTES_STR(own_cidr), &own))
		return NULL;
	len = ip_to_socket(&own.ip, 0, &address);
	fd = socket(address.ss_family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
		    e->v6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP);
	TRY(bind_or_close(fd, &address, len, own_cidr));
	snprintf(e->own_cidr, sizeof(e->own_cidr), "%s", own_cidr);
	return loop_pipe_open(e->sockets->loop, &e->pipe, fd, &ops);
}

struct err *path_sockets_bind(struct path_sockets *s, const struct route_config *config)
{
	if (loop_pipe_fd(&s->tunnel) < 0)
		TRY(open_tunnel(s));
	for (int v6 = 0; v6 < 2 && loop_pipe_fd(&s->tunnel) >= 0; v6++) {
		const char *own_cidr = v6 ? config->own_cidr_v6 : config->own_cidr;
		struct echo_socket *e = &s->echoes[v6];

		if (loop_pipe_fd(&e->pipe) < 0 || strcmp(e->own_cidr, own_cidr) != 0)
			TRY(open_echo(e, own_cidr));
	}
	return NULL;
}

/* RFC 1071. For ICMPv6 the kernel replaces it. */
static uint16_t compute_checksum(const struct echo *e)
{
	uint16_t words[sizeof(*e) / 2];
	uint32_t sum = 0;

	memcpy(words, e, sizeof(words));
	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		sum += words[i];
	while (sum >> 16 != 0)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

static void send_echo(const struct echo_socket *socket, const struct route_probe *probe)
{
	struct echo e = { .type = socket->v6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO };
	struct sockaddr_storage to;
	const socklen_t len = ip_to_socket(&probe->pods.ip, 0, &to);

	memcpy(e.secret, &socket->sockets->secret, sizeof(e.secret));
	cidr_text_short(&probe->pods, e.cidr);
	e.checksum = compute_checksum(&e);
	sendto(loop_pipe_fd(&socket->pipe), &e, sizeof(e), 0, (const struct sockaddr *)&to, len);
}

void path_sockets_send(struct path_sockets *s, const struct route_probe *probe)
{
	const struct echo_socket *echo = &s->echoes[ip_is_v6(&probe->pods.ip)];
	struct message m = { .event = (uint8_t)probe->action.message };
	struct sockaddr_ll to = { .sll_family = AF_PACKET,
				  .sll_protocol = htons(ETHERTYPE_LOCAL),
				  .sll_ifindex = s->tunnel_index,
				  .sll_halen = sizeof(probe->mac) };

	/* Without echoes, the answers would look like a proof against the direct route. */
	if (loop_pipe_fd(&s->tunnel) < 0 || loop_pipe_fd(&echo->pipe) < 0)
		return;
	if (probe->action.sends_echo)
		send_echo(echo, probe);
	if (probe->action.message == PATH_NOTHING)
		return;
	memcpy(m.cidr, echo->own_cidr, sizeof(m.cidr));
	memcpy(to.sll_addr, probe->mac, sizeof(probe->mac));
	sendto(loop_pipe_fd(&s->tunnel), &m, sizeof(m), 0, (const struct sockaddr *)&to,
	       sizeof(to));
}

struct path_sockets *path_sockets_new(struct loop *loop, path_event_fn *on_event, void *data)
{
	struct path_sockets *s = NEW(struct path_sockets);

	*s = (struct path_sockets){ .loop = loop,
				    .on_event = on_event,
				    .data = data,
				    .secret = rand_secure_u64(),
				    .echoes = { { .sockets = s }, { .sockets = s, .v6 = true } } };
	return s;
}

void path_sockets_free(struct path_sockets *s)
{
	if (s == NULL)
		return;
	loop_pipe_close(&s->tunnel);
	for (size_t i = 0; i < ARRAY_SIZE(s->echoes); i++)
		loop_pipe_close(&s->echoes[i].pipe);
	free(s);
}
